//! Inspects log directories that Apache Kafka has used, before Ottla changes any file in them.

use std::io;
use std::path::{Path, PathBuf};

use bytes::Bytes;
use ottla_protocol::ids::{Offset, PartitionId};
use ottla_protocol::records::{HEADER_BYTES, is_legacy_message, legacy_message_bytes};
use ottla_storage_api::log::StoredMetadata;

use super::{LogManagerConfig, StartError, log_dir, reserve};
use crate::disk::read_file;
use crate::files::names::{self, DirName, FileKind};
use crate::files::properties;
use crate::segment::{BatchScanner, Step};
use crate::{Disk, FileMode};

const MAX_SNAPSHOT_BYTES: u64 = 1 << 30;

/// Checks the log directories that Ottla was not the last to use. If there are any, returns the node's metadata for the
/// engine to check. Does not modify the disk. Skips what it cannot read, because the normal startup reports that.
///
/// # Errors
/// Fails if a replica has records in the message format v0 or v1.
pub fn inspect_takeover(disk: &dyn Disk, config: &LogManagerConfig) -> Result<Option<StoredMetadata>, StartError> {
    let taken_over: Vec<_> = config.all_dirs().filter(|dir| is_foreign(disk, dir)).collect();
    for log_dir in &taken_over {
        check_partitions(disk, log_dir)?;
    }

    if taken_over.is_empty() {
        return Ok(None);
    }
    let Some(log_dir) = config.metadata_dir() else { return Ok(None) };

    let mut stored = StoredMetadata::default();
    let dir = log_dir.join(names::partition_dir(names::METADATA_TOPIC, PartitionId::new(0)));
    let _ = read_metadata(disk, &dir, &mut stored);
    Ok(Some(stored))
}

/// Apache Kafka creates no reserve, and removes the lock file when it shuts down. Ottla leaves both files in place.
fn is_foreign(disk: &dyn Disk, log_dir: &Path) -> bool {
    let has = |name| disk.file_len(&log_dir.join(name)).is_ok();
    has(properties::NAME) && !(has(reserve::NAME) && has(log_dir::LOCK))
}

fn check_partitions(disk: &dyn Disk, log_dir: &Path) -> Result<(), StartError> {
    for entry in disk.list(log_dir).into_iter().flatten().filter(|entry| entry.is_dir) {
        let path = log_dir.join(&entry.name);
        let DirName::Partition(topic, _) = names::parse_dir(&entry.name) else { continue };

        let mut segments = segment_paths(disk, &path).into_iter().flatten();
        if let Some(segment) = segments.find(|path| starts_with_legacy_message(disk, path).unwrap_or(false)) {
            return Err(StartError(format!(
                "{} has records in the message format v0 or v1, which Ottla cannot read. Start Apache Kafka again, \
                 and copy topic {topic} to a new topic or delete those records",
                segment.display()
            )));
        }
    }

    Ok(())
}

/// Returns the segment files of a log, oldest first.
fn segment_paths(disk: &dyn Disk, dir: &Path) -> io::Result<Vec<PathBuf>> {
    let is_segment = |name: &str| matches!(names::parse_segment_file(name), Some((_, FileKind::Log, "")));
    Ok(disk.list(dir)?.iter().filter(|entry| is_segment(&entry.name)).map(|entry| dir.join(&entry.name)).collect())
}

/// The first message is enough, because Kafka does not support lowering the message format of a topic.
fn starts_with_legacy_message(disk: &dyn Disk, segment: &Path) -> io::Result<bool> {
    let file = disk.open(segment, FileMode::Read)?;
    let mut header = [0; HEADER_BYTES];
    file.read_at(0, &mut header)?;

    let Some(size_bytes) = legacy_message_bytes(&header) else { return Ok(false) };
    if size_bytes as u64 > file.len()? {
        return Ok(false);
    }

    let mut message = vec![0; size_bytes];
    file.read_exact_at(0, &mut message)?;
    Ok(is_legacy_message(&message))
}

/// Reads the latest snapshot in the metadata log's directory, and the batches after it.
pub(crate) fn read_metadata(disk: &dyn Disk, dir: &Path, stored: &mut StoredMetadata) -> io::Result<()> {
    let newest = disk.list(dir)?.iter().filter_map(|entry| names::parse_metadata_snapshot(&entry.name)).max();
    if let Some((end_offset, epoch)) = newest {
        let content = read_file(disk, &dir.join(names::metadata_snapshot(end_offset, epoch)), MAX_SNAPSHOT_BYTES)?;
        stored.snapshot = content.map(|content| (end_offset, epoch, Bytes::from(content)));
    }

    let from = newest.map_or(Offset::ZERO, |(end_offset, _)| end_offset);
    for path in segment_paths(disk, dir)? {
        let mut scanner = BatchScanner::new(disk.open(&path, FileMode::Read)?, 0, disk.file_len(&path)?);
        while let Step::Batch { position, header } = scanner.next_header()? {
            if header.next_offset() > from {
                stored.batches.push(scanner.load(position, &header)?);
            }
        }
    }

    Ok(())
}
