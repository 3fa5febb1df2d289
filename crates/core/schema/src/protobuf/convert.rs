//! Converts payloads to and from Protobuf's canonical JSON mapping, with `prost-reflect`.

use std::fmt::Display;

use prost::Message as _;
use prost_reflect::{DescriptorPool, DynamicMessage, MessageDescriptor, ReflectMessage as _, SerializeOptions, Value};
use prost_types::{Any, FileDescriptorProto};

use super::descriptor;
use crate::limits::{descend, excerpt};
use crate::{Budget, PayloadError};

/// Builds a pool from linked files.
///
/// # Errors
/// The files break a rule that the registry does not enforce, such as the rule that field numbers must be unique.
pub(super) fn pool(files: &[FileDescriptorProto]) -> Result<DescriptorPool, PayloadError> {
    // The linker makes every file visible to all others. Emulate that with one file that re-exports them all.
    const ALL: &str = "all";

    let names: Vec<_> = (0..files.len()).map(|index| index.to_string()).collect();
    let mut prepared = vec![FileDescriptorProto {
        name: Some(ALL.to_owned()),
        dependency: names.clone(),
        public_dependency: (0..).take(names.len()).collect(),
        ..FileDescriptorProto::default()
    }];

    for (file, name) in files.iter().zip(names) {
        let file: FileDescriptorProto =
            descriptor::interpreted(file).and_then(|it| it.transcode_to()).map_err(error)?;
        prepared.push(FileDescriptorProto {
            name: Some(name),
            dependency: vec![ALL.to_owned()],
            public_dependency: Vec::new(),
            weak_dependency: Vec::new(),
            ..file
        });
    }

    let mut pool = DescriptorPool::new();
    pool.add_file_descriptor_protos(prepared)
        .map_err(|cause| error(format!("the schema cannot be used to convert payloads: {cause}")))?;
    Ok(pool)
}

/// Returns a payload as JSON, with the field names of the schema and with default values.
pub(super) fn decode(message: MessageDescriptor, payload: &[u8], budget: &mut Budget) -> Result<String, PayloadError> {
    let message = DynamicMessage::decode(message, payload).map_err(error)?;
    charge_message(&message, 0, budget)?;

    let options = SerializeOptions::new().use_proto_field_name(true).skip_default_fields(false);
    let mut json = Vec::new();
    message.serialize_with_options(&mut serde_json::Serializer::new(&mut json), &options).map_err(error)?;
    String::from_utf8(json).map_err(error)
}

/// Encodes JSON as a payload. Fields may use their schema names or their JSON names. Unknown fields are rejected.
pub(super) fn encode(message: MessageDescriptor, json: &str) -> Result<Vec<u8>, PayloadError> {
    let mut deserializer = serde_json::Deserializer::from_str(json);
    let mut track = serde_path_to_error::Track::new();
    let message =
        DynamicMessage::deserialize(message, serde_path_to_error::Deserializer::new(&mut deserializer, &mut track));
    let message = message.map_err(|cause| {
        let path = track.path();
        // Use an empty path for the top-level value, whose path would otherwise be printed as `.`.
        let path = if path.iter().len() == 0 { String::new() } else { excerpt(&path.to_string()) };
        PayloadError { path, ..error(cause) }
    })?;

    deserializer.end().map_err(error)?;
    Ok(message.encode_to_vec())
}

/// Charges `budget` for the work of printing a message. The payload's size does not bound that work, because the
/// serializer also prints absent fields, and resets its recursion limit for each `Any` that it unpacks.
fn charge_message(message: &DynamicMessage, depth: usize, budget: &mut Budget) -> Result<(), PayloadError> {
    let depth = descend(depth)?;
    let descriptor = message.descriptor();
    budget.spend(descriptor.fields().map(|field| 1 + field.name().len() / 8).sum())?;

    if descriptor.full_name() == "google.protobuf.Any" {
        let any: Any = message.transcode_to().map_err(error)?;
        budget.spend(any.value.len() / 8)?;

        let name = any.type_url.rsplit('/').next().unwrap_or_default();
        let unknown = || error(format!("the schema does not have the type {name} of an Any"));
        let packed = descriptor.parent_pool().get_message_by_name(name).ok_or_else(unknown)?;
        return charge_message(&DynamicMessage::decode(packed, any.value.as_slice()).map_err(error)?, depth, budget);
    }

    for (field, value) in message.fields() {
        charge_value(value, depth, budget).map_err(|error| error.in_field(field.name()))?;
    }

    message.extensions().try_for_each(|(_, value)| charge_value(value, depth, budget))
}

fn charge_value(value: &Value, depth: usize, budget: &mut Budget) -> Result<(), PayloadError> {
    let elements = value.as_list().unwrap_or(std::slice::from_ref(value));
    let map_values = value.as_map().into_iter().flat_map(|map| map.values());
    let mut messages = elements.iter().chain(map_values).filter_map(Value::as_message);
    messages.try_for_each(|message| charge_message(message, depth, budget))
}

fn error(cause: impl Display) -> PayloadError {
    PayloadError::new(excerpt(&cause.to_string()))
}
