//! Routes the requests of share groups (KIP-932), except for DescribeShareGroupOffsets ([`lag`](super::share_lag)).

use alloc::boxed::Box;
use alloc::format;
use alloc::string::ToString as _;
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::Offset;
use ottla_protocol::messages::alter_share_group_offsets_response::{
    AlterShareGroupOffsetsResponsePartition, AlterShareGroupOffsetsResponseTopic,
};
use ottla_protocol::messages::delete_share_group_offsets_response::DeleteShareGroupOffsetsResponseTopic;
use ottla_protocol::messages::share_group_describe_response::DescribedGroup;
use ottla_protocol::messages::{
    AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsResponse, DeleteShareGroupOffsetsRequest,
    DeleteShareGroupOffsetsResponse, ResponseBody, ShareGroupDescribeRequest, ShareGroupDescribeResponse,
    ShareGroupHeartbeatRequest,
};

use super::admin::authorized_operations;
use super::completion::{Completion, Purpose};
use super::members::Members;
use super::memory::{MemberRequest, admit_members};
use super::modern::Convert;
use super::{GroupCoordinator, Groups};
use crate::api::{Api, ApiError};
use crate::context::Context;
use crate::coordinators::group::modern::{AnyGroup as _, Environment, Header, Outcome};
use crate::coordinators::group::share::{Share, ShareGroup};
use crate::coordinators::group::{GroupType, text_bytes};
use crate::interface::event::Cause;
use crate::interface::input::{Request, RequestId};
use crate::metadata::{TopicRef, Viewer, locate_for};

/// Responds with an error, and returns `false`, if the feature level turns share groups off.
pub(super) fn check_enabled(request: &Request, body: &impl Api, cx: &mut Context<'_>) -> bool {
    let is_enabled = cx.image.has_share_groups();
    if !is_enabled {
        cx.respond(request.id, body.error_response(request.version, &ErrorCode::UnsupportedVersion.into()).into());
    }
    is_enabled
}

impl GroupCoordinator {
    pub(super) fn share_heartbeat(
        &mut self,
        request: &Request,
        body: &ShareGroupHeartbeatRequest,
        cx: &mut Context<'_>,
    ) {
        if !check_enabled(request, body, cx) {
            return;
        }

        let convert: Convert<Share> = |id, _, _, _, _| Err(GroupType::Share.mismatch(id));
        self.modern_heartbeat::<Share>(request, body, convert, cx);

        // Ignore the error, with which the heartbeat has failed too.
        let _ = self.execute(&body.group_id, cx, |groups, cx| {
            groups.initialize_partitions(&body.group_id, request, cx);
            Ok(())
        });
    }

    pub(super) fn describe_share_groups(
        &mut self,
        request: &Request,
        body: &ShareGroupDescribeRequest,
        cx: &mut Context<'_>,
    ) {
        if !check_enabled(request, body, cx) {
            return;
        }

        let authorized_operations = authorized_operations(body.include_authorized_operations);
        let describe = |id: &str,
                        group: Result<&ShareGroup, ApiError>,
                        group_cx: &crate::coordinators::group::share::Context<'_>| {
            group.map_or_else(
                |error| {
                    let error_code = error.code.code();
                    let error_message = error.to_message();
                    DescribedGroup { group_id: id.to_string(), error_code, error_message, ..Default::default() }
                },
                |group| DescribedGroup { authorized_operations, ..group.describe(group_cx) },
            )
        };

        let respond = |groups| ShareGroupDescribeResponse { groups, ..Default::default() }.into();
        self.describe_modern_groups::<Share, _>(request, &body.group_ids, describe, respond, cx);
    }

    /// Runs the handler of a request that alters or deletes offsets, and sends its error, if any.
    pub(super) fn change_share_offsets<A: Api>(
        &mut self,
        request: &Request,
        body: &A,
        group_id: &str,
        handler: fn(&mut Groups<'_>, &Request, &A, &mut Context<'_>) -> Result<(), ApiError>,
        cx: &mut Context<'_>,
    ) {
        let handler = |groups: &mut Groups<'_>, request: &Request, body: &A, cx: &mut Context<'_>| {
            if let Err(error) = handler(groups, request, body, cx) {
                groups.respond_after_writes(request.id, body.error_response(request.version, &error).into(), cx);
            }
            Ok(())
        };
        if check_enabled(request, body, cx) {
            self.serve(request, body, group_id, handler, cx);
        }
    }
}

/// Handles AlterShareGroupOffsets, which creates the group if it does not exist.
pub(super) fn alter_offsets(
    groups: &mut Groups<'_>,
    request: &Request,
    body: &AlterShareGroupOffsetsRequest,
    cx: &mut Context<'_>,
) -> Result<(), ApiError> {
    let is_new = groups.idle_share_group(&body.group_id)?.is_none();
    let mut start_offsets = OrdMap::new();
    let topics = body.topics.iter().map(|topic| {
        let partitions = topic.partitions.iter().map(|partition| {
            let log =
                locate_for(Viewer::of(request), cx.image, TopicRef::Name(&topic.topic_name), partition.partition_index);
            start_offsets.extend(log.map(|log| (log, Offset::from_wire(partition.start_offset))));

            let partition_index = partition.partition_index;
            let error_code = log.err().map_or(0, ErrorCode::code);
            AlterShareGroupOffsetsResponsePartition { partition_index, error_code, ..Default::default() }
        });

        AlterShareGroupOffsetsResponseTopic {
            topic_name: topic.topic_name.clone(),
            topic_id: cx.image.topics.by_name(&topic.topic_name).map(|it| it.id).unwrap_or_default(),
            partitions: partitions.collect(),
            ..Default::default()
        }
    });

    let response = AlterShareGroupOffsetsResponse { responses: topics.collect(), ..Default::default() };
    if start_offsets.is_empty() {
        groups.respond_after_writes(request.id, response.into(), cx);
        return Ok(());
    }

    let mut created = is_new.then(|| Box::new(ShareGroup::new(body.group_id.clone())));
    if is_new {
        let header = Header { group_id: &body.group_id, member_id: "", instance_id: None, member_epoch: 0 };
        let bytes = body.topics.iter().map(|topic| text_bytes(&topic.topic_name)).sum();
        let sent = MemberRequest::Heartbeat { header, bytes, replaced_bytes: &|_| None };
        groups.admit_member(&sent, request, cx)?;
    }

    let mut out = Outcome::default();
    let usage = groups.shared.member_memory.usage(cx);
    let group = created.as_deref_mut().or_else(|| groups.share_group_mut(&body.group_id).map(|(_, group)| group));
    let group = group.expect("a group that is not new exists");
    let operations = Environment::of(cx).enter(&body.group_id, |group_cx| {
        group.begin_reset(start_offsets, &mut |growth| admit_members(usage, growth, request, cx), group_cx, &mut out)
    })?;

    let (id, group) = groups.state.get_or_create(&body.group_id, cx.now);
    if let Some(created) = created {
        group.remember_listing();
        group.members = Members::Modern(created);
    }

    groups.start_change(&id, out, operations, Purpose::AlterOffsets(request.id, Box::new(response)), cx);
    Ok(())
}

/// Handles DeleteShareGroupOffsets.
pub(super) fn delete_offsets(
    groups: &mut Groups<'_>,
    request: &Request,
    body: &DeleteShareGroupOffsetsRequest,
    cx: &mut Context<'_>,
) -> Result<(), ApiError> {
    let not_found = || ApiError::new(ErrorCode::GroupIdNotFound, format!("Group {} not found.", body.group_id));
    let (id, group) = groups.idle_share_group(&body.group_id)?.ok_or_else(not_found)?;
    let with_state = group.topics_with_state();

    let mut deleted = OrdSet::new();
    let topics = body.topics.iter().map(|topic| {
        let result =
            DeleteShareGroupOffsetsResponseTopic { topic_name: topic.topic_name.clone(), ..Default::default() };
        let message = match cx.image.topics.by_name(&topic.topic_name) {
            Some(topic) if with_state.contains(&topic.id) => {
                deleted.insert(topic.id);
                return DeleteShareGroupOffsetsResponseTopic { topic_id: topic.id, ..result };
            }
            Some(_) => "There is no offset information to delete.",
            None => "The topic does not exist.",
        };

        let error_code = ErrorCode::UnknownTopicOrPartition.code();
        DeleteShareGroupOffsetsResponseTopic { error_code, error_message: Some(message.into()), ..result }
    });

    let response = DeleteShareGroupOffsetsResponse { responses: topics.collect(), ..Default::default() };
    let mut out = Outcome::default();
    let operations = Environment::of(cx).enter(&id, |cx| group.begin_deletion(&deleted, cx, &mut out));
    if operations.is_empty() {
        groups.respond_after_writes(request.id, response.into(), cx);
    } else {
        groups.start_change(&id, out, operations, Purpose::DeleteOffsets(request.id, Box::new(response)), cx);
    }

    Ok(())
}

impl Groups<'_> {
    pub(super) fn share_group_mut(&mut self, id: &str) -> Option<(Arc<str>, &mut ShareGroup)> {
        let (id, group) = self.state.groups.get_key_value_mut(id)?;
        let group = group.members.get_mut::<Share>()?;
        (!group.is_dead()).then_some((id.clone(), group))
    }

    /// Returns a share group whose offsets may be changed now, or `None` if the id is not in use.
    fn idle_share_group(&mut self, id: &str) -> Result<Option<(Arc<str>, &mut ShareGroup)>, ApiError> {
        if self.state.groups.get(id).is_none_or(|group| group.is_unused() || group.members.is_dead()) {
            return Ok(None);
        }

        let (id, group) = self.share_group_mut(id).ok_or_else(|| GroupType::Share.mismatch(id))?;
        if !group.is_empty() {
            return Err(ErrorCode::NonEmptyGroup.into());
        }

        // Clients retry after this error.
        group.transient.pending.map_or(Ok(()), |_| Err(ErrorCode::CoordinatorLoadInProgress))?;
        Ok(Some((id, group)))
    }

    fn initialize_partitions(&mut self, id: &str, request: &Request, cx: &mut Context<'_>) {
        let usage = self.shared.member_memory.usage(cx);
        let Some((id, group)) = self.share_group_mut(id) else { return };

        let mut out = Outcome::default();
        let operations = Environment::of(cx).enter(&id, |group_cx| {
            group.begin_initialization(&mut |growth| admit_members(usage, growth, request, cx), group_cx, &mut out)
        });
        if !operations.is_empty() {
            self.start_change(&id, out, operations, Purpose::Subscription(request.id), cx);
        } else if !out.changes.is_empty() {
            self.apply_modern_outcome(&id, out, Cause::Request(request.id), cx);
        }
    }

    /// Starts to delete the state of a share group, for one group of a DeleteGroups request. Returns `false` if the
    /// group, which must be empty, has no such state.
    pub(super) fn delete_share_state(
        &mut self,
        request: RequestId,
        index: usize,
        id: &str,
        cx: &mut Context<'_>,
    ) -> Result<bool, ErrorCode> {
        if self.share_group_mut(id).is_none() {
            return Ok(false);
        }
        let Some((id, group)) = self.idle_share_group(id).map_err(|error| error.code)? else { return Ok(false) };
        let topics = group.topics_with_state();

        let mut out = Outcome::default();
        let operations = Environment::of(cx).enter(&id, |cx| group.begin_deletion(&topics, cx, &mut out));
        let has_state = !operations.is_empty();
        if has_state {
            self.start_change(&id, out, operations, Purpose::DeleteGroup(request, index), cx);
        }

        Ok(has_state)
    }

    pub(super) fn respond_after_writes(&mut self, request: RequestId, response: ResponseBody, cx: &Context<'_>) {
        self.after_pending_writes(Completion::Responses(Vec::from([(request, response)])), cx);
    }
}
