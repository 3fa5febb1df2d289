//! System calls that differ between operating systems: a Linux implementation and a portable fallback.
//!
//! On macOS `fsync` does not flush the drive's cache, so the standard library implements
//! [`File::sync_data`](std::fs::File::sync_data) and `sync_all` with `F_FULLFSYNC`. Only [`sync`] may call `fsync`.

#![allow(clippy::disallowed_types, clippy::disallowed_methods, reason = "part of the real disk's implementation")]

#[cfg(all(target_os = "linux", not(ottla_portable)))]
pub(super) use linux::{
    bypass_cache, disable_copy_on_write, lock, lower_thread_priority, preallocate, read_further_ahead, start_writeback,
};
#[cfg(any(not(target_os = "linux"), ottla_portable))]
pub(super) use portable::{
    bypass_cache, disable_copy_on_write, lock, lower_thread_priority, preallocate, read_further_ahead, start_writeback,
};

/// Flushes a file with `flush`, or with `fsync` on a volume that lacks `F_FULLFSYNC`, as an SMB share on macOS does.
pub(super) fn sync(file: &std::fs::File, flush: fn(&std::fs::File) -> std::io::Result<()>) -> std::io::Result<()> {
    match flush(file) {
        Err(error) if error.raw_os_error() == Some(rustix::io::Errno::NOTSUP.raw_os_error()) => {
            Ok(rustix::fs::fsync(file)?)
        }
        result => result,
    }
}

#[cfg(all(target_os = "linux", not(ottla_portable)))]
mod linux {
    use std::fs::File;
    use std::io;
    use std::ops::Range;
    use std::os::fd::AsRawFd as _;

    use rustix::fs::{
        Advice, FallocateFlags, IFlags, OFlags, fadvise, fallocate, fcntl_setfl, ioctl_getflags, ioctl_setflags,
    };
    use rustix::io::Errno;

    /// Locks a file exclusively until it is closed. Fails with `WouldBlock` if it is locked.
    ///
    /// On Linux, `flock` does not conflict with the `fcntl` lock that Apache Kafka takes. This function therefore takes
    /// an open file description lock, which conflicts with Kafka's lock, and also with the lock of another node in this
    /// process.
    #[allow(unsafe_code, reason = "rustix does not wrap open file description locks")]
    pub(in crate::disk) fn lock(file: &File) -> io::Result<()> {
        // SAFETY: `flock` consists of integers. A zero start and length select the whole file.
        let mut whole_file: libc::flock = unsafe { std::mem::zeroed() };
        whole_file.l_type = libc::F_WRLCK.try_into().map_err(io::Error::other)?;

        // SAFETY: the call only reads `whole_file`, and the descriptor stays open while `file` is borrowed.
        match unsafe { libc::fcntl(file.as_raw_fd(), libc::F_OFD_SETLK, &raw const whole_file) } {
            0 => Ok(()),
            _ => Err(io::Error::last_os_error()),
        }
    }

    /// Switches a file to direct I/O. Returns `false` if the file system does not support that.
    pub(in crate::disk) fn bypass_cache(file: &File) -> bool {
        fcntl_setfl(file, OFlags::DIRECT).is_ok()
    }

    /// Like `chattr +C`. Only btrfs has that flag, and the other file systems reject it.
    pub(in crate::disk) fn disable_copy_on_write(file: &File) {
        if let Ok(flags) = ioctl_getflags(file) {
            let _ = ioctl_setflags(file, flags | IFlags::NOCOW);
        }
    }

    /// Doubles the kernel's read-ahead for sequential reads of this file. Random reads stay small.
    pub(in crate::disk) fn read_further_ahead(file: &File) {
        let _ = fadvise(file, 0, None, Advice::Sequential);
    }

    /// Allocates blocks for the first `len_bytes` without changing the file's length, if the file system supports it.
    pub(in crate::disk) fn preallocate(file: &File, len_bytes: u64) -> io::Result<()> {
        // XFS needs free space for the whole range, even for the part that the file already has.
        let start = file.metadata()?.len();
        if len_bytes <= start {
            return Ok(());
        }

        match fallocate(file, FallocateFlags::KEEP_SIZE, start, len_bytes - start) {
            Ok(()) | Err(Errno::OPNOTSUPP | Errno::NOSYS) => Ok(()),
            Err(error) => Err(error.into()),
        }
    }

    /// Lowers the calling thread's CPU weight to about a thirtieth. A failure leaves the thread at its normal weight.
    pub(in crate::disk) fn lower_thread_priority() {
        let _ = rustix::process::nice(15);
    }

    /// Starts writing a byte range's dirty pages. An I/O error is reported by the file's next flush.
    #[allow(unsafe_code, reason = "rustix does not wrap sync_file_range")]
    pub(in crate::disk) fn start_writeback(file: &File, range: &Range<u64>) {
        let [Ok(start), Ok(len)] = [range.start, range.end - range.start].map(i64::try_from) else { return };
        // SAFETY: the call takes no pointers, and the descriptor stays open while `file` is borrowed.
        let _ = unsafe { libc::sync_file_range(file.as_raw_fd(), start, len, libc::SYNC_FILE_RANGE_WRITE) };
    }
}

/// In this fallback, preallocation and writeback do nothing. Skipping them does not affect a file's content. Without
/// preallocation, however, a full disk is detected only when the data is written.
#[cfg(any(test, not(target_os = "linux"), ottla_portable))]
mod portable {
    use std::fs::File;
    use std::io;
    use std::ops::Range;

    use rustix::fs::{FlockOperation, flock};

    /// On macOS and the BSDs, `flock` conflicts with Apache Kafka's `fcntl` lock.
    pub(in crate::disk) fn lock(file: &File) -> io::Result<()> {
        Ok(flock(file, FlockOperation::NonBlockingLockExclusive)?)
    }

    /// Leaves the file in the page cache.
    #[cfg(any(not(target_os = "linux"), ottla_portable))]
    pub(in crate::disk) const fn bypass_cache(_file: &File) -> bool {
        false
    }

    #[cfg(any(not(target_os = "linux"), ottla_portable))]
    pub(in crate::disk) const fn disable_copy_on_write(_file: &File) {}

    #[cfg(any(not(target_os = "linux"), ottla_portable))]
    pub(in crate::disk) const fn read_further_ahead(_file: &File) {}

    pub(in crate::disk) const fn preallocate(_file: &File, _len_bytes: u64) -> io::Result<()> {
        Ok(())
    }

    /// Does nothing, because only Linux has a per-thread nice value.
    #[cfg(any(not(target_os = "linux"), ottla_portable))]
    pub(in crate::disk) const fn lower_thread_priority() {}

    pub(in crate::disk) const fn start_writeback(_file: &File, _range: &Range<u64>) {}
}

#[cfg(test)]
mod tests {
    use std::fs::{self, File};
    use std::io;
    use std::ops::Range;

    use super::portable;
    use crate::disk::platform;

    fn assert_content_is_unchanged(
        preallocate: fn(&File, u64) -> io::Result<()>,
        start_writeback: fn(&File, &Range<u64>),
    ) {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("file");
        fs::write(&path, "records").unwrap();
        let file = File::options().write(true).open(&path).unwrap();
        preallocate(&file, 1 << 20).unwrap();
        start_writeback(&file, &(0..1 << 20));
        file.sync_data().unwrap();
        assert_eq!(fs::read(&path).unwrap(), b"records");
    }

    #[test]
    fn a_lock_excludes_other_nodes_and_apache_kafka() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("file");
        let open = || File::create(&path).unwrap();
        for lock in [platform::lock, portable::lock] {
            let held = open();
            lock(&held).unwrap();
            assert_eq!(lock(&open()).unwrap_err().kind(), io::ErrorKind::WouldBlock);
        }
        #[cfg(not(ottla_portable))]
        {
            let kafka = open();
            rustix::fs::fcntl_lock(&kafka, rustix::fs::FlockOperation::NonBlockingLockExclusive).unwrap();
            assert_eq!(platform::lock(&open()).unwrap_err().kind(), io::ErrorKind::WouldBlock);
        }
    }

    #[test]
    fn preallocation_and_writeback_change_neither_length_nor_content() {
        assert_content_is_unchanged(platform::preallocate, platform::start_writeback);
        assert_content_is_unchanged(portable::preallocate, portable::start_writeback);
    }
}
