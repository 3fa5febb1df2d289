//! Invalid, truncated and oversized requests.

use super::*;
use crate::Session;

fn init(spec: &Value) -> Value {
    json!({ "op": "init", "run": { "v": 1, "spec": spec } })
}

fn reply(session: &mut Session, request: &impl ToString) -> Value {
    serde_json::from_str(&session.handle(&request.to_string())).unwrap()
}

#[track_caller]
fn assert_rejected(session: &mut Session, request: &impl ToString, fragment: &str) {
    let reply = reply(session, request);
    let message = reply["err"]["msg"].as_str().unwrap_or("the request succeeded");
    assert!(message.contains(fragment) && message.ends_with('.'), "{:.300}: {message}", request.to_string());
}

#[test]
fn invalid_spec_is_rejected_with_message() {
    for (pointer, value, fragment) in [
        ("/v", json!(2), "version 2"),
        ("/cluster/brokers", json!(1_000_000), "between 1 and 7"),
        ("/cluster/brokers", json!(-1), "is malformed"),
        ("/cluster/controllers", json!(0), "1 or 3 controllers"),
        ("/cluster/config", json!({ "log.cleaner.dedupe.buffer.size": "9999999999" }), "cannot set"),
        ("/cluster/config", json!({ "broker.heartbeat.interval.ms": "1" }), "between 100 and"),
        ("/cluster/config", json!({ "replica.lag.time.max.ms": "soon" }), "replica.lag.time.max.ms"),
        ("/topics/0/partitions", json!(u32::MAX), "between 1 and 12"),
        ("/topics/0/rf", json!(4), "factor 4 needs 4 brokers"),
        ("/topics/0/id", json!("<b>"), "not a valid name"),
        ("/topics/0/replicas", json!([[1, 2, 9]]), "9"),
        ("/producers/0/rate", json!(1e300), "records per second"),
        ("/producers/0/topic", json!("billing"), "cannot send to consumers"),
        ("/producers/0/config", json!({ "acks": "1", "enable.idempotence": "true" }), "needs acks=all"),
        ("/producers/0/config", json!({ "bootstrap.servers": "example.org:9092" }), "itself"),
        ("/producers/0/config", json!({ "compression.type": "lz4" }), "cannot compress"),
        ("/groups/0/members", json!(1000), "between 0 and 12"),
        ("/groups/0/process_us", json!(u64::MAX), "time per record"),
        ("/groups/0/schema", json!("base"), "needs Schema Registry"),
        ("/groups/0/output", json!({ "topic": "orders" }), "topic that it consumes"),
        ("/groups/0/output", json!({ "topic": "missing" }), "does not have missing"),
        ("/groups/0/on_error", json!("dead_letter"), "no dead letter topic"),
        ("/topics/0/id", json!("_schemas"), "not a valid name"),
        ("/steps", json!([{ "id": "a", "requires": ["nonsense"] }]), "not a condition"),
        ("/steps", json!([{ "id": "a", "when": { "after_us": u64::MAX } }]), "delay of a step"),
        ("/steps", json!([{ "id": "a", "when": { "that": "nonsense" } }]), "not a condition"),
        ("/steps", json!([{ "id": "a", "when": { "event": { "kinds": ["leader.eleced"] } } }]), "No event"),
        ("/variants", json!([{ "id": "a", "name": "a", "set": { "/cluster/brokers": 99 } }]), "between 1 and 7"),
        ("/variants", json!([{ "id": "a", "name": "a", "set": { "/no/such": 1 } }]), "no field"),
    ] {
        assert_rejected(&mut Session::default(), &init(&spec_with(pointer, value)), fragment);
    }
}

#[test]
fn rejected_request_leaves_simulation_unchanged() {
    let mut session = Session::default();
    let watch = json!({ "op": "watch" });
    assert_rejected(&mut session, &watch, "init first");
    let valid = init(&spec()).to_string();
    assert_eq!(reply(&mut session, &valid)["ok"], true);
    let before = reply(&mut session, &watch);
    (0..valid.len()).for_each(|len| assert_rejected(&mut session, &&valid[..len], "is malformed"));
    assert_rejected(&mut session, &"[".repeat(100_000), "is malformed");
    assert_rejected(&mut session, &" ".repeat(2 << 20), "1 MiB");
    assert_rejected(&mut session, &json!({ "op": "init", "run": { "v": 1, "scenario": "../x" } }), "no scenario");
    for (command, fragment) in [
        (fault("kill", "broker:9"), "does not have Broker 9"),
        (fault("wipe", "ctrl:101"), "does not apply"),
        (set("topic:orders", "partitions", 2), "never removed"),
        (set("topic:orders", "min.insync.replicas", 0), "min.insync.replicas"),
        (set("group:billing", "members", "many"), "many is not a valid value"),
        (json!({ "type": "reassign", "target": "topic:orders", "rf": 4 }), "needs 4 brokers"),
        (json!({ "type": "reassign", "target": "part:orders/0", "brokers": [1, 1] }), "only one replica"),
        (json!({ "type": "corrupt", "target": "rep:orders/0@1", "offset": 99 }), "no such committed record"),
        (json!({ "type": "poll", "target": "cons:billing/C1" }), "automatically"),
        (json!({ "type": "send", "prod": "shop", "count": 1_000_000 }), "between 1 and 500"),
        (json!({ "type": "send", "prod": "shop", "partition": 3 }), "P3"),
        (json!({ "type": "add", "what": "group", "spec": spec()["groups"][0] }), "already in use"),
    ] {
        assert_rejected(&mut session, &json!({ "op": "command", "cmd": command }), fragment);
    }
    assert_eq!(reply(&mut session, &watch), before);
}
