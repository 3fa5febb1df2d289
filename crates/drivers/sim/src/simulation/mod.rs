//! The simulation consists of machines, clients, a network, and a clock that advances from event to event. Each machine
//! has a node and a faulty disk. One seed determines the whole run.
//!
//! | phase | clients | faults |
//! |---|---|---|
//! | setup | none; topics are created | none |
//! | work | all active | crashes, graceful shutdowns, disk and network faults |
//! | drain | finish pending work and read to the end | none |
//! | liveness, in some seeds | none; the simulation writes | one node has a lasting fault |
//! | maintenance, in some seeds | the same | the same, and the operator stops a broker |

mod access;
mod administration;
mod backup_requests;
mod broker_tasks;
mod bucket;
mod calls;
mod clients;
mod clocks;
mod compaction;
mod connections;
mod coordinator_faults;
mod damage;
mod disaster;
mod disk_swaps;
mod dump;
mod erasure;
mod executor;
mod faults;
mod features;
mod finish;
mod growth;
mod healing;
mod host;
mod images;
mod injected_bugs;
mod late_requests;
mod leaders;
mod ledger;
mod link_faults;
mod machine;
mod manual;
mod memory_flood;
mod metadata;
mod mirror;
mod network;
mod observation;
mod operator;
mod pauses;
mod plan;
mod planned_clients;
mod planned_tiering;
mod probes;
mod propagation;
mod queue;
mod racks;
mod random_plan;
mod raw;
mod reassignments;
mod replicas;
mod report_access;
mod request_faults;
mod schemas;
mod setup;
mod share_bugs;
mod share_group;
mod share_requests;
mod sick_node;
mod streams_group;
#[cfg(test)]
mod tests;
mod tiering;
mod tombstones;
mod traffic;
mod transaction_bugs;
mod transport;
mod wire;

use ottla_engine::input::ConnectionId;
use ottla_protocol::ids::{LogId, Offset, TopicId};
use ottla_runtime::faults::Rules;

use self::administration::Administration;
use self::broker_tasks::BrokerTasks;
use self::clients::SimClient;
use self::connections::{Connections, Packet};
use self::coordinator_faults::CoordinatorFault;
use self::damage::LogDamage;
pub use self::disaster::Disaster;
use self::disk_swaps::DiskSwaps;
pub use self::features::{Feature, Features};
use self::growth::Growth;
pub use self::host::Host;
use self::images::Images;
pub use self::injected_bugs::InjectedBug;
use self::late_requests::{DelayedRequest, LateRequests};
use self::leaders::Leaders;
use self::ledger::Ledger;
pub use self::link_faults::LinkFault;
use self::link_faults::LinkFaults;
use self::machine::Machine;
pub use self::manual::ManualSimulation;
use self::metadata::MetadataTracker;
pub use self::mirror::Mirroring;
use self::network::Network;
pub use self::observation::Observation;
use self::pauses::Pauses;
pub use self::plan::{IsolationFaults, Plan};
pub use self::planned_clients::{GroupProtocol, PlannedGroup, PlannedShareGroup, PlannedTransactions};
pub use self::planned_tiering::PlannedTiering;
use self::probes::Probes;
use self::propagation::Propagation;
use self::queue::Queue;
use self::reassignments::Move;
use self::schemas::Schemas;
use self::share_requests::ShareRequests;
use self::sick_node::Liveness;
use self::tiering::Tiering;
pub use self::traffic::SentFrame;
use crate::checkers::Anomaly;
use crate::client::{ClientEvent, Topic};
use crate::history::{Excuse, History, MachineFault};
pub use crate::planned_topic::PlannedTopic;
use crate::random::Random;

/// The wall clock at the start of a simulation: 2026-01-01T00:00:00Z, in ms.
const EPOCH_MS: i64 = 1_767_225_600_000;
/// How long clients may take to finish once faults are over, in µs.
const DRAIN_MAX_US: u64 = 120_000_000;
/// The additional time for each offset without an intact copy, in µs. Consumers skip such offsets one at a time.
const SKIP_OFFSET_US: u64 = 1_000_000;
/// How long topic creation may take, in µs.
const SETUP_MAX_US: u64 = 20_000_000;
/// A simulation that handles more events than this is considered stuck.
const EVENTS_MAX: u64 = 5_000_000;
/// After a node exits, its peers on healthy links notice within this many µs and stop receiving its responses. The node
/// stays down for at least this long.
const CLOSED_WITHIN_US: u64 = 2_000;
/// Time allowed for recovery from a full disk, in µs. A log that could not be opened is retried after 5 s; appends
/// succeed as soon as there is free space.
const SPACE_SEEN_WITHIN_US: u64 = 6_000_000;

/// How often a machine that the operator has stopped checks whether it may start, in µs.
const BOOT_RETRY_US: u64 = 100_000;

/// An entry in the event queue.
#[derive(Debug)]
enum ScheduledEvent {
    /// A machine boots.
    Boot { machine: usize },
    /// A node's task is due. It is ignored if `incarnation` is no longer the current one.
    Machine { machine: usize, incarnation: u32, task: machine::Task },
    /// A packet reaches one end of a connection.
    Arrival { connection: ConnectionId, packet: Packet },
    /// A node may be able to start the connection's next request.
    ReadyForRequest { connection: ConnectionId },
    /// A call on this connection may have timed out.
    CallTimeout { connection: ConnectionId },
    /// The caller disconnects if a packet delayed by a network partition has not arrived yet. `sent` is that packet's
    /// scheduled arrival time.
    PartitionTimeout { connection: ConnectionId, sent: u64 },
    /// A paused node resumes, if `incarnation` is still the current one.
    Resume { machine: usize, incarnation: u32 },
    /// Setup is retried.
    SetUp,
    /// A client connects to a machine that is serving.
    Connect { client: usize },
    /// A built-in client's timer fires.
    Wake { client: usize, set: u64 },
    /// An external client's alarm fires.
    Alarm { client: usize },
    /// The next random fault is injected.
    Fault,
    /// Damaged logs are checked, and another log may be damaged.
    Damage,
    /// Remote storage is checked, and may get a fault.
    Tiering,
    /// The simulation sends its own requests.
    Probe,
    /// A write of the liveness phase reaches the leader of the partition with this index.
    LivenessWrite { machine: usize, index: usize },
    /// The simulation asks for the share group's offsets.
    DescribeShareGroup,
    /// A delayed transactional request reaches its machine.
    LateRequest(Box<DelayedRequest>),
    /// The operator looks at a partition whose logs have diverged.
    Dispute(Box<machine::Dispute>),
    /// A full disk has free space again.
    SpaceFreed { machine: usize, incarnation: u32 },
    /// The drain phase starts.
    Drain,
}

/// The result of a simulation.
#[derive(Debug)]
pub struct Report {
    /// The client operations and their results.
    pub history: History,
    /// The violations found.
    pub anomalies: Vec<Anomaly>,
    /// All node events as JSON lines, if the plan keeps them.
    pub events: Vec<String>,
    /// The number of machine crashes.
    pub crashes: u32,
    /// The number of clusters that were restored and started, which only a [`Disaster`] does. In a [`Mirroring`], the
    /// number of copies that have failed and were made again.
    pub restores: u32,
    /// The simulated duration, in µs.
    pub elapsed_us: u64,
}

/// A deterministic simulation of a cluster, its clients and random faults.
pub struct Simulation {
    plan: Plan,
    now: u64,
    /// The wall clock at simulation time 0, in ms.
    epoch_ms: i64,
    queue: Queue<ScheduledEvent>,
    machines: Vec<Machine>,
    connections: Connections,
    clients: Vec<SimClient>,
    topics: Vec<Topic>,
    network_faults: Network,
    link_faults: LinkFaults,
    pauses: Pauses,
    disk_swaps: DiskSwaps,
    growth: Growth,
    late_requests: LateRequests,
    rules: Rules,
    /// The fault to inject into the next coordinator that ends a transaction.
    coordinator_fault: Option<CoordinatorFault>,
    network: Random,
    faults: Random,
    damage: LogDamage,
    probes: Probes,
    probe_random: Random,
    administration: Administration,
    broker_tasks: BrokerTasks,
    schemas: Schemas,
    liveness: Liveness,
    share_requests: ShareRequests,
    /// The topics, if the share group had finished them all at the latest check after the last write.
    drained_share_topics: Vec<TopicId>,
    undone_move: Option<Move>,
    history: History,
    propagation: Propagation,
    leaders: Leaders,
    metadata: MetadataTracker,
    images: Images,
    ledger: Ledger,
    tiering: Tiering,
    /// The data lost to dropped fsyncs, as (log, first lost offset, recovered log end offset, detection time). Topic
    /// names are looked up at the end of the run, because clients may not have seen a topic yet when its loss is
    /// detected.
    losses: Vec<(LogId, Offset, Offset, u64)>,
    anomalies: Vec<Anomaly>,
    events: Vec<String>,
    /// Pending observations of a manual simulation.
    observations: Vec<Observation>,
    /// The frames that a manual simulation has not reported yet.
    sent_frames: Vec<SentFrame>,
    is_draining: bool,
    next_value: u64,
    next_correlation: i32,
}

impl Simulation {
    /// Creates the simulation for a seed and a plan.
    #[must_use]
    pub fn new(seed: u64, plan: Plan) -> Self {
        let mut queue = Queue::default();
        for machine in 0..plan.first_machines() {
            queue.push(0, ScheduledEvent::Boot { machine });
        }

        if plan.has_faults && plan.damages_logs {
            queue.push(0, ScheduledEvent::Damage);
        }

        let is_cluster = plan.machines > 1;
        let is_replicated = plan.replication_factor() > 1;
        let share_rules = plan.share_group.map(|planned| planned.rules);
        let history = History { is_cluster, is_replicated, share_rules, ..History::default() };
        let tiering = Tiering::new(seed);
        let mut machines: Vec<_> = (0..plan.machines).map(|at| Machine::new(seed, &plan, at)).collect();
        machines.iter_mut().for_each(|it| it.remote.bucket = plan.tiering().map(|_| tiering.bucket.clone()));

        Self {
            machines,
            connections: Connections::default(),
            clients: if plan.has_clients() { clients::build_clients(seed, &plan) } else { Vec::new() },
            rules: request_faults::rules_of(seed, &plan),
            plan,
            now: 0,
            epoch_ms: EPOCH_MS,
            queue,
            topics: Vec::new(),
            network_faults: Network::new(seed),
            link_faults: LinkFaults::default(),
            pauses: Pauses::default(),
            disk_swaps: DiskSwaps::new(seed),
            growth: Growth::new(seed),
            late_requests: LateRequests::new(seed),
            coordinator_fault: None,
            network: Random::stream(seed, "network"),
            faults: Random::stream(seed, "faults"),
            damage: LogDamage::new(seed),
            probes: Probes::default(),
            probe_random: Random::stream(seed, "probes"),
            administration: Administration::default(),
            broker_tasks: BrokerTasks::new(seed),
            schemas: Schemas::default(),
            liveness: Liveness::default(),
            share_requests: ShareRequests::default(),
            drained_share_topics: Vec::new(),
            undone_move: None,
            history,
            propagation: Propagation::default(),
            leaders: Leaders::default(),
            metadata: MetadataTracker::default(),
            images: Images::default(),
            ledger: Ledger::default(),
            tiering,
            losses: Vec::new(),
            anomalies: Vec::new(),
            events: Vec::new(),
            observations: Vec::new(),
            sent_frames: Vec::new(),
            is_draining: false,
            next_value: 0,
            next_correlation: 0,
        }
    }

    /// Runs the simulation to completion and checks its history.
    #[must_use]
    pub fn run(mut self) -> Report {
        let mut drain_started_at = None;
        let mut handled = 0;
        while self.step() {
            handled += 1;
            if handled > EVENTS_MAX {
                self.report_stuck();
                break;
            }

            if self.is_draining {
                let started_at = *drain_started_at.get_or_insert(self.now);
                if self.is_done() {
                    self.history.is_drained = true;
                    self.await_absence(Self::find_unfinished_change);

                    if self.plan.grows {
                        self.await_growth();
                    }
                    if self.history.is_replicated {
                        self.await_convergence();
                    }

                    if self.plan.heals || self.plan.grows {
                        self.await_balance();
                    }
                    if self.plan.tiering().is_some() {
                        self.await_remote_storage();
                    }

                    if self.plan.deletes_records {
                        self.await_erasure();
                    }
                    if self.plan.checks_liveness && self.anomalies.is_empty() {
                        self.check_liveness();
                    }
                    if self.plan.maintains_brokers && self.anomalies.is_empty() {
                        self.check_safe_stop();
                    }

                    break;
                }

                if let Some(hanging) = self.find_hanging_transaction() {
                    self.anomalies.push(hanging);
                    break;
                }

                let overdue_us = (self.now - started_at).checked_sub(DRAIN_MAX_US);
                let lost_offsets = || self.machines.iter().map(Machine::unrepairable_offsets).sum::<u64>();
                if self.history.is_unexcused("no-progress", overdue_us.is_some(), Excuse::Damage, |_| {
                    overdue_us <= Some(lost_offsets() * SKIP_OFFSET_US)
                }) {
                    self.report_stuck();
                    break;
                }
            } else if self.topics.is_empty() && self.now > SETUP_MAX_US {
                let detail = "the topics were not created in time".to_owned();
                self.anomalies.push(Anomaly { name: "no-topic", detail });
                break;
            }
        }

        self.finish()
    }

    /// Processes the next event. Returns false if the queue is empty.
    fn step(&mut self) -> bool {
        let Some((at, event)) = self.queue.pop() else { return false };
        self.now = self.now.max(at);
        self.handle(event);
        true
    }

    /// Runs for `us` µs of simulation time.
    fn run_for(&mut self, us: u64) {
        let until = self.now + us;
        while self.now < until && self.step() {}
    }

    fn wall(&self) -> i64 {
        self.epoch_ms + i64::try_from(self.now / 1000).unwrap_or(0)
    }

    fn is_done(&self) -> bool {
        self.machines.iter().all(Machine::is_serving)
            && self.clients.iter().all(|entry| entry.client.is_done())
            && !self.ledger.has_open_transaction()
            && self.is_share_group_drained()
            && self.is_streams_group_stable()
    }

    fn report_stuck(&mut self) {
        let pending: Vec<usize> = (0..self.clients.len())
            .filter(|at| self.clients.get(*at).is_some_and(|entry| !entry.client.is_done()))
            .collect();
        let serving: Vec<usize> = self.serving().collect();

        let leaderless = self.metadata.partitions().filter(|(.., partition)| partition.leader.is_none());
        let leaderless: Vec<String> = leaderless.map(|(log, _, partition)| format!("{log}: {partition:?}")).collect();
        let detail = format!(
            "{} s after the last fault, clients {pending:?} are not done{}{} (machines serving: {serving:?} of {}; \
             leaderless partitions: {leaderless:?})",
            DRAIN_MAX_US / 1_000_000,
            if self.is_share_group_drained() { "" } else { ", and the share group has lag" },
            if self.is_streams_group_stable() { "" } else { ", and the streams group is not stable" },
            self.machines.len()
        );
        self.anomalies.push(Anomaly { name: "no-progress", detail });
    }

    fn handle(&mut self, event: ScheduledEvent) {
        let Some(event) = self.defer_if_paused(event) else { return };
        if self.plan.tiering().is_some() {
            self.apply_bucket_writes();
        }

        match event {
            ScheduledEvent::Boot { machine } => self.boot(machine),
            ScheduledEvent::Machine { machine, incarnation, task } => {
                if let Some(machine) =
                    self.machines.get_mut(machine).filter(|machine| machine.incarnation() == incarnation)
                {
                    machine.run_task(self.now, self.epoch_ms, task);
                }
            }
            ScheduledEvent::Arrival { connection, packet } => self.on_packet(connection, packet),
            ScheduledEvent::ReadyForRequest { connection } => self.process_requests(connection),
            ScheduledEvent::CallTimeout { connection } => self.check_call_timeouts(connection),
            ScheduledEvent::PartitionTimeout { connection, sent } => self.on_partition_timeout(connection, sent),
            ScheduledEvent::Resume { machine, incarnation } => {
                if self.machines.get(machine).is_some_and(|machine| machine.incarnation() == incarnation) {
                    self.resume(machine);
                }
            }
            ScheduledEvent::Alarm { client } => self.observations.push(Observation::Alarm(client)),
            _ if !self.plan.has_workload() => unreachable!("only a workload schedules the other events"),
            ScheduledEvent::SetUp => self.set_up(),
            ScheduledEvent::Connect { client } => self.connect(client),
            ScheduledEvent::Wake { client, set } => {
                if self.clients.get(client).is_some_and(|m| m.wake == set) {
                    self.deliver(client, ClientEvent::Wake);
                }
            }
            ScheduledEvent::Fault => self.inject_fault(),
            ScheduledEvent::Damage => self.on_damage_timer(),
            ScheduledEvent::Tiering => self.on_tiering_timer(),
            ScheduledEvent::Probe => self.on_probe_timer(),
            ScheduledEvent::LivenessWrite { machine, index } => self.write_for_liveness(machine, index),
            ScheduledEvent::DescribeShareGroup => self.describe_share_group(),
            ScheduledEvent::LateRequest(request) => self.deliver_late_request(*request),
            ScheduledEvent::Dispute(dispute) => self.settle(dispute),
            ScheduledEvent::SpaceFreed { machine, incarnation } => self.free_disk(machine, incarnation),
            ScheduledEvent::Drain if self.plan.grows => self.lose_disk_or_drain(),
            ScheduledEvent::Drain => self.drain(),
        }

        self.finish_event();
    }

    /// Checks and processes what the machines have done.
    fn finish_event(&mut self) {
        // A manual simulation is not checked, because the code that drives it may break guarantees on purpose.
        if self.plan.has_workload() {
            // Track metadata first, because the responses checked below may depend on it.
            self.track_metadata();
            self.check_images();
            self.track_added_partitions();
        }

        for machine in 0..self.machines.len() {
            if self.machines[machine].has_output() {
                self.process_output(machine);
            }
        }

        if self.plan.has_workload() && self.history.is_cluster {
            self.track_propagation();
            self.track_emptied_disks();
            self.track_missing_logs();
        }
    }

    fn boot(&mut self, at: usize) {
        if self.broker_tasks.keeps_down(at) {
            return self.queue.push(self.now + BOOT_RETRY_US, ScheduledEvent::Boot { machine: at });
        }

        let Some(machine) = self.machines.get_mut(at) else { return };
        if !self.damage.is_outstanding() {
            machine.keep_old_disk();
        }
        let found = machine.boot(self.now, self.epoch_ms);
        self.anomalies.extend(found);
    }

    /// Processes a machine's pending tasks, calls, responses and state changes.
    fn process_output(&mut self, at: usize) {
        let Some(machine) = self.machines.get_mut(at) else { return };
        machine.move_observations(&mut self.observations);
        self.anomalies.extend(machine.take_anomalies());
        self.events.extend(machine.take_events());

        let truncations = machine.take_truncations();
        self.losses.extend(machine.take_losses().into_iter().map(|(log, from, end)| (log, from, end, self.now)));

        let elections = machine.take_elections();

        // A disaster takes the batches itself.
        let batches = if self.plan.is_in_disaster() { Vec::new() } else { machine.take_committed_batches() };
        let disputes = machine.take_disputes();
        if self.plan.has_workload() {
            for epoch in elections {
                self.anomalies.extend(self.metadata.elected(epoch, at));
            }

            for dispute in disputes {
                self.queue.push(self.now, ScheduledEvent::Dispute(Box::new(dispute)));
            }

            for (log, batch) in batches.iter().filter(|(_, batch)| batch.summary.is_transactional) {
                self.anomalies.extend(self.ledger.add(*log, batch));
            }
        }

        if self.plan.tiering().is_some() {
            batches.iter().for_each(|(log, batch)| self.on_committed(*log, batch));
            self.check_remote_output(at);
        }

        let machine = &mut self.machines[at];
        let incarnation = machine.incarnation();
        for (time, task) in machine.take_tasks() {
            self.queue.push(time.max(self.now), ScheduledEvent::Machine { machine: at, incarnation, task });
        }

        let mut calls = machine.take_calls();
        let responses = machine.take_responses();
        let is_ready = machine.take_ready();
        let has_stopped = machine.take_stopped();
        let registered = machine.take_registry_responses();

        for connection in machine.take_unblocked() {
            if self.connections.get_mut(connection).is_some_and(|it| !it.backlog.is_empty()) {
                self.queue.push(self.now, ScheduledEvent::ReadyForRequest { connection });
            }
        }

        self.check_truncations(at, &truncations);
        let downtime_us = self.interrupt_coordinator(at, &mut calls, &responses);
        for call in calls {
            self.call(at, call);
        }

        for response in responses {
            self.send_response(incarnation, response);
        }

        for (number, response) in registered {
            self.on_registered(at, number, &response);
        }

        if is_ready {
            self.on_ready(at);
        }
        if let Some(us) = downtime_us {
            self.crash_for(at, us);
        }

        if has_stopped {
            self.open_fault_window(at, MachineFault::Down);
            self.close_all(at);

            if self.plan.is_manual {
                return self.observations.push(Observation::Stopped(at));
            }

            let pause = self.faults.between(CLOSED_WITHIN_US, 500_000);
            self.queue.push(self.now + pause, ScheduledEvent::Boot { machine: at });
        }
    }

    /// Handles a machine becoming ready to serve clients.
    fn on_ready(&mut self, machine: usize) {
        for kind in [MachineFault::DiskFull, MachineFault::DiskFailed, MachineFault::Down] {
            self.close_fault_windows(machine, kind, self.now);
        }
        self.note_missing_logs(machine);

        if !self.topics.is_empty() {
            self.connect_all();
        } else if self.plan.has_clients() && self.machines[..self.plan.first_machines()].iter().all(Machine::is_serving)
        {
            self.set_up();
        }

        self.process_backlog(machine);
    }
}
