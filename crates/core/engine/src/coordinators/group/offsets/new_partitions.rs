//! Lets a group start at the beginning of the partitions that a topic has gained while the group consumed it (ADR
//! 0052).
//!
//! Nothing is written when the topic grows, so neither a stopped group nor a missing coordinator can miss that.
//! Instead, a group's first commit in a topic stores how many partitions the topic has, and its later commits repeat
//! that number. Any further partition is *new* to the group, and has the offset 0 until the group commits another one.

use core::ops::Range;

use ottla_extension::tags::KNOWN_PARTITIONS_TAG;
use ottla_protocol::group::GroupRecord;
use ottla_protocol::ids::PartitionId;

use super::Offsets;
use crate::metadata::{Image, Topic};

/// How a group gets its partitions.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Membership {
    /// Its consumers choose them, and may never want the new ones.
    Standalone,
    /// It has had members, which share all partitions of their topics.
    Stopped,
    /// It has members.
    Active,
}

impl Offsets {
    /// Notes that a topic to which the group subscribes has grown from `old_count` partitions. That matters only until
    /// the group's first commit in the topic.
    pub(crate) fn on_topic_grown(&mut self, topic: &Topic, old_count: u32) {
        if self.known_partitions(topic).is_none() {
            self.subscribed_partitions.insert(topic.name.clone(), (topic.id, old_count));
        }
    }

    /// Notes whether a topic has grown since the members of a loaded group got its partitions up to `highest`. A
    /// classic group can take minutes to notice that.
    pub(crate) fn on_assignment_loaded(&mut self, topic: &Topic, highest: PartitionId) {
        let Some(original_count) = topic.original_partition_count() else { return };

        let assigned_count = u32::try_from(highest.get()).map_or(0, |index| index + 1).max(original_count);
        if assigned_count < topic.partition_count() {
            self.on_topic_grown(topic, assigned_count);
        }
    }

    /// Returns the number of partitions that a topic had when the group began to consume it, or `None` if it has not.
    fn known_partitions(&self, topic: &Topic) -> Option<u32> {
        let mut offsets = self.of_topic(&topic.name).into_iter().flat_map(|partitions| partitions.values());
        let Some(committed) = offsets.find(|it| it.topic_id.is_zero() || it.topic_id == topic.id) else {
            let (topic_id, count) = self.subscribed_partitions.get(&topic.name)?;
            return (*topic_id == topic.id).then_some(*count);
        };

        let original = || topic.original_partition_count().unwrap_or_else(|| topic.partition_count());
        Some(committed.known_partitions.unwrap_or_else(original))
    }

    /// Returns the indexes of the partitions that are new to the group.
    pub(super) fn new_partitions(&self, topic: &Topic, image: &Image) -> Range<i32> {
        let count = topic.partition_count().cast_signed();

        // Until the group has moved here, its position in a copy is only what the mirror has committed.
        let is_elsewhere = || image.configs.access(&topic.name).is_some() && !self.has_own_commit_in_copy(image);
        if topic.original_partition_count().is_none() || is_elsewhere() {
            return count..count;
        }

        self.known_partitions(topic).map_or(count, u32::cast_signed)..count
    }
}

/// Adds the number of known partitions to the `records` of a commit. `offsets` is `None` for a new group.
pub fn mark_known_partitions(offsets: Option<&Offsets>, records: &mut [GroupRecord], image: &Image) {
    let has_same_topic = |a: &GroupRecord, b: &GroupRecord| topic_of(a) == topic_of(b);

    for of_topic in records.chunk_by_mut(has_same_topic) {
        let Some(topic) = topic_of(&of_topic[0]).and_then(|name| image.topics.by_name(name)) else { continue };
        let Some(original_count) = topic.original_partition_count() else { continue };

        let known_count = offsets.and_then(|it| it.known_partitions(topic)).unwrap_or_else(|| topic.partition_count());
        if known_count == original_count {
            continue;
        }

        for record in of_topic {
            if let GroupRecord::OffsetCommit(_, Some(value)) = record {
                KNOWN_PARTITIONS_TAG.write(&known_count, &mut value.unknown_tagged_fields);
            }
        }
    }
}

fn topic_of(record: &GroupRecord) -> Option<&str> {
    if let GroupRecord::OffsetCommit(key, _) = record { Some(&key.topic) } else { None }
}
