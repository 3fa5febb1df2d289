//! What a consumer reports besides records.

use ottla_client_core::{ConsumerRecord, TopicPartition};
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
