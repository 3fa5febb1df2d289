//! A JSON tree that keeps the order of keys and the spelling of numbers, which canonical text depends on.
//!
//! `serde_json` has features for both, but they would change its behavior for the whole binary.

pub(crate) mod payload;

use std::fmt::{self, Write as _};

use ottla_collections::{OrdMap, Order as _};
use serde::de::{self, DeserializeSeed, MapAccess, SeqAccess, Visitor};

/// A JSON value. `Display` prints it without whitespace.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Json {
    /// `null`.
    Null,
    /// `true` or `false`.
    Bool(bool),
    /// A number, as it was written.
    Number(String),
    /// A string.
    String(String),
    /// An array.
    Array(Vec<Self>),
    /// An object's members, in order. A repeated key keeps its first position and its last value.
    Object(Vec<(String, Self)>),
}

impl Json {
    /// Parses one JSON value.
    ///
    /// # Errors
    /// The text is not valid JSON, or is nested 128 levels deep or more. The error includes the line and column.
    pub fn parse(text: &str) -> Result<Self, serde_json::Error> {
        Self::parse_with(text, Numbers(text))
    }

    /// Takes the spelling of the numbers from `numbers`.
    fn parse_with(text: &str, mut numbers: Numbers<'_>) -> Result<Self, serde_json::Error> {
        let mut deserializer = serde_json::Deserializer::from_str(text);
        let value = Builder(&mut numbers).deserialize(&mut deserializer)?;
        deserializer.end()?;
        Ok(value)
    }

    /// Returns an object's member. Takes time proportional to the number of members.
    #[must_use]
    pub fn get(&self, key: &str) -> Option<&Self> {
        self.as_object()?.iter().find(|(name, _)| name == key).map(|(_, value)| value)
    }

    /// Like [`Self::get`], for changing the member.
    pub(crate) fn get_mut(&mut self, key: &str) -> Option<&mut Self> {
        let Self::Object(members) = self else { return None };
        members.iter_mut().find(|(name, _)| name == key).map(|(_, value)| value)
    }

    /// Returns the string, if this is one.
    #[must_use]
    pub fn as_str(&self) -> Option<&str> {
        if let Self::String(text) = self { Some(text) } else { None }
    }

    /// Returns the string that stands for `value` if JSON has no number for it.
    pub(crate) fn non_finite(value: f64) -> Option<Self> {
        let infinity = if value > 0.0 { "Infinity" } else { "-Infinity" };
        (!value.is_finite()).then(|| Self::String(if value.is_nan() { "NaN" } else { infinity }.to_owned()))
    }

    /// Returns a string with one code point from 0 to 255 per byte, which is how Avro writes bytes.
    pub(crate) fn from_code_points(bytes: &[u8]) -> Self {
        Self::String(bytes.iter().copied().map(char::from).collect())
    }

    /// The inverse of [`Self::from_code_points`].
    pub(crate) fn as_code_points(&self) -> Option<Vec<u8>> {
        self.as_str()?.chars().map(|it| u8::try_from(it).ok()).collect()
    }

    /// Returns the elements, if this is an array.
    #[must_use]
    pub fn as_array(&self) -> Option<&[Self]> {
        if let Self::Array(elements) = self { Some(elements) } else { None }
    }

    /// Returns the members, if this is an object.
    #[must_use]
    pub fn as_object(&self) -> Option<&[(String, Self)]> {
        if let Self::Object(members) = self { Some(members) } else { None }
    }

    /// Returns a copy in which the keys of every object are sorted.
    #[must_use]
    pub fn sorted(&self) -> Self {
        match self {
            Self::Array(elements) => Self::Array(elements.iter().map(Self::sorted).collect()),
            Self::Object(members) => {
                let mut members: Vec<_> = members.iter().map(|(key, value)| (key.clone(), value.sorted())).collect();
                members.order_by(|a, b| a.0.cmp(&b.0));
                Self::Object(members)
            }
            Self::Null | Self::Bool(_) | Self::Number(_) | Self::String(_) => self.clone(),
        }
    }

    /// Returns the value with one member or element per line, indented by two spaces per level.
    #[must_use]
    pub fn pretty(&self) -> String {
        let mut text = String::new();
        self.write(&mut text, Some(0)).expect("writing to a string cannot fail");
        text
    }

    /// Writes the value at the given indentation level, or without whitespace if `level` is `None`.
    fn write(&self, out: &mut dyn fmt::Write, level: Option<usize>) -> fmt::Result {
        match self {
            Self::Null => out.write_str("null"),
            Self::Bool(value) => write!(out, "{value}"),
            Self::Number(literal) => out.write_str(literal),
            Self::String(text) => write!(out, "{}", Quoted(text)),
            Self::Array(elements) => write_list(out, ['[', ']'], &mut elements.iter().map(|it| (None, it)), level),
            Self::Object(members) => {
                write_list(out, ['{', '}'], &mut members.iter().map(|(key, it)| (Some(key.as_str()), it)), level)
            }
        }
    }
}

fn write_list(
    out: &mut dyn fmt::Write,
    [open, close]: [char; 2],
    entries: &mut dyn Iterator<Item = (Option<&str>, &Json)>,
    level: Option<usize>,
) -> fmt::Result {
    let break_line = |out: &mut dyn fmt::Write, level: Option<usize>| match level {
        Some(level) => write!(out, "\n{:indent$}", "", indent = 2 * level),
        None => Ok(()),
    };

    let inner = level.map(|level| level + 1);
    let mut is_empty = true;
    out.write_char(open)?;

    for (key, value) in entries {
        if !std::mem::take(&mut is_empty) {
            out.write_char(',')?;
        }

        break_line(out, inner)?;
        if let Some(key) = key {
            write!(out, "{}{}", Quoted(key), if level.is_some() { ": " } else { ":" })?;
        }
        value.write(out, inner)?;
    }

    if !is_empty {
        break_line(out, level)?;
    }

    out.write_char(close)
}

impl fmt::Display for Json {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.write(f, None)
    }
}

/// Rewrites JSON without whitespace and without needless escapes, such as `\u00fc`. Unlike [`Json`], it keeps repeated
/// keys, and has no limit on nesting.
///
/// # Errors
/// The text is not valid JSON.
pub fn compact(text: &str) -> Result<String, serde_json::Error> {
    serde_json::from_str::<de::IgnoredAny>(text)?;

    let mut out = String::with_capacity(text.len());
    let mut rest = text;
    loop {
        let (tokens, quoted) = rest.split_at(rest.find('"').unwrap_or(rest.len()));
        out.extend(tokens.split_ascii_whitespace());

        let mut is_escaped = false;
        let length = quoted.bytes().skip(1).position(|byte| {
            let is_end = byte == b'"' && !is_escaped;
            is_escaped = byte == b'\\' && !is_escaped;
            is_end
        });
        let Some(length) = length else { return Ok(out) };

        let string;
        (string, rest) = quoted.split_at(length + 2);

        // A string with an unpaired surrogate keeps its escapes, because it is not Unicode.
        match string.contains('\\').then(|| serde_json::from_str::<String>(string).ok()).flatten() {
            Some(content) => out += &Quoted(&content).to_string(),
            None => out += string,
        }
    }
}

/// Displays text as a JSON string, with the same escapes as Jackson, which Confluent's registry uses.
#[derive(Debug, Clone, Copy)]
pub struct Quoted<'a>(pub &'a str);

impl fmt::Display for Quoted<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_char('"')?;
        let mut rest = self.0;
        while let Some(at) = rest.bytes().position(|byte| byte < b' ' || byte == b'"' || byte == b'\\') {
            f.write_str(&rest[..at])?;
            match rest.as_bytes()[at] {
                b'"' => f.write_str("\\\""),
                b'\\' => f.write_str("\\\\"),
                b'\x08' => f.write_str("\\b"),
                b'\x0c' => f.write_str("\\f"),
                b'\n' => f.write_str("\\n"),
                b'\r' => f.write_str("\\r"),
                b'\t' => f.write_str("\\t"),
                control => write!(f, "\\u{control:04X}"),
            }?;
            rest = &rest[at + 1..];
        }

        f.write_str(rest)?;
        f.write_char('"')
    }
}

/// The unread part of a document. It supplies the spelling of each number, which `serde_json` does not report.
struct Numbers<'a>(&'a str);

impl Numbers<'_> {
    /// Returns the next number outside a string. The parser has already validated the text up to the end of that
    /// number.
    fn next(&mut self) -> Json {
        let mut is_in_string = false;
        let mut is_escaped = false;
        let start = self.0.bytes().position(|byte| {
            is_in_string ^= byte == b'"' && !is_escaped;
            is_escaped = byte == b'\\' && !is_escaped;
            !is_in_string && (byte == b'-' || byte.is_ascii_digit())
        });

        let rest = &self.0[start.unwrap_or(self.0.len())..];
        let end = rest.bytes().position(|byte| !matches!(byte, b'0'..=b'9' | b'+' | b'-' | b'.' | b'e' | b'E'));
        let (literal, rest) = rest.split_at(end.unwrap_or(rest.len()));
        self.0 = rest;
        Json::Number(literal.to_owned())
    }
}

struct Builder<'a, 'text>(&'a mut Numbers<'text>);

impl<'de> DeserializeSeed<'de> for Builder<'_, '_> {
    type Value = Json;

    fn deserialize<D: de::Deserializer<'de>>(self, deserializer: D) -> Result<Json, D::Error> {
        deserializer.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for Builder<'_, '_> {
    type Value = Json;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a JSON value")
    }

    fn visit_unit<E>(self) -> Result<Json, E> {
        Ok(Json::Null)
    }

    fn visit_bool<E>(self, value: bool) -> Result<Json, E> {
        Ok(Json::Bool(value))
    }

    fn visit_i64<E>(self, _: i64) -> Result<Json, E> {
        Ok(self.0.next())
    }

    fn visit_u64<E>(self, _: u64) -> Result<Json, E> {
        Ok(self.0.next())
    }

    fn visit_f64<E>(self, _: f64) -> Result<Json, E> {
        Ok(self.0.next())
    }

    fn visit_str<E>(self, text: &str) -> Result<Json, E> {
        Ok(Json::String(text.to_owned()))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut access: A) -> Result<Json, A::Error> {
        let mut elements = Vec::new();
        while let Some(element) = access.next_element_seed(Builder(self.0))? {
            elements.push(element);
        }
        Ok(Json::Array(elements))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut access: A) -> Result<Json, A::Error> {
        let mut members = Vec::<(String, Json)>::new();
        let mut positions = OrdMap::new();
        while let Some(key) = access.next_key::<String>()? {
            let value = access.next_value_seed(Builder(self.0))?;
            let position = *positions.entry(key.clone()).or_insert(members.len());
            match members.get_mut(position) {
                Some(member) => member.1 = value,
                None => members.push((key, value)),
            }
        }

        Ok(Json::Object(members))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn order_and_spelling_survive_while_whitespace_is_dropped() {
        let text =
            r#"{ "z": [1.50, true, -0, 1E+3], "7\"8\\": "9", "a": 12345678901234567890123, "z2": "\u001f\u00e9" }"#;
        let expected = r#"{"z":[1.50,true,-0,1E+3],"7\"8\\":"9","a":12345678901234567890123,"z2":"\u001Fé"}"#;
        let json = Json::parse(text).unwrap();
        assert_eq!(json.to_string(), expected);
        assert_eq!(Json::parse(&json.pretty()).unwrap(), json);
    }

    #[test]
    fn repeated_key_keeps_its_first_position_and_last_value() {
        assert_eq!(Json::parse(r#"{"a":1,"b":2,"a":3}"#).unwrap().to_string(), r#"{"a":3,"b":2}"#);
    }

    #[test]
    fn compacting_keeps_repeated_keys_and_only_necessary_escapes() {
        let text = r#" { "a" : [1.50, "\\"], "a": "M\u00fcller \/ \"\u000a", "b": "\ud800" } "#;
        assert_eq!(compact(text).unwrap(), r#"{"a":[1.50,"\\"],"a":"Müller / \"\n","b":"\ud800"}"#);
        assert!(compact(r#"{"a": "#).is_err());
    }

    #[test]
    fn deep_nesting_and_trailing_text_are_errors() {
        assert!(Json::parse(&"[".repeat(10_000)).is_err());
        assert!(Json::parse("1 2").is_err());
    }
}
