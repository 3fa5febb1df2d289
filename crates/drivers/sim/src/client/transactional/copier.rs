//! A consume-transform-produce application. It reads the first topic with `read_committed`, as a member of a group. For
//! each poll it writes a few records and commits its offsets, all in one transaction.
//!
//! Every copier has its own transactional id, so only the group coordinator can fence a copier that has lost its
//! partitions (KIP-447). A copier sometimes stalls in a transaction for so long that its consumer leaves the group. It
//! also sometimes aborts or crashes.
//!
//! In the simulation's final (drain) phase, the copier restarts and only fetches the committed offsets of its
//! partitions. OffsetFetch waits for pending transactional commits, so a successful response proves that none are left.

use std::sync::Arc;

use ottla_client_core::{
    Client as _, Consumer, ConsumerConfig, ConsumerEvent, ConsumerRecord, GroupMetadata, PartitionOffset, SeekTo,
    TopicPartition, TransactionState,
};
use ottla_protocol::ids::Offset;

use super::session::{Session, SessionSetup};
use crate::client::link::{Link, SentRequest};
use crate::client::member::{MemberSetup, REBALANCE_MS};
use crate::client::reads::ReadRecorder;
use crate::client::{Client, ClientEvent, ClientIo, PROCESS_ID_STEP, value};
use crate::history::{OpKind, Outcome, Tp, TransactionInput};

/// The `max.poll.interval.ms` of a copier that stalls often. It is shorter than the transaction timeout, so a stalled
/// copier can leave the group while its transaction is still open.
const SHORT_POLL_INTERVAL_MS: u32 = 500;

#[derive(Debug)]
pub(crate) struct Copier {
    number: u32,
    member_setup: MemberSetup,
    session_setup: SessionSetup,
    stalls_often: bool,
    process: Option<Process>,
    next_action_at: u64,
    /// Whether the copier has already restarted for the drain phase.
    is_draining: bool,
    is_done: bool,
}

#[derive(Debug)]
struct Process {
    number: u32,
    group: Arc<str>,
    session: Session,
    consumer: Consumer,
    link: Link,
    in_flight: Vec<SentRequest>,
    reads: ReadRecorder,
    has_assignment: bool,
    /// The offsets of the open transaction, until they are passed to the producer.
    unsent_offsets: Option<(Vec<PartitionOffset>, GroupMetadata)>,
    /// The first offset that the open transaction consumed in each partition. The consumer seeks back to these offsets
    /// if the transaction fails.
    input_starts: Vec<(TopicPartition, Offset)>,
}

impl Copier {
    pub(crate) const fn new(
        number: u32,
        member_setup: MemberSetup,
        session_setup: SessionSetup,
        stalls_often: bool,
    ) -> Self {
        Self {
            number,
            member_setup,
            session_setup,
            stalls_often,
            process: None,
            next_action_at: 0,
            is_draining: false,
            is_done: false,
        }
    }

    fn act(&mut self, io: &mut ClientIo<'_>) {
        let poll_interval_ms = if self.stalls_often { SHORT_POLL_INTERVAL_MS } else { REBALANCE_MS };
        let start = || Process::start(self.number, &self.member_setup, &self.session_setup, poll_interval_ms, io);
        let process = self.process.get_or_insert_with(start);

        // A static member is fenced if it got its member id from a coordinator that had just been deposed. Its consumer
        // then closes, so restart the process.
        if process.consumer.is_closed() {
            return self.end(io);
        }

        let mut pause_us = io.random.between(1_000, 250_000);
        match process.session.state() {
            TransactionState::Initializing => process.copy(0, io),
            TransactionState::Ready if self.is_draining => {
                process.copy(0, io);
                let consumer = &process.consumer;
                self.is_done =
                    process.has_assignment && consumer.assignment().all(|it| consumer.position(it).is_some());
            }
            TransactionState::Ready => process.copy(40, io),
            TransactionState::InTransaction => match (io.random.below(40), process.unsent_offsets.take()) {
                (0, _) => return self.end(io),
                (roll, unsent) if roll == 1 || (self.stalls_often && roll >= 30) => {
                    process.unsent_offsets = unsent;
                    pause_us = u64::from(poll_interval_ms) * 1000 + io.random.below(1_000_000);
                }
                (2..5, _) => process.session.abort(io),
                (_, Some((offsets, group))) => process.session.send_offsets(offsets, group, io),
                (_, None) => process.session.commit(io),
            },
            TransactionState::AbortRequired(_) => process.session.abort(io),
            TransactionState::Fatal(_) => return self.end(io),
            _ => {}
        }

        self.next_action_at = io.now + pause_us;
    }
}

impl Client for Copier {
    fn on_event(&mut self, event: ClientEvent, io: &mut ClientIo<'_>) {
        if self.is_done {
            return;
        }

        if let Some(process) = &mut self.process {
            process.step(&event, io);
        }

        if io.is_draining && !std::mem::replace(&mut self.is_draining, true) {
            self.end(io);
            self.next_action_at = io.now;
        }

        if io.now >= self.next_action_at {
            self.act(io);
        }

        if self.is_done {
            return self.end(io);
        }

        let deadlines = self.process.iter_mut().flat_map(|process| {
            let outcome = process.session.process_output(&ClientEvent::Wake, io);
            process.process_output(outcome, io);
            [process.session.next_deadline(), process.consumer.next_deadline()]
        });
        io.wake_at = deadlines.flatten().chain([self.next_action_at]).min();
    }

    fn opens_connections(&self) -> bool {
        true
    }

    fn is_writing(&self) -> bool {
        !self.is_draining
    }

    fn is_done(&self) -> bool {
        self.is_done
    }

    fn end(&mut self, io: &mut ClientIo<'_>) {
        let Some(mut process) = self.process.take() else { return };
        process.link.close(io);
        process.session.exit(io);
        self.number += PROCESS_ID_STEP;
        self.next_action_at = io.now + io.random.between(1_000, 2_500_000);
    }
}

impl Process {
    fn start(
        number: u32,
        member: &MemberSetup,
        session: &SessionSetup,
        max_poll_interval_ms: u32,
        io: &mut ClientIo<'_>,
    ) -> Self {
        let config =
            ConsumerConfig { enable_auto_commit: false, max_poll_interval_ms, ..member.random_config(number, io) };
        let mut consumer = Consumer::new(config, io.random.next()).expect("the generated config is valid");
        consumer.subscribe(io.clock(), io.topics.first().map(|topic| &topic.name));

        Self {
            number,
            group: Arc::clone(&member.group),
            session: Session::start(number, session, io),
            consumer,
            link: Link::second(),
            in_flight: Vec::new(),
            reads: ReadRecorder::new(number, Arc::clone(&member.group)),
            has_assignment: false,
            unsent_offsets: None,
            input_starts: Vec::new(),
        }
    }

    fn step(&mut self, event: &ClientEvent, io: &mut ClientIo<'_>) {
        let is_timer = matches!(event, ClientEvent::Wake);
        let is_for_consumer = self.link.is_recipient(event);
        if is_for_consumer
            && let ClientEvent::Frame { correlation, body, .. } = event
            && let Some(sent) = self.in_flight.extract_if(.., |sent| sent.correlation == *correlation).next()
        {
            self.reads.on_response(&sent, Some(body), &self.link, io);
        }

        if is_for_consumer || is_timer {
            self.consumer.step(io.clock(), self.link.input(event));
        }

        let outcome = if is_for_consumer { None } else { self.session.step(event, io) };
        self.process_output(outcome, io);
    }

    /// Polls, and begins a transaction if the poll returns records.
    fn copy(&mut self, max_records: usize, io: &mut ClientIo<'_>) {
        let records = self.consumer.poll(io.clock(), max_records);
        if records.is_empty() {
            return;
        }

        self.reads.on_poll(&records, io);
        let firsts = records.chunk_by(|a, b| a.partition == b.partition).map(|records| &records[0]);
        self.input_starts = firsts.map(|first| (first.partition.clone(), first.offset)).collect();

        let offsets: Vec<_> = self.consumer.positions().collect();
        let describe = |record: &ConsumerRecord| {
            let value = value::decode(record.value.as_deref().unwrap_or_default()).ok()?;
            Some((tp_of(&record.partition, io), record.offset.get(), value.id))
        };

        let input = TransactionInput {
            group: Arc::clone(&self.group),
            records: records.iter().filter_map(describe).collect(),
            offsets: offsets.iter().map(|it| (tp_of(&it.partition, io), it.offset.get())).collect(),
        };

        let group = self.consumer.group_metadata().expect("only a member of the group receives records");
        self.unsent_offsets = Some((offsets, group));
        self.session.begin(Some(input), io);
    }

    /// Executes the consumer's effects. `outcome` is set if a transaction has just ended.
    fn process_output(&mut self, outcome: Option<Outcome>, io: &mut ClientIo<'_>) {
        if outcome == Some(Outcome::Fail) {
            for (partition, offset) in &self.input_starts {
                self.consumer.seek(io.clock(), partition, SeekTo::Offset(*offset));
            }
        }

        while let Some(event) = self.consumer.poll_event() {
            match event {
                ConsumerEvent::Assigned { .. } => self.has_assignment = true,
                ConsumerEvent::Positioned { partition, offset, .. } => {
                    let kind = OpKind::Seek { tp: tp_of(&partition, io), offset: offset.get() };
                    io.record(self.number, io.now, Outcome::Ok, None, kind);
                }
                _ => {}
            }
        }

        for sent in self.link.execute(&mut self.consumer, io) {
            self.reads.on_request(&sent, &self.link);
            self.in_flight.push(sent);
        }

        self.in_flight.retain(|sent| self.link.is_open(sent.connection));
    }
}

/// Returns the partition with its topic id. Topics are not re-created in a simulation with transactions, so the name
/// determines the topic id.
fn tp_of(partition: &TopicPartition, io: &ClientIo<'_>) -> Tp {
    let id = Some(io.topic_id(&partition.topic));
    Tp { topic: Arc::clone(&partition.topic), partition: partition.partition.get(), id }
}
