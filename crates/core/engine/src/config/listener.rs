//! Parses and validates `listeners`, `advertised.listeners` and related properties.

use alloc::borrow::ToOwned as _;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt;

use ottla_access::SecurityProtocol;

use super::broker;
use super::broker::DEFAULT_LISTENER;
use super::error::ConfigError;
use super::layers::Properties;
use crate::primitives::endpoint::host_with_port;

const DEFAULT_CONTROLLER_LISTENER: &str = "CONTROLLER://localhost:9093";
/// Kafka's default for `listeners`.
const WILDCARD_LISTENER: &str = "PLAINTEXT://:9092";
const PROTOCOL_MAP: &str = broker::LISTENER_SECURITY_PROTOCOL_MAP.name;

/// A configured listener.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Listener {
    /// The listener name, in upper case.
    pub name: String,
    /// The host to bind. An empty host, `0.0.0.0` or `::` binds all interfaces.
    pub host: String,
    /// The port to bind. If it is 0, the driver binds a free port and stores it here before the node starts.
    pub port: u16,
    /// The address from `advertised.listeners`. If no address is configured and the node is part of a cluster, the
    /// driver chooses the address. A standalone node keeps `None`, and advertises to each client the address that the
    /// client connected to.
    ///
    /// An advertised port of 0 stands for the bound `port`. An empty host means this machine's canonical host name,
    /// which the driver fills in before the node starts.
    pub advertised: Option<(String, u16)>,
    /// Whether this is a controller listener (`controller.listener.names`), which does not serve clients.
    pub is_controller: bool,
    /// The security protocol, from `listener.security.protocol.map`.
    pub protocol: SecurityProtocol,
}

impl Listener {
    /// Returns the host and port to register with the controller: the advertised address if set, otherwise the bound
    /// address, with `localhost` in place of a wildcard host.
    #[must_use]
    pub fn endpoint(&self) -> (String, u16) {
        match &self.advertised {
            Some(advertised) => advertised.clone(),
            None if self.is_wildcard() => ("localhost".to_owned(), self.port),
            None => (self.host.clone(), self.port),
        }
    }

    /// Returns whether the listener binds all interfaces.
    #[must_use]
    pub fn is_wildcard(&self) -> bool {
        is_wildcard_host(&self.host)
    }
}

impl fmt::Display for Listener {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}://{}", self.name, host_with_port(&self.host, self.port))
    }
}

/// Derives the default for `listeners` from other properties. A controller-only node gets just a controller listener.
/// If `advertised.listeners` is set, the node has remote clients, so it binds all interfaces as Kafka does.
pub(super) fn apply_defaults(properties: &mut Properties) {
    let roles = properties.get(broker::PROCESS_ROLES.name).map_or("broker", String::as_str);
    if !items(roles).iter().any(|role| role == "broker") {
        properties.entry(broker::LISTENERS.name.to_owned()).or_insert_with(|| DEFAULT_CONTROLLER_LISTENER.to_owned());
    }

    if properties.contains_key(broker::ADVERTISED_LISTENERS.name) {
        properties.entry(broker::LISTENERS.name.to_owned()).or_insert_with(|| WILDCARD_LISTENER.to_owned());
    }
}

fn is_wildcard_host(host: &str) -> bool {
    matches!(host, "" | "0.0.0.0" | "::")
}

/// Parses the configured listeners.
///
/// # Errors
///
/// Fails if a listener is malformed, duplicated or has no security protocol, or if an advertised listener
/// is not in `listeners`.
pub(super) fn read(properties: &Properties) -> Result<Vec<Listener>, ConfigError> {
    let listeners = properties.get(broker::LISTENERS.name).map_or(DEFAULT_LISTENER, String::as_str);
    let controllers = controller_names(properties);

    // As in Kafka, a controller listener defaults to PLAINTEXT only if `listener.security.protocol.map` is unset and no
    // listener uses TLS or SASL.
    let is_secured = |text: &String| ["SSL:", "SASL_"].iter().any(|prefix| text.to_uppercase().starts_with(prefix));
    let has_default = protocol_map(properties).is_empty() && !items(listeners).iter().any(is_secured);
    let mut found: Vec<Listener> = Vec::new();
    for text in items(listeners) {
        let (name, host, port) = split(&text).ok_or_else(|| malformed(broker::LISTENERS.name, &text))?;
        let is_controller = controllers.contains(&name);
        let default = (is_controller && has_default).then_some(SecurityProtocol::Plaintext);
        let protocol = protocol_of(properties, &name)?.or(default).ok_or_else(|| unmapped(&name))?;

        if found.iter().any(|other| other.name == name) {
            return Err(ConfigError::new(
                broker::LISTENERS.name,
                format!("{name} is defined twice; listener names must be unique"),
            ));
        }

        if port != 0 && found.iter().any(|other| other.port == port && other.host == host) {
            return Err(ConfigError::new(
                broker::LISTENERS.name,
                format!("two listeners use port {port}; give each its own port"),
            ));
        }

        found.push(Listener { name, host, port, advertised: None, is_controller, protocol });
    }

    advertise(properties, &mut found)?;
    Ok(found)
}

/// Checks the listeners against `process.roles`.
///
/// # Errors
///
/// Fails if a broker has no broker listener, or if a listener belongs to a role that the node does not have.
pub(super) fn check_roles(listeners: &[Listener], is_broker: bool, is_controller: bool) -> Result<(), ConfigError> {
    let controller_listener = listeners.iter().find(|listener| listener.is_controller);
    let broker_listener = listeners.iter().find(|listener| !listener.is_controller);
    let message = match (broker_listener, controller_listener) {
        (None, _) if is_broker => format!("a broker requires a listener for clients, for example {DEFAULT_LISTENER}"),
        (Some(listener), _) if !is_broker => {
            format!("{} is a broker listener, but process.roles does not include broker", listener.name)
        }
        (_, Some(listener)) if !is_controller => {
            format!("{} is a controller listener, but process.roles does not include controller", listener.name)
        }
        _ => return Ok(()),
    };
    Err(ConfigError::new(broker::LISTENERS.name, message))
}

/// Parses `host:port`, `:port` or `[::1]:port`.
pub(super) fn host_and_port(text: &str) -> Option<(String, u16)> {
    let (host, port) = text.trim().rsplit_once(':')?;
    let host = host.strip_prefix('[').and_then(|host| host.strip_suffix(']')).unwrap_or(host);
    Some((host.to_owned(), port.parse().ok()?))
}

fn advertise(properties: &Properties, listeners: &mut [Listener]) -> Result<(), ConfigError> {
    for text in items(properties.get(broker::ADVERTISED_LISTENERS.name).map_or("", String::as_str)) {
        let (name, host, port) = split(&text).ok_or_else(|| malformed(broker::ADVERTISED_LISTENERS.name, &text))?;
        if !host.is_empty() && is_wildcard_host(&host) {
            let message =
                format!("clients cannot connect to {text}; specify a host, or omit it to use this machine's name");
            return Err(ConfigError::new(broker::ADVERTISED_LISTENERS.name, message));
        }

        let Some(listener) = listeners.iter_mut().find(|listener| listener.name == name) else {
            return Err(ConfigError::new(
                broker::ADVERTISED_LISTENERS.name,
                format!("{name} is advertised but not defined in listeners"),
            ));
        };

        listener.advertised = Some((host, port));
    }

    Ok(())
}

/// Parses `NAME://host:port`.
fn split(text: &str) -> Option<(String, String, u16)> {
    let (name, address) = text.split_once("://")?;
    let (host, port) = host_and_port(address)?;
    let is_name = !name.is_empty() && name.bytes().all(|b| b.is_ascii_alphanumeric() || b == b'_' || b == b'-');
    is_name.then(|| (name.to_ascii_uppercase(), host, port))
}

/// Returns `controller.listener.names`, in upper case.
pub(super) fn controller_names(properties: &Properties) -> Vec<String> {
    let names = properties.get(broker::CONTROLLER_LISTENER_NAMES.name).map_or("CONTROLLER", String::as_str);
    items(&names.to_ascii_uppercase())
}

/// Returns the listener and protocol names in `listener.security.protocol.map`, in upper case.
pub(super) fn protocol_map(properties: &Properties) -> Vec<(String, String)> {
    let map = items(&properties.get(PROTOCOL_MAP).map_or("", String::as_str).to_ascii_uppercase());
    let pairs = map.iter().filter_map(|item| item.split_once(':'));
    pairs.map(|(name, protocol)| (name.trim().to_owned(), protocol.trim().to_owned())).collect()
}

/// Returns the protocol that `listener.security.protocol.map` gives the listener `name`. Without a mapping, returns the
/// protocol with the same name as the listener, if there is one.
///
/// # Errors
///
/// Fails if the listener is mapped to an unknown protocol.
pub(super) fn protocol_of(properties: &Properties, name: &str) -> Result<Option<SecurityProtocol>, ConfigError> {
    let named = |name: &str| SecurityProtocol::ALL.iter().copied().find(|protocol| protocol.name() == name);
    match protocol_map(properties).iter().find(|(listener, _)| listener == name) {
        Some((_, protocol)) => named(protocol).map(Some).ok_or_else(|| unmapped(name)),
        None => Ok(named(name)),
    }
}

pub(super) fn unmapped(name: &str) -> ConfigError {
    let message = format!(
        "the listener {name} has no security protocol; add {name}:PLAINTEXT, or SSL, SASL_PLAINTEXT or SASL_SSL"
    );
    ConfigError::new(PROTOCOL_MAP, message)
}

fn malformed(key: &str, text: &str) -> ConfigError {
    ConfigError::new(key, format!("'{text}' is invalid; expected NAME://host:port, for example PLAINTEXT://:9092"))
}

pub(super) fn items(text: &str) -> Vec<String> {
    text.split(',').map(str::trim).filter(|item| !item.is_empty()).map(str::to_owned).collect()
}
