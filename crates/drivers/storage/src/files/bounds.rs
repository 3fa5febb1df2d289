//! `ottla.bounds`: where a log starts, and which sealed segments and leader epochs it has (ADR 0030).
//!
//! The file has a header with the log start, the legal gaps and the omissions, and optionally a body with the rest.
//! Each part has its own checksum, so the body can be cut off, which needs no free space.

use std::io::{self, IoSlice};
use std::ops::Range;
use std::path::Path;

use bytes::{Buf as _, BufMut as _, TryGetError};
use ottla_extension::omissions::Omissions;
use ottla_protocol::ids::{LeaderEpoch, LogId, Offset};
use ottla_protocol::records::{crc32c, crc32c_append};
use ottla_storage_api::log::EpochCache;

use super::names::{self, DirName};
use super::{checkpoint, partition_metadata};
use crate::disk::{read_file, replace_file};
use crate::error::into_fatal;
use crate::gaps::Gaps;
use crate::{Disk, FileMode};

/// The file name.
pub(crate) const NAME: &str = "ottla.bounds";
/// An empty file without which the bounds are ignored. Its name is that of a deleted segment, so a broker that does not
/// maintain the bounds, such as Apache Kafka, removes it before it changes the log.
pub(crate) const SENTINEL: &str = "09223372036854775807.log.deleted";

/// Stands for the omissions of a log whose bounds were written in an earlier version.
pub(crate) const UNKNOWN_OMISSIONS: Omissions = Omissions { end: Offset::new(i64::MAX), fingerprint: 0 };

/// Version 1 has added the gaps, and version 2 the omissions and the checksums of the transaction indexes.
const VERSION: i16 = 2;
/// The size of the header in each version.
const HEADER_BYTES: [usize; 3] = [18, 27, 43];
/// Enough for ten million segments.
const MAX_BYTES: u64 = 256 << 20;

/// What a log is known to contain. The log may have more: further segments, or longer ones.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct Bounds {
    /// The log start offset.
    pub(crate) start: Offset,
    /// The leader epoch of the last deleted record, if it is known.
    pub(crate) epoch_before_start: Option<LeaderEpoch>,
    pub(crate) gaps: Gaps,
    pub(crate) omissions: Omissions,
    /// The base offset of the first segment. Any earlier ones are being deleted. `None` if the segments are unknown.
    pub(crate) first_base: Option<Offset>,
    /// Sealed segments that are durable together with their indexes, sorted by base offset.
    pub(crate) sealed: Vec<Extent>,
    /// The durable part of the transaction index of the segment that contains the recovery point.
    pub(crate) checkpointed: Option<IndexPrefix>,
    /// The leader epochs, of which only those below the recovery point count.
    pub(crate) epochs: EpochCache,
}

/// The offsets and the size of a sealed segment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Extent {
    pub(crate) base: Offset,
    /// The base offset of the next segment.
    pub(crate) end: Offset,
    /// The file has at least this size.
    pub(crate) size_bytes: u64,
    /// `None` if the transaction index is not known to be intact.
    pub(crate) txn_index: Option<IndexChecksum>,
}

/// The number of entries of a transaction index, and the CRC-32C of their bytes. The default is that of an empty index.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct IndexChecksum {
    pub(crate) count: u32,
    pub(crate) crc: u32,
}

/// The entries of a segment's transaction index whose markers are below `end`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct IndexPrefix {
    pub(crate) base: Offset,
    pub(crate) end: Offset,
    pub(crate) checksum: IndexChecksum,
}

impl Bounds {
    /// Returns the offset below which the log is durable, if a sealed segment shows that.
    pub(crate) fn sealed_end(&self) -> Option<Offset> {
        self.sealed.last().map(|last| last.end)
    }

    /// Returns the base offsets of the segments that are known to have been created. The first may be repeated.
    pub(crate) fn bases(&self) -> impl Iterator<Item = Offset> {
        self.first_base.into_iter().chain(self.sealed.iter().map(|extent| extent.base)).chain(self.sealed_end())
    }

    /// Returns the minimum size of the segment file at `base`.
    pub(crate) fn size_bytes(&self, base: Offset) -> u64 {
        self.extent(base).map_or(0, |extent| extent.size_bytes)
    }

    /// Returns the sealed segment at `base`.
    pub(crate) fn extent(&self, base: Offset) -> Option<&Extent> {
        self.sealed.get(self.sealed.binary_search_by_key(&base, |extent| extent.base).ok()?)
    }

    /// Returns whether the segment at `base` was being rewritten, so that its indexes may be incomplete. Its offsets are
    /// then listed without a size.
    pub(crate) fn is_being_rewritten(&self, base: Offset) -> bool {
        let listed = self.sealed.get(self.sealed.partition_point(|extent| extent.end <= base));
        listed.is_some_and(|extent| extent.base <= base && extent.size_bytes == 0)
    }

    /// Replaces the checksum of the transaction index at `base`, if that segment is listed as sealed.
    pub(crate) fn set_txn_index(&mut self, base: Offset, checksum: Option<IndexChecksum>) {
        if let Ok(at) = self.sealed.binary_search_by_key(&base, |extent| extent.base) {
            self.sealed[at].txn_index = checksum;
        }
    }

    /// Raises the log start offset to `start`, unless it is already that high.
    pub(crate) fn raise_start(&mut self, start: Offset, epoch_before_start: Option<LeaderEpoch>) {
        if start > self.start {
            self.start = start;
            self.epoch_before_start = epoch_before_start;
            self.remove_below_start();
        }
    }

    /// Removes the segments before the one at `first_base`.
    pub(crate) fn remove_front(&mut self, first_base: Offset) {
        self.first_base = self.first_base.max(Some(first_base));
        self.sealed.retain(|extent| extent.base >= first_base);
    }

    /// Adds those of a log's sealed segments that follow the known ones.
    pub(crate) fn extend(&mut self, sealed: impl Iterator<Item = Extent>) {
        let Some(known_end) = self.sealed_end().or(self.first_base) else { return };
        self.sealed.extend(sealed.filter(|extent| extent.base >= known_end));
        self.remove_below_start();
    }

    /// Replaces the segments that start within `new` with that one.
    pub(crate) fn replace(&mut self, new: Extent) {
        let Some(first_base) = self.first_base else { return };
        if new.end <= first_base {
            return;
        }

        let from = self.sealed.partition_point(|extent| extent.base < new.base);
        let to = self.sealed.partition_point(|extent| extent.base < new.end);
        self.sealed.drain(from..to);

        // After a failed compaction, the previous extent may still cover several segments.
        if let Some(previous) = self.sealed.get_mut(..from).and_then(<[_]>::last_mut) {
            previous.end = previous.end.min(new.base);
        }

        self.sealed.insert(from, new);
        self.first_base = Some(first_base.min(new.base));
        self.remove_below_start();
    }

    fn remove_below_start(&mut self) {
        if let Some(last) = self.sealed.iter().rfind(|extent| extent.end <= self.start) {
            self.remove_front(last.end);
        }
    }

    fn encode(&self, log: LogId) -> Vec<u8> {
        let mut content = Vec::new();
        content.put_i16(VERSION);
        content.put_i64(self.start.get());
        content.put_i32(self.epoch_before_start.map_or(-1, LeaderEpoch::get));
        content.put_u8(self.gaps.is_compacted.into());
        content.put_i64(self.gaps.inherited_end.get());
        content.put_i64(self.omissions.end.get());
        content.put_u64(self.omissions.fingerprint);
        content.put_u32(checksum(log, &content));

        if let Some(first_base) = self.first_base {
            content.put_i64(first_base.get());
            content.put_u64(self.epochs.entries().len() as u64);

            for (epoch, start) in self.epochs.entries() {
                content.put_i32(epoch.get());
                content.put_i64(start.get());
            }

            put_index_checksum(&mut content, self.checkpointed.map(|prefix| prefix.checksum));
            if let Some(prefix) = self.checkpointed {
                content.put_i64(prefix.base.get());
                content.put_i64(prefix.end.get());
            }

            for extent in &self.sealed {
                content.put_i64(extent.base.get());
                content.put_i64(extent.end.get());
                content.put_u64(extent.size_bytes);
                put_index_checksum(&mut content, extent.txn_index);
            }

            content.put_u32(checksum(log, &content));
        }

        content
    }

    fn decode(log: LogId, content: &[u8]) -> Option<Self> {
        let header_bytes = header_bytes(*content.first_chunk()?)?;
        let mut header = without_checksum(log, content.get(..header_bytes)?)?;
        let version = header.try_get_i16().ok()?;

        let mut bounds = Self::decode_header(version, header).ok()?;
        if let Some(body) = without_checksum(log, content).and_then(|checked| checked.get(header_bytes..)) {
            bounds.decode_body(version, body).ok()?;
        }
        Some(bounds)
    }

    fn decode_header(version: i16, mut header: &[u8]) -> Result<Self, TryGetError> {
        let start = Offset::new(header.try_get_i64()?);
        let epoch_before_start = LeaderEpoch::from_wire(header.try_get_i32()?);

        let mut gaps = Gaps::UNKNOWN;
        if version >= 1 {
            gaps.is_compacted = header.try_get_u8()? != 0;
            gaps.inherited_end = Offset::new(header.try_get_i64()?);
        }

        let omissions = if version >= 2 {
            Omissions { end: Offset::new(header.try_get_i64()?), fingerprint: header.try_get_u64()? }
        } else if gaps == Gaps::default() {
            Omissions::default()
        } else {
            UNKNOWN_OMISSIONS
        };

        Ok(Self { start, epoch_before_start, gaps, omissions, ..Self::default() })
    }

    fn decode_body(&mut self, version: i16, mut body: &[u8]) -> Result<(), TryGetError> {
        self.first_base = Some(Offset::new(body.try_get_i64()?));
        for _ in 0..body.try_get_u64()? {
            let epoch = LeaderEpoch::new(body.try_get_i32()?);
            self.epochs.assign(epoch, Offset::new(body.try_get_i64()?));
        }

        if let Some(checksum) = get_index_checksum(version, &mut body)? {
            let base = Offset::new(body.try_get_i64()?);
            let end = Offset::new(body.try_get_i64()?);
            self.checkpointed = Some(IndexPrefix { base, end, checksum });
        }

        while !body.is_empty() {
            let base = Offset::new(body.try_get_i64()?);
            let end = Offset::new(body.try_get_i64()?);
            let size_bytes = body.try_get_u64()?;
            let txn_index = get_index_checksum(version, &mut body)?;
            self.sealed.push(Extent { base, end, size_bytes, txn_index });
        }

        Ok(())
    }
}

/// Returns the size of the header of a file that starts with `version`, or `None` if that version is unknown.
fn header_bytes(version: [u8; 2]) -> Option<usize> {
    HEADER_BYTES.get(usize::from(u16::from_be_bytes(version))).copied()
}

fn put_index_checksum(content: &mut Vec<u8>, checksum: Option<IndexChecksum>) {
    content.put_u8(checksum.is_some().into());
    if let Some(IndexChecksum { count, crc }) = checksum {
        content.put_u32(count);
        content.put_u32(crc);
    }
}

fn get_index_checksum(version: i16, body: &mut &[u8]) -> Result<Option<IndexChecksum>, TryGetError> {
    if version < 2 || body.try_get_u8()? == 0 {
        return Ok(None);
    }
    Ok(Some(IndexChecksum { count: body.try_get_u32()?, crc: body.try_get_u32()? }))
}

/// Covers the log's id too, so that a file that was copied from another log cannot delete records.
fn checksum(log: LogId, bytes: &[u8]) -> u32 {
    let topic = crc32c(&log.topic_id.as_u128().to_be_bytes());
    let partition = crc32c_append(topic, &log.partition.get().to_be_bytes());
    crc32c_append(partition, bytes)
}

/// Returns the bytes before a trailing CRC-32C, if it matches them.
fn without_checksum(log: LogId, bytes: &[u8]) -> Option<&[u8]> {
    let (checked, crc) = bytes.split_last_chunk()?;
    (checksum(log, checked) == u32::from_be_bytes(*crc)).then_some(checked)
}

/// Reads the bounds in a partition directory. Returns `None` if they are missing, damaged or outdated.
pub(crate) fn read(disk: &dyn Disk, dir: &Path, log: LogId) -> Option<Bounds> {
    disk.file_len(&dir.join(SENTINEL)).ok()?;
    Bounds::decode(log, &read_file(disk, &dir.join(NAME), MAX_BYTES).ok()??)
}

/// Like [`read`], for a log whose id only its directory shows.
pub(crate) fn read_with_id(disk: &dyn Disk, dir: &Path) -> Option<(LogId, Bounds)> {
    let DirName::Partition(_, partition) = names::parse_dir(dir.file_name()?.to_str()?) else { return None };
    let log = LogId { topic_id: partition_metadata::read(disk, dir).ok()??, partition };
    Some((log, read(disk, dir, log)?))
}

/// Returns whether `bounds` are an old copy: the leader epoch checkpoint confirms a higher log start offset.
/// `checkpointed` runs from the checkpointed log start offset to the checkpointed recovery point.
pub(crate) fn is_old_copy(disk: &dyn Disk, dir: &Path, bounds: &Bounds, checkpointed: Range<Offset>) -> bool {
    if checkpointed.start <= bounds.start {
        return false;
    }

    let epochs = checkpoint::read_epochs(disk, &dir.join(checkpoint::LEADER_EPOCHS)).unwrap_or_default();
    let Some(&(_, first)) = epochs.first() else { return false };

    // An empty log keeps the epoch of its last deleted record.
    let is_emptied = checkpointed.start == checkpointed.end && first.next() == checkpointed.start;
    first > bounds.start && (first == checkpointed.start || is_emptied)
}

/// Replaces the bounds, durably. Outdated ones must have been [removed](remove), or a crash could make them valid.
pub(crate) fn write(disk: &dyn Disk, dir: &Path, log: LogId, bounds: &Bounds) -> io::Result<()> {
    let sentinel = dir.join(SENTINEL);
    if disk.file_len(&sentinel).is_err() {
        disk.open(&sentinel, FileMode::Create)?;
    }
    replace_file(disk, &dir.join(NAME), &bounds.encode(log))
}

/// Writes the default bounds, which say only that a new log has no gaps. Losing them is safe, so they are not flushed.
pub(crate) fn write_default(disk: &dyn Disk, dir: &Path, log: LogId) -> io::Result<()> {
    disk.open(&dir.join(SENTINEL), FileMode::Create)?;
    disk.open(&dir.join(NAME), FileMode::CreateEmpty)?.write_at(0, &[IoSlice::new(&Bounds::default().encode(log))])
}

/// Durably cuts off the body, if the file exists.
pub(crate) fn remove_body(disk: &dyn Disk, dir: &Path) -> io::Result<()> {
    let file = match disk.open(&dir.join(NAME), FileMode::Write) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
        other => other?,
    };

    // A file whose header is damaged or unreadable is worthless.
    let mut version = [0; 2];
    let kept_bytes = file.read_exact_at(0, &mut version).ok().and_then(|()| header_bytes(version)).unwrap_or(0);
    file.set_len(file.len()?.min(kept_bytes as u64))?;
    file.sync_data()
}

/// Removes the bounds, durably.
pub(crate) fn remove(disk: &dyn Disk, dir: &Path) -> io::Result<()> {
    disk.remove_file(&dir.join(NAME))?;
    disk.sync_dir(dir).map_err(into_fatal)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn version_0_keeps_its_content_and_allows_any_gap() {
        let log = LogId::METADATA;
        let mut content = Vec::new();
        content.put_i16(0);
        content.put_i64(7);
        content.put_i32(-1);
        content.put_u32(checksum(log, &content));
        content.put_i64(5);
        content.put_u64(0);
        content.put_u32(checksum(log, &content));

        let bounds = Bounds::decode(log, &content).unwrap();
        assert_eq!((bounds.start.get(), bounds.first_base, bounds.gaps), (7, Some(Offset::new(5)), Gaps::UNKNOWN));
    }

    #[test]
    fn version_1_keeps_its_segments_and_knows_no_omissions_of_a_compacted_log() {
        let log = LogId::METADATA;
        for (is_compacted, omissions) in [(0, Omissions::default()), (1, UNKNOWN_OMISSIONS)] {
            let mut content = Vec::new();
            content.put_i16(1);
            content.put_i64(7);
            content.put_i32(-1);
            content.put_u8(is_compacted);
            content.put_i64(0);
            content.put_u32(checksum(log, &content));
            for field in [5, 0, 5, 9, 100] {
                content.put_i64(field);
            }
            content.put_u32(checksum(log, &content));

            let bounds = Bounds::decode(log, &content).unwrap();
            let extent = Extent { base: Offset::new(5), end: Offset::new(9), size_bytes: 100, txn_index: None };
            assert_eq!((&bounds.sealed, bounds.omissions), (&vec![extent], omissions));
            assert_eq!(Bounds::decode(log, &bounds.encode(log)), Some(bounds));
        }
    }

    #[test]
    fn a_failed_compaction_does_not_make_a_merged_segment_the_first_one() {
        let extent =
            |base, end| Extent { base: Offset::new(base), end: Offset::new(end), size_bytes: 1, txn_index: None };
        let mut bounds = Bounds { first_base: Some(Offset::ZERO), ..Bounds::default() };
        bounds.extend((0..4).map(|n| extent(10 * n, 10 * n + 10)));
        // The first swap fails, so the segment at offset 10 remains for the second.
        bounds.replace(extent(0, 30));
        bounds.replace(extent(10, 40));
        bounds.raise_start(Offset::new(35), None);
        assert_eq!((bounds.first_base, bounds.sealed), (Some(Offset::new(10)), vec![extent(10, 40)]));
    }
}
