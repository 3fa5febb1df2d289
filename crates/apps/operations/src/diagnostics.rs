//! Recent denials and rebalances, and the sizes of tiered partitions, which only Ottla's brokers report (ADR 0018).

use std::cmp::Reverse;
use std::collections::BTreeMap;

use futures_util::future::{join, join_all};
use ottla_client::admin::Diagnostic;
use ottla_client::{Admin, Error, ErrorCode, NodeId, Result, TopicPartition};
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
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize)]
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
    /// The reason that the member gave for leaving (KIP-800).
    pub leave_reason: Option<String>,
    /// A member that caused the rebalance, or left during it, by not polling in time.
    pub poll_timeout: Option<PollTimeout>,
}

/// A member that left its group because it exceeded `max.poll.interval.ms`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PollTimeout {
    /// The id of the member that left.
    pub member_id: String,
    /// Its `client.id`, truncated if it is long.
    pub client_id: String,
    /// Its IP address.
    pub host: String,
    /// The limit that it exceeded.
    pub max_poll_interval_ms: i32,
    /// Whether the coordinator inferred the cause, because the member stated none.
    pub is_guess: bool,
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
    let mut reports = read_all::<DeniedAction>(admin, Diagnostic::Denials).await?;
    reports.items.sort_by_key(|(_, it)| Reverse(it.last_seen_ms));
    let warnings = reports.warnings("denials", "not supported; see the authorizer's log");
    Ok(Listing { items: reports.items, warnings })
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

/// Reads a report from every broker. Fails without DESCRIBE on the cluster if the report needs it.
pub(crate) async fn read_all<T: DeserializeOwned>(admin: &Admin, report: Diagnostic<'_>) -> Result<Reports<T>> {
    let brokers = admin.describe_cluster().await?.brokers;
    let results = join_all(brokers.iter().map(|it| read(admin, it.id, report)));
    let (results, fenced) = join(results, admin.limited_to(DETAIL_TIMEOUT).list_fenced_brokers()).await;
    let fenced = fenced.map(|brokers| brokers.iter().map(|it| it.id).collect());
    let has_response = results.iter().any(Result::is_ok);
    let mut reports = Reports { items: Vec::new(), has_response, failures: Vec::new(), fenced };
    for (broker, result) in brokers.iter().zip(results) {
        match result {
            Ok(entries) => reports.items.extend(entries.into_iter().map(|it| (broker.id, it))),
            Err(error) if error.code() == Some(ErrorCode::ClusterAuthorizationFailed) => return Err(error),
            Err(error) => reports.failures.push((broker.id, error)),
        }
    }
    Ok(reports)
}

/// The entries of all brokers' reports.
pub(crate) struct Reports<T> {
    pub(crate) items: Vec<(NodeId, T)>,
    has_response: bool,
    failures: Vec<(NodeId, Error)>,
    fenced: Result<Vec<NodeId>>,
}

impl<T> Reports<T> {
    /// Returns whether any broker has the report. Fails if no broker has said either.
    pub(crate) fn is_supported(&self) -> Result<bool> {
        if self.has_response || self.failures.iter().any(|(_, error)| is_unsupported(error)) {
            return Ok(self.has_response);
        }
        Err(self.failures.first().map_or(ErrorCode::BrokerNotAvailable.into(), |(_, error)| error.clone()))
    }

    /// Names the brokers whose `entries` are missing. `unsupported` is the reason for those that lack the report.
    pub(crate) fn warnings(&self, entries: &str, unsupported: &str) -> Vec<String> {
        let mut missing = BTreeMap::<String, Vec<String>>::new();
        let mut miss = |id: NodeId, why: String| missing.entry(why).or_default().push(format!("broker {id}"));
        for (id, error) in &self.failures {
            miss(*id, if is_unsupported(error) { unsupported.to_owned() } else { error.to_string() });
        }
        self.fenced.iter().flatten().for_each(|id| miss(*id, "down".to_owned()));
        let warnings =
            missing.iter().map(|(why, brokers)| format!("cannot read the {entries} of {}: {why}", brokers.join(", ")));
        let unlisted =
            self.fenced.as_ref().err().map(|error| format!("cannot list the brokers that are down: {error}"));
        warnings.chain(unlisted).collect()
    }
}

fn is_unsupported(error: &Error) -> bool {
    error.code() == Some(ErrorCode::UnsupportedVersion)
}
