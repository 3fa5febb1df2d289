//! Parses human-readable config values, and converts config documentation to plain text.

use crate::units::{parse_bytes, parse_duration};

/// Converts a value with a unit, such as `7d`, if `key` names a time or a size. Any other value is left unchanged, for
/// the broker to validate.
///
/// # Errors
/// Describes the expected input if the unit does not fit the key.
pub fn parse_value(key: &str, value: &str) -> Result<String, String> {
    Ok(match key.rsplit('.').next().filter(|_| value.ends_with(char::is_alphabetic)) {
        Some("ms") => parse_duration(value)?.as_millis().to_string(),
        Some("bytes") => parse_bytes(value)?.to_string(),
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
