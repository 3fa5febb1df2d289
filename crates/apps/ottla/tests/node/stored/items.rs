//! Compares a command's output with the items that a fixture expects.

use serde_json::{Map, Value};

/// An item of a command's JSON output. Only its fields are compared, because later versions may print more.
pub(super) type Item = Map<String, Value>;

/// Asserts that two lists have the same items, in any order.
#[track_caller]
pub(super) fn assert_items(what: &str, found: &[Value], expected: &[Item]) {
    assert_eq!(found.len(), expected.len(), "the number of {what}");
    let Some(first) = expected.first() else { return };

    let describe = |item: &Item| Vec::from_iter(first.keys().map(|key| format!("{key}={}", item[key]))).join(" ");
    let mut found = Vec::from_iter(found.iter().map(|item| describe(item.as_object().unwrap())));
    let mut expected = Vec::from_iter(expected.iter().map(describe));
    found.sort();
    expected.sort();

    for (found, expected) in found.iter().zip(&expected) {
        assert_eq!(found, expected, "{what}");
    }
}
