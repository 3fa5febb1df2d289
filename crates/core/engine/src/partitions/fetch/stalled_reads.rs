//! Lets the broker watch the reads in flight, and give up on those that hang.

use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_storage_api::log::Ticket;

use super::Fetches;
use crate::context::Context;
use crate::primitives::disk_progress::{PendingJob, ReadId, ReadInFlight};
use crate::replica::Replicas;

impl Fetches {
    pub(crate) fn has_reads_in_flight(&self) -> bool {
        !self.by_ticket.is_empty()
    }

    pub(crate) fn reads_in_flight(&self) -> Vec<ReadInFlight> {
        let mut reads = Vec::new();
        for fetch in self.pending.values() {
            let Some(read) = &fetch.read else { continue };
            let found = fetch.slots.iter().filter(|slot| slot.is_in_job).filter_map(|slot| slot.lookup.as_ref().ok());
            let logs = found.map(|found| found.log).collect();
            let follower = fetch.requester.follower.map(|it| it.node);
            let job = if follower.is_some() { PendingJob::FollowerRead } else { PendingJob::ConsumerRead };
            reads.push(ReadInFlight { id: ReadId::Fetch(read.ticket), job, logs, follower });
        }

        reads
    }

    /// Completes the fetch that waits for a read, if it still does. The partitions of the read get an error that makes
    /// clients refresh their metadata and retry.
    pub(crate) fn abandon_read(&mut self, ticket: Ticket, replicas: &Replicas, cx: &mut Context<'_>) {
        let Some(id) = self.by_ticket.remove(&ticket) else { return };
        let Some(fetch) = self.pending.get_mut(&id) else { return };
        fetch.read.take().expect("a request has one read in flight per ticket");
        for slot in fetch.slots.iter_mut().filter(|slot| slot.is_in_job) {
            slot.lookup = Err(ErrorCode::NotLeaderOrFollower);
            slot.read = None;
        }

        self.finish(id, replicas, cx);
    }
}
