//! Warns about ports that other machines can reach without adequate protection.

use std::net::SocketAddr;

use ottla_access::SecurityProtocol;
use ottla_config::broker;
use ottla_server::config::{NodeConfig, host_with_port};
use ottla_server::{Addresses, BoundListener};

const MECHANISMS: &str = broker::SASL_ENABLED_MECHANISMS.name;

/// What a port lacks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Risk {
    NoAuthentication,
    NoAuthorizer,
    CleartextPasswords,
}

/// A Kafka, controller, HTTP or registry listener.
struct Endpoint<'a> {
    name: &'a str,
    addresses: &'a [SocketAddr],
    protocol: SecurityProtocol,
    /// The argument of [`NodeConfig::listener_properties`].
    property_names: Vec<&'a str>,
}

/// Logs whether other machines can reach the nodes, and one warning per risk. `config` may come from any node.
pub(crate) fn log(nodes: &[&Addresses], config: &NodeConfig) {
    let is_remote = |address: &&SocketAddr| !address.ip().is_loopback();
    let mut reachable: Vec<Endpoint<'_>> = nodes.iter().flat_map(|node| endpoints(node, config)).collect();
    reachable.retain(|endpoint| endpoint.addresses.iter().any(|address| is_remote(&address)));

    if reachable.is_empty() {
        tracing::info!("Accepting Kafka clients from this machine only; use --listen 0.0.0.0 to accept remote clients");
    }

    let for_clients = nodes.iter().flat_map(|node| node.for_clients());
    let advertised: Vec<String> = for_clients.map(|listener| advertised_address(listener, config)).collect();
    for risk in [Risk::NoAuthentication, Risk::NoAuthorizer, Risk::CleartextPasswords] {
        let affected = reachable.iter().filter(|endpoint| endpoint.has(risk, config));
        let open: Vec<String> = affected
            .flat_map(|endpoint| {
                endpoint.addresses.iter().filter(is_remote).map(|address| format!("{address} ({})", endpoint.name))
            })
            .collect();
        if !open.is_empty() {
            tracing::warn!(open = open.join(", "), advertised = advertised.join(", "), "{}", risk.warning());
        }
    }
}

fn endpoints<'a>(node: &'a Addresses, config: &'a NodeConfig) -> Vec<Endpoint<'a>> {
    let kafka = node.listeners.iter().map(|listener| Endpoint {
        name: &listener.name,
        addresses: &listener.addresses,
        protocol: listener.protocol,
        property_names: vec![&listener.name],
    });

    let http = Endpoint {
        name: "HTTP",
        addresses: &node.http,
        protocol: node.http_protocol,
        property_names: config.security.http.mirrored_listener.as_deref().into_iter().chain(["http"]).collect(),
    };

    let mirrored = config.security.registry.mirrored_listener.as_deref();
    let registry = Endpoint {
        name: "registry",
        addresses: &node.registry,
        protocol: node.registry_protocol,
        property_names: mirrored.into_iter().chain(["http", "registry"]).collect(),
    };
    kafka.chain([http, registry]).collect()
}

fn advertised_address(listener: &BoundListener, config: &NodeConfig) -> String {
    const DIALLED: &str = "the address each client connects to";
    match listener.advertised.as_ref().map(|(host, port)| host_with_port(host, *port)) {
        Some(address) if config.has_guessed_address() => format!("{address}, or as the only broker {DIALLED}"),
        Some(address) => address,
        None => DIALLED.to_owned(),
    }
}

impl Endpoint<'_> {
    fn has(&self, risk: Risk, config: &NodeConfig) -> bool {
        let properties = config.listener_properties(&self.property_names);
        let lists =
            |key: &str, item| properties.get(key).is_some_and(|list| list.split(',').any(|entry| entry.trim() == item));
        let authenticates =
            self.protocol.uses_sasl() || (self.protocol.uses_tls() && lists(broker::SSL_CLIENT_AUTH.name, "required"));

        match risk {
            Risk::NoAuthentication => !authenticates,
            Risk::NoAuthorizer => authenticates && config.security.authorizer.is_none(),
            Risk::CleartextPasswords => {
                // HTTP Basic sends the password even if the listener enables only SCRAM.
                let is_http = self.property_names.contains(&"http");
                let sends_secret = is_http || ["PLAIN", "OAUTHBEARER"].iter().any(|it| lists(MECHANISMS, *it));
                self.protocol == SecurityProtocol::SaslPlaintext && sends_secret
            }
        }
    }
}

impl Risk {
    const fn warning(self) -> &'static str {
        match self {
            Self::NoAuthentication => {
                "INSECURE: these ports are reachable from other machines and have no authentication; anyone with a \
                 private address, or one in ottla.trusted.networks, is let in. Start with --secure, or see \
                 `ottla docs operate/security`"
            }
            Self::NoAuthorizer => {
                "INSECURE: there is no authorizer, so every user who can log in to these ports has full access. Set \
                 authorizer.class.name, or start with --secure"
            }
            Self::CleartextPasswords => {
                "INSECURE: these ports accept passwords or tokens without TLS, so anyone on the network path can read \
                 them. Use SASL_SSL, or start with --secure"
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use ottla_server::config::{Origin, STANDARD_AUTHORIZER, Sources, resolve};

    use super::Risk::{CleartextPasswords, NoAuthentication, NoAuthorizer};
    use super::*;

    fn risks(protocol: &str, settings: &[(&str, &str)]) -> Vec<Risk> {
        let mut sources = Sources::default();
        sources.put("listeners", format!("{protocol}://:9092"), Origin::Set);
        for (key, value) in settings {
            sources.put(key, *value, Origin::Set);
        }
        let config = resolve(&sources).unwrap().node;
        let name = protocol;
        let protocol = config.listeners[0].protocol;
        let endpoint = Endpoint { name, addresses: &[], protocol, property_names: vec![name] };
        let all = [NoAuthentication, NoAuthorizer, CleartextPasswords];
        all.into_iter().filter(|risk| endpoint.has(*risk, &config)).collect()
    }

    #[test]
    fn risks_depend_on_the_protocol_mechanisms_and_authorizer() {
        let authorizer = ("authorizer.class.name", STANDARD_AUTHORIZER);
        assert_eq!(risks("PLAINTEXT", &[("ssl.client.auth", "required")]), [NoAuthentication]);
        assert_eq!(risks("SSL", &[("ssl.client.auth", "requested"), authorizer]), [NoAuthentication]);
        assert_eq!(risks("SSL", &[("listener.name.ssl.ssl.client.auth", "required")]), [NoAuthorizer]);
        assert_eq!(risks("SASL_PLAINTEXT", &[(MECHANISMS, "PLAIN"), authorizer]), [CleartextPasswords]);
        assert_eq!(risks("SASL_PLAINTEXT", &[(MECHANISMS, "SCRAM-SHA-256"), authorizer]), []);
        assert_eq!(risks("SASL_SSL", &[(MECHANISMS, "PLAIN"), authorizer]), []);
    }
}
