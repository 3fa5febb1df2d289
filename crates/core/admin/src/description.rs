//! What a Metadata response says about a cluster.

use std::collections::BTreeMap;
use std::sync::Arc;

use ottla_client_core::TopicPartition;
use ottla_protocol::ids::{LeaderEpoch, NodeId, PartitionId, TopicId};

/// One broker's view of the cluster.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Metadata {
    /// The cluster id, if the broker reports one.
    pub cluster_id: Option<String>,
    /// The broker that accepts requests for the controller. In a KRaft cluster, this is an arbitrary broker;
    /// [`describe_quorum`](crate::Admin::describe_quorum) names the active controller.
    pub controller: Option<NodeId>,
    /// The live brokers, sorted by id.
    pub brokers: Vec<BrokerDescription>,
    /// The topics, sorted by name.
    pub topics: Vec<TopicDescription>,
}

/// A broker and its advertised address.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BrokerDescription {
    /// The `node.id`.
    pub id: NodeId,
    /// The advertised host.
    pub host: String,
    /// The advertised port.
    pub port: i32,
    /// The `broker.rack`, if set.
    pub rack: Option<String>,
}

/// A topic and its partitions.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TopicDescription {
    /// The topic name.
    pub name: Arc<str>,
    /// The topic id; `None` before Kafka 2.8 (KIP-516).
    pub id: Option<TopicId>,
    /// Whether this is an internal topic, such as `__consumer_offsets`.
    pub is_internal: bool,
    /// The partitions, sorted by index.
    pub partitions: Vec<PartitionDescription>,
}

/// The replicas of a partition.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct PartitionDescription {
    /// The partition index.
    pub id: PartitionId,
    /// The leader; `None` if the partition is offline.
    pub leader: Option<NodeId>,
    /// The leader epoch; `None` before Kafka 2.1 (KIP-320).
    pub leader_epoch: Option<LeaderEpoch>,
    /// The replicas, with the preferred leader first. During a reassignment, the list has both the old and the new
    /// replicas.
    pub replicas: Vec<NodeId>,
    /// The in-sync replicas.
    pub isr: Vec<NodeId>,
    /// The replicas whose broker or log directory is offline.
    pub offline_replicas: Vec<NodeId>,
}

impl Metadata {
    /// Returns the topic with this name.
    #[must_use]
    pub fn topic(&self, name: &str) -> Option<&TopicDescription> {
        self.topics.get(self.topics.binary_search_by(|topic| (*topic.name).cmp(name)).ok()?)
    }

    /// Returns a partition, if it exists.
    #[must_use]
    pub fn partition(&self, partition: &TopicPartition) -> Option<&PartitionDescription> {
        self.topic(&partition.topic)?.partition(partition.partition)
    }

    /// Returns a topic's id, which is zero if the topic does not exist or the broker predates Kafka 2.8.
    #[must_use]
    pub fn topic_id(&self, name: &str) -> TopicId {
        self.topic(name).and_then(|topic| topic.id).unwrap_or(TopicId::ZERO)
    }

    /// Returns the names of the partitions' topics by id, for a response that has only the ids.
    pub fn names_by_id<'a>(
        &self,
        partitions: impl IntoIterator<Item = &'a TopicPartition>,
    ) -> BTreeMap<TopicId, &'a Arc<str>> {
        partitions.into_iter().map(|partition| (self.topic_id(&partition.topic), &partition.topic)).collect()
    }

    /// Iterates over the partitions of all topics, in sorted order.
    pub fn partitions(&self) -> impl Iterator<Item = (TopicPartition, &PartitionDescription)> {
        self.topics.iter().flat_map(|topic| topic.topic_partitions().zip(&topic.partitions))
    }
}

impl TopicDescription {
    /// Returns the partition with this index.
    #[must_use]
    pub fn partition(&self, id: PartitionId) -> Option<&PartitionDescription> {
        self.partitions.get(self.partitions.binary_search_by_key(&id, |partition| partition.id).ok()?)
    }

    /// Returns a `TopicPartition` for each partition.
    pub fn topic_partitions(&self) -> impl Iterator<Item = TopicPartition> {
        self.partitions.iter().map(|it| TopicPartition { topic: Arc::clone(&self.name), partition: it.id })
    }
}
