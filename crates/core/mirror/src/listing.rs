//! Reads the groups of either cluster, and their positions.

use std::collections::BTreeMap;
use std::sync::Arc;

use ottla_admin::hidden::GroupKind;
use ottla_admin::{Commit, Coordinators};
use ottla_client_core::{GroupListing, TopicPartition};

use crate::client::{Client, only};
use crate::error::Result;

/// Returns whether a group has no members, as far as its listing tells. That has no state before Kafka 2.6.
pub(crate) fn is_idle(group: &GroupListing) -> bool {
    group.state.as_ref().is_none_or(|state| ["Empty", "Dead"].iter().any(|idle| state.eq_ignore_ascii_case(idle)))
}

/// Lists the groups that the client may describe. Fails unless every broker responds.
pub(crate) async fn list_groups(client: &Client<'_>) -> Result<(Vec<GroupListing>, Coordinators)> {
    let by_broker = client.side.own(client.admin.list_groups().await.and_then(ottla_admin::all))?;
    let listed = by_broker.iter().flat_map(|(broker, groups)| groups.iter().map(|group| (group.id.clone(), *broker)));
    let coordinators = Arc::new(listed.collect());
    Ok((by_broker.into_values().flatten().collect(), coordinators))
}

pub(crate) async fn has_members(client: &Client<'_>, group: &GroupListing) -> Result<bool> {
    if group.state.is_some() {
        return Ok(!is_idle(group));
    }

    let described = client.side.own(only(client.admin.describe_groups([group.id.clone()]).await))?;
    Ok(!described.members.is_empty())
}

pub(crate) fn kind_of(group: &GroupListing) -> GroupKind {
    if group.group_type.eq_ignore_ascii_case("share") { GroupKind::Share } else { GroupKind::Committing }
}

/// Returns the committed offsets of each group, or the start offsets of a share group.
pub(crate) async fn read_positions(
    client: &Client<'_>,
    groups: Vec<GroupListing>,
    require_stable: bool,
) -> Vec<(GroupListing, Result<BTreeMap<TopicPartition, Result<Commit>>>)> {
    let ids = |kind| Vec::from_iter(groups.iter().filter(|group| kind_of(group) == kind).map(|group| group.id.clone()));
    let mut positions = client.admin.list_commits(ids(GroupKind::Committing), require_stable).await;

    for (id, offsets) in client.admin.list_share_group_offsets(ids(GroupKind::Share)).await {
        let starts = offsets.map(|offsets| {
            let starts = offsets.into_iter().filter_map(|(partition, offset)| {
                let start = offset.map(|offset| offset.start_offset).transpose()?;
                Some((partition, start.map(Commit::from).map_err(ottla_admin::Error::from)))
            });
            starts.collect()
        });
        positions.insert(id, starts);
    }

    // Two brokers may list a group whose coordinator is moving.
    let listed = groups.into_iter().filter_map(|group| Some((positions.remove(&group.id)?, group)));
    let own_each = |commits: BTreeMap<_, _>| commits.into_iter().map(|(at, it)| (at, client.side.own(it))).collect();
    listed.map(|(commits, group)| (group, client.side.own(commits).map(own_each))).collect()
}
