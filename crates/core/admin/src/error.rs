//! The error type of all clients.

use std::sync::Arc;

use ottla_client_core::{ConfigError, ProduceError, TopicPartition, TransactionError};
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{NodeId, Offset};

use crate::connection::ConnectionError;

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
    /// The request was not sent, because the client avoids its broker after a probe. If that probe has a deadline,
    /// the request may have been sent and then abandoned.
    #[error("broker {broker} is not responding{}", because(connection.as_ref()))]
    Unresponsive {
        /// The broker.
        broker: NodeId,
        /// Why the connection to it failed, if it did.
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
            Self::NoResponse { .. } | Self::Unresponsive { .. } | Self::TimedOut { .. } => true,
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
            | Self::Unresponsive { connection, .. }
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

fn describe(code: ErrorCode, message: Option<&str>) -> String {
    match message {
        Some(message) => format!("{message} ({})", code.name()),
        None => format!("the request failed with {}", code.name()),
    }
}

fn because(connection: Option<&ConnectionError>) -> String {
    connection.map(|error| format!("; {error}")).unwrap_or_default()
}

/// A problem that a consumer cannot solve by itself. Unless the variant states otherwise, the consumer keeps retrying,
/// and keeps returning the records of unaffected partitions.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ConsumeError {
    /// The coordinator rejects the consumer, for example because it shares no assignor with the other members.
    #[error("the coordinator of group {group} rejected the consumer: {}", code.name())]
    Group {
        /// The group's id.
        group: String,
        /// The error code.
        code: ErrorCode,
    },
    /// Another process has joined with the same `group.instance.id`. This consumer is closed.
    #[error("another consumer has joined the group with the same group.instance.id (FENCED_INSTANCE_ID)")]
    Fenced,
    /// A topic cannot be read, for example for lack of authorization. A missing topic does not cause this error.
    #[error("cannot read topic {topic}: {}", code.name())]
    Topic {
        /// The topic's name.
        topic: Arc<str>,
        /// The error code.
        code: ErrorCode,
    },
    /// A partition cannot be read. After `CORRUPT_MESSAGE`, a seek can skip the damaged batch.
    #[error("cannot read partition {partition}: {}", code.name())]
    Partition {
        /// The partition.
        partition: TopicPartition,
        /// The error code.
        code: ErrorCode,
    },
    /// The partition has no committed offset or its position is out of range, and `auto.offset.reset` is `none`. The
    /// partition is not read until the application seeks.
    #[error("partition {partition} has no valid position, and auto.offset.reset is none; seek to continue")]
    NoPosition {
        /// The partition.
        partition: TopicPartition,
    },
    /// After an unclean election, the partition no longer has some records that the application received, and
    /// `auto.offset.reset` is `none` (KIP-320). The partition is not read until the application seeks.
    #[error("partition {partition} was truncated below the position {position}; seek to continue")]
    LogTruncated {
        /// The partition.
        partition: TopicPartition,
        /// The position that is no longer valid.
        position: Offset,
        /// The first offset that differs from the received records, if the leader knows it.
        divergent_offset: Option<Offset>,
    },
    /// A call named a partition that is not assigned to the consumer. The call had no effect.
    #[error("partition {partition} is not assigned to this consumer")]
    NotAssigned {
        /// The partition.
        partition: TopicPartition,
    },
}

impl ConsumeError {
    /// Returns the Kafka error code behind this error, if there is one.
    #[must_use]
    pub const fn code(&self) -> Option<ErrorCode> {
        match self {
            Self::Group { code, .. } | Self::Topic { code, .. } | Self::Partition { code, .. } => Some(*code),
            Self::Fenced => Some(ErrorCode::FencedInstanceId),
            Self::NoPosition { .. } | Self::LogTruncated { .. } => Some(ErrorCode::OffsetOutOfRange),
            Self::NotAssigned { .. } => None,
        }
    }

    /// Returns the affected partition, if the error concerns exactly one.
    #[must_use]
    pub const fn partition(&self) -> Option<&TopicPartition> {
        match self {
            Self::Partition { partition, .. }
            | Self::NoPosition { partition }
            | Self::LogTruncated { partition, .. }
            | Self::NotAssigned { partition } => Some(partition),
            Self::Group { .. } | Self::Fenced | Self::Topic { .. } => None,
        }
    }
}
