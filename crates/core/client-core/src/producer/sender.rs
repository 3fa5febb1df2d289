//! Sends batches to partition leaders, and completes or retries them.

use alloc::vec::Vec;

use bytes::Bytes;
use ottla_collections::OrdMap;
use ottla_protocol::ErrorCode;
use ottla_protocol::error_code::check;
use ottla_protocol::ids::{NodeId, Offset, Timestamp, TopicId};
use ottla_protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};
use ottla_protocol::messages::produce_response::PartitionProduceResponse;
use ottla_protocol::messages::{ApiKey, ProduceRequest, ResponseBody};

use super::batch::Batch;
use super::config::{Acks, ProducerConfig};
use super::error::ProduceError;
use super::event::{BatchId, ProducerEvent, SendReason};
use super::transaction::TransactionState;
use super::{Producer, Request};
use crate::error::INCOMPLETE_RESPONSE;
use crate::network::{Call, Network, Peer, Response};
use crate::topic::{TopicPartition, by_topic};

/// A batch that is ready to send.
struct ReadyBatch {
    id: BatchId,
    partition: TopicPartition,
    topic_id: TopicId,
    /// The batch's index in its partition's queue.
    index: usize,
    size_bytes: u64,
    reason: SendReason,
}

/// The offset and append time of a stored batch, if the broker returned them.
#[derive(Default)]
struct Stored {
    base_offset: Option<Offset>,
    log_append_time: Option<Timestamp>,
}

impl Producer {
    pub(super) fn send_batches(&mut self) {
        // A request carries at most one batch per partition, so several rounds may be needed.
        loop {
            let ready = self.ready_batches();
            if ready.is_empty() {
                return;
            }

            for (leader, batches) in ready {
                self.send_request(leader, &fit_into_request(batches, self.config.max_request_size));
            }
        }
    }

    pub(super) fn expire_batches(&mut self) {
        let mut expired = Vec::new();
        for queue in self.queues.active_mut() {
            let is_expired =
                |it: &&Batch| self.network.clock.has_elapsed(it.opened_us, self.config.delivery_timeout_ms);
            let count = queue.batches.iter().take_while(is_expired).count();
            expired.extend(queue.batches.drain(..count).map(|batch| (batch, queue.last_error)));
        }

        for (batch, last_error) in expired {
            self.fail_batch(batch, ProduceError::Expired { last_error });
        }
    }

    pub(super) fn handle_producer_id(&mut self, response: Response) {
        let result = self.idempotence.handle_response(&mut self.network, response);
        let Some(error) = result.err().filter(|error| !error.is_retriable()) else { return };

        let mut unsent = Vec::new();
        for queue in self.queues.active_mut() {
            unsent.extend(queue.batches.split_off(queue.batches.partition_point(|batch| batch.attempts > 0)));
        }

        for batch in unsent {
            self.fail_batch(batch, ProduceError::Request(error));
        }
    }

    pub(super) fn handle_produce_response(
        &mut self,
        batches: Vec<(TopicPartition, TopicId, BatchId)>,
        response: &Response,
    ) {
        if response.is_err()
            && let Some(transactions) = &mut self.transactions
        {
            transactions.require_new_epoch();
        }

        let results = Results::new(response);
        for (partition, topic_id, id) in batches {
            match results.as_ref().map_err(|error| *error).and_then(|results| results.of(&partition, topic_id)) {
                Ok(stored) => self.acknowledge(&partition, topic_id, id, &stored),
                // The batch is already in the log, but the broker no longer has its offset.
                Err(ErrorCode::DuplicateSequenceNumber) => {
                    self.acknowledge(&partition, topic_id, id, &Stored::default())
                }
                Err(error) => {
                    let entry = results.as_ref().ok().and_then(|results| results.entry(&partition, topic_id));
                    if let Some(entry) = entry.filter(|it| !it.record_errors.is_empty()) {
                        self.record_errors.insert(id, entry.record_errors.clone());
                    }
                    self.retry_or_fail(&partition, id, error);
                }
            }
        }
    }

    fn ready_batches(&mut self) -> OrdMap<NodeId, Vec<ReadyBatch>> {
        let is_urgent =
            self.is_closing || self.is_exhausted || self.transaction_state() == Some(TransactionState::Committing);
        let Self { network, config, .. } = self;

        let mut ready: OrdMap<_, Vec<_>> = OrdMap::new();
        let mut lingering: OrdMap<_, Vec<_>> = OrdMap::new();
        for queue in self.queues.active_mut() {
            let partition = &queue.partition;
            let Some(leader) = network.metadata.find_leader(partition) else {
                let error = network.metadata.status(&partition.topic).and_then(Result::err);
                queue.last_error = error.or(Some(ErrorCode::LeaderNotAvailable));
                continue;
            };

            if is_busy(network, leader.node, config) || !network.connect(leader.node) {
                continue;
            }

            let identity =
                self.transactions.as_ref().map_or(self.idempotence.identity, |it| it.identity_for(partition));
            let Some(index) = queue.next(leader.node, leader.topic_id, identity, config) else { continue };
            let batch = &queue.batches[index];
            let (reason, list) = match batch.closed_by {
                _ if !network.clock.is_due(batch.retry_us) => continue,
                Some(reason) => (reason, &mut ready),
                None if is_urgent || self.flush_to >= Some(batch.first_record) => (SendReason::Flush, &mut ready),
                None if network.clock.has_elapsed(batch.opened_us, config.linger_ms) => {
                    (SendReason::Linger, &mut ready)
                }
                None if self.combines_batches => (SendReason::Linger, &mut lingering),
                None => continue,
            };

            let id = batch.id;
            let topic_id = leader.topic_id;
            let size_bytes = batch.size_bytes as u64;
            let batch = ReadyBatch { id, partition: partition.clone(), topic_id, index, size_bytes, reason };
            list.entry(leader.node).or_default().push(batch);
        }

        // Add the lingering batches only if some batch's `linger.ms` has elapsed. Adding them whenever a batch fills up
        // would leave most batches underfilled at high throughput.
        for (leader, batches) in &mut ready {
            if batches.iter().any(|batch| batch.reason == SendReason::Linger) {
                batches.extend(lingering.remove(leader).unwrap_or_default());
            }
        }

        ready
    }

    fn send_request(&mut self, leader: NodeId, batches: &[ReadyBatch]) {
        let entries = batches.iter().map(|batch| {
            let records = Some(self.begin_attempt(leader, batch).into());
            (
                &batch.partition,
                batch.topic_id,
                PartitionProduceData { index: batch.partition.index(), records, ..Default::default() },
            )
        });

        let topic =
            |name, topic_id, partition_data| TopicProduceData { name, topic_id, partition_data, ..Default::default() };
        let body = ProduceRequest {
            topic_data: by_topic(entries, topic),
            transactional_id: self.config.transactional_id.clone(),
            acks: self.config.acks as i16,
            timeout_ms: self.config.client.request_timeout_ms.cast_signed(),
            ..Default::default()
        };

        let lacks_id = batches.iter().any(|it| it.topic_id.is_zero());
        let call = Call::new(Peer::Broker(leader), ApiKey::Produce).by_name_if(lacks_id);
        let call = self.transactions.as_mut().map_or(call, |transactions| transactions.prepare_write(call));
        let request = Request::Produce(batches.iter().map(|it| (it.partition.clone(), it.topic_id, it.id)).collect());
        if self.network.send(call, request, |_| body) && self.config.acks == Acks::None {
            batches.iter().for_each(|it| self.acknowledge(&it.partition, it.topic_id, it.id, &Stored::default()));
        }
    }

    fn begin_attempt(&mut self, leader: NodeId, ready: &ReadyBatch) -> Bytes {
        let identity = self.identity();
        let queue = self
            .queues
            .get_mut(&ready.partition)
            .expect("a ready batch comes from a queue, and queues are never removed");

        let batch = &mut queue.batches[ready.index];
        if batch.producer.is_none() {
            batch.producer = identity.map(|it| queue.sequences.assign(it, batch.record_count));
        }

        batch.closed_by = Some(ready.reason);
        batch.attempts += 1;
        batch.in_flight_to = Some(leader);
        batch.is_pipelined = ready.index > 0;
        self.events.push_back(ProducerEvent::Sent {
            batch: batch.info(&ready.partition, self.network.clock.now_us()),
            to: leader,
            producer: batch.producer,
            attempt: batch.attempts,
            reason: ready.reason,
        });

        batch.encode(&self.config)
    }

    fn acknowledge(&mut self, partition: &TopicPartition, topic_id: TopicId, id: BatchId, stored: &Stored) {
        let Some(queue) = self.queues.get_mut(partition) else { return };
        let Some((_, batch)) = queue.remove(id) else { return };

        queue.last_error = None;
        queue.sequences.acknowledge(batch.producer, topic_id);
        self.memory_bytes -= batch.memory_bytes;

        let from = batch.in_flight_to.expect("a batch stays in flight until its request completes");
        let batch = batch.info(partition, self.network.clock.now_us());
        let Stored { base_offset, log_append_time } = *stored;
        self.events.push_back(ProducerEvent::Acked { batch, from, base_offset, log_append_time });
    }

    fn retry_or_fail(&mut self, partition: &TopicPartition, id: BatchId, error: ErrorCode) {
        // Refresh the metadata after a timeout too, because the partition may already have a new leader.
        if error.is_invalid_metadata() || error == ErrorCode::RequestTimedOut {
            self.network.metadata.request_update();
        }

        let Some(queue) = self.queues.get_mut(partition) else { return };
        let Some((index, mut batch)) = queue.remove(id) else { return };

        let is_gap = matches!(error, ErrorCode::OutOfOrderSequenceNumber | ErrorCode::UnknownProducerId);
        // A sequence gap is caused by an earlier error. Keep the earlier error, because it is more informative.
        if !is_gap || queue.last_error.is_none() {
            queue.last_error = Some(error);
        }
        batch.may_be_stored |= !is_gap && error != ErrorCode::NotEnoughReplicas;

        let needs_new_sequence = is_gap && !batch.is_pipelined;
        // New sequence numbers need a new producer id or epoch, which the producer cannot get during a transaction.
        let is_stuck = needs_new_sequence && (batch.may_be_stored || self.transactions.is_some());
        if !(error.is_retriable() || is_gap) || is_stuck || batch.attempts > self.config.retries {
            return self.fail_batch(batch, ProduceError::Request(error));
        }

        if needs_new_sequence {
            self.idempotence.retire(batch.producer.take());
        }

        batch.in_flight_to = None;
        batch.retry_us = self.network.retry_at(batch.attempts);
        self.events
            .push_back(ProducerEvent::Retrying { batch: batch.info(partition, self.network.clock.now_us()), error });
        queue.batches.insert(index, batch);
    }

    pub(super) fn fail_batch(&mut self, batch: Batch, error: ProduceError) {
        self.idempotence.retire(batch.producer);
        self.memory_bytes -= batch.memory_bytes;
        self.events.push_back(ProducerEvent::Failed { tokens: batch.tokens, batch: Some(batch.id), error });

        if let Some(transactions) = &mut self.transactions {
            if batch.producer.is_some() {
                transactions.require_new_epoch();
            }
            self.events.extend(transactions.fail(error).map(ProducerEvent::Transaction));
        }
    }
}

/// Returns whether `max.in.flight.requests.per.connection` requests to the broker are in flight.
pub(super) fn is_busy(network: &Network<Request>, broker: NodeId, config: &ProducerConfig) -> bool {
    network.in_flight(Peer::Broker(broker)).count() >= config.max_in_flight as usize
}

/// Selects the oldest batches that fit in `max_bytes`, so that no partition starves. At least one batch is selected.
/// The result is sorted by partition.
fn fit_into_request(mut batches: Vec<ReadyBatch>, max_bytes: u32) -> Vec<ReadyBatch> {
    batches.sort_unstable_by_key(|batch| batch.id);

    let mut size_bytes = 0;
    let fitting = batches.iter().take_while(|batch| {
        size_bytes += batch.size_bytes;
        size_bytes <= u64::from(max_bytes)
    });
    batches.truncate(fitting.count().max(1));
    batches.sort_unstable_by(|a, b| a.partition.cmp(&b.partition));
    batches
}

/// The entries of a Produce response, by topic id, partition and topic name. Depending on the version, a response has
/// either the id or the name (KIP-516), and the other one is zero or empty.
struct Results<'a>(OrdMap<(TopicId, i32, &'a str), &'a PartitionProduceResponse>);

impl<'a> Results<'a> {
    fn new(response: &'a Response) -> Result<Self, ErrorCode> {
        let ResponseBody::Produce(response) = response.as_ref().map_err(|error| *error)? else {
            return Err(INCOMPLETE_RESPONSE);
        };

        let entries = response.responses.iter().flat_map(|topic| {
            topic.partition_responses.iter().map(|it| ((topic.topic_id, it.index, topic.name.as_str()), it))
        });
        Ok(Self(entries.collect()))
    }

    fn entry(&self, partition: &TopicPartition, id: TopicId) -> Option<&PartitionProduceResponse> {
        let keys = [(id, partition.index(), ""), (TopicId::default(), partition.index(), &*partition.topic)];
        keys.iter().find_map(|key| self.0.get(key)).copied()
    }

    fn of(&self, partition: &TopicPartition, id: TopicId) -> Result<Stored, ErrorCode> {
        let result = self.entry(partition, id).ok_or(INCOMPLETE_RESPONSE)?;
        check(result.error_code)?;
        let log_append_time = Timestamp::from_wire(result.log_append_time_ms);
        Ok(Stored { base_offset: Offset::from_wire(result.base_offset), log_append_time })
    }
}
