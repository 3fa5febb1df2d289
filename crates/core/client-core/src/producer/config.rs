//! Producer configuration.

use alloc::collections::BTreeMap;
use alloc::string::{String, ToString};
use core::fmt;

use ottla_protocol::records::Compression;

use super::partitioner::Partitioner;
use crate::config::{ClientConfig, ConfigError, Value, choices, require, settings};

/// Brokers deduplicate only the last five batches per producer and partition.
const IDEMPOTENT_IN_FLIGHT_MAX: u32 = 5;

settings! {
    /// Producer settings, with Kafka's defaults.
    ProducerConfig {
        /// Settings common to all clients.
        client: ClientConfig;
        /// The acknowledgements required before a batch counts as sent successfully.
        "acks" acks: Acks = Acks::All;
        /// Whether brokers deduplicate retries (KIP-98). `None` enables idempotence unless another setting conflicts
        /// with it.
        "enable.idempotence" enable_idempotence: Option<bool> = None;
        /// Makes the producer transactional (KIP-98). Of the producers that share an id, only the one that was
        /// initialized last can write.
        "transactional.id" transactional_id: Option<String> = None;
        /// How long a transaction may stay open before the coordinator aborts it. It must not exceed the brokers'
        /// `transaction.max.timeout.ms`.
        "transaction.timeout.ms" transaction_timeout_ms: u32 = 60_000, at least 1;
        /// Whether the producer uses the protocol of KIP-890 if the cluster has `transaction.version=2`. If this
        /// setting is false or the cluster lacks that version, the producer uses the original protocol. Kafka's clients
        /// have no such setting.
        "enable.transaction.v2" enable_transaction_v2: bool = true;
        /// How long a batch waits for more records before it is sent.
        "linger.ms" linger_ms: u32 = 5;
        /// The uncompressed size in bytes at which a batch is sent without lingering.
        "batch.size" batch_size: u32 = 16_384;
        /// Maximum number of retries per batch.
        "retries" retries: u32 = i32::MAX.unsigned_abs();
        /// Maximum time from the creation of a batch until it fails, including retries (KIP-91).
        "delivery.timeout.ms" delivery_timeout_ms: u32 = 120_000, at least 1;
        /// Maximum time that a record waits for its topic's metadata, and that `close` waits for a transaction to end.
        "max.block.ms" max_block_ms: u32 = 60_000;
        /// Maximum number of in-flight requests per broker.
        "max.in.flight.requests.per.connection" max_in_flight: u32 = 5, at least 1;
        /// Maximum uncompressed bytes of batches per request. It also limits the size of a record.
        "max.request.size" max_request_size: u32 = 1_048_576, at least 1;
        /// Maximum bytes of unacknowledged records that the producer buffers.
        "buffer.memory" buffer_memory: u32 = 33_554_432;
        /// The compression codec for batches.
        "compression.type" compression: Compression = Compression::None;
        /// The strategy that chooses a record's partition.
        "partitioner" partitioner: Partitioner = Partitioner::Murmur2;
    }
}

impl ProducerConfig {
    /// Sets a value by its Kafka config name.
    ///
    /// # Errors
    /// See [`ClientConfig::set`].
    pub fn set(&mut self, key: &str, value: &str) -> Result<(), ConfigError> {
        self.set_own(key, value).unwrap_or_else(|| self.client.set(key, value))
    }

    /// Returns every setting with its effective value.
    #[must_use]
    pub fn entries(&self) -> BTreeMap<&'static str, String> {
        let idempotence = ("enable.idempotence", self.is_idempotent().to_string());
        self.client.entries().into_iter().chain(self.own_entries()).chain([idempotence]).collect()
    }

    /// Returns whether idempotence is in effect.
    #[must_use]
    pub fn is_idempotent(&self) -> bool {
        self.enable_idempotence.unwrap_or_else(|| self.transactional_id.is_some() || self.check_idempotence().is_ok())
    }

    /// Validates the producer-specific settings.
    ///
    /// # Errors
    /// Fails if a value is out of range, or if another setting conflicts with `enable.idempotence=true` or with
    /// `transactional.id`, which implies idempotence.
    pub fn validate(&self) -> Result<(), ConfigError> {
        self.check_ranges()?;
        require(self.transactional_id.as_deref() != Some(""), "transactional.id must not be empty.")?;
        require(
            self.transactional_id.is_none() || self.is_idempotent(),
            "transactional.id needs enable.idempotence=true.",
        )?;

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

/// The `acks` setting. `Display` prints the setting's value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[repr(i16)]
pub enum Acks {
    /// The broker sends no response.
    None = 0,
    /// The leader responds after appending the batch.
    Leader = 1,
    /// The leader responds once all in-sync replicas have the batch.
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
