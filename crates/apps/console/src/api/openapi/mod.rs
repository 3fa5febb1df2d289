//! The OpenAPI description. A test generates it from the types of the handlers, and the manual embeds the result. The
//! code that generates the schemas would otherwise be a fifth of this crate.

#[cfg(test)]
mod reference;

use ottla_manual::Manual;
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde_json::Value;

use super::Change;

pub(super) const JSON: &str = "application/json";
/// The description's name in the manual.
const NAME: &str = "reference/openapi.json";

type Describe = fn(&mut SchemaGenerator) -> Schema;
/// Request bodies, and their commands.
type Examples = (Vec<Value>, Vec<String>);

/// Returns the OpenAPI 3.1 description of the console's API.
#[must_use]
pub fn openapi() -> Value {
    let manual = Manual::load();
    let found = manual.find(NAME).expect("the manual has the description");
    serde_json::from_slice(found.file.bytes()).expect("a test compares the description with the generated one")
}

/// One endpoint.
pub(super) struct Operation {
    pub(super) path: &'static str,
    pub(super) has_body: bool,
    /// `None` outside the tests, so that the compiler leaves out what it refers to.
    description: Option<Description>,
}

#[cfg_attr(not(test), expect(dead_code, reason = "only the test that generates the description reads it"))]
struct Description {
    summary: &'static str,
    media_type: &'static str,
    query: Describe,
    body: Option<Describe>,
    response: Describe,
    examples: Option<fn() -> Examples>,
}

impl Operation {
    pub(super) fn new<Q: JsonSchema, T: JsonSchema>(
        path: &'static str,
        summary: &'static str,
        media_type: &'static str,
    ) -> Self {
        let mut operation = Self { path, has_body: false, description: None };
        if cfg!(test) {
            let query = Q::json_schema;
            let response = SchemaGenerator::subschema_for::<T>;
            let description = Description { summary, media_type, query, body: None, response, examples: None };
            operation.description = Some(description);
        }
        operation
    }

    pub(super) fn with_body<B: JsonSchema>(mut self) -> Self {
        if cfg!(test)
            && let Some(description) = &mut self.description
        {
            description.body = Some(B::json_schema);
        }
        Self { has_body: true, ..self }
    }

    pub(super) fn with_change<C: Change>(mut self) -> Self {
        if cfg!(test)
            && let Some(description) = &mut self.description
        {
            description.examples = Some(examples::<C>);
        }
        self.with_body::<C>()
    }
}

fn examples<C: Change>() -> Examples {
    let parse = |body: &Value| serde_json::from_slice::<C>(body.to_string().as_bytes());
    let command = |body| parse(body).expect("a test parses every example").command().render("-b localhost:9092");
    let bodies = C::examples();
    let commands = bodies.iter().map(command).collect();
    (bodies, commands)
}
