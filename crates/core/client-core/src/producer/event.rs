//! Events that a producer reports to the application.

use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{NodeId, Offset, ProducerEpoch, ProducerId, Timestamp};
use ottla_protocol::records::ProducerBatch;

use super::error::ProduceError;
use super::partitioner::PartitionedBy;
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

/// The outcome of a transactional call, or an error that affects the transaction.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TransactionEvent {
    /// `init_transactions` has completed. Earlier producers with this transactional id are fenced, and their last
    /// transaction has ended.
    Initialized {
        /// The producer id.
        producer_id: ProducerId,
        /// The producer's first epoch.
        epoch: ProducerEpoch,
        /// The protocol of all transactions of this producer.
        protocol: TransactionProtocol,
    },
    /// `send_offsets_to_transaction` has completed. The offsets take effect if the transaction commits.
    OffsetsSent,
    /// The transaction is committed. Consumers see its records once the coordinator has written the markers.
    Committed,
    /// The transaction is aborted.
    Aborted,
    /// The transaction cannot be committed. Call `abort_transaction`, after which the producer can be used again. A
    /// pending `send_offsets_to_transaction` or `commit_transaction` gets no other event.
    AbortRequired(ProduceError),
    /// The producer must be closed. `PRODUCER_FENCED` means that another producer has taken over the transactional id,
    /// or that a transaction exceeded `transaction.timeout.ms`. A pending call gets no other event. A pending commit
    /// may still have taken effect.
    Fatal(ProduceError),
}

/// The protocol that a producer uses for transactions.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TransactionProtocol {
    /// The producer adds each partition to the transaction before it writes to it, and consecutive transactions share
    /// an epoch (KIP-98).
    Original,
    /// The brokers add the partitions, and every transaction has its own epoch (KIP-890, `transaction.version=2`).
    V2,
}
