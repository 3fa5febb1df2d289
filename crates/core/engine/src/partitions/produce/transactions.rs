//! Checks a Produce request's transactional batches with the transaction coordinator before they are appended
//! (KIP-890).

use alloc::format;
use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::ProducerIdAndEpoch;
use ottla_protocol::records::ProducerBatch;

use super::PendingProduce;
use crate::calls::verifier::{ClientProtocol, Verdicts, Verification, VerificationError, WriteRequest};
use crate::context::Context;
use crate::replica::{Replicas, TransactionCheck};

/// The first Produce version in which the partition leader, instead of the producer, adds partitions to the
/// transaction.
const FIRST_VERSION_WITH_IMPLICIT_ADD: i16 = 12;

impl PendingProduce {
    /// Decides how each transactional batch is checked. Returns the verification that the request must wait for, if
    /// any.
    pub(super) fn prepare_transaction(
        &mut self,
        replicas: &mut Replicas,
        cx: &mut Context<'_>,
    ) -> Option<Verification> {
        let mut batches: Vec<(usize, ProducerBatch)> = Vec::new();
        for (index, slot) in self.slots.iter().enumerate() {
            if let Some(summary) = slot.summary()
                && summary.is_transactional
                && let Some(producer) = summary.producer
            {
                batches.push((index, producer));
            }
        }

        let producer = batches.first().map(|(_, it)| ProducerIdAndEpoch { id: it.id, epoch: it.epoch })?;
        let has_one_producer = batches.iter().all(|(_, it)| (it.id, it.epoch) == (producer.id, producer.epoch));
        let transactional_id = match self.transactional_id.take() {
            Some(id) if has_one_producer => id,
            Some(_) => return self.reject_all(ErrorCode::InvalidProducerIdMapping, cx),
            None => return self.reject_all(ErrorCode::TransactionalIdAuthorizationFailed, cx),
        };

        self.producer = Some(producer);
        let protocol = self.protocol();
        if !protocol.needs_coordinator(cx.config) {
            return None;
        }

        let mut partitions = Vec::new();
        for (index, batch) in batches {
            let slot = &mut self.slots[index];
            let Some(replica) = slot.log.and_then(|log| replicas.get_mut(log)) else { continue };
            let guard = replica.begin_verification(producer, batch.base_sequence, cx.now.mono);
            slot.check = TransactionCheck::Verified { guard, starts_at_zero: protocol == ClientProtocol::ImplicitAdd };

            if guard.is_some() {
                partitions.push(replica.name.clone());
            }
        }

        let requester = WriteRequest::Produce(self.id);
        let started_at = cx.now.mono;
        (!partitions.is_empty()).then_some(Verification {
            requester,
            transactional_id,
            producer,
            protocol,
            partitions,
            started_at,
        })
    }

    /// Fails the partitions that the coordinator did not verify.
    pub(super) fn apply_verdicts(&mut self, verdicts: Verdicts, replicas: &mut Replicas, cx: &mut Context<'_>) {
        let guarded = self.slots.iter().enumerate().filter_map(|(index, slot)| match slot.check {
            TransactionCheck::Verified { guard, .. } => Some((index, slot.log?, guard?)),
            TransactionCheck::None | TransactionCheck::Marker(_) => None,
        });

        for ((slot, log, guard), verdict) in guarded.collect::<Vec<_>>().into_iter().zip(verdicts) {
            match verdict {
                Ok(()) => {}
                Err(VerificationError::Unavailable(code)) => self.reject_unverified(slot, code, cx),
                Err(VerificationError::Rejected(code)) => {
                    if let Some((replica, producer)) = replicas.get_mut(log).zip(self.producer) {
                        replica.cancel_verification(producer, guard);
                    }
                    self.reject(slot, code, cx);

                    let is_not_added = code == ErrorCode::InvalidTxnState;
                    self.set_error_message(slot, is_not_added.then_some("Partition was not added to the transaction"));
                }
            }
        }
    }

    /// Fails a partition so that the producer retries. Kafka uses NOT_ENOUGH_REPLICAS for this, because every client
    /// retries that error without refreshing its metadata. But if this broker may have been fenced, only a refresh
    /// finds its successor.
    pub(super) fn reject_for_retry(&mut self, slot: usize, message: &str, cx: &mut Context<'_>) {
        let code = if cx.may_be_fenced { ErrorCode::NotLeaderOrFollower } else { ErrorCode::NotEnoughReplicas };
        self.reject(slot, code, cx);
        self.set_error_message(slot, Some(message));
    }

    pub(super) fn reject_unverified(&mut self, slot: usize, reason: ErrorCode, cx: &mut Context<'_>) {
        let message = format!("Unable to verify that the partition is in the transaction: {}", reason.name());
        self.reject_for_retry(slot, &message, cx);
    }

    fn reject_all(&mut self, code: ErrorCode, cx: &mut Context<'_>) -> Option<Verification> {
        (0..self.slots.len()).for_each(|slot| self.reject(slot, code, cx));
        None
    }

    const fn protocol(&self) -> ClientProtocol {
        ClientProtocol::of(self.version, FIRST_VERSION_WITH_IMPLICIT_ADD)
    }
}
