//! The names that brokers share with `ottla restore --topic` (ADR 0028).

use super::{Any, ConfigKey, Nothing, Operation, String, key};

/// The topic config that hides a topic until its restore is complete. Its value is the restore's client id. Setting it
/// to the topic's id removes it, and so publishes the topic.
pub const RESTORE_ID: &str = "ottla.restore.id";
/// The start of every restore's client id.
pub const RESTORE_ID_PREFIX: &str = "ottla-restore:";
/// The tagged field of a partition in a restore's Produce request. It holds the end offset of the previous batch, or 0,
/// as a big-endian 64-bit integer.
pub const PREVIOUS_END_TAG: u32 = 20_400;
/// The tagged field of a topic in a restore's CreateTopics request. It holds the first leader epoch of the partitions,
/// as a big-endian 32-bit integer.
pub const FIRST_EPOCH_TAG: u32 = 20_400;

pub(super) const KEY: ConfigKey = key(
    RESTORE_ID,
    String,
    "",
    Any,
    (Operation("`ottla restore --topic`"), Nothing),
    &[],
    "Set by `ottla restore --topic` until the topic is complete. Meanwhile, other clients cannot see the topic, and \
     neither retention nor compaction applies.",
);
