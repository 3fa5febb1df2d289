//! Turns the uploads of a job into an entry. Other brokers may have appended entries since the job has read its logs.

use std::sync::Arc;

use bytes::Bytes;
use futures_util::future::join_all;
use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::ids::LogId;
use ottla_storage_api::log::StorageError;
use ottla_storage_api::remote::LogBackup;
use ottla_storage_api::remote::{BackupRound, MetadataBackup};

use super::Backup;
use super::catalog::{Catalog, LogKey, Metadata, Object, Stamp};
use super::change::{Change, LogChange, MetadataChange};
use super::final_upload::Turn;
use super::manifest::LogCopy;
use crate::remote::bucket::Outcome;

/// What a job has read. It outlives a failed job, so that the next one sends only what is missing.
#[derive(Debug)]
pub(super) struct Commit {
    pub(super) broker: i32,
    pub(super) round: Arc<BackupRound>,
    /// The last entry that the job had read.
    pub(super) entry: u64,
    /// All new objects, and those that have not been uploaded yet.
    pub(super) objects: Vec<(Arc<str>, Object)>,
    pub(super) unsent: Vec<(Arc<str>, Bytes)>,
    /// The object with the round's metadata, if the catalog needs it. It may be the catalog's current one.
    pub(super) snapshot: Option<Arc<str>>,
    /// The fingerprint of the metadata log at the end of that metadata.
    pub(super) last_batch: Option<u32>,
    /// The old and the new copy of each changed log.
    pub(super) copies: OrdMap<LogId, (Arc<LogCopy>, LogCopy)>,
    /// The turns that the job has taken at deleted partitions.
    pub(super) turns: Vec<Turn>,
    /// Whether the catalog lacked some of the round's deletions, whose turns only the next job can take.
    pub(super) reports_deletions: bool,
    /// The lost packs, whose logs are not complete.
    pub(super) lost: OrdSet<Arc<str>>,
    /// The latest purge request that all logs of the round have followed.
    pub(super) purge: i64,
    pub(super) has_more: bool,
    pub(super) truncated: Vec<LogId>,
    pub(super) errors: Vec<StorageError>,
}

impl Commit {
    /// Uploads the remaining objects, and adds the size of those that have arrived to `sent_bytes`.
    pub(super) async fn upload(&mut self, backup: &Backup, sent_bytes: &mut u64) -> Outcome<()> {
        let mut uploads = Vec::new();
        for (name, content) in self.unsent.clone() {
            uploads.push(async move { backup.bucket.put_bytes(&backup.key(&name), content).await });
        }

        let results = join_all(uploads).await;
        let mut outcome = Ok(());
        for ((name, content), result) in std::mem::take(&mut self.unsent).into_iter().zip(results) {
            if result.is_ok() {
                *sent_bytes += content.len() as u64;
            } else {
                self.unsent.push((name, content));
                outcome = result;
            }
        }

        outcome
    }

    /// Returns the changes that are still valid, or `None` if the objects may have been deleted as abandoned, or if the
    /// catalog has lost what the round relies on.
    pub(super) fn changes(&self, catalog: &Catalog) -> Option<Vec<Change>> {
        if self.entry < catalog.floor || self.entry.max(self.round.entry) > catalog.point.number {
            return None;
        }
        let mut changes = Vec::new();
        for (name, object) in &self.objects {
            if !catalog.objects.contains_key(name) {
                changes.push(Change::Object(Arc::clone(name), *object));
            }
        }

        match self.metadata_change(catalog) {
            Some(change) => changes.push(Change::Metadata(change)),
            // The round's logs would belong to metadata that the catalog lacks.
            None if catalog.is_behind(&self.round) => return None,
            None => {}
        }

        changes.extend(catalog.report_deletions(&self.round));
        changes.extend(self.turns.iter().filter_map(|turn| turn.to_change(catalog)));

        let incomplete = self.add_log_changes(catalog, &mut changes);
        changes.push(Change::Confirm { broker: self.broker, stamp: self.stamp(), except: incomplete });

        Some(changes)
    }

    /// Returns the change to the round's metadata, unless the catalog has later metadata or cannot use the snapshot.
    fn metadata_change(&self, catalog: &Catalog) -> Option<MetadataChange> {
        let metadata = self.round.metadata.as_ref()?;
        let snapshot = self.snapshot.as_ref()?;

        let is_outdated =
            catalog.metadata.as_ref().is_some_and(|stored| self.round.metadata_end.get() < stored.end_offset);
        if is_outdated || !is_usable(snapshot, catalog, &self.objects) {
            return None;
        }

        Some(diff_metadata(catalog, metadata, snapshot, self.last_batch))
    }

    /// Adds the new copies to `changes`, except those that another broker has changed meanwhile. Returns the logs that
    /// this broker must not confirm: those that are incomplete, and those that it has copied but no longer leads.
    fn add_log_changes(&self, catalog: &Catalog, changes: &mut Vec<Change>) -> Vec<LogKey> {
        let led = catalog.logs.iter().filter(|(_, log)| log.copy.is_led_by(self.broker));
        let mut incomplete: OrdSet<LogKey> = led.map(|(key, _)| *key).collect();

        let empty = LogCopy::default();
        for leader in &self.round.logs {
            let key = LogKey(leader.log);
            let mut copy = match catalog.logs.get(&key) {
                Some(log) => &*log.copy,
                // The round's metadata adds the partition.
                None if catalog.is_behind(&self.round) => &empty,
                // The partition has been deleted.
                None => continue,
            };

            if let Some((old, new)) = self.copies.get(&leader.log)
                && **old == *copy
            {
                changes.push(Change::Log(LogChange::between(key, old, new)));
                copy = new;
            }

            if self.is_complete(copy, leader) {
                incomplete.remove(&key);
            } else {
                incomplete.insert(key);
            }
        }

        incomplete.into_iter().collect()
    }

    /// Returns whether `copy` has all records that `leader` had committed at the start of the round.
    fn is_complete(&self, copy: &LogCopy, leader: &LogBackup) -> bool {
        let current = &copy.current;
        leader.is_high_watermark_current
            && copy.leader_epoch() == Some(leader.leader_epoch)
            && !current.header.is_stale
            && current.offsets().end >= leader.offsets.end
            && (self.lost.is_empty() || current.parts.iter().all(|part| !self.lost.contains(&part.pack)))
    }

    fn stamp(&self) -> Stamp {
        let BackupRound { entry, started, requests, .. } = *self.round;
        let wall_ms = started.wall.get();
        Stamp { entry, clock_ms: started.clock_ms, wall_ms, request: requests.backup, purge: self.purge }
    }
}

/// Returns whether an entry may refer to the object `name`. One that a checkpoint has marked as unused must stay
/// unused.
fn is_usable(name: &Arc<str>, catalog: &Catalog, uploaded: &[(Arc<str>, Object)]) -> bool {
    match catalog.objects.get(name) {
        Some(object) => object.unused_since.is_none(),
        None => uploaded.iter().any(|(other, _)| other == name),
    }
}

/// Returns the change that turns the catalog's metadata into `new`.
fn diff_metadata(
    catalog: &Catalog,
    new: &MetadataBackup,
    snapshot: &Arc<str>,
    last_batch: Option<u32>,
) -> MetadataChange {
    let mut removed: OrdSet<LogKey> = catalog.logs.keys().copied().collect();
    let mut changed = Vec::new();
    for (log, topic, epoch) in &new.partitions {
        removed.remove(&LogKey(*log));
        if catalog.log(*log).is_none_or(|known| known.leader_epoch != epoch.get()) {
            changed.push((LogKey(*log), Arc::clone(topic), epoch.get()));
        }
    }

    let metadata = Metadata {
        snapshot: Arc::clone(snapshot),
        end_offset: new.end_offset.get(),
        last_batch,
        is_disputed: false,
        next_producer_id: new.next_producer_id,
        defaults: new.defaults.clone(),
    };

    let brokers = new.brokers.iter().map(|id| id.get()).collect();
    MetadataChange { metadata, brokers, changed, removed: removed.into_iter().collect() }
}
