//! Prints a file in the layout of Confluent's registry, which determines a schema's identity.

use ottla_collections::{OrdMap, OrdSet, Order as _};
use prost_types::field_descriptor_proto::Type;
use prost_types::{
    DescriptorProto, EnumDescriptorProto, FieldDescriptorProto, FileDescriptorProto, ServiceDescriptorProto,
    UninterpretedOption,
};

use super::options::{self, Order, quote};
use super::syntax::{self, Declarations};
use crate::SchemaError;
use crate::limits::excerpt;

const MAX_FIELD_NUMBER: i32 = (1 << 29) - 1;

/// Prints a file whose options are uninterpreted.
///
/// # Errors
/// An option is malformed, a group or a oneof is not declared, or the text is longer than `max_bytes`.
pub(super) fn file(file: &FileDescriptorProto, order: Order, max_bytes: usize) -> Result<String, SchemaError> {
    let is_proto3 = syntax::is_proto3(file);
    let mut printer = Printer { text: String::new(), level: 0, starts_section: false, is_proto3, order, max_bytes };
    printer.file(file)?;
    Ok(printer.text)
}

/// Returns the options of a declaration. Each kind of declaration has its own type for them.
macro_rules! options_of {
    ($declaration:expr) => {
        $declaration.options.as_ref().map_or(&[][..], |options| options.uninterpreted_option.as_slice())
    };
}

type Printed = Result<(), SchemaError>;

struct Printer {
    text: String,
    level: usize,
    /// Whether to print a blank line before the next line. Ignored at the start of the file or of a block.
    starts_section: bool,
    is_proto3: bool,
    order: Order,
    max_bytes: usize,
}

impl Printer {
    fn file(&mut self, file: &FileDescriptorProto) -> Printed {
        if let Some(syntax) = &file.syntax {
            self.line(&format!("syntax = {};", quote(syntax.as_bytes())))?;
        }
        if !file.package().is_empty() {
            self.line(&format!("package {};", file.package()))?;
        }

        self.imports(file)?;
        self.option_statements(options_of!(file))?;

        let mut scope = Declarations::new(&file.message_type, file.extension.iter());
        self.types(&scope.explicit, &file.enum_type)?;
        self.extensions(&file.extension, &mut scope)?;
        self.starts_section = true;
        file.service.iter().try_for_each(|service| self.service(service))
    }

    fn imports(&mut self, file: &FileDescriptorProto) -> Printed {
        let public: OrdSet<_> = file.public_dependency.iter().copied().collect();
        let weak: OrdSet<_> = file.weak_dependency.iter().copied().collect();
        let imports = (0_i32..).zip(&file.dependency).map(|(index, path)| {
            let unless_public = if weak.contains(&index) { "weak " } else { "" };
            (if public.contains(&index) { "public " } else { unless_public }, path)
        });

        let mut imports = self.ordered(imports, |import| import.1);
        imports.order_by_key(|import| import.0);
        self.starts_section = true;
        imports.iter().try_for_each(|(kind, path)| self.line(&format!("import {kind}{};", quote(path.as_bytes()))))
    }

    fn types(&mut self, messages: &[&DescriptorProto], enums: &[EnumDescriptorProto]) -> Printed {
        self.starts_section = true;
        for message in messages {
            self.block(&format!("message {}", message.name()), |printer| printer.message_body(message))?;
        }

        enums.iter().try_for_each(|enumeration| {
            self.block(&format!("enum {}", enumeration.name()), |printer| printer.enum_body(enumeration))
        })
    }

    fn message_body(&mut self, message: &DescriptorProto) -> Printed {
        let mut scope = Declarations::new(&message.nested_type, message.field.iter().chain(&message.extension));
        let ranges = message.reserved_range.iter().map(|range| (range.start(), range.end().saturating_sub(1)));
        self.reserved(ranges, MAX_FIELD_NUMBER, &message.reserved_name)?;
        self.option_statements(options_of!(message))?;
        self.fields(message, &mut scope)?;
        self.starts_section = true;

        for range in self.ordered(&message.extension_range, |range| range.start()) {
            let start = range.start();
            let end = range.end().saturating_sub(1);
            let options = self.option_list(options_of!(range), Vec::new())?;
            // Print `N to N` if there are options, because the parser does not accept options after a single number.
            let suffix = if start == end && !options.is_empty() { format!(" to {end}") } else { String::new() };
            self.line(&format!("extensions {}{suffix}{options};", range_text(start, end, MAX_FIELD_NUMBER)))?;
        }

        self.types(&scope.explicit, &message.enum_type)?;
        self.extensions(&message.extension, &mut scope)
    }

    fn fields(&mut self, message: &DescriptorProto, scope: &mut Declarations<'_>) -> Printed {
        let mut oneofs = OrdMap::<usize, Vec<&FieldDescriptorProto>>::new();
        self.starts_section = true;

        for field in self.ordered(&message.field, |field| field.number()) {
            match syntax::written_oneof(field) {
                Some(index) => oneofs.entry(index).or_default().push(field),
                None => self.field(field, scope)?,
            }
        }

        self.starts_section = true;
        for (index, members) in self.ordered(oneofs, |oneof| oneof.1.first().map(|field| field.number())) {
            let undeclared = || SchemaError::new(format!("{} has no oneof {index}", excerpt(message.name())));
            let oneof = message.oneof_decl.get(index).ok_or_else(undeclared)?;
            self.block(&format!("oneof {}", oneof.name()), |printer| {
                printer.option_statements(options_of!(oneof))?;
                printer.starts_section = true;
                members.iter().try_for_each(|field| printer.field(field, scope))
            })?;
        }

        Ok(())
    }

    fn field(&mut self, field: &FieldDescriptorProto, scope: &mut Declarations<'_>) -> Printed {
        let label = syntax::label_prefix(syntax::written_label(field, self.is_proto3));
        let name = field.name();
        let number = field.number();
        let options = self.field_options(field)?;

        // Remove each implicit message from the scope when it is printed. Otherwise, many fields that share one message
        // would each print a copy of it.
        if field.r#type() == Type::Group {
            let undeclared = || SchemaError::new(format!("the group {} has no message of its own", excerpt(name)));
            let group = scope.implicit.remove(syntax::simple_name(field.type_name())).ok_or_else(undeclared)?;
            let header = format!("{label}group {} = {number}{options}", group.name());
            self.block(&header, |printer| printer.message_body(group))
        } else if field.r#type() == Type::Message
            && let Some(entry) = scope.implicit.remove(field.type_name())
        {
            let types: Vec<_> = entry.field.iter().map(type_text).collect();
            self.line(&format!("map<{}> {name} = {number}{options};", types.join(", ")))
        } else {
            self.line(&format!("{label}{} {name} = {number}{options};", type_text(field)))
        }
    }

    fn field_options(&self, field: &FieldDescriptorProto) -> Result<String, SchemaError> {
        let written = options_of!(field);
        // The parser removes the first `default` and the first `json_name`, so any that remain are duplicates.
        if written.iter().any(|option| matches!(options::name(option).as_str(), "default" | "json_name")) {
            return Err(SchemaError::new(format!("the field {} repeats an option", excerpt(field.name()))));
        }

        let default = options::default_value(field).map(|value| ("default".to_owned(), value));
        let json_name = field.json_name.as_ref().map(|name| ("json_name".to_owned(), quote(name.as_bytes())));
        self.option_list(written, default.into_iter().chain(json_name).collect())
    }

    fn extensions(&mut self, fields: &[FieldDescriptorProto], scope: &mut Declarations<'_>) -> Printed {
        let fields = self.ordered(fields, |field| (field.extendee.clone(), field.number()));
        self.starts_section = true;

        for run in fields.chunk_by(|a, b| a.extendee == b.extendee) {
            let header = format!("extend {}", run[0].extendee());
            self.block(&header, |printer| run.iter().try_for_each(|field| printer.field(field, scope)))?;
        }
        Ok(())
    }

    fn enum_body(&mut self, declaration: &EnumDescriptorProto) -> Printed {
        let ranges = declaration.reserved_range.iter().map(|range| (range.start(), range.end()));
        self.reserved(ranges, i32::MAX, &declaration.reserved_name)?;
        self.option_statements(options_of!(declaration))?;
        self.starts_section = false;

        for value in self.ordered(&declaration.value, |value| value.number()) {
            let options = self.option_list(options_of!(value), Vec::new())?;
            self.line(&format!("{} = {}{options};", value.name(), value.number()))?;
        }

        Ok(())
    }

    fn service(&mut self, service: &ServiceDescriptorProto) -> Printed {
        let stream = |is_streaming: bool| if is_streaming { "stream " } else { "" };
        self.block(&format!("service {}", service.name()), |printer| {
            printer.option_statements(options_of!(service))?;
            printer.starts_section = true;

            for method in &service.method {
                let input = format!("{}{}", stream(method.client_streaming()), method.input_type());
                let output = format!("{}{}", stream(method.server_streaming()), method.output_type());
                let header = format!("rpc {} ({input}) returns ({output})", method.name());
                match options_of!(method) {
                    [] => printer.line(&format!("{header};"))?,
                    options => printer.block(&header, |printer| printer.option_statements(options))?,
                }
            }

            Ok(())
        })
    }

    /// Prints one statement for each inclusive range and each name.
    fn reserved(&mut self, ranges: impl Iterator<Item = (i32, i32)>, max: i32, names: &[String]) -> Printed {
        for (start, end) in self.ordered(ranges, |range| *range) {
            self.line(&format!("reserved {};", range_text(start, end, max)))?;
        }
        let names = self.ordered(names, |name| *name);
        names.iter().try_for_each(|name| self.line(&format!("reserved {};", quote(name.as_bytes()))))
    }

    fn option_statements(&mut self, written: &[UninterpretedOption]) -> Printed {
        self.starts_section = true;
        self.assignments(written, Vec::new())?.iter().try_for_each(|option| self.line(&format!("option {option};")))
    }

    /// Formats the options as ` [a = 1]`, or as an empty string if there are none. `extra` has additional names and
    /// values.
    fn option_list(
        &self,
        written: &[UninterpretedOption],
        extra: Vec<(String, String)>,
    ) -> Result<String, SchemaError> {
        Ok(match self.assignments(written, extra)?.as_slice() {
            [] => String::new(),
            [only] => format!(" [{only}]"),
            several => format!(" {}", options::list('[', several, ']')),
        })
    }

    fn assignments(
        &self,
        written: &[UninterpretedOption],
        extra: Vec<(String, String)>,
    ) -> Result<Vec<String>, SchemaError> {
        let pairs =
            written.iter().map(|option| options::value(option, self.order).map(|value| (options::name(option), value)));
        let pairs = pairs.collect::<Result<Vec<_>, _>>()?.into_iter().chain(extra);
        let pairs = self.ordered(pairs, |pair| pair.0.replace(['(', ')'], ""));
        Ok(pairs.into_iter().map(|(name, value)| format!("{name} = {value}")).collect())
    }

    /// Collects the items, and sorts them if the order demands it. Equal items keep their order.
    fn ordered<T, K: Ord>(&self, items: impl IntoIterator<Item = T>, key: impl FnMut(&T) -> K) -> Vec<T> {
        let mut items: Vec<_> = items.into_iter().collect();
        if self.order == Order::Sorted {
            items.sort_by_cached_key(key);
        }
        items
    }

    fn block(&mut self, header: &str, body: impl FnOnce(&mut Self) -> Printed) -> Printed {
        self.line(&format!("{header} {{"))?;
        let empty_length = self.text.len();
        self.level += 1;
        body(self)?;
        self.level -= 1;
        self.starts_section = false;

        if self.text.len() > empty_length {
            return self.line("}");
        }

        self.text.insert(empty_length - 1, '}');
        Ok(())
    }

    /// Appends one or more lines at the current indentation.
    fn line(&mut self, lines: &str) -> Printed {
        if std::mem::take(&mut self.starts_section) && !self.text.is_empty() && !self.text.ends_with("{\n") {
            self.text.push('\n');
        }

        for line in lines.split('\n') {
            self.text.extend(std::iter::repeat_n("  ", self.level).chain([line, "\n"]));
            if self.text.len() >= self.max_bytes {
                return Err(SchemaError::new(format!("the schema's text would exceed {} bytes", self.max_bytes)));
            }
        }

        Ok(())
    }
}

fn type_text(field: &FieldDescriptorProto) -> String {
    if field.type_name().is_empty() { syntax::keyword(field.r#type()) } else { field.type_name().to_owned() }
}

fn range_text(start: i32, end: i32, max: i32) -> String {
    if start == end {
        start.to_string()
    } else if end >= max {
        format!("{start} to max")
    } else {
        format!("{start} to {end}")
    }
}
