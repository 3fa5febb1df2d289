//! The messages of a schema and its imports, with resolved types.

use std::sync::OnceLock;

use ottla_collections::OrdMap;
use prost_types::EnumDescriptorProto;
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
    pub(super) ids: OrdMap<String, MessageId>,
    /// The enums by full name.
    pub(super) enums: OrdMap<String, Enum>,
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
    /// The extensions that any file declares, by number. None has the number of a field.
    pub(super) extensions: OrdMap<u32, Field>,
    /// The numbers of the fields and extensions by name. Built on first use, because most schemas are only compared.
    pub(super) numbers: OnceLock<OrdMap<String, u32>>,
}

/// The values of an enum.
#[derive(Debug)]
pub(super) struct Enum {
    /// The number of the first value.
    default: i32,
    /// The first name of each number.
    names: OrdMap<i32, String>,
    numbers: OrdMap<String, i32>,
}

/// A field or an extension of a message.
#[derive(Debug)]
pub(super) struct Field {
    /// An extension has its full name in brackets, as in JSON and in the text format.
    pub(super) name: String,
    /// The option `json_name`.
    pub(super) json_name: Option<String>,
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
    /// Whether the field is singular, and differs from its default value when it is absent.
    pub(super) has_presence: bool,
    /// Whether to pack the values, if they can be packed.
    pub(super) is_packed: bool,
}

impl Model {
    /// Returns the message selected by `indexes`, which count the `message` statements of the stored text.
    pub(super) fn at(&self, indexes: &[u32]) -> Option<&Message> {
        let mut found: Option<&Message> = None;
        for index in indexes {
            let children = found.map_or(&self.top_level, |parent| &parent.children);
            found = Some(&self.messages[*children.explicit.get(usize::try_from(*index).ok()?)?]);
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

    /// Returns the message with this full name.
    pub(super) fn named(&self, name: &str) -> Option<&Message> {
        self.ids.get(name).map(|id| &self.messages[*id])
    }

    /// Returns the type of a message, group or map field.
    pub(super) fn message_of(&self, field: &Field) -> Option<&Message> {
        field.message.map(|id| &self.messages[id])
    }

    /// Returns the name of a number, if the field is an enum that has it.
    pub(super) fn symbol(&self, field: &Field, number: i128) -> Option<&str> {
        self.enums.get(&field.type_name)?.names.get(&i32::try_from(number).ok()?).map(String::as_str)
    }

    /// The inverse of [`Self::symbol`].
    pub(super) fn symbol_number(&self, field: &Field, name: &str) -> Option<i128> {
        self.enums.get(&field.type_name)?.numbers.get(name).copied().map(i128::from)
    }

    /// Returns the name of the first value, if the field is an enum.
    pub(super) fn default_symbol(&self, field: &Field) -> Option<&str> {
        self.symbol(field, self.enums.get(&field.type_name)?.default.into())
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
        self.named(name).filter(|message| !message.is_imported)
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

    /// Like [`Self::field`], but also finds an extension.
    pub(super) fn field_or_extension(&self, number: u32) -> Option<&Field> {
        self.field(number).or_else(|| self.extensions.get(&number))
    }

    /// Returns the field or the extension with this name, or else the field with this JSON name.
    pub(super) fn field_named(&self, name: &str) -> Option<&Field> {
        let numbers = self.numbers.get_or_init(|| {
            let mut numbers = OrdMap::new();
            for field in &self.fields {
                let json_name = field.json_name.clone().unwrap_or_else(|| syntax::camel_case(&field.name));
                numbers.insert(json_name, field.number);
            }

            numbers.extend(self.fields.iter().chain(self.extensions.values()).map(|it| (it.name.clone(), it.number)));
            numbers
        });
        self.field_or_extension(*numbers.get(name)?)
    }

    /// Returns the name of the oneof that contains `field`, which must be a field of this message.
    pub(super) fn oneof_of(&self, field: &Field) -> Option<&str> {
        self.oneofs.get(field.oneof?).map(String::as_str)
    }
}

impl Enum {
    pub(super) fn new(declaration: &EnumDescriptorProto) -> Self {
        let values = &declaration.value;
        Self {
            default: values.first().map_or(0, |value| value.number()),
            names: values.iter().rev().map(|value| (value.number(), value.name().to_owned())).collect(),
            numbers: values.iter().map(|value| (value.name().to_owned(), value.number())).collect(),
        }
    }
}

impl Field {
    pub(super) fn is_repeated(&self) -> bool {
        self.label == Some(Label::Repeated)
    }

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
