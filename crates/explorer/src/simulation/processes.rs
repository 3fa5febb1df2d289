//! The driver of the clients: their sockets and their alarms. A client that starts anew is another process.

use std::collections::BTreeMap;

use ottla_client_core::{ConnectionId, Effect, Input, Now};
use ottla_engine::input::ConnectionId as Socket;
use ottla_engine::peer::Endpoint;
use ottla_protocol::ids::Timestamp;
use ottla_sim::world::HeldWorld;

use super::Simulation;
use super::admin::Operator;
use super::consumer::Reader;
use super::producer::Writer;
use super::program::{Context, Program};
use crate::contract::Id;

/// The operator is there first.
pub(super) const OPERATOR: usize = 0;

pub(super) struct Processes {
    pub(super) operator: Operator,
    pub(super) writers: BTreeMap<usize, Writer>,
    pub(super) readers: BTreeMap<usize, Reader>,
    last: usize,
    sockets: BTreeMap<(usize, ConnectionId), Socket>,
    owners: BTreeMap<Socket, (usize, ConnectionId)>,
    /// The earliest alarm of each.
    alarms: BTreeMap<usize, u64>,
}

impl Processes {
    pub(super) fn new(operator: Operator) -> Self {
        let (writers, readers) = (BTreeMap::new(), BTreeMap::new());
        Self {
            operator,
            writers,
            readers,
            last: OPERATOR,
            sockets: BTreeMap::new(),
            owners: BTreeMap::new(),
            alarms: BTreeMap::new(),
        }
    }

    pub(super) const fn next_number(&mut self) -> usize {
        self.last += 1;
        self.last
    }

    pub(super) fn numbers(&self) -> impl Iterator<Item = usize> {
        self.writers.keys().chain(self.readers.keys()).copied().chain([OPERATOR])
    }

    pub(super) fn id_of(&self, process: usize) -> Option<Id> {
        let client =
            self.writers.get(&process).map(Program::id).or_else(|| self.readers.get(&process).map(Program::id));
        client.or_else(|| (process == OPERATOR).then(|| self.operator.id()))
    }

    /// The process that sends a producer's records. Former ones may still wait for their answers.
    pub(super) fn writer(&self, name: &str) -> Option<(usize, &Writer)> {
        self.writers.iter().rfind(|(_, it)| &*it.spec().id == name).map(|(process, it)| (*process, it))
    }

    /// The processes of a consumer or of a group.
    pub(super) fn readers_of(&self, id: &Id) -> Vec<usize> {
        self.readers.iter().filter(|(_, it)| id.contains(&it.id())).map(|(process, _)| *process).collect()
    }

    pub(super) fn owner_of(&self, socket: Socket) -> Option<(usize, ConnectionId)> {
        self.owners.get(&socket).copied()
    }

    /// A socket has closed. Returns whose it was.
    pub(super) fn forget(&mut self, socket: Socket) -> Option<(usize, ConnectionId)> {
        let owner = self.owners.remove(&socket)?;
        self.sockets.remove(&owner);
        Some(owner)
    }

    fn program(&mut self, process: usize) -> Option<&mut dyn Program> {
        match (self.writers.get_mut(&process), self.readers.get_mut(&process)) {
            (Some(writer), _) => Some(writer),
            (_, Some(reader)) => Some(reader),
            _ if process == OPERATOR => Some(&mut self.operator),
            _ => None,
        }
    }

    fn carry_out(&mut self, process: usize, effect: Effect, world: &mut HeldWorld) -> Option<()> {
        match effect {
            Effect::Connect { connection, host, port } => {
                let socket = world.connect(process, &Endpoint { host, port })?;
                self.sockets.insert((process, connection), socket);
                self.owners.insert(socket, (process, connection));
            }
            Effect::Send { connection, frame } => {
                world.send(*self.sockets.get(&(process, connection))?, frame.slice(4..))
            }
            Effect::Close { connection } => {
                let socket = *self.sockets.get(&(process, connection))?;
                self.forget(socket);
                world.close(socket);
            }
        }
        Some(())
    }
}

impl Simulation {
    /// Hands a process one input, and lets it work.
    pub(super) fn run(&mut self, process: usize, input: Input) {
        let (processes, mut cx) = self.context();
        let Some(program) = processes.program(process) else { return };
        program.client().step(cx.now, input);
        let wake_at = program.work(&mut cx).into_iter().chain(program.client().next_deadline()).min();
        let effects: Vec<Effect> = std::iter::from_fn(|| program.client().poll_effect()).collect();
        let has_ended = program.has_ended();
        for effect in effects {
            self.processes.carry_out(process, effect, &mut self.world);
        }
        if has_ended {
            self.end_process(process);
        } else if let Some(at) = wake_at.filter(|at| self.processes.alarms.get(&process).is_none_or(|set| at < set)) {
            self.processes.alarms.insert(process, at);
            self.world.set_alarm(process, at);
        }
    }

    /// An alarm rings. One that an earlier alarm has replaced does not count.
    pub(super) fn ring(&mut self, process: usize) {
        if self.processes.alarms.get(&process).is_some_and(|at| *at <= self.world.now()) {
            self.processes.alarms.remove(&process);
            self.run(process, Input::Tick);
        }
    }

    /// Does something to each consumer that an id stands for, and lets it work.
    pub(super) fn with_readers(&mut self, id: &Id, act: impl Fn(&mut Reader, &mut Context<'_>)) {
        for process in self.processes.readers_of(id) {
            let (processes, mut cx) = self.context();
            processes.readers.entry(process).and_modify(|reader| act(reader, &mut cx));
            self.run(process, Input::Tick);
        }
    }

    /// Does something to a producer, and lets it work.
    pub(super) fn with_writer(&mut self, name: &str, act: impl FnOnce(&mut Writer, &mut Context<'_>)) {
        let Some((process, _)) = self.processes.writer(name) else { return };
        let (processes, mut cx) = self.context();
        processes.writers.entry(process).and_modify(|writer| act(writer, &mut cx));
        self.run(process, Input::Tick);
    }

    /// A process is gone, and its sockets close.
    pub(super) fn end_process(&mut self, process: usize) {
        let open: Vec<_> = self.processes.sockets.keys().filter(|(of, _)| *of == process).copied().collect();
        for (_, connection) in open {
            self.processes.carry_out(process, Effect::Close { connection }, &mut self.world);
        }
        self.processes.alarms.remove(&process);
        self.processes.writers.remove(&process);
        if let Some(reader) = self.processes.readers.remove(&process) {
            self.reader_ended(&reader);
        }
    }

    pub(super) fn clock(&self) -> Now {
        Now { mono_us: self.world.now(), wall: Timestamp::new(self.world.wall_ms()) }
    }

    fn context(&mut self) -> (&mut Processes, Context<'_>) {
        let (now, has_begun) = (self.clock(), self.began.is_some());
        let Self { processes, recording, witness, sinks, .. } = self;
        (processes, Context { now, has_begun, recording, witness, sinks })
    }
}
