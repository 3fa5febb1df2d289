//! The parts of a record that conditions test and columns show.

use std::fmt;

use ottla_schema::json::{Quoted, compact};

use super::comparison::Comparison;
use super::path;
use crate::records::decoder::Decoded;
use crate::records::format::{Decoding, HeaderFormats, Syntax, as_text};
use crate::records::parts::Parts;
use crate::registry::Field;

/// A record with its decoded parts.
pub(super) struct View<'a, R> {
    pub(super) record: &'a R,
    pub(super) decoded: &'a Decoded,
    pub(super) headers: &'a HeaderFormats,
}

#[derive(Debug, Clone)]
pub(super) enum Subject {
    /// The key, the value, or the key or value of any header.
    Anywhere,
    /// All of the key or the value.
    Field(Field),
    Part(Column),
}

/// A header, or a field in the JSON of the key or the value. It is written as `header.NAME` or `value.items.0.price`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Column {
    /// `None` for a header.
    pub(super) field: Option<Field>,
    /// For a header, only its key.
    pub(super) path: Vec<String>,
}

impl Subject {
    pub(super) const fn part(&self) -> Option<&Column> {
        if let Self::Part(column) = self { Some(column) } else { None }
    }

    pub(super) fn reads(&self, field: Field) -> bool {
        match self {
            Self::Anywhere => true,
            Self::Field(read) => *read == field,
            Self::Part(column) => column.field == Some(field),
        }
    }

    /// Returns `None` if the comparison is undecided. If a header is repeated, any of its values can meet it.
    pub(super) fn test(&self, comparison: &Comparison, view: &View<'_, impl Parts>) -> Option<bool> {
        let field = |field| {
            let decoding = view.decoded.of(field).as_ref().map(Option::as_ref).map_err(drop);
            test_whole(comparison, view.record.field(field), decoding)
        };

        let header = |key: &[u8], value: Option<&[u8]>| {
            let decoding = value.map_or(Ok(None), |value| view.headers.decode(key, value));
            test_whole(comparison, value, decoding.as_ref().map(Option::as_ref).map_err(drop))
        };

        match self {
            Self::Anywhere => {
                let headers =
                    view.record.headers().map(|it| any([comparison.test_text(it.key), header(it.key, it.value)]));
                any(Field::ALL.into_iter().map(field).chain(headers))
            }
            Self::Field(it) => field(*it),
            Self::Part(Column { field: Some(field), path }) => {
                let Some(data) = json_of(view, *field).ok()? else { return Some(comparison.is_null()) };
                if comparison.rules_out(data) {
                    return Some(false);
                }

                let shown = path::select(data, path).ok()?;
                test_forms(comparison, shown, find_unwrapped(view, *field, path))
            }
            Self::Part(column) => {
                let mut values = column.header_values(view.record).map(|it| header(column.header_key(), it));
                any([values.next().unwrap_or(Some(comparison.is_null()))].into_iter().chain(values))
            }
        }
    }
}

impl Column {
    /// Returns this part of a record, unless it is null or absent. Of a repeated header, returns the last value.
    pub fn select(&self, record: &impl Parts, decoded: &Decoded, headers: &HeaderFormats) -> Option<Decoding> {
        let Some(field) = self.field else {
            let value = self.header_values(record).last()??;
            let decoding = headers.decode(self.header_key(), value).ok().flatten();
            return decoding.or_else(|| Some(Decoding::stored(value, usize::MAX)));
        };

        let json = self.find(field, &View { record, decoded, headers }).filter(|json| *json != "null")?;
        Some(match path::unquote(json) {
            Some(text) => Decoding::new("text", Syntax::Text, text.into_owned()),
            None => Decoding::new("JSON", Syntax::Json, compact(json).ok()?),
        })
    }

    /// Returns whether the record has this part, even if it is null.
    pub(super) fn is_in(&self, view: &View<'_, impl Parts>) -> bool {
        match self.field {
            Some(field) => self.find(field, view).is_some(),
            None => self.header_values(view.record).next().is_some(),
        }
    }

    fn find<'a>(&self, field: Field, view: &View<'a, impl Parts>) -> Option<&'a str> {
        find_unwrapped(view, field, &self.path)
            .or_else(|| path::select(json_of(view, field).ok()??, &self.path).ok()?)
    }

    fn header_key(&self) -> &[u8] {
        self.path.first().map_or(b"", |key| key.as_bytes())
    }

    fn header_values<'a>(&self, record: &'a impl Parts) -> impl Iterator<Item = Option<&'a [u8]>> {
        record.headers().filter(|it| it.key == self.header_key()).map(|it| it.value)
    }
}

impl fmt::Display for Column {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.field.map_or("header", Field::name))?;
        self.path.iter().try_for_each(|name| {
            let is_plain = |it: char| it.is_alphanumeric() || "_-".contains(it) || (it == '.' && self.field.is_none());
            if name.chars().all(is_plain) { write!(f, ".{name}") } else { write!(f, ".{}", Quoted(name)) }
        })
    }
}

/// Returns true if any result is true, and otherwise `None` if any is undecided.
pub(super) fn any(results: impl IntoIterator<Item = Option<bool>>) -> Option<bool> {
    let mut outcome = Some(false);
    for result in results {
        match result {
            Some(true) => return result,
            Some(false) => {}
            None => outcome = None,
        }
    }

    outcome
}

/// Returns the text in which a path is looked up, or `None` if the field is null. Fails if decoding has failed.
fn json_of<'a>(view: &View<'a, impl Parts>, field: Field) -> Result<Option<&'a [u8]>, ()> {
    let decoding = view.decoded.of(field).as_ref().map_err(drop)?;
    Ok(decoding.as_ref().map(|it| it.text.as_bytes()).or_else(|| view.record.field(field)))
}

/// Looks up a path that leaves out the names of Avro union branches. Returns `None` if the field has no such names.
fn find_unwrapped<'a>(view: &View<'a, impl Parts>, field: Field, path: &[String]) -> Option<&'a str> {
    let decoding = view.decoded.of(field).as_ref().ok()?.as_ref()?;
    path::select(decoding.unwrapped.as_ref()?.as_bytes(), path).ok()?
}

/// Tests a part that may exist as it is shown, without the names of union branches, or in both forms.
fn test_forms(comparison: &Comparison, shown: Option<&str>, unwrapped: Option<&str>) -> Option<bool> {
    let Some(unwrapped) = unwrapped else { return comparison.test_json(shown.unwrap_or("null")) };
    // The text of a wrapper can be searched, but its order is meaningless.
    if !comparison.is_ordering() && shown.is_some_and(|json| comparison.test_json(json) == Some(true)) {
        return Some(true);
    }
    comparison.test_json(unwrapped)
}

/// Tests all of a key, a value or a header's value.
fn test_whole(comparison: &Comparison, stored: Option<&[u8]>, decoding: Result<Option<&Decoding>, ()>) -> Option<bool> {
    if comparison.is_null() {
        return Some(stored.is_none());
    }
    let Some(stored) = stored else { return Some(false) };

    let shown = decoding.ok().flatten();
    let is_shown_in_hex = || shown.map_or_else(|| as_text(stored).is_none(), |it| it.syntax == Syntax::Hex);
    if comparison.test_bytes(stored) && (comparison.is_byte_literal() || is_shown_in_hex()) {
        return Some(true);
    }

    match decoding {
        Ok(Some(Decoding { syntax: Syntax::Json, text, unwrapped, .. })) if text != "null" => {
            test_forms(comparison, Some(text), unwrapped.as_deref())
        }
        Ok(Some(Decoding { text, .. })) => comparison.test_text(text.as_bytes()),
        Ok(None) => comparison.test_text(stored),
        // The stored bytes are shown instead. A match in them counts, but a miss proves nothing.
        Err(()) => comparison.test_text(stored).filter(|is_met| *is_met || comparison.is_byte_literal()),
    }
}
