//! Serves Fetch requests from consumers and followers (API key 1; KIP-74, KIP-98, KIP-227, KIP-320, KIP-392, KIP-595).
//!
//! - A new request starts a read, is parked, or completes immediately.
//! - A reading request completes if the read returns `min_bytes` or an error, if `max_wait_ms` has elapsed, or if the
//!   read was marked as final when it started.
//! - If the read returns too little, the request is parked, or reads again if the log has grown.
//! - A parked request wakes when enough bytes are available, `max_wait_ms` elapses, or a partition changes. It then
//!   does a final read, or completes immediately if there is nothing to read.
//! - A parked request is handled as a new request when this node's metadata catches up with the follower's, or the
//!   log that the follower waits for has opened ([`early_followers`]).
//!
//! A parked request does not poll. A request in a session does not visit the session's [`idle`] partitions.

mod early_followers;
mod followers;
mod idle;
mod partition;
mod plan;
mod read_ahead;
mod readers;
mod remote;
mod request;
mod requester;
mod response;
mod session;
mod session_cache;
mod stalled_reads;
#[cfg(test)]
mod tests;

use alloc::boxed::Box;
use alloc::vec::Vec;

use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::ids::{LogId, NodeId};
use ottla_protocol::messages::{FetchRequest, FetchResponse, ResponseBody};
use ottla_storage_api::log::{DiskJob, ReadSlice, StorageError, StorageErrorKind, Ticket};
use ottla_storage_api::memory::StateKind;

use crate::budget::Growth;
use crate::config::NodeConfig;
use crate::context::{Context, Timer};
use crate::interface::effect::{Effect, Response};
use crate::interface::input::{Request, RequestId};
use crate::primitives::id_map::IdMap;
use crate::primitives::time::Mono;
use crate::replica::{Advance, ParkedReads, Replicas, Throttle};

pub(crate) use plan::View;

use partition::{PartitionKey, PartitionRequest, Slot, TopicKey};
use readers::{Reader, Readers};
use remote::RemoteReads;
use request::{Fetch, Read};
use requester::FetchRequester;
use session_cache::{PARTITION_BYTES, SessionCache, SessionUse};

/// How long to park a request that should complete soon. An immediate response could make the client repeat a costly
/// request in a busy loop.
const SHORT_WAIT_MS: i64 = 10;

/// All Fetch requests in flight, and the fetch session cache.
#[derive(Debug)]
pub(crate) struct Fetches {
    /// Each `Fetch` is boxed, because it is large and an `OrdMap` moves its values on insertion and removal.
    pending: OrdMap<RequestId, Box<Fetch>>,
    by_ticket: IdMap<Ticket, RequestId>,
    parked: ParkedReads,
    /// The follower requests that wait for this node's metadata to catch up, or for the log to open.
    awaiting: OrdMap<LogId, OrdSet<RequestId>>,
    sessions: SessionCache,
    readers: Readers,
    pub(crate) remote: RemoteReads,
    /// Limits the bytes that throttled replicas send to followers: `leader.replication.throttled.rate`.
    pub(crate) throttle: Throttle,
}

impl Fetches {
    pub(crate) fn new(config: &NodeConfig, seed: u128) -> Self {
        let session_bytes = config.memory.pool.separate_bytes(StateKind::FetchSessions);
        Self {
            pending: OrdMap::new(),
            by_ticket: IdMap::default(),
            parked: ParkedReads::default(),
            awaiting: OrdMap::new(),
            sessions: SessionCache::new(config.max_incremental_fetch_session_cache_slots, session_bytes, seed),
            readers: Readers::default(),
            remote: RemoteReads::default(),
            throttle: Throttle::default(),
        }
    }

    /// Registers a request, which the caller then passes to [`Self::serve`]. Returns its id and the follower that has
    /// sent it, or `None` if the request was rejected with a fetch session error.
    pub(crate) fn begin(
        &mut self,
        request: &mut Request,
        mut body: FetchRequest,
        cx: &mut Context<'_>,
    ) -> Option<(RequestId, Option<NodeId>)> {
        let requester = FetchRequester::of(request, &mut body, cx);
        let max_bytes = u64::try_from(body.max_bytes).unwrap_or(0).min(u64::from(cx.config.fetch_max_bytes));
        let min_bytes = u64::try_from(body.min_bytes).unwrap_or(0).min(max_bytes);
        let max_wait_ms = i64::from(body.max_wait_ms).max(0);

        if body.session_epoch == 0 && requester.follower.is_none() {
            self.admit_session(request, &mut body, cx);
        }

        let (session, mut slots) = match self.sessions.resolve(request.id, body, &requester, cx.now.mono) {
            Ok(resolved) => resolved,
            Err(code) => {
                let response = FetchResponse { error_code: code.code(), ..Default::default() };
                cx.respond(request.id, ResponseBody::Fetch(response));
                return None;
            }
        };

        requester.authorize(&mut slots, cx);

        let follower = requester.follower.map(|it| it.node);
        let fetch = Fetch {
            requester,
            reader: Reader { client_id: request.client_id.take(), peer: request.origin.peer.clone() },
            min_bytes,
            max_bytes,
            arrived: cx.now.mono,
            max_wait_ms,
            deadline: (max_wait_ms > 0).then(|| cx.now.mono.plus_ms(max_wait_ms)),
            session,
            slots,
            read: None,
        };

        self.pending.insert(request.id, Box::new(fetch));
        Some((request.id, follower))
    }

    /// Starts serving a registered request.
    pub(crate) fn serve(&mut self, id: RequestId, replicas: &Replicas, cx: &mut Context<'_>) {
        let is_final = self.pending.get(&id).is_some_and(|fetch| fetch.deadline.is_none());
        self.try_complete(id, is_final, replicas, cx);
    }

    /// Looks up every partition and starts the reads. If there is nothing to read, completes or parks the request.
    fn try_complete(&mut self, id: RequestId, is_final: bool, replicas: &Replicas, cx: &mut Context<'_>) {
        let fetch = self.pending.get_mut(&id).expect("a request is pending until it is finished");
        let has_backlog = self.sessions.session_of(fetch.session).is_some_and(|session| {
            if session.has_activated() {
                fetch.add_slots(session.list_activated(fetch.slots.len()), cx);
            }
            session.has_backlog
        });

        let is_over_rate = fetch.requester.follower.is_some() && self.throttle.is_exceeded(cx.now.mono);
        let reads = fetch.plan(View::of(replicas, cx), is_over_rate, cx.now.mono);
        if reads.is_throttled {
            fetch.limit_wait(self.throttle.available_at(cx.now.mono));
        }

        if has_backlog {
            fetch.limit_wait(cx.now.mono.plus_ms(SHORT_WAIT_MS));
        }

        let is_empty = fetch.slots.is_empty() && fetch.session == SessionUse::None;
        let is_final = is_final || is_empty || fetch.slots.iter().any(Slot::is_urgent);
        let is_final = (reads.has_remote && self.remote.poll(fetch, is_final, replicas, cx)) || is_final;
        if !reads.jobs.is_empty() {
            let ticket = cx.tickets.next();
            fetch.read = Some(Read { ticket, is_final });
            self.by_ticket.insert(ticket, id);
            let job = if fetch.requester.is_local() { DiskJob::Load } else { DiskJob::Read };
            cx.effects.push(Effect::Disk(job(ticket, reads.jobs, fetch.max_bytes)));
        } else if is_final || fetch.min_bytes == 0 {
            self.finish(id, replicas, cx);
        } else {
            self.park(id, 0, cx);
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
        let Read { is_final, .. } = fetch.read.take().expect("a request has one read in flight per ticket");

        let mut failed = false;
        for (slot, result) in fetch.slots.iter_mut().filter(|slot| slot.is_in_job).zip(results) {
            match result.and_then(|read| plan::check_refetch_source(read, slot, &fetch.requester, replicas)) {
                Ok(read) => slot.read = Some(read),
                Err(error) => {
                    let code = plan::read_error_code(&error, slot.lookup.as_ref().ok(), &fetch.requester, replicas);
                    let found = core::mem::replace(&mut slot.lookup, Err(code)).ok();
                    let is_follower = fetch.requester.follower.is_some();
                    slot.before_damage =
                        if is_follower && error.kind == StorageErrorKind::Corrupt { found.map(Box::new) } else { None };
                    failed = true;
                }
            }
        }

        // A remote read may have ended in the meantime, and has not woken this request.
        let is_final = self.remote.poll(fetch, is_final, replicas, cx) || is_final;
        let size_bytes = fetch.size_bytes();
        let is_expired = fetch.deadline.is_none_or(|deadline| deadline <= cx.now.mono);
        if is_final || failed || is_expired || size_bytes >= fetch.min_bytes {
            self.finish(id, replicas, cx);
        } else if fetch.is_stale(replicas, cx)
            || self.sessions.session_of(fetch.session).is_some_and(|it| it.has_activated())
        {
            // A partition has changed during the read.
            self.try_complete(id, false, replicas, cx);
        } else {
            self.park(id, size_bytes, cx);
        }
    }

    /// Parks a request that has read only `size_bytes`, and whose lookups are current.
    fn park(&mut self, id: RequestId, size_bytes: u64, cx: &mut Context<'_>) {
        let fetch = self.pending.get_mut(&id).expect("a request is pending until it is finished");
        let missing_bytes = fetch.min_bytes.saturating_sub(size_bytes);
        self.parked.park(id, fetch.requester.fetch_isolation(), missing_bytes, fetch.slots.len());

        for slot in &mut fetch.slots {
            if let Ok(found) = &slot.lookup {
                self.parked.watch(id, found.log, u64::from(slot.request.max_bytes).saturating_sub(slot.read_bytes()));
            }
            if let Some(log) = slot.awaits {
                self.awaiting.entry(log).or_default().insert(id);
            }

            slot.read = None;
        }

        if let Some(deadline) = fetch.deadline {
            cx.timers.set(deadline, Timer::Fetch(id));
        }
    }

    /// Credits newly readable bytes to the requests parked on a log, and wakes those that reach `min_bytes`.
    pub(crate) fn on_log_advanced(&mut self, log: LogId, advance: Advance, replicas: &Replicas, cx: &mut Context<'_>) {
        for id in self.parked.on_log_advanced(log, advance) {
            self.wake(id, replicas, cx);
        }
    }

    /// Wakes all requests parked on a partition that changed leader, was deleted or went offline.
    pub(crate) fn on_partition_changed(&mut self, log: LogId, replicas: &Replicas, cx: &mut Context<'_>) {
        self.on_replica_changed(log);
        for id in self.parked.parked_on(log) {
            self.wake(id, replicas, cx);
        }
    }

    /// Completes a parked request with the records that are available.
    pub(crate) fn wake(&mut self, id: RequestId, replicas: &Replicas, cx: &mut Context<'_>) {
        if self.unpark(id, cx) {
            self.try_complete(id, true, replicas, cx);
        }
    }

    /// Returns when a client last received records from a log, if it is among the recent readers.
    pub(crate) fn last_delivery(&self, log: LogId, client_id: &str, host: &str) -> Option<Mono> {
        self.readers.last_delivery(log, client_id, host)
    }

    /// Turns a request for a new session into a full fetch without one, if there is no memory for it (KIP-227).
    fn admit_session(&self, request: &Request, body: &mut FetchRequest, cx: &mut Context<'_>) {
        let partitions: usize = body.topics.iter().map(|topic| topic.partitions.len()).sum();
        let growth = Growth::New(partitions as u64 * PARTITION_BYTES);
        if cx.admit(cx.usage(StateKind::FetchSessions, self.session_bytes()), growth, request.into()).is_err() {
            body.session_epoch = -1;
        }
    }

    pub(crate) const fn session_bytes(&self) -> u64 {
        self.sessions.held_bytes()
    }

    /// Closes abandoned fetch sessions.
    pub(crate) fn expire_sessions(&mut self, now: Mono) {
        self.sessions.expire(now, |request| self.pending.contains_key(&request));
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

    /// Returns whether the request was parked.
    fn unpark(&mut self, id: RequestId, cx: &mut Context<'_>) -> bool {
        if !self.parked.unpark(id) {
            return false;
        }

        let fetch = &self.pending[&id];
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

        true
    }

    fn finish(&mut self, id: RequestId, replicas: &Replicas, cx: &mut Context<'_>) {
        let mut fetch = self.pending.remove(&id).expect("a request is finished only once");
        fetch.trim();
        fetch.read_ahead(replicas, cx);

        // The lag monitor reads a whole batch for each timestamp, which would show as bursts of consumer traffic.
        if fetch.requester.follower.is_none() && !fetch.requester.is_local() && !fetch.reader.is_lag_monitor() {
            fetch.report(id, cx);
        }

        for slot in fetch.slots.iter().filter(|slot| slot.read.is_some()) {
            let found = slot.lookup.as_ref().expect("only a partition that was found is read");
            // The replica may have been deleted during the read.
            let Some(replica) = replicas.get(found.log) else { continue };
            match fetch.requester.follower {
                None => self.readers.record(found.log, &fetch.reader, cx.now.mono),
                Some(_) if !replica.is_leader_throttled() => {}
                // As in Kafka, in-sync followers count against the rate, although they are never held back.
                Some(follower) if !replica.throttles_follower(follower.node) => {
                    self.throttle.record_exempt(cx.now.mono, slot.read_bytes());
                }
                Some(_) => self.throttle.record(cx.now.mono, slot.read_bytes()),
            }
        }

        fetch.conclude(&mut self.sessions, View::of(replicas, cx), cx.now.mono);
        let now = cx.now.wall;
        cx.complete_with(id, move || Response::Body(Box::new(fetch.into_response(now).into())));
    }
}
