//! `ottla config`.

use serde_json::json;

use crate::harness::unique;
use crate::testkit::{Cluster, exit, poll_until};

#[test]
fn a_config_is_set_explained_and_restored() {
    let cluster = Cluster::with_three_brokers();
    let topic = cluster.topic_with("-p 1 -c segment.bytes=64MiB");
    // Poll, because a broker applies a change slightly later than the controller does.
    let wait_for_source = |source| {
        let explain = || cluster.items(&format!("config explain -t {topic} retention.ms"))[0].take();
        poll_until(explain, |config| config["source"] == source)
    };
    let set = cluster.run(&format!("config set -t {topic} retention.ms=3d --yes"));
    set.success();
    cluster.await_metadata();
    let config = wait_for_source("topic");
    assert_eq!((&config["value"], &config["type"]), (&json!("259200000"), &json!("long")));
    assert!(config["documentation"].is_string());

    // Run the undo command without `OTTLA_BOOTSTRAP`, because it must select the cluster by itself.
    let undo = set.stderr.lines().find_map(|line| line.strip_prefix("To undo: ottla ")).unwrap();
    crate::failures::run(&Vec::from_iter(undo.split(' '))).success();
    wait_for_source("default");
    assert_eq!(cluster.items(&format!("config get -t {topic} segment.bytes"))[0]["value"], "67108864");

    for command in ["get", "unset"]
        .map(|verb| format!("{verb} -t {topic} retention.sm"))
        .into_iter()
        .chain([format!("set -t {topic} retention.sm=1")])
    {
        let error = cluster.run(&format!("config {command}")).failure(exit::NOT_FOUND);
        assert!(error.contains("did you mean \"retention.ms\"?"), "{error}");
    }
    cluster.run(&format!("config set -t {topic} cleanup.policy=never")).failure(exit::USAGE);
    cluster.run(&format!("config get -t {topic}x")).failure(exit::NOT_FOUND);

    for broker in cluster.run("broker list -o name").success().lines() {
        assert_eq!(cluster.items(&format!("config get --broker {broker} node.id"))[0]["value"], broker);
    }
    cluster.run("config get --broker 99").failure(exit::NOT_FOUND);
}

#[test]
fn destructive_changes_show_their_impact_and_ask() {
    let cluster = Cluster::start();
    let behind = unique("behind");
    let current = unique("current");
    let topic = cluster.create_topic(1);
    let old = format!("{{\"value\": \"a\", \"timestamp\": {}}}\n", ottla_operations::now_ms() - 7_200_000);
    cluster.ottla_with_input(&["produce", &topic, "--json"], old.repeat(3)).success();
    cluster.run(&format!("produce {topic} new")).success();
    for (group, offset) in [(&behind, 1), (&current, 3)] {
        cluster.run(&format!("group seek {group} --create --to {offset} -t {topic} --yes")).success();
    }
    let rewrite = |text: String| Vec::from_iter(text.split_whitespace()).join(" ");
    for (command, summary, groups) in [
        (format!("config set -t {topic} retention.ms=1h"), "delete up to 3 of 4 records", format!("{behind} 0 2")),
        (format!("topic trim {topic} --before 2"), "deletes up to 2 of 4 records", format!("{behind} 0 1")),
        (format!("topic delete {topic}"), "deletes all records: up to 4", format!("{behind} 0 3 {current} 0 1")),
    ] {
        let outcome = cluster.run(&command);
        let plan = rewrite(outcome.text());
        assert_eq!(outcome.code, exit::UNSAFE, "{command}: {}", outcome.stderr);
        assert!(plan.contains(summary) && plan.ends_with(&format!("UNREAD-RECORDS {groups}")), "{command}: {plan}");
    }
    assert_eq!(cluster.items(&format!("config get -t {topic} retention.ms"))[0]["source"], "default");
    cluster.run(&format!("config set -t {topic} retention.ms=30d")).success();
}

#[test]
fn broker_and_group_configs_are_set_and_unset() {
    let cluster = Cluster::start();
    let broker = cluster.items("broker list")[0]["id"].to_string();
    // None of these configs affects the other tests that use the cluster.
    for (kind, name, key, value) in [
        ("broker", broker.clone(), "replica.alter.log.dirs.io.max.bytes.per.second", "1000000000"),
        ("broker", broker, "log.cleaner.backoff.ms", "14000"),
        ("group", unique("group"), "consumer.session.timeout.ms", "50000"),
    ] {
        let get = || cluster.items(&format!("config get --{kind} {name} {key}"))[0].take();
        cluster.run(&format!("config set --{kind} {name} {key}={value}")).success();
        // Apache Kafka may report the new source before the new value.
        poll_until(get, |config| config["source"] == kind && config["value"] == value);
        cluster.run(&format!("config unset --{kind} {name} {key}")).success();
        poll_until(get, |config| config["source"] != kind && config["value"] != value);
    }
}
