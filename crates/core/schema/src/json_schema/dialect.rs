//! Translates a pattern to the syntax that the validation library reads.
//!
//! JSON Schema prescribes ECMA-262, but Confluent's registry uses Java's engine, so real schemas use both dialects.

/// Java's POSIX classes, which cover only ASCII.
const POSIX_CLASSES: [(&str, &str); 13] = [
    ("{Lower}", "a-z"),
    ("{Upper}", "A-Z"),
    ("{ASCII}", r"\x00-\x7F"),
    ("{Alpha}", "a-zA-Z"),
    ("{Digit}", "0-9"),
    ("{Alnum}", "a-zA-Z0-9"),
    ("{Punct}", r"\x21-\x2F\x3A-\x40\x5B-\x60\x7B-\x7E"),
    ("{Graph}", r"\x21-\x7E"),
    ("{Print}", r"\x20-\x7E"),
    ("{Blank}", r"\x20\x09"),
    ("{Cntrl}", r"\x00-\x1F\x7F"),
    ("{XDigit}", "0-9a-fA-F"),
    ("{Space}", r"\x20\x09-\x0D"),
];
const CLASS_ESCAPES: [&str; 8] = [r"\d", r"\D", r"\s", r"\S", r"\w", r"\W", r"\p", r"\P"];
const BACKTRACKING_GROUPS: [&str; 5] = ["?=", "?!", "?<=", "?<!", "?>"];

#[derive(Debug, Default)]
pub(super) struct Translation {
    /// The pattern for the library.
    pub(super) expression: String,
    /// A skeleton of the pattern: only the groups, alternatives and repetitions, with `x` for everything else. If the
    /// outline does not compile, the pattern is invalid or huge in every dialect. The outline has no empty groups, so
    /// every repetition adds to its compiled size.
    pub(super) outline: String,
    /// Whether the pattern has lookaround, a backreference, an atomic group or a possessive quantifier.
    pub(super) needs_backtracking: bool,
    /// Whether the library would interpret the expression differently from Java.
    pub(super) is_misread: bool,
}

/// Translates a pattern without validating it. A malformed pattern yields an outline that does not compile.
pub(super) fn translate(source: &str) -> Translation {
    let mut translator = Translator { rest: source, output: Translation::default() };
    while let Some(character) = translator.take_char() {
        translator.term(character);
    }

    let mut output = translator.output;
    // The outline appears twice. The bare copy exposes an unmatched closing parenthesis. The copy between two `x`
    // literals exposes the full size, because the library drops optional repetitions at the edges of a pattern.
    output.outline = format!("{0}|x(?:{0})x", output.outline);

    // Treat a backtracking pattern with the `x` flag as unsupported. The flag allows comments, which could hide
    // repetitions from the outline, and only the outline's size limits repetitions in the backtracking engine.
    output.is_misread |= output.needs_backtracking && has_flag(source, 'x');
    output
}

/// Returns whether a group such as `(?i)` may set the flag.
pub(super) fn has_flag(source: &str, flag: char) -> bool {
    let is_flag = |it: &char| it.is_ascii_alphabetic() || *it == '-';
    source.split("(?").skip(1).any(|group| group.chars().take_while(is_flag).any(|it| it == flag))
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Place {
    InClass,
    Outside,
}

struct Translator<'a> {
    rest: &'a str,
    output: Translation,
}

impl<'a> Translator<'a> {
    fn term(&mut self, character: char) {
        match character {
            '\\' => {
                let expression = self.escape(Place::Outside);
                self.emit(&expression, if expression == "\\" { "\\" } else { "x" });
            }
            '[' => self.class(),
            '(' => self.group(),
            ')' => self.emit(")", "x)"),
            '|' => self.emit("|", "|"),
            '*' | '+' | '?' => self.quantifier(&character.to_string()),
            '{' if starts_with_bounds(self.rest) => {
                let bounds = self.take_through('}');
                self.quantifier(&format!("{{{bounds}"));
            }
            '{' | '}' | ']' => self.emit(&literal(character), "x"),
            _ => self.emit(&character.to_string(), "x"),
        }
    }

    fn quantifier(&mut self, text: &str) {
        self.emit(text, text);
        if self.take("+") {
            self.output.needs_backtracking = true;
            self.emit("+", "");
        }
    }

    fn group(&mut self) {
        self.emit("(", "(");
        if let Some(kind) = BACKTRACKING_GROUPS.into_iter().find(|kind| self.take(kind)) {
            self.output.needs_backtracking = true;
            self.emit(kind, "");
        } else if self.rest.starts_with("?<") || self.rest.starts_with("?P<") {
            let name = self.take_through('>');
            self.emit(name, if name.ends_with('>') { "" } else { name });
        } else if self.rest.starts_with('?') {
            let flags = self.take_bytes(self.rest.find([':', ')']).map_or(1, |end| end + 1));
            self.emit(flags, flags);
        }
    }

    fn class(&mut self) {
        let mut class = String::from(if self.take("^") { "[^" } else { "[" });
        let start = class.len();
        let mut follows_set = false;
        loop {
            let is_set = starts_with_set(self.rest);
            self.output.is_misread |= self.rest.starts_with("&&[");

            match self.take_char() {
                None => return self.emit(&class, "["),
                Some(']') if class.len() > start => break,
                Some('\\') => class.push_str(&self.escape(Place::InClass)),
                // Treat `-` next to a set such as `\w` as a literal, because a set cannot start or end a range.
                Some('-') if follows_set || starts_with_set(self.rest) => class.push_str(&literal('-')),
                Some(bracket @ ('[' | ']')) => class.push_str(&literal(bracket)),
                Some(character) => class.push(character),
            }

            follows_set = is_set;
        }

        class.push(']');
        self.emit(&class, "x");
    }

    /// Returns the translation of the escape whose backslash was just taken.
    fn escape(&mut self, place: Place) -> String {
        let Some(letter) = self.take_char() else { return "\\".to_owned() };
        let argument = match letter {
            'Q' => {
                let (quoted, rest) = self.rest.split_once(r"\E").unwrap_or((self.rest, ""));
                self.rest = rest;
                return quoted.chars().map(literal).collect();
            }
            'p' | 'P' | 'x' | 'u' if self.rest.starts_with('{') => self.take_through('}'),
            _ if letter.is_ascii_alphanumeric() => "",
            _ => return literal(letter),
        };

        self.output.needs_backtracking |= place == Place::Outside && matches!(letter, '1'..='9' | 'k');
        let ranges = POSIX_CLASSES.iter().find(|(name, _)| *name == argument).map(|(_, ranges)| *ranges);
        match (letter, ranges, place) {
            ('p', Some(ranges), Place::InClass) => ranges.to_owned(),
            ('p', Some(ranges), Place::Outside) => format!("[{ranges}]"),
            ('P', Some(ranges), Place::Outside) => format!("[^{ranges}]"),
            _ => {
                // Flag escapes that the library would misread. Unlike Java, its backtracking engine reads `\g` as a
                // call to a group and `\h` as a hexadecimal digit.
                self.output.is_misread |= ranges.is_some() || matches!(letter, 'g' | 'h' | 'H');
                format!("\\{letter}{argument}")
            }
        }
    }

    fn emit(&mut self, expression: &str, outline: &str) {
        self.output.expression.push_str(expression);
        self.output.outline.push_str(outline);
    }

    fn take(&mut self, prefix: &str) -> bool {
        self.rest.strip_prefix(prefix).map(|rest| self.rest = rest).is_some()
    }

    fn take_char(&mut self) -> Option<char> {
        let character = self.rest.chars().next()?;
        self.take_bytes(character.len_utf8());
        Some(character)
    }

    /// Takes the text up to and including the ASCII character `end`, or else all of it.
    fn take_through(&mut self, end: char) -> &'a str {
        self.take_bytes(self.rest.find(end).map_or(self.rest.len(), |index| index + 1))
    }

    fn take_bytes(&mut self, count: usize) -> &'a str {
        let (taken, rest) = self.rest.split_at(count);
        self.rest = rest;
        taken
    }
}

/// Returns whether `text` starts with `1}`, `1,}` or `1,2}`.
fn starts_with_bounds(text: &str) -> bool {
    let is_digit = |it: char| it.is_ascii_digit();
    let rest = text.trim_start_matches(is_digit);
    rest.len() < text.len() && rest.strip_prefix(',').unwrap_or(rest).trim_start_matches(is_digit).starts_with('}')
}

fn starts_with_set(text: &str) -> bool {
    CLASS_ESCAPES.iter().any(|escape| text.starts_with(*escape))
}

/// Returns an expression for exactly this character that is valid inside and outside a class.
fn literal(character: char) -> String {
    match character {
        '^' | '$' | '\\' | '.' | '*' | '+' | '?' | '(' | ')' | '[' | ']' | '{' | '}' | '|' => format!("\\{character}"),
        _ if character.is_ascii() && !character.is_ascii_alphanumeric() => format!("\\x{:02X}", u32::from(character)),
        _ => character.to_string(),
    }
}
