//! The Produce requests of a topic restore (ADR 0028), or of a mirror (ADR 0042).
//!
//! Their batches were validated when they were first produced, and need not meet the topic's current rules. They carry
//! their offsets, so they need not wait for the connection's earlier requests either.

use alloc::vec::Vec;

use ottla_protocol::extension::mirror::MirrorReport;
use ottla_protocol::extension::tags::MIRROR_REPORT_TAG;
use ottla_protocol::messages::ProduceRequest;

use super::slot::Progress;
use super::validate::Admission;
use super::{Produces, Stage};
use crate::context::{Context, Timer};
use crate::replica::{Completion, ProduceSlot, Replicas, Waiter};

/// A mirror sends far less. The limit bounds what a leader parses and keeps.
const MAX_REPORT_BYTES: usize = 4096;

/// Returns the report that a mirror has attached to a write of its state.
pub(super) fn mirror_report(request: &ProduceRequest) -> Option<MirrorReport> {
    let (_, json) = request.unknown_tagged_fields.iter().find(|(tag, _)| *tag == MIRROR_REPORT_TAG)?;
    if json.len() > MAX_REPORT_BYTES { None } else { MirrorReport::decode(json) }
}

impl Produces {
    /// Appends the admitted partitions of a request, of which there must be at least one.
    pub(super) fn append_restored(
        &mut self,
        admission: Admission,
        mut report: Option<MirrorReport>,
        replicas: &mut Replicas,
        cx: &mut Context<'_>,
    ) {
        let Admission { mut pending, jobs } = admission;
        let mut done = Vec::new();
        let admitted = pending.slots.iter_mut().enumerate().filter(|(_, slot)| slot.is_checking());
        for ((index, slot), job) in admitted.zip(jobs) {
            slot.progress = Progress::Appending;
            let replica = slot.log.and_then(|log| replicas.get_mut(log)).expect("admission has found the replica");

            if let Some(report) = report.take() {
                replica.on_mirror_report(report, cx.now.mono);
            }

            let previous_end = slot.expected_offset.expect("admission requires the offset from a restore");
            let waiter = Waiter::Produce(ProduceSlot { request: pending.id, slot: index });
            let result = replica.append_restored(&job.records, previous_end, waiter, cx.now, &mut done, cx.effects);
            if let Err(error) = result {
                done.push(Completion { waiter, outcome: Err(error) });
            }
        }

        let deadline = cx.now.mono.plus_ms(i64::from(pending.timeout_ms));
        pending.stage = Stage::Appending { deadline: Some(deadline) };
        cx.timers.set(deadline, Timer::Produce(pending.id));
        self.pending.insert(pending.id, pending);
        self.complete(done, replicas, cx);
    }
}
