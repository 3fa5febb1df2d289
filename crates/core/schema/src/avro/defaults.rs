//! Checks that the default of each field fits its type.
//!
//! The rules match Java's, because existing schemas depend on them. They are looser than the rules for encoding: any
//! string is a valid default for an enum, `bytes` or a fixed, and a record's default may have unknown members.

use super::number::{float_literal, integer};
use super::tree::{Kind, Primitive, Record, Tree, TypeId};
use crate::json::Json;
use crate::limits::{descend, excerpt};
use crate::{Budget, SchemaError, TooComplex};

/// The step limit for checking all defaults of a schema. Trying each branch of nested unions can take exponential time.
const MAX_STEPS: u64 = 5_000_000;

/// Checks the schema's own fields, but not those of its references.
pub(super) fn check(tree: &Tree) -> Result<(), SchemaError> {
    let mut checker = Checker { tree, budget: Budget::new(MAX_STEPS) };
    for owner in &tree.types[tree.referenced_count..] {
        let Kind::Record(record) = &owner.kind else { continue };
        for field in &record.fields {
            let Some(default) = &field.default else { continue };
            if !checker.fits(field.type_id, default, 0)? {
                return Err(SchemaError::new(format!(
                    "field {}.{}: the default {} is not a value of type {}",
                    owner.label(),
                    excerpt(&field.name),
                    excerpt(&default.to_string()),
                    tree.describe(field.type_id),
                )));
            }
        }
    }

    Ok(())
}

struct Checker<'a> {
    tree: &'a Tree,
    budget: Budget,
}

impl Checker<'_> {
    fn fits(&mut self, id: TypeId, value: &Json, depth: usize) -> Result<bool, TooComplex> {
        let tree = self.tree;
        let depth = descend(depth)?;
        self.budget.spend(1 + float_literal(value).map_or(0, str::len) / 64)?;

        match (&tree[id].kind, value) {
            (Kind::Primitive(Primitive::Null), Json::Null)
            | (Kind::Primitive(Primitive::Boolean), Json::Bool(_))
            | (
                Kind::Primitive(Primitive::Bytes | Primitive::String) | Kind::Enum(_) | Kind::Fixed(_),
                Json::String(_),
            ) => Ok(true),
            (Kind::Primitive(Primitive::Int), _) => Ok(integer::<i32>(value).is_some()),
            (Kind::Primitive(Primitive::Long), _) => Ok(integer::<i64>(value).is_some()),
            (Kind::Primitive(Primitive::Float | Primitive::Double), _) => Ok(float_literal(value).is_some()),
            (Kind::Array(item), Json::Array(items)) => self.all_fit(items.iter().map(|it| (*item, Some(it))), depth),
            (Kind::Map(item), Json::Object(members)) => {
                self.all_fit(members.iter().map(|it| (*item, Some(&it.1))), depth)
            }
            (Kind::Record(record), Json::Object(members)) => self.fits_record(record, members, depth),
            (Kind::Union(union), _) => {
                for branch in &union.branches {
                    if self.fits(*branch, value, depth)? {
                        return Ok(true);
                    }
                }
                Ok(false)
            }
            _ => Ok(false),
        }
    }

    fn fits_record(&mut self, record: &Record, members: &[(String, Json)], depth: usize) -> Result<bool, TooComplex> {
        self.budget.spend(record.fields.len() + members.len())?;
        let values = record.fields.iter().zip(record.arrange(members));
        self.all_fit(values.map(|(field, value)| (field.type_id, value.or(field.default.as_ref()))), depth)
    }

    /// Returns whether every value is present and fits its type.
    fn all_fit<'v>(
        &mut self,
        values: impl Iterator<Item = (TypeId, Option<&'v Json>)>,
        depth: usize,
    ) -> Result<bool, TooComplex> {
        for (id, value) in values {
            let Some(value) = value else { return Ok(false) };
            if !self.fits(id, value, depth)? {
                return Ok(false);
            }
        }
        Ok(true)
    }
}
