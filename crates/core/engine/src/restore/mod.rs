//! Turns the metadata in a backup into the first snapshot of a new cluster (ADR 0026).
//!
//! One node restores all partitions. It is their only in-sync replica, and the brokers that join copy them from it.

mod coverage;
mod offsets;

use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::sync::Arc;
use alloc::vec::Vec;

use bytes::Bytes;
use ottla_collections::OrdMap;
use ottla_protocol::ids::{LeaderEpoch, NodeId, Offset, PartitionId, Timestamp, TopicId, Uuid};
use ottla_protocol::log::LogId;
use ottla_protocol::messages::{
    ConfigRecord, MetadataRecord, PartitionRecord, ProducerIdsRecord, RegisterBrokerRecord, TopicRecord,
};
use ottla_protocol::remote::REMOTE_LOG_METADATA_TOPIC;

pub use self::coverage::Coverage;
use crate::config::{NodeConfig, REMOTE_STORAGE_READ_ONLY};
use crate::metadata::{ConfigResource, CoordinatorTopic, Image, NO_LEADER, ResourceType, Topic, topic_config};
use crate::raft::batches::{Content, VersionedRecord};
use crate::raft::peers::ReplicaKey;
use crate::raft::snapshot_file;
use crate::raft::voters::Voters;
use crate::snapshot_id::SnapshotId;

/// The broker epoch with which the restored log directories must be marked as cleanly shut down.
pub const BROKER_EPOCH: i64 = 0;
/// The id of the new cluster's first metadata snapshot.
pub const SNAPSHOT: SnapshotId = SnapshotId { end_offset: Offset::new(1), epoch: 1 };
/// The source may have used more leader epochs and producer ids than its backup shows, and clients may remember them.
const SKIPPED_EPOCHS: i32 = 1000;
const SKIPPED_PRODUCER_IDS: i64 = 1 << 30;

/// The metadata of the cluster that is being restored.
#[derive(Debug)]
pub struct Source {
    image: Image,
}

/// The cluster that a restore creates.
#[derive(Debug)]
pub struct Target<'a> {
    /// The node that has the logs.
    pub node: NodeId,
    /// The ids of its log directories.
    pub log_dirs: Vec<Uuid>,
    /// The id of its metadata log directory.
    pub metadata_log_dir: Uuid,
    /// The number of brokers. See [`Source::other_brokers`].
    pub brokers: usize,
    /// Whether the source may still be running, so that its objects must not be modified.
    pub is_read_only: bool,
    /// Every partition of the source.
    pub logs: &'a OrdMap<LogId, RestoredPartition>,
}

/// A partition whose log has been restored.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RestoredPartition {
    /// The log end offset.
    pub end_offset: Offset,
    /// The result of [`Source::next_epoch`].
    pub leader_epoch: LeaderEpoch,
    /// The log directory that has the log.
    pub log_dir: Uuid,
    /// The highest producer id in the log, or -1.
    pub max_producer_id: i64,
}

impl Source {
    /// Decodes the backup's metadata snapshot.
    ///
    /// # Errors
    /// Returns the reason if the snapshot is damaged.
    pub fn read(snapshot: &[u8]) -> Result<Self, String> {
        let mut image = Image::default();
        for entry in snapshot_file::read(snapshot)? {
            if let Content::Record(record) = entry.content {
                image.replay(&record).map_err(|error| error.to_string())?;
            }
        }
        Ok(Self { image })
    }

    /// Returns the metadata.
    #[must_use]
    pub const fn image(&self) -> &Image {
        &self.image
    }

    /// Returns whether the source has ACLs or users, and so has restricted access.
    #[must_use]
    pub fn is_secured(&self) -> bool {
        let is_security = |record: &MetadataRecord| {
            matches!(record, MetadataRecord::AccessControlEntryRecord(_) | MetadataRecord::UserScramCredentialRecord(_))
        };
        self.image.to_records().iter().any(is_security)
    }

    /// Makes sure that a topic is tiered. Its partitions may have been backed up after tiering was turned on, and the
    /// metadata before. `new_id` is for `__remote_log_metadata`, if that topic is also missing.
    pub fn enable_tiering(&mut self, topic: &Topic, config: &NodeConfig, new_id: TopicId) {
        let mut records = Vec::new();
        if topic_config(&self.image, config, topic).log.tiering.is_none() {
            let configs = [("remote.storage.enable", "true"), ("cleanup.policy", "delete")];
            records.extend(configs.map(|(name, value)| set(ConfigResource::topic(&topic.name), name, value)));
        }
        if self.image.topics.by_name(REMOTE_LOG_METADATA_TOPIC).is_none() {
            let definition = CoordinatorTopic::RemoteLog.definition(config);
            let (name, topic_id) = (REMOTE_LOG_METADATA_TOPIC, new_id);
            records.push(TopicRecord { name: name.into(), topic_id, ..Default::default() }.into());
            let replicas: Vec<i32> = (1..=definition.replication_factor.into()).collect();
            records.extend((0..definition.partitions).map(|partition_id| {
                let replicas = replicas.clone();
                PartitionRecord { partition_id, topic_id, replicas, ..Default::default() }.into()
            }));
            records.extend(definition.configs.iter().map(|(key, value)| set(ConfigResource::topic(name), key, value)));
        }
        records.iter().for_each(|record| self.image.replay(record).expect("the records are valid"));
    }

    /// Returns the first leader epoch of a restored partition, whose last record has the epoch `latest`.
    #[must_use]
    pub fn next_epoch(&self, log: LogId, latest: Option<LeaderEpoch>) -> LeaderEpoch {
        let known = self.image.partition(log).map(|partition| partition.leader_epoch).max(latest);
        LeaderEpoch::new(known.map_or(0, LeaderEpoch::get).saturating_add(SKIPPED_EPOCHS))
    }

    /// Returns the ids that the other brokers must have if `node` is one of `count`. The source's ids come first.
    #[must_use]
    pub fn other_brokers(&self, node: NodeId, count: usize) -> Vec<i32> {
        let new = (1..).filter(|id| !self.image.brokers.contains_key(&NodeId::new(*id)));
        let ids = self.image.brokers.keys().map(|id| id.get()).chain(new);
        ids.filter(|id| *id != node.get()).take(count.saturating_sub(1)).collect()
    }

    /// Returns the target's metadata snapshot, whose id is [`SNAPSHOT`].
    ///
    /// # Errors
    /// Returns the reason if a record cannot be encoded.
    pub fn snapshot(&self, target: &Target<'_>, now: Timestamp) -> Result<Bytes, String> {
        let (broker_id, broker_epoch) = (target.node.get(), BROKER_EPOCH);
        let others = self.other_brokers(target.node, target.brokers);
        let mut records = self.image.to_records();
        let mut position = 0;
        #[expect(clippy::wildcard_enum_match_arm, reason = "whatever does not refer to a node is restored unchanged")]
        records.retain_mut(|record| match record {
            MetadataRecord::RegisterBrokerRecord(_)
            | MetadataRecord::RegisterControllerRecord(_)
            | MetadataRecord::ProducerIdsRecord(_) => false,
            MetadataRecord::ConfigRecord(it) => {
                it.resource_type != ResourceType::Broker.code() || it.resource_name.is_empty()
            }
            MetadataRecord::PartitionRecord(partition) => {
                position += 1;
                *partition = assign(partition, target, &others, position);
                true
            }
            _ => true,
        });
        let log_dirs = target.log_dirs.clone();
        records.push(
            RegisterBrokerRecord { broker_id, broker_epoch, fenced: true, log_dirs, ..Default::default() }.into(),
        );
        let used = target
            .logs
            .values()
            .map(|log| log.max_producer_id)
            .fold(self.image.producer_ids.next_producer_id, i64::max);
        let next_producer_id = used.saturating_add(SKIPPED_PRODUCER_IDS);
        records.push(ProducerIdsRecord { broker_id, broker_epoch, next_producer_id, ..Default::default() }.into());
        records.push(set(ConfigResource::cluster(), REMOTE_STORAGE_READ_ONLY, &target.is_read_only.to_string()));
        let records: Vec<_> = records.into_iter().map(VersionedRecord::of).collect();
        let quorum = Voters::standalone(ReplicaKey { id: target.node, directory: target.metadata_log_dir }, Vec::new());
        let snapshot = snapshot_file::write(SNAPSHOT, quorum.to_controls(), &records, now, now);
        snapshot.map_err(|error| format!("cannot encode the metadata: {error}"))
    }

    /// Returns the topics in the order in which to restore them: last come those that refer to the offsets of others.
    #[must_use]
    pub fn topics(&self) -> Vec<Arc<Topic>> {
        let mut topics: Vec<_> = self.image.topics.iter().cloned().collect();
        topics.sort_by_key(|topic| Self::refers_to_offsets(topic));
        topics
    }
}

/// Assigns a partition to the restoring node and to some `others`. `position` spreads the replicas and the preferred
/// leaders evenly.
fn assign(source: &PartitionRecord, target: &Target<'_>, others: &[i32], position: usize) -> PartitionRecord {
    let PartitionRecord { topic_id, partition_id, .. } = *source;
    let (node, log) = (target.node.get(), &target.logs[&LogId { topic_id, partition: PartitionId::new(partition_id) }]);
    let count = source.replicas.len().saturating_sub(source.removing_replicas.len()).clamp(1, others.len() + 1);
    let followers = others.iter().copied().cycle().skip(position / count % others.len().max(1)).take(count - 1);
    let mut replicas: Vec<i32> = [node].into_iter().chain(followers).collect();
    replicas.rotate_left(position % count);
    PartitionRecord {
        topic_id,
        partition_id,
        directories: replicas.iter().map(|id| if *id == node { log.log_dir } else { Uuid::ZERO }).collect(),
        replicas,
        isr: [node].into(),
        leader: NO_LEADER,
        leader_epoch: log.leader_epoch.get(),
        partition_epoch: 0,
        ..Default::default()
    }
}

fn set(resource: ConfigResource, name: &str, value: &str) -> MetadataRecord {
    let (resource_type, name, value) = (resource.kind.code(), name.into(), Some(value.into()));
    ConfigRecord { resource_type, resource_name: resource.name, name, value, ..Default::default() }.into()
}
