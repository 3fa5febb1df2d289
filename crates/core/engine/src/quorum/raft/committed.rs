//! Delivers committed batches to the rest of the node, in order and exactly once.
//!
//! A batch is buffered when it is appended or when it is read at startup, and normally stays buffered until it is
//! committed. The exception is a long log at startup: only its tail stays buffered, and the earlier batches are read
//! from disk again once they are committed.

use alloc::collections::VecDeque;
use alloc::vec::Vec;

use ottla_protocol::ids::Offset;
use ottla_protocol::messages::MetadataRecord;

use super::RaftEvent;
use super::batches::{Batch, Content};
use super::log::LOAD_BYTES;

/// Maximum size of the batches that stay buffered at startup, in bytes.
const MAX_BUFFERED_BYTES: u64 = 4 * LOAD_BYTES as u64;

/// The batches that have not been delivered yet.
///
/// Invariants: `buffered` is in offset order and has no gaps, `buffered_bytes` is its size, and at most one read is in
/// flight. While `next` lies before the first buffered batch, the batches in between come from disk.
#[derive(Debug, Default)]
pub(super) struct Committed {
    /// The first offset that has not been delivered.
    next: Offset,
    /// A contiguous tail of the log.
    buffered: VecDeque<Batch>,
    buffered_bytes: u64,
    is_loading: bool,
}

impl Committed {
    /// Clears the buffer and resumes delivery at `offset`, the end of a snapshot.
    pub(super) fn reset_to(&mut self, offset: Offset) {
        self.next = offset;
        self.buffered.clear();
        self.buffered_bytes = 0;
    }

    /// Returns the first offset that has not been delivered.
    pub(super) const fn next(&self) -> Offset {
        self.next
    }

    /// Buffers a batch read at startup, evicting the oldest batches beyond the size limit.
    pub(super) fn on_read(&mut self, batch: Batch) {
        self.on_appended(batch);
        while self.buffered_bytes > MAX_BUFFERED_BYTES && self.buffered.len() > 1 {
            let dropped = self.buffered.pop_front();
            self.buffered_bytes -= dropped.map_or(0, |batch| batch.size_bytes.into());
        }
    }

    /// Buffers a batch that is being appended to the log.
    pub(super) fn on_appended(&mut self, batch: Batch) {
        // Skip a batch that was already delivered from memory. A follower may refetch such batches after a disk-full
        // error.
        if batch.end_offset <= self.next {
            return;
        }
        self.buffered_bytes += u64::from(batch.size_bytes);
        self.buffered.push_back(batch);
    }

    /// Drops the buffered batches at or after `offset`.
    pub(super) fn truncate(&mut self, offset: Offset) {
        let retained = self.buffered.partition_point(|batch| batch.base_offset < offset);
        for batch in self.buffered.drain(retained..) {
            self.buffered_bytes -= u64::from(batch.size_bytes);
        }
    }

    /// Returns the buffered metadata records, in log order.
    pub(super) fn uncommitted(&self) -> impl Iterator<Item = &MetadataRecord> {
        self.buffered.iter().flat_map(|batch| &batch.entries).filter_map(|entry| match &entry.content {
            Content::Record(record) => Some(record),
            Content::Control(_) => None,
        })
    }

    /// Delivers the buffered batches below the high watermark. If the next batch is not buffered and no read is in
    /// flight, returns the offset to read from.
    pub(super) fn deliver(&mut self, high_watermark: Offset, events: &mut VecDeque<RaftEvent>) -> Option<Offset> {
        while self.next < high_watermark {
            let Some(front) = self.buffered.front().filter(|batch| batch.base_offset <= self.next) else {
                return self.begin_load();
            };
            if front.end_offset > high_watermark {
                break;
            }

            let batch = self.buffered.pop_front().expect("the buffer has a first batch");
            self.buffered_bytes -= u64::from(batch.size_bytes);
            self.emit(batch, events);
        }

        None
    }

    /// Returns the offset to read from, unless a read is already in flight.
    const fn begin_load(&mut self) -> Option<Offset> {
        if self.is_loading {
            return None;
        }

        self.is_loading = true;
        Some(self.next)
    }

    /// Delivers the committed batches among those read from disk.
    pub(super) fn on_loaded(&mut self, batches: Vec<Batch>, high_watermark: Offset, events: &mut VecDeque<RaftEvent>) {
        self.is_loading = false;

        let buffered_from = self.buffered.front().map(|batch| batch.base_offset);

        // A snapshot may have superseded some of these batches during the read.
        let delivered = self.next;
        for batch in batches.into_iter().filter(|batch| batch.end_offset > delivered) {
            let is_buffered = buffered_from.is_some_and(|from| batch.base_offset >= from);
            if is_buffered || batch.end_offset > high_watermark {
                return;
            }
            self.emit(batch, events);
        }
    }

    fn emit(&mut self, mut batch: Batch, events: &mut VecDeque<RaftEvent>) {
        // A snapshot may end within a batch, so drop the entries that the snapshot already covers.
        let delivered = self.next;
        batch.entries.retain(|entry| entry.offset >= delivered);
        self.next = batch.end_offset;
        events.push_back(RaftEvent::Committed(batch));
    }
}
