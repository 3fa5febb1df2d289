//! What the disks hold, and opening it.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use ottla_protocol::ids::{Offset, PartitionId, Uuid};
use ottla_protocol::log::{FaultKind, Found, FoundLog, LogId, LogOpen, LogState, StorageFault};

use super::LogManager;
use super::folder::LogFolder;
use crate::fault::{OrFault, corrupt, missing};
use crate::files::names::{self, FolderName};
use crate::files::partition_metadata;
use crate::log::{Log, OpenedLog};

impl LogManager {
    /// What the disks hold. Call it once, before any log is opened.
    ///
    /// # Errors
    /// The metadata folder cannot be read.
    pub fn scan(&self) -> Result<Found, StorageFault> {
        self.check_metadata_place()?;
        let mut found = Found {
            quorum_state: self.read_quorum_state()?,
            snapshot: self.newest_snapshot()?,
            has_metadata_checkpoint: self.has_metadata_checkpoint(),
            clean_broker_epoch: self.clean_broker_epoch(),
            ..Found::default()
        };
        for folder in &self.folders {
            if let Err(fault) = self.scan_folder(folder, &mut found.logs) {
                self.blame(folder, fault);
            }
            found.folders.push((folder.id, folder.is_online()));
        }
        self.metadata_folder().check_online()?;
        Ok(found)
    }

    fn has_metadata_checkpoint(&self) -> bool {
        let known = self.metadata_folder().checkpointed(&(Arc::from(names::METADATA_TOPIC), PartitionId::new(0)));
        known.recovery_point.is_some_and(|flushed| flushed > Offset::ZERO)
    }

    /// Another metadata log would be begun, and everything on disk be taken for strays.
    fn check_metadata_place(&self) -> Result<(), StorageFault> {
        let (wanted, name) =
            (self.metadata_folder(), names::partition_folder(names::METADATA_TOPIC, PartitionId::new(0)));
        let holds_it = |folder: &&Arc<LogFolder>| {
            folder.is_online() && !Arc::ptr_eq(folder, wanted) && folder.unopened.lock().contains_key(&name)
        };
        let Some(other) = self.folders.iter().find(holds_it) else { return Ok(()) };
        let (place, wanted) = (other.path.display(), wanted.path.display());
        Err(corrupt(
            "start",
            format!("with the metadata log in {wanted}"),
            &format!("it lies in {place}: set metadata.log.dir={place}, or name that folder first in log.dirs"),
        ))
    }

    fn scan_folder(&self, folder: &LogFolder, logs: &mut Vec<FoundLog>) -> Result<(), StorageFault> {
        if !folder.is_online() {
            return Ok(());
        }
        for entry in self.disk.list(&folder.path).or_fault("list", &folder.path)? {
            let path = folder.path.join(&entry.name);
            match names::parse_folder(&entry.name) {
                FolderName::Deleted if entry.is_folder => self.discard_folder(path, 0),
                FolderName::Stray if entry.is_folder => self.new_strays.lock().push(path),
                FolderName::Partition(topic, partition) if entry.is_folder && topic != names::METADATA_TOPIC => {
                    let id = partition_metadata::read(self.disk.as_ref(), &path).or_fault("read", &path)?;
                    // A folder without an id never had a flushed record: it makes way when a log is opened under its name.
                    if let Some(topic_id) = id {
                        let (topic, log) = (Arc::from(topic), LogId { topic_id, partition });
                        logs.push(FoundLog { log, topic, folder: folder.id });
                    }
                }
                FolderName::Partition(..) | FolderName::Deleted | FolderName::Stray | FolderName::Other => {}
            }
        }
        Ok(())
    }

    /// The broker's epoch that every folder's mark of a clean stop names; `None` if one has none or they differ.
    fn clean_broker_epoch(&self) -> Option<i64> {
        let mut epochs = self.folders.iter().map(|folder| folder.clean.flatten());
        let first = epochs.next()??;
        epochs.all(|epoch| epoch == Some(first)).then_some(first)
    }

    /// Opens a log, with recovery if its folder was not stopped cleanly; creates it if it is not there. Logs may be opened side by side.
    /// A log that is open stays as it is; its state is told.
    ///
    /// # Errors
    /// [`StorageFault`].
    pub fn open(&self, open: &LogOpen) -> Result<LogState, StorageFault> {
        if let Ok((folder, log)) = self.find(open.log) {
            // Opened twice: to create it again would destroy it. Who asks after an append that found the disk full learns where the log
            // ends.
            log.realign();
            return Ok(state_of(&folder, &log));
        }
        let name = names::partition_folder(&open.topic, open.log.partition);
        let folder = self.place(open, &name)?;
        let opened = folder.check_online().and_then(|()| self.open_in(&folder, open, &name));
        let opened = opened.map_err(|fault| self.blame(&folder, fault))?;
        folder.unopened.lock().remove(&name);
        folder.fall_behind();
        let log = Arc::new(opened.log);
        let state = LogState {
            created: opened.created,
            truncated_bytes: opened.truncated_bytes,
            lost_below: opened.lost_below,
            ..state_of(&folder, &log)
        };
        if self.logs.write().insert(open.log, (Arc::clone(&folder), log)).is_none() {
            folder.open_logs.fetch_add(1, Ordering::Relaxed);
        }
        let is_stale = state.lost_below.is_some() || folder.has_stale_checkpoint(&name);
        if is_stale && let Err(fault) = self.write_checkpoints(&folder) {
            let fault = self.blame(&folder, fault);
            // On a full disk it is written later.
            if fault.kind != FaultKind::Full {
                return Err(fault);
            }
        }
        Ok(state)
    }

    /// The folder that holds the log, or the one to create it in: the one asked for, else one where a namesake or a folder without an id
    /// lies, else the one with the fewest logs.
    fn place(&self, open: &LogOpen, name: &str) -> Result<Arc<LogFolder>, StorageFault> {
        if open.log == LogId::METADATA {
            return Ok(Arc::clone(self.metadata_folder()));
        }
        let named: Vec<_> = self.folders.iter().filter(|folder| folder.unopened.lock().contains_key(name)).collect();
        let asked = open.folder.and_then(|id| self.folders.iter().find(|folder| folder.id == id));
        let found = match (named.as_slice(), asked) {
            ([only], None) => Some(*only),
            ([only], Some(asked)) if Arc::ptr_eq(only, asked) => Some(*only),
            _ => {
                // A folder was offline while a topic was deleted and created again: a namesake came back with it.
                let is_its_own = |folder: &&&Arc<LogFolder>| {
                    let found = partition_metadata::read(self.disk.as_ref(), &folder.path.join(name));
                    found.is_ok_and(|id| id == Some(open.log.topic_id))
                };
                named.iter().find(is_its_own).copied().or(asked).or(named.first().copied())
            }
        };
        if let Some(found) = found {
            return Ok(Arc::clone(found));
        }
        if let Some(missing) = open.folder {
            self.check_may_begin_anew(missing, open)?;
        }
        let online = self.folders.iter().filter(|folder| folder.is_online());
        online
            .min_by_key(|folder| folder.open_logs.load(Ordering::Relaxed))
            .map(Arc::clone)
            .ok_or_else(|| missing(open.log))
    }

    /// The log lies in a folder that is not here. An empty one in its stead would hide it for good, unless another node has all of it.
    fn check_may_begin_anew(&self, folder: Uuid, open: &LogOpen) -> Result<(), StorageFault> {
        // It may be one that could not be read.
        self.folders.iter().try_for_each(|folder| folder.check_online())?;
        if open.is_led_elsewhere {
            return Ok(());
        }
        let log = open.log;
        Err(StorageFault {
            kind: FaultKind::Offline,
            folder: None,
            detail: format!(
                "the log {log} lies in the log folder with directory.id={folder}, which is not among log.dirs: add it there if it \
                 still exists"
            ),
        })
    }

    fn open_in(&self, folder: &LogFolder, open: &LogOpen, name: &str) -> Result<OpenedLog, StorageFault> {
        let path = folder.path.join(name);
        let (topic, config) = (Arc::clone(&open.topic), Arc::clone(&open.config));
        let key = (Arc::clone(&open.topic), open.log.partition);
        let renaming = folder.renaming.lock();
        let mut exists = folder.unopened.lock().contains_key(name);
        let mut lost_below = None;
        if exists {
            let found = partition_metadata::read(self.disk.as_ref(), &path).or_fault("read", &path)?;
            match found {
                Some(id) if id == open.log.topic_id => {}
                // The folder of a namesake that is gone: kept aside, never served under the new topic's name.
                Some(id) => {
                    self.rename_aside(folder, name, id)?;
                    exists = false;
                }
                // There is one metadata log: it has no namesake.
                None if open.log == LogId::METADATA => {
                    partition_metadata::write(self.disk.as_ref(), &path, open.log.topic_id)
                        .or_fault("write to", &path)?;
                }
                // After a power loss it may be a namesake's as well as its own. If anything in it was flushed, the id is lost, not late.
                None => {
                    self.clear_nameless(folder, name)?;
                    lost_below = folder.checkpointed(&key).recovery_point.filter(|reached| *reached > Offset::ZERO);
                    exists = false;
                }
            }
        }
        drop(renaming);
        if exists {
            let known = folder.checkpointed(&key);
            let opened = Log::open(&self.shared(folder), open.log, topic, path, config, known)?;
            self.note_cut(folder, &key, opened.log.marks().end)?;
            Ok(opened)
        } else {
            if folder.has_stale_checkpoint(name) {
                // Or a crash would leave the new log with the offsets of its namesake. On a full disk it is written later.
                match self.write_checkpoints(folder) {
                    Err(fault) if fault.kind == FaultKind::Full => {}
                    other => other?,
                }
            }
            // How far a namesake was compacted says nothing of this one.
            self.note_cleaned(folder, &key, None)?;
            let created = Log::create(&self.shared(folder), open.log, topic, path, config)?;
            Ok(OpenedLog { lost_below, ..created })
        }
    }
}

pub(super) fn state_of(folder: &LogFolder, log: &Log) -> LogState {
    let marks = log.marks();
    LogState {
        folder: folder.id,
        log_start_offset: marks.start,
        log_end_offset: marks.end,
        high_watermark: marks.high_watermark,
        recovery_point: marks.recovery_point,
        derived: log.derived().clone(),
        created: false,
        truncated_bytes: 0,
        lost_below: None,
    }
}
