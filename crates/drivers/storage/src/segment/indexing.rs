//! Maintains a segment's indexes on append, recovery and truncation.

use ottla_protocol::ids::{Offset, Timestamp};
use ottla_storage_api::log::StorageError;

use super::{BatchInfo, Newest, Segment, SegmentState};
use crate::error::{IoResultExt, into_fatal};

/// A distance from the last index entry that exceeds any `index.interval.bytes`. It gets the first batch after damaged
/// bytes an entry, so that reads can reach that batch.
const AFTER_DAMAGE_BYTES: u64 = 1 << 32;

/// The index entries that [`Segment::rewind`] keeps.
#[derive(Debug, Clone, Copy)]
pub(crate) struct IndexBounds {
    /// Offset and time index entries below this offset are kept.
    pub(crate) indexed_below: Offset,
    /// Transaction index entries below this offset are kept.
    pub(crate) aborted_below: Offset,
}

impl Segment {
    /// Updates the segment's state and indexes for a batch that recovery found in the file.
    pub(crate) fn recover_batch(&self, batch: &BatchInfo, index_interval_bytes: u32) -> Result<(), StorageError> {
        let mut state = self.state();
        let header = &batch.header;
        if batch.position > state.size_bytes {
            state.size_bytes = batch.position;
            state.bytes_since_index_entry = AFTER_DAMAGE_BYTES;
        }

        self.index(&mut state, header.last_offset(), header.max_timestamp, header.size_bytes, index_interval_bytes)?;
        *self.state.lock() = state;
        Ok(())
    }

    /// Makes the segment end at `size_bytes` and `next_offset`, although its batches may not reach them.
    pub(crate) fn extend_over_damage(&self, size_bytes: u64, next_offset: Offset) {
        let mut state = self.state.lock();
        state.size_bytes = size_bytes;
        state.next_offset = next_offset;
        state.bytes_since_index_entry = AFTER_DAMAGE_BYTES;
    }

    /// Durably rebuilds the indexes of a segment that needs no recovery, skipping any corrupt batches. `next` is the
    /// base offset of the next segment.
    pub(crate) fn rebuild_indexes(&self, next: Option<Offset>, index_interval_bytes: u32) -> Result<(), StorageError> {
        let mut cursor = self.cursor()?.with_end_offset(next.unwrap_or(Offset::new(i64::MAX)));
        let mut index_all = || {
            self.clear_offset_index()?;
            let bounds = IndexBounds { indexed_below: self.base, aborted_below: Offset::new(i64::MAX) };
            self.rewind(0, self.base, &bounds)?;

            while let Some(batch) = cursor.next_readable()? {
                self.recover_batch(&batch, index_interval_bytes)?;
            }

            self.complete_indexes()?;
            self.sync_indexes()?;

            // The files may be new.
            self.shared.disk.sync_dir(&self.dir).map_err(into_fatal).context("flush", &self.dir)
        };

        let indexed = index_all();
        let state = self.state();
        if state.size_bytes != cursor.state.size_bytes || next.is_some_and(|next| next != state.next_offset) {
            self.state.lock().size_bytes = cursor.state.size_bytes;
            self.assume_end(next.unwrap_or(state.next_offset));
        }

        indexed
    }

    pub(super) fn index(
        &self,
        state: &mut SegmentState,
        last_offset: Offset,
        max_timestamp: Timestamp,
        size_bytes: u32,
        index_interval_bytes: u32,
    ) -> Result<(), StorageError> {
        let position = state.size_bytes;
        let is_due = state.bytes_since_index_entry > u64::from(index_interval_bytes);
        state.add(last_offset, max_timestamp, size_bytes);

        if is_due {
            if state.indexed_to.is_none_or(|indexed| indexed < last_offset) {
                self.offset_index.push(last_offset, position).context("write to", self.offset_index.file().path())?;
                if let Some(newest) = state.newest.entry() {
                    self.time_index.push(newest).context("write to", self.time_index.file().path())?;
                }
            }

            state.bytes_since_index_entry = u64::from(size_bytes);
        }

        Ok(())
    }

    /// Rewinds the in-memory state to `position` and `next_offset`, so that recovery can re-add the later batches. The
    /// log file is unchanged until [`Segment::truncate_file`].
    ///
    /// Index entries below `bounds` are kept, because they are already durable. If they were rebuilt, a crash before
    /// the next sync could lose them.
    pub(crate) fn rewind(&self, position: u64, next_offset: Offset, bounds: &IndexBounds) -> Result<(), StorageError> {
        self.offset_index.truncate(bounds.indexed_below).context("truncate", self.offset_index.file().path())?;
        self.time_index.truncate(bounds.indexed_below).context("truncate", self.time_index.file().path())?;
        self.txn_index.truncate(bounds.aborted_below).context("truncate", self.txn_index.file().path())?;

        let indexed_to = self.offset_index.last_offset().context("read", self.offset_index.file().path())?;
        let newest = self.time_index.last().context("read", self.time_index.file().path())?;
        let mut state = self.state.lock();
        *state = SegmentState {
            size_bytes: position,
            next_offset,
            newest: newest.map_or(Newest::Absent, Newest::At),
            created_at: state.created_at,
            indexed_to,
            ..SegmentState::empty(self.base)
        };

        Ok(())
    }

    /// Adds the final time index entry and writes all buffered entries, for a roll or a checkpoint.
    pub(crate) fn complete_indexes(&self) -> Result<(), StorageError> {
        if let Some(newest) = self.newest()? {
            self.time_index.push(newest).context("write to", self.time_index.file().path())?;
        }

        self.offset_index.file().save(true).context("write to", self.offset_index.file().path())?;
        self.time_index.file().save(true).context("write to", self.time_index.file().path())?;
        self.txn_index.file().save(false).context("write to", self.txn_index.file().path())
    }

    /// Durably empties the offset index before the indexes are rebuilt. If the rebuild is interrupted by a crash, the
    /// empty index makes recovery scan the whole segment.
    pub(crate) fn clear_offset_index(&self) -> Result<(), StorageError> {
        self.offset_index.file().clear_durably().context("truncate", self.offset_index.file().path())
    }

    /// Makes the indexes durable.
    pub(crate) fn sync_indexes(&self) -> Result<(), StorageError> {
        self.offset_index.file().sync().context("flush", self.offset_index.file().path())?;
        self.time_index.file().sync().context("flush", self.time_index.file().path())?;
        self.txn_index.file().sync().context("flush", self.txn_index.file().path())
    }

    /// Like `sync_indexes`, but a full disk is fatal. The indexes of a sealed segment are already written, so a
    /// disk-full error here means that the fsync failed, and an fsync cannot be retried safely.
    pub(crate) fn sync_sealed_indexes(&self) -> Result<(), StorageError> {
        self.offset_index.file().sync().map_err(into_fatal).context("flush", self.offset_index.file().path())?;
        self.time_index.file().sync().map_err(into_fatal).context("flush", self.time_index.file().path())?;
        self.txn_index.file().sync().map_err(into_fatal).context("flush", self.txn_index.file().path())
    }

    /// Closes the index files.
    pub(crate) fn close_indexes(&self) {
        self.offset_index.file().close();
        self.time_index.file().close();
        self.txn_index.file().close();
    }
}
