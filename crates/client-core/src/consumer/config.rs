//! The settings of a consumer.

use alloc::collections::BTreeMap;
use alloc::string::String;

use super::assignor::Assignor;
use crate::config::{ClientConfig, ConfigError, choices, require, settings};

settings! {
    /// The settings of a consumer, with Kafka's defaults.
    ConsumerConfig {
        /// The settings that all clients have.
        client: ClientConfig;
        /// The consumer's group. It must be given.
        "group.id" group_id: String = String::new();
        /// Makes it a static member, which keeps its partitions over a restart (KIP-345).
        "group.instance.id" group_instance_id: Option<String> = None;
        /// How it takes part in the group.
        "group.protocol" group_protocol: GroupProtocol = GroupProtocol::Classic;
        /// How the group's leader assigns partitions. Only for the classic protocol.
        "partition.assignment.strategy" assignor: Assignor = Assignor::Range;
        /// The name of the coordinator's assignor. Only for the consumer protocol.
        "group.remote.assignor" remote_assignor: Option<String> = None;
        /// How long the coordinator waits for a heartbeat. With the consumer protocol the coordinator decides.
        "session.timeout.ms" session_timeout_ms: u32 = 45_000, at least 1;
        /// The time between heartbeats. With the consumer protocol the coordinator decides.
        "heartbeat.interval.ms" heartbeat_interval_ms: u32 = 3_000, at least 1;
        /// How long the application may stay away from `poll`. Then the consumer leaves its group (KIP-62).
        "max.poll.interval.ms" max_poll_interval_ms: u32 = 300_000, at least 1;
        /// The most records that one poll gives.
        "max.poll.records" max_poll_records: u32 = 500, at least 1;
        /// Where to read without a committed offset, or when the position is not in the log.
        "auto.offset.reset" auto_offset_reset: AutoOffsetReset = AutoOffsetReset::Latest;
        /// Whether positions are committed at intervals, before partitions are revoked, and at `close`.
        "enable.auto.commit" enable_auto_commit: bool = true;
        /// The time between automatic commits.
        "auto.commit.interval.ms" auto_commit_interval_ms: u32 = 5_000;
        /// How long a commit is retried.
        "default.api.timeout.ms" default_api_timeout_ms: u32 = 60_000, at least 1;
        /// Where the consumer is. A leader may send it to a replica in that rack (KIP-392).
        "client.rack" client_rack: Option<String> = None;
        /// How many bytes a broker waits for before it answers a fetch.
        "fetch.min.bytes" fetch_min_bytes: u32 = 1;
        /// How long a broker waits for them.
        "fetch.max.wait.ms" fetch_max_wait_ms: u32 = 500;
        /// The most bytes in one response. Its first batch may be larger (KIP-74).
        "fetch.max.bytes" fetch_max_bytes: u32 = 52_428_800;
        /// The most bytes of one partition in a response, with the same exception.
        "max.partition.fetch.bytes" max_partition_fetch_bytes: u32 = 1_048_576;
    }
}

impl ConsumerConfig {
    /// Changes a setting by Kafka's name for it.
    ///
    /// # Errors
    /// As [`ClientConfig::set`].
    pub fn set(&mut self, key: &str, value: &str) -> Result<(), ConfigError> {
        self.set_own(key, value).unwrap_or_else(|| self.client.set(key, value))
    }

    /// Every setting with its value. The value is empty where there is none.
    #[must_use]
    pub fn entries(&self) -> BTreeMap<&'static str, String> {
        self.client.entries().into_iter().chain(self.own_entries()).collect()
    }

    /// Checks the consumer's own settings against each other.
    ///
    /// # Errors
    /// When a value is out of range, or the session would end between two heartbeats.
    pub fn validate(&self) -> Result<(), ConfigError> {
        self.check_ranges()?;
        require(
            !self.is_classic() || self.heartbeat_interval_ms < self.session_timeout_ms,
            "heartbeat.interval.ms must be below session.timeout.ms.",
        )
    }

    pub(super) fn is_classic(&self) -> bool {
        self.group_protocol == GroupProtocol::Classic
    }

    /// Whether a member gives up all its partitions for every rebalance.
    pub(super) fn is_eager(&self) -> bool {
        self.is_classic() && self.assignor != Assignor::CooperativeSticky
    }
}

/// How a consumer takes part in its group.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum GroupProtocol {
    /// All members join a generation, and one of them assigns the partitions.
    Classic,
    /// The coordinator assigns the partitions, and tells each member in its heartbeats (KIP-848).
    Consumer,
}

/// Where to read without a valid position.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AutoOffsetReset {
    /// At the log start offset.
    Earliest,
    /// At the high watermark.
    Latest,
    /// Nowhere: the consumer reports `OFFSET_OUT_OF_RANGE` or a log truncation, and the partition waits for a seek.
    None,
}

choices!(GroupProtocol { "classic" => Classic, "consumer" => Consumer });
choices!(AutoOffsetReset { "earliest" => Earliest, "latest" => Latest, "none" => None });
choices!(Assignor {
    "range" => Range,
    "roundrobin" => RoundRobin,
    "sticky" => Sticky,
    "cooperative-sticky" => CooperativeSticky,
});
