//! Segment files that are opened on demand, within the node's open file limits.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

use parking_lot::Mutex;

use crate::journal::{Journal, JournaledFile, Tail};
use crate::open_files::Slot;
use crate::verified_ranges::VerifiedRanges;
use crate::{Disk, DiskFile, FileMode, OpenFiles};

/// The resources shared by the logs of a log directory.
#[derive(Debug, Clone)]
pub(crate) struct Shared {
    pub(crate) disk: Arc<dyn Disk>,
    /// Shared across all log directories.
    pub(crate) open_files: Arc<OpenFiles>,
    /// Shared across all log directories.
    pub(crate) verified: Arc<VerifiedRanges>,
    pub(crate) journal: Arc<Journal>,
}

/// A segment or index file that is opened on demand.
#[derive(Debug)]
pub(crate) struct LazyFile {
    shared: Shared,
    path: PathBuf,
    mode: FileMode,
    /// Set for files whose appends may go through the journal.
    tail: Option<Arc<Tail>>,
    slot: Arc<Slot>,
    /// Keeps the file open. Set before the file is replaced, because it cannot be reopened by path afterwards.
    pinned: OnceLock<Arc<dyn DiskFile>>,
}

impl LazyFile {
    /// Returns a handle that opens the file in `mode` on first use.
    pub(crate) fn new(shared: &Shared, path: PathBuf, mode: FileMode) -> Self {
        Self {
            shared: shared.clone(),
            path,
            mode,
            tail: None,
            slot: Arc::new(Mutex::new(None)),
            pinned: OnceLock::new(),
        }
    }

    /// Returns a handle for an existing `.log` file, whose appends may go through the journal.
    pub(crate) fn journaled(shared: &Shared, path: PathBuf) -> Self {
        let tail = Some(Arc::new(Tail::new(&path)));
        Self { tail, ..Self::new(shared, path, FileMode::Write) }
    }

    /// Like `journaled`, but creates or truncates the file immediately.
    pub(crate) fn create(shared: &Shared, path: PathBuf) -> io::Result<Self> {
        let file = shared.disk.open(&path, FileMode::CreateEmpty)?;
        let lazy = Self::journaled(shared, path);
        shared.open_files.cache(&lazy.slot, lazy.opened(file));
        Ok(lazy)
    }

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    /// Returns whether the journal may have entries or preallocated space for this file.
    pub(crate) fn is_journaled(&self) -> bool {
        self.tail.as_ref().is_some_and(|tail| !tail.is_untouched())
    }

    /// Returns whether syncing the journal is enough to flush this file.
    pub(crate) fn relies_on_journal(&self) -> bool {
        self.tail.as_ref().is_some_and(|tail| tail.has_entries() && !tail.unsynced.is_dirty_or_writing())
    }

    /// Returns the file, opening it if necessary.
    pub(crate) fn get(&self) -> io::Result<Arc<dyn DiskFile>> {
        if let Some(file) = self.pinned.get() {
            return Ok(Arc::clone(file));
        }
        if let Some(cached) = &*self.slot.lock() {
            return Ok(Arc::clone(&cached.file));
        }

        let file = self.shared.disk.open(&self.path, self.mode);
        // Check again, because another thread may have pinned and replaced the file just before it was opened here.
        if let Some(file) = self.pinned.get() {
            return Ok(Arc::clone(file));
        }

        Ok(self.shared.open_files.cache(&self.slot, self.opened(file?)))
    }

    /// Keeps the file open until this handle is dropped, so that current readers still see its content after it is
    /// removed or replaced.
    pub(crate) fn pin(&self) -> io::Result<()> {
        let file = self.get()?;
        self.pinned.get_or_init(|| file);
        Ok(())
    }

    fn opened(&self, file: Arc<dyn DiskFile>) -> Arc<dyn DiskFile> {
        match &self.tail {
            Some(tail) => Arc::new(JournaledFile::new(file, tail, &self.shared.journal, &self.shared.open_files)),
            None => file,
        }
    }

    /// Closes the file. It is reopened on demand.
    pub(crate) fn close(&self) {
        *self.slot.lock() = None;
    }
}

#[cfg(test)]
mod tests {
    use std::io::IoSlice;

    use super::*;
    use crate::{FileLimits, JournalConfig, MemDisk};

    fn shared(cached: usize) -> Shared {
        let disk: Arc<dyn Disk> = Arc::new(MemDisk::new(1));
        disk.create_dir_all(Path::new("/d0")).unwrap();
        let journal = Journal::absent(&disk, Path::new("/d0"), JournalConfig::NONE, 0);
        Shared {
            disk,
            open_files: OpenFiles::new(FileLimits { cached, retained: 1 }),
            verified: Arc::default(),
            journal,
        }
    }

    #[test]
    fn dropped_files_do_not_fill_the_cache() {
        let shared = shared(100);
        let create = |number| LazyFile::create(&shared, format!("/d0/t-{number}.log").into()).unwrap();
        let kept: Vec<_> = (0..10).map(create).collect();
        (10..1000).map(create).for_each(drop);
        let stats = shared.open_files.stats();
        assert_eq!((stats.cached, stats.evictions), (kept.len(), 0));
    }

    #[test]
    fn pinned_file_stays_readable_after_being_replaced() {
        let shared = shared(1);
        let disk = &shared.disk;
        let old = PathBuf::from("/d0/old");
        let new = PathBuf::from("/d0/new");
        for path in [&old, &new] {
            let content = path.to_str().unwrap().as_bytes();
            disk.open(path, FileMode::CreateEmpty).unwrap().write_at(0, &[IoSlice::new(content)]).unwrap();
        }
        let file = LazyFile::new(&shared, old.clone(), FileMode::Write);
        file.pin().unwrap();
        disk.rename(&new, &old).unwrap();
        file.close();
        let mut content = [0; 7];
        file.get().unwrap().read_exact_at(0, &mut content).unwrap();
        assert_eq!(&content, b"/d0/old");
    }
}
