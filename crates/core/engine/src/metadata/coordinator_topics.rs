//! The internal topics in which coordinators and tiered storage keep their state.

use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use ottla_storage_api::remote::REMOTE_LOG_METADATA_TOPIC;

use super::names::{OFFSETS_TOPIC, SHARE_STATE_TOPIC, TRANSACTION_TOPIC};
use crate::config::{
    NodeConfig, OFFSETS_AUTO_REPLICATION, REMOTE_LOG_AUTO_REPLICATION, SHARE_STATE_AUTO_REPLICATION,
    TRANSACTIONS_AUTO_REPLICATION, broker, topic,
};

/// The internal topic of a coordinator. It is created when a client first looks for that kind of coordinator.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum CoordinatorTopic {
    Offsets,
    Transactions,
    ShareState,
    /// Has no coordinator, and is created for the first tiered topic or backup. All brokers read it.
    RemoteLog,
}

/// Returns whether a backup includes a topic. A restore aborts all open transactions, and lists the remote segments
/// from its catalog, so it needs neither of those topics.
pub(crate) fn has_backup(topic: &str) -> bool {
    ![TRANSACTION_TOPIC, REMOTE_LOG_METADATA_TOPIC].contains(&topic)
}

/// The settings with which a coordinator's topic is created.
#[derive(Debug)]
pub(crate) struct TopicDefinition {
    pub(crate) partitions: i32,
    /// The replication factor once there are enough brokers.
    pub(crate) replication_factor: i16,
    pub(crate) configs: Vec<(&'static str, String)>,
}

impl CoordinatorTopic {
    pub(crate) const ALL: [Self; 4] = [Self::Offsets, Self::Transactions, Self::ShareState, Self::RemoteLog];

    pub(crate) fn by_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|topic| topic.name() == name)
    }

    /// Returns the topic for a FindCoordinator key type.
    pub(crate) const fn by_key_type(key_type: i8) -> Option<Self> {
        match key_type {
            0 => Some(Self::Offsets),
            1 => Some(Self::Transactions),
            2 => Some(Self::ShareState),
            _ => None,
        }
    }

    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Offsets => OFFSETS_TOPIC,
            Self::Transactions => TRANSACTION_TOPIC,
            Self::ShareState => SHARE_STATE_TOPIC,
            Self::RemoteLog => REMOTE_LOG_METADATA_TOPIC,
        }
    }

    /// Returns the property that sets the partition count.
    pub(crate) const fn partitions_property(self) -> &'static str {
        match self {
            Self::Offsets => broker::OFFSETS_TOPIC_NUM_PARTITIONS.name,
            Self::Transactions => broker::TRANSACTION_STATE_LOG_NUM_PARTITIONS.name,
            Self::ShareState => broker::SHARE_COORDINATOR_STATE_TOPIC_NUM_PARTITIONS.name,
            Self::RemoteLog => broker::RLMM_CONFIG_REMOTE_LOG_METADATA_TOPIC_NUM_PARTITIONS.name,
        }
    }

    /// Returns the property that sets whether the controller adds replicas as brokers join.
    pub(crate) const fn auto_replication_property(self) -> &'static str {
        match self {
            Self::Offsets => OFFSETS_AUTO_REPLICATION,
            Self::Transactions => TRANSACTIONS_AUTO_REPLICATION,
            Self::ShareState => SHARE_STATE_AUTO_REPLICATION,
            Self::RemoteLog => REMOTE_LOG_AUTO_REPLICATION,
        }
    }

    pub(crate) fn definition(self, config: &NodeConfig) -> TopicDefinition {
        let groups = &config.groups;
        let transactions = &config.transactions;

        let share_state = &config.share_state;
        let compact = (topic::CLEANUP_POLICY.name, "compact".into());
        match self {
            Self::Offsets => TopicDefinition {
                partitions: groups.offsets_topic_partitions,
                replication_factor: groups.offsets_topic_replication_factor,
                configs: Vec::from([
                    compact,
                    (topic::COMPRESSION_TYPE.name, "producer".into()),
                    (topic::SEGMENT_BYTES.name, groups.offsets_topic_segment_bytes.to_string()),
                ]),
            },
            Self::Transactions => TopicDefinition {
                partitions: transactions.topic_partitions,
                replication_factor: transactions.topic_replication_factor,
                configs: Vec::from([
                    compact,
                    (topic::COMPRESSION_TYPE.name, "uncompressed".into()),
                    (topic::MIN_INSYNC_REPLICAS.name, transactions.topic_min_isr.to_string()),
                    (topic::SEGMENT_BYTES.name, transactions.topic_segment_bytes.to_string()),
                    (topic::UNCLEAN_LEADER_ELECTION_ENABLE.name, "false".into()),
                ]),
            },
            Self::ShareState => TopicDefinition {
                partitions: share_state.topic_partitions,
                replication_factor: share_state.topic_replication_factor,
                // The coordinator prunes the topic itself.
                configs: Vec::from([
                    (topic::CLEANUP_POLICY.name, "delete".into()),
                    (topic::COMPRESSION_TYPE.name, "producer".into()),
                    (topic::MIN_INSYNC_REPLICAS.name, share_state.topic_min_isr.to_string()),
                    (topic::RETENTION_MS.name, "-1".into()),
                    (topic::SEGMENT_BYTES.name, share_state.topic_segment_bytes.to_string()),
                ]),
            },
            Self::RemoteLog => TopicDefinition {
                partitions: config.remote_storage.topic_partitions,
                replication_factor: config.remote_storage.topic_replication_factor,
                // Replicas delete their local segments once they read a record, so no power loss may undo it.
                configs: Vec::from([
                    (topic::CLEANUP_POLICY.name, "delete".into()),
                    (topic::FLUSH_MESSAGES.name, "1".into()),
                    (topic::MIN_INSYNC_REPLICAS.name, config.remote_storage.topic_min_isr.to_string()),
                    (topic::RETENTION_BYTES.name, "-1".into()),
                    (topic::RETENTION_MS.name, "-1".into()),
                    (topic::UNCLEAN_LEADER_ELECTION_ENABLE.name, "false".into()),
                ]),
            },
        }
    }
}
