//! The changes that an entry makes to a catalog. Their size follows what has changed, not the size of the backup.

use std::sync::Arc;

use ottla_collections::{OrdMap, OrdSet};
use ottla_extension::remote::Remnant;
use ottla_protocol::ids::LeaderEpoch;
use serde::{Deserialize, Serialize};

use super::catalog::{
    Catalog, CatalogLog, HeldSegment, LogKey, Metadata, Object, Point, Stamp, TopicKey, UsedIds, oldest,
};
use super::manifest::{Header, LogCopy, LogManifest, Part, Segment};
use super::tombstone::{Marker, Sources};
use crate::files::kept::StoredTopic;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Change {
    /// A pack or a snapshot has been uploaded.
    Object(Arc<str>, Object),
    Metadata(MetadataChange),
    /// A broker's metadata log does not continue the catalog's metadata.
    Dispute,
    Log(Box<LogChange>),
    /// A broker has seen the deletion of a topic, and knows the replicas of these partitions.
    Deletion(TopicKey, StoredTopic, OrdMap<i32, Sources>),
    /// A replica of a deleted partition has taken its turn.
    DeletedLog(Box<LogChange>, Sources),
    /// A producer's last transaction in a deleted topic has ended.
    LastTransaction {
        topic: TopicKey,
        producer: i64,
        marker: Marker,
    },
    /// A broker has copied all logs whose leader it is in the catalog, with some exceptions.
    Confirm {
        broker: i32,
        stamp: Stamp,
        except: Vec<LogKey>,
    },
    /// A restore has given the cluster these segments and ids, instead of those of any earlier attempt.
    Inherit(Vec<Segment>, UsedIds),
    /// The cluster no longer needs these segments.
    Release(Vec<Arc<str>>),
    /// These objects have been deleted, and these segments have been deleted or left to other backups.
    Forget(Vec<Arc<str>>),
    /// Nothing is left to delete below `floor`, which fulfils a purge request.
    Swept {
        floor: u64,
        purge: i64,
        /// What the purge has left, if this sweep is the one that fulfils it.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        remains: Option<Arc<[Remnant]>>,
    },
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct MetadataChange {
    pub(super) metadata: Metadata,
    pub(super) brokers: Vec<i32>,
    /// The partitions that are new or have a new leader epoch, with their topic names.
    pub(super) changed: Vec<(LogKey, Arc<str>, i32)>,
    pub(super) removed: Vec<LogKey>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct LogChange {
    log: LogKey,
    leader: Option<(i32, i32)>,
    current: ManifestChange,
    rewrite: Option<ManifestChange>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct ManifestChange {
    header: Header,
    segments: Splice<Segment>,
    parts: Splice<Part>,
}

/// Turns one list into another: skips some items, keeps some, and replaces the rest.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Splice<T>(usize, usize, Vec<T>);

impl<T: Clone + PartialEq> Splice<T> {
    fn between(old: &[T], new: &[T]) -> Self {
        let skipped = old.iter().position(|item| Some(item) == new.first()).unwrap_or(0);
        let kept = old.iter().skip(skipped).zip(new).take_while(|(old, new)| old == new).count();
        Self(skipped, kept, new.iter().skip(kept).cloned().collect())
    }

    fn added(&self) -> &[T] {
        &self.2
    }

    fn apply(self, list: &mut Vec<T>) {
        let Self(skipped, kept, added) = self;
        list.drain(..skipped.min(list.len()));
        list.truncate(kept);
        list.extend(added);
    }
}

impl ManifestChange {
    fn between(old: &LogManifest, new: &LogManifest) -> Self {
        Self {
            header: new.header.clone(),
            segments: Splice::between(&old.segments, &new.segments),
            parts: Splice::between(&old.parts, &new.parts),
        }
    }

    fn apply(self, manifest: &mut LogManifest) {
        manifest.header = self.header;
        self.segments.apply(&mut manifest.segments);
        self.parts.apply(&mut manifest.parts);
    }
}

impl LogChange {
    pub(super) fn between(log: LogKey, old: &LogCopy, new: &LogCopy) -> Box<Self> {
        let empty = LogManifest::default();
        let current = ManifestChange::between(&old.current, &new.current);
        let old_rewrite = old.rewrite.as_ref().unwrap_or(&empty);
        let rewrite = new.rewrite.as_ref().map(|new| ManifestChange::between(old_rewrite, new));
        Box::new(Self { log, leader: new.leader, current, rewrite })
    }

    fn apply(self, copy: &mut Arc<LogCopy>) {
        let copy = Arc::make_mut(copy);
        copy.leader = self.leader;
        self.current.apply(&mut copy.current);

        match self.rewrite {
            Some(rewrite) => rewrite.apply(copy.rewrite.get_or_insert_default()),
            None => copy.rewrite = None,
        }
    }
}

impl Catalog {
    /// Applies the next entry.
    pub(super) fn apply(&mut self, point: Point, changes: Vec<Change>) {
        self.point = point;
        for change in changes {
            match change {
                Change::Object(name, object) => _ = self.objects.insert(name, object),
                Change::Metadata(change) => self.apply_metadata(change),
                Change::Dispute => {
                    if let Some(metadata) = &mut self.metadata {
                        metadata.is_disputed = true;
                    }
                }
                Change::Log(change) => self.apply_log(*change),
                Change::Deletion(key, StoredTopic(topic), sources) => self.describe_deleted(key, topic, sources),
                Change::DeletedLog(change, sources) => self.apply_deleted_log(*change, sources),
                Change::LastTransaction { topic, producer, marker } => {
                    if let Some(tombstone) = self.deleted.get_mut(&topic) {
                        tombstone.markers.insert(producer, marker);
                    }
                }
                Change::Confirm { broker, stamp, except } => {
                    self.confirm(broker, stamp, except);
                    self.purge_deleted(stamp.purge);
                }
                Change::Inherit(segments, used_ids) => self.inherit(&segments, used_ids),
                Change::Release(stems) => {
                    let unused = HeldSegment { unused_since: Some(point.number), ..HeldSegment::default() };
                    for stem in stems {
                        self.segments.entry(stem).or_insert(unused).is_released = true;
                    }
                }
                Change::Forget(names) => {
                    for name in names {
                        self.objects.remove(&name);
                        self.segments.remove(&name);
                    }
                }
                Change::Swept { floor, purge, remains } => {
                    self.swept_floor = self.swept_floor.max(floor);
                    if purge > self.purged {
                        self.purged = purge;
                        self.purge_remains = remains;
                    }
                }
            }
        }

        self.update_confirmed();
    }

    /// Adds and removes brokers and partitions. A new one, or one with a new leader, starts at the oldest stamp.
    ///
    /// A broker learns of its leadership before it accepts a record. So up to the oldest stamp of all brokers, no
    /// record was written under the new metadata. What a deposed leader has confirmed since then does not count.
    fn apply_metadata(&mut self, change: MetadataChange) {
        let unknown_until = oldest(self.brokers.values().copied()).or(self.latest_confirmed());
        self.used_ids.next_producer_id = self.used_ids.next_producer_id.max(change.metadata.next_producer_id);
        self.metadata = Some(change.metadata);
        self.brokers.retain(|id, _| change.brokers.contains(id));

        for id in change.brokers {
            self.brokers.entry(id).or_insert(unknown_until);
        }

        for key in change.removed {
            if let Some(known) = self.logs.remove(&key) {
                self.add_deleted_log(key.0, known);
            }
        }

        for (key, topic, leader_epoch) in change.changed {
            let new = CatalogLog { topic, leader_epoch, stamp: unknown_until, copy: Arc::default() };
            let log = self.logs.entry(key).or_insert(new);
            self.used_ids.leader_epoch = self.used_ids.leader_epoch.max(leader_epoch);
            log.leader_epoch = leader_epoch;
            log.stamp = oldest([log.stamp, unknown_until]);
        }
    }

    fn apply_log(&mut self, change: LogChange) {
        self.hold_added_segments(&change);
        if let Some(log) = self.logs.get_mut(&change.log) {
            change.apply(&mut log.copy);
        }
    }

    fn apply_deleted_log(&mut self, change: LogChange, sources: Sources) {
        self.hold_added_segments(&change);
        let LogKey(log) = change.log;
        if let Some(tombstone) = self.deleted.get_mut(&TopicKey(log.topic_id))
            && let Some(partition) = tombstone.partitions.get_mut(&log.partition.get())
        {
            change.apply(&mut partition.copy);
            partition.sources = Some(sources);
        }
    }

    fn hold_added_segments(&mut self, change: &LogChange) {
        self.hold(change.current.segments.added());
        if let Some(rewrite) = &change.rewrite {
            self.hold(rewrite.segments.added());
        }
    }

    /// Makes `segments` the only ones that the restored cluster needs.
    fn inherit(&mut self, segments: &[Segment], used_ids: UsedIds) {
        self.used_ids = used_ids;
        self.hold(segments);

        let inherited: OrdSet<&Arc<str>> = segments.iter().map(|segment| &segment.stem).collect();
        for (stem, held) in &mut self.segments {
            held.is_released = !inherited.contains(stem);
        }
    }

    /// Marks `segments` as used by this restore point.
    fn hold(&mut self, segments: &[Segment]) {
        for segment in segments {
            let held = self.segments.entry(Arc::clone(&segment.stem)).or_default();
            held.size_bytes = Some(segment.size_bytes);
            held.unused_since = None;
        }
    }

    /// Puts `stamp` on `broker`, and on the logs that it has copied as their current leader, apart from `except`.
    fn confirm(&mut self, broker: i32, stamp: Stamp, except: Vec<LogKey>) {
        if let Some(own) = self.brokers.get_mut(&broker) {
            advance_stamp(own, stamp);
        }

        let except: OrdSet<LogKey> = except.into_iter().collect();
        for (key, log) in &mut self.logs {
            let is_deposed = log.copy.leader_epoch().is_none_or(|epoch| epoch < LeaderEpoch::new(log.leader_epoch));
            if log.copy.is_led_by(broker) && !is_deposed && !except.contains(key) {
                advance_stamp(&mut log.stamp, stamp);
            }
        }
    }

    /// Records the oldest stamp of all brokers and logs, and forgets the records before the commit point.
    fn update_confirmed(&mut self) {
        let stamps = self.brokers.values().copied().chain(self.logs.values().map(|log| log.stamp));
        let Some(stamp) = oldest(stamps) else { return };
        if self.latest_confirmed() != Some(stamp) {
            self.confirmed.push((self.point.number, stamp));
        }

        let reached = self.confirmed.partition_point(|(number, _)| *number <= stamp.entry);
        self.confirmed.drain(..reached.saturating_sub(1));
    }
}

/// Replaces `current` with `new`, unless `new` is from an earlier round. The purge request never goes back.
fn advance_stamp(current: &mut Option<Stamp>, new: Stamp) {
    match *current {
        None => *current = Some(new),
        Some(old) if old.entry <= new.entry => *current = Some(Stamp { purge: old.purge.max(new.purge), ..new }),
        Some(_) => {}
    }
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::Splice;

    proptest! {
        #[test]
        fn a_splice_turns_any_list_into_any_other(mut old in vec(0..4_u8, 0..8), new in vec(0..4_u8, 0..8)) {
            Splice::between(&old, &new).apply(&mut old);
            prop_assert_eq!(old, new);
        }
    }

    #[test]
    fn a_splice_after_retention_and_an_append_holds_only_the_new_items() {
        assert_eq!(Splice::between(&[1, 2, 3, 4], &[3, 4, 5]), Splice(2, 2, vec![5]));
    }
}
