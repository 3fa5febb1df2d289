//! Kafka's rules for the name of a topic, and the topics in which groups store their state.

/// The longest name, in bytes.
pub const MAX_BYTES: usize = 249;

/// The internal topic that stores committed offsets and group metadata.
pub const OFFSETS_TOPIC: &str = "__consumer_offsets";
/// The internal topic that stores the delivery state of share groups.
pub const SHARE_STATE_TOPIC: &str = "__share_group_state";

/// Returns whether a topic stores the state of groups. Those stay writable on a full disk, so that groups can still
/// read.
#[must_use]
pub fn is_group_topic(topic: &str) -> bool {
    topic == OFFSETS_TOPIC || topic == SHARE_STATE_TOPIC
}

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
