//! Finds the tombstones that have not taken effect yet. A purge of the backup waits for them (ADR 0026).

use ottla_protocol::ids::Offset;
use ottla_storage_api::log::StorageError;

use super::records::{corrupt_batch, each_record};
use crate::log::Log;
use crate::segment::Segment;

/// The tombstones in the dirty part of a log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum DirtyTombstones {
    Absent,
    /// The batch with the first of them starts at this offset.
    From(Offset),
    /// The log has not been searched to the end.
    Unknown,
}

impl DirtyTombstones {
    /// Returns whether one is known to be below `offset`.
    pub(super) fn has_any_below(self, offset: Offset) -> bool {
        matches!(self, Self::From(first) if first < offset)
    }
}

impl Log {
    /// Searches the records from `cleaned_to`, where the last round has ended, up to `end`. A paused round has to end
    /// first, and damage has to be repaired.
    pub(crate) fn find_dirty_tombstones(
        &self,
        cleaned_to: impl FnOnce() -> Option<Offset>,
        end: Offset,
    ) -> Result<DirtyTombstones, StorageError> {
        let paused = self.cleaning.lock();
        if paused.exists() || self.derived().has_damage() {
            return Ok(DirtyTombstones::Unknown);
        }

        let first_dirty = self.first_dirty(cleaned_to());
        let (offsets, segments) = self.offsets_and_segments_from(|_| first_dirty);
        let end = end.min(offsets.end);

        for segment in segments.iter().take_while(|segment| segment.base.max(first_dirty) < end) {
            match self.search_segment(segment, first_dirty, end)? {
                DirtyTombstones::Absent => {}
                found @ (DirtyTombstones::From(_) | DirtyTombstones::Unknown) => return Ok(found),
            }
        }
        Ok(DirtyTombstones::Absent)
    }

    fn search_segment(&self, segment: &Segment, from: Offset, end: Offset) -> Result<DirtyTombstones, StorageError> {
        let (mut cursor, mut next) = segment.cursor_at(from)?;
        while let Some(found) = next {
            if self.check_not_aborted().is_err() {
                return Ok(DirtyTombstones::Unknown);
            }

            let mut has_tombstone = false;
            each_record(&cursor.load(&found)?, |record| has_tombstone |= record.value.is_none())
                .map_err(|reason| corrupt_batch(segment, &found, &reason))?;
            if has_tombstone {
                return Ok(DirtyTombstones::From(found.header.base_offset));
            }

            // What follows `end` may be an append that is still in progress.
            next = if found.header.next_offset() < end { cursor.next_batch()? } else { None };
        }

        Ok(DirtyTombstones::Absent)
    }
}
