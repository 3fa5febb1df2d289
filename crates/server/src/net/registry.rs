//! The registry of open connections. It enforces connection limits, finds stalled connections and signals connections
//! to close.

use std::collections::HashMap;
use std::net::IpAddr;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

use ottla_access::Principal;
use ottla_engine::api::ListenerType;
use ottla_engine::input::{ConnectionId, Origin};
use parking_lot::Mutex;
use tokio::sync::Notify;

use super::outbox::Outbox;
use super::quotas::Throttle;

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
pub(super) struct Registry {
    max: u32,
    /// The limit for controller listeners.
    max_total: u32,
    max_per_ip: u32,
    state: Mutex<State>,
    /// Notified when a connection has closed.
    pub(super) closed: Notify,
    opened: AtomicU64,
}

#[derive(Debug, Default)]
struct State {
    peers: HashMap<ConnectionId, Arc<Peer>>,
    per_ip: HashMap<IpAddr, u32>,
    is_finishing: bool,
}

impl Registry {
    pub(super) fn new(max: u32, max_total: u32, max_per_ip: u32) -> Arc<Self> {
        Arc::new(Self {
            max,
            max_total,
            max_per_ip,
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
        origin: impl FnOnce(ConnectionId) -> Origin,
    ) -> Result<Registration, AdmitError> {
        let mut state = self.state.lock();
        if state.is_finishing {
            return Err(AdmitError::Stopping);
        }
        let is_limited = listener_type == ListenerType::Broker;
        if state.peers.len() >= self.max_for(listener_type) {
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
            signals: CloseSignals::default(),
        });
        state.peers.insert(id, Arc::clone(&peer));
        Ok(Registration { registry: Arc::clone(self), peer, ip })
    }

    /// Whether listeners of this type have reached their connection limit.
    pub(super) fn is_full(&self, listener_type: ListenerType) -> bool {
        self.state.lock().peers.len() >= self.max_for(listener_type)
    }

    fn max_for(&self, listener_type: ListenerType) -> usize {
        (if listener_type == ListenerType::Broker { self.max } else { self.max_total }) as usize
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

/// A connection's entry in the registry. Dropping it removes the entry.
#[derive(Debug)]
pub(super) struct Registration {
    registry: Arc<Registry>,
    pub(super) peer: Arc<Peer>,
    ip: IpAddr,
}

impl Drop for Registration {
    fn drop(&mut self) {
        let mut state = self.registry.state.lock();
        state.peers.remove(&self.peer.origin.connection);
        if let Some(count) = state.per_ip.get_mut(&self.ip) {
            *count -= 1;
            if *count == 0 {
                state.per_ip.remove(&self.ip);
            }
        }
        drop(state);
        self.registry.closed.notify_waiters();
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
        let registry = Registry::new(3, 4, 2);
        let (a, b) = (IpAddr::from([10, 0, 0, 1]), IpAddr::from([10, 0, 0, 2]));
        let admit = |ip| registry.admit(ip, ListenerType::Broker, origin("peer"));
        let first = admit(a).unwrap();
        let second = admit(a).unwrap();
        assert_eq!(admit(a).unwrap_err(), AdmitError::PerIpLimitReached);
        let third = admit(b).unwrap();
        assert_eq!(admit(b).unwrap_err(), AdmitError::Full);
        assert!(registry.is_full(ListenerType::Broker) && !registry.is_full(ListenerType::Controller));
        let node = registry
            .admit(a, ListenerType::Controller, origin("another node"))
            .expect("controller listeners have spare capacity");
        assert_eq!(registry.admit(a, ListenerType::Controller, origin("a third node")).unwrap_err(), AdmitError::Full);
        drop(node);
        drop(first);
        let fourth = admit(a).unwrap();
        assert_eq!((registry.open(), registry.opened()), (3, 5));
        drop((second, third, fourth));
        assert_eq!(registry.open(), 0);
        assert!(registry.state.lock().per_ip.is_empty());
    }

    #[test]
    fn only_connections_stalled_past_the_cutoff_are_aborted() {
        let registry = Registry::new(9, 9, 9);
        let ip = IpAddr::from([10, 0, 0, 1]);
        let registrations: Vec<Registration> =
            ["busy", "new", "old"].map(|name| registry.admit(ip, ListenerType::Broker, origin(name)).unwrap()).into();
        registrations[1].peer.set_stalled_since(Some(90));
        registrations[2].peer.set_stalled_since(Some(10));
        assert_eq!(registry.abort_stalled(50), [Arc::from("old")]);
        assert!(registrations[2].peer.must_abort() && !registrations[1].peer.must_abort());
        assert!(registry.abort_stalled(50).is_empty(), "a connection is aborted only once");
        registrations[1].peer.set_stalled_since(None);
        assert!(registry.abort_stalled(100).is_empty());
    }
}
