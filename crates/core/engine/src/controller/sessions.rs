//! Broker sessions: each broker's last heartbeat time and metadata offset (KIP-631).
//!
//! Sessions are not stored in the metadata log, so a new controller starts a fresh session for every unfenced broker.
//! The broker on the controller's own node has no session, because both run in one process.

use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::ids::{NodeId, Offset};

use crate::primitives::time::Mono;

/// Minimum time between two session expirations, in ms, unless a broker is marked dead in between. After the controller
/// itself has stalled, all sessions appear expired even though heartbeats may be queued. The interval gives the
/// controller time to process those heartbeats.
const FENCE_INTERVAL_MS: i64 = 100;

/// The state of a broker's connection to the controller.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum ConnectionState {
    Connected,
    /// The connection used for the last heartbeat has closed.
    Disconnected,
    /// The broker's listener refuses connections, so the session expires early.
    Dead,
}

/// The session of one broker.
#[derive(Debug, Clone, Copy)]
struct Session {
    last_contact: Mono,
    /// The last metadata offset that the broker has reported as applied, or -1 before its first report.
    metadata_offset: i64,
    connection: ConnectionState,
}

impl Session {
    fn ends_at(&self, timeout_ms: i64) -> Mono {
        if self.connection == ConnectionState::Dead { self.last_contact } else { self.last_contact.plus_ms(timeout_ms) }
    }
}

/// The sessions of the brokers on other nodes.
#[derive(Debug)]
pub(super) struct Sessions {
    timeout_ms: i64,
    brokers: OrdMap<NodeId, Session>,
    /// For each broker in controlled shutdown, the offset after the last metadata record of that shutdown. The broker
    /// may stop only after the other brokers have reached this offset.
    shutdowns: OrdMap<NodeId, Offset>,
    /// Brokers that were unfenced when this controller took over, and have not sent it a heartbeat since.
    unconfirmed: OrdSet<NodeId>,
    /// When to check for an expired session next, or `None` if no session can expire.
    check_at: Option<Mono>,
}

impl Sessions {
    /// Creates an empty session table. `timeout_ms` is `broker.session.timeout.ms`.
    pub(super) const fn new(timeout_ms: i64) -> Self {
        Self {
            timeout_ms,
            brokers: OrdMap::new(),
            shutdowns: OrdMap::new(),
            unconfirmed: OrdSet::new(),
            check_at: None,
        }
    }

    /// Renews a broker's session, or starts one.
    pub(super) fn touch(&mut self, node: NodeId, now: Mono) {
        let fresh = Session { last_contact: now, metadata_offset: -1, connection: ConnectionState::Connected };
        let session = self.brokers.entry(node).or_insert(fresh);
        session.last_contact = now;
        session.connection = ConnectionState::Connected;

        let expires_at = now.plus_ms(self.timeout_ms);
        self.check_at = Some(self.check_at.map_or(expires_at, |at| at.min(expires_at)));
    }

    /// Starts the session of a broker that was unfenced under the previous controller. The broker may have crashed
    /// since.
    pub(super) fn assume_alive(&mut self, node: NodeId, now: Mono) {
        self.touch(node, now);
        self.unconfirmed.insert(node);
    }

    /// Marks a broker as confirmed by a heartbeat. Returns whether it was unconfirmed before.
    pub(super) fn confirm(&mut self, node: NodeId) -> bool {
        self.unconfirmed.remove(&node)
    }

    /// Returns whether the broker was unfenced when this controller took over, and has not sent it a heartbeat since.
    pub(super) fn is_unconfirmed(&self, node: NodeId) -> bool {
        self.unconfirmed.contains(&node)
    }

    /// Records the last metadata offset that a broker has applied.
    pub(super) fn update_metadata_offset(&mut self, node: NodeId, metadata_offset: i64) {
        if let Some(session) = self.brokers.get_mut(&node) {
            session.metadata_offset = metadata_offset;
        }
    }

    /// Returns whether a broker has reported that it has applied the metadata record at `offset`.
    pub(super) fn has_applied(&self, node: NodeId, offset: Offset) -> bool {
        self.brokers.get(&node).is_some_and(|session| session.metadata_offset >= offset.get())
    }

    /// Stores `end_offset`, the offset after the last metadata record of a broker's controlled shutdown.
    pub(super) fn begin_shutdown(&mut self, node: NodeId, end_offset: Offset) {
        self.shutdowns.insert(node, end_offset);
    }

    /// Returns whether any broker selected by `is_relevant` has yet to apply the controlled shutdown records of `node`.
    pub(super) fn is_shutdown_propagating(&self, node: NodeId, is_relevant: impl Fn(NodeId) -> bool) -> bool {
        let Some(end_offset) = self.shutdowns.get(&node) else { return false };
        self.brokers
            .iter()
            .any(|(other, session)| is_relevant(*other) && session.metadata_offset < end_offset.get() - 1)
    }

    /// Removes a broker's session after a shutdown, an unregistration, or the registration of a new incarnation.
    pub(super) fn end(&mut self, node: NodeId) {
        self.brokers.remove(&node);
        self.shutdowns.remove(&node);
        self.unconfirmed.remove(&node);
    }

    /// Records that the connection used for a broker's last heartbeat has closed.
    pub(super) fn mark_disconnected(&mut self, node: NodeId) {
        if let Some(session) = self.brokers.get_mut(&node) {
            session.connection = ConnectionState::Disconnected;
        }
    }

    /// Returns whether a broker's heartbeat connection has closed and no heartbeat has arrived since. Returns `false`
    /// once the broker is marked dead.
    pub(super) fn is_disconnected(&self, node: NodeId) -> bool {
        self.brokers.get(&node).is_some_and(|session| session.connection == ConnectionState::Disconnected)
    }

    /// Returns whether a broker's listener has refused a connection since its last heartbeat.
    pub(super) fn is_dead(&self, node: NodeId) -> bool {
        self.brokers.get(&node).is_some_and(|session| session.connection == ConnectionState::Dead)
    }

    /// Expires a broker's session early, so that [`Self::next_expired`] returns it immediately.
    pub(super) fn mark_dead(&mut self, node: NodeId, now: Mono) {
        if let Some(session) = self.brokers.get_mut(&node) {
            session.connection = ConnectionState::Dead;
            self.check_at = Some(now);
        }
    }

    /// Returns whether a broker has not contacted the controller for at least `ms`.
    pub(super) fn is_silent(&self, node: NodeId, now: Mono, ms: i64) -> bool {
        self.brokers.get(&node).is_none_or(|session| session.last_contact.plus_ms(ms) <= now)
    }

    /// Returns whether a broker has an unexpired session.
    pub(super) fn is_alive(&self, node: NodeId, now: Mono) -> bool {
        self.brokers.get(&node).is_some_and(|session| now < session.ends_at(self.timeout_ms))
    }

    /// Returns when [`Self::next_expired`] should be called next.
    pub(super) const fn next_deadline(&self) -> Option<Mono> {
        self.check_at
    }

    /// Returns the broker whose session expired first, if any. `can_expire` selects the brokers that can be fenced.
    pub(super) fn next_expired(&mut self, now: Mono, can_expire: impl Fn(NodeId) -> bool) -> Option<NodeId> {
        if self.check_at.is_none_or(|at| now < at) {
            return None;
        }

        let unfenced = self.brokers.iter().filter(|(node, _)| can_expire(**node));
        let Some((node, session)) = unfenced.min_by_key(|(_, session)| session.ends_at(self.timeout_ms)) else {
            self.check_at = None;
            return None;
        };

        let expires_at = session.ends_at(self.timeout_ms);
        let has_expired = expires_at <= now;
        self.check_at = Some(if has_expired { now.plus_ms(FENCE_INTERVAL_MS) } else { expires_at });
        has_expired.then_some(*node)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn at(ms: u64) -> Mono {
        Mono::from_micros(ms * 1000)
    }

    const fn broker(id: i32) -> NodeId {
        NodeId::new(id)
    }

    #[test]
    fn oldest_session_expires_first_and_expirations_are_spaced_out() {
        let mut sessions = Sessions::new(9000);
        assert_eq!(sessions.next_deadline(), None, "no sessions, so no deadline");
        for (id, ms) in [(1, 0), (2, 1000), (3, 1000), (1, 2000)] {
            sessions.touch(broker(id), at(ms));
        }
        assert_eq!(sessions.next_expired(at(9000), |_| true), None, "broker 1 renewed its session");
        assert_eq!(sessions.next_deadline(), Some(at(10_000)));
        assert!(sessions.is_alive(broker(2), at(9999)) && !sessions.is_alive(broker(2), at(10_000)));
        assert_eq!(sessions.next_expired(at(10_000), |_| true), Some(broker(2)));
        assert_eq!(sessions.next_expired(at(10_000), |node| node != broker(2)), None);
        assert_eq!(sessions.next_expired(at(10_100), |node| node != broker(2)), Some(broker(3)));
        assert_eq!(sessions.next_expired(at(10_200), |_| false), None);
        assert_eq!(sessions.next_deadline(), None, "only unfenced brokers can expire");
    }

    #[test]
    fn dead_broker_expires_immediately_unless_it_heartbeats_again() {
        let mut sessions = Sessions::new(9000);
        for id in 1..4 {
            sessions.touch(broker(id), at(0));
        }
        sessions.mark_dead(broker(2), at(100));
        sessions.mark_dead(broker(3), at(100));
        sessions.touch(broker(3), at(100));
        assert!(!sessions.is_alive(broker(2), at(100)) && sessions.is_alive(broker(3), at(100)));
        assert_eq!(sessions.next_expired(at(100), |_| true), Some(broker(2)));
        assert_eq!(sessions.next_expired(at(200), |node| node != broker(2)), None);
        assert_eq!(sessions.next_deadline(), Some(at(9000)));
    }

    #[test]
    fn shutdown_propagates_until_other_brokers_have_applied_it() {
        let mut sessions = Sessions::new(9000);
        for id in 1..4 {
            sessions.touch(broker(id), at(0));
            sessions.update_metadata_offset(broker(id), 10);
        }
        sessions.begin_shutdown(broker(1), Offset::new(13));
        let others = |node| node != broker(1);
        sessions.update_metadata_offset(broker(2), 12);
        assert!(sessions.is_shutdown_propagating(broker(1), others), "broker 3 has not applied the shutdown");
        sessions.update_metadata_offset(broker(3), 15);
        assert!(!sessions.is_shutdown_propagating(broker(1), others));
        assert!(!sessions.is_shutdown_propagating(broker(2), others), "broker 2 is not shutting down");
    }
}
