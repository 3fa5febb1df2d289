//! The reads of Fetch requests from remote storage (KIP-405).
//!
//! A request never waits for such a read as it waits for the disk. It starts the read, and is parked or completed like
//! any request that has found too few records. The read then wakes it, or keeps its result for the client's next
//! request. So a slow store delays no other partition, and a read that takes longer than one request still makes
//! progress.

use alloc::boxed::Box;
use alloc::vec::Vec;

use ottla_collections::OrdMap;
use ottla_protocol::ids::{LogId, Offset};
use ottla_storage_api::log::{LogRead, ReadSlice, Ticket};

use super::{Fetch, Fetches};
use crate::context::{Context, Timer};
use crate::interface::effect::Effect;
use crate::primitives::time::Mono;
use crate::replica::{Replicas, Throttle};

/// The number of reads that are in flight or hold a result.
const MAX_READS: usize = 64;
/// The limit for a request that has no read yet. Otherwise one consumer of many partitions could starve all others.
const MAX_FIRST_READS: usize = 3 * MAX_READS;
/// How long records wait for a request.
const RESULT_RETENTION_MS: i64 = 5000;
/// How long an error is returned before the read is tried again.
const ERROR_RETENTION_MS: i64 = 500;

/// A log, an offset, a size limit, and whether aborted transactions are listed.
type Key = (LogId, Offset, u32, bool);

#[derive(Debug)]
enum State {
    InFlight(Ticket),
    /// The records, or `None` if the read has failed, and until when they are kept.
    Done(Option<ReadSlice>, Mono),
}

#[derive(Debug, Default)]
pub(crate) struct RemoteReads {
    reads: OrdMap<Key, State>,
    /// `remote.log.manager.fetch.max.bytes.per.second`.
    pub(crate) throttle: Throttle,
}

const fn key_of(read: &LogRead) -> Key {
    (read.log, read.from, read.max_bytes, read.with_aborted)
}

impl RemoteReads {
    /// Gives a request the remote records that are ready, and starts its other reads. Returns whether any were ready.
    ///
    /// Errors are returned only if the request `is_final`. Otherwise the client would retry without a pause.
    pub(super) fn poll(
        &mut self,
        fetch: &mut Fetch,
        is_final: bool,
        replicas: &Replicas,
        cx: &mut Context<'_>,
    ) -> bool {
        let now = cx.now.mono;
        let mut has_records = false;
        let mut is_waiting = false;

        let mut wanted = fetch.slots.iter().filter_map(|slot| slot.remote_read.as_deref());
        let has_read = wanted.any(|read| self.reads.contains_key(&key_of(read)));
        let mut max_reads = if has_read { MAX_READS } else { MAX_FIRST_READS };
        for slot in &mut fetch.slots {
            let Some(read) = slot.remote_read.take() else { continue };
            let key = key_of(&read);
            let has_room = self.reads.len() < max_reads && !self.throttle.is_exceeded(now);
            match self.reads.get_mut(&key) {
                Some(State::Done(records @ Some(_), _)) => {
                    slot.read = records.take();
                    has_records = true;
                    self.reads.remove(&key);
                    continue;
                }
                Some(State::Done(None, _)) if is_final => slot.lookup = Err(fetch.requester.storage_error()),
                Some(State::Done(None, _) | State::InFlight(_)) => {}
                None => {
                    if has_room && let Some(replica) = replicas.get(read.log) {
                        let ticket = cx.tickets.next();
                        self.reads.insert(key, State::InFlight(ticket));
                        max_reads = MAX_READS;
                        cx.effects.push(Effect::Remote(ticket, Box::new(replica.remote_read(*read))));
                    }
                }
            }

            slot.remote_read = Some(read);
            is_waiting = true;
        }

        if is_waiting {
            fetch.limit_wait(fetch.arrived.plus_ms(cx.config.remote_storage.fetch_max_wait_ms));
        }
        if is_waiting && self.throttle.is_exceeded(now) {
            fetch.limit_wait(self.throttle.available_at(now));
        }

        has_records
    }

    /// Drops the results that no request has taken in time.
    pub(crate) fn expire(&mut self, cx: &mut Context<'_>) {
        self.reads.retain(|_, state| !matches!(state, State::Done(_, until) if *until <= cx.now.mono));
        let next =
            self.reads.values().filter_map(|it| if let State::Done(_, until) = it { Some(*until) } else { None });
        next.min().into_iter().for_each(|at| cx.timers.set(at, Timer::RemoteReads));
    }
}

impl Fetches {
    /// Returns whether a fetch has started the remote read with this ticket.
    pub(crate) fn is_reading_remotely(&self, ticket: Ticket, read: &LogRead) -> bool {
        matches!(self.remote.reads.get(&key_of(read)), Some(State::InFlight(own)) if *own == ticket)
    }

    /// Keeps the records of a remote read, or its failure (`None`), and wakes the requests that wait for the records.
    pub(crate) fn on_remote_read(
        &mut self,
        read: &LogRead,
        records: Option<ReadSlice>,
        replicas: &Replicas,
        cx: &mut Context<'_>,
    ) {
        let size_bytes = records.as_ref().map(|it| it.records.size_bytes() as u64);
        let retention_ms = if records.is_some() { RESULT_RETENTION_MS } else { ERROR_RETENTION_MS };
        self.remote.reads.insert(key_of(read), State::Done(records, cx.now.mono.plus_ms(retention_ms)));

        if let Some(size_bytes) = size_bytes {
            self.remote.throttle.record(cx.now.mono, size_bytes);

            let is_waiting = |fetch: &Fetch| {
                fetch.slots.iter().filter_map(|slot| slot.remote_read.as_deref()).any(|it| key_of(it) == key_of(read))
            };
            let waiting: Vec<_> =
                self.parked.parked_on(read.log).into_iter().filter(|id| is_waiting(&self.pending[id])).collect();

            // One result serves one request. Any other starts a read of its own, which finds the chunk in the cache.
            for id in waiting {
                self.unpark(id, cx);
                self.try_complete(id, false, replicas, cx);
            }
        }

        self.remote.expire(cx);
    }
}
