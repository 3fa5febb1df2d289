//! The console when a broker is down or hard to reach.

use ottla_protocol::messages::AlterPartitionReassignmentsRequest;
use ottla_protocol::messages::alter_partition_reassignments_request::{ReassignablePartition, ReassignableTopic};
use rustix::process::Signal;
use serde_json::json;

use crate::cluster::{create_topic, join, join_as, start_first_node};
use crate::members::SoleMember;
use crate::testkit::{Client, Console, Node, TempDir, batch, command, item, run_json};

#[test]
fn killed_broker_and_its_partitions_are_named() {
    let dir = TempDir::new("console");
    let first = start_first_node(&dir);
    let (second, console) = (join(&first, &dir, "2"), Console(first.http));
    create_topic(&mut Client::connect(first.kafka), "shared", &[1, 2]);
    create_topic(&mut Client::connect(first.kafka), "single", &[2]);
    Console(second.http).until("overview", |it| it["status"] == "ok" && it["topics"] == 2);

    second.kill();
    // These endpoints respond even before the broker is fenced.
    assert_eq!(console.get("topics")["items"].as_array().unwrap().len(), 2);
    assert_ne!(console.get("brokers")["items"][1]["state"], "up");
    let overview =
        console.until("overview", |it| it["offline_partitions"] == 1 && it["under_replicated_partitions"] == 1);
    assert_eq!(overview["status"], "failing");
    assert_eq!(item(&overview["checks"], "check", "brokers")["subjects"], json!(["broker 2"]));
    assert_eq!([0, 1].map(|index| &overview["affected"][index]["topic"]), ["single", "shared"]);
    assert_eq!(
        ["single", "shared"].map(|it| console.get(&format!("topic?name={it}"))["offsets"].as_u64()),
        [None, Some(0)]
    );
    assert!(console.get("topic?name=single")["warnings"].to_string().contains("offline"));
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
fn frozen_broker_is_named_and_does_not_hide_the_others() {
    let dir = TempDir::new("console");
    // The long session keeps the cluster from fencing the broker, so a report that waits for a failover fails.
    let session = ["--set=broker.session.timeout.ms=600000"];
    let first = Node::start_on(&dir.join("1"), &[&session[..], &["--controller-port", "0"]].concat());
    let (second, console) = (join_as(&session, &first, &dir, "2"), Console(first.http));
    create_topic(&mut Client::connect(first.kafka), "shared", &[2, 1]);
    console.until("overview", |it| it["status"] == "ok" && it["brokers"][1]["state"] == "up" && it["topics"] == 1);
    create_topic(&mut Client::connect(first.kafka), "_schemas", &[2]);

    second.signal(Signal::STOP);
    let bootstrap = first.kafka.to_string();
    let is_named = |text: String| assert!(text.contains("broker 2 is not responding"), "{text}");
    std::thread::scope(|scope| {
        for path in ["overview", "brokers", "topics", "topic?name=shared", "groups", "transactions", "denials"] {
            scope.spawn(move || is_named(console.get(path)["warnings"].to_string()));
        }
        for path in ["configs?kind=broker&name=2", "subjects"] {
            scope.spawn(move || is_named(console.send(path, &[], None).1.to_string()));
        }
        for line in ["topic list", "topic describe shared", "group list", "group lag", "txn list", "cluster info"] {
            let mut command = command(&Vec::from_iter(line.split(' ').chain(["-b", &bootstrap])));
            scope.spawn(move || {
                let output = command.output().unwrap();
                assert!(output.status.success(), "{line}: {output:?}");
                is_named(String::from_utf8(output.stderr).unwrap());
            });
        }
    });
    for brokers in [console.get("overview")["brokers"].take(), run_json(&["broker", "list", "-b", &bootstrap]).1] {
        assert_eq!([0, 1].map(|index| &brokers[index]["state"]), ["up", "unreachable"]);
    }
    second.signal(Signal::CONT);
    console.until("overview", |it| it["status"] == "ok");
}

#[test]
fn node_does_not_need_to_reach_its_advertised_address() {
    let node = Node::start_empty(&["--set", "advertised.listeners=PLAINTEXT://outside.invalid:1"]);
    let created = Console(node.http).post("topics/create", &json!({ "name": "a" }));
    assert_eq!(created["command"], "ottla topic create a -b outside.invalid:1");
    Console(node.http).until("topic?name=a", |it| it["offsets"] == 0);
}

#[test]
fn lost_controller_does_not_make_a_live_broker_look_unreachable() {
    let dir = TempDir::new("console");
    let first = start_first_node(&dir);
    let second = join(&first, &dir, "2");
    first.kill();
    // The first check leaves requests to the dead controller pending. They must not affect the second check.
    for _ in 0..2 {
        let checks = &Console(second.http).get("overview")["checks"];
        assert_eq!(item(checks, "check", "quorum")["status"], "failing");
        assert_eq!(item(checks, "check", "connections")["subjects"], json!(["broker 1"]));
    }
}

#[test]
fn every_process_shows_the_denials_and_rebalances_of_the_others() {
    let dir = TempDir::new("console");
    let authorizer = [
        "--set=authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "--set=allow.everyone.if.no.acl.found=true",
    ];
    let first = Node::start_on(&dir.join("1"), &[&authorizer[..], &["--controller-port", "0"]].concat());
    let _member = SoleMember::join(first.kafka, "billing");
    let [second, third] = ["2", "3"].map(|id| join_as(&authorizer, &first, &dir, id));
    let acl = json!({
        "principal": "User:*", "host": "*", "permission": "DENY", "operation": "ALL",
        "resource_type": "TOPIC", "pattern_type": "LITERAL", "resource_name": "secret",
    });
    Console(first.http).post("acls/create", &acl);
    for (index, node) in [&first, &second, &third].into_iter().enumerate() {
        Console(first.http).until("denials", |it| {
            Client::connect(node.kafka).produce("secret", batch(&["a"])).unwrap().unwrap_err();
            it["items"][0]["node_id"] == index + 1
        });
    }
    for console in [&first, &second, &third].map(|node| Console(node.http)) {
        console.until("denials", |it| it["items"][2]["resource_name"] == "secret" && it["warnings"] == json!([]));
        let group = console.until("group?id=billing", |it| it["timeline"]["entries"][0]["duration_ms"].is_i64());
        assert!(group["timeline"]["inferred_because"].is_null(), "{group}");
    }
    third.stop();
    let warnings = json!(["cannot read the denials of broker 3: down"]);
    let denials = Console(second.http).until("denials", |it| it["warnings"] == warnings);
    assert_eq!(denials["items"].as_array().unwrap().len(), 2);
}

#[test]
fn replica_that_is_being_added_does_not_make_a_partition_under_replicated() {
    let dir = TempDir::new("console");
    let first = start_first_node(&dir);
    let (mut client, console) = (Client::connect(first.kafka), Console(first.http));
    create_topic(&mut client, "moving", &[1]);
    join(&first, &dir, "2").stop();
    let partitions = vec![ReassignablePartition { replicas: Some(vec![2]), ..Default::default() }];
    let topics = vec![ReassignableTopic { name: "moving".to_owned(), partitions, ..Default::default() }];
    client.request(0, &AlterPartitionReassignmentsRequest { topics, ..Default::default() }.into()).unwrap();
    let topic = console.until("topic?name=moving", |it| it["partitions"][0]["adding_replicas"] == json!([2]));
    assert_eq!(topic["under_replicated_partitions"], 0);
    assert_eq!(item(&console.get("topics")["items"], "name", "moving")["under_replicated_partitions"], 0);
    assert_eq!(topic["partitions"][0]["state"], "reassigning");
    for command in [&["topic", "list"][..], &["topic", "describe", "moving"]] {
        let (_, topics) = run_json(&[command, &["-b", &first.kafka.to_string()]].concat());
        assert_eq!(item(&topics, "name", "moving")["under_replicated_partitions"], 0, "{command:?}");
    }
    assert_eq!(first.metrics()["ottla_partitions_under_replicated"], 0.0);
}
