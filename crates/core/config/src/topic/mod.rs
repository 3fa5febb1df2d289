//! All topic configs and the broker properties that supply their defaults.

mod extensions;
pub mod hold;
mod kafka;
pub mod restore;
pub mod retention;

pub use self::extensions::*;
pub use self::kafka::*;
use super::ConfigKey;

/// The topic config, and its broker default, that sets whether records are flushed before they are committed.
pub const FLUSH_BEFORE_ACK: &str = OTTLA_FLUSH_BEFORE_ACK.name;

/// Looks up a topic config by name.
#[must_use]
pub fn find(name: &str) -> Option<&'static ConfigKey> {
    let standard = KEYS.binary_search_by(|key| key.name.cmp(name)).ok().and_then(|index| KEYS.get(index));
    standard.or_else(|| EXTENSIONS.iter().find(|key| key.name == name))
}

/// Returns the topic config whose default is the dynamic broker property `name`.
#[must_use]
pub fn inheriting(name: &str) -> Option<&'static ConfigKey> {
    all().find(|key| key.synonyms.first().is_some_and(|first| first.name == name))
}

/// Returns Apache Kafka's topic configs, and then Ottla's.
pub fn all() -> impl Iterator<Item = &'static ConfigKey> {
    KEYS.iter().chain(EXTENSIONS)
}
