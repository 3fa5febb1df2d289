//! The security settings of this node's outgoing connections.

use ottla_client::transport::{Connector, SecurityConfigError};
use ottla_engine::config::{NodeConfig, Properties};
use ottla_engine::peer::Link;

use crate::SecurityError;

/// Opens connections to other nodes. The default uses plaintext.
#[derive(Debug, Clone, Default)]
pub struct Connectors {
    /// For the inter-broker listener.
    pub brokers: Connector,
    /// For the controller listener.
    pub controllers: Connector,
}

impl Connectors {
    /// Reads the settings, and the files that they name.
    ///
    /// # Errors
    /// A setting is invalid or not supported, or a file is unusable.
    pub fn new(config: &NodeConfig) -> Result<Self, SecurityError> {
        let connector = |to: &str, properties: Properties| {
            Connector::from_properties(&properties).map_err(|error| SecurityError {
                what: format!("this node's connections to {to}"),
                key: error.key,
                message: error.message,
            })
        };

        let brokers = match connector("brokers", config.inter_broker_client_properties()) {
            // Only warn on a controller-only node. Kafka's controllers never connect to brokers, so their
            // configurations often lack inter-broker credentials.
            Err(error) if !config.is_broker => {
                tracing::warn!("This controller cannot query brokers for unclean recovery or the HTTP API: {error}");
                Connector::unusable(SecurityConfigError { key: error.key, message: error.message })
            }
            result => result?,
        };

        let is_standalone =
            config.quorum.endpoints().next().is_none() && !config.listeners.iter().any(|it| it.is_controller);
        let controllers = if is_standalone {
            Connector::default()
        } else {
            connector("controllers", config.controller_client_properties())?
        };
        Ok(Self { brokers, controllers })
    }

    pub(super) const fn for_link(&self, link: Link) -> &Connector {
        match link {
            Link::Quorum | Link::Elections | Link::Voters | Link::Lifecycle | Link::Partitions | Link::Forwarding => {
                &self.controllers
            }
            Link::Replicas(_)
            | Link::Repair
            | Link::Strays
            | Link::RemoteLogReads
            | Link::RemoteLogWrites
            | Link::Liveness
            | Link::Recovery
            | Link::Balancer
            | Link::DeadLetters
            | Link::Backlogs
            | Link::Markers
            | Link::Verification
            | Link::Positions
            | Link::ShareState => &self.brokers,
        }
    }
}
