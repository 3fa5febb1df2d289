//! `<base>.txnindex`: the transactions whose abort marker is in the segment.
//!
//! Apache Kafka's format has no checksum, so the log's bounds keep one. The first lookup verifies the whole file, and
//! remembers the running CRC at the start of each block of entries. Every lookup then verifies the blocks that it
//! reads. An index that fails, or has no checksum, answers no lookup until it has been rebuilt from the batches.

use std::io;
use std::ops::Range;
use std::path::Path;

use ottla_protocol::ids::{Offset, ProducerId};
use ottla_protocol::records::crc32c_append;
use ottla_storage_api::log::AbortedTransaction;
use parking_lot::Mutex;

use super::entries::EntryFile;
use crate::files::bounds::IndexChecksum;
use crate::files::names::FileKind;
use crate::segment::Shared;

const ENTRY_BYTES: usize = 34;
const VERSION: i16 = 0;
/// The number of entries that a lookup reads and verifies at once: about 4 KiB.
const BLOCK_ENTRIES: usize = 120;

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

impl IndexChecksum {
    pub(crate) fn add(&mut self, entry: &AbortedEntry) {
        self.count += 1;
        self.crc = crc32c_append(self.crc, &entry.encode());
    }
}

/// The result of a lookup in one index.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Lookup {
    /// No later segment has a matching entry.
    Complete,
    /// The next segment may have more.
    Continues,
    /// The index is not known to be intact.
    Untrusted,
}

/// Holds 34-byte entries, ordered by marker offset. Most segments have no aborted transactions, and therefore no index
/// file.
#[derive(Debug)]
pub(crate) struct TransactionIndex {
    base: Offset,
    entries: EntryFile<ENTRY_BYTES>,
    /// Locked while the entries are read or changed.
    integrity: Mutex<Integrity>,
}

/// What is known about the entries.
#[derive(Debug)]
enum Integrity {
    /// They must match this.
    Known(Summary),
    /// No checksum was recorded, and nothing has needed them yet.
    Unknown,
    /// They have to be rebuilt.
    AwaitsRebuild,
}

#[derive(Debug, Default)]
struct Summary {
    checksum: IndexChecksum,
    /// Empty until the whole file has been verified.
    blocks: Vec<Block>,
}

/// The start of [`BLOCK_ENTRIES`] entries.
#[derive(Debug, Clone, Copy)]
struct Block {
    first_marker: Offset,
    /// The checksum of the earlier entries.
    before: IndexChecksum,
}

impl Summary {
    fn of(entries: &[AbortedEntry]) -> Self {
        let mut summary = Self::default();
        for entry in entries {
            summary.add(entry);
        }
        summary
    }

    const fn is_verified(&self) -> bool {
        self.checksum.count == 0 || !self.blocks.is_empty()
    }

    fn add(&mut self, entry: &AbortedEntry) {
        if self.is_verified() && (self.checksum.count as usize).is_multiple_of(BLOCK_ENTRIES) {
            self.blocks.push(Block { first_marker: entry.last_offset, before: self.checksum });
        }
        self.checksum.add(entry);
    }

    /// Returns the first block that may have a marker at or above `offset`.
    fn block_of(&self, offset: Offset) -> usize {
        self.blocks.partition_point(|block| block.first_marker <= offset).saturating_sub(1)
    }
}

impl TransactionIndex {
    /// Returns the index of a new segment.
    pub(crate) fn new(shared: &Shared, dir: &Path, base: Offset) -> Self {
        let entries = EntryFile::new(shared, FileKind::TransactionIndex.path(dir, base));
        Self { base, entries, integrity: Mutex::new(Integrity::Known(Summary::default())) }
    }

    /// Returns the index of an existing segment. It is untrusted until it gets a checksum with [`Self::expect`].
    pub(crate) fn load(shared: &Shared, dir: &Path, base: Offset) -> io::Result<Self> {
        let path = FileKind::TransactionIndex.path(dir, base);
        let entries = EntryFile::load(shared, path.clone())?.unwrap_or_else(|| EntryFile::new(shared, path));
        Ok(Self { base, entries, integrity: Mutex::new(Integrity::Unknown) })
    }

    /// Sets the checksum of a loaded index, if there is one. Does not read the file.
    pub(crate) fn expect(&self, checksum: Option<IndexChecksum>) {
        *self.integrity.lock() = match checksum {
            None => Integrity::Unknown,
            Some(checksum) if checksum.count as usize != self.entries.len() => Integrity::AwaitsRebuild,
            Some(checksum) => Integrity::Known(Summary { checksum, blocks: Vec::new() }),
        };
    }

    pub(crate) const fn file(&self) -> &EntryFile<ENTRY_BYTES> {
        &self.entries
    }

    /// Returns the checksum that the entries must have.
    pub(crate) fn checksum(&self) -> Option<IndexChecksum> {
        match &*self.integrity.lock() {
            Integrity::Known(summary) => Some(summary.checksum),
            Integrity::Unknown | Integrity::AwaitsRebuild => None,
        }
    }

    /// Returns the checksum of the entries whose marker is below `offset`, if they are intact.
    pub(crate) fn checksum_below(&self, offset: Offset) -> Option<IndexChecksum> {
        self.verified(&mut self.integrity.lock(), |summary| self.prefix(summary, offset))
    }

    pub(crate) fn push(&self, entry: AbortedEntry) -> io::Result<()> {
        let mut integrity = self.integrity.lock();
        if let Integrity::Known(summary) = &mut *integrity {
            summary.add(&entry);
        }
        self.entries.push(entry.encode())
    }

    /// Adds the aborted transactions that overlap `[from, upper)` to `found`.
    ///
    /// The scan starts at the first entry whose marker is at or above `from`. It stops once an entry's last stable
    /// offset shows that every transaction that began below `upper` has ended.
    pub(crate) fn collect(&self, from: Offset, upper: Offset, found: &mut Vec<AbortedEntry>) -> Lookup {
        let lookup = self.verified(&mut self.integrity.lock(), |summary| {
            for block in summary.block_of(from)..summary.blocks.len() {
                for entry in self.read_block(summary, block)?.into_iter().filter(|entry| entry.last_offset >= from) {
                    if entry.first_offset < upper {
                        found.push(entry);
                    }
                    if entry.last_stable_offset >= upper {
                        return Some(Lookup::Complete);
                    }
                }
            }

            Some(Lookup::Continues)
        });
        lookup.unwrap_or(Lookup::Untrusted)
    }

    /// Removes the entries whose marker is at or above `offset`. Works even if the disk is full.
    pub(crate) fn truncate(&self, offset: Offset) -> io::Result<()> {
        let mut integrity = self.integrity.lock();
        if offset <= self.base {
            *integrity = Integrity::Known(Summary::default());
            return self.entries.truncate(0);
        }

        let truncated = self.verified(&mut integrity, |summary| {
            summary.checksum = self.prefix(summary, offset)?;
            summary.blocks.truncate((summary.checksum.count as usize).div_ceil(BLOCK_ENTRIES));
            Some(summary.checksum.count as usize)
        });
        if let Some(count) = truncated {
            return self.entries.truncate(count);
        }

        // Apache Kafka or an earlier version would use the file as it is, so keep as much as is plausible.
        if self.entries.retain_valid_prefix(|before, entry| is_plausible(before, entry, offset)).is_err() {
            *integrity = Integrity::AwaitsRebuild;
            self.entries.truncate(0)?;
        }
        Ok(())
    }

    /// Verifies the file that is in the directory now, and requests a rebuild unless it is known to be intact.
    pub(crate) fn scrub(&self) {
        let mut integrity = self.integrity.lock();
        self.entries.close();

        let is_intact = matches!(&*integrity, Integrity::Known(known) if self.summarize(known.checksum).is_some());
        if !is_intact {
            *integrity = Integrity::AwaitsRebuild;
        }
    }

    /// Requests a rebuild of an index that has no checksum.
    pub(crate) fn request_rebuild(&self) {
        let mut integrity = self.integrity.lock();
        if matches!(*integrity, Integrity::Unknown) {
            *integrity = Integrity::AwaitsRebuild;
        }
    }

    /// Withdraws the request for a rebuild. The index stays untrusted.
    pub(crate) fn postpone_rebuild(&self) {
        *self.integrity.lock() = Integrity::Unknown;
    }

    pub(crate) fn awaits_rebuild(&self) -> bool {
        matches!(*self.integrity.lock(), Integrity::AwaitsRebuild)
    }

    /// Trusts the file in the directory if it has exactly these rebuilt entries. Returns whether it has.
    pub(crate) fn confirm(&self, rebuilt: &[AbortedEntry]) -> bool {
        let mut integrity = self.integrity.lock();
        self.entries.close();

        let stored = self.entries.read_all();
        let is_same = stored.is_ok_and(|stored| stored.into_iter().eq(rebuilt.iter().map(AbortedEntry::encode)));
        if is_same {
            *integrity = Integrity::Known(Summary::of(rebuilt));
        }
        is_same
    }

    /// Replaces the entries with rebuilt ones. If the disk is full, they stay in memory.
    pub(crate) fn rewrite(&self, rebuilt: &[AbortedEntry]) -> io::Result<()> {
        let mut integrity = self.integrity.lock();
        *integrity = Integrity::AwaitsRebuild;

        self.entries.truncate(0)?;
        for entry in rebuilt {
            self.entries.push(entry.encode())?;
        }

        *integrity = Integrity::Known(Summary::of(rebuilt));
        Ok(())
    }

    /// Runs `query` if the entries have a checksum, after verifying the whole file once. Requests a rebuild if that
    /// fails, or if `query` finds a damaged block and returns `None`.
    fn verified<T>(&self, integrity: &mut Integrity, query: impl FnOnce(&mut Summary) -> Option<T>) -> Option<T> {
        let Integrity::Known(summary) = integrity else { return None };
        if !summary.is_verified()
            && let Some(verified) = self.summarize(summary.checksum)
        {
            *summary = verified;
        }

        let result = if summary.is_verified() { query(summary) } else { None };
        if result.is_none() {
            *integrity = Integrity::AwaitsRebuild;
        }
        result
    }

    /// Reads all entries, and returns their summary if they match `expected`.
    fn summarize(&self, expected: IndexChecksum) -> Option<Summary> {
        let count = expected.count as usize;
        let mut summary = Summary::default();
        for start in (0..count).step_by(BLOCK_ENTRIES) {
            for entry in self.read(start..count.min(start + BLOCK_ENTRIES))? {
                summary.add(&entry);
            }
        }

        (summary.checksum == expected).then_some(summary)
    }

    /// Returns the checksum of the entries whose marker is below `offset`, or `None` if their last block is damaged.
    fn prefix(&self, summary: &Summary, offset: Offset) -> Option<IndexChecksum> {
        let at = summary.block_of(offset);
        let Some(block) = summary.blocks.get(at) else { return Some(IndexChecksum::default()) };

        let mut checksum = block.before;
        for entry in self.read_block(summary, at)?.iter().take_while(|entry| entry.last_offset < offset) {
            checksum.add(entry);
        }
        Some(checksum)
    }

    /// Returns the entries of a block, or `None` if they are damaged.
    fn read_block(&self, summary: &Summary, at: usize) -> Option<Vec<AbortedEntry>> {
        let before = summary.blocks[at].before;
        let after = summary.blocks.get(at + 1).map_or(summary.checksum, |next| next.before);

        let bytes = self.entries.read_range(before.count as usize..after.count as usize).ok()?;
        if crc32c_append(before.crc, bytes.as_flattened()) != after.crc {
            return None;
        }
        bytes.iter().map(decode).collect()
    }

    /// Returns the entries at these positions, or `None` if they are unreadable or malformed.
    fn read(&self, positions: Range<usize>) -> Option<Vec<AbortedEntry>> {
        self.entries.read_range(positions).ok()?.iter().map(decode).collect()
    }
}

/// Returns whether `entry` can follow `before` in an index whose markers are below `end`.
fn is_plausible(before: Option<&[u8; ENTRY_BYTES]>, entry: &[u8; ENTRY_BYTES], end: Offset) -> bool {
    let Some(entry) = decode(entry) else { return false };
    let follows = before.and_then(decode).is_none_or(|before| before.last_offset < entry.last_offset);

    // A power loss can leave a zeroed entry, which would look like an aborted transaction of producer 0.
    let is_zeroed = entry.last_offset == Offset::ZERO && entry.last_stable_offset == Offset::ZERO;
    follows && !is_zeroed && entry.last_offset < end && entry.first_offset <= entry.last_offset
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
        let mut out = [0; ENTRY_BYTES];
        out[..2].copy_from_slice(&VERSION.to_be_bytes());
        out[2..].copy_from_slice(fields.map(i64::to_be_bytes).as_flattened());
        out
    }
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
