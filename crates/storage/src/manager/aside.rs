//! Folders that are in the way, or that belong to no partition of this node: kept aside as `-stray`, never served.

use std::io;
use std::path::{Path, PathBuf};

use ottla_protocol::ids::Uuid;
use ottla_protocol::log::{LogId, StorageFault};

use super::LogManager;
use super::folder::LogFolder;
use crate::fault::{OrFault, missing};
use crate::files::checkpoint::LEADER_EPOCHS;
use crate::files::names::{self, FileKind, FolderName};
use crate::files::partition_metadata;

/// Builds the name of a deleted or stray directory from the partition directory's name and an id.
pub(super) type NewName = fn(&str, Uuid) -> String;

impl LogManager {
    /// The stray directories found by [`LogManager::scan`] or created since, each returned once, for the caller to log.
    #[must_use]
    pub fn take_new_strays(&self) -> Vec<PathBuf> {
        std::mem::take(&mut *self.new_strays.lock())
    }

    /// Renames a log's directory to `-stray` and keeps it. An open log is closed first.
    ///
    /// # Errors
    /// [`StorageFault`].
    pub fn set_aside(&self, log: LogId) -> Result<(), StorageFault> {
        if let Ok((folder, open)) = self.find(log) {
            let stray = self.close_and_rename(&folder, &open, names::stray_folder)?;
            self.new_strays.lock().push(stray);
            return Ok(());
        }
        for folder in self.folders.iter().filter(|folder| folder.is_online()) {
            let _renaming = folder.renaming.lock();
            let names: Vec<String> = folder.unopened.lock().keys().cloned().collect();
            for name in names {
                let FolderName::Partition(_, partition) = names::parse_folder(&name) else { continue };
                let path = folder.path.join(&name);
                if partition == log.partition
                    && partition_metadata::read(self.disk.as_ref(), &path).ok().flatten() == Some(log.topic_id)
                {
                    let done = self.rename_aside(folder, &name, log.topic_id);
                    return done.map_err(|fault| self.blame(folder, fault));
                }
            }
        }
        Err(missing(log))
    }

    pub(super) fn rename_aside(&self, folder: &LogFolder, name: &str, id: Uuid) -> Result<(), StorageFault> {
        let stray = self.rename_uniquely(folder, name, id, names::stray_folder)?;
        self.new_strays.lock().push(stray);
        self.sync_folder(folder)?;
        folder.unopened.lock().remove(name);
        folder.note_stale_checkpoint(name.to_owned());
        Ok(())
    }

    /// Renames a partition directory, using the first id from `id` upwards whose name is free. Returns the new path.
    ///
    /// The topic id alone is not unique: a replica can be removed from a broker several times.
    pub(super) fn rename_uniquely(
        &self,
        folder: &LogFolder,
        name: &str,
        mut id: Uuid,
        new_name: NewName,
    ) -> Result<PathBuf, StorageFault> {
        let from = folder.path.join(name);
        // POSIX allows either error for a target that is not empty.
        let is_taken =
            |error: &io::Error| matches!(error.kind(), io::ErrorKind::DirectoryNotEmpty | io::ErrorKind::AlreadyExists);
        loop {
            let to = folder.path.join(new_name(name, id));
            match self.disk.rename(&from, &to) {
                Err(error) if is_taken(&error) => id = Uuid::from_u128(id.as_u128().wrapping_add(1)),
                result => return result.map(|()| to).or_fault("rename", &from),
            }
        }
    }

    /// Makes way for a log where a folder lies that does not say whose it is: removed if it holds no record, kept aside otherwise.
    pub(super) fn clear_nameless(&self, folder: &LogFolder, name: &str) -> Result<(), StorageFault> {
        let path = folder.path.join(name);
        if self.holds_something(&path).or_fault("read", &path)? {
            return self.rename_aside(folder, name, Uuid::from_u128(0));
        }
        self.disk.remove_folder(&path).or_fault("remove", &path)?;
        folder.unopened.lock().remove(name);
        folder.note_stale_checkpoint(name.to_owned());
        Ok(())
    }

    /// Whether a folder holds records, or anything that is no log's.
    fn holds_something(&self, path: &Path) -> io::Result<bool> {
        for entry in self.disk.list(path)? {
            let is_something = match names::parse_segment_file(&entry.name) {
                Some((_, FileKind::Log, _)) => self.disk.file_len(&path.join(&entry.name))? > 0,
                Some(_) => false,
                None => ![partition_metadata::NAME, LEADER_EPOCHS].contains(&entry.name.as_str()),
            };
            if entry.is_folder || is_something {
                return Ok(true);
            }
        }
        Ok(false)
    }
}
