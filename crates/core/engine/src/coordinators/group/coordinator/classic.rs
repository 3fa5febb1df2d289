//! Routes classic protocol requests to their group.

use alloc::sync::Arc;

use ottla_protocol::ErrorCode;
use ottla_protocol::messages::{HeartbeatRequest, JoinGroupRequest, LeaveGroupRequest, ResponseBody, SyncGroupRequest};

use super::members::{Members, caller};
use super::memory::MemberRequest;
use super::{GroupCoordinator, Groups, check_group_id};
use crate::context::Context;
use crate::coordinators::group::GroupType;
use crate::coordinators::group::classic::{Caller, ClassicGroup, Outcome};
use crate::coordinators::group::consumer::{self, Consumer, ConsumerGroup};
use crate::coordinators::group::modern::{self, Environment};
use crate::interface::event::Cause;
use crate::interface::input::{Request, RequestId};
use crate::primitives::time::Now;

pub(super) fn join(
    groups: &mut Groups<'_>,
    request: &Request,
    body: &JoinGroupRequest,
    cx: &mut Context<'_>,
) -> Result<(), ErrorCode> {
    let settings = cx.config.groups.classic;
    let is_known = groups.state.groups.contains_key(body.group_id.as_str());

    // Check the timeout first. Otherwise an invalid request could turn an empty consumer group into a classic group.
    if !settings.allows_session_timeout(body.session_timeout_ms) {
        return Err(ErrorCode::InvalidSessionTimeout);
    }
    if !is_known && !body.member_id.is_empty() {
        return Err(ErrorCode::UnknownMemberId);
    }

    groups.admit_member(&MemberRequest::Join(body), request, cx).map_err(|error| error.code)?;
    let is_new = !groups.has_member(&body.group_id, &body.member_id);
    if is_new {
        groups.before_join(&body.group_id, request, cx);
    }

    let (id, group) = groups.state.get_or_create(&body.group_id, cx.now);
    group.note_sender(Some(&body.protocol_type), request, cx);

    let mut new_uuid = || groups.shared.new_member_uuid();
    let caller = caller(request);

    let cause = Cause::Request(request.id);
    let mut modern_out = modern::Outcome::default();
    if let Members::Modern(modern) = &mut group.members {
        if modern.is_empty() && body.member_id.is_empty() && modern.group_type() != GroupType::Share {
            // An empty group may switch protocols. It keeps its offsets.
            modern.delete(&mut modern_out);
            group.members = Members::empty(&id, cx.now);
        } else {
            let consumer = group.members.get_mut::<Consumer>().ok_or(ErrorCode::InconsistentGroupProtocol)?;
            Environment::of(cx)
                .enter(&id, |cx| consumer.classic_join(&caller, body, cx, &mut new_uuid, &mut modern_out));
        }
    }

    let mut out = Outcome::default();
    if let Members::Classic(classic) = &mut group.members {
        classic.join(&caller, body, &settings, &mut new_uuid, cx.now, &mut out);
    }

    groups.park(request.id, &id, out.replies.iter().chain(&modern_out.replies));
    if !modern_out.replies.is_empty() || !modern_out.records.is_empty() {
        groups.apply_modern_outcome(&id, modern_out, cause, cx);
    }

    groups.apply_outcome(&id, out, cause, cx);
    if is_new {
        groups.after_join(&body.member_id, request);
    }

    Ok(())
}

pub(super) fn sync(
    groups: &mut Groups<'_>,
    request: &Request,
    body: &SyncGroupRequest,
    cx: &mut Context<'_>,
) -> Result<(), ErrorCode> {
    // Only the leader sends assignments.
    if !body.assignments.is_empty() {
        groups.admit_member(&MemberRequest::Assignments(body), request, cx).map_err(|error| error.code)?;
    }

    groups.with_group(
        request,
        &body.group_id,
        cx,
        |group, caller, now, out| group.sync(caller, body, now, out),
        |group, caller, group_cx, out| group.classic_sync(caller, body, group_cx, out),
    )
}

pub(super) fn leave(
    groups: &mut Groups<'_>,
    request: &Request,
    body: &LeaveGroupRequest,
    cx: &mut Context<'_>,
) -> Result<(), ErrorCode> {
    // A consumer lists only itself. Before version 3, the request has a member id instead of the list.
    let (member_id, reason) = match &body.members[..] {
        [member] => (&member.member_id, member.reason.as_deref().unwrap_or_default()),
        _ => (&body.member_id, ""),
    };
    let departure = groups.before_leave(&body.group_id, member_id, request);

    groups.with_group(
        request,
        &body.group_id,
        cx,
        |group, caller, now, out| group.leave(caller, body, now, out),
        |group, caller, group_cx, out| group.classic_leave(caller, body, group_cx, out),
    )?;

    if let Some(departure) = departure
        && !groups.has_member(&body.group_id, member_id)
    {
        groups.after_leave(departure, reason, request, cx);
    }

    Ok(())
}

impl GroupCoordinator {
    pub(super) fn heartbeat(&mut self, request: &Request, body: &HeartbeatRequest, cx: &mut Context<'_>) {
        let result = check_group_id(&body.group_id).and_then(|()| {
            self.execute(&body.group_id, cx, |groups, cx| {
                if let Some(group) = groups.state.groups.get_mut(body.group_id.as_str()) {
                    group.note_sender(None, request, cx);
                }

                groups.with_group(
                    request,
                    &body.group_id,
                    cx,
                    |group, caller, now, out| group.heartbeat(caller, body, now, out),
                    |group, caller, group_cx, out| group.classic_heartbeat(caller, body, group_cx, out),
                )
            })
        });

        if let Err(code) = result {
            // Report success while the group is loading, so that its members do not rejoin.
            let code = if code == ErrorCode::CoordinatorLoadInProgress { ErrorCode::None } else { code };
            self.reject(request, body, &body.group_id, code, cx);
        }
    }
}

impl Groups<'_> {
    /// Dispatches a request to an existing group, calling `classic` or `consumer` according to the group type.
    fn with_group(
        &mut self,
        request: &Request,
        group_id: &str,
        cx: &mut Context<'_>,
        classic: impl FnOnce(&mut ClassicGroup, &Caller<'_>, Now, &mut Outcome),
        consumer: impl FnOnce(&mut ConsumerGroup, &Caller<'_>, &consumer::Context<'_>, &mut modern::Outcome),
    ) -> Result<(), ErrorCode> {
        let id = self.state.groups.get_key_value(group_id).ok_or(ErrorCode::UnknownMemberId)?.0.clone();
        let group = self.state.groups.get_mut(&id).ok_or(ErrorCode::UnknownMemberId)?;

        let caller = caller(request);
        let cause = Cause::Request(request.id);
        match &mut group.members {
            Members::Classic(group) => {
                let mut out = Outcome::default();
                classic(group, &caller, cx.now, &mut out);
                self.park(request.id, &id, out.replies.iter());
                self.apply_outcome(&id, out, cause, cx);
            }
            members @ Members::Modern(_) => {
                let group = members.get_mut::<Consumer>().ok_or(ErrorCode::UnknownMemberId)?;
                let mut out = modern::Outcome::default();
                Environment::of(cx).enter(&id, |cx| consumer(group, &caller, cx, &mut out));
                self.apply_modern_outcome(&id, out, cause, cx);
            }
        }

        Ok(())
    }

    /// Remembers that `request` is parked in group `id`, so that the request can be cancelled if its client
    /// disconnects. Does nothing if `replies` already contains its response.
    fn park<'a>(
        &mut self,
        request: RequestId,
        id: &Arc<str>,
        mut replies: impl Iterator<Item = &'a (RequestId, ResponseBody)>,
    ) {
        if !replies.any(|(replied_to, _)| *replied_to == request) {
            self.shared.parked.insert(request, id.clone());
        }
    }
}
