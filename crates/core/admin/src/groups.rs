//! Lists, describes and deletes groups, and removes their members.

use futures_util::future::BoxFuture;
use ottla_client_core::CoordinatorType;
use ottla_client_core::{GroupDescription, GroupListing, GroupType, Target};
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::NodeId;
use ottla_protocol::messages::leave_group_request::MemberIdentity;
use ottla_protocol::messages::{
    DeleteGroupsRequest, LeaveGroupRequest, ListGroupsRequest, ShareGroupHeartbeatRequest, StreamsGroupHeartbeatRequest,
};

use crate::admin::Admin;
use crate::error::{Error, Result};
use crate::operation::{ITEMS_PER_REQUEST, Operation, Results};

/// Bounds how long one request occupies the coordinator, and the size of its response.
const GROUPS_PER_REQUEST: usize = 100;
/// The member epoch of a heartbeat that leaves the group (KIP-848).
const LEAVE_EPOCH: i32 = -1;

impl Admin {
    /// Lists the groups that each broker coordinates. A group whose `__consumer_offsets` partition is offline has no
    /// coordinator, so the result omits it.
    ///
    /// # Errors
    /// Fails if the brokers of the cluster cannot be determined.
    pub fn list_groups(&self) -> BoxFuture<'_, Result<Results<NodeId, Vec<GroupListing>>>> {
        Box::pin(async move {
            let operation = self.operation("listing groups");
            let send = |target| async move {
                let response = operation.call(target, ListGroupsRequest::default()).await?;
                Error::check(response.error_code, None)?;
                Ok(response.groups.into_iter().map(GroupListing::from).collect())
            };
            operation.on_all_brokers(send).await
        })
    }

    /// Returns the broker that coordinates each group, whether or not the group exists.
    pub async fn find_group_coordinators(&self, ids: impl IntoIterator<Item = String>) -> Results<String, NodeId> {
        self.operation("describing groups").find_group_coordinators(Vec::from_iter(ids)).await
    }

    /// Describes groups of any type. A group fails with GROUP_ID_NOT_FOUND if it does not exist.
    pub async fn describe_groups(&self, ids: impl IntoIterator<Item = String>) -> Results<String, GroupDescription> {
        self.operation("describing groups").describe_groups(Vec::from_iter(ids)).await
    }

    /// Deletes groups with their committed offsets. A group fails with NON_EMPTY_GROUP if it has members, and with
    /// GROUP_ID_NOT_FOUND if it does not exist.
    pub async fn delete_groups(&self, ids: impl IntoIterator<Item = String>) -> Results<String, ()> {
        self.operation("deleting groups").delete_groups(Vec::from_iter(ids)).await
    }

    /// Removes a member from the described group `id`. A running member then loses its partitions, and joins again.
    ///
    /// # Errors
    /// Fails with UNKNOWN_MEMBER_ID if the member has left, and with NOT_COORDINATOR if the group has moved.
    pub async fn remove_group_member(&self, id: &str, group: &GroupDescription, member_id: &str) -> Result<()> {
        let group_id = id.to_owned();
        let member_id = member_id.to_owned();

        let member_epoch = LEAVE_EPOCH;
        let request = match group.group_type {
            // Unlike a heartbeat, this also removes the classic members of a consumer group.
            GroupType::Classic | GroupType::Consumer => {
                let members = vec![MemberIdentity { member_id, ..Default::default() }];
                LeaveGroupRequest { group_id, members, ..Default::default() }.into()
            }
            GroupType::Share => {
                ShareGroupHeartbeatRequest { group_id, member_id, member_epoch, ..Default::default() }.into()
            }
            GroupType::Streams => {
                StreamsGroupHeartbeatRequest { group_id, member_id, member_epoch, ..Default::default() }.into()
            }
        };
        self.call_checked(Target::Broker(group.coordinator), request).await
    }
}

impl<'a> Operation<'a> {
    fn find_group_coordinators(self, ids: Vec<String>) -> BoxFuture<'a, Results<String, NodeId>> {
        Box::pin(async move {
            let found = |target, ids: Vec<String>| async move {
                Ok(ids.into_iter().map(|id| (id, Ok(coordinator(target)))).collect())
            };
            self.on_coordinators(CoordinatorType::Group, ids, ITEMS_PER_REQUEST, found).await
        })
    }

    fn describe_groups(self, ids: Vec<String>) -> BoxFuture<'a, Results<String, GroupDescription>> {
        Box::pin(async move {
            let send = |target, mut pending: Vec<String>| async move {
                let mut groups = Results::new();
                for group_type in GroupType::ALL {
                    let request = group_type.describe(pending.clone());
                    let described = match self.call_body(target, request).await {
                        Err(error) if error.code() == Some(ErrorCode::UnsupportedVersion) => continue,
                        response => GroupDescription::read(response?, coordinator(target)),
                    };

                    let found = described
                        .into_iter()
                        .filter(|(_, it)| !it.as_ref().is_err_and(|(code, _)| GroupType::may_differ_after(*code)));
                    groups.extend(
                        found.map(|(id, it)| (id, it.map_err(|(code, message)| Error::Broker { code, message }))),
                    );
                    pending.retain(|id| !groups.contains_key(id));

                    if pending.is_empty() {
                        break;
                    }
                }

                groups.extend(pending.into_iter().map(|id| (id, Err(ErrorCode::GroupIdNotFound.into()))));
                Ok(groups)
            };
            self.on_coordinators(CoordinatorType::Group, ids, GROUPS_PER_REQUEST, send).await
        })
    }

    fn delete_groups(self, ids: Vec<String>) -> BoxFuture<'a, Results<String, ()>> {
        Box::pin(async move {
            let send = |target, groups_names| async move {
                let response = self.call(target, DeleteGroupsRequest { groups_names, ..Default::default() }).await?;
                let results = response.results.into_iter();
                Ok(results.map(|it| (it.group_id, Error::check(it.error_code, it.error_message.as_deref()))).collect())
            };
            self.on_coordinators(CoordinatorType::Group, ids, GROUPS_PER_REQUEST, send).await
        })
    }
}

fn coordinator(target: Target) -> NodeId {
    let Target::Broker(node) = target else { unreachable!("a coordinator lookup returns a specific broker") };
    node
}
