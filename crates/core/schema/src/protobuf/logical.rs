//! Converts the messages that stand for decimals, dates and times. The canonical JSON mapping covers only the
//! well-known types in `google.protobuf`.

use prost_reflect::MessageDescriptor;

use crate::PayloadError;
use crate::json::Json;
use crate::logical::{Binary, Conversion, Kind, Logical};

/// Returns the logical type of a message with this full name, and the fields that the message must have.
pub(super) fn by_name(name: &str) -> Option<(Kind, &'static [&'static str])> {
    Some(match name {
        "confluent.type.Decimal" => (Kind::ScaledDecimal { has_precision: true }, &["value", "precision", "scale"]),
        "google.type.Decimal" => (Kind::DecimalString, &["value"]),
        "google.type.Date" => (Kind::DateFields, &["year", "month", "day"]),
        "google.type.TimeOfDay" => (Kind::TimeFields, &["hours", "minutes", "seconds", "nanos"]),
        // Connect's converter nests Debezium's message in the message that uses it.
        _ if name.ends_with(".VariableScaleDecimal") => {
            (Kind::ScaledDecimal { has_precision: false }, &["scale", "value"])
        }
        _ => return None,
    })
}

pub(super) fn of(message: &MessageDescriptor) -> Option<Logical> {
    let (kind, names) = by_name(message.full_name())?;
    let is_expected = |(field, name): (prost_reflect::FieldDescriptor, &&str)| {
        let expected = match *name {
            "value" if kind == Kind::DecimalString => prost_reflect::Kind::String,
            "value" => prost_reflect::Kind::Bytes,
            "precision" => prost_reflect::Kind::Uint32,
            _ => prost_reflect::Kind::Int32,
        };
        field.name() == *name && field.kind() == expected && !field.is_list()
    };

    let has_fields = message.fields().len() == names.len() && message.fields().zip(names).all(is_expected);
    has_fields.then_some(Logical { kind, binary: Binary::Base64 })
}

/// Converts between the canonical JSON of `message` and JSON in which the logical types have their own shapes.
pub(super) fn convert(message: &MessageDescriptor, json: &str, conversion: Conversion) -> Result<String, PayloadError> {
    let mut value = Json::parse(json).map_err(|error| PayloadError::new(format!("invalid JSON: {error}")))?;
    convert_message(message, &mut value, conversion)?;
    Ok(value.to_string())
}

/// Skips whatever does not match the schema, which the encoder then reports. The JSON's depth bounds the recursion.
fn convert_message(message: &MessageDescriptor, value: &mut Json, conversion: Conversion) -> Result<(), PayloadError> {
    if let Some(logical) = of(message) {
        return logical.convert(conversion, value);
    }

    // The fields of an `Any` are those of the message that it contains.
    let url =
        if message.full_name() == "google.protobuf.Any" { value.get("@type").and_then(Json::as_str) } else { None };
    let packed = url.and_then(|url| message.parent_pool().get_message_by_name(url.rsplit('/').next()?));
    let message = packed.as_ref().unwrap_or(message);

    let Json::Object(members) = value else { return Ok(()) };
    for (name, value) in members {
        let field = message.get_field_by_name(name).or_else(|| message.get_field_by_json_name(name));
        let kind = field.map(|it| it.kind()).or_else(|| Some(message.get_extension_by_json_name(name)?.kind()));
        if conversion == Conversion::Encode && kind.as_ref().is_some_and(is_long) && may_be_rounded(value) {
            return Err(PayloadError::new("write a large integer without a fraction or an exponent").in_field(name));
        }

        if message.package_name() != "google.protobuf"
            && let Some(prost_reflect::Kind::Message(inner)) = kind
        {
            convert_field(&inner, value, conversion).map_err(|error| error.in_field(name))?;
        }
    }

    Ok(())
}

/// Returns whether a field holds 64-bit integers, directly or as a wrapper or a map.
fn is_long(kind: &prost_reflect::Kind) -> bool {
    use prost_reflect::Kind::{Fixed64, Int64, Message, Sfixed64, Sint64, Uint64};
    let Message(message) = kind else { return matches!(kind, Int64 | Uint64 | Sint64 | Fixed64 | Sfixed64) };
    matches!(message.full_name(), "google.protobuf.Int64Value" | "google.protobuf.UInt64Value")
        || (message.is_map_entry() && is_long(&message.map_entry_value_field().kind()))
}

/// The encoder reads a number with a fraction or an exponent as a double, which has only 53 bits.
fn may_be_rounded(value: &Json) -> bool {
    match value {
        Json::Number(text) => {
            text.contains(['.', 'e', 'E']) && text.parse().is_ok_and(|it: f64| it.abs() >= 2_f64.powi(53))
        }
        Json::Array(items) => items.iter().any(may_be_rounded),
        Json::Object(entries) => entries.iter().any(|(_, item)| may_be_rounded(item)),
        Json::Null | Json::Bool(_) | Json::String(_) => false,
    }
}

fn convert_field(message: &MessageDescriptor, value: &mut Json, conversion: Conversion) -> Result<(), PayloadError> {
    match value {
        Json::Array(items) => items.iter_mut().enumerate().try_for_each(|(index, item)| {
            convert_message(message, item, conversion).map_err(|error| error.at_index(index))
        }),
        Json::Object(entries) if message.is_map_entry() => {
            let prost_reflect::Kind::Message(inner) = message.map_entry_value_field().kind() else { return Ok(()) };
            entries.iter_mut().try_for_each(|(key, item)| {
                convert_message(&inner, item, conversion).map_err(|error| error.in_field(key))
            })
        }
        Json::Null | Json::Bool(_) | Json::Number(_) | Json::String(_) | Json::Object(_) => {
            convert_message(message, value, conversion)
        }
    }
}
