//! Why a file cannot be applied or exported.

use std::fmt::Display;

use ottla_client::ErrorCode;

use crate::failure::{Failure, Rejection};
use crate::registry;

pub(super) type Result<T, E = Error> = std::result::Result<T, E>;

/// A failure, with the entry of the file that it concerns. The texts start in lower case and have no full stop.
#[derive(Debug, Clone)]
pub struct Error {
    /// What went wrong first.
    pub cause: Box<Cause>,
    /// Explains the cause.
    pub why: Option<String>,
    /// The tasks that have failed because of it, innermost first.
    pub tasks: Vec<String>,
    /// What to try, besides what the cause suggests.
    pub hints: Vec<String>,
    /// Whether some of the file's changes have been made.
    pub is_partial: bool,
}

/// The origin of an [`Error`].
#[derive(Debug, Clone)]
pub enum Cause {
    /// A request to a broker has failed.
    Client(ottla_client::Error),
    /// A request to the schema registry has failed.
    Registry(registry::Error),
    /// The file is invalid, or does not suit the cluster.
    Rejected(Rejection),
    /// The file would lock out the caller or a super user.
    Lockout(Rejection),
}

impl Error {
    pub(super) fn new(failure: Failure, message: impl Into<String>) -> Self {
        Rejection::new(failure, message).into()
    }

    pub(super) fn invalid(message: impl Into<String>) -> Self {
        Self::new(Failure::Invalid, message)
    }

    pub(super) fn why(self, why: impl Display) -> Self {
        Self { why: Some(why.to_string()), ..self }
    }

    pub(super) fn hint(mut self, hint: impl Into<String>) -> Self {
        self.hints.push(hint.into());
        self
    }

    /// Adds the task that has failed because of this error.
    pub(super) fn context(mut self, task: impl Into<String>) -> Self {
        self.tasks.push(task.into());
        self
    }
}

impl From<Cause> for Error {
    fn from(cause: Cause) -> Self {
        Self { cause: Box::new(cause), why: None, tasks: Vec::new(), hints: Vec::new(), is_partial: false }
    }
}

impl From<Rejection> for Error {
    fn from(rejection: Rejection) -> Self {
        Cause::Rejected(rejection).into()
    }
}

impl From<ottla_client::Error> for Error {
    fn from(error: ottla_client::Error) -> Self {
        Cause::Client(error).into()
    }
}

impl From<ErrorCode> for Error {
    fn from(code: ErrorCode) -> Self {
        ottla_client::Error::from(code).into()
    }
}

impl From<registry::Error> for Error {
    fn from(error: registry::Error) -> Self {
        Cause::Registry(error).into()
    }
}
