//! Setup before time 0: nodes start, topics are created, clients connect and groups stabilize. This takes several
//! simulated seconds, which the user does not see.

use std::collections::VecDeque;

use ottla_client_core::{Admin, ClientConfig};
use ottla_collections::{OrdMap, OrdSet, Order as _};
use ottla_engine::config::check_properties;
use ottla_sim::random::Random;
use ottla_sim::simulation::ManualSimulation;

use super::Simulation;
use super::actions::addresses;
use super::admin::{self, AdminApp};
use super::consumer::ConsumerApp;
use super::messages::MessageLog;
use super::processes::{ADMIN_PROCESS, Processes};
use super::registry::Call;
use crate::contract::{
    Addition, Author, ClusterSpec, Code, Command, Compatibility, Detail, Id, MemberState, Name, RequestError,
    SCHEMAS_TOPIC, Spec, TimedCommand, TopicSpec,
};
use crate::observer::Observer;
use crate::recording::Recording;
use crate::scenario_runner::ScenarioRunner;

/// Maximum simulated time for setup.
const MAX_SETUP_US: u64 = 60_000_000;
/// Time for metadata to reach every node and for consumers to initialize their positions.
const PROPAGATION_US: u64 = 100_000;

impl Simulation {
    /// Builds the simulation of a spec, at time 0. `commands` are user commands, sorted by time.
    pub(crate) fn new(spec: &Spec, commands: &[TimedCommand]) -> Result<Self, RequestError> {
        spec.check()?;
        if let Some(error) = check_properties(&spec.cluster.properties()).errors.first() {
            return Err(Code::InvalidSpec.error(format!("{}: {}.", error.key, error.message)));
        }

        let mut simulation = Self::with_cluster(&spec.cluster, spec.seed);
        simulation.set_up(spec)?;
        simulation.started_at = Some(simulation.sim.now());

        let started_at = simulation.recording.record(Id::Cluster, Detail::RunBegan {});
        simulation.scenario = ScenarioRunner::new(spec, started_at)?;
        simulation.pending.extend(spec.script.iter().map(|it| (Author::Scenario, it.clone())));
        simulation.pending.extend(commands.iter().map(|it| (Author::You, it.clone())));
        simulation.pending.make_contiguous().order_by_key(|(_, command)| command.at_us);

        for process in simulation.processes.ids().collect::<Vec<_>>() {
            simulation.run(process);
        }

        simulation.log_messages();
        simulation.advance(0);
        Ok(simulation)
    }

    fn with_cluster(cluster: &ClusterSpec, seed: u64) -> Self {
        let mut sim = ManualSimulation::new(seed, cluster.controllers as usize);
        let mut recording = Recording::default();
        for _ in 0..cluster.controllers {
            let machine = sim.add_machine(cluster.properties());
            let ctrl = sim.node_id(machine).get();
            recording.record(Id::Controller(ctrl), Detail::ControllerAdded { ctrl });
        }

        for _ in 0..cluster.brokers {
            add_machine(cluster, &mut sim, &mut recording);
        }

        let config = ClientConfig { bootstrap_servers: addresses(&sim), ..ClientConfig::default() };
        Self {
            sim,
            recording,
            messages: MessageLog::default(),
            observer: Observer::new(cluster.micros("replica.lag.time.max.ms")),
            scenario: ScenarioRunner::default(),
            processes: Processes::new(AdminApp(
                Admin::new(config, seed).expect("a validated spec has at least one broker"),
            )),
            random: Random::stream(seed, "clients"),
            cluster: cluster.clone(),
            topics: OrdSet::new(),
            groups: OrdMap::new(),
            sinks: OrdMap::new(),
            restarts: OrdSet::new(),
            crashed_producers: OrdMap::new(),
            failed_consumers: OrdMap::new(),
            started_at: None,
            tick_at: 0,
            pending: VecDeque::new(),
            command_seqs: Vec::new(),
            steps: 0,
            stored_bytes: 0,
        }
    }

    fn set_up(&mut self, spec: &Spec) -> Result<(), RequestError> {
        (0..self.sim.machines()).for_each(|machine| self.boot(machine));
        self.wait_until("the brokers to start", |simulation| {
            simulation.recording.state().brokers.iter().all(|broker| !broker.is_fenced)
        })?;
        self.send_admin_request(admin::find_coordinator());
        self.wait_until("the group coordinators", |it| it.observer.has_coordinators())?;

        if let Some(registry) = spec.registry {
            self.set_up_registry(registry.compatibility)?;
        }

        for topic in &spec.topics {
            self.execute(&Command::Add(Addition::Topic { spec: topic.clone() }), Author::Scenario)?;
            self.wait_until("the topics", |it| it.recording.state().topic(&topic.id).is_some())?;
        }

        let groups = spec.groups.iter().map(|spec| Addition::Group { spec: spec.clone() });
        for client in groups.chain(spec.producers.iter().map(|spec| Addition::Producer { spec: spec.clone() })) {
            self.execute(&Command::Add(client), Author::Scenario)?;
        }

        self.wait_until("the clients to connect", Self::are_clients_ready)
    }

    fn set_up_registry(&mut self, compatibility: Compatibility) -> Result<(), RequestError> {
        self.start_registry();
        let (rf, min_isr) = self.cluster.internal_replication();
        let config = [("cleanup.policy", "compact".to_owned()), ("min.insync.replicas", min_isr.to_string())];
        let config = config.map(|(key, value)| (key.to_owned(), value)).into();
        let topic = TopicSpec { id: SCHEMAS_TOPIC.into(), partitions: 1, rf, replicas: Vec::new(), config };
        self.send_admin_request(admin::create_topic(&topic, self.recording.state()));

        if compatibility != Compatibility::default() {
            self.call_registry(ADMIN_PROCESS, Call::Configure(compatibility));
        }

        self.wait_until("Schema Registry", |simulation| {
            simulation
                .recording
                .state()
                .registry
                .iter()
                .all(|registry| registry.leader.is_some() && registry.compatibility == compatibility)
        })
    }

    fn are_clients_ready(&self) -> bool {
        let groups = &self.recording.state().groups;
        self.processes.producers.values().all(|producer| producer.is_ready())
            && self.processes.consumers.values().all(ConsumerApp::can_write)
            && groups.iter().filter_map(|it| it.rebalance.as_ref()).all(|it| it.ended_us.is_some())
            && groups
                .iter()
                .flat_map(|it| &it.members)
                .all(|it| matches!(it.state, MemberState::Active | MemberState::Idle))
    }

    /// Runs in intervals of `PROPAGATION_US` until `condition` holds at both the start and the end of an interval.
    fn wait_until(&mut self, what: &str, condition: impl Fn(&Self) -> bool) -> Result<(), RequestError> {
        while self.sim.now() < MAX_SETUP_US && !self.is_at_limit() {
            let held_before = condition(self);
            let seen = self.recording.last();
            let until = self.sim.now() + PROPAGATION_US;
            while !self.is_at_limit() && self.step(until) {}

            for event in self.recording.between(seen, self.recording.last()) {
                if matches!(event.detail, Detail::CommandRejected { .. } | Detail::NodeFailed { .. }) {
                    return Err(Code::InvalidSpec.error(self.recording.view(event).text + "."));
                }
            }

            if held_before && condition(self) {
                return Ok(());
            }
        }

        Err(Code::InvalidSpec.error(format!("With these settings, setup timed out while waiting for {what}.")))
    }

    pub(super) fn add_broker(&mut self) {
        let machine = add_machine(&self.cluster, &mut self.sim, &mut self.recording);
        self.boot(machine);
    }
}

/// Adds a broker's machine, assigning racks round-robin.
fn add_machine(cluster: &ClusterSpec, sim: &mut ManualSimulation, recording: &mut Recording) -> usize {
    let rack: Option<Name> = cluster.racks.iter().cycle().nth(sim.endpoints().count()).cloned();
    let mut properties = cluster.properties();
    properties.extend(rack.iter().map(|rack| ("broker.rack".to_owned(), rack.to_string())));

    let machine = sim.add_machine(properties);
    let broker = sim.node_id(machine).get();
    let session_us = cluster.micros("broker.session.timeout.ms");
    recording.record(Id::Broker(broker), Detail::BrokerAdded { broker, rack, session_us });
    machine
}
