//! Recent denials and rebalances, and the sizes of tiered partitions, which only Ottla's brokers report (ADR 0038).

use std::cmp::Reverse;

use futures_util::future::{join, join_all};
use ottla_client::{Admin, Error, ErrorCode, NodeId, Result, TopicPartition};
use ottla_collections::{OrdMap, Order as _};
pub use ottla_extension::access::DeniedAction;
pub use ottla_extension::rebalance::{PollTimeout, Rebalance};
use ottla_extension::remote::TieredSize;
use ottla_extension::report::{DenialsRequest, RebalancesRequest, Report, TieredSizesRequest};

use crate::{DETAIL_TIMEOUT, Listing};

/// Returns the sizes of the tiered partitions whose leaders report them.
pub(crate) async fn tiered_sizes(admin: &Admin) -> OrdMap<TopicPartition, TieredSize> {
    let brokers = admin.describe_cluster().await.map(|cluster| cluster.brokers).unwrap_or_default();
    let reports = join_all(brokers.iter().map(|it| read(admin, it.id, &TieredSizesRequest))).await;
    reports.into_iter().flatten().flatten().map(|it| (TopicPartition::new(&*it.topic, it.partition), it)).collect()
}

/// Lists the recent denials of all brokers, newest first. The warnings name the brokers whose denials are missing.
///
/// # Errors
/// Fails without DESCRIBE on the cluster, or if no broker returns the metadata.
pub async fn denials(admin: &Admin) -> Result<Listing<(NodeId, DeniedAction)>> {
    let mut reports = read_all(admin, &DenialsRequest).await?;
    reports.items.order_by_key(|(_, it)| Reverse(it.last_seen_ms));
    let warnings = reports.warnings("denials", "not supported; see the authorizer's log");
    Ok(Listing { items: reports.items, warnings })
}

/// Lists a group's recent rebalances, oldest first.
///
/// # Errors
/// NOT_COORDINATOR if the broker does not coordinate the group, and the errors of [`report`](ottla_client::admin::AdminCalls::report).
pub async fn rebalances(admin: &Admin, coordinator: NodeId, group: &str) -> Result<Vec<Rebalance>> {
    read(admin, coordinator, &RebalancesRequest { group: group.to_owned() }).await
}

pub(crate) async fn read<R: Report>(admin: &Admin, broker: NodeId, request: &R) -> Result<Vec<R::Entry>> {
    admin.limited_to(DETAIL_TIMEOUT).report(broker, request).await
}

/// Reads a report from every broker. Fails without DESCRIBE on the cluster if the report needs it.
pub(crate) async fn read_all<R: Report>(admin: &Admin, request: &R) -> Result<Reports<R::Entry>> {
    let brokers = admin.describe_cluster().await?.brokers;
    let results = join_all(brokers.iter().map(|it| read(admin, it.id, request)));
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
        let mut missing = OrdMap::<String, Vec<String>>::new();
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
