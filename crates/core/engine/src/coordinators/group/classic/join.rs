//! JoinGroup (API key 11, versions 0-9).

use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;

use bytes::Bytes;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::Uuid;
use ottla_protocol::messages::join_group_response::JoinGroupResponseMember;
use ottla_protocol::messages::{JoinGroupRequest, JoinGroupResponse};

use super::member::{Member, MemberKey, Parked};
use super::timers::Timer;
use super::{Caller, Change, ClassicGroup, LeaveReason, Outcome, Settings, State, Trigger};
use crate::api::{MAX_PROTOCOLS, join_error_response};
use crate::coordinators::group::STRING_OVERHEAD_BYTES;
use crate::primitives::time::Now;

impl ClassicGroup {
    /// Handles JoinGroup from a new or existing member. `new_uuid` generates unique ids.
    pub fn join(
        &mut self,
        caller: &Caller<'_>,
        request: &JoinGroupRequest,
        settings: &Settings,
        new_uuid: &mut dyn FnMut() -> Uuid,
        now: Now,
        out: &mut Outcome,
    ) {
        let result = match self.validate_join(request, settings) {
            Err(ErrorCode::GroupMaxSizeReached) => {
                self.remove_rejected_member(&request.member_id, now, out);
                out.reply(caller.request, join_error_response(caller.version, "", ErrorCode::GroupMaxSizeReached));
                return;
            }
            Err(code) => Err(code),
            Ok(()) if request.member_id.is_empty() => {
                self.join_without_id(caller, request, settings, new_uuid, now, out);
                Ok(())
            }
            Ok(()) => self.join_with_id(caller, request, settings, now, out),
        };

        if let Err(code) = result {
            out.reply(caller.request, join_error_response(caller.version, &request.member_id, code));
        }
    }

    /// Runs the checks that apply to both new and existing members, in Kafka's order.
    fn validate_join(&self, request: &JoinGroupRequest, settings: &Settings) -> Result<(), ErrorCode> {
        if request.group_id.is_empty() {
            Err(ErrorCode::InvalidGroupId)
        } else if !settings.allows_session_timeout(request.session_timeout_ms) {
            Err(ErrorCode::InvalidSessionTimeout)
        } else if !self.accepts_member(request, settings.max_size) {
            Err(ErrorCode::GroupMaxSizeReached)
        } else if self.state == State::Dead {
            Err(ErrorCode::CoordinatorNotAvailable)
        } else if request.protocols.len() > MAX_PROTOCOLS || !self.is_compatible(request) {
            Err(ErrorCode::InconsistentGroupProtocol)
        } else {
            Ok(())
        }
    }

    /// Returns whether `group.max.size` allows this join.
    fn accepts_member(&self, request: &JoinGroupRequest, max_size: usize) -> bool {
        if self.members.len() < max_size {
            // Below the limit, there is no need to count the members that have rejoined.
            return true;
        }

        // Replacing a static member does not grow the group.
        let replaced = request.group_instance_id.as_ref().and_then(|id| self.static_member(id));
        let known = self.members.by_id(replaced.as_ref().unwrap_or(&request.member_id));
        match self.state {
            State::Empty | State::Dead => true,
            // Count only the members that have rejoined. If `group.max.size` was lowered, the last members to rejoin
            // are rejected.
            State::PreparingRebalance => {
                known.is_some_and(|member| member.join.is_some())
                    || self.members.iter().filter(|member| member.join.is_some()).count() < max_size
            }
            State::CompletingRebalance | State::Stable => known.is_some() || self.members.len() < max_size,
        }
    }

    /// Returns the member id registered for `instance_id`. Checks that the member really has that instance id, because
    /// a corrupt record can leave a stale mapping.
    fn static_member(&self, instance_id: &String) -> Option<String> {
        let holder = self.static_members.get(instance_id)?;
        let is_real = self.members.by_id(holder)?.instance_id.as_ref() == Some(instance_id);
        is_real.then(|| holder.clone())
    }

    /// Removes a member that was rejected because the group is full.
    fn remove_rejected_member(&mut self, member_id: &str, now: Now, out: &mut Outcome) {
        self.remove_pending(member_id);
        if let Some(key) = self.members.find(member_id) {
            self.remove(key, LeaveReason::GroupFull, out);
        }
        self.try_complete_join(now, out);
    }

    fn join_without_id(
        &mut self,
        caller: &Caller<'_>,
        request: &JoinGroupRequest,
        settings: &Settings,
        new_uuid: &mut dyn FnMut() -> Uuid,
        now: Now,
        out: &mut Outcome,
    ) {
        let prefix = request.group_instance_id.as_deref().unwrap_or(caller.client_id);
        let member_id = format!("{prefix}-{}", hyphenated(new_uuid()));
        if let Some(instance_id) = &request.group_instance_id {
            match self.static_member(instance_id) {
                Some(old_id) => self.replace_static(caller, request, &old_id, member_id, now, out),
                None => self.add(caller, request, member_id, settings, now, out),
            }
        } else if caller.version >= 4 {
            // The client becomes a member only when it rejoins with this id, so a lost response leaves no orphaned
            // member (KIP-394).
            let expiry = now.mono.plus_ms(i64::from(request.session_timeout_ms));
            self.timers.set(Timer::Pending(member_id.clone()), expiry);
            out.reply(caller.request, join_error_response(caller.version, &member_id, ErrorCode::MemberIdRequired));
            self.held_bytes += pending_bytes(&member_id);
            self.pending.insert(member_id);
        } else {
            self.add(caller, request, member_id, settings, now, out);
        }
    }

    fn join_with_id(
        &mut self,
        caller: &Caller<'_>,
        request: &JoinGroupRequest,
        settings: &Settings,
        now: Now,
        out: &mut Outcome,
    ) -> Result<(), ErrorCode> {
        let member_id = &request.member_id;
        if request.group_instance_id.is_some() && self.pending.contains(member_id) {
            // Static members never get a pending id.
            return Err(ErrorCode::UnknownMemberId);
        }

        if self.remove_pending(member_id) {
            self.add(caller, request, member_id.clone(), settings, now, out);
            return Ok(());
        }

        let key = self.validate(member_id, request.group_instance_id.as_deref())?;
        self.rejoin(caller, request, key, now, out);
        Ok(())
    }

    /// Removes a pending member id, which was issued but has not been used to join yet. Returns whether the id was
    /// pending.
    pub(super) fn remove_pending(&mut self, member_id: &str) -> bool {
        let was_pending = self.pending.remove(member_id);
        if was_pending {
            self.timers.cancel(&Timer::Pending(member_id.to_string()));
            self.held_bytes -= pending_bytes(member_id);
        }
        was_pending
    }

    fn add(
        &mut self,
        caller: &Caller<'_>,
        request: &JoinGroupRequest,
        member_id: String,
        settings: &Settings,
        now: Now,
        out: &mut Outcome,
    ) {
        if self.members.is_empty() {
            self.protocol_type = Some(request.protocol_type.clone());
        }
        if let Some(instance_id) = &request.group_instance_id {
            self.static_members.insert(instance_id.clone(), member_id.clone());
        }

        let key = self.next_key();
        self.insert_member(Member::new(member_id.clone(), key, caller, request));
        self.park_join(caller, key, now, out);
        out.changes.push(Change::Joined { member_id });

        if self.state == State::Empty {
            self.begin_initial_rebalance(settings.initial_rebalance_delay_ms, now, out);
            return;
        }

        if let Some(initial) = &mut self.initial {
            initial.new_member_added = true;
        }
        self.on_membership_changed(Trigger::MemberJoined, now, out);
    }

    fn rejoin(&mut self, caller: &Caller<'_>, request: &JoinGroupRequest, key: MemberKey, now: Now, out: &mut Outcome) {
        let member = self.members.get_mut(key).expect("the caller has looked the key up");
        let is_changed = if member.has_same_protocols(request) {
            let before = member.protocol_bytes();
            let is_changed = member.update(caller.version, request);
            self.held_bytes = self.held_bytes + member.protocol_bytes() - before;
            is_changed
        } else {
            // Remove and reinsert the member, to keep the per-protocol member counts correct.
            let mut member = self.extract_member(key).expect("the caller has looked the key up");
            let is_changed = member.update(caller.version, request);
            self.insert_member(member);
            is_changed
        };

        let leader_rejoins = self.state == State::Stable && self.leader.as_ref() == Some(&request.member_id);
        let has_generation = matches!(self.state, State::CompletingRebalance | State::Stable);
        if has_generation && !is_changed && !leader_rejoins {
            // The member probably missed the previous response, so resend it.
            out.reply(caller.request, self.join_response(caller.version, &request.member_id));
            self.restart_session_timer(key, now);
            return;
        }

        self.park_join(caller, key, now, out);
        let trigger = if is_changed { Trigger::ProtocolsChanged } else { Trigger::LeaderRejoined };
        self.on_membership_changed(trigger, now, out);
    }

    pub(super) fn park_join(&mut self, caller: &Caller<'_>, key: MemberKey, now: Now, out: &mut Outcome) {
        let member = self.members.get_mut(key).expect("the caller has looked the key up");
        let parked = Parked { request: caller.request, version: caller.version };
        if let Some(older) = member.join.replace(parked) {
            // Fail the older request, which the client has abandoned. Use REBALANCE_IN_PROGRESS, because that error
            // lets the client keep its member id.
            out.reply(older.request, join_error_response(older.version, &member.id, ErrorCode::RebalanceInProgress));
        }

        member.restart_session_timer(&mut self.timers, now);
    }

    /// Returns the member list that the leader needs to compute the assignment.
    pub(super) fn member_list(&self) -> Vec<JoinGroupResponseMember> {
        let protocol = self.protocol.as_deref().unwrap_or_default();
        let entry = |member: &Member| JoinGroupResponseMember {
            member_id: member.id.clone(),
            group_instance_id: member.instance_id.clone(),
            metadata: member.metadata(protocol).cloned().unwrap_or_else(Bytes::new),
            ..JoinGroupResponseMember::default()
        };
        self.members.iter().map(entry).collect()
    }
}

/// Returns the approximate memory of a pending id in bytes. The id is stored twice: in the pending set and in its
/// timer, both of which have entries of their own.
pub(super) const fn pending_bytes(member_id: &str) -> usize {
    2 * member_id.len() + STRING_OVERHEAD_BYTES + 128
}

pub(super) fn success_response(
    group: &ClassicGroup,
    version: i16,
    member_id: &str,
    members: Vec<JoinGroupResponseMember>,
) -> JoinGroupResponse {
    JoinGroupResponse {
        generation_id: group.generation,
        protocol_type: if version >= 7 { group.protocol_type.clone() } else { None },
        protocol_name: Some(group.protocol.clone().unwrap_or_default()),
        leader: group.leader.clone().unwrap_or_default(),
        member_id: member_id.to_string(),
        members,
        ..JoinGroupResponse::default()
    }
}

/// Formats the id like Java's `UUID.toString`. Some tools rely on this format in member ids.
fn hyphenated(id: Uuid) -> String {
    let hex = format!("{:032x}", id.as_u128());
    let mut text = String::with_capacity(36);
    for (index, digit) in hex.chars().enumerate() {
        if matches!(index, 8 | 12 | 16 | 20) {
            text.push('-');
        }
        text.push(digit);
    }

    text
}
