//! Segment truncation.

use std::sync::atomic::Ordering;

use ottla_protocol::ids::Offset;
use ottla_storage_api::log::StorageError;

use super::{BatchCursor, BatchInfo, Newest, Segment, SegmentState, TrustEvent};
use crate::error::{IoResultExt, into_fatal};
use crate::verified_ranges::SegmentVersion;

impl Segment {
    /// Returns the state that the segment would have after truncation to the start of the batch that contains `offset`.
    ///
    /// # Errors
    /// Fails on an I/O error, or if a batch that may precede `offset` is corrupt.
    pub(crate) fn state_before(&self, offset: Offset) -> Result<SegmentState, StorageError> {
        // The index is keyed by last offset, so seeking to `offset - 1` lands on a batch that is kept. If no such batch
        // is found there, the index may be corrupt, so scan from the start.
        let mut cursor = self.cursor()?;
        cursor.seek(Offset::new(offset.get() - 1))?;

        let last = match last_before(cursor, offset)? {
            None => last_before(self.cursor()?, offset)?,
            found => found,
        };

        let current = self.state();
        let empty = SegmentState { created_at: current.created_at, ..SegmentState::empty(self.base) };
        let Some(last) = last else { return Ok(empty) };

        let index = &self.offset_index;
        let indexed_at = index.floor_position(last.position).context("read", index.file().path())?;
        Ok(SegmentState {
            size_bytes: last.end(),
            next_offset: last.header.next_offset(),
            newest: Newest::Unread,
            first_timestamp: current.first_timestamp,
            bytes_since_index_entry: last.end() - indexed_at,
            ..empty
        })
    }

    /// Restores an earlier state in memory only. [`Segment::truncate_to`] also truncates the files.
    pub(crate) fn restore_state(&self, before: SegmentState) {
        let mut state = self.state.lock();
        if before.newest.entry().is_none() && self.is_suspect() {
            self.update_trust(TrustEvent::TimestampDiscarded);
        }

        *state = before;
        self.truncations.fetch_add(1, Ordering::AcqRel);
        self.spans.lock().clear();
    }

    /// Returns a number that changes with every truncation, after the segment's size has been lowered.
    pub(crate) fn truncations(&self) -> u64 {
        self.truncations.load(Ordering::Acquire)
    }

    /// Returns a value that is the same only as long as the segment's batches are, apart from appends.
    pub(crate) fn version(&self) -> SegmentVersion {
        SegmentVersion { id: self.id, truncations: self.truncations() }
    }

    /// Restores an earlier state, removing the later batches (durably) and their index entries.
    pub(crate) fn truncate_to(&self, before: SegmentState) -> Result<(), StorageError> {
        self.shrink_to(before)?;
        self.truncate_file().map(drop)
    }

    /// Like [`Segment::truncate_to`], but leaves the later batches in the file.
    pub(crate) fn shrink_to(&self, before: SegmentState) -> Result<(), StorageError> {
        let end = before.next_offset;
        self.offset_index.truncate(end).map_err(into_fatal).context("truncate", self.offset_index.file().path())?;
        self.time_index.truncate(end).map_err(into_fatal).context("truncate", self.time_index.file().path())?;
        self.txn_index.truncate(end).map_err(into_fatal).context("truncate", self.txn_index.file().path())?;
        self.restore_state(before);
        self.truncate_damage(end);
        Ok(())
    }

    /// Truncates the file to the segment's size, and returns the number of bytes removed. The file is synced so that
    /// the removed data cannot reappear after later appends.
    pub(crate) fn truncate_file(&self) -> Result<u64, StorageError> {
        let size_bytes = self.size_bytes();
        let file = self.file()?;
        let len = file.len().context("stat", self.path())?;
        if len > size_bytes {
            file.set_len(size_bytes).map_err(into_fatal).context("truncate", self.path())?;
            file.sync_data().map_err(into_fatal).context("flush", self.path())?;
        }
        Ok(len.saturating_sub(size_bytes))
    }
}

/// Returns the last batch whose end offset is at or below `offset`.
fn last_before(mut cursor: BatchCursor<'_>, offset: Offset) -> Result<Option<BatchInfo>, StorageError> {
    let mut last: Option<BatchInfo> = None;
    // Do not read beyond `offset`. That data is about to be truncated and may be corrupt.
    while last.is_none_or(|last| last.header.next_offset() < offset)
        && let Some(found) = cursor.next_batch()?
        && found.header.next_offset() <= offset
    {
        last = Some(found);
    }
    Ok(last)
}
