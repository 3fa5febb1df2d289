//! Converts a payload to Protobuf's canonical JSON mapping, with the field names of the schema and with default values.
//!
//! This does not use the converter of `prost-reflect`. That one orders maps at random, drops a negative zero, rejects
//! the largest `float`, and fails the whole payload for one value that has no canonical shape.

use ottla_collections::OrdMap;
use prost::Message as _;
use prost_types::Any;
use prost_types::field_descriptor_proto::Type;

use super::encoding::{Stored, read_fields};
use super::model::{Field, Message, Model};
use super::shape::{self, Shape};
use super::{logical, number};
use crate::json::Json;
use crate::limits::{MAX_DECODED_BYTES, descend};
use crate::{Budget, PayloadError};

type Members = Vec<(String, Json)>;

/// # Errors
/// The payload is malformed or too complex.
pub(super) fn decode(
    model: &Model,
    message: &Message,
    payload: &[u8],
    budget: &mut Budget,
) -> Result<Json, PayloadError> {
    Decoder { model, budget, memory: Budget::new(MAX_DECODED_BYTES) }.message(message, payload, 0)
}

struct Decoder<'a> {
    model: &'a Model,
    budget: &'a mut Budget,
    /// The memory budget for the members of objects, in bytes. Absent fields take none of the payload.
    memory: Budget,
}

impl Decoder<'_> {
    fn message(&mut self, message: &Message, bytes: &[u8], depth: usize) -> Result<Json, PayloadError> {
        let shape = Shape::of(message);
        if shape == Shape::Any {
            return self.any(bytes, descend(depth)?);
        }
        if shape == Shape::Text
            && let Some(text) = shape::to_text(message, bytes)
        {
            return Ok(Json::String(text));
        }

        let members = self.fields(message, bytes, depth)?;
        if matches!(shape, Shape::Field(_) | Shape::Value) {
            return Ok(only_member(shape, members).unwrap_or_else(|| shape::raw(bytes)));
        }

        Ok(match logical::of(message) {
            Some(logical) => logical.decode(Json::Object(members)),
            None => Json::Object(members),
        })
    }

    /// Validation does not look into an `Any`, so content that cannot be decoded is no error.
    fn any(&mut self, bytes: &[u8], depth: usize) -> Result<Json, PayloadError> {
        self.budget.spend(1 + bytes.len() / 8)?;
        let Ok(any) = Any::decode(bytes) else { return Ok(shape::raw(bytes)) };
        if any == Any::default() {
            return Ok(Json::Object(Vec::new()));
        }

        let content = self.any_content(&any, depth);
        let content = content.unwrap_or_else(|| vec![(shape::RAW.to_owned(), shape::to_base64(&any.value))]);

        let mut members = vec![(shape::TYPE.to_owned(), Json::String(any.type_url))];
        members.extend(content);
        Ok(Json::Object(members))
    }

    fn any_content(&mut self, any: &Any, depth: usize) -> Option<Members> {
        let model = self.model;
        let message = model.named(shape::type_name(&any.type_url))?;
        if Shape::of(message) == Shape::Fields {
            return self.fields(message, &any.value, depth).ok();
        }

        Some(vec![(shape::CONTENT.to_owned(), self.message(message, &any.value, depth).ok()?)])
    }

    fn fields(&mut self, message: &Message, bytes: &[u8], depth: usize) -> Result<Members, PayloadError> {
        let depth = descend(depth)?;
        let stored = read_fields(message, bytes, self.budget)?;
        let extensions = stored.keys().filter_map(|number| message.extensions.get(number));

        let mut members = Vec::new();
        for field in message.fields.iter().chain(extensions) {
            self.budget.spend(1 + field.name.len() / 8)?;
            let values = stored.get(&field.number).map_or(&[][..], Vec::as_slice);
            if values.is_empty() && field.has_presence {
                continue;
            }

            let json = self.field(field, values, depth).map_err(|error| error.in_field(&field.name))?;
            self.memory.spend(size_of::<(String, Json)>() + field.name.len())?;
            members.push((field.name.clone(), json));
        }

        Ok(members)
    }

    fn field(&mut self, field: &Field, values: &[Stored<'_>], depth: usize) -> Result<Json, PayloadError> {
        let model = self.model;
        if let Some((key, value)) = model.map_entry(field)
            && let Some(entry) = model.message_of(field)
        {
            return self.map(entry, (key, value), values, depth);
        }
        if !field.is_repeated() {
            return self.value(field, values.first().unwrap_or(&Stored::DEFAULT), depth);
        }

        let mut items = Vec::new();
        for (index, value) in values.iter().enumerate() {
            items.push(self.value(field, value, depth).map_err(|error| error.at_index(index))?);
        }
        Ok(Json::Array(items))
    }

    /// Orders the entries by key, as the encoder does. Of several entries with one key, the last one counts.
    fn map(
        &mut self,
        entry: &Message,
        (key_field, value_field): (&Field, &Field),
        values: &[Stored<'_>],
        depth: usize,
    ) -> Result<Json, PayloadError> {
        let mut entries = OrdMap::new();
        for bytes in values {
            let stored = read_fields(entry, bytes.bytes(), self.budget)?;
            let default = Stored::DEFAULT;
            let part = |field: &Field| stored.get(&field.number).and_then(|values| values.first()).unwrap_or(&default);

            let key = self.value(key_field, part(key_field), depth)?;
            let value = self.value(value_field, part(value_field), depth)?;
            entries.insert(part(key_field).map_order(key_field), (key, value));
        }

        // The name of a member cannot be in the raw form, so such a map is shown as the list that it is stored as.
        if entries.values().any(|(key, _)| shape::as_raw(key).is_some()) {
            let to_object =
                |(key, value)| Json::Object(vec![(key_field.name.clone(), key), (value_field.name.clone(), value)]);
            return Ok(Json::Array(entries.into_values().map(to_object).collect()));
        }

        let to_name = |key: Json| if let Json::String(text) = key { text } else { key.to_string() };
        Ok(Json::Object(entries.into_values().map(|(key, value)| (to_name(key), value)).collect()))
    }

    fn value(&mut self, field: &Field, value: &Stored<'_>, depth: usize) -> Result<Json, PayloadError> {
        let model = self.model;
        if let Some(message) = model.message_of(field) {
            return self.message(message, value.bytes(), depth);
        }

        let bits = value.bits();
        let integer = number::integer(field.kind, bits);

        #[allow(clippy::wildcard_enum_match_arm, reason = "the other types are integers of 32 bits")]
        let json = match field.kind {
            Type::String => match str::from_utf8(value.bytes()) {
                Ok(text) => Json::String(text.to_owned()),
                // `proto2` allows any bytes in a string.
                Err(_) => shape::raw(value.bytes()),
            },
            Type::Bytes => shape::to_base64(value.bytes()),
            Type::Bool => Json::Bool(bits != 0),
            Type::Float => float(number::float(bits)),
            Type::Double => float(f64::from_bits(bits)),
            Type::Enum if field.type_name == shape::NULL_VALUE && integer == 0 => Json::Null,
            Type::Enum => match model.symbol(field, integer) {
                Some(name) => {
                    self.memory.spend(name.len())?;
                    Json::String(name.to_owned())
                }
                None => Json::Number(integer.to_string()),
            },
            Type::Int64 | Type::Uint64 | Type::Sint64 | Type::Fixed64 | Type::Sfixed64 => {
                Json::String(integer.to_string())
            }
            _ => Json::Number(integer.to_string()),
        };
        Ok(json)
    }
}

/// Returns the value that stands for a whole message of [`Shape::Field`] or [`Shape::Value`]. Returns `None` if the
/// encoder would read it as something else, as it would read a `Value` with the number NaN as a string.
fn only_member(shape: Shape, members: Members) -> Option<Json> {
    let [(name, json)] = <[_; 1]>::try_from(members).ok()?;
    let expected = if let Shape::Field(name) = shape { name } else { shape::value_field(&json) };
    (name == expected && shape::as_raw(&json).is_none()).then_some(json)
}

/// Returns the shortest digits that parse back to the same `f32` or `f64`.
fn float<T: Copy + Into<f64> + serde::Serialize>(value: T) -> Json {
    Json::non_finite(value.into())
        .unwrap_or_else(|| Json::Number(serde_json::to_string(&value).expect("a finite number is valid JSON")))
}
