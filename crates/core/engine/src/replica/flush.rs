//! The flush policy: `flush.messages` and `flush.ms`.
//!
//! With `flush.messages=n`, an append that leaves `n` or more records unflushed must wait for a flush before it is
//! acknowledged. Records that are already being flushed do not count toward `n`. With `flush.ms=0`, every append waits
//! for a flush. A larger `flush.ms` bounds the time until records are durable, without delaying acknowledgements. Each
//! log has at most one flush in flight. The appends written in the meantime share the next flush.

use ottla_protocol::ids::Offset;
use ottla_protocol::log::{DiskJob, FlushReport, StorageError};

use super::Replica;
use super::acks::Completion;
use super::progress::Advance;
use crate::interface::effect::{Effect, Effects};
use crate::interface::event::{Cause, EventKind, Events};
use crate::primitives::time::{Mono, Now};

impl Replica {
    /// Returns the `flush.ms` deadline, or `None` if everything is flushed, a flush is in flight, or `flush.ms` is not
    /// set.
    pub(crate) const fn flush_due(&self) -> Option<Mono> {
        self.flush_due
    }

    /// Starts a flush if [`Self::flush_due`] has passed.
    pub(crate) fn on_flush_timer(&mut self, now: Now, effects: &mut Effects) {
        if self.flush_due.is_some_and(|due| due <= now.mono) {
            self.flush_due = None;
            // Do not flush during a truncation, because the flush would request an offset beyond the end of the
            // truncated log. The deadline is set again after the truncation.
            if self.flush_in_flight.is_none() && !self.is_truncating() && self.flushed_offset < self.log_end_offset {
                self.flush(effects);
            }
        }
    }

    /// Returns whether a flush has not been reported yet. Its report is not ordered with those of later jobs.
    pub(crate) const fn is_flushing(&self) -> bool {
        self.flush_in_flight.is_some()
    }

    /// Allows flushes, now that the flush of this replica's deleted predecessor has been reported.
    pub(crate) fn unblock_flush(&mut self, now: Now, effects: &mut Effects) {
        self.is_flush_blocked = false;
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
        self.end_flush();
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
        let requested = self.end_flush();
        // A flush that covers less than requested would leave producers waiting forever, so it is treated as
        // unexpected.
        let requested = requested.filter(|requested| *requested <= report.up_to && self.is_online());
        if self.expect_report(requested, format_args!("a flush reached {}", report.up_to), done, events).is_none() {
            return Advance::default();
        }
        // A flush may cover appends whose completion the storage has not reported yet. Count those appends as flushed
        // too, so that they need no further flush when their reports arrive.
        let up_to = report.up_to.min(self.next_offset);
        if up_to > self.flushed_offset {
            self.flushed_offset = up_to;
            events.report(Cause::Event(self.last_append_event), || EventKind::LogFlushed {
                part: self.name.clone(),
                node: self.node,
                up_to,
            });
        }
        self.flush_if_due(now, effects);
        self.advance_offsets(Cause::Event(self.last_append_event), now, done, effects, events)
    }

    /// Returns whether an append that ends at `end` must be flushed before it is acknowledged.
    pub(super) fn requires_flush(&self, end: Offset) -> bool {
        let flushing_up_to = self.flush_in_flight.unwrap_or(self.flushed_offset).max(self.flushed_offset);
        let log = &self.config.log;
        log.flush_ms == Some(0) || log.flush_messages.is_some_and(|limit| end.distance_from(flushing_up_to) >= limit)
    }

    /// Starts a flush if an append is waiting for one. Otherwise sets the `flush.ms` deadline for unflushed records.
    pub(super) fn flush_if_due(&mut self, now: Now, effects: &mut Effects) {
        if self.flush_in_flight.is_some() || self.is_flush_blocked {
            return;
        }
        if self.awaiting_flush.iter().any(|append| append.needs_flush && append.end > self.flushed_offset) {
            self.flush(effects);
        } else if self.flushed_offset < self.log_end_offset && self.flush_due.is_none() {
            self.flush_due = self.config.log.flush_ms.map(|ms| now.mono.plus_ms(ms));
        }
    }

    /// Returns the end offset of the flush that was in flight.
    const fn end_flush(&mut self) -> Option<Offset> {
        self.is_truncation_postponed = false;
        self.flush_in_flight.take()
    }

    fn flush(&mut self, effects: &mut Effects) {
        self.flush_due = None;
        self.flush_in_flight = Some(self.log_end_offset);
        effects.push(Effect::Disk(DiskJob::Flush(self.log, self.log_end_offset)));
    }
}
