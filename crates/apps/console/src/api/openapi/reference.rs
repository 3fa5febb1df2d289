//! Generates `docs/reference/openapi.json`, and checks that it is current.

use std::path::Path;

use ottla_server::http::CONSOLE_API;
use schemars::SchemaGenerator;
use schemars::generate::SchemaSettings;
use serde_json::{Value, json};

use super::{Description, JSON, NAME, openapi};
use crate::api::error::ErrorResponse;
use crate::api::policy::CSRF_HEADER;
use crate::api::routes;

#[test]
fn openapi_description_is_current() {
    let document = document();
    if std::env::var_os("OTTLA_UPDATE_REFERENCE").is_some() {
        let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../docs").join(NAME);
        std::fs::write(path, format!("{document:#}\n")).unwrap();
    }
    assert!(openapi() == document, "docs/{NAME} is out of date: run `cargo xtask docs`");
}

impl Description {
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

fn document() -> Value {
    let settings = SchemaSettings::draft2020_12().with(|it| it.definitions_path = "/components/schemas".into());
    // Inline the request schemas, because the same type can have different schemas in requests and in responses: a
    // request may omit a field that a response sets to null.
    let mut requests = settings.clone().with(|it| it.inline_subschemas = true).into_generator();

    let mut responses = settings.for_serialize().into_generator();
    let mut paths = json!({});
    for operation in routes().operations() {
        let method = if operation.has_body { "post" } else { "get" };
        let description = operation.description.as_ref().unwrap();
        paths[format!("/{}", operation.path)][method] = description.describe(&mut requests, &mut responses);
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
