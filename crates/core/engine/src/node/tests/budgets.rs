//! Floods of each kind of client state. The members of groups are in `group_memory`.

use alloc::string::{String, ToString as _};
use alloc::vec::Vec;
use alloc::{format, vec};

use ottla_extension::problem::NodeProblem;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{ProducerEpoch, ProducerId, Sequence, Timestamp};
use ottla_protocol::messages::add_partitions_to_txn_request::AddPartitionsToTxnTopic;
use ottla_protocol::messages::alter_client_quotas_request::{EntityData, EntryData, OpData};
use ottla_protocol::messages::alter_user_scram_credentials_request::{
    ScramCredentialDeletion, ScramCredentialUpsertion,
};
use ottla_protocol::messages::create_acls_request::AclCreation;
use ottla_protocol::messages::create_partitions_request::CreatePartitionsTopic;
use ottla_protocol::messages::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use ottla_protocol::messages::delete_acls_request::DeleteAclsFilter;
use ottla_protocol::messages::describe_configs_request::DescribeConfigsResource;
use ottla_protocol::messages::share_fetch_request::{FetchPartition, FetchTopic};
use ottla_protocol::messages::{
    AddPartitionsToTxnRequest, AlterClientQuotasRequest, AlterUserScramCredentialsRequest, CreateAclsRequest,
    CreatePartitionsRequest, CreateTopicsRequest, DeleteAclsRequest, DescribeConfigsRequest, EndTxnRequest,
    FetchRequest, FindCoordinatorRequest, InitProducerIdRequest, RequestBody, ShareFetchRequest,
};
use ottla_protocol::records::{BatchBuilder, Compression, NewRecord, ProducerBatch};
use ottla_storage_api::memory::{STATE_MAX_BYTES, StateKind};

use super::driver::{TestNode, batch};
use super::groups::{code, code_of, commit_of, committed, delete};
use super::share_groups::first_error;
use super::{fetch, fetched, partitions, produce, produced};
use crate::config::STANDARD_AUTHORIZER;
use crate::metadata::tests::driver::alter_config_request;

/// Starts a node that has a pool of 1 MiB.
fn test_node() -> TestNode {
    let mut m = TestNode::with(&[
        (STATE_MAX_BYTES, "1048576"),
        ("ottla.backup.interval.ms", "0"),
        ("offsets.topic.num.partitions", "2"),
        ("transaction.state.log.num.partitions", "2"),
        ("transactional.id.expiration.ms", "100000"),
        ("transaction.max.timeout.ms", "5000"),
        ("log.retention.check.interval.ms", "1000"),
        ("authorizer.class.name", STANDARD_AUTHORIZER),
        ("super.users", "User:ANONYMOUS"),
    ]);
    m.create_topic("orders", 1, &[]);
    for key_type in [0, 1] {
        m.request(4, FindCoordinatorRequest { key_type, coordinator_keys: vec!["any".into()], ..Default::default() });
    }
    m.switch_client("leaky", 1);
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
    // ACLs, users and quotas have an allowance of their own.
    let max_kib = if kind == StateKind::Configs { 830 } else { 768 };
    assert!(report.usage.total_bytes <= max_kib * 1024, "{report}");
    assert!(report.to_string().ends_with("the clients at 10.0.0.1 (such as leaky)"), "{report}");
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
    let m = &mut test_node();
    flood(m, kind, |m, id| write(m, id, 0) == retry);
    assert_eq!(write(m, 0, 0), Ok(0), "a duplicate");
    assert!(write(m, 0, 1).is_ok());

    // Only the second batch of this producer finds memory.
    assert_eq!(write(m, 5000, 0), retry);
    m.switch_client("billing", 2);
    assert_eq!(write(m, 5000, 1), retry);
    m.switch_client("leaky", 1);
    assert!(write(m, 5000, 0).unwrap() < write(m, 5000, 1).unwrap());

    let before = used_bytes(m, kind);
    m.restart();
    assert_eq!(used_bytes(m, kind), before);
    m.delete_topic("orders");
    assert_eq!(used_bytes(m, kind), 0);
}

/// Returns a producer id that the node has assigned.
fn new_producer(m: &mut TestNode) -> i64 {
    m.call(4, InitProducerIdRequest { transactional_id: None, ..Default::default() }).producer_id
}

#[test]
fn a_running_producer_writes_to_any_partition_although_its_client_is_rejected() {
    for first_flood_id in [10, 1 << 40] {
        let m = &mut test_node();
        m.create_topic("other", 1, &[]);
        // Ids up to 6000 are assigned. The flood may have lower ones than the running producers, or invented ones.
        while new_producer(m) < 5000 {}
        let write_to_other = |m: &mut TestNode, id| {
            let base_sequence = Some(Sequence::new(0));
            let producer = ProducerBatch { id: ProducerId::new(id), epoch: ProducerEpoch::new(0), base_sequence };
            code(produced(m.request(9, produce(1, "other", vec![(0, batch(&["x"], Some(producer)))])))[0].error_code)
        };
        assert_eq!([write_to_other(m, 5), write_to_other(m, 5005)], [ErrorCode::None; 2]);

        flood(m, StateKind::ProducerIds, |m, number| write(m, first_flood_id + number, 0).is_err());

        // Producer 5004 has not written anything yet.
        assert!([5, 5004, 5005].iter().all(|id| write(m, *id, 0).is_ok()), "{first_flood_id}");
        assert_eq!(write(m, 5999, 0), Err(ErrorCode::NotEnoughReplicas));
    }
}

#[test]
fn producers_that_fill_the_pool_are_checked_for_expiry_at_once() {
    let kind = StateKind::ProducerIds;
    let m = &mut test_node();
    m.configure_brokers(STATE_MAX_BYTES, "4194304");
    (0..3300).for_each(|id| assert_eq!(write(m, id, 0), Ok(id)));
    m.configure_brokers("producer.id.expiration.ms", "1");
    m.advance(10);
    assert!(used_bytes(m, kind) > 1 << 20);
    m.configure_brokers(STATE_MAX_BYTES, "1048576");
    assert!(used_bytes(m, kind) < 1 << 20);
}

/// A transactional producer without KIP-890, whose epoch stays the same across transactions.
struct Writer {
    id: String,
    producer_id: i64,
    epoch: i16,
}

impl Writer {
    fn init(m: &mut TestNode, id: String) -> Self {
        let request = InitProducerIdRequest {
            transactional_id: Some(id.clone()),
            transaction_timeout_ms: 5000,
            ..Default::default()
        };
        let response = m.call(4, request);
        assert_eq!(response.error_code, 0, "{id}");
        Self { id, producer_id: response.producer_id, epoch: response.producer_epoch }
    }

    fn begin(&self, m: &mut TestNode) -> ErrorCode {
        let topic = AddPartitionsToTxnTopic { name: "orders".into(), partitions: vec![0], ..Default::default() };
        let request = AddPartitionsToTxnRequest {
            v3_and_below_transactional_id: self.id.clone(),
            v3_and_below_producer_id: self.producer_id,
            v3_and_below_producer_epoch: self.epoch,
            v3_and_below_topics: vec![topic],
            ..Default::default()
        };
        first_error(&m.request(3, request))
    }

    fn commit(&self, m: &mut TestNode) -> ErrorCode {
        let request = EndTxnRequest {
            transactional_id: self.id.clone(),
            producer_id: self.producer_id,
            producer_epoch: self.epoch,
            committed: true,
            ..Default::default()
        };
        code(m.call(3, request).error_code)
    }

    fn transact(self, m: &mut TestNode) -> Self {
        assert_eq!([self.begin(m), self.commit(m)], [ErrorCode::None; 2], "{}", self.id);
        self
    }
}

#[test]
fn a_job_with_one_id_per_checkpoint_runs_forever_and_displaces_no_id_in_use() {
    let m = &mut test_node();
    let checkpoint = |m: &mut TestNode, job: &str, number: i32| {
        m.advance(10);
        Writer::init(m, format!("{job}-0-{number}")).transact(m)
    };
    let stopped: Vec<_> = (0..100).map(|number| checkpoint(m, "stopped", number)).collect();
    let idle = Writer::init(m, "idle-7".into());
    // This id looks like the oldest of the running job.
    let reused = Writer::init(m, "running-0-00".into()).transact(m).transact(m);

    // The ids and their producers would take four times the pool.
    let mut running = Vec::new();
    for number in 0..3000 {
        running.push(checkpoint(m, "running", number));
        if number == 1500 {
            // This also sets the clock back.
            m.restart();
        }
    }
    assert_eq!(m.node.problems().count(), 0);

    // A job recovers by committing its last checkpoint again.
    assert_eq!([&stopped[99], &running[2999]].map(|writer| writer.commit(m)), [ErrorCode::None; 2]);
    assert_eq!(running[0].commit(m), ErrorCode::InvalidProducerIdMapping);
    assert_eq!([&idle, &reused].map(|writer| writer.begin(m)), [ErrorCode::None; 2]);
}

#[test]
fn disposable_ids_give_way_to_other_state_but_open_transactions_do_not() {
    let m = &mut test_node();
    let open = Writer::init(m, "job-0".into());
    assert_eq!(open.begin(m), ErrorCode::None);
    (1..400).for_each(|number| drop(Writer::init(m, format!("job-{number}"))));
    assert!(used_bytes(m, StateKind::TransactionalIds) > 400_000);

    flood(m, StateKind::Offsets, |m, number| {
        code_of(&m.request(8, commit_of(&format!("{number}"), 1))) != ErrorCode::None
    });
    assert!(used_bytes(m, StateKind::TransactionalIds) < 30_000);
    assert_eq!(open.commit(m), ErrorCode::None);

    // The same client's job goes on in a pool that is nearly full.
    (400..1000).for_each(|number| drop(Writer::init(m, format!("job-{number}"))));
}

#[test]
fn an_operator_can_act_in_a_pool_that_is_overfull() {
    let m = &mut test_node();
    m.configure_brokers(STATE_MAX_BYTES, "8388608");
    let send = |m: &mut TestNode, (version, body): (i16, RequestBody)| first_error(&m.request(version, body));
    (0..300).for_each(|number| assert_eq!(send(m, group_config(&format!("{number:0999}"), false)), ErrorCode::None));
    m.configure_brokers(STATE_MAX_BYTES, "1048576");
    assert!(used_bytes(m, StateKind::Configs) > 1 << 20);

    assert_eq!(send(m, group_config("more", false)), ErrorCode::PolicyViolation);
    assert_eq!([acl, user, quota].map(|request| send(m, request("ann", false))), [ErrorCode::None; 3]);
    m.configure_topic("orders", "retention.ms", "1000");
}

#[test]
fn describe_configs_shows_the_limits_that_follow_the_memory() {
    let mut m = TestNode::with(&[("ottla.memory.max.bytes", "268435456"), ("log.cleaner.dedupe.buffer.size", "77")]);
    m.create_topic("orders", 1, &[]);
    let mut describe = |resource_type, name: &str, key: &str| {
        let resource = DescribeConfigsResource {
            resource_type,
            resource_name: name.into(),
            configuration_keys: Some(vec![key.into()]),
            ..Default::default()
        };
        let response = m.call(4, DescribeConfigsRequest { resources: vec![resource], ..Default::default() });
        response.results[0].configs[0].value.clone().unwrap()
    };

    assert_eq!(describe(4, "1", "socket.request.max.bytes"), (48 << 20).to_string());
    assert_eq!(describe(4, "1", STATE_MAX_BYTES), (128 << 20).to_string());
    assert_eq!(describe(4, "1", "log.cleaner.dedupe.buffer.size"), "77");
    assert_eq!(describe(2, "orders", "max.decompressed.message.bytes"), (32 << 20).to_string());
}

#[test]
fn transactional_id_flood_spares_existing_ids_and_other_clients() {
    let kind = StateKind::TransactionalIds;
    let m = &mut test_node();
    flood(m, kind, |m, number| init(m, &format!("{number}-id")) == ErrorCode::CoordinatorNotAvailable);
    assert_eq!(init(m, "1-id"), ErrorCode::None);
    m.switch_client("billing", 2);
    assert_eq!(init(m, "payments"), ErrorCode::None);
    m.restart();
    assert_eq!(m.node.problems().count(), 1);
    m.advance(101_000);
    assert_eq!(used_bytes(m, kind), 0);
}

#[test]
fn offset_flood_spares_existing_groups_and_other_clients() {
    let kind = StateKind::Offsets;
    let m = &mut test_node();
    let commit = |m: &mut TestNode, group: &str, offset| code_of(&m.request(8, commit_of(group, offset)));
    flood(m, kind, |m, number| commit(m, &format!("group-{number}"), 1) == ErrorCode::CoordinatorNotAvailable);
    let before = used_bytes(m, kind);
    assert_eq!(commit(m, "group-0", 2), ErrorCode::None);
    m.switch_client("billing", 2);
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
    let offsets: Vec<_> = (0..20).map(|partition| (partition, 0)).collect();
    flood(&mut test_node(), kind, |m, _| {
        let response = fetched(m.request(12, FetchRequest { session_epoch: 0, ..fetch(0, 0, "orders", &offsets) }));
        assert_eq!(partitions(&response).len(), 20);
        response.session_id == 0
    });
}

#[test]
fn topic_flood_spares_other_clients() {
    let kind = StateKind::Partitions;
    let m = &mut test_node();
    flood(m, kind, |m, number| {
        let name = format!("topic-{number}");
        let topics = vec![CreatableTopic { name, num_partitions: 1, replication_factor: 1, ..Default::default() }];
        let response = m.call(7, CreateTopicsRequest { topics, ..Default::default() });
        code(response.topics[0].error_code) == ErrorCode::PolicyViolation
    });
    for (host, expected) in [(1, ErrorCode::PolicyViolation), (2, ErrorCode::None)] {
        m.switch_client("admin", host);
        let topics =
            vec![CreatePartitionsTopic { name: "orders".into(), count: 3, assignments: None, ..Default::default() }];
        let response = m.call(3, CreatePartitionsRequest { topics, ..Default::default() });
        assert_eq!(code(response.results[0].error_code), expected);
    }
}

#[test]
fn share_session_flood_spares_existing_sessions_and_other_clients() {
    let kind = StateKind::ShareSessions;
    let m = &mut test_node();
    m.configure_brokers(STATE_MAX_BYTES, "8388608");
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
    m.switch_client("billing", 2);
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
            salted_password: alloc::vec![0; 32].into(),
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
        let m = &mut test_node();
        let send = |m: &mut TestNode, number: i64, is_removal| {
            let (version, body) = request(&format!("{number:0999}"), is_removal);
            first_error(&m.request(version, body))
        };
        flood(m, kind, |m, number| send(m, number, false) == ErrorCode::PolicyViolation);
        let before = used_bytes(m, kind);
        assert_eq!(send(m, 0, false), ErrorCode::None);
        m.switch_client("admin", 2);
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
    let m = &mut test_node();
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

    // The operator may be the same client as the flood.
    let (version, body) = acl("orders", false);
    assert_eq!(first_error(&m.request(version, body)), ErrorCode::None);
    m.configure_topic("orders", "retention.ms", "1000");
}

#[test]
fn batch_may_expand_to_a_share_of_the_memory_unless_its_topic_sets_a_limit() {
    let mut m = TestNode::with(&[("ottla.memory.max.bytes", "67108864")]);
    m.create_topic("default", 1, &[]);
    m.create_topic("large", 1, &[("max.decompressed.message.bytes", "10000000")]);
    let mut write = |topic, value_bytes| {
        let mut builder = BatchBuilder::new().compression(Compression::Zstd, None);
        let timestamp = Timestamp::new(1_700_000_000_000);
        builder.push(&NewRecord { timestamp, key: None, value: Some(&vec![0; value_bytes]), headers: &[] });
        code(produced(m.request(9, produce(1, topic, vec![(0, builder.build())])))[0].error_code)
    };
    assert_eq!(write("default", 8_000_000), ErrorCode::None);
    assert_eq!(write("default", 9_000_000), ErrorCode::MessageTooLarge);
    assert_eq!(write("large", 9_000_000), ErrorCode::None);
}
