//! The health of a node and of its cluster, for probes and metrics.

use super::Node;
use crate::metadata::Broker;

/// Counts of cluster-wide problems. The active controller reports them, because a leaderless partition or a fenced
/// broker cannot be relied on to report itself.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct ClusterHealth {
    /// Partitions without a leader (Kafka's `OfflinePartitionsCount`).
    pub leaderless_partitions: usize,
    /// Registered brokers that are fenced (`FencedBrokerCount`).
    pub fenced_brokers: usize,
}

impl Node {
    /// Returns whether this node is a broker that should not get client traffic: it is starting, fenced or shutting
    /// down.
    #[must_use]
    pub fn is_inactive_broker(&self) -> bool {
        let is_active = self.image().brokers.get(&self.config.node_id).is_some_and(Broker::is_active);
        self.properties.is_broker && !(is_active && self.broker.is_serving())
    }

    /// Returns the cluster's health, or `None` if this node is not the active controller. Only one node reports these
    /// counts, so a sum over all nodes is correct.
    #[must_use]
    pub fn cluster_health(&self) -> Option<ClusterHealth> {
        self.controller.as_ref()?;
        let image = self.image();
        let partitions = image.topics.iter().flat_map(|topic| &topic.partitions);
        Some(ClusterHealth {
            leaderless_partitions: partitions.filter(|partition| partition.leader.is_none()).count(),
            fenced_brokers: image.brokers.values().filter(|broker| broker.is_fenced).count(),
        })
    }
}
