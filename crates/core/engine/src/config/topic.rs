//! The topic configs, and the rules for their overrides.

use alloc::format;

pub use ottla_config::topic::*;

use super::{ConfigKey, Validate as _};

/// Returns the configs to list when describing a topic that has these overrides.
pub(crate) fn described(overrides: &super::ConfigMap) -> impl Iterator<Item = &'static ConfigKey> {
    let is_set = |key: &&ConfigKey| overrides.contains_key(key.name);
    let standard = KEYS.iter().filter(move |key| key.name != INTERNAL_SEGMENT_BYTES.name || is_set(key));
    standard.chain(EXTENSIONS.iter().filter(is_set))
}

/// Validates a single topic override.
///
/// # Errors
///
/// Returns a message for the client if the name is unknown, or if the value is invalid or not supported yet.
pub fn check(name: &str, value: &str) -> Result<(), alloc::string::String> {
    let Some(key) = find(name) else {
        return Err(format!("Unknown topic config name: {name}"));
    };
    key.check_supported(value).map(drop)
}
