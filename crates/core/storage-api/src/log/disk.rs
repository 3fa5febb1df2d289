//! Disk jobs that the core (the `engine` crate) issues, and the reports that complete them.

use std::sync::Arc;

use bytes::Bytes;
use ottla_extension::forecast::Forecast;
use ottla_protocol::ids::{LogId, Offset, Timestamp};

use super::{
    AppendReport, CleanReport, DeletedLog, DeletionCause, FlushReport, ForecastQuery, LogClean, LogConfig, LogDirUsage,
    LogMove, LogOpen, LogRead, LogRepair, LogRestart, LogScrub, LogSearch, LogState, LogWrite, MetadataFile,
    MetadataRebuild, MoveReport, MoveStep, ProducerExpiration, ReadSlice, RetentionLimits, RetentionReport,
    ScrubReport, StorageError, StrayId, StrayLog, StrayPart, TimestampAndOffset, UploadBacklog, UploadQuery,
};

/// Correlates a report with its job. Allocated by the core.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Ticket(pub u64);

/// A storage operation requested by the core. Each job completes with a [`DiskReport`] unless documented otherwise.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum DiskJob {
    /// Open or create a log. If it is already open, only report its current state. Reported by [`DiskReport::Opened`].
    Open(LogOpen),
    /// Append to a log. Reported by [`DiskReport::Appended`].
    Append(LogWrite),
    /// Make all records below the offset durable. Reported by [`DiskReport::Flushed`], with the offset actually
    /// flushed. The flush starts after the log's earlier jobs, but neither it nor its report delays the later ones.
    Flush(LogId, Offset),
    /// Read from logs in order, and skip the remaining reads once the results exceed the given number of bytes. Each
    /// result counts only up to its read's `max_bytes`. The storage may skip more, to limit its memory. Reported by
    /// [`DiskReport::Read`].
    Read(Ticket, Vec<LogRead>, u64),
    /// Like [`Self::Read`], but the results are in memory, so that the core can inspect the batches.
    Load(Ticket, Vec<LogRead>, u64),
    /// Read a log's batches into memory, so that the core can replay an internal log. Reported by
    /// [`DiskReport::RecordsLoaded`].
    LoadRecords {
        /// The log to read.
        log: LogId,
        /// The first offset to read.
        from: Offset,
        /// The size limit. At least one batch is returned even if it is larger.
        max_bytes: u32,
    },
    /// Look up an offset by timestamp. Reported by [`DiskReport::OffsetFound`].
    FindOffset(Ticket, LogSearch),
    /// Predict when retention deletes records. Not ordered with other jobs. Reported by [`DiskReport::Forecast`].
    Forecast(Ticket, Vec<ForecastQuery>),
    /// Truncate a log, removing all records at or above the offset. Reported by [`DiskReport::Opened`] with the state
    /// of the truncated log. Existing [`DerivedState`](super::DerivedState) handles stay valid.
    ///
    /// | truncation offset | new log end offset |
    /// |---|---|
    /// | at or above the log end offset | unchanged |
    /// | on a batch boundary | the truncation offset |
    /// | inside a batch | that batch's base offset, or the log start offset if that is higher |
    /// | below the local log start offset | the log start offset |
    /// | below the log start offset | the truncation offset, which also becomes the log start offset |
    ///
    /// If the disk is full, the log is unchanged and rejects appends until a retry of this job, or a [`DiskJob::Open`],
    /// succeeds.
    Truncate(LogId, Offset),
    /// Delete all records and set both the log start and log end offset to this offset. Metadata snapshots are kept.
    /// Reported by [`DiskReport::Opened`], like [`DiskJob::Truncate`]. If the disk is full, the log is left either
    /// unchanged or empty.
    TruncateFully(LogId, Offset),
    /// Like [`DiskJob::TruncateFully`], but the log keeps a start offset below its first local record.
    Restart(Box<LogRestart>),
    /// Find the next records to upload. Not ordered with other jobs. Reported by [`DiskReport::UploadFound`].
    FindUpload(Ticket, UploadQuery),
    /// Raise a log's start offset. Reported by [`DiskReport::LogStartAdvanced`].
    AdvanceLogStart(LogId, Offset, DeletionCause),
    /// Record the log's high watermark. It is checkpointed, and retention deletes no records at or above it. Not
    /// reported.
    UpdateHighWatermark(LogId, Offset),
    /// Replace a log's configuration. Not reported.
    Configure(LogId, Arc<LogConfig>),
    /// Seal the active segment, unless it is empty. Reported only on failure.
    Roll(LogId),
    /// Delete segments that are past retention and expire idle producers. Reported by [`DiskReport::RetentionApplied`].
    ApplyRetention {
        /// The log to apply retention to.
        log: LogId,
        /// The current wall-clock time.
        now: Timestamp,
        /// Which producers expire.
        producer_expiration: ProducerExpiration,
        /// What the job may delete, if it has expired.
        limits: RetentionLimits,
    },
    /// Compact a log if it is due. Compaction can be slow, so it runs concurrently with the log's other jobs and is not
    /// ordered with them. Reported by [`DiskReport::Cleaned`].
    Clean(LogClean),
    /// Run a step of the scrubber. Not ordered with other jobs. Reported by [`DiskReport::Scrubbed`].
    Scrub(LogScrub),
    /// Replace damaged records. Not ordered with the log's other jobs. Reported by [`DiskReport::Repaired`].
    Repair(LogRepair),
    /// Run a step of a move to another log directory. Only a [`MoveStep::Swap`] is ordered with the log's other jobs.
    /// Reported by [`DiskReport::Moved`].
    Move(LogMove),
    /// Delete a log. Its directory is renamed immediately and its files are removed after `file.delete.delay.ms`.
    /// Reported by [`DiskReport::Deleted`].
    Delete(LogId),
    /// Free the directory name of a deleted topic's log, but keep its records for the backup, even across restarts,
    /// until a [`DiskJob::Delete`]. Reported by [`DiskReport::Deleted`].
    KeepDeleted(Box<DeletedLog>),
    /// Add the `-stray` suffix to a partition directory that is not assigned to this node. Reported by
    /// [`DiskReport::StrayMarked`].
    MarkStray(LogId),
    /// Read the end of the first intact stray whose id is at least this one. Reported by
    /// [`DiskReport::StrayInspected`].
    InspectStray(StrayId),
    /// Delete a stray, or a part of it. Not reported: what cannot be deleted stays a stray.
    DeleteStray(StrayId, StrayPart),
    /// Describe every log directory. Reported by [`DiskReport::LogDirsDescribed`].
    DescribeLogDirs(Ticket),
    /// Durably replace the `quorum-state` file. Reported by [`DiskReport::QuorumStateWritten`].
    WriteQuorumState(Bytes),
    /// Durably write a metadata snapshot. Reported by [`DiskReport::SnapshotWritten`].
    WriteSnapshot {
        /// The snapshot's end offset (exclusive).
        end_offset: Offset,
        /// The leader epoch of the last record in the snapshot.
        epoch: i32,
        /// The batches, from header to footer.
        batches: Bytes,
    },
    /// Read part of a metadata snapshot into memory. Reported by [`DiskReport::SnapshotRead`], with
    /// [`StorageErrorKind::Missing`](super::StorageErrorKind::Missing) if the snapshot does not exist. A read at
    /// position 0 verifies the whole snapshot. A damaged one is set aside and reported as `Corrupt`.
    ReadSnapshot {
        /// The snapshot's end offset.
        end_offset: Offset,
        /// The snapshot's epoch.
        epoch: i32,
        /// The byte position to read from. A position past the end yields no bytes.
        position: i64,
        /// The maximum number of bytes to read.
        max_bytes: u32,
    },
    /// Raise the metadata log's start offset to this offset, and delete the segments and snapshots that end below the
    /// new start offset. The latest snapshot is always kept. Reported only on failure.
    TrimMetadata(Offset),
    /// Verify the metadata log's files. A damaged snapshot or `quorum-state` is set aside. Reported by
    /// [`DiskReport::MetadataVerified`].
    VerifyMetadata {
        /// The end offset and epoch of the latest snapshot, if any.
        snapshot: Option<(Offset, i32)>,
        /// The content that `quorum-state` must have.
        quorum_state: Bytes,
    },
    /// Replace the metadata log's segments and open the new log. Reported by [`DiskReport::MetadataLogRebuilt`].
    RebuildMetadataLog(Box<MetadataRebuild>),
    /// Keep a corrupt `quorum-state` file under another name. Reported only on failure.
    SetAsideQuorumState,
}

impl DiskJob {
    /// Returns the job's ordering key, which is a log id. Jobs with the same key are executed and reported in
    /// submission order, except that a [`DiskJob::Flush`] may complete late. `None` means that the job is not
    /// ordered with any other job.
    #[must_use]
    pub const fn ordering_key(&self) -> Option<LogId> {
        match self {
            Self::Open(open) => Some(open.log),
            Self::Append(write) => Some(write.log),
            Self::Restart(restart) => Some(restart.log),
            Self::KeepDeleted(deleted) => Some(deleted.log),
            Self::Flush(log, _)
            | Self::Truncate(log, _)
            | Self::TruncateFully(log, _)
            | Self::LoadRecords { log, .. }
            | Self::AdvanceLogStart(log, ..)
            | Self::UpdateHighWatermark(log, _)
            | Self::Configure(log, _)
            | Self::Roll(log)
            | Self::ApplyRetention { log, .. }
            | Self::Move(LogMove { log, step: MoveStep::Swap, .. })
            | Self::Delete(log)
            | Self::MarkStray(log) => Some(*log),
            Self::WriteQuorumState(_)
            | Self::WriteSnapshot { .. }
            | Self::ReadSnapshot { .. }
            | Self::VerifyMetadata { .. }
            | Self::RebuildMetadataLog(_)
            | Self::SetAsideQuorumState
            | Self::TrimMetadata(_) => Some(LogId::METADATA),
            Self::Read(..)
            | Self::Load(..)
            | Self::FindOffset(..)
            | Self::Forecast(..)
            | Self::FindUpload(..)
            | Self::Clean(_)
            | Self::Scrub(_)
            | Self::Repair(_)
            | Self::InspectStray(_)
            | Self::DeleteStray(..)
            | Self::Move(_)
            | Self::DescribeLogDirs(_) => None,
        }
    }
}

/// A byte range of a metadata snapshot.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SnapshotBytes {
    /// The size of the entire snapshot, in bytes.
    pub size: i64,
    /// The bytes read. Empty if the position is past the end.
    pub bytes: Bytes,
}

/// The result of a [`DiskJob`].
#[derive(Debug, Clone)]
pub enum DiskReport {
    /// Completes [`DiskJob::Open`], [`DiskJob::Truncate`], [`DiskJob::TruncateFully`] or [`DiskJob::Restart`].
    Opened(LogId, Result<Box<LogState>, StorageError>),
    /// Completes [`DiskJob::Append`].
    Appended(LogId, Result<AppendReport, StorageError>),
    /// Completes [`DiskJob::Flush`]. One report may cover several flushes.
    Flushed(LogId, Result<FlushReport, StorageError>),
    /// Completes [`DiskJob::Read`] or [`DiskJob::Load`], with one result per read that was not skipped, in order.
    Read(Ticket, Vec<Result<ReadSlice, StorageError>>),
    /// Completes [`DiskJob::LoadRecords`] with whole batches. Empty at the end of the log.
    RecordsLoaded(LogId, Result<Bytes, StorageError>),
    /// Completes [`DiskJob::FindOffset`].
    OffsetFound(Ticket, Result<Option<TimestampAndOffset>, StorageError>),
    /// Completes [`DiskJob::Forecast`], with one result per query, and in that one forecast per offset.
    Forecast(Ticket, Vec<Result<Vec<Forecast>, StorageError>>),
    /// Completes [`DiskJob::FindUpload`].
    UploadFound(Ticket, Result<UploadBacklog, StorageError>),
    /// Completes [`DiskJob::AdvanceLogStart`].
    LogStartAdvanced(LogId, Result<Offset, StorageError>),
    /// Completes [`DiskJob::ApplyRetention`].
    RetentionApplied(LogId, Result<RetentionReport, StorageError>),
    /// Completes [`DiskJob::Clean`].
    Cleaned(LogId, Result<CleanReport, StorageError>),
    /// Completes [`DiskJob::Scrub`].
    Scrubbed(Result<ScrubReport, StorageError>),
    /// Completes [`DiskJob::Repair`] with the number of bytes written.
    Repaired(LogId, Result<u64, StorageError>),
    /// Completes [`DiskJob::Move`].
    Moved(LogId, Result<MoveReport, StorageError>),
    /// Completes [`DiskJob::Delete`] or [`DiskJob::KeepDeleted`].
    Deleted(LogId, Result<(), StorageError>),
    /// Completes a successful [`DiskJob::MarkStray`].
    StrayMarked,
    /// Completes [`DiskJob::InspectStray`], with `None` if there is no further stray.
    StrayInspected(Option<Box<StrayLog>>),
    /// Completes [`DiskJob::DescribeLogDirs`].
    LogDirsDescribed(Ticket, Vec<LogDirUsage>),
    /// Completes [`DiskJob::WriteQuorumState`]. On success the file is durable.
    QuorumStateWritten(Result<(), StorageError>),
    /// Completes [`DiskJob::WriteSnapshot`]. On success the snapshot is durable.
    SnapshotWritten(Offset, Result<(), StorageError>),
    /// Completes [`DiskJob::ReadSnapshot`].
    SnapshotRead(Result<SnapshotBytes, StorageError>),
    /// Completes [`DiskJob::VerifyMetadata`], with a description of each damaged file.
    MetadataVerified(Result<Vec<(MetadataFile, String)>, StorageError>),
    /// Completes [`DiskJob::RebuildMetadataLog`]. If the disk is full, the log is unchanged.
    MetadataLogRebuilt(Result<Box<LogState>, StorageError>),
    /// A log directory failed, either in a job that has no report or in background work such as a flush or checkpoint.
    LogDirFailed(StorageError),
}
