//! A whole cluster in this process, for tests, demos and `ottla start --nodes`.

mod configs;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::{fmt, fs};

use axum::Router;
use futures_util::StreamExt as _;
use futures_util::future::join_all;
use futures_util::stream::FuturesUnordered;
use ottla_config::broker;
use ottla_engine::peer::Endpoint;
use ottla_protocol::ids::NodeId;
use tempfile::TempDir;
use tokio::net::TcpSocket;
use tracing::Instrument as _;

pub use self::configs::cluster_configs;
use crate::config::{NodeConfig, Origin, Sources, resolve};
use crate::host::ready::{Addresses, bootstrap_servers};
use crate::host::temp_dir::{remove_temp_dir, temp_data_dir};
use crate::http::NodeView;
use crate::lifecycle::bind;
use crate::lifecycle::node::{NodeError, PreparedNode, RunningNode};
use crate::net::faults::Faults;

/// The properties that [`cluster_configs`] replaces, whatever their values.
const ASSIGNED: [&str; 5] = [
    broker::NODE_ID.name,
    broker::BROKER_ID.name,
    broker::PROCESS_ROLES.name,
    broker::CONTROLLER_QUORUM_VOTERS.name,
    broker::CONTROLLER_QUORUM_BOOTSTRAP_SERVERS.name,
];
/// A producer can outlive a reset. If a new one got the same id, its batches would be dropped as duplicates.
const PRODUCER_IDS_PER_RESET: i64 = 1_000_000_000;

/// Nodes that are each a broker and a voter, with ids from 1. Each has its own ports, log directories and threads.
///
/// The futures run on any executor. Dropping the cluster kills its nodes.
pub struct Cluster {
    running: BTreeMap<i32, RunningNode>,
    /// Includes the ports bound at the first start, so that a restart reuses them.
    configs: BTreeMap<i32, NodeConfig>,
    /// The ports of stopped nodes.
    reserved: BTreeMap<i32, Vec<TcpSocket>>,
    routes: Arc<dyn Fn(NodeView) -> Router + Send + Sync>,
    faults: Faults,
    /// Declared last, so that it is removed after the nodes have stopped.
    data: Option<TempDir>,
}

impl Cluster {
    /// Starts `nodes` nodes on free loopback ports, and waits until they are ready. Their data is in a temporary
    /// directory, which is removed with the cluster. `properties` apply to every node.
    ///
    /// # Errors
    /// [`NodeError::Settings`] if `nodes` is 0, or a property is invalid or sets a node's id, roles or voters.
    /// Otherwise the error of a node that cannot start.
    pub async fn start(nodes: u16, properties: &[(&str, &str)]) -> Result<Self, NodeError> {
        if nodes == 0 {
            return Err(NodeError::Settings(vec!["a cluster needs at least one node".to_owned()]));
        }
        if let Some((key, _)) = properties.iter().find(|(key, _)| ASSIGNED.contains(key)) {
            return Err(NodeError::Settings(vec![format!("the cluster sets {key} for each node; remove it")]));
        }

        let data = temp_data_dir()?;
        let log_dirs = data.path().display().to_string();
        let defaults = [
            (broker::LOG_DIRS.name, log_dirs.as_str()),
            (broker::LISTENERS.name, "PLAINTEXT://127.0.0.1:0"),
            (broker::OTTLA_HTTP_LISTENER.name, "127.0.0.1:0"),
            (broker::OTTLA_REGISTRY_LISTENER.name, "127.0.0.1:0"),
        ];

        let mut sources = Sources::default();
        for (key, value) in defaults.iter().chain(properties) {
            sources.put(key, *value, Origin::Flag("Cluster::start"));
        }
        sources.mark_temporary();

        let first = resolve(&sources).map_err(NodeError::Settings)?;
        first.warnings.iter().for_each(|warning| tracing::warn!("{warning}"));

        let configs = cluster_configs(&sources, &first.node, nodes).map_err(NodeError::Settings)?;
        let mut cluster = Box::pin(Self::launch(configs, Faults::default(), |_| Router::new())).await?;
        cluster.data = Some(data);
        cluster.ready().await?;
        Ok(cluster)
    }

    /// Starts a node for each of [`cluster_configs`], without waiting until they are [ready](Self::ready). `faults`
    /// apply from the first request on. For `routes`, see [`RunningNode::start`].
    ///
    /// # Errors
    /// A node cannot start.
    pub async fn launch(
        configs: Vec<NodeConfig>,
        faults: Faults,
        routes: impl Fn(NodeView) -> Router + Send + Sync + 'static,
    ) -> Result<Self, NodeError> {
        // Bind all ports first, because each node needs the addresses of the other voters.
        let mut prepared = Vec::new();
        for config in configs {
            prepared.push(PreparedNode::bind(config).await?);
        }

        let voters: Vec<_> = prepared.iter_mut().filter_map(|node| as_voter(node.config())).collect();
        let configs = prepared.iter_mut().map(PreparedNode::config).map(|config| {
            if config.quorum.voters.iter().any(|(_, endpoint)| endpoint.port == 0) {
                config.quorum.voters.clone_from(&voters);
            }
            (config.node_id.get(), config.clone())
        });

        let configs = configs.collect();
        let routes = Arc::new(routes);
        let mut cluster =
            Self { running: BTreeMap::new(), configs, reserved: BTreeMap::new(), routes, faults, data: None };
        for node in prepared {
            cluster.run(node).await?;
        }

        Ok(cluster)
    }

    async fn run(&mut self, mut node: PreparedNode) -> Result<&mut RunningNode, NodeError> {
        let id = node.config().node_id.get();
        let routes = Arc::clone(&self.routes);
        let starting = node.start(self.configs.len(), Some(self.faults.clone()), move |view| routes(view));
        let node = starting.instrument(tracing::error_span!("node", id)).await?;
        self.configs.entry(id).and_modify(|config| config.cluster_id.clone_from(&node.addresses().cluster_id));
        Ok(self.running.entry(id).or_insert(node))
    }

    /// Waits until every running node has finished starting.
    ///
    /// # Errors
    /// See [`RunningNode::ready`].
    pub async fn ready(&mut self) -> Result<(), NodeError> {
        for node in self.running.values_mut() {
            node.ready().await?;
        }
        Ok(())
    }

    /// Returns the value of `bootstrap.servers` for the running nodes.
    #[must_use]
    pub fn bootstrap_servers(&self) -> String {
        bootstrap_servers(&self.addresses())
    }

    /// Returns the addresses of the running nodes, in the order of their ids.
    #[must_use]
    pub fn addresses(&self) -> Vec<&Addresses> {
        self.running.values().map(RunningNode::addresses).collect()
    }

    /// Returns the configuration of every node by id, including the nodes that are stopped.
    #[must_use]
    pub const fn configs(&self) -> &BTreeMap<i32, NodeConfig> {
        &self.configs
    }

    /// Returns a node, or `None` if it is not running.
    #[must_use]
    pub fn node(&self, id: i32) -> Option<&RunningNode> {
        self.running.get(&id)
    }

    /// Takes a node out of the cluster, for the caller to [stop](RunningNode::stop) or [kill](RunningNode::kill).
    /// Returns `None` if it is not running.
    pub fn take(&mut self, id: i32) -> Option<RunningNode> {
        self.running.remove(&id)
    }

    /// Keeps other programs from taking the ports of a node that has stopped, until it [restarts](Self::restart). Does
    /// so only on Linux, because macOS ignores connections to a reserved port instead of refusing them.
    pub fn reserve_ports(&mut self, node: &Addresses) {
        if !cfg!(target_os = "linux") {
            return;
        }

        let kafka = node.listeners.iter().flat_map(|listener| &listener.addresses);
        for address in kafka.chain(&node.http).chain(&node.registry) {
            match bind::reserve(*address) {
                Ok(socket) => self.reserved.entry(node.node_id).or_default().push(socket),
                Err(error) => tracing::warn!("Cannot reserve {address} for node {}: {error}", node.node_id),
            }
        }
    }

    /// Starts a node again on its ports and log directories, after killing it if it is running. Does not wait until it
    /// is ready, because it may need other nodes that are still stopped.
    ///
    /// # Errors
    /// The node does not exist or cannot start.
    pub async fn restart(&mut self, id: i32) -> Result<&mut RunningNode, NodeError> {
        let unknown = || NodeError::Settings(vec![format!("node {id} does not exist")]);
        let config = self.configs.get(&id).ok_or_else(unknown)?.clone();
        if let Some(node) = self.take(id) {
            node.kill().await;
        }
        self.reserved.remove(&id);

        let node = PreparedNode::bind(config).instrument(tracing::error_span!("node", id)).await?;
        self.run(node).await
    }

    /// Returns the rules that inject faults into the requests of clients.
    #[must_use]
    pub const fn faults(&self) -> &Faults {
        &self.faults
    }

    /// Kills the nodes, **removes their log directories**, starts all of them again, and waits until they are ready.
    /// The cluster keeps its id, its ports and its fault rules.
    ///
    /// # Errors
    /// A directory cannot be removed, or a node cannot start.
    pub async fn reset(&mut self) -> Result<(), NodeError> {
        join_all(std::mem::take(&mut self.running).into_values().map(RunningNode::kill)).await;
        for config in self.configs.values_mut() {
            config.first_producer_id += PRODUCER_IDS_PER_RESET;
            for dir in config.log_dirs.iter().chain([&config.metadata_log_dir]) {
                if fs::exists(dir)? {
                    fs::remove_dir_all(dir)?;
                }
            }
        }

        for id in Vec::from_iter(self.configs.keys().copied()) {
            self.restart(id).await?;
        }

        self.ready().await
    }

    /// Waits until a running node [ends by itself](RunningNode::ended), and returns its id and the outcome.
    pub async fn next_end(&self) -> (i32, Result<(), NodeError>) {
        let ends = self.running.iter().map(|(id, node)| async move { (*id, node.ended().await) });
        match ends.collect::<FuturesUnordered<_>>().next().await {
            Some(end) => end,
            None => std::future::pending().await,
        }
    }

    /// Shuts down all running nodes at once.
    ///
    /// # Errors
    /// See [`RunningNode::stop`].
    pub async fn stop(self) -> Result<(), NodeError> {
        let results = join_all(self.running.into_values().map(RunningNode::stop_with_cluster)).await;
        if let Some(data) = self.data {
            remove_temp_dir(data);
        }

        results.into_iter().collect()
    }
}

impl fmt::Debug for Cluster {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Cluster").field("running", &self.running.keys()).finish_non_exhaustive()
    }
}

/// Returns a node's entry for a static voter set, or `None` if it has no controller listener.
fn as_voter(config: &NodeConfig) -> Option<(NodeId, Endpoint)> {
    let (host, port) = config.listeners.iter().find(|listener| listener.is_controller)?.endpoint();
    Some((config.node_id, Endpoint { host, port }))
}
