//! Flushes, commits and acknowledges the written records.

use ottla_protocol::ids::Offset;
use ottla_storage_api::log::{DiskJob, FlushReport, FlushScope, StorageError};

use super::Replica;
use super::state::acks::Completion;
use super::state::tail::InFlight;
use crate::interface::effect::{Effect, Effects};
use crate::interface::event::{Cause, EventKind, Events, Isolation};
use crate::primitives::time::{Mono, Now};

/// The upper bound for a read, like Kafka's `FetchIsolation`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum FetchIsolation {
    /// Up to the log end offset, for followers.
    LogEnd,
    /// Up to the high watermark or the last stable offset, for consumers.
    Committed(Isolation),
}

/// The number of newly readable bytes at each isolation level, used to wake parked fetches.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct Advance {
    /// Below the log end offset.
    pub(crate) written_bytes: u64,
    /// Below the high watermark.
    pub(crate) visible_bytes: u64,
    /// Below the last stable offset.
    pub(crate) stable_bytes: u64,
}

impl Advance {
    pub(crate) const fn of(self, isolation: FetchIsolation) -> u64 {
        match isolation {
            FetchIsolation::LogEnd => self.written_bytes,
            FetchIsolation::Committed(Isolation::ReadUncommitted) => self.visible_bytes,
            FetchIsolation::Committed(Isolation::ReadCommitted) => self.stable_bytes,
        }
    }
}

impl Replica {
    /// Advances all offsets as far as possible, and acknowledges the appends that they now cover.
    pub(super) fn advance_offsets(
        &mut self,
        cause: Cause,
        now: Now,
        done: &mut impl Extend<Completion>,
        effects: &mut Effects,
        events: &mut Events<'_>,
    ) -> Advance {
        self.watermarks.advance_ackable(self.flusher.flushed_offset());
        let advance = self.advance_high_watermark(cause, now, effects, events);
        self.check_invariants(done, events);
        self.acknowledge(done);
        advance
    }

    /// Returns the end of the records that wait for no write and no flush of this replica.
    pub(super) fn committable_offset(&self) -> Offset {
        let ackable_offset = self.watermarks.ackable_offset();
        if self.flusher.is_behind() { ackable_offset.min(self.flusher.flushed_offset()) } else { ackable_offset }
    }

    /// Returns whether an append must be flushed before it is committed (ADR 0043).
    pub(super) fn requires_flush(&self, append: &InFlight) -> bool {
        match self.config.log.flush_scope {
            FlushScope::Nothing => false,
            FlushScope::Essential => append.has_transaction || self.is_copying(),
            FlushScope::Everything => true,
        }
    }

    /// Returns whether this replica copies records of any age, and may then stand in for a replica that has them on
    /// its disk.
    fn is_copying(&self) -> bool {
        !self.role.is_in_sync() || self.role.adding().contains(&self.role.node())
    }

    /// Applies new flush settings to the records that are already written, which no later append may follow.
    pub(crate) fn on_flush_settings_changed(&mut self, now: Now, effects: &mut Effects) {
        if !self.is_online() {
            return;
        }

        let config = &self.config.log;
        if config.flush_scope == FlushScope::Everything || self.flusher.delays_ack(self.log_end_offset(), config) {
            self.flusher.require(self.log_end_offset());
        }

        if !self.is_truncating() {
            self.flush_if_due(now, effects);
        }
    }

    /// Returns the limit of the high watermark. On a leader, it is the lowest log end offset among the ISR members and
    /// the followers that are about to join the ISR. On a follower, it is the leader's high watermark.
    ///
    /// A leader commits nothing while the ISR is below `min.insync.replicas` (KIP-966).
    fn replicated_end(&self, now: Now) -> Offset {
        let end = match self.role.leadership() {
            Some(leadership) if self.has_min_isr() => {
                leadership.min_replicated_offset(self.log_end_offset(), now.mono, self.role.lag_time_max_ms())
            }
            Some(_) => None,
            None => Some(self.role.leader_high_watermark()),
        };
        end.unwrap_or(Offset::ZERO)
    }

    fn advance_high_watermark(
        &mut self,
        cause: Cause,
        now: Now,
        effects: &mut Effects,
        events: &mut Events<'_>,
    ) -> Advance {
        let from = self.high_watermark();
        let committable_offset = self.committable_offset();
        if committable_offset <= from || self.is_truncating() {
            return Advance::default();
        }

        let limit = self.replicated_end(now).min(committable_offset);
        let Some(visible_bytes) = self.watermarks.commit(limit) else { return Advance::default() };

        let to = self.high_watermark();
        let part = self.name.clone();
        let seq = events.report(cause, || EventKind::HighWatermarkAdvanced { part, from, to });
        effects.push(Effect::Disk(DiskJob::UpdateHighWatermark(self.log, to)));

        Advance {
            written_bytes: 0,
            visible_bytes,
            stable_bytes: self.advance_last_stable_offset(Cause::Event(seq), events),
        }
    }

    /// Advances the last stable offset if the rebuilt producer state has fewer open transactions.
    pub(crate) fn on_producers_rebuilt(&mut self, events: &mut Events<'_>) -> Advance {
        let before = self.last_stable_offset();
        let mut stable_bytes = self.advance_last_stable_offset(Cause::Storage, events);

        // Records that were committed before the log was opened have not been counted, but must wake the readers too.
        if self.last_stable_offset() > before {
            stable_bytes = stable_bytes.max(1);
        }

        Advance { stable_bytes, ..Advance::default() }
    }

    /// Advances the last stable offset, and returns an upper bound on the bytes that have become stable.
    fn advance_last_stable_offset(&mut self, cause: Cause, events: &mut Events<'_>) -> u64 {
        let from = self.last_stable_offset();
        let Some(stable_bytes) = self.watermarks.stabilize(self.bounds.start(), &self.derived) else { return 0 };

        let to = self.last_stable_offset();
        let part = self.name.clone();
        events.report(cause, || EventKind::LastStableOffsetAdvanced { part, from, to });
        stable_bytes
    }

    /// Completes the waiters whose `acks` condition is satisfied.
    ///
    /// A write with `acks=0` gets no response, but occupies its connection until it completes. While commits are
    /// possible, it waits for its own, so that a producer cannot outrun followers that flush before each fetch.
    pub(super) fn acknowledge(&mut self, done: &mut impl Extend<Completion>) {
        let awaits_commit = self.config.log.has_durable_acks() && self.has_min_isr() && !self.is_isolated();
        let committed_end = self.high_watermark();
        let leader_end = if awaits_commit { committed_end } else { self.watermarks.ackable_offset() };
        self.waiters.complete(leader_end, committed_end, done);
    }

    /// Returns the `flush.ms` deadline, or `None` if everything is flushed, a flush is in flight, or `flush.ms` is not
    /// set.
    pub(crate) const fn flush_due(&self) -> Option<Mono> {
        self.flusher.due()
    }

    /// Starts a flush if [`Self::flush_due`] has passed.
    pub(crate) fn on_flush_timer(&mut self, now: Now, effects: &mut Effects) {
        // Do not flush during a truncation, because the flush would request an offset beyond the end of the truncated
        // log. The deadline is set again after the truncation.
        if self.flusher.take_due(self.log_end_offset(), now.mono) && !self.is_truncating() {
            self.flush(effects);
        }
    }

    /// Returns whether a flush has not been reported yet. Its report is not ordered with those of later jobs.
    pub(crate) const fn is_flushing(&self) -> bool {
        self.flusher.in_flight().is_some()
    }

    /// Starts no flush until that of a deleted log with the same id has been reported.
    pub(crate) fn block_flush(&mut self) {
        self.flusher.block();
    }

    /// Allows flushes, now that the flush of this replica's deleted predecessor has been reported.
    pub(crate) fn unblock_flush(&mut self, now: Now, effects: &mut Effects) {
        self.flusher.unblock();
        if self.is_online() && !self.is_truncating() {
            self.flush_if_due(now, effects);
        }
    }

    /// Takes the replica offline after a flush has failed.
    pub(crate) fn on_flush_failed(
        &mut self,
        error: &StorageError,
        done: &mut impl Extend<Completion>,
        events: &mut Events<'_>,
    ) {
        self.flusher.end();
        self.on_storage_error(error, done, events);
    }

    /// Handles a completed flush.
    pub(crate) fn on_flushed(
        &mut self,
        report: FlushReport,
        now: Now,
        done: &mut impl Extend<Completion>,
        effects: &mut Effects,
        events: &mut Events<'_>,
    ) -> Advance {
        // A flush that covers less than requested would leave producers waiting forever, so it is treated as
        // unexpected.
        let requested = self.flusher.end().filter(|requested| *requested <= report.up_to && self.is_online());
        if self.expect_report(requested, format_args!("a flush reached {}", report.up_to), done, events).is_none() {
            return Advance::default();
        }

        // A flush may cover appends whose completion the storage has not reported yet. Count those appends as flushed
        // too, so that they need no further flush when their reports arrive.
        let up_to = report.up_to.min(self.next_offset());
        if self.flusher.advance(up_to) {
            events.report(Cause::Event(self.last_append_event), || EventKind::LogFlushed {
                part: self.name.clone(),
                node: self.role.node(),
                up_to,
            });
        }

        self.flush_if_due(now, effects);
        self.advance_offsets(Cause::Event(self.last_append_event), now, done, effects, events)
    }

    /// Starts a flush if an append is waiting for one. Otherwise sets the `flush.ms` deadline for unflushed records.
    pub(super) fn flush_if_due(&mut self, now: Now, effects: &mut Effects) {
        let is_awaited = || self.flusher.is_behind() || self.watermarks.awaits_flush(self.flusher.flushed_offset());
        if self.flusher.is_ready() && is_awaited() {
            self.flush(effects);
        } else {
            self.flusher.schedule(self.log_end_offset(), &self.config.log, now.mono);
        }
    }

    fn flush(&mut self, effects: &mut Effects) {
        self.flusher.begin(self.log_end_offset());
        effects.push(Effect::Disk(DiskJob::Flush(self.log, self.log_end_offset())));
    }
}
