//! The actions on groups. They send the requests that a member would.

use std::collections::BTreeMap;

use ottla_client::admin::{GroupDescription, GroupType};
use ottla_client::{Admin, Offset, TopicPartition};
use ottla_operations::changes::OffsetDeletion;
use ottla_operations::plan::Approved;

use crate::error::{Error, Result};

pub(super) const STABLE: &str = "Stable";

/// Removes the members that have `client_id`, or all. Returns their ids.
pub(super) async fn evict(admin: &Admin, id: &str, client_id: Option<&str>) -> Result<Vec<String>> {
    let group = describe(admin, id).await?;
    let selected =
        group.members.iter().filter(|member| client_id.is_none_or(|client_id| client_id == member.client_id));
    let members = Vec::from_iter(selected.map(|it| it.id.clone()));
    if members.is_empty() {
        let suffix = client_id.map(|it| format!(" with the client id {it}")).unwrap_or_default();
        return Err(Error::usage(format!("the group {id} has no member{suffix}")));
    }

    for member in &members {
        admin.remove_group_member(id, &group, member).await?;
    }

    Ok(members)
}

pub(super) async fn expire_offsets(admin: &Admin, id: &str, topic: Option<&str>) -> Result<String> {
    let group = describe(admin, id).await?;
    let offsets = offsets(admin, id, group.group_type).await?;
    let selected =
        Vec::from_iter(offsets.into_keys().filter(|partition| topic.is_none_or(|topic| topic == &*partition.topic)));
    if selected.is_empty() {
        return Err(Error::usage(format!("the group {id} has no such offsets")));
    }

    let message =
        format!("Deleted the offsets of {}.", Vec::from_iter(selected.iter().map(ToString::to_string)).join(", "));
    let offsets = selected.into_iter().map(|partition| (partition, None)).collect();
    Approved::without_review(OffsetDeletion { id: id.to_owned(), group, offsets }).apply(admin).await?;
    Ok(message)
}

/// Returns the committed offsets of a group, or the start offsets of a share group.
pub(super) async fn offsets(admin: &Admin, id: &str, kind: GroupType) -> Result<BTreeMap<TopicPartition, Offset>> {
    let ids = [id.to_owned()];
    if kind != GroupType::Share {
        return Ok(admin.list_group_offsets(ids).await.remove(id).transpose()?.unwrap_or_default());
    }

    let mut offsets = BTreeMap::new();
    for (partition, listed) in admin.list_share_group_offsets(ids).await.remove(id).transpose()?.unwrap_or_default() {
        offsets.extend(listed.map_err(ottla_client::Error::from)?.start_offset.map(|offset| (partition, offset)));
    }

    Ok(offsets)
}

pub(super) async fn describe(admin: &Admin, id: &str) -> Result<GroupDescription> {
    let described = admin.describe_groups([id.to_owned()]).await.remove(id).expect("every id has a result");
    described.map_err(|error| Error::from(error).context(format!("cannot describe the group {id}")))
}
