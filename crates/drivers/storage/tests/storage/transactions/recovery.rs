//! The transaction index and the last stable offset across restarts, truncations and disk faults.

use std::io::IoSlice;

use ottla_storage::{FaultPlan, FileMode};
use ottla_storage_api::log::{StorageErrorKind, Verification};

use super::*;

const ENTRY_BYTES: u64 = 34;

#[test]
fn unreplicated_marker_below_a_snapshot_holds_back_the_last_stable_offset() {
    // Recovery finds the start of the transaction from a snapshot, or from the producer's previous marker.
    for (before, within) in [(0, 0), (100, 0), (100, 100), (600, 100)] {
        let mut log = Fixture::new();
        log.set_segment_bytes(1 << 20);
        let plain = |count: usize| log.plain(&vec!["x=0"; count + 1].join(" "));
        plain(before);
        log.transactional(0, "a=1");
        log.commit(0);
        let first = log.end();
        log.transactional(0, "a=2");
        plain(within);
        log.transactional(0, "a=3");
        log.replicate();
        let second = log.end();
        log.transactional(1, "b=1");
        log.commit(0);
        log.abort(1);
        log.node.stop(1).unwrap();
        log.restart(CrashKind::Process, |_| {});
        let stable = [0, 1, 2, 3].map(|replicated| {
            log.node.update_high_watermark(LOG, at(second + replicated));
            log.last_stable_offset()
        });
        assert_eq!(stable, [first, first, second, second + 3], "{before}, {within}");
    }
}

#[test]
fn truncating_a_marker_reopens_its_transaction() {
    let log = Fixture::new();
    log.transactional(0, "a=1");
    log.seal();
    let marker_at = log.end();
    log.abort(0);
    log.roll();
    log.node.truncate(LOG, at(marker_at)).unwrap();
    assert_eq!(log.state().derived.first_open_transaction(), Some((at(0), ProducerId::new(0))));
    log.commit(0);
    assert_eq!(log.last_stable_offset(), 0);
    log.replicate();
    assert_eq!(log.committed(), ["a=1"]);
}

#[test]
fn transaction_that_begins_below_the_log_start_offset_is_still_aborted() {
    let mut log = Fixture::new();
    log.transactional(0, "a=1");
    log.seal();
    log.transactional(0, "a=2");
    log.node.advance_log_start(LOG, at(2)).unwrap();
    assert_eq!(log.node.apply_retention(LOG, Timestamp::new(0)).unwrap().len(), 1);
    log.restart(CrashKind::Power { reorders_dir_entries: true }, |_| {});
    assert_eq!(log.state().derived.first_open_transaction(), Some((at(0), ProducerId::new(0))));
    log.abort(0);
    log.plain("b=1");
    log.replicate();
    assert_eq!(log.committed(), ["b=1"]);
}

#[test]
fn append_with_abort_markers_is_rolled_back_on_a_full_disk() {
    for spare in (0..900).step_by(30) {
        let log = Fixture::new();
        // The index entry of this marker is still in memory when the disk fills up.
        log.transactional(1, "b=1");
        log.abort(1);
        log.transactional(0, "a=1");
        let before = log.state().derived.producers();
        log.disk.set_faults(FaultPlan { capacity_bytes: Some(used(&log.disk) + spare), ..FaultPlan::default() });
        let write = vec![log.marker(0, TransactionResult::Abort), large(4, 900)];
        assert_eq!(append(&log.node, write).unwrap_err().kind, StorageErrorKind::Full, "{spare} bytes to spare");
        assert_eq!(log.state().derived.producers(), before);
        log.disk.set_faults(FaultPlan::default());
        log.commit(0);
        log.replicate();
        assert_eq!(log.committed(), ["a=1"], "{spare} bytes to spare");
    }
}

#[test]
fn zeroed_index_entry_aborts_nothing() {
    let mut log = Fixture::new();
    log.transactional(0, "a=1");
    log.commit(0);
    log.replicate();
    log.node.stop(1).unwrap();
    log.restart(CrashKind::Process, |_| {});
    // Simulate a power loss that keeps the length of an unsynced index, but not its content.
    log.restart(CrashKind::Process, |disk| {
        let file = disk.open(&files(disk, ".log")[0].with_extension("txnindex"), FileMode::Create).unwrap();
        file.set_len(ENTRY_BYTES).unwrap();
    });
    assert_eq!(log.committed(), ["a=1"]);
}

#[test]
fn deleted_indexes_below_the_recovery_point_are_rebuilt() {
    for kept_snapshots in [0, usize::MAX] {
        let mut log = Fixture::new();
        for _ in 0..3 {
            log.transactional(0, "a=1");
            log.transactional(1, "b=1");
            log.roll();
            log.abort(0);
            log.commit(1);
        }
        log.replicate();
        log.node.stop(1).unwrap();
        log.restart(CrashKind::Process, |disk| {
            remove_files(disk, "index", 0);
            remove_files(disk, ".snapshot", kept_snapshots);
        });
        assert_eq!(log.committed(), ["b=1"; 3]);
        log.restart(CrashKind::Power { reorders_dir_entries: true }, |_| {});
        assert_eq!(log.committed(), ["b=1"; 3]);
    }
}

#[test]
fn read_uses_only_the_index_entries_near_its_range() {
    const COUNT: u64 = 300;
    let log = Fixture::new();
    log.set_segment_bytes(1 << 20);
    for _ in 0..COUNT {
        log.transactional(0, "a=1");
        log.abort(0);
    }
    log.roll();
    let aborted = |from, upper| {
        let from = at(from);
        let upper = at(upper);
        let read = LogRead {
            log: LOG,
            from,
            upper,
            max_bytes: 1 << 20,
            at_least_one: true,
            with_aborted: true,
            verification: Verification::Required,
        };
        let slice = log.node.read(&read).unwrap();
        (slice.aborted.iter().map(|it| it.first_offset.get()).collect::<Vec<_>>(), slice.needs_examination)
    };
    assert_eq!(aborted(0, 600), ((0..600).step_by(2).collect(), false));
    // Corrupt an entry near each end of the index, so that a lookup asks for a rebuild if it scans that far.
    let index = log.disk.open(&files(&log.disk, ".txnindex")[0], FileMode::Write).unwrap();
    for entry in [1, COUNT - 2] {
        index.write_at(entry * ENTRY_BYTES, &[IoSlice::new(&[0xff])]).unwrap();
    }
    assert_eq!(aborted(301, 305), (vec![300, 302, 304], false));
    assert_eq!(aborted(0, 600), ((0..600).step_by(2).collect(), true));
}
