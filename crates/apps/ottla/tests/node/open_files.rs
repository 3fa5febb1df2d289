//! A node under a low open file limit.

use rustix::process::{Resource, Rlimit, prlimit};

use crate::testkit::{Client, Node, Process, TempDir, batch, exit, node_command, with_open_file_limit};

const LIMIT: u64 = 256;

fn start(data: &TempDir) -> Node {
    Node::spawn(&mut with_open_file_limit(LIMIT, &node_command(&["--data", &data.join("data")])))
}

#[test]
fn cluster_starts_with_the_limit_that_a_failed_start_names() {
    let data = TempDir::new("open-files");
    let command = node_command(&["--nodes", "3", "--data", &data.join("data")]);
    Process::spawn(&mut with_open_file_limit(64, &command)).assert_fails(exit::FAILURE, "raise it to at least 192");
    let cluster = Process::spawn(&mut with_open_file_limit(192, &command));
    cluster.lines.expect("nodes are ready");
}

#[test]
fn node_survives_more_partitions_and_connections_than_file_descriptors() {
    let data = TempDir::new("open-files");
    let node = start(&data);
    let mut client = Client::connect(node.kafka);
    client.metadata().unwrap();
    // Only a few connections beyond the limit stay open, in case they come from other nodes.
    let accepted = node.metrics()["ottla_connections_max"];
    let idle: Vec<Client> = (0..LIMIT / 2).map(|_| Client::connect(node.kafka)).collect();
    assert!(node.lines.find("the connection limit is reached").is_some());
    let topics: Vec<String> = (0..LIMIT + 20).map(|number| format!("t{number}")).collect();
    for topic in &topics {
        client.create_topic(topic, &[]);
        assert_eq!(client.produce(topic, batch(&[topic])).unwrap(), Ok(0));
    }
    let metrics = node.metrics();
    assert!((accepted..accepted + 8.0).contains(&metrics["ottla_connections"]), "{metrics:?}");
    assert!(metrics["ottla_log_files_cached"] <= metrics["ottla_log_files_cached_max"]);
    drop((idle, client));
    node.kill();

    let node = start(&data);
    let mut client = Client::connect(node.kafka);
    for topic in &topics {
        assert_eq!(client.fetch(topic, 0).unwrap(), [(0, topic.clone().into())]);
    }
    assert!(node.stop().success());
}

#[test]
fn a_node_without_any_free_descriptor_waits_and_keeps_its_log_directory() {
    let data = TempDir::new("no-descriptors");
    let node = start(&data);
    let mut client = Client::connect(node.kafka);
    client.metadata().unwrap();
    let limit_to =
        |current| prlimit(Some(node.pid), Resource::Nofile, Rlimit { current: Some(current), maximum: Some(LIMIT) });
    limit_to(0).unwrap();
    std::thread::scope(|scope| {
        scope.spawn(|| client.create_topic("t", &[]));
        assert!(node.lines.find("waiting for a file descriptor").is_some());
        limit_to(LIMIT).unwrap();
    });
    assert_eq!(client.produce("t", batch(&["a"])).unwrap(), Ok(0));
    assert!(node.metrics()["ottla_file_descriptor_waits_total"] > 0.0);
    assert!(node.stop().success());
}
