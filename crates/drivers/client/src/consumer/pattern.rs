//! Selects topics by a regular expression.

use regex_lite::Regex;

use crate::error::{Error, Result};

/// A regular expression that must match a topic's whole name, as in the Java consumer.
///
/// ```
/// let pattern = ottla_client::TopicPattern::new(r"orders\..*")?;
/// assert!(pattern.matches("orders.eu"));
/// assert!(!pattern.matches("old-orders.eu"));
/// # Ok::<_, ottla_client::Error>(())
/// ```
#[derive(Debug, Clone)]
pub struct TopicPattern(Regex);

impl TopicPattern {
    /// Compiles an expression in the syntax of the `regex-lite` crate.
    ///
    /// # Errors
    /// [`Error::InvalidArgument`] if the expression is invalid.
    pub fn new(expression: &str) -> Result<Self> {
        // Check the bare expression first, because wrapping it in `(?:...)` could hide unbalanced parentheses.
        let anchored = Regex::new(expression).and_then(|_| Regex::new(&format!("^(?:{expression})$")));
        anchored
            .map(Self)
            .map_err(|error| Error::InvalidArgument(format!("invalid topic pattern {expression}: {error}")))
    }

    /// Returns whether the pattern selects the topic.
    #[must_use]
    pub fn matches(&self, topic: &str) -> bool {
        self.0.is_match(topic)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_alternative_must_match_the_whole_name() {
        let pattern = TopicPattern::new("a|ab").unwrap();
        assert_eq!(["a", "ab", "abc", "cab"].map(|name| pattern.matches(name)), [true, true, false, false]);
        assert!(TopicPattern::new("a)|(b").is_err());
    }
}
