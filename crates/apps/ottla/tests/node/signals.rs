//! Shutdown signals, including repeated ones.

use std::io::Read as _;
use std::process::{Command, Stdio};
use std::time::Duration;

use rustix::process::{Pid, Signal, kill_process};

use super::client::{Client, FETCH_VERSION, batch, fetch_request};
use super::process::{Node, TempDir, command, open_terminal, read_log};

/// A response of this size does not fit in the socket buffers.
const RESPONSE_BYTES: usize = 16 << 20;

/// Returns a client with an unread response, which delays the node's shutdown by up to two seconds.
fn delay_shutdown(node: &Node) -> Client {
    let mut client = Client::connect(node.kafka);
    client.create_topic("t", &[]);
    let mebibyte = batch(&[vec![0; 1_000_000]]);
    for _ in 0..=RESPONSE_BYTES / 1_000_000 {
        client.produce("t", mebibyte.clone()).unwrap().unwrap();
    }
    client.send(FETCH_VERSION, &fetch_request("t", 0, 0)).unwrap();
    // Wait until the node has started sending the response.
    client.stream.read_exact(&mut [0]).unwrap();
    client
}

#[test]
fn repeated_signals_without_a_terminal_shut_down_gracefully() {
    let dir = TempDir::new("again");
    for first in [Signal::TERM, Signal::INT] {
        let node = Node::start_on(&dir.join(&format!("{first:?}")), &[]);
        let client = delay_shutdown(&node);
        node.signal(first);
        assert!(node.lines.find("shutting down").is_some());
        for again in [Signal::TERM, Signal::INT, Signal::INT, Signal::TERM] {
            node.signal(again);
        }
        assert!(client.wait_for_close() > RESPONSE_BYTES / 2);
        let lines = std::sync::Arc::clone(&node.lines);
        assert_eq!(node.wait().code(), Some(0));
        assert!(lines.find("Shutdown complete").is_some());
    }
}

/// A child process ignores SIGHUP if its parent does. So if the tests run under `nohup`, the node ignores SIGHUP too.
#[test]
fn sighup_shuts_down_gracefully_unless_ignored() {
    let inherits_ignore = Command::new("sh").args(["-c", "kill -HUP $$"]).status().unwrap().success();
    for (script, is_ignored) in [("exec \"$@\"", inherits_ignore), ("trap '' HUP; exec \"$@\"", true)] {
        let ottla = command(&["--ephemeral", "--port", "0", "--http-port", "0"]);
        let mut shell = Command::new("sh");
        shell.args(["-c", script, "sh"]).arg(ottla.get_program()).args(ottla.get_args());
        let mut child = shell.stdin(Stdio::null()).stderr(Stdio::piped()).spawn().unwrap();
        let lines = read_log(&mut child);
        let node = Node::wait_until_ready(child, std::sync::Arc::clone(&lines));
        node.signal(Signal::HUP);
        if is_ignored {
            assert_eq!(node.get("/readyz").1, "ready\n");
            node.signal(Signal::TERM);
        }
        assert_eq!(node.wait().code(), Some(0));
        assert!(lines.find(if is_ignored { "Received SIGTERM" } else { "Received SIGHUP" }).is_some());
        assert!(lines.find("Shutdown complete").is_some());
    }
}

#[test]
fn node_survives_a_closed_log_pipe() {
    let dir = TempDir::new("unread");
    let ready = dir.join("ready.json");
    let data = dir.join("data");
    let mut child =
        command(&["--data", &data, "--ready-file", &ready, "--port", "0", "--http-port", "0"]).spawn().unwrap();
    drop(child.stderr.take());
    while !std::path::Path::new(&ready).exists() {
        assert_eq!(child.try_wait().unwrap(), None, "the node exited");
    }
    kill_process(Pid::from_child(&child), Signal::TERM).unwrap();
    assert_eq!(child.wait().unwrap().code(), Some(0));
}

#[test]
fn second_ctrl_c_at_a_terminal_exits_immediately() {
    let dir = TempDir::new("terminal");
    let (_keyboard, stdin) = open_terminal();
    let mut node = Node::start_with_stdin(Stdio::from(stdin), &["--data", &dir.join("data")]);
    let _client = delay_shutdown(&node);
    node.signal(Signal::INT);
    assert!(node.lines.find("Press Ctrl-C again").is_some());
    // The node ignores SIGINTs that arrive right after the first one, so keep sending them until it exits.
    while node.is_running() {
        node.signal(Signal::INT);
        std::thread::sleep(Duration::from_millis(10));
    }
    assert!(node.lines.find("exiting immediately").is_some());
    assert_eq!(node.wait().code(), Some(130));
}
