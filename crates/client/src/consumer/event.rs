//! What a consumer reports besides records.

use std::sync::Arc;

use ottla_client_core::{ConsumerRecord, TopicPartition};
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::Offset;

/// A result of [`Consumer::recv_event`](super::Consumer::recv_event).
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum ConsumerEvent {
    /// The next record.
    Record(ConsumerRecord),
    /// A change to the assignment of a subscribed consumer.
    Rebalance(Rebalance),
    /// The consumer has reset a position that was no longer in the log, so records may be skipped or repeated. Either
    /// retention deleted the records at the position and `auto.offset.reset` was applied, or an unclean election
    /// truncated the log.
    PositionReset {
        /// The partition.
        partition: TopicPartition,
        /// The new position.
        offset: Offset,
    },
    /// The application has received all records that the partition had at the latest fetch. Enable this event with
    /// [`partition_end_events`](super::ConsumerBuilder::partition_end_events).
    PartitionEnd {
        /// The partition.
        partition: TopicPartition,
        /// The position, which is the high watermark or, with `read_committed`, the last stable offset.
        offset: Offset,
    },
}

/// A change of the assignment. Each variant lists only the partitions that change, in sorted order.
///
/// With the range, round-robin and sticky assignors, every rebalance revokes all partitions and assigns them again.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Rebalance {
    /// The consumer has gained these partitions, and has returned none of their records yet. This is the time to seek.
    /// The list is empty if a rebalance has added nothing.
    Assigned(Vec<TopicPartition>),
    /// The consumer gives up these partitions in the application's next receive call. Finish processing their records
    /// and commit now. The revocation waits for commits that have started.
    Revoking(Vec<TopicPartition>),
    /// The group has removed the consumer, and other members may already be reading these partitions. Their offsets can
    /// no longer be committed. The consumer rejoins by itself.
    Lost(Vec<TopicPartition>),
}

/// A problem that a consumer cannot solve by itself. Unless the variant states otherwise, the consumer keeps retrying,
/// and keeps returning the records of unaffected partitions.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ConsumeError {
    /// The coordinator rejects the consumer, for example because it shares no assignor with the other members.
    #[error("the coordinator of group {group} rejected the consumer: {}", code.name())]
    Group {
        /// The group's id.
        group: String,
        /// The error code.
        code: ErrorCode,
    },
    /// Another process has joined with the same `group.instance.id`. This consumer is closed.
    #[error("another consumer has joined the group with the same group.instance.id (FENCED_INSTANCE_ID)")]
    Fenced,
    /// A topic cannot be read, for example for lack of authorization. A missing topic does not cause this error.
    #[error("cannot read topic {topic}: {}", code.name())]
    Topic {
        /// The topic's name.
        topic: Arc<str>,
        /// The error code.
        code: ErrorCode,
    },
    /// A partition cannot be read. After `CORRUPT_MESSAGE`, a seek can skip the damaged batch.
    #[error("cannot read partition {partition}: {}", code.name())]
    Partition {
        /// The partition.
        partition: TopicPartition,
        /// The error code.
        code: ErrorCode,
    },
    /// The partition has no committed offset or its position is out of range, and `auto.offset.reset` is `none`. The
    /// partition is not read until the application seeks.
    #[error("partition {partition} has no valid position, and auto.offset.reset is none; seek to continue")]
    NoPosition {
        /// The partition.
        partition: TopicPartition,
    },
    /// After an unclean election, the partition no longer has some records that the application received, and
    /// `auto.offset.reset` is `none` (KIP-320). The partition is not read until the application seeks.
    #[error("partition {partition} was truncated below the position {position}; seek to continue")]
    LogTruncated {
        /// The partition.
        partition: TopicPartition,
        /// The position that is no longer valid.
        position: Offset,
        /// The first offset that differs from the received records, if the leader knows it.
        divergent_offset: Option<Offset>,
    },
    /// A call named a partition that is not assigned to the consumer. The call had no effect.
    #[error("partition {partition} is not assigned to this consumer")]
    NotAssigned {
        /// The partition.
        partition: TopicPartition,
    },
}

impl ConsumeError {
    /// Returns the Kafka error code behind this error, if there is one.
    #[must_use]
    pub const fn code(&self) -> Option<ErrorCode> {
        match self {
            Self::Group { code, .. } | Self::Topic { code, .. } | Self::Partition { code, .. } => Some(*code),
            Self::Fenced => Some(ErrorCode::FencedInstanceId),
            Self::NoPosition { .. } | Self::LogTruncated { .. } => Some(ErrorCode::OffsetOutOfRange),
            Self::NotAssigned { .. } => None,
        }
    }

    /// Returns the affected partition, if the error concerns exactly one.
    #[must_use]
    pub const fn partition(&self) -> Option<&TopicPartition> {
        match self {
            Self::Partition { partition, .. }
            | Self::NoPosition { partition }
            | Self::LogTruncated { partition, .. }
            | Self::NotAssigned { partition } => Some(partition),
            Self::Group { .. } | Self::Fenced | Self::Topic { .. } => None,
        }
    }
}
