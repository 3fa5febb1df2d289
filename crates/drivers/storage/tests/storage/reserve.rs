//! The space reserved for metadata: on a full disk, a node starts, changes metadata and deletes data. Groups
//! have a part of their own.

use std::io::IoSlice;

use ottla_protocol::ids::{LogId, Timestamp};
use ottla_protocol::topic_name::{OFFSETS_TOPIC, SHARE_STATE_TOPIC};
use ottla_storage::{FaultPlan, FileMode, LogManager, LogManagerConfig, MemDisk};
use ottla_storage_api::log::{CleanupPolicy, LogClean, LogConfig, LogOpen, StorageErrorKind};

use crate::support::*;

const VOLUME_BYTES: u64 = 256 << 10;

fn start(harness: &Harness, log_dirs: &[&str]) -> LogManager {
    let config = LogManagerConfig { reserve_bytes: u64::MAX, ..harness.manager_config(log_dirs) };
    let node = LogManager::start(harness.disk.clone(), config, &mut ids()).unwrap();
    node.scan().unwrap();
    node.open(&open_request(LogId::METADATA, "__cluster_metadata", LogConfig::default())).unwrap();
    node
}

fn small_volume() -> Harness {
    let disk = MemDisk::new(1);
    disk.set_faults(FaultPlan { capacity_bytes: Some(VOLUME_BYTES), ..FaultPlan::default() });
    Harness::on(&disk)
}

/// Appends to `LOG` until the disk is full. Returns the log end offset.
fn fill_log(node: &LogManager) -> i64 {
    let mut end = open(node, LogConfig::default()).log_end_offset.get();
    loop {
        match append(node, vec![large(end, 500)]) {
            Ok(_) => end += 1,
            Err(error) => {
                assert_eq!(error.kind, StorageErrorKind::Full, "{error}");
                node.update_high_watermark(LOG, at(end));
                return end;
            }
        }
    }
}

/// Takes every free byte, as another process might.
fn take_free_space(harness: &Harness) {
    let file = harness.disk.open(&harness.root.join("other"), FileMode::Create).unwrap();
    while file.write_at(file.len().unwrap(), &[IoSlice::new(&[7; 16])]).is_ok() {}
}

/// Runs on any volume that is large enough for a reserve of 16 file system blocks.
pub(crate) fn restart_and_delete_on_a_full_disk(harness: &Harness) {
    let node = start(harness, &["d0"]);
    let end = fill_log(&node);
    take_free_space(harness);
    drop(node);

    let node = start(harness, &["d0"]);
    node.write_quorum_state(b"vote").unwrap();
    append_to(&node, LogId::METADATA, vec![large(0, 300)]).unwrap();
    node.flush(LogId::METADATA, at(1)).unwrap();
    assert_eq!(fill_log(&node), end, "partition data does not take the released space");
    assert_eq!(headers(&read_all(&node, at(0))).len(), usize::try_from(end).unwrap());
    take_free_space(harness);

    // All records are in the active segment, and `file.delete.delay.ms` has not passed.
    assert_eq!(node.advance_log_start(LOG, at(end)).unwrap(), at(end));
    let _ = node.run_housekeeping(Timestamp::new(0));
    assert!(fill_log(&node) > end + end / 2, "DeleteRecords has freed the space");
    take_free_space(harness);
    node.stop(1).unwrap();
    drop(node);

    let node = start(harness, &["d0"]);
    node.delete(LOG).unwrap();
    let _ = node.run_housekeeping(Timestamp::new(0));
    assert!(fill_log(&node) > end / 2, "the log is deleted although it was not open");
}

#[test]
fn node_restarts_and_deletes_data_on_a_full_disk() {
    restart_and_delete_on_a_full_disk(&small_volume());
}

#[test]
fn log_dir_on_the_same_volume_does_not_take_the_released_space() {
    let harness = small_volume();
    let node = start(&harness, &["a", "b"]);
    let log_dir = Some(node.describe_log_dirs()[1].id);
    node.open(&LogOpen { log_dir, ..open_request(LOG, "t", LogConfig::default()) }).unwrap();
    take_free_space(&harness);
    node.write_quorum_state(b"vote").unwrap();
    assert_eq!(fill_log(&node), 0);
    harness.disk.remove_file(&harness.root.join("other")).unwrap();
    assert!(fill_log(&node) > 0);
}

#[test]
fn metadata_append_after_a_failed_one_leaves_no_hole() {
    let harness = small_volume();
    let node = start(&harness, &["d0"]);
    take_free_space(&harness);
    let append = |batch| append_to(&node, LogId::METADATA, vec![batch]).map_err(|error| error.kind).map(drop);
    assert_eq!(append(large(0, 100_000)), Err(StorageErrorKind::Full));
    assert_eq!(append(large(1, 10)), Err(StorageErrorKind::Full));
}

#[test]
fn offsets_can_be_committed_for_as_long_as_the_disk_is_full() {
    let disk = MemDisk::new(1);
    disk.set_faults(FaultPlan { capacity_bytes: Some(VOLUME_BYTES), ..FaultPlan::default() });
    let harness = Harness::on(&disk).journaled_if(true);
    let node = start(&harness, &["d0"]);
    let end = fill_log(&node);
    take_free_space(&harness);

    let offsets = log_id(2);
    let config = LogConfig { cleanup_policy: CleanupPolicy { compact: true, delete: false }, ..flush_config() };
    node.open(&open_request(offsets, OFFSETS_TOPIC, config)).unwrap();

    // These commits would fill the volume twice, and another process takes whatever they leave free.
    for offset in 0..5000 {
        let report = append_to(&node, offsets, vec![batch(offset, &[1])]).unwrap();
        node.flush(offsets, at(offset + 1)).unwrap();
        node.update_high_watermark(offsets, at(offset + 1));
        if report.rolled {
            node.clean(&LogClean { log: offsets, ..whole_round(Timestamp::new(1)) }).unwrap();
        }
        take_free_space(&harness);
    }
    assert_eq!(fill_log(&node), end, "partition data does not take the released space");
}

#[test]
fn deleted_files_do_not_wait_on_a_nearly_full_disk() {
    for (free_bytes, waits) in [(VOLUME_BYTES / 5, true), (VOLUME_BYTES / 20, false)] {
        let harness = small_volume();
        let node = start(&harness, &["d0"]);
        open(&node, LogConfig::default());
        append(&node, vec![large(0, 500)]).unwrap();
        node.delete(LOG).unwrap();

        let other = harness.disk.open(&harness.root.join("other"), FileMode::Create).unwrap();
        other.set_len(harness.disk.space(&harness.root).unwrap().usable_bytes - free_bytes).unwrap();
        node.run_housekeeping(Timestamp::new(0));
        assert_eq!(harness.names("d0").iter().any(|name| name.ends_with("-delete")), waits);
    }
}

#[test]
fn groups_leave_the_space_for_metadata_alone() {
    let harness = small_volume();
    let node = start(&harness, &["d0"]);
    take_free_space(&harness);

    let state = log_id(2);
    let mut end = 0;
    let mut fill_state = || {
        node.open(&open_request(state, SHARE_STATE_TOPIC, LogConfig::default())).unwrap();
        let before = end;
        while append_to(&node, state, vec![large(end, 500)]).is_ok() {
            end += 1;
        }
        end - before
    };
    assert!(fill_state() > 10);

    append_to(&node, LogId::METADATA, vec![large(0, 10_000)]).unwrap();
    assert_eq!(fill_state(), 0);
}
