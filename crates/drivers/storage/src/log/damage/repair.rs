//! Replaces a damaged range with the batches of another replica.
//!
//! Replicas of a log that is not compacted are identical, so their batches fit the damaged bytes exactly and are
//! written in place. A crash during that write leaves a smaller damaged range. If the sizes differ or the device cannot
//! read the range, the segment file is copied instead.

use std::io::IoSlice;
use std::ops::Range;
use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::sync::Arc;

use ottla_protocol::ids::{LeaderEpoch, Offset};
use ottla_protocol::records::{BatchHeader, HEADER_BYTES, batches, parse_header};
use ottla_storage_api::log::{LogRepair, StorageError};

use super::SaveCheckpoint;
use crate::FileMode;
use crate::coverage;
use crate::damage::{gap_batch, install_copy, write_copy};
use crate::error::{IoResultExt, into_fatal};
use crate::log::Log;
use crate::segment::{Damage, Segment};

/// Batches between two damaged ranges that are at most this far apart are replaced too, if the source has sent them. A
/// misdirected write damages the batches at both of its edges, and may leave another log's batches in between.
const NEARBY_BYTES: u64 = 64 << 10;

/// The damaged ranges of a segment, split at the one that is being repaired.
#[derive(Debug)]
struct DamagedRanges {
    before: Vec<Damage>,
    target: Damage,
    after: Vec<Damage>,
}

/// Batches for a damaged range.
#[derive(Debug)]
struct Replacement {
    bytes: Vec<u8>,
    headers: Vec<BatchHeader>,
    /// The offsets below this one are accounted for.
    next_offset: Offset,
}

impl Log {
    /// Replaces as much of a damaged range as the job's batches cover. Returns the number of bytes written.
    pub(crate) fn repair(&self, job: &LogRepair, save: SaveCheckpoint<'_>) -> Result<u64, StorageError> {
        let mut paused_round = self.cleaning.lock();
        self.check_not_aborted()?;
        paused_round.abandon();
        self.publish_damage();

        let Some((segment, mut ranges)) = self.find_damage_at(job.from) else { return Ok(0) };
        if self.config().cleanup_policy.compact || starts_with_gap(&job.records) {
            // The source may have compacted records that this replica has not.
            self.record_compaction()?;
        }

        self.absorb_nearby_ranges(&segment, &mut ranges, &job.records);
        let damage = &ranges.target;
        let replacement = self.replacement_for(&segment, damage, &job.records);
        if replacement.next_offset == damage.offsets.start && !damage.offsets.is_empty() {
            return Ok(0);
        }

        let Some(next_base) = self.seal(&segment, save)? else { return Ok(0) };
        if self.may_add_omissions(&segment, damage, &replacement) {
            self.record_omissions(self.derived().omissions().and_any_below(replacement.next_offset))?;
        }

        segment.set_marked(true)?;
        if self.may_change_transactions(&segment, damage, &replacement) {
            self.request_rebuild(segment.base)?;
        }

        if self.space_for(&segment, damage) < replacement.len() && damage.bytes.start > 0 {
            // The segment is full. Start again, with the range in a segment of its own.
            self.split(&segment, ranges.before, ranges.target)?;
            drop(paused_round);
            return self.repair(job, save);
        }

        for header in &replacement.headers {
            self.correct_epoch(header);
        }
        self.write(&segment, next_base, ranges, &replacement)?;

        Ok(replacement.len())
    }

    /// Returns the segment that has a damaged range which starts at offset `from`, and its ranges.
    fn find_damage_at(&self, from: Offset) -> Option<(Arc<Segment>, DamagedRanges)> {
        for segment in self.segments.read().iter() {
            let mut before = segment.health().damage;
            if let Some(at) = before.iter().position(|damage| damage.offsets.start == from) {
                let mut after = before.split_off(at);
                let target = after.remove(0);
                return Some((Arc::clone(segment), DamagedRanges { before, target, after }));
            }
        }

        None
    }

    /// Returns whether the transaction index may not fit after the repair. It still fits if the same batches come back.
    fn may_change_transactions(&self, segment: &Segment, damage: &Damage, replacement: &Replacement) -> bool {
        let is_transactional = replacement.headers.iter().any(|header| header.attributes.is_transactional());
        let adds_bytes = damage.bytes.end - damage.bytes.start < replacement.len();
        is_transactional && (self.allows_gaps_in(segment.base) || adds_bytes)
    }

    /// Returns whether the source may have removed a tombstone or a marker that the damaged bytes had.
    fn may_add_omissions(&self, segment: &Segment, damage: &Damage, replacement: &Replacement) -> bool {
        let start = damage.offsets.start.max(self.offsets().start);
        let record_count: i64 = replacement.headers.iter().map(|header| i64::from(header.record_count)).sum();
        let lacks_records = record_count < replacement.next_offset.get() - start.get();
        lacks_records && self.gaps().is_compacted && !replacement.restores_all_of(segment, damage)
    }

    /// Extends the target range over the following nearby ranges that `records` reach.
    fn absorb_nearby_ranges(&self, segment: &Segment, ranges: &mut DamagedRanges, records: &[u8]) {
        let DamagedRanges { target, after, .. } = ranges;
        while let Some(next) = after.first()
            && next.bytes.start - target.bytes.end <= NEARBY_BYTES
        {
            let offsets = target.offsets.start..next.offsets.start;
            if self.select_batches(segment, &offsets, records, u64::MAX).next_offset < offsets.end {
                break;
            }

            let next = after.remove(0);
            target.bytes.end = next.bytes.end;
            target.offsets.end = next.offsets.end;
            target.is_unreadable |= next.is_unreadable;
        }
    }

    /// Returns the batches to write over `damage`, taken from `records`.
    fn replacement_for(&self, segment: &Segment, damage: &Damage, records: &[u8]) -> Replacement {
        let end = damage.offsets.end;
        let mut replacement = self.select_batches(segment, &damage.offsets, records, self.space_for(segment, damage));
        if self.allows_gaps_in(segment.base) && replacement.restores_all_of(segment, damage) {
            // Compaction has removed the other offsets. The replicas that could confirm this may be damaged there too.
            replacement.next_offset = end;
        }

        let batches_end = replacement.headers.last().map_or(damage.offsets.start, BatchHeader::next_offset);
        let ends_with_gap = replacement.next_offset == end && batches_end < end;
        if ends_with_gap && damage.bytes.end == segment.size_bytes() {
            // Like compaction, end the segment with a batch, which shows that the file is complete.
            self.fill(&mut replacement, &(Offset::new(end.get() - 1)..end));
        }

        replacement
    }

    /// Returns how many bytes may replace `damage`. A range that is missing from the end of a file may stand for many
    /// segments.
    fn space_for(&self, segment: &Segment, damage: &Damage) -> u64 {
        let is_missing_end = damage.bytes.is_empty() && damage.bytes.start == segment.size_bytes();
        if is_missing_end {
            u64::from(self.config().segment_bytes).saturating_sub(damage.bytes.start)
        } else {
            u64::MAX
        }
    }

    /// Returns the leading valid batches of `records` that continue the log within `offsets`: at least one, and no more
    /// than fit in `max_bytes`.
    fn select_batches(
        &self,
        segment: &Segment,
        offsets: &Range<Offset>,
        records: &[u8],
        max_bytes: u64,
    ) -> Replacement {
        let mut replacement = Replacement { bytes: Vec::new(), headers: Vec::new(), next_offset: offsets.start };
        let log_start = self.offsets().start;
        let allows_gaps = self.allows_gaps_in(segment.base);
        if offsets.end <= log_start {
            self.skip_to(&mut replacement, offsets.end, allows_gaps);
        }

        let epochs = self.possible_epochs(offsets);
        for batch in batches(records).map_while(Result::ok) {
            // A Kafka broker does not verify what it sends, and the CRC does not cover the leader epoch.
            let header = *batch.header();
            let has_wrong_epoch =
                header.base_offset < offsets.end && header.leader_epoch.is_some_and(|epoch| !epochs.contains(&epoch));
            if has_wrong_epoch || batch.check_crc().is_err() {
                break;
            }

            // The source has compacted or deleted the offsets before this batch.
            if allows_gaps || header.base_offset <= log_start {
                self.skip_to(&mut replacement, header.base_offset.min(offsets.end), allows_gaps);
            }

            let is_full = replacement.len() > 0 && replacement.len() + u64::from(header.size_bytes) > max_bytes;
            if is_full {
                break;
            }

            match BatchUse::of(&header, &(replacement.next_offset..offsets.end), allows_gaps) {
                BatchUse::Copy => {
                    replacement.bytes.extend_from_slice(batch.bytes());
                    replacement.headers.push(header);
                    replacement.next_offset = header.next_offset();
                }
                BatchUse::SkipOffsets => {
                    self.skip_to(&mut replacement, header.next_offset().min(offsets.end), allows_gaps);
                }
                BatchUse::Stop => break,
            }
        }

        replacement
    }

    /// Returns the leader epochs that the batches in `offsets` can have, given the epochs just before and after them.
    fn possible_epochs(&self, offsets: &Range<Offset>) -> RangeInclusive<LeaderEpoch> {
        let is_at_log_end = offsets.end >= self.offsets().end;
        self.derived().with_epochs(|epochs| {
            let before = epochs.epoch_at(Offset::new(offsets.start.get() - 1));
            let after = if is_at_log_end { None } else { epochs.epoch_at(offsets.end) };
            before.unwrap_or(LeaderEpoch::new(i32::MIN))..=after.unwrap_or(LeaderEpoch::new(i32::MAX))
        })
    }

    /// Accounts for the offsets below `to`, which have no records. Fills them with a batch unless gaps are allowed.
    fn skip_to(&self, replacement: &mut Replacement, to: Offset, allows_gaps: bool) {
        let gap = replacement.next_offset..to;
        if gap.is_empty() {
            return;
        }

        if !allows_gaps {
            self.fill(replacement, &gap);
        }
        replacement.next_offset = to;
    }

    /// Adds a batch without records for `offsets`.
    fn fill(&self, replacement: &mut Replacement, offsets: &Range<Offset>) {
        coverage::REPAIR_FILLS_GAP.hit();
        let epoch = self.derived().with_epochs(|epochs| {
            epochs.epoch_at(offsets.start).or_else(|| epochs.entries().first().map(|(epoch, _)| *epoch))
        });
        replacement.bytes.extend_from_slice(&gap_batch(offsets, Some(epoch.unwrap_or(LeaderEpoch::new(0)))));
    }

    /// Moves the range that is missing from the end of a full segment into a new, empty segment.
    fn split(&self, segment: &Segment, before: Vec<Damage>, missing: Damage) -> Result<(), StorageError> {
        let base = missing.offsets.start;
        let end = missing.offsets.end;
        let next = Segment::create(&self.shared, &self.dir, base)?;
        next.assume_end(end);
        next.update_health(|health| health.damage = vec![Damage { bytes: 0..0, ..missing }]);

        let marked = next.set_marked(true);
        segment.assume_end(base);
        segment.update_health(|health| health.damage.clone_from(&before));

        let mut segments = self.segments.write();
        let at = segments.partition_point(|segment| segment.base < base);
        segments.insert(at, Arc::new(next));
        drop(segments);
        marked?;
        self.reload(segment, base, before, || Ok(()))
    }

    /// Writes `replacement` over the target range: in place if it fits, otherwise into a copy of the segment file.
    fn write(
        &self,
        segment: &Segment,
        next_base: Offset,
        ranges: DamagedRanges,
        replacement: &Replacement,
    ) -> Result<(), StorageError> {
        let layout = Layout::new(&ranges.target, replacement, segment.size_bytes());
        let needs_copy = !layout.fits || ranges.target.is_unreadable;
        let remaining = layout.remaining_damage(ranges, replacement);

        if needs_copy {
            coverage::REPAIR_COPIES_SEGMENT.hit();
            let copy = self.write_to_copy(segment, &layout, replacement)?;
            let install = || install_copy(self.disk(), &self.dir, &copy, segment.path());
            return self.reload(segment, next_base, remaining, install);
        }

        coverage::REPAIR_WRITES_IN_PLACE.hit();
        self.write_in_place(segment, &layout, replacement)?;
        if layout.is_complete {
            // The indexes omit the restored batches until the segment has been reloaded, which can fail.
            segment.suspect_anywhere();
        }

        segment.extend_over_damage(layout.new_position(layout.file_bytes), next_base);
        segment.update_health(|health| health.damage.clone_from(&remaining));
        self.publish_damage();

        if layout.is_complete {
            self.reload(segment, next_base, remaining, || Ok(()))?;
        }
        Ok(())
    }

    /// Copies the segment file with `replacement` in the place of the damage. Returns the path of the copy.
    fn write_to_copy(
        &self,
        segment: &Segment,
        layout: &Layout,
        replacement: &Replacement,
    ) -> Result<PathBuf, StorageError> {
        let mut bytes = replacement.bytes.clone();
        let mut replaced = layout.damaged.clone();
        if layout.fits && !layout.is_last {
            // The rest of the damaged bytes is copied.
            replaced.end = layout.written_end;
        } else {
            // Zeros stand for the rest of the range, if any.
            bytes.extend((layout.written_end..layout.rest_end).map(|_| 0));
        }

        write_copy(self.disk(), segment.path(), &*segment.file()?, layout.file_bytes, &replaced, &bytes)
    }

    /// Durably writes `replacement` over the damaged bytes of the segment file.
    fn write_in_place(
        &self,
        segment: &Segment,
        layout: &Layout,
        replacement: &Replacement,
    ) -> Result<(), StorageError> {
        segment.detach_from_journal()?;

        let path = segment.path();
        let file = self.disk().open(path, FileMode::Write).context("open", path)?;
        let mut written = file.write_at(layout.damaged.start, &[IoSlice::new(&replacement.bytes)]);
        if written.is_ok() && layout.is_last {
            written = file.set_len(layout.written_end);
        }

        // A write that fails halfway has restored some batches too, and the next scan counts on them.
        file.sync_data().map_err(into_fatal).context("flush", path)?;
        written.context("write to", path)
    }
}

/// What a repair does with the next batch that the source has sent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum BatchUse {
    Copy,
    /// The batch only shows that its offsets have no records.
    SkipOffsets,
    /// The batch does not continue the replacement.
    Stop,
}

impl BatchUse {
    /// Decides about a batch, when the `missing` offsets of the damaged range are not accounted for yet.
    fn of(header: &BatchHeader, missing: &Range<Offset>, allows_gaps: bool) -> Self {
        if missing.start == missing.end || header.base_offset > missing.start {
            return Self::Stop;
        }

        let is_filler = header.record_count == 0 && header.producer_id.is_none();
        let continues_exactly = header.base_offset == missing.start && header.next_offset() <= missing.end;
        if !continues_exactly {
            return if is_filler { Self::SkipOffsets } else { Self::Stop };
        }

        if is_filler && is_made_up(header) {
            return if allows_gaps { Self::SkipOffsets } else { Self::Stop };
        }
        Self::Copy
    }
}

/// Where a replacement goes in its segment file. All positions are in bytes, and all ends are exclusive.
#[derive(Debug)]
struct Layout {
    /// The length of the file before the repair.
    file_bytes: u64,
    /// The damaged bytes before the repair. The replacement is written at their start.
    damaged: Range<u64>,
    /// The end of the replacement.
    written_end: u64,
    /// The end of the bytes after the replacement that stand for the offsets which are still missing.
    rest_end: u64,
    /// Whether the replacement accounts for all offsets of the damaged range.
    is_complete: bool,
    /// Whether the damaged range reaches the end of the file.
    is_last: bool,
    /// Whether the batches after the damaged range keep their positions.
    fits: bool,
}

impl Layout {
    fn new(damage: &Damage, replacement: &Replacement, file_bytes: u64) -> Self {
        let damaged = damage.bytes.clone();
        let written_end = damaged.start + replacement.len();
        let is_complete = replacement.next_offset == damage.offsets.end;
        let is_last = damaged.end == file_bytes;

        // In the middle of a file, some bytes must stand for the rest of the range. A gap alone could pass for the work
        // of compaction.
        let rest_end = if is_complete || is_last {
            written_end
        } else if written_end < damaged.end {
            damaged.end
        } else {
            written_end + HEADER_BYTES as u64
        };

        let fits = is_last || rest_end == damaged.end;
        Self { file_bytes, damaged, written_end, rest_end, is_complete, is_last, fits }
    }

    /// Returns where a `position` at or after the end of the damaged range lies after the repair.
    const fn new_position(&self, position: u64) -> u64 {
        position - self.damaged.end + self.rest_end
    }

    /// Returns the segment's damaged ranges after the repair.
    fn remaining_damage(&self, ranges: DamagedRanges, replacement: &Replacement) -> Vec<Damage> {
        let DamagedRanges { before: mut remaining, target, after } = ranges;
        if !self.is_complete {
            remaining.push(Damage {
                bytes: self.written_end..self.rest_end,
                offsets: replacement.next_offset..target.offsets.end,
                is_unreadable: false,
                ..target
            });
        }

        for damage in after {
            let bytes = self.new_position(damage.bytes.start)..self.new_position(damage.bytes.end);
            remaining.push(Damage { bytes, ..damage });
        }

        remaining
    }
}

/// Returns whether a broker made up this batch for a gap that compaction left. Unlike a stored batch, it has no leader
/// epoch.
pub(super) const fn is_made_up(header: &BatchHeader) -> bool {
    header.record_count == 0 && header.leader_epoch.is_none()
}

/// Returns whether the first batch was made up for a gap.
fn starts_with_gap(records: &[u8]) -> bool {
    parse_header(records).is_ok_and(|header| is_made_up(&header))
}

impl Replacement {
    const fn len(&self) -> u64 {
        self.bytes.len() as u64
    }

    /// Returns whether these are the batches that `damage` held: they fill its bytes exactly, and the damaged copy of
    /// the last one still has the same base offset and CRC. At the end of a file, further batches may be missing.
    fn restores_all_of(&self, segment: &Segment, damage: &Damage) -> bool {
        let Range { start, end } = damage.bytes;
        let fits = end - start == self.len() && end < segment.size_bytes() && !damage.is_unreadable;
        if !fits {
            return false;
        }

        let Some(last) = self.headers.last() else { return false };
        let position = end - u64::from(last.size_bytes);
        let mut stored = [0; HEADER_BYTES];
        let is_readable = segment.file().is_ok_and(|file| file.read_exact_at(position, &mut stored).is_ok());

        is_readable
            && parse_header(&stored)
                .is_ok_and(|header| header.base_offset == last.base_offset && header.crc == last.crc)
    }
}
