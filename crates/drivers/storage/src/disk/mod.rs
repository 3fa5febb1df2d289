//! The file system abstraction through which all log I/O goes.

mod atomic;
#[cfg(unix)]
mod background;
mod memory;
#[cfg(unix)]
mod platform;
#[cfg(unix)]
mod real;
#[cfg(unix)]
mod uncached;
#[cfg(unix)]
mod writeback;

use std::any::Any;
use std::fmt;
use std::io::{self, IoSlice};
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;

use ottla_protocol::ids::Timestamp;

pub(crate) use atomic::{create_dir_durably, read_file, replace_file};
pub use memory::{CrashKind, FaultPlan, MemDisk, Operation};
#[cfg(unix)]
pub use real::RealDisk;

/// The smallest unit that a device writes atomically.
pub(crate) const SECTOR_BYTES: usize = 512;

/// An operating system file descriptor.
#[cfg(unix)]
pub type Descriptor<'a> = std::os::fd::BorrowedFd<'a>;
/// An uninhabited type, because WebAssembly has only in-memory disks.
#[cfg(not(unix))]
pub type Descriptor<'a> = &'a !;

/// How a file is opened.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FileMode {
    /// Opens an existing file for reading.
    Read,
    /// Like `Read`, but bypasses the page cache if the platform and the file system can. Reads then check what is on
    /// the device, and do not evict other data.
    Uncached,
    /// Opens an existing file for reading and writing.
    Write,
    /// Opens a file for reading and writing, and creates it if it does not exist.
    Create,
    /// Like `Create`, but truncates an existing file.
    CreateEmpty,
}

/// A directory entry.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Entry {
    /// The file name. Listings omit names that are not UTF-8, because Ottla never creates them.
    pub name: String,
    /// Whether the entry is a directory.
    pub is_dir: bool,
}

/// The size and free space of a volume, in bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DiskSpace {
    /// The size of the volume.
    pub total_bytes: u64,
    /// The space available to an unprivileged process.
    pub usable_bytes: u64,
}

/// Counts the entries of a log directory's journal, from 1.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct EntryNumber(pub(crate) u64);

impl EntryNumber {
    /// Precedes all entries.
    pub const NONE: Self = Self(0);
}

/// A job to run in the background.
pub type Job = Box<dyn FnOnce() + Send>;

/// Holds a lock until it is dropped.
pub trait DiskLock: fmt::Debug + Send + Sync {}

/// A file system.
///
/// Durability is explicit. A file's content survives a power loss once [`DiskFile::sync_data`] has returned. The
/// creation, renaming or removal of a file survives once [`Disk::sync_dir`] on the parent directory has returned.
/// Operating system errors are passed through.
pub trait Disk: fmt::Debug + Send + Sync {
    /// Creates a directory and its missing parents. Succeeds if the directory exists.
    fn create_dir_all(&self, path: &Path) -> io::Result<()>;

    /// Returns the entries of a directory, sorted by name.
    fn list(&self, path: &Path) -> io::Result<Vec<Entry>>;

    /// Opens a file.
    fn open(&self, path: &Path, mode: FileMode) -> io::Result<Arc<dyn DiskFile>>;

    /// Returns the length of a file in bytes without opening it, or `NotFound`.
    fn file_len(&self, path: &Path) -> io::Result<u64>;

    /// Returns the modification time of a file.
    fn modified(&self, path: &Path) -> io::Result<Timestamp>;

    /// Sets the modification time of a file. A crash may undo that.
    fn set_modified(&self, path: &Path, time: Timestamp) -> io::Result<()>;

    /// Atomically renames a file or directory, replacing any existing file at `to`.
    fn rename(&self, from: &Path, to: &Path) -> io::Result<()>;

    /// Removes a file. Open handles remain usable.
    fn remove_file(&self, path: &Path) -> io::Result<()>;

    /// Removes a directory recursively.
    fn remove_dir_all(&self, path: &Path) -> io::Result<()>;

    /// Makes a directory's entries durable.
    fn sync_dir(&self, path: &Path) -> io::Result<()>;

    /// Takes an exclusive lock on a file, creating the file if needed. Fails with `WouldBlock` if the lock is already
    /// held.
    fn lock(&self, path: &Path) -> io::Result<Box<dyn DiskLock>>;

    /// Returns the size and free space of the volume that contains `path`.
    fn space(&self, path: &Path) -> io::Result<DiskSpace>;

    /// Like [`Self::space`], for a report. Returns `None` on an error, and may do so instead of waiting for the volume.
    fn try_space(&self, path: &Path) -> Option<DiskSpace> {
        self.space(path).ok()
    }

    /// Runs a job in the background. A disk without threads runs it inline, so the caller must not hold a lock that the
    /// job takes.
    fn spawn(&self, job: Job) {
        job();
    }

    /// Waits for the background jobs, and ends their threads.
    fn join(&self) {}

    /// Runs `job` for each index in `0..count` and waits until all have finished.
    ///
    /// Intended for I/O-bound jobs, many of which run concurrently. A disk without threads runs them sequentially.
    fn run_parallel(&self, count: usize, job: &(dyn Fn(usize) + Sync)) {
        (0..count).for_each(job);
    }
}

/// An open file. All reads and writes are positional.
pub trait DiskFile: Any + fmt::Debug + Send + Sync {
    /// Returns the length in bytes.
    fn len(&self) -> io::Result<u64>;

    /// Returns whether the file is empty.
    fn is_empty(&self) -> io::Result<bool> {
        Ok(self.len()? == 0)
    }

    /// Reads into `buffer` from `position` and returns the byte count. The read is short only at the end of the file.
    fn read_at(&self, position: u64, buffer: &mut [u8]) -> io::Result<usize>;

    /// Writes all buffers consecutively at `position`. After an error, any part of the data may have been written.
    fn write_at(&self, position: u64, bufs: &[IoSlice<'_>]) -> io::Result<()>;

    /// Truncates the file, or extends it with zeros.
    fn set_len(&self, len_bytes: u64) -> io::Result<()>;

    /// Preallocates space up to `len_bytes` without changing the length. Succeeds if the file system does not support
    /// preallocation.
    fn reserve(&self, len_bytes: u64) -> io::Result<()>;

    /// Asks the file system to overwrite this file in place, so that this needs no free space. The file must be empty.
    fn disable_copy_on_write(&self) {}

    /// Makes the content and length durable.
    fn sync_data(&self) -> io::Result<()>;

    /// Like [`DiskFile::sync_data`], but leaves the journal to the caller, who must flush it up to the returned entry.
    fn sync_outside_journal(&self) -> io::Result<EntryNumber> {
        self.sync_data().map(|()| EntryNumber::NONE)
    }

    /// Appends record batches like [`DiskFile::write_at`], optimized for a flush that follows immediately.
    fn append_before_flush(&self, position: u64, bufs: &[IoSlice<'_>]) -> io::Result<()> {
        self.write_at(position, bufs)
    }

    /// Signals that the file has reached its final length and receives no more appends.
    fn seal(&self, _len_bytes: u64) -> io::Result<()> {
        Ok(())
    }

    /// Durably invalidates any journal entries for this file. Must be called before the file is renamed or removed.
    fn detach_from_journal(&self) -> io::Result<()> {
        Ok(())
    }

    /// Returns the file descriptor for `sendfile`, or `None` if the file is in memory or part of `range` is only in the
    /// journal.
    fn descriptor(&self, range: Range<u64>) -> Option<Descriptor<'_>>;
}

impl dyn DiskFile {
    /// Fills `buffer` from `position`.
    ///
    /// # Errors
    /// `UnexpectedEof` if the file is too short, or any I/O error.
    pub fn read_exact_at(&self, position: u64, buffer: &mut [u8]) -> io::Result<()> {
        let read = self.read_at(position, buffer)?;
        if read < buffer.len() {
            return Err(io::Error::new(io::ErrorKind::UnexpectedEof, "the file is shorter than expected"));
        }
        Ok(())
    }
}
