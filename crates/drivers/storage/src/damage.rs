//! Finds and removes damage in the files of a log (ADR 0019). A running node uses these operations through
//! [`LogManager`](crate::LogManager); the public ones also work on the directory of a stopped node.

use std::io::{self, IoSlice};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use ottla_protocol::ids::{LeaderEpoch, Offset};
use ottla_protocol::records::{BatchBuilder, BatchError, HEADER_BYTES, crc32c, parse_header};
use ottla_storage_api::log::StorageError;

use crate::disk::SECTOR_BYTES;
use crate::error::{IoResultExt, into_fatal, is_bad_medium};
use crate::files::bounds;
use crate::files::names::{CLEANED, CUT, FileKind, REBUILD_MARKER, append_suffix};
pub use crate::segment::{BatchInfo, Boundary, Damage, Expected, Found, Verifier};
use crate::segment::{BatchScanner, Step, remove_if_exists};
use crate::{Disk, DiskFile, FileMode};

/// The position in a batch of the first byte that its CRC covers.
pub(crate) const CHECKSUMMED_FROM: usize = 21;
/// The size of each read when a file is copied.
const COPY_BYTES: u64 = 256 << 10;

/// Gives up the records of a damaged range in the segment `base` of the partition directory `dir`, which no node may
/// be using. Returns the file that keeps the damaged bytes.
///
/// The range is replaced with a batch without records that has the leader epoch `epoch`. This moves the bytes after
/// it, so give up the ranges of a segment from the last to the first. The next start rebuilds the indexes and the
/// producer state.
///
/// # Errors
/// Fails on an I/O error or a full disk. The segment is then either unchanged or completely rewritten.
pub fn give_up(
    disk: &dyn Disk,
    dir: &Path,
    base: Offset,
    damage: &Damage,
    epoch: LeaderEpoch,
) -> Result<PathBuf, StorageError> {
    let path = FileKind::Log.path(dir, base);
    let file = disk.open(&path, FileMode::Create).context("open", &path)?;
    let kept = keep_bytes(disk, dir, &*file, damage.bytes.clone(), damage.offsets.start)?;
    let filler = if damage.offsets.is_empty() { Bytes::new() } else { gap_batch(&damage.offsets, Some(epoch)) };
    let len = file.len().context("stat", &path)?;
    let copy = write_copy(disk, &path, &*file, len, &damage.bytes, &filler)?;
    disk.open(&dir.join(REBUILD_MARKER), FileMode::Create).context("create a file in", dir)?;

    if let Some((log, mut recorded)) = bounds::read_with_id(disk, dir)
        && let Some(extent) = recorded.sealed.iter_mut().find(|extent| extent.base == base)
    {
        let removed_bytes = (damage.bytes.end - damage.bytes.start).saturating_sub(filler.len() as u64);
        extent.size_bytes = extent.size_bytes.saturating_sub(removed_bytes);
        bounds::write(disk, dir, log, &recorded).context("write", &dir.join(bounds::NAME))?;
    }

    remove_indexes(disk, dir, base)?;
    install_copy(disk, dir, &copy, &path).map(|()| kept)
}

/// Builds a batch without records that covers `offsets`, or as many of them as one batch can.
pub(crate) fn gap_batch(offsets: &Range<Offset>, epoch: Option<LeaderEpoch>) -> Bytes {
    let last_offset_delta = i32::try_from(offsets.end.get() - offsets.start.get() - 1).unwrap_or(i32::MAX);
    let mut builder = BatchBuilder::new().base_offset(offsets.start).last_offset_delta(last_offset_delta);
    if let Some(epoch) = epoch {
        builder = builder.leader_epoch(epoch);
    }

    builder.build()
}

/// Returns whether a crash can explain damage to unflushed batches. Either the file ends within the first damaged
/// batch, or a write that did not reach the device has left zeros in one of that batch's sectors.
/// `damaged` is the range of bytes up to the next intact batch, and `base_offset` the offset at which it should start.
pub(crate) fn is_torn_write(
    file: &Arc<dyn DiskFile>,
    file_bytes: u64,
    damaged: &Range<u64>,
    base_offset: Offset,
) -> bool {
    let batch_bytes = match BatchScanner::new(Arc::clone(file), damaged.start, file_bytes).next_header() {
        Ok(Step::Corrupt { reason: BatchError::Incomplete { .. }, .. }) if damaged.end >= file_bytes => {
            return true;
        }
        Ok(Step::Batch { header, .. }) => Some(header.size_bytes),
        Ok(Step::Corrupt { .. } | Step::End) | Err(_) => None,
    };

    let base_offset = base_offset.get().to_be_bytes();
    let batch_end = damaged.end.min(damaged.start + batch_bytes.map_or(HEADER_BYTES as u64, u64::from));

    let mut sector = [0; SECTOR_BYTES];
    let mut start = damaged.start;
    while start < batch_end {
        let end = (start + 1).next_multiple_of(SECTOR_BYTES as u64).min(batch_end);
        let bytes = sector.get_mut(..usize::try_from(end - start).unwrap_or(0)).unwrap_or_default();

        // An intact batch starts with the high bytes of its base offset, and usually ends with a few zeros.
        let is_telling = if start == damaged.start
            && let Some(expected) = base_offset.get(..bytes.len())
        {
            expected.iter().any(|byte| *byte != 0)
        } else {
            bytes.len() >= size_of::<u32>() || is_only_tail_wrong(file.as_ref(), damaged.start..end, bytes.len())
        };

        if is_telling && file.read_exact_at(start, bytes).is_ok() && bytes.iter().all(|byte| *byte == 0) {
            return true;
        }

        start = end;
    }

    damaged.is_empty()
}

/// Returns whether the damaged batch in `range` would have a valid checksum if its last `tail_bytes` were different.
/// They must be fewer than those of the checksum, or they could give it any value.
fn is_only_tail_wrong(file: &dyn DiskFile, range: Range<u64>, tail_bytes: usize) -> bool {
    /// The reversed polynomial of CRC-32C.
    const POLYNOMIAL: u32 = 0x82f6_3b78;

    let mut bytes = vec![0; usize::try_from(range.end - range.start).unwrap_or(0)];
    let header = file.read_exact_at(range.start, &mut bytes).ok().and_then(|()| parse_header(&bytes).ok());
    let Some((header, checksummed)) = header.zip(bytes.get(CHECKSUMMED_FROM..)) else { return false };

    // A CRC is linear, so running it backward turns the difference of the checksums into that of the tails.
    let mut difference = crc32c(checksummed) ^ header.crc;
    for _ in 0..8 * tail_bytes {
        difference = if difference >> 31 == 1 { ((difference ^ POLYNOMIAL) << 1) | 1 } else { difference << 1 };
    }

    difference != 0 && difference >> (8 * tail_bytes) == 0
}

/// Durably copies `bytes` of `file`, which held the records from `offset` on, to a new file in `dir`. Returns its path.
pub(crate) fn keep_bytes(
    disk: &dyn Disk,
    dir: &Path,
    file: &dyn DiskFile,
    bytes: Range<u64>,
    offset: Offset,
) -> Result<PathBuf, StorageError> {
    let path = unused_cut_path(disk, dir, offset)?;
    write_file(disk, &path, |to| copy(file, bytes, to, 0))?;
    disk.sync_dir(dir).map_err(into_fatal).context("flush", dir)?;
    Ok(path)
}

/// Returns a new path for bytes that are cut from a log at `offset`. Apache Kafka ignores such files.
pub(crate) fn unused_cut_path(disk: &dyn Disk, dir: &Path, offset: Offset) -> Result<PathBuf, StorageError> {
    let taken = disk.list(dir).context("list", dir)?;
    let mut names = (0..=taken.len()).map(|number| format!("{:020}-{number}{CUT}", offset.get()));
    let name = names.find(|name| taken.iter().all(|entry| entry.name != *name));
    Ok(dir.join(name.expect("there are more names than entries")))
}

/// Writes a synced copy of the first `len` bytes of the segment file at `path`, with `replacement` instead of the bytes
/// in `range`. Returns the path of the copy, which the next start deletes unless [`install_copy`] was called.
pub(crate) fn write_copy(
    disk: &dyn Disk,
    path: &Path,
    file: &dyn DiskFile,
    len: u64,
    range: &Range<u64>,
    replacement: &[u8],
) -> Result<PathBuf, StorageError> {
    let copy_path = append_suffix(path, CLEANED);
    write_file(disk, &copy_path, |to| {
        copy(file, 0..range.start, to, 0)?;
        to.write_at(range.start, &[IoSlice::new(replacement)])?;
        copy(file, range.end..len, to, range.start + replacement.len() as u64)
    })?;

    Ok(copy_path)
}

/// Durably replaces a segment file with the result of [`write_copy`]. Its indexes must have been removed.
pub(crate) fn install_copy(disk: &dyn Disk, dir: &Path, copy: &Path, path: &Path) -> Result<(), StorageError> {
    disk.rename(copy, path).map_err(into_fatal).context("rename", copy)?;
    disk.sync_dir(dir).map_err(into_fatal).context("flush", dir)
}

/// Durably removes the offset index and the time index of a segment.
pub(crate) fn remove_indexes(disk: &dyn Disk, dir: &Path, base: Offset) -> Result<(), StorageError> {
    remove_if_exists(disk, &FileKind::OffsetIndex.path(dir, base))?;
    remove_if_exists(disk, &FileKind::TimeIndex.path(dir, base))?;
    disk.sync_dir(dir).map_err(into_fatal).context("flush", dir)
}

/// Creates, fills and syncs a file. Removes it on error.
fn write_file(
    disk: &dyn Disk,
    path: &Path,
    fill: impl FnOnce(&dyn DiskFile) -> io::Result<()>,
) -> Result<(), StorageError> {
    let written = disk.open(path, FileMode::CreateEmpty).and_then(|file| fill(&*file).and_then(|()| file.sync_data()));
    written.context("write", path).inspect_err(|_| drop(disk.remove_file(path)))
}

/// Copies `range` of `from` to `position` in `to`. Sectors that cannot be read become zeros, which the batches'
/// checksums then reveal.
fn copy(from: &dyn DiskFile, range: Range<u64>, to: &dyn DiskFile, position: u64) -> io::Result<()> {
    let mut start = range.start;
    while start < range.end {
        let end = ((start / COPY_BYTES + 1) * COPY_BYTES).min(range.end);
        let mut buffer = vec![0; usize::try_from(end - start).map_err(io::Error::other)?];
        if from.read_at(start, &mut buffer).is_err() {
            // Fail if the whole device has stopped working, instead of replacing the file with zeros.
            from.len()?;

            let first =
                usize::try_from((start + 1).next_multiple_of(SECTOR_BYTES as u64) - start).map_err(io::Error::other)?;
            let (head, rest) = buffer.split_at_mut(first.min(usize::try_from(end - start).unwrap_or(first)));

            let mut at = start;
            for sector in [head].into_iter().chain(rest.chunks_mut(SECTOR_BYTES)) {
                match from.read_at(at, sector) {
                    Ok(_) => {}
                    Err(error) if is_bad_medium(&error) => sector.fill(0),
                    Err(error) => return Err(error),
                }
                at += sector.len() as u64;
            }
        }

        to.write_at(position + (start - range.start), &[IoSlice::new(&buffer)])?;
        start = end;
    }

    Ok(())
}

#[cfg(test)]
mod tests {
    use ottla_protocol::ids::Timestamp;
    use ottla_protocol::records::{NewRecord, RecordHeader};

    use super::*;
    use crate::MemDisk;

    #[test]
    fn a_few_zeros_in_the_last_sector_mean_a_torn_write_only_if_they_explain_the_checksum() {
        for tail_bytes in 1..4 {
            for (written_tail, is_torn) in [(b"abc", true), (b"\0\0\0", false)] {
                let headers = &[RecordHeader { key: b"k", value: Some(written_tail) }];
                let mut batch = BatchBuilder::new().base_offset(Offset::new(7));
                batch.push(&NewRecord { timestamp: Timestamp::new(1), key: None, value: Some(b"value"), headers });
                let mut batch = batch.build().to_vec();
                let tail_start = batch.len() - tail_bytes;
                batch[tail_start..].fill(0);
                if !is_torn {
                    batch[HEADER_BYTES] ^= 1;
                }
                let bytes = (SECTOR_BYTES - tail_start) as u64..(SECTOR_BYTES + tail_bytes) as u64;
                let file = MemDisk::new(0).open(Path::new("/log"), FileMode::Create).unwrap();
                file.write_at(bytes.start, &[IoSlice::new(&batch)]).unwrap();
                assert_eq!(is_torn_write(&file, bytes.end, &bytes, Offset::new(7)), is_torn, "{tail_bytes} bytes");
            }
        }
    }
}
