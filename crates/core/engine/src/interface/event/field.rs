//! Event field values.

/// A field value, as exposed to metrics, logs and the console.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum FieldValue<'a> {
    /// An unknown or absent value.
    Null,
    /// An integer.
    Integer(i64),
    /// A boolean.
    Boolean(bool),
    /// A string.
    Text(&'a str),
}
