//! Takes a replica offline, after a storage error or the violation of an invariant.
//!
//! A violation does not stop the node. The broker withdraws the replica and replaces its log, as if that were corrupt.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{Offset, PartitionName};
use ottla_storage_api::log::{StorageError, StorageErrorKind};
use ottla_text::shell::Command;

use super::Replica;
use super::state::acks::Completion;
use crate::interface::event::{Cause, EventKind, Events};

/// Returns the command that gives up what the lost replicas of one partition had. Without `--partition`, it would also
/// cut short the topic's other offline partitions, whose replicas may return.
pub(crate) fn unclean_election_command(name: &PartitionName) -> String {
    let elect = Command::new("partition elect").arg(&name.topic).option("--partition", name.partition);
    format!("`{}`", elect.flag("--unclean"))
}

impl Replica {
    /// Takes the replica offline and fails all unacknowledged appends.
    pub(crate) fn fail(
        &mut self,
        cause: Cause,
        reason: &str,
        done: &mut impl Extend<Completion>,
        events: &mut Events<'_>,
    ) {
        if !self.availability.fail(reason) {
            return;
        }

        self.tail.abandon();
        self.watermarks.abandon();
        self.flusher.cancel_deadline();
        self.fail_waiting(ErrorCode::KafkaStorageError, done);

        let part = self.name.clone();
        events.report(cause, || EventKind::PartitionOffline { part, reason: reason.into() });
    }

    /// Fails all appends that are waiting for an acknowledgement.
    pub(crate) fn fail_waiting(&mut self, code: ErrorCode, done: &mut impl Extend<Completion>) {
        self.waiters.fail_beyond(Offset::ZERO, &code.into(), done);
    }

    /// Takes the replica offline after a storage error.
    pub(crate) fn on_storage_error(
        &mut self,
        error: &StorageError,
        done: &mut impl Extend<Completion>,
        events: &mut Events<'_>,
    ) {
        if error.kind == StorageErrorKind::Corrupt {
            self.availability.mark_corrupt();
        }
        self.fail(Cause::Storage, &error.detail, done, events);
    }

    /// Takes the replica offline because the broker has restarted without its log directory.
    pub(crate) fn on_log_dir_missing(&mut self, error: &StorageError, events: &mut Events<'_>) {
        let other_replicas = if self.replica_count() > 1 {
            "the log will be replicated again once another replica becomes the leader. If all of them are lost, "
        } else {
            ""
        };
        let outcome = if self.is_tiered() { "after its remote records" } else { "without its records" };

        let reason = format!(
            "{}. Otherwise {other_replicas}{} lets the partition continue {outcome}. If there is a backup, first \
             copy the topic with `{}`",
            error.detail,
            unclean_election_command(&self.name),
            Command::new("restore").option("--topic", &self.name.topic).option("--as", "NEW")
        );
        self.fail(Cause::Storage, &reason, &mut Vec::new(), events);
    }

    /// Returns a description of the violation if the offsets are out of order (see docs/internals/simulator.md). This
    /// is checked after every change, even in release builds.
    fn violation(&self) -> Option<String> {
        let ordered = self.log_start_offset() <= self.last_stable_offset()
            && self.last_stable_offset() <= self.high_watermark()
            && self.high_watermark() <= self.watermarks.ackable_offset()
            && self.watermarks.ackable_offset() <= self.log_end_offset()
            && self.log_end_offset() <= self.next_offset()
            && self.flusher.flushed_offset() <= self.next_offset();
        (!ordered).then(|| {
            format!(
                "{} at leader epoch {}: log start {}, last stable {}, high watermark {}, ackable {}, flushed {}, log \
                 end {}, next {}",
                self.name,
                self.leader_epoch(),
                self.log_start_offset(),
                self.last_stable_offset(),
                self.high_watermark(),
                self.watermarks.ackable_offset(),
                self.flusher.flushed_offset(),
                self.log_end_offset(),
                self.next_offset()
            )
        })
    }

    /// Takes the partition offline if an invariant is violated.
    pub(super) fn check_invariants(&mut self, done: &mut impl Extend<Completion>, events: &mut Events<'_>) {
        if let Some(detail) = self.violation() {
            self.on_violation("offsets-out-of-order", detail, done, events);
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
        if awaited.is_none() && !self.availability.is_offline() {
            let detail = format!(
                "{} ({}, {:?}): unexpected disk report: {report}; log end offset {}, next offset {}, in flight: {} \
                 appends and a flush up to {:?}",
                self.name,
                self.log,
                self.availability,
                self.log_end_offset(),
                self.next_offset(),
                self.tail.in_flight_count(),
                self.flusher.in_flight().map(Offset::get)
            );
            self.on_violation("storage-mismatch", detail, done, events);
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
        self.availability.mark_corrupt();
        self.fail(Cause::Event(seq), &reason, done, events);
    }
}
