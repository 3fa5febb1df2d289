//! Groups: lag and its causes, members, rebalances and offset resets.

mod delete;
mod monitor;
mod reset;
mod timeline;
mod view;

use futures_util::future::join;
use ottla_client::access::acl::{Operation, ResourceType};
use ottla_health::Problem;
use ottla_operations::lag::{GroupLag, History, LagSample, explain};
use ottla_operations::responsive::{late_brokers, missing_brokers};
use ottla_operations::{Listing, group_health, now_ms};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub(super) use self::monitor::GroupMonitor;
use self::timeline::RebalanceHistory;
use self::view::{GroupMember, GroupPartition, GroupRow, LagFinding};
use crate::api::{ApiError, Code, List, Result, Routes, User};

pub(super) fn routes(routes: &mut Routes) {
    routes.get("groups", "Lists the groups with their lag", list);
    routes.get("group", "Describes a group, and explains its lag", describe);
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

/// A classic, consumer, share or streams group.
#[derive(Debug, Serialize, JsonSchema)]
struct Group {
    #[serde(flatten)]
    summary: GroupRow,
    /// The Unix time of the measurement.
    time_ms: i64,
    /// Why the group is behind, starting with the largest lag.
    findings: Vec<LagFinding>,
    /// The problems of the group and of its clients, most urgent first.
    problems: Vec<Problem>,
    partitions: Vec<GroupPartition>,
    members: Vec<GroupMember>,
    /// Up to an hour of samples, oldest first.
    history: Vec<LagSample>,
    timeline: RebalanceHistory,
    warnings: Vec<String>,
}

async fn list(user: User, query: GroupsQuery) -> Result<List<GroupRow>> {
    let (_, _, Listing { items, warnings }) = measure(user, None).await?;
    let rows = items.into_iter().filter_map(|mut lag| {
        let Some(topic) = &query.topic else { return Some(GroupRow::from(&lag)) };
        lag.partitions.retain(|it| *it.partition.topic == **topic);
        (!lag.partitions.is_empty()).then(|| GroupRow::from(&lag))
    });
    Ok(List { items: rows.collect(), warnings })
}

/// Measures the groups, or only one of them, and names the brokers that do not respond. Also returns the probed user
/// and the Unix time of the measurement.
pub(super) async fn measure(user: User, only: Option<String>) -> Result<(User, i64, Listing<GroupLag>)> {
    let monitor = &user.api.groups;
    let probing = user.clone().probed();
    let (groups, user) = if monitor.has_periodic() {
        let user = probing.await;
        // A measurement sends many requests to every broker, so with a late broker it would take several seconds.
        if let Some(brokers) = late_brokers(user.admin())
            && let Some((time_ms, mut groups)) = monitor.periodic(&user, only.as_deref())
        {
            let age_s = (now_ms() - time_ms).max(0) / 1000;
            groups.warnings.insert(0, format!("the lag was measured {age_s} s ago, because {brokers}"));
            return Ok((user, time_ms, groups));
        }

        (monitor.measure(&user, only).await, user)
    } else {
        join(monitor.measure(&user, only), probing).await
    };

    let mut groups = groups?;
    if let Some(brokers) = missing_brokers(user.admin()) {
        match groups.warnings.iter_mut().find(|warning| *warning != monitor::TRUNCATED) {
            Some(warning) if !warning.contains(&brokers) => *warning = format!("{warning}: {brokers}"),
            Some(_) => {}
            None => groups.warnings.push(brokers),
        }
    }

    Ok((user, now_ms(), groups))
}

async fn describe(user: User, GroupQuery { id }: GroupQuery) -> Result<Group> {
    if !user.may(Operation::Describe, ResourceType::Group, &id) {
        return Err(
            ApiError::new(Code::Forbidden, "group authorization failed").needs(format!("DESCRIBE on group {id}"))
        );
    }
    let (user, time_ms, Listing { mut items, mut warnings }) = measure(user, Some(id.clone())).await?;
    let lag = items.pop().ok_or_else(|| match warnings.first() {
        Some(warning) => ApiError::new(Code::Unavailable, format!("cannot find group {id}: {warning}")),
        None => ApiError::new(Code::NotFound, format!("group {id} does not exist")),
    })?;
    let mut history = user.api.groups.history(&id).unwrap_or_else(|| {
        warnings.push(format!(
            "the lag history is kept for only {} groups, and only while they are monitored",
            History::GROUPS_MAX
        ));
        Default::default()
    });
    if !history.topics().all(|topic| user.may(Operation::Describe, ResourceType::Topic, topic)) {
        history.samples.clear();
        warnings.push("the lag history is hidden, because it includes topics that you may not describe".to_owned());
    }

    let rebalances = group_health::rebalances(user.admin(), &lag).await;
    let mut problems = group_health::check(user.admin(), &lag, rebalances.as_deref().unwrap_or_default()).await;
    problems.items.iter_mut().for_each(|problem| problem.select_cluster(&user.session.clients.flags));
    warnings.extend(problems.warnings);

    Ok(Group {
        summary: GroupRow::from(&lag),
        time_ms,
        findings: explain(&lag).findings.into_iter().map(LagFinding::from).collect(),
        problems: problems.items,
        timeline: RebalanceHistory::new(rebalances, &history),
        partitions: lag.partitions.iter().map(|it| GroupPartition::new(&lag, it)).collect(),
        members: lag.group.members.iter().map(|it| GroupMember::from(&**it)).collect(),
        history: history.samples.into(),
        warnings,
    })
}
