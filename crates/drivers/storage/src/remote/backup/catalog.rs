//! The state of a backup after one entry of its catalog.
//!
//! No broker can copy the whole cluster at one moment, so the catalog works out what is complete from [`Stamp`]s. After
//! a round, a broker puts the round's stamp on itself and on each partition that it has copied in full. The oldest of
//! all stamps is what the whole cluster has *confirmed*, and its entry is the *commit point*. Group offsets are
//! restored from the commit point and records from the latest entry, so a restored offset never points past the
//! records.

use std::collections::BTreeMap;
use std::sync::Arc;

use ottla_collections::OrdMap;
use ottla_extension::remote::Remnant;
use ottla_protocol::ids::{LogId, NodeId, Offset, PartitionId, Timestamp, TopicId, Uuid};
use ottla_protocol::records::crc32c;
use ottla_storage_api::remote::BackupRound;
use ottla_storage_api::remote::{BackupRequests, BackupSummary, BackupTime, HistoryId, Laggard};
use serde::{Deserialize, Serialize};

use super::manifest::LogCopy;
use super::tombstone::Tombstone;

/// What a backup holds, and how far it is complete. Each entry changes it with [`Catalog::apply`], or replaces it.
///
/// # Invariants
///
/// A catalog is read from the store, so these are not asserted.
///
/// - `floor` rises only up to the commit point, so the latest complete restore point never expires.
/// - An object is deleted only after `floor` has reached its `unused_since`. A segment must also have been released.
/// - `confirmed` and `checkpoints` are sorted by entry number.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub(super) struct Catalog {
    /// The [`HistoryId`] of the only cluster that may append entries.
    pub(super) history: String,
    /// The id of the cluster from which that one was restored.
    pub(super) source: Option<String>,
    pub(super) used_ids: UsedIds,
    /// The last entry.
    pub(super) point: Point,
    pub(super) metadata: Option<Metadata>,
    /// The unfenced brokers. `metadata` has all that each one knew at its stamp.
    pub(super) brokers: OrdMap<i32, Option<Stamp>>,
    /// The partitions in `metadata`.
    pub(super) logs: OrdMap<LogKey, CatalogLog>,
    /// The deleted topics that have not expired.
    #[serde(default, skip_serializing_if = "OrdMap::is_empty")]
    pub(super) deleted: OrdMap<TopicKey, Tombstone>,
    /// The metadata offset of the latest deletion that has expired. No broker may add that or an earlier one again.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) expired_deletion: Option<i64>,
    /// The packs and metadata snapshots that have not been deleted, by name.
    pub(super) objects: OrdMap<Arc<str>, Object>,
    /// The remote segments that the cluster or a restore point may need, by stem.
    pub(super) segments: OrdMap<Arc<str>, HeldSegment>,
    /// The oldest stamp of all brokers and logs, from each entry on that has changed it. Starts at the commit point.
    pub(super) confirmed: Vec<(u64, Stamp)>,
    /// The checkpoints that are still needed, oldest first.
    pub(super) checkpoints: Vec<Checkpoint>,
    /// The entries below this number have expired.
    pub(super) floor: u64,
    /// The latest floor below which all objects have been deleted.
    pub(super) swept_floor: u64,
    /// The latest purge request whose objects have been deleted.
    pub(super) purged: i64,
    /// What that purge has left in the store. `None` if its broker has not looked for that.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) purge_remains: Option<Arc<[Remnant]>>,
}

/// How far a cluster's ids have advanced. A restore records them before its cluster starts, and they outlast deleted
/// topics, so that a later restore can always skip them.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct UsedIds {
    /// The highest leader epoch that any partition has had.
    pub leader_epoch: i32,
    /// The first producer id that has not been allocated.
    pub next_producer_id: i64,
    /// The last schema id that the restore has skipped in each context. The registry's topic has the later ones.
    pub schema_ids: OrdMap<String, i32>,
}

/// The number and the time of an entry.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub(super) struct Point {
    pub(super) number: u64,
    pub(super) clock_ms: i64,
    pub(super) wall_ms: i64,
}

/// The start of a round, by which the entry had been written, the times had passed, and the requests had been made.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Stamp {
    pub(super) entry: u64,
    pub(super) clock_ms: i64,
    pub(super) wall_ms: i64,
    pub(super) request: i64,
    pub(super) purge: i64,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Metadata {
    pub(super) snapshot: Arc<str>,
    pub(super) end_offset: i64,
    /// The fingerprint of the batch that ends there in the metadata log.
    pub(super) last_batch: Option<u32>,
    /// Whether a broker has had another batch there. From then on, each broker has to show that it has this one.
    pub(super) is_disputed: bool,
    pub(super) next_producer_id: i64,
    pub(super) defaults: BTreeMap<String, String>,
}

/// A partition, which is serialized as `<topic id>/<partition>`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub(super) struct LogKey(pub(super) LogId);

/// A topic, which is serialized as its id.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub(super) struct TopicKey(pub(super) TopicId);

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct CatalogLog {
    pub(super) topic: Arc<str>,
    /// The leader epoch in the metadata. An earlier leader can confirm nothing.
    pub(super) leader_epoch: i32,
    /// The copy has all records that were committed before this.
    pub(super) stamp: Option<Stamp>,
    pub(super) copy: Arc<LogCopy>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Object {
    pub(super) size_bytes: u64,
    pub(super) crc32c: u32,
    /// An entry from which on no restore point uses it.
    pub(super) unused_since: Option<u64>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub(super) struct HeldSegment {
    /// `None` if no restore point has ever used it, so that it may be incomplete.
    pub(super) size_bytes: Option<u64>,
    /// An entry from which on no restore point uses it.
    pub(super) unused_since: Option<u64>,
    /// Whether the cluster itself no longer needs it.
    pub(super) is_released: bool,
}

/// An entry that has the whole catalog.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Checkpoint {
    pub(super) point: Point,
    /// Its commit point, if the backup was complete.
    pub(super) commit_point: Option<u64>,
    /// The latest purge request that all logs had followed.
    pub(super) purge: i64,
}

impl From<LogKey> for String {
    fn from(LogKey(log): LogKey) -> Self {
        format!("{}/{}", log.topic_id, log.partition)
    }
}

impl TryFrom<String> for LogKey {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        let (id, partition) = text.split_once('/').ok_or("a partition lacks its number")?;
        let topic_id = Uuid::parse(id).ok_or("a topic id is invalid")?;
        let partition = partition.parse().map_err(|_| "a partition's number is invalid")?;
        Ok(Self(LogId { topic_id, partition: PartitionId::new(partition) }))
    }
}

impl From<TopicKey> for String {
    fn from(TopicKey(id): TopicKey) -> Self {
        id.to_string()
    }
}

impl TryFrom<String> for TopicKey {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        Uuid::parse(&text).map(Self).ok_or("a topic id is invalid")
    }
}

impl Object {
    pub(super) fn of(content: &[u8]) -> Self {
        Self { size_bytes: content.len() as u64, crc32c: crc32c(content), unused_since: None }
    }

    pub(super) fn matches(&self, content: &[u8]) -> bool {
        content.len() as u64 == self.size_bytes && crc32c(content) == self.crc32c
    }
}

impl Point {
    pub(super) const fn time(self) -> BackupTime {
        BackupTime { clock_ms: self.clock_ms, wall: Timestamp::new(self.wall_ms) }
    }
}

/// Returns what all `stamps` confirm. That is nothing if there are none, or if one is missing.
pub(super) fn oldest(stamps: impl IntoIterator<Item = Option<Stamp>>) -> Option<Stamp> {
    let mut stamps = stamps.into_iter();
    let mut oldest = stamps.next()??;
    for stamp in stamps {
        let stamp = stamp?;
        oldest.entry = oldest.entry.min(stamp.entry);
        oldest.clock_ms = oldest.clock_ms.min(stamp.clock_ms);
        oldest.wall_ms = oldest.wall_ms.min(stamp.wall_ms);
        oldest.request = oldest.request.min(stamp.request);
        oldest.purge = oldest.purge.min(stamp.purge);
    }

    Some(oldest)
}

impl Catalog {
    pub(super) fn new(history: HistoryId) -> Self {
        Self { history: history.0.to_string(), ..Self::default() }
    }

    pub(super) fn history(&self) -> Option<HistoryId> {
        Uuid::parse(&self.history).map(HistoryId)
    }

    pub(super) fn log(&self, log: LogId) -> Option<&CatalogLog> {
        self.logs.get(&LogKey(log))
    }

    /// Returns whether `round` has later metadata than the catalog.
    pub(super) fn is_behind(&self, round: &BackupRound) -> bool {
        self.metadata.as_ref().is_none_or(|metadata| metadata.end_offset < round.metadata_end.get())
    }

    /// Returns what all brokers and logs have confirmed. Its `entry` is the commit point.
    pub(super) fn latest_confirmed(&self) -> Option<Stamp> {
        self.confirmed.last().map(|(_, stamp)| *stamp)
    }

    /// Returns the entry from which a restore takes the groups' offsets, or `None` if the backup is incomplete.
    pub(super) fn commit_point(&self) -> Option<u64> {
        match self.complete() {
            Some(_) => self.latest_confirmed().map(|stamp| stamp.entry),
            None => None,
        }
    }

    /// Returns up to when a restore has everything. The offsets are its oldest part.
    pub(super) fn complete(&self) -> Option<Stamp> {
        let latest = self.latest_confirmed()?;
        let (_, at_commit_point) = self.confirmed.iter().rfind(|(number, _)| *number <= latest.entry)?;
        oldest([Some(latest), Some(*at_commit_point)])
    }

    /// Returns the oldest checkpoint that can be restored.
    pub(super) fn oldest_restorable(&self) -> Option<Point> {
        for checkpoint in &self.checkpoints {
            if checkpoint.commit_point.is_some_and(|commit_point| commit_point >= self.floor) {
                return Some(checkpoint.point);
            }
        }

        None
    }

    pub(super) fn summary(&self) -> BackupSummary {
        let complete = self.complete();
        let mut oldest = self.oldest_restorable();
        if oldest.is_none() && complete.is_some() {
            oldest = Some(self.point);
        }

        let completed_request = self.limit_to_uploaded_deletions(complete.map_or(0, |it| it.request));
        BackupSummary {
            entry: self.point.number,
            latest: self.point.time(),
            oldest_at: oldest.map(|point| Timestamp::new(point.wall_ms.saturating_add(999) / 1000 * 1000)),
            complete: complete.map(|it| BackupTime { clock_ms: it.clock_ms, wall: Timestamp::new(it.wall_ms) }),
            completed: BackupRequests { backup: completed_request, purge: self.purged },
            purge_remains: self.purge_remains.clone(),
            metadata_end: self.metadata.as_ref().map(|metadata| Offset::new(metadata.end_offset)),
            size_bytes: self.objects.values().map(|object| object.size_bytes).sum(),
            laggard: self.laggard(),
            deleted_topics: self.deleted.iter().map(|(key, tombstone)| self.summarize(*key, tombstone)).collect(),
            has_open_deletion: self.has_open_deletion(),
        }
    }

    /// Returns the broker or partition that holds back the commit point.
    ///
    /// Prefers a broker that is at least half as far behind as the oldest partition, because it explains that too.
    fn laggard(&self) -> Option<Laggard> {
        let age = |stamp: Option<Stamp>| stamp.map_or(u64::MAX, |stamp| self.point.number.saturating_sub(stamp.entry));
        let (broker, stamp) = self.brokers.iter().max_by_key(|(_, stamp)| age(**stamp))?;
        Some(match self.logs.iter().max_by_key(|(_, log)| age(log.stamp)) {
            Some((key, log)) if age(log.stamp) / 2 > age(*stamp) => Laggard::Partition(key.0),
            Some(_) | None => Laggard::Broker(NodeId::new(*broker)),
        })
    }
}
