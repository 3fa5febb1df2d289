//! Log output on standard error: a full pipe, dropped lines, and log level filters.

use std::net::SocketAddr;

use rustix::process::{Pid, Signal, kill_process};

use super::client::{Client, batch};
use super::process::{KillOnDrop, TempDir, command, http_get, read_log};

/// Starts a node with an unread log pipe, and creates topics until both the pipe and the log queue have overflowed.
fn node_with_overflowing_log(dir: &TempDir) -> KillOnDrop {
    let ready = dir.join("ready.json");
    let args = ["--data", &dir.join("data"), "--ready-file", &ready, "--port", "0", "--http-port", "0"];
    let mut node = KillOnDrop(command(&args).env("OTTLA_LOG", "info,ottla::event=debug").spawn().unwrap());
    while !std::path::Path::new(&ready).exists() {
        assert_eq!(node.0.try_wait().unwrap(), None, "the node exited");
        std::thread::yield_now();
    }
    let ready: serde_json::Value = serde_json::from_slice(&std::fs::read(&ready).unwrap()).unwrap();
    let address = |key: &str| ready[key].as_str().unwrap().parse::<SocketAddr>().unwrap();
    let mut client = Client::connect(address("kafka"));
    // Creating a topic logs its configuration, so each topic adds a line of about 30 KB.
    let long_value = ["1000000000:1000000000"; 1400].join(",");
    let mut count = 0;
    while http_get(address("http"), "/metrics", "").1.contains("\nottla_log_lines_dropped_total 0\n") {
        count += 1;
        assert!(count < 1000, "the log queue never overflowed");
        client.create_topic(&format!("t{count}"), &[("leader.replication.throttled.replicas", &long_value)]);
    }
    client.create_topic("last", &[]);
    assert_eq!(client.produce("last", batch(&["a"])).unwrap(), Ok(0));
    node
}

#[test]
fn a_node_serves_and_exits_while_its_log_pipe_is_full() {
    let dir = TempDir::new("blocked-log");
    let mut node = node_with_overflowing_log(&dir);
    kill_process(Pid::from_child(&node.0), Signal::TERM).unwrap();
    assert_eq!(node.0.wait().unwrap().code(), Some(0));
}

#[test]
fn dropped_lines_are_reported_once_the_log_is_read_again() {
    let dir = TempDir::new("resumed-log");
    let mut node = node_with_overflowing_log(&dir);
    let report = read_log(&mut node.0).find("Dropped log lines").unwrap();
    assert!(report["dropped"].as_u64().unwrap() > 0, "{report}");
}

#[test]
fn mistyped_log_level_is_a_usage_error() {
    for filter in ["warning", "info,verbose", "ottla=loud"] {
        let output = command(&["--ephemeral"]).env("OTTLA_LOG", filter).output().unwrap();
        assert_eq!(output.status.code(), Some(2), "{filter}");
        assert!(String::from_utf8_lossy(&output.stderr).contains(filter), "{output:?}");
    }
}

#[test]
fn filter_without_a_default_level_still_shows_errors() {
    let output = command(&["--set", "node.id=x"]).env("OTTLA_LOG", "ottla::event=debug").output().unwrap();
    assert!(String::from_utf8_lossy(&output.stderr).contains("node.id"), "{output:?}");
}
