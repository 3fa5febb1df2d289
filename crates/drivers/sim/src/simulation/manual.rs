//! A simulation driven by its caller. It has the usual machines and network but no built-in clients or faults: the
//! caller supplies both and advances the clock. The same seed and the same calls produce the same observations.

use std::ops::Range;

use bytes::Bytes;
use ottla_collections::OrdMap;
use ottla_engine::Node;
use ottla_engine::config::Properties;
use ottla_engine::input::ConnectionId;
use ottla_engine::peer::Endpoint;
use ottla_protocol::ids::{LogId, NodeId, Offset};
use ottla_storage::CrashKind;

use super::connections::{Caller, Packet};
use super::machine::{CLIENTS, Calls, DiskStall, Machine, host};
use super::{Host, LinkFault, Observation, Plan, ScheduledEvent, SentFrame, Simulation};

/// A simulation that advances only when stepped. Times are in µs since its start.
///
/// Machines are indexed from 0: first the controllers, with node ids 101, 102, ..., then the brokers, with node ids 1,
/// 2, ...
pub struct ManualSimulation {
    seed: u64,
    sim: Simulation,
}

impl ManualSimulation {
    /// Creates a simulation without machines. The first `controllers` machines to be added are controllers.
    #[must_use]
    pub fn new(seed: u64, controllers: usize) -> Self {
        Self { seed, sim: Simulation::new(seed, Plan::manual(controllers)) }
    }

    /// Returns the simulation time.
    #[must_use]
    pub const fn now(&self) -> u64 {
        self.sim.now
    }

    /// Returns the wall clock, in ms since the Unix epoch.
    #[must_use]
    pub fn wall_ms(&self) -> i64 {
        self.sim.wall()
    }

    /// Advances every wall clock by `ms`. Timers are unaffected.
    pub const fn skip_wall_ms(&mut self, ms: i64) {
        self.sim.epoch_ms += ms;
    }

    /// If an event is due by `until`, processes it and returns true. Otherwise advances the clock to `until` and
    /// returns false.
    pub fn step(&mut self, until: u64) -> bool {
        if self.sim.queue.next_time().is_some_and(|at| at <= until) {
            return self.sim.step();
        }
        self.sim.now = self.sim.now.max(until);
        false
    }

    /// Returns the observations since the previous call, in order.
    pub fn take_observations(&mut self) -> Vec<Observation> {
        std::mem::take(&mut self.sim.observations)
    }

    /// Returns the requests and responses that were sent since the previous call, in order.
    pub fn take_sent_frames(&mut self) -> Vec<SentFrame> {
        std::mem::take(&mut self.sim.sent_frames)
    }

    /// Adds a stopped machine and returns its index. Its node uses `properties` plus generated identity, listener and
    /// quorum settings.
    pub fn add_machine(&mut self, properties: Properties) -> usize {
        let at = self.sim.machines.len();
        self.sim.machines.push(Machine::new(self.seed, &self.sim.plan, at).with_properties(properties));
        at
    }

    /// Returns the number of machines.
    #[must_use]
    pub const fn machines(&self) -> usize {
        self.sim.machines.len()
    }

    /// Returns the node id of a machine.
    #[must_use]
    pub fn node_id(&self, machine: usize) -> NodeId {
        self.sim.plan.node_id(machine)
    }

    /// Returns the machine with the given node id.
    #[must_use]
    pub fn machine_of(&self, node: NodeId) -> Option<usize> {
        (0..self.machines()).find(|at| self.node_id(*at) == node)
    }

    /// Returns a machine's node and the origin of its monotonic clock, or `None` if it is not running.
    #[must_use]
    pub fn node(&self, machine: usize) -> Option<(&Node, u64)> {
        let machine = self.sim.machines.get(machine)?;
        machine.node().zip(machine.started_at())
    }

    /// Returns the brokers' client endpoints.
    pub fn endpoints(&self) -> impl Iterator<Item = Endpoint> {
        (self.sim.plan.voters..self.machines()).map(|at| Endpoint { host: host(at), port: CLIENTS.port })
    }

    /// Starts a machine's node unless it is already running.
    pub fn boot(&mut self, machine: usize) {
        let Some(stopped) = self.sim.machines.get_mut(machine).filter(|it| !it.is_running()) else { return };
        if let Some(anomaly) = stopped.boot(self.sim.now, self.sim.epoch_ms) {
            self.sim.observations.push(Observation::Failed(machine, anomaly.detail));
        }
        self.sim.process_output(machine);
    }

    /// Starts a graceful shutdown. [`Observation::Stopped`] follows when it completes.
    pub fn stop(&mut self, machine: usize) {
        self.sim.resume(machine);
        self.sim.stop(machine);
        self.sim.process_output(machine);
    }

    /// Kills a node's process. Its connections close and its files are kept.
    pub fn kill(&mut self, machine: usize) {
        if self.node(machine).is_some() {
            self.sim.crash(machine);
        }
    }

    /// Kills a node's process and replaces its disk with an empty one.
    pub fn wipe(&mut self, machine: usize) {
        self.kill(machine);
        if let Some(machine) = self.sim.machines.get_mut(machine) {
            machine.replace_disk();
        }
    }

    /// Cuts the power of a running machine. This is the worst case, in which the operating system has written back none
    /// of the unflushed records. Returns the new end offset of each log that has lost records.
    pub fn cut_power(&mut self, machine: usize) -> Vec<(LogId, Offset)> {
        let Some(running) = self.sim.machines.get(machine).filter(|it| it.is_running()) else { return Vec::new() };
        let ends = running.discard_unflushed();
        self.sim.crash_as(machine, CrashKind::Power { reorders_dir_entries: false });
        ends
    }

    /// Corrupts the stored batch that contains `offset`, without notifying the node. Returns the batch's offsets, or
    /// `None` if the node has no open log with an intact batch there.
    pub fn corrupt(&mut self, machine: usize, log: LogId, offset: Offset) -> Option<Range<Offset>> {
        self.sim.machines.get_mut(machine)?.corrupt(log, offset)
    }

    /// Pauses a node until [`Self::thaw`].
    pub fn freeze(&mut self, machine: usize) {
        self.sim.pauses.begin(machine);
    }

    /// Makes all disk jobs of a node hang, until [`Self::thaw`] or a restart.
    pub fn hang_disk(&mut self, machine: usize) {
        let stall = DiskStall { calls: Calls::All, log_dir: None, period_us: None, until: u64::MAX };
        self.sim.machines[machine].stall_disk(self.sim.now, stall);
    }

    /// Resumes a paused node and its disk.
    pub fn thaw(&mut self, machine: usize) {
        self.sim.machines[machine].heal_disk();
        self.sim.resume(machine);
    }

    /// Replaces all link faults. Each key is a directed link, as (source, destination).
    pub fn set_link_faults(&mut self, faults: impl IntoIterator<Item = ((Host, Host), LinkFault)>) {
        let faults: OrdMap<_, _> = faults.into_iter().collect();
        self.sim.set_link_faults(faults);
    }

    /// Sets an extra latency for every packet, in µs.
    pub const fn set_latency(&mut self, us: u64) {
        self.sim.link_faults.latency_us = us;
    }

    /// Opens a connection for a client with a caller-chosen id. Returns `None` if no machine has this address.
    pub fn connect(&mut self, client: usize, to: &Endpoint) -> Option<ConnectionId> {
        let (at, listener) = self.sim.resolve(to)?;
        self.sim.open_connection(Caller::External(client), at, listener)
    }

    /// Sends a client's request frame, without the length prefix.
    pub fn send(&mut self, connection: ConnectionId, frame: Bytes) {
        let delay = self.sim.network.between(20, 3_000);
        self.sim.send(connection, Packet::Request(frame), delay);
    }

    /// Closes a client's connection.
    pub fn close(&mut self, connection: ConnectionId) {
        self.sim.send_soon(connection, Packet::Close);
    }

    /// Resets any connection. Its frames in flight are lost.
    pub fn break_connection(&mut self, connection: ConnectionId) {
        self.sim.break_connection(connection);
    }

    /// Schedules an [`Observation::Alarm`] for a client at time `at`.
    pub fn set_alarm(&mut self, client: usize, at: u64) {
        self.sim.queue.push(at, ScheduledEvent::Alarm { client });
    }
}
