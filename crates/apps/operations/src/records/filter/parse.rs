//! The syntax of a filter.
//!
//! ```text
//! filter    = or | any other text
//! or        = and { "or" and }
//! and       = term { "and" term }
//! term      = "not" term | "(" or ")" | subject operator ( word | string ) | string
//! subject   = ( "key" | "value" | "header" ) { "." ( word | string ) }
//! ```
//!
//! A string is written as in JSON.

use super::comparison::{Case, Comparison, Operator};
use super::subject::{Column, Subject};
use crate::registry::Field;

const FILTER_BYTES_MAX: usize = 4096;
/// Bounds the work per record, and the nesting.
const TERMS_MAX: usize = 32;
/// Limits the length of a path, because each name in it costs one pass over the JSON.
const PATH_NAMES_MAX: usize = 16;
/// If one operator is a prefix of another, the longer one comes first.
const OPERATORS: [(&str, Operator); 7] = [
    ("==", Operator::Equal),
    ("=", Operator::Equal),
    ("~", Operator::Contains),
    ("<=", Operator::LessOrEqual),
    ("<", Operator::Less),
    (">=", Operator::GreaterOrEqual),
    (">", Operator::Greater),
];
const OPERATOR_CHARACTERS: [char; 5] = ['=', '!', '~', '<', '>'];
const ROOTS: [&str; 4] = ["key", "value", "header", "headers"];
const AND: [&str; 3] = ["and", "AND", "&&"];
const OR: [&str; 3] = ["or", "OR", "||"];
const NOT: [&str; 2] = ["not", "NOT"];
const QUOTE_IT: &str = "to search for this text, put it in double quotes";

#[derive(Debug, Clone)]
pub(super) enum Expression {
    Condition(Subject, Box<Comparison>),
    Not(Box<Self>),
    And(Vec<Self>),
    Or(Vec<Self>),
}

impl Expression {
    pub(super) fn subjects(&self) -> Vec<&Subject> {
        match self {
            Self::Condition(subject, _) => vec![subject],
            Self::Not(inner) => inner.subjects(),
            Self::And(terms) | Self::Or(terms) => terms.iter().flat_map(Self::subjects).collect(),
        }
    }

    fn search(text: &str, case: Case) -> Self {
        Self::Condition(Subject::Anywhere, Comparison::text(Operator::Contains, text, case).into())
    }
}

/// Returns `None` for a blank filter.
pub(super) fn filter(text: &str, case: Case) -> Result<Option<Expression>, String> {
    let text = text.trim();
    if text.len() > FILTER_BYTES_MAX {
        return Err(format!("a filter can have at most {FILTER_BYTES_MAX} bytes"));
    }
    if !resembles_conditions(text) {
        let unquoted = serde_json::from_str::<String>(text);
        return Ok((!text.is_empty()).then(|| Expression::search(unquoted.as_deref().unwrap_or(text), case)));
    }

    let mut parser = Parser { rest: text, case, terms: 0, parentheses: 0 };
    let expression = parser.or()?;
    match parser.word(char::is_whitespace) {
        "" => Ok(Some(expression)),
        other => Err(format!("expected `and` or `or` instead of `{other}`; put text with spaces in double quotes")),
    }
}

pub(super) fn column(text: &str) -> Result<Column, String> {
    let mut parser = Parser { rest: text, case: Case::Sensitive, terms: 0, parentheses: 0 };
    match parser.subject() {
        Ok(Subject::Part(column)) if parser.rest.trim().is_empty() => Ok(column),
        _ => Err(format!("expected `key.FIELD`, `value.FIELD` or `header.NAME` instead of `{}`", text.trim())),
    }
}

/// Returns whether the author of `text` may have meant conditions, even in the syntax of another tool.
fn resembles_conditions(text: &str) -> bool {
    // A string, or a piece of JSON such as `"state": "on or off"`, is text whatever its strings contain.
    let mut is_escaped = false;
    let is_quote = |character: char| {
        let is_quote = character == '"' && !is_escaped;
        is_escaped = character == '\\' && !is_escaped;
        is_quote
    };

    let unquoted = Vec::from_iter(text.split(is_quote).step_by(2)).join("\"");
    let words = Vec::from_iter(unquoted.split(|it: char| it.is_whitespace() || "()".contains(it)));
    let has_keyword = words.iter().any(|word| AND.contains(word) || OR.contains(word));

    let start = unquoted.trim_start_matches(['(', ' ']);
    let (first, rest) = start.split_at(start.find(|it| ends_name(it) || it == ':').unwrap_or(start.len()));
    let has_root = ROOTS.contains(&first) && !rest.is_empty();
    let after_name = start.trim_start_matches(|it: char| it.is_alphanumeric() || "_-.$@[]\"".contains(it));
    let has_name = after_name != start;
    let operand = after_name.trim_start().strip_prefix(OPERATOR_CHARACTERS);

    // Base64 ends with equals signs, and a sentence may have an exclamation mark.
    let has_operator = has_name
        && operand.is_some_and(|it| !it.trim_start_matches('=').is_empty())
        && (!after_name.starts_with('!') || after_name.starts_with("!="));
    let is_negated = NOT.iter().any(|not| start.strip_prefix(not).is_some_and(|it| it.starts_with([' ', '('])));
    (has_keyword && words.len() > 1) || is_negated || has_root || has_operator || start.starts_with("$.")
}

struct Parser<'a> {
    /// The text that has not been parsed yet.
    rest: &'a str,
    case: Case,
    terms: usize,
    /// The number of open parentheses.
    parentheses: usize,
}

impl<'a> Parser<'a> {
    fn or(&mut self) -> Result<Expression, String> {
        self.list(&OR, Self::and).map(Expression::Or)
    }

    fn and(&mut self) -> Result<Expression, String> {
        self.list(&AND, Self::term).map(Expression::And)
    }

    fn list(
        &mut self,
        separators: &[&str],
        item: fn(&mut Self) -> Result<Expression, String>,
    ) -> Result<Vec<Expression>, String> {
        let mut items = vec![item(self)?];
        while self.keyword(separators) {
            items.push(item(self)?);
        }
        Ok(items)
    }

    fn term(&mut self) -> Result<Expression, String> {
        self.terms += 1;
        if self.terms > TERMS_MAX {
            return Err(format!("a filter can have at most {TERMS_MAX} terms"));
        }
        if self.keyword(&NOT) {
            return Ok(Expression::Not(self.term()?.into()));
        }

        if self.accept("(") {
            self.parentheses += 1;
            let inner = self.or()?;
            self.parentheses -= 1;
            return if self.accept(")") { Ok(inner) } else { Err("expected `and`, `or` or `)`".to_owned()) };
        }

        if let Some(text) = self.string()? {
            return Ok(Expression::search(&text, self.case));
        }

        let subject = self.subject()?;
        let is_negated = self.accept("!");
        let operator = OPERATORS.into_iter().find_map(|(symbol, operator)| self.accept(symbol).then_some(operator));
        let operator = operator.ok_or_else(|| format!("expected =, !=, ~, !~, <, <=, > or >=; {QUOTE_IT}"))?;
        let condition = Expression::Condition(subject, self.operand(operator)?.into());
        Ok(if is_negated { Expression::Not(condition.into()) } else { condition })
    }

    fn subject(&mut self) -> Result<Subject, String> {
        let root = self.word(ends_name);
        let mut path = Vec::new();
        while ROOTS.contains(&root) && self.accept(".") {
            path.push(match self.string()? {
                Some(name) => name,
                None => match self.word(ends_name) {
                    "" => return Err("expected a name after `.`".to_owned()),
                    name => name.to_owned(),
                },
            });
        }

        if self.rest.starts_with('[') && ROOTS.contains(&root) {
            return Err("write an array index after a dot, as in `value.items.0`".to_owned());
        }

        match Field::ALL.into_iter().find(|field| field.name() == root) {
            _ if path.len() > PATH_NAMES_MAX => Err(format!("a path can have at most {PATH_NAMES_MAX} names")),
            Some(field) if path.is_empty() => Ok(Subject::Field(field)),
            Some(field) => Ok(Subject::Part(Column { field: Some(field), path })),
            None if !path.is_empty() => Ok(Subject::Part(Column { field: None, path: vec![path.join(".")] })),
            None => Err(format!("a condition starts with `key`, `value`, `value.FIELD` or `header.NAME`; {QUOTE_IT}")),
        }
    }

    fn operand(&mut self, operator: Operator) -> Result<Comparison, String> {
        if let Some(text) = self.string()? {
            return Ok(Comparison::text(operator, &text, self.case));
        }

        let is_end: fn(char) -> bool =
            if self.parentheses > 0 { |it| it.is_whitespace() || it == ')' } else { char::is_whitespace };
        match self.word(is_end) {
            word if word.is_empty() || word.starts_with(OPERATOR_CHARACTERS) => {
                Err("expected a value after the operator".to_owned())
            }
            word if word.starts_with('\'') => Err("use double quotes instead of single quotes".to_owned()),
            word if word.contains('*') => {
                Err("there are no wildcards; use `~` for a substring, or double quotes for an asterisk".to_owned())
            }
            word => {
                let comparison = Comparison::word(operator, word, self.case);
                if comparison.orders_by_malformed_quantity() {
                    return Err(format!(
                        "`{word}` is not a number, nor a time such as 2026-03-01T12:00Z; to compare text, quote it"
                    ));
                }
                Ok(comparison)
            }
        }
    }

    /// Parses a quoted string. Returns `None` if the remaining text does not start with a quote.
    fn string(&mut self) -> Result<Option<String>, &'static str> {
        if !self.rest.trim_start().starts_with('"') {
            return Ok(None);
        }

        let mut strings = serde_json::Deserializer::from_str(self.rest).into_iter();
        let string =
            strings.next().transpose().map_err(|_| "a string lacks its closing quote, or has an invalid escape")?;
        self.rest = &self.rest[strings.byte_offset()..];
        Ok(string)
    }

    fn keyword(&mut self, spellings: &[&str]) -> bool {
        let before = self.rest;
        let is_found = spellings.contains(&self.word(|it| it.is_whitespace() || "(\"".contains(it)));
        if !is_found {
            self.rest = before;
        }
        is_found
    }

    fn word(&mut self, is_end: fn(char) -> bool) -> &'a str {
        let text = self.rest.trim_start();
        let (word, rest) = text.split_at(text.find(is_end).unwrap_or(text.len()));
        self.rest = rest;
        word
    }

    fn accept(&mut self, symbol: &str) -> bool {
        self.rest.trim_start().strip_prefix(symbol).inspect(|rest| self.rest = rest).is_some()
    }
}

fn ends_name(character: char) -> bool {
    character.is_whitespace() || OPERATOR_CHARACTERS.contains(&character) || ".[".contains(character)
}
