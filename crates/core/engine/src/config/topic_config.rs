//! The typed configuration of a topic, resolved from its layers.

use alloc::format;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_config::balancer::AUTO_REPLICATION;
use ottla_config::replication::MinInsyncReplicas;
use ottla_config::topic::hold::Hold;
use ottla_config::topic::retention::RetentionPolicy;
use ottla_protocol::records::{
    Compression, MAX_DECOMPRESSED_BYTES, SchemaRule, SubjectNameStrategy, TargetCompression, TimestampType,
};
use ottla_storage_api::log::{AgeBasis, CleanupPolicy, FlushScope, LogConfig, Tiering};

use super::layers::{ConfigMap, Layers, Source};
use super::memory::MemoryConfig;
use super::reader::Reader;
use super::remote_storage::REMOTE_STORAGE_URL;
use super::value::FromConfig;
use super::{Defaults, Key, ThrottledReplicas, broker, topic};

/// Kafka's default for `max.decompressed.message.bytes`.
const UNLIMITED_DECOMPRESSION: u32 = 2_147_483_639;

/// The retention, the local retention and the copy lag.
const TIME_LIMITS: [Key<i64>; 3] = [topic::RETENTION_MS, topic::LOCAL_RETENTION_MS, topic::REMOTE_COPY_LAG_MS];
const SIZE_LIMITS: [Key<i64>; 3] = [topic::RETENTION_BYTES, topic::LOCAL_RETENTION_BYTES, topic::REMOTE_COPY_LAG_BYTES];

/// The effective configuration of a topic.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TopicConfig {
    /// The configuration of each partition's log.
    pub log: Arc<LogConfig>,
    /// Whether the topic is hidden until its restore is complete (ADR 0028).
    pub is_restoring: bool,
    /// Which records the topic keeps. `log` has the same limits.
    pub retention: Arc<RetentionPolicy>,
    /// `min.insync.replicas`.
    pub min_insync_replicas: MinInsyncReplicas,
    /// `unclean.leader.election.enable`.
    pub unclean_leader_election_enable: bool,
    /// `errors.deadletterqueue.group.enable`.
    pub accepts_dead_letters: bool,
    /// `max.decompressed.message.bytes`.
    pub max_decompressed_message_bytes: u32,
    /// How keys are validated against the schema registry, if at all.
    pub key_schema: Option<SchemaRule>,
    /// How values are validated against the schema registry, if at all.
    pub value_schema: Option<SchemaRule>,
    /// `leader.replication.throttled.replicas` and the balancer's moves, or `None` if there are none.
    pub leader_throttled_replicas: Option<Arc<ThrottledReplicas>>,
    /// `follower.replication.throttled.replicas` and the balancer's moves, or `None` if there are none.
    pub follower_throttled_replicas: Option<Arc<ThrottledReplicas>>,
}

impl TopicConfig {
    /// Returns the groups for which retention waits (ADR 0048).
    #[must_use]
    pub fn hold(&self) -> Option<&Hold> {
        self.retention.hold.as_ref()
    }

    /// Keeps all records that no request deletes.
    pub(crate) fn remove_limits(&mut self) {
        self.retention = Arc::new(RetentionPolicy::clone(&self.retention).without_limits());

        let log = Arc::make_mut(&mut self.log);
        log.retention_bytes = None;
        log.retention_ms = None;
    }

    /// Returns the size up to which a produced batch may be decompressed, in bytes.
    pub(crate) fn decompression_limit(&self, memory: &MemoryConfig) -> u64 {
        let limit_bytes = match self.max_decompressed_message_bytes {
            UNLIMITED_DECOMPRESSION => memory.decompressed_batch_bytes,
            configured => configured.into(),
        };
        limit_bytes.min(MAX_DECOMPRESSED_BYTES)
    }
}

/// The topic configs that the controller needs for leader election.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ElectionConfig {
    /// `min.insync.replicas`.
    pub min_insync_replicas: MinInsyncReplicas,
    /// `unclean.leader.election.enable`.
    pub unclean_leader_election_enable: bool,
}

impl ElectionConfig {
    /// The names of these topic configs, and of the config that their defaults depend on.
    pub const KEYS: [&'static str; 3] =
        [topic::MIN_INSYNC_REPLICAS.name, topic::UNCLEAN_LEADER_ELECTION_ENABLE.name, AUTO_REPLICATION];
}

/// Reads one topic's settings through the layers.
pub(super) struct TopicReader<'a> {
    layers: &'a Layers<'a>,
    overrides: &'a ConfigMap,
}

impl TopicReader<'_> {
    fn read(&self) -> TopicConfig {
        let retention = self.retention();
        let is_tiered = self.get(topic::REMOTE_STORAGE_ENABLE);
        let policy = CleanupPolicy {
            delete: retention.deletes,
            // A tiered topic can only inherit this. Ending the tiering instead would delete its remote records.
            compact: retention.compacts && !is_tiered,
        };

        let max_compaction_lag_ms = self.bounded(topic::MAX_COMPACTION_LAG_MS);
        // The active segment is never compacted, so in a compacted topic it must roll within `max.compaction.lag.ms`
        // (KIP-354).
        let segment_ms_max = if policy.compact { max_compaction_lag_ms.unwrap_or(i64::MAX) } else { i64::MAX };
        let log = LogConfig {
            cleanup_policy: policy,
            compression: self.compression(),
            delete_retention_ms: self.get(topic::DELETE_RETENTION_MS),
            file_delete_delay_ms: self.get(topic::FILE_DELETE_DELAY_MS),
            flush_messages: self.bounded(topic::FLUSH_MESSAGES).map(i64::unsigned_abs),
            flush_ms: self.bounded(topic::FLUSH_MS),
            flush_scope: self.flush_scope(),
            index_interval_bytes: self.unsigned(topic::INDEX_INTERVAL_BYTES),
            max_compaction_lag_ms,
            max_message_bytes: self.unsigned(topic::MAX_MESSAGE_BYTES),
            timestamp_after_max_ms: self.get(topic::MESSAGE_TIMESTAMP_AFTER_MAX_MS),
            timestamp_before_max_ms: self.get(topic::MESSAGE_TIMESTAMP_BEFORE_MAX_MS),
            timestamp_type: self.timestamp_type(),
            min_cleanable_dirty_ratio_ppm: self.parts_per_million(topic::MIN_CLEANABLE_DIRTY_RATIO),
            min_compaction_lag_ms: self.get(topic::MIN_COMPACTION_LAG_MS),
            preallocate: self.get(topic::PREALLOCATE),
            retention_bytes: retention.max_bytes,
            retention_ms: retention.max_age_ms.map(u64::cast_signed),
            age_basis: match self.layers.defaults() {
                Defaults::Ottla => AgeBasis::Arrival,
                Defaults::Kafka => AgeBasis::Timestamp,
            },
            segment_bytes: match self.unsigned(topic::INTERNAL_SEGMENT_BYTES) {
                0 => self.unsigned(topic::SEGMENT_BYTES),
                internal => internal,
            },
            segment_index_bytes: self.unsigned(topic::SEGMENT_INDEX_BYTES),
            segment_jitter_ms: self.get(topic::SEGMENT_JITTER_MS),
            segment_ms: self.get(topic::SEGMENT_MS).min(segment_ms_max),
            tiering: is_tiered.then(|| self.tiering()),
        };

        let mut config = TopicConfig {
            log: Arc::new(log),
            is_restoring: self.overrides.contains_key(topic::restore::RESTORE_ID),
            retention: Arc::new(retention),
            min_insync_replicas: self.layers.min_insync_replicas(self.overrides),
            unclean_leader_election_enable: self.get(topic::UNCLEAN_LEADER_ELECTION_ENABLE),
            accepts_dead_letters: self.get(topic::ERRORS_DEADLETTERQUEUE_GROUP_ENABLE),
            max_decompressed_message_bytes: self.unsigned(topic::MAX_DECOMPRESSED_MESSAGE_BYTES),
            key_schema: self.schema_rule(
                topic::CONFLUENT_KEY_SCHEMA_VALIDATION,
                topic::CONFLUENT_KEY_SUBJECT_NAME_STRATEGY,
                topic::OTTLA_KEY_PAYLOAD_VALIDATION,
            ),
            value_schema: self.schema_rule(
                topic::CONFLUENT_VALUE_SCHEMA_VALIDATION,
                topic::CONFLUENT_VALUE_SUBJECT_NAME_STRATEGY,
                topic::OTTLA_VALUE_PAYLOAD_VALIDATION,
            ),
            leader_throttled_replicas: self.throttled_replicas(
                topic::LEADER_REPLICATION_THROTTLED_REPLICAS,
                broker::LEADER_REPLICATION_THROTTLED_RATE,
            ),
            follower_throttled_replicas: self.throttled_replicas(
                topic::FOLLOWER_REPLICATION_THROTTLED_REPLICAS,
                broker::FOLLOWER_REPLICATION_THROTTLED_RATE,
            ),
        };

        if config.is_restoring {
            // Only the restore deletes records, to set the log start offset. Tiering continues, because the topic may
            // be larger than the disks.
            config.remove_limits();
            Arc::make_mut(&mut config.log).cleanup_policy = CleanupPolicy { delete: true, compact: false };
        }
        config
    }

    fn retention(&self) -> RetentionPolicy {
        let hold = Hold::of(self.get(topic::OTTLA_RETENTION_HOLD_GROUPS), self.hold_active_ms());
        let cleanup_policy = self.get(topic::CLEANUP_POLICY);
        RetentionPolicy::new(&cleanup_policy, self.get(topic::RETENTION_MS), self.get(topic::RETENTION_BYTES), hold)
    }

    /// Whoever chooses a retention gets exactly that, unless they ask for the wait too.
    fn hold_active_ms(&self) -> u64 {
        let has_chosen_retention = self.is_set(topic::RETENTION_MS) || self.is_set(topic::RETENTION_BYTES);
        if has_chosen_retention && !self.is_set(topic::OTTLA_RETENTION_HOLD_ACTIVE_MS) {
            return 0;
        }
        self.get(topic::OTTLA_RETENTION_HOLD_ACTIVE_MS).unsigned_abs()
    }

    fn is_set<T>(&self, key: Key<T>) -> bool {
        let own = Some((self.overrides, Source::DynamicTopic));
        self.layers.effective(key.definition, own).is_some_and(|(_, source)| source != Source::Default)
    }

    fn flush_scope(&self) -> FlushScope {
        let flushes_each_append = self.get(topic::FLUSH_MESSAGES) == 1 || self.get(topic::FLUSH_MS) == 0;
        if self.get(topic::OTTLA_FLUSH_BEFORE_ACK) || flushes_each_append {
            FlushScope::Everything
        } else {
            FlushScope::Essential
        }
    }

    fn tiering(&self) -> Tiering {
        let [(local_ms, lag_ms), (local_bytes, lag_bytes)] = [TIME_LIMITS, SIZE_LIMITS].map(|keys| {
            let [_, local, lag] = self.limits(keys).map(|limit| (limit >= 0).then_some(limit));
            (local, lag.or(local))
        });
        Tiering {
            local_retention_bytes: local_bytes.map(i64::unsigned_abs),
            local_retention_ms: local_ms,
            copy_lag_bytes: lag_bytes.map(i64::unsigned_abs),
            copy_lag_ms: lag_ms,
            is_copy_disabled: self.get(topic::REMOTE_LOG_COPY_DISABLE),
        }
    }

    /// Returns the retention, the local retention with -2 resolved, and the copy lag.
    fn limits(&self, keys: [Key<i64>; 3]) -> [i64; 3] {
        let [total, local, lag] = keys.map(|key| self.get(key));
        [total, if local == -2 { total } else { local }, lag]
    }

    /// Checks the rules of KIP-405, KIP-950 and KIP-1241.
    fn check_tiering(&self, has_store: bool) -> Result<(), String> {
        if !has_store {
            return Err(format!(
                "Tiered Storage functionality is disabled in the broker. Set {REMOTE_STORAGE_URL} on all brokers and \
                 controllers first."
            ));
        }

        if self.get(topic::CLEANUP_POLICY).iter().any(|policy| policy == "compact") {
            return Err(
                "Remote log storage only supports topics with cleanup.policy=delete or cleanup.policy being an \
                empty list."
                    .into(),
            );
        }

        for (unit, keys) in [("ms", TIME_LIMITS), ("bytes", SIZE_LIMITS)] {
            let [total, local, lag] = self.limits(keys);
            if total >= 0 && !(0..=total).contains(&local) {
                return Err(format!("local.retention.{unit} ({local}) must not exceed retention.{unit} ({total})"));
            }
            if local >= 0 && lag > local {
                return Err(format!("remote.copy.lag.{unit} ({lag}) must not exceed the local retention ({local})"));
            }

            if local != total && self.get(topic::REMOTE_LOG_COPY_DISABLE) {
                return Err(format!(
                    "With remote.log.copy.disable=true, local.retention.{unit} must be -2 or equal retention.{unit}"
                ));
            }
        }

        Ok(())
    }

    fn throttled_replicas(&self, replicas: Key<Vec<String>>, rate: Key<i64>) -> Option<Arc<ThrottledReplicas>> {
        let mut items = self.get(replicas);
        // As in Apache Kafka, the list has no effect without a rate. The balancer's rate is only for its own moves.
        if !items.is_empty() && !(Reader { layers: *self.layers }).is_set(rate) {
            items.clear();
        }

        let moving = self.get(topic::OTTLA_BALANCER_MOVING_PARTITIONS);
        if items.is_empty() && moving.is_empty() {
            return None;
        }

        let replicas = ThrottledReplicas::parse(&items).expect("the validator uses the same parser");
        Some(Arc::new(replicas.with_partitions(moving.iter().filter_map(|index| index.parse().ok()))))
    }

    fn schema_rule(
        &self,
        checks_ids: Key<bool>,
        strategy: Key<Option<String>>,
        checks_payload: Key<bool>,
    ) -> Option<SchemaRule> {
        let validates_payload = self.get(checks_payload);
        if !validates_payload && !self.get(checks_ids) {
            return None;
        }

        let strategy = self.get(strategy).and_then(|class| SubjectNameStrategy::from_class_name(&class));
        Some(SchemaRule { strategy: strategy.expect("the validator accepts only class names"), validates_payload })
    }

    fn get<T: FromConfig>(&self, key: Key<T>) -> T {
        let own = Some((self.overrides, Source::DynamicTopic));
        T::from_config(self.layers.effective(key.definition, own).map(|(value, _)| value))
    }

    fn unsigned(&self, key: Key<i32>) -> u32 {
        u32::try_from(self.get(key)).unwrap_or(0)
    }

    /// Returns `None` for `i64::MAX`, which means no limit.
    fn bounded(&self, key: Key<i64>) -> Option<i64> {
        let value = self.get(key);
        (value != i64::MAX).then_some(value)
    }

    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "the ratio is in 0..=1")]
    fn parts_per_million(&self, key: Key<f64>) -> u32 {
        (self.get(key) * 1e6) as u32
    }

    fn compression(&self) -> TargetCompression {
        let level = |key: Key<i32>| Some(self.get(key));
        let codec = self.get(topic::COMPRESSION_TYPE).unwrap_or_default();
        let (codec, level) = match codec.as_str() {
            "uncompressed" => (Compression::None, None),
            "gzip" => (Compression::Gzip, level(topic::COMPRESSION_GZIP_LEVEL).filter(|level| *level != -1)),
            "snappy" => (Compression::Snappy, None),
            "lz4" => (Compression::Lz4, level(topic::COMPRESSION_LZ4_LEVEL)),
            "zstd" => (Compression::Zstd, level(topic::COMPRESSION_ZSTD_LEVEL)),
            _ => return TargetCompression::Producer,
        };
        TargetCompression::Codec { codec, level }
    }

    fn timestamp_type(&self) -> TimestampType {
        if self.get(topic::MESSAGE_TIMESTAMP_TYPE).as_deref() == Some("LogAppendTime") {
            TimestampType::LogAppendTime
        } else {
            TimestampType::CreateTime
        }
    }
}

impl Layers<'_> {
    /// Checks the configs of a topic with these overrides for conflicts with each other. `previous` are the overrides
    /// that they replace, and `has_store` is whether the node has remote storage.
    ///
    /// # Errors
    ///
    /// Returns a message for the client.
    pub(crate) fn check_topic(
        &self,
        overrides: &ConfigMap,
        previous: &ConfigMap,
        has_store: bool,
    ) -> Result<(), String> {
        let [topic, previous] = [overrides, previous].map(|overrides| TopicReader { layers: self, overrides });
        let min = topic.get(topic::MIN_COMPACTION_LAG_MS);
        let max = topic.get(topic::MAX_COMPACTION_LAG_MS);
        if min > max {
            return Err(format!("min.compaction.lag.ms ({min}) must not exceed max.compaction.lag.ms ({max})"));
        }

        let was_tiered = previous.get(topic::REMOTE_STORAGE_ENABLE);
        if topic.get(topic::REMOTE_STORAGE_ENABLE) {
            topic.check_tiering(has_store || was_tiered)
        } else if was_tiered && !topic.get(topic::REMOTE_LOG_DELETE_ON_DISABLE) {
            Err("It is invalid to disable remote storage without deleting remote data. To keep the records and stop \
                uploading, set remote.log.copy.disable=true. To delete them, also set \
                remote.log.delete.on.disable=true."
                .into())
        } else {
            Ok(())
        }
    }

    /// Returns the effective configuration of a topic with these overrides.
    #[must_use]
    pub fn topic_config(&self, overrides: &ConfigMap) -> TopicConfig {
        TopicReader { layers: self, overrides }.read()
    }

    /// Returns the `ottla.retention.hold.active.ms` of a topic with these overrides.
    pub(crate) fn hold_active_ms(&self, overrides: &ConfigMap) -> u64 {
        TopicReader { layers: self, overrides }.hold_active_ms()
    }

    /// Returns the leader election settings of a topic with these overrides.
    #[must_use]
    pub fn election_config(&self, overrides: &ConfigMap) -> ElectionConfig {
        let topic = TopicReader { layers: self, overrides };
        ElectionConfig {
            min_insync_replicas: self.min_insync_replicas(overrides),
            unclean_leader_election_enable: topic.get(topic::UNCLEAN_LEADER_ELECTION_ENABLE),
        }
    }
}
