//! `ottla console`. With an external cluster, this is the console's smoke test against Apache Kafka.

use serde_json::{Value, json};

use crate::harness::{Running, unique};
use crate::testkit::{CSRF, Cluster, Console, command, exit, http, item};

fn start(cluster: &Cluster) -> (Running, Console) {
    let mut running = cluster.spawn(&["console", "--listen", "127.0.0.1:0", "--allowed-host", "ours.example"]);
    let console = Console::at_url(&running.read_line());
    (running, console)
}

#[test]
fn topic_is_created_changed_and_deleted() {
    let cluster = Cluster::start();
    let name = unique("topic");
    let (_running, console) = start(&cluster);
    let path = format!("topic?name={name}");
    let new = json!({ "name": name, "partitions": 2, "configs": { "retention.ms": "1h" } });
    console.post("topics/create", &new);
    cluster.await_metadata();
    assert_eq!(console.rejection("topics/create?dry_run=true", &new), "conflict");
    cluster.ottla(&["produce", &name, "a", "--partition", "0"]).success();
    let topic = console.until(&path, |it| it["offsets"] == 1);
    assert_eq!([&topic["skew"], &topic["partitions"][0]["high_watermark"]], [&json!(2.0), &json!("1")]);
    console.until("topics", |it| item(&it["items"], "name", &name)["size_bytes"].as_u64() > Some(0));

    let retention = |value: Value| json!({ "kind": "topic", "name": name, "changes": { "retention.ms": value } });
    let preview = console.post("configs/alter?dry_run=true", &retention("2h".into()));
    let changes = json!([{ "name": "retention.ms", "before": "3600000", "after": "7200000" }]);
    assert_eq!(preview["result"], json!({ "changes": changes, "impact": null, "warnings": [] }));
    // Run the CLI command that the preview shows, and check that it makes the previewed change.
    cluster.ottla(&Vec::from_iter(preview["command"].as_str().unwrap().split(' ').skip(1))).success();
    let configs = format!("configs?kind=topic&name={name}");
    console.until(&configs, |it| item(&it["items"], "name", "retention.ms")["value"] == "7200000");
    assert_eq!(console.rejection("configs/alter", &retention(Value::Null)), "confirmation_required");
    console.post(&format!("configs/alter?confirm={name}"), &retention(Value::Null));
    console.until(&configs, |it| item(&it["items"], "name", "retention.ms")["is_overridden"] == false);

    let trim = json!({ "name": name, "before": "latest" });
    let preview = console.post("topics/trim?dry_run=true", &trim);
    assert!(preview["result"]["summary"].to_string().contains("up to 1"));
    cluster.ottla(&["produce", &name, "after the preview", "--partition", "0"]).success();
    console.post(&format!("topics/trim?confirm={name}&plan={}", preview["plan"].as_str().unwrap()), &trim);
    console.until(&path, |it| it["partitions"][0]["log_start_offset"] == "1" && it["offsets"] == 1);

    console.post(&format!("topics/add-partitions?confirm={name}"), &json!({ "name": name, "total": 3 }));
    console.until(&path, |it| it["partition_count"] == 3);
    console.post(&format!("topics/delete?confirm={name}"), &json!({ "name": name }));
    console.until(&path, |it| it["error"]["code"] == "not_found");
}

#[test]
fn manual_needs_no_token() {
    let cluster = Cluster::start();
    let (_running, console) = start(&cluster);

    let (status, _, body) = http::get(console.0, "/docs/reference/glossary", &[]);
    assert!(status == 200 && body.contains(r#"<h2 id="voter">"#), "{body}");
}

#[test]
fn cluster_is_described() {
    let cluster = Cluster::start();
    let (_running, console) = start(&cluster);
    let topic = cluster.create_topic(1);
    console.until("overview", |it| it["brokers"][0]["state"] == "up");
    assert!(console.get("brokers")["items"][0]["free_bytes"].is_u64());
    assert!(item(&console.get("quorum")["replicas"], "role", "leader").is_object());
    assert!(console.get("reassignments")["moves"].is_array());
    // Allow only "not supported" warnings. They occur with Apache Kafka, which ignores the tagged field that requests
    // the denials.
    for warning in console.get("denials")["warnings"].as_array().unwrap() {
        assert!(warning.to_string().contains("not supported"), "{warning}");
    }
    console.until("throughput", |it| {
        cluster.ottla(&["produce", &topic, "a"]).success();
        item(&it["topics"], "name", &topic)["records_per_second"].as_f64() > Some(0.0)
    });
    console.until("traffic", |it| {
        cluster.ottla(&["produce", &topic, "a"]).success();
        it["samples"].as_array().unwrap().iter().any(|sample| sample["records_per_second"].as_f64() > Some(0.0))
    });
    let mut producer = cluster.spawn(&["produce", &topic, "--transactional-id", &topic]);
    producer.write("a\n");
    let listed =
        console.until("transactions", |it| item(&it["items"], "transactional_id", &topic)["state"] == "Ongoing");
    assert!(item(&listed["items"], "transactional_id", &topic)["producer_id"].is_string());
    console.until("transactions", |it| item(&it["open"], "topic", &topic)["status"] == "open");
    console.post(&format!("transactions/abort?confirm={topic}"), &json!({ "transactional_id": topic }));
    console.until("transactions", |it| item(&it["open"], "topic", &topic).is_null());
    assert_ne!(producer.wait().code, exit::SUCCESS);
}

#[test]
fn schemas_are_compared_checked_and_changed() {
    let cluster = Cluster::own(1);
    let (_running, console) = start(&cluster);
    for schema in ["\"int\"", "\"long\""] {
        cluster
            .ottla_with_input(&["schema", "register", "-", "--format", "avro", "--subject", "a/b"], schema)
            .success();
    }
    assert_eq!(
        console.get("subject?name=a/b"),
        json!({ "name": "a/b", "versions": [1, 2], "compatibility": "BACKWARD" })
    );
    let lines = json!([{ "change": "removed", "text": "\"int\"" }, { "change": "added", "text": "\"long\"" }]);
    assert_eq!(console.get("schema/diff?subject=a/b&from=1&to=2")["lines"], lines);
    let candidate = |text| json!({ "subject": "a/b", "format": "AVRO", "text": text });
    assert_eq!(console.post("schema/check", &candidate("\"double\""))["is_compatible"], true);
    assert_eq!(console.post("schema/check", &candidate("\"string\""))["is_compatible"], false);
    assert_eq!(console.rejection("schema/check", &candidate("{")), "invalid");

    assert_eq!(console.rejection("schemas/register?dry_run=true", &candidate("\"string\"")), "conflict");
    console.post("schemas/compatibility", &json!({ "subject": "a/b", "level": "NONE" }));
    assert_eq!(console.post("schemas/register", &candidate("\"string\""))["result"]["id"], 3);
    console.post("schemas/delete?confirm=a/b", &json!({ "subject": "a/b", "version": 2 }));
    assert_eq!(console.get("subject?name=a/b"), json!({ "name": "a/b", "versions": [1, 3], "compatibility": "NONE" }));
}

#[test]
fn dns_rebinding_and_forged_changes_are_rejected() {
    let cluster = Cluster::start();
    let (_running, console) = start(&cluster);
    let status = |host| console.send("topics", &[host], None).0;
    assert_eq!(["Host: localhost:1", "Host: ours.example", "Host: evil.example"].map(status), [200, 200, 403]);
    for headers in [&[][..], &[CSRF, "Sec-Fetch-Site: same-site"]] {
        assert_eq!(console.send("topics/create", headers, Some(&json!({ "name": "a" }))).0, 403);
    }
}

#[test]
fn every_endpoint_needs_the_token() {
    let cluster = Cluster::start();
    let (_running, console) = start(&cluster);
    let status = |line: &str, headers: &[&str]| http::open(console.0, line, headers, "").0;

    let description = console.get("openapi.json");
    for (path, methods) in description["paths"].as_object().unwrap() {
        let method = if methods["post"].is_object() { "POST" } else { "GET" };
        for guess in ["Authorization: Bearer ", "Authorization: Bearer 0", "X-Ottla-Session: "] {
            assert_eq!(status(&format!("{method} /api/v1/console{path}"), &[CSRF, guess]), 401, "{path} {guess}");
        }
    }
    assert_eq!(status("GET /api/v1/sim", &["Sec-WebSocket-Protocol: 0"]), 401);
}

#[test]
fn anonymous_access_gives_local_visitors_no_more_than_its_level() {
    let cluster = Cluster::start();
    let mut running = cluster.spawn(&["console", "--listen", "127.0.0.1:0", "--anonymous-access", "read"]);
    let console = Console::at_url(&running.read_line());

    let (_, _, session) = http::get(console.0, "/api/v1/console/session", &[]);
    let session: Value = serde_json::from_str(&session).unwrap();
    assert_eq!([&session["can_read_records"], &session["can_change"]], [true, false]);
    assert_eq!(console.get("session")["can_change"], true);
}

#[test]
fn unreachable_cluster_is_reported_at_the_start() {
    Running::spawn(&mut command(&["console", "-b", "127.0.0.1:1"])).wait().failure(exit::CANNOT_CONNECT);
}

#[test]
fn group_is_reset_only_while_empty_and_the_reset_can_be_undone() {
    let cluster = Cluster::start();
    let group = unique("group");
    let (_running, console) = start(&cluster);
    let topic = cluster.create_topic(1);
    let path = format!("group?id={group}");
    let reset = format!("groups/reset?confirm={group}");
    console.post("records/produce", &json!({ "topic": topic, "value": "a" }));
    let mut consumer = cluster.spawn(&["consume", &topic, "--group", &group, "--from", "@earliest", "--limit", "2"]);
    consumer.read_line();
    console.until(&path, |it| it["member_count"] == 1);
    let rewind = json!({ "group": group, "to": "earliest", "topic": topic });
    assert_eq!(console.rejection(&reset, &rewind), "conflict");
    let delete = format!("groups/delete?confirm={group}");
    let target = json!({ "group": group });
    assert_eq!(console.rejection(&delete, &target), "conflict");

    console.post("records/produce", &json!({ "topic": topic, "value": "b" }));
    consumer.wait().success();
    console.until(&path, |it| {
        let is_inferred = it["timeline"]["inferred_because"].to_string().contains("does not report rebalances");
        it["timeline"]["entries"][0]["trigger"] == if is_inferred { "member_gone" } else { "member_left" }
    });
    let preview = console.post("groups/reset?dry_run=true", &rewind)["result"].take();
    assert_eq!(console.post(&reset, &rewind)["result"], preview);
    console.until(&path, |it| it["lag_records"] == 2 && it["verdict"] == "no_members");
    console.post(&reset, &json!({ "group": group, "to": { "offsets": preview["undo"] } }));
    assert_eq!(console.get(&path)["lag_records"], 0);
    assert_eq!(console.post(&delete, &target)["result"], json!({ topic: [0] }));
    assert_eq!(console.send(&path, &[], None).0, 404);
}
