//! A producer application. It sends records at a configured rate and on command.

use std::collections::BTreeMap;

use bytes::Bytes;
use ottla_client_core::{
    Acks, BatchId, BatchInfo, Client, Header, Now, PartitionedBy, Producer, ProducerEvent, ProducerRecord, SendReason,
    TopicPartition,
};
use ottla_protocol::ids::{NodeId, Offset, PartitionId};
use ottla_sim::random::Random;

use super::app::{ClientApp, Context, part_of};
use crate::contract::{Detail, Id, Keys, Name, Part, ProducerSpec, Rec};
use crate::observer::{CompletedBatch, REC_HEADER};

pub(super) struct ProducerApp {
    producer: Producer,
    acks: Acks,
    workload: Workload,
    is_closing: bool,
    /// The first record of each batch that has been neither acknowledged nor failed.
    batches: BTreeMap<BatchId, Rec>,
    /// The broker last used as the leader of each partition.
    leaders: BTreeMap<i32, i32>,
}

/// The generator of the records that a producer sends automatically. It survives a restart of the client.
#[derive(Clone)]
pub(super) struct Workload {
    spec: ProducerSpec,
    random: Random,
    /// Number of keys generated so far.
    keys: u64,
    /// Number of records sent automatically so far.
    sent: u32,
    next_at: Option<u64>,
}

/// Options of a send command. The application chooses a value for each option that is unset.
#[derive(Default)]
pub(super) struct SendOptions {
    pub(super) key: Option<Option<Name>>,
    pub(super) value: Option<Name>,
    pub(super) partition: Option<i32>,
    /// The broker to treat as the partition's leader.
    pub(super) to: Option<i32>,
}

impl Workload {
    pub(super) fn new(spec: ProducerSpec, seed: u64) -> Self {
        Self { random: Random::stream(seed, &spec.id), spec, keys: 0, sent: 0, next_at: None }
    }

    /// Returns when the next record is due. Intervals are uniform between 0.5 and 1.5 times the mean.
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "the rate has been range-checked")]
    fn next_due(&mut self, now: u64) -> Option<u64> {
        if self.spec.rate == 0.0 || self.spec.limit.is_some_and(|limit| self.sent >= limit) {
            return None;
        }
        let mean_us = (1e6 / self.spec.rate) as u64;
        Some(*self.next_at.get_or_insert_with(|| now + mean_us / 2 + self.random.below(mean_us)))
    }

    fn next_key(&mut self) -> Option<Name> {
        self.keys += 1;
        let key = match &self.spec.keys {
            Keys::None => return None,
            Keys::Counter { prefix, from } => format!("{prefix}{}", u64::from(*from) + self.keys - 1),
            Keys::Hot { key, percent, salts, .. } if self.random.chance((*percent).into(), 100) => match salts {
                0 | 1 => key.to_string(),
                _ => format!("{key}-{}", 1 + self.random.below((*salts).into())),
            },
            Keys::Uniform { prefix, n } | Keys::Hot { prefix, n, .. } => {
                format!("{prefix}{}", 1 + self.random.below((*n).into()))
            }
        };
        Some(key.into())
    }
}

impl ProducerApp {
    pub(super) fn new(mut producer: Producer, acks: Acks, workload: Workload, now: Now) -> Self {
        producer.load_metadata(now, &workload.spec.topic);
        Self { producer, acks, workload, is_closing: false, batches: BTreeMap::new(), leaders: BTreeMap::new() }
    }

    pub(super) const fn spec(&self) -> &ProducerSpec {
        &self.workload.spec
    }

    pub(super) const fn workload(&self) -> &Workload {
        &self.workload
    }

    /// Returns whether a record can be sent without waiting for metadata.
    pub(super) fn is_ready(&self) -> bool {
        self.producer.is_ready(&self.spec().topic)
    }

    /// Applies the rate and keys of a new spec.
    pub(super) fn update_spec(&mut self, spec: ProducerSpec) {
        (self.workload.spec, self.workload.next_at) = (spec, None);
    }

    /// Stops sending. The process exits once all outstanding batches have completed.
    pub(super) fn close(&mut self, now: Now) {
        self.is_closing = true;
        self.producer.close(now);
    }

    pub(super) fn send(&mut self, options: &SendOptions, cx: &mut Context<'_>) {
        if let Some((partition, broker)) = options.partition.zip(options.to) {
            self.producer
                .assume_leader(&TopicPartition::new(self.spec().topic.clone(), partition), NodeId::new(broker));
            self.leaders.insert(partition, broker);
        }
        let key = options.key.clone().unwrap_or_else(|| self.workload.next_key());
        let rec = cx.recording.new_record(key.clone());
        let value = options.value.clone().unwrap_or_else(|| format!("{{\"n\":{rec}}}").into());
        let mut record = ProducerRecord::new(self.spec().topic.clone()).key(key.as_deref()).value(&*value);
        record.partition = options.partition.map(PartitionId::new);
        let number = Bytes::copy_from_slice(&rec.to_be_bytes());
        record.headers.push(Header { key: Bytes::from_static(REC_HEADER), value: Some(number) });
        cx.recording.record_about(self.id(), &[rec], Detail::Send { prod: self.spec().id.clone(), key, value });
        self.producer.send(cx.now, rec.into(), record);
        self.drain_events(cx);
    }

    fn drain_events(&mut self, cx: &mut Context<'_>) {
        while let Some(event) = self.producer.poll_event() {
            let Some((recs, detail)) = self.translate(event) else { continue };
            if let Detail::Request { prod, part, to, .. } = &detail
                && let Some(from) = self.leaders.insert(part.partition, *to).filter(|from| from != to)
            {
                let redirected = Detail::Redirected { prod: prod.clone(), part: part.clone(), from, to: *to };
                cx.recording.record_about(self.id(), &recs, redirected);
            }
            if let Detail::Acked { part, from, base_offset, .. } = &detail {
                let (part, recs, t_us) = (part.clone(), recs.clone(), cx.recording.now);
                let sent = CompletedBatch {
                    producer: self.id(),
                    broker: *from,
                    part,
                    recs,
                    is_acked: base_offset.is_some(),
                    t_us,
                };
                cx.observer.on_batch_completed(sent, cx.recording);
            }
            cx.recording.record_about(self.id(), &recs, detail);
        }
    }

    fn translate(&mut self, event: ProducerEvent) -> Option<(Vec<Rec>, Detail)> {
        let prod = self.spec().id.clone();
        Some(match event {
            ProducerEvent::Serialized { token, key_bytes, value_bytes } => {
                (vec![rec(token)], Detail::Serialized { prod, key_bytes, value_bytes: value_bytes.unwrap_or(0) })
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
                let (pid, base_seq) =
                    (producer.map(|it| it.id.get()), producer.and_then(|it| Some(it.base_sequence?.get())));
                let (to, acks, reason, age_us) = (to.get(), acks_name(self.acks), reason_name(reason), info.age_us);
                let epoch = producer.map(|it| it.epoch.get());
                (recs, Detail::Request { prod, batch, part, to, acks, pid, epoch, base_seq, attempt, reason, age_us })
            }
            ProducerEvent::Acked { batch: info, from, base_offset, .. } => {
                self.batches.remove(&info.id);
                let ((recs, batch, part), base_offset) = (unpack(&info)?, base_offset.map(Offset::get));
                (recs, Detail::Acked { prod, batch, part, from: from.get(), base_offset, latency_us: info.age_us })
            }
            ProducerEvent::Retrying { batch, error } => {
                let (recs, batch, part) = unpack(&batch)?;
                (recs, Detail::Retry { prod, batch, part, code: error.name() })
            }
            ProducerEvent::Failed { tokens, batch, error } => {
                let batch = batch.and_then(|id| self.batches.remove(&id));
                (tokens.into_iter().map(rec).collect(), Detail::Failed { prod, batch, code: error.name() })
            }
            ProducerEvent::Flushed | ProducerEvent::Transaction(_) => return None,
        })
    }
}

impl ClientApp for ProducerApp {
    fn id(&self) -> Id {
        Id::Producer(self.spec().id.clone())
    }

    fn client(&mut self) -> &mut dyn Client {
        &mut self.producer
    }

    fn work(&mut self, cx: &mut Context<'_>) -> Option<u64> {
        self.drain_events(cx);
        if self.is_closing || !cx.is_started {
            return None;
        }
        if self.workload.next_due(cx.now.mono_us)? <= cx.now.mono_us {
            (self.workload.sent, self.workload.next_at) = (self.workload.sent + 1, None);
            self.send(&SendOptions::default(), cx);
        }
        self.workload.next_due(cx.now.mono_us)
    }

    fn has_exited(&self) -> bool {
        self.producer.is_closed()
    }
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
