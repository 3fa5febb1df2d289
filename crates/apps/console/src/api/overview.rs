//! The health of the cluster.

use std::collections::BTreeSet;

use ottla_access::acl::Operation;
use ottla_client::admin::{Metadata, TopicDescription};
use ottla_client::{ErrorCode, NodeId};
use ottla_operations::Listing;
use ottla_operations::backup::BackupStatus;
use ottla_operations::brokers::{self, BrokerSummary};
use ottla_operations::health::{self, Check, Status};
use ottla_operations::topics::PartitionState;
use schemars::JsonSchema;
use serde::Serialize;

use super::{NoQuery, Result, Routes, User};

const MAX_SUBJECTS: usize = 100;
const MAX_AFFECTED: usize = 1000;

/// The state of the cluster. It covers the topics that the user may describe.
#[derive(Serialize, JsonSchema)]
struct Overview {
    cluster_id: Option<String>,
    /// The worst status of any check.
    status: Status,
    /// Excluding internal topics, as in `ottla cluster info`.
    topics: usize,
    /// Excluding those of internal topics.
    partitions: usize,
    internal_topics: usize,
    internal_partitions: usize,
    /// Including those of internal topics, as in the metrics.
    offline_partitions: usize,
    /// Including those of internal topics, as in the metrics.
    under_replicated_partitions: usize,
    brokers: Vec<BrokerSummary>,
    checks: Vec<HealthCheck>,
    /// Up to 1,000 partitions: the offline ones, and then those with the fewest in-sync replicas.
    affected: Vec<AffectedPartition>,
    /// Absent if backups are off, and without DESCRIBE on the cluster.
    backup: Option<BackupStatus>,
    warnings: Vec<String>,
}

/// The result of one check of `ottla cluster health`.
#[derive(Serialize, JsonSchema)]
struct HealthCheck {
    check: &'static str,
    status: Status,
    /// What is wrong with the subjects.
    problem: Option<String>,
    /// The first 100 brokers, log directories or partitions that have the problem.
    subjects: Vec<String>,
    subject_count: usize,
    /// What the operator should do.
    next_step: Option<&'static str>,
    /// The explorer's scenario that explains the problem.
    scenario: &'static str,
}

/// A partition that is offline or under-replicated.
#[derive(Serialize, JsonSchema)]
struct AffectedPartition {
    topic: String,
    partition: i32,
    state: PartitionState,
    leader: Option<i32>,
    replicas: Vec<i32>,
    isr: Vec<i32>,
}

pub(super) fn routes(routes: &mut Routes) {
    routes.report("overview", "Checks the health of the cluster", overview);
}

async fn overview(user: User, _: NoQuery) -> Result<Overview> {
    let metadata = user.admin().metadata().await?;
    let ((brokers, mut health), backup) = tokio::join!(check(&user, metadata.clone()), backup(&user));
    if let Err(error) = &backup {
        health.warnings.push(format!("cannot read the status of the backup: {error}"));
    }
    let mut affected = affected(&metadata, &health.items);
    let offline_partitions = affected.iter().filter(|it| it.leader.is_none()).count();
    let under_replicated_partitions = affected.len() - offline_partitions;
    affected.truncate(MAX_AFFECTED);
    let (internal, external): (Vec<_>, Vec<_>) = metadata.topics.iter().partition(|topic| topic.is_internal);
    let partitions = |topics: &[&TopicDescription]| topics.iter().map(|topic| topic.partitions.len()).sum();
    Ok(Overview {
        status: health.items.iter().map(|it| it.status).max().unwrap_or(Status::Ok),
        topics: external.len(),
        partitions: partitions(&external),
        internal_topics: internal.len(),
        internal_partitions: partitions(&internal),
        cluster_id: metadata.cluster_id,
        offline_partitions,
        under_replicated_partitions,
        brokers,
        checks: health.items.into_iter().map(HealthCheck::from).collect(),
        affected,
        backup: backup.unwrap_or_default(),
        warnings: health.warnings,
    })
}

/// Runs the health checks. Skips requests that would be denied, because polling would fill the audit log with denials.
async fn check(user: &User, metadata: Metadata) -> (Vec<BrokerSummary>, Listing<Check>) {
    if !user.may_on_cluster(Operation::Describe) {
        let warnings = vec!["disks, the quorum and reassignments need DESCRIBE on the cluster".to_owned()];
        let brokers = brokers::from_metadata(user.admin(), &metadata);
        return (brokers, Listing { items: health::check_topics(user.admin(), metadata).await, warnings });
    }
    let brokers = brokers::list(user.admin(), &metadata).await;
    (brokers.items.clone(), health::check_with(user.admin(), user.forwarder(), metadata, brokers).await)
}

async fn backup(user: &User) -> ottla_client::Result<Option<BackupStatus>> {
    if !user.may_on_cluster(Operation::Describe) {
        return Ok(None);
    }
    match BackupStatus::read(user.admin()).await {
        Err(error) if error.code() == Some(ErrorCode::UnsupportedVersion) => Ok(None),
        result => result,
    }
}

fn affected(metadata: &Metadata, checks: &[Check]) -> Vec<AffectedPartition> {
    // Take the under-replicated partitions from the health check. The metadata alone cannot distinguish a lagging
    // replica from one that a reassignment is still adding.
    let lagging: BTreeSet<_> =
        checks.iter().filter(|it| it.check == "replication").flat_map(|it| &it.subjects).collect();
    let ids = |nodes: &[NodeId]| nodes.iter().map(|node| node.get()).collect();
    let partitions =
        metadata.partitions().filter(|(name, it)| it.leader.is_none() || lagging.contains(&name.to_string()));
    let mut affected = Vec::from_iter(partitions.map(|(name, it)| AffectedPartition {
        topic: name.topic.to_string(),
        partition: it.id.get(),
        state: if it.leader.is_some() { PartitionState::UnderReplicated } else { PartitionState::Offline },
        leader: it.leader.map(NodeId::get),
        replicas: ids(&it.replicas),
        isr: ids(&it.isr),
    }));
    // Break ties by listing internal topics last, so that their many partitions do not crowd out the user's topics.
    affected.sort_by_key(|it| (it.leader.is_some(), it.isr.len(), it.topic.starts_with('_')));
    affected
}

impl From<Check> for HealthCheck {
    fn from(Check { check, status, problem, mut subjects, next_step }: Check) -> Self {
        let scenario = match check {
            "quorum" | "controller_contact" | "voter_recovery" => "controller-failover",
            "offline_partitions" => "unclean-election",
            "min_isr" => "min-insync",
            "preferred_leaders" => "rolling-restart",
            "reassignments" => "rack-aware",
            _ => "broker-crash",
        };
        let subject_count = subjects.len();
        subjects.truncate(MAX_SUBJECTS);
        Self { check, status, problem, subjects, subject_count, next_step, scenario }
    }
}
