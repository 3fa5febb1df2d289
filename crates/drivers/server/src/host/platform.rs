//! Socket, memory and process calls that differ between operating systems: a Linux implementation and a portable
//! fallback.

use std::path::Path;
use std::time::Duration;

use rustix::time::{ClockId, clock_gettime};

#[cfg(all(target_os = "linux", not(ottla_portable)))]
pub(crate) use linux::{advise_huge_pages, memory, send_file, send_vectored};
#[cfg(any(not(target_os = "linux"), ottla_portable))]
pub(crate) use portable::{advise_huge_pages, memory, send_file, send_vectored};

/// The memory of this process.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Memory {
    pub(crate) resident_bytes: u64,
    pub(crate) virtual_bytes: u64,
}

/// Returns the user and system CPU time of this process.
pub(crate) fn cpu_time() -> Duration {
    Duration::try_from(clock_gettime(ClockId::ProcessCPUTime)).unwrap_or_default()
}

/// Returns a number that is the same for all paths in one file system.
pub(crate) fn file_system_id(path: &Path) -> Option<u64> {
    std::fs::metadata(path).ok().map(|metadata| std::os::unix::fs::MetadataExt::dev(&metadata))
}

/// Returns the number of open file descriptors of this process, or `None` if they cannot be listed.
pub(crate) fn open_descriptors() -> Option<usize> {
    let path = if cfg!(target_os = "linux") { "/proc/self/fd" } else { "/dev/fd" };
    // Subtract the descriptor that is used to read the directory.
    std::fs::read_dir(path).ok()?.count().checked_sub(1)
}

/// Returns the memory that this process may use, in bytes: the machine's, or the limit of its cgroup if that is lower.
pub(crate) fn available_memory_bytes() -> Option<u64> {
    let cgroup_bytes = cgroup_limit_bytes(|path| std::fs::read_to_string(path).ok());
    [physical_memory_bytes(), cgroup_bytes].into_iter().flatten().min()
}

#[allow(unsafe_code, reason = "rustix has no portable call for the size of memory")]
fn physical_memory_bytes() -> Option<u64> {
    // SAFETY: `sysconf` takes no pointers, and returns -1 for a name that it does not support.
    let sysconf = |name| u64::try_from(unsafe { libc::sysconf(name) }).ok();
    sysconf(libc::_SC_PHYS_PAGES)?.checked_mul(sysconf(libc::_SC_PAGESIZE)?)
}

/// Returns the lowest memory limit of this process's cgroup and its ancestors, with cgroups v1 or v2.
///
/// A container may see the host's path of its cgroup, while that cgroup is mounted as the root. The root is the last
/// ancestor, so its limit is found too.
fn cgroup_limit_bytes(read: impl Fn(&Path) -> Option<String>) -> Option<u64> {
    let mut limits = Vec::<u64>::new();
    for line in read(Path::new("/proc/self/cgroup"))?.lines() {
        let (mount, cgroup, files): (_, _, &[&str]) = match line.splitn(3, ':').collect::<Vec<_>>()[..] {
            // The kernel throttles a process above `memory.high`.
            [_, "", cgroup] => ("/sys/fs/cgroup", cgroup, &["memory.max", "memory.high"]),
            [_, controllers, cgroup] if controllers.split(',').any(|it| it == "memory") => {
                ("/sys/fs/cgroup/memory", cgroup, &["memory.limit_in_bytes"])
            }
            _ => continue,
        };

        for ancestor in Path::new(cgroup.trim_start_matches('/')).ancestors() {
            let dir = Path::new(mount).join(ancestor);
            // Without a limit, the file is missing or contains `max`.
            limits.extend(files.iter().filter_map(|file| read(&dir.join(file))?.trim().parse::<u64>().ok()));
        }
    }

    limits.into_iter().min()
}

#[cfg(all(target_os = "linux", not(ottla_portable)))]
mod linux {
    use std::io::{self, IoSlice};
    use std::os::fd::BorrowedFd;

    use memmap2::{Advice, MmapMut};
    use rustix::io::Errno;
    use rustix::net::{SendAncillaryBuffer, SendFlags, sendmsg};

    use super::Memory;

    /// Returns the memory of this process, or `None` if `/proc` is not readable.
    pub(crate) fn memory() -> Option<Memory> {
        let status = std::fs::read_to_string("/proc/self/status").ok()?;
        let bytes = |key: &str| {
            let kib = status.lines().find_map(|line| line.strip_prefix(key))?.trim().strip_suffix(" kB")?;
            kib.parse::<u64>().ok()?.checked_mul(1024)
        };
        Some(Memory { resident_bytes: bytes("VmRSS:")?, virtual_bytes: bytes("VmSize:")? })
    }

    /// Sends buffers with one system call and returns the number of bytes sent. With `has_more`, the kernel holds back
    /// a partial packet until the next call fills it.
    pub(crate) fn send_vectored(socket: BorrowedFd<'_>, buffers: &[IoSlice<'_>], has_more: bool) -> io::Result<usize> {
        let flags = if has_more { SendFlags::NOSIGNAL | SendFlags::MORE } else { SendFlags::NOSIGNAL };
        Ok(sendmsg(socket, buffers, &mut SendAncillaryBuffer::default(), flags)?)
    }

    /// Sends up to `len` bytes of a file without copying them, and returns the number of bytes sent.
    ///
    /// # Errors
    /// [`io::ErrorKind::Unsupported`] if the caller must read the bytes into memory instead.
    pub(crate) fn send_file(
        socket: BorrowedFd<'_>,
        file: BorrowedFd<'_>,
        mut position: u64,
        len: usize,
    ) -> io::Result<usize> {
        match rustix::fs::sendfile(socket, file, Some(&mut position), len) {
            Err(Errno::INVAL | Errno::NOSYS) => Err(io::ErrorKind::Unsupported.into()),
            result => Ok(result?),
        }
    }

    /// Requests huge pages for the mapping from byte `from` to its end. If the request fails, the mapping keeps normal
    /// pages.
    pub(crate) fn advise_huge_pages(map: &MmapMut, from: usize) {
        if let Some(len @ 1..) = map.len().checked_sub(from) {
            let _ = map.advise_range(Advice::HugePage, from, len);
        }
    }
}

#[cfg(any(test, not(target_os = "linux"), ottla_portable))]
mod portable {
    use std::io::{self, IoSlice};
    use std::os::fd::BorrowedFd;

    use memmap2::MmapMut;

    /// Returns `None`, because POSIX has no call for the current memory use.
    #[cfg(any(not(target_os = "linux"), ottla_portable))]
    pub(crate) const fn memory() -> Option<super::Memory> {
        None
    }

    /// `MSG_NOSIGNAL` is not needed: Rust programs start with `SIGPIPE` ignored.
    pub(crate) fn send_vectored(socket: BorrowedFd<'_>, buffers: &[IoSlice<'_>], _has_more: bool) -> io::Result<usize> {
        Ok(rustix::io::writev(socket, buffers)?)
    }

    pub(crate) fn send_file(
        _socket: BorrowedFd<'_>,
        _file: BorrowedFd<'_>,
        _position: u64,
        _len: usize,
    ) -> io::Result<usize> {
        Err(io::ErrorKind::Unsupported.into())
    }

    pub(crate) const fn advise_huge_pages(_map: &MmapMut, _from: usize) {}
}

#[cfg(test)]
mod tests {
    use std::io::{self, IoSlice, Read as _};
    use std::os::fd::AsFd as _;
    use std::os::unix::net::UnixStream;

    use memmap2::MmapMut;

    use super::portable;
    use crate::host::platform;

    #[test]
    fn memory_limit_is_the_lowest_of_the_cgroup_and_its_ancestors() {
        let limit = |cgroups: &str| {
            let files = [
                ("/proc/self/cgroup", cgroups),
                ("/sys/fs/cgroup/pods/memory.max", "900\n"),
                ("/sys/fs/cgroup/pods/a/memory.max", "max\n"),
                ("/sys/fs/cgroup/pods/b:1/memory.max", "200\n"),
                ("/sys/fs/cgroup/pods/b:1/memory.high", "max\n"),
                ("/sys/fs/cgroup/pods/c/memory.high", "300\n"),
                ("/sys/fs/cgroup/memory/memory.limit_in_bytes", "500\n"),
            ];
            platform::cgroup_limit_bytes(|path| files.iter().find(|it| path.as_os_str() == it.0).map(|it| it.1.into()))
        };
        assert_eq!(limit("0::/pods/a\n"), Some(900));
        assert_eq!(limit("0::/pods/b:1\n"), Some(200));
        assert_eq!(limit("0::/pods/c\n"), Some(300));
        assert_eq!(limit("5:cpu:/pods/b:1\n4:memory:/docker/unmounted\n0::/\n"), Some(500));
        assert_eq!(limit("0::/\n"), None);
    }

    #[test]
    fn buffers_arrive_in_order_and_a_closed_peer_is_an_error() {
        for send in [platform::send_vectored, portable::send_vectored] {
            let (sender, mut receiver) = UnixStream::pair().unwrap();
            let buffers = [IoSlice::new(b"head"), IoSlice::new(b""), IoSlice::new(b"er")];
            assert_eq!(send(sender.as_fd(), &buffers, true).unwrap(), 6);
            assert_eq!(send(sender.as_fd(), &[IoSlice::new(b"!")], false).unwrap(), 1);
            let mut received = [0; 7];
            receiver.read_exact(&mut received).unwrap();
            assert_eq!(&received, b"header!");
            drop(receiver);
            assert_eq!(send(sender.as_fd(), &buffers, false).unwrap_err().kind(), io::ErrorKind::BrokenPipe);
        }
    }

    /// The tests in `net/writer.rs` check that the response writer copies the bytes when it gets this error.
    #[test]
    fn portable_send_file_selects_the_copying_path() {
        let (socket, file) = UnixStream::pair().unwrap();
        let error = portable::send_file(socket.as_fd(), file.as_fd(), 0, 1).unwrap_err();
        assert_eq!(error.kind(), io::ErrorKind::Unsupported);
    }

    #[test]
    fn huge_page_advice_accepts_any_start_offset() {
        let map = MmapMut::map_anon(1 << 16).unwrap();
        for advise in [platform::advise_huge_pages, portable::advise_huge_pages] {
            [0, map.len(), map.len() + 1].into_iter().for_each(|from| advise(&map, from));
        }
    }
}
