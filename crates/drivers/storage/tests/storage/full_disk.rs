//! Full disks: acknowledged records survive, rejected records are rolled back, and writes resume once there is free
//! space.

use std::path::Path;

use ottla_protocol::ids::{LeaderEpoch, Timestamp};
use ottla_storage::{CrashKind, Disk, FaultPlan, FileMode, MemDisk, Operation};
use ottla_storage_api::log::{LogConfig, LogState, PendingBatch, StorageErrorKind};

use crate::faults::two_log_dirs;
use crate::support::*;

#[test]
fn full_disk_loses_no_acknowledged_append_and_recovers_once_there_is_space() {
    for spare in (0..2000).step_by(37) {
        let disk = MemDisk::new(spare);
        let harness = Harness::on(&disk);
        let node = harness.start();
        open(&node, config());
        disk.set_faults(FaultPlan { capacity_bytes: Some(used(&disk) + spare), ..FaultPlan::default() });
        let mut end = 0;
        let error = loop {
            match append(&node, vec![batch(end, &[1, 2])]) {
                Ok(_) => end += 2,
                Err(error) => break error,
            }
        };
        assert_eq!(error.kind, StorageErrorKind::Full);
        assert!(error.detail.contains("log directory /data/d0 is full ("), "{error}");
        assert!(error.detail.contains(" bytes are free): cannot "), "{error}");
        assert!(node.describe_log_dirs()[0].is_online);
        assert_eq!(all(&node, 0), (0..end).step_by(2).collect::<Vec<_>>());
        // An append that was in flight behind the failed one must be rejected, because it would leave a hole.
        assert_eq!(append(&node, vec![batch(end + 2, &[1])]).unwrap_err().kind, StorageErrorKind::Full);
        disk.set_faults(FaultPlan::default());
        assert_eq!(
            append(&node, vec![batch(end + 2, &[1])]).unwrap_err().kind,
            StorageErrorKind::Full,
            "appends fail until the log is reopened"
        );
        assert_eq!(open(&node, config()).log_end_offset, at(end));
        end = fill(&node, end, 5);
        assert_eq!(node.run_housekeeping(Timestamp::new(0)), []);
        node.flush(LOG, at(end)).unwrap();
        let after_crash = disk.crash(CrashKind::Power { reorders_dir_entries: true });
        let node = Harness::on(&after_crash).start();
        assert_eq!(open(&node, config()).log_end_offset, at(end));
        assert_eq!(all(&node, 0), (0..end).step_by(2).collect::<Vec<_>>());
    }
}

#[test]
fn append_across_segments_is_atomic() {
    // Batches from a known producer and a new transactional producer, under a new leader epoch.
    let long = |base: i64| {
        let batches = (0..12).map(|n: i32| PendingBatch {
            leader_epoch: LeaderEpoch::new(1),
            ..idempotent(base + i64::from(n) * 2, 3 + i64::from(n % 2), n, 2, n % 2 == 1)
        });
        batches.collect::<Vec<_>>()
    };
    let summary = |state: LogState| {
        let derived = (state.derived.producers(), state.derived.epochs());
        (state.log_start_offset, state.log_end_offset, state.recovery_point, derived)
    };
    for spare in (0..4000).step_by(53) {
        let disk = MemDisk::new(spare);
        let harness = Harness::on(&disk);
        let node = harness.start();
        open(&node, config());
        append(&node, vec![idempotent(0, 3, 0, 2, false)]).unwrap();
        let before = summary(open(&node, config()));
        disk.set_faults(FaultPlan { capacity_bytes: Some(used(&disk) + spare), ..FaultPlan::default() });
        let end = match append(&node, long(2)) {
            Ok(_) => 26,
            Err(error) => {
                assert_eq!(error.kind, StorageErrorKind::Full, "{error}");
                assert_eq!(summary(open(&node, config())), before, "with {spare} bytes to spare");
                assert_eq!(all(&node, 0), [0]);
                2
            }
        };
        disk.set_faults(FaultPlan::default());
        for base in [end, end + 2, end + 4] {
            append(&node, vec![PendingBatch { leader_epoch: LeaderEpoch::new(1), ..batch(base, &[1, 2]) }]).unwrap();
        }
        let end = end + 6;
        let after_crash = disk.crash(if spare % 2 == 0 {
            CrashKind::Process
        } else {
            CrashKind::Power { reorders_dir_entries: true }
        });
        let node = Harness::on(&after_crash).start();
        let state = open(&node, config());
        assert!(state.log_end_offset <= at(end));
        assert_eq!(all(&node, 0), (0..state.log_end_offset.get()).step_by(2).collect::<Vec<_>>());
        assert!(spare % 2 == 1 || state.log_end_offset == at(end));
    }
}

#[test]
fn log_creation_rolls_and_checkpoints_succeed_once_there_is_space() {
    let full = |operation, path: &str| FaultPlan { full: vec![(operation, path.to_owned())], ..FaultPlan::default() };
    let disk = MemDisk::new(1);
    let harness = Harness::on(&disk);
    let node = harness.start();
    // Log creation fails, first for lack of space and then for lack of inodes.
    for operation in [Operation::Write, Operation::Create] {
        disk.set_faults(full(operation, "/t-0/"));
        assert_eq!(node.open(&open_request(LOG, "t", config())).unwrap_err().kind, StorageErrorKind::Full);
    }
    disk.set_faults(FaultPlan::default());
    open(&node, config());
    // A segment roll fails.
    fill(&node, 0, 4);
    disk.set_faults(full(Operation::Create, "/t-0/"));
    let mut end = 8;
    let error = loop {
        match append(&node, vec![batch(end, &[1, 2])]) {
            Ok(_) => end += 2,
            Err(error) => break error,
        }
    };
    assert_eq!(error.kind, StorageErrorKind::Full);
    open(&node, config());
    // Writing checkpoints and the quorum state fails.
    disk.set_faults(full(Operation::Write, ".tmp"));
    node.update_high_watermark(LOG, at(4));
    let content = |name: &str| {
        let file = disk.open(&Path::new("/data/d0").join(name), FileMode::Read).unwrap();
        let mut bytes = vec![0; usize::try_from(file.len().unwrap()).unwrap()];
        file.read_at(0, &mut bytes).unwrap();
        String::from_utf8(bytes).unwrap()
    };
    disk.set_faults(FaultPlan::default());
    assert_eq!(node.run_housekeeping(Timestamp::new(0)), []);
    let before = content("replication-offset-checkpoint");
    disk.set_faults(full(Operation::Write, ".tmp"));
    node.update_high_watermark(LOG, at(6));
    let errors = node.run_housekeeping(Timestamp::new(0));
    assert!(!errors.is_empty() && errors.iter().all(|error| error.kind == StorageErrorKind::Full), "{errors:?}");
    assert_eq!(content("replication-offset-checkpoint"), before);
    assert!(harness.names("d0").iter().all(|name| !name.ends_with(".tmp")), "{:?}", harness.names("d0"));
    assert_eq!(node.write_quorum_state(b"new").unwrap_err().kind, StorageErrorKind::Full);
    let rejected = node.advance_log_start(LOG, at(4)).unwrap_err();
    assert_eq!((rejected.kind, open(&node, config()).log_start_offset), (StorageErrorKind::Full, at(0)));
    assert!(node.needs_housekeeping(), "the checkpoint write is retried");
    disk.set_faults(FaultPlan::default());
    assert_eq!(node.run_housekeeping(Timestamp::new(0)), []);
    assert_ne!(content("replication-offset-checkpoint"), before);
    assert_eq!(node.advance_log_start(LOG, at(4)).unwrap(), at(4));
    end = fill(&node, end, 4);
    node.stop(1).unwrap();
    drop(node);
    assert_eq!(open(&harness.start(), config()).log_end_offset, at(end));
}

#[test]
fn enospc_on_flush_takes_the_log_dir_offline() {
    let disk = MemDisk::new(1);
    let node = two_log_dirs(&disk);
    fill(&node, 0, 3);
    let full = vec![(Operation::Sync, "d1/t-0/".to_owned())];
    disk.set_faults(FaultPlan { full, ..FaultPlan::default() });
    let error = node.flush(LOG, at(6)).unwrap_err();
    assert_eq!(error.kind, StorageErrorKind::Io);
    assert!(error.detail.contains("The log directory is offline"), "{error}");
    disk.set_faults(FaultPlan::default());
    assert_eq!(node.flush(LOG, at(6)).unwrap_err().kind, StorageErrorKind::Offline);
}

/// When a flush cannot write a file because the disk is full, the flush either succeeds (if recovery does not need that
/// file) or takes the log directory offline. If the flush reported a full disk instead, its caller would wait forever
/// for it to complete.
#[test]
fn failed_flush_is_never_reported_as_disk_full() {
    let files = [".log", ".index", ".timeindex", ".txnindex", ".snapshot", "leader-epoch-checkpoint", "t-0"];
    for file in files {
        for operation in [Operation::Create, Operation::Write, Operation::Rename, Operation::Sync, Operation::SyncDir] {
            let disk = MemDisk::new(1);
            let node = two_log_dirs(&disk);
            let end = fill(&node, 0, 30);
            let full = vec![(operation, file.to_owned())];
            disk.set_faults(FaultPlan { full, ..FaultPlan::default() });
            match node.flush(LOG, at(end)) {
                Ok(report) => assert_eq!(report.up_to, at(end)),
                Err(error) => {
                    assert_eq!(error.kind, StorageErrorKind::Io, "{operation:?} of {file}: {error}");
                    assert!(
                        matches!(operation, Operation::Sync | Operation::SyncDir),
                        "{operation:?} of {file}: {error}"
                    );
                    assert!(error.detail.contains("The log directory is offline"), "{error}");
                    continue;
                }
            }
            let after_crash = disk.crash(CrashKind::Power { reorders_dir_entries: true });
            let node = two_log_dirs(&after_crash);
            assert_eq!(all(&node, 0), (0..end).step_by(2).collect::<Vec<_>>());
        }
    }
}

#[test]
fn failed_rollback_of_a_short_write_takes_the_log_dir_offline() {
    let disk = MemDisk::new(1);
    let node = two_log_dirs(&disk);
    fill(&node, 0, 3);
    disk.set_faults(FaultPlan {
        capacity_bytes: Some(used(&disk) + 30),
        failing: vec![(Operation::Sync, "d1/t-0/".to_owned())],
        ..FaultPlan::default()
    });
    assert_eq!(append(&node, vec![batch(6, &[1, 1])]).unwrap_err().kind, StorageErrorKind::Io);
    disk.set_faults(FaultPlan::default());
    assert_eq!(append(&node, vec![batch(6, &[1, 1])]).unwrap_err().kind, StorageErrorKind::Offline);
}

/// Rolling back a batch removes its index entries, including any that a short write left in the index file.
#[test]
fn rolled_back_append_leaves_no_index_entries() {
    for spare in (0..1200).rev() {
        let disk = MemDisk::new(spare);
        let harness = Harness::on(&disk);
        let node = harness.start();
        open(&node, config());
        let end = fill(&node, 0, 2);
        disk.set_faults(FaultPlan { capacity_bytes: Some(used(&disk) + spare), ..FaultPlan::default() });
        let long = (0..8).map(|n| batch(end + n * 2, &[50 + n, 60 + n])).collect();
        let Err(error) = append(&node, long) else { continue };
        assert_eq!(error.kind, StorageErrorKind::Full);
        let _ = node.stop(1);
        drop(node);
        disk.set_faults(FaultPlan::default());
        let node = harness.start();
        assert_eq!(open(&node, config()).log_end_offset, at(end), "with {spare} bytes to spare");
        assert_eq!(all(&node, 0), [0, 2]);
        fill(&node, end, 4);
    }
}

/// The disk is too full to checkpoint the new log start offset. The segments are still deleted, and no crash leaves a
/// hole.
#[test]
fn retention_frees_space_on_a_full_disk() {
    for seed in 0..60 {
        let disk = MemDisk::new(seed);
        let node = Harness::on(&disk).start();
        let settings = LogConfig { retention_bytes: Some(2000), ..config() };
        open(&node, settings.clone());
        let end = fill(&node, 0, 40);
        node.update_high_watermark(LOG, at(end));
        node.flush(LOG, at(end)).unwrap();
        disk.set_faults(FaultPlan { capacity_bytes: Some(used(&disk)), ..FaultPlan::default() });
        assert_eq!(append(&node, vec![batch(end, &[1, 2])]).unwrap_err().kind, StorageErrorKind::Full);
        if seed % 2 == 0 {
            // Crash at some point during the deletion.
            disk.set_faults(FaultPlan {
                capacity_bytes: Some(used(&disk)),
                stop_after: Some(seed),
                ..FaultPlan::default()
            });
        }
        let removed = node.apply_retention(LOG, Timestamp::new(0));
        if seed % 2 == 1 {
            let removed = removed.unwrap();
            assert!(removed[0].segments > 1, "{removed:?}");
            // The files are deleted after a delay. Checkpoint writes fail until then.
            let _ = node.run_housekeeping(Timestamp::new(0));
            let _ = node.run_housekeeping(Timestamp::new(60_000));
            open(&node, settings.clone());
            fill(&node, end, 1);
            assert_eq!(node.run_housekeeping(Timestamp::new(60_001)), []);
        }
        let after_crash = disk.crash(CrashKind::Power { reorders_dir_entries: true });
        let node = Harness::on(&after_crash).start();
        let state = open(&node, settings);
        assert!(state.log_end_offset >= at(end), "seed {seed}: {state:?}");
        let start = state.log_start_offset.get();
        assert_eq!(
            all(&node, start),
            (start..state.log_end_offset.get()).step_by(2).collect::<Vec<_>>(),
            "seed {seed}"
        );
    }
}

#[test]
fn short_write_is_rolled_back() {
    let disk = MemDisk::new(1);
    let harness = Harness::on(&disk);
    let node = harness.start();
    open(&node, config());
    fill(&node, 0, 2);
    let path = Path::new("/data/d0/t-0/00000000000000000000.log");
    let before = disk.file_len(path).unwrap();
    disk.set_faults(FaultPlan { capacity_bytes: Some(used(&disk) + 30), ..FaultPlan::default() });
    append(&node, vec![batch(4, &[1, 2])]).unwrap_err();
    assert_eq!(disk.file_len(path).unwrap(), before);
}

/// Truncation first rewrites the checkpoints and the bounds, which needs free space.
#[test]
fn truncation_on_a_full_disk_fails_atomically_and_succeeds_on_retry() {
    let mut rejected = 0;
    for spare in 0..80 {
        let disk = MemDisk::new(spare);
        let harness = Harness::on(&disk).journaled_if(spare % 2 == 1);
        let node = harness.start();
        open(&node, config());
        let end = fill(&node, 0, 30);
        node.update_high_watermark(LOG, at(end));
        node.flush(LOG, at(end)).unwrap();
        assert_eq!(node.run_housekeeping(Timestamp::new(0)), []);
        let is_full_truncation = spare % 3 == 0;
        let truncate =
            || if is_full_truncation { node.truncate_fully(LOG, at(1000)) } else { node.truncate(LOG, at(21)) };
        disk.set_faults(FaultPlan { capacity_bytes: Some(used(&disk) + spare), ..FaultPlan::default() });
        let context = format!("{spare} bytes to spare");
        if let Err(error) = truncate() {
            assert_eq!(error.kind, StorageErrorKind::Full, "{context}: {error}");
            rejected += 1;
            // This append's offset would be valid only if the truncation had succeeded, so it must be rejected.
            let next = if is_full_truncation { 1000 } else { 20 };
            assert_eq!(append(&node, vec![batch(next, &[1])]).unwrap_err().kind, StorageErrorKind::Full, "{context}");
            let state = open(&node, config());
            let offsets = (state.log_start_offset, state.log_end_offset, state.high_watermark, state.recovery_point);
            assert_eq!(offsets, (at(0), at(end), at(end), at(end)), "{context}");
            assert_eq!(all(&node, 0).len(), 30, "{context}");
            disk.set_faults(FaultPlan::default());
            truncate().unwrap();
        }
        disk.set_faults(FaultPlan::default());
        let (start, end) = if is_full_truncation { (1000, 1000) } else { (0, 20) };
        assert_eq!(fill(&node, end, 2), end + 4);
        node.flush(LOG, at(end + 4)).unwrap();
        let after_crash = Harness::on(&disk.crash(CrashKind::Power { reorders_dir_entries: true })).start();
        let state = open(&after_crash, config());
        let found = (state.log_start_offset, state.log_end_offset, state.lost_below);
        assert_eq!(found, (at(start), at(end + 4), None), "{context}");
        assert_eq!(all(&after_crash, start), (start..end + 4).step_by(2).collect::<Vec<_>>(), "{context}");
    }
    assert!((5..75).contains(&rejected), "{rejected} truncations failed for lack of space");
}
