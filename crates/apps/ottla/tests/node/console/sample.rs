//! The sample traffic leaves nothing behind, however it ends.

use serde_json::{Value, json};

use crate::testkit::{Console, Node, TempDir};

const TOPIC: &str = "ottla-sample-orders";
const NO_REBALANCE_DELAY: [&str; 1] = ["--set=group.initial.rebalance.delay.ms=0"];

fn start_sample(console: Console) {
    console.post("sample/start", &json!({}));
    console.until("groups", |groups| [0, 1].map(|index| &groups["items"][index]["member_count"]) == [2, 3]);
}

fn wait_until_nothing_is_left(console: Console) {
    for path in ["groups", "topics", "health"] {
        console.until(path, |response| !response.to_string().contains("ottla-sample"));
    }
}

#[test]
fn neither_polling_nor_a_removed_sample_shows_among_the_clients() {
    let node = Node::start_empty(&NO_REBALANCE_DELAY);
    let console = Console(node.http);
    assert_eq!(console.get("sample")["exists"], false);
    assert!(!console.get("clients").to_string().contains(TOPIC));

    start_sample(console);
    console.post("sample/stop", &json!({}));
    let is_console = |client: &Value| client["client_id"] == "ottla-console" && client["ottla_purpose"].is_string();
    console.until("clients", |clients| clients["items"].as_array().unwrap().iter().all(is_console));
}

#[test]
fn deleting_the_topic_stops_the_sample() {
    let node = Node::start_empty(&NO_REBALANCE_DELAY);
    let console = Console(node.http);
    start_sample(console);
    console.post(&format!("topics/delete?confirm={TOPIC}"), &json!({ "name": TOPIC }));
    wait_until_nothing_is_left(console);
}

#[test]
fn the_sample_of_a_killed_node_is_removed_at_once() {
    let dir = TempDir::new("sample");
    let node = Node::start_on(&dir.join("1"), &NO_REBALANCE_DELAY);
    start_sample(Console(node.http));
    node.kill();

    let node = Node::start_on(&dir.join("1"), &NO_REBALANCE_DELAY);
    let console = Console(node.http);
    console.until("groups", |groups| groups["items"][1]["member_count"].as_u64() > Some(0));
    console.post("sample/stop", &json!({}));
    wait_until_nothing_is_left(console);
}
