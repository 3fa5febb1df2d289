//! Computes the target assignment of a consumer group.

use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_collections::OrdSet;
use ottla_extension::mirror::Access;
use ottla_protocol::ids::TopicId;

use super::{Assignor, ConsumerGroup, Context, Member, Settings};
use crate::coordinators::group::assign::{self, Partitions, Subscriber};
use crate::metadata::image::Topic;

impl ConsumerGroup {
    /// Returns the most requested assignor, or the first configured assignor if none is requested.
    pub(super) fn assignor(&self, settings: &Settings) -> Assignor {
        let votes = |assignor: &Assignor| self.durable.protocol.assignors.get(assignor.name()).copied().unwrap_or(0);
        // `max_by_key` returns the last maximum, so iterate in reverse to let the first configured assignor win ties.
        settings.assignors.iter().rev().copied().max_by_key(votes).unwrap_or(Assignor::Uniform)
    }

    /// Returns the target of every member.
    pub(super) fn assign(&self, cx: &Context<'_>) -> Vec<Partitions> {
        let subscribers = self.subscribers(cx);
        let topics = subscribers.iter().flat_map(|member| &member.topics).collect::<OrdSet<_>>();
        let topics: Vec<_> = topics.into_iter().filter_map(|id| cx.topics.by_id(*id)).collect();
        let racks = self.racks(&topics, cx);

        let count = |topic: &Arc<Topic>| Some((topic.id, i32::try_from(topic.partitions.len()).ok()?));
        let topics = topics.into_iter().filter_map(count).collect();
        match self.assignor(cx.settings) {
            Assignor::Uniform => assign::uniform(&subscribers, &topics, &racks),
            Assignor::Range => assign::range(&subscribers, &topics, &racks),
        }
    }

    /// Returns every member as input for an assignor.
    pub(super) fn subscribers(&self, cx: &Context<'_>) -> Vec<Subscriber> {
        let mut subscribers: Vec<Subscriber> = Vec::with_capacity(self.durable.members.len());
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
    pub(super) fn topics_of(&self, member: &Member, cx: &Context<'_>) -> OrdSet<TopicId> {
        let matched =
            member.pattern().and_then(|pattern| self.durable.protocol.resolved.get(pattern)).into_iter().flatten();
        let names = member.metadata.subscribed_topic_names.iter().chain(matched);
        names.filter_map(|name| Some(assignable(name, cx)?.id)).collect()
    }

    /// Returns the existing topics that any member subscribes to.
    pub(super) fn subscribed<'a>(&self, cx: &Context<'a>) -> Vec<&'a Arc<Topic>> {
        let names: OrdSet<_> =
            self.durable.protocol.names.keys().chain(self.durable.protocol.resolved.values().flatten()).collect();
        names.into_iter().filter_map(|name| assignable(name, cx)).collect()
    }
}

/// Looks up a topic, unless it is hidden. Members then give up their positions in the topic that it replaces
/// (ADR 0028).
fn assignable<'a>(name: &str, cx: &Context<'a>) -> Option<&'a Arc<Topic>> {
    if cx.configs.access(name) == Some(Access::Hidden) {
        return None;
    }
    cx.topics.by_name(name)
}
