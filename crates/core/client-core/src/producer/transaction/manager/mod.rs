//! The state of a transactional producer, and its transitions on application calls and record failures.

mod steps;

use alloc::string::String;
use alloc::vec::Vec;

use ottla_collections::{OrdSet, Order as _};
use ottla_protocol::ErrorCode;

pub(in crate::producer) use self::steps::TransactionRequest;
use super::state::{TransactionError, TransactionState};
use crate::clock::Clock;
use crate::coordinator::Coordinator;
use crate::group::{GroupMetadata, PartitionOffset};
use crate::network::{Call, CoordinatorType};
use crate::producer::error::ProduceError;
use crate::producer::event::{TransactionEvent, TransactionProtocol};
use crate::producer::idempotence::ProducerIdAndEpoch;
use crate::topic::TopicPartition;

/// The state of the current transaction.
#[derive(Debug, Clone, Default)]
struct Transaction {
    /// Original protocol: the partitions that the coordinator has added.
    partitions: OrdSet<TopicPartition>,
    offsets: Option<PendingOffsets>,
    /// Whether a request was sent that may have opened the transaction at the coordinator.
    may_be_started: bool,
    /// Original protocol: whether the coordinator has confirmed that the transaction is open.
    is_started: bool,
    /// Whether the next transaction must not use this epoch.
    needs_new_epoch: bool,
}

#[derive(Debug, Clone)]
struct PendingOffsets {
    offsets: Vec<PartitionOffset>,
    group: GroupMetadata,
    /// Whether AddOffsetsToTxn is done or not needed.
    is_added: bool,
}

#[derive(Debug, Clone)]
pub(in crate::producer) struct TransactionManager {
    transactional_id: String,
    state: TransactionState,
    protocol: TransactionProtocol,
    identity: Option<ProducerIdAndEpoch>,
    /// Whether InitProducerId must complete before any other request. An epoch bump does not change `state`, so the
    /// application can add records to the next transaction in the meantime.
    needs_init: bool,
    current: Transaction,
    coordinator: Coordinator,
    group_coordinator: Coordinator,
    /// The id of the group that `group_coordinator` belongs to.
    group_id: String,
    is_in_flight: bool,
    failures: u32,
    retry_us: u64,
    closing_since_us: Option<u64>,
}

impl TransactionManager {
    pub(in crate::producer) fn new(transactional_id: String) -> Self {
        Self {
            transactional_id,
            state: TransactionState::Uninitialized,
            protocol: TransactionProtocol::Original,
            identity: None,
            needs_init: false,
            current: Transaction::default(),
            coordinator: Coordinator::new(CoordinatorType::Transaction),
            group_coordinator: Coordinator::new(CoordinatorType::Group),
            group_id: String::new(),
            is_in_flight: false,
            failures: 0,
            retry_us: 0,
            closing_since_us: None,
        }
    }

    pub(super) const fn state(&self) -> TransactionState {
        self.state
    }

    /// Returns the producer id and epoch, unless they are about to change.
    pub(in crate::producer) fn identity(&self) -> Option<ProducerIdAndEpoch> {
        if self.needs_init { None } else { self.identity }
    }

    /// Returns the producer id and epoch if the transaction can write to the partition.
    pub(in crate::producer) fn identity_for(&self, partition: &TopicPartition) -> Option<ProducerIdAndEpoch> {
        let identity = self.identity()?;
        (!self.needs_adding(partition)).then_some(identity)
    }

    /// Returns whether a transaction is open and can still commit.
    pub(super) const fn may_commit(&self) -> bool {
        matches!(self.state, TransactionState::InTransaction | TransactionState::Committing)
    }

    /// Marks the transaction as possibly started, and limits the request to the versions of the protocol in use.
    pub(in crate::producer) fn prepare_write(&mut self, call: Call) -> Call {
        self.current.may_be_started = true;
        self.protocol.limit(call)
    }

    /// Makes the next transaction use a new epoch. This is needed after a failed batch, which may have left a sequence
    /// gap, and after a request that got no response, which may still be in transit.
    pub(in crate::producer) const fn require_new_epoch(&mut self) {
        self.current.needs_new_epoch = true;
    }

    /// Updates the state after a record has failed, or after a request to add partitions or offsets to the transaction
    /// has failed.
    pub(in crate::producer) fn fail(&mut self, cause: ProduceError) -> Option<TransactionEvent> {
        if is_fatal(cause) {
            return self.fail_permanently(cause);
        }

        self.may_commit().then(|| {
            self.state = TransactionState::AbortRequired(cause);
            TransactionEvent::AbortRequired(cause)
        })
    }

    pub(super) fn init(&mut self) -> Result<(), TransactionError> {
        self.expect(TransactionState::Uninitialized)?;
        self.state = TransactionState::Initializing;
        self.needs_init = true;
        Ok(())
    }

    pub(super) fn begin(&mut self) -> Result<(), TransactionError> {
        self.expect(TransactionState::Ready).map(|()| self.state = TransactionState::InTransaction)
    }

    pub(super) fn send_offsets(
        &mut self,
        mut offsets: Vec<PartitionOffset>,
        group: GroupMetadata,
    ) -> Result<(), TransactionError> {
        self.expect(TransactionState::InTransaction)?;
        if self.current.offsets.is_some() {
            return Err(TransactionError::OffsetsPending);
        }

        offsets.order_by(|a, b| a.partition.cmp(&b.partition));
        let is_added = self.protocol == TransactionProtocol::V2;
        self.current.offsets = Some(PendingOffsets { offsets, group, is_added });
        Ok(())
    }

    pub(super) fn commit(&mut self) -> Result<(), TransactionError> {
        self.expect(TransactionState::InTransaction).map(|()| self.state = TransactionState::Committing)
    }

    pub(super) fn abort(&mut self) -> Result<(), TransactionError> {
        if !matches!(self.state, TransactionState::AbortRequired(_)) {
            self.expect(TransactionState::InTransaction)?;
        }
        self.state = TransactionState::Aborting;
        Ok(())
    }

    /// Aborts the open transaction unless it is being committed. Gives up after `timeout_ms`.
    pub(super) fn close(&mut self, clock: &mut Clock, timeout_ms: u32) -> Option<TransactionEvent> {
        let since_us = *self.closing_since_us.get_or_insert(clock.now_us());
        if self.state.is_open() && self.state != TransactionState::Committing {
            self.state = TransactionState::Aborting;
        }

        let gives_up = self.state == TransactionState::Initializing
            || (self.state.is_open() && clock.has_elapsed(since_us, timeout_ms));
        gives_up.then(|| self.fail_permanently(ProduceError::Closed)).flatten()
    }

    fn fail_permanently(&mut self, cause: ProduceError) -> Option<TransactionEvent> {
        (!matches!(self.state, TransactionState::Fatal(_))).then(|| {
            self.state = TransactionState::Fatal(cause);
            self.identity = None;
            self.needs_init = false;
            TransactionEvent::Fatal(cause)
        })
    }

    fn needs_adding(&self, partition: &TopicPartition) -> bool {
        self.protocol == TransactionProtocol::Original && !self.current.partitions.contains(partition)
    }

    fn expect(&self, state: TransactionState) -> Result<(), TransactionError> {
        if self.state == state { Ok(()) } else { Err(TransactionError::in_state(self.state)) }
    }
}

/// Returns whether the error is permanent, so that aborting the transaction does not help. A partition leader's
/// `INVALID_PRODUCER_EPOCH` is not fatal, because only the coordinator knows whether the producer is fenced (KIP-588).
const fn is_fatal(cause: ProduceError) -> bool {
    matches!(
        cause,
        ProduceError::Request(
            ErrorCode::ProducerFenced
                | ErrorCode::InvalidProducerIdMapping
                | ErrorCode::TransactionalIdAuthorizationFailed
                | ErrorCode::ClusterAuthorizationFailed
                | ErrorCode::UnsupportedVersion
        )
    )
}
