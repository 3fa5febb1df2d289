//! Charges the cost of validating a payload to the budget, before the `jsonschema` library runs the validation.
//!
//! The walk applies every subschema that could apply to each part of the payload, as if no branch ever failed early.
//! For an ordinary schema that is one visit per value. Where validation could take exponential time or overflow the
//! stack, the walk reaches a limit first.

use std::collections::HashMap;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};

use serde_json::{Map, Number, Value};

use super::model::{Model, Node, NodeId, ROOT};
use super::pattern::Pattern;
use crate::limits::{MAX_DEPTH, excerpt};
use crate::{Budget, PayloadError, TooComplex};

/// The maximum nesting of subschemas, which leaves room for a union at each level of a payload.
const MAX_LEVELS: usize = 2 * MAX_DEPTH;
/// The steps for a `multipleOf` that needs arithmetic on big integers.
const BIG_DIVISION_STEPS: usize = 1_000;

/// Takes the cost of validating `value` from the budget.
///
/// # Errors
/// The cost or the nesting is too high, or the validation needs an unsupported pattern.
pub(super) fn charge(model: &Model, value: &Value, budget: &mut Budget) -> Result<(), PayloadError> {
    Walk { model, budget }.visit(ROOT, value, Visit { level: 0, repeats: 1, scans: 0 })
}

/// How a subschema is reached.
#[derive(Clone, Copy)]
struct Visit {
    level: usize,
    /// How often the library may apply the subschema to the value.
    repeats: usize,
    /// How often `unevaluated*` keywords scan the subschema to learn which properties or items it evaluates. Each scan
    /// applies the subschema to the value again.
    scans: usize,
}

impl Visit {
    /// Returns the visit of a subschema that applies to the same value.
    const fn in_place(self) -> Self {
        Self { level: self.level + 1, repeats: self.repeats.saturating_add(self.scans), scans: self.scans }
    }

    /// Returns the visit of a subschema that applies to a member or an element.
    const fn nested(self) -> Self {
        Self { level: self.level + 1, repeats: self.repeats, scans: 0 }
    }

    /// Like [`Self::nested`], for a subschema that is also applied during each `unevaluated*` scan.
    const fn nested_and_scanned(self) -> Self {
        Self { scans: 0, ..self.in_place() }
    }
}

struct Walk<'a> {
    model: &'a Model,
    budget: &'a mut Budget,
}

impl Walk<'_> {
    fn visit(&mut self, id: NodeId, value: &Value, mut visit: Visit) -> Result<(), PayloadError> {
        if visit.level > MAX_LEVELS {
            return Err(TooComplex.into());
        }

        let node = self.model.node(id);
        self.spend(node.steps, visit)?;

        let scan = Visit { scans: visit.scans.saturating_add(visit.repeats), ..visit };
        match value {
            Value::Null | Value::Bool(_) => {}
            Value::Number(number) => self.spend(division_steps(node, number), visit)?,
            Value::String(text) => self.string(node, text, visit)?,
            Value::Array(elements) => {
                self.array(node, elements, visit)?;
                visit = node.subschema("unevaluatedItems").map_or(visit, |_| scan);
            }
            Value::Object(members) => {
                self.object(node, members, visit)?;
                visit = node.subschema("unevaluatedProperties").map_or(visit, |_| scan);
            }
        }

        for child in node.in_place() {
            self.visit(child, value, visit.in_place())?;
        }

        Ok(())
    }

    fn string(&mut self, node: &Node, text: &str, visit: Visit) -> Result<(), PayloadError> {
        if let Some(pattern) = &node.pattern {
            if pattern.linear_expression().is_some() {
                self.spend(pattern.steps(text), visit)?;
            } else {
                // The cost of a backtracking search is known only after running it. Charge for this run as well as for
                // the library's runs.
                let runs = visit.repeats.saturating_add(1);
                let outcome = pattern.search(text, |steps| self.budget.spend(steps.saturating_mul(runs)))?;
                outcome.ok_or_else(|| unsupported(pattern))?;
            }
        }

        Ok(self.spend(text.len() / 64, visit)?)
    }

    fn array(&mut self, node: &Node, elements: &[Value], visit: Visit) -> Result<(), PayloadError> {
        self.spend(elements.len(), visit)?;
        if node.has_unique_items {
            self.spend(uniqueness_steps(elements), visit)?;
        }

        let items = node.subschema("items");
        let contains = node.subschema("contains");
        let unevaluated = node.subschema("unevaluatedItems");
        for (index, element) in elements.iter().enumerate() {
            let own = node.prefix_items.get(index).copied().or(items);
            let rest = if own.is_none() { unevaluated } else { None };
            let scanned = contains.into_iter().chain(rest);
            let visits = own.map(|id| (id, visit.nested())).into_iter();
            for (id, visit) in visits.chain(scanned.map(|id| (id, visit.nested_and_scanned()))) {
                self.visit(id, element, visit).map_err(|error| error.at_index(index))?;
            }
        }

        Ok(())
    }

    fn object(&mut self, node: &Node, members: &Map<String, Value>, visit: Visit) -> Result<(), PayloadError> {
        for (name, value) in members {
            self.member(node, name, value, visit).map_err(|error| error.in_field(name))?;
        }
        Ok(())
    }

    fn member(&mut self, node: &Node, name: &str, value: &Value, visit: Visit) -> Result<(), PayloadError> {
        self.spend(1 + name.len() / 64, visit)?;
        if let Some(id) = node.subschema("propertyNames") {
            self.visit(id, &Value::from(name), visit.nested())?;
        }

        let mut is_covered = false;
        if let Some(&id) = node.properties.get(name) {
            is_covered = true;
            self.visit(id, value, visit.nested())?;
        }

        for (pattern, id) in &node.pattern_properties {
            if pattern.backtracks() {
                return Err(PayloadError::new(format!(
                    "the pattern `{}` cannot be checked: `patternProperties` does not support lookaround, \
                     backreferences or possessive quantifiers",
                    excerpt(&pattern.source)
                )));
            }

            self.spend(pattern.steps(name), visit)?;
            if pattern.matches(name, self.budget)?.ok_or_else(|| unsupported(pattern))? {
                is_covered = true;
                self.visit(*id, value, visit.nested())?;
            }
        }

        let rest = node.subschema("additionalProperties").or_else(|| node.subschema("unevaluatedProperties"));
        if !is_covered && let Some(id) = rest {
            self.visit(id, value, visit.nested_and_scanned())?;
        }

        Ok(())
    }

    fn spend(&mut self, steps: usize, visit: Visit) -> Result<(), TooComplex> {
        self.budget.spend(steps.saturating_mul(visit.repeats))
    }
}

fn division_steps(node: &Node, number: &Number) -> usize {
    let is_extreme =
        |number: &Number| number.as_f64().is_none_or(|value| value != 0.0 && !(1e-20..1e20).contains(&value.abs()));
    match node.numbers.get("multipleOf") {
        Some(divisor) if is_extreme(divisor) || is_extreme(number) => BIG_DIVISION_STEPS,
        Some(_) => 16,
        None => 0,
    }
}

/// Returns the budget steps for checking `uniqueItems`. The library compares the elements of a short array in pairs,
/// and hashes those of a long one. Its hash ignores the nesting of arrays and rounds integers, so a payload can make
/// many distinct elements collide.
fn uniqueness_steps(elements: &[Value]) -> usize {
    const MAX_PAIRWISE_LENGTH: usize = 15;

    if elements.len() <= MAX_PAIRWISE_LENGTH {
        return elements.iter().map(size_steps).sum::<usize>().saturating_mul(elements.len());
    }

    let mut collisions: HashMap<u64, usize> = HashMap::new();
    let steps = elements.iter().map(|element| {
        let mut hasher = DefaultHasher::new();
        hash_coarsely(element, &mut hasher);
        let count = collisions.entry(hasher.finish()).or_insert(1);
        *count += 1;
        size_steps(element).saturating_mul(*count)
    });
    steps.fold(0, usize::saturating_add)
}

/// Hashes a value coarsely: if two values collide in the library's hash, they also collide here.
fn hash_coarsely(value: &Value, hasher: &mut DefaultHasher) {
    match value {
        Value::Null | Value::Bool(_) => hasher.write_u64(0),
        Value::Number(number) => {
            // Hash zero and subnormal numbers like null and booleans, because these can collide in the library's hash.
            hasher.write_u64(number.as_f64().filter(|number| number.is_normal()).map_or(0, f64::to_bits));
        }
        Value::String(text) => text.hash(hasher),
        Value::Array(elements) => elements.iter().for_each(|element| hash_coarsely(element, hasher)),
        Value::Object(members) if members.is_empty() => hasher.write_u64(0),
        Value::Object(members) => {
            for (name, member) in members {
                name.hash(hasher);
                hash_coarsely(member, hasher);
            }
        }
    }
}

/// Returns the steps for one pass over a value. The JSON parser has limited its depth.
fn size_steps(value: &Value) -> usize {
    1 + match value {
        Value::Null | Value::Bool(_) | Value::Number(_) => 0,
        Value::String(text) => text.len() / 64,
        Value::Array(elements) => elements.iter().map(size_steps).sum::<usize>(),
        Value::Object(members) => members.iter().map(|(name, it)| name.len() / 64 + size_steps(it)).sum::<usize>(),
    }
}

fn unsupported(pattern: &Pattern) -> PayloadError {
    let source = excerpt(&pattern.source);
    let reason = if pattern.backtracks() { "it backtracks too often" } else { "its syntax or size is not supported" };
    PayloadError::new(format!("the pattern `{source}` cannot be checked: {reason}"))
}
