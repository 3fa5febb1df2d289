//! Timed network faults. Links are directed, so the reverse direction may be healthy.
//!
//! - On a slow link, each packet is delayed by a random amount.
//! - On a blocked link, each packet arrives shortly after the link heals, as with TCP retransmission. It is lost if its
//!   connection breaks first.
//!
//! The caller, which is the end that opened a connection, may time out and disconnect while it waits on a blocked link.
//! If the link from the caller is blocked, the other end notices the disconnect only after the link heals.

use ottla_collections::{OrdMap, OrdSet};

use super::connections::{Caller, Connection, Packet};
use super::host::Host;
use super::machine::CLIENTS;
use super::{ConnectionId, ScheduledEvent, Simulation};
use crate::random::Random;

/// Maximum duration of a random network fault, and of a caller's wait on a blocked link, in µs.
const PARTITION_MAX_US: u64 = 5_000_000;
/// Maximum delay between a link healing and TCP retransmitting, in µs.
const RETRANSMIT_MAX_US: u64 = 200_000;

/// A fault on a directed link.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Fault {
    /// Each packet is delayed by up to this many µs.
    Slow(u64),
    Blocked,
}

/// The faulty links, each with the time at which its fault ends.
#[derive(Debug)]
pub(super) struct Network {
    faults: OrdMap<(Host, Host), (Fault, u64)>,
    /// A machine whose broker listener gets no packets from other nodes, and when that ends.
    blocked_listener: Option<(usize, u64)>,
    random: Random,
}

impl Network {
    pub(super) fn new(seed: u64) -> Self {
        Self { faults: OrdMap::new(), blocked_listener: None, random: Random::stream(seed, "network faults") }
    }

    /// Returns the arrival time of a packet that would arrive at `at` on a healthy link. An urgent packet (a reset or a
    /// connection refusal) is not delayed on a slow link, and overtakes the packets held on a blocked link.
    pub(super) fn arrival(&mut self, link: (Host, Host), now: u64, at: u64, is_urgent: bool) -> u64 {
        self.arrival_under(self.faults.get(&link).copied(), now, at, is_urgent)
    }

    /// Returns the fault that a packet of this connection meets on `link`, and when that fault ends.
    fn fault_of(&self, connection: &Connection, link: (Host, Host), now: u64) -> Option<(Fault, u64)> {
        let is_between_brokers = matches!(connection.caller, Caller::Node(_)) && connection.listener == CLIENTS;
        let fault = match self.blocked_listener {
            Some((at, until)) if at == connection.machine && is_between_brokers && until > now => {
                Some((Fault::Blocked, until))
            }
            _ => self.faults.get(&link).copied(),
        };
        fault.filter(|(_, until)| *until > now)
    }

    fn arrival_under(&mut self, fault: Option<(Fault, u64)>, now: u64, at: u64, is_urgent: bool) -> u64 {
        match fault.filter(|(_, until)| *until > now) {
            None => at,
            Some((Fault::Slow(_), _)) if is_urgent => at,
            Some((Fault::Slow(max_us), _)) => at + self.random.below(max_us),
            Some((Fault::Blocked, until)) if is_urgent => until + (at - now),
            Some((Fault::Blocked, until)) => until + (at - now) + self.random.between(3_000, RETRANSMIT_MAX_US),
        }
    }

    pub(super) fn is_blocked(&self, link: (Host, Host), now: u64) -> bool {
        self.faults.get(&link).is_some_and(|(fault, until)| *fault == Fault::Blocked && *until > now)
    }

    /// Clears all faults.
    pub(super) fn heal(&mut self) {
        self.faults.clear();
    }

    fn add_fault(&mut self, link: (Host, Host), fault: Fault, until: u64) {
        let known = self.faults.entry(link).or_insert((fault, until));
        *known = (fault, until.max(known.1));
    }

    /// Picks a random set of links to or from a machine.
    fn random_links(&mut self, at: usize, machines: usize, clients: usize) -> Vec<(Host, Host)> {
        let others = (0..machines).filter(|other| *other != at).map(Host::Machine);
        let shape = self.random.below(6);
        let mut peers: Vec<Host> = match shape {
            // Separate the machine from all other machines. Shape 0 also adds some clients below.
            0..=2 => others.collect(),
            3 | 4 => vec![*self.random.pick(&others.collect::<Vec<_>>())],
            _ => Vec::new(),
        };

        if matches!(shape, 0 | 5) {
            for client in 0..clients {
                if self.random.chance(1, 2) {
                    peers.push(Host::Client(client));
                }
            }
        }

        let here = Host::Machine(at);
        let (to, from) = match self.random.below(6) {
            0 => (true, false),
            1 => (false, true),
            _ => (true, true),
        };

        let mut links = Vec::new();
        if to {
            links.extend(peers.iter().map(|peer| (here, *peer)));
        }

        if from {
            links.extend(peers.iter().map(|peer| (*peer, here)));
        }

        links
    }
}

impl Connection {
    /// Returns the directed link that a packet travels on.
    pub(super) fn link_of(&self, packet: &Packet) -> (Host, Host) {
        let caller = self.caller.into();
        let machine = Host::Machine(self.machine);
        match packet {
            Packet::Request(_) | Packet::Close => (caller, machine),
            Packet::Response { .. } | Packet::Reset => (machine, caller),
        }
    }
}

impl Simulation {
    /// Sends a packet with a base delay in µs. It arrives later if another packet is ahead of it or the link has a
    /// fault.
    pub(super) fn send(&mut self, id: ConnectionId, packet: Packet, delay: u64) {
        let Some(connection) = self.connections.get_mut(id) else { return };
        let link = connection.link_of(&packet);
        let is_urgent = matches!(packet, Packet::Reset);
        let fault = self.network_faults.fault_of(connection, link, self.now);
        let healthy_arrival = self.now + delay + self.link_faults.delay_us(link);
        let at = self.network_faults.arrival_under(fault, self.now, healthy_arrival, is_urgent);
        let at = connection.arrival(&packet, at);

        let awaits = matches!(packet, Packet::Request(_) | Packet::Response { .. });
        if awaits
            && matches!(fault, Some((Fault::Blocked, _)))
            && !std::mem::replace(&mut connection.has_partition_timeout, true)
        {
            let timeout_us = self.network_faults.random.between(100_000, PARTITION_MAX_US);
            self.queue.push(self.now + timeout_us, ScheduledEvent::PartitionTimeout { connection: id, sent: at });
        }

        self.report_sent(id, link, &packet, at);
        self.queue.push(at, ScheduledEvent::Arrival { connection: id, packet });
    }

    /// Disconnects the caller if the delayed packet is still in flight. Requests that the caller has already sent may
    /// still arrive.
    pub(super) fn on_partition_timeout(&mut self, id: ConnectionId, sent: u64) {
        let Some(connection) = self.connections.get_mut(id) else { return };
        connection.has_partition_timeout = false;

        if sent > self.now {
            connection.drops_requests = self.network_faults.random.chance(1, 2);
            self.disconnect(id);
        }
    }

    /// Slows down or blocks random links to or from a machine.
    pub(super) fn inject_network_fault(&mut self, at: usize, is_blocked: bool) {
        let links = self.network_faults.random_links(at, self.machines.len(), self.clients.len());
        let fault =
            if is_blocked { Fault::Blocked } else { Fault::Slow(self.network_faults.random.between(5_000, 1_000_000)) };
        let until = self.now + self.network_faults.random.between(20_000, PARTITION_MAX_US);
        self.apply_network_fault(at, &links, fault, until);
    }

    /// Drops the packets between other nodes and a machine's broker listener, as a firewall would.
    pub(super) fn block_broker_listener(&mut self, at: usize, until: u64) {
        self.network_faults.blocked_listener = Some((at, until));
        self.record_isolation(at, until);
    }

    /// Applies one fault to the given links, each of which leads to or from machine `at`.
    pub(super) fn apply_network_fault(&mut self, at: usize, links: &[(Host, Host)], fault: Fault, until: u64) {
        for link in links {
            self.network_faults.add_fault(*link, fault, until);
        }

        let detail = format!("{fault:?} until {until}: {links:?}");
        if let Some(machine) = self.machines.get_mut(at) {
            machine.log_fault(self.now, format_args!("{detail}"));
        }

        let machines = |peer: &Host| match peer {
            Host::Machine(at) => Some(*at),
            Host::Client(_) => None,
        };
        let isolated: OrdSet<usize> = links.iter().flat_map(|(from, to)| [from, to]).filter_map(machines).collect();
        isolated.into_iter().for_each(|at| self.record_isolation(at, until));
    }
}
