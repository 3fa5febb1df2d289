//! The errors that a simulation returns for rejected requests.

use serde::Serialize;

/// The error code of a [`RequestError`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum Code {
    /// The request is malformed.
    BadRequest,
    /// The run or its spec is invalid.
    InvalidSpec,
    /// The target does not exist.
    InvalidTarget,
    /// A real cluster or client would also reject the request.
    Rejected,
    /// The request exceeds one of the [`Limits`](super::Limits).
    Limit,
    /// The request requires a prior `init`.
    NoSimulation,
}

/// A rejected request. The simulation is unchanged.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, thiserror::Error)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[error("{msg}")]
pub struct RequestError {
    pub code: Code,
    /// A human-readable message.
    pub msg: String,
}

impl Code {
    /// Creates an error with this code.
    pub fn error(self, msg: impl Into<String>) -> RequestError {
        RequestError { code: self, msg: msg.into() }
    }
}
