//! Rebuilds the leader epoch cache when its checkpoint file is missing, unreadable or wrong.

use std::ops::Range;

use ottla_protocol::ids::{LeaderEpoch, Offset};
use ottla_protocol::records::BatchHeader;
use ottla_storage_api::log::StorageError;

use super::Recovery;
use super::producers::for_each_batch;
use crate::segment::{BatchInfo, Segment};

impl Recovery<'_> {
    /// Adds the leader epoch of the next batch to the cache.
    pub(super) fn observe_epoch(&mut self, header: &BatchHeader) {
        let epoch = header.leader_epoch.unwrap_or(LeaderEpoch::new(0));
        if self.epochs.latest() > Some(epoch) {
            // A batch has a damaged epoch. Unlike `assign`, this keeps the offset at which `epoch` began.
            self.epochs.correct(epoch, &(header.base_offset..header.next_offset()));
        }

        self.epochs.assign(epoch, header.base_offset);
    }

    /// Returns whether the batches below the recovery point have the cached epochs. Otherwise an outdated checkpoint
    /// would make intact batches count as damaged.
    pub(super) fn do_batches_confirm_epochs(&self, segments: &[Segment]) -> Result<bool, StorageError> {
        let start = self.checkpointed.start.unwrap_or(Offset::ZERO);
        for (at, segment) in segments.iter().enumerate() {
            let next_base = segments.get(at + 1).map_or(Offset::new(i64::MAX), |next| next.base);
            let offsets = segment.base.max(start)..next_base.min(self.recovery_point());
            if !offsets.is_empty() && !self.does_segment_confirm_epochs(segment, &offsets)? {
                return Ok(false);
            }
        }

        Ok(true)
    }

    /// Epochs never fall, so this reads only the headers at both ends of `offsets` and around the start of each epoch.
    fn does_segment_confirm_epochs(&self, segment: &Segment, offsets: &Range<Offset>) -> Result<bool, StorageError> {
        let mut boundaries = vec![offsets.start];
        boundaries.extend(self.epochs.slice(offsets).entries().iter().map(|(_, start)| *start));
        boundaries.push(offsets.end);

        let mut cursor = segment.cursor()?.with_end_offset(Offset::new(i64::MAX));
        for boundary in boundaries {
            cursor.seek(Offset::new(boundary.get() - 1))?;
            while !cursor.has_reached(boundary.next().min(offsets.end))
                && let Some(BatchInfo { header, .. }) = cursor.next_readable()?
            {
                let covered = header.base_offset.max(offsets.start)..header.next_offset().min(offsets.end);
                if header.leader_epoch.is_some_and(|epoch| !self.epochs.covers(epoch, &covered)) {
                    return Ok(false);
                }
            }
        }
        Ok(true)
    }

    /// Rebuilds the leader epochs from the headers of the batches that precede offset `below`.
    ///
    /// Segments entirely below the log start offset are skipped, so that the result does not depend on whether they
    /// have been deleted yet.
    pub(super) fn rebuild_epochs(&mut self, segments: &[Segment], below: Offset) -> Result<(), StorageError> {
        // The epochs of remote records cannot be rebuilt.
        self.epochs.truncate_end(segments.first().map_or(below, |first| first.base));

        let start = self.checkpointed.start.unwrap_or(Offset::ZERO);
        for (at, segment) in segments.iter().enumerate() {
            let next = segments.get(at + 1).map_or(below, |next| next.base.min(below));
            if next <= start || next <= segment.base {
                continue;
            }

            for_each_batch(segments, segment.base..next, |_, BatchInfo { header, .. }| {
                self.observe_epoch(header);
                Ok(())
            })?;
        }
        Ok(())
    }
}
