//! Atomic file replacement: a crash leaves either the old or the new content.

use std::io::{self, IoSlice};
use std::path::Path;

use super::{Disk, FileMode};
use crate::error::into_fatal;

/// Replaces a file durably: writes and syncs a temporary file, renames it over the target, and syncs the directory.
///
/// If the disk is full, the old content stays and the temporary file is removed.
pub(crate) fn replace_file(disk: &dyn Disk, path: &Path, content: &[u8]) -> io::Result<()> {
    let dir =
        path.parent().ok_or_else(|| io::Error::new(io::ErrorKind::InvalidInput, "the path has no parent directory"))?;
    let mut name = path.file_name().unwrap_or_default().to_os_string();
    name.push(".tmp");

    let temporary = dir.join(name);
    if let Err(error) = write_and_rename(disk, &temporary, path, content) {
        let _ = disk.remove_file(&temporary);
        return Err(error);
    }

    disk.sync_dir(dir).map_err(into_fatal)
}

fn write_and_rename(disk: &dyn Disk, temporary: &Path, path: &Path, content: &[u8]) -> io::Result<()> {
    let file = disk.open(temporary, FileMode::CreateEmpty)?;
    file.write_at(0, &[IoSlice::new(content)])?;
    // A sync that fails on a full disk loses nothing here, because the next attempt rewrites the whole file.
    file.sync_data()?;
    disk.rename(temporary, path)
}

/// Creates a directory and its missing parents, durably.
pub(crate) fn create_dir_durably(disk: &dyn Disk, path: &Path) -> io::Result<()> {
    let parent = |path: &Path| {
        path.parent().map(|parent| if parent.as_os_str().is_empty() { Path::new(".") } else { parent }.to_owned())
    };

    // Always sync the parent: even if the directory exists, the process that created it may have crashed before making
    // its entry durable.
    let mut ancestors: Vec<_> = parent(path).into_iter().collect();
    while let Some(dir) = ancestors.last()
        && disk.list(dir).is_err_and(|error| error.kind() == io::ErrorKind::NotFound)
        && let Some(next) = parent(dir)
    {
        ancestors.push(next);
    }

    let exists = disk.list(path).is_ok();
    disk.create_dir_all(path)?;

    ancestors.iter().rev().try_for_each(|dir| match disk.sync_dir(dir) {
        // An administrator has created the directory, in a parent that only they may read.
        Err(error) if exists && error.kind() == io::ErrorKind::PermissionDenied => Ok(()),
        result => result.map_err(into_fatal),
    })
}

/// Reads a whole file. Returns `None` if it does not exist, and `InvalidData` if it is larger than `max_bytes`.
pub(crate) fn read_file(disk: &dyn Disk, path: &Path, max_bytes: u64) -> io::Result<Option<Vec<u8>>> {
    let file = match disk.open(path, FileMode::Read) {
        Ok(file) => file,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(error),
    };

    let len = file.len()?;
    if len > max_bytes {
        return Err(io::Error::new(
            io::ErrorKind::InvalidData,
            format!("the file has {len} bytes, more than the limit of {max_bytes}"),
        ));
    }

    let mut content = vec![0; usize::try_from(len).map_err(io::Error::other)?];
    file.read_exact_at(0, &mut content)?;
    Ok(Some(content))
}
