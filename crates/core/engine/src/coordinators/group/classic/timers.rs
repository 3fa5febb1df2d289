//! The timers of a classic group.

use alloc::string::String;

use ottla_collections::OrdSet;

use super::member::{Member, MemberKey};
use super::{ClassicGroup, LeaveReason, Outcome, State, Trigger};
use crate::primitives::deadlines::Deadlines;
use crate::primitives::time::{Mono, Now};

/// The session timeout of a new member until its first join completes. The member cannot send heartbeats before then,
/// so the session timeout that it requested could expire while it waits.
const NEW_MEMBER_JOIN_TIMEOUT_MS: i64 = 300_000;

/// The purpose of a timer.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Timer {
    /// The rebalance timeout, or one round of the initial rebalance delay.
    Join,
    /// The deadline for members to send SyncGroup.
    Sync,
    /// The session timeout of the member with this key.
    Session(MemberKey),
    /// The expiry of a pending member id (KIP-394).
    Pending(String),
}

impl Member {
    /// Restarts the member's session timer. While a request is parked, the member sends no heartbeats: a new member
    /// then gets `NEW_MEMBER_JOIN_TIMEOUT_MS`, and an existing member's timer is left unchanged.
    pub(super) fn restart_session_timer(&self, timers: &mut Deadlines<Timer>, now: Now) {
        let timeout_ms = if self.is_new && self.is_waiting() {
            NEW_MEMBER_JOIN_TIMEOUT_MS
        } else if self.is_waiting() {
            return;
        } else {
            i64::from(self.session_timeout_ms)
        };
        timers.set(Timer::Session(self.key), now.mono.plus_ms(timeout_ms));
    }
}

impl ClassicGroup {
    /// Returns when [`tick`](Self::tick) must be called next.
    #[must_use]
    pub fn next_deadline(&self) -> Option<Mono> {
        self.timers.next()
    }

    /// Handles every timer that is due.
    pub fn tick(&mut self, now: Now, out: &mut Outcome) {
        // Collect all expired members before removing them, so that they trigger a single rebalance.
        let mut expired = OrdSet::new();
        while let Some(timer) = self.timers.pop_due(now.mono) {
            if !matches!(timer, Timer::Session(_)) {
                self.end_sessions(&core::mem::take(&mut expired), now, out);
            }

            match timer {
                Timer::Join => self.join_phase_timed_out(now, out),
                Timer::Sync => self.sync_timed_out(now, out),
                Timer::Session(key) => drop(expired.insert(key)),
                Timer::Pending(member_id) => {
                    self.remove_pending(&member_id);
                    self.try_complete_join(now, out);
                }
            }
        }

        self.end_sessions(&expired, now, out);
    }

    fn end_sessions(&mut self, keys: &OrdSet<MemberKey>, now: Now, out: &mut Outcome) {
        let has_expired = |member: &Member| keys.contains(&member.key) && member.has_expired();
        if !keys.is_empty() && self.remove_where(has_expired, LeaveReason::SessionExpired, out) {
            self.on_membership_changed(Trigger::SessionExpired, now, out);
        }
    }

    fn sync_timed_out(&mut self, now: Now, out: &mut Outcome) {
        if !matches!(self.state, State::CompletingRebalance | State::Stable) {
            return;
        }

        if self.remove_where(|member| member.is_pending_sync, LeaveReason::DidNotSync, out) {
            self.on_membership_changed(Trigger::SyncMissed, now, out);
        }
    }
}
