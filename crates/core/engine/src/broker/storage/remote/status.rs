//! The health and the metrics of remote storage.

use alloc::format;
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_collections::OrdMap;
use ottla_extension::problem::{Awaited, BackupProblem, NodeProblem};
use ottla_protocol::ids::LogId;
use ottla_storage_api::log::{LogRead, StorageError, StorageErrorKind};
use ottla_storage_api::remote::{REMOTE_LOG_METADATA_TOPIC, RemoteJob, RemoteOutcome, RemoteReport, SegmentDeletion};

use super::backups::BackupStatus;
use super::retries::back_off;
use super::{Remote, start, warn};
use crate::config::REMOTE_STORAGE_URL;
use crate::context::{Context, RemoteTimer};
use crate::interface::event::{Cause, EventKind, PartitionName, RemoteChange};
use crate::primitives::backoff::Backoff;
use crate::replica::{Replica, Replicas};

/// A broker's use of remote storage.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct RemoteStatus {
    /// The tiered partitions that the broker leads.
    pub partitions: Vec<TieredPartition>,
    /// Segments that the broker has uploaded.
    pub uploads: RemoteCounters,
    /// Reads and timestamp lookups.
    pub reads: RemoteCounters,
    /// Jobs that have deleted segments.
    pub deletions: RemoteCounters,
    /// Downloads with which a follower has skipped remote records.
    pub restarts: RemoteCounters,
    /// Jobs that have updated the backup.
    pub backups: RemoteCounters,
    /// The backup of the whole cluster, or `None` if this broker backs up nothing.
    pub backup: Option<BackupStatus>,
}

/// The jobs of one kind since the broker has started.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct RemoteCounters {
    /// The jobs that have ended.
    pub jobs: u64,
    /// Those that have failed.
    pub errors: u64,
    /// The size of the batches that uploads or reads, and of the objects that backups, have transferred.
    pub bytes: u64,
}

/// The remote records of one partition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TieredPartition {
    /// The partition.
    pub name: PartitionName,
    /// The number of remote segments.
    pub segments: usize,
    /// Their size.
    pub size_bytes: u64,
    /// The size of the other records.
    pub local_only_bytes: u64,
    /// The number of closed segments that are due to be uploaded.
    pub lag_segments: u32,
    /// Their size.
    pub lag_bytes: u64,
    /// The number of remote segments that are due to be deleted.
    pub expired_segments: usize,
}

/// What can fail for a partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Operation {
    /// Loading or changing the list of its segments.
    Metadata,
    /// Finding a segment for each remote offset.
    Lineage,
    Upload,
    Probe,
    Delete,
    Restart,
    Read,
}

#[derive(Debug, Default)]
pub(super) struct Health {
    /// The counters; the other fields are unused.
    status: RemoteStatus,
    /// The latest error of the store, until a check succeeds.
    store_error: Option<Arc<str>>,
    /// Whether a check has been started since the last error, and whether one is running.
    is_checked: bool,
    is_checking: bool,
    check_backoff: Backoff,
    failures: OrdMap<(LogId, Operation), Arc<str>>,
    /// Each [`Operation::Read`] that has failed.
    failed_reads: OrdMap<LogId, LogRead>,
}

/// Returns whether a job has failed because of the store, and not because of one object or of the local log.
pub(super) fn has_store_failed(result: &Result<RemoteOutcome, StorageError>) -> bool {
    result.as_ref().is_err_and(|error| error.kind == StorageErrorKind::Remote)
}

pub(super) fn report(log: LogId, change: RemoteChange, replicas: &Replicas, cx: &mut Context<'_>) {
    let part = replicas.get(log).map(|replica| replica.name.clone());
    let node = cx.config.node_id;
    cx.events.report(Cause::Storage, || EventKind::Remote { part, node, change });
}

/// Reports an upload, or the deletion of expired segments.
fn report_success(job: &RemoteJob, replicas: &Replicas, cx: &mut Context<'_>) {
    if let RemoteJob::Upload(segment, _) = job {
        let change = RemoteChange::Uploaded { offsets: segment.offsets.clone(), bytes: segment.size_bytes };
        report(segment.log, change, replicas, cx);
    } else if let RemoteJob::Delete(SegmentDeletion { segments, is_topic_deleted: false, .. }) = job {
        let change = RemoteChange::Deleted { segments: u32::try_from(segments.len()).unwrap_or(u32::MAX) };
        report(segments[0].log, change, replicas, cx);
    }
}

/// Returns what a job adds to [`RemoteCounters::bytes`].
fn transferred_bytes(job: &RemoteJob, result: &Result<RemoteOutcome, StorageError>) -> u64 {
    match (job, result) {
        (RemoteJob::Upload(segment, _), Ok(_)) => segment.size_bytes.into(),
        (RemoteJob::Read(..), Ok(RemoteOutcome::Read(slice))) => slice.records.size_bytes() as u64,
        (_, Ok(RemoteOutcome::BackedUp(progress))) => progress.uploaded_bytes,
        _ => 0,
    }
}

impl Health {
    /// Returns whether neither the store nor any operation of a partition is failing.
    pub(super) fn is_working_for(&self, log: LogId) -> bool {
        let first_failure = self.failures.range((log, Operation::Metadata)..).next();
        self.store_error.is_none() && first_failure.is_none_or(|((failed, _), _)| *failed != log)
    }

    pub(super) const fn request_check(&mut self) {
        self.is_checked = false;
    }

    /// Checks the store at start-up, and after any job has failed.
    pub(super) fn check_store(&mut self, cx: &mut Context<'_>) {
        if !self.is_checked && !self.is_checking && !self.check_backoff.is_running(cx.now.mono) {
            self.is_checked = true;
            self.is_checking = true;
            start(RemoteJob::Check { is_read_only: cx.config.remote_storage.is_read_only }, cx);
        }
    }

    /// Records a partition's failure, and logs it unless the operation was already failing.
    pub(super) fn fail(
        &mut self,
        log: LogId,
        operation: Operation,
        reason: &str,
        replicas: &Replicas,
        cx: &mut Context<'_>,
    ) {
        let Some(replica) = replicas.get(log) else { return };

        let reason: Arc<str> = match operation {
            Operation::Metadata | Operation::Lineage | Operation::Read => reason.into(),
            Operation::Upload => format!("cannot upload a segment: {reason}").into(),
            Operation::Probe => format!("cannot delete local segments: {reason}").into(),
            Operation::Delete => format!("cannot delete remote segments: {reason}").into(),
            Operation::Restart => format!("cannot continue after the remote records: {reason}").into(),
        };

        if self.failures.insert((log, operation), Arc::clone(&reason)).is_none() {
            warn(Some(replica.name.clone()), reason, cx);
        }
    }

    pub(super) fn clear(&mut self, log: LogId, operation: Operation) {
        self.failures.remove(&(log, operation));
    }

    /// Forgets the failures that no longer matter to a replica. Repeats its failed read, because only the download may
    /// have been damaged, and no client may ever read those records from this broker again.
    pub(super) fn on_replica_changed(&mut self, replica: &Replica, is_in_sync: bool, cx: &mut Context<'_>) {
        let log = replica.log;
        match self.failed_reads.get(&log) {
            Some(read) if replica.is_remote(read.from) => _ = start(replica.remote_read(*read), cx),
            Some(_) => {
                self.failed_reads.remove(&log);
                self.clear(log, Operation::Read);
            }
            None => {}
        }

        if is_in_sync {
            self.clear(log, Operation::Restart);
        }
    }

    pub(super) fn forget(&mut self, log: LogId) {
        let own = self.failures.range((log, Operation::Metadata)..=(log, Operation::Read));
        for key in Vec::from_iter(own.map(|(key, _)| *key)) {
            self.failures.remove(&key);
        }

        self.failed_reads.remove(&log);
    }

    pub(super) fn on_report(
        &mut self,
        RemoteReport { job, result, .. }: &RemoteReport,
        replicas: &Replicas,
        cx: &mut Context<'_>,
    ) {
        // Whether the store as a whole fails is decided by a check, because a job also fails if the node is busy.
        if has_store_failed(result) {
            self.request_check();
        }

        let RemoteStatus { uploads, reads, deletions, restarts, backups, .. } = &mut self.status;
        let (counters, subject) = match job {
            RemoteJob::Check { .. } => return self.on_checked(result, cx),
            RemoteJob::Probe(_) => return,
            RemoteJob::Upload(segment, _) => (uploads, Some((segment.log, Operation::Upload))),
            RemoteJob::Delete(job) => (deletions, Some((job.segments[0].log, Operation::Delete))),
            RemoteJob::LoadPrefix(segment) => (restarts, Some((segment.log, Operation::Restart))),
            RemoteJob::Read(..) | RemoteJob::FindOffset(..) => (reads, None),
            RemoteJob::BackUp(_) | RemoteJob::FindBackup(_) | RemoteJob::Heartbeat { .. } => (backups, None),
        };

        counters.jobs += 1;
        counters.errors += u64::from(result.is_err());
        counters.bytes += transferred_bytes(job, result);

        if let RemoteJob::Read(read, _) = job {
            self.on_read(read, result, replicas, cx);
        } else if result.is_ok() {
            report_success(job, replicas, cx);
        }

        match (subject, result) {
            (Some((log, operation)), Ok(_)) => self.clear(log, operation),
            // The local log has changed, which the next attempt takes into account.
            (_, Err(StorageError { kind: StorageErrorKind::Missing, .. })) | (None, _) => {}
            (Some((log, operation)), Err(error)) => self.fail(log, operation, &error.detail, replicas, cx),
        }
    }

    /// Remembers a read that has found a damaged segment, until a read of the same offset succeeds.
    fn on_read(
        &mut self,
        read: &LogRead,
        result: &Result<RemoteOutcome, StorageError>,
        replicas: &Replicas,
        cx: &mut Context<'_>,
    ) {
        let LogRead { log, from, .. } = *read;
        match result {
            Ok(RemoteOutcome::Read(slice)) => {
                if self.failed_reads.get(&log).is_some_and(|failed| (from..slice.next_offset).contains(&failed.from)) {
                    self.failed_reads.remove(&log);
                    self.clear(log, Operation::Read);
                }
            }
            Err(error) if error.kind == StorageErrorKind::RemoteCorrupt => {
                // A segment that has expired during the read is not damaged.
                if replicas.get(log).is_some_and(|replica| from >= replica.log_start_offset()) {
                    self.failed_reads.insert(log, *read);
                    self.fail(log, Operation::Read, &format!("cannot read offset {from}: {error}"), replicas, cx);
                }
            }
            Ok(_) | Err(_) => {}
        }
    }

    /// Leftovers belong to no replica, so a failure shows in the metrics and in the check of the store.
    pub(super) fn on_leftovers_deleted(&mut self, result: &Result<RemoteOutcome, StorageError>) {
        if has_store_failed(result) {
            self.request_check();
        }
        self.status.deletions.jobs += 1;
        self.status.deletions.errors += u64::from(result.is_err());
    }

    fn on_checked(&mut self, result: &Result<RemoteOutcome, StorageError>, cx: &mut Context<'_>) {
        self.is_checking = false;
        let was_failing = self.store_error.is_some();
        self.store_error = result.as_ref().err().map(|error| error.detail.as_str().into());

        match &self.store_error {
            Some(reason) if !was_failing => warn(None, Arc::clone(reason), cx),
            Some(_) => {}
            None => self.check_backoff.reset(),
        }

        // Also after a success, or each failed read would cause a check.
        back_off(&mut self.check_backoff, RemoteTimer::Jobs, cx);
    }
}

impl Remote {
    /// Lists the problems that concern no single partition.
    pub(crate) fn problems(&self) -> impl Iterator<Item = NodeProblem> {
        let failing = self.health.store_error.clone().map(NodeProblem::RemoteStorageFailing);
        let problem = if self.lacks_store {
            let reason = format!("backups are on, but this broker has no store; set {REMOTE_STORAGE_URL}").into();
            Some(BackupProblem { reason, awaited: None })
        } else {
            self.backups.health.problem()
        };

        let overdue = problem.map(NodeProblem::BackupOverdue);
        let undo = self.backups.health.undo_problem().map(NodeProblem::DeletedTopicIncomplete);
        [failing, overdue, undo, self.is_read_only.then_some(NodeProblem::RemoteStorageReadOnly)].into_iter().flatten()
    }

    /// Lists the partitions for which something fails, with the reason and what they wait for.
    pub(crate) fn failures(&self) -> impl Iterator<Item = (LogId, &str, Option<Awaited>)> {
        self.health.failures.iter().map(|((log, operation), reason)| {
            let awaits_topic = *operation == Operation::Metadata;
            (*log, &**reason, awaits_topic.then(|| Awaited::Writes(REMOTE_LOG_METADATA_TOPIC.into())))
        })
    }

    pub(crate) fn status(&self, replicas: &Replicas) -> RemoteStatus {
        let partitions = self.tasks.iter().filter(|(_, task)| task.is_led).filter_map(|(log, task)| {
            Some(TieredPartition {
                name: replicas.get(*log)?.name.clone(),
                segments: task.segments,
                size_bytes: task.size_bytes,
                local_only_bytes: task.backlog.size_bytes,
                lag_segments: task.backlog.due_segments,
                lag_bytes: task.backlog.due_bytes,
                expired_segments: task.expired_segments,
            })
        });

        RemoteStatus {
            partitions: partitions.collect(),
            backup: self.backups.health.status(),
            ..self.health.status.clone()
        }
    }
}
