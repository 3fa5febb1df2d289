//! Generates `docs/reference/explorer.json`, the source of the page's TypeScript types, and checks that it is current.

use std::path::Path;

use schemars::generate::SchemaSettings;
use schemars::transform::RecursiveTransform;
use schemars::{Schema, SchemaGenerator, json_schema};
use serde_json::{Map, Value, json};

use crate::Session;
use crate::contract::{Cell, EventView, Frame, Limits, LiveState, Message, MessageField, RequestError, Run, Spec};
use crate::session::Request;

#[test]
fn contract_description_is_current() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../docs/reference/explorer.json");
    let text = format!("{:#}\n", document());
    if std::env::var_os("OTTLA_UPDATE_REFERENCE").is_some() {
        std::fs::write(&path, &text).unwrap();
    }
    let is_current = std::fs::read_to_string(&path).is_ok_and(|committed| committed == text);
    assert!(is_current, "docs/reference/explorer.json is out of date: run `cargo xtask docs`");
}

/// Returns an OpenAPI description without paths, so that the page generates its types as it does for the console's API.
fn document() -> Value {
    let settings = SchemaSettings::draft2020_12().with(|it| it.definitions_path = "/components/schemas".into());
    let settings = settings.with_transform(RecursiveTransform(remove_redundant_nulls));
    let mut inputs = settings.clone().into_generator();
    let mut outputs = settings.for_serialize().into_generator();
    inputs.subschema_for::<Request>();
    outputs.subschema_for::<RequestError>();
    outputs.subschema_for::<LiveState>();
    let replies = replies(&mut outputs);
    // A type that is both sent and received gets its input schema, in which the fields with defaults are optional.
    let mut schemas = outputs.take_definitions(true);
    schemas.extend(inputs.take_definitions(true));
    schemas.insert("Replies".to_owned(), replies);
    json!({
        "openapi": "3.1.0",
        "info": {
            "title": "Ottla explorer",
            "version": crate::contract::VERSION.to_string(),
            "description": "Generated from the code by `cargo xtask docs`.",
        },
        "components": { "schemas": schemas },
    })
}

/// Removes `null` from the optional fields in which it means the same as omitting the field. A simulation never sends
/// such a `null`, so the page has only one case to handle.
fn remove_redundant_nulls(schema: &mut Schema) {
    let required = schema.get("required").and_then(Value::as_array).cloned().unwrap_or_default();
    for (name, field) in schema.get_mut("properties").and_then(Value::as_object_mut).into_iter().flatten() {
        if required.contains(&json!(name)) || field.get("x-null-differs").is_some() {
            continue;
        }
        for key in ["type", "anyOf"] {
            if let Some(Value::Array(types)) = field.get_mut(key) {
                types.retain(|it| it != "null" && it["type"] != "null");
            }
        }
    }
}

/// Describes the successful reply to each `op`. Replies have no Rust types, so their fields come from a real session.
fn replies(generator: &mut SchemaGenerator) -> Value {
    let requests = [
        json!({ "op": "catalogue" }),
        json!({ "op": "init", "run": { "v": 1, "spec": super::spec() } }),
        json!({ "op": "go", "t_us": 0 }),
        json!({ "op": "command", "cmd": { "type": "send", "prod": "shop" } }),
        json!({ "op": "watch" }),
        json!({ "op": "why", "seq": 1 }),
        json!({ "op": "events", "list": [], "limit": 1 }),
        json!({ "op": "messages", "filter": {}, "t_us": 0, "limit": 1 }),
        json!({ "op": "records", "replica": "rep:orders/0@1", "from": 0, "limit": 1 }),
    ];
    let mut session = Session::default();
    let replies = requests.iter().map(|request| {
        let mut reply: Value = serde_json::from_str(&session.handle(&request.to_string())).unwrap();
        assert_eq!(reply["ok"], true, "{reply}");
        reply.as_object_mut().unwrap().retain(|name, _| name != "ok" && name != "re");
        (request["op"].as_str().unwrap().to_owned(), reply)
    });
    describe(generator, "", &replies.collect())
}

/// Returns the schema of a reply's field: that of its Rust type if it has one, and otherwise the shape of its value.
fn describe(generator: &mut SchemaGenerator, name: &str, value: &Value) -> Value {
    let schema = match (name, value) {
        ("chain" | "events", Value::Array(_)) => generator.subschema_for::<Vec<EventView<'_>>>(),
        ("cells", _) => generator.subschema_for::<Vec<Cell>>(),
        ("frame", _) => generator.subschema_for::<Frame<'_>>(),
        ("limits", _) => generator.subschema_for::<Limits>(),
        ("messages", Value::Array(_)) => generator.subschema_for::<Vec<Message>>(),
        ("fields", _) => generator.subschema_for::<Vec<MessageField>>(),
        ("run", _) => generator.subschema_for::<Run>(),
        ("spec", _) => generator.subschema_for::<Spec>(),
        (_, Value::String(_)) => generator.subschema_for::<String>(),
        (_, Value::Array(items)) => {
            let item = items.iter().find(|it| !it.to_string().contains("[]")).expect("an item has no empty list");
            json_schema!({ "type": "array", "items": describe(generator, "", item) })
        }
        (_, Value::Object(fields)) => {
            let properties: Map<_, _> =
                fields.iter().map(|(name, it)| (name.clone(), describe(generator, name, it))).collect();
            json_schema!({ "type": "object", "required": Vec::from_iter(fields.keys()), "properties": properties })
        }
        _ => panic!("add the type of the reply field `{name}`"),
    };
    schema.to_value()
}
