//! What a producer tells its application.

use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{NodeId, Offset};
use ottla_protocol::records::ProducerBatch;
use thiserror::Error;

use super::partitioner::PartitionedBy;
use crate::topic::TopicPartition;

/// A step on the way of records. Each record's token is in exactly one `Acked` or `Failed`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ProducerEvent {
    /// A record was handed over, as bytes.
    Serialized {
        /// The record.
        token: u64,
        /// The size of its key, if it has one.
        key_bytes: Option<usize>,
        /// The size of its value, if it has one.
        value_bytes: Option<usize>,
    },
    /// A record's partition is chosen.
    Partitioned {
        /// The record.
        token: u64,
        /// Where it goes.
        partition: TopicPartition,
        /// Why it goes there.
        by: PartitionedBy,
        /// How many partitions the producer knows the topic to have.
        partition_count: u32,
    },
    /// A record is in a batch.
    Batched {
        /// The record.
        token: u64,
        /// The batch.
        batch: BatchId,
        /// The batch's partition.
        partition: TopicPartition,
        /// How many records the batch has with this one.
        record_count: u32,
        /// The batch's size with its header, before compression.
        size_bytes: usize,
    },
    /// A batch is in a request.
    Sent {
        /// The batch.
        batch: BatchInfo,
        /// The broker that the producer takes for the leader.
        to: NodeId,
        /// The producer id and base sequence, with idempotence.
        producer: Option<ProducerBatch>,
        /// 1 for the first time.
        attempt: u32,
        /// Why the batch left the first time.
        reason: SendReason,
    },
    /// A batch is acknowledged. With `acks=0` it is only sent.
    Acked {
        /// The batch.
        batch: BatchInfo,
        /// The broker that it was sent to.
        from: NodeId,
        /// The offset of its first record, if the broker has told it.
        base_offset: Option<Offset>,
    },
    /// An attempt has failed, and the batch will be sent again.
    Retrying {
        /// The batch.
        batch: BatchInfo,
        /// The broker's error; without a response `NETWORK_EXCEPTION` or `REQUEST_TIMED_OUT`.
        error: ErrorCode,
    },
    /// The producer has given up. Records that it has sent may be in the log all the same.
    Failed {
        /// The records.
        tokens: Vec<u64>,
        /// Their batch; `None` if the record never got into one.
        batch: Option<BatchId>,
        /// Why.
        error: ProduceError,
    },
    /// All records from before the last call of `flush` are acknowledged or have failed.
    Flushed,
}

/// Numbers the batches of one producer, from 1.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct BatchId(pub u64);

/// A batch at the time of an event.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BatchInfo {
    /// Its number.
    pub id: BatchId,
    /// Its partition.
    pub partition: TopicPartition,
    /// Its records, in the order of their offsets.
    pub tokens: Vec<u64>,
    /// The time since it got its first record.
    pub age_us: u64,
}

/// Why a batch stopped waiting for more records.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SendReason {
    /// It reached `batch.size`.
    Size,
    /// It reached the age of `linger.ms`.
    Linger,
    /// The application flushed or closed the producer.
    Flush,
}

/// Why a producer gave up on records.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum ProduceError {
    /// The error is not retriable, or `retries` is used up.
    #[error("the request failed with {0}")]
    Request(ErrorCode),
    /// `delivery.timeout.ms` has passed.
    #[error("no acknowledgement came within delivery.timeout.ms (last error: {})", last_error.map_or("none", ErrorCode::name))]
    Expired {
        /// The last error of the batch's partition since its last acknowledgement.
        last_error: Option<ErrorCode>,
    },
    /// `max.block.ms` has passed.
    #[error("no broker told of the topic or partition within max.block.ms")]
    MetadataTimeout,
    /// The record can never be sent.
    #[error("the record is larger than max.request.size or buffer.memory")]
    RecordTooLarge,
    /// The record can be sent again once others have ended.
    #[error("buffer.memory is full of records that are not acknowledged")]
    BufferExhausted,
    /// The record came after `close`.
    #[error("the producer is closed")]
    Closed,
}

impl ProduceError {
    /// A name in the style of the protocol's error codes. For an expired batch it is that of the last error, if there was one.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Request(error) | Self::Expired { last_error: Some(error) } => error.name(),
            Self::Expired { last_error: None } => "DELIVERY_TIMEOUT",
            Self::MetadataTimeout => "METADATA_TIMEOUT",
            Self::RecordTooLarge => "RECORD_TOO_LARGE",
            Self::BufferExhausted => "BUFFER_EXHAUSTED",
            Self::Closed => "PRODUCER_CLOSED",
        }
    }
}
