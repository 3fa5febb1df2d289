//! Intact records stay readable whatever happens to the files that are only hints, and to `cleanup.policy`.

use std::cmp::Reverse;
use std::io::IoSlice;
use std::path::{Path, PathBuf};

use bytes::Bytes;
use ottla_protocol::ids::{LogId, Timestamp};
use ottla_protocol::records::{BatchBuilder, BatchHeader, NewRecord, batches};
use ottla_storage::damage::Found;
use ottla_storage::stopped::{OpenOptions, StoppedLogs};
use ottla_storage::{Disk as _, FileMode, LogManager, MemDisk};
use ottla_storage_api::log::{CleanupPolicy, LogConfig, LogScrub, LogSearch, LogState, OffsetQuery};

use crate::kafka_log_dir::{content, copy_testdata};
use crate::support::*;

const LOG_DIR: &str = "/data/d0";
/// The end offset of every log. Each batch has one offset.
const END: i64 = 30;
const DELETE: CleanupPolicy = CleanupPolicy { delete: true, compact: false };
const COMPACT: CleanupPolicy = CleanupPolicy { delete: false, compact: true };

const CLEAN_SHUTDOWN: &str = ".kafka_cleanshutdown";
const RECOVERY_POINTS: &str = "recovery-point-offset-checkpoint";
/// The ends of the names of the hints in `docs/format/log-directory.md`.
const HINTS: [&str; 8] = [
    "cleaner-offset-checkpoint",
    RECOVERY_POINTS,
    "replication-offset-checkpoint",
    CLEAN_SHUTDOWN,
    "leader-epoch-checkpoint",
    ".index",
    ".timeindex",
    ".snapshot",
];

#[derive(Debug, Clone, Copy)]
enum Harm {
    Missing,
    Empty,
    /// The file is well-formed, but describes an earlier state.
    Outdated,
    /// The file ends with zeros, like an index of a killed Kafka broker.
    Padded,
    /// The lowest bit of the byte at this distance from the end is flipped, so a digit stays a digit.
    Flipped(usize),
}

fn log_config(cleanup_policy: CleanupPolicy) -> LogConfig {
    LogConfig { cleanup_policy, segment_bytes: 600, index_interval_bytes: 100, ..small_config() }
}

/// Returns the files of the log directory and of its only log whose names end with `suffix`, sorted.
fn files(disk: &MemDisk, suffix: &str) -> Vec<PathBuf> {
    let mut paths = Vec::new();
    let mut dirs = vec![PathBuf::from(LOG_DIR)];
    while let Some(dir) = dirs.pop() {
        for entry in disk.list(&dir).unwrap() {
            if entry.is_dir {
                dirs.push(dir.join(entry.name));
            } else if entry.name.ends_with(suffix) {
                paths.push(dir.join(entry.name));
            }
        }
    }
    paths.sort();
    paths
}

fn segment_bytes(disk: &MemDisk) -> Bytes {
    files(disk, ".log").iter().flat_map(|path| content(disk, path)).collect()
}

fn apply(disk: &MemDisk, suffix: &str, harm: Harm) {
    for path in files(disk, suffix) {
        let mut bytes = content(disk, &path);
        disk.remove_file(&path).unwrap();

        match harm {
            Harm::Missing => continue,
            // Only the snapshots at earlier offsets exist.
            Harm::Outdated if path.ends_with(format!("{END:020}.snapshot")) => continue,
            Harm::Outdated => bytes = outdated(suffix, bytes),
            Harm::Empty => bytes.clear(),
            Harm::Padded => bytes.extend([0; 48]),
            Harm::Flipped(distance) => {
                if let Some(byte) = bytes.iter_mut().nth_back(distance) {
                    *byte ^= 1;
                }
            }
        }
        disk.open(&path, FileMode::Create).unwrap().write_at(0, &[IoSlice::new(&bytes)]).unwrap();
    }
}

fn outdated(suffix: &str, mut bytes: Vec<u8>) -> Vec<u8> {
    match suffix {
        ".index" => bytes.truncate(bytes.len().saturating_sub(8)),
        ".timeindex" => bytes.truncate(bytes.len().saturating_sub(12)),
        "leader-epoch-checkpoint" => bytes = b"0\n1\n0 0\n".to_vec(),
        CLEAN_SHUTDOWN => bytes = br#"{"version":0,"brokerEpoch":0}"#.to_vec(),
        // Compaction has removed offset 9.
        _ if suffix.ends_with("offset-checkpoint") => bytes = b"0\n3\nt 0 9\ncleaned 0 9\ncopied 0 9\n".to_vec(),
        _ => {}
    }
    bytes
}

fn start(disk: &MemDisk, policy: CleanupPolicy) -> (LogManager, LogId, LogState) {
    let node = Harness::on(disk).start();
    let found = node.scan().unwrap().logs.remove(0);
    let state = node.open(&open_request(found.log, &found.topic, log_config(policy))).unwrap();
    (node, found.log, state)
}

/// Checks every hint with every harm, after both kinds of shutdown, and with a change of the policy in each direction.
fn check_all_cases(original: &MemDisk) {
    let expected = headers(&segment_bytes(original));
    let mut harms = vec![Harm::Missing, Harm::Empty, Harm::Outdated, Harm::Padded];
    harms.extend([0, 1, 2, 4, 6].map(Harm::Flipped));

    let mut selections: Vec<&[&str]> = HINTS.chunks(1).collect();
    selections.extend([&HINTS[..], &["ottla.bounds", "cleaner-offset-checkpoint"]]);

    for selection in selections {
        for harm in &harms {
            for lost in [&[][..], &[CLEAN_SHUTDOWN], &[CLEAN_SHUTDOWN, RECOVERY_POINTS]] {
                let disk = original.copy();
                lost.iter().for_each(|suffix| apply(&disk, suffix, Harm::Missing));
                selection.iter().for_each(|suffix| apply(&disk, suffix, *harm));

                let context = format!("{harm:?} {selection:?}, without {lost:?}");
                check_stopped(&disk, &expected, &context);
                for [first, second] in [[DELETE, COMPACT], [COMPACT, DELETE]] {
                    let crashed = check_running(&disk.copy(), first, &expected, &context);
                    check_running(&crashed, second, &expected, &format!("{context}, restarted"));
                }
            }
        }
    }
}

/// Checks that `ottla log repair` would keep every batch.
fn check_stopped(disk: &MemDisk, expected: &[BatchHeader], context: &str) {
    let logs = StoppedLogs::open(disk, Path::new(LOG_DIR), OpenOptions::default()).unwrap();
    let mut intact = Vec::new();
    for found in logs.segments.iter().flat_map(|segment| segment.scan(disk).unwrap()) {
        match found {
            Found::Batch(batch) => intact.push(batch.header),
            // A recovery point beyond the log cannot be told from a loss.
            Found::Damage(damage) => assert_eq!(damage.offsets.start, at(END), "{context}: {damage:?}"),
        }
    }
    assert_eq!(intact, expected, "{context}");
}

/// Checks reads, the scrubber and lookups. Returns the disk as a crash right after the start would leave it.
fn check_running(disk: &MemDisk, policy: CleanupPolicy, expected: &[BatchHeader], context: &str) -> MemDisk {
    let context = format!("{context}, {policy:?}");
    let (node, log, state) = start(disk, policy);
    let crashed = disk.copy();
    assert_eq!((state.log_start_offset, state.log_end_offset), (at(0), at(END)), "{context}");

    for offset in 0..END {
        let batch = expected.iter().find(|header| header.base_offset >= at(offset)).unwrap();
        assert_eq!(headers(&node.load_records(log, at(offset), 1).expect(&context)), [*batch], "{context}");
        assert_eq!(state.derived.epochs().epoch_at(batch.base_offset), batch.leader_epoch, "{context}");
    }
    check_lookups(&node, log, expected, &context);

    let job = LogScrub { now: Timestamp::new(0), max_bytes: 1 << 20, interval_ms: 0 };
    let mut reports = (0..1000).map(|_| node.scrub(&job).unwrap());
    assert!(reports.any(|report| report.next_pass_in_ms.is_some() && !report.is_urgent), "{context}");
    assert_eq!(state.derived.damage(), Default::default(), "{context}");
    assert!(check_lookups(&node, log, expected, &context), "{context}");

    crashed
}

/// Checks that no lookup has a wrong result. Returns `false` if any has to wait until an index is rebuilt.
fn check_lookups(node: &LogManager, log: LogId, expected: &[BatchHeader], context: &str) -> bool {
    let records = expected.iter().filter(|header| header.record_count > 0);
    let mut cases =
        vec![(OffsetQuery::MaxTimestamp, records.clone().min_by_key(|header| Reverse(header.max_timestamp)))];
    for time in (1020..1032).map(Timestamp::new) {
        cases.push((OffsetQuery::AtOrAfter(time), records.clone().find(|header| header.max_timestamp >= time)));
    }

    let mut is_complete = true;
    for (query, batch) in cases {
        let expected = batch.map(|batch| batch.base_offset);
        match node.find_offset(&LogSearch { log, query, upper: at(END), skips_damage: false }) {
            Ok(found) => assert_eq!(found.map(|found| found.offset), expected, "{context}: {query:?}"),
            Err(_) => is_complete = false,
        }
    }
    is_complete
}

/// Returns the directory of a stopped leader, which has compacted its log if `policy` says so.
fn own_log(policy: CleanupPolicy) -> MemDisk {
    let disk = MemDisk::new(1);
    let node = Harness::on(&disk).start();
    open(&node, log_config(policy));

    for offset in 0..END {
        let key = if offset % 2 == 0 { offset } else { 1 }.to_string();
        // The largest timestamp is at the start of the active segment.
        let timestamp = Timestamp::new(1000 + (offset + 5) % 31);
        let mut batch = BatchBuilder::new();
        batch.push(&NewRecord { timestamp, key: Some(key.as_bytes()), value: Some(&[7; 40]), headers: &[] });
        let epoch = i32::from(offset >= 14) + i32::from(offset >= 29);
        append(&node, vec![pending(offset, epoch, batch.build())]).unwrap();
    }
    node.update_high_watermark(LOG, at(END));

    if policy.compact {
        let job = whole_round(Timestamp::new(2000));
        assert!(node.clean(&job).unwrap().cleaned.is_some());
    }
    node.stop(1).unwrap();
    disk
}

fn kafka_log(name: &str) -> MemDisk {
    copy_testdata("kafka-compacted", name, &[])
}

#[test]
fn log_that_kafka_has_compacted() {
    check_all_cases(&kafka_log("cleaned-0"));
}

#[test]
fn log_that_kafka_has_copied() {
    check_all_cases(&kafka_log("copied-0"));
}

#[test]
fn log_that_was_taken_over_earlier() {
    let disk = kafka_log("copied-0");
    start(&disk, DELETE).0.stop(1).unwrap();
    check_all_cases(&disk);
}

#[test]
fn log_that_was_never_compacted() {
    check_all_cases(&own_log(DELETE));
}

#[test]
fn log_that_this_node_has_compacted() {
    check_all_cases(&own_log(COMPACT));
}

/// Followers and restores both append the batches of their source.
#[test]
fn log_that_this_node_has_copied() {
    let disk = MemDisk::new(1);
    let node = Harness::on(&disk).start();
    open(&node, log_config(DELETE));

    let source = segment_bytes(&kafka_log("copied-0"));
    for batch in batches(&source).map(Result::unwrap) {
        let BatchHeader { base_offset, leader_epoch, .. } = *batch.header();
        let copy = pending(base_offset.get(), leader_epoch.unwrap().get(), source.slice_ref(batch.bytes()));
        append(&node, vec![copy]).unwrap();
    }
    check_running(&disk.copy(), DELETE, &headers(&source), "crashed");

    node.stop(1).unwrap();
    drop(node);
    check_all_cases(&disk);
}

#[test]
fn a_gap_is_damage_in_segments_that_were_written_after_the_takeover() {
    // A truncation also ends the inherited records.
    for end in [END, 11] {
        let disk = kafka_log("copied-0");
        let (node, log, _) = start(&disk, DELETE);
        node.truncate(log, at(end)).unwrap();
        append_to(&node, log, vec![large(end, 600), large(end + 1, 600)]).unwrap();

        check_raised_base_offset_is_damage(&disk.copy(), end + 1);
    }
}

#[test]
fn a_gap_is_damage_in_a_new_log_before_its_first_checkpoint() {
    let disk = MemDisk::new(1);
    let node = Harness::on(&disk).start();
    open(&node, log_config(DELETE));
    append(&node, vec![large(0, 10)]).unwrap();

    check_raised_base_offset_is_damage(&disk.copy(), 0);
}

/// `offset` is that of the only batch in the last segment.
fn check_raised_base_offset_is_damage(disk: &MemDisk, offset: i64) {
    disk.flip_bit(files(disk, ".log").last().unwrap(), 6, 0).unwrap();

    let (_node, _, state) = start(disk, DELETE);
    assert_eq!(state.derived.damage().ranges[0].offsets, at(offset)..at(offset + 1));
}

#[test]
fn a_gap_at_the_end_of_a_segment_does_not_make_the_segment_as_new_as_its_file() {
    let disk = kafka_log("copied-0");
    let now = Timestamp::new(5000);
    disk.set_now(now);
    for path in files(&disk, ".log") {
        disk.open(&path, FileMode::Write).unwrap().write_at(0, &[IoSlice::new(&content(&disk, &path))]).unwrap();
    }

    let (node, log, _) = start(&disk, DELETE);
    node.configure(log, LogConfig { retention_ms: Some(1000), ..log_config(DELETE) }.into());
    assert_ne!(node.apply_retention(log, now).unwrap(), []);
}
