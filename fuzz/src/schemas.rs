//! Fuzzes the parsing, printing and comparison of schemas, and the conversion of their payloads.
//!
//! Input: one byte that selects the format, then a schema, a second schema and a payload, separated by [`SEPARATOR`].

use ottla_schema::{Budget, Comparison, Direction, Format, Policy, Reference, Schema, Strictness};

/// A byte that never occurs in UTF-8.
pub const SEPARATOR: u8 = 0xff;
/// Much lower than the step budget of a real request, because code instrumented for fuzzing is slow.
const BUDGET_STEPS: u64 = 100_000;
const FIRST_MESSAGE: &[u32] = &[0];

/// # Panics
/// If parsing and reprinting a printed schema changes its text, a schema is incompatible with itself, or a valid
/// payload decodes to JSON that cannot be encoded again.
pub fn run(input: &[u8]) {
    let Some((pick, rest)) = input.split_first() else { return };
    let format = Format::ALL[usize::from(*pick) % Format::ALL.len()];
    let mut parts = rest.splitn(3, |byte| *byte == SEPARATOR);
    let [first, second, payload] = [(); 3].map(|()| parts.next().unwrap_or_default());
    let (Ok(first), Ok(second)) = (str::from_utf8(first), str::from_utf8(second)) else { return };

    // `Strictness::Stored` skips some validation, so a wider range of schemas reaches the operations below.
    let reference = Reference { name: "other", text: second };
    if let Ok(stored) = Schema::parse(format, first, &[reference], Strictness::Stored) {
        let _ = (stored.normalized(), stored.resolved(), stored.serialized(), stored.record_name(FIRST_MESSAGE));
        let _ = stored.validate(FIRST_MESSAGE, payload, &mut Budget::new(BUDGET_STEPS));
    }
    let Ok(schema) = Schema::parse(format, first, &[], Strictness::New) else { return };
    check_fixed_point(&schema, Schema::canonical);
    check_fixed_point(&schema, Schema::normalized);
    check_comparisons(&schema, Schema::parse(format, second, &[], Strictness::Stored).ok().as_ref());
    check_payload(&schema, payload);
}

fn check_fixed_point(schema: &Schema, print: fn(&Schema) -> String) {
    let text = print(schema);
    let parsed = Schema::parse(schema.format(), &text, &[], Strictness::New);
    assert_eq!(parsed.as_ref().map(print), Ok(text));
}

fn check_comparisons(schema: &Schema, other: Option<&Schema>) {
    for (direction, policy) in [(Direction::Backward, Policy::Strict), (Direction::Forward, Policy::Lenient)] {
        let compare = |old: &Schema| {
            schema.compare(old, Comparison { direction, policy }, &mut Budget::new(BUDGET_STEPS)).unwrap_or_default()
        };
        assert_eq!(compare(schema), []);
        for found in other.map(compare).unwrap_or_default() {
            assert!(!found.path.is_empty() && !found.fix.is_empty(), "{found}");
        }
    }
}

fn check_payload(schema: &Schema, payload: &[u8]) {
    let is_valid = schema.validate(FIRST_MESSAGE, payload, &mut Budget::new(BUDGET_STEPS)).is_ok();
    if let (Ok(json), true) = (schema.decode(FIRST_MESSAGE, payload), is_valid) {
        let encoded = schema.encode(FIRST_MESSAGE, &json);
        assert!(encoded.is_ok(), "{json}: {encoded:?}");
    }
    if let Ok(json) = str::from_utf8(payload) {
        let _ = schema.encode(FIRST_MESSAGE, json);
    }
}
