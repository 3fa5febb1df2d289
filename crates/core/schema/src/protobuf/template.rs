//! Builds a message with a placeholder for every field, and for the first field of each oneof.

use prost_reflect::{DynamicMessage, FieldDescriptor, Kind, MessageDescriptor};

use super::logical;
use crate::json::Json;
use crate::limits::descend;
use crate::{Budget, TooComplex};

/// Returns `None` for a message in `path`, the enclosing messages, and for one without a default, such as `Any`.
pub(super) fn message(
    descriptor: &MessageDescriptor,
    path: &mut Vec<MessageDescriptor>,
    budget: &mut Budget,
) -> Result<Option<Json>, TooComplex> {
    if let Some(logical) = logical::of(descriptor) {
        return Ok(Some(logical.example()));
    }
    if descriptor.package_name() == "google.protobuf" {
        let default = serde_json::to_string(&DynamicMessage::new(descriptor.clone()));
        return Ok(default.and_then(|json| Json::parse(&json)).ok());
    }

    if path.contains(descriptor) {
        return Ok(None);
    }

    descend(path.len())?;
    path.push(descriptor.clone());

    let mut members = Vec::new();
    for field in descriptor.fields() {
        budget.spend(1 + field.name().len())?;
        if field.containing_oneof().is_none_or(|oneof| oneof.fields().next().as_ref() == Some(&field)) {
            members.extend(field_value(&field, path, budget)?.map(|value| (field.name().to_owned(), value)));
        }
    }

    path.pop();
    Ok(Some(Json::Object(members)))
}

fn field_value(
    field: &FieldDescriptor,
    path: &mut Vec<MessageDescriptor>,
    budget: &mut Budget,
) -> Result<Option<Json>, TooComplex> {
    #[allow(clippy::wildcard_enum_match_arm, reason = "the other kinds are numbers")]
    let value = match field.kind() {
        _ if field.is_map() => Some(Json::Object(Vec::new())),
        Kind::Message(inner) => message(&inner, path, budget)?,
        Kind::Enum(it) => Some(Json::String(it.default_value().name().to_owned())),
        Kind::Bool => Some(Json::Bool(false)),
        Kind::String | Kind::Bytes => Some(Json::String(String::new())),
        _ => Some(Json::Number("0".to_owned())),
    };
    budget.spend(value.as_ref().and_then(Json::as_str).map_or(0, str::len))?;
    Ok(if field.is_list() { Some(Json::Array(value.into_iter().collect())) } else { value })
}
