//! The records of `__transaction_state`: the state of each transactional id (KIP-98).
//!
//! Keys and values are framed like those of [`group`](crate::group). A tombstone means that the id has expired.

use bytes::Bytes;

use crate::group::{decode_value, encode};
use crate::messages::{TransactionLogKey, TransactionLogValue};
use crate::records::TransactionResult;
use crate::wire::{DecodeError, EncodeError, Message as _, Reader};

/// The only record type.
const KEY_TYPE: i16 = 0;

/// The state of a transactional id. The discriminant is the status code in a record.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
#[repr(i8)]
pub enum TransactionState {
    /// A producer is initialized, and has not begun a transaction.
    Empty = 0,
    /// A transaction is open.
    Ongoing = 1,
    /// The transaction is committed, and its markers are being written.
    PrepareCommit = 2,
    /// The transaction is aborted, and its markers are being written.
    PrepareAbort = 3,
    /// All commit markers are written.
    CompleteCommit = 4,
    /// All abort markers are written.
    CompleteAbort = 5,
}

impl TransactionState {
    /// Every state, in order of status code.
    pub const ALL: [Self; 6] = [
        Self::Empty,
        Self::Ongoing,
        Self::PrepareCommit,
        Self::PrepareAbort,
        Self::CompleteCommit,
        Self::CompleteAbort,
    ];

    /// Returns the state with this status code, if there is one.
    #[must_use]
    pub fn from_code(code: i8) -> Option<Self> {
        Self::ALL.into_iter().find(|state| *state as i8 == code)
    }

    /// Returns the name that DescribeTransactions and ListTransactions use.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Empty => "Empty",
            Self::Ongoing => "Ongoing",
            Self::PrepareCommit => "PrepareCommit",
            Self::PrepareAbort => "PrepareAbort",
            Self::CompleteCommit => "CompleteCommit",
            Self::CompleteAbort => "CompleteAbort",
        }
    }

    /// Returns the result of the transaction whose markers are being written, if any.
    #[must_use]
    pub const fn prepared_result(self) -> Option<TransactionResult> {
        match self {
            Self::PrepareCommit => Some(TransactionResult::Commit),
            Self::PrepareAbort => Some(TransactionResult::Abort),
            Self::Empty | Self::Ongoing | Self::CompleteCommit | Self::CompleteAbort => None,
        }
    }

    /// Returns the result of the transaction that has just completed, if any.
    #[must_use]
    pub const fn completed_result(self) -> Option<TransactionResult> {
        match self {
            Self::CompleteCommit => Some(TransactionResult::Commit),
            Self::CompleteAbort => Some(TransactionResult::Abort),
            Self::Empty | Self::Ongoing | Self::PrepareCommit | Self::PrepareAbort => None,
        }
    }
}

/// Encodes a record's key, and its value at `version`. A value of `None` is a tombstone.
///
/// # Errors
/// The id is too long, or a field cannot be represented in `version`.
pub fn encode_record(
    transactional_id: &str,
    value: Option<&TransactionLogValue>,
    version: i16,
) -> Result<(Bytes, Option<Bytes>), EncodeError> {
    let key = TransactionLogKey { transactional_id: transactional_id.into(), ..Default::default() };
    encode(KEY_TYPE, &key, value.map(|value| (version, value)))
}

/// Decodes a record into its transactional id and value. Returns `None` for an unknown record type, which callers
/// should skip.
///
/// # Errors
/// The key or value is malformed, or the value's version is unknown.
pub fn decode_record(
    key: Bytes,
    value: Option<Bytes>,
) -> Result<Option<(String, Option<TransactionLogValue>)>, DecodeError> {
    let mut r = Reader::new(key);
    if r.i16()? != KEY_TYPE {
        return Ok(None);
    }
    Ok(Some((TransactionLogKey::decode(&mut r, 0)?.transactional_id, value.map(decode_value).transpose()?)))
}
