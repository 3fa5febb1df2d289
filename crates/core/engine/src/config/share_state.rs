//! Share coordinator settings.

use ottla_protocol::records::Compression;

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
            updates_per_snapshot: self.unsigned("share.coordinator.snapshot.update.records.per.snapshot"),
            cold_snapshot_interval_ms: self.integer("share.coordinator.cold.partition.snapshot.interval.ms"),
            prune_interval_ms: self.integer("share.coordinator.state.topic.prune.interval.ms"),
            write_timeout_ms: self.integer("share.coordinator.write.timeout.ms"),
            compression: codec(self.integer("share.coordinator.state.topic.compression.codec")),
            topic_partitions: i32::try_from(self.integer("share.coordinator.state.topic.num.partitions"))
                .unwrap_or(i32::MAX),
            topic_replication_factor: i16::try_from(self.integer("share.coordinator.state.topic.replication.factor"))
                .unwrap_or(i16::MAX),
            topic_min_isr: self.unsigned("share.coordinator.state.topic.min.isr"),
            topic_segment_bytes: self.unsigned("share.coordinator.state.topic.segment.bytes"),
        }
    }
}
