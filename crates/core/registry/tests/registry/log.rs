//! The bytes of the records in `_schemas`, which Confluent's registry must be able to take over.

use crate::harness::{Registry, primitive};

pub(crate) const SCHEMA_KEY: &str = r#"{"keytype":"SCHEMA","subject":"s","version":1,"magic":1}"#;

#[track_caller]
fn assert_written(registry: &Registry, key: &str, value: Option<&str>) {
    let latest = registry.log.iter().rfind(|record| record.0 == key);
    assert_eq!(latest.map(|record| record.1.as_deref()), Some(value), "{:#?}", registry.log);
}

#[test]
fn schema_records_have_confluents_bytes() {
    let mut registry = Registry::default();
    let value = |deleted: bool| {
        format!(r#"{{"subject":"s","version":1,"id":1,"schemaType":"AVRO","schema":"\"int\"","deleted":{deleted}}}"#)
    };
    registry.register("s", &primitive("int")).unwrap();
    assert_written(&registry, SCHEMA_KEY, Some(&value(false)));
    registry.delete("/subjects/s/versions/1").unwrap();
    assert_written(&registry, SCHEMA_KEY, Some(&value(true)));
    registry.delete("/subjects/s/versions/1?permanent=true").unwrap();
    assert_written(&registry, SCHEMA_KEY, None);
}

#[test]
fn other_records_have_confluents_bytes() {
    let mut registry = Registry::default();
    registry.register(":.c:s", &primitive("int")).unwrap();
    registry.set_level("/config", "FULL");
    registry.set_level("/config/s", "NONE");
    registry.set_mode("/mode/t", "READONLY").unwrap();
    registry.set_mode("/mode", "READONLY").unwrap();
    for (key, value) in [
        (r#"{"keytype":"CONFIG","magic":0}"#, r#"{"compatibilityLevel":"FULL"}"#),
        (r#"{"keytype":"CONFIG","subject":"s","magic":0}"#, r#"{"subject":"s","compatibilityLevel":"NONE"}"#),
        (r#"{"keytype":"MODE","magic":0}"#, r#"{"mode":"READONLY"}"#),
        (r#"{"keytype":"MODE","subject":"t","magic":0}"#, r#"{"subject":"t","mode":"READONLY"}"#),
        (
            r#"{"keytype":"CONTEXT","tenant":"default","context":".c","magic":0}"#,
            r#"{"tenant":"default","context":".c"}"#,
        ),
    ] {
        assert_written(&registry, key, Some(value));
    }
}

#[test]
fn subject_records_of_another_registry_are_applied() {
    let mut registry = Registry::default();
    registry.register("s", &primitive("int")).unwrap();
    registry.register("s", &primitive("long")).unwrap();
    registry.append(r#"{"keytype":"DELETE_SUBJECT","subject":"s","magic":0}"#, Some(r#"{"subject":"s","version":1}"#));
    assert_eq!(registry.send("GET /subjects/s/versions", "").body, "[2]");
    registry.append(r#"{"keytype":"CLEAR_SUBJECT","subject":"s","magic":0}"#, Some(r#"{"subject":"s"}"#));
    assert_eq!(registry.send("GET /subjects/s/versions?deleted=true", "").body, "[2]");
}

#[test]
fn replay_accepts_older_forms_and_skips_unknown_records() {
    let mut registry = Registry::default();
    registry.append(r#"{"keytype":"NOOP","magic":0}"#, None);
    registry.append(r#"{"keytype":"FUTURE","magic":9}"#, Some("{}"));
    registry.append(r#"{"subject":null,"magic":0,"keytype":"CONFIG"}"#, Some(r#"{"compatibilityLevel":"FULL"}"#));
    registry.append(
        r#"{"subject":"s","version":1,"magic":0,"keytype":"SCHEMA"}"#,
        Some(r#"{"schema":"not a schema","id":7,"version":1,"subject":"s"}"#),
    );
    assert_eq!(registry.get("/config").unwrap()["compatibilityLevel"], "FULL");
    assert_eq!(registry.get("/schemas/ids/7").unwrap()["schema"], "not a schema");
    assert_eq!(registry.register("t", &primitive("int")), Ok(8));
}
