//! Finds the changes that keep a reader from reading a writer's data.
//!
//! Messages and oneofs are matched by name, and fields are matched by number. Enums, reserved numbers, options and
//! services are not compared. An imported message is compared only if a field uses it.

use ottla_collections::{OrdMap, OrdSet};
use prost_types::field_descriptor_proto::Type;

use super::model::{Field, Message, MessageId, Model};
use super::rule::Rule;
use crate::limits::{MAX_INCOMPATIBILITIES, excerpt};
use crate::{Budget, Direction, Incompatibility, TooComplex};

/// Returns the incompatibilities between two schemas.
///
/// # Errors
/// The comparison exceeds the budget.
pub(super) fn compare(
    new: &Model,
    old: &Model,
    direction: Direction,
    budget: &mut Budget,
) -> Result<Vec<Incompatibility>, TooComplex> {
    let (reader, writer) = direction.orient(new, old);
    let mut comparer =
        Comparer { reader, writer, direction, budget, found: Vec::new(), pending: Vec::new(), visited: OrdSet::new() };

    comparer.files()?;
    Ok(comparer.found)
}

struct Comparer<'a> {
    reader: &'a Model,
    writer: &'a Model,
    direction: Direction,
    budget: &'a mut Budget,
    found: Vec<Incompatibility>,
    /// The imported messages that are still to be compared. A work list replaces recursion, so that a long chain of
    /// types cannot overflow the stack.
    pending: Vec<Import<'a>>,
    /// The pairs of imported messages that have ever been pending.
    visited: OrdSet<(MessageId, MessageId)>,
}

/// The reader's and the writer's version of something.
#[derive(Clone, Copy)]
struct Pair<T> {
    reader: T,
    writer: T,
}

/// A field that at least one version of a message has.
#[derive(Clone, Copy)]
struct Site<'a> {
    messages: Pair<&'a Message>,
    fields: Pair<Option<&'a Field>>,
}

/// An imported message, and the field through which it was first reached.
struct Import<'a> {
    messages: Pair<&'a Message>,
    site: Site<'a>,
}

impl<'a> Comparer<'a> {
    fn files(&mut self) -> Result<(), TooComplex> {
        let reader = self.reader;
        let writer = self.writer;
        self.budget.spend(1 + reader.package.len() / 64)?;

        if reader.package != writer.package {
            let describe =
                |model: &Model| (!model.package.is_empty()).then(|| format!("package {}", excerpt(&model.package)));
            self.report(Rule::PackageChanged, "package".to_owned(), describe(reader), describe(writer));
        }

        for message in writer.messages.iter().take_while(|message| !message.is_imported) {
            self.budget.spend(1 + (reader.package.len() + message.name.len()) / 64)?;
            if message.is_map_entry {
                continue;
            }

            if let Some(counterpart) = reader.own_by_local_name(message.local_name()) {
                self.messages(Pair { reader: counterpart, writer: message })?;
                self.imports()?;
            } else if !message.is_implicit {
                let name = excerpt(message.local_name());
                let definition = format!("message {name}");
                self.report(Rule::MessageRemoved, name, None, Some(definition));
            }
        }

        Ok(())
    }

    /// Compares the pending messages, and reports each field that leads to an incompatible one.
    fn imports(&mut self) -> Result<(), TooComplex> {
        for import in std::mem::take(&mut self.pending) {
            let count_before = self.found.len();
            self.messages(import.messages)?;

            while let Some(indirect) = self.pending.pop() {
                self.messages(indirect.messages)?;
            }

            if self.found.len() > count_before {
                self.report_field(Rule::ImportedTypeChanged, import.site);
            }
        }

        Ok(())
    }

    fn messages(&mut self, messages: Pair<&'a Message>) -> Result<(), TooComplex> {
        let Pair { reader, writer } = messages;
        for message in [reader, writer] {
            let name_bytes = |it: &Field| it.type_name.len() + message.oneof_of(it).map_or(0, str::len);
            self.budget.spend(message.fields.iter().map(|field| 1 + name_bytes(field) / 64).sum())?;
        }

        for field in &reader.fields {
            let site = Site::new(messages, field.number);
            match site.fields.writer {
                Some(written) => self.fields(site, Pair { reader: field, writer: written }),
                None if field.is_required() => self.report_field(Rule::RequiredFieldAdded, site),
                None => {}
            }
        }

        let oneofs: OrdSet<_> = reader.oneofs.iter().map(String::as_str).collect();
        for field in &writer.fields {
            let site = Site::new(messages, field.number);
            let oneof = writer.oneof_of(field);
            if field.is_required() && site.fields.reader.is_none() {
                self.report_field(Rule::RequiredFieldRemoved, site);
            } else if oneof.is_some_and(|name| oneofs.contains(name))
                && site.fields.reader.and_then(|it| reader.oneof_of(it)) != oneof
            {
                self.report_field(Rule::OneofFieldRemoved, site);
            }
        }

        self.moves_into_oneofs(messages);
        Ok(())
    }

    /// Reports each field that the reader has moved into a oneof, if the writer can set it along with another member of
    /// that oneof. The reader would keep only one of the two.
    fn moves_into_oneofs(&mut self, messages: Pair<&'a Message>) {
        let mut oneofs = OrdMap::<usize, Vec<&Field>>::new();
        for field in &messages.reader.fields {
            let (Some(oneof), Some(written)) = (field.oneof, messages.writer.field(field.number)) else { continue };
            oneofs.entry(oneof).or_default().push(written);
        }

        for (oneof, mut moved) in oneofs {
            // The members of one of the writer's oneofs count as not moved: that of the same name, or else the first.
            let name = messages.reader.oneofs.get(oneof).map(String::as_str);
            let members = moved.iter().filter(|field| field.oneof.is_some());
            let kept = members.min_by_key(|field| messages.writer.oneof_of(field) != name).and_then(|it| it.oneof);
            moved.retain(|field| kept.is_none() || field.oneof != kept);

            let rule = match moved.iter().filter(|field| field.oneof.is_none()).count() {
                2.. => Rule::MultipleFieldsMovedToOneof,
                _ if kept.is_some() => Rule::FieldMovedToExistingOneof,
                _ => continue,
            };
            moved.into_iter().for_each(|field| self.report_field(rule, Site::new(messages, field.number)));
        }
    }

    fn fields(&mut self, site: Site<'a>, fields: Pair<&'a Field>) {
        let Pair { reader, writer } = fields;
        match (self.reader.map_entry(reader), self.writer.map_entry(writer)) {
            (Some(read), Some(written)) => {
                self.types(site, Pair { reader: read.0, writer: written.0 });
                self.types(site, Pair { reader: read.1, writer: written.1 });
            }
            (Some(_), None) | (None, Some(_)) => self.report_field(Rule::KindChanged, site),
            (None, None) => {
                self.types(site, fields);
                let is_numeric = |it: &Field| it.message.is_none() && encoding(it.kind) != Type::Bytes;
                let labels_differ = reader.label.zip(writer.label).is_some_and(|(a, b)| a != b);
                if labels_differ && is_numeric(reader) && is_numeric(writer) {
                    self.report_field(Rule::NumericLabelChanged, site);
                }
            }
        }
    }

    fn types(&mut self, site: Site<'a>, fields: Pair<&'a Field>) {
        let is_same_encoding = encoding(fields.reader.kind) == encoding(fields.writer.kind);
        match (fields.reader.message, fields.writer.message) {
            (None, None) if is_same_encoding => {}
            (None, None) => self.report_field(Rule::ScalarKindChanged, site),
            (Some(reader_id), Some(writer_id)) if is_same_encoding => {
                let models = (self.reader, self.writer);
                let reader = &models.0.messages[reader_id];
                let writer = &models.1.messages[writer_id];
                if reader.local_name() != writer.local_name() {
                    self.report_field(Rule::NamedTypeChanged, site);
                } else if (reader.is_imported || writer.is_imported) && self.visited.insert((reader_id, writer_id)) {
                    self.pending.push(Import { messages: Pair { reader, writer }, site });
                }
            }
            (Some(_), _) | (None, Some(_)) => self.report_field(Rule::KindChanged, site),
        }
    }

    fn report_field(&mut self, rule: Rule, Site { messages, fields }: Site<'_>) {
        if self.found.len() >= MAX_INCOMPATIBILITIES {
            return;
        }

        let (new, old) = self.direction.orient(fields.reader, fields.writer);
        let name = new.or(old).map_or("", |field| field.name.as_str());
        let path = format!("{}.{}", excerpt(messages.reader.local_name()), excerpt(name));
        let read = fields.reader.map(|field| definition(self.reader, messages.reader, field));
        let written = fields.writer.map(|field| definition(self.writer, messages.writer, field));
        self.report(rule, path, read, written);
    }

    fn report(&mut self, rule: Rule, path: String, read: Option<String>, written: Option<String>) {
        if self.found.len() < MAX_INCOMPATIBILITIES {
            let (new, old) = self.direction.orient(read, written);
            let description = rule.description().to_owned();
            let fix = rule.fix(new.as_deref(), old.as_deref());
            self.found.push(Incompatibility { rule: rule.name(), path, description, old, new, fix });
        }
    }
}

impl<'a> Site<'a> {
    fn new(messages: Pair<&'a Message>, number: u32) -> Self {
        Self { messages, fields: Pair { reader: messages.reader.field(number), writer: messages.writer.field(number) } }
    }
}

fn definition(model: &Model, message: &Message, field: &Field) -> String {
    let text = format!("{} {} = {}", model.describe_type(field), excerpt(&field.name), field.number);
    match message.oneof_of(field) {
        Some(oneof) => format!("oneof {} {{ {text} }}", excerpt(oneof)),
        None => text,
    }
}

/// Returns one representative for all types that can read each other's values.
const fn encoding(kind: Type) -> Type {
    match kind {
        Type::Int32 | Type::Int64 | Type::Uint32 | Type::Uint64 | Type::Bool | Type::Enum => Type::Int64,
        Type::Sint32 | Type::Sint64 => Type::Sint64,
        Type::Fixed32 | Type::Sfixed32 => Type::Fixed32,
        Type::Fixed64 | Type::Sfixed64 => Type::Fixed64,
        Type::String | Type::Bytes => Type::Bytes,
        Type::Float | Type::Double | Type::Message | Type::Group => kind,
    }
}
