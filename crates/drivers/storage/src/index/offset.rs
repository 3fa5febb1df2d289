//! `<base>.index`: maps an offset to a file position at or before the batch that contains the offset.

use std::io;
use std::path::Path;

use ottla_protocol::ids::Offset;

use super::entries::EntryFile;
use crate::files::names::FileKind;
use crate::segment::Shared;

const ENTRY_BYTES: usize = 8;

/// Each 8-byte entry holds a batch's last offset, relative to the segment's base offset (u31), and the batch's position
/// (i32).
#[derive(Debug)]
pub(crate) struct OffsetIndex {
    base: Offset,
    pub(super) entries: EntryFile<ENTRY_BYTES>,
}

impl OffsetIndex {
    pub(crate) fn new(shared: &Shared, dir: &Path, base: Offset) -> Self {
        Self { base, entries: EntryFile::new(shared, FileKind::OffsetIndex.path(dir, base)) }
    }

    pub(crate) fn load(shared: &Shared, dir: &Path, base: Offset) -> io::Result<Option<Self>> {
        let entries = EntryFile::load(shared, FileKind::OffsetIndex.path(dir, base))?;
        Ok(entries.map(|entries| Self { base, entries }))
    }

    pub(crate) const fn file(&self) -> &EntryFile<ENTRY_BYTES> {
        &self.entries
    }

    /// Returns whether the index has reached `segment.index.bytes`.
    pub(crate) fn is_full(&self, max_bytes: u32) -> bool {
        self.entries.len() >= max_bytes as usize / ENTRY_BYTES
    }

    /// Adds an entry for the batch at `position`, whose last offset is `last_offset`.
    pub(crate) fn push(&self, last_offset: Offset, position: u64) -> io::Result<()> {
        let relative = u32::try_from(last_offset.get() - self.base.get()).map_err(|_| io::ErrorKind::InvalidData)?;
        let position = u32::try_from(position).map_err(|_| io::ErrorKind::InvalidData)?;
        self.entries.push(encode(relative, position))
    }

    /// Returns the batch position from the last entry whose offset is at or below `target`, or 0 if there is none.
    pub(crate) fn floor(&self, target: Offset) -> io::Result<u64> {
        self.floor_of_both(target, u64::MAX)
    }

    /// Like [`Self::floor`], but the entry must also be at or before `position`.
    pub(crate) fn floor_of_both(&self, target: Offset, position: u64) -> io::Result<u64> {
        Ok(self.floor_entry(target.get() - self.base.get(), position)?.1.into())
    }

    /// Returns the largest indexed position at or before `position`, or 0 if there is none.
    pub(crate) fn floor_position(&self, position: u64) -> io::Result<u64> {
        Ok(self.floor_entry(i64::MAX, position)?.1.into())
    }

    /// Returns the offset of the last entry at or before `position`, or the base offset if there is none.
    pub(crate) fn floor_offset(&self, position: u64) -> io::Result<Offset> {
        Ok(Offset::new(self.base.get() + i64::from(self.floor_entry(i64::MAX, position)?.0)))
    }

    fn floor_entry(&self, max_relative: i64, max_position: u64) -> io::Result<(u32, u32)> {
        let found = self.entries.snapshot()?.last_where(|entry| {
            let (relative, position) = decode(entry);
            i64::from(relative) <= max_relative && u64::from(position) <= max_position
        })?;
        Ok(found.map_or((0, 0), |(_, entry)| decode(&entry)))
    }

    /// Returns the offset of the last entry.
    pub(crate) fn last_offset(&self) -> io::Result<Option<Offset>> {
        let last = self.entries.last()?;
        Ok(last.map(|entry| Offset::new(self.base.get() + i64::from(decode(&entry).0))))
    }

    /// Reads all entries, each as an offset and a position.
    pub(crate) fn entries(&self) -> io::Result<Vec<(Offset, u64)>> {
        let absolute = |(relative, position)| (Offset::new(self.base.get() + i64::from(relative)), u64::from(position));
        Ok(self.entries.read_all()?.iter().map(decode).map(absolute).collect())
    }

    /// Removes the entries at or above `offset`.
    pub(crate) fn truncate(&self, offset: Offset) -> io::Result<()> {
        let relative = offset.get() - self.base.get();
        let keep = self.entries.snapshot()?.partition_point(|entry| i64::from(decode(entry).0) < relative)?;
        self.entries.truncate(keep)
    }

    /// Truncates the index at the first invalid entry, such as one left by a power loss or by preallocation. Returns
    /// whether any entry was removed.
    pub(crate) fn truncate_invalid(&self) -> io::Result<bool> {
        let before = self.entries.len();
        let kept = self.entries.retain_valid_prefix(|before, entry| {
            let (last, position) = decode(entry);
            let (last_before, position_before) = before.map_or((-1, 0), |entry| {
                let (last, position) = decode(entry);
                (i64::from(last), position)
            });

            // The first batch of a segment is never indexed, so position 0 is invalid.
            i64::from(last) > last_before && position > position_before && last <= i32::MAX as u32
        })?;
        Ok(kept < before)
    }
}

fn encode(relative: u32, position: u32) -> [u8; ENTRY_BYTES] {
    (u64::from(relative) << 32 | u64::from(position)).to_be_bytes()
}

const fn decode(entry: &[u8; ENTRY_BYTES]) -> (u32, u32) {
    let [a, b, c, d, e, f, g, h] = *entry;
    (u32::from_be_bytes([a, b, c, d]), u32::from_be_bytes([e, f, g, h]))
}
