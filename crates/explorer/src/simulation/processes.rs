//! Drives the clients' sockets and timers. A restarted client is a new process.

use std::collections::BTreeMap;

use ottla_client_core::{ConnectionId, Effect, Input, Now};
use ottla_engine::input::ConnectionId as Socket;
use ottla_engine::peer::Endpoint;
use ottla_protocol::ids::Timestamp;
use ottla_sim::simulation::ManualSimulation;

use super::Simulation;
use super::admin::AdminApp;
use super::app::{ClientApp, Context};
use super::consumer::ConsumerApp;
use super::producer::ProducerApp;
use crate::contract::Id;

/// The process id of the admin client, which is created first.
pub(super) const ADMIN_PROCESS: usize = 0;

pub(super) struct Processes {
    pub(super) admin: AdminApp,
    pub(super) producers: BTreeMap<usize, ProducerApp>,
    pub(super) consumers: BTreeMap<usize, ConsumerApp>,
    last: usize,
    sockets: BTreeMap<(usize, ConnectionId), Socket>,
    owners: BTreeMap<Socket, (usize, ConnectionId)>,
    /// The earliest pending alarm of each process.
    alarms: BTreeMap<usize, u64>,
}

impl Processes {
    pub(super) fn new(admin: AdminApp) -> Self {
        let (producers, consumers) = (BTreeMap::new(), BTreeMap::new());
        Self {
            admin,
            producers,
            consumers,
            last: ADMIN_PROCESS,
            sockets: BTreeMap::new(),
            owners: BTreeMap::new(),
            alarms: BTreeMap::new(),
        }
    }

    pub(super) const fn next_id(&mut self) -> usize {
        self.last += 1;
        self.last
    }

    pub(super) fn ids(&self) -> impl Iterator<Item = usize> {
        self.producers.keys().chain(self.consumers.keys()).copied().chain([ADMIN_PROCESS])
    }

    pub(super) fn id_of(&self, process: usize) -> Option<Id> {
        let client =
            self.producers.get(&process).map(ClientApp::id).or_else(|| self.consumers.get(&process).map(ClientApp::id));
        client.or_else(|| (process == ADMIN_PROCESS).then(|| self.admin.id()))
    }

    /// Returns the newest process of a producer. After a restart, its older processes may still be running while they
    /// wait for responses.
    pub(super) fn producer(&self, name: &str) -> Option<(usize, &ProducerApp)> {
        self.producers.iter().rfind(|(_, it)| &*it.spec().id == name).map(|(process, it)| (*process, it))
    }

    /// Returns the processes of a consumer or of a whole group.
    pub(super) fn consumers_of(&self, id: &Id) -> Vec<usize> {
        self.consumers.iter().filter(|(_, it)| id.contains(&it.id())).map(|(process, _)| *process).collect()
    }

    pub(super) fn owner_of(&self, socket: Socket) -> Option<(usize, ConnectionId)> {
        self.owners.get(&socket).copied()
    }

    /// Removes a closed socket and returns its owner.
    pub(super) fn remove_socket(&mut self, socket: Socket) -> Option<(usize, ConnectionId)> {
        let owner = self.owners.remove(&socket)?;
        self.sockets.remove(&owner);
        Some(owner)
    }

    fn app(&mut self, process: usize) -> Option<&mut dyn ClientApp> {
        match (self.producers.get_mut(&process), self.consumers.get_mut(&process)) {
            (Some(producer), _) => Some(producer),
            (_, Some(consumer)) => Some(consumer),
            _ if process == ADMIN_PROCESS => Some(&mut self.admin),
            _ => None,
        }
    }

    fn execute(&mut self, process: usize, effect: Effect, sim: &mut ManualSimulation) -> Option<()> {
        match effect {
            Effect::Connect { connection, host, port } => {
                let socket = sim.connect(process, &Endpoint { host, port })?;
                self.sockets.insert((process, connection), socket);
                self.owners.insert(socket, (process, connection));
            }
            Effect::Send { connection, frame } => {
                sim.send(*self.sockets.get(&(process, connection))?, frame.to_bytes().slice(4..))
            }
            Effect::Close { connection } => {
                let socket = *self.sockets.get(&(process, connection))?;
                self.remove_socket(socket);
                sim.close(socket);
            }
        }
        Some(())
    }
}

impl Simulation {
    /// Delivers one input to a process, runs its application and executes the resulting effects.
    pub(super) fn run(&mut self, process: usize, input: Input) {
        let (processes, mut cx) = self.context();
        let Some(app) = processes.app(process) else { return };
        app.client().step(cx.now, input);
        let wake_at = app.work(&mut cx).into_iter().chain(app.client().next_deadline()).min();
        let effects: Vec<Effect> = std::iter::from_fn(|| app.client().poll_effect()).collect();
        let has_exited = app.has_exited();
        for effect in effects {
            self.processes.execute(process, effect, &mut self.sim);
        }
        if has_exited {
            self.terminate(process);
        } else if let Some(at) = wake_at.filter(|at| self.processes.alarms.get(&process).is_none_or(|set| at < set)) {
            self.processes.alarms.insert(process, at);
            self.sim.set_alarm(process, at);
        }
    }

    /// Handles an alarm. An alarm that was replaced by another alarm still fires. So the process runs only if its
    /// current alarm is due.
    pub(super) fn on_alarm(&mut self, process: usize) {
        if self.processes.alarms.get(&process).is_some_and(|at| *at <= self.sim.now()) {
            self.processes.alarms.remove(&process);
            self.run(process, Input::Tick);
        }
    }

    /// Applies `action` to each consumer that `id` covers, then runs that consumer.
    pub(super) fn with_consumers(&mut self, id: &Id, action: impl Fn(&mut ConsumerApp, &mut Context<'_>)) {
        for process in self.processes.consumers_of(id) {
            let (processes, mut cx) = self.context();
            processes.consumers.entry(process).and_modify(|consumer| action(consumer, &mut cx));
            self.run(process, Input::Tick);
        }
    }

    /// Applies `action` to a producer, then runs it.
    pub(super) fn with_producer(&mut self, name: &str, action: impl FnOnce(&mut ProducerApp, &mut Context<'_>)) {
        let Some((process, _)) = self.processes.producer(name) else { return };
        let (processes, mut cx) = self.context();
        processes.producers.entry(process).and_modify(|producer| action(producer, &mut cx));
        self.run(process, Input::Tick);
    }

    /// Removes a process and closes its sockets.
    pub(super) fn terminate(&mut self, process: usize) {
        let open: Vec<_> = self.processes.sockets.keys().filter(|(of, _)| *of == process).copied().collect();
        for (_, connection) in open {
            self.processes.execute(process, Effect::Close { connection }, &mut self.sim);
        }
        self.processes.alarms.remove(&process);
        self.processes.producers.remove(&process);
        if let Some(consumer) = self.processes.consumers.remove(&process) {
            self.on_consumer_exit(&consumer);
        }
    }

    pub(super) fn clock(&self) -> Now {
        Now { mono_us: self.sim.now(), wall: Timestamp::new(self.sim.wall_ms()) }
    }

    fn context(&mut self) -> (&mut Processes, Context<'_>) {
        let (now, is_started) = (self.clock(), self.started_at.is_some());
        let Self { processes, recording, observer, sinks, .. } = self;
        (processes, Context { now, is_started, recording, observer, sinks })
    }
}
