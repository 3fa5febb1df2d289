//! Share coordinator settings.

use ottla_protocol::records::Compression;

use super::broker;
use super::groups::codec;
use super::reader::Reader;

/// The settings of the share coordinator (KIP-932).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ShareStateConfig {
    /// `share.coordinator.snapshot.update.records.per.snapshot`.
    pub updates_per_snapshot: u32,
    /// `share.coordinator.cold.partition.snapshot.interval.ms`.
    pub cold_snapshot_interval_ms: i64,
    /// `share.coordinator.state.topic.prune.interval.ms`.
    pub prune_interval_ms: i64,
    /// `share.coordinator.write.timeout.ms`.
    pub write_timeout_ms: i64,
    /// `share.coordinator.state.topic.compression.codec`.
    pub compression: Compression,
    /// `share.coordinator.state.topic.num.partitions`.
    pub topic_partitions: i32,
    /// `share.coordinator.state.topic.replication.factor`. The topic is created with fewer replicas if there are fewer
    /// brokers.
    pub topic_replication_factor: i16,
    /// `share.coordinator.state.topic.min.isr`.
    pub topic_min_isr: u32,
    /// `share.coordinator.state.topic.segment.bytes`.
    pub topic_segment_bytes: u32,
}

impl Reader<'_> {
    pub(super) fn share_state(&self) -> ShareStateConfig {
        ShareStateConfig {
            updates_per_snapshot: self.unsigned(broker::SHARE_COORDINATOR_SNAPSHOT_UPDATE_RECORDS_PER_SNAPSHOT),
            cold_snapshot_interval_ms: self.integer(broker::SHARE_COORDINATOR_COLD_PARTITION_SNAPSHOT_INTERVAL_MS),
            prune_interval_ms: self.integer(broker::SHARE_COORDINATOR_STATE_TOPIC_PRUNE_INTERVAL_MS),
            write_timeout_ms: self.integer(broker::SHARE_COORDINATOR_WRITE_TIMEOUT_MS),
            compression: codec(self.integer(broker::SHARE_COORDINATOR_STATE_TOPIC_COMPRESSION_CODEC)),
            topic_partitions: self.get(broker::SHARE_COORDINATOR_STATE_TOPIC_NUM_PARTITIONS),
            topic_replication_factor: self.get(broker::SHARE_COORDINATOR_STATE_TOPIC_REPLICATION_FACTOR),
            topic_min_isr: self.unsigned(broker::SHARE_COORDINATOR_STATE_TOPIC_MIN_ISR),
            topic_segment_bytes: self.unsigned(broker::SHARE_COORDINATOR_STATE_TOPIC_SEGMENT_BYTES),
        }
    }
}
