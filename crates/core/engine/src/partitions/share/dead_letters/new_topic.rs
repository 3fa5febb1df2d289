//! The configs of a dead-letter topic that the broker creates.

use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use ottla_config::topic::hold::{HOLD_GROUPS, Hold};
use ottla_extension::share::progress_group;

use crate::config::share_partition::{DEAD_LETTERS_ALLOWED, DeadLetterTopic};
use crate::config::{TopicConfig, topic};

/// What a dead letter may take beyond its record: its headers, and the margin for the leader's compression.
const OVERHEAD_BYTES: u32 = 64 << 10;

/// The names and the values of a topic's configs.
pub(super) type TopicConfigs = Vec<(&'static str, String)>;

/// Returns the configs for the dead letters of `group`, of which the first comes from a topic with the config `source`.
pub(super) fn configs(choice: DeadLetterTopic<'_>, group: &str, source: &TopicConfig) -> TopicConfigs {
    let max_message_bytes = source.log.max_message_bytes.saturating_add(OVERHEAD_BYTES).min(i32::MAX.unsigned_abs());
    let mut configs = Vec::from([
        (DEAD_LETTERS_ALLOWED, "true".into()),
        (topic::CLEANUP_POLICY.name, "delete".into()),
        (topic::MAX_MESSAGE_BYTES.name, max_message_bytes.to_string()),
        (topic::MESSAGE_TIMESTAMP_TYPE.name, "CreateTime".into()),
    ]);

    // Retention must not delete a dead letter before a redrive has handled it. Only the default topic is known to have
    // a single group, and not every id can be an item of a list.
    let progress = progress_group(group);
    if choice == DeadLetterTopic::Default && Hold::item_for(&progress) == progress {
        configs.push((HOLD_GROUPS, progress));
    } else {
        configs.extend([(topic::RETENTION_MS.name, "-1".into()), (topic::RETENTION_BYTES.name, "-1".into())]);
    }
    configs
}
