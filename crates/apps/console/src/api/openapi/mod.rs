//! Generates the OpenAPI description from the types of the handlers.

use ottla_server::http::CONSOLE_API;
use schemars::generate::SchemaSettings;
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde_json::{Value, json};

use super::Change;
use super::error::ErrorResponse;
use super::policy::CSRF_HEADER;

pub(super) const JSON: &str = "application/json";

/// Schemas are generated on demand, so that they do not slow down node startup.
type Describe = fn(&mut SchemaGenerator) -> Schema;
/// Request bodies, and their commands.
type Examples = (Vec<Value>, Vec<String>);

/// The description of one endpoint.
pub(super) struct Operation {
    pub(super) path: &'static str,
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
        let response = SchemaGenerator::subschema_for::<T>;
        Self { path, summary, media_type, query: Q::json_schema, body: None, response, examples: None }
    }

    pub(super) fn with_body<B: JsonSchema>(self) -> Self {
        Self { body: Some(B::json_schema), ..self }
    }

    pub(super) fn with_change<C: Change>(self) -> Self {
        let examples = || {
            let parse = |body: &Value| serde_json::from_slice::<C>(body.to_string().as_bytes());
            let command =
                |body| parse(body).expect("a test parses every example").command().render("-b localhost:9092");
            let bodies = C::examples();
            let commands = bodies.iter().map(command).collect();
            (bodies, commands)
        };
        Self { examples: Some(examples), ..self.with_body::<C>() }
    }

    pub(super) const fn has_body(&self) -> bool {
        self.body.is_some()
    }

    fn describe(&self, requests: &mut SchemaGenerator, responses: &mut SchemaGenerator) -> Value {
        let mut parameters = query_parameters((self.query)(requests).as_value());
        let content = json!({ self.media_type: { "schema": (self.response)(responses) } });
        let mut operation = json!({
            "summary": self.summary,
            "responses": {
                "200": { "description": "Success", "content": content },
                "default": { "$ref": "#/components/responses/Error" },
            },
        });

        if let Some(body) = self.body {
            let mut schema = body(requests).to_value();
            if let Some((bodies, commands)) = self.examples.map(|examples| examples()) {
                schema["examples"] = bodies.into();
                operation["x-commands"] = commands.into();
            }

            operation["requestBody"] = json!({ "required": true, "content": { JSON: { "schema": schema } } });
            parameters.push(json!({ "$ref": "#/components/parameters/Csrf" }));
        }

        operation["parameters"] = parameters.into();
        operation
    }
}

pub(super) fn document<'a>(operations: impl Iterator<Item = &'a Operation>) -> Value {
    let settings = SchemaSettings::draft2020_12().with(|it| it.definitions_path = "/components/schemas".into());
    // Inline the request schemas, because the same type can have different schemas in requests and in responses: a
    // request may omit a field that a response sets to null.
    let mut requests = settings.clone().with(|it| it.inline_subschemas = true).into_generator();

    let mut responses = settings.for_serialize().into_generator();
    let mut paths = json!({});
    for operation in operations {
        let method = if operation.has_body() { "post" } else { "get" };
        paths[format!("/{}", operation.path)][method] = operation.describe(&mut requests, &mut responses);
    }

    let error = responses.subschema_for::<ErrorResponse>();
    json!({
        "openapi": "3.1.0",
        "info": {
            "title": "Ottla console",
            "version": env!("CARGO_PKG_VERSION"),
            "description": "Generated from the code by `cargo xtask docs`. A value that is unknown is null.",
        },
        "servers": [{ "url": CONSOLE_API.trim_end_matches('/') }],
        "security": [{}, { "basic": [] }, { "bearer": [] }],
        "paths": paths,
        "components": {
            "schemas": responses.take_definitions(true),
            "responses": { "Error": { "description": "Failure", "content": { JSON: { "schema": error } } } },
            "parameters": {
                "Csrf": { "name": CSRF_HEADER, "in": "header", "required": true, "schema": { "const": "1" } },
            },
            "securitySchemes": {
                "basic": { "type": "http", "scheme": "basic" },
                "bearer": { "type": "http", "scheme": "bearer" },
            },
        },
    })
}

fn query_parameters(query: &Value) -> Vec<Value> {
    let is_required = |name: &str| query["required"].as_array().is_some_and(|names| names.iter().any(|it| it == name));
    let fields = query["properties"].as_object().into_iter().flatten();
    fields
        .map(|(name, it)| json!({ "name": name, "in": "query", "required": is_required(name), "schema": it }))
        .collect()
}
