//! The names that brokers share with `ottla restore --topic` (ADR 0028) and `ottla mirror` (ADR 0042).

/// The topic config that hides a topic until its restore is complete. Its value is the restore's client id. Setting it
/// to the topic's id removes it, and so publishes the topic.
pub const RESTORE_ID: &str = super::OTTLA_RESTORE_ID.name;

/// The config of a mirror's state topic that names the one process which may write to its topics. It only increases.
pub const MIRROR_GENERATION: &str = super::OTTLA_MIRROR_GENERATION.name;
