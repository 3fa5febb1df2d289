//! The faults and the other events of a simulation that can excuse an operation.

use std::ops::Range;

use ottla_collections::OrdMap;
use ottla_protocol::ids::{LogId, TopicId};

use super::{LateRequest, OpKind, Operation, Tp};

/// What has happened around the clients' operations. Checkers read it through [`super::History::exempts`].
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Circumstances {
    /// The data lost to dropped fsyncs.
    pub losses: Vec<FsyncLoss>,
    /// The periods in which machines had faults that can justify errors.
    pub fault_windows: Vec<FaultWindow>,
    /// The replicas that were emptied because their leader had deleted what they had, each with its new start offset.
    pub resets: Vec<(LogId, i64)>,
    /// When a machine served clients without knowing a topic that was created while it was starting, in µs.
    pub late_topics: OrdMap<(TopicId, usize), Range<u64>>,
    /// The partitions for which a reassignment was requested.
    pub reassigned: Vec<LogId>,
    /// The partitions that were added to a topic, each with the time until which some node did not know it.
    pub added_partitions: Vec<(LogId, u64)>,
    /// The replicas that were deleted, each with its machine and the time.
    pub deleted_replicas: Vec<(usize, LogId, u64)>,
    /// The transactional requests that arrived late.
    pub late_requests: Vec<LateRequest>,
    /// The replicas that have applied retention.
    pub retentions: Vec<Retention>,
    /// Each time that retention has advanced the log start offset of a replica.
    pub expirations: Vec<Expiration>,
    /// The most that a broker's wall clock has been ahead, in ms.
    pub max_clock_error_ms: i64,
}

/// The most that a replica had when it applied retention.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Retention {
    /// The partition.
    pub tp: Tp,
    /// The highest log end offset.
    pub end_offset: i64,
    /// The highest number of uncommitted offsets.
    pub uncommitted: i64,
}

/// A deletion of one replica's oldest records by retention.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Expiration {
    /// The partition.
    pub log: LogId,
    /// The new log start offset.
    pub start_offset: i64,
    /// When the records were deleted, in µs of simulation time.
    pub at: u64,
}

/// Records lost in a power failure because of a dropped fsync, that is, an fsync that the disk reported as successful
/// without persisting the data. Earlier records must survive. From the first lost offset onward the log may be
/// truncated, and earlier responses about those offsets are invalid.
///
/// As in Kafka, recovery trusts the batches below the recovery point, so the log may instead keep a hole that the
/// replica does not know of. Later responses about the offsets in the hole are then unreliable too, for two reasons.
/// First, the replica may acknowledge a retry of a lost batch, because it detects duplicates from its producer state
/// without reading the log. Second, an intact replica may serve the lost records, and the replica with the hole may
/// then become the leader. The durability guarantees assume a disk that honors fsync.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FsyncLoss {
    /// The partition.
    pub tp: Tp,
    /// The first offset that may have been lost.
    pub from: i64,
    /// The log end offset after recovery. The offsets from `from` up to this one (exclusive) may be a hole.
    pub recovered_end: i64,
    /// The latest time at which a response sent before the loss could have reached a client, in µs of simulation time.
    pub observed_until: u64,
}

impl FsyncLoss {
    /// Returns whether a response about `offset` that was received at `observed_at` may describe the log as it was
    /// before this loss.
    #[must_use]
    pub const fn may_outdate(&self, offset: i64, observed_at: u64) -> bool {
        let may_have_hole = self.from < self.recovered_end;
        observed_at <= self.observed_until || (may_have_hole && offset < self.recovered_end)
    }
}

/// The kind of fault in a fault window.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MachineFault {
    /// The disk was full.
    DiskFull,
    /// The disk returned I/O errors until the node restarted.
    DiskFailed,
    /// Files of partition logs were damaged.
    Damaged,
    /// Disk jobs were slow or hung.
    DiskStalled,
    /// The node was down or shutting down.
    Down,
    /// The node was paused, or its network links were partitioned or slow. Requests may have been held back.
    Isolated,
    /// The node led this partition according to its own metadata, although newer metadata had taken that leadership
    /// away. This can outlast any fault of the node itself, because no node gets metadata while the quorum has no
    /// leader.
    DeposedLeader(LogId),
    /// The same for a partition of `__consumer_offsets`.
    DeposedCoordinator,
    /// The same for a partition of `__share_group_state`.
    DeposedShareCoordinator,
    /// The node restarted before its full disk had let it create this log, and waited for a leader to copy it from.
    MissingLog(LogId),
    /// The node could not read this log from remote storage, because of a fault or because the segment was deleted.
    RemoteReadFailed(LogId),
}

/// A period in which a machine had a fault. The checkers accept errors during this period that they would otherwise
/// report as anomalies.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FaultWindow {
    /// The machine's index.
    pub machine: usize,
    /// The kind of fault.
    pub kind: MachineFault,
    /// When the fault started, in µs of simulation time.
    pub from: u64,
    /// When service must be back to normal, in µs of simulation time.
    pub until: u64,
}

impl FaultWindow {
    /// Returns whether the operation was in flight during this window.
    #[must_use]
    pub const fn overlaps(&self, op: &Operation) -> bool {
        self.from <= op.completed && self.until >= op.invoked
    }
}

impl Circumstances {
    /// Returns whether the responding machine was deposed as the operation's leader or coordinator, without knowing it.
    /// Such a node commits nothing, but can serve stale state: as in Apache Kafka, reads are served without a lease. A
    /// fault alone excuses nothing. Always false without replication.
    #[must_use]
    pub fn may_be_stale(&self, op: &Operation) -> bool {
        let is_for_coordinator = matches!(
            op.kind,
            OpKind::Commit { .. }
                | OpKind::Committed { .. }
                | OpKind::Own { .. }
                | OpKind::JoinOrHeartbeat { .. }
                | OpKind::DescribeGroup { .. }
        );

        self.faults_of_server(op).any(|fault| match fault {
            MachineFault::DeposedCoordinator => is_for_coordinator,
            MachineFault::DeposedLeader(log) => !is_for_coordinator && op.kind.tp().is_some_and(|tp| tp.may_be(log)),
            _ => false,
        })
    }

    /// Returns whether the responding replica had this kind of fault during the operation.
    #[must_use]
    pub fn server_had_fault(&self, kind: MachineFault, op: &Operation) -> bool {
        self.faults_of_server(op).any(|fault| fault == kind)
    }

    fn faults_of_server(&self, op: &Operation) -> impl Iterator<Item = MachineFault> {
        let machine = op.server.map(|server| server.machine);
        let windows = self.fault_windows.iter().filter(move |it| Some(it.machine) == machine && it.overlaps(op));
        windows.map(|window| window.kind)
    }

    /// Returns whether a leader may have written a retry at offset `second` without knowing of the original at `first`.
    /// As in Apache Kafka, a replica that was emptied has no producer state for the batches that it skipped, and
    /// neither has one in whose log a dropped fsync has left a hole.
    #[must_use]
    pub fn may_have_forgotten(&self, tp: &Tp, first: i64, second: i64) -> bool {
        self.resets.iter().any(|(log, at)| tp.may_be(*log) && first < *at && *at <= second)
            || self.losses_of(tp).any(|loss| loss.from <= first && first < loss.recovered_end && first < second)
    }

    /// Returns whether retention had deleted the record at `offset` from some replica by the time `at`.
    #[must_use]
    pub fn has_expired(&self, tp: &Tp, offset: i64, at: u64) -> bool {
        self.expirations.iter().any(|it| tp.may_be(it.log) && offset < it.start_offset && it.at <= at)
    }

    /// Returns whether the response may have come from a broker that had just started, and did not know `topic` yet.
    #[must_use]
    pub fn may_lack_topic(&self, op: &Operation, topic: TopicId) -> bool {
        self.late_topics.iter().any(|(&(id, machine), period)| {
            let is_server = op.server.is_none_or(|server| server.machine == machine);
            id == topic && is_server && period.start <= op.completed && op.invoked <= period.end
        })
    }

    /// Returns whether an operation is about an added partition that some node did not know yet at time `at`.
    #[must_use]
    pub fn is_on_new_partition(&self, op: &Operation, at: u64) -> bool {
        let Some(tp) = op.kind.tp() else { return false };
        self.added_partitions.iter().any(|(log, until)| tp.may_be(*log) && at <= *until)
    }

    /// Returns whether a dropped fsync invalidates a response about `offset` that was received at `observed_at`.
    #[must_use]
    pub fn is_invalidated(&self, tp: &Tp, offset: i64, observed_at: u64) -> bool {
        self.losses_of(tp).any(|loss| offset >= loss.from && loss.may_outdate(offset, observed_at))
    }

    /// Returns the fsync losses that may apply to this partition.
    pub fn losses_of(&self, tp: &Tp) -> impl Iterator<Item = &FsyncLoss> {
        self.losses.iter().filter(|loss| loss.tp.may_equal(tp))
    }

    /// Returns whether a dropped fsync has lost any data of this partition.
    #[must_use]
    pub fn has_loss(&self, tp: &Tp) -> bool {
        self.losses_of(tp).next().is_some()
    }

    /// Returns the first offset of a partition affected by a dropped fsync, or `i64::MAX` if there is none.
    #[must_use]
    pub fn first_lost_offset(&self, tp: &Tp) -> i64 {
        self.losses_of(tp).map(|loss| loss.from).min().unwrap_or(i64::MAX)
    }

    /// Returns the faults that any machine had during the operation.
    pub fn faults_during(&self, op: &Operation) -> impl Iterator<Item = MachineFault> {
        self.fault_windows.iter().filter(move |window| window.overlaps(op)).map(|window| window.kind)
    }
}
