//! The recovery point, high watermark and log start offset checkpoints of a log directory.
//!
//! The files are mirrored in memory. A write reads the offsets of only the logs that have changed, and replaces only
//! the files whose entries differ as a result.

use std::mem;
use std::path::Path;
use std::sync::Arc;

use ottla_collections::OrdSet;
use ottla_protocol::ids::{LogId, Offset, PartitionId};
use ottla_storage_api::log::StorageError;
use parking_lot::Mutex;

use crate::Disk;
use crate::dirty::DirtyTracker;
use crate::disk::replace_file;
use crate::error::IoResultExt;
use crate::files::checkpoint::{self, HIGH_WATERMARKS, LOG_STARTS, Offsets, RECOVERY_POINTS};
use crate::files::names::{self, DirName};
use crate::log::{Checkpointed, Log};

/// A topic name and a partition.
type Key = (Arc<str>, PartitionId);

/// The checkpoints of one log directory.
#[derive(Debug)]
pub(super) struct Checkpoints {
    writes: DirtyTracker,
    /// The open logs whose offsets may differ from their entries.
    changed: Mutex<OrdSet<LogId>>,
    files: Mutex<Files>,
}

#[derive(Debug)]
struct Files {
    recovery_points: File,
    high_watermarks: File,
    starts: File,
    /// Partition directories that were removed after the last write started. The files on disk may still have entries
    /// for them, which a new log with the same name must not inherit.
    removed: OrdSet<String>,
    /// Directories taken from `removed` by the write in progress, which is dropping their entries from the files.
    being_dropped: OrdSet<String>,
}

#[derive(Debug)]
struct File {
    name: &'static str,
    offsets: Offsets,
    /// Whether the next write must replace the file.
    is_dirty: bool,
}

impl Checkpoints {
    /// Loads the files with `read`. `exists` returns whether there is a partition directory with a given name.
    pub(super) fn load(read: impl Fn(&str) -> Offsets, exists: impl Fn(&str) -> bool) -> Self {
        // Check every file for stale entries. The files are written one by one, so after a crash they can list
        // different logs.
        let mut removed = OrdSet::new();
        let [recovery_points, high_watermarks, starts] = [RECOVERY_POINTS, HIGH_WATERMARKS, LOG_STARTS].map(|name| {
            let mut offsets = read(name);
            offsets.retain(|(topic, partition), _| {
                let dir = names::partition_dir(topic, *partition);
                let is_kept = exists(&dir);
                if !is_kept {
                    removed.insert(dir);
                }
                is_kept
            });

            // The file may be missing or unreadable, so the first write replaces it.
            File { name, offsets, is_dirty: true }
        });

        let writes = DirtyTracker::default();
        if !removed.is_empty() {
            writes.mark_dirty();
        }

        let files = Files { recovery_points, high_watermarks, starts, removed, being_dropped: OrdSet::new() };
        Self { writes, changed: Mutex::default(), files: Mutex::new(files) }
    }

    /// Returns a log's entries. The other fields of the result have their default values.
    pub(super) fn get(&self, key: &Key) -> Checkpointed {
        let files = self.files.lock();
        Checkpointed {
            start: files.starts.offsets.get(key).copied(),
            high_watermark: files.high_watermarks.offsets.get(key).copied(),
            recovery_point: files.recovery_points.offsets.get(key).copied(),
            ..Checkpointed::default()
        }
    }

    /// Records that the offsets of an open log may have changed.
    pub(super) fn mark_changed(&self, log: LogId) {
        self.changed.lock().insert(log);
        self.writes.mark_dirty();
    }

    /// Adds the entries of a future log that is about to replace its log.
    pub(super) fn insert(&self, log: &Log) {
        self.files.lock().update(log);
        self.writes.mark_dirty();
    }

    /// Makes the next write replace every file.
    pub(super) fn mark_all_files_dirty(&self) {
        self.files.lock().all().into_iter().for_each(|file| file.is_dirty = true);
        self.writes.mark_dirty();
    }

    /// Drops the entries of the partition directory `name`, which has been removed or renamed.
    pub(super) fn remove(&self, name: &str) {
        let mut files = self.files.lock();
        if let DirName::Partition(topic, partition) = names::parse_dir(name)
            && names::partition_dir(&topic, partition) == name
        {
            let key = (Arc::from(topic), partition);
            files.all().into_iter().for_each(|file| file.set(&key, None));
        }

        files.removed.insert(name.to_owned());
        self.writes.mark_dirty();
    }

    /// Returns whether the files on disk may have entries for a removed directory with this name.
    pub(super) fn has_stale_entry(&self, name: &str) -> bool {
        let files = self.files.lock();
        files.removed.contains(name) || files.being_dropped.contains(name)
    }

    /// Returns whether there may be unwritten changes. Does not wait for a write in progress.
    pub(super) fn is_dirty(&self) -> bool {
        self.writes.is_dirty_or_writing()
    }

    /// Persists all changes that were recorded before this call. `find` returns a log if it is open in `dir`.
    pub(super) fn write(
        &self,
        disk: &dyn Disk,
        dir: &Path,
        find: impl Fn(LogId) -> Option<Arc<Log>>,
    ) -> Result<(), StorageError> {
        self.writes.persist(|| {
            let changed = mem::take(&mut *self.changed.lock());
            // Look up the logs under the lock, so that this write cannot re-add the entries of a log that is being
            // deleted.
            let contents = self.files.lock().begin_write(changed.iter().copied().filter_map(find));
            let written = contents.iter().try_for_each(|(name, content)| {
                let path = dir.join(name);
                replace_file(disk, &path, content.as_bytes()).context("write", &path)
            });

            if written.is_ok() {
                self.files.lock().being_dropped.clear();
            } else {
                // Mark these logs as changed again. Callers roll back offsets that could not be persisted, so the next
                // write must read the current offsets.
                self.changed.lock().extend(changed);
                self.mark_all_files_dirty();
            }

            written
        })
    }
}

impl Files {
    /// Returns the files in the order in which they are written.
    ///
    /// The log start offsets come last. Otherwise writing one of the other files could fail after a new log start
    /// offset was already persisted, and the caller would wrongly conclude that the offset had not advanced.
    const fn all(&mut self) -> [&mut File; 3] {
        [&mut self.recovery_points, &mut self.high_watermarks, &mut self.starts]
    }

    fn update(&mut self, log: &Log) {
        let key = (Arc::clone(&log.topic), log.partition());
        self.high_watermarks.set(&key, Some(log.offsets().high_watermark));
        self.recovery_points.set(&key, Some(log.checkpoint_offset()));

        // Without an entry, a log would start at its first segment.
        let is_tiered = log.config().tiering.is_some();
        let start = log.start_to_save();
        let needs_entry = start > Offset::ZERO || is_tiered;
        self.starts.set(&key, needs_entry.then_some(start));
    }

    /// Updates the entries of `logs`. Returns the name and the content of each file that must be replaced.
    fn begin_write(&mut self, logs: impl Iterator<Item = Arc<Log>>) -> Vec<(&'static str, String)> {
        self.being_dropped.append(&mut self.removed);
        logs.for_each(|log| self.update(&log));

        let encode = |file: &mut File| {
            mem::take(&mut file.is_dirty).then(|| (file.name, checkpoint::encode_offsets(&file.offsets)))
        };
        self.all().into_iter().filter_map(encode).collect()
    }
}

impl File {
    /// Sets an entry, or removes it if `offset` is `None`.
    fn set(&mut self, key: &Key, offset: Option<Offset>) {
        let previous = match offset {
            Some(offset) => self.offsets.insert(key.clone(), offset),
            None => self.offsets.remove(key),
        };
        self.is_dirty |= previous != offset;
    }
}
