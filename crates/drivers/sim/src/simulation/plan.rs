//! The parameters of a simulation: its topics, groups, transactions and faults.

use std::ops::Range;

use ottla_engine::metadata::SHARE_STATE_TOPIC;
use ottla_protocol::ids::NodeId;
use ottla_storage::{CrashKind, JournalConfig};
use ottla_storage_api::remote::REMOTE_LOG_METADATA_TOPIC;

use super::InjectedBug;
use super::planned_clients::{PlannedGroup, PlannedShareGroup, PlannedTransactions};
use super::planned_tiering::PlannedTiering;
use crate::planned_topic::PlannedTopic;
use crate::random::Random;

/// The time between two rounds of self-healing, in ms.
pub(super) const HEALING_INTERVAL_MS: u64 = 300;
/// How long a fenced node may be down before self-healing replaces it, in ms.
pub(super) const NODE_TIMEOUT_MS: u64 = 600;

/// The share group's dead-letter topic, by its default name. That lacks `topic-`, so its fsyncs are never dropped.
pub(super) const DEAD_LETTER_TOPIC: &str = "dlq.queue";

/// Picks either no journal or a small one that fills up often.
fn journal_of(seed: u64) -> JournalConfig {
    let mut random = Random::stream(seed, "journal");
    let mut between = |low, high| u32::try_from(random.between(low, high)).unwrap_or(u32::MAX);
    JournalConfig {
        areas: if between(0, 5) == 0 { 0 } else { between(3, 5) },
        area_bytes: between(2_000, 60_000),
        block_bytes: between(512, 9_000),
    }
}

/// The faults that temporarily isolate machines in a cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct IsolationFaults {
    /// Whether nodes are paused.
    pub pauses: bool,
    /// Whether the network is partitioned between machines, or between machines and clients, in one or both directions.
    pub partitions: bool,
    /// Whether links between machines, or between machines and clients, are slowed down.
    pub delays: bool,
}

/// The parameters of a simulation.
#[derive(Debug, Clone)]
pub struct Plan {
    /// The number of machines. Each runs one node.
    pub machines: usize,
    /// The number of controllers, which run on the first machines. All are voters, unless the quorum
    /// [is dynamic](Self::has_dynamic_quorum).
    pub voters: usize,
    /// Whether the controllers are not brokers too.
    pub has_dedicated_controllers: bool,
    /// Whether the quorum starts with one voter, and an operator adds and removes voters (KIP-853).
    pub changes_voters: bool,
    /// Whether the cluster starts as one node, leaves its replication to the defaults, and loses a disk once it has
    /// grown.
    pub grows: bool,
    /// The number of racks, or 0.
    pub racks: usize,
    /// The topics to create.
    pub topics: Vec<PlannedTopic>,
    /// Whether faults include crashes and graceful shutdowns at random times.
    pub has_crashes: bool,
    /// The kind of crash, which determines what data survives.
    pub crash: CrashKind,
    /// `ottla.flush.before.ack` of all nodes.
    pub flushes_before_ack: bool,
    /// Whether a machine sometimes loses power while its topics have unflushed data. The other machines either keep
    /// running or all crash too. After such a power loss, acknowledged records survive only through replication.
    pub loses_unflushed: bool,
    /// Whether eligible leader replicas (KIP-966) are enabled.
    pub has_elr: bool,
    /// Whether a machine sometimes restarts with an empty disk, or with an image of its disk from an earlier boot.
    pub swaps_disks: bool,
    /// Whether faults include damage to the metadata log, its snapshots and `quorum-state`.
    pub damages_metadata: bool,
    /// Whether any faults are injected.
    pub has_faults: bool,
    /// The approximate mean time between faults, in µs.
    pub fault_every_us: u64,
    /// Whether faults include I/O errors. One kind of disk operation then fails on topic logs until the node restarts.
    pub has_disk_errors: bool,
    /// Whether faults include dropped fsyncs: the disk reports success for fsyncs of topic files without persisting the
    /// data.
    pub drops_fsyncs: bool,
    /// Whether faults include damage to partition logs: bit rot, lost and misdirected writes, bad sectors, and
    /// truncated or deleted files.
    pub damages_logs: bool,
    /// The log directories. The first also holds the metadata log.
    pub log_dirs: &'static [&'static str],
    /// The journal settings of each log directory.
    pub journal: JournalConfig,
    /// Whether faults include a temporarily full disk.
    pub fills_up: bool,
    /// Whether faults include disks that are slow or hang for a few seconds.
    pub stalls_disks: bool,
    /// Whether one node gets a lasting fault after the drain phase, while the cluster has to keep accepting writes.
    pub checks_liveness: bool,
    /// Whether faults include connections that close just before or after a node applies a request.
    pub loses_requests: bool,
    /// Whether faults include skew and steps of the wall clocks.
    pub has_wrong_clocks: bool,
    /// Which isolation faults are enabled.
    pub isolation: IsolationFaults,
    /// How long a step usually keeps the node busy, at most, in µs. The inputs that arrive meanwhile share the next
    /// step.
    pub max_step_us: u64,
    /// The duration of the work phase, in µs.
    pub work_us: u64,
    /// Whether an admin client deletes records.
    pub deletes_records: bool,
    /// Whether an admin client deletes and re-creates topics.
    pub recreates_topics: bool,
    /// Whether an operator adds partitions to the topics.
    pub adds_partitions: bool,
    /// Whether an operator changes topic and broker configs.
    pub changes_configs: bool,
    /// Whether an operator changes the first topic's `cleanup.policy`. The checks still treat that topic as compacted.
    pub changes_policy: bool,
    /// Whether keys are deleted, and tombstones and markers expire while a node is down.
    pub expires_tombstones: bool,
    /// Whether an operator deletes a group and its offsets.
    pub deletes_groups: bool,
    /// Whether replicas are moved between brokers.
    pub reassigns: bool,
    /// Whether self-healing is on.
    pub heals: bool,
    /// Whether an operator takes brokers out for maintenance, also after the drain phase while a node has a lasting
    /// fault.
    pub maintains_brokers: bool,
    /// Whether an operator removes brokers, and adds their machines again with empty disks.
    pub removes_brokers: bool,
    /// The bytes per second at which replicas are moved between log directories, if they are.
    pub log_move_rate: Option<u64>,
    /// Whether ACLs protect the topics, and an intruder tries to access them.
    pub has_acls: bool,
    /// The quota of each producer, per broker. Consumers then have a quota too.
    pub quota_bytes_per_second: Option<u32>,
    /// Whether nodes have little memory, and a faulty client fills it.
    pub fills_memory: bool,
    /// Whether schemas are registered, and records are validated against them.
    pub validates_schemas: bool,
    /// The consumer group.
    pub group: PlannedGroup,
    /// The share group, if any.
    pub share_group: Option<PlannedShareGroup>,
    /// Whether there is a streams group (KIP-1071).
    pub has_streams_group: bool,
    /// The transactional clients, if any.
    pub transactions: Option<PlannedTransactions>,
    /// The use of remote storage, if any.
    pub tiering: Option<PlannedTiering>,
    /// The injected bug, if any.
    pub bug: InjectedBug,
    /// Whether node events are included in the report.
    pub keeps_events: bool,
    /// Whether this is the plan of a [`ManualSimulation`](super::ManualSimulation).
    pub is_manual: bool,
    /// Whether a [`Disaster`](super::Disaster) supplies the requests, the bucket and the times of the faults.
    pub is_scripted: bool,
}

impl Plan {
    /// Returns a plan for one node, without topics, faults or optional features.
    pub(super) fn plain(seed: u64) -> Self {
        Self {
            machines: 1,
            voters: 1,
            has_dedicated_controllers: false,
            changes_voters: false,
            grows: false,
            racks: 0,
            topics: Vec::new(),
            has_crashes: false,
            crash: CrashKind::Process,
            flushes_before_ack: true,
            loses_unflushed: false,
            has_elr: true,
            swaps_disks: false,
            damages_metadata: false,
            has_faults: false,
            fault_every_us: 4_000_000,
            has_disk_errors: false,
            drops_fsyncs: false,
            damages_logs: false,
            log_dirs: &["/data"],
            journal: journal_of(seed),
            fills_up: false,
            stalls_disks: false,
            checks_liveness: false,
            loses_requests: false,
            has_wrong_clocks: false,
            isolation: IsolationFaults::default(),
            max_step_us: 0,
            work_us: 0,
            deletes_records: false,
            recreates_topics: false,
            adds_partitions: false,
            changes_configs: false,
            changes_policy: false,
            expires_tombstones: false,
            deletes_groups: false,
            reassigns: false,
            heals: false,
            maintains_brokers: false,
            removes_brokers: false,
            log_move_rate: None,
            has_acls: false,
            fills_memory: false,
            quota_bytes_per_second: None,
            validates_schemas: false,
            group: PlannedGroup::of(seed),
            share_group: None,
            has_streams_group: false,
            transactions: None,
            tiering: None,
            bug: InjectedBug::None,
            keeps_events: false,
            is_manual: false,
            is_scripted: false,
        }
    }

    /// Returns this plan with the given transactional clients.
    #[cfg(test)]
    pub(crate) fn with_transactions(self, transactions: PlannedTransactions) -> Self {
        Self { transactions: Some(transactions), ..self }
    }

    /// Returns the plan of a manual simulation, which starts without machines.
    pub(super) fn manual(voters: usize) -> Self {
        Self {
            machines: 0,
            voters,
            has_dedicated_controllers: true,
            journal: JournalConfig { areas: 0, ..journal_of(0) },
            is_manual: true,
            // The explorer teaches Apache Kafka.
            flushes_before_ack: false,
            ..Self::plain(0)
        }
    }

    /// Returns the plan of one cluster in a disaster. Its nodes crash and are isolated, but their disks work.
    pub(super) fn in_disaster(machines: usize, voters: usize) -> Self {
        Self {
            machines,
            has_dedicated_controllers: false,
            has_crashes: true,
            isolation: IsolationFaults { pauses: true, partitions: machines > 1, delays: false },
            is_manual: false,
            is_scripted: true,
            ..Self::manual(voters)
        }
    }

    pub(super) const fn is_in_disaster(&self) -> bool {
        self.has_workload() && self.is_scripted
    }

    /// Returns whether the simulation creates its own topics and clients.
    pub(super) const fn has_clients(&self) -> bool {
        self.has_workload() && !self.is_scripted
    }

    /// Returns whether the nodes have remote storage, whose checks need every committed batch.
    pub(super) const fn has_bucket(&self) -> bool {
        self.tiering().is_some() || self.is_in_disaster()
    }

    /// Returns whether the simulation has its own clients, faults and checks, unlike a manual one. WebAssembly runs
    /// only manual simulations, so there the compiler leaves out whatever depends on this.
    pub(super) const fn has_workload(&self) -> bool {
        !cfg!(target_family = "wasm") && !self.is_manual
    }

    /// Returns the use of remote storage, which only a workload has.
    pub(super) const fn tiering(&self) -> Option<PlannedTiering> {
        if self.has_workload() { self.tiering } else { None }
    }

    /// Returns whether replicas are moved between log directories. Injected bugs do not follow a log that moves.
    #[must_use]
    pub fn moves_logs(&self) -> bool {
        self.log_move_rate.is_some() && self.bug == InjectedBug::None
    }

    pub(super) const fn has_broker_tasks(&self) -> bool {
        self.has_workload() && (self.maintains_brokers || self.removes_brokers)
    }

    /// Returns whether the quorum starts with one voter, and gets the others later (KIP-853).
    pub(super) const fn has_dynamic_quorum(&self) -> bool {
        self.changes_voters || self.grows
    }

    /// Returns the number of machines that start together.
    pub(super) const fn first_machines(&self) -> usize {
        if self.grows { 1 } else { self.machines }
    }

    /// Returns whether the nodes need cluster configuration.
    pub(super) const fn is_cluster(&self) -> bool {
        self.machines > 1 || self.is_manual
    }

    /// Returns the machines that run brokers. A manual simulation has only the start of this range.
    pub(super) const fn brokers(&self) -> Range<usize> {
        let first = if self.has_dedicated_controllers { self.voters } else { 0 };
        first..self.machines
    }

    /// Returns whether a machine runs a broker.
    pub(super) const fn is_broker(&self, at: usize) -> bool {
        at >= self.brokers().start
    }

    /// Returns the rack of a broker, if there are racks.
    pub(super) fn rack_of(&self, broker: NodeId) -> Option<String> {
        let number = usize::try_from(broker.get()).ok()?.checked_rem(self.racks)?;
        Some(format!("rack-{number}"))
    }

    /// Returns the `client.rack` of all consumers.
    pub(super) fn client_rack(&self) -> Option<String> {
        self.rack_of(NodeId::new(2))
    }

    /// Returns the node id of a machine. Brokers are numbered from 1 and dedicated controllers from 101.
    pub(super) fn node_id(&self, at: usize) -> NodeId {
        let id = match at.checked_sub(self.voters) {
            _ if !self.has_dedicated_controllers => at + 1,
            Some(broker) => broker + 1,
            None => at + 101,
        };
        NodeId::new(i32::try_from(id).unwrap_or(i32::MAX))
    }

    /// Returns the planned topic with this name, if any.
    pub(super) fn topic(&self, name: &str) -> Option<&PlannedTopic> {
        self.topics.iter().find(|planned| &*planned.name == name)
    }

    /// Returns whether a planned or internal topic is compacted.
    pub(super) fn is_compacted(&self, name: &str) -> bool {
        let is_internal_compacted = ![SHARE_STATE_TOPIC, DEAD_LETTER_TOPIC, REMOTE_LOG_METADATA_TOPIC].contains(&name);
        self.topic(name).map_or(is_internal_compacted, PlannedTopic::is_compacted)
    }

    /// Returns the highest replication factor of any topic.
    pub(super) fn replication_factor(&self) -> i16 {
        self.topics.iter().map(|topic| topic.replication_factor).max().unwrap_or(1)
    }
}
