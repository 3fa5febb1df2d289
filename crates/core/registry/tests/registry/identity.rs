//! What makes two schemas the same: canonical text, references and metadata.

use serde_json::json;

use crate::harness::{Registry, avro, primitive, record, referrer, schema, with};

#[test]
fn identical_schema_keeps_its_id_and_version_without_a_write() {
    let mut registry = Registry::default();
    assert_eq!(registry.register("s", &primitive("int")), Ok(1));
    assert_eq!(registry.register("s", &primitive("long")), Ok(2));
    let records = registry.log.len();
    assert_eq!(registry.register("s", &avro(r#" { "type": "int" } "#)), Ok(1), "compatibility is not checked");
    assert_eq!(registry.log.len(), records);
    assert_eq!(registry.register("t", &primitive("long")), Ok(2));
}

#[test]
fn stored_text_is_canonical() {
    for (format, text, canonical) in [
        (
            "AVRO",
            r#"{"fields": [{"doc": "e", "type": "int", "name": "f"}], "doc": "d", "name": "p.R", "type": "record"}"#,
            r#"{"type":"record","name":"R","namespace":"p","doc":"d","fields":[{"name":"f","type":"int","doc":"e"}]}"#,
        ),
        ("JSON", r#"{ "type": "number", "maximum": 1.50 }"#, r#"{"type":"number","maximum":1.50}"#),
        (
            "PROTOBUF",
            "syntax=\"proto3\"; /* c */ message S{int32 a=1;}",
            "syntax = \"proto3\";\n\nmessage S {\n  int32 a = 1;\n}\n",
        ),
    ] {
        let mut registry = Registry::default();
        registry.register("s", &schema(format, text)).unwrap();
        assert_eq!(registry.send("GET /schemas/ids/1/schema", "").body, canonical);
    }
}

#[test]
fn order_matters_unless_the_schema_is_normalized() {
    for (format, first, second) in [
        ("AVRO", r#"{"type":"int","a":1,"b":2}"#, r#"{"type":"int","b":2,"a":1}"#),
        ("JSON", r#"{"title":"t","type":"string"}"#, r#"{"type":"string","title":"t"}"#),
        (
            "PROTOBUF",
            "syntax = \"proto3\"; message S { int32 a = 1; int32 b = 2; }",
            "syntax = \"proto3\"; message S { int32 b = 2; int32 a = 1; }",
        ),
    ] {
        let mut registry = Registry::default();
        for (text, normalize, id) in [(first, "true", 1), (second, "true", 1), (second, "False", 2)] {
            let entry = registry.post(&format!("/subjects/s/versions?normalize={normalize}"), &schema(format, text));
            assert_eq!(entry.unwrap()["id"], id, "{text} {normalize}");
        }
    }
}

#[test]
fn metadata_is_part_of_the_identity_and_is_inherited() {
    let mut registry = Registry::default();
    let metadata = json!({"properties": {"owner": "sales"}});
    registry.register("s", &primitive("int")).unwrap();
    assert_eq!(registry.register("s", &with(primitive("int"), "metadata", metadata.clone())), Ok(2));
    assert_eq!(registry.register("s", &primitive("long")), Ok(3));
    assert_eq!(registry.get("/schemas/ids/3").unwrap()["metadata"], metadata);
    assert_eq!(registry.get("/subjects/s/metadata?key=owner&value=sales").unwrap()["version"], 3);
}

#[test]
fn explicit_version_must_be_the_next_one() {
    let mut registry = Registry::default();
    assert_eq!(registry.register("s", &with(primitive("int"), "version", json!(2))), Err(42201));
    assert_eq!(registry.register("s", &with(primitive("int"), "version", json!(1))), Ok(1));
    assert_eq!(registry.get("/schemas/ids/1").unwrap()["metadata"]["properties"]["confluent:version"], "1");
}

#[test]
fn version_property_selects_a_version_or_gets_the_next_number() {
    let version = |number: i32| with(primitive("int"), "version", json!(number));
    let property = |name: &str, value: &str| with(primitive("int"), "metadata", json!({"properties": {name: value}}));
    let numbered = |number: &str| property("confluent:version", number);
    let mut registry = Registry::default();
    for (body, expected) in [
        (primitive("int"), Ok((1, None))),
        (version(-1), Ok((1, None))),
        (version(2), Ok((2, Some("2")))),
        (version(2), Err(42201)),
        (version(-1), Ok((2, Some("2")))),
        (primitive("int"), Ok((1, None))),
        (numbered("1"), Ok((1, None))),
        (numbered("2"), Ok((2, Some("2")))),
        (numbered("-1"), Ok((3, Some("3")))),
        (numbered("9"), Ok((4, Some("4")))),
        (property("owner", "sales"), Ok((5, None))),
        (version(-1), Ok((6, Some("6")))),
        (property("owner", "sales"), Ok((5, None))),
    ] {
        let entry = registry.post("/subjects/s/versions", &body);
        let found = entry.as_ref().map_err(|code| *code).map(|entry| {
            (entry["version"].as_i64().unwrap(), entry["metadata"]["properties"]["confluent:version"].as_str())
        });
        assert_eq!(found, expected, "{body}");
    }
}

/// Rules must be either stored or rejected, because a rule can require encryption. Confluent's community edition drops
/// them.
#[test]
fn rules_are_never_dropped_silently() {
    let mut registry = Registry::default();
    let rules = json!({"domainRules": [{"name": "r", "kind": "TRANSFORM", "mode": "WRITEREAD", "type": "ENCRYPT"}]});
    match registry.register("s", &with(primitive("int"), "ruleSet", rules.clone())) {
        Ok(_) => assert_eq!(registry.get("/schemas/ids/1").unwrap()["ruleSet"], rules),
        Err(code) => assert_eq!(code, 42210),
    }
}

#[test]
fn default_values_in_rules_are_not_part_of_the_identity() {
    let mut registry = Registry::default();
    for (rule, id) in [
        (json!({"name": "r", "type": "CEL", "doc": null, "disabled": false}), 1),
        (json!({"name": "r", "type": "CEL"}), 1),
        (json!({"name": "r", "type": "CEL", "disabled": true}), 2),
    ] {
        let body = with(primitive("int"), "ruleSet", json!({"domainRules": [rule], "migrationRules": null}));
        assert_eq!(registry.register("s", &body), Ok(id), "{body}");
    }
}

#[test]
fn invalid_rules_are_rejected() {
    let mut registry = Registry::default();
    let rule = json!({"name": "r", "type": "CEL"});
    let changed = [("name", json!("")), ("type", json!(null)), ("kind", json!("CHECK")), ("mode", json!("UPGRADE"))];
    let changed = changed.map(|(field, value)| json!([with(rule.clone(), field, value)]));
    for list in [json!("r"), json!([1]), json!([null]), json!([rule, rule]), rule].into_iter().chain(changed) {
        let rules = json!({"domainRules": list});
        for field in ["defaultRuleSet", "overrideRuleSet"] {
            assert_eq!(registry.put("/config", &json!({field: rules})), Err(42210), "{field} {rules}");
        }
        assert_eq!(registry.register("s", &with(primitive("int"), "ruleSet", rules)), Err(42210));
    }
}

#[test]
fn references_resolve_transitively_and_can_be_inlined() {
    let mut registry = Registry::default();
    assert_eq!(registry.register("B", &referrer("B", "A", 1)), Err(42201));
    registry.register("A", &record("A", "")).unwrap();
    assert_eq!(registry.register("B", &referrer("B", "A", -1)), Ok(2));
    assert_eq!(registry.register("C", &referrer("C", "B", 1)), Ok(3));
    let entry = registry.get("/schemas/ids/2").unwrap();
    assert_eq!(entry["references"], json!([{"name": "A", "subject": "A", "version": 1}]));
    assert_eq!(entry["schema"], referrer("B", "A", 1)["schema"]);
    assert_eq!(registry.get("/subjects/A/versions/1/referencedby"), Ok(json!([2])));

    let inlined = record("B", r#"{"name":"f","type":{"type":"record","name":"A","fields":[]}}"#);
    assert_eq!(registry.get("/schemas/ids/2?format=resolved").unwrap()["schema"], inlined["schema"]);
    assert_eq!(registry.post("/subjects/B", &inlined).unwrap()["id"], 2);
    assert_eq!(registry.register(":.c:B", &referrer("B", "A", 1)), Err(42201), "A is in another context");
}
