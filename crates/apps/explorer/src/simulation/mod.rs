//! A simulated cluster with its clients and its scenario. It only moves forward, one instant at a time.
//!
//! The order within an instant is fixed: scheduled events, then the periodic tick (`TICK_US`), then commands. A run
//! therefore does not depend on where the user pauses.

mod actions;
mod admin;
mod app;
mod clients;
mod commands;
mod consumer;
mod context;
mod faults;
mod member;
mod messages;
mod processes;
mod producer;
mod reassignments;
mod registry;
mod registry_calls;
mod registry_server;
mod settings;
mod setup;
mod share_consumer;
mod sink;
mod workload;
mod writer;

use std::collections::VecDeque;

use ottla_client_core::Input;
use ottla_collections::{OrdMap, OrdSet};
use ottla_engine::EventKind;
use ottla_sim::random::Random;
use ottla_sim::simulation::{Host, ManualSimulation, Observation};

use self::messages::MessageLog;
use self::processes::Processes;
use self::sink::Sink;
use self::workload::Workload;
use crate::contract::{
    Author, ClusterSpec, Command, Detail, GroupSpec, Id, LIMITS, Name, RequestError, Seq, TimedCommand,
};
use crate::observer::{Observer, node_of};
use crate::recording::Recording;
use crate::scenario_runner::ScenarioRunner;

/// Interval for evaluating scenario triggers and checking for lost records.
const TICK_US: u64 = 50_000;
/// Interval for sampling consumer lag and follower progress.
const SAMPLE_US: u64 = 1_000_000;
/// Maximum work per run, in simulation steps (scheduled events processed). It bounds the real time that a replay takes.
const WORK_MAX: u64 = 3_000_000;
/// Maximum total size of a run's disks. They are in memory, and a retrying producer can fill them quickly.
const STORED_BYTES_MAX: usize = 16 << 20;
/// The overhead that each segment adds to `stored_bytes`, on top of its batches. Deleting a segment does not reduce
/// `stored_bytes`, because the in-memory disk retains deleted files.
const SEGMENT_BYTES: usize = 2 << 10;
/// Maximum number of pending producer batches. The limit is needed because every frame lists all pending batches.
const BATCHES_MAX: usize = 5_000;

pub(crate) struct Simulation {
    sim: ManualSimulation,
    recording: Recording,
    messages: MessageLog,
    observer: Observer,
    scenario: ScenarioRunner,
    processes: Processes,
    random: Random,
    cluster: ClusterSpec,
    /// Every requested topic, including those not yet created.
    topics: OrdSet<Name>,
    groups: OrdMap<Name, GroupSpec>,
    /// For each group, the sink that its consumers write processed records to.
    sinks: OrdMap<Name, Sink>,
    /// Machines whose faults were cleared while they were shutting down. Each restarts once its shutdown completes.
    restarts: OrdSet<usize>,
    /// The workloads of the producers that have crashed.
    crashed_producers: OrdMap<Name, Workload>,
    /// The consumers that have exited with an error, each with its restart time in µs since the start of the run.
    failed_consumers: OrdMap<(Name, Name), u64>,
    /// The time on `sim`'s clock at which setup ended and the run started; `None` during setup.
    started_at: Option<u64>,
    tick_at: u64,
    /// Commands scheduled for a later time.
    pending: VecDeque<(Author, TimedCommand)>,
    /// For each user command so far, the last event recorded before it.
    command_seqs: Vec<Seq>,
    steps: u64,
    stored_bytes: usize,
}

impl Simulation {
    pub(crate) const fn recording(&self) -> &Recording {
        &self.recording
    }

    /// Returns the current time in µs since the start of the run. All events up to and including that time have been
    /// processed.
    pub(crate) const fn now(&self) -> u64 {
        self.recording.now
    }

    /// Returns the work done so far, in simulation steps, including the estimated cost of evaluating scenario triggers.
    pub(crate) const fn work(&self) -> u64 {
        self.steps + self.scenario.work()
    }

    /// Returns whether the run has reached a limit on its duration, size or work.
    pub(crate) fn is_at_limit(&self) -> bool {
        self.now() >= LIMITS.duration_us
            || self.recording.size() >= LIMITS.events as usize
            || self.work() >= WORK_MAX
            || self.stored_bytes >= STORED_BYTES_MAX
            || self.recording.state().batches().count() >= BATCHES_MAX
    }

    /// Returns the number of user commands executed up to event `seq`.
    pub(crate) fn commands_until(&self, seq: Seq) -> usize {
        self.command_seqs.partition_point(|before| *before < seq)
    }

    /// Processes the next instant at which anything is scheduled, or advances to `until` if that is earlier.
    pub(crate) fn advance(&mut self, until: u64) {
        let command_at = self.pending.front().map_or(u64::MAX, |(_, command)| command.at_us);
        self.step(self.started_at.unwrap_or(0) + until.min(self.tick_at).min(command_at));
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
                self.command_seqs.push(self.recording.last());
            }
            self.execute_scheduled(&command.cmd, by);
            self.finish_instant();
        }
    }

    /// Executes a user command now. If the run is being replayed, its later user commands are discarded.
    pub(crate) fn command(&mut self, command: &Command) -> Result<(), RequestError> {
        let before = self.recording.last();
        self.execute(command, Author::You)?;
        self.command_seqs.push(before);
        self.pending.retain(|(by, _)| *by == Author::Scenario);
        self.finish_instant();
        Ok(())
    }

    /// Executes a command from the scenario or from a replayed run. There is no caller to return an error to, so a
    /// rejection is recorded as an event.
    fn execute_scheduled(&mut self, command: &Command, by: Author) {
        if let Err(error) = self.execute(command, by) {
            self.recording.record(Id::Cluster, Detail::CommandRejected { reason: error.msg });
        }
    }

    fn finish_instant(&mut self) {
        self.advance_scenario(false);
        while !self.is_at_limit() && self.step(self.sim.now()) {
            self.advance_scenario(false);
        }
    }

    /// Processes one scheduled event if one is due by `until`, a time on `sim`'s clock. Returns whether an event was
    /// processed.
    fn step(&mut self, until: u64) -> bool {
        let has_stepped = self.sim.step(until);
        self.recording.now = self.started_at.map_or(0, |started_at| self.sim.now() - started_at);
        self.steps += u64::from(has_stepped);
        self.observe();
        has_stepped
    }

    fn tick(&mut self) {
        self.tick_at += TICK_US;
        self.restart_failed_consumers();
        self.observer.find_losses(&self.sim, &mut self.recording);
        self.observer.sample_share_groups(&self.sim, &mut self.recording);

        if self.now().is_multiple_of(SAMPLE_US) {
            self.drain_brokers();
            self.observer.sample_leaders(&self.sim, self.started_at.unwrap_or(0), &mut self.recording);

            let groups = self.recording.state().groups.iter();
            for (group, lag, processed) in
                groups.filter_map(|it| Some((it.id.clone(), it.lag?, it.processed))).collect::<Vec<_>>()
            {
                self.recording.record(Id::Group(group.clone()), Detail::LagSampled { group, lag, processed });
            }
        }

        self.advance_scenario(true);
    }

    fn advance_scenario(&mut self, is_tick: bool) {
        while !self.is_at_limit()
            && let Some(step) = self.scenario.next_step(is_tick, &mut self.recording)
        {
            step.commands().iter().for_each(|command| self.execute_scheduled(command, Author::Scenario));
            step.narrate(&mut self.recording);
        }
    }

    fn observe(&mut self) {
        let observations = self.sim.take_observations();
        if !observations.is_empty() {
            observations.into_iter().for_each(|observation| self.handle(observation));
            self.observer.read_metadata(&self.sim, &mut self.recording);
        }

        self.log_messages();
    }

    fn handle(&mut self, observation: Observation) {
        match observation {
            Observation::Event(event) => {
                if matches!(event.kind, EventKind::LogRolled { .. }) {
                    self.stored_bytes += SEGMENT_BYTES;
                }
                self.observer.on_event(&event, &self.sim, &mut self.recording);
            }
            Observation::Appended(machine, log, batches) => {
                for batch in &batches {
                    self.stored_bytes += batch.bytes.len();
                    self.observer.on_append(self.sim.node_id(machine).get(), log, batch, &mut self.recording);
                }
            }
            Observation::Opened(machine, log, offsets) => {
                self.observer.on_log_opened(self.sim.node_id(machine).get(), log, offsets, &mut self.recording);
            }
            Observation::Flushed(machine, log, to) => {
                self.observer.on_flush(self.sim.node_id(machine).get(), log, to, &mut self.recording);
            }
            Observation::Deleted(machine, log) => {
                self.observer.on_log_deleted(self.sim.node_id(machine).get(), log, &mut self.recording);
            }
            Observation::Cleaned(machine, log, to, batches) => {
                self.stored_bytes += SEGMENT_BYTES + batches.len();
                self.observer.on_compaction(self.sim.node_id(machine).get(), log, to, &batches, &mut self.recording);
            }
            Observation::Heartbeat { machine, from } => self.heartbeat(machine, from),
            Observation::Failed(machine, reason) => {
                self.recording.record(self.node(machine), Detail::NodeFailed { reason });
            }
            Observation::Deposed(machine) => {
                let ctrl = self.sim.node_id(machine).get();
                if self.recording.state().controller.active == Some(ctrl) {
                    self.recording.record(Id::Controller(ctrl), Detail::ControllerResigned { ctrl });
                }
            }
            Observation::Stopped(machine) => self.on_node_stopped(machine),
            Observation::Frame(socket, frame) => {
                if let Some(owner) = self.processes.owner_of(socket) {
                    self.deliver(owner, Input::Frame { connection: owner.connection, frame });
                }
            }
            Observation::Closed(socket) => {
                if let Some(owner) = self.processes.remove_socket(socket) {
                    self.deliver(owner, Input::Closed { connection: owner.connection });
                }
            }
            Observation::Alarm(process) => self.on_alarm(process),
        }
    }

    /// Records a heartbeat if it reached the node that tracks the sender's session.
    fn heartbeat(&mut self, machine: usize, from: Host) {
        let Some(from) = self.id_of(from) else { return };
        let state = self.recording.state();
        let listener = match &from {
            Id::Consumer(group, _) => state.group(group).and_then(|group| group.coordinator),
            _ => state.controller.active,
        };
        if listener == Some(self.sim.node_id(machine).get()) {
            self.recording.record(self.node(machine), Detail::HeartbeatReceived { from });
        }
    }

    fn id_of(&self, host: Host) -> Option<Id> {
        match host {
            Host::Machine(machine) => Some(self.node(machine)),
            Host::Client(process) => self.processes.id_of(process),
        }
    }

    fn node(&self, machine: usize) -> Id {
        node_of(self.sim.node_id(machine).get(), self.recording.state())
    }
}
