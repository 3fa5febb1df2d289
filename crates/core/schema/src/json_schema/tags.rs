//! Finds the objects and properties that can have tags, under the paths that Confluent's registry gives them.
//!
//! A path names the kind of each schema on the way, as in `object.items.array.oneof.1.object.card`. References are not
//! followed: their targets have paths such as `object.definitions.Card.object.number`.

use ottla_collections::Order as _;

use crate::SchemaError;
use crate::json::Json;
use crate::tags::{EntityType, Tagger};

const COMBINATORS: [(&str, &str); 3] = [("allOf", "allof"), ("anyOf", "anyof"), ("oneOf", "oneof")];

/// Visits the entities of the schema at `scope`, which is a field if `is_property` is set.
pub(super) fn visit(
    json: &mut Json,
    scope: &str,
    is_property: bool,
    tagger: &mut Tagger<'_>,
) -> Result<(), SchemaError> {
    let object = typed_path(json, scope, "object", tagger)?;
    let is_object = has_type(json, "object") || json.get("properties").is_some();
    let names = [is_property.then_some((EntityType::Field, scope)), is_object.then_some((EntityType::Record, &object))];
    tagger.visit_json(&names.into_iter().flatten().collect::<Vec<_>>(), json);

    for keyword in ["properties", "definitions", "$defs"] {
        let Some(Json::Object(members)) = json.get_mut(keyword) else { continue };
        let is_property = keyword == "properties";
        let parent = if is_property { object.clone() } else { tagger.path(&object, keyword)? };
        for (name, member) in members {
            visit(member, &tagger.path(&parent, name)?, is_property, tagger)?;
        }
    }

    let array = typed_path(json, scope, "array", tagger)?;
    json.get_mut("items").map_or(Ok(()), |items| visit(items, &array, false, tagger))?;

    for (keyword, step) in
        [("not", "not"), ("if", "conditional.if"), ("then", "conditional.then"), ("else", "conditional.else")]
    {
        let Some(inner) = json.get_mut(keyword) else { continue };
        visit(inner, &tagger.path(scope, step)?, false, tagger)?;
    }

    for (keyword, step) in COMBINATORS {
        let Some(Json::Array(branches)) = json.get_mut(keyword) else { continue };
        let mut branches: Vec<&mut Json> = branches.iter_mut().collect();
        branches.sort_by_cached_key(|branch| Rank::of(branch));

        for (index, branch) in branches.into_iter().enumerate() {
            visit(branch, &tagger.path(scope, &format!("{step}.{index}"))?, false, tagger)?;
        }
    }

    Ok(())
}

/// Returns the path of a schema as the type `name`. A list of types counts as an `anyOf` with a branch for each.
fn typed_path(json: &Json, scope: &str, name: &str, tagger: &mut Tagger<'_>) -> Result<String, SchemaError> {
    let Some(types) = json.get("type").and_then(Json::as_array) else { return tagger.path(scope, name) };
    let index = types.iter().filter_map(Json::as_str).filter(|other| kind_of_type(other) < name).count();
    tagger.path(scope, &format!("anyof.{index}.{name}"))
}

fn has_type(json: &Json, name: &str) -> bool {
    let types = json.get("type").map(|types| types.as_array().unwrap_or(std::slice::from_ref(types)));
    types.unwrap_or_default().iter().any(|it| it.as_str() == Some(name))
}

fn kind_of_type(name: &str) -> &str {
    if name == "integer" { "number" } else { name }
}

/// The order in which a path counts the branches of a combinator. It does not depend on their order in the text.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    kind: String,
    /// The title, the description and the default.
    annotations: [Option<String>; 3],
    /// The number and the sorted names of the properties, and of the required ones.
    names: [(usize, Vec<String>); 2],
    /// The keyword that holds the subschemas, their number, and their sorted ranks.
    children: Option<(&'static str, usize, Vec<Self>)>,
}

impl Rank {
    fn of(json: &Json) -> Self {
        let text = |value: &Json| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
        let properties = json.get("properties").and_then(Json::as_object).unwrap_or_default();
        let required = json.get("required").and_then(Json::as_array).unwrap_or_default();

        let children = ["allOf", "anyOf", "oneOf", "items", "not"].into_iter().find_map(|keyword| {
            let value = json.get(keyword)?;
            let (count, ranks) = counted(value.as_array().unwrap_or(std::slice::from_ref(value)).iter().map(Self::of));
            Some((keyword, count, ranks))
        });
        Self {
            kind: Self::kind(json).to_owned(),
            annotations: ["title", "description", "default"].map(|keyword| json.get(keyword).map(text)),
            names: [counted(properties.iter().map(|(name, _)| name.clone())), counted(required.iter().map(text))],
            children,
        }
    }

    fn kind(json: &Json) -> &str {
        let has = |keyword: &str| json.get(keyword).is_some();
        if let Json::Bool(value) = json {
            return if *value { "true" } else { "false" };
        }
        if has("$ref") {
            return "reference";
        }

        let kinds = [
            ("allOf", "combined"),
            ("anyOf", "combined"),
            ("oneOf", "combined"),
            ("if", "conditional"),
            ("const", "const"),
            ("enum", "enum"),
            ("not", "not"),
        ];

        let by_keyword = kinds.into_iter().find(|(keyword, _)| has(keyword)).map(|(_, kind)| kind);
        match (json.get("type"), by_keyword) {
            (Some(Json::String(name)), None) => kind_of_type(name),
            (Some(_), _) => "combined",
            (None, Some(kind)) => kind,
            (None, None) if has("properties") || has("required") => "object",
            (None, None) if has("items") => "array",
            (None, None) => "empty",
        }
    }
}

fn counted<T: Ord>(items: impl Iterator<Item = T>) -> (usize, Vec<T>) {
    let mut items: Vec<_> = items.collect();
    items.order();
    (items.len(), items)
}
