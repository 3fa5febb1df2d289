//! What is particular to the Produce requests of a topic restore (ADR 0028), or of a mirror (ADR 0042).

use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::records::CopiedBatch;

use super::PendingProduce;
use crate::context::Context;
use crate::metadata::Viewer;
use crate::replica::{Completion, ProduceSlot, Replicas, Waiter};

impl PendingProduce {
    pub(super) fn append_copies(
        &mut self,
        slot: ProduceSlot,
        copies: Vec<CopiedBatch>,
        replicas: &mut Replicas,
        done: &mut Vec<Completion>,
        cx: &mut Context<'_>,
    ) {
        let admitted = &self.slots[slot.slot];
        let log = admitted.log.expect("admission has found the log");
        let previous_end = admitted.expected_offset.expect("admission requires the offset from a restore");
        let Some(replica) = replicas.get_mut(log) else {
            return self.reject(slot.slot, cx.image.deleted_replica_error(log), cx);
        };

        // The topic may have been published, or the mirror fenced, while the batches were being checked.
        if !Viewer::with_client_id(self.client_id.as_deref()).sees(cx.image, &replica.name.topic) {
            return self.reject(slot.slot, ErrorCode::UnknownTopicOrPartition, cx);
        }

        let waiter = Waiter::Produce(slot);
        if let Err(error) = replica.append_restored(copies, previous_end, waiter, cx.now, done, cx.effects) {
            done.push(Completion { waiter, outcome: Err(error) });
        }
    }
}
