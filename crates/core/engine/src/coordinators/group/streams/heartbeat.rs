//! StreamsGroupHeartbeat (API key 88, versions 0-1), with which members join, report the tasks that they own, and
//! receive their assignment.

use alloc::format;
use alloc::string::ToString as _;
use alloc::sync::Arc;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::Timestamp;
use ottla_protocol::messages::streams_group_heartbeat_response::TaskIds;
use ottla_protocol::messages::{
    StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse, StreamsGroupMemberMetadataValue,
};

use super::configure::{Configuration, Problem};
use super::member::updated_metadata;
use super::status::TopicCreation;
use super::tasks::{Role, Tasks, from_lists, to_lists};
use super::topology::{self, Topology};
use super::validate::invalid_topology;
use super::{Caller, Context, Member, Streams, StreamsGroup};
use crate::api::ApiError;
use crate::coordinators::group::GroupType;
use crate::coordinators::group::classic::{self, ClassicGroup};
use crate::coordinators::group::modern::{
    Change, CurrentAssignment, MemberMetadata as _, MemberState, Outcome, Protocol as _, Sender, Timer, Trigger,
    Update, invalid, partitions,
};

/// How often members report their task offsets. This is Apache Kafka's value.
const TASK_OFFSET_INTERVAL_MS: i32 = 60_000;
/// The lag at which a warm-up task counts as caught up. This is Apache Kafka's value.
const ACCEPTABLE_RECOVERY_LAG: i64 = 10_000;

impl StreamsGroup {
    /// Converts a classic group, which must be empty, when a member joins. The group keeps its offsets.
    pub(in crate::coordinators::group) fn convert(
        id: &str,
        classic: &ClassicGroup,
        request: &StreamsGroupHeartbeatRequest,
        _cx: &Context<'_>,
        out: &mut Outcome,
    ) -> Result<Self, ApiError> {
        if request.member_epoch != 0 || classic.state() != classic::State::Empty {
            return Err(GroupType::Streams.mismatch(id));
        }
        Ok(Self::replace_classic(id, out))
    }

    pub(super) fn join_or_heartbeat(
        &mut self,
        caller: &Caller<'_>,
        request: &StreamsGroupHeartbeatRequest,
        cx: &Context<'_>,
        out: &mut Outcome,
    ) -> Result<StreamsGroupHeartbeatResponse, ApiError> {
        // Run every check before the first mutation.
        let reported = reported_tasks(request);
        let member = self.durable.members.get(request.member_id.as_str());
        let owned = reported.clone().map(|reported| with_promotions(reported, member));
        let sender = self.admit(Streams::header(request), owned.as_ref(), cx)?;
        let before = self.previous_member_state(&sender);
        let metadata = updated_metadata(&before.metadata, caller, request);
        if metadata.held_bytes() > cx.settings.common.member_max_bytes {
            return Err(invalid("The client tags and metadata are too large for a member's record."));
        }
        let new_topology = self.new_topology(request)?;
        let configuration = match &new_topology {
            Some(topology) => Configuration::of(topology, cx.topics, None),
            None => self.configuration(cx).ok_or_else(|| invalid("The group has no topology. Join it again."))?,
        };
        check_tasks(&configuration, owned.as_ref(), &before)?;

        if let Some(topology) = new_topology {
            self.write_topology(Some(topology.record), out);
            self.transient.creation = TopicCreation::default();
        }
        self.set_configuration(configuration.clone(), cx, out);
        let group_trigger = self.refresh(cx, out);
        self.prepare_first_join(cx, out);
        let (member_id, trigger) = self.update_member(sender, &before, metadata, request, out);
        self.advance(&member_id, trigger.or(group_trigger), owned.as_ref(), cx, out);
        self.note_shutdown_request(request, out);

        let mut response = self.heartbeat_response(&member_id, request, &before, reported.as_ref(), cx);
        self.add_status(&mut response, caller.version, configuration.tasks.as_ref().err(), cx, out);
        if caller.version >= 1 {
            response.task_offset_interval_ms = TASK_OFFSET_INTERVAL_MS;
            response.acceptable_recovery_lag = ACCEPTABLE_RECOVERY_LAG;
        }
        Ok(response)
    }

    /// Returns the topology of a join if it must become the group's topology. Apache Kafka never replaces a topology.
    /// Ottla does if the group is empty, so that an application can change without losing its offsets.
    fn new_topology(&self, request: &StreamsGroupHeartbeatRequest) -> Result<Option<Topology>, ApiError> {
        let Some(sent) = &request.topology else { return Ok(None) };
        let sent = Topology::new(topology::to_record(sent));
        match &self.durable.protocol.topology {
            Some(own) if sent.record.epoch < own.record.epoch || sent.record == own.record => Ok(None),
            Some(own) if !self.durable.members.is_empty() => {
                let is_same_epoch = sent.record.epoch == own.record.epoch;
                Err(ApiError::new(
                    if is_same_epoch { ErrorCode::StreamsInvalidTopologyEpoch } else { ErrorCode::InvalidRequest },
                    "Topology updates are not supported yet. Stop all instances of the application, and wait until the \
                     group is empty before you start the new version.",
                ))
            }
            Some(_) | None => Ok(Some(sent)),
        }
    }

    /// Creates the group if needed. If the group is empty, starts the initial rebalance delay, so that instances that
    /// start together do not first restore each other's state.
    fn prepare_first_join(&mut self, cx: &Context<'_>, out: &mut Outcome) {
        if self.durable.protocol.metadata.is_none() {
            self.create(out);
        }

        if self.durable.epochs.assignment == 0 {
            // A member that waits for the first assignment needs an epoch above 0, or its heartbeats would be joins.
            self.update(Update::AssignmentEpoch(Some((1, Timestamp::new(0)))), out);
        }

        let delay_ms = cx.settings.initial_rebalance_delay_ms;
        if self.durable.members.is_empty() && delay_ms > 0 {
            self.timers.set(Timer::Protocol, cx.now.mono.plus_ms(delay_ms.into()));
        }
    }

    /// Stores what the sender reports about itself. Returns its member id, and a trigger if the assignment is affected.
    fn update_member(
        &mut self,
        sender: Sender,
        before: &Member,
        metadata: StreamsGroupMemberMetadataValue,
        request: &StreamsGroupHeartbeatRequest,
        out: &mut Outcome,
    ) -> (Arc<str>, Option<Trigger>) {
        let is_new = matches!(sender, Sender::New(_));
        let is_successor = matches!(sender, Sender::Successor { .. });
        let has_moved = metadata.process_id != before.metadata.process_id;
        let has_changed = has_moved
            || metadata.topology_epoch != before.metadata.topology_epoch
            || metadata.client_tags != before.metadata.client_tags;

        let member_id = self.enroll(sender, metadata, out);
        if has_moved && !is_new && request.member_epoch == 0 {
            // The new process may already hold some of the member's tasks. The member owns nothing yet, so let it
            // acquire its target again.
            let current = CurrentAssignment { state: MemberState::UnreleasedPartitions, ..Default::default() };
            self.update(Update::Current(&member_id, Some(&current)), out);
        }

        if is_successor {
            self.forget_departed_members();
        }

        self.update_task_offsets(&member_id, request);
        (member_id, if is_new { Some(Trigger::MemberJoined) } else { has_changed.then_some(Trigger::MemberChanged) })
    }

    /// Remembers a request to shut down the application, until the group is empty.
    pub(super) fn note_shutdown_request(&mut self, request: &StreamsGroupHeartbeatRequest, out: &mut Outcome) {
        let requested_by = &mut self.transient.shutdown_requested_by;
        if request.shutdown_application && requested_by.is_none() && !self.durable.members.is_empty() {
            let member_id = requested_by.insert(request.member_id.as_str().into()).clone();
            out.changes.push(Change::ShutdownRequested { member_id });
        }
    }

    /// Builds the response, without its status.
    fn heartbeat_response(
        &self,
        member_id: &str,
        request: &StreamsGroupHeartbeatRequest,
        before: &Member,
        reported: Option<&Tasks>,
        cx: &Context<'_>,
    ) -> StreamsGroupHeartbeatResponse {
        let current = &self.durable.members.get(member_id).expect("the sender has just been enrolled").current;
        let mut response = StreamsGroupHeartbeatResponse {
            member_id: member_id.to_string(),
            member_epoch: current.epoch,
            heartbeat_interval_ms: self.heartbeat_interval_ms(current, cx),
            endpoint_information_epoch: self.endpoint_information_epoch(),
            ..Default::default()
        };

        if response.endpoint_information_epoch != request.endpoint_information_epoch {
            response.partitions_by_user_endpoint = Some(self.partitions_by_endpoint(cx));
        }

        let assigned = partitions(&current.assigned);
        // A member that reports other tasks may have missed a response. While an assignment is pending, the member gets
        // its tasks with its next epoch anyway, unless it must revoke some first.
        let is_behind = reported.is_some_and(|reported| *reported != assigned)
            && (!self.durable.epochs.is_assigning() || current.state == MemberState::UnrevokedPartitions);
        if is_behind || current.epoch != request.member_epoch || assigned != partitions(&before.current.assigned) {
            let ids = |subtopology_id, partitions| TaskIds { subtopology_id, partitions, ..Default::default() };
            [response.active_tasks, response.standby_tasks, response.warmup_tasks] = to_lists(&assigned, ids).map(Some);
        }

        response
    }
}

/// Returns the tasks that the sender reports as owned, or `None` if they are unchanged.
fn reported_tasks(request: &StreamsGroupHeartbeatRequest) -> Option<Tasks> {
    let lists = [request.active_tasks.as_deref()?, request.standby_tasks.as_deref()?, request.warmup_tasks.as_deref()?];
    Some(from_lists(lists, |ids| (&ids.subtopology_id, &ids.partitions)))
}

/// Counts a standby task as active if the coordinator has promoted it and the member has not noticed yet. A promotion
/// revokes nothing, so the task must otherwise look released while the member still runs it.
fn with_promotions(mut owned: Tasks, member: Option<&Member>) -> Tasks {
    let Some(Member { current, .. }) = member else { return owned };
    for (key, partition) in current.held().filter(|(key, _)| key.role == Role::Active) {
        let standby = Role::Standby.of(&key.subtopology);
        let is_standby = current.assigned.get(&standby).is_some_and(|tasks| tasks.contains_key(&partition));
        if !is_standby && owned.get_mut(&standby).is_some_and(|tasks| tasks.remove(&partition)) {
            owned.entry(key.clone()).or_default().insert(partition);
        }
    }

    owned
}

/// Rejects an invalid topology, and owned tasks that the topology does not have. A task that the member was given is
/// accepted even if its topic has since been re-created with fewer partitions.
fn check_tasks(configuration: &Configuration, owned: Option<&Tasks>, member: &Member) -> Result<(), ApiError> {
    let counts = match &configuration.tasks {
        Ok(counts) => counts,
        Err(Problem::Invalid(message)) => return Err(invalid_topology(message.clone())),
        Err(_) => return Ok(()),
    };

    for (key, partitions) in owned.into_iter().flatten() {
        let id = &key.subtopology;
        let count =
            counts.get(id).ok_or_else(|| invalid(&format!("Subtopology {id} does not exist in the topology.")))?;

        let held = [&member.current.assigned, &member.current.revoking].map(|held| held.get(key));
        let was_given = |partition| held.iter().flatten().any(|tasks| tasks.contains_key(partition));
        if let Some(task) = partitions.iter().find(|it| !(0..*count).contains(&it.get()) && !was_given(*it)) {
            return Err(invalid(&format!(
                "Task {task} for subtopology {id} is invalid. Number of tasks for this subtopology: {count}"
            )));
        }
    }

    Ok(())
}
