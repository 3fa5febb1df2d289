//! Streams groups (KIP-1071): [modern groups](super::modern) that assign the tasks of a Kafka Streams application.
//!
//! The first member sends the application's topology. Each subtopology has one task per input partition. A task is
//! active on one member, and may have standby replicas in other processes. The group is `NotReady`, and assigns
//! nothing, until all topics of the topology exist with suitable partition counts.

mod assignor;
mod configure;
mod describe;
mod endpoints;
mod heartbeat;
mod member;
mod records;
mod status;
mod target;
mod tasks;
#[cfg(test)]
mod tests;
mod topology;
mod validate;

use alloc::borrow::Cow;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::group::GroupRecord;
use ottla_protocol::ids::{PartitionId, TopicId, Uuid};
use ottla_protocol::messages::{
    StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse, StreamsGroupMemberMetadataValue,
    StreamsGroupMetadataValue,
};

use super::GroupType;
use super::modern::{self, Caller, Header, ModernGroup, Outcome, Protocol, Timer, Update};
use crate::api::ApiError;
use crate::config::streams_group::Settings;
use crate::config::{ConfigMap, GroupsConfig};
use configure::Configuration;
use member::TaskOffsets;
use status::TopicCreation;
use tasks::{Role, TaskKey, Tasks};
use topology::Topology;

pub(super) type StreamsGroup = ModernGroup<Streams>;
type Context<'a> = modern::Context<'a, Streams>;
type Member = modern::Member<Streams>;

/// The explorer has no streams groups, so its WebAssembly build leaves out their code.
pub(super) const IS_INCLUDED: bool = !cfg!(target_family = "wasm");

/// The durable state that only a streams group has.
#[derive(Debug, Clone, PartialEq, Default)]
pub(super) struct Streams {
    topology: Option<Arc<Topology>>,
    /// The group's metadata record.
    metadata: Option<StreamsGroupMetadataValue>,
    // The fields below are derived from the members.
    /// The subtopology, partition, member id and role of each task that is assigned or pending revocation.
    holders: OrdSet<(Arc<str>, PartitionId, Arc<str>, Role)>,
    /// The wrapping sum of every member's [`endpoints::fingerprint`].
    endpoints: u64,
}

/// The state of a streams group that is not stored in records.
#[derive(Debug, Default)]
pub(super) struct Transient {
    /// The topology's configuration, and the [`version`](modern::Context::version) at which it was last checked.
    configuration: Option<(Arc<Configuration>, u64)>,
    /// The configs that the assignor depends on, as of the last check.
    assignment_configs: Vec<(&'static str, String)>,
    task_offsets: OrdMap<Arc<str>, TaskOffsets>,
    /// The memory used by `task_offsets`, in bytes.
    task_offset_bytes: usize,
    /// The first member that requested a shutdown of the whole application.
    shutdown_requested_by: Option<Arc<str>>,
    creation: TopicCreation,
}

impl Protocol for Streams {
    const TYPE: GroupType = GroupType::Streams;

    type Key = TaskKey;
    type Metadata = StreamsGroupMemberMetadataValue;
    type Transient = Transient;
    type Settings = Settings;
    type Heartbeat = StreamsGroupHeartbeatRequest;

    fn settings<'a>(config: &'a GroupsConfig, own: &ConfigMap) -> Cow<'a, Settings> {
        let mut settings = Cow::Borrowed(&config.streams);
        if !own.is_empty() {
            settings.to_mut().apply(own);
        }
        settings
    }

    fn replay(durable: &mut modern::DurableState<Self>, record: &GroupRecord) {
        records::replay(durable, record);
    }

    fn index(&mut self, member_id: &Arc<str>, member: &Member, is_added: bool) {
        for (key, partition) in member.current.held() {
            let holder = (key.subtopology.clone(), partition, member_id.clone(), key.role);
            if is_added {
                self.holders.insert(holder);
            } else {
                self.holders.remove(&holder);
            }
        }

        let fingerprint = endpoints::fingerprint(member);
        self.endpoints = self.endpoints.wrapping_add(if is_added { fingerprint } else { fingerprint.wrapping_neg() });
    }

    fn record(group: &StreamsGroup, update: Update<'_, Self>) -> GroupRecord {
        records::build(group, update)
    }

    fn delete(group: &mut StreamsGroup, out: &mut Outcome) {
        group.write_topology(None, out);
        group.transient = Transient::default();
    }

    fn header(request: &StreamsGroupHeartbeatRequest) -> Header<'_> {
        let StreamsGroupHeartbeatRequest { group_id, member_id, instance_id, member_epoch, .. } = request;
        Header { group_id, member_id, instance_id: instance_id.as_deref(), member_epoch: *member_epoch }
    }

    fn request_bytes(request: &StreamsGroupHeartbeatRequest) -> usize {
        member::request_bytes(request)
    }

    fn replaced_bytes(group: &StreamsGroup, member: &Member, request: &StreamsGroupHeartbeatRequest) -> usize {
        group.replaced_bytes(member, request)
    }

    fn other_bytes(group: &StreamsGroup) -> usize {
        group.durable.protocol.topology.as_ref().map_or(0, |it| it.held_bytes) + group.transient.task_offset_bytes
    }

    fn validate(_version: i16, request: &StreamsGroupHeartbeatRequest, settings: &Settings) -> Result<(), ApiError> {
        validate::validate(request, settings)
    }

    fn heartbeat(
        group: &mut StreamsGroup,
        caller: &Caller<'_>,
        request: &StreamsGroupHeartbeatRequest,
        cx: &Context<'_>,
        _new_uuid: &mut dyn FnMut() -> Uuid,
        out: &mut Outcome,
    ) -> Result<StreamsGroupHeartbeatResponse, ApiError> {
        if request.member_epoch >= 0 {
            return group.join_or_heartbeat(caller, request, cx, out);
        }

        group.leave(Self::header(request), cx, out)?;
        group.note_shutdown_request(request, out);

        let member_id = request.member_id.clone();
        let member_epoch = request.member_epoch;
        Ok(StreamsGroupHeartbeatResponse { member_id, member_epoch, ..Default::default() })
    }

    fn metadata_hash(group: &StreamsGroup, _cx: &Context<'_>) -> i64 {
        group.transient.configuration.as_ref().map_or(0, |(configuration, _)| configuration.metadata_hash)
    }

    fn assign(group: &StreamsGroup, cx: &Context<'_>) -> Option<Vec<Tasks>> {
        (!group.timers.is_set(&Timer::Protocol)).then(|| group.assign(cx))
    }

    fn subscription(_: &StreamsGroup, _: &Member, _: &Context<'_>) -> Option<OrdSet<TaskKey>> {
        None
    }

    /// A task has at most one active owner. The threads of one process share a state directory, so a process holds a
    /// task at most once, in any role.
    fn is_unreleased(group: &StreamsGroup, member_id: &str, key: &TaskKey, partition: PartitionId) -> bool {
        let process = |member_id: &str| group.durable.members.get(member_id).map(|it| &it.metadata.process_id);
        let first = (key.subtopology.clone(), partition, Arc::default(), Role::Active);
        let holders = group.durable.protocol.holders.range(first..);
        let holders = holders.take_while(|holder| holder.0 == key.subtopology && holder.1 == partition);
        holders.filter(|holder| *holder.2 != *member_id).any(|(_, _, other, role)| {
            (key.role == Role::Active && *role == Role::Active) || process(other) == process(member_id)
        })
    }

    fn standby_key(key: &TaskKey) -> Option<TaskKey> {
        (key.role == Role::Active).then(|| Role::Standby.of(&key.subtopology))
    }

    fn commit_key(&self, topic: &str, _topic_id: TopicId) -> Option<TaskKey> {
        Some(Role::Active.of(self.topology.as_ref()?.readers.get(topic)?))
    }

    fn is_subscribed(&self, topic: &str) -> bool {
        self.topology.as_ref().is_some_and(|topology| topology.readers.contains_key(topic))
    }

    fn is_ready(&self) -> bool {
        let validated = self.metadata.as_ref().map(|metadata| metadata.validated_topology_epoch);
        self.topology.as_ref().is_some_and(|topology| Some(topology.record.epoch) == validated)
    }

    fn on_members_left(group: &mut StreamsGroup, cx: &Context<'_>, out: &mut Outcome) {
        group.forget_departed_members();
        group.refresh(cx, out);

        if group.durable.members.is_empty() {
            group.timers.cancel(&Timer::Protocol);
            group.transient.shutdown_requested_by = None;
        }
    }

    /// Ends the initial rebalance delay.
    fn on_timer(group: &mut StreamsGroup, cx: &Context<'_>, out: &mut Outcome) {
        if !group.durable.members.is_empty() {
            let trigger = group.refresh(cx, out);
            group.maybe_bump_epoch(trigger, cx, out);
            group.maybe_update_target_assignment(cx, out);
        }
    }
}
