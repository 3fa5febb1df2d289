//! The number of open files does not depend on the number of partitions, segments or unsent reads.

use std::sync::Arc;

use ottla_protocol::ids::LogId;
use ottla_protocol::records::Records;
use ottla_storage::{FileLimits, JournalConfig, LogManager, LogManagerConfig, OpenFiles};
use ottla_storage_api::log::{DiskJob, DiskReport, LogRead, Ticket, Verification};

use crate::support::*;

const LIMITS: FileLimits = FileLimits { cached: 4, retained: 6 };
/// The allowance for descriptors that `LIMITS` does not cover: the directory lock, the journal, and files that the
/// journal's background threads are using.
const OTHER_FILES: usize = 6;

/// Counts this process's file descriptors that refer to the test's files.
#[allow(clippy::disallowed_methods, reason = "only the operating system has the real count")]
fn descriptors(harness: &Harness) -> usize {
    let root = harness.root.canonicalize().unwrap();
    let targets = std::fs::read_dir("/proc/self/fd").unwrap().filter_map(|entry| entry.ok()?.path().read_link().ok());
    targets.filter(|target| target.starts_with(&root)).count()
}

fn first_records(log: LogId, count: i64) -> LogRead {
    LogRead {
        log,
        from: at(0),
        upper: at(count),
        max_bytes: 1000,
        at_least_one: true,
        with_aborted: false,
        verification: Verification::Required,
    }
}

#[test]
fn many_partitions_and_unsent_reads_stay_within_the_limits() {
    let harness = Harness::real("open-files");
    let open_files = OpenFiles::new(LIMITS);
    let journal = JournalConfig { areas: 3, area_bytes: 1 << 20, block_bytes: 1 << 16 };
    let start = || {
        let manager_config = LogManagerConfig { journal, ..harness.manager_config(&["d0"]) };
        LogManager::start_with_open_files(
            Arc::clone(&harness.disk),
            Arc::clone(&open_files),
            manager_config,
            &mut ids(),
        )
        .unwrap()
    };
    let check = |when| {
        let count = descriptors(&harness);
        assert!(count <= LIMITS.cached + LIMITS.retained + OTHER_FILES, "{count} descriptors {when}");
    };
    let logs: Vec<LogId> = (100..140).map(log_id).collect();
    let node = start();
    for log in &logs {
        node.open(&open_request(*log, &format!("t{}", log.topic_id.as_u128()), config())).unwrap();
        for offset in 0..2 {
            append_to(&node, *log, vec![batch(offset, &[offset])]).unwrap();
            node.flush(*log, at(offset + 1)).unwrap();
        }
    }
    check("after journaled appends");

    let read = |log: &LogId| node.read(&first_records(*log, 2)).unwrap().records;
    let unsent: Vec<_> = logs.iter().map(read).collect();
    check("with unsent reads");
    assert!(unsent.iter().all(|records| bases(&bytes(records)) == [0, 1]));

    drop(unsent);
    node.stop(1).unwrap();
    let stats = open_files.stats();
    assert!(stats.cached <= LIMITS.cached && stats.retained <= LIMITS.retained && stats.evictions > 0, "{stats:?}");
}

fn start_with(harness: &Harness, limits: FileLimits) -> LogManager {
    let config = harness.manager_config(&["d0"]);
    LogManager::start_with_open_files(Arc::clone(&harness.disk), OpenFiles::new(limits), config, &mut ids()).unwrap()
}

#[test]
fn readers_share_a_file_and_copy_little_once_no_more_can_stay_open() {
    let harness = Harness::real("shared-reads");
    let node = start_with(&harness, FileLimits { retained: 2, ..FileLimits::default() });
    let mut reads = Vec::new();
    for log in (100..110).map(log_id) {
        node.open(&open_request(log, &format!("t{}", log.topic_id.as_u128()), config())).unwrap();
        append_to(&node, log, vec![large(0, 150_000)]).unwrap();
        reads.push(first_records(log, 1));
    }
    let fetch = |_| {
        let Some(DiskReport::Read(_, slices)) = node.execute(DiskJob::Read(Ticket(1), reads.clone(), u64::MAX)) else {
            panic!("a read has a report")
        };
        Vec::from_iter(slices.into_iter().map(|slice| slice.unwrap().records))
    };
    for unsent in Vec::from_iter((0..20).map(fetch)) {
        let is_copied = Vec::from_iter(unsent.iter().map(|records| matches!(records, Records::Memory(_))));
        assert_eq!(is_copied, [false, false, true, true]);
    }
}
