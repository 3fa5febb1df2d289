//! Checks a payload against a message by walking the wire format, without building any values.

use prost::encoding::{WireType, decode_key, decode_varint};
use prost_types::field_descriptor_proto::{Label, Type};

use super::model::{Field, Message, Model};
use crate::limits::descend;
use crate::{Budget, PayloadError};

/// Checks that `payload` is an encoding of `message`. Unknown fields and extensions only have to be well formed.
///
/// # Errors
/// The first field that does not match.
pub(super) fn validate(
    model: &Model,
    message: &Message,
    mut payload: &[u8],
    budget: &mut Budget,
) -> Result<(), PayloadError> {
    Validator { model, budget }.message(message, &mut payload, None, 0)
}

struct Validator<'a> {
    model: &'a Model,
    budget: &'a mut Budget,
}

/// The number and the wire type that precede a value.
type Key = (u32, WireType);

impl Validator<'_> {
    /// Consumes fields up to the end of `bytes`, or up to the end of the group with the number `group`.
    fn message(
        &mut self,
        message: &Message,
        bytes: &mut &[u8],
        group: Option<u32>,
        depth: usize,
    ) -> Result<(), PayloadError> {
        let start = *bytes;
        let depth = descend(depth)?;
        let mut present = Vec::new();
        while let Some(key) = next_key(bytes, group)? {
            self.budget.spend(1)?;
            let Some(field) = message.field(key.0) else {
                self.skip(key, bytes, depth).map_err(|error| error.in_field(&format!("#{}", key.0)))?;
                continue;
            };

            let preceding = &start[..start.len() - bytes.len()];
            if let Err(error) = self.field(message, field, key.1, bytes, depth) {
                return Err(self.locate(error, field, preceding, depth));
            }

            if field.is_required() {
                present.push(field.number);
            }
        }

        check_required(message, present)
    }

    fn field(
        &mut self,
        parent: &Message,
        field: &Field,
        found: WireType,
        bytes: &mut &[u8],
        depth: usize,
    ) -> Result<(), PayloadError> {
        let model = self.model;
        let expected = wire_type(field.kind);
        if found == WireType::LengthDelimited && is_packable(field) {
            let mut values = delimited(bytes)?;
            while !values.is_empty() {
                self.skip((field.number, expected), &mut values, depth)?;
            }
            return Ok(());
        }

        if found != expected {
            let name = field.type_text();
            let found = describe(found);
            return Err(PayloadError::new(format!(
                "expected {name}, which is {}, but found {found}",
                describe(expected)
            )));
        }

        match field.message.map(|id| &model.messages[id]) {
            Some(group) if found == WireType::StartGroup => self.message(group, bytes, Some(field.number), depth),
            Some(message) => self.message(message, &mut delimited(bytes)?, None, depth),
            None if field.kind == Type::String && parent.is_proto3 => {
                let text = std::str::from_utf8(delimited(bytes)?);
                text.map(drop).map_err(|_| PayloadError::new("the string is not valid UTF-8"))
            }
            None => self.skip((field.number, found), bytes, depth),
        }
    }

    /// Consumes one value of any type.
    fn skip(&mut self, (number, found): Key, bytes: &mut &[u8], depth: usize) -> Result<(), PayloadError> {
        match found {
            WireType::Varint => varint(bytes).map(drop),
            WireType::SixtyFourBit => take(bytes, 8).map(drop),
            WireType::ThirtyTwoBit => take(bytes, 4).map(drop),
            WireType::LengthDelimited => delimited(bytes).map(drop),
            WireType::StartGroup => self.message(&Message::default(), bytes, Some(number), depth),
            WireType::EndGroup => Err(PayloadError::new("an end-group tag has no matching start-group tag")),
        }
    }

    /// Adds a field to the path of an error. `preceding` holds the message's bytes before the failing value. The index
    /// of a repeated element is computed from those bytes, so that valid payloads need no counters.
    fn locate(&mut self, error: PayloadError, field: &Field, mut preceding: &[u8], depth: usize) -> PayloadError {
        if field.label != Some(Label::Repeated) || is_packable(field) {
            return error.in_field(&field.name);
        }

        let mut index = 0;
        while let Ok(Some(key)) = next_key(&mut preceding, None)
            && self.skip(key, &mut preceding, depth).is_ok()
        {
            index += usize::from(key.0 == field.number);
        }

        error.at_index(index).in_field(&field.name)
    }
}

/// Returns the next key, or `None` at the end of the message or the group.
fn next_key(bytes: &mut &[u8], group: Option<u32>) -> Result<Option<Key>, PayloadError> {
    if bytes.is_empty() {
        return if group.is_none() { Ok(None) } else { Err(PayloadError::new("the group has no end tag")) };
    }
    let (number, found) = decode_key(bytes).map_err(|_| PayloadError::new("a field's tag is malformed"))?;
    Ok((found != WireType::EndGroup || group != Some(number)).then_some((number, found)))
}

fn check_required(message: &Message, mut present: Vec<u32>) -> Result<(), PayloadError> {
    present.sort_unstable();
    present.dedup();

    if present.len() == message.required_count {
        return Ok(());
    }

    let missing = message.fields.iter().find(|it| it.is_required() && present.binary_search(&it.number).is_err());
    missing.map_or(Ok(()), |field| Err(PayloadError::new("the required field is missing").in_field(&field.name)))
}

fn varint(bytes: &mut &[u8]) -> Result<u64, PayloadError> {
    decode_varint(bytes).map_err(|_| PayloadError::new("a varint is truncated or too long"))
}

fn delimited<'a>(bytes: &mut &'a [u8]) -> Result<&'a [u8], PayloadError> {
    let length = varint(bytes)?;
    take(bytes, length)
}

fn take<'a>(bytes: &mut &'a [u8], length: u64) -> Result<&'a [u8], PayloadError> {
    let all: &'a [u8] = bytes;
    let Some((value, rest)) = usize::try_from(length).ok().and_then(|length| all.split_at_checked(length)) else {
        return Err(PayloadError::new(format!("the value needs {length} bytes, but {} remain", all.len())));
    };

    *bytes = rest;
    Ok(value)
}

/// Returns whether the field may be packed. Parsers accept both encodings, whatever the option `packed` says.
fn is_packable(field: &Field) -> bool {
    field.label == Some(Label::Repeated)
        && !matches!(wire_type(field.kind), WireType::LengthDelimited | WireType::StartGroup)
}

const fn wire_type(kind: Type) -> WireType {
    match kind {
        Type::Int32
        | Type::Int64
        | Type::Uint32
        | Type::Uint64
        | Type::Sint32
        | Type::Sint64
        | Type::Bool
        | Type::Enum => WireType::Varint,
        Type::Fixed64 | Type::Sfixed64 | Type::Double => WireType::SixtyFourBit,
        Type::Fixed32 | Type::Sfixed32 | Type::Float => WireType::ThirtyTwoBit,
        Type::String | Type::Bytes | Type::Message => WireType::LengthDelimited,
        Type::Group => WireType::StartGroup,
    }
}

const fn describe(wire_type: WireType) -> &'static str {
    match wire_type {
        WireType::Varint => "a varint",
        WireType::SixtyFourBit => "a 64-bit value",
        WireType::ThirtyTwoBit => "a 32-bit value",
        WireType::LengthDelimited => "a length-delimited value",
        WireType::StartGroup => "a group",
        WireType::EndGroup => "the end of a group",
    }
}
