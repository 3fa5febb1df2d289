//! The parameters of a simulation: its topics, groups, transactions and faults.

use std::sync::Arc;

use ottla_client_core::{Assignor, IsolationLevel, TransactionProtocol};
use ottla_engine::metadata::SHARE_STATE_TOPIC;
use ottla_protocol::ids::NodeId;
use ottla_protocol::messages::ApiKey;
use ottla_protocol::remote::REMOTE_LOG_METADATA_TOPIC;
use ottla_storage::{CrashKind, JournalConfig};

use super::InjectedBug;
use super::planned_tiering::PlannedTiering;
use crate::history::ShareRules;
use crate::planned_topic::PlannedTopic;
use crate::random::Random;

/// The share group's dead-letter topic. Its name does not contain `topic-`, so its fsyncs are never dropped.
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

/// Enables compaction on the first topic for a third of the seeds.
fn maybe_compact_first_topic(seed: u64, topics: &mut [PlannedTopic]) {
    let mut random = Random::stream(seed, "compaction");
    let Some(topic) = topics.first_mut() else { return };
    if !random.chance(1, 3) {
        return;
    }
    topic.configs.push(("cleanup.policy", "compact".to_owned()));
    topic.configs.push(("min.cleanable.dirty.ratio", format!("0.{}", random.below(7))));
    match random.below(4) {
        0 => topic.configs.push(("min.compaction.lag.ms", random.between(1, 3_000).to_string())),
        1 => topic.configs.push(("max.compaction.lag.ms", random.between(500, 5_000).to_string())),
        _ => {}
    }
}

/// The protocol that a group's members use.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum GroupProtocol {
    /// The classic protocol.
    Classic,
    /// The consumer protocol (KIP-848).
    Consumer,
    /// A mix of both. The group converts between protocols as members join and leave.
    Both,
}

/// A consumer group that subscribes to all topics.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PlannedGroup {
    /// The protocol that the members use.
    pub protocol: GroupProtocol,
    /// The number of members.
    pub members: u32,
    /// The number of static members (KIP-345) among them.
    pub static_members: u32,
    /// The assignor of classic members.
    pub assignor: Assignor,
}

impl PlannedGroup {
    fn of(seed: u64) -> Self {
        let mut random = Random::stream(seed, "group");
        let protocol = match random.below(5) {
            0 | 1 => GroupProtocol::Classic,
            2 => GroupProtocol::Both,
            _ => GroupProtocol::Consumer,
        };
        let members = u32::try_from(random.between(2, 4)).unwrap_or(2);
        let static_members = u32::try_from(random.below(3)).unwrap_or(0);
        // Mixed groups avoid the sticky assignors. Those assignors send user data, and a classic group whose members
        // send user data cannot be converted to the consumer protocol.
        let assignors: &[_] = match protocol {
            GroupProtocol::Both => &[Assignor::Range, Assignor::RoundRobin],
            _ => &[Assignor::Range, Assignor::RoundRobin, Assignor::Sticky, Assignor::CooperativeSticky],
        };
        Self { protocol, members, static_members, assignor: *random.pick(assignors) }
    }

    /// Returns whether the member with this index uses the consumer protocol.
    pub(super) fn uses_consumer_protocol(self, member: u32) -> bool {
        match self.protocol {
            GroupProtocol::Classic => false,
            GroupProtocol::Consumer => true,
            GroupProtocol::Both => member.is_multiple_of(2),
        }
    }
}

/// A share group that subscribes to all topics.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PlannedShareGroup {
    /// The number of members.
    pub members: u32,
    /// The configs that the checkers depend on.
    pub rules: ShareRules,
    /// `share.partition.max.record.locks`.
    pub max_record_locks: u32,
    /// `share.release.backoff.mode`.
    pub backoff_mode: &'static str,
}

impl PlannedShareGroup {
    fn of(seed: u64) -> Self {
        let mut random = Random::stream(seed, "share group");
        let rules = ShareRules {
            lock_ms: *random.pick(&[1_000, 1_000, 2_000]),
            delivery_limit: *random.pick(&[2, 3, 5]),
            is_read_committed: random.chance(1, 2),
            has_dead_letters: random.chance(2, 3),
            copies_records: random.chance(1, 2),
        };
        Self {
            members: *random.pick(&[2, 3, 4]),
            rules,
            max_record_locks: *random.pick(&[100, 100, 2_000]),
            backoff_mode: random.pick::<&str>(&["off", "fixed", "exponential"]),
        }
    }
}

/// The transactional clients, and the faults that are aimed at them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PlannedTransactions {
    /// The available transaction protocols. Each producer process picks one of them.
    pub protocols: &'static [TransactionProtocol],
    /// Whether two transactional producers share a transactional id, and so fence each other.
    pub has_rival: bool,
    /// The number of copiers, which are consume-transform-produce applications.
    pub copiers: u32,
    /// Whether copiers often stall in a transaction for longer than `max.poll.interval.ms`, and so lose their
    /// partitions. If set, `max.poll.interval.ms` is also shortened, so that a stalled copier usually resumes and tries
    /// to commit before its transaction times out.
    pub copiers_stall_often: bool,
    /// The isolation level of the consumer group.
    pub group_isolation: IsolationLevel,
    /// The APIs whose requests sometimes arrive late.
    pub late_apis: &'static [ApiKey],
    /// A request of an API in `late_apis` arrives late with probability `1 / late_one_in`.
    pub late_one_in: u64,
    /// Whether faults include crashing or isolating a coordinator after it accepts EndTxn and before it writes the
    /// markers.
    pub moves_coordinators: bool,
}

impl PlannedTransactions {
    /// Returns the transaction settings for a seed. [`Plan::of`] enables transactions for only some seeds.
    #[must_use]
    pub fn of(seed: u64) -> Self {
        use ApiKey::{AddOffsetsToTxn, AddPartitionsToTxn, EndTxn, Produce, TxnOffsetCommit};
        use TransactionProtocol::{Original, V2};
        const PROTOCOLS: &[&[TransactionProtocol]] = &[&[Original], &[V2], &[Original, V2]];
        const LATE_APIS: &[&[ApiKey]] = &[
            &[],
            &[EndTxn],
            &[EndTxn, Produce],
            &[AddOffsetsToTxn, AddPartitionsToTxn, EndTxn, Produce, TxnOffsetCommit],
        ];
        let mut random = Random::stream(seed, "transactions");
        Self {
            protocols: *random.pick(PROTOCOLS),
            has_rival: random.chance(1, 2),
            copiers: *random.pick(&[0, 2, 2]),
            copiers_stall_often: Random::stream(seed, "stalls").chance(1, 4),
            group_isolation: *random.pick(&[IsolationLevel::ReadUncommitted, IsolationLevel::ReadCommitted]),
            late_apis: *random.pick(LATE_APIS),
            late_one_in: random.between(4, 30),
            moves_coordinators: random.chance(2, 3),
        }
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

impl IsolationFaults {
    fn of(seed: u64) -> Self {
        let mut random = Random::stream(seed, "apartness");
        let mut half = || random.chance(1, 2);
        Self { pauses: half(), partitions: half(), delays: half() }
    }
}

/// The log directory layouts to choose from. Half of the seeds get a single directory.
const LOG_DIRS: &[&[&str]] = &[&["/data"], &["/data"], &["/data", "/more"], &["/data", "/more", "/most"]];

/// The parameters of a simulation.
#[derive(Debug, Clone)]
pub struct Plan {
    /// The number of machines. Each runs one node.
    pub machines: usize,
    /// The number of voters in the metadata quorum. They run on the first machines, and are also brokers, except in a
    /// manual simulation.
    pub voters: usize,
    /// The topics to create.
    pub topics: Vec<PlannedTopic>,
    /// The kind of crash, which determines what data survives.
    pub crash: CrashKind,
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
    /// truncated or deleted files. Requires three replicas on three machines, and no dropped fsyncs.
    pub damages_logs: bool,
    /// The log directories. The first also holds the metadata log.
    pub log_dirs: &'static [&'static str],
    /// The journal settings of each log directory.
    pub journal: JournalConfig,
    /// Whether faults include a temporarily full disk.
    pub fills_up: bool,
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
    /// Whether replicas are moved between brokers. Requires a broker without a replica, and no dropped fsyncs.
    pub reassigns: bool,
    /// The bytes per second at which replicas are moved between log directories, if they are. See
    /// [`Plan::moves_logs`] for the requirements.
    pub log_move_rate: Option<u64>,
    /// Whether ACLs protect the topics, and an intruder tries to access them.
    pub has_acls: bool,
    /// The quota of each producer, per broker. Consumers then have a quota too.
    pub quota_bytes_per_second: Option<u32>,
    /// Whether schemas are registered, and records are validated against them.
    pub validates_schemas: bool,
    /// The consumer group.
    pub group: PlannedGroup,
    /// The share group, if any.
    pub share_group: Option<PlannedShareGroup>,
    /// The transactional clients, if any. They cannot be combined with `drops_fsyncs` or `recreates_topics`.
    pub transactions: Option<PlannedTransactions>,
    /// The use of remote storage, if any. It cannot be combined with `drops_fsyncs`.
    pub tiering: Option<PlannedTiering>,
    /// The injected bug, if any.
    pub bug: InjectedBug,
    /// Whether node events are included in the report.
    pub keeps_events: bool,
    /// Whether this is the plan of a [`ManualSimulation`](super::ManualSimulation), whose controllers are not brokers.
    pub is_manual: bool,
    /// Whether a [`Disaster`](super::Disaster) supplies the requests, the bucket and the times of the faults.
    pub is_scripted: bool,
}

impl Plan {
    /// Returns the single-node plan for a seed. If it includes power losses, all topics flush every message before
    /// acknowledging it, because otherwise nothing is guaranteed to survive.
    #[must_use]
    pub fn of(seed: u64) -> Self {
        let mut random = Random::stream(seed, "plan");
        let is_power = random.chance(1, 2);
        let count = random.between(1, 4);
        let mut topics: Vec<PlannedTopic> = (0..count)
            .map(|at| {
                let mut configs = vec![("segment.ms", random.between(300, 6_000).to_string())];
                if is_power {
                    configs.push(("flush.messages", "1".to_owned()));
                } else if random.chance(1, 4) {
                    configs.push(("flush.messages", random.between(1, 50).to_string()));
                } else if random.chance(1, 4) {
                    configs.push(("flush.ms", random.between(1, 2_000).to_string()));
                }
                if random.chance(1, 3) {
                    configs.push(("retention.ms", random.between(2_000, 15_000).to_string()));
                }
                if random.chance(1, 6) {
                    configs.push(("retention.bytes", random.between(10_000, 200_000).to_string()));
                }
                if random.chance(1, 3) {
                    let codec = *random.pick(&["gzip", "snappy", "lz4", "zstd", "uncompressed"]);
                    configs.push(("compression.type", codec.to_owned()));
                }
                configs.push(("index.interval.bytes", random.between(0, 8_000).to_string()));
                PlannedTopic {
                    name: Arc::from(format!("topic-{at}")),
                    partitions: i32::try_from(random.between(1, 4)).unwrap_or(1),
                    replication_factor: 1,
                    configs,
                }
            })
            .collect();
        maybe_compact_first_topic(seed, &mut topics);
        let mut access = Random::stream(seed, "access");
        let mut plan = Self {
            machines: 1,
            voters: 1,
            topics,
            crash: if is_power {
                CrashKind::Power { reorders_dir_entries: random.chance(1, 2) }
            } else {
                CrashKind::Process
            },
            loses_unflushed: false,
            has_elr: true,
            swaps_disks: false,
            damages_metadata: false,
            isolation: IsolationFaults::default(),
            has_faults: !random.chance(1, 10),
            fault_every_us: random.between(500_000, 6_000_000),
            work_us: random.between(5_000_000, 25_000_000),
            deletes_records: random.chance(1, 3),
            has_disk_errors: random.chance(1, 3),
            recreates_topics: random.chance(1, 3),
            drops_fsyncs: random.chance(1, 2) && is_power,
            damages_logs: false,
            log_dirs: *random.pick(LOG_DIRS),
            fills_up: random.chance(1, 3),
            journal: journal_of(seed),
            max_step_us: *Random::stream(seed, "step time").pick(&[0, 0, 100, 1_000]),
            reassigns: false,
            log_move_rate: *Random::stream(seed, "log moves").pick(&[None, None, Some(200_000), Some(1 << 40)]),
            has_acls: access.chance(1, 3),
            quota_bytes_per_second: *access.pick(&[None, None, None, None, Some(30_000), Some(100_000)]),
            validates_schemas: access.chance(1, 4),
            group: PlannedGroup::of(seed),
            share_group: None,
            transactions: None,
            tiering: None,
            bug: InjectedBug::None,
            keeps_events: false,
            is_manual: false,
            is_scripted: false,
        };
        // The classic protocol identifies topics by name and the consumer protocol by id, so a group does not mix the
        // two protocols when topics are re-created.
        if plan.recreates_topics && plan.group.protocol == GroupProtocol::Both {
            plan.group.protocol = GroupProtocol::Consumer;
        }
        // Transactions are not combined with dropped fsyncs or re-created topics. As in Apache Kafka, a transaction
        // hangs if its marker is lost to a dropped fsync or goes to a deleted topic of the same name.
        if !plan.drops_fsyncs && !plan.recreates_topics && Random::stream(seed, "transactional").chance(15, 16) {
            plan.transactions = Some(PlannedTransactions::of(seed));
        }
        if plan.has_workload() && !plan.drops_fsyncs && Random::stream(seed, "tiered").chance(1, 4) {
            plan = plan.with_tiering(seed);
        }
        if Random::stream(seed, "queue").chance(1, 3) { plan.with_share_group(seed) } else { plan }
    }

    /// Returns the seed's plan on three machines, with the given replication factor.
    #[must_use]
    pub fn of_cluster(seed: u64, replication_factor: i16) -> Self {
        let mut plan = Self { machines: 3, isolation: IsolationFaults::of(seed), ..Self::of(seed) };
        plan.voters = *Random::stream(seed, "voters").pick(&[1, 3]);
        plan.loses_unflushed = replication_factor > 1
            && plan.crash == CrashKind::Process
            && Random::stream(seed, "unflushed").chance(2, 3);
        plan.damages_logs =
            replication_factor == 3 && !plan.drops_fsyncs && Random::stream(seed, "damages").chance(1, 2);
        plan.reassigns = replication_factor == 2 && !plan.drops_fsyncs && Random::stream(seed, "moves").chance(1, 2);
        let mut random = Random::stream(seed, "lost data");
        plan.has_elr = random.chance(2, 3);
        plan.damages_metadata = random.chance(1, 2);
        plan.swaps_disks = random.chance(1, 2) && replication_factor > 2 && !plan.drops_fsyncs;
        // Faults are spread over more machines, so inject them more often.
        plan.fault_every_us /= 2;
        let mut random = Random::stream(seed, "replication");
        for topic in &mut plan.topics {
            topic.replication_factor = replication_factor;
            // Do not combine `min.insync.replicas=2` with dropped fsyncs. If a dropped fsync corrupts the leader's log,
            // its followers may never rejoin the ISR, which would block acks=all writes forever.
            if replication_factor > 2 && !plan.drops_fsyncs && random.chance(1, 2) {
                topic.configs.push(("min.insync.replicas", "2".to_owned()));
            }
        }
        plan
    }

    /// Returns a cluster plan with very frequent faults, for bugs that only show under stress.
    #[must_use]
    pub fn of_unstable_cluster(seed: u64) -> Self {
        Self {
            has_faults: true,
            fault_every_us: 300_000,
            isolation: IsolationFaults { pauses: true, partitions: true, delays: true },
            drops_fsyncs: false,
            damages_logs: false,
            recreates_topics: false,
            ..Self::of_cluster(seed, 3)
        }
    }

    /// Returns this plan with the given transactional clients, and with `drops_fsyncs` and `recreates_topics` disabled,
    /// because both are incompatible with transactions.
    #[must_use]
    pub fn with_transactions(self, transactions: PlannedTransactions) -> Self {
        Self { transactions: Some(transactions), drops_fsyncs: false, recreates_topics: false, ..self }
    }

    /// Returns this plan with the seed's share group, unless it already has one. The work phase is then shorter, which
    /// keeps the cost of a simulation about the same.
    #[must_use]
    pub fn with_share_group(self, seed: u64) -> Self {
        if self.share_group.is_some() {
            return self;
        }
        Self { share_group: Some(PlannedShareGroup::of(seed)), work_us: self.work_us * 3 / 5, ..self }
    }

    /// Returns this plan with the seed's remote storage, unless it already has one, and with `drops_fsyncs` disabled.
    /// The work phase is then shorter, as with a share group.
    #[must_use]
    pub fn with_tiering(mut self, seed: u64) -> Self {
        if self.tiering.is_some() {
            return self;
        }
        let tiering = Some(PlannedTiering::of(seed, &mut self.topics));
        Self { tiering, drops_fsyncs: false, work_us: self.work_us * 4 / 5, ..self }
    }

    /// Returns the plan of a manual simulation, which starts without machines.
    pub(super) fn manual(voters: usize) -> Self {
        Self {
            machines: 0,
            voters,
            topics: Vec::new(),
            crash: CrashKind::Process,
            log_dirs: &["/data"],
            journal: JournalConfig { areas: 0, ..journal_of(0) },
            max_step_us: 0,
            has_acls: false,
            share_group: None,
            transactions: None,
            tiering: None,
            is_manual: true,
            ..Self::of(0)
        }
    }

    /// Returns the plan of one cluster in a disaster. Its nodes crash and are isolated, but their disks work.
    pub(super) fn in_disaster(machines: usize, voters: usize) -> Self {
        Self {
            machines,
            isolation: IsolationFaults { pauses: true, partitions: machines > 1, delays: false },
            has_faults: false,
            has_disk_errors: false,
            drops_fsyncs: false,
            fills_up: false,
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

    /// Returns whether replicas are moved between log directories. That requires several directories, no dropped
    /// fsyncs and no injected bug.
    #[must_use]
    pub fn moves_logs(&self) -> bool {
        self.log_move_rate.is_some() && self.log_dirs.len() > 1 && !self.drops_fsyncs && self.bug == InjectedBug::None
    }

    /// Returns whether the nodes need cluster configuration.
    pub(super) const fn is_cluster(&self) -> bool {
        self.machines > 1 || self.is_manual
    }

    /// Returns the node id of a machine. Brokers are numbered from 1 and dedicated controllers from 101.
    pub(super) fn node_id(&self, at: usize) -> NodeId {
        let id = match at.checked_sub(self.voters) {
            _ if !self.is_manual => at + 1,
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
