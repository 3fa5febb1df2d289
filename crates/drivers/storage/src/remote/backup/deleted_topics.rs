//! The lifecycle of the deleted topics in a catalog (ADR 0037).

use std::sync::Arc;

use ottla_collections::{OrdMap, Order as _};
use ottla_protocol::ids::{LogId, Timestamp, TopicId};
use ottla_storage_api::log::DeletedTopic;
use ottla_storage_api::remote::{Completeness, RestorableTopic};

use super::catalog::{Catalog, CatalogLog, TopicKey};
use super::manifest::LogManifest;
use super::tombstone::{FinalCopy, Sources, Tombstone};
use crate::files::kept::StoredTopic;

/// Bounds the estimated size of all tombstones, whatever clients create and delete.
const MAX_TOMBSTONE_BYTES: usize = 32 << 20;

impl Catalog {
    pub(super) fn tombstone(&self, id: TopicId) -> Option<&Tombstone> {
        self.deleted.get(&TopicKey(id))
    }

    pub(super) fn final_copy(&self, log: LogId) -> Option<(&Tombstone, &FinalCopy)> {
        let tombstone = self.tombstone(log.topic_id)?;
        Some((tombstone, tombstone.partitions.get(&log.partition.get())?))
    }

    /// Keeps the copy of a partition that the latest metadata no longer has.
    pub(super) fn add_deleted_log(&mut self, log: LogId, known: CatalogLog) {
        let noticed = DeletedTopic {
            name: known.topic,
            is_restorable: true,
            deleted_at_ms: self.point.wall_ms,
            metadata_offset: self.metadata.as_ref().map_or(0, |metadata| metadata.end_offset.saturating_sub(1)),
            backup_request: self.complete().map_or(0, |stamp| stamp.request),
            purge_request: self.followed_purge(),
            ..DeletedTopic::default()
        };

        let purge = known.stamp.map_or(0, |stamp| stamp.purge).max(self.purged);
        let partitions = &mut self.tombstone_or_insert(TopicKey(log.topic_id), noticed).partitions;
        partitions.insert(log.partition.get(), FinalCopy { copy: known.copy, purge, sources: None });
    }

    /// Applies a broker's description of a deleted topic and of some of its partitions.
    pub(super) fn describe_deleted(&mut self, key: TopicKey, topic: DeletedTopic, sources: OrdMap<i32, Sources>) {
        let epochs = sources.values().map(|sources| sources.leader_epoch);
        self.used_ids.leader_epoch = epochs.fold(self.used_ids.leader_epoch, i32::max);

        if !topic.is_restorable {
            self.deleted.remove(&key);
            return;
        }

        let tombstone = self.tombstone_or_insert(key, topic.clone());
        for index in 0..topic.partitions {
            let partition = tombstone.partitions.entry(index).or_default();
            // The topic outlasts a purge that was in progress, but its packs may also have purged records.
            if partition.purge < topic.purge_request {
                partition.purge = topic.purge_request;
                Arc::make_mut(&mut partition.copy).clear_parts();
            }
        }
        for (index, sources) in sources {
            tombstone.partitions.entry(index).or_default().sources.get_or_insert(sources);
        }
        tombstone.topic = StoredTopic(topic);
        tombstone.is_described = true;
    }

    fn tombstone_or_insert(&mut self, key: TopicKey, topic: DeletedTopic) -> &mut Tombstone {
        let new = Tombstone {
            topic: StoredTopic(topic),
            is_described: false,
            entry: self.point.number,
            commit_point: self.commit_point(),
            last_used_entry: self.point.number.saturating_sub(1),
            partitions: OrdMap::new(),
            markers: OrdMap::new(),
        };
        self.deleted.entry(key).or_insert(new)
    }

    /// Removes the topics that were deleted before a purge request. Those without a description may have been deleted
    /// after it, and expire with the floor.
    pub(super) fn purge_deleted(&mut self, request: i64) {
        self.remove_tombstones(|tombstone| tombstone.is_described && tombstone.topic().purge_request < request);
    }

    /// Removes the tombstones below the floor, and the oldest ones beyond [`MAX_TOMBSTONE_BYTES`].
    pub(super) fn expire_deleted(&mut self) {
        let mut by_age = Vec::from_iter(self.deleted.values());
        by_age.order_by_key(|tombstone| tombstone.last_used_entry);

        let mut floor = self.floor;
        let mut total_bytes = 0;
        for tombstone in by_age.into_iter().rev() {
            total_bytes += tombstone.partitions.len() * tombstone.topic().bytes_per_partition();
            if total_bytes > MAX_TOMBSTONE_BYTES {
                floor = floor.max(tombstone.last_used_entry);
            }
        }
        self.remove_tombstones(|tombstone| tombstone.last_used_entry < floor);
    }

    /// Removes tombstones, and remembers the latest of their deletions so that no broker reports it again.
    fn remove_tombstones(&mut self, is_removed: impl Fn(&Tombstone) -> bool) {
        for tombstone in self.deleted.values() {
            if is_removed(tombstone) {
                self.expired_deletion = self.expired_deletion.max(Some(tombstone.topic().metadata_offset));
            }
        }
        self.deleted.retain(|_, tombstone| !is_removed(tombstone));
    }

    /// Restarts the retention of the topics whose records are being uploaded, or that were deleted during a purge that
    /// has yet to raise the floor. Call it for each checkpoint, after the unused objects have been marked.
    pub(super) fn renew_unfinished_deletions(&mut self) {
        let purge_at_floor = self.purge_at_floor();
        for tombstone in self.deleted.values_mut() {
            let mut sources = tombstone.partitions.values().filter_map(|partition| partition.sources.as_ref());
            let has_turn = sources.any(|sources| sources.turn(|broker| self.brokers.contains_key(&broker)).is_some());
            let follows_open_purge = tombstone.is_described && tombstone.topic().purge_request > purge_at_floor;
            if !has_turn && !follows_open_purge {
                continue;
            }

            tombstone.last_used_entry = self.point.number;
            for manifest in tombstone.partitions.values().flat_map(|partition| partition.copy.manifests()) {
                for part in &manifest.parts {
                    self.objects.entry(Arc::clone(&part.pack)).and_modify(|pack| pack.unused_since = None);
                }

                for segment in &manifest.segments {
                    self.segments.entry(Arc::clone(&segment.stem)).and_modify(|held| held.unused_since = None);
                }
            }
        }
    }

    /// Returns whether every unfenced broker has finished a round that started after it had read `entry`.
    pub(super) fn is_read_by_all(&self, entry: u64) -> bool {
        self.brokers.values().all(|stamp| stamp.is_some_and(|stamp| stamp.entry >= entry))
    }

    /// Judges the copy of a deleted partition.
    pub(super) fn completeness(&self, tombstone: &Tombstone, index: i32, partition: &FinalCopy) -> Completeness {
        let name = &tombstone.topic().name;
        let tail = || format!("any records of {name}-{index} from offset {}", partition.copy.current.header.end);
        match &partition.sources {
            Some(sources) => sources.completeness(tail, |broker| self.brokers.contains_key(&broker)),
            None if !self.is_read_by_all(tombstone.entry) => {
                Completeness::Uploading(format!("{}: no broker has uploaded them yet", tail()), None)
            }
            None if tombstone.is_described => {
                Completeness::Incomplete(format!("{}: no running broker has their log", tail()), Vec::new())
            }
            None => Completeness::NotKept(format!("{}: no broker has kept them after the deletion", tail())),
        }
    }

    fn topic_completeness(&self, tombstone: &Tombstone) -> Completeness {
        let partitions = tombstone.partitions.iter();
        let worst = partitions.map(|(index, partition)| self.completeness(tombstone, *index, partition)).max();
        worst.unwrap_or(Completeness::Complete)
    }

    fn is_uploading(&self, tombstone: &Tombstone) -> bool {
        matches!(self.topic_completeness(tombstone), Completeness::Uploading(..))
    }

    pub(super) fn has_open_deletion(&self) -> bool {
        self.deleted.values().any(|tombstone| self.is_uploading(tombstone) || !self.is_read_by_all(tombstone.entry))
    }

    /// Lowers the number of a fulfilled request to the last one that precedes all deletions that are being uploaded.
    pub(super) fn limit_to_uploaded_deletions(&self, request: i64) -> i64 {
        let uploading = self.deleted.values().filter(|tombstone| self.is_uploading(tombstone));
        uploading.map(|tombstone| tombstone.topic().backup_request).fold(request, i64::min)
    }

    pub(super) fn summarize(&self, TopicKey(id): TopicKey, tombstone: &Tombstone) -> RestorableTopic {
        let manifests = tombstone.partitions.values().map(|partition| &partition.copy.current);
        RestorableTopic {
            id,
            name: Arc::clone(&tombstone.topic().name),
            deleted_at: Timestamp::new(tombstone.topic().deleted_at_ms),
            partitions: tombstone.partitions.len(),
            offsets: manifests.clone().map(LogManifest::offset_count).sum(),
            size_bytes: manifests.map(LogManifest::total_bytes).sum(),
            completeness: self.topic_completeness(tombstone),
        }
    }
}
