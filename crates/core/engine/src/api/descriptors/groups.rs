//! The APIs for group membership and administration.

use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use ottla_collections::Order as _;
use ottla_protocol::ErrorCode;
use ottla_protocol::messages::delete_groups_response::DeletableGroupResult;
use ottla_protocol::messages::leave_group_response::MemberResponse;
use ottla_protocol::messages::{
    DeleteGroupsRequest, DescribeGroupsRequest, JoinGroupRequest, JoinGroupResponse, LeaveGroupRequest,
    ListGroupsRequest, SyncGroupRequest, SyncGroupResponse, describe_groups_response,
};

use crate::api::lists::{by_item, limit_occurrences};
use crate::api::parts::Plan;
use crate::api::{Api, ApiError, Size};

/// The maximum number of protocols per member. Real clients send only a few, and every join compares all of them.
pub(crate) const MAX_PROTOCOLS: usize = 1000;

/// The maximum number of times that one response describes the same group. Kafka has no such limit.
const MAX_DESCRIPTIONS_PER_GROUP: usize = 2;

/// The group states and types that ListGroups can filter by.
const GROUP_FILTERS: &[&str] = &[
    "Empty",
    "PreparingRebalance",
    "CompletingRebalance",
    "Stable",
    "Dead",
    "NotReady",
    "Assigning",
    "Reconciling",
    "classic",
    "consumer",
    "share",
    "streams",
];

small_apis! {
    ConsumerGroupHeartbeatRequest with error_message,
    HeartbeatRequest,
    ShareGroupHeartbeatRequest with error_message,
    StreamsGroupHeartbeatRequest with error_message,
    StreamsGroupTopologyDescriptionUpdateRequest with error_message,
}

impl Api for JoinGroupRequest {
    const SIZE: Size<Self> = Size::Small;

    fn error_response(&self, version: i16, error: &ApiError) -> Self::Response {
        join_error_response(version, &self.member_id, error.code)
    }

    fn normalize(&mut self) {
        // Keep one entry more than `MAX_PROTOCOLS`, so that an oversized request is still rejected.
        self.protocols.truncate(MAX_PROTOCOLS + 1);
    }
}

/// Builds a JoinGroup error response. `member_id` is empty if the client has no valid member id.
pub(crate) fn join_error_response(version: i16, member_id: &str, code: ErrorCode) -> JoinGroupResponse {
    JoinGroupResponse {
        error_code: code.code(),
        generation_id: -1,
        // The field is nullable from version 7.
        protocol_name: if version >= 7 { None } else { Some(String::new()) },
        member_id: member_id.to_string(),
        ..Default::default()
    }
}

impl Api for SyncGroupRequest {
    const SIZE: Size<Self> = Size::Small;

    fn error_response(&self, _version: i16, error: &ApiError) -> Self::Response {
        sync_error_response(error.code)
    }
}

pub(crate) fn sync_error_response(code: ErrorCode) -> SyncGroupResponse {
    SyncGroupResponse { error_code: code.code(), ..Default::default() }
}

impl Api for LeaveGroupRequest {
    const SIZE: Size<Self> = Size::Splittable {
        cost: |request| request.members.len(),
        split: |request, _| {
            Plan::serve(by_item(request, |it| &mut it.members, |_| 1), |whole, part, _| {
                // A group-level error in any part applies to the whole request.
                if whole.error_code == 0 {
                    whole.error_code = part.error_code;
                }
                whole.members.extend(part.members);
            })
        },
    };

    /// An unknown group causes `UNKNOWN_MEMBER_ID`. From version 3, that error is set on each member, not at the top
    /// level.
    fn error_response(&self, version: i16, error: &ApiError) -> Self::Response {
        let error_code = error.code.code();
        if version < 3 || error.code != ErrorCode::UnknownMemberId {
            return Self::Response { error_code, ..Default::default() };
        }

        let members = self.members.iter().map(|member| MemberResponse {
            member_id: member.member_id.clone(),
            group_instance_id: member.group_instance_id.clone(),
            error_code,
            ..Default::default()
        });
        Self::Response { members: members.collect(), ..Default::default() }
    }
}

impl Api for DescribeGroupsRequest {
    const SIZE: Size<Self> = Size::Splittable {
        cost: |request| request.groups.len(),
        split: |request, _| {
            Plan::serve(by_item(request, |it| &mut it.groups, |_| 1), |whole, part, _| whole.groups.extend(part.groups))
        },
    };

    fn error_response(&self, _version: i16, error: &ApiError) -> Self::Response {
        let groups = self.groups.iter().map(|id| describe_groups_response::DescribedGroup {
            group_id: id.clone(),
            error_code: error.code.code(),
            ..Default::default()
        });
        Self::Response { groups: groups.collect(), ..Default::default() }
    }

    fn normalize(&mut self) {
        limit_occurrences(MAX_DESCRIPTIONS_PER_GROUP, &mut self.groups);
    }
}

/// Declares the APIs that describe the groups of one modern type.
macro_rules! describe_apis {
    ($($request:ident -> $response:ident,)*) => {
        $(impl Api for ottla_protocol::messages::$request {
            const SIZE: Size<Self> = Size::Splittable {
                cost: |request| request.group_ids.len(),
                split: |request, _| {
                    let parts = by_item(request, |it| &mut it.group_ids, |_| 1);
                    Plan::serve(parts, |whole, part, _| whole.groups.extend(part.groups))
                },
            };

            fn error_response(&self, _version: i16, error: &ApiError) -> Self::Response {
                let groups = self.group_ids.iter().map(|id| ottla_protocol::messages::$response::DescribedGroup {
                    group_id: id.clone(),
                    error_code: error.code.code(),
                    error_message: error.to_message(),
                    ..Default::default()
                });
                Self::Response { groups: groups.collect(), ..Default::default() }
            }

            fn normalize(&mut self) {
                limit_occurrences(MAX_DESCRIPTIONS_PER_GROUP, &mut self.group_ids);
            }
        })*
    };
}

describe_apis! {
    ConsumerGroupDescribeRequest -> consumer_group_describe_response,
    ShareGroupDescribeRequest -> share_group_describe_response,
    StreamsGroupDescribeRequest -> streams_group_describe_response,
}

impl Api for ListGroupsRequest {
    const SIZE: Size<Self> = Size::Small;

    fn error_response(&self, _version: i16, error: &ApiError) -> Self::Response {
        Self::Response { error_code: error.code.code(), ..Default::default() }
    }

    fn normalize(&mut self) {
        keep_known(&mut self.states_filter);
        keep_known(&mut self.types_filter);
    }
}

/// Keeps each known state or type once. If none is known, keeps one unknown entry, because an empty filter would match
/// all groups.
fn keep_known(filter: &mut Vec<String>) {
    let is_known = |name: &String| GROUP_FILTERS.iter().any(|known| known.eq_ignore_ascii_case(name));
    if filter.iter().any(is_known) {
        filter.retain(is_known);
        filter.iter_mut().for_each(|name| name.make_ascii_lowercase());
        filter.order();
        filter.dedup();
    } else {
        filter.truncate(1);
    }
}

impl Api for DeleteGroupsRequest {
    const SIZE: Size<Self> = Size::Splittable {
        cost: |request| request.groups_names.len(),
        split: |request, _| {
            let parts = by_item(request, |it| &mut it.groups_names, |_| 1);
            Plan::serve(parts, |whole, part, _| whole.results.extend(part.results))
        },
    };

    fn error_response(&self, _version: i16, error: &ApiError) -> Self::Response {
        let results = self.groups_names.iter().map(|id| DeletableGroupResult {
            group_id: id.clone(),
            error_code: error.code.code(),
            ..Default::default()
        });
        Self::Response { results: results.collect(), ..Default::default() }
    }

    /// Removes duplicate group names. Kafka also returns each group only once.
    fn normalize(&mut self) {
        limit_occurrences(1, &mut self.groups_names);
    }
}
