//! Converts JSON to a schema's format, as Confluent's serializers write it.

use ottla_schema::{Format, Schema, wire};

use super::{Error, ErrorKind, Result};

/// Encodes keys or values with one schema.
#[derive(Debug)]
pub struct Encoder {
    schema: Schema,
    indexes: Vec<u32>,
}

impl Encoder {
    /// Creates an encoder. `message` names a message of a Protobuf schema; the default is its first.
    ///
    /// # Errors
    /// Fails if the schema has no such message.
    pub fn new(schema: Schema, message: Option<&str>) -> Result<Self> {
        let indexes = match (schema.format(), message) {
            (Format::Protobuf, None) => vec![0],
            (Format::Protobuf, Some(name)) => schema
                .message_indexes(name)
                .ok_or_else(|| Error::new(ErrorKind::NotFound, format!("the schema has no message \"{name}\"")))?,
            (Format::Avro | Format::Json, None) => Vec::new(),
            (Format::Avro | Format::Json, Some(_)) => {
                return Err(Error::new(ErrorKind::Invalid, "a message name applies only to Protobuf schemas"));
            }
        };
        Ok(Self { schema, indexes })
    }

    /// Encodes `json` and prefixes it with `id`, the schema's id in the registry.
    ///
    /// # Errors
    /// Returns the reason why `json` does not match the schema.
    pub fn encode(&self, id: i32, json: &[u8]) -> Result<Vec<u8>, String> {
        let json = str::from_utf8(json).map_err(|error| error.to_string())?;
        let payload = self.schema.encode(&self.indexes, json).map_err(|error| error.to_string())?;
        Ok([wire::prefix(id, self.schema.format(), &self.indexes), payload].concat())
    }
}
