//! Group epoch bumps and target assignment computation.

use alloc::collections::BTreeSet;
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_protocol::ids::TopicId;

use super::member::Member;
use super::{Assignor, Change, ConsumerGroup, Context, Outcome, Settings, Trigger};
use crate::group::assign::{self, Partitions, Subscriber};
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
        let has_changed = metadata_hash != self.durable.metadata_hash;
        if let Some(trigger) = trigger.or(has_changed.then_some(Trigger::TopicsChanged)) {
            let epoch = self.durable.epoch.saturating_add(1);
            self.write_epoch(epoch, metadata_hash, out);
            self.epoch_at = Some(cx.now.mono);
            self.trigger.get_or_insert(trigger);
            out.changes.push(Change::EpochBumped { epoch, trigger });
        }
    }

    /// Creates the group by writing its `ConsumerGroupMetadata` record, with epoch 1 as in Kafka.
    pub(super) fn create(&mut self, out: &mut Outcome) {
        self.trigger = Some(Trigger::MemberJoined);
        self.write_epoch(1, 0, out);
    }

    pub(super) fn bump_epoch(&mut self, trigger: Trigger, cx: &Context<'_>, out: &mut Outcome) {
        self.maybe_bump_epoch(Some(trigger), cx, out);
    }

    /// Returns the default minimum interval between assignments. Computing an assignment takes a few microseconds per
    /// member, so the interval grows with the group size. A small group gets its assignment almost immediately. In a
    /// large group, one assignment covers many joins.
    fn default_assignment_interval_ms(&self) -> i64 {
        i64::try_from(self.len()).unwrap_or(i64::MAX).saturating_add(10) / 10
    }

    /// Computes the target assignment for the group epoch, unless that assignment already exists or the assignment
    /// interval has not elapsed.
    pub(super) fn maybe_update_target_assignment(&mut self, cx: &Context<'_>, out: &mut Outcome) {
        let interval_ms =
            cx.settings.assignment_interval_ms.map_or_else(|| self.default_assignment_interval_ms(), i64::from);
        let is_too_soon = self.assigned_at.is_some_and(|at| cx.now.mono < at.plus_ms(interval_ms));
        if self.durable.epoch <= self.durable.assignment_epoch || is_too_soon {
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
        self.write_assignment_epoch(self.durable.epoch, cx.now.wall, out);
        self.assigned_at = Some(cx.now.mono);
        out.changes.push(Change::Assigned {
            epoch: self.durable.epoch,
            trigger: self.trigger.take().unwrap_or(Trigger::Loaded),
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

    /// Hashes the metadata that the assignment depends on: the subscribed topics, their partition counts, and any
    /// relevant racks.
    ///
    /// Kafka uses a different hash, so a group loaded from a log written by Kafka is reassigned once.
    pub(super) fn metadata_hash(&self, cx: &Context<'_>) -> i64 {
        let topics = self.subscribed(cx);
        if topics.is_empty() {
            return 0;
        }
        let racks = self.racks(&topics, cx);
        // The bytes 0 and 255 serve as separators, since they do not occur in rack names.
        let racks = racks
            .values()
            .flatten()
            .flat_map(|racks| racks.iter().flat_map(|rack| rack.bytes().chain([0])).chain([u8::MAX]));
        let bytes = topics.iter().flat_map(|topic| {
            topic
                .id
                .to_bytes()
                .into_iter()
                .chain(u64::try_from(topic.partitions.len()).unwrap_or(u64::MAX).to_le_bytes())
        });
        // FNV-1a.
        let hash = bytes.chain(racks).fold(0xcbf2_9ce4_8422_2325, |hash: u64, byte| {
            (hash ^ u64::from(byte)).wrapping_mul(0x0000_0100_0000_01b3)
        });
        hash.cast_signed()
    }
}

fn count_new_partitions(before: &Partitions, after: &Partitions) -> usize {
    let is_old = |topic, partition| before.get(topic).is_some_and(|partitions| partitions.contains(partition));
    after.iter().map(|(topic, ids)| ids.iter().filter(|partition| !is_old(topic, *partition)).count()).sum()
}
