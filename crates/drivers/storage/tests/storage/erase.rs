//! Deleted records leave the disk: segments, leftover files and the journal (ADR 0049).

use std::collections::{BTreeMap, BTreeSet};
use std::io::IoSlice;
use std::path::{Path, PathBuf};

use ottla_protocol::ids::{LeaderEpoch, LogId, ProducerEpoch, ProducerId, Sequence, Timestamp, Uuid};
use ottla_protocol::records::{
    BatchBuilder, BatchView, Compression, NewRecord, ProducerBatch, RecordIter, Records, TransactionResult, batches,
};
use ottla_storage::{CrashKind, Disk, FaultPlan, FileMode, JournalConfig, LogManager, LogManagerConfig, MemDisk};
use ottla_storage_api::log::{
    LogConfig, LogMove, LogRead, LogState, MoveStep, PendingBatch, ProducerState, StorageErrorKind, Verification,
};

use crate::clean::{CRASH_KINDS, compacted};
use crate::support::*;

/// Precedes the offset in each value, so that a search finds even the remains of a batch.
const TAG: &[u8] = b"secret#";
/// The end offset of [`write_history`].
const END: i64 = 66;
/// The offsets of its records that are aborted.
const ABORTED: [i64; 9] = [6, 7, 8, 12, 13, 14, 41, 42, 43];
/// The offsets of its markers.
const MARKERS: [i64; 3] = [27, 37, 53];
const VOLUME_BYTES: u64 = 256 << 10;
const OTHER: LogId = LogId { topic_id: Uuid::from_u128(5), ..LOG };
/// A journal that never has to reuse an area.
const JOURNAL: JournalConfig = JournalConfig { areas: 3, area_bytes: 9000, block_bytes: 600 };

fn settings(segment_bytes: u32) -> LogConfig {
    LogConfig { segment_bytes, index_interval_bytes: 1000, retention_ms: None, ..flush_config() }
}

fn value_of(offset: i64) -> Vec<u8> {
    [TAG, format!("{offset:06}").as_bytes(), &[b'.'; 300]].concat()
}

fn three_records(base: i64, mut builder: BatchBuilder) -> PendingBatch {
    for offset in base..base + 3 {
        let value = value_of(offset);
        builder.push(&NewRecord { timestamp: Timestamp::new(offset), key: None, value: Some(&value), headers: &[] });
    }
    pending(base, 0, builder.build())
}

/// Writes batches with all codecs, from an idempotent producer (1) and from three transactional ones. The last
/// transaction stays open. The leader epoch changes at offset 31.
fn write_history(node: &LogManager) {
    let script = "- 1 2 gzip 2 3 snappy 1 - abort:2 lz4 3 1 commit:3 zstd 2 - 1 4 abort:2 - 1 4 -";
    let mut sequences: BTreeMap<i64, i32> = BTreeMap::new();
    let mut end = 0;

    for step in script.split(' ') {
        let plain = |codec| three_records(end, BatchBuilder::new().compression(codec, None));
        let mut batch = match step.split_once(':').unwrap_or((step, "")) {
            ("abort", id) => marker(end, id.parse().unwrap(), TransactionResult::Abort),
            ("commit", id) => marker(end, id.parse().unwrap(), TransactionResult::Commit),
            ("-", _) => plain(Compression::None),
            ("gzip", _) => plain(Compression::Gzip),
            ("snappy", _) => plain(Compression::Snappy),
            ("lz4", _) => plain(Compression::Lz4),
            ("zstd", _) => plain(Compression::Zstd),
            (id, _) => {
                let id = id.parse().unwrap();
                let sequence = sequences.entry(id).or_default();
                let base_sequence = Some(Sequence::new(*sequence));
                *sequence += 3;
                let producer = ProducerBatch { id: ProducerId::new(id), epoch: ProducerEpoch::new(0), base_sequence };
                three_records(end, BatchBuilder::new().producer(Some(producer)).transactional(id > 1))
            }
        };

        batch.leader_epoch = LeaderEpoch::new(i32::from(end >= 30));
        end = append(node, vec![batch]).unwrap().log_end_offset.get();
    }

    assert_eq!(end, END);
    node.flush(LOG, at(END)).unwrap();
    node.update_high_watermark(LOG, at(END));
}

/// Runs the housekeeping of one minute, and returns its first error.
fn pass_a_minute(node: &LogManager, minute: i64) -> Result<(), String> {
    for second in (0..60).step_by(5) {
        if let Some(error) = node.run_housekeeping(Timestamp::new((60 * minute + second) * 1000)).first() {
            return Err(error.to_string());
        }
    }
    Ok(())
}

fn files(disk: &dyn Disk, dir: &Path) -> Vec<PathBuf> {
    let entries = disk.list(dir).unwrap().into_iter();
    entries.flat_map(|it| if it.is_dir { files(disk, &dir.join(it.name)) } else { vec![dir.join(it.name)] }).collect()
}

fn tagged_offsets(bytes: &[u8]) -> impl Iterator<Item = i64> {
    let tagged = bytes.windows(TAG.len() + 6).filter(|window| window[0] == TAG[0]);
    tagged.filter_map(|window| std::str::from_utf8(window.strip_prefix(TAG)?).ok()?.parse().ok())
}

/// Returns the lowest offset whose value is anywhere on the disk, compressed or not.
fn lowest_on_disk(harness: &Harness) -> Option<i64> {
    let mut found = BTreeSet::new();
    for path in files(&*harness.disk, &harness.root) {
        if path.ends_with("other") || path.ends_with("ottla.reserve") {
            continue;
        }

        let file = harness.disk.open(&path, FileMode::Read).unwrap();
        let mut bytes = vec![0; usize::try_from(file.len().unwrap()).unwrap()];
        file.read_exact_at(0, &mut bytes).unwrap();
        found.extend(tagged_offsets(&bytes));

        for start in (0..bytes.len()).filter(|start| bytes.get(start + 16) == Some(&2)) {
            if let Ok(batch) = BatchView::parse(&bytes[start..])
                && batch.check_crc().is_ok()
            {
                found.extend(tagged_offsets(&batch.decompressed(1 << 20).unwrap()));
            }
        }
    }
    found.first().copied()
}

fn read_at(from: i64) -> LogRead {
    let verification = Verification::Required;
    LogRead {
        log: LOG,
        from: at(from),
        upper: at(END),
        max_bytes: 3000,
        at_least_one: true,
        with_aborted: true,
        verification,
    }
}

/// Returns the offsets from `start` on that are not aborted, as a `read_committed` consumer finds them.
fn consume(node: &LogManager, start: i64) -> Vec<i64> {
    let mut offsets = Vec::new();
    let mut from = start;
    while from < END {
        let mut slice = node.read(&read_at(from)).unwrap();
        for batch in batches(&bytes(&slice.records)).map(Result::unwrap) {
            let header = batch.header();
            let aborted = slice.aborted.iter().position(|aborted| {
                Some(aborted.producer_id) == header.producer_id && aborted.first_offset <= header.last_offset()
            });

            match (header.attributes.is_control(), aborted) {
                (true, Some(index)) => drop(slice.aborted.remove(index)),
                (true, None) | (false, Some(_)) => {}
                (false, None) => {
                    for record in RecordIter::new(header, &batch.decompressed(1 << 20).unwrap()).map(Result::unwrap) {
                        assert_eq!(record.value, Some(&value_of(record.offset.get())[..]));
                        offsets.push(record.offset.get());
                    }
                }
            }
        }
        from = slice.next_offset.get();
    }

    offsets.retain(|offset| *offset >= start);
    offsets
}

/// Returns each producer's id, last sequence number and open transaction.
fn producers(state: &LogState) -> String {
    let table = state.derived.producers();
    let last_batch = |state: &ProducerState| state.batches.last().map(|it| (it.last_offset, it.last_sequence));
    format!("{:?}", Vec::from_iter(table.iter().map(|(id, it)| (id, last_batch(it), it.current_txn_first_offset))))
}

/// Asserts that the log has exactly the history from `start` on, and returns its producers.
#[track_caller]
fn assert_intact(node: &LogManager, config: &LogConfig, start: i64, context: &str) -> String {
    let state = open(node, config.clone());
    assert_eq!((state.log_start_offset, state.log_end_offset), (at(start), at(END)), "{context}");
    assert_eq!((state.lost_below, state.truncated_bytes), (None, 0), "{context}");

    let committed = (start..END).filter(|offset| !ABORTED.contains(offset) && !MARKERS.contains(offset));
    assert_eq!(consume(node, start), Vec::from_iter(committed), "{context}");
    assert!(!state.derived.has_damage(), "{context}");
    producers(&state)
}

fn first_record_from(start: i64) -> Option<i64> {
    (start..END).find(|offset| !MARKERS.contains(offset))
}

#[test]
fn a_trim_at_any_offset_erases_exactly_the_records_below_it() {
    // One segment that stays whole, and several whose rest is divided.
    for config in [settings(1 << 30), settings(7000)] {
        for start in 1..=END {
            let context = format!("start {start}, segment.bytes {}", config.segment_bytes);
            let disk = MemDisk::new(1);
            let harness = Harness::on(&disk);
            let node = harness.start_with(JOURNAL);
            let state = open(&node, config.clone());
            write_history(&node);
            let before = producers(&state);

            node.advance_log_start(LOG, at(start)).unwrap();
            pass_a_minute(&node, 0).unwrap();
            assert_eq!(lowest_on_disk(&harness), first_record_from(start), "{context}");
            assert_eq!(assert_intact(&node, &config, start, &context), before, "{context}");
            assert!(!open(&node, config.clone()).needs_examination, "{context}");

            pass_a_minute(&node, 1).unwrap();
            assert!(!node.needs_housekeeping(), "{context}");

            let harness = Harness::on(&disk.crash(CrashKind::Power { reorders_dir_entries: true }));
            assert_eq!(assert_intact(&harness.start(), &config, start, &context), before, "{context}");
            assert_eq!(lowest_on_disk(&harness), first_record_from(start), "{context}");
        }
    }
}

#[test]
fn each_further_trim_cuts_the_same_batch_or_a_later_one() {
    let harness = Harness::memory();
    let config = settings(7000);
    let node = harness.start_with(JOURNAL);
    open(&node, config.clone());
    write_history(&node);

    for start in 1..=END {
        node.advance_log_start(LOG, at(start)).unwrap();
        pass_a_minute(&node, start).unwrap();
        assert_eq!(lowest_on_disk(&harness), first_record_from(start));
        assert_intact(&node, &config, start, "");
    }

    let kinds = harness.names("d0/t-0").into_iter().filter_map(|name| Some(name.split_once('.')?.1.to_owned()));
    assert_eq!(kinds.filter(|kind| kind == "log" || kind == "txnindex").count(), 1);
}

#[test]
fn a_truncation_into_the_rewritten_batches_restores_the_producers_of_deleted_ones() {
    for to in [21, 27, 34, 41, 50] {
        let [trimmed, whole] = [19, 0].map(|start| {
            let node = Harness::memory().start();
            open(&node, settings(20_000));
            write_history(&node);
            node.advance_log_start(LOG, at(start)).unwrap();
            pass_a_minute(&node, 0).unwrap();
            producers(&node.truncate(LOG, at(to)).unwrap())
        });
        assert_eq!(trimmed, whole, "truncated to {to}");
    }
}

/// How much space an erasure finds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Space {
    Ample,
    /// Only the reserve, which is smaller than what remains of the segment.
    None,
}

impl Space {
    fn faults(self) -> FaultPlan {
        FaultPlan { capacity_bytes: (self == Self::None).then_some(VOLUME_BYTES), ..FaultPlan::default() }
    }

    fn start(self, disk: &MemDisk) -> (Harness, LogManager) {
        disk.set_faults(self.faults());
        let harness = Harness::on(disk);
        let config = LogManagerConfig { reserve_bytes: 12_000, journal: JOURNAL, ..harness.manager_config(&["d0"]) };
        let node = LogManager::start(harness.disk.clone(), config, &mut ids()).unwrap();
        (harness, node)
    }
}

/// Returns a node whose log has been trimmed to `start` and not erased, and the log's producers. The journal has the
/// only durable copy of another log's batch.
fn trimmed(disk: &MemDisk, space: Space, config: &LogConfig, start: i64) -> (LogManager, String) {
    let (harness, node) = space.start(disk);
    let state = open(&node, config.clone());
    node.open(&open_request(OTHER, "u", config.clone())).unwrap();
    write_history(&node);
    append_to(&node, OTHER, vec![batch(0, &[1, 2])]).unwrap();
    node.flush(OTHER, at(2)).unwrap();

    if space == Space::None {
        let usable_bytes = disk.space(&harness.root).unwrap().usable_bytes;
        disk.open(&harness.root.join("other"), FileMode::Create).unwrap().set_len(usable_bytes).unwrap();
    }

    node.advance_log_start(LOG, at(start)).unwrap();
    (node, producers(&state))
}

fn crash_at_every_step(space: Space, start: i64) {
    let config = settings(24_000);
    let disk = MemDisk::new(0);
    let (node, before) = trimmed(&disk, space, &config, start);
    let first_step = disk.mutation_count();
    let _ = pass_a_minute(&node, 0);
    let _ = pass_a_minute(&node, 1);
    let steps = disk.mutation_count() - first_step;
    assert!(segment_sizes(&Harness::on(&disk)).len() > 3, "the rest is divided");

    for step in 0..steps {
        let kind = CRASH_KINDS[usize::try_from(step + start.unsigned_abs()).unwrap() % 3];
        for kind in [kind, CRASH_KINDS[2]] {
            let context = format!("{kind:?} at step {step} of {steps}");
            let disk = MemDisk::new(step);
            let (node, _) = trimmed(&disk, space, &config, start);
            disk.set_faults(FaultPlan { stop_after: Some(step + 1), ..space.faults() });
            let _ = pass_a_minute(&node, 0);
            let _ = pass_a_minute(&node, 1);

            let (harness, node) = space.start(&disk.crash(kind));
            assert_eq!(assert_intact(&node, &config, start, &context), before, "{context}");
            let other = node.open(&open_request(OTHER, "u", config.clone())).unwrap();
            assert_eq!(other.log_end_offset, at(2), "{context}");

            let _ = pass_a_minute(&node, 2);
            assert_eq!(lowest_on_disk(&harness), Some(start), "{context}");
            assert_eq!(assert_intact(&node, &config, start, &context), before, "{context}");
        }
    }
}

#[test]
fn an_erasure_survives_a_crash_at_every_step() {
    crash_at_every_step(Space::Ample, 7);
}

#[test]
fn an_erasure_within_the_first_batch_survives_a_crash_at_every_step() {
    crash_at_every_step(Space::Ample, 1);
}

#[test]
fn an_erasure_on_a_full_disk_survives_a_crash_at_every_step() {
    crash_at_every_step(Space::None, 7);
}

/// Returns the size of each segment by its file name.
fn segment_sizes(harness: &Harness) -> BTreeMap<String, u64> {
    let names = harness.names("d0/t-0").into_iter().filter(|name| name.strip_suffix(".log").is_some());
    names.map(|name| (name.clone(), harness.disk.file_len(&harness.root.join("d0/t-0").join(name)).unwrap())).collect()
}

#[test]
fn a_trim_frees_a_full_disk_although_most_of_the_segment_remains() {
    let disk = MemDisk::new(1);
    let (_, node) = Space::None.start(&disk);
    let append_until_full = || {
        let mut end = open(&node, LogConfig::default()).log_end_offset.get();
        loop {
            match append(&node, vec![large(end, 500)]) {
                Ok(_) => end += 1,
                Err(error) if error.kind == StorageErrorKind::Full => return end,
                Err(error) => panic!("{error}"),
            }
        }
    };

    let end = append_until_full();
    let start = end / 5;
    node.update_high_watermark(LOG, at(end));
    node.advance_log_start(LOG, at(start)).unwrap();
    pass_a_minute(&node, 0).unwrap();

    assert_eq!(all(&node, start), Vec::from_iter(start..end));
    assert!(append_until_full() > end + start * 3 / 4);
}

#[test]
fn frequent_small_trims_copy_each_byte_only_a_few_times() {
    const BATCHES: i64 = 2048;
    let harness = Harness::memory();
    let node = harness.start();
    open(&node, settings(1 << 30));
    append(&node, (0..BATCHES).map(|offset| large(offset, 4000)).collect()).unwrap();
    node.update_high_watermark(LOG, at(BATCHES));

    // Lowers the smallest piece to four batches, so that this segment is divided as often as one of 1 GiB.
    node.configure(LOG, settings(4 * 4 * 4100).into());

    let mut sizes = segment_sizes(&harness);
    let total_bytes: u64 = sizes.values().sum();
    let mut copied_bytes = 0;
    for start in (4..BATCHES).step_by(4) {
        node.advance_log_start(LOG, at(start)).unwrap();
        assert_eq!(node.run_housekeeping(Timestamp::new(start * 10_000)), []);
        assert_eq!(node.run_housekeeping(Timestamp::new(start * 10_000 + 10_000)), []);

        let earlier = std::mem::replace(&mut sizes, segment_sizes(&harness));
        assert_eq!(sizes.keys().next(), Some(&format!("{start:020}.log")));
        assert!(sizes.len() < 50, "{} segments", sizes.len());
        copied_bytes += sizes.iter().filter(|(name, _)| !earlier.contains_key(*name)).map(|it| it.1).sum::<u64>();
    }

    assert!(copied_bytes < 4 * total_bytes, "{copied_bytes} bytes were copied for {total_bytes}");
}

#[test]
fn a_response_in_flight_keeps_its_batches() {
    let harness = Harness::real("erase-in-flight");
    let node = harness.start();
    open(&node, settings(24_000));
    write_history(&node);

    let slices = [0, 31, 60].map(|from| node.read(&read_at(from)).unwrap().records);
    assert!(slices.iter().all(|records| matches!(records, Records::External(_))));
    let contents = slices.each_ref().map(bytes);

    for start in [1, 8] {
        node.advance_log_start(LOG, at(start)).unwrap();
        pass_a_minute(&node, start).unwrap();
        assert_eq!(lowest_on_disk(&harness), Some(start));
        assert_eq!(slices.each_ref().map(bytes), contents);
    }
}

#[test]
fn concurrent_reads_miss_no_records() {
    let node = Harness::memory().start();
    let config = settings(7000);
    open(&node, config);
    write_history(&node);
    let expected = consume(&node, 24);

    std::thread::scope(|scope| {
        let trimming = scope.spawn(|| {
            for start in 1..=24 {
                node.advance_log_start(LOG, at(start)).unwrap();
                pass_a_minute(&node, start).unwrap();
            }
        });
        while !trimming.is_finished() {
            assert_eq!(consume(&node, 24), expected);
        }
    });
}

#[test]
fn files_that_wait_for_their_deletion_or_an_operator_are_erased_too() {
    let harness = Harness::memory();
    let node = harness.start();
    open(&node, LogConfig { file_delete_delay_ms: 3_600_000, ..settings(3000) });
    write_history(&node);

    let cut_file = |offset: i64| harness.root.join(format!("d0/t-0/{offset:020}-0.cut"));
    for offset in [39, 40] {
        let file = harness.disk.open(&cut_file(offset), FileMode::Create).unwrap();
        file.write_at(0, &[IoSlice::new(&value_of(offset))]).unwrap();
    }

    // A follower applies retention as soon as it has adopted the leader's log start offset.
    node.advance_log_start(LOG, at(40)).unwrap();
    assert!(!node.apply_retention(LOG, Timestamp::new(0)).unwrap().is_empty());
    pass_a_minute(&node, 0).unwrap();

    assert_eq!(lowest_on_disk(&harness), Some(40));
    assert!(harness.disk.file_len(&cut_file(40)).is_ok());
}

#[test]
fn both_copies_of_a_move_are_erased() {
    let harness = Harness::memory();
    let node = harness.start_on(&["d0", "d1"]);
    let config = LogConfig { file_delete_delay_ms: 3_600_000, ..settings(7000) };
    let source = open(&node, config.clone()).log_dir;
    write_history(&node);

    let target = node.describe_log_dirs().into_iter().find(|log_dir| log_dir.id != source).unwrap().id;
    let run = |step| node.move_log(&LogMove { log: LOG, target, step, max_bytes: 1 << 20 }).unwrap();
    run(MoveStep::Copy);
    node.advance_log_start(LOG, at(10)).unwrap();
    pass_a_minute(&node, 0).unwrap();
    assert_eq!(lowest_on_disk(&harness), Some(10), "the future log waits for its next step");

    run(MoveStep::Copy);
    node.advance_log_start(LOG, at(20)).unwrap();
    run(MoveStep::Swap);
    assert_eq!(open(&node, config.clone()).log_dir, target);
    pass_a_minute(&node, 1).unwrap();
    assert_eq!(lowest_on_disk(&harness), Some(20), "the move has ended before the erasure");
    assert_intact(&node, &config, 20, "");
}

#[test]
fn a_follower_that_starts_again_after_its_leaders_trim_keeps_nothing_in_the_journal() {
    let harness = Harness::memory();
    let node = harness.start_with(JOURNAL);
    open(&node, settings(7000));
    write_history(&node);

    node.truncate_fully(LOG, at(100)).unwrap();
    pass_a_minute(&node, 0).unwrap();
    assert_eq!(lowest_on_disk(&harness), None);
}

#[test]
fn a_damaged_batch_is_not_given_a_new_checksum() {
    let disk = MemDisk::new(1);
    let node = Harness::on(&disk).start();
    open(&node, settings(1 << 30));
    write_history(&node);
    disk.flip_bit(Path::new("/data/d0/t-0/00000000000000000000.log"), 900, 0).unwrap();

    node.advance_log_start(LOG, at(1)).unwrap();
    assert!(pass_a_minute(&node, 0).is_err());
    assert!(open(&node, settings(1 << 30)).needs_examination);
    assert_eq!(node.read(&read_at(1)).unwrap_err().kind, StorageErrorKind::Corrupt);

    // A trim beyond the segment needs no repair.
    node.advance_log_start(LOG, at(END)).unwrap();
    pass_a_minute(&node, 1).unwrap();
    assert_eq!(lowest_on_disk(&Harness::on(&disk)), None);
}

#[test]
fn a_last_tombstone_erases_its_value_within_the_maximum_compaction_lag() {
    const LAG_MS: i64 = 60_000;
    const WRITTEN_AT: i64 = 1_000_000;

    // The timestamps are right, missing, and an hour ahead.
    for timestamp in [WRITTEN_AT, -1, WRITTEN_AT + 3_600_000] {
        let harness = Harness::memory();
        let node = harness.start_with(JOURNAL);
        let cleanup_policy = compacted().cleanup_policy;
        open(&node, LogConfig { cleanup_policy, max_compaction_lag_ms: Some(LAG_MS), ..flush_config() });

        for (offset, value) in (0..).zip([Some(value_of(0)), Some(value_of(1)), None]) {
            let mut builder = BatchBuilder::new();
            let timestamp = Timestamp::new(timestamp);
            builder.push(&NewRecord { timestamp, key: Some(b"ann"), value: value.as_deref(), headers: &[] });
            append(&node, vec![pending(offset, 0, builder.build())]).unwrap();
        }
        node.update_high_watermark(LOG, at(3));

        let waiting = node.clean(&whole_round(Timestamp::new(WRITTEN_AT))).unwrap();
        assert_eq!((waiting.cleaned, waiting.next_check_in_ms), (None, Some(LAG_MS / 2)), "timestamp {timestamp}");

        let now = Timestamp::new(WRITTEN_AT + LAG_MS / 2);
        assert!(node.clean(&whole_round(now)).unwrap().cleaned.is_some(), "timestamp {timestamp}");
        assert_eq!(node.run_housekeeping(now), []);
        assert_eq!(all(&node, 0), [2]);
        assert_eq!(lowest_on_disk(&harness), None);
        assert_eq!(node.clean(&whole_round(now)).unwrap().next_check_in_ms, None, "the log is idle again");
    }
}
