//! Verifies the next range of a reader that is catching up, while it receives and processes the present one.
//!
//! That is an ordinary read, whose result nobody waits for. The reader's next fetch then shares its verification (ADR
//! 0019). A completed fetch starts at most one such read, which queues for the disk like the fetch itself.

use alloc::vec::Vec;

use ottla_storage_api::log::{DiskJob, LogRead, Verification};

use super::{Fetch, Slot};
use crate::context::Context;
use crate::interface::effect::Effect;
use crate::primitives::time::Mono;
use crate::replica::Replicas;

/// Verifying less than this takes about as long as starting a second read.
const MIN_READ_BYTES: u64 = 64 << 10;

impl Fetch {
    /// Starts the reads that the requester is expected to ask for after this response.
    pub(super) fn read_ahead(&self, replicas: &Replicas, cx: &mut Context<'_>) {
        // In reverse order, so that a fetch that arrives early does its share from the other end. It would otherwise
        // wait for each partition in turn.
        let slots = self.slots.iter().rev();
        let reads: Vec<_> = slots.filter_map(|slot| self.next_read(slot, replicas, cx.now.mono)).collect();
        if !reads.is_empty() {
            cx.effects.push(Effect::Disk(DiskJob::Read(cx.tickets.next(), reads, self.max_bytes)));
        }
    }

    fn next_read(&self, slot: &Slot, replicas: &Replicas, now: Mono) -> Option<LogRead> {
        let (Ok(found), Some(read)) = (&slot.lookup, &slot.read) else { return None };
        let is_catching_up = read.is_sequential && read.next_offset < found.bound;
        if !is_catching_up || slot.read_bytes() < MIN_READ_BYTES {
            return None;
        }

        // The replica may have been deleted during the read.
        let verification = replicas.get(found.log)?.verification(read.next_offset, now);
        let next = self.requester.log_read(&slot.request, found, self.max_bytes, verification);
        (verification != Verification::Skipped).then_some(LogRead { from: read.next_offset, ..next })
    }
}
