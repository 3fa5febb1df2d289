//! Compares a log with a record-level model under random operations and crashes.

mod truncation;

use std::sync::Arc;

use bytes::Bytes;
use ottla_protocol::ids::{Offset, ProducerEpoch, ProducerId, Sequence, Timestamp};
use ottla_protocol::records::{BatchView, Compression, ProducerBatch, patch, rebuild_batch};
use ottla_storage::{CrashKind, Disk, FaultPlan, LogManager, MemDisk};
use ottla_storage_api::log::{
    CleanupPolicy, EpochCache, LogConfig, LogRead, LogState, OffsetQuery, PendingBatch, ProducerTable, StorageError,
    StorageErrorKind, TimestampAndOffset, Verification,
};
use proptest::prelude::*;
use proptest::test_runner::TestCaseError;

use crate::support::*;

#[derive(Debug, Clone)]
enum Op {
    Append(Vec<Spec>),
    NextEpoch,
    Flush,
    Housekeep,
    /// Limits the free disk space to this many bytes.
    Fill(u16),
    Free,
    HighWatermark(u8),
    Read {
        from: u8,
        upper: u8,
        max_bytes: u32,
        at_least_one: bool,
    },
    Search(i64),
    MaxTimestamp,
    AdvanceStart(u8),
    RetainBytes(u16),
    Truncation(Truncation),
    /// A truncation that crashes at its nth disk mutation, where n is the `u8`.
    InterruptedTruncation(Truncation, u8, CrashKind),
    Restart,
    Crash(CrashKind),
}

/// A truncation to perform. Its `u8` is scaled to a target offset between slightly below the log start offset and
/// slightly above the log end offset.
#[derive(Debug, Clone, Copy)]
enum Truncation {
    Truncate(u8),
    TruncateFully(u8),
}

#[derive(Debug, Clone)]
struct Spec {
    timestamps: Vec<i64>,
    value_bytes: usize,
    codec: Compression,
    producer: Option<i64>,
}

fn spec() -> impl Strategy<Value = Spec> {
    let codec = prop_oneof![3 => Just(Compression::None), 1 => Just(Compression::Lz4), 1 => Just(Compression::Zstd)];
    let parts = (prop::collection::vec(0i64..500, 1..4), 0usize..300, codec, prop::option::of(1i64..4));
    parts.prop_map(|(timestamps, value_bytes, codec, producer)| Spec { timestamps, value_bytes, codec, producer })
}

fn op() -> impl Strategy<Value = Op> {
    let power = any::<bool>().prop_map(|reorders_dir_entries| CrashKind::Power { reorders_dir_entries });
    let kind = prop_oneof![1 => Just(CrashKind::Process), 2 => power.clone()];
    let truncation = prop_oneof![3 => any::<u8>().prop_map(Truncation::Truncate), 1 => any::<u8>().prop_map(Truncation::TruncateFully)];
    prop_oneof![
        10 => prop::collection::vec(spec(), 1..6).prop_map(Op::Append),
        1 => Just(Op::NextEpoch),
        2 => Just(Op::Flush),
        2 => Just(Op::Housekeep),
        1 => (0u16..3000).prop_map(Op::Fill),
        1 => Just(Op::Free),
        3 => any::<u8>().prop_map(Op::HighWatermark),
        4 => (any::<u8>(), any::<u8>(), 0u32..3000, any::<bool>())
            .prop_map(|(from, upper, max_bytes, at_least_one)| Op::Read { from, upper, max_bytes, at_least_one }),
        3 => (0i64..520).prop_map(Op::Search),
        2 => Just(Op::MaxTimestamp),
        1 => any::<u8>().prop_map(Op::AdvanceStart),
        1 => any::<u16>().prop_map(Op::RetainBytes),
        2 => truncation.clone().prop_map(Op::Truncation),
        1 => (truncation, 0u8..40, kind).prop_map(|(truncation, changes, kind)| Op::InterruptedTruncation(truncation, changes, kind)),
        1 => Just(Op::Restart),
        1 => Just(Op::Crash(CrashKind::Process)),
        2 => power.prop_map(Op::Crash),
    ]
}

/// A batch as the log must store it.
#[derive(Debug, Clone)]
struct Stored {
    pending: PendingBatch,
    bytes: Bytes,
    timestamps: Vec<i64>,
}

impl Stored {
    fn base(&self) -> Offset {
        self.pending.base_offset
    }

    fn next(&self) -> Offset {
        Offset::new(self.base().get() + i64::from(self.pending.summary.offset_count))
    }
}

struct Model {
    harness: Harness,
    manager: Option<LogManager>,
    config: LogConfig,
    /// All appended batches that were not lost, including those below the log start offset.
    batches: Vec<Stored>,
    start: Offset,
    /// The log start offset that must survive a power loss. Retention may have advanced `start` beyond it, but a power
    /// loss can undo those segment deletions.
    acked_start: Offset,
    flushed: Offset,
    high_watermark: Offset,
    /// An upper bound for the checkpointed high watermark. It can exceed the log end offset after a power loss.
    checkpointed: Offset,
    epoch: i32,
    is_full: bool,
}

type Outcome = Result<(), TestCaseError>;

impl Model {
    fn new(seed: u64) -> Self {
        let harness = Harness::on(&MemDisk::new(seed)).journaled_if(seed % 2 == 1);
        let manager = harness.start();
        let cleanup_policy = CleanupPolicy { delete: true, compact: seed % 8 >= 6 };
        let config = LogConfig { cleanup_policy, ..small_config() };
        open(&manager, config.clone());
        let zero = Offset::ZERO;
        let start = zero;
        let flushed = zero;
        let high_watermark = zero;
        Self {
            harness,
            manager: Some(manager),
            config,
            batches: Vec::new(),
            start,
            acked_start: zero,
            flushed,
            high_watermark,
            checkpointed: zero,
            epoch: 0,
            is_full: false,
        }
    }

    fn manager(&self) -> &LogManager {
        self.manager.as_ref().unwrap()
    }

    fn end(&self) -> Offset {
        self.batches.last().map_or(self.start, Stored::next)
    }

    /// Maps `at` to an offset between the log start offset and one past the log end offset.
    fn pick(&self, at: u8) -> Offset {
        let span = self.end().get() - self.start.get() + 1;
        Offset::new(self.start.get() + i64::from(at) * span / 255)
    }

    fn table(&self) -> ProducerTable {
        let mut table = ProducerTable::default();
        for stored in &self.batches {
            table.apply(&stored.pending.summary, stored.base());
        }
        table
    }

    fn live_batches(&self) -> impl Iterator<Item = &Stored> {
        self.batches.iter().filter(|stored| stored.next() > self.start)
    }

    fn records(&self) -> impl Iterator<Item = TimestampAndOffset> {
        let start = self.start;
        let each = |stored: &Stored| {
            let base = stored.base().get();
            let leader_epoch = stored.pending.leader_epoch;
            let found = (0i64..).zip(stored.timestamps.clone()).map(move |(delta, timestamp)| TimestampAndOffset {
                offset: Offset::new(base + delta),
                timestamp: Timestamp::new(timestamp),
                leader_epoch,
            });
            found.collect::<Vec<_>>()
        };
        self.live_batches().flat_map(each).filter(move |found| found.offset >= start)
    }

    fn run(&mut self, op: &Op) -> Outcome {
        match op {
            Op::Append(specs) => self.append(specs)?,
            Op::NextEpoch => self.epoch += 1,
            Op::Flush => {
                let report = self.manager().flush(LOG, self.end()).unwrap();
                prop_assert_eq!(report.up_to, self.end());
                self.flushed = self.end();
            }
            Op::Housekeep => {
                // The first run sets the deletion deadlines, and the second run deletes the files.
                for now in [i64::MAX / 2, i64::MAX] {
                    for error in self.manager().run_housekeeping(Timestamp::new(now)) {
                        self.unless_full::<()>(Err(error))?;
                    }
                }

                // A power loss can leave a new log without its topic id. Housekeeping then watches that stray.
                let has_strays = self.manager().stray_usage().iter().any(|usage| usage.count > 0);
                prop_assert!(self.is_full || has_strays || !self.manager().needs_housekeeping());
                self.erase_deleted_records()?;
            }
            Op::Fill(spare_bytes) => {
                self.free();
                let disk = self.harness.memory.as_ref().unwrap();
                let space = disk.space(&self.harness.root).unwrap();
                let capacity = space.total_bytes - space.usable_bytes + u64::from(*spare_bytes);
                disk.set_faults(FaultPlan { capacity_bytes: Some(capacity), ..FaultPlan::default() });
                self.is_full = true;
            }
            Op::Free => self.free(),
            Op::HighWatermark(at) => {
                self.high_watermark = self.high_watermark.max(self.pick(*at)).min(self.end());
                self.checkpointed = self.checkpointed.max(self.high_watermark);
                self.manager().update_high_watermark(LOG, self.high_watermark);
            }
            Op::Read { from, upper, max_bytes, at_least_one } => {
                self.read(self.pick(*from), self.pick(*upper), *max_bytes, *at_least_one)?;
            }
            Op::Search(timestamp) => {
                let query = OffsetQuery::AtOrAfter(Timestamp::new(*timestamp));
                let found = find_offset(self.manager(), query, self.end()).unwrap();
                let expected = self.records().find(|record| record.timestamp.get() >= *timestamp);
                prop_assert_eq!(found, expected);
            }
            Op::MaxTimestamp => {
                let found = find_offset(self.manager(), OffsetQuery::MaxTimestamp, self.end()).unwrap();
                let newest = self.records().map(|record| record.timestamp).max();
                let expected = self.records().find(|record| Some(record.timestamp) == newest);
                prop_assert_eq!(found, expected);
            }
            Op::AdvanceStart(at) => {
                let to = self.pick(*at).min(self.high_watermark).max(self.start);
                let advanced = self.manager().advance_log_start(LOG, to);
                if let Some(start) = self.unless_full(advanced)? {
                    prop_assert_eq!(start, to);
                    self.start = to;
                    self.acked_start = to;
                }
            }
            Op::RetainBytes(bytes) => self.retain(u64::from(*bytes) / 8)?,
            Op::Truncation(truncation) => self.truncate(*truncation)?,
            Op::InterruptedTruncation(truncation, changes, kind) => {
                self.truncate_and_crash(*truncation, *changes, *kind)?
            }
            Op::Restart => {
                let stopped = self.manager.take().unwrap().stop(7);
                let stopped = self.unless_full(stopped)?;
                self.free();
                self.reopen(if stopped.is_some() { None } else { Some(CrashKind::Process) })?;
            }
            Op::Crash(kind) => {
                let after_crash = self.harness.memory.as_ref().unwrap().crash(*kind);
                self.manager = None;
                self.is_full = false;
                self.harness = Harness::on(&after_crash);
                self.reopen(Some(*kind))?;
            }
        }
        Ok(())
    }

    /// Removes the deleted records from the batch around the log start offset. A full disk may have prevented that.
    fn erase_deleted_records(&mut self) -> Outcome {
        let start = self.start;
        let Some(index) = self.batches.iter().position(|it| it.base() < start && start < it.next()) else {
            return Ok(());
        };

        let batch = BatchView::parse(&self.batches[index].bytes).unwrap();
        let body = batch.decompressed(u64::MAX).unwrap();
        let cut = rebuild_batch(batch.header(), &body, None, &mut |record| {
            (record.offset >= start).then(|| record.value.map(Into::into))
        });

        let found = self.manager().load_records(LOG, start, 1).unwrap();
        prop_assert!(found == cut.unwrap() || (self.is_full && found == batch.bytes()));
        self.batches[index].bytes = found;
        Ok(())
    }

    /// An interrupted truncation can move the log start offset back below such a batch.
    fn is_cut(&self, base: Offset) -> bool {
        self.batches.iter().filter(|it| it.base() == base).any(|it| {
            let records = BatchView::parse(&it.bytes).unwrap().header().record_count;
            i64::from(records) < it.next().get() - base.get()
        })
    }

    fn free(&mut self) {
        self.harness.memory.as_ref().unwrap().set_faults(FaultPlan::default());
        self.is_full = false;
    }

    /// Returns a job's result, or `None` if it failed on a full disk. Any other error fails the test.
    fn unless_full<T>(&self, result: Result<T, StorageError>) -> Result<Option<T>, TestCaseError> {
        match result {
            Ok(done) => Ok(Some(done)),
            Err(error) => {
                prop_assert!(self.is_full && error.kind == StorageErrorKind::Full, "{}", error);
                Ok(None)
            }
        }
    }

    fn append(&mut self, specs: &[Spec]) -> Outcome {
        let mut write_batches = Vec::new();
        let end = self.end();
        let from = self.batches.len();
        for spec in specs {
            let producer = spec.producer.map(|id| {
                let id = ProducerId::new(id);
                let base_sequence = self.table().get(id).map_or(Sequence::new(0), |state| state.next_sequence());
                ProducerBatch { id, epoch: ProducerEpoch::new(0), base_sequence: Some(base_sequence) }
            });
            let content = Content {
                timestamps: spec.timestamps.clone(),
                value_bytes: spec.value_bytes,
                codec: spec.codec,
                producer,
            };
            let pending = content.batch(self.end(), self.epoch);
            let mut bytes = pending.bytes.to_vec();
            patch(&mut bytes, pending.base_offset, pending.leader_epoch).unwrap();
            let stored = Stored { pending, bytes: bytes.into(), timestamps: spec.timestamps.clone() };
            write_batches.push(stored.pending.clone());
            self.batches.push(stored);
        }
        let written = append_to(self.manager(), LOG, write_batches);
        let Some(report) = self.unless_full(written)? else {
            self.batches.truncate(from);
            let state = open(self.manager(), self.config.clone());
            prop_assert_eq!(state.log_end_offset, end);
            return self.compare(&state, false);
        };
        prop_assert_eq!((report.base_offset, report.log_end_offset), (end, self.end()));
        let size_bytes: usize = self.batches.iter().skip(from).map(|stored| stored.bytes.len()).sum();
        prop_assert_eq!(report.size_bytes, size_bytes as u64);
        Ok(())
    }

    fn read(&self, from: Offset, upper: Offset, max_bytes: u32, at_least_one: bool) -> Outcome {
        let read = LogRead {
            log: LOG,
            from,
            upper,
            max_bytes,
            at_least_one,
            with_aborted: true,
            verification: Verification::Required,
        };
        let found = self.manager().read(&read).unwrap();
        let bytes = bytes(&found.records);
        let candidates = || self.live_batches().filter(|stored| stored.next() > from && stored.base() < upper);
        let first = candidates().next();
        let is_due = |stored: &Stored| from < upper && (at_least_one || stored.bytes.len() <= max_bytes as usize);
        prop_assert_eq!(!bytes.is_empty(), first.is_some_and(is_due));
        let count = headers(&bytes).len();
        let expected: Vec<u8> = candidates().take(count).flat_map(|stored| stored.bytes.to_vec()).collect();
        prop_assert_eq!(&bytes[..], &expected[..]);
        prop_assert!(count <= 1 || bytes.len() <= max_bytes as usize);
        let next = candidates().take(count).last().map_or(from, Stored::next);
        prop_assert_eq!(found.next_offset, next);
        Ok(())
    }

    fn retain(&mut self, bytes: u64) -> Outcome {
        let config = LogConfig { retention_bytes: Some(bytes), ..self.config.clone() };
        self.manager().configure(LOG, Arc::new(config));
        let passes = self.manager().apply_retention(LOG, Timestamp::new(1_000_000));
        let passes = self.unless_full(passes)?.unwrap_or_default();
        self.manager().configure(LOG, Arc::new(self.config.clone()));
        if let Some(last) = passes.last() {
            prop_assert!(last.log_start_offset >= self.start);
            prop_assert!(last.log_start_offset <= self.high_watermark);
            self.start = last.log_start_offset;
        }
        Ok(())
    }

    /// Reopens the log after a clean shutdown or a crash, and compares it with the model.
    fn reopen(&mut self, crash: Option<CrashKind>) -> Outcome {
        // Vary the setting, because an operator can turn the journal on or off at any restart.
        let is_journaled = self.batches.len() % 2 == 1;
        let manager = Harness::on(self.harness.memory.as_ref().unwrap()).journaled_if(is_journaled).start();
        let state = open(&manager, self.config.clone());
        self.manager = Some(manager);
        if crash.is_none_or(|kind| kind == CrashKind::Process) {
            prop_assert_eq!(state.log_start_offset, self.start);
            prop_assert_eq!(state.log_end_offset, self.end());
            prop_assert_eq!(state.truncated_bytes, 0);
        }
        prop_assert!(state.log_start_offset >= self.acked_start && state.log_start_offset <= self.start);
        let removed_to = self.start;
        let is_restored = state.log_start_offset < self.start;
        prop_assert!(state.log_end_offset >= self.flushed.max(removed_to), "{:?} lost flushed data", state);
        self.start = state.log_start_offset;
        self.batches.retain(|stored| stored.next() <= state.log_end_offset);
        prop_assert_eq!(state.log_end_offset, self.end().max(self.start), "the log ends inside a batch");
        prop_assert!(state.recovery_point <= state.log_end_offset);
        prop_assert_eq!(state.lost_below, None);
        prop_assert!(
            state.high_watermark <= self.checkpointed.max(self.start),
            "{:?} has a high watermark above any that was set",
            state
        );
        self.high_watermark = state.high_watermark;
        self.clear_if_below_start();
        self.flushed = if crash.is_none() { self.end() } else { self.flushed.min(self.end()) };
        self.compare(&state, is_restored)
    }

    /// Empties the model if it ends below its log start offset, because recovery then restarts the log at that offset.
    fn clear_if_below_start(&mut self) {
        if self.end() < self.start {
            self.batches.clear();
        }
    }

    fn compare(&self, state: &LogState, is_restored: bool) -> Outcome {
        let all = read_all(self.manager(), self.start);
        let expected: Vec<u8> = self.live_batches().flat_map(|stored| stored.bytes.to_vec()).collect();
        prop_assert_eq!(&all[..], &expected[..]);
        let table = self.table();
        let found = state.derived.producers();
        for stored in self.live_batches() {
            let Some(producer) = stored.pending.summary.producer else { continue };
            prop_assert!(found.get(producer.id).is_some(), "{:?} is missing from the producer state", producer);
        }
        for (id, found) in found.iter() {
            let Some(expected) = table.get(id) else { panic!("producer {id} has no batches in the model: {found:?}") };
            let last = |state: &ottla_storage_api::log::ProducerState| {
                let batch = state.batches.last();
                let position = batch.map(|it| (it.last_sequence, it.last_offset, it.offset_delta));

                // The largest timestamp of a batch may have been that of an erased record.
                let whole_batch = batch.filter(|it| it.base_offset() >= self.start && !self.is_cut(it.base_offset()));
                let timestamps = whole_batch.map(|it| (state.last_timestamp, it.timestamp));
                (state.epoch, position, timestamps, state.current_txn_first_offset)
            };
            prop_assert_eq!(last(found), last(expected));
        }
        if is_restored || self.live_batches().next().is_none() {
            // Skip the epoch comparison. The crash may have undone an advance of the log start offset without restoring
            // the epochs that the advance removed.
            return Ok(());
        }
        let assigned = self.batches.iter().map(|stored| (stored.pending.leader_epoch, stored.base()));
        let mut epochs = EpochCache::from_entries(assigned);
        // A log that was empty keeps the epoch of its last deleted record, also once it has new records.
        let found = state.derived.epochs();
        let keeps_deleted = found.entries().first().is_some_and(|(_, first)| first.next() == self.start);
        epochs.truncate_start(Offset::new(self.start.get() - i64::from(keeps_deleted)));
        prop_assert_eq!(found, epochs);
        Ok(())
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 300, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn log_matches_the_model(seed in any::<u64>(), ops in prop::collection::vec(op(), 1..60)) {
        let mut model = Model::new(seed);
        for op in &ops {
            model.run(op)?;
        }
        model.run(&Op::Crash(CrashKind::Process))?;
        model.run(&Op::Restart)?;
    }
}

fn plain(timestamps: &[i64], value_bytes: usize) -> Spec {
    Spec { timestamps: timestamps.to_vec(), value_bytes, codec: Compression::None, producer: None }
}

const fn power(reorders_dir_entries: bool) -> Op {
    Op::Crash(CrashKind::Power { reorders_dir_entries })
}

/// Runs the operations with many seeds, each of which loses different data in a power loss.
fn run_for_many_seeds(first: u64, ops: &[Op]) {
    for seed in first..first + 2000 {
        let mut model = Model::new(seed);
        for op in ops {
            model.run(op).unwrap_or_else(|error| panic!("seed {seed}: {error}"));
        }
    }
}

#[test]
fn emptied_log_keeps_the_epoch_of_its_last_deleted_record_after_an_append() {
    let mut model = Model::new(0);
    let append = || Op::Append(vec![plain(&[0], 0), plain(&[0], 0)]);
    let truncate = Op::Truncation(Truncation::Truncate(128));
    for op in [append(), Op::HighWatermark(255), Op::RetainBytes(0), Op::NextEpoch, append(), truncate] {
        model.run(&op).unwrap();
    }
    let epochs = open(model.manager(), model.config.clone()).derived.epochs();
    assert_eq!(Vec::from_iter(epochs.entries().iter().map(|(epoch, at)| (epoch.get(), at.get()))), [(0, 1), (1, 2)]);
}

/// Regression test: recovery truncated an index to zero length, but the truncation was never synced.
#[test]
fn emptied_index_stays_empty_after_power_loss() {
    run_for_many_seeds(
        0,
        &[
            Op::Append(vec![plain(&[0], 0)]),
            Op::Append(vec![plain(&[0], 81)]),
            Op::Append(vec![
                plain(&[0], 114),
                plain(&[232, 0], 17),
                plain(&[0; 3], 156),
                plain(&[0; 2], 36),
                plain(&[0; 2], 110),
            ]),
            power(false),
            Op::Append(vec![plain(&[0; 3], 95)]),
            Op::Restart,
            Op::HighWatermark(64),
            Op::AdvanceStart(64),
            Op::Crash(CrashKind::Process),
            Op::Append(vec![plain(&[0, 64], 274), plain(&[0, 0], 147)]),
            power(false),
        ],
    );
}

/// Regression test: a segment with a truncated index ended exactly at the recovery point. Recovery trusted the index,
/// although the truncation was never synced.
#[test]
fn index_of_segment_ending_at_the_recovery_point_is_durable() {
    run_for_many_seeds(
        9_217_016_159_789_222_000,
        &[
            Op::Append(vec![plain(&[0; 3], 137), plain(&[0; 2], 212)]),
            Op::Restart,
            Op::Housekeep,
            Op::Append(vec![plain(&[0], 0), plain(&[0; 2], 282)]),
            power(true),
            Op::Append(vec![plain(&[1], 0)]),
            Op::Append(vec![plain(&[0; 2], 216), plain(&[0, 0, 64], 89), plain(&[247, 0], 29)]),
            power(true),
            Op::Append(vec![plain(&[0; 2], 210)]),
            power(false),
            Op::MaxTimestamp,
        ],
    );
}

/// Regression test: after a roll that directly followed a flush, the next flush skipped the files written by the roll.
#[test]
fn next_flush_persists_the_producer_snapshot_written_by_a_roll() {
    let by_producer = |value_bytes| Spec { producer: Some(1), ..plain(&[0], value_bytes) };
    run_for_many_seeds(
        324_059_328_916_941_000,
        &[
            Op::Append(vec![by_producer(0)]),
            Op::Restart,
            Op::Append(vec![plain(&[0, 0], 107), plain(&[0, 0], 281)]),
            Op::Append(vec![plain(&[0], 290)]),
            Op::Append(vec![by_producer(0), plain(&[0, 0], 247)]),
            Op::Append(vec![plain(&[0], 0)]),
            Op::Flush,
            Op::Append(vec![plain(&[0, 0], 141)]),
            Op::Append(vec![plain(&[0], 0)]),
            Op::HighWatermark(201),
            Op::AdvanceStart(201),
            power(false),
        ],
    );
}

/// Regression test: truncated records reappeared. The records and the journal entry that invalidated them were in the
/// same journal area, and a power loss destroyed only the end of that area.
#[test]
fn truncated_records_stay_invalid_while_their_journal_area_is_reused() {
    let lz4 = |timestamps: &[i64], value_bytes| Spec { codec: Compression::Lz4, ..plain(timestamps, value_bytes) };
    run_for_many_seeds(
        14_754_793_577_355_780_041,
        &[
            Op::Append(vec![plain(&[0], 0), plain(&[0], 0)]),
            Op::Append(vec![lz4(&[0; 3], 0), plain(&[0; 2], 57), lz4(&[0, 0, 64], 58)]),
            Op::Truncation(Truncation::Truncate(148)),
            Op::Append(vec![plain(&[0; 2], 250), plain(&[0; 2], 128)]),
            Op::Append(vec![plain(&[0; 3], 125)]),
            Op::Append(vec![plain(&[0; 3], 275)]),
            power(false),
        ],
    );
}

/// Regression test: the log start offset advanced to a segment that was rolled right after a flush. That segment's
/// snapshot was the only copy of the earlier producers' state, and it was not durable.
#[test]
fn producer_state_is_durable_when_the_log_start_offset_advances() {
    let by_producer = |value_bytes| Spec { producer: Some(1), ..plain(&[0; 2], value_bytes) };
    run_for_many_seeds(
        3_380_875_999_746_440_807,
        &[
            Op::Append(vec![by_producer(0)]),
            Op::Restart,
            Op::Append(vec![by_producer(300)]),
            Op::Flush,
            Op::HighWatermark(255),
            Op::Append(vec![plain(&[0], 400)]),
            Op::AdvanceStart(210),
            Op::Append(vec![plain(&[0; 2], 95)]),
            power(false),
        ],
    );
}

/// Regression test: the log start offset advanced to the log end offset, and the log then rolled there. The snapshot
/// written by that roll must be durable, because it is the only copy of the earlier producers' state.
#[test]
fn producer_state_is_durable_when_rolling_at_the_log_start_offset() {
    let by_producer = |value_bytes| Spec { producer: Some(1), ..plain(&[0; 2], value_bytes) };
    run_for_many_seeds(
        2_509_290_944_098_400_095,
        &[
            Op::Append(vec![by_producer(0)]),
            Op::Restart,
            Op::Append(vec![by_producer(300)]),
            Op::HighWatermark(255),
            Op::AdvanceStart(255),
            Op::Append(vec![plain(&[0], 400)]),
            power(false),
        ],
    );
}
