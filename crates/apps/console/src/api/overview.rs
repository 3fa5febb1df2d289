//! The health of the cluster.

use ottla_access::acl::{Operation, ResourceType};
use ottla_client::admin::{Metadata, TopicDescription};
use ottla_client::{NodeId, TopicPartition};
use ottla_collections::{OrdSet, Order as _};
use ottla_health::{Health, Kind, Outage, Subject, rules};
use ottla_operations::Listing;
use ottla_operations::backup::BackupStatus;
use ottla_operations::brokers::{self, BrokerSummary};
use ottla_operations::health::{self, Reader};
use ottla_operations::topics::{PartitionState, is_reserved};
use schemars::JsonSchema;
use serde::Serialize;

use super::{NoQuery, Result, Routes, User, backup, groups};

const MAX_SUBJECTS: usize = 100;
const MAX_AFFECTED: usize = 1000;

/// The state of the cluster. It covers the topics that the user may describe.
#[derive(Serialize, JsonSchema)]
struct Overview {
    cluster_id: Option<String>,
    health: Health,
    /// Excluding internal topics, as in `ottla cluster info`.
    topics: usize,
    /// Excluding those of internal topics.
    partitions: usize,
    internal_topics: usize,
    internal_partitions: usize,
    /// Including those of internal topics, as in the metrics.
    offline_partitions: usize,
    /// The other partitions whose ISR has a broker that does not respond.
    unresponsive_partitions: usize,
    /// Including those of internal topics, as in the metrics. 0 if `is_stale`.
    under_replicated_partitions: usize,
    /// Whether no controller responds, so that the leaders and ISRs are only the last known ones.
    is_stale: bool,
    brokers: Vec<BrokerSummary>,
    /// Up to 1,000 partitions: the worst states first, and then those with the fewest in-sync replicas.
    affected: Vec<AffectedPartition>,
    /// Absent if backups are off, and without DESCRIBE on the cluster.
    backup: Option<BackupStatus>,
    warnings: Vec<String>,
}

/// A partition that is offline, does not respond, or is under-replicated.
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
    routes.report("overview", "Describes the cluster and its health", overview);
    routes.report("health", "Lists the problems of the cluster and its applications", health);
}

async fn overview(user: User, _: NoQuery) -> Result<Overview> {
    let (metadata, all) = tokio::try_join!(user.admin().metadata(), user.admin().metadata_with_hidden_topics())?;
    let (Checked { brokers, mut health, outage }, backup) =
        tokio::join!(check(&user, &all, None), backup::status(&user));

    let mut warnings = health.warnings.clone();
    if let Err(error) = &backup {
        warnings.push(format!("cannot read the status of the backup: {error}"));
    }

    let lagging = under_replicated(&health);
    let mut affected = affected(&all, &outage, &lagging);
    let count = |state| affected.iter().filter(|partition| partition.state == state).count();
    let offline_partitions = count(PartitionState::Offline);
    let unresponsive_partitions = count(PartitionState::Unresponsive);
    affected.truncate(MAX_AFFECTED);
    shorten(&mut health);

    let (internal, external): (Vec<_>, Vec<_>) = metadata.topics.iter().partition(|topic| is_reserved(topic));
    let partitions = |topics: &[&TopicDescription]| topics.iter().map(|topic| topic.partitions.len()).sum();
    Ok(Overview {
        health,
        topics: external.len(),
        partitions: partitions(&external),
        internal_topics: internal.len(),
        internal_partitions: partitions(&internal),
        cluster_id: metadata.cluster_id,
        offline_partitions,
        unresponsive_partitions,
        under_replicated_partitions: lagging.len(),
        is_stale: outage.has_stale_metadata(),
        brokers,
        affected,
        backup: backup.unwrap_or_default(),
        warnings,
    })
}

async fn health(user: User, _: NoQuery) -> Result<Health> {
    let metadata = user.admin().metadata_with_hidden_topics().await?;
    let mut health = check(&user, &metadata, Some(&[])).await.health;
    shorten(&mut health);
    Ok(health)
}

struct Checked {
    brokers: Vec<BrokerSummary>,
    health: Health,
    outage: Outage,
}

/// Lists the brokers and all problems. The brokers' sizes cover the `measured` partitions, or else all.
async fn check(user: &User, metadata: &Metadata, measured: Option<&[TopicPartition]>) -> Checked {
    let admin = user.admin();
    let (brokers, forwarder) = if user.may_on_cluster(Operation::Describe) {
        (brokers::survey(admin, metadata, measured).await, Some(user.forwarder()))
    } else {
        (Listing { items: brokers::from_metadata(admin, metadata), warnings: Vec::new() }, None)
    };

    let reader = Reader {
        admin,
        forwarder,
        may_describe_configs: &|topic| user.may(Operation::DescribeConfigs, ResourceType::Topic, topic),
    };
    let mut listed = brokers.items.clone();
    let add_statuses = async {
        if let Some(forwarder) = forwarder {
            brokers::add_statuses(&mut listed, forwarder).await;
        }
    };
    let ((mut found, outage), groups, ()) =
        tokio::join!(health::check_with(reader, metadata, &brokers), groups::measure(user.clone(), None), add_statuses);

    // A coordinator that is down is a problem of the cluster, and the pages on groups say which are missing.
    match groups {
        Ok((_, _, groups)) => found.items.extend(groups.items.iter().flat_map(rules::of_group)),
        Err(error) => found.warnings.push(format!("cannot check the groups: {error}")),
    }

    let mut health = Health::new(found.items, found.warnings);
    health.select_cluster(&user.session.clients.flags);
    Checked { brokers: listed, health, outage }
}

/// A page needs the subjects only for its links, and one dead broker can affect every partition.
fn shorten(health: &mut Health) {
    for problem in &mut health.problems {
        problem.subjects.truncate(MAX_SUBJECTS);
        for effect in &mut problem.effects {
            effect.subjects.truncate(MAX_SUBJECTS);
        }
    }
}

/// The metadata alone cannot distinguish a lagging replica from one that a reassignment is still adding.
fn under_replicated(health: &Health) -> OrdSet<TopicPartition> {
    let problems = health.all().filter(|problem| problem.kind == Kind::UnderReplicated);
    problems.flat_map(|problem| &problem.subjects).filter_map(Subject::topic_partition).collect()
}

fn affected(metadata: &Metadata, outage: &Outage, lagging: &OrdSet<TopicPartition>) -> Vec<AffectedPartition> {
    let ids = |nodes: &[NodeId]| nodes.iter().map(|node| node.get()).collect();

    let mut affected = Vec::new();
    for (name, description) in metadata.partitions() {
        let state = match PartitionState::during(outage, description) {
            Some(state @ (PartitionState::Offline | PartitionState::Unresponsive)) => state,
            None if lagging.contains(&name) => PartitionState::UnderReplicated,
            Some(_) | None => continue,
        };
        affected.push(AffectedPartition {
            topic: name.topic.to_string(),
            partition: description.id.get(),
            state,
            leader: description.leader.map(NodeId::get),
            replicas: ids(&description.replicas),
            isr: ids(&description.isr),
        });
    }

    // Break ties by listing internal topics last, so that their many partitions do not crowd out the user's topics.
    affected.order_by_key(|it| (it.state, it.isr.len(), it.topic.starts_with('_')));
    affected
}
