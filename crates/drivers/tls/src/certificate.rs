//! Validation of individual X.509 certificates.

use rustls::pki_types::CertificateDer;
use x509_parser::certificate::X509Certificate;
use x509_parser::time::ASN1Time;
use x509_parser::x509::X509Version;

pub(crate) fn parse(der: &[u8]) -> Result<X509Certificate<'_>, String> {
    match x509_parser::parse_x509_certificate(der) {
        Ok((_, certificate)) => Ok(certificate),
        Err(error) => Err(format!("a certificate is malformed ({error})")),
    }
}

/// Rejects X.509 versions other than v3, because `rustls` accepts older versions only as trust anchors.
pub(crate) fn check_version(certificate: &X509Certificate<'_>) -> Result<(), String> {
    if certificate.version() == X509Version::V3 {
        return Ok(());
    }
    Err(format!(
        "the certificate \"{}\" has X.509 version {}, but version 3 is required; issue it again with an extension, \
         for example by adding -extfile <(echo subjectAltName=DNS:HOST) to openssl x509 -req",
        certificate.subject().to_string().escape_debug(),
        certificate.version().0.saturating_add(1),
    ))
}

/// Checks the chain that is presented to peers. Returns its earliest expiry, in seconds since the Unix epoch.
pub(crate) fn check_own_chain(chain: &[CertificateDer<'_>]) -> Result<i64, String> {
    let now = ASN1Time::now();
    let mut expires_at_seconds = i64::MAX;
    for (index, der) in chain.iter().enumerate() {
        let certificate = parse(der)?;
        let (subject, validity) = (certificate.subject(), certificate.validity());
        if index == 0 {
            check_version(&certificate)?;
        }
        if now > validity.not_after {
            return Err(format!("the certificate \"{subject}\" expired on {}; renew it", validity.not_after));
        }
        if now < validity.not_before {
            let start = validity.not_before;
            return Err(format!("the certificate \"{subject}\" is not valid before {start}; check the clock"));
        }
        expires_at_seconds = expires_at_seconds.min(validity.not_after.timestamp());
    }
    Ok(expires_at_seconds)
}
