//! Predicts when retention deletes a record (ADR 0050).
//!
//! The remote segments and then the local ones form one sequence, from which retention deletes the oldest first. So a
//! segment goes once it has reached a limit itself, and all earlier ones are gone. A sealed segment's size and largest
//! timestamp are in memory, so this takes no I/O after the first time.

use std::ops::Range;
use std::sync::Arc;

use ottla_extension::forecast::{BytesBelow, Deletion, Forecast, SizeLimit, TimeLimit, WaitsFor};
use ottla_protocol::ids::{Offset, Timestamp};
use ottla_storage_api::log::{
    AgeBasis, ForecastQuery, LogConfig, RemoteExtent, StorageError, bytes_until_excess, retained_until,
};

use super::Log;
use super::append::is_late;
use crate::segment::Segment;

/// A segment in either tier.
struct Part<'a> {
    offsets: Range<Offset>,
    size_bytes: u64,
    place: Place<'a>,
}

#[derive(Clone, Copy)]
enum Place<'a> {
    Remote(&'a RemoteExtent),
    Sealed(&'a Segment),
    Active(&'a Segment),
}

/// A part, and what its deletion depends on.
struct Entry<'a> {
    part: Part<'a>,
    /// The size of all later parts.
    later_bytes: u64,
    /// When all earlier parts are gone.
    not_before: Timestamp,
}

/// The deletions of one log.
struct Schedule<'a> {
    log: &'a Log,
    config: &'a LogConfig,
    query: &'a ForecastQuery,
    /// Oldest first, up to the last offset of the query.
    entries: Vec<Entry<'a>>,
    /// The end of each entry that has reached a limit, with the size of all entries up to there.
    expired: Vec<(Offset, u64)>,
}

impl Log {
    /// Returns one forecast per offset of the query, as if retention waited for no group.
    pub(crate) fn forecast(&self, query: &ForecastQuery) -> Result<Vec<Forecast>, StorageError> {
        self.with_segments(|| {
            let config = self.config();
            let (bounds, segments) = self.offsets_and_segments_from(|_| Offset::ZERO);
            let local = local_parts(&segments, bounds.end);

            let uploaded = query.remote.iter().take_while(|extent| extent.offsets.end <= query.uploaded_end);
            let retained_from = bounds.start.max(query.uploaded_end);
            let retained = local.clone().filter(|part| part.offsets.end > retained_from.max(part.offsets.start));
            let schedule = Schedule::new(self, &config, query, uploaded.map(Part::remote).chain(retained).collect())?;

            let mut forecasts = Vec::new();
            for offset in &query.offsets {
                let offset = bounds.start.max(*offset);
                let deletion = schedule.deletion_of(offset)?;
                let bytes_below =
                    if query.counts_bytes { Some(bytes_below(offset, local.clone(), &query.remote)?) } else { None };
                let expired_bytes = schedule.expired_bytes(offset);
                forecasts.push(Forecast {
                    now: query.now,
                    deletion,
                    waits_for: WaitsFor::NoGroup,
                    max_idle_ms: None,
                    bytes_below,
                    expired_bytes,
                });
            }
            Ok(forecasts)
        })
    }
}

impl<'a> Schedule<'a> {
    fn new(
        log: &'a Log,
        config: &'a LogConfig,
        query: &'a ForecastQuery,
        parts: Vec<Part<'a>>,
    ) -> Result<Self, StorageError> {
        let mut schedule = Self { log, config, query, entries: Vec::new(), expired: Vec::new() };
        let has_limit = config.retention_ms.is_some() || config.retention_bytes.is_some();
        if !config.cleanup_policy.delete || !has_limit {
            return Ok(schedule);
        }

        let last_offset = query.offsets.iter().copied().max().unwrap_or_default();
        let mut later_bytes: u64 = parts.iter().map(|part| part.size_bytes).sum();
        let mut not_before = Timestamp::new(i64::MIN);
        for part in parts {
            later_bytes -= part.size_bytes;
            let end = part.offsets.end;
            let entry = Entry { part, later_bytes, not_before };
            let deletion = schedule.deletion(&entry, entry.part.offsets.start, None)?;
            not_before = not_before.max(deletion.time().unwrap_or(not_before));

            if deletion.time().is_some_and(|time| time <= query.now) {
                schedule.expired.push((end, schedule.expired_bytes(end) + entry.part.size_bytes));
            }

            schedule.entries.push(entry);
            if end > last_offset {
                break;
            }
        }

        Ok(schedule)
    }

    fn expired_bytes(&self, below: Offset) -> u64 {
        let (earlier, _) = self.expired.split_at(self.expired.partition_point(|(end, _)| *end <= below));
        earlier.last().map_or(0, |(_, size_bytes)| *size_bytes)
    }

    fn deletion_of(&self, offset: Offset) -> Result<Option<Deletion>, StorageError> {
        let index = self.entries.partition_point(|entry| entry.part.offsets.end <= offset);
        let Some(entry) = self.entries.get(index) else { return Ok(None) };

        let counted_from = match entry.part.place {
            Place::Remote(_) => None,
            Place::Sealed(segment) | Place::Active(segment) => self.log.counted_from_within(segment, offset)?,
        };
        self.deletion(entry, offset, counted_from).map(Some)
    }

    /// `counted_from` is the time from which `retention.ms` counts for the record, if that can go before its segment.
    fn deletion(
        &self,
        entry: &Entry<'_>,
        offset: Offset,
        counted_from: Option<Timestamp>,
    ) -> Result<Deletion, StorageError> {
        let open_until = self.open_until(&entry.part)?;
        let by_size = self.config.retention_bytes.map(|bytes| self.size_limit(entry, offset, open_until, bytes));
        let mut deletion = Deletion { end_offset: entry.part.offsets.end, by_time: None, by_size };
        let Some(retention_ms) = self.config.retention_ms else { return Ok(deletion) };

        let newest = entry.part.ages_from(self.config, self.query.now)?;
        let first = counted_from.map_or(newest, |counted_from| counted_from.min(newest));
        let last = counted_from.or(open_until).map_or(first, |bound| bound.max(first));

        let deleted_at = |timestamp| retained_until(timestamp, retention_ms).max(entry.not_before);
        let is_unbounded = self.config.cleanup_policy.compact
            || (counted_from.is_some() && self.config.age_basis == AgeBasis::Arrival);
        let latest = (!is_unbounded).then(|| deleted_at(last));
        deletion.by_time = Some(TimeLimit { earliest: deleted_at(first), latest, retention_ms });
        Ok(deletion)
    }

    /// Returns until when a part takes new records, or `None` if the next one goes to another segment.
    fn open_until(&self, part: &Part<'_>) -> Result<Option<Timestamp>, StorageError> {
        let Place::Active(segment) = part.place else { return Ok(None) };
        let created_at = segment.state().created_at;
        let counts = |first: &Timestamp| {
            first.get() >= 0 && !created_at.is_some_and(|created_at| is_late(*first, created_at, self.config))
        };
        let opened = segment.first_timestamp()?.filter(counts).or(created_at).unwrap_or(self.query.now);

        let rolls_at = Timestamp::new(opened.get().saturating_add(self.config.segment_ms));
        Ok((rolls_at >= self.query.now).then_some(rolls_at))
    }

    fn size_limit(
        &self,
        Entry { part, later_bytes, .. }: &Entry<'_>,
        offset: Offset,
        open_until: Option<Timestamp>,
        retention_bytes: u64,
    ) -> SizeLimit {
        let mut remaining_bytes = bytes_until_excess(part.size_bytes, *later_bytes, retention_bytes);
        if remaining_bytes > 0
            && let Some(open_until) = open_until
        {
            remaining_bytes = remaining_bytes.saturating_add(self.bytes_until_roll(part, open_until));
        }

        let in_ms = match remaining_bytes {
            0 => Some(0),
            bytes => bytes.saturating_mul(1000).checked_div(self.query.written_bytes_per_second),
        };
        let expected = in_ms.map(|ms| Timestamp::new(self.query.now.get().saturating_add_unsigned(ms)));

        let written_bytes = later_bytes + part.size_bytes - share_below(offset, &part.offsets, part.size_bytes);
        SizeLimit { remaining_bytes, written_bytes, expected }
    }

    /// Returns how much more the active segment takes before it is full or too old.
    fn bytes_until_roll(&self, active: &Part<'_>, open_until: Timestamp) -> u64 {
        let free_bytes = u64::from(self.config.segment_bytes).saturating_sub(active.size_bytes);
        let open_ms = open_until.get().abs_diff(self.query.now.get());
        match self.query.written_bytes_per_second {
            0 => free_bytes,
            rate => free_bytes.min(rate.saturating_mul(open_ms) / 1000),
        }
    }
}

impl<'a> Part<'a> {
    fn remote(extent: &'a RemoteExtent) -> Self {
        Self { offsets: extent.offsets.clone(), size_bytes: extent.size_bytes, place: Place::Remote(extent) }
    }

    fn ages_from(&self, config: &LogConfig, now: Timestamp) -> Result<Timestamp, StorageError> {
        match self.place {
            Place::Remote(extent) => Ok(extent.ages_from),
            Place::Sealed(segment) | Place::Active(segment) => segment.ages_from(config.age_basis, now),
        }
    }
}

/// Describes the segments of a log that ends at `end`.
fn local_parts(segments: &[Arc<Segment>], end: Offset) -> impl Iterator<Item = Part<'_>> + Clone {
    segments.iter().enumerate().map(move |(index, segment)| {
        let (end, place) = match segments.get(index + 1) {
            Some(next) => (next.base, Place::Sealed(segment)),
            None => (end, Place::Active(segment)),
        };
        Part { offsets: segment.base..end, size_bytes: segment.size_bytes(), place }
    })
}

fn bytes_below<'a>(
    offset: Offset,
    local: impl Iterator<Item = Part<'a>>,
    remote: &[RemoteExtent],
) -> Result<BytesBelow, StorageError> {
    let mut local = local.peekable();
    let local_start = local.peek().map_or(offset, |first| first.offsets.start);

    let mut below = BytesBelow::default();
    for part in local.take_while(|part| part.offsets.start < offset) {
        below.local += match part.place {
            Place::Sealed(segment) | Place::Active(segment) if offset < part.offsets.end => {
                position_of(segment, offset)?
            }
            Place::Sealed(_) | Place::Active(_) | Place::Remote(_) => part.size_bytes,
        };
    }

    below.total = below.local;
    for extent in remote.iter().take_while(|extent| extent.offsets.start < offset) {
        below.total += share_below(offset.min(local_start), &extent.offsets, extent.size_bytes);
        if extent.offsets.end <= offset {
            below.remote += extent.size_bytes;
        }
    }
    Ok(below)
}

/// Returns the size of a segment's records below `offset`, from the index and the headers of the batches.
fn position_of(segment: &Segment, offset: Offset) -> Result<u64, StorageError> {
    let (_, Some(batch)) = segment.cursor_at(offset)? else { return Ok(segment.size_bytes()) };
    let offsets = batch.header.base_offset..batch.header.next_offset();
    Ok(batch.position + share_below(offset, &offsets, batch.header.size_bytes.into()))
}

/// Estimates how much of `size_bytes`, which the records at `offsets` take, is below `offset`.
fn share_below(offset: Offset, offsets: &Range<Offset>, size_bytes: u64) -> u64 {
    let count = u128::from(offsets.end.distance_from(offsets.start));
    let below = u128::from(offset.distance_from(offsets.start)).min(count);
    let share = (u128::from(size_bytes) * below).checked_div(count).unwrap_or(0);
    u64::try_from(share).expect("a share is not larger than the whole")
}
