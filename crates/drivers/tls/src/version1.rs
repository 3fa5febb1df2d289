//! X.509 v1 certificates, which `openssl x509 -req` issues unless it is given an extension, and which `rustls` cannot
//! parse.
//!
//! Such a certificate has no extensions, so it is valid if its issuer has signed it. The issuer must be a trust anchor,
//! because no library here validates a path that ends in a CA certificate.

use std::io;
use std::sync::Arc;

use rustls::client::danger::HandshakeSignatureValid;
use rustls::crypto::WebPkiSupportedAlgorithms;
use rustls::pki_types::TrustAnchor;
use rustls::{CertificateError, DigitallySignedStruct, Error, OtherError};
use x509_parser::certificate::X509Certificate;
use x509_parser::oid_registry::{OID_PKCS1_SHA1WITHRSA, OID_SHA1_WITH_RSA};
use x509_parser::prelude::FromDer as _;
use x509_parser::x509::{SubjectPublicKeyInfo, X509Version};

use crate::certificate;
use crate::der::{SEQUENCE, encode};

/// Returns the certificate if it is older than X.509 v3.
pub(crate) fn parse(der: &[u8]) -> Option<X509Certificate<'_>> {
    certificate::parse(der).ok().filter(|it| it.version() != X509Version::V3)
}

/// Checks that one of `authorities` has signed `leaf`. The caller checks the period of validity.
pub(crate) fn verify_issuer(leaf: &X509Certificate<'_>, authorities: &[TrustAnchor<'_>]) -> Result<(), Error> {
    let has_signed = |authority: &TrustAnchor<'_>| {
        let key = encode(SEQUENCE, &authority.subject_public_key_info);
        authority.name_constraints.is_none()
            && encode(SEQUENCE, &authority.subject) == leaf.issuer().as_raw()
            && SubjectPublicKeyInfo::from_der(&key).is_ok_and(|(_, key)| leaf.verify_signature(Some(&key)).is_ok())
    };

    let uses_sha1 = [OID_PKCS1_SHA1WITHRSA, OID_SHA1_WITH_RSA].contains(&leaf.signature_algorithm.algorithm);
    if leaf.extensions().is_empty() && !uses_sha1 && authorities.iter().any(has_signed) {
        return Ok(());
    }

    let message = format!(
        "the certificate \"{}\" has X.509 version 1, so a CA in the trust store must have signed it directly, with \
         SHA-2; trust its issuer, or issue a version 3 certificate by adding -extfile <(echo subjectAltName=DNS:HOST) \
         to openssl x509 -req",
        leaf.subject().to_string().escape_debug(),
    );
    Err(CertificateError::Other(OtherError(Arc::new(io::Error::other(message)))).into())
}

/// Checks a TLS 1.2 handshake signature with the key of `leaf`.
pub(crate) fn verify_tls12_signature(
    message: &[u8],
    leaf: &X509Certificate<'_>,
    signed: &DigitallySignedStruct,
    algorithms: &WebPkiSupportedAlgorithms,
) -> Result<HandshakeSignatureValid, Error> {
    let key = &leaf.public_key().subject_public_key.data;
    let mut candidates = algorithms.mapping.iter().filter(|(scheme, _)| *scheme == signed.scheme).flat_map(|it| it.1);
    let is_valid = candidates.any(|algorithm| algorithm.verify_signature(key, message, signed.signature()).is_ok());
    if is_valid { Ok(HandshakeSignatureValid::assertion()) } else { Err(CertificateError::BadSignature.into()) }
}
