//! A consumer application: the usual loop of poll, process and commit. With an output topic, it stands in for a stream
//! processor. The first matching row below applies. In manual mode, records are instead polled, processed and committed
//! only on command.
//!
//! | condition | action |
//! |---|---|
//! | a commit is in flight | wait, as `commitSync()` does (for exceptions, see `awaits_commit`) |
//! | there are unprocessed records | process the first, which takes time; in background mode, keep polling meanwhile |
//! | a commit is due | wait until the output is acknowledged, then commit |
//! | a stop was requested | close the consumer, which leaves the group |
//! | otherwise | block in poll |

mod events;
mod process;
mod transaction;

use std::collections::VecDeque;

use bytes::Bytes;
use ottla_client_core::{
    Client, CommitId, Consumer, GroupMetadata, Now, PartitionOffset, Producer, SeekTo as Place, TopicPartition,
    TransactionState,
};
use ottla_collections::OrdMap;
use ottla_protocol::ids::Offset;

use super::app::{ClientApp, part_of};
use super::context::Context;
use super::member::Member;
use super::registry::{RegistryClient, SerdeError};
use super::writer::Writer;
use crate::contract::{CommitMode, GroupSpec, Id, OrderSchema, OutputSpec, Part, Rec, SeekTo, State};

/// How long a manual poll waits for records.
const POLL_TIMEOUT_US: u64 = 200_000;
/// Maximum number of records queued for the background thread.
const QUEUED_MAX: usize = 500;

pub(super) struct ConsumerApp {
    pub(super) member: Member,
    consumer: Consumer,
    /// Writes the output and the dead letters, and runs the transactions.
    writer: Option<Writer>,
    registry: RegistryClient,
    /// The deserializer does not call the registry before this time.
    registry_retry_us: u64,
    mode: CommitMode,
    schema: Option<OrderSchema>,
    output: Option<OutputSpec>,
    unprocessed: VecDeque<Polled>,
    /// When processing of the first unprocessed record started.
    busy_since: Option<u64>,
    must_commit: bool,
    /// When the commit interval ends. The interval starts with the first processed record.
    commit_due_us: Option<u64>,
    commit: Option<CommitId>,
    /// The consumer's group metadata when the last records were polled. The group coordinator checks it in a
    /// transactional commit, and fences the consumer if it has lost its partitions since that poll.
    polled_as: Option<GroupMetadata>,
    /// The offsets to which the consumer rewinds if the transaction aborts.
    uncommitted_from: OrdMap<TopicPartition, Offset>,
    /// The offsets of the transaction that is being committed.
    committing: Vec<PartitionOffset>,
    /// Whether the application is blocked in a poll.
    is_polling: bool,
    /// Whether the application is exiting because of an error.
    has_failed: bool,
    is_closing: bool,
    /// The pending manual poll: how many more records it should return, and the poll's deadline in µs.
    manual_poll: (usize, u64),
}

/// A record that has been polled but not yet processed.
struct Polled {
    part: Part,
    offset: i64,
    rec: Rec,
    value: Option<Bytes>,
    /// The deserializer's result. `None` until the record has been deserialized.
    deserialized: Option<Result<(), SerdeError>>,
}

impl ConsumerApp {
    pub(super) fn new(
        mut consumer: Consumer,
        producer: Option<Producer>,
        spec: &GroupSpec,
        member: Member,
        now: Now,
    ) -> Self {
        consumer.subscribe(now, [spec.topic.clone()]);

        let writer = producer.map(|mut producer| {
            spec.written_topics().for_each(|topic| producer.load_metadata(now, topic));
            if spec.is_transactional {
                producer.init_transactions(now).expect("the producer is new and has a transactional id");
            }
            Writer::new(producer, member.id(), spec.id.clone())
        });

        Self {
            member,
            consumer,
            writer,
            registry: RegistryClient::default(),
            registry_retry_us: 0,
            mode: spec.commit,
            schema: spec.schema,
            output: spec.output.clone(),
            unprocessed: VecDeque::new(),
            busy_since: None,
            must_commit: false,
            commit_due_us: None,
            commit: None,
            polled_as: None,
            uncommitted_from: OrdMap::new(),
            committing: Vec::new(),
            is_polling: false,
            has_failed: false,
            is_closing: false,
            manual_poll: (0, 0),
        }
    }

    pub(super) fn has_records(&self) -> bool {
        !self.unprocessed.is_empty()
    }

    /// Returns the unprocessed records that lie below the group's committed offset. They are skipped if the consumer
    /// dies.
    pub(super) fn committed_unprocessed(&self, state: &State) -> Vec<Rec> {
        let committed = |part: &Part| state.group(&self.member.group)?.offset(part.partition)?.committed;
        self.unprocessed.iter().filter(|it| Some(it.offset) < committed(&it.part)).map(|it| it.rec).collect()
    }

    /// Starts or extends a manual poll for `count` records.
    pub(super) const fn request_poll(&mut self, count: usize, now: Now) {
        let (remaining, until) = self.manual_poll;
        self.manual_poll = (count + if now.mono_us <= until { remaining } else { 0 }, now.mono_us + POLL_TIMEOUT_US);
    }

    pub(super) fn commit(&mut self, cx: &mut Context<'_>) {
        self.must_commit = false;
        self.commit_due_us = None;

        if self.transaction_state().is_some() {
            self.commit_transaction(cx);
        } else if self.has_failed {
            self.commit = self.consumer.commit_offsets(cx.now, &self.processed_offsets());
        } else {
            self.commit = Some(self.consumer.commit(cx.now));
        }
    }

    /// Returns the offset of each partition's first unprocessed record, or the consumer's position if there is no such
    /// record.
    fn processed_offsets(&self) -> Vec<PartitionOffset> {
        let move_back = |position: PartitionOffset| match self
            .unprocessed
            .iter()
            .find(|it| it.part.partition == position.partition.partition.get())
        {
            Some(first) => PartitionOffset { offset: Offset::new(first.offset), leader_epoch: None, ..position },
            None => position,
        };
        self.consumer.positions().map(move_back).collect()
    }

    pub(super) fn seek(&mut self, partition: Option<i32>, to: SeekTo, cx: &Context<'_>) {
        let is_selected = |number| partition.is_none_or(|selected| selected == number);
        let selected: Vec<_> =
            self.consumer.assignment().filter(|it| is_selected(it.partition.get())).cloned().collect();
        for partition in &selected {
            if let Some(to) = self.resolve_seek(to, partition, cx) {
                self.consumer.seek(cx.now, partition, to);
                self.unprocessed.retain(|it| it.part.partition != partition.partition.get());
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
                let unprocessed = self.unprocessed.iter().filter(|it| it.part == part).map(|it| it.offset);
                let start = cx.recording.state().partition(&part)?.start;
                Place::Offset(Offset::new(unprocessed.fold(target, i64::min).max(start)))
            }
        })
    }

    /// Runs one iteration of the loop. Returns whether another can run immediately.
    fn run_once(&mut self, process_us: u64, cx: &mut Context<'_>) -> bool {
        let now = cx.now.mono_us;
        let is_waiting = self.is_closing || self.awaits_commit() || self.awaits_producer();
        let has_work = self.has_records() && self.mode != CommitMode::Manual && !is_waiting && !self.has_failed;
        let is_busy = has_work && self.deserialize(cx);
        self.busy_since = is_busy.then(|| self.busy_since.unwrap_or(now));

        if has_work && !is_busy && self.member.after_stop.is_some() {
            // The deserializer is waiting for the registry. Exit now, so that an unavailable registry cannot delay the
            // requested stop.
            self.fail();
        } else if self.busy_since.take_if(|since| now >= *since + process_us).is_some() {
            self.process(cx);
        } else if is_waiting || (has_work && (self.mode != CommitMode::Background || self.member.after_stop.is_some()))
        {
            return false;
        } else if self.is_commit_due(now) {
            if self.writer.as_ref().is_some_and(|writer| !writer.unacknowledged().is_empty()) {
                return false;
            }
            self.commit(cx);
        } else if self.member.after_stop.is_some() {
            self.close(cx.now);
        } else {
            let capacity = self.capacity(now);
            let wants = self.consumer.wants_poll();
            if self.is_polling && !wants.rebalance && !(wants.records && capacity > 0) {
                // The poll is still blocked, but check whether a commit is needed: a fetch that returns only
                // transaction markers moves the position without ending the poll.
                return self.finish_poll(false, cx);
            }

            self.poll(capacity, cx);
        }

        true
    }

    fn is_commit_due(&self, now: u64) -> bool {
        let cannot_wait = self.member.after_stop.is_some() || self.consumer.wants_poll().rebalance;
        self.must_commit && self.commit.is_none() && (cannot_wait || self.commit_due_us.is_none_or(|at| at <= now))
    }

    /// Returns whether the loop blocks on the commit in flight. There are two exceptions to blocking. In manual mode,
    /// the loop never blocks. In sync mode, the loop keeps polling during a cooperative rebalance, because the commit
    /// cannot complete until the rebalance ends. The newly polled records are committed after the rebalance.
    fn awaits_commit(&self) -> bool {
        let keeps_polling =
            self.mode == CommitMode::Sync && self.consumer.is_joining() && self.member.after_stop.is_none();
        self.commit.is_some() && self.mode != CommitMode::Manual && !keeps_polling
    }

    /// Returns whether the loop blocks on the serializer or the transaction coordinator.
    fn awaits_producer(&self) -> bool {
        use TransactionState::{Aborting, Committing, Initializing};

        let awaits_coordinator = match self.transaction_state() {
            Some(Initializing) => self.member.after_stop.is_none(),
            state => matches!(state, Some(Committing | Aborting)),
        };
        awaits_coordinator || self.writer.as_ref().is_some_and(Writer::awaits_serializer)
    }

    fn close(&mut self, now: Now) {
        if self.can_abort() {
            return self.abort(now);
        }

        self.is_closing = true;
        if self.has_failed {
            self.consumer.disable_auto_commit();
        }

        self.consumer.close(now);
        self.writer.iter_mut().for_each(|writer| writer.producer.close(now));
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

        if !records.is_empty() || !self.can_abort() {
            self.polled_as = self.consumer.group_metadata();
        }

        for partition_records in records.chunk_by(|one, next| one.partition == next.partition) {
            self.receive(partition_records, cx);
        }
        self.finish_poll(!records.is_empty(), cx);
    }

    /// Returns whether there is new progress to commit. If so, `Before` mode commits now, and `Sync` mode schedules a
    /// commit.
    fn finish_poll(&mut self, has_records: bool, cx: &mut Context<'_>) -> bool {
        // Commit even if the position has only moved past markers, so that the lag can reach 0. A transactional
        // application skips this commit, which would need an extra transaction.
        let has_moved = (self.record_advances(cx) && self.transaction_state().is_none()) || has_records;
        match self.mode {
            CommitMode::Sync if has_moved => self.must_commit = true,
            CommitMode::Before if has_moved => self.commit(cx),
            _ => {}
        }
        has_moved
    }

    /// Records the events of both clients.
    fn drain_clients(&mut self, cx: &mut Context<'_>) {
        self.drain_events(cx);
        if let Some(writer) = &mut self.writer {
            writer.work(&mut self.registry, cx);
        }
    }
}

impl ClientApp for ConsumerApp {
    fn id(&self) -> Id {
        self.member.id()
    }

    fn clients(&mut self) -> Vec<&mut dyn Client> {
        let producer = self.writer.as_mut().map(|writer| &mut writer.producer as &mut dyn Client);
        [&mut self.consumer as &mut dyn Client].into_iter().chain(producer).collect()
    }

    fn registry_client(&mut self) -> Option<&mut RegistryClient> {
        Some(&mut self.registry)
    }

    fn work(&mut self, cx: &mut Context<'_>) -> Option<u64> {
        self.drain_clients(cx);
        let Some(process_us) = self.member.processing_time_us(cx.recording.state()) else {
            if std::mem::take(&mut self.is_polling) {
                self.consumer.wakeup(cx.now);
            }
            return None;
        };

        loop {
            self.check_output(cx);
            let has_progressed = self.run_once(process_us, cx);
            self.drain_clients(cx);

            if !has_progressed {
                break;
            }
        }

        let timers = self.commit_due_us.into_iter().chain([self.registry_retry_us]).filter(|at| *at > cx.now.mono_us);
        timers.chain(self.busy_since.map(|since| since + process_us)).min()
    }

    fn has_exited(&self) -> bool {
        self.consumer.is_closed() && self.writer.as_ref().is_none_or(|writer| writer.producer.is_closed())
    }
}
