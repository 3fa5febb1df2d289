//! Aliases apply wherever a subject is named, not only in a path.

use ottla_schema::wire::SchemaKey;
use serde_json::json;

use crate::harness::{Registry, primitive};

/// Returns a registry in which the id 1 means `int` under the alias `near`, and `long` under the alias `far`.
fn aliased() -> Registry {
    let mut registry = Registry::default();
    for (alias, subject, name) in [("near", "s", "int"), ("far", ":.c:s", "long")] {
        assert_eq!(registry.register(subject, &primitive(name)), Ok(1));
        registry.put(&format!("/config/{alias}"), &json!({"alias": subject})).unwrap();
    }
    registry
}

#[test]
fn lookup_by_id_follows_an_alias() {
    let mut registry = aliased();
    registry.put("/config", &json!({"alias": ":.c:s"})).unwrap();
    for (subject, name) in [("near", "int"), ("far", "long"), ("", "int")] {
        let entry = registry.get(&format!("/schemas/ids/1?subject={subject}")).unwrap();
        assert_eq!(entry["schema"], primitive(name)["schema"], "{subject}");
    }
}

#[test]
fn validation_follows_an_alias_only_within_the_default_context() {
    let state = aliased().state;
    assert!(state.is_registered(SchemaKey::Id(1), "near"));
    assert!(!state.is_registered(SchemaKey::Id(2), "near"));
    assert!(!state.is_registered(SchemaKey::Id(1), "far"));
}

#[test]
fn listing_includes_the_targets_of_selected_aliases() {
    let mut registry = aliased();
    registry.put("/config/same", &json!({"alias": "s"})).unwrap();
    for (query, expected) in [
        ("subjectPrefix=near", json!([])),
        ("subjectPrefix=far&aliases=true", json!([[":.c:s", ["far"]]])),
        ("subjectPrefix=s&aliases=true", json!([["s", ["same"]]])),
        ("subjectPrefix=:*:&aliases=true", json!([["s", ["near", "same"]], [":.c:s", ["far"]]])),
    ] {
        let entries = registry.get(&format!("/schemas?{query}")).unwrap();
        let found: Vec<_> = entries.as_array().unwrap().iter().map(|it| [&it["subject"], &it["aliases"]]).collect();
        assert_eq!(json!(found), expected, "{query}");
    }
}
