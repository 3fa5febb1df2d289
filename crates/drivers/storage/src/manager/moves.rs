//! The steps that move a log to another log directory (KIP-113, ADR 0022).
//!
//! | on disk | meaning | at the next start ([`futures`](super::futures)) |
//! |---|---|---|
//! | the log, and a future log without a topic id | being copied | the log is opened |
//! | the log, and a future log with a topic id | the copy is complete and checkpointed | the log is opened |
//! | only a future log with a topic id | the log's directory was renamed, which commits the move | it is promoted |
//!
//! There are never two partition directories for one log, on which Apache Kafka would refuse to start.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use ottla_protocol::ids::{LogId, Uuid};
use ottla_storage_api::log::{LogMove, MoveProgress, MoveReport, MoveStep, StorageError, StorageErrorKind};

use super::LogManager;
use super::log_dir::{FutureDir, LogDir};
use super::stray::NewName;
use crate::disk::replace_file;
use crate::error::{IoResultExt, failed_midway, missing};
use crate::files::{names, partition_metadata};
use crate::log::{FutureLog, Log};

/// A step ends after this many segments, because each takes several fsyncs however small it is.
const MAX_SEGMENTS_PER_STEP: usize = 8;

impl LogManager {
    /// Runs one step of a move. During a [`MoveStep::Swap`], the caller must not start any of the log's ordered jobs.
    /// Reads, flushes, compaction and the scrubber may run concurrently with every step.
    ///
    /// # Errors
    /// Fails if either log directory is offline or fails, or if the target has too little space. Fails as corrupt while
    /// the log has damage. After an error, the log is still in its log directory.
    pub fn move_log(&self, job: &LogMove) -> Result<MoveReport, StorageError> {
        if job.step == MoveStep::Discard {
            return self.discard_futures(job.log, None).map(|()| MoveReport::Discarded);
        }

        let (source, log) = self.find(job.log)?;
        let target = self.data_dirs().find(|log_dir| log_dir.id == job.target && log_dir.id != source.id);
        let target = target.ok_or_else(|| missing(job.log))?;
        source.check_online().and_then(|()| target.check_online())?;

        let known = self.future_logs.lock().remove(&job.log).filter(|it| it.dir.parent() == Some(&target.path));
        let mut future = known.map_or_else(|| self.create_future(&log, target), Ok)?;
        let frozen = (job.step == MoveStep::Swap).then(|| log.interrupt_cleaning());
        match self.copy(job, &log, target, &mut future) {
            Ok(progress) if progress.is_caught_up && frozen.is_some() => {
                let error = self.swap(&source, &log, target, future)?.err();
                Ok(MoveReport::Swapped { progress, error })
            }
            copied => {
                self.future_logs.lock().insert(job.log, future);
                copied.map(MoveReport::Copied)
            }
        }
    }

    /// Returns whether a log is being copied into the log directory with this `directory.id`.
    #[must_use]
    pub fn has_future_logs(&self, log_dir: Uuid) -> bool {
        self.data_dirs().any(|dir| dir.id == log_dir && !dir.futures.lock().is_empty())
    }

    /// Returns whether a log is being copied to another log directory.
    pub(super) fn is_moving(&self, log: LogId) -> bool {
        self.data_dirs().any(|log_dir| log_dir.is_online() && log_dir.futures.lock().contains_key(&log))
    }

    fn create_future(&self, log: &Log, target: &LogDir) -> Result<FutureLog, StorageError> {
        // The next start recognizes the log by its topic id, which a power loss must therefore not remove.
        self.with_log(log.id, |_, log| log.sync_dir_entries())?;
        self.discard_futures(log.id, Some(target.id))?;

        let name = names::partition_dir(&log.topic, log.partition());
        let future_name = names::future_dir(&name, log.id.topic_id);
        let create = || {
            if target.case_insensitive_creation.is_some() {
                self.check_no_case_collision(&target.path.join(&name), &log.topic, log.id.topic_id)?;
            }
            self.check_space_for_data(target)?;

            let future = FutureLog::create(self.shared(target), target.path.join(&future_name))?;
            let dir = FutureDir { name: future_name.clone(), has_topic_id: false, pending_bytes: 0 };
            target.futures.lock().insert(log.id, dir);
            self.sync_log_dir(target)?;
            Ok((future, self.disk.space(&target.path).context("stat", &target.path)?.usable_bytes))
        };

        let (future, usable_bytes) = create().map_err(|error| self.handle_error(target, error))?;
        let size_bytes = log.size_bytes();
        let path = target.path.display();

        let mut futures = target.futures.lock();
        let free_bytes = usable_bytes.saturating_sub(futures.values().map(|dir| dir.pending_bytes).sum());
        if free_bytes < size_bytes {
            // Fail now, instead of filling the disk and stopping the appends to the target's own logs.
            let detail =
                format!("the log has {size_bytes} bytes, but only {free_bytes} are free in {path} after other moves.");
            return Err(StorageError { kind: StorageErrorKind::Full, log_dir: None, detail });
        }

        futures.entry(log.id).and_modify(|dir| dir.pending_bytes = size_bytes);
        Ok(future)
    }

    fn copy(
        &self,
        job: &LogMove,
        log: &Log,
        target: &LogDir,
        future: &mut FutureLog,
    ) -> Result<MoveProgress, StorageError> {
        let in_target = |error| self.handle_error(target, error);
        future.remove_outdated(log).and_then(|()| self.check_space_for_data(target)).map_err(in_target)?;

        let mut progress = MoveProgress::default();
        for _ in 0..MAX_SEGMENTS_PER_STEP {
            let max_bytes = job.max_bytes - progress.copied_bytes;
            let is_frozen = job.step == MoveStep::Swap;
            let chunk = self.with_log(job.log, |_, log| log.read_chunk(future, max_bytes, is_frozen))?;
            future.write(chunk, &mut progress).map_err(in_target)?;

            if progress.is_caught_up || progress.copied_bytes == job.max_bytes {
                break;
            }
        }

        let pending_bytes = log.size_bytes().saturating_sub(progress.size_bytes);
        target.futures.lock().entry(job.log).and_modify(|dir| dir.pending_bytes = pending_bytes);
        Ok(progress)
    }

    /// Replaces a log with its caught-up future log. The outer error means that the log has stayed in `source`. The
    /// inner one is the failure of a log directory after the move was committed.
    fn swap(
        &self,
        source: &LogDir,
        log: &Arc<Log>,
        target: &Arc<LogDir>,
        future: FutureLog,
    ) -> Result<Result<(), StorageError>, StorageError> {
        let name = names::partition_dir(&log.topic, log.partition());
        let (snapshots, has_cut_files) = self.with_log(log.id, |_, log| {
            log.detach_from_journal()?;
            Ok((log.snapshot_offsets()?, log.has_cut_files()?))
        })?;
        let future = future.complete(log, &snapshots).and_then(|future| self.certify(source, target, future));
        let future = future.map_err(|error| self.abandon_swap(target, log.id, self.handle_error(target, error)))?;

        let swapping = log.begin_swap();
        let new_name: NewName = if has_cut_files { names::stray_dir } else { names::deleted_dir };
        let renamed = source.check_online().and_then(|()| target.check_online()).and_then(|()| {
            let renamed = self.rename_uniquely(source, &name, log.id.topic_id, new_name);
            let durable = renamed.and_then(|path| self.sync_log_dir(source).map(|()| path));
            durable.map_err(|error| self.handle_error(source, error))
        });
        let old_dir = match renamed {
            Ok(path) => path,
            Err(error) if source.is_online() => return Err(self.abandon_swap(target, log.id, error)),
            // The rename may have taken effect, so the future log must stay complete. The log gets no more appends.
            Err(error) => return Err(error),
        };
        log.mark_moved();
        let promoted = self.promote_future(target, log.id).and_then(|dir| future.renamed_to(dir));
        let promoted = promoted.map(Arc::new).map_err(|error| self.handle_error(target, failed_midway(error)));
        // After an error, the entry only serves to report that the log's directory is offline.
        self.logs.write().insert(log.id, (Arc::clone(target), Arc::clone(promoted.as_ref().unwrap_or(log))));
        source.open_logs.fetch_sub(1, Ordering::Relaxed);
        target.open_logs.fetch_add(1, Ordering::Relaxed);
        drop(swapping);

        source.checkpoints.remove(&name);
        if has_cut_files {
            self.add_stray(old_dir);
        } else {
            self.schedule_log_deletion(log, old_dir);
        }
        Ok(promoted.and_then(|_| {
            match self.update_cleaner_checkpoint(source, &(Arc::clone(&log.topic), log.partition()), None) {
                Err(error) if error.kind != StorageErrorKind::Full => Err(self.handle_error(source, error)),
                // An entry that is left over is dropped or replaced before another log gets this name.
                Ok(()) | Err(_) => Ok(()),
            }
        }))
    }

    /// Persists the checkpoint entries of a complete future log, and then the topic id that lets it be promoted.
    fn certify(&self, source: &LogDir, target: &LogDir, future: Log) -> Result<Log, StorageError> {
        let name = names::partition_dir(&future.topic, future.partition());
        let key = (future.topic.clone(), future.partition());
        let renaming = target.renaming.lock();
        if target.unopened.lock().contains(&name) {
            self.rename_to_stray(target, &name, future.id.topic_id)?;
        }

        drop(renaming);
        target.futures.lock().entry(future.id).and_modify(|dir| dir.has_topic_id = true);

        let cleaned_to = source.cleaned.lock().get(&key).copied();
        self.update_cleaner_checkpoint(target, &key, cleaned_to)?;
        target.checkpoints.insert(&future);
        self.write_checkpoints(target)?;

        let path = future.dir.join(partition_metadata::NAME);
        let content = partition_metadata::encode(future.id.topic_id);
        replace_file(self.disk.as_ref(), &path, content.as_bytes()).context("write", &path)?;
        Ok(future)
    }

    /// Keeps the future log from being promoted, because the log is about to get more appends. Returns the error to
    /// report.
    fn abandon_swap(&self, target: &LogDir, log: LogId, error: StorageError) -> StorageError {
        self.demote_future(target, log)
            .map_or_else(|failure| self.handle_error(target, failed_midway(failure)), |()| error)
    }
}
