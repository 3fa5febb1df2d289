//! Node-level tests of groups. An offset commit takes effect only once it is written to `__consumer_offsets`.

use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;

use bytes::Bytes;
use ottla_extension::activity::Fetching;
use ottla_extension::problem::NodeProblem;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::LogId;
use ottla_protocol::messages::consumer_protocol_assignment::TopicPartition;
use ottla_protocol::messages::create_partitions_request::CreatePartitionsTopic;
use ottla_protocol::messages::join_group_request::JoinGroupRequestProtocol;
use ottla_protocol::messages::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use ottla_protocol::messages::offset_fetch_request::{OffsetFetchRequestGroup, OffsetFetchRequestTopics};
use ottla_protocol::messages::sync_group_request::SyncGroupRequestAssignment;
use ottla_protocol::messages::{
    ConsumerProtocolAssignment, ConsumerProtocolSubscription, CreatePartitionsRequest, DeleteGroupsRequest,
    DescribeGroupsRequest, FindCoordinatorRequest, HeartbeatRequest, JoinGroupRequest, JoinGroupResponse,
    ListGroupsRequest, OffsetCommitRequest, OffsetFetchRequest, ResponseBody, SyncGroupRequest, SyncGroupResponse,
};
use ottla_protocol::wire::{Message, Writer};
use ottla_storage_api::log::DiskJob;

use super::driver::{TestNode, batch};
use super::{fetch, produce};
use crate::interface::effect::Effect;
use crate::interface::input::{Input, RequestId};

const PROPERTIES: [(&str, &str); 2] =
    [("offsets.topic.num.partitions", "3"), ("group.initial.rebalance.delay.ms", "0")];

pub(super) fn test_node() -> TestNode {
    test_node_with(&[])
}

pub(super) fn test_node_with(properties: &[(&str, &str)]) -> TestNode {
    let mut m = TestNode::with(&[&PROPERTIES, properties].concat());
    m.create_topic("orders", 2, &[]);
    let found = m.call(4, FindCoordinatorRequest { coordinator_keys: vec!["readers".into()], ..Default::default() });
    assert_eq!((found.coordinators[0].error_code, found.coordinators[0].node_id), (0, 1));
    m
}

pub(super) fn code(code: i16) -> ErrorCode {
    ErrorCode::from_code(code).unwrap()
}

pub(super) fn commit_of(group: &str, offset: i64) -> OffsetCommitRequest {
    OffsetCommitRequest {
        group_id: group.into(),
        generation_id_or_member_epoch: -1,
        retention_time_ms: -1,
        topics: vec![OffsetCommitRequestTopic {
            name: "orders".into(),
            partitions: vec![OffsetCommitRequestPartition {
                partition_index: 0,
                committed_offset: offset,
                committed_leader_epoch: -1,
                committed_metadata: Some("note".into()),
                ..Default::default()
            }],
            ..Default::default()
        }],
        ..Default::default()
    }
}

pub(super) fn code_of(body: &ResponseBody) -> ErrorCode {
    let ResponseBody::OffsetCommit(response) = body else { panic!("{body:?}") };
    code(response.topics[0].partitions[0].error_code)
}

pub(super) fn commit(m: &mut TestNode, group: &str, offset: i64) -> ErrorCode {
    code_of(&m.request(8, commit_of(group, offset)))
}

/// Returns the committed offset of `orders-0`, or the group's error.
pub(super) fn committed(m: &mut TestNode, group: &str) -> Result<i64, ErrorCode> {
    let topics =
        vec![OffsetFetchRequestTopics { name: "orders".into(), partition_indexes: vec![0], ..Default::default() }];
    let group = OffsetFetchRequestGroup { group_id: group.into(), topics: Some(topics), ..Default::default() };
    let response = m.call(8, OffsetFetchRequest { groups: vec![group], ..Default::default() });
    match response.groups[0].error_code {
        0 => Ok(response.groups[0].topics[0].partitions[0].committed_offset),
        rejected => Err(code(rejected)),
    }
}

pub(super) fn join_of(member_id: &str) -> JoinGroupRequest {
    JoinGroupRequest {
        group_id: "readers".into(),
        session_timeout_ms: 10_000,
        rebalance_timeout_ms: 10_000,
        member_id: member_id.into(),
        protocol_type: "consumer".into(),
        protocols: vec![JoinGroupRequestProtocol {
            name: "range".into(),
            metadata: subscription(),
            ..Default::default()
        }],
        ..Default::default()
    }
}

pub(super) fn joined(body: ResponseBody) -> JoinGroupResponse {
    let ResponseBody::JoinGroup(response) = body else { panic!("{body:?}") };
    response
}

fn subscription() -> Bytes {
    let subscription = ConsumerProtocolSubscription { topics: vec!["orders".into()], ..Default::default() };
    let mut w = Writer::new();
    w.i16(0);
    subscription.encode(&mut w, 0).unwrap();
    w.into_bytes()
}

/// Returns an assignment of both partitions, encoded in the consumer protocol.
fn full_assignment() -> Bytes {
    let orders = TopicPartition { topic: "orders".into(), partitions: vec![0, 1], ..Default::default() };
    let assignment = ConsumerProtocolAssignment { assigned_partitions: vec![orders], ..Default::default() };
    let mut w = Writer::new();
    w.i16(0);
    assignment.encode(&mut w, 0).unwrap();
    w.into_bytes()
}

/// Brings a group with one member to `Stable`. Returns the member id and the generation.
pub(super) fn stable_single_member(m: &mut TestNode) -> (String, i32) {
    let member_id = joined(m.request(6, join_of(""))).member_id;
    let join = m.send(6, join_of(&member_id));
    m.advance(0);
    let response = joined(m.response(join));
    assert_eq!((response.error_code, &response.leader), (0, &member_id));
    assign_all(m, &member_id, response.generation_id);
    (member_id, response.generation_id)
}

/// Sends the SyncGroup in which the sole member assigns all partitions to itself.
pub(super) fn assign_all(m: &mut TestNode, member_id: &str, generation_id: i32) {
    let assignment =
        SyncGroupRequestAssignment { member_id: member_id.into(), assignment: full_assignment(), ..Default::default() };
    let sync = SyncGroupRequest { assignments: vec![assignment], ..sync_of(member_id, generation_id) };
    assert_eq!(synced(m.request(4, sync)).assignment, full_assignment());
}

pub(super) fn sync_of(member_id: &str, generation_id: i32) -> SyncGroupRequest {
    SyncGroupRequest { group_id: "readers".into(), member_id: member_id.into(), generation_id, ..Default::default() }
}

fn synced(body: ResponseBody) -> SyncGroupResponse {
    let ResponseBody::SyncGroup(response) = body else { panic!("{body:?}") };
    response
}

pub(super) fn heartbeat(m: &mut TestNode, member_id: &str, generation_id: i32) -> ErrorCode {
    let request = HeartbeatRequest {
        group_id: "readers".into(),
        member_id: member_id.into(),
        generation_id,
        ..Default::default()
    };
    let response = m.call(4, request);
    code(response.error_code)
}

fn groups(m: &mut TestNode) -> Vec<(String, String)> {
    let response = m.call(5, ListGroupsRequest::default());
    assert_eq!(response.error_code, 0);
    response.groups.into_iter().map(|group| (group.group_id, group.group_state)).collect()
}

pub(super) fn delete(m: &mut TestNode, names: &[&str]) -> RequestId {
    let names = names.iter().map(|name| (*name).into()).collect();
    m.send(2, DeleteGroupsRequest { groups_names: names, ..Default::default() })
}

pub(super) fn deleted(m: &mut TestNode, id: RequestId) -> Vec<ErrorCode> {
    let body = m.response(id);
    let ResponseBody::DeleteGroups(response) = body else { panic!("{body:?}") };
    response.results.iter().map(|result| code(result.error_code)).collect()
}

fn is_append(effect: &Effect) -> bool {
    matches!(effect, Effect::Disk(DiskJob::Append(_)))
}

#[test]
fn committed_offsets_survive_restart() {
    let mut m = test_node();
    assert_eq!(committed(&mut m, "readers"), Ok(-1));
    assert_eq!(commit(&mut m, "readers", 5), ErrorCode::None);
    assert_eq!(commit(&mut m, "readers", 7), ErrorCode::None);
    assert_eq!(commit(&mut m, "others", 1), ErrorCode::None);
    m.restart();
    assert_eq!([committed(&mut m, "readers"), committed(&mut m, "others")], [Ok(7), Ok(1)]);
}

#[test]
fn commit_is_acknowledged_and_visible_only_once_written() {
    let mut m = test_node();
    m.hold(is_append);
    let first = m.send(8, commit_of("readers", 5));
    let second = m.send(8, commit_of("readers", 6));
    assert_eq!(committed(&mut m, "readers"), Ok(-1));
    assert!(m.take_response(first).is_none());
    let appends = m.seen.iter().filter(|effect| is_append(effect)).count();
    m.release();
    assert_eq!([code_of(&m.response(first)), code_of(&m.response(second))], [ErrorCode::None; 2]);
    assert_eq!(committed(&mut m, "readers"), Ok(6));
    assert_eq!(
        m.seen.iter().filter(|effect| is_append(effect)).count(),
        appends + 1,
        "the second commit needs exactly one more append"
    );
}

#[test]
fn membership_survives_restart() {
    let mut m = test_node();
    let (member_id, generation) = stable_single_member(&mut m);
    m.advance(9_000);
    m.restart();
    m.advance(9_000);
    assert_eq!(heartbeat(&mut m, &member_id, generation), ErrorCode::None, "the session timeout restarts");
    assert_eq!(synced(m.request(4, sync_of(&member_id, generation))).assignment, full_assignment());
    assert_eq!(groups(&mut m), [("readers".into(), "Stable".into())]);
    m.advance(10_001);
    assert_eq!(heartbeat(&mut m, &member_id, generation), ErrorCode::UnknownMemberId);
    assert_eq!(groups(&mut m), [("readers".into(), "Empty".into())]);
}

#[test]
fn loading_coordinator_returns_load_in_progress_but_accepts_heartbeats() {
    let mut m = test_node();
    let (member_id, generation) = stable_single_member(&mut m);
    assert_eq!(commit(&mut m, "others", 1), ErrorCode::None);
    m.restart_holding(
        |effect| matches!(effect, Effect::Disk(DiskJob::LoadRecords { log, .. }) if *log != LogId::METADATA),
    );
    assert_eq!(committed(&mut m, "readers"), Err(ErrorCode::CoordinatorLoadInProgress));
    assert_eq!(heartbeat(&mut m, &member_id, generation), ErrorCode::None);
    let list = m.call(5, ListGroupsRequest::default());
    assert_eq!(code(list.error_code), ErrorCode::CoordinatorLoadInProgress);
    let sync = m.call(5, SyncGroupRequest { group_id: "readers".into(), ..Default::default() });
    assert_eq!(code(sync.error_code), ErrorCode::RebalanceInProgress);
    m.release();
    assert_eq!(committed(&mut m, "others"), Ok(1));
    assert_eq!(heartbeat(&mut m, &member_id, generation), ErrorCode::None);
}

#[test]
fn a_read_that_hangs_during_loading_is_reported() {
    let mut m = test_node();
    commit(&mut m, "readers", 5);
    m.restart_holding(
        |effect| matches!(effect, Effect::Disk(DiskJob::LoadRecords { log, .. }) if *log != LogId::METADATA),
    );
    let is_hung = |m: &TestNode| m.node.problems().any(|it| matches!(it, NodeProblem::Stall(it) if it.is_current));
    m.advance(4000);
    assert!(!is_hung(&m));
    m.advance(2000);
    assert!(is_hung(&m));
    m.release();
    m.advance(1000);
    assert!(!is_hung(&m));
}

#[test]
fn full_disk_rejects_commits_and_keeps_earlier_offsets() {
    let mut m = test_node();
    assert_eq!(commit(&mut m, "readers", 5), ErrorCode::None);
    m.disk.is_full = true;
    assert_eq!(commit(&mut m, "readers", 6), ErrorCode::NotCoordinator, "clients rediscover the coordinator and retry");
    assert_eq!(committed(&mut m, "readers"), Ok(5));
    m.disk.is_full = false;
    assert_eq!(commit(&mut m, "readers", 7), ErrorCode::None);
    m.restart();
    assert_eq!(committed(&mut m, "readers"), Ok(7));
}

#[test]
fn group_deletion_removes_in_flight_commits() {
    let mut m = test_node();
    commit(&mut m, "readers", 5);
    m.hold(is_append);
    let open = m.send(8, commit_of("readers", 6));
    let deletion = delete(&mut m, &["readers", "unknown"]);
    m.release();
    assert_eq!(code_of(&m.response(open)), ErrorCode::None);
    assert_eq!(deleted(&mut m, deletion), [ErrorCode::None, ErrorCode::GroupIdNotFound]);
    assert_eq!(groups(&mut m), []);
    m.restart();
    assert_eq!((groups(&mut m), committed(&mut m, "readers")), (vec![], Ok(-1)));
}

#[test]
fn a_group_with_members_is_not_deleted() {
    let mut m = test_node();
    stable_single_member(&mut m);
    let deletion = delete(&mut m, &["readers"]);
    assert_eq!(deleted(&mut m, deletion), [ErrorCode::NonEmptyGroup]);
}

#[test]
fn offsets_expire_after_the_retention_time() {
    let mut m = TestNode::with(&[PROPERTIES[0], PROPERTIES[1], ("offsets.retention.minutes", "60")]);
    m.create_topic("orders", 2, &[]);
    m.request(4, FindCoordinatorRequest { coordinator_keys: vec!["readers".into()], ..Default::default() });
    let (member_id, _) = stable_single_member(&mut m);
    commit(&mut m, "others", 3);
    m.advance(11_000);
    assert_eq!(heartbeat(&mut m, &member_id, 1), ErrorCode::UnknownMemberId, "the member has expired");
    m.advance(49 * 60_000);
    assert_eq!(
        (groups(&mut m).len(), committed(&mut m, "others")),
        (1, Ok(3)),
        "the empty group without offsets is removed, but the group with an unexpired offset remains"
    );
    m.advance(12 * 60_000);
    assert_eq!((groups(&mut m), committed(&mut m, "others")), (vec![], Ok(-1)));
    m.restart();
    assert_eq!((groups(&mut m), committed(&mut m, "others")), (vec![], Ok(-1)));
}

#[test]
fn shutdown_fails_pending_joins_with_not_coordinator() {
    let mut m = test_node();
    stable_single_member(&mut m);
    let second = joined(m.request(6, join_of(""))).member_id;
    let waiting = m.send(6, join_of(&second));
    assert!(m.take_response(waiting).is_none(), "the first member has not rejoined");
    m.step(Input::Stop);
    m.run();
    assert_eq!(code(joined(m.response(waiting)).error_code), ErrorCode::NotCoordinator);
    assert!(m.seen.iter().any(|effect| matches!(effect, Effect::Stopped { .. })));
}

#[test]
fn disconnected_member_is_removed_after_session_timeout() {
    let mut m = test_node();
    let (first, generation) = stable_single_member(&mut m);
    let second = joined(m.request(6, join_of(""))).member_id;
    let waiting = m.send(6, join_of(&second));
    m.step(Input::Disconnected(vec![waiting]));
    assert_eq!(heartbeat(&mut m, &first, generation), ErrorCode::RebalanceInProgress);
    let rejoin = m.send(6, join_of(&first));
    m.advance(10_001);
    let response = joined(m.response(rejoin));
    assert_eq!((response.error_code, response.members.len()), (0, 1));
    assert!(m.take_response(waiting).is_none(), "a disconnected client gets no response");
}

#[test]
fn unknown_group_error_depends_on_request_version() {
    let mut m = test_node();
    for (version, reported) in [(5, ErrorCode::None), (6, ErrorCode::GroupIdNotFound)] {
        let response = m.call(version, DescribeGroupsRequest { groups: vec!["nobody".into()], ..Default::default() });
        let group = &response.groups[0];
        assert_eq!((code(group.error_code), group.group_state.as_str()), (reported, "Dead"));
    }
}

#[test]
fn no_coordinator_before_offsets_topic_exists() {
    let mut m = TestNode::with(&PROPERTIES);
    m.create_topic("orders", 1, &[]);
    assert_eq!(commit(&mut m, "readers", 1), ErrorCode::NotCoordinator);
    let join = m.request(6, join_of(""));
    assert_eq!(code(joined(join).error_code), ErrorCode::NotCoordinator);
}

#[test]
fn leader_tracks_which_clients_fetched_recently() {
    let mut m = test_node();
    m.request(9, produce(1, "orders", vec![(0, batch(&["a", "b"], None))]));
    let log = m.log_id("orders", 0);
    let fetching = |m: &TestNode, log| m.node.fetch_activity(log, "test", "127.0.0.1", m.now().mono);
    assert_eq!(fetching(&m, log), Fetching::No);
    m.request(12, fetch(0, 1, "orders", &[(0, 1)]));
    assert_eq!(fetching(&m, log), Fetching::Yes);
    m.advance(30_000);
    assert_eq!(fetching(&m, log), Fetching::No);
    let led_elsewhere = m.log_id("orders", 9);
    assert_eq!(fetching(&m, led_elsewhere), Fetching::Unknown);
}

#[test]
fn a_coordinator_reports_rebalances() {
    let mut m = test_node();
    let (member_id, _) = stable_single_member(&mut m);
    let report = m.node.group("readers").unwrap();
    let [rebalance] = &report.rebalances[..] else { panic!("{:?}", report.rebalances) };
    assert_eq!((rebalance.trigger, rebalance.moved, rebalance.members), ("member_joined", 2, 1));
    assert_eq!(rebalance.member_id, Some(member_id));
}

#[test]
fn offsets_of_a_topic_that_was_deleted_during_loading_are_removed() {
    let mut m = test_node();
    commit(&mut m, "readers", 5);
    m.restart_holding(
        |effect| matches!(effect, Effect::Disk(DiskJob::LoadRecords { log, .. }) if *log != LogId::METADATA),
    );
    m.delete_topic("orders");
    m.release();
    assert_eq!(groups(&mut m), []);
}

#[test]
fn topic_deletion_removes_committed_offsets() {
    let mut m = test_node();
    m.create_topic("returns", 1, &[]);
    commit(&mut m, "readers", 5);
    m.delete_topic("orders");
    assert_eq!(groups(&mut m), [], "nothing is left of the group");
    m.create_topic("orders", 2, &[]);
    assert_eq!(committed(&mut m, "readers"), Ok(-1));
}

#[test]
fn offsets_topic_partition_count_cannot_change() {
    let mut m = test_node();
    let topic = CreatePartitionsTopic { name: "__consumer_offsets".into(), count: 9, ..Default::default() };
    let response = m.call(3, CreatePartitionsRequest { topics: vec![topic], timeout_ms: 1000, ..Default::default() });
    assert_eq!(code(response.results[0].error_code), ErrorCode::InvalidPartitions);
}

#[test]
fn offset_fetch_response_size_is_limited() {
    let mut m = test_node();
    let request = OffsetCommitRequest {
        topics: vec![OffsetCommitRequestTopic {
            name: "orders".into(),
            partitions: vec![OffsetCommitRequestPartition {
                committed_metadata: Some("x".repeat(4096)),
                ..Default::default()
            }],
            ..Default::default()
        }],
        ..commit_of("readers", 1)
    };
    assert_eq!(code_of(&m.request(8, request)), ErrorCode::None);
    let group = OffsetFetchRequestGroup { group_id: "readers".into(), topics: None, ..Default::default() };
    let body = m.request(8, OffsetFetchRequest { groups: vec![group; 17_000], ..Default::default() });
    let ResponseBody::OffsetFetch(response) = body else { panic!("{body:?}") };
    let codes: Vec<_> = response.groups.iter().map(|group| code(group.error_code)).collect();
    assert_eq!((codes[0], codes[16_999]), (ErrorCode::None, ErrorCode::MessageTooLarge));
}
