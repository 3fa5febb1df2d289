//! Truncation to an offset, and full truncation.

use ottla_protocol::ids::{LeaderEpoch, LogId, Offset, ProducerId, Timestamp};
use ottla_protocol::records::TransactionResult;
use ottla_storage::{FaultPlan, FileMode, LogManager, MemDisk};
use ottla_storage_api::log::{
    AbortedTransaction, AppendedBatch, CleanupPolicy, DiskJob, DiskReport, LogConfig, LogRead, LogState, OffsetQuery,
    PendingBatch, StorageErrorKind, TimestampAndOffset, Verification,
};

use crate::support::*;

on_both_disks!(
    truncated_log_equals_a_log_with_only_the_prefix,
    truncation_removes_whole_batches_and_reports_the_log_end_offset,
    truncation_below_the_log_start_offset_resets_the_log,
    full_truncation_starts_the_log_at_any_offset,
    full_truncation_of_the_metadata_log_keeps_snapshots,
    snapshot_is_read_in_chunks,
    log_between_the_last_two_snapshots_is_retained,
    records_appended_after_truncation_are_dirty,
    truncated_leader_epoch_stays_removed_after_restart,
);

/// Returns batches from three producers across several leader epochs, with committed and aborted transactions.
fn history() -> Vec<PendingBatch> {
    let mut end = 0;
    let mut all = Vec::new();
    let mut sequences = [0; 4];
    for round in 0..5i32 {
        for step in 0..7 {
            let mut from = |producer: usize, count: usize, is_transactional| {
                let sequence = sequences[producer];
                sequences[producer] += i32::try_from(count).unwrap();
                idempotent(end, i64::try_from(producer).unwrap(), sequence, count, is_transactional)
            };
            let result = if round % 2 == 0 { TransactionResult::Abort } else { TransactionResult::Commit };
            let pending = match step {
                0 => from(1, 2, false),
                1 => from(2, 3, true),
                2 => batch(end, &[100 * i64::from(round), 30]),
                3 => from(3, 1, true),
                4 => marker(end, 2, result),
                5 => from(1, 1, false),
                _ => marker(end, 3, TransactionResult::Abort),
            };
            end += i64::from(pending.summary.offset_count);
            all.push(PendingBatch { leader_epoch: LeaderEpoch::new((round * 7 + step) / 4), ..pending });
        }
    }
    all
}

/// A producer's state, with only its last batch.
type ProducerSummary = (ProducerId, Option<AppendedBatch>, Option<Offset>, Option<i32>, Timestamp);

/// Everything that can be observed through the log's API.
#[derive(Debug, PartialEq)]
struct Observed {
    bounds: [Offset; 3],
    epochs: Vec<(LeaderEpoch, Offset)>,
    producers: Vec<ProducerSummary>,
    unstable: Option<Offset>,
    /// The base offset, leader epoch and CRC of each batch.
    batches: Vec<(Offset, Option<LeaderEpoch>, u32)>,
    aborted: Vec<Vec<AbortedTransaction>>,
    times: Vec<Option<TimestampAndOffset>>,
}

fn observe(node: &LogManager) -> Observed {
    let state = open(node, small_config());
    let end = state.log_end_offset;
    let summary = |(id, state): (ProducerId, &ottla_storage_api::log::ProducerState)| {
        let last = state.batches.last().copied();
        (id, last, state.current_txn_first_offset, state.coordinator_epoch, state.last_timestamp)
    };
    let aborted = |from| {
        let read = LogRead {
            log: LOG,
            from: at(from),
            upper: end,
            max_bytes: 1 << 20,
            at_least_one: true,
            with_aborted: true,
            verification: Verification::Required,
        };
        node.read(&read).unwrap().aborted
    };
    let queries = (0..500).step_by(50).map(|time| OffsetQuery::AtOrAfter(Timestamp::new(time)));
    Observed {
        bounds: [state.log_start_offset, end, state.high_watermark],
        epochs: state.derived.epochs().entries().to_vec(),
        producers: state.derived.producers().iter().map(summary).collect(),
        unstable: state.derived.first_unstable_offset(state.high_watermark),
        batches: headers(&read_all(node, state.log_start_offset))
            .iter()
            .map(|header| (header.base_offset, header.leader_epoch, header.crc))
            .collect(),
        aborted: (0..end.get()).step_by(3).map(aborted).collect(),
        times: queries.chain([OffsetQuery::MaxTimestamp]).map(|q| find_offset(node, q, end).unwrap()).collect(),
    }
}

fn truncated_log_equals_a_log_with_only_the_prefix(harness: &Harness) {
    let history = history();
    let next = |batch: &PendingBatch| batch.base_offset.get() + i64::from(batch.summary.offset_count);
    let end = next(history.last().unwrap());
    let high_watermark = 12;
    let step = if harness.memory.is_some() { 1 } else { 19 };
    for to in (0..end + 2).step_by(step) {
        let log_dirs = [format!("truncated{to}"), format!("short{to}")];
        let start = || log_dirs.each_ref().map(|log_dir| harness.start_on(&[log_dir]));
        let nodes = start();
        let [truncated, short] = &nodes;
        for node in &nodes {
            open(node, small_config());
        }
        for batch in &history {
            append(truncated, vec![batch.clone()]).unwrap();
            if next(batch) <= to {
                append(short, vec![batch.clone()]).unwrap();
            }
        }
        truncated.update_high_watermark(LOG, at(high_watermark));
        if to % 2 == 0 {
            assert_eq!(truncated.run_housekeeping(Timestamp::new(1)), []);
            truncated.flush(LOG, at(end)).unwrap();
        }
        let state = truncated.truncate(LOG, at(to)).unwrap();
        short.update_high_watermark(LOG, at(high_watermark));
        let expected = observe(short);
        assert_eq!(observe(truncated), expected, "truncated to {to}");
        assert_eq!([state.log_start_offset, state.log_end_offset, state.high_watermark], expected.bounds);
        assert!(state.recovery_point <= state.log_end_offset);
        // Continue appending under a new leader epoch.
        for node in &nodes {
            for n in 0..12 {
                let producer = if n % 2 == 0 { 1 } else { 4 };
                let producer_state = open(node, small_config()).derived.producer(ProducerId::new(producer));
                let sequence = producer_state.map_or(0, |state| state.next_sequence().get());
                let end = open(node, small_config()).log_end_offset.get();
                let pending = idempotent(end, producer, sequence, 3, false);
                append(node, vec![PendingBatch { leader_epoch: LeaderEpoch::new(20), ..pending }]).unwrap();
            }
        }
        let expected = observe(short);
        assert_eq!(observe(truncated), expected, "truncated to {to}, then appended");
        for node in &nodes {
            // Checkpoint the high watermark.
            assert_eq!(node.run_housekeeping(Timestamp::new(2)), []);
            if to % 3 == 0 {
                node.stop(1).unwrap();
            }
        }
        drop(nodes);
        let [truncated, short] = start();
        assert_eq!(observe(&truncated), observe(&short), "truncated to {to}, then restarted");
    }
}

fn truncation_removes_whole_batches_and_reports_the_log_end_offset(harness: &Harness) {
    let node = harness.start();
    open(&node, config());
    let end = fill(&node, 0, 20);
    let derived = open(&node, config()).derived;
    for beyond in [end, end + 1, end + 1000] {
        assert_eq!(node.truncate(LOG, at(beyond)).unwrap().log_end_offset, at(end));
        assert_eq!(all(&node, 0).len(), 20);
    }
    let ends = [39, 38, 33, 6, 1].map(|to| node.truncate(LOG, at(to)).unwrap().log_end_offset.get());
    assert_eq!(ends, [38, 38, 32, 6, 0]);
    let next = PendingBatch { leader_epoch: LeaderEpoch::new(9), ..idempotent(0, 5, 0, 2, false) };
    append(&node, vec![next]).unwrap();
    assert_eq!(
        derived.epochs().entries(),
        [(LeaderEpoch::new(9), at(0))],
        "an earlier handle to the derived state is still updated"
    );
    assert!(derived.producer(ProducerId::new(5)).is_some());
    let report = node.execute(DiskJob::Truncate(LOG, at(1)));
    assert!(matches!(report, Some(DiskReport::Opened(LOG, Ok(state))) if state.log_end_offset == at(0)));
    assert!(derived.producer(ProducerId::new(5)).is_none());
}

fn truncated_leader_epoch_stays_removed_after_restart(harness: &Harness) {
    let append = |node: &LogManager, base: i64, epoch| {
        let batches =
            (0..5i64).map(|n| PendingBatch { leader_epoch: LeaderEpoch::new(epoch), ..batch(base + 2 * n, &[1, 1]) });
        append(node, batches.collect()).unwrap();
    };
    let node = harness.start();
    open(&node, config());
    append(&node, 0, 0);
    append(&node, 10, 3);
    node.stop(1).unwrap();
    drop(node);
    let node = harness.start();
    open(&node, config());
    node.truncate(LOG, at(10)).unwrap();
    // Append more records in epoch 0, as a follower would if its leader had more records in that epoch.
    append(&node, 10, 0);
    node.stop(1).unwrap();
    drop(node);
    assert_eq!(open(&harness.start(), config()).derived.epochs().entries(), [(LeaderEpoch::new(0), at(0))]);
}

fn truncation_below_the_log_start_offset_resets_the_log(harness: &Harness) {
    for (start, to, expected) in [(20, 19, 19), (21, 20, 20), (21, 21, 21), (21, 22, 22), (20, 0, 0), (20, 20, 20)] {
        let node = harness.start_on(&[&format!("{start}-{to}")]);
        open(&node, config());
        let end = fill(&node, 0, 20);
        node.update_high_watermark(LOG, at(end));
        node.advance_log_start(LOG, at(start)).unwrap();
        let state = node.truncate(LOG, at(to)).unwrap();
        // One batch spans offsets 20 and 21, so truncating to 21 removes that whole batch.
        let begin = if to < start { expected } else { start };
        assert_eq!((state.log_start_offset, state.log_end_offset), (at(begin), at(expected)), "{start} {to}");
        if begin == expected {
            assert!(all(&node, expected).is_empty());
        }
        append(&node, vec![batch(expected, &[1, 1])]).unwrap();
        assert_eq!(all(&node, expected), [expected]);
        drop(node);
        let state = open(&harness.start_on(&[&format!("{start}-{to}")]), config());
        assert_eq!((state.log_start_offset, state.log_end_offset), (at(begin), at(expected + 2)), "{start} {to}");
    }
}

fn is_empty_at(state: &LogState, offset: i64) -> bool {
    let offsets = [state.log_start_offset, state.log_end_offset, state.high_watermark, state.recovery_point];
    offsets == [at(offset); 4] && state.derived.producers().is_empty() && state.derived.epochs().entries().is_empty()
}

fn full_truncation_starts_the_log_at_any_offset(harness: &Harness) {
    let node = harness.start();
    open(&node, config());
    for offset in [0, 100, 20, 21, 5_000_000_000, 7] {
        let begin = open(&node, config()).log_end_offset.get();
        for n in 0..10 {
            append(&node, vec![idempotent(begin + 2 * n, 1, i32::try_from(2 * n).unwrap(), 2, n % 2 == 0)]).unwrap();
        }
        let Some(DiskReport::Opened(LOG, Ok(state))) = node.execute(DiskJob::TruncateFully(LOG, at(offset))) else {
            panic!("a full truncation is reported as `Opened`")
        };
        assert!(is_empty_at(&state, offset), "{state:?}");
        assert_eq!(harness.names("d0/t-0").into_iter().filter(|name| name.ends_with(".log")).count(), 1);
        assert!(all(&node, offset).is_empty());
    }
    drop(node);
    let node = harness.start();
    assert!(is_empty_at(&open(&node, config()), 7));
    assert_eq!(fill(&node, 7, 3), 13);
    assert_eq!(all(&node, 7), [7, 9, 11]);
}

const METADATA: &str = "__cluster_metadata";

fn open_metadata(node: &LogManager, batches: i64) {
    node.open(&open_request(LogId::METADATA, METADATA, config())).unwrap();
    for n in 0..batches {
        append_to(node, LogId::METADATA, vec![batch(2 * n, &[1, 2])]).unwrap();
    }
    node.update_high_watermark(LogId::METADATA, at(2 * batches));
}

fn snapshots(harness: &Harness) -> Vec<String> {
    let names = harness.names("d0/__cluster_metadata-0").into_iter();
    names.filter(|name| name.ends_with(".checkpoint")).map(|name| name[17..].to_owned()).collect()
}

fn full_truncation_of_the_metadata_log_keeps_snapshots(harness: &Harness) {
    let node = harness.start();
    open_metadata(&node, 30);
    node.write_quorum_state(b"{}").unwrap();
    node.write_snapshot(at(20), 1, &snapshot(b"own")).unwrap();
    node.write_snapshot(at(90), 4, &snapshot(b"fetched")).unwrap();
    assert!(is_empty_at(&node.truncate_fully(LogId::METADATA, at(90)).unwrap(), 90));
    assert_eq!(snapshots(harness), ["020-0000000001.checkpoint", "090-0000000004.checkpoint"]);
    drop(node);
    let node = harness.start();
    let scan = node.scan().unwrap();
    assert_eq!((scan.snapshot.unwrap().0, scan.quorum_state.as_deref()), (at(90), Some(&b"{}"[..])));
    assert!(is_empty_at(&node.open(&open_request(LogId::METADATA, METADATA, config())).unwrap(), 90));
}

fn snapshot_is_read_in_chunks(harness: &Harness) {
    let node = harness.start();
    open_metadata(&node, 1);
    let content = snapshot(b"image");
    let len = content.len();
    let size = i64::try_from(content.len()).unwrap();
    node.write_snapshot(at(20), 1, &content).unwrap();
    let part = |end, epoch, position, max_bytes| {
        let job = DiskJob::ReadSnapshot { end_offset: at(end), epoch, position, max_bytes };
        let Some(DiskReport::SnapshotRead(report)) = node.execute(job) else { panic!("unexpected report") };
        report.map(|part| (part.size, part.bytes))
    };
    let parts = [(0, 4, 0..4), (4, 4, 4..8), (size - 2, 4, len - 2..len), (0, u32::MAX, 0..len), (3, 0, 0..0)];
    for (position, max_bytes, expected) in parts {
        assert_eq!(part(20, 1, position, max_bytes).unwrap(), (size, content.slice(expected)));
    }
    for out_of_range in [size, size + 1, i64::MAX, -1] {
        assert_eq!(part(20, 1, out_of_range, 4).unwrap(), (size, "".into()));
    }
    for (end, epoch) in [(20, 2), (21, 1)] {
        assert_eq!(part(end, epoch, 0, 4).unwrap_err().kind, StorageErrorKind::Missing);
    }
    assert!(node.describe_log_dirs()[0].is_online);
    node.write_quorum_state(b"{}").unwrap();
}

/// Retaining the metadata log between the last two snapshots lets a slightly lagging replica fetch from the log instead
/// of fetching the latest snapshot.
fn log_between_the_last_two_snapshots_is_retained(harness: &Harness) {
    let node = harness.start();
    open_metadata(&node, 100);
    let mut before = None;
    for end in [50, 90, 130, 170] {
        node.write_snapshot(at(end), 1, &snapshot(b"image")).unwrap();
        if let Some(before) = before.replace(end) {
            assert!(node.execute(DiskJob::TrimMetadata(at(before))).is_none());
            let kept = [before, end].map(|end| format!("{end:03}-0000000001.checkpoint"));
            assert_eq!(snapshots(harness), kept);
            let state = node.open(&open_request(LogId::METADATA, METADATA, config())).unwrap();
            assert_eq!((state.log_start_offset, state.log_end_offset), (at(before), at(200)));
            let records = node.load_records(LogId::METADATA, at(before), 1 << 20).unwrap();
            assert_eq!(bases(&records)[0], before);
        }
    }
    assert!(!harness.names("d0/__cluster_metadata-0").contains(&"00000000000000000000.log".to_owned()));
    drop(node);
    let node = harness.start();
    assert_eq!(node.scan().unwrap().snapshot.unwrap().0, at(170));
    let state = node.open(&open_request(LogId::METADATA, METADATA, config())).unwrap();
    assert_eq!((state.log_start_offset, state.log_end_offset), (at(130), at(200)));
}

fn compacted() -> LogConfig {
    let cleanup_policy = CleanupPolicy { delete: false, compact: true };
    LogConfig { cleanup_policy, min_cleanable_dirty_ratio_ppm: 0, ..config() }
}

/// A truncation must lower the cleaner checkpoint. Otherwise compaction would treat the records appended afterwards as
/// already clean.
fn records_appended_after_truncation_are_dirty(harness: &Harness) {
    let node = harness.start();
    open(&node, compacted());
    let clean = || {
        let job = whole_round(Timestamp::new(0));
        node.clean(&job).unwrap().cleaned.unwrap().first_dirty_offset.get()
    };
    let checkpoint = || {
        let file = harness.disk.open(&harness.root.join("d0/cleaner-offset-checkpoint"), FileMode::Read).unwrap();
        let mut text = vec![0; usize::try_from(file.len().unwrap()).unwrap()];
        file.read_exact_at(0, &mut text).unwrap();
        String::from_utf8(text).unwrap()
    };
    // All records have the same key.
    let end = fill(&node, 0, 60);
    node.update_high_watermark(LOG, at(end));
    let cleaned_to = clean();
    assert!(cleaned_to > 80);
    assert_eq!(checkpoint(), format!("0\n1\nt 0 {cleaned_to}\n"));
    let end = node.truncate(LOG, at(11)).unwrap().log_end_offset.get();
    assert!(end <= 11);
    assert_eq!(checkpoint(), format!("0\n1\nt 0 {end}\n"));
    let end = fill(&node, end, 60);
    node.update_high_watermark(LOG, at(end));
    let cleaned_to = clean();
    let records: i32 = headers(&read_all(&node, at(0)))
        .iter()
        .filter(|header| header.next_offset() <= at(cleaned_to))
        .map(|header| header.record_count)
        .sum();
    assert_eq!(records, 1, "only the latest record remains");
}

/// A truncation reports the log end offset, so it unblocks appends after a disk-full error just like reopening the log
/// does.
#[test]
fn truncation_resumes_appends_after_disk_full() {
    let disk = MemDisk::new(1);
    let node = Harness::on(&disk).start();
    open(&node, config());
    fill(&node, 0, 3);
    for truncate in [LogManager::truncate, LogManager::truncate_fully] {
        disk.set_faults(FaultPlan { capacity_bytes: Some(used(&disk)), ..FaultPlan::default() });
        let end = open(&node, config()).log_end_offset.get();
        assert_eq!(append(&node, vec![batch(end, &[1, 1])]).unwrap_err().kind, StorageErrorKind::Full);
        disk.set_faults(FaultPlan::default());
        assert_eq!(append(&node, vec![batch(end, &[1, 1])]).unwrap_err().kind, StorageErrorKind::Full);
        let end = truncate(&node, LOG, at(end)).unwrap().log_end_offset.get();
        append(&node, vec![batch(end, &[1, 1])]).unwrap();
    }
}
