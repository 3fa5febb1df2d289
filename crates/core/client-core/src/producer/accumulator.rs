//! Accumulates records into batches, within `buffer.memory`.

use alloc::collections::VecDeque;
use alloc::sync::Arc;

use ottla_protocol::ids::{PartitionId, Timestamp};
use ottla_protocol::records::HEADER_BYTES;

use super::batch::{Admission, Batch};
use super::config::ProducerConfig;
use super::error::ProduceError;
use super::event::{BatchId, ProducerEvent};
use super::partitioner::PartitionedBy;
use super::queue::Queue;
use super::record::Record;
use super::sender::is_busy;
use super::transaction::TransactionState;
use super::{Producer, Request};
use crate::clock::add_ms;
use crate::driver::Now;
use crate::network::Network;

/// Maximum memory that a new batch preallocates for later records. `buffer.memory` does not account for it.
const PREALLOCATED_BYTES_MAX: usize = 64 * 1024;

/// The batch and position at which a record was appended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Appended {
    /// The batch. Exactly one `Acked` or `Failed` event names it.
    pub batch: BatchId,
    /// The number of records before this one in the batch.
    pub index: u32,
    /// The record's partition.
    pub partition: PartitionId,
    /// The record's timestamp.
    pub timestamp: Timestamp,
}

/// The reason that the producer did not accept a record.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AppendError {
    /// The producer lacks metadata or memory. Try again after a later step, or pass the error to
    /// [`Producer::give_up`].
    WouldBlock(ProduceError),
    /// The record has failed. If it belongs to a transaction, the transaction fails too.
    Failed(ProduceError),
}

impl Producer {
    /// Copies a record into a batch. The cost does not depend on the number of partitions or buffered records.
    ///
    /// Unlike `send`, this call does not step the producer. If a batch needs a step, it moves [`Client::next_deadline`]
    /// earlier instead. The resulting deadline may already have passed. The record gets no events of its own.
    ///
    /// # Errors
    /// See [`AppendError`].
    ///
    /// [`Client::next_deadline`]: crate::Client::next_deadline
    pub fn append(&mut self, now: Now, record: &Record<'_>) -> Result<Appended, AppendError> {
        self.network.clock.advance(now.mono_us);

        let result = match self.admit(now, record, None) {
            Ok(admission) => {
                let appended = self.place(record, admission);
                appended.inspect(|_| self.charge(admission)).ok_or_else(|| self.await_metadata(record.topic))
            }
            Err(error @ ProduceError::BufferExhausted) => Err(AppendError::WouldBlock(error)),
            Err(error) => Err(AppendError::Failed(error)),
        };

        let is_exhausted = result == Err(AppendError::WouldBlock(ProduceError::BufferExhausted));
        if is_exhausted && !self.is_exhausted {
            self.network.clock.request_step(0);
        }

        // Only an accepted record clears `is_exhausted`. Otherwise two blocked callers could make the producer spin:
        // after every step, a caller that waits for metadata would clear the flag, and a caller that waits for memory
        // would set it again and request another step.
        self.is_exhausted = is_exhausted || (self.is_exhausted && result.is_err());

        if let Err(AppendError::Failed(error)) = result {
            self.give_up(error);
        }

        result
    }

    /// Reports that the application has stopped waiting to append a record. This fails the open transaction.
    pub fn give_up(&mut self, error: ProduceError) {
        self.fail_transaction(error);
        self.network.clock.request_step(0);
    }

    /// Returns the number of partitions of a topic. Like [`Self::append`], it does not step the producer.
    ///
    /// # Errors
    /// Fails if the topic is not in the metadata, and requests an update.
    pub fn partition_count(&mut self, topic: &str) -> Result<u32, AppendError> {
        match self.network.metadata.partition_count(topic) {
            0 => Err(self.await_metadata(topic)),
            count => Ok(count),
        }
    }

    /// Checks whether the producer can accept a record. The caller must [`charge`](Self::charge) an accepted record.
    pub(super) fn admit(&self, now: Now, record: &Record<'_>, token: Option<u64>) -> Result<Admission, ProduceError> {
        self.check_accepting()?;

        let memory_bytes = record.max_size_bytes();
        if memory_bytes + HEADER_BYTES as u64 > u64::from(self.config.max_request_size.min(self.config.buffer_memory)) {
            return Err(ProduceError::RecordTooLarge);
        }
        if self.memory_bytes + memory_bytes > u64::from(self.config.buffer_memory) {
            return Err(ProduceError::BufferExhausted);
        }

        let timestamp = record.timestamp.unwrap_or(now.wall);
        Ok(Admission { number: self.record_count + 1, token, timestamp, memory_bytes })
    }

    pub(super) fn check_accepting(&self) -> Result<(), ProduceError> {
        if self.is_closing {
            Err(ProduceError::Closed)
        } else if self.transaction_state().is_some_and(|state| state != TransactionState::InTransaction) {
            Err(ProduceError::NoTransaction)
        } else {
            Ok(())
        }
    }

    pub(super) const fn charge(&mut self, admission: Admission) {
        self.memory_bytes += admission.memory_bytes;
        self.record_count = admission.number;
    }

    pub(super) fn track(&mut self, topic: &Arc<str>) {
        self.network.metadata.track(topic);
        self.queues.add_topic(topic).used_us = Some(self.network.clock.now_us());
    }

    /// Implements [`Self::forget_idle_topics`]. Every step calls this method before it refreshes the metadata. No timer
    /// is needed, because tracking an idle topic has no effect until the next refresh.
    pub(super) fn untrack_idle_topics(&mut self) {
        let Some(max_idle_ms) = self.max_idle_ms else { return };
        let now_us = self.network.clock.now_us();
        for topic in self.queues.topics_mut() {
            if topic.used_us.is_some_and(|used_us| add_ms(used_us, max_idle_ms) <= now_us)
                && topic.queues.values().all(|queue| queue.batches.is_empty())
            {
                topic.used_us = None;
                self.network.metadata.untrack(&topic.name);
            }
        }
    }

    /// Requests a topic's metadata. Called when a record's topic or partition is missing from the cache.
    pub(super) fn await_metadata(&mut self, topic: &str) -> AppendError {
        // Request a step only if no update is pending yet. A blocked caller tries again after every step, so requesting
        // one each time would spin.
        if !self.network.metadata.needs_update() {
            self.network.clock.request_step(0);
        }

        self.track(&topic.into());
        self.network.metadata.request_update();

        match self.network.metadata.status(topic) {
            Some(Err(error)) if !error.is_retriable() => AppendError::Failed(ProduceError::Request(error)),
            _ => AppendError::WouldBlock(ProduceError::MetadataTimeout),
        }
    }

    pub(super) fn fail_transaction(&mut self, error: ProduceError) {
        // These two errors do not fail the transaction, because the record never became part of a transaction.
        if !matches!(error, ProduceError::NoTransaction | ProduceError::Closed)
            && let Some(transactions) = &mut self.transactions
        {
            self.events.extend(transactions.fail(error).map(ProducerEvent::Transaction));
        }
    }

    /// Fails all records except those in flight, whose responses are still to come.
    pub(super) fn discard_records(&mut self, error: ProduceError) {
        self.discard_waiting_records(error);
        let mut discarded = VecDeque::new();
        for queue in self.queues.active_mut() {
            let (in_flight, mut idle) = queue.batches.drain(..).partition(|batch| batch.in_flight_to.is_some());
            queue.batches = in_flight;
            discarded.append(&mut idle);
        }

        for batch in discarded {
            self.fail_batch(batch, error);
        }
    }

    /// Chooses the record's partition and adds the record to its open batch. Returns `None` if the topic or the
    /// partition is not in the metadata.
    pub(super) fn place(&mut self, record: &Record<'_>, admission: Admission) -> Option<Appended> {
        let (partition, by) = self.partition(record, admission)?;
        let Self { network, config, .. } = self;
        let topic = self.queues.topic_mut(record.topic)?;
        topic.used_us = Some(network.clock.now_us());

        let queue = topic.get_or_insert(partition);
        if !queue.has_room_for(admission.memory_bytes, config) {
            close_full_batch(queue, network, config);
            self.batch_count += 1;
            open_batch(queue, BatchId(self.batch_count), admission, network, config);
        }

        let batch = queue.batches.back_mut().expect("the last batch has room, or one was just added");
        let appended =
            Appended { batch: batch.id, index: batch.record_count, partition, timestamp: admission.timestamp };
        batch.push(record, admission);
        queue.last_size_bytes = batch.size_bytes;

        if let Some(token) = admission.token {
            let partition = queue.partition.clone();
            let partition_count = network.metadata.partition_count(record.topic);
            let Batch { id: batch, record_count, size_bytes, .. } = *batch;
            self.events.extend([
                ProducerEvent::Partitioned { token, partition: partition.clone(), by, partition_count },
                ProducerEvent::Batched { token, batch, partition, record_count, size_bytes },
            ]);
        }

        if !queue.has_room_for(1, config) {
            close_full_batch(queue, network, config);
        }

        Some(appended)
    }

    fn partition(&mut self, record: &Record<'_>, admission: Admission) -> Option<(PartitionId, PartitionedBy)> {
        let topic = self.network.metadata.topic(record.topic)?;
        if let Some(named) = record.partition {
            return topic.has_partition(named).then_some((named, PartitionedBy::Explicit));
        }

        let queues = self.queues.topic_mut(record.topic)?;
        let last = &mut queues.last_partition;
        let queue = last.and_then(|last| queues.queues.get_mut(&last));
        let has_room = queue.as_ref().is_some_and(|queue| queue.has_room_for(admission.memory_bytes, &self.config));
        let (chosen, by) = self.config.partitioner.choose(record.key, topic, last, has_room, &mut self.random);
        if by == PartitionedBy::Sticky
            && !has_room
            && let Some(queue) = queue
        {
            close_full_batch(queue, &mut self.network, &self.config);
        }

        Some((chosen, by))
    }
}

fn open_batch(
    queue: &mut Queue,
    id: BatchId,
    first: Admission,
    network: &mut Network<Request>,
    config: &ProducerConfig,
) {
    let expected_bytes = queue.last_size_bytes.min(PREALLOCATED_BYTES_MAX).next_power_of_two();
    let first_bytes = HEADER_BYTES + usize::try_from(first.memory_bytes).unwrap_or_default();
    let capacity_bytes = expected_bytes.min(config.batch_size as usize).max(first_bytes);

    queue.batch_count += 1;
    queue.batches.push_back(Batch::new(id, queue.batch_count, first.number, network.clock.now_us(), capacity_bytes));
    network.clock.request_step(config.delivery_timeout_ms);
    request_send(queue, config.linger_ms, network, config);
}

fn close_full_batch(queue: &mut Queue, network: &mut Network<Request>, config: &ProducerConfig) {
    if queue.close_full_batch() {
        request_send(queue, 0, network, config);
    }
}

/// Schedules a step to send a batch, unless the leader is busy. In that case the batch must wait for a response, which
/// triggers a step anyway.
fn request_send(queue: &Queue, delay_ms: u32, network: &mut Network<Request>, config: &ProducerConfig) {
    if !network.metadata.find_leader(&queue.partition).is_some_and(|leader| is_busy(network, leader.node, config)) {
        network.clock.request_step(delay_ms);
    }
}
