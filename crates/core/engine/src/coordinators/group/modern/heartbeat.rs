//! The steps of a heartbeat. After [`admit`](ModernGroup::admit), a protocol calls [`enroll`](ModernGroup::enroll) and
//! then [`advance`](ModernGroup::advance).

use alloc::sync::Arc;

use ottla_protocol::ids::Uuid;

use super::reconcile::Reconciliation;
use super::{
    Assignment, Caller, Change, Context, CurrentAssignment, LeaveReason, Member, ModernGroup, Outcome, Protocol,
    Sender, Trigger, Update,
};
use crate::api::Api as _;
use crate::config::ModernGroupSettings;
use crate::coordinators::group::GroupType;

impl<P: Protocol> ModernGroup<P> {
    /// Handles a heartbeat, and returns whether it was accepted. `new_uuid` generates unique ids.
    pub(in crate::coordinators::group) fn heartbeat(
        &mut self,
        caller: &Caller<'_>,
        request: &P::Heartbeat,
        cx: &Context<'_, P>,
        new_uuid: &mut dyn FnMut() -> Uuid,
        out: &mut Outcome,
    ) -> bool {
        let before = self.stable_epoch();
        let result = P::validate(caller.version, request, cx.settings)
            .and_then(|()| P::heartbeat(self, caller, request, cx, new_uuid, out));
        let is_accepted = result.is_ok();

        out.reply(caller.request, result.unwrap_or_else(|error| request.error_response(caller.version, &error)));
        self.report_if_stable(before, out);
        is_accepted
    }

    /// Returns the sender's state before this request. A sender that replaces a static member gets that member's state,
    /// and a new member gets the default state.
    pub(in crate::coordinators::group) fn previous_member_state(&self, sender: &Sender) -> Member<P> {
        let (Sender::New(member_id) | Sender::Existing(member_id) | Sender::Successor { old_id: member_id, .. }) =
            sender;
        self.durable.members.get(member_id).cloned().unwrap_or_default()
    }

    /// Makes the sender a member with this metadata, and returns its member id.
    pub(in crate::coordinators::group) fn enroll(
        &mut self,
        sender: Sender,
        metadata: P::Metadata,
        out: &mut Outcome,
    ) -> Arc<str> {
        let member_id = match sender {
            Sender::Existing(member_id) => member_id,
            Sender::New(member_id) => {
                out.changes.push(Change::Joined { member_id: member_id.clone() });
                member_id
            }
            Sender::Successor { new_id, old_id } => {
                let Member { metadata, current } = self.durable.members.get(&old_id).cloned().unwrap_or_default();
                let target = self.durable.targets.get(&old_id).cloned().unwrap_or_default();
                let current = CurrentAssignment { epoch: 0, previous_epoch: 0, ..current };

                self.remove(&old_id, LeaveReason::Replaced, out);
                self.update(Update::Member(&new_id, Some(metadata)), out);
                self.update(Update::Target(&new_id, Some(&target)), out);
                self.update(Update::Current(&new_id, Some(&current)), out);
                out.changes.push(Change::Joined { member_id: new_id.clone() });
                new_id
            }
        };

        if self.durable.members.get(&member_id).is_none_or(|member| member.metadata != metadata) {
            self.update(Update::Member(&member_id, Some(metadata)), out);
        }

        member_id
    }

    /// Advances the group and then the member by one step, creating the group if needed.
    ///
    /// `trigger` is set if the heartbeat has changed something that the assignment depends on. `owned` holds the
    /// partitions that the member reports as owned; if it is empty, the member has nothing to revoke.
    pub(in crate::coordinators::group) fn advance(
        &mut self,
        member_id: &Arc<str>,
        trigger: Option<Trigger>,
        owned: Option<&Assignment<P::Key>>,
        cx: &Context<'_, P>,
        out: &mut Outcome,
    ) {
        if !self.durable.epochs.exists {
            self.create(out);
        }

        let epoch = self.durable.epochs.group;
        self.maybe_bump_epoch(trigger, cx, out);

        // As in Apache Kafka, a share group's member loses a deleted topic without waiting for the next assignment.
        let has_resubscribed = trigger == Some(Trigger::SubscriptionChanged)
            || (P::TYPE == GroupType::Share && self.durable.epochs.group != epoch);
        self.maybe_update_target_assignment(cx, out);
        self.reconcile(member_id, owned, has_resubscribed, cx, out);
        self.restart_session_timer(member_id, cx);
    }

    /// Advances a member by one step towards its target assignment.
    fn reconcile(
        &mut self,
        member_id: &Arc<str>,
        owned: Option<&Assignment<P::Key>>,
        has_resubscribed: bool,
        cx: &Context<'_, P>,
        out: &mut Outcome,
    ) {
        let Some(member) = self.durable.members.get(member_id) else { return };
        let epoch = self.durable.epochs.assignment;
        if member.current.is_reconciled_to(epoch) && !has_resubscribed {
            return;
        }

        let subscription = P::subscription(self, member, cx);
        let nothing = Assignment::new();
        let reconciliation = Reconciliation {
            epoch,
            target: self.durable.targets.get(member_id).unwrap_or(&nothing),
            owned,
            has_resubscribed,
            subscription: subscription.as_ref(),
            standby_key: P::standby_key,
            is_unreleased: &|key, partition| P::is_unreleased(self, member_id, key, partition),
        };

        let next = reconciliation.next(&member.current);
        if next != member.current {
            self.update(Update::Current(member_id, Some(&next)), out);
            self.update_revocation_timer(member_id, cx);
        }
    }

    /// Returns the interval until the member's next heartbeat. It is shorter during a rebalance, because each heartbeat
    /// advances reconciliation by one step.
    pub(in crate::coordinators::group) fn heartbeat_interval_ms(
        &self,
        current: &CurrentAssignment<P::Key>,
        cx: &Context<'_, P>,
    ) -> i32 {
        let is_stable =
            current.is_reconciled_to(self.durable.epochs.group) && !self.schedule.was_bumped_recently(cx.now.mono);
        let ModernGroupSettings { heartbeat_interval_ms, rebalance_heartbeat_interval_ms, .. } = *cx.settings.as_ref();
        if is_stable { heartbeat_interval_ms } else { heartbeat_interval_ms.min(rebalance_heartbeat_interval_ms) }
    }
}
