//! The topics of a cluster, with their leaders and configs.

use std::collections::BTreeMap;
use std::sync::Arc;

use ottla_client_core::TopicPartition;
use ottla_common::log::LogId;
use ottla_protocol::ids::{LeaderEpoch, NodeId, TopicId};

/// Configs by name.
pub(crate) type Configs = BTreeMap<String, String>;

#[derive(Debug, Clone, Default)]
pub(crate) struct TopicConfigs {
    /// The topic's own configs.
    pub(crate) overrides: Configs,
    /// All its configs, including the cluster's defaults.
    pub(crate) effective: Configs,
}

/// One broker's view of its cluster.
#[derive(Debug, Clone, Default)]
pub(crate) struct Metadata {
    pub(crate) cluster_id: Option<String>,
    pub(crate) brokers: Vec<NodeId>,
    pub(crate) topics: BTreeMap<Arc<str>, Topic>,
}

#[derive(Debug, Clone)]
pub(crate) struct Topic {
    /// Zero before Kafka 2.8 (KIP-516).
    pub(crate) id: TopicId,
    pub(crate) is_internal: bool,
    pub(crate) replication_factor: usize,
    /// By partition index.
    pub(crate) leaders: Vec<Option<Leader>>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Leader {
    pub(crate) node: NodeId,
    /// `None` before Kafka 2.1 (KIP-320), and in some other implementations.
    pub(crate) epoch: Option<LeaderEpoch>,
}

impl Metadata {
    pub(crate) fn leader(&self, partition: &TopicPartition) -> Option<Leader> {
        let index = usize::try_from(partition.partition.get()).ok()?;
        *self.topics.get(&partition.topic)?.leaders.get(index)?
    }

    pub(crate) fn leader_epoch(&self, partition: &TopicPartition) -> Option<LeaderEpoch> {
        self.leader(partition)?.epoch
    }

    /// Returns a partition's log, whose topic id is zero if it is unknown.
    pub(crate) fn log(&self, partition: &TopicPartition) -> LogId {
        let topic_id = self.topics.get(&partition.topic).map_or(TopicId::ZERO, |topic| topic.id);
        LogId { topic_id, partition: partition.partition }
    }

    pub(crate) fn all_partitions(&self) -> Vec<TopicPartition> {
        let mut partitions = Vec::new();
        for (name, topic) in &self.topics {
            partitions
                .extend((0..).take(topic.leaders.len()).map(|index| TopicPartition::new(Arc::clone(name), index)));
        }
        partitions
    }
}
