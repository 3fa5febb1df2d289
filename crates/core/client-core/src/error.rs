//! The errors that a client detects itself.

use ottla_protocol::ErrorCode;

/// The error used when a response omits a requested item.
pub(crate) const INCOMPLETE_RESPONSE: ErrorCode = ErrorCode::UnknownServerError;
