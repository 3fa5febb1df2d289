//! Replaces a static member that rejoins and gets a new member id (KIP-345, KIP-814).

use alloc::boxed::Box;
use alloc::string::{String, ToString};
use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::messages::JoinGroupRequest;

use super::member::{Member, Parked};
use super::timers::Timer;
use super::{Caller, Change, ClassicGroup, LeaveReason, Outcome, Purpose, State, Trigger};
use crate::api::join_error_response;
use crate::primitives::time::Now;

/// A replacement whose record is being written.
#[derive(Debug)]
pub(super) struct Replacement {
    generation: i32,
    instance_id: String,
    member_id: String,
    join: Parked,
    /// The id of the replaced member, which is restored if the write fails.
    old_id: String,
    old: Member,
    /// The leader's id before the replacement.
    old_leader: Option<String>,
}

impl ClassicGroup {
    /// Replaces the static member `old_id` with `member_id`, keeping its key and assignment.
    pub(super) fn replace_static(
        &mut self,
        caller: &Caller<'_>,
        request: &JoinGroupRequest,
        old_id: &str,
        member_id: String,
        now: Now,
        out: &mut Outcome,
    ) {
        let key = self.members.find(old_id).expect("`static_member` has found the member");
        let old = self.detach(key, ErrorCode::FencedInstanceId, out);
        let instance_id = old.instance_id.clone().expect("`static_member` has checked the instance id");

        let old_leader = self.leader.clone();
        let mut member = Member::new(member_id.clone(), old.key, caller, request);
        member.assignment = old.assignment.clone();
        member.is_new = old.is_new;
        self.insert_member(member);
        self.static_members.insert(instance_id.clone(), member_id.clone());

        if self.leader.as_deref() == Some(old_id) {
            self.leader = Some(member_id.clone());
        }

        self.park_join(caller, old.key, now, out);
        out.changes.push(Change::Left { member_id: old_id.to_string(), reason: LeaveReason::Replaced });
        out.changes.push(Change::Joined { member_id: member_id.clone() });

        if self.state != State::Stable || self.select_protocol() != self.protocol {
            self.on_membership_changed(Trigger::StaticMemberReplaced, now, out);
            return;
        }

        let join = Parked { request: caller.request, version: caller.version };
        let old_id = old_id.to_string();
        let generation = self.generation;
        let replacement = Replacement { generation, instance_id, member_id, join, old_id, old, old_leader };
        self.write(Purpose::Replacement(Box::new(replacement)), out);
    }

    /// Completes the new member's join once the replacement is written, or restores the old member if the write failed.
    /// Does nothing if the join is no longer parked, or if a rebalance has started in the meantime. In the second case,
    /// the join completes with that rebalance.
    pub(super) fn on_replacement_written(
        &mut self,
        replacement: Replacement,
        result: Result<(), ErrorCode>,
        now: Now,
        out: &mut Outcome,
    ) {
        let member_id = replacement.member_id.as_str();
        let is_waiting = self.members.by_id(member_id).is_some_and(|member| member.join == Some(replacement.join));
        if self.state != State::Stable || self.generation != replacement.generation || !is_waiting {
            return;
        }

        if let Err(code) = result {
            self.restore(replacement, code, now, out);
            return;
        }

        let version = replacement.join.version;
        let mut response = self.join_response(version, member_id);
        if version >= 9 {
            // The leader receives the member list, but must not compute a new assignment.
            response.skip_assignment = self.leader.as_deref() == Some(member_id);
        } else {
            // Older clients do not support `skip_assignment`, so return the old leader id instead. A member that has
            // replaced the leader then considers itself a follower, and computes no assignment.
            response.leader = replacement.old_leader.unwrap_or_default();
            response.members = Vec::new();
        }

        out.reply(replacement.join.request, response);
        if let Some(member) = self.members.get_mut(replacement.old.key) {
            member.join = None;
            member.is_new = false;
            member.restart_session_timer(&mut self.timers, now);
        }
    }

    fn restore(&mut self, replacement: Replacement, code: ErrorCode, now: Now, out: &mut Outcome) {
        let Replacement { instance_id, member_id, join, old_id, old, .. } = replacement;
        let key = old.key;
        self.extract_member(key);
        self.timers.cancel(&Timer::Session(key));
        out.reply(join.request, join_error_response(join.version, "", code));
        self.static_members.insert(instance_id, old_id.clone());

        if self.leader.as_ref() == Some(&member_id) {
            self.leader = Some(old_id.clone());
        }

        self.insert_member(old);
        self.restart_session_timer(key, now);
        out.changes.push(Change::Left { member_id, reason: LeaveReason::WriteFailed });
        out.changes.push(Change::Joined { member_id: old_id });
    }
}
