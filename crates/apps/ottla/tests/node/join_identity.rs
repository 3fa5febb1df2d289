//! A node that is started with `--join` never creates a second cluster with the same id, then or later.

use std::fs;

use super::cluster::{join, start_first_node};
use crate::testkit::{Node, Process, TempDir, exit};

const NO_CONTROLLER: &str = "knows none of its controllers";

/// Other systems have only one loopback address.
#[cfg(target_os = "linux")]
#[test]
fn a_controller_with_the_same_port_on_another_address_joins() {
    let dir = TempDir::new("same-port");
    // The socket keeps other tests from taking the port.
    let reserved = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let port = format!("--controller-port={}", reserved.local_addr().unwrap().port());
    let first = Node::start_on(&dir.join("1"), &["--listen=127.0.0.2", &port]);
    let _second = Node::start_on(&dir.join("2"), &["--listen=127.0.0.3", &port, &format!("--join={}", first.kafka)]);
    super::cluster::wait_for_voters(&mut crate::testkit::Client::connect(first.kafka), 2);
}

#[test]
fn a_controller_that_advertises_the_address_of_the_only_voter_exits() {
    let dir = TempDir::new("same-address");
    let shared = [
        "--set=listeners=PLAINTEXT://localhost:0,CONTROLLER://localhost:0",
        "--set=advertised.listeners=CONTROLLER://localhost:1",
        "--controller-port=0",
    ];
    let first = Node::start_on(&dir.join("1"), &shared);
    Process::start(&[&shared[..], &["--data", &dir.join("2"), &format!("--join={}", first.kafka)]].concat())
        .assert_fails(exit::FAILURE, NO_CONTROLLER);
}

#[test]
fn an_interrupted_join_continues_only_with_the_flag() {
    let dir = TempDir::new("interrupted-join");
    let first = start_first_node(&dir);
    join(&first, &dir, "2").kill();
    // Leave what the node has written before it opens the metadata log.
    for entry in fs::read_dir(dir.join("2")).unwrap().flatten() {
        if entry.path().is_dir() {
            fs::remove_dir_all(entry.path()).unwrap();
        } else if entry.file_name() != "meta.properties" && entry.file_name() != "ottla.joined" {
            fs::remove_file(entry.path()).unwrap();
        }
    }
    for flag in ["--no-registry", "--controller-port=0", "--set=controller.quorum.voters=2@localhost:1"] {
        Process::start(&["--data", &dir.join("2"), "--set=node.id=2", flag]).assert_fails(exit::FAILURE, "--join");
    }
    join(&first, &dir, "2");
}

#[test]
fn the_only_voter_of_another_quorum_exits_even_if_the_cluster_ids_are_equal() {
    let dir = TempDir::new("own-quorum");
    let shared = ["--set=ottla.cluster.id=MkU3OEVBNTcwNTJENDM2Qg", "--controller-port=0"];
    let first = Node::start_on(&dir.join("1"), &shared);
    assert_eq!(Node::start_on(&dir.join("2"), &shared).stop().code(), Some(exit::SUCCESS));
    for address in [&first.kafka.to_string(), "no..name:9092"] {
        Process::start(&[&shared[..], &["--data", &dir.join("2"), "--join", address]].concat())
            .assert_fails(exit::FAILURE, "would run a cluster of its own");
    }
    Node::start_on(&dir.join("2"), &shared);
}
