//! The paths, conditions and placeholders with which a scenario refers to the state.
//!
//! A path selects a value in the state's JSON, for example `topics.orders.partitions.0.leader`. In a list, a path
//! segment selects an item by its `id`. If the items have no `id`, the segment is an index. The segment `length` gives
//! the number of items. `event` holds the fields of the event that triggered the step.

use std::borrow::Cow;

use serde_json::Value;

use crate::contract::{Code, Event, RequestError, State, check_text, format_thousands};

/// The JSON value against which paths are resolved.
pub(super) struct Scope(Value);

/// `left operator right`, separated by spaces. The right side is a JSON literal or a path.
#[derive(Debug)]
pub(super) struct Condition<'a> {
    left: &'a str,
    operator: &'a str,
    right: &'a str,
}

impl<'a> Condition<'a> {
    pub(super) fn parse(text: &'a str) -> Result<Self, RequestError> {
        check_text("a condition", text)?;
        match text.splitn(3, ' ').collect::<Vec<_>>()[..] {
            [left, operator @ ("==" | "!=" | "<" | "<=" | ">" | ">="), right] => Ok(Self { left, operator, right }),
            _ => Err(Code::InvalidSpec.error(format!("{text:?} is no condition like \"ledger.lost_acked == 0\"."))),
        }
    }
}

impl Scope {
    pub(super) fn of(state: &State, t_us: u64) -> Self {
        let mut json = serde_json::json!(state);
        json["t_us"] = t_us.into();
        Self(json)
    }

    pub(super) fn set_event(&mut self, event: &Event) {
        self.0["event"] = serde_json::json!(event.detail)["d"].take();
        self.0["event"]["recs"] = event.recs.to_vec().into();
    }

    /// Returns whether a condition holds, and the formatted value of its left side. A condition with an unresolvable
    /// path is false.
    pub(super) fn evaluate(&self, condition: &str) -> (bool, String) {
        let Ok(Condition { left, operator, right }) = Condition::parse(condition) else {
            return (false, String::new());
        };
        let Some(found) = self.get(left) else { return (false, format!("no {left}")) };
        let Some(other) = serde_json::from_str(right).ok().map(Cow::Owned).or_else(|| self.get(right)) else {
            return (false, format!("no {right}"));
        };
        let order = found.as_f64().zip(other.as_f64()).map(|(found, other)| found.total_cmp(&other));
        let holds = match (operator, order) {
            ("==" | "!=", _) => order.map_or(found == other, |order| order.is_eq()) == (operator == "=="),
            ("<", Some(order)) => order.is_lt(),
            ("<=", Some(order)) => order.is_le(),
            (">", Some(order)) => order.is_gt(),
            (">=", Some(order)) => order.is_ge(),
            _ => false,
        };
        (holds, format_value(left, &found))
    }

    /// Replaces every `{path}` with its value. Unresolvable paths are left unchanged.
    pub(super) fn interpolate(&self, template: &str) -> String {
        let (mut text, mut rest) = (String::new(), template);
        while let Some((before, after)) = rest.split_once('{')
            && let Some((path, after)) = after.split_once('}')
        {
            text += before;
            text += &self.get(path).map_or_else(|| format!("{{{path}}}"), |value| format_value(path, &value));
            rest = after;
        }
        text + rest
    }

    fn get(&self, path: &str) -> Option<Cow<'_, Value>> {
        let mut value = &self.0;
        for segment in path.split('.') {
            value = match value {
                Value::Array(items) if segment == "length" => return Some(Cow::Owned(items.len().into())),
                Value::Array(items) if items.iter().any(|item| item.get("id").is_some()) => items
                    .iter()
                    .find(|item| item["id"] == segment || segment.parse::<i64>().is_ok_and(|id| item["id"] == id))?,
                Value::Array(items) => items.get(segment.parse::<usize>().ok()?)?,
                _ => value.get(segment)?,
            };
        }
        Some(Cow::Borrowed(value))
    }
}

/// Formats a value for display. The path determines whether the value is shown as a duration, a partition or a record
/// number. Record numbers have no thousands separators.
fn format_value(path: &str, value: &Value) -> String {
    match (value, value.as_i64()) {
        (_, Some(us @ ..1_000_000)) if path.ends_with("_us") => format!("{} ms", us / 1000),
        (_, Some(us)) if path.ends_with("_us") => {
            format!("{}.{} s", us / 1_000_000, us / 100_000 % 10).replace(".0 ", " ")
        }
        (_, Some(number)) if !path.contains("recs.") => format_thousands(number),
        (Value::String(part), _) if path.ends_with(".part") => {
            format!("P{}", part.rsplit('/').next().unwrap_or_default())
        }
        // Cap the length. A narration can quote the previous narration, so it could otherwise grow with each step.
        (Value::String(text), _) => text.chars().take(256).collect(),
        (Value::Null, _) => "none".to_owned(),
        (Value::Array(_) | Value::Object(_), _) => "several values".to_owned(),
        _ => value.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn scope() -> Scope {
        Scope(
            json!({ "brokers": [{ "id": 2, "leads": [7, 1483] }], "paused_us": 1_250_000, "leader": null, "event": { "part": "a/1" } }),
        )
    }

    #[test]
    fn conditions_compare_paths_and_values() {
        for holds in
            ["brokers.2.leads.0 == 7", "brokers.length < brokers.2.id", "leader == null", "event.part != \"a/0\""]
        {
            assert!(scope().evaluate(holds).0, "{holds}");
        }
        for fails in
            ["brokers.0.id == 2", "typo == null", "typo != 1", "leader != typo", "leader < 1", "paused_us > 1250000"]
        {
            assert!(!scope().evaluate(fails).0, "{fails}");
        }
    }

    #[test]
    fn placeholders_are_formatted_for_display() {
        assert_eq!(
            scope().interpolate("{event.part}: {brokers.2.leads.1} in {paused_us}, {typo} {"),
            "P1: 1,483 in 1.2 s, {typo} {"
        );
    }
}
