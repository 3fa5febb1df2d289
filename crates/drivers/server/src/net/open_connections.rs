//! Tracks the open connections, and divides the connection limit between their owners.
//!
//! Only a connection's login and requests show who has opened it, so the listeners keep accepting at the limit.
//!
//! | a connection that | counts against | at that limit |
//! |---|---|---|
//! | has sent no request yet | what clients leave unused, and a small spare | the busiest address loses its oldest |
//! | comes from a client | `max.connections` | replaces one of an owner that has more, or is closed |
//! | comes from a node | `max.connections`, and then the nodes' reserve | waits in the listen queue |

use std::collections::HashMap;
use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use ottla_access::{Owner, Principal};
use ottla_engine::api::ListenerType;
use ottla_engine::config::ConnectionLimits;
use ottla_engine::input::{ConnectionId, Origin};
use ottla_engine::memory::BudgetReport;
use ottla_storage_api::memory::{MemoryPool, StateKind};
use parking_lot::Mutex;
use tokio::sync::Notify;

use super::peer::{Abort, Peer};
use crate::limits::fairness::Holdings;
use crate::security::{NeededConnections, OPERATOR_CONNECTIONS};

/// The most connections beyond the clients' limit that may wait for their first request.
const MAX_SPARE: usize = 256;
/// The memory of an idle connection: its task, its buffers and the kernel's socket.
const CONNECTION_BYTES: u64 = 8 << 10;

/// The reason a connection was not accepted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum AcceptError {
    /// `max.connections.per.ip` has been reached.
    PerIpLimitReached,
    /// The node is stopping.
    Stopping,
}

/// All open connections.
#[derive(Debug)]
pub(super) struct OpenConnections {
    client_descriptors: usize,
    /// Broker listeners may use three quarters of these, and controller listeners all.
    node_descriptors: usize,
    pool: Arc<MemoryPool>,
    state: Mutex<State>,
    /// Notified when a connection has closed.
    pub(super) closed: Notify,
    opened: AtomicU64,
}

#[derive(Debug, Default)]
struct State {
    peers: HashMap<u64, Arc<Peer>>,
    per_ip: HashMap<IpAddr, u32>,
    /// The connections that have sent no request other than ApiVersions, by listener and address.
    unidentified: Holdings<(Arc<str>, Owner)>,
    admitted: Admitted,
    by_listener: HashMap<Arc<str>, Admitted>,
    /// The connections that were closed because the memory budget was used up.
    over_budget: u64,
    is_finishing: bool,
}

/// The connections that count against one limit.
#[derive(Debug, Default)]
struct Admitted {
    count: usize,
    /// Those that do not come from nodes.
    clients: Holdings<Owner>,
}

impl Admitted {
    /// Raises a configured limit, so that the connections of nodes cannot take the room that an operator needs.
    fn with_room_for_operator(&self, max_connections: u32) -> usize {
        let of_nodes = self.count - self.clients.len();
        (max_connections as usize).max(of_nodes + max_connections.min(OPERATOR_CONNECTIONS) as usize)
    }

    /// Returns the lowest limit that leaves `owner` its connections. It can displace those of an owner that has more.
    fn needed_by(&self, owner: &Owner) -> usize {
        let own = self.clients.count_of(owner);
        let largest = self.clients.oldest_of_largest().map_or(0, |(_, count)| count);
        let displaceable = largest.saturating_sub(own + 1);

        let operator = OPERATOR_CONNECTIONS as usize;
        if self.clients.len() - displaceable <= operator { operator } else { self.count - displaceable }
    }
}

impl OpenConnections {
    pub(super) fn new(client_descriptors: usize, node_descriptors: usize, pool: Arc<MemoryPool>) -> Arc<Self> {
        let (state, closed, opened) = Default::default();
        Arc::new(Self { client_descriptors, node_descriptors, pool, state, closed, opened })
    }

    /// Returns the limit for clients.
    pub(super) fn max(&self, limits: &ConnectionLimits) -> usize {
        self.max_by_resources().min(limits.node.max_connections as usize)
    }

    fn max_by_resources(&self) -> usize {
        self.client_descriptors.min(self.max_by_memory())
    }

    fn max_by_memory(&self) -> usize {
        usize::try_from(self.pool.limits().separate_bytes(StateKind::Connections) / CONNECTION_BYTES)
            .unwrap_or(usize::MAX)
    }

    /// Returns the status of the memory budget, with the owner of the most connections.
    pub(super) fn budget(&self) -> BudgetReport {
        let state = self.state.lock();
        let largest = state.admitted.clients.oldest_of_largest().and_then(|(id, _)| state.peers.get(&id)?.owner.get());
        BudgetReport {
            rejections: state.over_budget,
            is_exhausted: state.admitted.count >= self.max_by_memory(),
            top_client: largest.map(Owner::to_string),
            ..BudgetReport::new(self.pool.usage(StateKind::Connections))
        }
    }

    /// Registers a new connection from `ip` until the returned registration is dropped. `max_per_ip` does not apply to
    /// controller listeners.
    pub(super) fn accept(
        self: &Arc<Self>,
        (ip, max_per_ip): (IpAddr, u32),
        listener_type: ListenerType,
        limits: &ConnectionLimits,
        origin: impl FnOnce(ConnectionId) -> Origin,
    ) -> Result<Registration, AcceptError> {
        let mut state = self.state.lock();
        if state.is_finishing {
            return Err(AcceptError::Stopping);
        }
        if listener_type == ListenerType::Broker && state.per_ip.get(&ip).copied().unwrap_or(0) >= max_per_ip {
            return Err(AcceptError::PerIpLimitReached);
        }
        *state.per_ip.entry(ip).or_default() += 1;
        let id = self.opened.fetch_add(1, Ordering::Relaxed) + 1;
        let peer = Arc::new(Peer::new(origin(ConnectionId(id)), listener_type));
        state.peers.insert(id, Arc::clone(&peer));

        let max = self.max(limits);
        let spare = ((self.client_descriptors - max + self.node_descriptors) / 2).clamp(1, MAX_SPARE);
        // Keep a descriptor free on every listener, so that the listen queues keep moving.
        let is_crowded = state.unidentified.len() >= max.saturating_sub(state.admitted.count) + spare
            || state.peers.len() >= self.descriptors_for(ListenerType::Broker);
        if is_crowded && let Some((oldest, _)) = state.unidentified.oldest_of_largest() {
            state.displace(oldest);
        }
        state.unidentified.insert(id, (Arc::clone(&peer.origin.listener), Owner::at(ip)));
        Ok(Registration { connections: Arc::clone(self), peer, ip })
    }

    /// Decides whether a connection that [is not admitted](Peer::is_admitted) may send a request. `is_node` is set for
    /// a node's request, and `owner` is accountable for any other.
    pub(super) fn admit(&self, peer: &Peer, owner: Owner, is_node: bool, limits: &ConnectionLimits) -> bool {
        let mut guard = self.state.lock();
        let id = peer.origin.connection.0;
        let listener = &peer.origin.listener;
        let state = &mut *guard;

        // An expensive request is decoded on another thread, so its connection may already be gone.
        if peer.must_abort().is_some() || !state.peers.contains_key(&id) {
            return false;
        }

        state.over_budget += u64::from(!is_node && state.admitted.count >= self.max_by_memory());

        let listener_max = limits.listeners.get(&**listener).map_or(u32::MAX, |it| it.max_connections);
        let of_listener = state.by_listener.entry(Arc::clone(listener)).or_default();
        let listener_max = of_listener.with_room_for_operator(listener_max);

        let node_max = state.admitted.with_room_for_operator(limits.node.max_connections).min(self.max_by_resources());
        let limits = [(&*of_listener, listener_max), (&state.admitted, node_max)];
        if let Some((full, _)) = limits.iter().find(|(admitted, max)| admitted.count >= *max) {
            let has_more = |(_, count): &(u64, usize)| *count > full.clients.count_of(&owner) + 1;
            let victim = full.clients.oldest_of_largest().filter(has_more);
            match victim {
                _ if is_node => {
                    state.unidentified.remove(id);
                    peer.is_node.store(true, Ordering::Relaxed);
                    return true;
                }
                Some((victim, _)) => state.displace(victim),
                None => return false,
            }
        }

        state.unidentified.remove(id);
        peer.is_node.store(is_node, Ordering::Relaxed);
        peer.is_admitted.store(true, Ordering::Relaxed);

        for admitted in [&mut state.admitted, state.by_listener.entry(Arc::clone(listener)).or_default()] {
            admitted.count += 1;
            if !is_node {
                admitted.clients.insert(id, owner.clone());
            }
        }

        self.record_memory(state);
        true
    }

    fn record_memory(&self, state: &State) {
        self.pool.set(StateKind::Connections, state.admitted.count as u64 * CONNECTION_BYTES);
    }

    /// Whether a listener must stop accepting.
    pub(super) fn is_full(&self, listener_type: ListenerType) -> bool {
        self.open() >= self.descriptors_for(listener_type)
    }

    const fn descriptors_for(&self, listener_type: ListenerType) -> usize {
        match listener_type {
            ListenerType::Controller => self.client_descriptors + self.node_descriptors,
            ListenerType::Broker => self.client_descriptors + self.node_descriptors - self.node_descriptors / 4,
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

    pub(super) fn peer(&self, connection: ConnectionId) -> Option<Arc<Peer>> {
        self.state.lock().peers.get(&connection.0).cloned()
    }

    /// Returns the lowest limits under which `requester` could connect again, next to the open connections.
    pub(super) fn needed_by(&self, requester: &Origin) -> NeededConnections {
        let operator = OPERATOR_CONNECTIONS as usize;
        let address = requester.address.to_canonical();
        let state = self.state.lock();

        let at_address = state.peers.values().filter(|peer| peer.origin.address.to_canonical() == address);
        let of_nodes = at_address.clone().filter(|peer| peer.is_node.load(Ordering::Relaxed)).count();

        let owner = &Owner::of(&requester.principal, requester.address);
        let on_listener = state.by_listener.get(&requester.listener);
        NeededConnections {
            node: state.admitted.needed_by(owner),
            listener: on_listener.map_or(operator, |admitted| admitted.needed_by(owner)),
            address: at_address.count().max(of_nodes + operator),
        }
    }

    pub(super) fn peers(&self) -> Vec<Arc<Peer>> {
        self.state.lock().peers.values().cloned().collect()
    }

    /// Signals all connections to drain and close, and stops accepting new ones.
    pub(super) fn finish_all(&self) {
        let mut state = self.state.lock();
        state.is_finishing = true;
        state.peers.values().for_each(|peer| peer.finish());
    }

    /// Returns the connections that authenticated with a password of this user.
    pub(super) fn logins_of(&self, user: &Principal) -> Vec<Arc<Peer>> {
        self.state.lock().peers.values().filter(|peer| peer.password_login.get() == Some(user)).cloned().collect()
    }

    /// Unmutes all connections, so that a raised quota applies immediately.
    pub(super) fn unmute_all(&self) {
        self.state.lock().peers.values().filter(|peer| peer.throttle.reset()).for_each(|peer| peer.outbox.notify());
    }
}

impl State {
    /// Closes a connection, and gives its place to another at once.
    fn displace(&mut self, id: u64) {
        let peer = Arc::clone(&self.peers[&id]);
        self.release(&peer);
        peer.abort(Abort::Displaced);
    }

    fn release(&mut self, peer: &Peer) {
        let id = peer.origin.connection.0;
        self.unidentified.remove(id);

        if peer.is_admitted.swap(false, Ordering::Relaxed) {
            for admitted in [&mut self.admitted].into_iter().chain(self.by_listener.get_mut(&peer.origin.listener)) {
                admitted.count -= 1;
                admitted.clients.remove(id);
            }
        }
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
        state.peers.remove(&self.peer.origin.connection.0);
        state.release(&self.peer);
        self.connections.record_memory(&state);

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
    use ottla_engine::config::NodeConfig;
    use ottla_storage_api::memory::PoolLimits;

    use super::*;

    struct Fixture(Arc<OpenConnections>, ConnectionLimits);

    impl Fixture {
        /// Four clients fit, two more connections may wait for their first request, and the listener `B` takes two.
        fn new() -> Self {
            let properties = [
                ("listeners", "A://:1,B://:2"),
                ("listener.security.protocol.map", "A:PLAINTEXT,B:PLAINTEXT"),
                ("listener.name.b.max.connections", "2"),
            ];
            let config = NodeConfig::from_properties(properties.map(|(key, value)| (key.into(), value.into())).into());
            Self(OpenConnections::new(4, 5, Arc::default()), config.unwrap().connection_limits)
        }

        fn accept(&self, listener: &str, host: u8) -> Result<Registration, AcceptError> {
            let address = [10, 0, 0, host].into();
            let listener_type = if listener == "CONTROLLER" { ListenerType::Controller } else { ListenerType::Broker };
            self.0.accept((address, 7), listener_type, &self.1, |connection| Origin {
                connection,
                listener: listener.into(),
                dialled: ("localhost".into(), 9092),
                peer: "peer".into(),
                address,
                principal: Principal::anonymous(),
            })
        }

        /// Opens a connection on which `user` sends a request. Returns `None` if that request is rejected.
        fn request(&self, listener: &str, user: &str) -> Option<Registration> {
            let registration = self.accept(listener, 1).unwrap();
            let owner = registration.peer.owner.get_or_init(|| Owner::User(Principal::user(user)));
            let is_admitted = self.0.admit(&registration.peer, owner.clone(), user == "node", &self.1);
            is_admitted.then_some(registration)
        }
    }

    /// Drops the connections that must close, and returns the others as `o` and those as `-`.
    fn close_displaced(connections: &mut [Option<Registration>]) -> String {
        connections.iter_mut().for_each(|it| drop(it.take_if(|it| it.peer.must_finish())));
        connections.iter().map(|it| if it.is_some() { 'o' } else { '-' }).collect()
    }

    #[test]
    fn memory_budget_limits_the_connections_and_names_their_largest_owner() {
        let pool = Arc::new(MemoryPool::default());
        pool.set_limits(PoolLimits { state_bytes: Some(16 * CONNECTION_BYTES), ..PoolLimits::default() });
        let fixture = Fixture(OpenConnections::new(100, 5, pool), Fixture::new().1);
        let mut connections = Vec::from(["a", "a", "a", "a", "a", "b"].map(|user| fixture.request("A", user)));
        assert_eq!(close_displaced(&mut connections), "-ooo-o");
        let report = fixture.0.budget();
        assert!(report.usage.is_high());
        assert_eq!(report.rejections, 2);
        assert_eq!(report.top_client.as_deref(), Some("User:a"));
    }

    #[test]
    fn at_the_limit_a_client_replaces_only_an_owner_with_more_connections() {
        let fixture = Fixture::new();
        let mut connections = Vec::new();
        for (user, expected) in [
            ("node", "o"),
            ("a", "oo"),
            ("a", "ooo"),
            ("a", "oooo"),
            ("a", "oooo-"),
            ("b", "o-oo-o"),
            ("b", "o-oo-o-"),
            ("c", "o--o-o-o"),
            ("d", "o--o-o-o-"),
            ("node", "o--o-o-o-o"),
        ] {
            connections.push(fixture.request("A", user));
            assert_eq!(close_displaced(&mut connections), expected);
        }
        drop(connections);
        let state = fixture.0.state.lock();
        assert_eq!((state.admitted.count, state.admitted.clients.len(), state.per_ip.len()), (0, 0, 0));
    }

    #[test]
    fn a_listener_has_its_own_limit() {
        let fixture = Fixture::new();
        let mut connections =
            [("A", "a"), ("B", "a"), ("B", "a"), ("B", "a"), ("B", "b")].map(|it| fixture.request(it.0, it.1));
        assert_eq!(close_displaced(&mut connections), "o-o-o");
    }

    #[test]
    fn nodes_do_not_use_up_a_configured_limit() {
        let mut fixture = Fixture(OpenConnections::new(100, 5, Arc::default()), Fixture::new().1);
        fixture.1.node.max_connections = 2;

        for listener in ["A", "B"] {
            let mut connections = ["node", "node", "a", "a", "a"].map(|user| fixture.request(listener, user));
            assert_eq!(close_displaced(&mut connections), "oooo-");
        }
    }

    #[test]
    fn silent_connections_make_room_only_at_the_expense_of_the_busiest_address() {
        let fixture = Fixture::new();
        let mut connections = Vec::new();
        for (listener, host) in [("A", 2), ("CONTROLLER", 1)].into_iter().chain([("A", 1); 7]) {
            connections.push(fixture.accept(listener, host).ok());
            close_displaced(&mut connections);
        }
        assert_eq!(close_displaced(&mut connections), "oo---oooo");
        assert!(fixture.request("A", "a").is_some(), "silent connections do not count against the limit");
    }

    #[test]
    fn descriptors_and_addresses_are_limited() {
        let fixture = Fixture::new();
        let mut nodes: Vec<_> = (0..7).map(|_| fixture.request("A", "node").unwrap()).collect();
        assert_eq!(fixture.accept("A", 1).err(), Some(AcceptError::PerIpLimitReached));
        nodes.push(fixture.request("CONTROLLER", "node").unwrap());
        assert!(fixture.0.is_full(ListenerType::Broker) && !fixture.0.is_full(ListenerType::Controller));
        nodes.push(fixture.request("CONTROLLER", "node").unwrap());
        assert!(fixture.0.is_full(ListenerType::Controller));
    }
}
