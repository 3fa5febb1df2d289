//! Reads and repairs the logs of a stopped node, without recovering them. The node may be Ottla or Apache Kafka.

mod metadata;

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use ottla_collections::OrdSet;
use ottla_protocol::ids::{LeaderEpoch, Offset};
use ottla_storage_api::log::{EpochCache, StorageError};

use crate::damage::{self, BatchInfo, Boundary, Damage, Expected, Found, Verifier};
use crate::error::IoResultExt;
use crate::files::bounds::{self, Bounds};
use crate::files::checkpoint::{self, LEADER_EPOCHS, LOG_STARTS, Offsets, RECOVERY_POINTS};
use crate::files::clean_shutdown;
use crate::files::names::{self, DirName, FileKind, METADATA_TOPIC};
use crate::gaps::Gaps;
use crate::journal::{self, Overlay, Run};
use crate::segment::MAX_RELATIVE_OFFSET;
use crate::{Disk, DiskFile, DiskLock, FileMode};

pub use self::metadata::StoppedMetadata;

/// How to open the logs of a stopped node.
#[derive(Debug, Clone, Copy, Default)]
pub struct OpenOptions {
    /// Whether the logs may be repaired. Otherwise no file is created or changed.
    pub is_writable: bool,
}

/// The segments at a path. The log directory stays locked while this value exists.
#[derive(Debug)]
pub struct StoppedLogs {
    /// The segments and metadata snapshots, sorted by partition directory and offset.
    pub segments: Vec<StoredSegment>,
    /// Whether a crash has left a journal. The segments are then read as they will be after its replay, and must not be
    /// repaired.
    pub has_journal: bool,
    /// Describes the checkpoint files that could not be read.
    pub warnings: Vec<String>,
    _lock: Option<Box<dyn DiskLock>>,
}

/// A segment or a metadata snapshot.
#[derive(Debug, Clone)]
pub struct StoredSegment {
    /// The file. It does not exist if the segment is missing.
    pub path: PathBuf,
    /// The name of the partition directory, such as `orders-0`.
    pub partition: String,
    /// Whether the file belongs to the metadata log.
    pub is_metadata: bool,
    base: Offset,
    expected: Expected,
    /// The leader epoch at the base offset, if a file records it.
    first_epoch: Option<LeaderEpoch>,
    /// Set for the last file of a log, whose end no other file reveals.
    tail: Option<Tail>,
    /// What the journal has for this file.
    journaled: Arc<[Run]>,
}

#[derive(Debug, Clone, Copy)]
struct Tail {
    /// The records below this offset were flushed.
    recovery_point: Offset,
    /// Whether a crash may have left an incomplete write, which the next start truncates.
    may_be_torn: bool,
}

/// What a log directory records about its logs.
#[derive(Debug, Default)]
struct Checkpoints {
    starts: Offsets,
    recovery_points: Offsets,
    is_unclean: bool,
}

impl StoppedLogs {
    /// Lists the segments of a log directory, of a partition directory, or one segment. `path` must be absolute.
    ///
    /// # Errors
    /// [`io::ErrorKind::WouldBlock`] if a process is using the log directory. Fails if a directory cannot be read, or
    /// if the journal cannot be replayed.
    pub fn open(disk: &dyn Disk, path: &Path, options: OpenOptions) -> io::Result<Self> {
        let exists = |path: &Path| disk.file_len(path).is_ok();
        let log_dir = path.ancestors().take(3).find(|dir| exists(&dir.join("meta.properties")));

        // Do not create the lock file only to read. It would belong to this user, who may not be the node's.
        let lock_file = log_dir.map(|dir| dir.join(".lock")).filter(|file| options.is_writable || exists(file));
        let lock = match lock_file.map(|file| disk.lock(&file)).transpose() {
            Err(error) if error.kind() == io::ErrorKind::ReadOnlyFilesystem && !options.is_writable => None,
            other => other?,
        };
        let mut logs = Self::list(disk, path, log_dir, lock)?;

        if let Some(log_dir) = log_dir
            && let Some(mut files) = journal::read_runs(disk, log_dir)?
        {
            logs.has_journal = true;
            for segment in &mut logs.segments {
                segment.journaled = files.remove(&segment.path).unwrap_or_default().into();
                segment.expected.size_bytes = Overlay::len_with(segment.expected.size_bytes, &segment.journaled);
            }
        }

        Ok(logs)
    }

    fn list(disk: &dyn Disk, path: &Path, log_dir: Option<&Path>, lock: Option<Box<dyn DiskLock>>) -> io::Result<Self> {
        let mut logs = Self { segments: Vec::new(), has_journal: false, warnings: Vec::new(), _lock: lock };
        let checkpoints = log_dir.map(|dir| logs.read_checkpoints(disk, dir)).transpose()?;
        let checkpoints = checkpoints.unwrap_or_default();
        if log_dir == Some(path) {
            let dirs = disk.list(path)?.into_iter().filter(|entry| entry.is_dir).map(|entry| entry.name);
            for name in OrdSet::from_iter(dirs.filter(|it| matches!(names::parse_dir(it), DirName::Partition(..)))) {
                logs.add_log(disk, &path.join(name), &checkpoints)?;
            }
        } else if let (Err(_), Some(dir)) = (disk.list(path), path.parent()) {
            logs.add_log(disk, dir, &checkpoints)?;
            logs.segments.retain(|segment| segment.path == path);
        } else {
            logs.add_log(disk, path, &checkpoints)?;
        }

        Ok(logs)
    }

    fn read_checkpoints(&mut self, disk: &dyn Disk, log_dir: &Path) -> io::Result<Checkpoints> {
        let [starts, recovery_points] = [LOG_STARTS, RECOVERY_POINTS].map(|name| {
            let path = log_dir.join(name);
            self.or_warn(checkpoint::read_offsets(disk, &path), &path)
        });
        Ok(Checkpoints { starts, recovery_points, is_unclean: !clean_shutdown::exists(disk, log_dir)? })
    }

    fn or_warn<T: Default>(&mut self, result: io::Result<T>, path: &Path) -> T {
        result.map_err(|error| self.warnings.push(format!("ignoring {}: {error}", path.display()))).unwrap_or_default()
    }

    fn add_log(&mut self, disk: &dyn Disk, dir: &Path, known: &Checkpoints) -> io::Result<()> {
        let partition = dir.file_name().unwrap_or_default().to_string_lossy().into_owned();
        let key = match names::parse_dir(&partition) {
            DirName::Partition(topic, index) => Some((Arc::from(topic), index)),
            DirName::Deleted | DirName::Stray | DirName::Other => None,
        };

        let lookup = |offsets: &Offsets| offsets.get(key.as_ref()?).copied();
        let is_metadata = key.as_ref().is_some_and(|(topic, _)| &**topic == METADATA_TOPIC);

        let checkpointed =
            lookup(&known.starts).unwrap_or_default()..lookup(&known.recovery_points).unwrap_or_default();
        let bounds = match bounds::read_with_id(disk, dir) {
            Some((_, bounds)) if !bounds::is_old_copy(disk, dir, &bounds, checkpointed.clone()) => bounds,
            Some(_) | None => Bounds { start: checkpointed.start, gaps: Gaps::UNKNOWN, ..Bounds::default() },
        };

        let start = bounds.start.max(bounds.first_base.unwrap_or_default());
        let recovery_point = checkpointed.end.max(bounds.sealed_end().unwrap_or_default());
        let epochs_path = dir.join(LEADER_EPOCHS);
        let epochs = EpochCache::from_entries(self.or_warn(checkpoint::read_epochs(disk, &epochs_path), &epochs_path));

        // The checkpoint has no checksum and may be outdated, so it is no evidence against a partition's batches.
        let verified_epochs = if is_metadata { &epochs } else { &bounds.epochs };
        let epochs_end = if verified_epochs.entries().is_empty() { Offset::ZERO } else { recovery_point };
        let files = OrdSet::from_iter(disk.list(dir)?.into_iter().map(|entry| entry.name));

        let segment = |path: PathBuf, base: Offset, end: Option<Offset>, tail| {
            let size_bytes = disk.file_len(&path);
            let is_marked = disk.file_len(&FileKind::DamageMarker.path(dir, base)).is_ok();

            let is_complete = size_bytes.as_ref().is_ok_and(|size| *size >= bounds.size_bytes(base));
            let has_gaps = !is_metadata && bounds.gaps.allows_in(base);
            let expected = Expected {
                end_offset: end.unwrap_or(Offset::new(base.get().saturating_add(MAX_RELATIVE_OFFSET + 1))),
                // Apache Kafka's compaction can remove the last batches of a segment.
                is_end_exact: end.is_some() && (!has_gaps || is_marked || !is_complete),
                size_bytes: size_bytes.unwrap_or(0),
                allows_gaps: has_gaps,
                epochs: verified_epochs.clone(),
                epochs_end,
            };

            let first_epoch = verified_epochs.epoch_at(base).or(epochs.epoch_at(base));
            let tail = end.is_none().then_some(tail);
            let partition = partition.clone();
            StoredSegment { path, partition, is_metadata, base, expected, first_epoch, tail, journaled: Arc::default() }
        };

        let bases = segment_bases(&files, &bounds);
        for (index, base) in bases.iter().enumerate() {
            let end = bases.get(index + 1).copied();
            if end.is_none_or(|end| end > start) {
                let tail = Tail { recovery_point, may_be_torn: known.is_unclean };
                self.segments.push(segment(FileKind::Log.path(dir, *base), *base, end, tail));
            }
        }

        for name in files.iter().filter(|name| names::parse_metadata_snapshot(name).is_some()) {
            let tail = Tail { recovery_point: Offset::ZERO, may_be_torn: false };
            let mut snapshot = segment(dir.join(name), Offset::ZERO, None, tail);
            snapshot.expected.epochs_end = Offset::ZERO;
            self.segments.push(snapshot);
        }

        Ok(())
    }
}

/// Returns the base offsets of a log's segments, including missing ones that the bounds or their indexes reveal.
fn segment_bases(files: &OrdSet<String>, bounds: &Bounds) -> Vec<Offset> {
    let parsed = || files.iter().filter_map(|name| names::parse_segment_file(name));
    // A suffix shows that retention or compaction was removing or replacing the segment.
    let in_transition = OrdSet::from_iter(parsed().filter(|(_, _, suffix)| !suffix.is_empty()).map(|it| it.0));
    let bases = parsed().filter(|(base, kind, suffix)| {
        let is_index = FileKind::OF_SEGMENT.contains(kind) && !in_transition.contains(base);
        is_index || (*kind == FileKind::Log && suffix.is_empty())
    });
    OrdSet::from_iter(bases.map(|(base, ..)| base).chain(bounds.bases())).into_iter().collect()
}

impl StoredSegment {
    /// Returns the intact batches and the damaged ranges, in order. An incomplete write that a crash has left at the
    /// end of the log is omitted. If it is unknown where damage at the end of a log ends, its offsets are empty.
    ///
    /// # Errors
    /// Fails if the file exists but cannot be opened. A failed read counts as damage.
    pub fn scan(&self, disk: &dyn Disk) -> Result<impl Iterator<Item = Found> + use<>, StorageError> {
        let file = match self.open(disk) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => None,
            file => Some(file.context("open", &self.path)?),
        };
        let verifier = file.clone().map(|file| Verifier::new(file, self.expected.clone(), Boundary::new(0, self.base)));

        let Expected { size_bytes, end_offset, .. } = self.expected;
        let tail = self.tail;
        let mut next_offset = self.base;
        let required_end = tail.map_or(if verifier.is_some() { self.base } else { end_offset }, |it| it.recovery_point);
        let reason =
            if verifier.is_some() { "the file ends before its flushed records" } else { "the file is missing" };

        let mut found = verifier.into_iter().flatten().fuse();
        Ok(std::iter::from_fn(move || {
            let mut item = found.next().or_else(|| {
                let bytes = size_bytes..size_bytes;
                let offsets = next_offset..required_end;
                let missing = Damage { bytes, offsets, reason: reason.into(), is_unreadable: false };
                (next_offset < required_end).then_some(Found::Damage(missing))
            })?;

            if let (Found::Damage(damage), Some(tail)) = (&mut item, tail)
                && damage.offsets.end == end_offset
            {
                let is_unflushed = tail.may_be_torn && damage.offsets.start >= tail.recovery_point;
                let is_torn = |file| damage::is_torn_write(file, size_bytes, &damage.bytes, damage.offsets.start);
                if is_unflushed && file.as_ref().is_some_and(is_torn) {
                    return None;
                }

                damage.offsets.end = tail.recovery_point.max(damage.offsets.start);
            }

            next_offset = match &item {
                Found::Batch(batch) => batch.header.next_offset(),
                Found::Damage(damage) => damage.offsets.end,
            };

            Some(item)
        }))
    }

    fn open(&self, disk: &dyn Disk) -> io::Result<Arc<dyn DiskFile>> {
        let file = disk.open(&self.path, FileMode::Read)?;
        Ok(Arc::new(Overlay { file, runs: Arc::clone(&self.journaled) }))
    }

    /// Returns a function that reads the batches that [`Self::scan`] finds.
    pub fn reader<'a>(&'a self, disk: &'a dyn Disk) -> impl FnMut(&BatchInfo) -> Result<Vec<u8>, StorageError> + 'a {
        let mut opened = None;
        move |batch| {
            let file = opened.take().map_or_else(|| self.open(disk), Ok);
            let mut bytes = vec![0; batch.header.size_bytes as usize];
            let file = opened.insert(file.context("open", &self.path)?);
            file.read_exact_at(batch.position, &mut bytes).context("read", &self.path).map(|()| bytes)
        }
    }

    /// Returns how many records in the damaged bytes belong to batches with a valid checksum.
    ///
    /// # Errors
    /// Fails if the file cannot be opened.
    pub fn count_valid_records(&self, disk: &dyn Disk, damage: &Damage) -> Result<u64, StorageError> {
        if damage.bytes.is_empty() {
            return Ok(0);
        }

        let file = self.open(disk).context("open", &self.path)?;
        let expected = Expected { size_bytes: damage.bytes.end, ..self.expected.clone() };
        let from = Boundary::new(damage.bytes.start, damage.offsets.start);
        Ok(Verifier::new(file, expected, from).count_valid_records())
    }

    /// Gives up the records of the damaged ranges that `is_selected` accepts. Returns the files that keep the removed
    /// bytes.
    ///
    /// # Errors
    /// See [`damage::give_up`]. The ranges that were given up before the error stay given up.
    pub fn give_up_damage(
        &self,
        disk: &dyn Disk,
        is_selected: impl Fn(&Damage) -> bool,
    ) -> Result<Vec<PathBuf>, StorageError> {
        let mut ranges = Vec::new();
        let mut epoch = self.first_epoch;
        for found in self.scan(disk)? {
            match found {
                Found::Batch(batch) => epoch = batch.header.leader_epoch,
                Found::Damage(damage) if !is_selected(&damage) => {}
                Found::Damage(damage) => {
                    let epoch = epoch.or_else(|| self.expected.epochs.epoch_at(damage.offsets.start));
                    ranges.push((damage, epoch.unwrap_or(LeaderEpoch::new(0))));
                }
            }
        }

        let dir = self.path.parent().unwrap_or(&self.path);
        ranges.iter().rev().map(|(range, epoch)| damage::give_up(disk, dir, self.base, range, *epoch)).collect()
    }
}
