use ottla_protocol::ids::Timestamp;
use ottla_protocol::records::{BatchBuilder, BatchView, NewRecord, RecordHeader};

use super::*;

const ORDER: &str = r#"{"id": 9007199254740993, "total": 12.50, "items": [{"sku": "green tea"}], "a.b": true}"#;

/// Applies a filter to a record with the key `order-7` and two headers `trace.via`.
fn apply(filter: &str, value: Option<&str>, decoded_key: Option<&str>) -> bool {
    let headers = &[b"web", b"app"].map(|value| RecordHeader { key: b"trace.via", value: Some(value) });
    let mut batch = BatchBuilder::new();
    batch.push(&NewRecord {
        timestamp: Timestamp::new(0),
        key: Some(b"order-7"),
        value: value.map(str::as_bytes),
        headers,
    });
    let bytes = batch.build();
    let record = BatchView::parse(&bytes).unwrap().records().unwrap().next().unwrap().unwrap();
    filter.parse::<Filter>().unwrap().matches(&record, decoded_key, None)
}

#[test]
fn each_condition_distinguishes_a_match_from_a_near_miss() {
    for (hit, miss) in [
        ("der-7", "der-8"),
        ("green tea", "Green tea"),
        ("\"app\"", "\"key = order-7\""),
        ("key=order-7", "key = order"),
        ("key ~ order", "value ~ order"),
        ("key > order-6", "key < 5"),
        ("value.id == 9007199254740993", "value.id = 9007199254740992"),
        ("value.id > 9007199254740992", "value.id < 9007199254740993"),
        ("value.total = 1.25e1", "value.total = \"12.5\""),
        ("value.total >= 9 and value.total <= 12.5", "value.total >= 9 && key != order-7"),
        ("value.items.0.sku = \"green tea\"", "value.items.1.sku ~ tea"),
        ("value.\"a.b\" = true", "value.a.b = true"),
        ("value.absent = null", "value.id = null"),
        ("header.trace.via = app", "header.trace.via != app"),
        ("header.trace.via != null", "header.absent != null"),
    ] {
        assert_eq!([hit, miss].map(|it| apply(it, Some(ORDER), None)), [true, false], "{hit}; {miss}");
    }
}

#[test]
fn only_a_tombstone_is_a_null_value() {
    assert_eq!([None, Some(""), Some("null")].map(|it| apply("value = null", it, None)), [true, false, false]);
}

#[test]
fn json_strings_are_compared_without_quotes_and_escapes() {
    assert!(apply("value.path = a/b", Some(r#"{"path": "a\/b"}"#), None));
    assert!(apply("key = ann", None, Some("\"ann\"")));
}

#[test]
fn deeply_nested_json_does_not_overflow_the_stack() {
    let value = format!(r#"{{"deep": {}{}, "total": 2}}"#, "[".repeat(100_000), "]".repeat(100_000));
    assert!(apply("value.total > 1", Some(&value), None));
}

#[test]
fn a_malformed_condition_is_not_searched_for_as_text() {
    let too_many = ["key = a"; 17].join(" and ");
    for text in [
        "key =",
        "key is a",
        "key = a b",
        "key = a and",
        "key = \"a",
        "key = 'a'",
        "header = a",
        "value.a[0] = 1",
        &too_many,
    ] {
        assert!(text.parse::<Filter>().is_err(), "{text}");
    }
}

proptest::proptest! {
    #[test]
    fn parsing_never_panics(text in r#"(key|value|header|and|[.=~<"\\ é1]){0,12}"#) {
        drop(text.parse::<Filter>());
    }
}
