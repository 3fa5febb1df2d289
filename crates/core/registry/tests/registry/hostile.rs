//! Schemas that are built to exhaust the stack, the memory or the CPU. A missing bound crashes or hangs these tests.

use serde_json::{Value, json};

use crate::harness::{Registry, record, referrer, schema};

const PROTO3: &str = "syntax = \"proto3\";";

fn nest(open: &str, core: &str, close: &str) -> String {
    format!("{}{core}{}", open.repeat(10_000), close.repeat(10_000))
}

fn list(count: usize, separator: &str, item: impl Fn(usize) -> String) -> String {
    (1..=count).map(item).collect::<Vec<_>>().join(separator)
}

/// Registers the schema `text(old)`. If it is accepted, checks that `text(new)` is rejected as its next version. `old`
/// and `new` name the innermost type. Returns whether the first schema was accepted.
fn assert_terminates(format: &str, [old, new]: [&str; 2], text: impl Fn(&str) -> String) -> bool {
    let mut registry = Registry::default();
    let registered = registry.register("s", &schema(format, &text(old)));
    assert!(matches!(registered, Ok(1) | Err(42201)), "{registered:?}");
    if registered.is_ok() {
        let response = registry.send("POST /subjects/s/versions", &schema(format, &text(new)).to_string());
        assert!(matches!(response.status, 409 | 422), "the innermost type changed, but got {}", response.status);
        assert!(registry.send("GET /schemas/ids/1?format=resolved", "").status < 500);
    }
    registered.is_ok()
}

#[test]
fn invalid_and_deeply_nested_schemas_are_rejected() {
    let cases = [
        ("AVRO", "{".to_owned()),
        ("AVRO", r#"["int","int"]"#.to_owned()),
        ("AVRO", r#"{"type":"fixed","name":"1","size":1}"#.to_owned()),
        ("AVRO", r#"{"type":"fixed","name":"F","size":-1}"#.to_owned()),
        ("AVRO", nest(r#"{"type":"array","items":"#, r#""int""#, "}")),
        ("JSON", "{".to_owned()),
        ("JSON", r##"{"$ref":"#/missing"}"##.to_owned()),
        ("JSON", nest(r#"{"not":"#, "{}", "}")),
        ("PROTOBUF", "message {".to_owned()),
        ("PROTOBUF", format!("{PROTO3} message M {{ Missing a = 1; }}")),
        ("PROTOBUF", format!("{PROTO3} {}", nest("message M {", "", "}"))),
        ("PROTOBUF", format!("message M {{ {} }}", nest("optional group G = 1 {", "", "}"))),
        ("PROTOBUF", format!("{PROTO3} option (o) = {};", nest("{ a ", "{}", "}"))),
        ("PROTOBUF", format!("{PROTO3} option (o) = {{ {} }};", nest("a <", "", ">"))),
    ];
    for (format, text) in cases {
        assert_eq!(Registry::default().register("s", &schema(format, &text)), Err(42201), "{format} {text:.80}");
    }
}

#[test]
fn deeply_nested_request_is_rejected() {
    let body = format!(r#"{{"schema":"\"int\"","metadata":{}}}"#, nest(r#"{"tags":"#, "1", "}"));
    assert!(matches!(Registry::default().send("POST /subjects/s/versions", &body).status, 400 | 422));
}

#[test]
fn urls_and_files_are_not_resolved() {
    // The file is valid JSON Schema, so loading it would make the registration succeed.
    let path = concat!(env!("CARGO_TARGET_TMPDIR"), "/referenced-schema.json");
    std::fs::write(path, "{}").unwrap();
    for target in ["http://127.0.0.1:1/s.json", &format!("file://{path}"), path] {
        let body = schema("JSON", &json!({"$ref": target}).to_string());
        assert_eq!(Registry::default().register("s", &body), Err(42201), "{target}");
    }
}

#[test]
fn cycle_of_references_in_the_log_is_rejected() {
    let mut registry = Registry::default();
    assert_eq!(registry.register("A", &referrer("A", "A", 1)), Err(42201));
    for (id, name, target) in [(1, "A", "B"), (2, "B", "A")] {
        let Value::Object(mut value) = referrer(name, target, 1) else { unreachable!() };
        value.extend([("subject", json!(name)), ("version", json!(1)), ("id", json!(id))].map(|(k, v)| (k.into(), v)));
        let key = json!({"keytype": "SCHEMA", "subject": name, "version": 1, "magic": 1});
        registry.append(&key.to_string(), Some(&Value::Object(value).to_string()));
    }
    assert_eq!(registry.register("C", &referrer("C", "A", 1)), Err(42201));
    assert!(registry.send("POST /subjects/A/versions", &record("A", "").to_string()).status < 500);
}

#[test]
fn cycle_of_json_pointers_terminates() {
    for text in [r##"{"$ref":"#"}"##, r##"{"allOf":[{"$ref":"#"},{"$ref":"#"}]}"##, r##"{"not":{"$ref":"#"}}"##] {
        let mut registry = Registry::default();
        for text in [text.to_owned(), text.replacen('{', r#"{"title":"t","#, 1)] {
            assert!(matches!(registry.register("s", &schema("JSON", &text)), Ok(_) | Err(40901 | 42201)), "{text}");
        }
    }
}

/// Returns a union of records, each of which has `width` fields that may hold the previous record.
fn avro_chain(length: usize, width: usize, leaf: &str) -> String {
    let records = list(length, ",", |n| {
        let fields = list(width, ",", |field| format!(r#"{{"name":"f{field}","type":["null","T{}"]}}"#, n - 1));
        format!(r#"{{"type":"record","name":"T{n}","fields":[{fields}]}}"#)
    });
    format!(r#"[{{"type":"record","name":"T0","fields":[{{"name":"f","type":"{leaf}"}}]}},{records}]"#)
}

fn protobuf_chain(length: usize, width: usize, leaf: &str) -> String {
    let fields = |n: usize| list(width, " ", |field| format!("T{} f{field} = {field};", n - 1));
    let messages = list(length, " ", |n| format!("message T{n} {{ {} }}", fields(n)));
    format!("{PROTO3} message T0 {{ {leaf} f = 1; }} {messages}")
}

fn json_chain(length: usize, width: usize, combinator: &str, leaf: &str) -> String {
    let branches = |n: usize| list(width, ",", |_| format!(r##"{{"$ref":"#/definitions/T{}"}}"##, n - 1));
    let definitions = list(length, ",", |n| format!(r#""T{n}":{{"{combinator}":[{}]}}"#, branches(n)));
    format!(r##"{{"$ref":"#/definitions/T{length}","definitions":{{"T0":{{"type":"{leaf}"}},{definitions}}}}}"##)
}

#[test]
fn long_chains_of_named_types_terminate() {
    // Keep the chains short enough for each schema to fit into one `_schemas` record.
    assert!(assert_terminates("AVRO", ["int", "string"], |leaf| avro_chain(5_000, 1, leaf)));
    assert_terminates("PROTOBUF", ["int32", "string"], |leaf| protobuf_chain(5_000, 1, leaf));
    assert_terminates("JSON", ["integer", "string"], |leaf| json_chain(5_000, 1, "allOf", leaf));
}

#[test]
fn diamonds_with_exponentially_many_paths_terminate() {
    assert_terminates("AVRO", ["int", "string"], |leaf| avro_chain(30, 4, leaf));
    assert_terminates("PROTOBUF", ["int32", "string"], |leaf| protobuf_chain(30, 4, leaf));
    for combinator in ["anyOf", "oneOf", "allOf"] {
        assert_terminates("JSON", ["integer", "string"], |leaf| json_chain(30, 4, combinator, leaf));
    }
}

#[test]
fn hostile_patterns_terminate() {
    let name = format!("{}!", "a".repeat(100));
    for pattern in ["^(a+)+$", r"^(a|a?)+\1$", "^(?=(a*)*$)", "((a{1000}){1000}){1000}", &nest("(", "a", ")")] {
        let mut registry = Registry::default();
        // The second version adds a property, which makes the compatibility check run the pattern on its name.
        for properties in [json!({}), json!({name.as_str(): {"type": "string"}})] {
            let text = json!({"type": "object", "properties": properties, "patternProperties": {pattern: false}});
            let result = registry.register("s", &schema("JSON", &text.to_string()));
            assert!(matches!(result, Ok(_) | Err(40901 | 42201)), "{pattern:.40}: {result:?}");
        }
    }
}
