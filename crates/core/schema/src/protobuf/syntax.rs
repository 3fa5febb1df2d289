//! How the constructs of `.proto` text appear in a descriptor.
//!
//! A map is a repeated field of a nested entry message. The entry is *folded* if the text says `map<K, V>`; the parser
//! then sets `MessageOptions::map_entry`. If the text declares the entry message explicitly, `map_entry` stays an
//! uninterpreted option, like any other.

use ottla_collections::{OrdMap, OrdSet};
use prost_types::field_descriptor_proto::{Label, Type};
use prost_types::{DescriptorProto, FieldDescriptorProto, FileDescriptorProto, MessageOptions};

use super::options;

/// The messages of one scope, by how they are declared.
pub(super) struct Declarations<'a> {
    /// The messages declared by a `message` statement, in order.
    pub(super) explicit: Vec<&'a DescriptorProto>,
    /// The messages declared implicitly by a map or a group, by name.
    pub(super) implicit: OrdMap<&'a str, &'a DescriptorProto>,
}

impl<'a> Declarations<'a> {
    /// Classifies `messages`, given the fields and extensions of the same scope.
    pub(super) fn new(messages: &'a [DescriptorProto], fields: impl Iterator<Item = &'a FieldDescriptorProto>) -> Self {
        let groups = group_names(fields);
        let (implicit, explicit): (Vec<_>, Vec<_>) = messages.iter().partition(|it| is_implicit(it, &groups));
        Self { explicit, implicit: implicit.into_iter().map(|message| (message.name(), message)).collect() }
    }
}

/// Returns the simple names of the messages that the groups among `fields` declare.
pub(super) fn group_names<'a>(fields: impl Iterator<Item = &'a FieldDescriptorProto>) -> OrdSet<&'a str> {
    fields.filter(|field| field.r#type() == Type::Group).map(|field| simple_name(field.type_name())).collect()
}

/// Returns whether the message is declared by a map or a group. `groups` names the groups in the message's scope.
pub(super) fn is_implicit(message: &DescriptorProto, groups: &OrdSet<&str>) -> bool {
    is_folded(message) || groups.contains(message.name())
}

/// Returns whether the message is a map entry, folded or not.
pub(super) fn is_map_entry(message: &DescriptorProto) -> bool {
    let mut written = message.options.iter().flat_map(|it| &it.uninterpreted_option);
    is_folded(message) || written.any(|it| options::name(it) == "map_entry" && it.identifier_value() != "false")
}

/// Returns whether the file has `proto3` syntax.
pub(super) fn is_proto3(file: &FileDescriptorProto) -> bool {
    file.syntax() == "proto3"
}

/// Returns the label that precedes the field in text. A map has none, but is reported as repeated.
pub(super) fn written_label(field: &FieldDescriptorProto, is_proto3: bool) -> Option<Label> {
    let is_implied = field.label() == Label::Optional && (is_proto3 || field.oneof_index.is_some());
    (!is_implied || field.proto3_optional()).then(|| field.label())
}

/// Returns the index of the field's oneof. The synthetic oneof of a `proto3` optional field does not count.
pub(super) fn written_oneof(field: &FieldDescriptorProto) -> Option<usize> {
    if field.proto3_optional() {
        return None;
    }
    usize::try_from(field.oneof_index?).ok()
}

/// Returns whether a linked field is singular, and differs from its default value when it is absent.
pub(super) fn has_presence(field: &FieldDescriptorProto, is_proto3: bool) -> bool {
    let is_plain_scalar = field.r#type() != Type::Message && field.oneof_index.is_none() && field.extendee.is_none();
    field.label() != Label::Repeated && !(is_proto3 && is_plain_scalar)
}

/// Returns the field's option `packed`. Only built-in files have it interpreted.
pub(super) fn packed_option(field: &FieldDescriptorProto) -> Option<bool> {
    let declared = field.options.as_ref()?;
    let written = declared.uninterpreted_option.iter().find(|option| options::name(option) == "packed");
    written.map(|option| option.identifier_value() == "true").or(declared.packed)
}

/// Returns a label's keyword and a space, or nothing.
pub(super) const fn label_prefix(label: Option<Label>) -> &'static str {
    match label {
        Some(Label::Optional) => "optional ",
        Some(Label::Required) => "required ",
        Some(Label::Repeated) => "repeated ",
        None => "",
    }
}

/// Returns the keyword of a type, such as `int32`.
pub(super) fn keyword(kind: Type) -> String {
    kind.as_str_name().trim_start_matches("TYPE_").to_ascii_lowercase()
}

/// Returns the last part of a dotted name.
pub(super) fn simple_name(name: &str) -> &str {
    name.rsplit_once('.').map_or(name, |(_, last)| last)
}

/// Returns the full name of `name` in `scope`, without a leading dot.
pub(super) fn qualify(scope: &str, name: &str) -> String {
    if scope.is_empty() { name.to_owned() } else { format!("{scope}.{name}") }
}

/// Returns the name that JSON uses for a field without the option `json_name`.
pub(super) fn camel_case(name: &str) -> String {
    let mut is_word_start = false;
    let letters = name.chars().filter_map(|c| {
        let follows_underscore = std::mem::replace(&mut is_word_start, c == '_');
        (c != '_').then_some(if follows_underscore { c.to_ascii_uppercase() } else { c })
    });
    letters.collect()
}

/// Returns a copy of a linked file in which maps are folded where possible, as if written as `map<K, V>`.
pub(super) fn with_folded_maps(file: &FileDescriptorProto) -> FileDescriptorProto {
    let mut folded = file.clone();
    folded.message_type.iter_mut().for_each(|message| fold_maps(message, file.package()));
    folded
}

fn fold_maps(message: &mut DescriptorProto, scope: &str) {
    let scope = qualify(scope, message.name());
    message.nested_type.iter_mut().for_each(|nested| fold_maps(nested, &scope));

    let entries = message.nested_type.iter_mut().filter(|nested| is_map_entry(nested));
    let mut entries: OrdMap<_, _> = entries.map(|entry| (format!(".{scope}.{}", entry.name()), entry)).collect();
    for field in message.field.iter_mut().filter(|it| it.label() == Label::Repeated && it.r#type() == Type::Message) {
        // Folding derives the entry's name from the field, so fold only entries that already have that name.
        let name = camel_case(&format!("_{}Entry", field.name().trim_end_matches('_')));
        if simple_name(field.type_name()) == name
            && let Some(entry) = entries.remove(field.type_name())
        {
            entry.options = Some(MessageOptions { map_entry: Some(true), ..MessageOptions::default() });
            field.type_name = Some(name);
        }
    }
}

fn is_folded(message: &DescriptorProto) -> bool {
    message.options.as_ref().is_some_and(MessageOptions::map_entry)
}
