//! The Avro schemas of the simulated applications, and their wire format.

use std::sync::LazyLock;

use bytes::Bytes;
use ottla_schema::wire::{self, Framed, SchemaKey};
use ottla_schema::{Budget, Comparison, Direction, Format, Policy, Schema, Strictness};
use serde_json::{Value, json};

use crate::contract::{OrderSchema, Rec};

/// Why a serializer or deserializer failed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(in crate::simulation) enum SerdeError {
    /// The value does not match the schema.
    #[error("{0}")]
    Invalid(String),
    /// The registry rejected the schema.
    #[error("{0}")]
    Incompatible(String),
    #[error("The schema is not cached, and Schema Registry is unavailable")]
    Unavailable,
}

impl SerdeError {
    pub(in crate::simulation) const fn code(&self) -> &'static str {
        match self {
            Self::Invalid(_) => "SERIALIZATION_ERROR",
            Self::Incompatible(_) => "INCOMPATIBLE_SCHEMA",
            Self::Unavailable => "REGISTRY_UNAVAILABLE",
        }
    }

    pub(in crate::simulation) const fn is_from_registry(&self) -> bool {
        !matches!(self, Self::Invalid(_))
    }
}

impl OrderSchema {
    /// All versions in declaration order, so that the array can be indexed by discriminant.
    const ALL: [Self; 5] =
        [Self::Base, Self::OptionalField, Self::RequiredField, Self::ChangedType, Self::RemovedField];

    /// Returns the version that matches `text`, a schema as stored by the registry.
    pub(in crate::simulation) fn from_text(text: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|schema| schema.text() == text)
    }

    pub(in crate::simulation) fn text(self) -> String {
        self.parsed().canonical()
    }

    /// Returns a valid value, as JSON.
    pub(in crate::simulation) fn example(self, number: Rec) -> String {
        let amount = 10 + number % 90;
        match self {
            Self::Base => format!(r#"{{"id":"o{number}","amount":{amount}}}"#),
            Self::OptionalField => format!(r#"{{"id":"o{number}","amount":{amount},"coupon":null}}"#),
            Self::RequiredField => format!(r#"{{"id":"o{number}","amount":{amount},"currency":"EUR"}}"#),
            Self::ChangedType => format!(r#"{{"id":"o{number}","amount":"{amount}.00"}}"#),
            Self::RemovedField => format!(r#"{{"id":"o{number}"}}"#),
        }
    }

    /// Converts JSON to a record value: the magic byte, the schema id and the Avro bytes.
    pub(in crate::simulation) fn serialize(self, id: i32, json: &str) -> Result<Bytes, SerdeError> {
        let payload = self.parsed().encode(&[], json).map_err(|error| SerdeError::Invalid(error.to_string()))?;
        Ok([wire::prefix(id, Format::Avro, &[]), payload].concat().into())
    }

    /// Checks that this reader schema can read a payload that was written with `writer`.
    pub(super) fn read(self, writer: Self, payload: &[u8]) -> Result<(), SerdeError> {
        writer.parsed().decode(&[], payload).map_err(|error| SerdeError::Invalid(error.to_string()))?;

        let comparison = Comparison { direction: Direction::Backward, policy: Policy::default() };
        let problems = self.parsed().compare(writer.parsed(), comparison, &mut Budget::for_comparisons());
        match problems.expect("the schemas are small").first() {
            Some(problem) => Err(SerdeError::Invalid(format!("{}: {}", problem.path, problem.description))),
            None => Ok(()),
        }
    }

    fn parsed(self) -> &'static Schema {
        static PARSED: LazyLock<[Schema; 5]> = LazyLock::new(|| {
            OrderSchema::ALL.map(|schema| {
                let text = json!({ "type": "record", "name": "Order", "fields": schema.fields() }).to_string();
                Schema::parse(Format::Avro, &text, &[], Strictness::New).expect("the built-in schemas are valid")
            })
        });

        &PARSED[self as usize]
    }

    fn fields(self) -> Value {
        let id = json!({ "name": "id", "type": "string" });
        let amount = json!({ "name": "amount", "type": "int" });
        match self {
            Self::Base => json!([id, amount]),
            Self::OptionalField => {
                json!([id, amount, { "name": "coupon", "type": ["null", "string"], "default": null }])
            }
            Self::RequiredField => json!([id, amount, { "name": "currency", "type": "string" }]),
            Self::ChangedType => json!([id, { "name": "amount", "type": "string" }]),
            Self::RemovedField => json!([id]),
        }
    }
}

/// Splits a record value into its schema id and its Avro bytes.
pub(super) fn unframe(value: &[u8]) -> Result<(i32, &[u8]), SerdeError> {
    let parts = Framed::parse(None, value).and_then(|framed| match framed.key {
        SchemaKey::Id(id) => Some((id, framed.split(Format::Avro).ok()?.1)),
        SchemaKey::Guid(_) => None,
    });
    parts.ok_or_else(|| SerdeError::Invalid("Unknown magic byte: the value does not start with a schema id".to_owned()))
}
