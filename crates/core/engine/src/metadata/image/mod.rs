//! The metadata image: the brokers, topics, configs and features that result from replaying the metadata log.
//!
//! An image always reflects a prefix of the metadata log. [`Image::replay`] applies one more metadata record. The
//! caller sets `end_offset`, `epoch` and `kraft_version`.

mod broker;
mod broker_index;
mod configs;
mod deleted_names;
mod partition;
mod partition_counts;
mod replay;
mod security;
mod snapshot;
#[cfg(test)]
mod tests;
mod topics;

use alloc::string::String;

use ottla_collections::OrdMap;
use ottla_planner::PartitionState;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{BrokerEpoch, LogId, NodeId, Offset};
use ottla_protocol::messages::RegisterControllerRecord;

pub use broker::{Broker, Endpoint};
pub(crate) use broker::{OTTLA_BROKER, memory_level};
pub use configs::{ConfigResource, Configs, ResourceType};
pub use deleted_names::DeletedNames;
pub use partition::Partition;
pub(crate) use partition::{NO_LEADER, has_chosen_factor, mark_chosen_factor, node_ids_to_wire};
pub use partition_counts::PartitionCounts;
pub use replay::ReplayError;
pub(crate) use replay::type_name;
pub use security::SecurityMetadata;
pub(crate) use security::{acl_of, credential_record, entity_of, quota_record};
pub(crate) use snapshot::METADATA_VERSION;
pub(crate) use topics::{PartitionEntry, topic_record};
pub use topics::{Topic, Topics};

/// The cluster's metadata at one offset of its log.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct Image {
    /// The offset after the last applied record.
    pub end_offset: Offset,
    /// The quorum epoch of the last applied record.
    pub epoch: i32,
    /// Finalized features by name (KIP-584), without `kraft.version`.
    pub features: OrdMap<String, i16>,
    /// The level of `kraft.version`, which is stored in control records.
    pub kraft_version: i16,
    /// Registered brokers.
    pub brokers: OrdMap<NodeId, Broker>,
    /// Registered controllers.
    pub controllers: OrdMap<NodeId, RegisterControllerRecord>,
    /// Topics and their partitions.
    pub topics: Topics,
    /// The names of recently deleted topics.
    pub deleted_names: DeletedNames,
    /// Dynamic configurations.
    pub configs: Configs,
    /// The state of producer id block allocation (KIP-730).
    pub producer_ids: ProducerIds,
    /// ACLs, credentials and quotas.
    pub security: SecurityMetadata,
}

/// The state of producer id block allocation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct ProducerIds {
    /// The first id not yet allocated to any broker.
    pub next_producer_id: i64,
    /// The id and epoch of the broker that received the last block, or `None` before the first allocation.
    pub allocated_to: Option<(NodeId, i64)>,
}

impl Image {
    /// Returns the partition that a log belongs to.
    #[must_use]
    pub fn partition(&self, log: LogId) -> Option<&Partition> {
        self.topics.by_id(log.topic_id)?.partition(log.partition)
    }

    /// Returns the level of a finalized feature, or 0 if it is not finalized.
    #[must_use]
    pub fn feature_level(&self, name: &str) -> i16 {
        self.features.get(name).copied().unwrap_or(0)
    }

    /// Returns the lowest memory limit that a broker has registered, in bytes. Fenced brokers count, because they have
    /// to hold the same state when they return.
    #[must_use]
    pub fn smallest_broker_memory(&self) -> Option<u64> {
        self.brokers.values().filter_map(Broker::memory_bytes).min()
    }

    /// Returns whether the broker is registered and unfenced.
    #[must_use]
    pub fn is_unfenced(&self, node: NodeId) -> bool {
        self.brokers.get(&node).is_some_and(|broker| !broker.is_fenced)
    }

    /// Returns the error for a request whose replica was deleted while the request was in progress. If the partition
    /// still exists, it was reassigned.
    pub(crate) fn deleted_replica_error(&self, log: LogId) -> ErrorCode {
        match self.topics.by_id(log.topic_id) {
            Some(_) => ErrorCode::NotLeaderOrFollower,
            None => ErrorCode::UnknownTopicOrPartition,
        }
    }

    /// Returns whether the partition's replica on `node` is in an online log directory (KIP-858). An unassigned replica
    /// counts as online.
    pub(crate) fn is_log_dir_online(&self, node: NodeId, partition: &Partition) -> bool {
        let is_online = |log_dir| self.brokers.get(&node).is_some_and(|broker| broker.log_dirs.contains(&log_dir));
        !partition.is_lost(node) && partition.directory_of(node).is_none_or(is_online)
    }

    /// Returns whether the replica of `log` on `node` may join the ISR: its broker [may lead](Self::may_lead), and its
    /// log directory is online.
    pub(crate) fn may_join_isr(&self, log: LogId, node: NodeId, epoch: Option<BrokerEpoch>) -> bool {
        let partition = self.topics.by_id(log.topic_id).and_then(|topic| topic.partition(log.partition));
        self.may_lead(node, epoch) && partition.is_some_and(|partition| self.is_log_dir_online(node, partition))
    }

    /// Returns whether the broker's replicas may join the ISR and become leader (KIP-841, KIP-903). The broker must be
    /// active and, if `epoch` is given, registered with that epoch.
    #[must_use]
    pub fn may_lead(&self, node: NodeId, epoch: Option<BrokerEpoch>) -> bool {
        let broker = self.brokers.get(&node).filter(|broker| broker.is_active());
        broker.is_some_and(|broker| epoch.is_none_or(|epoch| epoch == broker.epoch))
    }

    /// Returns whether the broker is unfenced and not in controlled shutdown.
    #[must_use]
    pub fn is_active(&self, node: NodeId) -> bool {
        self.brokers.get(&node).is_some_and(Broker::is_active)
    }

    /// Returns whether a partition's leader is about to report where its log may have lost records (ADR 0044). A broker
    /// that runs Apache Kafka never does.
    pub(crate) fn awaits_loss_report(&self, partition: &Partition) -> bool {
        let leader = || self.brokers.get(&partition.leader?);
        partition.losses.pending().is_some() && leader().is_some_and(Broker::runs_ottla)
    }

    /// Iterates over all partitions in the planner's terms, sorted by topic and index.
    pub fn partition_states(&self) -> impl Iterator<Item = PartitionState> {
        self.topics.iter().flat_map(|topic| topic.entries()).map(|(topic, id, partition)| PartitionState {
            topic: topic.name.clone(),
            partition: id.get(),
            leader: partition.leader.map(NodeId::get),
            replicas: node_ids_to_wire(&partition.replicas),
            isr: node_ids_to_wire(&partition.isr),
            adding: node_ids_to_wire(&partition.adding),
            removing: node_ids_to_wire(&partition.removing),
            has_offline_replica: partition.replicas.iter().any(|node| !self.is_log_dir_online(*node, partition)),
        })
    }
}
