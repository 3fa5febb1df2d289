//! Time index lookups that are verified against the batches.
//!
//! The time index has no checksum. If a truncated or zeroed index were trusted, retention could delete recent data and
//! lookups could skip matching records.

use ottla_protocol::ids::{Offset, Timestamp};
use ottla_protocol::records::BatchHeader;
use ottla_storage_api::log::{StorageError, StorageErrorKind};

use super::{BatchCursor, BatchInfo, Segment, TrustEvent};
use crate::index::TimeEntry;

/// A segment's largest timestamp.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Newest {
    /// It is read from the time index when it is first needed.
    Unread,
    /// No record has a timestamp.
    Absent,
    /// The timestamp, and the last offset of the first batch with it.
    At(TimeEntry),
}

impl Newest {
    pub(super) const fn entry(self) -> Option<TimeEntry> {
        match self {
            Self::Unread | Self::Absent => None,
            Self::At(entry) => Some(entry),
        }
    }
}

impl Segment {
    /// Returns the largest timestamp and the last offset of the first batch with that timestamp, or `None` if no record
    /// has a timestamp.
    pub(crate) fn newest(&self) -> Result<Option<TimeEntry>, StorageError> {
        loop {
            let truncations = self.truncations();
            let state = self.state();
            if state.newest != Newest::Unread {
                return Ok(state.newest.entry());
            }

            let (newest, is_estimated) = self.find_newest()?;
            let mut state = self.state.lock();
            // A scan that overlaps a truncation mistakes the removed batches for damage.
            if state.newest == Newest::Unread && self.truncations() == truncations {
                state.newest = newest.map_or(Newest::Absent, Newest::At);
                if is_estimated && self.is_suspect() {
                    self.update_trust(TrustEvent::TimestampEstimated);
                }
            }
        }
    }

    /// Returns the offset at which to start scanning for the first record at or after `target`.
    pub(crate) fn floor_by_time(&self, target: Timestamp) -> Result<Offset, StorageError> {
        let floor = match self.newest()? {
            // The index of the active segment may not have this entry yet.
            Some(newest) if newest.timestamp == target => Some(newest),
            Some(_) | None => self.check_read(self.time_index.floor(target), self.time_index.file().path())?,
        };

        match floor {
            Some(entry) if self.cursor_after(&entry)?.is_some() => Ok(entry.offset),
            Some(_) | None => Ok(self.base),
        }
    }

    /// Returns the largest timestamp that the time index has for the records up to `offset`. It is not verified, so
    /// nothing may be deleted because of it.
    pub(crate) fn newest_indexed_up_to(&self, offset: Offset) -> Result<Option<Timestamp>, StorageError> {
        let entry = self.check_read(self.time_index.floor_by_offset(offset), self.time_index.file().path())?;
        Ok(entry.map(|entry| entry.timestamp))
    }

    /// Finds the largest timestamp from the last time index entry and the batches after it. Usually there are no such
    /// batches. Scans the whole segment if the entry matches no batch. Also returns whether the result is an estimate.
    fn find_newest(&self) -> Result<(Option<TimeEntry>, bool), StorageError> {
        let last = self.check_read(self.time_index.last(), self.time_index.file().path())?;
        let verified = match &last {
            Some(last) => self.cursor_after(last)?,
            None => None,
        };
        let (mut cursor, mut newest) = match verified {
            Some(cursor) => (cursor, last),
            None => (self.cursor()?, None),
        };
        // The file may end before the segment's end offset without any damage, if Apache Kafka has compacted it.
        let has_unread_batches = loop {
            match cursor.next_batch() {
                Ok(Some(found)) => newest = later(newest, time_entry(&found.header)),
                Ok(None) => break false,
                Err(error) if error.kind == StorageErrorKind::Corrupt => break true,
                Err(error) => return Err(error),
            }
        };

        let offset = Offset::new(cursor.state.next_offset.get() - 1);
        if has_unread_batches {
            // The timestamps of the corrupt batches are unknown. Overestimating them is safe, so use the file's
            // modification time.
            newest = later(newest, TimeEntry { timestamp: self.modified()?, offset });
            // That is no bound for the intact batches after them, because a producer's clock can be ahead.
            while let Some(found) = cursor.next_readable()? {
                newest = later(newest, time_entry(&found.header));
            }
        }
        if let Some(TimeEntry { timestamp, .. }) = last
            && newest.map_or(timestamp.get() > 0, |newest| newest.timestamp < timestamp)
        {
            // Either the entry is damaged or its batch is, and only a scan of the segment can tell which.
            if self.health().damage.is_empty() {
                self.suspect_anywhere();
            }
            return Ok((Some(TimeEntry { timestamp, offset }), true));
        }
        Ok((newest, has_unread_batches))
    }

    /// Returns a cursor positioned after the batch that a time index entry refers to, or `None` if no batch matches the
    /// entry.
    fn cursor_after(&self, entry: &TimeEntry) -> Result<Option<BatchCursor<'_>>, StorageError> {
        match self.cursor_at(entry.offset) {
            Ok((cursor, Some(BatchInfo { header, .. })))
                if header.base_offset <= entry.offset && header.max_timestamp == entry.timestamp =>
            {
                Ok(Some(cursor))
            }
            Err(error) if error.kind != StorageErrorKind::Corrupt => Err(error),
            Ok(_) | Err(_) => Ok(None),
        }
    }
}

fn time_entry(header: &BatchHeader) -> TimeEntry {
    TimeEntry { timestamp: header.max_timestamp, offset: header.last_offset() }
}

/// Returns the entry with the larger timestamp, or the first entry on a tie.
fn later(newest: Option<TimeEntry>, other: TimeEntry) -> Option<TimeEntry> {
    let is_later = other.timestamp.get() >= 0 && newest.is_none_or(|newest| newest.timestamp < other.timestamp);
    if is_later { Some(other) } else { newest }
}
