//! The state of one Fetch request in flight.

use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LeaderEpoch, TopicId};
use ottla_protocol::log::{LogId, ReadSlice};

use super::plan::PartitionLookup;
use super::readers::Reader;
use super::requester::Requester;
use super::session_cache::SessionUse;
use crate::context::Context;
use crate::metadata::TopicRef;
use crate::replica::Replicas;
use crate::time::Mono;

/// Identifies a topic: by id since version 13, by name before that.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum TopicKey {
    Name(Arc<str>),
    Id(TopicId),
}

impl TopicKey {
    pub(super) fn to_ref(&self) -> TopicRef<'_> {
        match self {
            Self::Name(name) => TopicRef::Name(name),
            Self::Id(id) => TopicRef::Id(*id),
        }
    }
}

/// A topic and a partition index.
pub(super) type PartitionKey = (TopicKey, i32);

/// The fetch parameters for one partition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct PartitionRequest {
    pub(super) topic: TopicKey,
    pub(super) partition: i32,
    pub(super) fetch_offset: i64,
    pub(super) max_bytes: u32,
    pub(super) current_leader_epoch: Option<LeaderEpoch>,
    /// The epoch of the client's last fetched record, if it sends one.
    pub(super) last_epoch: Option<LeaderEpoch>,
    /// The follower's log start offset.
    pub(super) log_start_offset: i64,
}

impl PartitionRequest {
    pub(super) fn key(&self) -> PartitionKey {
        (self.topic.clone(), self.partition)
    }
}

/// One partition that a request visits.
#[derive(Debug)]
pub(super) struct Slot {
    pub(super) request: PartitionRequest,
    /// The error for a partition that the client may not read.
    pub(super) denial: Option<ErrorCode>,
    pub(super) lookup: Result<PartitionLookup, ErrorCode>,
    /// The log that this partition waits for, if any. A partition waits if the follower has newer metadata than this
    /// node, or if the log is still being opened or truncated. While it waits, the error in `lookup` does not complete
    /// the request.
    pub(super) awaits: Option<LogId>,
    pub(super) read: Option<ReadSlice>,
    /// What `lookup` held before a follower's read met damage.
    pub(super) before_damage: Option<PartitionLookup>,
}

impl Slot {
    pub(super) fn read_bytes(&self) -> u64 {
        self.read.as_ref().map_or(0, |read| read.records.size_bytes() as u64)
    }

    /// Returns whether the result must be sent without waiting for `min_bytes`: a diverging epoch, a preferred read
    /// replica, or an error (unless `awaits` is set).
    pub(super) fn is_urgent(&self) -> bool {
        self.lookup.as_ref().map_or(self.awaits.is_none(), |found| found.redirect.is_some())
    }
}

#[derive(Debug)]
pub(super) enum Stage {
    /// The request is about to be planned.
    Ready,
    Reading {
        /// The index of the slot for each read.
        slots: Vec<usize>,
        /// Whether to respond after this read even if it returns less than `min_bytes`.
        is_final: bool,
    },
    Parked {
        /// The bytes still needed to reach `min_bytes`.
        missing_bytes: u64,
        /// The logs whose growth counts towards `min_bytes`.
        logs: Vec<LogId>,
    },
}

/// A Fetch request in flight.
#[derive(Debug)]
pub(super) struct Fetch {
    pub(super) requester: Requester,
    pub(super) reader: Reader,
    pub(super) min_bytes: u64,
    pub(super) max_bytes: u64,
    pub(super) arrived: Mono,
    pub(super) max_wait_ms: i64,
    /// When the request stops waiting, which may be before `max_wait_ms` has elapsed; `None` if it does not wait.
    pub(super) deadline: Option<Mono>,
    pub(super) session: SessionUse,
    pub(super) slots: Vec<Slot>,
    pub(super) stage: Stage,
}

impl Fetch {
    /// Authorizes more partitions, and adds them to those that the request visits.
    pub(super) fn add_partitions(&mut self, partitions: Vec<PartitionRequest>, cx: &mut Context<'_>) {
        if partitions.is_empty() {
            return;
        }
        let first = self.slots.len();
        let lookup = Err(ErrorCode::UnknownServerError);
        let slot = |request| Slot { request, denial: None, lookup, awaits: None, read: None, before_damage: None };
        self.slots.extend(partitions.into_iter().map(slot));
        self.requester.authorize(&mut self.slots[first..], cx);
    }

    /// Makes the request stop waiting at `deadline` at the latest. Must not be called while the request's timer is set.
    pub(super) fn limit_wait(&mut self, deadline: Mono) {
        self.deadline = self.deadline.map(|it| it.min(deadline));
    }

    /// Returns the bytes read, counting each partition only up to its own `max_bytes`.
    pub(super) fn size_bytes(&self) -> u64 {
        self.slots.iter().map(|slot| slot.read_bytes().min(u64::from(slot.request.max_bytes).max(1))).sum()
    }

    /// Returns whether any partition has changed since it was looked up.
    pub(super) fn is_stale(&self, replicas: &Replicas, cx: &Context<'_>) -> bool {
        let requester = &self.requester;
        self.slots.iter().any(|slot| match &slot.lookup {
            Ok(found) => {
                let replica = requester.replica_for(found.log, slot.request.current_leader_epoch, replicas);
                replica.map(|replica| replica.fetch_bound(requester.fetch_isolation())) != Ok(found.bound)
            }
            Err(_) => requester.is_wait_over(slot, replicas, cx),
        })
    }
}
