//! When `remote.copy.lag.ms` holds back the upload of a closed segment (KIP-1241).

use ottla_protocol::ids::Timestamp;
use ottla_storage::MemDisk;
use ottla_storage_api::log::{DiskJob, DiskReport, LogConfig, Ticket, Tiering, UploadQuery};

use crate::support::*;

const NOW: i64 = 50_000;
const LAG_MS: i64 = 1_000;

/// Returns whether a segment is due that has a record with `timestamp`, and whose file was written at `written_at`.
fn is_due(timestamp: i64, written_at: i64) -> bool {
    let disk = MemDisk::new(1);
    disk.set_now(Timestamp::new(written_at));
    let node = Harness::on(&disk).start();
    let tiering = Tiering { copy_lag_ms: Some(LAG_MS), ..Tiering::default() };
    open(&node, LogConfig { tiering: Some(tiering), segment_bytes: 200, ..config() });
    for offset in 0..2 {
        append(&node, vec![batch(offset, &[timestamp])]).unwrap();
    }
    let query = UploadQuery { log: LOG, from: at(0), upper: at(2), now: Timestamp::new(NOW) };
    let Some(DiskReport::UploadFound(_, backlog)) = node.execute(DiskJob::FindUpload(Ticket(1), query)) else {
        unreachable!("each job has its own kind of report");
    };
    backlog.unwrap().next.is_some()
}

#[test]
fn a_segment_waits_until_its_records_are_as_old_as_the_lag() {
    assert!(!is_due(NOW, NOW));
    assert!(!is_due(NOW - LAG_MS + 1, NOW));
    assert!(is_due(NOW - LAG_MS, NOW));
}

#[test]
fn a_segment_that_is_dated_in_the_future_does_not_wait() {
    assert!(is_due(NOW + 1, NOW + 1), "the broker's clock was ahead");
    assert!(is_due(-1, NOW + 1), "the broker's clock was ahead, and the record has no timestamp");
    assert!(is_due(NOW + 1, NOW), "the producer's clock is ahead");
}
