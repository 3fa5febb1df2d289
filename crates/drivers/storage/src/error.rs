//! Converts I/O errors into storage errors that an operator can act on.

use std::io;
use std::path::Path;

use ottla_storage_api::log::{StorageError, StorageErrorKind};
use rustix::io::Errno;

/// Adds the failed action, the path and advice for the operator to an I/O error.
pub(crate) trait IoResultExt<T> {
    /// `action` is a verb phrase, such as "write to".
    fn context(self, action: &str, path: &Path) -> Result<T, StorageError>;
}

impl<T> IoResultExt<T> for io::Result<T> {
    fn context(self, action: &str, path: &Path) -> Result<T, StorageError> {
        self.map_err(|error| to_storage_error(&error, action, path))
    }
}

/// Returns whether the disk is full or a quota or size limit is reached. The operation can be retried once there is
/// free space.
pub(crate) fn is_disk_full(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded | io::ErrorKind::FileTooLarge)
}

/// Returns whether a failed read says something about the stored bytes. A lack of memory, an invalid argument or a lost
/// connection to a network volume does not, and must never make intact records look damaged.
pub(crate) fn is_bad_medium(error: &io::Error) -> bool {
    // A device reports EIO, ENODATA or EILSEQ, and a file system its own failed checksum as EBADMSG or EUCLEAN.
    #[cfg(target_os = "linux")]
    const CODES: &[Errno] = &[Errno::IO, Errno::NODATA, Errno::ILSEQ, Errno::BADMSG, Errno::UCLEAN];
    #[cfg(not(target_os = "linux"))]
    const CODES: &[Errno] = &[Errno::IO, Errno::ILSEQ, Errno::BADMSG];

    Errno::from_io_error(error).is_none_or(|code| CODES.contains(&code))
}

/// Turns a disk-full error into a generic I/O error, which takes the log directory offline.
///
/// Use it for a failed fsync or a failed rollback of a short write. Retrying is unsafe in those cases: pages written
/// earlier may have been dropped, and a second fsync would not report the loss.
pub(crate) fn into_fatal(error: io::Error) -> io::Error {
    if is_disk_full(&error) { io::Error::other(error) } else { error }
}

#[allow(clippy::wildcard_enum_match_arm, reason = "only two classes of I/O errors need special handling")]
fn to_storage_error(error: &io::Error, action: &str, path: &Path) -> StorageError {
    let path = path.display();
    match error.kind() {
        _ if is_disk_full(error) => StorageError {
            kind: StorageErrorKind::Full,
            log_dir: None,
            detail: format!("cannot {action} {path}: {error}."),
        },
        io::ErrorKind::InvalidData | io::ErrorKind::UnexpectedEof => corrupt(action, path, &error.to_string()),
        _ => StorageError {
            kind: StorageErrorKind::Io,
            log_dir: None,
            detail: format!(
                "cannot {action} {path}: {error}. The log directory is offline; no acknowledged data is lost. Check \
                 the device and the file system (kernel log, permissions, mount) and restart the node."
            ),
        },
    }
}

/// Escalates an error from a partially applied change that cannot be rolled back. The files no longer match the
/// in-memory state, so the log directory must go offline.
pub(crate) fn failed_midway(error: StorageError) -> StorageError {
    if error.kind == StorageErrorKind::Io {
        return error;
    }

    let reason =
        "The operation was only partially applied, so the log directory is offline until the node is restarted.";
    StorageError { kind: StorageErrorKind::Io, detail: format!("{} {reason}", error.detail), ..error }
}

/// Ignores a full disk, for a file whose content is also in memory and that is written again later.
pub(crate) fn ignore_full_disk(result: Result<(), StorageError>) -> Result<(), StorageError> {
    result.or_else(|error| if error.kind == StorageErrorKind::Full { Ok(()) } else { Err(error) })
}

/// Returns the error for corrupt data on disk.
pub(crate) fn corrupt(action: &str, path: impl std::fmt::Display, message: &str) -> StorageError {
    StorageError {
        kind: StorageErrorKind::Corrupt,
        log_dir: None,
        detail: format!("cannot {action} {path}: {message}."),
    }
}

/// Returns the error for a log that does not exist.
pub(crate) fn missing(log: impl std::fmt::Display) -> StorageError {
    StorageError {
        kind: StorageErrorKind::Missing,
        log_dir: None,
        detail: format!("log {log} does not exist on this node"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_error_of_the_medium_counts_as_damage() {
        let codes = [Errno::IO, Errno::BADMSG, Errno::INVAL, Errno::NOMEM, Errno::STALE];
        assert_eq!(codes.map(|code| is_bad_medium(&code.into())), [true, true, false, false, false]);
    }
}
