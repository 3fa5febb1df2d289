//! Consumer configuration.

use alloc::collections::BTreeMap;
use alloc::string::String;

use ottla_protocol::fetch::IsolationLevel;

use super::assignor::Assignor;
use crate::config::{ClientConfig, ConfigError, choices, require, settings};

settings! {
    /// Consumer settings, with Kafka's defaults.
    ConsumerConfig {
        /// Settings common to all clients.
        client: ClientConfig;
        /// The consumer group that shares the partitions and stores the offsets. Without one, nothing is committed.
        "group.id" group_id: String = String::new();
        /// Makes the consumer a static member, which keeps its partitions if it restarts within the session timeout
        /// (KIP-345).
        "group.instance.id" group_instance_id: Option<String> = None;
        /// The rebalance protocol to use.
        "group.protocol" group_protocol: GroupProtocol = GroupProtocol::Classic;
        /// The assignor that the group leader runs. Classic protocol only.
        "partition.assignment.strategy" assignor: Assignor = Assignor::Range;
        /// The name of the server-side assignor. Consumer protocol only.
        "group.remote.assignor" remote_assignor: Option<String> = None;
        /// How long the coordinator waits for a heartbeat before it removes the member. With the consumer protocol, the
        /// broker's setting applies.
        "session.timeout.ms" session_timeout_ms: u32 = 45_000, at least 1;
        /// Interval between heartbeats. With the consumer protocol, the broker's setting applies.
        "heartbeat.interval.ms" heartbeat_interval_ms: u32 = 3_000, at least 1;
        /// Maximum time between calls to `poll`. If it is exceeded, the consumer leaves the group (KIP-62). A static
        /// member's partitions are reassigned only when its session expires.
        "max.poll.interval.ms" max_poll_interval_ms: u32 = 300_000, at least 1;
        /// Maximum number of records that one poll returns.
        "max.poll.records" max_poll_records: u32 = 500, at least 1;
        /// Where to start when there is no committed offset or the position is out of range.
        "auto.offset.reset" auto_offset_reset: AutoOffsetReset = AutoOffsetReset::Latest;
        /// Whether the consumer receives the records of open and aborted transactions.
        "isolation.level" isolation_level: IsolationLevel = IsolationLevel::ReadUncommitted;
        /// Whether positions are committed periodically, before partitions are revoked, and on `close`.
        "enable.auto.commit" enable_auto_commit: bool = true;
        /// Interval between automatic commits.
        "auto.commit.interval.ms" auto_commit_interval_ms: u32 = 5_000;
        /// How long a commit is retried before it fails.
        "default.api.timeout.ms" default_api_timeout_ms: u32 = 60_000, at least 1;
        /// The consumer's rack. The leader may redirect fetches to a replica in the same rack (KIP-392).
        "client.rack" client_rack: Option<String> = None;
        /// Minimum number of bytes that the broker accumulates before it responds to a fetch.
        "fetch.min.bytes" fetch_min_bytes: u32 = 1;
        /// Maximum time that the broker waits for `fetch.min.bytes`.
        "fetch.max.wait.ms" fetch_max_wait_ms: u32 = 500;
        /// Maximum bytes per fetch response. The first batch may exceed the limit (KIP-74).
        "fetch.max.bytes" fetch_max_bytes: u32 = 52_428_800;
        /// Maximum bytes per partition in a fetch response. The first batch may exceed the limit.
        "max.partition.fetch.bytes" max_partition_fetch_bytes: u32 = 1_048_576;
        /// How many responses the consumer fetches ahead from each broker while the application processes an earlier
        /// response. The consumer buffers at most `(1 + depth) × fetch.max.bytes` per broker, not counting paused
        /// partitions. With a depth of 0, it fetches from a broker only after the application has consumed all records
        /// buffered from that broker, like the Java consumer. Not a Kafka setting.
        "fetch.prefetch.depth" prefetch_depth: u32 = 1;
        /// Whether fetches list only the partitions that changed (KIP-227). Not a Kafka setting.
        "enable.fetch.sessions" enable_fetch_sessions: bool = true;
        /// Whether the consumer reports when it reaches the end of a partition. The name is librdkafka's.
        "enable.partition.eof" enable_partition_eof: bool = false;
    }
}

impl ConsumerConfig {
    /// Sets a value by its Kafka config name.
    ///
    /// # Errors
    /// See [`ClientConfig::set`].
    pub fn set(&mut self, key: &str, value: &str) -> Result<(), ConfigError> {
        self.set_own(key, value).unwrap_or_else(|| self.client.set(key, value))
    }

    /// Returns every setting with its value. An unset value is the empty string.
    #[must_use]
    pub fn entries(&self) -> BTreeMap<&'static str, String> {
        self.client.entries().into_iter().chain(self.own_entries()).collect()
    }

    /// Validates the consumer-specific settings.
    ///
    /// # Errors
    /// Fails if a value is out of range, if a static member has no group, or if a classic member's session would expire
    /// between two heartbeats.
    pub fn validate(&self) -> Result<(), ConfigError> {
        self.check_ranges()?;
        require(self.has_group() || self.group_instance_id.is_none(), "group.instance.id requires a group.id.")?;

        require(
            !self.is_classic() || self.heartbeat_interval_ms < self.session_timeout_ms,
            "heartbeat.interval.ms must be less than session.timeout.ms.",
        )
    }

    /// Returns whether a `group.id` is set.
    #[must_use]
    pub const fn has_group(&self) -> bool {
        !self.group_id.is_empty()
    }

    pub(super) fn is_classic(&self) -> bool {
        self.group_protocol == GroupProtocol::Classic
    }

    /// Returns whether the member revokes all its partitions on every rebalance.
    pub(super) fn is_eager(&self) -> bool {
        self.is_classic() && self.assignor != Assignor::CooperativeSticky
    }
}

/// The group rebalance protocol (`group.protocol`).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum GroupProtocol {
    /// All members join a generation, and the group leader assigns the partitions.
    Classic,
    /// The coordinator assigns the partitions and sends the assignments in heartbeat responses (KIP-848).
    Consumer,
}

/// The reset policy for a partition without a valid position (`auto.offset.reset`).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AutoOffsetReset {
    /// Reset to the log start offset.
    Earliest,
    /// Reset to the high watermark or, with `read_committed`, to the last stable offset.
    Latest,
    /// Do not reset. The consumer reports `OFFSET_OUT_OF_RANGE` or a log truncation, and stops fetching the partition
    /// until the application seeks.
    None,
}

choices!(IsolationLevel { "read_uncommitted" => ReadUncommitted, "read_committed" => ReadCommitted });
choices!(GroupProtocol { "classic" => Classic, "consumer" => Consumer });
choices!(AutoOffsetReset { "earliest" => Earliest, "latest" => Latest, "none" => None });
choices!(Assignor {
    "range" => Range,
    "roundrobin" => RoundRobin,
    "sticky" => Sticky,
    "cooperative-sticky" => CooperativeSticky,
});
