//! Truncation operations of the model.

use ottla_protocol::ids::Offset;
use ottla_storage::{CrashKind, FaultPlan};
use ottla_storage_api::log::{LogState, StorageError, StorageErrorKind};
use proptest::prelude::*;

use super::{Model, Op, Outcome, Spec, Stored, Truncation, plain};
use crate::support::*;

/// How far outside the log a truncation target may be, in offsets.
const MARGIN: i64 = 8;

/// The log start offset and the batches of a log.
type Content = (Offset, Vec<Stored>);

impl Model {
    pub(super) fn truncate(&mut self, truncation: Truncation) -> Outcome {
        let after = self.after(truncation);
        let result = self.execute(truncation);
        if let Some(state) = self.unless_full(result)? {
            self.apply_truncation(after);
            return self.check_truncated(&state);
        }
        let rejected = append_to(self.manager(), LOG, vec![batch(self.end().get(), &[1])]).unwrap_err();
        prop_assert_eq!(rejected.kind, StorageErrorKind::Full);
        let state = open(self.manager(), self.config.clone());
        if state.log_end_offset != self.end() {
            prop_assert!(
                matches!(truncation, Truncation::TruncateFully(_)),
                "a failed truncation changed the log: {:?}",
                state
            );
            self.apply_truncation(self.truncated(self.start));
        }
        self.check_truncated(&state)
    }

    /// Crashes during or shortly after a truncation.
    pub(super) fn truncate_and_crash(&mut self, truncation: Truncation, changes: u8, kind: CrashKind) -> Outcome {
        let disk = self.harness.memory.clone().unwrap();
        self.free();
        disk.set_faults(FaultPlan { stop_after: Some(u64::from(changes)), ..FaultPlan::default() });
        let after = self.after(truncation);
        let is_done = self.execute(truncation).is_ok();
        self.manager = None;
        let after_crash = disk.crash(kind);
        self.harness = Harness::on(&after_crash);
        if is_done {
            self.apply_truncation(after);
            return self.reopen(Some(kind));
        }
        let manager = self.harness.start();
        let state = open(&manager, self.config.clone());
        self.manager = Some(manager);
        prop_assert_eq!(state.lost_below, None);
        let is_reset = (after.0, after.0) == (state.log_start_offset, state.log_end_offset);
        if !is_reset {
            // The batches below the truncation target must survive. A prefix of the batches above it may survive too.
            let kept = after.1.last().map_or(Offset::ZERO, Stored::next);
            let floor = if kind == CrashKind::Process { kept } else { kept.min(self.flushed) };
            prop_assert!(state.log_end_offset >= floor, "{:?} lost batches below the truncation offset", state);
            prop_assert!(state.log_end_offset <= self.end() && state.log_start_offset <= self.start, "{:?}", state);
        }
        self.start = state.log_start_offset;
        self.batches.retain(|stored| stored.next() <= state.log_end_offset);
        prop_assert_eq!(state.log_end_offset, self.end().max(self.start), "the log ends inside a batch");
        self.clear_if_below_start();
        self.acked_start = self.acked_start.min(self.start);
        self.flushed = self.flushed.min(self.end());
        prop_assert!(state.high_watermark <= self.checkpointed.max(self.start));
        self.high_watermark = state.high_watermark;
        self.compare(&state, true)?;
        // Append and flush now, to make the deletions from just before the crash durable. Otherwise a later power loss
        // could restore the deleted files.
        self.append(&[plain(&[0], 0)])?;
        self.run(&Op::Flush)
    }

    fn execute(&self, truncation: Truncation) -> Result<LogState, StorageError> {
        match truncation {
            Truncation::Truncate(to) => self.manager().truncate(LOG, self.pick_around(to)),
            Truncation::TruncateFully(at) => self.manager().truncate_fully(LOG, self.pick_around(at)),
        }
    }

    fn pick_around(&self, at: u8) -> Offset {
        let first = self.start.get() - MARGIN;
        let last = self.end().get() + MARGIN;
        Offset::new((first + i64::from(at) * (last - first) / 255).max(0))
    }

    /// Returns the expected content after a truncation.
    fn after(&self, truncation: Truncation) -> Content {
        match truncation {
            Truncation::Truncate(to) => self.truncated(self.pick_around(to)),
            Truncation::TruncateFully(at) => (self.pick_around(at), Vec::new()),
        }
    }

    fn truncated(&self, to: Offset) -> Content {
        if to < self.start {
            return (to, Vec::new());
        }
        let kept: Vec<Stored> = self.batches.iter().filter(|stored| stored.next() <= to).cloned().collect();
        // If the batch that contains the log start offset is removed, the log becomes empty.
        let is_empty = kept.last().is_some_and(|last| last.next() < self.start);
        (self.start, if is_empty { Vec::new() } else { kept })
    }

    fn apply_truncation(&mut self, (start, batches): Content) {
        if batches.len() == self.batches.len() && start == self.start {
            return;
        }
        self.start = start;
        self.batches = batches;
        // The next batches may have a lower leader epoch than the truncated ones.
        self.epoch = self.batches.last().map_or(0, |last| last.pending.leader_epoch.get());
        self.acked_start = self.acked_start.min(start);
        self.flushed = self.flushed.min(self.end());
        self.high_watermark = self.high_watermark.min(self.end()).max(start);
        self.checkpointed = self.checkpointed.min(self.end()).max(start);
    }

    fn check_truncated(&self, state: &LogState) -> Outcome {
        prop_assert_eq!((state.log_start_offset, state.log_end_offset), (self.start, self.end()));
        prop_assert_eq!(state.high_watermark, self.high_watermark);
        prop_assert!(state.recovery_point <= self.end());
        prop_assert_eq!((state.created, state.truncated_bytes, state.lost_below), (false, 0, None));
        self.compare(state, false)
    }
}

/// Builds a partially flushed and checkpointed log with several segments, producers and leader epochs.
fn populated_model(seed: u64) -> Model {
    let by = |producer, value_bytes| Spec { producer: Some(producer), ..plain(&[7, 9, 3], value_bytes) };
    let mut model = Model::new(seed);
    let ops = [
        Op::Append(vec![by(1, 200), by(2, 200), by(1, 100)]),
        Op::NextEpoch,
        Op::Append(vec![by(3, 150), by(2, 250)]),
        Op::HighWatermark(200),
        Op::AdvanceStart(80),
        Op::Housekeep,
        Op::NextEpoch,
        Op::Append(vec![by(1, 50), by(2, 50), by(4, 200)]),
        Op::Flush,
        Op::HighWatermark(255),
        Op::Append(vec![by(4, 30), by(1, 30)]),
    ];
    for op in ops {
        model.run(&op).unwrap();
    }
    model
}

#[test]
fn crash_during_truncation_leaves_a_prefix_of_the_log() {
    let power = [false, true].map(|reorders_dir_entries| CrashKind::Power { reorders_dir_entries });
    let truncations =
        [70, 150].map(Truncation::Truncate).into_iter().chain([0, 130, 255].map(Truncation::TruncateFully));
    for (number, truncation) in truncations.enumerate() {
        // Odd seeds enable the journal.
        for seed in [8 * number as u64, 8 * number as u64 + 1] {
            let mut complete = populated_model(seed);
            let changes = |model: &Model| model.harness.memory.as_ref().unwrap().mutation_count();
            let before = changes(&complete);
            complete.truncate(truncation).unwrap();
            let count = u8::try_from(changes(&complete) - before).unwrap();
            assert!(count > 10, "{truncation:?} takes only {count} mutations");
            for (kind, changes) in
                [CrashKind::Process, power[0], power[1]].into_iter().flat_map(|k| (0..=count + 1).map(move |n| (k, n)))
            {
                let mut model = populated_model(seed);
                let after = [
                    Op::InterruptedTruncation(truncation, changes, kind),
                    Op::Append(vec![plain(&[1, 2], 400), plain(&[3], 700), plain(&[4], 10)]),
                    Op::Crash(power[1]),
                ];
                for op in after {
                    model.run(&op).unwrap_or_else(|error| {
                        panic!("{truncation:?}, {kind:?} after {changes}, seed {seed}: {error}")
                    });
                }
            }
        }
    }
}
