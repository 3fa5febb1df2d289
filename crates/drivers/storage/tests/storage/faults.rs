//! Tests of I/O errors, torn writes, bit rot and lying fsyncs, which report success without persisting anything.

use std::path::Path;

use ottla_protocol::ids::{LogId, PartitionId, Timestamp, Uuid};
use ottla_storage::{CrashKind, Disk, FaultPlan, FileMode, LogManager, MemDisk, Operation};
use ottla_storage_api::log::{LogConfig, LogOpen, LogRead, LogWrite, StorageErrorKind, Verification};

use crate::support::*;

const ELSEWHERE: LogId = LogId { topic_id: Uuid::from_u128(55), partition: PartitionId::new(0) };

fn failing(operation: Operation, path: &str) -> FaultPlan {
    FaultPlan { failing: vec![(operation, path.to_owned())], ..FaultPlan::default() }
}

/// Starts a node with one log in each of two log directories.
pub(crate) fn two_log_dirs(disk: &MemDisk) -> LogManager {
    let node = Harness::on(disk).start_on(&["d0", "d1"]);
    let ids: Vec<_> = node.describe_log_dirs().into_iter().map(|log_dir| log_dir.id).collect();
    node.open(&LogOpen { log_dir: Some(ids[0]), ..open_request(ELSEWHERE, "elsewhere", config()) }).unwrap();
    node.open(&LogOpen { log_dir: Some(ids[1]), ..open_request(LOG, "t", config()) }).unwrap();
    node
}

fn append_elsewhere(node: &LogManager, base: i64) {
    node.append(&LogWrite::new(ELSEWHERE, vec![batch(base, &[1])], Timestamp::new(0))).unwrap();
    node.flush(ELSEWHERE, at(base + 1)).unwrap();
}

#[test]
fn write_error_takes_only_its_log_dir_offline() {
    let disk = MemDisk::new(3);
    let node = two_log_dirs(&disk);
    fill(&node, 0, 3);
    disk.set_faults(failing(Operation::Write, "d1/t-0/"));
    let error = append(&node, vec![batch(6, &[1, 1])]).unwrap_err();
    assert_eq!(error.kind, StorageErrorKind::Io);
    assert!(error.detail.contains("cannot write to /data/d1/t-0/00000000000000000000.log"), "{error}");
    let log_dirs = node.describe_log_dirs();
    assert_eq!(error.log_dir, Some(log_dirs[1].id));
    assert_eq!(log_dirs.iter().map(|log_dir| log_dir.is_online).collect::<Vec<_>>(), [true, false]);
    // The directory stays offline after the disk recovers, because its content is unknown.
    disk.set_faults(FaultPlan::default());
    let error = append(&node, vec![batch(6, &[1, 1])]).unwrap_err();
    assert_eq!(error.kind, StorageErrorKind::Offline);
    assert!(error.detail.contains("is offline after an earlier error: cannot write to"), "{error}");
    append_elsewhere(&node, 0);
    drop(node);
    let node = two_log_dirs(&disk);
    assert_eq!(all(&node, 0), [0, 2, 4]);
}

#[test]
fn failed_flush_is_not_retried() {
    let disk = MemDisk::new(3);
    let node = two_log_dirs(&disk);
    fill(&node, 0, 3);
    disk.set_faults(failing(Operation::Sync, "d1/t-0/"));
    assert_eq!(node.flush(LOG, at(6)).unwrap_err().kind, StorageErrorKind::Io);
    disk.set_faults(FaultPlan::default());
    assert_eq!(node.flush(LOG, at(6)).unwrap_err().kind, StorageErrorKind::Offline);
    append_elsewhere(&node, 0);
    // Only the online directory gets a clean shutdown marker.
    node.stop(4).unwrap();
    let harness = Harness::on(&disk);
    assert!(harness.names("d0").contains(&".kafka_cleanshutdown".to_owned()));
    assert!(!harness.names("d1").contains(&".kafka_cleanshutdown".to_owned()));
}

#[test]
fn log_dir_failing_at_startup_is_offline_and_others_stay_online() {
    let disk = MemDisk::new(1);
    drop(two_log_dirs(&disk));
    disk.set_faults(failing(Operation::Read, "d1"));
    let harness = Harness::on(&disk);
    let node = harness.start_on(&["d0", "d1"]);
    let scan = node.scan().unwrap();
    assert_eq!(scan.log_dirs.iter().map(|(_, online)| *online).collect::<Vec<_>>(), [true, false]);
    assert_eq!(scan.logs.iter().map(|found| found.log).collect::<Vec<_>>(), [ELSEWHERE]);
    // The node cannot start without the metadata log directory.
    disk.set_faults(failing(Operation::Read, "d0"));
    drop(node);
    let reason =
        LogManager::start(std::sync::Arc::new(disk), harness.manager_config(&["d0", "d1"]), &mut ids()).unwrap_err();
    assert!(reason.to_string().contains("it holds the metadata log"), "{reason}");
}

#[test]
fn recovery_truncates_only_the_torn_tail() {
    let original = MemDisk::new(1);
    let harness = Harness::on(&original);
    let node = harness.start();
    open(&node, config());
    fill(&node, 0, 4);
    drop(node);
    let path = Path::new("/data/d0/t-0/00000000000000000000.log");
    let len = original.file_len(path).unwrap();
    let batch_len = len / 4;
    for truncated_len in 0..=len {
        let disk = original.copy();
        disk.open(path, FileMode::Write).unwrap().set_len(truncated_len).unwrap();
        let node = Harness::on(&disk).start();
        let state = open(&node, config());
        let complete = truncated_len / batch_len;
        assert_eq!(state.log_end_offset, at(i64::try_from(complete * 2).unwrap()), "truncated at {truncated_len}");
        assert_eq!(state.truncated_bytes, truncated_len % batch_len);
    }
    // A flipped bit is not a torn write. Only a last batch whose offsets are unknown is moved to another file.
    for position in 0..len {
        let disk = original.copy();
        disk.flip_bit(path, position, u8::try_from(position % 8).unwrap()).unwrap();
        let state = open(&Harness::on(&disk).start(), config());
        let damaged = i64::try_from(position / batch_len * 2).unwrap();
        let found: Vec<_> = state.derived.damage().ranges.into_iter().map(|range| range.offsets).collect();
        // The CRC does not cover the leader epoch, and a batch's length may point beyond the end of the file.
        let is_epoch = (12..16).contains(&(position % batch_len));
        let is_length = (8..12).contains(&(position % batch_len));
        if damaged < 6 || position % batch_len >= 61 {
            assert_eq!(state.log_end_offset, at(8), "flipped at {position}");
            assert!(is_epoch || found == [at(damaged)..at(damaged + 2)], "flipped at {position}: {found:?}");
        } else if state.log_end_offset != at(8) {
            assert_eq!(state.log_end_offset, at(6), "flipped at {position}");
            assert!(
                is_length || (state.kept_files.len(), state.lost_below) == (1, Some(at(7))),
                "flipped at {position}"
            );
        }
    }
}

#[test]
fn recovery_does_not_validate_data_below_the_recovery_point() {
    let disk = MemDisk::new(1);
    let harness = Harness::on(&disk);
    let node = harness.start();
    open(&node, config());
    fill(&node, 0, 30);
    node.flush(LOG, at(60)).unwrap();
    node.update_high_watermark(LOG, at(60));
    assert_eq!(node.run_housekeeping(Timestamp::new(0)), []);
    assert_eq!(node.run_housekeeping(Timestamp::new(60_000)), []);
    let flushed = harness.names("d0/t-0");
    fill(&node, 60, 2);
    // Bit rot below the recovery point is not a torn tail, so nothing is truncated.
    for name in flushed.iter().filter(|name| name.ends_with(".log")) {
        disk.flip_bit(&Path::new("/data/d0/t-0").join(name), 80, 1).unwrap();
    }
    drop(node);
    let after_crash = disk.crash(CrashKind::Process);
    let node = Harness::on(&after_crash).start();
    let state = open(&node, config());
    assert_eq!((state.log_end_offset, state.recovery_point, state.truncated_bytes), (at(64), at(60), 0));
}

#[test]
fn missing_or_truncated_indexes_do_not_affect_reads() {
    let original = MemDisk::new(1);
    let harness = Harness::on(&original);
    let node = harness.start();
    open(&node, config());
    fill(&node, 0, 30);
    node.stop(1).unwrap();
    drop(node);
    for name in harness.names("d0/t-0").iter().filter(|name| name.contains("index")) {
        let path = Path::new("/data/d0/t-0").join(name);
        // A missing index.
        let disk = original.copy();
        disk.remove_file(&path).unwrap();
        let node = Harness::on(&disk).start();
        assert_eq!(open(&node, config()).log_end_offset, at(60));
        assert_eq!(all(&node, 0).len(), 30, "without {name}");
        // An index truncated at every length.
        for truncated_len in 0..original.file_len(&path).unwrap() {
            let disk = original.copy();
            disk.open(&path, FileMode::Write).unwrap().set_len(truncated_len).unwrap();
            let node = Harness::on(&disk).start();
            assert_eq!(open(&node, config()).log_end_offset, at(60));
            assert_eq!(all(&node, 0).len(), 30, "{name} truncated at {truncated_len}");
            assert_eq!(read(&node, 33, 60, 1), (vec![32], 34));
        }
    }
}

/// Returns the checkpointed recovery point of `t-0`.
fn checkpointed(disk: &MemDisk) -> Option<i64> {
    let file = disk.open(Path::new("/data/d0/recovery-point-offset-checkpoint"), FileMode::Read).ok()?;
    let mut bytes = vec![0; usize::try_from(file.len().unwrap()).unwrap()];
    file.read_at(0, &mut bytes).unwrap();
    String::from_utf8_lossy(&bytes).lines().find_map(|line| line.strip_prefix("t 0 ")?.parse().ok())
}

#[test]
fn data_lost_by_lying_syncs_is_reported() {
    let mut reported = 0;
    for seed in 0..200 {
        let disk = MemDisk::new(seed);
        let node = Harness::on(&disk).start();
        open(&node, config());
        disk.set_faults(FaultPlan { lying_syncs_ppm: 300_000, ..FaultPlan::default() });
        for round in 0..5 {
            fill(&node, round * 10, 5);
            node.flush(LOG, at(round * 10 + 10)).unwrap();
            node.run_housekeeping(Timestamp::new(round * 100_000));
        }
        let after_crash = disk.crash(CrashKind::Power { reorders_dir_entries: true });
        // Any data may be lost, but opening must either return a consistent log or report corruption.
        let harness = Harness::on(&after_crash);
        let reached = checkpointed(&after_crash);
        let existed = after_crash.list(Path::new("/data/d0/t-0")).is_ok_and(|names| !names.is_empty());
        let Ok(node) = LogManager::start(std::sync::Arc::new(after_crash), harness.manager_config(&["d0"]), &mut ids())
        else {
            continue;
        };
        match node.open(&open_request(LOG, "t", config())) {
            Err(error) => assert_eq!(error.kind, StorageErrorKind::Corrupt, "{error}"),
            Ok(state) => {
                assert!(state.log_end_offset <= at(50) && state.recovery_point <= state.log_end_offset);
                let lost = reached.map(at).filter(|reached| *reached > state.log_end_offset && existed);
                // The bounds may show a loss that the checkpoint does not.
                assert!(state.lost_below >= lost, "seed {seed}");
                assert!(state.lost_below.is_none_or(|it| state.log_end_offset < it && it <= at(50)), "seed {seed}");
                reported += u32::from(lost.is_some());
                let read = LogRead {
                    log: LOG,
                    from: state.log_start_offset,
                    upper: state.log_end_offset,
                    max_bytes: 1 << 20,
                    at_least_one: true,
                    with_aborted: true,
                    verification: Verification::Required,
                };
                let _ = node.read(&read);
                append(&node, vec![batch(state.log_end_offset.get(), &[1, 2])]).unwrap();
            }
        }
    }
    assert!(reported > 0, "at least one seed must lose flushed data");
}

#[test]
fn log_shortened_after_clean_shutdown_is_recovered() {
    let original = MemDisk::new(1);
    let harness = Harness::on(&original);
    let node = harness.start();
    open(&node, LogConfig { segment_bytes: 10_000, ..config() });
    let path = Path::new("/data/d0/t-0/00000000000000000000.log");
    let mut lengths = Vec::new();
    for end in (0..24).step_by(2) {
        lengths.push((end, original.file_len(path).unwrap()));
        fill(&node, end, 1);
    }
    node.stop(1).unwrap();
    drop(node);
    for (end, len) in lengths {
        let disk = original.copy();
        disk.open(path, FileMode::Write).unwrap().set_len(len).unwrap();
        let node = Harness::on(&disk).start();
        let state = open(&node, config());
        assert_eq!((state.log_end_offset, state.lost_below), (at(end), Some(at(24))));
        let expected: Vec<i64> = (0..end + 6).step_by(2).collect();
        assert_eq!(fill(&node, end, 3), end + 6);
        assert_eq!(all(&node, 0), expected);
        node.stop(1).unwrap();
        drop(node);
        // The loss is reported only once.
        let node = Harness::on(&disk).start();
        let state = open(&node, config());
        assert_eq!((state.log_end_offset, state.lost_below, state.truncated_bytes), (at(end + 6), None, 0));
        assert_eq!(all(&node, 0), expected);
    }
}

/// Checkpoints are keyed by topic name and partition, so a deleted log's entry must not apply to a re-created topic.
#[test]
fn recreated_log_inherits_no_recovery_point() {
    for is_restarted in [false, true] {
        let disk = MemDisk::new(1);
        let harness = Harness::on(&disk);
        let mut node = harness.start();
        open(&node, config());
        fill(&node, 0, 10);
        node.flush(LOG, at(20)).unwrap();
        for now in [0, 61_000] {
            assert_eq!(node.run_housekeeping(Timestamp::new(now)), []);
        }
        assert_eq!(checkpointed(&disk), Some(20));
        node.delete(LOG).unwrap();
        if is_restarted {
            drop(node);
            node = harness.start();
        }
        let again = LogId { topic_id: Uuid::from_u128(78), ..LOG };
        node.open(&open_request(again, "t", config())).unwrap();
        node.append(&LogWrite::new(again, vec![batch(0, &[1, 2])], Timestamp::new(0))).unwrap();
        drop(node);
        let state = harness.start().open(&open_request(again, "t", config())).unwrap();
        assert_eq!((state.log_end_offset, state.recovery_point, state.lost_below), (at(2), at(0), None));
    }
}

#[test]
fn unreadable_checkpoints_cause_full_recovery() {
    let disk = MemDisk::new(1);
    let harness = Harness::on(&disk);
    let node = harness.start();
    open(&node, config());
    fill(&node, 0, 10);
    node.flush(LOG, at(20)).unwrap();
    node.run_housekeeping(Timestamp::new(1));
    drop(node);
    for name in ["recovery-point-offset-checkpoint", "log-start-offset-checkpoint", "replication-offset-checkpoint"] {
        let file = disk.open(&Path::new("/data/d0").join(name), FileMode::CreateEmpty).unwrap();
        file.write_at(0, &[std::io::IoSlice::new(b"0\n7\nnonsense")]).unwrap();
    }
    let node = harness.start();
    assert_eq!(open(&node, config()).log_end_offset, at(20));
}

/// The kernel marks pages clean after a failed fsync, so a restarted node cannot detect that they are not on disk.
#[test]
fn pages_of_a_failed_flush_are_rewritten_on_restart() {
    for seed in 0..40 {
        let disk = MemDisk::new(seed);
        let node = Harness::on(&disk).journaled_if(seed % 2 == 1).start();
        open(&node, config());
        let first = fill(&node, 0, 2);
        let files = if seed % 4 == 0 { "/t-0/partition.metadata" } else { "/t-0/" };
        let failing = vec![(Operation::Sync, files.to_owned()), (Operation::Sync, "ottla.journal".to_owned())];
        disk.set_faults(FaultPlan { failing, ..FaultPlan::default() });
        assert_eq!(node.flush(LOG, at(first)).unwrap_err().kind, StorageErrorKind::Io);
        drop(node);
        let disk = disk.crash(CrashKind::Process);
        disk.set_faults(FaultPlan::default());
        let node = Harness::on(&disk).start();
        assert_eq!(open(&node, config()).log_end_offset, at(first));
        let end = fill(&node, first, 2);
        node.flush(LOG, at(end)).unwrap();
        let node = Harness::on(&disk.crash(CrashKind::Power { reorders_dir_entries: false })).start();
        assert_eq!(open(&node, config()).log_end_offset, at(end), "seed {seed}");
    }
}
