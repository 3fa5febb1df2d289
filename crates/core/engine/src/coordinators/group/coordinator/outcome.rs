//! Executes the `Outcome` that a classic group returns for a request or timer. Also keeps the rebalance history of all
//! group types.

use alloc::string::ToString as _;
use alloc::sync::Arc;

use ottla_collections::OrdMap;
use ottla_protocol::group::GroupRecord;
use ottla_protocol::ids::PartitionId;
use ottla_protocol::messages::GroupMetadataKey;

use super::Groups;
use super::completion::Completion;
use super::group::Group;
use super::members::Members;
use super::shard::Timer;
use crate::context::Context;
use crate::coordinators::group::classic::{Change, Outcome};
use crate::coordinators::group::history::Owners;
use crate::coordinators::group::modern::{self, Environment};
use crate::interface::event::{Cause, EventKind, GroupChange, epoch_trigger, trigger_name};
use crate::primitives::time::Now;

impl Groups<'_> {
    /// Runs a group's expired timers.
    pub(super) fn tick_group(&mut self, id: &Arc<str>, cx: &mut Context<'_>) {
        match self.state.groups.get_mut(id).map(|group| &mut group.members) {
            Some(Members::Classic(group)) => {
                let mut out = Outcome::default();
                group.tick(cx.now, &mut out);
                self.apply_outcome(id, out, Cause::Timer, cx);
            }
            Some(Members::Modern(group)) => {
                let mut out = modern::Outcome::default();
                group.on_deadline(id, Environment::of(cx), &mut out);
                self.apply_modern_outcome(id, out, Cause::Timer, cx);
            }
            None => {}
        }
    }

    /// Sends the responses, queues the records and reports the events in a classic group's `Outcome`.
    pub(super) fn apply_outcome(&mut self, id: &Arc<str>, out: Outcome, cause: Cause, cx: &mut Context<'_>) {
        for (request, body) in out.replies {
            self.shared.parked.remove(&request);
            cx.respond(request, body);
        }

        for write in out.writes {
            let key = GroupMetadataKey { group: (**id).into(), ..Default::default() };
            let records = [GroupRecord::GroupMetadata(key, Some(write.record))].into();
            self.write(id, records, Some(Completion::Classic(id.clone(), write.token)), cause, cx);
        }

        if let Some(group) = self.state.groups.get_mut(id) {
            group.record_history(&out.changes, cx);
        }

        for change in out.changes {
            cx.events.report(cause, || EventKind::Group { group: id.clone(), change: GroupChange::Classic(change) });
        }
        self.reschedule(id);
    }

    /// Updates a group's memory charge, its activity and its timer, or drops the group if it is unused. Must be called
    /// whenever a group has handled a request, a timer or the result of a write.
    pub(super) fn reschedule(&mut self, id: &Arc<str>) {
        let Some(group) = self.state.groups.get_mut(id) else { return };
        let is_unused = group.is_unused();
        let memory_bytes = if is_unused { 0 } else { group.memory_bytes(id) };
        self.shared.member_memory.charge(self.log, &mut group.held_bytes, memory_bytes);

        let offset_bytes = group.offset_memory_bytes(id);
        self.shared.offset_memory.charge(self.log, &mut group.offset_bytes, offset_bytes);

        let activity = (!is_unused).then(|| group.activity(id));
        self.state.activity.update(id, &mut group.indexed, activity);

        match group.members.next_deadline() {
            Some(at) if !is_unused => self.timers.set(Timer::Group(id.clone()), at),
            Some(_) | None => self.timers.cancel(&Timer::Group(id.clone())),
        }

        if is_unused {
            self.state.groups.remove(id);
        }
    }
}

/// Counts the partitions in `after` that had a different owner or no owner in `before`.
fn count_moved(before: &Owners, after: &Owners) -> usize {
    let of_topic = |(topic, after): (&Arc<str>, &OrdMap<PartitionId, Arc<str>>)| {
        let mut before = before.get(topic).into_iter().flatten().peekable();
        let is_moved = |(partition, owner): &(&PartitionId, &Arc<str>)| {
            while before.next_if(|(earlier, _)| earlier < partition).is_some() {}
            before.next_if(|(earlier, _)| earlier == partition).is_none_or(|(_, earlier)| earlier != *owner)
        };
        after.iter().filter(is_moved).count()
    };
    after.iter().map(of_topic).sum()
}

impl Group {
    /// Updates the rebalance history from the changes of a classic group.
    fn record_history(&mut self, changes: &[Change], cx: &Context<'_>) {
        let mut member = None;
        for change in changes {
            match change {
                Change::Joined { member_id } | Change::Left { member_id, .. } => member = Some(member_id.clone()),
                Change::RebalanceStarted { trigger } => {
                    self.history.begin(trigger_name(*trigger), member.take(), cx.now)
                }
                Change::GenerationFormed { .. } => {}
                Change::Stable { generation } | Change::Emptied { generation } => {
                    let after = self.members.owners();
                    self.history.moved(count_moved(&self.owners, &after));
                    self.history.end(*generation, self.members.count(), cx.now);
                    self.owners = after;
                }
            }
        }
    }

    /// Updates the rebalance history from the changes of a modern group.
    pub(super) fn record_modern_history(&mut self, changes: &[modern::Change], now: Now) {
        use modern::Change;

        let mut member = None;
        for change in changes {
            match change {
                Change::Joined { member_id } | Change::Left { member_id, .. } => member = Some(member_id.to_string()),
                Change::EpochBumped { trigger, .. } => self.history.begin(epoch_trigger(*trigger), member.take(), now),
                Change::Assigned { moved: count_moved, .. } => self.history.moved(*count_moved),
                Change::LeftTemporarily { .. }
                | Change::NotReady { .. }
                | Change::ShutdownRequested { .. }
                | Change::PatternFailed { .. }
                | Change::InitializationFailed { .. } => {}
                Change::Stable { epoch } | Change::Emptied { epoch } => {
                    self.history.end(*epoch, self.members.count(), now);
                }
            }
        }
    }
}
