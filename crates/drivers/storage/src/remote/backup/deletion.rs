//! Deletes objects. This is the only module that does so, apart from the check of the store's permissions.
//!
//! The caller's own catalog must have stopped holding a segment before the other catalogs are read (ADR 0026).

use std::sync::Arc;

use ottla_collections::OrdSet;
use ottla_storage_api::remote::HistoryId;

use super::Backup;
use super::catalog::{Catalog, HeldSegment};
use super::change::Change;
use super::entries::{Appender, Body};
use super::packer::parse_name;
use crate::remote::bucket::{Outcome, unavailable};
use crate::remote::manifest::{INDEXES, LOG, MANIFEST, id_of_stem, partition_dir};

/// The number of objects of each kind that one sweep deletes, so that the next round does not wait for long.
const MAX_DELETIONS: usize = 2000;

impl Backup {
    /// Deletes some of the objects that have expired. Returns whether more remain.
    pub(super) async fn sweep(&self, appender: &mut Appender, history: HistoryId) -> Outcome<bool> {
        let catalog = appender.catalog()?;
        let expired = catalog.segments.iter().filter(|(_, segment)| !catalog.holds(segment));
        let mut forgotten: Vec<_> = expired.map(|(stem, _)| Arc::clone(stem)).take(MAX_DELETIONS).collect();
        if forgotten.is_empty() && catalog.swept_floor == catalog.floor {
            return Ok(false);
        }
        let mut keys = self.list_garbage(catalog, history).await?;
        let has_more = keys.len() > MAX_DELETIONS || forgotten.len() == MAX_DELETIONS;
        keys.truncate(MAX_DELETIONS);
        self.bucket.delete_all(keys).await?;
        self.delete_segments(forgotten.clone(), history).await?;

        let mut changes = Vec::new();
        if !has_more {
            let deleted = catalog.objects.iter().filter(|(_, object)| !catalog.is_retained(object.unused_since));
            forgotten.extend(deleted.map(|(name, _)| Arc::clone(name)));

            let purge = catalog.purge_at_floor();
            let mut remains = None;
            if purge > catalog.purged {
                self.bucket.delete_unfinished().await?;
                remains = Some(self.find_remains(catalog).await?.into());
            }
            changes.push(Change::Swept { floor: catalog.floor, purge, remains });
        }
        changes.push(Change::Forget(forgotten));
        appender.append(self, None, &|_| Some(Body::Changes(changes.clone()))).await?;
        Ok(has_more)
    }

    /// Returns the keys of the expired packs, snapshots and entries, and of the uploads that can no longer be
    /// committed.
    async fn list_garbage(&self, catalog: &Catalog, history: HistoryId) -> Outcome<Vec<String>> {
        let mut keys = Vec::new();
        for name in self.list_objects().await?.keys() {
            let is_garbage = match catalog.objects.get(name.as_str()) {
                Some(object) => !catalog.is_retained(object.unused_since),
                None => parse_name(name).is_some_and(|(entry, job)| entry < catalog.floor && history.has_issued(job)),
            };
            if is_garbage {
                keys.push(self.key(name));
            }
        }

        for entry in self.list_entries(0).await? {
            if entry < catalog.first_entry() {
                keys.push(self.entry_key(entry));
            }
        }

        Ok(keys)
    }

    /// Deletes those segments that no backup of another history holds.
    pub(super) async fn delete_segments(&self, mut stems: Vec<Arc<str>>, history: HistoryId) -> Outcome<()> {
        if stems.is_empty() {
            return Ok(());
        }

        for backup in Self::list(&self.bucket, &self.key_prefix).await? {
            let listed = backup.list_entries(0).await?;
            let Some(&last) = listed.last() else { continue };
            let catalog = match backup.read_catalog(&listed, last).await? {
                Some(head) if head.catalog.history() == Some(history) => continue,
                Some(head) if head.number() == last => head.catalog,
                head => {
                    return Err(unavailable(format!(
                        "the backup of the cluster {} may need the segments, but is damaged: {}. Put that back, or \
                         remove the backup with ottla backup delete",
                        backup.cluster_id,
                        backup.catalog_damage(head.as_ref())
                    )));
                }
            };
            stems.retain(|stem| !catalog.segments.get(stem).is_some_and(|segment| catalog.holds(segment)));
        }

        // The manifest goes first, because it shows that a segment is complete.
        for suffix in [MANIFEST, INDEXES, LOG] {
            self.bucket.delete_all(stems.iter().map(|stem| self.segment_key(stem, suffix)).collect()).await?;
        }

        Ok(())
    }

    /// Returns the stems of the segments below `dir` that a history has written, even if they are incomplete.
    pub(super) async fn list_own_segments(&self, dir: &str, history: HistoryId) -> Outcome<OrdSet<Arc<str>>> {
        let keys = self.bucket.list_keys(&format!("{}{dir}", self.key_prefix)).await?;
        let mut stems = OrdSet::new();
        for key in &keys {
            if let Some(name) = key.strip_prefix(&self.key_prefix)
                && let Some((stem, _)) = name.rsplit_once('.')
                && let Some(id) = id_of_stem(stem)
                && history.has_issued(id)
            {
                stems.insert(Arc::from(stem));
            }
        }

        Ok(stems)
    }

    /// Deletes the backup of a cluster that is gone, and those of its remote segments that no other backup holds.
    ///
    /// # Errors
    /// A request has failed, or another backup is damaged. The call can be repeated.
    pub async fn delete(&self) -> Outcome<()> {
        // Without a catalog, nothing proves which segments are the cluster's.
        if let Some(history) = self.read_history().await? {
            match self.release_all(history).await {
                Ok(stems) => self.delete_segments(stems, history).await?,
                // The last request of an earlier call has arrived meanwhile.
                Err(_) if self.list_entries(0).await?.is_empty() => {}
                Err(error) => return Err(error),
            }
        }

        let last = self.entry_key(self.list_entries(0).await?.pop().unwrap_or(0));
        let mut keys = self.bucket.list_keys(self.key("").trim_end_matches('/')).await?;
        keys.retain(|key| *key != last);
        self.bucket.delete_all(keys).await?;
        self.bucket.delete(&last).await
    }

    /// Appends a checkpoint that has no restore point and holds nothing. Returns the stems of all segments.
    async fn release_all(&self, history: HistoryId) -> Outcome<Vec<Arc<str>>> {
        let mut appender = Appender::default();
        appender.sync(self, history).await?;

        let catalog = appender.catalog()?;
        let mut stems: OrdSet<Arc<str>> = catalog.segments.keys().cloned().collect();

        // The cluster may have uploaded segments after its last restore point.
        let partitions: Vec<_> = catalog.logs.iter().map(|(key, log)| partition_dir("", &log.topic, key.0)).collect();
        let topics: OrdSet<&str> = partitions.iter().filter_map(|dir| Some(dir.rsplit_once('/')?.0)).collect();
        for dir in topics {
            stems.extend(self.list_own_segments(dir, history).await?);
        }

        let released = HeldSegment { size_bytes: None, unused_since: Some(0), is_released: true };
        let clear = |catalog: &Catalog| {
            let segments = stems.iter().map(|stem| (Arc::clone(stem), released)).collect();
            let floor = catalog.point.number.saturating_add(1);
            Some(Body::Checkpoint(Box::new(Catalog { segments, floor, ..Catalog::new(history) })))
        };
        appender.append(self, None, &clear).await?;
        Ok(stems.into_iter().collect())
    }
}
