//! Loads the segments and their indexes, and finds the end of the last segment.

use ottla_collections::OrdSet;
use ottla_protocol::ids::{LeaderEpoch, Offset};
use ottla_protocol::records::BatchHeader;
use ottla_storage_api::log::StorageError;

use super::Recovery;
use crate::coverage;
use crate::error::IoResultExt;
use crate::files::bounds::Bounds;
use crate::segment::{Segment, Step, TrustEvent};

impl Recovery<'_> {
    /// Returns the segments. After a clean shutdown, also returns the log end offset, if the last batches confirm it.
    pub(super) fn load(
        &self,
        marked: &OrdSet<Offset>,
        bounds: Option<&Bounds>,
    ) -> Result<(Vec<Segment>, Option<Offset>), StorageError> {
        let mut clean_end = None;
        let mut segments = Vec::with_capacity(self.bases.len());
        for (at, base) in self.bases.iter().enumerate() {
            let next = self.bases.get(at + 1).copied();
            let (segment, is_indexed) = Segment::load(self.shared, self.dir, *base, next.unwrap_or(*base))?;
            if marked.contains(base) {
                segment.update_trust(TrustEvent::Marked);
            }

            self.expect_txn_index(&segment, next, bounds)?;

            let is_unfinished = segment.size_bytes() > 0 && bounds.is_some_and(|it| it.is_being_rewritten(*base));
            let has_indexes = (is_indexed && !is_unfinished) || self.was_never_written(&segment);
            if !has_indexes && self.is_sealed_and_flushed(next) {
                coverage::RECOVERY_REBUILDS_INDEXES.hit();
                segment.rebuild_indexes(next, self.config.index_interval_bytes)?;
            } else if !has_indexes && self.recovery_point() > *base {
                // The offset index and the time index are only valid together, and one is missing. Clear the offset
                // index, so that recovery scans the whole segment and rebuilds both.
                segment.clear_offset_index()?;
            } else if next.is_none() && self.checkpointed.is_clean {
                clean_end = self.find_end(&segment)?;
            }

            if let Some(next_base) = next
                && self.checkpointed.start.is_some_and(|start| *base < start && start < next_base)
            {
                segment.remove_overlap(next_base)?;
            }

            segments.push(segment);
        }

        Ok((segments, clean_end))
    }

    /// Gives a transaction index its checksum, if the bounds cover all the entries that recovery does not add again.
    fn expect_txn_index(
        &self,
        segment: &Segment,
        next_base: Option<Offset>,
        bounds: Option<&Bounds>,
    ) -> Result<(), StorageError> {
        let index = &segment.txn_index;
        if let Some(extent) = bounds.and_then(|bounds| bounds.extent(segment.base)) {
            index.expect(extent.txn_index);
            return Ok(());
        }

        let kept_below = next_base.map_or(self.recovery_point(), |next_base| next_base.min(self.recovery_point()));
        if kept_below <= segment.base {
            return index.truncate(segment.base).context("truncate", index.file().path());
        }

        if let Some(prefix) = bounds.and_then(|bounds| bounds.checkpointed)
            && prefix.base == segment.base
            && prefix.end >= kept_below
        {
            index.file().truncate(prefix.checksum.count as usize).context("truncate", index.file().path())?;
            index.expect(Some(prefix.checksum));
        }
        Ok(())
    }

    /// Returns whether `segment` is the only segment of a log that was never written. It needs no index files.
    fn was_never_written(&self, segment: &Segment) -> bool {
        self.bases == [Offset::ZERO] && segment.size_bytes() == 0 && self.recovery_point() == Offset::ZERO
    }

    /// Returns whether a segment that is followed by one at `next_base` was flushed to its end, so that its batches
    /// need no validation.
    fn is_sealed_and_flushed(&self, next_base: Option<Offset>) -> bool {
        next_base.is_some_and(|next_base| self.checkpointed.is_clean || next_base <= self.recovery_point())
    }

    /// Finds the end offset of the last segment after a clean shutdown, by scanning the headers from the last index
    /// entry. The end stays unknown if the scan does not reach the end of the file.
    fn find_end(&self, segment: &Segment) -> Result<Option<Offset>, StorageError> {
        if segment.size_bytes() == 0 {
            segment.set_end(segment.base, 0)?;
            return Ok(Some(segment.base));
        }

        // Use the same lookup as crash recovery, so that the next startup finds the same end offset if the node crashes
        // before its next checkpoint.
        let Some((indexed_at, mut next_offset)) = self.last_indexed(segment, self.recovery_point())? else {
            segment.clear_offset_index()?;
            return Ok(None);
        };

        let mut scanner = segment.scanner_from(indexed_at)?;
        loop {
            let header = match scanner.next_header() {
                Ok(Step::Batch { header, .. }) => header,
                Ok(Step::End) => break,
                Ok(Step::Corrupt { .. }) | Err(_) => return Ok(None),
            };
            if !segment.is_valid_next(&header, next_offset, true) || !self.has_epoch_of(&header) {
                return Ok(None);
            }

            next_offset = header.next_offset();
        }

        segment.set_end(next_offset, indexed_at)?;
        Ok(Some(next_offset))
    }

    /// Returns whether the leader epoch checkpoint agrees with a batch, as far as it covers the batch.
    fn has_epoch_of(&self, header: &BatchHeader) -> bool {
        let epoch = self.epochs.epoch_at(header.last_offset());
        epoch.is_none_or(|epoch| epoch == header.leader_epoch.unwrap_or(LeaderEpoch::new(0)))
    }

    /// Truncates the time index at the recovery point, and returns whether it then ends with the largest timestamp.
    /// Recovery continues from that timestamp. Reads only the headers from the last entry on.
    pub(super) fn check_time_index(&self, segment: &Segment) -> Result<bool, StorageError> {
        let index = &segment.time_index;
        index.truncate(self.recovery_point()).context("truncate", index.file().path())?;
        let last = index.last().context("read", index.file().path())?;
        let from = last.map_or(segment.base, |last| last.offset);
        let position = segment.offset_index.floor(from).context("read", segment.offset_index.file().path())?;

        let mut scanner = segment.scanner_from(position)?;
        let mut newest = None;
        while let Ok(Step::Batch { header, .. }) = scanner.next_header()
            && header.next_offset() <= self.recovery_point()
        {
            newest = newest.max(Some(header.max_timestamp));
        }

        Ok(newest.filter(|newest| newest.get() >= 0) == last.map(|last| last.timestamp))
    }

    /// Returns the position and base offset of the last indexed batch that precedes offset `below`, or of the segment's
    /// first batch if there is no such entry. Returns `None` if an index is corrupt or does not point to a matching
    /// batch.
    pub(super) fn last_indexed(&self, segment: &Segment, below: Offset) -> Result<Option<(u64, Offset)>, StorageError> {
        let path = segment.offset_index.file().path();
        let has_invalid_offsets = segment.offset_index.truncate_invalid().context("read", path)?;
        let has_invalid_times =
            segment.time_index.truncate_invalid().context("read", segment.time_index.file().path())?;
        if has_invalid_offsets || has_invalid_times {
            return Ok(None);
        }

        let position = segment.offset_index.floor(Offset::new(below.get() - 1)).context("read", path)?;
        // A batch found through the index must start before offset `below`. Position 0 means that no entry was found,
        // and the segment's first batch may start exactly at `below`.
        let max_base = if position == 0 { below } else { Offset::new(below.get() - 1) };
        Ok(match segment.scanner_from(position)?.next_header() {
            Ok(Step::Batch { header, .. }) if (segment.base..=max_base).contains(&header.base_offset) => {
                Some((position, header.base_offset))
            }
            Ok(Step::Batch { .. } | Step::End | Step::Corrupt { .. }) | Err(_) => None,
        })
    }
}
