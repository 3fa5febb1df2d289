//! Replica fetchers. There are `num.replica.fetchers` fetchers per leader, each with at most one request in flight.
//!
//! | fetcher | event | next |
//! |---|---|---|
//! | idle | all fetched records are written, and flushed if required | sends Fetch |
//! | idle | some logs still have a disk job pending after a grace period | sends Fetch without them ([`stalls`]) |
//! | in flight | the leader responds | idle; logs are appended to or truncated |
//! | in flight | the request fails | idle after a backoff |
//! | idle | there is nothing to fetch, but the leader may doubt the link | sends a probe ([`probes`]) |
//!
//! | partition response | action |
//! |---|---|
//! | records | append them and fetch from the new log end offset |
//! | diverging epoch (KIP-595) | truncate and fetch from there |
//! | `OFFSET_OUT_OF_RANGE` | send ListOffsets for the leader's log end offset, then for its log start offset |
//! | `OFFSET_MOVED_TO_TIERED_STORAGE`, or a new tiered replica | continue after the last remote offset |
//! | any other error | omit the partition from requests, with exponential backoff |
//!
//! The initial backoff is short because the first error is usually brief: an Apache Kafka leader rejects fetches with a
//! new leader epoch until it has learned of that epoch itself.

mod partitions;
mod probes;
mod responses;
mod session;
mod stalls;

use alloc::string::String;
use alloc::vec::Vec;

use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::fetch::{EARLIEST_TIMESTAMP, LATEST_TIERED_TIMESTAMP, LATEST_TIMESTAMP};
use ottla_protocol::ids::{LeaderEpoch, LogId, NodeId, Offset};
use ottla_protocol::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use ottla_protocol::messages::{ListOffsetsRequest, RequestBody};

use crate::broker::shared::Shared;
use crate::config::ReplicationConfig;
use crate::context::{Context, Timer};
use crate::interface::effect::Effect;
use crate::interface::peer::{Call, CallId, FetcherId, Link};
use crate::primitives::backoff::{Backoff, Delays};
use crate::primitives::time::Mono;
use crate::replica::{FetchPosition, Replicas, Throttle};

pub(crate) use responses::LeaderProgress;

use probes::Probes;
use session::Session;
use stalls::Stalls;

/// The backoff after the first error. It doubles with each subsequent error, up to `replica.fetch.backoff.ms`.
const INITIAL_BACKOFF_MS: i64 = 20;
/// The index of the fetcher that has no partitions and only queries log start offsets. It has its own connection, so
/// that the queries do not delay replication.
const LOG_START_FETCHER: u32 = u32::MAX;
/// The index of the fetcher that probes a broker with withdrawn replicas, whenever it has nothing to fetch.
const PROBING_FETCHER: u32 = 0;

/// The state of one of a fetcher's partitions.
#[derive(Debug, Default)]
struct FetchedPartition {
    backoff: Backoff,
    /// Until when the partition tries to skip the records that both its leader and remote storage have.
    skips_until: Option<Mono>,
}

/// Returns the backoff delays of a fetcher and of its partitions.
fn backoff_delays(cx: &Context<'_>) -> Delays {
    Delays { initial_ms: INITIAL_BACKOFF_MS, max_ms: cx.config.replication.fetch_backoff_ms }
}

/// The end or start of the leader's log, or the end of its remote records, as requested with ListOffsets.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum LogBound {
    Latest,
    Earliest,
    LatestTiered,
}

/// A ListOffsets query for a partition whose fetch failed with `OFFSET_OUT_OF_RANGE`, or that waits for disk space.
#[derive(Debug, Clone, Copy)]
struct BoundQuery {
    log: LogId,
    bound: LogBound,
    /// The replica's position at the time of the query. The response is ignored if its fetch offset or leader epoch has
    /// changed since.
    position: FetchPosition,
}

#[derive(Debug)]
enum InFlight {
    Fetch(CallId),
    ListOffsets(CallId, BoundQuery),
    Probe(CallId),
}

/// Fetches a set of partitions from their leader.
#[derive(Debug, Default)]
struct Fetcher {
    session: Session,
    partitions: OrdMap<LogId, FetchedPartition>,
    /// The partitions to evaluate before the next fetch. The session is up to date for all others.
    changed: OrdSet<LogId>,
    /// When to evaluate the partitions that are backing off or throttled.
    retries: OrdSet<(Mono, LogId)>,
    /// The partitions that must leave the session when the replication throttle is exceeded.
    throttled: OrdSet<LogId>,
    /// ListOffsets queries to send before the next fetch.
    queries: Vec<BoundQuery>,
    in_flight: Option<InFlight>,
    backoff: Backoff,
    stalls: Stalls,
    probes: Probes,
}

/// All replica fetchers.
#[derive(Debug, Default)]
pub(crate) struct Fetchers {
    by_id: OrdMap<FetcherId, Fetcher>,
    followed: OrdMap<LogId, FetcherId>,
    /// `num.replica.fetchers`.
    per_leader: u32,
    /// Limits the bytes that throttled replicas fetch: `follower.replication.throttled.rate`.
    throttle: Throttle,
    last_call: u64,
    /// The fetchers that may be able to send a request.
    due: OrdSet<FetcherId>,
    /// The replicas that wait to continue after their leader's last remote record, with its offset and epoch.
    restarts: Vec<(LogId, (Offset, LeaderEpoch))>,
}

impl Fetchers {
    /// Returns whether a leader has stopped responding to this broker.
    pub(crate) fn has_lost_contact(&self, leader: NodeId, cx: &Context<'_>) -> bool {
        self.by_id.iter().any(|(id, fetcher)| id.leader == leader && fetcher.probes.has_lost_contact(cx))
    }

    /// Sets the throttle and the number of fetchers per leader, and divides the partitions among the fetchers.
    pub(crate) fn configure(&mut self, config: &ReplicationConfig) {
        self.throttle.set_rate(config.follower_throttled_rate as f64);
        if core::mem::replace(&mut self.per_leader, config.fetchers_per_leader) != config.fetchers_per_leader {
            for (log, id) in self.followed.clone() {
                self.follow(log, Some(id.leader));
            }
        }
    }

    /// Assigns a partition to a fetcher for `leader`, or stops fetching it (`None`).
    pub(crate) fn follow(&mut self, log: LogId, leader: Option<NodeId>) {
        if let Some(fetcher) = self.followed.remove(&log).and_then(|id| self.by_id.get_mut(&id)) {
            fetcher.queries.retain(|query| query.log != log);
            fetcher.partitions.remove(&log);
            fetcher.changed.insert(log);
        }

        if let Some(leader) = leader {
            let id = FetcherId { leader, index: fetcher_index(log, self.per_leader) };
            self.followed.insert(log, id);
            // Reset the backoff: errors from the previous leader epoch no longer apply.
            self.by_id.entry(id).or_default().partitions.insert(log, FetchedPartition::default());
            self.on_replica_changed(log);
        }
    }

    /// Marks a replica for re-evaluation and wakes its fetcher, which may have been waiting for this replica.
    pub(crate) fn on_replica_changed(&mut self, log: LogId) {
        let Some(id) = self.followed.get(&log) else { return };
        if let Some(fetcher) = self.by_id.get_mut(id) {
            fetcher.changed.insert(log);
            self.due.insert(*id);
        }
    }

    /// Starts to probe the other brokers that have withdrawn from a partition.
    pub(crate) fn probe_withdrawn_replicas(&mut self, log: LogId, shared: &Shared, cx: &Context<'_>) {
        let Some(partition) = cx.image.partition(log) else { return };
        for node in partition.replicas.iter().copied() {
            if partition.is_lost(node) && node != cx.config.node_id && !shared.is_stopping() {
                let id = FetcherId { leader: node, index: PROBING_FETCHER };
                self.by_id.entry(id).or_default().probes.on_withdrawn(log);
                self.due.insert(id);
            }
        }
    }

    /// Resumes the probes of a broker that may have been unfenced.
    pub(crate) fn on_broker_changed(&mut self, node: NodeId) {
        let id = FetcherId { leader: node, index: PROBING_FETCHER };
        if self.by_id.get(&id).is_some_and(|fetcher| fetcher.partitions.is_empty()) {
            self.due.insert(id);
        }
    }

    /// Backs off fetching one partition.
    pub(crate) fn back_off(&mut self, log: LogId, cx: &Context<'_>) {
        let fetcher = self.followed.get(&log).and_then(|id| self.by_id.get_mut(id));
        if let Some(partition) = fetcher.and_then(|fetcher| fetcher.partitions.get_mut(&log)) {
            partition.backoff.record_failure(cx.now.mono, backoff_delays(cx));
            self.on_replica_changed(log);
        }
    }

    /// Wakes a fetcher whose backoff or grace period may have expired.
    pub(crate) fn on_timer(&mut self, id: FetcherId) {
        self.due.insert(id);
    }

    /// Returns a replica that has stopped fetching, and the remote record after which it has to continue.
    pub(crate) fn pop_restart(&mut self) -> Option<(LogId, (Offset, LeaderEpoch))> {
        self.restarts.pop()
    }

    /// Stops all fetchers.
    pub(crate) fn stop(&mut self) {
        self.by_id.clear();
        self.followed.clear();
    }

    /// Checks that no fetcher has missed a change to one of its replicas. Returns a description of the first violation.
    pub(crate) fn find_lost_wakeup(&self, replicas: &Replicas, may_correct_epochs: bool) -> Option<String> {
        self.by_id.values().find_map(|fetcher| fetcher.find_lost_wakeup(replicas, may_correct_epochs))
    }

    /// Starts or stops fetching a partition. The broker fetches it while the local replica is an online follower,
    /// unless the broker is stopping.
    pub(crate) fn follow_leader(&mut self, log: LogId, shared: &Shared) {
        let replica = shared.replicas.get(log).filter(|replica| replica.is_online() && !replica.is_leader());
        let leader = if shared.is_stopping() { None } else { replica.and_then(|replica| replica.leader()) };
        self.follow(log, leader);
    }

    /// Requests the leader's log start offset for a replica that does not fetch because its disk is full. Otherwise
    /// DeleteRecords would free no space on that disk. Must be called in ascending order of `log` within one step.
    pub(crate) fn query_leader_log_start(&mut self, log: LogId, replicas: &Replicas) {
        let Some(replica) = replicas.get(log) else { return };
        let (Some(leader), Some(position)) = (replica.leader(), replica.fetch_position()) else { return };
        let id = FetcherId { leader, index: LOG_START_FETCHER };
        let queries = &mut self.by_id.entry(id).or_default().queries;

        // Keep the queue sorted, so that it has no duplicates while the leader is unreachable.
        if queries.last().is_none_or(|last| last.log < log) {
            queries.push(BoundQuery { log, bound: LogBound::Earliest, position });
        }
        self.due.insert(id);
    }

    /// Sends the next request of every fetcher that is ready. Called at the end of a step.
    pub(crate) fn send_requests(&mut self, shared: &mut Shared, cx: &mut Context<'_>) {
        while let Some(id) = self.due.pop_first() {
            self.send_next_request(id, shared, cx);
        }
    }

    fn send_next_request(&mut self, id: FetcherId, shared: &mut Shared, cx: &mut Context<'_>) {
        let epoch = shared.epoch.expect("a broker follows leaders only once it is registered");
        let Self { by_id, throttle, last_call, .. } = self;
        let Some(fetcher) = by_id.get_mut(&id).filter(|fetcher| fetcher.in_flight.is_none()) else { return };
        while fetcher.queries.pop_if(|query| shared.replicas.get(query.log).is_none()).is_some() {}

        let may_probe = cx.config.replication.has_stall_failover;
        let awaits_return = fetcher.probes.awaits_return(id.leader, cx.image);
        let may_be_missed = awaits_return || fetcher.probes.is_link_in_doubt();
        let must_probe_link = may_probe && may_be_missed && cx.image.is_active(id.leader);
        if fetcher.partitions.is_empty() && fetcher.queries.is_empty() && !must_probe_link {
            if !awaits_return {
                by_id.remove(&id);
            }
            return;
        }

        let backoff = fetcher.backoff.until();
        let leader = if backoff <= cx.now.mono { cx.image.brokers.get(&id.leader) } else { None };
        let Some(listener) = leader.and_then(|it| it.listener_for_brokers(&cx.config.replication.listener)) else {
            // The fetcher is backing off, or the leader was unregistered before its partitions got a new leader.
            let retry_at = if backoff <= cx.now.mono {
                cx.now.mono.plus_ms(cx.config.replication.fetch_backoff_ms)
            } else {
                backoff
            };
            cx.timers.set(retry_at, Timer::Fetcher(id));
            return;
        };

        let body = match fetcher.queries.last() {
            Some(query) => query.to_request(cx.config.node_id, &shared.replicas),
            None => fetcher.next_fetch(id, (cx.config.node_id, epoch), &mut shared.replicas, throttle, cx),
        };

        let call = CallId { link: Link::Replicas(id.index), number: *last_call + 1 };
        let (in_flight, body, timeout_ms) = if let Some(body) = body {
            let in_flight = match fetcher.queries.pop() {
                Some(query) => InFlight::ListOffsets(call, query),
                None => InFlight::Fetch(call),
            };
            (in_flight, body, cx.config.replication.socket_timeout_ms)
        } else if (must_probe_link || (may_probe && fetcher.stalls.is_overdue(cx.now.mono)))
            && fetcher.probes.is_due(id, cx)
        {
            (InFlight::Probe(call), probes::request(cx.config.node_id, epoch), cx.config.replication.stall_timeout_ms)
        } else {
            return;
        };

        *last_call += 1;
        fetcher.in_flight = Some(in_flight);
        fetcher.probes.on_sent(cx.now.mono);
        cx.effects.push(Effect::Call(Call { id: call, to: listener.to_peer(), timeout_ms, body }.into()));
    }
}

impl BoundQuery {
    /// Builds a ListOffsets request for the leader's log end offset or log start offset.
    fn to_request(self, follower: NodeId, replicas: &Replicas) -> Option<RequestBody> {
        let replica = replicas.get(self.log)?;
        let partition = ListOffsetsPartition {
            partition_index: self.log.partition.get(),
            current_leader_epoch: self.position.leader_epoch.get(),
            timestamp: match self.bound {
                LogBound::Latest => LATEST_TIMESTAMP,
                LogBound::Earliest => EARLIEST_TIMESTAMP,
                LogBound::LatestTiered => LATEST_TIERED_TIMESTAMP,
            },
            ..Default::default()
        };

        let topic = ListOffsetsTopic {
            name: (*replica.name.topic).into(),
            partitions: Vec::from([partition]),
            ..Default::default()
        };
        Some(ListOffsetsRequest { replica_id: follower.get(), topics: Vec::from([topic]), ..Default::default() }.into())
    }
}

/// Hashes a partition to one of `count` fetchers. A broker often leads every nth partition of a topic, so `partition %
/// count` could assign all of them to the same fetcher.
fn fetcher_index(log: LogId, count: u32) -> u32 {
    /// 2^64 divided by the golden ratio, for Fibonacci hashing.
    const MULTIPLIER: u64 = 0x9e37_79b9_7f4a_7c15;

    let hash = |hash: u64, part: u64| hash.wrapping_add(part).wrapping_mul(MULTIPLIER);
    let topic = log.topic_id.to_bytes().into_iter().map(u64::from).fold(0, hash);
    let fraction = hash(topic, log.partition.get().unsigned_abs().into()) >> 32;
    u32::try_from((fraction * u64::from(count)) >> 32).expect("the result is below `count`")
}
