//! Injects and clears faults. The state holds the active faults, and the network is updated to match it.

use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::ids::Offset;
use ottla_sim::simulation::{Host, LinkFault};

use super::Simulation;
use super::actions::Action;
use super::member::AfterStop;
use crate::contract::{ActiveFault, Author, Code, Detail, Fault, Id, Part, Peers, RequestError, Target, check_range};

const SLOW_NODE_US: u64 = 2_000_000;
const SLOW_CONSUMER_US: u64 = 1_000_000;

impl Simulation {
    pub(super) fn validate_fault(
        &self,
        fault: Fault,
        id: Id,
        from: Option<Peers>,
        delay_us: Option<u64>,
        by: Author,
    ) -> Result<Action, RequestError> {
        let is_network_partition = matches!(fault, Fault::Cut | Fault::Deaf);
        let needs_logs = matches!(fault, Fault::Wipe | Fault::PowerLoss | Fault::HungDisk);
        let (is_possible, slow_us) = match id {
            Id::Broker(_) => (true, SLOW_NODE_US),
            Id::Controller(_) => (!needs_logs, SLOW_NODE_US),
            Id::Consumer(..) => (!needs_logs && fault != Fault::Kill, SLOW_CONSUMER_US),
            Id::Producer(_) | Id::Registry => (is_network_partition || fault == Fault::Crash, 0),
            _ => (false, 0),
        };

        if !is_possible {
            return Err(Code::InvalidTarget.error(format!("This fault does not apply to {}.", id.label())));
        }

        if !is_network_partition && fault != Fault::Wipe {
            self.require_running(&id)?;
        }
        if let Some(Peers::One(other)) = &from {
            self.recording.state().resolve(&Target::Id(other.clone()))?;
        }

        let delay_us = delay_us.unwrap_or(slow_us);
        check_range("A delay in µs", delay_us, 0..=600_000_000)?;

        let from = is_network_partition.then(|| from.unwrap_or(Peers::All));
        let delay_us = (fault == Fault::Slow).then_some(delay_us);
        Ok(Action::Fault(id, ActiveFault { fault, since_us: self.now(), from, delay_us, by }))
    }

    pub(super) fn inject(&mut self, id: &Id, ActiveFault { fault, from, delay_us, by, .. }: ActiveFault) {
        self.record_root(id.clone(), Detail::FaultInjected { fault, target: id.clone(), from, delay_us, by });
        match (self.machine(id), fault) {
            (Some(machine), Fault::Crash | Fault::Kill | Fault::Wipe) => {
                self.restarts.remove(&machine);
                self.sim.kill(machine);
                self.on_node_stopped(machine);

                if fault == Fault::Wipe {
                    self.sim.wipe(machine);
                    self.observer.on_disk_wiped(self.sim.node_id(machine).get(), &mut self.recording);
                }
            }
            (Some(machine), Fault::PowerLoss) => {
                self.restarts.remove(&machine);
                let ends = self.sim.cut_power(machine);
                self.on_node_stopped(machine);

                for (log, end) in ends {
                    self.observer.on_power_lost(self.sim.node_id(machine).get(), log, end, &mut self.recording);
                }
            }
            (Some(machine), Fault::Stop) => {
                self.restarts.remove(&machine);
                self.sim.stop(machine);
            }
            (Some(machine), Fault::Freeze) => self.sim.freeze(machine),
            (Some(machine), Fault::HungDisk) => self.sim.hang_disk(machine),
            (None, Fault::Crash) => match id {
                Id::Registry => self.crash_registry(),
                Id::Producer(name) => self.crash_producer(name),
                _ => self.processes.consumers_of(id).into_iter().for_each(|it| self.terminate(it)),
            },
            (None, Fault::Stop) => self.stop_consumers(id, AfterStop::Restart),
            // The remaining faults take effect through the state: `update_network` derives the link faults from it, and
            // a consumer reads its own faults once it is woken up.
            _ => self.with_consumers(id, |_, _| {}),
        }
    }

    pub(super) fn validate_corruption(&self, id: Id, offset: Option<i64>) -> Result<Action, RequestError> {
        let label = id.label();
        let Id::Replica(part, broker) = id else {
            return Err(Code::InvalidTarget.error("Only a replica's records can be corrupted."));
        };
        self.require_running(&Id::Broker(broker))?;

        let partition = self.recording.state().partition(&part);
        let intact = partition.and_then(|it| it.replica(broker)).filter(|it| it.damage.is_none());
        let Some((partition, replica)) = partition.zip(intact) else {
            return Err(Code::Rejected.error(format!("{label} is already damaged.")));
        };

        let committed = replica.start..replica.leo.unwrap_or(0).min(partition.hw);
        let offset = offset.unwrap_or(committed.end - 1);
        if !committed.contains(&offset) {
            return Err(Code::Rejected.error(format!("{label} has no such committed record.")));
        }

        Ok(Action::Corrupt(part, broker, offset))
    }

    /// Does nothing if the broker has only just started, and has not opened the log yet.
    pub(super) fn corrupt(&mut self, part: Part, broker: i32, offset: i64) {
        if let Some((machine, log)) = self.machine(&Id::Broker(broker)).zip(self.observer.log_of(&part))
            && let Some(offsets) = self.sim.corrupt(machine, log, Offset::new(offset))
        {
            self.observer.on_corrupted(part, broker, offsets, &mut self.recording);
        }
    }

    /// Returns the entities that have an active fault, and the nodes whose process has exited. Only the entity `all`
    /// and the entities that it contains are considered.
    pub(super) fn faulty(&self, all: &Id) -> OrdSet<Id> {
        let state = self.recording.state();
        let exited =
            (0..self.sim.machines()).map(|at| self.node(at)).filter(|id| state.has(id) && !self.is_running(id));

        state.faults().map(|(id, _)| id).chain(exited).filter(|id| all.contains(id)).collect()
    }

    pub(super) fn heal(&mut self, faulty: OrdSet<Id>, by: Author) {
        for id in faulty {
            let is_stopping = self.recording.state().faults().any(|(of, it)| of == id && it.fault == Fault::Stop);
            self.record_root(
                id.clone(),
                Detail::FaultCleared { target: id.clone(), by, is_restart: !self.is_running(&id) },
            );

            match (self.machine(&id), &id) {
                (Some(machine), _) if self.is_running(&id) => {
                    if is_stopping {
                        self.restarts.insert(machine);
                    }
                    self.sim.thaw(machine);
                }
                (Some(machine), _) => self.boot(machine),
                (None, Id::Consumer(group, member)) if !self.is_running(&id) => self.start_consumer(group, member),
                (None, Id::Producer(name)) => self.restart_producer(name),
                (None, Id::Registry) if !self.is_running(&id) => self.start_registry(),
                _ => self.with_consumers(&id, |_, _| {}),
            }
        }
    }

    pub(super) fn boot(&mut self, machine: usize) {
        if let id @ Id::Broker(broker) = self.node(machine) {
            self.recording.record(id, Detail::BrokerStarted { broker });
        }
        self.sim.boot(machine);
    }

    /// Handles the exit of a node's process.
    pub(super) fn on_node_stopped(&mut self, machine: usize) {
        let broker = self.sim.node_id(machine).get();
        if self.recording.state().broker(broker).is_some_and(|it| it.is_running) {
            self.recording.record(Id::Broker(broker), Detail::BrokerStopped { broker });
        }

        if self.restarts.remove(&machine) {
            self.boot(machine);
        }
    }

    /// Recomputes the link faults between all current hosts from the active faults.
    pub(super) fn update_network(&mut self) {
        let hosts = (0..self.sim.machines()).map(Host::Machine).chain(self.processes.ids().map(Host::Client));
        let hosts: Vec<(Host, Id)> = hosts.filter_map(|host| Some((host, self.id_of(host)?))).collect();
        let mut links = OrdMap::new();
        for (id, fault) in self.recording.state().faults() {
            let Some((peers, link_fault, is_bidirectional)) = link_fault_of(&id, fault) else { continue };
            let others = hosts.iter().filter(|(_, other)| *other != id && peers.contains(other));
            for (local, _) in hosts.iter().filter(|(_, own)| *own == id) {
                let mut affected = Vec::from_iter(others.clone().map(|(remote, _)| (*remote, *local)));
                if is_bidirectional {
                    affected.extend(others.clone().map(|(remote, _)| (*local, *remote)));
                }

                for link in affected {
                    links.entry(link).and_modify(|worst| *worst = link_fault.max(*worst)).or_insert(link_fault);
                }
            }
        }

        self.sim.set_link_faults(links);
    }
}

/// Returns a fault's effect on the network: the peers whose links to `id` are affected, the link fault, and whether it
/// also applies in the reverse direction.
fn link_fault_of(id: &Id, fault: &ActiveFault) -> Option<(Peers, LinkFault, bool)> {
    match (fault.fault, id) {
        (Fault::Crash | Fault::PowerLoss, _) => Some((Peers::All, LinkFault::Blocked, true)),
        (Fault::Cut | Fault::Deaf, _) => Some((fault.from.clone()?, LinkFault::Blocked, fault.fault == Fault::Cut)),
        (Fault::Slow, Id::Broker(_)) => Some((Peers::Brokers, LinkFault::Delay(fault.delay_us?), false)),
        (Fault::Slow, Id::Controller(_)) => Some((Peers::Nodes, LinkFault::Delay(fault.delay_us?), false)),
        _ => None,
    }
}
