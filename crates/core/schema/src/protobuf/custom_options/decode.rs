//! Converts the bytes of options to text.

use std::fmt::{Debug, Display};

use ottla_collections::Order as _;
use prost_types::UninterpretedOption;
use prost_types::field_descriptor_proto::Type;
use prost_types::uninterpreted_option::NamePart;

use crate::protobuf::encoding::{Stored, read_fields};
use crate::protobuf::model::{Field, Message, Model};
use crate::protobuf::number;
use crate::protobuf::options::{self, MAX_AGGREGATE_DEPTH};
use crate::{Budget, PayloadError, TooComplex};

/// Returns one option for each value of an extension of `extendee` in `bytes`.
pub(super) fn options(
    model: &Model,
    extendee: &Message,
    bytes: &[u8],
    budget: &mut Budget,
) -> Result<Vec<UninterpretedOption>, PayloadError> {
    let mut written = Vec::new();
    for (number, values) in read_fields(extendee, bytes, budget)? {
        let Some(field) = extendee.extensions.get(&number) else { continue };
        for stored in &values {
            let text = value(model, field, stored, 1, budget).map_err(|error| error.in_field(&field.name))?;
            let name = NamePart { name_part: field.name.trim_matches(['[', ']']).to_owned(), is_extension: true };

            let mut option = UninterpretedOption { name: vec![name], ..UninterpretedOption::default() };
            match text.strip_prefix('{').and_then(|rest| rest.strip_suffix('}')) {
                Some(members) => option.aggregate_value = Some(members.to_owned()),
                // An identifier is printed as it is, so it can carry any literal.
                None => option.identifier_value = Some(text),
            }
            written.push(option);
        }
    }

    Ok(written)
}

fn value(
    model: &Model,
    field: &Field,
    stored: &Stored<'_>,
    depth: usize,
    budget: &mut Budget,
) -> Result<String, PayloadError> {
    let text = match model.message_of(field) {
        Some(message) => aggregate(model, message, stored.bytes(), depth, budget)?,
        None => scalar(model, field, stored),
    };
    budget.spend(1 + (field.name.len() + text.len()) / 16)?;
    Ok(text)
}

fn aggregate(
    model: &Model,
    message: &Message,
    bytes: &[u8],
    depth: usize,
    budget: &mut Budget,
) -> Result<String, PayloadError> {
    if depth > MAX_AGGREGATE_DEPTH {
        return Err(TooComplex.into());
    }

    let mut members = Vec::new();
    for (number, values) in read_fields(message, bytes, budget)? {
        let field = message.field_or_extension(number).expect("only known fields are read");
        let mut texts = Vec::new();
        for stored in values.iter().filter(|stored| !stored.is_implied(field)) {
            texts.push(value(model, field, stored, depth + 1, budget)?);
        }

        if model.map_entry(field).is_some() {
            texts.order();
        }

        let name = &field.name;
        match texts.as_slice() {
            [] => {}
            [only] if !field.is_repeated() => members.push(format!("{name}: {only}")),
            several => members.push(format!("{name}: [{}]", several.join(", "))),
        }
    }

    Ok(format!("{{{}}}", members.join(", ")))
}

fn scalar(model: &Model, field: &Field, stored: &Stored<'_>) -> String {
    let bits = stored.bits();
    let integer = number::integer(field.kind, bits);

    #[allow(clippy::wildcard_enum_match_arm, reason = "the other types are integers and enums")]
    match field.kind {
        Type::String | Type::Bytes => options::quote(stored.bytes()),
        Type::Bool => (bits != 0).to_string(),
        Type::Float => float(number::float(bits)),
        Type::Double => float(f64::from_bits(bits)),
        _ => model.symbol(field, integer).map_or_else(|| integer.to_string(), str::to_owned),
    }
}

fn float(value: impl Debug + Display) -> String {
    let shortest = format!("{value:?}");
    // In an aggregate, the sign of an exponent would end the number.
    let literal = if shortest.contains("e-") { value.to_string() } else { shortest };
    literal.replace("inf", options::INFINITY).replace("NaN", "nan")
}
