//! The disk implementation backed by the operating system.

#![allow(clippy::disallowed_types, clippy::disallowed_methods, reason = "implements the real disk")]

use std::fs::{self, DirBuilder, File, OpenOptions};
use std::io::{self, IoSlice};
use std::ops::Range;
use std::os::fd::{AsFd, BorrowedFd};
use std::os::unix::fs::{DirBuilderExt as _, FileExt, OpenOptionsExt as _};
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use ottla_collections::Order as _;
use ottla_protocol::ids::Timestamp;

use super::background::{self, Workers};
use super::{Disk, DiskFile, DiskLock, DiskSpace, Entry, FileMode, Job, platform, uncached, writeback};

/// Maximum number of buffers per system call (`IOV_MAX` on Linux and the BSDs).
const MAX_IO_SLICES: usize = 1024;
/// The number of threads for background jobs. With two, one can keep the disk busy while the other is blocked.
const WORKERS: usize = 2;
/// Other accounts get no access, whatever the umask. The group may need it, on the volume of a container.
const FILE_PERMISSIONS: u32 = 0o660;
const DIR_PERMISSIONS: u32 = 0o770;

/// The local file system, with background threads that start on first use.
#[derive(Debug)]
pub struct RealDisk {
    workers: Workers,
    writeback: Arc<Workers>,
}

impl Default for RealDisk {
    fn default() -> Self {
        Self { workers: Workers::new("ottla-disk", WORKERS), writeback: Arc::new(Workers::new("ottla-writeback", 1)) }
    }
}

#[derive(Debug)]
struct RealFile {
    file: Arc<File>,
    /// Whether the file uses direct I/O.
    is_direct: bool,
    writeback: Arc<Workers>,
}

#[derive(Debug)]
struct RealLock {
    /// Closing the file releases the lock.
    _file: File,
}

impl DiskLock for RealLock {}

impl Disk for RealDisk {
    fn create_dir_all(&self, path: &Path) -> io::Result<()> {
        DirBuilder::new().recursive(true).mode(DIR_PERMISSIONS).create(path)
    }

    fn list(&self, path: &Path) -> io::Result<Vec<Entry>> {
        let mut entries = Vec::new();
        for entry in fs::read_dir(path)? {
            let entry = entry?;
            if let Ok(name) = entry.file_name().into_string() {
                // Follow symbolic links, as Apache Kafka does. An operator may have moved a partition to another disk
                // and left a link in its place.
                let kind = entry.file_type()?;
                entries.push(Entry { name, is_dir: kind.is_dir() || (kind.is_symlink() && entry.path().is_dir()) });
            }
        }

        entries.order();
        Ok(entries)
    }

    fn open(&self, path: &Path, mode: FileMode) -> io::Result<Arc<dyn DiskFile>> {
        let mut options = OpenOptions::new();
        options.read(true).mode(FILE_PERMISSIONS);

        match mode {
            FileMode::Read | FileMode::Uncached => &mut options,
            FileMode::Write => options.write(true),
            FileMode::Create => options.write(true).create(true).truncate(false),
            FileMode::CreateEmpty => options.write(true).create(true).truncate(true),
        };

        let file = options.open(path)?;
        let is_direct = mode == FileMode::Uncached && platform::bypass_cache(&file);

        // A fetch is verified before any of it is sent. The disk would be idle while it is sent, unless the kernel is
        // already reading the next one.
        platform::read_further_ahead(&file);
        Ok(Arc::new(RealFile { file: Arc::new(file), is_direct, writeback: Arc::clone(&self.writeback) }))
    }

    fn file_len(&self, path: &Path) -> io::Result<u64> {
        Ok(fs::metadata(path)?.len())
    }

    fn modified(&self, path: &Path) -> io::Result<Timestamp> {
        Ok(to_timestamp(fs::metadata(path)?.modified()?))
    }

    fn set_modified(&self, path: &Path, time: Timestamp) -> io::Result<()> {
        File::open(path)?.set_modified(UNIX_EPOCH + Duration::from_millis(time.get().try_into().unwrap_or(0)))
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        fs::rename(from, to)
    }

    fn remove_file(&self, path: &Path) -> io::Result<()> {
        fs::remove_file(path)
    }

    fn remove_dir_all(&self, path: &Path) -> io::Result<()> {
        fs::remove_dir_all(path)
    }

    fn sync_dir(&self, path: &Path) -> io::Result<()> {
        platform::sync(&File::open(path)?, File::sync_all)
    }

    fn lock(&self, path: &Path) -> io::Result<Box<dyn DiskLock>> {
        let file = OpenOptions::new().read(true).write(true).create(true).truncate(false).open(path)?;
        platform::lock(&file)?;
        Ok(Box::new(RealLock { _file: file }))
    }

    fn space(&self, path: &Path) -> io::Result<DiskSpace> {
        let volume = rustix::fs::statvfs(path)?;
        Ok(DiskSpace {
            total_bytes: volume.f_blocks.saturating_mul(volume.f_frsize),
            usable_bytes: volume.f_bavail.saturating_mul(volume.f_frsize),
        })
    }

    fn spawn(&self, job: Job) {
        self.workers.run(job);
    }

    fn join(&self) {
        self.workers.join();
        self.writeback.join();
    }

    fn run_parallel(&self, count: usize, job: &(dyn Fn(usize) + Sync)) {
        background::run_all(count, job);
    }
}

impl DiskFile for RealFile {
    fn len(&self) -> io::Result<u64> {
        Ok(self.file.metadata()?.len())
    }

    fn read_at(&self, position: u64, buffer: &mut [u8]) -> io::Result<usize> {
        if self.is_direct {
            return uncached::read_at(&self.file, position, buffer);
        }

        let mut done = 0;
        while let Some(rest) = buffer.get_mut(done..)
            && !rest.is_empty()
        {
            match self.file.read_at(rest, position + done as u64) {
                Ok(0) => break,
                Ok(read) => done += read,
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => return Err(error),
            }
        }

        Ok(done)
    }

    fn write_at(&self, position: u64, bufs: &[IoSlice<'_>]) -> io::Result<()> {
        let mut position = position;

        // Try a single system call first, so that the common case does not copy the buffer list.
        let total: u64 = bufs.iter().map(|buf| buf.len() as u64).sum();
        if bufs.len() <= MAX_IO_SLICES {
            let written = write_some(&self.file, bufs, position)?;
            if written as u64 != total {
                self.write_rest(position, bufs, written)?;
            }

            writeback::on_write(&self.writeback, &self.file, position..position + total);
            return Ok(());
        }

        for chunk in bufs.chunks(MAX_IO_SLICES) {
            self.write_at(position, chunk)?;
            position += chunk.iter().map(|buf| buf.len() as u64).sum::<u64>();
        }

        Ok(())
    }

    fn set_len(&self, len_bytes: u64) -> io::Result<()> {
        self.file.set_len(len_bytes)
    }

    fn reserve(&self, len_bytes: u64) -> io::Result<()> {
        platform::preallocate(&self.file, len_bytes)
    }

    fn disable_copy_on_write(&self) {
        platform::disable_copy_on_write(&self.file);
    }

    fn sync_data(&self) -> io::Result<()> {
        platform::sync(&self.file, File::sync_data)
    }

    fn descriptor(&self, _range: Range<u64>) -> Option<BorrowedFd<'_>> {
        Some(self.file.as_fd())
    }
}

impl RealFile {
    /// Completes a short write that stopped after `done` bytes.
    fn write_rest(&self, position: u64, bufs: &[IoSlice<'_>], done: usize) -> io::Result<()> {
        let mut rest: Vec<IoSlice<'_>> = bufs.to_vec();
        let mut rest = rest.as_mut_slice();
        IoSlice::advance_slices(&mut rest, done);

        let mut position = position + done as u64;
        while !rest.is_empty() {
            let written = write_some(&self.file, rest, position)?;
            IoSlice::advance_slices(&mut rest, written);
            position += written as u64;
        }

        Ok(())
    }
}

/// Performs one `pwritev`, retrying on `EINTR`. Writes at least one byte unless all buffers are empty.
fn write_some(file: &File, bufs: &[IoSlice<'_>], position: u64) -> io::Result<usize> {
    loop {
        match rustix::io::pwritev(file, bufs, position) {
            Ok(0) if bufs.iter().any(|buf| !buf.is_empty()) => {
                return Err(io::Error::new(io::ErrorKind::WriteZero, "pwritev wrote 0 bytes"));
            }
            Ok(written) => return Ok(written),
            Err(rustix::io::Errno::INTR) => {}
            Err(error) => return Err(error.into()),
        }
    }
}

fn to_timestamp(time: SystemTime) -> Timestamp {
    let millis = time.duration_since(UNIX_EPOCH).map_or(0, |since| since.as_millis());
    Timestamp::new(i64::try_from(millis).unwrap_or(i64::MAX))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn link_to_a_directory_is_listed_as_a_directory() {
        let dir = tempfile::tempdir().unwrap();
        let root = dir.path();
        fs::create_dir_all(root.join("a")).unwrap();
        std::os::unix::fs::symlink("a", root.join("b")).unwrap();
        std::os::unix::fs::symlink("missing", root.join("c")).unwrap();
        let listed: Vec<bool> = RealDisk::default().list(root).unwrap().iter().map(|entry| entry.is_dir).collect();
        assert_eq!(listed, [true, true, false]);
    }
}
