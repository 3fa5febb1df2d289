//! Consumer groups: lag and its causes, members, rebalances and offset resets.

mod delete;
mod monitor;
mod reset;
mod timeline;
mod view;

use futures_util::future::join;
use ottla_client::access::acl::{Operation, ResourceType};
use ottla_operations::Listing;
use ottla_operations::lag::{GroupLag, History, LagSample, explain};
use ottla_operations::responsive::missing_brokers;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub(super) use self::monitor::GroupMonitor;
use self::timeline::Timeline;
use self::view::{GroupMember, GroupPartition, GroupRow, LagFinding};
use crate::api::{ApiError, Code, List, Result, Routes, User};

pub(super) fn routes(routes: &mut Routes) {
    routes.get("groups", "Lists the consumer groups with their lag", list);
    routes.get("group", "Describes a consumer group, and explains its lag", describe);
    routes.change::<reset::ResetOffsets>("groups/reset", "Moves the committed offsets of a group that has no members");
    routes.change::<delete::DeleteGroup>("groups/delete", "Deletes a group that has no members, and its offsets");
}

#[derive(Debug, Deserialize, JsonSchema)]
struct GroupsQuery {
    /// Lists only the groups that consume this topic, with their lag on it.
    topic: Option<String>,
}

#[derive(Debug, Deserialize, JsonSchema)]
struct GroupQuery {
    id: String,
}

/// A consumer group.
#[derive(Debug, Serialize, JsonSchema)]
struct Group {
    #[serde(flatten)]
    summary: GroupRow,
    /// The Unix time of the measurement.
    time_ms: i64,
    /// Why the group is behind, starting with the largest lag.
    findings: Vec<LagFinding>,
    partitions: Vec<GroupPartition>,
    members: Vec<GroupMember>,
    /// Up to an hour of samples, oldest first.
    history: Vec<LagSample>,
    timeline: Timeline,
    warnings: Vec<String>,
}

async fn list(user: User, query: GroupsQuery) -> Result<List<GroupRow>> {
    let (_, Listing { items, warnings }) = measure(user, None).await?;
    let rows = items.into_iter().filter_map(|mut lag| {
        let Some(topic) = &query.topic else { return Some(GroupRow::from(&lag)) };
        lag.partitions.retain(|it| *it.partition.topic == **topic);
        (!lag.partitions.is_empty()).then(|| GroupRow::from(&lag))
    });
    Ok(List { items: rows.collect(), warnings })
}

/// Measures the groups, or only one of them, and names the brokers that do not respond. Also returns the probed user.
async fn measure(user: User, only: Option<String>) -> Result<(User, Listing<GroupLag>)> {
    let (groups, user) = join(user.api.groups.measure(&user, only), user.clone().probed()).await;
    let mut groups = groups?;
    if let Some(brokers) = missing_brokers(user.admin()) {
        match groups.warnings.first_mut() {
            Some(warning) if !warning.contains(&brokers) => *warning = format!("{warning}: {brokers}"),
            Some(_) => {}
            None => groups.warnings.push(brokers),
        }
    }
    Ok((user, groups))
}

async fn describe(user: User, GroupQuery { id }: GroupQuery) -> Result<Group> {
    if !user.may(Operation::Describe, ResourceType::Group, &id) {
        return Err(
            ApiError::new(Code::Forbidden, "group authorization failed").needs(format!("DESCRIBE on group {id}"))
        );
    }
    let (user, Listing { mut items, mut warnings }) = measure(user, Some(id.clone())).await?;
    let lag = items.pop().ok_or_else(|| match warnings.first() {
        Some(warning) => ApiError::new(Code::Unavailable, format!("cannot find group {id}: {warning}")),
        None => ApiError::new(Code::NotFound, format!("consumer group {id} does not exist")),
    })?;
    let mut history = user.api.groups.history(&id).unwrap_or_else(|| {
        warnings.push(format!("the lag history is kept for only {} groups", History::GROUPS_MAX));
        Default::default()
    });
    if !history.topics().all(|topic| user.may(Operation::Describe, ResourceType::Topic, topic)) {
        history.samples.clear();
        warnings.push("the lag history is hidden, because it includes topics that you may not describe".to_owned());
    }
    let timeline = Timeline::read(&user, &lag, &history).await;
    Ok(Group {
        summary: GroupRow::from(&lag),
        time_ms: ottla_operations::now_ms(),
        findings: explain(&lag).findings.into_iter().map(LagFinding::from).collect(),
        timeline,
        partitions: lag.partitions.into_iter().map(GroupPartition::from).collect(),
        members: lag.group.members.iter().map(|it| GroupMember::from(&**it)).collect(),
        history: history.samples.into(),
        warnings,
    })
}
