//! The number of open files does not depend on the number of partitions, segments or unsent reads.

use std::sync::Arc;

use ottla_protocol::log::{LogId, LogRead};
use ottla_storage::{FileLimits, JournalConfig, LogManager, LogManagerConfig, OpenFiles};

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

    let read = |log: &LogId| {
        let read = LogRead {
            log: *log,
            from: at(0),
            upper: at(2),
            max_bytes: 1000,
            at_least_one: true,
            with_aborted: false,
            is_recent: false,
        };
        node.read(&read).unwrap().records
    };
    let unsent: Vec<_> = logs.iter().map(read).collect();
    check("with unsent reads");
    assert!(unsent.iter().all(|records| bases(&bytes(records)) == [0, 1]));

    drop(unsent);
    node.stop(1).unwrap();
    let stats = open_files.stats();
    assert!(stats.cached <= LIMITS.cached && stats.retained <= LIMITS.retained && stats.evictions > 0, "{stats:?}");
}
