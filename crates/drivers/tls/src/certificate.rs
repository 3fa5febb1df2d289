//! Validation of individual X.509 certificates.

use rustls::CertificateError;
use rustls::pki_types::{CertificateDer, UnixTime};
use x509_parser::certificate::X509Certificate;
use x509_parser::time::ASN1Time;

pub(crate) fn parse(der: &[u8]) -> Result<X509Certificate<'_>, String> {
    match x509_parser::parse_x509_certificate(der) {
        Ok((_, certificate)) => Ok(certificate),
        Err(error) => Err(format!("a certificate is malformed ({error})")),
    }
}

/// Fails unless the certificate is valid at `now`.
pub(crate) fn check_validity(certificate: &X509Certificate<'_>, now: UnixTime) -> Result<(), CertificateError> {
    let validity = certificate.validity();
    let now_seconds = i64::try_from(now.as_secs()).unwrap_or(i64::MAX);
    if now_seconds > validity.not_after.timestamp() {
        Err(CertificateError::Expired)
    } else if now_seconds < validity.not_before.timestamp() {
        Err(CertificateError::NotValidYet)
    } else {
        Ok(())
    }
}

/// Returns the subject alternative names, in an arbitrary but comparable form.
pub(crate) fn alternative_names(certificate: &X509Certificate<'_>) -> Vec<String> {
    let extension = certificate.subject_alternative_name().ok().flatten();
    extension.iter().flat_map(|it| &it.value.general_names).map(ToString::to_string).collect()
}

/// Checks the chain that is presented to peers. Returns its earliest expiry, in seconds since the Unix epoch.
pub(crate) fn check_own_chain(chain: &[CertificateDer<'_>]) -> Result<i64, String> {
    let now = ASN1Time::now();
    let mut expires_at_seconds = i64::MAX;
    for der in chain {
        let certificate = parse(der)?;
        let subject = certificate.subject();
        let validity = certificate.validity();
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
