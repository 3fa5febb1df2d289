//! LeaveGroup (API key 13, versions 0-5).

use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::messages::leave_group_response::MemberResponse;
use ottla_protocol::messages::{LeaveGroupRequest, LeaveGroupResponse};

use super::{Caller, ClassicGroup, LeaveReason, Outcome, State, Trigger};
use crate::primitives::time::Now;

impl ClassicGroup {
    /// Handles LeaveGroup for one member or, from version 3, a batch of members (KIP-345). A batch triggers a single
    /// rebalance.
    pub fn leave(&mut self, caller: &Caller<'_>, request: &LeaveGroupRequest, now: Now, out: &mut Outcome) {
        let mut response = LeaveGroupResponse::default();
        let before = self.members.len();

        if request.group_id.is_empty() {
            response.error_code = ErrorCode::InvalidGroupId.code();
        } else if self.state == State::Dead {
            response.error_code = ErrorCode::CoordinatorNotAvailable.code();
        } else if caller.version < 3 {
            let result = self.leave_one(&request.member_id, None, out);
            response.error_code = result.err().unwrap_or(ErrorCode::None).code();
        } else {
            let mut members = Vec::with_capacity(request.members.len());
            for member in &request.members {
                let result = self.leave_one(&member.member_id, member.group_instance_id.as_deref(), out);
                members.push(MemberResponse {
                    member_id: member.member_id.clone(),
                    group_instance_id: member.group_instance_id.clone(),
                    error_code: result.err().unwrap_or(ErrorCode::None).code(),
                    ..MemberResponse::default()
                });
            }

            response.members = members;
        }

        out.reply(caller.request, response);
        if self.members.len() < before {
            self.on_membership_changed(Trigger::MemberLeft, now, out);
        } else {
            // The join phase may have been waiting for a pending member id that this request removed.
            self.try_complete_join(now, out);
        }
    }

    fn leave_one(&mut self, member_id: &str, instance_id: Option<&str>, out: &mut Outcome) -> Result<(), ErrorCode> {
        if self.remove_pending(member_id) {
            return Ok(());
        }

        // Admin clients identify a static member by instance id only.
        let holder =
            if member_id.is_empty() { instance_id.and_then(|id| self.static_members.get(id)).cloned() } else { None };
        let member_id = holder.as_deref().unwrap_or(member_id);
        let key = self.validate(member_id, instance_id)?;
        self.remove(key, LeaveReason::Requested, out);
        Ok(())
    }
}
