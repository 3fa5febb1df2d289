//! Multi-node clusters and the operations that an operator performs on them.

use ottla_protocol::messages::create_topics_request::{CreatableReplicaAssignment, CreatableTopic};
use ottla_protocol::messages::{
    CreateTopicsRequest, DescribeQuorumRequest, RequestBody, UnregisterBrokerRequest, VoteRequest,
    describe_quorum_request, vote_request,
};

use super::explorer::Socket;
use crate::testkit::{Client, Cluster, Node, Process, TempDir, batch, call, exit, socket_address, wait_until};

/// Short broker sessions, so that failed brokers are fenced quickly.
pub(crate) const SHORT_SESSION: [&str; 4] =
    ["--set", "broker.session.timeout.ms=3000", "--set", "broker.heartbeat.interval.ms=200"];

/// Starts the first node of a cluster, with a controller listener so that other nodes can join.
pub(crate) fn start_first_node(dir: &TempDir) -> Node {
    Node::start_on(
        &dir.join("1"),
        &[&["--controller-port", "0", "--set", "ottla.group.lag.interval.ms=1000"], &SHORT_SESSION[..]].concat(),
    )
}

/// Starts a node that joins as a broker only, so that `first` stays the only voter.
pub(crate) fn join_as_broker(first: &Node, dir: &TempDir, id: &str) -> Node {
    join_as(&["--set=process.roles=broker"], first, dir, id)
}

/// Starts a node that joins through the address logged by `first`.
pub(crate) fn join(first: &Node, dir: &TempDir, id: &str) -> Node {
    join_as(&[], first, dir, id)
}

pub(crate) fn join_as(role: &[&str], first: &Node, dir: &TempDir, id: &str) -> Node {
    let address = first.join_address();
    let id_setting = format!("node.id={id}");
    let args = ["--join", &address, "--set", &id_setting];
    Node::start_on(&dir.join(id), &[&args, role, &SHORT_SESSION[..]].concat())
}

/// Creates a topic with one partition and replicas on `broker_ids`. The first replica is the leader.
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
    let response = call!(client, CreateTopics, 5, request);
    assert_eq!(response.topics[0].error_code, 0, "{response:?}");
}

/// Waits until this node's metadata shows an ISR of `count` replicas for the topic's first partition.
pub(crate) fn wait_for_isr(client: &mut Client, topic: &str, count: usize) {
    wait_until(|| {
        // A broker may apply a new topic shortly after the CreateTopics response was sent.
        let found = client.metadata().unwrap().topics.into_iter().find(|found| found.name.as_deref() == Some(topic));
        found.is_some_and(|found| found.partitions.first().is_some_and(|it| it.isr_nodes.len() == count))
    });
}

#[test]
fn broker_accepts_writes_and_shuts_down_after_the_controller_stops() {
    let dir = TempDir::new("handover");
    let first = start_first_node(&dir);
    let second = join(&first, &dir, "2");
    let mut client = Client::connect(second.kafka);
    create_topic(&mut client, "orders", &[1, 2]);
    assert_eq!(first.stop().code(), Some(exit::SUCCESS));
    assert_eq!(
        client.produce("orders", batch(&["a"])).unwrap(),
        Ok(0),
        "broker 2 is the leader and the only ISR member"
    );

    second.signal(rustix::process::Signal::TERM);
    assert!(second.lines.find("handover.failed").is_some(), "shutdown must not wait for a stopped controller");
    assert_eq!(second.wait().code(), Some(exit::SUCCESS));

    let alone = Node::start_on(&dir.join("1"), &["--set=process.roles=broker,controller"]);
    let warning = alone.lines.find("ctrl.unreachable").unwrap().to_string();
    assert!(warning.contains("--controller-port"), "{warning}");
}

#[test]
fn broker_with_empty_disk_replicates_all_records_again() {
    let dir = TempDir::new("empty-disk");
    let first = start_first_node(&dir);
    let second = join(&first, &dir, "2");
    let mut client = Client::connect(first.kafka);
    create_topic(&mut client, "orders", &[1, 2]);
    assert_eq!(client.produce("orders", batch(&["a", "b"])).unwrap(), Ok(0));
    second.kill();
    std::fs::remove_dir_all(dir.join("2")).unwrap();

    let second = join(&first, &dir, "2");
    wait_for_isr(&mut client, "orders", 2);
    assert_eq!(first.stop().code(), Some(exit::SUCCESS));
    let values = Client::connect(second.kafka).fetch_all("orders").unwrap();
    assert_eq!(values.iter().map(|(_, value)| &value[..]).collect::<Vec<_>>(), [b"a", b"b"]);
}

#[test]
fn follower_connects_to_a_leader_that_is_at_its_connection_limit() {
    let dir = TempDir::new("connection-limit");
    let first =
        Node::start_on(&dir.join("1"), &["--controller-port", "0", "--set=max.connections=16", "--no-registry"]);
    let _second = join(&first, &dir, "2");
    let mut client = Client::connect(first.kafka);
    client.metadata().unwrap();
    let connect = |_| {
        let mut other = Client::connect(first.kafka);
        other.metadata().is_ok().then_some(other)
    };
    let others: Vec<Client> = (0..16).map_while(connect).collect();
    assert!(others.len() < 16, "a client beyond the limit is disconnected");
    // The follower opens its first connection for this topic. Without it, the write would be rejected or time out.
    create_topic(&mut client, "orders", &[1, 2]);
    assert_eq!(client.produce("orders", batch(&["a"])).unwrap(), Ok(0));
    wait_for_isr(&mut client, "orders", 2);
}

#[test]
fn unregistered_broker_logs_the_reason_and_exits() {
    let dir = TempDir::new("unregistered");
    let first = start_first_node(&dir);
    let second = join(&first, &dir, "2");
    let request = RequestBody::from(UnregisterBrokerRequest { broker_id: 2, ..Default::default() });
    Client::connect(first.kafka).request(0, &request).unwrap();
    assert!(second.lines.find("unregistered it").is_some());
    assert_eq!(second.wait().code(), Some(exit::FAILURE));
    assert_eq!(join(&first, &dir, "2").stop().code(), Some(exit::SUCCESS));
}

/// Without authentication, any client that reaches the controller port can claim to be a voter in any epoch.
#[test]
fn vote_from_unknown_node_does_not_disrupt_the_controller() {
    let dir = TempDir::new("stranger");
    let ready = dir.join("ready.json");
    let args = ["--controller-port", "0", "--ready-file", &ready];
    let node = Node::start_on(&dir.join("1"), &args);
    let address = socket_address(&node.ready_file(&ready)["listeners"]["CONTROLLER"]);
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
    let response = call!(Client::connect(address), Vote, 2, request);
    assert!(!response.topics[0].partitions[0].vote_granted);
    Client::connect(node.kafka).create_topic("orders", &[]);
    assert!(node.is_running());
}

#[test]
fn joined_broker_requires_join_flag_on_restart() {
    let dir = TempDir::new("without-join");
    let first = start_first_node(&dir);
    assert_eq!(join(&first, &dir, "2").stop().code(), Some(exit::SUCCESS));
    Process::start(&["--data", &dir.join("2")]).assert_fails(exit::FAILURE, "add --join");
}

/// Waits until the metadata quorum has at least `count` voters.
pub(crate) fn wait_for_voters(client: &mut Client, count: usize) {
    let partitions = vec![describe_quorum_request::PartitionData::default()];
    let topic_name = "__cluster_metadata".to_owned();
    let topic = describe_quorum_request::TopicData { topic_name, partitions, ..Default::default() };
    let request = DescribeQuorumRequest { topics: vec![topic], ..Default::default() };
    wait_until(|| {
        call!(client, DescribeQuorum, 2, request.clone()).topics[0].partitions[0].current_voters.len() >= count
    });
}

#[test]
fn joined_controllers_survive_loss_of_the_first_node() {
    let dir = TempDir::new("quorum");
    let first = start_first_node(&dir);
    let [second, _third] = ["2", "3"].map(|id| join_as(&["--controller-port", "0"], &first, &dir, id));
    let mut client = Client::connect(second.kafka);
    wait_for_voters(&mut client, 3);
    create_topic(&mut client, "before", &[1, 2, 3]);
    first.kill();
    create_topic(&mut client, "after", &[2, 3]);
    // The other node may be the controller, and respond before this one has applied the new topic.
    wait_until(|| client.produce("after", batch(&["a"])).unwrap() == Ok(0));
}

#[test]
fn in_process_cluster_kills_and_starts_nodes_on_stdin_commands() {
    let dir = TempDir::new("nodes");
    for round in 0..2 {
        let cluster = Cluster::launch(3, &["--data", &dir.join("data")]);
        let ready_info = cluster.process().lines.expect("3 nodes are ready");
        let mut clients = [0, 2].map(|index| cluster.connect(index));
        if round == 0 {
            create_topic(&mut clients[0], "orders", &[2, 1, 3]);
        }
        // Failover needs another replica in the ISR.
        wait_for_isr(&mut clients[0], "orders", 3);
        // Open an explorer simulation on node 2. It must not keep the log directories locked after the node is killed.
        let _simulation =
            Socket::open(ready_info["http"].as_str().unwrap().split(',').nth(1).unwrap().parse().unwrap());
        cluster.kill(2);
        // Retry until another replica is the leader. As in Kafka, a write that failed in the meantime may still be in
        // the log.
        while !clients.iter_mut().any(|client| client.produce("orders", batch(&["a"])).unwrap().is_ok()) {}
        cluster.start_node(2);
        wait_for_isr(&mut clients[0], "orders", 3);
        assert_eq!(cluster.process().stop().code(), Some(exit::SUCCESS));
    }
}
