//! Group epoch bumps and target assignment computation.

use alloc::vec::Vec;

use super::{Assignment, Change, Context, ModernGroup, Outcome, Protocol, Trigger, Update};

impl<P: Protocol> ModernGroup<P> {
    /// Bumps the group epoch if `trigger` is set or the metadata hash of the subscribed topics has changed.
    pub(in crate::coordinators::group) fn maybe_bump_epoch(
        &mut self,
        trigger: Option<Trigger>,
        cx: &Context<'_, P>,
        out: &mut Outcome,
    ) {
        if trigger.is_none() && (self.seen_version == Some(cx.version) || P::is_resolving(self)) {
            return;
        }

        let metadata_hash = P::metadata_hash(self, cx);
        self.seen_version = Some(cx.version);

        let has_changed = metadata_hash != self.durable.epochs.metadata_hash;
        if let Some(trigger) = trigger.or(has_changed.then_some(Trigger::TopicsChanged)) {
            let epoch = self.durable.epochs.group.saturating_add(1);
            self.update(Update::Epoch(Some((epoch, metadata_hash))), out);
            self.schedule.on_epoch_bumped(trigger, cx.now.mono);
            out.changes.push(Change::EpochBumped { epoch, trigger });
        }
    }

    /// Computes the target assignment for the group epoch, unless that assignment already exists or the assignment
    /// interval has not elapsed. Writes only the targets that have changed.
    pub(in crate::coordinators::group) fn maybe_update_target_assignment(
        &mut self,
        cx: &Context<'_, P>,
        out: &mut Outcome,
    ) {
        let epoch = self.durable.epochs.group;
        let members = self.durable.members.len();
        let is_due = self.schedule.is_due(cx.settings.as_ref().assignment_interval_ms, members, cx.now.mono);
        if !self.durable.epochs.is_assigning() || !is_due {
            return;
        }
        let Some(targets) = P::assign(self, cx) else { return };
        assert_eq!(targets.len(), members, "the assignor of {} must return one target per member", self.id);

        let member_ids: Vec<_> = self.durable.members.keys().cloned().collect();
        let mut moved = 0;
        let nothing = Assignment::new();
        for (member_id, target) in member_ids.iter().zip(&targets) {
            let before = self.durable.targets.get(member_id).unwrap_or(&nothing);
            if before != target {
                moved += count_new_partitions(before, target);
                self.update(Update::Target(member_id, Some(target)), out);
            }
        }

        self.update(Update::AssignmentEpoch(Some((epoch, cx.now.wall))), out);
        out.changes.push(Change::Assigned { epoch, trigger: self.schedule.on_assigned(cx.now.mono), moved, members });
    }
}

fn count_new_partitions<K: Ord>(before: &Assignment<K>, after: &Assignment<K>) -> usize {
    let is_old = |key, partition| before.get(key).is_some_and(|partitions| partitions.contains(partition));
    after.iter().map(|(key, ids)| ids.iter().filter(|partition| !is_old(key, *partition)).count()).sum()
}
