//! The jobs that use remote storage, and their results.

use std::sync::Arc;

use ottla_protocol::ids::Uuid;

use super::{BackupJob, BackupProgress, HistoryId, Lineage, RemoteSegment};
use crate::log::{LogPrefix, LogRead, LogSearch, ReadSlice, StorageError, Ticket, TimestampAndOffset};

/// An operation on remote storage. Jobs run concurrently, and each one ends, because every request has a deadline.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RemoteJob {
    /// Check that objects can be listed, and unless `is_read_only`, that they can be written, read and deleted.
    Check {
        /// Whether the check must not modify the bucket.
        is_read_only: bool,
    },
    /// Verify these records in the local log, and upload them. The second field is an earlier segment, if the log has
    /// one. The job then fails if the store has no segment of the partition, because it is probably the wrong store.
    Upload(Arc<RemoteSegment>, Option<Arc<RemoteSegment>>),
    /// Check that the store has these segments of one partition, of which there is at least one.
    Probe(Vec<Arc<RemoteSegment>>),
    /// Delete segments, or leave that to the backups that hold them.
    Delete(SegmentDeletion),
    /// Read batches into memory. The outcome is [`RemoteOutcome::Read`].
    Read(LogRead, Lineage),
    /// Look up an offset by timestamp in both tiers. The outcome is [`RemoteOutcome::Offset`].
    FindOffset(LogSearch, Lineage),
    /// Download the state of a log at the end of this segment. The outcome is [`RemoteOutcome::Prefix`].
    LoadPrefix(Arc<RemoteSegment>),
    /// Continue the backup. The outcome is [`RemoteOutcome::BackedUp`].
    BackUp(BackupJob),
    /// Look for a backup of this history. The outcome is [`RemoteOutcome::HasBackup`].
    FindBackup(HistoryId),
    /// Show that the cluster of a backup is running.
    Heartbeat {
        /// Differs each time.
        id: Uuid,
        /// The time until the next heartbeat.
        interval_ms: i64,
    },
}

/// Segments that the cluster no longer needs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SegmentDeletion {
    /// The segments. Not empty.
    pub segments: Vec<Arc<RemoteSegment>>,
    /// Whether they are the last ones of a deleted partition, so that the history's unlisted segments go too.
    pub is_topic_deleted: bool,
    /// The cluster's history.
    pub history: HistoryId,
    /// Whether backups are turned on.
    pub has_backups: bool,
}

/// A [`RemoteJob`] that has ended.
#[derive(Debug, Clone)]
pub struct RemoteReport {
    /// The ticket with which the job was issued.
    pub ticket: Ticket,
    /// The job.
    pub job: RemoteJob,
    /// Its result.
    pub result: Result<RemoteOutcome, StorageError>,
}

/// The result of a successful [`RemoteJob`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RemoteOutcome {
    /// The job has no other result.
    Done,
    /// At least one batch.
    Read(ReadSlice),
    /// The record that the search has found, if any.
    Offset(Option<TimestampAndOffset>),
    /// The state of the log after the segment.
    Prefix(LogPrefix),
    /// The state of the backup.
    BackedUp(Box<BackupProgress>),
    /// Whether the backup exists.
    HasBackup(bool),
}
