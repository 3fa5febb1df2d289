//! Decides whether to compact a log, which segments to clean, and which segments to merge.

use std::sync::Arc;

use ottla_protocol::ids::{Offset, Timestamp};
use ottla_storage_api::log::StorageError;

use super::{DirtyTombstones, Log};
use crate::segment::{MAX_RELATIVE_OFFSET, Segment};

/// A segment that receives no more appends.
#[derive(Debug, Clone)]
pub(super) struct SealedSegment {
    pub(super) segment: Arc<Segment>,
    /// The base offset of the next segment.
    pub(super) next_base: Offset,
}

/// Whether a cleaning round is due.
#[derive(Debug)]
pub(super) enum CleanDecision {
    /// These segments should be cleaned now.
    Due(Vec<SealedSegment>),
    /// No round is due before this time, unless a segment rolls. `None` means that only a roll can make a round due.
    Later(Option<Timestamp>),
}

impl Log {
    /// Returns the first dirty offset: `cleaned_to` if it is within the log, otherwise the log start offset.
    pub(super) fn first_dirty(&self, cleaned_to: Option<Offset>) -> Offset {
        let offsets = self.offsets();
        match cleaned_to {
            Some(to) if offsets.start <= to && to <= offsets.end => to,
            Some(_) | None => offsets.start,
        }
    }

    /// Decides whether a round is due and selects its segments.
    pub(super) fn select_segments(
        &self,
        first_dirty: Offset,
        awaited: DirtyTombstones,
        now: Timestamp,
    ) -> Result<CleanDecision, StorageError> {
        let (sealed, cleanable_at) = self.cleanable(first_dirty, now)?;
        let (clean, dirty) = sealed.split_at(sealed.partition_point(|sealed| sealed.next_base <= first_dirty));
        let overdue_at = self.overdue_at(dirty, now)?;

        let is_overdue = overdue_at.is_some_and(|at| now >= at);
        let is_awaited = dirty.last().is_some_and(|last| awaited.has_any_below(last.next_base));
        if is_overdue || is_awaited || self.is_dirty_enough(clean, dirty) {
            return Ok(CleanDecision::Due(sealed));
        }

        Ok(CleanDecision::Later([cleanable_at, overdue_at, self.roll_due_at(now)?].into_iter().flatten().min()))
    }

    /// Returns the cleanable segments, oldest first, and the time at which more segments may become cleanable even if
    /// the log does not roll.
    fn cleanable(
        &self,
        first_dirty: Offset,
        now: Timestamp,
    ) -> Result<(Vec<SealedSegment>, Option<Timestamp>), StorageError> {
        let segments = {
            // Wait for an append in progress, because the segments that it creates may still be rolled back.
            let _writer = self.writer.lock();
            self.segments_from(self.offsets().start)
        };

        let upper = self.last_stable_offset().min(self.checkpoint_offset());
        let lag_ms = self.config().min_compaction_lag_ms;
        let mut sealed = Vec::new();
        for (segment, next) in segments.iter().zip(segments.iter().skip(1)) {
            if next.base > upper {
                // A transaction marker, replication or a flush can raise `upper` at any time, so request another check.
                return Ok((sealed, Some(now)));
            }

            if lag_ms > 0 && next.base > first_dirty {
                let cleanable_at = segment.largest_timestamp()?.get().saturating_add(lag_ms);
                if now.get() < cleanable_at {
                    return Ok((sealed, Some(Timestamp::new(cleanable_at))));
                }
            }

            sealed.push(SealedSegment { segment: Arc::clone(segment), next_base: next.base });
        }

        Ok((sealed, None))
    }

    /// Returns whether the dirty ratio exceeds `min.cleanable.dirty.ratio`.
    fn is_dirty_enough(&self, clean: &[SealedSegment], dirty: &[SealedSegment]) -> bool {
        let clean = u128::from(total_bytes(clean));
        let dirty = u128::from(total_bytes(dirty));
        dirty * 1_000_000 > (clean + dirty) * u128::from(self.config().min_cleanable_dirty_ratio_ppm)
    }

    /// Returns the time at which `max.compaction.lag.ms` makes a round due for the oldest dirty record.
    fn overdue_at(&self, dirty: &[SealedSegment], now: Timestamp) -> Result<Option<Timestamp>, StorageError> {
        let mut times = Vec::new();
        for SealedSegment { segment, .. } in dirty {
            times.extend(self.compaction_due_at(segment, now)?);
        }
        Ok(times.into_iter().min())
    }

    /// Groups adjacent segments that fit into one segment, based on their sizes before cleaning.
    pub(super) fn groups<'a>(&self, mut segments: &'a [SealedSegment]) -> Vec<&'a [SealedSegment]> {
        let mut groups = Vec::new();
        while !segments.is_empty() {
            // A segment that exceeds the limits by itself forms its own group.
            let count = self.mergeable_count(segments).max(1);
            let (group, rest) = segments.split_at(count);
            groups.push(group);
            segments = rest;
        }

        groups
    }

    /// Returns how many of the leading `segments` fit into one segment and its indexes.
    fn mergeable_count(&self, segments: &[SealedSegment]) -> usize {
        let Some(first) = segments.first() else { return 0 };
        let config = self.config();
        let max_count = self.shared.open_files.max_merged_segments();

        let mut size_bytes = 0;
        let mut index_entries = 0;
        let mut count = 0;
        for SealedSegment { segment, next_base } in segments.iter().take(max_count) {
            size_bytes += segment.size_bytes();
            index_entries += segment.offset_index.file().len().max(segment.time_index.file().len()) + 1;

            let fits = size_bytes <= u64::from(config.segment_bytes)
                && index_entries * INDEX_ENTRY_BYTES <= config.segment_index_bytes as usize
                && next_base.get() - first.segment.base.get() <= MAX_RELATIVE_OFFSET;
            if !fits {
                break;
            }

            count += 1;
        }

        count
    }
}

/// Returns the combined size of the segments' `.log` files.
pub(super) fn total_bytes(segments: &[SealedSegment]) -> u64 {
    segments.iter().map(|sealed| sealed.segment.size_bytes()).sum()
}

/// Size of a time index entry, which is larger than an offset index entry.
const INDEX_ENTRY_BYTES: usize = 12;
