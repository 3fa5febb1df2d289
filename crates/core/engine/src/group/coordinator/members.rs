//! A common interface to the members of classic and consumer groups. Only the handlers of one group protocol need to
//! distinguish the types.

use alloc::borrow::Cow;
use alloc::boxed::Box;
use alloc::string::{String, ToString as _};
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::ops::RangeInclusive;

use ottla_protocol::ErrorCode;
use ottla_protocol::group::GroupRecord;
use ottla_protocol::ids::{PartitionId, TopicId};
use ottla_protocol::messages::{GroupMetadataKey, GroupMetadataValue, OffsetCommitRequest};

use crate::context::Context;
use crate::group::classic::{self, ClassicGroup};
use crate::group::consumer::{self, ConsumerGroup, Settings};
use crate::group::history::Owners;
use crate::group::offsets::Retention;
use crate::metadata::Image;
use crate::metadata::image::{ConfigResource, ResourceType};
use crate::time::{Mono, Now};

/// The members of a group.
#[derive(Debug)]
pub(super) enum Members {
    /// A classic group, whose leader assigns the partitions. Also used for groups that only store offsets.
    Classic(Box<ClassicGroup>),
    /// A consumer group, whose partitions the coordinator assigns (KIP-848).
    Consumer(Box<ConsumerGroup>),
}

/// A group's entry in a ListGroups response.
#[derive(Debug, Clone)]
pub(super) struct Listing {
    pub(super) group_type: &'static str,
    pub(super) state: &'static str,
    pub(super) protocol_type: String,
}

impl Members {
    /// Creates an empty classic group, which is how every group starts.
    pub(super) fn empty(id: &str, now: Now) -> Self {
        Self::Classic(Box::new(ClassicGroup::new(id.to_string(), now)))
    }

    pub(super) fn classic(&self) -> Option<&ClassicGroup> {
        if let Self::Classic(group) = self { Some(group) } else { None }
    }

    pub(super) fn classic_mut(&mut self) -> Option<&mut ClassicGroup> {
        if let Self::Classic(group) = self { Some(group) } else { None }
    }

    /// Returns whether the group is deleted, and is kept only until its tombstones are committed.
    pub(super) fn is_dead(&self) -> bool {
        matches!(self, Self::Consumer(group) if group.is_dead())
    }

    pub(super) fn listing(&self) -> Listing {
        let (group_type, state) = match self {
            Self::Classic(group) => ("classic", group.state().name()),
            Self::Consumer(group) => ("consumer", group.state().name()),
        };
        Listing { group_type, state, protocol_type: self.protocol_type().to_string() }
    }

    pub(super) fn protocol_type(&self) -> &str {
        match self {
            Self::Classic(group) => group.protocol_type().unwrap_or_default(),
            Self::Consumer(_) => "consumer",
        }
    }

    /// Returns the generation id of a classic group, or the epoch of a consumer group.
    pub(super) fn generation(&self) -> i32 {
        match self {
            Self::Classic(group) => group.generation(),
            Self::Consumer(group) => group.epoch(),
        }
    }

    pub(super) fn count(&self) -> usize {
        match self {
            Self::Classic(group) => group.size(),
            Self::Consumer(group) => group.len(),
        }
    }

    /// Returns the approximate memory used by the members, in bytes.
    pub(super) const fn held_bytes(&self) -> usize {
        match self {
            Self::Classic(group) => group.held_bytes(),
            Self::Consumer(group) => group.held_bytes(),
        }
    }

    /// Returns whether the group has no members, and can therefore be deleted.
    pub(super) fn is_empty(&self) -> bool {
        match self {
            Self::Classic(group) => matches!(group.state(), classic::State::Empty | classic::State::Dead),
            Self::Consumer(group) => matches!(group.state(), consumer::State::Empty | consumer::State::Dead),
        }
    }

    /// Returns `true` if the group has neither a metadata record in `__consumer_offsets` nor a joining member.
    pub(super) fn is_unused(&self) -> bool {
        match self {
            Self::Classic(group) => {
                group.state() == classic::State::Empty && group.generation() == 0 && group.next_deadline().is_none()
            }
            Self::Consumer(group) => group.is_dead(),
        }
    }

    /// Returns a predicate for the topics that members subscribe to, or might subscribe to. Offsets of these topics
    /// must not expire. Building the predicate may parse every member's subscription.
    pub(super) fn subscription_filter(&self) -> impl Fn(&str) -> bool {
        let classic = match self {
            Self::Classic(group) if !self.is_empty() => Some(group.subscribed_topics()),
            Self::Classic(_) | Self::Consumer(_) => None,
        };
        move |topic| match (self, &classic) {
            (Self::Consumer(group), _) => group.is_subscribed(topic),
            (Self::Classic(_), Some(topics)) => topics.as_ref().is_none_or(|topics| topics.contains(topic)),
            (Self::Classic(_), None) => false,
        }
    }

    /// Returns when the group's offsets expire.
    pub(super) fn retention(&self) -> Retention {
        match self {
            Self::Classic(group) => match group.state() {
                classic::State::Empty if group.protocol_type().is_some() => Retention::SinceEmpty(group.state_since()),
                classic::State::Empty => Retention::SinceCommit,
                classic::State::Stable if group.subscribed_topics().is_some() => Retention::SinceCommit,
                classic::State::Stable
                | classic::State::PreparingRebalance
                | classic::State::CompletingRebalance
                | classic::State::Dead => Retention::Forever,
            },
            Self::Consumer(_) => Retention::SinceCommit,
        }
    }

    /// Checks that the sender of an OffsetCommit may commit.
    pub(super) fn check_commit(
        &mut self,
        version: i16,
        body: &OffsetCommitRequest,
        cx: &Context<'_>,
    ) -> Result<(), ErrorCode> {
        let (member_id, epoch) = (&body.member_id, body.generation_id_or_member_epoch);
        match self {
            Self::Classic(group) => group.check_commit(member_id, body.group_instance_id.as_deref(), epoch, cx.now),
            Self::Consumer(group) => group.check_commit(version, member_id, epoch, partitions_of(body, cx.image)),
        }
    }

    /// Like [`Self::check_commit`], for a TxnOffsetCommit that was converted to `body`.
    pub(super) fn check_transactional_commit(
        &self,
        version: i16,
        body: &OffsetCommitRequest,
        cx: &Context<'_>,
    ) -> Result<(), ErrorCode> {
        let (member_id, epoch) = (&body.member_id, body.generation_id_or_member_epoch);
        match self {
            Self::Classic(it) => it.check_transactional_commit(member_id, body.group_instance_id.as_deref(), epoch),
            Self::Consumer(it) => it.check_commit(version, member_id, epoch, partitions_of(body, cx.image)),
        }
    }

    /// Checks that the sender of an OffsetFetch may read the offsets.
    pub(super) fn check_fetch(&self, member_id: Option<&str>, member_epoch: i32) -> Result<(), ErrorCode> {
        match self {
            Self::Classic(_) => Ok(()),
            Self::Consumer(group) => group.check_fetch(member_id, member_epoch),
        }
    }

    /// Returns the tombstones that delete an empty group. Tombstones for its offsets are not included. A consumer group
    /// applies its tombstones immediately, but a classic group is unchanged until its tombstone is committed.
    pub(super) fn delete(&mut self, id: &str) -> Vec<GroupRecord> {
        match self {
            Self::Classic(_) => {
                let key = GroupMetadataKey { group: id.to_string(), ..Default::default() };
                [GroupRecord::GroupMetadata(key, None)].into()
            }
            Self::Consumer(group) => {
                let mut out = consumer::Outcome::default();
                group.delete(&mut out);
                out.records
            }
        }
    }

    pub(super) fn next_deadline(&self) -> Option<Mono> {
        match self {
            Self::Classic(group) => group.next_deadline(),
            Self::Consumer(group) => group.next_deadline(),
        }
    }

    /// Returns the owner of each partition in a classic group. Empty for a consumer group, which counts moved
    /// partitions itself.
    pub(super) fn owners(&self) -> Owners {
        let mut owners = Owners::new();
        let Self::Classic(group) = self else { return owners };
        for (member_id, topics) in group.assigned() {
            let member_id: Arc<str> = member_id.into();
            for topic in topics {
                let partitions = topic.partitions.into_iter().map(|id| (PartitionId::new(id), member_id.clone()));
                match owners.get_mut(topic.topic.as_str()) {
                    Some(others) => others.extend(partitions),
                    None => drop(owners.insert(topic.topic.as_str().into(), partitions.collect())),
                }
            }
        }
        owners
    }
}

/// Returns the partitions of a commit, by topic id.
fn partitions_of<'a>(
    body: &'a OffsetCommitRequest,
    image: &'a Image,
) -> impl Iterator<Item = (TopicId, PartitionId)> + 'a {
    body.topics.iter().flat_map(|topic| {
        let known = image.topics.by_name(&topic.name).map_or(topic.topic_id, |known| known.id);
        topic.partitions.iter().map(move |it| (known, PartitionId::new(it.partition_index)))
    })
}

/// Returns a consumer group's effective settings. Group overrides are clamped to the broker's current bounds.
pub(super) fn settings<'a>(cx: &Context<'a>, id: &str) -> Cow<'a, Settings> {
    let config = &cx.config.groups;
    let own = cx.image.configs.get(&ConfigResource { kind: ResourceType::Group, name: id.to_string() });
    if own.is_empty() {
        return Cow::Borrowed(&config.consumer);
    }
    let mut settings = config.consumer.clone();
    let value = |name: &str, bounds: &RangeInclusive<i32>| {
        let own = own.get(name)?.trim().parse::<i32>().ok()?;
        Some(own.clamp(*bounds.start(), (*bounds.end()).max(*bounds.start())))
    };
    if let Some(ms) = value("consumer.session.timeout.ms", &config.consumer_session_timeouts_ms) {
        settings.session_timeout_ms = ms;
    }
    if let Some(ms) = value("consumer.heartbeat.interval.ms", &config.consumer_heartbeat_intervals_ms) {
        settings.heartbeat_interval_ms = ms;
    }
    if let Some(ms) = value("consumer.assignment.interval.ms", &config.consumer_assignment_intervals_ms) {
        settings.assignment_interval_ms = Some(ms);
    }
    Cow::Owned(settings)
}

/// Builds the context that a consumer group needs to handle a request or a timer.
pub(super) fn group_context<'s, 'a: 's>(cx: &Context<'a>, settings: &'s Settings) -> consumer::Context<'s> {
    consumer::Context {
        topics: &cx.image.topics,
        visible_topics: match cx.config.security.authorizer {
            Some(_) => consumer::VisibleTopics::Unknown,
            None => consumer::VisibleTopics::All,
        },
        brokers: &cx.image.brokers,
        version: cx.image.end_offset.get().unsigned_abs(),
        settings,
        now: cx.now,
    }
}

/// The members of a group after the records replayed so far.
#[derive(Debug, Default)]
pub(super) struct ReplayedMembers {
    pub(super) classic: Option<GroupMetadataValue>,
    pub(super) consumer: Option<Box<ConsumerGroup>>,
}

impl ReplayedMembers {
    /// Returns whether tombstones have removed every record so far.
    pub(super) fn is_empty(&self) -> bool {
        self.classic.is_none() && self.consumer.as_ref().is_none_or(|group| !group.has_durable_state())
    }

    /// Returns `None` if the group was deleted.
    pub(super) fn into_members(self, id: &str, cx: &Context<'_>) -> Option<Members> {
        if let Some(mut group) = self.consumer.filter(|group| !group.is_dead()) {
            group.on_loaded(&group_context(cx, &settings(cx, id)));
            return Some(Members::Consumer(group));
        }
        Some(Members::Classic(Box::new(ClassicGroup::load(id.to_string(), self.classic?, cx.now))))
    }
}
