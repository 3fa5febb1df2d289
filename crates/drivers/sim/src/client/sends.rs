//! Passes values to a `client-core` producer, and records the outcome of each batch in the history.

use std::sync::Arc;

use bytes::Bytes;
use ottla_client_core::{Acks, BatchId, BatchInfo, ProduceError, Producer, ProducerEvent, ProducerRecord};
use ottla_collections::OrdMap;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{Offset, PartitionId, Timestamp, TopicId};
use ottla_protocol::messages::{RequestBody, ResponseBody};

use super::link::{Link, SentRequest};
use super::{ClientEvent, ClientIo, value};
use crate::history::{OpKind, Outcome, Tp};

/// The first Produce version that supports zstd.
pub(super) const FIRST_VERSION_WITH_ZSTD: i16 = 7;

/// A batch that has been sent and has not completed.
#[derive(Debug)]
struct Pending {
    tp: Tp,
    values: Vec<(u64, i64)>,
    invoked: u64,
}

#[derive(Debug)]
pub(super) struct SendRecorder {
    process: u32,
    /// With acks=all the producer is idempotent; otherwise it never retries. Either way, no record may be stored twice.
    acks: Acks,
    /// The timestamps of the records that are neither acknowledged nor failed, by value id.
    timestamps: OrdMap<u64, i64>,
    batches: OrdMap<BatchId, Pending>,
    /// The topic ids in the producer's latest requests.
    topic_ids: OrdMap<Arc<str>, TopicId>,
}

impl SendRecorder {
    pub(super) const fn new(process: u32, acks: Acks) -> Self {
        Self { process, acks, timestamps: OrdMap::new(), batches: OrdMap::new(), topic_ids: OrdMap::new() }
    }

    /// Returns the number of records that are neither acknowledged nor failed.
    pub(super) fn pending(&self) -> usize {
        self.timestamps.len()
    }

    /// Sends a new value and returns its id.
    pub(super) fn send(&mut self, producer: &mut Producer, tp: &Tp, padding: usize, io: &mut ClientIo<'_>) -> u64 {
        *io.next_value += 1;
        let id = *io.next_value;
        let timestamp = io.wall - io.random.below(50).cast_signed();
        self.timestamps.insert(id, timestamp);

        let record = ProducerRecord {
            partition: Some(PartitionId::new(tp.partition)),
            timestamp: Some(Timestamp::new(timestamp)),
            ..ProducerRecord::new(Arc::clone(&tp.topic))
        };

        let record = record.key(value::key_of(id).cast_signed()).value(Bytes::from(value::encode(id, tp, padding)));
        producer.send(io.clock(), id, record);
        id
    }

    /// Records the topic ids in the requests that the producer has just sent. Call it before [`Self::on_event`].
    pub(super) fn on_requests(&mut self, requests: &[SentRequest], link: &Link) {
        self.topic_ids.clear();
        for sent in requests {
            let RequestBody::Produce(request) = &sent.body else { continue };
            let named = request.topic_data.iter().map(|topic| link.tp(&topic.name, topic.topic_id, 0));
            self.topic_ids.extend(named.filter_map(|tp| Some((tp.topic, tp.id?))));
        }
    }

    /// Handles an event that the producer reported in reaction to `cause`.
    pub(super) fn on_event(&mut self, event: &ProducerEvent, cause: &ClientEvent, io: &mut ClientIo<'_>) {
        match event {
            ProducerEvent::Sent { batch, .. } => self.on_sent(batch, io),
            ProducerEvent::Acked { batch, base_offset, .. } => {
                self.on_completed(&batch.tokens, Some(batch.id), *base_offset, None, io)
            }
            ProducerEvent::Failed { tokens, batch, error } => {
                self.on_completed(tokens, *batch, None, self.broker_error(*error, cause), io)
            }
            _ => {}
        }
    }

    /// Records the outcome of all incomplete batches as unknown, because the process has exited.
    pub(super) fn abandon(mut self, io: &mut ClientIo<'_>) {
        for batch in self.batches.keys().copied().collect::<Vec<_>>() {
            self.on_completed(&[], Some(batch), None, None, io);
        }
    }

    fn on_sent(&mut self, batch: &BatchInfo, io: &ClientIo<'_>) {
        let id = self.topic_ids.get(&batch.partition.topic).copied();
        let pending = self.batches.entry(batch.id).or_insert_with(|| Pending {
            tp: Tp { topic: Arc::clone(&batch.partition.topic), partition: batch.partition.partition.get(), id },
            values: batch.tokens.iter().map(|token| (*token, self.timestamps[token])).collect(),
            invoked: io.now,
        });

        // A retry may reach a re-created topic with the same name. Either topic may then hold the batch, so clear the
        // topic id if it has changed.
        pending.tp.id = pending.tp.id.filter(|first| Some(*first) == id);
    }

    fn on_completed(
        &mut self,
        tokens: &[u64],
        batch: Option<BatchId>,
        base_offset: Option<Offset>,
        error: Option<ErrorCode>,
        io: &mut ClientIo<'_>,
    ) {
        for token in tokens {
            self.timestamps.remove(token).expect("the producer completes each record once");
        }

        let Some(Pending { tp, values, invoked }) = batch.and_then(|batch| self.batches.remove(&batch)) else { return };
        let outcome = if base_offset.is_some() { Outcome::Ok } else { Outcome::Unknown };
        let base_offset = base_offset.map(Offset::get);
        let kind = OpKind::Send { tp, values, acks: self.acks as i16, is_exactly_once: true, base_offset };
        io.record(self.process, invoked, outcome, error.map(ErrorCode::name), kind);
    }

    /// Returns the error if the broker rejected the batch. Timeouts and exhausted retries are client-side failures and
    /// yield `None`.
    fn broker_error(&self, error: ProduceError, cause: &ClientEvent) -> Option<ErrorCode> {
        let (ProduceError::Request(error), ClientEvent::Frame { body, .. }) = (error, cause) else { return None };
        let ResponseBody::Produce(response) = &**body else { return None };
        let mut partitions = response.responses.iter().flat_map(|topic| &topic.partition_responses);
        let is_final = self.acks != Acks::All || !error.is_retriable();
        (is_final && partitions.any(|it| it.error_code == error.code())).then_some(error)
    }
}
