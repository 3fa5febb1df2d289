//! Prints the names and values of options.

use std::iter::Peekable;

use ottla_collections::Order as _;
use prost_types::field_descriptor_proto::Type;
use prost_types::{FieldDescriptorProto, UninterpretedOption};

use super::lexer;
use crate::SchemaError;
use crate::limits::excerpt;

/// How to order declarations when their order does not affect the schema's meaning.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Order {
    /// As in the source.
    AsWritten,
    /// By name or number.
    Sorted,
}

type Members = Vec<(String, String)>;

/// The maximum nesting of braces and brackets in an option's value.
pub(super) const MAX_AGGREGATE_DEPTH: usize = 16;
/// The literal for infinity. The parser does not accept `-inf` everywhere, but reads an overflowing number as infinite.
pub(super) const INFINITY: &str = "1e999";

/// Returns an option without a name that carries the bytes of custom options. It cannot be printed.
pub(super) fn encoded(bytes: Vec<u8>) -> UninterpretedOption {
    UninterpretedOption { string_value: Some(bytes), ..UninterpretedOption::default() }
}

/// The inverse of [`encoded`].
pub(super) fn as_encoded(option: &UninterpretedOption) -> Option<&[u8]> {
    if option.name.is_empty() { option.string_value.as_deref() } else { None }
}

/// Returns an option's name, such as `(confluent.field_meta).doc`.
pub(super) fn name(option: &UninterpretedOption) -> String {
    let parts = option.name.iter();
    let parts = parts.map(|it| if it.is_extension { format!("({})", it.name_part) } else { it.name_part.clone() });
    parts.collect::<Vec<_>>().join(".")
}

/// Returns an option's value. An aggregate takes several lines.
///
/// # Errors
/// The value is missing, malformed or nested too deeply.
pub(super) fn value(option: &UninterpretedOption, order: Order) -> Result<String, SchemaError> {
    let text = match &option.aggregate_value {
        Some(text) => parse_aggregate(text, order).map(braces),
        None => scalar(option),
    };
    text.ok_or_else(|| {
        let name = excerpt(&name(option));
        SchemaError::new(format!("the option {name} is malformed or has more than {MAX_AGGREGATE_DEPTH} levels"))
    })
}

/// Returns the keys and the printed values of an aggregate option. Any other option has none.
pub(super) fn members(option: &UninterpretedOption) -> Members {
    option.aggregate_value.as_deref().and_then(|text| parse_aggregate(text, Order::AsWritten)).unwrap_or_default()
}

/// Returns the strings in a printed value.
pub(super) fn strings(value: &str) -> impl Iterator<Item = String> {
    lexer::tokens(value).filter_map(unquote).map(|bytes| String::from_utf8_lossy(&bytes).into_owned())
}

/// Returns the value of a field's `default` option.
pub(super) fn default_value(field: &FieldDescriptorProto) -> Option<String> {
    let text = field.default_value.as_deref()?;
    let kind = field.r#type.map(|_| field.r#type());
    Some(if kind == Some(Type::String) {
        quote(text.as_bytes())
    } else if kind == Some(Type::Bytes) {
        // A descriptor stores `bytes` defaults already escaped, so add only the quotes.
        format!("\"{text}\"")
    } else if matches!(kind, Some(Type::Float | Type::Double))
        && let Ok(number) = text.parse::<f64>()
        && number.abs() >= 1e16
    {
        // Without an exponent, the number would be read as an integer that is too large.
        format!("{number:e}")
    } else {
        text.to_owned()
    })
}

/// Returns a string literal.
pub(super) fn quote(bytes: &[u8]) -> String {
    let mut literal = String::from('"');
    for chunk in bytes.utf8_chunks() {
        for character in chunk.valid().chars() {
            match character {
                '"' | '\\' | '\n' | '\r' | '\t' => literal.extend(character.escape_default()),
                _ if character.is_ascii_control() => literal.push_str(&format!("\\{:03o}", u32::from(character))),
                _ => literal.push(character),
            }
        }

        literal.extend(chunk.invalid().iter().map(|byte| format!("\\{byte:03o}")));
    }

    literal + "\""
}

/// Returns the items between two delimiters, separated by commas, and each indented on its own line.
pub(super) fn list(open: char, items: &[String], close: char) -> String {
    if items.is_empty() {
        return format!("{open}{close}");
    }
    format!("{open}\n  {}\n{close}", items.join(",\n").replace('\n', "\n  "))
}

fn scalar(option: &UninterpretedOption) -> Option<String> {
    let float = |number: f64| format!("{number:?}").replace("inf", INFINITY);
    (option.identifier_value.clone())
        .or_else(|| option.positive_int_value.map(|number| number.to_string()))
        .or_else(|| option.negative_int_value.map(|number| number.to_string()))
        .or_else(|| option.double_value.map(float))
        .or_else(|| option.string_value.as_deref().map(quote))
}

fn parse_aggregate(text: &str, order: Order) -> Option<Members> {
    let mut aggregate = Aggregate { tokens: lexer::tokens(text).chain(["}"]).peekable(), order };
    let members = aggregate.message("}", 1)?;
    let is_at_end = aggregate.tokens.next().is_none();
    is_at_end.then_some(members)
}

fn braces(members: Members) -> String {
    let members: Vec<_> = members.into_iter().map(|(key, value)| format!("{key}: {value}")).collect();
    list('{', &members, '}')
}

/// Reformats a value in Protobuf's text format. Each method returns `None` if the tokens are malformed.
struct Aggregate<I: Iterator> {
    tokens: Peekable<I>,
    order: Order,
}

impl<'a, I: Iterator<Item = &'a str>> Aggregate<I> {
    fn message(&mut self, close: &str, depth: usize) -> Option<Members> {
        let mut members = Vec::new();
        while !self.skip(close) {
            let key = self.key()?;
            self.skip(":");
            members.push((key, self.value(depth)?));
            self.tokens.next_if(|token| matches!(*token, "," | ";"));
        }

        if self.order == Order::Sorted {
            members.order_by(|a, b| a.0.cmp(&b.0));
        }

        Some(members)
    }

    fn key(&mut self) -> Option<String> {
        if !self.skip("[") {
            return self.word().map(str::to_owned);
        }

        let parts = std::iter::from_fn(|| self.tokens.next_if(|token| lexer::is_word(token) || *token == "/"));
        let name: String = parts.collect();
        let is_identifier = |part: &str| part.starts_with(|c: char| c.is_ascii_alphabetic() || c == '_');
        (self.skip("]") && name.split(['.', '/']).all(is_identifier)).then(|| format!("[{name}]"))
    }

    fn value(&mut self, depth: usize) -> Option<String> {
        let inner = (depth < MAX_AGGREGATE_DEPTH).then_some(depth + 1);
        match self.tokens.next()? {
            "{" => self.message("}", inner?).map(braces),
            "<" => self.message(">", inner?).map(braces),
            "[" => self.elements(inner?),
            "-" => self.word().map(|word| format!("-{word}")),
            token if lexer::is_string(token) => {
                let mut bytes = unquote(token)?;
                while let Some(continuation) = self.tokens.next_if(|token| lexer::is_string(token)) {
                    bytes.extend(unquote(continuation)?);
                }
                Some(quote(&bytes))
            }
            token => lexer::is_word(token).then(|| token.to_owned()),
        }
    }

    fn elements(&mut self, depth: usize) -> Option<String> {
        let mut elements = Vec::new();
        while !self.skip("]") {
            elements.push(self.value(depth)?);
            self.skip(",");
        }
        Some(list('[', &elements, ']'))
    }

    fn word(&mut self) -> Option<&'a str> {
        self.tokens.next_if(|token| lexer::is_word(token))
    }

    fn skip(&mut self, expected: &str) -> bool {
        self.tokens.next_if(|token| *token == expected).is_some()
    }
}

/// Returns the bytes of a literal that `protox-parse` or `prost-reflect` printed. Their escapes have a fixed width.
pub(super) fn unquote(literal: &str) -> Option<Vec<u8>> {
    let mut rest = literal.strip_prefix('"')?.strip_suffix('"')?;
    let mut bytes = Vec::new();
    while let Some((plain, escape)) = rest.split_once('\\') {
        let (byte, length) = match *escape.as_bytes().first()? {
            b'x' => (u8::from_str_radix(escape.get(1..3)?, 16).ok()?, 3),
            b'0'..=b'7' => (u8::from_str_radix(escape.get(..3)?, 8).ok()?, 3),
            b'n' => (b'\n', 1),
            b'r' => (b'\r', 1),
            b't' => (b'\t', 1),
            other @ (b'"' | b'\'' | b'\\') => (other, 1),
            _ => return None,
        };
        bytes.extend(plain.bytes().chain([byte]));
        rest = escape.get(length..)?;
    }

    bytes.extend(rest.bytes());
    Some(bytes)
}
