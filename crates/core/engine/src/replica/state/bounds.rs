//! The owner of a log's start offset, its local start offset and the leader epoch before its start (ADR 0030).
//!
//! 1. **The leader decides.** Each [`Proposer`] counts only in the role that it belongs to. The retention job gets
//!    [limits](LogBounds::retention_limits) in advance, because only the storage knows which segments have expired.
//! 2. **A proposal is kept until it is applied.** A leader sends each log start offset only once per fetch session.
//! 3. **Only committed records are deleted**, so a proposal waits for the high watermark.
//! 4. **Only the storage's reports change the bounds.** Clients and other replicas never see a pending proposal.
//! 5. **Only a truncation lowers the bounds.** It also limits the proposals to the records that remain.
//! 6. **Only a deletion that someone has asked for is erased.** Replicas roll at different offsets, so erasing what the
//!    leader's retention has deleted would make a follower copy a segment each time.
//! 7. **The local start passes only records that are deleted or in remote storage.**

#[cfg(test)]
mod tests;

use ottla_protocol::ids::{LeaderEpoch, Offset};
use ottla_storage_api::log::{DeletionCause, EpochCache, RetentionLimits};

/// The source of a proposal to advance the log start offset.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Proposer {
    /// A DeleteRecords request (KIP-107).
    DeleteRecords,
    /// `retention.ms` or `retention.bytes`, applied to remote records.
    RemoteRetention,
    /// The share coordinator, which no longer needs the records.
    Pruning,
    /// A repair, which has found that all live followers have deleted the damaged records.
    Repair,
    /// The leader, which has deleted the records for any reason but retention, or does not say why.
    Leader,
    /// The leader, whose retention has deleted the records.
    LeaderRetention,
    /// Tiering: the records were only remote, and have been deleted there, or tiering has been turned off.
    Tiering,
}

/// The state of the replica that the rules depend on.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Conditions {
    pub(crate) is_leader: bool,
    /// Whether the log is open and no truncation is in flight. Otherwise an offset may refer to another record by the
    /// time that a job runs.
    pub(crate) is_stable: bool,
    pub(crate) high_watermark: Offset,
    /// The log end offset including the appends in flight.
    pub(crate) next_offset: Offset,
}

/// Whose retention settings and clock decide which records of a replica have expired.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum RetentionBy {
    /// The replica leads, its broker has a full disk, or a nearly full one has suspended its hold.
    Replica,
    /// Any other replica. Its log grows only while it fetches, and each fetch brings the leader's start.
    Leader,
}

/// What the storage has done to the start of a log.
#[derive(Debug, Clone, Copy)]
pub(crate) enum BoundsReport {
    /// It has opened, truncated or reset the log, which continues at `next_offset`.
    Opened { start: Offset, local_start: Offset, next_offset: Offset },
    /// It has completed the job of [`LogBounds::begin_save`].
    Saved { start: Offset },
    /// Retention has deleted segments.
    Removed { start: Offset, local_start: Offset },
}

/// Where a log starts.
///
/// It is *settled* while `start == target`. An accepted proposal raises `target`. Once records below the target are
/// committed, it is *saving* until the storage reports the job, which raises `start`.
///
/// Invariants: `start <= local_start` and `start <= target`, and at most one job is saving.
#[derive(Debug, Default)]
pub(crate) struct LogBounds {
    start: Offset,
    local_start: Offset,
    epoch_before_start: Option<LeaderEpoch>,
    /// The log start offset once all accepted proposals are applied.
    target: Offset,
    /// The end of the deletions that were not caused by retention. It is not stored, so it includes all from before the
    /// log was opened.
    erased_below: Offset,
    /// Whether a job is saving a new start. The proposals that arrive meanwhile share the next job.
    is_saving: bool,
}

impl LogBounds {
    /// Returns the first offset that a client may read.
    pub(crate) const fn start(&self) -> Offset {
        self.start
    }

    /// Returns the first offset on this disk. The records between the start and this offset are only remote.
    pub(crate) const fn local_start(&self) -> Offset {
        self.local_start
    }

    /// Returns the leader epoch of the last deleted record, if the storage has kept it (ADR 0009).
    pub(crate) const fn epoch_before_start(&self) -> Option<LeaderEpoch> {
        self.epoch_before_start
    }

    pub(crate) const fn erased_below(&self) -> Offset {
        self.erased_below
    }

    /// Returns why the records from the start on are about to be deleted.
    pub(crate) fn pending_cause(&self) -> DeletionCause {
        if self.erased_below > self.start { DeletionCause::Trim } else { DeletionCause::Retention }
    }

    /// Accepts a proposal to delete the records below `to`, unless it was made for the other role.
    pub(crate) fn propose(&mut self, by: Proposer, to: Offset, conditions: Conditions) {
        let is_entitled = match by {
            Proposer::DeleteRecords | Proposer::RemoteRetention | Proposer::Pruning | Proposer::Repair => {
                conditions.is_leader
            }
            Proposer::Leader | Proposer::LeaderRetention => !conditions.is_leader,
            Proposer::Tiering => true,
        };

        if !is_entitled {
            return;
        }

        let to = to.min(conditions.next_offset);
        self.target = self.target.max(to);

        let is_retention = matches!(by, Proposer::RemoteRetention | Proposer::LeaderRetention);
        if to > self.start && !is_retention {
            self.erased_below = self.erased_below.max(to);
        }
    }

    /// Returns whether [`Self::begin_save`] has an offset to return.
    pub(crate) fn is_save_due(&self, conditions: Conditions) -> bool {
        self.committed_target(conditions) > self.start && conditions.is_stable && !self.is_saving
    }

    /// Returns the start that the storage has to save now, if any.
    pub(crate) fn begin_save(&mut self, conditions: Conditions) -> Option<Offset> {
        if !self.is_save_due(conditions) {
            return None;
        }
        self.is_saving = true;
        Some(self.committed_target(conditions))
    }

    /// Makes the failed save due again.
    pub(crate) const fn on_save_failed(&mut self) {
        self.is_saving = false;
    }

    /// Limits the proposals to the records that remain after failed appends. Others may get the same offsets.
    pub(crate) fn on_appends_failed(&mut self, next_offset: Offset) {
        self.target = self.target.min(next_offset);
    }

    /// Returns what the next retention job may delete. Remote storage has the records below `stored_end`.
    pub(crate) fn retention_limits(
        &self,
        by: RetentionBy,
        stored_end: Offset,
        conditions: Conditions,
    ) -> RetentionLimits {
        let log_start_offset = match by {
            // This also applies during a truncation, which may be waiting for space. The truncation lowers the
            // storage's own high watermark, which retention never passes.
            RetentionBy::Replica => conditions.high_watermark,
            // This is above the start if the disk is too full to save it.
            RetentionBy::Leader if conditions.is_stable => self.committed_target(conditions),
            RetentionBy::Leader => Offset::ZERO,
        };

        let local_log_start_offset =
            if conditions.is_stable { stored_end.min(conditions.high_watermark) } else { Offset::ZERO };
        RetentionLimits { log_start_offset, local_log_start_offset }
    }

    /// Applies a report of the storage, whose leader epoch cache is `epochs`. No other function changes the bounds.
    pub(crate) fn apply(&mut self, report: BoundsReport, epochs: &EpochCache) {
        match report {
            BoundsReport::Opened { start, local_start, next_offset } => {
                self.start = start;
                self.local_start = local_start;
                // The target also restores a start that a follower has lowered to accept the batch around it.
                self.target = self.target.min(next_offset);
                self.erased_below = self.erased_below.min(next_offset).max(start);
            }
            BoundsReport::Saved { start } => {
                self.start = self.start.max(start);
                self.is_saving = false;
            }
            BoundsReport::Removed { start, local_start } => {
                self.start = self.start.max(start);
                self.local_start = self.local_start.max(local_start);
            }
        }

        self.local_start = self.local_start.max(self.start);
        self.target = self.target.max(self.start);
        self.epoch_before_start = Offset::from_wire(self.start.get() - 1).and_then(|last| epochs.epoch_at(last));
    }

    fn committed_target(&self, conditions: Conditions) -> Offset {
        self.target.min(conditions.high_watermark)
    }
}
