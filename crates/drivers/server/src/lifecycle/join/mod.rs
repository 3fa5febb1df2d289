//! Cluster discovery: queries an existing node for the information that a new node needs in order to join.

mod defaults;

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use ottla_access::SecurityProtocol;
use ottla_client::transport::Connector;
use ottla_client::{Address, ConnectionError, ConnectionFailure};
use ottla_engine::config::NodeConfig;
pub use ottla_engine::effect::Claim;
use ottla_engine::peer::Endpoint;
pub use ottla_runtime::discovery::Cluster;
use ottla_runtime::discovery::{self, DiscoveryError};
pub use ottla_storage::LogDirOwner;
use ottla_storage::{RealDisk, StartError};
use tokio::time::timeout;

use crate::lifecycle::retry::Retry;
use crate::peers::{Connection, Connectors, PeerError};

pub use defaults::{describe_defaults, try_describe_defaults};

/// The total timeout for all requests to one node.
const QUERY_TIMEOUT: Duration = Duration::from_secs(10);

/// Cluster discovery failed.
#[derive(Debug, thiserror::Error)]
#[error("cannot discover the cluster from {node}: {why}")]
pub struct JoinError {
    /// The host and port of the queried node.
    pub node: String,
    why: QueryError,
    /// Whether a later attempt may succeed on at least one of the queried nodes.
    is_retriable: bool,
}

#[derive(Debug, thiserror::Error)]
enum QueryError {
    #[error(transparent)]
    Peer(#[from] PeerError),
    #[error(transparent)]
    Response(#[from] DiscoveryError),
    #[error("with the inter-broker listener's settings: {0}; with the controller listener's settings: {1}")]
    Both(Box<Self>, Box<Self>),
}

impl QueryError {
    /// Whether a later attempt may succeed.
    fn is_retriable(&self) -> bool {
        match self {
            Self::Both(first, second) => first.is_retriable() || second.is_retriable(),
            Self::Peer(PeerError::Unreachable(error)) => !error.is_rejection(),
            Self::Response(DiscoveryError::ErrorResponse(_))
            | Self::Peer(PeerError::Broken(_) | PeerError::TimedOut) => true,
            Self::Response(_) | Self::Peer(_) => false,
        }
    }
}

/// Queries `nodes`, which must not be empty, until one describes its cluster. Retries as long as at least one node's
/// failure is retriable, and periodically logs a warning that ends with `advice`.
///
/// # Errors
/// Every node failed in a way that a retry cannot fix.
pub async fn find_cluster(connectors: &Connectors, nodes: &[Endpoint], advice: &str) -> Result<Cluster, JoinError> {
    let mut retry = Retry::default();
    loop {
        match try_find_cluster(connectors, nodes, QUERY_TIMEOUT).await {
            Err(error) if error.is_retriable => retry.back_off(format!("{error}. {advice}")).await,
            result => return result,
        }
    }
}

/// Queries each of `nodes` once, until one describes its cluster. `node_timeout` applies to each connection.
///
/// # Errors
/// Every node failed. If some failures are permanent and others are retriable, the error describes a permanent one,
/// because that is more informative.
pub async fn try_find_cluster(
    connectors: &Connectors,
    nodes: &[Endpoint],
    node_timeout: Duration,
) -> Result<Cluster, JoinError> {
    let mut worst = None;
    let mut is_retriable = false;
    for node in nodes {
        let why = match query_any_listener(connectors, node, node_timeout).await {
            Ok(cluster) => return Ok(cluster),
            Err(why) => why,
        };
        is_retriable |= why.is_retriable();

        if worst.is_none() || !why.is_retriable() {
            worst = Some((node, why));
        }
    }

    let (node, why) = worst.expect("the caller passes at least one node");
    Err(JoinError { node: node.to_string(), why, is_retriable })
}

/// Generates a random id for a new cluster.
#[must_use]
pub fn new_cluster_id() -> String {
    crate::host::random::id().to_string()
}

/// Returns the cluster and node that own the configured log directories, or `None` if all of them are new.
///
/// # Errors
/// A directory's `meta.properties` is invalid.
pub fn log_dir_owner(config: &NodeConfig) -> Result<Option<LogDirOwner>, StartError> {
    let log_dirs: Vec<PathBuf> = config.log_dirs.iter().chain([&config.metadata_log_dir]).map(PathBuf::from).collect();
    ottla_storage::log_dir_owner(&RealDisk::default(), &log_dirs)
}

/// Tries both connectors if necessary, because `node` may be a broker listener or a controller listener.
async fn query_any_listener(connectors: &Connectors, node: &Endpoint, limit: Duration) -> Result<Cluster, QueryError> {
    let Connectors { brokers, controllers } = connectors;
    if !brokers.is_usable() {
        return query_with_timeout(controllers, node, limit).await;
    }

    let first = match query_with_timeout(brokers, node, limit).await {
        Ok(cluster) => return Ok(cluster),
        Err(error) => error,
    };

    let is_plaintext = [brokers, controllers].iter().all(|it| it.protocol() == SecurityProtocol::Plaintext);
    let is_down = matches!(&first, QueryError::Peer(PeerError::Unreachable(error))
        if matches!(error.failure, ConnectionFailure::Resolve | ConnectionFailure::Connect));

    // Do not retry without TLS after a rejection. The peer may be an impostor, and the retry could reveal a password.
    let is_rejected = matches!(&first, QueryError::Peer(error) if error.is_rejection());
    let is_downgrade = is_rejected && brokers.tls().is_some() && controllers.tls().is_none();
    if is_plaintext || is_down || is_downgrade {
        return Err(first);
    }

    query_with_timeout(controllers, node, limit).await.map_err(|second| {
        if first.to_string() == second.to_string() { first } else { QueryError::Both(first.into(), second.into()) }
    })
}

async fn query_with_timeout(connector: &Connector, node: &Endpoint, limit: Duration) -> Result<Cluster, QueryError> {
    timeout(limit, Box::pin(query_node(connector, node))).await.unwrap_or(Err(PeerError::TimedOut.into()))
}

async fn query_node(connector: &Connector, node: &Endpoint) -> Result<Cluster, QueryError> {
    let mut connection = Connection::open(connector, node, Arc::from("ottla")).await?;
    let is_remote = !connection.is_local().map_err(PeerError::Broken)?;

    let requests = discovery::cluster_requests(connection.versions());
    let mut responses = Vec::new();
    for request in &requests {
        match connection.send_request(request).await {
            // A SASL listener closes the connection at the first request after ApiVersions.
            Err(PeerError::Broken(_)) if responses.is_empty() && connector.sasl().is_none() => {
                let lost =
                    ConnectionError::new(Address { host: node.host.clone(), port: node.port }, ConnectionFailure::Lost);
                return Err(PeerError::Unreachable(connector.explain_early_close(lost).await).into());
            }
            result => responses.push(result?),
        }
    }

    Ok(Cluster { is_remote, ..discovery::read_cluster(node, connection.versions(), &responses)? })
}

#[cfg(test)]
mod tests;
