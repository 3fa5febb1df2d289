//! Parsing of client settings by their Kafka names, and the settings common to all clients.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use core::fmt;

use ottla_protocol::messages::ApiKey;
use thiserror::Error;

/// Maximum length of ids and names. A broker appends a suffix to some of them, for example to derive a member id from
/// the client id, so the limit is far below the protocol's string limit.
const NAME_BYTES_MAX: usize = 1024;

/// An invalid client configuration.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum ConfigError {
    /// The client has no such setting.
    #[error("Unknown client setting \"{key:.80}\".")]
    UnknownKey {
        /// The unknown name.
        key: String,
    },
    /// The value is not valid for the setting.
    #[error("{key} must be {expected}, not \"{value:.80}\".")]
    InvalidValue {
        /// The name of the setting.
        key: &'static str,
        /// The rejected value.
        value: String,
        /// A description of the valid values.
        expected: String,
    },
    /// A required setting is missing, or two settings conflict. The text states the violated rule.
    #[error("{0}")]
    Inconsistent(&'static str),
    /// A security setting is unknown, unsupported or invalid. Only drivers read these settings.
    #[error("{key:.80}: {message}")]
    Security {
        /// The name of the setting.
        key: String,
        /// What is wrong. It never contains a secret.
        message: String,
    },
}

/// A type that a setting can have.
pub(crate) trait Value: Sized {
    /// Parses `text`. `least` is the minimum for numeric types. The error describes the valid values.
    fn parse(text: &str, least: u32) -> Result<Self, String>;
    fn show(&self) -> String;
}

/// Declares a configuration struct from a table of each setting's name, field, type, default and optional minimum.
macro_rules! settings {
    (
        $(#[$doc:meta])* $name:ident {
            $(#[$other_doc:meta])* $other:ident: $other_type:ty;
            $($(#[$field_doc:meta])* $key:literal $field:ident: $type:ty = $default:expr $(, at least $least:literal)?;)*
        }
    ) => {
        $(#[$doc])*
        #[derive(Debug, Clone, PartialEq, Eq)]
        pub struct $name {
            $(#[$other_doc])* pub $other: $other_type,
            $(#[doc = concat!("`", $key, "`.")] $(#[$field_doc])* pub $field: $type,)*
        }

        impl Default for $name {
            fn default() -> Self {
                Self { $other: Default::default(), $($field: $default,)* }
            }
        }

        impl $name {
            /// Returns `None` if the key is not in this table.
            fn set_own(&mut self, key: &str, value: &str) -> Option<Result<(), ConfigError>> {
                let invalid = |key, expected| ConfigError::InvalidValue { key, value: value.into(), expected };
                match key {
                    $($key => {
                        let parsed = $crate::config::Value::parse(value.trim(), 0 $(+ $least)?);
                        Some(parsed.map(|parsed| self.$field = parsed).map_err(|expected| invalid($key, expected)))
                    })*
                    _ => None,
                }
            }

            fn own_entries(&self) -> BTreeMap<&'static str, String> {
                [$(($key, $crate::config::Value::show(&self.$field)),)*].into()
            }

            /// Revalidates every field. The fields are public, so callers can bypass `set`.
            fn check_ranges(&self) -> Result<(), ConfigError> {
                let mut copy = Self::default();
                self.own_entries().iter().filter_map(|(key, value)| copy.set_own(key, value)).collect()
            }
        }
    };
}

/// Implements `Value` for an enum, given the string for each variant.
macro_rules! choices {
    ($type:ty { $($text:literal $(| $alias:literal)? => $variant:ident),* $(,)? }) => {
        impl $crate::config::Value for $type {
            fn parse(text: &str, _: u32) -> Result<Self, String> {
                match text.to_ascii_lowercase().as_str() {
                    $($text $(| $alias)? => Ok(Self::$variant),)*
                    _ => Err(alloc::format!("one of {}", [$($text),*].join(", "))),
                }
            }

            fn show(&self) -> String {
                match self { $(Self::$variant => $text.into(),)* }
            }
        }
    };
}

pub(crate) use {choices, settings};

settings! {
    /// Settings common to all clients, with Kafka's defaults except for `client.id`.
    ClientConfig {
        /// Caps the version used for each API, to emulate an older client.
        max_versions: BTreeMap<ApiKey, i16>;
        /// Addresses used to discover the cluster, at startup and whenever no known broker responds (KIP-899).
        "bootstrap.servers" bootstrap_servers: Vec<Address> = Vec::new();
        /// The client id sent in every request header.
        "client.id" client_id: String = "ottla".into();
        /// Maximum time to wait for a response. On timeout the client closes the connection.
        "request.timeout.ms" request_timeout_ms: u32 = 30_000, at least 1;
        /// Maximum age of cached metadata before it is refreshed, even if no request has failed.
        "metadata.max.age.ms" metadata_max_age_ms: u32 = 300_000;
        /// Backoff before the first retry. It doubles with each subsequent retry (KIP-580).
        "retry.backoff.ms" retry_backoff_ms: u32 = 100;
        /// Upper limit of the retry backoff, before ±20% jitter is applied.
        "retry.backoff.max.ms" retry_backoff_max_ms: u32 = 1_000;
        /// Backoff before reconnecting to a broker. It doubles with each failure (KIP-144).
        "reconnect.backoff.ms" reconnect_backoff_ms: u32 = 50;
        /// Upper limit of the reconnect backoff, before ±20% jitter is applied.
        "reconnect.backoff.max.ms" reconnect_backoff_max_ms: u32 = 1_000;
        /// Timeout for establishing a connection, capped at `request.timeout.ms` (KIP-601).
        "socket.connection.setup.timeout.ms" connection_setup_timeout_ms: u32 = 10_000, at least 1;
        /// Whether a metadata request may auto-create a missing topic.
        "allow.auto.create.topics" allow_auto_create_topics: bool = true;
    }
}

impl ClientConfig {
    /// Sets a value by its Kafka config name.
    ///
    /// # Errors
    /// Fails if the key is unknown or the value is invalid. The configuration is then unchanged.
    pub fn set(&mut self, key: &str, value: &str) -> Result<(), ConfigError> {
        self.set_own(key, value).unwrap_or_else(|| Err(ConfigError::UnknownKey { key: key.into() }))
    }

    /// Returns every setting with its value. An unset value is the empty string.
    #[must_use]
    pub fn entries(&self) -> BTreeMap<&'static str, String> {
        self.own_entries()
    }

    pub(crate) fn validate(&self) -> Result<(), ConfigError> {
        self.check_ranges()?;
        require(!self.bootstrap_servers.is_empty(), "bootstrap.servers must list at least one broker.")
    }
}

pub(crate) const fn require(condition: bool, rule: &'static str) -> Result<(), ConfigError> {
    if condition { Ok(()) } else { Err(ConfigError::Inconsistent(rule)) }
}

/// The network address of a broker.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Address {
    /// A host name or an IP address, without brackets.
    pub host: String,
    /// The TCP port.
    pub port: u16,
}

impl Address {
    pub(crate) fn from_wire(host: String, port: i32) -> Option<Self> {
        Some(Self { host, port: u16::try_from(port).ok()? })
    }

    fn parse(text: &str) -> Option<Self> {
        let (host, port) = text.trim().rsplit_once(':')?;
        let host = host.trim_matches(['[', ']']);
        if host.is_empty() {
            return None;
        }
        Self::from_wire(host.into(), port.parse().ok()?)
    }
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { host, port } = self;
        if host.contains(':') { write!(f, "[{host}]:{port}") } else { write!(f, "{host}:{port}") }
    }
}

impl Value for Vec<Address> {
    fn parse(text: &str, _: u32) -> Result<Self, String> {
        let addresses: Option<Self> = text.split_terminator(',').map(Address::parse).collect();
        addresses.ok_or_else(|| "a comma-separated list of host:port".into())
    }

    fn show(&self) -> String {
        self.iter().map(Address::to_string).collect::<Vec<_>>().join(",")
    }
}

/// Values are limited to the protocol's `int32` range.
impl Value for u32 {
    fn parse(text: &str, least: u32) -> Result<Self, String> {
        let number = text.parse().ok().filter(|number| (least..=i32::MAX.unsigned_abs()).contains(number));
        number.ok_or_else(|| format!("an integer from {least} to {}", i32::MAX))
    }

    fn show(&self) -> String {
        self.to_string()
    }
}

impl Value for bool {
    fn parse(text: &str, _: u32) -> Result<Self, String> {
        text.to_ascii_lowercase().parse().map_err(|_| "true or false".into())
    }

    fn show(&self) -> String {
        self.to_string()
    }
}

impl Value for String {
    fn parse(text: &str, _: u32) -> Result<Self, String> {
        if text.len() <= NAME_BYTES_MAX { Ok(text.into()) } else { Err(format!("at most {NAME_BYTES_MAX} bytes long")) }
    }

    fn show(&self) -> String {
        self.clone()
    }
}

impl<T: Value> Value for Option<T> {
    fn parse(text: &str, least: u32) -> Result<Self, String> {
        if text.is_empty() { Ok(None) } else { T::parse(text, least).map(Some) }
    }

    fn show(&self) -> String {
        self.as_ref().map(T::show).unwrap_or_default()
    }
}
