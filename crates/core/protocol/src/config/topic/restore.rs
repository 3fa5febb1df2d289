//! The names that brokers share with `ottla restore --topic` (ADR 0028) and `ottla mirror` (ADR 0042).

use super::{Any, ConfigKey, Long, Nothing, Operation, String, key};

/// The topic config that hides a topic until its restore is complete. Its value is the restore's client id. Setting it
/// to the topic's id removes it, and so publishes the topic.
pub const RESTORE_ID: &str = "ottla.restore.id";

/// The config of a mirror's state topic that names the one process which may write to its topics. It only increases.
pub const MIRROR_GENERATION: &str = "ottla.mirror.generation";

pub(super) const KEY: ConfigKey = key(
    RESTORE_ID,
    String,
    "",
    Any,
    (Operation("`ottla restore --topic` or `ottla mirror`"), Nothing),
    &[],
    "Set by `ottla restore --topic` or `ottla mirror` until the topic is complete. Meanwhile, other clients cannot see \
     the topic, and neither retention nor compaction applies.",
);

pub(super) const GENERATION_KEY: ConfigKey = key(
    MIRROR_GENERATION,
    Long,
    "0",
    Any,
    (Operation("`ottla mirror`"), Nothing),
    &[],
    "Raised by each process of `ottla mirror` in the topic that holds the mirror's state, to fence the earlier ones.",
);
