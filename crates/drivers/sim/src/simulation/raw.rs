//! Reads segment files directly from the disk, bypassing the node and its storage layer.

use std::ops::Range;
use std::path::{Path, PathBuf};

use bytes::Bytes;
use ottla_collections::Order as _;
use ottla_protocol::ids::Offset;
use ottla_protocol::records::{BatchHeader, batches};
use ottla_storage::{Disk as _, FileMode, MemDisk};

/// An intact batch and its location on disk.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct StoredBatch {
    pub(super) header: BatchHeader,
    pub(super) file: PathBuf,
    pub(super) bytes: Range<u64>,
}

/// Returns the batches in a log's segments, in order, or nothing if the directory does not exist. Each segment is read
/// up to its first unreadable batch. A batch whose base offset goes backward is skipped as corrupt. The CRC cannot
/// detect this corruption, because it does not cover the base offset.
///
/// A segment ends at the base offset of the next one. Its file can be longer: if the fsync of a truncation was dropped,
/// a power loss restores the truncated batches. They are not part of the log, and the storage never serves them.
pub(super) fn stored(disk: &MemDisk, dir: &Path) -> Vec<StoredBatch> {
    let segments = segments(disk, dir);
    let ends = segments.iter().skip(1).map(|(base, _)| *base).chain([Offset::new(i64::MAX)]);
    let in_segments = segments.iter().zip(ends).flat_map(|((_, file), end)| {
        batches_of(disk, file).into_iter().take_while(move |stored| stored.header.base_offset < end)
    });

    let mut end = Offset::ZERO;
    let mut continues = |stored: &StoredBatch| {
        let is_next = stored.header.base_offset >= end;
        end = end.max(stored.header.next_offset());
        is_next
    };
    in_segments.filter(|stored| continues(stored)).collect()
}

/// Returns the base offset and the path of each segment in a log's directory, in order.
pub(super) fn segments(disk: &MemDisk, dir: &Path) -> Vec<(Offset, PathBuf)> {
    let names = disk.list(dir).unwrap_or_default().into_iter().map(|entry| entry.name);
    let segment = |name: String| Some((Offset::new(name.strip_suffix(".log")?.parse().ok()?), dir.join(name)));
    let mut segments: Vec<_> = names.filter_map(segment).collect();
    segments.order();
    segments
}

fn batches_of(disk: &MemDisk, file: &Path) -> Vec<StoredBatch> {
    let bytes = content(disk, file).unwrap_or_default();
    let mut at = 0;
    let mut found = Vec::new();
    for view in batches(&bytes).map_while(Result::ok).take_while(|view| view.check_crc().is_ok()) {
        let header = *view.header();
        let end = at + u64::from(header.size_bytes);
        found.push(StoredBatch { header, file: file.to_owned(), bytes: at..end });
        at = end;
    }

    found
}

/// Returns the bytes of a file.
pub(super) fn content(disk: &MemDisk, file: &Path) -> std::io::Result<Bytes> {
    let file = disk.open(file, FileMode::Read)?;
    let mut bytes = vec![0; usize::try_from(file.len()?).unwrap_or(usize::MAX)];
    let read = file.read_at(0, &mut bytes)?;
    bytes.truncate(read);
    Ok(bytes.into())
}

/// Returns the first offset that may have been lost to a dropped fsync. `segments` and `batches` are those of the log
/// before the crash.
///
/// This is the base offset of the first batch with lost bytes. If the lost bytes follow the readable batches of a
/// segment, their offsets are unknown, so the offset after those batches is returned. If `partition.metadata` was lost,
/// the whole log is lost.
pub(super) fn first_lost(disk: &MemDisk, segments: &[(Offset, PathBuf)], batches: &[StoredBatch]) -> Option<Offset> {
    let metadata = batches.first().map(|first| first.file.with_file_name("partition.metadata"));
    if metadata.is_some_and(|path| disk.lost_by_lying_syncs(&path).is_ok_and(|lost| !lost.is_empty())) {
        return Some(Offset::ZERO);
    }

    segments.iter().find_map(|(base, file)| {
        // If the power loss has undone the last rename of a compaction, recovery installs this file again.
        let swap = file.with_extension("log.swap");
        let lost = disk.lost_by_lying_syncs(&swap).or_else(|_| disk.lost_by_lying_syncs(file)).ok()?;
        let position = lost.first()?.start;

        let mut end = *base;
        for batch in batches.iter().filter(|batch| batch.file == *file) {
            if position < batch.bytes.end {
                return Some(batch.header.base_offset);
            }
            end = batch.header.next_offset();
        }

        Some(end)
    })
}

#[cfg(test)]
mod tests {
    use std::io::IoSlice;

    use ottla_protocol::records::BatchBuilder;
    use ottla_storage::{CrashKind, FaultPlan};

    use super::*;

    #[test]
    fn loss_is_found_in_a_segment_whose_first_batch_is_corrupt() {
        let disk = MemDisk::new(1);
        let dir = Path::new("/topic-0");
        disk.create_dir_all(dir).unwrap();
        let file = disk.open(&dir.join("00000000000000000007.log"), FileMode::CreateEmpty).unwrap();
        [Path::new("/"), dir].into_iter().for_each(|dir| disk.sync_dir(dir).unwrap());
        disk.set_faults(FaultPlan { lying_syncs_ppm: 1_000_000, ..FaultPlan::default() });
        file.write_at(0, &[IoSlice::new(&[0xff; 50_000])]).unwrap();
        file.sync_data().unwrap();
        let segments = segments(&disk, dir);
        let batches = stored(&disk, dir);
        assert_eq!(first_lost(&disk, &segments, &batches), None);
        let disk = disk.crash(CrashKind::Power { reorders_dir_entries: false });
        assert_eq!(first_lost(&disk, &segments, &batches), Some(Offset::new(7)));
    }

    #[test]
    fn segment_ends_at_the_next_base_offset() {
        let disk = MemDisk::new(1);
        let dir = Path::new("/topic-0");
        disk.create_dir_all(dir).unwrap();
        let path = |base: i64| dir.join(format!("{base:020}.log"));
        let batch = |base| BatchBuilder::new().base_offset(Offset::new(base)).last_offset_delta(1).build();
        // The log was truncated to offset 2 and then rolled, but the first file still has its old batch at 2.
        for (segment, bases) in [(0, [0, 2]), (2, [2, 4])] {
            let file = disk.open(&path(segment), FileMode::CreateEmpty).unwrap();
            file.write_at(0, &[IoSlice::new(&bases.map(batch).concat())]).unwrap();
        }
        let found: Vec<_> = stored(&disk, dir).into_iter().map(|it| (it.header.base_offset.get(), it.file)).collect();
        assert_eq!(found, [(0, path(0)), (2, path(2)), (4, path(2))]);
    }
}
