//! What the applications of consumer groups and share groups have in common.

use ottla_client_core::ConsumerRecord;

use super::app::part_of;
use super::context::Context;
use super::sink::Arrival;
use crate::contract::{ActiveFault, Detail, Fault, Id, Name, Part, Rec, State};
use crate::observer::rec_of;

/// A running consumer's place in its group.
pub(super) struct Member {
    pub(super) group: Name,
    pub(super) name: Name,
    /// Set once a stop has been requested.
    pub(super) after_stop: Option<AfterStop>,
}

/// What happens to a consumer after it has stopped.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum AfterStop {
    /// Restart, unless a fault keeps the consumer down.
    Restart,
    /// Like `Restart`, but only after the supervisor's restart delay.
    RestartLater,
    Remove,
}

impl Member {
    pub(super) fn id(&self) -> Id {
        Id::Consumer(self.group.clone(), self.name.clone())
    }

    /// Returns the names of the group and of the consumer.
    pub(super) fn names(&self) -> (Name, Name) {
        (self.group.clone(), self.name.clone())
    }

    /// Requests a stop. Except in manual mode, the consumer first processes the records that it has already polled.
    pub(super) fn stop(&mut self, after_stop: AfterStop) {
        if self.after_stop != Some(AfterStop::Remove) {
            self.after_stop = Some(after_stop);
        }
    }

    /// Returns the processing time per record, or `None` while the application is frozen.
    pub(super) fn processing_time_us(&self, state: &State) -> Option<u64> {
        let Some(group) = state.group(&self.group) else { return Some(0) };
        let faults: &[ActiveFault] = group.member(&self.name).map_or(&[], |it| &it.faults);
        let hangs = self.after_stop.is_none() && faults.iter().any(|it| it.fault == Fault::Freeze);
        if hangs {
            return None;
        }
        faults.iter().find_map(|it| it.delay_us).or(group.process_us)
    }

    /// Records that a poll has returned consecutive records of one partition. Returns their numbers.
    pub(super) fn record_poll(&self, records: &[ConsumerRecord], cx: &mut Context<'_>) -> Vec<Rec> {
        let (Some(first), Some(last)) = (records.first(), records.last()) else { return Vec::new() };
        let number = |record: &ConsumerRecord| rec_of(record.headers.first()?.value.as_ref()?);
        let recs: Vec<Rec> =
            records.iter().map(|it| number(it).expect("simulated producers set the record number header")).collect();
        let is_own = |detail: &Detail| matches!(detail, Detail::Polled { group, .. } if *group == self.group);
        let again = recs.iter().filter(|rec| cx.recording.record_events(**rec).any(|it| is_own(&it.detail))).count();

        let (group, member) = self.names();
        let part = part_of(&first.partition);
        let from = first.broker.get();
        let offset = first.offset.get();
        let next = last.offset.next().get();
        cx.recording.record_about(self.id(), &recs, Detail::Polled { group, member, part, from, offset, next, again });
        recs
    }

    /// Applies a record to the group's external system.
    pub(super) fn apply(&self, part: Part, offset: i64, rec: Rec, cx: &mut Context<'_>) {
        let (group, member) = self.names();
        let origin = cx.recording.origin_of(rec);
        let Arrival { is_again, is_out_of_order, is_overtaken } =
            cx.sinks.entry(group.clone()).or_default().accept(origin, cx.recording.key_of(rec), part.partition);
        let detail = Detail::Processed { group, member, part, offset, is_again, is_out_of_order, is_overtaken };
        cx.recording.record_about(self.id(), &[rec], detail);
    }
}
