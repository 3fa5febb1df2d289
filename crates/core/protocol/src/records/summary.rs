//! A batch's metadata without its records, and the rules and results of batch validation.

use std::fmt;
use std::ops::Range;

use bytes::Bytes;

use crate::ErrorCode;
use crate::ids::{Offset, ProducerEpoch, ProducerId, Sequence, Timestamp};

/// How a batch's records are compressed (attribute bits 0-2).
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub enum Compression {
    /// Not compressed (0).
    #[default]
    None,
    /// RFC 1952 (1).
    Gzip,
    /// Snappy in the Java stream framing, or one raw block (2).
    Snappy,
    /// LZ4 frames (3).
    Lz4,
    /// Zstandard frames (4), KIP-110.
    Zstd,
}

/// Formats the codec by its `compression.type` name.
impl fmt::Display for Compression {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::None => "none",
            Self::Gzip => "gzip",
            Self::Snappy => "snappy",
            Self::Lz4 => "lz4",
            Self::Zstd => "zstd",
        })
    }
}

/// The codec that a topic's `compression.type` selects for stored batches.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum TargetCompression {
    /// Keep the producer's codec.
    #[default]
    Producer,
    /// Store batches with this codec.
    Codec {
        /// The target codec.
        codec: Compression,
        /// The compression level, if the codec has levels and the topic sets one (KIP-390).
        level: Option<i32>,
    },
}

/// The meaning of a record's timestamp (attribute bit 3, KIP-32).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum TimestampType {
    /// The producer's clock.
    #[default]
    CreateTime,
    /// The leader's clock at append.
    LogAppendTime,
}

/// The idempotent producer fields of a batch header (KIP-98).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ProducerBatch {
    /// The producer id.
    pub id: ProducerId,
    /// The producer epoch.
    pub epoch: ProducerEpoch,
    /// The sequence of the first record. `None` on control batches and on the group coordinator's transactional offset
    /// commits.
    pub base_sequence: Option<Sequence>,
}

/// The batch metadata that the broker logic needs. It is validated once, when the batch enters the node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct BatchSummary {
    /// The number of offsets that the batch spans: `lastOffsetDelta + 1`.
    pub offset_count: u32,
    /// The number of records. Zero only after compaction.
    pub record_count: u32,
    /// The size of the whole batch, including the base offset and length fields.
    pub size_bytes: u32,
    /// The largest record timestamp; negative if no record has one.
    pub max_timestamp: Timestamp,
    /// The timestamp type.
    pub timestamp_type: TimestampType,
    /// The codec of the stored bytes.
    pub compression: Compression,
    /// The producer fields, if the producer is idempotent or transactional.
    pub producer: Option<ProducerBatch>,
    /// Whether the batch is part of a transaction (attribute bit 4).
    pub is_transactional: bool,
    /// Whether the batch holds control records (attribute bit 5).
    pub is_control: bool,
}

/// The rules that a partition leader validates a produced batch against. Sizes are in bytes and times in ms.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ValidationRules {
    /// The version of the Produce request (zstd needs 7 or later).
    pub produce_version: i16,
    /// Whether every record needs a key, because the topic is compacted.
    pub requires_keys: bool,
    /// The topic's `message.timestamp.type`.
    pub timestamp_type: TimestampType,
    /// `message.timestamp.before.max.ms`.
    pub timestamp_before_max_ms: i64,
    /// `message.timestamp.after.max.ms`.
    pub timestamp_after_max_ms: i64,
    /// `max.message.bytes`: the maximum batch size after compression, including the base offset and length fields.
    pub max_message_bytes: u32,
    /// `segment.bytes`: no batch may be larger.
    pub segment_bytes: u32,
    /// The topic's `compression.type` and level.
    pub compression: TargetCompression,
    /// The maximum uncompressed size of a batch that is decompressed or rebuilt. Larger batches fail with
    /// MESSAGE_TOO_LARGE.
    pub max_decompressed_bytes: u64,
    /// The leader's clock, for `LogAppendTime` and the range checks.
    pub now: Timestamp,
}

/// A validated batch, ready to store. Its base offset and leader epoch are assigned on append.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CheckedBatch {
    /// A slice of the request, or a new buffer if the batch had to be rewritten.
    pub bytes: Bytes,
    /// The batch's summary.
    pub summary: BatchSummary,
}

/// A batch that has passed [`check_copies`](super::check_copies).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CopiedBatch {
    /// The offsets that it keeps.
    pub offsets: Range<Offset>,
    /// The batch.
    pub batch: CheckedBatch,
}

/// The valid records for one partition of a Produce request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum CheckedRecords {
    /// A producer's batch.
    Produced(CheckedBatch),
    /// The batches of a restore or a mirror, which keep their offsets.
    Copied(Vec<CopiedBatch>),
}

/// The reason a produced batch was rejected.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ValidationError {
    /// The partition's error in the Produce response.
    pub code: ErrorCode,
    /// The error message for the client, or `None` if the code is sufficient.
    pub message: Option<String>,
    /// The invalid records, by index within the batch (KIP-467).
    pub record_errors: Vec<(i32, Option<String>)>,
}
