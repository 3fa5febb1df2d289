//! Who may read records, and the bounds of scans. The client tests cover what a scan returns.

use std::io::{BufRead as _, BufReader};
use std::net::TcpStream;
use std::time::Instant;

use serde_json::json;

use crate::testkit::{CSRF, Console, Node, TEST_TIMEOUT, http};

const RECORD: &str = "record?topic=t&partition=0&offset=0";

fn start_with_record() -> (Node, Console) {
    let node = Node::start_empty(&[]);
    let console = Console(node.http);
    console.post("topics/create", &json!({ "name": "t", "partitions": 1 }));
    console
        .post("records/produce", &json!({ "topic": "t", "key": "s3cret", "value": "s3cret", "headers": ["a=s3cret"] }));
    (node, console)
}

/// Starts a live tail, which runs until the connection is dropped.
fn tail(console: Console) -> TcpStream {
    let body = json!({ "topic": "t", "mode": "tail" }).to_string();
    let (status, stream) = http::open(console.0, "POST /api/v1/console/records/scan HTTP/1.0", &[CSRF], &body);
    assert_eq!(status, 200);
    stream
}

#[test]
fn scans_are_limited_and_end_when_their_client_disconnects() {
    let (_node, console) = start_with_record();
    assert_eq!(console.rejection("records/scan", &json!({ "topic": "t", "limit": 100_001 })), "invalid");
    assert_eq!(console.rejection("records/scan", &json!({ "topic": "absent" })), "not_found");
    assert_eq!(console.rejection("records/scan", &json!({ "topic": "t", "filtre": "a" })), "invalid");
    let (_, response) = console.send("records/produce", &[CSRF], Some(&json!({ "topic": "absent", "value": "a" })));
    assert_eq!(response["error"]["message"], "topic \"absent\" does not exist");
    let mut tails = Vec::from_iter((0..4).map(|_| tail(console)));
    assert_eq!(console.rejection("records/scan", &json!({ "topic": "t" })), "busy");
    tails.pop();
    console.until(RECORD, |it| it["offset"] == "0");
}

#[test]
fn live_tail_includes_added_partitions() {
    let (_node, console) = start_with_record();
    let updates = BufReader::new(tail(console)).lines();
    console.post("topics/add-partitions?confirm=t", &json!({ "name": "t", "total": 2 }));
    console.until("topic?name=t", |it| it["partition_count"] == 2);
    console.post("records/produce", &json!({ "topic": "t", "partition": 1, "value": "newcomer" }));
    let deadline = Instant::now() + TEST_TIMEOUT;
    assert!(updates.take_while(|_| Instant::now() < deadline).any(|line| line.unwrap().contains("newcomer")));
}

#[test]
fn record_contents_reach_neither_remote_visitors_nor_the_audit_log() {
    let (node, console) = start_with_record();
    let scan = json!({ "topic": "t" });
    for (path, body) in [(RECORD, None), (&RECORD.replace('?', "/value?"), None), ("records/scan", Some(&scan))] {
        assert!(console.send(path, &[CSRF], body).1.to_string().contains("s3cret"), "{path}");
        assert_eq!(console.send(path, &[CSRF, "X-Forwarded-For: 203.0.113.7"], body).0, 403, "{path}");
    }
    assert_eq!(console.send("topic/keys?topic=t", &["X-Forwarded-For: 203.0.113.7"], None).0, 403);
    // Make sure that the produce request has been logged: trigger a later log line, and wait for that line.
    console.rejection("topics/create", &json!({ "name": "t" }));
    node.lines.find("console change failed").unwrap();
    let log = json!(node.lines.all()).to_string();
    assert!(log.contains("ottla produce t") && !log.contains("s3cret"), "{log}");
}

#[test]
fn matches_are_sent_again_byte_for_byte_and_only_within_their_ranges() {
    let (node, console) = start_with_record();
    console.post("topics/create", &json!({ "name": "u", "partitions": 1 }));
    let binary = json!({
        "topic": "t", "key": "7", "key_format": "int64", "value": "ff 00", "value_format": "hex",
        "headers": ["none", "n=1", "n="],
    });
    for _ in 0..2 {
        console.post("records/produce", &binary);
    }
    let ranges = json!([{ "partition": 0, "start": "0", "end": "2" }]);
    let resend =
        json!({ "topic": "t", "ranges": ranges, "filter": "not \"s3cret\"", "to": "u", "keep_timestamps": true });
    assert_eq!(console.rejection("records/resend", &resend), "confirmation_required");
    assert_eq!(console.post("records/resend?dry_run=true", &resend)["result"]["records"], 1);
    assert_eq!(console.post("records/resend?confirm=u", &resend)["result"]["records"], 1);

    let mut original = console.get("record?topic=t&partition=0&offset=1");
    assert_eq!([&original["key"]["text"], &original["headers"][0]["value"]], [&json!("7"), &json!(null)]);
    original["offset"] = "0".into();
    assert_eq!(console.get("record?topic=u&partition=0&offset=0"), original);
    assert_eq!(console.send("record?topic=u&partition=0&offset=1", &[], None).0, 404);
    console.rejection("topics/create", &json!({ "name": "t" }));
    node.lines.find("console change failed").unwrap();
    let log = json!(node.lines.all()).to_string();
    assert!(log.contains("ottla consume t") && !log.contains("s3cret"), "{log}");
}
