//! The properties that govern connections: their limits, TLS and SASL.
//!
//! The driver applies these properties, so the engine passes their dynamic overrides on to it (KIP-226).

use alloc::borrow::ToOwned as _;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use ottla_collections::OrdMap;
use ottla_config::prefix::{self, CREATION_RATE, MAX_CONNECTIONS, is_security_property};

use super::broker;
use super::reader::Reader;
use super::{ConfigError, Key, Listener, listener};

const PER_IP: &str = broker::MAX_CONNECTIONS_PER_IP.name;
const PER_IP_OVERRIDES: &str = broker::MAX_CONNECTIONS_PER_IP_OVERRIDES.name;
/// The default of every limit.
const UNLIMITED: u32 = i32::MAX.unsigned_abs();

/// The limits on Kafka connections.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ConnectionLimits {
    /// The limits for all listeners together.
    pub node: Capacity,
    /// The additional limits of each listener, by its name in upper case (KIP-402, KIP-612).
    pub listeners: OrdMap<String, Capacity>,
    /// `max.connections.per.ip`.
    pub max_per_ip: u32,
    /// `max.connections.per.ip.overrides`: host names or addresses, and their limits.
    pub per_ip_overrides: Vec<(String, u32)>,
}

/// How many connections a node or a listener takes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Capacity {
    /// `max.connections`.
    pub max_connections: u32,
    /// `max.connection.creation.rate`, per second. `None` means no limit.
    pub max_creation_rate: Option<u32>,
}

/// Returns whether `name` is a TLS or SASL property or a connection limit, with any prefix.
#[must_use]
pub fn is_connection_property(name: &str) -> bool {
    is_security_property(name)
        || [MAX_CONNECTIONS, CREATION_RATE, PER_IP, PER_IP_OVERRIDES].contains(&prefix::unprefixed(name))
}

impl Reader<'_> {
    pub(super) fn connection_limits(&self, listeners: &[Listener]) -> Result<ConnectionLimits, ConfigError> {
        let capacity = |limit: &dyn Fn(Key<i32>) -> u32| Capacity {
            max_connections: limit(broker::MAX_CONNECTIONS),
            max_creation_rate: match limit(broker::MAX_CONNECTION_CREATION_RATE) {
                UNLIMITED => None,
                rate => Some(rate),
            },
        };

        let of_listener = |name: &str, key: &str| {
            let value = self.layers.properties.get(&prefix::prefixed(name, key));
            value.and_then(|value| value.trim().parse().ok()).unwrap_or(UNLIMITED)
        };
        let listeners = listeners
            .iter()
            .map(|listener| (listener.name.clone(), capacity(&|key| of_listener(&listener.name, key.name))));

        let overrides = listener::items(&self.get(broker::MAX_CONNECTIONS_PER_IP_OVERRIDES).unwrap_or_default());
        let per_ip_overrides = overrides.iter().map(|item| parse_override(item)).collect::<Result<Vec<_>, _>>()?;
        let max_per_ip = self.unsigned(broker::MAX_CONNECTIONS_PER_IP);
        if max_per_ip == 0 && per_ip_overrides.is_empty() {
            return Err(ConfigError::new(PER_IP, format!("0 would reject every client; also set {PER_IP_OVERRIDES}")));
        }

        let node = capacity(&|key| self.unsigned(key));
        Ok(ConnectionLimits { node, listeners: listeners.collect(), max_per_ip, per_ip_overrides })
    }
}

fn parse_override(item: &str) -> Result<(String, u32), ConfigError> {
    let parse = |(host, count): (&str, &str)| {
        let host = host.trim().trim_matches(['[', ']']);
        if host.is_empty() {
            return None;
        }
        Some((host.to_owned(), count.trim().parse().ok()?))
    };

    let invalid = || ConfigError::new(PER_IP_OVERRIDES, format!("'{item}' is invalid; expected host:count"));
    item.rsplit_once(':').and_then(parse).ok_or_else(invalid)
}
