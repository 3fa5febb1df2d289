//! Log behaviour in the absence of disk faults.

use ottla_protocol::ids::{LeaderEpoch, LogId, PartitionId, ProducerId, Timestamp, Uuid};
use ottla_protocol::records::{BatchBuilder, BatchView, Compression, Records, TransactionResult};
use ottla_storage::FileMode;
use ottla_storage_api::log::{
    CleanupPolicy, LogConfig, LogOpen, LogRead, OffsetQuery, RemovalReason, RetentionLimits, SequenceCheck,
    StorageErrorKind, StrayId, StrayPart, Verification,
};
use std::io::IoSlice;
use std::sync::Arc;

use crate::support::*;

on_both_disks!(
    a_new_log_is_empty,
    appends_are_read_back_with_their_offsets_and_epochs,
    reads_are_whole_batches_within_bounds,
    segments_roll_and_reads_span_them,
    log_is_reloaded_after_clean_and_unclean_shutdown,
    offsets_are_found_by_time,
    aborted_transactions_are_listed,
    retention_deletes_the_oldest_segments,
    retention_stays_within_its_limits,
    nothing_above_the_high_watermark_is_removed,
    deleted_log_is_removed_after_the_delete_delay,
    log_with_another_topic_id_becomes_stray,
    stray_log_is_renamed_and_not_loaded,
    a_replica_can_be_removed_repeatedly,
    open_log_marked_stray_keeps_its_records,
    a_stray_is_inspected_and_deleted_in_parts,
    a_stray_with_cut_bytes_is_left_to_the_operator,
    dir_without_topic_id_is_never_served,
    dir_without_topic_id_does_not_prevent_a_clean_shutdown,
    new_log_does_not_inherit_a_leftover_log_start_offset,
    unrelated_dir_named_like_a_partition_is_kept_as_stray,
    recreated_log_opens_while_the_old_log_is_marked_stray,
    logs_are_balanced_across_log_dirs,
    deleted_logs_do_not_count_for_placement,
    quorum_state_and_latest_snapshot_survive_restart,
    leader_epochs_survive_restart,
    producer_state_survives_restart,
    segments_roll_after_segment_ms,
    log_dir_of_another_node_or_cluster_is_rejected,
);

fn a_new_log_is_empty(harness: &Harness) {
    let node = harness.start();
    let scan = node.scan().unwrap();
    assert_eq!((scan.logs.len(), scan.quorum_state, scan.snapshot, scan.clean_broker_epoch), (0, None, None, None));
    let state = open(&node, config());
    assert!(state.created);
    assert_eq!((state.log_start_offset, state.log_end_offset, state.high_watermark), (at(0), at(0), at(0)));
    assert_eq!(read(&node, 0, 0, 1000), (vec![], 0));
    assert!(node.load_records(LOG, at(0), 1000).unwrap().is_empty());
    assert_eq!(find_offset(&node, OffsetQuery::MaxTimestamp, at(0)).unwrap(), None);
    let missing = LogId { topic_id: Uuid::from_u128(5), ..LOG };
    assert_eq!(node.flush(missing, at(1)).unwrap_err().kind, StorageErrorKind::Missing);
}

fn appends_are_read_back_with_their_offsets_and_epochs(harness: &Harness) {
    let node = harness.start();
    open(&node, config());
    let last = batch_of(4, 4, &[6, 7], BatchBuilder::new().compression(Compression::Lz4, None));
    let batches = vec![batch(0, &[1, 2, 3]), batch_of(3, 3, &[5], BatchBuilder::new()), last];
    let size: usize = batches.iter().map(|batch| batch.bytes.len()).sum();
    let report = append(&node, batches).unwrap();
    assert_eq!((report.base_offset, report.log_end_offset), (at(0), at(6)));
    assert_eq!((report.size_bytes, report.segment_base, report.rolled), (size as u64, at(0), false));
    let loaded = node.load_records(LOG, at(0), 10_000).unwrap();
    assert_eq!(bases(&loaded), [0, 3, 4]);
    let epochs: Vec<_> = ottla_protocol::records::batches(&loaded)
        .map(|batch| batch.unwrap().header().leader_epoch.unwrap().get())
        .collect();
    assert_eq!(epochs, [0, 3, 4]);
    let stale = append(&node, vec![batch(2, &[1])]).unwrap_err();
    assert_eq!(stale.kind, StorageErrorKind::Corrupt, "{stale}");
    assert_eq!(node.flush(LOG, at(1)).unwrap().up_to, at(6));
}

fn reads_are_whole_batches_within_bounds(harness: &Harness) {
    let node = harness.start();
    open(&node, LogConfig { segment_bytes: 1 << 20, ..config() });
    fill(&node, 0, 20);
    let size = u32::try_from(batch(0, &[0, 10]).bytes.len()).unwrap();
    for from in 0..40 {
        let first = from / 2 * 2;
        assert_eq!(read(&node, from, 40, 1), (vec![first], first + 2), "a read returns at least one batch");
        let none = LogRead {
            log: LOG,
            from: at(from),
            upper: at(40),
            max_bytes: size - 1,
            at_least_one: false,
            with_aborted: false,
            verification: Verification::Required,
        };
        assert_eq!(node.read(&none).unwrap().records.size_bytes(), 0);
        for count in 1..=5 {
            for upper in (first + 2..=40).step_by(2) {
                let end = (first + 2 * count).min(upper);
                let expected: Vec<_> = (first..end).step_by(2).collect();
                let max_bytes = size * u32::try_from(count).unwrap() + size / 2;
                assert_eq!(read(&node, from, upper, max_bytes), (expected, end), "{from} {count} {upper}");
            }
        }
    }
    let complete = LogRead {
        log: LOG,
        from: at(0),
        upper: at(40),
        max_bytes: 1 << 30,
        at_least_one: true,
        with_aborted: false,
        verification: Verification::Required,
    };
    let is_held = matches!(node.read(&complete).unwrap().records, Records::External(_));
    assert_eq!(
        is_held,
        harness.disk.open(&harness.root.join("d0/meta.properties"), FileMode::Read).unwrap().descriptor(0..0).is_some()
    );
}

fn segments_roll_and_reads_span_them(harness: &Harness) {
    let node = harness.start();
    open(&node, config());
    // One append that spans several segments.
    let batches: Vec<_> = (0..30).map(|n| batch(2 * n, &[n, n])).collect();
    let report = append(&node, batches).unwrap();
    assert!(report.rolled);
    let expected: Vec<_> = (0..30).map(|n| 2 * n).collect();
    assert_eq!(all(&node, 0), expected);
    let logs = harness.names("d0/t-0").into_iter().filter(|name| name.ends_with(".log")).count();
    assert!(logs > 3, "{logs}");
    for name in harness.names("d0/t-0").iter().filter(|name| name.ends_with(".log")) {
        assert!(harness.disk.file_len(&harness.root.join("d0/t-0").join(name)).unwrap() <= 1000);
    }
    // A batch larger than `segment.bytes` gets its own segment.
    let large = batch(60, &[0; 40]);
    assert!(large.bytes.len() > 1000);
    append(&node, vec![large]).unwrap();
    append(&node, vec![batch(100, &[1])]).unwrap();
    assert_eq!(read(&node, 60, 101, 10), (vec![60], 100));
    assert_eq!(read(&node, 100, 101, 10), (vec![100], 101));
}

fn log_is_reloaded_after_clean_and_unclean_shutdown(harness: &Harness) {
    let cluster = harness.start().cluster_id().to_owned();
    for (round, is_clean) in [true, false, false, true, true].into_iter().enumerate() {
        let node = harness.start();
        assert_eq!(node.cluster_id(), cluster);
        let scan = node.scan().unwrap();
        let state = open(&node, config());
        let end = 20 * i64::try_from(round).unwrap();
        assert_eq!((state.created, state.log_end_offset, state.truncated_bytes), (round == 0, at(end), 0));
        if round > 0 {
            assert_eq!((scan.logs.len(), scan.logs[0].log, scan.logs[0].topic.as_ref()), (1, LOG, "t"));
            assert_eq!(state.high_watermark, at(end.min(if round == 2 || round == 3 { 20 } else { end })));
        }
        fill(&node, end, 10);
        assert_eq!(all(&node, 0), (0..end + 20).step_by(2).collect::<Vec<_>>());
        if is_clean {
            node.update_high_watermark(LOG, at(end + 20));
            node.stop(7).unwrap();
        }
        drop(node);
        let clean_epoch = harness.start().scan().unwrap().clean_broker_epoch;
        assert_eq!(clean_epoch, is_clean.then_some(7));
        if is_clean {
            // The startup above removed the clean shutdown marker.
            assert!(!harness.names("d0").contains(&".kafka_cleanshutdown".to_owned()));
        }
    }
}

fn offsets_are_found_by_time(harness: &Harness) {
    let node = harness.start();
    open(&node, config());
    let mut timestamps = Vec::new();
    for n in 0..60i64 {
        // Timestamps are not monotonic.
        let pair = [1000 + n * 10, 1000 + n * 10 - 35 * (n % 4)];
        let base = n * 2;
        let pending = if n % 3 == 0 { compressed(base, &pair, Compression::Zstd) } else { batch(base, &pair) };
        append(&node, vec![pending]).unwrap();
        timestamps.extend(pair);
    }
    let check = |node: &ottla_storage::LogManager, start: usize| {
        for target in (880..1620).step_by(5) {
            let expected = timestamps.iter().enumerate().skip(start).find(|(_, timestamp)| **timestamp >= target);
            let found = find_offset(node, OffsetQuery::AtOrAfter(Timestamp::new(target)), at(120)).unwrap();
            assert_eq!(
                found.map(|found| (found.offset, found.timestamp.get())),
                expected.map(|(offset, timestamp)| (at(i64::try_from(offset).unwrap()), *timestamp)),
                "{target}"
            );
        }
        let newest = find_offset(node, OffsetQuery::MaxTimestamp, at(120)).unwrap().unwrap();
        assert_eq!((newest.offset, newest.timestamp.get(), newest.leader_epoch), (at(118), 1590, LeaderEpoch::new(0)));
        assert_eq!(find_offset(node, OffsetQuery::MaxTimestamp, at(118)).unwrap(), None);
    };
    check(&node, 0);
    drop(node);
    let node = harness.start();
    open(&node, config());
    check(&node, 0);
    node.stop(1).unwrap();
    drop(node);
    let node = harness.start();
    open(&node, config());
    check(&node, 0);
    node.update_high_watermark(LOG, at(120));
    node.advance_log_start(LOG, at(33)).unwrap();
    check(&node, 33);
    node.advance_log_start(LOG, at(120)).unwrap();
    for query in [OffsetQuery::AtOrAfter(Timestamp::new(0)), OffsetQuery::MaxTimestamp] {
        assert_eq!(find_offset(&node, query, at(120)).unwrap(), None, "the log has no records left");
    }
}

fn aborted_transactions_are_listed(harness: &Harness) {
    let node = harness.start();
    open(&node, config());
    append(&node, vec![idempotent(0, 1, 0, 5, true), idempotent(5, 2, 0, 5, true)]).unwrap();
    append(&node, vec![marker(10, 1, TransactionResult::Abort), idempotent(11, 1, 5, 10, true)]).unwrap();
    append(&node, vec![marker(21, 2, TransactionResult::Commit), idempotent(22, 3, 0, 2, true)]).unwrap();
    append(&node, vec![marker(24, 3, TransactionResult::Abort), marker(25, 1, TransactionResult::Abort)]).unwrap();
    let check = |node: &ottla_storage::LogManager| {
        let listed = |from: i64, upper: i64| {
            let read = LogRead {
                log: LOG,
                from: at(from),
                upper: at(upper),
                max_bytes: 1,
                at_least_one: true,
                with_aborted: true,
                verification: Verification::Required,
            };
            let mut found: Vec<_> = Vec::new();
            let slice = node.read(&read).unwrap();
            found.extend(slice.aborted.iter().map(|aborted| (aborted.producer_id.get(), aborted.first_offset.get())));
            found
        };
        assert_eq!(listed(0, 26), [(1, 0)]);
        assert_eq!(listed(5, 26), [(1, 0)]);
        assert_eq!(listed(11, 26), [(1, 11)]);
        assert_eq!(listed(22, 26), [(3, 22), (1, 11)]);
        assert_eq!(listed(25, 26), [(1, 11)]);
    };
    check(&node);
    drop(node);
    let node = harness.start();
    open(&node, config());
    check(&node);
    node.stop(1).unwrap();
    drop(node);
    let node = harness.start();
    open(&node, config());
    check(&node);
}

fn retention_stays_within_its_limits(harness: &Harness) {
    let node = harness.start();
    open(&node, LogConfig { retention_ms: Some(1), retention_bytes: Some(0), ..config() });
    let end = fill(&node, 0, 50);
    node.update_high_watermark(LOG, at(end));
    let start_within = |limit: i64| {
        let limits = RetentionLimits { log_start_offset: at(limit), ..RetentionLimits::default() };
        let removed = node.apply_retention_within(LOG, Timestamp::new(1_000_000), limits).unwrap().passes;
        removed.last().map(|pass| pass.log_start_offset.get())
    };
    assert_eq!(start_within(0), None);
    assert!(start_within(end - 1).is_some_and(|start| start < end));
    assert_eq!(start_within(end), Some(end));
}

fn retention_deletes_the_oldest_segments(harness: &Harness) {
    let node = harness.start();
    open(&node, LogConfig { retention_ms: None, ..config() });
    let end = fill(&node, 0, 50);
    node.update_high_watermark(LOG, at(end));
    assert_eq!(node.apply_retention(LOG, Timestamp::new(i64::MAX)).unwrap(), []);
    // Retention by size keeps at least `retention.bytes`.
    let by_size = LogConfig { retention_ms: None, retention_bytes: Some(3000), ..config() };
    node.configure(LOG, Arc::new(by_size));
    let removed = node.apply_retention(LOG, Timestamp::new(0)).unwrap();
    assert_eq!((removed.len(), removed[0].reason), (1, RemovalReason::Size));
    let size = node.describe_log_dirs()[0].logs[0].1;
    assert!((3000..4000).contains(&size), "{size}");
    let start = removed[0].log_start_offset;
    assert_eq!(all(&node, start.get()).first(), Some(&start.get()));
    assert_eq!(read(&node, 0, end, 1000), (vec![], 0), "a read that was issued before the deletion skips nothing");
    // Retention by record timestamp.
    node.configure(LOG, Arc::new(LogConfig { retention_ms: Some(100), ..config() }));
    let removed = node.apply_retention(LOG, Timestamp::new(980)).unwrap();
    assert_eq!(removed.iter().map(|pass| pass.reason).collect::<Vec<_>>(), [RemovalReason::Time]);
    // Retention by log start offset.
    assert_eq!(node.advance_log_start(LOG, at(99)).unwrap(), at(99));
    let removed = node.apply_retention(LOG, Timestamp::new(0)).unwrap();
    assert!(removed.iter().all(|pass| pass.reason == RemovalReason::LogStart));
    assert_eq!(all(&node, 99), [98]);
    // That erases the deleted records, and does not wait for `file.delete.delay.ms`.
    for now in [-10_000, 0] {
        assert_eq!(node.run_housekeeping(Timestamp::new(now)), []);
    }
    // If retention deletes every segment, it first rolls a new active segment.
    let removed = node.apply_retention(LOG, Timestamp::new(1_000_000)).unwrap();
    assert_eq!(removed.last().unwrap().log_start_offset, at(end));
    assert!(all(&node, end).is_empty());
    // The files are deleted after `file.delete.delay.ms`.
    let deleted = |harness: &Harness| {
        harness.names("d0/t-0").iter().any(|name| name.starts_with("00") && name.ends_with(".deleted"))
    };
    assert!(deleted(harness) && node.needs_housekeeping());
    assert_eq!(node.run_housekeeping(Timestamp::new(0)), []);
    assert_eq!(node.run_housekeeping(Timestamp::new(59_999)), []);
    assert!(deleted(harness));
    assert_eq!(node.run_housekeeping(Timestamp::new(60_001)), []);
    assert!(!deleted(harness));
    assert_eq!(fill(&node, end, 1), end + 2);
    drop(node);
    let node = harness.start();
    let state = open(&node, config());
    assert_eq!((state.log_start_offset, state.log_end_offset), (at(end), at(end + 2)));
    assert_eq!(all(&node, end), [end]);
    // Without the `delete` policy, only the log start offset causes deletion.
    node.update_high_watermark(LOG, at(end + 2));
    node.configure(
        LOG,
        Arc::new(LogConfig { cleanup_policy: CleanupPolicy { delete: false, compact: false }, ..config() }),
    );
    assert_eq!(node.apply_retention(LOG, Timestamp::new(i64::MAX)).unwrap(), []);
}

fn nothing_above_the_high_watermark_is_removed(harness: &Harness) {
    let node = harness.start();
    open(&node, config());
    fill(&node, 0, 50);
    assert_eq!(node.apply_retention(LOG, Timestamp::new(i64::MAX)).unwrap(), []);
    node.update_high_watermark(LOG, at(31));
    let removed = node.apply_retention(LOG, Timestamp::new(i64::MAX)).unwrap();
    let start = removed[0].log_start_offset;
    assert!(start > at(0) && start <= at(31));
    assert_eq!(all(&node, start.get()).last(), Some(&98));
}

fn deleted_log_is_removed_after_the_delete_delay(harness: &Harness) {
    let node = harness.start();
    open(&node, config());
    fill(&node, 0, 20);
    let complete = LogRead {
        log: LOG,
        from: at(0),
        upper: at(40),
        max_bytes: 1000,
        at_least_one: true,
        with_aborted: false,
        verification: Verification::Required,
    };
    let held = node.read(&complete).unwrap().records;
    node.delete(LOG).unwrap();
    assert_eq!(node.read(&complete).unwrap_err().kind, StorageErrorKind::Missing);
    assert!(harness.names("d0").iter().any(|name| name.starts_with("t-0.") && name.ends_with("-delete")));
    // Re-create the topic immediately, with a new id.
    let again = LogId { topic_id: Uuid::from_u128(78), ..LOG };
    assert!(node.open(&open_request(again, "t", config())).unwrap().created);
    node.run_housekeeping(Timestamp::new(0));
    node.run_housekeeping(Timestamp::new(60_000));
    assert!(!harness.names("d0").iter().any(|name| name.ends_with("-delete")));
    // A slice read before the deletion can still be sent.
    assert!(!bases(&bytes(&held)).is_empty());
    assert!(harness.names("d0").contains(&"t-0".to_owned()));
    // A directory left by a crash is deleted after the next startup.
    node.delete(again).unwrap();
    drop(node);
    let node = harness.start();
    assert!(node.scan().unwrap().logs.is_empty());
    node.run_housekeeping(Timestamp::new(0));
    assert!(!harness.names("d0").iter().any(|name| name.ends_with("-delete")));
}

fn log_with_another_topic_id_becomes_stray(harness: &Harness) {
    let node = harness.start();
    open(&node, config());
    fill(&node, 0, 3);
    drop(node);
    let node = harness.start();
    let other = LogId { topic_id: Uuid::from_u128(78), ..LOG };
    let state = node.open(&open_request(other, "t", config())).unwrap();
    assert!(state.created && state.log_end_offset == at(0));
    assert!(harness.names("d0").iter().any(|name| name.ends_with("-stray")));
}

fn a_replica_can_be_removed_repeatedly(harness: &Harness) {
    for earlier in 0..3 {
        let node = harness.start();
        assert!(open(&node, config()).created);
        drop(node);
        let node = harness.start();
        node.scan().unwrap();
        assert_eq!(node.take_new_strays().len(), earlier, "every start reports the existing strays");
        node.mark_stray(LOG).unwrap();
        assert_eq!(node.take_new_strays().len(), 1);
    }
    // `file.delete.delay.ms` does not elapse between these deletions, so the earlier directories still exist.
    let node = harness.start();
    for _ in 0..3 {
        assert!(open(&node, config()).created);
        node.delete(LOG).unwrap();
    }
    let count = |suffix| harness.names("d0").iter().filter(|name| name.ends_with(suffix)).count();
    assert_eq!((count("-stray"), count("-delete")), (3, 3));
}

fn open_log_marked_stray_keeps_its_records(harness: &Harness) {
    let node = harness.start_with(SMALL_JOURNAL);
    open(&node, config());
    let end = fill(&node, 0, 3);
    node.mark_stray(LOG).unwrap();
    let strays = node.take_new_strays();
    let state = open(&node, config());
    assert!(state.created && state.log_end_offset == at(0));
    node.delete(LOG).unwrap();
    drop(node);
    harness.disk.rename(&strays[0], &harness.root.join("d0/t-0")).unwrap();
    assert_eq!(open(&harness.start(), config()).log_end_offset, at(end));
}

fn a_stray_is_inspected_and_deleted_in_parts(harness: &Harness) {
    let node = harness.start();
    open(&node, config());
    let sealed_end = fill(&node, 0, 3);
    node.roll(LOG).unwrap();
    let end = fill(&node, sealed_end, 1);
    node.mark_stray(LOG).unwrap();
    drop(node);

    let node = harness.start();
    assert!(node.scan().unwrap().has_strays);
    let stray = node.inspect_stray(StrayId::default()).unwrap();
    assert_eq!((stray.log, stray.last_batch.unwrap().next_offset()), (LOG, at(end)));
    assert_eq!(stray.last_segment_start.unwrap().base_offset, at(sealed_end));

    let size_bytes = node.stray_usage()[0].size_bytes;
    node.delete_stray(stray.id, StrayPart::EarlierSegments);
    let rest = node.inspect_stray(stray.id).unwrap();
    assert_eq!((rest.last_batch, rest.last_segment_start), (stray.last_batch, None));
    assert!(node.stray_usage()[0].size_bytes < size_bytes);

    // The start falls into the only batch.
    let size_bytes = node.stray_usage()[0].size_bytes;
    node.delete_stray(stray.id, StrayPart::Below(at(end - 1)));
    let last_batch = node.inspect_stray(stray.id).unwrap().last_batch.unwrap();
    assert_eq!((last_batch.record_count, last_batch.next_offset()), (1, at(end)));
    assert!(node.stray_usage()[0].size_bytes < size_bytes);

    node.delete_stray(stray.id, StrayPart::All);
    assert_eq!(node.stray_usage()[0].count, 0);
    assert!(!harness.names("d0").iter().any(|name| name.starts_with("t-0")));
}

fn a_stray_with_cut_bytes_is_left_to_the_operator(harness: &Harness) {
    let node = harness.start();
    open(&node, config());
    fill(&node, 0, 3);
    node.mark_stray(LOG).unwrap();
    let path = node.take_new_strays().remove(0);
    harness.disk.open(&path.join("00000000000000000001-0.cut"), FileMode::CreateEmpty).unwrap();
    assert_eq!((node.inspect_stray(StrayId::default()), node.stray_usage()[0].count), (None, 1));

    harness.disk.remove_dir_all(&path).unwrap();
    assert!(node.needs_housekeeping());
    assert_eq!(node.run_housekeeping(Timestamp::new(0)), []);
    assert_eq!(node.stray_usage()[0].count, 0);
}

fn stray_log_is_renamed_and_not_loaded(harness: &Harness) {
    let node = harness.start();
    open(&node, config());
    drop(node);
    let node = harness.start();
    assert_eq!(node.scan().unwrap().logs.len(), 1);
    node.mark_stray(LOG).unwrap();
    assert!(node.mark_stray(LOG).is_err());
    drop(node);
    let node = harness.start();
    assert_eq!(node.scan().unwrap().logs.len(), 0);
    assert!(open(&node, config()).created);
}

fn dir_without_topic_id_does_not_prevent_a_clean_shutdown(harness: &Harness) {
    drop(harness.start());
    harness.disk.create_dir_all(&harness.root.join("d0/backup-1")).unwrap();
    let node = harness.start();
    node.scan().unwrap();
    node.stop(7).unwrap();
    drop(node);
    assert_eq!(harness.start().scan().unwrap().clean_broker_epoch, Some(7));
}

/// The checkpoint files are written one after another. After a crash, the last one, `log-start-offset-checkpoint`, may
/// still list a deleted log that the others no longer list.
fn new_log_does_not_inherit_a_leftover_log_start_offset(harness: &Harness) {
    drop(harness.start());
    let path = harness.root.join("d0/log-start-offset-checkpoint");
    let file = harness.disk.open(&path, FileMode::CreateEmpty).unwrap();
    file.write_at(0, &[IoSlice::new(b"0\n1\nt 0 500\n")]).unwrap();
    let node = harness.start();
    open(&node, config());
    let end = fill(&node, 0, 3);
    node.flush(LOG, at(end)).unwrap();
    drop(node);
    let state = open(&harness.start(), config());
    assert_eq!((state.log_start_offset, state.log_end_offset), (at(0), at(end)));
}

/// A power loss can lose the topic id of an unflushed log. Its records could then belong to a deleted topic with the
/// same name.
fn dir_without_topic_id_is_never_served(harness: &Harness) {
    let strays = || harness.names("d0").into_iter().filter(|name| name.ends_with("-stray")).count();
    let lose_topic_id = || {
        let id = harness.disk.open(&harness.root.join("d0/t-0/partition.metadata"), FileMode::Write).unwrap();
        id.set_len(0).unwrap();
    };
    for held in [0, 3, 0, 3] {
        let node = harness.start();
        let before = strays();
        open(&node, config());
        fill(&node, 0, held);
        drop(node);
        lose_topic_id();
        let node = harness.start();
        let state = open(&node, config());
        assert!(state.created && state.log_end_offset == at(0) && state.lost_below.is_none());
        assert_eq!(strays() - before, usize::from(held > 0), "only a directory with records is kept as a stray");
        node.delete(LOG).unwrap();
        node.run_housekeeping(Timestamp::new(0));
        node.run_housekeeping(Timestamp::new(60_000));
    }
    // If the log had flushed records, the loss is reported.
    let node = harness.start();
    open(&node, config());
    let end = fill(&node, 0, 3);
    node.stop(1).unwrap();
    drop(node);
    lose_topic_id();
    let request = LogOpen { has_remote_leader: true, ..open_request(LOG, "t", config()) };
    let state = harness.start().open(&request).unwrap();
    assert_eq!((state.log_end_offset, state.lost_below), (at(0), Some(at(end))));
}

fn unrelated_dir_named_like_a_partition_is_kept_as_stray(harness: &Harness) {
    let node = harness.start();
    drop(node);
    harness.disk.create_dir_all(&harness.root.join("d0/t-0")).unwrap();
    harness.disk.open(&harness.root.join("d0/t-0/holiday.jpg"), FileMode::CreateEmpty).unwrap();
    let node = harness.start();
    assert_eq!(node.scan().unwrap().logs, []);
    assert!(harness.names("d0").contains(&"t-0".to_owned()), "the directory is left alone until its name is needed");
    assert!(open(&node, config()).created);
    let stray = harness.names("d0").into_iter().find(|name| name.ends_with("-stray")).unwrap();
    assert_eq!(harness.names(&format!("d0/{stray}")), ["holiday.jpg"]);
}

fn recreated_log_opens_while_the_old_log_is_marked_stray(harness: &Harness) {
    let [mut stray, mut next] = [LOG, LogId { topic_id: Uuid::from_u128(78), ..LOG }];
    for _ in 0..40 {
        let node = harness.start();
        node.open(&open_request(stray, "t", config())).unwrap();
        drop(node);
        let node = harness.start();
        node.scan().unwrap();
        let opened = std::thread::scope(|scope| {
            // Either thread may find that the other has already renamed the directory.
            scope.spawn(|| node.mark_stray(stray));
            scope.spawn(|| node.open(&open_request(next, "t", config()))).join().unwrap()
        });
        assert!(opened.unwrap().created);
        append_to(&node, next, vec![batch(0, &[1])]).unwrap();
        node.delete(next).unwrap();
        next = stray;
        stray = LogId { topic_id: Uuid::from_u128(stray.topic_id.as_u128() + 2), ..LOG };
        next = LogId { topic_id: Uuid::from_u128(next.topic_id.as_u128() + 3), ..LOG };
    }
}

fn deleted_logs_do_not_count_for_placement(harness: &Harness) {
    let node = harness.start_on(&["d0", "d1"]);
    let open = |n| {
        let log = LogId { topic_id: Uuid::from_u128(200), partition: PartitionId::new(n) };
        node.open(&open_request(log, "many", config())).unwrap()
    };
    let counts = || node.describe_log_dirs().iter().map(|log_dir| log_dir.logs.len()).collect::<Vec<_>>();
    (0..6).for_each(|n| drop(open(n)));
    // Reopening a log must not count it twice.
    drop(open(0));
    for (log, _) in &node.describe_log_dirs()[0].logs {
        node.delete(*log).unwrap();
    }
    assert_eq!(counts(), [0, 3]);
    (6..9).for_each(|n| drop(open(n)));
    assert_eq!(counts(), [3, 3]);
}

fn logs_are_balanced_across_log_dirs(harness: &Harness) {
    let node = harness.start_on(&["d0", "d1"]);
    let log = |n| LogId { topic_id: Uuid::from_u128(200), partition: PartitionId::new(n) };
    for n in 0..6 {
        node.open(&open_request(log(n), "many", config())).unwrap();
    }
    let usage = node.describe_log_dirs();
    assert_eq!(usage.iter().map(|log_dir| log_dir.logs.len()).collect::<Vec<_>>(), [3, 3]);
    assert!(usage.iter().all(|log_dir| log_dir.is_online && log_dir.total_bytes > Some(0)));
    // A requested log directory is honoured.
    let request = LogOpen { log_dir: Some(usage[1].id), ..open_request(log(6), "many", config()) };
    assert_eq!(node.open(&request).unwrap().log_dir, usage[1].id);
    drop(node);
    // Each log is found in its directory, regardless of the order of `log.dirs`.
    let node = harness.start_on(&["d1", "d0"]);
    for n in 0..7 {
        assert!(!node.open(&open_request(log(n), "many", config())).unwrap().created);
    }
    assert_eq!(node.describe_log_dirs().iter().map(|log_dir| log_dir.logs.len()).collect::<Vec<_>>(), [4, 3]);
}

fn quorum_state_and_latest_snapshot_survive_restart(harness: &Harness) {
    let node = harness.start();
    let metadata = |node: &ottla_storage::LogManager| {
        node.open(&open_request(LogId::METADATA, "__cluster_metadata", config())).unwrap()
    };
    metadata(&node);
    node.write_quorum_state(b"{\"first\":1}").unwrap();
    node.write_quorum_state(b"{\"second\":2}").unwrap();
    let write = |node: &ottla_storage::LogManager, base: i64| {
        let write =
            ottla_storage_api::log::LogWrite::new(LogId::METADATA, vec![batch(base, &[1, 2])], Timestamp::new(1));
        node.append(&write).unwrap();
    };
    for n in 0..30 {
        write(&node, 2 * n);
    }
    node.update_high_watermark(LogId::METADATA, at(60));
    for end in [10, 20, 30] {
        node.write_snapshot(at(end), 3, &snapshot(format!("to {end}").as_bytes())).unwrap();
    }
    node.trim_metadata(at(30)).unwrap();
    drop(node);
    let node = harness.start();
    let scan = node.scan().unwrap();
    assert_eq!(scan.quorum_state.as_deref(), Some(b"{\"second\":2}".as_slice()));
    let (end, epoch, content) = scan.snapshot.unwrap();
    assert_eq!((end, epoch, content), (at(30), 3, snapshot(b"to 30")));
    assert!(scan.logs.is_empty(), "the metadata log is not listed as a partition log");
    let snapshots =
        harness.names("d0/__cluster_metadata-0").into_iter().filter(|name| name.ends_with(".checkpoint")).count();
    assert_eq!(snapshots, 1);
    let state = metadata(&node);
    assert_eq!(state.log_end_offset, at(60));
    assert!(state.log_start_offset > at(0) && state.log_start_offset <= at(30));
}

fn leader_epochs_survive_restart(harness: &Harness) {
    let node = harness.start();
    open(&node, config());
    for (n, epoch) in [0, 0, 2, 2, 2, 5].into_iter().enumerate() {
        append(&node, vec![batch_of(i64::try_from(n).unwrap(), epoch, &[1], BatchBuilder::new())]).unwrap();
    }
    let expected = [(0, 0), (2, 2), (5, 5)].map(|(epoch, start)| (LeaderEpoch::new(epoch), at(start)));
    drop(node);
    let node = harness.start();
    assert_eq!(open(&node, config()).derived.epochs().entries(), expected);
    node.stop(1).unwrap();
    drop(node);
    let node = harness.start();
    assert_eq!(open(&node, config()).derived.epochs().entries(), expected);
    node.update_high_watermark(LOG, at(6));
    node.advance_log_start(LOG, at(3)).unwrap();
    node.stop(1).unwrap();
    drop(node);
    let expected = [(2, 3), (5, 5)].map(|(epoch, start)| (LeaderEpoch::new(epoch), at(start)));
    let state = open(&harness.start(), config());
    assert_eq!((state.derived.epochs().entries(), state.log_start_offset), (expected.as_slice(), at(3)));
}

fn producer_state_survives_restart(harness: &Harness) {
    let node = harness.start();
    open(&node, config());
    let batch = |n: i64| idempotent(n * 2, n % 3, i32::try_from(n / 3).unwrap() * 2, 2, false);
    for n in 0..20 {
        append(&node, vec![batch(n)]).unwrap();
    }
    let last = |state: &ottla_storage_api::log::LogState| {
        let last = |(id, state): (ProducerId, &ottla_storage_api::log::ProducerState)| {
            let last = state.batches.last().unwrap();
            (id.get(), last.last_sequence.get(), last.last_offset.get())
        };
        state.derived.producers().iter().map(last).collect::<Vec<_>>()
    };
    let expected = [(0, 13, 37), (1, 13, 39), (2, 11, 35)];
    drop(node);
    let node = harness.start();
    assert_eq!(last(&open(&node, config())), expected);
    node.stop(1).unwrap();
    drop(node);
    let node = harness.start();
    let state = open(&node, config());
    assert_eq!(last(&state), expected);
    // The snapshot stores only each producer's last batch, but a retry of any other is still no new batch.
    let producers = state.derived.producers();
    assert!(producers.iter().all(|(_, state)| state.batches.len() == 1));
    for n in 0..20 {
        let verdict = producers.check(&batch(n).summary);
        assert!(matches!(verdict, Ok(SequenceCheck::Duplicate { .. } | SequenceCheck::OldDuplicate { .. })), "{n}");
    }
}

fn segments_roll_after_segment_ms(harness: &Harness) {
    let node = harness.start();
    open(&node, LogConfig { segment_ms: 1000, ..config() });
    let rolled = |base: i64, timestamp: i64, now: i64| {
        let write = ottla_storage_api::log::LogWrite::new(LOG, vec![batch(base, &[timestamp])], Timestamp::new(now));
        node.append(&write).unwrap().rolled
    };
    assert!(!rolled(0, 5000, 0));
    assert!(!rolled(1, 6000, 9_000_000), "rolling uses record timestamps, not the wall clock");
    assert!(rolled(2, 6001, 0));
    // For records without timestamps, rolling uses the wall clock.
    assert!(rolled(3, 8000, 100));
    assert!(!rolled(4, -1, 1100));
    assert!(rolled(5, -1, 1101));
}

fn log_dir_of_another_node_or_cluster_is_rejected(harness: &Harness) {
    let owner = || {
        ottla_storage::log_dir_owner(harness.disk.as_ref(), &harness.manager_config(&["new", "d0"]).log_dirs).unwrap()
    };
    assert_eq!(owner(), None);
    let cluster_id = harness.start().cluster_id().to_owned();
    let log_dir = harness.root.join("d0");
    let node_id = ottla_protocol::ids::NodeId::new(1);
    assert_eq!(owner(), Some(ottla_storage::LogDirOwner { log_dir, node_id, cluster_id }));
    let start = |manager_config| {
        ottla_storage::LogManager::start(Arc::clone(&harness.disk), manager_config, &mut ids()).map(drop)
    };
    let mut other = harness.manager_config(&["d0"]);
    other.node_id = ottla_protocol::ids::NodeId::new(2);
    let reason = start(other).unwrap_err().to_string();
    assert!(reason.contains("belongs to node 1, but this is node 2"), "{reason}");
    let mut other = harness.manager_config(&["d0"]);
    other.cluster_id = Some("another".to_owned());
    let reason = start(other).unwrap_err().to_string();
    assert!(reason.contains("another"), "{reason}");
    let running = harness.start();
    let reason = start(harness.manager_config(&["d0"])).unwrap_err().to_string();
    assert!(reason.contains("in use by another process"), "{reason}");
    drop(running);
    start(harness.manager_config(&["d0"])).unwrap();
}

#[test]
fn append_changes_only_base_offset_and_leader_epoch() {
    let harness = Harness::memory();
    let node = harness.start();
    open(&node, config());
    fill(&node, 0, 2);
    let original = batch_of(4, 9, &[3, 4], BatchBuilder::new());
    append(&node, vec![original.clone()]).unwrap();
    let stored = node.load_records(LOG, at(4), 1).unwrap();
    assert_eq!(stored[16..], original.bytes[16..]);
    assert_eq!(stored[8..12], original.bytes[8..12]);
    BatchView::parse(&stored).unwrap().check_crc().unwrap();
}
