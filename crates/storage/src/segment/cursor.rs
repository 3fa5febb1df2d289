//! Iterates over a segment's batches in offset order.
//!
//! The CRC does not cover a batch's base offset, so the base offset can be validated only by checking the order of the
//! batches. The cursor guarantees that each batch starts at or after the end of the previous one, and that no batch
//! extends beyond the segment's end offset. A violation is reported as corruption, as are bytes that do not parse as a
//! batch.

use bytes::Bytes;
use ottla_protocol::ids::Offset;
use ottla_protocol::log::{StorageError, StorageErrorKind};
use ottla_protocol::records::BatchHeader;

use super::{BatchScanner, MAX_RELATIVE_OFFSET, Segment, SegmentState, Step};
use crate::error::{IoResultExt, corrupt};

/// The position and header of a batch. Its records have not been read or verified.
#[derive(Debug, Clone, Copy)]
pub(crate) struct BatchInfo {
    /// The file position of the batch.
    pub(crate) position: u64,
    pub(crate) header: BatchHeader,
}

impl BatchInfo {
    /// Returns the file position after the batch.
    pub(crate) fn end(&self) -> u64 {
        self.position + u64::from(self.header.size_bytes)
    }
}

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
    /// No batch may extend beyond this offset.
    end_offset: Offset,
}

impl Segment {
    /// Returns a cursor at the start of the segment.
    pub(crate) fn cursor(&self) -> Result<BatchCursor<'_>, StorageError> {
        let state = self.state();
        let scanner = BatchScanner::new(self.file()?, 0, state.size_bytes);
        let (next_offset, end_offset) = (self.base, state.next_offset);
        Ok(BatchCursor { segment: self, state, scanner, peeked: None, next_offset, end_offset })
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
        cursor.seek(target)?;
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

    /// Seeks forward to the last indexed batch at or below `target`.
    pub(crate) fn seek(&mut self, target: Offset) -> Result<(), StorageError> {
        let index = &self.segment.offset_index;
        let position = index.floor(target).context("read", index.file().path())?;
        self.seek_to_position(position, target)
    }

    /// Seeks forward to the last indexed batch that is at or before both `position` and `offset`.
    pub(crate) fn seek_near(&mut self, position: u64, offset: Offset) -> Result<(), StorageError> {
        let index = &self.segment.offset_index;
        let by_position = index.floor_position(position).context("read", index.file().path())?;
        let by_offset = index.floor(offset).context("read", index.file().path())?;
        self.seek_to_position(by_position.min(by_offset), offset)
    }

    /// Seeks forward to a position from the index. A valid batch must start there, with a base offset at or below
    /// `max_base`. Otherwise the index is corrupt, and the cursor does not move.
    fn seek_to_position(&mut self, position: u64, max_base: Offset) -> Result<(), StorageError> {
        if position <= self.scanner.position() {
            return Ok(());
        }
        let mut scanner = BatchScanner::new(self.segment.file()?, position, self.state.size_bytes);
        if let Step::Batch { position, header } = scanner.next_header().context("read", self.segment.path())?
            && header.base_offset >= self.next_offset
            && header.base_offset <= max_base
            && header.next_offset() <= self.end_offset
        {
            (self.scanner, self.peeked) = (scanner, Some(BatchInfo { position, header }));
        }
        Ok(())
    }

    /// Returns the next batch, or `None` at the end. Ignores any bytes after the segment's end offset.
    pub(crate) fn next_batch(&mut self) -> Result<Option<BatchInfo>, StorageError> {
        let found = match self.peeked.take() {
            Some(found) => found,
            None if self.next_offset >= self.end_offset => return Ok(None),
            None => match self.scanner.next_header().context("read", self.segment.path())? {
                Step::Batch { position, header } => BatchInfo { position, header },
                Step::End => return Ok(None),
                Step::Corrupt { position, reason } => {
                    return Err(self.corrupt_error(&format!("{reason} at byte {position}")));
                }
            },
        };
        let BatchInfo { position, header } = &found;
        let (base, end) = (header.base_offset, header.next_offset());
        if base < self.next_offset {
            let next = self.next_offset;
            return Err(self.corrupt_error(&format!(
                "the batch at byte {position} has base offset {base}, below the next offset {next}"
            )));
        }
        if end > self.end_offset {
            let end_offset = self.end_offset;
            let message = format!(
                "the batch at byte {position} spans offsets {base} to {end}, but the segment ends at {end_offset}"
            );
            return Err(self.corrupt_error(&message));
        }
        self.next_offset = end;
        Ok(Some(found))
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
        self.next_offset >= self.end_offset
    }

    /// Reads a whole batch into memory.
    pub(crate) fn load(&self, found: &BatchInfo) -> Result<Bytes, StorageError> {
        self.scanner.load(found.position, &found.header).context("read", self.segment.path())
    }

    fn corrupt_error(&self, message: &str) -> StorageError {
        corrupt("read", self.segment.path().display(), message)
    }
}
