//! Opens a log, and adopts the offsets that the storage reports. The same happens whenever its end is uncertain:
//!
//! - If an append failed on a full disk, all later in-flight appends fail too, and the log is reopened. Nothing is
//!   appended until that job completes, but reads continue.
//! - If a follower's log diverged from the leader's, the log is truncated or reset. Until that job completes, the
//!   replica commits nothing and cannot serve requests as the leader.
//!
//! If the reopen or truncation itself fails on a full disk, the broker reopens the log later.

use alloc::format;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::Offset;
use ottla_storage_api::log::{DiskJob, LogOpen, LogState, StorageError};

use super::Replica;
use super::progress::Advance;
use super::state::acks::{AppendError, Completion};
use super::state::availability::ReopenReason;
use super::state::bounds::BoundsReport;
use crate::interface::effect::{Effect, Effects};
use crate::interface::event::{Cause, DamageChange, EventKind, Events};
use crate::primitives::time::Now;

/// An append that failed because the disk is full.
#[derive(Debug, Clone, Copy)]
pub(crate) struct DiskFull {
    pub(crate) size_bytes: u64,
    pub(crate) cause: Cause,
}

impl Replica {
    /// Returns the parameters for opening the log.
    pub(crate) fn to_open(&self) -> LogOpen {
        LogOpen {
            log: self.log,
            topic: self.name.topic.clone(),
            config: self.config.log.clone(),
            log_dir: self.log_dir,
            has_remote_leader: self.leader().is_some_and(|leader| leader != self.role.node()),
        }
    }

    /// Brings the replica online. The high watermark starts at its checkpoint, or at the log end offset if this replica
    /// is the only ISR member and satisfies `min.insync.replicas`.
    pub(crate) fn on_opened(&mut self, state: LogState, events: &mut Events<'_>) {
        self.availability.on_opened();
        self.log_dir = Some(state.log_dir);
        self.derived = state.derived.clone();

        let is_alone = self.isr() == [self.role.node()] && self.has_min_isr();
        self.adopt_offsets(&state, if is_alone { state.log_end_offset } else { state.high_watermark });
        self.role.raise_epoch_start(state.log_end_offset);

        self.report_opened(state, events);
    }

    /// Reports what recovery has done to the log, and that the partition is online.
    fn report_opened(&self, state: LogState, events: &mut Events<'_>) {
        if state.truncated_bytes > 0 {
            events.report(Cause::Node, || EventKind::LogTruncated {
                part: self.name.clone(),
                node: self.role.node(),
                to: self.log_end_offset(),
                bytes: state.truncated_bytes,
            });
        }

        for kept_in in state.kept_files {
            let part = self.name.clone();
            let node = self.role.node();
            let change = DamageChange::Cut { kept_in };
            events.report(Cause::Storage, || EventKind::LogDamage { part, node, change });
        }

        if let Some(expected) = state.lost_below {
            events.report(Cause::Storage, || EventKind::LossDetected {
                part: self.name.clone(),
                node: self.role.node(),
                expected,
                got: self.log_end_offset(),
            });
        }

        events.report(Cause::Node, || EventKind::PartitionOnline {
            part: self.name.clone(),
            epoch: self.leader_epoch(),
            start: self.log_start_offset(),
            leo: self.log_end_offset(),
        });
    }

    /// Handles a log that cannot be opened because the disk is full. Clients get `KAFKA_STORAGE_ERROR` until it opens.
    pub(crate) fn on_open_disk_full(&mut self) {
        self.availability.on_open_disk_full();
    }

    /// Fails all in-flight appends and reopens the log. Returns `None` if an earlier failure has already done that.
    pub(crate) fn on_append_disk_full(
        &mut self,
        error: &StorageError,
        done: &mut impl Extend<Completion>,
        effects: &mut Effects,
        events: &mut Events<'_>,
    ) -> Option<DiskFull> {
        if self.is_reopening() {
            return None;
        }

        let oldest = self.tail.oldest();
        let append = self.expect_report(oldest, format_args!("an append found the disk full"), done, events)?;
        self.tail.abandon();
        self.availability.begin_reopen(ReopenReason::DiskFull);

        let failure = AppendError { code: ErrorCode::KafkaStorageError, detail: Some(error.detail.as_str().into()) };
        self.waiters.fail_beyond(self.log_end_offset(), &failure, done);
        effects.push(Effect::Disk(DiskJob::Open(self.to_open())));
        Some(DiskFull { size_bytes: append.size_bytes.into(), cause: append.cause })
    }

    /// Removes all records at or above `to`, unless that must wait for a flush.
    pub(crate) fn truncate(&mut self, to: Offset, effects: &mut Effects) {
        self.start_truncation(DiskJob::Truncate(self.log, to), effects);
    }

    /// Deletes all records and restarts the log at `at`, like Kafka's `truncateFullyAndStartAt`, unless that must wait
    /// for a flush.
    pub(crate) fn truncate_fully_and_start_at(&mut self, at: Offset, effects: &mut Effects) {
        self.start_truncation(DiskJob::TruncateFully(self.log, at), effects);
    }

    pub(super) fn start_truncation(&mut self, job: DiskJob, effects: &mut Effects) {
        self.start_reopening(ReopenReason::Truncation, job, effects);
    }

    pub(super) fn start_reopening(&mut self, reason: ReopenReason, job: DiskJob, effects: &mut Effects) {
        if !self.flusher.postpone_truncation() {
            self.availability.begin_reopen(reason);
            effects.push(Effect::Disk(job));
        }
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
        let was_truncating = self.is_truncating();
        let is_refetch = self.availability.is_emptying_for_refetch();
        self.availability.on_opened();

        if was_truncating {
            self.on_truncated(state, is_refetch, events);
            self.flush_if_due(now, effects);
        } else if state.log_end_offset == self.log_end_offset() {
            self.tail.reset(state.log_end_offset);
            self.bounds.on_appends_failed(self.next_offset());
        } else {
            let detail = format!(
                "{}: the log end offset is {} after a failed append, but should be {}",
                self.name,
                state.log_end_offset,
                self.log_end_offset()
            );
            self.on_violation("storage-mismatch", detail, done, events);
            return Advance::default();
        }

        self.role.limit_epoch_start(self.next_offset());
        self.advance_offsets(Cause::Node, now, done, effects, events)
    }

    /// Handles a truncation or reopen that failed on a full disk. The appends queued after it fail too, and the caller
    /// must retry the reopen.
    pub(crate) fn on_reopen_disk_full(&mut self) {
        self.tail.abandon();
    }

    /// Resets the offsets after a truncation.
    fn on_truncated(&mut self, state: &LogState, is_refetch: bool, events: &mut Events<'_>) {
        let was_empty = self.log_start_offset() == self.log_end_offset();
        let committed_end = self.high_watermark();
        let end = state.log_end_offset;

        self.adopt_offsets(state, committed_end.min(end).max(state.local_log_start_offset));
        self.tier.on_truncated(end);
        self.role.raise_epoch_start(state.local_log_start_offset);

        let node = self.role.node();
        events.report(Cause::Node, || EventKind::LogTruncated { part: self.name.clone(), node, to: end, bytes: 0 });

        // Report the loss if committed records were truncated, for example after an unclean leader election.
        if end < committed_end && !was_empty && !is_refetch {
            let part = self.name.clone();
            events.report(Cause::Node, || EventKind::LossDetected { part, node, expected: committed_end, got: end });
        }
    }

    fn adopt_offsets(&mut self, state: &LogState, high_watermark: Offset) {
        let start = state.log_start_offset;
        let end = state.log_end_offset;
        self.tail.reset(end);

        let next_offset = self.next_offset();
        self.update_bounds(BoundsReport::Opened { start, local_start: state.local_log_start_offset, next_offset });
        self.flusher.reset(state.recovery_point, end);
        self.watermarks.reset(start..end, high_watermark, &self.derived);
    }

    pub(crate) const fn is_reopening(&self) -> bool {
        self.availability.is_reopening()
    }

    /// Returns whether a truncation is in flight.
    pub(super) fn is_truncating(&self) -> bool {
        self.availability.is_truncating()
    }
}
