//! Each query parameter and body field either has its effect or is rejected. Confluent's registry ignores those that it
//! does not know.

use serde_json::{Value, json};

use crate::harness::{Registry, primitive, record, referrer, with};

fn populated() -> Registry {
    let mut registry = Registry::default();
    for (subject, name) in [("s", "int"), ("s", "long"), ("t", "int"), (":.c:u", "string")] {
        registry.register(subject, &primitive(name)).unwrap();
    }
    registry.delete("/subjects/s/versions/1").unwrap();
    registry
}

#[test]
fn parameter_without_an_effect_is_rejected() {
    let mut registry = populated();
    for line in [
        "DELETE /subjects/s?permanent=1",
        "DELETE /subjects/s?permanent=false&permanent=true",
        "DELETE /subjects/s?permanant=true",
        "DELETE /config?recursive=true",
        "GET /subjects?latestOnly=true",
        "GET /subjects?limit=all",
        "GET /schemas?associationType=value",
        "GET /schemas/ids/1?format=ignore_extensions",
        "GET /schemas/ids/1?referenceFormat=long",
        "GET /schemas/ids/1/schema?findTags=PII",
    ] {
        assert_eq!(registry.call(line, &Value::Null), Err(400), "{line}");
    }
    let message = registry.send("DELETE /subjects/s?hard=true", "").body;
    assert!(message.contains("'hard'") && message.contains("permanent"), "{message}");
}

#[test]
fn parameters_that_clients_send_routinely_are_accepted() {
    let mut registry = populated();
    for (path, expected) in [
        ("/subjects/s/versions?deleted=False&deleted_only=false&offset=0&limit=-1", json!([2])),
        ("/subjects/s/versions?deleted_only=true&limit=0", json!([1])),
        ("/subjects/s/versions?normalize=true&verbose=true&future=false&other=", json!([2])),
        ("/schemas/ids/1/schema?deleted=true&format=&subject=", json!("int")),
        ("/schemas/ids/1/schema?format=serialized", json!("int")),
        ("/associations/resources/-/t?resourceType=topic&associationType=value&offset=0&limit=-1", json!([])),
    ] {
        assert_eq!(registry.get(path), Ok(expected), "{path}");
    }
}

#[test]
fn field_without_an_effect_is_rejected() {
    let mut registry = populated();
    let reference = json!([{"name": "a", "subject": "t", "version": 1, "context": ".c"}]);
    for (line, body) in [
        ("POST /subjects/t/versions", with(primitive("int"), "compatibility", json!("NONE"))),
        ("POST /subjects/t/versions", with(primitive("int"), "metadata", json!({"owner": "sales"}))),
        ("POST /subjects/t/versions", with(primitive("int"), "references", reference)),
        ("POST /subjects/t/versions/1/tags", json!({"schema": "\"long\""})),
        ("PUT /config", json!({"validateRules": true})),
        ("PUT /config/t", json!({"aliasForDeks": "s"})),
        ("PUT /mode", json!({"node": "READONLY"})),
    ] {
        assert_eq!(registry.call(line, &body), Err(422), "{line} {body}");
    }
}

#[test]
fn response_can_be_submitted_as_it_is() {
    let mut registry = populated();
    let entry = registry.get("/subjects/t/versions/1?findTags=*").unwrap();
    assert_eq!(registry.post("/subjects/t", &entry).unwrap()["id"], 1);
    assert_eq!(registry.register("t", &entry), Ok(1));
    let config = registry.get("/config").unwrap();
    assert_eq!(registry.put("/config/t", &config), Ok(json!({"compatibility": "BACKWARD"})));
}

#[test]
fn listings_are_filtered() {
    let mut registry = populated();
    for (path, expected) in [
        ("/subjects?subjectPrefix=", json!(["s", "t"])),
        ("/contexts?contextPrefix=.c", json!([".c"])),
        ("/contexts?contextPrefix=.&offset=1", json!([".c"])),
        ("/subjects/s/versions?deletedAsNegative=true", json!([-1, 2])),
    ] {
        assert_eq!(registry.get(path), Ok(expected), "{path}");
    }
    let rules = json!({"encodingRules": [{"name": "r", "type": "ENCRYPT_PAYLOAD"}]});
    registry.register("v", &with(primitive("int"), "ruleSet", rules)).unwrap();
    for (query, expected) in [
        ("", &["s", "t", "v"][..]),
        ("subjectPrefix=:*:", &["s", "t", "v", ":.c:u"]),
        ("ruleType=ENCRYPT_PAYLOAD&limit=1", &["v"]),
        ("ruleType=CEL", &[]),
    ] {
        let entries = registry.get(&format!("/schemas?{query}")).unwrap();
        let subjects: Vec<_> = entries.as_array().unwrap().iter().map(|entry| &entry["subject"]).collect();
        assert_eq!(subjects, expected, "{query}");
    }
}

#[test]
fn references_are_qualified_on_request() {
    let mut registry = Registry::default();
    registry.register(":.c:A", &record("A", "")).unwrap();
    registry.register(":.c:B", &referrer("B", "A", 1)).unwrap();
    for path in ["/subjects/:.c:B/versions/1?", "/schemas/ids/2?subject=:.c:&"] {
        let plain = registry.get(path).unwrap();
        let qualified = registry.get(&format!("{path}referenceFormat=qualified")).unwrap();
        assert_eq!([&plain, &qualified].map(|entry| &entry["references"][0]["subject"]), ["A", ":.c:A"]);
        assert_eq!(plain["guid"], qualified["guid"]);
    }
}
