//! Modes and contexts.

use ottla_registry::Request;
use serde_json::{Value, json};

use crate::harness::{Registry, http, primitive, with};

pub(crate) fn import(name: &str, id: i64, version: i64) -> Value {
    with(with(primitive(name), "id", json!(id)), "version", json!(version))
}

#[test]
fn read_only_mode_rejects_changes_but_finds_existing_schemas() {
    let mut registry = Registry::default();
    registry.register("s", &primitive("int")).unwrap();
    assert_eq!(registry.get("/mode"), Ok(json!({"mode": "READWRITE"})));
    assert_eq!(registry.get("/mode/s"), Err(40409));
    assert_eq!(registry.set_mode("/mode/s", "SOMETIMES"), Err(42204));
    assert_eq!(registry.set_mode("/mode/s", "READONLY"), Ok(json!({"mode": "READONLY"})));
    assert_eq!(registry.register("s", &primitive("int")), Ok(1));
    assert_eq!(registry.register("s", &primitive("long")), Err(42205));
    assert_eq!(registry.delete("/subjects/s"), Err(42205));
    assert_eq!(registry.put("/config/s", &json!({"compatibility": "NONE"})), Err(42205));
    assert_eq!(registry.register("t", &primitive("long")), Ok(2));
    assert_eq!(registry.delete("/mode/s"), Ok(json!({"mode": "READONLY"})));
    assert_eq!(registry.register("s", &primitive("long")), Ok(2));
}

#[test]
fn import_keeps_ids_and_versions_in_any_order() {
    let mut registry = Registry::default();
    assert_eq!(registry.register("s", &import("int", 50, 7)), Err(42205));
    registry.set_mode("/mode", "IMPORT").unwrap();
    assert_eq!(registry.register("s", &primitive("int")), Err(42205), "the id is required");
    assert_eq!(registry.register("s", &import("int", 50, 7)), Ok(50));
    assert_eq!(registry.register("s", &import("int", 50, 7)), Ok(50));
    assert_eq!(registry.register("s", &import("string", 20, 3)), Ok(20));
    assert_eq!(registry.register("t", &import("int", 21, 1)), Ok(21));
    assert_eq!(registry.register("u", &import("long", 50, 1)), Err(42205));
    assert!(registry.register("s", &import("long", 22, 7)).is_err(), "unlike Confluent, a version is not overwritten");
    registry.set_mode("/mode", "READWRITE").unwrap();
    assert_eq!(registry.register("s", &primitive("long")), Ok(51));
    assert_eq!(registry.get("/subjects/s/versions"), Ok(json!([3, 7, 8])));
}

#[test]
fn import_needs_an_empty_scope_and_purges_it_unless_forced() {
    let mut registry = Registry::default();
    registry.register("s", &primitive("int")).unwrap();
    registry.register("t", &primitive("long")).unwrap();
    assert_eq!(registry.set_mode("/mode", "IMPORT"), Err(42205));
    assert_eq!(registry.set_mode("/mode/s", "IMPORT"), Err(42205));
    registry.delete("/subjects/s").unwrap();
    registry.set_mode("/mode/s", "IMPORT").unwrap();
    registry.set_mode("/mode/t?force=true", "IMPORT").unwrap();
    assert_eq!(registry.get("/subjects?deleted=true"), Ok(json!(["t"])));
}

#[test]
fn forward_mode_imports_into_every_context() {
    let mut registry = Registry::default();
    registry.register("s", &primitive("int")).unwrap();
    for scope in ["", "/s", "/:.c:", "/:.__GLOBAL:s"] {
        assert_eq!(registry.set_mode(&format!("/mode{scope}"), "FORWARD"), Err(42204), "{scope}");
    }
    assert_eq!(registry.get("/mode/:.__GLOBAL:"), Ok(json!({"mode": "READWRITE"})));
    assert_eq!(registry.set_mode("/mode/:.__GLOBAL", "FORWARD"), Ok(json!({"mode": "FORWARD"})));
    assert_eq!(registry.register("s", &primitive("long")), Err(42205));
    for subject in ["s", ":.c:s"] {
        assert_eq!(registry.register(subject, &import("string", 9, 5)), Ok(9));
    }
}

#[test]
fn modes_are_cleared_singly_or_recursively() {
    let mut registry = Registry::default();
    let scopes = ["s", ":.c:", ":.c:s", ":.c:t", ":.d:s"];
    for scope in scopes {
        registry.set_mode(&format!("/mode/{scope}"), "READONLY").unwrap();
    }
    for (line, body, response, remaining) in [
        ("PUT /mode/:.c:t", json!({"mode": null}), json!({}), &["s", ":.c:", ":.c:s", ":.d:s"][..]),
        ("DELETE /mode/:.c:?recursive=true", Value::Null, json!({"mode": "READONLY"}), &["s", ":.d:s"]),
        ("DELETE /mode?recursive=true", Value::Null, json!({"mode": "READWRITE"}), &[":.d:s"]),
        ("DELETE /mode/:.d:?recursive=true", Value::Null, json!({}), &[]),
    ] {
        assert_eq!(registry.call(line, &body), Ok(response), "{line}");
        let found: Vec<_> =
            scopes.into_iter().filter(|scope| registry.get(&format!("/mode/{scope}")).is_ok()).collect();
        assert_eq!(found, remaining, "{line}");
    }
}

#[test]
fn id_means_the_schema_of_the_given_subject_in_any_context() {
    let mut registry = Registry::default();
    registry.register("s", &primitive("int")).unwrap();
    let path = "/schemas/ids/1/schema?subject=t";
    assert_eq!(registry.get(path), Ok(json!("int")));
    let request = Request::parse(&http(&format!("GET {path}"), "")).unwrap();
    assert!(request.respond_immediately(&registry.state).is_none(), "the state may lack the next registration");
    registry.register(":.c:t", &primitive("string")).unwrap();
    assert_eq!(registry.get(path), Ok(json!("string")));
}

#[test]
fn contexts_have_their_own_ids() {
    let mut registry = Registry::default();
    assert_eq!(registry.register("s", &primitive("int")), Ok(1));
    assert_eq!(registry.register(":.c:s", &primitive("string")), Ok(1));
    assert_eq!(registry.post("/contexts/.c/subjects/t/versions", &primitive("int")).unwrap()["id"], 2);
    for (path, expected) in [
        ("/contexts", json!([".", ".c"])),
        ("/subjects", json!([":.c:s", ":.c:t", "s"])),
        ("/subjects?subjectPrefix=:.:", json!(["s"])),
        ("/schemas/ids/1/schema", json!("int")),
        ("/schemas/ids/1/schema?subject=:.c:", json!("string")),
        ("/contexts/.c/schemas/ids/1/schema", json!("string")),
        // An unqualified subject falls back to other contexts.
        ("/subjects/t/versions/1/schema", json!("int")),
        ("/schemas/ids/2/schema?subject=t", json!("int")),
    ] {
        assert_eq!(registry.get(path), Ok(expected), "{path}");
    }
    assert_eq!(registry.delete("/contexts/.c"), Err(42211));
    registry.purge("/subjects/:.c:s");
    registry.purge("/subjects/:.c:t");
    assert!(registry.send("DELETE /contexts/.c", "").status < 300);
    assert_eq!(registry.get("/contexts"), Ok(json!(["."])));
}
