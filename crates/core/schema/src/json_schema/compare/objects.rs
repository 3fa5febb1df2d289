//! The rules for objects.
//!
//! An object is *open* if it allows any undeclared property, *closed* if it allows none, and otherwise *partly open*.
//! The *covers* of an undeclared property are the schemas that apply to it.

use super::view::{Shape, View};
use super::{Checker, Rule, Segment};
use crate::json_schema::model::{NodeId, Type};
use crate::{Policy, TooComplex};

const ADDED_TO_OPEN: Rule<'static> = Rule::new(
    "OPTIONAL_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL",
    "The reader constrains a property for which the writer's open object allows any value",
    "Remove the property, or make it optional and set `compatibilityPolicy` to LENIENT",
    "Keep the property; if it was optional, you can instead set `compatibilityPolicy` to LENIENT",
);
const ADDED_NOT_COVERED: Rule<'static> = Rule::new(
    "PROPERTY_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL",
    "The reader's property rejects values that the writer allows for an undeclared property of this name",
    "Accept all values that the old `patternProperties` or `additionalProperties` allow for this name",
    "Keep the property",
);
const REQUIRED_ADDED: Rule<'static> = Rule::new(
    "REQUIRED_PROPERTY_ADDED_TO_UNOPEN_CONTENT_MODEL",
    "The reader requires a property that the writer may omit, and has no default for it",
    "Remove the property from `required`, or give it a default",
    "Keep the property, and keep it in `required`",
);
const REMOVED_FROM_CLOSED: Rule<'static> = Rule::new(
    "PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL",
    "The writer has a property that the reader's closed object does not allow",
    "Keep the property, or allow additional properties",
    "Remove the property, or set `compatibilityPolicy` to LENIENT",
);
const REMOVED_NOT_COVERED: Rule<'static> = Rule::new(
    "PROPERTY_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL",
    "The writer's property has values that the reader rejects for an undeclared property of this name",
    "Keep the property, or accept its values in `patternProperties` or `additionalProperties`",
    "Remove the property, or limit it to what the old `patternProperties` or `additionalProperties` allow",
);
const CLOSED: Rule<'static> = Rule::new(
    "ADDITIONAL_PROPERTIES_REMOVED",
    "The reader rejects undeclared properties, which the writer allows",
    "Allow additional properties as the old schema does, or set `compatibilityPolicy` to LENIENT",
    "Keep the object closed with `\"additionalProperties\": false`",
);
const ADDITIONAL_NARROWED: Rule<'static> = Rule::new(
    "ADDITIONAL_PROPERTIES_NARROWED",
    "The reader constrains undeclared properties, for which the writer allows any value",
    "Remove the schema for additional properties",
    "Keep the old schema for additional properties",
);
const DEPENDENCY: Rule<'static> = Rule::new(
    "",
    "If `{}` is present, the reader is stricter than the writer",
    "Remove the dependency of `{}`, or restore its old definition",
    "Keep the old dependency of `{}`",
);

impl<'a> Checker<'a> {
    pub(super) fn check_objects(&mut self, reader: View<'a>, writer: View<'a>) -> Result<(), TooComplex> {
        self.check_bounds(reader, writer, Type::Object);
        for (name, &id) in &reader.node.properties {
            self.at(Segment::Name(name), |this| this.check_property(reader, writer, name, id))?;
        }

        for (name, &id) in &writer.node.properties {
            self.budget.spend(1)?;
            if !reader.node.properties.contains_key(name) {
                self.at(Segment::Name(name), |this| this.check_removed_property(reader, name, writer.child(id)))?;
            }
        }

        self.check_undeclared(reader, writer)?;
        self.check_dependencies(reader, writer)
    }

    /// Checks the reader's property `name`, whose schema is `id`.
    fn check_property(&mut self, reader: View<'a>, writer: View<'a>, name: &str, id: NodeId) -> Result<(), TooComplex> {
        self.budget.spend(1)?;

        let read = reader.child(id);
        let is_required = reader.node.required.contains(name);
        let is_needed = is_required && !reader.has_default(id);
        if let Some(written) = writer.node.properties.get(name).map(|&id| writer.child(id)) {
            if is_needed && !writer.node.required.contains(name) {
                self.report(REQUIRED_ADDED.named("REQUIRED_ATTRIBUTE_ADDED"), Some(read), Some(written));
            }
            self.check(read, written)?;
        } else if is_open(writer) {
            let rule = match (is_required, is_needed) {
                (_, true) => ADDED_TO_OPEN.named("REQUIRED_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL"),
                (true, false) => ADDED_TO_OPEN.named("REQUIRED_PROPERTY_WITH_DEFAULT_ADDED_TO_OPEN_CONTENT_MODEL"),
                (false, false) => ADDED_TO_OPEN,
            };
            if read.shape != Shape::Any && (is_needed || !self.is_lenient()) {
                self.report(rule, Some(read), None);
            }
        } else {
            for cover in self.covers(writer, name)? {
                if !self.check(read, cover)? {
                    self.report(ADDED_NOT_COVERED, Some(read), None);
                }
            }

            if is_needed {
                self.report(REQUIRED_ADDED, Some(read), None);
            }
        }

        Ok(())
    }

    fn check_removed_property(&mut self, reader: View<'a>, name: &str, written: View<'a>) -> Result<(), TooComplex> {
        for cover in self.covers(reader, name)? {
            if cover.shape == Shape::Never {
                if written.shape != Shape::Never && !self.is_lenient() {
                    self.report(REMOVED_FROM_CLOSED, None, Some(written));
                }
            } else if !self.check(cover, written)? {
                self.report(REMOVED_NOT_COVERED, None, Some(written));
            }
        }

        Ok(())
    }

    fn check_undeclared(&mut self, reader: View<'a>, writer: View<'a>) -> Result<(), TooComplex> {
        for (pattern, id) in &reader.node.pattern_properties {
            let candidates = &writer.node.pattern_properties;
            self.budget.spend(candidates.len().saturating_mul(1 + pattern.source.len() / 64))?;
            if let Some((_, written)) = candidates.iter().find(|(other, _)| other.source == pattern.source) {
                self.at(Segment::Name(&pattern.source), |this| this.check(reader.child(*id), writer.child(*written)))?;
            }
        }

        let Some(read) = additional(reader) else { return Ok(()) };
        match additional(writer) {
            Some(written) if written.shape == Shape::Never => {}
            _ if read.shape == Shape::Never && self.is_lenient() => {}
            _ if read.shape == Shape::Never => self.report(CLOSED, Some(reader), Some(writer)),
            None => self.report(ADDITIONAL_NARROWED, Some(reader), Some(writer)),
            Some(written) => {
                self.at(Segment::Name("*"), |this| this.check(read, written))?;
            }
        }

        Ok(())
    }

    fn check_dependencies(&mut self, reader: View<'a>, writer: View<'a>) -> Result<(), TooComplex> {
        for (name, read) in &reader.node.dependent_required {
            let rule = match writer.node.dependent_required.get(name) {
                None => "DEPENDENCY_ARRAY_ADDED",
                Some(written) if read.is_subset(written) => continue,
                Some(written) if written.is_subset(read) => "DEPENDENCY_ARRAY_EXTENDED",
                Some(_) => "DEPENDENCY_ARRAY_CHANGED",
            };
            self.report(DEPENDENCY.named(rule).about(name), Some(reader), Some(writer));
        }

        for (name, &id) in &reader.node.dependent_schemas {
            if let Some(&written) = writer.node.dependent_schemas.get(name) {
                self.check(reader.child(id), writer.child(written))?;
            } else {
                self.report(DEPENDENCY.named("DEPENDENCY_SCHEMA_ADDED").about(name), Some(reader), Some(writer));
            }
        }

        Ok(())
    }

    /// Returns the schemas that apply to an undeclared property. An unsupported pattern may or may not match, so the
    /// schemas for both outcomes are included.
    fn covers(&mut self, object: View<'a>, name: &str) -> Result<Vec<View<'a>>, TooComplex> {
        let mut covers = Vec::new();
        let mut is_matched = false;
        for (pattern, id) in &object.node.pattern_properties {
            let matches = pattern.matches(name, self.budget)?;
            is_matched |= matches == Some(true);
            if matches != Some(false) {
                covers.push(object.child(*id));
            }
        }

        if !is_matched {
            covers.extend(additional(object));
        }

        Ok(covers)
    }

    fn is_lenient(&self) -> bool {
        self.comparison.policy == Policy::Lenient
    }
}

/// Returns the schema for properties that match no name or pattern, or `None` if it is absent or allows any value.
fn additional(object: View<'_>) -> Option<View<'_>> {
    object.subschema(&["additionalProperties", "unevaluatedProperties"]).filter(|view| view.shape != Shape::Any)
}

fn is_open(object: View<'_>) -> bool {
    object.node.pattern_properties.is_empty() && additional(object).is_none()
}
