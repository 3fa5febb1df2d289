//! Sends the requests of a transaction to the coordinators, one at a time, and applies their responses.
//!
//! | step | original protocol | `transaction.version=2` |
//! |---|---|---|
//! | first write to a partition | AddPartitionsToTxn, then Produce | Produce |
//! | offsets | AddOffsetsToTxn, then TxnOffsetCommit | TxnOffsetCommit |
//! | commit or abort | EndTxn | EndTxn, which returns the next epoch |
//! | after a failed batch or a lost response | InitProducerId, for the next epoch (KIP-360) | |

use alloc::vec::Vec;
use core::mem;

use ottla_protocol::ErrorCode;
use ottla_protocol::messages::{ApiKey, RequestBody};

use super::super::requests::{self, Sender};
use super::super::state::TransactionState;
use super::{PendingOffsets, TransactionManager};
use crate::coordinator::Coordinator;
use crate::error::INCOMPLETE_RESPONSE;
use crate::network::{Call, CoordinatorType, Network, Response};
use crate::producer::Request;
use crate::producer::config::ProducerConfig;
use crate::producer::error::ProduceError;
use crate::producer::event::{TransactionEvent, TransactionProtocol};
use crate::producer::idempotence::ProducerIdAndEpoch;
use crate::topic::TopicPartition;

/// The backoff after `CONCURRENT_TRANSACTIONS`, which usually lasts only until the previous markers are written.
const CONCURRENT_BACKOFF_MS: u32 = 20;

#[derive(Debug, Clone)]
pub(in crate::producer) enum TransactionRequest {
    FindCoordinator(CoordinatorType),
    Step(Step),
}

/// A request that advances the state machine.
#[derive(Debug, Clone)]
pub(in crate::producer) enum Step {
    InitProducerId,
    AddPartitions(Vec<TopicPartition>),
    AddOffsets,
    CommitOffsets,
    End,
}

impl TransactionManager {
    /// Sends the next request, if one is due. `batched` lists the partitions that have batches, in sorted order.
    /// `has_records` is true if any record is still buffered or in flight.
    pub(in super::super) fn advance(
        &mut self,
        network: &mut Network<Request>,
        config: &ProducerConfig,
        batched: &[&TopicPartition],
        has_records: bool,
    ) -> Option<TransactionEvent> {
        if self.is_in_flight {
            return None;
        }

        let step = self.next_step(batched, has_records)?;
        if matches!(step, Step::End) && !self.current.may_be_started {
            return Some(self.end_transaction());
        }

        if network.clock.is_due(self.retry_us) {
            self.send(network, config, step);
        }

        None
    }

    pub(in super::super) fn handle_response(
        &mut self,
        network: &mut Network<Request>,
        request: TransactionRequest,
        response: Response,
    ) -> Option<TransactionEvent> {
        let step = match request {
            TransactionRequest::FindCoordinator(kind) => return self.handle_lookup(network, kind, response),
            TransactionRequest::Step(step) => step,
        };

        self.is_in_flight = false;
        if matches!(self.state, TransactionState::Fatal(_)) {
            return None;
        }

        self.current.needs_new_epoch |= response.is_err() && !matches!(step, Step::InitProducerId);
        let result = response.and_then(|body| requests::result_of(&body));
        self.coordinator_mut(step.coordinator()).observe(network, result.err());

        match result.and_then(|identity| self.complete(&step, identity)) {
            Ok(event) => {
                self.failures = 0;
                event
            }
            Err(error) => self.handle_error(network, &step, error),
        }
    }

    fn next_step(&self, batched: &[&TopicPartition], has_records: bool) -> Option<Step> {
        if self.needs_init {
            return Some(Step::InitProducerId);
        }

        if self.may_commit() {
            let new: Vec<_> = batched.iter().copied().filter(|it| self.needs_adding(it)).cloned().collect();
            if !new.is_empty() {
                return Some(Step::AddPartitions(new));
            }
            if let Some(pending) = &self.current.offsets {
                return Some(if pending.is_added { Step::CommitOffsets } else { Step::AddOffsets });
            }
        }

        let is_ending = matches!(self.state, TransactionState::Committing | TransactionState::Aborting);
        (is_ending && !has_records).then_some(Step::End)
    }

    fn send(&mut self, network: &mut Network<Request>, config: &ProducerConfig, step: Step) {
        let kind = step.coordinator();
        let lookup = Request::Transaction(TransactionRequest::FindCoordinator(kind));
        let peer = match (kind, &self.current.offsets) {
            (CoordinatorType::Group, Some(PendingOffsets { group, .. })) => {
                if self.group_id != group.group_id {
                    self.group_id.clone_from(&group.group_id);
                    self.group_coordinator.mark_unknown(network);
                }
                self.group_coordinator.connect(network, &self.group_id, lookup)
            }
            _ => self.coordinator.connect(network, &self.transactional_id, lookup),
        };

        let Some(peer) = peer else { return };
        if self.state == TransactionState::Initializing {
            self.protocol = TransactionProtocol::negotiate(network, peer, config);
        }

        let body = self.request(&step, config);
        let mut call = Call::new(peer, body.api_key());
        if call.api == ApiKey::TxnOffsetCommit
            && let Some(pending) = &self.current.offsets
        {
            call = call.by_name_if(pending.offsets.iter().any(|it| it.topic_id.is_none()));
        }

        if !self.needs_init {
            call = self.prepare_write(call);
        }

        self.is_in_flight = true;
        network.send(call, Request::Transaction(TransactionRequest::Step(step)), |_| body);
    }

    fn request(&self, step: &Step, config: &ProducerConfig) -> RequestBody {
        let sender = Sender::new(&self.transactional_id, self.identity);
        let pending = || self.current.offsets.as_ref().expect("`next_step` sends offsets only while some are pending");
        match step {
            Step::InitProducerId => sender.init_producer_id(config.transaction_timeout_ms).into(),
            Step::AddPartitions(partitions) => sender.add_partitions(partitions).into(),
            Step::AddOffsets => sender.add_offsets(&pending().group).into(),
            Step::CommitOffsets => sender.commit_offsets(&pending().offsets, &pending().group).into(),
            Step::End => sender.end(self.state == TransactionState::Committing).into(),
        }
    }

    /// Applies a successful response. `identity` is the producer id and epoch in it, if any.
    fn complete(
        &mut self,
        step: &Step,
        identity: Option<ProducerIdAndEpoch>,
    ) -> Result<Option<TransactionEvent>, ErrorCode> {
        Ok(match step {
            Step::InitProducerId => {
                let (producer_id, epoch) = identity.ok_or(INCOMPLETE_RESPONSE)?;
                self.identity = identity;
                self.needs_init = false;

                (self.state == TransactionState::Initializing).then(|| {
                    self.state = TransactionState::Ready;
                    TransactionEvent::Initialized { producer_id, epoch, protocol: self.protocol }
                })
            }
            Step::AddPartitions(partitions) => {
                self.current.partitions.extend(partitions.iter().cloned());
                self.current.is_started = true;
                None
            }
            Step::AddOffsets => {
                self.current.offsets.iter_mut().for_each(|pending| pending.is_added = true);
                self.current.is_started = true;
                None
            }
            Step::CommitOffsets => {
                self.current.offsets = None;
                self.may_commit().then_some(TransactionEvent::OffsetsSent)
            }
            Step::End => {
                if self.protocol == TransactionProtocol::V2 {
                    self.identity = Some(identity.ok_or(INCOMPLETE_RESPONSE)?);
                }
                Some(self.end_transaction())
            }
        })
    }

    fn handle_error(
        &mut self,
        network: &mut Network<Request>,
        step: &Step,
        error: ErrorCode,
    ) -> Option<TransactionEvent> {
        // Do not retry an offset commit for a deleted topic, although these errors are retriable. Offset commits have
        // no `delivery.timeout.ms`, so the retries would never end.
        let is_deleted = matches!(step, Step::CommitOffsets)
            && matches!(error, ErrorCode::UnknownTopicId | ErrorCode::UnknownTopicOrPartition);
        if error.is_retriable() && !is_deleted {
            self.failures = self.failures.saturating_add(1);
            self.retry_us = if error == ErrorCode::ConcurrentTransactions {
                network.clock.schedule_after(CONCURRENT_BACKOFF_MS)
            } else {
                network.retry_at(self.failures)
            };

            return None;
        }

        // Older versions of the transaction coordinator's APIs report fencing with this error (KIP-588).
        let is_fenced = error == ErrorCode::InvalidProducerEpoch && step.coordinator() == CoordinatorType::Transaction;
        let cause = ProduceError::Request(if is_fenced { ErrorCode::ProducerFenced } else { error });

        let is_aborting = self.state == TransactionState::Aborting;
        let is_unconfirmed = self.protocol == TransactionProtocol::Original && !self.current.is_started;
        match step {
            // No request has opened the transaction, so there is nothing to abort.
            Step::End if is_aborting && is_unconfirmed && error == ErrorCode::InvalidTxnState => {
                Some(self.end_transaction())
            }
            Step::End if !is_aborting && error == ErrorCode::TransactionAbortable => self.fail(cause),
            Step::InitProducerId | Step::End => self.fail_permanently(cause),
            Step::AddPartitions(_) | Step::AddOffsets | Step::CommitOffsets => self.fail(cause),
        }
    }

    fn handle_lookup(
        &mut self,
        network: &mut Network<Request>,
        kind: CoordinatorType,
        response: Response,
    ) -> Option<TransactionEvent> {
        let result = self.coordinator_mut(kind).handle_response(network, response);
        let cause = ProduceError::Request(result.err().filter(|error| !error.is_retriable())?);
        match kind {
            CoordinatorType::Transaction => self.fail_permanently(cause),
            CoordinatorType::Group if self.current.offsets.is_some() => self.fail(cause),
            CoordinatorType::Group => None,
        }
    }

    fn end_transaction(&mut self) -> TransactionEvent {
        let ended = mem::take(&mut self.current);
        self.needs_init = ended.needs_new_epoch && self.protocol == TransactionProtocol::Original;
        let was_committing = mem::replace(&mut self.state, TransactionState::Ready) == TransactionState::Committing;
        if was_committing { TransactionEvent::Committed } else { TransactionEvent::Aborted }
    }

    const fn coordinator_mut(&mut self, kind: CoordinatorType) -> &mut Coordinator {
        match kind {
            CoordinatorType::Group => &mut self.group_coordinator,
            CoordinatorType::Transaction => &mut self.coordinator,
        }
    }
}

impl Step {
    const fn coordinator(&self) -> CoordinatorType {
        if matches!(self, Self::CommitOffsets) { CoordinatorType::Group } else { CoordinatorType::Transaction }
    }
}
