//! The kinds of events.

use alloc::boxed::Box;
use alloc::string::String;
use alloc::sync::Arc;

use ottla_common::extension::problem::Stall;
use ottla_common::log::RemovalReason;
use ottla_common::memory::StateKind;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LeaderEpoch, NodeId, Offset, PartitionId, PartitionName, ProducerId, Uuid};

use super::damage::DamageChange;
use super::metadata::MetadataEventKind;
use super::moves::MoveChange;
use super::offset_expiry::UnreadExpiry;
use super::poll_timeout::PollTimeout;
use super::remote::RemoteChange;
use super::transaction::TransactionChange;
use super::{classic_group, modern_group};
use crate::interface::memory::BudgetReport;

/// A change in a group.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum GroupChange {
    /// A classic group, in which the group leader computes the assignment.
    Classic(classic_group::Change),
    /// A consumer, share or streams group, in which the coordinator computes the assignment.
    Modern(modern_group::Change),
    /// A member of either kind of group exceeded `max.poll.interval.ms` (`consumer.stalled`). The event follows the
    /// member's `member.left` or `member.expired`; a guess is reported only when the client returns.
    Stalled {
        /// The member and its limit.
        timeout: Box<PollTimeout>,
        /// Whether the event is within the rate limit for alarms.
        is_alarm: bool,
    },
    /// The offsets of a group with unread records have expired (`offsets.expired`).
    OffsetsExpired(Box<UnreadExpiry>),
}

impl GroupChange {
    /// Returns whether the group has become stable.
    #[must_use]
    pub const fn completes_rebalance(&self) -> bool {
        matches!(
            self,
            Self::Classic(classic_group::Change::Stable { .. }) | Self::Modern(modern_group::Change::Stable { .. })
        )
    }
}

/// Why records were deleted from the start of a log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ExpiryReason {
    /// `retention.ms`.
    Time,
    /// `retention.bytes`.
    Size,
    /// DeleteRecords (KIP-107).
    DeleteRecords,
}

impl From<RemovalReason> for ExpiryReason {
    fn from(reason: RemovalReason) -> Self {
        match reason {
            RemovalReason::Time => Self::Time,
            RemovalReason::Size => Self::Size,
            RemovalReason::LogStart => Self::DeleteRecords,
        }
    }
}

/// A consumer's isolation level (KIP-98).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Isolation {
    /// All records below the high watermark.
    ReadUncommitted,
    /// All records below the last stable offset, excluding aborted transactions.
    ReadCommitted,
}

/// The kind of an event, with its fields.
#[derive(Debug, Clone, PartialEq)]
#[non_exhaustive]
pub enum EventKind {
    /// A cluster metadata event.
    Metadata(MetadataEventKind),
    /// The node started a graceful shutdown (`broker.stopping`).
    BrokerStopping {
        /// The broker.
        node: NodeId,
    },
    /// The broker stops, because it has been removed from the cluster (`broker.removed`).
    BrokerRemoved {
        /// The broker.
        node: NodeId,
    },
    /// The node is shutting down, but the controller did not move its leaderships to other brokers (`handover.failed`).
    ControlledShutdownFailed {
        /// The broker.
        node: NodeId,
    },
    /// The controller rejected the broker's registration, and the broker will retry for a while
    /// (`broker.registration.pending`).
    BrokerRegistrationPending {
        /// The broker.
        node: NodeId,
        /// The error that the controller returned.
        code: ErrorCode,
    },
    /// The leader's ISR is smaller than `min.insync.replicas` (`isr.insufficient`). Reported at most once every ten
    /// minutes per topic.
    UnderMinIsr {
        /// The partition.
        part: PartitionName,
        /// The ISR size, including the leader.
        in_sync: usize,
    },
    /// A follower rejected the records that its leader sent, and will fetch them again (`fetch.rejected`).
    FetchedRecordsRejected {
        /// The partition.
        part: PartitionName,
        /// The leader that sent the records.
        leader: NodeId,
        /// An explanation for the operator.
        reason: String,
    },
    /// A broker has used remote storage, or has failed to.
    Remote {
        /// The partition, or `None` if the event concerns the store as a whole.
        part: Option<PartitionName>,
        /// The broker.
        node: NodeId,
        /// What has happened.
        change: RemoteChange,
    },
    /// Something keeps records of a partition from reaching a share group.
    Share {
        /// The group id.
        group: Arc<str>,
        /// The partition.
        part: PartitionName,
        /// What has happened.
        change: super::share::ShareChange,
    },
    /// A replica's move to another log directory has started or ended.
    ReplicaMove {
        /// The partition.
        part: PartitionName,
        /// The broker that hosts the replica.
        node: NodeId,
        /// The path of the target log directory.
        log_dir: Arc<str>,
        /// What has happened.
        change: MoveChange,
    },
    /// Records were appended to a log, but not yet flushed (`log.appended`).
    LogAppended {
        /// The partition.
        part: PartitionName,
        /// The broker that hosts the replica.
        node: NodeId,
        /// The first offset.
        base: Offset,
        /// The last offset, inclusive.
        last: Offset,
        /// The log end offset after the append.
        leo: Offset,
        /// Bytes written.
        bytes: u64,
        /// The base offset of the segment that holds the records.
        segment: Offset,
        /// The producer id, if the producer is idempotent.
        producer_id: Option<ProducerId>,
        /// Whether a follower fetched the records from its leader.
        is_fetched: bool,
    },
    /// A log rolled a new segment (`log.rolled`).
    LogRolled {
        /// The partition.
        part: PartitionName,
        /// The broker that hosts the replica.
        node: NodeId,
        /// The base offset of the new segment.
        segment: Offset,
    },
    /// Recovery truncated a torn write, or a follower truncated records that diverge from the leader's log
    /// (`log.truncated`).
    LogTruncated {
        /// The partition.
        part: PartitionName,
        /// The broker that hosts the replica.
        node: NodeId,
        /// The log end offset after truncation.
        to: Offset,
        /// The bytes removed by recovery; 0 for a follower's truncation.
        bytes: u64,
    },
    /// A newly opened log ends below the offset up to which it had been flushed, so the records in between are lost
    /// (`loss.detected`).
    LossDetected {
        /// The partition.
        part: PartitionName,
        /// The broker that hosts the replica.
        node: NodeId,
        /// The minimum expected log end offset.
        expected: Offset,
        /// The actual log end offset.
        got: Offset,
    },
    /// Records were deleted from the start of a log (`log.expired`).
    LogExpired {
        /// The partition.
        part: PartitionName,
        /// The broker that hosts the replica.
        node: NodeId,
        /// The new log start offset.
        new_start: Offset,
        /// Why the records were deleted.
        reason: ExpiryReason,
        /// The number of deleted segments; 0 if only the log start offset moved.
        removed: u32,
    },
    /// Part of a log was compacted, keeping the latest record for each key (`log.compacted`).
    LogCompacted {
        /// The partition.
        part: PartitionName,
        /// The broker that hosts the replica.
        node: NodeId,
        /// The log start offset, which compaction does not change.
        new_start: Offset,
        /// The decrease in the number of segments.
        removed: u32,
        /// The end of the compacted range, exclusive.
        clean_to: Offset,
        /// The size of the input segments, in bytes.
        bytes_before: u64,
        /// The size of the segments that replaced them, in bytes.
        bytes_after: u64,
    },
    /// Damage was found in a log, or its repair has advanced. The change determines the event's name.
    LogDamage {
        /// The partition.
        part: PartitionName,
        /// The broker that hosts the replica.
        node: NodeId,
        /// What has happened.
        change: DamageChange,
    },
    /// The background scrubber has completed a step (`logs.scrubbed`).
    LogsScrubbed {
        /// The broker.
        node: NodeId,
        /// The bytes that count toward the scrubber's rate.
        bytes: u64,
    },
    /// Compaction found corrupt data. The log is not compacted again until it is repaired or the node restarts, so it
    /// keeps growing (`log.uncleanable`).
    LogUncleanable {
        /// The partition.
        part: PartitionName,
        /// The broker that hosts the replica.
        node: NodeId,
        /// An explanation for the operator.
        reason: String,
    },
    /// A log was flushed to disk (`log.flushed`).
    LogFlushed {
        /// The partition.
        part: PartitionName,
        /// The broker that hosts the replica.
        node: NodeId,
        /// All records below this offset are durable.
        up_to: Offset,
    },
    /// The high watermark advanced (`hw.advanced`).
    HighWatermarkAdvanced {
        /// The partition.
        part: PartitionName,
        /// The previous high watermark.
        from: Offset,
        /// The new high watermark.
        to: Offset,
    },
    /// The last stable offset advanced (`lso.advanced`).
    LastStableOffsetAdvanced {
        /// The partition.
        part: PartitionName,
        /// The previous last stable offset.
        from: Offset,
        /// The new last stable offset.
        to: Offset,
    },
    /// A replica's log is open, and the partition is online (`part.online`).
    PartitionOnline {
        /// The partition.
        part: PartitionName,
        /// The leader epoch.
        epoch: LeaderEpoch,
        /// The log start offset.
        start: Offset,
        /// The log end offset.
        leo: Offset,
    },
    /// A replica is offline (`part.offline`).
    PartitionOffline {
        /// The partition.
        part: PartitionName,
        /// An explanation for the operator.
        reason: String,
    },
    /// A disk, a link or a follower makes no progress, or too little (`stall.began`).
    StallBegan {
        /// The node that has detected it.
        node: NodeId,
        /// What has stalled.
        stall: Stall,
        /// Whether the node acts on it.
        has_failover: bool,
    },
    /// What had stalled has worked for a while (`stall.ended`).
    StallEnded {
        /// The node that had detected it.
        node: NodeId,
        /// What had stalled.
        stall: Stall,
    },
    /// A broker has withdrawn its replica because of a full disk, a corrupt log or a stall. The replica has left the
    /// ISR and cannot be elected until the broker restores it (`replica.withdrawn`).
    ReplicaWithdrawn {
        /// The partition.
        part: PartitionName,
        /// The cause and what happens next, for the operator.
        reason: &'static str,
    },
    /// A withdrawn replica may rejoin the ISR (`replica.restored`).
    ReplicaRestored {
        /// The partition.
        part: PartitionName,
    },
    /// A log directory has too little free space for a write (`logdir.full`). Reads and retention continue.
    LogDirFull {
        /// The node that owns the log directory.
        node: NodeId,
        /// The `directory.id` of the log directory.
        directory_id: Uuid,
        /// An explanation for the operator: the path, the free bytes, and the first rejected write.
        reason: String,
    },
    /// A log directory is nearly full, so ordinary retention applies to its held topics again (`hold.suspended`).
    HoldsSuspended {
        /// The node that owns the log directory.
        node: NodeId,
        /// The `directory.id` of the log directory.
        directory_id: Uuid,
    },
    /// A log directory that was full accepts writes again (`logdir.writable`).
    LogDirWritable {
        /// The node that owns the log directory.
        node: NodeId,
        /// The `directory.id` of the log directory.
        directory_id: Uuid,
    },
    /// A batch was acknowledged (`producer.acked`).
    ProducerAcked {
        /// The partition.
        part: PartitionName,
        /// The offset of the batch's first record.
        base_offset: Offset,
        /// The time since the request arrived, in microseconds.
        latency_us: u64,
        /// Whether an earlier attempt had already appended the batch.
        is_duplicate: bool,
    },
    /// A batch was rejected (`producer.failed`).
    ProducerFailed {
        /// The partition.
        part: PartitionName,
        /// The error returned to the producer.
        code: ErrorCode,
    },
    /// A fetch response returned records to a consumer (`fetch.response`).
    FetchCompleted {
        /// The partition.
        part: PartitionName,
        /// The fetch offset.
        offset: Offset,
        /// The offset after the last returned batch.
        next_offset: Offset,
        /// The size of the returned batches, in bytes.
        bytes: u64,
        /// The consumer's isolation level.
        isolation: Isolation,
        /// How long the request waited, in microseconds.
        wait_us: u64,
    },
    /// A group's membership or state changed.
    Group {
        /// The group id.
        group: Arc<str>,
        /// The change.
        change: GroupChange,
    },
    /// A group committed an offset (`commit.stored`).
    OffsetCommitted {
        /// The group id.
        group: Arc<str>,
        /// The partition.
        part: PartitionName,
        /// The committed offset, which is the next offset to consume.
        offset: Offset,
    },
    /// A memory budget has begun to reject new state (`memory.full`). Not reported again until memory has become
    /// available.
    MemoryExhausted {
        /// The node.
        node: NodeId,
        /// The status of the budget.
        report: BudgetReport,
    },
    /// At most half of an exhausted memory budget is still in use (`memory.available`).
    MemoryAvailable {
        /// The node.
        node: NodeId,
        /// The kind of state.
        kind: StateKind,
    },
    /// The coordinator loaded a partition of `__consumer_offsets` (`groups.loaded`).
    GroupsLoaded {
        /// The partition.
        partition: PartitionId,
        /// The number of groups loaded.
        groups: usize,
        /// The load time, in microseconds.
        took_us: u64,
    },
    /// The state of a transactional id changed.
    Transaction {
        /// The transactional id.
        id: Arc<str>,
        /// The change.
        change: TransactionChange,
    },
    /// The coordinator loaded a partition of `__transaction_state` (`txns.loaded`).
    TransactionsLoaded {
        /// The partition.
        partition: PartitionId,
        /// The number of transactional ids loaded.
        ids: usize,
        /// The load time, in microseconds.
        took_us: u64,
    },
    /// The share coordinator loaded a partition of `__share_group_state` (`shares.loaded`).
    ShareStateLoaded {
        /// The partition.
        partition: PartitionId,
        /// The number of share-partitions loaded.
        share_partitions: usize,
        /// The load time, in microseconds.
        took_us: u64,
    },
    /// A coordinator failed to load a partition of its internal topic, so the state in it is unavailable
    /// (`coordinator.failed`).
    CoordinatorLoadFailed {
        /// The partition.
        part: PartitionName,
        /// An explanation for the operator.
        reason: String,
    },
    /// An invariant was violated (`invariant.violated`). This node's replica of the partition named in `detail` goes
    /// offline.
    InvariantViolated {
        /// The name of the check, such as `offsets-out-of-order`; see docs/internals/simulator.md.
        name: &'static str,
        /// The values that violated the invariant.
        detail: String,
    },
}
