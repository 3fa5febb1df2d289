//! Explains connection failures, and invalid security settings.

use std::io;

pub use ottla_admin::{ConnectionError, ConnectionFailure};
use ottla_client_core::{Address, ConfigError};
use ottla_sasl::SaslConfigError;
use ottla_tls::TlsError;
use ottla_tls::rustls::{self, AlertDescription, CertificateError};

/// Builds a [`ConnectionError`] from its cause.
pub(crate) trait FromCause {
    fn with_cause(address: Address, failure: ConnectionFailure, cause: io::Error) -> Self;

    /// Classifies a failed read or write as a lost connection or a TLS failure. A TLS failure is still possible at this
    /// point, because TLS 1.3 reports a rejected client certificate only after the client has finished its handshake.
    fn broken(address: Address, cause: io::Error) -> Self;

    fn tls(address: Address, cause: io::Error) -> Self;

    fn authentication(address: Address, reason: String) -> Self;
}

impl FromCause for ConnectionError {
    fn with_cause(address: Address, failure: ConnectionFailure, cause: io::Error) -> Self {
        let description = ottla_tls::explain(&cause);
        Self::new(address, failure).caused_by(cause, description)
    }

    fn broken(address: Address, cause: io::Error) -> Self {
        if tls_error(&cause).and_then(certificate_hint).is_some() {
            Self::tls(address, cause)
        } else {
            Self::with_cause(address, ConnectionFailure::Lost, cause)
        }
    }

    fn tls(address: Address, cause: io::Error) -> Self {
        let hint = tls_error(&cause).and_then(certificate_hint);
        Self::with_cause(address, ConnectionFailure::Tls, cause)
            .with_rejection(hint.is_some())
            .with_hint(hint.or(Some("if the listener does not use TLS, change security.protocol")))
    }

    fn authentication(address: Address, reason: String) -> Self {
        Self::with_cause(address, ConnectionFailure::Authentication, io::Error::other(reason)).with_rejection(true)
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

impl From<SecurityConfigError> for ottla_admin::Error {
    fn from(error: SecurityConfigError) -> Self {
        Self::Config(error.into())
    }
}
