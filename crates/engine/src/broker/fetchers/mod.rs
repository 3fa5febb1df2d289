//! Replica fetchers. There is one fetcher per leader, with at most one request in flight.
//!
//! | fetcher | event | next |
//! |---|---|---|
//! | idle | all fetched records are written, and flushed if required | sends Fetch |
//! | idle | some logs still have a disk job pending after a grace period | sends Fetch without them ([`stalls`]) |
//! | in flight | the leader responds | idle; logs are appended to or truncated |
//! | in flight | the request fails | idle after a backoff |
//!
//! | partition response | action |
//! |---|---|
//! | records | append them and fetch from the new log end offset |
//! | diverging epoch (KIP-595) | truncate and fetch from there |
//! | `OFFSET_OUT_OF_RANGE` | send ListOffsets for the leader's log end offset, then for its log start offset |
//! | any other error | omit the partition from requests, with exponential backoff |
//!
//! The initial backoff is short because the first error is usually brief: an Apache Kafka leader rejects fetches with a
//! new leader epoch until it has learned of that epoch itself.

mod responses;
mod session;
mod stalls;

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;

use ottla_protocol::ids::{NodeId, Offset, Timestamp};
use ottla_protocol::log::LogId;
use ottla_protocol::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use ottla_protocol::messages::{ListOffsetsRequest, RequestBody};

use super::Broker;
use super::lifecycle::BrokerState;
use crate::context::{Context, Timer};
use crate::effect::Effect;
use crate::peer::{Call, CallId, Endpoint, Link};
use crate::replica::FetchPosition;
use crate::time::Mono;

use session::Session;
use stalls::Stalls;

/// The backoff after the first error. It doubles with each subsequent error, up to `replica.fetch.backoff.ms`.
const INITIAL_BACKOFF_MS: i64 = 20;

/// Exponential backoff for a fetcher or one of its partitions.
#[derive(Debug, Default)]
struct Backoff {
    until: Mono,
    failures: u32,
}

impl Backoff {
    /// Starts the next backoff period and returns its deadline.
    fn record_failure(&mut self, now: Mono, max_backoff_ms: i64) -> Mono {
        let backoff_ms = INITIAL_BACKOFF_MS << self.failures.min(20);
        self.failures += 1;
        self.until = now.plus_ms(backoff_ms.min(max_backoff_ms));
        self.until
    }
}

/// The end or start of the leader's log, as requested with ListOffsets.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum LogBound {
    Latest,
    Earliest,
}

impl LogBound {
    const fn timestamp(self) -> Timestamp {
        match self {
            Self::Latest => Timestamp::new(-1),
            Self::Earliest => Timestamp::new(-2),
        }
    }
}

/// A ListOffsets query for a partition whose fetch failed with `OFFSET_OUT_OF_RANGE`.
#[derive(Debug, Clone, Copy)]
struct BoundQuery {
    log: LogId,
    bound: LogBound,
    /// The position of the failed fetch. The response is ignored if the replica's fetch offset or leader epoch has
    /// changed since.
    position: FetchPosition,
}

#[derive(Debug)]
enum InFlight {
    Fetch(CallId),
    ListOffsets(CallId, BoundQuery),
}

/// The fetch state for one leader.
#[derive(Debug, Default)]
struct Fetcher {
    session: Session,
    partitions: BTreeMap<LogId, Backoff>,
    /// ListOffsets queries to send before the next fetch.
    queries: Vec<BoundQuery>,
    in_flight: Option<InFlight>,
    backoff: Backoff,
    stalls: Stalls,
}

/// All replica fetchers, by leader.
#[derive(Debug, Default)]
pub(super) struct Fetchers {
    leaders: BTreeMap<NodeId, Fetcher>,
    followed: BTreeMap<LogId, NodeId>,
    last_call: u64,
    /// The fetchers that may be able to send a request.
    due: BTreeSet<NodeId>,
}

impl Fetchers {
    /// Assigns a partition to the fetcher for `leader`, or stops fetching it (`None`).
    fn follow(&mut self, log: LogId, leader: Option<NodeId>) {
        let previous = match leader {
            Some(leader) => self.followed.insert(log, leader),
            None => self.followed.remove(&log),
        };
        if let Some(previous) = previous
            && let Some(fetcher) = self.leaders.get_mut(&previous)
        {
            fetcher.queries.retain(|query| query.log != log);
            if leader != Some(previous) {
                fetcher.partitions.remove(&log);
            }
        }
        if let Some(leader) = leader {
            let backoff = self.leaders.entry(leader).or_default().partitions.entry(log).or_default();
            // Errors from the previous leader epoch no longer apply.
            *backoff = Backoff::default();
            self.due.insert(leader);
        }
    }

    /// Wakes a log's fetcher, which may have been waiting for a disk job.
    pub(super) fn log_changed(&mut self, log: LogId) {
        self.due.extend(self.followed.get(&log));
    }

    /// Backs off fetching one partition.
    pub(super) fn back_off(&mut self, log: LogId, now: Mono, max_backoff_ms: i64) {
        let fetcher = self.followed.get(&log).and_then(|leader| self.leaders.get_mut(leader));
        if let Some(backoff) = fetcher.and_then(|fetcher| fetcher.partitions.get_mut(&log)) {
            backoff.record_failure(now, max_backoff_ms);
        }
    }

    /// Wakes a fetcher whose backoff or grace period may have expired.
    pub(super) fn on_timer(&mut self, leader: NodeId) {
        self.due.insert(leader);
    }

    /// Stops all fetchers.
    pub(super) fn stop(&mut self) {
        *self = Self { last_call: self.last_call, ..Self::default() };
    }

    fn next_call(&mut self) -> CallId {
        self.last_call += 1;
        CallId { link: Link::Replicas, number: self.last_call }
    }
}

impl Broker {
    /// Starts or stops fetching a partition. The broker fetches it while the local replica is an online follower.
    /// Fetching stops while the replica waits for disk space, and when the broker is stopping.
    pub(super) fn follow_leader(&mut self, log: LogId) {
        let replica = self.replicas.get(log).filter(|replica| replica.is_online() && !replica.is_leader());
        let leader = replica.and_then(|replica| replica.leader()).filter(|_| self.state != BrokerState::Stopping);
        self.fetchers.follow(log, leader.filter(|_| !self.withdrawals.is_awaiting_space(log)));
    }

    /// Sends the next request of every fetcher that is ready.
    pub(crate) fn fetch_from_leaders(&mut self, cx: &mut Context<'_>) {
        while let Some(leader) = self.fetchers.due.pop_first() {
            self.fetch_from(leader, cx);
        }
    }

    fn fetch_from(&mut self, leader: NodeId, cx: &mut Context<'_>) {
        let Some(epoch) = self.epoch else { return };
        let Some(fetcher) = self.fetchers.leaders.get(&leader) else { return };
        if fetcher.in_flight.is_some() {
            return;
        }
        if fetcher.partitions.is_empty() {
            self.fetchers.leaders.remove(&leader);
            return;
        }
        let backoff = fetcher.backoff.until;
        let endpoint = leader_endpoint(leader, cx).filter(|_| backoff <= cx.now.mono);
        let Some(to) = endpoint else {
            // The fetcher is backing off, or the leader was unregistered before its partitions got a new leader.
            let retry_at = if backoff <= cx.now.mono {
                cx.now.mono.plus_ms(cx.config.replication.fetch_backoff_ms)
            } else {
                backoff
            };
            cx.timers.set(retry_at, Timer::Fetcher(leader));
            return;
        };
        let body = match fetcher.queries.last() {
            Some(query) => self.list_offsets_request(query),
            None => self.next_fetch(leader, epoch, cx),
        };
        let Some(body) = body else { return };
        let id = self.fetchers.next_call();
        let Some(fetcher) = self.fetchers.leaders.get_mut(&leader) else { return };
        fetcher.in_flight = Some(match fetcher.queries.pop() {
            Some(query) => InFlight::ListOffsets(id, query),
            None => InFlight::Fetch(id),
        });
        let timeout_ms = cx.config.replication.socket_timeout_ms;
        cx.effects.push(Effect::Call(Call { id, to, timeout_ms, body }.into()));
    }

    /// Builds the next Fetch request. Returns `None` if a disk job is still in its grace period, or no partition can be
    /// fetched.
    fn next_fetch(
        &mut self,
        leader: NodeId,
        epoch: ottla_protocol::ids::BrokerEpoch,
        cx: &mut Context<'_>,
    ) -> Option<RequestBody> {
        let fetcher = self.fetchers.leaders.get_mut(&leader)?;
        let mut requested = BTreeMap::new();
        let mut stalled = Vec::new();
        let mut next_retry = None;
        for (log, backoff) in &fetcher.partitions {
            let Some(replica) = self.replicas.get_mut(*log) else { continue };
            if backoff.until > cx.now.mono {
                next_retry = Some(next_retry.map_or(backoff.until, |next: Mono| next.min(backoff.until)));
                continue;
            }
            match replica.fetch_position() {
                Some(position) => {
                    requested.insert(*log, position);
                }
                None if fetcher.session.sent_position(*log).is_some()
                    && fetcher.stalls.is_in_grace_period(cx.now.mono) =>
                {
                    if let Some(at) = fetcher.stalls.next_timer(cx.now.mono) {
                        cx.timers.set(at, Timer::Fetcher(leader));
                    }
                    return None;
                }
                None => stalled.push(*log),
            }
            // Retry saving the log start offset if the last attempt failed.
            replica.follow_log_start(cx.effects);
        }
        if let Some(at) = next_retry {
            cx.timers.set(at, Timer::Fetcher(leader));
        }
        if requested.is_empty() {
            return None;
        }
        let mut request = fetcher.session.request((self.node, epoch), requested, &cx.config.replication);
        request.max_wait_ms = fetcher.stalls.fetch_without(stalled, cx.now.mono, request.max_wait_ms);
        Some(request.into())
    }

    /// Builds a ListOffsets request for the leader's log end offset or log start offset.
    fn list_offsets_request(&self, query: &BoundQuery) -> Option<RequestBody> {
        let replica = self.replicas.get(query.log)?;
        let partition = ListOffsetsPartition {
            partition_index: query.log.partition.get(),
            current_leader_epoch: query.position.leader_epoch.get(),
            timestamp: query.bound.timestamp().get(),
            ..Default::default()
        };
        let topic = ListOffsetsTopic {
            name: (*replica.name.topic).into(),
            partitions: Vec::from([partition]),
            ..Default::default()
        };
        Some(
            ListOffsetsRequest { replica_id: self.node.get(), topics: Vec::from([topic]), ..Default::default() }.into(),
        )
    }
}

/// Returns the leader's inter-broker endpoint.
fn leader_endpoint(leader: NodeId, cx: &Context<'_>) -> Option<Endpoint> {
    cx.image.brokers.get(&leader)?.endpoint_for_brokers(&cx.config.replication.listener)
}

/// Decodes an optional offset; negative values mean none.
fn offset(wire: i64) -> Option<Offset> {
    Offset::from_wire(wire)
}
