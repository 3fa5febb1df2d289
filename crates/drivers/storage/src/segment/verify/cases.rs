//! The table that decides whether a batch is intact.
//!
//! The CRC covers neither a batch's base offset nor its leader epoch. Those are compared with the neighboring batches
//! first, and with the log's leader epochs only if the neighbors cannot decide.

use ottla_protocol::ids::{LeaderEpoch, Offset};
use ottla_protocol::records::{BatchHeader, crc32c, parse_header};

use self::Verdict::{Damaged, Intact};
use super::{Boundary, Expected};
use crate::segment::scan::CRC_END;

/// No partition changes its leader this often between two batches.
pub(super) const MAX_EPOCH_STEP: i32 = 1 << 24;

/// Everything that is known about a batch whose header can be parsed.
#[derive(Debug)]
pub(super) struct Evidence<'a> {
    pub(super) expected: &'a Expected,
    /// Where the batch starts. Has the previous batch, unless the scan has started or resumed there.
    pub(super) at: Boundary,
    pub(super) header: BatchHeader,
    /// Why the CRC does not match or cannot be computed.
    pub(super) checksum_error: Option<String>,
    /// The unverified header of the segment's next batch, if there is one.
    pub(super) next: Option<BatchHeader>,
    /// Whether valid batches from another place start exactly at the end of the batch.
    pub(super) precedes_foreign_batches: bool,
}

/// One row of [`CASES`].
#[derive(Debug)]
pub(super) struct Case {
    #[cfg_attr(not(test), expect(dead_code, reason = "the test of the table identifies a row by its name"))]
    pub(super) name: &'static str,
    applies: fn(&Evidence<'_>) -> bool,
    pub(super) verdict: Verdict,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Verdict {
    Intact,
    Damaged(Defect),
}

/// What is wrong with a damaged batch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Defect {
    BaseOffset,
    EndOffset,
    Checksum,
    Overlap,
    Misdirected,
    Epoch,
}

/// The first case that applies decides.
#[rustfmt::skip]
pub(super) const CASES: &[Case] = &[
    case("wrong base offset",          has_wrong_base_offset,      Damaged(Defect::BaseOffset)),
    case("beyond the segment",         ends_beyond_segment,        Damaged(Defect::EndOffset)),
    case("wrong checksum",             has_wrong_checksum,         Damaged(Defect::Checksum)),
    case("gap and overlap",            overlaps_after_gap,         Damaged(Defect::Overlap)),
    case("before foreign batches",     precedes_foreign_batches,   Damaged(Defect::Misdirected)),
    case("epoch of a neighbor",        has_epoch_of_neighbor,      Intact),
    case("epoch between neighbors",    is_epoch_between_neighbors, Intact),
    case("epoch outside neighbors",    has_ordered_neighbors,      Damaged(Defect::Epoch)),
    case("first epoch above the next", is_first_epoch_above_next,  Damaged(Defect::Epoch)),
    case("epoch as recorded",          is_epoch_as_recorded,       Intact),
    case("epoch not as recorded",      is_epoch_recorded,          Damaged(Defect::Epoch)),
    case("last epoch falls",           does_last_epoch_fall,       Damaged(Defect::Epoch)),
    case("epoch jumps",                does_epoch_jump,            Damaged(Defect::Epoch)),
    case("nothing contradicts",        |_| true,                   Intact),
];

const fn case(name: &'static str, applies: fn(&Evidence<'_>) -> bool, verdict: Verdict) -> Case {
    Case { name, applies, verdict }
}

/// Returns the batch at the start of `bytes` and the bytes after it, if it is *ordinary*: its checksum matches, it has
/// the epoch of the previous batch, and its offsets continue those of both neighbors. That is a part of the case "epoch
/// of a neighbor", and nearly every batch of a log.
pub(super) fn ordinary_batch<'a>(
    bytes: &'a [u8],
    previous: &BatchHeader,
    expected: &Expected,
) -> Option<(BatchHeader, &'a [u8])> {
    let header = parse_header(bytes).ok()?;
    let (batch, rest) = bytes.split_at_checked(header.size_bytes as usize)?;
    let next_base = Offset::new(i64::from_be_bytes(*rest.first_chunk()?));

    let is_ordinary = header.base_offset == previous.next_offset()
        && header.leader_epoch == previous.leader_epoch
        && header.to_summary().is_ok()
        && header.next_offset() == next_base
        && next_base <= expected.end_offset
        && crc32c(batch.get(CRC_END..)?) == header.crc;
    is_ordinary.then_some((header, rest))
}

impl Evidence<'_> {
    /// Returns the case that decides.
    pub(super) fn case(&self) -> &'static Case {
        CASES.iter().find(|case| (case.applies)(self)).expect("the last case always applies")
    }

    pub(super) fn describe(&self, defect: Defect) -> String {
        let base = self.header.base_offset;
        match defect {
            Defect::BaseOffset => format!("the batch has base offset {base} instead of {}", self.at.next_offset),
            Defect::EndOffset => format!("the batch at offset {base} extends beyond the segment"),
            Defect::Checksum => self.checksum_error.clone().unwrap_or_default(),
            Defect::Overlap => format!("the batch at offset {base} overlaps the next one"),
            Defect::Misdirected => format!("misplaced batches follow the one at offset {base}"),
            Defect::Epoch => format!("the batch at offset {base} has a wrong leader epoch"),
        }
    }
}

fn has_wrong_base_offset(batch: &Evidence<'_>) -> bool {
    !batch.expected.can_follow(batch.at.next_offset, batch.header.base_offset)
}

fn ends_beyond_segment(batch: &Evidence<'_>) -> bool {
    batch.header.next_offset() > batch.expected.end_offset
}

fn has_wrong_checksum(batch: &Evidence<'_>) -> bool {
    batch.checksum_error.is_some()
}

/// A base offset that is too high passes for a gap, unless the next batch contradicts it.
fn overlaps_after_gap(batch: &Evidence<'_>) -> bool {
    batch.header.base_offset > batch.at.next_offset
        && batch.next.is_some_and(|next| next.base_offset < batch.header.next_offset())
}

/// The misdirected write may have begun between the batch's base offset and its CRC, and replaced its records too.
fn precedes_foreign_batches(batch: &Evidence<'_>) -> bool {
    batch.precedes_foreign_batches
}

fn has_epoch_of_neighbor(batch: &Evidence<'_>) -> bool {
    let epoch = batch.header.leader_epoch;
    batch.at.previous.is_some_and(|previous| previous.leader_epoch == epoch)
        || batch.next.is_some_and(|next| next.leader_epoch == epoch)
}

fn is_epoch_between_neighbors(batch: &Evidence<'_>) -> bool {
    neighbor_epochs(batch).is_some_and(|[before, own, after]| before <= own && own <= after)
}

/// Neighbors that contradict each other are no evidence.
fn has_ordered_neighbors(batch: &Evidence<'_>) -> bool {
    neighbor_epochs(batch).is_some_and(|[before, _, after]| before <= after)
}

/// Returns the epochs before the batch, of the batch and after it, if both neighbors are known.
fn neighbor_epochs(batch: &Evidence<'_>) -> Option<[Option<LeaderEpoch>; 3]> {
    let next = batch.next?;
    if let Some(previous) = batch.at.previous {
        return Some([previous.leader_epoch, batch.header.leader_epoch, next.leader_epoch]);
    }
    if is_epoch_recorded(batch) {
        return None;
    }

    // During recovery, the log's epochs end with the previous batch, so they stand in for it.
    let before = batch.expected.epochs.epoch_at(Offset::new(batch.header.base_offset.get() - 1))?;
    Some([Some(before), Some(epoch_of(&batch.header)), Some(epoch_of(&next))])
}

/// Without a previous batch, the next one counts only if the log's epochs confirm it, or the difference is huge.
fn is_first_epoch_above_next(batch: &Evidence<'_>) -> bool {
    let (None, Some(next)) = (batch.at.previous, batch.next) else { return false };

    let excess = epoch_of(&batch.header).get() - epoch_of(&next).get();
    let is_next_confirmed = batch.expected.epochs.epoch_at(next.base_offset) == Some(epoch_of(&next));
    (excess > 0 && is_next_confirmed) || excess >= MAX_EPOCH_STEP
}

fn is_epoch_as_recorded(batch: &Evidence<'_>) -> bool {
    let recorded = batch.expected.epochs.epoch_at(batch.header.base_offset);
    is_epoch_recorded(batch) && recorded.is_none_or(|recorded| recorded == epoch_of(&batch.header))
}

fn is_epoch_recorded(batch: &Evidence<'_>) -> bool {
    batch.header.base_offset < batch.expected.epochs_end
}

fn does_last_epoch_fall(batch: &Evidence<'_>) -> bool {
    batch.next.is_none() && epoch_step(batch).is_some_and(|step| step < 0)
}

fn does_epoch_jump(batch: &Evidence<'_>) -> bool {
    epoch_step(batch).is_some_and(|step| step.abs() >= MAX_EPOCH_STEP)
}

/// Returns by how much the epoch exceeds that of the previous batch.
fn epoch_step(batch: &Evidence<'_>) -> Option<i32> {
    Some(epoch_of(&batch.header).get() - batch.at.previous?.leader_epoch?.get())
}

fn epoch_of(header: &BatchHeader) -> LeaderEpoch {
    header.leader_epoch.unwrap_or(LeaderEpoch::new(0))
}
