//! Opens connections with the configured security protocol.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use ottla_access::SecurityProtocol;
use ottla_client_core::Address;
use ottla_protocol::ErrorCode;
use ottla_sasl::client::ClientConfig;
use ottla_tls::ClientTls;
use tokio::task::spawn_blocking;
use tokio::time::timeout;

use super::error::FromCause as _;
use super::login::Login;
use super::sasl::{self, Session};
use super::{ConnectionError, ConnectionFailure, SecurityConfigError, Stream, open, open_resolved};

const PROTOCOL_KEY: &str = "security.protocol";
/// How long [`Connector::explain_early_close`] may delay the report of a lost connection.
const PROBE_TIMEOUT: Duration = Duration::from_secs(2);

/// Opens connections to brokers. The default uses plaintext. Clones share their certificates and their OAuth token.
#[derive(Debug, Clone, Default)]
pub struct Connector {
    tls: Option<Arc<ClientTls>>,
    login: Option<Arc<Login>>,
    /// An advertised address, and the socket address to use for it instead of a DNS lookup.
    resolved: Option<Arc<(Address, SocketAddr)>>,
    /// If set, every connection fails with this error.
    defect: Option<Arc<SecurityConfigError>>,
}

impl Connector {
    /// Returns whether `key` is `security.protocol`, or starts with `ssl.` or `sasl.`.
    #[must_use]
    pub fn is_property(key: &str) -> bool {
        key == PROTOCOL_KEY || key.starts_with("ssl.") || key.starts_with("sasl.")
    }

    /// Checks the name of a client's security property.
    ///
    /// # Errors
    /// Fails if the property is unknown or unsupported.
    pub fn check_key(key: &str) -> Result<(), SecurityConfigError> {
        if key == PROTOCOL_KEY || ottla_tls::CLIENT_KEYS.contains(&key) || ottla_sasl::client::KEYS.contains(&key) {
            return Ok(());
        }

        let message = if key.starts_with("sasl.kerberos.") {
            "Kerberos is not supported; remove this property, and use SCRAM, PLAIN or OAUTHBEARER"
        } else {
            "this client has no such security property; correct its name or remove it"
        };
        Err(SecurityConfigError { key: key.into(), message: message.into() })
    }

    /// Reads `security.protocol`, the `ssl.*` and `sasl.*` properties that this protocol uses, and the files that they
    /// name. Ignores all other keys, so that a node can pass the properties of its listener.
    ///
    /// # Errors
    /// Fails if a value is missing, invalid or unsupported, or if a file cannot be used.
    pub fn from_properties(properties: &BTreeMap<String, String>) -> Result<Self, SecurityConfigError> {
        let name = properties.get(PROTOCOL_KEY).map_or(SecurityProtocol::Plaintext.name(), |name| name.trim());
        let protocol = SecurityProtocol::from_name(name).ok_or_else(|| SecurityConfigError {
            key: PROTOCOL_KEY.into(),
            message: format!("must be PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL, not \"{name:.80}\""),
        })?;

        let tls = protocol.uses_tls().then(|| ClientTls::from_properties(properties)).transpose()?;
        let sasl = protocol.uses_sasl().then(|| ClientConfig::from_properties(properties)).transpose()?;
        Ok(Self { tls: tls.map(Arc::new), login: sasl.map(|config| Arc::new(Login::new(config))), ..Self::default() })
    }

    /// Returns a connector with the same TLS settings that authenticates with `login`.
    #[must_use]
    pub fn with_login(self, login: ClientConfig) -> Self {
        Self { login: Some(Arc::new(Login::new(login))), ..self }
    }

    /// Like [`Self::with_login`], for a service that acts with its user's credentials. Once `is_current` returns false
    /// or a broker has rejected them, connections fail without presenting them, so that the user is not locked out.
    #[must_use]
    pub fn with_borrowed_login(
        self,
        login: ClientConfig,
        is_current: impl Fn() -> bool + Send + Sync + 'static,
    ) -> Self {
        Self { login: Some(Arc::new(Login::borrowed(login, Box::new(is_current)))), ..self }
    }

    /// Returns whether a [borrowed login](Self::with_borrowed_login) has ended.
    #[must_use]
    pub fn is_login_revoked(&self) -> bool {
        self.login.as_ref().is_some_and(|login| login.is_revoked())
    }

    /// Returns a connector that connects to `socket` in place of the advertised `address`. The broker's certificate
    /// must still name the advertised host. A later call replaces an earlier one.
    #[must_use]
    pub fn with_resolved(self, address: Address, socket: SocketAddr) -> Self {
        Self { resolved: Some(Arc::new((address, socket))), ..self }
    }

    /// Returns a connector whose connections all fail with `error`. Use it to defer a configuration error until a
    /// connection is actually needed.
    #[must_use]
    pub fn unusable(error: SecurityConfigError) -> Self {
        Self { defect: Some(Arc::new(error)), ..Self::default() }
    }

    /// Returns `false` for a connector from [`Self::unusable`].
    #[must_use]
    pub const fn is_usable(&self) -> bool {
        self.defect.is_none()
    }

    /// Returns `security.protocol`.
    #[must_use]
    pub const fn protocol(&self) -> SecurityProtocol {
        match (&self.tls, &self.login) {
            (None, None) => SecurityProtocol::Plaintext,
            (Some(_), None) => SecurityProtocol::Ssl,
            (None, Some(_)) => SecurityProtocol::SaslPlaintext,
            (Some(_), Some(_)) => SecurityProtocol::SaslSsl,
        }
    }

    /// Returns the SASL settings, if the protocol uses SASL.
    #[must_use]
    pub fn sasl(&self) -> Option<&ClientConfig> {
        self.login.as_ref().map(|login| &login.config)
    }

    /// Returns the TLS settings, if the protocol uses TLS.
    #[must_use]
    pub const fn tls(&self) -> Option<&Arc<ClientTls>> {
        self.tls.as_ref()
    }

    /// Rereads the TLS files with blocking I/O, and returns whether they have changed. Changes affect only new
    /// connections.
    ///
    /// # Errors
    /// Fails if the new files cannot be used. The previous certificates then remain in use.
    pub fn reload(&self) -> Result<bool, SecurityConfigError> {
        Ok(self.tls.as_ref().map_or(Ok(false), |tls| tls.reload())?)
    }

    /// Connects, performs the TLS handshake and authenticates. The caller sets the timeout. A TLS failure starts a
    /// [reload](Self::reload) in the background.
    ///
    /// # Errors
    /// See [`ConnectionFailure`].
    pub async fn connect(&self, address: &Address) -> Result<Stream, ConnectionError> {
        // Boxed, because the handshakes are large and every caller's future would include them.
        let result = Box::pin(self.establish(address)).await;
        result.inspect_err(|error| self.reload_after(error)).map_err(|error| self.explain_first_failure(error))
    }

    /// Returns the value of an HTTP `Authorization` header for the SASL credentials, or `None` without SASL.
    ///
    /// # Errors
    /// Fails if no OAuth token can be obtained.
    pub async fn http_authorization(&self) -> Result<Option<String>, String> {
        let Some(login) = &self.login else { return Ok(None) };
        login.http_authorization().await.map(Some)
    }

    /// Starts a reload after a TLS failure, because the certificates may have been rotated.
    pub(crate) fn reload_after(&self, error: &ConnectionError) {
        if error.failure == ConnectionFailure::Tls {
            let connector = self.clone();
            spawn_blocking(move || {
                if let Err(error) = connector.reload() {
                    tracing::warn!(%error, "Cannot reload the TLS files");
                }
            });
        }
    }

    /// Adds a hint to enable TLS if a plaintext connection failed before its first response. A TLS listener reacts to
    /// plaintext by sending an alert or by closing the connection.
    pub(crate) fn explain_first_failure(&self, error: ConnectionError) -> ConnectionError {
        if self.tls.is_none() && matches!(error.failure, ConnectionFailure::Lost | ConnectionFailure::NotKafka) {
            error.with_hint(Some(
                "if the listener uses TLS, set security.protocol to SSL or SASL_SSL; without authentication, Ottla \
                 serves a public address only if ottla.trusted.networks lists it",
            ))
        } else {
            error
        }
    }

    /// Checks whether missing SASL authentication is the reason why a broker closed a connection after ApiVersions. The
    /// protocol has no error for that case, so this method probes the broker with a SaslHandshake for an unknown
    /// mechanism. A SASL listener responds with the mechanisms that it supports.
    pub async fn explain_early_close(&self, error: ConnectionError) -> ConnectionError {
        let address = &error.address;
        let probe = async {
            let mut stream = self.open(address).await?;
            let frame = stream.round_trip(address, &sasl::handshake_request(address, "")?).await?;
            sasl::handshake_response(address, frame)
        };

        let Ok(Ok(response)) = timeout(PROBE_TIMEOUT, probe).await else { return error };
        if response.error_code != ErrorCode::UnsupportedSaslMechanism.code() {
            return error;
        }

        let protocol = if self.tls.is_some() { SecurityProtocol::SaslSsl } else { SecurityProtocol::SaslPlaintext };
        let reason = format!(
            "the listener requires SASL; set security.protocol to {protocol}, and sasl.mechanism to one of: {}",
            response.mechanisms.join(", ")
        );
        ConnectionError::authentication(error.address, reason)
    }

    async fn open(&self, address: &Address) -> Result<Stream, ConnectionError> {
        match self.resolved.as_deref().filter(|(advertised, _)| advertised == address) {
            Some((_, socket)) => open_resolved(address, &[*socket], self.tls.as_deref()).await,
            None => open(address, self.tls.as_deref()).await,
        }
    }

    async fn establish(&self, address: &Address) -> Result<Stream, ConnectionError> {
        if let Some(defect) = &self.defect {
            return Err(ConnectionError::authentication(address.clone(), defect.to_string()));
        }

        let Some(login) = &self.login else { return self.open(address).await };
        let session = Session::new(address.clone(), Arc::clone(login));
        session.check_not_revoked()?;

        let mut stream = self.open(address).await?;
        stream.authenticate(&session).await?;
        Ok(stream)
    }
}
