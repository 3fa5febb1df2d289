//! The states, events and errors of a transactional producer.

use ottla_protocol::ids::{ProducerEpoch, ProducerId};
use thiserror::Error;

use crate::producer::event::ProduceError;

/// The state of a transactional producer.
///
/// | state | call or event | next |
/// |---|---|---|
/// | `Uninitialized` | `init_transactions` | `Initializing`, then `Ready` |
/// | `Ready` | `begin_transaction` | `InTransaction` |
/// | `InTransaction` | `send`, `send_offsets_to_transaction` | `InTransaction` |
/// | `InTransaction` | `commit_transaction` | `Committing`, then `Ready` |
/// | `InTransaction`, `Committing` | a record or an offset commit fails | `AbortRequired` |
/// | `InTransaction`, `AbortRequired` | `abort_transaction` | `Aborting`, then `Ready` |
/// | any | the producer is fenced, or gets another error that an abort cannot clear | `Fatal` |
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TransactionState {
    /// `init_transactions` has not been called.
    Uninitialized,
    /// The producer is waiting for its producer id and epoch.
    Initializing,
    /// A transaction can begin.
    Ready,
    /// A transaction is open and accepts records and offsets.
    InTransaction,
    /// The transaction is being committed. The application cannot abort it, because the commit may already have taken
    /// effect.
    Committing,
    /// The transaction cannot be committed because of the given error.
    AbortRequired(ProduceError),
    /// The transaction is being aborted.
    Aborting,
    /// The producer can no longer be used because of the given error.
    Fatal(ProduceError),
}

impl TransactionState {
    /// Returns whether a transaction has begun, and the producer has yet to end it.
    #[must_use]
    pub const fn is_open(self) -> bool {
        matches!(self, Self::InTransaction | Self::Committing | Self::AbortRequired(_) | Self::Aborting)
    }
}

/// The protocol that a producer uses for transactions.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TransactionProtocol {
    /// The producer adds each partition to the transaction before it writes to it, and consecutive transactions share
    /// an epoch (KIP-98).
    Original,
    /// The brokers add the partitions, and every transaction has its own epoch (KIP-890, `transaction.version=2`).
    V2,
}

/// The outcome of a transactional call, or an error that affects the transaction.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TransactionEvent {
    /// `init_transactions` has completed. Earlier producers with this transactional id are fenced, and their last
    /// transaction has ended.
    Initialized {
        /// The producer id.
        producer_id: ProducerId,
        /// The producer's first epoch.
        epoch: ProducerEpoch,
        /// The protocol of all transactions of this producer.
        protocol: TransactionProtocol,
    },
    /// `send_offsets_to_transaction` has completed. The offsets take effect if the transaction commits.
    OffsetsSent,
    /// The transaction is committed. Consumers see its records once the coordinator has written the markers.
    Committed,
    /// The transaction is aborted.
    Aborted,
    /// The transaction cannot be committed. Call `abort_transaction`, after which the producer can be used again. A
    /// pending `send_offsets_to_transaction` or `commit_transaction` gets no other event.
    AbortRequired(ProduceError),
    /// The producer must be closed. `PRODUCER_FENCED` means that another producer has taken over the transactional id,
    /// or that a transaction exceeded `transaction.timeout.ms`. A pending call gets no other event. A pending commit
    /// may still have taken effect.
    Fatal(ProduceError),
}

/// The reason that a transactional call was rejected. A rejected call has no effect.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum TransactionError {
    /// The producer has no `transactional.id`.
    #[error("the producer is not transactional: set transactional.id")]
    NotTransactional,
    /// The call is not valid in this state.
    #[error("the call is not valid in the state {0:?}")]
    InvalidState(TransactionState),
    /// An earlier `send_offsets_to_transaction` has not completed.
    #[error("earlier offsets are still being sent: wait for OffsetsSent")]
    OffsetsPending,
    /// The transaction has failed, and only `abort_transaction` is valid.
    #[error("the transaction must be aborted: {0}")]
    AbortRequired(ProduceError),
    /// The producer has failed permanently, or is closed.
    #[error("the producer can no longer be used: {0}")]
    Fatal(ProduceError),
}

impl TransactionError {
    /// Returns the error for a call that `state` does not allow.
    pub(super) const fn in_state(state: TransactionState) -> Self {
        match state {
            TransactionState::AbortRequired(cause) => Self::AbortRequired(cause),
            TransactionState::Fatal(cause) => Self::Fatal(cause),
            TransactionState::Uninitialized
            | TransactionState::Initializing
            | TransactionState::Ready
            | TransactionState::InTransaction
            | TransactionState::Committing
            | TransactionState::Aborting => Self::InvalidState(state),
        }
    }
}
