//! `ottla client` and `ottla cluster events`.

use std::fs;

use serde_json::{Value, json};

use super::cluster::{create_topic, join, join_as, join_as_broker, start_first_node, wait_for_isr, wait_for_voters};
use crate::testkit::{
    Client, Node, PRODUCE_VERSION, TempDir, batch, command, eventually, exit, free_port, poll_until, produce_request,
    run_json, wait_until,
};

fn run(node: &Node, command: &str) -> (i32, Value) {
    let command = format!("{command} -b {}", node.kafka);
    run_json(&Vec::from_iter(command.split(' ')))
}

/// Waits for the incident whose headline starts with `text`.
fn incident(node: &Node, text: &str) -> Value {
    eventually(|| {
        let incidents = run(node, "cluster events").1;
        incidents.as_array()?.iter().find(|it| it["text"].as_str().unwrap().starts_with(text)).cloned()
    })
}

#[test]
fn clients_are_merged_across_brokers_with_their_rejections_even_without_acks() {
    let dir = TempDir::new("clients");
    let first = start_first_node(&dir);
    let second = join(&first, &dir, "2");
    let mut to_first = Client::connect(first.kafka);
    let mut to_second = Client::connect(second.kafka);
    create_topic(&mut to_first, "orders", &[1, 2]);
    create_topic(&mut to_second, "refunds", &[2, 1]);
    wait_until(|| to_first.produce("orders", batch(&["a", "b"])).unwrap().is_ok());
    wait_until(|| to_second.produce("refunds", batch(&["c"])).unwrap().is_ok());
    assert_eq!(to_first.fetch_all("orders").unwrap().len(), 2);
    to_second.send(PRODUCE_VERSION, &produce_request("refunds", 0, batch(&[vec![0; 2 << 20]]))).unwrap();
    to_second.wait_for_close();
    drop(to_first);

    let clients = poll_until(|| run(&first, "client list --topic orders").1, |it| it[0]["connections"] == 0);
    let [client] = &clients.as_array().unwrap()[..] else { panic!("the follower is no client: {clients}") };
    assert_eq!((&client["client_id"], &client["brokers"]), (&json!("test"), &json!([1, 2])));
    assert_eq!([&client["produces"][0]["records"], &client["produces"][1]["records"]], [2, 1]);
    assert_eq!(client["consumes"][0]["bytes"], client["produces"][0]["bytes"]);
    let rejection = r#"The records of client "test" for topic refunds are rejected with MESSAGE_TOO_LARGE."#;
    assert_eq!(client["findings"][0]["sentence"], rejection);
    let line = second.lines.expect("rejected a producer's records");
    assert_eq!([&line["client_id"], &line["topic"], &line["error"]], ["test", "refunds", "MESSAGE_TOO_LARGE"]);
}

#[test]
fn the_list_of_clients_leaves_out_minor_columns_to_fit_long_ids() {
    let dir = TempDir::new("long-ids");
    let node = start_first_node(&dir);
    let bootstrap = node.kafka.to_string();
    let text =
        |args: &[&str]| String::from_utf8(command(args).args(["-b", &bootstrap]).output().unwrap().stdout).unwrap();

    let id = "commerce-order-service-7d9f8b6c5d-x2k9p-producer-1";
    text(&["produce", "commerce.order-fulfilment.events.v2", "a", "--create", "-X", &format!("client.id={id}")]);

    let table = text(&["client", "list"]);
    assert!(table.contains(id) && table.lines().all(|line| line.len() <= 120), "{table}");
    assert!(text(&["client", "list", "-o", "tsv"]).contains("commerce.order-fulfilment.events.v2"));
}

#[test]
fn looking_at_a_topic_is_no_use_of_it() {
    let dir = TempDir::new("inspection");
    let node = start_first_node(&dir);
    let mut client = Client::connect(node.kafka);
    create_topic(&mut client, "orders", &[1]);
    wait_until(|| client.produce("orders", batch(&["a", "b"])).unwrap().is_ok());
    let readers = || {
        let clients = run(&node, "client list --topic orders").1;
        clients.as_array().unwrap().iter().filter(|client| client["consumes"] != json!([])).count()
    };

    for command in
        ["group seek billing --create --topic orders --to @earliest --yes", "group lag", "topic analyze orders"]
    {
        assert_eq!(run(&node, command).0, exit::SUCCESS, "{command}");
    }
    assert_eq!(readers(), 0);

    client.fetch_all("orders").unwrap();
    assert_eq!(readers(), 1);
}

#[test]
fn events_are_readable_without_the_controller_and_survive_a_restart_with_a_damaged_file() {
    const CHANGE: &str = "retention.ms of orders was set to 999999999 by User:ANONYMOUS";
    const FAILURE: &str = "The process of node 3 ended";
    let dir = TempDir::new("events");
    let first = start_first_node(&dir);
    let [second, third] = ["2", "3"].map(|id| join_as_broker(&first, &dir, id));
    let mut client = Client::connect(second.kafka);
    create_topic(&mut client, "orders", &[3, 2]);
    wait_for_isr(&mut client, "orders", 2);
    assert_eq!(run(&second, "config set --topic orders retention.ms=999999999").0, exit::SUCCESS);
    third.kill();
    let file = |node: &str| dir.path().join(node).join("ottla.events");
    for node in ["1", "2"] {
        wait_until(|| fs::read_to_string(file(node)).is_ok_and(|it| it.contains("broker.fenced")));
    }
    first.kill();

    let change = incident(&second, CHANGE);
    let failure = incident(&second, FAILURE);
    let event = |kind: &str| failure["events"].as_array().unwrap().iter().find(|it| it["kind"] == kind).unwrap();
    assert_eq!(event("leader.elected")["cause"], json!({"id": event("broker.fenced")["id"], "is_guess": false}));
    assert_eq!(event("isr.shrunk")["d"], json!({"broker": 3, "isr": "2"}));

    second.kill();
    let mut bytes = fs::read(file("1")).unwrap();
    bytes[20] ^= 1;
    fs::write(file("1"), bytes).unwrap();
    let first = start_first_node(&dir);
    assert_eq!(incident(&first, CHANGE), change);
    first.lines.expect("are lost");
    incident(&first, "Broker 1 had not shut down cleanly");
}

#[test]
fn a_change_that_commits_after_its_controller_has_resigned_keeps_its_cause() {
    let dir = TempDir::new("events-without-quorum");
    let first = start_first_node(&dir);
    let port = free_port().to_string();
    let start_second = || join_as(&["--controller-port", &port], &first, &dir, "2");
    let second = start_second();
    wait_for_voters(&mut Client::connect(first.kafka), 2);
    // The controller fences the broker, but cannot commit that without it.
    second.kill();
    wait_until(|| first.metrics()["ottla_brokers_active"] == 0.0);
    let _second = start_second();
    incident(&first, "The process of node 2 ended");
}

#[test]
fn both_can_be_turned_off() {
    let node = Node::start_empty(&["--set=ottla.client.tracking.max.bytes=0", "--set=ottla.event.history.max.bytes=0"]);
    for command in ["client list", "cluster events"] {
        assert_eq!(run(&node, command).0, exit::FAILURE);
    }
}
