//! Recovery from a failed fsync when the node's process restarts but the machine has not rebooted.
//!
//! The kernel tries to write a page once, reports the failure once, and marks the page clean. A restarted node reads
//! that page from the page cache, and its fsyncs succeed. A later power loss then loses the page, and recovery
//! truncates all flushed data after it. To prevent this, segments that may have such pages are rewritten in place
//! before any log is opened.

use std::collections::BTreeMap;
use std::io::{self, IoSlice};
use std::path::{Path, PathBuf};

use ottla_protocol::ids::Offset;

use crate::error::into_fatal;
use crate::files::checkpoint::{self, Offsets, RECOVERY_POINTS};
use crate::files::names::{DirName, FileKind, parse_dir, parse_segment_file};
use crate::{Disk, FileMode};

/// The name of the marker file, which tells the next startup that an fsync may have failed. The marker describes the
/// state of the page cache and need not survive a reboot, so it is never synced. Skipping the sync also makes it
/// possible to create the marker on a failing disk.
const NAME: &str = "ottla.flush.failed";
const BUFFER_BYTES: usize = 1 << 20;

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
            for segment in unflushed_segments(disk, &log_dir.join(&entry.name), recovery_point)? {
                rewrite(disk, &segment)?;
            }
        }
    }
    disk.remove_file(&marker)
}

/// Returns the segment files that extend beyond `recovery_point`.
fn unflushed_segments(disk: &dyn Disk, dir: &Path, recovery_point: Offset) -> io::Result<Vec<PathBuf>> {
    let mut segments = BTreeMap::new();
    for entry in disk.list(dir)? {
        if let Some((base, FileKind::Log, "")) = parse_segment_file(&entry.name) {
            segments.insert(base, dir.join(&entry.name));
        }
    }
    let ends: Vec<Offset> = segments.keys().skip(1).copied().chain([Offset::new(i64::MAX)]).collect();
    Ok(segments.into_values().zip(ends).filter(|(_, end)| *end > recovery_point).map(|(path, _)| path).collect())
}

fn rewrite(disk: &dyn Disk, path: &Path) -> io::Result<()> {
    let file = disk.open(path, FileMode::Write)?;
    let mut buffer = vec![0; BUFFER_BYTES];
    let mut at = 0;
    loop {
        let read = file.read_at(at, &mut buffer)?;
        let Some(bytes) = buffer.get(..read).filter(|bytes| !bytes.is_empty()) else { break };
        file.write_at(at, &[IoSlice::new(bytes)])?;
        at += read as u64;
    }
    file.sync_data().map_err(into_fatal)
}
