//! The syntax of a filter.
//!
//! ```text
//! filter    = condition { "and" condition } | string | any other text
//! condition = subject operator ( word | string )
//! subject   = ( "key" | "value" | "header" ) { "." ( word | string ) }
//! ```
//!
//! A string is written as in JSON.

use std::str::FromStr;

use memchr::memmem::Finder;

use super::{Condition, Filter, Number, Operand, Operator, Subject};
use crate::registry::Field;

const FILTER_BYTES_MAX: usize = 4096;
/// Bounds the work per record.
const CONDITIONS_MAX: usize = 16;
/// Limits the length of a path, because each name in it costs one pass over the JSON.
const PATH_NAMES_MAX: usize = 16;
/// If one operator is a prefix of another, the longer one comes first.
const OPERATORS: [(&str, Operator); 8] = [
    ("==", Operator::Equal),
    ("=", Operator::Equal),
    ("!=", Operator::NotEqual),
    ("~", Operator::Contains),
    ("<=", Operator::LessOrEqual),
    ("<", Operator::Less),
    (">=", Operator::GreaterOrEqual),
    (">", Operator::Greater),
];

impl FromStr for Filter {
    type Err = String;

    /// Parses a filter. Text that starts like a condition but is invalid is an error. Searching for it as plain text
    /// would make a typo look like an empty result.
    fn from_str(text: &str) -> Result<Self, String> {
        let text = text.trim();
        if text.len() > FILTER_BYTES_MAX {
            return Err(format!("a filter can have at most {FILTER_BYTES_MAX} bytes"));
        }
        if text.is_empty() {
            return Ok(Self::default());
        }
        let first_word = Parser(text).word(ends_name);
        if first_word == text || !matches!(first_word, "key" | "value" | "header" | "headers") {
            let unquoted = serde_json::from_str::<String>(text);
            let operand = Operand::text(unquoted.as_deref().unwrap_or(text));
            return Ok(Self(vec![Condition { subject: Subject::Anywhere, operator: Operator::Contains, operand }]));
        }
        let (mut parser, mut conditions) = (Parser(text), Vec::new());
        while conditions.len() < CONDITIONS_MAX {
            conditions.push(Condition {
                subject: parser.subject()?,
                operator: parser.operator()?,
                operand: parser.operand()?,
            });
            match parser.word(char::is_whitespace) {
                "" => return Ok(Self(conditions)),
                "and" | "AND" | "&&" => {}
                other => {
                    return Err(format!("expected `and` instead of `{other}`; put text with spaces in double quotes"));
                }
            }
        }
        Err(format!("a filter can have at most {CONDITIONS_MAX} conditions"))
    }
}

impl Operand {
    fn text(text: &str) -> Self {
        Self { text: Finder::new(text).into_owned(), number: None, is_null: false }
    }
}

/// The text that has not been parsed yet.
struct Parser<'a>(&'a str);

impl<'a> Parser<'a> {
    fn subject(&mut self) -> Result<Subject, String> {
        let (root, mut path) = (self.word(ends_name), Vec::new());
        while self.accept(".") {
            path.push(match self.string()? {
                Some(name) => name,
                None => Some(self.word(ends_name))
                    .filter(|it| !it.is_empty())
                    .ok_or("expected a name after `.`")?
                    .to_owned(),
            });
        }
        match root {
            _ if path.len() > PATH_NAMES_MAX => Err(format!("a path can have at most {PATH_NAMES_MAX} names")),
            "key" => Ok(Subject::Field(Field::Key, path)),
            "value" => Ok(Subject::Field(Field::Value, path)),
            "header" | "headers" if !path.is_empty() => Ok(Subject::Header(path.join("."))),
            _ => Err("expected `key`, `value`, `value.FIELD` or `header.NAME`".to_owned()),
        }
    }

    fn operator(&mut self) -> Result<Operator, &'static str> {
        let found = OPERATORS.into_iter().find_map(|(symbol, operator)| self.accept(symbol).then_some(operator));
        found.ok_or("expected =, !=, ~, <, <=, > or >=; to search for this text, put it in double quotes")
    }

    fn operand(&mut self) -> Result<Operand, String> {
        if let Some(text) = self.string()? {
            return Ok(Operand::text(&text));
        }
        match self.word(char::is_whitespace) {
            "" => Err("expected a value after the operator".to_owned()),
            word if word.starts_with('\'') => Err("use double quotes instead of single quotes".to_owned()),
            word => Ok(Operand { number: Number::parse(word), is_null: word == "null", ..Operand::text(word) }),
        }
    }

    /// Parses a quoted string. Returns `None` if the remaining text does not start with a quote.
    fn string(&mut self) -> Result<Option<String>, &'static str> {
        if !self.0.trim_start().starts_with('"') {
            return Ok(None);
        }
        let mut strings = serde_json::Deserializer::from_str(self.0).into_iter();
        let string =
            strings.next().transpose().map_err(|_| "a string lacks its closing quote, or has an invalid escape")?;
        self.0 = &self.0[strings.byte_offset()..];
        Ok(string)
    }

    fn word(&mut self, is_end: fn(char) -> bool) -> &'a str {
        let text = self.0.trim_start();
        let (word, rest) = text.split_at(text.find(is_end).unwrap_or(text.len()));
        self.0 = rest;
        word
    }

    fn accept(&mut self, symbol: &str) -> bool {
        self.0.trim_start().strip_prefix(symbol).inspect(|rest| self.0 = rest).is_some()
    }
}

fn ends_name(character: char) -> bool {
    character.is_whitespace() || ".=!~<>[".contains(character)
}
