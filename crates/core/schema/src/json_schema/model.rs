//! A schema and its references as one graph, in which the differences between drafts are resolved.

use std::sync::Arc;

use ottla_collections::{OrdMap, OrdSet};
use serde_json::Number;

use super::pattern::Pattern;
use crate::logical::Logical;

/// An index into [`Model::nodes`].
pub(super) type NodeId = usize;

/// The node of the schema itself.
pub(super) const ROOT: NodeId = 0;

/// All subschemas. Edges are indexes, so the graph can have cycles and dropping it does not recurse.
#[derive(Debug)]
pub(super) struct Model {
    pub(super) nodes: Vec<Node>,
    /// Whether the target of a `$dynamicRef` or `$recursiveRef` may depend on the path that leads to it. The model
    /// holds only the static target.
    pub(super) has_dynamic_scope: bool,
}

impl Model {
    /// Returns the node that `id` stands for, which is never an alias.
    pub(super) fn resolve(&self, id: NodeId) -> NodeId {
        self.nodes[id].alias.unwrap_or(id)
    }

    /// Returns the subschema that `id` stands for.
    pub(super) fn node(&self, id: NodeId) -> &Node {
        &self.nodes[self.resolve(id)]
    }
}

/// One subschema. The default accepts every value.
#[derive(Debug, Default)]
pub(super) struct Node {
    /// The start of the subschema's text, for messages.
    pub(super) summary: String,
    /// The budget steps for one pass over the node's own keywords, without its subschemas.
    pub(super) steps: usize,
    pub(super) is_false: bool,
    pub(super) has_default: bool,
    /// The type of Kafka Connect or Debezium that `title` names.
    pub(super) logical: Option<Logical>,
    /// Set if this subschema is only a `$ref`. It holds the final target, after following any further aliases.
    pub(super) alias: Option<NodeId>,
    /// The targets of references that apply in addition to other keywords.
    pub(super) references: Vec<NodeId>,
    pub(super) types: Vec<Type>,
    /// The values of `enum`, as normalized JSON text, so that equal values have equal text.
    pub(super) enumeration: Option<OrdSet<String>>,
    /// The value of `const`, in the same form.
    pub(super) constant: Option<String>,
    /// The keywords whose value is a number: the [`BOUNDS`], `multipleOf`, `minContains` and `maxContains`.
    pub(super) numbers: OrdMap<&'static str, Number>,
    pub(super) pattern: Option<Arc<Pattern>>,
    pub(super) properties: OrdMap<String, NodeId>,
    pub(super) pattern_properties: Vec<(Arc<Pattern>, NodeId)>,
    pub(super) required: OrdSet<String>,
    pub(super) dependent_required: OrdMap<String, OrdSet<String>>,
    pub(super) dependent_schemas: OrdMap<String, NodeId>,
    /// The schemas of a tuple's items.
    pub(super) prefix_items: Vec<NodeId>,
    pub(super) has_unique_items: bool,
    pub(super) all_of: Vec<NodeId>,
    pub(super) any_of: Vec<NodeId>,
    pub(super) one_of: Vec<NodeId>,
    /// The keywords whose value is one subschema, by their names in draft 2020-12.
    pub(super) subschemas: OrdMap<&'static str, NodeId>,
}

impl Node {
    /// Returns the subschema of a keyword in [`Self::subschemas`].
    pub(super) fn subschema(&self, keyword: &str) -> Option<NodeId> {
        self.subschemas.get(keyword).copied()
    }

    /// Returns the subschemas that apply to the same value as this node.
    pub(super) fn in_place(&self) -> impl Iterator<Item = NodeId> {
        let lists = self.references.iter().chain(&self.all_of).chain(&self.any_of).chain(&self.one_of);
        let single = ["not", "if", "then", "else"].into_iter().filter_map(|keyword| self.subschema(keyword));
        lists.chain(self.dependent_schemas.values()).copied().chain(single)
    }

    /// Returns whether the node has no subschemas.
    pub(super) fn is_leaf(&self) -> bool {
        self.in_place().next().is_none()
            && self.subschemas.is_empty()
            && self.properties.is_empty()
            && self.pattern_properties.is_empty()
            && self.prefix_items.is_empty()
    }

    /// Returns whether the node has a keyword that applies only to values of this type.
    pub(super) fn constrains(&self, kind: Type) -> bool {
        let has_bound = BOUNDS.iter().any(|bound| bound.kind == kind && self.numbers.contains_key(bound.keyword));
        let has_any = |keywords: [&str; 3]| keywords.iter().any(|keyword| self.subschema(keyword).is_some());
        has_bound
            || match kind {
                Type::Null | Type::Boolean | Type::Integer => false,
                Type::Number => self.numbers.contains_key("multipleOf"),
                Type::String => self.pattern.is_some(),
                Type::Array => {
                    self.has_unique_items
                        || !self.prefix_items.is_empty()
                        || has_any(["items", "unevaluatedItems", "contains"])
                }
                Type::Object => {
                    !self.properties.is_empty()
                        || !self.pattern_properties.is_empty()
                        || !self.required.is_empty()
                        || !self.dependent_required.is_empty()
                        || !self.dependent_schemas.is_empty()
                        || has_any(["additionalProperties", "unevaluatedProperties", "propertyNames"])
                }
            }
    }

    /// Returns whether the node accepts every value because it has no keyword that could reject one.
    pub(super) fn is_empty(&self) -> bool {
        !self.is_false
            && self.is_leaf()
            && self.types.is_empty()
            && self.enumeration.is_none()
            && self.constant.is_none()
            && !Type::ALL.into_iter().any(|kind| self.constrains(kind))
    }
}

/// A value of the `type` keyword.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Type {
    Null,
    Boolean,
    Integer,
    Number,
    String,
    Array,
    Object,
}

impl Type {
    pub(super) const ALL: [Self; 7] =
        [Self::Null, Self::Boolean, Self::Integer, Self::Number, Self::String, Self::Array, Self::Object];

    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::Null => "null",
            Self::Boolean => "boolean",
            Self::Integer => "integer",
            Self::Number => "number",
            Self::String => "string",
            Self::Array => "array",
            Self::Object => "object",
        }
    }
}

/// A keyword that sets a lower or an upper limit.
#[derive(Debug)]
pub(super) struct Bound {
    pub(super) keyword: &'static str,
    /// The type that it applies to. For types other than numbers, the limit is a count.
    pub(super) kind: Type,
    /// The rule that a reader violates by adding the keyword.
    pub(super) added: &'static str,
    /// The rule that a reader violates by tightening the limit.
    pub(super) tightened: &'static str,
}

impl Bound {
    pub(super) fn is_upper(&self) -> bool {
        self.keyword.starts_with("max") || self.keyword == "exclusiveMaximum"
    }

    const fn new(keyword: &'static str, kind: Type, added: &'static str, tightened: &'static str) -> Self {
        Self { keyword, kind, added, tightened }
    }
}

pub(super) static BOUNDS: [Bound; 10] = [
    Bound::new("minimum", Type::Number, "MINIMUM_ADDED", "MINIMUM_INCREASED"),
    Bound::new("maximum", Type::Number, "MAXIMUM_ADDED", "MAXIMUM_DECREASED"),
    Bound::new("exclusiveMinimum", Type::Number, "EXCLUSIVE_MINIMUM_ADDED", "EXCLUSIVE_MINIMUM_INCREASED"),
    Bound::new("exclusiveMaximum", Type::Number, "EXCLUSIVE_MAXIMUM_ADDED", "EXCLUSIVE_MAXIMUM_DECREASED"),
    Bound::new("minLength", Type::String, "MIN_LENGTH_ADDED", "MIN_LENGTH_INCREASED"),
    Bound::new("maxLength", Type::String, "MAX_LENGTH_ADDED", "MAX_LENGTH_DECREASED"),
    Bound::new("minItems", Type::Array, "MIN_ITEMS_ADDED", "MIN_ITEMS_INCREASED"),
    Bound::new("maxItems", Type::Array, "MAX_ITEMS_ADDED", "MAX_ITEMS_DECREASED"),
    Bound::new("minProperties", Type::Object, "MIN_PROPERTIES_ADDED", "MIN_PROPERTIES_INCREASED"),
    Bound::new("maxProperties", Type::Object, "MAX_PROPERTIES_ADDED", "MAX_PROPERTIES_DECREASED"),
];
