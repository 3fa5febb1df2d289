//! The timers of a consumer group.

use alloc::sync::Arc;
use alloc::vec::Vec;

use super::member::MemberState;
use super::{ConsumerGroup, Context, LeaveReason, Outcome, Trigger};
use crate::time::Mono;

/// The purpose of a timer.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Timer {
    /// The session timeout of a member.
    Session(Arc<str>),
    /// The rebalance timeout of a consumer protocol member that must revoke partitions.
    Revocation(Arc<str>),
    /// The rebalance timeout of a classic member that must rejoin.
    Join(Arc<str>),
    /// The rebalance timeout of a classic member that must send SyncGroup.
    Sync(Arc<str>),
}

impl ConsumerGroup {
    /// Returns when [`tick`](Self::tick) must be called next.
    #[must_use]
    pub fn next_deadline(&self) -> Option<Mono> {
        self.timers.next()
    }

    /// Removes every member whose timer has expired, with a single epoch bump.
    pub fn tick(&mut self, cx: &Context<'_>, out: &mut Outcome) {
        let before = self.stable_epoch();
        let mut gone = Vec::new();
        while let Some(timer) = self.timers.pop_due(cx.now.mono) {
            let (member_id, reason) = match timer {
                Timer::Session(member_id) => (member_id, LeaveReason::SessionExpired),
                Timer::Revocation(member_id) => (member_id, LeaveReason::DidNotRevoke),
                Timer::Join(member_id) => (member_id, LeaveReason::DidNotRejoin),
                Timer::Sync(member_id) => (member_id, LeaveReason::DidNotSync),
            };
            self.remove(&member_id, reason, out);
            gone.push(reason);
        }
        if let Some(reason) = gone.first() {
            let trigger = match reason {
                LeaveReason::DidNotRevoke | LeaveReason::DidNotRejoin | LeaveReason::DidNotSync => {
                    Trigger::RebalanceMissed
                }
                LeaveReason::SessionExpired | LeaveReason::Requested | LeaveReason::Replaced => Trigger::SessionExpired,
            };
            self.on_members_left(trigger, cx, out);
        }
        self.report_if_stable(before, out);
    }

    pub(super) fn restart_session_timer(&mut self, member_id: &Arc<str>, cx: &Context<'_>) {
        let classic = self.durable.members.get(member_id).and_then(|m| m.metadata.classic_member_metadata.as_ref());
        let timeout_ms = classic.map_or(cx.settings.session_timeout_ms, |classic| classic.session_timeout_ms);
        self.timers.set(Timer::Session(member_id.clone()), cx.now.mono.plus_ms(i64::from(timeout_ms)));
    }

    /// Starts `timer` with a classic member's rebalance timeout, unless it is already running.
    pub(super) fn start_classic_timer(&mut self, timer: Timer, member_id: &str, cx: &Context<'_>) {
        let Some(member) = self.durable.members.get(member_id) else { return };
        if !self.timers.is_set(&timer) {
            let at = cx.now.mono.plus_ms(i64::from(member.metadata.rebalance_timeout_ms));
            self.timers.set(timer, at);
        }
    }

    /// Starts or cancels the revocation timer according to the member's state. Classic members have no revocation
    /// timer, because they revoke partitions by rejoining.
    pub(super) fn update_revocation_timer(&mut self, member_id: &Arc<str>, cx: &Context<'_>) {
        let timer = Timer::Revocation(member_id.clone());
        match self.durable.members.get(member_id) {
            Some(member) if member.current.state == MemberState::UnrevokedPartitions && !member.is_classic() => {
                self.timers.set(timer, cx.now.mono.plus_ms(i64::from(member.metadata.rebalance_timeout_ms)));
            }
            Some(_) | None => self.timers.cancel(&timer),
        }
    }

    pub(super) fn cancel_timers(&mut self, member_id: &Arc<str>) {
        for timer in [Timer::Session, Timer::Revocation, Timer::Join, Timer::Sync] {
            self.timers.cancel(&timer(member_id.clone()));
        }
    }
}
