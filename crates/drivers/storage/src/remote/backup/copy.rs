//! Brings the copy of one partition up to date, as far as a job's packs have space.
//!
//! A copy normally grows: each job appends the newly committed batches as *parts*, and drops the parts that retention
//! or an uploaded segment has made redundant. When appending would give a wrong result, for example because compaction
//! has removed a tombstone that the copy never saw, the copy is *stale*. A second manifest, the *rewrite*, then starts
//! from the log start offset. A restore uses the old manifest until the rewrite has caught up with it.

use std::ops::Range;
use std::sync::Arc;

use bytes::{Bytes, BytesMut};
use ottla_collections::OrdSet;
use ottla_protocol::ids::{LogId, Offset};
use ottla_storage_api::remote::{BackupTime, LogBackup};

use super::catalog::Stamp;
use super::download::{within, without_records_below};
use super::local::{Slice, View, fingerprint_before, read_batches, set_epochs};
use super::manifest::{Baseline, LogCopy, LogManifest, Part};
use super::packer::Packer;
use crate::error::corrupt;
use crate::log::Log;
use crate::remote::RemoteStorage;
use crate::remote::bucket::Outcome;

/// The number of small parts that are merged into one. A larger number uploads each record less often, and makes
/// checkpoints larger.
const MERGED_PARTS: usize = 32;

/// The work of one job on its partitions.
pub(super) struct Copier<'a> {
    pub(super) storage: &'a RemoteStorage,
    pub(super) packer: Packer,
    pub(super) now: BackupTime,
    /// The packs whose parts have to move, because they are lost, mostly unused, or purged.
    pub(super) retired: OrdSet<Arc<str>>,
    /// The latest purge request, and whether this broker has yet to confirm it.
    pub(super) purge: i64,
    pub(super) is_purging: bool,
    /// The logs that have lost records since they were copied.
    pub(super) truncated: Vec<LogId>,
}

impl Copier<'_> {
    /// Returns whether [`Self::update`] may change `copy`.
    pub(super) fn has_work(&self, leader: &LogBackup, copy: &LogCopy) -> bool {
        let current = &copy.current;
        let has_new_leader = copy.leader != Some(self.leader_of(leader));
        let has_other_end = current.offsets().end != leader.offsets.end;
        let has_unrestorable_parts = current.offsets().end < current.copied_end();
        let has_new_segments = leader.lineage.is_some() && current.header.uploaded_end < leader.uploaded_end.get();
        let has_other_policy = current.header.was_compacted != leader.is_compacted;

        has_new_leader
            || has_other_end
            || has_unrestorable_parts
            || has_new_segments
            || has_other_policy
            || is_no_longer_tiered(current, leader)
            || copy.rewrite.is_some()
            || self.has_garbage(leader, copy)
    }

    /// Returns whether a copy keeps records in the store that it should not.
    pub(super) fn has_garbage(&self, leader: &LogBackup, copy: &LogCopy) -> bool {
        let has_deleted_records = copy.current.offsets().start < leader.offsets.start;
        let awaits_purge = copy.current.header.purge < self.purge;
        has_deleted_records
            || awaits_purge
            || is_no_longer_compacted(&copy.current, leader)
            || self.has_parts_to_move(copy)
    }

    fn has_parts_to_move(&self, copy: &LogCopy) -> bool {
        // Usually no part can have to move, so avoid the scan.
        if !self.is_purging && self.retired.is_empty() {
            return false;
        }

        copy.manifests().any(|manifest| manifest.parts.iter().any(|part| self.must_move(part, manifest.header.start)))
    }

    /// Returns the new copy. `stamp` is what has been confirmed about the old one.
    pub(super) async fn update(&mut self, leader: &LogBackup, old: &LogCopy, stamp: Option<Stamp>) -> Outcome<LogCopy> {
        let epoch = leader.leader_epoch;
        let end = leader.offsets.end;
        let view = self.storage.with_log(leader.log, move |log| View::of(log, epoch, end)).await?;

        let mut copy = self.reconcile(old, leader, &view).await?;
        self.advance(&mut copy.current, leader, &view, stamp).await?;
        self.advance_rewrite(&mut copy, leader, &view).await?;

        Ok(copy)
    }

    /// Returns what remains valid of `old` in the leader's log. Notes in `truncated` if that log has lost records.
    async fn reconcile(&mut self, old: &LogCopy, leader: &LogBackup, view: &View) -> Outcome<LogCopy> {
        let mut copy = LogCopy { leader: Some(self.leader_of(leader)), ..old.clone() };
        let mut has_diverged = false;

        for manifest in [&mut copy.current].into_iter().chain(&mut copy.rewrite) {
            view.reconcile(manifest, old.leader_epoch(), leader);
            if self.has_other_last_batch(manifest, leader.log).await? {
                has_diverged |= !manifest.header.is_stale;
                manifest.header.is_stale = true;
            }

            // Each replica compacts at its own times.
            if copy.leader != old.leader {
                manifest.header.baseline = None;
            }
        }

        if has_diverged || copy.current.header.end < old.current.header.end {
            self.truncated.push(leader.log);
        }

        Ok(copy)
    }

    /// Returns whether the log is known to have another batch where the manifest ends.
    async fn has_other_last_batch(&self, manifest: &LogManifest, log: LogId) -> Outcome<bool> {
        let Some(&Part { end, last_batch: Some(expected), .. }) = manifest.parts.last() else { return Ok(false) };
        let found = self.storage.with_log(log, move |log| Ok(fingerprint_before(log, Offset::new(end)))).await?;
        Ok(found.is_some_and(|found| found != expected))
    }

    /// Starts or continues the rewrite of a copy that needs one. A rewrite that has caught up replaces the copy.
    async fn advance_rewrite(&mut self, copy: &mut LogCopy, leader: &LogBackup, view: &View) -> Outcome<()> {
        let mut rewrite = match copy.rewrite.take() {
            Some(rewrite) if !rewrite.header.is_stale && rewrite.header.purge >= self.purge => rewrite,
            Some(_) | None => {
                if !self.needs_rewrite(&copy.current, leader, view) {
                    return Ok(());
                }

                let mut fresh = LogManifest::default();
                fresh.header.start = copy.current.header.start;
                view.reconcile(&mut fresh, Some(leader.leader_epoch), leader);
                fresh
            }
        };
        self.advance(&mut rewrite, leader, view, None).await?;

        // A new leader's high watermark may still be below the end of the backup.
        if !rewrite.header.is_stale && rewrite.header.end >= copy.current.header.end {
            copy.current = rewrite;
        } else {
            copy.rewrite = Some(rewrite);
        }

        Ok(())
    }

    const fn leader_of(&self, leader: &LogBackup) -> (i32, i32) {
        (self.storage.config.node_id.get(), leader.leader_epoch.get())
    }

    /// Returns whether only a fresh copy can bring `current` in line with the log.
    fn needs_rewrite(&self, current: &LogManifest, leader: &LogBackup, view: &View) -> bool {
        let is_mostly_garbage = view.delete_retention_ms.is_some() && current.size_bytes() > 2 * view.size_bytes;
        current.header.is_stale
            || current.header.purge < self.purge
            || is_mostly_garbage
            || is_no_longer_tiered(current, leader)
            || is_no_longer_compacted(current, leader)
    }

    /// Moves, merges and adds parts. Each of these steps can find the manifest stale, which ends the work on it.
    async fn advance(
        &mut self,
        manifest: &mut LogManifest,
        leader: &LogBackup,
        view: &View,
        stamp: Option<Stamp>,
    ) -> Outcome<()> {
        manifest.header.was_compacted |= leader.is_compacted;

        // Only a rewrite removes the records that compaction has deleted.
        if manifest.parts.is_empty() || view.delete_retention_ms.is_none() {
            manifest.header.purge = self.purge;
        }
        if !manifest.header.is_stale {
            self.move_parts(manifest, leader.log).await?;
        }
        // A merge leaves unused bytes in packs, which a purge would have to remove in turn.
        if !manifest.header.is_stale && !self.is_purging {
            self.merge_parts(manifest, leader.log).await?;
        }
        if !manifest.header.is_stale {
            self.extend(manifest, leader, view, stamp).await?;
        }
        Ok(())
    }

    /// Adds the committed batches that a manifest lacks.
    async fn extend(
        &mut self,
        manifest: &mut LogManifest,
        leader: &LogBackup,
        view: &View,
        stamp: Option<Stamp>,
    ) -> Outcome<()> {
        while !self.packer.is_full() && manifest.offsets().end < leader.offsets.end.max(manifest.copied_end()) {
            let from = manifest.copied_end();
            let target = leader.offsets.end;
            let max_bytes = self.packer.next_part_bytes();
            let truncations = view.truncations;
            let read = move |log: &Log| Slice::read(log, from..target, max_bytes, truncations);
            let slice = self.storage.with_log(leader.log, read).await?;

            let is_first = manifest.parts.is_empty();
            if !is_first && slice.has_gaps && self.may_miss_tombstone(manifest, &slice, view, stamp) {
                manifest.header.is_stale = true;
                break;
            }

            if view.delete_retention_ms.is_some() && (is_first || slice.is_last) {
                let BackupTime { clock_ms, wall } = self.now;
                manifest.header.baseline =
                    Some(Baseline { clock_ms, wall_ms: wall.get(), removals: slice.removals.start });
            }

            // Until its high watermark is current, a new leader does not see all that has replaced removed records.
            let has_caught_up = slice.is_last && leader.is_high_watermark_current;
            let continues_without_gap = !slice.has_gaps && manifest.offsets().end == from;
            if has_caught_up || continues_without_gap {
                manifest.header.end = slice.end.get();
            }

            if slice.end > from {
                let part = self.add_part(slice.batches, from..slice.end, manifest.offsets().start, 0).await?;
                manifest.parts.push(part);
                set_epochs(manifest, &slice.epochs);
            }

            if slice.is_last {
                break;
            }
        }

        Ok(())
    }

    /// Returns whether a gap may have held a tombstone or a transaction marker for a record in the manifest. The
    /// cleaner keeps those for `delete.retention.ms` by the wall clock, so either clock can end that period.
    fn may_miss_tombstone(&self, manifest: &LogManifest, slice: &Slice, view: &View, stamp: Option<Stamp>) -> bool {
        let is_recent = |clock_ms: i64, wall_ms: i64| {
            let age_ms = self.now.clock_ms.saturating_sub(clock_ms).max(self.now.wall.get().saturating_sub(wall_ms));
            view.delete_retention_ms.is_some_and(|retention_ms| age_ms < retention_ms)
        };
        if let Some(baseline) = manifest.header.baseline
            && (baseline.removals == slice.removals.end || is_recent(baseline.clock_ms, baseline.wall_ms))
        {
            return false;
        }

        !stamp.is_some_and(|stamp| is_recent(stamp.clock_ms, stamp.wall_ms))
    }

    /// Returns whether a part is in a retired pack, or has deleted records that a purge must remove.
    fn must_move(&self, part: &Part, log_start: i64) -> bool {
        self.retired.contains(&part.pack) || (self.is_purging && part.may_have_records_below(log_start))
    }

    /// Repacks the parts that are in retired packs or have records to purge, without their records below the log start
    /// offset. Marks the manifest stale if a part is lost.
    async fn move_parts(&mut self, manifest: &mut LogManifest, log: LogId) -> Outcome<()> {
        let start = manifest.offsets().start;
        for part in &mut manifest.parts {
            if self.packer.is_full() || !self.must_move(part, start.get()) {
                continue;
            }
            let Some(bytes) = self.load(part, log).await? else {
                manifest.header.is_stale = true;
                break;
            };

            let offsets = part.offsets().start.max(start)..part.offsets().end;
            *part = self.add_part(within(&bytes, &offsets), offsets, start, part.level).await?;
            if self.is_purging && part.may_have_records_below(start.get()) {
                let reason = format!("the batch with offset {start} is malformed. Delete its other records too");
                return Err(corrupt("purge", log, &reason));
            }
        }

        Ok(())
    }

    /// Packs `batches`, without the records of the first one that are below `log_start`. A malformed batch stays whole,
    /// so that it stops only a purge, and not the backup.
    async fn add_part(
        &mut self,
        batches: Bytes,
        offsets: Range<Offset>,
        log_start: Offset,
        level: u8,
    ) -> Outcome<Part> {
        if offsets.start > log_start || log_start == Offset::ZERO {
            return Ok(self.packer.add_part(batches, offsets, level));
        }

        let whole = batches.clone();
        let trimmed = self.storage.blocking(move || Ok(without_records_below(&batches, log_start))).await?;
        let is_trimmed = trimmed.is_some();
        Ok(Part { is_trimmed, ..self.packer.add_part(trimmed.unwrap_or(whole), offsets, level) })
    }

    /// Merges the last small parts like the digits of a counter, which keeps their number logarithmic.
    async fn merge_parts(&mut self, manifest: &mut LogManifest, log: LogId) -> Outcome<()> {
        while !self.packer.is_full() && manifest.offsets().end == manifest.copied_end() {
            let Some(run) = manifest.parts.last_chunk::<MERGED_PARTS>() else { break };
            let [first, .., last] = run;
            let size_bytes: u64 = run.iter().map(|part| part.size_bytes).sum();
            if size_bytes > self.packer.pack_bytes || run.iter().any(|part| part.level > last.level) {
                break;
            }

            let mut merged = BytesMut::new();
            for part in run {
                let Some(bytes) = self.load(part, log).await? else {
                    manifest.header.is_stale = true;
                    return Ok(());
                };
                merged.extend_from_slice(&bytes);
            }

            let offsets = first.offsets().start..last.offsets().end;
            let part = self.packer.add_part(merged.freeze(), offsets, last.level.saturating_add(1));
            manifest.parts.truncate(manifest.parts.len() - MERGED_PARTS);
            manifest.parts.push(part);
        }

        Ok(())
    }

    /// Returns the bytes of a part, or `None` if they are lost. The log saves a download, unless it has changed: after
    /// compaction, it may lack the tombstones for earlier parts.
    async fn load(&self, part: &Part, log: LogId) -> Outcome<Option<Bytes>> {
        if let Some(bytes) = self.packer.find(part) {
            return Ok(Some(bytes));
        }

        let offsets = part.offsets();
        let size_bytes = part.size_bytes;
        match self.storage.with_log(log, move |log| read_batches(log, offsets.clone(), size_bytes)).await {
            Ok((bytes, _)) if part.matches(&bytes) => Ok(Some(bytes)),
            Ok(_) | Err(_) => self.storage.backup().download_part(part).await,
        }
    }
}

/// Returns whether a manifest refers to remote segments although its topic has stopped using them.
fn is_no_longer_tiered(manifest: &LogManifest, leader: &LogBackup) -> bool {
    leader.lineage.is_none() && !manifest.segments.is_empty()
}

/// Returns whether a manifest may have superseded values, which no cleaner would remove from a restored topic.
const fn is_no_longer_compacted(manifest: &LogManifest, leader: &LogBackup) -> bool {
    manifest.header.was_compacted && !leader.is_compacted
}
