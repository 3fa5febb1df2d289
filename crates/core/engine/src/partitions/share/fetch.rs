//! Finds records for ShareFetch requests, and completes requests.
//!
//! A request acquires records only from chunks that are in memory, and only in the step that sends its response. If no
//! chunk has any, the request starts a read and waits.

use alloc::sync::Arc;
use alloc::vec::Vec;
use core::ops::Bound;

use ottla_access::acl::Operation;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::LogId;
use ottla_protocol::messages::ApiKey;
use ottla_storage_api::log::{DiskJob, LogRead, ReadSlice, StorageError, StorageErrorKind, Ticket};

use super::chunk::{Chunk, MAX_CHUNK_BYTES};
use super::partition::SharePartition;
use super::window::{Span, plus};
use super::{Deadline, Shares, bound, key_of, settings};
use crate::api::ApiError;
use crate::api::authorization::{Access, Guard};
use crate::calls::persister::SharePartitionKey;
use crate::config::share_partition::Settings;
use crate::context::Context;
use crate::interface::effect::Effect;
use crate::interface::input::{Origin, Request, RequestId};
use crate::metadata::{TopicRef, locate};
use crate::primitives::time::Mono;
use crate::replica::{Replica, Replicas};

/// The size and the number of partitions from which a job reads no further partition.
const MAX_JOB_BYTES: u64 = 16 << 20;
const MAX_READS_PER_JOB: usize = 64;
/// How long a request that is due still waits for records that are being read. Without this, a request with a
/// `max_wait_ms` of 0, or with an error for one partition, would never return records.
const GRACE_MS: i64 = 100;

/// A read job in flight.
#[derive(Debug)]
pub(super) struct Read {
    requester: RequestId,
    group: Arc<str>,
    /// Each read, with the ticket of its share-partition's load.
    reads: Vec<(LogRead, Ticket)>,
}

/// Decides whether the sender of a request may use a partition on this broker.
#[derive(Clone, Copy)]
pub(super) struct Checks<'a> {
    origin: &'a Origin,
    api: ApiKey,
    replicas: &'a Replicas,
}

impl<'a> Checks<'a> {
    pub(super) fn new(request: &'a Request, api: ApiKey, replicas: &'a Replicas) -> Self {
        Self { origin: &request.origin, api, replicas }
    }

    /// Returns the partition's replica if this broker is the leader, and the sender may read the topic.
    pub(super) fn leader(&self, log: LogId, cx: &mut Context<'_>) -> Result<&'a Replica, ErrorCode> {
        let topic = TopicRef::Id(log.topic_id);
        if let Some(access) = Access::of(self.origin, cx.config, cx.image) {
            let mut guard = Guard::new(access, cx.grants, self.api);
            let verdict = guard.on_topic_ref(Operation::Read, topic);
            guard.finish(cx.effects);
            verdict?;
        }

        locate(cx.image, topic, log.partition.get())?;
        self.replicas.get_leader(log, None)
    }
}

/// What the partitions of a session have for a request.
#[derive(Default)]
struct Supply {
    /// The partitions with records in memory.
    cached: Vec<LogId>,
    /// The reads that would put more records there.
    reads: Vec<(LogRead, Ticket)>,
    records: u64,
    /// An estimate, from the size of earlier records.
    bytes: u64,
    /// Whether records may become available without any change to the log or to the locks.
    is_imminent: bool,
    /// When the member last acquired records that it still holds in a partition with a backlog.
    held_since: Option<Mono>,
}

impl Shares {
    /// Offers a share-partition's records to the requests that wait for it, the oldest first.
    pub(super) fn serve_waiting(&mut self, key: &SharePartitionKey, replicas: &Replicas, cx: &mut Context<'_>) {
        let image = cx.image;
        let mut after = Bound::Unbounded;
        let settings = settings(&key.group, cx.config, image);
        while let Some(entry) = self.table.get_mut(key.log, &key.group)
            && let Some(id) = entry.waiting.range((after, Bound::Unbounded)).next().copied()
            && let (Some(partition), Some(replica)) = (entry.active(), replicas.get(key.log))
            && (partition.has_cached_records(1, &settings)
                || (!partition.is_reading && available(partition, replica, &settings).next().is_some()))
        {
            self.serve(id, replicas, cx);
            after = Bound::Excluded(id);
        }
    }

    /// Completes a request, or makes it wait for whatever it lacks.
    pub(super) fn serve(&mut self, id: RequestId, replicas: &Replicas, cx: &mut Context<'_>) {
        let Some(pending) = self.pending.get(&id).filter(|pending| pending.unconfirmed == 0) else { return };
        let is_current = self.sessions.get_mut(&pending.member).is_some_and(|session| session.request == id);
        if pending.fetch.is_none() || !is_current || self.is_stopping || self.try_fetch(id, replicas, cx) {
            let pending = self.unregister(id).expect("the request was pending");
            let lock_duration_ms = settings(&pending.member.group, cx.config, cx.image).lock_duration_ms;
            cx.respond(id, pending.into_response(lock_duration_ms, cx.image));
        }
    }

    /// Acquires records, or parks the request. Returns whether the request is complete.
    fn try_fetch(&mut self, id: RequestId, replicas: &Replicas, cx: &mut Context<'_>) -> bool {
        let image = cx.image;
        let now = cx.now.mono;

        let member = self.pending[&id].member.clone();
        let settings = settings(&member.group, cx.config, image);
        let supply = self.find_supply(id, &settings, replicas, cx);
        let pending = self.pending.get_mut(&id).expect("the caller has looked the request up");
        let session = self.sessions.get_mut(&member).expect("the caller has looked the session up");
        let fetch = pending.fetch.as_mut().expect("the caller has checked that the request fetches");

        let has_error = pending.results.values().any(|it| it.fetch_error.is_some() || it.acknowledge_error.is_some());
        let is_due = has_error || fetch.deadline <= now;
        let is_enough = is_due || supply.bytes >= fetch.min_bytes || supply.records >= fetch.budget.records;
        if is_enough && !supply.cached.is_empty() {
            for log in supply.cached {
                let partition = self.table.get_mut(log, &member.group).and_then(|it| it.active());
                let partition = partition.expect("only an active share-partition has a chunk");
                let acquired = partition.acquire(&member.id, &mut fetch.budget, &settings, now);
                if !acquired.ranges.is_empty() {
                    pending.results.entry(log).or_default().acquired = acquired;
                    session.cursor = Some(log);
                    self.changed.insert(key_of(&member.group, log));
                }
            }

            return true;
        }

        let is_imminent = supply.is_imminent || !supply.reads.is_empty();
        let deadline = match is_due {
            true if is_imminent => *fetch.grace_deadline.get_or_insert(now.plus_ms(GRACE_MS)),
            true => now,
            false => fetch.deadline,
        };

        // A client that fetches ahead cannot acknowledge while its fetch waits, so its records would keep the window
        // full. It waits for as long as it has held them, which doubles the wait with each empty response.
        let deadline = if supply.records == 0
            && let Some(since) = supply.held_since
        {
            let held_ms = i64::try_from(fetch.arrived.since_us(since) / 1000).unwrap_or(i64::MAX);
            deadline.min(fetch.arrived.plus_ms(held_ms.max(is_imminent.into())))
        } else {
            deadline
        };

        if deadline <= now {
            return true;
        }

        self.deadlines.set(Deadline::Request(id), deadline);
        if pending.parked_on.is_empty() {
            pending.parked_on.extend(session.partitions().map(|(log, _)| log));
            for log in &pending.parked_on {
                self.table.get_or_insert(*log, &member.group).waiting.insert(id);
            }
        }

        if is_enough && !supply.reads.is_empty() {
            for (read, _) in &supply.reads {
                let partition = self.table.get_mut(read.log, &member.group).and_then(|it| it.active());
                partition.expect("only an active share-partition is read").is_reading = true;
            }

            // A remote read is a job of its own, so that the other partitions do not wait for it.
            let mut local = Vec::new();
            for (read, load) in supply.reads {
                let Some(replica) = replicas.get(read.log).filter(|replica| replica.is_remote(read.from)) else {
                    local.push((read, load));
                    continue;
                };

                let ticket = cx.tickets.next();
                cx.effects.push(replica.load(ticket, read));
                self.reads
                    .insert(ticket, Read { requester: id, group: member.group.clone(), reads: [(read, load)].into() });
            }

            if !local.is_empty() {
                let ticket = cx.tickets.next();
                let reads = local.iter().map(|(read, _)| *read).collect();
                cx.effects.push(Effect::Disk(DiskJob::Load(ticket, reads, fetch.budget.bytes.min(MAX_JOB_BYTES))));
                self.reads.insert(ticket, Read { requester: id, group: member.group, reads: local });
            }
        }

        false
    }

    /// Visits the session's partitions in turn until they have as many records as the request may acquire. Records the
    /// errors of the partitions that it visits.
    fn find_supply(
        &mut self,
        id: RequestId,
        settings: &Settings<'_>,
        replicas: &Replicas,
        cx: &mut Context<'_>,
    ) -> Supply {
        let pending = self.pending.get_mut(&id).expect("the caller has looked the request up");
        let session = self.sessions.get_mut(&pending.member).expect("the caller has looked the session up");
        let fetch = pending.fetch.as_ref().expect("the caller has checked that the request fetches");
        let group = &pending.member.group;

        let mut supply = Supply::default();
        let checks = Checks { origin: &pending.origin, api: ApiKey::ShareFetch, replicas };
        for (log, added_at) in session.partitions() {
            if supply.records >= fetch.budget.records || supply.reads.len() == MAX_READS_PER_JOB {
                break;
            }
            if pending.results.get(&log).is_some_and(|result| result.fetch_error.is_some()) {
                continue;
            }

            let replica = match checks.leader(log, cx) {
                Ok(replica) => replica,
                Err(code) => {
                    pending.results.entry(log).or_default().fetch_error = Some(code.into());
                    continue;
                }
            };

            let entry = self.table.get_mut(log, group).expect("each partition of a session has an entry");
            let others = entry.waiting.len() - usize::from(entry.waiting.contains(&id));

            let (Some(load), Some(partition)) = (entry.load(), entry.active()) else {
                self.changed.insert(key_of(group, log));
                supply.is_imminent = true;
                continue;
            };

            if partition.skip_deleted(replica.log_start_offset()) {
                self.changed.insert(key_of(group, log));
            }

            let records: u64 = available(partition, replica, settings).map(|span| span.len()).sum();
            // The state may have been reset while the group was empty, so it is confirmed for each new session. A
            // broker that may have lost the leadership confirms it for each delivery, because its successor may have
            // finished the records.
            let may_have_successor = replica.may_have_successor(cx.may_be_fenced) && records > 0;
            let since = if may_have_successor { fetch.arrived } else { added_at };
            if !partition.writer.confirm_since(since) {
                self.changed.insert(key_of(group, log));
                supply.is_imminent = true;
                continue;
            }

            if fetch.opens_session {
                pending.results.entry(log).or_default();
            }

            let wanted = fetch.budget.records - supply.records;
            if partition.has_cached_records(wanted.min(records), settings) {
                supply.cached.push(log);
            } else if records == 0 || partition.is_reading {
                supply.is_imminent |= partition.is_reading;
                if partition.window.end() < bound(replica, settings) {
                    supply.held_since = supply.held_since.max(partition.held_since(&pending.member.id, settings));
                }
                continue;
            } else {
                let wanted = (wanted.saturating_mul(others as u64 + 1), fetch.budget.bytes);
                supply.reads.push((plan_read(partition, replica, settings, wanted, cx.now.mono), load));
            }

            supply.records += records;
            let bytes = records.saturating_mul(partition.bytes_per_offset.unwrap_or(u64::MAX));
            supply.bytes = supply.bytes.saturating_add(bytes);
        }

        supply
    }

    /// Returns whether the ticket is that of a share-partition's read job.
    pub(crate) fn is_reading(&self, ticket: Ticket) -> bool {
        self.reads.get(&ticket).is_some() || self.dead_letters.is_reading(ticket)
    }

    /// Handles the results of a read job. The job omits the results of the reads that exceeded its size limit.
    pub(crate) fn on_read_done(
        &mut self,
        ticket: Ticket,
        results: Vec<Result<ReadSlice, StorageError>>,
        replicas: &Replicas,
        cx: &Context<'_>,
    ) {
        let mut results = results.into_iter();
        let Some(Read { requester, group, reads }) = self.reads.remove(&ticket) else {
            return self.on_originals_read(ticket, results.next().expect("a job does its first read"), replicas, cx);
        };
        self.ready.insert(requester);

        for (read, load) in reads {
            let key = key_of(&group, read.log);
            let result = results.next();
            let Some(partition) = self.table.of_load(&key, load).and_then(|it| it.active()) else { continue };
            partition.is_reading = false;

            match result.map(|result| result.map(|slice| Chunk::parse(read.from, read.with_aborted, slice))) {
                None => {}
                Some(Ok(Some(chunk))) => partition.on_read(chunk, cx.now.mono),
                Some(Ok(None)) => self.fail_waiting(&key, &ErrorCode::KafkaStorageError.into()),
                Some(Err(error)) => self.fail_waiting(&key, &read_error(&error, replicas.get(read.log)).into()),
            }

            self.touch(key);
        }
    }

    /// Gives each request that waits for a share-partition an error for it.
    pub(super) fn fail_waiting(&mut self, key: &SharePartitionKey, error: &ApiError) {
        for id in self.table.get_mut(key.log, &key.group).into_iter().flat_map(|entry| &entry.waiting) {
            let pending = self.pending.get_mut(id).expect("a request stops waiting when it completes");
            pending.result(key.log).fetch_error = Some(error.clone());
            self.ready.insert(*id);
        }
    }

    /// Drops the request of a disconnected client.
    pub(crate) fn forget(&mut self, id: RequestId) {
        self.unregister(id);
    }

    fn unregister(&mut self, id: RequestId) -> Option<super::pending::Pending> {
        let pending = self.pending.remove(&id)?;
        self.deadlines.cancel(&Deadline::Request(id));
        self.rejected.remove(&id);

        for log in &pending.parked_on {
            // The entry is gone if a later request has removed the partition from the session.
            if let Some(entry) = self.table.get_mut(*log, &pending.member.group) {
                entry.waiting.remove(&id);
            }
        }

        Some(pending)
    }
}

/// Returns the records that can be acquired.
fn available(partition: &SharePartition, replica: &Replica, settings: &Settings<'_>) -> impl Iterator<Item = Span> {
    partition.window.available(partition.window.start()..bound(replica, settings), settings.max_record_locks)
}

/// Plans a read of the first available records. `wanted` is the most records and bytes that requests can take.
fn plan_read(
    partition: &SharePartition,
    replica: &Replica,
    settings: &Settings<'_>,
    (mut records, bytes): (u64, u64),
    now: Mono,
) -> LogRead {
    let mut spans = available(partition, replica, settings).peekable();
    let from = spans.peek().expect("the caller has found available records").offsets.start;
    let mut upper = from;
    while records > 0
        && let Some(span) = spans.next()
    {
        upper = plus(span.offsets.start, span.len().min(records));
        records = records.saturating_sub(span.len());
    }

    LogRead {
        log: replica.log,
        from,
        upper,
        max_bytes: u32::try_from(bytes).unwrap_or(u32::MAX).min(MAX_CHUNK_BYTES),
        at_least_one: true,
        with_aborted: settings.is_read_committed,
        verification: replica.verification(from, now),
    }
}

/// Many clients stop at `CORRUPT_MESSAGE`, so they get a retriable error for as long as a repair may succeed.
fn read_error(error: &StorageError, replica: Option<&Replica>) -> ErrorCode {
    let is_final = error.kind == StorageErrorKind::Corrupt && replica.is_some_and(|it| it.has_unrepairable_damage);
    if is_final { ErrorCode::CorruptMessage } else { ErrorCode::KafkaStorageError }
}
