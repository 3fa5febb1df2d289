//! Per-log configuration, named after Kafka's topic configs.

use ottla_protocol::records::{TargetCompression, TimestampType};

use super::retention::AgeBasis;

/// `cleanup.policy`. If both flags are false, records are retained indefinitely (KIP-1161).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CleanupPolicy {
    /// Old segments are deleted by time and size.
    pub delete: bool,
    /// Superseded values of a key are removed.
    pub compact: bool,
}

/// The records that every in-sync replica flushes before they are committed (ADR 0043). `flush.messages` and `flush.ms`
/// add flushes to any scope.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FlushScope {
    /// None, as in Apache Kafka. For a node whose data need not survive a power loss.
    Nothing,
    /// Those whose loss would take more than recent records: transactions, and the copy of another replica.
    Essential,
    /// All of them.
    Everything,
}

/// The configs of a log whose closed segments are uploaded to remote storage (KIP-405, KIP-1241). `None` means no
/// limit.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Tiering {
    /// `local.retention.bytes`, with -2 resolved.
    pub local_retention_bytes: Option<u64>,
    /// `local.retention.ms`, with -2 resolved.
    pub local_retention_ms: Option<i64>,
    /// `remote.copy.lag.bytes`, with -1 resolved.
    pub copy_lag_bytes: Option<u64>,
    /// `remote.copy.lag.ms`, with -1 resolved.
    pub copy_lag_ms: Option<i64>,
    /// `remote.log.copy.disable`.
    pub is_copy_disabled: bool,
}

/// The topic configs that apply to a single log. Sizes are in bytes and times in ms. `None` means no limit.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LogConfig {
    /// `cleanup.policy`.
    pub cleanup_policy: CleanupPolicy,
    /// `compression.type` with its level.
    pub compression: TargetCompression,
    /// `delete.retention.ms`.
    pub delete_retention_ms: i64,
    /// `file.delete.delay.ms`.
    pub file_delete_delay_ms: i64,
    /// `flush.messages`.
    pub flush_messages: Option<u64>,
    /// `flush.ms`.
    pub flush_ms: Option<i64>,
    /// What `ottla.flush.before.ack` means for this log.
    pub flush_scope: FlushScope,
    /// `index.interval.bytes`.
    pub index_interval_bytes: u32,
    /// `max.compaction.lag.ms`.
    pub max_compaction_lag_ms: Option<i64>,
    /// `max.message.bytes`.
    pub max_message_bytes: u32,
    /// `message.timestamp.after.max.ms`.
    pub timestamp_after_max_ms: i64,
    /// `message.timestamp.before.max.ms`.
    pub timestamp_before_max_ms: i64,
    /// `message.timestamp.type`.
    pub timestamp_type: TimestampType,
    /// `min.cleanable.dirty.ratio`, in millionths.
    pub min_cleanable_dirty_ratio_ppm: u32,
    /// `min.compaction.lag.ms`.
    pub min_compaction_lag_ms: i64,
    /// `preallocate`.
    pub preallocate: bool,
    /// `retention.bytes`.
    pub retention_bytes: Option<u64>,
    /// `retention.ms`.
    pub retention_ms: Option<i64>,
    /// From when `retention.ms` counts.
    pub age_basis: AgeBasis,
    /// `segment.bytes`.
    pub segment_bytes: u32,
    /// `segment.index.bytes`.
    pub segment_index_bytes: u32,
    /// `segment.jitter.ms`.
    pub segment_jitter_ms: i64,
    /// `segment.ms`.
    pub segment_ms: i64,
    /// Set if `remote.storage.enable` is.
    pub tiering: Option<Tiering>,
}

impl LogConfig {
    /// Returns whether every acknowledgement waits for the commit, even with `acks=1` (ADR 0043).
    #[must_use]
    pub fn has_durable_acks(&self) -> bool {
        self.flush_scope == FlushScope::Everything
    }

    /// Returns whether appends are usually flushed soon, so that it pays to share their flushes among logs.
    #[must_use]
    pub fn is_flushed_often(&self) -> bool {
        self.flush_scope == FlushScope::Everything || self.flush_messages.is_some() || self.flush_ms.is_some()
    }
}

impl Default for LogConfig {
    /// Kafka 4.4's defaults.
    fn default() -> Self {
        Self {
            cleanup_policy: CleanupPolicy { delete: true, compact: false },
            compression: TargetCompression::Producer,
            delete_retention_ms: 86_400_000,
            file_delete_delay_ms: 60_000,
            flush_messages: None,
            flush_ms: None,
            flush_scope: FlushScope::Nothing,
            index_interval_bytes: 4096,
            max_compaction_lag_ms: None,
            max_message_bytes: 1_048_588,
            timestamp_after_max_ms: 3_600_000,
            timestamp_before_max_ms: i64::MAX,
            timestamp_type: TimestampType::CreateTime,
            min_cleanable_dirty_ratio_ppm: 500_000,
            min_compaction_lag_ms: 0,
            preallocate: false,
            retention_bytes: None,
            retention_ms: Some(604_800_000),
            age_basis: AgeBasis::Timestamp,
            segment_bytes: 1_073_741_824,
            segment_index_bytes: 10_485_760,
            segment_jitter_ms: 0,
            segment_ms: 604_800_000,
            tiering: None,
        }
    }
}
