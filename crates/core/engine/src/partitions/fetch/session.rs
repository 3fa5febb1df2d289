//! The partitions of one fetch session (KIP-227).
//!
//! Each partition is either *active* or [*idle*](super::idle). A request visits only the active ones, in serving order.

use alloc::vec::Vec;

use ottla_collections::OrdMap;
use ottla_protocol::ids::{LogId, Offset};

use super::partition::Redirect;
use super::requester::FetchRequester;
use super::{PartitionKey, PartitionRequest, Slot};
use crate::api::MAX_PARTITIONS_PER_FETCH;
use crate::interface::input::RequestId;
use crate::primitives::time::Mono;
use crate::replica::IdleFetch;

/// One partition of a session.
#[derive(Debug)]
pub(super) struct CachedPartition {
    pub(super) request: PartitionRequest,
    /// The high watermark and the log start offset that the client knows. `None` for a new partition, and after an
    /// error or a diverging epoch.
    pub(super) reported: Option<(i64, i64)>,
    /// The partition's place in the serving order.
    rank: u64,
    /// The partition's log, if the partition is idle.
    idle: Option<LogId>,
}

/// What a request found in one partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Visit {
    /// The response has records.
    Served,
    /// There was nothing to read, so the partition may be idle.
    CaughtUp,
    /// There was an error, or the records did not fit into the response or were throttled.
    Unserved,
}

impl Visit {
    fn of(slot: &Slot) -> Self {
        match &slot.lookup {
            Ok(_) if slot.read_bytes() > 0 => Self::Served,
            Ok(found) if found.from >= found.bound && slot.denial.is_none() => Self::CaughtUp,
            Ok(_) | Err(_) => Self::Unserved,
        }
    }
}

/// Maps a log and a session id to the partition that is idle in that session.
#[derive(Debug, Default)]
pub(super) struct IdleIndex {
    pub(super) partitions: OrdMap<(LogId, i32), PartitionKey>,
    /// For each newly activated partition of a follower, the last fetch while the partition was idle.
    pub(super) fetches: Vec<IdleFetch>,
}

#[derive(Debug)]
pub(super) struct Session {
    id: i32,
    pub(super) next_epoch: i32,
    /// The sender, the arrival time and the id of the latest request.
    pub(super) requester: FetchRequester,
    pub(super) last_used: Mono,
    pub(super) request: RequestId,
    pub(super) partitions: OrdMap<PartitionKey, CachedPartition>,
    /// The active partitions, by rank.
    active: OrdMap<u64, PartitionKey>,
    /// The active partitions that the latest request has yet to visit, because they were idle when it started.
    activated: Vec<PartitionKey>,
    /// Whether the latest request could not visit all active partitions.
    pub(super) has_backlog: bool,
    next_rank: u64,
}

impl Session {
    pub(super) const fn new(id: i32, requester: FetchRequester, request: RequestId, now: Mono) -> Self {
        Self {
            id,
            next_epoch: 1,
            requester,
            last_used: now,
            request,
            partitions: OrdMap::new(),
            active: OrdMap::new(),
            activated: Vec::new(),
            has_backlog: false,
            next_rank: 0,
        }
    }

    /// Adds a partition, or updates its fetch parameters. The partition becomes active.
    pub(super) fn upsert(&mut self, request: PartitionRequest, index: &mut IdleIndex) {
        let key = request.key();
        match self.partitions.get_mut(&key) {
            Some(cached) if cached.idle.is_none() => cached.request = request,
            Some(_) => {
                self.activate(&key, index);
                self.upsert(request, index);
            }
            None => {
                self.next_rank += 1;
                self.active.insert(self.next_rank, key.clone());
                self.partitions
                    .insert(key, CachedPartition { request, reported: None, rank: self.next_rank, idle: None });
            }
        }
    }

    pub(super) fn forget(&mut self, key: &PartitionKey, index: &mut IdleIndex) {
        self.activate(key, index);
        if let Some(cached) = self.partitions.remove(key) {
            self.active.remove(&cached.rank);
        }
    }

    /// Activates a partition if it is idle.
    pub(super) fn activate(&mut self, key: &PartitionKey, index: &mut IdleIndex) {
        let Some(cached) = self.partitions.get_mut(key) else { return };
        let Some(log) = cached.idle.take() else { return };

        self.active.insert(cached.rank, key.clone());
        self.activated.push(key.clone());
        index.partitions.remove(&(log, self.id));
        index.fetches.extend(self.idle_fetch(log, key));
    }

    pub(super) fn activate_all(&mut self, index: &mut IdleIndex) {
        if self.active.len() < self.partitions.len() {
            let keys: Vec<_> = self.partitions.keys().cloned().collect();
            keys.iter().for_each(|key| self.activate(key, index));
        }
    }

    /// Returns the follower's latest fetch of an idle partition. Every request in a session counts as a fetch of its
    /// idle partitions. Returns `None` for a consumer.
    pub(super) fn idle_fetch(&self, log: LogId, key: &PartitionKey) -> Option<IdleFetch> {
        let node = self.requester.follower?.node;
        let log_end_offset = Offset::from_wire(self.partitions.get(key)?.request.fetch_offset)?;
        Some(IdleFetch { log, node, log_end_offset, at: self.last_used })
    }

    /// Returns the partitions for a new request to visit.
    pub(super) fn list_active(&mut self) -> Vec<Slot> {
        self.activated = Vec::new();
        self.has_backlog = self.active.len() > MAX_PARTITIONS_PER_FETCH;
        self.slots(self.active.values(), self.active.len().min(MAX_PARTITIONS_PER_FETCH))
    }

    /// Returns the additional partitions for the latest request to visit, given that it has `count` partitions already.
    pub(super) fn list_activated(&mut self, count: usize) -> Vec<Slot> {
        let activated = core::mem::take(&mut self.activated);
        let capacity = MAX_PARTITIONS_PER_FETCH.saturating_sub(count);
        self.has_backlog |= activated.len() > capacity;
        self.slots(activated.iter(), activated.len().min(capacity))
    }

    pub(super) fn has_activated(&self) -> bool {
        !self.activated.is_empty()
    }

    /// Records the result for one partition. Returns whether an incremental response must include it.
    pub(super) fn record_result(&mut self, slot: &Slot) -> bool {
        let Some(cached) = self.partitions.get_mut(&slot.request.key()) else { return true };

        // Offsets that come with an error or a diverging epoch do not count as reported, because the client ignores
        // them.
        let found = slot.lookup.as_ref().ok().filter(|found| !matches!(found.redirect, Some(Redirect::Diverging(_))));
        let reported = found.map(|found| (found.high_watermark.get(), found.log_start_offset.get()));
        let has_new_offsets = core::mem::replace(&mut cached.reported, reported) != reported;
        has_new_offsets || slot.read_bytes() > 0 || found.is_none_or(|found| found.redirect.is_some())
    }

    /// Ends the latest request. The partitions for which `idle_log` returns a log become idle.
    ///
    /// The partitions that returned records move to the end of the serving order, so that the others are not starved.
    /// If there is a backlog, all visited partitions move behind the unvisited ones.
    pub(super) fn finish(
        &mut self,
        visited: &[Slot],
        idle_log: impl Fn(&FetchRequester, &CachedPartition) -> Option<LogId>,
        index: &mut IdleIndex,
    ) {
        let is_served = |slot: &&Slot| Visit::of(slot) == Visit::Served;
        for slot in visited.iter().filter(|slot| !is_served(slot)).chain(visited.iter().filter(is_served)) {
            let key = slot.request.key();
            let visit = Visit::of(slot);

            // A full request may list a partition twice.
            let Some(cached) = self.partitions.get_mut(&key).filter(|cached| cached.idle.is_none()) else { continue };
            let is_last = cached.rank == self.next_rank;
            if !is_last && (visit == Visit::Served || self.has_backlog) {
                self.active.remove(&cached.rank);
                self.next_rank += 1;
                cached.rank = self.next_rank;
                self.active.insert(cached.rank, key.clone());
            }

            if visit == Visit::CaughtUp
                && let Some(log) = idle_log(&self.requester, cached)
            {
                cached.idle = Some(log);
                self.active.remove(&cached.rank);
                index.partitions.insert((log, self.id), key);
            }
        }
    }

    /// Returns a slot for each of the first `count` keys whose partition is in the session.
    fn slots<'a>(&self, keys: impl Iterator<Item = &'a PartitionKey>, count: usize) -> Vec<Slot> {
        let mut slots = Vec::with_capacity(count);
        for cached in keys.take(count).filter_map(|key| self.partitions.get(key)) {
            slots.push(Slot::new(cached.request.clone()));
        }
        slots
    }
}
