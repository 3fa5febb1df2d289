//! `ottla bench`.

use crate::harness::Signal;
use crate::testkit::{Cluster, eventually, exit};

#[test]
fn benchmarks_report_record_counts_and_ascending_percentiles() {
    let cluster = Cluster::start();
    let topic = cluster.create_topic(3);
    let bench = |verb: &str, args: &[&str]| {
        cluster.ottla(&[&["bench", verb, &topic, "-o", "json"], args].concat()).json()["items"][0].take()
    };
    for verb in ["produce", "e2e"] {
        let result = bench(verb, &["--records", "300", "--size", "20", "--rate", "10k"]);
        assert_eq!([&result["records"], &result["bytes"], &result["latency_us"]["samples"]], [300, 6000, 300]);
        let latencies = ["p50", "p90", "p99", "p999", "max"].map(|name| result["latency_us"][name].as_u64().unwrap());
        assert!(latencies[0] > 0 && latencies.is_sorted(), "{result}");
    }
    assert_eq!(bench("consume", &[])["bytes"], 12_000);
    assert_eq!(bench("consume", &["--records", "7"])["records"], 7);
}

#[test]
fn temporary_topic_is_deleted_after_a_failure_or_ctrl_c() {
    let cluster = Cluster::start();
    // Ignore temporary topics that earlier runs left on an external cluster. Any new one belongs to this test, because
    // no other test creates them.
    let list = || cluster.ottla(&["topic", "list", "-o", "name"]).success();
    let before = list();
    let new_topic =
        || list().lines().find(|it| it.starts_with("ottla-bench-") && !before.contains(*it)).map(str::to_owned);
    cluster.ottla(&["bench", "produce", "--size", "2MiB"]).failure(exit::FAILURE);
    assert_eq!(new_topic(), None);

    let bench = cluster.spawn(&["bench", "produce", "--rate", "10"]);
    let topic = eventually(new_topic);
    cluster.await_metadata();
    cluster.ottla(&["consume", &topic, "--limit", "1"]).success();
    bench.signal(Signal::INT);
    let outcome = bench.wait();
    assert!(outcome.code == exit::INTERRUPTED && outcome.text().contains("RECORDS/S"), "{outcome:?}");
    assert_eq!(new_topic(), None);
}
