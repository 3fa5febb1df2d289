//! Finds out which records of a partition can be restored.

use std::ops::Range;
use std::sync::Arc;

use futures_util::FutureExt as _;
use ottla_collections::{OrdMap, Order as _};
use ottla_protocol::ids::{LogId, Offset};
use ottla_protocol::records::crc32c;
use ottla_storage_api::log::EpochCache;
use ottla_storage_api::remote::{Lineage, Link, RemoteSegment};

use super::Backup;
use super::manifest::{LogManifest, Part};
use super::point::RestorePoint;
use crate::remote::bucket::{Outcome, concurrently};
use crate::remote::manifest::{INDEXES, LOG, MANIFEST, Manifest, partition_dir, stem};

/// What the backup has of one partition.
#[derive(Debug, Clone)]
pub struct PartitionPlan {
    /// The partition.
    pub log: LogId,
    /// The offsets of the restored log, before any open transactions are aborted.
    pub offsets: Range<Offset>,
    /// The remote segments, which the restored log uses where they are.
    pub lineage: Lineage,
    /// The number of bytes to download.
    pub size_bytes: u64,
    /// The records that are listed in the backup, but cannot be restored.
    pub losses: Vec<Loss>,
    /// The first offset that comes from `parts`.
    pub(super) local_start: Offset,
    pub(super) parts: Vec<Part>,
    pub(super) epochs: EpochCache,
}

/// Records whose object is missing or damaged.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Loss {
    /// Their offsets.
    pub offsets: Range<Offset>,
    /// What is wrong.
    pub reason: String,
}

impl PartitionPlan {
    /// Returns the plan of a log without records.
    #[must_use]
    pub fn empty(log: LogId) -> Self {
        Self::of(log, &LogManifest::default())
    }

    /// Returns the remote segments, in offset order.
    pub fn segments(&self) -> impl Iterator<Item = &Arc<RemoteSegment>> {
        self.lineage.from(self.offsets.start).iter().map(|link| &link.segment)
    }

    /// Returns the size of its records in both tiers.
    #[must_use]
    pub fn total_bytes(&self) -> u64 {
        self.size_bytes + self.lineage.from(self.offsets.start).iter().map(Link::size_bytes).sum::<u64>()
    }

    fn of(log: LogId, manifest: &LogManifest) -> Self {
        Self {
            log,
            offsets: manifest.offsets(),
            lineage: Lineage::default(),
            size_bytes: 0,
            losses: Vec::new(),
            local_start: Offset::new(manifest.header.uploaded_end),
            parts: manifest.parts.iter().take_while(|part| part.end <= manifest.header.end).cloned().collect(),
            epochs: manifest.epochs().slice(&manifest.offsets()),
        }
    }
}

impl Backup {
    /// Finds the records of a partition, and checks that their objects exist and have the right sizes.
    ///
    /// The log starts after any records that are missing at its start, and ends before any part that is missing later.
    /// A missing remote segment between others leaves a gap, which cannot be read.
    ///
    /// # Errors
    /// A request has failed.
    pub async fn plan(&self, point: &RestorePoint, log: LogId) -> Outcome<PartitionPlan> {
        let (topic, manifest) = match (point.catalog.log(log), point.catalog.final_copy(log)) {
            (Some(live), _) => (&live.topic, &live.copy.current),
            (None, Some((tombstone, deleted))) => (&tombstone.topic().name, &deleted.copy.current),
            (None, None) => return Ok(PartitionPlan::empty(log)),
        };

        let mut plan = PartitionPlan::of(log, manifest);
        if plan.offsets.start < plan.local_start {
            self.plan_segments(&mut plan, topic, manifest).await?;
        }

        if plan.offsets.start == plan.local_start {
            self.skip_missing_front(&mut plan, point);
        }
        self.end_before_missing_part(&mut plan, point, manifest.offsets().end);

        plan.size_bytes = plan.parts.iter().map(|part| part.size_bytes).sum();
        Ok(plan)
    }

    /// Makes a plan without remote segments start after the missing parts at its front.
    fn skip_missing_front(&self, plan: &mut PartitionPlan, point: &RestorePoint) {
        let missing_count = plan.parts.iter().take_while(|part| !point.has_part(part)).count();
        let Some(last) = plan.parts.drain(..missing_count).next_back() else { return };

        let reason = format!("{} is missing or truncated", self.key(&last.pack));
        plan.losses.push(Loss { offsets: plan.local_start..last.offsets().end, reason });
        plan.local_start = last.offsets().end;
        plan.offsets.start = plan.local_start;
    }

    /// Makes a plan end before its first missing part, and reports the offsets up to `listed_end` as lost.
    fn end_before_missing_part(&self, plan: &mut PartitionPlan, point: &RestorePoint, listed_end: Offset) {
        let present_count = plan.parts.iter().take_while(|part| point.has_part(part)).count();
        let dropped = plan.parts.split_off(present_count);
        plan.offsets.end = plan.parts.last().map_or(plan.local_start, |last| last.offsets().end);

        if plan.offsets.end < listed_end {
            let cause = match dropped.first() {
                Some(missing) => self.key(&missing.pack),
                None => "a remote segment".to_owned(),
            };
            let reason = format!("{cause} is missing or truncated, so the log ends before it");
            plan.losses.push(Loss { offsets: plan.offsets.end..listed_end, reason });
        }
    }

    /// Gives a plan the manifest's intact remote segments, and reports the gaps between them as lost. Drops the parts
    /// if no intact segment ends where they start.
    async fn plan_segments(&self, plan: &mut PartitionPlan, topic: &str, manifest: &LogManifest) -> Outcome<()> {
        let remote = plan.offsets.start..plan.local_start;
        let dir = partition_dir(&self.key_prefix, topic, plan.log);
        let stems = manifest.segments.iter().map(|segment| Arc::clone(&segment.stem)).collect();
        let mut segments = self.find_segments(topic, plan.log, stems).await?;

        // The local log needs the producer state at its start, which only the end of a segment provides.
        let anchor_end = loop {
            plan.lineage = Lineage::new(&segments, &plan.epochs, &remote);
            let Some(anchor) = plan.lineage.from(remote.start).iter().rfind(|link| link.is_whole()) else { break None };
            if self.has_intact_indexes(&stem(&anchor.segment)).await? {
                break Some(anchor.offsets.end);
            }

            segments.retain(|segment| segment.id != anchor.segment.id);
        };

        let mut from = remote.start;
        while let Some(gap) = plan.lineage.first_gap(&(from..remote.end)) {
            from = gap.end;
            if gap.start == remote.start {
                plan.offsets.start = gap.end;
            }

            let reason = format!("their segment in {dir} lacks one of its three objects, or has a damaged one");
            plan.losses.push(Loss { offsets: gap, reason });
        }

        if plan.offsets.start < remote.end && anchor_end.is_none_or(|end| end < remote.end) {
            plan.local_start = anchor_end.unwrap_or(plan.offsets.start);
            plan.parts.clear();
        }

        Ok(())
    }

    /// Returns those of a partition's segments that are complete in the store, sorted by their first offset.
    pub(super) async fn find_segments(
        &self,
        topic: &str,
        log: LogId,
        stems: Vec<Arc<str>>,
    ) -> Outcome<Vec<Arc<RemoteSegment>>> {
        let dir = partition_dir(&self.key_prefix, topic, log);
        let sizes: OrdMap<String, u64> = self.bucket.list(&dir).await?.into_iter().collect();

        let searches = stems.iter().map(|stem| self.find_segment(stem, &sizes).boxed()).collect();
        let mut segments: Vec<_> = concurrently(searches).await?.into_iter().flatten().collect();
        segments.order_by_key(|segment| segment.offsets.start);
        Ok(segments)
    }

    /// Returns a segment if its three objects exist, with the right sizes.
    async fn find_segment(&self, stem: &str, sizes: &OrdMap<String, u64>) -> Outcome<Option<Arc<RemoteSegment>>> {
        let Some(manifest) = self.read_segment_manifest(stem).await? else { return Ok(None) };
        let stored_bytes = manifest.chunks(u32::MAX).unwrap_or_default().last().map_or(0, |last| last.stored.end);
        let has = |suffix, size| sizes.get(&self.segment_key(stem, suffix)) == Some(&size);
        if !has(LOG, stored_bytes) || !has(INDEXES, manifest.indexes_bytes()) {
            return Ok(None);
        }
        Ok(manifest.to_segment().map(Arc::new))
    }

    /// Returns `None` if the manifest is missing or damaged.
    pub(super) async fn read_segment_manifest(&self, name: &str) -> Outcome<Option<Manifest>> {
        // Its checksum does not cover the ids.
        let decode = |bytes: &[u8]| {
            let manifest = Manifest::decode(bytes).ok()?;
            (stem(&manifest.to_segment()?) == name).then_some(manifest)
        };

        let key = self.segment_key(name, MANIFEST);
        Ok(self.bucket.get_intact(&key, None, &|bytes| decode(bytes).is_some()).await?.and_then(|it| decode(&it)))
    }

    pub(super) async fn has_intact_indexes(&self, stem: &str) -> Outcome<bool> {
        let Some(manifest) = self.read_segment_manifest(stem).await? else { return Ok(false) };
        let is_intact = |bytes: &[u8]| {
            bytes.len() as u64 == manifest.indexes_bytes()
                && manifest.indexes_checksum().is_none_or(|checksum| checksum == crc32c(bytes))
        };
        Ok(self.bucket.get_intact(&self.segment_key(stem, INDEXES), None, &is_intact).await?.is_some())
    }
}
