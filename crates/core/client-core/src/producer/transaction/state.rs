//! The states, events and errors of a transactional producer.

use thiserror::Error;

use crate::producer::error::ProduceError;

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
