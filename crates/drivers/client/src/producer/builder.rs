//! The typed settings of a producer.

use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::time::Duration;

use ottla_client_core::{self as client_core, Acks, ConfigError, Partitioner, ProducerConfig};
use ottla_protocol::records::Compression;

use super::Producer;
use super::state::State;
use crate::builder::Builder;
use crate::driver::{self, Driver};
use crate::error::Result;

/// Configures a [`Producer`]. [`ProducerConfig`] lists all properties.
pub type ProducerBuilder = Builder<ProducerConfig>;

impl ProducerBuilder {
    /// Sets `acks`. The default is [`Acks::All`]. Any other value turns idempotence off.
    pub fn acks(self, acks: Acks) -> Self {
        self.edit(|config| config.acks = acks)
    }

    /// Sets `enable.idempotence`. By default it is on, unless another setting conflicts with it.
    pub fn idempotence(self, is_enabled: bool) -> Self {
        self.edit(|config| config.enable_idempotence = Some(is_enabled))
    }

    /// Sets `transactional.id`. The producer then writes only in transactions.
    pub fn transactional_id(self, id: impl Into<String>) -> Self {
        self.edit(|config| config.transactional_id = Some(id.into()))
    }

    /// Sets `transaction.timeout.ms`, after which the coordinator aborts a transaction. The default is 60 seconds.
    pub fn transaction_timeout(self, timeout: Duration) -> Self {
        self.set_ms("transaction.timeout.ms", timeout)
    }

    /// Sets `linger.ms`, the time that a batch waits for more records. The default is 5 ms. It must be less than
    /// `delivery.timeout.ms`.
    pub fn linger(self, linger: Duration) -> Self {
        self.set_ms("linger.ms", linger)
    }

    /// Sets `batch.size`, the uncompressed size at which a batch is sent without lingering. The default is 16 KiB.
    pub fn batch_size(self, size_bytes: u32) -> Self {
        self.edit(|config| config.batch_size = size_bytes)
    }

    /// Sets `compression.type`. The default is no compression.
    pub fn compression(self, codec: Compression) -> Self {
        self.edit(|config| config.compression = codec)
    }

    /// Sets `partitioner`. The default maps keys to partitions as the Java producer does.
    pub fn partitioner(self, partitioner: Partitioner) -> Self {
        self.edit(|config| config.partitioner = partitioner)
    }

    /// Sets `delivery.timeout.ms`, the time limit for delivering a record that `send` has accepted. The default is two
    /// minutes.
    pub fn delivery_timeout(self, timeout: Duration) -> Self {
        self.set_ms("delivery.timeout.ms", timeout)
    }

    /// Sets `max.block.ms`, the time limit of [`Producer::send`] and of transactional calls. The default is 60 seconds.
    pub fn max_block(self, timeout: Duration) -> Self {
        self.set_ms("max.block.ms", timeout)
    }

    /// Sets `buffer.memory`, the limit on the total size of unacknowledged records. `send` waits while the buffer is
    /// full. The default is 32 MiB.
    pub fn buffer_memory(self, size_bytes: u32) -> Self {
        self.edit(|config| config.buffer_memory = size_bytes)
    }

    /// Creates the producer, which connects in the background.
    ///
    /// # Errors
    /// Fails if the configuration is invalid, or outside a tokio runtime.
    pub fn build(self) -> Result<Producer> {
        let (config, connector) = self.finish()?;
        // Without this check, a batch that never fills would expire while it is still lingering.
        if config.linger_ms >= config.delivery_timeout_ms {
            return Err(ConfigError::Inconsistent("linger.ms must be less than delivery.timeout.ms.").into());
        }

        let core = client_core::Producer::new(config.clone(), driver::seed()?)?;
        Ok(Producer {
            driver: Arc::new(Driver::spawn(State::new(core), &config.client, connector)?),
            config: Arc::new(config),
            line: Arc::default(),
            seen_failures: AtomicU64::new(0),
        })
    }

    /// Creates the producer, and waits until a broker has responded.
    ///
    /// # Errors
    /// Like [`Self::build`], and [`Error::Connection`](crate::Error::Connection) as soon as every bootstrap address
    /// has failed once, or authentication or a certificate check has failed.
    pub async fn connect(self) -> Result<Producer> {
        let producer = self.build()?;
        producer.driver.bootstrap().await.map(|()| producer)
    }
}
