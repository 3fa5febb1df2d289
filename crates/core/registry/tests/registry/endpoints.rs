//! Routes, media types, response shapes and error codes.

use ottla_registry::HttpRequest;
use serde_json::{Value, json};

use crate::harness::{MEDIA_TYPE, Registry, TIMESTAMP_MS, http, primitive, schema};

const INT_GUID: &str = "ef524ea1-b91e-7317-3d93-8ade36c1db32";

fn populated() -> Registry {
    let mut registry = Registry::default();
    for (subject, name) in [("s", "int"), ("s", "long"), ("a%2Fb", "int")] {
        registry.register(subject, &primitive(name)).unwrap();
    }
    registry
}

#[test]
fn each_endpoint_returns_its_part_of_an_entry() {
    let mut registry = populated();
    let entry_without = |fields: &[&str]| -> Result<Value, i64> {
        let mut entry = json!({
            "subject": "s", "version": 1, "id": 1, "guid": INT_GUID, "schemaType": "AVRO", "schema": "\"int\"",
            "ts": TIMESTAMP_MS, "deleted": false,
        });
        entry.as_object_mut().unwrap().retain(|field, _| !fields.contains(&field.as_str()));
        Ok(entry)
    };
    assert_eq!(registry.get("/subjects/s/versions/1"), entry_without(&[]));
    assert_eq!(registry.post("/subjects/s", &primitive("int")), entry_without(&["ts", "deleted"]));
    assert_eq!(registry.post("/subjects/s/versions", &primitive("int")), entry_without(&["subject", "ts", "deleted"]));
    assert_eq!(registry.get("/schemas/ids/1?subject=s"), entry_without(&["id"]));
    assert_eq!(registry.get(&format!("/schemas/guids/{INT_GUID}")), entry_without(&["subject", "version", "id"]));
}

#[test]
fn reads_return_what_was_registered() {
    let mut registry = populated();
    let guid_ids = format!("/schemas/guids/{INT_GUID}/ids");
    for (path, expected) in [
        ("/", json!({})),
        ("/subjects/", json!(["a/b", "s"])),
        ("/subjects?offset=1&limit=1", json!(["s"])),
        ("/subjects?subjectPrefix=a%2F", json!(["a/b"])),
        ("/subjects/s/versions", json!([1, 2])),
        ("/subjects/a%2Fb/versions", json!([1])),
        ("/subjects/s/versions/latest/schema", json!("long")),
        ("/subjects/s/versions/-1/schema", json!("long")),
        ("/schemas/ids/1/schema", json!("int")),
        ("/schemas/ids/2/subjects", json!(["s"])),
        ("/schemas/ids/2/versions", json!([{"subject": "s", "version": 2}])),
        ("/schemas/types", json!(["JSON", "PROTOBUF", "AVRO"])),
        (guid_ids.as_str(), json!([{"context": ".", "id": 1}])),
        ("/v1/metadata/version", json!({"version": env!("CARGO_PKG_VERSION"), "commitId": "unknown"})),
        ("/v1/metadata/deployment", json!({"attributes": []})),
        ("/associations/resources/-/orders", json!([])),
    ] {
        assert_eq!(registry.get(path), Ok(expected), "{path}");
    }
    assert_eq!(registry.get("/schemas/ids/1?fetchMaxId=True").unwrap()["maxId"], 2);
    assert_eq!(registry.get("/schemas").unwrap().as_array().unwrap().len(), 3);
    assert_eq!(registry.get("/schemas?latestOnly=true").unwrap().as_array().unwrap().len(), 2);
}

#[test]
fn errors_have_confluents_codes() {
    let mut registry = populated();
    for (line, body, code) in [
        ("GET /nowhere", Value::Null, 404),
        ("PUT /subjects", json!({}), 405),
        ("GET /subjects/x/versions", Value::Null, 40401),
        ("GET /subjects/x/versions/1", Value::Null, 40401),
        ("GET /subjects/s/versions/3", Value::Null, 40402),
        ("GET /subjects/s/versions/0", Value::Null, 42202),
        ("GET /subjects/s/versions/2147483648", Value::Null, 42202),
        ("GET /schemas/ids/3", Value::Null, 40403),
        ("GET /schemas/guids/00000000-0000-0000-0000-000000000000", Value::Null, 40403),
        ("POST /subjects/x", primitive("int"), 40401),
        ("POST /subjects/s", primitive("string"), 40403),
        ("POST /subjects/s/versions", primitive("string"), 40901),
        ("POST /subjects/s/versions", primitive("integer"), 42201),
        ("POST /subjects/x/versions", schema("XML", "<a/>"), 42201),
        ("POST /subjects/__GLOBAL/versions", primitive("int"), 42208),
        ("POST /subjects/__EMPTY/versions", primitive("int"), 42208),
    ] {
        assert_eq!(registry.call(line, &body), Err(code), "{line} {body}");
    }
    assert_eq!(registry.send("POST /subjects/s/versions", "{").status, 400);
    assert_eq!(registry.send("POST /subjects/s/versions", "").status, 422);
}

#[test]
fn media_types_are_negotiated() {
    let mut registry = Registry::default();
    let body = primitive("int").to_string();
    for (content_type, status) in [
        (None, 200),
        (Some("application/vnd.schemaregistry+json"), 200),
        (Some("application/json; charset=utf-8"), 200),
        (Some("application/octet-stream"), 200),
        (Some("text/plain"), 415),
    ] {
        let response = registry.serve(&HttpRequest { content_type, ..http("POST /subjects/s/versions", &body) });
        assert_eq!((response.status, response.content_type), (status, MEDIA_TYPE), "{content_type:?}");
    }
    let request = HttpRequest { accept: Some("application/json"), ..http("GET /subjects", "") };
    assert_eq!(registry.serve(&request).content_type, "application/json");
}

#[test]
fn alias_redirects_a_subject() {
    let mut registry = populated();
    registry.put("/config/other", &json!({"alias": "s"})).unwrap();
    assert_eq!(registry.get("/subjects/other/versions/latest").unwrap()["id"], 2);
}
