//! Periodic work (flushing sealed segments, writing checkpoints, erasing records, deleting files) and shutdown.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use ottla_collections::OrdSet;
use ottla_protocol::ids::{LogId, Timestamp};
use ottla_storage_api::log::StorageError;
use parking_lot::Mutex;

use super::LogManager;
use super::log_dir::LogDir;
use super::reserve::Share;
use crate::error::{IoResultExt, into_fatal};
use crate::files::clean_shutdown;
use crate::files::partition_metadata;
use crate::log::Log;

/// A file or directory that is deleted after a delay.
#[derive(Debug)]
pub(super) struct PendingDeletion {
    path: PathBuf,
    is_dir: bool,
    /// The log whose `file.delete.delay.ms` applies.
    log: Option<LogId>,
    delay_ms: i64,
    /// When to delete the path. It is set by the first housekeeping run after the deletion was scheduled, because the
    /// code that schedules a deletion has no clock.
    due: Option<Timestamp>,
}

impl PendingDeletion {
    fn of(log: &Log, path: PathBuf, is_dir: bool) -> Self {
        Self { path, is_dir, log: Some(log.id), delay_ms: log.delete_delay_ms(), due: None }
    }
}

impl LogManager {
    /// Deletes files of `log` after its `file.delete.delay.ms`.
    pub(super) fn schedule_file_deletion(&self, log: &Log, files: Vec<PathBuf>) {
        self.pending_deletions.lock().extend(files.into_iter().map(|path| PendingDeletion::of(log, path, false)));
    }

    /// Deletes the former directory of `log` after its `file.delete.delay.ms`.
    pub(super) fn schedule_log_deletion(&self, log: &Log, dir: PathBuf) {
        self.pending_deletions.lock().push(PendingDeletion::of(log, dir, true));
    }

    /// Deletes a directory in the next housekeeping run.
    pub(super) fn schedule_dir_deletion(&self, path: PathBuf) {
        self.pending_deletions.lock().push(PendingDeletion { path, is_dir: true, log: None, delay_ms: 0, due: None });
    }

    /// Ends the delay of all pending deletions of some logs, so that the housekeeping of their log directories runs them.
    pub(super) fn expedite_deletions(&self, logs: &OrdSet<LogId>) {
        for item in self.pending_deletions.lock().iter_mut() {
            if item.log.is_some_and(|log| logs.contains(&log)) {
                item.delay_ms = 0;
                item.due = None;
            }
        }
    }

    /// Schedules housekeeping for a log if its recovery checkpoint can advance.
    pub(super) fn track_recovery_checkpoint(&self, log: &Log) {
        if log.is_checkpoint_behind() {
            self.checkpoints_behind.lock().insert(log.id);
        }
    }

    /// Takes the logs of one log directory whose recovery checkpoint may be able to advance.
    fn take_checkpoints_behind(&self, log_dir: &LogDir) -> Vec<Arc<Log>> {
        let behind: Vec<LogId> = self.checkpoints_behind.lock().iter().copied().collect();
        let mut logs = Vec::new();
        for id in behind {
            match self.find(id) {
                Ok((at, _)) if !std::ptr::eq(Arc::as_ptr(&at), log_dir) => continue,
                Ok((_, log)) => logs.push(log),
                Err(_) => {}
            }

            self.checkpoints_behind.lock().remove(&id);
        }

        logs
    }

    fn advance_recovery_checkpoints(&self, log_dir: &LogDir, now: Timestamp) -> Vec<StorageError> {
        let mut errors = Vec::new();
        for log in self.take_checkpoints_behind(log_dir) {
            if log_dir.is_online() && log_dir.reserve.is_short() {
                // The producer snapshots of many logs would use up the reserve.
                self.track_recovery_checkpoint(&log);
            } else if log_dir.is_online() && log.is_checkpoint_behind() {
                match log.maybe_advance_checkpoint(now) {
                    Ok(false) => {}
                    Err(_) if log.is_deleted() => {}
                    // Mark the log as changed even on error, because the checkpoint may have advanced before the
                    // failure.
                    advanced => {
                        log_dir.checkpoints.mark_changed(log.id);
                        errors.extend(advanced.err().map(|error| self.handle_error(log_dir, error)));
                    }
                }

                self.track_recovery_checkpoint(&log);
            }
        }

        errors
    }

    pub(super) fn do_housekeeping(&self, log_dir: &LogDir, now: Timestamp) -> Vec<StorageError> {
        let mut errors = self.advance_recovery_checkpoints(log_dir, now);

        // An erasure may need the space of the files that are due.
        self.run_due_deletions(log_dir, now);
        errors.extend(self.run_due_erasures(log_dir, now));
        self.run_due_deletions(log_dir, now);

        if log_dir.is_online()
            && let Err(error) = log_dir.journal.drain_idle().context("write to a segment in", &log_dir.path)
        {
            errors.push(self.handle_error(log_dir, error));
        }

        if log_dir.is_online()
            && let Err(error) = log_dir.journal.erase_removed(now).context("erase the journal in", &log_dir.path)
        {
            errors.push(self.handle_error(log_dir, error));
        }

        if log_dir.is_online() {
            errors.extend(self.write_checkpoints(log_dir).err().map(|error| self.handle_error(log_dir, error)));
        }

        if log_dir.is_online() {
            self.forget_deleted_strays(log_dir);
            errors.extend(self.replenish_reserve(log_dir).err().map(|error| self.handle_error(log_dir, error)));
        }

        errors
    }

    pub(super) fn is_housekeeping_due(&self) -> bool {
        !self.pending_deletions.lock().is_empty()
            || self.log_dirs.iter().any(|log_dir| {
                // Network threads call this method, so these checks must not block while a checkpoint is being synced.
                log_dir.is_online()
                    && (log_dir.checkpoints.is_dirty()
                        || log_dir.journal.needs_housekeeping()
                        || log_dir.reserve.is_short())
            })
            || !self.checkpoints_behind.lock().is_empty()
            || !self.erasures.lock().is_empty()
            || !self.strays.lock().is_empty()
    }

    /// Deletes the files and directories in `log_dir` whose delay has expired, or all of them if space is short. Errors
    /// are ignored: the next startup recognizes a leftover path by its suffix (`.deleted` or `-delete`) and retries.
    fn run_due_deletions(&self, log_dir: &LogDir, now: Timestamp) {
        if self.pending_deletions.lock().is_empty() {
            return;
        }

        let is_urgent = self.log_dirs.iter().any(|log_dir| log_dir.reserve.is_short()) || self.is_nearly_full(log_dir);
        let mut due = Vec::new();
        self.pending_deletions.lock().retain_mut(|item| {
            let at = *item.due.get_or_insert(Timestamp::new(now.get().saturating_add(item.delay_ms)));
            let keep = (at > now && !is_urgent) || !item.path.starts_with(&log_dir.path);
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
        let find = |log| self.find(log).ok().filter(|(at, _)| std::ptr::eq(Arc::as_ptr(at), log_dir));
        log_dir.checkpoints.write(self.disk.as_ref(), &log_dir.path, |log| find(log).map(|(_, log)| log))
    }

    /// Persists a log's current offsets.
    pub(super) fn checkpoint_log(&self, log_dir: &LogDir, log: &Log) -> Result<(), StorageError> {
        log_dir.checkpoints.mark_changed(log.id);
        self.write_checkpoints(log_dir)
    }

    pub(super) fn close_all(&self, broker_epoch: i64) -> Result<(), StorageError> {
        let mut first = Ok(());
        for log_dir in self.log_dirs.iter().filter(|log_dir| log_dir.is_online()) {
            let closed = self.with_reserve(log_dir, Share::Half, || self.close_log_dir(log_dir, broker_epoch));
            first = first.and(closed.map_err(|error| self.handle_error(log_dir, error)));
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
            if !has_failed
                && let Some(log) = logs.get(at)
                && let Err(error) = log.close()
            {
                *outcome.lock() = Err(error);
            }

            self.closed_logs.fetch_add(1, Ordering::Relaxed);
        });

        logs.iter().for_each(|log| log_dir.checkpoints.mark_changed(log.id));
        outcome.into_inner()
    }

    /// Returns whether any log in `log_dir` is still unopened. A partition directory without a topic id is never
    /// served, so it does not count.
    fn has_unopened_log(&self, log_dir: &LogDir) -> bool {
        let has_no_id =
            |name| matches!(partition_metadata::read(self.disk.as_ref(), &log_dir.path.join(name)), Ok(None));
        !log_dir.unopened.lock().iter().all(has_no_id)
    }

    fn close_log_dir(&self, log_dir: &LogDir, broker_epoch: i64) -> Result<(), StorageError> {
        self.close_logs(log_dir)?;
        log_dir.journal.close().map_err(into_fatal).context("drain the journal in", &log_dir.path)?;
        log_dir.checkpoints.mark_all_files_dirty();
        self.write_checkpoints(log_dir)?;

        // Skip the clean shutdown marker if the previous shutdown was unclean and some log is still unopened, because
        // that log still needs recovery.
        if log_dir.clean_shutdown.is_some() || !self.has_unopened_log(log_dir) {
            clean_shutdown::write(self.disk.as_ref(), &log_dir.path, broker_epoch)
                .context("write the clean shutdown marker in", &log_dir.path)?;
        }

        Ok(())
    }
}
