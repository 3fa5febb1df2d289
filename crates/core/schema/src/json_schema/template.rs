//! Builds a value with a placeholder for every property.

use super::model::{Model, Node, NodeId, Type};
use crate::json::Json;
use crate::limits::descend;
use crate::{Budget, TooComplex};

/// Returns `None` if the subschema accepts no value, or is in `path`, the enclosing subschemas.
pub(super) fn value(
    model: &Model,
    id: NodeId,
    path: &mut Vec<NodeId>,
    budget: &mut Budget,
) -> Result<Option<Json>, TooComplex> {
    let node = model.node(id);
    let id = model.resolve(id);
    budget.spend(1)?;

    if node.is_false || path.contains(&id) {
        return Ok(None);
    }
    if let Some(logical) = node.logical {
        return Ok(Some(logical.example()));
    }

    if let Some(text) = node.constant.as_ref().or_else(|| node.enumeration.as_ref()?.first()) {
        budget.spend(text.len())?;
        return Ok(Json::parse(text).ok());
    }

    descend(path.len())?;
    path.push(id);

    let mut result = own_value(node, |name, id| {
        budget.spend(name.len())?;
        value(model, id, path, budget)
    })?;

    let choose = |ids: &[NodeId]| ids.iter().copied().find(|id| model.node(*id).types != [Type::Null]);
    let chosen = [choose(&node.one_of), choose(&node.any_of)];
    for id in node.references.iter().chain(&node.all_of).chain(chosen.iter().flatten()) {
        match (&mut result, value(model, *id, path, budget)?) {
            (Json::Object(members), Some(Json::Object(mut more))) => {
                budget.spend(members.len() * more.len() / 64)?;
                more.retain(|(name, _)| members.iter().all(|(known, _)| known != name));
                members.extend(more);
            }
            (Json::Null, Some(other)) => result = other,
            _ => {}
        }
    }

    path.pop();
    Ok(Some(result))
}

/// Returns the placeholder for a subschema's own keywords. `child` receives a property's name and its subschema.
fn own_value(
    node: &Node,
    mut child: impl FnMut(&str, NodeId) -> Result<Option<Json>, TooComplex>,
) -> Result<Json, TooComplex> {
    let declared = node.types.iter().copied().find(|kind| *kind != Type::Null);
    Ok(match declared.or_else(|| Type::ALL.into_iter().find(|kind| node.constrains(*kind))) {
        None | Some(Type::Null) => Json::Null,
        Some(Type::Boolean) => Json::Bool(false),
        Some(Type::Integer | Type::Number) => {
            Json::Number(node.numbers.get("minimum").map_or_else(|| "0".to_owned(), ToString::to_string))
        }
        Some(Type::String) => Json::String(String::new()),
        Some(Type::Array) => {
            let ids = if node.prefix_items.is_empty() { node.subschema("items") } else { None };
            let items = node.prefix_items.iter().copied().chain(ids).filter_map(|id| child("", id).transpose());
            Json::Array(items.collect::<Result<_, _>>()?)
        }
        Some(Type::Object) => {
            let mut members = Vec::new();
            for (name, id) in &node.properties {
                members.extend(child(name, *id)?.map(|value| (name.clone(), value)));
            }
            Json::Object(members)
        }
    })
}
