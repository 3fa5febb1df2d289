//! The names that brokers share with `ottla restore --topic` (ADR 0028) and `ottla mirror` (ADR 0042).

/// The topic config that hides a topic until its restore is complete. Its value is the restore's client id. Setting it
/// to the topic's id removes it, and so publishes the topic.
pub const RESTORE_ID: &str = super::OTTLA_RESTORE_ID.name;

/// The config of a mirror's state topic that names the one process which may write to its topics. It only increases.
pub const MIRROR_GENERATION: &str = super::OTTLA_MIRROR_GENERATION.name;

/// The config of a mirror's copy that has its [`Access`](ottla_extension::mirror::Access).
pub const MIRROR_ACCESS: &str = super::OTTLA_MIRROR_ACCESS.name;

/// The config of a mirror's state topic that lists the source's topics, which brokers do not create automatically.
pub const MIRROR_SOURCE_TOPICS: &str = super::OTTLA_MIRROR_SOURCE_TOPICS.name;

/// Stands for every name in [`MIRROR_SOURCE_TOPICS`].
pub const ANY_TOPIC: &str = "*";
