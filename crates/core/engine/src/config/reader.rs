//! Typed access to the properties of a node.

use alloc::format;
use alloc::string::String;

use super::error::ConfigError;
use super::layers::Layers;
use super::value::FromConfig;
use super::{Key, listener};

/// Reads typed values from properties that have passed [`check_properties`](super::check_properties).
pub(super) struct Reader<'a> {
    pub(super) layers: Layers<'a>,
}

impl Reader<'_> {
    pub(super) fn get<T: FromConfig>(&self, key: Key<T>) -> T {
        T::from_config(self.layers.effective(key.definition, None).map(|(value, _)| value))
    }

    /// Returns whether someone has chosen the property's value, in any layer or through `ottla.defaults`.
    pub(super) fn is_set<T>(&self, key: Key<T>) -> bool {
        let Layers { broker, cluster, properties } = self.layers;
        [broker, cluster, properties].iter().any(|layer| layer.contains_key(key.name))
            || self.layers.defaults().chosen(key.definition).is_some()
    }

    pub(super) fn integer<T: FromConfig + Into<i64>>(&self, key: Key<T>) -> i64 {
        self.get(key).into()
    }

    /// Returns 0 for a value that is out of range.
    pub(super) fn unsigned<T: FromConfig + Into<i64>>(&self, key: Key<T>) -> u32 {
        u32::try_from(self.integer(key)).unwrap_or(0)
    }

    pub(super) fn host_and_port(&self, key: Key<Option<String>>) -> Result<Option<(String, u16)>, ConfigError> {
        let Some(text) = self.get(key) else { return Ok(None) };
        let message = || format!("'{text}' is invalid; expected host:port, for example 127.0.0.1:9080");
        listener::host_and_port(&text).map(Some).ok_or_else(|| ConfigError::new(key.name, message()))
    }
}
