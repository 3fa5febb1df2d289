//! The console when a broker is down or hard to reach.

use serde_json::json;

use super::harness::{Console, item};
use crate::client::Client;
use crate::cluster::{create_topic, join, start_first_node};
use crate::process::{Node, TempDir};

#[test]
fn killed_broker_and_its_partitions_are_named() {
    let dir = TempDir::new("console");
    let first = start_first_node(&dir);
    let (second, console) = (join(&first, &dir, "2"), Console(first.http));
    create_topic(&mut Client::connect(first.kafka), "shared", &[1, 2]);
    create_topic(&mut Client::connect(first.kafka), "single", &[2]);
    Console(second.http).until("overview", |it| it["status"] == "ok" && it["topics"] == 2);
    assert!(console.get("denials")["warnings"][0].as_str().unwrap().contains(": 2 ("));

    second.kill();
    // These respond even before the broker is fenced.
    assert_eq!(console.get("topics")["items"].as_array().unwrap().len(), 2);
    assert_ne!(console.get("brokers")["items"][1]["state"], "up");
    let overview =
        console.until("overview", |it| it["offline_partitions"] == 1 && it["under_replicated_partitions"] == 1);
    assert_eq!(overview["status"], "failing");
    assert_eq!(item(&overview["checks"], "check", "brokers")["subjects"], json!(["broker 2"]));
    assert_eq!([0, 1].map(|index| &overview["affected"][index]["topic"]), ["single", "shared"]);
    assert_eq!(
        ["single", "shared"].map(|it| console.get(&format!("topic?name={it}"))["records"].as_u64()),
        [None, Some(0)]
    );
    assert!(console.get("transactions")["warnings"].to_string().contains("offline"));
    for check in overview["checks"].as_array().unwrap() {
        let file = format!(
            "{}/../explorer/scenarios/{}.json",
            env!("CARGO_MANIFEST_DIR"),
            check["scenario"].as_str().unwrap()
        );
        assert!(std::fs::exists(file).unwrap(), "{check}");
    }
}

#[test]
fn node_does_not_need_to_reach_its_advertised_address() {
    let dir = TempDir::new("console");
    let node = Node::start_on(&dir.join("data"), &["--set", "advertised.listeners=PLAINTEXT://outside.invalid:1"]);
    let created = Console(node.http).post("topics/create", &json!({ "name": "a" }));
    assert_eq!(created["command"], "ottla topic create a -b outside.invalid:1");
    Console(node.http).until("topic?name=a", |it| it["records"] == 0);
}

#[test]
fn lost_controller_does_not_make_a_live_broker_look_unreachable() {
    let dir = TempDir::new("console");
    let first = start_first_node(&dir);
    let second = join(&first, &dir, "2");
    first.kill();
    // The first check leaves requests for the controller hanging.
    for _ in 0..2 {
        let checks = &Console(second.http).get("overview")["checks"];
        assert_eq!(item(checks, "check", "quorum")["status"], "failing");
        assert_eq!(item(checks, "check", "connections")["subjects"], json!(["broker 1"]));
    }
}
