//! Authenticates the clients of a node's ports, and keeps the audit log.
//!
//! | module | responsibility |
//! |---|---|
//! | [`listener`] | the TLS and SASL settings of one port |
//! | [`tls`] | the TLS handshake |
//! | [`login`] | checks passwords and tokens, within the limits of [`hasher`] and [`failures`] |
//! | [`jwks`] | keeps the keys of an OAuth provider current |
//! | [`reload`] | applies replaced certificates |
//! | [`http`] | authenticates and authorizes HTTP requests; the engine authorizes Kafka requests |
//! | [`audit`] | logs and counts denials and authentications |
//! | [`denials`] | remembers the latest denials for the web console |

mod audit;
pub(crate) mod denials;
mod failures;
mod hasher;
pub(crate) mod http;
mod jwks;
mod listener;
mod login;
mod reload;
mod tls;

use std::net::{IpAddr, Ipv6Addr};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;

use ottla_access::acl::Action;
use ottla_engine::config::{HttpSecurity, NodeConfig, SecurityConfig};
use ottla_engine::metadata::image::SecurityMetadata;
use tokio::task::JoinSet;
use tracing::Instrument as _;

use crate::driver::{Clock, Driver};
use crate::peers::Connectors;

use crate::security_error::SecurityError;
use failures::Failures;
use hasher::Hasher;
use http::HttpPort;
use reload::Reloader;

pub(crate) use audit::Audit;
pub(crate) use listener::ListenerSecurity;

const BOOTSTRAP_CREDENTIALS: &str = "ottla.sasl.scram.bootstrap.credentials";

/// The security settings and state of one node.
#[derive(Debug)]
pub struct Security {
    shared: Arc<Shared>,
    /// The Kafka listeners, followed by the HTTP ports.
    listeners: Vec<Arc<ListenerSecurity>>,
    /// `None` if the node has no such port.
    pub(crate) http: Option<Arc<HttpPort>>,
    pub(crate) registry: Option<Arc<HttpPort>>,
    pub(crate) connectors: Connectors,
    /// Dropping this stops the background tasks.
    _tasks: JoinSet<()>,
}

/// What all listeners of a node share.
#[derive(Debug)]
struct Shared {
    config: SecurityConfig,
    clock: Clock,
    /// Weak to avoid a reference cycle: the driver reports denials to the audit log. A strong reference would also keep
    /// the log directories locked.
    driver: OnceLock<Weak<Driver>>,
    /// The secret from which the decoy salts of unknown users are derived. The cluster id is suitable because all nodes
    /// share it, it never changes, and clients learn it only after a login.
    cluster_id: OnceLock<String>,
    audit: Audit,
    hasher: Hasher,
    failures: Failures,
    reload_failures: AtomicU64,
    jwks_failures: AtomicU64,
}

/// The security metrics. The counters are totals since the node started.
#[derive(Debug)]
pub(crate) struct Stats {
    /// For each listener with TLS, when its certificate chain expires, in Unix time.
    pub(crate) expires_at_seconds: Vec<(Arc<str>, i64)>,
    pub(crate) reload_failures: u64,
    pub(crate) jwks_failures: u64,
}

impl Security {
    /// Reads the certificates, fills in the bootstrap credentials of `config`, and starts the background tasks on the
    /// current runtime.
    ///
    /// # Errors
    /// A setting is invalid or not supported, or a file is unusable.
    pub(crate) fn start(config: &mut NodeConfig, clock: Clock) -> Result<Arc<Self>, SecurityError> {
        if let Some(text) = config.properties.get(BOOTSTRAP_CREDENTIALS) {
            config.security.bootstrap_credentials = ottla_sasl::jaas::bootstrap_credentials(text).map_err(|error| {
                SecurityError { what: "the node".to_owned(), key: error.key, message: error.message }
            })?;
        }
        let (config, shared) = (&*config, Arc::new(Shared::new(config.security.clone(), clock)));
        let (mut listeners, mut is_secured) = (Vec::new(), config.security.authorizer.is_some());
        for listener in &config.listeners {
            let properties = config.listener_properties(&[&listener.name]);
            let security = ListenerSecurity::new(&listener.name, listener.protocol, &properties, &shared)?;
            is_secured |= !listener.is_controller && security.requires_authentication();
            listeners.push(Arc::new(security));
        }
        let mut http_port = |name: &str, settings: &HttpSecurity, prefixes: &[&str]| {
            let names: Vec<_> = settings.mirrored_listener.as_deref().into_iter().chain(prefixes.to_vec()).collect();
            let port = HttpPort::new(name, settings.protocol, config.listener_properties(&names), is_secured, &shared)?;
            listeners.push(Arc::clone(&port.listener));
            Ok::<_, SecurityError>(Arc::new(port))
        };
        let SecurityConfig { http, registry, .. } = &config.security;
        let http = config.http_listener.as_ref().map(|_| http_port("HTTP", http, &["http"])).transpose()?;
        let registry =
            config.registry.listener.as_ref().map(|_| http_port("REGISTRY", registry, &["http", "registry"]));
        let (registry, connectors) = (registry.transpose()?, Connectors::new(config)?);

        let mut tasks = JoinSet::new();
        for jwks in listeners.iter().filter_map(|listener| listener.jwks()) {
            tasks.spawn(Arc::clone(jwks).run(Arc::clone(&shared)).in_current_span());
        }
        if let Some(reloader) = Reloader::new(&listeners, &connectors) {
            tasks.spawn(reloader.run(Arc::clone(&shared)).in_current_span());
        }
        Ok(Arc::new(Self { shared, listeners, http, registry, connectors, _tasks: tasks }))
    }

    /// Makes the users and ACLs in the metadata of `driver` available. Call this before any port is served.
    pub(crate) fn attach(&self, driver: &Arc<Driver>, cluster_id: &str) {
        self.shared.cluster_id.get_or_init(|| cluster_id.to_owned());
        self.shared.driver.get_or_init(|| Arc::downgrade(driver));
    }

    /// Returns the settings of a configured Kafka listener.
    pub(crate) fn listener(&self, name: &str) -> Arc<ListenerSecurity> {
        let listener = self.listeners.iter().find(|listener| &*listener.name == name);
        Arc::clone(listener.expect("sockets are bound only for the configured listeners"))
    }

    /// Returns whether the ACLs allow an action that the core does not see. A denial is audited.
    pub(crate) fn authorize(&self, api: &str, action: &Action<'_>) -> bool {
        let Some(authorizer) = &self.shared.config.authorizer else { return true };
        let Some(metadata) = self.shared.metadata() else { return false };
        let decision = authorizer.decide(metadata.acls(), action);
        if !decision.is_allowed() {
            self.shared.audit.action_denied(api, action, &decision.to_string());
        }
        decision.is_allowed()
    }

    /// Like [`Self::authorize`], for an action that only filters a response. A denial is not audited.
    pub(crate) fn allows(&self, action: &Action<'_>) -> bool {
        let Some(authorizer) = &self.shared.config.authorizer else { return true };
        self.shared.metadata().is_some_and(|metadata| authorizer.decide(metadata.acls(), action).is_allowed())
    }

    pub(crate) fn audit(&self) -> &Audit {
        &self.shared.audit
    }

    pub(crate) fn stats(&self) -> Stats {
        let expiry = |it: &Arc<ListenerSecurity>| Some((Arc::clone(&it.name), it.tls()?.server.expires_at_seconds()));
        Stats {
            expires_at_seconds: self.listeners.iter().filter_map(expiry).collect(),
            reload_failures: self.shared.reload_failures.load(Ordering::Relaxed),
            jwks_failures: self.shared.jwks_failures.load(Ordering::Relaxed),
        }
    }
}

impl Shared {
    fn new(config: SecurityConfig, clock: Clock) -> Self {
        Self {
            config,
            clock,
            driver: OnceLock::new(),
            cluster_id: OnceLock::new(),
            audit: Audit::new(clock),
            hasher: Hasher::default(),
            failures: Failures::default(),
            reload_failures: AtomicU64::new(0),
            jwks_failures: AtomicU64::new(0),
        }
    }

    /// Returns `None` before the node starts and after it is dropped.
    fn driver(&self) -> Option<Arc<Driver>> {
        self.driver.get()?.upgrade()
    }

    fn authentication_timeout(&self) -> Duration {
        Duration::from_millis(self.config.authentication_timeout_ms.into())
    }

    /// Returns a snapshot of the users and ACLs, unless there is no [driver](Self::driver). This takes the core's lock,
    /// so call it before taking any other.
    fn metadata(&self) -> Option<SecurityMetadata> {
        Some(self.driver()?.with_image(|image| image.security.clone()))
    }
}

/// Returns the key for a client's per-address limits. An IPv6 host can use any address of its /64 network.
pub(crate) fn network_of(peer: IpAddr) -> IpAddr {
    match peer.to_canonical() {
        IpAddr::V6(address) => Ipv6Addr::from_bits(address.to_bits() & (u128::MAX << 64)).into(),
        address @ IpAddr::V4(_) => address,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_ipv6_addresses_are_grouped_by_prefix() {
        let network = |address: &str| network_of(address.parse().unwrap()).to_string();
        assert_eq!(network("2001:db8:0:1:ffff::7"), "2001:db8:0:1::");
        assert_eq!(network("::ffff:10.0.0.1"), "10.0.0.1");
    }
}
