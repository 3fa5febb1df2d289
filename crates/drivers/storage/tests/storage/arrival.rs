//! A record is kept for its retention after its arrival, whatever its timestamp, and wherever it is copied.

use ottla_protocol::ids::Timestamp;
use ottla_storage::{CrashKind, LogManager};
use ottla_storage_api::log::{AgeBasis, DeletionCause, DiskJob, LogConfig, LogWrite, RetentionLimits};
use ottla_storage_api::memory::{PoolLimits, SEGMENT_BYTES, StateKind};

use crate::support::*;

const DAY_MS: i64 = 86_400_000;

fn weekly() -> LogConfig {
    LogConfig { age_basis: AgeBasis::Arrival, segment_ms: DAY_MS, ..flush_config() }
}

fn on_day(harness: &Harness, day: i64) -> Timestamp {
    let now = Timestamp::new(day * DAY_MS);
    harness.memory.as_ref().unwrap().set_now(now);
    now
}

/// Appends two records from 1970, which arrived in the cluster on `arrival_day`.
fn append_old(harness: &Harness, node: &LogManager, offset: i64, day: i64, arrival_day: i64) {
    let write = LogWrite::new(LOG, vec![batch(offset, &[1, 1])], on_day(harness, day));
    node.append(&LogWrite { arrived_at: Timestamp::new(arrival_day * DAY_MS), ..write }).unwrap();
    node.update_high_watermark(LOG, at(offset + 2));
}

/// Applies retention, and returns the new log start offset if it has changed.
fn expire(harness: &Harness, node: &LogManager, day: i64) -> Option<i64> {
    let passes = node.apply_retention(LOG, on_day(harness, day)).unwrap();
    passes.last().map(|pass| pass.log_start_offset.get())
}

fn restart(harness: &Harness, node: LogManager, end: i64) -> LogManager {
    node.stop(1).unwrap();
    drop(node);

    let node = harness.start();
    open(&node, weekly());
    node.update_high_watermark(LOG, at(end));
    node
}

#[test]
fn an_old_record_stays_for_a_week_after_its_first_arrival_also_across_a_restart() {
    // The records are new, copied, or written by a node whose clock is behind.
    for (written_on, arrived_on) in [(100, 100), (105, 100), (60, 100)] {
        let harness = Harness::memory();
        let node = harness.start();
        open(&node, weekly());
        append_old(&harness, &node, 0, written_on, arrived_on);
        assert_eq!(expire(&harness, &node, 106), None);

        let node = restart(&harness, node, 2);
        assert_eq!([107, 108].map(|day| expire(&harness, &node, day)), [None, Some(2)], "written on day {written_on}");
    }
}

#[test]
fn the_replay_of_the_journal_does_not_restart_the_retention() {
    let harness = Harness::memory().journaled_if(true);
    let node = harness.start();
    open(&node, weekly());
    append_old(&harness, &node, 0, 100, 100);

    let harness = Harness::on(&harness.memory.as_ref().unwrap().crash(CrashKind::Process)).journaled_if(true);
    on_day(&harness, 106);
    let node = harness.start();
    assert_eq!(open(&node, weekly()).log_end_offset, at(2));

    node.update_high_watermark(LOG, at(2));
    assert_eq!([107, 108].map(|day| expire(&harness, &node, day)), [None, Some(2)]);
}

#[test]
fn an_erasure_does_not_restart_the_retention() {
    let harness = Harness::memory();
    let node = harness.start();
    open(&node, LogConfig { file_delete_delay_ms: 0, ..weekly() });
    append_old(&harness, &node, 0, 100, 100);
    append_old(&harness, &node, 2, 100, 100);

    node.advance_log_start(LOG, at(2)).unwrap();
    assert_eq!(node.run_housekeeping(on_day(&harness, 105)), []);
    assert!(harness.names("d0/t-0").iter().any(|name| name.ends_with("02.log")));

    let node = restart(&harness, node, 4);
    assert_eq!([107, 108].map(|day| expire(&harness, &node, day)), [None, Some(4)]);
}

#[test]
fn timestamps_that_stand_still_expire_day_by_day_even_if_no_segment_may_roll() {
    for is_memory_short in [false, true] {
        let harness = Harness::memory();
        let node = harness.start();
        if is_memory_short {
            let state_bytes = 100 * SEGMENT_BYTES;
            node.memory_pool().set_limits(PoolLimits { state_bytes: Some(state_bytes), ..PoolLimits::default() });
            node.memory_pool().add(StateKind::Segments, state_bytes);
        }
        open(&node, weekly());

        let mut start = 0;
        for index in 0..30 {
            append_old(&harness, &node, 2 * index, 100 + index, 100 + index);
            start = expire(&harness, &node, 100 + index).unwrap_or(start);

            let kept_days = index - start / 2;
            assert!((index.min(7)..=11).contains(&kept_days), "{kept_days} of {index} days, {is_memory_short}");
        }
    }
}

#[test]
fn an_arrival_that_a_wrong_clock_has_dated_counts_from_when_that_is_noticed() {
    let harness = Harness::memory();
    let node = harness.start();
    open(&node, weekly());
    append_old(&harness, &node, 0, 500, 500);

    assert_eq!([100, 107, 108].map(|day| expire(&harness, &node, day)), [None, None, Some(2)]);
}

#[test]
fn a_job_says_whether_its_limit_has_kept_expired_records() {
    let harness = Harness::memory();
    let node = harness.start();
    open(&node, weekly());
    append_old(&harness, &node, 0, 100, 100);

    let is_limited = |day| node.apply_retention_within(LOG, on_day(&harness, day), RetentionLimits::default());
    assert_eq!([107, 108].map(|day| is_limited(day).unwrap().is_limited), [false, true]);
}

#[test]
fn only_a_trim_rewrites_the_segment_that_the_start_falls_into() {
    for (cause, is_rewritten) in [(DeletionCause::Retention, false), (DeletionCause::Trim, true)] {
        let harness = Harness::memory();
        let node = harness.start();
        open(&node, LogConfig { file_delete_delay_ms: 0, ..weekly() });
        append_old(&harness, &node, 0, 100, 100);
        append_old(&harness, &node, 2, 100, 100);

        node.execute(DiskJob::AdvanceLogStart(LOG, at(2), cause));
        assert_eq!(node.run_housekeeping(on_day(&harness, 100)), []);

        assert_eq!(all(&node, 2), [2]);
        assert_eq!(harness.names("d0/t-0").iter().any(|name| name.ends_with("02.log")), is_rewritten);
    }
}
