//! Describes a failed handshake in words, where `rustls` prints the names of its enum variants.

use std::io;

use rustls::{AlertDescription as Alert, CertificateError as Certificate, Error};

/// Describes an error of a TLS stream. Other errors keep their own text.
#[must_use]
pub fn explain(error: &io::Error) -> String {
    error.get_ref().and_then(|inner| inner.downcast_ref()).map_or_else(|| error.to_string(), describe)
}

#[allow(clippy::wildcard_enum_match_arm, reason = "the other errors have readable messages")]
pub(crate) fn describe(error: &Error) -> String {
    match error {
        Error::InvalidCertificate(Certificate::Other(other)) => match other.0.downcast_ref::<io::Error>() {
            Some(own) => own.to_string(),
            None => format!("the peer's certificate is not acceptable ({})", words(&other.0.to_string())),
        },
        Error::InvalidCertificate(error) => format!("the peer's certificate {}", certificate_problem(error)),
        Error::NoCertificatesPresented => "the peer presented no certificate".to_owned(),
        Error::AlertReceived(Alert::CertificateRequired) => "the peer requires a certificate".to_owned(),
        Error::AlertReceived(Alert::UnknownCA) => "the peer does not trust the certificate's issuer".to_owned(),
        Error::AlertReceived(alert) => format!("the peer aborted it ({})", words(&format!("{alert:?}"))),
        Error::InvalidMessage(reason) => format!("the peer does not speak TLS ({})", words(&format!("{reason:?}"))),
        Error::PeerIncompatible(reason) => format!("the peer is incompatible ({})", words(&format!("{reason:?}"))),
        Error::PeerMisbehaved(reason) => format!("the peer broke the protocol ({})", words(&format!("{reason:?}"))),
        other => other.to_string(),
    }
}

#[allow(clippy::wildcard_enum_match_arm, reason = "the other errors are rare")]
fn certificate_problem(error: &Certificate) -> String {
    match error {
        Certificate::UnknownIssuer => "was not issued by a trusted CA".to_owned(),
        Certificate::BadSignature => "has a wrong signature; another CA may have the name of its issuer".to_owned(),
        Certificate::Expired | Certificate::ExpiredContext { .. } => "has expired".to_owned(),
        Certificate::NotValidYet | Certificate::NotValidYetContext { .. } => "is not valid yet".to_owned(),
        Certificate::NotValidForNameContext { expected, presented } => {
            // Each name has the form `DnsName("a.example")` or `IpAddress(10.0.0.1)`.
            let names = presented.iter().map(|name| name.split(['(', ')']).nth(1).unwrap_or(name).trim_matches('"'));
            format!("is not valid for {}, but for [{}]", expected.to_str(), names.collect::<Vec<_>>().join(", "))
        }
        Certificate::InvalidPurpose | Certificate::InvalidPurposeContext { .. } => {
            "lacks the extended key usage for its role: clientAuth for a client, serverAuth for a server".to_owned()
        }
        other => format!("is not acceptable ({})", words(&format!("{other:?}"))),
    }
}

/// Turns the name of a variant, such as `BadCertificate`, into lowercase words. Omits its fields.
fn words(variant: &str) -> String {
    let mut words = String::new();
    for character in variant.chars().take_while(char::is_ascii_alphanumeric) {
        if character.is_ascii_uppercase() && !words.is_empty() {
            words.push(' ');
        }
        words.push(character.to_ascii_lowercase());
    }
    words
}
