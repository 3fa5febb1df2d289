//! Producer state and leader epochs while appends are in flight.

use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LeaderEpoch, Offset, ProducerEpoch, ProducerId, Sequence, Timestamp};
use ottla_protocol::records::{BatchSummary, EndTxn, ProducerBatch};
use ottla_storage_api::log::{DerivedStateWriter, EpochCache, LogState, ProducerTable, StorageError, StorageErrorKind};

use super::{Advance, Harness, ME, NOW, empty_log, hosted, summary};
use crate::interface::event::{Events, Isolation};
use crate::replica::FetchIsolation;

const ID: ProducerId = ProducerId::new(7);

/// Returns a batch of two records from producer `ID`.
fn sent(epoch: i16, sequence: i32) -> BatchSummary {
    let base_sequence = Some(Sequence::new(sequence));
    summary(2, Some(ProducerBatch { id: ID, epoch: ProducerEpoch::new(epoch), base_sequence }))
}

/// Returns a log with this end offset, producer state and epoch cache.
fn log(end: i64, producers: ProducerTable, epochs: &[(i32, i64)]) -> LogState {
    let epochs = epochs.iter().map(|(epoch, start)| (LeaderEpoch::new(*epoch), Offset::new(*start)));
    let derived = DerivedStateWriter::new(producers, EpochCache::from_entries(epochs)).state().clone();
    LogState { log_end_offset: Offset::new(end), derived, ..empty_log() }
}

impl Harness {
    fn write_and_report(&mut self) {
        while let Some((base, end)) = self.write() {
            self.appended(base, end);
        }
    }

    /// Fails the oldest append with a disk-full error, then reopens the log.
    fn fail_append_with_disk_full(&mut self) {
        let error = StorageError { kind: StorageErrorKind::Full, log_dir: None, detail: "the disk is full".into() };
        let mut events = Events::new(NOW, &mut self.last_event, &mut self.events);
        self.replica.on_append_disk_full(&error, &mut self.done, &mut self.effects, &mut events).unwrap();
        self.effects.clear();
        let state = LogState { log_end_offset: self.replica.log_end_offset(), ..empty_log() };
        self.replica.on_reopened(&state, NOW, &mut self.done, &mut self.effects, &mut events);
    }

    /// Returns the largest epoch at or below `epoch`, and its end offset.
    fn epoch_end_offset(&self, epoch: i32) -> Option<(i32, i64)> {
        let found = self.replica.end_offset_for(LeaderEpoch::new(epoch))?;
        Some((found.leader_epoch.get(), found.end_offset.get()))
    }
}

/// How far the disk has processed the first two appends when the third batch arrives. Used by the test below.
#[derive(Debug, Clone, Copy, PartialEq)]
enum Disk {
    Idle,
    WroteOne,
    WroteAll,
    WroteAllAndReportedOne,
    ReportedAll,
}

#[test]
fn sequence_check_is_independent_of_disk_progress() {
    let cases = [
        ("the next batch", sent(3, 4), Ok(5)),
        ("a duplicate of the first batch", sent(3, 0), Ok(1)),
        ("a duplicate of the second batch", sent(3, 2), Ok(3)),
        ("a sequence gap", sent(3, 6), Err(ErrorCode::OutOfOrderSequenceNumber)),
        ("a fenced producer epoch", sent(2, 4), Err(ErrorCode::InvalidProducerEpoch)),
        ("the first batch of a new producer epoch", sent(4, 0), Ok(5)),
    ];
    for disk in [Disk::Idle, Disk::WroteOne, Disk::WroteAll, Disk::WroteAllAndReportedOne, Disk::ReportedAll] {
        for (what, batch, expected) in cases {
            let mut known = ProducerTable::default();
            known.apply(&BatchSummary { offset_count: 1, ..sent(2, 9) }, Offset::ZERO);
            let mut b = Harness::new(None, log(1, known, &[]));
            b.append_batch(sent(3, 0), 1);
            b.append_batch(sent(3, 2), 2);
            let mut reports = Vec::new();
            if disk != Disk::Idle {
                reports.extend(b.write());
            }
            if !matches!(disk, Disk::Idle | Disk::WroteOne) {
                reports.extend(b.write());
            }
            let reported = match disk {
                Disk::Idle | Disk::WroteOne | Disk::WroteAll => 0,
                Disk::WroteAllAndReportedOne => 1,
                Disk::ReportedAll => 2,
            };
            for (base, end) in reports.drain(..reported) {
                b.appended(base, end);
            }
            b.append_batch(batch, 3);
            for (base, end) in reports {
                b.appended(base, end);
            }
            b.write_and_report();
            let outcome = b.acked().into_iter().find(|(request, _)| *request == 3).unwrap();
            assert_eq!(outcome.1, expected, "{what}, {disk:?}");
            let is_appended = expected == Ok(5);
            assert_eq!(b.replica.log_end_offset().get(), if is_appended { 7 } else { 5 }, "{what}, {disk:?}");
        }
    }
}

#[test]
fn batches_of_an_unknown_producer_are_appended_in_order() {
    let retry = Err(ErrorCode::NotEnoughReplicas);
    let cases: [(_, &[_]); 3] = [
        ("the first batch was overtaken", &[(2, retry), (4, retry), (0, Ok(0)), (2, Ok(2)), (4, Ok(4))]),
        ("the producer has expired", &[(8, retry), (10, retry), (8, Ok(0)), (10, Ok(2))]),
        ("both", &[(10, retry), (8, retry), (10, retry), (8, Ok(0)), (10, Ok(2))]),
    ];
    for (what, attempts) in cases {
        let mut b = Harness::new(None, empty_log());
        for (request, (sequence, expected)) in (0..).zip(attempts) {
            b.append_batch(sent(0, *sequence), request);
            b.write_and_report();
            assert_eq!(b.acked(), [(request, *expected)], "{what}");
        }
        assert!(!b.replica.has_verifications(), "{what}");
    }
}

#[test]
fn failed_append_does_not_advance_the_producer_sequence() {
    let mut b = Harness::new(None, empty_log());
    b.append_batch(sent(0, 0), 1);
    b.write_and_report();
    b.append_batch(sent(0, 2), 2);
    b.append_batch(sent(0, 4), 3);
    b.fail_append_with_disk_full();
    b.acked();
    b.append_batch(sent(0, 4), 4);
    assert_eq!(b.acked(), [(4, Err(ErrorCode::OutOfOrderSequenceNumber))]);
    b.append_batch(sent(0, 2), 5);
    b.write_and_report();
    assert_eq!(b.acked(), [(5, Ok(2))]);
}

/// Returns producer state with an open transaction that starts at offset `first`.
fn with_transaction(first: i64) -> ProducerTable {
    let mut producers = ProducerTable::default();
    producers.apply(&BatchSummary { is_transactional: true, ..sent(0, 0) }, Offset::new(first));
    producers
}

#[test]
fn an_open_transaction_holds_the_last_stable_offset() {
    let mut b = Harness::new(None, log(6, with_transaction(4), &[]));
    b.append(1, 1);
    assert_eq!(b.appended(6, 7), Advance { written_bytes: 100, visible_bytes: 100, stable_bytes: 0 });
    assert_eq!(b.replica.fetch_bound(FetchIsolation::Committed(Isolation::ReadUncommitted)), Offset::new(7));
    assert_eq!(b.replica.fetch_bound(FetchIsolation::Committed(Isolation::ReadCommitted)), Offset::new(4));
}

#[test]
fn last_stable_offset_advances_once_the_marker_is_committed() {
    // With `flush.messages=1`, records are committed only after a flush.
    let mut b = Harness::new(Some(1), log(6, with_transaction(4), &[]));
    b.append(1, 1);
    b.append_batch(BatchSummary { is_control: true, ..summary(1, None) }, 2);
    let end = EndTxn {
        producer_id: ID,
        producer_epoch: ProducerEpoch::new(0),
        coordinator_epoch: 0,
        timestamp: Timestamp::new(1),
    };
    b.log.update_producers(|producers| producers.apply_marker(&end, Offset::new(7)));
    let bounds = |b: &Harness| (b.replica.high_watermark().get(), b.replica.last_stable_offset().get());
    b.appended(6, 7);
    b.flushed(7);
    assert_eq!(bounds(&b), (7, 4), "the marker is written, but its append is not reported yet");
    b.appended(7, 8);
    assert_eq!(bounds(&b), (7, 4), "the marker is written but not committed");
    b.flushed(8);
    assert_eq!(bounds(&b), (8, 8));
}

#[test]
fn leader_reports_its_epoch_before_the_first_batch() {
    let mut b = Harness::new(None, log(5, ProducerTable::default(), &[(1, 0)]));
    let ends = |b: &Harness| [0, 1, 2, 3, 4, 5].map(|epoch| b.epoch_end_offset(epoch));
    assert_eq!(ends(&b), [Some((0, 0)), Some((1, 5)), Some((1, 5)), Some((3, 5)), None, None]);
    // Epoch 4 begins while an append of epoch 3 is in flight. Lookups ignore that append until it is reported.
    b.append(1, 1);
    b.change(&hosted(Some(ME), 4, 2));
    let unwritten = [Some((0, 0)), Some((1, 5)), Some((1, 5)), Some((1, 5)), Some((4, 5)), None];
    assert_eq!(ends(&b), unwritten);
    let (base, end) = b.write().unwrap();
    assert_eq!(ends(&b), unwritten);
    b.appended(base, end);
    assert_eq!(ends(&b), [Some((0, 0)), Some((1, 5)), Some((1, 5)), Some((3, 6)), Some((4, 6)), None]);
    assert_eq!([0, 4, 5, 6].map(|at| b.replica.epoch_at(Offset::new(at)).unwrap().get()), [1, 1, 3, 4]);
}

#[test]
fn emptied_log_reports_its_last_committed_epoch_only_to_unclean_recovery() {
    let five = Offset::new(5);
    let state =
        LogState { log_start_offset: five, high_watermark: five, ..log(5, ProducerTable::default(), &[(2, 4)]) };
    let b = Harness::new(None, state);
    assert_eq!(b.replica.committed_epoch(), Some(LeaderEpoch::new(2)));
    assert_eq!(b.replica.written_epoch_end(LeaderEpoch::new(9)), (None, five));
    assert_eq!([1, 2, 3].map(|epoch| b.epoch_end_offset(epoch)), [Some((1, 5)), Some((2, 5)), Some((3, 5))]);
}

#[test]
fn epoch_start_is_clamped_after_a_failed_append() {
    let mut b = Harness::new(None, log(5, ProducerTable::default(), &[(1, 0)]));
    b.append(3, 1);
    b.change(&hosted(Some(ME), 4, 2));
    b.fail_append_with_disk_full();
    b.append(1, 2);
    b.write_and_report();
    assert_eq!([b.epoch_end_offset(3), b.epoch_end_offset(4)], [Some((1, 5)), Some((4, 6))]);
}
