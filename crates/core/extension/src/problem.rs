//! The problems that only a node itself knows of. These are facts: `ottla-health` decides what they mean.

use std::ops::Range;
use std::sync::Arc;

use ottla_protocol::ids::{NodeId, Offset, PartitionName, Timestamp};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::loss::Loss;
use super::mirror::MirrorStatus;
use super::quorum::MemberStatus;
use super::volume::VolumeUsage;

/// A condition of a node that needs attention, or that the node is recovering from.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "kind", content = "facts", rename_all = "snake_case")]
pub enum NodeProblem {
    /// The node has had no contact with an active controller for longer than an election takes.
    NoController,
    /// Accompanies `no_controller` with the state of the node's metadata log (ADR 0041).
    Leaderless(MemberStatus),
    /// The node is a voter, and may not vote until it has recovered its metadata log.
    VoterRecovering,
    /// A file of the node's metadata log is damaged, and has not been replaced yet.
    MetadataDamaged,
    /// The broker serves only super users, because `ottla.access.hold` is set.
    AccessOnHold,
    /// Other machines can reach listeners that have no authentication.
    Open {
        /// The names of those listeners.
        listeners: Vec<Arc<str>>,
        /// Whether they serve every address, and not only trusted networks.
        serves_everyone: bool,
    },
    /// The node's wall clock differs from the time on which most nodes agree (ADR 0053).
    WrongClock {
        /// How far it is ahead. Negative if it is behind.
        ahead_ms: i64,
    },
    /// A disk, a link or a follower is alive, but holds writes back (ADR 0032).
    Stall(Stall),
    /// The log directory with this path rejects writes for lack of space.
    LogDirFull(Arc<str>),
    /// The volume of a log directory is full or nearly full, or its growth will fill it.
    LowSpace(VolumeUsage),
    /// A topic keeps expired records for a group, or cannot because the disk is nearly full (ADR 0048).
    RetentionHold(HoldProblem),
    /// A log directory has stray logs, which use space but are never served.
    StrayLogs {
        /// The path of the log directory.
        log_dir: Arc<str>,
        /// The number of stray directories in it.
        count: usize,
        /// Their total size.
        size_bytes: u64,
    },
    /// The node leads this partition of an internal topic, but cannot load its groups or transactions.
    CoordinatorFailed(ReplicaProblem),
    /// The replica's log cannot be used.
    ReplicaOffline(ReplicaProblem),
    /// The replica has left the ISR on its own, and cannot be elected.
    ReplicaWithdrawn(ReplicaProblem),
    /// The replica cannot serve these records (ADR 0019).
    Damage(DamageProblem),
    /// The node leads a partition that may have lost records, and no operator has acknowledged that (ADR 0044).
    RecordsLost {
        /// The partition.
        name: PartitionName,
        /// Where, when and why.
        loss: Loss,
    },
    /// Compaction has found records in this replica that it cannot read, and no longer cleans it.
    LogUncleanable(PartitionName),
    /// The node leads this first partition of a topic that is hidden until its restore is complete (ADR 0028).
    RestoreUnfinished(PartitionName),
    /// The node leads the state of a mirror that has not been promoted (ADR 0042).
    Mirror(MirrorStatus),
    /// The node leads a partition in which its lag monitor has the verdict `stuck_at_offset` for a group (ADR 0012).
    GroupStuck(StuckProblem),
    /// A share group's dead letters cannot be written, so its window in this partition cannot advance.
    DeadLettersFailing(ShareProblem),
    /// The node coordinates a share group whose dead-letter topic has records that no redrive has handled.
    DeadLettersWaiting(WaitingDeadLetters),
    /// Members of a share group fetch from a partition for which the share coordinator has no state.
    ShareStateMissing(ShareProblem),
    /// Requests to remote storage fail for this reason.
    RemoteStorageFailing(Arc<str>),
    /// The broker neither uploads nor backs up, because `ottla.remote.storage.read.only` is set.
    RemoteStorageReadOnly,
    /// The replica's segments cannot be uploaded, read or deleted, or some of its records are in neither tier.
    Tiering(ReplicaProblem),
    /// The broker has records, but nobody has turned backups on or off.
    NoBackup {
        /// Whether the broker has an object store.
        has_store: bool,
    },
    /// A restore would lose more than `ottla.backup.interval.ms` of the cluster's writes, or the backup fails in
    /// another way.
    BackupOverdue(BackupProblem),
    /// The backup lacks records of a deleted topic, so an undo would lose them (ADR 0037). The reason names them.
    DeletedTopicIncomplete(BackupProblem),
    /// One kind of client state is near its memory budget (ADR 0033).
    MemoryBudget(BudgetProblem),
    /// The node has almost as many connections as it accepts.
    ConnectionsNearLimit {
        /// The number of open connections.
        open: usize,
        /// The number at which new clients are not served.
        max: usize,
    },
    /// A certificate in a listener's chain expires soon, or has expired.
    CertificateExpiring {
        /// The name of the listener.
        listener: Arc<str>,
        /// The end of the certificate's validity.
        expires_at: Timestamp,
        /// Whether that time has passed, by the node's clock.
        has_expired: bool,
    },
    /// A problem that a node of another release has reported, and that this release cannot read.
    #[serde(untagged)]
    Unknown {
        /// The name that the node gave it.
        kind: String,
    },
}

/// Why records are missing from the backup.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct BackupProblem {
    /// The cause, in words.
    pub reason: Arc<str>,
    /// What the backup waits for, unless it has failed for a reason of its own.
    pub awaited: Option<Awaited>,
}

/// The part of the cluster without which a task cannot continue.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Awaited {
    /// The logs on these brokers.
    Brokers(Vec<NodeId>),
    /// A leader of this partition.
    Leader(PartitionName),
    /// The writes to this topic.
    Writes(Arc<str>),
}

/// The held retention of a topic's replicas in one log directory.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct HoldProblem {
    /// The partition that keeps the most expired records, among those that the broker leads if there are any.
    pub name: PartitionName,
    /// Whether the broker leads it.
    pub is_leader: bool,
    /// The group that it waits for. Only a leader knows that, and only if the coordinators have answered.
    pub group: Option<Arc<str>>,
    /// The size of the expired records that the replicas keep.
    pub held_bytes: u64,
    /// Whether ordinary retention applies, because the volume is nearly full.
    pub is_suspended: bool,
    /// Whether the topic does not list the group, and waits for it only because it is active.
    #[serde(default)]
    pub is_unlisted: bool,
    /// The log directory, unless the records leave it for tiered storage, or the reader may not see it.
    pub log_dir: Option<HoldingDir>,
}

/// A log directory with held retention.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct HoldingDir {
    /// The directory's path.
    pub path: Arc<str>,
    /// The size of the expired records that all its topics keep.
    pub held_bytes: u64,
    /// The size of its volume, or 0 if that is unknown.
    pub total_bytes: u64,
    /// The free space of its volume.
    pub usable_bytes: u64,
}

/// A record that a group's consumers do not get past.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
pub struct StuckProblem {
    /// The group.
    pub group: Arc<str>,
    /// The partition.
    pub name: PartitionName,
    /// The first record that the group has not committed.
    pub offset: Offset,
}

/// A share-partition that has a problem.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ShareProblem {
    /// The share group.
    pub group: Arc<str>,
    /// The partition that the group consumes.
    pub name: PartitionName,
    /// The cause, in words.
    pub reason: Arc<str>,
    /// The dead-letter topic, if the cause is that it does not exist.
    pub missing_topic: Option<Arc<str>>,
    /// The dead-letter topic, if the cause is that a write to it has failed.
    pub awaited: Option<Awaited>,
}

/// The dead letters of a share group that no redrive has handled.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct WaitingDeadLetters {
    /// The share group.
    pub group: Arc<str>,
    /// The first partition of the dead-letter topic that has any.
    pub name: PartitionName,
    /// Their number, in all partitions.
    pub records: u64,
    /// False if the group's configs name the topic. Other groups and consumers may then use it too.
    pub is_default_topic: bool,
    /// Whether the group copies the key and the value of a record into its dead letter.
    pub has_copies: bool,
}

/// Records that a replica cannot serve.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DamageProblem {
    /// The partition.
    pub name: PartitionName,
    /// Whether the replica is the leader.
    pub is_leader: bool,
    /// The offsets of the records.
    pub offsets: Range<Offset>,
    /// Whether the records can come back.
    pub outlook: Outlook,
    /// The path of the log directory that holds the replica.
    pub log_dir: Option<Arc<str>>,
}

/// Whether damaged records can come back.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Outlook {
    /// The repair is in progress.
    Repairing,
    /// No running replica has an intact copy.
    Unrepairable,
}

/// A replica that has a problem.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ReplicaProblem {
    /// The partition.
    pub name: PartitionName,
    /// Whether the replica is the leader.
    pub is_leader: bool,
    /// The cause, in words.
    pub reason: Arc<str>,
    /// What the replica waits for, if the cause lies elsewhere in the cluster.
    pub awaited: Option<Awaited>,
}

/// What makes no progress, or too little.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum StallKind {
    /// Disk jobs in one of the node's log directories do not complete.
    HungLogDir,
    /// Other leaders have removed the node's replicas from their ISRs.
    Slow,
    /// Several followers are alive, but send no requests to the node.
    Unreachable,
    /// The node cannot reach a broker that the others can.
    BrokenLink,
    /// Another broker's replicas hold back the partitions that the node leads.
    Follower,
}

impl StallKind {
    /// All kinds.
    pub const ALL: [Self; 5] = [Self::HungLogDir, Self::Slow, Self::Unreachable, Self::BrokenLink, Self::Follower];

    /// Returns the name that logs and metrics use.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::HungLogDir => "hung_disk",
            Self::Slow => "slow_broker",
            Self::Unreachable => "unreachable_broker",
            Self::BrokenLink => "broken_link",
            Self::Follower => "stalled_follower",
        }
    }
}

/// A part of the cluster that is alive, but holds writes back.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Stall {
    /// The kind of part.
    pub kind: StallKind,
    /// The other broker, if the kind is [`StallKind::Follower`].
    pub follower: Option<NodeId>,
    /// Names the log directory or the brokers, and the symptom.
    pub detail: Arc<str>,
    /// False if the symptom has gone, and the node only waits to see whether it returns.
    pub is_current: bool,
}

/// A memory budget that is more than two thirds full.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct BudgetProblem {
    /// The kind of state, such as `producer_ids`.
    pub state: String,
    /// The property that raises the limit.
    pub property: String,
    /// The estimated memory of this kind of state.
    pub used_bytes: u64,
    /// The estimated memory of all kinds that count toward the limit.
    pub total_bytes: u64,
    /// The limit.
    pub max_bytes: u64,
    /// The size of the whole memory pool.
    pub pool_bytes: u64,
    /// For segments, the partition that has the most.
    pub top_partition: Option<PartitionName>,
    /// The client that has added the most since half of the limit was in use.
    pub top_client: Option<String>,
}

impl NodeProblem {
    /// Returns the partition, if the problem concerns a replica or a share-partition.
    #[must_use]
    pub const fn partition(&self) -> Option<&PartitionName> {
        match self {
            Self::CoordinatorFailed(replica)
            | Self::ReplicaOffline(replica)
            | Self::ReplicaWithdrawn(replica)
            | Self::Tiering(replica) => Some(&replica.name),
            Self::Damage(damage) => Some(&damage.name),
            Self::RetentionHold(hold) => Some(&hold.name),
            Self::GroupStuck(stuck) => Some(&stuck.name),
            Self::LogUncleanable(name) | Self::RestoreUnfinished(name) | Self::RecordsLost { name, .. } => Some(name),
            Self::Mirror(mirror) => Some(&mirror.state),
            Self::DeadLettersFailing(share) | Self::ShareStateMissing(share) => Some(&share.name),
            Self::DeadLettersWaiting(waiting) => Some(&waiting.name),
            Self::MemoryBudget(budget) => budget.top_partition.as_ref(),
            Self::NoController
            | Self::Leaderless(_)
            | Self::VoterRecovering
            | Self::MetadataDamaged
            | Self::AccessOnHold
            | Self::Open { .. }
            | Self::WrongClock { .. }
            | Self::Stall(_)
            | Self::LogDirFull(_)
            | Self::LowSpace(_)
            | Self::StrayLogs { .. }
            | Self::RemoteStorageFailing(_)
            | Self::RemoteStorageReadOnly
            | Self::NoBackup { .. }
            | Self::BackupOverdue(_)
            | Self::DeletedTopicIncomplete(_)
            | Self::ConnectionsNearLimit { .. }
            | Self::CertificateExpiring { .. }
            | Self::Unknown { .. } => None,
        }
    }

    /// Returns the topic of [`Self::partition`].
    #[must_use]
    pub fn topic(&self) -> Option<&str> {
        self.partition().map(|name| &*name.topic)
    }

    /// Returns the group, if the problem concerns one.
    #[must_use]
    #[expect(clippy::wildcard_enum_match_arm, reason = "the other problems concern no group")]
    pub fn group(&self) -> Option<&str> {
        match self {
            Self::DeadLettersFailing(share) | Self::ShareStateMissing(share) => Some(&share.group),
            Self::DeadLettersWaiting(waiting) => Some(&waiting.group),
            Self::GroupStuck(stuck) => Some(&stuck.group),
            Self::RetentionHold(hold) => hold.group.as_deref(),
            _ => None,
        }
    }

    /// Removes paths, and the causes that can name paths or other topics, from the problem of a partition.
    #[expect(clippy::wildcard_enum_match_arm, reason = "the other problems have no partition, or only its name")]
    pub fn redact(&mut self) {
        const HIDDEN: &str = "the cause needs DESCRIBE on the cluster";

        match self {
            Self::CoordinatorFailed(replica)
            | Self::ReplicaOffline(replica)
            | Self::ReplicaWithdrawn(replica)
            | Self::Tiering(replica) => {
                replica.reason = HIDDEN.into();
                replica.awaited = None;
            }
            Self::DeadLettersFailing(share) | Self::ShareStateMissing(share) => {
                share.reason = HIDDEN.into();
                share.missing_topic = None;
                share.awaited = None;
            }
            Self::Damage(damage) => damage.log_dir = None,
            Self::RetentionHold(hold) => hold.log_dir = None,
            Self::Mirror(MirrorStatus { report: Some(report), .. }) if report.first_problem.is_some() => {
                report.first_problem = Some(HIDDEN.into());
            }
            _ => {}
        }
    }
}
