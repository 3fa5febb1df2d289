//! Reports how far the groups have read the topics whose retention waits for them (ADR 0048).

use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_collections::OrdSet;
use ottla_extension::positions::HeldTopic;
use ottla_protocol::ids::{LogId, TopicId};

use super::group::Group;
use super::{GroupCoordinator, Groups};
use crate::context::Context;
use crate::coordinators::group::share::Share;
use crate::coordinators::survey::{Survey, logs_of};
use crate::metadata::{Image, OFFSETS_TOPIC, coordinator_log};
use crate::primitives::regex::Regex;

/// Comparing this many topic names with a subscription costs about as much as visiting a group.
const NAMES_PER_ITEM: usize = 16;

impl GroupCoordinator {
    /// Adds the groups of one shard to a survey. Returns `false` if the shard is not active, or the step has done
    /// enough work.
    pub(crate) fn survey(&mut self, shard: LogId, survey: &mut Survey<'_>, cx: &mut Context<'_>) -> bool {
        self.execute_on(shard, cx, |groups, cx| groups.survey(survey, cx)).unwrap_or(false)
    }
}

impl Groups<'_> {
    fn survey(&mut self, survey: &mut Survey<'_>, cx: &Context<'_>) -> bool {
        let open_count = survey.topics().filter(|topic| topic.hold.is_open()).count();
        let named_count: usize = survey.topics().map(|topic| topic.hold.named.len()).sum();
        let visited_count = self.state.groups.len() * open_count.div_ceil(NAMES_PER_ITEM);
        if self.pacer.spend(1 + named_count + visited_count, cx.now.mono).is_err() {
            return false;
        }

        for topic in Vec::from_iter(survey.topics()) {
            let is_here = |id: &&str| coordinator_log(cx.image, OFFSETS_TOPIC, id) == Some(self.log);
            for id in topic.hold.named.iter().map(|id| id.as_str()).filter(is_here) {
                add_group(survey, topic, &id.into(), self.state.groups.get(id), cx.image);
            }
        }

        if open_count > 0 {
            for (id, group) in self.state.groups.iter() {
                add_where_included(survey, id, group, cx);
            }
        }
        true
    }
}

/// Adds a group to the topics that it consumes, and whose holds include it.
fn add_where_included(survey: &mut Survey<'_>, id: &Arc<str>, group: &Group, cx: &Context<'_>) {
    let idle_ms = group.idle_ms(cx);
    for topic_id in consumed_topics(group, survey, cx.image) {
        let Some((held, topic)) = survey.topic(topic_id).zip(cx.image.topics.by_id(topic_id)) else { continue };
        if held.hold.includes(id, idle_ms(&topic.name)) {
            add_group(survey, held, id, Some(group), cx.image);
        }
    }
}

/// Returns the topics in which a group has a position, and those of the survey that it consumes without one.
fn consumed_topics(group: &Group, survey: &Survey<'_>, image: &Image) -> OrdSet<TopicId> {
    if let Some(share) = group.members.get::<Share>() {
        return share.topics_with_state().into_iter().collect();
    }

    // A group that never commits would keep all records for good.
    if group.offsets.is_empty() {
        return OrdSet::new();
    }

    let names = group.offsets.iter().map(|(name, _)| &**name).chain(group.offsets.uncommitted_topics());
    let mut topics = OrdSet::from_iter(names.filter_map(|name| Some(image.topics.by_name(name)?.id)));

    let is_subscribed = group.members.subscription_filter();
    let stored_pattern = if group.members.is_empty() { group.offsets.pattern() } else { None };
    let mut pattern = stored_pattern.and_then(|pattern| Regex::new(pattern).ok());

    for topic in survey.topics().filter_map(|held| image.topics.by_id(held.id)) {
        // A match that takes too long counts as one, because that keeps records.
        let matches = pattern.as_mut().is_some_and(|pattern| pattern.is_match(&topic.name) != Some(false));
        if matches || is_subscribed(&topic.name) {
            topics.insert(topic.id);
        }
    }
    topics
}

/// Adds a group's position in each partition of `topic`. Where it has none, it needs all records.
fn add_group(survey: &mut Survey<'_>, topic: &HeldTopic, id: &Arc<str>, group: Option<&Group>, image: &Image) {
    let Some(name) = image.topics.by_id(topic.id).map(|known| &known.name) else { return };
    let share = group.and_then(|group| group.members.get::<Share>());
    let with_share_state = share.and_then(|share| share.initialized_of(topic.id));

    for log in logs_of(topic) {
        if with_share_state.is_some_and(|partitions| partitions.contains(&log.partition)) {
            survey.add_share_group(topic, id);
        } else {
            let committed = group.and_then(|group| group.offsets.get(name, Some(topic.id), log.partition));
            survey.add(log, id, committed.map(|committed| (committed.offset, committed.known_loss)));
        }
    }
}
