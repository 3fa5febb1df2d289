//! Tests of CreateTopics, DeleteTopics and CreatePartitions, including their validation errors.

use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;

use ottla_protocol::ids::Uuid;
use ottla_protocol::messages::ResponseBody;
use ottla_protocol::messages::create_partitions_request::{
    CreatePartitionsAssignment, CreatePartitionsRequest, CreatePartitionsTopic,
};
use ottla_protocol::messages::create_topics_request::{
    CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig, CreateTopicsRequest,
};
use ottla_protocol::messages::create_topics_response::CreatableTopicResult;
use ottla_protocol::messages::delete_topics_request::{DeleteTopicState, DeleteTopicsRequest};
use ottla_storage_api::log::DiskJob;

use super::driver::{Node, encodes};
use super::lifecycle::create;
use crate::metadata::{MetadataCause, MetadataEventKind};

fn topic(name: &str) -> CreatableTopic {
    CreatableTopic { name: name.into(), num_partitions: -1, replication_factor: -1, ..Default::default() }
}

fn results(node: &mut Node, request: CreateTopicsRequest) -> Vec<CreatableTopicResult> {
    match node.request(7, request) {
        ResponseBody::CreateTopics(response) => {
            for version in 2..=7 {
                assert!(encodes(&response, version));
            }
            response.topics
        }
        other => panic!("{other:?}"),
    }
}

fn create_code(node: &mut Node, topic: CreatableTopic) -> i16 {
    results(node, CreateTopicsRequest { topics: vec![topic], ..Default::default() })[0].error_code
}

fn config(key: &str, value: Option<&str>) -> CreatableTopic {
    let config = CreatableTopicConfig { name: key.into(), value: value.map(String::from), ..Default::default() };
    CreatableTopic { configs: vec![config], ..topic("t") }
}

fn assigned(replicas: &[(i32, &[i32])]) -> CreatableTopic {
    let assignment = |(index, brokers): &(i32, &[i32])| CreatableReplicaAssignment {
        partition_index: *index,
        broker_ids: brokers.to_vec(),
        ..Default::default()
    };
    CreatableTopic { assignments: replicas.iter().map(assignment).collect(), ..topic("t") }
}

#[test]
fn create_topics_rejects_invalid_requests_like_kafka() {
    let mut node = Node::new();
    assert_eq!(create_code(&mut node, topic("taken.name")), 0);
    let long = "x".repeat(250);
    let rows: Vec<(CreatableTopic, i16)> = vec![
        (topic("__cluster_metadata"), 42),
        (topic(""), 17),
        (topic("."), 17),
        (topic(".."), 17),
        (topic("a b"), 17),
        (topic(&long), 17),
        (topic("taken_name"), 17),
        (topic("taken.name"), 36),
        (config("retention.ms", None), 40),
        (config("no.such.key", Some("1")), 40),
        (config("retention.ms", Some("soon")), 40),
        (config("retention.ms", Some("-2")), 40),
        (config("cleanup.policy", Some("compacted")), 40),
        (config("remote.storage.enable", Some("true")), 40),
        (CreatableTopic { num_partitions: 1, ..assigned(&[(0, &[1])]) }, 42),
        (CreatableTopic { replication_factor: 1, ..assigned(&[(0, &[1])]) }, 42),
        (assigned(&[(0, &[])]), 39),
        (assigned(&[(0, &[2])]), 39),
        (assigned(&[(0, &[1, 1])]), 39),
        (assigned(&[(1, &[1])]), 39),
        (assigned(&[(0, &[1]), (0, &[1])]), 39),
        (assigned(&[(0, &[1]), (2, &[1])]), 39),
        (CreatableTopic { replication_factor: 0, ..topic("t") }, 38),
        (CreatableTopic { replication_factor: -2, ..topic("t") }, 38),
        (CreatableTopic { replication_factor: 2, ..topic("t") }, 38),
        (CreatableTopic { num_partitions: 0, ..topic("t") }, 37),
        (CreatableTopic { num_partitions: -2, ..topic("t") }, 37),
        (CreatableTopic { num_partitions: 10_001, ..topic("t") }, 44),
        (CreatableTopic { num_partitions: i32::MAX, ..topic("t") }, 44),
    ];
    let before = node.disk.end();
    for (topic, code) in rows {
        let shown = alloc::format!("{topic:?}");
        assert_eq!(create_code(&mut node, topic), code, "{shown}");
    }
    assert_eq!(node.disk.end(), before, "rejected requests write no records");
    assert_eq!(create_code(&mut node, assigned(&[(1, &[1]), (0, &[1])])), 0);
    assert_eq!(node.image().topics.by_name("t").unwrap().partitions.len(), 2);
}

#[test]
fn topics_in_one_request_fail_independently_and_commit_in_one_batch() {
    let mut node = Node::new();
    let batches = node.disk.log.len();
    let topics = vec![topic("a"), topic("twice"), topic("b/d"), topic("twice"), topic("c")];
    let results = results(&mut node, CreateTopicsRequest { topics, ..Default::default() });
    let codes: Vec<_> = results.iter().map(|result| (result.name.as_str(), result.error_code)).collect();
    assert_eq!(codes, [("a", 0), ("twice", 42), ("b/d", 17), ("c", 0)]);
    assert_eq!(node.disk.log.len(), batches + 1, "one batch");
    assert_ne!(results[0].topic_id, results[3].topic_id);
}

#[test]
fn name_collision_within_one_request_is_detected() {
    let mut node = Node::new();
    let request = CreateTopicsRequest { topics: vec![topic("a.b"), topic("a_b")], ..Default::default() };
    let codes: Vec<_> = results(&mut node, request).iter().map(|result| result.error_code).collect();
    assert_eq!(codes, [0, 17]);
}

#[test]
fn validate_only_succeeds_without_writing() {
    let mut node = Node::new();
    let before = node.disk.end();
    let request = CreateTopicsRequest { validate_only: true, ..create("orders", 4) };
    let results = results(&mut node, request);
    assert_eq!((results[0].error_code, results[0].num_partitions), (0, 4));
    assert_eq!(node.disk.end(), before);
    assert!(node.image().topics.is_empty());
}

#[test]
fn create_topics_responds_with_configs_and_emits_an_event_once_the_logs_are_open() {
    let mut node = Node::with(&[("num.partitions", "3")]);
    node.jobs.clear();
    node.holds_logs = true;
    let mut requested = config("retention.ms", Some("5"));
    requested.name = "orders".into();
    let id = node.send(7, CreateTopicsRequest { topics: vec![requested], ..Default::default() });
    assert!(node.responses.is_empty(), "the response waits until the logs are open");
    let opened = node.jobs.iter().filter(|job| matches!(job, DiskJob::Open(open) if &*open.topic == "orders"));
    assert_eq!(opened.count(), 3);
    node.open_logs();
    let Some(ResponseBody::CreateTopics(response)) = node.take_response(id) else { panic!() };
    let result = &response.topics[0];
    assert_eq!((result.num_partitions, result.replication_factor), (3, 1));
    let configs = result.configs.as_ref().unwrap();
    let retention = configs.iter().find(|config| config.name == "retention.ms").unwrap();
    assert_eq!((retention.value.as_deref(), retention.config_source), (Some("5"), 1));
    let event = node.events.last().unwrap();
    assert!(matches!(&event.cause, MetadataCause::Request(caller) if caller.request == id));
    assert!(matches!(&event.kind, MetadataEventKind::TopicCreated { partitions: 3, .. }));
    let config = node.topic_config(result.topic_id);
    assert_eq!(config.log.retention_ms, Some(5));
}

#[test]
fn delete_topics_accepts_names_or_ids() {
    let mut node = Node::new();
    for name in ["a", "b", "c", "d"] {
        node.request(7, create(name, 2));
    }
    let id = |node: &Node, name: &str| node.image().topics.by_name(name).unwrap().id;
    let a = id(&node, "a");
    let c = id(&node, "c");
    let state = |name: Option<&str>, topic_id: Uuid| DeleteTopicState {
        name: name.map(String::from),
        topic_id,
        ..Default::default()
    };
    let topics = vec![
        state(Some("b"), Uuid::ZERO),
        state(None, a),
        state(Some("c"), c),
        state(None, Uuid::ZERO),
        state(Some("none"), Uuid::ZERO),
        state(None, Uuid::from_u128(99 << 64)),
        state(Some("d"), Uuid::ZERO),
        state(None, id(&node, "d")),
        state(Some("none"), Uuid::ZERO),
    ];
    node.jobs.clear();
    let response = match node.request(6, DeleteTopicsRequest { topics, ..Default::default() }) {
        ResponseBody::DeleteTopics(response) => response,
        other => panic!("{other:?}"),
    };
    let codes: Vec<_> = response.responses.iter().map(|result| result.error_code).collect();
    assert_eq!(codes, [0, 0, 42, 42, 42, 100, 42], "a duplicated topic gets a single result");
    let twice = &response.responses[6];
    assert_eq!((twice.name.as_deref(), twice.topic_id), (Some("d"), id(&node, "d")));
    assert_eq!(response.responses[1].name.as_deref(), Some("a"));
    let left: Vec<_> = node.image().topics.iter().map(|topic| &*topic.name).collect();
    assert_eq!(left, ["c", "d"]);
    assert_eq!(node.jobs.iter().filter(|job| matches!(job, DiskJob::Delete(_))).count(), 4);
}

#[test]
fn topic_deleted_by_name_at_old_versions_can_be_recreated() {
    let mut node = Node::new();
    node.request(7, create("a", 1));
    let first = node.image().topics.by_name("a").unwrap().id;
    for version in 1..=5 {
        let request = DeleteTopicsRequest { topic_names: vec!["a".into(), "x".into()], ..Default::default() };
        let response = node.call(version, request);
        assert_eq!(response.responses.iter().map(|r| r.error_code).collect::<Vec<_>>(), [0, 3]);
        assert!(encodes(&response, version));
        node.request(7, create("a", 1));
    }
    assert_ne!(node.image().topics.by_name("a").unwrap().id, first);
}

#[test]
fn deletion_can_be_disabled() {
    let mut node = Node::with(&[("delete.topic.enable", "false")]);
    node.request(7, create("a", 1));
    for (version, expected) in [(1, 42), (3, 73)] {
        let request = DeleteTopicsRequest { topic_names: vec!["a".into()], ..Default::default() };
        let response = node.call(version, request);
        assert_eq!(response.responses[0].error_code, expected);
    }
}

fn grow(name: &str, count: i32, assignments: Option<Vec<Vec<i32>>>) -> CreatePartitionsTopic {
    let assignment = |broker_ids| CreatePartitionsAssignment { broker_ids, ..Default::default() };
    CreatePartitionsTopic {
        name: name.into(),
        count,
        assignments: assignments.map(|all| all.into_iter().map(assignment).collect()),
        ..Default::default()
    }
}

fn grow_codes(node: &mut Node, topics: Vec<CreatePartitionsTopic>) -> Vec<i16> {
    match node.request(3, CreatePartitionsRequest { topics, ..Default::default() }) {
        ResponseBody::CreatePartitions(response) => response.results.iter().map(|result| result.error_code).collect(),
        other => panic!("{other:?}"),
    }
}

#[test]
fn create_partitions_only_increases_the_partition_count() {
    let mut node = Node::new();
    node.request(7, create("a", 2));
    let rows = [
        (grow("none", 3, None), 3),
        (grow("a", 2, None), 37),
        (grow("a", 1, None), 37),
        (grow("a", -1, None), 37),
        (grow("a", 3, Some(vec![])), 39),
        (grow("a", 3, Some(vec![vec![1], vec![1]])), 39),
        (grow("a", 3, Some(vec![vec![2]])), 39),
        (grow("a", 3, Some(vec![vec![1, 1]])), 39),
        (grow("a", 20_000, None), 44),
    ];
    for (topic, code) in rows {
        assert_eq!(grow_codes(&mut node, vec![topic.clone()]), [code], "{topic:?}");
    }
    assert_eq!(grow_codes(&mut node, vec![grow("a", 3, None), grow("a", 4, None)]), [42]);
    node.jobs.clear();
    assert_eq!(grow_codes(&mut node, vec![grow("a", 4, Some(vec![vec![1], vec![1]]))]), [0]);
    assert_eq!(node.image().topics.by_name("a").unwrap().partitions.len(), 4);
    assert_eq!(node.jobs.iter().filter(|job| matches!(job, DiskJob::Open(_))).count(), 2);
    assert!(matches!(node.events.last().unwrap().kind, MetadataEventKind::TopicResized { old: 2, new: 4, .. }));
}
