//! What a broker keeps of a deleted topic until the backup has all of its records (ADR 0037).

use std::collections::BTreeMap;
use std::sync::Arc;

use ottla_protocol::ids::{LeaderEpoch, LogId, NodeId};

/// A topic as it was just before its deletion.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct DeletedTopic {
    /// Its name.
    pub name: Arc<str>,
    /// The number of its partitions.
    pub partitions: i32,
    /// The highest number of replicas that a partition had.
    pub replication_factor: i16,
    /// Its own configs.
    pub configs: BTreeMap<String, String>,
    /// False for an internal topic, and for the partial topic of an unfinished restore.
    pub is_restorable: bool,
    /// The time of the deletion by the controller's clock, in ms since the Unix epoch.
    pub deleted_at_ms: i64,
    /// The offset of the deletion in the metadata log.
    pub metadata_offset: i64,
    /// `ottla.backup.request` at the deletion. A later request waits for the topic's records.
    pub backup_request: i64,
    /// `ottla.backup.purge.request` at the deletion. A later request removes the topic from the backup.
    pub purge_request: i64,
}

/// A partition as it was just before its topic's deletion.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DeletedPartition {
    /// The topic.
    pub topic: Arc<DeletedTopic>,
    /// The last leader epoch.
    pub leader_epoch: LeaderEpoch,
    /// The brokers whose replicas had all committed records, starting with the leader.
    pub replicas: Vec<NodeId>,
    /// Whether all of them had shut down uncleanly since, so that each may have lost unflushed records (KIP-966).
    pub is_unclean: bool,
}

/// The log of a deleted topic.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DeletedLog {
    /// Its id.
    pub log: LogId,
    /// `None` if the broker has learned of the deletion only from a metadata snapshot.
    pub partition: Option<DeletedPartition>,
}

impl DeletedTopic {
    /// Estimates the memory that tracking the topic takes per partition, in bytes.
    #[must_use]
    pub fn bytes_per_partition(&self) -> usize {
        const PARTITION_BYTES: usize = 256;

        let config_bytes: usize = self.configs.iter().map(|(name, value)| name.len() + value.len()).sum();
        let partitions = usize::try_from(self.partitions).unwrap_or(1).max(1);
        PARTITION_BYTES + (self.name.len() + config_bytes) / partitions
    }
}
