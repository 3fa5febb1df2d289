//! Log output on standard error: a full pipe, dropped lines, and log level filters.

use crate::testkit::{Client, Process, TempDir, batch, exit, http, node_command, socket_address, start_command};

/// Starts a node with an unread log pipe, and creates topics until both the pipe and the log queue have overflowed.
fn node_with_overflowing_log(dir: &TempDir) -> Process {
    let ready = dir.join("ready.json");
    let mut command = node_command(&["--data", &dir.join("data"), "--ready-file", &ready]);
    let node = Process::spawn_unread(command.env("OTTLA_LOG", "info,ottla::event=debug"));
    let ready = node.ready_file(&ready);
    let mut client = Client::connect(socket_address(&ready["kafka"]));
    // Creating a topic logs its configuration, so each topic adds a line of about 30 KB.
    let long_value = ["1000000000:1000000000"; 1400].join(",");
    let mut count = 0;
    while http::get(socket_address(&ready["http"]), "/metrics", &[]).2.contains("\nottla_log_lines_dropped_total 0\n") {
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
    assert_eq!(node_with_overflowing_log(&dir).stop().code(), Some(exit::SUCCESS));
}

#[test]
fn dropped_lines_are_reported_once_the_log_is_read_again() {
    let dir = TempDir::new("resumed-log");
    let node = node_with_overflowing_log(&dir);
    node.read_log();
    let report = node.lines.expect("Dropped log lines");
    assert!(report["dropped"].as_u64().unwrap() > 0, "{report}");
}

#[test]
fn mistyped_log_level_is_a_usage_error() {
    for filter in ["warning", "info,verbose", "ottla=loud"] {
        let output = start_command(&["--ephemeral"]).env("OTTLA_LOG", filter).output().unwrap();
        assert_eq!(output.status.code(), Some(exit::USAGE), "{filter}");
        assert!(String::from_utf8_lossy(&output.stderr).contains(filter), "{output:?}");
    }
}

#[test]
fn filter_without_a_default_level_still_shows_errors() {
    let output = start_command(&["--set", "node.id=x"]).env("OTTLA_LOG", "ottla::event=debug").output().unwrap();
    assert!(String::from_utf8_lossy(&output.stderr).contains("node.id"), "{output:?}");
}

#[test]
fn nodes_in_one_process_do_not_warn_about_each_other_while_they_shut_down() {
    let data = TempDir::new("shutdown");
    let cluster = Process::spawn(&mut node_command(&["--nodes", "3", "--data", &data.join("data")]));
    cluster.lines.expect("nodes are ready");

    assert!(cluster.stop().success());
    cluster.lines.expect("Cluster shutdown complete");

    let lines = cluster.lines.all();
    let shutdown = lines.iter().skip_while(|line| !line.to_string().contains("shutting down the cluster"));
    let warnings = Vec::from_iter(shutdown.filter(|line| line["level"] != "INFO"));
    assert!(warnings.is_empty(), "{warnings:?}");
}
