//! A wrapper for the real disk that waits for a free file descriptor instead of failing.
//!
//! The node's descriptor budget makes `EMFILE` rare, but running out is still possible: the process's limit can be
//! lowered at run time, and `ENFILE` depends on other processes. Neither error indicates a device failure, so neither
//! may take a log directory offline. The errors cannot be reported as retriable either, because they may occur partway
//! through a change that cannot be rolled back. For example, one may occur between a rename and the flush of its
//! directory. To the rest of the node, the wait looks like a slow disk.

use std::io;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use ottla_protocol::ids::Timestamp;
use ottla_storage::{Disk, DiskFile, DiskLock, DiskSpace, Entry, FileMode, Job, RealDisk};
use rustix::io::Errno;

use super::Descriptors;
use super::space::SpaceProbe;

const BACKOFF: Duration = Duration::from_millis(10);
/// A waiting operation is logged after about a second, and then about once a minute.
const FIRST_WARNING_ATTEMPT: u64 = 100;
const ATTEMPTS_PER_WARNING: u64 = 6000;

/// [`RealDisk`], retrying every operation that fails for lack of a descriptor.
#[derive(Debug)]
pub(crate) struct RetryingDisk {
    disk: RealDisk,
    descriptors: Arc<Descriptors>,
    space_probe: SpaceProbe,
}

impl RetryingDisk {
    pub(crate) fn new(descriptors: Arc<Descriptors>) -> Self {
        Self { disk: RealDisk::default(), descriptors, space_probe: SpaceProbe::default() }
    }

    fn retry<T>(&self, path: &Path, mut operation: impl FnMut() -> io::Result<T>) -> io::Result<T> {
        let mut attempt = 0_u64;
        loop {
            let error = match operation() {
                Err(error) if matches!(Errno::from_io_error(&error), Some(Errno::MFILE | Errno::NFILE)) => error,
                result => return result,
            };

            self.descriptors.open_files.evict_all();
            if attempt == 0 {
                self.descriptors.waits.fetch_add(1, Ordering::Relaxed);
            } else {
                std::thread::sleep(BACKOFF);
            }

            attempt += 1;
            if attempt % ATTEMPTS_PER_WARNING == FIRST_WARNING_ATTEMPT {
                tracing::warn!(
                    path = %path.display(),
                    %error,
                    "waiting for a file descriptor; raise the open file limit (ulimit -n, LimitNOFILE, fs.file-max)"
                );
            }
        }
    }
}

impl Disk for RetryingDisk {
    fn create_dir_all(&self, path: &Path) -> io::Result<()> {
        self.disk.create_dir_all(path)
    }

    fn list(&self, path: &Path) -> io::Result<Vec<Entry>> {
        self.retry(path, || self.disk.list(path))
    }

    fn open(&self, path: &Path, mode: FileMode) -> io::Result<Arc<dyn DiskFile>> {
        self.retry(path, || self.disk.open(path, mode))
    }

    fn file_len(&self, path: &Path) -> io::Result<u64> {
        self.disk.file_len(path)
    }

    fn modified(&self, path: &Path) -> io::Result<Timestamp> {
        self.disk.modified(path)
    }

    fn set_modified(&self, path: &Path, time: Timestamp) -> io::Result<()> {
        self.disk.set_modified(path, time)
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        self.disk.rename(from, to)
    }

    fn remove_file(&self, path: &Path) -> io::Result<()> {
        self.disk.remove_file(path)
    }

    fn remove_dir_all(&self, path: &Path) -> io::Result<()> {
        self.retry(path, || self.disk.remove_dir_all(path))
    }

    fn sync_dir(&self, path: &Path) -> io::Result<()> {
        self.retry(path, || self.disk.sync_dir(path))
    }

    fn lock(&self, path: &Path) -> io::Result<Box<dyn DiskLock>> {
        self.retry(path, || self.disk.lock(path))
    }

    fn space(&self, path: &Path) -> io::Result<DiskSpace> {
        self.disk.space(path)
    }

    fn try_space(&self, path: &Path) -> Option<DiskSpace> {
        self.space_probe.run(path, |path| RealDisk::default().try_space(path))
    }

    fn spawn(&self, job: Job) {
        self.disk.spawn(job);
    }

    fn join(&self) {
        self.disk.join();
    }

    fn run_parallel(&self, count: usize, job: &(dyn Fn(usize) + Sync)) {
        self.disk.run_parallel(count, job);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_descriptor_exhaustion_is_retried() {
        let disk = RetryingDisk::new(Descriptors::new(256));
        let mut errors = [Errno::MFILE, Errno::NFILE, Errno::IO, Errno::MFILE].into_iter();
        let result = disk.retry(Path::new("/"), || errors.next().map_or(Ok(()), |errno| Err(errno.into())));
        assert_eq!(Errno::from_io_error(&result.unwrap_err()), Some(Errno::IO));
        assert_eq!(disk.descriptors.waits(), 1);
    }
}
