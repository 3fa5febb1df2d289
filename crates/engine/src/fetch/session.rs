//! The fetch session cache (KIP-227). A client lists its partitions once, and after that only the changes.
//!
//! | session id, epoch | meaning |
//! |---|---|
//! | 0, -1 | a full fetch without a session |
//! | 0, 0 | a full fetch that creates a session |
//! | s, 0 | a full fetch that closes session s and creates a new one |
//! | s, -1 | a full fetch that closes session s |
//! | s, n > 0 | the nth incremental fetch of session s |

use alloc::collections::BTreeMap;
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::LeaderEpoch;
use ottla_protocol::messages::FetchRequest;
use ottla_protocol::messages::fetch_request::{FetchTopic, ForgottenTopic};
use ottla_protocol::messages::fetch_response::PartitionData;

use super::{PartitionRequest, TopicKey};
use crate::api::MAX_SESSION_PARTITIONS;
use crate::metadata::names::MAX_NAME_BYTES;
use crate::random::Random;
use crate::time::Mono;

/// The first version that uses topic ids.
const FIRST_VERSION_WITH_IDS: i16 = 13;
/// A session that is idle for longer than this may be evicted.
const EVICTION_MS: i64 = 120_000;
/// The maximum number of partitions across all sessions, which bounds the cache's memory.
const MAX_PARTITIONS: usize = 1_000_000;

/// How a request uses a session.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum SessionUse {
    /// A full fetch without a session.
    None,
    /// A full fetch that created this session. The response includes every partition.
    Created(i32),
    /// An incremental fetch. The response includes only changed partitions.
    Continued(i32),
}

impl SessionUse {
    /// The id for the response; 0 for none.
    pub(super) const fn id(&self) -> i32 {
        match self {
            Self::None => 0,
            Self::Created(id) | Self::Continued(id) => *id,
        }
    }
}

/// A request's session and its complete list of partitions.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct ResolvedSession {
    pub(super) session: SessionUse,
    pub(super) requests: Vec<PartitionRequest>,
}

type PartitionKey = (TopicKey, i32);

/// One partition of a session, with the offsets last sent to the client.
#[derive(Debug)]
struct CachedPartition {
    request: PartitionRequest,
    /// `None` forces the partition into the next response. The value is `None` for a new partition, and after an error,
    /// a diverging epoch or a call to `try_omit`.
    high_watermark: Option<i64>,
    log_start_offset: i64,
}

#[derive(Debug)]
struct Session {
    uses_ids: bool,
    next_epoch: i32,
    last_used: Mono,
    /// The partitions, in serving order.
    partitions: BTreeMap<u64, CachedPartition>,
    positions: BTreeMap<PartitionKey, u64>,
    next_position: u64,
    /// The positions (keys in `partitions`) of the partitions that have records in the response being built. Once the
    /// response is built, these partitions move to the end of the serving order.
    served: Vec<u64>,
}

/// All sessions of a node.
#[derive(Debug)]
pub(super) struct SessionCache {
    slots: usize,
    sessions: BTreeMap<i32, Session>,
    partition_count: usize,
    random: Random,
}

impl SessionCache {
    pub(super) fn new(slots: u32, seed: u128) -> Self {
        Self {
            slots: usize::try_from(slots).unwrap_or(usize::MAX),
            sessions: BTreeMap::new(),
            partition_count: 0,
            random: Random::stream(seed, "fetch sessions"),
        }
    }

    /// Creates, closes or continues the request's session, and returns all partitions to fetch.
    pub(super) fn resolve(
        &mut self,
        body: FetchRequest,
        version: i16,
        now: Mono,
    ) -> Result<ResolvedSession, ErrorCode> {
        let uses_ids = version >= FIRST_VERSION_WITH_IDS;
        let FetchRequest { session_id, session_epoch, topics, forgotten_topics_data, .. } = body;
        match session_epoch {
            -1 | 0 => {
                self.remove(session_id);
                let requests = flatten_partitions(topics, uses_ids);
                let session = if session_epoch == 0 { self.create(&requests, uses_ids, now) } else { SessionUse::None };
                Ok(ResolvedSession { session, requests })
            }
            _ => self.continue_session(
                session_id,
                session_epoch,
                flatten_partitions(topics, uses_ids),
                forgotten_topics_data,
                uses_ids,
                now,
            ),
        }
    }

    /// Creates a session if the cache has capacity. Otherwise the client continues without a session.
    fn create(&mut self, requests: &[PartitionRequest], uses_ids: bool, now: Mono) -> SessionUse {
        let is_too_large = requests.len() > MAX_SESSION_PARTITIONS || has_overlong_name(requests);
        if requests.is_empty() || is_too_large || !self.evict_for(requests.len(), now) {
            return SessionUse::None;
        }
        let id = loop {
            let id = self.random.positive_i32();
            if !self.sessions.contains_key(&id) {
                break id;
            }
        };
        let mut session = Session {
            uses_ids,
            next_epoch: 1,
            last_used: now,
            partitions: BTreeMap::new(),
            positions: BTreeMap::new(),
            next_position: 0,
            served: Vec::new(),
        };
        for request in requests {
            session.upsert(request.clone());
        }
        self.partition_count += session.partitions.len();
        self.sessions.insert(id, session);
        SessionUse::Created(id)
    }

    /// Evicts idle sessions, least recently used first, until a new session with `partitions` partitions fits. Returns
    /// `false` if the new session still does not fit.
    fn evict_for(&mut self, partitions: usize, now: Mono) -> bool {
        let has_capacity = |cache: &Self| {
            cache.sessions.len() < cache.slots && cache.partition_count.saturating_add(partitions) <= MAX_PARTITIONS
        };
        while !has_capacity(self) {
            let oldest = self.sessions.iter().min_by_key(|(id, session)| (session.last_used, **id));
            match oldest {
                Some((id, session)) if session.last_used.plus_ms(EVICTION_MS) < now => {
                    let id = *id;
                    self.remove(id);
                }
                _ => return false,
            }
        }
        true
    }

    fn continue_session(
        &mut self,
        id: i32,
        epoch: i32,
        requests: Vec<PartitionRequest>,
        forgotten: Vec<ForgottenTopic>,
        uses_ids: bool,
        now: Mono,
    ) -> Result<ResolvedSession, ErrorCode> {
        let session = self.sessions.get_mut(&id).ok_or(ErrorCode::FetchSessionIdNotFound)?;
        if session.uses_ids != uses_ids {
            return Err(ErrorCode::FetchSessionTopicIdError);
        }
        if session.next_epoch != epoch {
            return Err(ErrorCode::InvalidFetchSessionEpoch);
        }
        if self.partition_count.saturating_add(requests.len()) > MAX_PARTITIONS
            || session.len_with(&requests) > MAX_SESSION_PARTITIONS
            || has_overlong_name(&requests)
        {
            self.remove(id);
            return Err(ErrorCode::FetchSessionIdNotFound);
        }
        session.next_epoch = if epoch == i32::MAX { 1 } else { epoch + 1 };
        session.last_used = now;
        self.partition_count -= session.partitions.len();
        for request in requests {
            session.upsert(request);
        }
        for topic in forgotten {
            let key = topic_key(&topic.topic, topic.topic_id, uses_ids);
            for partition in topic.partitions {
                session.forget(&(key.clone(), partition));
            }
        }
        self.partition_count += session.partitions.len();
        let requests: Vec<_> = session.partitions.values().map(|cached| cached.request.clone()).collect();
        if requests.is_empty() {
            self.sessions.remove(&id);
            return Ok(ResolvedSession { session: SessionUse::None, requests });
        }
        Ok(ResolvedSession { session: SessionUse::Continued(id), requests })
    }

    /// Updates the cached offsets of a partition. Returns whether the response must include it.
    pub(super) fn update_partition(
        &mut self,
        used: &SessionUse,
        request: &PartitionRequest,
        data: &PartitionData,
    ) -> bool {
        let Some(session) = self.sessions.get_mut(&used.id()) else { return true };
        let key = (request.topic.clone(), request.partition);
        let Some((position, cached)) =
            session.positions.get(&key).and_then(|position| Some((*position, session.partitions.get_mut(position)?)))
        else {
            return true;
        };
        let has_records = data.records.as_ref().is_some_and(|records| records.size_bytes() > 0);
        let is_error = data.error_code != 0;
        let is_diverging = data.diverging_epoch.end_offset >= 0;
        let is_redirect = data.preferred_read_replica >= 0 || is_diverging;
        let has_changed = has_records
            || is_error
            || is_redirect
            || cached.high_watermark != Some(data.high_watermark)
            || cached.log_start_offset != data.log_start_offset;
        cached.high_watermark = (!is_error && !is_diverging).then_some(data.high_watermark);
        cached.log_start_offset = data.log_start_offset;
        if has_records {
            session.served.push(position);
        }
        has_changed || matches!(used, SessionUse::Created(_))
    }

    /// Returns whether the response may omit a partition. Only an incremental response may omit partitions. An omitted
    /// partition is marked as changed, so that its next result is sent.
    pub(super) fn try_omit(&mut self, used: &SessionUse, request: &PartitionRequest) -> bool {
        let SessionUse::Continued(id) = used else { return false };
        let Some(session) = self.sessions.get_mut(id) else { return false };
        let position = session.positions.get(&(request.topic.clone(), request.partition));
        let Some(cached) = position.and_then(|position| session.partitions.get_mut(position)) else { return false };
        cached.high_watermark = None;
        true
    }

    /// Moves the partitions that returned records to the end of the order, so that the others are not starved.
    pub(super) fn on_response_built(&mut self, used: &SessionUse) {
        let Some(session) = self.sessions.get_mut(&used.id()) else { return };
        for position in core::mem::take(&mut session.served) {
            if let Some(cached) = session.partitions.remove(&position) {
                session.append(cached);
            }
        }
    }

    fn remove(&mut self, id: i32) {
        if let Some(session) = self.sessions.remove(&id) {
            self.partition_count -= session.partitions.len();
        }
    }
}

impl Session {
    /// Adds a partition, or updates its fetch parameters.
    fn upsert(&mut self, request: PartitionRequest) {
        let key = (request.topic.clone(), request.partition);
        match self.positions.get(&key).and_then(|position| self.partitions.get_mut(position)) {
            Some(cached) => cached.request = request,
            None => self.append(CachedPartition { request, high_watermark: None, log_start_offset: -1 }),
        }
    }

    /// Returns the number of partitions after adding `requests`, assuming that they contain no duplicates.
    fn len_with(&self, requests: &[PartitionRequest]) -> usize {
        let is_new =
            |request: &&PartitionRequest| !self.positions.contains_key(&(request.topic.clone(), request.partition));
        self.partitions.len() + requests.iter().filter(is_new).count()
    }

    fn append(&mut self, cached: CachedPartition) {
        self.positions.insert((cached.request.topic.clone(), cached.request.partition), self.next_position);
        self.partitions.insert(self.next_position, cached);
        self.next_position += 1;
    }

    fn forget(&mut self, key: &PartitionKey) {
        if let Some(position) = self.positions.remove(key) {
            self.partitions.remove(&position);
        }
    }
}

/// The cache is bounded by its number of partitions, so it must not hold names that no topic can have.
fn has_overlong_name(requests: &[PartitionRequest]) -> bool {
    requests.iter().any(|request| matches!(&request.topic, TopicKey::Name(name) if name.len() > MAX_NAME_BYTES))
}

fn topic_key(name: &str, id: ottla_protocol::ids::Uuid, uses_ids: bool) -> TopicKey {
    if uses_ids { TopicKey::Id(id) } else { TopicKey::Name(Arc::from(name)) }
}

fn flatten_partitions(topics: Vec<FetchTopic>, uses_ids: bool) -> Vec<PartitionRequest> {
    let mut requests = Vec::new();
    for topic in topics {
        let key = topic_key(&topic.topic, topic.topic_id, uses_ids);
        for partition in topic.partitions {
            requests.push(PartitionRequest {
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
    requests
}
