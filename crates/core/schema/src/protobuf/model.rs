//! The messages of a schema and its imports, with resolved types.

use std::collections::BTreeMap;

use prost_types::field_descriptor_proto::{Label, Type};

use super::syntax;
use crate::limits::excerpt;

/// A position in [`Model::messages`].
pub(super) type MessageId = usize;

/// All messages that a schema can use.
#[derive(Debug, Default)]
pub(super) struct Model {
    /// The package of the schema's own file, or an empty string.
    pub(super) package: String,
    pub(super) messages: Vec<Message>,
    /// The messages by full name.
    pub(super) ids: BTreeMap<String, MessageId>,
    /// The top-level messages of the schema's own file.
    pub(super) top_level: Children,
}

/// The messages that are declared directly in a file or a message.
#[derive(Debug, Default)]
pub(super) struct Children {
    /// The messages declared by a `message` statement, in order.
    pub(super) explicit: Vec<MessageId>,
    /// The number of messages declared implicitly by a map or a group.
    pub(super) implicit_count: usize,
}

/// A message, a group or a map entry.
#[derive(Debug, Default)]
pub(super) struct Message {
    /// The full name, without a leading dot.
    pub(super) name: String,
    /// The length of the package and its dot at the start of `name`.
    pub(super) package_bytes: usize,
    pub(super) is_imported: bool,
    pub(super) is_proto3: bool,
    /// If set, `fields` is exactly the key and the value.
    pub(super) is_map_entry: bool,
    /// Whether a map or a group declares it.
    pub(super) is_implicit: bool,
    /// Sorted by number. If several fields share a number, only the first is kept.
    pub(super) fields: Vec<Field>,
    pub(super) required_count: usize,
    /// The names of the oneofs that the text declares.
    pub(super) oneofs: Vec<String>,
    pub(super) children: Children,
}

/// A field of a message.
#[derive(Debug)]
pub(super) struct Field {
    pub(super) name: String,
    pub(super) number: u32,
    /// The label as written. A map is repeated.
    pub(super) label: Option<Label>,
    pub(super) kind: Type,
    /// The full name of a message or an enum. Empty for other types.
    pub(super) type_name: String,
    /// The type of a message, group or map field.
    pub(super) message: Option<MessageId>,
    /// A position in [`Message::oneofs`].
    pub(super) oneof: Option<usize>,
}

impl Model {
    /// Returns the message selected by `indexes`, the message indexes of a record.
    ///
    /// Java clients count the `message` statements of the stored text. Other clients count the messages of a
    /// descriptor, including map entries, which usually precede the nested messages. If both interpretations are valid,
    /// the Java one is used.
    pub(super) fn at(&self, indexes: &[u32]) -> Option<&Message> {
        let mut found: Option<&Message> = None;
        for index in indexes {
            let Children { explicit, implicit_count } = found.map_or(&self.top_level, |parent| &parent.children);
            let index = usize::try_from(*index).ok()?;
            let id = explicit.get(index).or_else(|| explicit.get(index.checked_sub(*implicit_count)?))?;
            found = Some(&self.messages[*id]);
        }
        found
    }

    /// Returns the indexes of a message in the schema's own file. The name may omit the package.
    pub(super) fn indexes_of(&self, name: &str) -> Option<Vec<u32>> {
        let target = self.own(name.strip_prefix('.').unwrap_or(name)).or_else(|| self.own_by_local_name(name))?;
        let mut children = &self.top_level;
        let mut indexes = Vec::new();
        for part in target.local_name().split('.') {
            let mut siblings = (0_u32..).zip(children.explicit.iter().map(|id| &self.messages[*id]));
            let (index, message) = siblings.find(|(_, message)| syntax::simple_name(&message.name) == part)?;
            indexes.push(index);
            children = &message.children;
        }

        Some(indexes)
    }

    /// Returns a message of the schema's own file, given its name without the package.
    pub(super) fn own_by_local_name(&self, name: &str) -> Option<&Message> {
        self.own(&syntax::qualify(&self.package, name))
    }

    /// Returns the key and the value, if the field is a map.
    pub(super) fn map_entry(&self, field: &Field) -> Option<(&Field, &Field)> {
        let entry = &self.messages[field.message?];
        let [key, value] = entry.fields.as_slice() else { return None };
        (entry.is_map_entry && field.label == Some(Label::Repeated)).then_some((key, value))
    }

    /// Returns a field's label and type for use in an error message, as in `repeated int32`.
    pub(super) fn describe_type(&self, field: &Field) -> String {
        match self.map_entry(field) {
            Some((key, value)) => format!("map<{}, {}>", key.type_text(), value.type_text()),
            None => format!("{}{}", syntax::label_prefix(field.label), field.type_text()),
        }
    }

    fn own(&self, name: &str) -> Option<&Message> {
        self.ids.get(name).map(|id| &self.messages[*id]).filter(|message| !message.is_imported)
    }
}

impl Message {
    /// Returns the name without the package, as in `Order.Item`.
    pub(super) fn local_name(&self) -> &str {
        &self.name[self.package_bytes..]
    }

    /// Returns the field with this number.
    pub(super) fn field(&self, number: u32) -> Option<&Field> {
        self.fields.binary_search_by_key(&number, |field| field.number).ok().map(|at| &self.fields[at])
    }

    /// Returns the name of the oneof that contains `field`, which must be a field of this message.
    pub(super) fn oneof_of(&self, field: &Field) -> Option<&str> {
        self.oneofs.get(field.oneof?).map(String::as_str)
    }
}

impl Field {
    pub(super) fn is_required(&self) -> bool {
        self.label == Some(Label::Required)
    }

    /// Returns the type for use in an error message.
    pub(super) fn type_text(&self) -> String {
        let prefix = if self.kind == Type::Group { "group " } else { "" };
        if self.type_name.is_empty() {
            syntax::keyword(self.kind)
        } else {
            prefix.to_owned() + &excerpt(&self.type_name)
        }
    }
}
