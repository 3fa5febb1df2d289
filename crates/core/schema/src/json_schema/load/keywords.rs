//! Reads the keywords of one subschema into a [`Node`]. Unknown keywords, and those of later drafts, are ignored.

use std::fmt::{self, Write as _};

use ottla_collections::OrdSet;
use serde_json::Number;

use super::Loader;
use crate::json::Json;
use crate::json_schema::model::{BOUNDS, Node, NodeId, Type};
use crate::logical::Logical;

const SUMMARY_BYTES: usize = 120;

/// The keywords whose value is always a single subschema, each with the first supported draft that defines it.
const SUBSCHEMAS: [(&str, Draft); 9] = [
    ("additionalProperties", Draft::V4),
    ("not", Draft::V4),
    ("contains", Draft::V6),
    ("propertyNames", Draft::V6),
    ("if", Draft::V7),
    ("then", Draft::V7),
    ("else", Draft::V7),
    ("unevaluatedItems", Draft::V2019),
    ("unevaluatedProperties", Draft::V2019),
];

/// A version of JSON Schema.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Draft {
    V4,
    V6,
    V7,
    V2019,
    V2020,
}

impl Draft {
    /// Returns the draft that `$schema` names, if it names a known one.
    pub(super) fn of(json: &Json) -> Option<Self> {
        match json.get("$schema")?.as_str()?.trim_end_matches('#').split_once("://json-schema.org/")?.1 {
            "draft-04/schema" => Some(Self::V4),
            "draft-06/schema" => Some(Self::V6),
            "draft-07/schema" => Some(Self::V7),
            "draft/2019-09/schema" => Some(Self::V2019),
            "draft/2020-12/schema" => Some(Self::V2020),
            _ => None,
        }
    }

    /// Returns whether `json` has a `$ref` that replaces its other keywords.
    pub(super) fn ignores_siblings_of_ref(self, json: &Json) -> bool {
        self <= Self::V7 && json.get("$ref").is_some()
    }
}

/// Reads a subschema, except for its identifiers and references. The error says which keyword is invalid.
pub(super) fn read<'a>(loader: &mut Loader<'a>, json: &'a Json, resource: usize, draft: Draft) -> Result<Node, String> {
    if !matches!(json, Json::Object(_) | Json::Bool(_)) {
        return Err("a schema must be an object or a boolean".to_owned());
    }

    let is_false = matches!(json, Json::Bool(false));
    let has_default = json.get("default").is_some();
    let logical = Logical::in_connect_json(json.get("title"), json.get("connect.parameters"));
    let node = Node { summary: summary(json), is_false, has_default, logical, ..Node::default() };
    let mut reader = Reader { loader, json, resource, draft, node };

    for keyword in ["$schema", "title", "description", "format"] {
        string(json, keyword)?;
    }

    for keyword in ["definitions", "$defs"] {
        reader.schema_map(keyword)?;
    }

    if !draft.ignores_siblings_of_ref(json) {
        reader.read_values()?;
        reader.read_numbers()?;
        reader.read_subschemas()?;
        reader.read_items()?;
        reader.read_properties()?;
        reader.read_dependencies()?;
    }

    Ok(Node { steps: steps(&reader.node), ..reader.node })
}

/// Returns the value of a keyword that must be a string.
pub(super) fn string<'a>(json: &'a Json, keyword: &str) -> Result<Option<&'a str>, String> {
    json.get(keyword).map(|value| value.as_str().ok_or_else(|| must_be(keyword, "a string"))).transpose()
}

/// Returns the start of a value's text, without printing the rest.
pub(super) fn summary(json: &Json) -> String {
    struct Prefix(String);
    impl fmt::Write for Prefix {
        fn write_str(&mut self, text: &str) -> fmt::Result {
            text.chars().try_for_each(|character| {
                (self.0.len() < SUMMARY_BYTES).then(|| self.0.push(character)).ok_or(fmt::Error)
            })
        }
    }

    let mut prefix = Prefix(String::new());
    if write!(prefix, "{json}").is_err() {
        prefix.0.push_str("...");
    }

    prefix.0
}

struct Reader<'a, 'l> {
    loader: &'l mut Loader<'a>,
    json: &'a Json,
    resource: usize,
    draft: Draft,
    node: Node,
}

impl<'a> Reader<'a, '_> {
    fn read_values(&mut self) -> Result<(), String> {
        if let Some(value) = self.json.get("type") {
            let names = value.as_array().filter(|names| !names.is_empty()).unwrap_or(std::slice::from_ref(value));
            for name in names {
                let kind = Type::ALL.into_iter().find(|kind| name.as_str() == Some(kind.name()));
                let kind = kind.ok_or_else(|| must_be("type", "the name of a JSON type, or an array of such names"))?;
                if !self.node.types.contains(&kind) {
                    self.node.types.push(kind);
                }
            }
        }

        let text = |value: &Json| with_normal_numbers(value).sorted().to_string();
        if let Some(values) = self.json.get("enum") {
            let values = values.as_array().ok_or_else(|| must_be("enum", "an array"))?;
            self.node.enumeration = Some(values.iter().map(text).collect());
        }

        self.node.constant = self.since(Draft::V6, "const").map(text);
        if let Some(source) = string(self.json, "pattern")? {
            self.node.pattern = Some(self.loader.patterns.compile(source)?);
        }

        Ok(())
    }

    fn read_numbers(&mut self) -> Result<(), String> {
        for bound in &BOUNDS {
            let keyword = bound.keyword;
            let Some(value) = self.json.get(keyword) else { continue };
            let limit = if self.draft == Draft::V4 && keyword.starts_with("exclusive") {
                // In draft 4, an `exclusive*` keyword is a boolean that makes `minimum` or `maximum` exclusive. That
                // bound has already been read, because it comes earlier in `BOUNDS`.
                let inclusive = if bound.is_upper() { "maximum" } else { "minimum" };
                if boolean(value, keyword)? { self.node.numbers.remove(inclusive) } else { None }
            } else if bound.kind == Type::Number {
                Some(number(value).ok_or_else(|| must_be(keyword, "a number"))?)
            } else {
                Some(count(value, keyword)?)
            };
            self.node.numbers.extend(limit.map(|limit| (keyword, limit)));
        }

        for keyword in ["minContains", "maxContains"] {
            if let Some(value) = self.since(Draft::V2019, keyword) {
                self.node.numbers.insert(keyword, count(value, keyword)?);
            }
        }

        if let Some(value) = self.json.get("multipleOf") {
            let divisor = number(value).filter(|divisor| divisor.as_f64().is_some_and(|divisor| divisor > 0.0));
            self.node.numbers.insert("multipleOf", divisor.ok_or_else(|| must_be("multipleOf", "a positive number"))?);
        }

        Ok(())
    }

    fn read_subschemas(&mut self) -> Result<(), String> {
        for (keyword, draft) in SUBSCHEMAS {
            self.set_subschema(keyword, self.since(draft, keyword))?;
        }

        self.node.all_of = self.schema_list("allOf")?;
        self.node.any_of = self.schema_list("anyOf")?;
        self.node.one_of = self.schema_list("oneOf")?;

        let is_empty = |keyword: &&str| self.json.get(keyword).and_then(Json::as_array).is_some_and(<[_]>::is_empty);
        ["allOf", "anyOf", "oneOf"].into_iter().find(is_empty).map_or(Ok(()), |it| Err(must_be(it, "non-empty")))
    }

    fn read_items(&mut self) -> Result<(), String> {
        let mut rest = self.json.get("items");
        if self.draft == Draft::V2020 {
            self.node.prefix_items = self.schema_list("prefixItems")?;
        } else if matches!(rest, Some(Json::Array(_))) {
            self.node.prefix_items = self.schema_list("items")?;
            rest = self.json.get("additionalItems");
        }

        if let Some(value) = self.json.get("uniqueItems") {
            self.node.has_unique_items = boolean(value, "uniqueItems")?;
        }

        self.set_subschema("items", rest)
    }

    fn read_properties(&mut self) -> Result<(), String> {
        let properties = self.schema_map("properties")?;
        self.node.properties = properties.into_iter().map(|(name, id)| (name.to_owned(), id)).collect();

        for (source, id) in self.schema_map("patternProperties")? {
            self.node.pattern_properties.push((self.loader.patterns.compile(source)?, id));
        }

        if let Some(value) = self.json.get("required") {
            self.node.required = names(value, "required")?;
        }

        Ok(())
    }

    fn read_dependencies(&mut self) -> Result<(), String> {
        let keywords =
            [("dependencies", Draft::V4), ("dependentRequired", Draft::V2019), ("dependentSchemas", Draft::V2019)];
        for (keyword, draft) in keywords {
            for (name, value) in members(self.since(draft, keyword), keyword)? {
                if keyword == "dependentRequired" || (keyword == "dependencies" && value.as_array().is_some()) {
                    self.node.dependent_required.insert(name.clone(), names(value, keyword)?);
                } else {
                    let id = self.schema(value, keyword)?;
                    self.node.dependent_schemas.insert(name.clone(), id);
                }
            }
        }

        Ok(())
    }

    /// Returns the value of a keyword that `draft` introduced.
    fn since(&self, draft: Draft, keyword: &str) -> Option<&'a Json> {
        if self.draft >= draft { self.json.get(keyword) } else { None }
    }

    fn set_subschema(&mut self, keyword: &'static str, value: Option<&'a Json>) -> Result<(), String> {
        if let Some(value) = value {
            let id = self.schema(value, keyword)?;
            self.node.subschemas.insert(keyword, id);
        }
        Ok(())
    }

    fn schema_list(&mut self, keyword: &str) -> Result<Vec<NodeId>, String> {
        let Some(value) = self.json.get(keyword) else { return Ok(Vec::new()) };
        let elements = value.as_array().ok_or_else(|| must_be(keyword, "an array of schemas"))?;
        elements.iter().map(|element| self.schema(element, keyword)).collect()
    }

    fn schema_map(&mut self, keyword: &str) -> Result<Vec<(&'a str, NodeId)>, String> {
        let members = members(self.json.get(keyword), keyword)?;
        members.iter().map(|(name, value)| self.schema(value, keyword).map(|id| (name.as_str(), id))).collect()
    }

    fn schema(&mut self, value: &'a Json, keyword: &str) -> Result<NodeId, String> {
        if !matches!(value, Json::Object(_) | Json::Bool(_)) {
            return Err(format!("`{keyword}` has {} in place of a schema", summary(value)));
        }
        self.loader.subschema(value, self.resource)
    }
}

/// Computes [`Node::steps`]. A name or a value counts as at least 8 bytes.
fn steps(node: &Node) -> usize {
    let values = node.enumeration.iter().flatten().chain(&node.constant);
    let dependencies = node.dependent_required.iter().flat_map(|(name, names)| names.iter().chain([name]));
    let names = node.properties.keys().chain(&node.required).chain(node.dependent_schemas.keys()).chain(dependencies);
    let patterns = node.pattern.iter().chain(node.pattern_properties.iter().map(|(pattern, _)| pattern));
    let texts = values.chain(names).chain(patterns.map(|pattern| &pattern.source));
    1 + texts.map(|text| text.len().max(8)).sum::<usize>() / 64
}

/// Spells equal numbers, such as `1` and `1.0`, in the same way.
fn with_normal_numbers(json: &Json) -> Json {
    match json {
        Json::Number(literal) => Json::Number(normal_number(literal)),
        Json::Array(elements) => Json::Array(elements.iter().map(with_normal_numbers).collect()),
        Json::Object(members) => {
            Json::Object(members.iter().map(|(name, value)| (name.clone(), with_normal_numbers(value))).collect())
        }
        Json::Null | Json::Bool(_) | Json::String(_) => json.clone(),
    }
}

fn normal_number(literal: &str) -> String {
    match (literal.parse::<i128>(), literal.parse::<f64>()) {
        (Ok(integer), _) => integer.to_string(),
        // Adding zero removes the sign of -0.0.
        (_, Ok(float)) if float.fract() == 0.0 && float.abs() < 1e19 => (float + 0.0).to_string(),
        (_, Ok(float)) => format!("{float:?}"),
        (Err(_), Err(_)) => literal.to_owned(),
    }
}

fn number(value: &Json) -> Option<Number> {
    if let Json::Number(literal) = value { normal_number(literal).parse().ok() } else { None }
}

fn count(value: &Json, keyword: &str) -> Result<Number, String> {
    number(value).filter(Number::is_u64).ok_or_else(|| must_be(keyword, "a non-negative integer"))
}

fn boolean(value: &Json, keyword: &str) -> Result<bool, String> {
    if let Json::Bool(value) = value { Ok(*value) } else { Err(must_be(keyword, "a boolean")) }
}

fn names(value: &Json, keyword: &str) -> Result<OrdSet<String>, String> {
    let error = || format!("`{keyword}` has {} in place of an array of strings", summary(value));
    let elements = value.as_array().ok_or_else(error)?;
    elements.iter().map(|name| name.as_str().map(str::to_owned).ok_or_else(error)).collect()
}

fn members<'a>(value: Option<&'a Json>, keyword: &str) -> Result<&'a [(String, Json)], String> {
    let Some(value) = value else { return Ok(&[]) };
    value.as_object().ok_or_else(|| must_be(keyword, "an object"))
}

fn must_be(keyword: &str, expected: &str) -> String {
    format!("`{keyword}` must be {expected}")
}
