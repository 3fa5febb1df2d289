//! An application that works off a queue with the `client-core` share consumer.
//!
//! Some values are always released, and some are always rejected. The others are mostly accepted, at once or after a
//! slow job that may renew its lock or outlast it. Like a [`Member`](super::Member), the application is occasionally
//! stuck, paused, crashed or closed. It also changes its subscription.

use std::sync::Arc;

use ottla_client_core::AcknowledgeType::{Accept, Reject, Release, Renew};
use ottla_client_core::{
    AcknowledgementMode, AcquireMode, Address, Client as _, Input, ShareConsumer, ShareConsumerConfig, ShareEvent,
    ShareRecord, TopicPartition,
};
use ottla_protocol::ids::TopicId;
use ottla_protocol::messages::ApiKey;

use super::link::{Link, random_config};
use super::member::Activity;
use super::reads::read;
use super::{Client, ClientEvent, ClientIo, PROCESS_ID_STEP, SESSION_MS};
use crate::history::{OpKind, Outcome, SHARE_GROUP, ShareOp, Tp, Verdict};

/// The values whose id is a multiple of these are always released, and always rejected.
const POISON_EVERY: u64 = 37;
const INVALID_EVERY: u64 = 41;

#[derive(Debug)]
pub(crate) struct Worker {
    number: u32,
    bootstrap: Vec<Address>,
    process: Option<Process>,
    /// The time at which the application next receives, resumes or starts.
    next_action_at: u64,
}

#[derive(Debug)]
struct Process {
    number: u32,
    consumer: ShareConsumer,
    activity: Activity,
    link: Link,
    /// Inputs that have reached the process but not yet the consumer.
    inputs: Vec<Input>,
    /// Whether the last receive call returned nothing.
    is_waiting: bool,
    has_all_topics: bool,
    /// The slow jobs, each with the time of its next acknowledgement and the number of renewals before its last.
    jobs: Vec<(ShareRecord, u64, u64)>,
}

impl Worker {
    pub(crate) const fn new(number: u32, bootstrap: Vec<Address>) -> Self {
        Self { number, bootstrap, process: None, next_action_at: 0 }
    }
}

impl Client for Worker {
    fn on_event(&mut self, event: ClientEvent, io: &mut ClientIo<'_>) {
        let is_due = io.now >= self.next_action_at || io.is_draining;
        if is_due {
            self.next_action_at = io.now + io.random.between(5_000, 200_000);
            self.process.get_or_insert_with(|| Process::start(self.number, &self.bootstrap, io)).activity =
                Activity::Working;
        }

        let Some(process) = &mut self.process else { return io.wake_in(self.next_action_at - io.now) };
        process.inputs.push(process.link.input(&event));

        if process.activity != Activity::Paused {
            process.run(is_due, io);
        }

        if is_due && !io.is_draining && io.random.chance(1, 50) {
            self.next_action_at = io.now + io.random.between(50_000, 2 * u64::from(SESSION_MS) * 1000);
            process.begin_disruption(io);
        }

        process.process_output(io);
        let deadline = if process.activity == Activity::Paused { None } else { process.consumer.next_deadline() };
        let is_working = process.activity == Activity::Working;
        let next_job_at = if is_working { process.jobs.iter().map(|(_, at, _)| *at).min() } else { None };
        io.wake_at = [next_job_at, deadline, Some(self.next_action_at)].into_iter().flatten().min();

        if process.activity == Activity::Crashed || process.consumer.is_closed() {
            process.link.close(io);
            self.process = None;
            self.number += PROCESS_ID_STEP;
        }
    }

    fn opens_connections(&self) -> bool {
        true
    }

    /// Always true, because the simulation itself waits until the group has no lag.
    fn is_done(&self) -> bool {
        true
    }
}

impl Process {
    fn start(number: u32, bootstrap: &[Address], io: &mut ClientIo<'_>) -> Self {
        let acquire_mode = *io.random.pick(&[AcquireMode::BatchOptimized, AcquireMode::RecordLimit]);
        let min_versions = [
            (ApiKey::Metadata, 10),
            (ApiKey::FindCoordinator, 0),
            (ApiKey::ShareFetch, if acquire_mode == AcquireMode::RecordLimit { 2 } else { 1 }),
            (ApiKey::ShareAcknowledge, 1),
        ];

        let config = ShareConsumerConfig {
            client: random_config(number, bootstrap, &min_versions, io),
            group_id: SHARE_GROUP.to_owned(),
            acknowledgement_mode: *io.random.pick(&[AcknowledgementMode::Implicit, AcknowledgementMode::Explicit]),
            acquire_mode,
            max_poll_interval_ms: 2_000,
            max_poll_records: *io.random.pick(&[3, 20, 500]),
            fetch_min_bytes: *io.random.pick(&[1, 1, 1, 5_000]),
            fetch_max_wait_ms: *io.random.pick(&[100, 500]),
            fetch_max_bytes: 1 << io.random.between(12, 22),
            ..ShareConsumerConfig::default()
        };

        let consumer = ShareConsumer::new(config, io.random.next()).expect("the generated config is valid");
        let (link, inputs, is_waiting, has_all_topics, jobs) = Default::default();
        Self { number, consumer, activity: Activity::Working, link, inputs, is_waiting, has_all_topics, jobs }
    }

    fn run(&mut self, is_due: bool, io: &mut ClientIo<'_>) {
        for input in std::mem::take(&mut self.inputs) {
            self.consumer.step(io.clock(), input);
        }

        if self.activity != Activity::Working {
            return;
        }

        if is_due && !std::mem::replace(&mut self.has_all_topics, true) {
            self.consumer.subscribe(io.clock(), io.topics.iter().map(|topic| &topic.name));
        }

        let now = io.now;
        for (record, _, renewals) in self.jobs.extract_if(.., |(_, at, _)| *at <= now).collect::<Vec<_>>() {
            self.consumer.acknowledge(io.clock(), &record, if renewals > 0 { Renew } else { Accept });
            let next_at = now + u64::from(record.lock_duration_ms) * 600;
            self.jobs.extend(renewals.checked_sub(1).map(|renewals| (record, next_at, renewals)));
        }

        while is_due || (self.is_waiting && self.consumer.has_records()) {
            let mut records = Vec::new();
            self.is_waiting = self.consumer.receive(io.clock(), usize::MAX, |record| records.push(record)) == 0;
            records.into_iter().for_each(|record| self.work_on(record, io));

            if io.random.chance(1, 8) {
                self.consumer.commit(io.clock());
            }

            if self.is_waiting || (!io.is_draining && io.random.chance(1, 3)) {
                break;
            }
        }
    }

    fn work_on(&mut self, record: ShareRecord, io: &mut ClientIo<'_>) {
        let content = read(&record);
        let id = content.value.as_ref().map_or(1, |value| value.id);

        let member = self.consumer.member_id().into();
        let tp = tp(&record.partition, Some(record.topic_id));
        self.record(
            ShareOp::Receive { member, tp, record: content, delivery_count: record.delivery_count.cast_signed() },
            io,
        );

        let is_explicit = self.consumer.config().acknowledgement_mode == AcknowledgementMode::Explicit;
        let lock_us = u64::from(record.lock_duration_ms) * 1000;
        let kind = match io.random.below(100) {
            _ if id.is_multiple_of(POISON_EVERY) => Release,
            _ if id.is_multiple_of(INVALID_EVERY) => Reject,
            0..4 => Release,
            _ if !is_explicit => return,
            _ if io.is_draining => Accept,
            // The job takes so long that it renews its lock, or ends around the time when its lock expires.
            4 => return self.jobs.push((record, io.now + lock_us / 2, io.random.between(1, 3))),
            5 => return self.jobs.push((record, io.now + io.random.between(lock_us * 3 / 4, lock_us * 5 / 4), 0)),
            _ => Accept,
        };
        self.consumer.acknowledge(io.clock(), &record, kind);
    }

    fn begin_disruption(&mut self, io: &mut ClientIo<'_>) {
        match io.random.below(5) {
            0 => self.activity = Activity::Paused,
            1 => self.activity = Activity::Crashed,
            2 => self.activity = Activity::Stuck,
            3 => _ = self.consumer.close(io.clock()),
            _ => {
                self.consumer.subscribe(io.clock(), io.topics.iter().skip(1).map(|topic| &topic.name));
                self.has_all_topics = false;
            }
        }
    }

    fn process_output(&mut self, io: &mut ClientIo<'_>) {
        while let Some(event) = self.consumer.poll_event() {
            if let ShareEvent::Acknowledged { partition, records, result: Ok(()) } = event {
                let offsets = records.iter().map(|(offset, kind)| (offset.get(), Verdict::from_wire(*kind as i8)));
                let member = self.consumer.member_id().into();
                let tp = tp(&partition, None);
                self.record(ShareOp::Confirm { member, tp, offsets: offsets.collect() }, io);
            }
        }

        self.link.execute(&mut self.consumer, io);
    }

    fn record(&self, op: ShareOp, io: &mut ClientIo<'_>) {
        io.record(self.number, io.now, Outcome::Ok, None, OpKind::Share(Box::new(op)));
    }
}

fn tp(partition: &TopicPartition, id: Option<TopicId>) -> Tp {
    Tp { topic: Arc::clone(&partition.topic), partition: partition.partition.get(), id }
}
