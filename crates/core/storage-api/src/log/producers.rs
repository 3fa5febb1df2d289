//! The state of idempotent and transactional producers on one partition (KIP-98, KIP-185, KIP-360).
//!
//! The state is derived entirely from the log. Appends and recovery build it, the leader validates batches against it,
//! and snapshots persist it.

mod state;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound::{Excluded, Unbounded};

use ottla_protocol::ids::{Offset, ProducerId, Timestamp};
use ottla_protocol::records::{BatchSummary, EndTxn, ProducerBatch, is_foreign_producer};

pub use state::{AppendedBatch, NUM_BATCHES_TO_RETAIN, ProducerError, ProducerState, SequenceCheck};

/// How long a partition remembers a producer that has no open transaction, in ms since its last batch or marker.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ProducerExpiration {
    /// `producer.id.expiration.ms`.
    pub idle_ms: i64,
    /// A shorter time for a producer whose transaction has ended. Such a producer has no batch left to retry, and its
    /// timestamp is that of the marker, which no client has chosen.
    pub finished_ms: Option<i64>,
}

impl ProducerExpiration {
    /// Returns the same time for all producers.
    #[must_use]
    pub const fn after(idle_ms: i64) -> Self {
        Self { idle_ms, finished_ms: None }
    }

    fn applies_to(self, producer: &ProducerState, now: Timestamp) -> bool {
        if producer.current_txn_first_offset.is_some() {
            return false;
        }

        let age_ms = now.get().saturating_sub(producer.last_timestamp.get());
        let is_finished = producer.coordinator_epoch.is_some();
        age_ms >= self.idle_ms || (is_finished && self.finished_ms.is_some_and(|finished_ms| age_ms >= finished_ms))
    }
}

/// The producers that recently wrote to a partition, ordered by id.
///
/// As in Kafka, the table has no size limit. An entry expires once the timestamp of the producer's last batch or marker
/// is older than `producer.id.expiration.ms`, unless the producer has an open transaction.
///
/// A [foreign producer](is_foreign_producer) never retries a batch, so it has an entry only while its transaction is
/// open. Otherwise a copy would take memory for each producer of its source, without any admission (ADR 0033).
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct ProducerTable {
    producers: BTreeMap<ProducerId, ProducerState>,
    /// An index of the open transactions in `producers`, ordered by first offset.
    open: BTreeSet<(Offset, ProducerId)>,
    /// Maps the first offset of each completed transaction to its marker's offset. An entry is kept until the high
    /// watermark passes the marker.
    unreplicated: BTreeMap<Offset, Offset>,
}

impl ProducerTable {
    /// Checks whether a client's batch may be appended: see [`ProducerState::check`]. A batch without a producer id, or
    /// from an unknown producer, is always accepted.
    ///
    /// # Errors
    /// See [`ProducerError`].
    pub fn check(&self, batch: &BatchSummary) -> Result<SequenceCheck, ProducerError> {
        let state = batch.producer.and_then(|producer| self.producers.get(&producer.id));
        state.map_or(Ok(SequenceCheck::New), |state| state.check(batch))
    }

    /// Records a data batch appended at `base_offset`, without validating it. The leader validates the batch before it
    /// calls this. Replication and recovery do not validate.
    ///
    /// Control batches are ignored: use [`Self::apply_marker`] for them.
    pub fn apply(&mut self, batch: &BatchSummary, base_offset: Offset) {
        if batch.is_control {
            return;
        }
        let Some(ProducerBatch { id, epoch, .. }) = batch.producer else { return };
        let state = self.producers.entry(id).or_insert_with(|| ProducerState::new(epoch));
        let was_open = state.current_txn_first_offset.is_some();
        state.apply(batch, base_offset);

        if !was_open && let Some(first) = state.current_txn_first_offset {
            self.open.insert((first, id));
        }
        self.forget_if_foreign(id);
    }

    /// Checks whether a transaction marker may be appended: see [`ProducerState::check_marker`].
    ///
    /// # Errors
    /// [`ProducerError::Epoch`] or [`ProducerError::Coordinator`].
    pub fn check_marker(&self, marker: &EndTxn) -> Result<(), ProducerError> {
        self.producers.get(&marker.producer_id).map_or(Ok(()), |state| state.check_marker(marker))
    }

    /// Records a transaction marker appended at `offset`. Returns the first offset of the transaction it completes, or
    /// `None` if no transaction was open.
    pub fn apply_marker(&mut self, marker: &EndTxn, offset: Offset) -> Option<Offset> {
        let id = marker.producer_id;
        let state = self.producers.entry(id).or_insert_with(|| ProducerState::new(marker.producer_epoch));
        let first = state.apply_marker(marker);
        self.forget_if_foreign(id);

        let first = first?;
        self.open.remove(&(first, id));
        self.unreplicated.insert(first, offset);
        Some(first)
    }

    /// Returns the state of one producer.
    #[must_use]
    pub fn get(&self, id: ProducerId) -> Option<&ProducerState> {
        self.producers.get(&id)
    }

    /// Iterates over all producers in id order.
    pub fn iter(&self) -> impl ExactSizeIterator<Item = (ProducerId, &ProducerState)> {
        self.producers.iter().map(|(id, state)| (*id, state))
    }

    /// Iterates in id order over the producers with an id above `after`, or over all of them if it is `None`.
    pub fn iter_after(&self, after: Option<ProducerId>) -> impl Iterator<Item = (ProducerId, &ProducerState)> {
        self.producers.range((after.map_or(Unbounded, Excluded), Unbounded)).map(|(id, state)| (*id, state))
    }

    /// Returns the highest producer id below `end`.
    #[must_use]
    pub fn last_id_below(&self, end: ProducerId) -> Option<ProducerId> {
        self.producers.range(..end).next_back().map(|(id, _)| *id)
    }

    /// Returns the number of producers.
    #[must_use]
    pub fn len(&self) -> usize {
        self.producers.len()
    }

    /// Whether the table is empty.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.producers.is_empty()
    }

    /// Inserts or replaces a producer's state, as when loading a snapshot. Keeps only the last
    /// [`NUM_BATCHES_TO_RETAIN`] batches.
    pub fn insert(&mut self, id: ProducerId, mut state: ProducerState) {
        let surplus = state.batches.len().saturating_sub(NUM_BATCHES_TO_RETAIN);
        if surplus > 0 {
            state.batches.drain(..surplus);
            state.earlier_sequences = 0;
        }

        self.remove(id);
        self.open.extend(state.current_txn_first_offset.map(|first| (first, id)));
        self.producers.insert(id, state);
        self.forget_if_foreign(id);
    }

    fn forget_if_foreign(&mut self, id: ProducerId) {
        if is_foreign_producer(id) && self.get(id).is_some_and(|state| state.current_txn_first_offset.is_none()) {
            self.producers.remove(&id);
        }
    }

    /// Rolls back the batches at or above offset `end`, which were applied to this table but did not end up in the log.
    /// `before` holds the previous state of each affected producer, or `None` if the producer was unknown.
    pub fn undo(&mut self, end: Offset, before: impl IntoIterator<Item = (ProducerId, Option<ProducerState>)>) {
        for (id, state) in before {
            match state {
                Some(state) => self.insert(id, state),
                None => self.remove(id),
            }
        }

        self.unreplicated.retain(|_, marker| *marker < end);
    }

    fn remove(&mut self, id: ProducerId) {
        if let Some(first) = self.producers.remove(&id).and_then(|old| old.current_txn_first_offset) {
            self.open.remove(&(first, id));
        }
    }

    /// Scans up to `count` producers with an id above `after`, and removes those that have expired. Returns the last id
    /// scanned, which the caller passes as `after` in the next call, or `None` if there were no producers left to scan.
    ///
    /// Age is based on batch timestamps, so a producer that writes old timestamps may expire immediately.
    pub fn expire(
        &mut self,
        after: Option<ProducerId>,
        count: usize,
        now: Timestamp,
        expiration: ProducerExpiration,
    ) -> Option<ProducerId> {
        let mut last = None;
        let mut expired = Vec::new();
        for (id, state) in self.iter_after(after).take(count) {
            last = Some(id);
            if expiration.applies_to(state, now) {
                expired.push(id);
            }
        }

        for id in expired {
            self.producers.remove(&id);
        }

        last
    }

    /// Returns the first offset and producer of the oldest open transaction.
    #[must_use]
    pub fn first_open_transaction(&self) -> Option<(Offset, ProducerId)> {
        self.open.first().copied()
    }

    /// Returns the first offset of the oldest transaction that is open or whose marker is at or above the high
    /// watermark. The last stable offset must not pass the returned offset. Unreplicated markers count because they
    /// could be lost in a leader change (KIP-98).
    #[must_use]
    pub fn first_unstable_offset(&self, high_watermark: Offset) -> Option<Offset> {
        let open = self.open.first().map(|(first, _)| *first);
        let unreplicated =
            self.unreplicated.iter().find(|(_, marker)| **marker >= high_watermark).map(|(first, _)| *first);
        [open, unreplicated].into_iter().flatten().min()
    }

    /// Copies `other`'s unreplicated transactions: those whose marker is written but not yet below the high watermark.
    /// A snapshot omits these transactions, so recovery finds them by replaying the log into a second table.
    pub fn add_unreplicated_from(&mut self, other: &Self) {
        self.unreplicated.extend(&other.unreplicated);
    }

    /// Removes completed transactions whose markers are below the high watermark. Removal proceeds in order of first
    /// offset, so a long transaction delays the removal of those that started after it.
    pub fn prune_completed_transactions(&mut self, high_watermark: Offset) {
        while self.unreplicated.first_entry().is_some_and(|entry| *entry.get() < high_watermark) {
            self.unreplicated.pop_first();
        }
    }
}

#[cfg(test)]
mod tests;
