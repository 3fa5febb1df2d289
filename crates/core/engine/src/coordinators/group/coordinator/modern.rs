//! Routes the requests of consumer, share and streams groups, and executes the outcomes of their steps.

use alloc::boxed::Box;
use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::messages::{
    AlterShareGroupOffsetsResponse, ConsumerGroupHeartbeatResponse, DeleteShareGroupOffsetsResponse, HeartbeatResponse,
    JoinGroupResponse, LeaveGroupResponse, ResponseBody, ShareGroupHeartbeatResponse, StreamsGroupHeartbeatResponse,
};

use super::completion::Completion;
use super::group::Group;
use super::members::{Members, caller};
use super::memory::MemberRequest;
use super::reads::Visibility;
use super::{GroupCoordinator, Groups, check_group_id};
use crate::api::authorization::Access;
use crate::api::{Api as _, ApiError};
use crate::budget::Growth;
use crate::context::Context;
use crate::coordinators::group::classic::{self, ClassicGroup};
use crate::coordinators::group::consumer::Consumer;
use crate::coordinators::group::modern::{self, Environment, ModernGroup, Outcome, Protocol, VisibleTopics};
use crate::interface::event::{Cause, EventKind, GroupChange};
use crate::interface::input::Request;

/// Builds the group that replaces a classic group when a member of another type sends a heartbeat, or rejects that
/// heartbeat. The first argument is the group id.
pub(super) type Convert<P> = fn(
    &str,
    &ClassicGroup,
    &<P as Protocol>::Heartbeat,
    &modern::Context<'_, P>,
    &mut Outcome,
) -> Result<ModernGroup<P>, ApiError>;

impl GroupCoordinator {
    /// Handles the heartbeat of a modern group. `convert` is called if the group is a classic group that has members,
    /// offsets or a record.
    pub(super) fn modern_heartbeat<P: Protocol>(
        &mut self,
        request: &Request,
        body: &P::Heartbeat,
        convert: Convert<P>,
        cx: &mut Context<'_>,
    ) {
        let id = P::header(body).group_id;
        if id.is_empty() {
            // An empty group id maps to no shard, so validate the request here.
            let result = Environment::of(cx).enter::<P, _>(id, |it| P::validate(request.version, body, it.settings));
            let error = result.expect_err("every protocol rejects an empty group id");
            return cx.respond(request.id, body.error_response(request.version, &error).into());
        }

        let handler = |groups: &mut Groups<'_>, request: &Request, body: &_, cx: &mut Context<'_>| {
            groups.modern_heartbeat(request, body, convert, cx);
            Ok(())
        };
        self.serve(request, body, id, handler, cx);
    }

    /// Responds with the descriptions of the groups `ids`. `describe` receives each group, or why it cannot be
    /// described.
    pub(super) fn describe_modern_groups<P: Protocol, D>(
        &mut self,
        request: &Request,
        ids: &[String],
        describe: impl Fn(&str, Result<&ModernGroup<P>, ApiError>, &modern::Context<'_, P>) -> D,
        respond: impl Fn(Vec<D>) -> ResponseBody,
        cx: &mut Context<'_>,
    ) {
        let build = |coordinator: &Self, visibility, cx: &Context<'_>| {
            let described = ids.iter().map(|id| {
                let found = coordinator.existing_members(id, visibility, cx);
                let found = found.and_then(|members| members.get().ok_or_else(|| P::TYPE.mismatch(id)));
                Environment::of(cx).enter(id, |group_cx| describe(id, found, group_cx))
            });
            respond(described.collect())
        };
        self.respond_when_committed(request.id, ids.iter().map(String::as_str), build, cx);
    }

    fn existing_members(&self, id: &str, visibility: Visibility, cx: &Context<'_>) -> Result<&Members, ApiError> {
        check_group_id(id)?;
        let members = self.group(id, visibility, cx)?.and_then(Group::existing_members);
        members.ok_or_else(|| ApiError::new(ErrorCode::GroupIdNotFound, format!("Group {id} not found.")))
    }
}

impl Groups<'_> {
    fn modern_heartbeat<P: Protocol>(
        &mut self,
        request: &Request,
        body: &P::Heartbeat,
        convert: Convert<P>,
        cx: &mut Context<'_>,
    ) {
        let header = P::header(body);
        let replaced_bytes = |members: &Members| {
            let group = members.get::<P>()?;
            Some(P::replaced_bytes(group, group.durable.find_member(header.member_id, header.instance_id)?, body))
        };
        let sent = MemberRequest::Heartbeat { header, bytes: P::request_bytes(body), replaced_bytes: &replaced_bytes };
        if let Err(error) = self.admit_member(&sent, request, cx) {
            return cx.respond(request.id, body.error_response(request.version, &error).into());
        }

        // Only the heartbeat shows how large an assignment it causes.
        let usage = self.shared.member_memory.usage(cx);
        self.admitted_heartbeat(request, body, convert, cx);
        let grown_bytes = self.shared.member_memory.reserved_bytes().saturating_sub(usage.used_bytes);
        cx.record_growth(usage, Growth::New(grown_bytes), request.into());
    }

    fn admitted_heartbeat<P: Protocol>(
        &mut self,
        request: &Request,
        body: &P::Heartbeat,
        convert: Convert<P>,
        cx: &mut Context<'_>,
    ) {
        let header = P::header(body);
        let mut departure = None;
        match header.member_epoch {
            ..0 => departure = self.before_leave(header.group_id, header.member_id, request),
            0 => self.before_join(header.group_id, request, cx),
            1.. => {}
        }

        let mut environment = Environment::of(cx);
        let access = Access::of(&request.origin, cx.config, cx.image);
        environment.visible_topics = access.map_or(VisibleTopics::All, VisibleTopics::Describable);

        let caller = caller(request);
        let mut out = Outcome::default();

        let mut new_uuid = || self.shared.new_member_uuid();
        let (id, group) = self.state.get_or_create(header.group_id, cx.now);
        environment.enter(&id, |group_cx| {
            if let Some(group) = group.members.get_mut::<P>() {
                group.heartbeat(&caller, body, group_cx, &mut new_uuid, &mut out);
                return;
            }

            group.remember_listing();

            let created = P::validate(request.version, body, group_cx.settings).and_then(|()| match &group.members {
                members if members.is_dead() || group.is_unused() => Ok(ModernGroup::new(id.to_string())),
                // Make the client retry: the classic group cannot be converted until its pending write has completed.
                Members::Classic(classic) if classic.is_writing() => Err(ErrorCode::CoordinatorLoadInProgress.into()),
                Members::Classic(classic) => convert(&id, classic, body, group_cx, &mut out),
                Members::Modern(_) => Err(P::TYPE.mismatch(&id)),
            });

            match created {
                Err(error) => out.reply(request.id, body.error_response(request.version, &error)),
                Ok(mut created) => {
                    if created.heartbeat(&caller, body, group_cx, &mut new_uuid, &mut out) {
                        group.members = Members::Modern(Box::new(created));
                    } else {
                        // Discard the conversion, so that the group keeps its type.
                        out.records.clear();
                        out.changes.clear();
                    }
                }
            }
        });

        let has_changed = !out.changes.is_empty();
        self.apply_modern_outcome(&id, out, Cause::Request(request.id), cx);

        if header.member_epoch == 0 {
            self.after_join(header.member_id, request);
        } else if let Some(departure) = departure
            && (has_changed || !self.has_member(&id, header.member_id))
        {
            self.after_leave(departure, "", request, cx);
        }
    }

    /// Executes the outcome of a modern group's step: queues its records, and sends its responses once the records are
    /// committed.
    pub(super) fn apply_modern_outcome(&mut self, id: &Arc<str>, mut out: Outcome, cause: Cause, cx: &mut Context<'_>) {
        let group = self.state.groups.get_mut(id).expect("the group has just produced the outcome");
        let downgraded = if let Some(consumer) = group.members.get_mut::<Consumer>()
            && !out.records.is_empty()
        {
            Environment::of(cx).enter(id, |cx| consumer.downgrade(cx, &mut out))
        } else {
            None
        };

        let Outcome { replies, records, changes, topics_to_create } = out;
        if !topics_to_create.is_empty() {
            self.shared.topics_to_create = Some((id.clone(), topics_to_create));
        }

        group.record_modern_history(&changes, cx.now);
        for change in changes {
            cx.events.report(cause, || EventKind::Group { group: id.clone(), change: GroupChange::Modern(change) });
        }

        let mut classic_out = None;
        if let Some(record) = downgraded {
            let mut classic = ClassicGroup::load(id.to_string(), record, cx.now);
            classic.on_loaded(&cx.config.groups.classic, cx.now, classic_out.insert(classic::Outcome::default()));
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

/// Returns an error response for the same API as `body`.
#[expect(clippy::wildcard_enum_match_arm, reason = "modern groups respond only to the listed APIs")]
pub(super) fn error_response(body: &ResponseBody, code: ErrorCode) -> Option<ResponseBody> {
    let error_code = code.code();
    Some(match body {
        ResponseBody::ConsumerGroupHeartbeat(_) => {
            ConsumerGroupHeartbeatResponse { error_code, ..Default::default() }.into()
        }
        ResponseBody::StreamsGroupHeartbeat(_) => {
            StreamsGroupHeartbeatResponse { error_code, ..Default::default() }.into()
        }
        ResponseBody::JoinGroup(response) => ResponseBody::JoinGroup(JoinGroupResponse {
            error_code,
            member_id: response.member_id.clone(),
            generation_id: -1,
            ..Default::default()
        }),
        ResponseBody::SyncGroup(_) => crate::api::sync_error_response(code).into(),
        ResponseBody::Heartbeat(_) => HeartbeatResponse { error_code, ..Default::default() }.into(),
        ResponseBody::LeaveGroup(_) => LeaveGroupResponse { error_code, ..Default::default() }.into(),
        ResponseBody::ShareGroupHeartbeat(_) => ShareGroupHeartbeatResponse { error_code, ..Default::default() }.into(),
        ResponseBody::AlterShareGroupOffsets(_) => {
            AlterShareGroupOffsetsResponse { error_code, ..Default::default() }.into()
        }
        ResponseBody::DeleteShareGroupOffsets(_) => {
            DeleteShareGroupOffsetsResponse { error_code, ..Default::default() }.into()
        }
        _ => return None,
    })
}
