//! Events that a consumer reports to the application.

use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{NodeId, Offset};

use crate::topic::TopicPartition;

/// An event reported by a consumer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ConsumerEvent {
    /// The consumer discovered its group coordinator.
    CoordinatorFound {
        /// The coordinator's broker id.
        coordinator: NodeId,
    },
    /// The consumer joined a new generation of its group.
    Joined {
        /// The consumer's member id.
        member_id: String,
        /// The generation; with the consumer protocol, the member epoch.
        generation: i32,
    },
    /// The coordinator accepted a heartbeat.
    HeartbeatAcked,
    /// A new assignment took effect.
    Assigned {
        /// The complete assignment, which may be empty.
        partitions: Vec<TopicPartition>,
    },
    /// The next call to [`Consumer::receive`](super::Consumer::receive) revokes partitions. Until then the application
    /// can still commit their offsets.
    Revoking {
        /// The affected partitions. Never empty.
        partitions: Vec<TopicPartition>,
    },
    /// The consumer revoked or lost partitions.
    Revoked {
        /// The affected partitions. Never empty.
        partitions: Vec<TopicPartition>,
        /// Whether the membership had already ended, so that other members may be consuming the partitions.
        is_lost: bool,
    },
    /// The position of a partition was initialized, reset or moved by a seek.
    Positioned {
        /// The partition.
        partition: TopicPartition,
        /// The next offset to read.
        offset: Offset,
        /// Why the position was set.
        reason: PositionReason,
    },
    /// A new leader's log diverges from the consumed records, and `auto.offset.reset` is `none`. The partition is not
    /// fetched until the application seeks. This corresponds to the Java consumer's `LogTruncationException` (KIP-320).
    LogTruncated {
        /// The partition.
        partition: TopicPartition,
        /// The position that is no longer valid.
        fetch_offset: Offset,
        /// The first offset known to differ from the consumed records, or `None` if the leader does not know the leader
        /// epoch of the last consumed record.
        divergent_offset: Option<Offset>,
    },
    /// The application has received all records that the partition had at the latest fetch. Reported only with
    /// `enable.partition.eof`, once per position.
    PartitionEnd {
        /// The partition.
        partition: TopicPartition,
        /// The next offset to read.
        offset: Offset,
    },
    /// The cluster reports an error for a subscribed or assigned topic, for example that it does not exist. The
    /// consumer keeps waiting for the topic.
    TopicUnavailable {
        /// The topic's name.
        topic: Arc<str>,
        /// The error code.
        error: ErrorCode,
    },
    /// The application did not poll within `max.poll.interval.ms`. The consumer leaves the group and rejoins on the
    /// next poll.
    Stalled,
    /// A commit was started. Exactly one `Committed` or `CommitFailed` follows.
    CommitRequested {
        /// The id of the commit.
        commit: CommitId,
        /// The offsets passed to `commit_offsets`. For any other commit, the current positions, except those known to
        /// be committed already. May be empty.
        offsets: Vec<(TopicPartition, Offset)>,
    },
    /// The coordinator stored a commit.
    Committed {
        /// The id of the commit.
        commit: CommitId,
    },
    /// A commit failed and will not be retried. If an attempt got no response, the coordinator may still have stored
    /// it.
    CommitFailed {
        /// The id of the commit.
        commit: CommitId,
        /// The cause of the failure.
        error: ErrorCode,
    },
    /// An error that is unlikely to resolve by itself. For most errors, the consumer retries after a backoff. After
    /// `FENCED_INSTANCE_ID` it closes, and after `OFFSET_OUT_OF_RANGE` it waits for a seek. `OFFSET_OUT_OF_RANGE` is
    /// reported only if `auto.offset.reset` is `none`, and can also mean that the group has no committed offset.
    Error {
        /// The partition; `None` if the error concerns the group.
        partition: Option<TopicPartition>,
        /// The error code.
        error: ErrorCode,
    },
}

/// Identifies a commit of one consumer. Ids start at 1.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct CommitId(pub u64);

/// Why a position was set.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PositionReason {
    /// The position is the group's committed offset.
    Committed,
    /// There is no committed offset, and `auto.offset.reset` is `earliest`.
    Earliest,
    /// There is no committed offset, and `auto.offset.reset` is `latest`.
    Latest,
    /// The position was out of range and was reset according to `auto.offset.reset`.
    OutOfRange,
    /// A new leader's log diverges from the consumed records at this offset (KIP-320).
    Truncated,
    /// The application called `seek`.
    Seek,
}

/// The work that is waiting for the next poll.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct WantsPoll {
    /// Records are buffered.
    pub records: bool,
    /// A rebalance cannot advance until the application polls.
    pub rebalance: bool,
}
