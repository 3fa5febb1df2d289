//! The topic configs for broker-side schema validation. The `confluent.*` names are those of Confluent Server.

use super::key;
use crate::config::ConfigKey;
use crate::config::ConfigType::{Boolean, String};
use crate::config::Cost::Nothing;
use crate::config::Owner::Portable;
use crate::config::Validator::{Any, OneOf};
use crate::records::SubjectNameStrategy;

/// The configs for record keys: id validation, subject name strategy and payload validation.
pub const FOR_KEYS: [&str; 3] =
    ["confluent.key.schema.validation", "confluent.key.subject.name.strategy", "ottla.key.payload.validation"];
/// The same for record values.
pub const FOR_VALUES: [&str; 3] =
    ["confluent.value.schema.validation", "confluent.value.subject.name.strategy", "ottla.value.payload.validation"];

pub(in crate::config) const KEYS: &[ConfigKey] = &[
    switch(
        FOR_KEYS[0],
        "Whether every non-null key must have the id of a schema that is registered under its subject.",
    ),
    strategy(
        FOR_KEYS[1],
        "The subject of a key: TOPIC-key (TopicNameStrategy), the record type's full name (RecordNameStrategy), or \
         TOPIC-NAME (TopicRecordNameStrategy).",
    ),
    switch(FOR_KEYS[2], "Whether every non-null key must also match its schema. Implies validation of the id."),
    switch(
        FOR_VALUES[0],
        "Whether every non-null value must have the id of a schema that is registered under its subject.",
    ),
    strategy(
        FOR_VALUES[1],
        "The subject of a value: TOPIC-value (TopicNameStrategy), the record type's full name (RecordNameStrategy), \
         or TOPIC-NAME (TopicRecordNameStrategy).",
    ),
    switch(FOR_VALUES[2], "Whether every non-null value must also match its schema. Implies validation of the id."),
];

const fn switch(name: &'static str, doc: &'static str) -> ConfigKey {
    key(name, Boolean, "false", Any, (Portable, Nothing), &[], doc)
}

const fn strategy(name: &'static str, doc: &'static str) -> ConfigKey {
    const NAMES: &[&str] = &SubjectNameStrategy::CLASS_NAMES;
    key(name, String, SubjectNameStrategy::CLASS_NAMES[0], OneOf(NAMES), (Portable, Nothing), &[], doc)
}
