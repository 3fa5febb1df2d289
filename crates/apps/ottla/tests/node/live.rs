//! `api/v1/state`: the state of the whole cluster, as reported by any node.

use ottla_protocol::messages::create_topics_request::CreatableTopic;
use ottla_protocol::messages::{CreateTopicsRequest, ResponseBody};
use rustix::process::Signal;
use serde_json::{Value, json};

use super::cluster::{create_topic, join, start_first_node, wait_for_isr};
use super::members::{CONSUMER_HEARTBEAT_VERSION, SoleMember, consumer_heartbeat, find_coordinator};
use crate::testkit::{Client, Node, TempDir, batch, retry};

#[track_caller]
fn wait_for(node: &Node, expected: &Value) -> Value {
    wait_for_json(node, "/api/v1/state", expected)
}

/// Waits until the JSON at `path` includes `expected`, and returns it.
#[track_caller]
pub(crate) fn wait_for_json(node: &Node, path: &str, expected: &Value) -> Value {
    retry(|| {
        let found = serde_json::from_str(&node.get(path).1).unwrap();
        if includes(&found, expected) { Ok(found) } else { Err(format!("expected {expected}\nfound {found}")) }
    })
}

/// Compares like `==`, except that objects in `found` may have additional fields.
fn includes(found: &Value, expected: &Value) -> bool {
    match (found, expected) {
        (Value::Object(found), Value::Object(fields)) => {
            fields.iter().all(|(name, field)| found.get(name).is_some_and(|found| includes(found, field)))
        }
        (Value::Array(found), Value::Array(items)) => {
            found.len() == items.len() && found.iter().zip(items).all(|(found, item)| includes(found, item))
        }
        _ => found == expected,
    }
}

fn metric(response: &Value, id: &str) -> Option<f64> {
    response["state"]["metrics"].as_array()?.iter().find(|metric| metric["id"] == id)?["value"].as_f64()
}

#[test]
fn single_node_reports_topics_and_groups_of_both_protocols() {
    let node = Node::start(&["--ephemeral", "--set", "group.initial.rebalance.delay.ms=0"]);
    let mut client = Client::connect(node.kafka);
    client.create_topic("target", &[("retention.ms", "-1")]);
    assert_eq!(client.produce("target", batch(&["a", "b", "c"])).unwrap(), Ok(0));
    // This member's assignment is malformed, as a hostile client's could be.
    SoleMember::join(node.kafka, "classic").commit(1);
    find_coordinator(&mut client, "new");
    client.request(CONSUMER_HEARTBEAT_VERSION, &consumer_heartbeat("new", "m", 0).into()).unwrap();
    let partition = json!({ "leader": 1, "isr": [1], "start": 0, "hw": 3, "leo": 3, "rate": 0.0 });
    let state = json!({
        "src": "live",
        "controller": { "active": 1, "voters": [{ "id": 1 }] },
        "brokers": [{ "id": 1, "is_running": true, "is_fenced": false }],
        "topics": [{ "id": "target", "rf": 1, "config": { "retention.ms": "-1" }, "partitions": [partition] }],
        "groups": [
            { "id": "classic", "topic": "target", "lag": 2, "offsets": [{ "committed": 1, "owner": null }] },
            {
                "id": "new",
                "members": [{ "id": "m", "client_id": "test", "assigned": [0] }],
                "offsets": [{ "committed": null, "owner": "m" }],
            },
        ],
    });
    wait_for(&node, &json!({ "v": 1, "cluster": { "node": 1 }, "state": state }));
}

#[test]
fn node_reports_remote_partitions_and_tolerates_a_frozen_broker() {
    let dir = TempDir::new("live");
    let first = start_first_node(&dir);
    let mut client = Client::connect(first.kafka);
    // Create the offsets topic while node 1 is the only broker, so that node 1 coordinates the group.
    find_coordinator(&mut client, "billing");
    let second = join(&first, &dir, "2");
    create_topic(&mut client, "copied", &[1, 2]);
    create_topic(&mut client, "target", &[2]);
    let mut client = Client::connect(second.kafka);
    wait_for_isr(&mut client, "target", 1);
    while client.produce("target", batch(&["a", "b", "c"])).unwrap().is_err() {}
    SoleMember::join(first.kafka, "billing").commit(1);
    let healthy = json!({
        "controller": { "active": 1 },
        "topics": [{ "rf": 2 }, { "partitions": [{ "leader": 2, "leo": 3 }] }],
        "groups": [{ "coordinator": 1, "lag": 2 }],
    });
    for node in [&first, &second] {
        wait_for(node, &json!({ "state": healthy }));
    }

    second.signal(Signal::STOP);
    let offline = json!({ "leader": null, "leo": 3, "rate": null, "replicas": [{ "leo": null }] });
    let broken = json!({
        "brokers": [{ "is_running": true }, { "is_running": false, "is_fenced": true }],
        "topics": [{ "partitions": [{ "leader": 1, "isr": [1] }] }, { "partitions": [offline] }],
    });
    let response = wait_for(&first, &json!({ "state": broken }));
    assert_eq!(metric(&response, "OfflinePartitionsCount"), Some(1.0));
    assert!(metric(&response, "UnderReplicatedPartitions") >= Some(1.0));

    second.signal(Signal::CONT);
    wait_for(&second, &json!({ "state": healthy }));
    first.kill();
    let headless = json!({
        "controller": { "active": null, "voters": [{ "id": 1 }] },
        "groups": [{ "state": "Unknown", "lag": null }],
    });
    wait_for(&second, &json!({ "state": headless }));
}

#[test]
fn topics_beyond_the_limit_are_omitted_unless_requested() {
    let node = Node::start(&["--ephemeral"]);
    let topic = |index| CreatableTopic {
        name: format!("t{index:03}"),
        num_partitions: if index < 200 { 1 } else { 2 },
        replication_factor: 1,
        ..Default::default()
    };
    let request =
        CreateTopicsRequest { topics: (0..203).map(topic).collect(), timeout_ms: 60_000, ..Default::default() };
    assert!(matches!(Client::connect(node.kafka).request(5, &request.into()), Ok(ResponseBody::CreateTopics(_))));
    let response = wait_for(&node, &json!({ "omitted": { "topics": 3, "partitions": 6, "groups": 0 } }));
    assert_eq!(response["state"]["topics"].as_array().unwrap().len(), 200);

    let response =
        wait_for_json(&node, "/api/v1/state?topics=t202,unknown", &json!({ "omitted": { "partitions": 5 } }));
    assert_eq!(response["state"]["topics"][199]["id"], "t202");
}
