//! Collects the facts about one group and its clients, for `ottla-health` to judge.

use std::collections::BTreeSet;

use futures_util::future::join;
use ottla_client::admin::GroupType;
use ottla_client::{Admin, ErrorCode, Result};
use ottla_health::{Problem, group_by_cause, rules};
use ottla_lag::{GroupLag, Verdict};
use ottla_usage::is_tool;

use crate::activity::ClientQuery;
use crate::diagnostics::{self, Rebalance};
use crate::{DETAIL_TIMEOUT, Listing, activity, now_ms, problems};

/// Returns the problems of a group and of its clients, most urgent first. `rebalances` are oldest first.
pub async fn check(admin: &Admin, lag: &GroupLag, rebalances: &[Rebalance]) -> Listing<Problem> {
    let mut found = reported(&admin.limited_to(DETAIL_TIMEOUT), lag).await.unwrap_or_else(|error| Listing {
        items: Vec::new(),
        warnings: vec![format!("cannot check the group's clients: {error}")],
    });
    found.items.retain(|problem| problem.is_about_group(&lag.group.id));

    found.items.extend(rules::of_group(lag));
    found.items.extend(rules::of_rebalances(&lag.group.id, rebalances, now_ms()));
    Listing { items: group_by_cause(found.items), warnings: found.warnings }
}

/// Returns whether a group that looks stopped has a connected client that has committed for it. Such a consumer assigns
/// itself its partitions, and only its next commits can show that. Apache Kafka does not report its clients.
pub async fn may_be_self_assigned(admin: &Admin, lag: &GroupLag) -> bool {
    if !lag.partitions.iter().any(|partition| partition.verdict == Verdict::NoMembers) {
        return false;
    }

    let Ok(listing) = activity::clients(&admin.limited_to(DETAIL_TIMEOUT), &ClientQuery::default(), "").await else {
        return false;
    };
    let mut applications = listing.items.iter().filter(|client| !is_tool(&client.client_id));
    applications.any(|client| client.connections > 0 && client.groups.contains(&*lag.group.id))
}

/// Lists a group's recent rebalances, oldest first.
///
/// # Errors
/// Returns why the coordinator has not reported them. Apache Kafka never does.
pub async fn rebalances(
    admin: &Admin,
    GroupLag { group, coordinator, .. }: &GroupLag,
) -> Result<Vec<Rebalance>, String> {
    let coordinator = coordinator.ok_or("the group has no coordinator")?;
    diagnostics::rebalances(admin, coordinator, &group.id).await.map_err(|error| {
        if error.code() == Some(ErrorCode::UnsupportedVersion) {
            format!("the coordinator, broker {coordinator}, does not report rebalances")
        } else {
            format!("cannot read the rebalances from broker {coordinator}: {error}")
        }
    })
}

/// Returns the problems of all clients, and those that the leaders of a share group's partitions report.
async fn reported(admin: &Admin, lag: &GroupLag) -> Result<Listing<Problem>> {
    let metadata = admin.metadata().await?;
    let mut brokers = Vec::from_iter(metadata.brokers.iter().map(|broker| broker.id));
    brokers.retain(|broker| !admin.avoided_brokers().any(|avoided| avoided == *broker));

    let mut leaders = BTreeSet::new();
    if lag.group.group_type == GroupType::Share {
        leaders.extend(lag.partitions.iter().filter_map(|partition| partition.leader.node));
    }

    let leaders = Vec::from_iter(leaders);
    let (mut found, snapshot) =
        join(activity::failing_clients(admin, &brokers), problems::read(admin, &metadata, &leaders)).await;
    found.items.extend(rules::of_reports(&snapshot));
    Ok(found)
}
