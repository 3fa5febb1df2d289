//! Kafka's rules for the name of a topic.

/// The longest name, in bytes.
pub const MAX_BYTES: usize = 249;

/// Checks that a topic can have this name.
///
/// # Errors
/// The reason, in Kafka's words.
pub fn check(name: &str) -> Result<(), String> {
    if name.is_empty() {
        Err("the empty string is not allowed".into())
    } else if name == "." || name == ".." {
        Err("'.' and '..' are not allowed".into())
    } else if name.len() > MAX_BYTES {
        Err(format!("the length of '{name}' is longer than the max allowed length {MAX_BYTES}"))
    } else if !name.bytes().all(|b| b.is_ascii_alphanumeric() || matches!(b, b'.' | b'_' | b'-')) {
        Err(format!("'{name}' contains one or more characters other than ASCII alphanumerics, '.', '_' and '-'"))
    } else {
        Ok(())
    }
}
