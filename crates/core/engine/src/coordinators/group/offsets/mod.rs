//! The committed offsets of one group.
//!
//! [`admit`] turns a request into records. The offsets change only when `Offsets::replay` applies those records. The
//! same method rebuilds the offsets when the log is loaded.

mod commit;
mod expiry;
mod fetch;
mod new_partitions;
mod pattern;
#[cfg(test)]
mod tests;
mod uncommitted;

use alloc::string::String;
use alloc::sync::Arc;

use ottla_collections::{OrdMap, OrdSet};
use ottla_extension::loss::KnownLoss;
use ottla_extension::tags::{KNOWN_PARTITIONS_TAG, OWN_COMMIT_TAG};
use ottla_protocol::group::GroupRecord;
use ottla_protocol::ids::{LeaderEpoch, Offset, PartitionId, ProducerId, Timestamp, TopicId};
use ottla_protocol::messages::{OffsetCommitKey, OffsetCommitValue};
use ottla_protocol::records::TransactionResult;

pub use commit::{Admission, PendingResponse, admit};
pub use expiry::{DueOffset, Retention};
pub use fetch::fetch_response;
pub use new_partitions::{Membership, mark_known_partitions};
pub use pattern::mark_pattern;
pub use uncommitted::TopicNames;

use crate::metadata::Image;

/// The committed offset of one partition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Committed {
    /// The next offset to consume, as sent by the client. It may be outside the log's range.
    pub offset: Offset,
    /// The leader epoch of the last consumed record, if the consumer sent it (KIP-320).
    pub leader_epoch: Option<LeaderEpoch>,
    /// Opaque metadata supplied by the consumer.
    pub metadata: String,
    /// The commit time.
    pub committed_at: Timestamp,
    /// The expiry time, if the client set a retention time (OffsetCommit up to version 4).
    pub expires_at: Option<Timestamp>,
    /// The topic id; zero if unknown.
    pub topic_id: TopicId,
    /// The offset of the commit's record in `__consumer_offsets`. If two commits conflict, the commit with the higher
    /// record offset wins.
    pub record_offset: Offset,
    /// The topics that the committer also consumed, but in which the group had no offset.
    pub uncommitted_topics: TopicNames,
    /// The partition's latest loss at the time of the commit.
    pub known_loss: KnownLoss,
    /// Whether a client has committed it while the topic was a mirror's copy.
    pub is_own_in_copy: bool,
    /// The topic's partition count when the group began to consume it, unless the topic was created with that count.
    pub known_partitions: Option<u32>,
}

impl Committed {
    fn new(value: OffsetCommitValue, record_offset: Offset) -> Self {
        Self {
            uncommitted_topics: TopicNames::read(&value),
            known_loss: KnownLoss::of_commit(&value),
            is_own_in_copy: OWN_COMMIT_TAG.is_in(&value.unknown_tagged_fields),
            known_partitions: KNOWN_PARTITIONS_TAG.read(&value.unknown_tagged_fields),
            offset: Offset::new(value.offset),
            leader_epoch: LeaderEpoch::from_wire(value.leader_epoch),
            metadata: value.metadata,
            committed_at: Timestamp::new(value.commit_timestamp),
            expires_at: (value.expire_timestamp != -1).then(|| Timestamp::new(value.expire_timestamp)),
            topic_id: value.topic_id,
            record_offset,
        }
    }

    fn held_bytes(&self) -> usize {
        offset_bytes(&self.metadata, &self.uncommitted_topics)
    }
}

/// Offsets by topic name and partition. Every topic in the map has at least one partition.
type Table = OrdMap<Arc<str>, OrdMap<PartitionId, Committed>>;

/// The memory of a topic in a [`Table`], without its name and its offsets. It includes the maps' minimum capacity.
const TOPIC_BYTES: usize = 512;
/// The memory of an offset in a [`Table`], without its metadata.
const OFFSET_BYTES: usize = 160;
/// Metadata counts as at least this long, so that an ordinary change of its length cannot be rejected as growth.
const MIN_METADATA_BYTES: usize = 32;

const fn topic_bytes(topic: &str) -> usize {
    TOPIC_BYTES + topic.len()
}

fn offset_bytes(metadata: &str, uncommitted_topics: &TopicNames) -> usize {
    OFFSET_BYTES + metadata.len().max(MIN_METADATA_BYTES) + uncommitted_topics.held_bytes()
}

fn insert(table: &mut Table, held_bytes: &mut usize, topic: &str, partition: PartitionId, committed: Committed) {
    *held_bytes += committed.held_bytes();
    if let Some(partitions) = table.get_mut(topic) {
        *held_bytes -= partitions.insert(partition, committed).map_or(0, |old| old.held_bytes());
    } else {
        *held_bytes += topic_bytes(topic);
        table.insert(topic.into(), OrdMap::from([(partition, committed)]));
    }
}

fn remove(table: &mut Table, held_bytes: &mut usize, topic: &str, partition: PartitionId) {
    if let Some(partitions) = table.get_mut(topic) {
        *held_bytes -= partitions.remove(&partition).map_or(0, |old| old.held_bytes());
        if partitions.is_empty() {
            *held_bytes -= topic_bytes(topic);
            table.remove(topic);
        }
    }
}

/// The offsets of one group.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Offsets {
    committed: Table,
    /// The offsets in each producer's open transaction. They take effect when that transaction commits (KIP-98).
    pending: OrdMap<ProducerId, Table>,
    /// The former partition counts of the topics that grew while the group subscribed to them without an offset. Only
    /// its first commit stores them.
    subscribed_partitions: OrdMap<Arc<str>, (TopicId, u32)>,
    /// See [`Self::pattern`].
    pattern: Option<String>,
    /// The memory of all tables.
    held_bytes: usize,
}

impl Offsets {
    /// Applies the record at `record_offset`. A `value` of `None` is a tombstone, which also cancels the partition's
    /// pending offsets.
    pub fn replay(&mut self, key: &OffsetCommitKey, value: Option<OffsetCommitValue>, record_offset: Offset) {
        let partition = PartitionId::new(key.partition);
        if let Some(value) = value {
            self.replay_pattern(&value);
            return insert(
                &mut self.committed,
                &mut self.held_bytes,
                &key.topic,
                partition,
                Committed::new(value, record_offset),
            );
        }

        self.subscribed_partitions.remove(key.topic.as_str());
        remove(&mut self.committed, &mut self.held_bytes, &key.topic, partition);
        self.pending.retain(|_, table| {
            remove(table, &mut self.held_bytes, &key.topic, partition);
            !table.is_empty()
        });
    }

    /// Applies a record that is part of a producer's transaction.
    pub fn replay_pending(
        &mut self,
        producer_id: ProducerId,
        key: &OffsetCommitKey,
        value: OffsetCommitValue,
        record_offset: Offset,
    ) {
        self.replay_pattern(&value);

        let table = self.pending.entry(producer_id).or_default();
        insert(
            table,
            &mut self.held_bytes,
            &key.topic,
            PartitionId::new(key.partition),
            Committed::new(value, record_offset),
        );
    }

    /// Applies a producer's transaction marker. Calls `on_commit` for each offset that takes effect.
    ///
    /// A pending offset is dropped if the partition's committed offset comes from a later record in the log. Compaction
    /// keeps the later record, so any other rule would give different offsets after a reload.
    pub fn end_transaction(
        &mut self,
        producer_id: ProducerId,
        result: TransactionResult,
        mut on_commit: impl FnMut(&Arc<str>, PartitionId, Offset),
    ) {
        let Some(pending) = self.pending.remove(&producer_id) else { return };
        for (topic, partitions) in pending {
            self.held_bytes -= topic_bytes(&topic);
            for (partition, pending) in partitions {
                self.held_bytes -= pending.held_bytes();
                if result == TransactionResult::Commit
                    && self.get(&topic, None, partition).is_none_or(|it| it.record_offset < pending.record_offset)
                {
                    on_commit(&topic, partition, pending.offset);
                    insert(&mut self.committed, &mut self.held_bytes, &topic, partition, pending);
                }
            }
        }
    }

    /// Returns the approximate memory of the committed and pending offsets, in bytes.
    pub(crate) fn held_bytes(&self) -> usize {
        let subscribed_bytes = self.subscribed_partitions.len() * OFFSET_BYTES;
        self.held_bytes + self.pattern.as_ref().map_or(0, String::len) + subscribed_bytes
    }

    /// Returns by how many bytes the committed offsets grow, at most, once `records` have taken effect.
    pub(crate) fn growth_bytes(&self, records: &[GroupRecord]) -> usize {
        let mut bytes = 0;
        let mut last_new_topic = None;
        for record in records {
            let GroupRecord::OffsetCommit(key, Some(value)) = record else { continue };
            let partitions = self.of_topic(&key.topic);
            if partitions.is_none() && last_new_topic != Some(&key.topic) {
                last_new_topic = Some(&key.topic);
                bytes += topic_bytes(&key.topic);
            }

            let old = partitions.and_then(|it| it.get(&PartitionId::new(key.partition)));
            let new_bytes = offset_bytes(&value.metadata, &TopicNames::read(value));
            bytes += new_bytes.saturating_sub(old.map_or(0, Committed::held_bytes));
        }

        bytes
    }

    /// Returns whether an open transaction may still change a partition's offset (KIP-447).
    #[must_use]
    pub fn is_pending(&self, topic: &str, partition: PartitionId) -> bool {
        self.pending.values().any(|table| table.get(topic).is_some_and(|it| it.contains_key(&partition)))
    }

    /// Returns whether any offset is pending.
    #[must_use]
    pub fn has_open_transaction(&self) -> bool {
        !self.pending.is_empty()
    }

    /// Returns the committed offset of a partition. If `topic_id` is given, an offset that was committed with a
    /// different topic id is ignored, because it belongs to a deleted topic with the same name (KIP-516).
    #[must_use]
    pub fn get(&self, topic: &str, topic_id: Option<TopicId>, partition: PartitionId) -> Option<&Committed> {
        let committed = self.committed.get(topic)?.get(&partition)?;
        let is_for_deleted_topic = !committed.topic_id.is_zero() && topic_id.is_some_and(|id| id != committed.topic_id);
        (!is_for_deleted_topic).then_some(committed)
    }

    /// Returns all committed offsets, by topic.
    pub fn iter(&self) -> impl Iterator<Item = (&Arc<str>, &OrdMap<PartitionId, Committed>)> {
        self.committed.iter()
    }

    /// Returns the committed offsets stored under this topic name, including those of deleted topics.
    pub fn of_topic(&self, topic: &str) -> Option<&OrdMap<PartitionId, Committed>> {
        self.committed.get(topic)
    }

    /// Returns the topics that the group's committers have consumed, but in which it has no offset.
    pub(crate) fn uncommitted_topics(&self) -> OrdSet<&str> {
        let all = self.committed.values().flat_map(OrdMap::values);
        let names = all.flat_map(|committed| committed.uncommitted_topics.iter());
        names.filter(|name| self.of_topic(name).is_none()).collect()
    }

    /// Returns whether the group has moved here from a mirror's source: a client has committed an offset in a topic that
    /// is still a copy, or is about to.
    pub(crate) fn has_own_commit_in_copy(&self, image: &Image) -> bool {
        if !image.configs.has_hidden_topics() {
            return false;
        }

        let topics = self.committed.iter().chain(self.pending.values().flatten());
        let mut copies = topics.filter(|(topic, _)| image.configs.access(topic).is_some());
        copies.any(|(_, partitions)| partitions.values().any(|committed| committed.is_own_in_copy))
    }

    /// Returns whether there are neither committed nor pending offsets.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.committed.is_empty() && self.pending.is_empty()
    }
}
