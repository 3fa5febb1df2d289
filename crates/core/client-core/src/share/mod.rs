//! The share consumer (KIP-932).

mod commits;
mod config;
mod event;
mod locks;
mod membership;
mod record;
mod requests;
mod responses;
mod session;

use alloc::collections::VecDeque;
use alloc::string::{String, ToString as _};
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::mem;

use ottla_collections::{OrdMap, OrdSet, Order as _};
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::NodeId;
use ottla_protocol::messages::ApiKey;

use self::commits::Commits;
pub use self::config::{AcknowledgementMode, AcquireMode, ShareConsumerConfig};
pub use self::event::ShareEvent;
use self::membership::Member;
use self::record::Delivery;
pub use self::record::{AcknowledgeType, ShareRecord};
use self::requests::{FIRST_VERSION_WITH_RENEWALS, Turns};
use self::responses::LINGER_MS;
use self::session::Session;
use crate::clock::add_ms;
use crate::config::ConfigError;
use crate::consumer::CommitId;
use crate::coordinator::Coordinator;
use crate::driver::{Client, Effect, Input, Now};
use crate::network::{CoordinatorType, Network, Peer};
use crate::topic::TopicPartition;

#[derive(Debug, Clone, Copy)]
enum Request {
    FindCoordinator,
    Heartbeat,
    Leave,
    Session(NodeId),
}

/// Consumes topics as a member of a share group, in which each record is locked for one member and acknowledged by
/// itself. The application must drain [`ShareConsumer::poll_event`] after every call.
///
/// Acknowledgements travel with the next fetch, or by themselves after 100 ms. They are never retried: a record whose
/// acknowledgement fails is delivered again.
///
/// Unlike the Java consumer, this one never blocks, and never returns a record whose lock is known to have expired. The
/// application may receive more records before it has acknowledged the earlier ones, and may acknowledge records in
/// implicit mode too. A renewed record is not returned again.
#[derive(Debug, Clone)]
pub struct ShareConsumer {
    config: ShareConsumerConfig,
    network: Network<Request>,
    coordinator: Coordinator,
    member_id: String,
    member: Member,
    subscription: OrdSet<Arc<str>>,
    /// For each subscribed topic that has an error, the error last reported to the application.
    topic_errors: OrdMap<Arc<str>, ErrorCode>,
    /// The assignment last reported to the application.
    assignment: Vec<TopicPartition>,
    sessions: OrdMap<NodeId, Session>,
    turns: Turns,
    /// The acquired records that the application has not received. Some may have lost their locks.
    buffer: VecDeque<ShareRecord>,
    /// The number of records that the application is waiting for. It is set only while the buffer is empty.
    demand: Option<u32>,
    /// When the `max.poll.interval.ms` timer started.
    received_us: u64,
    /// In implicit mode, the records that the next receive call or commit accepts.
    unacknowledged: OrdMap<Delivery, TopicPartition>,
    commits: Commits,
    closing_since_us: Option<u64>,
    events: VecDeque<ShareEvent>,
}

impl ShareConsumer {
    /// Creates a share consumer. `seed` determines its member id, so each process needs a different seed.
    ///
    /// # Errors
    /// Fails if a setting is out of range, or if `group.id` or `bootstrap.servers` is empty.
    pub fn new(config: ShareConsumerConfig, seed: u64) -> Result<Self, ConfigError> {
        config.validate()?;
        let mut network = Network::new(config.client.clone(), seed)?;
        Ok(Self {
            member_id: network.random.uuid().to_string(),
            config,
            network,
            coordinator: Coordinator::new(CoordinatorType::Group),
            member: Member::default(),
            subscription: OrdSet::new(),
            topic_errors: OrdMap::new(),
            assignment: Vec::new(),
            sessions: OrdMap::new(),
            turns: Turns::default(),
            buffer: VecDeque::new(),
            demand: None,
            received_us: 0,
            unacknowledged: OrdMap::new(),
            commits: Commits::default(),
            closing_since_us: None,
            events: VecDeque::new(),
        })
    }

    /// Replaces the subscription, and joins the group. With no topics, the consumer leaves the group. Records that are
    /// already acquired are still returned.
    pub fn subscribe(&mut self, now: Now, topics: impl IntoIterator<Item = impl AsRef<str>>) {
        self.subscription = topics.into_iter().map(|topic| topic.as_ref().into()).collect();
        self.network.metadata.retain(|topic| self.subscription.contains(topic));
        self.subscription.iter().for_each(|topic| self.network.metadata.track(topic));
        self.member.needs_heartbeat = true;
        self.received_us = now.mono_us;
        self.step(now, Input::Tick);
    }

    /// Passes acquired records to `sink`, limited by `max_records` and `max.poll.records`, and returns their number. If
    /// there are none, the consumer fetches until [`Self::has_records`] returns true.
    ///
    /// In implicit mode, this call first accepts the records of the previous call that are not acknowledged yet.
    pub fn receive(&mut self, now: Now, max_records: usize, mut sink: impl FnMut(ShareRecord)) -> usize {
        self.accept_implicitly(now);

        let mut count = 0;
        let limit = u32::try_from(max_records).unwrap_or(u32::MAX).min(self.config.max_poll_records);
        while count < limit
            && let Some(record) = self.buffer.pop_front()
        {
            let delivery = record.delivery();
            let lock = self.sessions.get(&delivery.broker).and_then(|it| it.locks.get(&delivery.key)?.get(&delivery));
            if lock.is_some_and(|lock| now.mono_us < lock.expires_us) {
                if self.config.acknowledgement_mode == AcknowledgementMode::Implicit {
                    self.unacknowledged.insert(delivery, record.partition.clone());
                }
                count += 1;
                sink(record);
            }
        }

        self.received_us = now.mono_us;
        let demand = (count == 0 && limit > 0 && self.closing_since_us.is_none()).then_some(limit);
        if mem::replace(&mut self.demand, demand) != demand || self.member.has_left() {
            self.step(now, Input::Tick);
        }

        count as usize
    }

    /// Returns whether records are buffered. [`Self::receive`] may still find that their locks are lost.
    #[must_use]
    pub fn has_records(&self) -> bool {
        !self.buffer.is_empty()
    }

    /// Queues an acknowledgement. [`ShareEvent::Acknowledged`] and the next commit report its outcome, also if the lock
    /// is already lost or the record is already acknowledged.
    pub fn acknowledge(&mut self, now: Now, record: &ShareRecord, kind: AcknowledgeType) {
        let delivery = record.delivery();
        if kind != AcknowledgeType::Renew {
            self.unacknowledged.remove(&delivery);
        }
        self.queue_acknowledgement(now, &delivery, &record.partition, kind);
    }

    /// Sends the queued acknowledgements now. In implicit mode, first accepts the received records that are not
    /// acknowledged yet. Exactly one [`ShareEvent::Committed`] follows.
    pub fn commit(&mut self, now: Now) -> CommitId {
        self.accept_implicitly(now);
        let id = self.commits.request();
        self.step(now, Input::Tick);
        id
    }

    /// Sends the queued acknowledgements, releases all other records, leaves the group and disconnects, all within
    /// `request.timeout.ms`. It accepts nothing implicitly. Returns the id of a final commit, which reports on the
    /// acknowledgements since the previous one.
    pub fn close(&mut self, now: Now) -> CommitId {
        self.unacknowledged.clear();
        self.closing_since_us.get_or_insert(now.mono_us);
        self.commit(now)
    }

    /// Returns whether the consumer has finished closing. Effects and events may still be queued.
    #[must_use]
    pub const fn is_closed(&self) -> bool {
        self.network.is_closed()
    }

    /// Returns the next event.
    pub fn poll_event(&mut self) -> Option<ShareEvent> {
        self.events.pop_front()
    }

    /// Returns the assigned partitions in sorted order. Other members may have the same partitions.
    #[must_use]
    pub fn assignment(&self) -> Vec<TopicPartition> {
        let mut partitions = self.assignment.clone();
        partitions.order();
        partitions
    }

    /// Returns the member id, which stays the same when the consumer rejoins.
    #[must_use]
    pub fn member_id(&self) -> &str {
        &self.member_id
    }

    /// Returns the consumer's configuration.
    #[must_use]
    pub const fn config(&self) -> &ShareConsumerConfig {
        &self.config
    }

    fn accept_implicitly(&mut self, now: Now) {
        for (delivery, partition) in mem::take(&mut self.unacknowledged) {
            self.queue_acknowledgement(now, &delivery, &partition, AcknowledgeType::Accept);
        }
    }

    fn queue_acknowledgement(&mut self, now: Now, delivery: &Delivery, name: &TopicPartition, kind: AcknowledgeType) {
        let pending = self.commits.register(delivery.offset, kind);
        let peer = Peer::Broker(delivery.broker);
        let error = match self.sessions.get_mut(&delivery.broker).filter(|it| it.is_open()) {
            Some(_)
                if kind == AcknowledgeType::Renew
                    && !self.network.supports(peer, ApiKey::ShareAcknowledge, FIRST_VERSION_WITH_RENEWALS) =>
            {
                ErrorCode::UnsupportedVersion
            }
            Some(session) => {
                if session.locks.get_mut(&delivery.key).is_some_and(|it| it.acknowledge(delivery, kind, pending)) {
                    // A renewal cannot travel with a fetch, so it has nothing to wait for.
                    let linger_ms = if kind == AcknowledgeType::Renew { 0 } else { LINGER_MS };
                    session.flush_us = Some(session.flush_us.unwrap_or(u64::MAX).min(add_ms(now.mono_us, linger_ms)));
                    self.network.clock.advance(now.mono_us);
                    return self.network.clock.request_step(linger_ms);
                }
                ErrorCode::InvalidRecordState
            }
            None => ErrorCode::InvalidRecordState,
        };
        self.events.extend(self.commits.complete(name, [pending], Err(error)));
    }

    fn report_error(&mut self, partition: Option<TopicPartition>, error: ErrorCode) {
        if !error.is_retriable() || error == ErrorCode::CorruptMessage {
            self.events.push_back(ShareEvent::Error { partition, error });
        }
    }

    fn has_sessions(&self) -> bool {
        self.sessions.values().any(|it| it.is_open() || it.in_flight.is_some())
    }

    fn continue_closing(&mut self, since_us: u64) {
        self.demand = None;
        self.buffer.clear();

        let is_timed_out = self.network.clock.has_elapsed(since_us, self.config.client.request_timeout_ms);
        if is_timed_out || (!self.has_sessions() && self.member.has_left()) {
            for broker in self.sessions.keys().copied().collect::<Vec<_>>() {
                self.end_session(broker, ErrorCode::RequestTimedOut);
            }
            self.member = Member::default();
            self.network.close();
        }
    }
}

impl Client for ShareConsumer {
    fn step(&mut self, now: Now, input: Input) {
        self.network.begin_step(now, input);
        while let Some((request, response)) = self.network.poll_completion() {
            match request {
                Request::FindCoordinator => {
                    if let Err(error) = self.coordinator.handle_response(&mut self.network, response) {
                        self.report_error(None, error);
                    }
                }
                Request::Heartbeat => self.handle_heartbeat_response(response),
                // A failed leave is not retried: the session timeout removes the member anyway.
                Request::Leave => self.member = Member::default(),
                Request::Session(broker) => self.handle_session_response(broker, response),
            }
        }

        self.end_disconnected_sessions();
        if let Some(since_us) = self.closing_since_us {
            self.continue_closing(since_us);
        }

        self.commits.report(&mut self.events);
        self.resolve_assignment();
        self.maintain_membership();
        self.send_requests();

        for (topic, error) in self.network.metadata.watch(&self.subscription, &mut self.topic_errors) {
            self.events.push_back(ShareEvent::TopicUnavailable { topic, error });
        }
        self.network.end_step();
    }

    fn poll_effect(&mut self) -> Option<Effect> {
        self.network.poll_effect()
    }

    fn next_deadline(&self) -> Option<u64> {
        self.network.next_deadline()
    }
}
