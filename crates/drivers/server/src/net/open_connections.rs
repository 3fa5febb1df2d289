//! Tracks the open connections: enforces connection limits, finds stalled connections and signals connections to close.
//!
//! Beyond the clients' limit, some connections are reserved for other nodes. Clients may share the inter-broker
//! listener with them, and only a connection's requests show who opened it. So that listener keeps accepting. A
//! connection *over the limit* is closed at its first client request, or when it has sent no request and newer ones
//! need its place.

use std::collections::{BTreeSet, HashMap};
use std::net::IpAddr;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

use ottla_access::Principal;
use ottla_engine::api::{ListenerType, is_node_request};
use ottla_engine::input::{ConnectionId, Origin, Request};
use ottla_protocol::messages::ApiKey;
use ottla_runtime::connection::Throttle;
use parking_lot::Mutex;
use tokio::sync::Notify;

use super::outbox::Outbox;

/// The maximum number of connections over the limit that have not sent a node's request yet.
const MAX_UNIDENTIFIED: usize = 256;

/// The connection state that is shared with other tasks.
#[derive(Debug)]
pub(super) struct Peer {
    /// The connection as it was accepted, with the anonymous principal.
    pub(super) origin: Arc<Origin>,
    /// The type of the listener that accepted the connection.
    pub(super) listener_type: ListenerType,
    pub(super) outbox: Outbox,
    pub(super) throttle: Throttle,
    /// The principal, if the client has authenticated with a password.
    pub(super) password_login: OnceLock<Principal>,
    /// When the connection stalled, in microseconds since startup, or 0 if it is not stalled.
    stalled_since: AtomicU64,
    /// Whether any request has had trailing bytes after its body.
    has_sent_extra_bytes: AtomicBool,
    /// Whether the connection was accepted on the inter-broker listener beyond the clients' limit.
    is_over_limit: AtomicBool,
    signals: CloseSignals,
}

/// Signals that tell a connection to close.
#[derive(Debug, Default)]
struct CloseSignals {
    /// Stop reading requests, send the outstanding responses, then close.
    finish: AtomicBool,
    /// Close immediately.
    abort: AtomicBool,
}

impl Peer {
    /// Marks the connection as stalled, meaning that it holds memory while waiting for its client. `since_micros` is
    /// the time of its last read or write, or `None` if it is not stalled.
    pub(super) fn set_stalled_since(&self, since_micros: Option<u64>) {
        self.stalled_since.store(since_micros.map_or(0, |since| since.max(1)), Ordering::Relaxed);
    }

    /// Records that a request had trailing bytes. Returns true the first time on this connection.
    pub(super) fn record_extra_bytes(&self) -> bool {
        !self.has_sent_extra_bytes.swap(true, Ordering::Relaxed)
    }

    pub(super) fn is_over_limit(&self) -> bool {
        self.is_over_limit.load(Ordering::Relaxed)
    }

    /// Waits until the connection must close. Only for a connection that is not being served yet.
    pub(super) async fn finished(&self) {
        while !self.must_finish() {
            self.outbox.due(false).await;
        }
    }

    /// Signals the connection to drain and close.
    pub(super) fn finish(&self) {
        self.signals.finish.store(true, Ordering::Release);
        self.outbox.notify();
    }

    pub(super) fn must_finish(&self) -> bool {
        self.signals.finish.load(Ordering::Acquire)
    }

    pub(super) fn must_abort(&self) -> bool {
        self.signals.abort.load(Ordering::Acquire)
    }
}

/// The reason a connection was not admitted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum AdmitError {
    /// The connection limit for this type of listener has been reached.
    Full,
    /// `max.connections.per.ip` has been reached.
    PerIpLimitReached,
    /// The node is stopping.
    Stopping,
}

/// All open connections.
#[derive(Debug)]
pub(super) struct OpenConnections {
    max: usize,
    /// The number of connections beyond `max` that are reserved for other nodes. The inter-broker listener may use
    /// three quarters of them, and controller listeners all.
    reserved: usize,
    max_per_ip: u32,
    inter_broker_listener: String,
    state: Mutex<State>,
    /// Notified when a connection has closed.
    pub(super) closed: Notify,
    opened: AtomicU64,
}

#[derive(Debug, Default)]
struct State {
    peers: HashMap<ConnectionId, Arc<Peer>>,
    per_ip: HashMap<IpAddr, u32>,
    /// The connections over the limit that have not sent a node's request yet, oldest first.
    unidentified: BTreeSet<ConnectionId>,
    is_finishing: bool,
}

impl OpenConnections {
    pub(super) fn new(max: u32, max_total: u32, max_per_ip: u32, inter_broker_listener: &str) -> Arc<Self> {
        Arc::new(Self {
            max: max as usize,
            reserved: max_total.saturating_sub(max) as usize,
            max_per_ip,
            inter_broker_listener: inter_broker_listener.to_owned(),
            state: Mutex::default(),
            closed: Notify::new(),
            opened: AtomicU64::new(0),
        })
    }

    /// Registers a connection until the returned registration is dropped. Controller listeners have a higher total
    /// limit and no per-IP limit, so that clients cannot lock other nodes out of the controller.
    pub(super) fn admit(
        self: &Arc<Self>,
        ip: IpAddr,
        listener_type: ListenerType,
        listener: &str,
        origin: impl FnOnce(ConnectionId) -> Origin,
    ) -> Result<Registration, AdmitError> {
        let mut state = self.state.lock();
        if state.is_finishing {
            return Err(AdmitError::Stopping);
        }
        let is_limited = listener_type == ListenerType::Broker;
        let is_over_limit = is_limited && state.peers.len() >= self.max;
        if state.peers.len() >= self.max_for(listener_type, listener) {
            return Err(AdmitError::Full);
        }
        let ip_count = state.per_ip.entry(ip).or_default();
        if is_limited && *ip_count >= self.max_per_ip {
            return Err(AdmitError::PerIpLimitReached);
        }
        *ip_count += 1;
        let id = ConnectionId(self.opened.fetch_add(1, Ordering::Relaxed) + 1);
        let peer = Arc::new(Peer {
            origin: Arc::new(origin(id)),
            listener_type,
            outbox: Outbox::default(),
            throttle: Throttle::default(),
            password_login: OnceLock::new(),
            stalled_since: AtomicU64::new(0),
            has_sent_extra_bytes: AtomicBool::new(false),
            is_over_limit: AtomicBool::new(is_over_limit),
            signals: CloseSignals::default(),
        });
        state.peers.insert(id, Arc::clone(&peer));
        if is_over_limit {
            state.unidentified.insert(id);
            if state.unidentified.len() > (self.reserved / 2).clamp(1, MAX_UNIDENTIFIED)
                && let Some(oldest) = state.unidentified.pop_first().and_then(|id| state.peers.get(&id))
            {
                oldest.finish();
            }
        }
        Ok(Registration { connections: Arc::clone(self), peer, ip })
    }

    /// Returns whether a connection over the limit may send `request`. Once other connections have closed, it may send
    /// any request from then on.
    pub(super) fn allows(&self, peer: &Peer, request: &Request) -> bool {
        let mut state = self.state.lock();
        let is_within_limit = state.peers.len() <= self.max;
        peer.is_over_limit.store(!is_within_limit, Ordering::Relaxed);
        if is_within_limit || is_node_request(request) {
            state.unidentified.remove(&peer.origin.connection);
            return true;
        }
        request.body.api_key() == ApiKey::ApiVersions
    }

    /// Whether a listener must stop accepting.
    pub(super) fn is_full(&self, listener_type: ListenerType, listener: &str) -> bool {
        self.open() >= self.max_for(listener_type, listener)
    }

    /// Whether new clients are not served.
    pub(super) fn is_full_for_clients(&self) -> bool {
        self.open() >= self.max
    }

    fn max_for(&self, listener_type: ListenerType, listener: &str) -> usize {
        match listener_type {
            ListenerType::Controller => self.max + self.reserved,
            ListenerType::Broker if listener == self.inter_broker_listener => self.max + self.reserved / 4 * 3,
            ListenerType::Broker => self.max,
        }
    }

    /// The number of open connections.
    pub(super) fn open(&self) -> usize {
        self.state.lock().peers.len()
    }

    /// The number of connections accepted since startup.
    pub(super) fn opened(&self) -> u64 {
        self.opened.load(Ordering::Relaxed)
    }

    /// Signals all connections to drain and close, and stops admitting new ones.
    pub(super) fn finish_all(&self) {
        let mut state = self.state.lock();
        state.is_finishing = true;
        state.peers.values().for_each(|peer| peer.finish());
    }

    /// Signals the connections that authenticated with this user's password to drain and close.
    pub(super) fn finish_logins_of(&self, user: &Principal) {
        let state = self.state.lock();
        state.peers.values().filter(|peer| peer.password_login.get() == Some(user)).for_each(|peer| peer.finish());
    }

    /// Unmutes all connections, so that a raised quota applies immediately.
    pub(super) fn unmute_all(&self) {
        self.state.lock().peers.values().filter(|peer| peer.throttle.reset()).for_each(|peer| peer.outbox.notify());
    }

    /// Aborts the connections that have been stalled since before `before_micros`. Returns their addresses.
    pub(super) fn abort_stalled(&self, before_micros: u64) -> Vec<Arc<str>> {
        let state = self.state.lock();
        let stalled = state.peers.values().filter(|peer| {
            let since = peer.stalled_since.load(Ordering::Relaxed);
            since != 0 && since < before_micros && !peer.must_abort()
        });
        let aborted = stalled.map(|peer| {
            peer.signals.abort.store(true, Ordering::Release);
            peer.outbox.notify();
            Arc::clone(&peer.origin.peer)
        });
        aborted.collect()
    }
}

/// A connection's entry in [`OpenConnections`]. Dropping it removes the entry.
#[derive(Debug)]
pub(super) struct Registration {
    connections: Arc<OpenConnections>,
    pub(super) peer: Arc<Peer>,
    ip: IpAddr,
}

impl Drop for Registration {
    fn drop(&mut self) {
        let mut state = self.connections.state.lock();
        state.peers.remove(&self.peer.origin.connection);
        state.unidentified.remove(&self.peer.origin.connection);
        if let Some(count) = state.per_ip.get_mut(&self.ip) {
            *count -= 1;
            if *count == 0 {
                state.per_ip.remove(&self.ip);
            }
        }
        drop(state);
        self.connections.closed.notify_waiters();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn origin(name: &str) -> impl FnOnce(ConnectionId) -> Origin {
        move |connection| Origin {
            connection,
            listener: Arc::from("PLAINTEXT"),
            dialled: (Arc::from("localhost"), 9092),
            peer: Arc::from(name),
            address: [127, 0, 0, 1].into(),
            principal: Principal::anonymous(),
        }
    }

    #[test]
    fn connections_are_limited_per_ip_and_in_total() {
        let connections = OpenConnections::new(3, 4, 2, "INTERNAL");
        let (a, b) = (IpAddr::from([10, 0, 0, 1]), IpAddr::from([10, 0, 0, 2]));
        let admit = |ip| connections.admit(ip, ListenerType::Broker, "CLIENTS", origin("peer"));
        let first = admit(a).unwrap();
        let second = admit(a).unwrap();
        assert_eq!(admit(a).unwrap_err(), AdmitError::PerIpLimitReached);
        let third = admit(b).unwrap();
        assert_eq!(admit(b).unwrap_err(), AdmitError::Full);
        assert!(
            connections.is_full(ListenerType::Broker, "CLIENTS")
                && !connections.is_full(ListenerType::Controller, "CONTROLLER")
        );
        let node = connections
            .admit(a, ListenerType::Controller, "CONTROLLER", origin("another node"))
            .expect("controller listeners have spare capacity");
        assert_eq!(
            connections.admit(a, ListenerType::Controller, "CONTROLLER", origin("a third node")).unwrap_err(),
            AdmitError::Full
        );
        drop(node);
        drop(first);
        let fourth = admit(a).unwrap();
        assert_eq!((connections.open(), connections.opened()), (3, 5));
        drop((second, third, fourth));
        assert_eq!(connections.open(), 0);
        assert!(connections.state.lock().per_ip.is_empty());
    }

    #[test]
    fn silent_connections_over_the_limit_make_room_for_newer_ones() {
        let connections = OpenConnections::new(1, 5, 9, "INTERNAL");
        let admit = |listener| connections.admit([10, 0, 0, 1].into(), ListenerType::Broker, listener, origin("peer"));
        let admitted = ["INTERNAL"; 4].map(|listener| admit(listener).unwrap());
        assert_eq!(admitted.each_ref().map(|it| it.peer.must_finish()), [false, true, false, false]);
        assert_eq!(["INTERNAL", "CLIENTS"].map(|listener| admit(listener).err()), [Some(AdmitError::Full); 2]);
        assert!(!connections.is_full(ListenerType::Controller, "CONTROLLER"));
    }

    #[test]
    fn only_connections_stalled_past_the_cutoff_are_aborted() {
        let connections = OpenConnections::new(9, 9, 9, "INTERNAL");
        let ip = IpAddr::from([10, 0, 0, 1]);
        let registrations: Vec<Registration> = ["busy", "new", "old"]
            .map(|name| connections.admit(ip, ListenerType::Broker, "CLIENTS", origin(name)).unwrap())
            .into();
        registrations[1].peer.set_stalled_since(Some(90));
        registrations[2].peer.set_stalled_since(Some(10));
        assert_eq!(connections.abort_stalled(50), [Arc::from("old")]);
        assert!(registrations[2].peer.must_abort() && !registrations[1].peer.must_abort());
        assert!(connections.abort_stalled(50).is_empty(), "a connection is aborted only once");
        registrations[1].peer.set_stalled_since(None);
        assert!(connections.abort_stalled(100).is_empty());
    }
}
