//! Before time 0: nodes start, topics are created, clients connect and groups settle. It takes seconds in the world, and nobody has to watch.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use ottla_client_core::{Admin, ClientConfig, Input};
use ottla_engine::config::check_properties;
use ottla_sim::random::Random;
use ottla_sim::world::HeldWorld;

use super::Simulation;
use super::actions::addresses;
use super::admin::{self, Operator};
use super::processes::Processes;
use crate::contract::{
    Addition, Author, ClusterSpec, Code, Command, Detail, Id, MemberState, Name, Refusal, Spec, TimedCommand,
};
use crate::recording::Recording;
use crate::story::Story;
use crate::witness::Witness;

/// How long a world may take to be set up.
const SET_UP_MAX_US: u64 = 60_000_000;
/// In this time news reaches every node, and consumers find their positions.
const SPREAD_US: u64 = 100_000;

impl Simulation {
    /// The world of a spec at time 0. The commands are a person's, in the order of time.
    pub(crate) fn new(spec: &Spec, commands: &[TimedCommand]) -> Result<Self, Refusal> {
        spec.check()?;
        if let Some(fault) = check_properties(&spec.cluster.properties()).faults.first() {
            return Err(Code::InvalidSpec.because(format!("{}: {}.", fault.key, fault.message)));
        }
        let mut simulation = Self::of_cluster(&spec.cluster, spec.seed);
        simulation.set_up(spec)?;
        simulation.began = Some(simulation.world.now());
        let began = simulation.recording.record(Id::Cluster, Detail::RunBegan {});
        simulation.story = Story::new(spec, began)?;
        simulation.pending.extend(spec.script.iter().map(|it| (Author::Story, it.clone())));
        simulation.pending.extend(commands.iter().map(|it| (Author::You, it.clone())));
        simulation.pending.make_contiguous().sort_by_key(|(_, command)| command.at_us);
        for process in simulation.processes.numbers().collect::<Vec<_>>() {
            simulation.run(process, Input::Tick);
        }
        simulation.advance(0);
        Ok(simulation)
    }

    fn of_cluster(cluster: &ClusterSpec, seed: u64) -> Self {
        let (mut world, mut recording) = (HeldWorld::new(seed, cluster.controllers as usize), Recording::default());
        for _ in 0..cluster.controllers {
            let machine = world.add_machine(cluster.properties());
            let ctrl = world.node_id(machine).get();
            recording.record(Id::Controller(ctrl), Detail::ControllerAdded { ctrl });
        }
        for _ in 0..cluster.brokers {
            add_machine(cluster, &mut world, &mut recording);
        }
        let config = ClientConfig { bootstrap_servers: addresses(&world), ..ClientConfig::default() };
        Self {
            world,
            recording,
            witness: Witness::new(cluster.micros("replica.lag.time.max.ms")),
            story: Story::default(),
            processes: Processes::new(Operator(Admin::new(config, seed).expect("a cluster has a broker"))),
            random: Random::stream(seed, "clients"),
            cluster: cluster.clone(),
            topics: BTreeSet::new(),
            groups: BTreeMap::new(),
            sinks: BTreeMap::new(),
            restarts: BTreeSet::new(),
            began: None,
            tick_at: 0,
            pending: VecDeque::new(),
            given_after: Vec::new(),
            steps: 0,
            stored_bytes: 0,
        }
    }

    fn set_up(&mut self, spec: &Spec) -> Result<(), Refusal> {
        (0..self.world.machines()).for_each(|machine| self.boot(machine));
        self.wait_until("its brokers serve", |it| it.recording.state().brokers.iter().all(|broker| !broker.is_fenced))?;
        self.ask(admin::find_coordinator());
        self.wait_until("it has coordinators", |it| it.witness.has_coordinators())?;
        for topic in &spec.topics {
            self.carry_out(&Command::Add(Addition::Topic { spec: topic.clone() }), Author::Story)?;
            self.wait_until("it has its topics", |it| it.recording.state().topic(&topic.id).is_some())?;
        }
        let groups = spec.groups.iter().map(|spec| Addition::Group { spec: spec.clone() });
        for client in groups.chain(spec.producers.iter().map(|spec| Addition::Producer { spec: spec.clone() })) {
            self.carry_out(&Command::Add(client), Author::Story)?;
        }
        self.wait_until("its clients are ready", Self::are_clients_ready)
    }

    fn are_clients_ready(&self) -> bool {
        let groups = &self.recording.state().groups;
        self.processes.writers.values().all(|writer| writer.is_ready())
            && groups.iter().filter_map(|it| it.rebalance.as_ref()).all(|it| it.ended_us.is_some())
            && groups
                .iter()
                .flat_map(|it| &it.members)
                .all(|it| matches!(it.state, MemberState::Active | MemberState::Idle))
    }

    /// Runs until something has been so for a moment.
    fn wait_until(&mut self, what: &str, is_so: impl Fn(&Self) -> bool) -> Result<(), Refusal> {
        while self.world.now() < SET_UP_MAX_US && !self.is_at_limit() {
            let (was_so, seen, until) = (is_so(self), self.recording.last(), self.world.now() + SPREAD_US);
            while !self.is_at_limit() && self.step(until) {}
            for event in self.recording.between(seen, self.recording.last()) {
                if matches!(event.detail, Detail::CommandRefused { .. } | Detail::NodeFailed { .. }) {
                    return Err(Code::InvalidSpec.because(self.recording.view(event).text + "."));
                }
            }
            if was_so && is_so(self) {
                return Ok(());
            }
        }
        Err(Code::InvalidSpec.because(format!("With these settings the cluster never gets so far that {what}.")))
    }

    pub(super) fn add_broker(&mut self) {
        let machine = add_machine(&self.cluster, &mut self.world, &mut self.recording);
        self.boot(machine);
    }
}

/// Adds a broker's machine, in the next rack.
fn add_machine(cluster: &ClusterSpec, world: &mut HeldWorld, recording: &mut Recording) -> usize {
    let rack: Option<Name> = cluster.racks.iter().cycle().nth(world.endpoints().count()).cloned();
    let mut properties = cluster.properties();
    properties.extend(rack.iter().map(|rack| ("broker.rack".to_owned(), rack.to_string())));
    let machine = world.add_machine(properties);
    let (broker, session_us) = (world.node_id(machine).get(), cluster.micros("broker.session.timeout.ms"));
    recording.record(Id::Broker(broker), Detail::BrokerAdded { broker, rack, session_us });
    machine
}
