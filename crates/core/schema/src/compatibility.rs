//! The types that the compatibility checks of all schema formats share.

use std::fmt;

/// Which schema must be able to read the other's data.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Direction {
    /// The new schema reads data that was written with the old one, so consumers upgrade first.
    Backward,
    /// The old schema reads data that was written with the new one, so producers upgrade first.
    Forward,
}

impl Direction {
    /// Returns `(reader, writer)`, given the new and the old value. Given `(reader, writer)`, it returns `(new, old)`.
    pub fn orient<T>(self, new: T, old: T) -> (T, T) {
        match self {
            Self::Backward => (new, old),
            Self::Forward => (old, new),
        }
    }
}

/// The `compatibilityPolicy` setting. It affects only JSON Schema.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Policy {
    /// Assumes that data may have any property that its schema allows.
    #[default]
    Strict,
    /// Assumes that data has only the properties that its schema declares.
    Lenient,
}

/// How to compare two schemas.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Comparison {
    /// Which schema is the reader.
    pub direction: Direction,
    /// The rules for JSON Schema.
    pub policy: Policy,
}

/// One reason why a reader cannot read a writer's data.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Incompatibility {
    /// The violated rule, by the name that Confluent's registry reports as `errorType`. The name describes the change
    /// from the writer to the reader.
    pub rule: &'static str,
    /// The affected field, as in `Order.customer.name`. Never empty.
    pub path: String,
    /// What the rule forbids, as a sentence without a final period.
    pub description: String,
    /// A short form of the field's definition in the old schema, or `None` if it is absent there.
    pub old: Option<String>,
    /// The same for the new schema.
    pub new: Option<String>,
    /// The change to the new schema that removes this incompatibility, as an imperative without a final period.
    pub fix: String,
}

impl fmt::Display for Incompatibility {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { rule, path, description, old, new, fix } = self;
        let old = old.as_deref().unwrap_or("absent");
        let new = new.as_deref().unwrap_or("absent");
        write!(f, "{path}: {description} ({rule}; old: {old}; new: {new}). {fix}")
    }
}
