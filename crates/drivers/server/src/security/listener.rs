//! The TLS and SASL settings of one port.

use std::net::IpAddr;
use std::sync::Arc;

use bytes::Bytes;
use ottla_access::SecurityProtocol;
use ottla_engine::config::Properties;
use ottla_sasl::Mechanism;
use ottla_sasl::server::{AuthError, Environment, Inspection, ServerConfig, ServerSession, Step};

use super::Shared;
use super::jwks::Jwks;
use super::login::{Attempt, Logins};
use super::tls::ListenerTls;
use crate::security_error::SecurityError;

pub(super) const CLIENT_AUTH: &str = "ssl.client.auth";

/// Authenticates the clients of one listener.
#[derive(Debug)]
pub(crate) struct ListenerSecurity {
    pub(crate) name: Arc<str>,
    pub(crate) protocol: SecurityProtocol,
    requires_certificate: bool,
    tls: Option<ListenerTls>,
    /// `None` on a listener without SASL.
    pub(super) logins: Option<Arc<Logins>>,
}

impl ListenerSecurity {
    pub(super) fn new(
        name: &str,
        protocol: SecurityProtocol,
        properties: &Properties,
        shared: &Arc<Shared>,
    ) -> Result<Self, SecurityError> {
        let name: Arc<str> = name.into();
        let failed = |key, message| SecurityError { what: format!("listener {name}"), key, message };
        let tls = protocol.uses_tls().then(|| ListenerTls::new(&name, protocol, properties, shared));
        let tls = tls.transpose().map_err(|error| failed(error.key, error.message))?;
        if protocol != SecurityProtocol::Plaintext {
            shared.audit.add_listener(&name);
        }
        let mut logins = None;
        if protocol.uses_sasl() {
            let config = ServerConfig::from_properties(properties).map_err(|error| failed(error.key, error.message))?;
            let jwks = config.jwks().map(|source| Arc::new(Jwks::new(&name, source)));
            logins = Some(Arc::new(Logins { listener: Arc::clone(&name), config, jwks, shared: Arc::clone(shared) }));
        }
        Ok(Self { name, protocol, requires_certificate: requires_certificate(protocol, properties), tls, logins })
    }

    /// Returns `None` on a listener without TLS.
    pub(crate) const fn tls(&self) -> Option<&ListenerTls> {
        self.tls.as_ref()
    }

    /// Returns `None` on a listener without SASL.
    pub(crate) fn sasl(&self) -> Option<&ServerConfig> {
        self.logins.as_ref().map(|logins| &logins.config)
    }

    /// Processes one SASL message, within the limits of [`Logins::check`], and audits the outcome.
    pub(crate) async fn sasl_step(
        &self,
        session: ServerSession,
        mechanism: Mechanism,
        message: Bytes,
        peer: IpAddr,
    ) -> (ServerSession, Step) {
        let logins = self.logins.as_ref().expect("only a listener with SASL starts sessions");
        let (attempt, step) = Box::pin(logins.check(SaslMessage { session, mechanism, message }, peer)).await;
        (attempt.map_or_else(|| ServerSession::new(mechanism), |attempt| attempt.session), step)
    }

    pub(super) const fn requires_authentication(&self) -> bool {
        self.protocol.uses_sasl() || self.requires_certificate
    }

    pub(super) fn jwks(&self) -> Option<&Arc<Jwks>> {
        self.logins.as_ref()?.jwks.as_ref()
    }
}

pub(super) fn requires_certificate(protocol: SecurityProtocol, properties: &Properties) -> bool {
    protocol.uses_tls() && properties.get(CLIENT_AUTH).is_some_and(|it| it.trim().eq_ignore_ascii_case("required"))
}

struct SaslMessage {
    session: ServerSession,
    mechanism: Mechanism,
    message: Bytes,
}

impl Attempt for SaslMessage {
    fn method(&self) -> &'static str {
        self.mechanism.name()
    }

    fn inspect(&self, environment: Environment<'_>) -> Inspection {
        self.session.inspect(&self.message, environment)
    }

    fn verify(&mut self, environment: Environment<'_>) -> Step {
        self.session.step(&self.message, environment)
    }

    fn pending_failure(&self) -> Option<&AuthError> {
        self.session.pending_failure()
    }
}
