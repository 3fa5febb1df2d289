//! Errors about invalid schemas and payloads.

use std::fmt;

use crate::TooComplex;

/// A schema is invalid. The message states what is wrong and where.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct SchemaError(String);

impl SchemaError {
    pub(crate) fn new(message: impl Into<String>) -> Self {
        Self(message.into())
    }
}

impl From<TooComplex> for SchemaError {
    fn from(error: TooComplex) -> Self {
        Self(format!("the schema is too complex: {error}"))
    }
}

/// A payload does not match its schema.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PayloadError {
    /// The field that does not match, as in `customer.addresses[2].zip`. Empty for the payload as a whole.
    pub path: String,
    /// What is wrong.
    pub reason: String,
}

impl PayloadError {
    /// Creates an error about the current value. Callers add the path as the error propagates, so that valid payloads
    /// pay nothing for it.
    pub(crate) fn new(reason: impl Into<String>) -> Self {
        Self { path: String::new(), reason: reason.into() }
    }

    /// Prepends the name of a field, or the key of a map entry, to the path.
    pub(crate) fn in_field(self, name: &str) -> Self {
        self.prepend(&crate::limits::excerpt(name))
    }

    /// Prepends an array index to the path.
    pub(crate) fn at_index(self, index: usize) -> Self {
        self.prepend(&format!("[{index}]"))
    }

    fn prepend(self, segment: &str) -> Self {
        let separator = if self.path.is_empty() || self.path.starts_with('[') { "" } else { "." };
        Self { path: format!("{segment}{separator}{}", self.path), ..self }
    }
}

impl From<TooComplex> for PayloadError {
    fn from(error: TooComplex) -> Self {
        Self::new(format!("the payload is too complex: {error}"))
    }
}

impl fmt::Display for PayloadError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.path.is_empty() { f.write_str(&self.reason) } else { write!(f, "field {}: {}", self.path, self.reason) }
    }
}

impl std::error::Error for PayloadError {}
