//! The limits on the work, the records and the response of one request. The expected results are specific to Ottla.

use std::sync::Arc;

use ottla_schema::wire::SchemaKey;
use serde_json::{Value, json};

use crate::harness::{Registry, avro, primitive, record, referrer, schema, with};

/// Pads a schema to 2 MB with spaces, which are quick to parse.
fn padded(request: &Value) -> Value {
    avro(&format!("{}{}", request["schema"].as_str().unwrap(), " ".repeat(2_000_000)))
}

/// Returns a registry in which each of the `count` small versions of `s` references one 2 MB schema.
fn with_large_reference(count: i32) -> Registry {
    let mut registry = Registry::default();
    registry.append_version("A", 1, 1, padded(&record("A", "")));
    for number in 1..=count {
        let mut version = referrer("R", "A", 1);
        version["schema"] = record("R", &format!(r#"{{"name":"f{number}","type":"A"}}"#))["schema"].take();
        registry.append_version("s", number, number + 1, version);
    }
    registry.set_level("/config", "BACKWARD_TRANSITIVE");
    registry
}

#[test]
fn lookup_fails_at_the_parse_limit_and_resumes_on_retry() {
    let mut registry = with_large_reference(70);
    assert_eq!(registry.post("/subjects/s", &primitive("int")), Err(42201));
    assert_eq!(registry.post("/subjects/s", &primitive("int")), Err(40403));
}

#[test]
fn transitive_check_parses_60_megabytes_but_not_140() {
    for (count, expected) in [(30, Ok(json!({"is_compatible": true}))), (70, Err(42201))] {
        assert_eq!(with_large_reference(count).post("/compatibility/subjects/s/versions", &record("R", "")), expected);
    }
}

#[test]
fn parse_limit_of_a_lookup_applies_across_all_contexts() {
    let mut registry = Registry::default();
    for context in 0..70 {
        registry.register(&format!(":.c{context}:s"), &primitive("int")).unwrap();
    }
    assert_eq!(registry.post("/subjects/s", &padded(&primitive("long"))), Err(42201));
}

#[test]
fn schema_referenced_under_many_names_is_expanded_once() {
    let mut registry = Registry::default();
    let with_references = |references: Vec<Value>| with(schema("JSON", "{}"), "references", references.into());
    let reference = |name: String, subject: &str| json!({"name": name, "subject": subject, "version": 1});
    registry.append_version("leaf", 1, 1, schema("JSON", "{}"));
    // `s` references `middle` under 500 names. Following the 1,000 references of `middle` once per name would exceed
    // the request's limit on parsed bytes.
    registry.append_version("middle", 1, 2, with_references(vec![reference("l".repeat(500), "leaf"); 1_000]));
    let names = (0..500).map(|number| reference(format!("m{number}"), "middle")).collect();
    assert_eq!(registry.register("s", &with_references(names)), Ok(3));
}

#[test]
fn large_list_of_schemas_needs_paging() {
    let mut registry = Registry::default();
    let value = format!(r#"{{"id":1,"schema":"{}"}}"#, "x".repeat(900_000));
    for number in 0..150 {
        registry.append(&format!(r#"{{"keytype":"SCHEMA","subject":"s{number}","version":1}}"#), Some(&value));
    }
    let response = registry.send("GET /schemas", "");
    assert_eq!(response.status, 400);
    assert!(response.body.contains("offset and limit"));
    assert_eq!(registry.get("/schemas?offset=147&limit=2").unwrap().as_array().unwrap().len(), 2);
}

#[test]
fn batch_leaves_room_for_a_header_in_each_record() {
    let write = |size_bytes: usize| {
        let mut registry = Registry::default();
        registry.put("/config", &json!({"compatibilityGroup": "g".repeat(size_bytes)}))?;
        let (key, value) = registry.log.pop().unwrap();
        Ok::<_, i64>(key.len() + value.unwrap().len())
    };
    let largest_bytes = 1_000_000 - 61 - 64 - write(0).unwrap();
    assert!(write(largest_bytes).is_ok());
    assert_eq!(write(largest_bytes + 1), Err(42209));
}

#[test]
fn only_new_names_are_limited_in_length() {
    let mut registry = Registry::default();
    let subject = |size_bytes: usize| format!(":.c:{}", "n".repeat(size_bytes - ".c".len()));
    assert_eq!(registry.register(&subject(2_000), &primitive("int")), Ok(1));
    assert_eq!(registry.register(&subject(2_001), &primitive("int")), Err(42208));
    assert_eq!(registry.put(&format!("/config/{}", subject(2_001)), &json!({"normalize": true})), Err(42208));
    assert_eq!(registry.set_mode(&format!("/mode/:.{}:", "c".repeat(2_000)), "READONLY"), Err(42208));
    registry.append_version(&subject(2_001), 1, 1, primitive("int"));
    assert_eq!(registry.register(&subject(2_001), &primitive("long")), Ok(2));
}

#[test]
fn only_the_latest_schemas_stay_parsed_for_validation() {
    let registry = with_large_reference(10);
    let parsed = |id| Arc::downgrade(&registry.state.schema(SchemaKey::Id(id)).unwrap().unwrap());
    let all: Vec<_> = (2..=11).map(parsed).collect();
    let cached: Vec<_> = all.iter().map(|schema| schema.strong_count() > 0).collect();
    assert_eq!(cached, [[false; 6].as_slice(), &[true; 4]].concat(), "four times 2 MB fit in 8 MiB");
    assert!(parsed(11).ptr_eq(&all[9]), "a cached schema is not parsed again");
    assert!(parsed(2).upgrade().is_some(), "an evicted schema is");
}
