//! The settings of a producer.

use alloc::collections::BTreeMap;
use alloc::string::{String, ToString};
use core::fmt;

use ottla_protocol::records::Compression;

use super::partitioner::Partitioner;
use crate::config::{ClientConfig, ConfigError, Value, choices, require, settings};

/// A broker recognises the last five batches of a producer on a partition, and no earlier ones.
const IDEMPOTENT_IN_FLIGHT_MAX: u32 = 5;

settings! {
    /// The settings of a producer, with Kafka's defaults.
    ProducerConfig {
        /// The settings that all clients have.
        client: ClientConfig;
        /// Who must have a batch before it is acknowledged.
        "acks" acks: Acks = Acks::All;
        /// Whether brokers can recognise a retry (KIP-98). `None`: yes, if the other settings allow it.
        "enable.idempotence" enable_idempotence: Option<bool> = None;
        /// How long a batch waits for more records.
        "linger.ms" linger_ms: u32 = 5;
        /// The size in bytes, before compression, at which a batch leaves without waiting.
        "batch.size" batch_size: u32 = 16_384;
        /// How often a batch is sent again.
        "retries" retries: u32 = i32::MAX.unsigned_abs();
        /// The age at which a batch fails (KIP-91).
        "delivery.timeout.ms" delivery_timeout_ms: u32 = 120_000, at least 1;
        /// How long a record waits for its topic's metadata.
        "max.block.ms" max_block_ms: u32 = 60_000;
        /// How many requests may wait for one broker's responses.
        "max.in.flight.requests.per.connection" max_in_flight: u32 = 5, at least 1;
        /// The most bytes of batches in one request, before compression. It also bounds a record.
        "max.request.size" max_request_size: u32 = 1_048_576, at least 1;
        /// The most bytes of records that the producer holds.
        "buffer.memory" buffer_memory: u32 = 33_554_432;
        /// How batches are compressed.
        "compression.type" compression: Compression = Compression::None;
        /// How a record's partition is chosen.
        "partitioner" partitioner: Partitioner = Partitioner::Murmur2;
    }
}

impl ProducerConfig {
    /// Changes a setting by Kafka's name for it.
    ///
    /// # Errors
    /// As [`ClientConfig::set`].
    pub fn set(&mut self, key: &str, value: &str) -> Result<(), ConfigError> {
        self.set_own(key, value).unwrap_or_else(|| self.client.set(key, value))
    }

    /// Every setting with the value that is in effect.
    #[must_use]
    pub fn entries(&self) -> BTreeMap<&'static str, String> {
        let idempotence = ("enable.idempotence", self.is_idempotent().to_string());
        self.client.entries().into_iter().chain(self.own_entries()).chain([idempotence]).collect()
    }

    /// Whether the producer numbers its batches.
    #[must_use]
    pub fn is_idempotent(&self) -> bool {
        self.enable_idempotence.unwrap_or_else(|| self.check_idempotence().is_ok())
    }

    /// Checks the producer's own settings against each other.
    ///
    /// # Errors
    /// When a value is out of range, or idempotence is asked for and another setting rules it out.
    pub fn validate(&self) -> Result<(), ConfigError> {
        self.check_ranges()?;
        if self.is_idempotent() { self.check_idempotence() } else { Ok(()) }
    }

    fn check_idempotence(&self) -> Result<(), ConfigError> {
        require(self.acks == Acks::All, "enable.idempotence=true needs acks=all.")?;
        require(self.retries > 0, "enable.idempotence=true needs retries above 0.")?;
        require(
            self.max_in_flight <= IDEMPOTENT_IN_FLIGHT_MAX,
            "enable.idempotence=true needs max.in.flight.requests.per.connection of at most 5.",
        )
    }
}

/// Who must have a batch before it is acknowledged. It displays as the setting's value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[repr(i16)]
pub enum Acks {
    /// Nobody: the broker does not respond.
    None = 0,
    /// The leader.
    Leader = 1,
    /// All in-sync replicas.
    All = -1,
}

impl fmt::Display for Acks {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.show())
    }
}

choices!(Acks { "0" => None, "1" => Leader, "all" | "-1" => All });
choices!(Compression { "none" => None, "gzip" => Gzip, "snappy" => Snappy, "lz4" => Lz4, "zstd" => Zstd });
choices!(Partitioner { "murmur2" => Murmur2, "crc32" => Crc32, "round_robin" => RoundRobin });
