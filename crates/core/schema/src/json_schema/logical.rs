//! Converts the values of the subschemas that Kafka Connect's converter writes for logical types.

use super::model::{Model, Node, NodeId, Type};
use crate::json::Json;
use crate::logical::{Conversion, Kind};
use crate::{Budget, PayloadError, TooComplex};

pub(super) struct Converter<'a> {
    pub(super) model: &'a Model,
    pub(super) conversion: Conversion,
    pub(super) budget: &'a mut Budget,
}

impl<'a> Converter<'a> {
    /// Converts a value to which the subschemas `ids` apply. The JSON's depth bounds the recursion.
    pub(super) fn convert(&mut self, ids: Vec<NodeId>, value: &mut Json) -> Result<(), PayloadError> {
        let nodes = self.applicable(ids)?;
        if let Some((node, logical)) = nodes.iter().find_map(|node| Some((node, node.logical?))) {
            // Connect reads a decimal from either base64 or a number, so write the one that the schema allows.
            let stays_number = matches!((logical.kind, &*value), (Kind::Decimal { .. }, Json::Number(_)))
                && node.types.contains(&Type::Number);
            return if stays_number { Ok(()) } else { logical.convert(self.conversion, value) };
        }

        match value {
            Json::Object(members) if !nodes.is_empty() => members.iter_mut().try_for_each(|(name, member)| {
                self.budget.spend(nodes.len())?;
                let child = |it: &&Node| it.properties.get(name).copied().or(it.subschema("additionalProperties"));
                self.convert(nodes.iter().filter_map(child).collect(), member).map_err(|error| error.in_field(name))
            }),
            Json::Array(items) if !nodes.is_empty() => items.iter_mut().enumerate().try_for_each(|(index, item)| {
                self.budget.spend(nodes.len())?;
                let child = |it: &&Node| it.prefix_items.get(index).copied().or(it.subschema("items"));
                self.convert(nodes.iter().filter_map(child).collect(), item).map_err(|error| error.at_index(index))
            }),
            Json::Null | Json::Bool(_) | Json::Number(_) | Json::String(_) | Json::Array(_) | Json::Object(_) => Ok(()),
        }
    }

    /// Adds the subschemas that are certain to apply to a value other than null. An alternative of `oneOf` or `anyOf`
    /// is certain only if all others are null, which is how the converter writes an optional field.
    fn applicable(&mut self, mut pending: Vec<NodeId>) -> Result<Vec<&'a Node>, TooComplex> {
        let model = self.model;
        let mut nodes = Vec::<&Node>::new();
        while let Some(id) = pending.pop() {
            let node = model.node(id);
            self.budget.spend(1 + nodes.len() + node.one_of.len() + node.any_of.len())?;

            if nodes.iter().any(|known| std::ptr::eq(*known, node)) {
                continue;
            }

            nodes.push(node);
            pending.extend(node.references.iter().chain(&node.all_of));

            for alternatives in [&node.one_of, &node.any_of] {
                let mut others = alternatives.iter().filter(|id| model.node(**id).types != [Type::Null]);
                if let Some(only) = others.next()
                    && others.next().is_none()
                {
                    pending.push(*only);
                }
            }
        }

        Ok(nodes)
    }
}
