//! `ottla produce`.

use serde_json::{Value, json};

use crate::harness::{Signal, unique};
use crate::testkit::{Cluster, TempDir, exit, wait_until};

fn consume_json(cluster: &Cluster, topic: &str, isolation: &str) -> String {
    let isolation = format!("isolation.level={isolation}");
    cluster.ottla(&["consume", topic, "--from", "@earliest", "--exit-at-end", "-o", "json", "-X", &isolation]).success()
}

/// Returns the given fields of every committed record, ordered by partition and offset.
fn records(cluster: &Cluster, topic: &str, fields: &[&str]) -> Value {
    let output = consume_json(cluster, topic, "read_committed");
    let mut records: Vec<Value> = output.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    records.sort_by_key(|record| record["partition"].as_i64());
    records.iter().map(|record| fields.iter().map(|field| record[field].clone()).collect::<Value>()).collect()
}

#[test]
fn records_come_from_arguments_standard_input_and_files() {
    let cluster = Cluster::start();
    let dir = TempDir::new("produce");
    let topic = cluster.create_topic(1);
    let file = dir.join("input");
    std::fs::write(&file, "\u{feff}one\r\n\r\ntwo").unwrap();
    let produce = |args: &[&str], input: &str| cluster.ottla_with_input(&[&["produce", &topic], args].concat(), input);
    let summary = produce(&["a", "b", "--key", "k", "-o", "json"], "ignored").json();
    assert_eq!((&summary["items"][0]["records"], &summary["items"][0]["last_offset"]), (&json!(2), &json!(1)));
    produce(&["-K", "\\t", "-z", "zstd"], "\u{feff}x\t1\t2\r\n\r\n\ty\n").success();
    produce(&["--file", &file, "--acks", "1"], "").success();
    produce(&["--file", &file, "--whole"], "").success();
    produce(&["-0"], "c\nd\0").success();
    produce(&["--key", "k", "--tombstone"], "").success();
    produce(&[], "").success();
    let expected = json!([
        ["k", "a"],
        ["k", "b"],
        ["x", "1\t2"],
        ["", "y"],
        [null, "one"],
        [null, "two"],
        [null, "\u{feff}one\r\n\r\ntwo"],
        [null, "c\nd"],
        ["k", null],
    ]);
    assert_eq!(records(&cluster, &topic, &["key", "value"]), expected);
}

#[test]
fn tombstone_warns_unless_the_topic_is_compacted() {
    let cluster = Cluster::start();
    let topic = cluster.create_topic(1);
    let warns = || {
        let output = cluster.ottla(&["produce", &topic, "--key", "k", "--tombstone"]);
        output.success();
        output.stderr.contains("is not compacted, so a tombstone deletes nothing")
    };
    assert!(warns());

    cluster.ottla(&["config", "set", "--topic", &topic, "cleanup.policy=compact,delete", "--yes"]).success();
    wait_until(|| !warns());
}

#[test]
fn json_copies_binary_records_between_topics() {
    let cluster = Cluster::start();
    let [source, copy, narrow] = [3, 3, 1].map(|partitions| cluster.create_topic(partitions));
    let flags = ["--partition", "2", "--header", "h=1", "--header", "h=", "--timestamp", "-1h"];
    cluster.ottla_with_input(&[&["produce", &source], &flags[..]].concat(), b"\xff\x00\n").success();
    let dump = consume_json(&cluster, &source, "read_uncommitted");
    cluster.ottla_with_input(&["produce", &copy, "--json"], &dump).success();

    let fields = ["partition", "key", "value", "headers", "timestamp"];
    let copied = records(&cluster, &copy, &fields);
    assert_eq!(copied, records(&cluster, &source, &fields));
    let headers = json!([{"key": "h", "value": "1"}, {"key": "h", "value": ""}]);
    assert_eq!(copied[0].as_array().unwrap()[..4], [json!(2), json!(null), json!({"base64": "/wA="}), headers]);

    assert!(
        cluster
            .ottla_with_input(&["produce", &narrow, "--json"], &dump)
            .failure(exit::NOT_FOUND)
            .contains("--repartition")
    );
    cluster.ottla_with_input(&["produce", &narrow, "--json", "--repartition"], &dump).success();
}

#[test]
fn old_timestamps_are_kept_unless_they_look_like_seconds() {
    let cluster = Cluster::start();
    let topic = cluster.create_topic(1);
    let produce = |record| cluster.ottla(&["produce", &topic, "--json", record]);

    let error = produce(r#"{"timestamp": 1700000000}"#).failure(exit::USAGE);
    assert!(error.contains("seconds it is 2023"), "{error}");

    produce(r#"{"value": "old", "timestamp": 1700000000000}"#).success();
    assert_eq!(records(&cluster, &topic, &["value", "timestamp"]), json!([["old", 1_700_000_000_000_i64]]));
}

#[test]
fn a_copy_in_another_cluster_keeps_its_meaning() {
    let dir = TempDir::new("produce");
    let [sale, stock] = [("Sale", "price", "count"), ("Stock", "count", "price")].map(|(name, first, second)| {
        let fields = [first, second].map(|field| json!({ "name": field, "type": "int" }));
        let path = dir.join(&format!("{name}.avsc"));
        std::fs::write(&path, json!({ "type": "record", "name": name, "fields": fields }).to_string()).unwrap();
        path
    });
    let values = "{\"price\":999,\"count\":1}\n{\"price\":7,\"count\":2}\n";

    // The id 1 has another meaning in each cluster.
    let source = Cluster::own(1);
    let target = Cluster::own(1);
    source.ottla_with_input(&["produce", "sales", "--create", "-p", "0", "--schema", &sale], values).success();
    target.ottla_with_input(&["produce", "stock", "--create", "--schema", &stock], "").success();
    let dump = source.ottla(&["consume", "sales", "-e", "-o", "json"]).success();
    let copy = |flags: &[&str], input: &str| target.ottla_with_input(&[&["produce", "--json"], flags].concat(), input);
    let read = |topic| target.ottla(&["consume", topic, "-e", "--decode", "always"]).success();

    assert!(copy(&["stock"], &dump).failure(exit::NOT_FOUND).contains("--create"));
    copy(&["sales", "--create"], &dump).success();
    copy(&["sales"], &dump).success();
    assert_eq!(read("sales"), values.repeat(2));

    // The second line comes without its schema.
    let second = dump.lines().nth(1).unwrap();
    assert!(copy(&["stock"], second).failure(exit::USAGE).contains("--schema"));
    copy(&["stock", "--schema", "latest"], second).success();
    assert_eq!(read("stock"), "{\"count\":2,\"price\":7}\n");

    // Without the source's registry, the id can be copied only where it means nothing, or on request.
    let no_registry = ["--registry", "http://127.0.0.1:1"];
    let dump = |flags: &[&str]| source.ottla(&[&["consume", "sales", "-e", "-o", "json"], flags].concat()).success();
    let undecoded = dump(&no_registry);
    assert!(copy(&["sales"], &undecoded).failure(exit::USAGE).contains("--registry"));
    copy(&[&["sales"], &no_registry[..]].concat(), &undecoded).success();
    copy(&["sales"], &dump(&["--decode", "never"])).success();
    copy(&["sales"], r#"{"value": "\u0000\u0000\u0000\u0000c", "value_schema": {"type": "UNKNOWN"}}"#).success();
}

#[test]
fn unknown_topic_is_created_only_on_request() {
    let cluster = Cluster::start();
    let topic = cluster.create_topic(1);
    let typo = topic.replace("topic", "tpoic");
    let error = cluster.ottla(&["produce", &typo, "a"]).failure(exit::NOT_FOUND);
    assert!(error.contains(&format!("did you mean \"{topic}\"?")), "{error}");
    cluster.ottla(&["topic", "describe", &typo]).failure(exit::NOT_FOUND);
    cluster.ottla(&["produce", &typo, "a", "--create"]).success();
    assert_eq!(records(&cluster, &typo, &["value"]), json!([["a"]]));
}

#[test]
fn topic_is_created_only_for_valid_input_and_has_its_partitions() {
    let cluster = Cluster::start();
    let topic = unique("topic");
    let produce = |last: &str| cluster.ottla(&["produce", &topic, "--create", "--json", r#"{"value": "a"}"#, last]);

    for invalid in ["{", r#"{"partition": -1}"#, r#"{"timestamp": 1700000000}"#] {
        produce(invalid).failure(exit::USAGE);
    }
    cluster.ottla(&["topic", "describe", &topic]).failure(exit::NOT_FOUND);

    produce(r#"{"value": "b", "partition": 6}"#).success();
    assert!(cluster.ottla(&["consume", &topic, "-p", "6", "-e"]).success().ends_with("b\n"));
}

#[test]
fn oversized_record_names_its_line_and_the_limit() {
    let cluster = Cluster::start();
    let topic = cluster.create_topic(1);
    let large = "x".repeat(2 << 20);
    let error = cluster.ottla_with_input(&["produce", &topic], &large).failure(exit::FAILURE);
    assert!(error.contains("line 1 of standard input (2.0 MiB)") && error.contains("max.request.size"), "{error}");

    let raised = ["produce", &topic, "-X", "max.request.size=4000000"];
    let error = cluster.ottla_with_input(&raised, &large).failure(exit::FAILURE);
    assert!(error.contains("MESSAGE_TOO_LARGE") && error.contains("max.message.bytes"), "{error}");

    let error = cluster.ottla_with_input(&["produce", &topic], format!("a\n{large}\nb\n")).failure(exit::PARTIAL);
    assert!(error.contains("Produced 1 record") && error.contains("line 2"), "{error}");
    assert_eq!(records(&cluster, &topic, &["value"]), json!([["a"]]));
}

#[test]
fn invalid_input_stops_the_command_and_aborts_its_transaction() {
    let cluster = Cluster::start();
    let topic = cluster.create_topic(1);
    let id = unique("txn");
    cluster.ottla(&["produce", &topic, "--file", "missing.txt"]).failure(exit::NOT_FOUND);
    cluster.ottla(&["produce", &topic, "--json", "{"]).failure(exit::USAGE);
    let produce = ["produce", &topic, "-K", ":", "--transactional-id", &id];
    let error = cluster.ottla_with_input(&produce, "k:aborted\nno separator\n").failure(exit::USAGE);
    assert!(error.contains("line 2 of standard input"), "{error}");
    let error =
        cluster.ottla_with_input(&produce, format!("k:aborted\nk:{}", "x".repeat(2 << 20))).failure(exit::FAILURE);
    assert!(error.contains("line 2 of standard input"), "{error}");
    cluster.ottla_with_input(&produce, "k:committed\n").success();
    let mut consume =
        cluster.spawn(&["consume", &topic, "--from", "@earliest", "-X", "isolation.level=read_committed"]);
    assert_eq!(consume.read_line(), "committed");
}

#[test]
fn signal_ends_the_input_and_reports_what_was_delivered() {
    let cluster = Cluster::start();
    for (signal, code) in [(Signal::INT, exit::INTERRUPTED), (Signal::TERM, exit::TERMINATED)] {
        let topic = cluster.create_topic(1);
        let mut produce = cluster.spawn(&["produce", &topic]);
        produce.write("a\nb\nunfinished");
        cluster.ottla(&["consume", &topic, "--from", "@earliest", "--limit", "2"]).success();
        produce.signal(signal);
        let outcome = produce.wait_with_open_input();
        assert_eq!(outcome.code, code);
        let lines: Vec<_> = outcome.stderr.lines().filter(|line| !line.starts_with("Stopping")).collect();
        assert!(lines.len() == 1 && lines[0].starts_with("Produced 2 records"), "{outcome:?}");
    }
}

#[test]
fn lost_cluster_fails_the_command_while_its_input_is_open() {
    // The test stops the whole cluster, so it cannot use a shared one.
    let cluster = Cluster::own_process(1, &[]);
    let topic = cluster.create_topic(1);
    let mut produce = cluster.spawn(&["produce", &topic, "-X", "delivery.timeout.ms=8000"]);
    produce.write("a\n");
    cluster.ottla(&["consume", &topic, "--from", "@earliest", "--limit", "1"]).success();
    drop(cluster);
    produce.write("b\n");
    let error = produce.wait_with_open_input().failure(exit::PARTIAL);
    assert!(error.contains("line 2 of standard input (1 B) was not acknowledged"), "{error}");
}

#[test]
fn application_properties_do_not_make_the_command_take_over_its_transactional_id() {
    let cluster = Cluster::start();
    let dir = TempDir::new("produce");
    let topic = cluster.create_topic(1);
    let id = unique("txn");
    let file = dir.join("application.properties");
    std::fs::write(&file, format!("transactional.id={id}\nsecurity.protocol=PLAINTEXT\ngroup.id=g\n")).unwrap();
    cluster.ottla(&["produce", &topic, "a", "--config", &file]).success();
    assert!(!cluster.ottla(&["txn", "list"]).success().contains(&id));
}

#[test]
fn rejected_batch_names_the_likely_cause() {
    let cluster = Cluster::start();
    let error = |config: &str| {
        let topic = unique("topic");
        cluster.ottla(&["topic", "create", &topic, "-p", "1", "-c", config]).success();
        // The records share one batch, which is sent at the end of the input.
        cluster
            .ottla_with_input(&["produce", &topic, "-X", "linger.ms=10000"], "1\n".repeat(500))
            .failure(exit::FAILURE)
    };
    let too_large = error("max.message.bytes=2000");
    assert!(too_large.contains("its batch was too large") && too_large.contains("-X batch.size="), "{too_large}");
    let without_key = error("cleanup.policy=compact");
    assert!(without_key.contains("give every record a key"), "{without_key}");
}

#[test]
fn fenced_command_does_not_warn_that_its_transaction_stays_open() {
    let cluster = Cluster::start();
    let topic = cluster.create_topic(1);
    let id = unique("txn");
    let mut produce = cluster.spawn(&["produce", &topic, "--transactional-id", &id]);
    produce.write("a\n");
    cluster.ottla(&["consume", &topic, "--limit", "1", "--isolation", "read-uncommitted"]).success();
    cluster.ottla(&["txn", "abort", &id, "--yes"]).success();
    produce.write("b\n");
    let error = produce.wait().failure(exit::CONFLICT);
    assert!(!error.contains("cannot abort"), "{error}");
}
