//! Events of consumer, share and streams groups. In a streams group, tasks take the place of partitions.

use alloc::string::String;
use alloc::sync::Arc;

/// Why a member was removed from the group.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LeaveReason {
    /// The member left, or an admin client removed it.
    Requested,
    /// The member's session timed out.
    SessionExpired,
    /// The member did not revoke its partitions within its rebalance timeout.
    DidNotRevoke,
    /// A new client with the same instance id replaced the member.
    Replaced,
    /// A classic member did not rejoin within its rebalance timeout.
    DidNotRejoin,
    /// A classic member did not send SyncGroup within its rebalance timeout.
    DidNotSync,
}

/// The cause of a group epoch bump.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Trigger {
    /// A new member joined.
    MemberJoined,
    /// A member left.
    MemberLeft,
    /// A member's session timed out.
    SessionExpired,
    /// A member did not revoke its partitions, rejoin or send SyncGroup within its rebalance timeout.
    RebalanceMissed,
    /// A member's subscription changed.
    SubscriptionChanged,
    /// The set of topics that a pattern matches changed.
    PatternResolved,
    /// The selected assignor changed.
    AssignorChanged,
    /// A member's rack changed.
    RackChanged,
    /// A topic was created, deleted or expanded, or the racks of its replicas changed.
    TopicsChanged,
    /// The state of a share group's new partitions is ready, so that they can be assigned.
    PartitionsInitialized,
    /// The offsets of a share group are being reset.
    OffsetsReset,
    /// The process, client tags or topology epoch of a streams group's member changed.
    MemberChanged,
    /// A config that affects the assignment changed.
    ConfigChanged,
    /// The group was loaded at an epoch that had no assignment yet.
    Loaded,
}

/// A change in the group, reported as an event.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Change {
    /// A member was added.
    Joined {
        /// The member id.
        member_id: Arc<str>,
    },
    /// A static member left temporarily. It keeps its partitions until its session times out.
    LeftTemporarily {
        /// The member id.
        member_id: Arc<str>,
    },
    /// A member was removed.
    Left {
        /// The member id.
        member_id: Arc<str>,
        /// Why the member was removed.
        reason: LeaveReason,
    },
    /// The group epoch was bumped, so a new assignment is needed.
    EpochBumped {
        /// The new group epoch.
        epoch: i32,
        /// The cause of the bump.
        trigger: Trigger,
    },
    /// A new target assignment was computed.
    Assigned {
        /// The group epoch of the assignment.
        epoch: i32,
        /// The cause of the first epoch bump since the previous assignment.
        trigger: Trigger,
        /// The number of partitions that changed owner or were assigned for the first time.
        moved: usize,
        /// The number of members.
        members: usize,
    },
    /// A pattern could not be matched against the current topics. Its subscribers keep the previous matches.
    PatternFailed {
        /// The error message, which includes the pattern.
        reason: String,
    },
    /// The state of a share group's new partitions could not be created, so they are not assigned yet.
    InitializationFailed {
        /// The error message.
        reason: String,
    },
    /// A streams group cannot assign tasks.
    NotReady {
        /// Which topics are missing or incorrectly partitioned.
        reason: String,
    },
    /// A member of a streams group asked all instances of its application to stop.
    ShutdownRequested {
        /// The member id.
        member_id: Arc<str>,
    },
    /// Every member has reached its target assignment.
    Stable {
        /// The assignment epoch.
        epoch: i32,
    },
    /// The last member left.
    Emptied {
        /// The group epoch.
        epoch: i32,
    },
}
