//! Selects what the consumer reads: topics by name or by pattern, or a fixed list of partitions.

use alloc::sync::Arc;
use core::fmt;

use ottla_collections::OrdSet;
use ottla_protocol::messages::{ApiKey, MetadataRequest, ResponseBody};

use super::event::ConsumerEvent;
use super::member::Phase;
use super::partition::Partition;
use super::{Consumer, Request};
use crate::driver::{Client, Input, Now};
use crate::network::{Call, Response};
use crate::topic::TopicPartition;

/// How the application selected its partitions.
#[derive(Debug, Clone)]
pub(super) enum Selection {
    Nothing,
    Topics,
    Pattern(Pattern),
    Partitions,
}

#[derive(Clone)]
pub(super) struct Pattern {
    matches: Arc<dyn Fn(&str) -> bool + Send + Sync>,
    /// When to list the cluster's topics next, or `None` while that request is in flight.
    list_us: Option<u64>,
}

impl fmt::Debug for Pattern {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Pattern").field("list_us", &self.list_us).finish_non_exhaustive()
    }
}

impl Consumer {
    /// Replaces the subscription. The consumer joins its group on the next poll. Without a `group.id`, it reads all
    /// partitions of the topics.
    ///
    /// Returns false if the consumer uses [`Self::assign`].
    pub fn subscribe(&mut self, now: Now, topics: impl IntoIterator<Item = impl AsRef<str>>) -> bool {
        if matches!(self.selection, Selection::Partitions) {
            return false;
        }

        self.select(Selection::Topics);
        self.set_topics(now.mono_us, topics.into_iter().map(|topic| topic.as_ref().into()).collect());
        self.step(now, Input::Tick);
        true
    }

    /// Like [`Self::subscribe`], for all non-internal topics for which `matches(name)` returns true. The consumer lists
    /// the cluster's topics every `metadata.max.age.ms`, with either group protocol.
    pub fn subscribe_matching(&mut self, now: Now, matches: impl Fn(&str) -> bool + Send + Sync + 'static) -> bool {
        if matches!(self.selection, Selection::Partitions) {
            return false;
        }

        self.select(Selection::Pattern(Pattern { matches: Arc::new(matches), list_us: Some(0) }));
        self.step(now, Input::Tick);
        true
    }

    /// Replaces the assignment immediately, without joining a group or reporting `Assigned` and `Revoked` events. With
    /// a `group.id`, the consumer still starts at the group's committed offsets and commits offsets for the group.
    /// Partitions that remain assigned keep their positions.
    ///
    /// Returns false if the consumer has subscribed.
    pub fn assign(&mut self, now: Now, partitions: impl IntoIterator<Item = TopicPartition>) -> bool {
        if matches!(self.selection, Selection::Topics | Selection::Pattern(_)) {
            return false;
        }

        let partitions: OrdSet<_> = partitions.into_iter().collect();
        self.begin_step(now, Input::Tick);
        self.select(Selection::Partitions);

        self.set_topics(now.mono_us, partitions.iter().map(|it| Arc::clone(&it.topic)).collect());
        self.auto_commit();
        self.partitions.remove(|name| !partitions.contains(name));
        self.partitions.add(partitions.into_iter().map(|name| (name, Partition::default())));
        self.end_step();
        true
    }

    /// Returns whether the partitions come from a group, as opposed to the application or the metadata.
    pub(super) fn joins_group(&self) -> bool {
        self.config.has_group() && !matches!(self.selection, Selection::Partitions)
    }

    /// If the consumer has no group, sets the target assignment to all partitions of the subscribed topics.
    pub(super) fn target_all_partitions(&mut self) {
        if self.config.has_group() || matches!(self.selection, Selection::Partitions) {
            return;
        }

        let known = &self.member.partition_counts;
        // Never lower a partition count, so that a transient topic error does not discard the positions.
        let count = |topic| self.network.metadata.partition_count(topic).max(known.get(topic).copied().unwrap_or(0));
        let counts = self.subscription.iter().map(|topic| (Arc::clone(topic), count(&**topic)));
        let counts = counts.filter(|(_, count)| *count > 0).collect();
        if *known != counts {
            self.member.partition_counts = counts;
            let topics = self.member.partition_counts.iter();
            let all = topics.flat_map(|(topic, count)| super::assignor::partitions(topic, *count));
            self.member.target = Some(all.map(|name| (name, None)).collect());
        }
    }

    pub(super) fn watch_topics(&mut self) {
        for (topic, error) in self.network.metadata.watch(&self.subscription, &mut self.topic_errors) {
            self.events.push_back(ConsumerEvent::TopicUnavailable { topic, error });
            // List the topics again at once, so that a deleted topic leaves the pattern subscription.
            if let Selection::Pattern(Pattern { list_us: Some(list_us), .. }) = &mut self.selection {
                *list_us = 0;
            }
        }
    }

    /// Stops requesting metadata for topics that are no longer needed. Otherwise the Metadata requests would keep
    /// growing, and could re-create a deleted topic on a cluster that creates topics automatically.
    pub(super) fn untrack_unused_topics(&mut self) {
        // Keep all topics while the group leader's assignor waits for the metadata of the other members' topics.
        if matches!(self.member.phase, Phase::Assigning { .. }) {
            return;
        }

        let Self { network, subscription, member, partitions, .. } = self;
        network.metadata.retain(|topic| {
            subscription.contains(topic) || member.partition_counts.contains_key(topic) || partitions.has_topic(topic)
        });
    }

    /// Lists the cluster's topics if a pattern subscription is due for an update.
    pub(super) fn list_topics(&mut self) {
        if let Selection::Pattern(pattern) = &mut self.selection
            && pattern.list_us.is_some_and(|at_us| self.network.clock.is_due(at_us))
            && let Some(peer) = self.network.any_broker()
        {
            pattern.list_us = None;
            let request = MetadataRequest { topics: None, ..Default::default() };
            self.network.send(Call::new(peer, ApiKey::Metadata), Request::ListTopics, |_| request);
        }
    }

    pub(super) fn handle_topic_list(&mut self, response: Response) {
        let Selection::Pattern(pattern) = &mut self.selection else { return };
        let listed = match response {
            // Treat an empty broker list as a failure. A broker that is still starting lists neither brokers nor
            // topics.
            Ok(ResponseBody::Metadata(response)) if !response.brokers.is_empty() => response.topics,
            _ => {
                pattern.list_us = Some(self.network.retry_at(1));
                return;
            }
        };

        let interval_ms = self.config.client.metadata_max_age_ms.max(self.config.client.retry_backoff_ms);
        pattern.list_us = Some(self.network.clock.schedule_after(interval_ms));

        let names = listed.into_iter().filter(|it| !it.is_internal).filter_map(|it| it.name);
        let topics: OrdSet<Arc<str>> = names.filter(|name| (pattern.matches)(name)).map(Arc::from).collect();
        self.set_topics(self.network.clock.now_us(), topics);
    }

    fn select(&mut self, selection: Selection) {
        // Disable auto-creation for a pattern subscription. Otherwise a metadata refresh would re-create a matching
        // topic that was deleted.
        let may_create = self.config.client.allow_auto_create_topics && !matches!(selection, Selection::Pattern(_));
        self.network.config.allow_auto_create_topics = may_create;
        self.selection = selection;
    }

    fn set_topics(&mut self, now_us: u64, topics: OrdSet<Arc<str>>) {
        if topics != self.subscription {
            topics.iter().for_each(|topic| self.network.metadata.track(topic));
            self.subscription = topics;
            self.auto_commit_us = now_us;
            self.announce_change();
        }
    }
}
