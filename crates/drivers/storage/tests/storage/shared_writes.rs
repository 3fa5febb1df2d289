//! The appends of many logs share the journal's writes and fsyncs, without weakening what a report promises.

use ottla_collections::OrdMap;
use ottla_protocol::ids::{LogId, Offset, Timestamp};
use ottla_storage::{CrashKind, Disk as _, FaultPlan, JournalConfig, LogManager, LogManagerConfig, MemDisk, Operation};
use ottla_storage_api::log::{DiskJob, DiskReport, LogConfig, LogWrite, StorageErrorKind};

use crate::support::*;

const LOGS: u128 = 5;
const JOURNAL: JournalConfig = JournalConfig { areas: 4, area_bytes: 1 << 20, block_bytes: 256 << 10 };
const POWER_LOSS: CrashKind = CrashKind::Power { reorders_dir_entries: true };
const LARGE_BYTES: usize = 200_000;

fn logs() -> impl Iterator<Item = LogId> {
    (100..100 + LOGS).map(log_id)
}

/// Opens all logs, and returns their end offsets.
fn open_all(node: &LogManager) -> OrdMap<LogId, Offset> {
    let config = || LogConfig { segment_bytes: 64 << 20, ..flush_config() };
    let open = |log: LogId| node.open(&open_request(log, &format!("t{}", log.topic_id.as_u128()), config())).unwrap();
    logs().map(|log| (log, open(log).log_end_offset)).collect()
}

/// Returns a node with a journal, whose logs have two flushed records each.
fn start(disk: &MemDisk, journal: JournalConfig) -> LogManager {
    let node = Harness::on(disk).start_with(journal);
    open_all(&node);
    for offset in 0..2 {
        append_to_all(&node, offset, |_| 10);
        flush_all(&node, offset + 1);
    }
    node
}

fn append_to_all(node: &LogManager, offset: i64, value_bytes: impl Fn(LogId) -> usize) -> Vec<DiskReport> {
    let write = |log| LogWrite::new(log, vec![large(offset, value_bytes(log))], Timestamp::new(1));
    node.execute_all(logs().map(|log| DiskJob::Append(write(log))))
}

fn flush_all(node: &LogManager, up_to: i64) -> Vec<DiskReport> {
    node.flush_all(&Vec::from_iter(logs().map(|log| (log, at(up_to)))))
}

fn assert_kept(promised: &OrdMap<LogId, Offset>, disk: &MemDisk, crash: CrashKind, context: &str) {
    let found = open_all(&Harness::on(&disk.crash(crash)).start());
    for (log, end) in promised {
        assert!(found.get(log) >= Some(end), "{context}, {crash:?}: {found:?} lacks some of {promised:?}");
    }
}

#[test]
fn the_appends_of_one_call_take_one_write_and_their_flushes_one_fsync() {
    let disk = MemDisk::new(1);
    let node = start(&disk, JOURNAL);

    let before = disk.mutation_count();
    append_to_all(&node, 2, |_| 10);
    assert_eq!(disk.mutation_count() - before, 1);

    flush_all(&node, 3);
    assert_eq!(disk.mutation_count() - before, 2);
}

#[test]
fn a_large_append_is_written_only_to_its_segment() {
    let disk = MemDisk::new(1);
    let node = start(&disk, JOURNAL);
    disk.set_faults(FaultPlan { failing: vec![(Operation::Write, "journal".to_owned())], ..FaultPlan::default() });

    append_to_all(&node, 2, |_| LARGE_BYTES);
    flush_all(&node, 3);
    assert_kept(&logs().map(|log| (log, at(3))).collect(), &disk, POWER_LOSS, "large appends");
}

#[test]
fn reported_appends_and_flushes_survive_a_crash_at_any_moment() {
    let journal = JournalConfig { areas: 4, area_bytes: 1500, block_bytes: 2000 };
    for stop_after in 0.. {
        let disk = MemDisk::new(stop_after);
        let node = start(&disk, journal);
        disk.set_faults(FaultPlan { stop_after: Some(stop_after), ..FaultPlan::default() });

        let mut written = OrdMap::new();
        let mut flushed = OrdMap::new();
        for offset in 2..20 {
            // One log bypasses the journal now and then, and some rounds have no flush.
            let is_large = |log| log == log_id(100) && offset % 7 == 0;
            let mut reports = append_to_all(&node, offset, |log| if is_large(log) { LARGE_BYTES } else { 10 });
            if offset % 3 != 0 {
                reports.extend(flush_all(&node, offset + 1));
            }

            for report in reports {
                if let DiskReport::Appended(log, Ok(report)) = report {
                    written.insert(log, report.log_end_offset);
                } else if let DiskReport::Flushed(log, Ok(report)) = report {
                    flushed.insert(log, report.up_to);
                }
            }
        }

        let context = format!("after {stop_after} operations");
        assert_kept(&written, &disk, CrashKind::Process, &context);
        assert_kept(&flushed, &disk, POWER_LOSS, &context);

        if logs().all(|log| flushed.get(&log) == Some(&at(20))) {
            assert!(stop_after > 50, "the journal was hardly used");
            return;
        }
    }
}

#[test]
fn a_failed_write_of_the_journal_fails_all_appends_that_shared_it() {
    let faults = || vec![(Operation::Write, "journal".to_owned())];
    let broken = FaultPlan { failing: faults(), ..FaultPlan::default() };
    let full_without_reserve = FaultPlan { full: faults(), ..FaultPlan::default() };

    for plan in [broken, full_without_reserve] {
        let disk = MemDisk::new(1);
        let node = start(&disk, JOURNAL);
        disk.set_faults(plan);

        // With `Full`, the logs would have to be without these records.
        for report in append_to_all(&node, 2, |_| 10) {
            let DiskReport::Appended(_, Err(error)) = report else { panic!("{report:?}") };
            assert_eq!(error.kind, StorageErrorKind::Io);
        }
        assert!(!node.describe_log_dirs()[0].is_online);
    }
}

/// On a copy-on-write file system, overwriting the journal needs space. A flush may get to the staged bytes first.
#[test]
fn the_reserve_is_released_for_staged_appends_whichever_job_writes_them() {
    for is_flushed in [false, true] {
        let disk = MemDisk::new(1);
        let harness = Harness::on(&disk);
        let config = LogManagerConfig { journal: JOURNAL, reserve_bytes: 1 << 20, ..harness.manager_config(&["d0"]) };
        let node = LogManager::start(harness.disk.clone(), config, &mut ids()).unwrap();
        open(&node, flush_config());
        append(&node, vec![large(0, 10)]).unwrap();

        let reserve_bytes = || disk.file_len(&harness.root.join("d0/ottla.reserve")).unwrap();
        let before = reserve_bytes();
        disk.set_faults(FaultPlan { full: vec![(Operation::Write, "journal".to_owned())], ..FaultPlan::default() });

        let mut jobs = vec![DiskJob::Append(LogWrite::new(LOG, vec![large(1, 10)], Timestamp::new(1)))];
        if is_flushed {
            jobs.push(DiskJob::Flush(LOG, at(2)));
        }
        node.execute_all(jobs);
        assert!(reserve_bytes() < before, "with a flush: {is_flushed}");
    }
}

#[test]
fn one_fsync_of_a_segment_serves_two_areas() {
    const AREAS_USED: u64 = 40;
    const ROUNDS_PER_AREA: u64 = 4;
    let disk = MemDisk::new(1);
    let node = start(&disk, JournalConfig { areas: 4, area_bytes: 3000, block_bytes: 64 << 10 });

    let before = disk.mutation_count();
    for offset in (2..).take(usize::try_from(AREAS_USED * ROUNDS_PER_AREA).unwrap()) {
        append_to_all(&node, offset, |_| 10);
        flush_all(&node, offset + 1);
    }

    // Each round writes and syncs the journal. An eviction writes and syncs each segment.
    let of_evictions = disk.mutation_count() - before - 2 * AREAS_USED * ROUNDS_PER_AREA;
    let evictions = of_evictions / (2 * u64::try_from(LOGS).unwrap());
    assert!((AREAS_USED / 3..AREAS_USED * 2 / 3).contains(&evictions), "{evictions}");
}
