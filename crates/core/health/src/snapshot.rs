//! The facts about a cluster. A client collects them with requests, and a node reads what it knows from its own state.

use ottla_client_core::TopicPartition;
use ottla_collections::{OrdMap, Order as _};
use ottla_config::replication::Replication;
use ottla_extension::problem::NodeProblem;
use ottla_extension::status::{BrokerCondition, BrokerStatus};
use ottla_extension::volume::VolumeUsage;
use ottla_protocol::ids::NodeId;

/// The facts about a cluster. What is unknown is left empty, and causes no problem.
#[derive(Debug, Clone, Default)]
pub struct Snapshot {
    /// The brokers that are registered or have replicas.
    pub brokers: OrdMap<NodeId, Broker>,
    /// Their statuses, if the active controller runs Ottla and has responded.
    pub statuses: OrdMap<NodeId, BrokerStatus>,
    /// The metadata quorum.
    pub quorum: Quorum,
    /// The controllers that ask to become its voters (KIP-1186).
    pub waiting_voters: Vec<NodeId>,
    /// The partitions. Those with several replicas that are all in sync matter only for notices.
    pub partitions: Vec<Partition>,
    /// The moves that their throttle keeps from finishing.
    pub outpaced_moves: Vec<OutpacedMove>,
    /// What the nodes report about themselves.
    pub reports: Vec<(NodeId, NodeProblem)>,
    /// The brokers that respond, but have not sent their report, each with the error.
    pub missing_reports: Vec<(NodeId, String)>,
    /// Each setting on which the brokers disagree, with its values.
    pub setting_differences: Vec<String>,
    /// The brokers in maintenance.
    pub maintenance: Vec<NodeId>,
    /// The brokers whose removal has begun.
    pub removals: Vec<NodeId>,
    /// Whether the cluster predates the defaults that follow its size, and nobody has decided about them (ADR 0045).
    pub has_old_defaults: bool,
    /// Whether the controller is adding replicas that partitions have by default, or is about to.
    pub is_growing: bool,
    /// What self-healing would do.
    pub healing: Healing,
}

/// A broker.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Broker {
    /// Whether it serves clients.
    pub liveness: Liveness,
    /// Its log directories, if they are known.
    pub log_dirs: Vec<LogDir>,
}

/// Whether a broker serves clients.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Liveness {
    /// It is unfenced, and not known to be silent.
    Up,
    /// It is unfenced, but does not respond to the observer.
    Unresponsive,
    /// It is fenced, although it responds.
    Fenced,
    /// It is fenced, and not known to be running.
    Down,
}

/// A log directory.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LogDir {
    /// The absolute path.
    pub path: String,
    /// False once the directory has failed.
    pub is_online: bool,
    /// The size of the volume, if known.
    pub total_bytes: Option<u64>,
    /// The free space on the volume, if known.
    pub usable_bytes: Option<u64>,
}

/// The state of the metadata quorum.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum Quorum {
    /// The observer cannot or may not describe it.
    #[default]
    Unknown,
    /// No active controller responds.
    Leaderless,
    /// The active controller has described these voters.
    Active(Vec<Voter>),
}

/// A voter of the metadata quorum.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Voter {
    /// The node id.
    pub node: NodeId,
    /// Whether it has stopped catching up with the leader.
    pub is_behind: bool,
    /// Whether its metadata log hangs.
    pub has_hung_disk: bool,
    /// Whether it is in a static quorum, whose voters cannot change at runtime (KIP-853).
    pub is_static: bool,
}

/// A partition and its replicas.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Partition {
    /// The topic and the index.
    pub name: TopicPartition,
    /// `None` if the partition is offline.
    pub leader: Option<NodeId>,
    /// All replicas, with the preferred leader first.
    pub replicas: Vec<NodeId>,
    /// The in-sync replicas.
    pub isr: Vec<NodeId>,
    /// The replicas that a reassignment is adding.
    pub adding: Vec<NodeId>,
    /// Whether a reassignment is in progress.
    pub is_moving: bool,
    /// `min.insync.replicas`, if it is known.
    pub min_isr: Option<usize>,
}

/// A move whose throttle is used up by new records.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OutpacedMove {
    /// The partition that moves.
    pub partition: TopicPartition,
    /// The rate that the throttle must exceed.
    pub needed_bytes_per_second: u64,
    /// Whether the throttle is that of self-healing, and not an operator's.
    pub has_balancer_throttle: bool,
}

/// The plan of self-healing (ADR 0034).
#[derive(Debug, Clone, Default)]
pub struct Healing {
    /// Whether the controller applies the plan by itself.
    pub is_automatic: bool,
    /// The planned changes, as phrases such as `remove voter 3`.
    pub changes: Vec<String>,
    /// What cannot be healed, and why.
    pub obstacles: Vec<String>,
    /// The brokers that those obstacles concern.
    pub blocked_brokers: Vec<NodeId>,
    /// Why nothing may move now.
    pub pause: Option<String>,
    /// The brokers that cause the pause, if any do.
    pub awaited_brokers: Vec<NodeId>,
}

impl Snapshot {
    pub(crate) fn brokers_with(&self, liveness: Liveness) -> Vec<NodeId> {
        self.brokers.iter().filter(|(_, broker)| broker.liveness == liveness).map(|(id, _)| *id).collect()
    }

    /// Returns the controller's status of a broker. Without one, a live broker counts as up.
    pub(crate) fn status(&self, node: NodeId) -> BrokerStatus {
        let condition = if self.is_up(node) { BrokerCondition::Up } else { BrokerCondition::Down };
        let assumed = BrokerStatus { is_in_maintenance: self.maintenance.contains(&node), ..condition.into() };
        self.statuses.get(&node).copied().unwrap_or(assumed)
    }

    /// Returns what a broker has reported about the volume of a log directory.
    pub(crate) fn volume_usage(&self, node: NodeId, log_dir: &str) -> Option<&VolumeUsage> {
        self.reports.iter().find_map(|(reporter, report)| {
            let NodeProblem::LowSpace(usage) = report else { return None };
            (*reporter == node && *usage.log_dir == *log_dir).then_some(usage)
        })
    }

    pub(crate) fn is_up(&self, node: NodeId) -> bool {
        self.brokers.get(&node).is_some_and(|broker| broker.liveness == Liveness::Up)
    }
}

impl Partition {
    pub(crate) const fn replication(&self) -> Replication {
        Replication {
            has_leader: self.leader.is_some(),
            replicas: self.replicas.len(),
            adding: self.adding.len(),
            in_sync: self.isr.len(),
        }
    }

    /// Iterates over the replicas, without those that a reassignment is adding.
    pub(crate) fn established_replicas(&self) -> impl Iterator<Item = NodeId> {
        self.replicas.iter().copied().filter(|node| !self.adding.contains(node))
    }

    /// Returns the replicas that should be in sync, but are not, sorted by id.
    pub(crate) fn missing_replicas(&self) -> Vec<NodeId> {
        let mut missing = Vec::from_iter(self.established_replicas().filter(|node| !self.isr.contains(node)));
        missing.order();
        missing
    }
}
