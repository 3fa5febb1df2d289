//! Serves Fetch requests from consumers and followers (API key 1; KIP-74, KIP-98, KIP-227, KIP-320, KIP-392, KIP-595).
//!
//! - A new request enters `Reading` or `Parked`, or completes immediately.
//! - A `Reading` request completes if the read returns `min_bytes` or an error, if `max_wait_ms` has elapsed, or if the
//!   read was marked as final when it started.
//! - If the read returns too little, the request becomes `Parked`, or reads again if the log has grown.
//! - A `Parked` request wakes when enough bytes are available, `max_wait_ms` elapses, or a partition changes. It then
//!   does a final read, or completes immediately if there is nothing to read.
//! - A `Parked` request is handled as a new request when this node's metadata catches up with the follower's, or the
//!   log that the follower waits for has opened ([`early_followers`]).
//!
//! A parked request does not poll. It counts down its missing bytes as its partitions advance.

mod authorization;
mod early_followers;
mod followers;
mod plan;
mod readers;
mod response;
mod session;
#[cfg(test)]
mod tests;

use alloc::boxed::Box;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LeaderEpoch, Offset, TopicId};
use ottla_protocol::log::{DiskJob, LogId, ReadSlice, StorageError, Ticket};
use ottla_protocol::messages::{FetchRequest, FetchResponse, ResponseBody};

use crate::context::{Context, Timer};
use crate::effect::Effect;
use crate::event::Isolation;
use crate::input::{Request, RequestId};
use crate::metadata::TopicRef;
use crate::replica::{Advance, Replicas};
use crate::time::Mono;

use followers::Follower;
use plan::PartitionLookup;
use readers::{Reader, Readers};
use session::{ResolvedSession, SessionCache, SessionUse};

/// Identifies a topic: by id since version 13, by name before that.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum TopicKey {
    Name(Arc<str>),
    Id(TopicId),
}

impl TopicKey {
    fn to_ref(&self) -> TopicRef<'_> {
        match self {
            Self::Name(name) => TopicRef::Name(name),
            Self::Id(id) => TopicRef::Id(*id),
        }
    }
}

/// The fetch parameters for one partition.
#[derive(Debug, Clone, PartialEq, Eq)]
struct PartitionRequest {
    topic: TopicKey,
    partition: i32,
    fetch_offset: i64,
    max_bytes: u32,
    current_leader_epoch: Option<LeaderEpoch>,
    /// The epoch of the client's last fetched record, if it sends one.
    last_epoch: Option<LeaderEpoch>,
    /// The follower's log start offset.
    log_start_offset: i64,
}

/// One partition of a request.
#[derive(Debug)]
struct Slot {
    request: PartitionRequest,
    /// The error for a partition that the client may not read.
    denial: Option<ErrorCode>,
    lookup: Result<PartitionLookup, ErrorCode>,
    /// The log that this partition waits for, if any. A partition waits if the follower has newer metadata than this
    /// node, or if the log is still being opened or truncated. While it waits, the error in `lookup` is not returned.
    awaits: Option<LogId>,
    read: Option<ReadSlice>,
}

#[derive(Debug)]
enum Stage {
    Reading {
        /// The index of the slot for each read.
        slots: Vec<usize>,
        /// Whether to respond after this read even if it returns less than `min_bytes`.
        is_final: bool,
    },
    Parked {
        /// The bytes still needed to reach `min_bytes`.
        missing_bytes: u64,
    },
}

/// A Fetch request in flight.
#[derive(Debug)]
struct Fetch {
    version: i16,
    listener: Arc<str>,
    reader: Reader,
    isolation: Isolation,
    /// `None` for a consumer.
    follower: Option<Follower>,
    /// The consumer's `client.rack`; empty if it is not set.
    rack: String,
    min_bytes: u64,
    max_bytes: u64,
    arrived: Mono,
    /// When `max_wait_ms` elapses; `None` if the request does not wait.
    deadline: Option<Mono>,
    session: SessionUse,
    slots: Vec<Slot>,
    stage: Stage,
}

/// All Fetch requests in flight, and the fetch session cache.
#[derive(Debug)]
pub(crate) struct Fetches {
    /// Each `Fetch` is boxed, because it is large and a `BTreeMap` moves its values on insertion and removal.
    pending: BTreeMap<RequestId, Box<Fetch>>,
    by_ticket: BTreeMap<Ticket, RequestId>,
    /// The requests parked on each log. Each request maps to the unused part of its `max_bytes` for that partition.
    /// Only that many more bytes from the log count towards the request's `min_bytes`.
    waiting: BTreeMap<LogId, BTreeMap<RequestId, u64>>,
    /// The follower requests that wait for this node's metadata to catch up, or for the log to open.
    awaiting: BTreeMap<LogId, BTreeSet<RequestId>>,
    sessions: SessionCache,
    readers: Readers,
}

impl Fetches {
    pub(crate) fn new(session_slots: u32, seed: u128) -> Self {
        Self {
            pending: BTreeMap::new(),
            by_ticket: BTreeMap::new(),
            waiting: BTreeMap::new(),
            awaiting: BTreeMap::new(),
            sessions: SessionCache::new(session_slots, seed),
            readers: Readers::default(),
        }
    }

    /// Registers a request, which the caller then passes to [`Self::serve`]. Returns `None` if the request was rejected
    /// with a fetch session error.
    pub(crate) fn begin(
        &mut self,
        request: &Request,
        mut body: FetchRequest,
        cx: &mut Context<'_>,
    ) -> Option<RequestId> {
        let follower = Follower::of(request.version, &body);
        let rack = core::mem::take(&mut body.rack_id);
        let isolation = if body.isolation_level == 1 { Isolation::ReadCommitted } else { Isolation::ReadUncommitted };
        let max_bytes = u64::try_from(body.max_bytes).unwrap_or(0).min(u64::from(cx.config.fetch_max_bytes));
        let min_bytes = u64::try_from(body.min_bytes).unwrap_or(0).min(max_bytes);
        let deadline = (body.max_wait_ms > 0).then(|| cx.now.mono.plus_ms(i64::from(body.max_wait_ms)));
        let (session, requests) = match self.sessions.resolve(body, request.version, cx.now.mono) {
            Ok(ResolvedSession { session, requests }) => (session, requests),
            Err(code) => {
                let response = FetchResponse { error_code: code.code(), ..Default::default() };
                cx.respond(request.id, ResponseBody::Fetch(response));
                return None;
            }
        };
        let slots = requests
            .into_iter()
            .map(|partition| Slot {
                request: partition,
                denial: None,
                lookup: Err(ErrorCode::UnknownServerError),
                awaits: None,
                read: None,
            })
            .collect();
        let mut fetch = Fetch {
            version: request.version,
            listener: request.origin.listener.clone(),
            reader: Reader { client_id: request.client_id.clone(), peer: request.origin.peer.clone() },
            isolation,
            follower,
            rack,
            min_bytes,
            max_bytes,
            arrived: cx.now.mono,
            deadline,
            session,
            slots,
            stage: Stage::Parked { missing_bytes: 0 },
        };
        fetch.authorize(&request.origin, cx);
        self.pending.insert(request.id, Box::new(fetch));
        Some(request.id)
    }

    /// Starts serving a registered request.
    pub(crate) fn serve(&mut self, id: RequestId, replicas: &Replicas, cx: &mut Context<'_>) {
        let is_final = self.pending.get(&id).is_some_and(|fetch| fetch.deadline.is_none());
        self.try_complete(id, is_final, replicas, cx);
    }

    /// Looks up every partition and starts the reads. If there is nothing to read, completes or parks the request.
    fn try_complete(&mut self, id: RequestId, is_final: bool, replicas: &Replicas, cx: &mut Context<'_>) {
        let Some(fetch) = self.pending.get_mut(&id) else { return };
        let reads = fetch.plan(replicas, cx);
        // An error, a diverging epoch or a preferred read replica is returned without waiting for `min_bytes`.
        let is_urgent =
            |slot: &Slot| slot.lookup.as_ref().map_or(slot.awaits.is_none(), |found| found.redirect.is_some());
        let is_final = is_final || fetch.slots.is_empty() || fetch.slots.iter().any(is_urgent);
        if !reads.jobs.is_empty() {
            let ticket = cx.tickets.next();
            fetch.stage = Stage::Reading { slots: reads.slots, is_final };
            self.by_ticket.insert(ticket, id);
            cx.effects.push(Effect::Disk(DiskJob::Read(ticket, reads.jobs)));
        } else if is_final || fetch.min_bytes == 0 {
            self.finish(id, cx);
        } else {
            self.park(id, 0, replicas, cx);
        }
    }

    /// Handles the results of a read job.
    pub(crate) fn on_read_done(
        &mut self,
        ticket: Ticket,
        results: Vec<Result<ReadSlice, StorageError>>,
        replicas: &Replicas,
        cx: &mut Context<'_>,
    ) {
        let Some(id) = self.by_ticket.remove(&ticket) else { return };
        let Some(fetch) = self.pending.get_mut(&id) else { return };
        let Stage::Reading { slots, is_final } = &mut fetch.stage else { return };
        let (slots, is_final) = (core::mem::take(slots), *is_final);
        let mut failed = false;
        for (index, result) in slots.into_iter().zip(results) {
            let Some(slot) = fetch.slots.get_mut(index) else { continue };
            match result {
                Ok(read) => slot.read = Some(read),
                Err(error) => {
                    slot.lookup = Err(plan::read_error_code(&error, slot.lookup.as_ref().ok(), replicas));
                    failed = true;
                }
            }
        }
        let size_bytes = fetch.size_bytes();
        let is_expired = fetch.deadline.is_none_or(|deadline| deadline <= cx.now.mono);
        if is_final || failed || is_expired || size_bytes >= fetch.min_bytes {
            self.finish(id, cx);
        } else {
            self.park(id, size_bytes, replicas, cx);
        }
    }

    /// Parks a request that has read only `size_bytes`. If a partition changed during the read, retries instead.
    fn park(&mut self, id: RequestId, size_bytes: u64, replicas: &Replicas, cx: &mut Context<'_>) {
        let Some(fetch) = self.pending.get_mut(&id) else { return };
        if fetch.is_stale(replicas, cx) {
            self.try_complete(id, false, replicas, cx);
            return;
        }
        fetch.stage = Stage::Parked { missing_bytes: fetch.min_bytes.saturating_sub(size_bytes) };
        for slot in &mut fetch.slots {
            let read_bytes = slot.read.take().map_or(0, |read| read.records.size_bytes() as u64);
            if let Ok(found) = &slot.lookup {
                let credit = u64::from(slot.request.max_bytes).saturating_sub(read_bytes);
                self.waiting.entry(found.log).or_default().insert(id, credit);
            }
            if let Some(log) = slot.awaits {
                self.awaiting.entry(log).or_default().insert(id);
            }
        }
        if let Some(deadline) = fetch.deadline {
            cx.timers.set(deadline, Timer::Fetch(id));
        }
    }

    /// Credits newly readable bytes to the requests parked on a log, and wakes those that reach `min_bytes`.
    pub(crate) fn on_log_advanced(&mut self, log: LogId, advance: Advance, replicas: &Replicas, cx: &mut Context<'_>) {
        if advance == Advance::default() {
            return;
        }
        let Some(waiting) = self.waiting.get_mut(&log) else { return };
        let mut ready = Vec::new();
        for (id, credit) in waiting {
            let Some(fetch) = self.pending.get_mut(id) else { continue };
            let fetch_isolation = fetch.fetch_isolation();
            let Stage::Parked { missing_bytes } = &mut fetch.stage else { continue };
            let gain = advance.of(fetch_isolation).min(*credit);
            *credit -= gain;
            *missing_bytes = missing_bytes.saturating_sub(gain);
            if *missing_bytes == 0 {
                ready.push(*id);
            }
        }
        for id in ready {
            self.wake(id, replicas, cx);
        }
    }

    /// Wakes all requests parked on a partition that changed leader, was deleted or went offline.
    pub(crate) fn on_partition_changed(&mut self, log: LogId, replicas: &Replicas, cx: &mut Context<'_>) {
        let ids: Vec<_> = self.waiting.get(&log).into_iter().flat_map(|waiting| waiting.keys().copied()).collect();
        for id in ids {
            self.wake(id, replicas, cx);
        }
    }

    /// Completes a parked request with the records that are available.
    pub(crate) fn wake(&mut self, id: RequestId, replicas: &Replicas, cx: &mut Context<'_>) {
        if self.pending.get(&id).is_some_and(|fetch| matches!(fetch.stage, Stage::Parked { .. })) {
            self.unpark(id, cx);
            self.try_complete(id, true, replicas, cx);
        }
    }

    /// Returns when a client last received records from a log, if it is among the recent readers.
    pub(crate) fn last_delivery(&self, log: LogId, client_id: &str, host: &str) -> Option<Mono> {
        self.readers.last_delivery(log, client_id, host)
    }

    /// Forgets the readers of a deleted log.
    pub(crate) fn on_log_deleted(&mut self, log: LogId) {
        self.readers.forget(log);
    }

    /// Drops the request of a disconnected client.
    pub(crate) fn forget(&mut self, id: RequestId, cx: &mut Context<'_>) {
        self.unpark(id, cx);
        self.pending.remove(&id);
    }

    /// Wakes all parked requests. Reads in flight complete normally.
    pub(crate) fn wake_all(&mut self, replicas: &Replicas, cx: &mut Context<'_>) {
        let ids: Vec<_> = self.pending.keys().copied().collect();
        for id in ids {
            self.wake(id, replicas, cx);
        }
    }

    fn unpark(&mut self, id: RequestId, cx: &mut Context<'_>) {
        let Some(fetch) = self.pending.get(&id) else { return };
        let logs: BTreeSet<_> =
            fetch.slots.iter().filter_map(|slot| slot.lookup.as_ref().ok()).map(|f| f.log).collect();
        for log in logs {
            if let Some(waiting) = self.waiting.get_mut(&log) {
                waiting.remove(&id);
                if waiting.is_empty() {
                    self.waiting.remove(&log);
                }
            }
        }
        for log in fetch.slots.iter().filter_map(|slot| slot.awaits) {
            if let Some(awaiting) = self.awaiting.get_mut(&log) {
                awaiting.remove(&id);
                if awaiting.is_empty() {
                    self.awaiting.remove(&log);
                }
            }
        }
        if let Some(deadline) = fetch.deadline {
            cx.timers.cancel(deadline, Timer::Fetch(id));
        }
    }

    fn finish(&mut self, id: RequestId, cx: &mut Context<'_>) {
        let Some(mut fetch) = self.pending.remove(&id) else { return };
        fetch.trim();
        if fetch.follower.is_none() {
            fetch.report(id, cx);
        }
        for slot in fetch.slots.iter().filter(|slot| slot.read.is_some() && fetch.follower.is_none()) {
            if let Ok(found) = &slot.lookup {
                self.readers.record(found.log, &fetch.reader, cx.now.mono);
            }
        }
        let response = fetch.into_response(&mut self.sessions, cx);
        cx.respond(id, ResponseBody::Fetch(response));
    }
}

impl Fetch {
    /// Returns the bytes read, counting each partition only up to its own `max_bytes`.
    fn size_bytes(&self) -> u64 {
        let reads = self.slots.iter().filter_map(|slot| Some((slot.read.as_ref()?, slot.request.max_bytes)));
        reads.map(|(read, max_bytes)| (read.records.size_bytes() as u64).min(u64::from(max_bytes).max(1))).sum()
    }

    /// Returns whether any partition has changed since it was looked up.
    fn is_stale(&self, replicas: &Replicas, cx: &Context<'_>) -> bool {
        self.slots.iter().any(|slot| match &slot.lookup {
            Ok(found) => {
                replicas.get(found.log).map(|replica| replica.fetch_bound(self.fetch_isolation())) != Some(found.bound)
                    || self.replica_for(found.log, slot.request.current_leader_epoch, replicas).is_err()
            }
            Err(_) => self.is_wait_over(slot, replicas, cx),
        })
    }
}

/// Decodes a fetch offset. A negative offset is out of range.
fn offset_of(wire: i64) -> Result<Offset, ErrorCode> {
    Offset::from_wire(wire).ok_or(ErrorCode::OffsetOutOfRange)
}
