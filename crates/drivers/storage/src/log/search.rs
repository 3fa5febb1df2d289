//! Offset lookup by timestamp.

use std::ops::Range;
use std::sync::Arc;

use ottla_protocol::ids::{LeaderEpoch, Offset, Timestamp};
use ottla_protocol::log::{LogSearch, OffsetQuery, StorageError, TimestampAndOffset};
use ottla_protocol::records::{BatchView, MAX_DECOMPRESSED_BYTES};

use super::{Log, LogOffsets};
use crate::error::corrupt;
use crate::segment::{BatchCursor, BatchInfo, Damage, Segment};

impl Log {
    pub(crate) fn find_offset(&self, search: &LogSearch) -> Result<Option<TimestampAndOffset>, StorageError> {
        let found = self.with_segments(|| {
            // Take the segments first, because a repair may replace them during the search.
            let (LogOffsets { start, end, .. }, segments) = self.offsets_and_segments_from(|offsets| offsets.start);
            let (found, searched_end) = match search.query {
                OffsetQuery::AtOrAfter(timestamp) => {
                    let found = self.first_at_or_after(timestamp)?;
                    (found, found.map_or(end, |found| found.offset).min(search.upper))
                }
                OffsetQuery::MaxTimestamp => (self.first_with_max_timestamp()?, end),
            };
            for segment in &segments {
                check_not_damaged(segment, &(start..searched_end), search.skips_damage)?;
            }
            Ok(found)
        })?;
        Ok(found.filter(|found| found.offset < search.upper))
    }

    fn first_at_or_after(&self, timestamp: Timestamp) -> Result<Option<TimestampAndOffset>, StorageError> {
        let (LogOffsets { start, .. }, segments) = self.offsets_and_segments_from(|offsets| offsets.start);
        for segment in segments {
            if segment.newest()?.is_none_or(|newest| newest.timestamp < timestamp) {
                continue;
            }
            // Start at the time index entry, because all earlier batches are older than `timestamp`.
            let from = segment.floor_by_time(timestamp)?.max(start);
            if let Some(found) = first_in(&segment, self.allows_gaps(), (from, start), timestamp)? {
                return Ok(Some(found));
            }
        }
        Ok(None)
    }

    fn first_with_max_timestamp(&self) -> Result<Option<TimestampAndOffset>, StorageError> {
        let (LogOffsets { start, .. }, segments) = self.offsets_and_segments_from(|offsets| offsets.start);
        let mut newest: Option<(Arc<Segment>, Timestamp)> = None;
        for segment in segments {
            let candidate = if segment.base < start {
                newest_from(&segment, self.allows_gaps(), start)?
            } else {
                segment.newest()?.map(|entry| entry.timestamp)
            };
            if let Some(timestamp) = candidate
                && newest.as_ref().is_none_or(|(_, newest)| timestamp > *newest)
            {
                newest = Some((segment, timestamp));
            }
        }
        let Some((segment, timestamp)) = newest else { return Ok(None) };
        let from = segment.floor_by_time(timestamp)?.max(start);
        let found = first_in(&segment, self.allows_gaps(), (from, start), timestamp)?;
        if found.is_some() || !self.allows_gaps() { Ok(found) } else { self.first_with_max_record_timestamp(start) }
    }

    /// Finds the first record with the largest timestamp by scanning the non-empty batches. This is the fallback for
    /// compacted logs, where the largest timestamp in the batch headers may belong to an empty batch whose records were
    /// removed.
    fn first_with_max_record_timestamp(&self, start: Offset) -> Result<Option<TimestampAndOffset>, StorageError> {
        let mut newest: Option<(Arc<Segment>, Timestamp)> = None;
        for segment in self.segments_from(start) {
            if let Some(timestamp) = newest_from(&segment, true, start)?
                && newest.as_ref().is_none_or(|(_, newest)| timestamp > *newest)
            {
                newest = Some((segment, timestamp));
            }
        }
        newest.map_or(Ok(None), |(segment, timestamp)| first_in(&segment, true, (start, start), timestamp))
    }
}

/// Fails if a segment may have damaged batches within the offsets that a search has passed over. Their timestamps are
/// unknown, and an index that was rebuilt around them leaves them out.
fn check_not_damaged(segment: &Segment, searched: &Range<Offset>, skips_damage: bool) -> Result<(), StorageError> {
    if segment.base >= searched.end {
        return Ok(());
    }
    let health = segment.health();
    if health.is_suspect && health.is_newest_estimated {
        return Err(corrupt("search", segment.path().display(), "the segment has to be scanned for damage first"));
    }
    if health.is_marked && health.damage.is_empty() {
        return Err(corrupt("search", segment.path().display(), "the indexes have to be rebuilt first"));
    }
    let overlaps = |damage: &&Damage| damage.offsets.start < searched.end && searched.start < damage.offsets.end;
    match health.damage.iter().find(overlaps) {
        Some(damage) if !skips_damage => Err(segment.damaged(damage.bytes.start, &damage.reason)),
        Some(_) | None => Ok(()),
    }
}

/// Returns the first record at or above offset `start` whose timestamp is at least `timestamp`. The scan starts at the
/// batch that contains `from`.
fn first_in(
    segment: &Segment,
    allows_gaps: bool,
    (from, start): (Offset, Offset),
    timestamp: Timestamp,
) -> Result<Option<TimestampAndOffset>, StorageError> {
    let mut result = None;
    visit_batches(segment, allows_gaps, from, |cursor, found| {
        if found.header.record_count == 0 {
            return Ok(true);
        }
        // Skip batches whose largest timestamp is too old.
        if found.header.max_timestamp >= timestamp {
            each_record(segment, cursor, found, |offset, at| {
                if result.is_none() && offset >= start && at >= timestamp {
                    let leader_epoch = found.header.leader_epoch.unwrap_or(LeaderEpoch::new(0));
                    result = Some(TimestampAndOffset { offset, timestamp: at, leader_epoch });
                }
            })?;
        }
        Ok(result.is_none())
    })?;
    Ok(result)
}

/// Returns the largest timestamp of the segment's records at or above `start`.
fn newest_from(segment: &Segment, allows_gaps: bool, start: Offset) -> Result<Option<Timestamp>, StorageError> {
    let mut newest: Option<Timestamp> = None;
    visit_batches(segment, allows_gaps, start, |cursor, found| {
        if found.header.record_count == 0 {
            return Ok(true);
        }
        if found.header.base_offset >= start {
            newest = newest.max(Some(found.header.max_timestamp));
        } else {
            each_record(segment, cursor, found, |offset, at| {
                newest = if offset >= start { newest.max(Some(at)) } else { newest };
            })?;
        }
        Ok(true)
    })?;
    Ok(newest.filter(|newest| newest.get() >= 0))
}

/// Visits the batches, starting with the one that contains `from`, until `visit` returns `false`.
///
/// Fails if the batches end before the segment's end offset, because the missing batches may contain the search result.
fn visit_batches(
    segment: &Segment,
    allows_gaps: bool,
    from: Offset,
    mut visit: impl FnMut(&BatchCursor<'_>, &BatchInfo) -> Result<bool, StorageError>,
) -> Result<(), StorageError> {
    let (mut cursor, mut next) = segment.cursor_at(from)?;
    while let Some(found) = next {
        cursor.check_crc(&found)?;
        if !visit(&cursor, &found)? {
            return Ok(());
        }
        next = cursor.next_batch()?;
    }
    if cursor.is_at_end() || allows_gaps {
        return Ok(());
    }
    Err(segment.damaged(cursor.state.size_bytes, "the last batches of the segment are missing"))
}

/// Visits the offset and the timestamp of each record of a batch.
fn each_record(
    segment: &Segment,
    cursor: &BatchCursor<'_>,
    found: &BatchInfo,
    visit: impl FnMut(Offset, Timestamp),
) -> Result<(), StorageError> {
    let corrupt_error = |reason: String| segment.damaged(found.position, &reason);
    let batch = cursor.load(found)?;
    let view = BatchView::parse(&batch).map_err(|e| corrupt_error(e.to_string()))?;
    view.for_each_timestamp(MAX_DECOMPRESSED_BYTES, visit).map_err(corrupt_error)
}
