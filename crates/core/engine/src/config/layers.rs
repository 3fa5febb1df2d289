//! Resolves effective config values from the configuration layers (KIP-226).
//!
//! In order of precedence: topic override, dynamic per-broker config, dynamic cluster default, `server.properties`,
//! built-in default.

use alloc::borrow::ToOwned as _;
use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use super::value::{ConfigValue, Validate as _};
use super::{ConfigKey, ConfigType, Defaults, Unit, broker};

/// Unparsed config values by name.
pub type ConfigMap = BTreeMap<String, String>;

/// A node's unparsed static properties, merged from `server.properties`, flags and the environment.
pub type Properties = ConfigMap;

/// Where a value comes from, with its code in DescribeConfigs (KIP-226).
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
#[repr(i8)]
pub enum Source {
    /// A topic override.
    DynamicTopic = 1,
    /// A dynamic per-broker config.
    DynamicBroker = 2,
    /// A dynamic cluster-wide default.
    DynamicDefaultBroker = 3,
    /// `server.properties`.
    StaticBroker = 4,
    /// The built-in default.
    Default = 5,
    /// The level of a logger.
    DynamicBrokerLogger = 6,
    /// An override of a client metrics subscription.
    DynamicClientMetrics = 7,
    /// A group override.
    DynamicGroup = 8,
}

/// The value of a config in one layer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LayerValue {
    /// The name used in that layer: the config's own name or a synonym.
    pub name: String,
    /// The unparsed value, in the unit of `name`.
    pub value: String,
    /// The layer.
    pub source: Source,
    /// The conversion from the unit of `name` to the config's unit.
    pub unit: Unit,
}

/// The broker-level layers, which apply when a resource has no override.
#[derive(Debug, Clone, Copy)]
pub struct Layers<'a> {
    /// Dynamic configs of this broker.
    pub broker: &'a ConfigMap,
    /// Dynamic cluster-wide defaults.
    pub cluster: &'a ConfigMap,
    /// `server.properties`.
    pub properties: &'a ConfigMap,
}

impl Layers<'_> {
    /// Returns whose defaults apply.
    #[must_use]
    pub fn defaults(&self) -> Defaults {
        defaults_in(self.properties)
    }

    /// Returns the config's value in every layer that sets it, highest precedence first. The default, if any, comes
    /// last.
    ///
    /// `own` holds the overrides of the topic, group or subscription, and their source.
    #[must_use]
    pub fn values(&self, key: &ConfigKey, own: Option<(&ConfigMap, Source)>) -> Vec<LayerValue> {
        let mut found = Vec::new();
        if let Some((overrides, source)) = own {
            push(&mut found, overrides, key.name, Unit::Same, source);
        }

        let below = [
            (self.broker, Source::DynamicBroker),
            (self.cluster, Source::DynamicDefaultBroker),
            (self.properties, Source::StaticBroker),
        ];

        for (layer, source) in below {
            if own.is_none() {
                push(&mut found, layer, key.name, Unit::Same, source);
            }

            for synonym in key.synonyms {
                push(&mut found, layer, synonym.name, synonym.unit, source);
            }
        }

        if let Some(default) = self.defaults().of(key) {
            found.push(LayerValue {
                name: key.name.to_owned(),
                value: default.to_owned(),
                source: Source::Default,
                unit: Unit::Same,
            });
        }

        found
    }

    /// Returns the effective value, converted to the config's unit, and its source. Invalid values are skipped. The
    /// metadata log can contain such values if another Kafka implementation wrote it.
    #[must_use]
    pub fn effective(&self, key: &ConfigKey, own: Option<(&ConfigMap, Source)>) -> Option<(ConfigValue, Source)> {
        self.values(key, own).into_iter().find_map(|layer| Some((convert(key, &layer)?, layer.source)))
    }
}

/// Reads `ottla.defaults`.
pub(super) fn defaults_in(properties: &Properties) -> Defaults {
    match properties.get(broker::OTTLA_DEFAULTS.name) {
        Some(text) if text.trim().eq_ignore_ascii_case("kafka") => Defaults::Kafka,
        Some(_) | None => Defaults::Ottla,
    }
}

/// Parses a layer's value and converts it to the config's unit. Returns `None` if it is invalid.
pub(super) fn convert(key: &ConfigKey, layer: &LayerValue) -> Option<ConfigValue> {
    if layer.unit == Unit::Same {
        return key.check(&layer.value).ok();
    }

    let count = layer.value.trim().parse::<i64>().ok()?;
    let converted = if count < 0 { -1 } else { count.saturating_mul(layer.unit.factor()) };
    key.check(&format!("{converted}")).ok()
}

fn push(found: &mut Vec<LayerValue>, layer: &ConfigMap, name: &str, unit: Unit, source: Source) {
    if let Some(value) = layer.get(name) {
        found.push(LayerValue { name: name.to_owned(), value: value.clone(), source, unit });
    }
}

/// Formats a value for a DescribeConfigs response.
#[must_use]
pub fn format_value(key: &ConfigKey, value: &ConfigValue) -> String {
    match value {
        ConfigValue::Boolean(value) => value.to_string(),
        ConfigValue::Integer(value) => value.to_string(),
        ConfigValue::Double(value) if key.kind == ConfigType::Double && value.abs() < 1e15 => format!("{value:?}"),
        ConfigValue::Double(value) => format!("{value:E}"),
        ConfigValue::List(items) => items.join(","),
        ConfigValue::Text(text) => text.clone(),
    }
}
