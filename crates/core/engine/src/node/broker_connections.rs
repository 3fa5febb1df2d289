//! Detects crashed brokers early, by watching their heartbeat connections to this node's controller.
//!
//! When a process dies, the operating system closes its connections immediately, long before
//! `broker.session.timeout.ms` expires. The controller then probes the broker's endpoint to see whether it is still
//! listening.
//!
//! | broker state | event | next |
//! |---|---|---|
//! | co-located with the previous active controller | that node died, and this node was elected | probing |
//! | connected | its heartbeat connection closed | probing |
//! | probing | the connection is refused | its session ends immediately |
//! | probing | it responds, or the probe fails in another way | probing again after a delay |
//! | probing | it sends a heartbeat | connected |
//! | probing | its session expires | fenced; probing stops |
//!
//! A paused or partitioned node does not refuse connections, so it is fenced only when its session times out.

use alloc::vec::Vec;

use ottla_collections::OrdMap;
use ottla_protocol::ids::NodeId;

use crate::interface::effect::{Effect, Effects};
use crate::interface::input::ConnectionId;
use crate::interface::peer::{self, Call, CallId, Endpoint, Link};
use crate::primitives::time::Mono;

/// The timeout for one probe.
const TIMEOUT_MS: i64 = 1000;
/// The delay after a probe that failed with an error other than a refused connection. A dying process can cause such an
/// error, because it may close its connections just before it stops listening. The delay is short so that the next
/// probe quickly finds out whether the process has stopped listening.
const RETRY_BACKOFF_MS: i64 = 20;
/// The delay after a successful probe. The broker is alive and should send a heartbeat soon.
const PROBE_INTERVAL_MS: i64 = 500;

/// The heartbeat connections and liveness probes of remote brokers.
#[derive(Debug, Default)]
pub(super) struct BrokerConnections {
    /// The connection of each broker's last heartbeat.
    connected: OrdMap<NodeId, ConnectionId>,
    /// When to probe each broker next.
    due: OrdMap<NodeId, Mono>,
    probes: OrdMap<CallId, NodeId>,
    last_call: u64,
}

impl BrokerConnections {
    /// Records a broker's heartbeat connection and stops probing the broker.
    pub(super) fn on_heartbeat(&mut self, broker: NodeId, connection_id: ConnectionId) {
        self.connected.insert(broker, connection_id);
        self.due.remove(&broker);
        self.probes.retain(|_, probes| *probes != broker);
    }

    /// Resets the state after this node was elected, and starts probing `brokers`, which are probably down.
    pub(super) fn on_elected(&mut self, brokers: impl Iterator<Item = NodeId>, now: Mono) {
        self.connected.clear();
        self.probes.clear();
        self.due = brokers.map(|broker| (broker, now)).collect();
    }

    /// Handles a closed connection. Starts probing the brokers whose last heartbeat arrived on it, and returns those
    /// brokers.
    pub(super) fn on_connection_closed(&mut self, connection: ConnectionId, now: Mono) -> Vec<NodeId> {
        let affected = self.connected.iter().filter(|(_, connection_id)| **connection_id == connection);
        let lost: Vec<NodeId> = affected.map(|(broker, _)| *broker).collect();
        self.connected.retain(|_, connection_id| *connection_id != connection);
        self.due.extend(lost.iter().map(|broker| (*broker, now)));
        lost
    }

    /// Returns whether a broker has lost its connection, and has sent no heartbeat since.
    pub(super) fn is_probing(&self, broker: NodeId) -> bool {
        self.due.contains_key(&broker) || self.probes.values().any(|probed| *probed == broker)
    }

    /// Returns when [`Self::send_probes`] is next due.
    pub(super) fn next_deadline(&self) -> Option<Mono> {
        self.due.values().min().copied()
    }

    /// Sends the probes that are due. A broker for which `endpoint` returns `None` is no longer probed.
    pub(super) fn send_probes(
        &mut self,
        now: Mono,
        endpoint: impl Fn(NodeId) -> Option<Endpoint>,
        effects: &mut Effects,
    ) {
        let due: Vec<NodeId> = self.due.iter().filter(|(_, at)| **at <= now).map(|(broker, _)| *broker).collect();
        self.due.retain(|_, at| *at > now);

        for broker in due {
            let Some(to) = endpoint(broker) else { continue };
            self.last_call += 1;

            let id = CallId { link: Link::Liveness, number: self.last_call };
            self.probes.insert(id, broker);

            let body = peer::api_versions_request().into();
            effects.push(Effect::Call(Call { id, to, timeout_ms: TIMEOUT_MS, body }.into()));
        }
    }

    /// Schedules the next probe after a probe succeeded, or failed with an error other than a refused connection.
    pub(super) fn on_response(&mut self, id: CallId, has_responded: bool, now: Mono) {
        if let Some(broker) = self.probes.remove(&id) {
            self.due.insert(broker, now.plus_ms(if has_responded { PROBE_INTERVAL_MS } else { RETRY_BACKOFF_MS }));
        }
    }

    /// Handles a probe whose connection was refused. Returns the probed broker, or `None` if that broker has sent a
    /// heartbeat since the probe was sent.
    pub(super) fn on_connection_refused(&mut self, id: CallId) -> Option<NodeId> {
        self.probes.remove(&id)
    }
}
