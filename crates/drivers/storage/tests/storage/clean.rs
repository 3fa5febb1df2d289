//! Model-based compaction tests: the latest record of each key keeps its offset, even across crashes.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use ottla_protocol::ids::{ProducerEpoch, ProducerId, Sequence, Timestamp};
use ottla_protocol::records::{BatchBuilder, Compression, NewRecord, ProducerBatch, RecordHeader, RecordIter, batches};
use ottla_storage::{CrashKind, FaultPlan, FileMode, LogManager, MemDisk, Operation};
use ottla_storage_api::log::{
    CleanReport, CleanerStats, CleanupPolicy, LogClean, LogConfig, LogRead, OffsetQuery, StorageError,
    StorageErrorKind, Verification,
};

use crate::support::*;

/// `delete.retention.ms` in these tests.
pub(crate) const RETENTION_MS: i64 = 1000;

pub(crate) const CRASH_KINDS: [CrashKind; 3] = [
    CrashKind::Process,
    CrashKind::Power { reorders_dir_entries: false },
    CrashKind::Power { reorders_dir_entries: true },
];

pub(crate) fn compacted() -> LogConfig {
    LogConfig {
        cleanup_policy: CleanupPolicy { delete: false, compact: true },
        delete_retention_ms: RETENTION_MS,
        segment_bytes: 700,
        index_interval_bytes: 100,
        min_cleanable_dirty_ratio_ppm: 0,
        ..flush_config()
    }
}

/// Runs a cleaning round if anything is dirty.
fn clean(node: &LogManager, now: Timestamp) -> Result<Option<CleanerStats>, StorageError> {
    clean_with_buffer(node, now, 1 << 20)
}

fn clean_with_buffer(
    node: &LogManager,
    now: Timestamp,
    dedupe_buffer_bytes: u64,
) -> Result<Option<CleanerStats>, StorageError> {
    // The I/O budget covers only a few batches, so that every test also pauses and resumes its rounds.
    clean_to_end(
        node,
        &LogClean { log: LOG, now, dedupe_buffer_bytes, max_io_bytes: 300, retained_from: None, purges_below: None },
    )
    .map(|report| report.cleaned)
}

/// Repeats a job while its round is paused, and returns the last report.
pub(crate) fn clean_to_end(node: &LogManager, job: &LogClean) -> Result<CleanReport, StorageError> {
    loop {
        let report = node.clean(job)?;
        if !report.is_paused {
            return Ok(report);
        }
    }
}

/// A record's key, value and timestamp.
type Record = (Vec<u8>, Option<Vec<u8>>, i64);
type Records = BTreeMap<i64, Record>;

/// A seeded random number generator.
struct Rng(u64);

impl Rng {
    fn below(&mut self, bound: u64) -> u64 {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) % bound
    }
}

/// Appends a random batch of keyed records, about a quarter of them tombstones. Returns the new log end offset.
fn append_random(node: &LogManager, rng: &mut Rng, end: i64, model: &mut Records) -> Result<i64, StorageError> {
    let codec = match rng.below(4) {
        0 => Compression::Lz4,
        1 => Compression::Zstd,
        _ => Compression::None,
    };
    let mut builder = BatchBuilder::new().compression(codec, None);
    if rng.below(3) == 0 {
        builder = builder.log_append_time(Timestamp::new(end + 5));
    }
    let mut records = Vec::new();
    for n in 0..=i64::try_from(rng.below(4)).unwrap() {
        let key = format!("key {}", rng.below(12)).into_bytes();
        let value = (rng.below(4) > 0).then(|| format!("value at {}", end + n).into_bytes());
        let headers = [RecordHeader { key: b"h", value: Some(b"v") }];
        builder.push(&NewRecord {
            timestamp: Timestamp::new(end),
            key: Some(&key),
            value: value.as_deref(),
            headers: &headers,
        });
        records.push((key, value));
    }
    let batch = pending(end, 3, builder.build());
    let timestamp = batch.summary.max_timestamp.get();
    let count = i64::try_from(records.len()).unwrap();
    // Update the model first, because a failed append may still reach the disk.
    model.extend((end..).zip(records.into_iter().map(|(key, value)| (key, value, timestamp))));
    append(node, vec![batch])?;
    Ok(end + count)
}

fn records_in(bytes: &[u8]) -> Records {
    let mut found = Records::new();
    for view in batches(bytes) {
        let view = view.unwrap();
        view.check_crc().unwrap();
        let body = if view.body().is_empty() { Vec::new() } else { view.decompressed(1 << 20).unwrap().into_owned() };
        for record in RecordIter::new(view.header(), &body) {
            let record = record.unwrap();
            assert!(record.headers().eq([RecordHeader { key: b"h", value: Some(b"v") }]));
            let content = (record.key.unwrap().to_vec(), record.value.map(<[u8]>::to_vec), record.timestamp.get());
            assert_eq!(found.insert(record.offset.get(), content), None);
        }
    }
    found
}

/// Returns the latest record of each key among the records below `end`.
fn latest(model: &Records, end: i64) -> Records {
    let mut by_key = BTreeMap::new();
    for (offset, (key, ..)) in model.range(..end) {
        by_key.insert(key, *offset);
    }
    by_key.into_values().map(|offset| (offset, model[&offset].clone())).collect()
}

/// Returns the batches whose base offset is at or above `from`.
fn bytes_from(node: &LogManager, from: i64) -> Vec<u8> {
    let all = read_all(node, at(0));
    batches(&all)
        .map(Result::unwrap)
        .filter(|view| view.header().base_offset >= at(from))
        .flat_map(|view| view.bytes().to_vec())
        .collect()
}

/// Asserts that the log has the latest value of every key, and only records from the model.
fn check_latest(node: &LogManager, model: &Records, context: &str) -> Records {
    let found = records_in(&read_all(node, at(0)));
    for (offset, record) in &found {
        assert_eq!(Some(record), model.get(offset), "{context}: at {offset}");
    }
    for (offset, record) in latest(model, i64::MAX).iter().filter(|(_, (_, value, _))| value.is_some()) {
        assert_eq!(found.get(offset), Some(record), "{context}: the latest value at {offset} is missing");
    }
    found
}

/// Runs `check_latest`. Also asserts that no superseded record remains below `cleaned_to`, and that all records at or
/// above `cleaned_to` are intact.
fn check(node: &LogManager, model: &Records, cleaned_to: i64, context: &str) {
    let found = check_latest(node, model, context);
    assert!(
        found.range(cleaned_to..).eq(model.range(cleaned_to..)),
        "{context}: records beyond the cleaned range changed"
    );
    let expected = latest(model, cleaned_to);
    for offset in found.range(..cleaned_to).map(|(offset, _)| offset) {
        assert!(expected.contains_key(offset), "{context}: superseded record {offset} was not removed");
    }
}

fn files(harness: &Harness) -> BTreeMap<String, Vec<u8>> {
    let read = |name: String| {
        let file = harness.disk.open(&harness.root.join("d0/t-0").join(&name), FileMode::Read).unwrap();
        let mut content = vec![0; usize::try_from(file.len().unwrap()).unwrap()];
        file.read_exact_at(0, &mut content).unwrap();
        (name, content)
    };
    harness.names("d0/t-0").into_iter().filter(|name| name.ends_with(".log")).map(read).collect()
}

fn random_histories_retain_the_latest_record_per_key(harness: &Harness) {
    for seed in 0..if harness.memory.is_some() { 60 } else { 6 } {
        let harness = if harness.memory.is_some() { Harness::memory() } else { Harness::real("histories") }
            .journaled_if(seed % 2 == 1);
        let mut rng = Rng(seed);
        let mut model = Records::new();
        let mut end = 0;
        let mut cleaned_to = 0;
        let mut node = harness.start();
        open(&node, compacted());
        for round in 0..6 {
            for _ in 0..rng.below(60) {
                end = append_random(&node, &mut rng, end, &mut model).unwrap();
            }
            let high_watermark = end - i64::try_from(rng.below(40)).unwrap();
            node.update_high_watermark(LOG, at(high_watermark));
            let context = format!("seed {seed}, round {round}");
            let buffer_bytes = if rng.below(2) == 0 { 1 << 20 } else { 500 };
            // The clock barely advances, so no tombstone expires.
            let now = Timestamp::new(round);
            let before = read_all(&node, at(0));
            if let Some(cleaned) = clean_with_buffer(&node, now, buffer_bytes).unwrap() {
                assert!(cleaned.first_dirty_offset.get() > cleaned_to, "{context}: {cleaned:?}");
                cleaned_to = cleaned.first_dirty_offset.get();
                assert!(cleaned_to <= high_watermark, "{context}: {cleaned:?}");
                let untouched: Vec<u8> = batches(&before)
                    .map(Result::unwrap)
                    .filter(|view| view.header().base_offset >= at(cleaned_to))
                    .flat_map(|view| view.bytes().to_vec())
                    .collect();
                assert_eq!(bytes_from(&node, cleaned_to), untouched, "{context}");
            }
            check(&node, &model, cleaned_to, &context);
            let found = records_in(&read_all(&node, at(0)));
            assert!(
                found.range(..cleaned_to).eq(latest(&model, cleaned_to).iter()),
                "{context}: a tombstone is missing"
            );
            while let Some(cleaned) = clean(&node, now).unwrap() {
                cleaned_to = cleaned.first_dirty_offset.get();
            }
            let remaining = files(&harness);
            assert_eq!(clean(&node, now).unwrap(), None, "{context}");
            assert_eq!(files(&harness), remaining, "{context}");
            check(&node, &model, cleaned_to, &context);
            for from in 0..end {
                let loaded = node.load_records(LOG, at(from), 1).unwrap();
                let first = headers(&loaded)[0];
                assert!(first.next_offset() > at(from), "{context}: from {from}");
            }
            match rng.below(3) {
                0 => node.stop(1).unwrap(),
                1 => {}
                _ => continue,
            }
            drop(node);
            node = harness.start();
            let state = open(&node, compacted());
            assert_eq!((state.log_end_offset, state.truncated_bytes), (at(end), 0), "{context}");
            check(&node, &model, cleaned_to, &context);
        }
    }
}

/// Builds a batch with one record.
fn single_record(base: i64, key: &str, value: Option<&str>) -> ottla_storage_api::log::PendingBatch {
    let mut builder = BatchBuilder::new();
    let value = value.map(str::as_bytes);
    builder.push(&NewRecord { timestamp: Timestamp::new(base), key: Some(key.as_bytes()), value, headers: &[] });
    pending(base, 0, builder.build())
}

/// Appends enough records with the key "filler" to seal the current segment, and advances the high watermark to the log
/// end offset.
fn fill_up(node: &LogManager, mut end: i64) -> i64 {
    for _ in 0..20 {
        append(node, vec![single_record(end, "filler", Some(&"x".repeat(60)))]).unwrap();
        end += 1;
    }
    node.update_high_watermark(LOG, at(end));
    end
}

fn remaining_batches(node: &LogManager) -> Vec<(i64, bool)> {
    let all = read_all(node, at(0));
    let headers = headers(&all);
    headers.iter().map(|header| (header.base_offset.get(), header.record_count > 0)).collect()
}

fn tombstone_is_removed_after_its_delete_horizon(harness: &Harness) {
    let node = harness.start();
    open(&node, compacted());
    append(
        &node,
        vec![single_record(0, "a", Some("1")), single_record(1, "a", None), single_record(2, "b", Some("2"))],
    )
    .unwrap();
    let end = fill_up(&node, 3);
    let clean = |now| clean(&node, Timestamp::new(now)).unwrap().unwrap();
    clean(5000);
    assert_eq!(remaining_batches(&node)[..2], [(1, true), (2, true)]);
    let tombstone = headers(&read_all(&node, at(0)))[0];
    assert!(tombstone.attributes.has_delete_horizon());
    assert_eq!((tombstone.base_timestamp.get(), tombstone.max_timestamp.get()), (5000 + RETENTION_MS, 1));
    let end = fill_up(&node, end);
    clean(5000 + RETENTION_MS - 1);
    assert_eq!(remaining_batches(&node)[..2], [(1, true), (2, true)]);
    fill_up(&node, end);
    clean(5000 + RETENTION_MS);
    assert_eq!(remaining_batches(&node)[0], (2, true));
}

fn last_producer_sequence_survives_compaction(harness: &Harness) {
    let node = harness.start();
    open(&node, compacted());
    let stamped = |base: i64, id, sequence| {
        let stamp = ProducerBatch {
            id: ProducerId::new(id),
            epoch: ProducerEpoch::new(2),
            base_sequence: Some(Sequence::new(sequence)),
        };
        let codec = Compression::Gzip;
        batch_of(base, 4, &[900, 901], BatchBuilder::new().producer(Some(stamp)).compression(codec, None))
    };
    append(&node, vec![stamped(0, 7, 0), stamped(2, 7, 2), stamped(4, 8, 0), batch(6, &[1])]).unwrap();
    let end = fill_up(&node, 7);
    let before = node.open(&open_request(LOG, "t", compacted())).unwrap().derived.producers();
    clean(&node, Timestamp::new(0)).unwrap().unwrap();
    assert_eq!(remaining_batches(&node)[..3], [(2, false), (4, false), (6, true)]);
    let remaining = headers(&read_all(&node, at(0)))[0];
    assert_eq!((remaining.last_offset_delta, remaining.base_sequence), (1, Some(Sequence::new(2))));
    assert_eq!((remaining.leader_epoch.unwrap().get(), remaining.max_timestamp.get()), (4, 901));
    let newest = find_offset(&node, OffsetQuery::MaxTimestamp, at(end)).unwrap().unwrap();
    assert_eq!(newest.offset, at(end - 1), "an empty batch must not match");
    node.flush(LOG, at(end)).unwrap();
    drop(node);
    for name in harness.names("d0/t-0").iter().filter(|name| name.ends_with(".snapshot")) {
        harness.disk.remove_file(&harness.root.join("d0/t-0").join(name)).unwrap();
    }
    let found = open(&harness.start(), compacted()).derived.producers();
    for (id, state) in before.iter() {
        assert_eq!(found.get(id).unwrap().batches.last(), state.batches.last());
    }
}

/// Runs the cleaner once. Returns whether it cleaned the log, and when it should run again.
fn try_clean(node: &LogManager, now: i64) -> (bool, Option<i64>) {
    let job = whole_round(Timestamp::new(now));
    let report = node.clean(&job).unwrap();
    (report.cleaned.is_some(), report.next_check_in_ms.map(|delay_ms| now + delay_ms))
}

fn compaction_respects_min_cleanable_dirty_ratio(harness: &Harness) {
    let node = harness.start();
    open(&node, LogConfig { min_cleanable_dirty_ratio_ppm: 500_000, ..compacted() });
    // Use distinct keys, so that compaction retains every record.
    let mut end = 0;
    let mut fill = |count| {
        for _ in 0..count {
            append(&node, vec![single_record(end, &format!("key {end}"), Some(&"x".repeat(60)))]).unwrap();
            end += 1;
        }
        node.update_high_watermark(LOG, at(end));
    };
    assert_eq!(try_clean(&node, 0), (false, None), "one empty segment");
    fill(100);
    assert_eq!(try_clean(&node, 1), (true, Some(1)));
    assert_eq!(try_clean(&node, 1), (false, None));
    fill(50);
    assert_eq!(try_clean(&node, 2), (false, None), "only a third of the log is dirty");
    fill(70);
    assert_eq!(try_clean(&node, 3), (true, Some(3)));
}

fn compaction_respects_min_and_max_compaction_lag(harness: &Harness) {
    let config = LogConfig { min_compaction_lag_ms: 1000, max_compaction_lag_ms: Some(5000), ..compacted() };
    let node = harness.start();
    open(&node, config.clone());
    let end = fill_up(&node, 0);
    let first_ended = headers(&read_all(&node, at(0))).iter().position(|header| header.base_offset > at(0)).unwrap();
    assert!(first_ended > 0);
    // Each record's timestamp equals its offset.
    let (is_cleaned, again_at) = try_clean(&node, 900);
    assert!(!is_cleaned && (1000..1000 + end).contains(&again_at.unwrap()), "{again_at:?}");
    assert_eq!(try_clean(&node, 999 + end), (true, Some(999 + end)));
    let config = LogConfig { min_compaction_lag_ms: 0, min_cleanable_dirty_ratio_ppm: 1_000_000, ..config };
    node.configure(LOG, Arc::new(config));
    fill_up(&node, end);
    let (is_cleaned, again_at) = try_clean(&node, 2000);
    assert!(!is_cleaned && (2500..2500 + end).contains(&again_at.unwrap()), "{again_at:?}");
    assert!(try_clean(&node, again_at.unwrap() + 1).0);
}

fn a_purge_applies_the_tombstones_before_it_as_soon_as_the_topic_allows(harness: &Harness) {
    let node = harness.start();
    open(&node, LogConfig { min_compaction_lag_ms: 1000, min_cleanable_dirty_ratio_ppm: 1_000_000, ..compacted() });
    for (offset, value) in (0..).zip([Some("secret"), None]) {
        append(&node, vec![single_record(offset, "ann", value)]).unwrap();
    }
    node.update_high_watermark(LOG, at(2));

    let is_purged = |below: i64, now: i64| {
        let job = LogClean { now: Timestamp::new(now), purges_below: Some(at(below)), ..ONE_BATCH };
        clean_to_end(&node, &job).unwrap();
        clean_to_end(&node, &job).unwrap().purged_below == Some(at(below))
    };
    assert!(is_purged(1, 2000), "the tombstone came after this purge");
    assert!(!is_purged(2, 500));
    assert_eq!(remaining_batches(&node), [(0, true), (1, true)]);

    assert!(is_purged(2, 2000));
    assert!(!remaining_batches(&node).contains(&(0, true)));
}

fn closed_log_is_not_cleaned(harness: &Harness) {
    let node = harness.start();
    open(&node, compacted());
    fill_up(&node, 0);
    node.stop(1).unwrap();
    let remaining = files(harness);
    assert_eq!(clean(&node, Timestamp::new(0)).unwrap_err().kind, StorageErrorKind::Missing);
    assert_eq!(files(harness), remaining);
}

fn slice_stays_readable_after_compaction(harness: &Harness) {
    let node = harness.start();
    open(&node, compacted());
    let end = fill_up(&node, 0);
    let read = |from| LogRead {
        log: LOG,
        from: at(from),
        upper: at(end),
        max_bytes: 5000,
        at_least_one: true,
        with_aborted: false,
        verification: Verification::Required,
    };
    let slice = node.read(&read(0)).unwrap();
    let before = bases(&bytes(&slice.records));
    assert!(before.len() > 2);
    let cleaned = clean(&node, Timestamp::new(0)).unwrap().unwrap();
    assert!(cleaned.size_bytes_after < cleaned.size_bytes_before / 3, "{cleaned:?}");
    fill_up(&node, end);
    let again = clean(&node, Timestamp::new(0)).unwrap().unwrap();
    assert!(again.segments_after < again.segments_before, "small adjacent segments are merged: {again:?}");
    assert_eq!(bases(&bytes(&slice.records)), before);
    assert!(!harness.names("d0/t-0").iter().any(|name| name.ends_with(".swap") || name.ends_with(".cleaned")));
}

/// Readers repeatedly scan the log during compaction, and must always find both the first record and the latest record
/// with the key "filler".
fn concurrent_readers_miss_no_records(harness: &Harness) {
    let node = harness.start();
    open(&node, compacted());
    append(&node, vec![single_record(0, "first", Some("stays"))]).unwrap();
    let mut end = fill_up(&node, 1);
    let is_done = AtomicBool::new(false);
    std::thread::scope(|scope| {
        for _ in 0..2 {
            scope.spawn(|| {
                while !is_done.load(Ordering::Relaxed) {
                    let all = read_all(&node, at(0));
                    let first = batches(&all).next().unwrap().unwrap();
                    assert_eq!((first.header().base_offset, first.header().record_count), (at(0), 1));
                    let last = headers(&all).last().copied().unwrap();
                    assert!(last.next_offset() >= at(21), "the latest filler is always present");
                }
            });
        }
        for _ in 0..60 {
            end = fill_up(&node, end);
            clean(&node, Timestamp::new(0)).unwrap().unwrap();
        }
        is_done.store(true, Ordering::Relaxed);
    });
}

fn compacted_log_stays_readable_after_policy_change(harness: &Harness) {
    let policy = LogConfig { retention_ms: None, ..config() };
    let node = harness.start();
    open(&node, compacted());
    let end = fill_up(&node, 0);
    clean(&node, Timestamp::new(0)).unwrap().unwrap();
    let remaining = remaining_batches(&node);
    node.configure(LOG, Arc::new(policy.clone()));
    assert_eq!(remaining_batches(&node), remaining);
    drop(node);
    let node = harness.start();
    let state = open(&node, policy);
    assert_eq!((state.log_end_offset, state.truncated_bytes), (at(end), 0));
    assert_eq!(remaining_batches(&node), remaining);
}

fn recreated_log_is_dirty_from_the_start(harness: &Harness) {
    let node = harness.start();
    open(&node, compacted());
    fill_up(&node, 0);
    clean(&node, Timestamp::new(0)).unwrap().unwrap();
    node.delete(LOG).unwrap();
    drop(node);
    let node = harness.start();
    open(&node, compacted());
    append(&node, vec![single_record(0, "filler", Some("old"))]).unwrap();
    fill_up(&node, 1);
    let cleaned = clean(&node, Timestamp::new(0)).unwrap().unwrap();
    let first = remaining_batches(&node).into_iter().find(|(_, has_records)| *has_records).unwrap().0;
    assert_eq!(first, cleaned.first_dirty_offset.get() - 1, "only the key's latest record remains");
}

on_both_disks!(
    random_histories_retain_the_latest_record_per_key,
    tombstone_is_removed_after_its_delete_horizon,
    last_producer_sequence_survives_compaction,
    compaction_respects_min_cleanable_dirty_ratio,
    compaction_respects_min_and_max_compaction_lag,
    a_purge_applies_the_tombstones_before_it_as_soon_as_the_topic_allows,
    closed_log_is_not_cleaned,
    slice_stays_readable_after_compaction,
    concurrent_readers_miss_no_records,
    compacted_log_stays_readable_after_policy_change,
    recreated_log_is_dirty_from_the_start,
);

/// The operations that were acknowledged before the crash.
#[derive(Debug, Default)]
struct Acked {
    model: Records,
    appended: i64,
    flushed: i64,
}

fn run_workload(harness: &Harness, seed: u64, acked: &mut Acked) -> Result<(), StorageError> {
    let Ok(node) = harness.try_start_on(&["d0"]) else { return Ok(()) };
    node.open(&open_request(LOG, "t", compacted()))?;
    let mut rng = Rng(seed);
    for round in 0..3 {
        for _ in 0..11 {
            acked.appended = append_random(&node, &mut rng, acked.appended, &mut acked.model)?;
        }
        node.update_high_watermark(LOG, at(acked.appended));
        if round != 1 {
            acked.flushed = node.flush(LOG, at(acked.appended))?.up_to.get();
        }
        if round > 0 {
            // Use a larger segment size, so that compaction merges segments.
            node.configure(LOG, Arc::new(LogConfig { segment_bytes: 3000, ..compacted() }));
        }
        clean(&node, Timestamp::new(round * 10))?;
        node.configure(LOG, Arc::new(compacted()));
    }
    node.stop(1)
}

fn check_after_crash(disk: &MemDisk, acked: &Acked, kind: CrashKind, context: &str) {
    let node = Harness::on(disk).journaled_if(acked.appended % 2 == 1).start();
    let state = node.open(&open_request(LOG, "t", compacted())).unwrap_or_else(|error| panic!("{context}: {error}"));
    let end = state.log_end_offset.get();
    let floor = if kind == CrashKind::Process { acked.appended } else { acked.flushed };
    assert_eq!(state.lost_below, None, "{context}");
    assert!(end >= floor, "{context}: {end} of {floor}");
    let mut model = acked.model.clone();
    // Unflushed or unacknowledged records may or may not survive.
    let seen = records_in(&read_all(&node, at(0)));
    model.retain(|offset, _| *offset < floor || seen.contains_key(offset));
    check_latest(&node, &model, context);
    let mut rng = Rng(3);
    let mut end = end;
    for _ in 0..20 {
        end = append_random(&node, &mut rng, end, &mut model).unwrap();
    }
    node.update_high_watermark(LOG, at(end));
    let cleaned = clean(&node, Timestamp::new(50)).unwrap().unwrap_or_else(|| panic!("{context}: nothing was cleaned"));
    check(&node, &model, cleaned.first_dirty_offset.get(), context);
}

/// Runs the workload on a disk that fails from mutation number `stop_after` onward.
fn run_until_crash(stop_after: u64, is_journaled: bool) -> (MemDisk, Acked) {
    let disk = MemDisk::new(stop_after);
    disk.set_faults(FaultPlan { stop_after: Some(stop_after), ..FaultPlan::default() });
    let mut acked = Acked::default();
    let _ = run_workload(&Harness::on(&disk).journaled_if(is_journaled), 1, &mut acked);
    (disk, acked)
}

fn total_mutations(is_journaled: bool) -> u64 {
    let disk = MemDisk::new(0);
    run_workload(&Harness::on(&disk).journaled_if(is_journaled), 1, &mut Acked::default()).unwrap();
    disk.mutation_count()
}

fn crash_at_every_mutation(is_journaled: bool) {
    for kind in CRASH_KINDS {
        for stop_after in 0..=total_mutations(is_journaled) {
            let (disk, acked) = run_until_crash(stop_after, is_journaled);
            check_after_crash(&disk.crash(kind), &acked, kind, &format!("{kind:?} after {stop_after}"));
        }
    }
}

#[test]
fn crash_during_compaction_loses_no_latest_value() {
    crash_at_every_mutation(false);
}

#[test]
fn the_indexes_of_compacted_segments_survive_a_power_loss() {
    for seed in 0..8 {
        let disk = MemDisk::new(seed);
        let (node, _) = random_log(&Harness::on(&disk), compacted());
        clean(&node, Timestamp::new(0)).unwrap().unwrap();
        let mut sealed = Vec::from_iter(files(&Harness::on(&disk)).into_keys());
        sealed.pop();
        let names = Harness::on(&disk.crash(CrashKind::Power { reorders_dir_entries: true })).names("d0/t-0");
        for index in sealed.iter().flat_map(|file| ["index", "timeindex"].map(|suffix| file.replace("log", suffix))) {
            assert!(names.contains(&index), "seed {seed}: {index}");
        }
    }
}

#[test]
fn journal_replay_does_not_overwrite_compacted_segments() {
    crash_at_every_mutation(true);
}

#[test]
fn swap_is_completed_after_two_crashes() {
    let complete = total_mutations(false);
    for kind in CRASH_KINDS {
        for first in (complete / 5..=complete).step_by(7) {
            for second in (first % 3..16).step_by(3) {
                let (disk, acked) = run_until_crash(first, false);
                let after_crash = disk.crash(kind);
                after_crash.set_faults(FaultPlan { stop_after: Some(second), ..FaultPlan::default() });
                if let Ok(node) = Harness::on(&after_crash).try_start_on(&["d0"]) {
                    let _ = node.open(&open_request(LOG, "t", compacted()));
                }
                check_after_crash(
                    &after_crash.crash(kind),
                    &acked,
                    kind,
                    &format!("{kind:?} after {first}, then {second}"),
                );
            }
        }
    }
}

#[test]
fn compaction_on_a_full_disk_loses_nothing_and_succeeds_once_there_is_space() {
    let mut rejected = 0;
    for spare in (0..1300).step_by(7) {
        let disk = MemDisk::new(spare);
        let harness = Harness::on(&disk).journaled_if(spare % 2 == 1);
        let node = harness.start();
        open(&node, compacted());
        let mut rng = Rng(spare);
        let mut model = Records::new();
        let mut end = 0;
        for _ in 0..40 {
            end = append_random(&node, &mut rng, end, &mut model).unwrap();
        }
        node.update_high_watermark(LOG, at(end));
        node.configure(LOG, Arc::new(LogConfig { segment_bytes: 2000, ..compacted() }));
        disk.set_faults(if spare % 5 == 0 {
            // The index write fails after the swap has completed.
            let indexes = (Operation::Write, "00000000000000000000.index".to_owned());
            FaultPlan { full: vec![indexes], ..FaultPlan::default() }
        } else {
            FaultPlan { capacity_bytes: Some(used(&disk) + spare), ..FaultPlan::default() }
        });
        let context = format!("{spare} bytes to spare");
        if let Err(error) = clean(&node, Timestamp::new(0)) {
            assert_eq!(error.kind, StorageErrorKind::Full, "{context}: {error}");
            rejected += 1;
        }
        check_latest(&node, &model, &context);
        disk.set_faults(FaultPlan::default());
        if spare % 3 == 0 {
            let after_crash = Harness::on(&disk.crash(CrashKind::Process)).start();
            assert_eq!(open(&after_crash, compacted()).log_end_offset, at(end), "{context}");
            check_latest(&after_crash, &model, &context);
            continue;
        }
        // Use a smaller segment size, so that the segments are grouped differently.
        node.configure(LOG, Arc::new(compacted()));
        if let Some(cleaned) = clean(&node, Timestamp::new(0)).unwrap() {
            check(&node, &model, cleaned.first_dirty_offset.get(), &context);
        }
        drop(node);
        let node = harness.start();
        assert_eq!(open(&node, compacted()).log_end_offset, at(end), "{context}");
        check_latest(&node, &model, &context);
    }
    assert!(rejected > 40, "{rejected} rounds failed for lack of space");
}

/// A follower that fetches the compacted log must derive the same leader epochs as the leader has.
#[test]
fn first_batch_of_each_leader_epoch_keeps_its_header() {
    let harness = Harness::memory();
    let node = harness.start();
    open(&node, compacted());
    let epochs = [0, 0, 2, 2, 2, 3].into_iter().chain([5; 30]);
    for (offset, epoch) in (0..).zip(epochs) {
        let mut builder = BatchBuilder::new();
        builder.push(&NewRecord { timestamp: Timestamp::new(1), key: Some(b"k"), value: Some(b"v"), headers: &[] });
        append(&node, vec![pending(offset, epoch, builder.build())]).unwrap();
    }
    node.update_high_watermark(LOG, at(36));
    assert!(clean(&node, Timestamp::new(1)).unwrap().is_some());
    let kept = headers(&read_all(&node, at(0))).into_iter().take_while(|header| header.base_offset < at(8));
    let kept: Vec<_> = kept.map(|it| (it.base_offset.get(), it.leader_epoch.unwrap().get(), it.record_count)).collect();
    assert_eq!(kept, [(2, 2, 0), (5, 3, 0), (6, 5, 0)]);
}

/// A cleaning job whose I/O budget allows only one batch.
const ONE_BATCH: LogClean = LogClean {
    log: LOG,
    now: Timestamp::new(0),
    dedupe_buffer_bytes: 1 << 20,
    max_io_bytes: 0,
    retained_from: None,
    purges_below: None,
};

/// Opens a log with 40 random batches.
fn random_log(harness: &Harness, config: LogConfig) -> (LogManager, Records) {
    let node = harness.start();
    open(&node, config);
    let mut rng = Rng(1);
    let mut model = Records::new();
    let mut end = 0;
    for _ in 0..40 {
        end = append_random(&node, &mut rng, end, &mut model).unwrap();
    }
    node.update_high_watermark(LOG, at(end));
    (node, model)
}

fn has_incomplete_output(harness: &Harness) -> bool {
    harness.names("d0/t-0").iter().any(|name| name.ends_with(".cleaned"))
}

fn pause_while_rewriting(harness: &Harness, node: &LogManager) {
    while !has_incomplete_output(harness) {
        assert!(node.clean(&ONE_BATCH).unwrap().is_paused);
    }
}

#[test]
fn pauses_change_neither_the_result_nor_the_total_io() {
    let run = |max_io_bytes| {
        let harness = Harness::memory();
        let (node, _) = random_log(&harness, compacted());
        let mut io_bytes = Vec::new();
        loop {
            let report = node.clean(&LogClean { max_io_bytes, ..ONE_BATCH }).unwrap();
            io_bytes.push(report.io_bytes);
            if let Some(stats) = report.cleaned {
                return (stats, files(&harness), io_bytes);
            }
            assert!(report.is_paused);
        }
    };
    let (stats, content, whole) = run(u64::MAX);
    let (paused_stats, paused_content, parts) = run(0);
    assert_eq!((stats, content), (paused_stats, paused_content));
    assert_eq!(whole, [2 * stats.size_bytes_before + stats.size_bytes_after], "two reads and one write");
    assert_eq!(parts.iter().sum::<u64>(), whole[0]);
    assert!(parts.len() > 40, "{parts:?}");
}

#[test]
fn truncation_and_shutdown_abandon_a_paused_round() {
    let harness = Harness::memory();
    let (node, mut model) = random_log(&harness, compacted());
    pause_while_rewriting(&harness, &node);
    let end = node.truncate(LOG, at(40)).unwrap().log_end_offset;
    assert!(!has_incomplete_output(&harness));
    model.retain(|offset, _| at(*offset) < end);
    pause_while_rewriting(&harness, &node);
    node.stop(1).unwrap();
    assert!(!has_incomplete_output(&harness));
    drop(node);
    let node = harness.start();
    open(&node, compacted());
    node.update_high_watermark(LOG, end);
    let cleaned = clean(&node, Timestamp::new(0)).unwrap().unwrap();
    check(&node, &model, cleaned.first_dirty_offset.get(), "after the restart");
}

#[test]
fn retention_waits_for_a_paused_round_unless_compaction_is_disabled() {
    let config = |compact| LogConfig {
        cleanup_policy: CleanupPolicy { delete: true, compact },
        retention_bytes: Some(1),
        ..compacted()
    };
    let harness = Harness::memory();
    let (node, _) = random_log(&harness, config(true));
    pause_while_rewriting(&harness, &node);
    assert!(node.apply_retention(LOG, Timestamp::new(0)).unwrap().is_empty());
    node.configure(LOG, Arc::new(config(false)));
    assert!(!node.apply_retention(LOG, Timestamp::new(0)).unwrap().is_empty());
    assert!(!has_incomplete_output(&harness));
}
