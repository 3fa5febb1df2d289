//! The deletion of stray logs. Node 1 has a stray of a partition that is on the brokers 2 and 3.

use alloc::boxed::Box;
use alloc::vec;

use bytes::Bytes;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LeaderEpoch, LogId, Offset, Timestamp, Uuid};
use ottla_protocol::messages::OffsetForLeaderEpochResponse;
use ottla_protocol::messages::fetch_response::PartitionData;
use ottla_protocol::messages::offset_for_leader_epoch_response::{EpochEndOffset, OffsetForLeaderTopicResult};
use ottla_protocol::records::{BatchBuilder, NewRecord, Records, parse_header};
use ottla_storage_api::log::{DiskJob, DiskReport, StrayId, StrayLog, StrayPart};

use super::Fixture;
use crate::interface::peer::{Call, Link};

const EPOCH: i32 = 4;

fn batch(offset: i64, epoch: i32, value: &str) -> Bytes {
    let mut batch = BatchBuilder::new().base_offset(Offset::new(offset)).leader_epoch(LeaderEpoch::new(epoch));
    batch.push(&NewRecord { timestamp: Timestamp::new(1), key: None, value: Some(value.as_bytes()), headers: &[] });
    batch.build()
}

fn last_batch() -> Bytes {
    batch(9, EPOCH, "last")
}

fn last_segment_start() -> Bytes {
    batch(5, EPOCH, "first")
}

impl Fixture {
    fn find_stray(&mut self, log: LogId) {
        self.report(DiskReport::StrayMarked);
        assert!(self.has_job(|job| matches!(job, DiskJob::InspectStray(_))));

        let last_batch = parse_header(&last_batch()).ok();
        let last_segment_start = parse_header(&last_segment_start()).ok();
        let stray = StrayLog { id: StrayId(0), log, last_batch, last_segment_start };
        self.report(DiskReport::StrayInspected(Some(Box::new(stray))));
    }

    fn with_stray() -> Self {
        let mut this = Self::unopened(&[2, 3], &[]);
        this.find_stray(this.log);
        this
    }

    fn stray_call(&mut self) -> Option<Call> {
        let calls = &mut self.cluster.node.calls;
        Some(calls.remove(calls.iter().position(|call| call.id.link == Link::Strays)?))
    }

    fn respond_with_epoch_end(&mut self, leader_epoch: i32, end_offset: i64) {
        let call = self.stray_call().expect("a query of the epoch");
        let partitions = vec![EpochEndOffset { leader_epoch, end_offset, ..Default::default() }];
        let topics = vec![OffsetForLeaderTopicResult { partitions, ..Default::default() }];
        self.respond(&call, OffsetForLeaderEpochResponse { topics, ..Default::default() });
    }

    fn respond_with_batch(&mut self, result: Result<Bytes, ErrorCode>) {
        let call = self.stray_call().expect("a fetch");
        let error_code = result.as_ref().err().map_or(0, |code| code.code());
        let records = result.ok().map(Records::Memory);
        self.respond_to_fetch(&call, PartitionData { error_code, records, ..Default::default() });
    }

    fn deleted_part(&self) -> Option<StrayPart> {
        let part = |job: &DiskJob| if let DiskJob::DeleteStray(_, part) = job { Some(*part) } else { None };
        self.cluster.node.jobs.iter().find_map(part)
    }

    fn await_next_round(&mut self) {
        self.cluster.send_heartbeat(2);
        self.cluster.node.advance_with_ticks(5100);
    }
}

#[test]
fn a_stray_is_deleted_if_the_leader_has_its_last_batch_or_has_had_it() {
    for fetched in [Ok(last_batch()), Ok(batch(12, EPOCH, "after compaction")), Err(ErrorCode::OffsetOutOfRange)] {
        let mut f = Fixture::with_stray();
        f.respond_with_epoch_end(EPOCH, 10);
        assert_eq!(f.deleted_part(), None);

        f.respond_with_batch(fetched);
        assert_eq!(f.deleted_part(), Some(StrayPart::All));
    }
}

/// An unclean election or a restore has shortened the log, or the leader does not know the epoch.
#[test]
fn records_that_the_partition_has_lost_are_kept() {
    let outcomes = [
        (Ok(last_segment_start()), Some(StrayPart::EarlierSegments)),
        (Ok(batch(5, EPOCH + 1, "first")), None),
        (Err(ErrorCode::OffsetOutOfRange), None),
    ];

    for (epoch, end_offset) in [(EPOCH, 9), (EPOCH - 1, 100), (-1, -1)] {
        for (fetched, deleted) in outcomes.clone() {
            let mut f = Fixture::with_stray();
            f.respond_with_epoch_end(epoch, end_offset);
            f.respond_with_batch(fetched);
            assert_eq!(f.deleted_part(), deleted);
            assert!(f.stray_call().is_none());
        }
    }
}

#[test]
fn a_kept_stray_is_trimmed_with_its_partition() {
    let mut f = Fixture::with_stray();
    f.respond_with_epoch_end(EPOCH, 9);
    f.respond_with_batch(Err(ErrorCode::OffsetOutOfRange));

    for (start, deleted) in
        [(0, None), (7, Some(StrayPart::Below(Offset::new(7)))), (7, None), (10, Some(StrayPart::All))]
    {
        for _ in 0..4 {
            f.cluster.send_heartbeat(3);
            f.await_next_round();
        }

        f.cluster.node.jobs.clear();
        let call = f.stray_call().expect("a query of the start");
        f.respond_to_list_offsets(&call, start);
        assert_eq!(f.deleted_part(), deleted, "from {start}");
    }
}

/// After a loss of metadata, other records can have the same offsets and the same leader epoch.
#[test]
fn a_stray_from_another_history_is_kept() {
    let mut f = Fixture::with_stray();
    f.respond_with_epoch_end(EPOCH, 100);
    f.respond_with_batch(Ok(batch(9, EPOCH, "other")));
    f.respond_with_batch(Ok(batch(5, EPOCH, "other")));
    assert_eq!(f.deleted_part(), None);
}

#[test]
fn a_stray_of_an_unknown_topic_is_kept() {
    let mut f = Fixture::unopened(&[2, 3], &[]);
    f.find_stray(LogId { topic_id: Uuid::from_u128(777), ..f.log });
    assert!(f.stray_call().is_none());
    assert_eq!(f.deleted_part(), None);
}

#[test]
fn a_stray_stays_while_its_partition_is_under_replicated() {
    let mut f = Fixture::with_stray();
    f.respond_with_epoch_end(EPOCH, 10);
    f.fence(3);
    f.respond_with_batch(Ok(last_batch()));
    f.await_next_round();
    assert!(f.stray_call().is_none());
    assert_eq!(f.deleted_part(), None);

    assert_eq!(f.cluster.reassign("orders", Some(vec![2])), 0);
    f.await_next_round();
    f.respond_with_epoch_end(EPOCH, 10);
    f.respond_with_batch(Ok(last_batch()));
    assert_eq!(f.deleted_part(), Some(StrayPart::All));
}

#[test]
fn a_comparison_that_fails_is_repeated() {
    let mut f = Fixture::with_stray();
    f.respond_with_epoch_end(EPOCH, 10);
    f.respond_with_batch(Err(ErrorCode::FencedLeaderEpoch));
    assert_eq!(f.deleted_part(), None);

    f.await_next_round();
    assert!(f.stray_call().is_some());
}
