//! Schemas and payloads are written with `'` in place of `"`.

use super::JsonSchema;
use crate::{Budget, Comparison, Direction, Incompatibility, PayloadError, Policy, Reference, SchemaError, Strictness};

const DRAFT_4: &str = "'$schema':'http://json-schema.org/draft-04/schema#'";
const DRAFT_2020: &str = "'$schema':'https://json-schema.org/draft/2020-12/schema'";

fn parse(text: &str) -> Result<JsonSchema, SchemaError> {
    JsonSchema::parse(&text.replace('\'', "\""), &[], Strictness::New)
}

fn validate(schema: &JsonSchema, payload: &str) -> Result<(), PayloadError> {
    schema.validate(payload.replace('\'', "\"").as_bytes(), &mut Budget::for_payloads(payload.len()))
}

fn compare(old: &str, new: &str, direction: Direction, policy: Policy) -> Vec<Incompatibility> {
    let old = parse(old).unwrap();
    let new = parse(new).unwrap();
    new.compare(&old, Comparison { direction, policy }, &mut Budget::for_comparisons()).unwrap()
}

/// Returns a schema of `length` definitions, in each of which `NEXT` refers to the following one.
fn chain(length: usize, link: &str) -> String {
    let next = |index: usize| format!("{{'$ref':'#/$defs/d{}'}}", index + 1);
    let links: Vec<_> = (0..length).map(|index| format!("'d{index}':{}", link.replace("NEXT", &next(index)))).collect();
    format!("{{'$ref':'#/$defs/d0','$defs':{{{},'d{length}':{{'type':'string'}}}}}}", links.join(","))
}

#[test]
fn printing_keeps_order_and_numbers_and_normalizing_sorts_keys() {
    let schema = parse("{ 'title': 'T', 'minimum': 1.50, 'enum': [2, 1] }").unwrap();
    assert_eq!(schema.canonical(), r#"{"title":"T","minimum":1.50,"enum":[2,1]}"#);
    assert_eq!(schema.normalized(), r#"{"enum":[2,1],"minimum":1.50,"title":"T"}"#);
    assert_eq!(schema.record_name().as_deref(), Some("T"));
}

#[test]
fn invalid_schemas_are_rejected() {
    for (text, expected) in [
        ("{", "invalid JSON"),
        ("1", "an object or a boolean"),
        ("{'type':'text'}", "`type`"),
        ("{'required':true}", "`required`"),
        ("{'minLength':-1}", "`minLength`"),
        ("{'multipleOf':0}", "`multipleOf`"),
        ("{'anyOf':[]}", "`anyOf`"),
        ("{'properties':{'a':1}}", "`properties`"),
        ("{'pattern':'('}", "regular expression"),
        ("{'pattern':'((a{1,999}b){1,999}c){1,999}'}", "regular expression"),
        ("{'$ref':'file:///schema.json'}", "never retrieved"),
        ("{'$ref':'#/nothing'}", "no target"),
        ("{'$ref':'#nothing'}", "no such anchor"),
        ("{'$ref':'#'}", "cycle"),
    ] {
        let error = parse(text).unwrap_err().to_string();
        assert!(error.contains(expected), "{text}: {error}");
    }
}

#[test]
fn references_resolve_by_name_and_relative_to_the_base() {
    let references = [Reference { name: "b.json", text: r#"{"definitions":{"n":{"type":"null"}}}"# }];
    for target in ["b.json", "./b.json", "../x/b.json", "http://example.com/x/b.json"] {
        let text = format!(r##"{{"$id":"http://example.com/x/a.json","$ref":"{target}#/definitions/n"}}"##);
        let schema = JsonSchema::parse(&text, &references, Strictness::New).unwrap();
        assert!(validate(&schema, "null").is_ok() && validate(&schema, "1").is_err(), "{target}");
    }
}

#[test]
fn payloads_are_validated_by_the_rules_of_their_draft() {
    let exclusive = format!("{{{DRAFT_4},'maximum':5,'exclusiveMaximum':true}}");
    let unevaluated = format!("{{{DRAFT_2020},'anyOf':[{{'properties':{{'a':{{}}}}}}],'unevaluatedProperties':false}}");
    for (text, valid, invalid, path) in [
        ("{'properties':{'a':{'items':{'type':'null'}}}}", "{'a':[null]}", "{'a':[null,1]}", "a[1]"),
        ("{'properties':{'0':{'required':['b']}}}", "{'0':{'b':1}}", "{'0':{}}", "0.b"),
        ("{'items':[{'const':1.0}],'additionalItems':{'type':'null'}}", "[1]", "[1,2]", "[1]"),
        ("{'type':'string','format':'email','pattern':'^a+$'}", "'aa'", "'b'", ""),
        ("{'oneOf':[{'type':'integer'},{'minimum':2}]}", "1", "2", ""),
        ("{'$ref':'#/x/a~1b%20c','type':'string','x':{'a/b c':{'type':'null'}}}", "null", "'a'", ""),
        ("{'$ref':'#n','definitions':{'a':{'$id':'#n','type':'null'}}}", "null", "1", ""),
        ("{'properties':{'a':{'pattern':'^(?!x)'}}}", "{'a':'y'}", "{'a':'x'}", "a"),
        (exclusive.as_str(), "4", "5", ""),
        (unevaluated.as_str(), "{'a':1}", "{'b':1}", ""),
    ] {
        let schema = parse(text).unwrap();
        assert_eq!(validate(&schema, valid), Ok(()), "{text}");
        assert_eq!(validate(&schema, invalid).unwrap_err().path, path, "{text}");
    }
}

#[test]
fn encoding_validates_and_compacts_without_echoing_values() {
    let schema = parse("{'type':'array'}").unwrap();
    let budget = &mut Budget::for_payloads(0);
    assert_eq!(schema.decode(&schema.encode("[ 1.50,\n2 ]", budget).unwrap(), budget).unwrap(), "[1.50,2]");
    assert!(!schema.encode("\"secret\"", budget).unwrap_err().reason.contains("secret"));
}

/// A writer, a reader, and the rules that the reader violates. Swapping the two makes each pair compatible.
const NARROWINGS: &[(&str, &str, &str)] = &[
    ("{'type':'number'}", "{'type':'integer'}", "TYPE_NARROWED"),
    ("{}", "{'type':'null'}", "TYPE_CHANGED"),
    ("{'type':'null'}", "false", "TYPE_CHANGED"),
    ("{'exclusiveMaximum':2}", "{'exclusiveMaximum':1}", "EXCLUSIVE_MAXIMUM_DECREASED"),
    ("{'minLength':1}", "{'minLength':2}", "MIN_LENGTH_INCREASED"),
    ("{'multipleOf':0.1}", "{'multipleOf':0.3}", "MULTIPLE_OF_EXPANDED"),
    ("{'type':'string'}", "{'type':'string','pattern':'a'}", "PATTERN_ADDED"),
    ("{'enum':[1,2]}", "{'enum':[1.0]}", "ENUM_ARRAY_NARROWED"),
    ("{'type':'object'}", "{'properties':{'a':{'type':'null'}}}", "OPTIONAL_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL"),
    ("{'properties':{'a':{}}}", "{'properties':{'a':{}},'required':['a']}", "REQUIRED_ATTRIBUTE_ADDED"),
    ("{'type':'object'}", "{'additionalProperties':false}", "ADDITIONAL_PROPERTIES_REMOVED"),
    ("{'type':'object'}", "{'additionalProperties':{'type':'null'}}", "ADDITIONAL_PROPERTIES_NARROWED"),
    (
        "{'properties':{'a':{}},'additionalProperties':false}",
        "{'additionalProperties':false}",
        "PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL",
    ),
    (
        "{'patternProperties':{'^a':{'type':'number'}}}",
        "{'patternProperties':{'^a':{'type':'number'}},'properties':{'ab':{'type':'integer'}}}",
        "TYPE_NARROWED PROPERTY_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL",
    ),
    ("{'dependencies':{'a':['b']}}", "{'dependencies':{'a':['b','c']}}", "DEPENDENCY_ARRAY_EXTENDED"),
    ("{'type':'array'}", "{'items':{'type':'null'}}", "SCHEMA_ADDED"),
    ("{'type':'array'}", "{'uniqueItems':true}", "UNIQUE_ITEMS_ADDED"),
    ("{'items':[{}]}", "{'items':[{},{'type':'null'}]}", "ITEM_ADDED_TO_OPEN_CONTENT_MODEL"),
    ("{'items':[{}]}", "{'items':[{}],'additionalItems':false}", "ADDITIONAL_ITEMS_REMOVED"),
    ("{'type':['null','string','array']}", "{'type':['string','null']}", "SUM_TYPE_NARROWED"),
    ("{'type':['null','string']}", "{'oneOf':[{'type':'null'},{'type':'string'}]}", "COMBINED_TYPE_CHANGED"),
    ("{'allOf':[{'minimum':1}]}", "{'allOf':[{'minimum':1},{'maximum':2}]}", "PRODUCT_TYPE_EXTENDED"),
    // With reader and writer swapped, greedy matching of the branches fails: the first branch must be reassigned.
    (
        "{'anyOf':[{'minimum':0},{'minimum':5}]}",
        "{'anyOf':[{'minimum':6},{'minimum':1}]}",
        "COMBINED_TYPE_SUBSCHEMAS_CHANGED",
    ),
    ("{'not':{'type':'integer'}}", "{'not':{'type':'number'}}", "NOT_TYPE_NARROWED"),
    ("{'items':{'$ref':'#'}}", "{'items':{'$ref':'#'},'maxItems':1}", "MAX_ITEMS_ADDED"),
];

#[test]
fn each_rule_applies_in_one_direction() {
    for &(wide, narrow, expected) in NARROWINGS {
        let rules = |old: &str, new: &str, direction| {
            compare(old, new, direction, Policy::Strict).iter().map(|it| it.rule).collect::<Vec<_>>().join(" ")
        };
        assert_eq!(rules(wide, narrow, Direction::Backward), expected, "{narrow}");
        assert_eq!(rules(narrow, wide, Direction::Forward), expected, "{narrow}");
        assert_eq!(rules(narrow, wide, Direction::Backward), "", "{narrow}");
    }
}

#[test]
fn lenient_policy_assumes_only_declared_properties() {
    let open = "{'properties':{'a':{'type':'null'}}}";
    let closed = "{'additionalProperties':false}";
    for (old, new, is_compatible) in [
        ("{'type':'object'}", open, true),
        (open, closed, true),
        ("{'type':'object'}", "{'properties':{'a':{'type':'null'}},'required':['a']}", false),
    ] {
        assert_eq!(compare(old, new, Direction::Backward, Policy::Lenient).is_empty(), is_compatible, "{new}");
    }
}

#[test]
fn incompatibility_names_the_field_and_a_fix_for_the_new_schema() {
    let schema = |kind: &str| format!("{{'title':'T','properties':{{'a':{{'items':{{'type':'{kind}'}}}}}}}}");
    let found = compare(&schema("integer"), &schema("number"), Direction::Forward, Policy::Strict);
    assert_eq!((found[0].path.as_str(), found[0].fix.as_str()), ("T.a[]", "Keep the type `integer`"));
    assert_eq!(found[0].old.as_deref(), Some(r#"{"type":"integer"}"#));
}

#[test]
fn hostile_schemas_and_payloads_reach_a_limit() {
    assert_eq!(validate(&parse(&chain(10_000, "NEXT")).unwrap(), "'a'"), Ok(()));
    let nested = |depth: usize| format!("{}{}", "[".repeat(depth), "]".repeat(depth));
    let recursive = parse("{'anyOf':[{'type':'null'},{'items':{'$ref':'#'}}]}").unwrap();
    assert_eq!(validate(&recursive, &nested(100)), Ok(()));

    let deep = chain(10_000, "{'items':NEXT}");
    let diamonds = chain(30, "{'allOf':[NEXT,NEXT]}");
    for (text, expected) in [
        (deep.as_str(), "more than 5000"),
        (diamonds.as_str(), "too many"),
        ("{'allOf':[{'$ref':'#'}]}", "cyclic"),
        ("{'allOf':[{'items':{'$ref':'#'}},{'items':{'$ref':'#'}}]}", "too complex"),
    ] {
        let error = validate(&parse(text).unwrap(), &nested(60)).unwrap_err();
        assert!(error.reason.contains(expected), "{error}");
    }
    assert!(compare(&diamonds, &diamonds, Direction::Backward, Policy::Strict).is_empty());
    let deep = parse(&deep).unwrap();
    let comparison = Comparison { direction: Direction::Backward, policy: Policy::Strict };
    assert!(deep.compare(&deep, comparison, &mut Budget::for_comparisons()).is_err());
}

#[test]
fn unique_items_are_charged_for_hash_collisions() {
    let schema = parse("{'uniqueItems':true}").unwrap();
    let array = |element: fn(u64) -> String| format!("[{}]", (0..4_096).map(element).collect::<Vec<_>>().join(","));
    assert_eq!(validate(&schema, &array(|index| format!("[{index}]"))), Ok(()));
    // These integers all round to the same float.
    let colliding = array(|index| format!("[{},{}]", (1_u64 << 63) + index / 64, (1_u64 << 63) + index % 64));
    assert!(validate(&schema, &colliding).unwrap_err().reason.contains("too complex"));
}
