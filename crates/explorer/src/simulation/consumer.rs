//! A consumer application: the usual loop of poll, process and commit. The first matching row below applies. In manual
//! mode, records are instead polled, processed and committed only on command.
//!
//! | condition | action |
//! |---|---|
//! | a commit is in flight | wait, as `commitSync()` does (for exceptions, see `awaits_commit`) |
//! | there are unprocessed records | process the first, which takes time; in background mode, keep polling meanwhile |
//! | processed records need a commit | commit |
//! | a stop was requested | close the consumer, which leaves the group |
//! | otherwise | block in poll |

use std::collections::VecDeque;

use ottla_client_core::{
    Client, CommitId, Consumer, ConsumerEvent, ConsumerRecord, Now, PositionReason, SeekTo as Place, TopicPartition,
};
use ottla_protocol::ids::Offset;

use super::app::{ClientApp, Context, part_of};
use super::sink::Arrival;
use crate::contract::{
    ActiveFault, CommitMode, Detail, Fault, GroupSpec, Id, MemberState, Name, Part, Rec, SeekTo, State,
};
use crate::observer::{finish_rebalance, rec_of};

/// How long a manual poll waits for records.
const POLL_TIMEOUT_US: u64 = 200_000;
/// Maximum number of records queued for the background thread.
const QUEUED_MAX: usize = 500;

pub(super) struct ConsumerApp {
    pub(super) group: Name,
    pub(super) member: Name,
    /// Set once a stop has been requested.
    pub(super) after_stop: Option<AfterStop>,
    consumer: Consumer,
    mode: CommitMode,
    /// Records that are polled but not yet processed, with their partitions and offsets.
    unprocessed: VecDeque<(Part, i64, Rec)>,
    /// When processing of the first unprocessed record started.
    busy_since: Option<u64>,
    must_commit: bool,
    commit: Option<CommitId>,
    /// Whether the application is blocked in a poll.
    is_polling: bool,
    is_closing: bool,
    /// The pending manual poll: how many more records it should return, and the poll's deadline in µs.
    manual_poll: (usize, u64),
}

/// What happens to a consumer after it has stopped.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum AfterStop {
    /// Restart, unless a fault keeps the consumer down.
    Restart,
    Remove,
}

impl ConsumerApp {
    pub(super) fn new(mut consumer: Consumer, spec: &GroupSpec, member: Name, now: Now) -> Self {
        consumer.subscribe(now, [spec.topic.clone()]);
        Self {
            group: spec.id.clone(),
            member,
            after_stop: None,
            consumer,
            mode: spec.commit,
            unprocessed: VecDeque::new(),
            busy_since: None,
            must_commit: false,
            commit: None,
            is_polling: false,
            is_closing: false,
            manual_poll: (0, 0),
        }
    }

    /// Requests a stop. Except in manual mode, the consumer first processes the records that it has already polled.
    pub(super) fn stop(&mut self, after_stop: AfterStop) {
        if self.after_stop != Some(AfterStop::Remove) {
            self.after_stop = Some(after_stop);
        }
    }

    pub(super) fn has_records(&self) -> bool {
        !self.unprocessed.is_empty()
    }

    /// Returns the unprocessed records that lie below the group's committed offset. They are skipped if the consumer
    /// dies.
    pub(super) fn committed_unprocessed(&self, state: &State) -> Vec<Rec> {
        let committed = |part: &Part| state.group(&self.group)?.offset(part.partition)?.committed;
        self.unprocessed
            .iter()
            .filter(|(part, offset, _)| Some(*offset) < committed(part))
            .map(|(.., rec)| *rec)
            .collect()
    }

    /// Starts or extends a manual poll for `count` records.
    pub(super) const fn request_poll(&mut self, count: usize, now: Now) {
        let (remaining, until) = self.manual_poll;
        self.manual_poll = (count + if now.mono_us <= until { remaining } else { 0 }, now.mono_us + POLL_TIMEOUT_US);
    }

    /// Processes the first unprocessed record.
    pub(super) fn process(&mut self, cx: &mut Context<'_>) {
        let Some((part, offset, rec)) = self.unprocessed.pop_front() else { return };
        let (group, member) = (self.group.clone(), self.member.clone());
        let Arrival { is_again, is_out_of_order, is_overtaken } =
            cx.sinks.entry(group.clone()).or_default().accept(rec, cx.recording.key_of(rec), part.partition);
        let detail = Detail::Processed { group, member, part, offset, is_again, is_out_of_order, is_overtaken };
        cx.recording.record_about(self.id(), &[rec], detail);
    }

    pub(super) fn commit(&mut self, now: Now) {
        self.commit = Some(self.consumer.commit(now));
    }

    pub(super) fn seek(&mut self, partition: Option<i32>, to: SeekTo, cx: &Context<'_>) {
        let is_selected = |number| partition.is_none_or(|selected| selected == number);
        let selected: Vec<_> =
            self.consumer.assignment().filter(|it| is_selected(it.partition.get())).cloned().collect();
        for partition in &selected {
            if let Some(to) = self.resolve_seek(to, partition, cx) {
                self.consumer.seek(cx.now, partition, to);
                self.unprocessed.retain(|(part, ..)| part.partition != partition.partition.get());
            }
        }
    }

    /// Returns `None` for a relative seek if the consumer has no position yet.
    fn resolve_seek(&self, to: SeekTo, partition: &TopicPartition, cx: &Context<'_>) -> Option<Place> {
        Some(match to {
            SeekTo::Earliest => Place::Earliest,
            SeekTo::Latest => Place::Latest,
            SeekTo::Offset(offset) => Place::Offset(Offset::new(offset.into())),
            SeekTo::Time { t_us } => Place::Time(cx.wall_at(t_us)),
            SeekTo::Back { back } => {
                let part = part_of(partition);
                let target = self.consumer.position(partition)?.get() - i64::from(back);
                // The seek drops the unprocessed records, so go back at least to the first of them.
                let unprocessed = self.unprocessed.iter().filter(|(of, ..)| *of == part).map(|(_, offset, _)| *offset);
                let start = cx.recording.state().partition(&part)?.start;
                Place::Offset(Offset::new(unprocessed.fold(target, i64::min).max(start)))
            }
        })
    }

    /// Runs one iteration of the loop. Returns whether another can run immediately.
    fn run_once(&mut self, process_us: u64, cx: &mut Context<'_>) -> bool {
        let now = cx.now.mono_us;
        let is_waiting = self.is_closing || self.awaits_commit();
        let is_busy = self.has_records() && self.mode != CommitMode::Manual && !is_waiting;
        self.busy_since = is_busy.then(|| self.busy_since.unwrap_or(now));
        if self.busy_since.take_if(|since| now >= *since + process_us).is_some() {
            self.process(cx);
        } else if is_waiting || (is_busy && (self.mode != CommitMode::Background || self.after_stop.is_some())) {
            return false;
        } else if self.commit.is_none() && std::mem::take(&mut self.must_commit) {
            self.commit(cx.now);
        } else if self.after_stop.is_some() {
            self.is_closing = true;
            self.consumer.close(cx.now);
        } else {
            let (capacity, wants) = (self.capacity(now), self.consumer.wants_poll());
            if self.is_polling && !wants.rebalance && !(wants.records && capacity > 0) {
                return false;
            }
            self.poll(capacity, cx);
        }
        true
    }

    /// Returns whether the loop blocks on the commit in flight. There are two exceptions to blocking. In manual mode,
    /// the loop never blocks. In sync mode, the loop keeps polling during a cooperative rebalance, because the commit
    /// cannot complete until the rebalance ends. The newly polled records are committed after the rebalance.
    fn awaits_commit(&self) -> bool {
        let keeps_polling = self.mode == CommitMode::Sync && self.consumer.is_joining() && self.after_stop.is_none();
        self.commit.is_some() && self.mode != CommitMode::Manual && !keeps_polling
    }

    /// Returns the maximum number of records for the next poll.
    fn capacity(&self, now: u64) -> usize {
        let (remaining, until) = self.manual_poll;
        match self.mode {
            CommitMode::Manual => remaining * usize::from(now <= until),
            CommitMode::Background => QUEUED_MAX.saturating_sub(self.unprocessed.len()),
            CommitMode::Sync | CommitMode::Before | CommitMode::Auto => usize::MAX,
        }
    }

    fn poll(&mut self, max_records: usize, cx: &mut Context<'_>) {
        let records = self.consumer.poll(cx.now, max_records);
        self.drain_events(cx);
        self.is_polling = records.is_empty();
        self.manual_poll.0 = self.manual_poll.0.saturating_sub(records.len());
        for partition_records in records.chunk_by(|one, next| one.partition == next.partition) {
            self.receive(partition_records, cx);
        }
        match self.mode {
            CommitMode::Sync if !records.is_empty() => self.must_commit = true,
            CommitMode::Before if !records.is_empty() => self.commit(cx.now),
            _ => {}
        }
    }

    fn receive(&mut self, records: &[ConsumerRecord], cx: &mut Context<'_>) {
        let (Some(first), Some(last)) = (records.first(), records.last()) else { return };
        let number = |record: &ConsumerRecord| rec_of(record.headers.first()?.value.as_ref()?);
        let recs: Vec<Rec> =
            records.iter().map(|it| number(it).expect("simulated producers set the record number header")).collect();
        let (group, member, part) = (self.group.clone(), self.member.clone(), part_of(&first.partition));
        self.unprocessed
            .extend(records.iter().zip(&recs).map(|(record, rec)| (part.clone(), record.offset.get(), *rec)));
        let is_own = |detail: &Detail| matches!(detail, Detail::Polled { group, .. } if *group == self.group);
        let again = recs.iter().filter(|rec| cx.recording.record_events(**rec).any(|it| is_own(&it.detail))).count();
        let (from, offset, next) = (first.broker.get(), first.offset.get(), last.offset.next().get());
        cx.recording.record_about(self.id(), &recs, Detail::Polled { group, member, part, from, offset, next, again });
    }

    fn drain_events(&mut self, cx: &mut Context<'_>) {
        while let Some(event) = self.consumer.poll_event() {
            if let Some(detail) = self.handle(event, cx) {
                cx.recording.record(self.id(), detail);
                finish_rebalance(&self.group, cx.recording);
            }
        }
    }

    fn handle(&mut self, event: ConsumerEvent, cx: &mut Context<'_>) -> Option<Detail> {
        let (group, member) = (self.group.clone(), self.member.clone());
        let numbers = |all: &[TopicPartition]| all.iter().map(|it| it.partition.get()).collect::<Vec<_>>();
        if let ConsumerEvent::Committed { commit } | ConsumerEvent::CommitFailed { commit, .. } = event {
            self.commit.take_if(|awaited| *awaited == commit);
        }
        match event {
            ConsumerEvent::Assigned { partitions } => {
                Some(Detail::Assigned { group, member, partitions: numbers(&partitions) })
            }
            ConsumerEvent::Revoked { partitions, is_lost } => {
                let partitions = numbers(&partitions);
                // A background thread is unaware of rebalances and keeps its queued records.
                if self.mode != CommitMode::Background {
                    self.unprocessed.retain(|(part, ..)| !partitions.contains(&part.partition));
                }
                Some(Detail::Revoked { group, member, partitions, is_lost })
            }
            ConsumerEvent::Positioned { partition, offset, reason } => Some(Detail::Positioned {
                group,
                member,
                part: part_of(&partition),
                offset: offset.get(),
                why: reason_name(reason),
            }),
            ConsumerEvent::Joined { member_id, .. } => {
                cx.observer.joined(self.id(), member_id);
                None
            }
            // The state shows the member as removed, but its heartbeat succeeded, so it is still in the group. The
            // coordinator that removed it was replaced before the removal was committed.
            ConsumerEvent::HeartbeatAcked
                if cx.recording.state().group(&group)?.member(&member)?.state == MemberState::Out =>
            {
                let partitions = self.consumer.assignment().map(|it| it.partition.get()).collect();
                Some(Detail::Assigned { group, member, partitions })
            }
            ConsumerEvent::Stalled => Some(Detail::ConsumerStalled { group, member }),
            ConsumerEvent::CommitRequested { offsets, .. } => {
                for (part, offset) in offsets.iter().map(|(partition, offset)| (part_of(partition), offset.get())) {
                    let recs = cx.observer.committed_by(&group, &part, offset, cx.recording.state());
                    let detail = Detail::CommitRequested { group: group.clone(), member: member.clone(), part, offset };
                    cx.recording.record_about(self.id(), &recs, detail);
                }
                None
            }
            ConsumerEvent::CommitFailed { error, .. } => {
                Some(Detail::CommitFailed { group, member, code: error.name() })
            }
            ConsumerEvent::LogTruncated { .. } => Some(Detail::NodeFailed { reason: "LOG_TRUNCATION".to_owned() }),
            ConsumerEvent::Error { error, .. } => Some(Detail::NodeFailed { reason: error.name().to_owned() }),
            _ => None,
        }
    }

    /// Returns the processing time per record, or `None` while the application is frozen.
    fn processing_time_us(&self, state: &State) -> Option<u64> {
        let Some(group) = state.group(&self.group) else { return Some(0) };
        let faults: &[ActiveFault] = group.member(&self.member).map_or(&[], |it| &it.faults);
        let hangs = self.after_stop.is_none() && faults.iter().any(|it| it.fault == Fault::Freeze);
        faults.iter().find_map(|it| it.delay_us).or(group.process_us).filter(|_| !hangs)
    }
}

impl ClientApp for ConsumerApp {
    fn id(&self) -> Id {
        Id::Consumer(self.group.clone(), self.member.clone())
    }

    fn client(&mut self) -> &mut dyn Client {
        &mut self.consumer
    }

    fn work(&mut self, cx: &mut Context<'_>) -> Option<u64> {
        self.drain_events(cx);
        let Some(process_us) = self.processing_time_us(cx.recording.state()) else {
            if std::mem::take(&mut self.is_polling) {
                self.consumer.wakeup(cx.now);
            }
            return None;
        };
        while self.run_once(process_us, cx) {
            self.drain_events(cx);
        }
        self.busy_since.map(|since| since + process_us)
    }

    fn has_exited(&self) -> bool {
        self.consumer.is_closed()
    }
}

const fn reason_name(reason: PositionReason) -> &'static str {
    match reason {
        PositionReason::Committed => "committed",
        PositionReason::Earliest => "earliest",
        PositionReason::Latest => "latest",
        PositionReason::OutOfRange | PositionReason::Truncated => "out_of_range",
        PositionReason::Seek => "seek",
    }
}
