//! Lets the owner of a running node replace the credentials with which nodes trust each other.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use ottla_client::Address;
use ottla_client::transport::Connector;
use ottla_collections::{OrdMap, OrdSet};
use ottla_engine::config::Properties;
use ottla_engine::peer::Endpoint;
use tokio::time::timeout;

use crate::config::security_error::SecurityError;
use crate::driver::Driver;
use crate::net::Net;
use crate::peers::{Connection, Endpoints};
use crate::security::Security;

/// A node that takes longer to respond counts as silent.
const QUERY_TIMEOUT: Duration = Duration::from_secs(3);

/// The credentials of a running node, and its view of those of the other nodes.
#[derive(Debug)]
pub struct NodeCredentials<'a> {
    pub(super) driver: &'a Arc<Driver>,
    pub(super) net: &'a Net,
    pub(super) security: &'a Security,
    pub(super) endpoints: &'a Endpoints,
}

/// Another node that the metadata log knows.
struct Peer {
    is_broker: bool,
    endpoint: Option<Endpoint>,
}

impl NodeCredentials<'_> {
    /// Replaces TLS and SASL properties for new connections, and has the TLS files read again. Uses blocking I/O.
    ///
    /// # Errors
    /// A property is invalid. The previous ones stay in effect.
    pub fn replace(&self, properties: &Properties) -> Result<(), SecurityError> {
        self.security.replace_properties(properties)
    }

    /// Closes the connections that have logged in with a password of `user`.
    pub fn end_logins_of(&self, user: &str) {
        self.net.end_logins_of(user);
    }

    /// Returns whether the metadata log knows any other node.
    #[must_use]
    pub fn has_peers(&self) -> bool {
        !self.peers().is_empty()
    }

    /// Returns how many handshakes and logins have failed on the controller listener.
    #[must_use]
    pub fn rejected_controller_calls(&self) -> u64 {
        let listener = self.security.settings().config.controller_listener_name();
        self.security.audit().authentications().get(&listener).map_or(0, |counts| counts.failures)
    }

    /// Logs in to all other nodes, and returns their certificates in DER, by node id. A broker or voter that does not
    /// respond has `None`. Any other silent controller is left out, because its registration outlives its removal.
    pub async fn peer_certificates(&self) -> OrdMap<i32, Option<Vec<u8>>> {
        let connectors = self.security.connectors().borrow().clone();
        let voters = timeout(QUERY_TIMEOUT, Box::pin(self.voters())).await.ok().flatten();

        let peers = self.peers();
        let queries = peers.values().map(async |peer| {
            let connector = if peer.is_broker { &connectors.brokers } else { &connectors.controllers };
            timeout(QUERY_TIMEOUT, certificate(connector, peer.endpoint.as_ref()?)).await.ok()?
        });
        let certificates = join_all(queries).await;

        let mut found = OrdMap::new();
        for ((id, peer), certificate) in peers.iter().zip(certificates) {
            let may_be_voter = voters.as_ref().is_none_or(|voters| voters.contains(id));
            if certificate.is_some() || peer.is_broker || may_be_voter {
                found.insert(*id, certificate);
            }
        }
        found
    }

    fn peers(&self) -> OrdMap<i32, Peer> {
        let settings = self.security.settings();
        let config = &settings.config;

        let mut peers = OrdMap::new();
        self.driver.with_image(|image| {
            for (id, controller) in &image.controllers {
                let endpoint =
                    controller.end_points.first().map(|it| Endpoint { host: it.host.clone(), port: it.port });
                peers.insert(id.get(), Peer { is_broker: false, endpoint });
            }
            for (id, broker) in &image.brokers {
                let endpoint = broker.endpoint_for_brokers(&config.replication.listener);
                peers.insert(id.get(), Peer { is_broker: true, endpoint });
            }
        });

        peers.remove(&config.node_id.get());
        peers
    }

    /// Returns the ids of the voters, unless this node cannot tell.
    async fn voters(&self) -> Option<OrdSet<i32>> {
        let own = self.endpoints.own()?;
        let mut connection = Connection::open(&self.endpoints.connector(&own), &own, Arc::from("ottla")).await.ok()?;
        let quorum = connection.describe_quorum().await.ok()?;

        let voters = &quorum.topics.first()?.partitions.first()?.current_voters;
        (!voters.is_empty()).then(|| voters.iter().map(|voter| voter.replica_id).collect())
    }
}

async fn certificate(connector: &Connector, endpoint: &Endpoint) -> Option<Vec<u8>> {
    let stream = connector.connect(&Address { host: endpoint.host.clone(), port: endpoint.port }).await.ok()?;
    stream.peer_certificate().map(<[u8]>::to_vec)
}
