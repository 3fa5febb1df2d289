//! Tests of authorization results that depend on the order of checks or on the request's handler.

use alloc::vec;
use alloc::vec::Vec;

use ottla_access::Principal;
use ottla_access::acl::{Operation, PatternType, Permission, ResourceType};
use ottla_protocol::ErrorCode::{self, InvalidRequest, TopicAuthorizationFailed, TransactionalIdAuthorizationFailed};
use ottla_protocol::ids::{ProducerEpoch, ProducerId, Sequence, Timestamp};
use ottla_protocol::messages::create_acls_request::AclCreation;
use ottla_protocol::messages::create_partitions_request::CreatePartitionsTopic;
use ottla_protocol::messages::create_topics_request::CreatableTopic;
use ottla_protocol::messages::{
    CreateAclsRequest, CreatePartitionsRequest, CreateTopicsRequest, FindCoordinatorRequest, JoinGroupRequest,
    ListGroupsRequest, ProduceRequest,
};
use ottla_protocol::records::{BatchBuilder, NewRecord, ProducerBatch, REGISTRY_CLIENT_ID, REGISTRY_PROTOCOL_TYPE};

use super::driver::TestNode;
use super::groups::{heartbeat, join_of, joined};
use super::{produce, produced};
use crate::config::STANDARD_AUTHORIZER;
use crate::interface::effect::Response;

/// Returns a node with the topics `open` and `closed`. The client's only permission is to write to `open`.
fn node() -> TestNode {
    let mut m = TestNode::with(&[("authorizer.class.name", STANDARD_AUTHORIZER), ("super.users", "User:ANONYMOUS")]);
    m.create_topic("open", 1, &[]);
    m.create_topic("closed", 1, &[]);
    allow(&mut m, Operation::Write, ResourceType::Topic, "open");
    m
}

/// Grants a permission to the client, which then sends the next requests.
pub(super) fn allow(m: &mut TestNode, operation: Operation, resource_type: ResourceType, name: &str) {
    let acl = AclCreation {
        resource_type: resource_type.code(),
        resource_name: name.into(),
        resource_pattern_type: PatternType::Literal.code(),
        principal: "User:ann".into(),
        host: "*".into(),
        operation: operation.code(),
        permission_type: Permission::Allow.code(),
        ..Default::default()
    };
    m.principal = Principal::anonymous();
    m.request(3, CreateAclsRequest { creations: vec![acl], ..Default::default() });
    m.principal = Principal::user("ann");
}

/// Builds a Produce request. Its batch is transactional if `producer` is set.
fn write(topic: &str, producer: Option<ProducerBatch>, transactional_id: Option<&str>) -> ProduceRequest {
    let mut batch = BatchBuilder::new().producer(producer).transactional(producer.is_some());
    batch.push(&NewRecord { timestamp: Timestamp::new(1_700_000_000_000), key: None, value: None, headers: &[] });
    let request = produce(-1, topic, vec![(0, batch.build())]);
    ProduceRequest { transactional_id: transactional_id.map(Into::into), ..request }
}

#[test]
fn transactional_id_is_checked_first_and_only_for_a_transactional_batch() {
    let mut m = node();
    let transactional = Some(ProducerBatch {
        id: ProducerId::new(1),
        epoch: ProducerEpoch::new(0),
        base_sequence: Some(Sequence::new(0)),
    });
    for (topic, producer, id, expected) in [
        ("closed", transactional, None, TransactionalIdAuthorizationFailed),
        ("open", transactional, None, TransactionalIdAuthorizationFailed),
        ("open", transactional, Some("denied"), TransactionalIdAuthorizationFailed),
        ("closed", None, Some("denied"), TopicAuthorizationFailed),
        ("open", None, Some("denied"), ErrorCode::None),
    ] {
        let code = produced(m.request(11, write(topic, producer, id)))[0].error_code;
        assert_eq!(code, expected.code(), "{topic} {producer:?} {id:?}");
    }
}

#[test]
fn denied_acks_0_produce_closes_the_connection_even_if_partly_written() {
    let mut m = node();
    for topics in [&["closed"][..], &["open", "closed"]] {
        let topic_data = topics.iter().flat_map(|topic| write(topic, None, None).topic_data).collect();
        let id = m.send(11, ProduceRequest { acks: 0, topic_data, ..Default::default() });
        assert!(matches!(m.take_response(id), Some(Response::Close(_))), "{topics:?}");
    }
    assert_eq!(produced(m.request(11, write("open", None, None)))[0].base_offset, 1);
}

/// As in Kafka, errors for duplicate and reserved names take precedence over authorization errors. Entries with such
/// names therefore reach the controller even if the client lacks permission.
#[test]
fn duplicate_and_reserved_names_change_nothing() {
    let mut m = node();
    let logs = m.disk.logs.len();
    let new = |name: &str| CreatableTopic {
        name: name.into(),
        num_partitions: 1,
        replication_factor: 1,
        ..Default::default()
    };
    let topics = ["twice", "twice", "__cluster_metadata", "once"].map(new).into();
    let response = m.call(7, CreateTopicsRequest { topics, timeout_ms: 1000, ..Default::default() });
    let codes: Vec<_> = response.topics.iter().map(|topic| topic.error_code).collect();
    assert_eq!(codes, [InvalidRequest, InvalidRequest, TopicAuthorizationFailed].map(ErrorCode::code));

    let grow =
        |name: &str| CreatePartitionsTopic { name: name.into(), count: 2, assignments: None, ..Default::default() };
    let topics = ["closed", "closed", "open"].map(grow).into();
    let response = m.call(3, CreatePartitionsRequest { topics, timeout_ms: 1000, ..Default::default() });
    let codes: Vec<_> = response.results.iter().map(|topic| topic.error_code).collect();
    assert_eq!(codes, [InvalidRequest, TopicAuthorizationFailed].map(ErrorCode::code));
    assert_eq!(m.disk.logs.len(), logs);
}

#[test]
fn registry_sees_a_group_as_another_registry_only_if_a_member_may_write_its_topic() {
    let listed = |m: &mut TestNode| {
        m.principal = Principal::anonymous();
        [REGISTRY_CLIENT_ID, "test"].map(|client_id| {
            m.client_id = client_id;
            m.call(4, ListGroupsRequest::default()).groups.len()
        })
    };
    let mut m = node();
    allow(&mut m, Operation::Read, ResourceType::Group, "readers");
    m.request(4, FindCoordinatorRequest { coordinator_keys: vec!["readers".into()], ..Default::default() });
    let join = |id| JoinGroupRequest { protocol_type: REGISTRY_PROTOCOL_TYPE.into(), ..join_of(id) };
    let member_id = joined(m.request(6, join(""))).member_id;
    m.send(6, join(&member_id));
    m.advance(3000);
    assert_eq!(listed(&mut m), [0, 1]);
    allow(&mut m, Operation::Write, ResourceType::Topic, "_schemas");
    heartbeat(&mut m, &member_id, 1);
    assert_eq!(listed(&mut m), [1, 1]);
}
