//! The `//` and `/* */` comments that Avro's Java parser accepts in the JSON of a schema.

/// Replaces each comment with spaces, so that errors keep their line and column. An unclosed comment is left for the
/// JSON parser to reject.
pub(super) fn blank_comments(text: &str) -> String {
    if !text.contains('/') {
        return text.to_owned();
    }

    let mut json = String::with_capacity(text.len());
    let mut rest = text;
    while let Some(start) = rest.find(['"', '/']) {
        json.push_str(&rest[..start]);
        rest = &rest[start..];

        let is_string = rest.starts_with('"');
        let Some(length) = (if is_string { string_length(rest) } else { comment_length(rest) }) else { break };
        if is_string {
            json.push_str(&rest[..length]);
        } else {
            json.extend(rest[..length].bytes().map(|byte| if byte == b'\n' { '\n' } else { ' ' }));
        }

        rest = &rest[length..];
    }

    json.push_str(rest);
    json
}

/// Returns the size in bytes of the string at the start of `text`, with its quotes.
fn string_length(text: &str) -> Option<usize> {
    let mut is_escaped = true;
    let end = text.bytes().position(|byte| {
        let is_end = byte == b'"' && !is_escaped;
        is_escaped = byte == b'\\' && !is_escaped;
        is_end
    });
    Some(end? + 1)
}

/// Returns the size in bytes of the comment at the start of `text`.
fn comment_length(text: &str) -> Option<usize> {
    if text.starts_with("//") {
        return Some(text.find(['\n', '\r']).unwrap_or(text.len()));
    }
    Some(text.strip_prefix("/*")?.find("*/")? + "/**/".len())
}
