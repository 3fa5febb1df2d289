//! Offset lookup by timestamp. Like a read, it uses only batches that it has verified (ADR 0019).

use std::sync::Arc;

use ottla_protocol::ids::{LeaderEpoch, Offset, Timestamp};
use ottla_protocol::log::{LogSearch, OffsetQuery, StorageError, TimestampAndOffset};
use ottla_protocol::records::{BatchView, MAX_DECOMPRESSED_BYTES};

use super::Log;
use crate::error::corrupt;
use crate::segment::{BatchCursor, BatchInfo, Boundary, Damage, Segment, Verifier};

type Found = Option<TimestampAndOffset>;

/// One attempt at a lookup.
struct Search<'a> {
    log: &'a Log,
    /// The log start offset.
    start: Offset,
    /// The segments from `start` on.
    segments: Vec<Arc<Segment>>,
    skips_damage: bool,
}

impl Log {
    pub(crate) fn find_offset(&self, job: &LogSearch) -> Result<Found, StorageError> {
        let found = self.with_segments(|| {
            let (offsets, segments) = self.offsets_and_segments_from(|offsets| offsets.start);
            let search = Search { log: self, start: offsets.start, segments, skips_damage: job.skips_damage };
            let (found, searched_end) = match job.query {
                OffsetQuery::AtOrAfter(timestamp) => {
                    let found = search.first_at_or_after(timestamp)?;
                    (found, found.map_or(offsets.end, |found| found.offset).min(job.upper))
                }
                OffsetQuery::MaxTimestamp => (search.first_with_max_timestamp()?, offsets.end),
            };
            search.check_not_damaged_below(searched_end)?;
            Ok(found)
        })?;
        Ok(found.filter(|found| found.offset < job.upper))
    }
}

impl Search<'_> {
    fn first_at_or_after(&self, timestamp: Timestamp) -> Result<Found, StorageError> {
        for segment in &self.segments {
            if segment.newest()?.is_none_or(|newest| newest.timestamp < timestamp) {
                continue;
            }
            // Start at the time index entry, because all earlier batches are older than `timestamp`.
            if let Some(found) = self.first_in(segment, segment.floor_by_time(timestamp)?, timestamp)? {
                return Ok(Some(found));
            }
        }
        Ok(None)
    }

    fn first_with_max_timestamp(&self) -> Result<Found, StorageError> {
        let by_index = |segment: &Segment| {
            if segment.base < self.start {
                return self.newest_record_in(segment);
            }
            Ok(segment.newest()?.map(|entry| entry.timestamp))
        };
        let Some((segment, timestamp)) = self.newest_segment(by_index)? else { return Ok(None) };
        if let Some(found) = self.first_in(segment, segment.floor_by_time(timestamp)?, timestamp)? {
            return Ok(Some(found));
        }
        // The timestamp is an estimate, or belongs to a batch that is damaged or that compaction has emptied.
        let Some((segment, timestamp)) = self.newest_segment(|it| self.newest_record_in(it))? else { return Ok(None) };
        self.first_in(segment, self.start, timestamp)
    }

    /// Returns the first segment for which `timestamp_of` is largest, and that timestamp.
    fn newest_segment(
        &self,
        timestamp_of: impl Fn(&Segment) -> Result<Option<Timestamp>, StorageError>,
    ) -> Result<Option<(&Segment, Timestamp)>, StorageError> {
        let mut newest = None;
        for segment in &self.segments {
            if let Some(timestamp) = timestamp_of(segment)?
                && newest.is_none_or(|(_, newest)| timestamp > newest)
            {
                newest = Some((segment.as_ref(), timestamp));
            }
        }
        Ok(newest)
    }

    /// Fails if the search may have passed over damaged batches below `end`. Their timestamps are unknown, and an index
    /// that was rebuilt around them leaves them out.
    fn check_not_damaged_below(&self, end: Offset) -> Result<(), StorageError> {
        let is_passed = |damage: &&Damage| damage.offsets.start < end && self.start < damage.offsets.end;
        for segment in self.segments.iter().take_while(|segment| segment.base < end) {
            if !segment.trust().is_searchable() {
                return Err(corrupt("search", segment.path().display(), "it has to be scanned for damage first"));
            }
            if !self.skips_damage
                && let Some(damage) = segment.health().damage.iter().find(is_passed)
            {
                return Err(segment.damaged(damage.bytes.start, &damage.reason));
            }
        }
        Ok(())
    }

    /// Returns the first record of the log in `segment` whose timestamp is at least `timestamp`. The scan starts at the
    /// batch that contains `from`.
    fn first_in(&self, segment: &Segment, from: Offset, timestamp: Timestamp) -> Result<Found, StorageError> {
        let mut result = None;
        self.visit_batches(segment, from, |cursor, found| {
            if found.header.max_timestamp >= timestamp {
                each_record(segment, cursor, found, |offset, at| {
                    if result.is_none() && offset >= self.start && at >= timestamp {
                        let leader_epoch = found.header.leader_epoch.unwrap_or(LeaderEpoch::new(0));
                        result = Some(TimestampAndOffset { offset, timestamp: at, leader_epoch });
                    }
                })?;
            }
            Ok(result.is_none())
        })?;
        Ok(result)
    }

    /// Returns the largest timestamp of the log's records in `segment`.
    fn newest_record_in(&self, segment: &Segment) -> Result<Option<Timestamp>, StorageError> {
        let mut newest: Option<Timestamp> = None;
        self.visit_batches(segment, self.start, |cursor, found| {
            if found.header.base_offset >= self.start {
                newest = newest.max(Some(found.header.max_timestamp));
            } else {
                each_record(segment, cursor, found, |offset, at| {
                    newest = if offset >= self.start { newest.max(Some(at)) } else { newest };
                })?;
            }
            Ok(true)
        })?;
        Ok(newest.filter(|newest| newest.get() >= 0))
    }

    /// Visits the log's batches in `segment` that have records, from the offset `from` until `visit` returns `false`.
    ///
    /// Fails at damaged or missing batches, which may contain the result, unless it may skip them.
    fn visit_batches(
        &self,
        segment: &Segment,
        from: Offset,
        mut visit: impl FnMut(&BatchCursor<'_>, &BatchInfo) -> Result<bool, StorageError>,
    ) -> Result<(), StorageError> {
        let skipped_at = |offset| if self.skips_damage { segment.damage_at(offset) } else { None };
        let mut from = from.max(self.start).max(segment.base);
        loop {
            while let Some(damage) = skipped_at(from) {
                from = damage.offsets.end;
            }
            let (cursor, first) = segment.cursor_at(from)?;
            let Some(first) = first else {
                if cursor.is_at_end() || self.log.allows_gaps_in(segment.base) {
                    return Ok(());
                }
                return Err(segment.damaged(cursor.state.size_bytes, "the last batches of the segment are missing"));
            };
            let start = Boundary::new(first.position, cursor.previous_end);
            let mut verifier = Verifier::new(segment.file()?, self.log.expected(segment), start);
            // The result is usually before the next index entry.
            verifier.limit_read_ahead(self.log.config().index_interval_bytes.into());
            let reason = loop {
                match verifier.next_batch() {
                    Ok(Some(batch)) if batch.header.record_count == 0 || visit(&cursor, &batch)? => {}
                    Ok(_) => return Ok(()),
                    Err(reason) => break reason,
                }
            };
            let at = verifier.boundary();
            match skipped_at(at.next_offset) {
                Some(damage) if damage.offsets.end > from => from = damage.offsets.end,
                Some(_) | None => return Err(segment.damaged(at.position, &reason)),
            }
        }
    }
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
