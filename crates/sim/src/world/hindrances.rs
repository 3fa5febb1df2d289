//! Faults of the network that last until somebody ends them. A cut also holds back what was on its way when it began.

use std::collections::{BTreeMap, BTreeSet};

use super::connections::Packet;
use super::network::Place;
use super::{ConnectionId, ScheduledEvent, World};

/// What is wrong with the way from one place to another.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Hindrance {
    /// Every packet takes so many µs longer.
    Delay(u64),
    /// Nothing arrives until the cut heals, as TCP sends it again. What was sent by an end that has closed meanwhile never arrives.
    Cut,
}

#[derive(Debug, Default)]
pub(super) struct Hindrances {
    /// The delay of every way.
    pub(super) latency_us: u64,
    ways: BTreeMap<(Place, Place), Hindrance>,
    held_back: Vec<(ConnectionId, Packet)>,
}

impl Hindrances {
    pub(super) fn is_cut(&self, way: (Place, Place)) -> bool {
        self.ways.get(&way) == Some(&Hindrance::Cut)
    }

    pub(super) fn delay_us(&self, way: (Place, Place)) -> u64 {
        match self.ways.get(&way) {
            Some(Hindrance::Delay(us)) => self.latency_us + us,
            Some(Hindrance::Cut) | None => self.latency_us,
        }
    }
}

impl World {
    /// Keeps a packet whose way is cut. Returns it otherwise.
    pub(super) fn hold_back(&mut self, id: ConnectionId, packet: Packet) -> Option<Packet> {
        if self.hindrances.ways.is_empty() || !self.hindrances.is_cut(self.connections.get_mut(id)?.way_of(&packet)) {
            return Some(packet);
        }
        self.hindrances.held_back.push((id, packet));
        None
    }

    /// From now on these ways are hindered, and no others.
    pub(super) fn hinder(&mut self, ways: BTreeMap<(Place, Place), Hindrance>) {
        self.hindrances.ways = ways;
        let packets = std::mem::take(&mut self.hindrances.held_back);
        let closes = |packet: &Packet| matches!(packet, Packet::Reset | Packet::Goodbye);
        let closed: BTreeSet<_> = packets.iter().filter(|(_, packet)| closes(packet)).map(|(id, _)| *id).collect();
        for (connection, packet) in packets {
            if closes(&packet) || !closed.contains(&connection) {
                self.handle(ScheduledEvent::Arrival { connection, packet });
            }
        }
    }
}
