//! Simulates a process crash or power loss after every disk mutation, and checks that the log recovers and accepts
//! appends.

use ottla_protocol::ids::{LeaderEpoch, Offset, Timestamp};
use ottla_storage::{CrashKind, FaultPlan, FileMode, LogManager, MemDisk};
use ottla_storage_api::log::{LogConfig, StorageError};

use crate::support::*;

const CRASH_KINDS: [CrashKind; 3] = [
    CrashKind::Process,
    CrashKind::Power { reorders_dir_entries: false },
    CrashKind::Power { reorders_dir_entries: true },
];

/// The offsets that were acknowledged before the crash.
#[derive(Debug, Clone, Copy)]
struct Acked {
    appended: Offset,
    flushed: Offset,
    start: Offset,
}

/// Exercises rolls, flushes, checkpoints, a log start offset change, retention, log deletion, metadata files and
/// shutdown.
fn script(manager: &LogManager, acked: &mut Acked) -> Result<(), StorageError> {
    let append = |acked: &mut Acked, count: i64| {
        for _ in 0..count {
            let at = acked.appended;
            append_to(
                manager,
                LOG,
                vec![Content::with_timestamps(&[at.get()]).batch(at, i32::try_from(at.get() / 10).unwrap())],
            )?;
            acked.appended = at.next();
        }
        Ok::<(), StorageError>(())
    };
    manager.open(&open_request(LOG, "t", small_config()))?;
    manager.open(&open_request(log_id(600), "u", small_config()))?;
    append(acked, 15)?;
    acked.flushed = manager.flush(LOG, acked.appended)?.up_to;
    append(acked, 20)?;
    housekeep(manager)?;
    manager.write_quorum_state(b"one")?;
    append_to(manager, log_id(600), vec![Content::with_timestamps(&[5]).batch(Offset::ZERO, 0)])?;
    manager.update_high_watermark(LOG, Offset::new(30));
    // The new log start offset is guaranteed to be durable only once the call has returned.
    manager.advance_log_start(LOG, Offset::new(14))?;
    acked.start = Offset::new(14);
    // From here on appends bypass the journal, which still has entries for the log.
    let retained = LogConfig { retention_bytes: Some(1500), flush_messages: None, ..small_config() };
    manager.configure(LOG, retained.into());
    for pass in manager.apply_retention(LOG, Timestamp::new(1_000_000))? {
        acked.start = pass.log_start_offset;
    }
    append(acked, 8)?;
    manager.delete(log_id(600))?;
    housekeep(manager)?;
    manager.write_snapshot(Offset::new(3), 1, &snapshot(b"image"))?;
    acked.flushed = manager.flush(LOG, acked.appended)?.up_to;
    append(acked, 3)?;
    manager.stop(7)?;
    acked.flushed = acked.appended;
    Ok(())
}

fn housekeep(manager: &LogManager) -> Result<(), StorageError> {
    for now in [0, i64::MAX] {
        if let Some(error) = manager.run_housekeeping(Timestamp::new(now)).pop() {
            return Err(error);
        }
    }
    Ok(())
}

/// Runs the script on a disk that fails from mutation number `stop_after` onward.
fn run(seed: u64, is_journaled: bool, stop_after: Option<u64>) -> (MemDisk, Acked) {
    let disk = MemDisk::new(seed);
    disk.set_faults(FaultPlan { stop_after, ..FaultPlan::default() });
    let harness = Harness::on(&disk).journaled_if(is_journaled);
    let mut acked = Acked { appended: Offset::ZERO, flushed: Offset::ZERO, start: Offset::ZERO };
    if let Ok(manager) = harness.try_start_on(&["d0"]) {
        let _ = script(&manager, &mut acked);
    }
    (disk, acked)
}

/// Checks that the log recovers, contains all flushed data (after a process crash, all appended data), and accepts
/// another batch.
fn check(after_crash: MemDisk, acked: Acked, kind: CrashKind, context: &str) {
    let harness = Harness::on(&after_crash);
    let manager = harness.start();
    let scan = manager.scan().unwrap();
    assert!(scan.quorum_state.is_none_or(|state| state == "one"), "{context}");
    assert!(scan.snapshot.is_none_or(|(_, _, batches)| batches == snapshot(b"image")), "{context}");
    let state = open(&manager, small_config());
    assert!(state.log_end_offset >= acked.flushed, "{context}: {acked:?} {state:?}");
    assert!(state.log_start_offset >= acked.start, "{context}: {acked:?} {state:?}");
    if kind == CrashKind::Process {
        assert!(state.log_end_offset >= acked.appended, "{context}: {acked:?} {state:?}");
    }
    let found = headers(&read_all(&manager, state.log_start_offset));
    let offsets: Vec<i64> = found.iter().map(|header| header.base_offset.get()).collect();
    let expected: Vec<i64> = (state.log_start_offset.get()..state.log_end_offset.get()).collect();
    assert_eq!(offsets, expected, "{context}: a prefix without holes");
    // The leader epoch checkpoint and the active segment's indexes are not written on every append, so recovery must
    // rebuild them.
    let epochs: Vec<_> =
        state.derived.epochs().entries().iter().map(|(epoch, start)| (i64::from(epoch.get()), start.get())).collect();
    let mut expected_epochs: Vec<_> = expected.iter().map(|offset| (offset / 10, *offset)).collect();
    expected_epochs.dedup_by_key(|(epoch, _)| *epoch);
    assert!(epochs == expected_epochs || expected.is_empty(), "{context}: {epochs:?} of {expected:?}");
    let epoch = state.derived.epochs().latest().map_or(0, LeaderEpoch::get);
    append_to(&manager, LOG, vec![Content::with_timestamps(&[9]).batch(state.log_end_offset, epoch)]).unwrap();
    manager.stop(8).unwrap();
    drop(manager);
    check_indexes(&harness, state.log_end_offset, context);
    let again = open(&harness.start(), small_config());
    assert_eq!(again.log_end_offset, state.log_end_offset.next(), "{context}");
    assert_eq!(again.truncated_bytes, 0, "{context}");
}

/// Checks that the indexes cover all batches below `end`, the log end offset after recovery. With an index interval of
/// 0, a segment's offset index has an entry for every batch except the first. Its time index has an entry for every
/// later batch that raised the largest timestamp. A batch at or above `end` may lack an offset index entry, because the
/// index interval restarts after a clean shutdown.
fn check_indexes(harness: &Harness, end: Offset, context: &str) {
    let dir = harness.root.join("d0/t-0");
    let content = |name: &str| {
        let file =
            harness.disk.open(&dir.join(name), FileMode::Read).unwrap_or_else(|e| panic!("{context}: {name}: {e}"));
        let mut content = vec![0; usize::try_from(file.len().unwrap()).unwrap()];
        file.read_exact_at(0, &mut content).unwrap();
        content
    };
    for name in harness.names("d0/t-0").iter().filter(|name| name.ends_with(".log")) {
        let base: i64 = name[..20].parse().unwrap();
        let mut offsets = Vec::new();
        let mut times = Vec::new();
        let mut position = 0_u32;
        let mut newest = -1;
        for header in headers(&content(name)) {
            let relative = u32::try_from(header.last_offset().get() - base).unwrap();
            if position > 0 && header.base_offset < end {
                offsets.extend((u64::from(relative) << 32 | u64::from(position)).to_be_bytes());
            }
            if header.max_timestamp.get() > newest {
                newest = header.max_timestamp.get();
                times.push([&newest.to_be_bytes()[..], &relative.to_be_bytes()].concat());
            }
            position += header.size_bytes;
        }
        // The first batch has a time index entry only if it has the segment's largest timestamp.
        if times.len() > 1 {
            times.remove(0);
        }
        let index = content(&name.replace(".log", ".index"));
        assert!(
            index.starts_with(&offsets) && index.len() <= offsets.len() + 8,
            "{context}: {index:?} of {name}, not {offsets:?}"
        );
        assert_eq!(content(&name.replace(".log", ".timeindex")), times.concat(), "{context}: the time index of {name}");
    }
}

#[test]
fn log_dir_loads_after_a_crash_at_any_point() {
    for is_journaled in [false, true] {
        let (complete, _) = run(1, is_journaled, None);
        for kind in CRASH_KINDS {
            for stop_after in 0..=complete.mutation_count() {
                let (disk, acked) = run(stop_after, is_journaled, Some(stop_after));
                check(
                    disk.crash(kind),
                    acked,
                    kind,
                    &format!("{kind:?} after {stop_after}, journaled: {is_journaled}"),
                );
            }
        }
    }
}

#[test]
fn log_recovers_from_a_second_crash_during_recovery() {
    let (complete, _) = run(1, true, None);
    for kind in CRASH_KINDS {
        for first in (0..=complete.mutation_count()).step_by(7) {
            for second in 0..30 {
                let (disk, acked) = run(first, second % 2 == 1, Some(first));
                let after_crash = disk.crash(kind);
                after_crash.set_faults(FaultPlan { stop_after: Some(second), ..FaultPlan::default() });
                let harness = Harness::on(&after_crash);
                if let Ok(manager) = harness.try_start_on(&["d0"]) {
                    let _ = manager.open(&open_request(LOG, "t", small_config()));
                }
                check(after_crash.crash(kind), acked, kind, &format!("{kind:?} after {first}, then {second}"));
            }
        }
    }
}
