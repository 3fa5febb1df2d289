//! Builds a message with a placeholder for every field, and for the first field of each oneof.

use ottla_collections::OrdSet;
use prost_types::field_descriptor_proto::Type;

use super::decode::decode;
use super::logical;
use super::model::{Field, Message, Model};
use super::shape::Shape;
use crate::json::Json;
use crate::limits::descend;
use crate::{Budget, PayloadError};

/// Returns `None` for a message in `path`, the enclosing messages, and for `Any`, which has no default.
pub(super) fn message<'a>(
    model: &'a Model,
    message: &'a Message,
    path: &mut Vec<&'a str>,
    budget: &mut Budget,
) -> Result<Option<Json>, PayloadError> {
    if let Some(logical) = logical::of(message) {
        return Ok(Some(logical.example()));
    }
    match Shape::of(message) {
        Shape::Any => return Ok(None),
        Shape::Value => return Ok(Some(Json::Null)),
        _ if message.name.starts_with("google.protobuf.") => return decode(model, message, &[], budget).map(Some),
        Shape::Fields | Shape::Empty | Shape::Text | Shape::Field(_) => {}
    }

    if path.contains(&message.name.as_str()) {
        return Ok(None);
    }

    descend(path.len())?;
    path.push(&message.name);

    let mut members = Vec::new();
    let mut oneofs = OrdSet::new();
    for field in &message.fields {
        budget.spend(1 + field.name.len())?;
        if field.oneof.is_none_or(|oneof| oneofs.insert(oneof)) {
            members.extend(field_value(model, field, path, budget)?.map(|value| (field.name.clone(), value)));
        }
    }

    path.pop();
    Ok(Some(Json::Object(members)))
}

fn field_value<'a>(
    model: &'a Model,
    field: &Field,
    path: &mut Vec<&'a str>,
    budget: &mut Budget,
) -> Result<Option<Json>, PayloadError> {
    if model.map_entry(field).is_some() {
        return Ok(Some(Json::Object(Vec::new())));
    }

    let value = match (model.message_of(field), field.kind) {
        (Some(inner), _) => message(model, inner, path, budget)?,
        (None, Type::Enum) => model.default_symbol(field).map(|name| Json::String(name.to_owned())),
        (None, Type::Bool) => Some(Json::Bool(false)),
        (None, Type::String | Type::Bytes) => Some(Json::String(String::new())),
        (None, _) => Some(Json::Number("0".to_owned())),
    };
    budget.spend(value.as_ref().and_then(Json::as_str).map_or(0, str::len))?;
    Ok(if field.is_repeated() { Some(Json::Array(value.into_iter().collect())) } else { value })
}
