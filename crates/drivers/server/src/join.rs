//! Cluster discovery: queries an existing node for the information that a new node needs in order to join.

mod defaults;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use ottla_access::SecurityProtocol;
use ottla_client::ConnectionFailure;
use ottla_client::transport::Connector;
use ottla_engine::config::NodeConfig;
use ottla_engine::peer::Endpoint;
use ottla_protocol::ErrorCode;
use ottla_protocol::messages::{ApiKey, DescribeClusterRequest, DescribeClusterResponse, ResponseBody};
pub use ottla_storage::LogDirOwner;
use ottla_storage::{RealDisk, StartError};
use tokio::time::timeout;

use crate::peers::{Connection, Connectors, PeerError};
use crate::retry::Retry;

pub use defaults::{describe_defaults, try_describe_defaults};

/// The total timeout for all requests to one node.
const QUERY_TIMEOUT: Duration = Duration::from_secs(10);
/// The DescribeCluster endpoint type for brokers (KIP-919).
const ENDPOINT_TYPE_BROKER: i8 = 1;
/// The DescribeCluster endpoint type for controllers.
const ENDPOINT_TYPE_CONTROLLER: i8 = 2;

/// A cluster, as described by one of its nodes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Cluster {
    /// The cluster's id.
    pub id: String,
    /// The controllers' endpoints. Never empty.
    pub controllers: Vec<Endpoint>,
    /// The ids of the controllers.
    pub controller_ids: BTreeSet<i32>,
    /// The brokers' endpoints by id, including fenced brokers. Empty if the queried node is a controller.
    pub brokers: BTreeMap<i32, Endpoint>,
    /// The ids of all nodes, including fenced brokers. `None` if the queried node cannot list them all.
    pub node_ids: Option<BTreeSet<i32>>,
    /// Whether the queried node is on another machine.
    pub is_remote: bool,
}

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
    #[error("the node responded with {0}")]
    ErrorResponse(String),
    #[error(
        "the node does not expose its controllers' endpoints. Start an Ottla node with --controller-port N to let \
         others join it; for any other cluster, specify a controller's address"
    )]
    ControllersUnknown,
    #[error(
        "this node's principal may not read the broker's defaults, such as log.retention.ms. Add it to super.users, or \
         allow it DescribeConfigs on the cluster"
    )]
    DefaultsDenied,
    #[error("with the inter-broker listener's settings: {0}; with the controller listener's settings: {1}")]
    Both(Box<Self>, Box<Self>),
}

impl QueryError {
    /// Whether a later attempt may succeed.
    fn is_retriable(&self) -> bool {
        match self {
            Self::Both(first, second) => first.is_retriable() || second.is_retriable(),
            Self::Peer(PeerError::Unreachable(error)) => !error.is_rejection(),
            Self::ErrorResponse(_) | Self::Peer(PeerError::Broken(_) | PeerError::TimedOut) => true,
            Self::ControllersUnknown | Self::DefaultsDenied | Self::Peer(_) => false,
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
    crate::random::id().to_string()
}

/// Returns the cluster and node that own the configured log directories, or `None` if all of them are new.
///
/// # Errors
/// A directory's `meta.properties` is invalid.
pub fn log_dir_owner(config: &NodeConfig) -> Result<Option<LogDirOwner>, StartError> {
    let log_dirs: Vec<PathBuf> = config.log_dirs.iter().chain([&config.metadata_log_dir]).map(PathBuf::from).collect();
    ottla_storage::log_dir_owner(&RealDisk, &log_dirs)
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
    let mut cluster = if connection.supports(ApiKey::BrokerRegistration) {
        query_controller(&mut connection, node).await?
    } else {
        query_broker(&mut connection).await?
    };
    cluster.is_remote = is_remote;
    Ok(cluster)
}

async fn query_controller(connection: &mut Connection, node: &Endpoint) -> Result<Cluster, QueryError> {
    let response = describe_cluster(connection, ENDPOINT_TYPE_CONTROLLER, false).await?;
    // List the queried address first, because it is known to work. The others are the controllers' advertised
    // endpoints.
    let mut controllers = vec![node.clone()];
    for other in &response.brokers {
        let other = endpoint(&other.host, u16::try_from(other.port).unwrap_or(0));
        if !controllers.contains(&other) {
            controllers.push(other);
        }
    }
    let controller_ids = response.brokers.iter().map(|controller| controller.broker_id).collect();
    Ok(Cluster {
        id: response.cluster_id,
        controllers,
        controller_ids,
        brokers: BTreeMap::new(),
        node_ids: None,
        is_remote: false,
    })
}

async fn query_broker(connection: &mut Connection) -> Result<Cluster, QueryError> {
    let (response, is_complete) = match describe_cluster(connection, ENDPOINT_TYPE_BROKER, true).await {
        // Before Apache Kafka 4.0, DescribeCluster cannot include fenced brokers.
        Err(QueryError::Peer(PeerError::Encode(_))) => {
            (describe_cluster(connection, ENDPOINT_TYPE_BROKER, false).await?, false)
        }
        response => (response?, true),
    };
    let quorum = match connection.describe_quorum().await {
        Ok(quorum) => quorum,
        Err(PeerError::UnsupportedApi(_)) => return Err(QueryError::ControllersUnknown),
        Err(error) => return Err(error.into()),
    };
    check_error_code(quorum.error_code)?;
    let partition = quorum.topics.first().and_then(|topic| topic.partitions.first());
    check_error_code(partition.map_or(0, |partition| partition.error_code))?;
    let listeners = quorum.nodes.iter().filter_map(|node| node.listeners.first());
    let controllers: Vec<Endpoint> = listeners.map(|it| endpoint(&it.host, it.port)).collect();
    if controllers.is_empty() {
        return Err(QueryError::ControllersUnknown);
    }
    let controller_ids: BTreeSet<i32> = quorum.nodes.iter().map(|node| node.node_id).collect();
    // Controllers that are not voters appear as observers.
    let observers = partition.iter().flat_map(|partition| &partition.observers).map(|observer| observer.replica_id);
    let brokers: BTreeMap<i32, Endpoint> = response
        .brokers
        .iter()
        .map(|it| (it.broker_id, endpoint(&it.host, u16::try_from(it.port).unwrap_or(0))))
        .collect();
    let node_ids = is_complete.then(|| brokers.keys().chain(&controller_ids).copied().chain(observers).collect());
    Ok(Cluster { id: response.cluster_id, controllers, controller_ids, brokers, node_ids, is_remote: false })
}

async fn describe_cluster(
    connection: &mut Connection,
    endpoint_type: i8,
    include_fenced_brokers: bool,
) -> Result<DescribeClusterResponse, QueryError> {
    let request = DescribeClusterRequest { endpoint_type, include_fenced_brokers, ..Default::default() };
    let ResponseBody::DescribeCluster(response) = connection.send_request(&request.into()).await? else {
        return Err(PeerError::UnexpectedResponse.into());
    };
    check_error_code(response.error_code)?;
    Ok(response)
}

fn check_error_code(error_code: i16) -> Result<(), QueryError> {
    match ErrorCode::from_code(error_code) {
        Some(ErrorCode::None) => Ok(()),
        Some(code) => Err(QueryError::ErrorResponse(code.to_string())),
        None => Err(QueryError::ErrorResponse(format!("error {error_code}"))),
    }
}

fn endpoint(host: &str, port: u16) -> Endpoint {
    Endpoint { host: host.to_owned(), port }
}

#[cfg(test)]
mod tests;
