//! The TLS configuration of a listener.

use std::sync::Arc;

use rustls::crypto::CryptoProvider;
use rustls::server::danger::ClientCertVerifier;
use rustls::server::{NoClientAuth, NoServerSessionStorage};
use rustls::sign::SingleCertAndKey;
use rustls::{ServerConfig, ServerConnection};

use crate::protocols::{self, Side};
use crate::reload::Reloadable;
use crate::settings::{
    CLIENT_AUTH, KEYSTORE_CHAIN, KEYSTORE_KEY, KEYSTORE_LOCATION, MAPPING_RULES, Properties, TRUSTSTORE_CERTIFICATES,
    TRUSTSTORE_LOCATION, get,
};
use crate::stores::Stores;
use crate::trust::ClientVerifier;
use crate::{MappingRules, TlsError, subject_name};

/// The TLS configuration of a listener. Sessions are never resumed, so every connection is verified in full.
#[derive(Debug)]
pub struct ServerTls {
    loaded: Reloadable<Loaded>,
    rules: MappingRules,
}

#[derive(Clone)]
struct Loaded {
    config: Arc<ServerConfig>,
    expires_at_seconds: i64,
}

impl ServerTls {
    /// Reads a listener's `ssl.*` properties and the files that they name.
    ///
    /// # Errors
    /// If a setting is missing, invalid or unsupported, a file is unusable, the key does not match its certificate, or
    /// the certificate is not valid now.
    pub fn from_properties(properties: &Properties) -> Result<Self, TlsError> {
        let rules = MappingRules::parse(get(properties, MAPPING_RULES).unwrap_or("DEFAULT"))?;
        Ok(Self { loaded: Reloadable::new(properties, load)?, rules })
    }

    /// Returns the current configuration. Call this for each connection, so that a reload takes effect.
    pub fn config(&self) -> Arc<ServerConfig> {
        self.loaded.current().config
    }

    /// Reloads the key store and the trust store, using blocking I/O. Returns whether a new configuration took effect.
    ///
    /// # Errors
    /// Same as [`Self::from_properties`]. Every call fails until the files are fixed, and the previous configuration
    /// stays in use.
    pub fn reload(&self) -> Result<bool, TlsError> {
        self.loaded.reload()
    }

    /// Returns the earliest expiry in the current certificate chain, in seconds since the Unix epoch.
    pub fn expires_at_seconds(&self) -> i64 {
        self.loaded.current().expires_at_seconds
    }

    /// Maps the subject of the client's certificate to a principal name with `ssl.principal.mapping.rules`. Returns
    /// `None` if the client presented no certificate. The handshake must be complete.
    ///
    /// # Errors
    /// If no rule matches the subject.
    pub fn principal_name(&self, connection: &ServerConnection) -> Result<Option<String>, TlsError> {
        let Some(leaf) = connection.peer_certificates().and_then(<[_]>::first) else { return Ok(None) };
        self.rules.apply(&subject_name(leaf)?).map(Some)
    }
}

fn load(properties: &Properties, stores: &Stores) -> Result<Loaded, TlsError> {
    let provider = protocols::provider(properties)?;
    let versions = protocols::versions(properties, Side::Server)?;
    let identity = stores.identity(properties, &provider)?.ok_or_else(|| {
        let message = format!("a TLS listener needs a certificate; set this, or {KEYSTORE_KEY} and {KEYSTORE_CHAIN}");
        TlsError::new(KEYSTORE_LOCATION, message)
    })?;
    let algorithm = identity.key.key.algorithm();
    let mut suites = provider.cipher_suites.iter();
    if !suites.any(|suite| versions.contains(&suite.version()) && suite.usable_for_signature_algorithm(algorithm)) {
        return Err(protocols::no_usable_suite());
    }
    let verifier = client_verifier(properties, stores, &provider)?;
    let mut config = ServerConfig::builder_with_provider(provider)
        .with_protocol_versions(&versions)
        .map_err(|_| protocols::no_usable_suite())?
        .with_client_cert_verifier(verifier)
        .with_cert_resolver(Arc::new(SingleCertAndKey::from(identity.key)));
    config.ignore_client_order = true;
    // Disable session resumption. It skips verification, so it could admit a client whose certificate has expired.
    config.session_storage = Arc::new(NoServerSessionStorage {});
    config.send_tls13_tickets = 0;
    Ok(Loaded { config: Arc::new(config), expires_at_seconds: identity.expires_at_seconds })
}

fn client_verifier(
    properties: &Properties,
    stores: &Stores,
    provider: &Arc<CryptoProvider>,
) -> Result<Arc<dyn ClientCertVerifier>, TlsError> {
    let trust = stores.trust(properties, provider)?;
    let required = match get(properties, CLIENT_AUTH).unwrap_or("none").to_ascii_lowercase().as_str() {
        "none" => return Ok(Arc::new(NoClientAuth)),
        "requested" => false,
        "required" => true,
        other => return Err(TlsError::new(CLIENT_AUTH, format!("expected required, requested or none, not {other}"))),
    };
    // Require a trust store. Falling back to the public CAs, as Java does, would admit any client with a publicly
    // issued certificate.
    let trust = trust.ok_or_else(|| {
        let message = format!("verifying clients needs {TRUSTSTORE_LOCATION} or {TRUSTSTORE_CERTIFICATES}");
        TlsError::new(CLIENT_AUTH, message)
    })?;
    Ok(Arc::new(ClientVerifier::new(trust, Arc::clone(provider), required)))
}
