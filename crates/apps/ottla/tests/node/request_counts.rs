//! The commands that handle many things send no request for each of them where one request can serve them all.

use std::fs;

use serde_json::{Value, json};

use crate::testkit::{Node, Process, TempDir, command, exit, run_json, wait_until};

/// The number of topics, partitions, groups or users. It is far above the requests that any command needs.
const COUNT: usize = 50;

/// Checks a command's exit code, and returns all its output.
#[track_caller]
fn run(node: &Node, line: &str, code: i32) -> String {
    let output = command(&Vec::from_iter(line.split(' '))).args(["-b", &node.kafka.to_string()]).output().unwrap();
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    assert_eq!(output.status.code(), Some(code), "{line}: {text}");
    text
}

fn items(node: &Node, line: &str) -> Value {
    run_json(&Vec::from_iter(line.split(' ').chain(["-b", &node.kafka.to_string()]))).1
}

/// Checks that `action` uses each of the `apis` of `node`, but fewer than [`COUNT`] times.
#[track_caller]
fn assert_batched<T>(node: &Node, apis: &[&str], action: impl FnOnce() -> T) -> T {
    let before = node.metrics();
    let result = action();
    let after = node.metrics();

    for api in apis {
        let series = format!("ottla_request_duration_seconds_count{{api=\"{api}\"}}");
        let count = after[&series] - before.get(&series).unwrap_or(&0.0);
        assert!((1.0..COUNT as f64).contains(&count), "{count} {api} requests");
    }
    result
}

fn names(prefix: &str) -> Vec<String> {
    (0..COUNT).map(|number| format!("{prefix}-{number:02}")).collect()
}

fn apply(node: &Node, contents: &Value) {
    let dir = TempDir::new("apply");
    let path = dir.join("cluster.json");
    fs::write(&path, contents.to_string()).unwrap();
    run(node, &format!("apply {path} --yes"), exit::SUCCESS);
}

/// Creates the topic `wide`. Each partition has had two records, of which the first is deleted.
fn create_wide_topic(node: &Node) {
    let records = Vec::from_iter((0..2 * COUNT).map(|number| json!({ "partition": number % COUNT, "value": "v" })));
    apply(node, &json!({ "topics": [{ "name": "wide", "partitions": COUNT, "records": records }] }));
    run(node, "topic trim wide --before 1 --yes", exit::SUCCESS);
}

#[test]
fn passwords_are_set_together() {
    let node = Node::start_empty(&[]);
    let dir = TempDir::new("users");
    fs::write(dir.join("password"), "secret").unwrap();
    let user = |name| json!({ "name": name, "password_file": dir.join("password") });
    let contents = json!({ "users": Vec::from_iter(names("user").into_iter().map(user)) });

    assert_batched(&node, &["AlterUserScramCredentials"], || apply(&node, &contents));

    wait_until(|| run(&node, "user list", exit::SUCCESS).matches("SCRAM-SHA-").count() == 2 * COUNT);
}

#[test]
fn topics_are_deleted_together_except_one_that_an_acl_protects() {
    let node = Node::start_empty(&[
        "--set=authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "--set=allow.everyone.if.no.acl.found=true",
    ]);
    let names = names("topic");
    let topics = Vec::from_iter(names.iter().map(|name| json!({ "name": name })));
    apply(&node, &json!({ "topics": topics }));
    let operations = "describe,alter,describe-configs,alter-configs";
    run(&node, &format!("acl add --principal ANONYMOUS --cluster -t topic-07 --operation {operations}"), exit::SUCCESS);

    let delete = || run(&node, &format!("topic delete {} --yes", names.join(" ")), exit::PARTIAL);
    let output = assert_batched(&node, &["DeleteTopics", "ListOffsets", "DescribeConfigs"], delete);

    assert!(output.contains(&format!("cannot delete 1 of {COUNT} topics: topic-07")), "{output}");
    assert_eq!(run(&node, "topic list -o name", exit::SUCCESS), "topic-07\n");
}

#[test]
fn a_seek_and_a_restore_look_up_all_groups_and_partitions_together() {
    let store = TempDir::new("store");
    let url = store.path().display();
    let node = Node::start_empty(&[
        &format!("--set=ottla.remote.storage.url={url}"),
        "--set=offsets.topic.num.partitions=1",
        "--set=rlmm.config.remote.log.metadata.topic.num.partitions=1",
    ]);
    create_wide_topic(&node);

    let seek = format!("group seek {} --create -t wide -p 3 --to @latest --yes", names("group").join(" "));
    assert_batched(&node, &["FindCoordinator"], || run(&node, &seek, exit::SUCCESS));

    for line in ["config set --cluster ottla.backup.interval.ms=60000 --yes", "backup now", "topic delete wide --yes"] {
        run(&node, line, exit::SUCCESS);
    }
    run(&node, "backup now", exit::SUCCESS);
    let restore = || run(&node, &format!("restore {url} --topic wide"), exit::SUCCESS);
    let writes = || node.metrics()["ottla_request_duration_seconds_count{api=\"Produce\"}"];
    let earlier_writes = writes();
    assert_batched(&node, &["Metadata", "FindCoordinator"], restore);

    // Each partition takes one request for its records. Empty writes look up the ends of all.
    assert!(writes() - earlier_writes < 1.5 * COUNT as f64);

    let topic = items(&node, "topic describe wide");
    assert_eq!(topic[0]["offsets"], COUNT);
    let seeks = items(&node, "group seek --all-groups --to @earliest --dry-run");
    let offsets = Vec::from_iter(seeks.as_array().unwrap().iter().map(|seek| seek["committed_offset"].as_i64()));
    assert_eq!(offsets, [Some(2); COUNT]);
}

#[test]
fn a_mirror_is_verified_with_one_lookup_of_all_partitions() {
    let source = Node::start_empty(&[]);
    let destination = Node::start_empty(&[]);
    create_wide_topic(&source);

    let mut copy = command(&["mirror", "run", "copy", "--source", &source.kafka.to_string()]);
    let copier = Process::spawn(copy.args(["-b", &destination.kafka.to_string()]));
    let verify = || items(&destination, &format!("mirror verify copy --source {}", source.kafka));
    wait_until(|| verify()[0]["equal"] == COUNT);
    copier.kill();

    let comparison = assert_batched(&source, &["Metadata", "ListOffsets"], verify);
    assert_eq!(comparison[0]["equal"], COUNT);
}
