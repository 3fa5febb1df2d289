//! The problems that Ottla's brokers report about themselves, and that no Kafka API reveals (ADR 0038).

use std::time::Duration;

use futures_util::future::join_all;
use ottla_client::admin::Metadata;
use ottla_client::{Admin, ErrorCode, NodeId, Result};
use ottla_extension::problem::NodeProblem;
use ottla_extension::report::ProblemsRequest;
use ottla_health::Outage;
use ottla_health::snapshot::{Broker, Liveness, Partition, Quorum, Snapshot, Voter};
use tokio::time::timeout;

use crate::diagnostics;
use crate::quorum::{QuorumStatus, Role};

/// A fenced broker is usually down, and its host may not even refuse the connection.
const FENCED_BROKER_TIMEOUT: Duration = Duration::from_millis(500);

/// Returns the reports of `brokers`, with the live brokers and the partitions of `metadata`.
///
/// A user without DESCRIBE on the cluster gets only the problems of the topics that the user may describe. Brokers that
/// have no such report, such as Apache Kafka's, are left out.
pub async fn read(admin: &Admin, metadata: &Metadata, brokers: &[NodeId]) -> Snapshot {
    let mut snapshot = Snapshot::default();
    for broker in &metadata.brokers {
        let is_avoided = admin.avoided_brokers().any(|avoided| avoided == broker.id);
        let liveness = if is_avoided { Liveness::Unresponsive } else { Liveness::Up };
        snapshot.brokers.insert(broker.id, Broker { liveness, log_dirs: Vec::new() });
    }

    for (name, partition) in metadata.partitions() {
        snapshot.partitions.push(Partition {
            name,
            leader: partition.leader,
            replicas: partition.replicas.clone(),
            isr: partition.isr.clone(),
            adding: Vec::new(),
            is_moving: false,
            min_isr: None,
        });
    }

    let reports = join_all(brokers.iter().map(|broker| request(admin, *broker))).await;
    for (&broker, report) in brokers.iter().zip(reports) {
        match report {
            Ok(problems) => snapshot.reports.extend(problems.into_iter().map(|problem| (broker, problem))),
            Err(error) if error.code() == Some(ErrorCode::UnsupportedVersion) => {}
            Err(error) => snapshot.missing_reports.push((broker, error.to_string())),
        }
    }
    snapshot
}

/// Returns the outage in `snapshot`, which has the brokers and their reports. The controller is asked only if those
/// show a failure, and if there is a `forwarder`.
pub(crate) async fn read_outage(snapshot: &mut Snapshot, forwarder: Option<&Admin>) -> Outage {
    if let Some(forwarder) = forwarder
        && !Outage::of(snapshot).is_empty()
    {
        snapshot.quorum = match forwarder.describe_quorum().await {
            Ok(quorum) => Quorum::Active(voters(&quorum)),
            Err(error) if error.is_retriable() => Quorum::Leaderless,
            Err(_) => Quorum::Unknown,
        };
    }
    Outage::of(snapshot)
}

/// Returns the facts about the voters of a quorum.
pub(crate) fn voters(quorum: &ottla_client::admin::Quorum) -> Vec<Voter> {
    // The status lists the voters first, in the same order.
    let statuses = QuorumStatus::from(quorum).replicas;
    let mut voters = Vec::new();
    for (voter, status) in quorum.voters.iter().zip(statuses) {
        let is_behind = status.role == Role::Follower && status.is_behind();
        let is_static = voter.directory_id.is_none();
        voters.push(Voter { node: voter.id, is_behind, has_hung_disk: voter.has_hung_disk, is_static });
    }
    voters
}

/// Requests the problems of a fenced broker, which the metadata does not list. Returns `None` unless that broker of
/// the cluster `cluster_id` responds at `address`.
pub(crate) async fn read_fenced(
    admin: &Admin,
    cluster_id: &str,
    id: NodeId,
    address: &str,
) -> Option<Vec<NodeProblem>> {
    let exchange = async {
        let direct = admin.rebuild(address).connect().await.ok()?;
        let report = request(&direct, id).await.ok()?;
        // The address may have passed to a broker of another cluster.
        let is_member = direct.describe_cluster().await.ok()?.cluster_id? == cluster_id;
        is_member.then_some(report)
    };
    timeout(FENCED_BROKER_TIMEOUT, Box::pin(exchange)).await.ok()?
}

async fn request(admin: &Admin, broker: NodeId) -> Result<Vec<NodeProblem>> {
    diagnostics::read(admin, broker, &ProblemsRequest).await
}
