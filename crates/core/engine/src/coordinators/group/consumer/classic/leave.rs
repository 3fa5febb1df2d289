//! LeaveGroup (API key 13, versions 0-5) for a consumer group.

use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::messages::leave_group_response::MemberResponse;
use ottla_protocol::messages::{LeaveGroupRequest, LeaveGroupResponse};

use super::super::{AnyGroup as _, Caller, ConsumerGroup, Context, LeaveReason, Outcome, Trigger};

impl ConsumerGroup {
    /// Handles LeaveGroup for one member or, from version 3, a batch of members, with a single epoch bump. Admin
    /// clients can also use it to remove consumer protocol members.
    pub(in crate::coordinators::group) fn classic_leave(
        &mut self,
        caller: &Caller<'_>,
        request: &LeaveGroupRequest,
        cx: &Context<'_>,
        out: &mut Outcome,
    ) {
        let before = self.len();
        let mut response = LeaveGroupResponse::default();
        if request.group_id.is_empty() {
            response.error_code = ErrorCode::InvalidGroupId.code();
        } else if caller.version < 3 {
            response.error_code = self.classic_leave_one(&request.member_id, None, out).code();
        } else {
            let leave = |member: &ottla_protocol::messages::leave_group_request::MemberIdentity| MemberResponse {
                member_id: member.member_id.clone(),
                group_instance_id: member.group_instance_id.clone(),
                error_code: self.classic_leave_one(&member.member_id, member.group_instance_id.as_deref(), out).code(),
                ..MemberResponse::default()
            };
            response.members = request.members.iter().map(leave).collect::<Vec<_>>();
        }

        if self.len() < before {
            self.on_members_left(Trigger::MemberLeft, cx, out);
        }
        out.reply(caller.request, response);
    }

    fn classic_leave_one(&mut self, member_id: &str, instance_id: Option<&str>, out: &mut Outcome) -> ErrorCode {
        // Admin clients identify a static member by instance id only.
        let member_id = if member_id.is_empty()
            && let Some(holder) = instance_id.and_then(|id| self.durable.static_members.get(id))
        {
            holder.clone()
        } else {
            match self.validate_member(member_id, instance_id) {
                Ok(member_id) => member_id,
                Err(error) => return error.code,
            }
        };
        self.remove(&member_id, LeaveReason::Requested, out);
        ErrorCode::None
    }
}
