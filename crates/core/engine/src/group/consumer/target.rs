//! Group epoch bumps and target assignment computation.

use alloc::collections::BTreeSet;
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_protocol::ids::TopicId;

use super::member::Member;
use super::{Assignor, Change, ConsumerGroup, Context, Outcome, Settings, Trigger};
use crate::group::assign::{self, Partitions, Subscriber};
use crate::group::epochs;
use crate::metadata::image::Topic;

impl ConsumerGroup {
    /// Returns the most requested assignor, or the first configured assignor if none is requested.
    pub(super) fn assignor(&self, settings: &Settings) -> Assignor {
        let votes = |assignor: &Assignor| self.durable.assignors.get(assignor.name()).copied().unwrap_or(0);
        // `max_by_key` returns the last maximum, so iterate in reverse to let the first configured assignor win ties.
        settings.assignors.iter().rev().copied().max_by_key(votes).unwrap_or(Assignor::Uniform)
    }

    /// Bumps the group epoch if `trigger` is set or the metadata hash of the subscribed topics has changed.
    pub(super) fn maybe_bump_epoch(&mut self, trigger: Option<Trigger>, cx: &Context<'_>, out: &mut Outcome) {
        // Without a trigger, skip the check if the metadata image is unchanged. Also skip it while patterns are being
        // resolved, because the set of subscribed topics is incomplete until that finishes.
        if trigger.is_none() && (self.seen_version == Some(cx.version) || self.patterns.is_in_progress()) {
            return;
        }
        let metadata_hash = self.metadata_hash(cx);
        self.seen_version = Some(cx.version);
        let has_changed = metadata_hash != self.durable.epochs.metadata_hash;
        if let Some(trigger) = trigger.or(has_changed.then_some(Trigger::TopicsChanged)) {
            let epoch = self.durable.epochs.group.saturating_add(1);
            self.write_epoch(epoch, metadata_hash, out);
            self.schedule.on_epoch_bumped(trigger, cx.now.mono);
            out.changes.push(Change::EpochBumped { epoch, trigger });
        }
    }

    /// Creates the group by writing its `ConsumerGroupMetadata` record, with epoch 1 as in Kafka.
    pub(super) fn create(&mut self, out: &mut Outcome) {
        self.schedule.on_created();
        self.write_epoch(1, 0, out);
    }

    pub(super) fn bump_epoch(&mut self, trigger: Trigger, cx: &Context<'_>, out: &mut Outcome) {
        self.maybe_bump_epoch(Some(trigger), cx, out);
    }

    /// Computes the target assignment for the group epoch, unless that assignment already exists or the assignment
    /// interval has not elapsed.
    pub(super) fn maybe_update_target_assignment(&mut self, cx: &Context<'_>, out: &mut Outcome) {
        let is_due = self.schedule.is_due(cx.settings.assignment_interval_ms, self.len(), cx.now.mono);
        if !self.durable.epochs.is_assigning() || !is_due {
            return;
        }
        let subscribers = self.subscribers(cx);
        let topics = subscribers.iter().flat_map(|member| &member.topics).collect::<BTreeSet<_>>();
        let topics: Vec<_> = topics.into_iter().filter_map(|id| cx.topics.by_id(*id)).collect();
        let racks = self.racks(&topics, cx);
        let count = |topic: &Arc<Topic>| Some((topic.id, i32::try_from(topic.partitions.len()).ok()?));
        let topics = topics.into_iter().filter_map(count).collect();
        let targets = match self.assignor(cx.settings) {
            Assignor::Uniform => assign::uniform(&subscribers, &topics, &racks),
            Assignor::Range => assign::range(&subscribers, &topics, &racks),
        };
        let mut moved = 0;
        for (member, target) in subscribers.iter().zip(&targets) {
            if member.target != *target {
                moved += count_new_partitions(&member.target, target);
                self.write_target(&member.member_id, Some(target), out);
            }
        }
        self.write_assignment_epoch(self.durable.epochs.group, cx.now.wall, out);
        out.changes.push(Change::Assigned {
            epoch: self.durable.epochs.group,
            trigger: self.schedule.on_assigned(cx.now.mono),
            moved,
            members: subscribers.len(),
        });
    }

    /// Returns every member as input for an assignor.
    pub(super) fn subscribers(&self, cx: &Context<'_>) -> Vec<Subscriber> {
        let mut subscribers: Vec<Subscriber> = Vec::with_capacity(self.len());
        let mut last: Option<&Member> = None;
        for (member_id, member) in &self.durable.members {
            // Members usually share one subscription, so reuse the previous member's topics.
            let is_same = |last: &Member| {
                last.metadata.subscribed_topic_names == member.metadata.subscribed_topic_names
                    && last.pattern() == member.pattern()
            };
            let topics = match subscribers.last() {
                Some(neighbour) if last.is_some_and(is_same) => neighbour.topics.clone(),
                Some(_) | None => self.topics_of(member, cx),
            };
            last = Some(member);
            subscribers.push(Subscriber {
                member_id: member_id.clone(),
                instance_id: member.metadata.instance_id.as_deref().map(Into::into),
                rack: member.metadata.rack_id.as_deref().map(Into::into),
                topics,
                target: self.durable.targets.get(member_id).cloned().unwrap_or_default(),
            });
        }
        subscribers
    }

    /// Returns the existing topics that a member subscribes to.
    pub(super) fn topics_of(&self, member: &Member, cx: &Context<'_>) -> BTreeSet<TopicId> {
        let matched = member.pattern().and_then(|pattern| self.durable.resolved.get(pattern)).into_iter().flatten();
        let names = member.metadata.subscribed_topic_names.iter().chain(matched);
        names.filter_map(|name| Some(cx.topics.by_name(name)?.id)).collect()
    }

    /// Returns the existing topics that any member subscribes to.
    pub(super) fn subscribed<'a>(&self, cx: &Context<'a>) -> Vec<&'a Arc<Topic>> {
        let names: BTreeSet<_> = self.durable.names.keys().chain(self.durable.resolved.values().flatten()).collect();
        names.into_iter().filter_map(|name| cx.topics.by_name(name)).collect()
    }

    pub(super) fn metadata_hash(&self, cx: &Context<'_>) -> i64 {
        let topics = self.subscribed(cx);
        epochs::metadata_hash(&topics, &self.racks(&topics, cx))
    }
}

fn count_new_partitions(before: &Partitions, after: &Partitions) -> usize {
    let is_old = |topic, partition| before.get(topic).is_some_and(|partitions| partitions.contains(partition));
    after.iter().map(|(topic, ids)| ids.iter().filter(|partition| !is_old(topic, *partition)).count()).sum()
}
