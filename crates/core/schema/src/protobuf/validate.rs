//! Checks a payload against a message by walking the wire format, without building any values.

use ottla_collections::Order as _;
use prost::encoding::WireType;
use prost_types::field_descriptor_proto::{Label, Type};

use super::encoding::{
    Key, delimited, is_packable, next_key, take, unopened_group, varint, wire_type, wrong_wire_type,
};
use super::model::{Field, Message, Model};
use crate::limits::descend;
use crate::{Budget, PayloadError};

/// Checks that `payload` is an encoding of `message`. Unknown fields and extensions only have to be well formed.
/// Returns the number of unknown fields.
///
/// # Errors
/// The first field that does not match.
pub(super) fn validate(
    model: &Model,
    message: &Message,
    mut payload: &[u8],
    budget: &mut Budget,
) -> Result<usize, PayloadError> {
    let mut validator = Validator { model, budget, unknown_fields: 0 };
    validator.message(message, &mut payload, None, 0)?;
    Ok(validator.unknown_fields)
}

struct Validator<'a> {
    model: &'a Model,
    budget: &'a mut Budget,
    unknown_fields: usize,
}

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
                self.unknown_fields += usize::from(!message.extensions.contains_key(&key.0));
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
            return Err(wrong_wire_type(field, found));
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
            WireType::EndGroup => Err(unopened_group()),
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

fn check_required(message: &Message, mut present: Vec<u32>) -> Result<(), PayloadError> {
    present.order();
    present.dedup();

    if present.len() == message.required_count {
        return Ok(());
    }

    let missing = message.fields.iter().find(|it| it.is_required() && present.binary_search(&it.number).is_err());
    missing.map_or(Ok(()), |field| Err(PayloadError::new("the required field is missing").in_field(&field.name)))
}
