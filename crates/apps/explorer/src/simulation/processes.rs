//! Drives the clients' sockets and timers. A restarted client is a new process.

use ottla_client_core::{ConnectionId, Effect, Input, Now};
use ottla_collections::OrdMap;
use ottla_engine::input::ConnectionId as Socket;
use ottla_engine::peer::Endpoint;
use ottla_protocol::ids::Timestamp;
use ottla_sim::simulation::ManualSimulation;

use super::Simulation;
use super::admin::AdminApp;
use super::app::ClientApp;
use super::consumer::ConsumerApp;
use super::context::Context;
use super::member::{AfterStop, Member};
use super::producer::ProducerApp;
use super::registry_server::RegistryApp;
use super::share_consumer::ShareConsumerApp;
use crate::contract::Id;

pub(super) const ADMIN_PROCESS: usize = 0;
/// The registry keeps its process id across restarts.
pub(super) const REGISTRY_PROCESS: usize = 1;

/// One connection of one client of a process.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Owner {
    process: usize,
    /// An index into [`ClientApp::clients`].
    client: usize,
    pub(super) connection: ConnectionId,
}

pub(super) struct Processes {
    pub(super) admin: AdminApp,
    pub(super) registry: RegistryApp,
    pub(super) producers: OrdMap<usize, ProducerApp>,
    pub(super) consumers: OrdMap<usize, ConsumerApp>,
    pub(super) share_consumers: OrdMap<usize, ShareConsumerApp>,
    last: usize,
    sockets: OrdMap<Owner, Socket>,
    owners: OrdMap<Socket, Owner>,
    /// The earliest pending alarm of each process.
    alarms: OrdMap<usize, u64>,
}

impl Processes {
    pub(super) fn new(admin: AdminApp) -> Self {
        Self {
            admin,
            registry: RegistryApp::default(),
            producers: OrdMap::new(),
            consumers: OrdMap::new(),
            share_consumers: OrdMap::new(),
            last: REGISTRY_PROCESS,
            sockets: OrdMap::new(),
            owners: OrdMap::new(),
            alarms: OrdMap::new(),
        }
    }

    pub(super) const fn next_id(&mut self) -> usize {
        self.last += 1;
        self.last
    }

    pub(super) fn ids(&self) -> impl Iterator<Item = usize> {
        self.producers
            .keys()
            .copied()
            .chain(self.members().map(|(process, _)| process))
            .chain([ADMIN_PROCESS, REGISTRY_PROCESS])
    }

    pub(super) fn id_of(&self, process: usize) -> Option<Id> {
        match process {
            ADMIN_PROCESS => Some(self.admin.id()),
            REGISTRY_PROCESS => Some(self.registry.id()),
            _ => (self.producers.get(&process).map(ClientApp::id))
                .or_else(|| self.consumers.get(&process).map(ClientApp::id))
                .or_else(|| self.share_consumers.get(&process).map(ClientApp::id)),
        }
    }

    /// Returns the newest process of a producer. After a restart, its older processes may still be running while they
    /// wait for responses.
    pub(super) fn producer(&self, name: &str) -> Option<(usize, &ProducerApp)> {
        self.producers.iter().rfind(|(_, it)| &*it.spec().id == name).map(|(process, it)| (*process, it))
    }

    /// Returns the processes in groups of both types.
    pub(super) fn members(&self) -> impl Iterator<Item = (usize, &Member)> + Clone {
        let consumers = self.consumers.iter().map(|(process, it)| (*process, &it.member));
        consumers.chain(self.share_consumers.iter().map(|(process, it)| (*process, &it.member)))
    }

    /// Returns the processes of a consumer or of a whole group.
    pub(super) fn consumers_of(&self, id: &Id) -> Vec<usize> {
        self.members().filter(|(_, it)| id.contains(&it.id())).map(|(process, _)| process).collect()
    }

    pub(super) fn owner_of(&self, socket: Socket) -> Option<Owner> {
        self.owners.get(&socket).copied()
    }

    /// Removes a closed socket and returns its owner.
    pub(super) fn remove_socket(&mut self, socket: Socket) -> Option<Owner> {
        let owner = self.owners.remove(&socket)?;
        self.sockets.remove(&owner);
        Some(owner)
    }

    pub(super) fn app(&mut self, process: usize) -> Option<&mut dyn ClientApp> {
        match (self.producers.get_mut(&process), self.consumers.get_mut(&process)) {
            (Some(producer), _) => Some(producer),
            (_, Some(consumer)) => Some(consumer),
            _ if process == ADMIN_PROCESS => Some(&mut self.admin),
            _ if process == REGISTRY_PROCESS => Some(&mut self.registry),
            _ => Some(self.share_consumers.get_mut(&process)?),
        }
    }

    fn execute(&mut self, process: usize, client: usize, effect: Effect, sim: &mut ManualSimulation) -> Option<()> {
        let owner = |connection| Owner { process, client, connection };
        match effect {
            Effect::Connect { connection, host, port } => {
                let socket = sim.connect(process, &Endpoint { host, port })?;
                self.sockets.insert(owner(connection), socket);
                self.owners.insert(socket, owner(connection));
            }
            Effect::Send { connection, frame } => {
                sim.send(*self.sockets.get(&owner(connection))?, frame.to_bytes().slice(4..))
            }
            Effect::Close { connection } => {
                let socket = *self.sockets.get(&owner(connection))?;
                self.remove_socket(socket);
                sim.close(socket);
            }
        }

        Some(())
    }
}

impl Simulation {
    /// Lets the clients of a process handle their timers, and runs its application.
    pub(super) fn run(&mut self, process: usize) {
        let now = self.clock();
        let clients = self.processes.app(process).into_iter().flat_map(|app| app.clients());
        clients.for_each(|client| client.step(now, Input::Tick));
        self.run_application(process);
    }

    /// Delivers an input to the client that owns a connection, and runs its application.
    pub(super) fn deliver(&mut self, to: Owner, input: Input) {
        let now = self.clock();
        if self.processes.share_consumers.contains_key(&to.process) {
            // A record's lock must be visible by the time that its consumer receives it.
            self.observer.sample_share_groups(&self.sim, &mut self.recording);
        }

        if let Some(client) = self.processes.app(to.process).and_then(|app| app.clients().into_iter().nth(to.client)) {
            client.step(now, input);
            self.run_application(to.process);
        }
    }

    /// Runs the application of a process and executes the resulting effects.
    fn run_application(&mut self, process: usize) {
        let (processes, mut cx) = self.context();
        let Some(app) = processes.app(process) else { return };
        let mut deadlines = vec![app.work(&mut cx)];

        let mut effects = Vec::new();
        for (index, client) in app.clients().into_iter().enumerate() {
            deadlines.push(client.next_deadline());
            effects.extend(std::iter::from_fn(|| client.poll_effect()).map(|effect| (index, effect)));
        }

        let call = app.registry_client().and_then(|registry| {
            deadlines.push(registry.next_deadline(cx.now.mono_us));
            registry.take_call()
        });

        let has_exited = app.has_exited();
        for (client, effect) in effects {
            self.processes.execute(process, client, effect, &mut self.sim);
        }

        if has_exited {
            return self.terminate(process);
        }

        if let Some(at) = deadlines.into_iter().flatten().min() {
            self.wake(process, at);
        }
        if let Some(call) = call {
            self.call_registry(process, call);
        }

        self.deliver_replies();
    }

    /// Makes a process run no later than `at`.
    pub(super) fn wake(&mut self, process: usize, at: u64) {
        if self.processes.alarms.get(&process).is_none_or(|set| at < *set) {
            self.processes.alarms.insert(process, at);
            self.sim.set_alarm(process, at);
        }
    }

    /// Runs the process if its current alarm is due. The check is needed because a replaced alarm still fires.
    pub(super) fn on_alarm(&mut self, process: usize) {
        if self.processes.alarms.get(&process).is_some_and(|at| *at <= self.sim.now()) {
            self.processes.alarms.remove(&process);
            self.run(process);
        }
    }

    /// Requests a stop of each consumer that `id` covers.
    pub(super) fn stop_consumers(&mut self, id: &Id, after_stop: AfterStop) {
        for process in self.processes.consumers_of(id) {
            self.processes.consumers.entry(process).and_modify(|it| it.member.stop(after_stop));
            self.processes.share_consumers.entry(process).and_modify(|it| it.member.stop(after_stop));
            self.run(process);
        }
    }

    /// Runs each consumer that `id` covers. First applies `action` to it, unless it is in a share group.
    pub(super) fn with_consumers(&mut self, id: &Id, action: impl Fn(&mut ConsumerApp, &mut Context<'_>)) {
        for process in self.processes.consumers_of(id) {
            let (processes, mut cx) = self.context();
            processes.consumers.entry(process).and_modify(|consumer| action(consumer, &mut cx));
            self.run(process);
        }
    }

    /// Applies `action` to a producer, then runs it.
    pub(super) fn with_producer(&mut self, name: &str, action: impl FnOnce(&mut ProducerApp, &mut Context<'_>)) {
        let Some((process, _)) = self.processes.producer(name) else { return };
        let (processes, mut cx) = self.context();
        processes.producers.entry(process).and_modify(|producer| action(producer, &mut cx));
        self.run(process);
    }

    /// Removes a process and closes its sockets.
    pub(super) fn terminate(&mut self, process: usize) {
        let open: Vec<_> = self.processes.sockets.keys().filter(|owner| owner.process == process).copied().collect();
        for Owner { client, connection, .. } in open {
            self.processes.execute(process, client, Effect::Close { connection }, &mut self.sim);
        }

        self.processes.alarms.remove(&process);
        self.processes.producers.remove(&process);

        if let Some(consumer) = self.processes.consumers.remove(&process) {
            self.on_consumer_exit(&consumer.member, consumer.committed_unprocessed(self.recording.state()));
        } else if let Some(consumer) = self.processes.share_consumers.remove(&process) {
            self.on_consumer_exit(&consumer.member, Vec::new());
        }
    }

    pub(super) fn clock(&self) -> Now {
        Now { mono_us: self.sim.now(), wall: Timestamp::new(self.sim.wall_ms()) }
    }

    fn context(&mut self) -> (&mut Processes, Context<'_>) {
        let now = self.clock();
        let is_started = self.started_at.is_some();
        let Self { processes, recording, observer, sinks, .. } = self;
        (processes, Context { now, is_started, recording, observer, sinks })
    }
}
