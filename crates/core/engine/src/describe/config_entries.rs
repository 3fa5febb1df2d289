//! Builds the config entries returned by DescribeConfigs and CreateTopics.

use alloc::borrow::Cow;
use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use ottla_config::replication::MinInsyncReplicas;

use crate::config::{
    ConfigKey, ConfigMap, ConfigType, LayerValue, Layers, MIN_INSYNC_REPLICAS, Source, Unit, broker, format_value,
    topic,
};
use crate::interface::event::Logger;

/// One config of a resource, with its effective value.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct ConfigEntry {
    pub(crate) name: Cow<'static, str>,
    /// `None` if the value is null or sensitive.
    pub(crate) value: Option<String>,
    pub(crate) source: Source,
    pub(crate) is_sensitive: bool,
    /// The value in every layer that sets the config, highest precedence first.
    pub(crate) synonyms: Vec<LayerValue>,
    pub(crate) kind: ConfigType,
    pub(crate) doc: &'static str,
}

impl ConfigEntry {
    /// Sets the value that applies without an override.
    pub(super) fn replace_default(&mut self, value: String) {
        if self.source == Source::Default {
            self.value = Some(value.clone());
        }

        self.synonyms.retain(|layer| layer.source != Source::Default);
        self.synonyms.push(LayerValue {
            name: self.name.to_string(),
            value,
            source: Source::Default,
            unit: Unit::Same,
        });
    }

    /// If this is a topic's automatic `min.insync.replicas`, gives it the value for the topic's replication factor.
    pub(crate) fn resolve_min_isr(&mut self, layers: &Layers<'_>, overrides: &ConfigMap, replication_factor: usize) {
        if self.name == MIN_INSYNC_REPLICAS && layers.min_insync_replicas(overrides) == MinInsyncReplicas::Automatic {
            let value = MinInsyncReplicas::Automatic.for_replicas(replication_factor).to_string();
            self.synonyms.retain(|layer| layer.source == Source::Default);
            self.synonyms.iter_mut().for_each(|layer| layer.value.clone_from(&value));
            self.value = Some(value);
            self.source = Source::Default;
        }
    }
}

/// Builds the entry for one config key. `own` holds the overrides of the topic, group or client-metrics subscription,
/// with their source. It is `None` for a broker property.
pub(super) fn entry(key: &'static ConfigKey, layers: &Layers<'_>, own: Option<(&ConfigMap, Source)>) -> ConfigEntry {
    let effective = layers.effective(key, own);
    let source = effective.as_ref().map_or(Source::Default, |(_, source)| *source);

    let mut value = if key.is_sensitive() { None } else { effective.map(|(value, _)| format_value(key, &value)) };
    let mut synonyms = synonyms(key, layers, own);
    if key.is_url() {
        for url in value.iter_mut().chain(synonyms.iter_mut().map(|layer| &mut layer.value)) {
            *url = without_credentials(url);
        }
    }

    let name = key.name.into();
    let is_sensitive = key.is_sensitive();
    ConfigEntry { name, value, source, is_sensitive, synonyms, kind: key.kind, doc: key.doc }
}

/// Builds the entry for `name`, which overrides `key` for one listener.
pub(super) fn listener_entry(name: &str, key: &'static ConfigKey, layers: &Layers<'_>) -> ConfigEntry {
    let [broker, cluster, properties] = [layers.broker, layers.cluster, layers.properties]
        .map(|layer| layer.get(name).map(|value| (key.name.to_string(), value.clone())).into_iter().collect());
    let mut entry = entry(key, &Layers { broker: &broker, cluster: &cluster, properties: &properties }, None);
    entry.synonyms.iter_mut().filter(|it| it.source != Source::Default).for_each(|it| it.name = name.to_string());
    ConfigEntry { name: name.to_string().into(), ..entry }
}

pub(super) fn logger_entry(logger: Logger) -> ConfigEntry {
    ConfigEntry {
        name: logger.name.into(),
        value: Some(logger.level.name().into()),
        source: Source::DynamicBrokerLogger,
        is_sensitive: false,
        synonyms: Vec::new(),
        kind: ConfigType::String,
        doc: "The level of a logger: TRACE, DEBUG, INFO, WARN, ERROR or FATAL.",
    }
}

/// Hides the user information and the query of a URL.
fn without_credentials(url: &str) -> String {
    // A password may contain any character, so hide everything up to the last `@`.
    let is_scheme = |text: &str| text.chars().all(|it| it.is_ascii_alphabetic());
    let start = url.split_once("://").filter(|(scheme, _)| is_scheme(scheme)).map_or(0, |(scheme, _)| scheme.len() + 3);
    let (scheme, rest) = url.split_at(start);
    let (user, rest) = match rest.rsplit_once('@') {
        // The `@` may instead be a part of the query.
        Some((before, _)) if before.contains('?') => return format!("{scheme}[hidden]"),
        Some((_, rest)) => ("[hidden]@", rest),
        None => ("", rest),
    };

    let (location, query) = rest.split_once('?').map_or((rest, ""), |(location, _)| (location, "?[hidden]"));
    format!("{scheme}{user}{location}{query}")
}

/// Returns the config's value in every layer. For a topic or group config, the default is listed under the name of the
/// corresponding broker property. If that property has no default, no default is listed. A group config without a
/// corresponding broker property lists its default under its own name.
fn synonyms(key: &ConfigKey, layers: &Layers<'_>, own: Option<(&ConfigMap, Source)>) -> Vec<LayerValue> {
    let mut values = layers.values(key, own);
    let Some((_, source)) = own else {
        if !values.iter().any(|layer| layer.source == Source::Default) {
            values.extend(coarser_default(key));
        }
        return values;
    };

    let default = values.pop_if(|layer| layer.source == Source::Default);
    match key.synonyms.first() {
        Some(synonym) => {
            let property = broker::find(synonym.name).and_then(|property| layers.defaults().of(property));
            values.extend(property.map(|value| LayerValue {
                name: synonym.name.to_string(),
                value: value.to_string(),
                source: Source::Default,
                unit: synonym.unit,
            }));
        }
        None if source == Source::DynamicGroup => values.extend(default),
        None => {}
    }

    values
}

/// For a millisecond property without a default, returns the default of its minutes or hours variant.
fn coarser_default(key: &ConfigKey) -> Option<LayerValue> {
    let family = topic::all().map(|topic| topic.synonyms).find(|family| family.iter().any(|s| s.name == key.name))?;
    family.iter().skip_while(|synonym| synonym.name != key.name).find_map(|synonym| {
        Some(LayerValue {
            name: synonym.name.to_string(),
            value: broker::find(synonym.name)?.default?.to_string(),
            source: Source::Default,
            unit: synonym.unit,
        })
    })
}

/// Returns the entries for all configs of a topic with these overrides.
pub(crate) fn topic_entries<'a>(
    layers: &'a Layers<'a>,
    overrides: &'a ConfigMap,
) -> impl Iterator<Item = ConfigEntry> + 'a {
    topic::described(overrides).map(move |key| entry(key, layers, Some((overrides, Source::DynamicTopic))))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn urls_are_described_without_credentials() {
        for (url, expected) in [
            ("https://a.example/keys", "https://a.example/keys"),
            ("https://id:p/@ss@a.example/keys?key=secret", "https://[hidden]@a.example/keys?[hidden]"),
            ("https://a.example/keys?user=a@b&key=secret", "https://[hidden]"),
            ("id:se://cret@a.example", "[hidden]@a.example"),
        ] {
            assert_eq!(without_credentials(url), expected);
        }
    }
}
