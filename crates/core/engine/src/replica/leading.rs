//! The leader side of replication: follower progress, ISR changes and `min.insync.replicas`.

use alloc::vec::Vec;

use ottla_config::replication::Replication;
use ottla_extension::loss::Loss;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{BrokerEpoch, LeaderEpoch, LogId, NodeId, Offset, PartitionEpoch};

use super::Replica;
use super::progress::Advance;
use super::state::acks::Completion;
use super::state::leadership::{FollowerPosition, IsrRules, Leadership};
use super::state::role::IsrOutcome;
use crate::interface::effect::Effects;
use crate::interface::event::{Cause, Events};
use crate::primitives::time::Now;

/// An ISR change for the leader to send in AlterPartition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct IsrProposal {
    pub(crate) log: LogId,
    pub(crate) leader_epoch: LeaderEpoch,
    /// The partition epoch that the proposal is based on.
    pub(crate) partition_epoch: PartitionEpoch,
    /// The proposed members, sorted by node id, each with its broker epoch if known.
    pub(crate) isr: Vec<(NodeId, Option<BrokerEpoch>)>,
    /// A loss for the controller to record. The members may then be unchanged.
    pub(crate) loss: Option<Loss>,
}

impl Replica {
    /// Records a follower's fetch offset as its log end offset, and advances the high watermark if possible.
    pub(crate) fn on_follower_fetch(
        &mut self,
        position: FollowerPosition,
        cause: Cause,
        now: Now,
        done: &mut impl Extend<Completion>,
        effects: &mut Effects,
        events: &mut Events<'_>,
    ) -> Advance {
        let leader_end = self.log_end_offset();
        let has_changed = self.role.leadership_mut().is_some_and(|it| it.on_fetch(position, leader_end, now.mono));
        if has_changed { self.advance_offsets(cause, now, done, effects, events) } else { Advance::default() }
    }

    /// Returns whether the leader has already recorded this follower position. If so, further fetches at the position
    /// only update timestamps, as long as this replica does not change.
    pub(crate) fn has_recorded(&self, position: FollowerPosition) -> bool {
        self.role.leadership().is_some_and(|it| it.has_recorded(position))
    }

    /// Returns whether this replica is the leader, and a follower may time out or join the ISR.
    pub(crate) fn needs_isr_check(&self) -> bool {
        self.has_followers()
            && self.role.leadership().is_some_and(|it| it.depends_on_time(self.role.node(), self.log_end_offset()))
    }

    /// Returns whether this replica is the leader and `node` is one of its followers.
    pub(crate) fn has_follower(&self, node: NodeId) -> bool {
        self.role.leadership().is_some_and(|it| it.has_follower(node))
    }

    /// Updates a follower's ISR eligibility, and advances the high watermark if possible.
    pub(crate) fn on_broker_changed(
        &mut self,
        node: NodeId,
        is_eligible: impl FnOnce(Option<BrokerEpoch>) -> bool,
        now: Now,
        done: &mut impl Extend<Completion>,
        effects: &mut Effects,
        events: &mut Events<'_>,
    ) -> Advance {
        let has_changed = self.role.leadership_mut().is_some_and(|it| it.on_broker_changed(node, is_eligible));
        if has_changed { self.advance_offsets(Cause::Node, now, done, effects, events) } else { Advance::default() }
    }

    /// Returns a proposal if the ISR should shrink or expand, or if there is a loss to report.
    pub(crate) fn propose_isr(&mut self, broker_epoch: BrokerEpoch, now: Now) -> Option<IsrProposal> {
        if !self.is_online() || self.is_reopening() {
            return None;
        }

        let rules = IsrRules {
            leader: self.role.node(),
            leader_log: self.log_start_offset()..self.log_end_offset(),
            // An ISR member can be elected, so it needs all committed records and all records from earlier epochs.
            min_end_offset: self.high_watermark().max(self.role.epoch_start()),
            // Below `min.insync.replicas`, the high watermark stalls while `acks=1` writes continue. If a follower
            // joined at the high watermark, its node would report ready without having those writes. Restarting the
            // leader would then lose them.
            must_be_caught_up: !self.has_min_isr(),
            min_kept_size: self.min_kept_isr(),
            lag_max_ms: self.role.lag_time_max_ms(),
            has_report: self.has_loss_to_report(),
        };

        let isr = self.role.leadership_mut()?.propose(&rules, broker_epoch, now.mono)?;
        Some(IsrProposal {
            log: self.log,
            leader_epoch: self.leader_epoch(),
            partition_epoch: self.role.partition_epoch(),
            isr,
            loss: self.report_loss(now.wall),
        })
    }

    /// Applies the outcome of the proposal made at partition epoch `based_on`. The outcome is ignored if a metadata
    /// update has since delivered a newer state, because another proposal may already be in flight.
    pub(crate) fn on_isr_outcome(
        &mut self,
        based_on: PartitionEpoch,
        outcome: &IsrOutcome,
        now: Now,
        done: &mut impl Extend<Completion>,
        effects: &mut Effects,
        events: &mut Events<'_>,
    ) -> Advance {
        self.on_loss_outcome(based_on, outcome);

        // The change may have completed the move, which raises the min ISR, or may have left an ELR. The response shows
        // neither, so the proposal stays in flight until the metadata arrives.
        let is_new_state =
            matches!(outcome, IsrOutcome::Changed { partition_epoch, .. } if *partition_epoch > based_on);
        if is_new_state && self.min_isr() < self.min_isr_with_adding() {
            return Advance::default();
        }

        if !self.role.on_isr_outcome(based_on, outcome) {
            return Advance::default();
        }
        self.advance_offsets(Cause::Node, now, done, effects, events)
    }

    /// Returns whether a proposal is still based on the current partition state. A newer state already reflects the
    /// proposal's outcome.
    pub(crate) fn awaits_outcome_of(&self, proposal: &IsrProposal) -> bool {
        self.is_leader() && self.role.partition_epoch() == proposal.partition_epoch
    }

    /// Re-evaluates the high watermark, after `min.insync.replicas` has changed or a follower may have timed out.
    pub(crate) fn maybe_advance_high_watermark(
        &mut self,
        now: Now,
        done: &mut impl Extend<Completion>,
        effects: &mut Effects,
        events: &mut Events<'_>,
    ) -> Advance {
        if self.is_online() {
            self.advance_offsets(Cause::Node, now, done, effects, events)
        } else {
            Advance::default()
        }
    }

    /// Returns whether the ISR has at least [`Self::min_isr`] members.
    pub(crate) fn has_min_isr(&self) -> bool {
        self.isr().len() >= self.min_isr()
    }

    /// Returns the ISR size that `acks=all` writes need. See [`Replication::min_isr`].
    pub(crate) fn min_isr(&self) -> usize {
        // An ELR is a promise that nothing is committed, and Apache Kafka's controller makes it by its own rule.
        if self.role.has_eligible_replicas() {
            return self.min_isr_with_adding();
        }
        self.replication().min_isr(self.config.min_insync_replicas)
    }

    /// Returns the min ISR by Apache Kafka's rule, which also counts the replicas that are being added.
    fn min_isr_with_adding(&self) -> usize {
        Replication { adding: 0, ..self.replication() }.min_isr(self.config.min_insync_replicas)
    }

    /// Returns the partition's counts. Only a leader knows the ISR.
    pub(super) fn replication(&self) -> Replication {
        Replication {
            has_leader: self.leader().is_some(),
            replicas: self.replica_count(),
            adding: self.role.adding().len(),
            in_sync: self.isr().len(),
        }
    }

    /// Returns whether this replica is the leader and the ISR would satisfy [`Self::min_isr`] without it.
    pub(crate) fn is_dispensable(&self) -> bool {
        self.isr().len() > self.min_isr().max(1)
    }

    /// Gives up leadership for the rest of this epoch, after the controller has removed this replica from the ISR.
    pub(crate) fn resign(&mut self, done: &mut impl Extend<Completion>) {
        if self.is_leader() {
            self.role.resign();
            self.fail_waiting(ErrorCode::NotLeaderOrFollower, done);
        }
    }

    /// Returns whether the high watermark has reached the start of this leader epoch. Only then does the high watermark
    /// cover everything that earlier leaders acknowledged (KIP-207).
    pub(crate) fn is_high_watermark_current(&self) -> bool {
        self.high_watermark() >= self.role.epoch_start() || !self.has_followers()
    }

    /// Returns whether this replica leads a partition that has other replicas.
    pub(crate) fn has_followers(&self) -> bool {
        self.replica_count() > 1 && self.is_leader()
    }

    /// Returns whether another replica may have replaced this leader without its knowledge (ADR 0031). The argument is
    /// [`Context::may_be_fenced`](crate::context::Context::may_be_fenced).
    pub(crate) fn may_have_successor(&self, may_be_fenced: bool) -> bool {
        may_be_fenced && self.has_followers()
    }

    /// Returns the committed ISR, or an empty slice if this replica is not the leader.
    pub(crate) fn isr(&self) -> &[NodeId] {
        self.role.leadership().map_or(&[], Leadership::isr)
    }

    /// Selects an in-sync follower that satisfies `is_candidate` to serve a consumer at offset `from` (KIP-392).
    pub(crate) fn preferred_read_replica(&self, is_candidate: impl Fn(NodeId) -> bool, from: Offset) -> Option<NodeId> {
        self.role.leadership()?.preferred_read_replica(is_candidate, from)
    }
}
