//! Shrinks a sealed segment whose last batches have been copied into the next one (ADR 0049).

use std::sync::atomic::Ordering;

use ottla_protocol::ids::Offset;
use ottla_storage_api::log::StorageError;

use super::{Segment, Step};
use crate::error::ignore_full_disk;

impl Segment {
    /// Returns whether the file may be truncated soon, so that a response must not refer to it.
    pub(crate) fn is_shrinking(&self) -> bool {
        self.is_shrinking.load(Ordering::Acquire)
    }

    pub(crate) fn mark_shrinking(&self) {
        self.is_shrinking.store(true, Ordering::Release);
    }

    /// Durably truncates the files after [`Segment::shrink_to`].
    pub(crate) fn release_moved_batches(&self) -> Result<(), StorageError> {
        ignore_full_disk(self.complete_indexes().and_then(|()| self.sync_indexes()))?;
        self.truncate_file().map(drop)
    }

    /// Removes the batches from `next_base` on, which a crash has left in both this segment and the next. Leaves any
    /// damage to a scan.
    pub(crate) fn remove_overlap(&self, next_base: Offset) -> Result<(), StorageError> {
        if self.continues_beyond(next_base)
            && let Ok(rest) = self.state_before(next_base)
            && rest.next_offset == next_base
        {
            self.shrink_to(rest)?;
            self.release_moved_batches()?;
        }
        Ok(())
    }

    /// Returns whether the file goes on after the batches below `offset`, if only with a part of a batch. Unlike a
    /// cursor, this does not make a segment suspect for a torn write that recovery has yet to truncate.
    fn continues_beyond(&self, offset: Offset) -> bool {
        let position = self.offset_index.floor(Offset::new(offset.get() - 1)).unwrap_or(0);
        let Ok(mut scanner) = self.scanner_from(position) else { return false };

        while let Ok(Step::Batch { position, header }) = scanner.next_header() {
            if header.next_offset() >= offset {
                return position + u64::from(header.size_bytes) < self.size_bytes() || header.base_offset >= offset;
            }
        }
        false
    }
}
