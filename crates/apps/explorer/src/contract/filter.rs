//! Event filters.

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use super::event::{Event, Level};
use super::id::{Id, Rec};

/// An event matches if it satisfies every field that is set.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Filter {
    /// Matches any of these kinds. An entry that ends in a dot, such as `producer.`, is a prefix.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub kinds: Option<Vec<String>>,
    /// The minimum level.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub level: Option<Level>,
    /// Matches events about this entity or one of its children.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub about: Option<Id>,
    /// Matches events that involve this record.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rec: Option<Rec>,
    /// Matches events whose detail has these field values.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub d: Option<Map<String, Value>>,
}

impl Filter {
    /// Returns a filter that matches every event of one kind.
    #[must_use]
    pub fn of_kind(kind: &str) -> Self {
        Self { kinds: Some(vec![kind.to_owned()]), ..Self::default() }
    }

    /// Returns whether the event matches.
    #[must_use]
    pub fn matches(&self, event: &Event) -> bool {
        let has_fields = |fields: &Map<String, Value>| {
            let detail = serde_json::to_value(&event.detail).unwrap_or_default();
            fields.iter().all(|(name, value)| detail["d"].get(name) == Some(value))
        };
        self.level.is_none_or(|level| event.detail.level() >= level)
            && self.rec.is_none_or(|rec| event.recs.contains(&rec))
            && self.kinds.as_ref().is_none_or(|kinds| kinds.iter().any(|it| matches_kind(it, event.detail.kind())))
            && self.about.as_ref().is_none_or(|id| event.is_about(id))
            && self.d.as_ref().is_none_or(has_fields)
    }

    /// Returns whether the event matches at least one of the filters.
    #[must_use]
    pub fn any(filters: &[Self], event: &Event) -> bool {
        filters.iter().any(|filter| filter.matches(event))
    }
}

/// Returns whether an entry of `kinds` matches `kind`, exactly or as a prefix.
pub(super) fn matches_kind(pattern: &str, kind: &str) -> bool {
    kind == pattern || (pattern.ends_with('.') && kind.starts_with(pattern))
}
