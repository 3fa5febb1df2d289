//! Keeps the logs of groups writable on a full disk, so that consumers can still join, read and commit.
//!
//! These logs may use a part of the [reserve](super::reserve). To stay within it, they roll small segments while the
//! reserve is short. The engine then compacts or prunes those, as after any roll.

use ottla_storage_api::log::{AppendReport, CleanReport, LogWrite, StorageError, StorageErrorKind};

use super::LogManager;
use super::log_dir::LogDir;
use super::reserve::Share;
use crate::error::IoResultExt as _;
use crate::log::Log;

/// A segment rolls at this fraction of the part for groups. By default, the two topics have 100 partitions.
const SEGMENT_DIVISOR: u64 = 256;
/// A smaller segment would free no block of the file system.
const MIN_SEGMENT_BYTES: u64 = 4096;

impl LogManager {
    /// Appends to the log of a group topic, with the errors of [`LogManager::append`].
    pub(super) fn append_for_groups(
        &self,
        log_dir: &LogDir,
        log: &Log,
        write: &LogWrite,
    ) -> Result<AppendReport, StorageError> {
        if log.rejects_appends() {
            return log.append(write);
        }

        let has_rolled = self.roll_early(log_dir, log)?;
        let appended = self.with_group_reserve(log_dir, || {
            if log_dir.reserve.is_short() {
                log_dir.journal.set_preallocation(false);
            }

            log.resume_appends();
            log.append(write)
        });

        let report = appended.inspect_err(|error| {
            if error.kind == StorageErrorKind::Full {
                log.reject_appends();
            }
        })?;
        Ok(AppendReport { rolled: report.rolled || has_rolled, ..report })
    }

    /// Returns whether the log has rolled. That leads to free space, so it may use the share of compaction.
    fn roll_early(&self, log_dir: &LogDir, log: &Log) -> Result<bool, StorageError> {
        if !log_dir.reserve.is_short() || !is_due_to_roll(log, log_dir.reserve.group_bytes()) {
            return Ok(false);
        }

        match self.with_reserve(log_dir, Share::GroupCompaction, || log.roll_unless_empty()) {
            Ok(()) => Ok(true),
            Err(error) if error.kind == StorageErrorKind::Full => Ok(false),
            Err(error) => Err(error),
        }
    }

    /// Runs a job that adds to the logs of groups.
    pub(super) fn with_group_reserve<T>(
        &self,
        log_dir: &LogDir,
        job: impl Fn() -> Result<T, StorageError>,
    ) -> Result<T, StorageError> {
        let lent_bytes = log_dir.reserve.lent_bytes(Share::Groups);
        if lent_bytes > 0 && self.disk.space(&log_dir.path).context("stat", &log_dir.path)?.usable_bytes <= lent_bytes {
            let detail = "the groups have used up their reserve.".into();
            return Err(StorageError { kind: StorageErrorKind::Full, log_dir: None, detail });
        }

        self.borrow(log_dir, Share::Groups, job)
    }

    /// Runs a compaction job for the log of a group topic.
    pub(super) fn clean_for_groups(
        &self,
        log_dir: &LogDir,
        job: impl Fn() -> Result<CleanReport, StorageError>,
    ) -> Result<CleanReport, StorageError> {
        self.borrow(log_dir, Share::GroupCompaction, job)
    }

    /// Runs a job with the reserve, and leaves no free space behind. A process that keeps filling the disk would
    /// otherwise take a little at every job.
    fn borrow<T>(
        &self,
        log_dir: &LogDir,
        share: Share,
        job: impl Fn() -> Result<T, StorageError>,
    ) -> Result<T, StorageError> {
        let result = self.with_reserve(log_dir, share, job);

        // The job's result must stand. If the disk has failed, the next job finds that out.
        let _ = log_dir.reserve.take_back(self.disk.as_ref());
        result
    }
}

fn is_due_to_roll(log: &Log, group_bytes: u64) -> bool {
    let active_bytes = log.active_size_bytes();
    let is_large_enough = active_bytes >= (group_bytes / SEGMENT_DIVISOR).max(MIN_SEGMENT_BYTES);

    // Compaction rewrites the whole log, and by default waits until half of it is new.
    let is_compacted = log.config().cleanup_policy.compact;
    is_large_enough && (!is_compacted || active_bytes > log.size_bytes() / 2)
}
