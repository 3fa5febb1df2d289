//! While memory is short, logs write larger segments, and still delete their records on time.

use ottla_protocol::ids::Timestamp;
use ottla_storage::LogManager;
use ottla_storage_api::log::{CleanupPolicy, LogConfig, LogWrite, RetentionLimits};
use ottla_storage_api::memory::{PoolLimits, SEGMENT_BYTES, StateKind};

use crate::support::*;

/// Starts a node with memory for this many segments.
fn start(harness: &Harness, segments: u64) -> LogManager {
    let node = harness.start();
    node.memory_pool().set_limits(PoolLimits { state_bytes: Some(segments * SEGMENT_BYTES), ..PoolLimits::default() });
    node
}

/// Starts a node on which no segment may roll unless a deletion needs it.
fn start_full(harness: &Harness) -> LogManager {
    let node = start(harness, 100);
    node.memory_pool().add(StateKind::Segments, 100 * SEGMENT_BYTES);
    node
}

fn segments(node: &LogManager) -> u64 {
    node.segment_stats().usage.used_bytes / SEGMENT_BYTES
}

/// Appends a record whose timestamp is the time. Returns whether the log has rolled.
fn append_at(node: &LogManager, offset: i64, ms: i64) -> bool {
    let report = node.append(&LogWrite::new(LOG, vec![batch(offset, &[ms])], Timestamp::new(ms)));
    node.update_high_watermark(LOG, at(offset + 1));
    report.unwrap().rolled
}

#[test]
fn the_log_with_many_segments_stops_rolling_first_and_loses_nothing() {
    let harness = Harness::memory();
    let node = start(&harness, 40);
    open(&node, small_config());
    let end = fill(&node, 0, 400);

    let stats = node.segment_stats();
    assert!(segments(&node) == 31 && stats.is_postponing && stats.postponed_rolls > 0, "{stats:?}");
    assert_eq!(stats.largest.unwrap().to_string(), "t/0");
    assert_eq!(all(&node, 0), Vec::from_iter((0..end).step_by(2)));

    let quiet = log_id(1);
    node.open(&open_request(quiet, "quiet", small_config())).unwrap();
    let rolls = [0, 1].map(|offset| append_to(&node, quiet, vec![large(offset, 800)]).unwrap().rolled);
    assert_eq!(rolls, [false, true]);
}

#[test]
fn other_state_alone_postpones_no_roll() {
    let harness = Harness::memory();
    let node = start(&harness, 1000);
    node.memory_pool().set(StateKind::Offsets, 800 * SEGMENT_BYTES);
    open(&node, small_config());
    fill(&node, 0, 400);
    assert!(segments(&node) > 50 && node.segment_stats().postponed_rolls == 0);
}

#[test]
fn records_expire_on_time_although_their_segment_has_not_rolled() {
    let harness = Harness::memory();
    let config = LogConfig { segment_ms: 1000, retention_ms: Some(10_000), ..flush_config() };
    let node = start_full(&harness);
    open(&node, config.clone());

    let mut start = 0;
    for second in 0..60 {
        assert!(!append_at(&node, second, second * 1000));
        let passes = node.apply_retention(LOG, Timestamp::new(second * 1000)).unwrap();
        start = passes.last().map_or(start, |pass| pass.log_start_offset.get());

        // With a roll each `segment.ms`, a record could stay that much longer than `retention.ms`.
        assert!((second - 11..=(second - 10).max(0)).contains(&start), "the log starts at {start} after {second} s");
        assert!(segments(&node) <= 102, "the files go too");
    }

    node.stop(1).unwrap();
    drop(node);
    assert_eq!(open(&harness.start(), config).log_start_offset, at(start));
}

#[test]
fn rolls_that_compaction_and_retention_by_size_need_are_not_postponed() {
    let compact = CleanupPolicy { compact: true, delete: false };
    let by_lag =
        LogConfig { cleanup_policy: compact, segment_ms: 1000, max_compaction_lag_ms: Some(1000), ..flush_config() };
    let by_size = LogConfig { segment_bytes: 150, retention_bytes: Some(300), ..flush_config() };

    // Nothing cleans or deletes the segments here.
    for (config, expected_rolls) in [
        (by_lag.clone(), 9),
        (LogConfig { max_compaction_lag_ms: None, ..by_lag }, 3),
        (by_size.clone(), 9),
        (LogConfig { retention_bytes: None, ..by_size }, 0),
    ] {
        let harness = Harness::memory();
        let node = start_full(&harness);
        open(&node, config);
        assert_eq!((0..10).filter(|offset| append_at(&node, *offset, offset * 2000)).count(), expected_rolls);
    }
}

#[test]
fn a_follower_deletes_the_file_whose_records_its_leader_has_expired() {
    let harness = Harness::memory();
    let node = start_full(&harness);
    open(&node, LogConfig { segment_ms: 1000, retention_ms: Some(10_000), ..flush_config() });

    let mut removed = 0;
    for second in 0..25 {
        append_at(&node, second, second * 1000);
        let leader_start = at((second - 10).max(0));
        node.advance_log_start(LOG, leader_start).unwrap();

        let limits = RetentionLimits { log_start_offset: leader_start, ..RetentionLimits::default() };
        let passes = node.apply_retention_within(LOG, Timestamp::new(second * 1000), limits).unwrap().passes;
        removed += passes.iter().map(|pass| pass.segments).sum::<u32>();
    }
    assert_eq!(removed, 1);
}
