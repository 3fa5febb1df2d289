//! Stray partition directories. A directory is a stray if it belongs to no replica on this node, if it is an outdated
//! copy of a log in another log directory, or if its topic was deleted and the name was reused. Strays are renamed with
//! the suffix `-stray` and never served.

use std::io;
use std::path::{Path, PathBuf};

use ottla_protocol::ids::{LogId, Uuid};
use ottla_storage_api::log::StorageError;

use super::LogManager;
use super::log_dir::LogDir;
use super::reserve::Share;
use crate::error::{IoResultExt, is_disk_full, missing};
use crate::files::checkpoint::LEADER_EPOCHS;
use crate::files::names::{self, FileKind};
use crate::files::{bounds, partition_metadata};

/// Builds the name of a deleted or stray directory from the partition directory's name and an id.
pub(super) type NewName = fn(&str, Uuid) -> String;

impl LogManager {
    /// Adds the suffix `-stray` to a log's directory, keeping its data. If the log is open, it is closed first.
    /// Otherwise it must have been found by [`LogManager::scan`].
    ///
    /// # Errors
    /// Fails if the log does not exist or the rename cannot be persisted.
    pub fn mark_stray(&self, log: LogId) -> Result<(), StorageError> {
        let stray = match self.find(log) {
            Ok((log_dir, open)) => self.close_and_rename(&log_dir, &open, names::stray_dir)?,
            Err(_) => self.rename_scanned(log, names::stray_dir)?,
        };
        self.add_stray(stray);
        Ok(())
    }

    /// Renames the directory of a log that the startup scan found and that has not been opened. Returns the new path.
    pub(super) fn rename_scanned(&self, log: LogId, new_name: NewName) -> Result<PathBuf, StorageError> {
        for log_dir in self.log_dirs.iter().filter(|log_dir| log_dir.is_online()) {
            if let Some(path) = self.rename_scanned_in(log_dir, log, new_name)? {
                return Ok(path);
            }
        }
        Err(missing(log))
    }

    /// Renames the other copies of a log that has just been opened, so that they are never served.
    pub(super) fn mark_duplicates_stray(&self, log: LogId) {
        for log_dir in self.log_dirs.iter().filter(|it| it.is_online() && it.scanned.lock().contains_key(&log)) {
            // An error affects only the duplicate's log directory, so the opened log stays usable.
            if let Ok(Some(stray)) = self.rename_scanned_in(log_dir, log, names::stray_dir) {
                self.add_stray(stray);
            }
        }
    }

    /// Returns `None` if `log_dir` has no unopened copy of the log.
    fn rename_scanned_in(
        &self,
        log_dir: &LogDir,
        log: LogId,
        new_name: NewName,
    ) -> Result<Option<PathBuf>, StorageError> {
        let _renaming = log_dir.renaming.lock();
        let name = log_dir.scanned.lock().get(&log).cloned();

        // Skip the directory if it was already renamed when the log of a re-created topic was opened.
        let Some(name) = name.filter(|name| log_dir.unopened.lock().contains(name)) else { return Ok(None) };
        let renamed = self.rename_unopened(log_dir, &name, log.topic_id, new_name);
        let path = renamed.map_err(|error| self.handle_error(log_dir, error))?;
        log_dir.scanned.lock().remove(&log);
        Ok(Some(path))
    }

    pub(super) fn rename_to_stray(&self, log_dir: &LogDir, name: &str, id: Uuid) -> Result<(), StorageError> {
        let stray = self.rename_unopened(log_dir, name, id, names::stray_dir)?;
        self.add_stray(stray);
        Ok(())
    }

    fn rename_unopened(
        &self,
        log_dir: &LogDir,
        name: &str,
        id: Uuid,
        new_name: NewName,
    ) -> Result<PathBuf, StorageError> {
        let path = self.rename_uniquely(log_dir, name, id, new_name)?;
        self.sync_log_dir(log_dir)?;
        log_dir.unopened.lock().remove(name);
        log_dir.checkpoints.remove(name);
        Ok(path)
    }

    /// Renames a partition directory, incrementing `id` until the new name is unused. Returns the new path.
    ///
    /// `id` is normally the topic id, which alone does not make the name unique: the same replica can be removed from a
    /// broker several times.
    pub(super) fn rename_uniquely(
        &self,
        log_dir: &LogDir,
        name: &str,
        mut id: Uuid,
        new_name: NewName,
    ) -> Result<PathBuf, StorageError> {
        let from = log_dir.path.join(name);

        // POSIX allows `rename` to return either error if the target is a non-empty directory.
        let is_taken =
            |error: &io::Error| matches!(error.kind(), io::ErrorKind::DirectoryNotEmpty | io::ErrorKind::AlreadyExists);
        loop {
            let to = log_dir.path.join(new_name(name, id));
            match self.disk.rename(&from, &to) {
                Err(error) if is_taken(&error) => id = Uuid::from_u128(id.as_u128().wrapping_add(1)),
                Err(error) if is_disk_full(&error) && log_dir.reserve.release(self.disk.as_ref(), Share::All) => {}
                result => return result.map(|()| to).context("rename", &from),
            }
        }
    }

    /// Clears a partition directory that has no topic id, so that a new log can use its name. The directory is deleted
    /// if it has no data, and otherwise becomes a stray.
    pub(super) fn clear_dir_without_topic_id(&self, log_dir: &LogDir, name: &str) -> Result<(), StorageError> {
        let path = log_dir.path.join(name);
        if self.has_data(&path).context("read", &path)? {
            return self.rename_to_stray(log_dir, name, Uuid::from_u128(0));
        }

        self.disk.remove_dir_all(&path).context("remove", &path)?;
        log_dir.unopened.lock().remove(name);
        log_dir.checkpoints.remove(name);
        Ok(())
    }

    /// Returns whether a directory contains records, or any file or directory that is not part of a log.
    fn has_data(&self, path: &Path) -> io::Result<bool> {
        for entry in self.disk.list(path)? {
            let is_data = match names::parse_segment_file(&entry.name) {
                Some((_, FileKind::Log, _)) => self.disk.file_len(&path.join(&entry.name))? > 0,
                Some(_) => false,
                None => ![partition_metadata::NAME, LEADER_EPOCHS, bounds::NAME].contains(&entry.name.as_str()),
            };
            if entry.is_dir || is_data {
                return Ok(true);
            }
        }

        Ok(false)
    }
}
