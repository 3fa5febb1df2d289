//! Patterns, from registration to validation.

use serde_json::{Value, json};

use super::JsonSchema;
use crate::{Budget, PayloadError, SchemaError, Strictness};

const ZOD_EMAIL: &str =
    r"^(?!\.)(?!.*\.\.)([A-Za-z0-9_'+\-\.]*)[A-Za-z0-9_+-]@([A-Za-z0-9][A-Za-z0-9\-]*\.)+[A-Za-z]{2,}$";

fn parse(schema: &Value) -> Result<JsonSchema, SchemaError> {
    JsonSchema::parse(&schema.to_string(), &[], Strictness::New)
}

fn validate(schema: &Value, value: &Value) -> Result<(), PayloadError> {
    let payload = value.to_string();
    parse(schema).unwrap().validate(payload.as_bytes(), &mut Budget::for_payloads(payload.len()))
}

#[test]
fn patterns_of_both_dialects_are_validated() {
    let letters = "é".repeat(255);
    let line = "a".repeat(1_000);
    for (pattern, valid, invalid) in [
        (ZOD_EMAIL, "a.b@example.com", "a..b@example.com"),
        (r"^(?!^[-+.]*$)[+-]?0*\d*\.?\d*$", "-1.50", "-."),
        (r"(?<!a)b", "cb", "ab"),
        (r"^(\w)\1$", "aa", "ab"),
        (r"^\p{Alpha}[\p{Digit}-]\P{Upper}$", "a-b", "é-b"),
        (r"^\Qa.(\E+$", "a.((", "ab("),
        (r"^\d++x$", "12x", "x"),
        (r"^\_\-\@\<$", "_-@<", "_-@"),
        (r"^[\w-.]+$", "a-b.c", "a,b"),
        (r"^{a{2}}$", "{aa}", "{a}"),
        (r"^[\p{L} ]{1,255}$", letters.as_str(), "1"),
        (r"^.{0,1000}$", line.as_str(), "\n"),
    ] {
        let schema = json!({ "pattern": pattern });
        assert_eq!(validate(&schema, &json!(valid)), Ok(()), "{pattern}");
        let error = validate(&schema, &json!(invalid)).unwrap_err();
        assert!(error.reason.contains("does not match"), "{pattern}: {error}");
    }
}

#[test]
fn unsupported_pattern_is_an_error_only_when_a_payload_is_checked_against_it() {
    for pattern in [r"\p{javaLowerCase}", r"[a-z&&[^b]]", r"[\P{Alpha}]", r"a\h", r"(a)\1\g<1>"] {
        let schema = json!({ "pattern": pattern });
        assert_eq!(validate(&schema, &json!(1)), Ok(()), "{pattern}");
        assert!(validate(&schema, &json!("a")).unwrap_err().reason.contains("cannot be checked"), "{pattern}");
    }
    let error = validate(&json!({ "patternProperties": { "^(?!x)": false } }), &json!({ "a": 1 })).unwrap_err();
    assert!(error.reason.contains("`patternProperties`"), "{error}");
}

#[test]
fn malformed_and_huge_patterns_are_rejected() {
    for pattern in ["(a", "a)", "(?=a))(", "[a", "a\\", "*", "((((?=){999}){999}){999}){0,1}"] {
        assert!(parse(&json!({ "pattern": pattern })).is_err(), "{pattern}");
    }
}

#[test]
fn backtracking_is_bounded_and_never_counts_as_a_mismatch() {
    let schema = json!({ "not": { "pattern": r"^(a|a)*\1b" } });
    for (length, expected) in [(30, "backtracks too often"), (100_000, "too complex")] {
        let error = validate(&schema, &json!("a".repeat(length))).unwrap_err();
        assert!(error.reason.contains(expected), "{error}");
    }
}

#[test]
fn linear_patterns_stay_linear_beside_backtracking_ones() {
    let schema =
        json!({ "properties": { "a": { "pattern": ZOD_EMAIL }, "b": { "not": { "pattern": r"(a|a)*\bc" } } } });
    assert_eq!(validate(&schema, &json!({ "a": "a@example.com", "b": "a".repeat(10_000) })), Ok(()));
}

#[test]
fn patterns_with_the_same_translation_both_apply() {
    let schema = json!({ "patternProperties": { "a{": { "minimum": 1 }, r"a\{": { "maximum": 1 } } });
    assert_eq!([0, 1, 2].map(|number| validate(&schema, &json!({ "a{": number })).is_ok()), [false, true, false]);
}
