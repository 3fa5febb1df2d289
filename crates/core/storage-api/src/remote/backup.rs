//! The jobs that keep a cluster's backup up to date, and their results. ADR 0026 defines the terms.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use ottla_extension::remote::Remnant;
use ottla_protocol::ids::{LeaderEpoch, LogId, NodeId, Offset, Timestamp, Uuid};

use super::{DeletedLogBackup, HistoryId, LastTransaction, Lineage, RestorableTopic};
use crate::log::StorageError;

/// The longest time between two heartbeats of a cluster that has a backup.
pub const MAX_HEARTBEAT_INTERVAL_MS: i64 = 10_000;

/// One step of a round. A broker runs one such job at a time.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BackupJob {
    /// The cluster's history.
    pub history: HistoryId,
    /// An id that the history has issued for this job. It names the job's objects.
    pub id: Uuid,
    /// When the job starts.
    pub now: BackupTime,
    /// What to do.
    pub step: BackupStep,
}

/// A time on both clocks of a backup.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct BackupTime {
    /// The catalog clock, in ms.
    pub clock_ms: i64,
    /// The wall clock, which orders nothing.
    pub wall: Timestamp,
}

/// The work of a [`BackupJob`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum BackupStep {
    /// Read the new entries of the catalog, or create it.
    Read {
        /// Whether to also look for objects that have disappeared.
        audits: bool,
    },
    /// Upload some of what the backup lacks, and append an entry.
    Copy {
        /// What the backup should have.
        round: Arc<BackupRound>,
        /// The size of the batches after which the job reads no more.
        max_bytes: u64,
    },
    /// Delete some of the objects that have expired.
    Sweep,
}

/// The state of a broker at the start of a round.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct BackupRound {
    /// The last entry that the broker had read before it looked at its partitions.
    pub entry: u64,
    /// A time before it looked at them.
    pub started: BackupTime,
    /// The requests that it knew of then.
    pub requests: BackupRequests,
    /// Whether it must not follow the purge yet, because it has logs to compact or remote segments to release.
    pub delays_purge: bool,
    /// The partitions that it leads.
    pub logs: Vec<LogBackup>,
    /// `ottla.backup.retention.ms`.
    pub retention_ms: i64,
    /// The end offset of its metadata after it looked at the partitions.
    pub metadata_end: Offset,
    /// That metadata, unless the catalog's is as recent.
    pub metadata: Option<MetadataBackup>,
    /// The partitions that were deleted before `metadata_end` and have not been released, sorted by log id.
    pub deleted: Vec<DeletedLogBackup>,
    /// The results that have not been released, each with the `entry` of the first round that has had it.
    pub transactions: Vec<(LastTransaction, u64)>,
}

/// The counters with which an operator requests work.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct BackupRequests {
    /// `ottla.backup.request`.
    pub backup: i64,
    /// `ottla.backup.purge.request`.
    pub purge: i64,
}

/// The state of a partition's leader.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LogBackup {
    /// The log.
    pub log: LogId,
    /// The leader epoch.
    pub leader_epoch: LeaderEpoch,
    /// From the log start offset to the high watermark.
    pub offsets: Range<Offset>,
    /// Whether the high watermark covers all that earlier leaders have committed.
    pub is_high_watermark_current: bool,
    /// Whether `cleanup.policy` includes `compact`.
    pub is_compacted: bool,
    /// The remote segments, if the log is tiered.
    pub lineage: Option<Lineage>,
    /// The records below this offset are in those segments, and need no other copy.
    pub uploaded_end: Offset,
}

/// The cluster's metadata.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MetadataBackup {
    /// The end offset of the snapshot.
    pub end_offset: Offset,
    /// The snapshot (KIP-630). Equal metadata gives equal bytes.
    pub snapshot: Bytes,
    /// The partitions that need a backup, with their topic names and leader epochs.
    pub partitions: Vec<(LogId, Arc<str>, LeaderEpoch)>,
    /// The unfenced brokers.
    pub brokers: Vec<NodeId>,
    /// The first producer id that has not been allocated.
    pub next_producer_id: i64,
    /// The broker's own settings that a restored cluster needs, such as its default retention.
    pub defaults: BTreeMap<String, String>,
}

/// The result of a [`BackupJob`].
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct BackupProgress {
    /// The state of the catalog.
    pub summary: BackupSummary,
    /// Whether the step needs another job.
    pub has_more: bool,
    /// The size of the objects that the broker has sent since its last successful job.
    pub uploaded_bytes: u64,
    /// The errors of the logs that were left out.
    pub errors: Vec<StorageError>,
    /// The logs that have lost committed records, each with the last restore point that has them.
    pub truncated: Vec<(LogId, u64)>,
    /// Describes a remote segment that the backup needs, but that has disappeared.
    pub missing: Option<String>,
    /// The round's deleted partitions of which the backup needs nothing more from this broker.
    pub released_logs: Vec<LogId>,
    /// Likewise for the round's transactions.
    pub released_transactions: Vec<LastTransaction>,
}

/// The state of a whole cluster's backup.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct BackupSummary {
    /// The number of the latest entry.
    pub entry: u64,
    /// Its time.
    pub latest: BackupTime,
    /// The earliest time that can be restored, rounded up to a second.
    pub oldest_at: Option<Timestamp>,
    /// A restore returns all records, offsets and metadata from before this time.
    pub complete: Option<BackupTime>,
    /// The latest requests that have been fulfilled.
    pub completed: BackupRequests,
    /// What that purge has left in the store. `None` if it has not looked for that.
    pub purge_remains: Option<Arc<[Remnant]>>,
    /// The end offset of the metadata in the backup.
    pub metadata_end: Option<Offset>,
    /// The size of the objects, without remote segments.
    pub size_bytes: u64,
    /// What holds `complete` back.
    pub laggard: Option<Laggard>,
    /// The deleted topics that can be restored, sorted by id.
    pub deleted_topics: Vec<RestorableTopic>,
    /// Whether the records of a deleted topic, or the last offsets of its groups, have yet to be uploaded.
    pub has_open_deletion: bool,
}

/// The part of a cluster whose backup is the oldest.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Laggard {
    /// A broker, with all of its partitions.
    Broker(NodeId),
    /// One partition.
    Partition(LogId),
}
