//! The join phase of a rebalance, from its trigger to the next generation.

use alloc::string::String;
use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::messages::JoinGroupResponse;

use super::member::Member;
use super::timers::Timer;
use super::{Change, ClassicGroup, LeaveReason, Outcome, Purpose, State, Trigger, join};
use crate::api::sync_error_response;
use crate::primitives::time::Now;

/// The state of the initial rebalance delay, during which a previously empty group waits for more members (KIP-134).
#[derive(Debug)]
pub(super) struct InitialDelay {
    delay_ms: i32,
    round_ms: i32,
    remaining_ms: i32,
    pub(super) new_member_added: bool,
}

impl ClassicGroup {
    /// Starts a rebalance after the first member has joined an empty group.
    pub(super) fn begin_initial_rebalance(&mut self, delay_ms: i32, now: Now, out: &mut Outcome) {
        self.enter_join_phase(Trigger::MemberJoined, out);
        if delay_ms <= 0 {
            self.complete_join(now, out);
            return;
        }

        let remaining_ms = self.rebalance_timeout_ms().saturating_sub(delay_ms).max(0);
        self.initial = Some(InitialDelay { delay_ms, round_ms: delay_ms, remaining_ms, new_member_added: false });
        self.timers.set(Timer::Join, now.mono.plus_ms(i64::from(delay_ms)));
    }

    /// Must be called after a member joins, leaves or changes. Starts a rebalance if none is in progress, and completes
    /// the join phase if all members have joined.
    pub(super) fn on_membership_changed(&mut self, trigger: Trigger, now: Now, out: &mut Outcome) {
        if matches!(self.state, State::CompletingRebalance | State::Stable) {
            self.reject_syncs(ErrorCode::RebalanceInProgress, now, out);
            self.enter_join_phase(trigger, out);
            self.timers.cancel(&Timer::Sync);
            self.arm_rebalance_timer(now);
        }

        self.try_complete_join(now, out);
    }

    /// Starts a rebalance, after which the members fetch their offsets again.
    pub fn on_records_lost(&mut self, now: Now, out: &mut Outcome) {
        self.on_membership_changed(Trigger::RecordsLost, now, out);
    }

    /// Fails every parked SyncGroup with `code`, and clears the assignments, which are valid for one generation only.
    pub(super) fn reject_syncs(&mut self, code: ErrorCode, now: Now, out: &mut Outcome) {
        for member in self.members.iter_mut() {
            self.held_bytes -= core::mem::take(&mut member.assignment).len();
            member.is_pending_sync = false;

            if let Some(parked) = member.sync.take() {
                out.reply(parked.request, sync_error_response(code));
                member.restart_session_timer(&mut self.timers, now);
            }
        }
    }

    /// Completes the join phase if all members have joined. The initial rebalance never completes early.
    pub(super) fn try_complete_join(&mut self, now: Now, out: &mut Outcome) {
        let may_end = self.state == State::PreparingRebalance && self.initial.is_none() && self.pending.is_empty();
        if may_end && self.have_all_joined() {
            self.complete_join(now, out);
        }
    }

    /// Returns whether all members have rejoined. This runs on every join, so it must be cheap in large groups. The
    /// search therefore resumes at the member that was missing last time.
    fn have_all_joined(&mut self) -> bool {
        let mut all = self.members.range(self.last_missing..).chain(self.members.range(..self.last_missing));
        let missing = all.find(|member| member.join.is_none()).map(|member| member.key);
        self.last_missing = missing.unwrap_or_default();
        missing.is_none()
    }

    pub(super) fn join_phase_timed_out(&mut self, now: Now, out: &mut Outcome) {
        if self.state != State::PreparingRebalance {
            return;
        }

        if let Some(initial) = self.initial.as_mut().filter(|i| i.new_member_added && i.remaining_ms > 0) {
            let round_ms = initial.delay_ms.min(initial.remaining_ms);
            initial.remaining_ms = initial.remaining_ms.saturating_sub(initial.round_ms).max(0);
            initial.round_ms = round_ms;
            initial.new_member_added = false;
            self.timers.set(Timer::Join, now.mono.plus_ms(i64::from(round_ms)));
            return;
        }

        self.complete_join(now, out);
    }

    fn enter_join_phase(&mut self, trigger: Trigger, out: &mut Outcome) {
        self.state = State::PreparingRebalance;
        out.changes.push(Change::RebalanceStarted { trigger });
    }

    fn arm_rebalance_timer(&mut self, now: Now) {
        // Wait at least 1 ms. With a zero timeout, the timer would fire and re-arm forever within one tick.
        let timeout_ms = self.rebalance_timeout_ms().max(1);
        self.timers.set(Timer::Join, now.mono.plus_ms(i64::from(timeout_ms)));
    }

    fn rebalance_timeout_ms(&self) -> i32 {
        self.members.iter().map(|member| member.rebalance_timeout_ms).max().unwrap_or(0)
    }

    fn complete_join(&mut self, now: Now, out: &mut Outcome) {
        self.timers.cancel(&Timer::Join);
        self.initial = None;

        // Keep static members that have not rejoined. They may be restarting, so they are removed only when their
        // sessions time out (KIP-345).
        let should_remove = |m: &Member| m.join.is_none() && m.instance_id.is_none();
        self.remove_where(should_remove, LeaveReason::DidNotRejoin, out);

        if self.members.is_empty() {
            self.become_empty(now, out);
            return;
        }

        let Some(leader) = self.elect_leader() else {
            self.arm_rebalance_timer(now);
            return;
        };

        self.leader = Some(leader);
        self.generation = self.generation.saturating_add(1);
        self.protocol = self.select_protocol();
        self.state = State::CompletingRebalance;
        self.state_since = now.wall;
        out.changes.push(Change::GenerationFormed { generation: self.generation, members: self.members.len() });
        self.send_join_responses(now, out);
        self.timers.set(Timer::Sync, now.mono.plus_ms(i64::from(self.rebalance_timeout_ms())));
    }

    fn become_empty(&mut self, now: Now, out: &mut Outcome) {
        self.generation = self.generation.saturating_add(1);
        self.protocol = None;
        self.leader = None;
        self.state = State::Empty;
        self.state_since = now.wall;
        out.changes.push(Change::Emptied { generation: self.generation });
        self.write(Purpose::Empty, out);
    }

    /// Keeps the current leader if it has rejoined, and otherwise picks the oldest member that has rejoined.
    fn elect_leader(&self) -> Option<String> {
        let has_joined = |id: &String| self.members.by_id(id).is_some_and(|member| member.join.is_some());
        self.leader
            .clone()
            .filter(has_joined)
            .or_else(|| self.members.iter().find(|member| member.join.is_some()).map(|member| member.id.clone()))
    }

    /// Responds to all parked joins. The leader's response goes first, so that the leader can compute the assignment
    /// while the other responses are sent.
    fn send_join_responses(&mut self, now: Now, out: &mut Outcome) {
        let mut list = self.member_list();
        let first = out.replies.len();

        let mut leader_at = out.replies.len();
        let mut members = core::mem::take(&mut self.members);
        for member in members.iter_mut() {
            let Some(parked) = member.join.take() else { continue };
            let mut visible_members = Vec::new();
            if self.leader.as_ref() == Some(&member.id) {
                leader_at = out.replies.len();
                visible_members = core::mem::take(&mut list);
            }

            out.reply(parked.request, join::success_response(self, parked.version, &member.id, visible_members));
            member.is_new = false;
            member.is_pending_sync = true;
            member.restart_session_timer(&mut self.timers, now);
        }

        self.members = members;
        if leader_at != first {
            out.replies.swap(first, leader_at);
        }
    }

    /// Builds the JoinGroup response for the current generation. Only the leader receives the member list.
    pub(super) fn join_response(&self, version: i16, member_id: &str) -> JoinGroupResponse {
        let is_leader = self.leader.as_deref() == Some(member_id);
        let members = if is_leader { self.member_list() } else { Vec::new() };
        join::success_response(self, version, member_id, members)
    }
}
