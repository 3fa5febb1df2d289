//! Counts the problems that a node can see, for the alerts. The node sends no request for them, so they are also
//! available while the rest of the cluster is not.

use std::sync::Arc;

use ottla_client::TopicPartition;
use ottla_collections::OrdMap;
use ottla_config::replication::{MinInsyncReplicas, SAFE_REPLICAS};
use ottla_engine::config::{Layers, NodeConfig};
use ottla_engine::metadata::{ConfigResource, Image, Topic};
use ottla_extension::problem::NodeProblem;
use ottla_health::snapshot::{Broker, Liveness, LogDir, Partition, Snapshot};
use ottla_health::{Area, Health, Problem, Severity, Subject, rules};
use ottla_storage_api::log::LogDirUsage;
use ottla_usage::merge;

use super::definition::{Metric, gauge};
use super::page::Page;
use super::scrape::Scrape;

/// The number of topics that are read each time that the core lock is taken.
const TOPICS_PER_LOCK: usize = 100;

pub(super) const METRICS: &[Metric] = &[
    gauge(
        "ottla_problems",
        "Problems that this node sees, without notices; cause is the kind of the problem that explains them, or their \
         own kind",
        count_by_kind,
    )
    .labels(&["area", "kind", "severity", "cause"]),
    gauge(
        "ottla_group_problems",
        "Problems of each group that no other problem explains, without notices",
        count_by_group,
    )
    .labels(&["group", "kind"]),
    gauge(
        "ottla_mirror_lag_records",
        "Offsets of the source that a running mirror has not copied yet; only the leader of its state reports it",
        mirror_lags,
    )
    .labels(&["mirror"]),
];

fn mirror_lags(scrape: &Scrape, out: &mut Page) {
    for problem in &scrape.problems {
        if let NodeProblem::Mirror(status) = problem
            && !status.is_stopped
            && let Some(lag) = status.report.as_ref().and_then(|report| report.lag_offsets)
        {
            out.labeled(&[&status.name()], lag);
        }
    }
}

fn count_by_kind(scrape: &Scrape, out: &mut Page) {
    let mut counts = OrdMap::<_, usize>::new();
    for root in &health(scrape).problems {
        for problem in root.with_effects().filter(|problem| causes_alert(problem)) {
            *counts.entry((problem.kind, problem.severity, root.kind)).or_default() += 1;
        }
    }

    for ((kind, severity, cause), count) in counts {
        out.labeled(&[&kind.area().name(), &kind.name(), &severity.name(), &cause.name()], count);
    }
}

fn count_by_group(scrape: &Scrape, out: &mut Page) {
    let mut counts = OrdMap::<_, usize>::new();
    for problem in health(scrape).problems.iter().filter(|problem| problem.area == Area::Groups) {
        if let Some(Subject::Group { group }) = problem.subjects.first() {
            *counts.entry((group, problem.kind)).or_default() += 1;
        }
    }

    for ((group, kind), count) in counts {
        out.labeled(&[group, &kind.name()], count);
    }
}

fn causes_alert(problem: &Problem) -> bool {
    problem.severity > Severity::Notice && problem.kind.definition().has_alert
}

fn health(scrape: &Scrape) -> &Health {
    scrape.health.get_or_init(|| Health::new(problems(scrape), Vec::new()))
}

fn problems(scrape: &Scrape) -> Vec<Problem> {
    let mut problems = rules::of_cluster(&snapshot(scrape));
    problems.extend(scrape.group_lags().flat_map(rules::of_group));

    if let Some(report) = scrape.node.net.client_report() {
        problems.extend(rules::of_failing_clients(&merge(report.clients), &report.failed_logins));
    }
    problems
}

fn snapshot(scrape: &Scrape) -> Snapshot {
    let config = &scrape.node.config;
    // Only a group's coordinator counts its problems, and finds them in its lag.
    let own = scrape.problems.iter().filter(|problem| !matches!(problem, NodeProblem::GroupStuck(_)));
    let reports = own.map(|problem| (config.node_id, problem.clone())).collect();
    let mut snapshot = Snapshot { reports, ..Snapshot::default() };

    // Without a controller, the image may describe failures that ended long ago.
    if !scrape.problems.contains(&NodeProblem::NoController) {
        scrape.node.driver.with_image(|image| add_brokers(&mut snapshot, image));
        add_unhealthy_partitions(&mut snapshot, scrape);
    }

    if config.is_broker {
        let unregistered = Broker { liveness: Liveness::Up, log_dirs: Vec::new() };
        let own = snapshot.brokers.entry(config.node_id).or_insert(unregistered);
        own.log_dirs = scrape.log_dirs.iter().map(log_dir).collect();
    }
    snapshot
}

fn add_brokers(snapshot: &mut Snapshot, image: &Image) {
    for (id, broker) in &image.brokers {
        let liveness = if broker.is_fenced { Liveness::Down } else { Liveness::Up };
        snapshot.brokers.insert(*id, Broker { liveness, log_dirs: Vec::new() });
    }
}

fn log_dir(usage: &LogDirUsage) -> LogDir {
    let LogDirUsage { is_online, total_bytes, usable_bytes, .. } = *usage;
    LogDir { path: usage.path.clone(), is_online, total_bytes, usable_bytes }
}

/// Leaves out the partitions that could only cause notices: those that have a leader and a full ISR, unless their only
/// replica is on this node. Each node reports its own, so that a scrape's cost does not grow with the cluster.
fn add_unhealthy_partitions(snapshot: &mut Snapshot, scrape: &Scrape) {
    let is_large_enough = snapshot.brokers.len() >= SAFE_REPLICAS;
    let own = Some(scrape.node.config.node_id);

    let mut topics = Vec::new();
    let mut next = Some(Arc::from(""));
    while let Some(from) = next {
        next = scrape.node.driver.with_image(|image| {
            let mut rest = image.topics.iter_from(&from);
            topics.extend(rest.by_ref().take(TOPICS_PER_LOCK).cloned());
            rest.next().map(|topic| Arc::clone(&topic.name))
        });
    }

    for topic in topics {
        let mut min_isr = None;
        for (index, partition) in topic.iter() {
            let replication_factor = partition.replication().replication_factor();
            let is_at_risk = is_large_enough && replication_factor == 1 && partition.leader == own;
            if partition.leader.is_some() && partition.isr.len() == partition.replicas.len() && !is_at_risk {
                continue;
            }
            if min_isr.is_none() {
                min_isr = Some(scrape.node.driver.with_image(|image| min_isr_of(&topic, image, &scrape.node.config)));
            }

            snapshot.partitions.push(Partition {
                name: TopicPartition { topic: Arc::clone(&topic.name), partition: index },
                leader: partition.leader,
                replicas: partition.replicas.to_vec(),
                isr: partition.isr.to_vec(),
                adding: partition.adding.to_vec(),
                is_moving: !partition.adding.is_empty() || !partition.removing.is_empty(),
                min_isr: min_isr.map(|setting| setting.for_replicas(replication_factor)),
            });
        }
    }
}

fn min_isr_of(topic: &Topic, image: &Image, config: &NodeConfig) -> MinInsyncReplicas {
    let layers = Layers {
        broker: image.configs.get(&ConfigResource::broker(config.node_id)),
        cluster: image.configs.get(&ConfigResource::cluster()),
        properties: &config.properties,
    };
    layers.election_config(image.configs.get(&ConfigResource::topic(&topic.name))).min_insync_replicas
}
