//! Connects [`LogBounds`](super::state::bounds::LogBounds), which has the rules, to its proposers and to the storage.

use ottla_protocol::ids::Offset;
use ottla_storage_api::log::{DiskJob, RemovedSegments, RetentionLimits};

use super::Replica;
use super::state::acks::Completion;
use super::state::bounds::{BoundsReport, Conditions, Proposer, RetentionBy};
use super::state::leadership::Followers;
use crate::interface::effect::{Effect, Effects};
use crate::interface::event::{Cause, EventKind, Events, ExpiryReason};
use crate::metadata::Partition;
use crate::primitives::time::Mono;

impl Replica {
    pub(crate) const fn log_start_offset(&self) -> Offset {
        self.bounds.start()
    }

    /// Returns the offset below which every replica has to erase deleted records (ADR 0049).
    pub(crate) const fn erased_below(&self) -> Offset {
        self.bounds.erased_below()
    }

    /// Returns the first offset on this broker's disk.
    pub(crate) const fn local_log_start_offset(&self) -> Offset {
        self.bounds.local_start()
    }

    /// Returns the offset below which this leader and its followers have deleted all records. A leader confirms a
    /// deletion, and deletes remote segments, only below this offset (ADR 0031).
    ///
    /// Below `min.insync.replicas`, the successor can be an eligible leader replica outside the ISR (KIP-966). Those
    /// of `partition` therefore count too, even if they are down.
    pub(crate) fn low_watermark(&self, among: Followers, partition: Option<&Partition>, may_be_fenced: bool) -> Offset {
        let Some(leadership) = self.role.leadership() else { return Offset::ZERO };
        let own = self.bounds.start();
        let lowest = leadership.lowest_log_start(among).map_or(own, |lowest| lowest.min(own));
        if self.has_min_isr() {
            return lowest;
        }

        if self.may_have_successor(may_be_fenced) {
            return Offset::ZERO;
        }
        let Some(partition) = partition else { return lowest };

        // The metadata may not have the latest ISR shrink yet.
        let electable = partition.isr.iter().chain(partition.eligible_leader_replicas.iter());
        electable.filter_map(|node| leadership.log_start_of(*node)).fold(lowest, Offset::min)
    }

    /// Returns the lowest log start offset among the live followers, if this replica leads any.
    pub(crate) fn followers_log_start(&self) -> Option<Offset> {
        self.role.leadership()?.lowest_log_start(Followers::Live)
    }

    /// Proposes to delete the records below `to`.
    pub(crate) fn propose_log_start(&mut self, by: Proposer, to: Offset, effects: &mut Effects) {
        self.bounds.propose(by, to, self.conditions());
        self.save_log_start(effects);
    }

    /// Proposes the leader's log start offset. Its retention has deleted the records from `erased_below` on.
    pub(crate) fn follow_log_start(&mut self, start: Offset, erased_below: Offset, effects: &mut Effects) {
        self.bounds.propose(Proposer::Leader, erased_below.min(start), self.conditions());
        self.propose_log_start(Proposer::LeaderRetention, start, effects);
    }

    /// Has the storage apply the accepted proposals, as far as that is possible now.
    pub(crate) fn save_log_start(&mut self, effects: &mut Effects) {
        if let Some(to) = self.bounds.begin_save(self.conditions()) {
            effects.push(Effect::Disk(DiskJob::AdvanceLogStart(self.log, to, self.bounds.pending_cause())));
        }
    }

    /// Returns whether [`Self::save_log_start`] would start a job.
    pub(crate) fn is_log_start_due(&self) -> bool {
        self.bounds.is_save_due(self.conditions())
    }

    /// Handles the completion of that job.
    pub(crate) fn on_log_start_saved(
        &mut self,
        start: Offset,
        done: &mut impl Extend<Completion>,
        events: &mut Events<'_>,
    ) {
        if !self.expect_log_start(start, done, events) {
            return;
        }

        if start > self.bounds.start() {
            events.report(Cause::Node, || self.expiry_event(start, ExpiryReason::DeleteRecords, 0));
        }
        self.advance_bounds(BoundsReport::Saved { start }, done, events);
    }

    /// Handles the failure of that job. The next [`Self::save_log_start`] retries.
    pub(crate) const fn on_log_start_save_failed(&mut self) {
        self.bounds.on_save_failed();
    }

    /// Returns what the next retention job may delete. `by` says whose limits a follower without a hold applies.
    pub(crate) fn retention_limits(&self, by: RetentionBy, now: Mono) -> RetentionLimits {
        let by = if self.is_leader() {
            RetentionBy::Replica
        } else if self.active_hold().is_some() {
            // Only the leader knows the groups' positions.
            RetentionBy::Leader
        } else if self.config.hold().is_some() {
            // The leader may have room for the records that this disk has not.
            RetentionBy::Replica
        } else {
            by
        };

        let stored_end = if self.is_tiered() { self.stored_end() } else { Offset::ZERO };
        let mut limits = self.bounds.retention_limits(by, stored_end, self.conditions());
        if self.is_leader()
            && let Some(held_from) = self.held_from(now)
        {
            limits.log_start_offset = limits.log_start_offset.min(held_from);
        }
        limits
    }

    /// Handles one pass of a retention job.
    pub(crate) fn on_segments_removed(
        &mut self,
        pass: RemovedSegments,
        done: &mut impl Extend<Completion>,
        events: &mut Events<'_>,
    ) {
        let start = pass.log_start_offset;
        if !self.expect_log_start(start, done, events) {
            return;
        }

        events.report(Cause::Timer, || self.expiry_event(start, pass.reason.into(), pass.segments));
        self.advance_bounds(BoundsReport::Removed { start, local_start: pass.local_log_start_offset }, done, events);
    }

    pub(super) fn update_bounds(&mut self, report: BoundsReport) {
        self.derived.with_epochs(|epochs| self.bounds.apply(report, epochs));
    }

    fn advance_bounds(&mut self, report: BoundsReport, done: &mut impl Extend<Completion>, events: &mut Events<'_>) {
        let previous_start = self.bounds.start();
        self.update_bounds(report);

        if self.bounds.start() > previous_start {
            self.watermarks.on_log_start_advanced(self.bounds.start(), &self.derived);
        }
        self.check_invariants(done, events);
    }

    /// Returns whether the report of a new log start offset applies, which it does while the log is open.
    fn expect_log_start(&mut self, to: Offset, done: &mut impl Extend<Completion>, events: &mut Events<'_>) -> bool {
        let is_open = self.is_online().then_some(());
        self.expect_report(is_open, format_args!("the log start offset advanced to {to}"), done, events).is_some()
    }

    fn expiry_event(&self, new_start: Offset, reason: ExpiryReason, removed: u32) -> EventKind {
        // The storage knows only that the start has moved.
        let is_retention = reason == ExpiryReason::DeleteRecords && self.erased_below() < new_start;
        let reason = if is_retention { ExpiryReason::Retention } else { reason };

        EventKind::LogExpired { part: self.name.clone(), node: self.role.node(), new_start, reason, removed }
    }

    fn conditions(&self) -> Conditions {
        Conditions {
            is_leader: self.is_leader(),
            is_stable: self.is_online() && !self.is_truncating(),
            high_watermark: self.high_watermark(),
            next_offset: self.next_offset(),
        }
    }
}
