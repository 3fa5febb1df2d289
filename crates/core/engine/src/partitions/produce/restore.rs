//! What is particular to the Produce requests of a topic restore (ADR 0028), or of a mirror (ADR 0042).

use alloc::vec::Vec;

use ottla_common::extension::mirror::MirrorReport;
use ottla_common::extension::tags::MIRROR_REPORT_TAG;
use ottla_protocol::ErrorCode;
use ottla_protocol::messages::ProduceRequest;
use ottla_protocol::records::CopiedBatch;

use super::PendingProduce;
use crate::context::Context;
use crate::interface::input::Request;
use crate::metadata::Viewer;
use crate::replica::{Completion, ProduceSlot, Replicas, Waiter};

/// A mirror sends far less. The limit bounds what a leader parses and keeps.
const MAX_REPORT_BYTES: usize = 4096;

/// Returns the report that a mirror has attached to a write of its state.
pub(super) fn mirror_report(request: &Request, body: &ProduceRequest) -> Option<MirrorReport> {
    let json = body.unknown_tagged_fields.get(MIRROR_REPORT_TAG.number)?;
    let is_accepted = Viewer::of(request).is_restore() && json.len() <= MAX_REPORT_BYTES;
    if is_accepted { MIRROR_REPORT_TAG.read(&body.unknown_tagged_fields) } else { None }
}

impl PendingProduce {
    /// Gives a mirror's report to the first admitted partition, which holds the mirror's state.
    pub(super) fn pass_on(&self, report: MirrorReport, replicas: &mut Replicas, cx: &Context<'_>) {
        let log = self.slots.iter().find(|slot| slot.is_open()).and_then(|slot| slot.log);
        let replica = log.and_then(|log| replicas.get_mut(log)).expect("admission has found a replica");
        replica.on_mirror_report(report, cx.now.mono);
    }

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
