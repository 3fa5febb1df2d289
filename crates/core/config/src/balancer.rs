//! The configs with which nodes and commands manage the placement of replicas (ADR 0034).

/// The cluster-wide config with which replicas, `min.insync.replicas` and self-healing follow the size of the cluster
/// (ADR 0045).
pub const AUTO_REPLICATION: &str = "ottla.auto.replication.enable";
/// The cluster-wide config that lists the brokers in maintenance.
pub const MAINTENANCE_BROKERS: &str = "ottla.maintenance.brokers";
/// The cluster-wide config that lists the brokers whose removal has begun.
pub const DECOMMISSIONING_BROKERS: &str = "ottla.decommissioning.brokers";
/// The cluster-wide config that lists the log directories of the brokers that have been removed.
pub const REMOVED_LOG_DIRS: &str = "ottla.removed.log.dirs";
/// The cluster-wide config that lists the new brokers that the balancer has begun to fill.
pub const FILLING_BROKERS: &str = "ottla.balancer.filling.brokers";
/// The topic config that lists the partitions that the balancer is moving.
pub const MOVING_PARTITIONS: &str = "ottla.balancer.moving.partitions";

/// Returns whether one of the `patterns` of `ottla.balancer.excluded.topics` matches a topic. A pattern is a name, or a
/// prefix followed by `*`.
#[must_use]
pub fn is_excluded(patterns: &[impl AsRef<str>], topic: &str) -> bool {
    let matches = |pattern: &str| pattern.strip_suffix('*').map_or(pattern == topic, |it| topic.starts_with(it));
    patterns.iter().any(|pattern| matches(pattern.as_ref()))
}
