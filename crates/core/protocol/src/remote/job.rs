//! The jobs that use remote storage, and their results.

use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;

use super::{Lineage, RemoteSegment};
use crate::ids::{LeaderEpoch, NodeId, Offset, Timestamp, TopicId};
use crate::log::{LogId, LogPrefix, LogRead, OffsetQuery, ReadSlice, StorageError, Ticket, TimestampAndOffset};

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
    /// Delete the objects of these segments.
    Delete(Vec<Arc<RemoteSegment>>),
    /// Delete all segments of a partition of the deleted topic with this name.
    DeletePartition(LogId, Arc<str>),
    /// Read batches into memory. The outcome is [`RemoteOutcome::Read`].
    Read(LogRead, Lineage),
    /// Look up an offset by timestamp in both tiers. The outcome is [`RemoteOutcome::Offset`].
    FindOffset {
        /// The log to search.
        log: LogId,
        /// The search criterion.
        query: OffsetQuery,
        /// The exclusive upper bound of the search.
        upper: Offset,
        /// The log's remote segments.
        lineage: Lineage,
    },
    /// Download the state of a log at the end of this segment. The outcome is [`RemoteOutcome::Prefix`].
    LoadPrefix(Arc<RemoteSegment>),
    /// Bring the backup of a partition up to its high watermark. The outcome is [`RemoteOutcome::BackedUp`].
    BackUpLog(LogBackup),
    /// Replace the backup of the cluster's metadata, and delete the backups of deleted topics.
    BackUpMetadata(MetadataBackup),
    /// Record that the backups of all partitions that this broker leads were complete. Fails with
    /// [`RemoteCorrupt`](crate::log::StorageErrorKind::RemoteCorrupt) if the cluster's backup has disappeared.
    MarkBackedUp(BackupMark),
}

/// What one broker has backed up.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BackupMark {
    /// The broker.
    pub broker: NodeId,
    /// The backup has all records that this broker has committed before this time, in the partitions that it leads.
    pub at: Timestamp,
    /// The logs that the broker has backed up, including those that it no longer leads.
    pub logs: Vec<LogMark>,
    /// Whether the broker has written a mark before.
    pub has_predecessor: bool,
}

/// A leader's confirmation that the backup of a partition, or of the metadata, was complete.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LogMark {
    /// The log.
    pub log: LogId,
    /// The leader's epoch; 0 for the metadata.
    pub leader_epoch: LeaderEpoch,
    /// The backup has all records that any leader up to that epoch has committed before this time.
    pub at: Timestamp,
    /// The offset after those records, so that a restore notices a backup that is lost or outdated.
    pub end_offset: Offset,
}

/// A request to back up a partition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LogBackup {
    /// The log, which this broker leads.
    pub log: LogId,
    /// The leader epoch.
    pub leader_epoch: LeaderEpoch,
    /// A number that increases with each job in one leader epoch.
    pub sequence: u64,
    /// An end offset of the metadata log at which the topic existed.
    pub metadata_offset: Offset,
    /// The records below this offset are in remote segments, and need no other copy.
    pub uploaded_end: Offset,
    /// The current wall-clock time.
    pub now: Timestamp,
}

/// A request to back up the cluster's metadata.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MetadataBackup {
    /// The end offset of the snapshot.
    pub end_offset: Offset,
    /// The snapshot (KIP-630).
    pub snapshot: Bytes,
    /// The topics in the snapshot, sorted.
    pub topics: Vec<TopicId>,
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
    /// The backup holds these offsets.
    BackedUp(Range<Offset>),
}
