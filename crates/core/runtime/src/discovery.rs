//! The requests with which a new node learns about the cluster that it joins.

use ottla_collections::{OrdMap, OrdSet};
use ottla_config::balancer::AUTO_REPLICATION;
use ottla_engine::config::cluster_defaults::{self, Description};
use ottla_engine::metadata::{METADATA_TOPIC, ResourceType};
use ottla_engine::peer::Endpoint;
use ottla_protocol::ErrorCode;
use ottla_protocol::messages::describe_configs_request::DescribeConfigsResource;
use ottla_protocol::messages::describe_quorum_request::{PartitionData, TopicData};
use ottla_protocol::messages::{
    ApiKey, DescribeClusterRequest, DescribeConfigsRequest, DescribeQuorumRequest, RequestBody, ResponseBody,
};

use crate::versions::PeerVersions;

/// The DescribeCluster endpoint type for brokers (KIP-919).
const ENDPOINT_TYPE_BROKER: i8 = 1;
/// The DescribeCluster endpoint type for controllers.
const ENDPOINT_TYPE_CONTROLLER: i8 = 2;
/// The first DescribeCluster version that can include fenced brokers (Apache Kafka 4.0).
const FIRST_VERSION_WITH_FENCED_BROKERS: i16 = 2;

/// A cluster, as described by one of its nodes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Cluster {
    /// The cluster's id.
    pub id: String,
    /// The controllers' endpoints. Never empty.
    pub controllers: Vec<Endpoint>,
    /// The ids of the controllers.
    pub controller_ids: OrdSet<i32>,
    /// The brokers' endpoints by id, including fenced brokers. Empty if the queried node is a controller.
    pub brokers: OrdMap<i32, Endpoint>,
    /// The ids of all nodes, including fenced brokers. `None` if the queried node cannot list them all.
    pub node_ids: Option<OrdSet<i32>>,
    /// Whether the cluster has [`AUTO_REPLICATION`]. False if the queried node does not say.
    pub has_auto_replication: bool,
    /// Whether the queried node is on another machine.
    pub is_remote: bool,
}

/// Why a node's responses do not describe its cluster.
#[derive(Debug, thiserror::Error)]
pub enum DiscoveryError {
    /// A response has this error, which may be temporary.
    #[error("the node responded with {0}")]
    ErrorResponse(String),
    /// The node is a broker that does not name the controllers.
    #[error(
        "the node does not expose its controllers' endpoints. Start an Ottla node with --controller-port N to let \
         others join it; for any other cluster, specify a controller's address"
    )]
    ControllersUnknown,
    /// The broker has denied DescribeConfigs.
    #[error(
        "this node's principal may not read the broker's defaults, such as log.retention.ms. Add it to super.users, or \
         allow it DescribeConfigs on the cluster"
    )]
    DefaultsDenied,
    /// The cluster's `metadata.version` is too old or too new. The text says what to do.
    #[error("{0}")]
    UnsupportedVersion(String),
    /// A response lacks what was requested.
    #[error("the response does not match the request")]
    Incomplete,
}

/// Returns the requests that describe the cluster of a broker or a controller.
#[must_use]
pub fn cluster_requests(peer: &PeerVersions) -> Vec<RequestBody> {
    if is_controller(peer) {
        return vec![DescribeClusterRequest { endpoint_type: ENDPOINT_TYPE_CONTROLLER, ..Default::default() }.into()];
    }

    let endpoint_type = ENDPOINT_TYPE_BROKER;
    let include_fenced_brokers = lists_fenced_brokers(peer);
    let brokers = DescribeClusterRequest { endpoint_type, include_fenced_brokers, ..Default::default() };
    let mut requests = vec![brokers.into()];
    if peer.lists(ApiKey::DescribeQuorum) {
        requests.push(quorum_request());
        requests.push(configs_request(String::new(), [AUTO_REPLICATION].into_iter()));
    }
    requests
}

/// Reads the responses of `node` to [`cluster_requests`]. The caller sets [`Cluster::is_remote`].
///
/// # Errors
/// [`DiscoveryError`].
pub fn read_cluster(
    node: &Endpoint,
    peer: &PeerVersions,
    responses: &[ResponseBody],
) -> Result<Cluster, DiscoveryError> {
    let version = peer.metadata_version().map_or(Ok(()), ottla_engine::check_metadata_version);
    version.map_err(DiscoveryError::UnsupportedVersion)?;

    let [ResponseBody::DescribeCluster(described), rest @ ..] = responses else {
        return Err(DiscoveryError::Incomplete);
    };
    check(described.error_code)?;

    let id = described.cluster_id.clone();
    let endpoint = |host: &str, port| Endpoint { host: host.to_owned(), port };
    let listed = described.brokers.iter().map(|it| (it.broker_id, endpoint(&it.host, it.port.try_into().unwrap_or(0))));
    if is_controller(peer) {
        // List the queried address first, because it is known to work. The others are the controllers' advertised
        // endpoints.
        let mut controllers = vec![node.clone()];
        let mut controller_ids = OrdSet::new();
        for (id, other) in listed {
            controller_ids.insert(id);
            if !controllers.contains(&other) {
                controllers.push(other);
            }
        }
        return Ok(Cluster {
            id,
            controllers,
            controller_ids,
            brokers: [].into(),
            node_ids: None,
            has_auto_replication: false,
            is_remote: false,
        });
    }

    let [ResponseBody::DescribeQuorum(quorum), ResponseBody::DescribeConfigs(configs)] = rest else {
        return Err(DiscoveryError::ControllersUnknown);
    };
    check(quorum.error_code)?;

    let partition = quorum.topics.first().and_then(|topic| topic.partitions.first());
    check(partition.map_or(0, |partition| partition.error_code))?;

    let listeners = quorum.nodes.iter().filter_map(|node| node.listeners.first());
    let controllers: Vec<Endpoint> = listeners.map(|it| endpoint(&it.host, it.port)).collect();
    if controllers.is_empty() {
        return Err(DiscoveryError::ControllersUnknown);
    }

    let controller_ids: OrdSet<i32> = quorum.nodes.iter().map(|node| node.node_id).collect();

    // Controllers that are not voters appear as observers.
    let observers = partition.iter().flat_map(|partition| &partition.observers).map(|observer| observer.replica_id);
    let brokers = OrdMap::from_iter(listed);
    let node_ids = brokers.keys().chain(&controller_ids).copied().chain(observers);
    let node_ids = lists_fenced_brokers(peer).then(|| node_ids.collect());

    let mut entries = configs.results.iter().flat_map(|result| &result.configs);
    let has_auto_replication = entries.any(|it| it.name == AUTO_REPLICATION && it.value.as_deref() == Some("true"));
    Ok(Cluster { id, controllers, controller_ids, brokers, node_ids, has_auto_replication, is_remote: false })
}

/// Returns the request for the voters and the leader of the metadata log.
#[must_use]
pub fn quorum_request() -> RequestBody {
    let partitions = vec![PartitionData::default()];
    let topic = TopicData { topic_name: METADATA_TOPIC.to_owned(), partitions, ..Default::default() };
    DescribeQuorumRequest { topics: vec![topic], ..Default::default() }.into()
}

/// Returns the request for the [defaults](cluster_defaults) of a broker.
#[must_use]
pub fn defaults_request(broker_id: i32) -> RequestBody {
    configs_request(broker_id.to_string(), cluster_defaults::property_names())
}

/// `resource_name` is a broker's id, or empty for the cluster-wide configs.
fn configs_request(resource_name: String, names: impl Iterator<Item = &'static str>) -> RequestBody {
    let resource = DescribeConfigsResource {
        resource_type: ResourceType::Broker.code(),
        resource_name,
        configuration_keys: Some(names.map(str::to_owned).collect()),
        ..Default::default()
    };
    DescribeConfigsRequest { resources: vec![resource], include_synonyms: true, ..Default::default() }.into()
}

/// Reads the response to [`defaults_request`].
///
/// # Errors
/// [`DiscoveryError`].
pub fn read_defaults(response: ResponseBody) -> Result<Description, DiscoveryError> {
    let ResponseBody::DescribeConfigs(mut response) = response else { return Err(DiscoveryError::Incomplete) };
    let result = response.results.pop().ok_or(DiscoveryError::Incomplete)?;
    if result.error_code == ErrorCode::ClusterAuthorizationFailed.code() {
        return Err(DiscoveryError::DefaultsDenied);
    }
    check(result.error_code).map(|()| result.configs)
}

fn is_controller(peer: &PeerVersions) -> bool {
    peer.lists(ApiKey::BrokerRegistration)
}

fn lists_fenced_brokers(peer: &PeerVersions) -> bool {
    peer.highest(ApiKey::DescribeCluster) >= Some(FIRST_VERSION_WITH_FENCED_BROKERS)
}

fn check(error_code: i16) -> Result<(), DiscoveryError> {
    match ErrorCode::from_code(error_code) {
        Some(ErrorCode::None) => Ok(()),
        Some(code) => Err(DiscoveryError::ErrorResponse(code.to_string())),
        None => Err(DiscoveryError::ErrorResponse(format!("error {error_code}"))),
    }
}
