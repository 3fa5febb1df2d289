//! Recovery from a failed fsync when the node's process restarts but the machine has not rebooted.
//!
//! The kernel tries to write a page once, reports the failure once, and marks the page clean. A restarted node reads
//! that page from the page cache, and its fsyncs succeed. A later power loss then loses the page, and recovery
//! truncates all flushed data after it. To prevent this, segments that may have such pages are rewritten in place
//! before any log is opened.

use std::io::{self, IoSlice};
use std::path::{Path, PathBuf};

use ottla_collections::OrdMap;
use ottla_protocol::ids::Offset;

use crate::error::into_fatal;
use crate::files::checkpoint::{self, Offsets, RECOVERY_POINTS};
use crate::files::names::{DirName, FileKind, parse_dir, parse_segment_file};
use crate::files::partition_metadata;
use crate::{Disk, FileMode};

/// The name of the marker file, which tells the next startup that an fsync may have failed. The marker describes the
/// state of the page cache and need not survive a reboot, so it is never synced. Skipping the sync also makes it
/// possible to create the marker on a failing disk.
const NAME: &str = "ottla.flush.failed";
const BUFFER_BYTES: usize = 1 << 20;
const PAGE_BYTES: usize = 4096;

/// Creates the marker for the next startup.
pub(super) fn write_marker(disk: &dyn Disk, log_dir: &Path) {
    // Best effort: a disk that cannot even create an empty file will probably fail the next startup too.
    let _ = disk.open(&log_dir.join(NAME), FileMode::Create);
}

/// If the marker exists, rewrites and syncs every segment that extends beyond its log's recovery point, and then
/// removes the marker.
pub(super) fn rewrite_unflushed_segments(disk: &dyn Disk, log_dir: &Path) -> io::Result<()> {
    let marker = log_dir.join(NAME);
    match disk.file_len(&marker) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
        other => drop(other?),
    }

    let recovery_points: Offsets = checkpoint::read_offsets(disk, &log_dir.join(RECOVERY_POINTS)).unwrap_or_default();
    for entry in disk.list(log_dir)? {
        if let DirName::Partition(topic, partition) = parse_dir(&entry.name) {
            let recovery_point = recovery_points.get(&(topic.into(), partition)).copied().unwrap_or(Offset::ZERO);
            for file in unflushed_files(disk, &log_dir.join(&entry.name), recovery_point)? {
                rewrite(disk, &file)?;
            }
        }
    }

    disk.remove_file(&marker)
}

/// Returns the segment files that extend beyond `recovery_point`, and the topic id's file, without which the log would
/// be discarded.
fn unflushed_files(disk: &dyn Disk, dir: &Path, recovery_point: Offset) -> io::Result<Vec<PathBuf>> {
    let mut segments = OrdMap::new();
    let mut topic_id = None;
    for entry in disk.list(dir)? {
        if let Some((base, FileKind::Log, "")) = parse_segment_file(&entry.name) {
            segments.insert(base, dir.join(&entry.name));
        } else if entry.name == partition_metadata::NAME {
            topic_id = Some(dir.join(&entry.name));
        }
    }

    let ends: Vec<Offset> = segments.keys().skip(1).copied().chain([Offset::new(i64::MAX)]).collect();
    let unflushed = segments.into_values().zip(ends).filter(|(_, end)| *end > recovery_point);
    Ok(unflushed.map(|(path, _)| path).chain(topic_id).collect())
}

fn rewrite(disk: &dyn Disk, path: &Path) -> io::Result<()> {
    let file = disk.open(path, FileMode::Write)?;
    let mut buffer = vec![0; BUFFER_BYTES];
    let len = file.len()?;
    for at in (0..len).step_by(BUFFER_BYTES) {
        let size = usize::try_from(len - at).map_or(BUFFER_BYTES, |rest| rest.min(BUFFER_BYTES));
        let bytes = buffer.split_at_mut(size).0;
        if file.read_exact_at(at, bytes).is_ok() {
            file.write_at(at, &[IoSlice::new(bytes)])?;
            continue;
        }

        // A page that cannot be read is not in the page cache. Recovery finds it, and has it repaired.
        for (at, page) in (at..).step_by(PAGE_BYTES).zip(bytes.chunks_mut(PAGE_BYTES)) {
            if file.read_exact_at(at, page).is_ok() {
                file.write_at(at, &[IoSlice::new(page)])?;
            }
        }
    }

    file.sync_data().map_err(into_fatal)
}
