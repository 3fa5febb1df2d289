//! Offset lookup by timestamp. Like a read, it uses only batches that it has verified (ADR 0019).

use std::cmp::Reverse;
use std::ops::Range;
use std::sync::Arc;

use ottla_collections::Order as _;
use ottla_protocol::ids::{LeaderEpoch, Offset, Timestamp};
use ottla_protocol::records::{BatchView, MAX_DECOMPRESSED_BYTES};
use ottla_storage_api::log::{LogSearch, OffsetQuery, StorageError, TimestampAndOffset};

use super::Log;
use crate::error::corrupt;
use crate::segment::{BatchCursor, BatchInfo, Boundary, Damage, Segment, Span, Verifier};

/// The size of a [`Span`]. A repeated lookup reads a few of them at most.
const SPAN_BYTES: u64 = 256 << 10;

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

/// The result of reading batches.
enum Reading {
    /// The record that was searched for.
    Match(TimestampAndOffset),
    /// Batches without that record.
    Passed(Span),
    /// The segment has no further batches.
    End,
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
        let mut candidates = Vec::new();
        for segment in &self.segments {
            if let Some(newest) = segment.newest()? {
                candidates.push((newest.timestamp, segment));
            }
        }
        candidates.order_by_key(|(upper_bound, _)| Reverse(*upper_bound));

        let mut best = None;
        for (upper_bound, segment) in candidates {
            if rank(&best) >= Some((upper_bound, Reverse(segment.base))) {
                break;
            }

            let mut found = self.first_in(segment, segment.floor_by_time(upper_bound)?, upper_bound)?;
            if found.is_none() {
                // The record with that timestamp is deleted, compacted away or damaged.
                found = self.newest_record_in(segment)?;
            }
            best = std::cmp::max_by_key(best, found, rank);
        }
        Ok(best)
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
        let mut from = from.max(self.start);
        loop {
            match self.next_span(segment, from, Some(timestamp))? {
                Reading::Match(found) => return Ok(Some(found)),
                Reading::Passed(span) => from = span.offsets.end,
                Reading::End => return Ok(None),
            }
        }
    }

    /// Returns the first of the log's records in `segment` that has their largest timestamp.
    fn newest_record_in(&self, segment: &Segment) -> Result<Found, StorageError> {
        let mut from = segment.base.max(self.start);
        let mut newest = Span { offsets: from..from, newest: None };
        while let Reading::Passed(span) = self.next_span(segment, from, None)? {
            from = span.offsets.end;
            if span.newest > newest.newest {
                newest = span;
            }
        }

        match newest.newest {
            Some(timestamp) if timestamp.get() >= 0 => self.first_in(segment, newest.offsets.start, timestamp),
            Some(_) | None => Ok(None),
        }
    }

    /// Advances from the offset `from` by one span, or to the first record whose timestamp is at least `target`.
    fn next_span(&self, segment: &Segment, from: Offset, target: Option<Timestamp>) -> Result<Reading, StorageError> {
        if let Some(damage) = self.skipped_damage(segment, from) {
            return Ok(Reading::Passed(Span { offsets: damage.offsets, newest: None }));
        }

        let Some(known) = segment.span_from(from) else {
            return self.read_span(segment, from..Offset::new(i64::MAX), target);
        };
        if from < known.offsets.start {
            return self.read_span(segment, from..known.offsets.start, target);
        }

        let has_match = target.is_some() && known.newest >= target;
        let has_deleted_records = known.offsets.start < self.start;
        if has_match || has_deleted_records {
            return self.read_span(segment, from..known.offsets.end, target);
        }
        Ok(Reading::Passed(known))
    }

    /// Like [`Self::next_span`], but always reads the batches, and only those at `offsets`.
    ///
    /// Fails at damaged or missing batches, which may contain the result, unless it may skip them.
    fn read_span(
        &self,
        segment: &Segment,
        offsets: Range<Offset>,
        target: Option<Timestamp>,
    ) -> Result<Reading, StorageError> {
        let truncations = segment.truncations();
        let (cursor, first) = segment.cursor_at(offsets.start)?;
        let Some(first) = first else {
            if cursor.is_at_end() || self.log.allows_gaps_in(segment.base) {
                return Ok(Reading::End);
            }
            return Err(segment.damaged(cursor.state.size_bytes, "the last batches of the segment are missing"));
        };

        let boundary = Boundary::new(first.position, cursor.previous_end);
        let mut verifier = Verifier::new(segment.file()?, self.log.expected(segment), boundary);
        // The result is usually before the next index entry.
        verifier.limit_read_ahead(first.position + u64::from(self.log.config().index_interval_bytes));

        let start = offsets.start.min(first.header.base_offset).max(self.start);
        let mut span = Span { offsets: start..offsets.start, newest: None };
        while span.offsets.end < offsets.end && verifier.boundary().position - first.position < SPAN_BYTES {
            let batch = match verifier.next_batch() {
                Ok(Some(batch)) => batch,
                Ok(None) if span.offsets.end == offsets.start => return Ok(Reading::End),
                Err(reason) if self.skipped_damage(segment, span.offsets.end).is_none() => {
                    return Err(segment.damaged(verifier.boundary().position, &reason));
                }
                Ok(None) | Err(_) => return Ok(Reading::Passed(span)),
            };
            if let Some(target) = target
                && let Some(found) = self.first_in_batch(segment, &cursor, &batch, target)?
            {
                return Ok(Reading::Match(found));
            }

            span.newest = span.newest.max(self.newest_in_batch(segment, &cursor, &batch)?);
            span.offsets.end = batch.header.next_offset();
        }

        segment.add_span(span.clone(), truncations);
        Ok(Reading::Passed(span))
    }

    fn skipped_damage(&self, segment: &Segment, offset: Offset) -> Option<Damage> {
        if self.skips_damage { segment.damage_at(offset) } else { None }
    }

    /// Returns the first of the log's records in `batch` whose timestamp is at least `target`.
    fn first_in_batch(
        &self,
        segment: &Segment,
        cursor: &BatchCursor<'_>,
        batch: &BatchInfo,
        target: Timestamp,
    ) -> Result<Found, StorageError> {
        if batch.header.record_count == 0 || batch.header.max_timestamp < target {
            return Ok(None);
        }

        let leader_epoch = batch.header.leader_epoch.unwrap_or(LeaderEpoch::new(0));
        let mut found = None;
        each_record(segment, cursor, batch, |offset, timestamp| {
            if found.is_none() && offset >= self.start && timestamp >= target {
                found = Some(TimestampAndOffset { offset, timestamp, leader_epoch });
            }
        })?;
        Ok(found)
    }

    /// Returns the largest timestamp of the log's records in `batch`.
    fn newest_in_batch(
        &self,
        segment: &Segment,
        cursor: &BatchCursor<'_>,
        batch: &BatchInfo,
    ) -> Result<Option<Timestamp>, StorageError> {
        if batch.header.record_count == 0 {
            return Ok(None);
        }
        if batch.header.base_offset >= self.start {
            return Ok(Some(batch.header.max_timestamp));
        }

        let mut newest = None;
        each_record(segment, cursor, batch, |offset, timestamp| {
            if offset >= self.start {
                newest = newest.max(Some(timestamp));
            }
        })?;
        Ok(newest)
    }
}

/// Orders the results of a lookup of the largest timestamp. The first record wins a tie.
fn rank(found: &Found) -> Option<(Timestamp, Reverse<Offset>)> {
    found.map(|found| (found.timestamp, Reverse(found.offset)))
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
