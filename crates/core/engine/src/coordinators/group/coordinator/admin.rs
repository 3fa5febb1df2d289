//! Admin requests: DescribeGroups, ListGroups and DeleteGroups.

use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_extension::tags::{MONITORED_GROUPS_TAG, UNMONITORED_GROUPS_TAG};
use ottla_protocol::ErrorCode;
use ottla_protocol::group::GroupRecord;
use ottla_protocol::messages::describe_groups_response::DescribedGroup;
use ottla_protocol::messages::list_groups_response::ListedGroup;
use ottla_protocol::messages::{
    DeleteGroupsRequest, DescribeGroupsRequest, DescribeGroupsResponse, ListGroupsRequest, ListGroupsResponse,
};

use super::completion::Completion;
use super::group::Group;
use super::members::Members;
use super::{GroupCoordinator, Groups, Shared};
use crate::api::{Api as _, truncate_message};
use crate::context::Context;
use crate::coordinators::group::brief::BriefResponse;
use crate::coordinators::group::classic::State;
use crate::interface::event::Cause;
use crate::interface::input::{Request, RequestId};

/// The value of `authorized_operations` when the client did not request it.
const AUTHORIZED_OPERATIONS_OMITTED: i32 = i32::MIN;
/// The bit field of all group operations.
const ALL_OPERATIONS: i32 = 0b1101_0100_1000;
/// The first DescribeGroups version that returns an error for an unknown group (KIP-1043).
const FIRST_VERSION_WITH_NOT_FOUND: i16 = 6;

/// Returns the value of a description's `authorized_operations`. Authorization later clears the denied operations.
pub(super) const fn authorized_operations(is_requested: bool) -> i32 {
    if is_requested { ALL_OPERATIONS } else { AUTHORIZED_OPERATIONS_OMITTED }
}

impl GroupCoordinator {
    pub(super) fn describe_groups(&mut self, request: &Request, body: &DescribeGroupsRequest, cx: &mut Context<'_>) {
        let authorized_operations = authorized_operations(body.include_authorized_operations);
        let build = |coordinator: &Self, visibility, cx: &Context<'_>| {
            let brief = BriefResponse::requested_by(&body.unknown_tagged_fields);
            let admit = |group: &Group| brief.as_ref().is_none_or(|brief| brief.admit(group.members.held_bytes()));
            let find = |id| match coordinator.group(id, visibility, cx)? {
                Some(group) if !admit(group) => Err(ErrorCode::MessageTooLarge),
                found => Ok(found),
            };

            let groups = body.groups.iter().map(|id| match find(id) {
                Ok(group) => match describe(id, group, request.version) {
                    described if described.error_code == 0 => DescribedGroup { authorized_operations, ..described },
                    failed => failed,
                },
                Err(code) => DescribedGroup { group_id: id.clone(), error_code: code.code(), ..Default::default() },
            });
            DescribeGroupsResponse { groups: groups.collect(), ..Default::default() }.into()
        };
        self.respond_when_committed(request.id, body.groups.iter().map(String::as_str), build, cx);
    }

    pub(super) fn list_groups(&self, request: &Request, body: &ListGroupsRequest, cx: &mut Context<'_>) {
        if let Err(code) = self.check_all_loaded() {
            return cx.respond(request.id, body.error_response(request.version, &code.into()).into());
        }

        let is_selected =
            |filter: &[String], name: &str| filter.is_empty() || filter.iter().any(|it| it.eq_ignore_ascii_case(name));
        let mut response = ListGroupsResponse::default();

        let find = |(_, id): (usize, Arc<str>)| self.find(&id, cx.image).ok()?.1.groups.get_key_value(&id);
        let candidates: Vec<_> = if let Some(max_empty) = MONITORED_GROUPS_TAG.read(&body.unknown_tagged_fields) {
            let monitored = self.monitored(max_empty.unwrap_or(u32::MAX).min(cx.config.groups.lag_max_empty_groups));
            UNMONITORED_GROUPS_TAG.write(&(monitored.unmonitored as u64), &mut response.unknown_tagged_fields);
            monitored.groups.into_iter().filter_map(find).collect()
        } else if [State::Empty, State::Dead].iter().any(|state| is_selected(&body.states_filter, state.name())) {
            self.shards().flat_map(|(_, shard)| &shard.groups).collect()
        } else {
            self.monitored(0).groups.into_iter().filter_map(find).collect()
        };

        let groups = candidates
            .into_iter()
            .filter(|(_, group)| !group.is_hidden_from(request, cx))
            .filter_map(|(id, group)| Some((id, group.listing()?)))
            .filter(|(_, listing)| {
                is_selected(&body.states_filter, listing.state) && is_selected(&body.types_filter, listing.group_type)
            })
            .map(|(id, listing)| ListedGroup {
                group_id: id.to_string(),
                protocol_type: listing.protocol_type,
                group_state: listing.state.to_string(),
                group_type: listing.group_type.to_string(),
                ..Default::default()
            });
        response.groups = groups.collect();
        cx.respond(request.id, response.into());
    }

    pub(super) fn delete_groups(&mut self, request: &Request, body: &DeleteGroupsRequest, cx: &mut Context<'_>) {
        let response = body.error_response(request.version, &ErrorCode::None.into());
        if let Some(response) = self.shared.deletions.insert(request.id, response, body.groups_names.len()) {
            cx.respond(request.id, response.into());
        }

        for (index, id) in body.groups_names.iter().enumerate() {
            if let Err(code) = self.execute(id, cx, |groups, cx| groups.delete_group(request.id, index, id, cx)) {
                self.shared.on_group_deleted(request.id, index, code, cx);
            }
        }
    }
}

fn describe(id: &str, group: Option<&Group>, version: i16) -> DescribedGroup {
    let message = match group.and_then(Group::existing_members).map(Members::classic) {
        Some(Some(group)) => return group.describe(),
        Some(None) => format!("Group {id} is not a classic group."),
        None => format!("Group {id} not found."),
    };

    let has_error = version >= FIRST_VERSION_WITH_NOT_FOUND;
    DescribedGroup {
        group_id: id.to_string(),
        group_state: State::Dead.name().to_string(),
        error_code: if has_error { ErrorCode::GroupIdNotFound.code() } else { 0 },
        error_message: has_error.then(|| truncate_message(message)),
        ..Default::default()
    }
}

impl Groups<'_> {
    pub(super) fn delete_group(
        &mut self,
        request: RequestId,
        index: usize,
        id: &str,
        cx: &mut Context<'_>,
    ) -> Result<(), ErrorCode> {
        let group = self.state.groups.get_mut(id).ok_or(ErrorCode::GroupIdNotFound)?;
        if !group.members.is_empty() {
            if group.uncommitted_changes == 0 {
                return Err(ErrorCode::NonEmptyGroup);
            }
            self.after_pending_writes(Completion::DeleteGroup(request, index, ErrorCode::NonEmptyGroup), cx);
            return Ok(());
        }

        // A share group is deleted only after its state, which could otherwise not be found again.
        if self.delete_share_state(request, index, id, cx)? {
            return Ok(());
        }

        let group = self.state.groups.get_mut(id).expect("the group was just found");
        let mut records = group.offsets.tombstones(id);
        if group.pending_commits > 0 {
            // Also delete the offsets whose commits are still being written.
            for record in self.writes.uncommitted_records() {
                if let GroupRecord::OffsetCommit(key, Some(_)) = record
                    && key.group == id
                {
                    records.push(GroupRecord::OffsetCommit(key.clone(), None));
                }
            }
        }

        records.extend(group.members.delete(id));
        let completion = Completion::DeleteGroup(request, index, ErrorCode::None);
        self.write(id, records, Some(completion), Cause::Request(request), cx);
        Ok(())
    }
}

impl Shared {
    /// Records the result for one group of a DeleteGroups request, and sends the response after the last result.
    pub(super) fn on_group_deleted(&mut self, request: RequestId, index: usize, code: ErrorCode, cx: &mut Context<'_>) {
        if let Some(response) = self.deletions.add_result(&request, |it| it.results[index].error_code = code.code()) {
            cx.respond(request, response.into());
        }
    }
}
