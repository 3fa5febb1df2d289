//! The memory budget for group members (`ottla.group.memory.max.bytes`).
//!
//! One client can create any number of members. Each member stays until its session times out, which by default can be
//! up to half an hour after the client disconnects. Member memory is therefore limited:
//!
//! | memory in use | accepted joins |
//! |---|---|
//! | up to three quarters of the budget | all |
//! | above three quarters | existing members only, so that groups can complete rebalances |
//! | the whole budget | existing members whose request needs no additional memory |
//!
//! The assignments that a group leader sends also count towards the budget. A group may always use as much memory for
//! assignments as for its members, so that its rebalance can finish. A rejected client gets COORDINATOR_NOT_AVAILABLE
//! and retries. Groups loaded from the log are never rejected.

use ottla_protocol::messages::join_group_request::JoinGroupRequestProtocol;
use ottla_protocol::messages::{JoinGroupRequest, SyncGroupRequest};

use super::Groups;
use super::group::Group;
use super::members::Members;
use crate::context::Context;
use crate::coordinators::group::classic::ClassicGroup;
use crate::coordinators::group::modern::Header;
use crate::coordinators::group::{STRING_OVERHEAD_BYTES, text_bytes};
use crate::interface::event::{Cause, EventKind};
use crate::interface::input::Request;

/// Tracks the memory used by the members of all groups.
#[derive(Debug, Default)]
pub(super) struct MemoryBudget {
    held_bytes: usize,
    /// Whether clients are being rejected. An event is reported whenever this changes.
    is_full: bool,
}

impl MemoryBudget {
    pub(super) const fn held_bytes(&self) -> usize {
        self.held_bytes
    }

    /// Changes a group's charge from `*before` to `now` bytes, and stores `now` in `before`.
    pub(super) const fn update(&mut self, before: &mut usize, now: usize) {
        self.held_bytes = self.held_bytes + now - *before;
        *before = now;
    }
}

impl Group {
    /// Returns the bytes to charge to the budget. The charge is 0 for an empty group at generation 0. It is also 0 for
    /// an empty group that has offsets: such a group is kept only for its offsets, which the budget does not cover.
    pub(super) fn memory_bytes(&self, id: &str) -> usize {
        let members = self.members.held_bytes();
        if members == 0 && (self.members.generation() == 0 || !self.offsets.is_empty()) {
            return 0;
        }
        // The id is stored twice: in the shard's map, and in the group.
        size_of::<Self>() + size_of::<ClassicGroup>() + 2 * id.len() + self.history.held_bytes() + members
    }
}

impl Members {
    /// Returns how many bytes to deduct from the request's size when computing memory growth. Normally this is the size
    /// of the sender's earlier data, which the request replaces. Returns `None` if the sender is not a member, or if
    /// the request sends assignments to a modern group.
    fn bytes_replaced_by(&self, request: &MemberRequest<'_>) -> Option<usize> {
        match (self, request) {
            (Self::Classic(group), MemberRequest::Join(it)) => {
                group.held_bytes_of(&it.member_id, it.group_instance_id.as_deref())
            }
            (Self::Modern(group), MemberRequest::Join(it)) => {
                group.held_bytes_of(&it.member_id, it.group_instance_id.as_deref())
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

impl Groups<'_> {
    /// Returns whether the budget allows a request. Reports an event at the first rejection, and another when memory is
    /// available again.
    pub(super) fn has_memory_for(&mut self, sent: &MemberRequest<'_>, request: &Request, cx: &mut Context<'_>) -> bool {
        let held_bytes = self.shared.memory.held_bytes;
        let max_bytes = cx.config.groups.memory_max_bytes;
        let node = cx.config.node_id;
        let sent_bytes = sent.bytes(request.client_id.as_deref());
        if held_bytes + sent_bytes <= max_bytes - max_bytes / 4 {
            // Report available memory only once usage has dropped to half of the budget, so that the events do not
            // flap.
            if self.shared.memory.is_full && held_bytes <= max_bytes / 2 {
                self.shared.memory.is_full = false;
                cx.events.report(Cause::Request(request.id), || EventKind::GroupMemoryAvailable { node });
            }
            return true;
        }
        let group = self.state.groups.get(sent.group_id());
        let replaced_bytes = group.and_then(|group| group.members.bytes_replaced_by(sent));
        let grows_by = replaced_bytes.map(|replaced_bytes| sent_bytes.saturating_sub(replaced_bytes));
        // If a non-member sends anything other than a join, the group will reject the request, so no memory is needed.
        let grows_by = grows_by.or((!sent.is_join()).then_some(0));
        let is_allowed = grows_by.is_some_and(|more| more == 0 || held_bytes + more <= max_bytes);
        // With at most half of the budget in use, a rejection means that this one request is too large. Do not report
        // that as an exhausted budget.
        if !is_allowed && !self.shared.memory.is_full && held_bytes > max_bytes / 2 {
            self.shared.memory.is_full = true;
            cx.events.report(Cause::Request(request.id), || EventKind::GroupMemoryExhausted {
                node,
                held_bytes,
                max_bytes,
            });
        }
        is_allowed
    }
}
