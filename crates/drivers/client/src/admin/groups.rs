//! Lists, describes and deletes groups.

use bytes::Bytes;
use ottla_client_core::{Target, TopicPartition, decode_assignment};
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::NodeId;
use ottla_protocol::messages::{
    ConsumerGroupDescribeRequest, DeleteGroupsRequest, DescribeGroupsRequest, ListGroupsRequest,
    consumer_group_describe_response, describe_groups_response,
};

use super::Admin;
use super::operation::{Operation, Results, flatten};
use super::routing::Coordinator;
use crate::{Error, Result};

/// Bounds how long one request occupies the coordinator, and the size of its response.
const GROUPS_PER_REQUEST: usize = 100;
/// The protocol type of consumers. Other clients, such as Kafka Connect's workers, have their own assignment formats.
const CONSUMER_PROTOCOL_TYPE: &str = "consumer";

/// A group, as its coordinator lists it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GroupListing {
    /// The group id.
    pub id: String,
    /// The group type: `classic`, `consumer` (KIP-848), `share` or `streams`.
    pub group_type: String,
    /// The members' protocol type, such as `consumer` or `connect`. Empty if the group only stores offsets.
    pub protocol_type: String,
    /// The state, such as `Stable`; `None` before Kafka 2.6 (KIP-518).
    pub state: Option<String>,
}

/// A classic group or a consumer group, and its members.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct GroupDescription {
    /// The broker that coordinates the group.
    pub coordinator: NodeId,
    /// The state, such as `Stable` or `Empty`.
    pub state: String,
    /// The group epoch (KIP-848); `None` for a classic group.
    pub epoch: Option<i32>,
    /// The name of the assignor; empty if none is selected.
    pub assignor: String,
    /// The members, sorted by id.
    pub members: Vec<MemberDescription>,
}

/// A member of a group.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MemberDescription {
    /// The member id.
    pub id: String,
    /// The `group.instance.id` of a static member (KIP-345).
    pub instance_id: Option<String>,
    /// The member's `client.id`.
    pub client_id: String,
    /// The member's IP address.
    pub host: String,
    /// The assigned partitions, in sorted order. `None` if the assignment is not in the format that consumers use.
    pub assignment: Option<Vec<TopicPartition>>,
}

impl Admin {
    /// Lists the groups that each broker coordinates. A group whose `__consumer_offsets` partition is offline has no
    /// coordinator, so the result omits it.
    ///
    /// # Errors
    /// Fails if the brokers of the cluster cannot be determined.
    pub async fn list_groups(&self) -> Result<Results<NodeId, Vec<GroupListing>>> {
        let operation = self.operation("listing groups");
        let send = |target| async move {
            let response = operation.call(target, ListGroupsRequest::default()).await?;
            Error::check(response.error_code, None)?;
            let groups = response.groups.into_iter().map(|it| GroupListing {
                id: it.group_id,
                // A broker that reports no type has only classic groups.
                group_type: if it.group_type.is_empty() { "classic".into() } else { it.group_type.to_lowercase() },
                protocol_type: it.protocol_type,
                state: Some(it.group_state).filter(|state| !state.is_empty()),
            });
            Ok(groups.collect())
        };
        operation.on_all_brokers(send).await
    }

    /// Describes groups of either consumer protocol. A group fails with GROUP_ID_NOT_FOUND if it does not exist, or is
    /// a share group or a streams group.
    pub async fn describe_groups(&self, ids: impl IntoIterator<Item = String>) -> Results<String, GroupDescription> {
        let operation = self.operation("describing groups");
        let send = |target, ids: Vec<String>| async move {
            let mut groups = match operation.describe_consumer_groups(target, ids.clone()).await {
                Err(error) if error.code() == Some(ErrorCode::UnsupportedVersion) => Results::new(),
                groups => groups?,
            };
            let is_classic = |error: &Error| {
                matches!(error.code(), Some(ErrorCode::GroupIdNotFound | ErrorCode::UnsupportedVersion))
            };
            let mut classic = ids;
            classic.retain(|id| groups.get(id).is_none_or(|group| group.as_ref().is_err_and(is_classic)));
            if !classic.is_empty() {
                groups.extend(operation.describe_classic_groups(target, classic).await?);
            }
            Ok(groups)
        };
        operation.on_coordinators(Coordinator::Group, ids, GROUPS_PER_REQUEST, send).await
    }

    /// Deletes groups with their committed offsets. A group fails with NON_EMPTY_GROUP if it has members, and with
    /// GROUP_ID_NOT_FOUND if it does not exist.
    pub async fn delete_groups(&self, ids: impl IntoIterator<Item = String>) -> Results<String, ()> {
        let operation = self.operation("deleting groups");
        let send = |target, groups_names| async move {
            let response = operation.call(target, DeleteGroupsRequest { groups_names, ..Default::default() }).await?;
            let results = response.results.into_iter();
            Ok(results.map(|it| (it.group_id, Error::check(it.error_code, it.error_message.as_deref()))).collect())
        };
        operation.on_coordinators(Coordinator::Group, ids, GROUPS_PER_REQUEST, send).await
    }
}

impl Operation<'_> {
    async fn describe_consumer_groups(
        self,
        target: Target,
        group_ids: Vec<String>,
    ) -> Result<Results<String, GroupDescription>> {
        let response = self.call(target, ConsumerGroupDescribeRequest { group_ids, ..Default::default() }).await?;
        let groups = response.groups.into_iter().map(|it| {
            let group = GroupDescription {
                state: it.group_state,
                epoch: Some(it.group_epoch),
                assignor: it.assignor_name,
                members: it.members.into_iter().map(consumer_member).collect(),
                ..Default::default()
            };
            (it.group_id, Error::check(it.error_code, it.error_message.as_deref()).and_then(|()| finish(group, target)))
        });
        Ok(groups.collect())
    }

    async fn describe_classic_groups(
        self,
        target: Target,
        groups: Vec<String>,
    ) -> Result<Results<String, GroupDescription>> {
        let response = self.call(target, DescribeGroupsRequest { groups, ..Default::default() }).await?;
        let groups = response.groups.into_iter().map(|it| {
            let members = it.members.into_iter().map(|member| classic_member(member, &it.protocol_type)).collect();
            let group =
                GroupDescription { state: it.group_state, assignor: it.protocol_data, members, ..Default::default() };
            (it.group_id, Error::check(it.error_code, it.error_message.as_deref()).and_then(|()| finish(group, target)))
        });
        Ok(groups.collect())
    }
}

/// Normalizes a group description from any version of DescribeGroups or ConsumerGroupDescribe.
fn finish(mut group: GroupDescription, coordinator: Target) -> Result<GroupDescription> {
    // Before KIP-1043, a group that does not exist is described as dead.
    if group.state == "Dead" {
        return Err(ErrorCode::GroupIdNotFound.into());
    }
    if let Target::Broker(node) = coordinator {
        group.coordinator = node;
    }
    group.members.sort_unstable_by(|a, b| a.id.cmp(&b.id));
    for member in &mut group.members {
        // Strip the leading slash. Coordinators return a host as Java prints it: `/127.0.0.1`.
        member.host = member.host.trim_start_matches('/').to_owned();
        member.assignment.iter_mut().for_each(|partitions| partitions.sort_unstable());
    }
    Ok(group)
}

fn consumer_member(member: consumer_group_describe_response::Member) -> MemberDescription {
    let topics = member.assignment.topic_partitions.into_iter().map(|it| (it.topic_name, it.partitions));
    let partitions: Vec<_> = flatten(topics, |index| (index, ()));
    MemberDescription {
        id: member.member_id,
        instance_id: member.instance_id,
        client_id: member.client_id,
        host: member.client_host,
        assignment: Some(partitions.into_iter().map(|(partition, ())| partition).collect()),
    }
}

fn classic_member(member: describe_groups_response::DescribedGroupMember, protocol_type: &str) -> MemberDescription {
    let decode = |bytes: Bytes| decode_assignment(bytes).ok().map(Vec::from_iter);
    MemberDescription {
        id: member.member_id,
        instance_id: member.group_instance_id,
        client_id: member.client_id,
        host: member.client_host,
        assignment: (protocol_type == CONSUMER_PROTOCOL_TYPE).then_some(member.member_assignment).and_then(decode),
    }
}
