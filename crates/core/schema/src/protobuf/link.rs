//! Resolves type names.
//!
//! This is as lenient as Confluent's registry: options need no declaration, field numbers may repeat, and the types of
//! indirect imports are visible. If two files declare a name, the first file's declaration applies.

use ottla_collections::{OrdMap, Order as _};
use prost_types::field_descriptor_proto::{Label, Type};
use prost_types::{DescriptorProto, EnumDescriptorProto, FieldDescriptorProto, FileDescriptorProto};

use super::model::{Children, Enum, Field, Message, MessageId, Model};
use super::syntax::{self, qualify};
use crate::limits::excerpt;
use crate::{Budget, SchemaError};

/// Limits the total size of the fully qualified names, which could otherwise be quadratic in the size of the text.
const MAX_STEPS: u64 = 1_000_000;
/// Limits the length of the package name, because every full name repeats it.
const MAX_PACKAGE_BYTES: usize = 1_000;
const NAME_BYTES_PER_STEP: usize = 16;

/// Qualifies every type name in `files`, and returns the messages of all files. The schema's own file must be first.
///
/// # Errors
/// A type is unknown, declared twice in one file or used where it cannot be, or the names are too long in total.
pub(super) fn link(files: &mut [FileDescriptorProto]) -> Result<Model, SchemaError> {
    let budget = Budget::new(MAX_STEPS);
    let mut linker = Linker { model: Model::default(), declared_in: OrdMap::new(), next_id: 0, budget };
    for (index, file) in files.iter_mut().enumerate() {
        linker.declare_file(file, index)?;
    }

    for file in files {
        linker.resolve_file(file)?;
    }

    for Message { fields, extensions, .. } in &mut linker.model.messages {
        for field in fields {
            extensions.remove(&field.number);
        }
    }

    Ok(linker.model)
}

struct Linker {
    model: Model,
    /// For each message and enum, the index of the last file that declares it.
    declared_in: OrdMap<String, usize>,
    /// The next message to resolve. Both passes visit the messages in the same order.
    next_id: MessageId,
    budget: Budget,
}

/// What the declarations of one file have in common.
#[derive(Clone, Copy)]
struct Origin {
    file: usize,
    package_bytes: usize,
    is_proto3: bool,
}

impl Linker {
    fn declare_file(&mut self, file: &mut FileDescriptorProto, index: usize) -> Result<(), SchemaError> {
        let package = file.package().to_owned();
        if package.len() > MAX_PACKAGE_BYTES {
            return Err(SchemaError::new(format!("the package name is longer than {MAX_PACKAGE_BYTES} bytes")));
        }

        let origin =
            Origin { file: index, package_bytes: qualify(&package, "").len(), is_proto3: syntax::is_proto3(file) };
        self.declare_enums(&file.enum_type, &package, origin)?;

        let children = self.declare_messages(&mut file.message_type, file.extension.iter(), &package, origin)?;
        if index == 0 {
            self.model.top_level = children;
            self.model.package = package;
        }

        Ok(())
    }

    /// Declares the messages of one scope. `fields` holds the fields and extensions of that scope.
    fn declare_messages<'a>(
        &mut self,
        messages: &mut [DescriptorProto],
        fields: impl Iterator<Item = &'a FieldDescriptorProto>,
        scope: &str,
        origin: Origin,
    ) -> Result<Children, SchemaError> {
        let groups = syntax::group_names(fields);
        // Sort implicit messages last, so that each explicit message has the same index in the descriptor and in the
        // stored text.
        messages.sort_by_cached_key(|message| syntax::is_implicit(message, &groups));

        let mut children = Children::default();
        for message in messages {
            let is_implicit = syntax::is_implicit(message, &groups);
            let id = self.declare_message(message, scope, origin)?;
            self.model.messages[id].is_implicit = is_implicit;

            if is_implicit {
                children.implicit_count += 1;
            } else {
                children.explicit.push(id);
            }
        }

        Ok(children)
    }

    fn declare_message(
        &mut self,
        message: &mut DescriptorProto,
        scope: &str,
        origin: Origin,
    ) -> Result<MessageId, SchemaError> {
        let id = self.model.messages.len();
        let name = self.full_name(scope, message.name())?;
        if self.declare(&name, origin)? {
            self.model.ids.insert(name.clone(), id);
        }

        let is_map_entry = syntax::is_map_entry(message);
        let oneof_count = message.field.iter().filter_map(syntax::written_oneof).max().map_or(0, |last| last + 1);
        self.model.messages.push(Message {
            name: name.clone(),
            package_bytes: origin.package_bytes,
            is_imported: origin.file > 0,
            is_proto3: origin.is_proto3,
            is_map_entry,
            oneofs: message.oneof_decl.iter().take(oneof_count).map(|oneof| oneof.name().to_owned()).collect(),
            ..Message::default()
        });
        self.declare_enums(&message.enum_type, &name, origin)?;

        let fields = message.field.iter().chain(&message.extension);
        self.model.messages[id].children = self.declare_messages(&mut message.nested_type, fields, &name, origin)?;
        Ok(id)
    }

    fn declare_enums(&mut self, enums: &[EnumDescriptorProto], scope: &str, origin: Origin) -> Result<(), SchemaError> {
        for declaration in enums {
            let name = self.full_name(scope, declaration.name())?;
            if self.declare(&name, origin)? {
                self.model.enums.insert(name, Enum::new(declaration));
            }
        }
        Ok(())
    }

    /// Returns whether this is the first declaration of the name.
    fn declare(&mut self, name: &str, origin: Origin) -> Result<bool, SchemaError> {
        match self.declared_in.insert(name.to_owned(), origin.file) {
            Some(file) if file == origin.file => {
                Err(SchemaError::new(format!("the type {} is declared twice", excerpt(name))))
            }
            previous => Ok(previous.is_none()),
        }
    }

    fn resolve_file(&mut self, file: &mut FileDescriptorProto) -> Result<(), SchemaError> {
        let package = file.package().to_owned();
        for message in &mut file.message_type {
            self.resolve_message(message)?;
        }

        let is_proto3 = syntax::is_proto3(file);
        for extension in &mut file.extension {
            self.resolve_extension(extension, &package, is_proto3)?;
        }

        for method in file.service.iter_mut().flat_map(|service| &mut service.method) {
            self.resolve_message_name(&mut method.input_type, &package)?;
            self.resolve_message_name(&mut method.output_type, &package)?;
        }

        Ok(())
    }

    fn resolve_message(&mut self, message: &mut DescriptorProto) -> Result<(), SchemaError> {
        let id = self.next_id;
        self.next_id += 1;

        let scope = self.model.messages[id].name.clone();
        let is_proto3 = self.model.messages[id].is_proto3;
        for field in &mut message.field {
            self.resolve_field(field, &scope)?;
        }
        for extension in &mut message.extension {
            self.resolve_extension(extension, &scope, is_proto3)?;
        }

        if self.model.messages[id].is_map_entry && !is_valid_map_entry(message) {
            let name = excerpt(&scope);
            return Err(SchemaError::new(format!("the map entry {name} must have only a valid key = 1 and value = 2")));
        }

        let mut fields: Vec<_> = message.field.iter().map(|field| self.model_field(field, is_proto3)).collect();
        fields.order_by_key(|field| field.number);
        fields.dedup_by_key(|field| field.number);
        self.model.messages[id].required_count = fields.iter().filter(|field| field.is_required()).count();
        self.model.messages[id].fields = fields;
        message.nested_type.iter_mut().try_for_each(|nested| self.resolve_message(nested))
    }

    fn resolve_extension(
        &mut self,
        extension: &mut FieldDescriptorProto,
        scope: &str,
        is_proto3: bool,
    ) -> Result<(), SchemaError> {
        self.resolve_field(extension, scope)?;
        let Some(&extendee) = self.model.ids.get(extension.extendee().trim_start_matches('.')) else { return Ok(()) };

        let name = format!("[{}]", self.full_name(scope, extension.name())?);
        let field = Field { name, ..self.model_field(extension, is_proto3) };
        self.model.messages[extendee].extensions.entry(field.number).or_insert(field);
        Ok(())
    }

    fn model_field(&self, field: &FieldDescriptorProto, is_proto3: bool) -> Field {
        let type_name = field.type_name().trim_start_matches('.');
        Field {
            name: field.name().to_owned(),
            json_name: field.json_name.clone(),
            number: field.number().unsigned_abs(),
            label: syntax::written_label(field, is_proto3),
            kind: field.r#type(),
            type_name: type_name.to_owned(),
            message: self.model.ids.get(type_name).copied(),
            oneof: syntax::written_oneof(field),
            has_presence: syntax::has_presence(field, is_proto3),
            is_packed: syntax::packed_option(field).unwrap_or(is_proto3),
        }
    }

    fn resolve_field(&mut self, field: &mut FieldDescriptorProto, scope: &str) -> Result<(), SchemaError> {
        self.resolve_message_name(&mut field.extendee, scope)?;
        if field.type_name().is_empty() {
            return Ok(());
        }

        let name = self.resolve(field.type_name(), scope)?;
        let is_enum = !self.model.ids.contains_key(&name);
        let is_identifier = |text: &str| !text.is_empty() && text.chars().all(|c| c.is_alphanumeric() || c == '_');
        if field.default_value.as_deref().is_some_and(|default| !is_enum || !is_identifier(default)) {
            return Err(SchemaError::new(format!("the field {} has an invalid default", excerpt(field.name()))));
        }

        if is_enum {
            field.set_type(Type::Enum);
        } else if field.r#type() != Type::Group {
            field.set_type(Type::Message);
        }

        field.type_name = Some(format!(".{name}"));
        Ok(())
    }

    fn resolve_message_name(&mut self, name: &mut Option<String>, scope: &str) -> Result<(), SchemaError> {
        let Some(name) = name else { return Ok(()) };
        let resolved = self.resolve(name, scope)?;
        if !self.model.ids.contains_key(&resolved) {
            return Err(SchemaError::new(format!("{} is an enum, but must be a message", excerpt(&resolved))));
        }

        *name = format!(".{resolved}");
        Ok(())
    }

    /// Returns the full name of the type that `name` means in `scope`, searching from the innermost scope outwards.
    fn resolve(&mut self, name: &str, scope: &str) -> Result<String, SchemaError> {
        let (relative, mut outer) = name.strip_prefix('.').map_or((name, scope), |absolute| (absolute, ""));
        loop {
            let candidate = self.full_name(outer, relative)?;
            if self.declared_in.contains_key(&candidate) {
                return Ok(candidate);
            }

            if outer.is_empty() {
                let place = if scope.is_empty() { String::new() } else { format!(" in {}", excerpt(scope)) };
                let name = excerpt(name);
                return Err(SchemaError::new(format!("the type {name}{place} is neither declared nor imported")));
            }

            outer = outer.rsplit_once('.').map_or("", |(parent, _)| parent);
        }
    }

    fn full_name(&mut self, scope: &str, name: &str) -> Result<String, SchemaError> {
        self.budget.spend(1 + (scope.len() + name.len()) / NAME_BYTES_PER_STEP)?;
        Ok(qualify(scope, name))
    }
}

/// Returns whether `map<K, V>` could have declared this entry, whose fields are resolved.
fn is_valid_map_entry(entry: &DescriptorProto) -> bool {
    let [key, value] = entry.field.as_slice() else { return false };
    let is_plain = |field: &FieldDescriptorProto| field.label() == Label::Optional && field.oneof_index.is_none();
    (key.number(), value.number()) == (1, 2)
        && is_plain(key)
        && is_plain(value)
        && key.type_name().is_empty()
        && !matches!(key.r#type(), Type::Float | Type::Double | Type::Bytes)
        && entry.nested_type.is_empty()
        && entry.enum_type.is_empty()
        && entry.extension.is_empty()
}
