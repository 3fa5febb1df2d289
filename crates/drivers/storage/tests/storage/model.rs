//! Compares a log with a simple model: a list of batches.

use std::path::Path;
use std::sync::Arc;

use ottla_protocol::ids::Timestamp;
use ottla_protocol::records::Compression;
use ottla_storage::{CrashKind, Disk, FaultPlan, LogManager, MemDisk};
use ottla_storage_api::log::{LogConfig, OffsetQuery, StorageError, StorageErrorKind};
use proptest::collection::vec;
use proptest::prelude::*;

use crate::support::*;

#[derive(Debug, Clone)]
enum Step {
    /// Each batch is given as a pair: the timestamp deltas of its records, and whether to compress it.
    Append(Vec<(Vec<i64>, bool)>),
    Flush,
    UpdateHighWatermark,
    /// The target is a percentage of the high watermark.
    AdvanceStart(i64),
    Retain {
        bytes: u64,
    },
    /// The target is a percentage of the log end offset, and may exceed 100.
    Truncate(i64),
    TruncateFully(i64),
    /// Disables `flush.messages`, so that appends bypass the journal.
    DisableFlushes,
    Housekeep,
    /// Limits the free disk space to `spare_bytes`.
    Fill {
        spare_bytes: u64,
    },
    Free,
    Stop,
    Kill,
    LosePower {
        reorders_dir_entries: bool,
    },
}

#[derive(Debug, Clone)]
struct Batch {
    base: i64,
    timestamps: Vec<i64>,
}

impl Batch {
    fn next(&self) -> i64 {
        self.base + i64::try_from(self.timestamps.len()).unwrap()
    }
}

#[derive(Debug, Default)]
struct Model {
    batches: Vec<Batch>,
    start: i64,
    flushed: i64,
    high_watermark: i64,
    clock: i64,
    /// The offset at which the log started again after it was last emptied.
    reset_offset: i64,
}

impl Model {
    fn end(&self) -> i64 {
        self.batches.last().map_or(0, Batch::next).max(self.reset_offset)
    }

    fn visible(&self) -> impl Iterator<Item = &Batch> {
        self.batches.iter().filter(|batch| batch.next() > self.start)
    }

    fn truncate(&mut self, to: i64) {
        if to < self.start {
            return self.truncate_fully(to);
        }
        self.batches.retain(|batch| batch.next() <= to);
        if self.end() < self.start {
            return self.truncate_fully(self.start);
        }
        self.flushed = self.flushed.min(self.end());
        self.high_watermark = self.high_watermark.min(self.end());
    }

    fn truncate_fully(&mut self, at: i64) {
        self.batches.clear();
        self.start = at;
        self.flushed = at;
        self.high_watermark = at;
        self.reset_offset = at;
    }
}

fn steps() -> impl Strategy<Value = Vec<Step>> {
    let batch = (vec(-50..100i64, 1..4), any::<bool>());
    let step = prop_oneof![
        12 => vec(batch, 1..6).prop_map(Step::Append),
        3 => Just(Step::Flush),
        2 => Just(Step::UpdateHighWatermark),
        1 => (0..=100i64).prop_map(Step::AdvanceStart),
        1 => (0..4000u64).prop_map(|bytes| Step::Retain { bytes }),
        1 => (0..=110i64).prop_map(Step::Truncate),
        1 => (0..=110i64).prop_map(Step::TruncateFully),
        1 => Just(Step::DisableFlushes),
        2 => Just(Step::Housekeep),
        1 => (0..3000u64).prop_map(|spare_bytes| Step::Fill { spare_bytes }),
        1 => Just(Step::Free),
        1 => Just(Step::Stop),
        1 => Just(Step::Kill),
        1 => any::<bool>().prop_map(|reorders_dir_entries| Step::LosePower { reorders_dir_entries }),
    ];
    vec(step, 1..60)
}

fn settings() -> LogConfig {
    LogConfig { retention_ms: None, ..config() }
}

struct Simulation {
    disk: MemDisk,
    node: Option<LogManager>,
    is_full: bool,
    model: Model,
}

impl Simulation {
    fn node(&self) -> &LogManager {
        self.node.as_ref().unwrap()
    }

    fn apply(&mut self, step: &Step) {
        let end = self.model.end();
        match step {
            Step::Append(batches) => self.append(batches),
            Step::Flush => {
                assert_eq!(self.node().flush(LOG, at(end)).unwrap().up_to, at(end));
                self.model.flushed = end;
            }
            Step::UpdateHighWatermark => {
                self.node().update_high_watermark(LOG, at(end));
                self.model.high_watermark = end;
            }
            Step::AdvanceStart(percent) => {
                let to = (self.model.high_watermark * percent / 100).max(self.model.start);
                let advanced = self.node().advance_log_start(LOG, at(to));
                if let Some(start) = self.unless_full(advanced) {
                    assert_eq!(start, at(to));
                    self.model.start = to;
                }
            }
            Step::Truncate(percent) | Step::TruncateFully(percent) => {
                let to = end * percent / 100;
                let is_full_truncation = matches!(step, Step::TruncateFully(_));
                let truncation = if is_full_truncation { LogManager::truncate_fully } else { LogManager::truncate };
                let truncation = truncation(self.node(), LOG, at(to));
                let is_truncated = self.unless_full(truncation).is_some();
                let state = open(self.node(), settings());
                match (is_truncated, is_full_truncation) {
                    (true, true) => self.model.truncate_fully(to),
                    (true, false) => self.model.truncate(to),
                    // The truncation failed. It either changed nothing or removed all records.
                    (false, _) if state.log_end_offset == at(end) => {}
                    (false, _) => self.model.truncate(self.model.start),
                }
                let start = self.model.start;
                let end = self.model.end();
                assert_eq!((state.log_start_offset, state.log_end_offset), (at(start), at(end)));
            }
            Step::DisableFlushes => {
                self.node().configure(LOG, Arc::new(LogConfig { flush_messages: None, ..settings() }));
            }
            Step::Retain { bytes } => {
                self.node().configure(LOG, Arc::new(LogConfig { retention_bytes: Some(*bytes), ..settings() }));
                let retained = self.node().apply_retention(LOG, Timestamp::new(self.model.clock));
                for removed in self.unless_full(retained).unwrap_or_default() {
                    assert!(removed.log_start_offset >= at(self.model.start) && removed.segments > 0);
                    assert!(removed.log_start_offset <= at(self.model.high_watermark).max(at(self.model.start)));
                    self.model.start = removed.log_start_offset.get();
                }
            }
            Step::Housekeep => {
                self.model.clock += 61_000;
                for error in self.node().run_housekeeping(Timestamp::new(self.model.clock)) {
                    self.unless_full::<()>(Err(error));
                }
            }
            Step::Fill { spare_bytes } => {
                self.disk.set_faults(FaultPlan::default());
                let space = self.disk.space(Path::new("/data")).unwrap();
                let used = space.total_bytes - space.usable_bytes;
                self.disk.set_faults(FaultPlan { capacity_bytes: Some(used + spare_bytes), ..FaultPlan::default() });
                self.is_full = true;
            }
            Step::Free => self.free(),
            Step::Stop => {
                let stopped = self.node().stop(1);
                let stopped = self.unless_full(stopped);
                self.node = None;
                self.free();
                self.reopen(end);
                if stopped.is_some() {
                    self.model.flushed = end;
                }
            }
            Step::Kill => {
                self.node = None;
                self.disk = self.disk.crash(CrashKind::Process);
                self.is_full = false;
                self.reopen(end);
            }
            Step::LosePower { reorders_dir_entries } => {
                self.node = None;
                self.disk = self.disk.crash(CrashKind::Power { reorders_dir_entries: *reorders_dir_entries });
                self.is_full = false;
                self.reopen(self.model.flushed);
            }
        }
        self.check();
    }

    fn free(&mut self) {
        self.disk.set_faults(FaultPlan::default());
        self.is_full = false;
    }

    /// Returns a job's result, or `None` if it failed on a full disk. Panics on any other error.
    fn unless_full<T>(&self, result: Result<T, StorageError>) -> Option<T> {
        result.map_err(|error| assert!(self.is_full && error.kind == StorageErrorKind::Full, "{error}")).ok()
    }

    fn append(&mut self, batches: &[(Vec<i64>, bool)]) {
        let mut pending = Vec::new();
        let before = self.model.batches.len();
        for (steps, is_compressed) in batches {
            let base = self.model.end();
            let mut last = self.model.batches.last().map_or(1000, |batch| batch.timestamps[batch.timestamps.len() - 1]);
            let timestamps: Vec<_> = steps
                .iter()
                .map(|step| {
                    last = (last + step).max(1);
                    last
                })
                .collect();
            pending.push(if *is_compressed {
                compressed(base, &timestamps, Compression::Lz4)
            } else {
                batch(base, &timestamps)
            });
            self.model.batches.push(Batch { base, timestamps });
        }
        let appended = append(self.node(), pending);
        if self.unless_full(appended.as_ref().map_err(Clone::clone)).is_none() {
            self.model.batches.truncate(before);
        }
        let end =
            appended.map_or_else(|_| open(self.node(), settings()).log_end_offset, |report| report.log_end_offset);
        assert_eq!(end, at(self.model.end()));
    }

    /// Reopens the log. Everything below `floor` must survive, and later batches may survive.
    fn reopen(&mut self, floor: i64) {
        let node = Harness::on(&self.disk).journaled_if(floor % 2 == 1).start();
        let state = open(&node, settings());
        let end = state.log_end_offset.get();
        assert_eq!(state.lost_below, None);
        assert!(end >= floor && end <= self.model.end(), "{end} is not within [{floor}, {}]", self.model.end());
        self.model.batches.retain(|batch| batch.next() <= end);
        let start = state.log_start_offset.get();
        if self.model.end() != end {
            // Everything above the log start offset was lost, so the log restarts there, even in the middle of a former
            // batch.
            assert_eq!(start, end, "the log ends inside a batch");
            self.model.reset_offset = end;
        }
        assert!(start == self.model.start, "the start was {} and is {start}", self.model.start);
        self.model.high_watermark = state.high_watermark.get();
        self.node = Some(node);
    }

    fn check(&self) {
        let model = &self.model;
        let node = self.node();
        let expected: Vec<_> = model.visible().map(|batch| batch.base).collect();
        assert_eq!(all(node, model.start), expected);
        let records: Vec<_> = model
            .visible()
            .flat_map(|batch| (batch.base..).zip(batch.timestamps.iter().copied()))
            .filter(|(offset, _)| *offset >= model.start)
            .collect();
        let upper = at(model.end());
        for target in records.iter().map(|(_, timestamp)| *timestamp).step_by(7) {
            let found = find_offset(node, OffsetQuery::AtOrAfter(Timestamp::new(target)), upper).unwrap();
            let expected = records.iter().find(|(_, timestamp)| *timestamp >= target);
            assert_eq!(found.map(|found| (found.offset.get(), found.timestamp.get())).as_ref(), expected);
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn log_matches_a_list_of_batches_across_crashes(seed in any::<u64>(), steps in steps()) {
        let disk = MemDisk::new(seed);
        let node = Harness::on(&disk).journaled_if(seed % 2 == 1).start();
        open(&node, settings());
        let mut sim = Simulation { disk, node: Some(node), is_full: false, model: Model::default() };
        for step in &steps {
            sim.apply(step);
        }
    }
}
