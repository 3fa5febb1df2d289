//! Reopens a log whose end offset is uncertain, and adopts the end offset that the storage layer reports.
//!
//! - If an append failed on a full disk, the log is reopened. Nothing is appended until that job completes.
//! - If a follower's log diverged from the leader's, the log is truncated or reset. Until that job completes, the
//!   replica commits nothing and cannot serve requests as the leader.
//!
//! If the reopen or truncation itself fails on a full disk, the broker reopens the log later.

use alloc::format;

use ottla_protocol::ids::Offset;
use ottla_protocol::log::{DiskJob, LogState};

use super::Replica;
use super::acks::Completion;
use super::progress::Advance;
use crate::interface::effect::{Effect, Effects};
use crate::interface::event::{Cause, EventKind, Events};
use crate::primitives::time::Now;

/// The reason why the log is being reopened.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ReopenReason {
    /// An append failed on a full disk.
    DiskFull,
    /// A follower is truncating its log to match the leader's.
    Truncation,
}

impl Replica {
    /// Removes all records at or above `to`, unless that must be [postponed](Self::postpone_truncation).
    pub(crate) fn truncate(&mut self, to: Offset, effects: &mut Effects) {
        self.start_truncation(DiskJob::Truncate(self.log, to), effects);
    }

    /// Deletes all records and restarts the log at `at`, like Kafka's `truncateFullyAndStartAt`, unless that must be
    /// [postponed](Self::postpone_truncation).
    pub(crate) fn truncate_fully_and_start_at(&mut self, at: Offset, effects: &mut Effects) {
        self.start_truncation(DiskJob::TruncateFully(self.log, at), effects);
    }

    pub(super) fn start_truncation(&mut self, job: DiskJob, effects: &mut Effects) {
        if !self.postpone_truncation() {
            self.reopening = Some(ReopenReason::Truncation);
            effects.push(Effect::Disk(job));
        }
    }

    /// Returns whether a truncation must wait for the flush in flight, which could otherwise be reported after it. If
    /// so, the follower fetches again after the flush, and the leader's response calls for the truncation again.
    pub(super) const fn postpone_truncation(&mut self) -> bool {
        self.is_truncation_postponed = self.is_flushing();
        self.is_truncation_postponed
    }

    /// Adopts the state of the reopened log.
    pub(crate) fn on_reopened(
        &mut self,
        state: &LogState,
        now: Now,
        done: &mut impl Extend<Completion>,
        effects: &mut Effects,
        events: &mut Events<'_>,
    ) -> Advance {
        if self.reopening.take() == Some(ReopenReason::Truncation) {
            self.on_truncated(state, events);
            self.flush_if_due(now, effects);
        } else if state.log_end_offset != self.log_end_offset {
            let detail = format!(
                "{}: the log end offset is {} after a failed append, but should be {}",
                self.name, state.log_end_offset, self.log_end_offset
            );
            self.on_violation("I1", detail, done, events);
            return Advance::default();
        }
        self.next_offset = self.in_flight.back().map_or(self.log_end_offset, |last| last.end);
        self.log_start_target.truncate(self.next_offset);
        // The recorded start of the leader epoch may now be beyond the log end, because earlier records were truncated
        // or could not be written.
        self.leader_epoch_start = self.leader_epoch_start.min(self.next_offset);
        self.advance_offsets(Cause::Node, now, done, effects, events)
    }

    /// Handles a truncation or reopen that failed on a full disk. The appends queued after it fail too, and the caller
    /// must retry the reopen.
    pub(crate) fn on_reopen_disk_full(&mut self) {
        self.in_flight.clear();
    }

    /// Resets the offsets after a truncation.
    fn on_truncated(&mut self, state: &LogState, events: &mut Events<'_>) {
        let previous_end = self.log_end_offset;
        let visible = self.high_watermark;
        let was_empty = self.log_start_offset == previous_end;
        let end = state.log_end_offset;
        self.log_start_offset = state.log_start_offset;
        self.local_start = state.local_log_start_offset;
        self.lineage = None;
        self.leader_epoch_start = self.leader_epoch_start.max(self.local_start);
        self.log_end_offset = end;
        self.ackable_offset = end;
        self.flushed_offset = self.flushed_offset.min(end).max(state.recovery_point);
        self.high_watermark = self.high_watermark.min(end).max(state.local_log_start_offset);
        self.last_stable_offset = self.compute_last_stable_offset();
        self.awaiting_flush.clear();
        self.awaiting_commit.clear();
        events.report(Cause::Node, || EventKind::LogTruncated {
            part: self.name.clone(),
            node: self.node,
            to: end,
            bytes: 0,
        });
        // Report the loss if committed records were truncated, for example after an unclean leader election.
        if end < visible && !was_empty {
            let expected = visible;
            let got = end;
            let part = self.name.clone();
            let node = self.node;
            events.report(Cause::Node, || EventKind::LossDetected { part, node, expected, got });
        }
    }

    pub(crate) const fn is_reopening(&self) -> bool {
        self.reopening.is_some()
    }

    /// Returns whether a truncation is in flight.
    pub(super) fn is_truncating(&self) -> bool {
        self.reopening == Some(ReopenReason::Truncation)
    }
}
