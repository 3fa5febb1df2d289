//! Pairs a private key with its certificate chain.

use pkcs8::PrivateKeyInfoRef;
use rustls::crypto::CryptoProvider;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::sign::CertifiedKey;
use x509_parser::asn1_rs::{Any, FromDer};

use crate::certificate;
use crate::der::{BIT_STRING, EXPLICIT_1, OCTET_STRING, SEQUENCE, encode};

/// Fails unless `key` is supported and belongs to the first certificate of `chain`.
pub(crate) fn certify(
    chain: Vec<CertificateDer<'static>>,
    key: PrivateKeyDer<'static>,
    provider: &CryptoProvider,
) -> Result<CertifiedKey, String> {
    const MISMATCH: &str = "the private key does not match the first certificate of the chain";

    let completed = chain.first().and_then(|leaf| with_public_key(&key, leaf));
    let load = |key| provider.key_provider.load_private_key(key).ok();
    let key = load(key).or_else(|| load(completed?)).ok_or_else(|| {
        format!("{MISMATCH}, or it is not one of RSA (2048 to 4096 bits), ECDSA (P-256, P-384) and Ed25519")
    })?;

    // Do not use `CertifiedKey::keys_match`, which cannot parse an X.509 v1 certificate.
    let leaf = certificate::parse(chain.first().ok_or("the key has no certificate")?)?;
    if key.public_key().is_none_or(|public_key| *public_key != *leaf.public_key().raw) {
        return Err(MISMATCH.to_owned());
    }

    Ok(CertifiedKey::new(chain, key))
}

/// Adds the public key of `leaf` to an elliptic curve private key (RFC 5915). Java omits the public key, but `ring`
/// requires it and checks that it matches the private key.
fn with_public_key(key: &PrivateKeyDer<'_>, leaf: &[u8]) -> Option<PrivateKeyDer<'static>> {
    const VERSION_1: &[u8] = b"\x02\x01\x01";

    let sec1 = PrivateKeyInfoRef::try_from(key.secret_der()).map_or(key.secret_der(), |key| key.private_key.as_bytes());
    let (_, fields) = Any::from_der(sec1).ok()?;
    let (_, scalar) = Any::from_der(fields.data.strip_prefix(VERSION_1)?).ok()?;
    let leaf = certificate::parse(leaf).ok()?;

    // The first byte of a bit string is the number of unused bits.
    let point = encode(BIT_STRING, &[&[0], leaf.public_key().subject_public_key.as_ref()].concat());
    let fields = [VERSION_1, &encode(OCTET_STRING, scalar.data), &encode(EXPLICIT_1, &point)].concat();
    Some(PrivateKeyDer::Sec1(encode(SEQUENCE, &fields).into()))
}
