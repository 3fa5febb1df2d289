//! Implements the injected bug in which a re-created topic inherits its predecessor's log.

use std::sync::Arc;

use ottla_collections::OrdMap;
use ottla_protocol::ids::{LogId, PartitionId};
use ottla_storage_api::log::{DiskJob, DiskReport, LogOpen, LogSearch};

/// Redirects the jobs of one log to another. Without the bug it stays empty and nothing is redirected.
#[derive(Debug, Default)]
pub(super) struct LogAliases {
    first: OrdMap<(Arc<str>, PartitionId), LogId>,
    aliases: OrdMap<LogId, LogId>,
}

impl LogAliases {
    /// Registers an opened log as an alias of the first log with the same topic name and partition.
    pub(super) fn on_open(&mut self, open: &LogOpen) {
        let first = *self.first.entry((Arc::clone(&open.topic), open.log.partition)).or_insert(open.log);
        if first != open.log {
            self.aliases.insert(open.log, first);
        }
    }

    /// Returns the log on which the jobs of `log` are executed.
    pub(super) fn resolve(&self, log: LogId) -> LogId {
        self.aliases.get(&log).copied().unwrap_or(log)
    }

    /// Redirects a job to the inherited log, if any. Returns the original log id, or `None` for a `Read` and for the
    /// kinds of job that are never redirected.
    pub(super) fn redirect(&self, job: &mut DiskJob) -> Option<LogId> {
        let log = match job {
            DiskJob::Open(open) => &mut open.log,
            DiskJob::Append(write) => &mut write.log,
            DiskJob::Repair(repair) => &mut repair.log,
            DiskJob::Move(job) => &mut job.log,
            DiskJob::Clean(clean) => &mut clean.log,
            DiskJob::Restart(restart) => &mut restart.log,
            DiskJob::Flush(log, _)
            | DiskJob::LoadRecords { log, .. }
            | DiskJob::FindOffset(_, LogSearch { log, .. })
            | DiskJob::AdvanceLogStart(log, ..)
            | DiskJob::Truncate(log, _)
            | DiskJob::TruncateFully(log, _)
            | DiskJob::UpdateHighWatermark(log, _)
            | DiskJob::Configure(log, _)
            | DiskJob::Roll(log)
            | DiskJob::ApplyRetention { log, .. } => log,
            DiskJob::Read(_, reads, _) | DiskJob::Load(_, reads, _) => {
                reads.iter_mut().for_each(|read| read.log = self.resolve(read.log));
                return None;
            }
            DiskJob::Delete(_)
            | DiskJob::KeepDeleted(_)
            | DiskJob::MarkStray(_)
            | DiskJob::InspectStray(_)
            | DiskJob::DeleteStray(..)
            | DiskJob::Scrub(_)
            | DiskJob::FindUpload(..)
            | DiskJob::Forecast(..)
            | DiskJob::DescribeLogDirs(_)
            | DiskJob::WriteQuorumState(_)
            | DiskJob::WriteSnapshot { .. }
            | DiskJob::ReadSnapshot { .. }
            | DiskJob::VerifyMetadata { .. }
            | DiskJob::RebuildMetadataLog(_)
            | DiskJob::SetAsideQuorumState
            | DiskJob::TrimMetadata(_) => return None,
        };
        Some(std::mem::replace(log, self.resolve(*log)))
    }

    /// Restores the original log id in a report.
    pub(super) fn restore(report: &mut DiskReport, original: LogId) {
        match report {
            DiskReport::Opened(log, _)
            | DiskReport::Appended(log, _)
            | DiskReport::Flushed(log, _)
            | DiskReport::RecordsLoaded(log, _)
            | DiskReport::LogStartAdvanced(log, _)
            | DiskReport::RetentionApplied(log, _)
            | DiskReport::Cleaned(log, _)
            | DiskReport::Repaired(log, _)
            | DiskReport::Moved(log, _)
            | DiskReport::Deleted(log, _) => *log = original,
            DiskReport::Read(..)
            | DiskReport::OffsetFound(..)
            | DiskReport::Forecast(..)
            | DiskReport::UploadFound(..)
            | DiskReport::Scrubbed(_)
            | DiskReport::StrayMarked
            | DiskReport::StrayInspected(_)
            | DiskReport::LogDirsDescribed(..)
            | DiskReport::QuorumStateWritten(_)
            | DiskReport::SnapshotWritten(..)
            | DiskReport::SnapshotRead(_)
            | DiskReport::MetadataVerified(_)
            | DiskReport::MetadataLogRebuilt(_)
            | DiskReport::LogDirFailed(_) => {}
        }
    }
}
