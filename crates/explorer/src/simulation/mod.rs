//! A world with its clients and its story. It only goes forward, an instant at a time.
//!
//! Within one instant the order is fixed: what happens by itself, then the tick, then commands. So it does not matter where a person pauses.

mod actions;
mod admin;
mod commands;
mod consumer;
mod faults;
mod processes;
mod producer;
mod program;
mod settings;
mod setup;
mod sink;

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use ottla_client_core::Input;
use ottla_engine::EventKind;
use ottla_sim::random::Random;
use ottla_sim::world::{HeldWorld, Observation, Place};

use self::processes::Processes;
use self::sink::Sink;
use crate::contract::{Author, ClusterSpec, Command, Detail, GroupSpec, Id, LIMITS, Name, Refusal, Seq, TimedCommand};
use crate::recording::Recording;
use crate::story::Story;
use crate::witness::{Witness, node_of};

/// How often the story and the promises are looked at.
const TICK_US: u64 = 50_000;
/// How often lag and followers are sampled.
const SAMPLE_US: u64 = 1_000_000;
/// The most steps of a run. It bounds the time of a replay.
const WORK_MAX: u64 = 3_000_000;
/// The most that all disks of a run take. They are in memory, and a producer that retries can fill them fast.
const STORED_BYTES_MAX: usize = 16 << 20;
/// What the files of a segment count, besides its batches. A disk in memory keeps deleted files too.
const SEGMENT_BYTES: usize = 2 << 10;
/// The most batches that wait at once. Every frame carries them.
const BATCHES_MAX: usize = 5_000;

pub(crate) struct Simulation {
    world: HeldWorld,
    recording: Recording,
    witness: Witness,
    story: Story,
    processes: Processes,
    random: Random,
    cluster: ClusterSpec,
    /// Every topic that was asked for, also if it is not there yet.
    topics: BTreeSet<Name>,
    groups: BTreeMap<Name, GroupSpec>,
    /// Of each group.
    sinks: BTreeMap<Name, Sink>,
    /// Machines that were healed while they stopped.
    restarts: BTreeSet<usize>,
    /// The time of the world at which the run began; `None` while it is set up.
    began: Option<u64>,
    tick_at: u64,
    /// Commands whose time has not come.
    pending: VecDeque<(Author, TimedCommand)>,
    /// For each command of a person so far: the last event before it.
    given_after: Vec<Seq>,
    steps: u64,
    stored_bytes: usize,
}

impl Simulation {
    pub(crate) const fn recording(&self) -> &Recording {
        &self.recording
    }

    /// Everything up to and at this time has happened.
    pub(crate) const fn now(&self) -> u64 {
        self.recording.now
    }

    /// How many steps it has taken.
    pub(crate) const fn work(&self) -> u64 {
        self.steps + self.story.work()
    }

    /// Whether the run is as long as a run can be.
    pub(crate) fn is_at_limit(&self) -> bool {
        self.now() >= LIMITS.duration_us
            || self.recording.size() >= LIMITS.events as usize
            || self.work() >= WORK_MAX
            || self.stored_bytes >= STORED_BYTES_MAX
            || self.recording.state().batches().count() >= BATCHES_MAX
    }

    /// How many commands a person had given when an event had happened.
    pub(crate) fn commands_until(&self, seq: Seq) -> usize {
        self.given_after.partition_point(|before| *before < seq)
    }

    /// Goes through the next instant in which anything happens, or to `until` if that is earlier.
    pub(crate) fn advance(&mut self, until: u64) {
        let command_at = self.pending.front().map_or(u64::MAX, |(_, command)| command.at_us);
        self.step(self.began.unwrap_or(0) + until.min(self.tick_at).min(command_at));
        self.finish_instant();
        let now = self.now();
        if now == self.tick_at {
            self.tick();
            self.finish_instant();
        }
        while self.pending.front().is_some_and(|(_, command)| command.at_us <= now)
            && let Some((by, command)) = self.pending.pop_front()
        {
            if by == Author::You {
                self.given_after.push(self.recording.last());
            }
            self.attempt(&command.cmd, by);
            self.finish_instant();
        }
    }

    /// A person does something now. What they had done later, in a run that is replayed, will not happen.
    pub(crate) fn command(&mut self, command: &Command) -> Result<(), Refusal> {
        let before = self.recording.last();
        self.carry_out(command, Author::You)?;
        self.given_after.push(before);
        self.pending.retain(|(by, _)| *by == Author::Story);
        self.finish_instant();
        Ok(())
    }

    /// Nobody waits for the answer to this command, so a refusal is an event.
    fn attempt(&mut self, command: &Command, by: Author) {
        if let Err(refusal) = self.carry_out(command, by) {
            self.recording.record(Id::Cluster, Detail::CommandRefused { reason: refusal.msg });
        }
    }

    fn finish_instant(&mut self) {
        self.tell_story(false);
        while !self.is_at_limit() && self.step(self.world.now()) {
            self.tell_story(false);
        }
    }

    /// Lets one thing happen, if one is due by this time of the world.
    fn step(&mut self, until: u64) -> bool {
        let has_stepped = self.world.step(until);
        self.recording.now = self.began.map_or(0, |began| self.world.now() - began);
        self.steps += u64::from(has_stepped);
        self.observe();
        has_stepped
    }

    fn tick(&mut self) {
        self.tick_at += TICK_US;
        self.witness.find_losses(&self.world, &mut self.recording);
        if self.now().is_multiple_of(SAMPLE_US) {
            self.witness.ask_leaders(&self.world, self.began.unwrap_or(0), &mut self.recording);
            let groups = self.recording.state().groups.iter();
            for (group, lag, processed) in
                groups.filter_map(|it| Some((it.id.clone(), it.lag?, it.processed))).collect::<Vec<_>>()
            {
                self.recording.record(Id::Group(group.clone()), Detail::LagSampled { group, lag, processed });
            }
        }
        self.tell_story(true);
    }

    fn tell_story(&mut self, is_tick: bool) {
        while !self.is_at_limit()
            && let Some((commands, words)) = self.story.next_act(is_tick, &mut self.recording)
        {
            commands.iter().for_each(|command| self.attempt(command, Author::Story));
            if let Some(words) = words {
                self.recording.record(Id::Cluster, words);
            }
        }
    }

    fn observe(&mut self) {
        let observations = self.world.take_observations();
        if !observations.is_empty() {
            observations.into_iter().for_each(|observation| self.handle(observation));
            self.witness.read_metadata(&self.world, &mut self.recording);
        }
    }

    fn handle(&mut self, observation: Observation) {
        match observation {
            Observation::Event(event) => {
                if matches!(event.kind, EventKind::LogRolled { .. }) {
                    self.stored_bytes += SEGMENT_BYTES;
                }
                self.witness.hear(&event, &mut self.recording);
            }
            Observation::Appended(machine, log, batches) => {
                for batch in &batches {
                    self.stored_bytes += batch.bytes.len();
                    self.witness.appended(self.world.node_id(machine).get(), log, batch, &mut self.recording);
                }
            }
            Observation::Opened(machine, log, offsets) => {
                self.witness.opened(self.world.node_id(machine).get(), log, offsets, &mut self.recording);
            }
            Observation::Cleaned(machine, log, to, batches) => {
                self.stored_bytes += SEGMENT_BYTES + batches.len();
                self.witness.cleaned(self.world.node_id(machine).get(), log, to, &batches, &mut self.recording);
            }
            Observation::Heartbeat { machine, from } => self.heartbeat(machine, from),
            Observation::Failed(machine, reason) => {
                self.recording.record(self.node(machine), Detail::NodeFailed { reason });
            }
            Observation::Deposed(machine) => {
                let ctrl = self.world.node_id(machine).get();
                if self.recording.state().controller.active == Some(ctrl) {
                    self.recording.record(Id::Controller(ctrl), Detail::ControllerResigned { ctrl });
                }
            }
            Observation::Stopped(machine) => self.stopped(machine),
            Observation::Frame(socket, frame) => {
                if let Some((process, connection)) = self.processes.owner_of(socket) {
                    self.run(process, Input::Frame { connection, frame });
                }
            }
            Observation::Closed(socket) => {
                if let Some((process, connection)) = self.processes.forget(socket) {
                    self.run(process, Input::Closed { connection });
                }
            }
            Observation::Alarm(process) => self.ring(process),
        }
    }

    /// A heartbeat counts where its sender's session is kept.
    fn heartbeat(&mut self, machine: usize, from: Place) {
        let Some(from) = self.id_of(from) else { return };
        let state = self.recording.state();
        let listener = match &from {
            Id::Consumer(group, _) => state.group(group).and_then(|group| group.coordinator),
            _ => state.controller.active,
        };
        if listener == Some(self.world.node_id(machine).get()) {
            self.recording.record(self.node(machine), Detail::HeartbeatReceived { from });
        }
    }

    fn id_of(&self, place: Place) -> Option<Id> {
        match place {
            Place::Machine(machine) => Some(self.node(machine)),
            Place::Client(process) => self.processes.id_of(process),
        }
    }

    fn node(&self, machine: usize) -> Id {
        node_of(self.world.node_id(machine).get(), self.recording.state())
    }
}
