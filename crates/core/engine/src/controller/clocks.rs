//! Compares the wall clocks that the brokers report in their heartbeats (ADR 0053).

use alloc::vec::Vec;

use ottla_extension::tags::CLOCK_TAG;
use ottla_protocol::ids::NodeId;
use ottla_protocol::messages::{BrokerHeartbeatRequest, BrokerHeartbeatResponse};

use super::Controller;
use super::history::ReportedClock;
use crate::primitives::cluster_clock::{ClusterClock, Origin};
use crate::primitives::time::Now;

/// The result of the latest comparison.
#[derive(Debug, Default)]
pub(super) struct Clocks {
    cluster: ClusterClock,
    /// How far this node's clock was ahead at the latest heartbeat, if it was wrong.
    error_ms: Option<i64>,
}

impl Controller {
    pub(crate) const fn cluster_clock(&self) -> ClusterClock {
        self.clocks.cluster
    }

    /// Returns how far this node's wall clock is ahead, if it is wrong.
    pub(crate) fn clock_error_ms(&self) -> Option<i64> {
        if self.clocks.cluster == ClusterClock::Own { None } else { self.clocks.error_ms }
    }

    /// Takes the clock from the heartbeat of another node's broker.
    pub(super) fn record_clock(&mut self, node: NodeId, request: &BrokerHeartbeatRequest, now: Now) {
        let Some(history) = self.histories.get_mut(&node) else { return };
        history.clock = match CLOCK_TAG.read(&request.unknown_tagged_fields) {
            Some(wall) => ReportedClock::At(Origin::of(wall, now.mono)),
            None => ReportedClock::Untold,
        };

        self.compare_clocks();
        self.clocks.error_ms = self.clocks.cluster.error_ms(now);
    }

    /// Must be called whenever a broker has reported its clock, or has become active or inactive.
    pub(super) fn compare_clocks(&mut self) {
        let mut origins = Vec::new();
        let mut is_awaiting = false;
        for (&node, history) in self.histories.iter() {
            match history.clock {
                _ if node == self.node() => {}
                // A broker that has stopped still counts, or the wrong clock would win by outlasting the others.
                ReportedClock::At(origin) => origins.push(origin),
                ReportedClock::Awaited => is_awaiting |= self.image.is_active(node),
                ReportedClock::Untold => {}
            }
        }

        let is_unknown = origins.is_empty() && is_awaiting;
        self.clocks.cluster = if is_unknown { ClusterClock::Unknown } else { ClusterClock::among(origins) };
    }

    /// Tells a broker the agreed time.
    pub(super) fn add_agreed_time(&self, response: &mut BrokerHeartbeatResponse, now: Now) {
        if let Some(time) = self.clocks.cluster.time(now) {
            CLOCK_TAG.write(&time, &mut response.unknown_tagged_fields);
        }
    }
}
