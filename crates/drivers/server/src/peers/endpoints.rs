//! The endpoints that this node connects to when it acts as a client of a broker. That broker may be this node itself.

use ottla_client::transport::Connector;
use ottla_engine::config::NodeConfig;
use ottla_engine::metadata::Broker;
use ottla_engine::peer::Endpoint;
use ottla_protocol::ids::NodeId;
use tokio::sync::watch;

use super::Connectors;
use crate::{Addresses, local_address};

/// Selects the endpoint and the connector to use for each broker.
#[derive(Debug, Clone)]
pub struct Endpoints {
    node_id: NodeId,
    own: Option<Endpoint>,
    /// `inter.broker.listener.name`.
    listener: String,
    /// Whether `own` is a controller listener, which is the case if this node has no broker listener.
    is_own_controller: bool,
    connectors: watch::Receiver<Connectors>,
}

impl Endpoints {
    pub(crate) fn new(config: &NodeConfig, addresses: &Addresses, connectors: watch::Receiver<Connectors>) -> Self {
        let listener = config.replication.listener.clone();
        let bound = addresses
            .for_clients()
            .find(|it| it.name.eq_ignore_ascii_case(&listener))
            .or_else(|| addresses.for_clients().find(|it| it.protocol == connectors.borrow().brokers.protocol()))
            .or_else(|| addresses.for_clients().chain(addresses.for_controllers()).next());

        let own = bound.and_then(|bound| {
            let (host, port) = if bound.protocol.uses_tls() {
                config.listeners.iter().find(|it| *it.name == *bound.name)?.endpoint()
            } else {
                let address = local_address(*bound.addresses.first()?);
                (address.ip().to_string(), address.port())
            };
            Some(Endpoint { host, port })
        });

        let is_own_controller = addresses.for_clients().next().is_none();
        Self { node_id: config.node_id, own, listener, is_own_controller, connectors }
    }

    /// Returns this node's bound address. The advertised address is not used, because it often works only from outside
    /// the node's container. The exception is a listener with TLS, whose certificate names the advertised host.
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

    /// Returns the connector for an endpoint from [`Self::own`] or [`Self::for_broker`].
    #[must_use]
    pub fn connector(&self, to: &Endpoint) -> Connector {
        let is_controller = self.is_own_controller && self.own.as_ref() == Some(to);
        if is_controller { self.controller_connector() } else { self.connectors.borrow().brokers.clone() }
    }

    /// Returns the connector for the controllers' endpoints.
    #[must_use]
    pub fn controller_connector(&self) -> Connector {
        self.connectors.borrow().controllers.clone()
    }
}
