//! A temporary data directory, for tests, `--ephemeral` and `--demo`.
//!
//! Data goes to a real directory rather than to memory, so that its size is bounded by the disk and the node behaves as
//! in production. A killed process leaves the directory for the system's temporary file cleanup.

use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};
use std::{fs, io};

/// A directory that is removed when dropped.
#[derive(Debug)]
pub struct TempDir {
    /// The directory's path.
    pub path: PathBuf,
}

impl TempDir {
    /// Creates an empty directory under the system's temporary directory. Only its owner can read it.
    ///
    /// # Errors
    /// The directory cannot be created, or its path cannot be a value of `log.dirs`.
    pub fn create() -> io::Result<Self> {
        let base = std::env::temp_dir();
        if !is_valid_log_dir(&base) {
            // A node would keep its data in another directory, and a reset would delete that one.
            let message = format!(
                "cannot keep data in {}: set TMPDIR to a path in UTF-8 without commas or leading spaces",
                base.display()
            );
            return Err(io::Error::new(io::ErrorKind::InvalidInput, message));
        }

        for attempt in 0..1000 {
            let path = base.join(format!("ottla-{}-{attempt}", std::process::id()));
            match fs::DirBuilder::new().mode(0o700).create(&path) {
                Ok(()) => return Ok(Self { path }),
                Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {}
                Err(error) => {
                    let message = format!("cannot create a directory in {}: {error}", base.display());
                    return Err(io::Error::new(error.kind(), message));
                }
            }
        }

        Err(io::Error::other(format!("too many directories named ottla-* in {}", base.display())))
    }
}

/// Returns whether a path stays the same in `log.dirs`, which is text that is split at commas and trimmed.
fn is_valid_log_dir(path: &Path) -> bool {
    path.to_str().is_some_and(|text| !text.contains(',') && text.trim_start() == text)
}

impl Drop for TempDir {
    fn drop(&mut self) {
        if let Err(error) = fs::remove_dir_all(&self.path) {
            tracing::warn!(%error, dir = %self.path.display(), "Cannot remove the temporary directory");
        }
    }
}
