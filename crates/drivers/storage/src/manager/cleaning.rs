//! Compaction jobs and `cleaner-offset-checkpoint`.

use std::sync::Arc;

use ottla_protocol::ids::{LogId, Offset, PartitionId};
use ottla_protocol::topic_name::is_group_topic;
use ottla_storage_api::log::{CleanReport, LogClean, StorageError};

use super::LogManager;
use super::log_dir::LogDir;
use crate::error::IoResultExt;
use crate::files::checkpoint::{self, CLEANER_OFFSETS};
use crate::log::{DirtyTombstones, Log};

impl LogManager {
    /// Runs a cleaning round if one is due according to the log's configuration. The caller must check
    /// `cleanup.policy`. A round that exceeds the job's I/O budget pauses, and the next job for the log resumes it.
    ///
    /// Appends, reads and flushes run concurrently. Retention skips the log during the round. Truncation, deletion and
    /// shutdown abort the round and wait for it to end. A log is not compacted while it is being moved.
    ///
    /// A round covers only offsets below the last stable offset. If an open transaction keeps a sealed segment from
    /// being cleaned, the report sets `next_check_in_ms`. Without it, the log would be checked again only at the next
    /// segment roll, which may come long after the transaction has ended.
    ///
    /// # Errors
    /// Fails on an I/O error, a full disk, or a corrupt batch or transaction index. An I/O error takes the log
    /// directory offline. After a full disk, the log stays readable and a later round cleans the rest.
    pub fn clean(&self, job: &LogClean) -> Result<CleanReport, StorageError> {
        let log = job.log;
        if log == LogId::METADATA {
            // The metadata log uses snapshots instead of compaction.
            return Ok(CleanReport::default());
        }

        self.modify_log(log, |log_dir, log| {
            // This comes first, so that a move or a full disk does not delay a purge that needs no compaction.
            let awaited = match job.purges_below {
                Some(end) => log.find_dirty_tombstones(|| cleaned_to(log_dir, log), end)?,
                None => DirtyTombstones::Unknown,
            };
            if awaited == DirtyTombstones::Absent {
                let purged_below = job.purges_below;
                return Ok(CleanReport { purged_below, next_check_in_ms: Some(0), ..CleanReport::default() });
            }

            if self.is_moving(log.id) {
                // Each round would make the move copy its segments again, so a throttled move might never end.
                log.abandon_paused_round();
                return Ok(CleanReport { next_check_in_ms: Some(0), ..CleanReport::default() });
            }

            if is_group_topic(&log.topic) {
                return self.clean_for_groups(log_dir, || self.clean_in(log_dir, log, job, awaited));
            }

            self.check_space_for_data(log_dir).inspect_err(|_| log.abandon_paused_round())?;
            self.clean_in(log_dir, log, job, awaited)
        })
    }

    fn clean_in(
        &self,
        log_dir: &LogDir,
        log: &Log,
        job: &LogClean,
        awaited: DirtyTombstones,
    ) -> Result<CleanReport, StorageError> {
        // On error, abandon any paused round. The engine would not resume the round, and a paused round keeps
        // retention from freeing space on a full disk.
        let advanced =
            log.roll_if_due_for_compaction(awaited, job.now).and_then(|()| log.maybe_advance_checkpoint(job.now));
        if advanced.inspect_err(|_| log.abandon_paused_round())? {
            log_dir.checkpoints.mark_changed(log.id);
        }

        let key = (Arc::clone(&log.topic), log.partition());
        let save = |first_dirty| {
            self.checkpoint_log(log_dir, log)?;
            self.update_cleaner_checkpoint(log_dir, &key, Some(first_dirty))
        };
        log.clean(job, awaited, || cleaned_to(log_dir, log), save)
    }

    /// Lowers the cleaner checkpoint after a truncation to `end`, so that records appended later count as dirty.
    pub(super) fn maybe_truncate_cleaner_checkpoint(
        &self,
        log_dir: &LogDir,
        key: &(Arc<str>, PartitionId),
        end: Offset,
    ) -> Result<(), StorageError> {
        let cleaned_to = log_dir.cleaned.lock().get(key).copied();
        if cleaned_to.is_some_and(|to| to > end) {
            self.update_cleaner_checkpoint(log_dir, key, Some(end))
        } else {
            Ok(())
        }
    }

    /// Persists a log's first dirty offset. `None` removes its entry.
    pub(super) fn update_cleaner_checkpoint(
        &self,
        log_dir: &LogDir,
        key: &(Arc<str>, PartitionId),
        to: Option<Offset>,
    ) -> Result<(), StorageError> {
        let mut cleaned = log_dir.cleaned.lock();
        if cleaned.get(key).copied() == to {
            return Ok(());
        }

        let mut changed = cleaned.clone();
        match to {
            Some(to) => changed.insert(key.clone(), to),
            None => changed.remove(key),
        };

        let path = log_dir.path.join(CLEANER_OFFSETS);
        checkpoint::write_offsets(self.disk.as_ref(), &path, &changed).context("write", &path)?;
        *cleaned = changed;
        Ok(())
    }
}

/// Returns the offset at which the last round of a log has ended.
fn cleaned_to(log_dir: &LogDir, log: &Log) -> Option<Offset> {
    log_dir.cleaned.lock().get(&(Arc::clone(&log.topic), log.partition())).copied()
}
