//! All topic configs and the broker properties that supply their defaults.

mod extensions;
pub mod hold;
mod kafka;
pub mod restore;

pub use self::extensions::*;
pub use self::kafka::*;
use super::{ConfigKey, ConfigType, Cost, Owner, Status, Synonym, Unit, UpdateMode, Validator};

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

const fn key(
    name: &'static str,
    kind: ConfigType,
    default: &'static str,
    validator: Validator,
    (owner, cost): (Owner, Cost),
    synonyms: &'static [Synonym],
    doc: &'static str,
) -> ConfigKey {
    let doc = ConfigKey::doc(doc);
    ConfigKey {
        name,
        kind,
        default: Some(default),
        validator,
        update: UpdateMode::ClusterWide(owner, cost),
        status: Status::Supported,
        doc,
        synonyms,
    }
}

const fn same(name: &'static str) -> Synonym {
    Synonym { name, unit: Unit::Same }
}

const fn milliseconds(name: &'static str) -> Synonym {
    Synonym { name, unit: Unit::Milliseconds }
}

const fn minutes(name: &'static str) -> Synonym {
    Synonym { name, unit: Unit::Minutes }
}

const fn hours(name: &'static str) -> Synonym {
    Synonym { name, unit: Unit::Hours }
}
