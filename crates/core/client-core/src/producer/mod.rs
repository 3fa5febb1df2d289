//! The producer.
//!
//! | record state | event | next |
//! |---|---|---|
//! | waiting for metadata | the topic's metadata arrives | in an open batch |
//! | in an open batch | the leader is ready, and the batch is full, flushed or past `linger.ms` | in flight |
//! | in flight | the leader acknowledges | acknowledged |
//! | in flight | a retriable error, or no response | backing off, then in flight again |
//! | any | a fatal error, or `max.block.ms`, `retries` or `delivery.timeout.ms` is exceeded | failed |

mod accumulator;
mod batch;
mod config;
mod error;
mod event;
mod idempotence;
mod partitioner;
mod queue;
mod record;
mod sender;
mod transaction;
mod waiting;

use alloc::collections::VecDeque;
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_collections::OrdMap;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{NodeId, ProducerId, TopicId};
use ottla_protocol::messages::produce_response::BatchIndexAndErrorMessage;

pub use self::accumulator::{AppendError, Appended};
pub use self::config::{Acks, ProducerConfig};
pub use self::error::ProduceError;
pub use self::event::{BatchId, BatchInfo, ProducerEvent, SendReason};
use self::idempotence::{Idempotence, ProducerIdAndEpoch};
pub use self::partitioner::{PartitionedBy, Partitioner, crc32, murmur2};
use self::queue::Queues;
pub use self::record::{ProducerRecord, Record, Serialize};
pub use self::transaction::{TransactionError, TransactionEvent, TransactionProtocol, TransactionState};
use self::transaction::{TransactionManager, TransactionRequest};
use self::waiting::WaitingRecord;
use crate::config::ConfigError;
use crate::driver::{Client, Effect, Input, Now};
use crate::network::Network;
use crate::random::Random;
use crate::topic::TopicPartition;

#[derive(Debug, Clone)]
enum Request {
    InitProducerId,
    Produce(Vec<(TopicPartition, TopicId, BatchId)>),
    Transaction(TransactionRequest),
}

/// Produces records to topics. The application must drain [`Producer::poll_event`] after every call.
///
/// There are two ways to submit a record, and mixing them can reorder records. [`Producer::append`] takes constant time
/// and reports only on whole batches. [`Producer::send`] steps the producer and reports every stage of the record, for
/// a driver that displays or checks those stages.
///
/// Differences from the Java producer:
///
/// - It never blocks. When `buffer.memory` is exhausted, `append` asks the caller to wait and `send` fails the record.
/// - It does not split a batch that the broker rejects as too large.
/// - Without `transactional.id`, it obtains a new producer id instead of bumping the producer epoch.
/// - With idempotence, it fails a batch with `OUT_OF_ORDER_SEQUENCE_NUMBER` rather than risk a duplicate.
/// - With the original transaction protocol, it bumps its epoch after every transaction in which a request got no
///   response. This keeps that request from affecting a later transaction (KAFKA-17754).
///
/// # Transactions
///
/// A producer with a `transactional.id` writes only in transactions. [`TransactionState`] describes the sequence of
/// calls. A call that needs the coordinator returns at once, and a [`ProducerEvent::Transaction`] reports its outcome.
/// The producer retries until it has that outcome. To stop waiting, the application must create a new producer, whose
/// `init_transactions` completes or aborts the transaction.
#[derive(Debug, Clone)]
pub struct Producer {
    config: ProducerConfig,
    network: Network<Request>,
    idempotence: Idempotence,
    /// `None` without `transactional.id`.
    transactions: Option<TransactionManager>,
    /// The partitioner's random stream.
    random: Random,
    /// Per topic, the records waiting for metadata, oldest first.
    waiting: OrdMap<Arc<str>, VecDeque<WaitingRecord>>,
    queues: Queues,
    /// The brokers' reasons for rejecting records, for the failed batches whose events have not been drained.
    record_errors: OrdMap<BatchId, Vec<BatchIndexAndErrorMessage>>,
    memory_bytes: u64,
    /// Set when `append` finds the buffer full, and cleared when `append` succeeds. While the flag is set, batches are
    /// sent without lingering, because the application is waiting for their memory.
    is_exhausted: bool,
    combines_batches: bool,
    /// `None` keeps the metadata of every topic.
    max_idle_ms: Option<u32>,
    record_count: u64,
    batch_count: u64,
    /// The `number` (position in send order) of the last record that a flush waits for.
    flush_to: Option<u64>,
    is_closing: bool,
    events: VecDeque<ProducerEvent>,
}

impl Producer {
    /// Creates a producer. `seed` determines all its random choices.
    ///
    /// # Errors
    /// Fails if [`ProducerConfig::validate`] does, or if `bootstrap.servers` is empty.
    pub fn new(config: ProducerConfig, seed: u64) -> Result<Self, ConfigError> {
        config.validate()?;
        let mut network = Network::new(config.client.clone(), seed)?;
        Ok(Self {
            transactions: config.transactional_id.clone().map(TransactionManager::new),
            config,
            random: network.random.split(),
            network,
            idempotence: Idempotence::default(),
            waiting: OrdMap::new(),
            record_errors: OrdMap::new(),
            queues: Queues::default(),
            memory_bytes: 0,
            is_exhausted: false,
            combines_batches: false,
            max_idle_ms: None,
            record_count: 0,
            batch_count: 0,
            flush_to: None,
            is_closing: false,
            events: VecDeque::new(),
        })
    }

    /// Enables the Java producer's behavior: when one batch's `linger.ms` has elapsed, all other lingering batches for
    /// the same broker are sent with it. With many partitions, the producer then sends each broker one request per
    /// linger interval instead of one request per batch.
    pub const fn combine_lingering_batches(&mut self) {
        self.combines_batches = true;
    }

    /// Stops refreshing the metadata of a topic that has had no record for `max_idle_ms` (KIP-526). Without this limit,
    /// refreshes would keep re-creating a deleted topic on a cluster that creates topics automatically.
    pub const fn forget_idle_topics(&mut self, max_idle_ms: u32) {
        self.max_idle_ms = Some(max_idle_ms);
    }

    /// Prefetches a topic's metadata, so that its first record does not have to wait.
    pub fn load_metadata(&mut self, now: Now, topic: &str) {
        self.track(&topic.into());
        self.network.metadata.request_update();
        self.step(now, Input::Tick);
    }

    /// Overrides the cached leader of a known partition until the next metadata refresh. Used to demonstrate the effect
    /// of stale metadata.
    pub fn assume_leader(&mut self, partition: &TopicPartition, leader: NodeId) {
        self.network.metadata.assume_leader(partition, leader);
    }

    /// Returns whether the producer has the topic's metadata and, if it is idempotent, a producer id.
    #[must_use]
    pub fn is_ready(&self, topic: &str) -> bool {
        self.network.metadata.topic(topic).is_some() && (!self.config.is_idempotent() || self.producer_id().is_some())
    }

    /// Queues a record for sending. `token` is an opaque value that identifies the record in events.
    pub fn send(&mut self, now: Now, token: u64, record: ProducerRecord) {
        if let Err(error) = self.accept(now, token, record) {
            self.fail_record(token, error);
        }
        self.step(now, Input::Tick);
    }

    /// Sends all buffered records without lingering. [`ProducerEvent::Flushed`] follows once they have completed.
    pub fn flush(&mut self, now: Now) {
        self.flush_to = Some(self.record_count);
        self.step(now, Input::Tick);
    }

    /// Returns the number of records accepted so far.
    #[must_use]
    pub const fn record_count(&self) -> u64 {
        self.record_count
    }

    /// Returns whether each of the first `count` accepted records has been acknowledged or has failed.
    #[must_use]
    pub fn has_completed(&self, count: u64) -> bool {
        self.oldest_record().is_none_or(|oldest| oldest > count)
    }

    /// Stops accepting records, sends the buffered ones without lingering, and closes the connections once every record
    /// has been acknowledged or has failed.
    ///
    /// A transactional producer aborts its open transaction instead, or completes a commit that has started. It waits
    /// for the coordinator for at most `max.block.ms`.
    pub fn close(&mut self, now: Now) {
        self.is_closing = true;
        self.step(now, Input::Tick);
    }

    /// Returns whether the producer has finished closing. Effects and events may still be queued.
    #[must_use]
    pub const fn is_closed(&self) -> bool {
        self.network.is_closed()
    }

    /// Returns the next event.
    pub fn poll_event(&mut self) -> Option<ProducerEvent> {
        if self.events.is_empty() {
            self.record_errors.clear();
        }
        self.events.pop_front()
    }

    /// Returns the records that caused the broker to reject a batch, and the reason for each (KIP-467). Call this while
    /// handling the batch's [`ProducerEvent::Failed`].
    pub fn take_record_errors(&mut self, batch: BatchId) -> Vec<BatchIndexAndErrorMessage> {
        self.record_errors.remove(&batch).unwrap_or_default()
    }

    /// Returns the producer id used for new batches.
    #[must_use]
    pub fn producer_id(&self) -> Option<ProducerId> {
        self.identity().map(|(id, _)| id)
    }

    /// Returns the producer's configuration.
    #[must_use]
    pub const fn config(&self) -> &ProducerConfig {
        &self.config
    }

    fn identity(&self) -> Option<ProducerIdAndEpoch> {
        self.transactions.as_ref().map_or(self.idempotence.identity, TransactionManager::identity)
    }

    fn note_missing_topics(&mut self) {
        for topic in self.queues.topics_mut() {
            if self.network.metadata.status(&topic.name) == Some(Err(ErrorCode::UnknownTopicOrPartition)) {
                topic.queues.values_mut().for_each(|queue| queue.sequences.on_topic_missing());
            }
        }
    }

    /// Returns the `number` of the oldest record that has not been acknowledged and has not failed.
    fn oldest_record(&self) -> Option<u64> {
        let waiting = self.waiting.values().filter_map(VecDeque::front).map(|record| record.admission.number);
        let batched = self.queues.active().filter_map(|queue| queue.batches.front()).map(|batch| batch.first_record);
        waiting.chain(batched).min()
    }
}

impl Client for Producer {
    fn step(&mut self, now: Now, input: Input) {
        self.network.begin_step(now, input);
        while let Some((request, response)) = self.network.poll_completion() {
            match request {
                Request::InitProducerId => self.handle_producer_id(response),
                Request::Produce(batches) => self.handle_produce_response(batches, &response),
                Request::Transaction(request) => self.handle_transaction_response(request, response),
            }
        }

        self.note_missing_topics();
        self.batch_waiting_records();
        self.expire_batches();

        if self.transactions.is_some() {
            self.advance_transaction();
        } else if self.config.is_idempotent() {
            self.idempotence.request_if_missing(&mut self.network, Request::InitProducerId);
        }

        self.send_batches();
        if self.flush_to.is_some_and(|last| self.has_completed(last)) {
            self.flush_to = None;
            self.events.push_back(ProducerEvent::Flushed);
        }

        let is_in_transaction = self.transaction_state().is_some_and(TransactionState::is_open);
        if self.is_closing && self.oldest_record().is_none() && !is_in_transaction {
            self.network.close();
        }

        self.untrack_idle_topics();
        self.network.end_step();
    }

    fn poll_effect(&mut self) -> Option<Effect> {
        self.network.poll_effect()
    }

    fn next_deadline(&self) -> Option<u64> {
        self.network.next_deadline()
    }
}
