//! Events of consumer, share and streams groups. In a streams group, tasks take the place of partitions.

use alloc::string::String;
use alloc::sync::Arc;

use ottla_extension::event::names::*;

use super::level::Level::{Alarm, Info};
use super::table::events;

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

events! {
    /// A change in the group, reported as an event. `epoch` is the group epoch.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub enum Change;

    /// A member was added.
    Joined { member_id: Arc<str> } => Info, MEMBER_JOINED, { member: member_id };

    /// A static member left temporarily. It keeps its partitions until its session times out.
    LeftTemporarily { member_id: Arc<str> } => Info, MEMBER_LEFT, { member: member_id, reason: "left_temporarily" };

    /// A member was removed.
    Left { member_id: Arc<str>, reason: LeaveReason }
        => Info, leave_event(*reason), { member: member_id, reason: leave_reason(*reason) };

    /// The group epoch was bumped, so a new assignment is needed.
    EpochBumped { epoch: i32, trigger: Trigger }
        => Info, REBALANCE_STARTED, { gen: epoch, reason: epoch_trigger(*trigger) };

    /// A new target assignment was computed. `trigger` caused the first epoch bump since the previous one. `moved`
    /// counts the partitions that changed owner or were assigned for the first time.
    Assigned { epoch: i32, trigger: Trigger, moved: usize, members: usize }
        => Info, GROUP_STATE, { state: "Reconciling", gen: epoch, members, moved };

    /// The pattern in `reason` could not be matched against the current topics. Its subscribers keep the previous
    /// matches.
    PatternFailed { reason: String } => Alarm, PATTERN_FAILED, { reason };

    /// The state of a share group's new partitions could not be created, so they are not assigned yet.
    InitializationFailed { reason: String } => Alarm, SHARE_INIT_FAILED, { reason };

    /// A streams group cannot assign tasks. `reason` says which topics are missing or incorrectly partitioned.
    NotReady { reason: String } => Info, GROUP_STATE, { state: "NotReady", reason };

    /// A member of a streams group asked all instances of its application to stop.
    ShutdownRequested { member_id: Arc<str> } => Alarm, GROUP_SHUTDOWN, { member: member_id };

    /// Every member has reached the target assignment of this epoch.
    Stable { epoch: i32 } => Info, REBALANCE_FINISHED, { gen: epoch };

    /// The last member left.
    Emptied { epoch: i32 } => Info, GROUP_STATE, { state: "Empty", gen: epoch };
}

const fn leave_event(reason: LeaveReason) -> &'static str {
    match reason {
        LeaveReason::Requested => MEMBER_LEFT,
        LeaveReason::Replaced => MEMBER_FENCED,
        LeaveReason::SessionExpired
        | LeaveReason::DidNotRevoke
        | LeaveReason::DidNotRejoin
        | LeaveReason::DidNotSync => MEMBER_EXPIRED,
    }
}

const fn leave_reason(reason: LeaveReason) -> &'static str {
    match reason {
        LeaveReason::Requested => "requested",
        LeaveReason::SessionExpired => "session_expired",
        LeaveReason::DidNotRevoke => "did_not_revoke",
        LeaveReason::Replaced => "replaced",
        LeaveReason::DidNotRejoin => "did_not_rejoin",
        LeaveReason::DidNotSync => "did_not_sync",
    }
}

/// Returns the name of an epoch bump's trigger, as used in events and the rebalance history.
pub(crate) const fn epoch_trigger(trigger: Trigger) -> &'static str {
    match trigger {
        Trigger::MemberJoined => "member_joined",
        Trigger::MemberLeft => "member_left",
        Trigger::SessionExpired => "session_expired",
        Trigger::RebalanceMissed => "rebalance_missed",
        Trigger::SubscriptionChanged => "subscription_changed",
        Trigger::PatternResolved => "pattern_resolved",
        Trigger::AssignorChanged => "assignor_changed",
        Trigger::RackChanged => "rack_changed",
        Trigger::TopicsChanged => "topics_changed",
        Trigger::PartitionsInitialized => "partitions_initialized",
        Trigger::OffsetsReset => "offsets_reset",
        Trigger::MemberChanged => "member_changed",
        Trigger::ConfigChanged => "config_changed",
        Trigger::Loaded => "loaded",
    }
}
