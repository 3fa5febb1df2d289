//! Connection failures.

use std::sync::Arc;
use std::{fmt, io};

use ottla_client_core::Address;

/// A connection could not be set up, or has broken. The message includes the cause. If a setting may be wrong, the
/// message also names that property.
#[derive(Debug, Clone, thiserror::Error)]
pub struct ConnectionError {
    /// The address, as it was configured or advertised.
    pub address: Address,
    /// The step that failed.
    pub failure: ConnectionFailure,
    /// With its description for users.
    cause: Option<Arc<(io::Error, String)>>,
    hint: Option<&'static str>,
    is_rejection: bool,
}

/// The step at which a connection failed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum ConnectionFailure {
    /// The host name could not be resolved.
    Resolve,
    /// The TCP connection could not be established.
    Connect,
    /// The connection broke, or the other end closed it.
    Lost,
    /// The other end took too long to accept the connection, to respond to the first request or to read a request.
    TimedOut,
    /// The other end sent bytes that are not a Kafka response.
    NotKafka,
    /// The TLS handshake failed.
    Tls,
    /// SASL authentication failed, or the listener requires it and the client is not configured for it.
    Authentication,
}

impl ConnectionError {
    /// Creates an error without a cause.
    #[must_use]
    pub const fn new(address: Address, failure: ConnectionFailure) -> Self {
        Self { address, failure, cause: None, hint: None, is_rejection: false }
    }

    /// Adds the underlying error, which the message describes as `description`.
    #[doc(hidden)]
    #[must_use]
    pub fn caused_by(self, cause: io::Error, description: String) -> Self {
        Self { cause: Some(Arc::new((cause, description))), ..self }
    }

    #[doc(hidden)]
    #[must_use]
    pub fn with_rejection(self, is_rejection: bool) -> Self {
        Self { is_rejection, ..self }
    }

    #[doc(hidden)]
    #[must_use]
    pub fn with_hint(self, hint: Option<&'static str>) -> Self {
        Self { hint, ..self }
    }

    /// Returns whether authentication or a certificate check has failed. Connecting again is then unlikely to help
    /// until a setting, a credential or a certificate changes.
    #[must_use]
    pub const fn is_rejection(&self) -> bool {
        self.is_rejection
    }

    /// Returns the underlying error, usually the operating system's, if there was one.
    #[must_use]
    pub fn io_error(&self) -> Option<&io::Error> {
        self.cause.as_deref().map(|(cause, _)| cause)
    }

    /// Returns whether the connection was refused, which means that no process is listening at the address.
    #[must_use]
    pub fn is_refused(&self) -> bool {
        self.io_error().is_some_and(|error| error.kind() == io::ErrorKind::ConnectionRefused)
    }
}

impl fmt::Display for ConnectionError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let address = &self.address;
        match self.failure {
            ConnectionFailure::Resolve => write!(f, "cannot resolve the host name of {address}"),
            ConnectionFailure::Connect => write!(f, "cannot connect to {address}"),
            ConnectionFailure::Lost if self.cause.is_none() => write!(f, "{address} closed the connection"),
            ConnectionFailure::Lost => write!(f, "lost the connection to {address}"),
            ConnectionFailure::TimedOut => write!(f, "{address} did not respond in time"),
            ConnectionFailure::NotKafka => write!(f, "{address} does not speak the plaintext Kafka protocol"),
            ConnectionFailure::Tls => write!(f, "the TLS handshake with {address} failed"),
            ConnectionFailure::Authentication => write!(f, "cannot authenticate to {address}"),
        }?;

        self.cause.as_deref().map_or(Ok(()), |(_, description)| write!(f, ": {description}"))?;
        self.hint.map_or(Ok(()), |hint| write!(f, "; {hint}"))
    }
}
