//! `<base>.txnindex`: the transactions whose abort marker is in the segment.

use std::io;
use std::path::Path;

use ottla_protocol::ids::{Offset, ProducerId};
use ottla_protocol::log::AbortedTransaction;

use super::entries::{Entries, EntryFile};
use crate::files::names::FileKind;
use crate::segment::Shared;

const ENTRY_BYTES: usize = 34;
const VERSION: i16 = 0;
/// Read size for a lookup.
const LOOKUP_BYTES: usize = 4 << 10;

/// An entry of the transaction index.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct AbortedEntry {
    pub(crate) producer_id: ProducerId,
    pub(crate) first_offset: Offset,
    /// The offset of the abort marker.
    pub(crate) last_offset: Offset,
    /// The last stable offset just after the marker was written.
    pub(crate) last_stable_offset: Offset,
}

/// Holds 34-byte entries, ordered by marker offset. Most segments have no aborted transactions, and therefore no index
/// file.
#[derive(Debug)]
pub(crate) struct TransactionIndex {
    entries: EntryFile<ENTRY_BYTES>,
}

impl TransactionIndex {
    pub(crate) fn new(shared: &Shared, dir: &Path, base: Offset) -> Self {
        Self { entries: EntryFile::new(shared, FileKind::TransactionIndex.path(dir, base)) }
    }

    pub(crate) fn load(shared: &Shared, dir: &Path, base: Offset) -> io::Result<Self> {
        let path = FileKind::TransactionIndex.path(dir, base);
        Ok(match EntryFile::load(shared, path)? {
            Some(entries) => Self { entries },
            None => Self::new(shared, dir, base),
        })
    }

    pub(crate) const fn file(&self) -> &EntryFile<ENTRY_BYTES> {
        &self.entries
    }

    pub(crate) fn push(&self, entry: AbortedEntry) -> io::Result<()> {
        self.entries.push(entry.encode())
    }

    /// Returns the offset of the last abort marker.
    pub(crate) fn last_offset(&self) -> io::Result<Option<Offset>> {
        Ok(self.entries.last()?.as_ref().and_then(decode).map(|entry| entry.last_offset))
    }

    /// Adds the aborted transactions that overlap `[from, upper)` to `found`. Returns `true` if later segments need not
    /// be searched.
    ///
    /// The scan starts at the first entry whose marker is at or above `from`. It stops once an entry's last stable
    /// offset shows that every transaction that began below `upper` has ended.
    pub(crate) fn collect(&self, from: Offset, upper: Offset, found: &mut Vec<AbortedEntry>) -> io::Result<bool> {
        let entries = self.entries.snapshot()?;
        let mut at = count_below(&entries, from)?;
        while at < entries.len() {
            for entry in entries.chunk(at, LOOKUP_BYTES)? {
                let entry = decode(&entry).ok_or(io::ErrorKind::InvalidData)?;
                if entry.first_offset < upper {
                    found.push(entry);
                }

                if entry.last_stable_offset >= upper {
                    return Ok(true);
                }

                at += 1;
            }
        }

        Ok(false)
    }

    /// Removes the entries whose marker is at or above `offset`. Works even if the disk is full.
    pub(crate) fn truncate(&self, offset: Offset) -> io::Result<()> {
        self.entries.truncate(count_below(&self.entries.snapshot()?, offset)?)
    }

    /// Like `truncate`, but reads the whole index and also truncates it at the first invalid entry.
    pub(crate) fn truncate_invalid(&self, offset: Offset) -> io::Result<()> {
        self.entries.retain_valid_prefix(|before, entry| {
            let before = before.and_then(decode).map_or(-1, |before| before.last_offset.get());
            decode(entry).is_some_and(|entry| {
                // A power loss can leave a zeroed entry, which would look like an aborted transaction of producer 0.
                let is_zeroed = entry.last_offset == Offset::ZERO && entry.last_stable_offset == Offset::ZERO;
                !is_zeroed
                    && entry.last_offset.get() > before
                    && entry.last_offset < offset
                    && entry.first_offset <= entry.last_offset
            })
        })?;

        Ok(())
    }
}

impl AbortedEntry {
    /// Decodes a whole index. Returns `None` if it is malformed.
    pub(crate) fn decode_all(index: &[u8]) -> Option<Vec<Self>> {
        let (entries, []) = index.as_chunks() else { return None };
        entries.iter().map(decode).collect()
    }

    pub(crate) const fn to_transaction(self) -> AbortedTransaction {
        AbortedTransaction { producer_id: self.producer_id, first_offset: self.first_offset }
    }

    /// Returns the entry as it is stored in the file.
    pub(crate) fn encode(&self) -> [u8; ENTRY_BYTES] {
        let fields =
            [self.producer_id.get(), self.first_offset.get(), self.last_offset.get(), self.last_stable_offset.get()];
        let bytes = VERSION.to_be_bytes().into_iter().chain(fields.into_iter().flat_map(i64::to_be_bytes));
        let mut out = [0; ENTRY_BYTES];
        out.iter_mut().zip(bytes).for_each(|(to, from)| *to = from);
        out
    }
}

/// Returns the number of entries whose marker is below `offset`.
fn count_below(entries: &Entries<ENTRY_BYTES>, offset: Offset) -> io::Result<usize> {
    entries.partition_point(|entry| decode(entry).is_some_and(|entry| entry.last_offset < offset))
}

fn decode(entry: &[u8; ENTRY_BYTES]) -> Option<AbortedEntry> {
    let (version, rest) = entry.split_first_chunk()?;
    if i16::from_be_bytes(*version) != VERSION {
        return None;
    }

    let (fields, _) = rest.as_chunks();
    let [producer_id, first_offset, last_offset, last_stable_offset] =
        fields.try_into().ok().map(|fields: [[u8; 8]; 4]| fields.map(i64::from_be_bytes))?;
    Some(AbortedEntry {
        producer_id: ProducerId::new(producer_id),
        first_offset: Offset::new(first_offset),
        last_offset: Offset::new(last_offset),
        last_stable_offset: Offset::new(last_stable_offset),
    })
}
