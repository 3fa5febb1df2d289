//! Certificates, passwords and tokens.

use std::ops::Range;
use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use ottla_tls::ClientTls;
use ottla_tls::generate::{Authority, Issued};
use ottla_tls::rustls::ClientConfig;
use ottla_tls::rustls::pki_types::pem::PemObject as _;
use ottla_tls::rustls::pki_types::{CertificateDer, PrivateKeyDer};
use ottla_tls::rustls::sign::{CertifiedKey, SingleCertAndKey};
use ring::signature::{Ed25519KeyPair, KeyPair as _};
use serde_json::{Value, json};

pub(super) const DAY_SECONDS: u64 = 86_400;
pub(super) const ISSUER: &str = "https://issuer.example";
pub(super) const AUDIENCE: &str = "ottla";

pub(super) fn now_seconds() -> u64 {
    UNIX_EPOCH.elapsed().unwrap().as_secs()
}

pub(super) fn password(user: &str) -> String {
    format!("password-of-{user}")
}

/// Returns the value of an `Authorization` header.
pub(super) fn basic(user: &str, password: &str) -> String {
    format!("Basic {}", STANDARD.encode(format!("{user}:{password}")))
}

/// Issues a certificate for this machine that is valid now.
pub(super) fn issue(authority: &Authority, name: &str) -> Issued {
    issue_until(authority, name, now_seconds() + 30 * DAY_SECONDS)
}

pub(super) fn issue_until(authority: &Authority, name: &str, expires_at_seconds: u64) -> Issued {
    let time = |seconds| UNIX_EPOCH + Duration::from_secs(seconds);
    let validity: Range<SystemTime> = time(now_seconds() - DAY_SECONDS)..time(expires_at_seconds);
    authority.issue(name, &["localhost", "127.0.0.1", "::1"].map(str::to_owned), validity).unwrap()
}

/// Returns the content of a PEM key store.
pub(super) fn key_store(issued: &Issued) -> String {
    format!("{}{}", issued.key_pem, issued.certificate_pem)
}

pub(super) fn der(issued: &Issued) -> CertificateDer<'static> {
    CertificateDer::from_pem_slice(issued.certificate_pem.as_bytes()).unwrap()
}

/// Returns a configuration that trusts `authority`. It presents `identity` even if [`ClientTls`] would reject it.
pub(super) fn tls_config(authority: &Authority, identity: Option<&Issued>) -> Arc<ClientConfig> {
    let trust = [("ssl.truststore.certificates".to_owned(), authority.certificate_pem().to_owned())];
    let mut config = ClientConfig::clone(&ClientTls::from_properties(&trust.into()).unwrap().config());
    if let Some(identity) = identity {
        let key = PrivateKeyDer::from_pem_slice(identity.key_pem.as_bytes()).unwrap();
        let key = config.crypto_provider().key_provider.load_private_key(key).unwrap();
        let key = CertifiedKey::new(vec![der(identity)], key);
        config.client_auth_cert_resolver = Arc::new(SingleCertAndKey::from(key));
    }
    Arc::new(config)
}

/// One of the OAuth provider's keys, by number.
#[derive(Debug, Clone, Copy)]
pub(super) struct SigningKey(pub(super) u8);

impl SigningKey {
    /// The key that the provider publishes when a cluster starts.
    pub(super) const FIRST: Self = Self(1);

    /// Returns a JWKS with only this key.
    pub(super) fn key_set(self) -> String {
        let x = URL_SAFE_NO_PAD.encode(self.pair().public_key());
        json!({"keys": [{"kty": "OKP", "crv": "Ed25519", "kid": self.0.to_string(), "x": x}]}).to_string()
    }

    pub(super) fn header(self) -> Value {
        json!({"alg": "EdDSA", "kid": self.0.to_string()})
    }

    /// Returns a valid token.
    pub(super) fn token(self, user: &str) -> String {
        self.sign(&self.header(), &claims(user))
    }

    /// Returns a token in which one claim is replaced.
    pub(super) fn token_with(self, user: &str, claim: &str, value: impl Into<Value>) -> String {
        let mut claims = claims(user);
        claims[claim] = value.into();
        self.sign(&self.header(), &claims)
    }

    pub(super) fn sign(self, header: &Value, claims: &Value) -> String {
        let signed = [header, claims].map(|part| URL_SAFE_NO_PAD.encode(part.to_string())).join(".");
        format!("{signed}.{}", URL_SAFE_NO_PAD.encode(self.pair().sign(signed.as_bytes())))
    }

    fn pair(self) -> Ed25519KeyPair {
        Ed25519KeyPair::from_seed_unchecked(&[self.0; 32]).unwrap()
    }
}

pub(super) fn claims(user: &str) -> Value {
    json!({"sub": user, "iss": ISSUER, "aud": AUDIENCE, "exp": now_seconds() + DAY_SECONDS})
}
