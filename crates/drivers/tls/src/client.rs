//! The TLS configuration of a client.

use std::sync::Arc;

use rustls::ClientConfig;
use rustls::client::Resumption;
use rustls::pki_types::ServerName;
use rustls::sign::SingleCertAndKey;

use crate::TlsError;
use crate::protocols::{self, Side};
use crate::reload::Reloadable;
use crate::settings::{ENDPOINT_IDENTIFICATION, Properties, TRUSTSTORE_LOCATION};
use crate::stores::Stores;
use crate::trust::{ServerVerifier, Trust};

/// The TLS configuration of a client.
#[derive(Debug)]
pub struct ClientTls(Reloadable<Arc<ClientConfig>>);

impl ClientTls {
    /// Reads the [`CLIENT_KEYS`](crate::CLIENT_KEYS) and the files that they name. Without a trust store, the client
    /// trusts the operating system's root certificates.
    ///
    /// # Errors
    /// If a setting is invalid or unsupported, a file is unusable, the key does not match its certificate, or the
    /// certificate is not valid now.
    pub fn from_properties(properties: &Properties) -> Result<Self, TlsError> {
        Reloadable::new(properties, load).map(Self)
    }

    /// Returns the current configuration. Call this for each connection, so that a reload takes effect.
    pub fn config(&self) -> Arc<ClientConfig> {
        self.0.current()
    }

    /// Reloads the key store and the trust store, using blocking I/O. Returns whether a new configuration took effect.
    ///
    /// # Errors
    /// Same as [`Self::from_properties`]. Every call fails until the files are fixed, and the previous configuration
    /// stays in use.
    pub fn reload(&self) -> Result<bool, TlsError> {
        self.0.reload()
    }
}

/// Returns the name that the certificate of `host` must have. An IPv6 address may be in brackets.
///
/// # Errors
/// If `host` is neither a DNS name nor an IP address.
pub fn server_name(host: &str) -> Result<ServerName<'static>, TlsError> {
    let bare = host.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')).unwrap_or(host);
    ServerName::try_from(bare.to_owned())
        .map_err(|_| TlsError::new(ENDPOINT_IDENTIFICATION, format!("{host:?} is not a DNS name or an IP address")))
}

fn load(properties: &Properties, stores: &Stores) -> Result<Arc<ClientConfig>, TlsError> {
    let provider = protocols::provider(properties)?;
    let versions = protocols::versions(properties, Side::Client)?;
    let checks_host_name = checks_host_name(properties)?;
    let identity = stores.identity(properties, &provider)?;

    let trust = stores.trust(properties, &provider)?.or_else(|| Trust::system(&provider)).ok_or_else(|| {
        TlsError::new(TRUSTSTORE_LOCATION, "the system has no root certificates; install them or set this property")
    })?;
    let builder = ClientConfig::builder_with_provider(provider)
        .with_protocol_versions(&versions)
        .map_err(|_| protocols::no_usable_suite())?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(ServerVerifier { trust, checks_host_name }));

    let mut config = match identity {
        Some(identity) => builder.with_client_cert_resolver(Arc::new(SingleCertAndKey::from(identity.key))),
        None => builder.with_no_client_auth(),
    };

    // Disable session resumption. It skips certificate verification, and saves little on long-lived Kafka connections.
    config.resumption = Resumption::disabled();
    Ok(Arc::new(config))
}

fn checks_host_name(properties: &Properties) -> Result<bool, TlsError> {
    // For this property, an empty value does not mean "unset": it disables hostname verification.
    match properties.get(ENDPOINT_IDENTIFICATION).map(|value| value.trim().to_ascii_lowercase()).as_deref() {
        None | Some("https") => Ok(true),
        Some("" | "none") => Ok(false),
        Some(other) => {
            Err(TlsError::new(ENDPOINT_IDENTIFICATION, format!("expected https, none or an empty value, not {other}")))
        }
    }
}
