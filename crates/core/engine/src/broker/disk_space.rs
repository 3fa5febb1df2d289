//! Tracks which log directories are full. Emits one event when a directory fills up and one when it becomes writable
//! again, however many appends fail in between.

use alloc::collections::BTreeMap;

use ottla_protocol::ids::Uuid;
use ottla_protocol::log::{DiskReport, LogId, StorageError, StorageErrorKind};

use super::Broker;
use crate::context::Context;
use crate::event::{Cause, EventKind};
use crate::replica::DiskFull;

/// The full log directories, each with the size in bytes of its largest failed write since the last retention check.
/// Only a successful append of at least that size marks the directory as writable again. A smaller append can fit even
/// if no space was freed.
#[derive(Debug, Default)]
pub(super) struct FullLogDirs(BTreeMap<Uuid, u64>);

impl FullLogDirs {
    pub(super) fn ids(&self) -> impl Iterator<Item = Uuid> {
        self.0.keys().copied()
    }

    /// Makes the next successful append, of any size, mark its directory as writable again. Otherwise, a directory
    /// could stay marked as full after retention has freed space, because the large append that failed may never be
    /// retried.
    pub(super) fn reset_needed_bytes(&mut self) {
        self.0.values_mut().for_each(|needed_bytes| *needed_bytes = 0);
    }
}

impl Broker {
    /// Handles a write that failed because the disk is full.
    pub(super) fn on_disk_full(&mut self, error: &StorageError, failed: DiskFull, cx: &mut Context<'_>) {
        let Some(log_dir) = error.log_dir else { return };
        if let Some(needed_bytes) = self.full_log_dirs.0.get_mut(&log_dir) {
            *needed_bytes = failed.size_bytes.max(*needed_bytes);
            return;
        }
        self.full_log_dirs.0.insert(log_dir, failed.size_bytes);
        let node = self.node;
        cx.events.report(failed.cause, || EventKind::LogDirFull {
            node,
            directory_id: log_dir,
            reason: error.detail.clone(),
        });
    }

    /// Handles a successful append of `size_bytes` to a replica's log.
    pub(super) fn on_log_written(&mut self, log: LogId, size_bytes: u64, cx: &mut Context<'_>) {
        if self.full_log_dirs.0.is_empty() {
            return;
        }
        if let Some(replica) = self.replicas.get(log) {
            let cause = Cause::Event(replica.last_append_event());
            self.on_log_dir_written(replica.log_dir(), size_bytes, cause, cx);
        }
    }

    fn on_log_dir_written(&mut self, log_dir: Option<Uuid>, size_bytes: u64, cause: Cause, cx: &mut Context<'_>) {
        let Some(log_dir) = log_dir else { return };
        if self.full_log_dirs.0.get(&log_dir).is_none_or(|needed_bytes| size_bytes < *needed_bytes) {
            return;
        }
        self.full_log_dirs.0.remove(&log_dir);
        let node = self.node;
        cx.events.report(cause, || EventKind::LogDirWritable { node, directory_id: log_dir });
    }

    /// Marks the metadata log's directory as full or as writable again, based on a disk report for that log.
    #[expect(clippy::wildcard_enum_match_arm, reason = "only writes affect the disk-full state")]
    pub(crate) fn on_metadata_log_report(&mut self, report: &DiskReport, log_dir: Option<Uuid>, cx: &mut Context<'_>) {
        match report {
            DiskReport::Appended(_, Ok(report)) if !self.full_log_dirs.0.is_empty() => {
                self.on_log_dir_written(log_dir, report.size_bytes, Cause::Node, cx);
            }
            DiskReport::Appended(_, Err(error)) if error.kind == StorageErrorKind::Full => {
                self.on_disk_full(error, DiskFull { size_bytes: 0, cause: Cause::Storage }, cx);
            }
            DiskReport::SnapshotWritten(_, Err(error)) if error.kind == StorageErrorKind::Full => {
                self.on_storage_error(error, cx)
            }
            _ => {}
        }
    }
}
