//! Manages all logs of a node across its log directories.

mod checkpoints;
mod cleaning;
mod copies;
mod erasing;
mod failed_flush;
mod futures;
mod group_logs;
mod housekeeping;
mod jobs;
mod kept;
mod log_dir;
mod metadata;
mod metadata_batches;
mod metadata_damage;
mod moved;
mod moves;
mod opening;
mod reserve;
mod scrubbing;
mod space;
mod start;
mod stray;
mod stray_cleanup;
mod takeover;
mod truncation;
mod writes;

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use bytes::Bytes;
use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::ids::{LogId, NodeId, Offset, Timestamp, Uuid};
use ottla_protocol::topic_name::is_group_topic;
use ottla_storage_api::log::{
    DeletionCause, LogConfig, LogDirUsage, LogRead, LogSearch, ProducerExpiration, ReadSlice, RemovedSegments,
    RetentionLimits, RetentionReport, StorageError, StorageErrorKind, TimestampAndOffset,
};
use parking_lot::{Mutex, RwLock};

use self::housekeeping::PendingDeletion;
use self::kept::KeptLog;
use self::log_dir::LogDir;
use self::reserve::Share;
use self::stray::NewName;
pub use self::stray_cleanup::StrayUsage;
use self::stray_cleanup::Strays;
use crate::error::{IoResultExt, into_fatal, missing};
use crate::files::names;
use crate::journal::JournalConfig;
use crate::log::{Destination, FutureLog, Log};
use crate::segment::Shared;
use crate::verified_ranges::VerifiedRanges;
use crate::{Disk, FileLimits, OpenFiles};

pub use start::{LogDirOwner, log_dir_owner};
pub use takeover::inspect_takeover;
pub(crate) use takeover::read_metadata;

/// The configuration of a [`LogManager`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LogManagerConfig {
    /// `log.dirs`. Must not be empty.
    pub log_dirs: Vec<PathBuf>,
    /// `metadata.log.dir`. Defaults to the first of `log_dirs`. If it is not one of them, it holds no partitions.
    pub metadata_log_dir: Option<PathBuf>,
    /// `node.id`. Startup fails if a log directory belongs to another node.
    pub node_id: NodeId,
    /// The cluster id for unformatted log directories. Formatted directories must agree with each other, and with this
    /// id if it is set.
    pub cluster_id: Option<String>,
    /// The journal configuration, which applies to each log directory.
    pub journal: JournalConfig,
    /// The space that each log directory reserves for metadata, in bytes. It reserves three times as much for groups.
    /// Each part is limited to 1/16 of the volume. 0 disables the reserve.
    pub reserve_bytes: u64,
}

impl LogManagerConfig {
    fn metadata_dir(&self) -> Option<&PathBuf> {
        self.metadata_log_dir.as_ref().or(self.log_dirs.first())
    }

    /// Returns `log_dirs`, followed by the metadata log directory if it is not one of them.
    fn all_dirs(&self) -> impl Iterator<Item = &PathBuf> {
        self.log_dirs.iter().chain(self.metadata_dir().filter(|dir| !self.log_dirs.contains(dir)))
    }
}

/// An error that prevents the log directories from being used. The message names the directory, the cause and the fix.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct StartError(pub String);

/// An open log and its log directory.
type LogEntry = (Arc<LogDir>, Arc<Log>);

/// Manages all logs of a node. Its methods correspond to the engine's disk jobs, and may be called from any thread.
///
/// An I/O error takes the affected log directory offline. Later jobs there fail with
/// [`StorageErrorKind::Offline`], while the other directories keep
/// working. On a full disk, a job fails with [`StorageErrorKind::Full`]
/// and leaves the log consistent. The job can be retried once there is free space.
#[derive(Debug)]
pub struct LogManager {
    disk: Arc<dyn Disk>,
    open_files: Arc<OpenFiles>,
    verified: Arc<VerifiedRanges>,
    copies: copies::Copies,
    cluster_id: String,
    /// The directories in `log.dirs`, followed by the metadata log directory if it is not one of them.
    log_dirs: Vec<Arc<LogDir>>,
    /// The number of directories in `log.dirs`.
    data_dir_count: usize,
    /// The index in `log_dirs` of the metadata log directory.
    metadata: usize,
    logs: RwLock<OrdMap<LogId, LogEntry>>,
    /// The logs whose recovery checkpoint may be able to advance. Housekeeping visits only these and skips idle logs.
    checkpoints_behind: Mutex<OrdSet<LogId>>,
    pending_deletions: Mutex<Vec<PendingDeletion>>,
    /// The logs that may have the bytes of deleted records, each with the time at which housekeeping first saw that.
    erasures: Mutex<OrdMap<LogId, Option<Timestamp>>>,
    /// The logs of deleted topics that the backup may need.
    kept: Mutex<OrdMap<LogId, KeptLog>>,
    closed_logs: AtomicUsize,
    /// The future logs of the moves that are between two steps.
    future_logs: Mutex<OrdMap<LogId, FutureLog>>,
    strays: Mutex<Strays>,
    /// The logs that the scrubber examines before it continues its pass.
    suspects: Mutex<scrubbing::Suspects>,
    pass: Mutex<scrubbing::Pass>,
}

impl Drop for LogManager {
    /// Keeps the log directories locked until no background job can write to them.
    fn drop(&mut self) {
        self.disk.join();
    }
}

impl LogManager {
    /// Locks and loads the log directories: reads or writes `meta.properties`, reads the checkpoints, and removes the
    /// clean shutdown marker. A directory that cannot be loaded is marked offline. Logs are opened individually later.
    ///
    /// `new_id` generates [random ids](Uuid::random) for new directories, and for a new cluster if `config` has no
    /// cluster id.
    ///
    /// # Errors
    /// Fails if a directory is locked by another process or belongs to another node or cluster, or if the metadata log
    /// directory is offline.
    pub fn start(
        disk: Arc<dyn Disk>,
        config: LogManagerConfig,
        new_id: &mut dyn FnMut() -> Uuid,
    ) -> Result<Self, StartError> {
        Self::start_with_open_files(disk, OpenFiles::new(FileLimits::default()), config, new_id)
    }

    /// Like [`LogManager::start`], but with the open file limits of `open_files`.
    ///
    /// # Errors
    /// See [`LogManager::start`].
    pub fn start_with_open_files(
        disk: Arc<dyn Disk>,
        open_files: Arc<OpenFiles>,
        config: LogManagerConfig,
        new_id: &mut dyn FnMut() -> Uuid,
    ) -> Result<Self, StartError> {
        start::start(disk, open_files, config, new_id)
    }

    fn assemble(
        disk: Arc<dyn Disk>,
        open_files: Arc<OpenFiles>,
        cluster_id: String,
        log_dirs: Vec<LogDir>,
        data_dir_count: usize,
        metadata: usize,
    ) -> Self {
        Self {
            disk,
            open_files,
            verified: Arc::default(),
            copies: copies::Copies::default(),
            cluster_id,
            log_dirs: log_dirs.into_iter().map(Arc::new).collect(),
            data_dir_count,
            metadata,
            logs: RwLock::new(OrdMap::new()),
            checkpoints_behind: Mutex::default(),
            pending_deletions: Mutex::new(Vec::new()),
            erasures: Mutex::default(),
            kept: Mutex::default(),
            closed_logs: AtomicUsize::new(0),
            future_logs: Mutex::default(),
            strays: Mutex::default(),
            suspects: Mutex::default(),
            pass: Mutex::default(),
        }
    }

    /// Returns the cluster id.
    #[must_use]
    pub fn cluster_id(&self) -> &str {
        &self.cluster_id
    }

    fn metadata_log_dir(&self) -> &Arc<LogDir> {
        self.log_dirs.get(self.metadata).expect("the index was validated at startup")
    }

    /// Returns the directories that may hold partitions.
    fn data_dirs(&self) -> impl Iterator<Item = &Arc<LogDir>> + Clone {
        self.log_dirs.iter().take(self.data_dir_count)
    }

    /// Returns the resources shared by the logs of a log directory.
    fn shared(&self, log_dir: &LogDir) -> Shared {
        Shared {
            disk: Arc::clone(&self.disk),
            open_files: Arc::clone(&self.open_files),
            verified: Arc::clone(&self.verified),
            journal: Arc::clone(&log_dir.journal),
        }
    }

    fn find(&self, log: LogId) -> Result<(Arc<LogDir>, Arc<Log>), StorageError> {
        self.logs.read().get(&log).cloned().ok_or_else(|| missing(log))
    }

    /// Runs `job` on an open log whose log directory is online, and handles its error. If the job fails because the log
    /// has moved to another log directory in the meantime, it runs again there.
    fn with_log<T>(
        &self,
        id: LogId,
        mut job: impl FnMut(&Arc<LogDir>, &Log) -> Result<T, StorageError>,
    ) -> Result<T, StorageError> {
        loop {
            let (log_dir, log) = self.find(id)?;
            log_dir.check_online()?;

            match job(&log_dir, &log) {
                Err(_) if log.has_moved() => {}
                result => return result.map_err(|error| self.handle_log_error(&log_dir, &log, error)),
            }
        }
    }

    fn handle_log_error(&self, log_dir: &LogDir, log: &Log, error: StorageError) -> StorageError {
        if error.kind == StorageErrorKind::Corrupt {
            self.track_suspicion(log);
        }
        if log.is_deleted() { missing(log.id) } else { self.handle_error(log_dir, error) }
    }

    /// Like `with_log`, for the rest of the crate. Also finds a kept log that has been opened.
    pub(crate) fn inspect_log<T>(
        &self,
        log: LogId,
        mut job: impl FnMut(&Log) -> Result<T, StorageError>,
    ) -> Result<T, StorageError> {
        match self.find_kept(log) {
            Some(kept) => job(&kept.log),
            None => self.with_log(log, |_, log| job(log)),
        }
    }

    /// Like `with_log`, for a job that may roll or flush the log.
    fn modify_log<T>(
        &self,
        log: LogId,
        mut job: impl FnMut(&Arc<LogDir>, &Log) -> Result<T, StorageError>,
    ) -> Result<T, StorageError> {
        self.with_log(log, |log_dir, log| {
            let result = job(log_dir, log);
            self.track_modification(log);
            result
        })
    }

    fn track_modification(&self, log: &Log) {
        self.track_recovery_checkpoint(log);

        // The last damaged range may be gone, which a rebuild was waiting for.
        if log.derived().has_damage() {
            self.track_suspicion(log);
        }
    }

    fn handle_error(&self, log_dir: &LogDir, error: StorageError) -> StorageError {
        log_dir.handle_error(self.disk.as_ref(), error)
    }

    fn sync_log_dir(&self, log_dir: &LogDir) -> Result<(), StorageError> {
        self.disk.sync_dir(&log_dir.path).map_err(into_fatal).context("flush", &log_dir.path)
    }

    fn logs_in(&self, log_dir: &LogDir) -> Vec<Arc<Log>> {
        let logs = self.logs.read();
        logs.values().filter(|(at, _)| std::ptr::eq(Arc::as_ptr(at), log_dir)).map(|(_, log)| Arc::clone(log)).collect()
    }

    /// Reads whole batches. On a real disk, the result normally holds a [`FileSlice`](crate::FileSlice).
    ///
    /// # Errors
    /// Fails if the log is not open, its log directory is offline, or the data is unreadable or corrupt.
    pub fn read(&self, read: &LogRead) -> Result<ReadSlice, StorageError> {
        self.read_to(read, Destination::Socket)
    }

    fn read_to(&self, read: &LogRead, to: Destination) -> Result<ReadSlice, StorageError> {
        self.with_log(read.log, |_, log| {
            let slice = log.read(read, to)?;
            if slice.needs_examination {
                self.track_suspicion(log);
            }
            Ok(slice)
        })
    }

    /// Reads whole batches into memory. Returns no bytes at the end of the log.
    ///
    /// # Errors
    /// See [`LogManager::read`].
    pub fn load_records(&self, log: LogId, from: Offset, max_bytes: u32) -> Result<Bytes, StorageError> {
        if log == LogId::METADATA {
            return self.load_metadata(from, max_bytes);
        }
        self.with_log(log, |_, log| log.load(from, max_bytes))
    }

    /// Looks up an offset by timestamp.
    ///
    /// # Errors
    /// See [`LogManager::read`]. Also fails with `Corrupt` if damaged batches could change the result.
    pub fn find_offset(&self, search: &LogSearch) -> Result<Option<TimestampAndOffset>, StorageError> {
        self.with_log(search.log, |_, log| log.find_offset(search))
    }

    /// Durably advances the log start offset, and returns its new value. [`LogManager::run_housekeeping`] then
    /// erases the deleted records from the disk.
    ///
    /// # Errors
    /// Fails if the log is not open, its log directory is offline or full, or on an I/O error.
    pub fn advance_log_start(&self, log: LogId, to: Offset) -> Result<Offset, StorageError> {
        self.delete_below(log, to, DeletionCause::Trim)
    }

    /// Like [`LogManager::advance_log_start`], but expired records are left to the deletion of their segment.
    fn delete_below(&self, log: LogId, to: Offset, cause: DeletionCause) -> Result<Offset, StorageError> {
        self.modify_log(log, |log_dir, log| {
            // Flush first: a durable log start offset must not be beyond the durable end of the log.
            // The share coordinator deletes records because later ones replace them, which must then be durable too.
            let end = log.offsets().end;
            log.flush(if is_group_topic(&log.topic) { end } else { to.min(end) })?;

            let advanced = self.with_reserve(log_dir, Share::All, || log.advance_start_durably(to));
            log_dir.checkpoints.mark_changed(log.id);
            if cause == DeletionCause::Trim {
                self.track_erasure(log);
            }
            advanced
        })
    }

    /// Updates a log's high watermark, which is checkpointed and limits retention and compaction.
    pub fn update_high_watermark(&self, log: LogId, high_watermark: Offset) {
        if let Ok((log_dir, log)) = self.find(log)
            && log.update_high_watermark(high_watermark)
        {
            log_dir.checkpoints.mark_changed(log.id);
        }
    }

    /// Replaces a log's configuration.
    pub fn configure(&self, log: LogId, config: Arc<LogConfig>) {
        if let Ok((log_dir, log)) = self.find(log) {
            if config.tiering.is_some() != log.config().tiering.is_some() {
                log_dir.checkpoints.mark_changed(log.id);
            }
            log.configure(config);
        }
    }

    /// Seals a log's active segment, so that compaction can reach its records. Does nothing if it is empty.
    ///
    /// # Errors
    /// Fails if the log is not open, its log directory is offline or full, or on an I/O error.
    pub fn roll(&self, log: LogId) -> Result<(), StorageError> {
        self.modify_log(log, |_, log| log.roll_unless_empty())
    }

    /// Deletes the segments that exceed the log's retention limits. Returns one entry for each reason (log start
    /// offset, size or time) for which segments were deleted.
    ///
    /// # Errors
    /// Fails if the log is not open, its log directory is offline or full, or on an I/O error.
    pub fn apply_retention(&self, log: LogId, now: Timestamp) -> Result<Vec<RemovedSegments>, StorageError> {
        let limits = RetentionLimits { log_start_offset: Offset::new(i64::MAX), local_log_start_offset: Offset::ZERO };
        Ok(self.apply_retention_within(log, now, limits)?.passes)
    }

    /// Like [`LogManager::apply_retention`], but within `limits`. Also applies `local.retention.*`.
    ///
    /// # Errors
    /// See [`LogManager::apply_retention`].
    pub fn apply_retention_within(
        &self,
        log: LogId,
        now: Timestamp,
        limits: RetentionLimits,
    ) -> Result<RetentionReport, StorageError> {
        self.modify_log(log, |log_dir, log| {
            let removed = self.with_reserve(log_dir, Share::All, || log.apply_retention(now, limits))?;
            if !removed.passes.is_empty() {
                log_dir.checkpoints.mark_changed(log.id);
            }

            self.schedule_file_deletion(log, removed.files);
            Ok(RetentionReport { passes: removed.passes, is_limited: removed.is_limited })
        })
    }

    /// Expires the producers that have been idle for `expiration_ms` and have no open transaction.
    pub fn expire_producers(&self, log: LogId, now: Timestamp, expiration: ProducerExpiration) {
        if let Ok((_, log)) = self.find(log) {
            log.expire_producers(now, expiration);
            self.track_recovery_checkpoint(&log);
        }
    }

    /// Deletes a log. Its directory is renamed immediately and durably, and [`LogManager::run_housekeeping`] removes it
    /// after `file.delete.delay.ms`. A log that is not open must be kept, or have been found by [`LogManager::scan`].
    ///
    /// # Errors
    /// Fails if the log does not exist or the rename cannot be persisted.
    pub fn delete(&self, log: LogId) -> Result<(), StorageError> {
        let Ok((log_dir, open)) = self.find(log) else {
            if self.release_kept(log) {
                return Ok(());
            }
            return self.rename_scanned(log, names::deleted_dir).map(|path| self.schedule_dir_deletion(path));
        };

        let renamed = self.close_and_rename(&log_dir, &open, names::deleted_dir)?;
        self.schedule_log_deletion(&open, renamed);
        Ok(())
    }

    /// Closes a log and durably renames its directory. Returns the new path.
    fn close_and_rename(&self, log_dir: &LogDir, open: &Log, new_name: NewName) -> Result<PathBuf, StorageError> {
        let log = open.id;
        log_dir.check_online()?;

        if self.logs.write().remove(&log).is_some() {
            log_dir.open_logs.fetch_sub(1, Ordering::Relaxed);
        }

        // Mark the log first, so that concurrent jobs that find files missing do not take the log directory offline.
        open.mark_deleted();

        // A new log may reuse the name, so neither compaction nor the journal may write to the old paths afterwards.
        let _cleaning = open.stop_cleaning();
        open.detach_from_journal().map_err(|error| self.handle_error(log_dir, error))?;

        let name = names::partition_dir(&open.topic, log.partition);
        let renamed = self.rename_uniquely(log_dir, &name, log.topic_id, new_name);
        if renamed.is_err() {
            // The rename failed. Record the leftover directory, so that it is found by `mark_stray`, or when a log with
            // the same name is opened.
            log_dir.scanned.lock().insert(log, name.clone());
            log_dir.unopened.lock().insert(name.clone());
        }

        let durable = renamed.and_then(|path| self.sync_log_dir(log_dir).map(|()| path));
        let path = durable.map_err(|error| self.handle_error(log_dir, error))?;
        log_dir.checkpoints.remove(&name);
        Ok(path)
    }

    /// Returns one error for each offline log directory.
    #[must_use]
    pub fn offline_log_dirs(&self) -> Vec<StorageError> {
        self.log_dirs.iter().filter_map(|log_dir| log_dir.check_online().err()).collect()
    }

    /// Returns the path of the log directory with this `directory.id`.
    #[must_use]
    pub fn log_dir_path(&self, id: Uuid) -> Option<PathBuf> {
        self.log_dirs.iter().find(|log_dir| log_dir.id == id).map(|log_dir| log_dir.path.to_path_buf())
    }

    /// Returns the state and disk usage of every directory in `log.dirs`.
    #[must_use]
    pub fn describe_log_dirs(&self) -> Vec<LogDirUsage> {
        // List all logs at once, so that a log that is being moved appears in exactly one directory.
        let logs: Vec<LogEntry> = self.logs.read().values().cloned().collect();
        let describe = |log_dir: &Arc<LogDir>| {
            let logs = logs.iter().filter(|(at, _)| Arc::ptr_eq(at, log_dir));
            let space = self.disk.try_space(&log_dir.path);
            LogDirUsage {
                id: log_dir.id,
                path: log_dir.path.display().to_string(),
                is_online: log_dir.is_online(),
                total_bytes: space.map(|space| space.total_bytes),
                usable_bytes: space.map(|space| space.usable_bytes.saturating_sub(log_dir.reserve.shortfall_bytes())),
                logs: logs.map(|(_, log)| (log.id, log.size_bytes())).collect(),
            }
        };
        self.data_dirs().map(describe).collect()
    }

    /// Runs the periodic work: flushes sealed segments, writes dirty checkpoints, erases deleted records, and deletes
    /// files whose delay has expired.
    ///
    /// Call it every few seconds while [`LogManager::needs_housekeeping`] is true. Returns the errors that occurred.
    pub fn run_housekeeping(&self, now: Timestamp) -> Vec<StorageError> {
        self.log_dirs.iter().flat_map(|log_dir| self.do_housekeeping(log_dir, now)).collect()
    }

    /// Like [`Self::run_housekeeping`], but waits only for the log directory with this index, which must be below
    /// [`Self::log_dir_count`].
    pub fn run_housekeeping_in(&self, log_dir: usize, now: Timestamp) -> Vec<StorageError> {
        self.do_housekeeping(&self.log_dirs[log_dir], now)
    }

    /// Returns whether [`LogManager::run_housekeeping`] has work to do. An idle node can skip the call.
    #[must_use]
    pub fn needs_housekeeping(&self) -> bool {
        self.is_housekeeping_due()
    }

    /// Shuts down cleanly: flushes and closes all logs, writes the checkpoints, and writes the clean shutdown marker in
    /// each online log directory. A directory gets no marker if the previous shutdown was unclean and one of its logs
    /// has not been opened since.
    ///
    /// # Errors
    /// Returns the first error. The affected log directory gets no marker.
    pub fn stop(&self, broker_epoch: i64) -> Result<(), StorageError> {
        self.save_scrub_position().and(self.close_all(broker_epoch))
    }

    /// Returns how many logs [`Self::stop`] has closed so far.
    #[must_use]
    pub fn closed_logs(&self) -> usize {
        self.closed_logs.load(Ordering::Relaxed)
    }
}
