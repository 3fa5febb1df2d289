//! Journaled appends must end up in their logs across crashes, deletions and disk errors.

use std::path::Path;

use ottla_protocol::ids::{LogId, PartitionId, Timestamp, Uuid};
use ottla_protocol::records::Records;
use ottla_storage::damage::Found;
use ottla_storage::stopped::{OpenOptions, StoppedLogs};
use ottla_storage::{CrashKind, Disk as _, FaultPlan, FileMode, JournalConfig, MemDisk, Operation};
use ottla_storage_api::log::{FlushScope, LogConfig, LogRead, StorageErrorKind, Verification};

use crate::support::*;

const JOURNAL: &str = "ottla.journal";

fn large_segments() -> LogConfig {
    LogConfig { segment_bytes: 5 << 20, ..flush_config() }
}

/// Returns the base offsets of the batches in `from..end`, using consumer-sized reads.
fn read_from(node: &ottla_storage::LogManager, mut from: i64, end: i64) -> Vec<i64> {
    let mut found = Vec::new();
    while from < end {
        let read = LogRead {
            log: LOG,
            from: at(from),
            upper: at(end),
            max_bytes: 1 << 20,
            at_least_one: true,
            with_aborted: false,
            verification: Verification::Required,
        };
        let slice = node.read(&read).unwrap();
        found.extend(bases(&bytes(&slice.records)));
        from = slice.next_offset.get();
    }
    found
}

fn large_appends_are_readable_while_journaled_and_after_restarts(harness: &Harness) {
    let journal = JournalConfig { areas: 3, area_bytes: 1 << 20, block_bytes: 256 << 10 };
    let mut end = 0;
    for incarnation in 0..3 {
        let node = harness.start_with(journal);
        assert_eq!(open(&node, large_segments()).log_end_offset, at(end), "incarnation {incarnation}");
        // The first journaled append triggers the journal's creation, which runs in the background on a real disk.
        append(&node, vec![large(end, 100_000)]).unwrap();
        end += 1;
        while !harness.names("d0").iter().any(|name| name == JOURNAL) {
            std::thread::yield_now();
        }
        for n in 0..150 {
            append(&node, vec![large(end, 100_000 + 17 * n)]).unwrap();
            end += 1;
            if n % 10 == 0 {
                let from = (end - 15).max(0);
                assert_eq!(read_from(&node, from, end), (from..end).collect::<Vec<_>>());
            }
        }
        if incarnation == 1 {
            node.flush(LOG, at(end)).unwrap();
        }
        assert_eq!(read_from(&node, 0, end), (0..end).collect::<Vec<_>>());
        if incarnation == 2 {
            node.stop(1).unwrap();
            assert!(!harness.names("d0").iter().any(|name| name == JOURNAL), "a clean shutdown removes the journal");
        }
    }
    let node = harness.start();
    assert_eq!(open(&node, large_segments()).truncated_bytes, 0);
    assert_eq!(read_from(&node, 0, end), (0..end).collect::<Vec<_>>());
}

fn slice_stays_readable_after_the_log_is_deleted(harness: &Harness) {
    let node = harness.start_with(JournalConfig::default());
    open(&node, large_segments());
    for n in 0..20 {
        append(&node, vec![large(n, 50_000)]).unwrap();
    }
    let read = LogRead {
        log: LOG,
        from: at(10),
        upper: at(20),
        max_bytes: 1 << 20,
        at_least_one: true,
        with_aborted: false,
        verification: Verification::Required,
    };
    let slice: Records = node.read(&read).unwrap().records;
    for n in 20..200 {
        append(&node, vec![large(n, 100_000)]).unwrap();
    }
    node.delete(LOG).unwrap();
    assert_eq!(bases(&bytes(&slice)), (10..20).collect::<Vec<_>>());
}

/// Journal creation may still be in progress when the node shuts down.
fn log_dir_loads_after_shutdown_during_journal_creation(harness: &Harness) {
    for incarnation in 0..40 {
        let node = harness.start_with(JournalConfig::default());
        assert_eq!(open(&node, large_segments()).log_end_offset, at(incarnation));
        append(&node, vec![large(incarnation, 40_000)]).unwrap();
        node.stop(1).unwrap();
    }
}

on_both_disks!(
    large_appends_are_readable_while_journaled_and_after_restarts,
    slice_stays_readable_after_the_log_is_deleted,
    log_dir_loads_after_shutdown_during_journal_creation,
);

/// Journal entries refer to files by path, and a re-created topic reuses those paths.
#[test]
fn recreated_topic_gets_no_records_of_the_deleted_topic() {
    let recreated = LogId { topic_id: Uuid::from_u128(78), partition: PartitionId::new(0) };
    let run_workload = |disk: &MemDisk, deleted: &mut bool| -> Result<(), ottla_storage_api::log::StorageError> {
        let Ok(node) = Harness::on(disk).journaled_if(true).try_start_on(&["d0"]) else { return Ok(()) };
        // The first append triggers the journal's creation.
        let first = LogId { topic_id: Uuid::from_u128(79), partition: PartitionId::new(0) };
        node.open(&open_request(first, "first", config()))?;
        append_to(&node, first, vec![batch(0, &[1])])?;
        node.open(&open_request(LOG, "t", config()))?;
        for n in 0..6 {
            append(&node, vec![batch(2 * n, &[1, 1])])?;
        }
        node.flush(LOG, at(12))?;
        node.delete(LOG)?;
        *deleted = true;
        node.open(&open_request(recreated, "t", config()))?;
        append_to(&node, recreated, vec![batch(0, &[2, 2, 2])])?;
        node.flush(recreated, at(3))?;
        Ok(())
    };
    let complete = MemDisk::new(0);
    run_workload(&complete, &mut false).unwrap();
    let mut tried = 0;
    for kind in [
        CrashKind::Process,
        CrashKind::Power { reorders_dir_entries: false },
        CrashKind::Power { reorders_dir_entries: true },
    ] {
        for stop_after in 0..=complete.mutation_count() {
            let disk = MemDisk::new(stop_after);
            disk.set_faults(FaultPlan { stop_after: Some(stop_after), ..FaultPlan::default() });
            let mut is_deleted = false;
            let _ = run_workload(&disk, &mut is_deleted);
            if !is_deleted {
                continue;
            }
            tried += 1;
            let node = Harness::on(&disk.crash(kind)).start();
            let state = node.open(&open_request(recreated, "t", config())).unwrap();
            assert!([0, 3].contains(&state.log_end_offset.get()), "{kind:?} after {stop_after}: {state:?}");
            assert_eq!(
                state.lost_below, None,
                "{kind:?} after {stop_after}: the deleted topic's records must not be reported as lost"
            );
        }
    }
    assert!(tried > 30, "only {tried} crashes happened after the deletion");
}

/// Varies the number of unrelated entries before the deletion, so that the deleted log is sometimes already evicted
/// from the journal.
#[test]
fn recreated_topic_keeps_its_records_at_any_journal_position() {
    let recreated = LogId { topic_id: Uuid::from_u128(78), partition: PartitionId::new(0) };
    let other = LogId { topic_id: Uuid::from_u128(79), partition: PartitionId::new(0) };
    for between in 0..80 {
        let disk = MemDisk::new(between);
        let harness = Harness::on(&disk).journaled_if(true);
        let node = harness.start();
        node.open(&open_request(other, "other", config())).unwrap();
        append_to(&node, other, vec![batch(0, &[1])]).unwrap();
        open(&node, config());
        let mut end = fill(&node, 0, 3);
        assert!(end > 2);
        for n in 0..between {
            end = i64::try_from(n).unwrap() + 1;
            append_to(&node, other, vec![batch(end, &[1])]).unwrap();
        }
        node.delete(LOG).unwrap();
        node.open(&open_request(recreated, "t", config())).unwrap();
        // This batch has the same size as the deleted log's first batch. If the deleted log's later batches were
        // replayed, they would therefore look like a valid continuation.
        append_to(&node, recreated, vec![batch(0, &[9, 9])]).unwrap();
        let after_crash = Harness::on(&disk.crash(CrashKind::Process)).start();
        let state = after_crash.open(&open_request(recreated, "t", config())).unwrap();
        assert_eq!(state.log_end_offset, at(2), "{between} appends before the deletion");
        let read = LogRead {
            log: recreated,
            from: at(0),
            upper: at(2),
            max_bytes: 1 << 20,
            at_least_one: true,
            with_aborted: false,
            verification: Verification::Required,
        };
        assert_eq!(bytes(&after_crash.read(&read).unwrap().records)[21..], batch(0, &[9, 9]).bytes[21..]);
    }
}

/// The kernel reports a failed fsync only once, possibly to the background job that evicts the next journal area. A
/// retry would falsely succeed. The journal would then overwrite the area, which still holds the only durable copy of
/// the records.
#[test]
fn failed_background_flush_is_not_retried() {
    let other = LogId { topic_id: Uuid::from_u128(79), partition: PartitionId::new(0) };
    for broken_for in 0..40 {
        let disk = MemDisk::new(broken_for);
        let node = Harness::on(&disk).journaled_if(true).start();
        node.open(&open_request(other, "other", config())).unwrap();
        append_to(&node, other, vec![batch(0, &[1])]).unwrap();
        open(&node, config());
        let end = fill(&node, 0, 3);
        node.flush(LOG, at(end)).unwrap();
        disk.set_faults(FaultPlan { failing: vec![(Operation::Sync, "/t-0/".to_owned())], ..FaultPlan::default() });
        for n in 1..120 {
            if n > i64::try_from(broken_for).unwrap() {
                disk.set_faults(FaultPlan::default());
            }
            // Ignore errors, because the failed fsync may surface in any of these appends.
            let _ = append_to(&node, other, vec![batch(n, &[1])]);
        }
        for _ in 0..10 {
            let after_crash = Harness::on(&disk.crash(CrashKind::Power { reorders_dir_entries: false })).start();
            assert_eq!(
                open(&after_crash, config()).log_end_offset,
                at(end),
                "syncs of the log failed during the first {broken_for} appends to the other log"
            );
        }
    }
}

/// No request waits for the background flush, and an idle log directory has no next append to report its failure.
#[test]
fn failed_background_flush_is_reported_without_another_append() {
    let other = LogId { topic_id: Uuid::from_u128(79), partition: PartitionId::new(0) };
    // Appends until one fails. Returns the node and the offset of the last append that succeeded.
    let run = |appends: i64| {
        let disk = MemDisk::new(1);
        let node = Harness::on(&disk).journaled_if(true).start();
        // After a roll, housekeeping would run into the failure when it flushes the old segment.
        node.open(&open_request(other, "other", large_segments())).unwrap();
        append_to(&node, other, vec![batch(0, &[1])]).unwrap();
        open(&node, large_segments());
        let end = fill(&node, 0, 3);
        node.flush(LOG, at(end)).unwrap();
        disk.set_faults(FaultPlan { failing: vec![(Operation::Sync, "/t-0/".to_owned())], ..FaultPlan::default() });
        let appended = (1..=appends).take_while(|n| append_to(&node, other, vec![batch(*n, &[1])]).is_ok()).last();
        disk.set_faults(FaultPlan::default());
        (node, appended.unwrap())
    };
    let (_, last_accepted) = run(1000);
    assert!(last_accepted < 1000, "the journal never evicted the log");

    let (node, _) = run(last_accepted);
    assert!(node.needs_housekeeping());
    let errors = node.run_housekeeping(Timestamp::new(0));
    assert_eq!(Vec::from_iter(errors.iter().map(|error| error.kind)), [StorageErrorKind::Io]);
    assert!(!node.describe_log_dirs()[0].is_online);

    let (node, _) = run(last_accepted);
    assert_eq!(node.stop(1).map_err(|error| error.kind), Err(StorageErrorKind::Io));
}

#[test]
fn appends_succeed_if_there_is_no_space_for_the_journal() {
    let disk = MemDisk::new(1);
    disk.set_faults(FaultPlan { full: vec![(Operation::Write, JOURNAL.to_owned())], ..FaultPlan::default() });
    let harness = Harness::on(&disk).journaled_if(true);
    let node = harness.start();
    open(&node, config());
    let end = fill(&node, 0, 20);
    assert_eq!(all(&node, 0), (0..end).step_by(2).collect::<Vec<_>>());
    assert!(harness.names("d0").iter().all(|name| !name.starts_with(JOURNAL)));
    // Housekeeping allows journal creation to be retried.
    disk.set_faults(FaultPlan::default());
    node.run_housekeeping(Timestamp::new(0));
    fill(&node, end, 2);
    assert!(harness.names("d0").iter().any(|name| name == JOURNAL));
}

#[test]
fn appends_preallocate_nothing_while_there_is_no_journal() {
    let disk = MemDisk::new(1);
    disk.set_faults(FaultPlan { full: vec![(Operation::Write, JOURNAL.to_owned())], ..FaultPlan::default() });
    let node = Harness::on(&disk).journaled_if(true).start();
    open(&node, large_segments());
    append(&node, vec![large(0, 500)]).unwrap();

    for offset in 1..100 {
        let before = used(&disk);
        append(&node, vec![large(offset, 500)]).unwrap();
        assert!(used(&disk) - before < 700, "offset {offset}");
    }
}

#[test]
fn full_disk_rejects_journaled_appends() {
    let disk = MemDisk::new(1);
    let harness = Harness::on(&disk).journaled_if(true);
    let node = harness.start();
    open(&node, LogConfig { segment_bytes: 1 << 20, ..config() });
    let mut end = fill(&node, 0, 3);
    disk.set_faults(FaultPlan { capacity_bytes: Some(used(&disk) + 5000), ..FaultPlan::default() });
    let error = loop {
        match append(&node, vec![batch(end, &[1, 1])]) {
            Ok(_) => end += 2,
            Err(error) => break error,
        }
        assert!(end < 10_000, "the disk never filled up");
    };
    assert_eq!(error.kind, StorageErrorKind::Full);
    let after_crash = Harness::on(&disk.crash(CrashKind::Process));
    let node = after_crash.start();
    open(&node, config());
    assert_eq!(all(&node, 0), (0..end).step_by(2).collect::<Vec<_>>());
}

#[test]
fn corrupt_journal_is_reported_and_kept() {
    let disk = MemDisk::new(1);
    let harness = Harness::on(&disk).journaled_if(true);
    let node = harness.start();
    open(&node, config());
    fill(&node, 0, 3);
    drop(node);
    let path = harness.root.join("d0").join(JOURNAL);
    disk.flip_bit(&path, 9, 1).unwrap();
    let reason = harness.try_start_on(&["d0"]).unwrap_err().to_string();
    assert!(reason.contains(JOURNAL) && reason.contains("move it out"), "{reason}");
    assert!(disk.open(&path, FileMode::Read).is_ok());
}

#[test]
fn journal_is_not_replayed_after_a_clean_shutdown_by_another_program() {
    let disk = MemDisk::new(1);
    let harness = Harness::on(&disk).journaled_if(true);
    let node = harness.start();
    open(&node, config());
    fill(&node, 0, 3);
    drop(node);
    let marker_file = disk.open(&harness.root.join("d0/.kafka_cleanshutdown"), FileMode::Create).unwrap();
    marker_file.write_at(0, &[std::io::IoSlice::new(b"{\"version\":0,\"brokerEpoch\":7}")]).unwrap();
    let reason = harness.try_start_on(&["d0"]).unwrap_err().to_string();
    assert!(reason.contains("newer records") && reason.contains("move it out"), "{reason}");
}

#[test]
fn housekeeping_does_not_drain_a_busy_log_that_spans_several_areas() {
    let disk = MemDisk::new(1);
    let node = Harness::on(&disk).journaled_if(true).start();
    open(&node, LogConfig { segment_bytes: 1 << 20, ..config() });
    let in_file = || disk.file_len(Path::new("/data/d0/t-0/00000000000000000000.log")).unwrap();
    let mut with_tail = 0;
    for offset in 0..20 {
        append(&node, vec![large(offset, SMALL_JOURNAL.block_bytes as usize)]).unwrap();
        let before = in_file();
        node.run_housekeeping(Timestamp::new(0));
        assert_eq!(in_file(), before, "after offset {offset}");
        with_tail += u32::from(before < node.describe_log_dirs()[0].logs[0].1);
    }
    assert!(with_tail >= 10, "housekeeping had something to drain only {with_tail} times");
}

#[test]
fn housekeeping_drains_idle_logs() {
    let disk = MemDisk::new(1);
    let harness = Harness::on(&disk).journaled_if(true);
    let node = harness.start();
    open(&node, LogConfig { segment_bytes: 1 << 20, ..config() });
    fill(&node, 0, 7);
    let size = node.describe_log_dirs()[0].logs[0].1;
    let in_file = || disk.file_len(Path::new("/data/d0/t-0/00000000000000000000.log")).unwrap();
    assert!(in_file() < size);
    assert!(node.needs_housekeeping());
    while in_file() < size {
        assert!(node.needs_housekeeping(), "housekeeping must stay due until the file is drained");
        node.run_housekeeping(Timestamp::new(0));
    }
    assert_eq!(in_file(), size);
}

#[test]
fn draining_never_ends_inside_both_a_batch_and_a_sector() {
    let disk = MemDisk::new(1);
    let node = Harness::on(&disk).start_with(JournalConfig { areas: 3, area_bytes: 20_000, block_bytes: 1_300 });
    open(&node, large_segments());
    let mut batch_ends = vec![0];
    let mut partial_batches = 0;
    for n in 0..100 {
        let batch = large(n, 300 + 7 * usize::try_from(n).unwrap());
        batch_ends.push(batch_ends.last().unwrap() + batch.bytes.len() as u64);
        append(&node, vec![batch]).unwrap();
        let len = disk.file_len(Path::new("/data/d0/t-0/00000000000000000000.log")).unwrap();
        partial_batches += u32::from(!batch_ends.contains(&len));
        assert!(batch_ends.contains(&len) || len.is_multiple_of(512), "the file ends at byte {len}");
    }
    assert!(partial_batches > 0);
}

/// Returns the disk of a node that has lost power with 20 flushed batches, most of which only its journal had.
fn after_power_loss(seed: u64) -> MemDisk {
    let disk = MemDisk::new(seed);
    let node = Harness::on(&disk).start_with(JournalConfig { areas: 3, area_bytes: 1 << 20, block_bytes: 256 << 10 });
    open(&node, large_segments());
    for n in 0..20 {
        append(&node, vec![large(n, 30_000)]).unwrap();
    }

    node.flush(LOG, at(20)).unwrap();
    disk.crash(CrashKind::Power { reorders_dir_entries: true })
}

#[test]
fn a_stopped_log_is_read_with_the_records_in_its_journal() {
    for seed in 0..20 {
        let disk = after_power_loss(seed);
        let used_before = used(&disk);
        let logs = StoppedLogs::open(&disk, Path::new("/data/d0"), OpenOptions::default()).unwrap();

        let mut found_bases = Vec::new();
        for segment in &logs.segments {
            let mut read = segment.reader(&disk);
            for found in segment.scan(&disk).unwrap() {
                let Found::Batch(batch) = found else { panic!("seed {seed}: {found:?}") };
                found_bases.extend(bases(&read(&batch).unwrap()));
            }
        }
        assert_eq!((found_bases, used(&disk)), (Vec::from_iter(0..20), used_before), "seed {seed}");
    }
}

#[test]
fn a_directory_that_stops_apache_kafka_lasts_as_long_as_the_journal() {
    let has_guard = |harness: &Harness| {
        let entries = harness.disk.list(Path::new("/data/d0")).unwrap();
        entries.iter().any(|entry| entry.is_dir && entry.name.starts_with(JOURNAL) && !entry.name.contains('-'))
    };

    for seed in 0..20 {
        let harness = Harness::on(&after_power_loss(seed));
        assert!(has_guard(&harness), "seed {seed}");

        let node = harness.start_with(SMALL_JOURNAL);
        assert!(!has_guard(&harness), "the journal has been replayed");

        open(&node, large_segments());
        append(&node, vec![large(20, 100)]).unwrap();
        assert!(has_guard(&harness));
        node.stop(1).unwrap();
        assert!(!has_guard(&harness));
    }
}

#[test]
fn recovery_flushes_what_a_crashed_process_has_left_in_the_page_cache() {
    for seed in 0..20 {
        let config = || LogConfig { flush_scope: FlushScope::Essential, ..LogConfig::default() };
        let disk = MemDisk::new(seed);
        let node = Harness::on(&disk).start();
        open(&node, config());
        append(&node, vec![large(0, 30_000)]).unwrap();

        let disk = disk.crash(CrashKind::Process);
        let node = Harness::on(&disk).start();
        assert_eq!(open(&node, config()).recovery_point, at(1));

        let disk = disk.crash(CrashKind::Power { reorders_dir_entries: true });
        assert_eq!(open(&Harness::on(&disk).start(), config()).log_end_offset, at(1), "seed {seed}");
    }
}

#[test]
fn a_log_remembers_that_it_was_not_flushed_until_it_is() {
    let config = |flush_scope| LogConfig { flush_scope, ..LogConfig::default() };
    let mut disk = MemDisk::new(0);
    let node = Harness::on(&disk).start();
    open(&node, config(FlushScope::Essential));
    append(&node, vec![large(0, 100)]).unwrap();

    for (scope, was_unflushed) in
        [(FlushScope::Essential, true), (FlushScope::Everything, true), (FlushScope::Everything, false)]
    {
        disk = disk.crash(CrashKind::Process);
        assert_eq!(open(&Harness::on(&disk).start(), config(scope)).was_unflushed, was_unflushed, "{scope:?}");
    }
}
