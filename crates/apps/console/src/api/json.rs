//! The types that several endpoints share.

use ottla_operations::Listing;
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

/// A 64-bit integer as a decimal string, because a JavaScript number has only 53 bits.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, JsonSchema)]
pub(super) struct Int64(#[schemars(with = "String")] pub(super) i64);

/// A list that may be incomplete.
#[derive(Debug, Clone, Serialize, JsonSchema)]
#[schemars(inline)]
pub(super) struct List<T> {
    pub(super) items: Vec<T>,
    /// What is missing, and why.
    pub(super) warnings: Vec<String>,
}

#[derive(Debug, Deserialize, JsonSchema)]
pub(super) struct NoQuery {}

#[derive(Debug, Deserialize, JsonSchema)]
pub(super) struct Named {
    pub(super) name: String,
}

impl From<i64> for Int64 {
    fn from(value: i64) -> Self {
        Self(value)
    }
}

impl Serialize for Int64 {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(&self.0)
    }
}

impl<'de> Deserialize<'de> for Int64 {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        String::deserialize(deserializer)?.parse().map(Self).map_err(de::Error::custom)
    }
}

impl<T> From<Listing<T>> for List<T> {
    fn from(Listing { items, warnings }: Listing<T>) -> Self {
        Self { items, warnings }
    }
}

impl<T> FromIterator<T> for List<T> {
    fn from_iter<I: IntoIterator<Item = T>>(items: I) -> Self {
        Self { items: items.into_iter().collect(), warnings: Vec::new() }
    }
}
