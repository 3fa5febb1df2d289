//! Crash recovery: validates the batches beyond the recovery point and truncates the torn tail.

use ottla_protocol::ids::{LeaderEpoch, Offset};
use ottla_protocol::log::StorageError;

use super::Recovery;
use super::producers::{apply, apply_unverified, replay};
use crate::error::IoResultExt;
use crate::files::names::FileKind;
use crate::files::producer_snapshot::Snapshot;
use crate::log::append::index_aborted;
use crate::segment::{BatchInfo, BatchScanner, IndexBounds, MAX_RELATIVE_OFFSET, Segment, Step};

impl Recovery<'_> {
    /// Validates everything beyond the recovery point, and truncates the log at the first invalid batch. Returns the
    /// log end offset.
    pub(super) fn check(&mut self, segments: &mut Vec<Segment>) -> Result<Offset, StorageError> {
        self.finish_removal(segments)?;
        let recovery_point = self.recovery_point();
        let first_index = segments.partition_point(|segment| segment.base <= recovery_point).saturating_sub(1);
        let Some(first) = segments.get(first_index) else { return Ok(Offset::ZERO) };
        // Accept a snapshot at the first segment's base offset even if it is above the recovery point. If earlier
        // segments were deleted, their producer state survives only in that snapshot.
        let front = segments.first().map_or(recovery_point, |front| front.base);
        let (producers, snapshot_at) = self.load_snapshot(recovery_point.max(front))?;
        (self.producers, self.producers_at) = (producers, snapshot_at);
        if snapshot_at < first.base {
            replay(&mut self.producers, segments, snapshot_at..first.base)?;
            self.producers_at = first.base;
        }
        // Below the recovery point, keep the epochs from the leader epoch checkpoint. That file was written before the
        // recovery point advanced. The file is more reliable than the batches, because the CRC does not cover a batch's
        // leader epoch.
        self.epochs.truncate_end(recovery_point);
        let mut end = self.check_recovery_point_segment(first)?;
        let mut at = first_index + 1;
        while let Some(segment) = segments.get(at) {
            if segment.base != end && !self.is_gap_allowed(end, segment)? {
                break;
            }
            if self.producers_at <= segment.base {
                // Write a producer snapshot at the segment's base offset, just as rolling a segment does. It is needed
                // once the earlier segments are deleted.
                let path = FileKind::ProducerSnapshot.path(self.dir, segment.base);
                let snapshot = Snapshot::from_table(&self.producers);
                snapshot.write(self.shared.disk.as_ref(), &path, false).context("write", &path)?;
            }
            let bounds = IndexBounds { indexed_below: segment.base, aborted_below: segment.base };
            end = self.check_segment(segment, 0, segment.base, &bounds)?;
            at += 1;
        }
        let removed: Vec<Segment> = segments.drain(at..).collect();
        self.truncated_bytes += removed.iter().map(Segment::size_bytes).sum::<u64>();
        self.remove_last(&removed)?;
        for sealed in segments.iter().take(segments.len().saturating_sub(1)).skip(first_index) {
            sealed.complete_indexes()?;
        }
        if end < self.producers_at {
            // Flushed data was lost, so the snapshot includes records that are no longer in the log.
            self.rebuild_producers(segments, end)?;
        }
        Ok(end)
    }

    /// Returns whether `segment` may start after `end`, the end of the previous segment.
    ///
    /// A gap indicates lost batches, with two exceptions. Either compaction removed the missing offsets, or the
    /// segment's first batch is valid and ends more than `MAX_RELATIVE_OFFSET` past `end`. In the second case the
    /// segment could not have started at `end`, because the batch's relative offset would not fit in an index entry.
    fn is_gap_allowed(&self, end: Offset, segment: &Segment) -> Result<bool, StorageError> {
        if segment.base < end || self.checkpointed.cleaned_to.is_some_and(|to| segment.base <= to) {
            return Ok(segment.base > end);
        }
        let first = segment.scanner_from(0)?.next_checked().context("read", segment.path())?;
        let Step::Batch { header, .. } = first else { return Ok(false) };
        let is_valid = segment.is_valid_next(&header, segment.base, self.allows_gaps());
        Ok(is_valid && header.last_offset().get() - end.get() > MAX_RELATIVE_OFFSET)
    }

    /// Returns whether compaction may have left offset gaps between batches.
    fn allows_gaps(&self) -> bool {
        self.config.cleanup_policy.compact || self.checkpointed.cleaned_to.is_some()
    }

    /// Deletes the segments entirely below the log start offset. Their deletion was interrupted, so some of their files
    /// may be missing.
    fn finish_removal(&self, segments: &mut Vec<Segment>) -> Result<(), StorageError> {
        let start = self.checkpointed.start.unwrap_or(Offset::ZERO);
        let below = segments.partition_point(|segment| segment.base <= start).saturating_sub(1);
        segments.drain(..below).try_for_each(|removed| removed.remove())
    }

    /// Validates the segment that contains the recovery point. Returns its end offset.
    fn check_recovery_point_segment(&mut self, segment: &Segment) -> Result<Offset, StorageError> {
        let recovery_point = self.recovery_point();
        if let Some((position, from)) = self.last_indexed(segment, recovery_point)? {
            if self.producers_at < from {
                replay(&mut self.producers, std::slice::from_ref(segment), self.producers_at..from)?;
                self.producers_at = from;
            }
            // Transaction markers at or above `aborted_below` are applied and indexed again.
            let bounds = IndexBounds { indexed_below: recovery_point, aborted_below: from.max(self.producers_at) };
            let end = self.check_segment(segment, position, from, &bounds)?;
            if end >= recovery_point.max(self.producers_at) {
                return Ok(end);
            }
            // Flushed batches were lost, so the indexes and the producer state are ahead of the log. Rebuild the
            // indexes now, and set `producers_at` beyond the log end so that `check` rebuilds the producer state.
            self.producers_at = Offset::new(i64::MAX);
            return self.check_from_start(segment, end);
        }
        self.check_from_start(segment, segment.base.max(self.producers_at))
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

    /// Validates a segment's batches from `position`, and truncates it at the first invalid batch. Returns its end
    /// offset.
    ///
    /// Batches below the recovery point are indexed without a CRC check. They were flushed, so corruption there is not
    /// a torn tail.
    fn check_segment(
        &mut self,
        segment: &Segment,
        position: u64,
        from: Offset,
        bounds: &IndexBounds,
    ) -> Result<Offset, StorageError> {
        let mut end = from;
        let file = segment.file()?;
        let len = file.len().context("stat", segment.path())?;
        segment.rewind(position, from, bounds)?;
        let mut scanner = BatchScanner::new(file, position, len);
        loop {
            let is_flushed = end < self.recovery_point();
            let step = if is_flushed { scanner.next_header() } else { scanner.next_checked() };
            let mut step = step.context("read", segment.path())?;
            // A flush never ends inside a batch, so a batch that spans the recovery point is suspect. Verify its CRC.
            let is_flushed = is_flushed
                && match &step {
                    Step::Batch { header, .. } if header.next_offset() > self.recovery_point() => {
                        step = scanner.checked(step).context("read", segment.path())?;
                        false
                    }
                    Step::Batch { .. } | Step::End | Step::Corrupt { .. } => true,
                };
            match step {
                // The CRC does not cover the base offset, so check that the batch continues the log.
                Step::Batch { position, header }
                    if segment.is_valid_next(&header, end, self.allows_gaps() || is_flushed) =>
                {
                    segment.recover_batch(&header, self.config.index_interval_bytes)?;
                    if !is_flushed {
                        self.epochs.assign(header.leader_epoch.unwrap_or(LeaderEpoch::new(0)), header.base_offset);
                    }
                    if header.base_offset >= self.producers_at {
                        let apply = if is_flushed { apply_unverified } else { apply };
                        index_aborted(segment, apply(&mut self.producers, segment, &BatchInfo { position, header })?)?;
                    }
                    end = header.next_offset();
                }
                Step::Batch { .. } | Step::End | Step::Corrupt { .. } => break,
            }
        }
        self.truncated_bytes += segment.truncate_file()?;
        Ok(end)
    }
}
