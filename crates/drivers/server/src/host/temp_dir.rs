//! A temporary data directory, for tests, `--ephemeral` and `--demo`.
//!
//! Data goes to a real directory rather than to memory, so that its size is bounded by the disk and the node behaves as
//! in production. A killed process leaves the directory for the system's temporary file cleanup.

use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::{env, io, process};

use tempfile::TempDir;

/// Creates an empty directory under the system's temporary directory. Only its owner can read it, and it is removed
/// when dropped.
///
/// # Errors
/// The directory cannot be created, or its path cannot be a value of `log.dirs`.
pub fn temp_data_dir() -> io::Result<TempDir> {
    let base = env::temp_dir();
    if !is_valid_log_dir(&base) {
        // A node would keep its data in another directory, and a reset would delete that one.
        let message = format!(
            "cannot keep data in {}: set TMPDIR to a path in UTF-8 without commas or leading spaces",
            base.display()
        );
        return Err(io::Error::new(io::ErrorKind::InvalidInput, message));
    }

    let prefix = format!("ottla-{}-", process::id());
    let created = tempfile::Builder::new().prefix(&prefix).permissions(Permissions::from_mode(0o700)).tempdir_in(&base);
    created.map_err(|error| {
        io::Error::new(error.kind(), format!("cannot create a directory in {}: {error}", base.display()))
    })
}

/// Removes a directory, and logs a failure. Dropping it would ignore that failure.
pub fn remove_temp_dir(dir: TempDir) {
    if let Err(error) = dir.close() {
        tracing::warn!(%error, "Cannot remove the temporary directory");
    }
}

/// Returns whether a path stays the same in `log.dirs`, which is text that is split at commas and trimmed.
fn is_valid_log_dir(path: &Path) -> bool {
    path.to_str().is_some_and(|text| !text.contains(',') && text.trim_start() == text)
}
