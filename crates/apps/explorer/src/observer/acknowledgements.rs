//! Detects lost records: tracks the records that producers consider written and checks that the leader has them.

use ottla_collections::OrdMap;
use ottla_sim::simulation::ManualSimulation;

use super::Observer;
use super::logs::leader_appends;
use crate::contract::{Detail, Event, Fault, Id, LATENCY_MAX_US, Part, Rec};
use crate::projection;
use crate::recording::Recording;

/// How long to wait before checking a new leader's log. The leader may still be appending records that it fetched as a
/// follower.
const LEADER_GRACE_US: u64 = 10_000;
/// A request that has not arrived within this time is lost, unless a fault is delaying it.
const MAX_TRANSIT_US: u64 = LATENCY_MAX_US + 50_000;

#[derive(Debug, Default)]
pub(super) struct Acknowledgements {
    /// The records that each partition must contain, and whether each was acknowledged.
    records: OrdMap<Part, OrdMap<Rec, bool>>,
    /// The partitions whose leader may lack some of `records`. The value is the time when the check was scheduled.
    unverified: OrdMap<Part, u64>,
    /// Batches sent with acks=0 that no broker has stored yet.
    in_flight: Vec<CompletedBatch>,
}

/// A batch that the producer considers complete: acknowledged, or sent with acks=0.
#[derive(Debug)]
pub(crate) struct CompletedBatch {
    pub(crate) producer: Id,
    pub(crate) broker: i32,
    pub(crate) part: Part,
    pub(crate) recs: Vec<Rec>,
    pub(crate) is_acked: bool,
    pub(crate) t_us: u64,
}

impl Acknowledgements {
    /// Schedules a check of a partition after a leader change.
    pub(super) fn mark_unverified(&mut self, part: &Part, now: u64) {
        self.unverified.entry(part.clone()).or_insert(now);
    }

    /// Handles a batch that a broker appended as the leader.
    pub(super) fn on_batch_stored(&mut self, part: &Part, broker: i32, recs: &[Rec], recording: &Recording) {
        if let Some(at) = self.in_flight.iter().position(|it| (&it.part, it.broker, &*it.recs) == (part, broker, recs))
        {
            let batch = self.in_flight.remove(at);
            self.add(&batch, recording);
        }
    }

    fn add(&mut self, batch: &CompletedBatch, recording: &Recording) {
        self.records.entry(batch.part.clone()).or_default().extend(batch.recs.iter().map(|rec| (*rec, batch.is_acked)));
        if recording.state().partition(&batch.part).is_some_and(|it| it.leader != Some(batch.broker)) {
            self.mark_unverified(&batch.part, recording.now);
        }
    }
}

impl Observer {
    /// Handles a batch that a producer has completed.
    pub(crate) fn on_batch_completed(&mut self, batch: CompletedBatch, recording: &Recording) {
        if batch.is_acked {
            self.acknowledgements.add(&batch, recording);
        } else {
            self.acknowledgements.in_flight.push(batch);
        }
    }

    /// Checks for lost records, and adds a `Lost` event to the recording for each new loss.
    pub(crate) fn find_losses(&mut self, sim: &ManualSimulation, recording: &mut Recording) {
        let now = recording.now;
        for (part, since) in std::mem::take(&mut self.acknowledgements.unverified) {
            let leader = recording.state().partition(&part).and_then(|it| it.leader);
            match leader.filter(|it| now >= since + LEADER_GRACE_US && self.leader_report(&part, *it, sim).is_some()) {
                Some(leader) => self.compare_with_leader(&part, leader, recording),
                None => self.acknowledgements.mark_unverified(&part, since),
            }
        }

        for mut batch in std::mem::take(&mut self.acknowledgements.in_flight) {
            let state = recording.state();
            let broker = Id::Broker(batch.broker);
            let delays_delivery = |fault| matches!(fault, Fault::Freeze | Fault::Cut | Fault::Deaf);
            if state.broker(batch.broker).is_some_and(|it| it.is_running)
                && state.faults_between(&batch.producer, &broker).any(|(_, it)| delays_delivery(it.fault))
            {
                batch.t_us = now;
            }

            if now < batch.t_us + MAX_TRANSIT_US {
                self.acknowledgements.in_flight.push(batch);
            } else {
                let detail = Detail::Lost { part: batch.part, acked: false, cells: Vec::new() };
                recording.record_about(Id::Cluster, &batch.recs, detail);
            }
        }
    }

    fn compare_with_leader(&mut self, part: &Part, leader: i32, recording: &mut Recording) {
        let Some(expected) = self.acknowledgements.records.get_mut(part) else { return };
        let (present, mut missing): (_, OrdMap<_, _>) =
            std::mem::take(expected).into_iter().partition(|(rec, _)| self.logs.has(part, leader, *rec, recording));
        *expected = present;

        // Records removed by retention or compaction do not count as lost.
        let is_removal = |event: &Event| matches!(event.detail, Detail::Expired { .. } | Detail::Compacted { .. });
        missing.retain(|rec, _| !recording.record_events(*rec).any(is_removal));

        for acked in [true, false] {
            let lost: Vec<Rec> = missing.iter().filter(|(_, it)| **it == acked).map(|(rec, _)| *rec).collect();
            if !lost.is_empty() {
                let cells: Vec<_> = lost.iter().filter_map(|rec| leader_appends(*rec, recording).last()).collect();
                let detail = Detail::Lost { part: part.clone(), acked, cells: projection::tail(&cells) };
                recording.record_about(Id::Cluster, &lost, detail);
            }
        }
    }
}
