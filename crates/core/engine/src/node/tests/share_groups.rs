//! Share groups (KIP-932) in the group coordinator, and the administration of their offsets.

use alloc::format;
use alloc::vec;
use alloc::vec::Vec;

use ottla_collections::OrdSet;
use ottla_protocol::ErrorCode;
use ottla_protocol::messages::alter_share_group_offsets_request::{
    AlterShareGroupOffsetsRequestPartition, AlterShareGroupOffsetsRequestTopic,
};
use ottla_protocol::messages::create_partitions_request::CreatePartitionsTopic;
use ottla_protocol::messages::delete_share_group_offsets_request::DeleteShareGroupOffsetsRequestTopic;
use ottla_protocol::messages::describe_share_group_offsets_request::DescribeShareGroupOffsetsRequestGroup;
use ottla_protocol::messages::share_group_describe_response::DescribedGroup;
use ottla_protocol::messages::{
    AlterShareGroupOffsetsRequest, CreatePartitionsRequest, DeleteShareGroupOffsetsRequest,
    DescribeShareGroupOffsetsRequest, FindCoordinatorRequest, ListGroupsRequest, ResponseBody,
    ShareGroupDescribeRequest, ShareGroupHeartbeatRequest,
};
use ottla_storage_api::log::DiskJob;

use super::consumer_groups::join_heartbeat_request;
use super::driver::{TestNode, batch};
use super::groups::{code, code_of, commit_of, delete, deleted, join_of, joined};
use super::produce;
use super::share_state::{GROUP, read, run, write};
use crate::interface::effect::Effect;
use crate::metadata::tests::driver::alter_config_request;
use crate::metadata::{OFFSETS_TOPIC, SHARE_STATE_TOPIC};

fn start(properties: &[(&str, &str)]) -> TestNode {
    let counts = [("offsets.topic.num.partitions", "1"), ("share.coordinator.state.topic.num.partitions", "2")];
    let mut m = TestNode::with(&[&counts, properties].concat());
    m.create_topic("jobs", 2, &[]);
    m.request(4, FindCoordinatorRequest { coordinator_keys: vec![GROUP.into()], ..Default::default() });
    m
}

fn request(id: &str, member_epoch: i32) -> ShareGroupHeartbeatRequest {
    ShareGroupHeartbeatRequest {
        group_id: GROUP.into(),
        member_id: id.into(),
        member_epoch,
        subscribed_topic_names: (member_epoch == 0).then(|| vec!["jobs".into()]),
        ..Default::default()
    }
}

fn error_of(m: &mut TestNode, id: &str, member_epoch: i32) -> ErrorCode {
    code(m.call(1, request(id, member_epoch)).error_code)
}

#[derive(Default)]
struct Member {
    id: &'static str,
    epoch: i32,
    assigned: Vec<i32>,
    interval_ms: u64,
}

impl Member {
    /// Joins, and sends one more heartbeat.
    fn join(m: &mut TestNode, id: &'static str) -> Self {
        let mut member = Self { id, ..Default::default() };
        member.heartbeat(m);
        m.advance(member.interval_ms);
        member.heartbeat(m);
        member
    }

    fn heartbeat(&mut self, m: &mut TestNode) -> &[i32] {
        m.advance(2);
        let response = m.call(1, request(self.id, self.epoch));
        assert_eq!(response.error_code, 0, "{:?}", response.error_message);
        self.epoch = response.member_epoch;
        self.interval_ms = response.heartbeat_interval_ms.try_into().unwrap();
        if let Some(assignment) = response.assignment {
            self.assigned = assignment.topic_partitions.into_iter().flat_map(|topic| topic.partitions).collect();
        }
        &self.assigned
    }

    fn leave(self, m: &mut TestNode) {
        assert_eq!(error_of(m, self.id, -1), ErrorCode::None);
    }
}

fn describe(m: &mut TestNode) -> DescribedGroup {
    m.call(1, ShareGroupDescribeRequest { group_ids: vec![GROUP.into()], ..Default::default() }).groups.remove(0)
}

fn offsets_request() -> DescribeShareGroupOffsetsRequest {
    let group = DescribeShareGroupOffsetsRequestGroup { group_id: GROUP.into(), topics: None, ..Default::default() };
    DescribeShareGroupOffsetsRequest { groups: vec![group], ..Default::default() }
}

/// Returns the start offset and the lag of each partition.
fn offsets(m: &mut TestNode) -> Vec<(i64, i64)> {
    let group = m.call(1, offsets_request()).groups.remove(0);
    let partitions: Vec<_> = group.topics.into_iter().flat_map(|topic| topic.partitions).collect();
    assert!(group.error_code == 0 && partitions.iter().all(|it| it.error_code == 0));
    partitions.iter().map(|it| (it.start_offset, it.lag)).collect()
}

fn alter_request(partition_index: i32, start_offset: i64) -> AlterShareGroupOffsetsRequest {
    let partitions =
        vec![AlterShareGroupOffsetsRequestPartition { partition_index, start_offset, ..Default::default() }];
    let topic = AlterShareGroupOffsetsRequestTopic { topic_name: "jobs".into(), partitions, ..Default::default() };
    AlterShareGroupOffsetsRequest { group_id: GROUP.into(), topics: vec![topic], ..Default::default() }
}

pub(super) fn first_error(body: &ResponseBody) -> ErrorCode {
    let mut first = None;
    body.for_each_error(|code| first = first.or(Some(code)));
    code(first.unwrap_or(0))
}

fn alter(m: &mut TestNode, partition: i32, start_offset: i64) -> ErrorCode {
    first_error(&m.request(0, alter_request(partition, start_offset)))
}

fn delete_offsets(m: &mut TestNode) -> ErrorCode {
    let topics = vec![DeleteShareGroupOffsetsRequestTopic { topic_name: "jobs".into(), ..Default::default() }];
    first_error(&m.request(0, DeleteShareGroupOffsetsRequest { group_id: GROUP.into(), topics, ..Default::default() }))
}

fn delete_group(m: &mut TestNode) -> ErrorCode {
    let id = delete(m, &[GROUP]);
    deleted(m, id)[0]
}

fn state_epoch(m: &mut TestNode) -> Result<i32, ErrorCode> {
    let log = m.log_id("jobs", 0);
    run(m, log, read(0)).map(|state| state.state_epoch)
}

/// Makes `__share_group_state` reject all records, or accept them again.
fn break_share_state(m: &mut TestNode, is_broken: bool) {
    m.configure_topic(SHARE_STATE_TOPIC, "max.message.bytes", if is_broken { "70" } else { "100000" });
}

#[test]
fn members_share_partitions_and_survive_a_restart() {
    let mut m = start(&[("group.share.max.size", "4")]);
    let before = m.now().mono;
    let mut members = vec![Member::join(&mut m, "a")];
    assert_eq!(members[0].assigned, [0, 1]);
    assert!(m.now().mono < before.plus_ms(110), "the first member is not kept waiting");
    members.extend(["b", "c", "d"].map(|id| Member::join(&mut m, id)));
    assert_eq!(describe(&mut m).group_state, "Stable", "a share group has no rebalancing states");
    let mut assigned: Vec<_> = members.iter_mut().flat_map(|member| member.heartbeat(&mut m).to_vec()).collect();
    assigned.sort_unstable();
    assert_eq!(assigned, [0, 0, 1, 1]);
    assert_eq!(error_of(&mut m, "e", 0), ErrorCode::GroupMaxSizeReached);
    // KAFKA-19233.
    assert_eq!(error_of(&mut m, "a", 99), ErrorCode::FencedMemberEpoch);
    assert_eq!(error_of(&mut m, "a", 0), ErrorCode::None);

    let described = describe(&mut m);
    let end = m.log(OFFSETS_TOPIC, 0).end();
    m.restart();
    members.iter_mut().for_each(|member| drop(member.heartbeat(&mut m).to_vec()));
    assert_eq!((describe(&mut m), m.log(OFFSETS_TOPIC, 0).end()), (described, end));
    let listed = m.call(5, ListGroupsRequest { types_filter: vec!["Share".into(), "x".into()], ..Default::default() });
    assert_eq!([&listed.groups[0].group_type, &listed.groups[0].protocol_type], ["share", "share"]);

    // KAFKA-20442. An empty share group does not expire.
    m.advance(3_600_000);
    let described = describe(&mut m);
    assert_eq!((&*described.group_state, described.assignment_epoch), ("Empty", described.group_epoch));
}

#[test]
fn a_compacted_log_yields_the_same_group() {
    let mut m = start(&[]);
    let mut members = vec![Member::join(&mut m, "a")];
    for id in ["b", "c", "d"] {
        members.push(Member::join(&mut m, id));
        if id == "c" {
            members.remove(0).leave(&mut m);
        }
        let before = (describe(&mut m), offsets(&mut m));
        let log = m.log_id(OFFSETS_TOPIC, 0);
        let bytes = core::mem::take(&mut m.disk.logs.get_mut(&log).unwrap().log).concat();
        let views: Vec<_> = ottla_protocol::records::batches(&bytes).map(Result::unwrap).collect();
        let records: Vec<_> = views.iter().flat_map(|view| view.records().unwrap().map(Result::unwrap)).collect();
        let mut keys = OrdSet::new();
        let latest: Vec<_> = records.iter().rev().filter(|record| keys.insert(record.key)).collect();
        latest.iter().rev().for_each(|record| m.plant_record(OFFSETS_TOPIC, record.key.unwrap(), record.value));
        m.restart();
        assert_eq!((describe(&mut m), offsets(&mut m)), before);
    }
}

#[test]
fn groups_without_members_count_towards_the_memory_limit() {
    let mut m = start(&[("ottla.state.memory.max.bytes", "1048576")]);
    // Long ids take most of the budget, and short ones the rest.
    let id = |index: usize| if index < 6 { format!("{index:030000}") } else { format!("{index}") };
    m.request(6, FindCoordinatorRequest { key_type: 2, ..Default::default() });
    let mut create = |index| {
        first_error(&m.request(0, AlterShareGroupOffsetsRequest { group_id: id(index), ..alter_request(0, 0) }))
    };
    assert_eq!(
        (0..500).map(&mut create).find(|code| *code != ErrorCode::None),
        Some(ErrorCode::CoordinatorNotAvailable)
    );
    assert_eq!(create(0), ErrorCode::None);
    let mut joins = (0..10).map(|number| error_of(&mut m, &format!("member-{number}"), 0));
    assert!(joins.any(|code| code == ErrorCode::CoordinatorNotAvailable));
    let request = delete(&mut m, &[&id(0), &id(1)]);
    assert_eq!(deleted(&mut m, request), [ErrorCode::None; 2]);
    assert_eq!(error_of(&mut m, "a", 0), ErrorCode::None);
}

#[test]
fn state_of_share_partitions_counts_towards_the_memory_limit() {
    let mut m = start(&[("ottla.state.memory.max.bytes", "4194304")]);
    m.create_topic("wide", 200, &[]);
    m.request(6, FindCoordinatorRequest { key_type: 2, ..Default::default() });
    let subscribe = |m: &mut TestNode, index: usize| {
        let group_id = format!("group-{index}");
        let subscribed_topic_names = Some(vec!["wide".into()]);
        m.call(1, ShareGroupHeartbeatRequest { group_id: group_id.clone(), subscribed_topic_names, ..request("a", 0) });
        m.advance(10);
        let mut request = offsets_request();
        request.groups[0].group_id = group_id;
        m.call(1, request).groups[0].topics.len()
    };
    let with_state: usize = (0..30).map(|index| subscribe(&mut m, index)).sum();
    assert!((10..25).contains(&with_state), "{with_state} groups of 100 KiB fit beside the partitions");
    let request = AlterShareGroupOffsetsRequest { group_id: "reset".into(), ..alter_request(0, 0) };
    let topics = vec![AlterShareGroupOffsetsRequestTopic { topic_name: "wide".into(), ..request.topics[0].clone() }];
    let response = m.request(0, AlterShareGroupOffsetsRequest { topics, ..request });
    assert_eq!(first_error(&response), ErrorCode::CoordinatorNotAvailable);
    m.switch_client("billing", 2);
    assert_eq!(Member::join(&mut m, "a").assigned, [0, 1]);
}

#[test]
fn group_configs_set_the_interval_and_the_session_timeout() {
    let mut m = start(&[]);
    for (name, value) in [("share.heartbeat.interval.ms", "7000"), ("share.session.timeout.ms", "50000")] {
        assert_eq!(m.call(1, alter_config_request(32, GROUP, name, Some(value))).responses[0].error_code, 0);
        let response = m.call(1, alter_config_request(32, GROUP, name, Some("10")));
        assert_eq!(code(response.responses[0].error_code), ErrorCode::InvalidConfig);
    }
    let mut member = Member::join(&mut m, "a");
    m.advance(49_000);
    member.heartbeat(&mut m);
    assert_eq!(member.interval_ms, 7000);
    m.advance(50_001);
    assert_eq!(error_of(&mut m, "a", member.epoch), ErrorCode::UnknownMemberId);
}

#[test]
fn a_group_id_has_one_type() {
    let mut m = start(&[]);
    assert_eq!(code_of(&m.request(8, commit_of(GROUP, 3))), ErrorCode::UnknownTopicOrPartition);
    m.create_topic("orders", 1, &[]);
    assert_eq!(code_of(&m.request(8, commit_of(GROUP, 3))), ErrorCode::None);
    let errors =
        [error_of(&mut m, "a", 0), alter(&mut m, 0, 0), delete_offsets(&mut m), code(describe(&mut m).error_code)];
    assert_eq!(errors, [ErrorCode::GroupIdNotFound; 4]);
    assert_eq!(delete_group(&mut m), ErrorCode::None);

    Member::join(&mut m, "a").leave(&mut m);
    assert_eq!(code_of(&m.request(8, commit_of(GROUP, 3))), ErrorCode::GroupIdNotFound);
    assert_eq!(code(m.call(1, join_heartbeat_request("a")).error_code), ErrorCode::GroupIdNotFound);
    assert_eq!(code(joined(m.request(3, join_of(""))).error_code), ErrorCode::InconsistentGroupProtocol);
}

/// KAFKA-20742.
#[test]
fn added_partitions_start_at_offset_zero_and_a_recreated_topic_is_new() {
    let mut m = start(&[]);
    let mut member = Member::join(&mut m, "a");
    let topics = vec![CreatePartitionsTopic { name: "jobs".into(), count: 3, assignments: None, ..Default::default() }];
    m.request(3, CreatePartitionsRequest { topics, timeout_ms: 1000, ..Default::default() });
    m.request(9, produce(1, "jobs", vec![(2, batch(&["a", "b"], None))]));
    assert_eq!(member.heartbeat(&mut m), [0, 1], "a partition without state is not assigned");
    // The new coordinator must notice that the initialized partition is not assigned yet.
    m.restart();
    assert_eq!(member.heartbeat(&mut m), [0, 1, 2]);
    assert_eq!(offsets(&mut m), [(-1, -1), (-1, -1), (0, 2)]);

    m.delete_topic("jobs");
    assert_eq!((member.heartbeat(&mut m).len(), offsets(&mut m)), (0, vec![]));
    m.create_topic("jobs", 1, &[]);
    member.heartbeat(&mut m);
    assert_eq!((member.heartbeat(&mut m).to_vec(), offsets(&mut m)), (vec![0], vec![(-1, -1)]));
}

/// KAFKA-20910.
#[test]
fn a_reset_needs_an_empty_group_and_fences_the_leader() {
    let mut m = start(&[]);
    m.request(9, produce(1, "jobs", vec![(0, batch(&["a"; 10], None))]));
    assert_eq!(alter(&mut m, 2, 0), ErrorCode::UnknownTopicOrPartition);
    assert_eq!(delete_offsets(&mut m), ErrorCode::GroupIdNotFound);
    let id = m.send(0, alter_request(0, 4));
    assert_eq!(error_of(&mut m, "a", 0), ErrorCode::CoordinatorLoadInProgress, "the state topic is being created");
    m.advance(100);
    assert_eq!(first_error(&m.response(id)), ErrorCode::None);
    let member = Member::join(&mut m, "a");
    assert_eq!(offsets(&mut m), [(4, 6), (-1, -1)]);

    let log = m.log_id("jobs", 0);
    let epoch = state_epoch(&mut m).unwrap();
    run(&mut m, log, write((epoch, 0), 5, 2, &[])).unwrap();
    assert_eq!(offsets(&mut m)[0], (5, 3));
    assert_eq!([alter(&mut m, 0, 0), delete_offsets(&mut m), delete_group(&mut m)], [ErrorCode::NonEmptyGroup; 3]);
    member.leave(&mut m);
    for start_offset in [1, 50] {
        let epoch = state_epoch(&mut m).unwrap();
        assert_eq!(alter(&mut m, 0, start_offset), ErrorCode::None);
        assert_eq!(run(&mut m, log, write((epoch, 0), 60, 0, &[])), Err(ErrorCode::FencedStateEpoch));
        assert_eq!(offsets(&mut m)[0], (start_offset, (10 - start_offset).max(0)));
    }
    let described = describe(&mut m);
    assert_eq!(described.assignment_epoch, described.group_epoch);
}

#[test]
fn deleting_offsets_or_the_group_deletes_the_state() {
    let mut m = start(&[]);
    for delete in [delete_offsets, delete_group] {
        Member::join(&mut m, "a").leave(&mut m);
        assert_eq!(alter(&mut m, 0, 4), ErrorCode::None);
        break_share_state(&mut m, true);
        assert_eq!(delete(&mut m), ErrorCode::UnknownServerError);
        break_share_state(&mut m, false);
        m.restart();
        assert!(state_epoch(&mut m).is_ok());
        assert_eq!(delete(&mut m), ErrorCode::None, "the group remembers the unfinished deletion");
        assert_eq!((state_epoch(&mut m), offsets(&mut m)), (Err(ErrorCode::InvalidRequest), vec![]));
        assert_ne!(delete(&mut m), ErrorCode::None);
    }
    m.restart();
    assert!(m.node.groups().is_empty());
}

#[test]
fn a_failed_initialization_is_reported_and_retried() {
    let mut m = start(&[]);
    Member::join(&mut m, "a").leave(&mut m);
    assert_eq!(alter(&mut m, 0, 4), ErrorCode::None);
    break_share_state(&mut m, true);
    assert_eq!(delete_offsets(&mut m), ErrorCode::UnknownServerError);
    let mut member = Member::join(&mut m, "a");
    assert!(member.assigned.is_empty());
    assert_eq!(m.take_events().iter().filter(|name| **name == "share.init.failed").count(), 1);
    break_share_state(&mut m, false);
    m.advance(5000);
    member.heartbeat(&mut m);
    assert_eq!(member.heartbeat(&mut m), [0, 1]);
    assert_eq!(offsets(&mut m), [(-1, -1); 2], "the deleted offset does not come back");
}

#[test]
fn a_crash_at_any_step_of_the_first_join_is_recovered() {
    for steps in 0.. {
        let mut m = start(&[]);
        m.request(6, FindCoordinatorRequest { key_type: 2, ..Default::default() });
        m.send_on(crate::interface::input::ConnectionId(1), 1, request("a", 0));
        let is_unfinished = (0..steps).all(|_| m.run_one(0));
        m.restart();
        assert_eq!(Member::join(&mut m, "a").assigned, [0, 1], "after {steps} steps");
        assert!(state_epoch(&mut m).is_ok());
        if !is_unfinished {
            break;
        }
    }
}

#[test]
fn requests_time_out_if_the_share_coordinator_does_not_commit() {
    let mut m = start(&[]);
    Member::join(&mut m, "a").leave(&mut m);
    // Hold the appends to `__share_group_state`, whose keys start with record type 0 and the group id.
    m.hold(|job| {
        let Effect::Disk(DiskJob::Append(append)) = job else { return false };
        append.batches[0].bytes.windows(11).any(|it| it == b"\0\0\0\x07readers")
    });
    let reset = m.send(0, alter_request(0, 1));
    let described = m.send(1, offsets_request());
    assert_eq!(alter(&mut m, 1, 1), ErrorCode::CoordinatorLoadInProgress);
    m.advance(2000);
    assert_eq!(first_error(&m.response(described)), ErrorCode::CoordinatorLoadInProgress);
    m.advance(19_000);
    assert_eq!(first_error(&m.response(reset)), ErrorCode::CoordinatorNotAvailable);
    m.release();
    assert_eq!(alter(&mut m, 0, 0), ErrorCode::None);
    assert_eq!(offsets(&mut m)[0], (0, 0));
}
