//! Records that their producer takes for written, and whether the leader has them.

use std::collections::BTreeMap;

use ottla_sim::world::HeldWorld;

use super::Witness;
use super::logs::places_of;
use crate::contract::{Detail, Event, Fault, Id, LATENCY_MAX_US, Part, Rec};
use crate::projection;
use crate::recording::Recording;

/// A new leader may still be writing what it fetched as a follower. That takes less than this.
const SETTLED_AFTER_US: u64 = 10_000;
/// A request that nothing holds back has arrived after this time, or never will.
const ARRIVED_AFTER_US: u64 = LATENCY_MAX_US + 50_000;

#[derive(Debug, Default)]
pub(super) struct Promises {
    /// The records that must be in each partition, and whether they were acknowledged.
    records: BTreeMap<Part, BTreeMap<Rec, bool>>,
    /// Partitions whose leader may lack some of them, and since when.
    doubted: BTreeMap<Part, u64>,
    /// Batches with acks=0 that no broker has stored yet.
    under_way: Vec<Sent>,
}

/// A batch that its producer is done with.
#[derive(Debug)]
pub(crate) struct Sent {
    pub(crate) producer: Id,
    pub(crate) broker: i32,
    pub(crate) part: Part,
    pub(crate) recs: Vec<Rec>,
    pub(crate) is_acked: bool,
    pub(crate) t_us: u64,
}

impl Promises {
    /// A partition has another leader.
    pub(super) fn doubt(&mut self, part: &Part, now: u64) {
        self.doubted.entry(part.clone()).or_insert(now);
    }

    /// A broker has stored a batch as its leader.
    pub(super) fn stored(&mut self, part: &Part, broker: i32, recs: &[Rec], recording: &Recording) {
        if let Some(at) = self.under_way.iter().position(|it| (&it.part, it.broker, &*it.recs) == (part, broker, recs))
        {
            let sent = self.under_way.remove(at);
            self.add(&sent, recording);
        }
    }

    fn add(&mut self, sent: &Sent, recording: &Recording) {
        self.records.entry(sent.part.clone()).or_default().extend(sent.recs.iter().map(|rec| (*rec, sent.is_acked)));
        if recording.state().partition(&sent.part).is_some_and(|it| it.leader != Some(sent.broker)) {
            self.doubt(&sent.part, recording.now);
        }
    }
}

impl Witness {
    /// A producer is done with a batch.
    pub(crate) fn promised(&mut self, sent: Sent, recording: &Recording) {
        if sent.is_acked {
            self.promises.add(&sent, recording);
        } else {
            self.promises.under_way.push(sent);
        }
    }

    /// Tells of records that are lost since the last call.
    pub(crate) fn find_losses(&mut self, world: &HeldWorld, recording: &mut Recording) {
        let now = recording.now;
        for (part, since) in std::mem::take(&mut self.promises.doubted) {
            let leader = recording.state().partition(&part).and_then(|it| it.leader);
            match leader.filter(|it| now >= since + SETTLED_AFTER_US && self.report_of(&part, *it, world).is_some()) {
                Some(leader) => self.compare_with_leader(&part, leader, recording),
                None => self.promises.doubt(&part, since),
            }
        }
        for mut sent in std::mem::take(&mut self.promises.under_way) {
            let (state, broker) = (recording.state(), Id::Broker(sent.broker));
            let holds_back = |fault| matches!(fault, Fault::Freeze | Fault::Cut | Fault::Deaf);
            if state.broker(sent.broker).is_some_and(|it| it.is_running)
                && state.faults_between(&sent.producer, &broker).any(|(_, it)| holds_back(it.fault))
            {
                sent.t_us = now;
            }
            if now < sent.t_us + ARRIVED_AFTER_US {
                self.promises.under_way.push(sent);
            } else {
                let detail = Detail::Lost { part: sent.part, acked: false, cells: Vec::new() };
                recording.record_about(Id::Cluster, &sent.recs, detail);
            }
        }
    }

    fn compare_with_leader(&mut self, part: &Part, leader: i32, recording: &mut Recording) {
        let Some(promised) = self.promises.records.get_mut(part) else { return };
        let (kept, mut gone): (_, BTreeMap<_, _>) =
            std::mem::take(promised).into_iter().partition(|(rec, _)| self.logs.has(part, leader, *rec, recording));
        *promised = kept;
        // What retention or compaction has removed is no loss.
        let is_removal = |event: &Event| matches!(event.detail, Detail::Expired { .. } | Detail::Compacted { .. });
        gone.retain(|rec, _| !recording.of_record(*rec).any(is_removal));
        for acked in [true, false] {
            let lost: Vec<Rec> = gone.iter().filter(|(_, it)| **it == acked).map(|(rec, _)| *rec).collect();
            if !lost.is_empty() {
                let cells: Vec<_> = lost.iter().filter_map(|rec| places_of(*rec, recording).last()).collect();
                let detail = Detail::Lost { part: part.clone(), acked, cells: projection::tail(&cells) };
                recording.record_about(Id::Cluster, &lost, detail);
            }
        }
    }
}
