//! Producer state for in-flight appends.
//!
//! A producer's next batch must be checked against all its earlier batches, written or not. While a producer has
//! appends in flight, this module holds the state that the producer will have once they are all written. That state
//! takes precedence over the log's producer table. The check therefore does not depend on how many of those appends
//! have been written. For all other producers, the log's table is current.

use core::ops::Range;

use ottla_collections::OrdMap;
use ottla_collections::entry::Entry;
use ottla_protocol::ids::{Offset, ProducerId};
use ottla_protocol::records::{BatchSummary, EndTxn};
use ottla_storage_api::log::{DerivedState, ProducerError, ProducerState, SequenceCheck};

/// The state of the producers that have appends in flight. Bounded by the number of those appends.
#[derive(Debug, Default)]
pub(super) struct Unwritten {
    producers: OrdMap<ProducerId, Assigned>,
}

#[derive(Debug)]
struct Assigned {
    /// The state after all in-flight appends are written.
    state: ProducerState,
    /// The end offset of the producer's last append.
    end: Offset,
}

impl Unwritten {
    /// Returns a producer's state after all appends, including those in flight.
    pub(super) fn producer(&self, id: ProducerId, log: &DerivedState) -> Option<ProducerState> {
        self.producers.get(&id).map(|assigned| assigned.state.clone()).or_else(|| log.producer(id))
    }

    pub(super) fn producer_count(&self) -> usize {
        self.producers.len()
    }

    /// Checks a batch's producer epoch and sequence. `state` is the result of [`Self::producer`]. A new batch is
    /// recorded at `offsets`. For a transaction marker, `marker` holds the batch's content.
    ///
    /// # Errors
    /// See [`ProducerError`].
    pub(super) fn admit(
        &mut self,
        batch: &BatchSummary,
        marker: Option<&EndTxn>,
        offsets: Range<Offset>,
        state: Option<ProducerState>,
    ) -> Result<SequenceCheck, ProducerError> {
        let Some(producer) = batch.producer else { return Ok(SequenceCheck::New) };
        let verdict = state.as_ref().map_or(Ok(SequenceCheck::New), |state| state.check(batch))?;
        if verdict == SequenceCheck::New {
            let mut state = state.unwrap_or_else(|| ProducerState::new(producer.epoch));
            match marker {
                Some(marker) => _ = state.apply_marker(marker),
                None => state.apply(batch, offsets.start),
            }

            self.producers.insert(producer.id, Assigned { state, end: offsets.end });
        }

        Ok(verdict)
    }

    /// Handles a written append. Drops the producer's entry if this was its last append in flight.
    pub(super) fn written(&mut self, id: ProducerId, end: Offset) {
        if let Entry::Occupied(assigned) = self.producers.entry(id)
            && assigned.get().end <= end
        {
            assigned.remove();
        }
    }

    /// Discards all entries after the in-flight appends have failed.
    pub(super) fn clear(&mut self) {
        self.producers.clear();
    }
}
