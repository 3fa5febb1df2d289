//! The metadata and rules that accompany a schema. The registry stores rules, and clients execute them.

use std::collections::{BTreeMap, BTreeSet};

use ottla_schema::limits::excerpt;
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::Value;

use crate::error::{ApiResult, Code};

/// The metadata property that holds the version number requested at registration.
pub(crate) const VERSION_PROPERTY: &str = "confluent:version";

/// Annotations that are part of a schema's identity.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Metadata {
    /// The tags of each field path.
    #[serde(deserialize_with = "without_nulls", skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) tags: BTreeMap<String, BTreeSet<String>>,
    #[serde(deserialize_with = "properties", skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) properties: BTreeMap<String, String>,
    /// The names of the properties that clients should not display.
    #[serde(deserialize_with = "null_as_default", skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) sensitive: BTreeSet<String>,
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

    /// Returns whether a request with this metadata matches `stored`. The request may omit [`VERSION_PROPERTY`].
    pub(crate) fn finds(&self, stored: &Self) -> bool {
        let has_version = self.properties.contains_key(VERSION_PROPERTY);
        let properties = stored.properties.iter().filter(|(name, _)| has_version || *name != VERSION_PROPERTY);
        self.tags == stored.tags && self.sensitive == stored.sensitive && self.properties.iter().eq(properties)
    }
}

/// Lists of rules by their kind, such as `domainRules`. The rules are opaque, except for their names and
/// their default values.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub(crate) struct RuleSet(BTreeMap<String, Value>);

impl RuleSet {
    /// Checks that each field whose name ends in `Rules` is null or an array of objects. Other fields are settings of
    /// the whole rule set, and are not checked.
    pub(crate) fn validate(&self) -> ApiResult<()> {
        let is_list = |value: &Value| value.as_array().is_some_and(|rules| rules.iter().all(Value::is_object));
        let invalid =
            self.0.iter().find(|&(kind, value)| kind.ends_with("Rules") && !value.is_null() && !is_list(value));
        let Some((kind, _)) = invalid else { return Ok(()) };
        Err(Code::InvalidRuleSet.with(format!("Invalid rule set: '{}' must be an array of objects.", excerpt(kind))))
    }

    /// Merges layers. A rule replaces the one of the same name in an earlier layer. Returns `None` if nothing remains.
    pub(crate) fn merge<'a>(layers: impl IntoIterator<Item = Option<&'a Self>>) -> Option<Self> {
        let mut merged = BTreeMap::<String, Value>::new();
        for (kind, value) in layers.into_iter().flatten().flat_map(|layer| &layer.0) {
            if value.is_null() || value.as_array().is_some_and(Vec::is_empty) {
                continue;
            }
            if let (Some(Value::Array(rules)), Some(overrides)) = (merged.get_mut(kind), value.as_array()) {
                let names: BTreeSet<_> = overrides.iter().filter_map(rule_name).collect();
                rules.retain(|rule| rule_name(rule).is_none_or(|name| !names.contains(name)));
                rules.extend_from_slice(overrides);
            } else {
                merged.insert(kind.clone(), value.clone());
            }
        }
        merged.values_mut().filter_map(Value::as_array_mut).flatten().for_each(remove_defaults);
        (!merged.is_empty()).then_some(Self(merged))
    }
}

/// Removes the fields that some clients print and others omit, so that they do not affect a schema's identity.
fn remove_defaults(rule: &mut Value) {
    if let Some(fields) = rule.as_object_mut() {
        fields.retain(|name, value| !(value.is_null() || (name == "disabled" && value.as_bool() == Some(false))));
    }
}

fn rule_name(rule: &Value) -> Option<&str> {
    rule.get("name")?.as_str()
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
fn without_nulls<'de, D, T>(deserializer: D) -> Result<BTreeMap<String, T>, D::Error>
where
    D: Deserializer<'de>,
    T: Deserialize<'de>,
{
    let entries: BTreeMap<String, Option<T>> = null_as_default(deserializer)?;
    Ok(entries.into_iter().filter_map(|(name, value)| Some((name, value?))).collect())
}

/// Deserializes properties. Like Confluent's registry, it accepts numbers and booleans as their text.
fn properties<'de, D: Deserializer<'de>>(deserializer: D) -> Result<BTreeMap<String, String>, D::Error> {
    let values: BTreeMap<String, Value> = without_nulls(deserializer)?;
    let text = |value: Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    Ok(values.into_iter().map(|(name, value)| (name, text(value))).collect())
}
