//! The rules for bounds, numbers, strings, `enum` and `const`.

use std::cmp::Ordering;

use serde_json::Number;

use super::view::View;
use super::{Checker, Rule};
use crate::json_schema::model::{BOUNDS, Type};

/// The texts for any keyword that only the reader has.
pub(super) const KEYWORD_ADDED: Rule<'static> = Rule::new(
    "",
    "The reader has `{}`, which the writer's data may violate",
    "Remove `{}`",
    "Keep `{}` as it is in the old schema",
);
/// The texts for any keyword whose value is stricter in the reader.
const KEYWORD_CHANGED: Rule<'static> = Rule::new(
    "",
    "The reader's `{}` rejects values that the writer allows",
    "Restore the old value of `{}`, or remove the keyword",
    "Restore the old value of `{}`",
);
const ENUM_NARROWED: Rule<'static> = Rule::new(
    "ENUM_ARRAY_NARROWED",
    "The reader's `enum` lacks values that the writer allows, such as {}",
    "Keep all old values in `enum`, including {}",
    "Remove the added values from `enum`, including {}",
);
const CONST_CHANGED: Rule<'static> = Rule::new(
    "ENUM_ARRAY_CHANGED",
    "The reader's `const` differs from the writer's",
    "Restore the old value of `const`",
    "Restore the old value of `const`",
);

impl<'a> Checker<'a> {
    pub(super) fn check_bounds(&mut self, reader: View<'a>, writer: View<'a>, kind: Type) {
        for bound in BOUNDS.iter().filter(|bound| bound.kind == kind) {
            let Some(read) = reader.node.numbers.get(bound.keyword) else { continue };
            let tighter = if bound.is_upper() { Ordering::Less } else { Ordering::Greater };
            let rule = match writer.node.numbers.get(bound.keyword) {
                None => KEYWORD_ADDED.named(bound.added),
                Some(written) if order(read, written) == Some(tighter) => KEYWORD_CHANGED.named(bound.tightened),
                Some(_) => continue,
            };
            self.report(rule.about(bound.keyword), Some(reader), Some(writer));
        }
    }

    pub(super) fn check_numbers(&mut self, reader: View<'a>, writer: View<'a>) {
        self.check_bounds(reader, writer, Type::Number);

        let Some(read) = reader.node.numbers.get("multipleOf") else { return };
        let rule = match writer.node.numbers.get("multipleOf") {
            None => KEYWORD_ADDED.named("MULTIPLE_OF_ADDED"),
            Some(written) if divides(read, written) => return,
            Some(written) if divides(written, read) => KEYWORD_CHANGED.named("MULTIPLE_OF_EXPANDED"),
            Some(_) => KEYWORD_CHANGED.named("MULTIPLE_OF_CHANGED"),
        };
        self.report(rule.about("multipleOf"), Some(reader), Some(writer));
    }

    pub(super) fn check_strings(&mut self, reader: View<'a>, writer: View<'a>) {
        self.check_bounds(reader, writer, Type::String);

        let Some(read) = &reader.node.pattern else { return };
        let rule = match &writer.node.pattern {
            None => KEYWORD_ADDED.named("PATTERN_ADDED"),
            Some(written) if written.source == read.source => return,
            Some(_) => KEYWORD_CHANGED.named("PATTERN_CHANGED"),
        };
        self.report(rule.about("pattern"), Some(reader), Some(writer));
    }

    pub(super) fn check_enums(&mut self, reader: View<'a>, writer: View<'a>) {
        if let (Some(read), Some(written)) = (&reader.node.enumeration, &writer.node.enumeration)
            && let Some(missing) = written.difference(read).next()
        {
            let rule = if read.is_subset(written) { ENUM_NARROWED } else { ENUM_NARROWED.named("ENUM_ARRAY_CHANGED") };
            self.report(rule.about(missing), Some(reader), Some(writer));
        }
    }

    pub(super) fn check_constants(&mut self, reader: View<'a>, writer: View<'a>) {
        if reader.node.constant != writer.node.constant {
            self.report(CONST_CHANGED, Some(reader), Some(writer));
        }
    }
}

fn order(a: &Number, b: &Number) -> Option<Ordering> {
    match (a.as_i128(), b.as_i128()) {
        (Some(a), Some(b)) => Some(a.cmp(&b)),
        _ => a.as_f64().partial_cmp(&b.as_f64()),
    }
}

/// Returns whether one positive number divides another. It computes in decimal, so that 0.1 divides 0.3.
fn divides(divisor: &Number, multiple: &Number) -> bool {
    let (Some((divisor, low)), Some((multiple, high))) = (decimal(divisor), decimal(multiple)) else { return false };
    // Multiply by 10 at most 64 times. The divisor has fewer than 64 factors of 2 or 5, so further powers of ten change
    // nothing.
    high >= low && (0..(high - low).min(64)).fold(multiple % divisor, |rest, _| rest * 10 % divisor) == 0
}

/// Returns a positive number's digits, without trailing zeros, and their power of ten.
fn decimal(number: &Number) -> Option<(u128, i32)> {
    let text = match number.as_u64() {
        Some(integer) => format!("{integer:e}"),
        None => format!("{:e}", number.as_f64()?),
    };

    let (mantissa, exponent) = text.split_once('e')?;
    let digits = mantissa.replace('.', "");
    let exponent = exponent.parse::<i32>().ok()? + 1 - i32::try_from(digits.len()).ok()?;
    Some((digits.parse::<u128>().ok().filter(|&digits| digits > 0)?, exponent))
}
