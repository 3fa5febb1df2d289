//! Group coordinator settings.

use alloc::format;
use alloc::string::String;
use core::ops::RangeInclusive;

use ottla_protocol::records::Compression;

use super::modern_group::{CONSUMER, GroupKeys, SHARE, STREAMS};
use super::{ConfigMap, ModernGroupSettings, classic_group, consumer_group, group, streams_group};

/// Maps a codec id from the record batch format. As in Kafka, an unknown id means no compression.
pub(super) const fn codec(number: i64) -> Compression {
    match number {
        1 => Compression::Gzip,
        2 => Compression::Snappy,
        3 => Compression::Lz4,
        4 => Compression::Zstd,
        _ => Compression::None,
    }
}

impl GroupsConfig {
    /// Returns the range that the broker allows for a group config, or `None` if the broker sets no range for it.
    #[must_use]
    pub fn bounds(&self, name: &str) -> Option<&RangeInclusive<i32>> {
        if name == group::STREAMS_NUM_STANDBY_REPLICAS.name {
            return Some(&self.streams.standby_replica_counts);
        }
        self.by_type().into_iter().find_map(|(keys, settings)| settings.bounds(keys, name))
    }

    /// Checks that a group's configs let its members send a heartbeat before their session times out.
    pub(crate) fn check_sessions(&self, own: &ConfigMap) -> Result<(), String> {
        for (keys, defaults) in self.by_type() {
            let mut settings = defaults.clone();
            settings.apply(keys, own);
            if settings != *defaults && settings.session_timeout_ms <= settings.heartbeat_interval_ms {
                return Err(format!(
                    "{} must be greater than {}",
                    keys.own_session_timeout, keys.own_heartbeat_interval
                ));
            }
        }

        Ok(())
    }

    const fn by_type(&self) -> [(&GroupKeys, &ModernGroupSettings); 3] {
        [(&CONSUMER, &self.consumer.common), (&SHARE, &self.share), (&STREAMS, &self.streams.common)]
    }
}

/// Group coordinator settings.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GroupsConfig {
    /// Whether `group.coordinator.rebalance.protocols` includes `consumer`.
    pub is_consumer_protocol_enabled: bool,
    /// Whether `group.coordinator.rebalance.protocols` includes `streams`.
    pub is_streams_protocol_enabled: bool,
    /// Settings for classic groups.
    pub classic: classic_group::Settings,
    /// Settings for consumer groups (KIP-848).
    pub consumer: consumer_group::Settings,
    /// Settings for the membership of share groups (KIP-932).
    pub share: ModernGroupSettings,
    /// Settings for streams groups (KIP-1071).
    pub streams: streams_group::Settings,
    /// `ottla.group.lag.interval.ms`.
    pub lag_interval_ms: i64,
    /// `ottla.group.lag.max.empty.groups`.
    pub lag_max_empty_groups: u32,
    /// `offset.metadata.max.bytes`, counted in UTF-16 units.
    pub offset_metadata_max_bytes: u32,
    /// `offsets.commit.timeout.ms`.
    pub offsets_commit_timeout_ms: i64,
    /// `offsets.retention.minutes`, in ms.
    pub offsets_retention_ms: i64,
    /// Whether that property is set. Otherwise offsets stay for as long as their records.
    pub is_offsets_retention_set: bool,
    /// `offsets.retention.check.interval.ms`.
    pub offsets_retention_check_interval_ms: i64,
    /// `offsets.topic.num.partitions`.
    pub offsets_topic_partitions: i32,
    /// `offsets.topic.replication.factor`. The topic is created with fewer replicas if there are fewer brokers.
    pub offsets_topic_replication_factor: i16,
    /// `offsets.topic.segment.bytes`.
    pub offsets_topic_segment_bytes: u32,
    /// `offsets.topic.compression.codec`.
    pub offsets_topic_compression: Compression,
}
