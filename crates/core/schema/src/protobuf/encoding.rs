//! Protobuf's wire format, which payloads and the values of custom options share.

use std::borrow::Cow;

use ottla_collections::OrdMap;
use prost::encoding::{WireType, decode_key, decode_varint, encode_key, encode_varint};
use prost_types::field_descriptor_proto::Type;

use super::model::{Field, Message};
use super::number;
use crate::{Budget, PayloadError};

/// The number and the wire type that precede a value.
pub(super) type Key = (u32, WireType);

/// The values of a message's known fields, by number. Only a repeated field can have several, or none.
pub(super) type StoredFields<'a> = OrdMap<u32, Vec<Stored<'a>>>;

/// One value, without its key.
#[derive(Debug, Clone)]
pub(super) enum Stored<'a> {
    /// A varint, or a value of 32 or 64 bits.
    Bits(u64),
    /// A string, bytes, or the fields of a message or a group.
    Bytes(Cow<'a, [u8]>),
}

impl Stored<'_> {
    /// The default value of every type.
    pub(super) const DEFAULT: Stored<'static> = Stored::Bits(0);

    pub(super) const fn bits(&self) -> u64 {
        if let Self::Bits(bits) = self { *bits } else { 0 }
    }

    pub(super) fn bytes(&self) -> &[u8] {
        if let Self::Bytes(bytes) = self { bytes } else { &[] }
    }

    /// Returns whether a writer leaves this value of `field` out. A negative zero is not the default.
    pub(super) fn is_implied(&self, field: &Field) -> bool {
        !field.has_presence && !field.is_repeated() && self.bits() == 0 && self.bytes().is_empty()
    }

    /// Returns what orders this value among the keys of a map: integers by value, and strings by their bytes.
    pub(super) fn map_order(&self, key: &Field) -> (i128, Vec<u8>) {
        (number::integer(key.kind, self.bits()), self.bytes().to_vec())
    }
}

/// Splits a message into its known fields and extensions.
///
/// # Errors
/// The bytes are malformed, or a value has the wrong wire type.
pub(super) fn read_fields<'a>(
    message: &Message,
    mut bytes: &'a [u8],
    budget: &mut Budget,
) -> Result<StoredFields<'a>, PayloadError> {
    let mut fields = StoredFields::new();
    let mut set_members = OrdMap::new();
    while let Some((number, found)) = next_key(&mut bytes, None)? {
        let value = read_value(found, &mut bytes, budget)?;
        let Some(field) = message.field_or_extension(number) else { continue };

        if let Some(oneof) = field.oneof
            && let Some(previous) = set_members.insert(oneof, number)
            && previous != number
        {
            fields.remove(&previous);
        }

        let values = fields.entry(number).or_default();
        let expected = wire_type(field.kind);
        if found == expected {
            add_value(field, value, values);
        } else if found == WireType::LengthDelimited && is_packable(field) {
            let mut packed = value.bytes();
            while !packed.is_empty() {
                values.push(Stored::Bits(read_value(expected, &mut packed, budget)?.bits()));
            }
        } else {
            return Err(wrong_wire_type(field, found).in_field(&field.name));
        }
    }

    Ok(fields)
}

/// If a singular field occurs again, its messages are merged, and of other values the last one counts.
fn add_value<'a>(field: &Field, value: Stored<'a>, values: &mut Vec<Stored<'a>>) {
    let earlier = if field.is_repeated() { None } else { values.last_mut() };
    match earlier {
        None => values.push(value),
        Some(Stored::Bytes(earlier)) if field.message.is_some() => earlier.to_mut().extend_from_slice(value.bytes()),
        Some(earlier) => *earlier = value,
    }
}

fn read_value<'a>(found: WireType, bytes: &mut &'a [u8], budget: &mut Budget) -> Result<Stored<'a>, PayloadError> {
    let little_endian = |bytes: &[u8]| bytes.iter().rev().fold(0, |bits: u64, byte| (bits << 8) | u64::from(*byte));

    budget.spend(1)?;
    Ok(match found {
        WireType::Varint => Stored::Bits(varint(bytes)?),
        WireType::SixtyFourBit => Stored::Bits(little_endian(take(bytes, 8)?)),
        WireType::ThirtyTwoBit => Stored::Bits(little_endian(take(bytes, 4)?)),
        WireType::LengthDelimited => Stored::Bytes(delimited(bytes)?.into()),
        WireType::StartGroup => Stored::Bytes(group(bytes, budget)?.into()),
        WireType::EndGroup => return Err(unopened_group()),
    })
}

/// Consumes the rest of a group, and returns its fields.
fn group<'a>(bytes: &mut &'a [u8], budget: &mut Budget) -> Result<&'a [u8], PayloadError> {
    let start: &'a [u8] = bytes;
    let mut open_groups = 1_usize;
    loop {
        budget.spend(1)?;
        let fields = &start[..start.len() - bytes.len()];
        let (_, found) = next_key(bytes, None)?.ok_or_else(unclosed_group)?;
        match found {
            WireType::StartGroup => open_groups += 1,
            WireType::EndGroup if open_groups == 1 => return Ok(fields),
            WireType::EndGroup => open_groups -= 1,
            WireType::Varint | WireType::SixtyFourBit | WireType::ThirtyTwoBit | WireType::LengthDelimited => {
                read_value(found, bytes, budget)?;
            }
        }
    }
}

/// Appends one value of a field, with its key.
pub(super) fn write_field(field: &Field, value: &Stored<'_>, out: &mut Vec<u8>) {
    let wire_type = wire_type(field.kind);
    encode_key(field.number, wire_type, out);
    write_value(wire_type, value, out);

    if wire_type == WireType::StartGroup {
        encode_key(field.number, WireType::EndGroup, out);
    }
}

/// Appends the values of a repeated field.
pub(super) fn write_repeated(field: &Field, values: &[Stored<'_>], out: &mut Vec<u8>) {
    if !field.is_packed || !is_packable(field) || values.is_empty() {
        return values.iter().for_each(|value| write_field(field, value, out));
    }

    let mut packed = Vec::new();
    values.iter().for_each(|value| write_value(wire_type(field.kind), value, &mut packed));
    encode_key(field.number, WireType::LengthDelimited, out);
    write_value(WireType::LengthDelimited, &Stored::Bytes(packed.into()), out);
}

fn write_value(wire_type: WireType, value: &Stored<'_>, out: &mut Vec<u8>) {
    match wire_type {
        WireType::Varint => encode_varint(value.bits(), out),
        WireType::SixtyFourBit => out.extend(value.bits().to_le_bytes()),
        WireType::ThirtyTwoBit => out.extend_from_slice(&value.bits().to_le_bytes()[..4]),
        WireType::LengthDelimited => {
            encode_varint(value.bytes().len() as u64, out);
            out.extend_from_slice(value.bytes());
        }
        WireType::StartGroup | WireType::EndGroup => out.extend_from_slice(value.bytes()),
    }
}

/// Returns the next key, or `None` at the end of the message or of the group with the number `group`.
pub(super) fn next_key(bytes: &mut &[u8], group: Option<u32>) -> Result<Option<Key>, PayloadError> {
    if bytes.is_empty() {
        return if group.is_none() { Ok(None) } else { Err(unclosed_group()) };
    }
    let (number, found) = decode_key(bytes).map_err(|_| PayloadError::new("a field's tag is malformed"))?;
    Ok((found != WireType::EndGroup || group != Some(number)).then_some((number, found)))
}

pub(super) fn varint(bytes: &mut &[u8]) -> Result<u64, PayloadError> {
    decode_varint(bytes).map_err(|_| PayloadError::new("a varint is truncated or too long"))
}

pub(super) fn delimited<'a>(bytes: &mut &'a [u8]) -> Result<&'a [u8], PayloadError> {
    let length = varint(bytes)?;
    take(bytes, length)
}

pub(super) fn take<'a>(bytes: &mut &'a [u8], length: u64) -> Result<&'a [u8], PayloadError> {
    let all: &'a [u8] = bytes;
    let Some((value, rest)) = usize::try_from(length).ok().and_then(|length| all.split_at_checked(length)) else {
        return Err(PayloadError::new(format!("the value needs {length} bytes, but {} remain", all.len())));
    };

    *bytes = rest;
    Ok(value)
}

/// Returns whether the field may be packed. Parsers accept both encodings, whatever the option `packed` says.
pub(super) fn is_packable(field: &Field) -> bool {
    field.is_repeated() && !matches!(wire_type(field.kind), WireType::LengthDelimited | WireType::StartGroup)
}

pub(super) const fn wire_type(kind: Type) -> WireType {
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

pub(super) fn wrong_wire_type(field: &Field, found: WireType) -> PayloadError {
    let name = field.type_text();
    let expected = describe(wire_type(field.kind));
    PayloadError::new(format!("expected {name}, which is {expected}, but found {}", describe(found)))
}

pub(super) fn unopened_group() -> PayloadError {
    PayloadError::new("an end-group tag has no matching start-group tag")
}

fn unclosed_group() -> PayloadError {
    PayloadError::new("the group has no end tag")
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
