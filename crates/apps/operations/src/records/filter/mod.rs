//! Conditions on the key, the headers and the value of a record.

mod parse;
mod path;
#[cfg(test)]
mod tests;

use std::cmp::Ordering;

use memchr::memmem::Finder;
use ottla_protocol::records::Record;

use crate::registry::Field;

/// Selects records. It is parsed from plain text to search for, or from conditions that are joined by `and`, such as
/// `key = order-7 and value.items.0.price >= 10 and header.source ~ web`. The default selects all records.
#[derive(Debug, Clone, Default)]
pub struct Filter(Vec<Condition>);

#[derive(Debug, Clone)]
struct Condition {
    subject: Subject,
    operator: Operator,
    operand: Operand,
}

#[derive(Debug, Clone, PartialEq, Eq)]
enum Subject {
    /// The key, the value, or the key or value of any header.
    Anywhere,
    /// The key or the value. A non-empty path selects a part of its JSON.
    Field(Field, Vec<String>),
    /// Any header with this key.
    Header(String),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Operator {
    Equal,
    NotEqual,
    Contains,
    Less,
    LessOrEqual,
    Greater,
    GreaterOrEqual,
}

#[derive(Debug, Clone)]
struct Operand {
    text: Finder<'static>,
    /// Set if the text is a number without quotes.
    number: Option<Number>,
    /// Whether the text is `null` without quotes.
    is_null: bool,
}

/// A number in a comparison. Integers are compared exactly, because adjacent 64-bit ids can round to the same
/// floating-point value.
#[derive(Debug, Clone, Copy)]
struct Number {
    integer: Option<i128>,
    float: f64,
}

impl Filter {
    /// Returns whether the result depends on `field`, which must then be decoded.
    pub(super) fn reads(&self, field: Field) -> bool {
        self.0.iter().any(|it| match it.subject {
            Subject::Anywhere => true,
            Subject::Field(read, _) => read == field,
            Subject::Header(_) => false,
        })
    }

    /// Returns whether `record` meets all conditions. `key` and `value` each hold that field's JSON, if the field was
    /// decoded with a schema.
    pub(super) fn matches(&self, record: &Record<'_>, key: Option<&str>, value: Option<&str>) -> bool {
        for condition in &self.0 {
            let is_met = match &condition.subject {
                Subject::Anywhere => {
                    condition.test(key.map(str::as_bytes).or(record.key))
                        || condition.test(value.map(str::as_bytes).or(record.value))
                        || record.headers().any(|it| condition.test(Some(it.key)) || condition.test(it.value))
                }
                Subject::Field(Field::Key, path) => condition.test_field(record.key, key, path),
                Subject::Field(Field::Value, path) => condition.test_field(record.value, value, path),
                Subject::Header(name) => {
                    let mut headers = record.headers().filter(|it| it.key == name.as_bytes());
                    condition.test(headers.next().and_then(|it| it.value)) || headers.any(|it| condition.test(it.value))
                }
            };
            if is_met == (condition.operator == Operator::NotEqual) {
                return false;
            }
        }
        true
    }
}

/// These methods evaluate `!=` as `=`, and the caller negates the result. So if a header is repeated, `!=` holds only
/// if none of its values equals the operand.
impl Condition {
    fn test_field(&self, stored: Option<&[u8]>, decoded: Option<&str>, path: &[String]) -> bool {
        let data = match (decoded, stored) {
            (Some(json), _) => json.as_bytes(),
            (None, Some(stored)) if !path.is_empty() => stored,
            (None, _) => return self.test(stored),
        };
        if self.rules_out(data) {
            return false;
        }
        let part = str::from_utf8(data).ok().and_then(|json| path::select(json, path));
        let Some(json) = part.filter(|json| *json != "null") else { return self.test(None) };
        match path::unquote(json) {
            Some(text) => self.test(Some(text.as_bytes())),
            None if self.is_equality() && self.operand.number.is_some() => {
                self.compare(json.as_bytes()) == Some(Ordering::Equal)
            }
            None => self.test(Some(json.as_bytes())),
        }
    }

    /// Returns true if a substring search proves that no part of `json` equals the operand. This avoids parsing most
    /// records.
    fn rules_out(&self, json: &[u8]) -> bool {
        let Operand { text, number, is_null } = &self.operand;
        // A substring search cannot rule out numbers or escaped strings, because they have several spellings.
        let is_literal = number.is_none() && !is_null;
        self.is_equality() && is_literal && text.find(json).is_none() && memchr::memchr(b'\\', json).is_none()
    }

    /// Applies the operator to `data`, which is `None` if the tested part of the record is null or absent.
    fn test(&self, data: Option<&[u8]>) -> bool {
        let Some(data) = data else { return self.operand.is_null && self.is_equality() };
        match self.operator {
            Operator::Equal | Operator::NotEqual => !self.operand.is_null && data == self.operand.text.needle(),
            Operator::Contains => self.operand.text.find(data).is_some(),
            Operator::Less => self.compare(data).is_some_and(Ordering::is_lt),
            Operator::LessOrEqual => self.compare(data).is_some_and(Ordering::is_le),
            Operator::Greater => self.compare(data).is_some_and(Ordering::is_gt),
            Operator::GreaterOrEqual => self.compare(data).is_some_and(Ordering::is_ge),
        }
    }

    /// Compares numerically if the operand is a number, and otherwise by bytes, which suits ISO 8601 times.
    fn compare(&self, data: &[u8]) -> Option<Ordering> {
        let Some(operand) = self.operand.number else { return Some(data.cmp(self.operand.text.needle())) };
        let number = Number::parse(str::from_utf8(data).ok()?)?;
        match (number.integer, operand.integer) {
            (Some(left), Some(right)) => Some(left.cmp(&right)),
            _ => number.float.partial_cmp(&operand.float),
        }
    }

    const fn is_equality(&self) -> bool {
        matches!(self.operator, Operator::Equal | Operator::NotEqual)
    }
}

impl Number {
    fn parse(text: &str) -> Option<Self> {
        Some(Self { float: text.parse().ok().filter(|it: &f64| it.is_finite())?, integer: text.parse().ok() })
    }
}
