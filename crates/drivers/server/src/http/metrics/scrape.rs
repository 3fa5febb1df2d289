//! Reads the state that the metrics describe, once per scrape.

use std::cell::OnceCell;
use std::collections::HashMap;
use std::sync::Arc;
use std::time::SystemTime;

use ottla_collections::{OrdMap, Order as _};
use ottla_engine::config::NodeConfig;
use ottla_engine::group::GroupReport;
use ottla_engine::memory::BudgetReport;
use ottla_engine::node::{
    ClusterHealth, MetadataStatus, RemoteStatus, ReplicaReport, ReplicationReport, TransactionReport,
};
use ottla_engine::share::SharePartitionStatus;
use ottla_extension::problem::NodeProblem;
use ottla_health::Health;
use ottla_lag::GroupLag;
use ottla_protocol::ids::LogId;
use ottla_storage_api::log::LogDirUsage;

use crate::driver::Driver;
use crate::host::platform::{self, Memory};
use crate::lag::Coordinated;
use crate::lag::LagMonitor;
use crate::limits::descriptors::Descriptors;
use crate::net::{Net, NetStats};
use crate::observe::{Counters, Traffic};
use crate::registry::Registry;
use crate::security::Security;

/// The parts of a node that metrics are read from.
#[derive(Debug)]
pub(in crate::http) struct Sources {
    pub(in crate::http) config: NodeConfig,
    pub(in crate::http) started_at: SystemTime,
    pub(in crate::http) counters: Arc<Counters>,
    pub(in crate::http) net: Arc<Net>,
    pub(in crate::http) driver: Arc<Driver>,
    pub(in crate::http) descriptors: Arc<Descriptors>,
    pub(in crate::http) lag: Arc<LagMonitor>,
    pub(in crate::http) registry: Arc<Registry>,
    pub(in crate::http) security: Arc<Security>,
}

/// The state that several metrics share, or that is costly to read. Its parts are read one after the other, so they
/// may disagree about a change that happens meanwhile.
#[derive(Debug)]
pub(super) struct Scrape {
    pub(super) node: Arc<Sources>,
    pub(super) net: NetStats,
    pub(super) memory: Option<Memory>,
    pub(super) budgets: Vec<BudgetReport>,
    /// `None` unless this node is the active controller.
    pub(super) cluster: Option<ClusterHealth>,
    pub(super) metadata: MetadataStatus,
    pub(super) problems: Vec<NodeProblem>,
    /// The judgement of all other fields, made when a metric first needs it.
    pub(super) health: OnceCell<Health>,
    pub(super) replication: ReplicationReport,
    /// The online replicas, sorted by topic name and partition.
    pub(super) replicas: Vec<ReplicaReport>,
    pub(super) log_dirs: Vec<LogDirUsage>,
    /// The size of each open log, in bytes.
    pub(super) log_sizes: HashMap<LogId, u64>,
    /// The topics that have a replica on this node.
    pub(super) topics: OrdMap<Arc<str>, TopicUsage>,
    pub(super) remote: RemoteStatus,
    pub(super) transactions: TransactionReport,
    /// The monitored groups that this node coordinates, in the order in which the series limit admits them.
    pub(super) groups: Vec<GroupReport>,
    pub(super) unmonitored_groups: usize,
    pub(super) measured: Arc<Coordinated>,
    /// The share-partitions that this node has loaded, sorted by group and partition.
    pub(super) share_partitions: Vec<SharePartitionStatus>,
}

/// A topic's share of this node's traffic and disk space.
#[derive(Debug)]
pub(super) struct TopicUsage {
    pub(super) traffic: Traffic,
    pub(super) size_bytes: u64,
}

impl Scrape {
    /// Reads the node's state. This blocks for a time that grows with the number of replicas, but it reads only a
    /// bounded number of replicas each time that it takes the core lock.
    pub(super) fn read(node: Arc<Sources>) -> Self {
        let mut replicas = node.driver.replicas();
        let replication = ReplicationReport::of(&replicas);
        let log_dirs = node.driver.storage().describe_log_dirs();
        let log_sizes = log_dirs.iter().flat_map(|log_dir| &log_dir.logs).copied().collect();
        let topics = topics(&replicas, &log_sizes, &node.counters);

        replicas.retain(|replica| replica.is_online);
        replicas.order_by(|a, b| a.name.cmp(&b.name));

        let monitored = node.driver.monitored_groups();
        Self {
            net: node.net.stats(),
            memory: platform::memory(),
            budgets: node.driver.budgets().into_iter().chain(node.net.budgets()).collect(),
            cluster: node.driver.cluster_health(),
            metadata: node.driver.metadata_status(),
            problems: node.net.problems(),
            health: OnceCell::new(),
            replication,
            replicas,
            log_dirs,
            log_sizes,
            topics,
            remote: node.driver.remote_status(),
            transactions: node.driver.transactions(),
            unmonitored_groups: monitored.unmonitored,
            groups: node.driver.groups(&monitored.into_ids()),
            measured: node.lag.coordinated(),
            share_partitions: node.driver.share_partitions(),
            node,
        }
    }

    /// Counts the node's problems of one kind.
    pub(super) fn count(&self, is_of_kind: impl Fn(&NodeProblem) -> bool) -> usize {
        self.problems.iter().filter(|problem| is_of_kind(problem)).count()
    }

    /// Returns the lag of the groups, except those that have moved to another coordinator since they were measured.
    pub(super) fn group_lags(&self) -> impl Iterator<Item = &GroupLag> {
        self.groups.iter().filter_map(|it| self.measured.groups.get(&it.id))
    }
}

fn topics(
    replicas: &[ReplicaReport],
    log_sizes: &HashMap<LogId, u64>,
    counters: &Counters,
) -> OrdMap<Arc<str>, TopicUsage> {
    let mut topics = OrdMap::new();
    for ReplicaReport { log, name, .. } in replicas {
        let unsized_usage = || TopicUsage { traffic: counters.traffic.of_topic(&name.topic), size_bytes: 0 };
        let usage = topics.entry(Arc::clone(&name.topic)).or_insert_with(unsized_usage);
        usage.size_bytes += log_sizes.get(log).copied().unwrap_or(0);
    }
    topics
}
