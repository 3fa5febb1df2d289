//! The paths, conditions and placeholders with which a scenario refers to the state.
//!
//! A path selects a value in the state's JSON, for example `topics.orders.partitions.0.leader`. In a list, a path
//! segment selects an item by its `id`. If the items have no `id`, the segment is an index. The segment `length` gives
//! the number of items. `event` holds the fields of the event that triggered the step, and `then` holds the state when
//! the step started.

use std::borrow::Cow;

use ottla_collections::OrdMap;
use serde_json::Value;

use crate::contract::{Code, Event, RequestError, State, check_text, format_thousands};

/// The JSON value against which paths are resolved.
pub(super) struct Scope {
    json: Value,
    /// Fixed values, keyed by full path. They take precedence over the values in `json`.
    bindings: OrdMap<String, Value>,
}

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
            [left, operator @ ("==" | "!=" | "<" | "<=" | ">" | ">=" | "has" | "lacks"), right] => {
                Ok(Self { left, operator, right })
            }
            _ => {
                Err(Code::InvalidSpec.error(format!("{text:?} is not a condition such as \"ledger.lost_acked == 0\".")))
            }
        }
    }

    /// Returns the left and right operands. The right operand may be a literal.
    pub(super) const fn operands(&self) -> [&'a str; 2] {
        [self.left, self.right]
    }
}

/// Returns the paths of a template's placeholders.
pub(super) fn placeholders(template: &str) -> impl Iterator<Item = &str> {
    let contents = template.split('{').skip(1).filter_map(|rest| Some(rest.split_once('}')?.0));
    contents.map(|content| content.split_once('|').map_or(content, |(path, _)| path))
}

impl Scope {
    pub(super) fn of(state: &State, t_us: u64) -> Self {
        let mut json = serde_json::json!(state);
        json["t_us"] = t_us.into();
        // Remove the narration from the scope, so that its placeholders cannot refer to the narration itself.
        json["narration"].take();
        Self { json, bindings: OrdMap::new() }
    }

    /// Like [`Self::of`], but may leave out what `condition` does not read. A trigger is checked on every tick.
    pub(super) fn for_condition(condition: &str, state: &State, t_us: u64) -> Self {
        let operands = Condition::parse(condition).map(|it| it.operands()).unwrap_or_default();
        let paths = operands.into_iter().filter(|operand| serde_json::from_str::<Value>(operand).is_err());

        let mut json = serde_json::json!({ "t_us": t_us });
        for root in paths.filter_map(|path| path.split('.').next()) {
            json[root] = match root {
                "event" | "t_us" => continue,
                "groups" => serde_json::json!(state.groups),
                "ledger" => serde_json::json!(state.ledger),
                "producers" => serde_json::json!(state.producers),
                "topics" => serde_json::json!(state.topics),
                _ => return Self::of(state, t_us),
            };
        }
        Self { json, bindings: OrdMap::new() }
    }

    pub(super) fn with_bindings(self, bindings: OrdMap<String, Value>) -> Self {
        Self { bindings, ..self }
    }

    pub(super) fn set_event(&mut self, event: &Event) {
        self.json["event"] = serde_json::json!(event.detail)["d"].take();
        self.json["event"]["recs"] = event.recs.to_vec().into();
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
            ("has" | "lacks", _) => found.as_array().is_some_and(|items| items.contains(&other) == (operator == "has")),
            _ => false,
        };
        (holds, format_value(left, &found))
    }

    /// Replaces every `{path}` with its value, and every `{path|noun}` with its value and the singular or plural of the
    /// noun. Unresolvable paths are left unchanged.
    pub(super) fn interpolate(&self, template: &str) -> String {
        let mut text = String::new();
        let mut rest = template;
        while let Some((before, after)) = rest.split_once('{')
            && let Some((content, after)) = after.split_once('}')
        {
            text += before;

            let (path, noun) = content.split_once('|').map_or((content, None), |(path, noun)| (path, Some(noun)));
            text += &match (self.get(path), noun) {
                (None, _) => format!("{{{content}}}"),
                (Some(value), None) => format_value(path, &value),
                (Some(value), Some(noun)) => {
                    format!(
                        "{} {noun}{}",
                        format_value(path, &value),
                        if value.as_f64() == Some(1.0) { "" } else { "s" }
                    )
                }
            };
            rest = after;
        }

        text + rest
    }

    /// Replaces every `{path}` with its unformatted value, as needed inside an id such as `rep:{event.part}@2`.
    pub(super) fn interpolate_id(&self, template: &str) -> String {
        placeholders(template).fold(template.to_owned(), |id, path| match self.get(path).as_deref() {
            Some(Value::String(text)) => id.replacen(&format!("{{{path}}}"), text, 1),
            Some(Value::Number(number)) => id.replacen(&format!("{{{path}}}"), &number.to_string(), 1),
            _ => id,
        })
    }

    pub(super) fn get(&self, path: &str) -> Option<Cow<'_, Value>> {
        if let Some(bound) = self.bindings.get(path) {
            return Some(Cow::Borrowed(bound));
        }

        let mut value = &self.json;
        let mut rest = Some(path);
        while let Some(path) = rest {
            // Try the whole path as a single key first, because Kafka property names contain dots.
            if let Some(found) = value.get(path) {
                return Some(Cow::Borrowed(found));
            }

            let segment;
            (segment, rest) = path.split_once('.').map_or((path, None), |(segment, rest)| (segment, Some(rest)));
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
        (Value::String(text), _) => text.clone(),
        (Value::Null, _) => "none".to_owned(),
        (Value::Array(_) | Value::Object(_), _) => "several values".to_owned(),
        _ => value.to_string().trim_end_matches(".0").to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn scope() -> Scope {
        let json = json!({
            "brokers": [{ "id": 2, "leads": [7, 1483] }],
            "paused_us": 1_250_000,
            "leader": null,
            "config": { "linger.ms": "5" },
            "rate": 1.0,
            "event": { "part": "a/1" },
        });
        Scope { json, bindings: OrdMap::new() }
    }

    #[test]
    fn conditions_compare_paths_and_values() {
        for holds in [
            "brokers.2.leads.0 == 7",
            "brokers.length < brokers.2.id",
            "leader == null",
            "event.part != \"a/0\"",
            "brokers.2.leads has 7",
            "config.linger.ms == \"5\"",
            "brokers.2.leads lacks brokers.2.id",
        ] {
            assert!(scope().evaluate(holds).0, "{holds}");
        }
        for fails in [
            "brokers.0.id == 2",
            "typo == null",
            "typo != 1",
            "leader != typo",
            "leader < 1",
            "paused_us > 1250000",
            "brokers.2.leads has 8",
            "leader lacks 1",
        ] {
            assert!(!scope().evaluate(fails).0, "{fails}");
        }
    }

    #[test]
    fn placeholders_are_formatted_for_display() {
        assert_eq!(
            scope().interpolate("{event.part}: {brokers.2.leads.1} in {paused_us}, {typo} {"),
            "P1: 1,483 in 1.2 s, {typo} {"
        );
        assert_eq!(scope().interpolate("{brokers.length|broker}, {brokers.2.leads.0|log}"), "1 broker, 7 logs");
        assert_eq!(scope().interpolate("{rate|record}"), "1 record");
        assert_eq!(scope().interpolate_id("rep:{event.part}@{brokers.2.leads.1}"), "rep:a/1@1483");
    }
}
