//! Interprets the names of security properties, including per-listener overrides:
//! `listener.name.<listener>.[<mechanism>.]<key>`.

use alloc::borrow::ToOwned as _;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use ottla_access::SecurityProtocol;
use ottla_collections::OrdSet;

use super::{ConfigError, Listener, Properties, broker, listener};

pub(super) const CLIENT_AUTH: &str = "ssl.client.auth";
pub(super) const MAX_CONNECTIONS: &str = "max.connections";
pub(super) const CREATION_RATE: &str = "max.connection.creation.rate";
/// The SASL mechanisms that Ottla implements.
pub(super) const MECHANISMS: [&str; 4] = ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER"];
const LISTENER_PREFIX: &str = "listener.name.";
const REAUTHENTICATION: &str = "connections.max.reauth.ms";
/// The `sasl.*` properties that apply to the node as a whole.
const NODE_WIDE: [&str; 3] =
    ["sasl.mechanism.controller.protocol", "sasl.mechanism.inter.broker.protocol", "sasl.server.max.receive.size"];

/// Returns whether `name` looks like a TLS or SASL property, with any prefix, whether or not such a property exists.
#[must_use]
pub fn is_security_property(name: &str) -> bool {
    let is_prefixed = name.starts_with(LISTENER_PREFIX);
    let key = split_listener(name).map_or(name, |(_, key)| key);
    let key = without_mechanism(key);
    // In a prefixed name, search every segment, so that the property is recognized even if its prefix is misspelled.
    let has_section = |section| key.split('.').take(if is_prefixed { usize::MAX } else { 1 }).any(|it| it == section);
    has_section("ssl")
        || has_section("sasl")
        || key.ends_with(REAUTHENTICATION)
        || key.ends_with("principal.builder.class")
}

/// Returns the name under which to look up the definition of the property `name`. If `name` allows listener and
/// mechanism prefixes, those prefixes are removed. Any other name is returned unchanged.
#[must_use]
pub fn unprefixed(name: &str) -> &str {
    let Some((_, rest)) = split_listener(name) else { return name };
    if [MAX_CONNECTIONS, CREATION_RATE].contains(&rest) {
        return rest;
    }
    let key = without_mechanism(rest);
    let allows_prefixes = !NODE_WIDE.contains(&key) && (key == rest || !key.starts_with("ssl."));
    if allows_prefixes && is_security_property(key) { key } else { name }
}

/// Returns the name of the property that overrides `key` for one listener.
#[must_use]
pub fn prefixed(listener: &str, key: &str) -> String {
    format!("{LISTENER_PREFIX}{}.{key}", listener.to_lowercase())
}

/// Checks that each listener prefix refers to a known listener. Otherwise a typo would leave the intended listener
/// without that setting. An empty value restricts nothing, and is often left over from an example.
pub(super) fn check_listener_names(properties: &Properties, listeners: &[Listener]) -> Result<(), ConfigError> {
    let mut set = properties.iter().filter(|(_, value)| !value.trim().is_empty());
    set.try_for_each(|(key, _)| check_listener_name(key, properties, listeners))
}

/// Like [`check_listener_names`], for the one property `key`.
pub(super) fn check_listener_name(
    key: &str,
    properties: &Properties,
    listeners: &[Listener],
) -> Result<(), ConfigError> {
    let is_security = is_security_property(key);
    let Some((name, _)) = split_listener(key) else { return Ok(()) };
    if !is_security && unprefixed(key) == key {
        return Ok(());
    }
    let own = listeners.iter().map(|listener| listener.name.clone());
    let mapped = listener::protocol_map(properties).into_iter().map(|(name, _)| name);
    let names = own.chain(mapped).chain(listener::controller_names(properties)).map(|name| name.to_lowercase());
    let mut known: OrdSet<String> = names.collect();
    if is_security {
        known.extend(["http", "registry"].map(str::to_owned));
    }
    if known.contains(name) {
        return Ok(());
    }
    Err(ConfigError::new(
        key,
        format!("there is no listener '{name}'; use one of {}", Vec::from_iter(known).join(", ")),
    ))
}

/// Returns the TLS and SASL properties of a listener. See [`super::NodeConfig::listener_properties`].
pub(super) fn for_listener(properties: &Properties, names: &[&str], protocol: SecurityProtocol) -> Properties {
    let applies = |key: &str| {
        let key = without_mechanism(key);
        (key.starts_with("ssl.") || key.starts_with("sasl.") || key == REAUTHENTICATION)
            && !broker::is_not_applicable(key)
    };
    let shared = properties.iter().filter(|(key, _)| applies(key));
    let mut found: Properties = shared.map(|(key, value)| (key.clone(), value.clone())).collect();
    if protocol == SecurityProtocol::SaslSsl {
        // A SASL_SSL listener requests client certificates only if `ssl.client.auth` is set with that listener's prefix
        // (KIP-684).
        found.remove(CLIENT_AUTH);
    }
    for name in names {
        let prefix = prefixed(name, "");
        let own = properties.iter().filter_map(|(key, value)| Some((key.strip_prefix(&prefix)?, value)));
        found.extend(own.filter(|(key, _)| applies(key)).map(|(key, value)| (key.to_owned(), value.clone())));
    }
    found
}

/// Splits `listener.name.<listener>.<key>`.
fn split_listener(name: &str) -> Option<(&str, &str)> {
    name.strip_prefix(LISTENER_PREFIX)?.split_once('.')
}

/// Removes a lowercase mechanism prefix, such as `plain.`.
pub(super) fn without_mechanism(key: &str) -> &str {
    let is_mechanism = |prefix: &str| prefix == "gssapi" || MECHANISMS.iter().any(|it| it.to_lowercase() == prefix);
    key.split_once('.').filter(|(prefix, _)| is_mechanism(prefix)).map_or(key, |(_, rest)| rest)
}
