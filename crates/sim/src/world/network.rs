//! What is wrong with the network. A way leads from one place to another; the way back may be fine.
//!
//! | a way is | what is sent there |
//! |---|---|
//! | slow | arrives late, each packet by another time |
//! | cut | arrives soon after the cut has healed, as TCP sends it again; or never, if a connection breaks meanwhile |
//!
//! A caller that waits for somebody behind a cut may lose its patience: then it hangs up. The other end hears of that once the cut has healed.

use std::collections::{BTreeMap, BTreeSet};

use super::connections::{Caller, Connection, Packet};
use super::{ConnectionId, ScheduledEvent, World};
use crate::random::Random;

/// The longest cut, in µs.
const CUT_MAX_US: u64 = 5_000_000;
/// How long TCP takes at most to notice that a cut has healed, in µs.
const SENT_AGAIN_MAX_US: u64 = 200_000;

/// An end of a way.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Place {
    /// A machine, counted from 0.
    Machine(usize),
    /// A client, counted from 0.
    Client(usize),
}

impl From<Caller> for Place {
    fn from(caller: Caller) -> Self {
        match caller {
            Caller::Client(at) | Caller::Guest(at) => Self::Client(at),
            Caller::Node(at) => Self::Machine(at),
        }
    }
}

/// What is wrong with a way.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Fault {
    /// A packet takes up to so many µs more.
    Slow(u64),
    Cut,
}

/// The ways that something is wrong with, each with when that is over.
#[derive(Debug)]
pub(super) struct Network {
    faults: BTreeMap<(Place, Place), (Fault, u64)>,
    random: Random,
}

impl Network {
    pub(super) fn new(seed: u64) -> Self {
        Self { faults: BTreeMap::new(), random: Random::stream(seed, "network faults") }
    }

    /// When something arrives that would arrive at this time if nothing were wrong. `is_urgent`: it takes no longer on a slow way, and is
    /// ahead of all that has waited for the end of a cut.
    pub(super) fn arrival(&mut self, way: (Place, Place), now: u64, at: u64, is_urgent: bool) -> u64 {
        match self.faults.get(&way).filter(|(_, until)| *until > now) {
            None => at,
            Some((Fault::Slow(_), _)) if is_urgent => at,
            Some((Fault::Slow(most), _)) => at + self.random.below(*most),
            Some((Fault::Cut, until)) if is_urgent => until + (at - now),
            Some((Fault::Cut, until)) => until + (at - now) + self.random.between(3_000, SENT_AGAIN_MAX_US),
        }
    }

    pub(super) fn is_cut(&self, way: (Place, Place), now: u64) -> bool {
        self.faults.get(&way).is_some_and(|(fault, until)| *fault == Fault::Cut && *until > now)
    }

    /// Nothing is wrong any more.
    pub(super) fn heal(&mut self) {
        self.faults.clear();
    }

    fn disturb(&mut self, way: (Place, Place), fault: Fault, until: u64) {
        let known = self.faults.entry(way).or_insert((fault, until));
        *known = (fault, until.max(known.1));
    }

    /// The ways that a fault befalls which has to do with a machine.
    fn ways(&mut self, at: usize, machines: usize, clients: usize) -> Vec<(Place, Place)> {
        let others = (0..machines).filter(|other| *other != at).map(Place::Machine);
        let shape = self.random.below(6);
        let mut places: Vec<Place> = match shape {
            // The machine is alone, with some of the clients or without.
            0..=2 => others.collect(),
            3 | 4 => vec![*self.random.pick(&others.collect::<Vec<_>>())],
            _ => Vec::new(),
        };
        if matches!(shape, 0 | 5) {
            places.extend((0..clients).map(Place::Client).filter(|_| self.random.chance(1, 2)));
        }
        let here = Place::Machine(at);
        let (to, from) = match self.random.below(6) {
            0 => (true, false),
            1 => (false, true),
            _ => (true, true),
        };
        let there = places.iter().filter(|_| to).map(|place| (here, *place));
        there.chain(places.iter().filter(|_| from).map(|place| (*place, here))).collect()
    }
}

impl Connection {
    /// The way that a packet takes.
    pub(super) fn way_of(&self, packet: &Packet) -> (Place, Place) {
        let (caller, machine) = (self.caller.into(), Place::Machine(self.machine));
        match packet {
            Packet::Request(_) | Packet::Goodbye => (caller, machine),
            Packet::Response { .. } | Packet::Reset => (machine, caller),
        }
    }
}

impl World {
    /// Sends a packet that takes this long; longer if another one is ahead of it, or something is wrong with the way.
    pub(super) fn send(&mut self, id: ConnectionId, packet: Packet, delay: u64) {
        let Some(connection) = self.connections.get_mut(id) else { return };
        let way = connection.way_of(&packet);
        let is_urgent = matches!(packet, Packet::Reset);
        let at = self.ways.arrival(way, self.now, self.now + delay + self.hindrances.delay_us(way), is_urgent);
        let at = connection.arrival(&packet, at);
        let awaits = matches!(packet, Packet::Request(_) | Packet::Response { .. });
        if awaits && self.ways.is_cut(way, self.now) && !std::mem::replace(&mut connection.is_doubted, true) {
            let patience = self.ways.random.between(100_000, CUT_MAX_US);
            self.queue.push(self.now + patience, ScheduledEvent::Impatience { connection: id, sent: at });
        }
        self.queue.push(at, ScheduledEvent::Arrival { connection: id, packet });
    }

    /// A caller has waited for long. If what it waits for is still on its way, it hangs up. Its requests may arrive all the same.
    pub(super) fn lose_patience(&mut self, id: ConnectionId, sent: u64) {
        let Some(connection) = self.connections.get_mut(id) else { return };
        connection.is_doubted = false;
        if sent > self.now {
            connection.is_lost = self.ways.random.chance(1, 2);
            self.hang_up(id);
        }
    }

    /// Slows some ways from or to a machine down, or cuts them.
    pub(super) fn disturb_network(&mut self, at: usize, is_cut: bool) {
        let ways = self.ways.ways(at, self.machines.len(), self.clients.len());
        let fault = if is_cut { Fault::Cut } else { Fault::Slow(self.ways.random.between(5_000, 1_000_000)) };
        let until = self.now + self.ways.random.between(20_000, CUT_MAX_US);
        self.disturb(at, &ways, fault, until);
    }

    /// Has the same fault befall all these ways, of which each leads from or to a machine.
    pub(super) fn disturb(&mut self, at: usize, ways: &[(Place, Place)], fault: Fault, until: u64) {
        for way in ways {
            self.ways.disturb(*way, fault, until);
        }
        let detail = format!("{fault:?} until {until}: {ways:?}");
        if let Some(machine) = self.machines.get_mut(at) {
            machine.note_fault(self.now, format_args!("{detail}"));
        }
        let machines = |place: &Place| match place {
            Place::Machine(at) => Some(*at),
            Place::Client(_) => None,
        };
        let apart: BTreeSet<usize> = ways.iter().flat_map(|(from, to)| [from, to]).filter_map(machines).collect();
        apart.into_iter().for_each(|at| self.note_absence(at, until));
    }
}
