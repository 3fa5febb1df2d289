//! A broker started with `--join` adopts the defaults of its cluster, or refuses to start.

use ottla_access::acl::Operation;
use ottla_engine::config::STANDARD_AUTHORIZER;
use ottla_protocol::messages::create_acls_request::AclCreation;
use ottla_protocol::messages::describe_configs_request::DescribeConfigsResource;
use ottla_protocol::messages::metadata_request::{MetadataRequest, MetadataRequestTopic};
use ottla_protocol::messages::{CreateAclsRequest, DescribeConfigsRequest};

use crate::testkit::{Client, Node, Process, TempDir, call, exit, socket_address, wait_until};

const FOREVER: &str = "--set=log.retention.hours=-1";

/// Starts a cluster that retains records forever. Returns its node and the address of its controller listener.
fn start_cluster(dir: &TempDir, args: &[&str]) -> (Node, String) {
    let ready = dir.join("ready.json");
    let node =
        Node::start_on(&dir.join("1"), &[&["--controller-port", "0", "--ready-file", &ready, FOREVER], args].concat());
    let controller = socket_address(&node.ready_file(&ready)["listeners"]["CONTROLLER"]);
    (node, controller.to_string())
}

/// Returns `log.retention.ms` of broker 2, and stops it.
fn retention_ms(node: Node) -> Option<String> {
    let configuration_keys = Some(vec!["log.retention.ms".to_owned()]);
    let resource = DescribeConfigsResource {
        resource_type: 4,
        resource_name: "2".into(),
        configuration_keys,
        ..Default::default()
    };
    let request = DescribeConfigsRequest { resources: vec![resource], ..Default::default() };
    let response = call!(Client::connect(node.kafka), DescribeConfigs, 4, request);
    assert!(node.stop().success());
    response.results[0].configs[0].value.clone()
}

#[test]
fn adopted_retention_survives_restarts_without_the_join_node() {
    let dir = TempDir::new("join-defaults");
    let (first, controller) = start_cluster(&dir, &[]);
    let data = dir.join("2");
    let join = format!("--join={}", first.kafka);
    let bootstrap = format!("--set=controller.quorum.bootstrap.servers={controller}");
    let starts: [&[&str]; 4] = [
        &[&join],
        &["--join=no..name:9092"],
        &["--join", &controller],
        &["--set=node.id=2", "--set=process.roles=broker", &bootstrap],
    ];
    for args in starts {
        assert_eq!(retention_ms(Node::start_on(&data, args)).as_deref(), Some("-1"), "{args:?}");
    }
    // A member may differ, because a rolling restart changes one broker at a time.
    let node = Node::start_on(&data, &[&join, "--set=log.retention.ms=5"]);
    assert_eq!(node.lines.find("log.retention.ms is 5 on this node").unwrap()["level"], "WARN");
    assert_eq!(retention_ms(node).as_deref(), Some("5"));
}

#[test]
fn new_broker_is_rejected_if_its_defaults_differ_or_cannot_be_compared() {
    let dir = TempDir::new("join-conflict");
    let (first, controller) = start_cluster(&dir, &[]);
    let data = format!("--data={}", dir.join("2"));
    let join = format!("--join={}", first.kafka);
    // An attempt leaves a metadata log, unless it fails too early. That log must not make the node count as a member.
    let segment = dir.join("2/__cluster_metadata-0/00000000000000000000.log");
    wait_until(|| {
        Process::start(&[&data, "--join", &controller, "--set=node.id=2"])
            .assert_fails(exit::FAILURE, "Point --join at a running broker, such as");
        std::fs::metadata(&segment).is_ok_and(|it| it.len() > 0)
    });
    Process::start(&[&data, "--join=no..name:9092"]).assert_fails(exit::FAILURE, "Point --join at a running broker");
    Process::start(&[&data, &join, "--set=log.retention.hours=1"])
        .assert_fails(exit::FAILURE, "log.retention.ms is 3600000 on this node, but -1");
}

#[test]
fn new_broker_is_rejected_if_it_may_not_read_the_defaults() {
    let dir = TempDir::new("join-denied");
    let authorizer = format!("--set=authorizer.class.name={STANDARD_AUTHORIZER}");
    let (first, _) = start_cluster(&dir, &[&authorizer, "--set=allow.everyone.if.no.acl.found=true"]);
    let allow = |operation: Operation| AclCreation {
        resource_type: 4,
        resource_name: "kafka-cluster".into(),
        resource_pattern_type: 3,
        principal: "User:ANONYMOUS".into(),
        host: "*".into(),
        operation: operation as i8,
        permission_type: 3,
        ..Default::default()
    };
    let creations = [Operation::Describe, Operation::ClusterAction].map(allow).into();
    Client::connect(first.kafka).request(3, &CreateAclsRequest { creations, ..Default::default() }.into()).unwrap();
    Process::start(&["--data", &dir.join("2"), "--join", &first.kafka.to_string()])
        .assert_fails(exit::FAILURE, "allow it DescribeConfigs");
}

#[test]
fn auto_created_topic_gets_the_defaults_that_its_broker_sets() {
    let dir = TempDir::new("auto-create-defaults");
    let (first, _) = start_cluster(&dir, &[]);
    let broker = Node::start_on(&dir.join("2"), &[&format!("--join={}", first.kafka), "--set=num.partitions=5"]);
    let topics = Some(vec![MetadataRequestTopic { name: Some("new".into()), ..Default::default() }]);
    let request = MetadataRequest { topics, allow_auto_topic_creation: true, ..Default::default() };
    let mut client = Client::connect(broker.kafka);
    let mut partitions = || call!(client, Metadata, 12, request.clone()).topics[0].partitions.len();
    wait_until(|| partitions() > 0);
    assert_eq!(partitions(), 5);
}
