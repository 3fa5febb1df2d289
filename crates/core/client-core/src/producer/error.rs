//! The reasons that a record is not delivered.

use ottla_protocol::ErrorCode;
use thiserror::Error;

/// The reason that records could not be delivered.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum ProduceError {
    /// The error is not retriable, or `retries` is exhausted.
    #[error("the request failed with {0}")]
    Request(ErrorCode),
    /// `delivery.timeout.ms` elapsed.
    #[error(
        "not acknowledged within delivery.timeout.ms{}",
        last_error.map(|error| alloc::format!(" (last error: {})", error.name())).unwrap_or_default()
    )]
    Expired {
        /// The partition's most recent error since its last acknowledgement.
        last_error: Option<ErrorCode>,
    },
    /// `max.block.ms` elapsed while the record waited for metadata.
    #[error("the topic or partition was not present in metadata after max.block.ms")]
    MetadataTimeout,
    /// The record exceeds a size limit and can never be sent.
    #[error("the record is larger than max.request.size or buffer.memory")]
    RecordTooLarge,
    /// The buffer is full. Send the record again after earlier records have completed.
    #[error("buffer.memory is exhausted by unacknowledged records")]
    BufferExhausted,
    /// A record was sent or a transactional call was made after `close`, or `close` stopped waiting for the
    /// coordinator.
    #[error("the producer is closed")]
    Closed,
    /// A transactional producer had no transaction that accepts records.
    #[error("no transaction is open: call begin_transaction first")]
    NoTransaction,
    /// The record's transaction was aborted or failed before the record was acknowledged.
    #[error("the transaction ended before the record was acknowledged")]
    TransactionAborted,
}

impl ProduceError {
    /// Returns a name in the style of protocol error codes. For an expired batch, this is the name of the last error,
    /// if any.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Request(error) | Self::Expired { last_error: Some(error) } => error.name(),
            Self::Expired { last_error: None } => "DELIVERY_TIMEOUT",
            Self::MetadataTimeout => "METADATA_TIMEOUT",
            Self::RecordTooLarge => "RECORD_TOO_LARGE",
            Self::BufferExhausted => "BUFFER_EXHAUSTED",
            Self::Closed => "PRODUCER_CLOSED",
            Self::NoTransaction => "NO_TRANSACTION",
            Self::TransactionAborted => "TRANSACTION_ABORTED",
        }
    }
}
