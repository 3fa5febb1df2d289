//! Names and namespaces.

use std::fmt;
use std::sync::Arc;

use crate::limits::excerpt;
use crate::{SchemaError, Strictness};

/// The maximum size of a name or a namespace. It bounds the cost of a lookup, because even a short reference can
/// inherit a long namespace.
const MAX_NAME_BYTES: usize = 1_000;

/// A full name. `Display` prints it with its namespace.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Name {
    /// The part after the last dot.
    pub(super) simple: Box<str>,
    /// Empty for the null namespace. It is shared because any number of names can inherit it.
    pub(super) namespace: Arc<str>,
}

impl Name {
    /// Returns the name that `text` denotes inside the `enclosing` namespace.
    pub(super) fn within(text: &str, enclosing: &Arc<str>) -> Self {
        match text.rsplit_once('.') {
            Some((namespace, simple)) => Self { simple: simple.into(), namespace: namespace.into() },
            None => Self { simple: text.into(), namespace: Arc::clone(enclosing) },
        }
    }

    /// Returns the name that `text` denotes outside any namespace.
    pub(super) fn full(text: &str) -> Self {
        Self::within(text, &Arc::default())
    }

    /// Checks the name of a type.
    pub(super) fn check(&self, strictness: Strictness) -> Result<(), SchemaError> {
        check_identifier("name", &self.simple, strictness)?;
        check_length("namespace", &self.namespace)?;

        if strictness == Strictness::New && !self.namespace.is_empty() && !self.namespace.split('.').all(is_identifier)
        {
            return Err(invalid("namespace", &self.namespace));
        }
        Ok(())
    }
}

impl fmt::Display for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.namespace.is_empty() {
            f.write_str(&self.simple)
        } else {
            write!(f, "{}.{}", self.namespace, self.simple)
        }
    }
}

/// Checks a name without dots. `role` describes it in the error, for example as "field name".
pub(super) fn check_identifier(role: &str, text: &str, strictness: Strictness) -> Result<(), SchemaError> {
    check_length(role, text)?;
    if strictness == Strictness::New && !is_identifier(text) { Err(invalid(role, text)) } else { Ok(()) }
}

/// Checks only the size of a name. This is the only check on an alias, because an alias may hold an old name that is
/// invalid.
pub(super) fn check_length(role: &str, text: &str) -> Result<(), SchemaError> {
    if text.len() > MAX_NAME_BYTES {
        return Err(SchemaError::new(format!(
            "the {role} \"{}\" is longer than {MAX_NAME_BYTES} bytes",
            excerpt(text)
        )));
    }
    Ok(())
}

/// Like Java, this accepts letters and digits outside ASCII.
fn is_identifier(text: &str) -> bool {
    text.starts_with(|first: char| first.is_alphabetic() || first == '_')
        && text.chars().all(|it| it.is_alphanumeric() || it == '_')
}

fn invalid(role: &str, text: &str) -> SchemaError {
    SchemaError::new(format!(
        "the {role} \"{}\" is invalid: use letters, digits and underscores, and do not start with a digit",
        excerpt(text)
    ))
}
