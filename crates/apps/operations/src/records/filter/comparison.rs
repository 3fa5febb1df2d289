//! An operator with its operand. A test returns `None` if the data cannot be compared with the operand.

use std::borrow::Cow;
use std::cmp::Ordering;

use memchr::memmem::Finder;
use ottla_schema::json::compact;

use super::operand::{Moment, compare_numbers, number};
use super::path::unquote;
use crate::records::format::parse_hex;

/// Whether a filter distinguishes upper and lower case in text. The names of fields and headers always do.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Case {
    /// `A` differs from `a`.
    Sensitive,
    /// Text is compared in lower case.
    Insensitive,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Operator {
    Equal,
    Contains,
    Less,
    LessOrEqual,
    Greater,
    GreaterOrEqual,
}

#[derive(Debug, Clone)]
pub(super) struct Comparison {
    operator: Operator,
    case: Case,
    /// The operand, in lower case if case is ignored.
    text: Finder<'static>,
    /// Set if the operand may span several JSON tokens. It lacks the space that indented JSON has after a key.
    fragment: Option<Finder<'static>>,
    /// Set if the operand is a number without quotes.
    number: Option<String>,
    moment: Option<Moment>,
    /// Set if the operand is hexadecimal digits.
    bytes: Option<Finder<'static>>,
    /// Whether the operand is `null` without quotes.
    is_null: bool,
}

impl Comparison {
    /// Compares with quoted text, or with the plain text of a filter.
    pub(super) fn text(operator: Operator, text: &str, case: Case) -> Self {
        let finder = |text: &str| Finder::new(&fold(text.as_bytes(), case)).into_owned();
        Self {
            operator,
            case,
            text: finder(text),
            fragment: text.contains(['"', ',', '{', '[', '}', ']']).then(|| finder(&text.replace("\": ", "\":"))),
            number: None,
            moment: Moment::parse(text),
            bytes: parse_hex(text).filter(|it| !it.is_empty()).map(|it| Finder::new(&it).into_owned()),
            is_null: false,
        }
    }

    /// Compares with an operand without quotes.
    pub(super) fn word(operator: Operator, word: &str, case: Case) -> Self {
        let is_null = word == "null" && operator == Operator::Equal;
        Self { number: number(word).map(|_| word.to_owned()), is_null, ..Self::text(operator, word, case) }
    }

    /// Returns whether this orders by an operand that starts like a number or a time, but is neither, such as `-1h`.
    pub(super) fn orders_by_malformed_quantity(&self) -> bool {
        let is_quantity = self.text.needle().first().is_some_and(|it| it.is_ascii_digit() || b"+-.".contains(it));
        let is_ordering = !matches!(self.operator, Operator::Equal | Operator::Contains);
        is_ordering && is_quantity && self.number.is_none() && self.moment.is_none()
    }

    /// Returns whether the operator is `<`, `<=`, `>` or `>=`.
    pub(super) const fn is_ordering(&self) -> bool {
        !matches!(self.operator, Operator::Equal | Operator::Contains)
    }

    /// Returns whether this is `= null`, which only null and absent data meets.
    pub(super) const fn is_null(&self) -> bool {
        self.is_null
    }

    /// Returns whether the operand is written as `0x...`, and so applies to stored bytes in any format.
    pub(super) fn is_byte_literal(&self) -> bool {
        self.bytes.is_some() && self.text.needle().starts_with(b"0x")
    }

    /// Compares stored bytes with the operand's hexadecimal digits.
    pub(super) fn test_bytes(&self, data: &[u8]) -> bool {
        self.bytes.as_ref().is_some_and(|bytes| self.finds(bytes, data))
    }

    /// Tests one JSON value. A string is compared without its quotes and escapes.
    pub(super) fn test_json(&self, json: &str) -> Option<bool> {
        if json == "null" {
            return Some(self.is_null);
        }

        let is_boolean = |text: &[u8]| matches!(text, b"true" | b"false");
        if is_boolean(json.as_bytes()) && self.operator == Operator::Equal && !self.is_null {
            return is_boolean(self.text.needle()).then(|| json.as_bytes() == self.text.needle());
        }

        match (unquote(json), &self.number, self.operator) {
            (Some(text), _, Operator::Contains) => {
                Some(self.test_text(text.as_bytes())? || self.test_text(json.as_bytes())?)
            }
            (Some(text), ..) => self.test_text(text.as_bytes()),
            (None, Some(operand), Operator::Equal) => Some(compare_numbers(json, operand) == Some(Ordering::Equal)),
            (None, Some(_), _) | (None, None, Operator::Equal | Operator::Contains) => self.test_text(json.as_bytes()),
            // Ordering a number or an object by its text would be meaningless.
            (None, None, _) => None,
        }
    }

    pub(super) fn test_text(&self, data: &[u8]) -> Option<bool> {
        let is_wanted = match self.operator {
            Operator::Equal if self.is_null => return Some(false),
            Operator::Equal if self.compare_moments(data) == Some(Ordering::Equal) => return Some(true),
            Operator::Equal | Operator::Contains => {
                return Some(self.finds(&self.text, &fold(data, self.case)) || self.finds_in_json(data));
            }
            Operator::Less => Ordering::is_lt,
            Operator::LessOrEqual => Ordering::is_le,
            Operator::Greater => Ordering::is_gt,
            Operator::GreaterOrEqual => Ordering::is_ge,
        };

        let order = match &self.number {
            Some(operand) => compare_numbers(str::from_utf8(data).ok()?, operand)?,
            None if self.moment.is_some() => self.compare_moments(data)?,
            None if str::from_utf8(data).ok().and_then(Moment::parse).is_some() => return None,
            None => (*fold(data, self.case)).cmp(self.text.needle()),
        };
        Some(is_wanted(order))
    }

    /// Returns true if a substring search proves that no part of `json` equals the operand. This avoids parsing most
    /// records.
    pub(super) fn rules_out(&self, json: &[u8]) -> bool {
        let has_one_spelling = self.number.is_none() && self.moment.is_none() && self.fragment.is_none();
        // A misspelled boolean must raise a doubt.
        let is_boolean = [&b"true"[..], b"false"].iter().any(|it| it.eq_ignore_ascii_case(self.text.needle()));
        (self.operator == Operator::Equal && self.case == Case::Sensitive && has_one_spelling)
            && !(self.is_null || is_boolean)
            && (json.starts_with(b"{") && self.text.find(json).is_none() && memchr::memchr(b'\\', json).is_none())
    }

    /// Searches JSON as it is shown, if that can differ from searching it as it is stored.
    fn finds_in_json(&self, data: &[u8]) -> bool {
        if self.fragment.is_none() && memchr::memchr(b'\\', data).is_none() {
            return false;
        }

        let json = str::from_utf8(data).ok().and_then(|text| compact(text).ok());
        json.is_some_and(|json| {
            let json = fold(json.as_bytes(), self.case);
            self.finds(&self.text, &json) || self.fragment.as_ref().is_some_and(|it| self.finds(it, &json))
        })
    }

    fn finds(&self, operand: &Finder<'_>, data: &[u8]) -> bool {
        match self.operator {
            Operator::Equal => data == operand.needle(),
            Operator::Contains => operand.find(data).is_some(),
            Operator::Less | Operator::LessOrEqual | Operator::Greater | Operator::GreaterOrEqual => false,
        }
    }

    fn compare_moments(&self, data: &[u8]) -> Option<Ordering> {
        let operand = self.moment?;
        Moment::parse(str::from_utf8(data).ok()?)?.compare(operand)
    }
}

fn fold(data: &[u8], case: Case) -> Cow<'_, [u8]> {
    match case {
        Case::Sensitive => data.into(),
        Case::Insensitive if data.is_ascii() => data.to_ascii_lowercase().into(),
        // Fold each character by itself. `str::to_lowercase` treats a final sigma differently, which breaks substrings.
        Case::Insensitive => {
            let text = String::from_utf8_lossy(data);
            let folded = text.chars().flat_map(char::to_lowercase).map(|it| if it == 'ς' { 'σ' } else { it });
            String::from_iter(folded).into_bytes().into()
        }
    }
}
