//! Recent denials and rebalances, and the sizes of tiered partitions, which only Ottla's brokers report (ADR 0018).

use std::cmp::Reverse;
use std::collections::BTreeMap;

use futures_util::future::{join, join_all};
use ottla_client::admin::Diagnostic;
use ottla_client::{Admin, ErrorCode, NodeId, Result, TopicPartition};
use schemars::JsonSchema;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::{DETAIL_TIMEOUT, Listing};

/// An action that one broker has denied at least once.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DeniedAction {
    /// The time of the latest attempt, in milliseconds since the Unix epoch.
    pub last_seen_ms: i64,
    /// The number of attempts.
    pub count: u64,
    /// Such as `User:alice`.
    pub principal: String,
    /// The client's IP address.
    pub host: String,
    /// The Kafka API or the HTTP port of the latest attempt.
    pub api: String,
    /// Such as `READ`.
    pub operation: String,
    /// Such as `TOPIC`.
    pub resource_type: String,
    /// The name of the resource, truncated if it is long.
    pub resource_name: String,
    /// The rule that decided the latest attempt.
    pub reason: String,
}

/// One rebalance of a group.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
pub struct Rebalance {
    /// Milliseconds since the Unix epoch.
    pub began_at_ms: i64,
    /// Such as `member_joined` or `session_expired`.
    pub trigger: String,
    /// The member that joined, left or changed, if known.
    pub member_id: Option<String>,
    /// `None` while the rebalance is in progress. The counts are then 0.
    pub duration_ms: Option<i64>,
    /// The number of partitions that changed their owner.
    pub moved_partitions: usize,
    /// The number of members afterwards.
    pub members: usize,
}

/// The size of a tiered partition.
#[derive(Debug, Clone, Deserialize)]
pub(crate) struct TieredSize {
    topic: String,
    partition: i32,
    pub(crate) remote_bytes: u64,
    /// Counts the records that are in both tiers once.
    pub(crate) total_bytes: u64,
}

/// Returns the sizes of the tiered partitions whose leaders report them.
pub(crate) async fn tiered_sizes(admin: &Admin) -> BTreeMap<TopicPartition, TieredSize> {
    let brokers = admin.describe_cluster().await.map(|cluster| cluster.brokers).unwrap_or_default();
    let reports = join_all(brokers.iter().map(|it| read::<TieredSize>(admin, it.id, Diagnostic::TieredSizes))).await;
    reports.into_iter().flatten().flatten().map(|it| (TopicPartition::new(&*it.topic, it.partition), it)).collect()
}

/// Lists the recent denials of all brokers, newest first. The warnings name the brokers whose denials are missing.
///
/// # Errors
/// Fails without DESCRIBE on the cluster, or if no broker returns the metadata.
pub async fn denials(admin: &Admin) -> Result<Listing<(NodeId, DeniedAction)>> {
    let brokers = admin.describe_cluster().await?.brokers;
    let reports = join_all(brokers.iter().map(|it| read::<DeniedAction>(admin, it.id, Diagnostic::Denials)));
    let (reports, fenced) = join(reports, admin.limited_to(DETAIL_TIMEOUT).list_fenced_brokers()).await;
    let mut items = Vec::new();
    let mut missing = BTreeMap::<String, Vec<String>>::new();
    let mut miss = |id: NodeId, why: &str| missing.entry(why.to_owned()).or_default().push(format!("broker {id}"));
    for (broker, report) in brokers.iter().zip(reports) {
        match report {
            Ok(denials) => items.extend(denials.into_iter().map(|it| (broker.id, it))),
            Err(error) if error.code() == Some(ErrorCode::ClusterAuthorizationFailed) => return Err(error),
            Err(error) if error.code() == Some(ErrorCode::UnsupportedVersion) => {
                miss(broker.id, "not supported; see the authorizer's log");
            }
            Err(error) => miss(broker.id, &error.to_string()),
        }
    }
    fenced.iter().flatten().for_each(|broker| miss(broker.id, "down"));
    let warnings =
        missing.iter().map(|(why, brokers)| format!("cannot read the denials of {}: {why}", brokers.join(", ")));
    let unlisted = fenced.err().map(|error| format!("cannot list the brokers that are down: {error}"));
    items.sort_by_key(|(_, it)| Reverse(it.last_seen_ms));
    Ok(Listing { items, warnings: warnings.chain(unlisted).collect() })
}

/// Lists a group's recent rebalances, oldest first.
///
/// # Errors
/// See [`Admin::diagnostic`].
pub async fn rebalances(admin: &Admin, coordinator: NodeId, group: &str) -> Result<Vec<Rebalance>> {
    read(admin, coordinator, Diagnostic::Rebalances(group)).await
}

pub(crate) async fn read<T: DeserializeOwned>(admin: &Admin, broker: NodeId, report: Diagnostic<'_>) -> Result<Vec<T>> {
    let json = admin.limited_to(DETAIL_TIMEOUT).diagnostic(broker, report).await?;
    serde_json::from_slice(&json).map_err(|_| ErrorCode::CorruptMessage.into())
}
