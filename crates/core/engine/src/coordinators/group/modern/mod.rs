//! Groups whose assignment the coordinator computes: consumer groups (KIP-848), share groups (KIP-932) and streams
//! groups (KIP-1071). As in Apache Kafka, they are called *modern* groups. A [`Protocol`] supplies what is specific to
//! one type.
//!
//! Any change that can affect the assignment bumps the group epoch. Once the coordinator has computed a target
//! assignment for that epoch, each member reconciles over its next heartbeats: it revokes partitions, advances its
//! epoch, and receives new partitions as other members release them.
//!
//! A member moves between states as follows:
//!
//! - If the member still owns partitions that are not in its target, it enters `UnrevokedPartitions` and keeps its old
//!   epoch until it confirms the revocation.
//! - If it has nothing to revoke but other members own part of its target, it enters `UnreleasedPartitions` at the
//!   assignment epoch, and receives the partitions that are free.
//! - If it has nothing to revoke and its whole target is free, it becomes `Stable` at the assignment epoch, and
//!   receives the whole target.
//! - It is removed if it leaves, if its session times out, or if the rebalance timeout expires while it is in
//!   `UnrevokedPartitions`.
//!
//! Durable state changes only through records. Handlers apply each record with [`ModernGroup::replay`], the same method
//! that rebuilds the group from the log. The records are written afterwards, so the group must be reloaded if a write
//! fails.

mod admit;
mod any;
mod commit;
mod durable;
mod epochs;
mod heartbeat;
mod leave;
mod member;
mod reconcile;
mod records;
mod target;
mod timers;

use alloc::borrow::Cow;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::fmt::Debug;

use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::group::GroupRecord;
use ottla_protocol::ids::{NodeId, PartitionId, Timestamp, TopicId, Uuid};
use ottla_protocol::messages::ResponseBody;
use ottla_protocol::messages::create_topics_request::CreatableTopic;

use super::GroupType;
pub(super) use super::classic::Caller;
use crate::api::{Api, ApiError, Request};
use crate::config::{ConfigMap, GroupsConfig, ModernGroupSettings};
pub(super) use crate::interface::event::modern_group::{Change, LeaveReason, Trigger};
use crate::interface::input::RequestId;
use crate::metadata::image::{Broker, Configs, Topics};
use crate::primitives::deadlines::Deadlines;
use crate::primitives::time::Now;

pub(super) use admit::{Header, Sender, invalid};
pub(super) use any::{AnyGroup, Environment};
pub(super) use durable::{DurableState, count, set_owner};
use epochs::AssignmentSchedule;
pub(super) use epochs::{State, hash_bytes, metadata_hash};
pub(super) use member::{
    Assignment, AssignmentWithEpochs, CurrentAssignment, LEAVE_GROUP_STATIC_MEMBER_EPOCH, Member, MemberMetadata,
    MemberState, partitions, with_epochs,
};
pub(super) use timers::Timer;

/// What distinguishes one type of modern group from the others.
///
/// The implementing type is the part of the durable state that only this group type has, including the indexes that it
/// derives from the members.
pub(super) trait Protocol: Debug + Clone + PartialEq + Default + Send + 'static {
    const TYPE: GroupType;

    /// What an assignment groups its partition numbers by, such as a topic id.
    type Key: Debug + Clone + Ord + Send;
    /// The value of a member's metadata record.
    type Metadata: MemberMetadata;
    /// The state that is not stored in records, and that a new coordinator starts without.
    type Transient: Debug + Default + Send;
    type Settings: Debug + Clone + AsRef<ModernGroupSettings>;
    type Heartbeat: Api;

    /// Returns the effective settings of a group with the configs `own`.
    fn settings<'a>(config: &'a GroupsConfig, own: &ConfigMap) -> Cow<'a, Self::Settings>;

    /// Applies one of the group's records. Records of other types are ignored.
    fn replay(durable: &mut DurableState<Self>, record: &GroupRecord);

    /// Updates the indexes when a member is added or removed. A member that changes is removed and added again.
    fn index(&mut self, member_id: &Arc<str>, member: &Member<Self>, is_added: bool);

    /// Builds the record for an update.
    fn record(group: &ModernGroup<Self>, update: Update<'_, Self>) -> GroupRecord;

    /// Writes the tombstones of the records that are not [`Update`]s. Called when the group is deleted.
    fn delete(group: &mut ModernGroup<Self>, out: &mut Outcome);

    /// Returns the fields that the heartbeats of all types have.
    fn header(request: &Self::Heartbeat) -> Header<'_>;

    /// Returns the approximate memory needed to store a heartbeat, in bytes.
    fn request_bytes(request: &Self::Heartbeat) -> usize;

    /// Returns how many of the [`request_bytes`](Self::request_bytes) are already stored for this member, plus
    /// the bytes of its client id.
    fn replaced_bytes(group: &ModernGroup<Self>, member: &Member<Self>, request: &Self::Heartbeat) -> usize;

    /// Runs the checks of a heartbeat that do not depend on the group's state.
    fn validate(version: i16, request: &Self::Heartbeat, settings: &Self::Settings) -> Result<(), ApiError>;

    /// Handles a valid heartbeat, which may be a join or a leave. Must not change the group if it returns an error.
    fn heartbeat(
        group: &mut ModernGroup<Self>,
        caller: &Caller<'_>,
        request: &Self::Heartbeat,
        cx: &Context<'_, Self>,
        new_uuid: &mut dyn FnMut() -> Uuid,
        out: &mut Outcome,
    ) -> Result<<Self::Heartbeat as Request>::Response, ApiError>;

    /// Returns the [`metadata_hash`] of the topics that the assignment depends on.
    fn metadata_hash(group: &ModernGroup<Self>, cx: &Context<'_, Self>) -> i64;

    /// Computes the target of every member, in the order of the member ids. Returns `None` to postpone the assignment.
    fn assign(group: &ModernGroup<Self>, cx: &Context<'_, Self>) -> Option<Vec<Assignment<Self::Key>>>;

    /// Returns the keys that a member subscribes to, or `None` if it accepts all. Its target may have been computed for
    /// an older subscription.
    fn subscription(
        group: &ModernGroup<Self>,
        member: &Member<Self>,
        cx: &Context<'_, Self>,
    ) -> Option<OrdSet<Self::Key>>;

    /// Returns whether a member must wait for another member to release a partition.
    fn is_unreleased(group: &ModernGroup<Self>, member_id: &str, key: &Self::Key, partition: PartitionId) -> bool;

    /// Returns the key under which a member must own a partition of this topic to commit its offset.
    fn commit_key(&self, topic: &str, topic_id: TopicId) -> Option<Self::Key>;

    /// Returns whether the members consume `topic`. Offsets of such topics do not expire.
    fn is_subscribed(&self, topic: &str) -> bool;

    /// Returns the key under which a member keeps a standby replica of a partition that it could own under `key`. A
    /// member switches between the two in one step, so that it keeps its local state.
    fn standby_key(_key: &Self::Key) -> Option<Self::Key> {
        None
    }

    /// Returns the memory that [`DurableState::held_bytes`] does not include, in bytes.
    fn other_bytes(_group: &ModernGroup<Self>) -> usize {
        0
    }

    /// Returns whether the group has everything that it needs to compute an assignment.
    fn is_ready(&self) -> bool {
        true
    }

    /// Returns whether the set of subscribed topics is still being determined, so that its hash means nothing yet.
    fn is_resolving(_group: &ModernGroup<Self>) -> bool {
        false
    }

    /// Called after members have been removed, and before the group epoch is bumped.
    fn on_members_left(_group: &mut ModernGroup<Self>, _cx: &Context<'_, Self>, _out: &mut Outcome) {}

    /// Called when [`Timer::Protocol`] expires.
    fn on_timer(_group: &mut ModernGroup<Self>, _cx: &Context<'_, Self>, _out: &mut Outcome) {}
}

/// A change to the state that all modern groups have. Each type has its own record for it. `None` is a tombstone.
#[derive(Debug)]
pub(super) enum Update<'a, P: Protocol> {
    /// The group epoch and the metadata hash.
    Epoch(Option<(i32, i64)>),
    /// The assignment epoch, and when the assignment was computed.
    AssignmentEpoch(Option<(i32, Timestamp)>),
    Member(&'a str, Option<P::Metadata>),
    Target(&'a str, Option<&'a Assignment<P::Key>>),
    Current(&'a str, Option<&'a CurrentAssignment<P::Key>>),
}

/// The topics that a regular expression subscription may match.
#[derive(Debug, Clone, Copy)]
pub(super) enum VisibleTopics<'a> {
    All,
    /// The topics that the sender of the current heartbeat may describe.
    Describable(crate::api::authorization::Access<'a>),
    /// ACLs apply, but this step has no sender whose permissions could be checked. Matching waits for the next
    /// heartbeat.
    Unknown,
}

/// The inputs to a group's step, other than the request.
#[derive(Debug)]
pub(super) struct Context<'a, P: Protocol> {
    pub(super) topics: &'a Topics,
    /// The dynamic configs, which show the topics that are being restored.
    pub(super) configs: &'a Configs,
    /// The topics that regular expressions may match in this step.
    pub(super) visible_topics: VisibleTopics<'a>,
    /// The cluster's brokers, for their racks.
    pub(super) brokers: &'a OrdMap<NodeId, Broker>,
    /// The version of the metadata image (not Kafka's `metadata.version`). It changes whenever a topic or broker may
    /// have changed. While the version stays the same, heartbeats skip checking the subscribed topics.
    pub(super) version: u64,
    /// The group's effective settings.
    pub(super) settings: &'a P::Settings,
    pub(super) now: Now,
}

/// The ordered outputs of one or more steps of a group.
#[derive(Debug, Default)]
pub(super) struct Outcome {
    /// Responses to send once the records are committed.
    pub(super) replies: Vec<(RequestId, ResponseBody)>,
    /// Records to append, in this order, and in one batch if they fit. The group has already applied them.
    pub(super) records: Vec<GroupRecord>,
    /// Changes to report as events.
    pub(super) changes: Vec<Change>,
    /// Topics to create on behalf of the sender of a heartbeat.
    pub(super) topics_to_create: Vec<CreatableTopic>,
}

impl Outcome {
    pub(super) fn reply(&mut self, request: RequestId, body: impl Into<ResponseBody>) {
        self.replies.push((request, body.into()));
    }
}

/// A consumer, share or streams group.
///
/// The caller checks authorization and that this node is the group's coordinator. The caller must also call
/// [`tick`](Self::tick) at [`next_deadline`](AnyGroup::next_deadline). It may drop the group if
/// [`is_dead`](AnyGroup::is_dead) returns `true` after a step.
#[derive(Debug)]
pub(super) struct ModernGroup<P: Protocol> {
    pub(super) id: String,
    pub(super) durable: DurableState<P>,
    pub(super) transient: P::Transient,
    pub(super) timers: Deadlines<Timer>,
    /// The [`Context::version`] at which the subscribed topics were last checked for changes.
    seen_version: Option<u64>,
    schedule: AssignmentSchedule,
}

impl<P: Protocol> ModernGroup<P> {
    /// Creates a group without records. The first join writes them.
    pub(super) fn new(id: String) -> Self {
        Self {
            id,
            durable: DurableState::default(),
            transient: P::Transient::default(),
            timers: Deadlines::default(),
            seen_version: None,
            schedule: AssignmentSchedule::default(),
        }
    }

    /// Applies one of the group's records. Records of other groups and unrelated record types are ignored.
    pub(super) fn replay(&mut self, record: &GroupRecord) {
        if record.group() == self.id {
            P::replay(&mut self.durable, record);
        }
    }

    /// Returns the epoch of the assignment if the group is stable.
    pub(super) fn stable_epoch(&self) -> Option<i32> {
        (self.durable.state() == State::Stable).then_some(self.durable.epochs.assignment)
    }

    /// Reports `Change::Stable` if this step completed a rebalance, even if the rebalance began in the same step.
    /// `before` is the stable epoch before the step.
    pub(super) fn report_if_stable(&self, before: Option<i32>, out: &mut Outcome) {
        if let Some(epoch) = self.stable_epoch().filter(|epoch| before != Some(*epoch)) {
            out.changes.push(Change::Stable { epoch });
        }
    }
}
