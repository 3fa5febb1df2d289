//! Compares a segment's offset index and time index with its batches. Neither index has a checksum.

use std::iter::Peekable;
use std::vec::IntoIter;

use ottla_protocol::ids::{Offset, Timestamp};

use crate::index::TimeEntry;
use crate::segment::{BatchInfo, Segment};

/// Apache Kafka may write only one index entry for an append, which by default has at most this size.
const MAX_APPEND_BYTES: u64 = 1 << 20;

/// The state of a comparison, which must see the segment's batches in order.
#[derive(Debug)]
pub(super) struct IndexCheck {
    offsets: Peekable<IntoIter<(Offset, u64)>>,
    times: Peekable<IntoIter<TimeEntry>>,
    /// The largest timestamp of the batches so far.
    newest: Timestamp,
    /// The timestamp of the last time index entry so far.
    newest_indexed: Timestamp,
    /// The distance from the last offset index entry to the last batch, in bytes.
    unindexed_bytes: u64,
    indexed_position: u64,
    /// The largest distance between two offset index entries, in bytes.
    max_distance: Option<u64>,
    /// Whether the indexes have matched so far.
    pub(super) is_valid: bool,
    /// Whether the offset index ends early. It may have been truncated, or `index.interval.bytes` may have changed.
    pub(super) is_sparse: bool,
}

impl IndexCheck {
    /// Reads the indexes. Call it before the segment's size is read, so that every entry refers to a scanned batch.
    pub(super) fn new(segment: &Segment) -> Self {
        let entries = segment.offset_index.entries().ok().zip(segment.time_index.entries().ok());
        let is_valid = entries.as_ref().is_some_and(|(offsets, _)| offsets.is_sorted_by(|a, b| a.0 < b.0));
        let (offsets, times) = entries.unwrap_or_default();
        Self {
            offsets: offsets.into_iter().peekable(),
            times: times.into_iter().peekable(),
            newest: Timestamp::new(-1),
            newest_indexed: Timestamp::new(-1),
            unindexed_bytes: 0,
            indexed_position: 0,
            max_distance: None,
            is_valid,
            is_sparse: false,
        }
    }

    /// Checks the entries that refer to the next batch. Apache Kafka may index a position under the offset of a later
    /// batch of the same append.
    pub(super) fn observe(&mut self, batch: &BatchInfo) {
        while let Some((offset, position)) = self.offsets.next_if(|(_, position)| *position < batch.end()) {
            self.is_valid &= position == batch.position && offset >= batch.header.base_offset;
            self.max_distance = self.max_distance.max(Some(batch.position - self.indexed_position));
            self.indexed_position = batch.position;
        }

        self.unindexed_bytes = batch.position - self.indexed_position;
        self.newest = self.newest.max(batch.header.max_timestamp);

        while let Some(entry) = self.times.next_if(|entry| entry.offset < batch.header.next_offset()) {
            self.is_valid &= entry.timestamp == self.newest && entry.offset >= batch.header.base_offset;
            self.newest_indexed = entry.timestamp;
        }
    }

    /// Checks, after the last batch, that no entry is left over and that the indexes of a sealed segment are complete.
    pub(super) fn finish(&mut self, is_sealed: bool, index_interval_bytes: u32) {
        self.is_valid &= self.offsets.peek().is_none() && self.times.peek().is_none();

        // Apache Kafka measures the distance to the next entry from zero after a restart, so allow for more.
        let usual_distance = self.max_distance.unwrap_or(MAX_APPEND_BYTES);
        if is_sealed {
            self.is_valid &= self.newest_indexed == self.newest;
            self.is_sparse = self.unindexed_bytes > 2 * (u64::from(index_interval_bytes) + usual_distance);
        }
    }
}
