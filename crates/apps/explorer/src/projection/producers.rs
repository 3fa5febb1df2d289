//! Projects producers, their batches and their acknowledgements.

use crate::contract::Detail::*;
use crate::contract::{Batch, Event, Id, Ledger, Producer, Rec, SourceProgress, State};

pub(super) fn apply(state: &mut State, event: &Event) -> Option<()> {
    count(&mut state.ledger, event);
    let Id::Producer(id) = &event.node else { return None };
    match &event.detail {
        ProducerConfigured { .. } if state.producer(id).is_none() => {
            state.producers.push(Producer { id: id.clone(), ..Producer::default() });
        }
        Removed { .. } => state.producers.retain(|producer| producer.id != *id),
        _ => {}
    }

    apply_to_producer(state.producer_mut(id)?, event)
}

fn count(ledger: &mut Ledger, event: &Event) {
    let records = event.recs.len();
    match &event.detail {
        Send { .. } => ledger.sent += records,
        Acked { base_offset: Some(_), latency_us, .. } => {
            ledger.acked += records;
            ledger.longest_wait_us = ledger.longest_wait_us.max(*latency_us);
        }
        Retry { .. } => ledger.retried += records,
        Failed { .. } | ProducerStopped { .. } => ledger.rejected += records,
        Appended { twice, .. } => ledger.stored_twice += twice,
        Truncated { fault: None, .. } => ledger.truncated += records,
        Lost { acked: true, .. } => ledger.lost_acked += records,
        Lost { .. } => ledger.lost_unacked += records,
        _ => {}
    }
}

fn apply_to_producer(producer: &mut Producer, event: &Event) -> Option<()> {
    match &event.detail {
        ProducerConfigured { spec } => {
            let spec = (**spec).clone();
            producer.topic = spec.topic;
            producer.note = spec.note;
            producer.rate = spec.rate;
            producer.keys = spec.keys;
            producer.config = spec.config;

            if producer.schema != spec.schema {
                producer.schema = spec.schema;
                producer.schema_id = None;
            }

            if producer.source.is_none() {
                producer.source = spec.source.map(|table| SourceProgress { table, read: 0, stored: 0 });
            }
        }
        ProducerStopped { .. } => {
            producer.batches.clear();
            producer.schema_id = None;
            producer.error = None;
        }
        SourceRead { rows, .. } => producer.source.as_mut()?.read = *rows,
        SourceStored { rows, .. } => producer.source.as_mut()?.stored = *rows,
        SchemaResolved { id, schema } if producer.schema == Some(*schema) => producer.schema_id = Some(*id),
        Serialized { schema_id: Some(id), .. } if producer.schema.is_some() => producer.schema_id = Some(*id),
        Send { .. } => producer.sent += 1,
        Batched { batch, part, count: 1, bytes, .. } => producer.batches.push(Batch {
            id: *batch,
            part: part.clone(),
            recs: event.recs.to_vec(),
            bytes: *bytes,
            opened_us: event.t_us,
            to: None,
            sent_us: None,
            attempt: 0,
            base_seq: None,
        }),
        Batched { batch, bytes, .. } => {
            let batch = batch_of(producer, *batch)?;
            batch.recs.extend(&event.recs);
            batch.bytes = *bytes;
        }
        Request { batch, part, to, pid, epoch, base_seq, attempt, .. } => {
            // A retry may carry an outdated producer id, so it updates these fields only if its id is newer than the
            // stored id.
            if *attempt == 1 || *pid > producer.pid {
                if producer.pid != *pid {
                    producer.sequences.clear();
                }

                producer.pid = *pid;
                producer.epoch = *epoch;
                update_sequence(&mut producer.sequences, part.partition, *base_seq, event.recs.len());
            }

            let batch = batch_of(producer, *batch)?;
            batch.to = Some(*to);
            batch.sent_us = Some(event.t_us);
            batch.attempt = *attempt;
            batch.base_seq = *base_seq;
        }
        Retry { batch, code, .. } => {
            producer.error = Some(code);
            let batch = batch_of(producer, *batch)?;
            batch.to = None;
            batch.sent_us = None;
        }
        Acked { batch, base_offset, .. } => {
            producer.error = None;
            producer.acked += base_offset.map_or(0, |_| event.recs.len());
            producer.batches.retain(|it| it.id != *batch);
        }
        Failed { batch, code, .. } => {
            producer.error = Some(code);
            producer.batches.retain(|it| Some(it.id) != *batch);
        }
        _ => {}
    }

    Some(())
}

fn update_sequence(sequences: &mut Vec<usize>, partition: i32, base: Option<i32>, count: usize) -> Option<()> {
    let at = usize::try_from(partition).ok()?;
    let base = usize::try_from(base?).ok()?;
    sequences.resize(sequences.len().max(at + 1), 0);
    sequences[at] = base + count;
    Some(())
}

fn batch_of(producer: &mut Producer, id: Rec) -> Option<&mut Batch> {
    producer.batches.iter_mut().find(|batch| batch.id == id)
}
