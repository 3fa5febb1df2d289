//! Finds the deleted records that a purge cannot remove from the store.
//!
//! The leaders rewrite their packs, and release the remote segments below their log start offsets, before they confirm
//! a purge. That leaves a segment which also has later records, because a segment never changes, and whatever the
//! cluster does not own. The search lists the store instead of trusting the catalog, so it also finds lost uploads.

use futures_util::{FutureExt as _, TryStreamExt as _};
use ottla_collections::{OrdMap, OrdSet, Order as _};
use ottla_extension::remote::Remnant;
use ottla_protocol::ids::{LogId, Offset, PartitionId, TopicId};
use ottla_protocol::records::{MAX_DECOMPRESSED_BYTES, batches};
use ottla_storage_api::log::StorageErrorKind;

use super::Backup;
use super::catalog::{Catalog, CatalogLog};
use crate::remote::bucket::{Outcome, concurrently};
use crate::remote::manifest::{LOG, topic_dir};

/// Bounds the size of a checkpoint and of the brokers' reports.
const MAX_REMNANTS: usize = 1000;

/// A search for the remains of a purge.
struct Search<'a> {
    backup: &'a Backup,
    catalog: &'a Catalog,
    /// The catalogs of the clusters that share a history with this one, by cluster id.
    relatives: OrdMap<String, Catalog>,
}

impl Backup {
    /// Returns what may still have deleted records, after a sweep has deleted all that `catalog` no longer holds.
    pub(super) async fn find_remains(&self, catalog: &Catalog) -> Outcome<Vec<Remnant>> {
        let search = Search { backup: self, catalog, relatives: self.read_relatives(catalog).await? };

        let with_deletions = catalog.logs.iter().filter(|(_, log)| may_have_deleted_records(log));
        let topics: OrdSet<_> = with_deletions.map(|(key, log)| (&*log.topic, key.0.topic_id)).collect();
        let mut searches = Vec::new();
        for (name, id) in topics {
            searches.push(search.search_topic(name, id).boxed());
        }
        let in_topics = concurrently(searches).await?;

        let in_backups = search.relatives.keys().map(|id| Remnant::Backup { cluster_id: id.clone() });
        Ok(in_backups.chain(in_topics.into_iter().flatten()).take(MAX_REMNANTS).collect())
    }

    /// Returns the backups of the source of this cluster, and of its other restores. A restore keeps the topic ids.
    async fn read_relatives(&self, own: &Catalog) -> Outcome<OrdMap<String, Catalog>> {
        let mut relatives = OrdMap::new();
        for other in self.others().await? {
            let Some(head) = other.read_catalog(&other.list_entries(0).await?, u64::MAX).await? else { continue };

            let is_source = own.source.as_ref() == Some(&other.cluster_id);
            let shares_a_topic = head.catalog.logs.keys().any(|key| own.logs.contains_key(key));
            if is_source || shares_a_topic {
                relatives.insert(other.cluster_id, head.catalog);
            }
        }

        Ok(relatives)
    }

    /// Returns whether a segment has a record below `start`. Its offsets do not tell, because the broker may have
    /// erased those records from the first batch before the upload. A damaged segment counts as having one.
    async fn has_record_below(&self, stem: &str, start: Offset) -> Outcome<bool> {
        let mut chunks = self.segment_batches(stem.to_owned());
        loop {
            let bytes = match chunks.try_next().await {
                Ok(Some(bytes)) => bytes,
                Ok(None) => return Ok(false),
                Err(error) if error.kind == StorageErrorKind::RemoteCorrupt => return Ok(true),
                Err(error) => return Err(error),
            };

            for batch in batches(&bytes).flatten() {
                if batch.header().base_offset >= start {
                    return Ok(false);
                }

                let mut is_found = false;
                let scan = batch.for_each_timestamp(MAX_DECOMPRESSED_BYTES, |offset, _| is_found |= offset < start);
                if is_found || scan.is_err() {
                    return Ok(true);
                }
            }
        }
    }
}

impl Search<'_> {
    async fn search_topic(&self, name: &str, topic_id: TopicId) -> Outcome<Vec<Remnant>> {
        let prefix = &self.backup.key_prefix;
        let mut keys = self.backup.bucket.list_keys(&topic_dir(prefix, name, topic_id)).await?;
        keys.order();

        let mut remains = Vec::new();
        for key in &keys {
            if let Some((stem, LOG)) = key.strip_prefix(prefix).and_then(|name| name.rsplit_once('.'))
                && let Some((partition, first_offset)) = parse_stem(stem)
                && let Some(log) = self.catalog.log(LogId { topic_id, partition })
            {
                remains.extend(self.judge_segment(stem, first_offset, log, partition).await?);
            }
        }

        Ok(remains)
    }

    /// Describes the segment of `log` that starts at `first_offset`, if it may have a deleted record.
    async fn judge_segment(
        &self,
        stem: &str,
        first_offset: Offset,
        log: &CatalogLog,
        partition: PartitionId,
    ) -> Outcome<Option<Remnant>> {
        let topic = log.topic.to_string();
        let unused = Remnant::UnusedObject { topic: topic.clone(), key: self.backup.segment_key(stem, LOG) };

        // The topic was tiered before it became compacted, and compaction does not reach its segments.
        let manifest = &log.copy.current;
        if manifest.header.was_compacted && manifest.segments.is_empty() {
            return Ok(Some(unused));
        }

        let start = manifest.offsets().start;
        if first_offset >= start {
            return Ok(None);
        }

        let Some(segment) = self.backup.read_segment_manifest(stem).await?.and_then(|it| it.to_segment()) else {
            return Ok(Some(unused));
        };

        // Retention has passed a held segment after the request. Another backup is reported as a whole.
        if segment.offsets.end <= start {
            return Ok((!self.is_held(stem)).then_some(unused));
        }

        let remnant = Remnant::Segment {
            topic,
            partition: partition.get(),
            first_offset: first_offset.get(),
            log_start_offset: start.get(),
            end_offset: segment.offsets.end.get(),
        };
        Ok(self.backup.has_record_below(stem, start).await?.then_some(remnant))
    }

    fn is_held(&self, stem: &str) -> bool {
        let mut catalogs = self.relatives.values().chain([self.catalog]);
        catalogs.any(|catalog| catalog.segments.get(stem).is_some_and(|segment| catalog.holds(segment)))
    }
}

fn may_have_deleted_records(log: &CatalogLog) -> bool {
    let header = &log.copy.current.header;
    header.start > 0 || header.was_compacted
}

/// Returns the partition and the first offset in `<topic>-<topic id>/<partition>/<first offset>-<segment id>`.
fn parse_stem(stem: &str) -> Option<(PartitionId, Offset)> {
    let mut names = stem.rsplit('/');
    let (first_offset, _) = names.next()?.split_once('-')?;
    Some((PartitionId::new(names.next()?.parse().ok()?), Offset::new(first_offset.parse().ok()?)))
}
