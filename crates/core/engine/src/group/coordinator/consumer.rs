//! Routes consumer protocol requests, and converts groups between protocols (KIP-848).

use alloc::boxed::Box;
use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::sync::Arc;

use ottla_protocol::ErrorCode;
use ottla_protocol::messages::consumer_group_describe_response::DescribedGroup;
use ottla_protocol::messages::{
    ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse, ConsumerGroupHeartbeatRequest,
    ConsumerGroupHeartbeatResponse, ResponseBody,
};

use super::admin::{ALL_OPERATIONS, AUTHORIZED_OPERATIONS_OMITTED};
use super::classic::caller;
use super::completion::Completion;
use super::group::Group;
use super::members::{Members, group_context, settings};
use super::memory::MemberRequest;
use super::{GroupCoordinator, Groups, check_group_id};
use crate::api::{Api, ApiError, truncate_message};
use crate::authorization::Access;
use crate::context::Context;
use crate::event::{Cause, EventKind, GroupChange};
use crate::group::classic::{ClassicGroup, Outcome as ClassicOutcome};
use crate::group::consumer::{ConsumerGroup, Outcome, VisibleTopics};
use crate::input::Request;
use crate::metadata::GROUP_VERSION;

/// Returns the response to a request if a property or the feature level turns the consumer protocol off. Like Kafka's,
/// it has no message: the Java client explains this error itself.
fn if_disabled(request: &Request, body: &impl Api, cx: &Context<'_>) -> Option<ResponseBody> {
    let is_enabled = cx.config.groups.is_consumer_protocol_enabled && cx.image.feature_level(GROUP_VERSION) > 0;
    (!is_enabled).then(|| body.error_response(request.version, &ErrorCode::UnsupportedVersion.into()).into())
}

impl GroupCoordinator {
    pub(super) fn consumer_heartbeat(
        &mut self,
        request: &Request,
        body: &ConsumerGroupHeartbeatRequest,
        cx: &mut Context<'_>,
    ) {
        if let Some(response) = if_disabled(request, body, cx) {
            return cx.respond(request.id, response);
        }
        if body.group_id.is_empty() {
            // An empty group id maps to no shard, so use a throwaway group to produce the validation error.
            let (settings, mut out) = (settings(cx, ""), Outcome::default());
            let (caller, group_cx) = (caller(request), group_context(cx, &settings));
            let mut new_uuid = || self.shared.new_member_uuid();
            ConsumerGroup::new(String::new()).heartbeat(&caller, body, &group_cx, &mut new_uuid, &mut out);
            return out.replies.into_iter().for_each(|(request, body)| cx.respond(request, body));
        }
        let handler = |groups: &mut Groups<'_>, request: &Request, body: &_, cx: &mut Context<'_>| {
            groups.consumer_heartbeat(request, body, cx);
            Ok(())
        };
        self.serve(request, body, &body.group_id, handler, cx);
    }

    pub(super) fn describe_consumer_groups(
        &mut self,
        request: &Request,
        body: &ConsumerGroupDescribeRequest,
        cx: &mut Context<'_>,
    ) {
        if let Some(response) = if_disabled(request, body, cx) {
            return cx.respond(request.id, response);
        }
        let authorized_operations =
            if body.include_authorized_operations { ALL_OPERATIONS } else { AUTHORIZED_OPERATIONS_OMITTED };
        let build = |coordinator: &Self, visibility, cx: &Context<'_>| {
            let groups = body.group_ids.iter().map(|id| {
                let found = check_group_id(id).and_then(|()| coordinator.group(id, visibility, cx.image));
                describe(id, found, authorized_operations, cx)
            });
            ConsumerGroupDescribeResponse { groups: groups.collect(), ..Default::default() }.into()
        };
        self.respond_when_committed(request.id, body.group_ids.iter().map(String::as_str), build, cx);
    }
}

fn describe(
    id: &str,
    found: Result<Option<&Group>, ErrorCode>,
    authorized_operations: i32,
    cx: &Context<'_>,
) -> DescribedGroup {
    let (code, message) = match found.map(|group| group.and_then(Group::existing_members)) {
        Err(code) => (code, None),
        Ok(None) => (ErrorCode::GroupIdNotFound, Some(format!("Group {id} not found."))),
        Ok(Some(Members::Consumer(group))) => {
            return DescribedGroup { authorized_operations, ..group.describe(&group_context(cx, &settings(cx, id))) };
        }
        Ok(Some(Members::Classic(_))) => {
            (ErrorCode::GroupIdNotFound, Some(format!("Group {id} is not a consumer group.")))
        }
    };
    DescribedGroup {
        group_id: id.to_string(),
        error_code: code.code(),
        error_message: message.map(truncate_message),
        ..Default::default()
    }
}

impl Groups<'_> {
    fn consumer_heartbeat(&mut self, request: &Request, body: &ConsumerGroupHeartbeatRequest, cx: &mut Context<'_>) {
        if self.state.unsupported.contains(&body.group_id) {
            let message = "This id belongs to a share group or streams group of Apache Kafka. Use another group id.";
            let error = ApiError::new(ErrorCode::GroupIdNotFound, message);
            return cx.respond(request.id, body.error_response(request.version, &error).into());
        }
        if !self.has_memory_for(&MemberRequest::Heartbeat(body), request, cx) {
            let message = "The coordinator has reached its group memory limit (ottla.group.memory.max.bytes). Retry \
                 later, or raise the limit.";
            let error = ApiError::new(ErrorCode::CoordinatorNotAvailable, message);
            return cx.respond(request.id, body.error_response(request.version, &error).into());
        }
        let settings = settings(cx, &body.group_id);
        let (caller, mut group_cx) = (caller(request), group_context(cx, &settings));
        let access = Access::of(&request.origin, cx.config, cx.image);
        group_cx.visible_topics = access.map_or(VisibleTopics::All, VisibleTopics::Describable);
        let mut new_uuid = || self.shared.new_member_uuid();
        let mut out = Outcome::default();
        let (id, group) = self.state.get_or_create(&body.group_id, cx.now);
        if matches!(group.members, Members::Classic(_)) {
            group.remember_listing();
        }
        match &mut group.members {
            Members::Consumer(group) => group.heartbeat(&caller, body, &group_cx, &mut new_uuid, &mut out),
            Members::Classic(classic) => {
                let consumer = if classic.generation() == 0 && classic.state() == crate::group::classic::State::Empty {
                    Ok(ConsumerGroup::new(id.to_string()))
                } else if classic.is_writing() {
                    // Make the client retry: the classic group cannot be converted until its pending write has
                    // completed.
                    let error_code = ErrorCode::CoordinatorLoadInProgress.code();
                    Err(ConsumerGroupHeartbeatResponse { error_code, ..Default::default() })
                } else {
                    ConsumerGroup::upgrade(&id, classic, &caller, body, &group_cx, &mut out)
                };
                match consumer {
                    Err(response) => out.replies.push((request.id, response.into())),
                    Ok(mut consumer) => {
                        consumer.heartbeat(&caller, body, &group_cx, &mut new_uuid, &mut out);
                        if has_heartbeat_error(&out) {
                            // Discard the upgrade, so that the group stays classic.
                            out.records.clear();
                            out.changes.clear();
                        } else {
                            group.members = Members::Consumer(Box::new(consumer));
                        }
                    }
                }
            }
        }
        self.apply_consumer_outcome(&id, out, Cause::Request(request.id), cx);
    }

    /// Executes the outcome of a consumer group's step: queues its records, and sends its responses once the records
    /// are committed.
    pub(super) fn apply_consumer_outcome(
        &mut self,
        id: &Arc<str>,
        mut out: Outcome,
        cause: Cause,
        cx: &mut Context<'_>,
    ) {
        let settings = settings(cx, id);
        let group_cx = group_context(cx, &settings);
        let group = self.state.groups.get_mut(id).expect("the group has just produced the outcome");
        let downgraded = match &mut group.members {
            Members::Consumer(consumer) if !out.records.is_empty() => consumer.downgrade(&group_cx, &mut out),
            Members::Consumer(_) | Members::Classic(_) => None,
        };
        let Outcome { replies, records, changes } = out;
        group.record_consumer_history(&changes, cx.now);
        for change in changes {
            cx.events.report(cause, || EventKind::Group { group: id.clone(), change: GroupChange::Consumer(change) });
        }
        let mut classic_out = None;
        if let Some(record) = downgraded {
            let mut classic = ClassicGroup::load(id.to_string(), record, cx.now);
            classic.on_loaded(&settings.classic, cx.now, classic_out.insert(ClassicOutcome::default()));
            group.members = Members::Classic(Box::new(classic));
            group.owners = group.members.owners();
        }
        for (request, _) in &replies {
            self.shared.parked.remove(request);
        }
        if records.is_empty() && (replies.is_empty() || self.writes.is_idle()) {
            replies.into_iter().for_each(|(request, body)| cx.respond(request, body));
        } else {
            // Queue the responses even if this step has no records, because they may depend on earlier records that are
            // not committed yet.
            self.write(id, records, Some(Completion::Responses(replies)), cause, cx);
        }
        if let Some(out) = classic_out {
            self.apply_outcome(id, out, cause, cx);
        }
        self.reschedule(id);
    }
}

fn has_heartbeat_error(out: &Outcome) -> bool {
    out.replies.iter().any(|(_, body)| matches!(body, ResponseBody::ConsumerGroupHeartbeat(it) if it.error_code != 0))
}

/// Returns an error response for the same API as `body`.
#[expect(clippy::wildcard_enum_match_arm, reason = "consumer groups respond only to the listed APIs")]
pub(super) fn error_response(body: &ResponseBody, code: ErrorCode) -> Option<ResponseBody> {
    use ottla_protocol::messages::{HeartbeatResponse, LeaveGroupResponse};
    let error_code = code.code();
    Some(match body {
        ResponseBody::ConsumerGroupHeartbeat(_) => {
            ConsumerGroupHeartbeatResponse { error_code, ..Default::default() }.into()
        }
        ResponseBody::JoinGroup(it) => ResponseBody::JoinGroup(ottla_protocol::messages::JoinGroupResponse {
            error_code,
            member_id: it.member_id.clone(),
            generation_id: -1,
            ..Default::default()
        }),
        ResponseBody::SyncGroup(_) => crate::api::sync_error_response(code).into(),
        ResponseBody::Heartbeat(_) => HeartbeatResponse { error_code, ..Default::default() }.into(),
        ResponseBody::LeaveGroup(_) => LeaveGroupResponse { error_code, ..Default::default() }.into(),
        _ => return None,
    })
}
