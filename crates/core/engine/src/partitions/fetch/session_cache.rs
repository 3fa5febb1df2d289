//! The fetch session cache (KIP-227). A client lists its partitions once, and after that only the changes.
//!
//! | session id, epoch | meaning |
//! |---|---|
//! | 0, -1 | a full fetch without a session |
//! | 0, 0 | a full fetch that creates a session |
//! | s, 0 | a full fetch that closes session s and creates a new one |
//! | s, -1 | a full fetch that closes session s |
//! | s, n > 0 | the nth incremental fetch of session s |

use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_collections::OrdMap;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LeaderEpoch, LogId, TopicId};
use ottla_protocol::messages::FetchRequest;
use ottla_protocol::topic_name;

use super::followers::Follower;
use super::requester::FetchRequester;
use super::session::{CachedPartition, IdleIndex, Session};
use super::{PartitionKey, PartitionRequest, Slot, TopicKey};
use crate::api::MAX_PARTITIONS_PER_FETCH;
use crate::interface::input::RequestId;
use crate::primitives::random::Random;
use crate::primitives::time::Mono;
use crate::replica::IdleFetch;

/// The first version that uses topic ids.
const FIRST_VERSION_WITH_IDS: i16 = 13;
/// A session that is unused for longer than this may be evicted.
const EVICTION_MS: i64 = 120_000;
/// A session that is unused for longer than this is closed even if the cache has room. It equals the default of
/// `connections.max.idle.ms`, so a slow consumer keeps its session for as long as its connection.
const EXPIRATION_MS: i64 = 600_000;
/// The memory of a partition in a session and in its indexes, in bytes.
pub(super) const PARTITION_BYTES: u64 = 384;

/// How a request uses a session.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum SessionUse {
    /// A full fetch without a session.
    None,
    /// A full fetch that created this session. The response includes every partition.
    Created(i32, RequestId),
    /// An incremental fetch. The response includes only changed partitions.
    Continued(i32, RequestId),
}

impl SessionUse {
    /// The id for the response; 0 for none.
    pub(super) const fn id(self) -> i32 {
        match self {
            Self::None => 0,
            Self::Created(id, _) | Self::Continued(id, _) => id,
        }
    }

    pub(super) const fn is_incremental(self) -> bool {
        matches!(self, Self::Continued(..))
    }
}

/// All sessions of a node.
#[derive(Debug)]
pub(super) struct SessionCache {
    slots: usize,
    max_bytes: u64,
    sessions: OrdMap<i32, Session>,
    idle: IdleIndex,
    partition_count: usize,
    random: Random,
}

impl SessionCache {
    pub(super) fn new(slots: u32, max_bytes: u64, seed: u128) -> Self {
        Self {
            slots: usize::try_from(slots).unwrap_or(usize::MAX),
            max_bytes,
            sessions: OrdMap::new(),
            idle: IdleIndex::default(),
            partition_count: 0,
            random: Random::stream(seed, "fetch sessions"),
        }
    }

    pub(super) const fn held_bytes(&self) -> u64 {
        self.partition_count as u64 * PARTITION_BYTES
    }

    /// Creates, closes or continues the request's session, and returns the partitions to visit.
    pub(super) fn resolve(
        &mut self,
        request: RequestId,
        body: FetchRequest,
        requester: &FetchRequester,
        now: Mono,
    ) -> Result<(SessionUse, Vec<Slot>), ErrorCode> {
        if !matches!(body.session_epoch, -1 | 0) {
            return self.continue_session(request, &body, requester, now);
        }

        self.remove(body.session_id);
        if body.session_epoch == 0
            && let Some(follower) = requester.follower
        {
            self.remove_earlier_incarnations(follower);
        }

        let mut slots = Vec::with_capacity(partition_count(&body));
        for_each_partition(&body, requester, |partition| slots.push(Slot::new(partition)));

        let is_cacheable = (1..=MAX_PARTITIONS_PER_FETCH).contains(&slots.len()) && !has_overlong_name(&body);
        if body.session_epoch == -1 || !is_cacheable || !self.evict_for(None, slots.len(), requester, now) {
            return Ok((SessionUse::None, slots));
        }

        let id = loop {
            let id = self.random.positive_i32();
            if !self.sessions.contains_key(&id) {
                break id;
            }
        };

        let mut session = Session::new(id, requester.clone(), request, now);
        slots.iter().for_each(|slot| session.upsert(slot.request.clone(), &mut self.idle));
        self.partition_count += session.partitions.len();
        self.sessions.insert(id, session);
        Ok((SessionUse::Created(id, request), slots))
    }

    fn continue_session(
        &mut self,
        request: RequestId,
        body: &FetchRequest,
        requester: &FetchRequester,
        now: Mono,
    ) -> Result<(SessionUse, Vec<Slot>), ErrorCode> {
        let id = body.session_id;
        let session = self.sessions.get(&id).ok_or(ErrorCode::FetchSessionIdNotFound)?;
        if uses_ids(&session.requester) != uses_ids(requester) {
            return Err(ErrorCode::FetchSessionTopicIdError);
        }

        if session.next_epoch != body.session_epoch {
            return Err(ErrorCode::InvalidFetchSessionEpoch);
        }
        if has_overlong_name(body) || !self.evict_for(Some(id), partition_count(body), requester, now) {
            self.remove(id);
            return Err(ErrorCode::FetchSessionIdNotFound);
        }

        let session = self.sessions.get_mut(&id).ok_or(ErrorCode::FetchSessionIdNotFound)?;
        let is_same_requester = session.requester == *requester;
        if !is_same_requester {
            session.activate_all(&mut self.idle);
            session.requester = requester.clone();
        }

        self.partition_count -= session.partitions.len();
        for_each_partition(body, requester, |partition| session.upsert(partition, &mut self.idle));

        for topic in &body.forgotten_topics_data {
            let key = topic_key(&topic.topic, topic.topic_id, requester);
            topic.partitions.iter().for_each(|partition| session.forget(&(key.clone(), *partition), &mut self.idle));
        }

        self.partition_count += session.partitions.len();

        // Update `last_used` only after activating the partitions above. Activation records the follower's last fetch
        // of a partition, and that record must carry the time of the previous request.
        session.last_used = now;
        session.request = request;
        session.next_epoch = session.next_epoch.checked_add(1).unwrap_or(1);

        // Only a follower's session may hold more partitions than one request. Such a session is closed if its
        // requester changes, because each change activates all partitions.
        if session.partitions.len() > MAX_PARTITIONS_PER_FETCH && !(is_same_requester && requester.follower.is_some()) {
            self.remove(id);
            return Err(ErrorCode::FetchSessionIdNotFound);
        }

        if session.partitions.is_empty() {
            self.sessions.remove(&id);
            return Ok((SessionUse::None, Vec::new()));
        }

        Ok((SessionUse::Continued(id, request), session.list_active()))
    }

    /// Evicts sessions, least recently used first, until the cache has room for `partitions` more partitions.
    /// `existing` is the session that will hold them, or `None` for a new session. Returns `false` if the partitions
    /// still do not fit.
    ///
    /// As in Kafka, a follower's session may evict any consumer's session. Otherwise the follower would have to list
    /// all of its partitions in every request.
    fn evict_for(&mut self, existing: Option<i32>, partitions: usize, requester: &FetchRequester, now: Mono) -> bool {
        let is_evictable = |(id, session): &(&i32, &Session)| {
            let is_outranked = requester.follower.is_some() && session.requester.follower.is_none();
            Some(**id) != existing && (is_outranked || session.last_used.plus_ms(EVICTION_MS) < now)
        };
        while (existing.is_none() && self.sessions.len() >= self.slots)
            || self.held_bytes() + partitions as u64 * PARTITION_BYTES > self.max_bytes
        {
            let oldest = self.sessions.iter().filter(is_evictable).min_by_key(|(_, session)| session.last_used);
            let Some((&id, _)) = oldest else { return false };
            self.remove(id);
        }

        true
    }

    /// Closes the sessions that a follower left behind when it restarted.
    fn remove_earlier_incarnations(&mut self, follower: Follower) {
        let is_earlier = |it: Follower| it.node == follower.node && it.broker_epoch < follower.broker_epoch;
        self.remove_where(|session| session.requester.follower.is_some_and(is_earlier));
    }

    /// Closes the sessions that their clients have abandoned. A session stays open while its request `is_pending`.
    pub(super) fn expire(&mut self, now: Mono, is_pending: impl Fn(RequestId) -> bool) {
        self.remove_where(|session| session.last_used.plus_ms(EXPIRATION_MS) < now && !is_pending(session.request));
    }

    fn remove_where(&mut self, predicate: impl Fn(&Session) -> bool) {
        let matching = self.sessions.iter().filter(|(_, session)| predicate(session));
        for id in matching.map(|(id, _)| *id).collect::<Vec<_>>() {
            self.remove(id);
        }
    }

    fn remove(&mut self, id: i32) {
        if let Some(mut session) = self.sessions.remove(&id) {
            session.activate_all(&mut self.idle);
            self.partition_count -= session.partitions.len();
        }
    }

    /// Returns a request's session, unless the session has been closed or has received a newer request.
    pub(super) fn session_of(&mut self, used: SessionUse) -> Option<&mut Session> {
        current(&mut self.sessions, used)
    }

    /// Ends a request; see [`Session::finish`].
    pub(super) fn finish(
        &mut self,
        used: SessionUse,
        visited: &[Slot],
        idle_log: impl Fn(&FetchRequester, &CachedPartition) -> Option<LogId>,
    ) {
        if let Some(session) = current(&mut self.sessions, used) {
            session.finish(visited, idle_log, &mut self.idle);
        }
    }

    /// Activates the partition of `log` in each session where that partition is idle and `needs_visit` returns `true`.
    /// For each such session, returns the latest request and that request's `max_bytes` for the partition.
    pub(super) fn activate_where(
        &mut self,
        log: LogId,
        needs_visit: impl Fn(&FetchRequester, &CachedPartition) -> bool,
    ) -> Vec<(RequestId, u32)> {
        let idle: Vec<_> = self.idle_in(log).map(|(id, key)| (id, key.clone())).collect();
        let mut activated = Vec::new();
        for (id, key) in idle {
            let session = self.sessions.get_mut(&id).expect("a closed session has no idle partitions");
            let partition = &session.partitions[&key];
            if needs_visit(&session.requester, partition) {
                activated.push((session.request, partition.request.max_bytes));
                session.activate(&key, &mut self.idle);
            }
        }

        activated
    }

    pub(super) const fn has_idle_partitions(&self) -> bool {
        !self.idle.partitions.is_empty()
    }

    pub(super) fn pop_idle_fetch(&mut self) -> Option<IdleFetch> {
        self.idle.fetches.pop()
    }

    pub(super) fn idle_fetches(&self, log: LogId) -> Vec<IdleFetch> {
        self.idle_in(log).filter_map(|(id, key)| self.sessions.get(&id)?.idle_fetch(log, key)).collect()
    }

    /// Returns the logs that are idle in the session of a consumer.
    pub(super) fn idle_consumer_logs(&self) -> Vec<LogId> {
        let is_consumer = |id: &i32| self.sessions.get(id).is_some_and(|it| it.requester.follower.is_none());
        self.idle.partitions.keys().filter(|(_, id)| is_consumer(id)).map(|(log, _)| *log).collect()
    }

    pub(super) fn idle_partitions(&self) -> impl Iterator<Item = (LogId, &FetchRequester, &CachedPartition)> {
        self.idle.partitions.iter().filter_map(|((log, id), key)| {
            let session = self.sessions.get(id)?;
            Some((*log, &session.requester, session.partitions.get(key)?))
        })
    }

    /// Returns the id of each session in which a log is idle, and the partition's key in that session.
    fn idle_in(&self, log: LogId) -> impl Iterator<Item = (i32, &PartitionKey)> {
        self.idle.partitions.range((log, 0)..=(log, i32::MAX)).map(|((_, id), key)| (*id, key))
    }
}

fn current(sessions: &mut OrdMap<i32, Session>, used: SessionUse) -> Option<&mut Session> {
    let (SessionUse::Created(id, request) | SessionUse::Continued(id, request)) = used else { return None };
    sessions.get_mut(&id).filter(|session| session.request == request)
}

/// Returns whether any topic name is too long to be valid. Such names must not be cached, because the cache counts the
/// same size for every partition.
fn has_overlong_name(body: &FetchRequest) -> bool {
    body.topics.iter().any(|topic| topic.topic.len() > topic_name::MAX_BYTES && !topic.partitions.is_empty())
}

const fn uses_ids(requester: &FetchRequester) -> bool {
    requester.version >= FIRST_VERSION_WITH_IDS
}

fn topic_key(name: &str, id: TopicId, requester: &FetchRequester) -> TopicKey {
    if uses_ids(requester) { TopicKey::Id(id) } else { TopicKey::Name(Arc::from(name)) }
}

fn partition_count(body: &FetchRequest) -> usize {
    body.topics.iter().map(|topic| topic.partitions.len()).sum()
}

fn for_each_partition(body: &FetchRequest, requester: &FetchRequester, mut visit: impl FnMut(PartitionRequest)) {
    for topic in &body.topics {
        let key = topic_key(&topic.topic, topic.topic_id, requester);
        for partition in &topic.partitions {
            visit(PartitionRequest {
                topic: key.clone(),
                partition: partition.partition,
                fetch_offset: partition.fetch_offset,
                max_bytes: u32::try_from(partition.partition_max_bytes).unwrap_or(0),
                current_leader_epoch: LeaderEpoch::from_wire(partition.current_leader_epoch),
                last_epoch: LeaderEpoch::from_wire(partition.last_fetched_epoch),
                log_start_offset: partition.log_start_offset,
            });
        }
    }
}
