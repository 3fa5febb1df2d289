//! Splits text into words and punctuation, using the comment and string syntax of Java's `StreamTokenizer`.

pub(super) struct Scanner<'a> {
    length: usize,
    rest: &'a str,
}

impl<'a> Scanner<'a> {
    pub(super) fn new(text: &'a str) -> Self {
        Self { length: text.len(), rest: text }
    }

    pub(super) fn is_at_end(&mut self) -> bool {
        self.skip_space_and_comments();
        self.rest.is_empty()
    }

    /// Consumes `punctuation` if it is next.
    pub(super) fn accept(&mut self, punctuation: char) -> bool {
        self.skip_space_and_comments();
        self.rest.strip_prefix(punctuation).map(|rest| self.rest = rest).is_some()
    }

    pub(super) fn expect(&mut self, punctuation: char) -> Result<(), String> {
        if self.accept(punctuation) { Ok(()) } else { Err(self.expected(&format!("`{punctuation}`"))) }
    }

    /// Reads a string or an unquoted word. `what` describes it in the error.
    pub(super) fn word(&mut self, what: &str) -> Result<String, String> {
        self.skip_space_and_comments();
        self.text_until(what, |rest| {
            rest.starts_with(|next: char| next.is_whitespace() || "=;\"'".contains(next))
                || rest.starts_with("//")
                || rest.starts_with("/*")
        })
    }

    /// Reads a string, or unquoted text up to the first position at which `is_end` holds for the remainder.
    pub(super) fn text_until(&mut self, what: &str, is_end: impl Fn(&str) -> bool) -> Result<String, String> {
        self.rest = self.rest.trim_start();
        if let Some(quote) = self.next_if(|next| matches!(next, '"' | '\'')) {
            return self.string(quote);
        }

        let end = self.rest.char_indices().map(|(index, _)| index).find(|index| is_end(&self.rest[*index..]));
        let (text, rest) = self.rest.split_at(end.unwrap_or(self.rest.len()));
        self.rest = rest;
        if text.is_empty() { Err(self.expected(what)) } else { Ok(text.trim_end().to_owned()) }
    }

    pub(super) fn expected(&self, what: &str) -> String {
        format!("expected {what} at byte {}", self.length - self.rest.len())
    }

    fn string(&mut self, quote: char) -> Result<String, String> {
        let mut value = String::new();
        loop {
            match self.next_if(|next| !matches!(next, '\n' | '\r')) {
                None => return Err(self.expected("a closing quote")),
                Some('\\') => value.extend(self.escape()),
                Some(next) if next == quote => return Ok(value),
                Some(next) => value.push(next),
            }
        }
    }

    fn escape(&mut self) -> Option<char> {
        Some(match self.next_if(|_| true)? {
            'a' => '\x07',
            'b' => '\x08',
            'f' => '\x0c',
            'n' => '\n',
            'r' => '\r',
            't' => '\t',
            'v' => '\x0b',
            first @ '0'..='7' => {
                // An octal escape has as many digits as fit in one byte.
                let more = if first <= '3' { 2 } else { 1 };
                let digits = (0..more).map_while(|_| self.next_if(|next| next.is_digit(8))?.to_digit(8));
                char::from_u32(digits.fold(first.to_digit(8)?, |code, digit| code * 8 + digit))?
            }
            other => other,
        })
    }

    fn next_if(&mut self, accepts: impl Fn(char) -> bool) -> Option<char> {
        let mut characters = self.rest.chars();
        let next = characters.next().filter(|next| accepts(*next))?;
        self.rest = characters.as_str();
        Some(next)
    }

    fn skip_space_and_comments(&mut self) {
        loop {
            self.rest = self.rest.trim_start();
            let (comment, end) = match self.rest.split_at_checked(2) {
                Some(("//", comment)) => (comment, "\n"),
                Some(("/*", comment)) => (comment, "*/"),
                _ => return,
            };
            self.rest = comment.split_once(end).unwrap_or_default().1;
        }
    }
}
