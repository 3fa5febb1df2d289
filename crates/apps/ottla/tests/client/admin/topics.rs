//! `ottla topic`.

use serde_json::json;

use crate::harness::unique;
use crate::testkit::{Cluster, exit};

#[test]
fn a_topic_is_created_grown_and_deleted() {
    let cluster = Cluster::with_three_brokers();
    let topic = unique("orders");
    let exists = || cluster.run("topic list -o name").success().lines().any(|name| name == topic);
    let create = format!("topic create {topic} -p 2 -r 3 -c retention.ms=2h");
    cluster.run(&format!("{create} --dry-run")).success();
    assert!(!exists());
    assert_eq!(
        cluster.run(&create).success(),
        format!("Created topic {topic} with 2 partitions and replication factor 3.\n  retention.ms=7200000 (2h)\n")
    );
    cluster.run(&create).failure(exit::CONFLICT);
    assert_eq!(cluster.items(&format!("{create} --if-not-exists"))[0]["is_created"], false);

    let described = &cluster.items(&format!("topic describe {topic}"))[0];
    assert_eq!((&described["replication_factor"], &described["offsets"]), (&json!(3), &json!(0)));
    assert_eq!(described["configs"], json!({ "retention.ms": "7200000" }));

    cluster.run(&format!("topic add-partitions {topic} --total 1 --yes")).failure(exit::CONFLICT);
    cluster.run(&format!("topic add-partitions {topic} --add 1 --yes")).success();
    assert_eq!(cluster.partitions(&topic, "partition"), json!([0, 1, 2]));
    assert_eq!(cluster.items(&format!("topic which-partition {topic} --key user-42"))[0]["partition"], 1);

    let error = cluster.run(&format!("topic delete {topic}x --yes")).failure(exit::NOT_FOUND);
    assert!(error.contains(&format!("did you mean \"{topic}\"?")), "{error}");
    cluster.run(&format!("topic delete {topic}")).failure(exit::UNSAFE);
    assert!(exists());
    cluster.run(&format!("topic delete {topic} {topic}x --if-exists --yes")).success();
    assert!(!exists());
    cluster.run(&format!("topic create {topic} -r 99")).failure(exit::USAGE);
}

#[tokio::test]
async fn trim_deletes_records_by_time_by_count_and_by_offset() {
    let cluster = Cluster::with_three_brokers();
    let topic = cluster.topic_with("-p 2 -r 3 -c retention.ms=-1");
    cluster.append(&topic, 0, [1000, 2000, 3000, 4000]).await;
    cluster.append(&topic, 1, [1000]).await;
    let trim = |flags| {
        cluster.run(&format!("topic trim {topic} {flags}")).success();
        cluster.partitions(&topic, "log_start_offset")
    };
    assert_eq!(trim("--before @latest --dry-run"), json!([0, 0]));
    cluster.run(&format!("topic trim {topic} --before +0 --yes")).failure(exit::USAGE);
    assert_eq!(trim("--before -3 --yes"), json!([1, 0]));
    cluster.run(&format!("topic trim {topic} --before 2 --yes")).failure(exit::USAGE);
    cluster.run(&format!("topic trim {topic} --before 2 -p 2 --yes")).failure(exit::NOT_FOUND);
    assert_eq!(trim("--before 2 -p 0 --yes"), json!([2, 0]));
    assert_eq!(trim("--before 1970-01-01T00:00:03.500Z --yes"), json!([3, 1]));
}

#[tokio::test]
async fn the_list_finds_the_largest_and_the_unused_topics() {
    let cluster = Cluster::with_three_brokers();
    let prefix = unique("usage");
    for name in ["large", "recent", "unused"] {
        cluster.run(&format!("topic create {prefix}.{name} -p 1")).success();
        cluster.await_topic(&format!("{prefix}.{name}"));
    }
    cluster.run(&format!("produce {prefix}.large {}", "x".repeat(10_000))).success();
    cluster.run(&format!("produce {prefix}.recent x")).success();

    let names = |flags: &str| cluster.run(&format!("topic list {flags} -o name")).success().replace(&prefix, "");
    assert_eq!(names(&format!("{prefix}.* --sort size")), ".large\n.recent\n.unused\n");
    assert_eq!(names(&format!("{prefix}. --sort last-write")), ".unused\n.large\n.recent\n");
    assert_eq!(names(&format!("{prefix}.*e*t")), ".recent\n");

    let unused = &cluster.items(&format!("topic list {prefix}.unused"))[0];
    assert_eq!((&unused["last_write_ms"], &unused["is_last_write_known"]), (&json!(null), &json!(true)));
}

#[test]
fn a_trace_shows_whether_a_group_has_committed_past_a_record() {
    let cluster = Cluster::with_three_brokers();
    let topic = cluster.create_topic(1);
    cluster.run(&format!("produce {topic} a b")).success();
    cluster.run(&format!("group seek {topic} --create --offsets {topic}-0=1 --yes")).success();
    for (offset, expected) in [(0, "passed"), (1, "not_passed")] {
        let trace = &cluster.items(&format!("topic trace {topic} -p 0 --offset {offset}"))[0];
        assert_eq!(trace["groups"], json!([{ "group": topic, "offset": 1, "consumption": expected }]));
    }
    cluster.run(&format!("topic trace {topic} -p 0 --offset 2")).failure(exit::NOT_FOUND);
}

#[test]
fn analysis_weights_its_sample_and_names_the_key_of_a_hot_partition() {
    let cluster = Cluster::with_three_brokers();
    let topic = cluster.create_topic(4);
    assert_eq!(cluster.run(&format!("topic analyze {topic}")).success(), "No records were found.\n");
    // The newest records of the hot partition have another key.
    let runs = [
        (3000, json!({ "partition": 0, "key": "hot", "value": "a" })),
        (1000, json!({ "partition": 0, "key": "\u{1b}[2J", "value": null })),
        (500, json!({ "partition": 1, "value": "a".repeat(100) })),
        (500, json!({ "partition": 2, "key": "hot", "value": "a" })),
    ];
    let input = runs.map(|(count, record)| format!("{record}\n").repeat(count)).concat();
    cluster.ottla_with_input(&["produce", &topic, "--json"], input).success();
    assert!(cluster.run(&format!("topic describe {topic}")).success().contains("ottla topic analyze"));
    for (sample, sampled_records) in [(5000, 5000), (1250, 1500)] {
        let it = &cluster.items(&format!("topic analyze {topic} --sample {sample}"))[0];
        assert_eq!(json!([it["sampled_records"], it["is_exact"]]), json!([sampled_records, sample == 5000]));
        let top = &it["keys"][0];
        assert_eq!(json!([top["key"]["text"], top["partitions"], top["share"]]), json!(["hot", [0, 2], 0.7]));
        assert_eq!(json!([it["null_key_share"], it["tombstone_share"]]), json!([0.1, 0.2]));
        assert_eq!(json!([it["sizes"]["p50_bytes"], it["sizes"]["p99_bytes"]]), json!([4, 100]));
    }
    let text = cluster.run(&format!("topic analyze {topic}")).success();
    assert!(
        text.starts_with("Partition 0 is hot") && text.contains("75% of its records have the key \"hot\""),
        "{text}"
    );
    assert!(!text.contains('\u{1b}'), "{text:?}");
}
