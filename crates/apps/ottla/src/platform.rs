//! Process settings that depend on the operating system.

use std::mem::MaybeUninit;
use std::ptr;

use tokio::signal::unix::SignalKind;

/// Disables transparent huge pages for this process if Linux is configured to use them for all memory.
///
/// A huge page stays resident while any byte of it is in use, which doubles the memory of an idle node.
pub(crate) fn disable_forced_huge_pages() {
    #[cfg(all(target_os = "linux", not(ottla_portable)))]
    if std::fs::read_to_string("/sys/kernel/mm/transparent_hugepage/enabled").is_ok_and(|it| it.contains("[always]"))
        && let Err(error) = rustix::thread::disable_transparent_huge_pages(true)
    {
        tracing::warn!(%error, "cannot disable transparent huge pages; memory use may exceed the configured limits");
    }
}

/// Raises the soft limit on open files as far as possible. The limits on connections and log files derive from it.
///
/// On macOS, a process starts with a soft limit of 256. The hard limit is reported as unlimited, but the real maximum
/// is `kern.maxfilesperproc`.
pub(crate) fn raise_open_file_limit() {
    if let Err(error) = rlimit::increase_nofile_limit(u64::MAX) {
        tracing::warn!(%error, "cannot raise the limit on open files");
    }
}

/// Returns whether the process ignores a signal, for example `SIGHUP` under `nohup`.
#[allow(unsafe_code, reason = "neither rustix nor tokio can query a signal's disposition")]
pub(crate) fn is_signal_ignored(kind: SignalKind) -> bool {
    let mut action = MaybeUninit::<libc::sigaction>::zeroed();
    // SAFETY: with a null new action, the call only writes to `action`, a C struct for which all zeroes is a valid
    // value.
    unsafe {
        libc::sigaction(kind.as_raw_value(), ptr::null(), action.as_mut_ptr()) == 0
            && action.assume_init().sa_sigaction == libc::SIG_IGN
    }
}
