//! The descriptor form of a schema: an encoded `FileDescriptorProto` whose options are interpreted.
//!
//! This module converts the standard options, and those of `confluent/meta.proto`, which schemas use without importing
//! it. The others are left to [`custom_options`].

use std::sync::LazyLock;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use ottla_collections::{OrdSet, Order as _};
use prost::{DecodeError, Message as _};
use prost_reflect::{DescriptorPool, DynamicMessage, Kind, MessageDescriptor, ReflectMessage as _, Value};
use prost_types::uninterpreted_option::NamePart;
use prost_types::{DescriptorProto, EnumDescriptorProto, FileDescriptorProto, OneofOptions, UninterpretedOption};

use super::model::Model;
use super::options::Order;
use super::{builtin, custom_options, options, syntax};
use crate::SchemaError;

/// Describes `FileDescriptorProto`, with Confluent's extensions of its options.
static FILE_TYPE: LazyLock<MessageDescriptor> = LazyLock::new(|| {
    let mut meta = builtin::file("confluent/meta.proto").expect("the file is built in");
    // Treat `params` as a list of entries to preserve its order. A map would be printed in random order.
    meta.message_type.iter_mut().flat_map(|it| &mut it.nested_type).for_each(|entry| entry.options = None);
    let mut pool = DescriptorPool::global();
    pool.add_file_descriptor_proto(meta).expect("the built-in file is valid");
    pool.get_message_by_name("google.protobuf.FileDescriptorProto").expect("the global pool has descriptor.proto")
});

/// Decodes a descriptor into the shape that parsed text has, so that it can be printed once
/// [`custom_options::decode`] has named its custom options.
///
/// # Errors
/// The bytes are not a `FileDescriptorProto`.
pub(super) fn parse(bytes: &[u8]) -> Result<FileDescriptorProto, SchemaError> {
    let decode = || -> Result<FileDescriptorProto, DecodeError> {
        let mut file = DynamicMessage::decode(FILE_TYPE.clone(), bytes)?;
        rewrite_options(&mut file, uninterpret)?;
        file.transcode_to()
    };

    let mut file = decode().map_err(|_| SchemaError::new("the base64 text is not a valid FileDescriptorProto"))?;
    if file.syntax().is_empty() {
        file.syntax = Some("proto2".to_owned());
    }

    for_each_message(&mut file.message_type, &mut |message| {
        for field in message.field.iter_mut().chain(&mut message.extension) {
            // Drop a `json_name` that equals the default, because some compilers set it on every field.
            let implied = syntax::camel_case(field.name());
            field.json_name.take_if(|name| *name == implied);
        }
    });

    file.extension.iter_mut().for_each(|extension| extension.json_name = None);
    Ok(file)
}

/// Returns a linked file's descriptor in base64. `imports` are the files that were found for it.
pub(super) fn serialize(file: &FileDescriptorProto, imports: &[FileDescriptorProto], model: &Model) -> String {
    let mut file = file.clone();
    custom_options::encode(&mut file, model);
    retain_imports(&mut file, imports.iter().map(FileDescriptorProto::name).collect());

    if syntax::is_proto3(&file) {
        file.enum_type.iter_mut().for_each(put_zero_first);
        for_each_message(&mut file.message_type, &mut |message| {
            message.enum_type.iter_mut().for_each(put_zero_first);
            // Like Confluent's registry, omit labels that do not appear in the source text.
            message.field.iter_mut().for_each(|it| it.label = syntax::written_label(it, true).map(i32::from));
        });
    }

    let file = interpreted(&file).expect("the parser limits nesting to less than the decoder accepts");
    STANDARD.encode(file.encode_to_vec())
}

/// Returns a parsed file with its options interpreted.
///
/// # Errors
/// The file is nested more deeply than the parser allows.
fn interpreted(file: &FileDescriptorProto) -> Result<DynamicMessage, DecodeError> {
    let mut dynamic = DynamicMessage::new(FILE_TYPE.clone());
    dynamic.transcode_from(file)?;
    rewrite_options(&mut dynamic, interpret)?;
    Ok(dynamic)
}

/// Removes repeated imports and those that are not `available`, because clients reject both.
fn retain_imports(file: &mut FileDescriptorProto, mut available: OrdSet<&str>) {
    let public: OrdSet<_> = std::mem::take(&mut file.public_dependency).into_iter().collect();
    let weak: OrdSet<_> = std::mem::take(&mut file.weak_dependency).into_iter().collect();
    let imports = (0_i32..).zip(std::mem::take(&mut file.dependency));
    for (new_index, (old_index, path)) in (0_i32..).zip(imports.filter(|(_, path)| available.remove(path.as_str()))) {
        if public.contains(&old_index) {
            file.public_dependency.push(new_index);
        }
        if weak.contains(&old_index) {
            file.weak_dependency.push(new_index);
        }
        file.dependency.push(path);
    }
}

/// Restores the order that `proto3` requires, since normalization puts negative values first.
fn put_zero_first(declaration: &mut EnumDescriptorProto) {
    declaration.value.order_by_key(|value| value.number() != 0);
}

fn for_each_message(messages: &mut [DescriptorProto], visit: &mut impl FnMut(&mut DescriptorProto)) {
    for message in messages {
        visit(message);
        for_each_message(&mut message.nested_type, visit);
    }
}

/// Applies `rewrite` to the options of a declaration and of all declarations in it.
fn rewrite_options(
    declaration: &mut DynamicMessage,
    rewrite: fn(&mut DynamicMessage) -> Result<(), DecodeError>,
) -> Result<(), DecodeError> {
    for (field, value) in declaration.fields_mut() {
        if let Value::List(elements) = value {
            for element in elements.iter_mut().filter_map(Value::as_message_mut) {
                rewrite_options(element, rewrite)?;
            }
        } else if let Value::Message(options) = value
            && field.name() == "options"
        {
            rewrite(options)?;
        }
    }

    Ok(())
}

/// Converts uninterpreted options to the corresponding descriptor fields. An unknown or ill-typed option has no
/// encoding, and is omitted.
fn interpret(message: &mut DynamicMessage) -> Result<(), DecodeError> {
    for option in take_written(message)? {
        let descriptor = message.descriptor();
        let parsed = match options::as_encoded(&option) {
            Some(bytes) => DynamicMessage::decode(descriptor, bytes).ok(),
            None => text_format(&option).and_then(|text| DynamicMessage::parse_text_format(descriptor, &text).ok()),
        };

        if let Some(parsed) = parsed {
            message.transcode_from(&parsed)?;
        }
    }
    Ok(())
}

/// Returns an option as a field in Protobuf's text format, if it is of a kind that is converted.
fn text_format(option: &UninterpretedOption) -> Option<String> {
    let value = options::value(option, Order::AsWritten).ok()?;

    // Escape non-ASCII bytes, because the text format's lexer can use a stack frame for each multi-byte character.
    let escape = |byte: u8| if byte.is_ascii() { char::from(byte).to_string() } else { format!("\\{byte:03o}") };
    let value: String = value.bytes().map(escape).collect();

    let (first, rest) = option.name.split_first()?;
    let name = first.name_part.trim_start_matches('.');
    match (first.is_extension, rest) {
        (false, []) if option.aggregate_value.is_none() => Some(format!("{name}: {value}")),
        (true, []) if name.starts_with("confluent.") => Some(format!("[{name}]: {value}")),
        (true, [member]) if name.starts_with("confluent.") => {
            Some(format!("[{name}] {{ {}: {value} }}", member.name_part))
        }
        _ => None,
    }
}

/// Converts each option field that is set back to an uninterpreted option.
fn uninterpret(message: &mut DynamicMessage) -> Result<(), DecodeError> {
    let mut written = take_written(message)?;
    let standard = message.fields().map(|(it, value)| (it.name().to_owned(), false, it.kind(), value));
    let custom = message.extensions().map(|(it, value)| (it.full_name().to_owned(), true, it.kind(), value));
    for (name_part, is_extension, kind, value) in standard.chain(custom) {
        let name = vec![NamePart { name_part, is_extension }];
        for value in value.as_list().unwrap_or(std::slice::from_ref(value)) {
            written.push(written_option(name.clone(), &kind, value));
        }
    }

    let mut unknown = Vec::<u8>::new();
    message.unknown_fields().for_each(|field| field.encode(&mut unknown));
    if !unknown.is_empty() {
        written.push(options::encoded(unknown));
    }

    *message = DynamicMessage::new(message.descriptor());
    message.transcode_from(&OneofOptions { uninterpreted_option: written })
}

/// Removes and returns the uninterpreted options. Every options message stores them under the same field number, so
/// `OneofOptions`, which has no other field, can decode them.
fn take_written(message: &mut DynamicMessage) -> Result<Vec<UninterpretedOption>, DecodeError> {
    let written: OneofOptions = message.transcode_to()?;
    message.clear_field_by_name("uninterpreted_option");
    Ok(written.uninterpreted_option)
}

fn written_option(name: Vec<NamePart>, kind: &Kind, value: &Value) -> UninterpretedOption {
    let symbol = value.as_enum_number().and_then(|number| kind.as_enum()?.get_value(number));
    UninterpretedOption {
        name,
        identifier_value: value.as_bool().map(|it| it.to_string()).or_else(|| symbol.map(|it| it.name().to_owned())),
        negative_int_value: value.as_enum_number().map(i64::from),
        string_value: value.as_str().map(|text| text.as_bytes().to_vec()),
        aggregate_value: value.as_message().map(DynamicMessage::to_text_format),
        ..UninterpretedOption::default()
    }
}
