//! Counts the dead letters of each share group that no redrive has handled, so that the node can report them.
//!
//! The count follows from the dead-letter topic and the offsets of the group's progress group. So nothing is stored, and
//! a new coordinator has the count after its first check.

use alloc::sync::Arc;
use core::ops::{Bound, Range};

use ottla_extension::problem::{NodeProblem, WaitingDeadLetters};
use ottla_protocol::ids::{LogId, Offset, PartitionName};

use super::backlogs::Purpose;
use super::checks::{Count, DeadLetterCounts};
use super::shard::Timer;
use super::{GroupCoordinator, Groups};
use crate::config::share_partition::DeadLetterTopic;
use crate::context::Context;
use crate::coordinators::group::share::Share;
use crate::metadata::share_settings;

const CHECK_INTERVAL_MS: i64 = 5_000;
/// What looking up a group's configs and topic is charged to the pacer, where replaying a record costs 1.
const GROUP_ITEMS: usize = 4;

impl GroupCoordinator {
    /// Lists the groups whose dead letters wait for a redrive.
    pub(crate) fn waiting_dead_letters(&self) -> impl Iterator<Item = NodeProblem> {
        let groups = self.shards().flat_map(|(_, shard)| &shard.dead_letters.groups);
        groups.filter_map(|(id, count)| count.as_ref()?.problem(id))
    }
}

impl Count {
    fn problem(&self, group: &Arc<str>) -> Option<NodeProblem> {
        let first = self.waiting.keys().next()?;
        Some(NodeProblem::DeadLettersWaiting(WaitingDeadLetters {
            group: group.clone(),
            name: PartitionName { topic: self.topic.clone(), partition: first.partition },
            records: self.waiting.values().fold(0, |sum, records| records.saturating_add(sum)),
            is_default_topic: self.is_default_topic,
            has_copies: self.has_copies,
        }))
    }
}

impl Groups<'_> {
    /// Includes a group in the checks if it is a share group. A shard without share groups has no timer for them.
    pub(super) fn watch_dead_letters(&mut self, id: &Arc<str>, cx: &Context<'_>) {
        if !self.is_share_group(id) {
            return;
        }

        let groups = &mut self.state.dead_letters.groups;
        if groups.is_empty() {
            self.timers.set(Timer::CountDeadLetters, cx.now.mono);
        }
        if !groups.contains_key(id) {
            groups.insert(id.clone(), None);
        }
    }

    /// Starts a check, or continues the one in progress.
    pub(super) fn count_dead_letters(&mut self, cx: &Context<'_>) {
        while let Some(id) = self.state.dead_letters.next_group() {
            if let Err(retry_at) = self.pacer.spend(GROUP_ITEMS, cx.now.mono) {
                return self.timers.set(Timer::CountDeadLetters, retry_at);
            }

            if self.is_share_group(&id) {
                self.query_dead_letters(&id, cx);
            } else {
                self.state.dead_letters.groups.remove(&id);
            }
            self.state.dead_letters.last = Some(id);
        }

        self.state.dead_letters.last = None;
        if !self.state.dead_letters.groups.is_empty() {
            self.timers.set(Timer::CountDeadLetters, cx.now.mono.plus_ms(CHECK_INTERVAL_MS));
        }
    }

    fn is_share_group(&self, id: &str) -> bool {
        self.state.groups.get(id).is_some_and(|group| group.members.get::<Share>().is_some())
    }

    fn query_dead_letters(&mut self, id: &Arc<str>, cx: &Context<'_>) {
        let previous = self.state.dead_letters.groups.insert(id.clone(), None).flatten();

        let settings = share_settings::of(id, cx.config, cx.image);
        let Some(choice) = settings.dead_letter_topic else { return };
        let name = share_settings::dead_letter_topic(choice, id, cx.config, cx.image);
        let Some(topic) = cx.image.topics.by_name(&name) else { return };

        let previous = previous.filter(|count| count.topic_id == topic.id);
        let (waiting, mut awaited) = previous.map(|count| (count.waiting, count.awaited)).unwrap_or_default();
        for (partition, _) in topic.iter() {
            let log = LogId { topic_id: topic.id, partition };
            if awaited.insert(log) {
                let purpose = Purpose::DeadLetters { shard: self.log, group: id.clone() };
                self.shared.query_backlog(purpose, log, topic.name.clone());
            }
        }

        // The answer may take a pass over the ACLs, and only a report needs it.
        let has_copies = waiting.is_empty() || share_settings::copies_dead_letters(&settings, id, cx.config, cx.image);
        let count = Count {
            topic: topic.name.clone(),
            topic_id: topic.id,
            is_default_topic: choice == DeadLetterTopic::Default,
            has_copies,
            waiting,
            awaited,
        };
        self.state.dead_letters.groups.insert(id.clone(), Some(count));
    }

    /// Handles the offsets of a partition's unhandled dead letters. Without an answer, the previous one stands.
    pub(super) fn on_dead_letters_counted(&mut self, id: &str, log: LogId, offsets: Option<Range<Offset>>) {
        let Some(Some(count)) = self.state.dead_letters.groups.get_mut(id) else { return };
        if !count.awaited.remove(&log) {
            return;
        }

        match offsets.map(|offsets| offsets.end.distance_from(offsets.start)) {
            Some(0) => _ = count.waiting.remove(&log),
            Some(records) => _ = count.waiting.insert(log, records),
            None => {}
        }
    }
}

impl DeadLetterCounts {
    fn next_group(&self) -> Option<Arc<str>> {
        let start = self.last.clone().map_or(Bound::Unbounded, Bound::Excluded);
        self.groups.range::<Arc<str>, _>((start, Bound::Unbounded)).next().map(|(id, _)| id.clone())
    }
}
