//! Reads whole batches as ranges of a segment file.
//!
//! A read within the log (`start <= from < upper <= end`) never stalls the reader on missing offsets. The result is
//! empty if the first batch exceeds the size limit and `at_least_one` is false. Otherwise the read returns one of:
//!
//! - Batches that advance the reader. The first batch contains the offset, or follows it if compaction left a gap. If
//!   the gap extends to `upper`, the read synthesizes an empty batch like those that compaction leaves. Such a gap
//!   occurs when a crash loses the last batches of a compacted segment but keeps the empty segment after it.
//! - [`StorageErrorKind::Corrupt`](ottla_storage_api::log::StorageErrorKind::Corrupt), if the data is missing or
//!   corrupt.
//!
//! [`Log::locate`] provides this guarantee. It inspects only the first batch header and the headers near the end of the
//! range. Unless the batches were appended or [verified](crate::verified_ranges) moments ago, [`Log::verify`] then
//! checks all of them, and ends the range before any damage.

use std::sync::Arc;

use bytes::Bytes;
use ottla_extension::omissions::Omissions;
use ottla_protocol::ids::{Offset, Timestamp};
use ottla_protocol::records::{HEADER_BYTES, Records};
use ottla_storage_api::log::{LogRead, ReadSlice, StorageError, Verification};

use super::aborted::Outcomes;
use super::{Log, LogOffsets};
use crate::FileSlice;
use crate::damage::gap_batch;
use crate::error::corrupt;
use crate::segment::{BatchCursor, BatchInfo, Boundary, Segment, Trust, Verifier};
use crate::verified_ranges::{Claim, VerifiedEnd, Wanted};

/// Maximum number of offsets that one batch can span.
const MAX_BATCH_OFFSETS: u32 = i32::MAX.unsigned_abs();

/// Where the batches of a read go.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Destination {
    /// The result may refer to a range of a file.
    Socket,
    Memory,
}

/// The result of locating an offset.
enum Located {
    /// Whole batches of one segment.
    Batches(Arc<Segment>, Range),
    /// Compaction removed all records up to this offset (exclusive).
    Gap(Offset),
    /// There is no batch below `upper`, or the first batch exceeds the size limit. In the second case, the value is
    /// that batch's timestamp.
    Nothing(Option<Timestamp>),
}

/// A range of a segment's file that holds whole batches.
struct Range {
    /// The start of the first batch, with the offset after the batch before it.
    start: Boundary,
    end: u64,
    next_offset: Offset,
    time: Option<Timestamp>,
    /// The file's bytes from `start` on, if they have been read into memory. They may extend beyond `end`.
    copy: Option<Bytes>,
}

impl Range {
    /// Returns the range of the batch that `cursor` has just returned.
    fn of(cursor: &BatchCursor<'_>, batch: &BatchInfo) -> Self {
        let start = Boundary::new(batch.position, cursor.previous_end);
        let time = batch.header.first_timestamp();
        Self { start, end: batch.end(), next_offset: batch.header.next_offset(), time, copy: None }
    }

    /// Reads the range into memory before it is verified, so that the verified bytes are the returned ones. If that
    /// fails, the verification reads the file, and ends the range before the unreadable sector.
    fn copy_from(&mut self, segment: &Segment) -> Result<(), StorageError> {
        self.copy = slice(segment, self)?.read_into_memory().ok();
        Ok(())
    }

    fn to_bytes(&self, segment: &Segment) -> Result<Bytes, StorageError> {
        let slice = slice(segment, self)?;
        let len_bytes = slice.len_bytes as usize;
        match &self.copy {
            // The range grows if a damaged index has ended it within a batch.
            Some(copy) if len_bytes <= copy.len() => Ok(copy.slice(..len_bytes)),
            Some(_) | None => segment.check_read(slice.read_into_memory(), segment.path()),
        }
    }
}

impl Log {
    pub(crate) fn read(&self, read: &LogRead, to: Destination) -> Result<ReadSlice, StorageError> {
        loop {
            // A follower must learn the omissions of exactly the segments that its batches come from.
            let omissions = self.derived().omissions();
            let slice = self.with_segments(|| self.read_once(read, to))?;
            if omissions == self.derived().omissions() {
                let is_compacted = self.allows_gaps() || omissions != Omissions::default();
                return Ok(ReadSlice { omissions: is_compacted.then_some(omissions), ..slice });
            }
        }
    }

    fn read_once(&self, read: &LogRead, to: Destination) -> Result<ReadSlice, StorageError> {
        // Take the batches and the aborted transactions from the same segments. Once retention or compaction has
        // removed aborted records, the log's current segments no longer list their transaction.
        let changes = self.changes();
        let (offsets, segments) = self.offsets_and_segments_from(|_| read.from);
        // Return nothing if the offset was deleted after the read was issued. Returning later batches would hide the
        // deletion from the reader. The reader's next fetch gets `OFFSET_OUT_OF_RANGE`.
        let is_deleted = read.from < offsets.start || segments.first().is_some_and(|first| read.from < first.base);
        let located = if is_deleted { Located::Nothing(None) } else { self.locate(read, offsets.end, &segments)? };
        let (segment, mut range) = match located {
            Located::Batches(segment, range) => (segment, range),
            Located::Gap(next_offset) => {
                let records = Records::Memory(gap_batch(&(read.from..next_offset), None));
                return Ok(ReadSlice::new(records, next_offset, None));
            }
            Located::Nothing(time) => {
                return Ok(ReadSlice::new(Records::EMPTY, read.from, time));
            }
        };

        let claim = self.claim(read, &segment, &range);
        if let Some(from) = self.first_unverified(read, &mut range, claim.as_ref()) {
            if matches!(to, Destination::Memory) {
                range.copy_from(&segment)?;
            }
            self.verify(&segment, &mut range, from, read.with_aborted)?;
        }

        let mut outcomes = Outcomes::default();
        if read.with_aborted {
            let later = &segments[segments.partition_point(|earlier| earlier.base < segment.base)..];
            outcomes = self.outcomes(later, read.from, range.start, range.next_offset, offsets.end)?;
        }
        if let Some(end) = outcomes.undecided_from {
            range.end = end.position;
            range.next_offset = end.next_offset;
        }

        let records = match to {
            Destination::Socket if !segment.is_shrinking() => {
                let records = slice(&segment, &range)?.into_records(&self.shared.open_files, &segment.read_handle);
                segment.check_read(records, segment.path())?
            }
            Destination::Socket | Destination::Memory => Records::Memory(range.to_bytes(&segment)?),
        };

        let Range { end, next_offset, time, .. } = range;
        let is_sequential = claim.as_ref().is_some_and(|claim| claim.is_sequential);
        if self.changes() == changes
            && let Some(claim) = claim
        {
            claim.complete(VerifiedEnd { position: end, next_offset });
        }

        let Outcomes { aborted, needs_rebuild: needs_examination, .. } = outcomes;
        let arrived_at = Some(segment.arrived_at());
        let slice = ReadSlice::new(records, next_offset, time);
        Ok(ReadSlice { aborted, is_sequential, needs_examination, arrived_at, ..slice })
    }

    /// Lets a read share its verification with others, unless the log shows any sign of damage.
    fn claim(&self, read: &LogRead, segment: &Segment, range: &Range) -> Option<Claim<'_>> {
        let Verification::Shared { now_us } = read.verification else { return None };
        if self.derived().has_damage() || segment.trust() != Trust::Trusted {
            return None;
        }

        let bytes = range.start.position..range.end;
        let wanted = Wanted { segment: segment.version(), bytes, now_us };
        Some(self.shared.verified.claim(&wanted))
    }

    /// Returns where a read must start to verify `range`, or `None` if it need not.
    fn first_unverified(&self, read: &LogRead, range: &mut Range, claim: Option<&Claim<'_>>) -> Option<Boundary> {
        // An old batch with a damaged header may claim a recent offset, but the batch before it does not end there.
        let is_recent = read.verification == Verification::Skipped && range.start.next_offset == read.from;
        if is_recent && !self.derived().has_damage() {
            return None;
        }

        let Some(verified) = claim.and_then(|claim| claim.verified_to) else { return Some(range.start) };
        if verified.position == range.end {
            // The offset may have come from the header of the next batch, which is not verified.
            range.next_offset = verified.next_offset;
        }
        (verified.position < range.end).then_some(Boundary::new(verified.position, verified.next_offset))
    }

    /// Reads whole batches into memory, starting with the batch that contains `from`. Returns at least one batch if
    /// `from` is within the log.
    pub(crate) fn load(&self, from: Offset, max_bytes: u32) -> Result<Bytes, StorageError> {
        let upper = self.offsets().end;
        let read = LogRead {
            log: self.id,
            from,
            upper,
            max_bytes,
            at_least_one: true,
            with_aborted: false,
            verification: Verification::Required,
        };

        self.with_segments(|| {
            let (offsets, segments) = self.offsets_and_segments_from(|_| from);
            match self.locate(&read, offsets.end, &segments)? {
                Located::Batches(segment, mut range) => {
                    let start = range.start;
                    range.copy_from(&segment)?;
                    self.verify(&segment, &mut range, start, false)?;
                    range.to_bytes(&segment)
                }
                Located::Gap(next_offset) => Ok(gap_batch(&(from..next_offset), None)),
                Located::Nothing(_) => Ok(Bytes::new()),
            }
        })
    }

    /// Verifies the batches of `range`, starting at `from`, and shortens it to those before the first damage.
    ///
    /// If `is_read_committed`, the range also ends before a transactional batch that the last stable offset may have
    /// passed wrongly, because the producer state was derived from damaged batches.
    fn verify(
        &self,
        segment: &Segment,
        range: &mut Range,
        from: Boundary,
        is_read_committed: bool,
    ) -> Result<(), StorageError> {
        let damage = self.derived().damage();
        let last_damage_end = damage.ranges.last().map_or(Offset::new(i64::MAX), |last| last.offsets.end);
        let uncertain_below = damage.rebuild_from.map_or(Offset::ZERO, |_| last_damage_end);
        let mut verifier = Verifier::new(segment.file()?, self.expected(segment), from);
        verifier.limit_read_ahead(range.end);
        if let Some(copy) = &range.copy {
            verifier.use_copy(range.start.position, copy.clone());
        }

        let mut end = from;
        while end.position < range.end {
            let checked =
                verifier.next_batch().and_then(|batch| batch.ok_or_else(|| "the batch is missing".to_owned()));
            let batch = match checked {
                Ok(batch) => batch,
                Err(_) if end.position > range.start.position => break,
                Err(reason) => return Err(segment.damaged(end.position, &reason)),
            };

            let is_uncertain = batch.header.attributes.is_transactional() && batch.header.base_offset < uncertain_below;
            if is_read_committed && is_uncertain {
                break;
            }

            if !is_read_committed || batch.header.base_offset >= uncertain_below {
                verifier.skip_ordinary_batches(range.end);
            }
            end = verifier.boundary();
        }

        if end.position == range.start.position {
            return Err(self.awaits_rebuild_error());
        }

        range.end = end.position;
        range.next_offset = end.next_offset;
        Ok(())
    }

    /// Finds the data for a read in `segments`, which end at offset `end`. See the module documentation for the
    /// guarantees.
    fn locate(&self, read: &LogRead, end: Offset, segments: &[Arc<Segment>]) -> Result<Located, StorageError> {
        let upper = read.upper.min(end);
        if read.from >= upper {
            return Ok(Located::Nothing(None));
        }

        for segment in segments {
            if segment.base >= upper {
                break;
            }

            let (cursor, found) = segment.cursor_at(read.from)?;
            let Some(first) = found else {
                if !cursor.is_at_end() {
                    self.check_gap(segment, read.from, cursor.state.size_bytes)?;
                }
                continue;
            };

            if first.header.base_offset > read.from.max(segment.base) {
                self.check_gap(segment, read.from, first.position)?;
            }

            if first.header.base_offset >= upper {
                // Do not report a gap because of a damaged base offset.
                let mut range = Range::of(&cursor, &first);
                let start = range.start;
                self.verify(segment, &mut range, start, false)?;
                break;
            }

            let Some(range) = self.range(segment, cursor, &first, read, upper)? else {
                // The first batch is too large, and later batches cannot be returned without it.
                return Ok(Located::Nothing(first.header.first_timestamp()));
            };

            debug_assert!(read.from < range.next_offset, "a read must advance the reader");
            return Ok(Located::Batches(Arc::clone(segment), range));
        }

        if let Some(first) = segments.first() {
            self.check_gap(first, read.from, first.size_bytes())?;
        }

        let is_too_large = !read.at_least_one && (read.max_bytes as usize) < HEADER_BYTES;
        // If retention deleted the offset after the read was issued, return nothing instead of a gap. The next fetch
        // gets `OFFSET_OUT_OF_RANGE`.
        if is_too_large || read.from < self.local_start() {
            return Ok(Located::Nothing(None));
        }

        let max_end = read.from.checked_add(MAX_BATCH_OFFSETS).unwrap_or(upper);
        Ok(Located::Gap(upper.min(max_end)))
    }

    /// Returns the range of batches, starting with `first`, that are below `upper` and within the size limit. Returns
    /// `None` if `first` exceeds the limit and `at_least_one` is not set.
    fn range(
        &self,
        segment: &Segment,
        mut cursor: BatchCursor<'_>,
        first: &BatchInfo,
        read: &LogRead,
        upper: Offset,
    ) -> Result<Option<Range>, StorageError> {
        let state = cursor.state;
        let mut range = Range::of(&cursor, first);
        let limit = first.position.saturating_add(u64::from(read.max_bytes));
        if state.next_offset <= upper && state.size_bytes <= limit {
            return Ok(Some(Range { end: state.size_bytes, next_offset: state.next_offset, ..range }));
        }

        if range.end > limit {
            return Ok(read.at_least_one.then_some(range));
        }

        cursor.seek_near(limit, upper)?;

        // Stop before a corrupt batch. A later read that starts at that batch reports the error.
        while let Some(next) = cursor.next_valid()? {
            let base = next.header.base_offset;
            if next.position > range.end {
                // The index lookup moved the cursor ahead, so all batches before this position belong to the range.
                range.end = next.position;
                range.next_offset = base;
            }

            if base >= upper || next.end() > limit || (base > range.next_offset && !self.allows_gaps_in(segment.base)) {
                break;
            }

            range.end = next.end();
            range.next_offset = next.header.next_offset();
        }

        Ok(Some(range))
    }

    /// Called when no batch at `position` contains `from`. Succeeds if compaction or retention may have removed that
    /// offset, and reports corruption otherwise.
    fn check_gap(&self, segment: &Segment, from: Offset, position: u64) -> Result<(), StorageError> {
        if self.allows_gaps_in(segment.base) || from < self.local_start() {
            return Ok(());
        }
        Err(segment.damaged(position, &format!("no batch contains offset {from}")))
    }

    /// Returns the segment that contains `offset` and all later segments.
    pub(super) fn segments_from(&self, offset: Offset) -> Vec<Arc<Segment>> {
        self.offsets_and_segments_from(|_| offset).1
    }

    /// Like `segments_from`, but also returns the log's offsets. The callback `offset` receives them and picks the
    /// starting offset. The offsets and the segments are read atomically with respect to truncation.
    pub(super) fn offsets_and_segments_from(
        &self,
        offset: impl FnOnce(&LogOffsets) -> Offset,
    ) -> (LogOffsets, Vec<Arc<Segment>>) {
        let segments = self.segments.read();
        let offsets = self.offsets();
        let offset = offset(&offsets);
        let after = segments.partition_point(|segment| segment.base <= offset);
        (offsets, segments.get(after.saturating_sub(1)..).unwrap_or_default().to_vec())
    }
}

fn slice(segment: &Segment, range: &Range) -> Result<FileSlice, StorageError> {
    let len_bytes = u32::try_from(range.end - range.start.position)
        .map_err(|_| corrupt("read", segment.path().display(), "the requested range is 4 GiB or larger"))?;
    Ok(FileSlice { file: segment.file()?, position: range.start.position, len_bytes })
}
