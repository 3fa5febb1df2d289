//! Verifies the batches in the metadata log's segments and snapshots, without modifying a file.

use std::io::{self, ErrorKind};
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;
use ottla_protocol::ids::{LeaderEpoch, Offset};
use ottla_protocol::records::{BatchHeader, BatchView, ControlType, HEADER_BYTES, batches, crc32c, parse_header};
use ottla_storage_api::log::StorageError;

use crate::damage::{CHECKSUMMED_FROM, is_torn_write};
use crate::error::{IoResultExt, is_bad_medium};
use crate::files::names::FileKind;
use crate::{Disk, DiskFile, FileMode};

/// The end of a hole that no intact batch or later segment follows.
pub(super) const UNBOUNDED: Offset = Offset::new(i64::MAX);

/// A batch with a valid CRC. Its base offset and leader epoch, which the CRC does not cover, agree with its neighbours.
#[derive(Debug)]
pub(super) struct IntactBatch {
    pub(super) header: BatchHeader,
    pub(super) bytes: Bytes,
    /// The batch's position in its segment file.
    position: u64,
}

impl IntactBatch {
    pub(super) fn epoch(&self) -> i32 {
        epoch_of(&self.header)
    }
}

/// A range of offsets without intact batches.
#[derive(Debug)]
pub(super) struct Hole {
    pub(super) offsets: Range<Offset>,
    /// Whether a power loss can leave such a hole in unflushed data.
    pub(super) may_be_torn: bool,
    /// The file, the position and the offsets, for the operator.
    pub(super) detail: String,
}

/// The content of consecutive segments.
#[derive(Debug, Default)]
pub(super) struct Segments {
    pub(super) batches: Vec<IntactBatch>,
    pub(super) holes: Vec<Hole>,
}

impl Segments {
    /// Reads the segments with these sorted base offsets. May skip the first segment's batches below `from`.
    pub(super) fn read(disk: &dyn Disk, dir: &Path, bases: &[Offset], from: Offset) -> Result<Self, StorageError> {
        let mut found = Self::default();
        for (at, base) in bases.iter().copied().enumerate() {
            let path = FileKind::Log.path(dir, base);
            let next_base = bases.get(at + 1).copied().unwrap_or(UNBOUNDED);

            let indexed = if at == 0 { find_indexed(disk, dir, base, from) } else { None };
            let (position, first) = indexed.unwrap_or((0, base));
            match read_from(disk, &path, position)? {
                Ok(bytes) => {
                    let file = disk.open(&path, FileMode::Read).context("open", &path)?;
                    found.add_segment(&file, &path, &bytes, position, first..next_base);
                }
                Err(error) => found.add_hole(&path, &format!("cannot be read ({error})"), base..next_base, false),
            }
        }

        Ok(found)
    }

    /// Adds the `bytes` that a segment has at position `start` and beyond. They should hold `offsets`.
    fn add_segment(
        &mut self,
        file: &Arc<dyn DiskFile>,
        path: &Path,
        bytes: &Bytes,
        start: u64,
        offsets: Range<Offset>,
    ) {
        let mut at = 0;
        let mut next = offsets.start;
        while let Some(rest) = bytes.get(at..).filter(|rest| !rest.is_empty()) {
            let mut position = start + at as u64;
            let view = parse_checked(rest).filter(|view| view.header().base_offset == next);
            if let Some(view) = view
                && self.continues_epoch(&view)
            {
                at += view.bytes().len();
                next = view.header().next_offset();
                self.batches.push(IntactBatch {
                    header: *view.header(),
                    bytes: bytes.slice_ref(view.bytes()),
                    position,
                });

                continue;
            }

            let (resume_at, end) = find_intact(bytes, at + 1, next, offsets.end).unwrap_or((bytes.len(), offsets.end));
            // The scan leaves a torn tail to log recovery, so it must not take more for torn than recovery does.
            let damaged = position..start + resume_at as u64;
            let may_be_torn =
                is_torn_write(file, start + bytes.len() as u64, &damaged, next) && !has_corrupt_length(rest);

            if view.is_some()
                && let Some(suspect) = self.take_unconfirmed_epoch()
            {
                position = suspect.position;
                next = suspect.header.base_offset;
            }

            self.add_hole(path, &format!("is corrupt at byte {position}"), next..end, may_be_torn);
            at = resume_at;
            next = end;
        }

        if next != offsets.end && offsets.end != UNBOUNDED {
            self.add_hole(path, "is not continued by the next segment", next..offsets.end, true);
        }
    }

    /// Returns whether a batch has a plausible leader epoch. Only a LeaderChange record starts a new epoch.
    fn continues_epoch(&self, view: &BatchView<'_>) -> bool {
        let previous = self.batches.last().filter(|last| last.header.next_offset() == view.header().base_offset);
        let epoch = epoch_of(view.header());
        previous.is_none_or(|previous| {
            epoch == previous.epoch() || (epoch > previous.epoch() && has_control(view, ControlType::LeaderChange))
        })
    }

    /// Removes the last batch unless its predecessor has the same epoch. When two batches disagree on the epoch, either
    /// of them may be the damaged one.
    fn take_unconfirmed_epoch(&mut self) -> Option<IntactBatch> {
        let is_confirmed = matches!(self.batches.as_slice(), [.., before, last] if before.epoch() == last.epoch());
        if is_confirmed { None } else { self.batches.pop() }
    }

    pub(super) fn add_hole(&mut self, path: &Path, problem: &str, offsets: Range<Offset>, may_be_torn: bool) {
        let affected = match offsets.end {
            UNBOUNDED => format!("offsets from {}", offsets.start),
            end => format!("offsets {} to {}", offsets.start, end.get() - 1),
        };
        self.holes.push(Hole { detail: format!("{} {problem} ({affected})", path.display()), offsets, may_be_torn });
    }
}

/// Checks that a snapshot consists of intact batches and ends with its footer. Returns the problem otherwise.
pub(super) fn check_snapshot(bytes: &[u8]) -> Result<(), String> {
    let mut position = 0;
    let mut is_complete = false;
    for view in batches(bytes) {
        let view = view.ok().filter(|view| view.check_crc().is_ok());
        let view = view.ok_or_else(|| format!("is corrupt at byte {position}"))?;
        position += view.bytes().len();
        is_complete = has_control(&view, ControlType::SnapshotFooter);
    }

    if is_complete { Ok(()) } else { Err(format!("ends at byte {position} without a footer")) }
}

/// Returns the intact batches at the start of `bytes`.
pub(super) fn intact_prefix(bytes: &Bytes) -> Bytes {
    let intact = batches(bytes).map_while(Result::ok).take_while(|view| view.check_crc().is_ok());
    bytes.slice(..intact.map(|view| view.bytes().len()).sum::<usize>())
}

/// Reads a file from `position` to its end. The inner error means that the file is missing or that its content is
/// unreadable. The outer one means that it cannot be opened or read for a reason that is no sign of damage.
pub(super) fn read_from(disk: &dyn Disk, path: &Path, position: u64) -> Result<io::Result<Bytes>, StorageError> {
    let file = match disk.open(path, FileMode::Read) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Err(error)),
        opened => opened.context("open", path)?,
    };

    let read = file.len().and_then(|len| {
        let mut bytes = vec![0; usize::try_from(len.saturating_sub(position)).map_err(io::Error::other)?];
        file.read_exact_at(position, &mut bytes).map(|()| bytes.into())
    });
    match read {
        Err(error) if !is_bad_medium(&error) => Err(error).context("read", path),
        read => Ok(read),
    }
}

/// Returns the position and base offset of the last indexed batch below `from`, if the index and the batch agree.
fn find_indexed(disk: &dyn Disk, dir: &Path, base: Offset, from: Offset) -> Option<(u64, Offset)> {
    let index = read_from(disk, &FileKind::OffsetIndex.path(dir, base), 0).ok()?.ok()?;
    let entries = index.as_chunks::<8>().0.iter().map(|entry| u64::from_be_bytes(*entry));
    let entries = entries.map(|entry| (base.get().saturating_add((entry >> 32).cast_signed()), entry & 0xffff_ffff));
    let (last_offset, position) = entries.filter(|(offset, _)| *offset < from.get()).max()?;
    let mut header = [0; HEADER_BYTES];
    disk.open(&FileKind::Log.path(dir, base), FileMode::Read).ok()?.read_exact_at(position, &mut header).ok()?;

    let header = parse_header(&header).ok().filter(|header| header.last_offset().get() == last_offset)?;
    Some((position, header.base_offset))
}

/// Returns the position and base offset of the first intact batch at or after byte `from` whose base offset is above
/// `after` and below `before`.
fn find_intact(bytes: &[u8], from: usize, after: Offset, before: Offset) -> Option<(usize, Offset)> {
    for at in from..bytes.len() {
        let Some(view) = bytes.get(at..).and_then(parse_checked) else { continue };
        let base_offset = view.header().base_offset;
        if after < base_offset && base_offset < before {
            return Some((at, base_offset));
        }
    }
    None
}

fn parse_checked(bytes: &[u8]) -> Option<BatchView<'_>> {
    BatchView::parse(bytes).ok().filter(|view| view.check_crc().is_ok())
}

fn epoch_of(header: &BatchHeader) -> i32 {
    header.leader_epoch.map_or(-1, LeaderEpoch::get)
}

fn has_control(view: &BatchView<'_>, kind: ControlType) -> bool {
    let mut records = view.records().into_iter().flatten().map_while(Result::ok);
    view.header().attributes.is_control() && records.any(|it| it.key.and_then(ControlType::from_key) == Some(kind))
}

/// Returns whether `rest` seems to be cut short, although its CRC shows that it is a complete batch.
fn has_corrupt_length(rest: &[u8]) -> bool {
    parse_header(rest).is_ok_and(|header| {
        rest.len() < header.size_bytes as usize && rest.get(CHECKSUMMED_FROM..).map(crc32c) == Some(header.crc)
    })
}
