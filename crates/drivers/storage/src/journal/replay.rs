//! Replays the journal into the segment files after a crash.
//!
//! Replay is idempotent, so data that was already drained is simply written again. An entry torn by a power loss fails
//! its checksum and is skipped. If the entry's header is torn, the rest of the area is skipped too. This is safe,
//! because no flush covered the skipped entries. The segment's later entries are then skipped too, or they
//! would leave a hole that log recovery could not tell from damage.

use std::io::{self, IoSlice};
use std::path::{Path, PathBuf};

use ottla_collections::{OrdMap, Order as _};
use ottla_protocol::ids::Timestamp;

use super::entry::{Entry, FILE_HEADER_BYTES, Kind, LAYOUT_BYTES, Layout};
use super::{NAME, try_each_in_parallel, verify};
use crate::files::clean_shutdown;
use crate::{Disk, DiskFile, FileMode};

/// How far the journal's modification time can be behind its last write after a power loss. Linux stores it within 30 s.
const MODIFIED_LAG_MS: i64 = 60_000;

/// Contiguous data that the journal has for a segment file.
#[derive(Debug, Clone)]
pub(crate) struct Run {
    pub(super) position: u64,
    pub(super) bytes: Vec<u8>,
}

impl Run {
    pub(super) const fn end(&self) -> u64 {
        self.position + self.bytes.len() as u64
    }
}

/// The content of a used area.
struct Area {
    generation: u64,
    salt: u32,
    content: Vec<u8>,
}

/// Replays the journal into the segment files that still exist, syncs them, and removes the journal. Does nothing if
/// there is no journal.
pub(super) fn replay_journal(disk: &dyn Disk, log_dir: &Path) -> io::Result<()> {
    let Some(files) = read_runs(disk, log_dir)? else { return Ok(()) };
    let files: Vec<_> = files.iter().collect();
    let written_by = Timestamp::new(disk.modified(&log_dir.join(NAME))?.get().saturating_add(MODIFIED_LAG_MS));

    try_each_in_parallel(disk, &files, |(path, runs)| {
        let arrived_by = disk.modified(path)?.max(written_by);

        let file = disk.open(path, FileMode::Write)?;
        for run in *runs {
            file.write_at(run.position, &[IoSlice::new(&run.bytes)])?;
        }
        file.sync_data()?;

        // Retention counts from the file's modification time, and the node may have been off for long.
        if disk.modified(path)? > arrived_by {
            // Ignore the error: the records only stay longer.
            let _ = disk.set_modified(path, arrived_by);
        }
        Ok(())
    })?;

    disk.remove_file(&log_dir.join(NAME))?;
    disk.sync_dir(log_dir)
}

/// Returns what a replay writes to each segment file, in order, or `None` if there is no journal.
///
/// # Errors
/// `InvalidData` if the journal cannot be replayed safely, or any I/O error.
pub(crate) fn read_runs(disk: &dyn Disk, log_dir: &Path) -> io::Result<Option<OrdMap<PathBuf, Vec<Run>>>> {
    let path = &log_dir.join(NAME);
    let journal = match disk.open(path, FileMode::Read) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        other => other?,
    };

    if clean_shutdown::exists(disk, log_dir)? {
        let reason = format!(
            "{} was left by a crash, but another program (possibly Apache Kafka) has since used this log directory \
             and shut down cleanly. Replaying the journal would overwrite newer records. To start without the \
             journal, move it out of the log directory",
            path.display()
        );
        return Err(io::Error::new(io::ErrorKind::InvalidData, reason));
    }

    let mut areas = read_areas(&*journal, path)?;
    areas.order_by_key(|area| area.generation);

    let mut files = OrdMap::new();
    for (name, mut runs) in merge_entries(&areas) {
        let path = log_dir.join(name);
        let mut len_bytes = match disk.file_len(&path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
            other => other?,
        };

        runs.retain(|run| {
            let leaves_hole = run.position > len_bytes;
            if !leaves_hole {
                len_bytes = len_bytes.max(run.end());
            }
            !leaves_hole
        });
        files.insert(path, runs);
    }

    Ok(Some(files))
}

/// Returns the data of the intact entries that were not invalidated, by their path.
fn merge_entries(areas: &[Area]) -> OrdMap<&str, Vec<Run>> {
    let mut files: OrdMap<&str, Vec<Run>> = OrdMap::new();
    for (entry, bytes) in areas.iter().flat_map(Area::entries) {
        if entry.kind == Kind::Invalidation {
            files.remove(entry.path);
        } else if verify(bytes, entry.crc) {
            let runs = files.entry(entry.path).or_default();
            match runs.last_mut() {
                Some(last) if last.end() == entry.position => last.bytes.extend_from_slice(bytes),
                Some(_) | None => runs.push(Run { position: entry.position, bytes: bytes.to_vec() }),
            }
        }
    }

    files
}

fn read_areas(journal: &dyn DiskFile, path: &Path) -> io::Result<Vec<Area>> {
    let mut header = [0; LAYOUT_BYTES];
    let read = journal.read_at(0, &mut header)?;
    let layout = if read == header.len() { Layout::parse(&header) } else { None };
    let Some(layout) = layout else {
        let reason = format!(
            "{} is corrupt and may hold the only copy of some records. To start without those records, move it out \
             of the log directory",
            path.display()
        );
        return Err(io::Error::new(io::ErrorKind::InvalidData, reason));
    };

    let len = journal.len()?;
    let mut areas = Vec::new();
    for area in 0..layout.areas as usize {
        let start = layout.start(area);
        let used = u64::from(layout.area_bytes).min(len.saturating_sub(start));
        let mut content = vec![0; usize::try_from(used).map_err(io::Error::other)?];
        journal.read_exact_at(start, &mut content)?;

        if let Some((first, _)) = Entry::parse(&content, layout.salt) {
            areas.push(Area { generation: first.generation, salt: layout.salt, content });
        }
    }

    debug_assert!(layout.start(0) == FILE_HEADER_BYTES);
    Ok(areas)
}

impl Area {
    /// Returns the entries of the area's latest generation, each with its data.
    fn entries(&self) -> impl Iterator<Item = (Entry<'_>, &[u8])> {
        let mut rest = self.content.as_slice();
        std::iter::from_fn(move || {
            let (entry, size) = Entry::parse(rest, self.salt)?;
            if entry.generation != self.generation {
                return None;
            }

            let (bytes, after) = rest.get(size..)?.split_at_checked(entry.len_bytes as usize)?;
            rest = after;
            Some((entry, bytes))
        })
    }
}
