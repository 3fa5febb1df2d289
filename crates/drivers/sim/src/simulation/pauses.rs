//! Pauses nodes, as SIGSTOP does: the clock keeps running, and their events are queued until they resume.

use ottla_collections::OrdMap;

use super::connections::{Caller, Packet};
use super::{ScheduledEvent, Simulation};

/// Maximum duration of a pause, in µs.
const PAUSE_MAX_US: u64 = 4_000_000;

/// The deferred events of each paused machine.
#[derive(Debug, Default)]
pub(super) struct Pauses(OrdMap<usize, Vec<ScheduledEvent>>);

impl Pauses {
    /// Marks a machine as paused.
    pub(super) fn begin(&mut self, at: usize) {
        self.0.entry(at).or_default();
    }

    pub(super) fn is_paused(&self, at: usize) -> bool {
        self.0.contains_key(&at)
    }
}

impl Simulation {
    /// Pauses a machine for a random duration.
    pub(super) fn pause(&mut self, at: usize) {
        let us = self.faults.between(10_000, PAUSE_MAX_US);
        self.pause_for(at, us);
    }

    pub(super) fn pause_for(&mut self, at: usize, us: u64) {
        let Some(machine) = self.machines.get_mut(at) else { return };
        machine.log_fault(self.now, format_args!("paused for {us} us"));

        let incarnation = machine.incarnation();
        self.pauses.begin(at);
        self.queue.push(self.now + us, ScheduledEvent::Resume { machine: at, incarnation });
        self.record_isolation(at, self.now + us);
    }

    /// Defers an event if it is for a paused machine, and returns it otherwise.
    pub(super) fn defer_if_paused(&mut self, event: ScheduledEvent) -> Option<ScheduledEvent> {
        if self.pauses.0.is_empty() {
            return Some(event);
        }

        let waiting = self.receiver_of(&event).and_then(|machine| self.pauses.0.get_mut(&machine));
        match waiting {
            Some(waiting) => {
                waiting.push(event);
                None
            }
            None => Some(event),
        }
    }

    /// Ends a machine's pause and handles its deferred events. Also called when the machine crashes.
    pub(super) fn resume(&mut self, at: usize) {
        for event in self.pauses.0.remove(&at).into_iter().flatten() {
            self.handle(event);
        }
    }

    /// Returns the machine whose node handles an event, if any.
    fn receiver_of(&mut self, event: &ScheduledEvent) -> Option<usize> {
        let mut ends = |id| self.connections.get_mut(id).map(|connection| (connection.caller, connection.machine));
        let caller = |(caller, _)| match caller {
            Caller::Node(at) => Some(at),
            Caller::Client(_) | Caller::External(_) => None,
        };

        match event {
            ScheduledEvent::Machine { machine, .. } | ScheduledEvent::LivenessWrite { machine, .. } => Some(*machine),
            ScheduledEvent::Arrival { connection, packet: Packet::Request(_) | Packet::Close }
            | ScheduledEvent::ReadyForRequest { connection } => ends(*connection).map(|(_, machine)| machine),
            ScheduledEvent::Arrival { connection, packet: Packet::Response { .. } | Packet::Reset }
            | ScheduledEvent::CallTimeout { connection }
            | ScheduledEvent::PartitionTimeout { connection, .. } => ends(*connection).and_then(caller),
            ScheduledEvent::Boot { .. }
            | ScheduledEvent::Resume { .. }
            | ScheduledEvent::SetUp
            | ScheduledEvent::Connect { .. }
            | ScheduledEvent::Wake { .. }
            | ScheduledEvent::Alarm { .. }
            | ScheduledEvent::Fault
            | ScheduledEvent::Dispute(_)
            | ScheduledEvent::Damage
            | ScheduledEvent::Tiering
            | ScheduledEvent::Probe
            | ScheduledEvent::DescribeShareGroup
            | ScheduledEvent::LateRequest(_)
            | ScheduledEvent::SpaceFreed { .. }
            | ScheduledEvent::Drain => None,
        }
    }
}
