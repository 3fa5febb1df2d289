//! The interface to the `jsonschema` crate.

use std::sync::Arc;

use jsonschema::ValidationError;
use jsonschema::error::ValidationErrorKind;
use serde_json::Value;

use super::lower::lower;
use super::model::Model;
use super::pattern::{MAX_PROGRAM_BYTES, linear_options};
use crate::PayloadError;
use crate::limits::excerpt;

/// A compiled schema.
#[derive(Debug)]
pub(super) struct Validator(jsonschema::Validator);

impl Validator {
    /// Compiles a model. If compilation fails, every payload is rejected with the returned error.
    pub(super) fn compile(model: &Model) -> Result<Self, PayloadError> {
        // The library uses one regex engine for all patterns of a schema. To stay on the linear-time engine, register
        // each backtracking pattern as a custom `format`, named after its source text. Matching such a pattern needs no
        // budget here, because `cost::charge` has already run the same search to completion and charged for it.
        let mut options = linear_options(MAX_PROGRAM_BYTES).should_validate_formats(true);
        for pattern in model.nodes.iter().filter_map(|node| node.pattern.as_ref()).filter(|it| it.backtracks()) {
            let name = pattern.source.clone();
            let pattern = Arc::clone(pattern);
            options = options.with_format(name, move |text: &str| pattern.search(text, |_| Ok(())) == Ok(Some(true)));
        }

        let compiled = lower(model)
            .and_then(|schema| options.build(&schema).map_err(|error| excerpt(&error.masked().to_string())));
        compiled.map(Self).map_err(|reason| PayloadError::new(format!("the schema cannot validate payloads: {reason}")))
    }

    /// Returns the first violation. The caller must have charged the value's [cost](super::cost).
    pub(super) fn validate(&self, value: &Value) -> Result<(), PayloadError> {
        self.0.validate(value).map_err(|error| locate(reason(&error), value, error.instance_path().as_str()))
    }
}

/// Describes a violation without the value, which may be large or confidential.
fn reason(error: &ValidationError<'_>) -> PayloadError {
    let kind = error.kind();
    if matches!(kind, ValidationErrorKind::FalseSchema) && is_union(error.schema_path().as_str()) {
        PayloadError::new("value must match at least one branch of `anyOf`, or exactly one of `oneOf`")
    } else if matches!(kind, ValidationErrorKind::Not { .. }) {
        // Use our own message, because the library's would quote the generated schema.
        PayloadError::new("value must not match the schema of `not`")
    } else if let ValidationErrorKind::Format { format: source } = kind {
        PayloadError::new(format!("value does not match \"{}\"", excerpt(source)))
    } else if let ValidationErrorKind::Required { property: Value::String(name) } = kind {
        PayloadError::new("the required property is missing").in_field(name)
    } else {
        PayloadError::new(excerpt(&error.masked().to_string()))
    }
}

/// Returns whether a path in the generated schema is that of a union's verdict: `/allOf/<index>/else`.
fn is_union(schema_path: &str) -> bool {
    let mut tokens = schema_path.rsplit('/');
    tokens.next() == Some("else") && tokens.nth(1) == Some("allOf")
}

/// Adds the path in `pointer` to the error. `value` is needed to distinguish an array index from a numeric property
/// name.
fn locate(error: PayloadError, value: &Value, pointer: &str) -> PayloadError {
    let Some(pointer) = pointer.strip_prefix('/') else { return error };
    let (token, rest) = pointer.split_at(pointer.find('/').unwrap_or(pointer.len()));
    if let (Value::Array(elements), Ok(index)) = (value, token.parse::<usize>()) {
        return locate(error, elements.get(index).unwrap_or(&Value::Null), rest).at_index(index);
    }

    let name = token.replace("~1", "/").replace("~0", "~");
    locate(error, &value[name.as_str()], rest).in_field(&name)
}
