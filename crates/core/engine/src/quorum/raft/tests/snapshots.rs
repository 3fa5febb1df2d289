//! Tests for fetching and installing snapshots, including a crash before the installation is complete.

use alloc::collections::VecDeque;
use alloc::vec::Vec;

use bytes::Bytes;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{Offset, Timestamp};
use ottla_protocol::messages::ResponseBody;
use ottla_protocol::records::Records;
use ottla_storage_api::log::{DiskJob, SnapshotBytes};

use super::disk::Disk;
use super::member::{Member, batch, led_by, state};
use crate::interface::input::RequestId;
use crate::primitives::snapshot_id::SnapshotId;
use crate::quorum::raft::committed::Committed;
use crate::quorum::raft::messages::{self, FetchResult, SnapshotChunk};
use crate::quorum::raft::snapshot_file;
use crate::quorum::raft::{RaftEvent, batches};

const NOW: Timestamp = Timestamp::new(1_700_000_000_000);
const FIVE: SnapshotId = SnapshotId { end_offset: Offset::new(5), epoch: 3 };

fn snapshot(id: SnapshotId) -> Bytes {
    snapshot_file::write(id, Vec::new(), &[], NOW, NOW).unwrap()
}

/// Returns a member that follows node 2 in epoch 4 and has just downloaded a snapshot. Its log has `records` records of
/// epoch 1.
fn follower_with_fetched_snapshot(records: i64) -> Member {
    let log = (0..records).map(|offset| batch(offset, 1)).collect();
    let mut member = Member::new(Disk { quorum_state: state(4, Some(2), None), log, ..Disk::default() });
    member.run_disk_jobs();
    member.advance(0);
    let leader = led_by(2, 4);
    member.respond(
        2,
        Some(messages::build_fetch_response(FetchResult::Snapshot(FIVE), &leader, None, Offset::new(5)).into()),
    );
    let bytes = snapshot(FIVE);
    let part = SnapshotChunk { size: i64::try_from(bytes.len()).unwrap(), position: 0, bytes: Records::Memory(bytes) };
    member.respond(2, Some(messages::build_fetch_snapshot_response(Ok(part), FIVE, &leader).into()));
    member
}

/// If the log were reset first and the snapshot write then failed on a full disk, nothing would cover the offsets below
/// the log start offset.
#[test]
fn log_is_retained_until_the_snapshot_is_durable() {
    let mut member = follower_with_fetched_snapshot(2);
    assert!(matches!(member.jobs.make_contiguous(), [DiskJob::WriteSnapshot { .. }]));
    member.advance(10_000);
    member.run_disk_jobs();
    member.advance(0);
    assert!(member.is_fetching());
    assert_eq!((member.disk.end(), member.disk.log_start), (FIVE.end_offset, FIVE.end_offset));
}

#[test]
fn crash_between_snapshot_write_and_log_reset_leaves_no_diverging_records() {
    let mut member = follower_with_fetched_snapshot(8);
    member.run_disk_job();
    assert_eq!((member.disk.end(), member.disk.log_start), (Offset::new(8), Offset::ZERO));
    let mut member = Member::new(member.disk);
    member.run_disk_jobs();
    member.advance(0);
    assert!(member.is_fetching());
    assert_eq!((member.disk.end(), member.disk.log_start), (FIVE.end_offset, FIVE.end_offset));
}

#[test]
fn late_write_of_an_older_snapshot_does_not_replace_the_newest() {
    let mut member = follower_with_fetched_snapshot(2);
    member.run_disk_job();
    let own = SnapshotId { end_offset: Offset::new(1), epoch: 1 };
    member.raft.begin_snapshot(own);
    member.jobs.push_back(DiskJob::WriteSnapshot { end_offset: own.end_offset, epoch: 1, batches: snapshot(own) });
    member.run_disk_jobs();
    assert_eq!(member.raft.snapshots.newest(), Some(FIVE));
    assert!(!member.raft.snapshots.is_writing());
}

#[test]
fn read_superseded_by_a_snapshot_is_not_delivered() {
    let mut committed = Committed::default();
    let mut events = VecDeque::<RaftEvent>::new();
    assert_eq!(committed.deliver(Offset::new(2), &mut events), Some(Offset::ZERO));
    committed.reset_to(FIVE.end_offset);
    committed.on_loaded(batches::decode(&batch(0, 1)).unwrap(), FIVE.end_offset, &mut events);
    assert_eq!((committed.next(), events.len()), (FIVE.end_offset, 0));
}

#[test]
fn malformed_fetch_snapshot_gets_an_error_response() {
    let mut member = follower_with_fetched_snapshot(0);
    let mut body = messages::build_fetch_snapshot_request("cluster", super::member::key(3), 4, FIVE, 0);
    body.topics.clear();
    let response = member.request(body).expect("a response");
    let ResponseBody::FetchSnapshot(response) = response else { panic!("{response:?}") };
    assert_eq!(messages::parse_fetch_snapshot_response(response), Err(ErrorCode::UnknownTopicOrPartition));
}

#[test]
fn chunk_position_must_be_within_the_snapshot() {
    for (position, is_in_range) in [(-1, false), (0, true), (2, true), (3, false)] {
        let mut member = follower_with_fetched_snapshot(0);
        member.raft.snapshots.reads.push_back((RequestId(7), FIVE, position));
        member.raft.on_snapshot_read(Ok(SnapshotBytes { size: 3, bytes: Bytes::new() }));
        let responses = member.raft.take_responses();
        let [(RequestId(7), ResponseBody::FetchSnapshot(response))] = responses.as_slice() else {
            panic!("{responses:?}")
        };
        let outcome = messages::parse_fetch_snapshot_response(response.clone()).map(|part| part.position);
        assert_eq!(outcome, if is_in_range { Ok(position) } else { Err(ErrorCode::PositionOutOfRange) });
    }
}
