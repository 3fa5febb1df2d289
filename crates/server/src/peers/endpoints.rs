//! The endpoints that this node connects to when it acts as a client of a broker. That broker may be this node itself.

use ottla_engine::config::NodeConfig;
use ottla_engine::metadata::Broker;
use ottla_engine::peer::Endpoint;
use ottla_protocol::ids::NodeId;

use crate::{Addresses, local_address};

/// Selects the endpoint to use for each broker.
#[derive(Debug, Clone)]
pub struct Endpoints {
    node_id: NodeId,
    own: Option<Endpoint>,
    /// `inter.broker.listener.name`.
    listener: String,
}

impl Endpoints {
    pub(crate) fn new(config: &NodeConfig, addresses: &Addresses) -> Self {
        let listener = addresses.for_clients().chain(addresses.for_controllers()).next();
        let address = listener.and_then(|listener| listener.addresses.first().copied()).map(local_address);
        let own = address.map(|address| Endpoint { host: address.ip().to_string(), port: address.port() });
        Self { node_id: config.node_id, own, listener: config.replication.listener.clone() }
    }

    /// Returns this node's bound address. The advertised address is not used, because it often works only from outside
    /// the node's container.
    #[must_use]
    pub fn own(&self) -> Option<Endpoint> {
        self.own.clone()
    }

    /// Returns a broker's inter-broker endpoint, or [`Self::own`] for this node. If the broker has no listener named
    /// `inter.broker.listener.name`, falls back to any of its plaintext listeners. Returns `None` if it has none.
    #[must_use]
    pub fn for_broker(&self, id: NodeId, broker: &Broker) -> Option<Endpoint> {
        if id == self.node_id { self.own() } else { broker.endpoint_for_brokers(&self.listener) }
    }
}
