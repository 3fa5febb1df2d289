//! SyncGroup (API key 14, versions 0-5) and Heartbeat (API key 12, versions 0-4).

use alloc::string::String;

use bytes::Bytes;
use ottla_protocol::ErrorCode;
use ottla_protocol::messages::{HeartbeatRequest, HeartbeatResponse, SyncGroupRequest, SyncGroupResponse};

use super::member::{Member, MemberKey, Parked};
use super::{Caller, Change, ClassicGroup, Outcome, Purpose, State, Trigger};
use crate::api::sync_error_response;
use crate::primitives::time::Now;

/// The first SyncGroup version that includes the protocol type and name.
const FIRST_VERSION_WITH_PROTOCOL: i16 = 5;

impl ClassicGroup {
    /// Handles SyncGroup. Each member requests its assignment, and the leader's request carries the assignments of all
    /// members.
    pub fn sync(&mut self, caller: &Caller<'_>, request: &SyncGroupRequest, now: Now, out: &mut Outcome) {
        let instance_id = request.group_instance_id.as_deref();
        let checked = self
            .validate_call(&request.group_id, &request.member_id, instance_id, request.generation_id)
            .and_then(|key| self.validate_protocol(caller.version, request).map(|()| key));
        let key = match checked {
            Ok(key) => key,
            Err(code) => return out.reply(caller.request, sync_error_response(code)),
        };

        match self.state {
            State::Empty | State::Dead => out.reply(caller.request, sync_error_response(ErrorCode::UnknownMemberId)),
            State::PreparingRebalance => out.reply(caller.request, sync_error_response(ErrorCode::RebalanceInProgress)),
            State::CompletingRebalance => {
                self.park_sync(caller, key, now, out);
                if self.leader.as_ref() == Some(&request.member_id) {
                    self.assign(request, out);
                }
            }
            State::Stable => {
                if let Some(member) = self.members.get_mut(key) {
                    member.is_pending_sync = false;
                    member.restart_session_timer(&mut self.timers, now);
                }

                if let Some(member) = self.members.get(key) {
                    out.reply(caller.request, self.assignment_of(member, caller.version));
                }
            }
        }
    }

    /// Handles Heartbeat. The error code in the response indicates whether the member must rejoin.
    pub fn heartbeat(&mut self, caller: &Caller<'_>, request: &HeartbeatRequest, now: Now, out: &mut Outcome) {
        let instance_id = request.group_instance_id.as_deref();
        let checked = self.validate_call(&request.group_id, &request.member_id, instance_id, request.generation_id);
        let result = checked.and_then(|key| {
            self.restart_session_timer(key, now);
            if self.state == State::PreparingRebalance { Err(ErrorCode::RebalanceInProgress) } else { Ok(()) }
        });

        let error_code = result.err().unwrap_or(ErrorCode::None).code();
        out.reply(caller.request, HeartbeatResponse { error_code, ..HeartbeatResponse::default() });
    }

    fn validate_call(
        &self,
        group_id: &str,
        member_id: &str,
        instance_id: Option<&str>,
        generation: i32,
    ) -> Result<MemberKey, ErrorCode> {
        if group_id.is_empty() {
            return Err(ErrorCode::InvalidGroupId);
        }
        if self.state == State::Dead {
            return Err(ErrorCode::CoordinatorNotAvailable);
        }

        let key = self.validate(member_id, instance_id)?;
        self.validate_generation(generation)?;
        Ok(key)
    }

    pub(super) fn validate_generation(&self, generation: i32) -> Result<(), ErrorCode> {
        if generation == self.generation { Ok(()) } else { Err(ErrorCode::IllegalGeneration) }
    }

    /// Checks the protocol type and name, which SyncGroup includes in version 5 and later (KIP-559).
    fn validate_protocol(&self, version: i16, request: &SyncGroupRequest) -> Result<(), ErrorCode> {
        // The fields are nullable in the schema, but required from version 5.
        let lacks_name = request.protocol_type.is_none() || request.protocol_name.is_none();
        if version >= FIRST_VERSION_WITH_PROTOCOL && lacks_name {
            return Err(ErrorCode::InconsistentGroupProtocol);
        }

        let differs = |requested: &Option<String>, actual: &Option<String>| {
            requested.as_ref().is_some_and(|requested| *requested != actual.as_deref().unwrap_or_default())
        };
        if differs(&request.protocol_type, &self.protocol_type) || differs(&request.protocol_name, &self.protocol) {
            return Err(ErrorCode::InconsistentGroupProtocol);
        }

        Ok(())
    }

    fn park_sync(&mut self, caller: &Caller<'_>, key: MemberKey, now: Now, out: &mut Outcome) {
        let member = self.members.get_mut(key).expect("the caller has looked the key up");
        member.is_pending_sync = false;

        let parked = Parked { request: caller.request, version: caller.version };
        if let Some(older) = member.sync.replace(parked) {
            // Fail the older request, which the client has abandoned.
            out.reply(older.request, sync_error_response(ErrorCode::RebalanceInProgress));
        }

        member.restart_session_timer(&mut self.timers, now);
    }

    /// Stores the leader's assignment and requests a write. Members receive their assignments only after the write
    /// completes.
    fn assign(&mut self, request: &SyncGroupRequest, out: &mut Outcome) {
        let generation = self.generation;
        let is_in_flight = |p: &Purpose| matches!(p, Purpose::Assignment { generation: g } if *g == generation);
        if self.writes.values().any(is_in_flight) {
            // The leader retried. A generation has only one assignment, so keep the first.
            return;
        }

        for member in self.members.iter_mut() {
            self.held_bytes -= core::mem::take(&mut member.assignment).len();
        }

        for entry in &request.assignments {
            let key = self.members.find(&entry.member_id);
            if let Some(member) = key.and_then(|key| self.members.get_mut(key)) {
                // Copy, so that a small slice does not keep the whole request frame in memory.
                let before = core::mem::replace(&mut member.assignment, Bytes::copy_from_slice(&entry.assignment));
                self.held_bytes = self.held_bytes + member.assignment.len() - before.len();
            }
        }

        self.write(Purpose::Assignment { generation }, out);
    }

    /// Handles the result of writing the assignment of `generation`.
    pub(super) fn on_assignment_written(
        &mut self,
        generation: i32,
        result: Result<(), ErrorCode>,
        now: Now,
        out: &mut Outcome,
    ) {
        if self.state != State::CompletingRebalance || self.generation != generation {
            return;
        }

        if let Err(code) = result {
            self.reject_syncs(code, now, out);
            self.on_membership_changed(Trigger::WriteFailed, now, out);
            return;
        }

        self.state = State::Stable;
        self.state_since = now.wall;
        out.changes.push(Change::Stable { generation });

        let mut members = core::mem::take(&mut self.members);
        for member in members.iter_mut() {
            if let Some(parked) = member.sync.take() {
                out.reply(parked.request, self.assignment_of(member, parked.version));
                member.restart_session_timer(&mut self.timers, now);
            }
        }

        self.members = members;
    }

    fn assignment_of(&self, member: &Member, version: i16) -> SyncGroupResponse {
        SyncGroupResponse {
            protocol_type: if version >= 5 { self.protocol_type.clone() } else { None },
            protocol_name: if version >= 5 { self.protocol.clone() } else { None },
            assignment: member.assignment.clone(),
            ..SyncGroupResponse::default()
        }
    }
}
