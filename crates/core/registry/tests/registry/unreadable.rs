//! Records that another registry wrote and whose values cannot be decoded. The expected results are specific to Ottla.

use serde_json::json;

use crate::harness::{Registry, Tombstones, primitive, schema, with};
use crate::log::SCHEMA_KEY;

#[test]
fn id_and_version_of_an_unreadable_schema_are_not_reused() {
    let mut registry = Registry::default();
    registry.append_version("s", 3, 7, schema("XML", "<a/>"));
    let entry = registry.post("/subjects/s/versions", &primitive("int")).unwrap();
    assert_eq!((&entry["id"], &entry["version"]), (&json!(8), &json!(4)));
    registry.set_mode("/mode/s?force=true", "IMPORT").unwrap();
    assert_eq!(registry.register("s", &json!({"schema": "\"long\"", "id": 9, "version": 3})), Err(42205));
}

#[test]
fn id_of_an_unreadable_schema_is_not_reused_after_deletion_and_compaction() {
    let mut registry = Registry::default();
    registry.append_version("s", 1, 7, schema("XML", "<a/>"));
    registry.set_level("/config", "NONE");
    registry.append(SCHEMA_KEY, None);
    registry.compact(usize::MAX, Tombstones::Expire);
    assert_eq!(registry.register("s", &primitive("int")), Ok(8));
}

#[test]
fn unreadable_record_clears_the_earlier_value_with_or_without_compaction() {
    for count in [0, usize::MAX] {
        let mut registry = Registry::unchecked();
        registry.register("s", &primitive("int")).unwrap();
        registry.append_version("s", 1, 1, schema("XML", "<a/>"));
        registry.append(r#"{"keytype":"CONFIG","magic":0}"#, Some(r#"{"compatibilityLevel":"SIDEWAYS"}"#));
        registry.compact(count, Tombstones::Keep);
        assert_eq!(registry.get("/schemas/ids/1"), Err(40403));
        assert_eq!(registry.get("/config").unwrap()["compatibilityLevel"], "BACKWARD");
    }
}

#[test]
fn null_tags_do_not_make_a_schema_unreadable() {
    let mut registry = Registry::default();
    registry.append_version("s", 1, 7, with(primitive("int"), "metadata", json!({"tags": {"a": null, "b": ["t"]}})));
    assert_eq!(registry.get("/schemas/ids/7").unwrap()["metadata"], json!({"tags": {"b": ["t"]}}));
}
