//! The health of a node and of its cluster, for probes and metrics.

use alloc::vec::Vec;

use ottla_collections::OrdSet;
use ottla_extension::mirror::MirrorId;
use ottla_extension::problem::NodeProblem;
use ottla_protocol::ids::{LogId, Offset, PartitionId};
use ottla_storage_api::memory::StateKind;

use super::Node;
use crate::budget::{PartitionFootprint, config_bytes};
use crate::interface::event::PartitionName;
use crate::interface::memory::BudgetReport;
use crate::metadata::{Broker, PartitionChanges, PartitionCounts, layers};
use crate::primitives::time::Mono;
use crate::quorum::raft::QuorumStatus;

/// Cluster-wide counts. The active controller reports them, because a leaderless partition or a fenced broker cannot
/// be relied on to report itself.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct ClusterHealth {
    /// All topics.
    pub topics: usize,
    /// All partitions.
    pub partitions: usize,
    /// The partitions by state.
    pub partition_counts: PartitionCounts,
    /// Registered brokers that are not fenced.
    pub active_brokers: usize,
    /// Registered brokers that are fenced.
    pub fenced_brokers: usize,
}

/// How far a node has followed the metadata log.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct MetadataStatus {
    /// The node's view of the quorum.
    pub quorum: QuorumStatus,
    /// The offset after the last record in the node's image.
    pub applied_offset: Offset,
    /// The elections and ISR changes that the node has applied.
    pub partition_changes: PartitionChanges,
}

impl Node {
    /// Returns whether this node is a broker that should not get client traffic: it is starting, fenced or shutting
    /// down.
    #[must_use]
    pub fn is_inactive_broker(&self) -> bool {
        let is_active = self.image().brokers.get(&self.config.node_id).is_some_and(Broker::is_active);
        self.static_config.is_broker && !(is_active && self.broker.is_serving())
    }

    /// Lists this node's current problems, with at most 1,000 replicas for each kind. Healthy replicas cost nothing.
    /// The problems of the quorum come first.
    pub fn problems(&self) -> impl Iterator<Item = NodeProblem> {
        let no_controller = self.leaderless.is_overdue().then_some(NodeProblem::NoController);
        let leaderless = self.leaderless.is_overdue().then(|| NodeProblem::Leaderless(self.raft.member_status()));

        let recovering = self.raft.is_recovering().then_some(NodeProblem::VoterRecovering);
        let damaged = self.metadata_status().quorum.is_damaged.then_some(NodeProblem::MetadataDamaged);
        let restores = self.image().configs.hidden_topics().filter(|(_, id)| !self.has_mirror(id));
        let restores = restores.filter_map(|(topic, _)| self.unfinished_restore(topic));
        let budgets = self.budgets().filter_map(|report| report.into_problem(&self.budgets.pool));
        let quorum = no_controller.into_iter().chain(leaderless).chain(recovering).chain(damaged);
        let losses = self.broker.losses(layers(self.image(), &self.config).losses_acknowledged_until());

        let authorizer = self.config.security.authorizer.as_ref();
        let is_holding = authorizer.is_some_and(|authorizer| authorizer.is_holding(self.image().security.acls()));
        let hold = is_holding.then_some(NodeProblem::AccessOnHold);

        let clock_error_ms = match &self.controller {
            Some(controller) => controller.clock_error_ms(),
            None => self.broker.clock_error_ms(),
        };
        let clock = clock_error_ms.map(|ahead_ms| NodeProblem::WrongClock { ahead_ms });

        quorum
            .chain(hold)
            .chain(clock)
            .chain(self.broker.problems(&self.config))
            .chain(losses)
            .chain(restores)
            .chain(budgets)
    }

    /// Returns the status of the kinds of state that the engine owns. The driver knows that of the others.
    pub fn budgets(&self) -> impl Iterator<Item = BudgetReport> {
        let of_controller = self.controller.as_ref().map_or(&self.budgets, |controller| controller.budgets());
        let metadata = [StateKind::Partitions, StateKind::Configs].map(|kind| of_controller.report(kind));
        self.broker.state_bytes().into_iter().map(|(kind, _)| self.budgets.report(kind)).chain(metadata)
    }

    /// Records the size of the metadata in the memory pool.
    pub(super) fn record_metadata_memory(&self) {
        let pool = &self.budgets.pool;
        pool.set(StateKind::Partitions, PartitionFootprint::of(self.config.node_id, self.image()).bytes());
        pool.set(StateKind::Configs, config_bytes(self.image()));
    }

    /// Records the broker's state in the memory pool.
    pub(super) fn record_broker_memory(&self) {
        for (kind, bytes) in self.broker.state_bytes() {
            self.budgets.pool.set(kind, bytes);
        }
    }

    /// Lists the mirrors whose state this node leads, unless they have been promoted. Whether one has stopped depends on
    /// the time, and an idle node takes no steps, so they are not among [`Self::problems`].
    #[must_use]
    pub fn mirrors(&self, now: Mono) -> Vec<NodeProblem> {
        let mut states = Vec::new();
        let mut with_copies = OrdSet::new();
        for (topic, id) in self.image().configs.hidden_topics() {
            match MirrorId::parse(id) {
                Some(mirror) if MirrorId::of_state_topic(topic) == Some(mirror) => states.push((mirror.name, topic)),
                Some(mirror) => _ = with_copies.insert(mirror.name),
                None => {}
            }
        }

        let mirrors = states.into_iter();
        mirrors.filter_map(|(name, topic)| self.unfinished_mirror(topic, with_copies.contains(name), now)).collect()
    }

    /// A mirror without hidden copies has been promoted, unless it reports that it is still running.
    fn unfinished_mirror(&self, state_topic: &str, has_copies: bool, now: Mono) -> Option<NodeProblem> {
        let log = LogId { topic_id: self.image().topics.by_name(state_topic)?.id, partition: PartitionId::new(0) };
        let status = self.broker.mirror_status(log, now)?;

        let is_running = !status.is_stopped && status.report.as_ref().is_some_and(|report| !report.is_promoted);
        (has_copies || is_running).then_some(NodeProblem::Mirror(status))
    }

    /// Returns whether a restore id is that of a mirror which still has its state. Without that, a copy is like an
    /// abandoned restore.
    fn has_mirror(&self, restore_id: &str) -> bool {
        MirrorId::parse(restore_id)
            .is_some_and(|id| self.image().configs.restore_id(&id.state_topic()) == Some(restore_id))
    }

    /// Only the leader of the first partition reports a restore, so that a health check lists the topic once.
    fn unfinished_restore(&self, name: &str) -> Option<NodeProblem> {
        let topic = self.image().topics.by_name(name)?;
        let (partition, state) = topic.iter().next()?;
        let is_leader = state.leader == Some(self.config.node_id);
        is_leader.then(|| NodeProblem::RestoreUnfinished(PartitionName { topic: topic.name.clone(), partition }))
    }

    /// Returns the cluster's health, or `None` if this node is not the active controller. Only one node reports these
    /// counts, so a sum over all nodes is correct.
    #[must_use]
    pub fn cluster_health(&self) -> Option<ClusterHealth> {
        self.controller.as_ref()?;

        let image = self.image();
        let fenced_brokers = image.brokers.values().filter(|broker| broker.is_fenced).count();
        Some(ClusterHealth {
            topics: image.topics.len(),
            partitions: image.topics.partition_count(),
            partition_counts: image.topics.partition_counts(),
            active_brokers: image.brokers.len() - fenced_brokers,
            fenced_brokers,
        })
    }

    /// Returns how far this node has followed the metadata log.
    #[must_use]
    pub fn metadata_status(&self) -> MetadataStatus {
        MetadataStatus {
            quorum: self.raft.status(),
            applied_offset: self.image().end_offset,
            partition_changes: self.metadata.partition_changes(),
        }
    }

    /// Summarizes all of this node's replicas at once.
    #[cfg(test)]
    pub(crate) fn replication(&self) -> super::ReplicationReport {
        super::ReplicationReport::of(&self.replicas(None).collect::<Vec<_>>())
    }
}
