//! Replays the journal into the segment files after a crash.
//!
//! Replay is idempotent, so data that was already drained is simply written again. An entry torn by a power loss fails
//! its checksum and is skipped. If the entry's header is torn, the rest of the area is skipped too. This is safe,
//! because no flush covered the skipped entries. The segment's later entries are then skipped too, or they
//! would leave a hole that log recovery could not tell from damage.

use std::io::{self, IoSlice};
use std::path::Path;

use ottla_collections::{OrdMap, OrdSet};

use super::entry::{Entry, FILE_HEADER_BYTES, Kind, LAYOUT_BYTES, Layout};
use super::verify;
use crate::files::clean_shutdown;
use crate::{Disk, DiskFile, FileMode};

/// Contiguous entries are merged into writes of up to this size.
const RUN_BYTES: usize = 1 << 20;

/// The content of a used area.
struct Area {
    generation: u64,
    salt: u32,
    content: Vec<u8>,
}

/// Replays the journal into the segment files that still exist, syncs them, and removes the journal. Does nothing if
/// there is no journal.
pub(super) fn replay_journal(disk: &dyn Disk, log_dir: &Path, path: &Path) -> io::Result<()> {
    let journal = match disk.open(path, FileMode::Read) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
        other => other?,
    };

    if clean_shutdown::exists(disk, log_dir)? {
        let reason = format!(
            "{} was left by a crash, but another program (possibly Apache Kafka) has since used this log directory \
             and shut down cleanly. Replaying the journal would overwrite newer records. To start without the \
             journal, remove it",
            path.display()
        );
        return Err(io::Error::new(io::ErrorKind::InvalidData, reason));
    }

    let mut areas = read_areas(&*journal, path)?;
    areas.sort_unstable_by_key(|area| area.generation);

    let mut invalidated: OrdMap<&str, u64> = OrdMap::new();
    for (index, (entry, _)) in areas.iter().flat_map(Area::entries).enumerate() {
        if entry.kind == Kind::Invalidation {
            invalidated.insert(entry.path, index as u64);
        }
    }

    let mut writer = SegmentWriter { disk, log_dir, written: OrdSet::new(), run: None };
    for (index, (entry, bytes)) in areas.iter().flat_map(Area::entries).enumerate() {
        let is_invalidated = invalidated.get(entry.path).is_some_and(|last| (index as u64) <= *last);
        if !is_invalidated && verify(bytes, entry.crc) {
            writer.write(entry.path, entry.position, bytes)?;
        }
    }

    writer.finish()?;
    disk.remove_file(path)?;
    disk.sync_dir(log_dir)
}

fn read_areas(journal: &dyn DiskFile, path: &Path) -> io::Result<Vec<Area>> {
    let mut header = [0; LAYOUT_BYTES];
    let read = journal.read_at(0, &mut header)?;
    let layout = if read == header.len() { Layout::parse(&header) } else { None };
    let Some(layout) = layout else {
        let reason = format!(
            "{} is corrupt and may hold the only copy of some records. To start without those records, remove it",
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

/// Writes replayed data into segment files.
struct SegmentWriter<'a> {
    disk: &'a dyn Disk,
    log_dir: &'a Path,
    /// The files to sync. They are not kept open, because their number may exceed the file descriptor limit.
    written: OrdSet<String>,
    run: Option<Run>,
}

/// Contiguous data that is written in one call.
struct Run {
    path: String,
    position: u64,
    bytes: Vec<u8>,
}

impl SegmentWriter<'_> {
    fn write(&mut self, path: &str, position: u64, bytes: &[u8]) -> io::Result<()> {
        if let Some(run) = &mut self.run
            && run.path == path
            && run.position + run.bytes.len() as u64 == position
            && run.bytes.len() + bytes.len() <= RUN_BYTES
        {
            run.bytes.extend_from_slice(bytes);
            return Ok(());
        }

        self.write_run()?;
        self.run = Some(Run { path: path.to_owned(), position, bytes: bytes.to_vec() });
        Ok(())
    }

    fn write_run(&mut self) -> io::Result<()> {
        let Some(Run { path, position, bytes }) = self.run.take() else { return Ok(()) };
        let file = match self.disk.open(&self.log_dir.join(&path), FileMode::Write) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
            file => file?,
        };
        if position <= file.len()? {
            file.write_at(position, &[IoSlice::new(&bytes)])?;
            self.written.insert(path);
        }

        Ok(())
    }

    /// Writes the pending run and syncs all written files.
    fn finish(mut self) -> io::Result<()> {
        self.write_run()?;
        self.written.iter().try_for_each(|path| self.disk.open(&self.log_dir.join(path), FileMode::Write)?.sync_data())
    }
}
