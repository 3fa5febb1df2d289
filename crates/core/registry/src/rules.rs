//! The rules that accompany a schema. The registry stores them, and clients execute them.

use ottla_collections::{OrdMap, OrdSet};
use ottla_schema::limits::excerpt;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::error::{ApiResult, Code};

const MIGRATION_MODES: &[&str] = &["UPGRADE", "DOWNGRADE", "UPDOWN"];
const DATA_MODES: &[&str] = &["WRITE", "READ", "WRITEREAD"];

/// Lists of rules by their phase, such as `domainRules`, and settings of the whole set. Fields that the registry does
/// not know are kept.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub(crate) struct RuleSet(OrdMap<String, Value>);

impl RuleSet {
    /// Checks each field whose name ends in `Rules`. It must be null, or an array of valid rules with distinct names.
    pub(crate) fn validate(&self) -> ApiResult<()> {
        let mut names = OrdSet::new();
        for (phase, list) in self.0.iter().filter(|(phase, list)| phase.ends_with("Rules") && !list.is_null()) {
            let invalid = |reason: &str| {
                Code::InvalidRuleSet.with(format!("Invalid rule set: each of the {} needs {reason}.", excerpt(phase)))
            };

            let modes = if phase == "migrationRules" { MIGRATION_MODES } else { DATA_MODES };
            for rule in list.as_array().ok_or_else(|| invalid("to be an object in an array"))? {
                if !text(rule, "name").is_some_and(|name| !name.is_empty() && names.insert(name)) {
                    return Err(invalid("a unique name"));
                }
                if text(rule, "type").is_none() {
                    return Err(invalid("a type"));
                }

                for (field, default, allowed) in
                    [("kind", "TRANSFORM", &["TRANSFORM", "CONDITION"][..]), ("mode", "WRITEREAD", modes)]
                {
                    let given = rule.get(field).filter(|value| !value.is_null());
                    if !given.map_or(Some(default), Value::as_str).is_some_and(|value| allowed.contains(&value)) {
                        return Err(invalid(&format!("the {field} {}", allowed.join(" or "))));
                    }
                }
            }
        }

        Ok(())
    }

    /// Merges layers. A rule replaces the one of the same name in an earlier layer. Returns `None` if nothing remains.
    pub(crate) fn merge<'a>(layers: impl IntoIterator<Item = Option<&'a Self>>) -> Option<Self> {
        let mut merged = OrdMap::<String, Value>::new();
        for (phase, value) in layers.into_iter().flatten().flat_map(|layer| &layer.0) {
            if value.is_null() || value.as_array().is_some_and(Vec::is_empty) {
                continue;
            }

            if let (Some(Value::Array(rules)), Some(overrides)) = (merged.get_mut(phase), value.as_array()) {
                let names: OrdSet<_> = overrides.iter().filter_map(|rule| text(rule, "name")).collect();
                rules.retain(|rule| text(rule, "name").is_none_or(|name| !names.contains(name)));
                rules.extend_from_slice(overrides);
            } else {
                merged.insert(phase.clone(), value.clone());
            }
        }

        merged.values_mut().filter_map(Value::as_array_mut).flatten().for_each(remove_defaults);
        (!merged.is_empty()).then_some(Self(merged))
    }

    /// Removes the rules with these names.
    pub(crate) fn remove(&mut self, names: &[String]) {
        let names: OrdSet<&str> = names.iter().map(String::as_str).collect();
        for rules in self.0.values_mut().filter_map(Value::as_array_mut) {
            rules.retain(|rule| text(rule, "name").is_none_or(|name| !names.contains(name)));
        }
    }

    /// Returns whether a rule has this type, such as `ENCRYPT`.
    pub(crate) fn has_type(&self, wanted: &str) -> bool {
        self.0.values().filter_map(Value::as_array).flatten().any(|rule| text(rule, "type") == Some(wanted))
    }
}

/// Removes the fields that some clients print and others omit, so that they do not affect a schema's identity.
fn remove_defaults(rule: &mut Value) {
    if let Some(fields) = rule.as_object_mut() {
        fields.retain(|name, value| !(value.is_null() || (name == "disabled" && value.as_bool() == Some(false))));
    }
}

fn text<'a>(rule: &'a Value, field: &str) -> Option<&'a str> {
    rule.get(field)?.as_str()
}
