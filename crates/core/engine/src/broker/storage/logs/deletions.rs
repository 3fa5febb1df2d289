//! Orders the deletion of a log before the creation of another log with the same name.
//!
//! A log's directory is named after its topic name and partition, not the topic id. Disk jobs of different logs run in
//! any order. If a re-created topic opened its log too early, the new log would reuse the old directory, and the
//! pending deletion would then remove the new log.
//!
//! A flush may be reported after its log's deletion. A replica that is added again starts no flush until then, so that
//! the report cannot be taken for its own.

use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::ids::LogId;

use crate::interface::event::PartitionName;

/// For each partition name, the log being deleted and the log waiting to be opened.
#[derive(Debug, Default)]
pub(super) struct Deletions {
    by_name: OrdMap<PartitionName, (LogId, Option<LogId>)>,
    names: OrdMap<LogId, PartitionName>,
    /// The deleted logs whose flush has not been reported.
    flushing: OrdSet<LogId>,
}

impl Deletions {
    /// Returns whether `log` must wait for the deletion of a log with the same name. If so, [`end`](Self::end) returns
    /// `log` when that deletion completes.
    pub(super) fn must_wait(&mut self, name: &PartitionName, log: LogId) -> bool {
        let Some((_, next)) = self.by_name.get_mut(name) else { return false };
        *next = Some(log);
        true
    }

    /// Registers a deletion. Returns `false` if `log` was still waiting to be opened. In that case there is nothing to
    /// delete on disk.
    pub(super) fn begin(&mut self, name: &PartitionName, log: LogId) -> bool {
        if let Some((_, next)) = self.by_name.get_mut(name) {
            *next = None;
            return false;
        }

        self.by_name.insert(name.clone(), (log, None));
        self.names.insert(log, name.clone());
        true
    }

    /// Records that `log` is deleted while its flush is in flight.
    pub(super) fn abandon_flush(&mut self, log: LogId) {
        self.flushing.insert(log);
    }

    /// Returns whether the flush of a deleted log with this id has yet to be reported.
    pub(super) fn is_flushing(&self, log: LogId) -> bool {
        self.flushing.contains(&log)
    }

    /// Returns whether the flush that has just been reported belongs to a deleted log.
    pub(super) fn end_flush(&mut self, log: LogId) -> bool {
        self.flushing.remove(&log)
    }

    /// Returns whether the deletion of `log` has been requested and has not completed.
    pub(super) fn is_pending(&self, log: LogId) -> bool {
        self.names.contains_key(&log)
    }

    /// Completes a deletion, successful or not. Returns the log that was waiting for the name.
    pub(super) fn end(&mut self, log: LogId) -> Option<LogId> {
        let name = self.names.remove(&log)?;
        self.by_name.remove(&name)?.1
    }
}
