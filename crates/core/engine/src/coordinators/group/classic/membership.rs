//! Adding, validating and removing the members of a classic group.

use alloc::string::String;
use alloc::vec::Vec;

use ottla_collections::OrdSet;
use ottla_protocol::ErrorCode;

use super::member::{Member, MemberKey};
use super::timers::Timer;
use super::{Change, ClassicGroup, LeaveReason, Outcome};
use crate::api::{join_error_response, sync_error_response};
use crate::primitives::time::Now;

impl ClassicGroup {
    /// Returns the approximate memory used by all members and pending member ids, in bytes.
    #[must_use]
    pub const fn held_bytes(&self) -> usize {
        self.held_bytes
    }

    /// Returns the approximate memory used by one member in bytes, or `None` if the member does not exist. A static
    /// member is looked up by instance id, regardless of `member_id`.
    #[must_use]
    pub fn held_bytes_of(&self, member_id: &str, instance_id: Option<&str>) -> Option<usize> {
        let holder = instance_id.and_then(|instance_id| self.static_members.get(instance_id));
        self.members.by_id(holder.map_or(member_id, String::as_str)).map(Member::held_bytes)
    }

    /// Returns a member's rebalance timeout, or `None` if the member does not exist.
    #[must_use]
    pub fn rebalance_timeout_ms_of(&self, member_id: &str) -> Option<i32> {
        self.members.by_id(member_id).map(|member| member.rebalance_timeout_ms)
    }

    /// Allocates the key for a new member.
    pub(super) fn next_key(&mut self) -> MemberKey {
        self.next_key += 1;
        self.next_key - 1
    }

    /// Adds a member to the table.
    pub(super) fn insert_member(&mut self, member: Member) {
        // Replace any member with the same id, because a corrupt record may list an id twice.
        if let Some(key) = self.members.find(&member.id) {
            self.extract_member(key);
        }

        for name in member.protocol_names().collect::<OrdSet<_>>() {
            match self.supported_protocols.get_mut(name) {
                Some(count) => *count += 1,
                None => drop(self.supported_protocols.insert(name.into(), 1)),
            }
        }

        self.held_bytes += member.held_bytes();
        self.members.insert(member);
    }

    /// Removes a member from the table without cancelling its timer or completing its parked requests.
    pub(super) fn extract_member(&mut self, key: MemberKey) -> Option<Member> {
        let member = self.members.remove(key)?;
        self.held_bytes -= member.held_bytes();

        for name in member.protocol_names().collect::<OrdSet<_>>() {
            if let Some(count) = self.supported_protocols.get_mut(name) {
                *count -= 1;
                if *count == 0 {
                    self.supported_protocols.remove(name);
                }
            }
        }

        Some(member)
    }

    /// Validates the member id and instance id of a request from an existing member (KIP-345).
    /// Returns the member's key.
    pub(super) fn validate(&self, member_id: &str, instance_id: Option<&str>) -> Result<MemberKey, ErrorCode> {
        if let Some(instance_id) = instance_id {
            let holder = self.static_members.get(instance_id).ok_or(ErrorCode::UnknownMemberId)?;
            if holder != member_id {
                return Err(ErrorCode::FencedInstanceId);
            }
        }
        self.members.find(member_id).ok_or(ErrorCode::UnknownMemberId)
    }

    pub(super) fn restart_session_timer(&mut self, key: MemberKey, now: Now) {
        if let Some(member) = self.members.get(key) {
            member.restart_session_timer(&mut self.timers, now);
        }
    }

    /// Removes every member that matches `should_remove`. Returns whether any member was removed.
    pub(super) fn remove_where(
        &mut self,
        should_remove: impl Fn(&Member) -> bool,
        reason: LeaveReason,
        out: &mut Outcome,
    ) -> bool {
        let gone: Vec<MemberKey> =
            self.members.iter().filter(|member| should_remove(member)).map(|member| member.key).collect();
        for key in &gone {
            self.remove(*key, reason, out);
        }
        !gone.is_empty()
    }

    /// Removes a member and fails its parked requests with UNKNOWN_MEMBER_ID.
    pub(super) fn remove(&mut self, key: MemberKey, reason: LeaveReason, out: &mut Outcome) {
        let member = self.detach(key, ErrorCode::UnknownMemberId, out);
        if let Some(instance_id) = &member.instance_id {
            self.static_members.remove(instance_id);
        }

        if self.leader.as_ref() == Some(&member.id) {
            self.leader = None;
        }
        out.changes.push(Change::Left { member_id: member.id, reason });
    }

    /// Removes a member from the table, cancels its timer, and fails its parked requests with `code`.
    pub(super) fn detach(&mut self, key: MemberKey, code: ErrorCode, out: &mut Outcome) -> Member {
        let mut member = self.extract_member(key).expect("the caller has looked the key up");
        self.timers.cancel(&Timer::Session(key));

        if let Some(parked) = member.join.take() {
            out.reply(parked.request, join_error_response(parked.version, "", code));
        }
        if let Some(parked) = member.sync.take() {
            out.reply(parked.request, sync_error_response(code));
        }

        member
    }
}
