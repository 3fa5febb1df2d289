//! Applies committed batches to the metadata image. Leaders, followers and restarting nodes all use this path.
//!
//! Until the node has caught up, batches only update the image. After that, each batch also emits [`Change`]s and
//! [`MetadataEvent`]s.

mod bootstrap;
mod partition_events;
mod releases;
mod security_events;
pub(crate) mod snapshot_changes;
mod takeover;

use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::sync::Arc;
use alloc::vec::Vec;

use bytes::Bytes;
use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::ids::{BrokerEpoch, LogId, NodeId, Offset, PartitionId, Timestamp, TopicId};
use ottla_protocol::messages::{BrokerRegistrationChangeRecord, ConfigRecord, MetadataRecord, PartitionChangeRecord};

use self::partition_events::partition_events;
pub use self::releases::check as check_metadata_version;
use self::security_events::security_event;
use self::snapshot_changes::{changes_between, is_rolled_back};
pub use self::takeover::check_takeover;
use crate::config::NodeConfig;
use crate::metadata::image::{ConfigResource, Image, METADATA_VERSION, Partition, ResourceType, Topic, type_name};
use crate::metadata::{
    Change, HostedPartition, MetadataCause, MetadataEvent, MetadataEventKind, PartitionChanges, describe_deletion,
};
use crate::primitives::snapshot_id::SnapshotId;
use crate::quorum::raft::batches::{Batch, Content, Control, Entry};
use crate::quorum::raft::{Fatal, forced_recovery};

/// State captured before a record is replayed, to determine what the record changed.
#[derive(Default)]
struct PriorState {
    topic: Option<Arc<Topic>>,
    partition: Option<Partition>,
    value: Option<String>,
    /// Whether the record changes a credential of a user that exists.
    has_user: bool,
    /// The audit event of a security record. It needs the prior image to look up a deleted ACL or a quota's old value.
    event: Option<MetadataEventKind>,
}

/// The changes accumulated from one batch.
#[derive(Default)]
struct BatchDelta {
    created: OrdSet<TopicId>,
    /// Topics that gained partitions, with their previous partition counts.
    grown: OrdMap<TopicId, usize>,
    added: Vec<HostedPartition>,
    changed: Vec<Change>,
    topic_configs: OrdSet<String>,
    broker_config: bool,
    acls: bool,
    quotas: bool,
}

/// Maintains a node's committed metadata image.
///
/// It is *loading* until [`Self::catch_up`], and *publishing* from then on. In either state, the records of an open
/// metadata transaction are buffered. Invariant: the image has exactly the committed records below its end offset,
/// without those of a transaction that is open or was aborted.
#[derive(Debug)]
pub(crate) struct Publisher {
    node: NodeId,
    /// Shared with deferred responses and snapshot jobs. While it is shared, the image is cloned before a record is
    /// applied. The clone shares unchanged topics with the original.
    image: Arc<Image>,
    /// The buffered records of an open metadata transaction (KIP-868).
    transaction: Option<Vec<(Offset, MetadataRecord)>>,
    last_timestamp: Timestamp,
    features_offset: Offset,
    has_caught_up: bool,
    is_new_cluster: bool,
    /// The contents of `bootstrap.checkpoint`. Only a new cluster decodes them, so damage cannot stop any other.
    pub(crate) bootstrap_file: Option<Bytes>,
    /// Whether this node has no authorizer and has not yet warned that it ignores ACLs.
    must_warn_of_acls: bool,
    changes: Vec<Change>,
    events: Vec<MetadataEvent>,
    partition_changes: PartitionChanges,
}

impl Publisher {
    pub(crate) fn new(node: NodeId) -> Self {
        Self {
            node,
            image: Arc::default(),
            transaction: None,
            last_timestamp: Timestamp::new(-1),
            features_offset: Offset::new(-1),
            has_caught_up: false,
            is_new_cluster: true,
            bootstrap_file: None,
            must_warn_of_acls: false,
            changes: Vec::new(),
            events: Vec::new(),
            partition_changes: PartitionChanges::default(),
        }
    }

    /// Creates the publisher of a node with this configuration.
    pub(crate) fn for_node(config: &NodeConfig) -> Self {
        Self { must_warn_of_acls: config.security.authorizer.is_none(), ..Self::new(config.node_id) }
    }

    /// Returns the committed image.
    pub(crate) const fn image(&self) -> &Arc<Image> {
        &self.image
    }

    fn image_mut(&mut self) -> &mut Image {
        Arc::make_mut(&mut self.image)
    }

    /// Returns the timestamp of the last record in the image.
    pub(crate) const fn last_timestamp(&self) -> Timestamp {
        self.last_timestamp
    }

    /// Returns the offset of the last feature change that this node has replayed, or -1 if there is none. Loading a
    /// snapshot counts as a change at the last offset that the snapshot covers.
    pub(crate) const fn features_offset(&self) -> Offset {
        self.features_offset
    }

    /// Returns the number of elections and ISR changes so far.
    pub(crate) const fn partition_changes(&self) -> PartitionChanges {
        self.partition_changes
    }

    /// Takes the changes emitted since the last call, in order.
    pub(crate) fn take_changes(&mut self) -> Vec<Change> {
        core::mem::take(&mut self.changes)
    }

    /// Takes the events emitted since the last call, in order.
    pub(crate) fn take_events(&mut self) -> Vec<MetadataEvent> {
        core::mem::take(&mut self.events)
    }

    /// Replaces the image with a snapshot, at startup or when this node has fallen behind the leader's log start
    /// offset.
    ///
    /// # Errors
    ///
    /// Fails if the snapshot's records are inconsistent, or if the node has already caught up and the metadata is not
    /// supported. Also fails if a forced recovery has undone what this running node has acted on.
    pub(crate) fn load_snapshot(&mut self, id: SnapshotId, entries: Vec<Entry>) -> Result<(), Fatal> {
        let before = core::mem::take(&mut self.image);
        let was_caught_up = core::mem::take(&mut self.has_caught_up);
        self.transaction = None;

        for entry in entries {
            self.last_timestamp = entry.timestamp;
            self.apply_entry(entry, &MetadataCause::Node, &mut BatchDelta::default())?;
        }

        self.image_mut().end_offset = id.end_offset;
        self.image_mut().epoch = id.epoch;

        // A snapshot that ends at offset 0 holds the bootstrap records of a freshly formatted directory.
        self.is_new_cluster = id.end_offset == Offset::ZERO;

        // A snapshot does not record the offset of the last feature change, so use the last offset that the snapshot
        // covers.
        self.features_offset = Offset::new(id.end_offset.get() - 1);

        if was_caught_up {
            self.publish_snapshot(&before)?;
        }
        Ok(())
    }

    /// Resumes publishing, with the changes between the image `before` a snapshot and the snapshot.
    fn publish_snapshot(&mut self, before: &Image) -> Result<(), Fatal> {
        // A running broker would delete the logs that the snapshot lacks. At startup, it keeps them as strays.
        let was_recovered = forced_recovery::is_between_epochs(before.epoch, self.image.epoch);
        if was_recovered && is_rolled_back(before, &self.image, self.node) {
            return Err(Fatal(
                "the quorum was recovered with metadata that lacks this broker's registration, or some of its \
                 replicas. Start the broker again; it keeps those replicas as stray directories"
                    .into(),
            ));
        }

        self.check()?;
        self.has_caught_up = true;

        for change in changes_between(before, &self.image, self.node) {
            // Observers release their state for a topic on this event.
            if let Change::TopicDeleted { topic_id, ref name, .. } = change {
                self.report(&MetadataCause::Node, MetadataEventKind::TopicDeleted { topic: name.clone(), topic_id });
            }

            self.changes.push(change);
        }

        Ok(())
    }

    /// Returns whether the cluster's bootstrap records have yet to be written to the log.
    pub(crate) const fn is_new_cluster(&self) -> bool {
        self.is_new_cluster
    }

    /// Returns the records of `bootstrap.checkpoint`, unless a snapshot has already supplied the bootstrap records.
    ///
    /// # Errors
    ///
    /// Returns the reason if the file cannot be used.
    pub(crate) fn bootstrap_records(&self) -> Result<Vec<MetadataRecord>, String> {
        match &self.bootstrap_file {
            Some(file) if self.image.features.is_empty() => bootstrap::read(file),
            Some(_) | None => Ok(Vec::new()),
        }
    }

    /// Returns whether the batches applied so far end inside a metadata transaction (KIP-868).
    pub(crate) const fn has_open_transaction(&self) -> bool {
        self.transaction.is_some()
    }

    /// Marks the image as caught up with the log. Later batches emit changes and events.
    ///
    /// # Errors
    ///
    /// Fails if Ottla does not support the metadata.
    pub(crate) fn catch_up(&mut self) -> Result<(), Fatal> {
        self.check()?;
        if !self.has_caught_up && !self.image.security.quotas().is_empty() {
            self.changes.push(Change::QuotasChanged);
        }

        self.has_caught_up = true;
        Ok(())
    }

    /// Checks that Ottla supports the cluster's `metadata.version`, and warns of ACLs that are not enforced.
    fn check(&mut self) -> Result<(), Fatal> {
        let level = self.image.feature_level(METADATA_VERSION);
        // Level 0 means that the log is empty and has no `metadata.version` to check yet.
        if level != 0 {
            releases::check(level).map_err(Fatal)?;
        }

        // Unenforced ACLs only cause a warning, because they are normal while a rolling restart enables the authorizer.
        if self.must_warn_of_acls && !self.image.security.acls().is_empty() {
            self.must_warn_of_acls = false;
            self.report(&MetadataCause::Node, MetadataEventKind::AclsNotEnforced { node: self.node });
        }

        Ok(())
    }

    /// Applies the next committed batch.
    ///
    /// # Errors
    ///
    /// Fails if a record is inconsistent with the image, which means that the log is corrupt. Once the node has caught
    /// up, also fails if Ottla does not support the resulting metadata.
    pub(crate) fn apply(&mut self, batch: Batch, cause: &MetadataCause) -> Result<(), Fatal> {
        let mut delta = BatchDelta::default();
        for entry in batch.entries {
            self.last_timestamp = entry.timestamp;
            self.image_mut().end_offset = entry.offset.next();
            self.apply_entry(entry, cause, &mut delta)?;
        }

        self.image_mut().end_offset = batch.end_offset;
        self.image_mut().epoch = batch.epoch;
        self.publish(delta, cause);
        if self.has_caught_up { self.check() } else { Ok(()) }
    }

    fn apply_entry(&mut self, entry: Entry, cause: &MetadataCause, delta: &mut BatchDelta) -> Result<(), Fatal> {
        let offset = entry.offset;
        let record = match entry.content {
            Content::Control(Control::KRaftVersion(record)) => {
                self.image_mut().kraft_version = record.k_raft_version;
                return Ok(());
            }
            Content::Control(_) => return Ok(()),
            Content::Record(record) => record,
        };

        match (record, &mut self.transaction) {
            (MetadataRecord::BeginTransactionRecord(_), _) => self.transaction = Some(Vec::new()),
            (MetadataRecord::AbortTransactionRecord(_), _) => self.transaction = None,
            (MetadataRecord::EndTransactionRecord(_), transaction) => {
                for (offset, record) in transaction.take().unwrap_or_default() {
                    self.replay(offset, &record, cause, delta)?;
                }
            }
            (record, Some(buffered)) => buffered.push((offset, record)),
            (record, None) => self.replay(offset, &record, cause, delta)?,
        }

        Ok(())
    }

    fn replay(
        &mut self,
        offset: Offset,
        record: &MetadataRecord,
        cause: &MetadataCause,
        delta: &mut BatchDelta,
    ) -> Result<(), Fatal> {
        self.is_new_cluster = false;
        if let MetadataRecord::RemoveTopicRecord(removal) = record
            && let Some(topic) = self.image.topics.by_id(removal.topic_id)
        {
            let logs = describe_deletion(&self.image, topic, offset, self.last_timestamp);
            delta.changed.push(Change::DeletionDescribed(logs));
        }

        let before = if self.has_caught_up { self.prior_state(record) } else { PriorState::default() };
        self.image_mut()
            .replay(record)
            .map_err(|error| Fatal(format!("the metadata record at offset {offset} cannot be replayed: {error}")))?;

        if matches!(record, MetadataRecord::FeatureLevelRecord(_)) {
            self.features_offset = offset;
        }

        if self.has_caught_up {
            self.report(cause, MetadataEventKind::RecordCommitted { offset, record_type: type_name(record) });
            self.accumulate(record, before, cause, delta);
        }

        Ok(())
    }

    #[expect(clippy::wildcard_enum_match_arm, reason = "only some record types need prior state")]
    fn prior_state(&self, record: &MetadataRecord) -> PriorState {
        match record {
            MetadataRecord::RemoveTopicRecord(r) => {
                PriorState { topic: self.image.topics.by_id(r.topic_id).cloned(), ..PriorState::default() }
            }
            MetadataRecord::PartitionChangeRecord(r) => {
                let topic = self.image.topics.by_id(r.topic_id);
                let partition = topic.and_then(|topic| topic.partition(PartitionId::new(r.partition_id)));
                PriorState { partition: partition.cloned(), ..PriorState::default() }
            }
            MetadataRecord::ConfigRecord(r) => {
                let resource = resource_of(r);
                let value = resource.and_then(|resource| self.image.configs.get(&resource).get(&r.name).cloned());
                PriorState { value, ..PriorState::default() }
            }
            MetadataRecord::UserScramCredentialRecord(r) => {
                let event = security_event(record, &self.image.security);
                PriorState { event, has_user: self.image.security.has_user(&r.name), ..PriorState::default() }
            }
            _ => PriorState { event: security_event(record, &self.image.security), ..PriorState::default() },
        }
    }

    #[expect(clippy::wildcard_enum_match_arm, reason = "other record types emit no changes or events")]
    fn accumulate(
        &mut self,
        record: &MetadataRecord,
        before: PriorState,
        cause: &MetadataCause,
        delta: &mut BatchDelta,
    ) {
        if let Some(kind) = before.event.clone() {
            self.report(cause, kind);
        }

        match record {
            MetadataRecord::RegisterBrokerRecord(r) => {
                let node = NodeId::new(r.broker_id);
                let epoch = BrokerEpoch::new(r.broker_epoch);
                self.report(cause, MetadataEventKind::BrokerRegistered { node, epoch });
                delta.changed.push(Change::BrokerChanged(node));
            }
            MetadataRecord::UnregisterBrokerRecord(r) => {
                let node = NodeId::new(r.broker_id);
                self.report(cause, MetadataEventKind::BrokerUnregistered { node });

                if self.image.kraft_version == 0 && self.image.controllers.contains_key(&node) {
                    self.report(cause, MetadataEventKind::VoterUnregistered { node });
                }
                delta.changed.push(Change::BrokerChanged(node));
            }
            MetadataRecord::BrokerRegistrationChangeRecord(r) => {
                self.on_registration_changed(r, cause);
                delta.changed.push(Change::BrokerChanged(NodeId::new(r.broker_id)));
            }
            MetadataRecord::FeatureLevelRecord(r) => {
                self.report(cause, MetadataEventKind::FeatureChanged { name: r.name.clone(), level: r.feature_level });
            }
            MetadataRecord::TopicRecord(r) => {
                delta.created.insert(r.topic_id);
            }
            MetadataRecord::PartitionRecord(r) => {
                let topic = self.image.topics.by_id(r.topic_id).expect("the image has accepted the record");
                let id = PartitionId::new(r.partition_id);
                delta.grown.entry(topic.id).or_insert(topic.partitions.len() - 1);
                delta.added.extend(HostedPartition::of(topic, id, self.node));
            }
            MetadataRecord::PartitionChangeRecord(r) => self.on_partition_changed(r, &before, cause, delta),
            MetadataRecord::RemoveTopicRecord(_) => {
                if let Some(topic) = before.topic {
                    self.on_topic_removed(&topic, cause, delta);
                }
            }
            MetadataRecord::ConfigRecord(r) => self.on_config_changed(r, before.value, cause, delta),
            MetadataRecord::AccessControlEntryRecord(_) | MetadataRecord::RemoveAccessControlEntryRecord(_) => {
                delta.acls = true;
            }
            MetadataRecord::ClientQuotaRecord(_) => delta.quotas = true,
            // Even an added mechanism counts, because PLAIN accepts only the password of the newest credential.
            MetadataRecord::UserScramCredentialRecord(r) if before.has_user => {
                delta.changed.push(Change::CredentialsChanged(r.name.clone()));
            }
            MetadataRecord::RemoveUserScramCredentialRecord(r) if self.image.security.has_user(&r.name) => {
                delta.changed.push(Change::CredentialsChanged(r.name.clone()));
            }
            MetadataRecord::RemoveUserScramCredentialRecord(r) => {
                delta.changed.push(Change::UserDeleted(r.name.clone()));
            }
            _ => {}
        }
    }

    fn on_registration_changed(&mut self, r: &BrokerRegistrationChangeRecord, cause: &MetadataCause) {
        let node = NodeId::new(r.broker_id);
        match r.fenced {
            -1 => self.report(cause, MetadataEventKind::BrokerUnfenced { node }),
            1 => self.report(cause, MetadataEventKind::BrokerFenced { node }),
            _ => {}
        }
    }

    fn on_partition_changed(
        &mut self,
        r: &PartitionChangeRecord,
        before: &PriorState,
        cause: &MetadataCause,
        delta: &mut BatchDelta,
    ) {
        let before = before.partition.as_ref().expect("the image has accepted the record");
        let was_hosted = before.replicas.contains(&self.node);
        let topic = self.image.topics.by_id(r.topic_id).cloned().expect("the image has accepted the record");
        let id = PartitionId::new(r.partition_id);
        let partition = topic.partition(id).expect("the image has accepted the record");
        self.partition_changes.count(self.node, before.leader, &before.isr, partition);

        partition_events(&topic.name, id, before, partition, |kind| self.report(cause, kind));
        if let Some(hosted) = HostedPartition::of(&topic, id, self.node) {
            delta.changed.push(Change::PartitionChanged(hosted));
        } else if was_hosted {
            delta.changed.push(Change::ReplicaRemoved(LogId { topic_id: topic.id, partition: id }));
        }
    }

    fn on_topic_removed(&mut self, topic: &Arc<Topic>, cause: &MetadataCause, delta: &mut BatchDelta) {
        let hosted = topic.iter().filter_map(|(id, _)| HostedPartition::of(topic, id, self.node));
        let logs: Vec<LogId> = hosted.map(|hosted| hosted.log).collect();
        delta.changed.push(Change::TopicDeleted { topic_id: topic.id, name: topic.name.clone(), logs });
        self.report(cause, MetadataEventKind::TopicDeleted { topic: topic.name.clone(), topic_id: topic.id });
    }

    fn on_config_changed(
        &mut self,
        r: &ConfigRecord,
        old: Option<String>,
        cause: &MetadataCause,
        delta: &mut BatchDelta,
    ) {
        let resource = resource_of(r).expect("the image has accepted the record");
        let is_sensitive = resource.kind.is_secret(&r.name);
        let mask = |value: Option<String>| value.map(|v| if is_sensitive { "[hidden]".to_string() } else { v });

        let name = if resource.name.is_empty() { "default" } else { &resource.name };
        self.report(
            cause,
            MetadataEventKind::ConfigChanged {
                resource: format!("{} {name}", resource.kind.name()),
                key: r.name.clone(),
                old: mask(old),
                new: mask(r.value.clone()),
            },
        );

        match resource.kind {
            ResourceType::Topic => {
                delta.topic_configs.insert(resource.name);
            }
            ResourceType::Broker => delta.broker_config = true,
            ResourceType::BrokerLogger | ResourceType::ClientMetrics | ResourceType::Group => {}
        }
    }

    fn publish(&mut self, delta: BatchDelta, cause: &MetadataCause) {
        self.changes.extend(delta.changed);
        if !delta.added.is_empty() {
            self.changes.push(Change::PartitionsAdded(delta.added));
        }

        for (id, before) in delta.grown {
            self.report_growth(id, before, delta.created.contains(&id), cause);
        }

        for name in delta.topic_configs {
            if let Some(topic) = self.image.topics.by_name(&name)
                && !delta.created.contains(&topic.id)
            {
                self.changes.push(Change::TopicConfigChanged(topic.id));
            }
        }

        if delta.broker_config {
            self.changes.push(Change::BrokerConfigChanged);
        }

        if delta.acls {
            self.changes.push(Change::AclsChanged);
        }
        if delta.quotas {
            self.changes.push(Change::QuotasChanged);
        }
    }

    fn report_growth(&mut self, id: TopicId, before: usize, is_new: bool, cause: &MetadataCause) {
        let Some(topic) = self.image.topics.by_id(id).cloned() else { return };
        let count = |n: usize| u32::try_from(n).unwrap_or(u32::MAX);
        let name = topic.name.clone();

        let partitions = count(topic.partitions.len());
        let kind = if is_new {
            let replication_factor = count(topic.partitions.first().map_or(0, |p| p.replicas.len()));
            MetadataEventKind::TopicCreated { topic: name, topic_id: id, partitions, replication_factor }
        } else {
            self.changes.push(Change::TopicGrown { topic_id: id, old_count: count(before) });
            MetadataEventKind::TopicResized { topic: name, old: count(before), new: partitions }
        };
        self.report(cause, kind);
    }

    fn report(&mut self, cause: &MetadataCause, kind: MetadataEventKind) {
        self.events.push(MetadataEvent { cause: cause.clone(), kind });
    }
}

fn resource_of(r: &ConfigRecord) -> Option<ConfigResource> {
    let kind = ResourceType::from_code(r.resource_type)?;
    Some(ConfigResource { kind, name: r.resource_name.clone() })
}
