//! The timers of a modern group.

use alloc::sync::Arc;
use alloc::vec::Vec;

use super::member::{MemberMetadata as _, MemberState};
use super::{Context, LeaveReason, ModernGroup, Outcome, Protocol, Trigger};

/// The purpose of a timer.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::coordinators::group) enum Timer {
    /// The session timeout of a member.
    Session(Arc<str>),
    /// The rebalance timeout of a member that must revoke partitions.
    Revocation(Arc<str>),
    /// The rebalance timeout of a classic member that must rejoin.
    Join(Arc<str>),
    /// The rebalance timeout of a classic member that must send SyncGroup.
    Sync(Arc<str>),
    /// The timer that a protocol may set for a purpose of its own.
    Protocol,
}

impl<P: Protocol> ModernGroup<P> {
    /// Must be called after the last record is replayed. Restarts the members' session and revocation timers, because
    /// the members had no coordinator to send heartbeats to.
    pub(in crate::coordinators::group) fn on_loaded(&mut self, cx: &Context<'_, P>) {
        for member_id in self.durable.members.keys().cloned().collect::<Vec<_>>() {
            self.restart_session_timer(&member_id, cx);
            self.update_revocation_timer(&member_id, cx);
        }
    }

    /// Removes every member whose timer has expired, with a single epoch bump.
    pub(in crate::coordinators::group) fn tick(&mut self, cx: &Context<'_, P>, out: &mut Outcome) {
        let before = self.stable_epoch();
        let mut first_reason = None;
        let mut is_protocol_due = false;
        while let Some(timer) = self.timers.pop_due(cx.now.mono) {
            let (member_id, reason) = match timer {
                Timer::Session(member_id) => (member_id, LeaveReason::SessionExpired),
                Timer::Revocation(member_id) => (member_id, LeaveReason::DidNotRevoke),
                Timer::Join(member_id) => (member_id, LeaveReason::DidNotRejoin),
                Timer::Sync(member_id) => (member_id, LeaveReason::DidNotSync),
                Timer::Protocol => {
                    is_protocol_due = true;
                    continue;
                }
            };
            self.remove(&member_id, reason, out);
            first_reason.get_or_insert(reason);
        }

        if let Some(reason) = first_reason {
            let trigger = match reason {
                LeaveReason::DidNotRevoke | LeaveReason::DidNotRejoin | LeaveReason::DidNotSync => {
                    Trigger::RebalanceMissed
                }
                LeaveReason::SessionExpired | LeaveReason::Requested | LeaveReason::Replaced => Trigger::SessionExpired,
            };
            self.on_members_left(trigger, cx, out);
        }

        if is_protocol_due {
            P::on_timer(self, cx, out);
        }
        self.report_if_stable(before, out);
    }

    pub(in crate::coordinators::group) fn restart_session_timer(&mut self, member_id: &Arc<str>, cx: &Context<'_, P>) {
        let classic = self.durable.members.get(member_id).and_then(|m| m.metadata.classic_session_timeout_ms());
        let timeout_ms = classic.unwrap_or(cx.settings.as_ref().session_timeout_ms);
        self.timers.set(Timer::Session(member_id.clone()), cx.now.mono.plus_ms(i64::from(timeout_ms)));
    }

    /// Starts `timer` with a classic member's rebalance timeout, unless it is already running.
    pub(in crate::coordinators::group) fn start_classic_timer(
        &mut self,
        timer: Timer,
        member_id: &str,
        cx: &Context<'_, P>,
    ) {
        let Some(member) = self.durable.members.get(member_id) else { return };
        if !self.timers.is_set(&timer) {
            let at = cx.now.mono.plus_ms(i64::from(member.metadata.rebalance_timeout_ms()));
            self.timers.set(timer, at);
        }
    }

    /// Starts or cancels the revocation timer according to the member's state. Classic members have no revocation
    /// timer, because they revoke partitions by rejoining.
    pub(super) fn update_revocation_timer(&mut self, member_id: &Arc<str>, cx: &Context<'_, P>) {
        let timer = Timer::Revocation(member_id.clone());
        match self.durable.members.get(member_id) {
            Some(member) if member.current.state == MemberState::UnrevokedPartitions && !member.is_classic() => {
                self.timers.set(timer, cx.now.mono.plus_ms(i64::from(member.metadata.rebalance_timeout_ms())));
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
