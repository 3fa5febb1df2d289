//! Events of groups that use the classic protocol.

use alloc::string::String;

/// Why a member was removed from the group.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LeaveReason {
    /// The member or an admin client sent LeaveGroup.
    Requested,
    /// The member's session timed out.
    SessionExpired,
    /// The member did not rejoin within the rebalance timeout.
    DidNotRejoin,
    /// The member did not send SyncGroup within the rebalance timeout.
    DidNotSync,
    /// A new client with the same instance id replaced the member (KIP-345).
    Replaced,
    /// The group exceeds `group.max.size`.
    GroupFull,
    /// The member replaced a static member, but the group record could not be written.
    WriteFailed,
}

/// The cause of a rebalance.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Trigger {
    /// A new member joined.
    MemberJoined,
    /// A member left the group.
    MemberLeft,
    /// A member's session timed out.
    SessionExpired,
    /// A member did not send SyncGroup in time.
    SyncMissed,
    /// A member rejoined with different protocols or a different subscription.
    ProtocolsChanged,
    /// The leader rejoined to request a new assignment.
    LeaderRejoined,
    /// A static member was replaced, and the current assignment cannot be kept.
    StaticMemberReplaced,
    /// The assignment could not be written.
    WriteFailed,
    /// The group was loaded with more than `group.max.size` members.
    GroupTooLarge,
    /// A member may have a position from before its partition lost records (ADR 0044).
    RecordsLost,
}

/// A change in the group, reported as an event.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Change {
    /// A member was added.
    Joined {
        /// The member id.
        member_id: String,
    },
    /// A member was removed.
    Left {
        /// The member id.
        member_id: String,
        /// Why the member was removed.
        reason: LeaveReason,
    },
    /// A rebalance started, so every member must rejoin.
    RebalanceStarted {
        /// The cause of the rebalance.
        trigger: Trigger,
    },
    /// A join phase completed with at least one member.
    GenerationFormed {
        /// The new generation id.
        generation: i32,
        /// The number of members.
        members: usize,
    },
    /// A join phase completed with no members.
    Emptied {
        /// The new generation id.
        generation: i32,
    },
    /// The assignment was written and sent to the members.
    Stable {
        /// The generation id of the assignment.
        generation: i32,
    },
}
