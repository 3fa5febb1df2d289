//! Network faults in a manual simulation. They last until the caller clears them. Blocking a link also holds back the
//! packets already in flight.

use ottla_collections::{OrdMap, OrdSet};

use super::connections::Packet;
use super::host::Host;
use super::{ConnectionId, ScheduledEvent, Simulation};

/// A fault on a directed link between two hosts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum LinkFault {
    /// Every packet is delayed by this many µs.
    Delay(u64),
    /// Packets are held until the link heals, as with TCP retransmission. Data on a connection that closes in the
    /// meantime is dropped.
    Blocked,
}

#[derive(Debug, Default)]
pub(super) struct LinkFaults {
    /// Extra latency on every link.
    pub(super) latency_us: u64,
    faults: OrdMap<(Host, Host), LinkFault>,
    held_back: Vec<(ConnectionId, Packet)>,
}

impl LinkFaults {
    pub(super) fn is_blocked(&self, link: (Host, Host)) -> bool {
        self.faults.get(&link) == Some(&LinkFault::Blocked)
    }

    pub(super) fn delay_us(&self, link: (Host, Host)) -> u64 {
        match self.faults.get(&link) {
            Some(LinkFault::Delay(us)) => self.latency_us + us,
            Some(LinkFault::Blocked) | None => self.latency_us,
        }
    }
}

impl Simulation {
    /// Holds a packet if its link is blocked, and returns it otherwise.
    pub(super) fn hold_back(&mut self, id: ConnectionId, packet: Packet) -> Option<Packet> {
        if self.link_faults.faults.is_empty()
            || !self.link_faults.is_blocked(self.connections.get_mut(id)?.link_of(&packet))
        {
            return Some(packet);
        }

        self.link_faults.held_back.push((id, packet));
        None
    }

    /// Replaces all link faults and retries the held packets.
    pub(super) fn set_link_faults(&mut self, faults: OrdMap<(Host, Host), LinkFault>) {
        self.link_faults.faults = faults;

        let packets = std::mem::take(&mut self.link_faults.held_back);
        let closes = |packet: &Packet| matches!(packet, Packet::Reset | Packet::Close);
        let closed: OrdSet<_> = packets.iter().filter(|(_, packet)| closes(packet)).map(|(id, _)| *id).collect();
        for (connection, packet) in packets {
            if closes(&packet) || !closed.contains(&connection) {
                self.handle(ScheduledEvent::Arrival { connection, packet });
            }
        }
    }
}
