//! The listener, security protocol and SASL mechanism with which a node connects to brokers and to controllers.

use alloc::borrow::ToOwned as _;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use ottla_access::SecurityProtocol::{self, Plaintext};
use ottla_config::prefix::{self, MECHANISMS};

use super::Key;
use super::broker;
use super::reader::Reader;
use super::security_keys;
use super::{ConfigError, Listener, Properties, QuorumConfig, listener};

const ENABLED_MECHANISMS: &str = broker::SASL_ENABLED_MECHANISMS.name;
const INTER_BROKER_LISTENER: &str = broker::INTER_BROKER_LISTENER_NAME.name;
const INTER_BROKER_PROTOCOL: &str = broker::SECURITY_INTER_BROKER_PROTOCOL.name;

/// How this node connects to one listener of other nodes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Outbound {
    /// The listener's name, in upper case.
    pub(super) listener: String,
    protocol: SecurityProtocol,
    mechanism: Option<String>,
}

impl Outbound {
    /// Converts the listener's security properties to the client properties for connecting to that listener.
    pub(super) fn client_properties(&self, properties: &Properties) -> Properties {
        let all = security_keys::for_listener(properties, &[&self.listener], self.protocol);
        let (mut found, of_mechanisms): (Properties, Properties) =
            all.into_iter().partition(|(key, _)| prefix::without_mechanism(key) == key);
        found.insert("security.protocol".to_owned(), self.protocol.name().to_owned());

        if let Some(mechanism) = &self.mechanism {
            let prefix = format!("{}.", mechanism.to_lowercase());
            let unprefixed = |(key, value): (String, String)| Some((key.strip_prefix(&prefix)?.to_owned(), value));
            found.extend(of_mechanisms.into_iter().filter_map(unprefixed));
            found.insert("sasl.mechanism".to_owned(), mechanism.clone());
        }

        found
    }
}

impl Reader<'_> {
    pub(super) fn outbound_to_brokers(&self, listeners: &[Listener]) -> Result<Outbound, ConfigError> {
        let own: Vec<&Listener> = listeners.iter().filter(|listener| !listener.is_controller).collect();
        let configured = self.inter_broker_listener()?;
        let name = configured.as_ref().map_or("PLAINTEXT", |(_, name)| name);
        let protocol = listener::protocol_of(self.layers.properties, name)?.unwrap_or(Plaintext);

        // If a broker lacks the inter-broker listener, other brokers fall back to any of its PLAINTEXT listeners.
        let is_reachable = own.iter().any(|it| it.name == name || (it.protocol == Plaintext && protocol == Plaintext));
        let (listener, protocol) = match (&configured, &own[..]) {
            _ if is_reachable || own.is_empty() => (name.to_owned(), protocol),
            (None, [only]) => (only.name.clone(), only.protocol),
            _ => {
                let key = configured.as_ref().map_or(INTER_BROKER_LISTENER, |(key, _)| key);
                let names = own.iter().map(|it| it.name.as_str()).collect::<Vec<_>>().join(", ");
                let message =
                    format!("there is no broker listener {name}; set {INTER_BROKER_LISTENER} to one of {names}");
                return Err(ConfigError::new(key, message));
            }
        };

        let mechanism = self.mechanism(broker::SASL_MECHANISM_INTER_BROKER_PROTOCOL, &listener, protocol, listeners);
        // Tolerate a missing mechanism on a controller-only node. Kafka's controllers never connect to brokers, so
        // their configurations may lack the inter-broker settings.
        let mechanism = if own.is_empty() { mechanism.unwrap_or_default() } else { mechanism? };
        Ok(Outbound { listener, protocol, mechanism })
    }

    /// Returns the property that selects the inter-broker listener, and the listener's name.
    fn inter_broker_listener(&self) -> Result<Option<(&'static str, String)>, ConfigError> {
        let protocol = if self.is_set(broker::SECURITY_INTER_BROKER_PROTOCOL) {
            self.get(broker::SECURITY_INTER_BROKER_PROTOCOL)
        } else {
            None
        };
        match (self.get(broker::INTER_BROKER_LISTENER_NAME), protocol) {
            (Some(_), Some(_)) => {
                let message = format!("cannot be set together with {INTER_BROKER_LISTENER}; remove one of them");
                Err(ConfigError::new(INTER_BROKER_PROTOCOL, message))
            }
            (Some(name), None) => Ok(Some((INTER_BROKER_LISTENER, name.to_uppercase()))),
            (None, protocol) => Ok(protocol.map(|name| (INTER_BROKER_PROTOCOL, name))),
        }
    }

    pub(super) fn outbound_to_controllers(
        &self,
        listeners: &[Listener],
        quorum: &QuorumConfig,
    ) -> Result<Outbound, ConfigError> {
        let properties = self.layers.properties;
        let listener = listener::controller_names(properties).into_iter().next().unwrap_or_default();
        let is_used = quorum.endpoints().next().is_some();
        let protocol = match listener::protocol_of(properties, &listener)? {
            Some(protocol) => protocol,
            None if is_used && listeners.iter().any(|it| it.protocol != Plaintext) => {
                return Err(listener::unmapped(&listener));
            }
            None => Plaintext,
        };

        let mechanism = self.mechanism(broker::SASL_MECHANISM_CONTROLLER_PROTOCOL, &listener, protocol, listeners);
        let is_needed = is_used || listeners.iter().any(|it| it.is_controller);
        let mechanism = if is_needed { mechanism? } else { mechanism.unwrap_or_default() };
        Ok(Outbound { listener, protocol, mechanism })
    }

    /// Returns the mechanism that `key` selects for the listener `name`, or else the listener's only enabled mechanism.
    fn mechanism(
        &self,
        key: Key<Option<String>>,
        name: &str,
        protocol: SecurityProtocol,
        listeners: &[Listener],
    ) -> Result<Option<String>, ConfigError> {
        if !protocol.uses_sasl() {
            return Ok(None);
        }

        let enabled = enabled_mechanisms(self.layers.properties, name, protocol);

        // If this node does not have the listener, it cannot know which mechanisms are enabled, so allow all of them.
        let is_own = listeners.iter().any(|listener| listener.name == name);
        let choices =
            MECHANISMS.iter().filter(|mechanism| !is_own || enabled.iter().any(|enabled| enabled == *mechanism));
        let choices: Vec<&str> = choices.copied().collect();

        let only = if let [only] = &enabled[..] { Some(only.clone()) } else { None };
        let configured = if self.is_set(key) { self.get(key) } else { None };
        if let Some(mechanism) = configured.or(only)
            && choices.contains(&mechanism.as_str())
        {
            return Ok(Some(mechanism));
        }

        Err(ConfigError::new(
            key.name,
            format!("must be a mechanism of the listener {name}: one of {}", choices.join(", ")),
        ))
    }
}

/// Checks that a SASL listener enables at least one mechanism, and only mechanisms that Ottla implements.
pub(super) fn check_mechanisms(properties: &Properties, listener: &Listener) -> Result<(), ConfigError> {
    let Listener { name, protocol, .. } = listener;
    let enabled = enabled_mechanisms(properties, name, *protocol);
    let problem = match enabled.iter().find(|mechanism| !MECHANISMS.contains(&mechanism.as_str())) {
        _ if !protocol.uses_sasl() => return Ok(()),
        Some(mechanism) => format!("the listener {name} enables {mechanism}, which Ottla does not support"),
        None if enabled.is_empty() => format!("the listener {name} uses {protocol} but enables no mechanism"),
        None => return Ok(()),
    };

    let own = prefix::prefixed(name, ENABLED_MECHANISMS);
    let key = if properties.contains_key(&own) { &own } else { ENABLED_MECHANISMS };
    Err(ConfigError::new(key, format!("{problem}; choose from {}", MECHANISMS.join(", "))))
}

fn enabled_mechanisms(properties: &Properties, name: &str, protocol: SecurityProtocol) -> Vec<String> {
    let own = security_keys::for_listener(properties, &[name], protocol);
    listener::items(own.get(ENABLED_MECHANISMS).map_or("", String::as_str))
}
