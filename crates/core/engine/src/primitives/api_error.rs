//! The error type of request handlers.

use alloc::borrow::Cow;
use alloc::string::String;

use ottla_protocol::ErrorCode;

/// A protocol error code with a message for the client.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ApiError {
    /// The protocol error code.
    pub(crate) code: ErrorCode,
    /// A description of the problem and how to fix it. Empty if the code says enough.
    pub(crate) message: String,
}

impl ApiError {
    /// Creates an error, truncating the message to the protocol's string limit.
    pub(crate) fn new<'a>(code: ErrorCode, message: impl Into<Cow<'a, str>>) -> Self {
        Self { code, message: truncate_message(message.into().into_owned()) }
    }

    /// Returns the message for a response's nullable `error_message` field.
    pub(crate) fn to_message(&self) -> Option<String> {
        if self.message.is_empty() { None } else { Some(self.message.clone()) }
    }
}

impl From<ErrorCode> for ApiError {
    fn from(code: ErrorCode) -> Self {
        Self { code, message: String::new() }
    }
}

/// Truncates an error message to the protocol's string limit. A message that quotes a name from the request can exceed
/// the limit, which would make the response impossible to encode.
pub(crate) fn truncate_message(mut message: String) -> String {
    let max_bytes = message.len().min(i16::MAX.unsigned_abs().into());
    let fits = (0..=max_bytes).rev().find(|end| message.is_char_boundary(*end));
    message.truncate(fits.unwrap_or(0));
    message
}
