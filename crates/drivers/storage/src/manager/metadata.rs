//! The files stored next to the metadata log: the quorum state and the snapshots.

use std::io::{self, ErrorKind};
use std::path::PathBuf;

use bytes::Bytes;
use ottla_protocol::ids::{LogId, Offset, PartitionId};
use ottla_storage_api::log::{SnapshotBytes, StorageError, StorageErrorKind};

use super::LogManager;
use super::reserve::Share;
use crate::disk::replace_file;
use crate::error::{IoResultExt, corrupt, ignore_full_disk, into_fatal};
use crate::files::names::{self, METADATA_TOPIC, QUORUM_STATE};
use crate::{DiskFile, FileMode};

impl LogManager {
    /// Durably replaces the `quorum-state` file.
    ///
    /// # Errors
    /// Fails if the metadata log directory is offline or full, or on an I/O error.
    pub fn write_quorum_state(&self, content: &[u8]) -> Result<(), StorageError> {
        let log_dir = self.metadata_log_dir();
        log_dir.check_online()?;
        self.with_reserve(log_dir, Share::All, || self.replace_quorum_state(content))
            .map_err(|error| self.handle_error(log_dir, error))
    }

    /// Durably writes the metadata snapshot identified by `end_offset` (exclusive) and `epoch`.
    ///
    /// # Errors
    /// Fails if the metadata log directory is offline or full, or on an I/O error.
    pub fn write_snapshot(&self, end_offset: Offset, epoch: i32, batches: &[u8]) -> Result<(), StorageError> {
        let log_dir = self.metadata_log_dir();
        log_dir.check_online()?;
        let name = names::metadata_snapshot(end_offset, epoch);
        self.with_reserve(log_dir, Share::Half, || self.replace_in_metadata(&name, batches))
            .map_err(|error| self.handle_error(log_dir, error))
    }

    /// Reads up to `max_bytes` at `position` from the metadata snapshot identified by `end_offset` (exclusive) and
    /// `epoch`. Returns no bytes if `position` is out of range.
    ///
    /// # Errors
    /// [`StorageErrorKind::Missing`] if the snapshot does not exist or has been deleted.
    /// [`StorageErrorKind::Corrupt`] if it is unreadable, or if `position` is 0 and any part of it is damaged.
    pub fn read_snapshot(
        &self,
        end_offset: Offset,
        epoch: i32,
        position: i64,
        max_bytes: u32,
    ) -> Result<SnapshotBytes, StorageError> {
        let log_dir = self.metadata_log_dir();
        log_dir.check_online()?;

        let path = self.metadata_path().join(names::metadata_snapshot(end_offset, epoch));
        let file = match self.disk.open(&path, FileMode::Read) {
            Err(error) if error.kind() == ErrorKind::NotFound => {
                let detail = format!("metadata snapshot {} does not exist", path.display());
                return Err(StorageError { kind: StorageErrorKind::Missing, log_dir: None, detail });
            }
            other => other,
        };

        let part = file.and_then(|file| read_part(&*file, position, max_bytes));
        let verified =
            if position == 0 || part.is_err() { self.verify_snapshot(end_offset, epoch) } else { Ok(Ok(())) };
        let damaged = |detail| StorageError { kind: StorageErrorKind::Corrupt, log_dir: None, detail };
        let part = verified.and_then(|verified| verified.map_err(damaged)).and_then(|()| part.context("read", &path));
        part.map_err(|error| self.handle_error(log_dir, error))
    }

    /// Deletes the metadata segments and snapshots below an offset. The latest snapshot is always kept.
    ///
    /// # Errors
    /// Fails if the metadata log directory is offline, or on an I/O error.
    pub fn trim_metadata(&self, below: Offset) -> Result<(), StorageError> {
        let log_dir = self.metadata_log_dir();
        log_dir.check_online()?;
        self.trim_metadata_below(below).map_err(|error| self.handle_error(log_dir, error))
    }

    /// Reads batches of the metadata log. A read error counts as damage, which the quorum repairs, and does not take
    /// the log directory offline. If the disk has failed, so does the repair.
    pub(super) fn load_metadata(&self, from: Offset, max_bytes: u32) -> Result<Bytes, StorageError> {
        self.with_log(LogId::METADATA, |_, log| {
            log.load(from, max_bytes).map_err(|error| match error.kind {
                StorageErrorKind::Io => {
                    corrupt("read", self.metadata_path().display(), &format!("offset {from} is unreadable"))
                }
                StorageErrorKind::Full
                | StorageErrorKind::Corrupt
                | StorageErrorKind::Offline
                | StorageErrorKind::Remote
                | StorageErrorKind::RemoteCorrupt
                | StorageErrorKind::Missing => error,
            })
        })
    }

    pub(super) fn metadata_path(&self) -> PathBuf {
        self.metadata_log_dir().path.join(names::partition_dir(METADATA_TOPIC, PartitionId::new(0)))
    }

    /// Returns the sorted names of the files in the metadata log's directory.
    pub(super) fn metadata_names(&self) -> Result<Vec<String>, StorageError> {
        let dir = self.metadata_path();
        match self.disk.list(&dir) {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(Vec::new()),
            other => Ok(other.context("list", &dir)?.into_iter().map(|entry| entry.name).collect()),
        }
    }

    /// Returns the end offset and epoch of every snapshot, oldest first.
    pub(super) fn snapshots(&self) -> Result<Vec<(Offset, i32)>, StorageError> {
        Ok(self.metadata_names()?.iter().filter_map(|name| names::parse_metadata_snapshot(name)).collect())
    }

    pub(super) fn replace_in_metadata(&self, name: &str, content: &[u8]) -> Result<(), StorageError> {
        let dir = self.metadata_path();
        let path = dir.join(name);
        let result = self
            .disk
            .create_dir_all(&dir)
            .and_then(|()| replace_file(self.disk.as_ref(), &path, content))
            .and_then(|()| self.disk.sync_dir(&self.metadata_log_dir().path).map_err(into_fatal));
        result.context("write", &path)
    }

    pub(super) fn replace_quorum_state(&self, content: &[u8]) -> Result<(), StorageError> {
        self.replace_in_metadata(QUORUM_STATE, content)
    }

    fn trim_metadata_below(&self, below: Offset) -> Result<(), StorageError> {
        let mut snapshots = self.snapshots()?;
        snapshots.pop();

        for (end_offset, epoch) in snapshots.into_iter().filter(|(end, _)| *end < below) {
            let path = self.metadata_path().join(names::metadata_snapshot(end_offset, epoch));
            crate::segment::remove_if_exists(self.disk.as_ref(), &path)?;
        }

        let (log_dir, log) = self.find(LogId::METADATA)?;
        log.advance_start(below);
        ignore_full_disk(self.checkpoint_log(&log_dir, &log))?;

        let removed = log.trim()?;
        self.track_recovery_checkpoint(&log);
        self.schedule_file_deletion(&log, removed.files);
        Ok(())
    }
}

fn read_part(file: &dyn DiskFile, position: i64, max_bytes: u32) -> io::Result<SnapshotBytes> {
    let size = file.len()?;
    // Treat a negative position like one beyond the end.
    let position = u64::try_from(position).unwrap_or(size);
    let len = size.saturating_sub(position).min(u64::from(max_bytes));
    let mut bytes = vec![0; usize::try_from(len).map_err(io::Error::other)?];
    file.read_exact_at(position, &mut bytes)?;
    Ok(SnapshotBytes { size: i64::try_from(size).map_err(io::Error::other)?, bytes: Bytes::from(bytes) })
}
