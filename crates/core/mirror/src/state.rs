//! What a mirror remembers between its processes.
//!
//! The position in a partition is the end of its copy. The state has what the copy cannot tell: which log it is a copy
//! of, and whether the source may have changed behind that position.

use std::fmt;
use std::sync::Arc;

use ottla_client_core::TopicPartition;
use ottla_collections::{OrdMap, OrdSet};
use ottla_extension::mirror::Access;
use ottla_protocol::ids::{LeaderEpoch, Offset, Timestamp, TopicId};
use ottla_text::shell::Command;
use serde::{Deserialize, Serialize};

use crate::batches::Fingerprint;
use crate::error::{Error, Result};
use crate::metadata::{Configs, Metadata, Topic};
use crate::settings::Settings;

/// How many of a partition's committed epochs are kept, in case the copy loses its end.
const KEPT_EPOCHS: usize = 16;
/// Applications with a new group id at every start would otherwise make the state grow without a bound.
const MAX_STALE_GROUPS: usize = 1_000;

/// The stages of a mirror, in order.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Phase {
    /// The topics are hidden, and follow the source.
    #[default]
    Copying,
    /// The copy has ended for good, but some topics may still be hidden.
    Promoting,
    /// All topics are visible.
    Promoted,
    /// The hidden topics are being deleted.
    Deleting,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct State {
    pub(crate) phase: Phase,
    /// Whether the copy has ended without a check of the source.
    pub(crate) was_forced: bool,
    pub(crate) saved_at: Timestamp,
    /// The generation of a process that has stopped writing on purpose, so that another need not wait for it.
    pub(crate) released_by: Option<i64>,
    pub(crate) settings: Settings,
    pub(crate) source_cluster_id: Option<String>,
    pub(crate) topics: OrdMap<Arc<str>, TopicState>,
    /// The groups whose offsets were last copied, and when those were read.
    pub(crate) groups: OrdSet<String>,
    pub(crate) groups_read_at: Option<Timestamp>,
    /// The groups that have older offsets in the copy, but that the source no longer shows or the settings exclude.
    pub(crate) stale_groups: OrdSet<String>,
    /// The groups that have members or commits of their own in the copies.
    pub(crate) moved_groups: OrdSet<String>,
    /// Those of them that have members in the source too, or later offsets there.
    pub(crate) split_groups: OrdSet<String>,
    /// The sum of each moved group's offsets in the source, when it had just left or was last not ahead there.
    pub(crate) left_at: OrdMap<String, i64>,
    /// The groups that also have offsets in topics which the mirror leaves out, each with the first of those.
    pub(crate) straddling_groups: OrdMap<String, Arc<str>>,
    /// The topics whose open transactions keep newer offsets from being committed.
    pub(crate) open_transactions: Vec<Arc<str>>,
    /// How many offsets per second the lag has recently shrunk by.
    pub(crate) catch_up_rate: u64,
    /// What the last process has been unable to do for a while, in words.
    pub(crate) obstacles: Vec<String>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct TopicState {
    /// The id of the hidden topic. If the operator deletes that, its successor starts with a new state.
    #[serde(with = "topic_id")]
    pub(crate) copy_id: TopicId,
    /// Zero if the source has no topic ids.
    #[serde(with = "topic_id")]
    pub(crate) source_id: TopicId,
    pub(crate) began_at: Timestamp,
    /// The configs that the mirror has set. Those of the operator stay as they are.
    pub(crate) configs: Configs,
    /// The lowest `delete.retention.ms` that the source has had while it compacted the topic, since the copy began.
    pub(crate) tombstone_retention_ms: Option<i64>,
    /// Once set, nothing more is copied.
    pub(crate) failure: Option<Failure>,
    /// Whether clients may have been able to read the copy. This is saved before they can.
    pub(crate) is_exposed: bool,
    /// Whether that was true of an earlier copy, whose readers may still have their positions.
    pub(crate) replaces_exposed: bool,
    pub(crate) partitions: Vec<PartitionState>,
}

/// All offsets that end something are exclusive.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct PartitionState {
    /// The end of the copy. The copy itself may be further, because the state is saved less often.
    pub(crate) end: Offset,
    /// The highest `end` so far, which no copied commit exceeds. Only a loss in the destination makes them differ.
    pub(crate) max_end: Offset,
    /// The source's log start offset and high watermark, as last seen.
    pub(crate) source_start: Offset,
    pub(crate) source_end: Option<Offset>,
    pub(crate) source_seen_at: Option<Timestamp>,
    /// The first offset of each of the source's leader epochs. An entry is saved before its first batch is appended.
    /// The epoch is `None` for the mirror's own batches, and if the source has no epochs.
    pub(crate) epochs: Vec<(Offset, Option<LeaderEpoch>)>,
    /// The copy has everything that the source had at this time.
    pub(crate) caught_up_at: Timestamp,
    /// The last fetched batch, for a source without topic ids or epochs.
    pub(crate) last_batch: Option<Fingerprint>,
    /// The source's log start offset when the copy began.
    pub(crate) first_source_start: Option<Offset>,
    /// The number of later offsets that the source has deleted before they were copied.
    pub(crate) overtaken_offsets: u64,
    /// A high watermark before which the source returns no record from `end` on. Unlike Kafka, Redpanda does not keep
    /// the last batch of a log.
    pub(crate) empty_until: Option<Offset>,
}

/// Why a copy no longer matches its source, and has to be made again.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
#[expect(missing_docs, reason = "the fields are a partition's index and an offset in it")]
pub enum Failure {
    /// The source has deleted the topic, and created another with its name.
    Recreated,
    /// The source has no topic ids, and has compacted all records that would show whether the topic is the same.
    Unrecognizable { partition: i32 },
    /// The source has lost records that are in the copy, as in an unclean election.
    Truncated { partition: i32 },
    /// The copy was so far behind that compaction may have removed tombstones or transaction markers.
    OvertakenByCompaction { partition: i32 },
    /// The source has deleted the ends of more open transactions than the gap has room for markers.
    OpenTransactions { partition: i32 },
    /// The source has a batch in message format v0 or v1.
    OldFormat { partition: i32, offset: i64 },
    /// The source returns a batch that starts before the end of the copy, and ends after it.
    Overlap { partition: i32, offset: i64 },
    /// The copy has records of which the mirror's state knows nothing.
    UnknownOrigin { partition: i32 },
}

impl State {
    /// Fails if the source's address now leads to another cluster.
    pub(crate) fn check_source(&self, source: &Metadata) -> Result<()> {
        match (&self.source_cluster_id, &source.cluster_id) {
            (Some(own), Some(found)) if own != found => Err(Error::blocked(format!(
                "the mirror copies the cluster {own}, but the source is the cluster {found}"
            ))),
            _ => Ok(()),
        }
    }

    /// Fails unless the mirror `name` may still copy records.
    pub(crate) fn check_is_copying(&self, name: &str) -> Result<()> {
        let command = |verb| Command::new(verb).arg(name);
        Err(Error::blocked(match self.phase {
            Phase::Copying => return Ok(()),
            Phase::Promoting => format!("a promotion has begun; finish it with `{}`", command("mirror promote")),
            Phase::Promoted => format!("the mirror {name} has been promoted"),
            Phase::Deleting => format!("a deletion has begun; finish it with `{}`", command("mirror delete")),
        }))
    }

    /// Returns whether a topic of the source belongs to the mirror. One that has a copy does, whatever the settings are.
    pub(crate) fn covers(&self, topic: &Topic) -> bool {
        self.topics.contains_key(&topic.name) || self.settings.exclusion(topic).is_none()
    }

    /// Notes the groups whose offsets have just been copied.
    pub(crate) fn set_groups(&mut self, groups: OrdSet<String>) {
        self.stale_groups.retain(|id| !groups.contains(id));
        let capacity = MAX_STALE_GROUPS - self.stale_groups.len().min(MAX_STALE_GROUPS);
        self.stale_groups.extend(self.groups.difference(&groups).take(capacity).cloned());
        self.groups = groups;
    }

    pub(crate) fn partition(&self, partition: &TopicPartition) -> Option<&PartitionState> {
        self.topics.get(&partition.topic)?.partitions.get(usize::try_from(partition.partition.get()).ok()?)
    }

    /// # Panics
    /// If the mirror does not have the partition.
    pub(crate) fn partition_mut(&mut self, partition: &TopicPartition) -> &mut PartitionState {
        let index = usize::try_from(partition.partition.get()).ok();
        let topic = self.topics.get_mut(&partition.topic).zip(index);
        topic.and_then(|(topic, index)| topic.partitions.get_mut(index)).expect("the mirror has the partition")
    }

    pub(crate) fn partitions(&self) -> impl Iterator<Item = (TopicPartition, &PartitionState)> {
        self.topics.iter().flat_map(|(name, topic)| {
            (0..).zip(&topic.partitions).map(|(index, state)| (TopicPartition::new(Arc::clone(name), index), state))
        })
    }
}

impl TopicState {
    pub(crate) const fn access(&self) -> Access {
        match (self.is_exposed, &self.failure) {
            (false, _) => Access::Hidden,
            (true, None) => Access::Readable,
            (true, Some(_)) => Access::Failed,
        }
    }

    /// Returns whether the source's topic, which has this id now, is known not to be the one that was copied.
    pub(crate) fn has_other_source(&self, id: TopicId) -> bool {
        !self.source_id.is_zero() && !id.is_zero() && self.source_id != id
    }
}

impl PartitionState {
    /// Returns the number of offsets that the copy lacks.
    pub(crate) fn lag(&self) -> Option<u64> {
        Some(self.source_end?.distance_from(self.reach().max(self.source_start)))
    }

    /// Returns the offset before which the copy has every record.
    pub(crate) fn reach(&self) -> Offset {
        self.end.max(self.empty_until.unwrap_or_default())
    }

    pub(crate) fn advance_to(&mut self, end: Offset) {
        self.end = end;
        self.max_end = self.max_end.max(end);

        let committed = self.epochs.partition_point(|(first, _)| *first < end);
        self.epochs.drain(..committed.saturating_sub(KEPT_EPOCHS));
    }

    /// Returns the source's epoch of the last batch before `end`.
    pub(crate) fn epoch_before(&self, end: Offset) -> Option<LeaderEpoch> {
        self.epochs.iter().rfind(|(first, _)| *first < end)?.1
    }

    /// Notes the epoch of the batches from `first` on. Returns whether it is new, and so has to be saved.
    pub(crate) fn begin_epoch(&mut self, first: Offset, epoch: Option<LeaderEpoch>) -> bool {
        let is_new = self.epochs.last().is_none_or(|(_, last)| *last != epoch);
        if is_new {
            self.epochs.push((first, epoch));
        }
        is_new
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Recreated => write!(f, "the source has deleted the topic, and created it again"),
            Self::Unrecognizable { partition } => write!(
                f,
                "the source has no topic ids, and has compacted all copied records of partition {partition}, so it may \
                 have re-created the topic"
            ),
            Self::Truncated { partition } => {
                write!(f, "the source has lost records of partition {partition} that are in the copy")
            }
            Self::OvertakenByCompaction { partition } => write!(
                f,
                "partition {partition} was behind for longer than the source's delete.retention.ms, so the copy may \
                 keep deleted keys or aborted records"
            ),
            Self::OpenTransactions { partition } => {
                write!(f, "the source has deleted the ends of transactions that are open in partition {partition}")
            }
            Self::OldFormat { partition, offset } => {
                write!(f, "offset {offset} of partition {partition} has a message format from before Kafka 0.11")
            }
            Self::Overlap { partition, offset } => {
                write!(f, "the copy of partition {partition} ends inside the source's batch at offset {offset}")
            }
            Self::UnknownOrigin { partition } => {
                write!(f, "the mirror's state does not say where the records of partition {partition} came from")
            }
        }
    }
}

mod topic_id {
    use ottla_protocol::ids::TopicId;
    use serde::{Deserialize as _, Deserializer, Serializer, de};

    pub(super) fn serialize<S: Serializer>(id: &TopicId, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(id)
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<TopicId, D::Error> {
        TopicId::parse(&String::deserialize(deserializer)?).ok_or_else(|| de::Error::custom("invalid topic id"))
    }
}
