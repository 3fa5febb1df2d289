//! The TLS and SASL settings of one port.

use std::fmt;
use std::net::IpAddr;
use std::sync::Arc;

use bytes::Bytes;
use ottla_access::SecurityProtocol;
use ottla_config::broker;
use ottla_engine::config::Properties;
use ottla_sasl::Mechanism;
use ottla_sasl::server::{AuthError, Environment, Inspection, ServerConfig, ServerSession, Step};

use super::Shared;
use super::jwks::Jwks;
use super::login::{Attempt, Logins, OwnLogin};
use super::tls::ListenerTls;
use crate::config::security_error::SecurityError;

const CLIENT_AUTH: &str = broker::SSL_CLIENT_AUTH.name;

/// What determines the security of one port. It contains secrets.
#[derive(PartialEq, Eq)]
pub(super) struct ListenerSpec {
    pub(super) name: Arc<str>,
    pub(super) protocol: SecurityProtocol,
    pub(super) properties: Properties,
    pub(super) is_http: bool,
    /// On a controller listener, the name and password with which this node logs in to other controllers.
    pub(super) own_login: Option<(String, String)>,
}

/// Authenticates the clients of one listener.
pub(crate) struct ListenerSecurity {
    pub(super) spec: ListenerSpec,
    tls: Option<ListenerTls>,
    /// `None` on a listener without SASL.
    pub(super) logins: Option<Arc<Logins>>,
}

impl ListenerSecurity {
    /// Reads the files that `spec` names. Takes over the OAuth keys of `previous`, the settings that these replace.
    pub(super) fn new(
        spec: ListenerSpec,
        previous: Option<&Self>,
        shared: &Arc<Shared>,
    ) -> Result<Self, SecurityError> {
        let name = &spec.name;
        let protocol = spec.protocol;
        let mut properties = spec.properties.clone();
        let failed = |key, message| SecurityError { what: format!("listener {name}"), key, message };

        if spec.is_http && spec.requires_certificate() {
            // Health probes have no client certificate, so make it optional in the handshake and enforce it per
            // request.
            properties.insert(CLIENT_AUTH.to_owned(), "requested".to_owned());
        }

        let tls = protocol.uses_tls().then(|| ListenerTls::new(name, protocol, &properties, shared));
        let tls = tls.transpose().map_err(|error| failed(error.key, error.message))?;
        if protocol != SecurityProtocol::Plaintext {
            shared.audit.add_listener(name);
        }

        let mut logins = None;
        if protocol.uses_sasl() {
            let config =
                ServerConfig::from_properties(&properties).map_err(|error| failed(error.key, error.message))?;
            let jwks = config.jwks().map(|source| {
                let known = previous.and_then(|it| it.logins.as_ref()?.jwks.clone()).filter(|it| it.source() == source);
                known.unwrap_or_else(|| Arc::new(Jwks::start(name, source, shared)))
            });

            let listener = Arc::clone(name);
            let own_login = spec.own_login.clone().map(OwnLogin::new);
            logins = Some(Arc::new(Logins { listener, config, jwks, own_login, shared: Arc::clone(shared) }));
        }

        Ok(Self { spec, tls, logins })
    }

    pub(crate) const fn name(&self) -> &Arc<str> {
        &self.spec.name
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

    pub(crate) fn requires_authentication(&self) -> bool {
        self.spec.protocol.uses_sasl() || self.requires_certificate()
    }

    pub(crate) fn requires_certificate(&self) -> bool {
        self.spec.requires_certificate()
    }
}

impl ListenerSpec {
    pub(super) fn requires_certificate(&self) -> bool {
        let client_auth = self.properties.get(CLIENT_AUTH);
        self.protocol.uses_tls() && client_auth.is_some_and(|it| it.trim().eq_ignore_ascii_case("required"))
    }
}

impl fmt::Debug for ListenerSecurity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ListenerSecurity").field("name", self.name()).finish_non_exhaustive()
    }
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
