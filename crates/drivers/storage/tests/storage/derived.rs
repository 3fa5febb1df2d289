//! The producer state and leader epoch cache that a log shares with the engine.

use ottla_protocol::ids::{LeaderEpoch, ProducerId, Timestamp};
use ottla_protocol::records::TransactionResult;
use ottla_storage_api::log::{DerivedState, DiskJob, DiskReport, LogConfig, PendingBatch, ProducerExpiration};

use crate::support::*;

fn ids(derived: &DerivedState) -> Vec<i64> {
    derived.producers().iter().map(|(id, _)| id.get()).collect()
}

#[test]
fn derived_state_tracks_the_open_log() {
    let harness = Harness::memory();
    let node = harness.start();
    let derived = open(&node, config()).derived;
    append(&node, vec![idempotent(0, 1, 0, 2, true)]).unwrap();
    let next = PendingBatch { leader_epoch: LeaderEpoch::new(4), ..idempotent(2, 2, 0, 2, false) };
    append(&node, vec![next]).unwrap();
    assert_eq!(ids(&derived), [1, 2]);
    assert_eq!(derived.first_open_transaction(), Some((at(0), ProducerId::new(1))));
    assert_eq!(derived.epochs().entries(), [(LeaderEpoch::new(0), at(0)), (LeaderEpoch::new(4), at(2))]);
    // Reopening an open log returns the same state.
    assert_eq!(ids(&open(&node, config()).derived), [1, 2]);
    node.update_high_watermark(LOG, at(4));
    node.advance_log_start(LOG, at(3)).unwrap();
    assert_eq!(derived.epochs().entries(), [(LeaderEpoch::new(4), at(3))]);
}

#[test]
fn completed_transaction_is_unstable_until_its_marker_is_committed() {
    let harness = Harness::memory();
    let node = harness.start();
    let derived = open(&node, config()).derived;
    append(&node, vec![idempotent(0, 1, 0, 2, true), marker(2, 1, TransactionResult::Commit)]).unwrap();
    node.update_high_watermark(LOG, at(2));
    assert_eq!(derived.first_unstable_offset(at(2)), Some(at(0)));
    // After a restart, recovery finds the marker above the high watermark again.
    assert_eq!(node.run_housekeeping(Timestamp::new(0)), []);
    drop(node);
    let node = harness.start();
    let state = open(&node, config());
    assert_eq!((state.high_watermark, state.derived.first_unstable_offset(at(2))), (at(2), Some(at(0))));
    node.update_high_watermark(LOG, at(3));
    assert_eq!(state.derived.first_unstable_offset(at(0)), None, "the completed transaction is no longer tracked");
}

#[test]
fn retention_job_expires_idle_producers() {
    let harness = Harness::memory();
    let node = harness.start();
    let derived = open(&node, config()).derived;
    // All batches have timestamp 5.
    let batches =
        [(0, 1, false), (2, 2, true), (4, 3, false)].map(|(base, id, is_open)| idempotent(base, id, 0, 2, is_open));
    append(&node, batches.into()).unwrap();
    let retain = |producer_id_expiration_ms: i64| {
        let job = DiskJob::ApplyRetention {
            log: LOG,
            now: Timestamp::new(105),
            producer_expiration: ProducerExpiration::after(producer_id_expiration_ms),
            limits: Default::default(),
        };
        let report = node.execute(job);
        assert!(matches!(report, Some(DiskReport::RetentionApplied(LOG, Ok(report))) if report.passes.is_empty()));
    };
    retain(101);
    assert_eq!(ids(&derived), [1, 2, 3]);
    retain(100);
    assert_eq!(ids(&derived), [2], "a producer with an open transaction is kept");
    node.stop(1).unwrap();
    drop(node);
    assert_eq!(ids(&open(&harness.start(), config()).derived), [2]);
}

#[test]
fn crash_does_not_bring_back_many_expired_producers() {
    let harness = Harness::memory();
    let node = harness.start();
    let config = || LogConfig { segment_bytes: 1 << 20, ..config() };
    open(&node, config());
    append(&node, (0..100).map(|id| idempotent(id, id, 0, 1, false)).collect()).unwrap();
    node.expire_producers(LOG, Timestamp::new(105), ProducerExpiration::after(100));
    append(&node, vec![idempotent(100, 100, 0, 1, false)]).unwrap();
    assert_eq!(node.run_housekeeping(Timestamp::new(105)), []);
    drop(node);
    assert_eq!(ids(&open(&harness.start(), config()).derived), [100]);
}
