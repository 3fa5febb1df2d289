//! Floods of each kind of client state. The members of groups are in `group_memory`.

use alloc::string::ToString as _;
use alloc::vec::Vec;
use alloc::{format, vec};

use ottla_protocol::ErrorCode;
use ottla_protocol::extension::problem::NodeProblem;
use ottla_protocol::ids::{ProducerEpoch, ProducerId, Sequence, Timestamp};
use ottla_protocol::messages::alter_client_quotas_request::{EntityData, EntryData, OpData};
use ottla_protocol::messages::alter_user_scram_credentials_request::{
    ScramCredentialDeletion, ScramCredentialUpsertion,
};
use ottla_protocol::messages::create_acls_request::AclCreation;
use ottla_protocol::messages::create_partitions_request::CreatePartitionsTopic;
use ottla_protocol::messages::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use ottla_protocol::messages::delete_acls_request::DeleteAclsFilter;
use ottla_protocol::messages::share_fetch_request::{FetchPartition, FetchTopic};
use ottla_protocol::messages::{
    AlterClientQuotasRequest, AlterUserScramCredentialsRequest, CreateAclsRequest, CreatePartitionsRequest,
    CreateTopicsRequest, DeleteAclsRequest, FetchRequest, FindCoordinatorRequest, InitProducerIdRequest, RequestBody,
    ShareFetchRequest,
};
use ottla_protocol::records::{BatchBuilder, Compression, NewRecord, ProducerBatch};

use super::driver::{TestNode, batch};
use super::groups::{code, code_of, commit_of, committed, delete};
use super::share_groups::first_error;
use super::{fetch, fetched, partitions, produce, produced};
use crate::config::{STANDARD_AUTHORIZER, StateKind};
use crate::metadata::tests::driver::alter_config_request;

/// Starts a node that has 1 MiB for `kind`.
fn test_node(kind: StateKind) -> TestNode {
    let mut m = TestNode::with(&[
        (kind.property(), "1048576"),
        ("offsets.topic.num.partitions", "2"),
        ("transaction.state.log.num.partitions", "2"),
        ("transactional.id.expiration.ms", "1000"),
        ("authorizer.class.name", STANDARD_AUTHORIZER),
        ("super.users", "User:ANONYMOUS"),
    ]);
    m.create_topic("orders", 1, &[]);
    for key_type in [0, 1] {
        m.request(4, FindCoordinatorRequest { key_type, coordinator_keys: vec!["any".into()], ..Default::default() });
    }
    m.client_id = "leaky";
    m
}

fn used_bytes(m: &TestNode, kind: StateKind) -> u64 {
    m.node.budgets().find(|it| it.usage.kind == kind).unwrap().usage.used_bytes
}

/// Creates numbered items until `is_rejected` holds, and checks the node's report.
fn flood(m: &mut TestNode, kind: StateKind, is_rejected: impl Fn(&mut TestNode, i64) -> bool) {
    assert_eq!(m.node.problems().count(), 0);
    assert!((0..3000).any(|number| is_rejected(m, number)));
    let problems: Vec<_> = m.node.problems().collect();
    let [NodeProblem::MemoryBudget(problem)] = &problems[..] else { panic!("{problems:?}") };
    let report = m.node.budgets().find(|report| report.usage.kind.name() == problem.state).unwrap();
    assert_eq!((report.usage.kind, report.rejections), (kind, 1));
    assert!(report.usage.used_bytes <= 768 * 1024, "{report}");
    assert!(report.to_string().ends_with("client leaky of User:ANONYMOUS at 127.0.0.1"), "{report}");
}

/// Writes one record, and returns its offset.
fn write(m: &mut TestNode, id: i64, sequence: i32) -> Result<i64, ErrorCode> {
    let base_sequence = Some(Sequence::new(sequence));
    let producer = ProducerBatch { id: ProducerId::new(id), epoch: ProducerEpoch::new(0), base_sequence };
    let response = &produced(m.request(9, produce(1, "orders", vec![(0, batch(&["x"], Some(producer)))])))[0];
    if response.error_code == 0 { Ok(response.base_offset) } else { Err(code(response.error_code)) }
}

fn init(m: &mut TestNode, id: &str) -> ErrorCode {
    let request =
        InitProducerIdRequest { transactional_id: Some(id.into()), transaction_timeout_ms: 1000, ..Default::default() };
    code(m.call(4, request).error_code)
}

#[test]
fn producer_flood_keeps_known_producers_idempotent_and_new_ones_in_order() {
    let kind = StateKind::ProducerIds;
    let retry = Err(ErrorCode::NotEnoughReplicas);
    let m = &mut test_node(kind);
    flood(m, kind, |m, id| write(m, id, 0) == retry);
    assert_eq!(write(m, 0, 0), Ok(0), "a duplicate");
    assert!(write(m, 0, 1).is_ok());
    assert_eq!(init(m, "new"), ErrorCode::CoordinatorNotAvailable);

    // Only the second batch of this producer finds memory.
    assert_eq!(write(m, 5000, 0), retry);
    m.client_id = "billing";
    assert_eq!(write(m, 5000, 1), retry);
    m.client_id = "leaky";
    assert!(write(m, 5000, 0).unwrap() < write(m, 5000, 1).unwrap());

    let before = used_bytes(m, kind);
    m.restart();
    assert_eq!(used_bytes(m, kind), before);
    m.delete_topic("orders");
    assert_eq!(used_bytes(m, kind), 0);
}

#[test]
fn producers_above_their_budget_are_checked_for_expiry_at_once() {
    let kind = StateKind::ProducerIds;
    let m = &mut test_node(kind);
    m.configure_brokers(kind.property(), "2097152");
    (0..3300).for_each(|id| assert_eq!(write(m, id, 0), Ok(id)));
    m.configure_brokers("producer.id.expiration.ms", "1");
    m.advance(10);
    assert!(used_bytes(m, kind) > 1 << 20);
    m.configure_brokers(kind.property(), "1048576");
    assert!(used_bytes(m, kind) < 1 << 20);
}

#[test]
fn transactional_id_flood_spares_existing_ids_and_other_clients() {
    let kind = StateKind::TransactionalIds;
    let m = &mut test_node(kind);
    flood(m, kind, |m, number| init(m, &format!("id-{number}")) == ErrorCode::CoordinatorNotAvailable);
    assert_eq!(init(m, "id-1"), ErrorCode::None);
    m.client_id = "billing";
    assert_eq!(init(m, "payments"), ErrorCode::None);
    m.restart();
    assert_eq!(m.node.problems().count(), 1);
    m.advance(2000);
    assert_eq!(used_bytes(m, kind), 0);
}

#[test]
fn offset_flood_spares_existing_groups_and_other_clients() {
    let kind = StateKind::Offsets;
    let m = &mut test_node(kind);
    let commit = |m: &mut TestNode, group: &str, offset| code_of(&m.request(8, commit_of(group, offset)));
    flood(m, kind, |m, number| commit(m, &format!("group-{number}"), 1) == ErrorCode::CoordinatorNotAvailable);
    let before = used_bytes(m, kind);
    assert_eq!(commit(m, "group-0", 2), ErrorCode::None);
    m.client_id = "billing";
    assert_eq!(commit(m, "readers", 1), ErrorCode::None);
    delete(m, &["readers"]);
    assert_eq!(used_bytes(m, kind), before);
    m.restart();
    assert_eq!((used_bytes(m, kind), committed(m, "group-0")), (before, Ok(2)));
    m.delete_topic("orders");
    assert_eq!(used_bytes(m, kind), 0);
}

#[test]
fn session_flood_is_served_without_sessions() {
    let kind = StateKind::FetchSessions;
    let offsets: Vec<_> = (0..100).map(|partition| (partition, 0)).collect();
    flood(&mut test_node(kind), kind, |m, _| {
        let response = fetched(m.request(12, FetchRequest { session_epoch: 0, ..fetch(0, 0, "orders", &offsets) }));
        assert_eq!(partitions(&response).len(), 100);
        response.session_id == 0
    });
}

#[test]
fn topic_flood_spares_other_clients() {
    let kind = StateKind::Partitions;
    let m = &mut test_node(kind);
    flood(m, kind, |m, number| {
        let name = format!("topic-{number}");
        let topics = vec![CreatableTopic { name, num_partitions: 1, replication_factor: 1, ..Default::default() }];
        let response = m.call(7, CreateTopicsRequest { topics, ..Default::default() });
        code(response.topics[0].error_code) == ErrorCode::PolicyViolation
    });
    for (client_id, expected) in [("leaky", ErrorCode::PolicyViolation), ("admin", ErrorCode::None)] {
        m.client_id = client_id;
        let topics =
            vec![CreatePartitionsTopic { name: "orders".into(), count: 3, assignments: None, ..Default::default() }];
        let response = m.call(3, CreatePartitionsRequest { topics, ..Default::default() });
        assert_eq!(code(response.results[0].error_code), expected);
    }
}

#[test]
fn share_session_flood_spares_existing_sessions_and_other_clients() {
    let kind = StateKind::ShareSessions;
    let m = &mut test_node(kind);
    let topic_id = m.log_id("orders", 0).topic_id;
    let fetch = |m: &mut TestNode, member: i64, share_session_epoch| {
        let partitions = (0..10).map(|partition_index| FetchPartition { partition_index, ..Default::default() });
        let request = ShareFetchRequest {
            group_id: Some("workers".into()),
            member_id: Some(member.to_string()),
            share_session_epoch,
            topics: vec![FetchTopic { topic_id, partitions: partitions.collect(), ..Default::default() }],
            ..Default::default()
        };
        let id = m.send(1, request);
        m.advance(1);
        first_error(&m.response(id))
    };
    flood(m, kind, |m, member| fetch(m, member, 0) == ErrorCode::ShareSessionLimitReached);
    let before = used_bytes(m, kind);
    assert_eq!([fetch(m, 0, 1), fetch(m, 1, 0)], [ErrorCode::None; 2]);
    m.client_id = "billing";
    assert_eq!([fetch(m, 5000, 0), fetch(m, 5000, -1)], [ErrorCode::None; 2]);
    assert_eq!(used_bytes(m, kind), before);
}

/// Returns the version and the body of a request that adds the entry `name`, or that removes it.
type ConfigRequest = fn(&str, bool) -> (i16, RequestBody);

fn group_config(name: &str, is_removal: bool) -> (i16, RequestBody) {
    let value = (!is_removal).then_some("50000");
    (1, alter_config_request(32, name, "consumer.session.timeout.ms", value).into())
}

fn acl(name: &str, is_removal: bool) -> (i16, RequestBody) {
    let any = DeleteAclsFilter {
        resource_type_filter: 1,
        pattern_type_filter: 1,
        principal_filter: None,
        host_filter: None,
        operation: 1,
        permission_type: 1,
        ..Default::default()
    };
    if is_removal {
        let filters = vec![DeleteAclsFilter { resource_name_filter: Some(name.into()), ..any }];
        return (3, DeleteAclsRequest { filters, ..Default::default() }.into());
    }
    let creation = AclCreation {
        resource_type: 2,
        resource_name: name.into(),
        resource_pattern_type: 3,
        principal: "User:ann".into(),
        host: "*".into(),
        operation: 3,
        permission_type: 3,
        ..Default::default()
    };
    (3, CreateAclsRequest { creations: vec![creation], ..Default::default() }.into())
}

fn user(name: &str, is_removal: bool) -> (i16, RequestBody) {
    let mut request = AlterUserScramCredentialsRequest::default();
    if is_removal {
        request.deletions.push(ScramCredentialDeletion { name: name.into(), mechanism: 1, ..Default::default() });
    } else {
        request.upsertions.push(ScramCredentialUpsertion {
            name: name.into(),
            mechanism: 1,
            iterations: 4096,
            salt: "salt".into(),
            salted_password: "salted".into(),
            ..Default::default()
        });
    }
    (0, request.into())
}

fn quota(name: &str, remove: bool) -> (i16, RequestBody) {
    let entity = vec![EntityData { entity_type: "user".into(), entity_name: Some(name.into()), ..Default::default() }];
    let ops = vec![OpData { key: "producer_byte_rate".into(), value: 1000.0, remove, ..Default::default() }];
    let entries = vec![EntryData { entity, ops, ..Default::default() }];
    (1, AlterClientQuotasRequest { entries, ..Default::default() }.into())
}

#[test]
fn floods_of_configs_acls_users_and_quotas_spare_existing_entries_and_other_clients() {
    let kind = StateKind::Configs;
    for request in [group_config, acl, user, quota] as [ConfigRequest; 4] {
        let m = &mut test_node(kind);
        let send = |m: &mut TestNode, number: i64, is_removal| {
            let (version, body) = request(&format!("{number:0999}"), is_removal);
            first_error(&m.request(version, body))
        };
        flood(m, kind, |m, number| send(m, number, false) == ErrorCode::PolicyViolation);
        let before = used_bytes(m, kind);
        assert_eq!(send(m, 0, false), ErrorCode::None);
        m.client_id = "admin";
        assert_eq!([send(m, 5000, false), send(m, 5000, true)], [ErrorCode::None; 2]);
        assert_eq!(used_bytes(m, kind), before);
        m.restart();
        assert_eq!(used_bytes(m, kind), before);
        m.configure_topic("orders", "retention.ms", "1000");
        m.delete_topic("orders");
        assert_eq!(used_bytes(m, kind), before);
    }
}

#[test]
fn a_flood_of_topics_with_configs_leaves_room_for_an_acl() {
    let kind = StateKind::Configs;
    let m = &mut test_node(kind);
    let create = |m: &mut TestNode, name: &str, configs| {
        let topic = CreatableTopic {
            name: name.into(),
            num_partitions: 1,
            replication_factor: 1,
            configs,
            ..Default::default()
        };
        first_error(&m.request(7, CreateTopicsRequest { topics: vec![topic], timeout_ms: 1000, ..Default::default() }))
    };
    let config = CreatableTopicConfig {
        name: "leader.replication.throttled.replicas".into(),
        value: Some(["0:1"; 5000].join(",")),
        ..Default::default()
    };

    flood(m, kind, |m, number| create(m, &format!("t{number}"), vec![config.clone()]) == ErrorCode::PolicyViolation);
    assert_eq!(create(m, "plain", vec![]), ErrorCode::None);

    m.client_id = "admin";
    let (version, body) = acl("orders", false);
    assert_eq!(first_error(&m.request(version, body)), ErrorCode::None);
}

#[test]
fn batch_may_expand_to_a_share_of_the_memory_unless_its_topic_sets_a_limit() {
    let mut m = TestNode::with(&[("ottla.memory.max.bytes", "67108864")]);
    m.create_topic("default", 1, &[]);
    m.create_topic("large", 1, &[("max.decompressed.message.bytes", "8000000")]);
    let mut write = |topic, value_bytes| {
        let mut builder = BatchBuilder::new().compression(Compression::Zstd, None);
        let timestamp = Timestamp::new(1_700_000_000_000);
        builder.push(&NewRecord { timestamp, key: None, value: Some(&vec![0; value_bytes]), headers: &[] });
        code(produced(m.request(9, produce(1, topic, vec![(0, builder.build())])))[0].error_code)
    };
    assert_eq!(write("default", 4_000_000), ErrorCode::None);
    assert_eq!(write("default", 5_000_000), ErrorCode::MessageTooLarge);
    assert_eq!(write("large", 5_000_000), ErrorCode::None);
}
