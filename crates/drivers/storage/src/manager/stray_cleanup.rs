//! Keeps the list of stray directories, reads their last batches, and deletes those that the engine has found to be
//! redundant (ADR 0034).

use std::error::Error;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use ottla_collections::{OrdMap, Order as _};
use ottla_protocol::ids::{LogId, Offset, Uuid};
use ottla_protocol::records::{BatchHeader, BatchView};
use ottla_storage_api::log::{EpochCache, StrayId, StrayLog, StrayPart};

use super::LogManager;
use super::log_dir::LogDir;
use crate::cut::cut_batch;
use crate::damage::{Boundary, Expected, Found, Verifier, install_copy, is_torn_write, remove_indexes, write_copy};
use crate::files::names::{self, DirName, FileKind};
use crate::files::partition_metadata;
use crate::segment::{BatchInfo, MAX_RELATIVE_OFFSET};
use crate::{Disk, FileMode};

/// The strays in one log directory.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StrayUsage {
    /// The path of the log directory.
    pub log_dir: PathBuf,
    /// The number of stray directories.
    pub count: usize,
    /// The total size of their files, in bytes.
    pub size_bytes: u64,
}

/// The strays of all log directories.
#[derive(Debug, Default)]
pub(super) struct Strays {
    by_id: OrdMap<StrayId, Stray>,
    next_id: StrayId,
    /// See [`LogManager::take_new_strays`].
    new: Vec<PathBuf>,
}

#[derive(Debug)]
struct Stray {
    path: PathBuf,
    size_bytes: u64,
}

impl Strays {
    pub(super) fn is_empty(&self) -> bool {
        self.by_id.is_empty()
    }
}

impl LogManager {
    /// Returns the stray directories that [`LogManager::scan`] found or that were created after the scan. Each is
    /// returned only once, so that the caller can log it.
    #[must_use]
    pub fn take_new_strays(&self) -> Vec<PathBuf> {
        std::mem::take(&mut self.strays.lock().new)
    }

    /// Returns the usage of each directory in `log.dirs`, without waiting for a disk. A stray that an operator has
    /// deleted counts until the next housekeeping.
    #[must_use]
    pub fn stray_usage(&self) -> Vec<StrayUsage> {
        let strays = self.strays.lock();
        let usage = |log_dir: &Arc<LogDir>| {
            let inside = Vec::from_iter(strays.by_id.values().filter(|stray| is_in(log_dir, &stray.path)));
            let size_bytes = inside.iter().map(|stray| stray.size_bytes).sum();
            StrayUsage { log_dir: log_dir.path.clone(), count: inside.len(), size_bytes }
        };
        self.data_dirs().map(usage).collect()
    }

    /// Returns the path of a stray, unless it has been deleted.
    #[must_use]
    pub fn stray_path(&self, id: StrayId) -> Option<PathBuf> {
        self.strays.lock().by_id.get(&id).map(|stray| stray.path.clone())
    }

    pub(super) fn add_stray(&self, path: PathBuf) {
        let size_bytes = size_of_files(self.disk.as_ref(), &path);

        let mut strays = self.strays.lock();
        let id = strays.next_id;
        strays.next_id.0 += 1;
        strays.new.push(path.clone());
        strays.by_id.insert(id, Stray { path, size_bytes });
    }

    /// Forgets the strays that an operator has deleted.
    pub(super) fn forget_deleted_strays(&self, log_dir: &LogDir) {
        let known = Vec::from_iter(self.strays.lock().by_id.iter().map(|(id, stray)| (*id, stray.path.clone())));
        for (id, path) in known {
            if is_in(log_dir, &path) && self.disk.list(&path).is_err_and(|it| it.kind() == io::ErrorKind::NotFound) {
                self.strays.lock().by_id.remove(&id);
            }
        }
    }

    /// Describes the first stray whose id is at least `from`. Skips those that are unreadable or damaged, or have no
    /// topic id. No error takes a log directory offline, because an operator may delete a stray at any time.
    #[must_use]
    pub fn inspect_stray(&self, mut from: StrayId) -> Option<StrayLog> {
        loop {
            let (id, path) = self.strays.lock().by_id.range(from..).next().map(|(id, it)| (*id, it.path.clone()))?;
            if let Some(stray) = inspect(self.disk.as_ref(), id, &path) {
                return Some(stray);
            }
            from = StrayId(id.0 + 1);
        }
    }

    /// Deletes a stray or a part of it, without a delay. What cannot be deleted stays a stray.
    pub fn delete_stray(&self, id: StrayId, part: StrayPart) {
        let Some(path) = self.stray_path(id) else { return };
        let Some(log_dir) = self.log_dirs.iter().find(|it| it.is_online() && is_in(it, &path)) else { return };
        let disk = self.disk.as_ref();

        match part {
            StrayPart::All => {
                // The new name lets the next start finish the deletion after a crash.
                let Some(name) = path.file_name().and_then(|name| name.to_str()) else { return };
                if let Ok(renamed) = self.rename_uniquely(log_dir, name, Uuid::from_u128(0), names::deleted_dir) {
                    let _ = disk.remove_dir_all(&renamed);
                    self.strays.lock().by_id.remove(&id);
                }
            }
            StrayPart::EarlierSegments => drop(remove_earlier_segments(disk, &path)),
            StrayPart::Below(start) => drop(trim(disk, &path, start)),
        }

        let size_bytes = size_of_files(disk, &path);
        if let Some(stray) = self.strays.lock().by_id.get_mut(&id) {
            stray.size_bytes = size_bytes;
        }
    }
}

fn is_in(log_dir: &LogDir, stray: &Path) -> bool {
    stray.parent() == Some(&log_dir.path)
}

/// Returns the size of the files in `dir` that can be measured, in bytes.
fn size_of_files(disk: &dyn Disk, dir: &Path) -> u64 {
    let files = disk.list(dir).unwrap_or_default().into_iter().filter(|entry| !entry.is_dir);
    files.filter_map(|entry| disk.file_len(&dir.join(entry.name)).ok()).sum()
}

fn inspect(disk: &dyn Disk, id: StrayId, dir: &Path) -> Option<StrayLog> {
    let name = names::without_suffix(dir.file_name()?.to_str()?);
    let DirName::Partition(_, partition) = names::parse_dir(name) else { return None };
    let log = LogId { topic_id: partition_metadata::read(disk, dir).ok()??, partition };

    // No replica has the bytes of a `.cut` file, and only an operator can judge a damaged log.
    for entry in disk.list(dir).ok()? {
        let is_marker = matches!(names::parse_segment_file(&entry.name), Some((_, FileKind::DamageMarker, _)));
        if entry.is_dir || is_marker || entry.name.ends_with(names::CUT) {
            return None;
        }
    }

    let mut stray = StrayLog { id, log, last_batch: None, last_segment_start: None };
    let bases = segments_with_data(disk, dir).ok()?;
    for (index, base) in bases.iter().enumerate().rev() {
        let batches = read_first_and_last_batch(disk, dir, *base).ok()?;
        if let Some((first, last)) = batches {
            stray.last_batch = Some(last);
            let has_earlier_segments = index > 0 && index + 1 == bases.len();
            stray.last_segment_start = has_earlier_segments.then_some(first);
            break;
        }
    }
    Some(stray)
}

/// Returns the base offsets of the segments that are not empty, in order.
fn segments_with_data(disk: &dyn Disk, dir: &Path) -> io::Result<Vec<Offset>> {
    let mut bases = Vec::new();
    for entry in disk.list(dir)? {
        if let Some((base, FileKind::Log, "")) = names::parse_segment_file(&entry.name)
            && disk.file_len(&dir.join(&entry.name))? > 0
        {
            bases.push(base);
        }
    }

    bases.order();
    Ok(bases)
}

/// Returns `None` if the segment has only a torn write.
fn read_first_and_last_batch(
    disk: &dyn Disk,
    dir: &Path,
    base: Offset,
) -> io::Result<Option<(BatchHeader, BatchHeader)>> {
    let mut first = None;
    let mut last = None;
    for batch in read_batches(disk, dir, base)? {
        let header = batch?.header;
        first.get_or_insert(header);
        last = Some(header);
    }
    Ok(first.zip(last))
}

/// Iterates over the batches of a segment. Fails at damage that a crash cannot explain.
fn read_batches(
    disk: &dyn Disk,
    dir: &Path,
    base: Offset,
) -> io::Result<impl Iterator<Item = io::Result<BatchInfo>> + use<>> {
    let path = FileKind::Log.path(dir, base);
    let size_bytes = disk.file_len(&path)?;
    let file = disk.open(&path, FileMode::Read)?;
    let expected = Expected {
        size_bytes,
        end_offset: Offset::new(base.get().saturating_add(MAX_RELATIVE_OFFSET + 1)),
        is_end_exact: false,
        allows_gaps: true,
        epochs: EpochCache::default(),
        epochs_end: Offset::ZERO,
    };

    let verifier = Verifier::new(Arc::clone(&file), expected, Boundary::new(0, base));
    Ok(verifier.filter_map(move |found| match found {
        Found::Batch(batch) => Some(Ok(batch)),
        Found::Damage(damage) if is_torn_write(&file, size_bytes, &damage.bytes, damage.offsets.start) => None,
        Found::Damage(_) => Some(Err(io::ErrorKind::InvalidData.into())),
    }))
}

fn remove_earlier_segments(disk: &dyn Disk, dir: &Path) -> io::Result<()> {
    let Some(last_base) = segments_with_data(disk, dir)?.pop() else { return Ok(()) };
    remove_segments_before(disk, dir, last_base)
}

fn remove_segments_before(disk: &dyn Disk, dir: &Path, first_kept: Offset) -> io::Result<()> {
    let mut entries = disk.list(dir)?;
    entries.order();
    for entry in entries {
        if names::parse_segment_file(&entry.name).is_some_and(|(base, ..)| base < first_kept) {
            disk.remove_file(&dir.join(entry.name))?;
        }
    }
    Ok(())
}

/// Erases the records below `start`. The segment that has the next record keeps its name, and loses its indexes.
fn trim(disk: &dyn Disk, dir: &Path, start: Offset) -> Result<(), Box<dyn Error>> {
    let Some(base) = segments_with_data(disk, dir)?.into_iter().rfind(|base| *base <= start) else { return Ok(()) };
    remove_segments_before(disk, dir, base)?;

    let is_deleted = |batch: &io::Result<BatchInfo>| batch.as_ref().is_ok_and(|it| it.header.next_offset() <= start);
    let Some(first) = read_batches(disk, dir, base)?.find(|batch| !is_deleted(batch)).transpose()? else {
        return Ok(remove_segments_before(disk, dir, base.next())?);
    };

    let path = FileKind::Log.path(dir, base);
    let file = disk.open(&path, FileMode::Read)?;
    let mut bytes = vec![0; first.header.size_bytes as usize];
    file.read_exact_at(first.position, &mut bytes)?;

    let cut = cut_batch(&BatchView::parse(&bytes)?, start)?;
    if first.position > 0 || cut.is_some() {
        let first_batch = cut.as_deref().unwrap_or(&bytes);
        let copy = write_copy(disk, &path, &*file, file.len()?, &(0..first.end()), first_batch)?;
        remove_indexes(disk, dir, base)?;
        install_copy(disk, dir, &copy, &path)?;
    }
    Ok(())
}
