//! Advances the ackable offset, the high watermark and the last stable offset.

use ottla_protocol::ids::Offset;
use ottla_protocol::log::DiskJob;

use super::Replica;
use super::acks::Completion;
use crate::interface::effect::{Effect, Effects};
use crate::interface::event::{Cause, EventKind, Events, ExpiryReason, Isolation};
use crate::primitives::time::Now;

/// A written append that is not committed yet.
#[derive(Debug, Clone, Copy)]
pub(super) struct WrittenAppend {
    pub(super) end: Offset,
    pub(super) size_bytes: u64,
    pub(super) needs_flush: bool,
}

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
        while let Some(next) = self.awaiting_flush.front().copied() {
            if next.needs_flush && next.end > self.flushed_offset {
                break;
            }
            self.awaiting_flush.pop_front();
            self.ackable_offset = next.end;
            self.awaiting_commit.push_back(next);
        }
        let advance = self.advance_high_watermark(cause, now, effects, events);
        self.check_invariants(done, events);
        self.acknowledge(done);
        advance
    }

    /// Returns the candidate high watermark, capped at `ackable_offset`. On a leader, it is the lowest log end offset
    /// among the ISR members and the followers that are about to join the ISR. On a follower, it is the leader's high
    /// watermark.
    ///
    /// A leader commits nothing while the ISR is below `min.insync.replicas` (KIP-966).
    fn candidate_high_watermark(&self, now: Now) -> Offset {
        let end = match &self.leadership {
            Some(leadership) if self.has_min_isr() => {
                leadership.min_replicated_offset(self.log_end_offset, now.mono, self.lag_time_max_ms)
            }
            Some(_) => None,
            None => Some(self.leader_high_watermark),
        };
        end.unwrap_or(Offset::ZERO).min(self.ackable_offset)
    }

    fn advance_high_watermark(
        &mut self,
        cause: Cause,
        now: Now,
        effects: &mut Effects,
        events: &mut Events<'_>,
    ) -> Advance {
        let from = self.high_watermark;
        let to = self.candidate_high_watermark(now);
        if to <= from || self.is_truncating() {
            return Advance::default();
        }
        self.high_watermark = to;
        let mut visible_bytes = 0;
        let mut counted_to = from;
        // A partly committed append counts in full at every advance, so that the total is never too low.
        while counted_to < to
            && let Some(next) = self.awaiting_commit.front()
        {
            visible_bytes += next.size_bytes;
            counted_to = next.end;
            if next.end <= to {
                self.awaiting_commit.pop_front();
            }
        }
        // Report at least one byte, so that waiters are notified of every advance. The count is zero if the newly
        // committed records were written before the log was opened.
        let visible_bytes = visible_bytes.max(1);
        let part = self.name.clone();
        let seq = events.report(cause, || EventKind::HighWatermarkAdvanced { part, from, to });
        effects.push(Effect::Disk(DiskJob::UpdateHighWatermark(self.log, to)));
        self.unstable_bytes += visible_bytes;
        Advance {
            written_bytes: 0,
            visible_bytes,
            stable_bytes: self.advance_last_stable_offset(Cause::Event(seq), events),
        }
    }

    /// Advances the last stable offset if the rebuilt producer state has fewer open transactions.
    pub(crate) fn on_producers_rebuilt(&mut self, events: &mut Events<'_>) -> Advance {
        let before = self.last_stable_offset;
        let stable_bytes = self.advance_last_stable_offset(Cause::Storage, events);
        Advance { stable_bytes: stable_bytes.max((self.last_stable_offset > before).into()), ..Advance::default() }
    }

    /// Advances the last stable offset, and returns an upper bound on the bytes that have become stable. The bound is
    /// the number of bytes committed since `last_stable_offset` was last equal to `high_watermark`.
    fn advance_last_stable_offset(&mut self, cause: Cause, events: &mut Events<'_>) -> u64 {
        let from = self.last_stable_offset;
        let to = self.compute_last_stable_offset();
        if to <= from {
            return 0;
        }
        self.last_stable_offset = to;
        let part = self.name.clone();
        events.report(cause, || EventKind::LastStableOffsetAdvanced { part, from, to });
        if to == self.high_watermark { core::mem::take(&mut self.unstable_bytes) } else { self.unstable_bytes }
    }

    /// Computes the last stable offset (KIP-98). Every transaction below it has ended, and its marker is below the high
    /// watermark.
    ///
    /// Appends that are written but not reported yet cannot affect the result, because they are at or above the high
    /// watermark.
    pub(super) fn compute_last_stable_offset(&self) -> Offset {
        match self.derived.first_unstable_offset(self.high_watermark) {
            Some(first) => first.max(self.log_start_offset).min(self.high_watermark),
            None => self.high_watermark,
        }
    }

    /// Completes the waiters whose `acks` condition is satisfied.
    pub(super) fn acknowledge(&mut self, done: &mut impl Extend<Completion>) {
        self.leader_acks.complete_up_to(self.ackable_offset, done);
        self.all_acks.complete_up_to(self.high_watermark, done);
    }

    /// Handles the log start offset advancing to `to`, through DeleteRecords or retention.
    pub(crate) fn on_log_start_advanced(
        &mut self,
        to: Offset,
        reason: ExpiryReason,
        removed: u32,
        cause: Cause,
        done: &mut impl Extend<Completion>,
        events: &mut Events<'_>,
    ) {
        let is_open = self.is_online().then_some(());
        if self.expect_report(is_open, format_args!("the log start offset advanced to {to}"), done, events).is_none() {
            return;
        }
        let rose = to > self.log_start_offset;
        if rose {
            self.log_start_offset = to;
            self.last_stable_offset = self.last_stable_offset.max(self.compute_last_stable_offset());
        }
        if rose || removed > 0 {
            events.report(cause, || EventKind::LogExpired {
                part: self.name.clone(),
                node: self.node,
                new_start: to,
                reason,
                removed,
            });
        }
        self.check_invariants(done, events);
    }
}
