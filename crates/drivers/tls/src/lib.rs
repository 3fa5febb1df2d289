//! TLS configuration from Kafka's `ssl.*` properties: key stores, reloading, principals and certificate generation.
//!
//! [`ServerTls`] and [`ClientTls`] turn properties into `rustls` configurations. This crate reads files, but opens no
//! sockets and starts no threads: the caller runs the handshakes and decides when to reload.
//!
//! # Modules
//!
//! - `server` and `client` build the configurations, from the PEM, PKCS#12 and JKS files that `stores` reads.
//! - `trust` and `version1` verify certificates, and `mapping` turns their names into principals.
//! - `reload` notices changed files. A failed reload keeps the previous configuration.
//! - `generate` is the certificate authority of `--secure`.

#![warn(missing_docs)]

mod certificate;
mod client;
mod der;
mod distinguished_name;
mod explain;
pub mod generate;
mod jks;
mod key;
mod mapping;
mod pem;
mod pkcs12;
mod protocols;
mod reload;
mod server;
mod settings;
mod stores;
#[cfg(test)]
mod tests;
mod trust;
mod version1;

pub use rustls;

pub use self::client::{ClientTls, server_name};
pub use self::distinguished_name::subject_name;
pub use self::explain::explain;
pub use self::mapping::MappingRules;
pub use self::server::ServerTls;
pub use self::settings::{CLIENT_KEYS, NODE_PRINCIPALS, Properties};

/// A TLS setting, or a file that it names, cannot be used.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{key}: {message}")]
pub struct TlsError {
    /// The property that caused the error.
    pub key: String,
    /// Describes the problem and, if possible, how to fix it. Never contains a secret.
    pub message: String,
}

impl TlsError {
    fn new(key: &str, message: impl Into<String>) -> Self {
        Self { key: key.to_owned(), message: message.into() }
    }
}
