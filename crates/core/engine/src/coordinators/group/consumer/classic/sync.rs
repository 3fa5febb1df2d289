//! SyncGroup (API key 14, versions 0-5) and Heartbeat (API key 12, versions 0-4) for a consumer group.

use alloc::string::ToString;
use alloc::sync::Arc;

use ottla_protocol::ErrorCode;
use ottla_protocol::consumer::PROTOCOL_TYPE;
use ottla_protocol::messages::{HeartbeatRequest, HeartbeatResponse, SyncGroupRequest, SyncGroupResponse};

use super::super::{Caller, ConsumerGroup, Context, Outcome};
use crate::coordinators::group::embedded;
use crate::coordinators::group::modern::{MemberState, Timer, partitions};

impl ConsumerGroup {
    /// Handles SyncGroup, with which a classic member requests its assignment.
    pub(in crate::coordinators::group) fn classic_sync(
        &mut self,
        caller: &Caller<'_>,
        request: &SyncGroupRequest,
        cx: &Context<'_>,
        out: &mut Outcome,
    ) {
        let response = self.sync(caller, request, cx);
        let error_response =
            |code: ErrorCode| SyncGroupResponse { error_code: code.code(), ..SyncGroupResponse::default() };
        out.reply(caller.request, response.unwrap_or_else(error_response));
    }

    /// Handles Heartbeat. The error code in the response indicates whether the classic member must rejoin.
    pub(in crate::coordinators::group) fn classic_heartbeat(
        &mut self,
        caller: &Caller<'_>,
        request: &HeartbeatRequest,
        cx: &Context<'_>,
        out: &mut Outcome,
    ) {
        let before = self.stable_epoch();
        let result = self.check_classic_heartbeat(request, cx, out);
        let error_code = result.err().unwrap_or(ErrorCode::None).code();
        out.reply(caller.request, HeartbeatResponse { error_code, ..HeartbeatResponse::default() });
        self.report_if_stable(before, out);
    }

    fn sync(
        &mut self,
        caller: &Caller<'_>,
        request: &SyncGroupRequest,
        cx: &Context<'_>,
    ) -> Result<SyncGroupResponse, ErrorCode> {
        let instance_id = request.group_instance_id.as_deref();
        let member_id =
            self.classic_member(&request.group_id, &request.member_id, instance_id, request.generation_id)?;
        self.restart_session_timer(&member_id, cx);

        let member = self.durable.members.get(&member_id).ok_or(ErrorCode::UnknownMemberId)?;
        let first = member.metadata.classic_member_metadata.as_ref().and_then(|m| m.supported_protocols.first());
        let first = first.ok_or(ErrorCode::InconsistentGroupProtocol)?;
        if request.protocol_type.as_ref().is_some_and(|name| name != PROTOCOL_TYPE)
            || request.protocol_name.as_ref().is_some_and(|name| *name != first.name)
        {
            return Err(ErrorCode::InconsistentGroupProtocol);
        }

        // A member that is behind the assignment epoch must rejoin. The exception is a member that must revoke
        // partitions first: it learns of the revocation from the reduced assignment in this response.
        if member.current.epoch < self.durable.epochs.assignment
            && member.current.state != MemberState::UnrevokedPartitions
        {
            self.start_classic_timer(Timer::Join(member_id.clone()), &member_id, cx);
            return Err(ErrorCode::RebalanceInProgress);
        }

        let version = embedded::subscription(&first.metadata).map_or(0, |(version, _)| version);
        let assignment = embedded::encode_assignment(&partitions(&member.current.assigned), cx.topics, version);
        let response = SyncGroupResponse {
            protocol_type: (caller.version >= 5).then(|| PROTOCOL_TYPE.to_string()),
            protocol_name: (caller.version >= 5).then(|| first.name.clone()),
            assignment: assignment.ok_or(ErrorCode::UnknownServerError)?,
            ..SyncGroupResponse::default()
        };

        self.timers.cancel(&Timer::Sync(member_id));
        Ok(response)
    }

    fn check_classic_heartbeat(
        &mut self,
        request: &HeartbeatRequest,
        cx: &Context<'_>,
        out: &mut Outcome,
    ) -> Result<(), ErrorCode> {
        let instance_id = request.group_instance_id.as_deref();
        let member_id =
            self.classic_member(&request.group_id, &request.member_id, instance_id, request.generation_id)?;
        self.restart_session_timer(&member_id, cx);

        // Update the group epoch and the target assignment here as well as in ConsumerGroupHeartbeat, because a group
        // with only classic members never receives that request.
        self.maybe_bump_epoch(None, cx, out);
        self.maybe_update_target_assignment(cx, out);

        let has_to_rejoin = self.durable.members.get(&member_id).is_some_and(|member| match member.current.state {
            _ if member.current.epoch < self.durable.epochs.assignment => true,
            MemberState::UnrevokedPartitions => true,
            MemberState::UnreleasedPartitions => self.is_target_released(&member_id),
            MemberState::Stable | MemberState::Unknown => false,
        });
        if has_to_rejoin {
            self.start_classic_timer(Timer::Join(member_id.clone()), &member_id, cx);
            return Err(ErrorCode::RebalanceInProgress);
        }

        Ok(())
    }

    /// Returns whether the other members have released all partitions in this member's target assignment.
    fn is_target_released(&self, member_id: &Arc<str>) -> bool {
        let target = self.durable.targets.get(member_id).into_iter().flatten();
        let mut tps = target.flat_map(|(topic, ids)| ids.iter().map(|partition| (*topic, *partition)));
        tps.all(|tp| self.durable.protocol.owners.get(&tp).is_none_or(|holder| holder == member_id))
    }

    /// Validates the sender of a classic protocol request, and returns its member id.
    fn classic_member(
        &self,
        group_id: &str,
        member_id: &str,
        instance_id: Option<&str>,
        generation: i32,
    ) -> Result<Arc<str>, ErrorCode> {
        if group_id.is_empty() {
            return Err(ErrorCode::InvalidGroupId);
        }

        let member_id = self.validate_member(member_id, instance_id).map_err(|error| error.code)?;
        let member = self.durable.members.get(&member_id).filter(|member| member.is_classic());
        let member = member.ok_or(ErrorCode::UnknownMemberId)?;
        if member.current.epoch != generation {
            return Err(ErrorCode::IllegalGeneration);
        }

        Ok(member_id)
    }
}
