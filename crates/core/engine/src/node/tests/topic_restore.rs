//! Tests of a topic that is being restored into a running cluster.

use alloc::string::ToString as _;
use alloc::vec;
use alloc::vec::Vec;

use ottla_access::acl::{CLUSTER_NAME, Operation, ResourceType};
use ottla_extension::problem::NodeProblem;
use ottla_extension::tags::PREVIOUS_END_TAG;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LeaderEpoch, Offset};
use ottla_protocol::messages::create_partitions_request::CreatePartitionsTopic;
use ottla_protocol::messages::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use ottla_protocol::messages::delete_records_request::{DeleteRecordsPartition, DeleteRecordsTopic};
use ottla_protocol::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use ottla_protocol::messages::metadata_request::MetadataRequestTopic;
use ottla_protocol::messages::write_txn_markers_request::{WritableTxnMarker, WritableTxnMarkerTopic};
use ottla_protocol::messages::{
    CreatePartitionsRequest, CreateTopicsRequest, DeleteRecordsRequest, DescribeTopicPartitionsRequest,
    FindCoordinatorRequest, ListOffsetsRequest, MetadataRequest, ProduceRequest, WriteTxnMarkersRequest,
};
use ottla_protocol::records::patch;
use ottla_storage_api::log::DiskJob;
use ottla_storage_api::remote::REMOTE_LOG_METADATA_TOPIC;

use super::authorization::allow;
use super::driver::{TestNode, batch, values};
use super::groups::{code, code_of, commit_of, committed, stable_single_member};
use super::{bytes, fetch, partitions, produce, produced};
use crate::config::STANDARD_AUTHORIZER;
use crate::config::topic::restore::{MIRROR_ACCESS, MIRROR_GENERATION, MIRROR_SOURCE_TOPICS, RESTORE_ID};
use crate::interface::effect::Effect;
use crate::metadata::tests::driver::{alter_config_request, config};
use crate::metadata::topic_config;

const RESTORE: &str = "ottla-restore:1";
const UNKNOWN: ErrorCode = ErrorCode::UnknownTopicOrPartition;

/// Returns a node whose client is restoring the topic `orders`.
fn node() -> TestNode {
    node_with(RESTORE)
}

fn node_with(restore_id: &'static str) -> TestNode {
    let mut m = TestNode::with(&[
        ("offsets.topic.num.partitions", "1"),
        ("group.initial.rebalance.delay.ms", "0"),
        ("authorizer.class.name", STANDARD_AUTHORIZER),
        ("super.users", "User:ANONYMOUS"),
    ]);
    m.call(4, FindCoordinatorRequest { coordinator_keys: vec!["readers".into()], ..Default::default() });
    m.client_id = restore_id;
    m.create_topic("orders", 1, &[(RESTORE_ID, restore_id)]);
    let log = m.log_id("orders", 0);
    m.disk.logs.get_mut(&log).unwrap().allows_gaps = true;
    m
}

/// Builds a batch of two records at each offset, in a leader epoch that the node has not reached.
fn batches_at(base_offsets: &[i64]) -> Vec<u8> {
    let mut all = Vec::new();
    for offset in base_offsets {
        let mut bytes = batch(&["a", "b"], None).to_vec();
        patch(&mut bytes, Offset::new(*offset), LeaderEpoch::new(77)).unwrap();
        all.extend(bytes);
    }
    all
}

fn append_request(previous_end: i64, batches: Vec<u8>) -> ProduceRequest {
    let mut request = produce(-1, "orders", vec![(0, batches.into())]);
    let tags = &mut request.topic_data[0].partition_data[0].unknown_tagged_fields;
    PREVIOUS_END_TAG.write(&Offset::new(previous_end), tags);
    request
}

fn append(m: &mut TestNode, previous_end: i64, batches: Vec<u8>) -> ErrorCode {
    code(produced(m.request(12, append_request(previous_end, batches)))[0].error_code)
}

fn set_restore_id(m: &mut TestNode, value: Option<&str>) -> ErrorCode {
    code(m.call(1, alter_config_request(2, "orders", RESTORE_ID, value)).responses[0].error_code)
}

fn publish(m: &mut TestNode) {
    let id = m.log_id("orders", 0).topic_id.to_string();
    assert_eq!(set_restore_id(m, Some(&id)), ErrorCode::None);
}

/// Returns the results of the requests that both a restore and an ordinary client send.
fn shared_requests(m: &mut TestNode) -> [ErrorCode; 6] {
    let topics = Some(vec![MetadataRequestTopic { name: Some("orders".into()), ..Default::default() }]);
    let metadata = MetadataRequest { topics, allow_auto_topic_creation: true, ..Default::default() };
    let partitions = vec![ListOffsetsPartition { timestamp: -1, current_leader_epoch: -1, ..Default::default() }];
    let topics = vec![ListOffsetsTopic { name: "orders".into(), partitions, ..Default::default() }];
    let list = ListOffsetsRequest { replica_id: -1, topics, ..Default::default() };
    let partitions = vec![DeleteRecordsPartition::default()];
    let topics = vec![DeleteRecordsTopic { name: "orders".into(), partitions, ..Default::default() }];
    let trim = DeleteRecordsRequest { topics, ..Default::default() };
    let topic = CreatePartitionsTopic { name: "orders".into(), count: 2, assignments: None, ..Default::default() };
    let grow = CreatePartitionsRequest { topics: vec![topic], validate_only: true, ..Default::default() };
    [
        code(m.call(12, metadata).topics[0].error_code),
        code(m.call(7, list).topics[0].partitions[0].error_code),
        code(m.call(2, trim).topics[0].partitions[0].error_code),
        code(m.call(3, grow).results[0].error_code),
        code_of(&m.request(8, commit_of("readers", 1))),
        append(m, 0, batches_at(&[0])),
    ]
}

fn assert_client_sees(m: &mut TestNode, is_visible: bool) {
    m.client_id = "test";
    let expected = if is_visible { ErrorCode::None } else { UNKNOWN };
    assert_eq!(shared_requests(m), [expected; 6]);
    assert_eq!(code(partitions(&m.call(12, fetch(0, 0, "orders", &[(0, 0)])))[0].error_code), expected);
    let topic = WritableTxnMarkerTopic { name: "orders".into(), partition_indexes: vec![0], ..Default::default() };
    let markers = vec![WritableTxnMarker { topics: vec![topic], ..Default::default() }];
    let written = m.call(1, WriteTxnMarkersRequest { markers, ..Default::default() });
    assert_eq!(code(written.markers[0].topics[0].partitions[0].error_code), expected);
    let listed = m.call(12, MetadataRequest { topics: None, ..Default::default() }).topics;
    assert_eq!(listed.iter().any(|it| it.name.as_deref() == Some("orders")), is_visible);
    let listed = m.call(0, DescribeTopicPartitionsRequest::default()).topics;
    assert_eq!(listed.iter().any(|it| it.name.as_deref() == Some("orders")), is_visible);
    assert_eq!(m.node.problems().any(|it| matches!(it, NodeProblem::RestoreUnfinished(_))), !is_visible);
}

#[test]
fn a_topic_exists_either_for_its_restore_or_for_clients() {
    let mut m = node();
    assert_eq!(shared_requests(&mut m), [ErrorCode::None; 6]);
    m.client_id = "ottla-restore:2";
    assert_eq!(shared_requests(&mut m), [UNKNOWN; 6]);
    assert_client_sees(&mut m, false);
    m.restart();
    assert_client_sees(&mut m, false);
    publish(&mut m);
    assert_client_sees(&mut m, true);
    m.client_id = RESTORE;
    assert_eq!(shared_requests(&mut m), [UNKNOWN; 6]);
}

#[test]
fn deleting_an_unfinished_topic_frees_its_name() {
    let mut m = node();
    m.client_id = "test";
    m.delete_topic("orders");
    m.create_topic("orders", 1, &[]);
    assert_client_sees(&mut m, true);
}

#[test]
fn batches_keep_their_offsets_and_are_appended_once() {
    let mut m = node();
    assert_eq!(append(&mut m, 0, batches_at(&[10, 20])), ErrorCode::None);
    assert_eq!(append(&mut m, 0, batches_at(&[10])), ErrorCode::None);
    assert_eq!(append(&mut m, 12, batches_at(&[20, 22])), ErrorCode::None);
    assert_eq!(append(&mut m, 25, batches_at(&[30])), ErrorCode::OffsetOutOfRange);
    assert_eq!(append(&mut m, -1, batches_at(&[30])), ErrorCode::InvalidRequest);
    let mut damaged = batches_at(&[30, 40]);
    *damaged.last_mut().unwrap() ^= 1;
    let truncated = damaged[..damaged.len() - 1].to_vec();
    let misplaced = [&[23][..], &[30, 31], &[40, 30], &[-5], &[i64::MAX]].map(batches_at);
    for invalid in misplaced.into_iter().chain([damaged, truncated]) {
        assert_eq!(append(&mut m, 0, invalid), ErrorCode::InvalidRecord);
    }
    publish(&mut m);
    m.client_id = "test";
    let response = m.call(12, fetch(0, 0, "orders", &[(0, 0)]));
    let offsets: Vec<_> = values(bytes(partitions(&response)[0])).into_iter().map(|(offset, _)| offset).collect();
    assert_eq!(offsets, [10, 11, 20, 21, 22, 23]);
    assert_eq!(m.log("orders", 0).derived.state().epochs().latest(), Some(m.leader_epoch("orders", 0)));
}

#[test]
fn a_repeated_batch_waits_for_the_original() {
    let mut m = node();
    m.hold(|job| matches!(job, Effect::Disk(DiskJob::Append(_))));
    m.send(12, append_request(0, batches_at(&[5])));
    let repeated = m.send(12, append_request(0, batches_at(&[5])));
    assert!(m.take_response(repeated).is_none());
    m.release();
    assert_eq!(produced(m.response(repeated))[0].error_code, 0);
}

#[test]
fn only_the_topic_id_removes_the_restore_id_and_nothing_adds_it() {
    let mut m = node();
    let abandoned = m.log_id("orders", 0).topic_id.to_string();
    m.delete_topic("orders");
    m.create_topic("orders", 1, &[(RESTORE_ID, RESTORE)]);
    for value in [None, Some(""), Some("ottla-restore:2"), Some(&*abandoned)] {
        assert_eq!(set_restore_id(&mut m, value), ErrorCode::InvalidConfig);
    }
    publish(&mut m);
    publish(&mut m);
    assert_eq!(set_restore_id(&mut m, Some(RESTORE)), ErrorCode::InvalidConfig);
}

#[test]
fn retention_and_compaction_start_with_the_publication() {
    let mut m = node();
    m.configure_topic("orders", "cleanup.policy", "compact,delete");
    m.configure_topic("orders", "retention.bytes", "1");
    let removals = |m: &TestNode| {
        let image = m.node.image();
        let log = topic_config(image, &config(&[]), image.topics.by_name("orders").unwrap()).log;
        [log.cleanup_policy.compact, log.retention_bytes.is_some(), log.retention_ms.is_some()]
    };
    assert_eq!(removals(&m), [false; 3]);
    publish(&mut m);
    assert_eq!(removals(&m), [true; 3]);
}

#[test]
fn a_restore_commits_for_a_group_with_members_until_the_publication() {
    let mut m = node();
    stable_single_member(&mut m);
    assert_eq!(code_of(&m.request(8, commit_of("readers", 7))), ErrorCode::None);
    publish(&mut m);
    assert_eq!(code_of(&m.request(8, commit_of("readers", 3))), UNKNOWN);
    assert_eq!(committed(&mut m, "readers"), Ok(7));
}

#[test]
fn a_restore_needs_alter_on_the_cluster_and_an_ordinary_topic() {
    let create = |m: &mut TestNode, name: &str| {
        let config =
            CreatableTopicConfig { name: RESTORE_ID.into(), value: Some(RESTORE.into()), ..Default::default() };
        let topic = CreatableTopic {
            name: name.into(),
            num_partitions: 1,
            replication_factor: 1,
            configs: vec![config],
            ..Default::default()
        };
        let request = CreateTopicsRequest { topics: vec![topic], timeout_ms: 1000, ..Default::default() };
        code(m.call(7, request).topics[0].error_code)
    };
    let mut m = node();
    allow(&mut m, Operation::All, ResourceType::Topic, "*");
    allow(&mut m, Operation::All, ResourceType::Group, "*");
    let [_, _, changes @ ..] = shared_requests(&mut m);
    assert_eq!(changes, [ErrorCode::ClusterAuthorizationFailed; 4]);
    assert_eq!(create(&mut m, "other"), ErrorCode::ClusterAuthorizationFailed);
    allow(&mut m, Operation::Alter, ResourceType::Cluster, CLUSTER_NAME);
    assert_eq!(shared_requests(&mut m), [ErrorCode::None; 6]);
    assert_eq!(create(&mut m, "other"), ErrorCode::None);
    assert_eq!(create(&mut m, "__transaction_state"), ErrorCode::InvalidTopicException);
}

#[test]
fn only_brokers_write_the_list_of_remote_segments() {
    const KAFKA_BROKER: &str = "__remote_log_metadata_client_2_producer";
    fn write(m: &mut TestNode, client_id: &'static str) -> ErrorCode {
        m.client_id = client_id;
        let request = produce(-1, REMOTE_LOG_METADATA_TOPIC, vec![(0, batch(&["a"], None))]);
        code(produced(m.request(12, request))[0].error_code)
    }

    let mut m = node();
    m.create_topic(REMOTE_LOG_METADATA_TOPIC, 1, &[]);
    for client_id in ["test", "__admin_client", "ottla-cli"] {
        assert_eq!(write(&mut m, client_id), ErrorCode::InvalidTopicException);
    }

    allow(&mut m, Operation::All, ResourceType::Topic, "*");
    assert_eq!(write(&mut m, KAFKA_BROKER), ErrorCode::TopicAuthorizationFailed);

    allow(&mut m, Operation::ClusterAction, ResourceType::Cluster, CLUSTER_NAME);
    for client_id in [KAFKA_BROKER, "ottla-2"] {
        assert_eq!(write(&mut m, client_id), ErrorCode::None);
    }
}

const MIRROR: &str = "ottla-restore:mirror:shop";
const MIRROR_STATE: &str = "__ottla_mirror_shop";

/// Returns a node whose client is the process of generation 5 that mirrors the topic `orders`.
fn mirroring_node() -> TestNode {
    let mut m = node_with(MIRROR);
    m.create_topic(MIRROR_STATE, 1, &[(RESTORE_ID, MIRROR)]);

    assert_eq!(set_generation(&mut m, Some("5")), ErrorCode::None);
    m.client_id = "ottla-restore:mirror:shop:5";
    m
}

fn set_generation(m: &mut TestNode, value: Option<&str>) -> ErrorCode {
    let request = alter_config_request(2, MIRROR_STATE, MIRROR_GENERATION, value);
    code(m.call(1, request).responses[0].error_code)
}

fn set_config(m: &mut TestNode, topic: &str, key: &str, value: &str) {
    assert_eq!(m.call(1, alter_config_request(2, topic, key, Some(value))).responses[0].error_code, 0);
}

fn fetch_orders(m: &mut TestNode) -> ErrorCode {
    code(partitions(&m.call(12, fetch(0, 0, "orders", &[(0, 0)])))[0].error_code)
}

#[test]
fn clients_read_a_readable_copy_but_change_nothing_in_it() {
    const DENIED: ErrorCode = ErrorCode::PolicyViolation;
    let mut m = mirroring_node();
    set_config(&mut m, "orders", MIRROR_ACCESS, "readable");
    m.client_id = "test";

    let [metadata, list, trim, grow, commit, produce] = shared_requests(&mut m);
    assert_eq!([metadata, list, commit, fetch_orders(&mut m)], [ErrorCode::None; 4]);
    assert_eq!([trim, grow, produce], [DENIED; 3]);

    let topic = WritableTxnMarkerTopic { name: "orders".into(), partition_indexes: vec![0], ..Default::default() };
    let markers = vec![WritableTxnMarker { topics: vec![topic], ..Default::default() }];
    let written = m.call(1, WriteTxnMarkersRequest { markers, ..Default::default() });
    assert_eq!(code(written.markers[0].topics[0].partitions[0].error_code), DENIED);
    assert_eq!(m.log("orders", 0).end(), Offset::ZERO);

    for late_or_not in ["failed", "readable"] {
        set_config(&mut m, "orders", MIRROR_ACCESS, late_or_not);
        assert_eq!(fetch_orders(&mut m), DENIED);
    }

    publish(&mut m);
    set_config(&mut m, "orders", MIRROR_ACCESS, "failed");
    assert_client_sees(&mut m, true);
}

#[test]
fn a_mirror_never_overwrites_the_offsets_of_a_group_that_has_moved() {
    let mut m = mirroring_node();
    set_config(&mut m, "orders", MIRROR_ACCESS, "readable");
    let process = m.client_id;
    let commit_as = |m: &mut TestNode, client_id| {
        m.client_id = client_id;
        code_of(&m.request(8, commit_of("readers", 1)))
    };

    assert_eq!([process, process, "test"].map(|client| commit_as(&mut m, client)), [ErrorCode::None; 3]);
    m.restart();
    assert_eq!(commit_as(&mut m, process), ErrorCode::NonEmptyGroup);

    // The group moves back.
    assert_eq!([MIRROR, process].map(|client| commit_as(&mut m, client)), [ErrorCode::None; 2]);
}

#[test]
fn a_topic_of_a_mirrors_source_is_not_created_automatically() {
    let mut m = mirroring_node();
    set_config(&mut m, MIRROR_STATE, MIRROR_SOURCE_TOPICS, "orders,refunds");
    m.client_id = "test";
    let mut look_up = |name: &str| {
        let topics = Some(vec![MetadataRequestTopic { name: Some(name.into()), ..Default::default() }]);
        let request = MetadataRequest { topics, allow_auto_topic_creation: true, ..Default::default() };
        code(m.call(12, request).topics[0].error_code)
    };

    assert_eq!(["orders", "refunds", "other"].map(&mut look_up)[..2], [ErrorCode::InvalidTopicException; 2]);
    let topics = &m.node.image().topics;
    assert!(topics.by_name("refunds").is_none() && topics.by_name("other").is_some());
}

#[test]
fn a_higher_generation_fences_a_mirror_in_all_of_its_topics_for_good() {
    let mut m = mirroring_node();
    assert_eq!(append(&mut m, 0, batches_at(&[10])), ErrorCode::None);
    assert_eq!(partitions(&m.call(12, fetch(0, 0, "orders", &[(0, 0)])))[0].error_code, 0);

    assert_eq!(set_generation(&mut m, Some("6")), ErrorCode::None);
    for earlier in [Some("5"), None] {
        assert_eq!(set_generation(&mut m, earlier), ErrorCode::InvalidConfig);
    }

    for fenced in ["ottla-restore:mirror:shop:5", "ottla-restore:mirror:other", RESTORE, "test"] {
        m.client_id = fenced;
        assert_eq!(shared_requests(&mut m), [UNKNOWN; 6]);
        assert_eq!(code(partitions(&m.call(12, fetch(0, 0, "orders", &[(0, 0)])))[0].error_code), UNKNOWN);
    }
}

#[test]
fn batches_that_are_still_being_checked_cannot_pass_a_fence_or_a_publication() {
    let fence: fn(&mut TestNode) = |m| assert_eq!(set_generation(m, Some("6")), ErrorCode::None);
    for (mut m, interfere) in [(mirroring_node(), fence), (node(), publish)] {
        m.hold(|job| matches!(job, Effect::CheckRecords(..)));
        let late = m.send(12, append_request(0, batches_at(&[5])));
        assert!(m.take_response(late).is_none(), "the checksums are verified outside the engine");

        interfere(&mut m);
        m.release();
        assert_eq!(code(produced(m.response(late))[0].error_code), UNKNOWN);
        assert_eq!(m.log("orders", 0).end(), Offset::ZERO);
    }
}

#[test]
fn an_empty_append_waits_for_the_whole_log_and_returns_its_end() {
    let mut m = mirroring_node();
    m.hold(|job| matches!(job, Effect::Disk(DiskJob::Append(_))));
    m.send(12, append_request(0, batches_at(&[5])));
    let empty = m.send(12, append_request(0, Vec::new()));
    assert!(m.take_response(empty).is_none());

    m.release();
    assert_eq!(produced(m.response(empty))[0].base_offset, 7);
}

#[test]
fn a_mirror_is_one_problem_until_its_last_topic_is_published() {
    let mut m = mirroring_node();
    let problems = |m: &TestNode| Vec::from_iter(m.node.problems().chain(m.node.mirrors(m.now().mono)));
    assert!(
        matches!(&problems(&m)[..], [NodeProblem::Mirror(status)] if status.name() == "shop" && !status.is_stopped)
    );

    m.advance(60_000);
    assert!(matches!(&problems(&m)[..], [NodeProblem::Mirror(status)] if status.is_stopped));

    publish(&mut m);
    assert_eq!(problems(&m), []);
}
