//! Soft and permanent deletion.

use serde_json::json;

use crate::harness::{Registry, primitive, record, referrer};

fn two_versions() -> Registry {
    let mut registry = Registry::default();
    registry.register("s", &primitive("int")).unwrap();
    registry.register("s", &primitive("long")).unwrap();
    registry
}

#[test]
fn soft_deleted_version_is_hidden_but_its_id_resolves() {
    let mut registry = two_versions();
    assert_eq!(registry.delete("/subjects/s/versions/1?permanent=true"), Err(40407));
    assert_eq!(registry.delete("/subjects/s/versions/1"), Ok(json!(1)));
    assert_eq!(registry.delete("/subjects/s/versions/1"), Err(40406));
    for (query, versions) in [
        ("", json!([2])),
        ("deleted=true", json!([1, 2])),
        ("deletedOnly=true", json!([1])),
        ("deleted=true&deletedAsNegative=true", json!([-1, 2])),
    ] {
        assert_eq!(registry.get(&format!("/subjects/s/versions?{query}")), Ok(versions), "{query}");
    }
    assert_eq!(registry.get("/subjects/s/versions/1"), Err(40402));
    assert_eq!(registry.get("/subjects/s/versions/1?deleted=true").unwrap()["deleted"], true);
    assert_eq!(registry.post("/subjects/s", &primitive("int")), Err(40403));
    assert_eq!(registry.get("/schemas/ids/1/schema"), Ok(json!("int")));
    assert_eq!(registry.delete("/subjects/s/versions/1?permanent=true"), Ok(json!(1)));
    assert_eq!(registry.get("/schemas/ids/1"), Err(40403));
}

#[test]
fn registering_a_deleted_schema_again_keeps_the_id_and_replaces_the_version() {
    let mut registry = two_versions();
    assert_eq!(registry.delete("/subjects/s/versions/latest"), Ok(json!(2)));
    assert_eq!(registry.register("s", &primitive("long")), Ok(2));
    assert_eq!(registry.get("/subjects/s/versions?deleted=true"), Ok(json!([1, 3])));
}

#[test]
fn subject_keeps_its_config_until_it_is_deleted_permanently() {
    let mut registry = two_versions();
    registry.set_level("/config/s", "FULL");
    assert_eq!(registry.delete("/subjects/s?permanent=true"), Err(40405));
    assert_eq!(registry.delete("/subjects/s"), Ok(json!([1, 2])));
    assert_eq!(registry.delete("/subjects/s"), Err(40404));
    assert_eq!(registry.get("/subjects"), Ok(json!([])));
    assert_eq!(registry.get("/subjects?deleted=true"), Ok(json!(["s"])));
    assert_eq!(registry.get("/subjects/s/versions"), Err(40401));
    assert_eq!(registry.get("/config/s").unwrap()["compatibilityLevel"], "FULL");

    assert_eq!(registry.delete("/subjects/s?permanent=true"), Ok(json!([1, 2])));
    assert_eq!(registry.delete("/subjects/s"), Err(40401));
    assert_eq!(registry.get("/config/s"), Err(40408));
    assert_eq!(registry.register("s", &primitive("int")), Ok(3));
    assert_eq!(registry.get("/subjects/s/versions"), Ok(json!([1])));
}

#[test]
fn referenced_schema_cannot_be_deleted() {
    let mut registry = Registry::default();
    registry.register("A", &record("A", "")).unwrap();
    registry.register("B", &referrer("B", "A", 1)).unwrap();
    assert_eq!(registry.delete("/subjects/A"), Err(42206));
    assert_eq!(registry.delete("/subjects/A/versions/1"), Err(42206));
    registry.delete("/subjects/B").unwrap();
    registry.delete("/subjects/A").unwrap();
    assert_eq!(registry.register("C", &referrer("C", "A", 1)), Err(42201));
    assert_eq!(registry.delete("/subjects/A?permanent=true"), Err(42206));
    registry.delete("/subjects/B?permanent=true").unwrap();
    assert_eq!(registry.delete("/subjects/A?permanent=true"), Ok(json!([1])));
}
