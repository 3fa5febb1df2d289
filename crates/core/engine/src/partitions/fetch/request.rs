//! The state of one Fetch request in flight.

use alloc::vec::Vec;

use ottla_storage_api::log::Ticket;

use super::partition::Slot;
use super::readers::Reader;
use super::requester::FetchRequester;
use super::session_cache::SessionUse;
use crate::context::Context;
use crate::primitives::time::Mono;
use crate::replica::Replicas;

/// A read job in flight.
#[derive(Debug)]
pub(super) struct Read {
    pub(super) ticket: Ticket,
    /// Whether to respond after this read even if it returns less than `min_bytes`.
    pub(super) is_final: bool,
}

/// A Fetch request in flight.
#[derive(Debug)]
pub(super) struct Fetch {
    pub(super) requester: FetchRequester,
    pub(super) reader: Reader,
    pub(super) min_bytes: u64,
    pub(super) max_bytes: u64,
    pub(super) arrived: Mono,
    pub(super) max_wait_ms: i64,
    /// When the request stops waiting, which may be before `max_wait_ms` has elapsed; `None` if it does not wait.
    pub(super) deadline: Option<Mono>,
    pub(super) session: SessionUse,
    pub(super) slots: Vec<Slot>,
    pub(super) read: Option<Read>,
}

impl Fetch {
    /// Authorizes more partitions, and adds them to those that the request visits.
    pub(super) fn add_slots(&mut self, mut slots: Vec<Slot>, cx: &mut Context<'_>) {
        self.requester.authorize(&mut slots, cx);
        self.slots.append(&mut slots);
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
