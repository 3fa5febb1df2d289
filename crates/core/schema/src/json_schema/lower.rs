//! Generates the draft 2020-12 schema that the validation library compiles.
//!
//! Each subschema that has subschemas of its own becomes an entry of one flat `$defs`. The library therefore resolves
//! no URI, never recurses into nested text, and runs the same graph whose cost we have bounded.

use ottla_collections::OrdSet;
use serde_json::{Map, Value, json};

use super::model::{Model, Node, NodeId, ROOT};
use crate::Budget;

/// The maximum number of entries in `$defs`.
const MAX_DEFINITIONS: usize = 5_000;
/// The maximum length of a chain of subschemas that apply to the same value.
const MAX_IN_PLACE_DEPTH: usize = 32;
/// The maximum total size of all such chains, in budget steps, if shared subschemas are counted once for each use.
const MAX_EXPANDED_STEPS: u64 = 500_000;

/// Returns the schema, or the reason why the library cannot safely compile it.
pub(super) fn lower(model: &Model) -> Result<Value, String> {
    if model.has_dynamic_scope {
        return Err("it overrides the target of a `$dynamicRef` or `$recursiveRef`".to_owned());
    }

    let mut lowering = Lowering { model, seen: OrdSet::new(), queue: Vec::new() };
    let root = lowering.reference(ROOT);

    let mut definitions = Map::new();
    let mut budget = Budget::new(MAX_EXPANDED_STEPS);
    while let Some(id) = lowering.queue.pop() {
        if definitions.len() == MAX_DEFINITIONS {
            return Err(format!("it uses more than {MAX_DEFINITIONS} subschemas that are nested or referenced"));
        }
        check_expansion(model, id, 0, &mut budget)?;
        definitions.insert(format!("n{id}"), lowering.definition(model.node(id)));
    }

    Ok(object([("allOf", Value::Array(vec![root])), ("$defs", Value::Object(definitions))]))
}

/// Bounds the subschemas that apply to one value. The library expands them for `allOf` and `unevaluated*`.
fn check_expansion(model: &Model, id: NodeId, depth: usize, budget: &mut Budget) -> Result<(), String> {
    let node = model.node(id);
    if depth > MAX_IN_PLACE_DEPTH {
        return Err(format!("its combinators are cyclic, or nested more than {MAX_IN_PLACE_DEPTH} levels deep"));
    }
    if budget.spend(node.steps + node.properties.len() + node.prefix_items.len()).is_err() {
        return Err("its combinators expand to too many subschemas".to_owned());
    }
    node.in_place().try_for_each(|child| check_expansion(model, child, depth + 1, budget))
}

struct Lowering<'a> {
    model: &'a Model,
    seen: OrdSet<NodeId>,
    queue: Vec<NodeId>,
}

impl Lowering<'_> {
    fn reference(&mut self, id: NodeId) -> Value {
        let id = self.model.resolve(id);
        if self.seen.insert(id) {
            self.queue.push(id);
        }
        json!({ "$ref": format!("#/$defs/n{id}") })
    }

    /// Returns a `$ref` to a subschema, or the subschema itself if it is a leaf. Leaves are inlined so that the plain
    /// fields of a large object need no entries in `$defs`.
    fn child(&mut self, id: NodeId) -> Value {
        let node = &self.model.nodes[id];
        if node.alias.is_none() && node.is_leaf() { assertions(node) } else { self.reference(id) }
    }

    fn children(&mut self, ids: &[NodeId]) -> Vec<Value> {
        ids.iter().map(|&id| self.child(id)).collect()
    }

    fn named_children<'n>(&mut self, ids: impl Iterator<Item = (&'n String, &'n NodeId)>) -> Map<String, Value> {
        ids.map(|(name, &id)| (name.clone(), self.child(id))).collect()
    }

    fn definition(&mut self, node: &Node) -> Value {
        let mut schema = assertions(node);
        for (&keyword, &id) in &node.subschemas {
            // Never inline the schema's own `else`. The validator recognizes generated unions by their inline `else`.
            schema[keyword] = if keyword == "else" { self.reference(id) } else { self.child(id) };
        }

        for (keyword, members) in [
            ("properties", self.named_children(node.properties.iter())),
            ("patternProperties", self.pattern_properties(node)),
            ("dependentSchemas", self.named_children(node.dependent_schemas.iter())),
        ] {
            if !members.is_empty() {
                schema[keyword] = Value::Object(members);
            }
        }

        for (keyword, elements) in [("prefixItems", self.children(&node.prefix_items)), ("allOf", self.all_of(node))] {
            if !elements.is_empty() {
                schema[keyword] = Value::Array(elements);
            }
        }

        schema
    }

    fn pattern_properties(&mut self, node: &Node) -> Map<String, Value> {
        let mut members = Map::new();
        for (index, (pattern, id)) in node.pattern_properties.iter().enumerate() {
            let Some(mut key) = pattern.linear_expression().cloned() else { continue };
            // Two patterns can have the same translation. Make the key unique with a suffix that matches only the empty
            // string.
            while members.contains_key(&key) {
                key = format!("{key}(?:{index}){{0}}");
            }
            members.insert(key, self.child(*id));
        }

        members
    }

    fn all_of(&mut self, node: &Node) -> Vec<Value> {
        let mut parts = self.children(&node.all_of);
        parts.extend(node.references.iter().map(|&id| self.reference(id)));

        for (keyword, branches) in [("anyOf", &node.any_of), ("oneOf", &node.one_of)] {
            if !branches.is_empty() {
                // Wrap the union in an `if`, so that the library computes only a verdict. The error for a bare union
                // would hold every error of every branch, each with a copy of its value.
                let union = object([(keyword, Value::Array(self.children(branches)))]);
                parts.push(object([("if", union), ("else", Value::Bool(false))]));
            }
        }

        parts
    }
}

/// Returns a schema with the keywords of `node` that have no subschemas.
fn assertions(node: &Node) -> Value {
    if node.is_false {
        return Value::Bool(false);
    }

    let value = |text: &String| serde_json::from_str::<Value>(text).expect("the loader printed a valid JSON value");

    // An unsupported pattern can be omitted, because `cost::charge` rejects every payload that reaches one.
    let pattern = node.pattern.as_deref();
    let keywords: [(&str, Option<Value>); 8] = [
        ("type", (!node.types.is_empty()).then(|| node.types.iter().map(|kind| kind.name()).collect())),
        ("enum", node.enumeration.as_ref().map(|values| values.iter().map(value).collect())),
        ("const", node.constant.as_ref().map(value)),
        ("pattern", pattern.and_then(|it| it.linear_expression().cloned()).map(Value::String)),
        ("format", pattern.filter(|it| it.backtracks()).map(|it| Value::from(it.source.as_str()))),
        ("required", (!node.required.is_empty()).then(|| json!(node.required))),
        ("dependentRequired", (!node.dependent_required.is_empty()).then(|| json!(node.dependent_required))),
        ("uniqueItems", node.has_unique_items.then_some(Value::Bool(true))),
    ];

    let numbers = node.numbers.iter().map(|(&keyword, number)| (keyword, Value::Number(number.clone())));
    object(keywords.into_iter().filter_map(|(keyword, value)| Some((keyword, value?))).chain(numbers))
}

fn object<'k>(members: impl IntoIterator<Item = (&'k str, Value)>) -> Value {
    Value::Object(members.into_iter().map(|(name, value)| (name.to_owned(), value)).collect())
}
