//! Log compaction (KIP-58, KIP-534): retains the latest record of each key, preserving order and offsets.
//!
//! A cleaning round covers the sealed segments from the log start offset up to the last stable offset. The range ends
//! earlier if it reaches the recovery checkpoint or a dirty segment with records newer than `min.compaction.lag.ms`, or
//! if the offset map fills up. The round builds an offset map from the committed records of the dirty segments,
//! rewrites all covered segments without the superseded records, and swaps in the results ([`swap`]). Small adjacent
//! segments are merged. Readers that hold an old segment can continue to read it.
//!
//! Within the covered segments:
//!
//! - A record with a value is retained unless the offset map has a later offset for its key.
//! - A tombstone follows the same rule, but is also removed at its batch's delete horizon. The first round that retains
//!   the tombstone sets the horizon to the current time plus `delete.retention.ms`.
//! - Records without a key and records of aborted transactions are always removed.
//! - A transaction marker is retained while its transaction has a batch in the log ([`transactions`]). The first round
//!   that finds no such batch gives the marker a delete horizon. If the marker is an abort marker, that round also
//!   removes its index entry.
//!
//! A batch that loses all its records is dropped. However, its header is retained if it holds a producer's last
//! sequence number, starts a leader epoch, or marks the end of a segment or of the offset map. A marker that meets one
//! of these conditions is retained whole, and so is a producer's last marker.
//!
//! A round runs when the dirty ratio exceeds `min.cleanable.dirty.ratio`, or a dirty record is older than
//! `max.compaction.lag.ms` ([`range`]).
//!
//! As in Apache Kafka, each replica compacts on its own. A replica that lags by more than `delete.retention.ms` can
//! therefore miss a tombstone. It can also receive a transaction's records but miss the marker.

mod filter;
mod offset_map;
mod output;
mod range;
mod swap;
mod transactions;

use std::sync::atomic::Ordering;

use ottla_protocol::ids::{Offset, Timestamp};
use ottla_protocol::log::{CleanReport, CleanerStats, StorageError, StorageErrorKind};
use parking_lot::MutexGuard;

use self::filter::{FilterResult, RecordFilter};
use self::offset_map::OffsetMap;
use self::output::Output;
use self::range::{CleanDecision, SealedSegment};
use self::transactions::{BatchKind, TransactionTracker};
use super::Log;
use crate::error::missing;

pub(super) use self::swap::recover_swap_files;

/// The parameters of a cleaning round.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Round {
    pub(crate) now: Timestamp,
    /// Memory limit for the offset map, in bytes. It may be exceeded by the keys of one batch.
    pub(crate) dedupe_buffer_bytes: usize,
}

impl Log {
    /// Compacts the log if a round is due. A pending truncation aborts the round, and the report then requests a retry.
    ///
    /// `cleaned_to` returns the offset at which the previous round ended. `save` persists the first dirty offset, and
    /// is called both before and after the segments are rewritten. `save` must first persist
    /// [`Log::checkpoint_offset`], so that recovery never scans compacted segments.
    pub(crate) fn clean(
        &self,
        round: &Round,
        cleaned_to: impl FnOnce() -> Option<Offset>,
        save: impl Fn(Offset) -> Result<(), StorageError>,
    ) -> Result<CleanReport, StorageError> {
        let _cleaning = self.cleaning.lock();
        match self.clean_from(self.first_dirty(cleaned_to()), round, save) {
            Err(error)
                if error.kind == StorageErrorKind::Missing && !self.is_cleaning_stopped.load(Ordering::Acquire) =>
            {
                Ok(CleanReport { cleaned: None, next_check_at: Some(round.now) })
            }
            other => other,
        }
    }

    fn clean_from(
        &self,
        first_dirty: Offset,
        round: &Round,
        save: impl Fn(Offset) -> Result<(), StorageError>,
    ) -> Result<CleanReport, StorageError> {
        self.check_not_aborted()?;
        let segments = match self.select_segments(first_dirty, round.now)? {
            CleanDecision::Due(segments) => segments,
            CleanDecision::Later(again_at) => return Ok(CleanReport { cleaned: None, next_check_at: again_at }),
        };
        let mut mapped = TransactionTracker::default();
        let offset_map = self.build_offset_map(&segments, first_dirty, round.dedupe_buffer_bytes, &mut mapped)?;
        if mapped.has_ongoing() {
            // At least one transaction has records in the range of the offset map and a marker beyond that range.
            // Flush the marker first. If a power loss removed the marker, the transaction could still be aborted after
            // its records had replaced committed ones.
            self.flush(self.offsets().high_watermark)?;
        }
        save(first_dirty)?;
        self.was_compacted.store(true, Ordering::Release);
        let mut cleaned = CleanerStats { first_dirty_offset: offset_map.end, ..CleanerStats::default() };
        let filter = RecordFilter::new(self, offset_map, round.now, self.config().delete_retention_ms);
        let touched = segments.partition_point(|sealed| sealed.segment.base < filter.end());
        let mut transactions = TransactionTracker::default();
        for group in self.groups(segments.get(..touched).unwrap_or_default()) {
            cleaned.segments_before += u32::try_from(group.len()).unwrap_or(u32::MAX);
            cleaned.segments_after += 1;
            cleaned.size_bytes_before += group.iter().map(|sealed| sealed.segment.size_bytes()).sum::<u64>();
            cleaned.size_bytes_after += self.clean_group(group, &filter, &mut transactions)?;
        }
        save(cleaned.first_dirty_offset)?;
        // Request another round, because a full offset map may have ended this one early.
        Ok(CleanReport { cleaned: Some(cleaned), next_check_at: Some(round.now) })
    }

    /// Aborts a running round, waits for it to end, and prevents further rounds. Called before the log is deleted or
    /// closed.
    pub(crate) fn stop_cleaning(&self) -> MutexGuard<'_, ()> {
        self.is_cleaning_stopped.store(true, Ordering::Release);
        self.cleaning.lock()
    }

    fn check_not_aborted(&self) -> Result<(), StorageError> {
        let is_aborted =
            self.is_cleaning_stopped.load(Ordering::Acquire) || self.is_truncation_pending.load(Ordering::Acquire);
        if is_aborted { Err(missing(self.id)) } else { Ok(()) }
    }

    /// Compacts a group of segments into one. Returns the resulting size in bytes.
    fn clean_group(
        &self,
        group: &[SealedSegment],
        filter: &RecordFilter<'_>,
        transactions: &mut TransactionTracker,
    ) -> Result<u64, StorageError> {
        let Some((first, last)) = group.first().zip(group.last()) else { return Ok(0) };
        let mut output = Output::create(self.disk(), &self.dir, first.segment.base)?;
        match self.write_group(group, filter, transactions, &mut output) {
            Ok(Some(size_bytes)) => self.swap(group, &output, last.next_base).map(|()| size_bytes),
            Ok(None) => output.discard().map(|()| first.segment.size_bytes()),
            Err(error) => {
                // Free the space. If the removal fails, the next startup deletes the files.
                let _ignored = output.discard();
                Err(error)
            }
        }
    }

    /// Writes and syncs the compacted segment and returns its size. Returns `None` if compaction changed nothing.
    fn write_group(
        &self,
        group: &[SealedSegment],
        filter: &RecordFilter<'_>,
        transactions: &mut TransactionTracker,
        output: &mut Output<'_>,
    ) -> Result<Option<u64>, StorageError> {
        for (at, sealed) in group.iter().enumerate() {
            self.clean_segment(sealed, at + 1 == group.len(), filter, transactions, output)?;
        }
        if output.is_changed || group.len() > 1 { output.finish().map(Some) } else { Ok(None) }
    }

    /// Writes what the filter retains of one segment.
    fn clean_segment(
        &self,
        sealed: &SealedSegment,
        is_last: bool,
        filter: &RecordFilter<'_>,
        transactions: &mut TransactionTracker,
        output: &mut Output<'_>,
    ) -> Result<(), StorageError> {
        transactions.enter(self, sealed)?;
        let mut cursor = sealed.segment.cursor()?;
        while let Some(found) = cursor.next_batch()? {
            self.check_not_aborted()?;
            let batch = cursor.load(&found)?;
            let corrupt = |reason: String| range::corrupt_batch(&sealed.segment, &found, &reason);
            // Batches beyond the offset map are not filtered, but they still need their index entries (KAFKA-13727).
            let kind = transactions.classify(&found.header, &batch).map_err(corrupt)?;
            if let BatchKind::Marker(Some(entry)) = &kind {
                output.write_aborted(entry)?;
            }
            let is_end = is_last && found.end() == cursor.state.size_bytes;
            match filter.filter_batch(&found.header, &batch, kind, is_end).map_err(corrupt)? {
                FilterResult::Unchanged => output.write(&batch)?,
                FilterResult::Rewritten(rest) => {
                    output.is_changed = true;
                    output.write(&rest)?;
                }
                FilterResult::Dropped => {
                    output.is_changed = true;
                    output.has_dropped_marker |= kind == BatchKind::MarkerWithoutData;
                }
            }
        }
        Ok(())
    }

    /// Builds the offset map from `first_dirty` until the segments end or the map is full.
    fn build_offset_map(
        &self,
        segments: &[SealedSegment],
        first_dirty: Offset,
        dedupe_buffer_bytes: usize,
        transactions: &mut TransactionTracker,
    ) -> Result<OffsetMap, StorageError> {
        let mut offset_map = OffsetMap::new(first_dirty, dedupe_buffer_bytes);
        for sealed in segments.iter().filter(|sealed| sealed.next_base > first_dirty) {
            transactions.enter(self, sealed)?;
            let mut cursor = sealed.segment.cursor()?;
            while let Some(found) = cursor.next_batch()? {
                if found.header.next_offset() <= first_dirty {
                    continue;
                }
                if offset_map.is_full() && offset_map.end > first_dirty {
                    return Ok(offset_map);
                }
                self.check_not_aborted()?;
                let batch = cursor.load(&found)?;
                transactions
                    .classify(&found.header, &batch)
                    .and_then(|kind| offset_map.insert_batch(&found.header, &batch, kind))
                    .map_err(|reason| range::corrupt_batch(&sealed.segment, &found, &reason))?;
            }
            offset_map.end = sealed.next_base;
        }
        Ok(offset_map)
    }
}
