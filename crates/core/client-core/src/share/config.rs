//! Share consumer configuration.

use alloc::collections::BTreeMap;
use alloc::string::String;

use crate::config::{ClientConfig, ConfigError, choices, require, settings};

settings! {
    /// Share consumer settings, with Kafka's defaults. The start position, the isolation level, the lock duration and
    /// the delivery limit are configs of the group, not of its members.
    ShareConsumerConfig {
        /// Settings common to all clients.
        client: ClientConfig;
        /// The share group. Required.
        "group.id" group_id: String = String::new();
        /// Whether a record is accepted unless the application acknowledges it otherwise.
        "share.acknowledgement.mode" acknowledgement_mode: AcknowledgementMode = AcknowledgementMode::Implicit;
        /// Whether a fetch may acquire more records than the application asks for.
        "share.acquire.mode" acquire_mode: AcquireMode = AcquireMode::BatchOptimized;
        /// Maximum time between receive calls. If it is exceeded, the consumer leaves the group until the next call, so
        /// that other members get its partitions.
        "max.poll.interval.ms" max_poll_interval_ms: u32 = 300_000, at least 1;
        /// Maximum number of records that one call returns, and the number that one fetch asks for.
        "max.poll.records" max_poll_records: u32 = 500, at least 1;
        /// The consumer's rack, which is reported to the group coordinator.
        "client.rack" client_rack: Option<String> = None;
        /// Minimum number of bytes that the broker accumulates before it responds to a fetch.
        "fetch.min.bytes" fetch_min_bytes: u32 = 1;
        /// Maximum time that the broker waits for `fetch.min.bytes`. Acknowledgements wait behind a pending fetch.
        "fetch.max.wait.ms" fetch_max_wait_ms: u32 = 500;
        /// Maximum bytes per fetch response. The first batch may exceed the limit (KIP-74).
        "fetch.max.bytes" fetch_max_bytes: u32 = 52_428_800, at least 1;
    }
}

impl ShareConsumerConfig {
    /// Sets a value by its Kafka config name.
    ///
    /// # Errors
    /// See [`ClientConfig::set`].
    pub fn set(&mut self, key: &str, value: &str) -> Result<(), ConfigError> {
        self.set_own(key, value).unwrap_or_else(|| self.client.set(key, value))
    }

    pub(super) fn validate(&self) -> Result<(), ConfigError> {
        self.check_ranges()?;
        require(!self.group_id.is_empty(), "A share consumer requires a group.id.")
    }
}

/// What happens to a record that the application does not acknowledge (`share.acknowledgement.mode`).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AcknowledgementMode {
    /// The next receive call or commit accepts it.
    Implicit,
    /// It stays locked until its lock expires or the consumer closes.
    Explicit,
}

/// How many records a fetch acquires (`share.acquire.mode`, KIP-1206).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AcquireMode {
    /// About `max.poll.records` from each broker, rounded up to whole record batches.
    BatchOptimized,
    /// At most as many as the receive call asks for, from one broker at a time. Requires ShareFetch v2.
    RecordLimit,
}

choices!(AcknowledgementMode { "implicit" => Implicit, "explicit" => Explicit });
choices!(AcquireMode { "batch_optimized" => BatchOptimized, "record_limit" => RecordLimit });
