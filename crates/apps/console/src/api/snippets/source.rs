//! The parts of source code that the programs of all languages share.

pub(super) const TOPIC: &str = "greetings";
pub(super) const GROUP: &str = "hello";

/// Returns `text` as a string literal. JSON's escapes mean the same in all four languages.
pub(super) fn literal(text: &str) -> String {
    serde_json::Value::from(text).to_string()
}

/// Returns one string literal per server in `bootstrap`, separated by commas.
pub(super) fn server_literals(bootstrap: &str) -> String {
    let literals: Vec<String> = bootstrap.split(',').map(|server| literal(server.trim())).collect();
    literals.join(", ")
}

/// Returns each of `lines` with `indent` before it, and a line break after it.
pub(super) fn indented(lines: &[String], indent: &str) -> String {
    let mut text = String::new();
    for line in lines {
        if !line.is_empty() {
            text.extend([indent, line]);
        }
        text.push('\n');
    }
    text
}
