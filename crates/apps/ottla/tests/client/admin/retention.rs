//! What the commands say about records that are going to be deleted. Only Ottla's leaders report that.

use ottla_client::{Offset, TopicPartition};
use ottla_operations::now_ms;
use serde_json::{Value, json};

use super::column;
use crate::testkit::{Cluster, exit, wait_until};

const HOUR_MS: i64 = 3_600_000;

impl Cluster {
    /// Starts a cluster in which a test can make records old, by backdating them.
    fn ageing_by_timestamps() -> Self {
        Self::own_with(1, &["ottla.defaults=kafka"])
    }

    fn retention(&self, topic: &str) -> Value {
        self.items(&format!("topic describe {topic}"))[0]["retention"].take()
    }
}

#[tokio::test]
async fn the_next_deletion_follows_the_segments_and_not_the_current_config() {
    let cluster = Cluster::ageing_by_timestamps();
    let topic = cluster.topic_with("-p 2 -c retention.ms=1h -c segment.ms=1d");
    let now_ms = now_ms();
    cluster.append(&topic, 0, [now_ms - 3 * HOUR_MS, now_ms - 1000]).await;

    let retention = cluster.retention(&topic);
    assert_eq!(retention["oldest_record_ms"], now_ms - 3 * HOUR_MS);
    assert_eq!(retention["next_deletion_ms"], now_ms - 1000 + HOUR_MS);
    assert_eq!(retention["next_deletion_by_ms"], now_ms + 22 * HOUR_MS);
    assert!(retention["last_write_ms"].as_i64() >= Some(now_ms - 1000), "{retention}");

    cluster.run(&format!("config set --topic {topic} segment.ms=1m --yes")).success();
    let retention = cluster.retention(&topic);
    assert_eq!(retention["next_deletion_by_ms"], now_ms - 1000 + HOUR_MS);

    let text = cluster.run(&format!("topic describe {topic}")).success();
    assert!(text.contains("dated 2h before the retention, but brokers delete only whole segments"), "{text}");
}

#[tokio::test]
async fn health_warns_a_stopped_group_until_retention_waits_for_it() {
    let cluster = Cluster::ageing_by_timestamps();
    let topic = cluster.topic_with("-p 1 -c retention.ms=3d");
    cluster.append(&topic, 0, [now_ms() - 40 * HOUR_MS; 3]).await;
    for group in ["audit", "billing"] {
        cluster.run(&format!("group seek {group} --create --offsets {topic}-0=1 --yes")).success();
    }

    let warnings = || {
        let mut problems = cluster.items("cluster health").as_array().unwrap().clone();
        problems.retain(|problem| problem["kind"] == "expiring_records");
        problems
    };
    let problems = warnings();
    assert_eq!(column(&json!(problems), "severity"), json!(["warning", "warning"]));
    let sentence = problems[1]["sentence"].as_str().unwrap();
    assert!(sentence.contains("billing has not read 2 records") && sentence.contains("in 1d7h"), "{sentence}");

    for group in ["audit", "billing", "audit"] {
        cluster.run(&format!("config set --topic {topic} --append ottla.retention.hold.groups={group}")).success();
    }
    let configs = &cluster.items(&format!("topic describe {topic}"))[0]["configs"];
    assert_eq!(configs["ottla.retention.hold.groups"], "audit,billing");
    cluster.run(&format!("config set --topic {topic} --append retention.ms=1d")).failure(exit::USAGE);

    assert_eq!(warnings(), [] as [Value; 0]);
    assert!(cluster.run("group explain billing").success().contains("waits for this group"));
    assert_eq!(cluster.retention(&topic)["is_held"], true);
}

#[tokio::test]
async fn only_the_first_purge_of_a_series_enters_the_history() {
    let cluster = Cluster::own(1);
    let admin = cluster.admin_client().await;
    let topics = ["totals-repartition", "invoices"];
    for topic in topics {
        cluster.run(&format!("produce {topic} --create a b c")).success();
        for offset in 1..=3 {
            let results = admin.delete_records([(TopicPartition::new(topic, 0), Offset::new(offset))]).await;
            assert!(results.values().all(Result::is_ok), "{results:?}");
        }
    }

    let trims = |topic| {
        let incidents = cluster.items(&format!("cluster events --topic {topic}"));
        let events = incidents.as_array().unwrap().iter().flat_map(|incident| incident["events"].as_array().unwrap());
        events.filter(|event| event["kind"] == "records.deleted").count()
    };
    wait_until(|| trims("invoices") == 3);
    assert_eq!(trims("totals-repartition"), 1);
}

#[test]
fn a_trim_shows_the_real_size_of_its_records_on_all_replicas() {
    let cluster = Cluster::own(3);
    let topic = cluster.topic_with("-p 1 -r 3");
    cluster.ottla_with_input(&["produce", &topic, "-X", "compression.type=none"], "x".repeat(100 * 1024)).success();
    cluster.ottla_with_input(&["produce", &topic], "small\n".repeat(99)).success();

    let plan = cluster.run(&format!("topic trim {topic} --before 1 --dry-run")).success();
    assert!(plan.contains("up to 1 of 100 records (about 100.1 KiB)"), "{plan}");
    assert!(plan.contains("This frees about 300.2 KiB on the disks"), "{plan}");
}

#[tokio::test]
async fn a_config_change_says_whether_the_default_hold_stays() {
    let cluster = Cluster::own(1);
    let topic = cluster.topic_with("-p 1");
    cluster.append(&topic, 0, [now_ms() - HOUR_MS; 8]).await;
    cluster.run(&format!("group seek billing --create --offsets {topic}-0=3 --yes")).success();
    let preview = |values| cluster.run(&format!("config set --topic {topic} {values} --dry-run"));

    let ending = preview("retention.ms=30m");
    assert!(ending.stderr.contains("no longer waits for unread records"), "{}", ending.stderr);
    assert!(ending.success().contains("will delete all records"));

    let keeping = preview("retention.ms=30m ottla.retention.hold.active.ms=30d");
    assert!(!keeping.stderr.contains("no longer waits"), "{}", keeping.stderr);
    let plan = keeping.success();
    assert!(plan.contains("up to 3 of 8 records") && plan.contains("keeps up to 5 unread records"), "{plan}");
}

#[tokio::test]
async fn a_config_change_says_what_a_hold_keeps() {
    let cluster = Cluster::own(1);
    let topic = cluster.topic_with("-p 1");
    cluster.append(&topic, 0, [now_ms() - HOUR_MS; 8].into_iter().chain([now_ms(); 2])).await;
    cluster.run(&format!("group seek billing --create --offsets {topic}-0=3 --yes")).success();

    let hold = |groups: &str| {
        let outcome = cluster.run(&format!("config set --topic {topic} ottla.retention.hold.groups={groups} --yes"));
        outcome.success();
        cluster.await_metadata();
        outcome.stderr
    };
    let shorten = || cluster.run(&format!("config set --topic {topic} retention.ms=30m --dry-run")).success();

    let warning = hold("biling");
    assert!(warning.contains("keeps all records") && warning.contains("did you mean \"billing\"?"), "{warning}");
    let plan = shorten();
    assert!(plan.contains("delete no records") && plan.contains("keeps up to 8 unread records"), "{plan}");

    for groups in ["billing", "*"] {
        assert!(!hold(groups).contains("does not exist"));
        let plan = shorten();
        assert!(plan.contains("up to 3 of 10 records") && plan.contains("keeps up to 5 unread records"), "{plan}");
        assert!(!plan.contains("AFFECTED-GROUP"), "{plan}");
    }
}
