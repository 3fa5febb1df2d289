//! What a client must know to connect to a listener.

use ottla_access::SecurityProtocol;
use ottla_access::acl::Operation;
use ottla_access::scram::ScramMechanism;
use ottla_client::Address;
use ottla_engine::config::Listener;
use ottla_sasl::Mechanism;
use ottla_server::http::NodeView;

use crate::api::{Remote, User, delegation};

/// The files and the environment variables from which a snippet reads its credentials.
pub(super) const CA_FILE: &str = "ca.pem";
pub(super) const IDENTITY_FILE: &str = "client.pem";
pub(super) const TOKEN_FILE: &str = "token.jwt";
pub(super) const USER_VARIABLE: &str = "KAFKA_USERNAME";
pub(super) const PASSWORD_VARIABLE: &str = "KAFKA_PASSWORD";

pub(super) struct Endpoint {
    pub(super) name: String,
    /// `bootstrap.servers`.
    pub(super) bootstrap: String,
    pub(super) protocol: SecurityProtocol,
    /// Whether the client needs the CA's certificate, instead of those that its system trusts.
    pub(super) has_private_ca: bool,
    /// Whether the client must present a certificate.
    pub(super) needs_certificate: bool,
    /// `None` without SASL.
    pub(super) mechanism: Option<Mechanism>,
}

impl Endpoint {
    /// Returns the ways to connect to `node`, starting with the listener that the console uses for `user`. The other
    /// listeners are part of the broker's configs, and are listed only if the user may read those.
    pub(super) fn of_node(node: &NodeView, user: &User, host: Option<&str>) -> Vec<Self> {
        let own = delegation::listener(node, user.principal().is_some()).ok();
        let mut listeners = Vec::from_iter(own);
        if user.may_on_cluster(Operation::DescribeConfigs) {
            let is_other = |listener: &&Listener| !listener.is_controller && Some(*listener) != own;
            listeners.extend(node.config.listeners.iter().filter(is_other));
        }

        let mut endpoints = Vec::new();
        for listener in listeners {
            for mechanism in mechanisms(node, listener) {
                endpoints.push(Self::of_listener(node, listener, mechanism, host));
            }
        }
        endpoints
    }

    fn of_listener(node: &NodeView, listener: &Listener, mechanism: Option<Mechanism>, host: Option<&str>) -> Self {
        let mut address = delegation::address(listener);
        if let Some(host) = host
            && (listener.advertised.is_none() || node.config.has_guessed_address())
            && listener.is_wildcard()
        {
            // Such a listener advertises whichever address a client has connected to.
            address = Address { host: host.trim_matches(['[', ']']).to_owned(), ..address };
        }

        let name = match mechanism {
            Some(mechanism) => format!("{} at {address}, with {}", listener.name, mechanism.name()),
            None => format!("{} at {address}", listener.name),
        };
        Self {
            name,
            bootstrap: address.to_string(),
            protocol: listener.protocol,
            has_private_ca: listener.protocol.uses_tls(),
            needs_certificate: node.requires_client_certificate(listener),
            mechanism,
        }
    }

    /// Returns the way in which `ottla console` connects.
    pub(super) fn of_remote(remote: &Remote) -> Self {
        let get = |key: &str| remote.properties.get(key).map(|value| value.trim());
        let has_any = |prefix: &str| remote.properties.keys().any(|key| key.starts_with(prefix));

        let protocol = get("security.protocol").and_then(SecurityProtocol::from_name);
        let protocol = protocol.unwrap_or(SecurityProtocol::Plaintext);
        let mechanism = get("sasl.mechanism").or_else(|| get("sasl.mechanisms"));
        let mechanism = if protocol.uses_sasl() { mechanism.and_then(Mechanism::from_name) } else { None };

        Self {
            name: remote.clients.bootstrap.clone(),
            bootstrap: remote.clients.bootstrap.clone(),
            protocol,
            has_private_ca: protocol.uses_tls() && has_any("ssl.truststore."),
            needs_certificate: protocol.uses_tls() && has_any("ssl.keystore."),
            mechanism,
        }
    }

    /// Returns whether the brokers see the client as `User:ANONYMOUS`.
    pub(super) fn is_anonymous(&self) -> bool {
        self.mechanism.is_none() && !self.needs_certificate
    }
}

/// Returns the mechanisms of `listener`, or `None` alone if it has no SASL. SCRAM comes first, because it never sends
/// the password.
fn mechanisms(node: &NodeView, listener: &Listener) -> Vec<Option<Mechanism>> {
    if !listener.protocol.uses_sasl() {
        return vec![None];
    }

    let preferred = [
        Mechanism::Scram(ScramMechanism::Sha512),
        Mechanism::Scram(ScramMechanism::Sha256),
        Mechanism::OAuthBearer,
        Mechanism::Plain,
    ];
    let enabled = node.sasl_mechanisms(listener);
    preferred.into_iter().filter(|mechanism| enabled.contains(mechanism)).map(Some).collect()
}
