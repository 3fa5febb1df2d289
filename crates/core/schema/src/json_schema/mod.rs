//! JSON Schema, drafts 4 to 2020-12.
//!
//! [`load`] turns a schema and its references into one [`Model`] that is independent of the draft, and [`compare`]
//! compares two models. The `jsonschema` crate validates payloads. It has no limits of its own, so it sees only the
//! schema that [`lower`] generates from the model, and only payloads for which [`cost`] has charged the budget.

mod compare;
mod cost;
mod dialect;
mod load;
mod lower;
mod model;
mod pattern;
#[cfg(test)]
mod pattern_tests;
#[cfg(test)]
mod tests;
mod uri;
mod validator;

use std::sync::OnceLock;

use self::model::Model;
use self::validator::Validator;
use crate::json::Json;
use crate::{Budget, Comparison, Incompatibility, PayloadError, Reference, SchemaError, Strictness, TooComplex};

/// A parsed JSON Schema. [`Schema`](crate::Schema) documents its methods.
#[derive(Debug)]
pub(crate) struct JsonSchema {
    document: Json,
    model: Model,
    /// Compiled for the first payload, because most schemas are only registered and compared.
    validator: OnceLock<Result<Validator, PayloadError>>,
}

impl JsonSchema {
    pub(crate) fn parse(text: &str, references: &[Reference<'_>], strictness: Strictness) -> Result<Self, SchemaError> {
        let document = Json::parse(text).map_err(|error| SchemaError::new(format!("invalid JSON: {error}")))?;
        let model = load::load(&document, references, strictness)?;
        Ok(Self { document, model, validator: OnceLock::new() })
    }

    pub(crate) fn canonical(&self) -> String {
        self.document.to_string()
    }

    pub(crate) fn normalized(&self) -> String {
        self.document.sorted().to_string()
    }

    pub(crate) fn record_name(&self) -> Option<String> {
        self.title().map(str::to_owned)
    }

    pub(crate) fn compare(
        &self,
        old: &Self,
        comparison: Comparison,
        budget: &mut Budget,
    ) -> Result<Vec<Incompatibility>, TooComplex> {
        let root_name = self.title().filter(|title| !title.is_empty()).unwrap_or("$");
        compare::compare(&self.model, &old.model, root_name, comparison, budget)
    }

    pub(crate) fn validate(&self, payload: &[u8], budget: &mut Budget) -> Result<(), PayloadError> {
        let validator = self.validator.get_or_init(|| Validator::compile(&self.model));
        let validator = validator.as_ref().map_err(PayloadError::clone)?;
        let value: serde_json::Value = serde_json::from_slice(payload).map_err(invalid_json)?;
        cost::charge(&self.model, &value, budget)?;
        validator.validate(&value)
    }

    pub(crate) fn decode(payload: &[u8]) -> Result<String, PayloadError> {
        let text = str::from_utf8(payload).map_err(invalid_json)?;
        Ok(Json::parse(text).map_err(invalid_json)?.to_string())
    }

    pub(crate) fn encode(&self, json: &str, budget: &mut Budget) -> Result<Vec<u8>, PayloadError> {
        let payload = Self::decode(json.as_bytes())?.into_bytes();
        self.validate(&payload, budget)?;
        Ok(payload)
    }

    fn title(&self) -> Option<&str> {
        self.document.get("title")?.as_str()
    }
}

fn invalid_json(error: impl std::error::Error) -> PayloadError {
    PayloadError::new(format!("invalid JSON: {error}"))
}
