//! Limits the number of producers that clients can add to the partitions (ADR 0033).
//!
//! A rejection cannot reorder a producer's batches. If a later batch is admitted instead, it only starts a
//! verification. The producer is known from then on, so the retry of its first batch is admitted too.

use ottla_protocol::ids::{ProducerId, ProducerIdAndEpoch};
use ottla_storage_api::memory::StateKind;

use super::PendingProduce;
use super::established::EstablishedProducers;
use crate::budget::{Growth, Sender};
use crate::context::Context;
use crate::replica::{PRODUCER_BYTES, Replicas};

impl PendingProduce {
    /// Rejects the batches of producers that are new to their partition, and for which there is no memory.
    pub(super) fn admit_producers(
        &mut self,
        established: &mut EstablishedProducers,
        replicas: &Replicas,
        cx: &mut Context<'_>,
    ) {
        let mut usage = cx.usage(StateKind::ProducerIds, replicas.producer_bytes());
        for slot in 0..self.slots.len() {
            let Some(summary) = self.slots[slot].summary() else { continue };
            let Some(producer) = summary.producer else { continue };
            let producer = ProducerIdAndEpoch { id: producer.id, epoch: producer.epoch };
            let Some(log) = self.slots[slot].log else { continue };

            // While the usage is low, it is cheaper to admit a known producer again than to look it up.
            let is_low = usage.with(PRODUCER_BYTES).is_low();
            if !is_low && replicas.get(log).is_none_or(|replica| replica.knows_producer(producer)) {
                continue;
            }

            let sender = Sender::new(&self.origin, self.client_id.as_deref());
            if summary.is_transactional {
                // The transaction's marker would add the producer anyway. The coordinator rejects the client's next
                // transactional id instead.
                cx.record_growth(usage, Growth::Existing(PRODUCER_BYTES), sender);
            } else if usage.with(PRODUCER_BYTES).is_scarce() {
                established.survey(replicas, ProducerId::new(cx.image.producer_ids.next_producer_id), cx.now.mono);
                let growth = if established.contains(producer.id) { Growth::Existing } else { Growth::New };
                if let Err(error) = cx.admit(usage, growth(PRODUCER_BYTES), sender) {
                    self.reject_for_retry(slot, &error.message(), cx);
                    continue;
                }

                established.insert(producer.id);
            } else {
                established.on_memory_available();
                cx.record_growth(usage, Growth::New(PRODUCER_BYTES), sender);
            }
            usage = usage.with(PRODUCER_BYTES);
        }
    }
}
