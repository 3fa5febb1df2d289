//! The TLS and SASL settings of all ports and outgoing connections, and the connection limits, at one time.

use std::collections::HashMap;
use std::net::{IpAddr, ToSocketAddrs as _};
use std::sync::Arc;

use ottla_client::transport::Connector;
use ottla_engine::config::{ConfigMap, HttpSecurity, Listener, NodeConfig, prefixed};
use ottla_sasl::client::Login;
use ottla_tls::NODE_PRINCIPALS;

use super::Shared;
use super::listener::{ListenerSecurity, ListenerSpec};
use super::tls::HTTP_LISTENER;
use crate::config::security_error::SecurityError;
use crate::peers::Connectors;

/// The settings in effect. A dynamic config replaces them as a whole.
#[derive(Debug)]
pub(crate) struct Settings {
    /// The node's configuration with its dynamic overrides.
    pub(crate) config: NodeConfig,
    /// The number of times that the settings have been replaced.
    pub(crate) generation: u64,
    /// `max.connections.per.ip.overrides`, with its host names resolved.
    pub(crate) max_per_ip: HashMap<IpAddr, u32>,
    /// The Kafka listeners, in the order of `config.listeners`.
    pub(super) listeners: Vec<Arc<ListenerSecurity>>,
    /// `None` if the node has no such port.
    pub(super) http: Option<Arc<ListenerSecurity>>,
    pub(super) registry: Option<Arc<ListenerSecurity>>,
    pub(super) connectors: Connectors,
}

impl Settings {
    /// Loads the settings with blocking I/O. Keeps the parts of `previous` whose properties are the same, unless
    /// `reread` has a TLS property for their listener.
    pub(super) fn load(
        config: NodeConfig,
        previous: Option<&Self>,
        reread: &ConfigMap,
        shared: &Arc<Shared>,
    ) -> Result<Self, SecurityError> {
        let load = |spec: ListenerSpec, old: Option<&Arc<ListenerSecurity>>| match old {
            Some(old) if old.spec == spec && !reread.keys().any(|it| it.starts_with(&prefixed(&spec.name, "ssl."))) => {
                Ok(Arc::clone(old))
            }
            _ => ListenerSecurity::new(spec, old.map(|it| &**it), shared).map(Arc::new),
        };

        let outgoing = |it: &NodeConfig| (it.inter_broker_client_properties(), it.controller_client_properties());
        let connectors = match previous.filter(|it| outgoing(&it.config) == outgoing(&config)) {
            Some(previous) => Ok(previous.connectors.clone()),
            None => Connectors::new(&config),
        };

        let mut listeners = Vec::new();
        for (index, listener) in config.listeners.iter().enumerate() {
            let spec = kafka_spec(&config, listener, connectors.as_ref().ok());
            listeners.push(load(spec, previous.map(|it| &it.listeners[index]))?);
        }

        let http = config.http_listener.as_ref().map(|_| {
            let spec = http_spec(&config, HTTP_LISTENER, &config.security.http, &["http"]);
            load(spec, previous.and_then(|it| it.http.as_ref()))
        });

        let registry = config.registry.listener.as_ref().map(|_| {
            let spec = http_spec(&config, "REGISTRY", &config.security.registry, &["http", "registry"]);
            load(spec, previous.and_then(|it| it.registry.as_ref()))
        });
        Ok(Self {
            generation: previous.map_or(0, |it| it.generation + 1),
            listeners,
            http: http.transpose()?,
            registry: registry.transpose()?,
            // Report an error in a listener first, because the connectors repeat the listeners' settings.
            connectors: connectors?,
            max_per_ip: resolve_hosts(&config)?,
            config,
        })
    }

    /// Returns the Kafka listeners, followed by the HTTP ports.
    pub(super) fn ports(&self) -> impl Iterator<Item = &Arc<ListenerSecurity>> {
        self.listeners.iter().chain(&self.http).chain(&self.registry)
    }

    /// Returns whether `port` serves a connection from `peer` to the address `local`.
    pub(crate) fn admits(&self, port: &ListenerSecurity, peer: IpAddr, local: IpAddr) -> bool {
        port.requires_authentication() || self.config.security.trusted_networks.admits(peer, local)
    }

    /// Returns whether the node has an authorizer, or authenticates the clients of a broker listener.
    pub(super) fn is_secured(&self) -> bool {
        let mut listeners = self.config.listeners.iter().zip(&self.listeners);
        self.config.security.authorizer.is_some()
            || listeners.any(|(listener, security)| !listener.is_controller && security.requires_authentication())
    }

    /// Performs a handshake between these connectors and the listener at `index` of `server`, as another node with the
    /// same settings would. Succeeds if nodes do not connect to that listener with TLS.
    pub(super) fn check_handshake(&self, server: &Self, index: usize, listener: &Listener) -> Result<(), String> {
        match self.connector_to(listener).and_then(Connector::tls).zip(server.listeners[index].tls()) {
            Some((client, tls)) => tls.server.check_handshake(client, &listener.endpoint().0),
            None => Ok(()),
        }
    }

    /// Returns whether another node with the same settings could log in to the listener at `index`, if it needs to.
    fn accepts_own_login(&self, index: usize, listener: &Listener) -> bool {
        let login = self.connector_to(listener).and_then(Connector::sasl);
        login.zip(self.listeners[index].logins.as_ref()).is_none_or(|(login, logins)| logins.would_accept(login))
    }

    /// Returns `None` if nodes do not connect to the listener.
    fn connector_to(&self, listener: &Listener) -> Option<&Connector> {
        let Connectors { brokers, controllers } = &self.connectors;
        is_for_nodes(&self.config, listener).then_some(if listener.is_controller { controllers } else { brokers })
    }

    /// Checks that these settings can replace `old` without cutting off clients or other nodes, by the rules of Kafka.
    pub(super) fn check_succeeds(&self, old: &Self) -> Result<(), SecurityError> {
        for (index, listener) in self.config.listeners.iter().enumerate() {
            let failed = |key: &str, message: String| {
                Err(SecurityError { what: format!("listener {}", listener.name), key: key.to_owned(), message })
            };
            if !self.accepts_own_login(index, listener) && old.accepts_own_login(index, listener) {
                return failed("sasl.jaas.config", "nodes could not log in with their own user and password".into());
            }

            let Some((new_tls, old_tls)) = self.listeners[index].tls().zip(old.listeners[index].tls()) else {
                continue;
            };

            let (keeps_subject, keeps_names) = new_tls.server.keeps_names_of(&old_tls.server);
            if !keeps_subject && !self.config.security.allows_dn_changes {
                return failed("ssl.allow.dn.changes", "is false, but the new certificate has another subject".into());
            }
            if !keeps_names && !self.config.security.allows_san_changes {
                return failed("ssl.allow.san.changes", "is false, but the new certificate lacks a host name".into());
            }

            let check = |(client, server): (&Self, &Self)| client.check_handshake(server, index, listener);
            if let Err(reason) = [(self, self), (self, old), (old, self)].into_iter().try_for_each(check)
                && check((old, old)).is_ok()
            {
                let message = format!("nodes could not connect: {reason}; add a new CA to every truststore first");
                return failed("ssl.truststore", message);
            }
        }

        Ok(())
    }
}

fn is_for_nodes(config: &NodeConfig, listener: &Listener) -> bool {
    listener.name
        == if listener.is_controller { config.controller_listener_name() } else { config.replication.listener.clone() }
}

fn kafka_spec(config: &NodeConfig, listener: &Listener, connectors: Option<&Connectors>) -> ListenerSpec {
    let mut properties = config.listener_properties(&[&listener.name]);
    if listener.is_controller || is_for_nodes(config, listener) {
        properties
            .insert(NODE_PRINCIPALS.to_owned(), config.properties.get("super.users").cloned().unwrap_or_default());
    }

    let own_login = match connectors.and_then(|it| it.controllers.sasl()).map(|sasl| &sasl.login) {
        Some(Login::Password { username, password }) if listener.is_controller => {
            Some((username.clone(), password.clone()))
        }
        _ => None,
    };
    ListenerSpec {
        name: listener.name.as_str().into(),
        protocol: listener.protocol,
        properties,
        is_http: false,
        own_login,
    }
}

fn http_spec(config: &NodeConfig, name: &str, security: &HttpSecurity, prefixes: &[&str]) -> ListenerSpec {
    let names: Vec<_> = security.mirrored_listener.as_deref().into_iter().chain(prefixes.to_vec()).collect();
    let properties = config.listener_properties(&names);
    ListenerSpec { name: name.into(), protocol: security.protocol, properties, is_http: true, own_login: None }
}

fn resolve_hosts(config: &NodeConfig) -> Result<HashMap<IpAddr, u32>, SecurityError> {
    let mut limits = HashMap::new();
    for (host, limit) in &config.connection_limits.per_ip_overrides {
        let addresses = (host.as_str(), 0).to_socket_addrs().map_err(|error| SecurityError {
            what: "the node".to_owned(),
            key: "max.connections.per.ip.overrides".to_owned(),
            message: format!("cannot resolve {host}: {error}"),
        })?;
        limits.extend(addresses.map(|address| (address.ip().to_canonical(), *limit)));
    }

    Ok(limits)
}
