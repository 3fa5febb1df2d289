//! No admin request can make an internal topic lose records.

use alloc::vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::messages::alter_configs_request::AlterConfigsResource;
use ottla_protocol::messages::create_partitions_request::CreatePartitionsTopic;
use ottla_protocol::messages::create_topics_request::CreatableTopicConfig;
use ottla_protocol::messages::delete_records_request::{DeleteRecordsPartition, DeleteRecordsTopic};
use ottla_protocol::messages::{
    AlterConfigsRequest, CreatePartitionsRequest, DeleteRecordsRequest, DeleteTopicsRequest,
};

use super::create;
use super::driver::{Node, alter_config_request};

const COMPACTED: [&str; 3] = ["__consumer_offsets", "__transaction_state", "_schemas"];
const UNCOMPACTED: [&str; 2] = ["__share_group_state", "__remote_log_metadata"];

fn topics() -> impl Iterator<Item = &'static str> {
    COMPACTED.into_iter().chain(UNCOMPACTED)
}

fn node_with(topic: &str) -> Node {
    let mut node = Node::new();
    assert_eq!(node.call(7, create(topic, 1)).topics[0].error_code, 0);
    node
}

#[test]
fn harmful_configs_are_rejected_at_creation_and_later() {
    let invalid = ErrorCode::InvalidConfig.code();
    for topic in topics() {
        let mut harmful = vec![("cleanup.policy", "compact,delete"), ("remote.storage.enable", "true")];
        if COMPACTED.contains(&topic) {
            harmful.push(("cleanup.policy", "delete"));
        } else {
            harmful.extend([("cleanup.policy", "compact"), ("retention.ms", "1"), ("retention.bytes", "1")]);
        }
        let mut empty = Node::new();
        let mut node = node_with(topic);
        for (name, value) in harmful {
            let mut request = create(topic, 1);
            request.topics[0].configs =
                vec![CreatableTopicConfig { name: name.into(), value: Some(value.into()), ..Default::default() }];
            assert_eq!(empty.call(7, request).topics[0].error_code, invalid, "{topic} {name}");
            assert_eq!(node.alter_topic_config(topic, name, Some(value)), invalid, "{topic} {name}");
        }
        let resources =
            vec![AlterConfigsResource { resource_type: 2, resource_name: topic.into(), ..Default::default() }];
        let drop_all = AlterConfigsRequest { resources, ..Default::default() };
        assert_eq!(node.call(2, drop_all).responses[0].error_code, invalid, "{topic}");
        for (name, value) in [("segment.bytes", "2000000"), ("leader.replication.throttled.replicas", "*")] {
            assert_eq!(node.alter_topic_config(topic, name, Some(value)), 0, "{topic} {name}");
        }
    }
}

#[test]
fn broker_defaults_remove_no_records() {
    let defaults = [("log.retention.ms", "1"), ("log.retention.bytes", "1"), ("log.cleanup.policy", "compact,delete")];
    for topic in topics() {
        for broker in ["", "1"] {
            let mut node = node_with(topic);
            for (name, value) in defaults {
                assert_eq!(node.call(1, alter_config_request(4, broker, name, Some(value))).responses[0].error_code, 0);
            }
            let log = node.topic_config(node.image().topics.by_name(topic).unwrap().id).log;
            assert_eq!((log.retention_ms, log.retention_bytes), (None, None), "{topic}");
            assert_eq!(log.cleanup_policy.compact, COMPACTED.contains(&topic), "{topic}");
        }
    }
}

#[test]
fn trimming_resizing_and_deletion_are_rejected() {
    for topic in topics() {
        let mut node = node_with(topic);
        let partitions = vec![DeleteRecordsPartition { offset: -1, ..Default::default() }];
        let topics = vec![DeleteRecordsTopic { name: topic.into(), partitions, ..Default::default() }];
        let trimmed = node.call(2, DeleteRecordsRequest { topics, ..Default::default() });
        let expected = if topic == "_schemas" { ErrorCode::PolicyViolation } else { ErrorCode::InvalidTopicException };
        assert_eq!(trimmed.topics[0].partitions[0].error_code, expected.code(), "{topic}");

        let topics =
            vec![CreatePartitionsTopic { name: topic.into(), count: 2, assignments: None, ..Default::default() }];
        let resized = node.call(3, CreatePartitionsRequest { topics, ..Default::default() });
        assert_eq!(resized.results[0].error_code, ErrorCode::InvalidPartitions.code(), "{topic}");

        let deleted = node.call(5, DeleteTopicsRequest { topic_names: vec![topic.into()], ..Default::default() });
        assert_eq!(deleted.responses[0].error_code, ErrorCode::TopicDeletionDisabled.code(), "{topic}");
    }
    assert_eq!(Node::new().call(7, create("_schemas", 2)).topics[0].error_code, ErrorCode::InvalidPartitions.code());
}
