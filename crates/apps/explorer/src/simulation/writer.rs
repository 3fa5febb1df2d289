//! A producer client with its serializer. It records every stage of every record that it sends.

use std::collections::VecDeque;
use std::task::Poll;

use bytes::Bytes;
use ottla_client_core::{
    Acks, BatchId, BatchInfo, Header, PartitionedBy, Producer, ProducerEvent, ProducerRecord, SendReason,
    TopicPartition, TransactionEvent,
};
use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::ids::{NodeId, Offset, PartitionId};

use super::app::part_of;
use super::context::Context;
use super::registry::{RegistryClient, SerdeError};
use crate::contract::{Detail, Id, Name, OrderSchema, Part, Rec, RecordHeader};
use crate::observer::{CompletedBatch, REC_HEADER};
use crate::recording::{NewRecord, Recording};

pub(super) struct Writer {
    pub(super) producer: Producer,
    pub(super) transaction_events: VecDeque<TransactionEvent>,
    /// The id of the producer or consumer, for the `node` field of events.
    node: Id,
    /// The name of the producer or group, for the `prod` field of events.
    name: Name,
    /// The records that cannot be serialized until the registry responds.
    unserialized: VecDeque<Unserialized>,
    unacknowledged: OrdSet<Rec>,
    has_failed: bool,
    /// The first record of each batch that has been neither acknowledged nor failed.
    batches: OrdMap<BatchId, Rec>,
    /// The broker last used as the leader of each partition.
    leaders: OrdMap<Part, i32>,
}

/// A record to send.
#[derive(Default)]
pub(super) struct Outgoing {
    pub(super) topic: Name,
    pub(super) partition: Option<i32>,
    pub(super) key: Option<Name>,
    /// Defaults to a generated value that matches `schema`. `Some(None)` is a tombstone.
    pub(super) value: Option<Option<Name>>,
    pub(super) headers: OrdMap<Name, Name>,
    pub(super) schema: Option<OrderSchema>,
    /// The value's bytes, if the record is a copy of another. `value` is then only displayed.
    pub(super) bytes: Option<Bytes>,
    pub(super) provenance: Provenance,
}

/// A record that the application has sent.
struct Unserialized {
    rec: Rec,
    /// The record without its value.
    record: ProducerRecord,
    value: Option<Name>,
    schema: Option<OrderSchema>,
    bytes: Option<Bytes>,
}

/// Where a record comes from.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(super) enum Provenance {
    #[default]
    Generated,
    /// The user sent it.
    Manual,
    /// A consumer computed it from the given input record.
    Input(Rec),
    /// A source connector is resending the row that it first sent in the given record.
    Repeats(Rec),
}

impl Writer {
    pub(super) const fn new(producer: Producer, node: Id, name: Name) -> Self {
        Self {
            producer,
            transaction_events: VecDeque::new(),
            node,
            name,
            unserialized: VecDeque::new(),
            unacknowledged: OrdSet::new(),
            has_failed: false,
            batches: OrdMap::new(),
            leaders: OrdMap::new(),
        }
    }

    /// Returns the records that have been neither acknowledged nor failed.
    pub(super) const fn unacknowledged(&self) -> &OrdSet<Rec> {
        &self.unacknowledged
    }

    pub(super) fn awaits_serializer(&self) -> bool {
        !self.unserialized.is_empty()
    }

    /// Returns whether a record has failed since the previous call.
    pub(super) fn take_failure(&mut self) -> bool {
        std::mem::take(&mut self.has_failed)
    }

    /// Makes the producer treat `broker` as the leader of a partition.
    pub(super) fn assume_leader(&mut self, part: Part, broker: i32) {
        self.producer.assume_leader(&TopicPartition::new(part.topic.clone(), part.partition), NodeId::new(broker));
        self.leaders.insert(part, broker);
    }

    /// Sends a record and returns its number.
    pub(super) fn send(&mut self, outgoing: Outgoing, registry: &mut RegistryClient, cx: &mut Context<'_>) -> Rec {
        let Outgoing { topic, partition, key, value, headers, schema, bytes, provenance } = outgoing;
        let (input, derives_from) = match provenance {
            Provenance::Generated | Provenance::Manual => (None, None),
            Provenance::Input(input) => (Some(input), Some(input)),
            Provenance::Repeats(first) => (None, Some(first)),
        };

        let number = derives_from.map_or_else(|| cx.recording.next_rec(), |from| cx.recording.origin_of(from));
        let generate = || Some(schema.map_or_else(|| format!("{{\"n\":{number}}}"), |it| it.example(number)).into());
        let prod = self.name.clone();

        let is_generated = value.is_none();
        let value = value.unwrap_or_else(generate);
        let new =
            NewRecord { writer: prod.clone(), key: key.clone(), value: value.clone(), is_generated, derives_from };
        let rec = cx.recording.new_record(new);
        let headers = [(REC_HEADER.into(), format!("{rec:04}").into())].into_iter().chain(headers);

        let headers: Box<[_]> = headers.map(|(key, value)| RecordHeader { key, value }).collect();
        let record = ProducerRecord {
            partition: partition.map(PartitionId::new),
            headers: headers.iter().map(|it| Header { key: utf8(&it.key), value: Some(utf8(&it.value)) }).collect(),
            timestamp: Some(cx.now.wall),
            ..ProducerRecord::new(topic).key(key.as_deref())
        };
        self.unserialized.push_back(Unserialized { rec, record, value: value.clone(), schema, bytes });

        let timestamp_ms = cx.now.wall.get();
        let is_manual = provenance == Provenance::Manual;
        self.record(&[rec], Detail::Send { prod, key, value, headers, timestamp_ms, input, is_manual }, cx.recording);
        self.unacknowledged.insert(rec);
        self.work(registry, cx);
        rec
    }

    /// Records the producer's events, then serializes as many queued records as possible and passes them to the
    /// producer.
    pub(super) fn work(&mut self, registry: &mut RegistryClient, cx: &mut Context<'_>) {
        self.drain_events(cx);
        while let Some(next) = self.unserialized.pop_front() {
            match self.serialize(&next, registry, cx) {
                Poll::Pending => return self.unserialized.push_front(next),
                Poll::Ready(Ok(value)) => {
                    self.producer.send(cx.now, next.rec.into(), ProducerRecord { value, ..next.record });
                    self.drain_events(cx);
                }
                Poll::Ready(Err(error)) => {
                    // Also fail the next queued records with the same schema: they would get the same registry error.
                    let is_affected = |it: &Unserialized| error.is_from_registry() && it.schema == next.schema;
                    let others = self.unserialized.iter().take_while(|it| is_affected(it)).count();
                    let recs: Vec<_> =
                        [next.rec].into_iter().chain(self.unserialized.drain(..others).map(|it| it.rec)).collect();

                    let prod = self.name.clone();
                    let code = error.code();
                    let message = Some(error.to_string());
                    self.record(&recs, Detail::Failed { prod, batch: None, code, message }, cx.recording);
                }
            }
        }
    }

    /// Returns a record's value as bytes. Like Kafka's serializers, it passes a null value through.
    fn serialize(
        &self,
        Unserialized { rec, record, value, schema, bytes }: &Unserialized,
        registry: &mut RegistryClient,
        cx: &mut Context<'_>,
    ) -> Poll<Result<Option<Bytes>, SerdeError>> {
        let Some((value, schema)) = value.as_deref().zip(*schema) else {
            return Poll::Ready(Ok(bytes.clone().or_else(|| value.as_deref().map(utf8))));
        };

        let id = std::task::ready!(registry.id_of(&record.topic, schema, &self.node, cx))?;
        let bytes = schema.serialize(id, value)?;
        cx.recording.set_schema_id(*rec, id);
        Poll::Ready(Ok(Some(bytes)))
    }

    fn drain_events(&mut self, cx: &mut Context<'_>) {
        while let Some(event) = self.producer.poll_event() {
            let Some((recs, detail)) = self.translate(event, cx.recording) else { continue };
            if let Detail::Request { prod, part, to, .. } = &detail
                && let Some(from) = self.leaders.insert(part.clone(), *to).filter(|from| from != to)
            {
                let redirected = Detail::Redirected { prod: prod.clone(), part: part.clone(), from, to: *to };
                cx.recording.record_about(self.node.clone(), &recs, redirected);
            }

            if let Detail::Acked { part, from, base_offset, .. } = &detail {
                let part = part.clone();
                let recs = recs.clone();

                let t_us = cx.recording.now;
                let sent = CompletedBatch {
                    producer: self.node.clone(),
                    broker: *from,
                    part,
                    recs,
                    is_acked: base_offset.is_some(),
                    t_us,
                };
                cx.observer.on_batch_completed(sent, cx.recording);
            }

            self.record(&recs, detail, cx.recording);
        }
    }

    fn record(&mut self, recs: &[Rec], detail: Detail, recording: &mut Recording) {
        if matches!(detail, Detail::Acked { .. } | Detail::Failed { .. }) {
            recs.iter().for_each(|rec| _ = self.unacknowledged.remove(rec));
        }
        self.has_failed |= matches!(detail, Detail::Failed { .. });
        recording.record_about(self.node.clone(), recs, detail);
    }

    fn translate(&mut self, event: ProducerEvent, recording: &Recording) -> Option<(Vec<Rec>, Detail)> {
        let prod = self.name.clone();
        Some(match event {
            ProducerEvent::Serialized { token, key_bytes, value_bytes } => {
                let value_bytes = value_bytes.unwrap_or(0);
                let schema_id = recording.cell_of(rec(token)).schema_id;
                (vec![rec(token)], Detail::Serialized { prod, key_bytes, value_bytes, schema_id })
            }
            ProducerEvent::Partitioned { token, partition, by, partition_count: n } => {
                let (how, hash, masked) = partitioned_by(by);
                (vec![rec(token)], Detail::Partitioned { prod, part: part_of(&partition), how, hash, masked, n })
            }
            ProducerEvent::Batched { token, batch, partition, record_count, size_bytes: bytes } => {
                let batch = *self.batches.entry(batch).or_insert(rec(token));
                (
                    vec![rec(token)],
                    Detail::Batched { prod, batch, part: part_of(&partition), count: record_count as usize, bytes },
                )
            }
            ProducerEvent::Sent { batch: info, to, producer, attempt, reason } => {
                let (recs, batch, part) = unpack(&info)?;
                let pid = producer.map(|it| it.id.get());
                let base_seq = producer.and_then(|it| Some(it.base_sequence?.get()));

                let to = to.get();
                let acks = acks_name(self.producer.config().acks);
                let reason = reason_name(reason);
                let age_us = info.age_us;
                let epoch = producer.map(|it| it.epoch.get());
                (recs, Detail::Request { prod, batch, part, to, acks, pid, epoch, base_seq, attempt, reason, age_us })
            }
            ProducerEvent::Acked { batch: info, from, base_offset, .. } => {
                self.batches.remove(&info.id);
                let (recs, batch, part) = unpack(&info)?;
                let base_offset = base_offset.map(Offset::get);
                (recs, Detail::Acked { prod, batch, part, from: from.get(), base_offset, latency_us: info.age_us })
            }
            ProducerEvent::Retrying { batch, error } => {
                let (recs, batch, part) = unpack(&batch)?;
                (recs, Detail::Retry { prod, batch, part, code: error.name() })
            }
            ProducerEvent::Failed { tokens, batch, error } => {
                let batch = batch.and_then(|id| self.batches.remove(&id));
                (
                    tokens.into_iter().map(rec).collect(),
                    Detail::Failed { prod, batch, code: error.name(), message: None },
                )
            }
            ProducerEvent::Transaction(event) => {
                self.transaction_events.push_back(event);
                return None;
            }
            ProducerEvent::Flushed => return None,
        })
    }
}

fn utf8(text: &str) -> Bytes {
    Bytes::copy_from_slice(text.as_bytes())
}

fn rec(token: u64) -> Rec {
    token.try_into().expect("tokens are the record numbers passed to send")
}

/// Returns a batch's records, its first record and its partition.
fn unpack(batch: &BatchInfo) -> Option<(Vec<Rec>, Rec, Part)> {
    Some((batch.tokens.iter().copied().map(rec).collect(), rec(*batch.tokens.first()?), part_of(&batch.partition)))
}

fn partitioned_by(by: PartitionedBy) -> (&'static str, Option<i64>, Option<u32>) {
    match by {
        PartitionedBy::Murmur2 { hash, masked } => ("murmur2", Some(hash.into()), Some(masked)),
        PartitionedBy::Crc32 { hash } => ("crc32", Some(hash.into()), Some(hash)),
        PartitionedBy::Sticky => ("sticky", None, None),
        PartitionedBy::RoundRobin => ("round_robin", None, None),
        PartitionedBy::Explicit => ("explicit", None, None),
    }
}

const fn acks_name(acks: Acks) -> &'static str {
    match acks {
        Acks::None => "0",
        Acks::Leader => "1",
        Acks::All => "all",
    }
}

const fn reason_name(reason: SendReason) -> &'static str {
    match reason {
        SendReason::Size => "size",
        SendReason::Linger => "linger",
        SendReason::Flush => "flush",
    }
}
