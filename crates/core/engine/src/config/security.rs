//! The security settings of a node: the authorizer, quotas, and how listeners and outgoing connections authenticate.
//!
//! The engine only decides which properties apply where. The TLS and SASL crates interpret them.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use ottla_access::acl::Authorizer;
use ottla_access::scram::ScramCredential;
use ottla_access::{SecurityProtocol, TrustedNetworks};

use super::Key;
use super::broker;
use super::outbound::{self, Outbound};
use super::reader::Reader;
use super::security_keys::{self, CLIENT_AUTH};
use super::{ConfigError, Listener, QuorumConfig};

/// The only `authorizer.class.name` that Ottla implements.
pub const STANDARD_AUTHORIZER: &str = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";

/// The security settings of a node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SecurityConfig {
    /// `super.users` and `allow.everyone.if.no.acl.found`. `None` if `authorizer.class.name` is not set, in which case
    /// every operation is allowed.
    pub authorizer: Option<Authorizer>,
    /// The burst that a previously idle client may use, in seconds of its quota. Derived from `quota.window.*`.
    pub quota_burst_seconds: u32,
    /// The same for the controller mutation quota. Derived from `controller.quota.window.*`.
    pub controller_quota_burst_seconds: u32,
    /// `ottla.dynamic.security.enable`.
    pub is_dynamic: bool,
    /// `ssl.allow.dn.changes`.
    pub allows_dn_changes: bool,
    /// `ssl.allow.san.changes`.
    pub allows_san_changes: bool,
    /// `ottla.authentication.timeout.ms`: the limit for the TLS and SASL handshakes together.
    pub authentication_timeout_ms: u32,
    /// `connection.failed.authentication.delay.ms`.
    pub failed_authentication_delay_ms: u32,
    /// `sasl.server.max.receive.size`.
    pub sasl_max_receive_bytes: u32,
    /// `ottla.ssl.reload.interval.ms`.
    pub reload_interval_ms: u32,
    /// The users in `ottla.sasl.scram.bootstrap.credentials`. Set by the driver, because salts are random.
    pub bootstrap_credentials: Vec<(String, ScramCredential)>,
    /// Whether `ottla.sasl.scram.bootstrap.credentials` is set. An empty value means that other nodes of the cluster
    /// have the credentials.
    pub uses_bootstrap_credentials: bool,
    /// How the HTTP endpoint is secured.
    pub http: HttpSecurity,
    /// How the schema registry is secured.
    pub registry: HttpSecurity,
    /// `ottla.http.anonymous.access`: any of `metrics` and `explorer`.
    pub http_anonymous: Vec<String>,
    /// The addresses that a port without authentication serves.
    pub trusted_networks: TrustedNetworks,
    pub(super) to_brokers: Outbound,
    pub(super) to_controllers: Outbound,
}

/// How an HTTP listener is secured.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HttpSecurity {
    /// The security protocol. Defaults to the protocol of `mirrored_listener`, or to PLAINTEXT if that is `None`.
    pub protocol: SecurityProtocol,
    /// The listener whose TLS and SASL properties apply by default: the first broker listener that authenticates its
    /// clients, or else the first with TLS. A controller-only node chooses among its controller listeners.
    pub mirrored_listener: Option<String>,
}

impl Reader<'_> {
    pub(super) fn security(
        &self,
        listeners: &[Listener],
        quorum: &QuorumConfig,
    ) -> Result<SecurityConfig, ConfigError> {
        let properties = self.layers.properties;
        security_keys::check_listener_names(properties, listeners)?;
        listeners.iter().try_for_each(|listener| outbound::check_mechanisms(properties, listener))?;
        self.check_early_start(listeners)?;

        let window = |samples: u32, size: Key<i32>| samples.max(1).saturating_mul(self.unsigned(size));
        Ok(SecurityConfig {
            authorizer: self.authorizer(listeners)?,
            quota_burst_seconds: window(self.unsigned(broker::QUOTA_WINDOW_NUM) - 1, broker::QUOTA_WINDOW_SIZE_SECONDS),
            controller_quota_burst_seconds: window(
                self.unsigned(broker::CONTROLLER_QUOTA_WINDOW_NUM),
                broker::CONTROLLER_QUOTA_WINDOW_SIZE_SECONDS,
            ),
            is_dynamic: self.get(broker::OTTLA_DYNAMIC_SECURITY_ENABLE),
            allows_dn_changes: self.get(broker::SSL_ALLOW_DN_CHANGES),
            allows_san_changes: self.get(broker::SSL_ALLOW_SAN_CHANGES),
            authentication_timeout_ms: self.unsigned(broker::OTTLA_AUTHENTICATION_TIMEOUT_MS),
            failed_authentication_delay_ms: self.unsigned(broker::CONNECTION_FAILED_AUTHENTICATION_DELAY_MS),
            sasl_max_receive_bytes: self.unsigned(broker::SASL_SERVER_MAX_RECEIVE_SIZE),
            reload_interval_ms: self.unsigned(broker::OTTLA_SSL_RELOAD_INTERVAL_MS),
            bootstrap_credentials: Vec::new(),
            uses_bootstrap_credentials: properties.contains_key(broker::OTTLA_SASL_SCRAM_BOOTSTRAP_CREDENTIALS.name),
            http: self.http_security(broker::OTTLA_HTTP_SECURITY_PROTOCOL, listeners),
            registry: self.http_security(broker::OTTLA_REGISTRY_SECURITY_PROTOCOL, listeners),
            http_anonymous: self.get(broker::OTTLA_HTTP_ANONYMOUS_ACCESS),
            trusted_networks: self.trusted_networks()?,
            to_brokers: self.outbound_to_brokers(listeners)?,
            to_controllers: self.outbound_to_controllers(listeners, quorum)?,
        })
    }

    fn authorizer(&self, listeners: &[Listener]) -> Result<Option<Authorizer>, ConfigError> {
        let Some(class) = self.get(broker::AUTHORIZER_CLASS_NAME) else { return Ok(None) };
        if class != STANDARD_AUTHORIZER {
            let message = format!("Ottla cannot load {class}; use {STANDARD_AUTHORIZER}");
            return Err(ConfigError::new(broker::AUTHORIZER_CLASS_NAME.name, message));
        }

        let super_users =
            Authorizer::parse_super_users(&self.get(broker::SUPER_USERS).unwrap_or_default()).map_err(|entry| {
                ConfigError::new(
                    broker::SUPER_USERS.name,
                    format!("'{entry}' is invalid; expected a list such as User:admin;User:broker"),
                )
            })?;

        let has_logins = |listener: &Listener| listener.protocol.uses_sasl() || self.client_auth(listener) != "none";
        Ok(Some(Authorizer {
            super_users,
            allows_if_no_acl_found: self.get(broker::ALLOW_EVERYONE_IF_NO_ACL_FOUND),
            has_logins: listeners.iter().filter(|listener| !listener.is_controller).any(has_logins),
        }))
    }

    fn trusted_networks(&self) -> Result<TrustedNetworks, ConfigError> {
        let entries = self.get(broker::OTTLA_TRUSTED_NETWORKS);
        TrustedNetworks::parse(entries.iter().map(String::as_str)).map_err(|entry| {
            let message = format!("'{entry}' is invalid; expected an IP address, or a network such as 203.0.113.0/24");
            ConfigError::new(broker::OTTLA_TRUSTED_NETWORKS.name, message)
        })
    }

    /// Returns a listener's `ssl.client.auth`, which is `none` without TLS.
    fn client_auth(&self, listener: &Listener) -> String {
        if !listener.protocol.uses_tls() {
            return "none".into();
        }

        let own = security_keys::for_listener(self.layers.properties, &[&listener.name], listener.protocol);
        own.get(CLIENT_AUTH).map_or("none", |value| value.trim()).into()
    }

    fn check_early_start(&self, listeners: &[Listener]) -> Result<(), ConfigError> {
        let names = self.get(broker::EARLY_START_LISTENERS);
        let is_early = |listener: &Listener| names.iter().any(|name| name.eq_ignore_ascii_case(&listener.name));
        let Some(listener) = listeners.iter().find(|it| !it.is_controller && is_early(it)) else { return Ok(()) };
        let message = format!("a broker listener starts only after the ACLs are loaded; remove {}", listener.name);
        Err(ConfigError::new(broker::EARLY_START_LISTENERS.name, message))
    }

    fn http_security(&self, key: Key<Option<String>>, listeners: &[Listener]) -> HttpSecurity {
        let is_broker = self.has_role("broker");
        let candidates = || listeners.iter().filter(|listener| listener.is_controller != is_broker);

        let authenticates =
            |listener: &&Listener| listener.protocol.uses_sasl() || self.client_auth(listener) == "required";

        let mirrored = candidates().find(authenticates).or_else(|| candidates().find(|it| it.protocol.uses_tls()));
        let configured = self.get(key).and_then(|name| SecurityProtocol::from_name(&name));
        HttpSecurity {
            protocol: configured.or(mirrored.map(|it| it.protocol)).unwrap_or(SecurityProtocol::Plaintext),
            mirrored_listener: mirrored.map(|listener| listener.name.clone()),
        }
    }
}
