//! Collects the slowest group in each partition that a leader asks about, for held retention (ADR 0048).

use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_collections::{OrdMap, OrdSet};
use ottla_extension::loss::KnownLoss;
use ottla_extension::positions::{HeldTopic, Position, Positions};
use ottla_protocol::ids::{LogId, Offset, TopicId};

use crate::metadata::Image;

/// The answer to a query, while the shards add their groups to it.
#[derive(Debug)]
pub(crate) struct Survey<'a> {
    image: &'a Image,
    topics: OrdMap<TopicId, &'a HeldTopic>,
    slowest: OrdMap<LogId, Position>,
    has_share_groups: bool,
    active_share_groups: OrdSet<(TopicId, Arc<str>)>,
}

impl<'a> Survey<'a> {
    /// Returns `None` if this node does not know one of the partitions, and so cannot speak for it.
    pub(crate) fn new(topics: &'a [HeldTopic], image: &'a Image) -> Option<Self> {
        if !topics.iter().flat_map(logs_of).all(|log| image.partition(log).is_some()) {
            return None;
        }

        let topics = topics.iter().map(|topic| (topic.id, topic)).collect();
        Some(Self {
            image,
            topics,
            slowest: OrdMap::new(),
            has_share_groups: false,
            active_share_groups: OrdSet::new(),
        })
    }

    pub(crate) fn topics(&self) -> impl Iterator<Item = &'a HeldTopic> {
        self.topics.values().copied()
    }

    /// Returns the topic if it is asked about.
    pub(crate) fn topic(&self, topic_id: TopicId) -> Option<&'a HeldTopic> {
        self.topics.get(&topic_id).copied()
    }

    /// Adds a group's position, with the partition's latest loss at the time that it was stored.
    pub(crate) fn add(&mut self, log: LogId, group: &Arc<str>, stored: Option<(Offset, KnownLoss)>) {
        let offset = stored.and_then(|(offset, known_loss)| self.after_losses(log, offset, known_loss));
        if self.slowest.get(&log).is_none_or(|slowest| offset < slowest.offset) {
            self.slowest.insert(log, Position { offset, group: Arc::clone(group) });
        }
    }

    /// Notes that the share coordinators have the positions of `group` in `topic`.
    pub(crate) fn add_share_group(&mut self, topic: &HeldTopic, group: &Arc<str>) {
        self.has_share_groups = true;
        if !topic.hold.lists(group) {
            self.active_share_groups.insert((topic.id, Arc::clone(group)));
        }
    }

    /// Returns the answer of `shards`.
    pub(crate) fn finish(self, shards: Vec<LogId>) -> Positions {
        Positions {
            shards,
            slowest: self.slowest.into_iter().collect(),
            has_share_groups: self.has_share_groups,
            active_share_groups: self.active_share_groups.into_iter().collect(),
        }
    }

    /// Returns where a group really continues. After a loss, the offsets from there on are other records (ADR 0044).
    fn after_losses(&self, log: LogId, offset: Offset, known_loss: KnownLoss) -> Option<Offset> {
        let partition = self.image.partition(log)?;
        if offset < Offset::ZERO || self.image.awaits_loss_report(partition) {
            return None;
        }
        Some(partition.losses.limit(known_loss).map_or(offset, |limit| offset.min(limit)))
    }
}

/// Returns the partitions of a topic that are asked about.
pub(crate) fn logs_of(topic: &HeldTopic) -> impl Iterator<Item = LogId> {
    topic.partitions.iter().map(|&partition| LogId { topic_id: topic.id, partition })
}
