//! Who leads a partition, as far as one replica knows.

use alloc::vec::Vec;

use ottla_protocol::ids::{LeaderEpoch, NodeId, Offset, PartitionEpoch};

use super::leadership::Leadership;
use crate::metadata::HostedPartition;
use crate::primitives::time::Mono;

/// The controller's decision on an ISR proposal.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum IsrOutcome {
    /// The controller committed this ISR.
    Changed { leader_epoch: LeaderEpoch, partition_epoch: PartitionEpoch, isr: Vec<NodeId> },
    /// The proposal was definitely not committed. The leader may make another one.
    Rejected,
    /// The leader's partition state is stale. It must wait for newer metadata.
    Outdated,
}

/// A replica's role.
///
/// | state | condition | ends when |
/// |---|---|---|
/// | leader | `leader == Some(node)` | the metadata names another leader or none, or the replica resigns |
/// | resigned | `has_resigned`, and `leader` is `None` | the leader epoch increases |
/// | follower | otherwise | the metadata names this replica as the leader |
///
/// Invariants: it has a [`Leadership`] exactly while it leads, and a new one in each leader epoch. Metadata with an
/// older partition epoch is ignored.
#[derive(Debug)]
pub(crate) struct Role {
    node: NodeId,
    leader: Option<NodeId>,
    leader_epoch: LeaderEpoch,
    epoch_start: Offset,
    /// Whether this replica has given up leadership in this epoch, without waiting for the metadata to show that.
    has_resigned: bool,
    /// Whether the latest metadata lists this replica in the ISR.
    is_in_sync: bool,
    partition_epoch: PartitionEpoch,
    replica_count: usize,
    /// The replicas that a reassignment is adding.
    adding: Vec<NodeId>,
    has_eligible_replicas: bool,
    leadership: Option<Leadership>,
    leader_high_watermark: Offset,
    /// `replica.lag.time.max.ms`.
    lag_time_max_ms: i64,
}

impl Role {
    pub(crate) fn new(node: NodeId, hosted: &HostedPartition, lag_time_max_ms: i64, now: Mono) -> Self {
        let leads = hosted.leader == Some(node);
        Self {
            node,
            leader: hosted.leader,
            leader_epoch: hosted.leader_epoch,
            epoch_start: Offset::ZERO,
            has_resigned: false,
            is_in_sync: hosted.isr.contains(&node),
            partition_epoch: hosted.partition_epoch,
            replica_count: hosted.replicas.len(),
            adding: hosted.adding.clone(),
            has_eligible_replicas: hosted.has_eligible_replicas,
            leadership: leads.then(|| Leadership::begin(node, &hosted.replicas, &hosted.isr, now)),
            leader_high_watermark: Offset::ZERO,
            lag_time_max_ms,
        }
    }

    /// Applies a partition state. A new leader's epoch starts at `next_offset`. Returns `false` if the state is stale.
    pub(crate) fn apply(&mut self, hosted: &HostedPartition, next_offset: Offset, now: Mono) -> bool {
        if hosted.partition_epoch < self.partition_epoch {
            return false;
        }

        let has_changed = hosted.partition_epoch > self.partition_epoch;
        let is_new_epoch = hosted.leader_epoch > self.leader_epoch;

        self.partition_epoch = hosted.partition_epoch;
        self.leader_epoch = hosted.leader_epoch;
        self.replica_count = hosted.replicas.len();
        self.adding.clone_from(&hosted.adding);
        self.has_eligible_replicas = hosted.has_eligible_replicas;
        self.is_in_sync = hosted.isr.contains(&self.node);

        if is_new_epoch {
            self.has_resigned = false;
        }
        self.leader = if self.has_resigned { None } else { hosted.leader };

        if self.leader != Some(self.node) {
            self.leadership = None;
        } else if !is_new_epoch && let Some(leadership) = &mut self.leadership {
            leadership.set_replicas(self.node, &hosted.replicas);

            // The AlterPartition response may already have delivered the same state. Confirming the ISR again would
            // then clear a newer proposal that is in flight.
            if has_changed {
                leadership.confirm(&hosted.isr);
            }
        } else {
            self.leadership = Some(Leadership::begin(self.node, &hosted.replicas, &hosted.isr, now));
            self.epoch_start = next_offset;
        }

        true
    }

    /// Applies the outcome of the ISR proposal made at partition epoch `based_on`. Returns whether it had an effect.
    pub(crate) fn on_isr_outcome(&mut self, based_on: PartitionEpoch, outcome: &IsrOutcome) -> bool {
        if based_on != self.partition_epoch {
            return false;
        }
        let Some(leadership) = &mut self.leadership else { return false };

        match outcome {
            IsrOutcome::Changed { leader_epoch, partition_epoch, isr } => {
                if *leader_epoch != self.leader_epoch {
                    return false;
                }
                self.partition_epoch = *partition_epoch;
                leadership.confirm(isr);
            }
            IsrOutcome::Rejected => leadership.clear_proposal(),
            IsrOutcome::Outdated => return false,
        }

        true
    }

    /// Stops leading for the rest of this epoch.
    pub(crate) fn resign(&mut self) {
        self.has_resigned = true;
        self.leader = None;
        self.leadership = None;
    }

    /// Starts the epoch no earlier than `offset`, because the log has been opened or restarted there.
    pub(crate) fn raise_epoch_start(&mut self, offset: Offset) {
        self.epoch_start = self.epoch_start.max(offset);
    }

    /// Starts the epoch no later than `next_offset`, because earlier records were truncated or could not be written.
    pub(crate) fn limit_epoch_start(&mut self, next_offset: Offset) {
        self.epoch_start = self.epoch_start.min(next_offset);
    }

    pub(crate) const fn on_leader_high_watermark(&mut self, high_watermark: Offset) {
        self.leader_high_watermark = high_watermark;
    }

    pub(crate) const fn node(&self) -> NodeId {
        self.node
    }

    pub(crate) const fn leader(&self) -> Option<NodeId> {
        self.leader
    }

    pub(crate) const fn leader_epoch(&self) -> LeaderEpoch {
        self.leader_epoch
    }

    /// Returns a leader's log end offset at the start of its epoch.
    pub(crate) const fn epoch_start(&self) -> Offset {
        self.epoch_start
    }

    pub(crate) const fn is_in_sync(&self) -> bool {
        self.is_in_sync
    }

    pub(crate) const fn has_resigned(&self) -> bool {
        self.has_resigned
    }

    pub(crate) const fn partition_epoch(&self) -> PartitionEpoch {
        self.partition_epoch
    }

    pub(crate) const fn replica_count(&self) -> usize {
        self.replica_count
    }

    pub(crate) fn adding(&self) -> &[NodeId] {
        &self.adding
    }

    pub(crate) const fn has_eligible_replicas(&self) -> bool {
        self.has_eligible_replicas
    }

    /// Returns the high watermark in the latest response of a follower's leader.
    pub(crate) const fn leader_high_watermark(&self) -> Offset {
        self.leader_high_watermark
    }

    pub(crate) const fn lag_time_max_ms(&self) -> i64 {
        self.lag_time_max_ms
    }

    pub(crate) const fn leadership(&self) -> Option<&Leadership> {
        self.leadership.as_ref()
    }

    pub(crate) const fn leadership_mut(&mut self) -> Option<&mut Leadership> {
        self.leadership.as_mut()
    }
}
