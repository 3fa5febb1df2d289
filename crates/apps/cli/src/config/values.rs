//! Parses and formats human-readable config values, and formats config documentation.

use std::time::Duration;

use ottla_operations::configs::{parse_value, without_tags};

use crate::output::Cell;
use crate::units::{format_bytes, format_duration, parse_key_value};

const LINE_WIDTH: usize = 100;

/// Parses `KEY=VALUE`, and converts a value with a unit if the key names a time or a size. Any other value is left
/// unchanged, for the broker to validate.
///
/// # Errors
/// Returns the reason if the key is missing, or the unit is invalid.
pub fn parse_setting(text: &str) -> Result<(String, String), String> {
    let (key, value) = parse_key_value(text)?;
    parse_value(&key, &value).map(|value| (key, value))
}

/// Shows a value, followed by its equivalent in a larger unit if it is a time or a size.
pub(crate) fn readable(key: &str, value: Option<&str>) -> Cell {
    // Do not convert `i64::MAX`, which means "never" or "unlimited".
    let number = value.and_then(|value| value.parse().ok()).filter(|it| *it < i64::MAX.unsigned_abs());
    match (key.rsplit('.').next(), number) {
        // A short retention is spelled out too, because it is usually a number of days that lacks its unit.
        (Some("ms"), Some(ms)) if ms >= 1000 || key.ends_with("retention.ms") => {
            Cell::from(value).annotated(&format_duration(Duration::from_millis(ms)))
        }
        (Some("bytes"), Some(bytes @ 1024..)) => Cell::from(value).annotated(&format_bytes(bytes)),
        _ => value.into(),
    }
}

/// Wraps a config's documentation, and removes the HTML tags that Apache Kafka puts in it.
pub(super) fn plain_text(documentation: &str) -> String {
    let mut lines = Vec::<String>::new();
    for word in without_tags(documentation).split_whitespace() {
        match lines.last_mut() {
            Some(line) if line.len() + word.len() < LINE_WIDTH => line.extend([" ", word]),
            _ => lines.push(word.to_owned()),
        }
    }
    lines.join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_times_and_sizes_have_units() {
        let value = |text| parse_setting(text).map(|(_, value)| value).ok();
        assert_eq!(value("retention.ms=7d").as_deref(), Some("604800000"));
        assert_eq!(value("segment.bytes=1MiB").as_deref(), Some("1048576"));
        assert_eq!(value("retention.ms=-1").as_deref(), Some("-1"));
        assert_eq!(value("cleanup.policy=7d").as_deref(), Some("7d"));
        assert_eq!(value("retention.ms=1GiB"), None);
    }

    #[test]
    fn tags_are_removed_but_comparisons_and_placeholders_are_not() {
        let text = "Use <code>a</code>.<p>If a < b, see <a href=\"#x\">this</a> <name>.";
        assert_eq!(plain_text(text), "Use a. If a < b, see this <name>.");
    }
}
