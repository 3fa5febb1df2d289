//! The groups of a cluster.

use futures_util::future::{join, try_join};
use ottla_client::admin::{GroupDescription, GroupType, Results};
use ottla_client::{Admin, ErrorCode, Result, Target, TopicPartition};
use ottla_collections::Order as _;
use ottla_health::own::OwnGroup;
pub use ottla_lag::Offsets;
use ottla_protocol::messages::OffsetDeleteRequest;
use ottla_protocol::messages::offset_delete_request::{OffsetDeleteRequestPartition, OffsetDeleteRequestTopic};
use serde::Serialize;

use crate::failure::{Error, Failure, Rejection};
use crate::responsive::unless_offline;
use crate::text::{abbreviate, plural};
use crate::{Listing, accepting, by_topic};

pub(crate) const OFFSETS_TOPIC: &str = "__consumer_offsets";

/// A group, as its coordinator lists it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct GroupSummary {
    /// The group id.
    pub group: String,
    /// The group type: `classic`, `consumer`, `share` or `streams`.
    pub group_type: String,
    /// What the members are, such as `consumer` or `connect`. Empty if the group only stores offsets.
    pub protocol_type: String,
    /// The state, such as `Stable`, if the broker reports it.
    pub state: Option<String>,
    /// The broker that coordinates the group.
    pub coordinator: i32,
    /// What the group is for, if it is one of Ottla's own.
    pub ottla_purpose: Option<String>,
}

impl GroupSummary {
    /// Returns whether the group's lag can be measured. The group type must be known, and any members must consume
    /// records.
    #[must_use]
    pub fn has_consumer_lag(&self) -> bool {
        GroupType::ALL.iter().any(|it| it.name() == self.group_type)
            && matches!(&*self.protocol_type, "consumer" | "share" | "streams" | "")
    }
}

/// Lists the groups, sorted by id.
///
/// # Errors
/// Fails if no broker lists its groups.
pub async fn list(admin: &Admin) -> Result<Listing<GroupSummary>> {
    let (lists, metadata) = try_join(admin.list_groups(), admin.metadata()).await?;
    let Listing { items, warnings } = Listing::from_coordinators(lists, &metadata, OFFSETS_TOPIC)?;
    let items = items.into_iter().map(|(coordinator, listing)| GroupSummary {
        ottla_purpose: OwnGroup::of(&listing.id).map(OwnGroup::purpose),
        group: listing.id,
        group_type: listing.group_type,
        protocol_type: listing.protocol_type,
        state: listing.state,
        coordinator: coordinator.get(),
    });

    let mut items: Vec<_> = items.collect();
    items.order_by(|a, b| a.group.cmp(&b.group));

    // Remove duplicates: a group's former coordinator may still list it.
    items.dedup_by(|a, b| a.group == b.group);
    Ok(Listing { items, warnings })
}

/// Describes a group.
///
/// # Errors
/// Fails if the group is unknown, or if its coordinator does not respond or is [offline](unless_offline).
pub async fn describe(admin: &Admin, id: &str) -> Result<GroupDescription, Error> {
    Ok(describe_each(admin, [id.to_owned()]).await?.remove(id).transpose()?.unwrap_or_default())
}

/// Like [`describe`], with a result for each group.
///
/// # Errors
/// Fails if a coordinator is [offline](unless_offline).
pub async fn describe_each(
    admin: &Admin,
    ids: impl IntoIterator<Item = String>,
) -> Result<Results<String, GroupDescription>, Error> {
    unless_offline(admin, |it| &*it.topic == OFFSETS_TOPIC, admin.describe_groups(ids)).await
}

/// Reads the offsets of a group.
///
/// # Errors
/// Fails if the coordinator does not return them.
pub async fn offsets(admin: &Admin, id: &str, group_type: GroupType) -> Result<Offsets> {
    Ok(offsets_of_each(admin, vec![(id.to_owned(), group_type)]).await.remove(id).transpose()?.unwrap_or_default())
}

/// Like [`offsets`], with a result for each group.
pub async fn offsets_of_each(admin: &Admin, groups: Vec<(String, GroupType)>) -> Results<String, Offsets> {
    let ids = |is_share: bool| {
        Vec::from_iter(groups.iter().filter(|(_, it)| (*it == GroupType::Share) == is_share).map(|(id, _)| id.clone()))
    };
    let (committed, share) =
        join(admin.list_group_offsets(ids(false)), admin.list_share_group_offsets(ids(true))).await;
    let committed =
        committed.into_iter().map(|(id, it)| (id, it.map(|committed| Offsets { committed, ..Offsets::default() })));
    committed
        .chain(share.into_iter().map(|(id, it)| (id, it.map(|share| Offsets { share, ..Offsets::default() }))))
        .collect()
}

/// Checks that a group can be deleted, or its offsets moved.
///
/// # Errors
/// Fails if the group has members.
pub fn require_empty(id: &str, group: &GroupDescription) -> Result<(), Error> {
    if group.members.is_empty() {
        return Ok(());
    }

    let members: Vec<_> = group.members.iter().map(|it| format!("{} ({})", it.client_id, it.host)).collect();
    let rejection = Rejection::new(Failure::Conflict, format!("group \"{id}\" is active"))
        .why(format!("it has {}: {}", plural(members.len(), "member"), abbreviate(&members)))
        .hint("stop its consumers; a member that was killed leaves when its session expires");
    Err(rejection.code(ErrorCode::NonEmptyGroup).into())
}

/// Deletes groups that the caller has just described. A missing group counts as deleted, because the client has
/// probably retried a deletion whose response was lost.
pub(crate) async fn delete(admin: &Admin, ids: Vec<String>) -> Results<String, ()> {
    accepting(ErrorCode::GroupIdNotFound, admin.delete_groups(ids).await)
}

/// Deletes a group's offsets in these partitions (KIP-496). A share group loses its state in their whole topics.
///
/// # Errors
/// Fails if a member subscribes to one of the topics, or if a share group has members.
pub(crate) async fn delete_offsets(
    admin: &Admin,
    id: &str,
    group: &GroupDescription,
    partitions: Vec<TopicPartition>,
) -> Result<()> {
    let topics = by_topic(partitions);
    if group.group_type == GroupType::Share {
        let names = Vec::from_iter(topics.keys().map(ToString::to_string));
        return admin.delete_share_group_offsets(id, names).await.into_values().collect();
    }

    let partition = |partition_index| OffsetDeleteRequestPartition { partition_index, ..Default::default() };
    let topics = topics.into_iter().map(|(name, indexes)| OffsetDeleteRequestTopic {
        name: name.to_string(),
        partitions: indexes.into_iter().map(partition).collect(),
        ..Default::default()
    });
    let request = OffsetDeleteRequest { group_id: id.to_owned(), topics: topics.collect(), ..Default::default() };
    admin.call_checked(Target::Broker(group.coordinator), request.into()).await
}
