//! The flushes of a log.
//!
//! Records in the log's [`FlushScope`](ottla_storage_api::log::FlushScope) are *required*: they are flushed at once,
//! and committed only afterwards. Kafka's settings add flushes:
//!
//! With `flush.messages=n`, an append that leaves `n` or more records unflushed must wait for a flush before it is
//! acknowledged. Records that are already being flushed do not count toward `n`. With `flush.ms=0`, every append waits
//! for a flush. A larger `flush.ms` bounds the time until records are durable, without delaying acknowledgements. Each
//! log has at most one flush in flight. The appends written in the meantime share the next flush.

use ottla_protocol::ids::Offset;
use ottla_storage_api::log::LogConfig;

use crate::primitives::time::Mono;

/// The flushes of one log.
///
/// | `in_flight` | event | next |
/// |---|---|---|
/// | `None` | an append requires a flush, or the deadline passes | `Own` |
/// | `Own` | the storage reports the flush | `None` |
/// | `None` | the replica is created while its predecessor still flushes | `Predecessor` |
/// | `Predecessor` | the storage reports that flush | `None` |
///
/// Invariants: at most one flush is in flight, and there is no deadline meanwhile.
#[derive(Debug, Default)]
pub(crate) struct Flusher {
    flushed_offset: Offset,
    /// The end of the last record that must be flushed before it is committed.
    required_offset: Offset,
    in_flight: InFlightFlush,
    /// The `flush.ms` deadline.
    due: Option<Mono>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
enum InFlightFlush {
    #[default]
    None,
    /// The flush of a deleted log with the same id, whose report would look like one for this log.
    Predecessor,
    Own {
        up_to: Offset,
        delays_truncation: bool,
    },
}

impl Flusher {
    /// Returns the offset below which all written records are durable. It may be ahead of the log end offset, because a
    /// flush can cover appends that the storage has not reported yet.
    pub(crate) const fn flushed_offset(&self) -> Offset {
        self.flushed_offset
    }

    /// Returns the end offset of this log's flush in flight. An offline replica still waits for its report.
    pub(crate) const fn in_flight(&self) -> Option<Offset> {
        if let InFlightFlush::Own { up_to, .. } = self.in_flight { Some(up_to) } else { None }
    }

    pub(crate) const fn due(&self) -> Option<Mono> {
        self.due
    }

    /// Returns whether a flush may start.
    pub(crate) fn is_ready(&self) -> bool {
        self.in_flight == InFlightFlush::None
    }

    /// Requires a flush of the records below `end` before any more are committed.
    pub(crate) fn require(&mut self, end: Offset) {
        self.required_offset = self.required_offset.max(end);
    }

    /// Returns whether required records are not flushed yet.
    pub(crate) fn is_behind(&self) -> bool {
        self.flushed_offset < self.required_offset
    }

    /// Returns whether Kafka's settings delay even `acks=1` for an append that ends at `end`, until it is flushed.
    pub(crate) fn delays_ack(&self, end: Offset, config: &LogConfig) -> bool {
        let covered = self.in_flight().unwrap_or(self.flushed_offset).max(self.flushed_offset);
        config.flush_ms == Some(0) || config.flush_messages.is_some_and(|limit| end.distance_from(covered) >= limit)
    }

    /// Adopts the state of a log that has been opened or truncated.
    pub(crate) fn reset(&mut self, recovery_point: Offset, log_end: Offset) {
        self.flushed_offset = self.flushed_offset.min(log_end).max(recovery_point);
        self.required_offset = self.required_offset.min(log_end);
    }

    /// Makes a new replica wait for the flush of its deleted predecessor.
    pub(crate) fn block(&mut self) {
        assert!(self.due.is_none(), "a new replica has a flush deadline: {self:?}");
        self.in_flight = InFlightFlush::Predecessor;
    }

    pub(crate) fn unblock(&mut self) {
        if self.in_flight == InFlightFlush::Predecessor {
            self.in_flight = InFlightFlush::None;
        }
    }

    /// Sets the deadline, if there are unflushed records that have none.
    pub(crate) fn schedule(&mut self, log_end: Offset, config: &LogConfig, now: Mono) {
        if self.is_ready() && self.flushed_offset < log_end && self.due.is_none() {
            self.due = config.flush_ms.map(|ms| now.plus_ms(ms));
        }
    }

    /// Clears a deadline that has passed, and returns whether that calls for a flush.
    pub(crate) fn take_due(&mut self, log_end: Offset, now: Mono) -> bool {
        self.due.take_if(|due| *due <= now).is_some() && self.flushed_offset < log_end
    }

    pub(crate) const fn cancel_deadline(&mut self) {
        self.due = None;
    }

    /// Records that a flush has started. The flusher must be [ready](Self::is_ready).
    pub(crate) fn begin(&mut self, up_to: Offset) {
        assert!(self.is_ready(), "a flush up to {up_to} starts while another is in flight: {self:?}");
        self.due = None;
        self.in_flight = InFlightFlush::Own { up_to, delays_truncation: false };
    }

    /// Ends this log's flush in flight, and returns the offset that it had to reach.
    pub(crate) fn end(&mut self) -> Option<Offset> {
        let requested = self.in_flight()?;
        self.in_flight = InFlightFlush::None;
        Some(requested)
    }

    /// Records that the records below `up_to` are durable. Returns whether the flushed offset has advanced.
    pub(crate) fn advance(&mut self, up_to: Offset) -> bool {
        let has_advanced = up_to > self.flushed_offset;
        self.flushed_offset = self.flushed_offset.max(up_to);
        has_advanced
    }

    /// Returns whether a truncation must wait for the flush in flight, which could otherwise be reported after it. If
    /// so, the follower fetches again after the flush, and the leader's response calls for the truncation again.
    pub(crate) const fn postpone_truncation(&mut self) -> bool {
        if let InFlightFlush::Own { delays_truncation, .. } = &mut self.in_flight {
            *delays_truncation = true;
        }
        self.delays_truncation()
    }

    pub(crate) const fn delays_truncation(&self) -> bool {
        matches!(self.in_flight, InFlightFlush::Own { delays_truncation: true, .. })
    }
}
