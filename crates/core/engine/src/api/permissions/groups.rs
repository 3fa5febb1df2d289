//! Permissions of the APIs for group membership and administration.

use ottla_access::acl::Operation::{Delete, Describe, Read};
use ottla_access::acl::ResourceType::Group;
use ottla_protocol::ErrorCode;
use ottla_protocol::messages::consumer_group_describe_response::DescribedGroup;
use ottla_protocol::messages::{
    ConsumerGroupDescribeRequest, ConsumerGroupHeartbeatRequest, DeleteGroupsRequest, DescribeGroupsRequest,
    HeartbeatRequest, JoinGroupRequest, LeaveGroupRequest, ListGroupsRequest,
    StreamsGroupTopologyDescriptionUpdateRequest, SyncGroupRequest,
};

use super::lists::{each, remove_denied};
use super::{Authorize, Check, Rejection, Verdict, amend};
use crate::api::authorization::Access;
use crate::api::join_error_response;

macro_rules! member_apis {
    ($($request:ident),*) => {
        $(impl Authorize for $request {
            fn authorize(&mut self, check: &mut Check<'_>) -> Verdict<Self> {
                check.guard.on_group(Read, &self.group_id)?;
                Ok(None)
            }
        })*
    };
}

member_apis!(HeartbeatRequest, LeaveGroupRequest, StreamsGroupTopologyDescriptionUpdateRequest, SyncGroupRequest);

impl Authorize for JoinGroupRequest {
    fn authorize(&mut self, check: &mut Check<'_>) -> Verdict<Self> {
        let denied = |code| Rejection::Response(join_error_response(check.version, "", code));
        check.guard.on_group(Read, &self.group_id).map_err(denied)?;
        Ok(None)
    }
}

/// A regular expression subscription is not checked here. The coordinator matches the expression only against the
/// topics that the sender may describe.
impl Authorize for ConsumerGroupHeartbeatRequest {
    fn authorize(&mut self, check: &mut Check<'_>) -> Verdict<Self> {
        check.guard.on_group(Read, &self.group_id)?;
        self.subscribed_topic_names.iter().flatten().try_for_each(|name| check.guard.on_topic(Describe, name))?;
        Ok(None)
    }
}

impl Authorize for DescribeGroupsRequest {
    fn authorize(&mut self, check: &mut Check<'_>) -> Verdict<Self> {
        let denied = remove_denied(self, check, (|it| &mut it.groups, |it| &mut it.groups), |guard, id| {
            guard.on_group(Describe, id)
        })?;
        amend(|response: &mut Self::Response, access| {
            for group in &mut response.groups {
                access.restrict_operations(&mut group.authorized_operations, Group, &group.group_id);
            }
            denied.merge_into(&mut response.groups);
        })
    }
}

impl Authorize for ConsumerGroupDescribeRequest {
    fn authorize(&mut self, check: &mut Check<'_>) -> Verdict<Self> {
        let denied = remove_denied(self, check, (|it| &mut it.group_ids, |it| &mut it.groups), |guard, id| {
            guard.on_group(Describe, id)
        })?;
        amend(|response: &mut Self::Response, access| {
            response.groups.iter_mut().for_each(|group| restrict_description(group, access));
            denied.merge_into(&mut response.groups);
        })
    }
}

/// Hides the whole group if one of its assignments has a topic that the client may not describe.
fn restrict_description(group: &mut DescribedGroup, access: Access<'_>) {
    access.restrict_operations(&mut group.authorized_operations, Group, &group.group_id);
    let assignments = group.members.iter().flat_map(|member| [&member.assignment, &member.target_assignment]);
    if !assignments.flat_map(|it| &it.topic_partitions).all(|topic| access.may_describe_topic(&topic.topic_name)) {
        *group = DescribedGroup {
            group_id: core::mem::take(&mut group.group_id),
            error_code: ErrorCode::TopicAuthorizationFailed.code(),
            error_message: Some("The group consumes topics that this client may not describe.".into()),
            ..Default::default()
        };
    }
}

impl Authorize for ListGroupsRequest {
    fn authorize(&mut self, check: &mut Check<'_>) -> Verdict<Self> {
        if check.guard.access.may_on_cluster(Describe) {
            return Ok(None);
        }
        // The number of unmonitored groups would include those that the client may not describe.
        self.unknown_tagged_fields = Default::default();
        amend(|it: &mut Self::Response, access| it.groups.retain(|group| access.may(Describe, Group, &group.group_id)))
    }
}

impl Authorize for DeleteGroupsRequest {
    fn authorize(&mut self, check: &mut Check<'_>) -> Verdict<Self> {
        each(self, check, (|it| &mut it.groups_names, |it| &mut it.results), |guard, id| guard.on_group(Delete, id))
    }
}
