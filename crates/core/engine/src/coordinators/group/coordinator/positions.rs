//! Reports how far the groups have read the topics whose retention waits for them (ADR 0048).

use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_extension::positions::HeldTopic;
use ottla_protocol::ids::{LogId, TopicId};

use super::group::Group;
use super::{GroupCoordinator, Groups};
use crate::context::Context;
use crate::coordinators::group::share::Share;
use crate::coordinators::survey::{Survey, logs_of};
use crate::metadata::{Image, OFFSETS_TOPIC, coordinator_log};

impl GroupCoordinator {
    /// Adds the groups of one shard to a survey. Returns `false` if the shard is not active, or the step has done
    /// enough work.
    pub(crate) fn survey(&mut self, shard: LogId, survey: &mut Survey<'_>, cx: &mut Context<'_>) -> bool {
        self.execute_on(shard, cx, |groups, cx| groups.survey(survey, cx)).unwrap_or(false)
    }
}

impl Groups<'_> {
    fn survey(&mut self, survey: &mut Survey<'_>, cx: &Context<'_>) -> bool {
        let is_for_all = survey.topics().any(|topic| topic.hold.is_for_all);
        let named_count: usize = survey.topics().map(|topic| topic.hold.named.len()).sum();
        let visited_count = if is_for_all { self.state.groups.len() } else { 0 };
        if self.pacer.spend(1 + named_count + visited_count, cx.now.mono).is_err() {
            return false;
        }

        for topic in Vec::from_iter(survey.topics()) {
            let is_here = |id: &&str| coordinator_log(cx.image, OFFSETS_TOPIC, id) == Some(self.log);
            for id in topic.hold.named.iter().map(|id| id.as_str()).filter(is_here) {
                add_group(survey, topic, &id.into(), self.state.groups.get(id), cx.image);
            }
        }

        if is_for_all {
            for (id, group) in self.state.groups.iter() {
                for topic_id in consumed_topics(group, cx.image) {
                    if let Some(topic) = survey.held_for(id, topic_id) {
                        add_group(survey, topic, id, Some(group), cx.image);
                    }
                }
            }
        }
        true
    }
}

/// Returns the topics in which a group has a position, or which it is known to consume without one.
fn consumed_topics(group: &Group, image: &Image) -> Vec<TopicId> {
    if let Some(share) = group.members.get::<Share>() {
        return share.topics_with_state().into_iter().collect();
    }

    let names = group.offsets.iter().map(|(name, _)| &**name).chain(group.offsets.uncommitted_topics());
    names.filter_map(|name| Some(image.topics.by_name(name)?.id)).collect()
}

/// Adds a group's position in each partition of `topic`. Where it has none, it needs all records.
fn add_group(survey: &mut Survey<'_>, topic: &HeldTopic, id: &Arc<str>, group: Option<&Group>, image: &Image) {
    let Some(name) = image.topics.by_id(topic.id).map(|known| &known.name) else { return };
    let share = group.and_then(|group| group.members.get::<Share>());
    let with_share_state = share.and_then(|share| share.initialized_of(topic.id));

    for log in logs_of(topic) {
        if with_share_state.is_some_and(|partitions| partitions.contains(&log.partition)) {
            survey.add_share_group();
        } else {
            let committed = group.and_then(|group| group.offsets.get(name, Some(topic.id), log.partition));
            survey.add(log, id, committed.map(|committed| (committed.offset, committed.known_loss)));
        }
    }
}
