//! Appends and flushes. Those of many logs can share one write and one fsync of the journal.

use std::sync::Arc;

use ottla_protocol::ids::{LogId, Offset, Uuid};
use ottla_protocol::topic_name::is_group_topic;
use ottla_storage_api::log::{
    AppendReport, DiskJob, DiskReport, FlushReport, LogWrite, StorageError, StorageErrorKind,
};

use super::log_dir::LogDir;
use super::reserve::Share;
use super::{LogEntry, LogManager};
use crate::error::{IoResultExt as _, failed_midway};
use crate::log::{BegunFlush, Log};

/// An append that must not be reported before the journal of its log directory is written.
struct Staged {
    report: AppendReport,
    /// `None` if the log does not use the journal.
    log_dir: Option<Arc<LogDir>>,
}

impl LogManager {
    /// Appends batches atomically. Appends to one log are serialized, while reads and flushes run concurrently.
    ///
    /// # Errors
    /// On error, none of the batches becomes readable, although after an I/O error recovery may find some of them on
    /// disk. After [`StorageErrorKind::Full`], every append fails with
    /// the same error until the caller learns the log end offset, by calling [`LogManager::open`] again or by
    /// truncating the log. This stops appends that are already in flight from leaving a hole.
    pub fn append(&self, write: &LogWrite) -> Result<AppendReport, StorageError> {
        let Staged { report, log_dir } = self.stage(write)?;
        if let Some(log_dir) = log_dir {
            self.write_journal(&log_dir)?;
        }
        Ok(report)
    }

    /// Like [`Self::execute`] for each job in turn, but the appends share their writes to the journal.
    pub fn execute_all(&self, jobs: impl IntoIterator<Item = DiskJob>) -> Vec<DiskReport> {
        let mut reports = Vec::new();

        // The staged appends, each with the index of its report.
        let mut staged = Vec::new();
        for job in jobs {
            let DiskJob::Append(write) = job else {
                reports.extend(self.execute(job));
                continue;
            };

            let result = self.stage(&write).map(|Staged { report, log_dir }| {
                staged.extend(log_dir.map(|log_dir| (log_dir, reports.len())));
                report
            });
            reports.push(DiskReport::Appended(write.log, result));
        }

        for appends in staged.chunk_by(|(first, _), (second, _)| Arc::ptr_eq(first, second)) {
            let Some((log_dir, _)) = appends.first() else { continue };
            let Err(error) = self.write_journal(log_dir) else { continue };

            for (_, index) in appends {
                if let Some(DiskReport::Appended(_, result)) = reports.get_mut(*index) {
                    *result = Err(error.clone());
                }
            }
        }

        reports
    }

    fn stage(&self, write: &LogWrite) -> Result<Staged, StorageError> {
        self.modify_log(write.log, |log_dir, log| {
            let report = self.append_within_space(log_dir, log, write)?;
            Ok(Staged { report, log_dir: log.config().is_flushed_often().then(|| Arc::clone(log_dir)) })
        })
    }

    fn append_within_space(&self, log_dir: &LogDir, log: &Log, write: &LogWrite) -> Result<AppendReport, StorageError> {
        if is_group_topic(&log.topic) {
            return self.append_for_groups(log_dir, log, write);
        }

        if log.id != LogId::METADATA {
            self.check_space_for_data(log_dir).inspect_err(|_| log.reject_appends())?;
        } else if !log.rejects_appends() {
            return self.with_reserve(log_dir, Share::All, || {
                log.resume_appends();
                log.append(write)
            });
        }

        log.append(write)
    }

    fn write_journal(&self, log_dir: &LogDir) -> Result<(), StorageError> {
        log_dir.check_online()?;

        let write = || log_dir.journal.write_staged().context("write to the journal in", &log_dir.path);
        self.with_space_for_staged(log_dir, write).map_err(|error| self.handle_error(log_dir, error))
    }

    /// Runs a job that writes staged appends, which their logs can no longer take back. A copy-on-write file system
    /// needs space even to overwrite the journal, so the reserve may have to provide that. Later appends then find it
    /// short.
    fn with_space_for_staged<T>(
        &self,
        log_dir: &LogDir,
        job: impl Fn() -> Result<T, StorageError>,
    ) -> Result<T, StorageError> {
        let result = self.with_reserve(log_dir, Share::Half, job);
        result.map_err(|error| if error.kind == StorageErrorKind::Full { failed_midway(error) } else { error })
    }

    /// Makes everything below `up_to` durable. The report may cover more. Appends and reads run concurrently.
    ///
    /// # Errors
    /// A failed fsync takes the log directory offline, because a retry could falsely succeed.
    pub fn flush(&self, log: LogId, up_to: Offset) -> Result<FlushReport, StorageError> {
        self.modify_log(log, |log_dir, log| self.finish_flush(log_dir, &log.begin_flush(up_to)?))
    }

    fn finish_flush(&self, log_dir: &LogDir, begun: &BegunFlush<'_>) -> Result<FlushReport, StorageError> {
        Ok(FlushReport { up_to: self.with_space_for_staged(log_dir, || begun.finish())? })
    }

    /// Like [`Self::flush`] for each log, but syncs the journal only once, even if appends keep arriving.
    pub fn flush_all(&self, requests: &[(LogId, Offset)]) -> Vec<DiskReport> {
        let entries: Vec<_> = requests.iter().map(|(log, _)| self.find(*log).ok()).collect();

        let mut begun = Vec::with_capacity(requests.len());
        for (entry, (_, up_to)) in entries.iter().zip(requests) {
            let online = entry.as_ref().filter(|(log_dir, _)| log_dir.is_online());
            begun.push(online.map(|entry| (entry, entry.1.begin_flush(*up_to))));
        }

        let mut reports = Vec::with_capacity(requests.len());
        for (begun, &(log, up_to)) in begun.into_iter().zip(requests) {
            let result = begun.and_then(|(entry, begun)| self.finish_shared_flush(entry, begun));
            reports.push(DiskReport::Flushed(log, result.unwrap_or_else(|| self.flush(log, up_to))));
        }
        reports
    }

    /// Returns `None` if the flush must be repeated, because the log has moved to another log directory.
    fn finish_shared_flush(
        &self,
        (log_dir, log): &LogEntry,
        begun: Result<BegunFlush<'_>, StorageError>,
    ) -> Option<Result<FlushReport, StorageError>> {
        let result = begun.and_then(|begun| self.finish_flush(log_dir, &begun));
        self.track_modification(log);

        match result {
            Ok(report) => Some(Ok(report)),
            Err(_) if log.has_moved() => None,
            Err(error) => Some(Err(self.handle_log_error(log_dir, log, error))),
        }
    }

    /// If syncing the journal is enough to flush this log, returns the id of the journal's log directory. Returns
    /// `None` if the log needs its own fsync.
    ///
    /// One journal sync covers all logs that use the same journal. After that sync, their earlier journaled appends
    /// need no further fsync.
    #[must_use]
    pub fn journal_of(&self, log: LogId) -> Option<Uuid> {
        let (log_dir, log) = self.find(log).ok()?;
        log.relies_on_journal().then_some(log_dir.id)
    }
}
