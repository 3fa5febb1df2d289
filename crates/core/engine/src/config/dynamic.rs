//! Broker properties that can be reconfigured at runtime (KIP-226), other than topic defaults.

use super::layers::Layers;
use super::node::NodeConfig;
use super::reader::Reader;

/// The property that sets whether the controller adds replicas to `__consumer_offsets` as brokers join.
pub(crate) const OFFSETS_AUTO_REPLICATION: &str = "ottla.offsets.topic.auto.replication.enable";
/// The property that sets whether the controller adds replicas to `__transaction_state` as brokers join.
pub(crate) const TRANSACTIONS_AUTO_REPLICATION: &str = "ottla.transaction.state.log.auto.replication.enable";
/// The property that sets whether the controller adds replicas to the schema registry's topic as brokers join.
pub(crate) const SCHEMAS_AUTO_REPLICATION: &str = "ottla.registry.topic.auto.replication.enable";

const RECONFIGURABLE: [&str; 15] = [
    "follower.replication.throttled.rate",
    "group.consumer.assignment.interval.ms",
    "leader.replication.throttled.rate",
    "log.cleaner.backoff.ms",
    "log.cleaner.dedupe.buffer.size",
    "log.cleaner.io.max.bytes.per.second",
    "log.cleaner.threads",
    "num.replica.fetchers",
    OFFSETS_AUTO_REPLICATION,
    "ottla.log.scrub.bytes.per.second",
    "ottla.log.scrub.interval.ms",
    "producer.id.expiration.ms",
    SCHEMAS_AUTO_REPLICATION,
    "transaction.partition.verification.enable",
    TRANSACTIONS_AUTO_REPLICATION,
];

/// Returns whether this property can change without a restart. Returns `false` for topic defaults even though they are
/// dynamic, so callers must check for those separately.
pub(crate) fn is_reconfigurable(name: &str) -> bool {
    RECONFIGURABLE.contains(&name)
}

impl NodeConfig {
    /// Returns a copy of this configuration with the dynamic overrides in `layers` applied.
    pub(crate) fn with_dynamic_config(&self, layers: Layers<'_>) -> Self {
        let reader = Reader { layers };
        let mut changed = self.clone();
        changed.groups.consumer.assignment_interval_ms = reader.assignment_interval_ms();
        changed.log_cleaner_backoff_ms = reader.integer("log.cleaner.backoff.ms");
        changed.log_cleaner_dedupe_buffer_size = reader.integer("log.cleaner.dedupe.buffer.size").unsigned_abs();
        changed.log_cleaner_io_max_bytes_per_second = reader.double("log.cleaner.io.max.bytes.per.second");
        changed.log_cleaner_threads = reader.unsigned("log.cleaner.threads");
        changed.log_scrub_bytes_per_second = reader.integer("ottla.log.scrub.bytes.per.second").unsigned_abs();
        changed.log_scrub_interval_ms = reader.integer("ottla.log.scrub.interval.ms");
        changed.producer_id_expiration_ms = reader.integer("producer.id.expiration.ms");
        changed.replication.fetchers_per_leader = reader.unsigned("num.replica.fetchers");
        changed.replication.leader_throttled_rate = reader.integer("leader.replication.throttled.rate");
        changed.replication.follower_throttled_rate = reader.integer("follower.replication.throttled.rate");
        changed.transactions.is_verification_enabled = reader.transactions().is_verification_enabled;
        changed
    }
}
