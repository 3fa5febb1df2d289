//! Limits the memory of group members and of committed offsets (ADR 0033).
//!
//! One client can create any number of members. Each member stays until its session times out, which by default can be
//! up to half an hour after the client disconnects. Offsets stay for at least a week.
//!
//! The assignments that a group leader sends also count as members. A group may always use as much memory for
//! assignments as for its members, so that its rebalance can finish. A rejected client gets COORDINATOR_NOT_AVAILABLE
//! and retries.

use ottla_protocol::ErrorCode;
use ottla_protocol::group::GroupRecord;
use ottla_protocol::messages::join_group_request::JoinGroupRequestProtocol;
use ottla_protocol::messages::{JoinGroupRequest, SyncGroupRequest};
use ottla_storage_api::memory::{StateKind, Usage};

use super::Groups;
use super::group::Group;
use super::members::Members;
use crate::api::ApiError;
use crate::budget::Growth;
use crate::context::Context;
use crate::coordinators::group::classic::ClassicGroup;
use crate::coordinators::group::modern::Header;
use crate::coordinators::group::offsets::Offsets;
use crate::coordinators::group::{STRING_OVERHEAD_BYTES, text_bytes};
use crate::interface::input::Request;

/// The memory that only a group with members has: the first nodes of its maps, its timers and its first rebalance.
const ACTIVE_GROUP_BYTES: usize = 2304;

impl Group {
    /// Returns the bytes to charge to the budget for members. The charge is 0 for an empty group at generation 0. It is
    /// also 0 for an empty group that has offsets, because such a group is kept only for its offsets.
    pub(super) fn memory_bytes(&self, id: &str) -> usize {
        let members = self.members.held_bytes();
        if members == 0 && (self.members.generation() == 0 || !self.offsets.is_empty()) {
            return 0;
        }

        let active_bytes = if members > 0 { ACTIVE_GROUP_BYTES } else { 0 };
        empty_group_bytes(id) + active_bytes + self.history.held_bytes() + members
    }

    /// Returns the bytes to charge to the budget for offsets. They include the group, which outlives its members.
    pub(super) fn offset_memory_bytes(&self, id: &str) -> usize {
        if self.offsets.is_empty() {
            return 0;
        }
        empty_group_bytes(id) + self.history.held_bytes() + self.offsets.held_bytes()
    }
}

const fn empty_group_bytes(id: &str) -> usize {
    // The id is stored twice: in the shard's map, and in the group. The map can be half empty.
    2 * size_of::<Group>() + size_of::<ClassicGroup>() + 2 * id.len()
}

impl Members {
    /// Returns how many bytes to deduct from the request's size when computing memory growth. Normally this is the size
    /// of the sender's earlier data, which the request replaces. Returns `None` if the sender is not a member, or if
    /// the request sends assignments to a modern group.
    fn bytes_replaced_by(&self, request: &MemberRequest<'_>) -> Option<usize> {
        match (self, request) {
            (Self::Classic(group), MemberRequest::Join(join)) => {
                group.held_bytes_of(&join.member_id, join.group_instance_id.as_deref())
            }
            (Self::Modern(group), MemberRequest::Join(join)) => {
                group.held_bytes_of(&join.member_id, join.group_instance_id.as_deref())
            }
            // Assignments may use as much memory as the members do, so that a rebalance can finish when the budget is
            // exhausted.
            (Self::Classic(group), MemberRequest::Assignments(_)) => Some(group.held_bytes()),
            (Self::Modern(_), MemberRequest::Assignments(_)) => None,
            (Self::Modern(_), MemberRequest::Heartbeat { replaced_bytes, .. }) => replaced_bytes(self),
            (Self::Classic(group), MemberRequest::Heartbeat { header, .. }) => {
                group.held_bytes_of(header.member_id, header.instance_id)
            }
        }
    }
}

/// A request that can increase its group's memory use.
pub(super) enum MemberRequest<'a> {
    /// A classic member joins or rejoins.
    Join(&'a JoinGroupRequest),
    /// A member of a modern group sends a heartbeat, with which it may join or change its metadata.
    Heartbeat { header: Header<'a>, bytes: usize, replaced_bytes: &'a dyn Fn(&Members) -> Option<usize> },
    /// The leader of a classic group sends the assignments.
    Assignments(&'a SyncGroupRequest),
}

impl MemberRequest<'_> {
    fn group_id(&self) -> &str {
        match self {
            Self::Join(request) => &request.group_id,
            Self::Heartbeat { header, .. } => header.group_id,
            Self::Assignments(request) => &request.group_id,
        }
    }

    /// Returns whether the request is a join, which can add a new member to the group.
    const fn is_join(&self) -> bool {
        match self {
            Self::Join(_) => true,
            Self::Heartbeat { header, .. } => header.member_epoch == 0,
            Self::Assignments(_) => false,
        }
    }

    /// Returns the bytes needed to store the request, counted the same way as in [`Members::held_bytes`].
    fn bytes(&self, client_id: Option<&str>) -> usize {
        let text = text_bytes;
        let fields = match self {
            Self::Join(request) => {
                let of_protocol =
                    |it: &JoinGroupRequestProtocol| STRING_OVERHEAD_BYTES + text(&it.name) + it.metadata.len();
                let instance_id = request.group_instance_id.as_deref().map_or(0, text);
                text(&request.member_id) + instance_id + request.protocols.iter().map(of_protocol).sum::<usize>()
            }
            Self::Heartbeat { bytes, .. } => *bytes,
            Self::Assignments(request) => return request.assignments.iter().map(|share| share.assignment.len()).sum(),
        };
        fields + client_id.map_or(0, text)
    }
}

/// Admits growth in the budget for members.
pub(super) fn admit_members(
    usage: Usage,
    growth: Growth,
    request: &Request,
    cx: &mut Context<'_>,
) -> Result<(), ApiError> {
    let result = cx.admit(usage, growth, request.into());
    result.map_err(|error| ApiError::new(ErrorCode::CoordinatorNotAvailable, error.message()))
}

impl Groups<'_> {
    /// Admits the memory that a member's request adds.
    pub(super) fn admit_member(
        &self,
        sent: &MemberRequest<'_>,
        request: &Request,
        cx: &mut Context<'_>,
    ) -> Result<(), ApiError> {
        let memory = &self.shared.member_memory;
        let usage = memory.usage(cx);

        let sent_bytes = sent.bytes(request.client_id.as_deref()) as u64;
        let growth = if usage.with(sent_bytes).is_low() {
            Growth::New(sent_bytes)
        } else {
            self.member_growth(sent, sent_bytes)
        };
        admit_members(usage, growth.map(|bytes| memory.with_reserve(bytes)), request, cx)
    }

    fn member_growth(&self, sent: &MemberRequest<'_>, sent_bytes: u64) -> Growth {
        let group = self.state.groups.get(sent.group_id());
        match group.and_then(|group| group.members.bytes_replaced_by(sent)) {
            Some(replaced_bytes) => Growth::Existing(sent_bytes.saturating_sub(replaced_bytes as u64)),
            // If a non-member sends anything other than a join, the group will reject the request.
            None if !sent.is_join() => Growth::New(0),
            None if group.is_some() => Growth::New(sent_bytes),
            None => Growth::New(sent_bytes + (empty_group_bytes(sent.group_id()) + ACTIVE_GROUP_BYTES) as u64),
        }
    }

    /// Admits the memory that the records of an offset commit add to the group `id`, which has `offsets`.
    pub(super) fn admit_offsets(
        &self,
        id: &str,
        offsets: Option<&Offsets>,
        records: &[GroupRecord],
        request: &Request,
        cx: &mut Context<'_>,
    ) -> Result<(), ErrorCode> {
        let growth = match offsets {
            Some(offsets) if !offsets.is_empty() => Growth::Existing(offsets.growth_bytes(records) as u64),
            Some(_) | None => Growth::New((empty_group_bytes(id) + Offsets::default().growth_bytes(records)) as u64),
        };

        // Most commits only replace offsets.
        if growth == Growth::Existing(0) && cx.budgets.get_mut(StateKind::Offsets).is_idle() {
            return Ok(());
        }

        let memory = &self.shared.offset_memory;
        let growth = growth.map(|bytes| memory.with_reserve(bytes));
        cx.admit(memory.usage(cx), growth, request.into()).map_err(|_| ErrorCode::CoordinatorNotAvailable)
    }
}
