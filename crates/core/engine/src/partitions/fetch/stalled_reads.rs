//! Lets the broker watch the reads in flight, and give up on those that hang.

use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::log::{LogId, Ticket};

use super::Fetches;
use crate::context::Context;
use crate::replica::Replicas;

/// A read job that a fetch waits for.
#[derive(Debug)]
pub(crate) struct ReadInFlight {
    pub(crate) ticket: Ticket,
    pub(crate) is_for_follower: bool,
    pub(crate) logs: Vec<LogId>,
}

impl Fetches {
    pub(crate) fn has_reads_in_flight(&self) -> bool {
        !self.by_ticket.is_empty()
    }

    pub(crate) fn reads_in_flight(&self) -> Vec<ReadInFlight> {
        let mut reads = Vec::new();
        for fetch in self.pending.values() {
            let Some(read) = &fetch.read else { continue };
            let found = read.slots.iter().filter_map(|index| fetch.slots[*index].lookup.as_ref().ok());
            let logs = found.map(|found| found.log).collect();
            reads.push(ReadInFlight { ticket: read.ticket, is_for_follower: fetch.requester.follower.is_some(), logs });
        }
        reads
    }

    /// Completes the fetch that waits for a read, if it still does. The partitions of the read get an error that makes
    /// clients refresh their metadata and retry.
    pub(crate) fn abandon_read(&mut self, ticket: Ticket, replicas: &Replicas, cx: &mut Context<'_>) {
        let Some(id) = self.by_ticket.remove(&ticket) else { return };
        let Some(fetch) = self.pending.get_mut(&id) else { return };
        let read = fetch.read.take().expect("a request has one read in flight per ticket");
        for index in read.slots {
            fetch.slots[index].lookup = Err(ErrorCode::NotLeaderOrFollower);
            fetch.slots[index].read = None;
        }
        self.finish(id, replicas, cx);
    }
}
