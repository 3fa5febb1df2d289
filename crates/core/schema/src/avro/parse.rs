//! Builds a [`Tree`] from JSON. Drops everything that Java's parser drops, because those parts do not affect a schema's
//! identity.

use std::sync::Arc;

use ottla_collections::{OrdMap, OrdSet};

use super::comments::blank_comments;
use super::name::{Name, check_identifier, check_length};
use super::number::{integer, respell, respell_float};
use super::tree::{Attributes, Enum, Field, Kind, Named, Primitive, Record, Tree, Type, TypeId, Union};
use crate::json::Json;
use crate::limits::{descend, excerpt};
use crate::{Reference, SchemaError, Strictness};

/// Reserved JSON keys. They are never kept as custom attributes, even on a type that does not use them.
const TYPE_KEYS: &[&str] =
    &["type", "name", "namespace", "doc", "fields", "symbols", "size", "items", "values", "aliases"];
const FIELD_KEYS: &[&str] = &["name", "type", "doc", "default", "order", "aliases"];

/// Parses the references in order, and then the schema. Does not check the defaults of fields.
pub(super) fn parse(text: &str, references: &[Reference<'_>], strictness: Strictness) -> Result<Tree, SchemaError> {
    let documents = references
        .iter()
        .map(|reference| parse_json(reference.text).map_err(|error| inside("reference", reference.name, &error)))
        .collect::<Result<Vec<_>, _>>()?;

    let document = parse_json(text)?;

    // Parse the references leniently, because they are already registered, possibly under older rules.
    let mut parser = Parser {
        tree: Tree::default(),
        definitions: OrdMap::new(),
        declarations: OrdMap::new(),
        strictness: Strictness::Stored,
    };
    for (reference, json) in references.iter().zip(&documents) {
        parser.parse_document(json).map_err(|error| inside("reference", reference.name, &error))?;
        parser.tree.referenced_count = parser.tree.types.len();
    }

    parser.strictness = strictness;
    parser.tree.root = parser.parse_document(&document)?;
    Ok(parser.tree)
}

struct Parser<'a> {
    tree: Tree,
    /// The JSON that defined each named type.
    definitions: OrdMap<TypeId, &'a Json>,
    /// The keyword, JSON and enclosing namespace of each definition, used to resolve forward references.
    declarations: OrdMap<Name, (&'a str, &'a Json, Arc<str>)>,
    strictness: Strictness,
}

impl<'a> Parser<'a> {
    fn parse_document(&mut self, json: &'a Json) -> Result<TypeId, SchemaError> {
        self.declare(json, &Arc::default());
        self.parse_type(json, &Arc::default(), 0)
    }

    /// Finds the definitions in a type. It skips what is malformed, which [`Self::parse_type`] then reports.
    fn declare(&mut self, json: &'a Json, namespace: &Arc<str>) {
        let (children, namespace): (Vec<&'a Json>, _) = match optional_text(json, "type") {
            Some("array") => (json.get("items").into_iter().collect(), Arc::clone(namespace)),
            Some("map") => (json.get("values").into_iter().collect(), Arc::clone(namespace)),
            Some(keyword @ ("record" | "error" | "enum" | "fixed")) => {
                let Ok(Named { name, .. }) = parse_named(json, namespace, Strictness::Stored) else { return };
                self.declarations.entry(name.clone()).or_insert_with(|| (keyword, json, Arc::clone(namespace)));
                let fields = if matches!(keyword, "record" | "error") { json.get("fields") } else { None };
                let fields = fields.and_then(Json::as_array).unwrap_or_default();
                (fields.iter().filter_map(|field| field.get("type")).collect(), name.namespace)
            }
            _ => (json.as_array().unwrap_or_default().iter().collect(), Arc::clone(namespace)),
        };

        for child in children {
            self.declare(child, &namespace);
        }
    }

    fn parse_type(&mut self, json: &'a Json, namespace: &Arc<str>, depth: usize) -> Result<TypeId, SchemaError> {
        let depth = descend(depth)?;
        let keyword = match json {
            Json::String(name) => return self.parse_name(name, json, namespace, depth),
            Json::Array(branches) => return self.parse_union(branches, namespace, depth),
            Json::Object(_) => required(json, "type", "a string", Json::as_str)?,
            Json::Null | Json::Bool(_) | Json::Number(_) => {
                return Err(SchemaError::new(format!("{} is not a type", excerpt(&json.to_string()))));
            }
        };

        let kind = match keyword {
            "array" => Kind::Array(self.parse_type(required(json, "items", "a type", Some)?, namespace, depth)?),
            "map" => Kind::Map(self.parse_type(required(json, "values", "a type", Some)?, namespace, depth)?),
            "record" | "error" | "enum" | "fixed" => return self.parse_definition(keyword, json, namespace, depth),
            name => return self.parse_name(name, json, namespace, depth),
        };
        Ok(self.add(Type { kind, named: None, attributes: attributes(json, TYPE_KEYS), logical: None }))
    }

    /// Parses a primitive type, or a use of a named type. For a forward reference, the definition is parsed now,
    /// because the canonical text prints it at its first use.
    fn parse_name(
        &mut self,
        text: &str,
        json: &Json,
        namespace: &Arc<str>,
        depth: usize,
    ) -> Result<TypeId, SchemaError> {
        if let Some(primitive) = Primitive::from_keyword(text) {
            let kind = Kind::Primitive(primitive);
            return Ok(self.add(Type { kind, named: None, attributes: attributes(json, TYPE_KEYS), logical: None }));
        }

        let names = [Name::within(text, namespace), Name::full(text)];
        if let Some(&id) = names.iter().find_map(|name| self.tree.by_name.get(name)) {
            return Ok(id);
        }
        let Some((keyword, definition, enclosing)) = names.iter().find_map(|name| self.declarations.get(name)).cloned()
        else {
            return Err(SchemaError::new(format!("the type \"{}\" is not defined or referenced", excerpt(text))));
        };

        self.parse_definition(keyword, definition, &enclosing, depth)
    }

    fn parse_union(&mut self, branches: &'a [Json], namespace: &Arc<str>, depth: usize) -> Result<TypeId, SchemaError> {
        let mut union = Union::default();
        for json in branches {
            if json.as_array().is_some() {
                return Err(SchemaError::new("a union directly contains another union"));
            }

            let id = self.parse_type(json, namespace, depth)?;
            if union.positions.insert(self.tree[id].branch_name(), union.branches.len()).is_some() {
                return Err(duplicate("union branch", &self.tree[id].label()));
            }

            union.branches.push(id);
        }

        Ok(self.add(Type { kind: Kind::Union(union), named: None, attributes: Vec::new(), logical: None }))
    }

    fn parse_definition(
        &mut self,
        keyword: &str,
        json: &'a Json,
        enclosing: &Arc<str>,
        depth: usize,
    ) -> Result<TypeId, SchemaError> {
        let named = parse_named(json, enclosing, self.strictness)?;
        let name = named.name.clone();
        if let Some(&id) = self.tree.by_name.get(&name) {
            // The same definition can be reached twice: after a forward reference to it, or through two references that
            // both include it.
            let is_repeat = self
                .definitions
                .get(&id)
                .is_some_and(|&first| std::ptr::eq(first, json) || (id < self.tree.referenced_count && first == json));
            return if is_repeat { Ok(id) } else { Err(duplicate("type", &name.to_string())) };
        }

        let mut attributes = attributes(json, TYPE_KEYS);
        attributes.retain(|(key, _)| keyword != "enum" || key != "default");

        // Register the name with a placeholder `kind` first, because a record's fields can refer to the record itself.
        let id = self.add(Type {
            kind: Kind::Record(Record::default()),
            named: Some(Box::new(named)),
            attributes,
            logical: None,
        });
        self.tree.by_name.insert(name.clone(), id);

        self.definitions.insert(id, json);
        self.tree.types[id].kind = match keyword {
            "enum" => Kind::Enum(parse_enum(json, self.strictness)?),
            "fixed" => Kind::Fixed(required(json, "size", "an integer from 0 to 2147483647", as_size)?),
            _ => Kind::Record(Record {
                is_error: keyword == "error",
                ..self.parse_fields(json, &name.namespace, depth)?
            }),
        };

        Ok(id)
    }

    fn parse_fields(&mut self, json: &'a Json, namespace: &Arc<str>, depth: usize) -> Result<Record, SchemaError> {
        let mut record = Record::default();
        for field in required(json, "fields", "an array", Json::as_array)? {
            let name = required(field, "name", "a string", Json::as_str)?;
            check_identifier("field name", name, self.strictness)?;

            if record.positions.insert(name.to_owned(), record.fields.len()).is_some() {
                return Err(duplicate("field", name));
            }

            let field = self.parse_field(name, field, namespace, depth);
            record.fields.push(field.map_err(|error| inside("field", name, &error))?);
        }

        Ok(record)
    }

    fn parse_field(
        &mut self,
        name: &str,
        json: &'a Json,
        namespace: &Arc<str>,
        depth: usize,
    ) -> Result<Field, SchemaError> {
        let type_id = self.parse_type(required(json, "type", "a type", Some)?, namespace, depth)?;
        let is_float = matches!(self.tree[type_id].kind, Kind::Primitive(Primitive::Float | Primitive::Double));
        Ok(Field {
            name: name.to_owned(),
            type_id,
            doc: optional_text(json, "doc").map(str::to_owned),
            default: json.get("default").map(|value| if is_float { respell_float(value) } else { respell(value) }),
            order: parse_order(json)?,
            aliases: parse_aliases(json, str::to_owned)?,
            attributes: attributes(json, FIELD_KEYS),
        })
    }

    fn add(&mut self, definition: Type) -> TypeId {
        self.tree.types.push(definition);
        self.tree.types.len() - 1
    }
}

fn parse_json(text: &str) -> Result<Json, SchemaError> {
    Json::parse(&blank_comments(text))
        .map_err(|error| SchemaError::new(format!("the schema is not valid JSON: {error}")))
}

fn parse_named(json: &Json, enclosing: &Arc<str>, strictness: Strictness) -> Result<Named, SchemaError> {
    let namespace: Arc<str> = optional_text(json, "namespace").map_or_else(|| Arc::clone(enclosing), Arc::from);
    let name = Name::within(required(json, "name", "a string", Json::as_str)?, &namespace);
    name.check(strictness)?;

    if name.namespace.is_empty() && Primitive::from_keyword(&name.simple).is_some() {
        return Err(SchemaError::new(format!("the name \"{name}\" belongs to a primitive type")));
    }

    let aliases = parse_aliases(json, |alias| Name::within(alias, &name.namespace))?;
    Ok(Named { name, doc: optional_text(json, "doc").map(str::to_owned), aliases })
}

fn parse_enum(json: &Json, strictness: Strictness) -> Result<Enum, SchemaError> {
    let symbols = required(json, "symbols", "an array of strings", as_strings)?;
    let mut positions = OrdMap::new();
    for (position, &symbol) in symbols.iter().enumerate() {
        check_identifier("symbol", symbol, strictness)?;
        if positions.insert(symbol.to_owned(), position).is_some() {
            return Err(duplicate("symbol", symbol));
        }
    }

    let default = optional_text(json, "default");
    if let Some(symbol) = default.filter(|symbol| strictness == Strictness::New && !positions.contains_key(*symbol)) {
        return Err(SchemaError::new(format!("the enum's default \"{}\" is not one of its symbols", excerpt(symbol))));
    }

    Ok(Enum {
        symbols: symbols.into_iter().map(str::to_owned).collect(),
        positions,
        default: default.map(str::to_owned),
    })
}

fn parse_order(field: &Json) -> Result<Option<&'static str>, SchemaError> {
    let Some(order) = field.get("order") else { return Ok(None) };
    match order.as_str().map(str::to_ascii_lowercase).as_deref() {
        Some("ascending") => Ok(None),
        Some("descending") => Ok(Some("descending")),
        Some("ignore") => Ok(Some("ignore")),
        _ => Err(SchemaError::new("\"order\" must be ascending, descending or ignore")),
    }
}

/// Returns the distinct aliases, in order.
fn parse_aliases<T: Ord + Clone>(json: &Json, convert: impl Fn(&str) -> T) -> Result<Vec<T>, SchemaError> {
    if json.get("aliases").is_none() {
        return Ok(Vec::new());
    }

    let aliases = required(json, "aliases", "an array of strings", as_strings)?;
    aliases.iter().try_for_each(|alias| check_length("alias", alias))?;

    let mut seen = OrdSet::new();
    Ok(aliases.into_iter().map(convert).filter(|alias| seen.insert(T::clone(alias))).collect())
}

fn attributes(json: &Json, reserved: &[&str]) -> Attributes {
    let members = json.as_object().unwrap_or_default().iter();
    members.filter(|(key, _)| !reserved.contains(&key.as_str())).map(|(key, it)| (key.clone(), respell(it))).collect()
}

fn required<'a, T>(
    json: &'a Json,
    key: &str,
    expected: &str,
    convert: impl FnOnce(&'a Json) -> Option<T>,
) -> Result<T, SchemaError> {
    let invalid = || SchemaError::new(format!("\"{key}\" must be {expected} in {}", excerpt(&json.to_string())));
    json.get(key).and_then(convert).ok_or_else(invalid)
}

/// Returns the string member `key`. As in Java, a member of any other type counts as absent. Generators often write
/// `"doc":null`.
fn optional_text<'a>(json: &'a Json, key: &str) -> Option<&'a str> {
    json.get(key)?.as_str()
}

fn as_strings(json: &Json) -> Option<Vec<&str>> {
    json.as_array()?.iter().map(Json::as_str).collect()
}

fn as_size(json: &Json) -> Option<usize> {
    usize::try_from(integer::<i32>(json)?).ok()
}

fn duplicate(role: &str, name: &str) -> SchemaError {
    SchemaError::new(format!("the {role} \"{}\" is defined twice", excerpt(name)))
}

fn inside(role: &str, name: &str, error: &SchemaError) -> SchemaError {
    SchemaError::new(format!("{role} {}: {error}", excerpt(name)))
}
