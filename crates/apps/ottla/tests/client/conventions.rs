//! What the commands have in common: logging, progress, the JSON document, `--watch`, undo hints and error codes.

use serde_json::Value;

use crate::harness::{Outcome, Running, Signal, unique};
use crate::testkit::{Cluster, command, exit, wait_until};

fn words(line: &str) -> Vec<&str> {
    line.split(' ').collect()
}

fn run(cluster: &Cluster, line: &str) -> Outcome {
    cluster.ottla(&words(line))
}

fn run_without_cluster(line: &str) -> Outcome {
    Running::spawn(&mut command(&words(line))).wait()
}

fn parse(line: &str) -> Value {
    serde_json::from_str(line).unwrap()
}

#[test]
fn verbose_shows_the_log_of_the_client() {
    let stderr =
        |flag: &str| run_without_cluster(&format!("topic list -b 127.0.0.1:1{flag}")).failure(exit::CANNOT_CONNECT);
    assert!(stderr(" -v").contains("DEBUG ottla_client"));
    assert!(!stderr("").contains("DEBUG"));
}

#[test]
fn progress_is_printed_without_a_terminal_only_on_request() {
    let cluster = Cluster::start();
    let topic = cluster.create_topic(1);
    let stderr = |flags: &str| {
        let outcome = run(&cluster, &format!("produce {topic} a -o json {flags}"));
        assert_eq!(outcome.json()["v"], 1);
        outcome.stderr
    };
    assert!(stderr("--progress plain").contains(&format!("{topic}: ended after ")));
    let lines: Vec<_> = stderr("--progress json").lines().filter(|line| line.starts_with('{')).map(parse).collect();
    assert!(lines.iter().any(|it| it["progress"]["task"] == topic.as_str() && it["progress"]["state"] == "ended"));
    for flags in ["--progress auto", "--progress none", "--progress plain --no-progress", "--progress plain --quiet"] {
        assert!(!stderr(flags).contains("ended after"), "{flags}");
    }
}

#[test]
fn json_document_names_its_cluster_and_time() {
    let cluster = Cluster::start();
    let document = run(&cluster, "broker list -o json").json();
    assert_eq!(document["cluster"], cluster.bootstrap());
    assert!(document["at"].as_str().unwrap().ends_with('Z'));
    assert_eq!(run_without_cluster("profile list -o json").json().get("cluster"), Some(&Value::Null));
}

#[test]
fn configs_and_moves_can_be_watched() {
    let cluster = Cluster::start();
    let config_get = format!("config get --topic {} retention.ms", cluster.create_topic(1));
    for (line, kind) in [(config_get.as_str(), "Config"), ("partition status", "Move")] {
        let mut watching = cluster.spawn(&words(&format!("{line} --watch=10ms -o json")));
        for _ in 0..2 {
            assert_eq!(parse(&watching.read_line())["kind"], kind);
        }
        watching.signal(Signal::INT);
        assert_eq!(watching.wait().code, exit::INTERRUPTED);
    }
    run(&cluster, "partition status --watch --wait").failure(exit::USAGE);
}

#[test]
fn move_prints_the_command_that_reverses_it() {
    let cluster = Cluster::own(3);
    let topic = unique("topic");
    run(&cluster, &format!("topic create {topic} -p 1 -r 1")).success();
    let line = format!("partition move {topic} -p 0 --to 1,2 -o json");
    let dry_run = run(&cluster, &format!("{line} --dry-run"));
    let before = dry_run.json()["items"][0]["moves"][0]["from"].take();
    assert!(!dry_run.stderr.contains("To undo"));

    let moved = run(&cluster, &format!("{line} --yes"));
    moved.success();
    let undo = moved.stderr.lines().find_map(|line| line.strip_prefix("To undo: ottla ")).unwrap();
    cluster.await_metadata();
    assert_eq!(run(&cluster, &format!("{undo} --yes -o json")).json()["items"][0]["moves"][0]["to"], before);
}

#[test]
fn missing_confirmation_is_reported_only_if_confirming_would_help() {
    let cluster = Cluster::own(1);
    let topic = cluster.create_topic(1);
    let error_code = |line: &str| {
        let outcome = run(&cluster, &format!("{line} -o json"));
        assert_eq!(outcome.code, exit::UNSAFE, "{}", outcome.stderr);
        parse(outcome.stderr.lines().last().unwrap())["error"]["code"].take()
    };
    assert_eq!(error_code(&format!("topic delete {topic}")), "NOT_CONFIRMED");

    // Consume in a group, so that the broker creates `__consumer_offsets`.
    run(&cluster, &format!("produce {topic} a")).success();
    run(&cluster, &format!("consume {topic} --group readers --from @earliest --limit 1")).success();
    wait_until(|| run(&cluster, "topic list --internal -o name").success().contains("__consumer"));
    assert_eq!(error_code("topic delete __consumer_offsets --yes"), "UNSAFE");
}
