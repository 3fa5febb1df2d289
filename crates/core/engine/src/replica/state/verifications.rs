//! The leader's checks on transactional batches and markers (KIP-890, KIP-1228).
//!
//! The first batch of a transaction is appended only after the coordinator has verified that the partition belongs to
//! the transaction. The transaction may end while the coordinator's response is in flight. To detect this, the leader
//! creates a [`Guard`] when the verification starts, and the producer's next marker invalidates that guard.
//!
//! An idempotent producer has no coordinator. If its first batch needs a verification, its own retry provides it.

use ottla_collections::OrdMap;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{ProducerEpoch, ProducerId, ProducerIdAndEpoch, Sequence};
use ottla_protocol::records::{BatchSummary, EndTxn, ProducerBatch, TransactionResult};
use ottla_storage_api::log::{ProducerState, SequenceCheck};

use super::acks::AppendError;
use crate::primitives::time::Mono;

/// How long a verification is kept if it does not lead to an append.
const VERIFICATION_EXPIRY_MS: i64 = 10 * 60 * 1000;

/// Identifies a verification, which stays valid until the producer's next marker or the next leader epoch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Guard(u64);

/// A marker to append.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Marker {
    pub(crate) end: EndTxn,
    pub(crate) result: TransactionResult,
    /// Whether the marker's producer epoch is one higher than its transaction's epoch, as with `transaction.version` 2.
    pub(crate) has_bumped_epoch: bool,
}

/// The check that a batch must pass in addition to the producer's epoch and sequence.
#[derive(Debug, Clone, Copy)]
pub(crate) enum TransactionCheck {
    /// The batch is not transactional, or verification is disabled.
    None,
    /// The producer's transaction must be open on this partition, or `guard` must still be valid.
    Verified {
        guard: Option<Guard>,
        /// Whether the producer resets its sequences in every transaction, as with `transaction.version` 2.
        starts_at_zero: bool,
    },
    Marker(Marker),
}

impl TransactionCheck {
    /// Returns the content of the batch, if it is a marker.
    pub(crate) const fn marker(&self) -> Option<&EndTxn> {
        if let Self::Marker(marker) = self { Some(&marker.end) } else { None }
    }
}

/// The verifications of the current leader epoch that have not led to an append yet.
#[derive(Debug, Default)]
pub(crate) struct Verifications {
    /// The key includes the producer epoch, so that a request with a wrong epoch cannot affect the verification for the
    /// current epoch.
    pending: OrdMap<(ProducerId, ProducerEpoch), Verification>,
    last_guard: u64,
}

#[derive(Debug)]
struct Verification {
    guard: Guard,
    /// The lowest base sequence among the batches that have waited for this verification. The first batch of an unknown
    /// producer must not start above this sequence. This rule matters when a batch fails because the coordinator is
    /// unavailable: without the rule, the producer's next batch could be appended before the retry.
    lowest_sequence: Option<Sequence>,
    since: Mono,
}

impl Verifications {
    pub(crate) fn clear(&mut self) {
        self.pending.clear();
    }

    fn insert(&mut self, key: (ProducerId, ProducerEpoch), base_sequence: Option<Sequence>, now: Mono) -> Guard {
        let verification = self.pending.entry(key).or_insert_with(|| {
            self.last_guard += 1;
            Verification { guard: Guard(self.last_guard), lowest_sequence: base_sequence, since: now }
        });
        verification.lowest_sequence = verification.lowest_sequence.min(base_sequence);
        verification.guard
    }

    /// Checks a batch from an idempotent producer that this partition does not know.
    ///
    /// If the batch does not start at sequence 0, either the producer's state has expired, or the batch has overtaken
    /// an earlier one, which could then never be appended (KAFKA-15591). Producers retry their oldest batch first, so
    /// the batch is accepted when it arrives for the second time. The error is NOT_ENOUGH_REPLICAS, because every
    /// client retries it, whereas OUT_OF_ORDER_SEQUENCE_NUMBER is fatal for librdkafka.
    pub(crate) fn check_first_batch(&mut self, batch: &BatchSummary, now: Mono) -> Result<(), AppendError> {
        let Some(ProducerBatch { id, epoch, base_sequence }) = batch.producer else { return Ok(()) };
        if batch.is_transactional || base_sequence <= Some(Sequence::new(0)) {
            return Ok(());
        }

        let is_retry = self.pending.get(&(id, epoch)).is_some_and(|pending| pending.lowest_sequence == base_sequence);
        if is_retry {
            return Ok(());
        }

        self.insert((id, epoch), base_sequence, now);
        let detail = "The partition has no earlier batch from this producer, and accepts this one on a retry";
        Err(AppendError { code: ErrorCode::NotEnoughReplicas, detail: Some(detail.into()) })
    }

    /// Drops the verifications that a newly appended batch uses or invalidates.
    pub(crate) fn on_appended(&mut self, batch: &BatchSummary, check: &TransactionCheck) {
        if self.pending.is_empty() {
            return;
        }

        let Some(producer) = batch.producer else { return };
        let last_epoch = match check {
            // The marker carries the epoch of the next transaction. The producer may already have begun that
            // transaction, so keep the verification for the marker's epoch.
            TransactionCheck::Marker(marker) if marker.has_bumped_epoch => producer.epoch.get().saturating_sub(1),
            TransactionCheck::Marker(_) => i16::MAX,
            TransactionCheck::None | TransactionCheck::Verified { .. } => producer.epoch.get(),
        };

        let first = (producer.id, ProducerEpoch::new(i16::MIN));
        let last = (producer.id, ProducerEpoch::new(last_epoch));
        while let Some(key) = self.pending.range(first..=last).next().map(|(key, _)| *key) {
            self.pending.remove(&key);
        }
    }

    /// Starts the verification of a producer's batch. Returns `None` if no verification is needed: the transaction is
    /// already open on this partition, or the append will fail anyway because the epoch is stale.
    pub(crate) fn begin(
        &mut self,
        producer: ProducerIdAndEpoch,
        base_sequence: Option<Sequence>,
        state: Option<&ProducerState>,
        now: Mono,
    ) -> Option<Guard> {
        if state.is_some_and(|state| producer.epoch < state.epoch || is_open(state, producer.epoch)) {
            return None;
        }
        Some(self.insert((producer.id, producer.epoch), base_sequence, now))
    }

    /// Forgets a verification that the coordinator has rejected.
    pub(crate) fn cancel(&mut self, producer: ProducerIdAndEpoch, guard: Guard) {
        let key = (producer.id, producer.epoch);
        if self.pending.get(&key).is_some_and(|it| it.guard == guard) {
            self.pending.remove(&key);
        }
    }

    pub(crate) fn contains(&self, producer: ProducerIdAndEpoch) -> bool {
        self.pending.contains_key(&(producer.id, producer.epoch))
    }

    pub(crate) fn len(&self) -> usize {
        self.pending.len()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.pending.is_empty()
    }

    pub(crate) fn expire(&mut self, now: Mono) {
        self.pending.retain(|_, it| now < it.since.plus_ms(VERIFICATION_EXPIRY_MS));
    }

    /// Fails with CONCURRENT_TRANSACTIONS if a batch's verification is outdated. A retry gets a new verification.
    pub(crate) fn check_transaction(
        &self,
        batch: &BatchSummary,
        check: &TransactionCheck,
        state: Option<&ProducerState>,
    ) -> Result<(), ErrorCode> {
        if !batch.is_transactional {
            return Ok(());
        }
        let Some(producer) = batch.producer else { return Ok(()) };

        match *check {
            TransactionCheck::None => Ok(()),
            TransactionCheck::Marker(marker) => check_marker(&marker, producer.epoch, state),
            TransactionCheck::Verified { guard, starts_at_zero } => {
                if !opens_transaction(batch, producer.epoch, state) {
                    return Ok(());
                }

                let pending = self.pending.get(&(producer.id, producer.epoch));
                let Some(verification) = pending.filter(|pending| Some(pending.guard) == guard) else {
                    return Err(ErrorCode::ConcurrentTransactions);
                };

                let first_sequence = if starts_at_zero { Some(Sequence::new(0)) } else { verification.lowest_sequence };
                let has_overtaken = state.is_none() && producer.base_sequence > first_sequence;
                if has_overtaken { Err(ErrorCode::OutOfOrderSequenceNumber) } else { Ok(()) }
            }
        }
    }
}

/// Rejects a marker with `epoch` that is stale, or that would end a later transaction than its own.
fn check_marker(marker: &Marker, epoch: ProducerEpoch, state: Option<&ProducerState>) -> Result<(), ErrorCode> {
    let Some(state) = state else { return Ok(()) };
    state.check_marker(&marker.end).map_err(|error| error.code())?;

    // A marker with a bumped epoch ends a transaction of the previous epoch. If a transaction is open in the marker's
    // own epoch, the marker is late. Epoch `i16::MAX` is exempt because it cannot be bumped, so a transaction and its
    // marker have the same epoch.
    let is_late = marker.has_bumped_epoch && is_open(state, epoch) && epoch.get() < i16::MAX;
    if is_late { Err(ErrorCode::InvalidProducerEpoch) } else { Ok(()) }
}

/// Returns whether a batch with `epoch` is the first of a transaction on this partition. A duplicate is not, and
/// neither is a batch that its stale epoch will fail.
fn opens_transaction(batch: &BatchSummary, epoch: ProducerEpoch, state: Option<&ProducerState>) -> bool {
    let Some(state) = state else { return true };
    let is_duplicate = state.check(batch).is_ok_and(|result| result != SequenceCheck::New);
    epoch >= state.epoch && !is_open(state, epoch) && !is_duplicate
}

/// Returns whether the producer has an open transaction in this epoch.
fn is_open(state: &ProducerState, epoch: ProducerEpoch) -> bool {
    state.current_txn_first_offset.is_some() && state.epoch == epoch
}
