//! The producer.

mod builder;
mod delivery;
mod failures;
mod line;
mod state;
mod transaction;

use std::ops::ControlFlow::{Break, Continue};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use ottla_client_core::{AppendError, Now, ProduceError, ProducerConfig, Record};
use tokio::task::coop::consume_budget;
use tokio::time::timeout;

pub use self::builder::ProducerBuilder;
pub use self::delivery::{Delivery, RecordMetadata};
use self::line::Line;
use self::state::State;
use crate::builder::Builder;
use crate::driver::Driver;
use crate::error::Result;

/// Writes records to topics.
///
/// The producer collects records into one batch per partition, and sends and retries the batches in the background. By
/// default it is idempotent: a partition stores each record once, in the order in which the calls to
/// [`send`](Self::send) complete.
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
#[derive(Debug)]
pub struct Producer {
    driver: Arc<Driver<State>>,
    config: Arc<ProducerConfig>,
    line: Arc<Line>,
    /// The number of failures that were already reported, and that this handle's next flush ignores.
    seen_failures: AtomicU64,
}

impl Clone for Producer {
    fn clone(&self) -> Self {
        Self {
            driver: Arc::clone(&self.driver),
            config: Arc::clone(&self.config),
            line: Arc::clone(&self.line),
            // Start from the last flush of any handle, not of `self`. If `self` never flushes, each of its clones would
            // otherwise report the same old failure again.
            seen_failures: AtomicU64::new(self.driver.with(|state, _| state.failures.reported())),
        }
    }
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
    /// its future is dropped, the record was not accepted. Calls that wait for memory are served in arrival order. To
    /// keep records in order, await each call before making the next.
    ///
    /// # Errors
    /// Fails if the record is too large, the topic is invalid or forbidden, the producer is closed, or `max.block.ms`
    /// elapses. In a transaction, all of these errors except a closed producer are abortable.
    pub async fn send(&self, record: Record<'_>) -> Result<Delivery> {
        // Yield occasionally. Otherwise a loop of `send` calls that never block would starve the background task.
        consume_budget().await;
        let blocked_by = (!self.line.is_empty()).then_some(ProduceError::BufferExhausted);
        self.retry(blocked_by, |state, now| state.append(now, &record), |state, cause| state.core.give_up(cause)).await
    }

    /// Returns the number of partitions of a topic. Call it early to prefetch the topic's metadata, so that the first
    /// record does not have to wait.
    ///
    /// # Errors
    /// Fails if the topic is invalid or forbidden, or does not exist after `max.block.ms`.
    pub async fn partition_count(&self, topic: &str) -> Result<u32> {
        self.retry(None, |state, _| state.core.partition_count(topic), |_, _| {}).await
    }

    /// Sends the buffered records without lingering, and waits until each has been acknowledged or has failed. That
    /// takes at most `delivery.timeout.ms`. With `acks=0`, it also waits until the records are written to their
    /// connections, and gives up on a broker that reads nothing for `request.timeout.ms`.
    ///
    /// # Errors
    /// Returns the latest failure of an accepted record since the previous flush of this handle, even if its
    /// [`Delivery`] has reported it too. Every clone reports the failure once, whichever of them sent the record. If
    /// several tasks flush, give each its own clone, so that none of them misses a failure. For a transactional
    /// producer, the flush fails only if the current transaction has failed.
    pub async fn flush(&self) -> Result<()> {
        let seen = self.seen_failures.load(Ordering::Relaxed);
        let record_count = self.driver.with(|state, now| {
            state.core.flush(now);
            state.core.record_count()
        });
        self.driver.until(|state, _| state.is_flushed(record_count).then(|| self.report(state, seen))).await?
    }

    /// Stops accepting records from all clones, flushes, and closes the connections. An open transaction is aborted.
    ///
    /// # Errors
    /// See [`Self::flush`].
    pub async fn close(&self) -> Result<()> {
        let seen = self.seen_failures.load(Ordering::Relaxed);
        self.driver.with(|state, now| state.core.close(now));
        self.driver.stopped().await;
        self.driver.with(|state, _| self.report(state, seen))
    }

    /// Returns the result of a flush. `seen` is the value of `seen_failures` when the flush started, so that concurrent
    /// flushes of one handle all report a failure.
    fn report(&self, state: &mut State, seen: u64) -> Result<()> {
        let result = state.flush_result(seen);
        self.seen_failures.store(state.failures.reported(), Ordering::Relaxed);
        result
    }

    /// Retries a call while it would block, and calls `give_up` after `max.block.ms`. If `blocked_by` is set, the
    /// immediate first attempt is skipped, so that the call does not overtake those already queued for memory.
    async fn retry<T>(
        &self,
        blocked_by: Option<ProduceError>,
        mut call: impl FnMut(&mut State, Now) -> Result<T, AppendError>,
        give_up: impl FnOnce(&mut State, ProduceError),
    ) -> Result<T> {
        let mut attempt = |state: &mut State, now| match call(state, now) {
            Ok(value) => Break(Ok(value)),
            Err(AppendError::Failed(cause)) => Break(Err(state.explain(cause, None))),
            Err(AppendError::WouldBlock(cause)) => Continue(cause),
        };

        // Make the first attempt without starting a timer. That is much cheaper, and the attempt nearly always
        // succeeds.
        let mut blocked_by = match blocked_by.map_or_else(|| self.driver.with(&mut attempt), Continue) {
            Break(result) => return result,
            Continue(cause) => cause,
        };

        let attempts = async {
            loop {
                // A call that waits for metadata leaves the queue, so that it does not hold up other topics.
                let needs_memory = blocked_by == ProduceError::BufferExhausted;
                let _place = if needs_memory { Some(self.line.reach_front().await) } else { None };

                let changed = self.driver.until(|state, now| {
                    let outcome = attempt(state, now);
                    let is_unchanged = matches!(&outcome, Continue(cause) if *cause == blocked_by);
                    if is_unchanged { None } else { Some(outcome) }
                });
                match changed.await? {
                    Break(result) => return result,
                    Continue(cause) => blocked_by = cause,
                }
            }
        };

        if let Ok(result) = timeout(self.max_block(), attempts).await {
            return result;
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
