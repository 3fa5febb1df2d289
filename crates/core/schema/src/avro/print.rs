//! Prints a schema like Java's `Schema.toString()`. The output must match byte for byte, because a schema's GUID is
//! computed from this text.

use std::sync::Arc;

use ottla_collections::Order as _;

use super::name::Name;
use super::tree::{Attributes, Field, Kind, Named, Primitive, Tree, TypeId};
use crate::TooComplex;
use crate::json::Json;
use crate::limits::descend;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Style {
    /// Keeps the order of attributes and aliases.
    Canonical,
    /// Sorts attributes, aliases, and the keys of objects in attributes and defaults.
    Normalized,
}

/// Prints the schema, with referenced types as names.
pub(super) fn print(tree: &Tree, style: Style) -> String {
    let is_defined = (0..tree.types.len()).map(|id| id < tree.referenced_count).collect();
    let json = Printer { tree, style, is_defined }.print_type(tree.root, &Arc::default(), 0);
    json.expect("each type is printed at the depth at which the parser accepted it").to_string()
}

/// Prints the schema, with each referenced type defined at its first use.
pub(super) fn print_resolved(tree: &Tree) -> Result<String, TooComplex> {
    let mut printer = Printer { tree, style: Style::Canonical, is_defined: vec![false; tree.types.len()] };
    let text = printer.print_type(tree.root, &Arc::default(), 0)?.to_string();
    // Check that the text can be parsed again. Each record adds three levels of JSON, so the text can exceed the JSON
    // parser's limit on nesting.
    Json::parse(&text).map_err(|_| TooComplex)?;
    Ok(text)
}

type Members = Vec<(String, Json)>;

struct Printer<'a> {
    tree: &'a Tree,
    style: Style,
    /// For each named type, whether it is already defined at this point in the output, so that its name is enough.
    is_defined: Vec<bool>,
}

impl Printer<'_> {
    fn print_type(&mut self, id: TypeId, enclosing: &Arc<str>, depth: usize) -> Result<Json, TooComplex> {
        let tree = self.tree;
        let depth = descend(depth)?;
        let definition = &tree[id];
        let named = definition.named.as_deref();

        let mut members = vec![member("type", string(definition.keyword()))];
        if let Some(named) = named {
            if std::mem::replace(&mut self.is_defined[id], true) {
                return Ok(Json::String(self.reference(&named.name, enclosing)));
            }
            members.extend(heading(named, enclosing));
        }

        let namespace = named.map_or(enclosing, |named| &named.name.namespace);
        match &definition.kind {
            Kind::Primitive(primitive) if definition.attributes.is_empty() => return Ok(string(primitive.keyword())),
            Kind::Primitive(_) => {}
            Kind::Union(union) => return array(union.branches.iter().map(|it| self.print_type(*it, namespace, depth))),
            Kind::Array(item) => members.push(member("items", self.print_type(*item, namespace, depth)?)),
            Kind::Map(value) => members.push(member("values", self.print_type(*value, namespace, depth)?)),
            Kind::Record(record) => {
                let fields = array(record.fields.iter().map(|field| self.print_field(field, namespace, depth)))?;
                members.push(member("fields", fields));
            }
            Kind::Enum(enumeration) => {
                members.push(member(
                    "symbols",
                    Json::Array(enumeration.symbols.iter().cloned().map(Json::String).collect()),
                ));
                members.extend(optional("default", enumeration.default.as_deref()));
            }
            Kind::Fixed(size) => members.push(member("size", Json::Number(size.to_string()))),
        }

        members.extend(self.attributes(&definition.attributes));
        let aliases = named.iter().flat_map(|named| &named.aliases);
        members.extend(self.aliases(aliases.map(|name| alias(name, namespace)).collect()));
        Ok(Json::Object(members))
    }

    fn print_field(&mut self, field: &Field, namespace: &Arc<str>, depth: usize) -> Result<Json, TooComplex> {
        let field_type = self.print_type(field.type_id, namespace, depth)?;
        let mut members = vec![member("name", string(&field.name)), member("type", field_type)];
        members.extend(optional("doc", field.doc.as_deref()));
        members.extend(field.default.as_ref().map(|default| member("default", self.value(default))));
        members.extend(optional("order", field.order));
        members.extend(self.aliases(field.aliases.clone()));
        members.extend(self.attributes(&field.attributes));
        Ok(Json::Object(members))
    }

    /// Returns the text that refers to a defined type. A name in the null namespace gets a leading dot if a type in the
    /// `enclosing` namespace shadows it. Java omits that dot, and so refers to the wrong type.
    fn reference(&self, name: &Name, enclosing: &Arc<str>) -> String {
        let is_hidden = name.namespace.is_empty()
            && !enclosing.is_empty()
            && self.tree.by_name.get(&Name::within(&name.simple, enclosing)).is_some_and(|id| self.is_defined[*id]);
        if is_hidden { format!(".{name}") } else { relative(name, enclosing) }
    }

    fn attributes(&self, attributes: &Attributes) -> Members {
        let mut members: Members = attributes.iter().map(|(key, value)| member(key, self.value(value))).collect();
        if self.style == Style::Normalized {
            members.order();
        }
        members
    }

    fn value(&self, value: &Json) -> Json {
        if self.style == Style::Normalized { value.sorted() } else { value.clone() }
    }

    fn aliases(&self, mut aliases: Vec<String>) -> Option<(String, Json)> {
        if self.style == Style::Normalized {
            aliases.order();
        }
        (!aliases.is_empty()).then(|| member("aliases", Json::Array(aliases.into_iter().map(Json::String).collect())))
    }
}

fn heading(named: &Named, enclosing: &str) -> Members {
    let namespace: &str = &named.name.namespace;
    let mut members = vec![member("name", string(&named.name.simple))];
    members.extend(optional("namespace", (namespace != enclosing).then_some(namespace)));
    members.extend(optional("doc", named.doc.as_deref()));
    members
}

/// Returns the text of an alias. An alias in the null namespace gets a leading dot, so that it does not inherit the
/// type's namespace.
fn alias(name: &Name, namespace: &str) -> String {
    if name.namespace.is_empty() && !namespace.is_empty() { format!(".{name}") } else { relative(name, namespace) }
}

/// Formats `name`. Omits its namespace if it equals `enclosing`, unless the simple name would look like a keyword.
fn relative(name: &Name, enclosing: &str) -> String {
    let is_keyword = Primitive::from_keyword(&name.simple).is_some()
        || matches!(&*name.simple, "record" | "enum" | "array" | "map" | "union" | "fixed");
    if *name.namespace == *enclosing && !is_keyword { name.simple.to_string() } else { name.to_string() }
}

fn array(elements: impl Iterator<Item = Result<Json, TooComplex>>) -> Result<Json, TooComplex> {
    elements.collect::<Result<Vec<_>, _>>().map(Json::Array)
}

fn optional(key: &str, text: Option<&str>) -> Option<(String, Json)> {
    text.map(|text| member(key, string(text)))
}

fn member(key: &str, value: Json) -> (String, Json) {
    (key.to_owned(), value)
}

fn string(text: &str) -> Json {
    Json::String(text.to_owned())
}
