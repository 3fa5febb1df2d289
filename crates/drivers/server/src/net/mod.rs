//! The network layer: request framing, response delivery, and the limits that stop one client from starving the others.

mod accept;
mod clients;
mod close_reason;
mod closed_connections;
mod connection;
pub mod faults;
pub(crate) mod http_listener;
mod injection;
mod memory_pressure;
mod open_connections;
mod outbox;
mod peer;
mod problems;
mod reports;
mod request;
mod request_stats;
mod split_request;
mod traffic_history;
mod transport;
mod writer;

use std::sync::atomic::Ordering;
use std::sync::{Arc, Weak};
use std::time::Duration;

use ottla_access::Principal;
use ottla_collections::OrdSet;
use ottla_engine::api::ListenerType;
use ottla_engine::config::{ConfigMap, NodeConfig};
use ottla_engine::effect::{Denial, SecurityChange};
use ottla_engine::input::Origin;
use ottla_engine::memory::BudgetReport;
use ottla_runtime::connection::Admission;
use ottla_storage_api::memory::StateKind;
use ottla_usage::TrackerStats;
use parking_lot::Mutex;
use tokio::net::TcpListener;
use tokio::sync::Semaphore;

use crate::driver::{Clock, Driver, SecuritySink};
use crate::frame::budget::Budget;
use crate::lag::StuckGroups;
use crate::limits::fairness::FairSemaphore;
use crate::net::faults::Faults;
use crate::observe::events::EventLog;
use crate::security::{Requester, Security};
use crate::volumes::VolumeMonitor;
use accept::AcceptRate;
use clients::Clients;
use closed_connections::ClosedConnections;
use injection::Injector;
use open_connections::OpenConnections;
use request_stats::RequestStats;
use traffic_history::TrafficHistory;

/// Connection and request limits.
#[derive(Debug, Clone, Copy)]
pub struct Limits {
    /// `socket.request.max.bytes`.
    pub max_frame_bytes: usize,
    /// Whether the memory has lowered that limit. Kafka would accept a larger request, so its client gets an error that
    /// explains it, instead of a closed connection.
    pub is_frame_limit_derived: bool,
    /// The maximum size of a frame until SASL authentication is complete.
    pub max_unauthenticated_frame_bytes: usize,
    /// `ottla.authentication.timeout.ms`.
    pub authentication_timeout_ms: u32,
    /// The combined memory limit for in-flight requests and unsent responses.
    pub max_memory_bytes: u64,
    /// `connections.max.idle.ms`.
    pub max_idle: Duration,
    /// `max.request.partition.size.limit`.
    pub max_page_partitions: u32,
    /// The number of client connections that the open file limit allows.
    pub client_descriptors: usize,
    /// The number of further connections that are reserved for other nodes.
    pub node_descriptors: usize,
    /// `SO_SNDBUF`, or `None` for the OS default.
    pub send_buffer_bytes: Option<u32>,
    /// `SO_RCVBUF`, or `None` for the OS default.
    pub receive_buffer_bytes: Option<u32>,
}

/// The state that all connections share.
#[derive(Debug)]
pub struct Net {
    driver: Arc<Driver>,
    clock: Clock,
    limits: Limits,
    budget: Arc<Budget>,
    connections: Arc<OpenConnections>,
    closed_connections: ClosedConnections,
    admission: Admission,
    request_stats: Arc<RequestStats>,
    /// `None` if clients are not tracked.
    clients: Option<Arc<Clients>>,
    events: Arc<EventLog>,
    semaphores: Semaphores,
    security: Arc<Security>,
    /// The Kafka listeners that other machines can reach.
    reachable_listeners: Mutex<OrdSet<Arc<str>>>,
    accept_rate: AcceptRate,
    injector: Option<Injector>,
    pub(crate) traffic_history: Arc<TrafficHistory>,
    pub(crate) volumes: Arc<VolumeMonitor>,
    pub(crate) stuck_groups: Arc<StuckGroups>,
}

/// Single-permit semaphores that serialize costly operations across all connections. Clients take the two that can be
/// held for long in turns.
#[derive(Debug)]
struct Semaphores {
    /// Held while decoding an expensive request (see [`request`]). A request that is split into parts holds it until it
    /// completes.
    expensive: FairSemaphore,
    /// Held instead of `expensive` by an expensive request that is also very large.
    huge: FairSemaphore,
    /// Held while the core processes parts of a request that was split into smaller requests.
    part: Arc<Semaphore>,
    /// Held for one socket read of a frame above `MMAP_THRESHOLD`.
    large_read: Arc<Semaphore>,
    /// Held while a report on clients or events is built.
    report: Arc<Semaphore>,
}

impl Default for Semaphores {
    fn default() -> Self {
        let one = || Arc::new(Semaphore::new(1));
        Self {
            expensive: FairSemaphore::new(1, 1),
            huge: FairSemaphore::new(1, 1),
            part: one(),
            large_read: one(),
            report: one(),
        }
    }
}

/// A snapshot of the network statistics.
#[derive(Debug, Clone, Copy)]
pub struct NetStats {
    /// Open connections.
    pub connections: usize,
    /// The number of open connections at which new clients are no longer served.
    pub connections_max: usize,
    /// Connections accepted since startup.
    pub connections_accepted: u64,
    /// Connections that the node closed because of an invalid request, an I/O error, a stall, a connection limit or a
    /// connection rate quota.
    pub connections_rejected: u64,
    /// Requests received since startup.
    pub requests: u64,
    /// The memory used by in-flight requests and unsent responses.
    pub memory_bytes: u64,
    /// The limit on `memory_bytes`.
    pub memory_max_bytes: u64,
    /// Connections waiting for memory.
    pub waiting_for_memory: usize,
    /// Requests that completed while their connection was muted by a quota.
    pub throttled_requests: u64,
    /// The sum of the throttle times of those requests.
    pub throttle_time_ms: u64,
    /// Connections that a connection rate quota delayed or closed.
    pub throttled_connections: u64,
    /// The tracked clients.
    pub clients: TrackerStats,
    /// Events that were left out of the history since startup.
    pub dropped_events: u64,
}

impl Net {
    /// Creates the network layer. Must be called within a tokio runtime.
    pub(crate) fn new(
        driver: Arc<Driver>,
        clock: Clock,
        limits: Limits,
        security: Arc<Security>,
        config: &NodeConfig,
        faults: Option<Faults>,
        events: Arc<EventLog>,
    ) -> Arc<Self> {
        let pool = Arc::clone(driver.storage().memory_pool());
        let net = Arc::new(Self {
            clients: Clients::new(config.memory.client_tracking_bytes, clock, &driver),
            events,
            driver,
            clock,
            limits,
            budget: Budget::new(limits.max_memory_bytes),
            connections: OpenConnections::new(limits.client_descriptors, limits.node_descriptors, pool),
            closed_connections: ClosedConnections::default(),
            admission: Admission::new(config.security.quota_burst_seconds, limits.max_page_partitions),
            request_stats: Arc::default(),
            semaphores: Semaphores::default(),
            security,
            reachable_listeners: Mutex::default(),
            accept_rate: AcceptRate::of(config),
            injector: faults.map(|faults| Injector::new(faults, config.node_id, clock)),
            traffic_history: Arc::default(),
            volumes: Arc::default(),
            stuck_groups: Arc::default(),
        });

        net.driver.set_security_sink(Arc::<Self>::downgrade(&net));
        tokio::spawn(memory_pressure::relieve(Arc::clone(&net)));
        net
    }

    /// Spawns tasks that accept connections on these sockets until [`Net::shutdown`]. Each socket is paired with its
    /// listener's name.
    pub fn serve(self: &Arc<Self>, listener_type: ListenerType, sockets: Vec<(Arc<str>, TcpListener)>) {
        for (listener, socket) in sockets {
            tokio::spawn(accept::accept(Arc::clone(self), listener_type, listener, socket));
        }
    }

    /// Drains and closes every connection, waiting at most `timeout` for the outstanding responses to be sent.
    pub async fn shutdown(&self, timeout: Duration) {
        let all_closed = async {
            loop {
                let closed = self.connections.closed.notified();
                tokio::pin!(closed);
                closed.as_mut().enable();

                if self.connections.open() == 0 {
                    return;
                }

                closed.await;
            }
        };

        self.connections.finish_all();
        if tokio::time::timeout(timeout, all_closed).await.is_err() {
            tracing::warn!(
                connections = self.connections.open(),
                "timed out draining connections; closing them with unsent responses"
            );
        }
    }

    /// Returns `max.connections`, or less if the open file limit or the memory does not allow that many.
    fn max_connections(&self) -> usize {
        self.connections.max(&self.security.settings().config.connection_limits)
    }

    /// Returns the status of the kinds of state that neither the engine nor the registry owns.
    pub(crate) fn budgets(&self) -> [BudgetReport; 3] {
        let storage = self.driver.storage();
        let segments = storage.segment_stats();
        let segments = BudgetReport {
            rejections: segments.postponed_rolls,
            is_exhausted: segments.is_postponing,
            top_partition: segments.largest,
            ..BudgetReport::new(segments.usage)
        };
        [self.connections.budget(), segments, BudgetReport::new(storage.memory_pool().usage(StateKind::LagMonitor))]
    }

    /// Returns the statistics of requests by API.
    pub(crate) fn request_stats(&self) -> &RequestStats {
        &self.request_stats
    }

    /// Returns a snapshot of the statistics.
    #[must_use]
    pub fn stats(&self) -> NetStats {
        NetStats {
            connections: self.connections.open(),
            connections_max: self.max_connections(),
            connections_accepted: self.connections.opened(),
            connections_rejected: self.closed_connections.total(),
            requests: self.admission.requests(),
            memory_bytes: self.budget.used_bytes(),
            memory_max_bytes: self.budget.limit_bytes(),
            waiting_for_memory: self.budget.waiting(),
            throttled_requests: self.admission.quotas.throttled_requests.load(Ordering::Relaxed),
            throttle_time_ms: self.admission.quotas.throttle_time_ms.load(Ordering::Relaxed),
            throttled_connections: self.admission.quotas.throttled_connections.load(Ordering::Relaxed),
            clients: self.clients.as_ref().map(|it| it.stats()).unwrap_or_default(),
            dropped_events: self.events.dropped(),
        }
    }

    /// Closes the connections that have logged in with a password of `user`.
    pub(crate) fn end_logins_of(&self, user: &str) {
        self.connections.logins_of(&Principal::user(user)).iter().for_each(|peer| peer.finish());
    }

    /// Closes the connections that have so far logged in with a password of `user`, but not at once. A request can
    /// change only one credential of a user (KIP-554), so a client that changes its own password needs its connection
    /// for the other mechanism.
    fn finish_after_grace_period(&self, user: &Principal) {
        const GRACE_PERIOD: Duration = Duration::from_secs(5);

        let peers = Vec::from_iter(self.connections.logins_of(user).iter().map(Arc::downgrade));
        self.security.runtime().spawn(async move {
            tokio::time::sleep(GRACE_PERIOD).await;
            peers.iter().filter_map(Weak::upgrade).for_each(|peer| peer.finish());
        });
    }
}

impl SecuritySink for Net {
    fn on_denied(&self, denial: &Denial) {
        self.security.audit().denied(denial);
    }

    fn on_changed(&self, change: SecurityChange) {
        match change {
            SecurityChange::Quotas(quotas) => {
                self.admission.quotas.set_quotas(quotas);
                self.connections.unmute_all();
            }
            SecurityChange::CredentialsChanged(name) => self.finish_after_grace_period(&Principal::user(&name)),
            SecurityChange::UserDeleted(name) => self.end_logins_of(&name),
            SecurityChange::Configs(overrides) => self.security.on_overrides(overrides),
        }
    }

    fn check_configs(&self, overrides: &ConfigMap, origin: &Origin) -> Result<(), String> {
        let peer = self.connections.peer(origin.connection).ok_or("The connection has closed.")?;
        let needed = self.connections.needed_by(origin);
        self.security.check_overrides(overrides, &Requester { origin, login: &peer.login, needed })
    }

    fn before_ready(&self) -> Result<(), String> {
        self.security.apply_overrides().map_err(|error| error.to_string())
    }
}
