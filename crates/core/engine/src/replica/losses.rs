//! Reports that a new leader may lack committed records, and keeps the transactions that have lost their markers from
//! being committed (ADR 0044).

use ottla_extension::loss::{Loss, LossCause, Losses};
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LeaderEpoch, Offset, PartitionEpoch, Timestamp};
use ottla_protocol::records::{BatchSummary, EndTxn, TransactionResult};
use ottla_storage_api::log::{FlushScope, LogState, ProducerState, SequenceCheck};

use super::Replica;
use super::state::acks::AppendError;
use super::state::role::IsrOutcome;
use super::state::verifications::{Marker, TransactionCheck};

/// What a replica knows about lost records.
#[derive(Debug)]
pub(super) struct LossState {
    /// The partition's losses in the metadata.
    pub(super) recorded: Losses,
    /// Why this log may have lost its end. That is a loss only if the replica leads before it has caught up.
    suspicion: Option<LossCause>,
    /// The partition epoch in which a loss was last reported. The controller's answer holds for that whole epoch.
    reported_in: Option<PartitionEpoch>,
}

impl LossState {
    pub(super) const fn new(recorded: Losses) -> Self {
        Self { recorded, suspicion: None, reported_in: None }
    }

    /// Returns the strongest evidence of a loss that the metadata has no offset for.
    fn unreported_cause(&self) -> Option<LossCause> {
        self.suspicion.max(self.recorded.pending().map(|pending| pending.cause))
    }
}

impl Replica {
    /// Notes whether a log that has just been opened may have lost its end.
    pub(crate) fn suspect_loss(&mut self, state: &LogState, is_after_crash: bool) {
        // A power loss can take the storage's marker too.
        let was_unflushed = state.was_unflushed || self.config.log.flush_scope == FlushScope::Essential;
        let unflushed = (is_after_crash && was_unflushed).then_some(LossCause::Unflushed);
        self.losses.suspicion = state.lost_below.map(LossCause::MissingRecords).or(unflushed);
    }

    /// Drops the suspicion if this follower has fetched what it lacked, or all that its leader has committed.
    pub(crate) fn on_served_by_leader(&mut self, high_watermark: Offset) {
        let needed = match self.losses.suspicion {
            Some(LossCause::MissingRecords(end)) => end.min(high_watermark),
            Some(LossCause::Unflushed | LossCause::UncleanElection) | None => high_watermark,
        };

        if self.next_offset() >= needed {
            self.losses.suspicion = None;
        }
    }

    /// Returns the partition's losses whose offset is known.
    pub(crate) fn losses(&self) -> &[Loss] {
        self.losses.recorded.reported()
    }

    /// Returns whether this replica leads, and has to tell the controller about a loss.
    pub(crate) fn has_loss_to_report(&self) -> bool {
        self.losses.unreported_cause().is_some()
            && self.is_leader()
            && self.losses.reported_in != Some(self.role.partition_epoch())
    }

    /// Returns the loss to send with an ISR proposal, if there is one.
    pub(super) fn report_loss(&mut self, now: Timestamp) -> Option<Loss> {
        let cause = self.losses.unreported_cause()?;
        self.losses.reported_in = Some(self.role.partition_epoch());

        // An earlier leader may have failed before it could report the loss.
        let leader_epoch = self.losses.recorded.pending().map_or(self.leader_epoch(), |pending| pending.leader_epoch);
        let previous = LeaderEpoch::from_wire(leader_epoch.get() - 1).and_then(|epoch| self.end_offset_for(epoch));
        let offset = previous.map_or(self.role.epoch_start(), |previous| previous.end_offset);

        Some(Loss { leader_epoch, offset, cause, detected_at: now })
    }

    /// Handles the outcome of a proposal that may have had a loss. Apache Kafka's controller accepts it too.
    pub(super) fn on_loss_outcome(&mut self, based_on: PartitionEpoch, outcome: &IsrOutcome) {
        if let IsrOutcome::Changed { partition_epoch, .. } = outcome
            && self.losses.reported_in == Some(based_on)
        {
            self.losses.suspicion = None;
            self.losses.reported_in = Some(*partition_epoch);
        }
    }

    /// Rejects a batch that would continue a transaction whose marker may have been lost.
    ///
    /// Without KIP-890, a producer's transactions share an epoch. So the batch may begin the next one, whose commit
    /// would include the records of an aborted one. After this error, the producer aborts.
    pub(super) fn check_continuation(
        &self,
        batch: &BatchSummary,
        check: &TransactionCheck,
        state: &ProducerState,
    ) -> Result<(), AppendError> {
        let Some(first_offset) = state.current_txn_first_offset else { return Ok(()) };
        let is_suspect = self.losses.suspicion.is_some_and(LossCause::affects_transactions);
        if !is_suspect && !self.losses.recorded.may_have_lost_transactions_after(first_offset) {
            return Ok(());
        }

        let has_own_epoch = matches!(check, TransactionCheck::Verified { starts_at_zero: true, .. });
        let is_continuation = !batch.is_control
            && batch.producer.is_some_and(|producer| producer.epoch == state.epoch)
            && state.check(batch) == Ok(SequenceCheck::New);
        if has_own_epoch || !is_continuation || first_offset >= self.role.epoch_start() {
            return Ok(());
        }

        let detail = "The partition may have lost records since this transaction began. Abort it, and try again";
        Err(AppendError { code: ErrorCode::OutOfOrderSequenceNumber, detail: Some(detail.into()) })
    }
}

/// Returns the marker that aborts a producer's open transaction, if `batch` shows that its own marker was lost.
///
/// A coordinator lets a producer write in a new epoch only once the earlier transactions have their markers. Whether
/// the lost one was a commit is unknown, and aborted records must never become visible.
pub(super) fn abort_of_abandoned(batch: &BatchSummary, state: &ProducerState, now: Timestamp) -> Option<Marker> {
    state.current_txn_first_offset?;
    let producer = batch.producer?;

    // The transaction's own marker may have the next epoch (KIP-890).
    let last_own_epoch = i32::from(state.epoch.get()) + i32::from(batch.is_control);
    if i32::from(producer.epoch.get()) <= last_own_epoch {
        return None;
    }

    let end = EndTxn {
        producer_id: producer.id,
        producer_epoch: state.epoch,
        coordinator_epoch: state.coordinator_epoch.unwrap_or(0),
        timestamp: now,
    };
    Some(Marker { end, result: TransactionResult::Abort, has_bumped_epoch: false })
}
