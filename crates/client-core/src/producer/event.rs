//! Events that a producer reports to the application.

use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{NodeId, Offset, Timestamp};
use ottla_protocol::records::ProducerBatch;
use thiserror::Error;

use super::partitioner::PartitionedBy;
use super::transaction::TransactionEvent;
use crate::topic::TopicPartition;

/// A step in the delivery of records. Each batch and each token appears in exactly one `Acked` or `Failed` event. Only
/// the records passed to `send` have tokens, and only they get `Serialized`, `Partitioned` and `Batched` events.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ProducerEvent {
    /// A serialized record was passed to the producer.
    Serialized {
        /// The record's token.
        token: u64,
        /// The size of the key, if any.
        key_bytes: Option<usize>,
        /// The size of the value, if any.
        value_bytes: Option<usize>,
    },
    /// A record was assigned to a partition.
    Partitioned {
        /// The record's token.
        token: u64,
        /// The chosen partition.
        partition: TopicPartition,
        /// How the partition was chosen.
        by: PartitionedBy,
        /// The topic's partition count in the producer's metadata.
        partition_count: u32,
    },
    /// A record was appended to a batch.
    Batched {
        /// The record's token.
        token: u64,
        /// The batch.
        batch: BatchId,
        /// The batch's partition.
        partition: TopicPartition,
        /// The number of records in the batch, including this one.
        record_count: u32,
        /// The uncompressed size of the batch, including its header.
        size_bytes: usize,
    },
    /// A batch was sent in a Produce request.
    Sent {
        /// The batch.
        batch: BatchInfo,
        /// The partition leader according to the producer's metadata.
        to: NodeId,
        /// The producer id and base sequence, if idempotence is enabled.
        producer: Option<ProducerBatch>,
        /// The attempt number, starting at 1.
        attempt: u32,
        /// What triggered the first attempt.
        reason: SendReason,
    },
    /// A batch was acknowledged. With `acks=0`, this only means that it was sent.
    Acked {
        /// The batch.
        batch: BatchInfo,
        /// The broker that the batch was sent to.
        from: NodeId,
        /// The offset of the first record, if the broker returned it.
        base_offset: Option<Offset>,
        /// The timestamp that the broker gave all records, if the topic uses `LogAppendTime`.
        log_append_time: Option<Timestamp>,
    },
    /// An attempt has failed, and the batch will be sent again.
    Retrying {
        /// The batch.
        batch: BatchInfo,
        /// The broker's error, or `NETWORK_EXCEPTION` or `REQUEST_TIMED_OUT` if there was no response.
        error: ErrorCode,
    },
    /// Records failed and will not be retried. If they were sent, they may still be in the log.
    Failed {
        /// The tokens of the records.
        tokens: Vec<u64>,
        /// Their batch, or `None` if the record failed before it was batched.
        batch: Option<BatchId>,
        /// The cause of the failure.
        error: ProduceError,
    },
    /// All records sent before the last `flush` call have been acknowledged or have failed.
    Flushed,
    /// A transactional call has completed, or an error has affected the transaction.
    Transaction(TransactionEvent),
}

/// Identifies a batch of one producer. Ids start at 1.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct BatchId(pub u64);

/// A batch at the time of an event.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BatchInfo {
    /// The batch's id.
    pub id: BatchId,
    /// The batch's partition.
    pub partition: TopicPartition,
    /// The tokens of its records, in offset order.
    pub tokens: Vec<u64>,
    /// The time since the first record was appended, in microseconds.
    pub age_us: u64,
}

/// Why a batch was sent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SendReason {
    /// The batch reached `batch.size`.
    Size,
    /// `linger.ms` elapsed.
    Linger,
    /// The application flushed, committed a transaction or closed the producer, or `append` found the buffer full.
    Flush,
}

/// The reason that records could not be delivered.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum ProduceError {
    /// The error is not retriable, or `retries` is exhausted.
    #[error("the request failed with {0}")]
    Request(ErrorCode),
    /// `delivery.timeout.ms` elapsed.
    #[error(
        "not acknowledged within delivery.timeout.ms{}",
        last_error.map(|error| alloc::format!(" (last error: {})", error.name())).unwrap_or_default()
    )]
    Expired {
        /// The partition's most recent error since its last acknowledgement.
        last_error: Option<ErrorCode>,
    },
    /// `max.block.ms` elapsed while the record waited for metadata.
    #[error("the topic or partition was not present in metadata after max.block.ms")]
    MetadataTimeout,
    /// The record exceeds a size limit and can never be sent.
    #[error("the record is larger than max.request.size or buffer.memory")]
    RecordTooLarge,
    /// The buffer is full. Send the record again after earlier records have completed.
    #[error("buffer.memory is exhausted by unacknowledged records")]
    BufferExhausted,
    /// A record was sent or a transactional call was made after `close`, or `close` stopped waiting for the
    /// coordinator.
    #[error("the producer is closed")]
    Closed,
    /// A transactional producer had no transaction that accepts records.
    #[error("no transaction is open: call begin_transaction first")]
    NoTransaction,
    /// The record's transaction was aborted or failed before the record was acknowledged.
    #[error("the transaction ended before the record was acknowledged")]
    TransactionAborted,
}

impl ProduceError {
    /// Returns a name in the style of protocol error codes. For an expired batch, this is the name of the last error,
    /// if any.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Request(error) | Self::Expired { last_error: Some(error) } => error.name(),
            Self::Expired { last_error: None } => "DELIVERY_TIMEOUT",
            Self::MetadataTimeout => "METADATA_TIMEOUT",
            Self::RecordTooLarge => "RECORD_TOO_LARGE",
            Self::BufferExhausted => "BUFFER_EXHAUSTED",
            Self::Closed => "PRODUCER_CLOSED",
            Self::NoTransaction => "NO_TRANSACTION",
            Self::TransactionAborted => "TRANSACTION_ABORTED",
        }
    }
}
