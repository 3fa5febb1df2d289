//! Replica invariants. A violation takes the replica offline but does not stop the node. The broker then withdraws the
//! replica and replaces its log, as if that were corrupt.

use alloc::format;
use alloc::string::String;
use core::fmt;

use ottla_protocol::ids::Offset;

use super::acks::Completion;
use super::{Replica, State};
use crate::interface::event::{Cause, EventKind, Events};

impl Replica {
    /// Returns a description of the violation if the offsets are out of order (invariant I6 in docs/simulator.md). This
    /// is checked after every change, even in release builds.
    fn violation(&self) -> Option<String> {
        let ordered = self.log_start_offset <= self.last_stable_offset
            && self.last_stable_offset <= self.high_watermark
            && self.high_watermark <= self.ackable_offset
            && self.ackable_offset <= self.log_end_offset
            && self.log_end_offset <= self.next_offset
            && self.flushed_offset <= self.next_offset;
        (!ordered).then(|| {
            format!(
                "{} at leader epoch {}: log start {}, last stable {}, high watermark {}, ackable {}, flushed {}, log \
                 end {}, next {}",
                self.name,
                self.leader_epoch,
                self.log_start_offset,
                self.last_stable_offset,
                self.high_watermark,
                self.ackable_offset,
                self.flushed_offset,
                self.log_end_offset,
                self.next_offset
            )
        })
    }

    /// Takes the partition offline if an invariant is violated.
    pub(super) fn check_invariants(&mut self, done: &mut impl Extend<Completion>, events: &mut Events<'_>) {
        if let Some(detail) = self.violation() {
            self.on_violation("I6", detail, done, events);
        }
    }

    /// Returns `awaited`, the in-flight job that a disk report belongs to. If `awaited` is `None`, no job expected the
    /// report: the storage or the driver has a bug, so the partition goes offline.
    pub(super) fn expect_report<T>(
        &mut self,
        awaited: Option<T>,
        report: fmt::Arguments<'_>,
        done: &mut impl Extend<Completion>,
        events: &mut Events<'_>,
    ) -> Option<T> {
        // An offline replica ignores late reports: their jobs were in flight when it failed, and their waiters have
        // already been failed.
        if awaited.is_none() && self.state != State::Offline {
            let detail = format!(
                "{} ({}, {:?}): unexpected disk report: {report}; log end offset {}, next offset {}, in flight: {} \
                 appends and a flush up to {:?}",
                self.name,
                self.log,
                self.state,
                self.log_end_offset,
                self.next_offset,
                self.in_flight.len(),
                self.flush_in_flight.map(Offset::get)
            );
            self.on_violation("I1", detail, done, events);
        }
        awaited
    }

    pub(super) fn on_violation(
        &mut self,
        name: &'static str,
        detail: String,
        done: &mut impl Extend<Completion>,
        events: &mut Events<'_>,
    ) {
        let reason = format!("invariant {name} is violated: {detail}");
        let seq = events.report(Cause::Event(self.last_append_event), || EventKind::InvariantViolated { name, detail });
        self.is_corrupt = true;
        self.fail(Cause::Event(seq), &reason, done, events);
    }
}
