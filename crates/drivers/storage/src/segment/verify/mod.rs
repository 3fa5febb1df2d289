//! Separates the intact batches of a segment file from its damaged ranges.
//!
//! The verifier gathers evidence about each batch, and the table in [`cases`] decides. After damage, the scan continues
//! at the next intact batch. A misdirected write or a record's value can contain valid batches that do not belong to
//! the log, so a batch counts as the next one only if the damaged batch's length points to it, or if a run of intact
//! batches starts there.

mod cases;
#[cfg(test)]
mod tests;

use std::ops::{Range, RangeBounds};
use std::sync::Arc;

use bytes::Bytes;
use ottla_protocol::ids::Offset;
use ottla_protocol::records::{BatchError, BatchHeader, MAGIC};
use ottla_storage_api::log::EpochCache;

use self::cases::{Evidence, Verdict, ordinary_batch};
use super::scan::{BatchInfo, BatchScanner, Step};
use crate::DiskFile;
use crate::error::is_bad_medium;

/// The position of the magic byte in a batch.
const MAGIC_AT: u64 = 16;
/// The search for the next batch reads blocks of this size, and skips those that cannot be read.
const BLOCK_BYTES: u64 = 4096;
/// A run of intact batches must have this size, unless it reaches the end of the file.
const RUN_BYTES: u64 = 16 << 10;

/// What a segment file is expected to contain.
#[derive(Debug, Clone)]
pub struct Expected {
    /// The size of the file, in bytes.
    pub size_bytes: u64,
    /// The end of the segment's offsets, exclusive. Any bytes after the batch that ends there are ignored.
    pub end_offset: Offset,
    /// Whether the batches must reach `end_offset`.
    pub is_end_exact: bool,
    /// Whether compaction may have left offset gaps between batches.
    pub allows_gaps: bool,
    /// The leader epochs of the log.
    pub epochs: EpochCache,
    /// The offset up to which `epochs` is complete, exclusive.
    pub epochs_end: Offset,
}

impl Expected {
    /// Returns whether a batch may have the base offset `base` if the previous one ends at `next_offset`, exclusive.
    fn can_follow(&self, next_offset: Offset, base: Offset) -> bool {
        base == next_offset || (base > next_offset && self.allows_gaps)
    }
}

/// A position between two batches.
#[derive(Debug, Clone, Copy)]
pub struct Boundary {
    /// The file position.
    pub position: u64,
    /// The offset after the preceding batch.
    pub next_offset: Offset,
    previous: Option<BatchHeader>,
}

impl Boundary {
    /// Returns the boundary at `position`, where the batches continue with `next_offset`.
    #[must_use]
    pub const fn new(position: u64, next_offset: Offset) -> Self {
        Self { position, next_offset, previous: None }
    }

    fn after(batch: &BatchInfo) -> Self {
        Self { position: batch.end(), next_offset: batch.header.next_offset(), previous: Some(batch.header) }
    }
}

/// A part of a segment that is corrupt, unreadable or missing.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Damage {
    /// The damaged bytes of the file. Empty if batches are missing without a trace.
    pub bytes: Range<u64>,
    /// The offsets between the intact batches on either side.
    pub offsets: Range<Offset>,
    /// What is wrong at the start of the range.
    pub reason: String,
    /// Whether a read of the range failed.
    pub is_unreadable: bool,
}

/// The next part of a segment.
#[derive(Debug, Clone)]
pub enum Found {
    /// An intact batch.
    Batch(BatchInfo),
    /// Everything up to the next intact batch, or up to the end of the segment.
    Damage(Damage),
}

/// Why a batch is checked.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Purpose {
    /// To return it to the caller.
    Accept,
    /// To find out where the log continues. That is part of the search for foreign batches, so it omits that search.
    Probe,
}

/// Iterates over the intact batches and the damaged ranges of a segment file. A failed read counts as damage, so a
/// caller that acts on damage must first call [`Self::check_reads`].
#[derive(Debug)]
pub struct Verifier {
    scanner: BatchScanner,
    expected: Expected,
    at: Boundary,
    has_failed_read: bool,
    /// The OS error of a read that has failed although the medium may be good.
    other_error: Option<i32>,
    /// The header that was parsed last. It is needed twice: as evidence about the batch before it, and for itself.
    last_header: Option<BatchInfo>,
}

impl Verifier {
    /// Starts a scan at `from`.
    #[must_use]
    pub fn new(file: Arc<dyn DiskFile>, expected: Expected, from: Boundary) -> Self {
        let scanner = BatchScanner::new(file, from.position, expected.size_bytes);
        Self { scanner, expected, at: from, has_failed_read: false, other_error: None, last_header: None }
    }

    /// Checks that the damage found so far is not the result of an error that says nothing about the stored bytes.
    ///
    /// # Errors
    /// Returns such an error, as for a lack of memory.
    pub fn check_reads(&self) -> std::io::Result<()> {
        self.other_error.map_or(Ok(()), |code| Err(std::io::Error::from_raw_os_error(code)))
    }

    /// Limits the read-ahead, for a scan that is likely to end at file position `end`.
    pub(crate) const fn limit_read_ahead(&mut self, end: u64) {
        self.scanner.limit_read_ahead(end);
    }

    /// Verifies `copy`, which holds the file's bytes from position `start` on, instead of reading those again.
    pub(crate) fn use_copy(&mut self, start: u64, copy: Bytes) {
        self.scanner.use_copy(start, copy);
    }

    /// Returns the position after the last item.
    pub(crate) const fn boundary(&self) -> Boundary {
        self.at
    }

    /// Returns the next batch, or `None` at the end of the segment.
    ///
    /// # Errors
    /// Describes the damage at the current position, without searching for its end.
    pub(crate) fn next_batch(&mut self) -> Result<Option<BatchInfo>, String> {
        let Boundary { position, next_offset, .. } = self.at;
        let Expected { size_bytes, end_offset, is_end_exact, .. } = self.expected;
        if next_offset >= end_offset || (position >= size_bytes && !is_end_exact) {
            return Ok(None);
        }
        if position >= size_bytes {
            return Err(format!("the file ends at offset {next_offset}, but the segment ends at {end_offset}"));
        }

        let batch = self.check(self.at, Purpose::Accept)?;
        self.at = Boundary::after(&batch);
        Ok(Some(batch))
    }

    /// Passes over the [ordinary](ordinary_batch) batches that start before file position `end` and have already been
    /// read. For a small batch, gathering the evidence would cost more than its checksum.
    pub(crate) fn skip_ordinary_batches(&mut self, end: u64) {
        let mut bytes = self.scanner.buffered(self.at.position);
        while self.at.position < end
            && let Some(previous) = &self.at.previous
            && let Some((header, rest)) = ordinary_batch(bytes, previous, &self.expected)
        {
            self.at = Boundary::after(&BatchInfo { position: self.at.position, header });
            bytes = rest;
        }
    }

    /// Counts the records in all remaining batches whose CRC matches, whatever their offsets and epochs are.
    pub(crate) fn count_valid_records(mut self) -> u64 {
        let mut count = 0;
        let mut from = self.at.position;
        while let Some(batch) = self.find_header(from, &..) {
            from = batch.position + 1;
            if self.check_crc(&batch).is_ok() {
                count += u64::try_from(batch.header.record_count).unwrap_or(0);
                from = batch.end();
            }
        }

        count
    }

    /// Returns the batch at `at` if it is intact and continues the log.
    fn check(&mut self, at: Boundary, purpose: Purpose) -> Result<BatchInfo, String> {
        let evidence = self.gather_evidence(at, purpose)?;
        match evidence.case().verdict {
            Verdict::Intact => Ok(BatchInfo { position: at.position, header: evidence.header }),
            Verdict::Damaged(defect) => Err(evidence.describe(defect)),
        }
    }

    /// Reads the batch at `at` and what follows it. Fails if no batch starts there.
    fn gather_evidence(&mut self, at: Boundary, purpose: Purpose) -> Result<Evidence<'_>, String> {
        let header = self.header_at(at.position)?;
        let batch = BatchInfo { position: at.position, header };
        let checksum_error = self.check_crc(&batch).err();

        let next = if checksum_error.is_none() { self.peek(&batch) } else { None };
        let precedes_foreign_batches = purpose == Purpose::Accept
            && next.is_some_and(|next| self.starts_foreign_batches(Boundary::after(&batch), next));

        Ok(Evidence { expected: &self.expected, at, header, checksum_error, next, precedes_foreign_batches })
    }

    fn check_crc(&mut self, batch: &BatchInfo) -> Result<(), String> {
        match self.scanner.checked(Step::Batch { position: batch.position, header: batch.header }) {
            Ok(Step::Batch { .. } | Step::End) => Ok(()),
            Ok(Step::Corrupt { reason, .. }) => Err(reason.to_string()),
            Err(error) => Err(self.failed_read(&error)),
        }
    }

    /// Returns whether `header`, which is at `at`, starts batches from another place.
    fn starts_foreign_batches(&mut self, at: Boundary, header: BatchHeader) -> bool {
        let Boundary { position, next_offset, .. } = at;
        if self.expected.can_follow(next_offset, header.base_offset) {
            return false;
        }

        // A flipped bit or a torn write can change one base offset. Only a valid batch whose wrong offsets the next
        // header continues is evidence against the previous batch, which may have been acknowledged.
        let is_valid = self.check_crc(&BatchInfo { position, header }).is_ok();
        let Ok(second) = self.header_at(position + u64::from(header.size_bytes)) else { return false };
        let right_end = Offset::new(next_offset.get().saturating_add(i64::from(header.last_offset_delta) + 1));
        let is_continued = self.expected.can_follow(header.next_offset(), second.base_offset);
        if !is_valid || !is_continued || self.expected.can_follow(right_end, second.base_offset) {
            return false;
        }

        let are_batches_missing =
            header.base_offset > next_offset && self.check_run(Boundary::new(position, header.base_offset)).is_ok();
        !are_batches_missing
    }

    /// Returns the unverified header that follows `batch` in the segment.
    fn peek(&mut self, batch: &BatchInfo) -> Option<BatchHeader> {
        let is_last = batch.header.next_offset() >= self.expected.end_offset;
        if is_last { None } else { self.header_at(batch.end()).ok() }
    }

    fn header_at(&mut self, position: u64) -> Result<BatchHeader, String> {
        if let Some(last) = self.last_header.filter(|last| last.position == position) {
            return Ok(last.header);
        }

        self.scanner.seek(position);
        match self.scanner.next_with_read_ahead() {
            Ok(Step::Batch { header, .. }) => {
                self.last_header = Some(BatchInfo { position, header });
                Ok(header)
            }
            Ok(Step::Corrupt { reason, .. }) => Err(reason.to_string()),
            Ok(Step::End) => Err("the file ends".to_owned()),
            Err(error) => Err(self.failed_read(&error)),
        }
    }

    fn failed_read(&mut self, error: &std::io::Error) -> String {
        self.has_failed_read = true;
        if !is_bad_medium(error) {
            self.other_error = error.raw_os_error();
        }
        format!("the bytes cannot be read: {error}")
    }

    /// Returns the start of the next intact batch after the damage at the current position.
    fn find_next_batch(&mut self) -> Option<Boundary> {
        let Boundary { position, next_offset, .. } = self.at;
        let mut from = position;
        if let Ok(header) = self.header_at(position) {
            let end = position + u64::from(header.size_bytes);
            let after = Offset::new(next_offset.get() + i64::from(header.last_offset_delta) + 1);
            let overlaps = self.expected.allows_gaps
                && header.next_offset() <= self.expected.end_offset
                && self.header_at(end).is_ok_and(|next| next.base_offset < header.next_offset());

            // If two batches overlap and both fit the segment, either base offset may be the wrong one.
            if overlaps {
                from = end + 1;
            } else if let Ok(next) = self.check(Boundary::new(end, after), Purpose::Probe) {
                return Some(Boundary::new(end, next.header.base_offset));
            }
        }

        self.find_run(from)
    }

    /// Returns the start of the first run of intact batches, at or after `from`, that can end the current damage.
    fn find_run(&mut self, mut from: u64) -> Option<Boundary> {
        let Boundary { position, next_offset, .. } = self.at;
        while let Some(candidate) = self.find_header(from, &(next_offset..self.expected.end_offset)) {
            let start = Boundary::new(candidate.position, candidate.header.base_offset);
            from = start.position + 1;
            if let Err(run_end) = self.check_run(start) {
                from = from.max(run_end);
                continue;
            }

            // Damaged bytes held at least one offset. A batch that leaves them none has a damaged base offset too,
            // which only a log with gaps cannot tell from the next batch.
            if start.next_offset == next_offset && self.expected.allows_gaps {
                continue;
            }

            // A gap without damaged bytes needs a second batch to confirm it, because the base offset may be what is
            // damaged.
            let is_confirmed =
                self.header_at(candidate.end()).is_ok() || candidate.header.next_offset() == self.expected.end_offset;
            if start.position > position || (start.next_offset > next_offset && is_confirmed) {
                return Some(start);
            }
        }

        None
    }

    /// Returns the first header at or after `from` whose base offset is within `offsets`.
    fn find_header(&mut self, from: u64, offsets: &impl RangeBounds<Offset>) -> Option<BatchInfo> {
        let mut block = from + MAGIC_AT;
        while block < self.expected.size_bytes {
            let end = ((block / BLOCK_BYTES + 1) * BLOCK_BYTES).min(self.expected.size_bytes);
            let magics: Vec<u64> = match self.scanner.read(block..end) {
                Ok(bytes) => (block..).zip(bytes).filter(|(_, it)| it.cast_signed() == MAGIC).map(|it| it.0).collect(),
                Err(error) => {
                    self.failed_read(&error);
                    Vec::new()
                }
            };

            for position in magics.into_iter().map(|magic| magic - MAGIC_AT) {
                self.scanner.seek(position);
                if let Ok(Step::Batch { header, .. }) = self.scanner.next_header()
                    && offsets.contains(&header.base_offset)
                {
                    return Some(BatchInfo { position, header });
                }
            }

            block = end;
        }

        None
    }

    /// Checks that a run of intact batches starts at `start`. The error is the position at which a shorter run ends.
    fn check_run(&mut self, start: Boundary) -> Result<(), u64> {
        let mut at = Boundary::after(&self.check(start, Purpose::Probe).map_err(|_| start.position)?);
        while at.position - start.position < RUN_BYTES && at.position < self.expected.size_bytes {
            match self.check(at, Purpose::Probe) {
                Ok(batch) => at = Boundary::after(&batch),
                Err(_) if self.is_incomplete_batch(at.position) => break,
                Err(_) => return Err(at.position),
            }
        }

        Ok(())
    }

    /// Returns whether the file ends within the batch at `position`, as it can after a crash.
    fn is_incomplete_batch(&mut self, position: u64) -> bool {
        self.scanner.seek(position);
        matches!(self.scanner.next_header(), Ok(Step::Corrupt { reason: BatchError::Incomplete { .. }, .. }))
    }
}

impl Iterator for Verifier {
    type Item = Found;

    fn next(&mut self) -> Option<Found> {
        self.has_failed_read = false;

        let reason = match self.next_batch() {
            Ok(batch) => return batch.map(Found::Batch),
            Err(reason) => reason,
        };

        let from = self.at;
        let end = Boundary::new(self.expected.size_bytes.max(from.position), self.expected.end_offset);
        self.at = self.find_next_batch().unwrap_or(end);

        Some(Found::Damage(Damage {
            bytes: from.position..self.at.position,
            offsets: from.next_offset..self.at.next_offset,
            reason,
            is_unreadable: self.has_failed_read,
        }))
    }
}
