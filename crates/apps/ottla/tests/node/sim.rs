//! `ottla sim` on scenarios, specs and run files.

use serde_json::{Value, json};

use super::explorer::Socket;
use crate::testkit::{Node, TempDir, command, exit};

/// Runs `ottla sim`, asserts that it exits with `code`, and returns its standard output and standard error.
#[track_caller]
fn sim(args: &[&str], code: i32) -> [String; 2] {
    let output = command(&["sim"]).args(args).output().unwrap();
    let texts = [output.stdout, output.stderr].map(|bytes| String::from_utf8(bytes).unwrap());
    assert_eq!(output.status.code(), Some(code), "{texts:?}");
    texts
}

fn save(dir: &TempDir, content: impl ToString) -> String {
    let path = dir.join("run.json");
    std::fs::write(&path, content.to_string()).unwrap();
    path
}

fn spec() -> Value {
    json!({
        "v": 1,
        "name": "Three records",
        "duration_us": 3_000_000,
        "cluster": { "brokers": 1 },
        "topics": [{ "id": "orders", "partitions": 1, "rf": 1 }],
        "producers": [{ "id": "Shop", "topic": "orders", "rate": 10, "limit": 3 }],
        "steps": [{ "id": "done", "when": { "after_us": 2_000_000 }, "text": ["{ledger.acked} are safe.", "\u{1b}[2J"] }],
        "expect": [{ "that": "ledger.acked == 3", "description": "All arrive." }],
        "variants": [
            { "id": "right", "name": "Right" },
            { "id": "short", "name": "Short", "set": { "/producers/0/limit": 2 } },
            { "id": "endless", "name": "Endless", "set": { "/duration_us": 1_000_000 } },
        ],
    })
}

#[test]
fn a_spec_is_played_and_checked_in_each_variant() {
    let dir = TempDir::new("spec");
    let file = save(&dir, spec());
    let [events, summary] = sim(&["run", &file, "--events"], exit::SUCCESS);
    assert!(
        summary.contains("3 are safe.") && summary.contains("passed: All arrive.") && !summary.contains('\u{1b}'),
        "{summary}"
    );
    let events = events.lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
    assert_eq!(events.filter(|event| event["kind"] == "producer.send").count(), 3);
    sim(&["run", &file, "--variant", "short"], exit::FAILURE);
    let [report, _] = sim(&["check", &file], exit::FAILURE);
    for part in ["FAILED: All arrive.", "The scenario did not finish", "3 checked, 2 failed"] {
        assert!(report.contains(part), "{report}");
    }
}

#[test]
fn saved_run_replays_to_the_same_digest_unless_modified() {
    let dir = TempDir::new("replay");
    let node = Node::start(&["--ephemeral"]);
    let mut socket = Socket::open(node.http);
    socket.request(json!({ "op": "init", "run": { "v": 1, "spec": spec() } }));
    socket.request(json!({ "op": "go", "t_us": 500_000 }));
    let mut run = socket.request(json!({ "op": "command", "cmd": { "type": "send", "prod": "Shop" } }))["run"].take();
    sim(&["replay", &save(&dir, &run)], exit::SUCCESS);
    run["commands"][0]["cmd"]["key"] = json!("another");
    assert!(sim(&["replay", &save(&dir, &run)], exit::FAILURE)[0].contains("The digest differs"));
}

#[test]
fn scenarios_and_seeds_need_no_file() {
    assert!(sim(&["list"], exit::SUCCESS)[0].contains("acks-1"));
    assert!(sim(&["check", "kafka-101"], exit::SUCCESS)[0].contains("1 checked, 0 failed"));
    assert!(sim(&["run", "--seed", "1"], exit::SUCCESS)[1].contains("0 anomalies"));
    sim(&["run"], exit::USAGE);
}

#[test]
fn invalid_file_is_rejected_with_a_reason() {
    let dir = TempDir::new("wrong");
    let spec = spec().to_string();
    for (content, why) in [
        (&spec[..50], "not JSON"),
        ("[]", "neither a run nor a spec"),
        (r#"{"v":2,"scenario":"kafka-101"}"#, "version 2"),
        (&spec.replace(r#""brokers":1"#, r#""brokers":1000000"#), "brokers"),
    ] {
        let [_, error] = sim(&["run", &save(&dir, content)], exit::FAILURE);
        assert!(error.contains(why), "{error}");
    }
    assert!(sim(&["run", "/dev/zero"], exit::FAILURE)[1].contains("1 MiB"));
    assert!(sim(&["run", "kafka-102"], exit::FAILURE)[1].contains("ottla sim list"));
    assert!(sim(&["replay", "kafka-101"], exit::FAILURE)[1].contains("no saved state"));
}
