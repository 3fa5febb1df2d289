//! Converts wire error codes to `Result`s.

use ottla_protocol::ErrorCode;

/// The error used when a response omits a requested item.
pub(crate) const INCOMPLETE_RESPONSE: ErrorCode = ErrorCode::UnknownServerError;

/// Converts a response's error code. An unknown code, from a newer protocol version, becomes `UNKNOWN_SERVER_ERROR`.
pub(crate) fn check(code: i16) -> Result<(), ErrorCode> {
    if code == 0 { Ok(()) } else { Err(ErrorCode::from_code(code).unwrap_or(ErrorCode::UnknownServerError)) }
}
