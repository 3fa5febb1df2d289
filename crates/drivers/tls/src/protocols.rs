//! The choice of protocol versions and cipher suites.

use std::sync::Arc;

use rustls::crypto::{CryptoProvider, ring};
use rustls::version::{TLS12, TLS13};
use rustls::{SupportedCipherSuite, SupportedProtocolVersion};

use crate::TlsError;
use crate::settings::{CIPHER_SUITES, ENABLED_PROTOCOLS, PROTOCOL, Properties, get, items};

/// Versions that are ignored rather than rejected, because old configurations list them alongside TLS 1.2. Current
/// versions of Java disable them too.
const OBSOLETE_VERSIONS: [&str; 4] = ["TLSv1.1", "TLSv1", "SSLv3", "SSLv2Hello"];

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Side {
    Client,
    Server,
}

pub(crate) fn versions(
    properties: &Properties,
    side: Side,
) -> Result<Vec<&'static SupportedProtocolVersion>, TlsError> {
    let mut versions = Vec::new();
    for name in items(get(properties, ENABLED_PROTOCOLS).unwrap_or("TLSv1.2,TLSv1.3")) {
        match name {
            "TLSv1.2" => versions.push(&TLS12),
            "TLSv1.3" => versions.push(&TLS13),
            _ if OBSOLETE_VERSIONS.contains(&name) => {}
            _ => return Err(TlsError::new(ENABLED_PROTOCOLS, format!("{name} is unknown; use TLSv1.2 or TLSv1.3"))),
        }
    }

    match get(properties, PROTOCOL).unwrap_or("TLSv1.3") {
        // As in Kafka, `ssl.protocol` limits the TLS version only for clients.
        "TLSv1.2" if side == Side::Client => versions.retain(|version| **version == TLS12),
        "TLSv1.2" | "TLSv1.3" | "TLS" | "SSL" => {}
        name => return Err(TlsError::new(PROTOCOL, format!("{name} is not supported; use TLSv1.2 or TLSv1.3"))),
    }

    if versions.is_empty() {
        let message = format!("no supported version remains; enable TLSv1.2 or TLSv1.3, and check {PROTOCOL}");
        return Err(TlsError::new(ENABLED_PROTOCOLS, message));
    }

    Ok(versions)
}

/// Returns the `ring` provider with the configured cipher suites, in order of preference.
pub(crate) fn provider(properties: &Properties) -> Result<Arc<CryptoProvider>, TlsError> {
    #[allow(deprecated, reason = "deprecated only because `ring` has no post-quantum key exchange")]
    let mut provider = ring::default_provider();

    // Prefer AES-128-GCM, the fastest suite on processors with AES instructions.
    provider.cipher_suites.sort_by_key(|suite| !iana_name(suite).contains("AES_128"));

    if let Some(names) = get(properties, CIPHER_SUITES) {
        let supported = provider.cipher_suites;
        let find = |name| supported.iter().find(|suite| iana_name(suite) == name).copied();
        provider.cipher_suites = items(names).filter_map(find).collect();

        if provider.cipher_suites.is_empty() {
            let names = supported.iter().map(iana_name).collect::<Vec<_>>().join(", ");
            return Err(TlsError::new(CIPHER_SUITES, format!("none of these suites is supported; use any of {names}")));
        }
    }

    Ok(Arc::new(provider))
}

pub(crate) fn no_usable_suite() -> TlsError {
    TlsError::new(CIPHER_SUITES, format!("none of these suites works with {ENABLED_PROTOCOLS} and the type of the key"))
}

fn iana_name(suite: &SupportedCipherSuite) -> String {
    suite.suite().as_str().unwrap_or_default().replace("TLS13_", "TLS_")
}
