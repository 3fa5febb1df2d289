//! Typed access to the properties of a node.

use alloc::borrow::ToOwned as _;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use super::error::ConfigError;
use super::layers::Layers;
use super::value::ConfigValue;
use super::{broker, listener};

/// Reads typed values from properties that have passed [`check_properties`](super::check_properties).
pub(super) struct Reader<'a> {
    pub(super) layers: Layers<'a>,
}

impl Reader<'_> {
    fn value(&self, name: &str) -> Option<ConfigValue> {
        let key = broker::find(name).expect("callers pass only names from the broker property table");
        self.layers.effective(key, None).map(|(value, _)| value)
    }

    /// Returns whether the property is set explicitly in any layer.
    pub(super) fn is_set(&self, name: &str) -> bool {
        let Layers { broker, cluster, properties } = self.layers;
        [broker, cluster, properties].iter().any(|layer| layer.contains_key(name))
    }

    pub(super) fn integer(&self, name: &str) -> i64 {
        match self.value(name) {
            Some(ConfigValue::Integer(value)) => value,
            Some(ConfigValue::Boolean(_) | ConfigValue::Double(_) | ConfigValue::List(_) | ConfigValue::Text(_))
            | None => -1,
        }
    }

    pub(super) fn int(&self, name: &str) -> i32 {
        i32::try_from(self.integer(name)).unwrap_or(i32::MAX)
    }

    pub(super) fn double(&self, name: &str) -> f64 {
        let Some(ConfigValue::Double(value)) = self.value(name) else { unreachable!("{name} has a double default") };
        value
    }

    pub(super) fn unsigned(&self, name: &str) -> u32 {
        u32::try_from(self.integer(name)).unwrap_or(0)
    }

    pub(super) fn boolean(&self, name: &str) -> bool {
        self.value(name) == Some(ConfigValue::Boolean(true))
    }

    /// Returns `None` if the property is unset or empty.
    pub(super) fn text(&self, name: &str) -> Option<String> {
        match self.value(name) {
            Some(ConfigValue::Text(text)) if !text.is_empty() => Some(text),
            _ => None,
        }
    }

    pub(super) fn list(&self, name: &str) -> Vec<String> {
        match self.value(name) {
            Some(ConfigValue::List(items)) => items,
            _ => Vec::new(),
        }
    }

    pub(super) fn host_and_port(&self, name: &str) -> Result<Option<(String, u16)>, ConfigError> {
        let Some(text) = self.text(name) else { return Ok(None) };
        let error = || ConfigError {
            key: name.to_owned(),
            message: format!("'{text}' is invalid; expected host:port, for example 127.0.0.1:9080"),
        };
        listener::host_and_port(&text).map(Some).ok_or_else(error)
    }
}
