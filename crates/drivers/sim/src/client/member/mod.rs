//! An application that consumes in a group with the `client-core` consumer. It is occasionally disrupted for a while:
//!
//! | disruption | during | afterwards |
//! |---|---|---|
//! | stuck | it stops polling, but heartbeats continue | it polls again |
//! | paused | the whole process is suspended | it handles the queued input |
//! | crashed | its connections close, and it does not leave the group | a new process starts |
//! | closed | it commits and closes the consumer | a new process starts |

mod membership;
mod setup;

use ottla_client_core::{Client as _, Consumer, ConsumerEvent, Input, SeekTo};
use ottla_protocol::ErrorCode;

use self::membership::Membership;
pub(crate) use self::setup::{MemberSetup, REBALANCE_MS, SESSION_MS};
use super::link::{Link, SentRequest};
use super::reads::ReadRecorder;
use super::{Client, ClientEvent, ClientIo, PROCESS_ID_STEP};

#[derive(Debug)]
pub(crate) struct Member {
    number: u32,
    setup: MemberSetup,
    process: Option<Process>,
    /// The time at which the application next polls, resumes or starts.
    next_action_at: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Activity {
    Working,
    Stuck,
    Paused,
    Crashed,
}

#[derive(Debug)]
struct Process {
    consumer: Consumer,
    activity: Activity,
    link: Link,
    /// Inputs that have reached the process but not yet the consumer.
    inputs: Vec<Input>,
    in_flight: Vec<SentRequest>,
    membership: Membership,
    reads: ReadRecorder,
}

impl Member {
    pub(crate) const fn new(number: u32, setup: MemberSetup) -> Self {
        Self { number, setup, process: None, next_action_at: 0 }
    }
}

impl Client for Member {
    fn on_event(&mut self, event: ClientEvent, io: &mut ClientIo<'_>) {
        let is_disrupted = self.process.as_ref().is_none_or(|process| process.activity != Activity::Working);
        let is_due = io.now >= self.next_action_at || (io.is_draining && is_disrupted);
        if is_due {
            self.next_action_at = io.now + io.random.between(5_000, 300_000);
            self.process.get_or_insert_with(|| Process::start(self.number, &self.setup, io)).activity =
                Activity::Working;
        }

        let Some(process) = &mut self.process else { return io.wake_in(self.next_action_at - io.now) };
        process.receive(&event, io);
        process.run(is_due || io.is_draining, io);

        // Disruptions are rare enough for the group to stabilize between them.
        if is_due && !io.is_draining && io.random.chance(1, 60) {
            self.next_action_at = io.now + io.random.between(50_000, 3 * u64::from(SESSION_MS) * 1000);
            process.begin_disruption(io);
        }

        let deadline = if process.activity == Activity::Paused { None } else { process.consumer.next_deadline() };
        io.wake_at = deadline.into_iter().chain([self.next_action_at]).min();

        if process.activity == Activity::Crashed || process.consumer.is_closed() {
            self.end(io);
        }
    }

    fn opens_connections(&self) -> bool {
        true
    }

    /// Always true, because another client (`Auditor`) decides when the group has consumed everything.
    fn is_done(&self) -> bool {
        true
    }

    fn end(&mut self, io: &mut ClientIo<'_>) {
        let Some(mut process) = self.process.take() else { return };
        self.number += PROCESS_ID_STEP;
        process.link.close(io);
        process.fail_disconnected_requests(io);
        process.membership.release_all(io);
    }
}

impl Process {
    fn start(number: u32, setup: &MemberSetup, io: &mut ClientIo<'_>) -> Self {
        let config = setup.random_config(number, io);
        let mut consumer = Consumer::new(config, io.random.next()).expect("the generated config is valid");
        consumer.subscribe(io.clock(), io.topics.iter().map(|topic| &topic.name));

        Self {
            consumer,
            activity: Activity::Working,
            link: Link::default(),
            inputs: Vec::new(),
            in_flight: Vec::new(),
            membership: Membership::new(number, setup.clone()),
            reads: ReadRecorder::new(number, setup.group.clone()),
        }
    }

    /// Queues an input. A response is recorded at its arrival time, even if the process is paused.
    fn receive(&mut self, event: &ClientEvent, io: &mut ClientIo<'_>) {
        self.inputs.push(self.link.input(event));
        if let ClientEvent::Frame { correlation, body, .. } = event
            && let Some(sent) = self.in_flight.extract_if(.., |sent| sent.correlation == *correlation).next()
        {
            self.membership.on_response(&sent, body, io);
            self.reads.on_response(&sent, Some(body), &self.link, io);
        }
    }

    fn run(&mut self, should_poll: bool, io: &mut ClientIo<'_>) {
        if self.activity == Activity::Paused {
            return;
        }

        for input in std::mem::take(&mut self.inputs) {
            self.consumer.step(io.clock(), input);
            self.process_output(io);
        }

        if self.activity == Activity::Working && (should_poll || self.consumer.wants_poll().rebalance) {
            let records = self.consumer.poll(io.clock(), usize::MAX);
            self.reads.on_poll(&records, io);
            self.process_output(io);
        }
    }

    fn begin_disruption(&mut self, io: &mut ClientIo<'_>) {
        match io.random.below(7) {
            0 | 1 => self.activity = Activity::Paused,
            2 | 3 => self.activity = Activity::Crashed,
            4 => self.consumer.close(io.clock()),
            5 => self.consumer.close_and_leave(io.clock()),
            _ => {
                self.activity = Activity::Stuck;
                self.consumer.wakeup(io.clock());
            }
        }

        self.process_output(io);
    }

    fn process_output(&mut self, io: &mut ClientIo<'_>) {
        while let Some(event) = self.consumer.poll_event() {
            match event {
                ConsumerEvent::Assigned { partitions } => self.membership.acquire(partitions, &self.consumer, io),
                ConsumerEvent::Revoked { partitions, .. } => self.membership.release(&partitions, io),
                ConsumerEvent::Stalled => self.membership.release_all(io),
                // Corruption is permanent, so skip the record, as an operator would.
                ConsumerEvent::Error { partition: Some(partition), error: ErrorCode::CorruptMessage } => {
                    self.reads.on_corrupt_record(&partition, io);
                    if let Some(position) = self.consumer.position(&partition) {
                        self.consumer.seek(io.clock(), &partition, SeekTo::Offset(position.next()));
                    }
                }
                _ => {}
            }
        }

        for sent in self.link.execute(&mut self.consumer, io) {
            self.reads.on_request(&sent, &self.link);
            self.in_flight.push(sent);
        }

        self.fail_disconnected_requests(io);
    }

    fn fail_disconnected_requests(&mut self, io: &mut ClientIo<'_>) {
        for sent in self.in_flight.extract_if(.., |sent| !self.link.is_open(sent.connection)) {
            self.reads.on_response(&sent, None, &self.link, io);
        }
    }
}
