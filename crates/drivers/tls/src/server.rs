//! The TLS configuration of a listener.

use std::sync::Arc;

use rustls::crypto::CryptoProvider;
use rustls::pki_types::{CertificateDer, UnixTime};
use rustls::server::danger::ClientCertVerifier;
use rustls::server::{NoClientAuth, NoServerSessionStorage};
use rustls::sign::SingleCertAndKey;
use rustls::{ClientConnection, Connection, ServerConfig, ServerConnection};

use crate::protocols::{self, Side};
use crate::reload::Reloadable;
use crate::settings::{
    CLIENT_AUTH, KEYSTORE_CHAIN, KEYSTORE_KEY, KEYSTORE_LOCATION, MAPPING_RULES, NODE_PRINCIPALS, Properties,
    TRUSTSTORE_CERTIFICATES, TRUSTSTORE_LOCATION, get,
};
use crate::stores::Stores;
use crate::trust::{ClientVerifier, Nodes};
use crate::{ClientTls, MappingRules, TlsError, certificate, explain, server_name, subject_name};

/// The TLS configuration of a listener. Sessions are never resumed, so every connection is verified in full.
#[derive(Debug)]
pub struct ServerTls {
    loaded: Reloadable<Loaded>,
    rules: MappingRules,
}

#[derive(Clone)]
struct Loaded {
    config: Arc<ServerConfig>,
    verifier: Arc<dyn ClientCertVerifier>,
    leaf: CertificateDer<'static>,
    expires_at_seconds: i64,
}

impl ServerTls {
    /// Reads a listener's `ssl.*` properties and the files that they name.
    ///
    /// # Errors
    /// If a setting is missing, invalid or unsupported, a file is unusable, the key does not match its certificate, or
    /// the certificate is not valid now.
    pub fn from_properties(properties: &Properties) -> Result<Self, TlsError> {
        Ok(Self { rules: rules(properties)?, loaded: Reloadable::new(properties, load)? })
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

    /// Returns whether this certificate has the subject of the one in `old`, and whether it has all its alternative
    /// names.
    pub fn keeps_names_of(&self, old: &Self) -> (bool, bool) {
        let leaves = [self, old].map(|it| it.loaded.current().leaf);
        let [new, old] =
            leaves.each_ref().map(|der| certificate::parse(der).expect("it was parsed when it was loaded"));
        let names = certificate::alternative_names(&new);
        let has_all = certificate::alternative_names(&old).iter().all(|name| names.contains(name));
        (subject_name(&leaves[0]) == subject_name(&leaves[1]), has_all)
    }

    /// Performs a handshake in memory with `client`, which connects to `host`.
    ///
    /// # Errors
    /// Describes why either side has rejected the other.
    pub fn check_handshake(&self, client: &ClientTls, host: &str) -> Result<(), String> {
        let name = server_name(host).map_err(|error| error.message)?;
        let result = ClientConnection::new(client.config(), name).and_then(|client| self.handshake(client));
        result.map(drop).map_err(|error| explain::describe(&error))
    }

    /// Returns the principal name that a client with this certificate chain would get. Returns `None` if the chain is
    /// empty, or if the listener would not request it.
    ///
    /// # Errors
    /// Describes why the chain is not trusted, or that no rule matches its subject.
    pub fn check_client(&self, chain: &[CertificateDer<'_>]) -> Result<Option<String>, String> {
        let verifier = self.loaded.current().verifier;
        let Some((leaf, intermediates)) = chain.split_first() else { return Ok(None) };
        if !verifier.offer_client_auth() {
            return Ok(None);
        }

        verifier.verify_client_cert(leaf, intermediates, UnixTime::now()).map_err(|error| explain::describe(&error))?;
        subject_name(leaf).and_then(|subject| self.rules.apply(&subject)).map(Some).map_err(|error| error.message)
    }

    pub(crate) fn handshake(&self, client: ClientConnection) -> Result<ServerConnection, rustls::Error> {
        let mut from = Connection::from(client);
        let mut to = Connection::from(ServerConnection::new(self.config())?);

        // Three round trips cover a HelloRetryRequest.
        for _ in 0..6 {
            let mut flight = Vec::new();
            while from.wants_write() && from.write_tls(&mut flight).is_ok() {}

            let mut unread = flight.as_slice();
            while !unread.is_empty() {
                to.read_tls(&mut unread).map_err(|error| rustls::Error::General(error.to_string()))?;
                to.process_new_packets()?;
            }

            std::mem::swap(&mut from, &mut to);
        }

        let Connection::Server(connection) = to else { unreachable!("the sides swapped an even number of times") };
        if connection.is_handshaking() { Err(rustls::Error::HandshakeNotComplete) } else { Ok(connection) }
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

fn rules(properties: &Properties) -> Result<MappingRules, TlsError> {
    MappingRules::parse(get(properties, MAPPING_RULES).unwrap_or("DEFAULT"))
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

    let leaf = identity.key.cert[0].clone();
    let verifier = client_verifier(properties, stores, &provider, &leaf)?;
    let mut config = ServerConfig::builder_with_provider(provider)
        .with_protocol_versions(&versions)
        .map_err(|_| protocols::no_usable_suite())?
        .with_client_cert_verifier(Arc::clone(&verifier))
        .with_cert_resolver(Arc::new(SingleCertAndKey::from(identity.key)));
    config.ignore_client_order = true;

    // Disable session resumption. It skips verification, so it could admit a client whose certificate has expired.
    config.session_storage = Arc::new(NoServerSessionStorage {});
    config.send_tls13_tickets = 0;
    Ok(Loaded { config: Arc::new(config), verifier, leaf, expires_at_seconds: identity.expires_at_seconds })
}

fn client_verifier(
    properties: &Properties,
    stores: &Stores,
    provider: &Arc<CryptoProvider>,
    own: &CertificateDer<'_>,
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

    let nodes = properties.get(NODE_PRINCIPALS).map(|list| {
        let principals = list.split(';').map(|principal| principal.trim().to_owned()).collect();
        Ok::<_, TlsError>(Nodes { own_subject: subject_name(own)?, rules: rules(properties)?, principals })
    });
    Ok(Arc::new(ClientVerifier::new(trust, Arc::clone(provider), required, nodes.transpose()?)))
}
