//! `ottla group`.

use ottla_client::Target;
use ottla_protocol::messages::StreamsGroupHeartbeatRequest;
use ottla_protocol::messages::streams_group_heartbeat_request::{Subtopology, Topology};
use serde_json::{Value, json};

use super::column;
use crate::harness::unique;
use crate::testkit::{Cluster, exit, poll_until};

fn describe(cluster: &Cluster, group: &str) -> Value {
    cluster.items(&format!("group describe {group}"))[0].take()
}

#[tokio::test]
async fn seek_moves_the_offsets_and_lag_follows() {
    let cluster = Cluster::with_three_brokers();
    let group = unique("billing");
    let topic = cluster.topic_with("-p 2 -r 3 -c retention.ms=-1");
    cluster.append(&topic, 0, [1000, 2000, 3000]).await;
    cluster.append(&topic, 1, [1000]).await;
    let committed = || column(&describe(&cluster, &group)["partitions"], "committed_offset");
    let seek = |flags: &str| cluster.run(&format!("group seek {group} {flags}"));

    seek(&format!("--to @earliest -t {topic} --yes")).failure(exit::NOT_FOUND);
    seek(&format!("--to @earliest -t {topic} --create --yes")).success();
    cluster.await_metadata();
    cluster.run("topic add-partitions __consumer_offsets --add 1 --dry-run").failure(exit::UNSAFE);
    let lag = &cluster.items(&format!("group lag {group}"))[0];
    assert_eq!((&lag["lag_records"], &lag["verdict"]), (&json!(4), &json!("no_members")));
    assert!(lag["lag_ms"].as_u64().unwrap() > 1_000_000_000_000, "the records are from 1970: {lag}");
    cluster.run(&format!("group lag {group} --max-lag 4")).success();
    cluster.run(&format!("group lag {group} --max-lag 3")).failure(exit::CHECK_FAILED);

    assert_eq!(
        column(&cluster.items(&format!("group seek {group} --to @2000 --dry-run")), "new_offset"),
        json!([1, 1])
    );
    seek("--to @2000").failure(exit::UNSAFE);
    assert_eq!(committed(), json!([0, 0]));
    let moved = seek("--to +2 --yes");
    moved.success();
    assert_eq!(committed(), json!([2, 1]));
    let (_, undo) = moved.stderr.trim().split_once("To undo: ottla ").unwrap();
    cluster.run(&format!("{undo} --yes")).success();
    assert_eq!(committed(), json!([0, 0]));

    let error = cluster.run(&format!("group lag {group}x")).failure(exit::NOT_FOUND);
    assert!(error.contains(&format!("did you mean \"{group}\"?")), "{error}");
    assert!(column(&cluster.items("group lag"), "group").as_array().unwrap().contains(&json!(group)));
    cluster.run(&format!("group delete {group} --yes")).success();
    assert!(!cluster.run("group list -o name").success().contains(&group));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn active_group_of_either_protocol_can_be_described_but_not_reset_or_deleted() {
    let cluster = Cluster::with_three_brokers();
    let topic = cluster.topic_with("-p 2 -r 3 -c retention.ms=-1");
    cluster.append(&topic, 0, [1000]).await;
    for protocol in ["classic", "consumer"] {
        let group = unique(protocol);
        cluster.run(&format!("group seek {group} --to 0 -t {topic} --create --yes")).success();
        let mut consumer = cluster.member(&group, protocol, &topic).await;
        consumer.recv().await.unwrap();
        let described = poll_until(|| describe(&cluster, &group), |it| it["state"] == "Stable");
        assert_eq!(described["group_type"], protocol);
        assert_eq!(described["members"][0]["assignment"], json!({ &topic: [0, 1] }));
        assert_eq!(described["partitions"][0]["owner"]["client_id"], "reader");
        // Partition 0 has lag but no verdict, because one measurement cannot tell a slow consumer from one that hangs.
        assert_eq!(column(&described["partitions"], "verdict"), json!([null, "caught_up"]));

        cluster.run(&format!("group seek {group} --to @latest --dry-run")).success();
        cluster.run(&format!("group seek {group} --to @latest --yes")).failure(exit::CONFLICT);
        cluster.run(&format!("group delete {group} --yes")).failure(exit::CONFLICT);
        consumer.close().await.unwrap();
        let explanation = cluster.run(&format!("group explain {group} --observe 1s")).success();
        assert!(explanation.contains("is 1 record behind") && explanation.contains("no_members"), "{explanation}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn the_member_with_the_active_task_owns_a_partition_of_a_streams_group() {
    let cluster = Cluster::start();
    let group = unique("streams");
    let topic = cluster.topic_with("-p 1 -c retention.ms=-1");
    cluster.append(&topic, 0, [1000]).await;
    cluster.run(&format!("config set --group {group} streams.initial.rebalance.delay.ms=0")).success();
    cluster.run(&format!("group seek {group} --to 0 -t {topic} --create --yes")).success();
    let admin = cluster.admin_client().await;
    let coordinator = admin.find_group_coordinators([group.clone()]).await.remove(&group).unwrap().unwrap();
    let subtopology = Subtopology { subtopology_id: "0".into(), source_topics: vec![topic], ..Default::default() };
    let join = StreamsGroupHeartbeatRequest {
        group_id: group.clone(),
        member_id: "a".into(),
        rebalance_timeout_ms: 60_000,
        process_id: Some("process".into()),
        topology: Some(Topology { subtopologies: vec![subtopology], ..Default::default() }),
        active_tasks: Some(Vec::new()),
        standby_tasks: Some(Vec::new()),
        warmup_tasks: Some(Vec::new()),
        ..Default::default()
    };
    let described = loop {
        assert_eq!(admin.call(Target::Broker(coordinator), join.clone()).await.unwrap().error_code, 0);
        let described = describe(&cluster, &group);
        if described["members"][0]["tasks"]["active"] == json!(["0_0"]) {
            break described;
        }
    };
    assert_eq!([&described["group_type"], &described["partitions"][0]["owner"]["member_id"]], ["streams", "a"]);
    assert_eq!(described["lag_records"], 1);
}

#[tokio::test]
async fn watched_lag_follows_new_records() {
    let cluster = Cluster::start();
    let group = unique("billing");
    let topic = cluster.topic_with("-p 1 -c retention.ms=-1");
    cluster.run(&format!("group seek {group} --to 0 -t {topic} --create --yes")).success();
    let mut watch = cluster.spawn(&["group", "lag", &group, "--watch=50ms", "-o", "ndjson"]);
    let mut wait_for_lag = |records: u64| {
        while serde_json::from_str::<Value>(&watch.read_line()).unwrap()["lag_records"] != records {}
    };
    wait_for_lag(0);
    cluster.append(&topic, 0, [1000, 2000, 3000]).await;
    wait_for_lag(3);
}

#[tokio::test]
async fn seek_copies_the_offsets_of_another_group() {
    let cluster = Cluster::with_three_brokers();
    let topic = cluster.topic_with("-p 2 -r 3 -c retention.ms=-1");
    cluster.append(&topic, 0, [1000, 2000, 3000]).await;
    cluster.append(&topic, 1, [1000]).await;
    let source = unique("source");
    let copy = unique("copy");
    cluster.run(&format!("group seek {source} --create --offsets {topic}-0=2,{topic}-1=1 --yes")).success();

    let seek = |flags: &str| format!("group seek {copy} --create --to-group {source} {flags}");
    assert_eq!(column(&cluster.items(&seek(&format!("-t {topic} -p 1 --yes"))), "new_offset"), json!([1]));
    assert_eq!(column(&cluster.items(&seek("--yes")), "committed_offset"), json!([null, 1]));
    assert_eq!(column(&cluster.items(&seek("--dry-run")), "committed_offset"), json!([2, 1]));

    let error = cluster.run(&format!("group seek {copy} --to-group {source}x --yes")).failure(exit::NOT_FOUND);
    assert!(error.contains(&format!("{source}x")), "{error}");
}
