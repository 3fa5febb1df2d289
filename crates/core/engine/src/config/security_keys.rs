//! Assigns the security properties to the listeners.

use alloc::borrow::ToOwned as _;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use ottla_access::SecurityProtocol;
use ottla_collections::OrdSet;
use ottla_config::prefix::{
    REAUTHENTICATION, is_security_property, prefixed, split_listener, unprefixed, without_mechanism,
};

use super::{ConfigError, Listener, Properties, broker, listener};

pub(super) const CLIENT_AUTH: &str = broker::SSL_CLIENT_AUTH.name;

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
