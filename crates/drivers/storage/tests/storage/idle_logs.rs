//! Tests that unchanged logs cause no writes, and that a log is not read once the fetch response is full.

use std::path::Path;

use ottla_protocol::ids::{LogId, PartitionId, Timestamp};
use ottla_storage::{CrashKind, Disk, FaultPlan, FileMode, LogManager, MemDisk, Operation};
use ottla_storage_api::log::{DiskJob, DiskReport, LogRead, Ticket, Verification};

use crate::support::*;

fn log(partition: i32) -> LogId {
    LogId { partition: PartitionId::new(partition), ..LOG }
}

fn start(disk: &MemDisk, partitions: i32) -> LogManager {
    let node = Harness::on(disk).start();
    for partition in 0..partitions {
        node.open(&open_request(log(partition), "t", config())).unwrap();
    }
    node
}

/// Fails all writes and syncs whose path contains one of `parts`.
fn protect(disk: &MemDisk, parts: &[&str]) {
    let faults = |part: &&str| [Operation::Write, Operation::Sync].map(|operation| (operation, (*part).to_owned()));
    disk.set_faults(FaultPlan { failing: parts.iter().flat_map(faults).collect(), ..FaultPlan::default() });
}

fn high_watermarks(disk: &MemDisk) -> String {
    let file = disk.open(Path::new("/data/d0/replication-offset-checkpoint"), FileMode::Read).unwrap();
    let mut bytes = vec![0; usize::try_from(file.len().unwrap()).unwrap()];
    file.read_at(0, &mut bytes).unwrap();
    String::from_utf8(bytes).unwrap()
}

#[test]
fn housekeeping_replaces_only_the_checkpoint_that_changed() {
    let disk = MemDisk::new(1);
    let node = start(&disk, 3);
    assert_eq!(node.run_housekeeping(Timestamp::new(0)), []);
    assert!(!node.needs_housekeeping());
    let end = fill(&node, 0, 1);
    node.update_high_watermark(LOG, at(end));
    protect(&disk, &["recovery-point-offset-checkpoint", "log-start-offset-checkpoint"]);
    assert_eq!(node.run_housekeeping(Timestamp::new(0)), []);
    assert_eq!(high_watermarks(&disk), "0\n3\nt 0 2\nt 1 0\nt 2 0\n");
    assert!(!node.needs_housekeeping());
}

#[test]
fn checkpoints_keep_unopened_logs_and_drop_deleted_ones() {
    let disk = MemDisk::new(1);
    start(&disk, 3).stop(1).unwrap();
    let node = start(&disk, 2);
    node.delete(log(1)).unwrap();
    assert_eq!(node.run_housekeeping(Timestamp::new(0)), []);
    assert_eq!(high_watermarks(&disk), "0\n2\nt 0 0\nt 2 0\n");
}

#[test]
fn clean_restart_does_not_write_to_unmodified_logs() {
    let disk = MemDisk::new(1);
    let node = start(&disk, 2);
    let end = fill(&node, 0, 30);
    node.stop(1).unwrap();
    drop(node);
    assert_eq!(Harness::on(&disk).names("d0/t-1"), ["00000000000000000000.log", "partition.metadata"]);
    protect(&disk, &["/t-0", "/t-1"]);
    start(&disk, 2).stop(2).unwrap();

    let disk = disk.crash(CrashKind::Power { reorders_dir_entries: true });
    disk.set_faults(FaultPlan::default());
    let node = Harness::on(&disk).start();
    assert_eq!(node.scan().unwrap().clean_broker_epoch, Some(2));
    let state = open(&node, config());
    assert_eq!((state.log_end_offset, state.recovery_point), (at(end), at(end)));
    assert!(!node.open(&open_request(log(1), "t", config())).unwrap().created);
}

#[test]
fn read_job_stops_once_it_exceeds_its_limit() {
    let node = start(&MemDisk::new(1), 1);
    let upper = at(fill(&node, 0, 1));
    let read = LogRead {
        log: LOG,
        from: at(0),
        upper,
        max_bytes: u32::MAX,
        at_least_one: true,
        with_aborted: false,
        verification: Verification::Required,
    };
    let size_bytes = node.read(&read).unwrap().records.size_bytes() as u64;
    for (max_bytes, expected) in [(0, 1), (2 * size_bytes - 1, 2), (2 * size_bytes, 3), (u64::MAX, 10)] {
        let job = DiskJob::Read(Ticket(1), vec![read; 10], max_bytes);
        let Some(DiskReport::Read(_, results)) = node.execute(job) else { panic!() };
        assert_eq!(results.len(), expected, "with a limit of {max_bytes} bytes");
    }
}
