//! The topics in which groups store their state. They stay writable on a full disk, so that groups can still read.

/// The internal topic that stores committed offsets and group metadata.
pub const OFFSETS_TOPIC: &str = "__consumer_offsets";
/// The internal topic that stores the delivery state of share groups.
pub const SHARE_STATE_TOPIC: &str = "__share_group_state";

/// Returns whether a topic stores the state of groups.
#[must_use]
pub fn is_group_topic(topic: &str) -> bool {
    topic == OFFSETS_TOPIC || topic == SHARE_STATE_TOPIC
}
