//! What a mirror looks up in the metadata of a cluster.

use std::collections::BTreeMap;

pub(crate) use ottla_admin::{Metadata, TopicConfigs, TopicDescription as Topic};
use ottla_client_core::TopicPartition;
use ottla_protocol::ids::{LeaderEpoch, NodeId, TopicId};

/// Configs by name.
pub(crate) type Configs = BTreeMap<String, String>;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Leader {
    pub(crate) node: NodeId,
    /// `None` before Kafka 2.1 (KIP-320), and in some other implementations.
    pub(crate) epoch: Option<LeaderEpoch>,
}

pub(crate) trait Lookups {
    fn leader(&self, partition: &TopicPartition) -> Option<Leader>;

    fn all_partitions(&self) -> Vec<TopicPartition>;
}

impl Lookups for Metadata {
    fn leader(&self, partition: &TopicPartition) -> Option<Leader> {
        let partition = self.partition(partition)?;
        Some(Leader { node: partition.leader?, epoch: partition.leader_epoch })
    }

    fn all_partitions(&self) -> Vec<TopicPartition> {
        self.partitions().map(|(partition, _)| partition).collect()
    }
}

/// Returns a topic's id, which is zero before Kafka 2.8 (KIP-516).
pub(crate) fn id_of(topic: &Topic) -> TopicId {
    topic.id.unwrap_or(TopicId::ZERO)
}
