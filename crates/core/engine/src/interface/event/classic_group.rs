//! Events of groups that use the classic protocol.

use alloc::string::String;

use ottla_extension::event::names::*;

use super::level::Level::Info;
use super::table::events;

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

events! {
    /// A change in the group, reported as an event.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub enum Change;

    /// A member was added.
    Joined { member_id: String } => Info, MEMBER_JOINED, { member: member_id };

    /// A member was removed.
    Left { member_id: String, reason: LeaveReason }
        => Info, leave_event(*reason), { member: member_id, reason: leave_reason(*reason) };

    /// A rebalance started, so every member must rejoin.
    RebalanceStarted { trigger: Trigger } => Info, REBALANCE_STARTED, { reason: trigger_name(*trigger) };

    /// A join phase completed with at least one member.
    GenerationFormed { generation: i32, members: usize }
        => Info, GROUP_STATE, { state: "CompletingRebalance", gen: generation, members };

    /// A join phase completed with no members.
    Emptied { generation: i32 } => Info, GROUP_STATE, { state: "Empty", gen: generation };

    /// The assignment was written and sent to the members.
    Stable { generation: i32 } => Info, REBALANCE_FINISHED, { gen: generation };
}

const fn leave_event(reason: LeaveReason) -> &'static str {
    match reason {
        LeaveReason::SessionExpired | LeaveReason::DidNotRejoin | LeaveReason::DidNotSync => MEMBER_EXPIRED,
        LeaveReason::Replaced => MEMBER_FENCED,
        LeaveReason::Requested | LeaveReason::GroupFull | LeaveReason::WriteFailed => MEMBER_LEFT,
    }
}

const fn leave_reason(reason: LeaveReason) -> &'static str {
    match reason {
        LeaveReason::Requested => "requested",
        LeaveReason::SessionExpired => "session_expired",
        LeaveReason::DidNotRejoin => "did_not_rejoin",
        LeaveReason::DidNotSync => "did_not_sync",
        LeaveReason::Replaced => "replaced",
        LeaveReason::GroupFull => "group_full",
        LeaveReason::WriteFailed => "write_failed",
    }
}

/// Returns the name of a classic rebalance's trigger, as used in events and the rebalance history.
pub(crate) const fn trigger_name(trigger: Trigger) -> &'static str {
    match trigger {
        Trigger::MemberJoined => "member_joined",
        Trigger::MemberLeft => "member_left",
        Trigger::SessionExpired => "session_expired",
        Trigger::SyncMissed => "sync_missed",
        Trigger::ProtocolsChanged => "subscription_changed",
        Trigger::LeaderRejoined => "leader_rejoined",
        Trigger::StaticMemberReplaced => "static_member_replaced",
        Trigger::WriteFailed => "write_failed",
        Trigger::GroupTooLarge => "group_too_large",
        Trigger::RecordsLost => "records_lost",
    }
}
