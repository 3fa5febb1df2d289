//! Conditions on the key, the headers and the value of a record.
//!
//! A condition sees the text that is shown for the record. As in SQL, it can be undecided, for example if that text is
//! missing because decoding failed. An undecided filter does not match, and is counted in its [`Doubts`].

mod comparison;
mod operand;
mod parse;
mod path;
mod subject;
#[cfg(test)]
mod tests;

use std::str::FromStr;

pub use self::comparison::Case;
use self::parse::Expression;
pub use self::subject::Column;
use self::subject::{Subject, View};
use super::decoder::Decoded;
use super::format::HeaderFormats;
use super::parts::Parts;
use crate::registry::Field;

/// Selects records. It is parsed from plain text to search for, or from conditions such as
/// `key = order-7 and (value.items.0.price >= 10 or not header.source ~ web)`. The default selects all records.
#[derive(Debug, Clone, Default)]
pub struct Filter {
    expression: Option<Expression>,
    /// The fields and headers that the filter names, and that no record has had so far.
    unseen: Vec<Column>,
    has_tested: bool,
    undecided_records: u64,
}

/// Why the matches of a filter may not be what its author meant.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Doubts {
    /// The number of rejected records that could not be decoded, or whose data could not be compared with an operand.
    pub undecided_records: u64,
    /// The fields and headers that none of the tested records has. They may be misspelled.
    pub absent_fields: Vec<String>,
}

impl Filter {
    /// Parses a filter.
    ///
    /// # Errors
    /// The text resembles conditions but is invalid. Searching for it as plain text would make a typo look like an
    /// empty result.
    pub fn parse(text: &str, case: Case) -> Result<Self, String> {
        let expression = parse::filter(text, case)?;
        let mut unseen = Vec::new();
        for column in expression.iter().flat_map(Expression::subjects).filter_map(Subject::part) {
            if !unseen.contains(column) {
                unseen.push(column.clone());
            }
        }
        Ok(Self { expression, unseen, has_tested: false, undecided_records: 0 })
    }

    /// Returns the fields that must be decoded for [`Self::matches`].
    #[must_use]
    pub fn fields(&self) -> Vec<Field> {
        let subjects = Vec::from_iter(self.expression.iter().flat_map(Expression::subjects));
        Field::ALL.into_iter().filter(|field| subjects.iter().any(|it| it.reads(*field))).collect()
    }

    /// Returns whether `record` passes, and updates the doubts.
    pub fn matches(&mut self, record: &impl Parts, decoded: &Decoded, headers: &HeaderFormats) -> bool {
        let Some(expression) = &self.expression else { return true };
        let view = View { record, decoded, headers };
        self.unseen.retain(|column| !column.is_in(&view));
        self.has_tested = true;

        let result = evaluate(expression, &view);
        self.undecided_records += u64::from(result.is_none());
        result == Some(true)
    }

    /// Returns the doubts about the records that have been tested so far.
    #[must_use]
    pub fn doubts(&self) -> Doubts {
        let absent_fields =
            if self.has_tested { self.unseen.iter().map(Column::to_string).collect() } else { Vec::new() };
        Doubts { undecided_records: self.undecided_records, absent_fields }
    }
}

impl FromStr for Filter {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        Self::parse(text, Case::Sensitive)
    }
}

impl FromStr for Column {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        parse::column(text)
    }
}

/// Returns `None` if the expression is undecided.
fn evaluate(expression: &Expression, view: &View<'_, impl Parts>) -> Option<bool> {
    match expression {
        Expression::Condition(subject, comparison) => subject.test(comparison, view),
        Expression::Not(inner) => evaluate(inner, view).map(|is_met| !is_met),
        Expression::Or(terms) => subject::any(terms.iter().map(|it| evaluate(it, view))),
        Expression::And(terms) => {
            subject::any(terms.iter().map(|it| evaluate(it, view).map(|is_met| !is_met))).map(|has_failed| !has_failed)
        }
    }
}
