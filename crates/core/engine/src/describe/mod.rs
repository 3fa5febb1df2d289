//! Handlers for read-only requests that are served from the committed metadata image.

mod acls;
mod api_versions;
mod cluster;
mod config_entries;
mod configs;
mod coordinator;
mod credentials;
mod deferred;
mod metadata;
mod quotas;
mod topic_partitions;

use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{NodeId, Offset};
use ottla_protocol::messages::ResponseBody;

pub(crate) use self::acls::{acl_filter, require_authorizer};
pub(crate) use self::config_entries::topic_entries;
pub(crate) use self::deferred::try_defer;
pub(crate) use self::metadata::topics_by_name;
use crate::api::{Api as _, MetadataBody, is_invalid_metadata_request};
use crate::config::{Listener, NodeConfig};
use crate::interface::event::Loggers;
use crate::interface::input::Request;
use crate::metadata::image::{Broker, Image, Partition};

/// The value of an authorized operations field that the client did not request.
const AUTHORIZED_OPERATIONS_OMITTED: i32 = i32::MIN;
/// The bit field of all topic operations. Authorization later clears the bits of the denied ones.
const ALL_TOPIC_OPERATIONS: i32 = 0b1101_1111_1000;
/// The bit field of all cluster operations.
const ALL_CLUSTER_OPERATIONS: i32 = 0b1_1111_1010_0000;

/// The inputs of a read-only request handler.
#[derive(Debug, Clone, Copy)]
pub(crate) struct View<'a> {
    pub(crate) image: &'a Image,
    pub(crate) config: &'a NodeConfig,
    pub(crate) request: &'a Request,
    pub(crate) loggers: Option<&'a dyn Loggers>,
}

/// Handles a request on the metadata route of a broker listener. Returns `None` for an API of another route.
pub(crate) fn handle_read_request(view: View<'_>) -> Option<ResponseBody> {
    let version = view.request.version;
    Some(match MetadataBody::of(&view.request.body)? {
        MetadataBody::ApiVersions(r) => api_versions::handle(view, r).into(),
        MetadataBody::DescribeCluster(r) => cluster::handle(view, r).into(),
        MetadataBody::DescribeTopicPartitions(r) => topic_partitions::handle(view, r).into(),
        MetadataBody::DescribeConfigs(r) => configs::describe(view, r).into(),
        MetadataBody::Metadata(r) if is_invalid_metadata_request(r, version) => {
            r.error_response(version, &ErrorCode::InvalidRequest.into()).into()
        }
        MetadataBody::Metadata(r) => metadata::handle(view, r).into(),
        MetadataBody::FindCoordinator(r) => coordinator::handle(view, r).into(),
        MetadataBody::ListConfigResources(r) => configs::list(view, r).into(),
        MetadataBody::DescribeAcls(r) => acls::describe(view, r).into(),
        MetadataBody::DescribeUserScramCredentials(r) => credentials::describe(view, r).into(),
        MetadataBody::DescribeClientQuotas(r) => quotas::describe(view, r).into(),
    })
}

/// Handles a read-only metadata request on a controller listener. Returns `None` for any other API.
///
/// `features_offset` is the offset of the last feature change. `leader` is the quorum leader, if known.
pub(crate) fn handle_controller_read_request(
    view: View<'_>,
    features_offset: Offset,
    leader: Option<NodeId>,
) -> Option<ResponseBody> {
    match MetadataBody::of(&view.request.body)? {
        MetadataBody::ApiVersions(r) => Some(api_versions::handle_on_controller(view, r, features_offset).into()),
        MetadataBody::DescribeCluster(r) => Some(cluster::handle_on_controller(view, r, leader).into()),
        MetadataBody::DescribeAcls(r) => Some(acls::describe(view, r).into()),
        MetadataBody::DescribeConfigs(r) => Some(configs::describe(view, r).into()),
        MetadataBody::DescribeUserScramCredentials(r) => Some(credentials::describe(view, r).into()),
        MetadataBody::DescribeTopicPartitions(_)
        | MetadataBody::DescribeClientQuotas(_)
        | MetadataBody::Metadata(_)
        | MetadataBody::FindCoordinator(_)
        | MetadataBody::ListConfigResources(_) => None,
    }
}

impl View<'_> {
    /// Returns the broker's address on the listener that the request arrived on, or `None` if the broker lacks that
    /// listener.
    fn address(&self, node: NodeId, broker: &Broker) -> Option<(String, i32)> {
        let endpoint = broker.endpoints.get(&*self.request.origin.listener)?;
        let own = self.config.listeners.iter().find(|listener| listener.name == *self.request.origin.listener);
        if node == self.config.node_id && own.is_some_and(|listener| self.may_advertise_dialled(listener)) {
            // The address that the client has connected to is known to work.
            let (host, port) = &self.request.origin.dialled;
            return Some((host.to_string(), i32::from(*port)));
        }

        Some((endpoint.host.clone(), i32::from(endpoint.port)))
    }

    /// The brokers of a cluster must all report the same address for each other, but a lone one need not.
    fn may_advertise_dialled(&self, listener: &Listener) -> bool {
        listener.advertised.is_none() || (self.config.has_guessed_address() && self.image.brokers.len() == 1)
    }

    /// Returns an active broker to report as the controller. Any broker will do, because every broker accepts
    /// controller requests. This node is preferred because the client has already reached it. Another broker may be
    /// dead and still look active, because brokers cannot be fenced while the quorum has no leader.
    fn any_live_broker(&self) -> i32 {
        let own = self.image.brokers.get_key_value(&self.config.node_id);
        let mut active = own.into_iter().chain(&self.image.brokers).filter(|(_, broker)| broker.is_active());
        active.next().map_or(-1, |(id, _)| id.get())
    }

    /// Returns whether the replica on `node` is online and reachable on the client's listener.
    fn is_online(&self, node: NodeId, partition: &Partition) -> bool {
        self.image.brokers.get(&node).is_some_and(|broker| {
            !broker.is_fenced
                && broker.endpoints.contains_key(&*self.request.origin.listener)
                && self.image.is_log_dir_online(node, partition)
        })
    }

    fn offline_replicas(&self, partition: &Partition) -> Vec<i32> {
        let offline = partition.replicas.iter().filter(|node| !self.is_online(**node, partition));
        offline.map(|node| node.get()).collect()
    }
}
