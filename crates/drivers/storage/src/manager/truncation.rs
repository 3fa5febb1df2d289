//! Truncation jobs, used by followers whose log diverges from the leader's.

use std::sync::Arc;

use ottla_protocol::ids::{LogId, Offset};
use ottla_storage_api::log::{LogRestart, LogState, StorageError};

use super::LogManager;
use super::opening::state_of;
use super::reserve::Share;
use crate::log::{Log, SaveEnd};

impl LogManager {
    /// Durably removes everything at or above `to`, and returns the new state of the log.
    ///
    /// The batch that contains `to` is removed entirely, so the log may end below `to`. Nothing changes if `to` is at
    /// or above the log end offset. If `to` is below the log start offset, the log becomes empty and starts at `to`.
    ///
    /// A crash during the truncation leaves a prefix of the log. That prefix includes all flushed data below the new
    /// log end offset. Reads run concurrently. A file slice from an earlier read may refer to removed data, which may
    /// then be truncated or overwritten before the slice is sent.
    ///
    /// # Errors
    /// After [`StorageErrorKind::Full`](ottla_storage_api::log::StorageErrorKind::Full) the log is unchanged. It
    /// rejects appends until the truncation succeeds or [`LogManager::open`] is called.
    pub fn truncate(&self, log: LogId, to: Offset) -> Result<LogState, StorageError> {
        self.truncate_with(log, |log, save_end| log.truncate(to, save_end))
    }

    /// Durably removes all records and restarts the log at `at`, like Kafka's `truncateFullyAndStartAt`. Metadata
    /// snapshots are kept.
    ///
    /// A crash during the truncation leaves a prefix of the log or an empty log.
    ///
    /// # Errors
    /// After [`StorageErrorKind::Full`](ottla_storage_api::log::StorageErrorKind::Full) the log is either unchanged or
    /// empty. It rejects appends until the truncation succeeds or [`LogManager::open`] is called.
    pub fn truncate_fully(&self, log: LogId, at: Offset) -> Result<LogState, StorageError> {
        self.truncate_with(log, |log, save_end| log.truncate_fully(at, save_end))
    }

    /// Durably removes all records, and continues a tiered log after its remote records.
    ///
    /// # Errors
    /// See [`LogManager::truncate_fully`].
    pub fn restart(&self, restart: &LogRestart) -> Result<LogState, StorageError> {
        self.truncate_with(restart.log, |log, save_end| log.restart(restart, save_end))
    }

    fn truncate_with(
        &self,
        log: LogId,
        truncate: impl Fn(&Log, SaveEnd<'_>) -> Result<(), StorageError>,
    ) -> Result<LogState, StorageError> {
        self.modify_log(log, |log_dir, log| {
            let key = (Arc::clone(&log.topic), log.partition());
            let save_end = |end| {
                self.maybe_truncate_cleaner_checkpoint(log_dir, &key, end)?;
                self.checkpoint_log(log_dir, log)
            };
            let truncated = self.with_reserve(log_dir, Share::All, || truncate(log, &save_end));

            log_dir.checkpoints.mark_changed(log.id);
            self.track_suspicion(log);
            self.track_erasure(log);
            truncated.map(|()| state_of(log_dir, log))
        })
    }
}
