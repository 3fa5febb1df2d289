//! Shutdown signals, including repeated ones.

use std::io::Read as _;
use std::process::{Command, Stdio};
use std::time::Duration;

use rustix::process::Signal;

use crate::testkit::{
    Client, FETCH_VERSION, Node, Process, TempDir, batch, exit, fetch_request, node_command, open_terminal,
};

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
        assert_eq!(node.wait().code(), Some(exit::SUCCESS));
        assert!(node.lines.find("Shutdown complete").is_some());
    }
}

/// A child process ignores SIGHUP if its parent does. So if the tests run under `nohup`, the node ignores SIGHUP too.
#[test]
fn sighup_shuts_down_gracefully_unless_ignored() {
    let inherits_ignore = Command::new("sh").args(["-c", "kill -HUP $$"]).status().unwrap().success();
    for (script, is_ignored) in [("exec \"$@\"", inherits_ignore), ("trap '' HUP; exec \"$@\"", true)] {
        let ottla = node_command(&["--ephemeral"]);
        let mut shell = Command::new("sh");
        shell.args(["-c", script, "sh"]).arg(ottla.get_program()).args(ottla.get_args());
        let node = Node::spawn(shell.stdin(Stdio::null()));
        node.signal(Signal::HUP);
        if is_ignored {
            assert_eq!(node.get("/readyz").1, "ready\n");
            node.signal(Signal::TERM);
        }
        assert_eq!(node.wait().code(), Some(exit::SUCCESS));
        assert!(node.lines.find(if is_ignored { "Received SIGTERM" } else { "Received SIGHUP" }).is_some());
        assert!(node.lines.find("Shutdown complete").is_some());
    }
}

#[test]
fn node_survives_a_closed_log_pipe() {
    let dir = TempDir::new("unread");
    let ready = dir.join("ready.json");
    let node = Process::spawn_unread(&mut node_command(&["--data", &dir.join("data"), "--ready-file", &ready]));
    drop(node.child().stderr.take());
    node.ready_file(&ready);
    assert_eq!(node.stop().code(), Some(exit::SUCCESS));
}

#[test]
fn second_ctrl_c_at_a_terminal_exits_immediately() {
    let dir = TempDir::new("terminal");
    let (_keyboard, stdin) = open_terminal();
    let node = Node::spawn(node_command(&["--data", &dir.join("data")]).stdin(stdin));
    let _client = delay_shutdown(&node);
    node.signal(Signal::INT);
    assert!(node.lines.find("Press Ctrl-C again").is_some());
    // The node ignores SIGINTs that arrive right after the first one, so keep sending them until it exits.
    while node.is_running() {
        node.signal(Signal::INT);
        std::thread::sleep(Duration::from_millis(10));
    }
    assert!(node.lines.find("exiting immediately").is_some());
    assert_eq!(node.wait().code(), Some(exit::INTERRUPTED));
}
