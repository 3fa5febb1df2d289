//! The metadata of a topic, as far as a measurement needs it.

use alloc::sync::Arc;

use ottla_protocol::group::coordinator_partition;
use ottla_protocol::ids::{LeaderEpoch, NodeId, PartitionId, TopicId};

/// A topic and its leaders.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Topic {
    /// The topic name.
    pub name: Arc<str>,
    /// The topic id; zero if the cluster predates KIP-516.
    pub id: TopicId,
    /// The leader of each partition, by index.
    pub leaders: Arc<[Leader]>,
}

/// The leader of a partition.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Leader {
    /// The broker; `None` if the partition is offline.
    pub node: Option<NodeId>,
    /// The leader epoch, if it is known.
    pub epoch: Option<LeaderEpoch>,
}

impl Topic {
    /// Returns `None` if the partition does not exist, for example because the topic was re-created with fewer
    /// partitions.
    pub(crate) fn leader(&self, partition: PartitionId) -> Option<Leader> {
        self.leaders.get(usize::try_from(partition.get()).ok()?).copied()
    }

    /// Returns a group's coordinator. This topic must be `__consumer_offsets`.
    pub(crate) fn coordinator(&self, group_id: &str) -> Option<NodeId> {
        self.leader(coordinator_partition(group_id, self.leaders.len().try_into().ok()?))?.node
    }
}
