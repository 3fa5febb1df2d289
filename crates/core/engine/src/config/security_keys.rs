//! Interprets the names of security properties, including per-listener overrides:
//! `listener.name.<listener>.[<mechanism>.]<key>`.

use alloc::borrow::ToOwned as _;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use ottla_access::SecurityProtocol;

use super::{ConfigError, Listener, Properties, broker, listener};

pub(super) const CLIENT_AUTH: &str = "ssl.client.auth";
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

/// Returns the name under which to look up the definition of the property `name`. If `name` is a security property that
/// allows listener and mechanism prefixes, those prefixes are removed. Any other name is returned unchanged.
pub(super) fn unprefixed(name: &str) -> &str {
    let Some((_, rest)) = split_listener(name).filter(|_| is_security_property(name)) else { return name };
    let key = without_mechanism(rest);
    let allows_prefixes = !NODE_WIDE.contains(&key) && (key == rest || !key.starts_with("ssl."));
    if allows_prefixes && is_security_property(key) { key } else { name }
}

/// Checks that the listener prefix of each security property refers to a known listener. Otherwise a typo would leave
/// the intended listener without that setting.
pub(super) fn check_listener_names(properties: &Properties, listeners: &[Listener]) -> Result<(), ConfigError> {
    let own = listeners.iter().map(|listener| listener.name.clone());
    let mapped = listener::protocol_map(properties).into_iter().map(|(name, _)| name);
    let names = own.chain(mapped).chain(listener::controller_names(properties)).map(|name| name.to_lowercase());
    let mut known: Vec<String> = names.chain(["http".to_owned(), "registry".to_owned()]).collect();
    known.sort_unstable();
    known.dedup();
    for key in properties.keys().filter(|key| is_security_property(key)) {
        if let Some((name, _)) = split_listener(key).filter(|(name, _)| !known.iter().any(|it| it == name)) {
            let message = format!("there is no listener '{name}'; use one of {}", known.join(", "));
            return Err(ConfigError::new(key, message));
        }
    }
    Ok(())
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
        let prefix = format!("{LISTENER_PREFIX}{}.", name.to_lowercase());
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
