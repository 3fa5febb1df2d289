//! Periodic work (flushing sealed segments, writing checkpoints, deleting files) and shutdown.

use std::path::PathBuf;
use std::sync::Arc;

use ottla_protocol::ids::{Offset, Timestamp};
use ottla_protocol::log::StorageError;
use parking_lot::Mutex;

use super::LogManager;
use super::log_dir::LogDir;
use crate::error::{IoResultExt, into_fatal};
use crate::files::checkpoint::{self, HIGH_WATERMARKS, LOG_STARTS, Offsets, RECOVERY_POINTS};
use crate::files::clean_shutdown;
use crate::files::partition_metadata;

/// A file or directory that is deleted after a delay.
#[derive(Debug)]
pub(super) struct PendingDeletion {
    path: PathBuf,
    is_dir: bool,
    delay_ms: i64,
    /// When to delete the path. It is set by the first housekeeping run after the deletion was scheduled, because the
    /// code that schedules a deletion has no clock.
    due: Option<Timestamp>,
}

impl LogManager {
    pub(super) fn schedule_file_deletion(&self, files: Vec<PathBuf>, delay_ms: i64) {
        let items = files.into_iter().map(|path| PendingDeletion { path, is_dir: false, delay_ms, due: None });
        self.pending_deletions.lock().extend(items);
    }

    pub(super) fn schedule_dir_deletion(&self, path: PathBuf, delay_ms: i64) {
        self.pending_deletions.lock().push(PendingDeletion { path, is_dir: true, delay_ms, due: None });
    }

    pub(super) fn do_housekeeping(&self, now: Timestamp) -> Vec<StorageError> {
        let mut errors = Vec::new();
        for (log_dir, log) in self.all_logs() {
            if log_dir.is_online() && log.is_checkpoint_behind() {
                match log.maybe_advance_checkpoint(now) {
                    Ok(true) => log_dir.mark_checkpoints_dirty(),
                    Ok(false) => {}
                    Err(_) if log.is_deleted() => {}
                    Err(error) => errors.push(self.handle_error(&log_dir, error)),
                }
            }
        }
        for log_dir in self.log_dirs.iter() {
            if log_dir.is_online()
                && let Err(error) = log_dir.journal.drain_idle().context("write to a segment in", &log_dir.path)
            {
                errors.push(self.handle_error(log_dir, error));
            }
            if log_dir.is_online() && log_dir.checkpoints.is_dirty() {
                errors.extend(self.write_checkpoints(log_dir).err().map(|error| self.handle_error(log_dir, error)));
            }
        }
        self.run_due_deletions(now);
        errors
    }

    pub(super) fn is_housekeeping_due(&self) -> bool {
        !self.pending_deletions.lock().is_empty()
            || self.log_dirs.iter().any(|log_dir| {
                log_dir.is_online() && (log_dir.checkpoints.is_dirty() || log_dir.journal.needs_housekeeping())
            })
            || self.logs.read().values().any(|(log_dir, log)| log_dir.is_online() && log.is_checkpoint_behind())
    }

    /// Deletes the files and directories whose delay has expired. Errors are ignored: the next startup recognizes a
    /// leftover path by its suffix (`.deleted` or `-delete`) and tries again.
    fn run_due_deletions(&self, now: Timestamp) {
        let mut due = Vec::new();
        self.pending_deletions.lock().retain_mut(|item| {
            let at = *item.due.get_or_insert(Timestamp::new(now.get().saturating_add(item.delay_ms)));
            let keep = at > now;
            if !keep {
                due.push((std::mem::take(&mut item.path), item.is_dir));
            }
            keep
        });
        for (path, is_dir) in due {
            let _ = if is_dir { self.disk.remove_dir_all(&path) } else { self.disk.remove_file(&path) };
        }
    }

    /// Writes a log directory's recovery point, high watermark and log start offset checkpoints if they are dirty.
    /// Entries of unopened logs are preserved.
    pub(super) fn write_checkpoints(&self, log_dir: &LogDir) -> Result<(), StorageError> {
        log_dir.checkpoints.persist(|| log_dir.drop_stale_checkpoints(|| self.write_checkpoints_now(log_dir)))
    }

    fn write_checkpoints_now(&self, log_dir: &LogDir) -> Result<(), StorageError> {
        let mut recovery_points = self.unopened(log_dir, &log_dir.loaded.recovery_points);
        let mut starts = self.unopened(log_dir, &log_dir.loaded.starts);
        let mut high_watermarks = self.unopened(log_dir, &log_dir.loaded.high_watermarks);
        for log in self.logs_in(log_dir) {
            let offsets = log.offsets();
            let key = || (Arc::clone(&log.topic), log.partition());
            recovery_points.insert(key(), log.checkpoint_offset());
            high_watermarks.insert(key(), offsets.high_watermark);
            let start = log.start_to_save();
            if start > Offset::ZERO {
                starts.insert(key(), start);
            } else {
                // A log that has just been opened can still be listed as unopened, in which case `starts` may hold its
                // old entry.
                starts.remove(&key());
            }
        }
        // Write the log start offsets last. Otherwise a later write could fail after a new log start offset was already
        // persisted, and the caller would wrongly conclude that the offset had not advanced.
        let files = [(RECOVERY_POINTS, recovery_points), (HIGH_WATERMARKS, high_watermarks), (LOG_STARTS, starts)];
        for (name, offsets) in files {
            let path = log_dir.path.join(name);
            checkpoint::write_offsets(self.disk.as_ref(), &path, &offsets).context("write", &path)?;
        }
        Ok(())
    }

    fn unopened(&self, log_dir: &LogDir, loaded: &Offsets) -> Offsets {
        let unopened = log_dir.unopened.lock();
        let is_unopened =
            |topic: &str, partition| unopened.contains_key(&crate::files::names::partition_dir(topic, partition));
        loaded
            .iter()
            .filter(|((topic, partition), _)| is_unopened(topic, *partition))
            .map(|(key, offset)| (key.clone(), *offset))
            .collect()
    }

    pub(super) fn close_all(&self, broker_epoch: i64) -> Result<(), StorageError> {
        let mut first = Ok(());
        for log_dir in self.log_dirs.iter().filter(|log_dir| log_dir.is_online()) {
            let closed = self.close_log_dir(log_dir, broker_epoch).map_err(|error| self.handle_error(log_dir, error));
            first = first.and(closed);
        }
        first
    }

    /// Closes the logs in parallel. Skips the remaining logs after an error, because the shutdown is then unclean
    /// anyway.
    fn close_logs(&self, log_dir: &LogDir) -> Result<(), StorageError> {
        let logs = self.logs_in(log_dir);
        let outcome = Mutex::new(Ok(()));
        self.disk.run_parallel(logs.len(), &|at| {
            let has_failed = outcome.lock().is_err();
            if let Some(log) = logs.get(at).filter(|_| !has_failed)
                && let Err(error) = log.close()
            {
                *outcome.lock() = Err(error);
            }
        });
        outcome.into_inner()
    }

    /// Returns whether any log in `log_dir` is still unopened. A partition directory without a topic id is never
    /// served, so it does not count.
    fn has_unopened_log(&self, log_dir: &LogDir) -> bool {
        let has_no_id =
            |name| matches!(partition_metadata::read(self.disk.as_ref(), &log_dir.path.join(name)), Ok(None));
        !log_dir.unopened.lock().keys().all(has_no_id)
    }

    fn close_log_dir(&self, log_dir: &LogDir, broker_epoch: i64) -> Result<(), StorageError> {
        self.close_logs(log_dir)?;
        log_dir.journal.close().map_err(into_fatal).context("drain the journal in", &log_dir.path)?;
        log_dir.mark_checkpoints_dirty();
        self.write_checkpoints(log_dir)?;
        // If the previous shutdown was unclean, a log that has not been opened since still needs recovery, so the clean
        // shutdown marker must not be written.
        if log_dir.clean_shutdown.is_some() || !self.has_unopened_log(log_dir) {
            clean_shutdown::write(self.disk.as_ref(), &log_dir.path, broker_epoch)
                .context("write the clean shutdown marker in", &log_dir.path)?;
        }
        Ok(())
    }
}
