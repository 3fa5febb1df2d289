//! Finds the offsets that groups had in one topic, by replaying the coordinators' logs.

use bytes::Bytes;
use ottla_admin::Commit;
use ottla_collections::OrdMap;
use ottla_engine::config::Defaults;
use ottla_engine::metadata::{SHARE_STATE_TOPIC, Topic};
use ottla_engine::restore::limit_to_losses;
use ottla_extension::loss::KnownLoss;
use ottla_extension::tags::KNOWN_PARTITIONS_TAG;
use ottla_protocol::group::GroupRecord;
use ottla_protocol::ids::{Offset, PartitionId, ProducerId};
use ottla_protocol::records::{MAX_DECOMPRESSED_BYTES, RecordIter, TransactionResult, batches};
use ottla_protocol::share_state::ShareStateRecord;

type Error = Box<dyn std::error::Error + Send + Sync>;

/// The positions of one group.
pub type GroupOffsets = OrdMap<PartitionId, Commit>;

/// A record about the topic.
#[derive(Debug)]
struct Change {
    /// The group and the partition index.
    key: (String, i32),
    /// `None` removes the position.
    commit: Option<Commit>,
    /// False if the record has only the name, which a later topic may have too.
    has_topic_id: bool,
    /// The first partition that is new to the group (ADR 0052), if the topic has grown.
    first_new_partition: Option<u32>,
}

/// The replay of one partition of `__consumer_offsets` or `__share_group_state`.
#[derive(Debug)]
pub(super) struct Replay<'a> {
    topic: &'a Topic,
    original_partition_count: Option<u32>,
    defaults: Defaults,
    pub(super) is_share_state: bool,
    /// The latest changes, with the offsets of their records.
    latest: OrdMap<(String, i32), (Offset, Option<Commit>)>,
    /// The first new partition of each group, according to its latest commit.
    first_new_partitions: OrdMap<String, u32>,
    /// The changes of open transactions.
    pending: OrdMap<ProducerId, Vec<(Offset, Change)>>,
    /// The records from this offset on may follow the topic's deletion.
    only_commits_from: Option<Offset>,
}

impl<'a> Replay<'a> {
    pub(super) fn new(
        topic: &'a Topic,
        original_partition_count: Option<u32>,
        defaults: Defaults,
        internal_topic: &str,
    ) -> Self {
        let is_share_state = internal_topic == SHARE_STATE_TOPIC;
        Self {
            topic,
            original_partition_count,
            defaults,
            is_share_state,
            latest: OrdMap::new(),
            first_new_partitions: OrdMap::new(),
            pending: OrdMap::new(),
            only_commits_from: None,
        }
    }

    /// Keeps the positions, and expects a later copy of the log from its start. From `offset` on, only the commits that
    /// have the topic's id count.
    pub(super) fn restart_with_only_commits_from(&mut self, offset: Offset) {
        self.pending.clear();
        self.only_commits_from = Some(offset);
    }

    /// Applies the next batches. Fails if one is malformed.
    pub(super) fn push(&mut self, bytes: &[u8]) -> Result<(), Error> {
        for batch in batches(bytes) {
            let batch = batch?;
            let header = batch.header();
            if let Some(producer) = header.producer_id
                && let Some(result) = batch.transaction_result()
            {
                let changes = self.pending.remove(&producer).unwrap_or_default();
                if result == TransactionResult::Commit {
                    for (at, change) in changes {
                        self.apply(at, change);
                    }
                }
            }

            if header.attributes.is_control() {
                continue;
            }

            let body = batch.decompressed(MAX_DECOMPRESSED_BYTES)?;
            for record in RecordIter::new(header, &body) {
                let record = record?;
                let key = Bytes::copy_from_slice(record.key.unwrap_or_default());

                let value = record.value.map(Bytes::copy_from_slice);
                let change = if self.is_share_state {
                    ShareStateRecord::from_key_value(key, value)?.and_then(|it| self.share_change(it))
                } else {
                    GroupRecord::from_key_value(key, value)?.and_then(|it| self.group_change(it))
                };
                let Some(change) = change else { continue };

                let may_follow_deletion = self.only_commits_from.is_some_and(|from| record.offset >= from);
                if may_follow_deletion && (change.commit.is_none() || !change.has_topic_id) {
                    continue;
                }

                match header.producer_id {
                    Some(producer) if header.attributes.is_transactional() => {
                        self.pending.entry(producer).or_default().push((record.offset, change));
                    }
                    Some(_) | None => self.apply(record.offset, change),
                }
            }
        }

        Ok(())
    }

    /// Returns the position of each group in each partition. Open transactions count as aborted.
    ///
    /// The restored topic is created with all its partitions, so a group needs a commit in those that were new to it.
    pub(super) fn finish(self) -> impl Iterator<Item = (String, PartitionId, Commit)> {
        let mut positions = OrdMap::new();
        let mut groups = self.first_new_partitions;
        for ((group, index), (_, commit)) in self.latest {
            let Some(commit) = commit else { continue };

            let new_partitions = groups.remove(&group).map_or(0..0, |first| first..self.topic.partition_count());
            for new in new_partitions {
                let start = Commit { offset: Offset::ZERO, metadata: String::new() };
                positions.insert((group.clone(), new.cast_signed()), start);
            }
            positions.insert((group, index), commit);
        }

        positions.into_iter().map(|((group, index), commit)| (group, PartitionId::new(index), commit))
    }

    /// As in the coordinator, the later record wins, even if the earlier one's transaction commits after it.
    fn apply(&mut self, at: Offset, change: Change) {
        if self.latest.get(&change.key).is_none_or(|(latest, _)| *latest < at) {
            if let Some(first) = change.first_new_partition {
                self.first_new_partitions.insert(change.key.0.clone(), first);
            }
            self.latest.insert(change.key, (at, change.commit));
        }
    }

    #[expect(clippy::wildcard_enum_match_arm, reason = "only commits have offsets")]
    fn group_change(&self, record: GroupRecord) -> Option<Change> {
        match record {
            GroupRecord::OffsetCommit(key, value) if key.topic == *self.topic.name => {
                let value = value.filter(|it| it.topic_id.is_zero() || it.topic_id == self.topic.id);
                let has_topic_id = value.as_ref().is_some_and(|it| !it.topic_id.is_zero());
                let first_new_partition = match (&value, self.defaults) {
                    (Some(value), Defaults::Ottla) => {
                        KNOWN_PARTITIONS_TAG.read(&value.unknown_tagged_fields).or(self.original_partition_count)
                    }
                    (None, _) | (_, Defaults::Kafka) => None,
                };

                let commit = value.and_then(|value| {
                    let known = KnownLoss::of_commit(&value);
                    commit(limit_to_losses(self.topic, key.partition, value.offset, known), value.metadata)
                });
                Some(Change { key: (key.group, key.partition), commit, has_topic_id, first_new_partition })
            }
            GroupRecord::LegacyOffsetCommit(key, value) if key.topic == *self.topic.name => {
                let commit = value.and_then(|it| commit(it.offset, it.metadata));
                Some(Change { key: (key.group, key.partition), commit, has_topic_id: false, first_new_partition: None })
            }
            _ => None,
        }
    }

    fn share_change(&self, record: ShareStateRecord) -> Option<Change> {
        match record {
            ShareStateRecord::Snapshot(key, value) if key.topic_id == self.topic.id => {
                let commit = value.and_then(|it| commit(it.start_offset, String::new()));
                Some(Change {
                    key: (key.group_id, key.partition),
                    commit,
                    has_topic_id: true,
                    first_new_partition: None,
                })
            }
            // An update without a start offset leaves it unchanged.
            ShareStateRecord::Update(key, Some(value)) if key.topic_id == self.topic.id && value.start_offset >= 0 => {
                let commit = commit(value.start_offset, String::new());
                Some(Change {
                    key: (key.group_id, key.partition),
                    commit,
                    has_topic_id: true,
                    first_new_partition: None,
                })
            }
            ShareStateRecord::Snapshot(..) | ShareStateRecord::Update(..) => None,
        }
    }
}

fn commit(offset: i64, metadata: String) -> Option<Commit> {
    Some(Commit { offset: Offset::from_wire(offset)?, metadata })
}
