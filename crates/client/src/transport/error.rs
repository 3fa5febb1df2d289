//! Connection failures.

use std::sync::Arc;
use std::{fmt, io};

use ottla_client_core::Address;

/// A connection could not be set up, or has broken. The message includes the operating system's error.
#[derive(Debug, Clone, thiserror::Error)]
pub struct ConnectionError {
    /// The address, as it was configured or advertised.
    pub address: Address,
    /// The step that failed.
    pub failure: ConnectionFailure,
    cause: Option<Arc<io::Error>>,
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
}

impl ConnectionError {
    pub(crate) const fn new(address: Address, failure: ConnectionFailure) -> Self {
        Self { address, failure, cause: None }
    }

    pub(crate) fn with_cause(address: Address, failure: ConnectionFailure, cause: io::Error) -> Self {
        Self { address, failure, cause: Some(Arc::new(cause)) }
    }

    /// Returns the operating system's error, if there was one.
    #[must_use]
    pub fn io_error(&self) -> Option<&io::Error> {
        self.cause.as_deref()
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
        }?;
        self.io_error().map_or(Ok(()), |cause| write!(f, ": {cause}"))
    }
}
