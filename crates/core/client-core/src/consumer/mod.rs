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
mod partitions;
mod poll;
mod queries;
mod rebalance;
mod record;
mod responses;
mod results;
mod seek;
mod session;
mod subscription;

use alloc::collections::VecDeque;
use alloc::sync::Arc;

use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::TopicId;

pub use self::assignor::Assignor;
pub use self::config::{AutoOffsetReset, ConsumerConfig, GroupProtocol};
pub(crate) use self::embedded::{decode_assignment, decode_subscribed_topics};
pub use self::event::{CommitId, ConsumerEvent, PositionReason, WantsPoll};
use self::member::{Leave, Member, Phase};
pub use self::partition::SeekTo;
use self::partitions::Partitions;
use self::poll::ApplicationState;
pub use self::record::ConsumerRecord;
pub(crate) use self::record::{decode_batch, end_offset};
use self::session::FetchSession;
use self::subscription::Selection;
use crate::config::ConfigError;
use crate::coordinator::Coordinator;
use crate::driver::{Client, Effect, Input, Now};
use crate::group::{GroupMember, GroupMetadata};
use crate::network::{Call, CoordinatorType, Network, Peer};
use crate::topic::TopicPartition;

#[derive(Debug, Clone, Copy)]
enum Request {
    FindCoordinator,
    Membership(u64),
    Leave,
    Commit(CommitId),
    Query { number: u64, call: Call },
    CloseSession,
    ListTopics,
}

/// Consumes topics, alone or as a member of a group. The application must drain [`Consumer::poll_event`] after every
/// call.
///
/// Heartbeats, fetches and commits run in the background. Until the consumer starts closing, the assignment changes
/// only inside [`Consumer::poll`], [`Consumer::receive`] and [`Consumer::assign`].
///
/// Before it starts reading a partition at the group's committed offset, the consumer waits until no transaction has a
/// pending offset commit for that partition (KIP-447).
///
/// Unlike the Java consumer, this one never blocks. After an empty poll, the application counts as still being inside
/// `poll` until [`Consumer::wants_poll`] reports new work. A position that is known to be committed is not committed
/// again.
#[derive(Debug, Clone)]
pub struct Consumer {
    config: ConsumerConfig,
    network: Network<Request>,
    coordinator: Coordinator,
    selection: Selection,
    /// The topics to which the selection currently resolves.
    subscription: OrdSet<Arc<str>>,
    /// For each subscribed topic that has an error, the error last reported to the application.
    topic_errors: OrdMap<Arc<str>, ErrorCode>,
    member: Member,
    leave: Option<Leave>,
    partitions: Partitions,
    sessions: OrdMap<Peer, FetchSession>,
    /// Whether a request is waiting for the application to consume buffered records.
    is_fetch_delayed: bool,
    application: ApplicationState,
    auto_commit_us: u64,
    request_count: u64,
    commit_count: u64,
    closing_since_us: Option<u64>,
    /// Whether the consumer stays in the group when it closes or exceeds `max.poll.interval.ms`. Only a static member
    /// can stay.
    remains_in_group: bool,
    events: VecDeque<ConsumerEvent>,
}

impl Consumer {
    /// Creates a consumer. `seed` determines all its random choices, which can include the member id, so each process
    /// needs a different seed.
    ///
    /// # Errors
    /// Fails if [`ConsumerConfig::validate`] does, or if `bootstrap.servers` is empty.
    pub fn new(config: ConsumerConfig, seed: u64) -> Result<Self, ConfigError> {
        config.validate()?;
        Ok(Self {
            network: Network::new(config.client.clone(), seed)?,
            remains_in_group: config.group_instance_id.is_some(),
            config,
            coordinator: Coordinator::new(CoordinatorType::Group),
            selection: Selection::Nothing,
            subscription: OrdSet::new(),
            topic_errors: OrdMap::new(),
            member: Member::default(),
            leave: None,
            partitions: Partitions::default(),
            sessions: OrdMap::new(),
            is_fetch_delayed: false,
            application: ApplicationState::Processing { since_us: 0 },
            auto_commit_us: 0,
            request_count: 0,
            commit_count: 0,
            closing_since_us: None,
            events: VecDeque::new(),
        })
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

    /// Turns `enable.auto.commit` off. Call it before closing if the application may not have processed the last
    /// records that it received.
    pub const fn disable_auto_commit(&mut self) {
        self.config.enable_auto_commit = false;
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
        self.partitions.names()
    }

    /// Returns whether the partition is assigned to the consumer.
    #[must_use]
    pub fn is_assigned(&self, partition: &TopicPartition) -> bool {
        self.partitions.get(partition).is_some()
    }

    /// Returns whether the assignment belongs to a membership that has ended, so that the next poll drops it.
    #[must_use]
    pub const fn has_lost_partitions(&self) -> bool {
        self.member.is_lost
    }

    /// Returns the consumer's current membership. The group coordinator uses it to reject transactional offset commits
    /// from former members (KIP-447). Returns `None` if the consumer must not commit offsets: it has no `group.id`, or
    /// it gets its partitions from the group but is not currently a member.
    #[must_use]
    pub fn group_metadata(&self) -> Option<GroupMetadata> {
        let group_id = self.config.has_group().then(|| self.config.group_id.clone())?;
        if !self.joins_group() {
            return Some(GroupMetadata { group_id, member: None });
        }

        let member = GroupMember {
            member_id: self.member.id.clone(),
            generation: self.member.generation?,
            instance_id: self.config.group_instance_id.clone(),
        };
        Some(GroupMetadata { group_id, member: Some(member) })
    }

    /// Returns the topic id of an assigned partition, if known.
    #[must_use]
    pub fn topic_id(&self, partition: &TopicPartition) -> Option<TopicId> {
        let id = self.partitions.get(partition)?.topic_id;
        (!id.is_zero()).then_some(id)
    }

    /// Returns the member id, if there is one.
    #[must_use]
    pub fn member_id(&self) -> Option<&str> {
        let id = self.member.id.as_str();
        (!id.is_empty()).then_some(id)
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
                    Err(error) => self.handle_lookup_error(error),
                },
                Request::Membership(number) => self.handle_membership_response(number, response),
                // A failed leave is not retried: the session timeout removes the member anyway.
                Request::Leave => self.leave = None,
                Request::Commit(id) => self.handle_commit_response(id, response),
                Request::Query { number, call } => self.handle_query_response(number, call, &response),
                Request::CloseSession => {}
                Request::ListTopics => self.handle_topic_list(response),
            }
        }

        self.rejoin_if_partition_counts_changed();
        self.resolve_assignment();
        self.target_all_partitions();
        self.expire_commits();
    }

    /// Sends all requests that are due.
    fn end_step(&mut self) {
        self.partitions.find_ready();
        match self.closing_since_us {
            Some(since_us) => self.continue_closing(since_us),
            None => self.check_poll_timeout(),
        }

        self.expire_commits();
        let coordinator = self.connect_coordinator();
        if let Some(coordinator) = coordinator {
            self.send_commit(coordinator);
            self.maintain_membership(coordinator);
        }

        if self.closing_since_us.is_none() && !self.member.is_lost {
            // Send OffsetFetch only while the member is in the `Stable` phase. Otherwise the request could time out
            // behind a JoinGroup, and the timeout would close the connection.
            let may_fetch_offsets = self.member.is_stable() || !self.joins_group();
            self.query_partitions(if may_fetch_offsets { coordinator } else { None });
            self.report_partition_ends();
            self.partitions.find_ready();
        }

        self.untrack_unused_topics();
        self.watch_topics();
        self.list_topics();
        self.network.end_step();
    }

    fn connect_coordinator(&mut self) -> Option<Peer> {
        let group_id = self.config.has_group().then_some(&self.config.group_id)?;
        self.coordinator.connect(&mut self.network, group_id, Request::FindCoordinator)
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
