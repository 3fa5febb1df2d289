//! Several nodes that make a cluster, with what an operator does to them.

use std::io::Write as _;
use std::net::SocketAddr;
use std::process::Stdio;

use ottla_protocol::messages::create_topics_request::{CreatableReplicaAssignment, CreatableTopic};
use ottla_protocol::messages::{
    CreateTopicsRequest, DescribeQuorumRequest, RequestBody, ResponseBody, UnregisterBrokerRequest, VoteRequest,
    describe_quorum_request, vote_request,
};

use super::client::{Client, batch};
use super::explorer::Socket;
use super::process::{Folder, Kept, Node, spawn, spawn_at};

/// Brokers that are gone are missed soon.
const SHORT_SESSION: [&str; 4] =
    ["--set", "broker.session.timeout.ms=3000", "--set", "broker.heartbeat.interval.ms=200"];

/// The node that founds a cluster, which others can join.
pub(crate) fn found(folder: &Folder) -> Node {
    Node::start_on(
        &folder.join("1"),
        &[&["--controller-port", "0", "--set", "ottla.group.lag.interval.ms=1000"], &SHORT_SESSION[..]].concat(),
    )
}

/// Another node, which joins by the address that the first one tells its operator.
pub(crate) fn join(first: &Node, folder: &Folder, id: &str) -> Node {
    join_as(&[], first, folder, id)
}

pub(crate) fn join_as(role: &[&str], first: &Node, folder: &Folder, id: &str) -> Node {
    let told = first.lines.find("other nodes can join").unwrap();
    let address = told["message"].as_str().unwrap().split_whitespace().last().unwrap();
    let id_given = format!("node.id={id}");
    let args = ["--join", address, "--set", &id_given];
    Node::start_on(&folder.join(id), &[&args, role, &SHORT_SESSION[..]].concat())
}

/// Creates a topic of one partition, with replicas on these nodes. The first one leads.
pub(crate) fn create_topic(client: &mut Client, name: &str, broker_ids: &[i32]) {
    let assignment = CreatableReplicaAssignment { broker_ids: broker_ids.to_vec(), ..Default::default() };
    let topic = CreatableTopic {
        name: name.to_owned(),
        num_partitions: -1,
        replication_factor: -1,
        assignments: vec![assignment],
        ..Default::default()
    };
    let request = CreateTopicsRequest { topics: vec![topic], timeout_ms: 30_000, ..Default::default() };
    let ResponseBody::CreateTopics(answer) = client.ask(5, &request.into()).unwrap() else { panic!("another answer") };
    assert_eq!(answer.topics[0].error_code, 0, "{answer:?}");
}

/// Waits until so many replicas of a topic's partition are in sync, as this node knows.
pub(crate) fn wait_for_isr(client: &mut Client, topic: &str, count: usize) {
    loop {
        let ResponseBody::Metadata(answer) = client.metadata().unwrap() else { panic!("another answer") };
        // A node may hear of a new topic a moment after its creation was answered.
        let found = answer.topics.iter().find(|found| found.name.as_deref() == Some(topic));
        if found.and_then(|found| found.partitions.first()).is_some_and(|it| it.isr_nodes.len() == count) {
            return;
        }
        std::thread::sleep(std::time::Duration::from_millis(10));
    }
}

#[test]
fn records_are_taken_while_the_first_node_is_stopped_and_the_last_one_stops_without_it() {
    let folder = Folder::new("handover");
    let first = found(&folder);
    let second = join(&first, &folder, "2");
    let mut client = Client::connect(second.kafka);
    create_topic(&mut client, "orders", &[1, 2]);
    assert_eq!(first.stop().code(), Some(0));
    assert_eq!(client.produce("orders", batch(&["a"])).unwrap(), Ok(0), "it leads, and waits for nobody");

    second.signal(rustix::process::Signal::TERM);
    assert!(second.lines.find("handover.failed").is_some(), "it does not wait for a controller that is gone");
    assert_eq!(second.wait().code(), Some(0));

    let alone = Node::start_on(&folder.join("1"), &[]);
    let warning = alone.lines.find("ctrl.unreachable").unwrap().to_string();
    assert!(warning.contains("--controller-port"), "{warning}");
}

#[test]
fn a_node_that_has_lost_its_disk_copies_everything_again() {
    let folder = Folder::new("empty-disk");
    let first = found(&folder);
    let second = join(&first, &folder, "2");
    let mut client = Client::connect(first.kafka);
    create_topic(&mut client, "orders", &[1, 2]);
    assert_eq!(client.produce("orders", batch(&["a", "b"])).unwrap(), Ok(0));
    second.kill();
    std::fs::remove_dir_all(folder.join("2")).unwrap();

    let second = join(&first, &folder, "2");
    wait_for_isr(&mut client, "orders", 2);
    assert_eq!(first.stop().code(), Some(0));
    let values = Client::connect(second.kafka).fetch_all("orders").unwrap();
    assert_eq!(values.iter().map(|(_, value)| &value[..]).collect::<Vec<_>>(), [b"a", b"b"]);
}

#[test]
fn a_broker_that_was_unregistered_says_so_and_ends() {
    let folder = Folder::new("unregistered");
    let first = found(&folder);
    let second = join(&first, &folder, "2");
    let request = RequestBody::from(UnregisterBrokerRequest { broker_id: 2, ..Default::default() });
    Client::connect(first.kafka).ask(0, &request).unwrap();
    assert!(second.lines.find("unregistered it").is_some());
    assert_eq!(second.wait().code(), Some(1));
    assert_eq!(join(&first, &folder, "2").stop().code(), Some(0));
}

/// There are no passwords: whoever reaches the port can claim to be a voter in any epoch.
#[test]
fn a_stranger_cannot_take_the_controller_down() {
    let folder = Folder::new("stranger");
    let ready = folder.join("ready.json");
    let args = ["--controller-port", "0", "--ready-file", &ready];
    let mut node = Node::start_on(&folder.join("1"), &args);
    let told: serde_json::Value = serde_json::from_slice(&std::fs::read(&ready).unwrap()).unwrap();
    let address: SocketAddr = told["listeners"]["CONTROLLER"].as_str().unwrap().parse().unwrap();
    let partition = vote_request::PartitionData {
        replica_epoch: i32::MAX,
        replica_id: 2,
        last_offset_epoch: i32::MAX - 1,
        last_offset: i64::MAX,
        ..Default::default()
    };
    let topic = vote_request::TopicData {
        topic_name: "__cluster_metadata".to_owned(),
        partitions: vec![partition],
        ..Default::default()
    };
    let request = VoteRequest { voter_id: 1, topics: vec![topic], ..Default::default() };
    let ResponseBody::Vote(answer) = Client::connect(address).ask(2, &request.into()).unwrap() else {
        panic!("another answer")
    };
    assert!(!answer.topics[0].partitions[0].vote_granted);
    Client::connect(node.kafka).create_topic("orders", &[]);
    assert!(node.is_running());
}

#[test]
fn the_folder_of_a_node_that_has_joined_is_started_with_join() {
    let folder = Folder::new("without-join");
    let first = found(&folder);
    assert_eq!(join(&first, &folder, "2").stop().code(), Some(0));
    let (mut second, lines) = spawn(&["--data", &folder.join("2"), "--port", "0", "--http-port", "0"]);
    assert_eq!(second.wait().unwrap().code(), Some(1));
    assert!(lines.find("add --join").is_some());
}

/// How many nodes vote on who leads the cluster.
pub(crate) fn voters(client: &mut Client) -> usize {
    let partitions = vec![describe_quorum_request::PartitionData::default()];
    let topic_name = "__cluster_metadata".to_owned();
    let topic = describe_quorum_request::TopicData { topic_name, partitions, ..Default::default() };
    let request = DescribeQuorumRequest { topics: vec![topic], ..Default::default() };
    let ResponseBody::DescribeQuorum(answer) = client.ask(2, &request.into()).unwrap() else {
        panic!("another answer")
    };
    answer.topics[0].partitions[0].current_voters.len()
}

#[test]
fn controllers_that_join_go_on_without_the_first() {
    let folder = Folder::new("quorum");
    let first = found(&folder);
    let [second, _third] = ["2", "3"].map(|id| join_as(&["--controller-port", "0"], &first, &folder, id));
    let mut client = Client::connect(second.kafka);
    while voters(&mut client) < 3 {
        std::thread::sleep(std::time::Duration::from_millis(10));
    }
    create_topic(&mut client, "before", &[1, 2, 3]);
    first.kill();
    create_topic(&mut client, "after", &[2, 3]);
    assert_eq!(client.produce("after", batch(&["a"])).unwrap(), Ok(0));
}

#[test]
fn one_process_runs_a_cluster_whose_nodes_are_killed_and_started_by_a_line() {
    let folder = Folder::new("nodes");
    let data = folder.join("data");
    let args = ["--nodes", "3", "--data", &data, "--port", "0", "--http-port", "0"];
    for round in 0..2 {
        let (child, lines) = spawn_at(Stdio::piped(), &args);
        let mut child = Kept(child);
        let mut orders = child.0.stdin.take().unwrap();
        let told = lines.find("3 nodes serve").unwrap();
        let mut addresses = told["kafka"].as_str().unwrap().split(',').map(|address| address.parse().unwrap());
        let mut clients = [0, 1].map(|step| Client::connect(addresses.nth(step).unwrap()));
        if round == 0 {
            create_topic(&mut clients[0], "orders", &[2, 1, 3]);
        }
        // The only one in sync could not be replaced.
        wait_for_isr(&mut clients[0], "orders", 3);
        // An open world must not keep the node's folders locked.
        let _world = Socket::open(told["http"].as_str().unwrap().split(',').nth(1).unwrap().parse().unwrap());
        writeln!(orders, "kill 2").unwrap();
        assert!(lines.find("node 2 is gone").is_some());
        // One of the others leads within a moment. A write that was refused meanwhile may be there all the same, as Kafka has it.
        while !clients.iter_mut().any(|client| client.produce("orders", batch(&["a"])).unwrap().is_ok()) {}
        writeln!(orders, "start 2").unwrap();
        assert!(lines.find("node 2 serves again").is_some());
        wait_for_isr(&mut clients[0], "orders", 3);
        rustix::process::kill_process(rustix::process::Pid::from_child(&child.0), rustix::process::Signal::TERM)
            .unwrap();
        assert_eq!(child.0.wait().unwrap().code(), Some(0));
    }
}
