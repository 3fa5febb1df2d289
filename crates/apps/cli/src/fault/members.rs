//! The actions on groups. They send the requests that a member would.

use std::time::Duration;

use ottla_client::admin::{GroupDescription, GroupType};
use ottla_client::{Admin, ErrorCode, Target};
use ottla_protocol::messages::join_group_request::JoinGroupRequestProtocol;
use ottla_protocol::messages::leave_group_request::MemberIdentity;
use ottla_protocol::messages::offset_delete_request::{OffsetDeleteRequestPartition, OffsetDeleteRequestTopic};
use ottla_protocol::messages::{
    ConsumerGroupHeartbeatRequest, DescribeGroupsRequest, JoinGroupRequest, LeaveGroupRequest, OffsetDeleteRequest,
    RequestBody, ShareGroupHeartbeatRequest, StreamsGroupHeartbeatRequest,
};

use super::partitions::POLL_INTERVAL;
use crate::error::{Error, Result};

const STABLE: &str = "Stable";
/// The session and rebalance timeout of the member that causes a rebalance.
const TIMEOUT_MS: i32 = 30_000;
/// The member epoch of a heartbeat that leaves the group (KIP-848).
const LEAVE_EPOCH: i32 = -1;

/// Removes the members that have `client_id`, or all. Returns their ids.
pub(super) async fn evict(admin: &Admin, id: &str, client_id: Option<&str>) -> Result<Vec<String>> {
    let group = describe(admin, id).await?;
    let selected = group.members.iter().filter(|it| client_id.is_none_or(|client_id| client_id == it.client_id));
    let members = Vec::from_iter(selected.map(|it| it.id.clone()));
    if members.is_empty() {
        let suffix = client_id.map(|it| format!(" with the client id {it}")).unwrap_or_default();
        return Err(Error::usage(format!("the group {id} has no member{suffix}")));
    }
    for member in &members {
        leave(admin, id, &group, member).await?;
    }
    Ok(members)
}

/// Adds a member until the others have to give up partitions, and then removes it. Does not wait until they have done
/// so, because a test may poll them only afterwards. `joiner` has connections of its own, which a JoinGroup blocks.
pub(super) async fn rebalance(admin: &Admin, joiner: &Admin, id: &str) -> Result<()> {
    let group = describe(admin, id).await?;
    if group.state != STABLE {
        return Err(Error::usage(format!("the group {id} is {}; wait until its members have partitions", group.state)));
    }
    match group.group_type {
        GroupType::Classic => rebalance_classic(admin, joiner, id, &group).await,
        GroupType::Consumer => rebalance_consumer(admin, id, &group).await,
        GroupType::Share | GroupType::Streams => Err(Error::usage("this needs a consumer group; use evict_member")),
    }
}

async fn rebalance_classic(admin: &Admin, joiner: &Admin, id: &str, group: &GroupDescription) -> Result<()> {
    let coordinator = Target::Broker(group.coordinator);
    // Only a member with the group's own protocol may join, so copy one.
    let request = DescribeGroupsRequest { groups: vec![id.to_owned()], ..Default::default() };
    let described = admin.call(coordinator, request).await?.groups.pop().unwrap_or_default();
    let metadata = described.members.first().map(|it| it.member_metadata.clone()).unwrap_or_default();
    let mut join = JoinGroupRequest {
        group_id: id.to_owned(),
        session_timeout_ms: TIMEOUT_MS,
        rebalance_timeout_ms: TIMEOUT_MS,
        protocol_type: described.protocol_type,
        protocols: vec![JoinGroupRequestProtocol { name: described.protocol_data, metadata, ..Default::default() }],
        ..Default::default()
    };
    let first = joiner.call(coordinator, join.clone()).await?;
    if first.error_code != ErrorCode::MemberIdRequired.code() {
        ottla_client::Error::check(first.error_code, None)?;
    }
    join.member_id.clone_from(&first.member_id);
    tokio::select! {
        joined = joiner.call(coordinator, join) => ottla_client::Error::check(joined?.error_code, None)?,
        listed = wait_for_member(admin, id, &first.member_id) => listed?,
    }
    leave(admin, id, group, &first.member_id).await
}

async fn rebalance_consumer(admin: &Admin, id: &str, group: &GroupDescription) -> Result<()> {
    if !group.members.iter().any(|it| it.assignment.as_ref().is_some_and(|partitions| partitions.len() > 1)) {
        return Err(Error::usage(format!(
            "no member of {id} has a partition to spare for a new one; use evict_member"
        )));
    }
    let member_id = format!("ottla-faults-{}", ottla_operations::now_ms());
    let assigned = group.members.iter().flat_map(|it| it.assignment.iter().flatten()).cloned();
    let join = ConsumerGroupHeartbeatRequest {
        group_id: id.to_owned(),
        member_id: member_id.clone(),
        rebalance_timeout_ms: TIMEOUT_MS,
        subscribed_topic_names: Some(ottla_operations::by_topic(assigned).keys().map(ToString::to_string).collect()),
        topic_partitions: Some(Vec::new()),
        ..Default::default()
    };
    let joined = admin.call(Target::Broker(group.coordinator), join).await?;
    ottla_client::Error::check(joined.error_code, joined.error_message.as_deref())?;
    let admin = admin.clone();
    let id = id.to_owned();
    let group = group.clone();
    tokio::spawn(async move {
        let group_id = id.clone();
        let member_epoch = joined.member_epoch;
        let heartbeat = ConsumerGroupHeartbeatRequest {
            group_id,
            member_id: member_id.clone(),
            member_epoch,
            ..Default::default()
        };
        let assignment = wait_for_partitions(&admin, Target::Broker(group.coordinator), heartbeat);
        drop(tokio::time::timeout(Duration::from_millis(TIMEOUT_MS.unsigned_abs().into()), assignment).await);
        // If this fails, the member's session expires.
        drop(leave(&admin, &id, &group, &member_id).await);
    });
    Ok(())
}

/// Sends heartbeats until the member has a partition, or a request fails.
async fn wait_for_partitions(admin: &Admin, coordinator: Target, mut heartbeat: ConsumerGroupHeartbeatRequest) {
    while let Ok(response) = admin.call(coordinator, heartbeat.clone()).await
        && response.error_code == 0
        && response.assignment.is_none_or(|it| it.topic_partitions.is_empty())
    {
        heartbeat.member_epoch = response.member_epoch;
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

pub(super) async fn expire_offsets(admin: &Admin, id: &str, topic: Option<&str>) -> Result<String> {
    let coordinator = Target::Broker(describe(admin, id).await?.coordinator);
    let offsets = admin.list_group_offsets([id.to_owned()]).await.into_values().next().transpose()?.unwrap_or_default();
    let selected = Vec::from_iter(offsets.into_keys().filter(|it| topic.is_none_or(|topic| topic == &*it.topic)));
    if selected.is_empty() {
        return Err(Error::usage(format!("the group {id} has no such offsets")));
    }
    let message =
        format!("Deleted the offsets of {}.", Vec::from_iter(selected.iter().map(ToString::to_string)).join(", "));
    let partition = |partition_index| OffsetDeleteRequestPartition { partition_index, ..Default::default() };
    let topics = ottla_operations::by_topic(selected).into_iter().map(|(name, indexes)| OffsetDeleteRequestTopic {
        name: name.to_string(),
        partitions: indexes.into_iter().map(partition).collect(),
        ..Default::default()
    });
    let request = OffsetDeleteRequest { group_id: id.to_owned(), topics: topics.collect(), ..Default::default() };
    call(admin, coordinator, request.into()).await.map(|()| message)
}

async fn leave(admin: &Admin, id: &str, group: &GroupDescription, member_id: &str) -> Result<()> {
    let group_id = id.to_owned();
    let member_id = member_id.to_owned();
    let member_epoch = LEAVE_EPOCH;
    let request = match group.group_type {
        GroupType::Classic => {
            let members = vec![MemberIdentity { member_id, ..Default::default() }];
            LeaveGroupRequest { group_id, members, ..Default::default() }.into()
        }
        GroupType::Consumer => {
            ConsumerGroupHeartbeatRequest { group_id, member_id, member_epoch, ..Default::default() }.into()
        }
        GroupType::Share => {
            ShareGroupHeartbeatRequest { group_id, member_id, member_epoch, ..Default::default() }.into()
        }
        GroupType::Streams => {
            StreamsGroupHeartbeatRequest { group_id, member_id, member_epoch, ..Default::default() }.into()
        }
    };
    call(admin, Target::Broker(group.coordinator), request).await
}

/// Fails with the first error in the response.
async fn call(admin: &Admin, target: Target, request: RequestBody) -> Result<()> {
    let mut first = 0;
    admin.call_body(target, request).await?.for_each_error(|code| first = if first == 0 { code } else { first });
    Ok(ottla_client::Error::check(first, None)?)
}

async fn wait_for_member(admin: &Admin, id: &str, member_id: &str) -> Result<()> {
    while !describe(admin, id).await?.members.iter().any(|it| it.id == member_id) {
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    Ok(())
}

async fn describe(admin: &Admin, id: &str) -> Result<GroupDescription> {
    let described = admin.describe_groups([id.to_owned()]).await.remove(id).expect("every id has a result");
    described.map_err(|error| Error::from(error).context(format!("cannot describe the group {id}")))
}
