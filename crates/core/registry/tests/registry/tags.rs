//! The tags in a schema's text, and the versions that build on a stored schema.

use serde_json::{Value, json};

use crate::harness::{Registry, primitive, record, referrer, schema, with};

const CARD: &str = r#"{"name":"card","type":"string"}"#;

/// Returns a list of one entity with its tags. A path that ends in `!` names a record.
fn tagged(path: &str, tags: &[&str]) -> Value {
    let (path, kind) = path.strip_suffix('!').map_or((path, "sr_field"), |path| (path, "sr_record"));
    json!([{"schemaEntity": {"entityPath": path, "entityType": kind}, "tags": tags}])
}

fn latest_tags(registry: &mut Registry) -> Value {
    registry.get("/subjects/s/versions/latest?findTags=*").unwrap()["schemaTags"].take()
}

#[test]
fn tags_are_added_listed_and_removed_in_each_format() {
    let inner = format!(r#"{{"type":"record","name":"Payment","fields":[{CARD}]}}"#);
    let avro = record("shop.Order", &format!(r#"{{"name":"f","type":["null",{{"type":"array","items":{inner}}}]}}"#));
    let protobuf = schema(
        "PROTOBUF",
        "syntax = 'proto3'; package shop; message Order { message Payment { oneof by { string card = 1; } } }",
    );
    let payment = json!({"type": "object", "properties": {"card": {"type": "string"}}});
    let json = json!({
        "type": "object",
        "properties": {
            "a": {"oneOf": [payment, {"type": "string"}, {"type": "null"}]},
            "b": {"type": ["null", "array"], "items": payment},
            "c": payment,
        },
        "definitions": {"Payment": payment},
    });
    let json = schema("JSON", &json.to_string());
    for (plain, path, listed) in [
        (&avro, "shop.Order!", None),
        (&avro, "shop.Payment.card", None),
        (&avro, "Payment.card", Some("shop.Payment.card")),
        (&protobuf, "Order.Payment!", None),
        (&protobuf, ".Order.Payment.card", Some("Order.Payment.card")),
        (&protobuf, "Order.Payment.by.card", Some("Order.Payment.card")),
        (&json, "object!", None),
        (&json, "object.a.oneof.1.object.card", None),
        (&json, "object.b.anyof.0.array.object.card", None),
        (&json, "object.c.object!", Some("object.c")),
        (&json, "object.definitions.Payment.object.card", None),
    ] {
        let mut registry = Registry::default();
        let listed = listed.unwrap_or(path);
        let first = registry.post("/subjects/s/versions", plain).unwrap();
        let adding = with(plain.clone(), "schemaTagsToAdd", tagged(path, &["PII", "é\"", "PII"]));
        assert_eq!([(); 2].map(|()| registry.register("s", &adding)), [Ok(2), Ok(2)], "{path}");
        assert_eq!(latest_tags(&mut registry), tagged(listed, &["PII", "é\""]));
        let mut remove =
            |tag| registry.post("/subjects/s/versions/latest/tags", &json!({"tagsToRemove": tagged(path, &[tag])}));
        assert_eq!(remove("é\"").unwrap()["metadata"]["properties"]["confluent:version"], "3");
        assert_eq!(remove("PII").unwrap()["schema"], first["schema"]);
        assert_eq!(
            registry.get("/schemas/ids/3?findTags=X&findTags=PII").unwrap()["schemaTags"],
            tagged(listed, &["PII"])
        );
        assert_eq!(registry.get("/schemas/ids/3?findTags=X").unwrap()["schemaTags"], json!([]));
        assert_eq!(registry.register("s", &with(plain.clone(), "schemaTagsToAdd", tagged("x.y", &["A"]))), Err(42201));
    }
}

#[test]
fn tags_are_written_where_serializers_read_them() {
    let protobuf = |options: &str| format!("message M {{\n  optional string card = 1 [{options}];\n}}\n");
    let meta = "(confluent.field_meta) = {\n    doc: \"d\",\n    tags: [\n      \"A\",\n      \"B\"\n    ]\n  }";
    for (plain, path, expected) in [
        (record("R", CARD), "R.card", record("R", r#"{"name":"card","type":"string","confluent:tags":["B"]}"#)),
        (
            schema("JSON", r#"{"properties":{"card":{"confluent:tags":["A"],"type":"string"}}}"#),
            "object.card",
            schema("JSON", r#"{"properties":{"card":{"confluent:tags":["A","B"],"type":"string"}}}"#),
        ),
        (
            schema("PROTOBUF", &protobuf("(confluent.field_meta).tags = 'A', (confluent.field_meta).doc = 'd'")),
            "M.card",
            schema("PROTOBUF", &protobuf(meta)),
        ),
    ] {
        let body = with(plain, "schemaTagsToAdd", tagged(path, &["B"]));
        assert_eq!(Registry::default().post("/subjects/s/versions", &body).unwrap()["schema"], expected["schema"]);
    }
}

#[test]
fn simple_name_does_not_shadow_a_full_name() {
    let inner = r#"{"name":"f","type":{"type":"record","name":"R","namespace":"","fields":[]}}"#;
    let mut registry = Registry::default();
    registry.register("s", &with(record("p.R", inner), "schemaTagsToAdd", tagged("R!", &["A"]))).unwrap();
    assert_eq!(latest_tags(&mut registry), tagged("R!", &["A"]));
}

#[test]
fn propagation_keeps_every_tag_or_fails() {
    let propagating = |body| with(body, "propagateSchemaTags", json!(true));
    let mut registry = Registry::unchecked();
    registry.register("s", &with(record("R", CARD), "schemaTagsToAdd", tagged("R.card", &["PII"]))).unwrap();
    assert_eq!(registry.register("s", &propagating(record("R", ""))), Err(42201));
    let wider = propagating(record("R", &format!(r#"{CARD},{{"name":"n","type":"int"}}"#)));
    assert_eq!(registry.register("s", &wider), Ok(2));
    assert_eq!(latest_tags(&mut registry), tagged("R.card", &["PII"]));

    registry.register("A", &with(record("A", CARD), "schemaTagsToAdd", tagged("A.card", &["PII"]))).unwrap();
    registry.register("s", &referrer("B", "A", 1)).unwrap();
    registry.register("s", &propagating(referrer("C", "A", 1))).unwrap();
    assert_eq!(latest_tags(&mut registry), tagged("A.card", &["PII"]));
}

#[test]
fn paths_that_are_quadratic_in_size_are_rejected() {
    let properties: serde_json::Map<_, _> = (0..2_000).map(|n| (n.to_string(), json!({}))).collect();
    let text = json!({"properties": {"n".repeat(100_000): {"properties": properties}}}).to_string();
    let mut registry = Registry::default();
    registry.register("s", &schema("JSON", &text)).unwrap();
    assert_eq!(registry.get("/schemas/ids/1?findTags=*"), Err(42201));
}

#[test]
fn tags_endpoint_edits_the_rules_of_the_latest_version() {
    let rule = |name: &&str| json!({"name": name, "type": "CEL"});
    let rules = |names: &[&str]| json!({"domainRules": names.iter().map(rule).collect::<Vec<_>>()});
    let mut registry = Registry::default();
    let path = "/subjects/s/versions/1/tags";
    assert_eq!(registry.post(path, &json!({})), Err(40401));
    registry.register("s", &primitive("int")).unwrap();
    for (body, expected) in [
        (json!({"ruleSet": rules(&["a", "b"]), "newVersion": 2}), Ok(rules(&["a", "b"]))),
        (json!({"rulesToMerge": rules(&["c"]), "rulesToRemove": ["a"]}), Ok(rules(&["b", "c"]))),
        (json!({"metadata": {"properties": {"owner": "sales"}}}), Ok(rules(&["b", "c"]))),
        (json!({"rulesToRemove": ["b", "c"]}), Ok(Value::Null)),
        (json!({"ruleSet": rules(&["a"]), "rulesToRemove": ["a"]}), Err(42210)),
        (json!({"newVersion": 2}), Err(42201)),
    ] {
        assert_eq!(registry.post(path, &body).map(|mut entry| entry["ruleSet"].take()), expected, "{body}");
    }
    assert_eq!(registry.get("/subjects/s/metadata?key=owner&value=sales").unwrap()["version"], 4);
}

#[test]
fn request_without_a_schema_builds_on_the_latest_version() {
    let mut registry = Registry::default();
    let body = json!({"metadata": {"properties": {"owner": "sales"}}});
    assert_eq!(registry.register("s", &body), Err(42201));
    registry.register("s", &schema("JSON", "{}")).unwrap();
    let entry = registry.post("/subjects/s/versions", &body).unwrap();
    assert_eq!([&entry["id"], &entry["schemaType"], &entry["schema"]], [&json!(2), &json!("JSON"), &json!("{}")]);
    assert_eq!(entry["metadata"], body["metadata"]);
    for body in [json!({}), schema("JSON", " "), with(body, "schemaType", json!("PROTOBUF"))] {
        assert_eq!(registry.register("s", &body), Err(42201), "{body}");
    }
}
