//! The rules for arrays. A tuple's items are treated like an object's properties.

use super::values::KEYWORD_ADDED;
use super::view::{Shape, View};
use super::{Checker, Rule, Segment};
use crate::TooComplex;
use crate::json_schema::model::Type;

const ITEM_ADDED: Rule<'static> = Rule::new(
    "ITEM_ADDED_TO_OPEN_CONTENT_MODEL",
    "The reader's tuple rejects values that the writer allows at this position",
    "Remove the item from the tuple, or accept all values that the old schema allows here",
    "Keep the item in the tuple",
);
const ITEM_REMOVED: Rule<'static> = Rule::new(
    "ITEM_REMOVED_FROM_CLOSED_CONTENT_MODEL",
    "The writer's tuple has an item that the reader rejects at this position",
    "Keep the item in the tuple, or allow its values as additional items",
    "Remove the item from the tuple",
);
const ITEMS_NARROWED: Rule<'static> = Rule::new(
    "ADDITIONAL_ITEMS_NARROWED",
    "The reader restricts items that the writer allows",
    "Allow the items that the old schema allows",
    "Keep the old schema's restriction on items",
);

impl<'a> Checker<'a> {
    pub(super) fn check_arrays(&mut self, reader: View<'a>, writer: View<'a>) -> Result<(), TooComplex> {
        self.check_bounds(reader, writer, Type::Array);
        if reader.node.has_unique_items && !writer.node.has_unique_items {
            self.report(KEYWORD_ADDED.named("UNIQUE_ITEMS_ADDED").about("uniqueItems"), Some(reader), Some(writer));
        }

        let length = reader.node.prefix_items.len().max(writer.node.prefix_items.len());
        self.budget.spend(length)?;

        for index in 0..length {
            self.at(Segment::Index(index), |this| this.check_item(reader, writer, index))?;
        }

        let Some(read) = rest(reader) else { return Ok(()) };
        let rule = match rest(writer) {
            Some(written) if written.shape == Shape::Never || read.shape != Shape::Never => {
                return self.at(Segment::AnyIndex, |this| this.check(read, written)).map(drop);
            }
            None if length == 0 => ITEMS_NARROWED.named("SCHEMA_ADDED"),
            _ if read.shape == Shape::Never => ITEMS_NARROWED.named("ADDITIONAL_ITEMS_REMOVED"),
            _ => ITEMS_NARROWED,
        };

        self.report(rule, Some(reader), Some(writer));
        Ok(())
    }

    fn check_item(&mut self, reader: View<'a>, writer: View<'a>, index: usize) -> Result<(), TooComplex> {
        let item = |array: View<'a>| array.node.prefix_items.get(index).map(|&id| array.child(id));
        let read = item(reader);

        let written = item(writer);
        let Some(accepted) = read.or_else(|| rest(reader)).filter(|it| it.shape != Shape::Any) else { return Ok(()) };
        let rule = match written.or_else(|| rest(writer)) {
            None => ITEM_ADDED,
            Some(allowed) if allowed.shape == Shape::Never => return Ok(()),
            Some(_) if read.is_none() && accepted.shape == Shape::Never => ITEM_REMOVED,
            Some(allowed) => match (self.check(accepted, allowed)?, read, written) {
                (true, _, _) | (false, Some(_), Some(_)) => return Ok(()),
                (false, Some(_), None) => ITEM_ADDED.named("ITEM_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL"),
                (false, None, _) => ITEM_REMOVED.named("ITEM_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL"),
            },
        };

        self.report(rule, read, written);
        Ok(())
    }
}

/// Returns the schema for the items after the tuple, or `None` if that schema is absent or allows any value.
fn rest(array: View<'_>) -> Option<View<'_>> {
    array.subschema(&["items", "unevaluatedItems"]).filter(|view| view.shape != Shape::Any)
}
