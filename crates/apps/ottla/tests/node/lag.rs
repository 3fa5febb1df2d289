//! Consumer lag in a cluster, as reported by each node's HTTP API and metrics.

use std::time::{SystemTime, UNIX_EPOCH};

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::Timestamp;
use ottla_protocol::records::{BatchBuilder, NewRecord};
use serde_json::{Value, json};

use super::cluster::{create_topic, join, start_first_node, wait_for_isr};
use super::live::wait_for_json;
use super::members::{commit, find_coordinator, send_commit};
use crate::testkit::{Client, Node, TempDir, wait_until};

const HOUR_MS: i64 = 3_600_000;

/// Appends a batch of two records that are `hours` old. The batch deliberately exceeds the per-partition size limit of
/// the fetches that a node sends to measure lag.
fn produce(node: &Node, topic: &str, hours: i64) {
    let now = i64::try_from(SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_millis()).unwrap();
    let mut builder = BatchBuilder::new();
    let timestamp = Timestamp::new(now - hours * HOUR_MS);
    for _ in 0..2 {
        builder.push(&NewRecord { timestamp, key: None, value: Some(&[0; 20_000]), headers: &[] });
    }
    let mut client = Client::connect(node.kafka);
    let batch = builder.build();
    wait_for_isr(&mut client, topic, 1);
    while client.produce(topic, batch.clone()).unwrap().is_err() {}
}

fn commit_offset(client: &mut Client, group: &str, topic: &str, offset: i64) {
    let mut request = commit(group, "", -1, offset);
    topic.clone_into(&mut request.topics[0].name);
    assert_eq!(send_commit(client, request), ErrorCode::None);
}

/// Returns the node's samples of a group metric.
fn samples(node: &Node, name: &str) -> Vec<String> {
    let prefix = format!("ottla_group_{name}{{");
    node.get("/metrics").1.lines().filter_map(|line| line.strip_prefix(&prefix)).map(str::to_owned).collect()
}

fn whole_hours(lag: &Value) -> Option<i64> {
    Some(lag["lag_ms"].as_i64()? / HOUR_MS)
}

#[test]
fn every_node_reports_every_group_and_unknown_lag_is_null() {
    let dir = TempDir::new("lag");
    let first = start_first_node(&dir);
    let mut client = Client::connect(first.kafka);
    // Create the offsets topic while node 1 is the only broker, so that node 1 coordinates all groups.
    ["audit", "billing"].iter().for_each(|group| find_coordinator(&mut client, group));
    let second = join(&first, &dir, "2");
    for (topic, id, leader) in [("local", 1, &first), ("remote", 2, &second), ("remote-2", 2, &second)] {
        create_topic(&mut client, topic, &[id]);
        [3, 2, 1].into_iter().for_each(|hours| produce(leader, topic, hours));
    }
    commit_offset(&mut client, "audit", "remote", 4);
    for (topic, offset) in [("local", 6), ("remote", 2), ("remote-2", 1)] {
        commit_offset(&mut client, "billing", topic, offset);
    }
    let groups = json!([
        { "id": "audit", "coordinator": 1, "lag_records": 2, "verdict": "no_members" },
        { "id": "billing", "coordinator": 1, "lag_records": 9, "verdict": "no_members" },
    ]);
    for node in [&first, &second] {
        wait_for_json(node, "/api/v1/groups", &json!({ "complete": true, "groups": groups }));
        wait_until(|| {
            let page: Value = serde_json::from_str(&node.get("/api/v1/groups").1).unwrap();
            page["groups"].as_array().unwrap().iter().map(whole_hours).eq([Some(1), Some(3)])
        });
        let partitions = json!([{ "leader": 1, "lag_ms": 0 }, { "leader": 2, "lag_records": 4 }, { "lag_records": 5 }]);
        let billing = wait_for_json(node, "/api/v1/groups/billing", &json!({ "partitions": partitions }));
        assert_eq!(whole_hours(&billing["partitions"][1]), Some(2));
        wait_for_json(node, "/api/v1/groups/other", &json!({ "error": "group 'other' does not exist" }));
    }
    wait_until(|| samples(&first, "lag_seconds").len() == 4);
    assert!(samples(&first, "lag_records").contains(&r#"group="billing",topic="remote",partition="0"} 4"#.to_owned()));
    assert!(!second.get("/metrics").1.contains("billing"), "only the coordinator exports a group");

    second.kill();
    let offline = json!({ "lag_records": null, "lag_ms": null, "verdict": "partition_offline" });
    wait_for_json(&first, "/api/v1/groups", &json!({ "groups": [offline, offline] }));
    wait_until(|| samples(&first, "lag_records").len() == 1);
    assert_eq!(samples(&first, "lag_unknown_partitions"), [r#"group="audit"} 1"#, r#"group="billing"} 2"#]);
    assert!(first.metrics()["ottla_partitions_leaderless"] >= 2.0);

    let second = join(&first, &dir, "2");
    wait_for_json(&second, "/api/v1/groups", &json!({ "groups": groups }));
    first.kill();
    let unknown = json!({ "state": "Unknown", "lag_records": null, "lag_ms": null, "verdict": "unknown" });
    wait_for_json(&second, "/api/v1/groups", &json!({ "complete": false, "groups": [unknown, unknown] }));
    assert_eq!(second.get("/api/v1/groups/other").0, 503);
}

#[test]
fn abandoned_groups_are_measured_only_on_request_and_do_not_hide_a_stopped_group() {
    let settings = [
        "offsets.topic.num.partitions=1",
        "ottla.group.lag.interval.ms=1000",
        "ottla.group.lag.max.empty.groups=3",
        "ottla.metrics.max.series=2",
    ];
    let node = Node::start_empty(&settings.map(|setting| ["--set", setting]).concat());
    let mut client = Client::connect(node.kafka);
    client.create_topic("orders", &[]);
    produce(&node, "orders", 1);
    find_coordinator(&mut client, "billing");
    for group in ["billing", "app-1", "app-2", "app-3", "app-4"] {
        commit_offset(&mut client, group, "orders", 0);
    }
    let groups = json!([{ "id": "app-1" }, { "id": "app-4" }, { "id": "billing" }]);
    wait_for_json(&node, "/api/v1/groups", &json!({ "complete": false, "truncated": true, "groups": groups }));
    let expected = json!({ "lag_records": 2, "verdict": "no_members", "partitions": [{ "trend": null }] });
    assert_eq!(whole_hours(&wait_for_json(&node, "/api/v1/groups/app-2", &expected)), Some(1));
    assert_eq!(node.get("/api/v1/groups/other").0, 404);
    wait_until(|| samples(&node, "lag_sum_records") == [r#"group="app-4"} 2"#, r#"group="billing"} 2"#]);
    let metrics = node.metrics();
    assert_eq!([metrics["ottla_groups"], metrics["ottla_groups_unmonitored"]], [5.0, 2.0]);
}
