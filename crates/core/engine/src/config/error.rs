//! The error type for broker properties.

use alloc::string::String;

/// An invalid property. The caller that read the properties file adds the line number.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ConfigError {
    /// The name of the property.
    pub key: String,
    /// A description of the problem and how to fix it.
    pub message: String,
}

impl ConfigError {
    /// Creates an error for the property `key`.
    #[must_use]
    pub fn new(key: &str, message: String) -> Self {
        Self { key: key.into(), message }
    }
}
