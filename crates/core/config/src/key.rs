//! The definition of a config key.

use super::cost::Cost;
use super::owner::Owner;

/// The type of a value, with its code in DescribeConfigs (KIP-569).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[repr(i8)]
pub enum ConfigType {
    /// `true` or `false`.
    Boolean = 1,
    /// A string.
    String = 2,
    /// A 32-bit integer.
    Int = 3,
    /// A 16-bit integer.
    Short = 4,
    /// A 64-bit integer.
    Long = 5,
    /// A floating-point number.
    Double = 6,
    /// A comma-separated list of strings.
    List = 7,
    /// The name of a Java class.
    Class = 8,
    /// A sensitive string that is never displayed.
    Password = 9,
}

/// A constraint on a value, in addition to its type.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Validator {
    /// No constraint.
    Any,
    /// An inclusive minimum.
    AtLeast(i64),
    /// An inclusive integer range.
    Between(i64, i64),
    /// `BetweenOr(min, max, other)` accepts an integer in `min..=max`, or the special value `other`, such as -1.
    BetweenOr(i64, i64, i64),
    /// An inclusive floating-point range.
    Fraction(f64, f64),
    /// One of these strings.
    OneOf(&'static [&'static str]),
    /// One of these lowercase strings, compared case-insensitively.
    OneOfIgnoringCase(&'static [&'static str]),
    /// A list of these strings. Duplicates are dropped.
    ListOf(&'static [&'static str]),
    /// Any non-empty string.
    NonEmpty,
    /// A list of node ids or partition indexes.
    Ids,
    /// `*`, or `partition:broker` pairs.
    ThrottledReplicas,
    /// `earliest`, `latest`, or `by_duration:` followed by an ISO 8601 duration (KIP-1106).
    OffsetReset,
    /// A name that is not reserved for internal topics.
    NotInternal,
    /// `name=pattern` pairs that select the clients of a metrics subscription (KIP-714).
    ClientMatch,
}

/// The dynamic update mode of a broker property (KIP-226). Topic, group and client metrics configs are always dynamic.
///
/// A config cannot be dynamic without saying whose it is, and what a change can cost (ADR 0036).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum UpdateMode {
    /// A change requires a restart.
    ReadOnly,
    /// Can be updated at runtime for a single broker.
    PerBroker(Owner, Cost),
    /// Can be updated at runtime for a single broker or as a cluster-wide default.
    ClusterWide(Owner, Cost),
}

impl UpdateMode {
    /// Returns whose the config is. One that needs a restart counts as a setting, for the broker to reject.
    #[must_use]
    pub const fn owner(self) -> Owner {
        match self {
            Self::ReadOnly => Owner::Portable,
            Self::PerBroker(owner, _) | Self::ClusterWide(owner, _) => owner,
        }
    }

    /// Returns what a change at runtime can cost.
    #[must_use]
    pub const fn cost(self) -> Cost {
        match self {
            Self::ReadOnly => Cost::Nothing,
            Self::PerBroker(_, cost) | Self::ClusterWide(_, cost) => cost,
        }
    }
}

/// Ottla's level of support for a config.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Status {
    /// The config takes effect.
    Supported,
    /// Any valid value is accepted and ignored, usually because the config tunes a Kafka component that Ottla does not
    /// have.
    NoEffect,
    /// Not implemented yet. A request that sets a non-default value is rejected. If `server.properties` sets one, the
    /// node logs a warning.
    Unsupported,
    /// Like `Unsupported`, but ignoring the config would be unsafe, so a non-default value in `server.properties`
    /// prevents startup.
    UnsupportedFatal,
}

/// The unit conversion from a synonym's value to the config's value. As in Kafka, every conversion except `Same`
/// turns a negative value into -1, which means unlimited.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Unit {
    /// No conversion.
    Same,
    /// Milliseconds to milliseconds, which changes only negative values.
    Milliseconds,
    /// Minutes to milliseconds.
    Minutes,
    /// Hours to milliseconds.
    Hours,
}

impl Unit {
    /// Returns the multiplier that converts the synonym's value.
    #[must_use]
    pub const fn factor(self) -> i64 {
        match self {
            Self::Same | Self::Milliseconds => 1,
            Self::Minutes => 60_000,
            Self::Hours => 3_600_000,
        }
    }
}

/// A broker property that supplies the default of a topic or group config.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Synonym {
    /// The name of the broker property.
    pub name: &'static str,
    /// The conversion to the unit of the topic or group config.
    pub unit: Unit,
}

/// The definition of one config.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct ConfigKey {
    /// The config's name.
    pub name: &'static str,
    /// The type of its value.
    pub kind: ConfigType,
    /// The default value as text, or `None` if the default is null.
    pub default: Option<&'static str>,
    /// The constraint on its value.
    pub validator: Validator,
    /// The dynamic update mode.
    pub update: UpdateMode,
    /// Ottla's level of support.
    pub status: Status,
    /// A self-contained description for operators, returned by DescribeConfigs and used in the configuration reference.
    pub doc: &'static str,
    /// The broker properties that supply its default, highest precedence first.
    pub synonyms: &'static [Synonym],
}

impl ConfigKey {
    /// Returns the value for [`ConfigKey::doc`]. The explorer never shows it, so its WebAssembly build has none.
    pub(super) const fn doc(text: &'static str) -> &'static str {
        if cfg!(target_family = "wasm") { "" } else { text }
    }

    /// Returns whether the value must never be displayed.
    #[must_use]
    pub const fn is_sensitive(&self) -> bool {
        matches!(self.kind, ConfigType::Password)
    }

    /// Returns whether the value is a URL, in which credentials may be embedded.
    #[must_use]
    pub fn is_url(&self) -> bool {
        self.name.rsplit('.').next() == Some("url")
    }
}
