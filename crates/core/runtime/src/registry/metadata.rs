//! What the service must know about the cluster.

use ottla_collections::OrdSet;
use ottla_engine::config::NodeConfig;
use ottla_engine::metadata::{Image, OFFSETS_TOPIC, topic_config};
use ottla_protocol::ids::{LeaderEpoch, NodeId, TopicId};

/// The part of the cluster's metadata that concerns the registry.
#[derive(Debug, Clone, Default)]
pub struct Metadata {
    /// The name of the registry's topic.
    pub name: String,
    /// The topic, if it is known to exist.
    pub topic: Option<Topic>,
    /// The leaders of the partitions of `__consumer_offsets`. Includes `None` if a partition has no leader.
    pub group_coordinators: OrdSet<Option<NodeId>>,
    /// The number of brokers that can get new replicas.
    pub active_brokers: usize,
}

/// The registry's topic.
#[derive(Debug, Clone)]
pub struct Topic {
    /// The topic id.
    pub id: TopicId,
    /// The leader of its only partition.
    pub leader: Option<NodeId>,
    /// The leader epoch, if it is known.
    pub leader_epoch: Option<LeaderEpoch>,
    /// `delete.retention.ms`.
    pub delete_retention_ms: u64,
    /// Set if the topic, which another program may have created, could lose schemas. The message says how to fix that.
    pub problem: Option<String>,
}

impl Metadata {
    /// Reads a node's metadata image.
    #[must_use]
    pub fn of(image: &Image, config: &NodeConfig) -> Self {
        let name = &config.registry.topic;
        let topic = image.topics.by_name(name).map(|topic| {
            let partitions = topic.partitions.len();
            let config = topic_config(image, config, topic);
            let policy = config.log.cleanup_policy;
            let problem = if partitions != 1 {
                Some(format!("has {partitions} partitions instead of one. Set ottla.registry.topic to another topic"))
            } else if policy.delete || !policy.compact {
                Some("could lose schemas to retention. Set cleanup.policy=compact on it".to_owned())
            } else if config.unclean_leader_election_enable {
                Some("could lose schemas in a failover. Set unclean.leader.election.enable=false on it".to_owned())
            } else {
                None
            };

            Topic {
                id: topic.id,
                leader: topic.partitions.first().and_then(|partition| partition.leader),
                leader_epoch: topic.partitions.first().map(|partition| partition.leader_epoch),
                delete_retention_ms: config.log.delete_retention_ms.unsigned_abs(),
                problem: problem.map(|it| format!("The registry does not write to topic {name}, because it {it}")),
            }
        });

        let offsets = image.topics.by_name(OFFSETS_TOPIC).into_iter().flat_map(|topic| &topic.partitions);
        Self {
            name: name.clone(),
            topic,
            group_coordinators: offsets.map(|partition| partition.leader).collect(),
            active_brokers: image.brokers.values().filter(|broker| broker.is_active()).count(),
        }
    }
}
