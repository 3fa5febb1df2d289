//! The lifecycle of a node in this process, from configuration to clean shutdown.

use std::hash::{Hash as _, Hasher as _};
use std::io;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use ottla_collections::Order as _;
use ottla_config::broker::{SOCKET_RECEIVE_BUFFER_BYTES, SOCKET_SEND_BUFFER_BYTES};
use ottla_engine::Input;
use ottla_engine::api::ListenerType;
use ottla_engine::config::{NodeConfig, RegistryConfig};
use ottla_engine::effect::Claim;
use ottla_engine::node::{Node, NodeSetup};
use ottla_engine::peer::Endpoint;
use ottla_extension::event::names;
use ottla_protocol::ids::Uuid;
use ottla_storage::{LogManager, StartError};
use ottla_storage_api::log::StorageError;
use ottla_timeline::{Id, Record, RecordKey};
use tokio::runtime::Handle;
use tokio::sync::watch;
use tokio::time::Instant;

use crate::config::security_error::SecurityError;
use crate::driver::remote::{self, Remote};
use crate::driver::{Clock, Driver, NodeState};
use crate::host::log_dirs::{check_restored, open_log_dirs};
use crate::host::random;
use crate::host::ready::Addresses;
use crate::http::{self, BrowserGuard, HttpState, NodeView};
use crate::lag::LagMonitor;
use crate::lifecycle::bind;
use crate::lifecycle::bind::ListenError;
use crate::lifecycle::credentials::NodeCredentials;
use crate::lifecycle::join::{JoinError, find_cluster, log_dir_owner};
use crate::lifecycle::listeners::{self, Bound, Sockets};
use crate::lifecycle::node_threads::NodeThreads;
use crate::limits::descriptors::{Descriptors, Shares};
use crate::net::faults::Faults;
use crate::net::{Limits, Net};
use crate::observe::events::{EventLog, EventTasks};
use crate::observe::{Counters, EventObserver};
use crate::peers::{Connectors, Endpoints, Peers};
use crate::registry::{self, Registry};
use crate::security::Security;

/// How long connections may take to drain during shutdown.
const CONNECTION_DRAIN_TIMEOUT: Duration = Duration::from_secs(2);
/// Logged while a new node waits for a controller.
const NO_CONTROLLER_ADVICE: &str = "Start the controllers. If there is no cluster yet, start the first one without \
                                    controller.quorum.bootstrap.servers";
/// How long the founder of a cluster lets clients wait, in case it belongs to another one. If its machine has just come
/// up, the other nodes reach it only when their kernels repeat an ARP request or a SYN, which they do every second.
const FOUNDER_HOLD: Duration = Duration::from_secs(2);
/// The listen backlog of the HTTP port and the schema registry.
const HTTP_BACKLOG: u32 = 1024;
/// How long the core may take to complete its pending requests during shutdown.
const STOP_TIMEOUT: Duration = Duration::from_secs(20);
/// The additional time that a node in a cluster gets for controlled shutdown, which transfers leadership of its
/// partitions to other brokers.
const CONTROLLED_SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(60);
/// How long the shutdown waits for the next log to be flushed.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(30);

/// An error that prevents a node from starting, running or shutting down cleanly.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum NodeError {
    /// The properties are invalid. Each message describes one problem.
    #[error("{}", .0.join("; "))]
    Settings(Vec<String>),
    /// The system cannot provide threads, file descriptors or a temporary directory.
    #[error(transparent)]
    System(#[from] io::Error),
    /// A port could not be bound.
    #[error(transparent)]
    Listen(#[from] ListenError),
    /// A security setting cannot be applied.
    #[error(transparent)]
    Security(#[from] SecurityError),
    /// The cluster to join could not be discovered.
    #[error(transparent)]
    Join(#[from] JoinError),
    /// The voters of a static quorum require a configured cluster id.
    #[error(
        "all controllers in controller.quorum.voters need the same cluster id at first startup. Set it on each of \
         them, for example with --set ottla.cluster.id={0}"
    )]
    NoClusterId(Uuid),
    /// The log directories cannot be opened.
    #[error(transparent)]
    LogDirs(#[from] StartError),
    /// Reading or writing a log directory failed.
    #[error(transparent)]
    Storage(#[from] StorageError),
    /// The core hit a fatal error.
    #[error("{0}")]
    Failed(String),
    /// Another new node registered this node's automatically chosen id first.
    #[error("another joining node took the same node id; restart this node to pick a new one")]
    IdTaken,
    /// The node has lost its disk, and the leader of its cluster has called it.
    #[error("this node is a member of cluster {}, whose leader is at {}", .0.cluster_id, .0.leader)]
    Claimed(Claim),
    /// The core or a disk did not shut down in time.
    #[error("shutdown timed out after {} s; the logs will be recovered on the next start", .0.as_secs())]
    StopTimedOut(Duration),
}

/// A node whose ports are bound but that has not started yet.
#[derive(Debug)]
pub(crate) struct PreparedNode {
    ports: BoundNode,
    threads: NodeThreads,
}

impl PreparedNode {
    /// Starts the node's threads, loads the security settings, and then binds the ports.
    pub(crate) async fn bind(config: NodeConfig) -> Result<Self, NodeError> {
        let threads = NodeThreads::start(cores(), config.log_dirs.len())
            .map_err(|error| io::Error::new(error.kind(), format!("cannot start worker threads: {error}")))?;
        let ports = threads.run(BoundNode::bind(config)).await.ok_or_else(driver_gone)??;
        Ok(Self { ports, threads })
    }

    /// Returns the node's configuration, with the ports that were actually bound.
    pub(crate) const fn config(&mut self) -> &mut NodeConfig {
        &mut self.ports.config
    }

    /// Starts the node without waiting for it to become ready. It shares the process's file descriptors with others,
    /// `nodes` in total, and its fault rules if it has any.
    pub(crate) async fn start(
        self,
        nodes: usize,
        faults: Option<Faults>,
        routes: impl FnOnce(NodeView) -> Router + Send + 'static,
    ) -> Result<RunningNode, NodeError> {
        let Self { ports, mut threads } = self;
        let (services, addresses) = threads.run(ports.start(nodes, faults, routes)).await.ok_or_else(driver_gone)??;
        threads.driver = Some(Arc::clone(&services.driver));
        Ok(RunningNode { state: services.driver.state(), services, addresses, threads })
    }
}

/// The state of a [`PreparedNode`]. Its methods must run on the node's threads.
#[derive(Debug)]
struct BoundNode {
    config: NodeConfig,
    clock: Clock,
    security: Arc<Security>,
    bound: Bound,
    http: Option<bind::Bound>,
    registry: Option<bind::Bound>,
}

impl BoundNode {
    async fn bind(mut config: NodeConfig) -> Result<Self, NodeError> {
        let clock = Clock::start();
        let security = Security::start(&mut config, clock)?;
        let bound = listeners::bind(&mut config).await?;
        security.check_own_connections(&config);

        let http = match &mut config.http_listener {
            Some((host, port)) => {
                let bound = bind::bind("HTTP", host, *port, HTTP_BACKLOG).await?;
                *port = bound.port();
                Some(bound)
            }
            None => None,
        };

        let registry = bind_registry(&mut config.registry).await?;
        Ok(Self { config, clock, security, bound, http, registry })
    }

    async fn start(
        self,
        nodes: usize,
        faults: Option<Faults>,
        routes: impl FnOnce(NodeView) -> Router,
    ) -> Result<(Services, Addresses), NodeError> {
        let Self { mut config, clock, security, bound, http, registry: registry_port } = self;
        let Bound { addresses: listeners, brokers, controllers } = bound;
        check_restored(&config)?;
        let store = if config.is_broker { config.remote_storage.store.clone() } else { None };
        let bucket = store.as_ref().map(remote::open).transpose().map_err(|error| NodeError::Settings(vec![error]))?;
        let is_new = log_dir_owner(&config)?.is_none();
        if config.cluster_id.is_empty() && is_new {
            let connectors = security.connectors().borrow().clone();
            config.cluster_id = Box::pin(cluster_to_join(&config, &connectors)).await?;
        }
        let descriptors = Descriptors::from_process_limit(nodes)?;
        let storage = Arc::new(open_log_dirs(&config, &descriptors)?);
        storage.cluster_id().clone_into(&mut config.cluster_id);
        let scan = storage.scan()?;
        // A node that has lost only its metadata log must keep its id, because its replicas are assigned to that id.
        config.is_id_provisional &= !scan.has_lost_quorum_state();
        for error in storage.offline_log_dirs() {
            tracing::error!("{}", error.detail);
        }

        let addresses = Addresses {
            listeners,
            http: http.as_ref().map(|bound| bound.addresses.clone()).unwrap_or_default(),
            registry: registry_port.as_ref().map(|bound| bound.addresses.clone()).unwrap_or_default(),
            http_protocol: config.security.http.protocol,
            registry_protocol: config.security.registry.protocol,
            node_id: config.node_id.get(),
            cluster_id: config.cluster_id.clone(),
        };
        let limits = limits(&config, descriptors.shares);
        let hold = if is_new && may_be_called_late(&config, &addresses) { FOUNDER_HOLD } else { Duration::ZERO };
        let is_standalone = config.is_controller && !config.listeners.iter().any(|listener| listener.is_controller);
        let stop_timeout = if is_standalone { STOP_TIMEOUT } else { STOP_TIMEOUT + CONTROLLED_SHUTDOWN_TIMEOUT };
        let counters = Arc::new(Counters::default());
        let events = EventLog::new(&config);
        if !config.is_broker {
            // A broker's start is known from its registration.
            events.add(
                Record::new(RecordKey::default(), names::CTRL_STARTED, Id::Controller(addresses.node_id)),
                clock.now(),
            );
        }
        let setup = NodeSetup {
            config: config.clone(),
            incarnation_id: random::id(),
            seed: random::id().as_u128(),
            pool: Arc::clone(storage.memory_pool()),
        };
        let driver = Driver::new(
            Box::new(Node::new(setup)),
            Box::new(EventObserver::new(Arc::clone(&counters), Arc::clone(&events))),
            storage,
            clock,
            Peers::new(&format!("ottla-{}", addresses.node_id), security.connectors(), Handle::current()),
            cores(),
            &Handle::current(),
        );
        if let Some(store) = store.as_ref().zip(bucket) {
            driver.set_remote(Remote::start(&config, store, Arc::clone(driver.storage()), cores())?);
        }
        security.attach(&driver, &config.cluster_id);
        let registry_faults = faults.clone().map(|faults| (faults, config.node_id));
        let net =
            Net::new(Arc::clone(&driver), clock, limits, Arc::clone(&security), &config, faults, Arc::clone(&events));
        tokio::spawn(Arc::clone(&net.traffic_history).record(Arc::clone(&counters)));
        if config.is_broker {
            tokio::spawn(Arc::clone(&net.volumes).run(Arc::clone(&driver), config.clone()));
        }
        let endpoints = Endpoints::new(&config, &addresses, security.connectors());
        let event_tasks = EventTasks::start(&events, &driver, &endpoints);
        let registry = Registry::start(&driver, clock, &config, endpoints.clone(), cores());
        if let Some((bound, port)) = registry_port.zip(security.registry.clone()) {
            let browser_guard = BrowserGuard::new(&config, &bound.addresses);
            registry::serve(
                bound.sockets,
                port,
                Arc::clone(&registry),
                browser_guard,
                descriptors.shares.registry_connections,
                registry_faults,
            );
        }
        if let Some((bound, port)) = http.zip(security.http.clone()) {
            let browser_guard = BrowserGuard::new(&config, &bound.addresses);
            let lag = LagMonitor::start(Arc::clone(&driver), endpoints.clone(), Arc::clone(&net.stuck_groups), &config);
            let view = NodeView {
                config,
                addresses: addresses.clone(),
                endpoints: endpoints.clone(),
                lag,
                driver: Arc::clone(&driver),
                registry: Arc::clone(&registry),
                security: Arc::clone(&security),
            };

            let security = Arc::clone(&security);
            let pages = HttpState::new(&view, Arc::clone(&net), counters, descriptors, Arc::clone(&registry), security);
            http::serve(bound.sockets, port, pages, routes(view), browser_guard);
        }
        let serves_from = Instant::now() + hold;
        tokio::spawn(serve_when_ready(Arc::clone(&net), driver.state(), brokers, serves_from));
        driver.step([Input::Start(scan.into())]);
        // Serve controller listeners immediately, because other nodes may join and wait for this controller while it
        // starts.
        net.serve(ListenerType::Controller, controllers);
        Ok((Services { driver, net, security, endpoints, registry, event_tasks, stop_timeout, serves_from }, addresses))
    }
}

/// The parts of a running node that its owner and its shutdown need.
#[derive(Debug)]
struct Services {
    driver: Arc<Driver>,
    net: Arc<Net>,
    security: Arc<Security>,
    endpoints: Endpoints,
    registry: Arc<Registry>,
    event_tasks: EventTasks,
    /// How long the shutdown waits for the core.
    stop_timeout: Duration,
    /// Clients wait in the listen queue at least until then.
    serves_from: Instant,
}

/// A node running in this process, on threads of its own. Its futures run on any executor. Dropping it is like
/// [`Self::kill`], but blocks.
#[derive(Debug)]
pub struct RunningNode {
    services: Services,
    state: watch::Receiver<NodeState>,
    addresses: Addresses,
    threads: NodeThreads,
}

impl RunningNode {
    /// Starts a node, which serves clients once it is [ready](Self::ready).
    ///
    /// The ports are bound first, so that a port conflict is reported before log recovery. If a joining node has new
    /// log directories and no configured cluster id, it then waits to learn that id from a controller. The node's
    /// HTTP port, if any, also serves the router that `routes` returns.
    ///
    /// # Errors
    /// [`NodeError`].
    pub async fn start(
        config: NodeConfig,
        routes: impl FnOnce(NodeView) -> Router + Send + 'static,
    ) -> Result<Self, NodeError> {
        PreparedNode::bind(config).await?.start(1, None, routes).await
    }

    /// Waits until the node has finished starting.
    ///
    /// # Errors
    /// The core hit a fatal error, or the node id is taken.
    pub async fn ready(&mut self) -> Result<(), NodeError> {
        match &*self.state.wait_for(|state| *state != NodeState::Starting).await.map_err(|_| driver_gone())? {
            NodeState::Failed(reason) => Err(NodeError::Failed(reason.clone())),
            NodeState::IdTaken => Err(NodeError::IdTaken),
            NodeState::Claimed(claim) => Err(NodeError::Claimed(claim.clone())),
            NodeState::Starting | NodeState::Ready | NodeState::Stopped(_) => Ok(()),
        }
    }

    /// Whether the node has started and has not yet stopped or failed.
    #[must_use]
    pub fn is_ready(&self) -> bool {
        *self.state.borrow() == NodeState::Ready
    }

    /// Returns the addresses that the node listens on.
    #[must_use]
    pub const fn addresses(&self) -> &Addresses {
        &self.addresses
    }

    /// Returns the node's schema registry, or `None` if the node does not serve it.
    #[must_use]
    pub fn registry(&self) -> Option<Arc<Registry>> {
        (!self.addresses.registry.is_empty()).then(|| Arc::clone(&self.services.registry))
    }

    /// Returns the credentials with which the node trusts other nodes.
    #[must_use]
    pub fn credentials(&self) -> NodeCredentials<'_> {
        let Services { driver, net, security, endpoints, .. } = &self.services;
        NodeCredentials { driver, net, security, endpoints }
    }

    /// Returns whether the node has just founded a cluster, and still lets its first clients wait (ADR 0045).
    #[must_use]
    pub fn is_holding_clients(&self) -> bool {
        Instant::now() < self.services.serves_from
    }

    /// Returns a future that resolves when startup ends. Its output is `true` if the node became ready. The future does
    /// not borrow the node.
    pub fn became_ready(&self) -> impl Future<Output = bool> + Send + 'static {
        let mut state = self.state.clone();
        async move { state.wait_for(|state| *state != NodeState::Starting).await.is_ok_and(|it| *it == NodeState::Ready) }
    }

    /// Waits until the node ends by itself. It does so without an error if it has been removed from the cluster, and
    /// [`Self::stop`] then closes its logs.
    ///
    /// # Errors
    /// The core has hit a fatal error.
    pub async fn ended(&self) -> Result<(), NodeError> {
        let mut state = self.state.clone();
        let has_ended =
            |state: &NodeState| matches!(state, NodeState::Failed(_) | NodeState::Stopped(_) | NodeState::Claimed(_));
        match state.wait_for(has_ended).await.as_deref() {
            Ok(NodeState::Failed(reason)) => Err(NodeError::Failed(reason.clone())),
            Ok(NodeState::Claimed(claim)) => Err(NodeError::Claimed(claim.clone())),
            Ok(_) => Ok(()),
            Err(_) => Err(driver_gone()),
        }
    }

    /// Stops immediately, like a killed process. The next start recovers the logs.
    pub async fn kill(self) {
        drop(self.services);
        self.threads.stop().await;
    }

    /// Shuts down gracefully: transfers leadership, completes pending requests, writes checkpoints and marks the log
    /// directories as cleanly shut down.
    ///
    /// # Errors
    /// The shutdown did not complete. Acknowledged records are still safe: the next start recovers them.
    pub async fn stop(self) -> Result<(), NodeError> {
        self.shutdown(Input::Stop).await
    }

    /// Like [`Self::stop`], but without transferring leadership, for when the whole cluster is shutting down.
    ///
    /// # Errors
    /// See [`Self::stop`].
    pub async fn stop_with_cluster(self) -> Result<(), NodeError> {
        self.shutdown(Input::StopWithCluster).await
    }

    async fn shutdown(self, input: Input) -> Result<(), NodeError> {
        let stopped = self.threads.run(self.services.shutdown(input)).await;
        self.threads.stop().await;
        stopped.ok_or_else(driver_gone)?
    }
}

impl Services {
    async fn shutdown(self, input: Input) -> Result<(), NodeError> {
        let mut state = self.driver.state();
        self.driver.step([input]);

        let has_ended = |state: &NodeState| !matches!(state, NodeState::Starting | NodeState::Ready);
        let ended =
            tokio::time::timeout(self.stop_timeout, async { state.wait_for(has_ended).await.map(|it| it.clone()) })
                .await;
        let ended = ended.map_err(|_| NodeError::StopTimedOut(self.stop_timeout))?.map_err(|_| driver_gone())?;
        tokio::join!(self.net.shutdown(CONNECTION_DRAIN_TIMEOUT), self.event_tasks.stop());

        match ended {
            NodeState::Stopped(broker_epoch) => close_storage(self.driver.storage(), broker_epoch).await,
            NodeState::Failed(reason) => Err(NodeError::Failed(reason)),
            NodeState::IdTaken => Err(NodeError::IdTaken),
            NodeState::Claimed(claim) => Err(NodeError::Claimed(claim)),
            NodeState::Starting | NodeState::Ready => Err(driver_gone()),
        }
    }
}

/// Flushes and closes the logs. That may take any time, but a disk on which no log closes any more is given up.
async fn close_storage(storage: &Arc<LogManager>, broker_epoch: i64) -> Result<(), NodeError> {
    let stopping = Arc::clone(storage);
    let mut task = tokio::task::spawn_blocking(move || stopping.stop(broker_epoch));
    loop {
        let closed_logs = storage.closed_logs();
        match tokio::time::timeout(CLOSE_TIMEOUT, &mut task).await {
            Ok(stopped) => return Ok(stopped.map_err(|_| driver_gone())??),
            Err(_) if storage.closed_logs() == closed_logs => return Err(NodeError::StopTimedOut(CLOSE_TIMEOUT)),
            Err(_) => {}
        }
    }
}

/// Binds the schema registry's port, if any, and stores the actual port in `config`. Failing to bind the default port
/// is not fatal, because other registries and Apache Flink also use that port.
async fn bind_registry(config: &mut RegistryConfig) -> Result<Option<bind::Bound>, ListenError> {
    let Some((host, port)) = &mut config.listener else { return Ok(None) };
    match bind::bind("the schema registry", host, *port, HTTP_BACKLOG).await {
        Ok(bound) => {
            *port = bound.port();
            Ok(Some(bound))
        }
        Err(error) if config.is_listener_explicit => Err(error),
        Err(error) => {
            tracing::warn!(
                "Starting without the schema registry: {error}. Choose another port with --registry-port N, or pass \
                 --no-registry"
            );
            Ok(None)
        }
    }
}

/// Returns the id of the existing cluster to join, or an empty string if this node should create a cluster. Only a
/// controller creates one. Fails on a controller whose static quorum has several voters, because such a quorum needs a
/// configured cluster id.
async fn cluster_to_join(config: &NodeConfig, connectors: &Connectors) -> Result<String, NodeError> {
    if config.is_controller && config.quorum.voters.len() > 1 {
        return Err(NodeError::NoClusterId(proposed_id(config)));
    }

    let controllers: Vec<Endpoint> = if config.is_controller {
        config.quorum.bootstrap.clone()
    } else {
        config.quorum.endpoints().cloned().collect()
    };
    if controllers.is_empty() {
        return Ok(String::new());
    }

    // Use only the controller connector, because these endpoints are known to be controller listeners.
    let connectors = Connectors { brokers: connectors.controllers.clone(), ..connectors.clone() };
    Ok(find_cluster(&connectors, &controllers, NO_CONTROLLER_ADVICE).await?.id)
}

/// Derives a cluster id from the voter set, so that every voter's error message suggests the same id.
fn proposed_id(config: &NodeConfig) -> Uuid {
    let mut voters: Vec<String> =
        config.quorum.voters.iter().map(|(id, endpoint)| format!("{id}@{endpoint}")).collect();
    voters.order();

    let half = |salt: u8| {
        let mut hasher = std::hash::DefaultHasher::new();
        (salt, &voters).hash(&mut hasher);
        u128::from(hasher.finish())
    };
    Uuid::from_u128(half(0) << 64 | half(1))
}

fn driver_gone() -> NodeError {
    NodeError::Failed("the node's driver ended unexpectedly".to_owned())
}

/// Returns whether a new node founds a cluster, at an address that nodes on other machines may know.
fn may_be_called_late(config: &NodeConfig, addresses: &Addresses) -> bool {
    let is_founder = config.quorum.may_be_called && config.quorum.endpoints().next().is_none();
    let mut bound = addresses.for_controllers().flat_map(|listener| &listener.addresses);
    is_founder && bound.any(|address| !address.ip().is_loopback())
}

/// Starts accepting on broker listeners once the node is ready, and not before `earliest`. Until then, clients wait in
/// the listen queue.
async fn serve_when_ready(net: Arc<Net>, mut state: watch::Receiver<NodeState>, sockets: Sockets, earliest: Instant) {
    // Even an expired timer would wait for the next tick.
    if Instant::now() < earliest {
        tokio::time::sleep_until(earliest).await;
    }

    if state.wait_for(|state| *state != NodeState::Starting).await.is_ok_and(|state| *state == NodeState::Ready) {
        net.serve(ListenerType::Broker, sockets);
    }
}

fn limits(config: &NodeConfig, shares: Shares) -> Limits {
    let send_buffer_bytes =
        if is_configured(config, SOCKET_SEND_BUFFER_BYTES.name) { config.socket_send_buffer_bytes } else { None };
    let receive_buffer_bytes =
        if is_configured(config, SOCKET_RECEIVE_BUFFER_BYTES.name) { config.socket_receive_buffer_bytes } else { None };
    Limits {
        max_frame_bytes: config.memory.frame_bytes as usize,
        is_frame_limit_derived: config.memory.is_frame_limit_derived,
        max_memory_bytes: config.memory.requests_bytes,
        max_idle: config
            .connections_max_idle_ms
            .map_or(NO_IDLE_TIMEOUT, |ms| Duration::from_millis(ms).min(NO_IDLE_TIMEOUT)),
        max_unauthenticated_frame_bytes: config.security.sasl_max_receive_bytes.min(config.memory.frame_bytes) as usize,
        authentication_timeout_ms: config.security.authentication_timeout_ms,
        max_page_partitions: config.max_request_partition_size_limit,
        client_descriptors: shares.client_connections,
        node_descriptors: shares.node_connections,
        send_buffer_bytes,
        receive_buffer_bytes,
    }
}

/// Effectively infinite, but small enough not to overflow any clock.
const NO_IDLE_TIMEOUT: Duration = Duration::from_secs(365 * 86_400);

/// Whether `key` is set explicitly. Socket buffer sizes apply only in that case, because the kernel's autotuning
/// outperforms Kafka's defaults.
fn is_configured(config: &NodeConfig, key: &str) -> bool {
    config.properties.contains_key(key)
}

/// Returns the number of available CPU cores.
#[must_use]
pub fn cores() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from)
}
