//! Loads share-partitions from the share coordinator, writes their changes back, and unloads them.

use alloc::boxed::Box;
use alloc::format;
use alloc::vec::Vec;
use core::mem::take;

use ottla_extension::problem::ShareProblem;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LogId, Offset, Timestamp};
use ottla_storage_api::log::{OffsetQuery, StorageError, Ticket, TimestampAndOffset};

use super::chunk::MAX_CHUNK_BYTES;
use super::partition::SharePartition;
use super::table::Phase;
use super::window::Window;
use super::writer::Writer;
use super::{Deadline, Shares, settings};
use crate::api::ApiError;
use crate::calls::persister::{Persister, SharePartitionKey, ShareState, StateOperation, StateRequester};
use crate::config::offset_reset::OffsetReset;
use crate::context::Context;
use crate::interface::event::{Cause, EventKind, PartitionName, ShareChange};
use crate::interface::input::RequestId;
use crate::primitives::random::Random;
use crate::primitives::time::Mono;
use crate::replica::{Replica, Replicas};

/// An operation in flight for the load with this ticket.
#[derive(Debug)]
pub(super) struct StateJob {
    key: SharePartitionKey,
    load: Ticket,
    kind: JobKind,
}

#[derive(Debug)]
enum JobKind {
    /// A read of the state, submitted at this time.
    Read(Mono),
    /// A search for the start offset of this state. If no record is recent enough, the group starts at this offset.
    Search(ShareState, Offset),
    /// An operation of an active share-partition. It carries the acknowledgements of these requests.
    Update(Vec<RequestId>),
}

impl Shares {
    /// Starts whatever a share-partition needs next.
    pub(super) fn maintain(
        &mut self,
        key: &SharePartitionKey,
        replicas: &Replicas,
        persister: &mut Persister,
        cx: &mut Context<'_>,
    ) {
        self.start_dead_letters(key, replicas, cx);
        let Some(entry) = self.table.get_mut(key.log, &key.group) else { return };

        let mut submit = |ticket: Ticket, load, kind, operation| {
            self.state_jobs.insert(ticket, StateJob { key: key.clone(), load, kind });
            persister.submit(StateRequester::Leader(ticket.0), key.clone(), operation);
        };

        let is_needed = match &mut entry.phase {
            Phase::Unloaded if entry.sessions > 0 && !entry.waiting.is_empty() && !self.is_stopping => {
                if let Ok(replica) = replicas.get_leader(key.log, None) {
                    let load = cx.tickets.next();
                    let leader_epoch = replica.leader_epoch();
                    entry.phase = Phase::Loading(load, leader_epoch);
                    submit(load, load, JobKind::Read(cx.now.mono), StateOperation::Read { leader_epoch });
                }
                true
            }
            Phase::Unloaded | Phase::Loading(..) => entry.sessions > 0,
            Phase::Active(load, partition) => {
                for change in take(&mut partition.changes) {
                    report(key, &partition.name, change, cx);
                }

                if let Some((operation, requests)) = partition.writer.begin(&partition.window, cx.now.mono) {
                    submit(cx.tickets.next(), *load, JobKind::Update(requests), operation);
                }

                let has_chunk = partition.has_cached_records(1, &settings(&key.group, cx.config, cx.image));
                if has_chunk && !self.cached.contains(key) {
                    self.cached.push_back(key.clone());
                }

                match partition.next_deadline() {
                    Some(at) => self.deadlines.set(Deadline::Partition(key.clone()), at),
                    None => self.deadlines.cancel(&Deadline::Partition(key.clone())),
                }

                entry.sessions > 0 || !partition.is_idle()
            }
        };

        if !is_needed {
            self.unload(key);
            self.table.remove(key);
        }

        if self.cached.len() as u64 * u64::from(MAX_CHUNK_BYTES) > cx.config.memory.share_cache_bytes
            && let Some(oldest) = self.cached.pop_front()
            && let Some(partition) = self.table.get_mut(oldest.log, &oldest.group).and_then(|it| it.active())
        {
            partition.drop_chunk();
        }
    }

    /// Handles the result of the persister's operation with this number.
    pub(crate) fn on_state_result(
        &mut self,
        number: u64,
        result: Result<ShareState, ErrorCode>,
        replicas: &Replicas,
        cx: &mut Context<'_>,
    ) {
        let StateJob { key, load, kind } = self.state_jobs.remove(&Ticket(number)).expect("a result arrives once");
        if let JobKind::Update(requests) = &kind {
            self.confirm(requests, key.log, result.as_ref().err().copied().map(acknowledge_error));
        }

        let (Some(entry), Some(replica)) = (self.table.of_load(&key, load), replicas.get(key.log)) else { return };
        let is_active = entry.active().is_some();

        let outcome = match (entry.active(), kind) {
            (Some(partition), _) => partition.writer.end(&result, cx.now.mono).map(|is_awaited| {
                if is_awaited {
                    self.ready.extend(entry.waiting.iter());
                }
            }),
            (None, JobKind::Read(at)) => result.map(|state| match state.start_offset {
                Some(_) => self.activate(&key, &state, Some(at), replica, cx),
                None => self.choose_start_offset(&key, load, state, replica, cx),
            }),
            (None, kind) => unreachable!("{kind:?} is not the read of a load"),
        };

        match outcome {
            Ok(()) => {}
            // The offsets were reset or deleted. The waiting requests load the new state.
            Err(ErrorCode::FencedStateEpoch) => self.unload(&key),
            Err(code) => {
                // A load fails with INVALID_REQUEST if the state has been lost, which only an operator can repair.
                let is_lost = code == ErrorCode::InvalidRequest && !is_active;

                // A consumer retries such a load at once, so only the first failure is logged.
                let is_new = if is_lost { !self.missing_state.contains_key(&key) } else { !is_final(code) };
                if is_new && !self.is_stopping {
                    report(&key, &replica.name, ShareChange::StateFailed { code }, cx);
                }

                // After a failed load, the next attempt waits for a client's next request.
                if is_final(code) || !is_active {
                    self.unload(&key);
                    self.fail_waiting(&key, &fetch_error(code));
                }

                if is_lost {
                    let group = key.group.clone();
                    let name = replica.name.clone();
                    let reason = "the share coordinator has no state".into();
                    self.missing_state
                        .insert(key.clone(), ShareProblem { group, name, reason, missing_topic: None, awaited: None });
                }
            }
        }

        self.touch(key);
    }

    /// Applies `share.auto.offset.reset`.
    fn choose_start_offset(
        &mut self,
        key: &SharePartitionKey,
        load: Ticket,
        mut state: ShareState,
        replica: &Replica,
        cx: &mut Context<'_>,
    ) {
        let upper = replica.high_watermark();
        state.start_offset = Some(match settings(&key.group, cx.config, cx.image).offset_reset {
            OffsetReset::Earliest => replica.log_start_offset(),
            OffsetReset::Latest => upper,
            OffsetReset::ByDuration(ms) => {
                let query = OffsetQuery::AtOrAfter(Timestamp::new(cx.now.wall.get().saturating_sub(ms).max(0)));
                let ticket = cx.tickets.next();
                self.state_jobs
                    .insert(ticket, StateJob { key: key.clone(), load, kind: JobKind::Search(state, upper) });
                return cx.effects.push(replica.find_offset(ticket, query, upper));
            }
        });
        self.activate(key, &state, None, replica, cx);
    }

    /// Returns whether the ticket is that of a search for a start offset.
    pub(crate) fn is_searching(&self, ticket: Ticket) -> bool {
        self.state_jobs.get(&ticket).is_some()
    }

    pub(crate) fn on_offset_found(
        &mut self,
        ticket: Ticket,
        result: &Result<Option<TimestampAndOffset>, StorageError>,
        replicas: &Replicas,
        cx: &Context<'_>,
    ) {
        let Some(StateJob { key, load, kind: JobKind::Search(mut state, upper) }) = self.state_jobs.remove(&ticket)
        else {
            unreachable!("the caller has checked that the ticket is that of a search")
        };

        let (Some(_), Some(replica)) = (self.table.of_load(&key, load), replicas.get(key.log)) else { return };
        if let Ok(found) = result {
            state.start_offset = Some(found.map_or(upper, |found| found.offset));
            self.activate(&key, &state, None, replica, cx);
        } else {
            self.unload(&key);
            self.fail_waiting(&key, &ErrorCode::KafkaStorageError.into());
        }

        self.touch(key);
    }

    /// `read_at` is `None` if the start offset has only just been chosen. It is then persisted before any record
    /// is delivered. Otherwise the next leader would choose again, and `latest` would skip the records in between.
    fn activate(
        &mut self,
        key: &SharePartitionKey,
        state: &ShareState,
        read_at: Option<Mono>,
        replica: &Replica,
        cx: &Context<'_>,
    ) {
        let entry = self.table.get_mut(key.log, &key.group).expect("the caller has looked the entry up");
        let Phase::Loading(load, leader_epoch) = entry.phase else { unreachable!("a load completes once") };

        let start = state.start_offset.expect("the caller has chosen a start offset");
        let window =
            Window::load(start, &state.batches, settings(&key.group, cx.config, cx.image).delivery_count_limit);
        let end_offset = window.end();
        let log_end_offset = replica.log_end_offset();
        let jitter = Random::stream(self.seeds.next_u64().into(), "jitter");

        let writer = Writer::new(leader_epoch, state, read_at);
        let mut partition = SharePartition::new(replica.name.clone(), window, writer, jitter);
        if end_offset > log_end_offset {
            partition.changes.push(ShareChange::Ahead { end_offset, log_end_offset });
        }
        entry.phase = Phase::Active(load, Box::new(partition));
        self.ready.extend(&entry.waiting);
        self.missing_state.remove(key);
    }

    /// Must be called when a partition goes offline, changes leader or is deleted.
    pub(crate) fn on_partition_changed(&mut self, log: LogId, replicas: &Replicas) {
        let epoch = replicas.get_leader(log, None).ok().map(Replica::leader_epoch);
        for key in self.table.of_log(log).map(|(key, _)| key).collect::<Vec<_>>() {
            let entry = self.table.get_mut(log, &key.group).expect("the entry was just listed");
            self.ready.extend(&entry.waiting);

            // If the epoch has advanced by one and this broker still leads, no other broker has led in between.
            match (entry.active(), epoch) {
                (Some(partition), Some(epoch)) if epoch.get() - partition.writer.leader_epoch.get() <= 1 => {
                    partition.writer.leader_epoch = epoch
                }
                _ => self.unload(&key),
            }

            self.changed.insert(key);
        }
    }

    /// Drops a share-partition's state and locks. A write in flight still completes the acknowledgements that it
    /// carries.
    fn unload(&mut self, key: &SharePartitionKey) {
        let Some(entry) = self.table.get_mut(key.log, &key.group) else { return };
        if let Phase::Active(_, partition) = take(&mut entry.phase) {
            self.confirm(&partition.writer.requests, key.log, Some(ErrorCode::NotLeaderOrFollower));
        }

        self.deadlines.cancel(&Deadline::Partition(key.clone()));
        self.dead_letters.problems.remove(key);
        self.missing_state.remove(key);
    }

    /// Reports the result of the requests' acknowledgements for one partition.
    fn confirm(&mut self, requests: &[RequestId], log: LogId, error: Option<ErrorCode>) {
        for id in requests {
            let Some(pending) = self.pending.get_mut(id) else { continue };
            pending.unconfirmed -= 1;

            if let Some(code) = error {
                pending.result(log).acknowledge_error = Some(code.into());
            }
            self.ready.insert(*id);
        }
    }
}

pub(super) fn report(key: &SharePartitionKey, part: &PartitionName, change: ShareChange, cx: &mut Context<'_>) {
    cx.events.report(Cause::Node, || EventKind::Share { group: key.group.clone(), part: part.clone(), change });
}

/// Returns whether the share coordinator will never accept this load's operations, because another broker is the leader
/// or because the state no longer exists.
const fn is_final(code: ErrorCode) -> bool {
    matches!(
        code,
        ErrorCode::FencedLeaderEpoch
            | ErrorCode::FencedStateEpoch
            | ErrorCode::GroupIdNotFound
            | ErrorCode::InvalidRequest
            | ErrorCode::UnknownTopicOrPartition
    )
}

const fn acknowledge_error(code: ErrorCode) -> ErrorCode {
    if is_final(code) { ErrorCode::NotLeaderOrFollower } else { ErrorCode::CoordinatorNotAvailable }
}

/// Kafka's Java consumer fails if a partition has a coordinator's error, but logs and retries these.
fn fetch_error(code: ErrorCode) -> ApiError {
    if code == ErrorCode::InvalidRequest {
        ApiError::new(ErrorCode::UnknownServerError, "The group has no state for this partition; join the group first.")
    } else {
        ApiError::new(ErrorCode::NotLeaderOrFollower, format!("The share coordinator returned {}.", code.name()))
    }
}
