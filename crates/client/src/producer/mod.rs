//! The producer.

mod builder;
mod delivery;
mod state;
mod transaction;

use std::sync::Arc;
use std::time::Duration;

use ottla_client_core::{AppendError, Now, ProduceError, ProducerConfig, Record};
use tokio::task::coop::consume_budget;
use tokio::time::timeout;

pub use self::builder::ProducerBuilder;
pub use self::delivery::{Delivery, RecordMetadata};
use self::state::State;
use crate::builder::Builder;
use crate::driver::Driver;
use crate::error::Result;

/// Writes records to topics.
///
/// The producer collects records into one batch per partition, and sends and retries the batches in the background. By
/// default it is idempotent: a partition stores each record once, in the order of the calls to [`send`](Self::send).
///
/// ```no_run
/// # async fn example() -> ottla_client::Result<()> {
/// use ottla_client::{Compression, Producer, Record};
///
/// let producer = Producer::builder("localhost:9092").compression(Compression::Lz4).connect().await?;
///
/// // The first `await` waits for room in the buffer, and the second for the acknowledgement.
/// let delivery = producer.send(Record::new("orders").key("user-42").value("2 apples")).await?;
/// let stored = delivery.await?;
/// println!("stored in partition {} at offset {:?}", stored.partition, stored.offset);
///
/// // For throughput, do not wait for each record. `close` reports whether any has failed.
/// for number in 0..1000 {
///     producer.send(Record::new("orders").value(&format!("order {number}"))).await?;
/// }
/// producer.close().await
/// # }
/// ```
///
/// Clones share their buffer and connections, so one producer can serve a whole application. When the last clone is
/// dropped, the buffered records are still sent, but only for as long as the runtime lives. Call
/// [`close`](Self::close) before the process exits.
#[derive(Debug, Clone)]
pub struct Producer {
    driver: Arc<Driver<State>>,
    config: Arc<ProducerConfig>,
}

impl Producer {
    /// Starts configuring a producer. `bootstrap_servers` is a comma-separated list of `host:port`.
    pub fn builder(bootstrap_servers: impl AsRef<str>) -> ProducerBuilder {
        Builder::new(bootstrap_servers)
    }

    /// Returns the producer's configuration.
    #[must_use]
    pub fn config(&self) -> &ProducerConfig {
        &self.config
    }

    /// Copies a record into the buffer, and returns a future for its acknowledgement.
    ///
    /// The call waits only if the topic's metadata is missing or `buffer.memory` is exhausted. It is cancel-safe: if
    /// its future is dropped, the record was not accepted.
    ///
    /// # Errors
    /// Fails if the record is too large, the topic is invalid or forbidden, the producer is closed, or `max.block.ms`
    /// elapses. In a transaction, these errors are abortable.
    pub async fn send(&self, record: Record<'_>) -> Result<Delivery> {
        // A loop of calls that never wait must still let the background task run.
        consume_budget().await;
        self.retry(|state, now| state.append(now, &record), |state, cause| state.core.give_up(cause)).await
    }

    /// Returns the number of partitions of a topic. Calling it early saves the first record the wait for metadata.
    ///
    /// # Errors
    /// Fails if the topic is invalid or forbidden, or does not exist after `max.block.ms`.
    pub async fn partition_count(&self, topic: &str) -> Result<u32> {
        self.retry(|state, _| state.core.partition_count(topic), |_, _| {}).await
    }

    /// Sends the buffered records without lingering, and waits until each has been acknowledged or has failed. That
    /// takes at most `delivery.timeout.ms`.
    ///
    /// # Errors
    /// Returns the first failure of an accepted record since the previous flush, even if its [`Delivery`] has reported
    /// it too. A transactional producer fails only if its current transaction has.
    pub async fn flush(&self) -> Result<()> {
        let record_count = self.driver.with(|state, now| {
            state.core.flush(now);
            state.core.record_count()
        });
        self.driver.until(|state, _| state.is_flushed(record_count).then(|| state.take_error())).await?
    }

    /// Stops accepting records from all clones, flushes, and closes the connections. An open transaction is aborted.
    ///
    /// # Errors
    /// See [`Self::flush`].
    pub async fn close(&self) -> Result<()> {
        self.driver.with(|state, now| state.core.close(now));
        self.driver.stopped().await;
        self.driver.with(|state, _| state.take_error())
    }

    /// Repeats a call while it would block, for at most `max.block.ms`. Then it calls `give_up`.
    async fn retry<T>(
        &self,
        mut call: impl FnMut(&mut State, Now) -> Result<T, AppendError>,
        give_up: impl FnOnce(&mut State, ProduceError),
    ) -> Result<T> {
        let mut blocked_by = ProduceError::MetadataTimeout;
        let mut attempt = |state: &mut State, now| match call(state, now) {
            Ok(value) => Some(Ok(value)),
            Err(AppendError::Failed(cause)) => Some(Err(state.explain(cause, None))),
            Err(AppendError::WouldBlock(cause)) => {
                blocked_by = cause;
                None
            }
        };
        // The first attempt nearly always succeeds, and is much cheaper without a timer.
        if let Some(result) = self.driver.with(&mut attempt) {
            return result;
        }
        if let Ok(result) = timeout(self.max_block(), self.driver.until(attempt)).await {
            return result?;
        }
        let connection = self.driver.connection_error();
        Err(self.driver.with(|state, _| {
            give_up(state, blocked_by);
            state.explain(blocked_by, connection)
        }))
    }

    fn max_block(&self) -> Duration {
        Duration::from_millis(self.config.max_block_ms.into())
    }
}
