//! A program that reads: the loop of poll, process and commit that every consumer has.
//!
//! | it has | it does |
//! |---|---|
//! | a commit under way | waits, as in `commitSync()` |
//! | records in its hands | processes the first, which takes its time |
//! | processed records that it is to commit | commits |
//! | been told to stop | closes, and so leaves its group |
//! | nothing | polls, and waits there |

use std::collections::VecDeque;

use ottla_client_core::{
    Client, CommitId, Consumer, ConsumerEvent, ConsumerRecord, Now, PositionReason, TopicPartition,
};
use ottla_protocol::ids::Offset;

use super::program::{Context, Program, part_of};
use crate::contract::{
    ActiveFault, CommitMode, Detail, Fault, GroupSpec, Id, MemberState, Name, Part, Rec, SeekTo, State,
};
use crate::witness::{finish_rebalance, rec_of};

/// How long a poll on command waits for its records.
const POLL_TIMEOUT_US: u64 = 200_000;

pub(super) struct Reader {
    pub(super) group: Name,
    pub(super) member: Name,
    /// Set once it is told to stop.
    pub(super) afterwards: Option<Afterwards>,
    consumer: Consumer,
    mode: CommitMode,
    /// Polled and not processed: where each record lies.
    in_hand: VecDeque<(Part, i64, Rec)>,
    /// When it began with the first of them.
    busy_since: Option<u64>,
    must_commit: bool,
    commit: Option<CommitId>,
    /// It waits inside a poll.
    is_polling: bool,
    is_closing: bool,
    /// A poll on command: how many records it still takes, and until when.
    asked_for: (usize, u64),
}

/// What becomes of a consumer that has stopped.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Afterwards {
    /// It starts again, unless a fault keeps it down.
    Restart,
    Remove,
}

impl Reader {
    pub(super) fn new(mut consumer: Consumer, spec: &GroupSpec, member: Name, now: Now) -> Self {
        consumer.subscribe(now, [spec.topic.clone()]);
        Self {
            group: spec.id.clone(),
            member,
            afterwards: None,
            consumer,
            mode: spec.commit,
            in_hand: VecDeque::new(),
            busy_since: None,
            must_commit: false,
            commit: None,
            is_polling: false,
            is_closing: false,
            asked_for: (0, 0),
        }
    }

    /// It finishes the records in its hands first.
    pub(super) fn stop(&mut self, afterwards: Afterwards) {
        if self.afterwards != Some(Afterwards::Remove) {
            self.afterwards = Some(afterwards);
        }
    }

    pub(super) fn has_records(&self) -> bool {
        !self.in_hand.is_empty()
    }

    /// How many records in its hands are committed: nobody processes them if it dies.
    pub(super) fn committed_in_hand(&self, state: &State) -> usize {
        let committed = |part: &Part| state.group(&self.group)?.offset(part.partition)?.committed;
        self.in_hand.iter().filter(|(part, offset, _)| Some(*offset) < committed(part)).count()
    }

    /// Polls on command.
    pub(super) const fn ask_for(&mut self, count: usize, now: Now) {
        let (owed, until) = self.asked_for;
        self.asked_for = (count + if now.mono_us <= until { owed } else { 0 }, now.mono_us + POLL_TIMEOUT_US);
    }

    /// Processes the first record in its hands.
    pub(super) fn process(&mut self, cx: &mut Context<'_>) {
        let Some((part, offset, rec)) = self.in_hand.pop_front() else { return };
        let is_again = cx
            .recording
            .of_record(rec)
            .any(|it| matches!(&it.detail, Detail::Processed { group, .. } if *group == self.group));
        let is_overtaken = cx.recording.key_of(rec).is_some_and(|key| {
            let newest = cx.newest.entry((self.group.clone(), key)).or_default();
            std::mem::replace(newest, rec.max(*newest)) > rec
        });
        let (group, member, is_out_of_order) = (self.group.clone(), self.member.clone(), is_overtaken && !is_again);
        cx.recording.record_about(
            self.id(),
            &[rec],
            Detail::Processed { group, member, part, offset, is_out_of_order },
        );
    }

    pub(super) fn commit(&mut self, now: Now) {
        self.commit = Some(self.consumer.commit(now));
    }

    pub(super) fn seek(&mut self, partition: Option<i32>, to: SeekTo, now: Now) {
        let to = match to {
            SeekTo::Earliest => ottla_client_core::SeekTo::Earliest,
            SeekTo::Latest => ottla_client_core::SeekTo::Latest,
            SeekTo::Offset(offset) => ottla_client_core::SeekTo::Offset(Offset::new(offset.into())),
        };
        let is_meant = |number| partition.is_none_or(|meant| meant == number);
        let meant: Vec<_> = self.consumer.assignment().filter(|it| is_meant(it.partition.get())).cloned().collect();
        for partition in &meant {
            self.consumer.seek(now, partition, to);
        }
        self.in_hand.retain(|(part, ..)| !is_meant(part.partition));
    }

    /// One turn of the loop. Returns whether it can go on at once.
    fn turn(&mut self, process_us: u64, cx: &mut Context<'_>) -> bool {
        let now = cx.now.mono_us;
        let is_manual = self.mode == CommitMode::Manual;
        if self.is_closing || (self.commit.is_some() && !is_manual) {
            return false;
        }
        if self.has_records() && !is_manual {
            if now < *self.busy_since.get_or_insert(now) + process_us {
                return false;
            }
            self.process(cx);
        } else if std::mem::take(&mut self.must_commit) {
            self.commit(cx.now);
        } else if self.afterwards.is_some() {
            self.is_closing = true;
            self.consumer.close(cx.now);
        } else {
            let (owed, until) = self.asked_for;
            let most = if is_manual { owed * usize::from(now <= until) } else { usize::MAX };
            let wants = self.consumer.wants_poll();
            if self.is_polling && !wants.rebalance && !(wants.records && most > 0) {
                return false;
            }
            self.poll(most, cx);
        }
        self.busy_since = None;
        true
    }

    fn poll(&mut self, most: usize, cx: &mut Context<'_>) {
        let records = self.consumer.poll(cx.now, most);
        self.listen(cx);
        self.is_polling = records.is_empty();
        self.asked_for.0 = self.asked_for.0.saturating_sub(records.len());
        for of_partition in records.chunk_by(|one, next| one.partition == next.partition) {
            self.receive(of_partition, cx);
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
            records.iter().map(|it| number(it).expect("the producers of a world number their records")).collect();
        let (group, member, part) = (self.group.clone(), self.member.clone(), part_of(&first.partition));
        self.in_hand.extend(records.iter().zip(&recs).map(|(record, rec)| (part.clone(), record.offset.get(), *rec)));
        let is_own = |detail: &Detail| matches!(detail, Detail::Polled { group, .. } if *group == self.group);
        let again = recs.iter().filter(|rec| cx.recording.of_record(**rec).any(|it| is_own(&it.detail))).count();
        let (from, offset, next) = (first.broker.get(), first.offset.get(), last.offset.next().get());
        cx.recording.record_about(self.id(), &recs, Detail::Polled { group, member, part, from, offset, next, again });
    }

    fn listen(&mut self, cx: &mut Context<'_>) {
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
                self.in_hand.retain(|(part, ..)| !partitions.contains(&part.partition));
                Some(Detail::Revoked { group, member, partitions, is_lost })
            }
            ConsumerEvent::Positioned { partition, offset, reason } => Some(Detail::Positioned {
                group,
                member,
                part: part_of(&partition),
                offset: offset.get(),
                why: why(reason),
            }),
            ConsumerEvent::Joined { member_id, .. } => {
                cx.witness.joined(self.id(), member_id);
                None
            }
            // A coordinator removed it, and was replaced before that was committed.
            ConsumerEvent::HeartbeatAnswered
                if cx.recording.state().group(&group)?.member(&member)?.state == MemberState::Out =>
            {
                let partitions = self.consumer.assignment().map(|it| it.partition.get()).collect();
                Some(Detail::Assigned { group, member, partitions })
            }
            ConsumerEvent::Stalled => Some(Detail::ConsumerStalled { group, member }),
            ConsumerEvent::CommitRequested { offsets, .. } => {
                for (part, offset) in offsets.iter().map(|(partition, offset)| (part_of(partition), offset.get())) {
                    let recs = cx.witness.committed_by(&group, &part, offset, cx.recording.state());
                    let detail = Detail::CommitRequested { group: group.clone(), member: member.clone(), part, offset };
                    cx.recording.record_about(self.id(), &recs, detail);
                }
                None
            }
            ConsumerEvent::CommitFailed { error, .. } => {
                Some(Detail::CommitFailed { group, member, code: error.name() })
            }
            ConsumerEvent::Error { error, .. } => Some(Detail::NodeFailed { reason: error.name().to_owned() }),
            _ => None,
        }
    }

    /// How long a record takes; `None` while the program hangs.
    fn pace_us(&self, state: &State) -> Option<u64> {
        let Some(group) = state.group(&self.group) else { return Some(0) };
        let faults: &[ActiveFault] = group.member(&self.member).map_or(&[], |it| &it.faults);
        let hangs = self.afterwards.is_none() && faults.iter().any(|it| it.fault == Fault::Freeze);
        faults.iter().find_map(|it| it.delay_us).or(group.process_us).filter(|_| !hangs)
    }
}

impl Program for Reader {
    fn id(&self) -> Id {
        Id::Consumer(self.group.clone(), self.member.clone())
    }

    fn client(&mut self) -> &mut dyn Client {
        &mut self.consumer
    }

    fn work(&mut self, cx: &mut Context<'_>) -> Option<u64> {
        self.listen(cx);
        let Some(process_us) = self.pace_us(cx.recording.state()) else {
            if std::mem::take(&mut self.is_polling) {
                self.consumer.wakeup(cx.now);
            }
            return None;
        };
        while self.turn(process_us, cx) {
            self.listen(cx);
        }
        self.busy_since.map(|since| since + process_us)
    }

    fn has_ended(&self) -> bool {
        self.consumer.is_closed()
    }
}

const fn why(reason: PositionReason) -> &'static str {
    match reason {
        PositionReason::Committed => "committed",
        PositionReason::Earliest => "earliest",
        PositionReason::Latest => "latest",
        PositionReason::OutOfRange | PositionReason::Truncated => "out_of_range",
        PositionReason::Seek => "seek",
    }
}
