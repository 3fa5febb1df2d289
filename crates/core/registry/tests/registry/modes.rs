//! Modes and contexts.

use serde_json::{Value, json};

use crate::harness::{Registry, primitive, with};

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
