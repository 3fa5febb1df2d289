//! The consumer. See `member` for the membership state machine and `partition` for the per-partition fetch states.

mod aborted;
mod assignor;
mod classic;
mod commit;
mod config;
mod embedded;
mod event;
mod fetcher;
mod heartbeat;
mod member;
mod membership;
mod partition;
mod queries;
mod rebalance;
mod record;

use alloc::collections::{BTreeMap, BTreeSet, VecDeque};
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_protocol::ids::{Offset, TopicId};

pub use self::assignor::Assignor;
pub use self::config::{AutoOffsetReset, ConsumerConfig, GroupProtocol, IsolationLevel};
pub use self::embedded::decode_assignment;
pub use self::event::{CommitId, ConsumerEvent, PositionReason, WantsPoll};
use self::member::{Leave, Member, Phase};
pub use self::partition::SeekTo;
use self::partition::{FetchState, OffsetSpec, Partition};
pub use self::record::ConsumerRecord;
use self::record::Position;
use crate::config::{ConfigError, require};
use crate::coordinator::{Coordinator, CoordinatorType};
use crate::driver::{Client, Effect, Input, Now};
use crate::group::{GroupMember, GroupMetadata, PartitionOffset};
use crate::network::{Call, Network};
use crate::topic::TopicPartition;

#[derive(Debug, Clone, Copy)]
enum Request {
    FindCoordinator,
    Membership(u64),
    Leave,
    Commit(CommitId),
    Query { number: u64, call: Call },
}

/// Whether the application counts as being inside `poll`.
#[derive(Debug, Clone, Copy)]
enum ApplicationState {
    /// The application is outside `poll`, and the `max.poll.interval.ms` timer is running.
    Processing { since_us: u64 },
    /// The last poll returned no records, and there has been no new work since.
    Polling { wants_records: bool },
}

/// Consumes topics as a member of a group. The application must drain [`Consumer::poll_event`] after every call.
///
/// Heartbeats, fetches and commits run in the background. Until the consumer starts closing, the assignment changes
/// only inside [`Consumer::poll`].
///
/// The consumer starts on a partition only when no transaction has a pending offset commit for it (KIP-447).
///
/// Unlike the Java consumer, this one never blocks. After an empty poll, the application counts as still being inside
/// `poll` until [`Consumer::wants_poll`] reports new work. A position that is known to be committed is not committed
/// again.
#[derive(Debug, Clone)]
pub struct Consumer {
    config: ConsumerConfig,
    network: Network<Request>,
    coordinator: Coordinator,
    subscription: BTreeSet<Arc<str>>,
    member: Member,
    leave: Option<Leave>,
    partitions: BTreeMap<TopicPartition, Partition>,
    application: ApplicationState,
    auto_commit_us: u64,
    request_count: u64,
    commit_count: u64,
    closing_since_us: Option<u64>,
    /// Whether the consumer stays in the group when it closes or exceeds `max.poll.interval.ms`. Only a static member
    /// does.
    remains_in_group: bool,
    events: VecDeque<ConsumerEvent>,
}

impl Consumer {
    /// Creates a consumer. `seed` determines all its random choices, which can include the member id, so each process
    /// needs a different seed.
    ///
    /// # Errors
    /// Fails if [`ConsumerConfig::validate`] does, or if `group.id` or `bootstrap.servers` is empty.
    pub fn new(config: ConsumerConfig, seed: u64) -> Result<Self, ConfigError> {
        config.validate()?;
        require(!config.group_id.is_empty(), "group.id must be set.")?;
        Ok(Self {
            network: Network::new(config.client.clone(), seed)?,
            remains_in_group: config.group_instance_id.is_some(),
            config,
            coordinator: Coordinator::new(CoordinatorType::Group),
            subscription: BTreeSet::new(),
            member: Member::default(),
            leave: None,
            partitions: BTreeMap::new(),
            application: ApplicationState::Processing { since_us: 0 },
            auto_commit_us: 0,
            request_count: 0,
            commit_count: 0,
            closing_since_us: None,
            events: VecDeque::new(),
        })
    }

    /// Replaces the subscription. The consumer joins its group on the next poll.
    pub fn subscribe(&mut self, now: Now, topics: impl IntoIterator<Item = impl AsRef<str>>) {
        let topics: BTreeSet<Arc<str>> = topics.into_iter().map(|topic| topic.as_ref().into()).collect();
        if topics != self.subscription {
            topics.iter().for_each(|topic| self.network.metadata.track(topic));
            self.subscription = topics;
            self.auto_commit_us = now.mono_us;
            self.announce_change();
        }
        self.step(now, Input::Tick);
    }

    /// Returns the work that is waiting for a poll. Only calls that take a `Now` can change the result.
    #[must_use]
    pub fn wants_poll(&self) -> WantsPoll {
        let is_open = self.closing_since_us.is_none();
        let may_read = is_open && !self.member.is_revoking && !self.member.is_lost;
        WantsPoll {
            records: may_read && self.partitions.values().any(Partition::has_records),
            rebalance: is_open && self.member.awaits_poll(),
        }
    }

    /// Advances any rebalance and returns buffered records, limited by `max_records` and `max.poll.records`.
    ///
    /// Calling it marks all previously returned records as processed, so they may be auto-committed. Pass 0 to stay in
    /// the group without consuming.
    pub fn poll(&mut self, now: Now, max_records: usize) -> Vec<ConsumerRecord> {
        self.begin_step(now, Input::Tick);
        if self.closing_since_us.is_none() {
            self.advance_rebalance();
            self.auto_commit_if_due();
        }
        let records = self.drain(max_records.min(self.config.max_poll_records as usize));
        self.application = if records.is_empty() {
            ApplicationState::Polling { wants_records: max_records > 0 }
        } else {
            ApplicationState::Processing { since_us: now.mono_us }
        };
        self.end_step();
        records
    }

    /// Signals that the application stopped waiting after an empty poll, which starts the `max.poll.interval.ms` timer.
    pub fn wakeup(&mut self, now: Now) {
        if matches!(self.application, ApplicationState::Polling { .. }) {
            self.application = ApplicationState::Processing { since_us: now.mono_us };
        }
        self.step(now, Input::Tick);
    }

    /// Commits the current positions, retrying for up to `default.api.timeout.ms`. The outcome is reported as an event.
    pub fn commit(&mut self, now: Now) -> CommitId {
        self.begin_step(now, Input::Tick);
        let commit = self.request_commit();
        self.end_step();
        commit
    }

    /// Moves a partition's position and discards its buffered records. Returns false if the partition is not assigned
    /// or the offset is negative.
    pub fn seek(&mut self, now: Now, partition: &TopicPartition, to: SeekTo) -> bool {
        let reset_to = |spec| FetchState::Resetting(spec, PositionReason::Seek);
        match to {
            _ if !self.partitions.contains_key(partition) => return false,
            SeekTo::Offset(offset) if offset < Offset::ZERO => return false,
            SeekTo::Offset(offset) => {
                self.set_position(partition, Position { offset, epoch: None }, PositionReason::Seek)
            }
            SeekTo::Earliest => self.transition_to(partition, reset_to(OffsetSpec::Earliest)),
            SeekTo::Latest => self.transition_to(partition, reset_to(OffsetSpec::Latest)),
            SeekTo::Time(time) => self.transition_to(partition, reset_to(OffsetSpec::Time(time))),
        }
        self.step(now, Input::Tick);
        true
    }

    /// Completes pending commits, leaves the group and closes the connections, all within `request.timeout.ms`. A
    /// static member's partitions stay reserved until its session expires.
    pub fn close(&mut self, now: Now) {
        self.closing_since_us.get_or_insert(now.mono_us);
        self.step(now, Input::Tick);
    }

    /// Like [`Self::close`], but a static member also leaves the group (KIP-1092).
    pub fn close_and_leave(&mut self, now: Now) {
        self.remains_in_group = false;
        self.close(now);
    }

    /// Returns whether the consumer has finished closing. Effects and events may still be queued.
    #[must_use]
    pub const fn is_closed(&self) -> bool {
        self.network.is_closed()
    }

    /// Returns the next event.
    pub fn poll_event(&mut self) -> Option<ConsumerEvent> {
        self.events.pop_front()
    }

    /// Returns the assigned partitions in sorted order.
    pub fn assignment(&self) -> impl Iterator<Item = &TopicPartition> {
        self.partitions.keys()
    }

    /// Returns the next offset to consume, or `None` if the partition is not assigned or has no position yet.
    #[must_use]
    pub fn position(&self, partition: &TopicPartition) -> Option<Offset> {
        Some(self.partitions.get(partition)?.position()?.offset)
    }

    /// Returns the position of every assigned partition that has one, for
    /// [`Producer::send_offsets_to_transaction`](crate::Producer::send_offsets_to_transaction).
    pub fn positions(&self) -> impl Iterator<Item = PartitionOffset> {
        self.partitions.iter().filter_map(|(name, partition)| {
            let Position { offset, epoch } = partition.position()?;
            Some(PartitionOffset {
                partition: name.clone(),
                topic_id: self.topic_id(name),
                offset,
                leader_epoch: epoch,
            })
        })
    }

    /// Returns the consumer's current membership, with which the group coordinator fences transactional offset commits
    /// (KIP-447). Returns `None` if the consumer is not a member, in which case it must not commit offsets.
    #[must_use]
    pub fn group_metadata(&self) -> Option<GroupMetadata> {
        let member = GroupMember {
            member_id: self.member.id.clone(),
            generation: self.member.generation?,
            instance_id: self.config.group_instance_id.clone(),
        };
        Some(GroupMetadata { group_id: self.config.group_id.clone(), member: Some(member) })
    }

    /// Returns the topic id of an assigned partition, if known.
    #[must_use]
    pub fn topic_id(&self, partition: &TopicPartition) -> Option<TopicId> {
        Some(self.partitions.get(partition)?.topic_id).filter(|id| !id.is_zero())
    }

    /// Returns the member id, if there is one.
    #[must_use]
    pub fn member_id(&self) -> Option<&str> {
        Some(self.member.id.as_str()).filter(|id| !id.is_empty())
    }

    /// Returns the generation or member epoch, or `None` if the consumer is not a member.
    #[must_use]
    pub const fn generation(&self) -> Option<i32> {
        self.member.generation
    }

    /// Returns whether the consumer is joining a new generation. Commits are delayed during a join, but a cooperative
    /// consumer keeps fetching (KIP-429).
    #[must_use]
    pub const fn is_joining(&self) -> bool {
        !matches!(self.member.phase, Phase::Unjoined | Phase::Stable)
    }

    /// Returns the consumer's configuration.
    #[must_use]
    pub const fn config(&self) -> &ConsumerConfig {
        &self.config
    }

    /// Processes the input and all completed requests.
    fn begin_step(&mut self, now: Now, input: Input) {
        self.network.begin_step(now, input);
        while let Some((request, response)) = self.network.poll_completion() {
            match request {
                Request::FindCoordinator => match self.coordinator.handle_response(&mut self.network, response) {
                    Ok(discovered) => self
                        .events
                        .extend(discovered.map(|coordinator| ConsumerEvent::CoordinatorFound { coordinator })),
                    Err(error) => self.report_group_error(error),
                },
                Request::Membership(number) => self.handle_membership_response(number, response),
                // A failed leave is not retried: the session timeout removes the member anyway.
                Request::Leave => self.leave = None,
                Request::Commit(id) => self.handle_commit_response(id, response),
                Request::Query { number, call } => self.handle_query_response(number, call, &response),
            }
        }
        self.rejoin_if_partition_counts_changed();
        self.resolve_assignment();
        self.expire_commits();
    }

    /// Sends all requests that are due.
    fn end_step(&mut self) {
        match self.closing_since_us {
            Some(since_us) => self.continue_closing(since_us),
            None => self.check_poll_timeout(),
        }
        self.expire_commits();
        let coordinator = self.coordinator.connect(&mut self.network, &self.config.group_id, Request::FindCoordinator);
        if let Some(coordinator) = coordinator {
            self.send_commit(coordinator);
            self.maintain_membership(coordinator);
        }
        if self.closing_since_us.is_none() && !self.member.is_lost {
            // Send OffsetFetch only while the membership is stable. An OffsetFetch that waits behind a JoinGroup could
            // time out, which closes the connection.
            self.query_partitions(coordinator.filter(|_| self.member.is_stable()));
        }
        if self.subscription.iter().any(|topic| self.network.metadata.topic(topic).is_none()) {
            self.network.metadata.request_update();
        }
        self.network.end_step();
    }

    fn check_poll_timeout(&mut self) {
        if let ApplicationState::Polling { wants_records } = self.application {
            self.auto_commit_if_due();
            let wants = self.wants_poll();
            if wants.rebalance || (wants.records && wants_records) {
                self.application = ApplicationState::Processing { since_us: self.network.clock.now_us() };
            }
        }
        if let ApplicationState::Processing { since_us } = self.application
            && !matches!(self.member.phase, Phase::Unjoined)
            && self.network.clock.has_elapsed(since_us, self.config.max_poll_interval_ms)
        {
            self.events.push_back(ConsumerEvent::Stalled);
            self.leave_group("the application has not polled for max.poll.interval.ms");
        }
    }

    /// Returns buffered records, oldest fetch first, so that no partition starves.
    fn drain(&mut self, max_records: usize) -> Vec<ConsumerRecord> {
        let mut records = Vec::new();
        if self.wants_poll().records {
            let mut buffered: Vec<_> = self.partitions.values_mut().filter(|it| it.has_records()).collect();
            buffered.sort_by_key(|it| it.served_by);
            buffered.into_iter().for_each(|it| it.drain(max_records - records.len(), &mut records));
        }
        records
    }

    const fn next_request(&mut self) -> u64 {
        self.request_count += 1;
        self.request_count
    }
}

impl Client for Consumer {
    fn step(&mut self, now: Now, input: Input) {
        self.begin_step(now, input);
        self.end_step();
    }

    fn poll_effect(&mut self) -> Option<Effect> {
        self.network.poll_effect()
    }

    fn next_deadline(&self) -> Option<u64> {
        self.network.next_deadline()
    }
}
