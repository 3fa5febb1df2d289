//! The metadata that accompanies a schema.

use ottla_collections::{OrdMap, OrdSet};
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::Value;

/// The metadata property that holds the number of its own version. It makes a schema differ from all earlier versions.
pub(crate) const VERSION_PROPERTY: &str = "confluent:version";

/// Annotations that are part of a schema's identity.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Metadata {
    /// The tags of each field path.
    #[serde(deserialize_with = "without_nulls", skip_serializing_if = "OrdMap::is_empty")]
    pub(crate) tags: OrdMap<String, OrdSet<String>>,
    #[serde(deserialize_with = "properties", skip_serializing_if = "OrdMap::is_empty")]
    pub(crate) properties: OrdMap<String, String>,
    /// The names of the properties that clients should not display.
    #[serde(deserialize_with = "null_as_default", skip_serializing_if = "OrdSet::is_empty")]
    pub(crate) sensitive: OrdSet<String>,
}

impl Metadata {
    /// Merges layers of metadata. Later layers take precedence. Returns `None` if the result is empty.
    pub(crate) fn merge<'a>(layers: impl IntoIterator<Item = Option<&'a Self>>) -> Option<Self> {
        let mut merged = Self::default();
        for layer in layers.into_iter().flatten() {
            merged.tags.extend(layer.tags.clone());
            merged.properties.extend(layer.properties.clone());
            merged.sensitive.extend(layer.sensitive.clone());
        }
        (merged != Self::default()).then_some(merged)
    }

    /// Returns whether a request with this metadata matches the version `number`, which has the metadata `stored`.
    /// Either may omit [`VERSION_PROPERTY`].
    pub(crate) fn finds(&self, stored: &Self, number: i32) -> bool {
        let is_same_version = self.properties.get(VERSION_PROPERTY).is_none_or(|wanted| {
            stored.properties.get(VERSION_PROPERTY).map_or_else(|| wanted.parse() == Ok(number), |it| it == wanted)
        });
        let [own, other] = [self, stored].map(|it| it.properties.iter().filter(|(name, _)| *name != VERSION_PROPERTY));
        is_same_version && self.tags == stored.tags && self.sensitive == stored.sensitive && own.eq(other)
    }
}

/// Deserializes a field for which clients send `null` instead of omitting it.
pub(crate) fn null_as_default<'de, D, T>(deserializer: D) -> Result<T, D::Error>
where
    D: Deserializer<'de>,
    T: Deserialize<'de> + Default,
{
    Option::<T>::deserialize(deserializer).map(Option::unwrap_or_default)
}

/// Deserializes a map in which `null` stands for an absent entry.
fn without_nulls<'de, D, T>(deserializer: D) -> Result<OrdMap<String, T>, D::Error>
where
    D: Deserializer<'de>,
    T: Deserialize<'de>,
{
    let entries: OrdMap<String, Option<T>> = null_as_default(deserializer)?;
    Ok(entries.into_iter().filter_map(|(name, value)| Some((name, value?))).collect())
}

/// Deserializes properties. Like Confluent's registry, it accepts numbers and booleans as their text.
fn properties<'de, D: Deserializer<'de>>(deserializer: D) -> Result<OrdMap<String, String>, D::Error> {
    let values: OrdMap<String, Value> = without_nulls(deserializer)?;
    let text = |value: Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    Ok(values.into_iter().map(|(name, value)| (name, text(value))).collect())
}
