//! Which value of a config is in effect, before and after one of its sources changes (KIP-226).

use ottla_client::admin::{ConfigEntry, ConfigResource, ConfigSource};
use ottla_config::prefix::{is_security_property, unprefixed};
use ottla_config::{ConfigKey, Scope, Synonym, Unit, topic};

/// The sources of a value, highest precedence first.
const PRECEDENCE: [ConfigSource; 7] = [
    ConfigSource::Topic,
    ConfigSource::Group,
    ConfigSource::Logger,
    ConfigSource::Broker,
    ConfigSource::Cluster,
    ConfigSource::Static,
    ConfigSource::Default,
];

/// Returns where the configs of a resource are defined.
#[must_use]
pub const fn scope(resource: &ConfigResource) -> Scope {
    match resource {
        ConfigResource::Topic(_) => Scope::Topic,
        ConfigResource::Broker(_) | ConfigResource::Cluster => Scope::Broker,
        ConfigResource::BrokerLogger(_) => Scope::Logger,
        ConfigResource::Group(_) => Scope::Group,
    }
}

/// Returns the value that applies to `resource` without an override of its own. `entries` are its configs.
#[must_use]
pub fn inherited_value(resource: &ConfigResource, name: &str, entries: &[ConfigEntry]) -> Option<String> {
    Layers::new(scope(resource), name, entries).with(resource.source(), None).effective()
}

/// Returns the configs to describe in order to know the value of `name`: itself, and its variants in other units.
#[must_use]
pub fn related_names(scope: Scope, name: &str) -> Vec<String> {
    let mut names = vec![name.to_owned()];
    if scope == Scope::Broker {
        let others = definition(scope, name).into_iter().flat_map(|key| key.synonyms).skip(1);
        names.extend(others.map(|synonym| synonym.name.to_owned()));
    }
    names
}

/// The values of one config in each source, in the config's own unit. Within a source, the first value applies.
#[derive(Debug, Clone)]
pub(super) struct Layers(Vec<(ConfigSource, String)>);

impl Layers {
    /// Reads a config from the description of one topic, group or broker.
    pub(super) fn new(scope: Scope, name: &str, entries: &[ConfigEntry]) -> Self {
        let key = definition(scope, name);
        let synonyms = key.map_or(&[][..], |key| key.synonyms);

        let mut values = Vec::new();
        for name in related_names(scope, name) {
            let Some(entry) = entries.iter().find(|entry| entry.name == name) else { continue };
            let listed = entry.synonyms.iter().map(|synonym| (synonym.source, &synonym.name, &synonym.value));
            for (source, name, value) in [(entry.source, &entry.name, &entry.value)].into_iter().chain(listed) {
                if let Some(value) = value {
                    values.push((source, convert(value, name, synonyms)));
                }
            }
        }

        // Brokers do not list every default, such as that of `retention.ms`.
        if let Some(default) = key.and_then(|key| key.default) {
            values.push((ConfigSource::Default, default.to_owned()));
        }

        // A listener falls back to the node's TLS and SASL properties, which its entry does not list.
        if is_security_property(name) && unprefixed(name) != name {
            values.retain(|(source, _)| *source != ConfigSource::Default);
        }
        Self(values)
    }

    /// Replaces the value in `source`, or removes it.
    pub(super) fn with(mut self, source: ConfigSource, value: Option<&str>) -> Self {
        self.0.retain(|(other, _)| *other != source);
        if let Some(value) = value {
            self.0.push((source, value.to_owned()));
        }
        self
    }

    /// Returns `None` if the value is null or hidden.
    pub(super) fn effective(&self) -> Option<String> {
        for source in PRECEDENCE {
            if let Some((_, value)) = self.0.iter().find(|(other, _)| *other == source) {
                return Some(value.clone());
            }
        }
        None
    }
}

/// For the broker default of a topic config, returns the topic config, which lists the other units and has a default.
fn definition(scope: Scope, name: &str) -> Option<&'static ConfigKey> {
    if scope == Scope::Broker
        && let Some(key) = topic::inheriting(name)
    {
        return Some(key);
    }
    scope.find(name)
}

/// Converts the value of `name`, such as `log.retention.hours`, to the unit of the config that has these synonyms.
fn convert(value: &str, name: &str, synonyms: &[Synonym]) -> String {
    let unit = synonyms.iter().find(|synonym| synonym.name == name).map_or(Unit::Same, |synonym| synonym.unit);
    match value.trim().parse::<i64>() {
        Ok(count) if unit != Unit::Same => count.saturating_mul(unit.factor()).max(-1).to_string(),
        Ok(_) | Err(_) => value.to_owned(),
    }
}
