//! Repairs of damaged logs, and replicas that the broker can no longer trust.

use alloc::string::String;
use alloc::vec::Vec;

use ottla_extension::problem::{NodeProblem, Outlook};
use ottla_protocol::ids::LeaderEpoch;
use ottla_storage_api::log::{DamagedRange, DerivedStateWriter, FlushReport, LogDamage};

use super::*;
use crate::interface::peer::Link;

const DAMAGED: Range<Offset> = Offset::new(4)..Offset::new(6);

impl Fixture {
    /// Opens the log with [`DAMAGED`] unreadable, and with all records committed.
    pub(super) fn damaged(replicas: &[i32]) -> (Self, DerivedStateWriter) {
        Self::damaged_at(replicas, vec![DAMAGED])
    }

    fn damaged_at(replicas: &[i32], ranges: Vec<Range<Offset>>) -> (Self, DerivedStateWriter) {
        let mut this = Self::unopened(replicas, &[]);
        let storage = DerivedStateWriter::default();
        let range = |offsets| DamagedRange { offsets, size_bytes: Some(100), detail: String::new() };
        storage.update_damage(|damage| damage.ranges = ranges.into_iter().map(range).collect());
        let end = Offset::new(10);
        let derived = storage.state().clone();
        let state = LogState { log_end_offset: end, high_watermark: end, derived, ..Disk::default().state() };
        this.report(DiskReport::Opened(this.log, Ok(state.into())));
        (this, storage)
    }

    /// Responds to the pending repair fetch with an error, or with batches.
    pub(super) fn respond_to_repair(&mut self, result: Result<Bytes, ErrorCode>) {
        let calls = &mut self.cluster.node.calls;
        let call = calls.remove(calls.iter().position(|call| call.id.link == Link::Repair).expect("a repair fetch"));
        let error_code = result.as_ref().err().map_or(0, |it| it.code());
        let records = result.ok().map(Records::Memory);
        self.respond_to_fetch(&call, PartitionData { error_code, records, ..partition_data(10, 0) });
    }

    fn reports(&self) -> Vec<(Range<Offset>, bool)> {
        let damage = |problem| if let NodeProblem::Damage(it) = problem { Some(it) } else { None };
        let reports = self.cluster.node.node.problems().filter_map(damage);
        reports.map(|it| (it.offsets, it.outlook == Outlook::Unrepairable)).collect()
    }

    fn leader(&self) -> Option<i32> {
        self.cluster.state("orders", 0).0
    }
}

pub(super) fn batch_at(offset: i64) -> Bytes {
    let mut batch = BatchBuilder::new().base_offset(Offset::new(offset));
    batch.push(&NewRecord { timestamp: Timestamp::new(1), key: None, value: None, headers: &[] });
    batch.build()
}

#[test]
fn records_are_given_up_like_another_replicas_only_if_no_replica_has_them() {
    let empty = BatchBuilder::new().base_offset(DAMAGED.start).last_offset_delta(1).build();
    for (other, written) in [
        (Ok(batch_at(4)), Some(batch_at(4))),
        (Err(ErrorCode::CorruptMessage), Some(empty.clone())),
        (Err(ErrorCode::KafkaStorageError), None),
    ] {
        let (mut f, _storage) = Fixture::damaged(&[1, 2, 3]);
        f.respond_to_repair(Ok(empty.clone()));
        f.respond_to_repair(other);
        let repair = |job: &DiskJob| if let DiskJob::Repair(it) = job { Some(it.records.clone()) } else { None };
        assert_eq!(f.cluster.node.jobs.iter().find_map(repair), written);
    }
}

#[test]
fn gap_that_the_storage_rejects_is_confirmed_only_if_no_replica_has_the_records() {
    let gap = BatchBuilder::new().base_offset(DAMAGED.start).last_offset_delta(0).build();
    for (other, is_confirmed) in
        [(Ok(batch_at(4)), false), (Err(ErrorCode::CorruptMessage), true), (Err(ErrorCode::KafkaStorageError), false)]
    {
        let (mut f, _storage) = Fixture::damaged(&[1, 2, 3]);
        f.respond_to_repair(Ok(batch_at(5)));
        f.report(DiskReport::Repaired(f.log, Ok(0)));
        f.respond_to_repair(other);

        assert_eq!(f.has_job(|job| matches!(job, DiskJob::Repair(repair) if repair.records == gap)), is_confirmed);
    }
}

#[test]
fn log_with_a_future_leader_epoch_is_replaced() {
    let mut f = Fixture::unopened(&[2, 3, 1], &[]);
    let storage = DerivedStateWriter::default();
    storage.update_epochs(|epochs| epochs.assign(LeaderEpoch::new(4), Offset::ZERO));
    f.report(DiskReport::Opened(
        f.log,
        Ok(LogState { derived: storage.state().clone(), ..Disk::default().state() }.into()),
    ));
    assert!(f.has_job(|job| matches!(job, DiskJob::MarkStray(_))));
}

#[test]
fn missing_end_of_a_log_is_lost_only_if_the_replica_leads_before_it_follows() {
    for follows in [true, false] {
        let mut f = Fixture::unopened(&[2, 1], &[]);
        f.report(DiskReport::Opened(
            f.log,
            Ok(LogState { lost_below: Some(Offset::new(1)), ..Disk::default().state() }.into()),
        ));
        if follows {
            let call = f.call();
            let records = Some(Records::Memory(batch_at(0)));
            f.respond_to_fetch(&call, PartitionData { records, ..partition_data(1, 0) });
        }
        f.fence(2);

        let is_lost = f.cluster.node.node.problems().any(|problem| matches!(problem, NodeProblem::RecordsLost { .. }));
        assert_eq!(is_lost, !follows);
    }
}

#[test]
fn repair_moves_on_to_the_next_replica_if_one_is_damaged_too() {
    let (mut f, storage) = Fixture::damaged(&[1, 2, 3]);
    assert_eq!(f.reports(), [(DAMAGED, false)]);
    f.respond_to_repair(Err(ErrorCode::CorruptMessage));
    f.respond_to_repair(Ok(batch_at(4)));
    assert!(
        f.has_job(|job| matches!(job, DiskJob::Repair(it) if it.from == DAMAGED.start && it.records == batch_at(4)))
    );
    storage.update_damage(|damage| *damage = LogDamage::default());
    f.report(DiskReport::Repaired(f.log, Ok(5)));
    f.cluster.node.advance_with_ticks(2000);
    assert_eq!((f.reports(), f.leader()), (vec![], Some(1)));
}

#[test]
fn timestamp_lookup_may_skip_damage_only_once_no_replica_has_the_records() {
    let (mut f, _storage) = Fixture::damaged_at(&[1, 2], vec![DAMAGED, Offset::new(8)..Offset::new(9)]);
    // Each round asks for both ranges, and the second one confirms that they are missing.
    for round in [[false, false], [false, true]] {
        for skips_damage in round {
            f.respond_to_repair(Err(ErrorCode::CorruptMessage));
            let (_, ticket, search) = list_offsets::start_lookup(&mut f);
            assert_eq!(search.skips_damage, skips_damage, "{:?}", f.reports());
            f.report(DiskReport::OffsetFound(ticket, Ok(None)));
        }
        f.cluster.node.advance_with_ticks(1500);
    }
}

/// Otherwise the follower could never serve the records below its log end offset for the leader's repair.
#[test]
fn follower_learns_the_high_watermark_from_a_leader_that_cannot_read_its_log() {
    let (mut leader, _storage) = Fixture::damaged(&[1, 2, 3]);
    let request = FetchRequest { max_bytes: 1000, ..follower_request(&leader.cluster, 2, leader.log.topic_id, 0..5) };
    let id = leader.cluster.node.send(17, request);
    let ticket = |job: &DiskJob| if let DiskJob::Read(ticket, ..) = job { Some(*ticket) } else { None };
    let ticket = leader.cluster.node.jobs.iter().find_map(ticket).unwrap();
    let error = StorageError { kind: StorageErrorKind::Corrupt, log_dir: None, detail: String::new() };
    leader.report(DiskReport::Read(ticket, vec![Err(error)]));
    let Some(ResponseBody::Fetch(mut response)) = leader.cluster.node.take_response(id) else { panic!() };
    let data = response.responses[0].partitions.remove(0);
    assert_eq!(data.error_code, ErrorCode::KafkaStorageError.code());

    let mut follower = Fixture::new(&[2, 1]);
    let call = follower.call();
    follower.respond_to_fetch(&call, data);
    assert!(follower.has_job(|job| matches!(job, DiskJob::UpdateHighWatermark(_, to) if to.get() == 10)));
}

#[test]
fn leader_hands_over_while_its_repair_takes_long() {
    let (mut f, _storage) = Fixture::damaged(&[1, 2, 3]);
    f.cluster.node.advance_with_ticks(1500);
    assert_eq!(f.leader(), Some(2));
}

#[test]
fn damage_is_unrepairable_only_after_every_replica_has_said_so_twice() {
    let (mut f, _storage) = Fixture::damaged(&[1, 2, 3]);
    for is_unrepairable in [false, true] {
        f.respond_to_repair(Err(ErrorCode::CorruptMessage));
        f.respond_to_repair(Err(ErrorCode::CorruptMessage));
        assert_eq!(f.reports(), [(DAMAGED, is_unrepairable)]);
        f.cluster.node.advance_with_ticks(1500);
        assert_eq!(f.leader(), Some(1), "no other replica could serve more");
    }
}

#[test]
fn leader_deletes_damaged_records_only_if_every_follower_has_deleted_them() {
    for (starts, expected) in [([7, 8], Some(7)), ([5, 8], Some(5)), ([4, 8], None), ([0, 8], None)] {
        let (mut f, _storage) = Fixture::damaged(&[1, 2, 3]);
        for (follower, start) in [2, 3].into_iter().zip(starts) {
            fetch_with_log_start(&mut f.cluster, follower, f.log.topic_id, start..10);
        }
        f.respond_to_repair(Err(ErrorCode::OffsetOutOfRange));
        f.respond_to_repair(Err(ErrorCode::OffsetOutOfRange));
        let start = |job: &DiskJob| if let DiskJob::AdvanceLogStart(_, to, _) = job { Some(to.get()) } else { None };
        assert_eq!(f.cluster.node.jobs.iter().find_map(start), expected);
    }
}

#[test]
fn replica_that_violates_an_invariant_is_withdrawn_and_replaced() {
    let mut f = Fixture::new(&[1, 2, 3]);
    f.report(DiskReport::Flushed(f.log, Ok(FlushReport { up_to: Offset::new(5) })));
    assert_eq!((f.leader(), f.cluster.state("orders", 0).1), (Some(2), vec![2, 3]));
    assert!(f.has_job(|job| matches!(job, DiskJob::MarkStray(_))));
}

/// A flush may complete after its log's deletion.
#[test]
fn re_added_replica_does_not_take_the_flush_of_its_predecessor_for_its_own() {
    let mut f = Fixture::unopened(&[2, 3, 1], &[]);
    f.cluster.node.holds_log_flushes = true;
    let is_flushed_after_append = |f: &mut Fixture| {
        f.opened();
        let call = f.call();
        let records = Some(Records::Memory(batch_at(10)));
        f.respond_to_fetch(&call, PartitionData { records, ..partition_data(10, 0) });
        f.has_job(|job| matches!(job, DiskJob::Flush(..)))
    };
    assert!(is_flushed_after_append(&mut f));
    for replicas in [vec![2, 3], vec![2, 3, 1]] {
        assert_eq!(f.cluster.reassign("orders", Some(replicas)), 0);
    }
    assert!(!is_flushed_after_append(&mut f));
    let flushed = DiskReport::Flushed(f.log, Ok(FlushReport { up_to: Offset::new(11) }));
    f.report(flushed);
    assert!(f.has_job(|job| matches!(job, DiskJob::Flush(..))));
    assert!(f.cluster.node.node.replicas(None).all(|replica| replica.is_online));
}
