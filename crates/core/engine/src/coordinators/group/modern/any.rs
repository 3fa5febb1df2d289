//! The interface through which the coordinator handles a modern group without knowing its type.

use alloc::string::ToString as _;
use core::any::Any;
use core::fmt::Debug;

use ottla_protocol::ErrorCode;
use ottla_protocol::group::GroupRecord;
use ottla_protocol::ids::{PartitionId, Timestamp};
use ottla_protocol::messages::OffsetCommitRequest;

use super::member::MemberMetadata as _;
use super::{Context, DurableState, ModernGroup, Outcome, Protocol, State, VisibleTopics};
use crate::config::NodeConfig;
use crate::coordinators::group::GroupType;
use crate::metadata::Image;
use crate::metadata::image::{ConfigResource, ResourceType};
use crate::primitives::time::{Mono, Now};

/// The state of the node from which the [`Context`] of any group is built.
#[derive(Debug, Clone, Copy)]
pub(in crate::coordinators::group) struct Environment<'a> {
    config: &'a NodeConfig,
    image: &'a Image,
    now: Now,
    pub(in crate::coordinators::group) visible_topics: VisibleTopics<'a>,
}

impl<'a> Environment<'a> {
    pub(in crate::coordinators::group) fn of(cx: &crate::context::Context<'a>) -> Self {
        let visible_topics = match cx.config.security.authorizer {
            Some(_) => VisibleTopics::Unknown,
            None => VisibleTopics::All,
        };
        Self { config: cx.config, image: cx.image, now: cx.now, visible_topics }
    }

    /// Runs `step` with the context of group `id`.
    pub(in crate::coordinators::group) fn enter<P: Protocol, T>(
        self,
        id: &str,
        step: impl FnOnce(&Context<'_, P>) -> T,
    ) -> T {
        let own = self.image.configs.get(&ConfigResource { kind: ResourceType::Group, name: id.to_string() });
        step(&Context {
            topics: &self.image.topics,
            configs: &self.image.configs,
            visible_topics: self.visible_topics,
            brokers: &self.image.brokers,
            version: self.image.end_offset.get().unsigned_abs(),
            settings: &*P::settings(&self.config.groups, own),
            now: self.now,
        })
    }
}

/// A [`ModernGroup`] of any type.
pub(in crate::coordinators::group) trait AnyGroup: Any + Debug + Send {
    fn group_type(&self) -> GroupType;

    fn state(&self) -> State;

    /// Returns the group epoch, which is 0 before the group is created.
    fn epoch(&self) -> i32;

    /// Returns the number of members.
    fn len(&self) -> usize;

    fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Returns when the last member left. Returns `None` if the group has members, or if its records lack the time.
    fn emptied_at(&self) -> Option<Timestamp>;

    /// Returns whether the group has no records, because it was deleted or no member has joined yet.
    fn is_dead(&self) -> bool;

    /// Returns whether any replayed record is still in effect. During replay this can be true for a dead group, because
    /// in a compacted log the members' records may precede the group's metadata record.
    fn has_durable_state(&self) -> bool;

    /// Returns the approximate memory used by what the members have sent, in bytes.
    fn held_bytes(&self) -> usize;

    /// Returns the approximate memory used by one member in bytes, or `None` if the member does not exist. A static
    /// member is looked up by instance id, regardless of `member_id`.
    fn held_bytes_of(&self, member_id: &str, instance_id: Option<&str>) -> Option<usize>;

    /// Returns a member's rebalance timeout, or `None` if the member does not exist.
    fn rebalance_timeout_ms_of(&self, member_id: &str) -> Option<i32>;

    /// Returns whether any member consumes `topic`. Offsets of such topics do not expire.
    fn is_subscribed(&self, topic: &str) -> bool;

    /// Returns when [`on_deadline`](Self::on_deadline) must be called next.
    fn next_deadline(&self) -> Option<Mono>;

    /// See [`ModernGroup::tick`].
    fn on_deadline(&mut self, id: &str, environment: Environment<'_>, out: &mut Outcome);

    /// See [`ModernGroup::replay`].
    fn load(&mut self, record: &GroupRecord);

    /// See [`ModernGroup::on_loaded`].
    fn activate(&mut self, id: &str, environment: Environment<'_>);

    /// Writes the tombstones of the group, which must be empty. Afterwards the group [`is_dead`](Self::is_dead).
    fn delete(&mut self, out: &mut Outcome);

    /// See [`ModernGroup::check_commit`].
    fn check_commit_request(&self, version: i16, body: &OffsetCommitRequest, image: &Image) -> Result<(), ErrorCode>;

    /// See [`ModernGroup::check_fetch`].
    fn check_fetch_request(&self, member_id: Option<&str>, member_epoch: i32) -> Result<(), ErrorCode>;
}

impl<P: Protocol> AnyGroup for ModernGroup<P> {
    fn group_type(&self) -> GroupType {
        P::TYPE
    }

    fn is_dead(&self) -> bool {
        !self.durable.epochs.exists
    }

    fn state(&self) -> State {
        match self.durable.state() {
            // The members of a share group keep consuming while they reconcile, so it has no states for that.
            State::Assigning | State::Reconciling if P::TYPE == GroupType::Share => State::Stable,
            state @ (State::Empty
            | State::NotReady
            | State::Assigning
            | State::Reconciling
            | State::Stable
            | State::Dead) => state,
        }
    }

    fn epoch(&self) -> i32 {
        self.durable.epochs.group
    }

    fn len(&self) -> usize {
        self.durable.members.len()
    }

    fn emptied_at(&self) -> Option<Timestamp> {
        let assigned_at = self.durable.epochs.assigned_at;
        (self.is_empty() && assigned_at.get() > 0).then_some(assigned_at)
    }

    fn has_durable_state(&self) -> bool {
        self.durable != DurableState::default()
    }

    fn held_bytes(&self) -> usize {
        self.durable.held_bytes + P::other_bytes(self)
    }

    fn held_bytes_of(&self, member_id: &str, instance_id: Option<&str>) -> Option<usize> {
        self.durable.find_member(member_id, instance_id).map(super::Member::held_bytes)
    }

    fn rebalance_timeout_ms_of(&self, member_id: &str) -> Option<i32> {
        self.durable.members.get(member_id).map(|member| member.metadata.rebalance_timeout_ms())
    }

    fn is_subscribed(&self, topic: &str) -> bool {
        !self.is_empty() && self.durable.protocol.is_subscribed(topic)
    }

    fn next_deadline(&self) -> Option<Mono> {
        self.timers.next()
    }

    fn on_deadline(&mut self, id: &str, environment: Environment<'_>, out: &mut Outcome) {
        environment.enter(id, |cx| self.tick(cx, out));
    }

    fn load(&mut self, record: &GroupRecord) {
        self.replay(record);
    }

    fn activate(&mut self, id: &str, environment: Environment<'_>) {
        environment.enter(id, |cx| self.on_loaded(cx));
    }

    fn delete(&mut self, out: &mut Outcome) {
        self.write_tombstones(out);
    }

    fn check_commit_request(&self, version: i16, body: &OffsetCommitRequest, image: &Image) -> Result<(), ErrorCode> {
        if P::TYPE == GroupType::Share {
            return Err(ErrorCode::GroupIdNotFound);
        }

        let partitions = body.topics.iter().flat_map(|topic| {
            // Depending on its version, the request has either the name or the id.
            let known = image.topics.by_name(&topic.name).or_else(|| image.topics.by_id(topic.topic_id));
            let (name, id) = known.map_or((topic.name.as_str(), topic.topic_id), |known| (&*known.name, known.id));
            let key = self.durable.protocol.commit_key(name, id);
            topic.partitions.iter().map(move |it| Some((key.clone()?, PartitionId::new(it.partition_index))))
        });
        self.check_commit(version, &body.member_id, body.generation_id_or_member_epoch, partitions)
    }

    fn check_fetch_request(&self, member_id: Option<&str>, member_epoch: i32) -> Result<(), ErrorCode> {
        self.check_fetch(member_id, member_epoch)
    }
}
