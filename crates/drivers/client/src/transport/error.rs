//! Connection failures, and invalid security settings.

use std::sync::Arc;
use std::{fmt, io};

use ottla_client_core::{Address, ConfigError};
use ottla_sasl::SaslConfigError;
use ottla_tls::TlsError;
use ottla_tls::rustls::{self, AlertDescription, CertificateError};

/// A connection could not be set up, or has broken. The message includes the cause. If a setting may be wrong, the
/// message also names that property.
#[derive(Debug, Clone, thiserror::Error)]
pub struct ConnectionError {
    /// The address, as it was configured or advertised.
    pub address: Address,
    /// The step that failed.
    pub failure: ConnectionFailure,
    cause: Option<Arc<io::Error>>,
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

    pub(crate) fn with_cause(address: Address, failure: ConnectionFailure, cause: io::Error) -> Self {
        Self { cause: Some(Arc::new(cause)), ..Self::new(address, failure) }
    }

    /// Classifies a failed read or write as a lost connection or a TLS failure. A TLS failure is still possible at this
    /// point, because TLS 1.3 reports a rejected client certificate only after the client has finished its handshake.
    pub(crate) fn broken(address: Address, cause: io::Error) -> Self {
        if tls_error(&cause).and_then(certificate_hint).is_some() {
            Self::tls(address, cause)
        } else {
            Self::with_cause(address, ConnectionFailure::Lost, cause)
        }
    }

    pub(super) fn tls(address: Address, cause: io::Error) -> Self {
        let hint = tls_error(&cause).and_then(certificate_hint);
        Self { is_rejection: hint.is_some(), ..Self::with_cause(address, ConnectionFailure::Tls, cause) }
            .with_hint(hint.or(Some("if the listener does not use TLS, change security.protocol")))
    }

    pub(super) fn authentication(address: Address, reason: String) -> Self {
        let cause = io::Error::other(reason);
        Self { is_rejection: true, ..Self::with_cause(address, ConnectionFailure::Authentication, cause) }
    }

    pub(super) fn with_rejection(self, is_rejection: bool) -> Self {
        Self { is_rejection, ..self }
    }

    pub(super) fn with_hint(self, hint: Option<&'static str>) -> Self {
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
            ConnectionFailure::Tls => write!(f, "the TLS handshake with {address} failed"),
            ConnectionFailure::Authentication => write!(f, "cannot authenticate to {address}"),
        }?;

        self.io_error().map_or(Ok(()), |cause| write!(f, ": {}", ottla_tls::explain(cause)))?;
        self.hint.map_or(Ok(()), |hint| write!(f, "; {hint}"))
    }
}

fn tls_error(error: &io::Error) -> Option<&rustls::Error> {
    error.get_ref()?.downcast_ref()
}

/// Returns a troubleshooting hint if one end has rejected the other's certificate or TLS parameters.
#[allow(clippy::wildcard_enum_match_arm, reason = "the other errors are not caused by a setting")]
fn certificate_hint(error: &rustls::Error) -> Option<&'static str> {
    use AlertDescription as Alert;
    use CertificateError as Certificate;
    use rustls::Error::{AlertReceived, InvalidCertificate, PeerIncompatible};

    Some(match error {
        InvalidCertificate(Certificate::NotValidForName | Certificate::NotValidForNameContext { .. }) => {
            "connect to a host name that the certificate lists, or see ssl.endpoint.identification.algorithm"
        }
        InvalidCertificate(Certificate::UnknownIssuer | Certificate::BadSignature) => {
            "the server's certificate is not trusted: set ssl.truststore.location to the certificate of its CA"
        }
        InvalidCertificate(_) => "check the server's certificate, this machine's clock and ssl.truststore.location",
        AlertReceived(
            Alert::CertificateRequired
            | Alert::BadCertificate
            | Alert::UnsupportedCertificate
            | Alert::CertificateExpired
            | Alert::CertificateRevoked
            | Alert::CertificateUnknown
            | Alert::UnknownCA
            | Alert::DecryptError
            | Alert::AccessDenied,
        ) => "the server requires a valid client certificate from a CA that it trusts: check ssl.keystore.location",
        AlertReceived(Alert::HandshakeFailure | Alert::ProtocolVersion | Alert::InsufficientSecurity)
        | PeerIncompatible(_) => "check ssl.enabled.protocols, ssl.cipher.suites and ssl.keystore.location",
        _ => return None,
    })
}

/// A security property is unknown, unsupported or invalid, or names a file that cannot be used.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{key}: {message}")]
pub struct SecurityConfigError {
    /// The property at fault.
    pub key: String,
    /// What is wrong. It never contains a secret.
    pub message: String,
}

impl From<TlsError> for SecurityConfigError {
    fn from(error: TlsError) -> Self {
        Self { key: error.key, message: error.message }
    }
}

impl From<SaslConfigError> for SecurityConfigError {
    fn from(error: SaslConfigError) -> Self {
        Self { key: error.key, message: error.message }
    }
}

impl From<SecurityConfigError> for ConfigError {
    fn from(error: SecurityConfigError) -> Self {
        Self::Security { key: error.key, message: error.message }
    }
}
