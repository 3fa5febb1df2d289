//! The configs of a simulation with tiered storage (KIP-405).

use crate::planned_topic::PlannedTopic;
use crate::random::Random;

/// The use of remote storage.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PlannedTiering {
    /// `ottla.backup.interval.ms`, or 0 without backups.
    pub backup_interval_ms: u64,
    /// `ottla.backup.retention.ms`.
    pub backup_retention_ms: u64,
    /// `rsm.config.chunk.size`.
    pub chunk_bytes: u32,
    /// `ottla.remote.storage.cache.bytes`.
    pub cache_bytes: u64,
    /// `remote.log.manager.task.interval.ms`.
    pub max_backoff_ms: u64,
    /// The partition count of `__remote_log_metadata`.
    pub metadata_partitions: u32,
    /// `follower.fetch.last.tiered.offset.enable`.
    pub skips_uploaded_records: bool,
    /// `remote.log.manager.copy.max.bytes.per.second`, and the same limit for reads.
    pub bytes_per_second: u64,
}

impl PlannedTiering {
    /// Returns the settings for a seed, and makes all `topics` tiered that are not compacted.
    pub(super) fn of(seed: u64, topics: &mut [PlannedTopic]) -> Self {
        let mut random = Random::stream(seed, "tiering");
        for topic in topics.iter_mut().filter(|topic| !topic.is_compacted()) {
            // Each node has its own `log.roll.ms` instead, so that the replicas roll at different offsets.
            topic.configs.retain(|(name, _)| *name != "segment.ms");
            topic.configs.push(("remote.storage.enable", "true".to_owned()));
            topic.configs.push(match random.below(3) {
                0 => ("local.retention.bytes", random.pick(&[0, 1, 8_000]).to_string()),
                _ => ("local.retention.ms", random.between(1, 1_500).to_string()),
            });

            if random.chance(1, 4) && topic.setting("local.retention.ms").is_some() {
                topic.configs.push(("remote.copy.lag.ms", "-1".to_owned()));
            }
        }

        let has_backups = random.chance(1, 2) || !topics.iter().any(PlannedTopic::is_tiered);
        Self {
            backup_interval_ms: if has_backups { random.between(500, 3_000) } else { 0 },
            chunk_bytes: *random.pick(&[500, 4_000, 50_000]),
            cache_bytes: *random.pick(&[200_000, 10_000_000]),
            max_backoff_ms: 1_000,
            metadata_partitions: *random.pick(&[1, 2]),
            skips_uploaded_records: random.chance(1, 2),
            bytes_per_second: *random.pick(&[300_000, 1 << 40, 1 << 40]),
            backup_retention_ms: *random.pick(&[0, 0, 2_000, 6_000, 86_400_000]),
        }
    }

    /// Sets the properties of one node.
    pub(super) fn configure(self, replicas: i16, roll_ms: u64, set: &mut impl FnMut(&str, &str)) {
        set("ottla.remote.storage.url", "s3://bucket");
        set("ottla.remote.storage.cache.bytes", &self.cache_bytes.to_string());
        set("ottla.backup.interval.ms", &self.backup_interval_ms.to_string());
        set("ottla.backup.retention.ms", &self.backup_retention_ms.to_string());
        set("rsm.config.chunk.size", &self.chunk_bytes.to_string());
        set("rlmm.config.remote.log.metadata.topic.num.partitions", &self.metadata_partitions.to_string());

        set("rlmm.config.remote.log.metadata.topic.replication.factor", &replicas.to_string());
        set("rlmm.config.remote.log.metadata.topic.min.isr", if replicas > 2 { "2" } else { "1" });
        set("follower.fetch.last.tiered.offset.enable", &self.skips_uploaded_records.to_string());
        set("remote.log.manager.copy.max.bytes.per.second", &self.bytes_per_second.to_string());
        set("remote.log.manager.fetch.max.bytes.per.second", &self.bytes_per_second.to_string());
        set("remote.log.manager.task.interval.ms", &self.max_backoff_ms.to_string());
        set("log.roll.ms", &roll_ms.to_string());
    }
}
