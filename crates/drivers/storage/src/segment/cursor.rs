//! Iterates over a segment's batches in offset order.
//!
//! The CRC does not cover a batch's base offset, so the base offset can be validated only by checking the order of the
//! batches. The cursor guarantees that each batch starts at or after the end of the previous one, and that no batch
//! extends beyond the segment's end offset. A violation is reported as corruption, as are bytes that do not parse as a
//! batch. Either makes the segment suspect.

use bytes::Bytes;
use ottla_protocol::ids::Offset;
use ottla_storage_api::log::{EpochCache, StorageError, StorageErrorKind};

use super::{
    BatchInfo, BatchScanner, Boundary, Expected, Found, MAX_RELATIVE_OFFSET, Segment, SegmentState, Step, Verifier,
};

/// A cursor over the batches that the segment had when the cursor was created.
#[derive(Debug)]
pub(crate) struct BatchCursor<'a> {
    segment: &'a Segment,
    pub(crate) state: SegmentState,
    scanner: BatchScanner,
    /// The batch that a seek has already read.
    peeked: Option<BatchInfo>,
    /// The next batch must start at or above this offset.
    next_offset: Offset,
    /// The value of `next_offset` before the last batch was returned.
    pub(crate) previous_end: Offset,
    /// No batch may extend beyond this offset.
    end_offset: Offset,
}

impl Segment {
    /// Returns a cursor at the start of the segment.
    pub(crate) fn cursor(&self) -> Result<BatchCursor<'_>, StorageError> {
        let state = self.state();
        let scanner = BatchScanner::new(self.file()?, 0, state.size_bytes);

        let next_offset = self.base;
        let end_offset = state.next_offset;
        Ok(BatchCursor {
            segment: self,
            state,
            scanner,
            peeked: None,
            next_offset,
            previous_end: next_offset,
            end_offset,
        })
    }

    /// Returns a cursor at the batch that follows `previous`, which an earlier cursor on this segment returned.
    pub(crate) fn cursor_behind(&self, previous: &BatchInfo) -> Result<BatchCursor<'_>, StorageError> {
        let cursor = self.cursor()?;
        let scanner = BatchScanner::new(self.file()?, previous.end(), cursor.state.size_bytes);
        Ok(BatchCursor { scanner, next_offset: previous.header.next_offset(), ..cursor })
    }

    /// Returns the first batch whose last offset is at or above `target`, and a cursor positioned after it.
    pub(crate) fn cursor_at(&self, target: Offset) -> Result<(BatchCursor<'_>, Option<BatchInfo>), StorageError> {
        let mut cursor = self.cursor()?;
        if target >= cursor.end_offset {
            cursor.next_offset = cursor.end_offset;
            return Ok((cursor, None));
        }

        if let Some(damage) = self.damage_at(target) {
            return Err(self.damaged(damage.bytes.start, &damage.reason));
        }

        // Start at an earlier batch, so that `previous_end` can vouch for the base offset of the result.
        cursor.seek_to_indexed(Offset::new(target.get() - 1))?;
        cursor.skip_damage_before(target);

        while let Some(found) = cursor.next_batch()? {
            if found.header.last_offset() >= target {
                return Ok((cursor, Some(found)));
            }
        }

        Ok((cursor, None))
    }
}

impl BatchCursor<'_> {
    /// Overrides the end offset, for a segment whose end is not known yet. The value is capped so that no offset is
    /// more than `MAX_RELATIVE_OFFSET` above the segment's base offset.
    pub(crate) fn with_end_offset(mut self, offset: Offset) -> Self {
        let max = Offset::new(self.segment.base.get().saturating_add(MAX_RELATIVE_OFFSET + 1));
        self.end_offset = offset.min(max);
        self
    }

    /// Seeks forward to the last indexed batch at or below `target`, or past later damage that ends at or below it.
    pub(crate) fn seek(&mut self, target: Offset) -> Result<(), StorageError> {
        self.seek_to_indexed(target)?;
        self.skip_damage_before(target);
        Ok(())
    }

    fn seek_to_indexed(&mut self, target: Offset) -> Result<(), StorageError> {
        let index = &self.segment.offset_index;
        let position = self.segment.check_read(index.floor(target), index.file().path())?;
        self.seek_to_position(position, target)
    }

    fn skip_damage_before(&mut self, target: Offset) {
        if let Some(damage) = self.segment.damage_before(target).filter(|it| it.bytes.end >= self.position()) {
            self.continue_at(Boundary::new(damage.bytes.end, damage.offsets.end));
        }
    }

    fn continue_at(&mut self, boundary: Boundary) {
        self.scanner.seek(boundary.position);
        self.peeked = None;
        self.next_offset = boundary.next_offset;
    }

    /// Returns the position of the next batch.
    fn position(&self) -> u64 {
        self.peeked.map_or(self.scanner.position(), |peeked| peeked.position)
    }

    /// Seeks forward to the last indexed batch that is at or before both `position` and `offset`.
    pub(crate) fn seek_near(&mut self, position: u64, offset: Offset) -> Result<(), StorageError> {
        let index = &self.segment.offset_index;
        let indexed = self.segment.check_read(index.floor_of_both(offset, position), index.file().path())?;
        self.seek_to_position(indexed, offset)
    }

    /// Seeks forward to a position from the index. A valid batch must start there, with a base offset at or below
    /// `max_base`. Otherwise the index is corrupt, and the cursor does not move.
    fn seek_to_position(&mut self, position: u64, max_base: Offset) -> Result<(), StorageError> {
        if position <= self.scanner.position() {
            return Ok(());
        }

        let mut scanner = BatchScanner::new(self.segment.file()?, position, self.state.size_bytes);
        if let Ok(Step::Batch { position, header }) = scanner.next_header()
            && header.base_offset >= self.next_offset
            && header.base_offset <= max_base
            && header.next_offset() <= self.end_offset
        {
            self.scanner = scanner;
            self.peeked = Some(BatchInfo { position, header });
        }

        Ok(())
    }

    /// Returns the next batch, or `None` at the end. Ignores any bytes after the segment's end offset.
    pub(crate) fn next_batch(&mut self) -> Result<Option<BatchInfo>, StorageError> {
        let found = match self.peeked.take() {
            Some(found) => found,
            None if self.next_offset >= self.end_offset => return Ok(None),
            None => match self.segment.check_read(self.scanner.next_header(), self.segment.path())? {
                Step::Batch { position, header } => BatchInfo { position, header },
                Step::End if self.next_offset < self.state.next_offset && self.segment.trust().is_marked() => {
                    return Err(self.segment.damaged(self.position(), "the file ends before the segment"));
                }
                Step::End => return Ok(None),
                Step::Corrupt { position, reason } => return Err(self.segment.damaged(position, &reason.to_string())),
            },
        };

        let base = found.header.base_offset;
        let end = found.header.next_offset();
        if base < self.next_offset || end > self.end_offset {
            let next = self.next_offset;
            let end_offset = self.end_offset;
            let reason = format!("the batch with offsets {base} to {end} is not within {next} to {end_offset}");
            return Err(self.segment.damaged(found.position, &reason));
        }

        self.previous_end = self.next_offset;
        self.next_offset = end;
        Ok(Some(found))
    }

    /// Like `next_batch`, but continues after a corrupt header with the next intact batch.
    pub(crate) fn next_readable(&mut self) -> Result<Option<BatchInfo>, StorageError> {
        loop {
            let from = Boundary::new(self.position(), self.next_offset);
            match self.next_batch() {
                Err(error) if error.kind == StorageErrorKind::Corrupt => {}
                other => return other,
            }

            let expected = Expected {
                size_bytes: self.state.size_bytes,
                end_offset: self.end_offset,
                is_end_exact: false,
                allows_gaps: true,
                epochs: EpochCache::default(),
                epochs_end: Offset::ZERO,
            };

            let mut verifier = Verifier::new(self.segment.file()?, expected, from);
            let found = verifier.next();
            self.continue_at(verifier.boundary());

            match found {
                Some(Found::Batch(batch)) => return Ok(Some(batch)),
                Some(Found::Damage(_)) => {}
                None => return Ok(None),
            }
        }
    }

    /// Like `next_batch`, but returns `None` at a corrupt batch.
    pub(crate) fn next_valid(&mut self) -> Result<Option<BatchInfo>, StorageError> {
        match self.next_batch() {
            Err(error) if error.kind == StorageErrorKind::Corrupt => Ok(None),
            other => other,
        }
    }

    /// Returns whether the cursor has reached the segment's end offset.
    pub(crate) fn is_at_end(&self) -> bool {
        self.has_reached(self.end_offset)
    }

    /// Returns whether the batches so far extend to `offset`.
    pub(crate) fn has_reached(&self, offset: Offset) -> bool {
        self.next_offset >= offset
    }

    /// Reads a whole batch into memory.
    pub(crate) fn load(&self, found: &BatchInfo) -> Result<Bytes, StorageError> {
        self.segment.check_read(self.scanner.load(found.position, &found.header), self.segment.path())
    }
}
