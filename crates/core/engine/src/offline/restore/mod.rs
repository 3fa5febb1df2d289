//! Turns the metadata in a backup into the first snapshot of a new cluster (ADR 0026).
//!
//! One node restores all partitions. It is their only in-sync replica, and the brokers that join copy them from it.

mod issued;
mod offsets;
mod share_groups;

use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::sync::Arc;
use alloc::vec::Vec;

use bytes::Bytes;
use ottla_collections::{OrdMap, Order as _};
use ottla_config::balancer::AUTO_REPLICATION;
use ottla_extension::mirror::MirrorId;
use ottla_extension::tags::ADDED_PARTITION_TAG;
use ottla_protocol::ids::{LeaderEpoch, LogId, NodeId, Offset, PartitionId, Timestamp, Uuid};
use ottla_protocol::messages::{
    ConfigRecord, MetadataRecord, PartitionRecord, ProducerIdsRecord, RegisterBrokerRecord, RemoveTopicRecord,
    TopicRecord,
};
use ottla_protocol::wire::UnknownTags;
use ottla_storage_api::log::DeletedTopic;
use ottla_storage_api::remote::{HistoryId, REMOTE_LOG_METADATA_TOPIC};

pub use self::issued::IssuedIds;
pub use self::offsets::limit_to_losses;
pub use self::share_groups::ShareGroups;
use crate::config::topic::restore::{MIRROR_ACCESS, MIRROR_GENERATION, MIRROR_SOURCE_TOPICS, RESTORE_ID};
use crate::config::{NodeConfig, Owner, Properties, REMOTE_STORAGE_READ_ONLY, RegistryConfig, cluster_defaults, topic};
use crate::metadata::{
    ConfigResource, Image, NO_LEADER, ResourceType, Topic, has_backup, has_chosen_factor, mark_chosen_factor,
    topic_config,
};
use crate::primitives::snapshot_id::SnapshotId;
use crate::quorum::raft::batches::{Content, VersionedRecord};
use crate::quorum::raft::peers::ReplicaKey;
use crate::quorum::raft::snapshot_file;
use crate::quorum::raft::voters::Voters;

/// The broker epoch with which the restored log directories must be marked as cleanly shut down.
pub const BROKER_EPOCH: i64 = 0;
/// The id of the new cluster's first metadata snapshot.
pub const SNAPSHOT: SnapshotId = SnapshotId { end_offset: Offset::new(1), epoch: 1 };

/// The metadata of the cluster that is being restored.
#[derive(Debug, Clone)]
pub struct Source {
    image: Image,
    missing_secrets: Vec<MissingSecret>,
}

/// A dynamic broker config that may be a password, and that the new cluster does not get.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MissingSecret {
    /// The id of the source's broker, or `None` if the config was cluster-wide.
    pub broker: Option<String>,
    /// The config's name.
    pub name: String,
}

impl MissingSecret {
    /// A backup has only the name of a secret. One from an earlier version has its value, and may restore it.
    fn of(record: &MetadataRecord) -> Option<Self> {
        let MetadataRecord::ConfigRecord(config) = record else { return None };
        let is_secret = ResourceType::from_code(config.resource_type)?.is_secret(&config.name);
        let is_missing = config.value.is_none() || (is_secret && !is_restored(config));

        let broker = (!config.resource_name.is_empty()).then(|| config.resource_name.clone());
        is_missing.then(|| Self { broker, name: config.name.clone() })
    }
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
    /// Whether this is a drill, which must not write to the store.
    pub is_read_only: bool,
    /// Every partition of the source.
    pub logs: &'a OrdMap<LogId, RestoredPartition>,
    /// The ids that it must not issue.
    pub issued: &'a IssuedIds,
}

/// A partition whose log has been restored.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RestoredPartition {
    /// The log end offset.
    pub end_offset: Offset,
    /// The result of [`IssuedIds::first_epoch`].
    pub leader_epoch: LeaderEpoch,
    /// The log directory that has the log.
    pub log_dir: Uuid,
}

impl Source {
    /// Decodes the backup's metadata snapshot.
    ///
    /// # Errors
    /// Returns the reason if the snapshot is damaged.
    pub fn read(snapshot: &[u8]) -> Result<Self, String> {
        let mut image = Image::default();
        let mut missing_secrets = Vec::new();
        for entry in snapshot_file::read(snapshot)? {
            if let Content::Record(record) = entry.content {
                image.replay(&record).map_err(|error| error.to_string())?;
                missing_secrets.extend(MissingSecret::of(&record));
            }
        }
        Ok(Self { image, missing_secrets })
    }

    /// Returns the configs that the operator has to set again.
    #[must_use]
    pub fn missing_secrets(&self) -> &[MissingSecret] {
        &self.missing_secrets
    }

    /// Returns the metadata.
    #[must_use]
    pub const fn image(&self) -> &Image {
        &self.image
    }

    /// Returns whether the source has ACLs or users, and so has restricted access.
    #[must_use]
    pub fn is_secured(&self) -> bool {
        self.image.security.is_restricted()
    }

    /// Turns the [pinned](cluster_defaults::pinned) ones of the source's `defaults` into cluster-wide configs.
    pub fn adopt_defaults(&mut self, defaults: &Properties) {
        for (name, value) in cluster_defaults::pinned(defaults) {
            self.image.replay(&set(ConfigResource::cluster(), &name, &value)).expect("any config can be replayed");
        }
    }

    /// Makes sure that a topic is tiered. Its backup needs remote segments until shortly after tiering is turned off.
    pub fn enable_tiering(&mut self, topic: &Topic, config: &NodeConfig) {
        if topic_config(&self.image, config, topic).log.tiering.is_none() {
            for (name, value) in [(topic::REMOTE_STORAGE_ENABLE.name, "true"), (topic::CLEANUP_POLICY.name, "delete")] {
                self.image.replay(&set(ConfigResource::topic(&topic.name), name, value)).expect("the topic exists");
            }
        }
    }

    /// Overrides a config of a topic.
    pub fn set_topic_config(&mut self, topic: &str, key: &str, value: &str) {
        self.image.replay(&set(ConfigResource::topic(topic), key, value)).expect("any config can be replayed");
    }

    /// Adds a deleted topic, in place of any other topic with its name.
    ///
    /// # Errors
    /// Returns the reason if the id is taken.
    pub fn add_deleted_topic(&mut self, topic_id: Uuid, topic: &DeletedTopic) -> Result<(), String> {
        let mut records: Vec<MetadataRecord> = Vec::new();
        if let Some(successor) = self.image.topics.by_name(&topic.name) {
            records.push(RemoveTopicRecord { topic_id: successor.id, ..Default::default() }.into());
        }

        records.push(TopicRecord { name: topic.name.to_string(), topic_id, ..Default::default() }.into());
        for partition_id in 0..topic.partitions {
            let replicas = (0..topic.replication_factor.into()).collect();
            records.push(PartitionRecord { partition_id, topic_id, replicas, ..Default::default() }.into());
        }
        records.extend(topic.configs.iter().map(|(name, value)| set(ConfigResource::topic(&topic.name), name, value)));

        records.iter().try_for_each(|record| self.image.replay(record)).map_err(|error| error.to_string())
    }

    /// Returns the same metadata for another history.
    ///
    /// # Errors
    /// Returns the reason if the metadata has no history, or already has a topic with that id.
    pub fn with_history(&self, HistoryId(new): HistoryId) -> Result<Self, String> {
        let old = self.image.topics.by_name(REMOTE_LOG_METADATA_TOPIC).map(|topic| topic.id);
        let old =
            old.ok_or_else(|| format!("the metadata lacks {REMOTE_LOG_METADATA_TOPIC}; choose an earlier time"))?;

        let mut image = Image::default();
        for mut record in self.image.to_records() {
            #[expect(clippy::wildcard_enum_match_arm, reason = "no other record of a snapshot has a topic id")]
            match &mut record {
                MetadataRecord::TopicRecord(topic) if topic.topic_id == old => topic.topic_id = new,
                MetadataRecord::PartitionRecord(partition) if partition.topic_id == old => partition.topic_id = new,
                _ => {}
            }

            image.replay(&record).map_err(|error| error.to_string())?;
        }

        Ok(Self { image, missing_secrets: self.missing_secrets.clone() })
    }

    /// Creates the schema registry's topic, unless it exists. The controller adds its other replicas as brokers join.
    ///
    /// # Errors
    /// Returns the reason if the id is taken.
    pub fn add_registry_topic(&mut self, name: &str, topic_id: Uuid) -> Result<(), String> {
        if self.image.topics.by_name(name).is_some() {
            return Ok(());
        }

        let records = [
            TopicRecord { name: name.into(), topic_id, ..Default::default() }.into(),
            PartitionRecord { partition_id: 0, topic_id, replicas: [0].into(), ..Default::default() }.into(),
        ];

        let configs = RegistryConfig::TOPIC_CONFIGS.map(|(key, value)| set(ConfigResource::topic(name), key, value));
        for record in records.iter().chain(&configs) {
            self.image.replay(record).map_err(|error| error.to_string())?;
        }

        Ok(())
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
        let broker_id = target.node.get();
        let broker_epoch = BROKER_EPOCH;
        let others = self.other_brokers(target.node, target.brokers);

        let mut records = self.image.to_records();
        let mut position = 0;
        #[expect(clippy::wildcard_enum_match_arm, reason = "whatever does not refer to a node is restored unchanged")]
        records.retain_mut(|record| match record {
            MetadataRecord::RegisterBrokerRecord(_)
            | MetadataRecord::RegisterControllerRecord(_)
            | MetadataRecord::ProducerIdsRecord(_) => false,
            MetadataRecord::ConfigRecord(config) => is_restored(config),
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

        let next_producer_id = target.issued.first_producer_id();
        records.push(ProducerIdsRecord { broker_id, broker_epoch, next_producer_id, ..Default::default() }.into());
        records.push(set(ConfigResource::cluster(), REMOTE_STORAGE_READ_ONLY, &target.is_read_only.to_string()));
        records.extend(self.image.security.hold_record());

        let records: Vec<_> = records.into_iter().map(VersionedRecord::of).collect();
        let quorum = Voters::standalone(ReplicaKey { id: target.node, directory: target.metadata_log_dir }, Vec::new());
        let snapshot = snapshot_file::write(SNAPSHOT, quorum.to_controls(), &records, now, now);
        snapshot.map_err(|error| format!("cannot encode the metadata: {error}"))
    }

    /// Returns the topics that have a backup. Last come those that refer to the offsets of others.
    #[must_use]
    pub fn topics(&self) -> Vec<Arc<Topic>> {
        let mut topics: Vec<_> = self.image.topics.iter().filter(|it| has_backup(&it.name)).cloned().collect();
        topics.order_by_key(|topic| Self::refers_to_offsets(topic));
        topics
    }
}

/// Returns whether a dynamic config means the same in the new cluster.
fn is_restored(config: &ConfigRecord) -> bool {
    // Without its restore id, a partial topic would be published as if it were complete.
    if config.name == RESTORE_ID {
        return true;
    }

    // The consumers of a readable copy continue, and the source still has its topics.
    if config.name == MIRROR_ACCESS || config.name == MIRROR_SOURCE_TOPICS {
        return true;
    }

    // Without it, `min.insync.replicas` would fall back to 1.
    if config.name == AUTO_REPLICATION {
        return true;
    }

    // A mirror's generation must not go back, because its process may still be running.
    if config.name == MIRROR_GENERATION {
        return MirrorId::of_state_topic(&config.resource_name).is_some();
    }

    let kind = ResourceType::from_code(config.resource_type).expect("the image has written the record");
    let is_for_one_broker = kind == ResourceType::Broker && !config.resource_name.is_empty();
    !is_for_one_broker && kind.scope().owner(&config.name) == Owner::Portable
}

/// Assigns a partition to the restoring node and to some `others`. `position` spreads the replicas and the preferred
/// leaders evenly.
fn assign(source: &PartitionRecord, target: &Target<'_>, others: &[i32], position: usize) -> PartitionRecord {
    let PartitionRecord { topic_id, partition_id, .. } = *source;
    let node = target.node.get();
    let log = &target.logs[&LogId { topic_id, partition: PartitionId::new(partition_id) }];
    let source_count = source.replicas.len().saturating_sub(source.removing_replicas.len());
    let count = source_count.clamp(1, others.len() + 1);
    let followers = others.iter().copied().cycle().skip(position / count % others.len().max(1)).take(count - 1);
    let mut replicas: Vec<i32> = [node].into_iter().chain(followers).collect();
    replicas.rotate_left(position % count);

    // Nobody has chosen the lower factor of a smaller cluster.
    let mut unknown_tagged_fields = UnknownTags::NONE;
    if count == source_count && has_chosen_factor(&source.unknown_tagged_fields) {
        mark_chosen_factor(&mut unknown_tagged_fields);
    }
    if ADDED_PARTITION_TAG.is_in(&source.unknown_tagged_fields) {
        ADDED_PARTITION_TAG.mark(&mut unknown_tagged_fields);
    }

    PartitionRecord {
        topic_id,
        partition_id,
        directories: replicas.iter().map(|id| if *id == node { log.log_dir } else { Uuid::ZERO }).collect(),
        replicas,
        isr: [node].into(),
        leader: NO_LEADER,
        leader_epoch: log.leader_epoch.get(),
        partition_epoch: 0,
        unknown_tagged_fields,
        ..Default::default()
    }
}

fn set(resource: ConfigResource, name: &str, value: &str) -> MetadataRecord {
    let resource_type = resource.kind.code();
    let name = name.into();
    let value = Some(value.into());
    ConfigRecord { resource_type, resource_name: resource.name, name, value, ..Default::default() }.into()
}
