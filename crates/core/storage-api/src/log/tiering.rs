//! The disk jobs of tiered logs (KIP-405).

use std::ops::Range;

use bytes::Bytes;
use ottla_protocol::ids::{LogId, Offset, Timestamp};

use super::EpochCache;

/// A request to find the next records to upload.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct UploadQuery {
    /// The log.
    pub log: LogId,
    /// The first offset that is not in remote storage.
    pub from: Offset,
    /// The last stable offset. Only segments that end at or below it are uploaded.
    pub upper: Offset,
    /// The current wall-clock time.
    pub now: Timestamp,
}

/// The records of a log that are not in remote storage.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct UploadBacklog {
    /// The next upload, if one is due. Its records are flushed.
    pub next: Option<Upload>,
    /// The number of closed segments that `remote.copy.lag.*` does not hold back.
    pub due_segments: u32,
    /// Their size.
    pub due_bytes: u64,
    /// The size of all records that are not uploaded, including those of the active segment.
    pub size_bytes: u64,
}

/// A closed segment, or the part of it that is not in remote storage.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Upload {
    /// The offsets, from the start of a batch to the base offset of the next segment.
    pub offsets: Range<Offset>,
    /// The size of the batches.
    pub size_bytes: u32,
    /// The largest timestamp, or the file's modification time if no record has one.
    pub max_timestamp: Timestamp,
    /// A time by which the records had arrived.
    pub arrived_at: Timestamp,
    /// Whether any batch is the marker of an aborted transaction.
    pub has_abort_markers: bool,
}

/// What a replica must know about the records before its first local one.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LogPrefix {
    /// The offset after those records.
    pub end_offset: Offset,
    /// Their leader epochs.
    pub epochs: EpochCache,
    /// The producer snapshot at `end_offset`, whose checksum has been verified.
    pub producer_snapshot: Bytes,
}

/// A request to empty a log, and to continue it after records that are in remote storage (KIP-1023).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LogRestart {
    /// The log.
    pub log: LogId,
    /// The new log start offset, which must be below the end of `prefix`.
    pub log_start_offset: Offset,
    /// The remote records.
    pub prefix: LogPrefix,
}
