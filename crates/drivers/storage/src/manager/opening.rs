//! Scanning the log directories and opening logs.

use std::path::Path;
use std::sync::atomic::Ordering;
use std::sync::{Arc, OnceLock};

use ottla_collections::OrdSet;
use ottla_protocol::ids::{LogId, Offset, PartitionId, TopicId, Uuid};
use ottla_protocol::topic_name::is_group_topic;
use ottla_storage_api::log::{
    LOST_DIRECTORY, LogOpen, LogState, ScannedFuture, ScannedLog, StartupScan, StorageError, StorageErrorKind,
};

use super::LogManager;
use super::log_dir::LogDir;
use super::reserve::Share;
use crate::disk::replace_file;
use crate::error::{IoResultExt, corrupt, missing};
use crate::files::names::{self, DirName};
use crate::files::partition_metadata;
use crate::log::{Log, OpenedLog};

impl LogManager {
    /// Scans the log directories for logs and metadata files. Call it once, before opening any log.
    ///
    /// # Errors
    /// Fails if the metadata log directory cannot be read, or if the metadata log is in a different directory.
    pub fn scan(&self) -> Result<StartupScan, StorageError> {
        self.check_metadata_log_dir()?;
        let mut found = StartupScan { clean_broker_epoch: self.clean_broker_epoch(), ..StartupScan::default() };
        self.scan_metadata(&mut found)?;

        for log_dir in self.data_dirs() {
            if let Err(error) = self.scan_log_dir(log_dir, &mut found) {
                self.handle_error(log_dir, error);
            }
            found.log_dirs.push((log_dir.id, log_dir.is_online()));

            let future = |log: &LogId| ScannedFuture {
                log: *log,
                log_dir: log_dir.id,
                path: log_dir.path.display().to_string(),
            };
            found.futures.extend(log_dir.futures.lock().keys().map(future));
        }

        // A future log that is promoted without its log may lack the last records.
        let logs: OrdSet<LogId> = found.logs.iter().map(|found| found.log).collect();
        if found.futures.iter().any(|future| !logs.contains(&future.log)) {
            found.clean_broker_epoch = None;
        }

        found.has_strays = !self.strays.lock().is_empty();
        self.metadata_log_dir().check_online()?;
        Ok(found)
    }

    /// Fails if a log directory other than the configured one has the metadata log. Otherwise the node would create a
    /// second metadata log and treat all existing partitions as strays.
    fn check_metadata_log_dir(&self) -> Result<(), StorageError> {
        let configured = self.metadata_log_dir();
        let name = names::partition_dir(names::METADATA_TOPIC, PartitionId::new(0));
        let has_metadata_log = |log_dir: &&Arc<LogDir>| {
            log_dir.is_online() && !Arc::ptr_eq(log_dir, configured) && log_dir.unopened.lock().contains(&name)
        };
        let Some(other) = self.log_dirs.iter().find(has_metadata_log) else { return Ok(()) };
        let actual = other.path.display();

        let configured = configured.path.display();
        Err(corrupt(
            "start",
            format!("with the metadata log in {configured}"),
            &format!(
                "the metadata log is in {actual}: set metadata.log.dir={actual}, or list that directory first in \
                 log.dirs"
            ),
        ))
    }

    fn scan_log_dir(&self, log_dir: &Arc<LogDir>, found: &mut StartupScan) -> Result<(), StorageError> {
        if !log_dir.is_online() {
            return Ok(());
        }

        let mut partitions = Vec::new();
        for entry in self.disk.list(&log_dir.path).context("list", &log_dir.path)? {
            let path = log_dir.path.join(&entry.name);
            match names::parse_dir(&entry.name) {
                kind @ (DirName::Deleted | DirName::Stray) if entry.is_dir => {
                    match self.scan_kept(log_dir, &entry.name)? {
                        Some(kept) => found.kept.push(kept),
                        None if kind == DirName::Stray => self.add_stray(path),
                        None => self.schedule_dir_deletion(path),
                    }
                }
                DirName::Partition(topic, partition) if entry.is_dir && topic != names::METADATA_TOPIC => {
                    partitions.push((entry.name, topic, partition, OnceLock::new()));
                }
                DirName::Partition(..) | DirName::Deleted | DirName::Stray | DirName::Other => {}
            }
        }

        // Read the topic ids in parallel. After a reboot nothing is cached, and each id takes several sequential disk
        // reads.
        self.disk.run_parallel(partitions.len(), &|at| {
            if let Some((name, _, _, id)) = partitions.get(at) {
                let path = log_dir.path.join(name);
                id.get_or_init(|| partition_metadata::read(self.disk.as_ref(), &path).context("read", &path));
            }
        });

        for (name, topic, partition, id) in partitions {
            // A directory without a topic id is not reported. When a log with the same name is opened, the directory is
            // deleted or becomes a stray.
            if let Some(topic_id) = id.into_inner().expect("`run_parallel` runs the job for every index")? {
                let topic = Arc::from(topic);
                let log = LogId { topic_id, partition };
                found.logs.push(ScannedLog { log, topic, log_dir: log_dir.id });
                log_dir.scanned.lock().insert(log, name);
            }
        }

        Ok(())
    }

    /// Returns the broker epoch stored in the clean shutdown markers. Returns `None` if a log directory has no marker
    /// or the epochs differ.
    fn clean_broker_epoch(&self) -> Option<i64> {
        let mut epochs = self.data_dirs().map(|log_dir| log_dir.clean_shutdown.flatten());
        let first = epochs.next()??;
        epochs.all(|epoch| epoch == Some(first)).then_some(first)
    }

    /// Opens or creates a log, and recovers it after an unclean shutdown. Different logs may be opened concurrently.
    ///
    /// If the log is already open, returns its current state and lets it accept appends again after a disk-full error.
    ///
    /// # Errors
    /// Fails if the log directory is offline or full, or on an I/O error. If the log's assigned directory is no longer
    /// in `log.dirs`, the call succeeds only if another node leads the partition and all log directories are online.
    pub fn open(&self, open: &LogOpen) -> Result<LogState, StorageError> {
        if let Ok((log_dir, log)) = self.find(open.log) {
            // The log is already open, so return its state. Also accept appends again: after a disk-full error,
            // reopening the log is how the caller learns the log end offset.
            log.resume_appends();
            return Ok(state_of(&log_dir, &log));
        }

        let name = names::partition_dir(&open.topic, open.log.partition);
        self.recover_move(open, &name)?;

        let log_dir = self.select_log_dir(open, &name)?;
        let opened = log_dir.check_online().and_then(|()| {
            let share = if open.log == LogId::METADATA { Share::All } else { Share::Half };
            if share == Share::All || log_dir.unopened.lock().contains(&name) {
                return self.with_reserve(&log_dir, share, || self.open_in(&log_dir, open, &name));
            }
            if is_group_topic(&open.topic) {
                return self.with_group_reserve(&log_dir, || self.open_in(&log_dir, open, &name));
            }
            self.check_space_for_data(&log_dir).and_then(|()| self.open_in(&log_dir, open, &name))
        });

        let opened = opened.map_err(|error| self.handle_error(&log_dir, error))?;
        let log = Arc::new(opened.log);
        let state = LogState {
            created: opened.created,
            truncated_bytes: opened.truncated_bytes,
            kept_files: opened.kept_files.iter().map(|path| path.display().to_string()).collect(),
            lost_below: opened.lost_below,
            was_unflushed: opened.was_unflushed,
            ..state_of(&log_dir, &log)
        };

        if self.logs.write().insert(open.log, (Arc::clone(&log_dir), Arc::clone(&log))).is_none() {
            log_dir.open_logs.fetch_add(1, Ordering::Relaxed);
        }

        log_dir.unopened.lock().remove(&name);
        log_dir.scanned.lock().remove(&open.log);

        if open.log_dir == Some(log_dir.id) {
            self.mark_duplicates_stray(open.log);
        }

        log_dir.checkpoints.mark_changed(open.log);
        self.track_recovery_checkpoint(&log);
        self.track_suspicion(&log);
        self.track_erasure(&log);

        let checkpointed = log_dir.checkpointed(&(Arc::clone(&open.topic), open.log.partition));
        let is_stale = state.lost_below.is_some()
            || checkpointed.recovery_point < log.recovery_point_beyond_bounds()
            || checkpointed.start > Some(state.log_start_offset)
            || log_dir.checkpoints.has_stale_entry(&name);
        if is_stale && let Err(error) = self.write_checkpoints(&log_dir) {
            let error = self.handle_error(&log_dir, error);
            // Ignore a disk-full error, because housekeeping retries the checkpoint write.
            if error.kind != StorageErrorKind::Full {
                return Err(error);
            }
        }

        Ok(state)
    }

    /// Selects the log directory for a log. The first choice is the directory that already has the log, and the second
    /// is the assigned directory (`open.log_dir`). The third is a directory that has another topic's log under the same
    /// name. The last is the online directory with the fewest logs.
    fn select_log_dir(&self, open: &LogOpen, name: &str) -> Result<Arc<LogDir>, StorageError> {
        if open.log == LogId::METADATA {
            return Ok(Arc::clone(self.metadata_log_dir()));
        }

        let candidates: Vec<_> = self.data_dirs().filter(|log_dir| log_dir.unopened.lock().contains(name)).collect();
        let requested = open.log_dir.and_then(|id| self.data_dirs().find(|log_dir| log_dir.id == id));
        let found = match (candidates.as_slice(), requested) {
            ([only], None) => Some(*only),
            ([only], Some(requested)) if Arc::ptr_eq(only, requested) => Some(*only),
            _ => {
                // Compare topic ids, not only names. If a log directory was offline while the topic was re-created, it
                // still has the old topic's log.
                let has_topic_id = |log_dir: &&&Arc<LogDir>| {
                    let found = partition_metadata::read(self.disk.as_ref(), &log_dir.path.join(name));
                    // A read error in the assigned directory must not cause another copy to be opened.
                    found.map_or(open.log_dir == Some(log_dir.id), |id| id == Some(open.log.topic_id))
                };

                // A log that was re-created while its directory was absent exists twice. The assigned copy is current.
                let copies = candidates.iter().filter(has_topic_id);
                let current = copies.min_by_key(|log_dir| open.log_dir != Some(log_dir.id));
                current.copied().or(requested).or(candidates.first().copied())
            }
        };

        if let Some(found) = found {
            return Ok(Arc::clone(found));
        }

        if let Some(missing) = open.log_dir {
            self.check_may_recreate(missing, open)?;
        }

        let online = self.data_dirs().filter(|log_dir| log_dir.is_online());
        online
            .min_by_key(|log_dir| log_dir.open_logs.load(Ordering::Relaxed))
            .map(Arc::clone)
            .ok_or_else(|| missing(open.log))
    }

    /// Called when a log's assigned directory is no longer in `log.dirs`. Checks whether the log may be re-created in
    /// another directory. The new log would be empty and would permanently hide the old log's records. Re-creation is
    /// therefore allowed only if another node leads the partition, so that this replica can fetch the records again.
    fn check_may_recreate(&self, log_dir: Uuid, open: &LogOpen) -> Result<(), StorageError> {
        // Fail while any log directory is offline: its id may have been unreadable, so it could be the assigned one.
        self.log_dirs.iter().try_for_each(|log_dir| log_dir.check_online())?;

        if open.has_remote_leader {
            return Ok(());
        }

        let log = open.log;
        let detail = if log_dir == LOST_DIRECTORY {
            format!("log {log} was withdrawn and is not on this node: it is created once another replica leads")
        } else {
            format!(
                "log {log} is in the log directory with directory.id={log_dir}, which is not in log.dirs: add that \
                 directory to log.dirs if it still exists"
            )
        };
        Err(StorageError { kind: StorageErrorKind::Offline, log_dir: None, detail })
    }

    fn open_in(&self, log_dir: &LogDir, open: &LogOpen, name: &str) -> Result<OpenedLog, StorageError> {
        let path = log_dir.path.join(name);
        let topic = Arc::clone(&open.topic);
        let config = Arc::clone(&open.config);
        let key = (Arc::clone(&open.topic), open.log.partition);
        let renaming = log_dir.renaming.lock();

        let mut exists = log_dir.unopened.lock().contains(name);
        let mut lost_below = None;
        if exists {
            let found = partition_metadata::read(self.disk.as_ref(), &path).context("read", &path)?;
            match found {
                Some(id) if id == open.log.topic_id => {}
                _ if partition_metadata::is_damaged_copy(self.disk.as_ref(), &path, open.log.topic_id) => {
                    let file = path.join(partition_metadata::NAME);
                    let content = partition_metadata::encode(open.log.topic_id);
                    replace_file(self.disk.as_ref(), &file, content.as_bytes()).context("write", &file)?;
                }
                // The directory belongs to a deleted topic with the same name, and must not be served for the new
                // topic.
                Some(id) => {
                    self.rename_to_stray(log_dir, name, id)?;
                    exists = false;
                }
                // There is only one metadata log, so its missing topic id can safely be restored.
                None if open.log == LogId::METADATA => {
                    partition_metadata::write(self.disk.as_ref(), &path, open.log.topic_id)
                        .context("write to", &path)?;
                }
                // A power loss has left the directory without a topic id. It could belong to a deleted topic, so it
                // must not be served. If a recovery point was checkpointed for it, report the flushed data as lost.
                None => {
                    lost_below = log_dir.checkpointed(&key).recovery_point.filter(|reached| *reached > Offset::ZERO);

                    // After a clean shutdown the file is damaged, and this directory may hold the only copy.
                    if lost_below.is_some() && log_dir.clean_shutdown.is_some() && !open.has_remote_leader {
                        return Err(unidentified(&path, open));
                    }

                    self.clear_dir_without_topic_id(log_dir, name)?;
                    exists = false;
                }
            }
        }

        drop(renaming);
        if exists {
            let checkpointed = log_dir.checkpointed(&key);
            let opened = Log::open(&self.shared(log_dir), open.log, topic, path, config, checkpointed)?;
            self.maybe_truncate_cleaner_checkpoint(log_dir, &key, opened.log.offsets().end)?;
            Ok(opened)
        } else {
            let creation = log_dir.case_insensitive_creation.as_ref().map(|creation| creation.lock());
            if creation.is_some() {
                self.check_no_case_collision(&path, &open.topic, open.log.topic_id)?;
            }

            if log_dir.checkpoints.has_stale_entry(name) {
                // Rewrite the checkpoints now, or the new log would inherit the deleted log's offsets after a crash. On
                // a full disk, housekeeping retries the write.
                match self.write_checkpoints(log_dir) {
                    Err(error) if error.kind == StorageErrorKind::Full => {}
                    other => other?,
                }
            }

            // Drop the cleaner checkpoint of a deleted log with the same name.
            self.update_cleaner_checkpoint(log_dir, &key, None)?;

            let created = Log::create(&self.shared(log_dir), open.log, topic, path, config)?;
            Ok(OpenedLog { lost_below, ..created })
        }
    }

    /// Fails if `path` resolves to another topic's directory, whose records a new log would overwrite.
    pub(super) fn check_no_case_collision(&self, path: &Path, topic: &str, id: TopicId) -> Result<(), StorageError> {
        let owner = partition_metadata::read(self.disk.as_ref(), path).context("read", path)?;
        if owner.is_none_or(|owner| owner == id) {
            return Ok(());
        }

        let detail = format!(
            "cannot create {}: the file system ignores case, and another topic's name differs from {topic} only in \
             case. Delete the topic {topic}, and choose a different name",
            path.display()
        );
        Err(StorageError { kind: StorageErrorKind::Offline, log_dir: None, detail })
    }
}

fn unidentified(dir: &Path, open: &LogOpen) -> StorageError {
    let reason = format!(
        "{} is missing or damaged. Unless the topic was re-created while this node was down, write the lines \
         `version: 0` and `topic_id: {}` to that file. Otherwise move the directory out of its log directory",
        partition_metadata::NAME,
        open.log.topic_id
    );
    corrupt("open", dir.display(), &reason)
}

pub(super) fn state_of(log_dir: &LogDir, log: &Log) -> LogState {
    let offsets = log.offsets();
    LogState {
        log_dir: log_dir.id,
        log_start_offset: offsets.start,
        local_log_start_offset: log.local_start(),
        log_end_offset: offsets.end,
        high_watermark: offsets.high_watermark,
        recovery_point: offsets.recovery_point,
        derived: log.derived().clone(),
        created: false,
        truncated_bytes: 0,
        kept_files: Vec::new(),
        needs_examination: log.needs_examination(),
        lost_below: None,
        was_unflushed: false,
    }
}
