//! The share coordinator, through the persister APIs.

use alloc::format;
use alloc::vec;
use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LeaderEpoch, LogId, Offset};
use ottla_protocol::messages::FindCoordinatorRequest;
use ottla_storage_api::log::DiskJob;

use super::driver::{TestNode, batch};
use super::groups::code;
use super::{produce, produced};
use crate::calls::persister::DeliveryState::{Acknowledged, Archived, Available};
use crate::calls::persister::messages::{StateApi, parse_response};
use crate::calls::persister::{DeliveryState, ShareState, StateBatch, StateOperation};
use crate::interface::effect::Effect;
use crate::interface::input::RequestId;
use crate::metadata::SHARE_STATE_TOPIC;

pub(super) const GROUP: &str = "readers";
const INTERVAL_MS: u64 = 300_000;

fn start(properties: &[(&str, &str)]) -> (TestNode, LogId) {
    let mut m = TestNode::with(&[&[("share.coordinator.state.topic.num.partitions", "1")], properties].concat());
    m.create_topic("jobs", 2, &[]);
    let log = m.log_id("jobs", 0);
    assert_eq!(find(&mut m, 6, &format!("a:b:{}:0", log.topic_id)), ErrorCode::None);
    (m, log)
}

fn find(m: &mut TestNode, version: i16, key: &str) -> ErrorCode {
    let request = FindCoordinatorRequest { key_type: 2, coordinator_keys: vec![key.into()], ..Default::default() };
    code(m.call(version, request).coordinators[0].error_code)
}

fn send(m: &mut TestNode, log: LogId, operations: &[StateOperation]) -> RequestId {
    let operations: Vec<_> = operations.iter().map(|operation| (log, operation)).collect();
    let request = StateApi::of(operations[0].1).request(GROUP, &operations);
    m.send(*request.api_key().stable_versions().end(), request)
}

fn results(m: &mut TestNode, id: RequestId) -> Vec<Result<ShareState, ErrorCode>> {
    parse_response(&m.response(id)).into_iter().map(|(_, result)| result.map(|it| it.state)).collect()
}

pub(super) fn run(m: &mut TestNode, log: LogId, operation: StateOperation) -> Result<ShareState, ErrorCode> {
    let id = send(m, log, &[operation]);
    results(m, id).remove(0)
}

const fn initialize(state_epoch: i32, start_offset: i64) -> StateOperation {
    StateOperation::Initialize { state_epoch, start_offset: Offset::from_wire(start_offset) }
}

pub(super) const fn read(leader_epoch: i32) -> StateOperation {
    StateOperation::Read { leader_epoch: LeaderEpoch::new(leader_epoch) }
}

/// `epochs` are the state epoch and the leader epoch.
pub(super) fn write(epochs: (i32, i32), start_offset: i64, count: i32, batches: &[StateBatch]) -> StateOperation {
    let start_offset = Offset::from_wire(start_offset);
    let batches = batches.to_vec();
    let state = ShareState { state_epoch: epochs.0, start_offset, delivery_complete_count: count, batches };
    StateOperation::Write { leader_epoch: LeaderEpoch::new(epochs.1), state }
}

const fn range(first: i64, last: i64, state: DeliveryState, delivery_count: i16) -> StateBatch {
    StateBatch { first_offset: Offset::new(first), last_offset: Offset::new(last), state, delivery_count }
}

/// Returns the start offset, the number of completed records and the batches.
fn stored(m: &mut TestNode, log: LogId) -> (i64, i32, Vec<StateBatch>) {
    let summary = run(m, log, StateOperation::ReadSummary).unwrap();
    let state = run(m, log, read(-1)).unwrap();
    assert_eq!(state.start_offset, summary.start_offset);
    (state.start_offset.map_or(-1, Offset::get), summary.delivery_complete_count, state.batches)
}

#[test]
fn invalid_keys_and_partitions_are_rejected() {
    let (mut m, log) = start(&[]);
    assert_eq!(find(&mut m, 5, &format!("g:{}:0", log.topic_id)), ErrorCode::InvalidRequest);
    for key in ["g", "g:topic:0", &format!(" :{}:0", log.topic_id), &format!("g:{}:x", log.topic_id)] {
        assert_eq!(find(&mut m, 6, key), ErrorCode::InvalidRequest, "{key}");
    }
    let partition = |index| LogId { partition: ottla_protocol::ids::PartitionId::new(index), ..log };
    assert_eq!(run(&mut m, partition(-1), initialize(1, 0)), Err(ErrorCode::InvalidRequest));
    assert_eq!(run(&mut m, partition(2), initialize(1, 0)), Err(ErrorCode::UnknownTopicOrPartition));
    for invalid in [range(5, 1, Available, 1), range(-1, 1, Available, 1), range(0, 1, Available, -1)] {
        assert_eq!(run(&mut m, log, write((1, 0), 0, 0, &[invalid])), Err(ErrorCode::InvalidRequest));
    }
    assert_eq!(run(&mut m, log, StateOperation::ReadSummary).unwrap().start_offset, None);
    run(&mut m, log, StateOperation::Delete).unwrap();
    let response = m.request(9, produce(1, SHARE_STATE_TOPIC, vec![(0, batch(&["a"], None))]));
    assert_eq!(code(produced(response)[0].error_code), ErrorCode::InvalidTopicException);
    assert_eq!(m.log(SHARE_STATE_TOPIC, 0).end(), Offset::ZERO);
}

/// apache/kafka#23074, apache/kafka#23112.
#[test]
fn late_writes_do_not_undo_progress() {
    for updates_per_snapshot in ["0", "2", "500"] {
        let (mut m, log) = start(&[("share.coordinator.snapshot.update.records.per.snapshot", updates_per_snapshot)]);
        run(&mut m, log, initialize(1, -1)).unwrap();
        let writes = [
            write((1, 0), 0, 5, &[range(5, 9, Acknowledged, 1), range(10, 19, Available, 1)]),
            write((1, 0), 10, 3, &[range(12, 14, Archived, 2)]),
            write((1, 0), 0, 9, &[range(0, 13, Available, 1)]),
            write((1, 0), 10, 0, &[]),
            write((1, 0), -1, 4, &[range(30, 30, Acknowledged, 1)]),
        ];
        let id = send(&mut m, log, &writes);
        assert!(results(&mut m, id).iter().all(Result::is_ok));
        let batches =
            [(10, 11, Available, 1), (12, 14, Archived, 2), (15, 19, Available, 1), (30, 30, Acknowledged, 1)];
        let expected = (10, 4, batches.map(|(first, last, state, count)| range(first, last, state, count)).to_vec());
        assert_eq!(stored(&mut m, log), expected);
        m.restart();
        assert_eq!(stored(&mut m, log), expected);
    }
}

/// KAFKA-19456, KAFKA-20910, apache/kafka#23190.
#[test]
fn epochs_fence_old_leaders_and_repeated_initializations() {
    let (mut m, log) = start(&[]);
    run(&mut m, log, initialize(3, -1)).unwrap();
    run(&mut m, log, write((3, 9), 5, 0, &[])).unwrap();
    assert_eq!(run(&mut m, log, read(2)).unwrap().state_epoch, 3, "only a read raises the leader epoch");
    for _ in 0..2 {
        assert_eq!(run(&mut m, log, read(1)), Err(ErrorCode::FencedLeaderEpoch));
        assert_eq!(run(&mut m, log, write((3, 1), 9, 0, &[])), Err(ErrorCode::FencedLeaderEpoch));
        assert_eq!(run(&mut m, log, write((2, 2), 9, 0, &[])), Err(ErrorCode::FencedStateEpoch));
        assert_eq!(run(&mut m, log, initialize(2, 0)), Err(ErrorCode::FencedStateEpoch));
        assert_eq!(run(&mut m, log, initialize(3, 0)), Err(ErrorCode::FencedStateEpoch));
        run(&mut m, log, initialize(3, -1)).unwrap();
        assert_eq!(stored(&mut m, log).0, 5);
        m.restart();
    }
    // Apache Kafka 4.4.0 resets the offsets of an empty group twice in one epoch.
    run(&mut m, log, initialize(4, 2)).unwrap();
    run(&mut m, log, initialize(4, 1)).unwrap();
    assert_eq!(run(&mut m, log, write((3, 2), 9, 0, &[])), Err(ErrorCode::FencedStateEpoch));
    assert_eq!(run(&mut m, log, read(1)), Err(ErrorCode::FencedLeaderEpoch));
    assert_eq!(stored(&mut m, log), (1, 0, vec![]));
}

#[test]
fn no_response_precedes_the_records_that_it_depends_on() {
    let (mut m, log) = start(&[]);
    m.hold(|job| matches!(job, Effect::Disk(DiskJob::Append(..))));
    let operations = [initialize(1, 7), initialize(1, 7), read(4), read(3), StateOperation::ReadSummary];
    let ids = operations.map(|operation| send(&mut m, log, &[operation]));
    assert!(ids.iter().all(|id| m.take_response(*id).is_none()));
    m.release();
    let start_offsets = ids.map(|id| results(&mut m, id).remove(0).map(|it| it.start_offset.map(Offset::get)));
    assert_eq!(start_offsets, [Ok(None), Ok(None), Ok(Some(7)), Err(ErrorCode::FencedLeaderEpoch), Ok(Some(7))]);
}

/// A deposed coordinator lacks the state that its successor has initialized, and commits nothing.
#[test]
fn missing_state_is_reported_only_by_a_coordinator_that_can_commit() {
    let (mut m, log) = start(&[]);
    for operation in [read(0), write((0, 0), 1, 0, &[])] {
        m.hold(|job| matches!(job, Effect::Disk(DiskJob::Append(..))));
        let id = send(&mut m, log, &[operation]);
        assert!(m.take_response(id).is_none());

        m.release();
        assert_eq!(results(&mut m, id), [Err(ErrorCode::InvalidRequest)]);
    }

    run(&mut m, log, initialize(1, 7)).unwrap();
    m.restart();
    assert_eq!(stored(&mut m, log), (7, 0, vec![]));
}

#[test]
fn a_failed_write_changes_nothing() {
    let (mut m, log) = start(&[]);
    run(&mut m, log, initialize(1, 0)).unwrap();
    m.configure_topic(SHARE_STATE_TOPIC, "max.message.bytes", "300");
    let batches: Vec<_> = (0..20).map(|index| range(10 + index * 2, 10 + index * 2, Acknowledged, 1)).collect();
    assert_eq!(run(&mut m, log, write((1, 0), 10, 20, &batches)), Err(ErrorCode::UnknownServerError));
    run(&mut m, log, write((1, 0), 1, 0, &[])).unwrap();
    assert_eq!(stored(&mut m, log), (1, 0, vec![]));
}

/// KAFKA-19695.
#[test]
fn the_log_shrinks_despite_idle_partitions_and_deleted_topics() {
    let (mut m, busy) = start(&[]);
    m.create_topic("old", 1, &[]);
    let idle = m.log_id("jobs", 1);
    let deleted = m.log_id("old", 0);
    for log in [deleted, idle, busy] {
        run(&mut m, log, initialize(1, 0)).unwrap();
        run(&mut m, log, write((1, 0), 1, 1, &[range(90, 90, Archived, 5)])).unwrap();
    }
    m.delete_topic("old");
    (2..=20).for_each(|offset| drop(run(&mut m, busy, write((1, 0), offset, 1, &[])).unwrap()));
    let extent = |m: &TestNode| (m.log(SHARE_STATE_TOPIC, 0).log_start.get(), m.log(SHARE_STATE_TOPIC, 0).end().get());
    for _ in 0..2 {
        m.advance(4 * INTERVAL_MS + 1);
        assert_eq!(extent(&m), (26, 28), "one snapshot for each share-partition remains");
    }
    m.restart();
    assert_eq!(stored(&mut m, idle), (1, 1, vec![range(90, 90, Archived, 5)]));
    assert_eq!(stored(&mut m, busy), (20, 1, vec![range(90, 90, Archived, 5)]));
    for log in [idle, busy] {
        run(&mut m, log, StateOperation::Delete).unwrap();
    }
    m.advance(2 * INTERVAL_MS + 1);
    assert_eq!(extent(&m), (32, 32));
    m.restart();
    assert_eq!(run(&mut m, busy, read(0)), Err(ErrorCode::InvalidRequest));
}
