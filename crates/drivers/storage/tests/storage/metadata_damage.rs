//! Damage to the metadata log's files: what the startup scan reports, and how the log is rebuilt.

use std::path::PathBuf;

use bytes::Bytes;
use ottla_protocol::ids::{LogId, Timestamp};
use ottla_protocol::records::{BatchBuilder, NewRecord};
use ottla_storage::{CrashKind, Disk as _, FaultPlan, FileMode, LogManager, MemDisk};
use ottla_storage_api::log::{LogOpen, LogWrite, MetadataDamage, MetadataLoss, MetadataRebuild};

use crate::support::{Harness, at, bases, batch, open_request, pending, small_config, snapshot};

const END: i64 = 24;

fn open() -> LogOpen {
    open_request(LogId::METADATA, "__cluster_metadata", small_config())
}

fn append(node: &LogManager, offsets: std::ops::Range<i64>) {
    for base in offsets {
        let batches = vec![batch(base, &[1])];
        node.append(&LogWrite::new(LogId::METADATA, batches, Timestamp::new(1))).unwrap();
    }
}

/// Returns a disk with `END` flushed batches in several segments, and snapshots that end at the given offsets.
fn written(snapshots: &[i64], is_clean: bool) -> MemDisk {
    let disk = MemDisk::new(1);
    let harness = Harness::on(&disk);
    let node = harness.start();
    node.open(&open()).unwrap();
    append(&node, 0..END);
    node.flush(LogId::METADATA, at(END)).unwrap();
    let epoch = batch(0, &[1]).leader_epoch.get();
    snapshots.iter().for_each(|end| node.write_snapshot(at(*end), epoch, &snapshot(b"image")).unwrap());
    if is_clean {
        node.stop(1).unwrap();
    }
    disk.copy()
}

fn files(disk: &MemDisk, suffix: &str) -> Vec<PathBuf> {
    let dir = Harness::on(disk).root.join("d0/__cluster_metadata-0");
    disk.list(&dir).unwrap().iter().filter(|it| it.name.ends_with(suffix)).map(|it| dir.join(&it.name)).collect()
}

fn scan(disk: &MemDisk) -> Option<MetadataDamage> {
    Harness::on(disk).start().scan().unwrap().metadata_damage
}

#[test]
fn every_flipped_byte_in_a_segment_is_reported_as_a_loss() {
    for is_clean in [true, false] {
        let disk = written(&[], is_clean);
        assert_eq!(scan(&disk.copy()), None);
        let segments = files(&disk, ".log");
        assert!(segments.len() > 1);
        for path in [segments.first().unwrap(), segments.last().unwrap()] {
            for position in 0..disk.file_len(path).unwrap() {
                let disk = disk.copy();
                disk.flip_bit(path, position, u8::try_from(position % 8).unwrap()).unwrap();
                let damage = scan(&disk).unwrap_or_else(|| panic!("{path:?} at {position}"));
                assert!(matches!(damage.loss, MetadataLoss::Certain(..)), "{position}: {damage:?}");
                assert!(bases(&damage.intact).len() < usize::try_from(END).unwrap());
                assert!(damage.detail.contains(".log is corrupt at byte"), "{damage:?}");
            }
        }
    }
}

#[test]
fn a_flipped_bit_in_the_last_batch_is_a_loss_wherever_a_sector_ends() {
    for value_bytes in 400..500 {
        let disk = MemDisk::new(1);
        let node = Harness::on(&disk).start();
        node.open(&open()).unwrap();
        // A metadata record ends with the number of its tagged fields, which is usually 0.
        let value = [vec![b'v'; value_bytes], vec![0]].concat();
        let now = Timestamp::new(1);
        let mut builder = BatchBuilder::new();
        builder.push(&NewRecord { timestamp: now, key: None, value: Some(&value), headers: &[] });
        node.append(&LogWrite::new(LogId::METADATA, vec![pending(0, 0, builder.build())], now)).unwrap();
        node.flush(LogId::METADATA, at(1)).unwrap();
        let disk = disk.copy();
        disk.flip_bit(&files(&disk, ".log")[0], 100, 0).unwrap();
        let loss = scan(&disk).map(|damage| damage.loss);
        assert!(matches!(loss, Some(MetadataLoss::Certain(..))), "{value_bytes} bytes: {loss:?}");
    }
}

#[test]
fn a_missing_or_truncated_segment_is_reported_as_a_loss() {
    let disk = written(&[], true);
    for path in files(&disk, ".log") {
        let len = disk.file_len(&path).unwrap();
        for kept in [None, Some(0), Some(len - 1), Some(len - batch(0, &[1]).bytes.len() as u64)] {
            let disk = disk.copy();
            match kept {
                Some(len) => disk.open(&path, FileMode::Write).unwrap().set_len(len).unwrap(),
                None => disk.remove_file(&path).unwrap(),
            }
            let loss = scan(&disk).map(|damage| damage.loss);
            assert!(
                matches!(loss, Some(MetadataLoss::Certain(_, end)) if end == at(END)),
                "{path:?} {kept:?} {loss:?}"
            );
        }
    }
}

#[test]
fn a_power_loss_is_never_reported_as_a_certain_loss() {
    let disk = written(&[], false);
    for round in 0..200 {
        let disk = disk.copy();
        let node = Harness::on(&disk).start();
        node.open(&open()).unwrap();
        node.flush(LogId::METADATA, at(END)).unwrap();
        append(&node, END..END + 1 + round % 40);
        let damage = scan(&disk.crash(CrashKind::Power { reorders_dir_entries: round % 2 == 0 }));
        assert!(!matches!(damage, Some(MetadataDamage { loss: MetadataLoss::Certain(..), .. })), "{damage:?}");
    }
}

#[test]
fn nothing_is_lost_if_a_snapshot_and_the_log_cover_for_each_other() {
    for (suffix, start) in [(".checkpoint", 10), ("00000000000000000000.log", 20)] {
        let disk = written(&[10, 20], true);
        disk.flip_bit(files(&disk, suffix).last().unwrap(), 30, 0).unwrap();
        let damage = scan(&disk).unwrap();
        assert_eq!((damage.loss, bases(&damage.intact)), (MetadataLoss::None, (start..END).collect()));
    }
}

#[test]
fn a_crash_during_a_rebuild_loses_neither_intact_batches_nor_the_damaged_file() {
    let damaged = written(&[20], true);
    damaged.flip_bit(&files(&damaged, ".log")[0], 30, 0).unwrap();
    let rebuild = |node: &LogManager, damage: MetadataDamage| {
        let rebuild =
            MetadataRebuild { open: open(), start: damage.start, batches: damage.intact, salvaged: Bytes::new() };
        node.rebuild_metadata_log(&rebuild)
    };
    for point in 1.. {
        let disk = damaged.copy();
        let node = Harness::on(&disk).start();
        let damage = node.scan().unwrap().metadata_damage.unwrap();
        disk.set_faults(FaultPlan { stop_after: Some(point), ..FaultPlan::default() });
        let is_done = rebuild(&node, damage).is_ok();
        let disk = disk.crash(CrashKind::Power { reorders_dir_entries: true });
        let node = Harness::on(&disk).start();
        if let Some(damage) = node.scan().unwrap().metadata_damage {
            assert_eq!(damage.loss, MetadataLoss::None, "{point}: {damage:?}");
            rebuild(&node, damage).unwrap();
        }
        assert_eq!(node.open(&open()).unwrap().log_start_offset, at(20), "{point}");
        assert_eq!(bases(&node.load_records(LogId::METADATA, at(20), 1 << 20).unwrap()), [20, 21, 22, 23]);
        assert_eq!(files(&disk, "00000000000000000000.log.damaged-1").len(), 1, "{point}");
        if is_done {
            break;
        }
    }
}
