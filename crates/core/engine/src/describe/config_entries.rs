//! Builds the config entries returned by DescribeConfigs and CreateTopics.

use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use crate::config::{ConfigKey, ConfigMap, ConfigType, LayerValue, Layers, Source, broker, format_value, topic};

/// One config of a resource, with its effective value.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct ConfigEntry {
    pub(crate) name: &'static str,
    /// `None` if the value is null or sensitive.
    pub(crate) value: Option<String>,
    pub(crate) source: Source,
    pub(crate) is_sensitive: bool,
    /// The value in every layer that sets the config, highest precedence first.
    pub(crate) synonyms: Vec<LayerValue>,
    pub(crate) kind: ConfigType,
    pub(crate) doc: &'static str,
}

/// Builds the entry for one config key. `own` holds the overrides of the topic, group or client-metrics subscription,
/// with their source. It is `None` for a broker property.
pub(super) fn entry(key: &'static ConfigKey, layers: &Layers<'_>, own: Option<(&ConfigMap, Source)>) -> ConfigEntry {
    let effective = layers.effective(key, own);
    let source = effective.as_ref().map_or(Source::Default, |(_, source)| *source);
    let value = effective.map(|(value, _)| format_value(key, &value)).filter(|_| !key.is_sensitive());
    ConfigEntry {
        name: key.name,
        value,
        source,
        is_sensitive: key.is_sensitive(),
        synonyms: synonyms(key, layers, own),
        kind: key.kind,
        doc: key.doc,
    }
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
            let property = broker::find(synonym.name).and_then(|property| property.default);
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
    let family =
        topic::KEYS.iter().map(|topic| topic.synonyms).find(|family| family.iter().any(|s| s.name == key.name))?;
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
