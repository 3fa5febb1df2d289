//! The end of a log, and the appends that are in flight beyond it.

use alloc::collections::VecDeque;

use ottla_protocol::ids::{Offset, ProducerId};
use ottla_protocol::records::{BatchSummary, EndTxn};
use ottla_storage_api::log::{DerivedState, ProducerError, ProducerState, SequenceCheck};

use super::recent::RecentAppends;
use super::unwritten::Unwritten;
use crate::interface::event::Cause;
use crate::primitives::time::Mono;

/// An append whose result the storage has not reported yet.
#[derive(Debug, Clone, Copy)]
pub(crate) struct InFlight {
    pub(crate) base: Offset,
    pub(crate) end: Offset,
    pub(crate) size_bytes: u32,
    /// The batch's producer id, if the producer is idempotent and this replica appends the batch as the leader.
    pub(crate) producer_id: Option<ProducerId>,
    /// Whether any of the batches is part of a transaction, or ends one.
    pub(crate) has_transaction: bool,
    /// Whether this replica fetched the batches as a follower.
    pub(crate) is_fetched: bool,
    pub(crate) cause: Cause,
}

/// The assigned and the written offsets. The appends in flight are in offset order, and end at `next_offset`.
#[derive(Debug, Default)]
pub(crate) struct LogTail {
    end_offset: Offset,
    next_offset: Offset,
    in_flight: VecDeque<InFlight>,
    /// The producer state including the appends in `in_flight`.
    unwritten: Unwritten,
    recent: RecentAppends,
}

impl LogTail {
    pub(crate) const fn end_offset(&self) -> Offset {
        self.end_offset
    }

    /// Returns the base offset for the next batch.
    pub(crate) const fn next_offset(&self) -> Offset {
        self.next_offset
    }

    pub(crate) fn in_flight_count(&self) -> usize {
        self.in_flight.len()
    }

    /// Returns the append that the storage reports next.
    pub(crate) fn oldest(&self) -> Option<InFlight> {
        self.in_flight.front().copied()
    }

    pub(crate) fn is_recent(&self, offset: Offset, now: Mono) -> bool {
        self.recent.contains(offset, now)
    }

    /// Returns a producer's state after all appends, including those in flight.
    pub(crate) fn producer(&self, id: ProducerId, log: &DerivedState) -> Option<ProducerState> {
        self.unwritten.producer(id, log)
    }

    /// Returns the number of producers with appends in flight.
    pub(crate) fn producer_count(&self) -> usize {
        self.unwritten.producer_count()
    }

    /// Checks a batch against `state`, the result of [`Self::producer`]. A new batch gets the offsets up to `end`, and
    /// is then in flight.
    ///
    /// # Errors
    /// See [`ProducerError`].
    pub(crate) fn admit(
        &mut self,
        batch: &BatchSummary,
        marker: Option<&EndTxn>,
        end: Offset,
        state: Option<ProducerState>,
        cause: Cause,
    ) -> Result<SequenceCheck, ProducerError> {
        let base = self.next_offset;
        let verdict = self.unwritten.admit(batch, marker, base..end, state)?;
        if verdict == SequenceCheck::New {
            let producer_id = batch.producer.map(|producer| producer.id);
            let BatchSummary { size_bytes, is_transactional: has_transaction, .. } = *batch;
            self.push(InFlight { base, end, size_bytes, producer_id, has_transaction, is_fetched: false, cause });
        }
        Ok(verdict)
    }

    /// Adds an append whose batches already have their offsets.
    pub(crate) fn push(&mut self, append: InFlight) {
        self.next_offset = append.end;
        self.in_flight.push_back(append);
    }

    /// Completes the [oldest](Self::oldest) append.
    pub(crate) fn on_written(&mut self, now: Mono) {
        let append = self.in_flight.pop_front().expect("the caller has compared the append with its report");
        self.recent.on_append(self.end_offset, now);
        self.end_offset = append.end;

        if let Some(id) = append.producer_id {
            self.unwritten.written(id, append.end);
        }
    }

    /// Drops the appends in flight, which have failed. Their offsets stay assigned until [`Self::reset`].
    pub(crate) fn abandon(&mut self) {
        self.in_flight.clear();
        self.unwritten.clear();
    }

    /// Adopts the end of a log that has been opened or truncated. The appends in flight were issued after that job.
    pub(crate) fn reset(&mut self, end_offset: Offset) {
        self.end_offset = end_offset;
        self.next_offset = self.in_flight.back().map_or(end_offset, |last| last.end);
    }
}
