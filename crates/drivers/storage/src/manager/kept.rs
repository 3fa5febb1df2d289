//! Keeps the logs of deleted topics until the backup has their last records (ADR 0037).
//!
//! A kept directory is renamed like any other deleted one, so its name is free and Apache Kafka would remove it. Only
//! the file `ottla.kept` stops its removal here. The log is opened again if this broker has to upload from it.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use ottla_protocol::ids::{LogId, Offset};
use ottla_storage_api::log::{DeletedLog, LogConfig, StorageError, Tiering};

use super::log_dir::LogDir;
use super::reserve::Share;
use super::{LogManager, StartError};
use crate::Disk;
use crate::error::{IoResultExt as _, ignore_full_disk, missing};
use crate::files::kept::{self, KeptFile};
use crate::files::names::{self, DirName};
use crate::files::partition_metadata;
use crate::log::{Checkpointed, Log, OpenedLog};

/// The directory of a kept log.
#[derive(Debug, Clone)]
pub(super) struct KeptLog {
    log_dir: Arc<LogDir>,
    path: PathBuf,
    checkpointed: Checkpointed,
    /// Whether the log is known to have all committed records.
    is_complete: bool,
    /// Whether the directory stays after its release, because nothing shows that its topic was deleted.
    is_stray: bool,
    opened: Option<Arc<OpenedLog>>,
}

impl LogManager {
    /// Like [`Self::delete`], but keeps the records for the backup until that method is called.
    ///
    /// # Errors
    /// Fails if the log does not exist, or on an I/O error. On a full disk, the log may be kept only until a restart.
    pub fn keep_deleted(&self, deleted: &DeletedLog) -> Result<(), StorageError> {
        let kept = match self.find(deleted.log) {
            Ok((log_dir, open)) => self.keep_open(log_dir, &open, deleted)?,
            Err(_) => self.keep_scanned(deleted)?,
        };
        self.kept.lock().insert(deleted.log, kept);
        Ok(())
    }

    fn keep_open(&self, log_dir: Arc<LogDir>, open: &Log, deleted: &DeletedLog) -> Result<KeptLog, StorageError> {
        log_dir.check_online()?;
        ignore_full_disk(open.close()).map_err(|error| self.handle_error(&log_dir, error))?;

        let checkpointed = Checkpointed {
            start: Some(open.offsets().start),
            recovery_point: Some(open.checkpoint_offset()),
            ..log_dir.checkpointed(&(Arc::clone(&open.topic), open.partition()))
        };
        let is_complete = was_in_sync(deleted);
        self.write_kept_file(&log_dir, &open.dir, checkpointed, is_complete, deleted)?;

        let path = self.close_and_rename(&log_dir, open, names::deleted_dir)?;
        Ok(KeptLog { log_dir, path, checkpointed, is_complete, is_stray: false, opened: None })
    }

    /// Keeps a log whose topic was deleted while the node was down.
    fn keep_scanned(&self, deleted: &DeletedLog) -> Result<KeptLog, StorageError> {
        for log_dir in self.log_dirs.iter().filter(|log_dir| log_dir.is_online()) {
            let Some(name) = log_dir.scanned.lock().get(&deleted.log).cloned() else { continue };
            let DirName::Partition(topic, partition) = names::parse_dir(&name) else { continue };

            let checkpointed = log_dir.checkpointed(&(topic.into(), partition));
            let is_complete = was_in_sync(deleted) && checkpointed.is_clean;
            self.write_kept_file(log_dir, &log_dir.path.join(&name), checkpointed, is_complete, deleted)?;

            let is_stray = deleted.partition.is_none();
            let path =
                self.rename_scanned(deleted.log, if is_stray { names::stray_dir } else { names::deleted_dir })?;
            return Ok(KeptLog {
                log_dir: Arc::clone(log_dir),
                path,
                checkpointed,
                is_complete,
                is_stray,
                opened: None,
            });
        }

        Err(missing(deleted.log))
    }

    fn write_kept_file(
        &self,
        log_dir: &LogDir,
        dir: &Path,
        checkpointed: Checkpointed,
        is_complete: bool,
        deleted: &DeletedLog,
    ) -> Result<(), StorageError> {
        let file = KeptFile {
            start: checkpointed.start.map(Offset::get),
            recovery_point: checkpointed.recovery_point.map(Offset::get),
            is_complete,
            partition: deleted.partition.as_ref().map(Into::into),
        };

        let written =
            self.with_reserve(log_dir, Share::Half, || file.write(self.disk.as_ref(), dir).context("write to", dir));
        ignore_full_disk(written).map_err(|error| self.handle_error(log_dir, error))
    }

    /// Registers a deleted or stray directory at startup. Returns `None` unless it is kept.
    pub(super) fn scan_kept(&self, log_dir: &Arc<LogDir>, name: &str) -> Result<Option<DeletedLog>, StorageError> {
        let disk = self.disk.as_ref();
        let path = log_dir.path.join(name);
        let Some(file) = KeptFile::read(disk, &path).context("read", &path)? else { return Ok(None) };
        let Some(topic_id) = partition_metadata::read(disk, &path).context("read", &path)? else { return Ok(None) };
        let DirName::Partition(_, partition) = names::parse_dir(names::without_suffix(name)) else { return Ok(None) };

        let log = LogId { topic_id, partition };
        let checkpointed = Checkpointed {
            start: file.start.map(Offset::new),
            recovery_point: file.recovery_point.map(Offset::new),
            ..Checkpointed::default()
        };
        let is_stray = names::parse_dir(name) == DirName::Stray;
        let kept = KeptLog {
            log_dir: Arc::clone(log_dir),
            path,
            checkpointed,
            is_complete: file.is_complete,
            is_stray,
            opened: None,
        };
        self.kept.lock().insert(log, kept);
        Ok(Some(DeletedLog { log, partition: file.partition.map(Into::into) }))
    }

    /// Opens a kept log, after which [`Self::inspect_log`] finds it. No error of a kept log takes its log directory
    /// offline, because an operator may well remove a directory with such a name.
    pub(crate) fn open_kept(&self, log: LogId, topic: &Arc<str>) -> Result<Arc<OpenedLog>, StorageError> {
        let kept = self.kept.lock().get(&log).cloned().ok_or_else(|| missing(log))?;
        kept.log_dir.check_online()?;
        if let Some(opened) = kept.opened {
            return Ok(opened);
        }

        // The topic's configs are gone. These assume the least: records may be remote, and tombstones may have expired.
        let config =
            Arc::new(LogConfig { tiering: Some(Tiering::default()), delete_retention_ms: 0, ..LogConfig::default() });
        let checkpointed =
            Checkpointed { is_clean: false, high_watermark: Some(Offset::new(i64::MAX)), ..kept.checkpointed };
        let shared = self.shared(&kept.log_dir);
        let opened = Arc::new(self.with_reserve(&kept.log_dir, Share::Half, || {
            Log::open(&shared, log, Arc::clone(topic), kept.path.clone(), Arc::clone(&config), checkpointed)
        })?);

        if let Some(kept) = self.kept.lock().get_mut(&log) {
            kept.opened = Some(Arc::clone(&opened));
        }
        Ok(opened)
    }

    /// Returns `false` if a kept log may have lost unflushed records in a crash.
    pub(crate) fn is_kept_complete(&self, log: LogId) -> bool {
        self.kept.lock().get(&log).is_some_and(|kept| kept.is_complete)
    }

    pub(super) fn find_kept(&self, log: LogId) -> Option<Arc<OpenedLog>> {
        self.kept.lock().get(&log)?.opened.clone()
    }

    /// Stops keeping a log. Returns `false` if it is not kept.
    pub(super) fn release_kept(&self, log: LogId) -> bool {
        let Some(kept) = self.kept.lock().remove(&log) else { return false };

        // If the file stays, the next start only keeps the log until the broker releases it again.
        let _ = self.disk.remove_file(&kept.path.join(kept::NAME));
        let _ = self.disk.sync_dir(&kept.path);

        if kept.is_stray {
            self.add_stray(kept.path);
        } else {
            self.schedule_dir_deletion(kept.path);
        }
        true
    }
}

/// Fails if a log directory has an `ottla.kept` that is damaged or has an unknown version. A node that ran without that
/// log would report it as lost, and the backup would stop waiting for its records.
///
/// This precedes every change to the directory, so a rejected start keeps the marker of a clean shutdown. I/O errors
/// are left to the scan, which takes only their log directory offline.
pub(super) fn check_kept_files(disk: &dyn Disk, log_dir: &Path) -> Result<(), StartError> {
    for entry in disk.list(log_dir).unwrap_or_default() {
        if !entry.is_dir || !matches!(names::parse_dir(&entry.name), DirName::Deleted | DirName::Stray) {
            continue;
        }

        let dir = log_dir.join(&entry.name);
        if let Err(error) = KeptFile::read(disk, &dir)
            && error.kind() == io::ErrorKind::InvalidData
        {
            return Err(StartError(format!(
                "cannot read {}: {error}. Its directory has records of a deleted topic that the backup may lack. To \
                 give them up and start, remove the file",
                dir.join(kept::NAME).display()
            )));
        }
    }

    Ok(())
}

fn was_in_sync(deleted: &DeletedLog) -> bool {
    deleted.partition.as_ref().is_some_and(|partition| !partition.is_unclean)
}
