//! A corrupt time index may slow down a lookup, but must not change its result or affect retention.

use std::io::IoSlice;
use std::path::Path;

use ottla_protocol::ids::Timestamp;
use ottla_storage::{Disk, FileMode, LogManager, MemDisk};
use ottla_storage_api::log::{LogConfig, OffsetQuery, StorageErrorKind};

use crate::support::*;

/// The log end offset. Each record's timestamp is 10 times its offset.
const END: i64 = 60;
const NOW: Timestamp = Timestamp::new(10 * END);

/// Returns a disk after a crash, with more than three segments. All segments but the last are checkpointed.
fn crashed() -> MemDisk {
    let disk = MemDisk::new(1);
    disk.set_now(NOW);
    let node = Harness::on(&disk).start();
    open(&node, small_config());
    fill(&node, 0, END / 2);
    node.flush(LOG, at(END)).unwrap();
    assert_eq!(node.run_housekeeping(Timestamp::new(1)), []);
    disk
}

fn time_indexes(disk: &MemDisk) -> Vec<(std::path::PathBuf, u64)> {
    let dir = Path::new("/data/d0/t-0");
    let names = disk.list(dir).unwrap().into_iter().map(|entry| dir.join(entry.name));
    let indexes = names.filter(|path| path.extension().is_some_and(|end| end == "timeindex"));
    indexes.map(|path| (path.clone(), disk.file_len(&path).unwrap())).collect()
}

/// Returns a configuration under which the first records have expired, but no whole segment has.
fn retain_all_config() -> LogConfig {
    LogConfig { retention_ms: Some(10 * END - 100), ..small_config() }
}

fn check(disk: &MemDisk, context: &str) {
    let node = Harness::on(disk).start();
    open(&node, retain_all_config());
    let find = |node: &LogManager, query| find_offset(node, query, at(END)).unwrap().map(|found| found.offset);
    for offset in 0..END {
        let found = find(&node, OffsetQuery::AtOrAfter(Timestamp::new(offset * 10 - 5)));
        assert_eq!(found, Some(at(offset)), "{context}");
    }
    assert_eq!(find(&node, OffsetQuery::AtOrAfter(NOW)), None, "{context}");
    // The lookup returns the first record with the largest timestamp.
    assert_eq!(find(&node, OffsetQuery::MaxTimestamp), Some(at(END - 1)), "{context}");
    node.update_high_watermark(LOG, at(END));
    assert_eq!(node.apply_retention(LOG, NOW).unwrap(), [], "{context}");
    assert_eq!(all(&node, 0).len(), 30, "{context}");
}

#[test]
fn corrupt_time_index_affects_neither_search_nor_retention() {
    let original = crashed();
    check(&original.copy(), "unmodified");
    let indexes = time_indexes(&original);
    assert!(indexes.iter().filter(|(_, len)| *len > 24).count() >= 3, "{indexes:?}");
    for (path, len) in &indexes {
        for position in 0..*len {
            let context = format!("{} from {position} on", path.display());
            let disk = original.copy();
            disk.open(path, FileMode::Write).unwrap().set_len(position).unwrap();
            check(&disk, &format!("truncated: {context}"));
            let disk = original.copy();
            let rest = vec![0; usize::try_from(len - position).unwrap()];
            disk.open(path, FileMode::Write).unwrap().write_at(position, &[IoSlice::new(&rest)]).unwrap();
            check(&disk, &format!("zeros: {context}"));
            let disk = original.copy();
            let front = vec![0; usize::try_from(position).unwrap()];
            disk.open(path, FileMode::Write).unwrap().write_at(0, &[IoSlice::new(&front)]).unwrap();
            check(&disk, &format!("zeros before: {context}"));
        }
    }
}

/// If neither a segment's batches nor its indexes are readable, the file's modification time stands in for its largest
/// timestamp. The test covers both zeroed and missing indexes.
#[test]
fn corrupt_segment_falls_back_to_file_modification_time() {
    let original = crashed();
    let indexes = time_indexes(&original);
    for (path, len) in indexes.iter().rev().skip(1) {
        for has_indexes in [true, false] {
            let disk = original.copy();
            let base: i64 = path.file_stem().unwrap().to_str().unwrap().parse().unwrap();
            for (path, len) in [(path.clone(), *len), (path.with_extension("index"), 8)] {
                if has_indexes {
                    disk.open(&path, FileMode::Write)
                        .unwrap()
                        .write_at(0, &[IoSlice::new(&vec![0; usize::try_from(len).unwrap()])])
                        .unwrap();
                } else {
                    disk.remove_file(&path).unwrap();
                }
            }
            let batches = disk.open(&path.with_extension("log"), FileMode::Write).unwrap();
            batches.write_at(0, &[IoSlice::new(&[0; 61])]).unwrap();
            let node = Harness::on(&disk).start();
            open(&node, retain_all_config());
            let context = format!("{} exists: {has_indexes}", path.display());
            node.update_high_watermark(LOG, at(END));
            assert_eq!(node.apply_retention(LOG, NOW).unwrap(), [], "{context}");
            // The matching record is unreadable, so the lookup must fail instead of returning a later offset.
            let found = find_offset(&node, OffsetQuery::AtOrAfter(Timestamp::new(base * 10 + 5)), at(END));
            assert_eq!(found.map_err(|error| error.kind), Err(StorageErrorKind::Corrupt), "{context}");
        }
    }
}

#[test]
fn intact_batches_after_damage_count_even_if_they_are_newer_than_the_file() {
    let original = crashed();
    for pair in time_indexes(&original).windows(2) {
        let [(path, _), (next_path, _)] = pair else { unreachable!() };
        let next_base: i64 = next_path.file_stem().unwrap().to_str().unwrap().parse().unwrap();
        let last = next_base - 1;
        let disk = original.copy();
        disk.set_now(Timestamp::new(0));
        disk.open(path, FileMode::CreateEmpty).unwrap();
        let batches = disk.open(&path.with_extension("log"), FileMode::Write).unwrap();
        batches.write_at(0, &[IoSlice::new(&[0; 61])]).unwrap();
        let node = Harness::on(&disk).start();
        open(&node, retain_all_config());
        match find_offset(&node, OffsetQuery::AtOrAfter(Timestamp::new(last * 10)), at(END)) {
            Ok(found) => assert_eq!(found.map(|found| found.offset), Some(at(last)), "{}", path.display()),
            Err(error) => assert_eq!(error.kind, StorageErrorKind::Corrupt, "{}", path.display()),
        }
        node.update_high_watermark(LOG, at(END));
        assert_eq!(node.apply_retention(LOG, NOW).unwrap(), [], "{}", path.display());
    }
}

#[test]
fn damaged_batches_count_with_their_indexed_timestamp_if_it_is_newer_than_the_file() {
    let original = crashed();
    for pair in time_indexes(&original).windows(2) {
        let [(path, _), (next_path, _)] = pair else { unreachable!() };
        let next_base: i64 = next_path.file_stem().unwrap().to_str().unwrap().parse().unwrap();
        let disk = original.copy();
        disk.set_now(Timestamp::new(0));
        let log_path = path.with_extension("log");
        let zeros = vec![0; usize::try_from(disk.file_len(&log_path).unwrap()).unwrap()];
        disk.open(&log_path, FileMode::Write).unwrap().write_at(0, &[IoSlice::new(&zeros)]).unwrap();
        let node = Harness::on(&disk).start();
        open(&node, retain_all_config());
        let found = find_offset(&node, OffsetQuery::AtOrAfter(Timestamp::new((next_base - 1) * 10)), at(END));
        assert_eq!(found.map_err(|error| error.kind), Err(StorageErrorKind::Corrupt), "{}", path.display());
        node.update_high_watermark(LOG, at(END));
        assert_eq!(node.apply_retention(LOG, NOW).unwrap(), [], "{}", path.display());
    }
}

#[test]
fn restarts_do_not_make_the_indexes_sparser() {
    let index_bytes = |batches_per_start: i64| {
        let disk = MemDisk::new(1);
        for first in (0..12).step_by(batches_per_start.try_into().unwrap()) {
            let node = Harness::on(&disk).start();
            open(&node, LogConfig { index_interval_bytes: 1_000, ..flush_config() });
            (first..first + batches_per_start).for_each(|n| _ = append(&node, vec![large(n, 600)]).unwrap());
            node.stop(1).unwrap();
        }
        disk.file_len(Path::new("/data/d0/t-0/00000000000000000000.index")).unwrap()
    };
    assert_eq!([1, 3, 12].map(index_bytes), [5 * 8; 3]);
}

#[test]
fn indexes_below_a_recovery_point_that_only_follows_the_log_start_are_rebuilt() {
    let disk = MemDisk::new(1);
    let config = LogConfig { index_interval_bytes: 0, segment_bytes: 1 << 20, ..config() };
    let time_index = Path::new("/data/d0/t-0/00000000000000000000.timeindex");
    let node = Harness::on(&disk).start();
    open(&node, config.clone());
    for n in 0..10 {
        append(&node, vec![batch(n, &[10 * n + 10])]).unwrap();
    }
    node.update_high_watermark(LOG, at(10));
    node.advance_log_start(LOG, at(5)).unwrap();
    node.stop(1).unwrap();
    drop(node);
    let complete_bytes = disk.file_len(time_index).unwrap();

    // A power loss has kept the offset index, but not the time index.
    disk.remove_file(Path::new("/data/d0/.kafka_cleanshutdown")).unwrap();
    let checkpoint = disk.open(Path::new("/data/d0/recovery-point-offset-checkpoint"), FileMode::CreateEmpty).unwrap();
    checkpoint.write_at(0, &[IoSlice::new(b"0\n1\nt 0 5\n")]).unwrap();
    disk.open(time_index, FileMode::CreateEmpty).unwrap();
    let node = Harness::on(&disk).start();
    open(&node, config);
    node.stop(2).unwrap();
    assert_eq!(disk.file_len(time_index).unwrap(), complete_bytes);
}
