//! Compatibility with a log directory written by Apache Kafka 4.4.0 (see `testdata/kafka-log/README.md`).

use std::io::IoSlice;
use std::path::{Path, PathBuf};

use ottla_protocol::ids::{LeaderEpoch, LogId, PartitionId, Timestamp, Uuid};
use ottla_storage::{Disk, FileMode, LogManager, MemDisk, RealDisk};
use ottla_storage_api::log::{LogConfig, LogRead, LogSearch, LogState, OffsetQuery, Verification};

use crate::support::*;

const T: i64 = 1_700_000_000_000;
const WEEK: i64 = 8 * 86_400_000;

fn log() -> LogId {
    LogId { topic_id: Uuid::parse("BG9lPQjTQN64OQK_ToKHdg").unwrap(), partition: PartitionId::new(0) }
}

fn testdata() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("testdata/kafka-log")
}

pub(crate) fn content(disk: &dyn Disk, path: &Path) -> Vec<u8> {
    let file = disk.open(path, FileMode::Read).unwrap();
    let mut content = vec![0; usize::try_from(file.len().unwrap()).unwrap()];
    file.read_at(0, &mut content).unwrap();
    content
}

/// Copies Kafka's log directory to an in-memory disk, omitting files with the given suffixes.
pub(crate) fn kafka_log_dir(without: &[&str]) -> Harness {
    Harness::on(&copy_testdata("kafka-log", "log-0", without))
}

/// Like [`kafka_log_dir`], for one partition of any directory in `testdata`.
pub(crate) fn copy_testdata(name: &str, partition: &str, without: &[&str]) -> MemDisk {
    let disk = MemDisk::new(1);
    for dir in ["", partition] {
        let from = testdata().with_file_name(name).join(dir);
        let to = Path::new("/data/d0").join(dir);
        disk.create_dir_all(&to).unwrap();
        for entry in RealDisk::default().list(&from).unwrap() {
            if !entry.is_dir && !without.iter().any(|end| entry.name.ends_with(end)) {
                let copy = disk.open(&to.join(&entry.name), FileMode::CreateEmpty).unwrap();
                copy.write_at(0, &[IoSlice::new(&content(&RealDisk::default(), &from.join(&entry.name)))]).unwrap();
            }
        }
    }
    disk
}

pub(crate) fn open(harness: &Harness) -> (LogManager, LogState) {
    let node = harness.start();
    let scan = node.scan().unwrap();
    assert_eq!((scan.logs.len(), scan.logs[0].log, scan.logs[0].topic.as_ref()), (1, log(), "log"));
    assert_eq!(node.cluster_id(), "na2yClTTTHWCl_PSTxMC2g");
    assert_eq!(scan.log_dirs, [(Uuid::parse("gLDUBYxpQzLotjx6Fo9c-A").unwrap(), true)]);
    let config = LogConfig { index_interval_bytes: 0, retention_ms: None, ..LogConfig::default() };
    let state = node.open(&open_request(log(), "log", config)).unwrap();
    (node, state)
}

fn check(node: &LogManager, state: &LogState) {
    assert!(!state.created);
    assert_eq!((state.log_start_offset, state.log_end_offset, state.truncated_bytes), (at(0), at(42), 0));
    assert_eq!(state.high_watermark, at(42));
    assert_eq!(state.derived.epochs().entries(), [(LeaderEpoch::new(0), at(0))]);
    let producers: Vec<_> =
        state.derived.producers().iter().map(|(id, state)| (id.get(), state.current_txn_first_offset)).collect();
    assert_eq!(producers, [(0, None), (1, None), (2, Some(at(39)))]);

    let mut next = at(0);
    while next < at(42) {
        let loaded = node.load_records(log(), next, 1 << 20).unwrap();
        assert_eq!(bases(&loaded).first(), Some(&next.get()));
        next = ottla_protocol::records::batches(&loaded).last().unwrap().unwrap().header().next_offset();
    }
    let read = LogRead {
        log: log(),
        from: at(35),
        upper: at(42),
        max_bytes: 1 << 20,
        at_least_one: true,
        with_aborted: true,
        verification: Verification::Required,
    };
    // Apache Kafka's index has no checksum, so it is used only once the batches have confirmed it.
    node.read(&read).unwrap();
    let job = ottla_storage_api::log::LogScrub { now: Timestamp::new(0), max_bytes: 0, interval_ms: 0 };
    assert_eq!(node.scrub(&job).unwrap().rebuilt, None);
    let aborted = node.read(&read).unwrap().aborted;
    assert_eq!(aborted.iter().map(|aborted| aborted.first_offset).collect::<Vec<_>>(), [at(30), at(37)]);

    let find = |query| {
        let search = LogSearch { log: log(), query, upper: at(42), skips_damage: false };
        node.find_offset(&search).unwrap().map(|found| (found.offset.get(), found.timestamp.get()))
    };
    assert_eq!(find(OffsetQuery::AtOrAfter(Timestamp::new(0))), Some((0, T)));
    assert_eq!(find(OffsetQuery::AtOrAfter(Timestamp::new(T + 1))), Some((1, T + 1)));
    assert_eq!(find(OffsetQuery::AtOrAfter(Timestamp::new(T + 400))), Some((5, T + 500)));
    assert_eq!(find(OffsetQuery::AtOrAfter(Timestamp::new(T + 2001))), Some((16, T + 2001)));
    assert_eq!(find(OffsetQuery::AtOrAfter(Timestamp::new(T + WEEK))), Some((20, T + WEEK)));
    // Transaction markers have the coordinator's wall-clock timestamp, which is later than the records' fixed
    // timestamps, so the lookup finds the last marker.
    assert_eq!(find(OffsetQuery::MaxTimestamp).unwrap().0, 38);
}

#[test]
fn opens_log_dir_after_a_clean_kafka_shutdown() {
    let harness = kafka_log_dir(&[]);
    let (node, state) = open(&harness);
    check(&node, &state);
    assert_eq!(state.recovery_point, at(42));
}

/// Removes the trailer of a producer snapshot, and updates the checksum. Returns any other file unchanged.
fn without_trailer(name: &str, mut content: Vec<u8>) -> Vec<u8> {
    if name.ends_with(".snapshot") {
        let producers = u32::from_be_bytes(content[6..10].try_into().unwrap()) as usize;
        content.truncate(content.len() - 4 * producers);
        let crc = ottla_protocol::records::crc32c(&content[6..]);
        content[2..6].copy_from_slice(&crc.to_be_bytes());
    }
    content
}

#[test]
fn recovered_indexes_and_snapshot_match_kafka() {
    let derived = [".index", ".timeindex", ".txnindex", ".snapshot", "leader-epoch-checkpoint"];
    let harness = kafka_log_dir(&[
        ".kafka_cleanshutdown",
        "recovery-point-offset-checkpoint",
        ".index",
        ".timeindex",
        ".txnindex",
        ".snapshot",
        "leader-epoch-checkpoint",
    ]);
    let (node, state) = open(&harness);
    check(&node, &state);
    node.stop(1).unwrap();
    for entry in RealDisk::default().list(&testdata().join("log-0")).unwrap() {
        // Only the latest snapshot is compared, because it contains the complete producer state.
        let is_old = entry.name.ends_with(".snapshot") && !entry.name.starts_with("00000000000000000042");
        if derived.iter().any(|end| entry.name.ends_with(end)) && !is_old {
            let reference = content(&RealDisk::default(), &testdata().join("log-0").join(&entry.name));
            let ours = content(harness.disk.as_ref(), &Path::new("/data/d0/log-0").join(&entry.name));
            assert_eq!(without_trailer(&entry.name, ours), reference, "{}", entry.name);
        }
    }
}

#[test]
fn rewritten_log_matches_kafka_byte_for_byte() {
    // Appending the same batches one by one must produce the same segments, indexes and snapshots.
    let harness = kafka_log_dir(&[]);
    let (old, _) = open(&harness);
    let disk = MemDisk::new(2);
    let fresh = Harness::on(&disk);
    let node = fresh.start();
    let config = LogConfig { index_interval_bytes: 0, retention_ms: None, ..LogConfig::default() };
    node.open(&open_request(log(), "log", config)).unwrap();
    let mut next = at(0);
    while next < at(42) {
        let loaded = old.load_records(log(), next, 1).unwrap();
        next = ottla_protocol::records::batches(&loaded).last().unwrap().unwrap().header().next_offset();
        let batch = pending(bases(&loaded)[0], 0, loaded);
        let write = ottla_storage_api::log::LogWrite::new(log(), vec![batch], Timestamp::new(0));
        node.append(&write).unwrap();
    }
    node.update_high_watermark(log(), at(42));
    node.stop(13).unwrap();
    let reference = RealDisk::default().list(&testdata().join("log-0")).unwrap();
    let mut ours = fresh.disk.list(Path::new("/data/d0/log-0")).unwrap();
    ours.retain(|entry| !["ottla.bounds", "09223372036854775807.log.deleted"].contains(&entry.name.as_str()));
    assert_eq!(ours, reference);
    for entry in reference {
        let reference = content(&RealDisk::default(), &testdata().join("log-0").join(&entry.name));
        let ours = content(fresh.disk.as_ref(), &Path::new("/data/d0/log-0").join(&entry.name));
        assert!(without_trailer(&entry.name, ours) == reference, "{}", entry.name);
    }
    let marker_file = content(fresh.disk.as_ref(), Path::new("/data/d0/.kafka_cleanshutdown"));
    assert_eq!(marker_file, content(&RealDisk::default(), &testdata().join(".kafka_cleanshutdown")));
}
