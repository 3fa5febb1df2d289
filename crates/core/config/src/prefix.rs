//! The names of per-listener overrides: `listener.name.<listener>.[<mechanism>.]<key>`.

/// The limit on open connections.
pub const MAX_CONNECTIONS: &str = "max.connections";
/// The limit on new connections per second.
pub const CREATION_RATE: &str = "max.connection.creation.rate";
/// The SASL mechanisms that Ottla implements.
pub const MECHANISMS: [&str; 4] = ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER"];
const LISTENER_PREFIX: &str = "listener.name.";
/// The lifetime of a SASL session (KIP-368).
pub const REAUTHENTICATION: &str = "connections.max.reauth.ms";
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

/// Splits `listener.name.<listener>.<key>`.
#[must_use]
pub fn split_listener(name: &str) -> Option<(&str, &str)> {
    name.strip_prefix(LISTENER_PREFIX)?.split_once('.')
}

/// Removes a lowercase mechanism prefix, such as `plain.`.
#[must_use]
pub fn without_mechanism(key: &str) -> &str {
    let is_mechanism = |prefix: &str| prefix == "gssapi" || MECHANISMS.iter().any(|it| it.to_lowercase() == prefix);
    key.split_once('.').filter(|(prefix, _)| is_mechanism(prefix)).map_or(key, |(_, rest)| rest)
}
