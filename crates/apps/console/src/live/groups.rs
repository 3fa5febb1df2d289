//! Converts the lag monitor's groups to the JSON types that the explorer page reads.

use std::sync::Arc;

use ottla_client::admin::MemberDescription;
use ottla_collections::{OrdMap, OrdSet};
use ottla_explorer::contract::{BlockingTransaction, Group, GroupOffset, Member, MemberState};
use ottla_lag::{GroupLag, PartitionLag, TransactionStatus};
use ottla_protocol::ids::{NodeId, Offset};

use super::metadata::ShownTopic;
use super::snapshot::ClusterSnapshot;

/// The maximum number of groups shown. The groups of requested topics come first, then the others in id order.
const MAX_GROUPS: usize = 100;
/// The maximum number of offsets and members shown across all groups.
const MAX_GROUP_ROWS: usize = 20_000;

/// Returns one entry per group and consumed topic, and the number of omitted groups.
pub(super) fn groups(snapshot: &ClusterSnapshot) -> (Vec<Group>, usize) {
    let all = snapshot.lag.as_ref().map_or(&[][..], |measurement| &measurement.groups);
    let mut shown = Vec::new();

    let mut omitted = all.len().saturating_sub(MAX_GROUPS);
    let mut rows_left = MAX_GROUP_ROWS;
    let requested: OrdSet<_> =
        snapshot.metadata.topics.iter().filter(|it| it.is_requested).map(|it| it.topic.id).collect();
    let mut candidates: Vec<_> = all.iter().collect();
    candidates.sort_by_cached_key(|lag| !lag.partitions.iter().any(|it| requested.contains(&it.topic_id)));

    for lag in candidates.into_iter().take(MAX_GROUPS) {
        let subscribed = lag.group.members.iter().flat_map(|member| &member.subscription);
        let consumed: OrdSet<_> = lag.partitions.iter().map(|it| &it.partition.topic).chain(subscribed).collect();
        let topics: Vec<_> =
            snapshot.metadata.topics.iter().filter(|shown| consumed.contains(&shown.topic.name)).collect();
        let rows: usize = topics.iter().map(|shown| shown.partitions().count() + lag.group.members.len()).sum();

        if (1..=rows_left).contains(&rows) {
            rows_left -= rows;
            shown.extend(topics.into_iter().map(|topic| group(lag, topic, snapshot)));
        } else {
            // The group has too many rows or no rows. A group without rows consumes either nothing or only omitted
            // topics, so it counts as omitted only if some topics were omitted.
            omitted += usize::from(rows > 0 || snapshot.metadata.omitted_topics > 0);
        }
    }

    let unmonitored = snapshot.lag.as_ref().map_or(0, |measurement| measurement.unmonitored());
    (shown, omitted.saturating_add(unmonitored.try_into().unwrap_or(usize::MAX)))
}

fn group(lag: &GroupLag, topic: &ShownTopic, snapshot: &ClusterSnapshot) -> Group {
    let group = &lag.group;
    let members: Vec<_> = group.members.iter().filter_map(|it| member(it, &group.state, &topic.topic.name)).collect();
    let of_topic = lag.partitions.iter().filter(|lag| lag.topic_id == topic.topic.id);
    let lags: OrdMap<_, _> = of_topic.map(|lag| (lag.partition.partition, lag)).collect();

    // The drawing has one owner per partition, so it shows only the first of the members that share one.
    let owners =
        OrdMap::from_iter(members.iter().rev().flat_map(|member| member.assigned.iter().map(|id| (*id, &member.id))));
    let offsets = topic.partitions().map(|(id, _)| GroupOffset {
        owner: owners.get(&id.get()).map(|owner| (*owner).clone()),
        ..offset(id.get(), lags.get(&id).copied())
    });

    let offsets = offsets.collect();
    let coordinator = snapshot.metadata.coordinator(&group.id);

    let assignor_key = if group.epoch.is_some() { "group.remote.assignor" } else { "partition.assignment.strategy" };
    let settings = [("group.protocol", group.group_type.name()), (assignor_key, &group.assignor)];
    let known = settings.into_iter().filter(|(_, value)| !value.is_empty());
    Group {
        id: group.id.clone(),
        topic: topic.topic.name.clone(),
        state: lag.state().to_owned(),
        generation: group.epoch.unwrap_or(-1),
        is_static: group.members.iter().any(|member| member.instance_id.is_some()),
        config: known.map(|(key, value)| (key.to_owned(), value.to_owned())).collect(),
        coordinator: coordinator.and_then(|(_, broker)| broker).map(NodeId::get),
        offsets_partition: coordinator.map_or(-1, |(partition, _)| partition.get()),
        lag: PartitionLag::total(lags.values().copied()).map(signed),
        idle: members.iter().filter(|member| member.state == MemberState::Idle).count(),
        members,
        offsets,
        ..Group::default()
    }
}

/// Returns `None` if the member consumes only other topics. During a classic rebalance, subscriptions are unknown and
/// every member is included.
fn member(member: &MemberDescription, group_state: &str, topic: &Arc<str>) -> Option<Member> {
    let of_topic = member.assignment.iter().flatten().filter(|partition| partition.topic == *topic);
    let assigned: Vec<_> = of_topic.map(|partition| partition.partition.get()).collect();

    let has_topics = !member.subscription.is_empty() || member.assignment.as_ref().is_some_and(|it| !it.is_empty());
    let state = match group_state {
        _ if !assigned.is_empty() => MemberState::Active,
        _ if has_topics && !member.subscription.contains(topic) => return None,
        "Stable" => MemberState::Idle,
        _ => MemberState::Joining,
    };

    let client_id = Some(member.client_id.as_str().into());
    Some(Member { id: member.id.as_str().into(), client_id, state, assigned, ..Member::default() })
}

fn offset(id: i32, lag: Option<&PartitionLag>) -> GroupOffset {
    let committed = lag.and_then(|lag| lag.committed).map(Offset::get);
    GroupOffset {
        id,
        committed,
        delivered_to: committed.unwrap_or(0),
        lag: lag.and_then(|lag| lag.records).map(signed),
        blocked_by: lag.and_then(|lag| lag.blocked_by.as_deref()).map(transaction).map(Box::new),
        ..GroupOffset::default()
    }
}

fn transaction(transaction: &ottla_lag::BlockingTransaction) -> BlockingTransaction {
    BlockingTransaction {
        producer_id: transaction.producer_id.get(),
        transactional_id: transaction.status.transactional_id().cloned(),
        is_hanging: transaction.status == TransactionStatus::Hanging,
    }
}

fn signed(records: u64) -> i64 {
    i64::try_from(records).unwrap_or(i64::MAX)
}
