//! Collects the facts about groups and their clients, for `ottla-health` to judge.

use std::time::{Duration, Instant};

use futures_util::future::join;
use ottla_client::admin::GroupType;
use ottla_client::{Admin, ErrorCode, Result};
use ottla_collections::OrdSet;
use ottla_health::rules::Unobserved;
use ottla_health::{Problem, group_by_cause, rules};
use ottla_lag::{GroupLag, Verdict};
use ottla_usage::is_tool;

use crate::activity::ClientQuery;
use crate::diagnostics::{self, Rebalance};
use crate::lag::LagClient;
use crate::{DETAIL_TIMEOUT, Listing, activity, now_ms, problems};

/// Long enough to see two commits of a consumer with the default `auto.commit.interval.ms`.
const MAX_OBSERVATION: Duration = Duration::from_secs(12);
const OBSERVATION_INTERVAL: Duration = Duration::from_millis(500);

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

/// Returns the problems of the monitored groups that retention has overtaken, or is about to. If a running group is that far
/// behind, this watches it for some seconds, to see whether it gets there first.
pub async fn check_retention(admin: &Admin) -> Listing<Problem> {
    let mut client = LagClient::without_time_lag(admin.limited_to(DETAIL_TIMEOUT));
    // A coordinator that is down is a problem of the cluster, so the groups that are missing need no warning.
    let mut groups = match client.measure_monitored().await {
        Ok(groups) => groups,
        Err(error) => {
            return Listing { items: Vec::new(), warnings: vec![format!("cannot check the groups: {error}")] };
        }
    };

    let started = Instant::now();
    let mut judged = Vec::new();
    loop {
        judged.extend(groups.extract_if(.., |lag| !rules::needs_observation(lag)));
        if groups.is_empty() || started.elapsed() >= MAX_OBSERVATION {
            break;
        }

        tokio::time::sleep(OBSERVATION_INTERVAL).await;
        let ids = groups.iter().map(|lag| lag.group.id.to_string()).collect();
        let mut measured = client.measure(&ids).await.unwrap_or_default();
        for lag in &mut groups {
            if let Some(Ok(newer)) = measured.remove(&*lag.group.id) {
                *lag = newer;
            }
        }
    }

    let problems = judged.iter().chain(&groups).flat_map(|lag| rules::of_retention(lag, Unobserved::FallsBehind));
    Listing { items: problems.collect(), warnings: Vec::new() }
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

    let mut leaders = OrdSet::new();
    if lag.group.group_type == GroupType::Share {
        leaders.extend(lag.partitions.iter().filter_map(|partition| partition.leader.node));
    }

    let leaders = Vec::from_iter(leaders);
    let (mut found, snapshot) =
        join(activity::failing_clients(admin, &brokers), problems::read(admin, &metadata, &leaders)).await;
    found.items.extend(rules::of_reports(&snapshot));
    Ok(found)
}
