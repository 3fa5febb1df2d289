//! The probes, the metrics and the commands agree about a node's problems, and `ottla log` resolves the last of them.

use ottla_protocol::ErrorCode;
use serde_json::{Value, json};

use super::cluster::{create_topic, join, join_as, start_first_node};
use crate::testkit::{
    Client, Node, TempDir, batch, command, error_codes, exit, fetch_request, item, run_json, wait_until, with_effects,
};

/// Returns the problems of one kind from `ottla cluster health`, which must fail.
fn failures(node: &Node, kind: &str) -> Vec<Value> {
    let (code, problems) = run_json(&["cluster", "health", "-b", &node.kafka.to_string()]);
    assert_eq!(code, exit::CHECK_FAILED, "{problems}");

    let found = Vec::from_iter(with_effects(&problems).into_iter().filter(|problem| problem["kind"] == kind).cloned());
    assert!(!found.is_empty(), "no {kind} in {problems}");
    found
}

#[test]
fn node_without_a_quorum_is_alive_but_not_ready_until_the_quorum_returns() {
    let dir = TempDir::new("health");
    let first = start_first_node(&dir);
    let second = join(&first, &dir, "2");
    first.signal(rustix::process::Signal::STOP);
    assert!(second.lines.find("ctrl.missing").is_some());
    assert_eq!(second.get("/readyz").1, "no active controller\n");
    assert_eq!(second.get("/healthz").0, 200, "a restart would not bring the quorum back");
    assert_eq!(second.metrics()["ottla_controller_missing"], 1.0);

    first.signal(rustix::process::Signal::CONT);
    assert!(second.lines.find("ctrl.found").is_some());
    assert_ne!(second.get("/readyz").1, "no active controller\n");
    assert_eq!(second.metrics()["ottla_controller_missing"], 0.0);
}

#[test]
fn health_check_and_metrics_report_a_lost_controller() {
    let dir = TempDir::new("health");
    let first = start_first_node(&dir);
    let second = join(&first, &dir, "2");
    first.kill();
    assert!(second.lines.find("ctrl.missing").is_some());

    let problem = &failures(&second, "no_controller")[0];
    assert_eq!((&problem["severity"], &problem["subjects"]), (&json!("failing"), &json!([{ "type": "cluster" }])));
    assert!(problem["remedy"][0]["text"].as_str().unwrap().contains("node 1"), "{problem}");

    let series = r#"ottla_problems{area="nodes",kind="no_controller",severity="failing",cause="no_controller"}"#;
    assert_eq!(second.metrics()[series], 1.0);
}

#[test]
fn health_check_names_the_broker_with_other_settings() {
    let dir = TempDir::new("health");
    let first = start_first_node(&dir);
    for (setting, expected) in [
        ("log.retention.minutes=10080", Value::Null),
        (
            "log.retention.hours=1",
            json!("The brokers differ in log.retention.ms (3600000 on broker 2; 604800000 on broker 1)."),
        ),
        (
            "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            json!("The brokers differ in access for this user (allowed on broker 1; denied on broker 2)."),
        ),
    ] {
        let second = join_as(&["--set", setting], &first, &dir, "2");
        wait_until(|| Client::connect(first.kafka).metadata().unwrap().brokers.len() == 2);
        let (_, problems) = run_json(&["cluster", "health", "-b", &first.kafka.to_string()]);
        assert_eq!(item(&problems, "kind", "different_settings")["sentence"], expected, "{problems}");
        assert_eq!(second.stop().code(), Some(exit::SUCCESS));
    }
}

#[test]
fn records_without_an_intact_copy_are_reported_until_they_are_given_up() {
    let dir = TempDir::new("health");
    let data = dir.join("data");
    let node = Node::start_on(&data, &[]);
    let mut client = Client::connect(node.kafka);
    create_topic(&mut client, "orders", &[1]);
    for values in [["a", "b"], ["damaged", "d"], ["e", "f"], ["rotten", "h"], ["i", "j"]] {
        client.produce("orders", batch(&values)).unwrap().unwrap();
    }
    assert_eq!(run_json(&["log", "verify", &data]).0, exit::CONFLICT, "the node holds the lock");
    assert_eq!(node.stop().code(), Some(exit::SUCCESS));
    assert_eq!(run_json(&["log", "verify", &data]), (0, json!([])));
    let segment = dir.join("data/orders-0/00000000000000000000.log");
    let mut bytes = std::fs::read(&segment).unwrap();
    for value in [&b"damaged"[..], b"rotten"] {
        let position = bytes.windows(value.len()).position(|it| it == value).unwrap();
        bytes[position] ^= 1;
    }
    std::fs::write(&segment, &bytes).unwrap();

    let node = Node::start_on(&data, &["--set", "ottla.log.scrub.interval.ms=100"]);
    wait_until(|| node.metrics()["ottla_log_unrepairable_ranges"] >= 2.0);
    let problems = failures(&node, "unrepairable_records");
    assert_eq!(problems.len(), 2);
    for (problem, offsets) in problems.iter().zip(["2 to 3", "6 to 7"]) {
        assert_eq!(problem["severity"], "failing");
        assert_eq!(problem["subjects"], json!([{ "type": "replica", "topic": "orders", "partition": 0, "node": 1 }]));
        assert!(problem["sentence"].as_str().unwrap().contains(offsets), "{problem}");
    }
    let mut client = Client::connect(node.kafka);
    for offset in [0, 4, 8] {
        assert_eq!(client.fetch("orders", offset).unwrap().len(), 2, "a fetch ends before the damage");
    }
    let response = client.request(12, &fetch_request("orders", 3, 0)).unwrap();
    assert_eq!(error_codes(&response), [ErrorCode::CorruptMessage.code()]);
    assert_eq!(run_json(&["topic", "list", "-b", &node.kafka.to_string()]).1[0]["impaired_partitions"], 1);
    assert_eq!(node.get("/readyz").1, "ready\n", "the other partitions must stay reachable");
    assert_eq!(node.stop().code(), Some(exit::SUCCESS));

    for (command, expected) in [
        (&["verify"][..], exit::CHECK_FAILED),
        (&["repair", "--yes"], exit::UNSAFE),
        (&["repair", "--offset=4", "--yes"], exit::UNSAFE),
        (&["repair", "--offset=3"], exit::UNSAFE),
        (&["repair", "--offset=3", "--dry-run"], exit::SUCCESS),
    ] {
        let (code, ranges) = run_json(&[&["log"], command, &[&data]].concat());
        assert_eq!((code, &ranges[0]["first_offset"], &ranges[0]["last_offset"]), (expected, &json!(2), &json!(3)));
        assert_eq!(std::fs::read(&segment).unwrap(), bytes, "{command:?} must change nothing");
    }
    assert_eq!(run_json(&["log", "repair", &data, "--offset=7", "--yes"]).0, exit::SUCCESS);
    let (_, left) = run_json(&["log", "verify", &data]);
    assert_eq!((left.as_array().unwrap().len(), &left[0]["first_offset"]), (1, &json!(2)));
    assert_eq!(run_json(&["log", "repair", &data, "--yes"]).0, exit::SUCCESS);
    assert_eq!(run_json(&["log", "verify", &segment]).0, exit::SUCCESS);
    let node = Node::start_on(&data, &[]);
    assert_eq!(Client::connect(node.kafka).fetch_all("orders").unwrap().len(), 6);
    // The node first rebuilds the partition's producer state, which it reports as a repair in progress.
    wait_until(|| run_json(&["cluster", "health", "-b", &node.kafka.to_string()]).0 == exit::SUCCESS);
}

#[test]
fn log_repair_needs_a_separate_confirmation_for_records_with_a_valid_checksum() {
    let dir = TempDir::new("health");
    let data = dir.join("data");
    let node = Node::start_on(&data, &[]);
    let mut client = Client::connect(node.kafka);
    create_topic(&mut client, "orders", &[1]);
    for _ in 0..5 {
        client.produce("orders", batch(&["a", "b"])).unwrap().unwrap();
    }
    assert_eq!(node.stop().code(), Some(exit::SUCCESS));

    // The second batch is lost, the third is intact, and the fourth has a wrong base offset.
    let segment = dir.join("data/orders-0/00000000000000000000.log");
    let mut bytes = std::fs::read(&segment).unwrap();
    let batch_bytes = bytes.len() / 5;
    bytes[batch_bytes..2 * batch_bytes].fill(0);
    bytes[3 * batch_bytes] ^= 0x80;
    std::fs::write(&segment, &bytes).unwrap();

    for (flag, expected) in
        [("--dry-run", exit::SUCCESS), ("--yes", exit::UNSAFE), ("--remove-valid-records", exit::UNSAFE)]
    {
        let (code, ranges) = run_json(&["log", "repair", &data, flag]);
        assert_eq!((code, &ranges[0]["valid_records"]), (expected, &json!(4)), "{flag}");
        assert_eq!(std::fs::read(&segment).unwrap(), bytes, "{flag} must change nothing");
    }

    assert_eq!(run_json(&["log", "repair", &data, "--yes", "--remove-valid-records"]).0, exit::SUCCESS);
    assert_eq!(run_json(&["log", "verify", &data]), (exit::SUCCESS, json!([])));
}

#[test]
fn log_commands_read_a_directory_of_apache_kafka() {
    let log_dir = concat!(env!("CARGO_MANIFEST_DIR"), "/../../drivers/storage/testdata/kafka-log");
    assert_eq!(run_json(&["log", "verify", log_dir]), (0, json!([])));
    let args = ["log", "dump", log_dir, "--from", "20", "--records", "-o", "ndjson"];
    let output = command(&args).output().unwrap();
    let lines = serde_json::Deserializer::from_slice(&output.stdout).into_iter::<Value>().map(Result::unwrap);
    let offsets = lines.filter(|it| it["type"] == "record").map(|it| it["offset"].as_i64().unwrap());
    assert_eq!(Vec::from_iter(offsets), Vec::from_iter(20..42));
    assert!(!std::fs::exists(format!("{log_dir}/.lock")).unwrap());
}
