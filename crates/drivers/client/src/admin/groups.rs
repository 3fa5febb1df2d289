//! Lists, describes and deletes groups.

use ottla_client_core::{GroupDescription, GroupListing, GroupType, Target};
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::NodeId;
use ottla_protocol::messages::{DeleteGroupsRequest, ListGroupsRequest};

use super::Admin;
use super::operation::{ITEMS_PER_REQUEST, Results};
use super::routing::Coordinator;
use crate::{Error, Result};

/// Bounds how long one request occupies the coordinator, and the size of its response.
const GROUPS_PER_REQUEST: usize = 100;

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
            Ok(response.groups.into_iter().map(GroupListing::from).collect())
        };
        operation.on_all_brokers(send).await
    }

    /// Returns the broker that coordinates each group, whether or not the group exists.
    pub async fn find_group_coordinators(&self, ids: impl IntoIterator<Item = String>) -> Results<String, NodeId> {
        let found = |target, ids: Vec<String>| async move {
            Ok(ids.into_iter().map(|id| (id, Ok(coordinator(target)))).collect())
        };
        self.operation("describing groups").on_coordinators(Coordinator::Group, ids, ITEMS_PER_REQUEST, found).await
    }

    /// Describes groups of any type. A group fails with GROUP_ID_NOT_FOUND if it does not exist.
    pub async fn describe_groups(&self, ids: impl IntoIterator<Item = String>) -> Results<String, GroupDescription> {
        let operation = self.operation("describing groups");
        let send = |target, mut pending: Vec<String>| async move {
            let mut groups = Results::new();
            for group_type in GroupType::ALL {
                let request = group_type.describe(pending.clone());
                let described = match operation.call_body(target, request).await {
                    Err(error) if error.code() == Some(ErrorCode::UnsupportedVersion) => continue,
                    response => GroupDescription::read(response?, coordinator(target)),
                };
                let found = described
                    .into_iter()
                    .filter(|(_, it)| !it.as_ref().is_err_and(|(code, _)| GroupType::may_differ_after(*code)));
                groups
                    .extend(found.map(|(id, it)| (id, it.map_err(|(code, message)| Error::Broker { code, message }))));
                pending.retain(|id| !groups.contains_key(id));
                if pending.is_empty() {
                    break;
                }
            }
            groups.extend(pending.into_iter().map(|id| (id, Err(ErrorCode::GroupIdNotFound.into()))));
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

fn coordinator(target: Target) -> NodeId {
    let Target::Broker(node) = target else { unreachable!("a coordinator lookup returns a specific broker") };
    node
}
