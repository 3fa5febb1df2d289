//! Converts JSON to a payload. Fields may have their schema names or their JSON names.
//!
//! Equal values get equal bytes, because a key's bytes determine its partition and what compaction keeps. Fields are in
//! the order of their numbers, and map entries in the order of their keys, as in the deterministic mode of Protobuf's
//! own libraries. The depth of the JSON bounds the recursion.

use ottla_collections::OrdMap;
use prost::Message as _;
use prost_types::Any;
use prost_types::field_descriptor_proto::Type;

use super::encoding::{Stored, write_field, write_repeated};
use super::model::{Field, Message, Model};
use super::shape::{self, Shape};
use super::{logical, number};
use crate::PayloadError;
use crate::json::Json;
use crate::limits::excerpt;

type Member = (String, Json);

/// From here on, a double cannot hold every integer.
const MIN_INEXACT_INTEGER: f64 = 9_007_199_254_740_992.0;

/// Does not check that required fields are present.
///
/// # Errors
/// The first field that is unknown or does not match.
pub(super) fn encode(model: &Model, message: &Message, json: &Json) -> Result<Vec<u8>, PayloadError> {
    if let Some(text) = shape::as_raw(json) {
        return shape::from_base64(text);
    }

    let stored = logical::of(message).map(|logical| logical.encode(json)).transpose()?;
    let json = stored.as_deref().unwrap_or(json);
    match (Shape::of(message), json) {
        (Shape::Field(name), _) => only_field(model, message, name, json),
        (Shape::Value, _) => only_field(model, message, shape::value_field(json), json),
        (Shape::Text, Json::String(text)) => shape::from_text(message, text),
        (Shape::Any, Json::Object(members)) if !members.is_empty() => any(model, members),
        (_, Json::Object(members)) => fields(model, message, &Vec::from_iter(members)),
        _ => Err(mismatch(json, &excerpt(&message.name))),
    }
}

fn any(model: &Model, members: &[Member]) -> Result<Vec<u8>, PayloadError> {
    let (types, content): (Vec<&Member>, Vec<&Member>) = members.iter().partition(|(name, _)| name == shape::TYPE);
    let Some((_, Json::String(url))) = types.first().copied() else {
        return Err(PayloadError::new(format!("an Any needs its type URL in \"{}\"", shape::TYPE)));
    };

    let name = shape::type_name(url);
    let value = match (model.named(name), content.as_slice()) {
        (_, [(key, Json::String(text))]) if key == shape::RAW => shape::from_base64(text)?,
        (Some(message), [(key, json)]) if key == shape::CONTENT && Shape::of(message) != Shape::Fields => {
            encode(model, message, json).map_err(|error| error.in_field(key))?
        }
        (Some(message), _) => fields(model, message, &content)?,
        (None, _) => {
            return Err(PayloadError::new(format!(
                "the schema does not have the type {}; import it, or give its bytes as base64 in \"{}\"",
                excerpt(name),
                shape::RAW
            )));
        }
    };
    Ok(Any { type_url: url.clone(), value }.encode_to_vec())
}

fn only_field(model: &Model, message: &Message, name: &str, json: &Json) -> Result<Vec<u8>, PayloadError> {
    let field = message.field_named(name).ok_or_else(|| unknown_field(name))?;
    let mut out = Vec::new();
    append_field(model, field, json, &mut out)?;
    Ok(out)
}

fn fields(model: &Model, message: &Message, members: &[&Member]) -> Result<Vec<u8>, PayloadError> {
    let mut given = OrdMap::new();
    let mut oneofs = OrdMap::new();
    for (name, json) in members.iter().copied() {
        let field = message.field_named(name).ok_or_else(|| unknown_field(name))?;
        if *json == Json::Null && !can_hold_null(field) {
            continue;
        }

        if let Some((_, other, _)) = given.insert(field.number, (field, name, json)) {
            return Err(PayloadError::new(format!("the field is also given as {}", excerpt(other))).in_field(name));
        }
        if let Some(other) = field.oneof.and_then(|oneof| oneofs.insert(oneof, name)) {
            return Err(PayloadError::new(format!("its oneof already has the field {}", excerpt(other))).in_field(name));
        }
    }

    let mut out = Vec::new();
    for (field, name, json) in given.into_values() {
        append_field(model, field, json, &mut out).map_err(|error| error.in_field(name))?;
    }
    Ok(out)
}

/// For any other field, `null` means that it is absent.
fn can_hold_null(field: &Field) -> bool {
    !field.is_repeated() && matches!(field.type_name.as_str(), "google.protobuf.Value" | shape::NULL_VALUE)
}

fn append_field(model: &Model, field: &Field, json: &Json, out: &mut Vec<u8>) -> Result<(), PayloadError> {
    if !field.is_repeated() {
        let stored = value(model, field, json)?;
        if !stored.is_implied(field) {
            write_field(field, &stored, out);
        }
        return Ok(());
    }

    let values = match (model.map_entry(field), json) {
        (Some(entry), Json::Object(members)) => map_entries(model, entry, members)?,
        (_, Json::Array(items)) => {
            let element = |(index, item)| value(model, field, item).map_err(|error| error.at_index(index));
            items.iter().enumerate().map(element).collect::<Result<_, _>>()?
        }
        _ => return Err(mismatch(json, &model.describe_type(field))),
    };
    write_repeated(field, &values, out);
    Ok(())
}

fn map_entries(
    model: &Model,
    (key_field, value_field): (&Field, &Field),
    members: &[Member],
) -> Result<Vec<Stored<'static>>, PayloadError> {
    let mut entries = OrdMap::new();
    for (name, json) in members {
        let key = match name.parse() {
            Ok(boolean) if key_field.kind == Type::Bool => Json::Bool(boolean),
            Ok(_) | Err(_) => Json::String(name.clone()),
        };
        let key = value(model, key_field, &key).map_err(|error| error.in_field(name))?;
        let stored = value(model, value_field, json).map_err(|error| error.in_field(name))?;

        // Like Protobuf's own libraries, write both fields even if they have their default values.
        let mut entry = Vec::new();
        write_field(key_field, &key, &mut entry);
        write_field(value_field, &stored, &mut entry);
        if entries.insert(key.map_order(key_field), Stored::Bytes(entry.into())).is_some() {
            return Err(PayloadError::new("the map has this key twice").in_field(name));
        }
    }

    Ok(entries.into_values().collect())
}

fn value(model: &Model, field: &Field, json: &Json) -> Result<Stored<'static>, PayloadError> {
    let bytes = match (model.message_of(field), field.kind, json) {
        (Some(message), _, _) => encode(model, message, json)?,
        (None, Type::String, Json::String(text)) => text.clone().into_bytes(),
        (None, Type::Bytes, Json::String(text)) => shape::from_base64(text)?,
        (None, Type::String | Type::Bytes, _) => {
            shape::from_base64(shape::as_raw(json).ok_or_else(|| mismatch(json, &field.type_text()))?)?
        }
        (None, _, _) => return bits(model, field, json).map(Stored::Bits),
    };
    Ok(Stored::Bytes(bytes.into()))
}

fn bits(model: &Model, field: &Field, json: &Json) -> Result<u64, PayloadError> {
    let kind = field.kind;
    let bits = match (kind, json) {
        (Type::Bool, Json::Bool(value)) => Some(u64::from(*value)),
        (Type::Bool, _) => None,
        (Type::Enum, Json::Null) => (field.type_name == shape::NULL_VALUE).then_some(0),
        (Type::Enum, Json::String(name)) => {
            model.symbol_number(field, name).and_then(|it| number::integer_bits(kind, it))
        }
        (Type::Float | Type::Double, Json::Number(text) | Json::String(text)) => number::float_bits(kind, text),
        (_, Json::Number(text) | Json::String(text)) => integer(text)?.and_then(|it| number::integer_bits(kind, it)),
        _ => None,
    };
    bits.ok_or_else(|| mismatch(json, &field.type_text()))
}

/// Parses an integer, which may be spelled like `5.0` or `1e3`.
///
/// # Errors
/// It is spelled like that, and so large that whatever wrote it may have rounded it.
fn integer(text: &str) -> Result<Option<i128>, PayloadError> {
    if let Ok(exact) = text.parse() {
        return Ok(Some(exact));
    }

    let Some(value) = text.parse::<f64>().ok().filter(|value| value.fract() == 0.0) else { return Ok(None) };
    if value.abs() >= MIN_INEXACT_INTEGER {
        return Err(PayloadError::new("write a large integer without a fraction or an exponent"));
    }
    Ok(format!("{value:.0}").parse().ok())
}

fn unknown_field(name: &str) -> PayloadError {
    PayloadError::new(format!("the schema has no field {}", excerpt(name)))
}

fn mismatch(json: &Json, expected: &str) -> PayloadError {
    PayloadError::new(format!("{} is not a value of type {expected}", excerpt(&json.to_string())))
}
