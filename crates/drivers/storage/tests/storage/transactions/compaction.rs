//! Compaction of logs with transactions.

use std::sync::atomic::{AtomicBool, AtomicI64, Ordering};

use ottla_protocol::records::empty_batch;
use ottla_storage::{FaultPlan, Operation};
use ottla_storage_api::log::StorageErrorKind;

use super::*;
use crate::clean::{CRASH_KINDS, RETENTION_MS};

#[test]
fn aborted_records_are_removed_and_supersede_nothing() {
    let log = Fixture::new();
    log.plain("a=0 b=0 c=0");
    log.transactional(0, "a=1 b");
    log.transactional(1, "c=2");
    log.abort(0);
    log.commit(1);
    log.expire_producers();
    assert_eq!(log.compact(0), ["a=0 b=0", "c=2", "Abort", "Commit"]);
    assert_eq!(log.committed(), ["a=0", "b=0", "c=2"]);
}

#[test]
fn marker_is_retained_while_it_has_data_and_then_until_its_delete_horizon() {
    let log = Fixture::new();
    log.transactional(0, "a=1");
    log.transactional(1, "b=1");
    log.commit(0);
    log.abort(1);
    log.expire_producers();
    assert_eq!(log.compact(0), ["a=1", "Commit", "Abort"]);
    assert_eq!(files(&log.disk, ".txnindex").len(), 1);
    assert_eq!(log.compact(10), ["a=1", "Commit", "Abort@1010"]);
    assert_eq!(files(&log.disk, ".txnindex").len(), 0);
    assert_eq!(log.compact(1009), ["a=1", "Commit", "Abort@1010"]);
    assert_eq!(log.compact(1010), ["a=1", "Commit"]);
    log.plain("a=2");
    assert_eq!(log.compact(5000), ["Commit", "a=2"]);
    assert_eq!(log.compact(5000), ["Commit@6000", "a=2"]);
    assert_eq!(log.compact(6000), ["a=2"]);
}

#[test]
fn round_waits_for_the_last_stable_offset_and_requests_another_check() {
    let log = Fixture::new();
    log.plain("a=0");
    log.transactional(0, "a=1");
    log.seal();
    let blocked = CleanReport { next_check_in_ms: Some(0), ..CleanReport::default() };
    assert_eq!(log.try_clean(7, LARGE_BUFFER_BYTES).unwrap(), blocked, "the transaction is open");
    log.commit(0);
    assert_eq!(log.try_clean(7, LARGE_BUFFER_BYTES).unwrap(), blocked, "the marker is not replicated");
    log.replicate();
    log.try_clean(7, LARGE_BUFFER_BYTES).unwrap();
    assert_eq!(log.batches(), ["a=1", "Commit"]);
    assert_eq!(log.try_clean(7, LARGE_BUFFER_BYTES).unwrap(), CleanReport::default());
}

#[test]
fn marker_in_the_active_segment_is_flushed_before_its_records_supersede_others() {
    for seed in 0..8 {
        let mut log = Fixture::seeded(seed);
        log.plain("a=0");
        log.transactional(0, "a=1");
        log.seal();
        assert_eq!(log.node.run_housekeeping(Timestamp::new(0)), []);
        log.commit(0);
        log.replicate();
        log.try_clean(0, LARGE_BUFFER_BYTES).unwrap();
        log.restart(CrashKind::Power { reorders_dir_entries: true }, |_| {});
        assert_eq!(log.committed(), ["a=1"], "seed {seed}");
    }
}

/// Covers the Apache Kafka bug KAFKA-8351.
#[test]
fn marker_is_retained_if_its_data_is_in_an_earlier_segment_group() {
    let log = Fixture::new();
    log.transactional(0, "a=1");
    log.seal();
    log.commit(0);
    log.expire_producers();
    for round in 0..3 {
        log.seal();
        log.set_segment_bytes(1);
        log.try_clean(round * RETENTION_MS, LARGE_BUFFER_BYTES).unwrap().cleaned.unwrap();
        assert_eq!(log.batches(), ["a=1", "Commit"]);
    }
}

/// Returns a log with two sealed segments and two aborted transactions. A cleaning round with a minimal offset map
/// stops before it reaches those transactions.
fn log_with_aborts_beyond_a_small_offset_map() -> Fixture {
    let log = Fixture::new();
    log.plain("a=0 a=1");
    log.transactional(0, "a=2");
    log.transactional(1, "b=3");
    log.abort(0);
    log.roll();
    log.abort(1);
    log.transactional(0, "c=4");
    log.commit(0);
    log.seal();
    log
}

/// Covers the Apache Kafka bug KAFKA-13727.
#[test]
fn aborted_records_beyond_a_full_offset_map_stay_aborted() {
    let log = log_with_aborts_beyond_a_small_offset_map();
    assert_eq!(log.try_clean(0, 1).unwrap().cleaned.unwrap().first_dirty_offset, at(2));
    assert_eq!(log.batches(), ["a=1", "a=2", "b=3", "Abort", "Abort", "c=4", "Commit"]);
    assert_eq!(log.committed(), ["a=1", "c=4"]);
    while log.try_clean(0, 1).unwrap().cleaned.is_some() {
        assert_eq!(log.committed(), ["a=1", "c=4"]);
    }
}

#[test]
fn crashes_during_a_swap_expose_no_aborted_record() {
    let stop_after = |count| FaultPlan { stop_after: Some(count), ..FaultPlan::default() };
    for first in 0.. {
        let log = log_with_aborts_beyond_a_small_offset_map();
        assert_eq!(log.node.run_housekeeping(Timestamp::new(0)), []);
        log.disk.set_faults(stop_after(first));
        if log.try_clean(0, 1).is_ok() {
            assert!(first > 20, "the round took only {first} mutations");
            return;
        }
        let mut crashed = Vec::from(CRASH_KINDS.map(|kind| log.disk.crash(kind)));
        if !files(&crashed[0], ".swap").is_empty() {
            // Lose power while recovery completes the swap.
            for second in 0..24 {
                let disk = log.disk.crash(CrashKind::Process);
                disk.set_faults(stop_after(second));
                if let Ok(node) = Harness::on(&disk).try_start_on(&["d0"]) {
                    let _ = node.open(&open_request(LOG, "t", compacted()));
                }
                crashed.push(disk.crash(CrashKind::Power { reorders_dir_entries: true }));
            }
        }
        for (case, disk) in crashed.into_iter().enumerate() {
            let committed = Fixture::on(disk, false).committed();
            assert_eq!(
                committed.strip_prefix(&["a=0".to_owned()]).unwrap_or(&committed),
                ["a=1", "c=4"],
                "{first}, {case}"
            );
        }
    }
}

#[test]
fn round_without_space_for_the_transaction_index_changes_nothing() {
    let log = log_with_aborts_beyond_a_small_offset_map();
    let before = log.batches();
    let full = vec![(Operation::Write, ".txnindex.cleaned".to_owned())];
    log.disk.set_faults(FaultPlan { full, ..FaultPlan::default() });
    assert_eq!(log.try_clean(0, 1).unwrap_err().kind, StorageErrorKind::Full);
    assert_eq!((log.batches(), files(&log.disk, ".cleaned")), (before, Vec::new()));
    assert_eq!(log.committed(), ["a=0", "a=1", "c=4"]);
}

#[test]
fn last_batch_of_an_active_producer_is_retained_with_its_marker() {
    let log = Fixture::new();
    log.transactional(0, "a=1");
    log.transactional(0, "a=2");
    log.abort(0);
    for round in 0..3 {
        assert_eq!(log.compact(round * RETENTION_MS), ["empty", "Abort"]);
    }
    let follower = log.new_follower();
    let id = ProducerId::new(0);
    let state = follower.state().derived.producer(id).unwrap();
    assert_eq!((state.next_sequence(), state.current_txn_first_offset), (Sequence::new(2), None));
}

/// Covers the Apache Kafka bug KAFKA-8335.
#[test]
fn only_the_last_marker_of_a_producer_without_sequences_is_retained() {
    let log = Fixture::new();
    for _ in 0..3 {
        log.transactional(WITHOUT_SEQUENCE, "a=1");
        log.commit(WITHOUT_SEQUENCE);
    }
    log.plain("a=2");
    log.compact(0);
    log.compact(0);
    assert_eq!(log.compact(RETENTION_MS), ["Commit@1000", "a=2"]);
    assert_eq!(log.new_follower().state().derived.producers(), log.state().derived.producers());
    log.expire_producers();
    assert_eq!(log.compact(RETENTION_MS), ["a=2"]);
}

#[test]
fn lagging_follower_ends_its_transaction_with_the_last_marker_of_an_active_producer() {
    let mut log = Fixture::new();
    log.transactional(0, "a=1");
    let follower = log.new_follower();
    log.epochs.insert(0, 1);
    log.abort(0);
    log.compact(0);
    log.compact(0);
    assert_eq!(log.compact(RETENTION_MS), ["Abort@1000"]);
    follower.fetch_from(&log);
    assert_eq!((follower.last_stable_offset(), follower.committed()), (log.end(), Vec::new()));
    // The follower sets its own delete horizon: it keeps the marker for a full `delete.retention.ms` after it has
    // removed the aborted records.
    follower.expire_producers();
    assert_eq!(follower.compact(5000), ["Abort"]);
    assert_eq!(follower.compact(5000), ["Abort@6000"]);
}

#[test]
fn empty_control_batch_sets_the_producer_epoch_and_ends_no_transaction() {
    let mut log = Fixture::new();
    log.transactional(1, "a=1");
    log.epochs.extend([(0, 4), (1, 5)]);
    for producer in [0, 1] {
        let header = headers(&log.marker(producer, TransactionResult::Abort).bytes)[0];
        append(&log.node, vec![pending(log.end(), 0, empty_batch(&header))]).unwrap();
    }
    let check = |log: &Fixture| {
        let producers = log.state().derived.producers();
        let found: Vec<_> =
            producers.iter().map(|(_, state)| (state.epoch.get(), state.current_txn_first_offset)).collect();
        assert_eq!(found, [(4, None), (5, Some(at(0)))]);
    };
    check(&log);
    log.restart(CrashKind::Process, |_| {});
    check(&log);
    log.abort(1);
    log.node.truncate(LOG, at(3)).unwrap();
    check(&log);
    log.abort(1);
    assert_eq!(log.compact(0), ["empty", "Abort"], "only the last batch of producer 0 is still needed");
}

#[test]
fn old_snapshot_does_not_reopen_a_transaction_whose_marker_was_removed() {
    let mut log = Fixture::new();
    log.transactional(0, "a=1");
    log.seal();
    log.abort(0);
    log.expire_producers();
    for round in 0..3 {
        log.seal();
        // Prevent segment merging, which would delete the producer snapshot between the batch and its marker.
        log.set_segment_bytes(1);
        log.try_clean(round * RETENTION_MS, LARGE_BUFFER_BYTES).unwrap();
    }
    assert_eq!(log.batches(), [""; 0]);
    log.restart(CrashKind::Process, |disk| remove_files(disk, ".snapshot", 1));
    assert_eq!(log.last_stable_offset(), log.end());
}

#[test]
fn lost_transaction_index_is_rebuilt_before_the_round() {
    let mut log = Fixture::new();
    log.plain("a=0");
    log.transactional(0, "a=1");
    log.abort(0);
    log.seal();
    log.node.stop(1).unwrap();
    log.restart(CrashKind::Process, |disk| remove_files(disk, ".txnindex", 0));
    assert_eq!(log.compact(0), ["a=0", "empty", "Abort"]);
}

#[test]
fn concurrent_reader_sees_no_aborted_record_while_segments_are_removed() {
    let log = Fixture::new();
    let from = AtomicI64::new(0);
    let upper = AtomicI64::new(0);
    let is_done = AtomicBool::new(false);
    std::thread::scope(|scope| {
        scope.spawn(|| {
            while !is_done.load(Ordering::Acquire) {
                let from = from.load(Ordering::Acquire);
                let upper = upper.load(Ordering::Acquire);
                assert_eq!(read_committed(&log.node, from, upper, 1000), Records::new());
            }
        });
        for round in 0..100 {
            from.store(log.end(), Ordering::Release);
            log.transactional(0, "a=1");
            log.abort(0);
            log.expire_producers();
            log.seal();
            upper.store(log.end(), Ordering::Release);
            if round % 2 == 0 {
                log.compact(0);
                log.compact(0);
            } else {
                log.node.advance_log_start(LOG, at(log.end() - 1)).unwrap();
                log.node.apply_retention(LOG, Timestamp::new(0)).unwrap();
            }
        }
        is_done.store(true, Ordering::Release);
    });
}
