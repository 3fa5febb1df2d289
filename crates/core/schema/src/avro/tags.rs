//! Finds the records and fields that can have tags.

use super::name::Name;
use super::tree::Tree;
use crate::SchemaError;
use crate::json::Json;
use crate::tags::{EntityType, Tagger};

/// Visits the entities that a type defines. `json` must be in canonical form, in which a name has no dots. A path
/// starts with the full name of a record, or with its simple name to select the first record that has it.
pub(super) fn visit(tree: &Tree, json: &mut Json, enclosing: &str, tagger: &mut Tagger<'_>) -> Result<(), SchemaError> {
    if let Json::Array(branches) = json {
        return branches.iter_mut().try_for_each(|branch| visit(tree, branch, enclosing, tagger));
    }
    if json.get("fields").is_none() {
        let key = if json.get("items").is_some() { "items" } else { "values" };
        return json.get_mut(key).map_or(Ok(()), |element| visit(tree, element, enclosing, tagger));
    }

    let namespace = json.get("namespace").and_then(Json::as_str).unwrap_or(enclosing).to_owned();
    let full = tagger.path(&namespace, name(json))?;
    let is_taken = tree.by_name.contains_key(&Name::full(name(json)));
    let simple = if is_taken { full.clone() } else { name(json).to_owned() };
    tagger.visit_json(&[(EntityType::Record, &full), (EntityType::Record, &simple)], json);

    let Some(Json::Array(fields)) = json.get_mut("fields") else { return Ok(()) };
    for field in fields {
        let long = tagger.path(&full, name(field))?;
        let short = tagger.path(&simple, name(field))?;
        tagger.visit_json(&[(EntityType::Field, &long), (EntityType::Field, &short)], field);
        field.get_mut("type").map_or(Ok(()), |field_type| visit(tree, field_type, &namespace, tagger))?;
    }

    Ok(())
}

fn name(definition: &Json) -> &str {
    definition.get("name").and_then(Json::as_str).unwrap_or_default()
}
