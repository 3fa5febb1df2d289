//! Verifying and repairing the files of a stopped node, on a copy of a log directory that Apache Kafka wrote.

use std::ops::Range;
use std::path::Path;

use ottla_storage::damage::Found;
use ottla_storage::stopped::{OpenOptions, StoppedLogs};
use ottla_storage::{Disk, FileMode, MemDisk};

const SECOND: &str = "/data/log-0/00000000000000000020.log";
const LAST: &str = "/data/log-0/00000000000000000035.log";

/// Returns the log with the segments at 0, 20 and 35. It ends at offset 42.
fn kafka_log_dir() -> MemDisk {
    let disk = MemDisk::new(1);
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("testdata/kafka-log");
    for dir in ["", "log-0"] {
        let target = Path::new("/data").join(dir);
        disk.create_dir_all(&target).unwrap();
        let real = ottla_storage::RealDisk::default();
        for entry in real.list(&source.join(dir)).unwrap().iter().filter(|entry| !entry.is_dir) {
            let file = real.open(&source.join(dir).join(&entry.name), FileMode::Read).unwrap();
            let mut bytes = vec![0; usize::try_from(file.len().unwrap()).unwrap()];
            file.read_exact_at(0, &mut bytes).unwrap();
            let copy = disk.open(&target.join(&entry.name), FileMode::Create).unwrap();
            copy.write_at(0, &[std::io::IoSlice::new(&bytes)]).unwrap();
        }
    }
    disk
}

fn open(disk: &MemDisk) -> StoppedLogs {
    StoppedLogs::open(disk, Path::new("/data"), OpenOptions { is_writable: true }).unwrap()
}

fn damage(disk: &MemDisk) -> Vec<Range<i64>> {
    let logs = open(disk);
    let found = logs.segments.iter().flat_map(|segment| segment.scan(disk).unwrap());
    let ranges = found.filter_map(|it| if let Found::Damage(damage) = it { Some(damage.offsets) } else { None });
    ranges.map(|offsets| offsets.start.get()..offsets.end.get()).collect()
}

fn truncate(disk: &MemDisk, path: &str, len_bytes: u64) {
    disk.open(Path::new(path), FileMode::Write).unwrap().set_len(len_bytes).unwrap();
}

#[test]
fn missing_records_are_found_and_can_be_given_up() {
    for (path, offsets) in [(SECOND, 20..35), (LAST, 35..42)] {
        for len_bytes in [None, Some(0), Some(30)] {
            if (path, len_bytes) == (SECOND, Some(0)) {
                // Apache Kafka's compaction can leave an empty segment.
                continue;
            }
            let disk = kafka_log_dir();
            assert_eq!(damage(&disk), []);
            len_bytes.map_or_else(|| disk.remove_file(Path::new(path)).unwrap(), |len| truncate(&disk, path, len));
            assert_eq!(damage(&disk), std::slice::from_ref(&offsets), "{path} with {len_bytes:?} bytes");
            let kept = open(&disk)
                .segments
                .iter()
                .flat_map(|it| it.give_up_damage(&disk, |_| true).unwrap())
                .collect::<Vec<_>>();
            assert_eq!(Vec::from_iter(kept.iter().map(|it| disk.file_len(it).unwrap())), [len_bytes.unwrap_or(0)]);
            assert_eq!(damage(&disk), []);
        }
    }
}

#[test]
fn incomplete_write_after_the_recovery_point_is_damage_only_after_a_clean_shutdown() {
    let disk = kafka_log_dir();
    truncate(&disk, LAST, disk.file_len(Path::new(LAST)).unwrap() + 100);
    assert_eq!(damage(&disk).len(), 1);
    disk.remove_file(Path::new("/data/.kafka_cleanshutdown")).unwrap();
    assert_eq!(damage(&disk), []);
}
