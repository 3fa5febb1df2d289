//! The problems that only a node itself knows of. Metrics, readiness and health checks all read this one list.

use alloc::sync::Arc;
use core::ops::Range;

use ottla_protocol::ids::{Offset, Uuid};

use crate::interface::event::{PartitionName, Stall, StallKind};
use crate::interface::memory::BudgetReport;

/// A condition of a node that needs attention, or that the node is recovering from.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Problem {
    /// The node has had no contact with an active controller for longer than an election takes.
    NoController,
    /// The node is a voter, and may not vote until it has recovered its metadata log.
    VoterRecovering,
    /// A file of the node's metadata log is damaged, and has not been replaced yet.
    MetadataDamaged,
    /// A disk, a link or a follower is alive, but holds writes back (ADR 0032).
    Stall(Stall),
    /// The log directory with this id rejects writes for lack of space.
    LogDirFull(Uuid),
    /// The node leads this partition of an internal topic, but cannot load its groups or transactions.
    CoordinatorFailed(ReplicaProblem),
    /// The replica's log cannot be used.
    ReplicaOffline(ReplicaProblem),
    /// The replica has left the ISR on its own, and cannot be elected.
    ReplicaWithdrawn(ReplicaProblem),
    /// The replica cannot serve these records (ADR 0019).
    Damage(DamageProblem),
    /// The node leads this first partition of a topic that is hidden until its restore is complete (ADR 0028).
    RestoreUnfinished(PartitionName),
    /// A share group's dead letters cannot be written, so its window in this partition cannot advance.
    DeadLettersFailing(ShareProblem),
    /// Members of a share group fetch from a partition for which the share coordinator has no state.
    ShareStateMissing(ShareProblem),
    /// Requests to remote storage fail for this reason.
    RemoteStorageFailing(Arc<str>),
    /// The broker neither uploads nor backs up, because `ottla.remote.storage.read.only` is set.
    RemoteStorageReadOnly,
    /// The replica's segments cannot be uploaded, read or deleted, or some of its records are in neither tier.
    Tiering(ReplicaProblem),
    /// A restore would lose more than `ottla.backup.interval.ms` of the cluster's writes, or the backup fails in
    /// another way, for this reason.
    BackupOverdue(Arc<str>),
    /// The backup lacks these records of a deleted topic, so an undo would lose them (ADR 0037).
    DeletedTopicIncomplete(Arc<str>),
    /// One kind of client state is near its memory budget (ADR 0033).
    MemoryBudget(BudgetReport),
}

/// A share-partition that has a problem.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ShareProblem {
    /// The share group.
    pub group: Arc<str>,
    /// The partition that the group consumes.
    pub name: PartitionName,
    /// The cause, in words.
    pub reason: Arc<str>,
}

/// Records that a replica cannot serve.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DamageProblem {
    /// The partition.
    pub name: PartitionName,
    /// Whether the replica is the leader.
    pub is_leader: bool,
    /// The offsets of the records.
    pub offsets: Range<Offset>,
    /// Whether the records can come back.
    pub outlook: Outlook,
}

/// Whether damaged records can come back.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Outlook {
    /// The repair is in progress.
    Repairing,
    /// No running replica has an intact copy.
    Unrepairable,
    /// The records were missing from the end of the log, and their offsets are in use again.
    Lost,
}

/// A replica that has a problem.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReplicaProblem {
    /// The partition.
    pub name: PartitionName,
    /// Whether the replica is the leader.
    pub is_leader: bool,
    /// The cause, in words.
    pub reason: Arc<str>,
}

impl Problem {
    /// Returns whether client requests can fail because of this problem. Otherwise it only reduces the redundancy.
    #[must_use]
    pub const fn fails_requests(&self) -> bool {
        match self {
            Self::NoController | Self::LogDirFull(_) | Self::CoordinatorFailed(_) => true,
            Self::VoterRecovering | Self::MetadataDamaged | Self::ReplicaWithdrawn(_) => false,
            Self::RestoreUnfinished(_) | Self::DeletedTopicIncomplete(_) => false,
            // The partitions that could not be handed over still fail.
            Self::Stall(stall) => {
                stall.is_current && matches!(stall.kind, StallKind::HungLogDir | StallKind::Unreachable)
            }
            // These concern one group. Taking the node out of service would only affect the others too.
            Self::DeadLettersFailing(_) | Self::ShareStateMissing(_) => false,
            // Established clients keep working, and the other nodes are likely to hold as much state.
            Self::MemoryBudget(_) => false,
            // The store is the same for all nodes, so the others would not do better.
            Self::RemoteStorageFailing(_) | Self::RemoteStorageReadOnly | Self::Tiering(_) | Self::BackupOverdue(_) => {
                false
            }
            Self::ReplicaOffline(replica) => replica.is_leader,
            Self::Damage(damage) => damage.is_leader || !matches!(damage.outlook, Outlook::Repairing),
        }
    }
}
