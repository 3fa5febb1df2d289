//! Config values, their changes and their documentation.

use ottla_client::admin::{ConfigEntry, ConfigResource};
use schemars::JsonSchema;
use serde::Serialize;

use crate::units::{parse_bytes, parse_duration};

/// The topic config that turns tiered storage on.
pub(crate) const TIERING: &str = "remote.storage.enable";
/// Seven days.
const DEFAULT_RETENTION_MS: u64 = 604_800_000;

/// The values in effect before and after a change. A value is absent if it is sensitive, unset or not reported.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct ConfigChange {
    /// The config's name.
    pub name: String,
    /// The current value.
    pub before: Option<String>,
    /// The value afterwards.
    pub after: Option<String>,
}

impl ConfigChange {
    /// Describes setting `entry` of `resource` to `value`, or removing the override if `value` is `None`.
    #[must_use]
    pub fn new(resource: &ConfigResource, entry: &ConfigEntry, value: Option<String>) -> Self {
        let after = if entry.is_sensitive { None } else { value.or_else(|| inherited_value(entry, resource)) };
        Self { name: entry.name.clone(), before: entry.value.clone(), after }
    }

    /// Returns whether records may be lost that would otherwise be kept. This depends only on the values, so that a
    /// script behaves the same whatever the topic holds.
    #[must_use]
    pub fn is_destructive(&self) -> bool {
        let limit = |value: &Option<String>| Some(parse_limit(value.as_deref()?)?.unwrap_or(u64::MAX));
        let is_raised = limit(&self.after).is_some_and(|after| after >= limit(&self.before).unwrap_or(u64::MAX));
        let is_disabled = self.after.as_deref().is_some_and(|value| value.trim().eq_ignore_ascii_case("false"));
        match &*self.name {
            TIERING => self.ends_tiering(),
            name => can_delete_records(name) && self.before != self.after && !is_raised && !is_disabled,
        }
    }

    /// Returns whether the change turns tiered storage off, which deletes the records that are only remote.
    pub(crate) fn ends_tiering(&self) -> bool {
        let is_on = |value: &Option<String>| value.as_deref().is_some_and(|it| it.trim().eq_ignore_ascii_case("true"));
        self.name == TIERING && is_on(&self.before) && !is_on(&self.after)
    }
}

/// Returns whether some change of this topic or broker config can delete records.
#[must_use]
pub fn can_delete_records(name: &str) -> bool {
    // Local retention deletes only what has been uploaded.
    ["retention.", "cleanup.policy", "unclean.leader.election", TIERING].iter().any(|part| name.contains(part))
        && !name.contains("local.retention.")
}

/// Parses a limit of retention. The inner `None` stands for no limit.
pub(crate) fn parse_limit(value: &str) -> Option<Option<u64>> {
    Some(value.trim().parse::<i64>().ok()?.try_into().ok())
}

/// Returns the value that applies to `resource` without an override of its own.
#[must_use]
pub fn inherited_value(entry: &ConfigEntry, resource: &ConfigResource) -> Option<String> {
    if entry.source != resource.source() {
        return entry.value.clone();
    }
    let Some(synonym) = entry.synonyms.iter().find(|it| it.source != resource.source() && it.value.is_some()) else {
        // Brokers list no default for `retention.ms`, because it belongs to `log.retention.hours`.
        return (entry.name == "retention.ms" && !entry.synonyms.is_empty()).then(|| DEFAULT_RETENTION_MS.to_string());
    };
    // Convert the synonym's value to milliseconds if necessary. For example, `retention.ms` can inherit its value from
    // `log.retention.hours`.
    let is_in_ms = entry.name.ends_with(".ms");
    let unit_ms = match synonym.name.rsplit('.').next() {
        Some("hours") if is_in_ms => 3_600_000,
        Some("minutes") if is_in_ms => 60_000,
        _ => return synonym.value.clone(),
    };
    Some(synonym.value.as_ref()?.parse::<i64>().ok()?.saturating_mul(unit_ms).max(-1).to_string())
}

/// Converts a value with a unit, such as `7d`, if `key` names a time or a size. Any other value is left unchanged, for
/// the broker to validate.
///
/// # Errors
/// Describes the expected input if the unit does not fit the key.
pub fn parse_value(key: &str, value: &str) -> Result<String, String> {
    let has_unit = value.ends_with(char::is_alphabetic);
    Ok(match key.rsplit('.').next() {
        Some("ms") if has_unit => parse_duration(value)?.as_millis().to_string(),
        Some("bytes") if has_unit => parse_bytes(value)?.to_string(),
        _ => value.to_owned(),
    })
}

/// Removes the HTML tags that Apache Kafka puts in a config's documentation. The result is text, not safe HTML.
#[must_use]
pub fn without_tags(documentation: &str) -> String {
    let mut parts = documentation.split('<');
    let mut text = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let tag =
            part.split_once('>').map(|(tag, rest)| (tag.trim_matches('/').split(' ').next().unwrap_or(tag), rest));
        match tag {
            Some(("a" | "b" | "code" | "em" | "i" | "strong", rest)) => text.push_str(rest),
            Some(("br" | "li" | "ol" | "p" | "pre" | "ul", rest)) => text.extend([" ", rest]),
            _ => text.extend(["<", part]),
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_change_that_keeps_less_is_destructive() {
        for (name, before, after, expected) in [
            ("retention.ms", Some("-1"), Some("7"), true),
            ("retention.ms", Some("7"), Some("-1"), false),
            ("retention.ms", Some("7"), Some("10"), false),
            ("retention.bytes", Some("10"), Some("7"), true),
            ("log.retention.ms", None, Some("7"), true),
            ("log.retention.ms", None, Some("-1"), false),
            ("log.retention.ms", Some("7"), None, true),
            ("cleanup.policy", Some("compact"), Some("delete"), true),
            ("cleanup.policy", Some("compact"), Some("compact"), false),
            ("unclean.leader.election.enable", Some("false"), Some("true"), true),
            ("unclean.leader.election.enable", Some("true"), Some("false"), false),
            ("segment.ms", Some("10"), Some("7"), false),
        ] {
            let change =
                ConfigChange { name: name.into(), before: before.map(Into::into), after: after.map(Into::into) };
            assert_eq!(change.is_destructive(), expected, "{change:?}");
        }
    }
}
