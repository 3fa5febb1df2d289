//! The error type of all clients.

use ottla_client_core::{ConfigError, ProduceError, TransactionError};
use ottla_protocol::ErrorCode;

use crate::consumer::ConsumeError;
use crate::transport::{ConnectionError, SecurityConfigError};

/// The result of a client call.
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// The reason that a call failed. The message is complete: it includes the messages of all causes.
///
/// | method | what to do |
/// |---|---|
/// | [`is_retriable`](Self::is_retriable) | The cause may be temporary. Repeat the call later. |
/// | [`is_abortable`](Self::is_abortable) | Abort the transaction. The producer can then begin another one. |
/// | [`is_fatal`](Self::is_fatal) | Drop the client. |
/// | none of them | The call is invalid or was rejected, and would fail again. The client remains usable. |
#[derive(Debug, Clone, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// The configuration is invalid.
    #[error(transparent)]
    Config(#[from] ConfigError),
    /// No broker that could serve the call was reachable, or the security handshake failed. Nothing was sent.
    #[error(transparent)]
    Connection(#[from] ConnectionError),
    /// A broker returned an error code, or does not support the request.
    #[error("{}", describe(*code, message.as_deref()))]
    Broker {
        /// The error code.
        code: ErrorCode,
        /// The broker's explanation, if it gave one.
        message: Option<String>,
    },
    /// A request was sent, but no valid response arrived. The broker may have executed it.
    #[error("the broker did not respond: {}{}", code.name(), because(connection.as_ref()))]
    NoResponse {
        /// `NETWORK_EXCEPTION` or `REQUEST_TIMED_OUT`.
        code: ErrorCode,
        /// The latest connection failure, which is the likely cause.
        connection: Option<ConnectionError>,
    },
    /// A call did not complete in time.
    #[error("{operation} timed out{}", because(connection.as_ref()))]
    TimedOut {
        /// What the client was doing, such as "committing the transaction".
        operation: &'static str,
        /// The latest connection failure, which is the likely cause.
        connection: Option<ConnectionError>,
    },
    /// A record was not delivered. If it was sent, it may still be in the log.
    #[error("{cause}{}", because(connection.as_ref()))]
    Produce {
        /// Why the producer gave up.
        cause: ProduceError,
        /// After a timeout, the latest connection failure, which is the likely cause.
        connection: Option<ConnectionError>,
    },
    /// A consumer cannot read some or all of its partitions.
    #[error(transparent)]
    Consume(#[from] ConsumeError),
    /// A transaction has failed, or a call is not valid in its state.
    #[error(transparent)]
    Transaction(#[from] TransactionError),
    /// The arguments of a call are invalid. The text states the violated rule.
    #[error("{0}")]
    InvalidArgument(String),
    /// The process lacks something that a client needs, such as a tokio runtime.
    #[error("{0}")]
    Environment(String),
    /// The client is closed, or its runtime has shut down.
    #[error("the client is closed")]
    Closed,
}

impl Error {
    /// Converts a response's error code and error message to a `Result`.
    ///
    /// # Errors
    /// [`Error::Broker`], unless `code` is 0. A code from a newer protocol version becomes `UNKNOWN_SERVER_ERROR`.
    pub fn check(code: i16, message: Option<&str>) -> Result<()> {
        let message = message.filter(|it| !it.is_empty()).map(str::to_owned);
        match ErrorCode::from_code(code) {
            Some(ErrorCode::None) => Ok(()),
            Some(code) => Err(Self::Broker { code, message }),
            None => Err(Self::Broker {
                code: ErrorCode::UnknownServerError,
                message: message.or_else(|| Some(format!("unknown error code {code}"))),
            }),
        }
    }

    /// Returns the Kafka error code behind this error, if there is one.
    #[must_use]
    pub const fn code(&self) -> Option<ErrorCode> {
        if let Self::Broker { code, .. } | Self::NoResponse { code, .. } = self {
            return Some(*code);
        }
        if let Self::Consume(error) = self {
            return error.code();
        }
        match self.produce_error() {
            Some(ProduceError::Request(code)) => Some(code),
            Some(ProduceError::Expired { last_error }) => last_error,
            Some(ProduceError::RecordTooLarge) => Some(ErrorCode::MessageTooLarge),
            _ => None,
        }
    }

    /// Returns whether the same call may succeed later. Sending a record again can duplicate it, because the failed
    /// attempt may have been stored.
    #[must_use]
    #[allow(clippy::wildcard_enum_match_arm, reason = "the other errors are usage errors or are permanent")]
    pub const fn is_retriable(&self) -> bool {
        match self {
            Self::Connection(error) => !error.is_rejection(),
            Self::NoResponse { .. } | Self::TimedOut { .. } => true,
            Self::Broker { code, .. } | Self::Produce { cause: ProduceError::Request(code), .. } => code.is_retriable(),
            Self::Produce { cause, .. } => matches!(
                cause,
                ProduceError::Expired { .. } | ProduceError::MetadataTimeout | ProduceError::BufferExhausted
            ),
            _ => false,
        }
    }

    /// Returns whether the open transaction has failed and must be aborted.
    #[must_use]
    pub const fn is_abortable(&self) -> bool {
        matches!(self, Self::Transaction(TransactionError::AbortRequired(_)))
    }

    /// Returns whether the client can no longer be used, for example because another producer has fenced it.
    #[must_use]
    pub const fn is_fatal(&self) -> bool {
        matches!(
            self,
            Self::Config(_)
                | Self::Environment(_)
                | Self::Closed
                | Self::Consume(ConsumeError::Fenced)
                | Self::Transaction(TransactionError::Fatal(_))
        )
    }

    /// Returns the connection failure that caused this error, or probably did.
    #[must_use]
    #[allow(clippy::wildcard_enum_match_arm, reason = "only these variants have a connection")]
    pub const fn connection_error(&self) -> Option<&ConnectionError> {
        match self {
            Self::Connection(error) => Some(error),
            Self::NoResponse { connection, .. }
            | Self::TimedOut { connection, .. }
            | Self::Produce { connection, .. } => connection.as_ref(),
            _ => None,
        }
    }

    /// Returns why a record or a transaction failed.
    #[must_use]
    #[allow(clippy::wildcard_enum_match_arm, reason = "only these variants contain a `ProduceError`")]
    pub const fn produce_error(&self) -> Option<ProduceError> {
        match self {
            Self::Produce { cause, .. }
            | Self::Transaction(TransactionError::AbortRequired(cause) | TransactionError::Fatal(cause)) => {
                Some(*cause)
            }
            _ => None,
        }
    }
}

impl From<ErrorCode> for Error {
    fn from(code: ErrorCode) -> Self {
        Self::Broker { code, message: None }
    }
}

impl From<SecurityConfigError> for Error {
    fn from(error: SecurityConfigError) -> Self {
        Self::Config(error.into())
    }
}

fn describe(code: ErrorCode, message: Option<&str>) -> String {
    match message {
        Some(message) => format!("{message} ({})", code.name()),
        None => format!("the request failed with {}", code.name()),
    }
}

fn because(connection: Option<&ConnectionError>) -> String {
    connection.map(|error| format!("; {error}")).unwrap_or_default()
}
