//! The directories of future logs: which of them may replace their log after a restart, and how they are removed.
//!
//! A future log is promoted only if it has a topic id and its log is gone. Ottla writes the topic id last. Apache Kafka
//! writes it first, but never removes the log before the future log has caught up.

use std::path::PathBuf;

use ottla_protocol::ids::{LogId, Uuid};
use ottla_storage_api::log::{LOST_DIRECTORY, LogOpen, StorageError, StorageErrorKind};

use super::LogManager;
use super::log_dir::{FutureDir, LogDir};
use super::reserve::Share;
use crate::error::{IoResultExt, into_fatal, missing};
use crate::files::{names, partition_metadata};
use crate::segment::remove_if_exists;

impl LogManager {
    /// Promotes or demotes the future logs with the name of a log that is about to be opened.
    ///
    /// # Errors
    /// Fails if opening the log could hide records that are in a log directory which is offline or not configured.
    pub(super) fn recover_move(&self, open: &LogOpen, name: &str) -> Result<(), StorageError> {
        for log_dir in self.data_dirs().filter(|log_dir| log_dir.is_online()) {
            let futures = log_dir.futures.lock();
            let named = futures.iter().filter(|(_, dir)| dir.partition_dir() == name);
            let named: Vec<_> = named.map(|(log, dir)| (*log, dir.clone())).collect();
            drop(futures);

            for (log, future) in named {
                let recovered = if log == open.log && self.must_promote(open, log_dir, &future)? {
                    self.promote_unopened(log_dir, log, name)
                } else {
                    self.demote_future(log_dir, log)
                };

                // If the log is in another directory, it stays usable. Otherwise `open` finds this one offline.
                if let Err(error) = recovered.map_err(|error| self.handle_error(log_dir, error))
                    && (log_dir.is_online() || !self.has_unopened(open.log, name)?)
                {
                    return Err(error);
                }
            }
        }

        Ok(())
    }

    fn must_promote(&self, open: &LogOpen, log_dir: &LogDir, future: &FutureDir) -> Result<bool, StorageError> {
        let is_assigned = open.log_dir == Some(log_dir.id);
        if !(future.has_topic_id || is_assigned) || self.has_unopened(open.log, future.partition_dir())? {
            return Ok(false);
        }

        for log_dir in self.data_dirs() {
            // The process may have been killed after it renamed the log. A power loss must not bring that log back.
            log_dir.check_online()?;
            self.sync_log_dir(log_dir).map_err(|error| self.handle_error(log_dir, error))?;
        }

        // If the assigned directory is no longer configured, it still has the log, which may have grown since.
        let is_known = |id| id == LOST_DIRECTORY || self.data_dirs().any(|log_dir| log_dir.id == id);
        if future.has_topic_id || open.has_remote_leader {
            return Ok(future.has_topic_id && open.log_dir.is_none_or(is_known));
        }

        let detail = format!(
            "{} is an incomplete copy of a log whose directory is not in log.dirs: add that directory to log.dirs if \
             it still exists, or move the copy out of its log directory to continue with an empty log",
            log_dir.path.join(&future.name).display()
        );
        Err(StorageError { kind: StorageErrorKind::Offline, log_dir: None, detail })
    }

    /// Returns whether an online log directory has an unopened partition directory with this name and topic id.
    fn has_unopened(&self, log: LogId, name: &str) -> Result<bool, StorageError> {
        for log_dir in self.data_dirs().filter(|it| it.is_online() && it.unopened.lock().contains(name)) {
            let path = log_dir.path.join(name);
            let id = partition_metadata::read(self.disk.as_ref(), &path).context("read", &path);
            if id.map_err(|error| self.handle_error(log_dir, error))? == Some(log.topic_id) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn promote_unopened(&self, log_dir: &LogDir, log: LogId, name: &str) -> Result<(), StorageError> {
        let _renaming = log_dir.renaming.lock();
        if log_dir.unopened.lock().contains(name) {
            self.rename_to_stray(log_dir, name, log.topic_id)?;
        }

        self.promote_future(log_dir, log)?;
        log_dir.unopened.lock().insert(name.to_owned());
        Ok(())
    }

    /// Durably gives a future log's directory the name of the partition directory. Returns the new path.
    pub(super) fn promote_future(&self, log_dir: &LogDir, log: LogId) -> Result<PathBuf, StorageError> {
        let future = log_dir.futures.lock().get(&log).cloned().ok_or_else(|| missing(log))?;
        let dir = self.rename_future(log_dir, &future.name, future.partition_dir())?;
        log_dir.futures.lock().remove(&log);
        Ok(dir)
    }

    /// Durably removes a future log's topic id, so that neither Ottla nor Apache Kafka promotes it once the log has
    /// grown. From then on, the directory's name holds the topic id.
    pub(super) fn demote_future(&self, log_dir: &LogDir, log: LogId) -> Result<(), StorageError> {
        // Hold the lock throughout, because the future log of a deleted topic is discarded concurrently.
        let mut futures = log_dir.futures.lock();
        let Some(future) = futures.get_mut(&log).filter(|future| future.has_topic_id) else { return Ok(()) };
        let name = names::future_dir(future.partition_dir(), log.topic_id);
        if name != future.name {
            self.rename_future(log_dir, &future.name, &name)?;
            future.name = name;
        }

        let dir = log_dir.path.join(&future.name);
        remove_if_exists(self.disk.as_ref(), &dir.join(partition_metadata::NAME))?;
        self.disk.sync_dir(&dir).map_err(into_fatal).context("flush", &dir)?;
        log_dir.remove_checkpoints_of(future);
        future.has_topic_id = false;
        Ok(())
    }

    fn rename_future(&self, log_dir: &LogDir, from: &str, to: &str) -> Result<PathBuf, StorageError> {
        let from = log_dir.path.join(from);
        let to = log_dir.path.join(to);
        self.with_reserve(log_dir, Share::All, || self.disk.rename(&from, &to).context("rename", &from))?;
        self.sync_log_dir(log_dir).map(|()| to)
    }

    /// Deletes the future logs of `log`, except for the one in the log directory `kept`.
    pub(super) fn discard_futures(&self, log: LogId, kept: Option<Uuid>) -> Result<(), StorageError> {
        self.future_logs.lock().remove(&log);
        for log_dir in self.data_dirs().filter(|log_dir| log_dir.is_online() && Some(log_dir.id) != kept) {
            let mut futures = log_dir.futures.lock();
            let Some(future) = futures.remove(&log) else { continue };
            log_dir.remove_checkpoints_of(&future);

            let renamed = self.rename_uniquely(log_dir, &future.name, log.topic_id, names::deleted_future_dir);
            drop(futures);

            let durable = renamed.and_then(|path| self.sync_log_dir(log_dir).map(|()| path));
            self.schedule_dir_deletion(durable.map_err(|error| self.handle_error(log_dir, error))?);
        }

        Ok(())
    }
}
