//! Defines the configs of topics and groups, which can inherit their defaults from broker properties.

use super::{ConfigKey, ConfigType, Cost, Key, Owner, Status, Synonym, Unit, UpdateMode, Validator};

pub(super) const fn key(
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

pub(super) const fn same<T>(property: Key<T>) -> Synonym {
    Synonym { name: property.name, unit: Unit::Same }
}

pub(super) const fn milliseconds<T>(property: Key<T>) -> Synonym {
    Synonym { name: property.name, unit: Unit::Milliseconds }
}

pub(super) const fn minutes<T>(property: Key<T>) -> Synonym {
    Synonym { name: property.name, unit: Unit::Minutes }
}

pub(super) const fn hours<T>(property: Key<T>) -> Synonym {
    Synonym { name: property.name, unit: Unit::Hours }
}
