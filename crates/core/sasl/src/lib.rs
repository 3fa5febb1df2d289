//! The SASL mechanisms PLAIN (RFC 4616), SCRAM (RFC 5802) and OAUTHBEARER (RFC 7628) for clients and servers.
//!
//! The crate has no I/O and no clock. Callers carry the messages, fetch tokens and key sets, and pass in the time.
//!
//! `server` and `client` have the two sides of each mechanism, and `jaas` parses `sasl.jaas.config` and JAAS files.
//! Secrets never appear in errors or in `Debug` output.
#![forbid(unsafe_code)]
#![warn(missing_docs)]

pub mod client;
pub mod jaas;
mod jwt;
mod properties;
mod random;
pub mod server;
mod syntax;

use std::fmt;

use ottla_access::scram::ScramMechanism;
pub use properties::SaslConfigError;
pub use random::random_salt;

/// A supported SASL mechanism.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Mechanism {
    /// The client sends its password.
    Plain,
    /// The client proves that it knows its password.
    Scram(ScramMechanism),
    /// The client sends a JSON Web Token.
    OAuthBearer,
}

impl Mechanism {
    /// Every mechanism.
    pub const ALL: [Self; 4] =
        [Self::Plain, Self::Scram(ScramMechanism::Sha256), Self::Scram(ScramMechanism::Sha512), Self::OAuthBearer];

    /// Returns the name in SaslHandshake and in properties.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Plain => "PLAIN",
            Self::Scram(mechanism) => mechanism.name(),
            Self::OAuthBearer => "OAUTHBEARER",
        }
    }

    /// Parses a name. As in SaslHandshake, case matters.
    #[must_use]
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|mechanism| mechanism.name() == name)
    }
}

impl fmt::Display for Mechanism {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}
