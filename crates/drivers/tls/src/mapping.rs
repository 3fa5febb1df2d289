//! `ssl.principal.mapping.rules` (KIP-371).

use regex_lite::{Captures, Regex};

use crate::TlsError;
use crate::settings::MAPPING_RULES;

const SYNTAX: &str = "expected DEFAULT or RULE:pattern/replacement/ with an optional L or U";

/// Rules that turn a distinguished name into the name of a principal. The first rule that matches applies.
#[derive(Debug)]
pub struct MappingRules(Vec<Rule>);

#[derive(Debug)]
enum Rule {
    Default,
    Replace(Replacement),
}

#[derive(Debug)]
struct Replacement {
    pattern: Regex,
    /// `pattern`, anchored at both ends.
    whole: Regex,
    template: Vec<Piece>,
    convert_case: fn(&str) -> String,
}

#[derive(Debug)]
enum Piece {
    Literal(char),
    Group(usize),
}

impl MappingRules {
    /// Parses comma-separated rules, each `DEFAULT` or `RULE:pattern/replacement/[LU]`.
    ///
    /// # Errors
    /// If a rule is malformed, or its pattern uses lookaround, backreferences or Unicode classes.
    pub fn parse(mut text: &str) -> Result<Self, TlsError> {
        let mut rules = Vec::new();
        loop {
            text = text.trim_start_matches(|character: char| character == ',' || character.is_whitespace());
            if text.is_empty() {
                return Ok(Self(rules));
            }

            let invalid = |reason| TlsError::new(MAPPING_RULES, format!("invalid rule at `{text}`: {reason}"));
            let (rule, rest) = parse_rule(text).map_err(invalid)?;
            if !rest.trim_start().is_empty() && !rest.trim_start().starts_with(',') {
                return Err(invalid(SYNTAX.to_owned()));
            }

            rules.push(rule);
            text = rest;
        }
    }

    /// Maps the distinguished name `name` to a principal name.
    ///
    /// # Errors
    /// If no rule matches.
    pub fn apply(&self, name: &str) -> Result<String, TlsError> {
        let mapped = self.0.iter().find_map(|rule| match rule {
            Rule::Default => Some(name.to_owned()),
            Rule::Replace(replacement) => replacement.whole.is_match(name).then(|| replacement.replace_all(name)),
        });
        mapped.ok_or_else(|| TlsError::new(MAPPING_RULES, format!("no rule matches {name:?}")))
    }
}

/// Returns the rule at the start of `text`, and the text after it.
fn parse_rule(text: &str) -> Result<(Rule, &str), String> {
    if let Some(rest) = text.strip_prefix("DEFAULT") {
        return Ok((Rule::Default, rest));
    }

    let (source, rest) = text.strip_prefix("RULE:").and_then(split_at_slash).ok_or(SYNTAX)?;
    let (template, rest) = split_at_slash(rest).ok_or(SYNTAX)?;
    let (convert_case, rest): (fn(&str) -> String, _) = match rest.split_at_checked(1) {
        Some(("L", rest)) => (str::to_lowercase, rest),
        Some(("U", rest)) => (str::to_uppercase, rest),
        _ => (str::to_owned, rest),
    };

    let compile = |source: &str| Regex::new(source).map_err(|error| error.to_string());
    let pattern = compile(source)?;
    let whole = compile(&format!(r"\A(?:{source})\z"))?;
    let template = parse_template(template, &pattern).ok_or("a $ must start a group reference; write \\$ for a $")?;
    Ok((Rule::Replace(Replacement { pattern, whole, template, convert_case }), rest))
}

/// Splits `text` at the first unescaped slash.
fn split_at_slash(text: &str) -> Option<(&str, &str)> {
    let mut escaped = false;
    text.split_once(|character| {
        let is_separator = character == '/' && !escaped;
        escaped = character == '\\' && !escaped;
        is_separator
    })
}

/// Parses a replacement in the syntax of Java's `Matcher`: `$1`, `${name}` and backslash escapes.
fn parse_template(template: &str, pattern: &Regex) -> Option<Vec<Piece>> {
    let mut pieces = Vec::new();
    let mut characters = template.chars().peekable();
    let digit = |character: &char| character.to_digit(10).and_then(|digit| usize::try_from(digit).ok());
    while let Some(character) = characters.next() {
        pieces.push(match character {
            '\\' => Piece::Literal(characters.next()?),
            '$' if characters.next_if_eq(&'{').is_some() => {
                let name: String = characters.by_ref().take_while(|character| *character != '}').collect();
                Piece::Group(pattern.capture_names().position(|group| group == Some(&name))?)
            }
            // If the referenced group does not exist, Kafka treats the reference as literal text.
            '$' if characters.peek().and_then(digit)? >= pattern.captures_len() => Piece::Literal('$'),
            '$' => {
                // Consume digits for as long as they form the number of an existing group.
                let mut group = 0;
                while let Some(longer) = characters.peek().and_then(digit).map(|digit| group * 10 + digit)
                    && longer < pattern.captures_len()
                {
                    group = longer;
                    characters.next();
                }
                Piece::Group(group)
            }
            _ => Piece::Literal(character),
        });
    }

    Some(pieces)
}

impl Replacement {
    /// Behaves like Java's `replaceAll`. Unlike Rust's `replace_all`, it also replaces an empty match that directly
    /// follows another match.
    fn replace_all(&self, name: &str) -> String {
        let mut result = String::new();
        let mut copied = 0;
        let mut start = 0;
        while start <= name.len()
            && let Some(captures) = self.pattern.captures_at(name, start)
            && let Some(found) = captures.get(0)
        {
            result.push_str(&name[copied..found.start()]);
            self.expand(&captures, &mut result);
            copied = found.end();
            start = copied + if found.is_empty() { name[copied..].chars().next().map_or(1, char::len_utf8) } else { 0 };
        }

        result.push_str(&name[copied..]);
        (self.convert_case)(&result)
    }

    fn expand(&self, captures: &Captures<'_>, result: &mut String) {
        for piece in &self.template {
            match piece {
                Piece::Literal(character) => result.push(*character),
                Piece::Group(index) => result.push_str(captures.get(*index).map_or("", |group| group.as_str())),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rules_map_names_like_kafka() {
        let several = "RULE:^CN=(.*?),OU=Apps.*$/$1/L ,, RULE:^CN=(.*?),OU=(.*?)$/$1@$2/U,\n DEFAULT";
        for (rules, name, expected) in [
            (several, "CN=Pay,OU=Apps,O=x", "pay"),
            (several, "CN=ann,OU=ops", "ANN@OPS"),
            (several, "O=x", "O=x"),
            (r"RULE:^CN=(\w{1,3})\/(.*)$/$2\/$1_x/", "CN=a/b", "b/a_x"),
            (r"RULE:^CN=(.*)\\$/$1\\/", r"CN=a\", r"a\"),
            (r"RULE:^CN=(?<user>.*)$/${user}$12$4\$/", "CN=a", "aa2$4$"),
            ("RULE:CN=a/partial/,DEFAULT", "CN=ab", "CN=ab"),
            ("RULE:(.*)/$1!/", "CN=ö", "CN=ö!!"),
            ("RULE:CN=(.*?)/$1/", "CN=a", "a"),
        ] {
            assert_eq!(MappingRules::parse(rules).unwrap().apply(name).unwrap(), expected, "{rules}");
        }
        assert!(MappingRules::parse("RULE:^CN=a$/a/").unwrap().apply("CN=b").is_err());
    }

    #[test]
    fn malformed_rules_are_rejected() {
        for rules in ["default", "DEFAULT/L", "RULE:a/b", "RULE:a/b/LU", "RULE:(/b/", "RULE:a/$/", "RULE:(?=a)/b/"] {
            assert_eq!(MappingRules::parse(rules).unwrap_err().key, MAPPING_RULES, "{rules}");
        }
    }
}
