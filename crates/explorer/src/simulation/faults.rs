//! Breaks things and heals them. The state knows which faults there are, and the network is made to match it.

use std::collections::{BTreeMap, BTreeSet};

use ottla_sim::world::{Hindrance, Place};

use super::Simulation;
use super::actions::Action;
use super::consumer::Afterwards;
use crate::contract::{ActiveFault, Author, Code, Detail, Fault, Id, Peers, Refusal, Target, within};

const SLOW_NODE_US: u64 = 2_000_000;
const SLOW_CONSUMER_US: u64 = 1_000_000;

impl Simulation {
    pub(super) fn decide_fault(
        &self,
        fault: Fault,
        id: Id,
        from: Option<Peers>,
        delay_us: Option<u64>,
    ) -> Result<Action, Refusal> {
        let is_cut = matches!(fault, Fault::Cut | Fault::Deaf);
        let (is_possible, slow_us) = match id {
            Id::Broker(_) => (true, SLOW_NODE_US),
            Id::Controller(_) => (fault != Fault::Wipe, SLOW_NODE_US),
            Id::Consumer(..) => (!matches!(fault, Fault::Kill | Fault::Wipe), SLOW_CONSUMER_US),
            Id::Producer(_) => (is_cut, 0),
            _ => (false, 0),
        };
        if !is_possible {
            return Err(Code::InvalidTarget.because(format!("That cannot happen to {}.", id.label())));
        }
        if !is_cut && fault != Fault::Wipe {
            self.require_running(&id)?;
        }
        if let Some(Peers::One(other)) = &from {
            self.recording.state().resolve(&Target::Id(other.clone()))?;
        }
        let delay_us = delay_us.unwrap_or(slow_us);
        within("A delay in µs", delay_us, 0..=600_000_000)?;
        let (from, delay_us) = (is_cut.then(|| from.unwrap_or(Peers::All)), (fault == Fault::Slow).then_some(delay_us));
        Ok(Action::Fault(id, ActiveFault { fault, since_us: self.now(), from, delay_us }))
    }

    pub(super) fn inject(&mut self, id: &Id, ActiveFault { fault, from, delay_us, .. }: ActiveFault, by: Author) {
        self.record_root(id.clone(), Detail::FaultInjected { fault, target: id.clone(), from, delay_us, by });
        match (self.machine(id), fault) {
            (Some(machine), Fault::Crash | Fault::Kill | Fault::Wipe) => {
                self.restarts.remove(&machine);
                self.world.kill(machine);
                self.stopped(machine);
                if fault == Fault::Wipe {
                    self.world.wipe(machine);
                    self.witness.wiped(self.world.node_id(machine).get(), &mut self.recording);
                }
            }
            (Some(machine), Fault::Stop) => {
                self.restarts.remove(&machine);
                self.world.stop(machine);
            }
            (Some(machine), Fault::Freeze) => self.world.freeze(machine),
            (None, Fault::Crash) => self.processes.readers_of(id).into_iter().for_each(|it| self.end_process(it)),
            (None, Fault::Stop) => self.with_readers(id, |reader, _| reader.stop(Afterwards::Restart)),
            // Consumers read their faults from the state.
            _ => self.with_readers(id, |_, _| {}),
        }
    }

    /// What is broken of all that an id stands for.
    pub(super) fn broken(&self, all: &Id) -> BTreeSet<Id> {
        let state = self.recording.state();
        let has_given_up =
            (0..self.world.machines()).map(|at| self.node(at)).filter(|id| state.has(id) && !self.is_running(id));

        state.faults().map(|(id, _)| id).chain(has_given_up).filter(|id| all.contains(id)).collect()
    }

    pub(super) fn heal(&mut self, broken: BTreeSet<Id>, by: Author) {
        for id in broken {
            let is_stopping = self.recording.state().faults().any(|(of, it)| of == id && it.fault == Fault::Stop);
            self.record_root(id.clone(), Detail::FaultCleared { target: id.clone(), by });
            match (self.machine(&id), &id) {
                (Some(machine), _) if self.is_running(&id) => {
                    self.restarts.extend(is_stopping.then_some(machine));
                    self.world.thaw(machine);
                }
                (Some(machine), _) => self.boot(machine),
                (None, Id::Consumer(group, member)) if !self.is_running(&id) => self.start_reader(group, member),
                _ => self.with_readers(&id, |_, _| {}),
            }
        }
    }

    pub(super) fn boot(&mut self, machine: usize) {
        if let id @ Id::Broker(broker) = self.node(machine) {
            self.recording.record(id, Detail::BrokerStarted { broker });
        }
        self.world.boot(machine);
    }

    /// A node's process has ended.
    pub(super) fn stopped(&mut self, machine: usize) {
        let broker = self.world.node_id(machine).get();
        if self.recording.state().broker(broker).is_some_and(|it| it.is_running) {
            self.recording.record(Id::Broker(broker), Detail::BrokerStopped { broker });
        }
        if self.restarts.remove(&machine) {
            self.boot(machine);
        }
    }

    /// Hinders the ways that the faults name, between all that are there now.
    pub(super) fn update_network(&mut self) {
        let places = (0..self.world.machines()).map(Place::Machine).chain(self.processes.numbers().map(Place::Client));
        let places: Vec<(Place, Id)> = places.filter_map(|place| Some((place, self.id_of(place)?))).collect();
        let mut ways = BTreeMap::new();
        for (id, fault) in self.recording.state().faults() {
            let Some((peers, hindrance, is_both_ways)) = hindrance_of(&id, fault) else { continue };
            let others = places.iter().filter(|(_, other)| *other != id && peers.contains(other));
            for (here, _) in places.iter().filter(|(_, own)| *own == id) {
                let outward = others.clone().filter(|_| is_both_ways).map(|(there, _)| (*here, *there));
                for way in others.clone().map(|(there, _)| (*there, *here)).chain(outward) {
                    ways.entry(way).and_modify(|worst| *worst = hindrance.max(*worst)).or_insert(hindrance);
                }
            }
        }
        self.world.hinder(ways);
    }
}

/// From whom the way to something is hindered, how, and whether the way back is too.
fn hindrance_of(id: &Id, fault: &ActiveFault) -> Option<(Peers, Hindrance, bool)> {
    match (fault.fault, id) {
        (Fault::Crash, _) => Some((Peers::All, Hindrance::Cut, true)),
        (Fault::Cut | Fault::Deaf, _) => Some((fault.from.clone()?, Hindrance::Cut, fault.fault == Fault::Cut)),
        (Fault::Slow, Id::Broker(_)) => Some((Peers::Brokers, Hindrance::Delay(fault.delay_us?), false)),
        (Fault::Slow, Id::Controller(_)) => Some((Peers::Nodes, Hindrance::Delay(fault.delay_us?), false)),
        _ => None,
    }
}
