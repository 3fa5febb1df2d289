//! Replaces a damaged range with the batches of another replica.
//!
//! Replicas of a log that is not compacted are identical, so their batches fit the damaged bytes exactly and are
//! written in place. A crash during that write leaves a smaller damaged range. If the sizes differ or the device cannot
//! read the range, the segment file is copied instead.

use std::io::IoSlice;
use std::ops::Range;
use std::sync::Arc;

use ottla_protocol::ids::{LeaderEpoch, Offset};
use ottla_protocol::log::{LogRepair, StorageError};
use ottla_protocol::records::{BatchHeader, BatchView, HEADER_BYTES, batches, parse_header};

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

        let find = |segment: &Arc<Segment>| {
            let all = segment.health().damage;
            let at = all.iter().position(|damage| damage.offsets.start == job.from)?;
            Some((Arc::clone(segment), all, at))
        };
        let Some((segment, mut all, at)) = self.segments.read().iter().find_map(find) else { return Ok(0) };

        if self.config().cleanup_policy.compact || starts_with_gap(&job.records) {
            // The source may have compacted records that this replica has not.
            self.record_compaction()?;
        }

        let mut after = all.split_off(at);
        let (damage, replacement) = self.match_batches(&segment, &mut after, &job.records);
        if replacement.next_offset == damage.offsets.start && !damage.offsets.is_empty() {
            return Ok(0);
        }
        let Some(next_base) = self.seal(&segment, save)? else { return Ok(0) };

        segment.set_marked(true)?;

        // The transaction index still fits if the same batches come back.
        let is_transactional = replacement.headers.iter().any(|header| header.attributes.is_transactional());
        if is_transactional
            && (self.allows_gaps_in(segment.base) || damage.bytes.end - damage.bytes.start < replacement.len())
        {
            self.request_rebuild(segment.base)?;
        }

        if self.space_for(&segment, &damage) < replacement.len() && damage.bytes.start > 0 {
            return self.split(&segment, all, damage).and_then(|()| {
                drop(paused_round);
                self.repair(job, save)
            });
        }

        for header in &replacement.headers {
            self.correct_epoch(header);
        }

        self.write(&segment, next_base, (all, damage, after), &replacement).map(|()| replacement.len())
    }

    /// Removes the first damaged range from `ranges`, together with the nearby ones that `records` reach. Returns the
    /// combined range and its batches.
    fn match_batches(&self, segment: &Segment, ranges: &mut Vec<Damage>, records: &[u8]) -> (Damage, Replacement) {
        let mut damage = ranges.remove(0);
        while let Some(next) = ranges.first().filter(|next| next.bytes.start - damage.bytes.end <= NEARBY_BYTES) {
            let offsets = damage.offsets.start..next.offsets.start;
            if self.replacement(segment, &offsets, records, u64::MAX).next_offset < offsets.end {
                break;
            }

            let next = ranges.remove(0);
            damage.bytes.end = next.bytes.end;
            damage.offsets.end = next.offsets.end;
            damage.is_unreadable |= next.is_unreadable;
        }

        let mut replacement = self.replacement(segment, &damage.offsets, records, self.space_for(segment, &damage));
        if self.allows_gaps_in(segment.base) && replacement.restores_all_of(segment, &damage) {
            // Compaction has removed the other offsets. The replicas that could confirm this may be damaged there too.
            replacement.next_offset = damage.offsets.end;
        }

        let end = damage.offsets.end;
        let last = replacement.headers.last().map(BatchHeader::next_offset);
        let ends_with_gap = replacement.next_offset == end && last.unwrap_or(damage.offsets.start) < end;
        if ends_with_gap && damage.bytes.end == segment.size_bytes() {
            // Like compaction, end the segment with a batch, which shows that the file is complete.
            self.fill(&mut replacement, &(Offset::new(end.get() - 1)..end));
        }

        (damage, replacement)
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
    fn replacement(&self, segment: &Segment, offsets: &Range<Offset>, records: &[u8], max_bytes: u64) -> Replacement {
        let mut replacement = Replacement { bytes: Vec::new(), headers: Vec::new(), next_offset: offsets.start };
        let log_start = self.offsets().start;
        let allows_gaps = self.allows_gaps_in(segment.base);
        let skip_to = |replacement: &mut Replacement, to: Offset| {
            let gap = replacement.next_offset..to.min(offsets.end);
            if !gap.is_empty() && !allows_gaps {
                self.fill(replacement, &gap);
            }
            replacement.next_offset = replacement.next_offset.max(gap.end);
        };

        if offsets.end <= log_start {
            skip_to(&mut replacement, offsets.end);
        }

        // A Kafka broker does not verify what it sends, and the CRC does not cover the leader epoch.
        let epoch_at = |offset| self.derived().with_epochs(|epochs| epochs.epoch_at(offset));
        let lowest = epoch_at(Offset::new(offsets.start.get() - 1));
        let highest = if offsets.end < self.offsets().end { epoch_at(offsets.end) } else { None };
        let is_intact = |batch: &BatchView<'_>| {
            if batch.header().base_offset < offsets.end
                && let Some(epoch) = batch.header().leader_epoch
                && (lowest.is_some_and(|lowest| epoch < lowest) || highest.is_some_and(|highest| epoch > highest))
            {
                return false;
            }
            batch.check_crc().is_ok()
        };

        for batch in batches(records).map_while(Result::ok).take_while(is_intact) {
            let header = *batch.header();
            if allows_gaps || header.base_offset <= log_start {
                skip_to(&mut replacement, header.base_offset);
            }

            let is_full = replacement.len() > 0 && replacement.len() + u64::from(header.size_bytes) > max_bytes;
            if replacement.next_offset == offsets.end || header.base_offset > replacement.next_offset || is_full {
                break;
            }

            let is_filler = header.record_count == 0 && header.producer_id.is_none();
            if is_filler && (header.base_offset < replacement.next_offset || header.next_offset() > offsets.end) {
                skip_to(&mut replacement, header.next_offset());
            } else if header.leader_epoch.is_none() && is_filler {
                // The source has made up this batch for a gap that compaction left.
                if !allows_gaps {
                    break;
                }
                skip_to(&mut replacement, header.next_offset());
            } else if header.base_offset == replacement.next_offset && header.next_offset() <= offsets.end {
                replacement.bytes.extend_from_slice(batch.bytes());
                replacement.headers.push(header);
                replacement.next_offset = header.next_offset();
            } else {
                break;
            }
        }

        replacement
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
        marked.and_then(|()| self.reload(segment, base, before, || Ok(())))
    }

    /// Writes `replacement` over `damage`. `before` and `after` are the segment's other damaged ranges.
    fn write(
        &self,
        segment: &Segment,
        next_base: Offset,
        (before, damage, after): (Vec<Damage>, Damage, Vec<Damage>),
        replacement: &Replacement,
    ) -> Result<(), StorageError> {
        let path = segment.path();
        let size_bytes = segment.size_bytes();
        let is_complete = replacement.next_offset == damage.offsets.end;
        let written_end = damage.bytes.start + replacement.len();
        let is_last = damage.bytes.end == size_bytes;
        let fits =
            is_last || if is_complete { written_end == damage.bytes.end } else { written_end < damage.bytes.end };

        // In the middle of a file, some bytes must stand for the rest of the range. A gap alone could pass for the work
        // of compaction.
        let rest_end = match (is_complete || is_last, fits) {
            (true, _) => written_end,
            (false, true) => damage.bytes.end,
            (false, false) => written_end + HEADER_BYTES as u64,
        };

        let rest = Damage {
            bytes: written_end..rest_end,
            offsets: replacement.next_offset..damage.offsets.end,
            is_unreadable: false,
            ..damage.clone()
        };

        let moved = |position: u64| position - damage.bytes.end + rest_end;
        let after = after.into_iter().map(|it| Damage { bytes: moved(it.bytes.start)..moved(it.bytes.end), ..it });
        let remaining: Vec<Damage> = before.into_iter().chain((!is_complete).then_some(rest)).chain(after).collect();
        if !fits || damage.is_unreadable {
            coverage::REPAIR_COPIES_SEGMENT.hit();
            let (replaced, padding) =
                if fits && !is_last { (written_end, 0) } else { (damage.bytes.end, rest_end - written_end) };
            let mut bytes = replacement.bytes.clone();
            bytes.extend((0..padding).map(|_| 0));

            let range = damage.bytes.start..replaced;
            let copy = write_copy(self.disk(), path, &*segment.file()?, size_bytes, &range, &bytes)?;
            return self.reload(segment, next_base, remaining, || install_copy(self.disk(), &self.dir, &copy, path));
        }

        coverage::REPAIR_WRITES_IN_PLACE.hit();
        segment.detach_from_journal()?;

        let file = self.disk().open(path, FileMode::Write).context("open", path)?;
        let written = file.write_at(damage.bytes.start, &[IoSlice::new(&replacement.bytes)]);
        let written = written.and_then(|()| if is_last { file.set_len(written_end) } else { Ok(()) });

        // A write that fails halfway has restored some batches too, and the next scan counts on them.
        let flushed = file.sync_data().map_err(into_fatal).context("flush", path);
        flushed.and(written.context("write to", path))?;

        if is_complete {
            // The indexes omit the restored batches until the segment has been reloaded, which can fail.
            segment.suspect_anywhere();
        }

        segment.extend_over_damage(moved(size_bytes), next_base);
        segment.update_health(|health| health.damage.clone_from(&remaining));
        self.publish_damage();
        if is_complete { self.reload(segment, next_base, remaining, || Ok(())) } else { Ok(()) }
    }
}

/// Returns whether the first batch was made up for a gap. Unlike a stored batch, it has no leader epoch.
fn starts_with_gap(records: &[u8]) -> bool {
    parse_header(records).is_ok_and(|header| header.record_count == 0 && header.leader_epoch.is_none())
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
        segment.file().is_ok_and(|file| file.read_exact_at(position, &mut stored).is_ok())
            && parse_header(&stored).is_ok_and(|it| (it.base_offset, it.crc) == (last.base_offset, last.crc))
    }
}
