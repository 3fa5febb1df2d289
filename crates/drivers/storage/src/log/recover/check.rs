//! Crash recovery: validates the batches beyond the recovery point and truncates the torn tail.
//!
//! Invalid bytes are a torn write if they were not flushed and look like a write that never reached the device. The log
//! is truncated there. Other invalid bytes are damage: the batches after them stay, and another replica supplies the
//! damaged ones. Truncated bytes are kept in a file, unless they are nothing but a torn write.

use std::sync::Arc;

use ottla_protocol::ids::{LeaderEpoch, Offset};
use ottla_protocol::records::BatchHeader;
use ottla_storage_api::log::StorageError;

use super::Recovery;
use super::producers::{apply, replay};
use crate::coverage;
use crate::damage::{is_torn_write, keep_bytes, unused_cut_path};
use crate::error::{IoResultExt, corrupt, into_fatal};
use crate::files::names::FileKind;
use crate::files::producer_snapshot::Snapshot;
use crate::log::append::index_aborted;
use crate::segment::{
    BatchInfo, BatchScanner, Boundary, Damage, Expected, Found, IndexBounds, MAX_RELATIVE_OFFSET, Segment, Step,
    Verifier,
};

/// What recovery does with a range of invalid bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum DamageAction {
    /// The range stays between valid batches, until another replica supplies its batches.
    Keep,
    /// The range stays at the end of the file, and stands for the offsets below `end`.
    KeepAtEnd { end: Offset },
    /// The segment is truncated at the start of the range.
    Truncate,
}

/// What is known about a range of invalid bytes.
#[derive(Debug, Clone, Copy)]
struct Symptoms {
    /// The length of the segment file, in bytes.
    file_bytes: u64,
    /// Whether the range reaches the end of the file.
    is_last: bool,
    /// Whether the range starts with a header whose batch ends exactly at the end of the file.
    is_one_batch: bool,
    /// Whether the bytes look like a write that never reached the device.
    is_torn: bool,
    /// Whether the range starts below the recovery point, so that its first batch was once intact on the device.
    is_flushed: bool,
}

impl Recovery<'_> {
    /// Validates everything beyond the recovery point, and truncates the log at the first torn write. Returns the
    /// log end offset.
    pub(super) fn check(&mut self, segments: &mut Vec<Segment>) -> Result<Offset, StorageError> {
        self.finish_removal(segments)?;
        let recovery_point = self.recovery_point();
        let first_index = segments.partition_point(|segment| segment.base <= recovery_point).saturating_sub(1);
        let Some(first) = segments.get(first_index) else { return Ok(Offset::ZERO) };

        self.restore_producers_below(first.base, segments)?;
        let mut end = self.check_recovery_point_segment(first)?;

        let mut valid_count = first_index + 1;
        for (previous, segment) in segments.iter().zip(segments.iter().skip(1)).skip(first_index) {
            if segment.base != end {
                if !self.is_gap_allowed(end, segment)? {
                    break;
                }
                self.last_gap_end = segment.base;
            }

            end = self.check_unflushed_segment(segment, previous)?;
            valid_count += 1;
        }

        let removed: Vec<Segment> = segments.drain(valid_count..).collect();
        self.truncated_bytes += removed.iter().map(Segment::size_bytes).sum::<u64>();
        self.cut_segments(&removed)?;

        for sealed in segments.iter().take(segments.len().saturating_sub(1)).skip(first_index) {
            sealed.complete_indexes()?;
        }

        if end < self.producers_at {
            // Flushed data was lost, so the snapshot includes records that are no longer in the log.
            coverage::RECOVERY_LOSES_FLUSHED_RECORDS.hit();
            self.rebuild_producers(segments, end)?;
        }

        Ok(end)
    }

    /// Loads the producer snapshot for the recovery point. If the snapshot is below `base`, replays the batches up to
    /// `base`.
    fn restore_producers_below(&mut self, base: Offset, segments: &[Segment]) -> Result<(), StorageError> {
        // Accept a snapshot at the first segment's base offset even if it is above the recovery point. If earlier
        // segments were deleted, their producer state survives only in that snapshot.
        let recovery_point = self.recovery_point();
        let front = segments.first().map_or(recovery_point, |front| front.base);
        let (producers, snapshot_at) = self.load_snapshot(recovery_point.max(front))?;
        self.producers = producers;
        self.producers_at = snapshot_at;

        if snapshot_at < base {
            replay(&mut self.producers, segments, snapshot_at..base, drop)?;
            self.producers_at = base;
        }

        Ok(())
    }

    /// Validates a segment that lies entirely beyond the recovery point and follows `previous`. Returns its end offset.
    fn check_unflushed_segment(&mut self, segment: &Segment, previous: &Segment) -> Result<Offset, StorageError> {
        if self.producers_at <= segment.base {
            // Write a producer snapshot at the segment's base offset, just as rolling a segment does. It is needed once
            // the earlier segments are deleted.
            let path = FileKind::ProducerSnapshot.path(self.dir, segment.base);
            let snapshot = Snapshot::from_table(&self.producers);
            snapshot.write(self.shared.disk.as_ref(), &path, false).context("write", &path)?;
        }

        let previous_epoch = self.epochs.latest();
        let bounds = IndexBounds { indexed_below: segment.base, aborted_below: segment.base };
        let end = self.check_segment(segment, 0, segment.base, &bounds)?;

        if self.epochs.epoch_at(segment.base) < previous_epoch {
            // Only this segment shows that the last batch of the previous one has too high an epoch.
            previous.suspect_anywhere();
        }

        Ok(end)
    }

    /// Removes the segments that follow a torn write, and keeps their batches in other files.
    fn cut_segments(&mut self, removed: &[Segment]) -> Result<(), StorageError> {
        let disk = self.shared.disk.as_ref();
        for segment in removed.iter().rev() {
            if segment.size_bytes() > 0 {
                coverage::RECOVERY_CUTS_SEGMENT.hit();
                let kept = unused_cut_path(disk, self.dir, segment.base)?;
                disk.rename(segment.path(), &kept).map_err(into_fatal).context("rename", segment.path())?;
                self.kept_files.push(kept);
            }

            self.remove_last(std::slice::from_ref(segment))?;
        }

        Ok(())
    }

    /// Returns whether `segment` may start after `end`, the end of the previous segment.
    ///
    /// A gap indicates lost batches, with two exceptions. Either it is inherited and follows no torn write, or the
    /// segment's first batch is valid and ends more than `MAX_RELATIVE_OFFSET` past `end`. In the second case the
    /// segment could not have started at `end`, because the batch's relative offset would not fit in an index entry.
    fn is_gap_allowed(&self, end: Offset, segment: &Segment) -> Result<bool, StorageError> {
        if segment.base <= end {
            return Ok(false);
        }
        if self.may_inherit_gap_before(segment.base) {
            return Ok(true);
        }

        let first = segment.scanner_from(0)?.next_checked().context("read", segment.path())?;
        let Step::Batch { header, .. } = first else { return Ok(false) };
        let is_valid = segment.is_valid_next(&header, segment.base, self.allows_gaps_in(segment));
        Ok(is_valid && header.last_offset().get() - end.get() > MAX_RELATIVE_OFFSET)
    }

    fn may_inherit_gap_before(&self, base: Offset) -> bool {
        self.checkpointed.gaps.allows_before(base) && self.truncated_bytes == 0
    }

    fn next_base(&self, segment: &Segment) -> Option<Offset> {
        self.bases.iter().copied().find(|base| *base > segment.base)
    }

    /// Returns whether compaction may have left offset gaps between batches.
    fn allows_gaps_in(&self, segment: &Segment) -> bool {
        self.config.cleanup_policy.compact || self.checkpointed.gaps.allows_in(segment.base)
    }

    /// Deletes the segments entirely below the local log start offset. Their deletion was interrupted, so some of their
    /// files may be missing.
    fn finish_removal(&self, segments: &mut Vec<Segment>) -> Result<(), StorageError> {
        let start = self.checkpointed.start.max(self.checkpointed.first_base).unwrap_or(Offset::ZERO);
        let below = segments.partition_point(|segment| segment.base <= start).saturating_sub(1);
        for removed in segments.drain(..below) {
            coverage::RECOVERY_FINISHES_DELETION.hit();
            removed.remove()?;
        }
        Ok(())
    }

    /// Validates the segment that contains the recovery point. Returns its end offset.
    fn check_recovery_point_segment(&mut self, segment: &Segment) -> Result<Offset, StorageError> {
        let recovery_point = self.recovery_point();
        let Some((position, from)) = self.find_scan_start(segment)? else {
            return self.check_from_start(segment, segment.base.max(self.producers_at));
        };

        if self.producers_at < from {
            replay(&mut self.producers, std::slice::from_ref(segment), self.producers_at..from, drop)?;
            self.producers_at = from;
        }

        // Transaction markers at or above `aborted_below` are applied and indexed again.
        let bounds = IndexBounds { indexed_below: recovery_point, aborted_below: from.max(self.producers_at) };
        let end = self.check_segment(segment, position, from, &bounds)?;

        let may_end_with_gap = self.next_base(segment).is_some_and(|next| self.may_inherit_gap_before(next));
        if end >= recovery_point.max(self.producers_at) || may_end_with_gap {
            return Ok(end);
        }

        // Flushed batches were lost, so the indexes and the producer state are ahead of the log. Rebuild the indexes
        // now, and set `producers_at` beyond the log end so that `check` rebuilds the producer state.
        self.producers_at = Offset::new(i64::MAX);
        self.check_from_start(segment, end)
    }

    /// Returns the position and base offset of the last indexed batch below the recovery point. Returns `None` if the
    /// segment's indexes cannot be trusted up to there.
    fn find_scan_start(&self, segment: &Segment) -> Result<Option<(u64, Offset)>, StorageError> {
        // Deleting records raises the recovery point to the log start offset without syncing the indexes.
        let recovery_point = self.recovery_point();
        let is_raised = self.checkpointed.start.is_some_and(|start| start >= recovery_point);
        if is_raised && recovery_point > segment.base {
            return Ok(None);
        }

        let Some(start) = self.last_indexed(segment, recovery_point)? else { return Ok(None) };
        if !self.check_time_index(segment)? {
            return Ok(None);
        }

        Ok(Some(start))
    }

    /// Validates a segment from its start and rebuilds its indexes. Syncs the indexes if the segment starts below the
    /// recovery point.
    fn check_from_start(&mut self, segment: &Segment, aborted_below: Offset) -> Result<Offset, StorageError> {
        let is_checkpointed = self.recovery_point() > segment.base;
        if is_checkpointed {
            segment.clear_offset_index()?;
        }

        let bounds = IndexBounds { indexed_below: segment.base, aborted_below };
        let end = self.check_segment(segment, 0, segment.base, &bounds)?;
        if is_checkpointed {
            segment.complete_indexes()?;
            segment.sync_indexes()?;
        }

        Ok(end)
    }

    /// Validates a segment's batches from `position`, and truncates it at the first torn write. Returns its end offset.
    fn check_segment(
        &mut self,
        segment: &Segment,
        position: u64,
        from: Offset,
        bounds: &IndexBounds,
    ) -> Result<Offset, StorageError> {
        let file = segment.file()?;
        let mut epochs = self.epochs.clone();
        let mut epochs_end = self.recovery_point();
        if self.has_rebuilt_epochs && from < epochs_end {
            // These epochs come from the unverified headers of the same batches, so they are no evidence.
            epochs_end = from;
            epochs.truncate_end(from);
        }

        let expected = Expected {
            size_bytes: file.len().context("stat", segment.path())?,
            end_offset: Offset::new(segment.base.get().saturating_add(MAX_RELATIVE_OFFSET + 1)),
            is_end_exact: false,
            allows_gaps: self.allows_gaps_in(segment),
            epochs,
            epochs_end,
        };

        segment.rewind(position, from, bounds)?;
        let mut verifier = Verifier::new(file, expected, Boundary::new(position, from));
        while let Some(found) = verifier.next() {
            match found {
                Found::Batch(batch) => self.recover_batch(segment, &batch)?,
                Found::Damage(damage) => {
                    verifier.check_reads().context("read", segment.path())?;
                    let symptoms = self.symptoms_of(segment, &damage)?;
                    match self.choose_action(segment, &damage, symptoms)? {
                        DamageAction::Keep => coverage::RECOVERY_KEEPS_DAMAGE.hit(),
                        DamageAction::KeepAtEnd { end } => segment.extend_over_damage(symptoms.file_bytes, end),
                        DamageAction::Truncate => {
                            self.prepare_truncation(segment, &damage, symptoms)?;
                            break;
                        }
                    }

                    segment.suspect_anywhere();
                }
            }
        }

        self.truncated_bytes += segment.truncate_file()?;
        Ok(segment.state().next_offset)
    }

    /// Adds a valid batch to the indexes, the leader epochs and the producer state.
    fn recover_batch(&mut self, segment: &Segment, batch: &BatchInfo) -> Result<(), StorageError> {
        let base_offset = batch.header.base_offset;
        if base_offset > segment.state().next_offset {
            self.last_gap_end = base_offset;
        }

        segment.recover_batch(batch, self.config.index_interval_bytes)?;
        self.recover_epoch(segment, &batch.header);

        if base_offset >= self.producers_at {
            let aborted = apply(&mut self.producers, segment, batch)?;
            index_aborted(segment, aborted)?;
        }

        Ok(())
    }

    /// Adds a batch's leader epoch to the cache, or compares the two if the cache already covers the batch. A
    /// contradiction makes the segment suspect.
    fn recover_epoch(&mut self, segment: &Segment, header: &BatchHeader) {
        let epoch = header.leader_epoch.unwrap_or(LeaderEpoch::new(0));
        let offsets = header.base_offset..header.next_offset();
        let is_deleted = Some(header.base_offset) < self.checkpointed.start;

        // The stored epochs reach from the log start offset to the recovery point.
        let extends_cache = offsets.end > self.recovery_point() || (is_deleted && self.epochs.latest() < Some(epoch));
        if extends_cache {
            if self.epochs.latest() > Some(epoch) {
                segment.suspect_anywhere();
            }
            self.observe_epoch(header);
        } else if !is_deleted && !self.epochs.covers(epoch, &offsets) {
            // The leader epoch checkpoint is damaged. A scan of the segment corrects its earlier entries.
            self.epochs.correct(epoch, &offsets);
            segment.suspect_anywhere();
        }
    }

    /// Returns the end offset of the damaged batches at the end of a file, if their headers show it, and records their
    /// leader epochs. A header counts only if its last offset agrees with its record count.
    fn follow_headers(&mut self, segment: &Segment, damage: &Damage) -> Result<Option<Offset>, StorageError> {
        let mut scanner = BatchScanner::new(segment.file()?, damage.bytes.start, damage.bytes.end);
        let mut end = damage.offsets.start;
        let mut epochs = self.epochs.clone();
        while scanner.position() < damage.bytes.end {
            let Ok(Step::Batch { header, .. }) = scanner.next_header() else { return Ok(None) };
            let count = header.next_offset().get() - header.base_offset.get();
            if count != i64::from(header.record_count) || (self.allows_gaps_in(segment) && header.base_offset != end) {
                return Ok(None);
            }

            // If the CRC matches, the epoch may be what is damaged.
            let position = scanner.position() - u64::from(header.size_bytes);
            let is_crc_wrong = matches!(scanner.checked(Step::Batch { position, header }), Ok(Step::Corrupt { .. }));
            if is_crc_wrong
                && let Some(epoch) = header.leader_epoch
                && epochs.latest().is_none_or(|latest| epoch > latest)
            {
                epochs.assign(epoch, end);
            }

            end = Offset::new(end.get() + count);
        }

        self.epochs = epochs;
        Ok(Some(end))
    }

    /// Inspects the bytes of `damage`.
    fn symptoms_of(&self, segment: &Segment, damage: &Damage) -> Result<Symptoms, StorageError> {
        let file = segment.file()?;
        let file_bytes = file.len().context("stat", segment.path())?;

        let is_one_batch = match BatchScanner::new(Arc::clone(&file), damage.bytes.start, file_bytes).next_header() {
            Ok(Step::Batch { header, .. }) => damage.bytes.start + u64::from(header.size_bytes) == file_bytes,
            Ok(Step::End | Step::Corrupt { .. }) | Err(_) => false,
        };

        Ok(Symptoms {
            file_bytes,
            is_last: damage.bytes.end >= file_bytes,
            is_one_batch,
            is_torn: is_torn_write(&file, file_bytes, &damage.bytes, damage.offsets.start),
            is_flushed: damage.offsets.start < self.recovery_point(),
        })
    }

    /// Decides whether `damage` stays in the log. A torn write is truncated, together with any batches after it.
    fn choose_action(
        &mut self,
        segment: &Segment,
        damage: &Damage,
        symptoms: Symptoms,
    ) -> Result<DamageAction, StorageError> {
        let Symptoms { is_last, is_one_batch, is_torn, is_flushed, .. } = symptoms;
        if !is_last {
            return Ok(if is_torn && !is_flushed { DamageAction::Truncate } else { DamageAction::Keep });
        }

        // Damage at the end of a file can stay only if it is known where its offsets end.
        let end = self.end_of_trailing_damage(segment, damage, is_torn)?;

        // Flushed bytes that look torn are damage if they still form a batch, or were found damaged before.
        let marker = FileKind::DamageMarker.path(self.dir, segment.base);
        let is_known_damage = is_one_batch || self.shared.disk.file_len(&marker).is_ok();
        let may_stay = !is_torn || (is_flushed && is_known_damage);

        if may_stay && end > damage.offsets.start {
            Ok(DamageAction::KeepAtEnd { end })
        } else {
            Ok(DamageAction::Truncate)
        }
    }

    /// Returns the offset that the batches in `damage`, at the end of a file, are known to have reached.
    fn end_of_trailing_damage(
        &mut self,
        segment: &Segment,
        damage: &Damage,
        is_torn: bool,
    ) -> Result<Offset, StorageError> {
        if let Some(next_base) = self.next_base(segment) {
            return Ok(next_base);
        }
        if !is_torn && let Some(by_headers) = self.follow_headers(segment, damage)? {
            return Ok(by_headers.max(self.recovery_point()));
        }

        Ok(self.recovery_point())
    }

    /// Records what a truncation at the start of `damage` loses, and copies the bytes to a file unless they are only a
    /// torn write.
    ///
    /// # Errors
    /// Fails if the device cannot read the bytes, because they may be intact.
    fn prepare_truncation(
        &mut self,
        segment: &Segment,
        damage: &Damage,
        symptoms: Symptoms,
    ) -> Result<(), StorageError> {
        if damage.is_unreadable {
            return Err(corrupt("recover", segment.path().display(), &damage.reason));
        }

        coverage::RECOVERY_TRUNCATES_SEGMENT.hit();
        if !symptoms.is_torn {
            self.lost_below = Some(damage.offsets.start.next());
        }

        let is_only_torn_tail = symptoms.is_last && symptoms.is_torn && !symptoms.is_flushed;
        if !is_only_torn_tail {
            let disk = self.shared.disk.as_ref();
            let bytes = damage.bytes.start..symptoms.file_bytes;
            let kept = keep_bytes(disk, self.dir, &*segment.file()?, bytes, damage.offsets.start)?;
            self.kept_files.push(kept);
        }

        Ok(())
    }
}
