//! Crashes a workload at every disk mutation and checks the recovered state.

use std::collections::BTreeSet;
use std::sync::Arc;

use ottla_protocol::ids::{LogId, PartitionId, Timestamp, Uuid};
use ottla_storage::{CrashKind, Disk, FaultPlan, LogManager, MemDisk};
use ottla_storage_api::log::{LogConfig, StorageError};

use crate::support::*;

/// The operations that were acknowledged before the crash.
#[derive(Debug, Default)]
struct Acked {
    /// Appends were acknowledged up to this offset.
    appended: i64,
    /// Flushes were acknowledged up to this offset.
    flushed: i64,
    /// The last acknowledged log start offset.
    start: i64,
    quorum_state: Option<u8>,
    quorum_states_tried: BTreeSet<u8>,
    snapshots: BTreeSet<i64>,
    snapshots_tried: BTreeSet<i64>,
    other_deleted: bool,
    stopped: bool,
}

const OTHER: LogId = LogId { topic_id: Uuid::from_u128(99), partition: PartitionId::new(3) };

fn settings() -> LogConfig {
    LogConfig { segment_bytes: 700, index_interval_bytes: 100, retention_bytes: Some(2500), ..flush_config() }
}

/// Starts a node and runs appends, flushes, retention, a log deletion, metadata writes and a shutdown. Stops at the
/// first error.
fn run_workload(harness: &Harness, acked: &mut Acked) -> Result<(), String> {
    let disk = Arc::clone(&harness.disk);
    let node =
        LogManager::start(disk, harness.manager_config(&["d0"]), &mut ids()).map_err(|error| error.to_string())?;
    node.scan().map_err(|error| error.to_string())?;
    work(&node, acked).map_err(|error| error.to_string())
}

fn work(node: &LogManager, acked: &mut Acked) -> Result<(), StorageError> {
    let quorum = |acked: &mut Acked, version| {
        acked.quorum_states_tried.insert(version);
        node.write_quorum_state(&[version; 40]).map(|()| acked.quorum_state = Some(version))
    };
    quorum(acked, 1)?;
    node.open(&open_request(LOG, "t", settings()))?;
    node.open(&open_request(OTHER, "other", settings()))?;
    node.open(&open_request(LogId::METADATA, "__cluster_metadata", settings()))?;
    let mut now = 0;
    for round in 0..4 {
        for n in 0..5 {
            let base = acked.appended;
            append(node, vec![idempotent(base, 1, i32::try_from(base).unwrap(), 2, false), batch(base + 2, &[n; 2])])?;
            acked.appended += 4;
        }
        if round != 1 {
            acked.flushed = node.flush(LOG, at(acked.appended - 6))?.up_to.get();
        }
        node.update_high_watermark(LOG, at(acked.appended));
        now += 70_000;
        if let Some(error) = node.run_housekeeping(Timestamp::new(now)).into_iter().next() {
            return Err(error);
        }
        if round == 2 {
            quorum(acked, 2)?;
            acked.start = node.advance_log_start(LOG, at(13))?.get();
            for removed in node.apply_retention(LOG, Timestamp::new(now))? {
                acked.start = acked.start.max(removed.log_start_offset.get());
            }
            node.delete(OTHER)?;
            acked.other_deleted = true;
        }
        acked.snapshots_tried.insert(round * 10);
        node.write_snapshot(at(round * 10), 1, &snapshot(&[9; 300]))?;
        acked.snapshots.insert(round * 10);
    }
    node.trim_metadata(at(30))?;
    acked.snapshots.retain(|end| *end >= 30);
    node.stop(5)?;
    acked.stopped = true;
    Ok(())
}

/// Restarts the node and checks that nothing acknowledged was lost.
fn check(harness: &Harness, acked: &Acked, kind: CrashKind, point: u64) {
    let context = format!("{kind:?} at mutation {point}, acknowledged {acked:?}");
    let node = harness.start();
    let scan = node.scan().unwrap();
    if let Some(version) = acked.quorum_state {
        let found = scan.quorum_state.as_ref().unwrap_or_else(|| panic!("quorum state lost: {context}"));
        assert!(found.len() == 40 && found.iter().all(|byte| byte == &found[0]) && found[0] >= version, "{context}");
    }
    if let Some(found) = &scan.quorum_state {
        assert!(acked.quorum_states_tried.contains(&found[0]), "{context}");
    }
    let snapshot = scan.snapshot.map(|(end, _, content)| {
        assert_eq!(content, snapshot(&[9; 300]), "{context}");
        end.get()
    });
    assert!(snapshot >= acked.snapshots.last().copied(), "{context}");
    assert!(snapshot.is_none_or(|end| acked.snapshots_tried.contains(&end)), "{context}");
    if acked.other_deleted {
        assert!(scan.logs.iter().all(|found| found.log != OTHER), "a deleted log reappeared: {context}");
    }

    let state = node.open(&open_request(LOG, "t", settings())).unwrap_or_else(|error| panic!("{error}: {context}"));
    let start = state.log_start_offset.get();
    let end = state.log_end_offset.get();
    let floor = if kind == CrashKind::Process { acked.appended } else { acked.flushed };
    assert_eq!(state.lost_below, None, "{context}");
    // An append that was in flight may also have survived.
    assert!(end >= floor && end <= acked.appended + 4, "end {end}: {context}");
    assert!(start >= acked.start && start <= end, "start {start}: {context}");
    assert!(state.high_watermark.get() >= start && state.high_watermark.get() <= end);
    let mut expected: Vec<i64> = (0..end).step_by(2).collect();
    let found = all(&node, start);
    expected.retain(|base| base + 2 > start);
    assert_eq!(found, expected, "{context}");
    if acked.stopped {
        assert_eq!((state.truncated_bytes, scan.clean_broker_epoch), (0, Some(5)), "{context}");
    }
    // Every second batch comes from the idempotent producer.
    let last = state
        .derived
        .producers()
        .iter()
        .next()
        .and_then(|(_, state)| state.batches.last().map(|batch| batch.last_offset));
    let expected = (0..end).step_by(4).last().map(|base| at(base + 1));
    assert_eq!(last, expected, "{context}");

    // The recovered log must remain usable.
    append(&node, vec![batch(end, &[1; 2])]).unwrap();
    node.flush(LOG, at(end + 2)).unwrap();
    node.stop(6).unwrap();
    drop(node);
    let node = harness.start();
    let state = node.open(&open_request(LOG, "t", settings())).unwrap();
    assert_eq!((state.log_end_offset.get(), state.truncated_bytes), (end + 2, 0), "{context}");
}

fn total_mutations(is_journaled: bool) -> u64 {
    let disk = MemDisk::new(0);
    let mut acked = Acked::default();
    run_workload(&Harness::on(&disk).journaled_if(is_journaled), &mut acked).unwrap();
    assert!(acked.stopped);
    disk.mutation_count()
}

fn crash_at_every_mutation(kind: CrashKind, seeds: u64) {
    for seed in 0..seeds {
        let is_journaled = seed % 2 == 1;
        let changes = total_mutations(is_journaled);
        for point in 0..=changes {
            let disk = MemDisk::new(seed * 10_000 + point);
            disk.set_faults(FaultPlan { stop_after: Some(point + 1), ..FaultPlan::default() });
            let mut acked = Acked::default();
            let outcome = run_workload(&Harness::on(&disk).journaled_if(is_journaled), &mut acked);
            assert!(outcome.is_err() || point == changes, "the workload must fail at mutation {point}");
            check(&Harness::on(&disk.crash(kind)), &acked, kind, point);
        }
    }
}

#[test]
fn process_crash_loses_no_acknowledged_append() {
    crash_at_every_mutation(CrashKind::Process, 2);
}

#[test]
fn power_loss_loses_no_flushed_data() {
    crash_at_every_mutation(CrashKind::Power { reorders_dir_entries: false }, 3);
}

#[test]
fn power_loss_with_reordered_dir_entries_loses_no_flushed_data() {
    crash_at_every_mutation(CrashKind::Power { reorders_dir_entries: true }, 3);
}

#[test]
fn crash_is_deterministic_for_a_seed() {
    let after_crash = |seed| {
        let disk = MemDisk::new(seed);
        let mut acked = Acked::default();
        disk.set_faults(FaultPlan { stop_after: Some(150), ..FaultPlan::default() });
        let _ = run_workload(&Harness::on(&disk), &mut acked);
        let after_crash = disk.crash(CrashKind::Power { reorders_dir_entries: true });
        let dir = std::path::Path::new("/data/d0/t-0");
        let names = after_crash.list(dir).unwrap();
        let content = names.iter().map(|entry| {
            let file = after_crash.open(&dir.join(&entry.name), ottla_storage::FileMode::Read).unwrap();
            let mut bytes = vec![0; usize::try_from(file.len().unwrap()).unwrap()];
            file.read_at(0, &mut bytes).unwrap();
            bytes
        });
        (names.clone(), content.collect::<Vec<_>>())
    };
    assert_eq!(after_crash(7), after_crash(7));
    assert_ne!(after_crash(7), after_crash(8));
}
