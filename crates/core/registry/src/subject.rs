//! Subject names and their contexts.

use std::fmt;

use serde::{Serialize, Serializer};

/// The context of an unqualified subject.
pub(crate) const DEFAULT_CONTEXT: &str = ".";
/// The context that holds only the config and mode that all other contexts fall back to.
pub(crate) const GLOBAL_CONTEXT: &str = ".__GLOBAL";

/// A subject in its context. With an empty name, it stands for the whole context.
///
/// It is displayed as `:.context:name`, or as the bare name in the default context.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct SubjectName {
    /// Starts with a dot.
    pub(crate) context: String,
    pub(crate) name: String,
}

impl SubjectName {
    /// Parses a subject, which belongs to `context` unless it names its own.
    pub(crate) fn parse(text: &str, context: &str) -> Self {
        let (context, name) = split_context(text).unwrap_or((context, text));
        Self { context: context.to_owned(), name: name.to_owned() }
    }

    /// Returns the name that stands for a whole context.
    pub(crate) fn of_context(context: &str) -> Self {
        Self::parse("", context)
    }

    pub(crate) fn is_context(&self) -> bool {
        self.name.is_empty()
    }

    /// Returns whether this stands for the default context, whose config and mode are the top-level ones.
    pub(crate) fn is_top_level(&self) -> bool {
        self.is_context() && self.context == DEFAULT_CONTEXT
    }

    /// Returns whether this stands for the global context.
    pub(crate) fn is_global(&self) -> bool {
        self.is_context() && self.context == GLOBAL_CONTEXT
    }

    /// Returns whether `self` is either `subject` itself or the context of `subject`.
    pub(crate) fn contains(&self, subject: &Self) -> bool {
        self.context == subject.context && (self.is_context() || self.name == subject.name)
    }

    /// Returns whether the name is free of control characters and is not reserved.
    pub(crate) fn is_valid(&self) -> bool {
        !matches!(self.name.as_str(), "__GLOBAL" | "__EMPTY")
            && !self.name.chars().chain(self.context.chars()).any(char::is_control)
    }
}

impl fmt::Display for SubjectName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // Omit the default context, unless the name itself looks qualified and would be parsed as a different subject.
        if self.context == DEFAULT_CONTEXT && split_context(&self.name).is_none() {
            f.write_str(&self.name)
        } else {
            write!(f, ":{}:{}", self.context, self.name)
        }
    }
}

impl Serialize for SubjectName {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

/// Splits a qualified subject into its context and its name. Returns `None` for an unqualified subject.
pub(crate) fn split_context(text: &str) -> Option<(&str, &str)> {
    let rest = text.strip_prefix(':').filter(|rest| rest.starts_with('.'))?;
    Some(rest.split_once(':').unwrap_or((rest, "")))
}

/// Returns the name of a context that is written as `c`, `.c` or `:.c:`.
pub(crate) fn context_name(text: &str) -> String {
    let name = text.trim_matches(':');
    format!(".{}", name.strip_prefix('.').unwrap_or(name))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn subjects_split_into_context_and_name_and_round_trip() {
        for (text, context, name, printed) in [
            ("s", ".", "s", "s"),
            (":.:s", ".", "s", "s"),
            (":.c:s:t", ".c", "s:t", ":.c:s:t"),
            (":.c:", ".c", "", ":.c:"),
            (":.c", ".c", "", ":.c:"),
            (":c:s", ".", ":c:s", ":c:s"),
            (":.::.c:s", ".", ":.c:s", ":.::.c:s"),
        ] {
            let subject = SubjectName::parse(text, DEFAULT_CONTEXT);
            assert_eq!((subject.context.as_str(), subject.name.as_str()), (context, name));
            assert_eq!(subject.to_string(), printed);
            assert_eq!(SubjectName::parse(printed, DEFAULT_CONTEXT), subject);
        }
    }

    #[test]
    fn only_an_unqualified_subject_takes_the_surrounding_context() {
        assert_eq!(SubjectName::parse("s", ".c").to_string(), ":.c:s");
        assert_eq!(SubjectName::parse(":.d:s", ".c").to_string(), ":.d:s");
        assert_eq!(["c", ".c", ":.c:", "."].map(context_name), [".c", ".c", ".c", "."]);
    }
}
