//! What a parser needs besides the text of the schema.

/// Another schema of the same format that a schema depends on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Reference<'a> {
    /// The name by which it is referenced: an Avro full name, a Protobuf import path or a `$ref` target.
    pub name: &'a str,
    /// Its text.
    pub text: &'a str,
}

/// How thoroughly a schema is validated when it is parsed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Strictness {
    /// Applies all rules for registering a schema.
    New,
    /// Skips the rules that older registries did not enforce, such as those for Avro names and defaults.
    Stored,
}
