//! Error codes as results.

use ottla_protocol::ErrorCode;

/// Stands for a response that leaves out what was asked.
pub(crate) const INCOMPLETE_RESPONSE: ErrorCode = ErrorCode::UnknownServerError;

/// Reads an error code of a response. A code from a later version of the protocol counts as `UNKNOWN_SERVER_ERROR`.
pub(crate) fn check(code: i16) -> Result<(), ErrorCode> {
    if code == 0 { Ok(()) } else { Err(ErrorCode::from_code(code).unwrap_or(ErrorCode::UnknownServerError)) }
}
