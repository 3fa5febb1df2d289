//! The kinds of events.

use alloc::format;
use alloc::string::String;
use alloc::sync::Arc;

use ottla_extension::event::names::*;
use ottla_extension::problem::Stall;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LeaderEpoch, NodeId, Offset, PartitionId, PartitionName, ProducerId, Uuid};
use ottla_storage_api::log::RemovalReason;
use ottla_storage_api::memory::StateKind;

use super::damage::DamageChange;
use super::field::IfSome;
use super::group::GroupChange;
use super::level::Level::{Alarm, Info, Notice, Trace};
use super::metadata::MetadataEventKind;
use super::moves::MoveChange;
use super::remote::RemoteChange;
use super::share::ShareChange;
use super::table::events;
use super::transaction::TransactionChange;
use super::{id, stall};
use crate::interface::memory::BudgetReport;

const DUPLICATE_BROKER_ID: &str =
    "a broker with this id still has an active session: either this node's previous incarnation or another node";

events! {
    /// The kind of an event, with its fields.
    ///
    /// `node` is the broker that reports the event, `reason` is an explanation for the operator, and `leo` is the log
    /// end offset.
    #[derive(Debug, Clone, PartialEq)]
    #[non_exhaustive]
    pub enum EventKind;

    /// A cluster metadata event.
    Metadata(event: MetadataEventKind) => event.level(), event.name(), on event.subject(), {} + event;

    /// The node started a graceful shutdown.
    BrokerStopping { node: NodeId } => Info, BROKER_STOPPING, on id::broker(node), { node };

    /// The broker stops, because it has been removed from the cluster.
    BrokerRemoved { node: NodeId } => Notice, BROKER_REMOVED, on id::broker(node), { node };

    /// The node is shutting down, but the controller did not move its leaderships to other brokers.
    ControlledShutdownFailed { node: NodeId } => Alarm, HANDOVER_FAILED, on id::broker(node), {
        reason: "the controller did not respond; partitions led by this broker have no leader until the controller \
                 fences it",
    };

    /// The controller rejected the broker's registration with `code`, and the broker will retry for a while.
    BrokerRegistrationPending { node: NodeId, code: ErrorCode }
        => Notice, BROKER_REGISTRATION_PENDING, on id::broker(node), {
            code,
            reason: IfSome((*code == ErrorCode::DuplicateBrokerRegistration).then_some(DUPLICATE_BROKER_ID)),
        };

    /// The leader's ISR is smaller than `min.insync.replicas`. `in_sync` includes the leader. Reported at most once
    /// every ten minutes per topic.
    UnderMinIsr { part: PartitionName, in_sync: usize } => Alarm, ISR_INSUFFICIENT, on id::part(part), {
        in_sync,
        reason: "the ISR is smaller than min.insync.replicas; writes with acks=all are rejected until more replicas \
                 catch up",
    };

    /// A follower rejected the records that its leader sent, and will fetch them again.
    FetchedRecordsRejected { part: PartitionName, leader: NodeId, reason: String }
        => Alarm, FETCH_REJECTED, on id::part(part), { leader, reason };

    /// A broker has used remote storage, or has failed to. `part` is `None` if that concerns the store as a whole.
    Remote { part: Option<PartitionName>, node: NodeId, change: RemoteChange }
        => change.level(), change.name(),
        on part.as_ref().map_or_else(|| id::broker(node), |part| id::replica(part, node)), {} + change;

    /// Something keeps records of a partition from reaching a share group.
    Share { group: Arc<str>, part: PartitionName, change: ShareChange }
        => change.level(), change.name(), on id::group(group),
        { topic: part.topic, partition: part.partition } + change;

    /// A replica's move to the log directory with the path `log_dir` has started or ended.
    ReplicaMove { part: PartitionName, node: NodeId, log_dir: Arc<str>, change: MoveChange }
        => change.level(), change.name(), on id::replica(part, node), { log_dir } + change;

    /// The records from `base` to `last`, inclusive, were appended to a log, but not yet flushed.
    LogAppended {
        part: PartitionName, node: NodeId, base: Offset, last: Offset, leo: Offset, bytes: u64,
        /// The base offset of the segment that holds the records.
        segment: Offset,
        /// The producer id, if the producer is idempotent.
        producer_id: Option<ProducerId>,
        /// Whether a follower fetched the records from its leader.
        is_fetched: bool,
    } => Trace, LOG_APPENDED, on id::replica(part, node), { base, last, leo, bytes, segment, pid: producer_id };

    /// A log rolled a new segment, whose base offset is `segment`.
    LogRolled { part: PartitionName, node: NodeId, segment: Offset }
        => Info, LOG_ROLLED, on id::replica(part, node), { segment };

    /// A log was truncated to the end offset `to`. Either recovery removed the `bytes` of a torn write, or `bytes` is 0
    /// and a follower removed records that diverge from the leader's log.
    LogTruncated { part: PartitionName, node: NodeId, to: Offset, bytes: u64 }
        => if *bytes > 0 { Alarm } else { Notice }, LOG_TRUNCATED, on id::replica(part, node), { to, bytes };

    /// A newly opened log ends at `got`, but had been flushed up to `expected`, so the records in between are lost.
    LossDetected { part: PartitionName, node: NodeId, expected: Offset, got: Offset }
        => Alarm, LOSS_DETECTED, on id::replica(part, node), { expected, got };

    /// Records were deleted from the start of a log. `removed` counts the deleted segments, and is 0 if only the log
    /// start offset moved.
    LogExpired { part: PartitionName, node: NodeId, new_start: Offset, reason: ExpiryReason, removed: u32 }
        => Info, LOG_EXPIRED, on id::replica(part, node), { new_start, reason: reason.name(), removed };

    /// A log was compacted below `clean_to`, keeping the latest record for each key. The sizes are those of the input
    /// segments and of their replacements.
    LogCompacted {
        part: PartitionName, node: NodeId,
        /// The log start offset, which compaction does not change.
        new_start: Offset,
        /// The decrease in the number of segments.
        removed: u32,
        clean_to: Offset, bytes_before: u64, bytes_after: u64,
    } => Info, LOG_COMPACTED, on id::replica(part, node),
        { new_start, reason: "compact", removed, clean_to, bytes_before, bytes_after };

    /// Damage was found in a log, or its repair has advanced.
    LogDamage { part: PartitionName, node: NodeId, change: DamageChange }
        => change.level(), change.name(), on id::replica(part, node), {} + change;

    /// The background scrubber has completed a step, whose `bytes` count toward its rate.
    LogsScrubbed { node: NodeId, bytes: u64 } => Trace, LOGS_SCRUBBED, on id::broker(node), { bytes };

    /// Compaction found corrupt data. The log is not compacted again until it is repaired or the node restarts, so it
    /// keeps growing.
    LogUncleanable { part: PartitionName, node: NodeId, reason: String }
        => Alarm, LOG_UNCLEANABLE, on id::replica(part, node), { reason };

    /// A log was flushed to disk, so all records below `up_to` are durable.
    LogFlushed { part: PartitionName, node: NodeId, up_to: Offset }
        => Trace, LOG_FLUSHED, on id::replica(part, node), { up_to };

    /// The high watermark advanced.
    HighWatermarkAdvanced { part: PartitionName, from: Offset, to: Offset }
        => Trace, HW_ADVANCED, on id::part(part), { from, to };

    /// The last stable offset advanced.
    LastStableOffsetAdvanced { part: PartitionName, from: Offset, to: Offset }
        => Trace, LSO_ADVANCED, on id::part(part), { from, to };

    /// A replica's log is open, and the partition is online. `start` is the log start offset.
    PartitionOnline { part: PartitionName, epoch: LeaderEpoch, start: Offset, leo: Offset }
        => Info, PART_ONLINE, on id::part(part), { epoch, start, leo };

    /// A replica is offline.
    PartitionOffline { part: PartitionName, reason: String } => Alarm, PART_OFFLINE, on id::part(part), { reason };

    /// A disk, a link or a follower makes no progress, or too little. With `has_failover`, the node acts on it.
    StallBegan { node: NodeId, stall: Stall, has_failover: bool } => Alarm, STALL_BEGAN, on id::broker(node), {
        type: stall.kind.name(),
        reason: stall.detail,
        action: stall::action(stall.kind, *has_failover),
        follower: IfSome(stall.follower),
    };

    /// What had stalled has worked for a while.
    StallEnded { node: NodeId, stall: Stall } => Notice, STALL_ENDED, on id::broker(node),
        { type: stall.kind.name(), was: stall.detail, follower: IfSome(stall.follower) };

    /// A broker has withdrawn its replica because of a full disk, a corrupt log or a stall. The replica has left the
    /// ISR and cannot be elected until the broker restores it. `reason` also says what happens next.
    ReplicaWithdrawn { part: PartitionName, reason: &'static str }
        => Alarm, REPLICA_WITHDRAWN, on id::part(part), { reason };

    /// A withdrawn replica may rejoin the ISR.
    ReplicaRestored { part: PartitionName } => Notice, REPLICA_RESTORED, on id::part(part), {};

    /// A log directory has too little free space for a write. Reads and retention continue. `reason` has the path, the
    /// free bytes, and the first rejected write.
    LogDirFull { node: NodeId, directory_id: Uuid, reason: String }
        => Alarm, LOGDIR_FULL, on id::log_dir(directory_id), { node, reason };

    /// A log directory is nearly full, so ordinary retention applies to its held topics again.
    HoldsSuspended { node: NodeId, directory_id: Uuid }
        => Alarm, HOLD_SUSPENDED, on id::log_dir(directory_id), { node };

    /// A log directory that was full accepts writes again.
    LogDirWritable { node: NodeId, directory_id: Uuid }
        => Notice, LOGDIR_WRITABLE, on id::log_dir(directory_id), { node };

    /// A batch was acknowledged, `latency_us` after its request arrived. An earlier attempt had already appended a
    /// duplicate.
    ProducerAcked { part: PartitionName, base_offset: Offset, latency_us: u64, is_duplicate: bool }
        => Trace, PRODUCER_ACKED, on id::part(part), { base_offset, latency_us, duplicate: is_duplicate };

    /// A batch was rejected.
    ProducerFailed { part: PartitionName, code: ErrorCode } => Info, PRODUCER_FAILED, on id::part(part), { code };

    /// A fetch from `offset` returned the batches below `next_offset` to a consumer, after waiting for `wait_us`.
    FetchCompleted {
        part: PartitionName, offset: Offset, next_offset: Offset, bytes: u64, isolation: Isolation, wait_us: u64,
    } => Trace, FETCH_RESPONSE, on id::part(part),
        { offset, next_offset, bytes, purpose: "consumer", isolation: isolation.name(), wait_us };

    /// A group's membership or state changed.
    Group { group: Arc<str>, change: GroupChange } => change.level(), change.name(), on id::group(group), {} + change;

    /// A group committed an offset, which is the next one to consume.
    OffsetCommitted { group: Arc<str>, part: PartitionName, offset: Offset }
        => Trace, COMMIT_STORED, on id::group(group), { topic: part.topic, partition: part.partition, offset };

    /// A memory budget has begun to reject new state. Not reported again until memory has become available.
    MemoryExhausted { node: NodeId, report: BudgetReport } => Alarm, MEMORY_FULL, on id::broker(node), {
        budget: report.usage.kind.name(),
        used_bytes: report.usage.used_bytes,
        total_bytes: report.usage.total_bytes,
        max_bytes: report.usage.max_bytes,
        client: report.top_client,
    };

    /// At most half of an exhausted memory budget is still in use.
    MemoryAvailable { node: NodeId, kind: StateKind }
        => Notice, MEMORY_AVAILABLE, on id::broker(node), { budget: kind.name() };

    /// The group coordinator loaded a partition of its topic.
    GroupsLoaded { partition: PartitionId, groups: usize, took_us: u64 }
        => Info, GROUPS_LOADED, on id::partition("__consumer_offsets", partition), { groups, took_us };

    /// The state of a transactional id changed.
    Transaction { id: Arc<str>, change: TransactionChange }
        => change.level(), change.name(), on format!("txn:{id}"), {} + change;

    /// The transaction coordinator loaded a partition of its topic, with that many transactional ids.
    TransactionsLoaded { partition: PartitionId, ids: usize, took_us: u64 }
        => Info, TXNS_LOADED, on id::partition("__transaction_state", partition), { ids, took_us };

    /// The share coordinator loaded a partition of its topic.
    ShareStateLoaded { partition: PartitionId, share_partitions: usize, took_us: u64 }
        => Info, SHARES_LOADED, on id::partition("__share_group_state", partition), { share_partitions, took_us };

    /// A coordinator failed to load a partition of its internal topic, so the state in it is unavailable.
    CoordinatorLoadFailed { part: PartitionName, reason: String }
        => Alarm, COORDINATOR_FAILED, on id::part(part), { reason };

    /// An invariant was violated. `name` is that of the check, such as `offsets-out-of-order`; see
    /// docs/internals/simulator.md. `detail` has the values, and this node's replica of the partition that it names
    /// goes offline.
    InvariantViolated { name: &'static str, detail: String }
        => Alarm, INVARIANT_VIOLATED, on format!("invariant:{name}"), { name, detail };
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
    /// Either limit, applied by the leader or to remote segments.
    Retention,
}

impl ExpiryReason {
    const fn name(self) -> &'static str {
        match self {
            Self::Time => "time",
            Self::Size => "size",
            Self::DeleteRecords => "delete_records",
            Self::Retention => "retention",
        }
    }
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

impl Isolation {
    const fn name(self) -> &'static str {
        match self {
            Self::ReadUncommitted => "read_uncommitted",
            Self::ReadCommitted => "read_committed",
        }
    }
}
