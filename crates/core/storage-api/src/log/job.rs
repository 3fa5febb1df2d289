//! The parameters and results of disk jobs.

use std::fmt;
use std::sync::Arc;

use bytes::Bytes;
use ottla_extension::omissions::Omissions;
use ottla_protocol::ids::{LeaderEpoch, LogId, Offset, ProducerId, Timestamp, Uuid};
use ottla_protocol::records::{BatchSummary, BatchView, Records};

use super::{DerivedState, LogConfig};

/// The directory id that marks a replica as unusable on its broker (KIP-858). Such a replica is never elected.
pub const LOST_DIRECTORY: Uuid = Uuid::from_u128(2);

/// A request to open a log, creating it if it does not exist.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LogOpen {
    /// The log to open.
    pub log: LogId,
    /// The topic name. The partition directory is named `<topic>-<partition>`.
    pub topic: Arc<str>,
    /// The initial configuration.
    pub config: Arc<LogConfig>,
    /// The `directory.id` of the log directory to create the log in. If `None`, the storage picks the one with the
    /// fewest logs.
    pub log_dir: Option<Uuid>,
    /// Whether another node leads the partition, so that the records can be fetched from that node. If this is set and
    /// `log_dir` no longer belongs to this node, an empty log is created in another log directory.
    pub has_remote_leader: bool,
}

/// The state of an opened log.
#[derive(Debug, Clone)]
pub struct LogState {
    /// The `directory.id` of the log directory that contains the log.
    pub log_dir: Uuid,
    /// The first offset a client may read.
    pub log_start_offset: Offset,
    /// The first offset on this disk. It is above `log_start_offset` only if the log is tiered.
    pub local_log_start_offset: Offset,
    /// The offset of the next record to be appended.
    pub log_end_offset: Offset,
    /// The last checkpointed high watermark, inside `[log_start_offset, log_end_offset]`.
    pub high_watermark: Offset,
    /// All records below this offset are known to be flushed.
    pub recovery_point: Offset,
    /// A live view of the log's producer state and leader epochs. When the storage reports this state, the view covers
    /// the log up to `log_end_offset`. Later changes to the log update the view too.
    pub derived: DerivedState,
    /// Whether the log was newly created.
    pub created: bool,
    /// The number of bytes that recovery truncated from a torn tail. Zero after a clean shutdown.
    pub truncated_bytes: u64,
    /// The files in which recovery has kept truncated bytes, because they were more than a torn tail.
    pub kept_files: Vec<String>,
    /// Whether the job has met damage that a [`LogScrub`](super::LogScrub) has to examine.
    pub needs_examination: bool,
    /// Set if flushed records were lost. The value is the checkpointed recovery point, and the records between the log
    /// end offset and that point are missing. The device may have acknowledged flushes without performing them, or
    /// files may have been deleted by hand.
    pub lost_below: Option<Offset>,
    /// Whether the latest records were committed without a flush, whatever the log's config says now.
    pub was_unflushed: bool,
}

/// A batch to append, with the leader-assigned header fields that the CRC does not cover.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PendingBatch {
    /// The validated batch. Its base offset and leader epoch are overwritten with the fields below.
    pub bytes: Bytes,
    /// The batch's summary.
    pub summary: BatchSummary,
    /// The offset of its first record.
    pub base_offset: Offset,
    /// The partition leader epoch to store in the header.
    pub leader_epoch: LeaderEpoch,
}

impl PendingBatch {
    /// Prepares a batch that needs no validation. Returns `None` if its header is malformed.
    #[must_use]
    pub fn parse(bytes: Bytes, base_offset: Offset, leader_epoch: LeaderEpoch) -> Option<Self> {
        let summary = BatchView::parse(&bytes).and_then(|batch| batch.to_summary()).ok()?;
        Some(Self { bytes, summary, base_offset, leader_epoch })
    }
}

/// A request to append batches to a log, in order and atomically.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LogWrite {
    /// The log to append to.
    pub log: LogId,
    /// The batches. The first starts at the log end offset, or at a higher offset if compaction on the leader has left
    /// a gap.
    pub batches: Vec<PendingBatch>,
    /// The current wall-clock time, for time-based segment rolling.
    pub now: Timestamp,
    /// The omissions of the replica that the batches are copied from.
    pub source: Omissions,
    /// A time by which the batches had arrived in the cluster. It is `now` unless they are copied from another replica.
    pub arrived_at: Timestamp,
}

impl LogWrite {
    /// Returns an append of batches that are not copied from another replica of a compacted log.
    #[must_use]
    pub fn new(log: LogId, batches: Vec<PendingBatch>, now: Timestamp) -> Self {
        Self { log, batches, now, source: Omissions::default(), arrived_at: now }
    }
}

/// A completed append. The batches are written but not necessarily flushed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct AppendReport {
    /// The first offset appended.
    pub base_offset: Offset,
    /// The log end offset after the append.
    pub log_end_offset: Offset,
    /// Bytes appended.
    pub size_bytes: u64,
    /// The base offset of the active segment after the append.
    pub segment_base: Offset,
    /// Whether the append rolled a new segment.
    pub rolled: bool,
}

/// A completed flush.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FlushReport {
    /// All records below this offset are durable.
    pub up_to: Offset,
}

/// A request to read whole batches from a log. The result refers to file ranges instead of copying them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LogRead {
    /// The log to read.
    pub log: LogId,
    /// The read starts with the batch that contains this offset, or with the next batch if compaction left a gap there.
    pub from: Offset,
    /// The exclusive upper bound. Batches at or above it are not returned.
    pub upper: Offset,
    /// The maximum number of bytes to return.
    pub max_bytes: u32,
    /// Return the first batch even if it is larger than `max_bytes`.
    pub at_least_one: bool,
    /// Also list the aborted transactions that overlap the range (KIP-98).
    pub with_aborted: bool,
    /// Whether the batches are verified before they are returned, which costs a copy.
    pub verification: Verification,
}

/// Whether a read verifies its batches (ADR 0019).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Verification {
    /// It verifies all of them.
    Required,
    /// Like [`Self::Required`], but it returns the copy that it has verified, while the node has memory for such copies.
    /// This saves a second read for a connection that must encrypt the batches.
    InMemory,
    /// It verifies those that no other such read has verified [recently](Self::RECENT_MS).
    Shared {
        /// When the read was issued, in µs on the node's monotonic clock.
        now_us: u64,
    },
    /// It verifies none, because they were appended [recently](Self::RECENT_MS).
    Skipped,
}

impl Verification {
    /// For how long batches that were appended or verified are assumed to stay in the page cache, in ms.
    pub const RECENT_MS: u32 = 1000;
}

/// The result of a read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReadSlice {
    /// The batches.
    pub records: Records,
    /// The offset after the last batch returned, or `from` if no batch is returned.
    pub next_offset: Offset,
    /// The timestamp of the batch at which the read starts (see `BatchHeader::first_timestamp`), even if that batch was
    /// too large to return. `None` if there is no such batch below `upper`, or if it has no timestamp.
    pub first_timestamp: Option<Timestamp>,
    /// The overlapping aborted transactions, in marker order. Empty unless `with_aborted` was set.
    pub aborted: Vec<AbortedTransaction>,
    /// Whether the batches follow some that a read with [`Verification::Shared`] has verified recently. The reader is
    /// then likely to ask for the next ones soon.
    pub is_sequential: bool,
    /// The log's omissions when it had these batches. `None` if it is not compacted, and never was.
    pub omissions: Option<Omissions>,
    /// Whether the read has met a transaction index that a [`LogScrub`](super::LogScrub) has to rebuild.
    pub needs_examination: bool,
    /// A time by which the batches had arrived, if that is known.
    pub arrived_at: Option<Timestamp>,
}

impl ReadSlice {
    /// Returns a slice without aborted transactions, for a read that is not known to be sequential.
    #[must_use]
    pub const fn new(records: Records, next_offset: Offset, first_timestamp: Option<Timestamp>) -> Self {
        Self {
            records,
            next_offset,
            first_timestamp,
            aborted: Vec::new(),
            is_sequential: false,
            omissions: None,
            needs_examination: false,
            arrived_at: None,
        }
    }
}

/// An aborted transaction, as listed in a Fetch response.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct AbortedTransaction {
    /// The producer that wrote the transaction.
    pub producer_id: ProducerId,
    /// The transaction's first offset in this partition.
    pub first_offset: Offset,
}

/// An offset lookup by timestamp.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LogSearch {
    /// The log to search.
    pub log: LogId,
    /// The search criterion.
    pub query: OffsetQuery,
    /// The exclusive upper bound of the result.
    pub upper: Offset,
    /// Whether the result may lie beyond a damaged range. The timestamps in such a range are unknown, so this is right
    /// only if no repair can bring its records back.
    pub skips_damage: bool,
}

/// The criterion of a [`LogSearch`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OffsetQuery {
    /// The first record whose timestamp is at or after this one.
    AtOrAfter(Timestamp),
    /// The first record with the largest timestamp (KIP-734).
    MaxTimestamp,
}

/// The record found by an offset lookup.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TimestampAndOffset {
    /// The record's offset.
    pub offset: Offset,
    /// The record's timestamp.
    pub timestamp: Timestamp,
    /// The leader epoch of the record's batch.
    pub leader_epoch: LeaderEpoch,
}

/// How far one retention job may move the bounds of a log (ADR 0030).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct RetentionLimits {
    /// `retention.ms` and `retention.bytes` apply only to the records below this offset.
    pub log_start_offset: Offset,
    /// `local.retention.*` applies only to the records below this offset, which are in remote storage.
    pub local_log_start_offset: Offset,
}

/// The result of a retention job.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct RetentionReport {
    /// One entry per pass that deleted records.
    pub passes: Vec<RemovedSegments>,
    /// Whether expired records stay because of [`RetentionLimits::log_start_offset`].
    pub is_limited: bool,
}

/// The reason segments were deleted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum RemovalReason {
    /// `retention.ms` or `local.retention.ms`.
    Time,
    /// `retention.bytes` or `local.retention.bytes`.
    Size,
    /// The segments are below the log start offset (DeleteRecords, KIP-107).
    LogStart,
}

/// Segments that retention deleted from the start of a log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RemovedSegments {
    /// The reason for the deletion.
    pub reason: RemovalReason,
    /// The number of segments deleted.
    pub segments: u32,
    /// Their total size.
    pub size_bytes: u64,
    /// The log start offset after the deletion.
    pub log_start_offset: Offset,
    /// The first offset on this disk after the deletion.
    pub local_log_start_offset: Offset,
}

/// A request to compact a log if it is due for compaction (KIP-58).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LogClean {
    /// The log to compact.
    pub log: LogId,
    /// The current wall-clock time.
    pub now: Timestamp,
    /// The memory limit for the keys that one round of compaction collects. The round stops collecting keys when it
    /// reaches the limit, and may exceed the limit by the keys of one batch.
    pub dedupe_buffer_bytes: u64,
    /// The round pauses once this job has read and written more than this many bytes of batches. The next job for the
    /// log resumes the round.
    pub max_io_bytes: u64,
    /// Tombstones and markers at or above this offset stay even if they have expired, because a follower needs them.
    pub retained_from: Option<Offset>,
    /// A purge of the backup waits for the tombstones below this offset, so any of them makes a round due.
    pub purges_below: Option<Offset>,
}

/// Statistics for one round of compaction.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct CleanerStats {
    /// The number of input segments.
    pub segments_before: u32,
    /// The number of output segments.
    pub segments_after: u32,
    /// The total size of the input batches.
    pub size_bytes_before: u64,
    /// The total size of the output batches.
    pub size_bytes_after: u64,
    /// Records at or above this offset are unchanged. The next round builds its offset map from here.
    pub first_dirty_offset: Offset,
}

/// The result of a [`LogClean`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct CleanReport {
    /// `None` if the log was not due for compaction, or if the round is paused.
    pub cleaned: Option<CleanerStats>,
    /// How long after [`LogClean::now`] to check the log again, even if no segment has rolled by then. If `None`, there
    /// is no need to check before the next roll. This is a delay, because the wall clock may change while the job runs.
    pub next_check_in_ms: Option<i64>,
    /// Whether the round has exhausted [`LogClean::max_io_bytes`] and needs another job.
    pub is_paused: bool,
    /// [`LogClean::purges_below`], if every tombstone below it has taken effect.
    pub purged_below: Option<Offset>,
    /// The bytes of batches that this job read and wrote.
    pub io_bytes: u64,
}

/// The state of one log directory, for DescribeLogDirs (KIP-113, KIP-827).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LogDirUsage {
    /// The `directory.id`.
    pub id: Uuid,
    /// The directory's path.
    pub path: String,
    /// False once the directory has failed.
    pub is_online: bool,
    /// The size of the volume, if known.
    pub total_bytes: Option<u64>,
    /// The free space on the volume, if known.
    pub usable_bytes: Option<u64>,
    /// Each log in the directory, with the total size of its segments in bytes.
    pub logs: Vec<(LogId, u64)>,
}

/// The category of a storage error.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum StorageErrorKind {
    /// The disk is full or a quota is exceeded. The job can be retried once space is available. It changed no records,
    /// except that a `TruncateFully` job may already have emptied the log. After a failed append or truncation, the log
    /// rejects appends until it is opened again or the truncation succeeds.
    Full,
    /// The device or file system failed.
    Io,
    /// The data on disk is corrupt, missing or unreadable. A [`LogScrub`](super::LogScrub) locates the damage.
    Corrupt,
    /// The log directory is offline because of an earlier error.
    Offline,
    /// The log does not exist.
    Missing,
    /// A request to remote storage has failed, or cannot be made yet. The job can be retried.
    Remote,
    /// An object in remote storage is missing or damaged.
    RemoteCorrupt,
}

/// A failed disk job. For the kinds `Io` and `Offline`, the log directory is offline from then on.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StorageError {
    /// The category of the error.
    pub kind: StorageErrorKind,
    /// The `directory.id` of the affected log directory, if known.
    pub log_dir: Option<Uuid>,
    /// A message for the operator: the operation, the file, the OS error and the suggested action.
    pub detail: String,
}

impl fmt::Display for StorageError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.detail)
    }
}
impl std::error::Error for StorageError {}
