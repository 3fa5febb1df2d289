//! The changes that the broker must apply when metadata records are committed.

use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_extension::loss::Losses;
use ottla_protocol::ids::{LeaderEpoch, LogId, NodeId, PartitionEpoch, PartitionId, TopicId, Uuid};
use ottla_storage_api::log::DeletedLog;

use super::image::{Image, Topic};

/// A partition that has a replica on this node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HostedPartition {
    /// The id of the partition's log.
    pub log: LogId,
    /// The topic's name.
    pub topic: Arc<str>,
    /// The `directory.id` of the replica's log directory as recorded in the metadata, if any. `LOST_DIRECTORY` if the
    /// replica is marked as lost.
    pub log_dir: Option<Uuid>,
    /// The leader, if there is one.
    pub leader: Option<NodeId>,
    /// The leader epoch.
    pub leader_epoch: LeaderEpoch,
    /// The partition epoch.
    pub partition_epoch: PartitionEpoch,
    /// The assigned replicas.
    pub replicas: Vec<NodeId>,
    /// The in-sync replicas.
    pub isr: Vec<NodeId>,
    /// The replicas that a reassignment is adding.
    pub adding: Vec<NodeId>,
    /// Whether the controller counts on replicas outside the ISR to have all committed records (KIP-966).
    pub has_eligible_replicas: bool,
    /// Where committed records may have been lost (ADR 0044).
    pub losses: Losses,
}

impl HostedPartition {
    /// Returns the partition's state if `node` hosts a replica of it.
    #[must_use]
    pub fn of(topic: &Topic, id: PartitionId, node: NodeId) -> Option<Self> {
        let partition = topic.partition(id).filter(|partition| partition.replicas.contains(&node))?;
        Some(Self {
            log: LogId { topic_id: topic.id, partition: id },
            topic: topic.name.clone(),
            log_dir: if partition.is_lost(node) { Some(super::LOST_DIRECTORY) } else { partition.directory_of(node) },
            leader: partition.leader,
            leader_epoch: partition.leader_epoch,
            partition_epoch: partition.partition_epoch,
            replicas: partition.replicas.clone(),
            isr: partition.isr.clone(),
            adding: partition.adding.clone(),
            has_eligible_replicas: !partition.eligible_leader_replicas.is_empty(),
            losses: partition.losses.clone(),
        })
    }

    /// Returns every partition with a replica on `node`.
    #[must_use]
    pub fn all(image: &Image, node: NodeId) -> Vec<Self> {
        let topics = image.topics.iter();
        topics.flat_map(|topic| topic.iter().filter_map(|(id, _)| Self::of(topic, id, node))).collect()
    }
}

/// A committed metadata change that the broker must apply. Changes are emitted in metadata log order.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Change {
    /// A new or expanded topic has replicas on this node. The broker opens or creates their logs.
    PartitionsAdded(Vec<HostedPartition>),
    /// A hosted partition's leader, epochs, replicas, ISR or log directory changed. Also emitted when a reassignment
    /// adds a replica on this node.
    PartitionChanged(HostedPartition),
    /// The partition was reassigned away from this node. The broker deletes the log.
    ReplicaRemoved(LogId),
    /// Describes all partitions of a topic whose `TopicDeleted` follows, unless a snapshot has skipped the deletion.
    /// Unlike the other changes, this is also emitted before the node has caught up.
    DeletionDescribed(Vec<DeletedLog>),
    /// A topic was deleted. The broker deletes its local logs.
    TopicDeleted {
        /// The id of the deleted topic.
        topic_id: TopicId,
        /// The name of the deleted topic.
        name: Arc<str>,
        /// The topic's logs on this node.
        logs: Vec<LogId>,
    },
    /// A topic has gained partitions.
    TopicGrown {
        /// The topic's id.
        topic_id: TopicId,
        /// The number of partitions that it had before.
        old_count: u32,
    },
    /// A broker registered, was fenced or unfenced, entered controlled shutdown, or was unregistered.
    BrokerChanged(NodeId),
    /// A topic's overrides changed, which may change its effective configuration.
    TopicConfigChanged(TopicId),
    /// A dynamic broker config changed, which may change the effective configuration of any topic.
    BrokerConfigChanged,
    /// An ACL was created or deleted.
    AclsChanged,
    /// A client quota was set or removed. Also emitted when the node has caught up, if there are any quotas.
    QuotasChanged,
    /// A SCRAM credential of this existing user was added, replaced or removed, and the user still exists.
    CredentialsChanged(String),
    /// The last SCRAM credential of this user was removed.
    UserDeleted(String),
}
