//! Limits the number of producers that clients can add to the partitions (ADR 0033).
//!
//! A rejection cannot reorder a producer's batches. If a later batch is admitted instead, it only starts a
//! verification. The producer is known from then on, so the retry of its first batch is admitted too.

use ottla_protocol::ids::ProducerIdAndEpoch;

use super::{Checked, PendingProduce};
use crate::budget::Growth;
use crate::context::Context;
use crate::replica::{PRODUCER_BYTES, Replicas};

impl PendingProduce {
    /// Rejects the batches of producers that are new to their partition, and for which there is no memory.
    pub(super) fn admit_producers(&mut self, results: &Checked, replicas: &Replicas, cx: &mut Context<'_>) {
        let mut usage = replicas.producer_usage(&cx.config.memory);
        for (job, result) in results.iter().enumerate() {
            let Ok(batch) = result else { continue };
            let Some(producer) = batch.summary.producer else { continue };
            let producer = ProducerIdAndEpoch { id: producer.id, epoch: producer.epoch };
            let slot = self.jobs[job];
            let Some(log) = self.slots[slot].log else { continue };
            // While the usage is low, it is cheaper to admit a known producer again than to look it up.
            if !usage.is_low_with(PRODUCER_BYTES) && replicas.get(log).is_none_or(|it| it.knows_producer(producer)) {
                continue;
            }
            if batch.summary.is_transactional {
                // The transaction's marker would add the producer anyway. The coordinator rejects the client's next
                // transactional id instead.
                cx.budgets.get_mut(usage.kind).record(usage, PRODUCER_BYTES, (&self.caller).into());
            } else if let Err(error) = cx.admit(usage, Growth::New(PRODUCER_BYTES), (&self.caller).into()) {
                self.reject_for_retry(slot, &error.message(), cx);
                continue;
            }
            usage.used_bytes += PRODUCER_BYTES;
        }
    }
}
