//! Tests of ApiVersions, Metadata, DescribeCluster, DescribeTopicPartitions and InitProducerId.

use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::api::ApiKey;
use ottla_protocol::ids::Uuid;
use ottla_protocol::messages::api_versions_request::ApiVersionsRequest;
use ottla_protocol::messages::api_versions_response::ApiVersionsResponse;
use ottla_protocol::messages::describe_cluster_request::DescribeClusterRequest;
use ottla_protocol::messages::describe_topic_partitions_request::{
    Cursor, DescribeTopicPartitionsRequest, TopicRequest,
};
use ottla_protocol::messages::describe_topic_partitions_response::DescribeTopicPartitionsResponse;
use ottla_protocol::messages::init_producer_id_request::InitProducerIdRequest;
use ottla_protocol::messages::metadata_request::{MetadataRequest, MetadataRequestTopic};
use ottla_protocol::messages::metadata_response::MetadataResponse;
use ottla_protocol::messages::{FindCoordinatorRequest, ResponseBody};

use super::driver::{Node, encodes};
use super::lifecycle::{create, init};
use crate::interface::input::RequestId;
use crate::metadata::{MetadataCause, MetadataEventKind};

fn api_versions(node: &mut Node, version: i16, edit: impl FnOnce(&mut ApiVersionsRequest)) -> ApiVersionsResponse {
    let mut request = ApiVersionsRequest {
        client_software_name: "test".into(),
        client_software_version: "1.0".into(),
        ..Default::default()
    };
    edit(&mut request);
    match node.request(version, request) {
        ResponseBody::ApiVersions(response) => {
            assert!(encodes(&response, version));
            response
        }
        other => panic!("{other:?}"),
    }
}

#[test]
fn api_versions_lists_supported_apis_and_finalized_features() {
    let mut node = Node::new();
    let response = api_versions(&mut node, 4, |_| {});
    assert_eq!(response.error_code, 0);
    let range = |api: ApiKey| {
        let found = response.api_keys.iter().find(|known| known.api_key == api.code())?;
        Some((found.min_version, found.max_version))
    };
    assert_eq!(range(ApiKey::Produce), Some((0, 13)));
    assert_eq!(range(ApiKey::CreateTopics), Some((2, 7)));
    assert_eq!(range(ApiKey::InitProducerId), Some((0, 5)));
    assert_eq!(range(ApiKey::Vote), None);
    let features: Vec<_> = response
        .finalized_features
        .iter()
        .map(|f| (f.name.as_str(), f.min_version_level, f.max_version_level))
        .collect();
    // The output of `kafka-features describe` for a directory formatted by Apache Kafka 4.4.
    let newest = [
        ("metadata.version", 33),
        ("eligible.leader.replicas.version", 1),
        ("group.version", 1),
        ("kraft.version", 1),
        ("share.version", 2),
        ("streams.version", 1),
        ("transaction.version", 2),
    ];
    assert_eq!(features, newest.map(|(name, level)| (name, level, level)));
    assert_eq!(response.finalized_features_epoch, node.image().end_offset.get() - 1);
    let older = api_versions(&mut node, 3, |_| {});
    assert!(older.supported_features.iter().all(|feature| feature.min_version > 0));
    for version in 0..=2 {
        assert_eq!(api_versions(&mut node, version, |r| r.client_software_name.clear()).error_code, 0);
    }
}

#[test]
fn api_versions_rejects_invalid_software_name_and_wrong_cluster() {
    let mut node = Node::new();
    assert_eq!(api_versions(&mut node, 3, |r| r.client_software_name = "a b".into()).error_code, 42);
    let rows = [
        (None, -1, 0),
        (Some("cluster"), 1, 0),
        (Some("cluster"), 7, 129),
        (Some("other"), 1, 129),
        (Some("cluster"), -1, 42),
        (None, 1, 42),
    ];
    for (cluster, node_id, code) in rows {
        let response = api_versions(&mut node, 5, |r| {
            r.cluster_id = cluster.map(String::from);
            r.node_id = node_id;
        });
        assert_eq!((response.error_code, response.api_keys.is_empty()), (code, code != 0), "{cluster:?} {node_id}");
    }
}

fn by_name(names: &[&str]) -> MetadataRequest {
    let topic = |name: &&str| MetadataRequestTopic { name: Some((*name).into()), ..Default::default() };
    MetadataRequest {
        topics: Some(names.iter().map(topic).collect()),
        allow_auto_topic_creation: false,
        ..Default::default()
    }
}

fn by_id(ids: &[Uuid]) -> MetadataRequest {
    let topic = |id: &Uuid| MetadataRequestTopic { topic_id: *id, name: None, ..Default::default() };
    MetadataRequest { topics: Some(ids.iter().map(topic).collect()), ..Default::default() }
}

fn metadata(node: &mut Node, version: i16, request: MetadataRequest) -> MetadataResponse {
    match node.request(version, request) {
        ResponseBody::Metadata(response) => {
            assert!(encodes(&response, version), "version {version}: {response:?}");
            response
        }
        other => panic!("{other:?}"),
    }
}

fn topic_errors(response: &MetadataResponse) -> Vec<(Option<&str>, i16)> {
    response.topics.iter().map(|topic| (topic.name.as_deref(), topic.error_code)).collect()
}

#[test]
fn metadata_returns_the_requested_topics_at_every_version() {
    let mut node = Node::new();
    node.request(7, create("b", 2));
    node.request(7, create("a", 1));
    let id = node.image().topics.by_name("b").unwrap().id;
    for version in 0..=13 {
        let topics = if version == 0 { Some(vec![]) } else { None };
        let all = MetadataRequest { topics, ..Default::default() };
        assert_eq!(topic_errors(&metadata(&mut node, version, all)), [(Some("a"), 0), (Some("b"), 0)]);
        if version > 0 {
            let none = MetadataRequest { topics: Some(vec![]), ..Default::default() };
            assert!(metadata(&mut node, version, none).topics.is_empty());
        }
        let named = metadata(&mut node, version, by_name(&["b", "none", "b", "b/d"]));
        let expected = [(Some("b"), 0), (Some("b/d"), 17), (Some("none"), 3)];
        if version < 4 {
            // These versions always allow auto-creation, so "none" now exists. Delete it for the next iteration.
            assert_eq!(topic_errors(&named)[2], (Some("none"), 0));
            let gone = node.image().topics.by_name("none").unwrap().id;
            let state = ottla_protocol::messages::delete_topics_request::DeleteTopicState {
                topic_id: gone,
                name: None,
                ..Default::default()
            };
            node.request(
                6,
                ottla_protocol::messages::DeleteTopicsRequest { topics: vec![state], ..Default::default() },
            );
        } else {
            assert_eq!(topic_errors(&named), expected);
        }
        if version >= 12 {
            let unknown = Uuid::from_u128(5 << 64);
            let response = metadata(&mut node, version, by_id(&[unknown, id]));
            assert_eq!(topic_errors(&response), [(None, 100), (Some("b"), 0)]);
            assert_eq!(response.topics[0].topic_id, unknown);
            assert_eq!(metadata(&mut node, version, by_id(&[Uuid::ZERO])).topics[0].error_code, 42);
        } else if version >= 10 {
            let response = metadata(&mut node, version, by_id(&[id]));
            assert_eq!(response.topics[0].error_code, 42);
        }
    }
}

#[test]
fn metadata_returns_advertised_or_connected_address() {
    let mut node = Node::new();
    let response = metadata(&mut node, 12, by_name(&[]));
    let broker = &response.brokers[0];
    assert_eq!((broker.node_id, broker.host.as_str(), broker.port), (1, "dialled", 19_092));
    assert_eq!((response.controller_id, response.cluster_id.as_deref()), (1, Some("cluster")));
    let advertised = [("advertised.listeners", "PLAINTEXT://kafka.example:9099")];
    let response = metadata(&mut Node::with(&advertised), 12, by_name(&[]));
    assert_eq!((response.brokers[0].host.as_str(), response.brokers[0].port), ("kafka.example", 9099));
}

#[test]
fn metadata_describes_each_partition() {
    let mut node = Node::new();
    node.request(7, create("a", 2));
    let response = metadata(&mut node, 12, by_name(&["a"]));
    let topic = &response.topics[0];
    assert_eq!(topic.topic_authorized_operations, i32::MIN);
    let partition = &topic.partitions[1];
    assert_eq!((partition.partition_index, partition.leader_id, partition.leader_epoch), (1, 1, 0));
    assert_eq!((&partition.replica_nodes, &partition.isr_nodes), (&vec![1], &vec![1]));
    assert!(partition.offline_replicas.is_empty());
    let request = MetadataRequest {
        include_topic_authorized_operations: true,
        include_cluster_authorized_operations: true,
        ..by_name(&["a"])
    };
    let response = metadata(&mut node, 9, request);
    assert_eq!((response.topics[0].topic_authorized_operations, response.cluster_authorized_operations), (3576, 8096));
}

#[test]
fn metadata_auto_creates_topics_when_allowed() {
    let mut node = Node::with(&[("num.partitions", "2")]);
    let request = MetadataRequest { allow_auto_topic_creation: true, ..by_name(&["new", "b/d", "__consumer_offsets"]) };
    node.holds_flushes = true;
    let first = node.send(12, request.clone());
    let second = node.send(12, request.clone());
    assert!(node.responses.is_empty(), "the response waits until the topic is committed");
    let batches = node.disk.log.len();
    node.holds_logs = true;
    node.flush();
    assert!(node.responses.is_empty(), "the response waits until the logs are open");
    assert_eq!(node.disk.log.len(), batches, "the topic is created only once");
    node.open_logs();
    for id in [first, second] {
        let Some(ResponseBody::Metadata(response)) = node.take_response(id) else { panic!() };
        assert_eq!(topic_errors(&response), [(Some("__consumer_offsets"), 3), (Some("b/d"), 17), (Some("new"), 0)]);
        assert_eq!(response.topics[2].partitions.len(), 2);
    }
    let mut off = Node::with(&[("auto.create.topics.enable", "false")]);
    assert_eq!(topic_errors(&metadata(&mut off, 12, request))[2], (Some("new"), 3));
}

#[test]
fn failed_auto_creation_responds_immediately() {
    let mut node = Node::with(&[("default.replication.factor", "3")]);
    let request = MetadataRequest { allow_auto_topic_creation: true, ..by_name(&["new"]) };
    assert_eq!(topic_errors(&metadata(&mut node, 12, request)), [(Some("new"), 3)]);
}

/// Drains the events and returns the details of each `TopicNotCreated`.
fn creation_failures(node: &mut Node) -> Vec<(String, ErrorCode, RequestId)> {
    let reported = core::mem::take(&mut node.events).into_iter().filter_map(|event| match (event.cause, event.kind) {
        (MetadataCause::Request(caller), MetadataEventKind::TopicNotCreated { topic, code, reason }) => {
            assert!(!reason.is_empty());
            Some((String::from(&*topic), code, caller.request))
        }
        _ => None,
    });
    reported.collect()
}

#[test]
fn failed_auto_creation_events_are_rate_limited() {
    let mut node = Node::with(&[("default.replication.factor", "3"), ("offsets.topic.num.partitions", "20000")]);
    let request = MetadataRequest { allow_auto_topic_creation: true, ..by_name(&["new"]) };
    let first = node.send(12, request.clone());
    node.send(12, request.clone());
    assert_eq!(creation_failures(&mut node), [("new".into(), ErrorCode::InvalidReplicationFactor, first)]);
    node.advance(600_000);
    let later = node.send(12, request);
    assert_eq!(creation_failures(&mut node), [("new".into(), ErrorCode::InvalidReplicationFactor, later)]);
    let groups = FindCoordinatorRequest { coordinator_keys: vec!["readers".into()], ..Default::default() };
    let id = node.send(6, groups);
    assert_eq!(creation_failures(&mut node), [("__consumer_offsets".into(), ErrorCode::PolicyViolation, id)]);
    assert!(node.take_response(id).is_some());
}

#[test]
fn describe_cluster_on_broker_listener_returns_only_brokers() {
    let mut node = Node::new();
    let describe = |endpoint_type| DescribeClusterRequest { endpoint_type, ..Default::default() };
    for (version, endpoint, code) in [(0, 1, 0), (1, 1, 0), (2, 1, 0), (1, 2, 114), (1, 9, 115)] {
        let response = node.call(version, describe(endpoint));
        assert!(encodes(&response, version));
        assert_eq!(response.error_code, code);
        if code == 0 {
            assert_eq!(
                (response.brokers.len(), response.controller_id, response.cluster_id.as_str()),
                (1, 1, "cluster")
            );
            assert!(!response.brokers[0].is_fenced);
        }
    }
}

fn pages(node: &mut Node, names: &[&str], limit: i32, cursor: Option<(&str, i32)>) -> DescribeTopicPartitionsResponse {
    let topic = |name: &&str| TopicRequest { name: (*name).into(), ..Default::default() };
    let request = DescribeTopicPartitionsRequest {
        topics: names.iter().map(topic).collect(),
        response_partition_limit: limit,
        cursor: cursor.map(|(name, partition_index)| Cursor {
            topic_name: name.into(),
            partition_index,
            ..Default::default()
        }),
        ..Default::default()
    };
    match node.request(0, request) {
        ResponseBody::DescribeTopicPartitions(response) => {
            assert!(encodes(&response, 0));
            response
        }
        other => panic!("{other:?}"),
    }
}

#[test]
fn describe_topic_partitions_paginates() {
    let mut node = Node::new();
    for (name, partitions) in [("b", 3), ("a", 2), ("c", 1)] {
        node.request(7, create(name, partitions));
    }
    let mut described: Vec<(String, i32)> = Vec::new();
    let mut cursor: Option<(String, i32)> = None;
    for _ in 0..10 {
        let from = cursor.as_ref().map(|(name, partition)| (name.as_str(), *partition));
        let page = pages(&mut node, &[], 2, from);
        let found: Vec<_> = page
            .topics
            .iter()
            .flat_map(|t| t.partitions.iter().map(|p| (t.name.clone().unwrap(), p.partition_index)))
            .collect();
        assert!(found.len() <= 2);
        described.extend(found);
        cursor = page.next_cursor.map(|cursor| (cursor.topic_name, cursor.partition_index));
        if cursor.is_none() {
            break;
        }
    }
    let expected = [("a", 0), ("a", 1), ("b", 0), ("b", 1), ("b", 2), ("c", 0)];
    assert_eq!(described, expected.map(|(name, partition)| (String::from(name), partition)));
    let codes: Vec<_> = pages(&mut node, &["c", "x", "b/d"], 100, None)
        .topics
        .iter()
        .map(|topic| (topic.name.clone().unwrap(), topic.error_code))
        .collect();
    assert_eq!(codes, [("b/d".into(), 17), ("c".into(), 0), ("x".into(), 3)]);
    assert_eq!(pages(&mut node, &["a"], 100, Some(("z", 0))).topics[0].error_code, 42);
    assert_eq!(pages(&mut node, &["a"], 100, Some(("a", -1))).topics[0].error_code, 42);
}

#[test]
fn init_producer_id_validates_request() {
    let mut node = Node::new();
    let named = |id: &str| InitProducerIdRequest { transactional_id: Some(id.into()), ..init() };
    for version in 0..=5 {
        let code = |response| match response {
            ResponseBody::InitProducerId(response) => {
                assert!(encodes(&response, version));
                response.error_code
            }
            other => panic!("{other:?}"),
        };
        assert_eq!(code(node.request(version, init())), 0);
        assert_eq!(code(node.request(version, named(""))), 42);
        assert_eq!(code(node.request(version, InitProducerIdRequest { producer_id: 4, ..init() })), 42);
    }
}

#[test]
fn metadata_deduplicates_requested_topics() {
    let mut node = Node::with(&[("auto.create.topics.enable", "false")]);
    let names: Vec<String> = (0..20_000).map(|i| alloc::format!("t{}", i % 100)).collect();
    let names: Vec<&str> = names.iter().map(String::as_str).collect();
    assert_eq!(metadata(&mut node, 12, by_name(&names)).topics.len(), 100);
}
