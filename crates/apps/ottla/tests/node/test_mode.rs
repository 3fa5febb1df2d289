//! `ottla start --test`.

use std::ffi::OsStr;
use std::fs;
use std::io::{BufRead as _, BufReader};
use std::os::unix::ffi::OsStrExt as _;
use std::process::{Command, Stdio};

use serde_json::{Value, json};

use crate::testkit::{Process, TempDir, command, environment, exit, wait_until};

const ORDER: &str = r#"{"type":"record","name":"Order","fields":[{"name":"total","type":"int"}]}"#;

/// Builds a command whose temporary directories are in `dir/tmp`.
fn start(dir: &TempDir, args: &[&str]) -> Command {
    fs::create_dir_all(dir.join("tmp")).unwrap();
    let mut command = command(&[&["start", "--log-format", "json"], args].concat());
    command.env("TMPDIR", dir.join("tmp")).env("OTTLA_TEST_MODE", "1").stdin(Stdio::null()).stdout(Stdio::piped());
    command
}

fn addresses(node: &Process) -> Value {
    let mut line = String::new();
    BufReader::new(node.child().stdout.take().unwrap()).read_line(&mut line).unwrap();
    serde_json::from_str(&line).unwrap()
}

fn write_init(dir: &TempDir, contents: &str) -> String {
    fs::write(dir.join("order.avsc"), ORDER).unwrap();
    fs::write(dir.join("init.json"), contents).unwrap();
    format!("--init={}", dir.join("init.json"))
}

fn count_directories(dir: &TempDir) -> usize {
    fs::read_dir(dir.join("tmp")).unwrap().count()
}

#[test]
fn the_declared_contents_exist_when_the_addresses_are_printed() {
    let dir = TempDir::new("test-mode");
    let init = write_init(
        &dir,
        r#"{"schemas": [{"subject": "orders-value", "file": "order.avsc"}], "topics": [
            {"name": "orders", "partitions": 2, "configs": {"ottla.value.payload.validation": true},
             "records": [{"key": "k", "value": {"total": 7}, "partition": 1},
                {"offset": 5, "partition": 1, "timestamp": 1, "value": "\u0000\u0000\u0000\u0000x\u0010",
                 "decoded_value": {"total": 8}}]},
            {"name": "plain", "records": [{"value": {"b":1.10,"a":2}}, {"value": {"base64": "/w=="}}, {"key": "k"}]}
        ]}"#,
    );
    for nodes in [1, 3] {
        let mut start = start(&dir, &[&init, &format!("--nodes={nodes}")]);
        let node = Process::spawn(start.env("KAFKA_CREATE_TOPICS", "state:4:1:compact"));
        let addresses = addresses(&node);
        assert_eq!(addresses["nodes"].as_array().unwrap().len(), nodes);
        let run = |line: &str| {
            let mut command = command(&Vec::from_iter(line.split(' ').chain(["-o", "json"])));
            command.env("OTTLA_BOOTSTRAP", addresses["bootstrap_servers"].as_str().unwrap());
            let output = command.env("OTTLA_REGISTRY", addresses["registry_url"].as_str().unwrap()).output().unwrap();
            Vec::from_iter(serde_json::Deserializer::from_slice(&output.stdout).into_iter::<Value>().flatten())
        };
        let order = &run("consume orders --group g --from earliest -n 1")[0];
        assert_eq!((&order["partition"], &order["decoded_value"]), (&json!(1), &json!({ "total": 7 })));
        assert_eq!(run("consume orders -e")[1]["decoded_value"], json!({ "total": 8 }));
        let values = Vec::from_iter(run("consume plain -e").iter().map(|record| record["value"].clone()));
        assert_eq!(values, [json!(r#"{"b":1.10,"a":2}"#), json!({ "base64": "/w==" }), Value::Null]);
        assert_eq!(run("topic describe state")[0]["items"][0]["partitions"].as_array().unwrap().len(), 4);
        assert!(node.stop().success());
        assert_eq!(count_directories(&dir), 0);
    }
}

#[test]
fn invalid_contents_and_settings_are_explained_and_leave_nothing_behind() {
    let dir = TempDir::new("test-mode");
    let fails = |arg: &str, code, message| {
        Process::spawn(&mut start(&dir, &[arg])).assert_fails(code, message);
        assert_eq!(count_directories(&dir), 0);
    };
    fails("--data=real", exit::USAGE, "cannot use --data");
    fails("--set=log.dirs=real", exit::USAGE, "remove log.dirs");
    fails(&write_init(&dir, r#"{"topic": []}"#), exit::USAGE, "unknown field `topic`");
    for (topic, message) in [
        (r#"{"name": "t", "replication_factor": 3}"#, "cannot create the topic"),
        (r#"{"name": "t", "records": [{}, {"partition": 1}]}"#, "record 2 of the topic"),
        (r#"{"name": "t", "records": [{"valeu": 1}]}"#, "unknown field `valeu`"),
        (r#"{"name": "t", "configs": {"cleanup.policy": "compact"}, "records": [{"value": 1}]}"#, "record 1"),
        (r#"{"name": "orders", "records": [{"value": {"total": "many"}}]}"#, "does not match the schema"),
    ] {
        let schemas = r#""schemas": [{"subject": "orders-value", "file": "order.avsc"}]"#;
        fails(&write_init(&dir, &format!(r#"{{{schemas}, "topics": [{topic}]}}"#)), exit::FAILURE, message);
    }
}

#[test]
fn a_temporary_directory_that_log_dirs_would_change_is_rejected() {
    let dir = TempDir::new("test-mode");
    for name in [&b"job,x"[..], b" job", b"job\xff"] {
        let mut command = start(&dir, &[]);
        command.current_dir(dir.join("tmp")).env("TMPDIR", OsStr::from_bytes(name));
        Process::spawn(&mut command).assert_fails(exit::FAILURE, "set TMPDIR to a path in UTF-8 without commas");
        assert_eq!(count_directories(&dir), 0);
    }
}

#[test]
fn a_node_ends_with_its_parent_and_removes_only_what_a_killed_node_has_left() {
    let dir = TempDir::new("test-mode");
    let [killed, running] = [(); 2].map(|()| Process::spawn(&mut start(&dir, &[])));
    assert_ne!(addresses(&killed)["bootstrap_servers"], addresses(&running)["bootstrap_servers"]);
    killed.kill();
    assert_eq!(count_directories(&dir), 2);

    let mut shell = Command::new("sh");
    shell.args(["-c", "\"$0\" start --test & wait", env!("CARGO_BIN_EXE_ottla")]).envs(environment());
    let parent = Process::spawn(shell.env("TMPDIR", dir.join("tmp")).stdout(Stdio::piped()));
    addresses(&parent);
    wait_until(|| count_directories(&dir) == 2);
    parent.kill();
    wait_until(|| count_directories(&dir) == 1);
    let prefix = format!("ottla-{}-", running.pid.as_raw_nonzero());
    let mut entries = fs::read_dir(dir.join("tmp")).unwrap().map(Result::unwrap);
    let kept = entries.find(|entry| entry.file_name().to_string_lossy().starts_with(&prefix)).unwrap();
    assert!(kept.path().join("data").exists());
}
