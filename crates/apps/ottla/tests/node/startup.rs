//! Startup in a container: peers and DNS names may be unavailable, and settings come from the environment.

use std::net::TcpListener;

use super::cluster::{create_topic, join_as, join_as_broker, start_first_node, wait_for_voters};
use crate::testkit::{Client, Cluster, Node, Process, TempDir, batch, exit, node_command};

#[test]
fn broker_restarts_using_newer_voters_if_its_join_node_is_down() {
    let dir = TempDir::new("join-node-down");
    let first = start_first_node(&dir);
    let broker = join_as_broker(&first, &dir, "4");
    let [second, _third] = ["2", "3"].map(|id| join_as(&["--controller-port", "0"], &first, &dir, id));
    let mut client = Client::connect(second.kafka);
    wait_for_voters(&mut client, 3);
    // Once the broker accepts a write to this topic, its metadata log contains the topic. The voter changes came before
    // the topic, so the log contains them too.
    create_topic(&mut Client::connect(broker.kafka), "orders", &[4]);
    while Client::connect(broker.kafka).produce("orders", batch(&["a"])).unwrap().is_err() {}
    let address = first.kafka.to_string();
    assert_eq!(broker.stop().code(), Some(exit::SUCCESS));
    assert_eq!(first.stop().code(), Some(exit::SUCCESS));

    let broker = Node::start_on(&dir.join("4"), &["--join", &address, "--set=process.roles=broker"]);
    assert_eq!(broker.lines.find("Node is ready").unwrap()["node_id"], 4);
}

/// The metadata log of a static quorum does not list the voters, so the broker must use the controller addresses that
/// it saved when it joined.
#[test]
fn a_broker_of_a_static_quorum_restarts_without_its_join_node() {
    let dir = TempDir::new("static-join-node-down");
    let cluster = Cluster::launch(3, &["--data", &dir.join("cluster")]);
    let address = cluster.bootstrap().split(',').next().unwrap();
    assert_eq!(Node::start_on(&dir.join("4"), &["--join", address]).stop().code(), Some(exit::SUCCESS));
    Process::start(&["--data", &dir.join("4"), "--set=node.id=4"])
        .assert_fails(exit::FAILURE, "knows none of its controllers");

    let unresponsive = TcpListener::bind("127.0.0.1:0").unwrap();
    let broker = Node::start_on(&dir.join("4"), &["--join", &unresponsive.local_addr().unwrap().to_string()]);
    assert_eq!(broker.lines.find("Node is ready").unwrap()["node_id"], 4);
}

#[test]
fn new_node_retries_unresolvable_names_until_stopped() {
    // The resolver library itself rejects a name with two consecutive dots, so the test does not depend on a DNS
    // server.
    let cases: [&[&str]; 4] = [
        &["--listen", "no..name"],
        &["--join", "no..name:9092"],
        &["--set=process.roles=broker", "--set=controller.quorum.voters=2@no..name:9093"],
        &[
            "--set=listeners=PLAINTEXT://localhost:0,CONTROLLER://localhost:0",
            "--set=advertised.listeners=CONTROLLER://localhost:9093",
            "--set=controller.quorum.bootstrap.servers=no..name:9093",
        ],
    ];
    for args in cases {
        let node = Process::start(&[&["--ephemeral"], args].concat());
        let warning = node.lines.expect("will retry");
        assert!(warning.to_string().contains("no..name"), "{warning}");
        assert_eq!(node.stop().code(), Some(exit::SUCCESS), "{args:?}");
    }
}

#[test]
fn kafka_image_env_vars_are_applied_and_logged_by_name() {
    let variables = [
        ("KAFKA_NODE_ID", "7"),
        ("CLUSTER_ID", "4L6g3nShT-eMCtK--X86sw"),
        ("KAFKA_SSL_KEY_PASSWORD", "hunter2"),
        ("KAFKA_PORT", "tcp://10.0.0.1:9092"),
    ];
    let node = Node::spawn(node_command(&["--ephemeral"]).envs(variables));
    let ready = node.lines.find("Node is ready").unwrap();
    assert!(ready["node_id"] == 7 && ready["cluster_id"] == variables[1].1, "{ready}");
    assert!(node.lines.find("Applied environment").unwrap().to_string().contains("KAFKA_NODE_ID"));
    assert!(node.lines.find("Ignored environment").unwrap().to_string().contains("KAFKA_PORT"));
    assert!(node.lines.all().iter().all(|line| !line.to_string().contains("hunter2")));
    assert_eq!(node.stop().code(), Some(exit::SUCCESS));
}

#[test]
fn only_broker_1_of_a_zookeeper_setup_starts() {
    let start = |id| {
        let mut command = node_command(&["--ephemeral"]);
        command.env("KAFKA_ZOOKEEPER_CONNECT", "zookeeper:2181").env("KAFKA_BROKER_ID", id);
        command
    };
    assert_eq!(Node::spawn(&mut start("1")).stop().code(), Some(exit::SUCCESS));
    for id in ["0", "2", "-1"] {
        Process::spawn(&mut start(id)).assert_fails(exit::USAGE, "would form a cluster of its own");
    }
}
