//! The compatibility verdicts that were recorded from Confluent's registry.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use crate::harness::{Registry, parse};

const CASES: &str = include_str!("../testdata/compatibility.jsonl");

#[test]
fn verdicts_and_reasons_match_the_recording() {
    assert_eq!(CASES.lines().count(), 120);
    let mut mismatches = Vec::new();
    for case in CASES.lines().map(parse) {
        for level in ["backward", "forward"] {
            if let Err(mismatch) = check_case(&case, level) {
                mismatches.push(format!("{} {level}: {mismatch}", case["name"]));
            }
        }
    }
    assert!(mismatches.is_empty(), "{} mismatches:\n{}", mismatches.len(), mismatches.join("\n"));
}

fn check_case(case: &Value, level: &str) -> Result<(), String> {
    let registry = &mut Registry::default();
    registry.set_level("/config/s", level);
    let old = request(registry, "old", &case["format"], &case["old"], &case["old_references"])?;
    let new = request(registry, "new", &case["format"], &case["new"], &case["new_references"])?;
    post(registry, "/subjects/s/versions", &old)?;

    let verdict = post(registry, "/compatibility/subjects/s/versions/latest?explain=true", &new)?;
    if verdict["is_compatible"] != case[level] {
        return Err(format!("expected {}, got {verdict}", case[level]));
    }
    let reasons: BTreeSet<_> = strings(&case["reasons"]).collect();
    if level == "backward" && error_types(&verdict) != reasons {
        return Err(format!("expected {reasons:?}, got {}", verdict["messages"]));
    }
    if case[level] == false && !is_explained(&verdict, level) {
        return Err(format!("incomplete explanation: {verdict}"));
    }
    let registered = registry.register("s", &new);
    if registered.err() != (case[level] == false).then_some(40901) {
        return Err(format!("registration disagrees with the verdict: {registered:?}"));
    }
    Ok(())
}

/// Registers the references, deepest first, and returns the request for the schema itself.
fn request(
    registry: &mut Registry,
    prefix: &str,
    format: &Value,
    text: &Value,
    references: &Value,
) -> Result<Value, String> {
    let mut registered = Vec::new();
    for (index, reference) in references.as_array().into_iter().flatten().enumerate() {
        let subject = format!("{prefix}-{index}");
        let body = request(registry, &subject, format, &reference["schema"], &reference["references"])?;
        post(registry, &format!("/subjects/{subject}/versions"), &body)?;
        registered.push(json!({"name": reference["name"], "subject": subject, "version": 1}));
    }
    Ok(json!({"schemaType": format, "schema": text, "references": registered}))
}

fn post(registry: &mut Registry, path: &str, body: &Value) -> Result<Value, String> {
    let response = registry.send(&format!("POST {path}"), &body.to_string());
    if response.status == 200 { Ok(parse(&response.body)) } else { Err(format!("{path}: {}", response.body)) }
}

fn strings(list: &Value) -> impl Iterator<Item = &str> {
    list.as_array().into_iter().flatten().map(|item| item.as_str().unwrap())
}

fn error_types(verdict: &Value) -> BTreeSet<&str> {
    strings(&verdict["messages"]).filter_map(|it| it.strip_prefix("{errorType:")?.split(['\'', '"']).nth(1)).collect()
}

fn is_explained(verdict: &Value, level: &str) -> bool {
    let is_complete = |found: &Value| {
        let has = |field: &str| found[field].as_str().is_some_and(|text| !text.is_empty());
        ["path", "rule", "description", "fix"].into_iter().all(has)
            && found["version"] == 1
            && found["direction"] == level.to_uppercase()
    };
    verdict["incompatibilities"].as_array().is_some_and(|all| !all.is_empty() && all.iter().all(is_complete))
}
