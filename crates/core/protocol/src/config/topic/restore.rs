//! The names that brokers share with `ottla restore --topic` (ADR 0028).

use super::{Any, ConfigKey, Nothing, Operation, String, key};

/// The topic config that hides a topic until its restore is complete. Its value is the restore's client id. Setting it
/// to the topic's id removes it, and so publishes the topic.
pub const RESTORE_ID: &str = "ottla.restore.id";
/// The start of every restore's client id.
pub const RESTORE_ID_PREFIX: &str = "ottla-restore:";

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
