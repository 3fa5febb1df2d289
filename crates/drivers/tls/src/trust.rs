//! Verifies a peer's certificate. As in Java, and unlike in the Web PKI, a leaf certificate can be trusted directly,
//! and hostname verification can fall back to the common name.

use std::sync::Arc;

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use rustls::crypto::{
    CryptoProvider, WebPkiSupportedAlgorithms, verify_tls12_signature, verify_tls13_signature_with_raw_key,
};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::server::{ParsedCertificate, WebPkiClientVerifier};
use rustls::{CertificateError, DigitallySignedStruct, DistinguishedName, Error, RootCertStore, SignatureScheme};
use x509_parser::certificate::X509Certificate;
use x509_parser::extensions::GeneralName;
use x509_parser::x509::X509Version;

use crate::{MappingRules, certificate, subject_name, version1};

/// The content of a trust store.
#[derive(Debug)]
pub(crate) struct Trust {
    /// Directly trusted certificates. If a peer presents one of these, its chain is not verified.
    certificates: Vec<CertificateDer<'static>>,
    subjects: Vec<DistinguishedName>,
    /// The CA certificates. Trusted leaf certificates are excluded. Otherwise a peer with a trusted leaf certificate
    /// could act as a CA and sign a certificate for another name.
    authorities: Arc<RootCertStore>,
    algorithms: WebPkiSupportedAlgorithms,
    /// Whether these are the operating system's roots.
    is_public: bool,
}

impl Trust {
    pub(crate) fn new(certificates: Vec<CertificateDer<'static>>, provider: &CryptoProvider) -> Result<Self, String> {
        let mut authorities = RootCertStore::empty();
        let mut subjects = Vec::new();
        for der in &certificates {
            let parsed = certificate::parse(der)?;
            subjects.push(parsed.subject().as_raw().to_vec().into());

            let is_old_root = parsed.version() == X509Version::V1 && parsed.subject() == parsed.issuer();
            if parsed.is_ca() || is_old_root {
                let unusable = |error| format!("the certificate \"{}\" cannot be used ({error})", parsed.subject());
                authorities.add(der.clone()).map_err(unusable)?;
            }
        }

        let algorithms = provider.signature_verification_algorithms;
        Ok(Self { certificates, subjects, authorities: Arc::new(authorities), algorithms, is_public: false })
    }

    /// Returns the operating system's root certificates, or `None` if it has none.
    pub(crate) fn system(provider: &CryptoProvider) -> Option<Self> {
        let mut authorities = RootCertStore::empty();
        let (added, _) = authorities.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
        (added > 0).then(|| Self {
            certificates: Vec::new(),
            subjects: Vec::new(),
            authorities: Arc::new(authorities),
            algorithms: provider.signature_verification_algorithms,
            is_public: true,
        })
    }

    /// Returns whether hostname verification may fall back to the common name. Name constraints are enforced only on
    /// subject alternative names (SANs), so the fallback is disabled if a CA has such constraints. It is also disabled
    /// for public CAs, whose certificates always have SANs.
    fn accepts_common_name(&self, intermediates: &[CertificateDer<'_>]) -> bool {
        let is_unconstrained = |der: &CertificateDer<'_>| {
            certificate::parse(der).is_ok_and(|it| matches!(it.name_constraints(), Ok(None)))
        };
        !self.is_public
            && self.authorities.roots.iter().all(|root| root.name_constraints.is_none())
            && intermediates.iter().all(is_unconstrained)
    }

    /// Accepts `leaf` if it is directly trusted and valid at `now`, or if `verify_chain` succeeds.
    fn verify<'a>(
        &self,
        leaf: &'a CertificateDer<'_>,
        now: UnixTime,
        verify_chain: impl FnOnce() -> Result<(), Error>,
    ) -> Result<X509Certificate<'a>, Error> {
        let parsed = certificate::parse(leaf).map_err(|_| CertificateError::BadEncoding)?;
        if self.certificates.iter().any(|trusted| trusted == leaf) {
            certificate::check_validity(&parsed, now)?;
        } else if parsed.version() == X509Version::V3 {
            verify_chain()?;
        } else {
            version1::verify_issuer(&parsed, if self.is_public { &[] } else { &self.authorities.roots })?;
            certificate::check_validity(&parsed, now)?;
        }

        Ok(parsed)
    }

    fn verify_server_chain(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<(), Error> {
        let leaf = ParsedCertificate::try_from(leaf)?;
        verify_server_cert_signed_by_trust_anchor(&leaf, &self.authorities, intermediates, now, self.algorithms.all)
    }
}

/// The methods that the two verifier traits have in common.
macro_rules! verify_handshake_signatures {
    () => {
        fn verify_tls12_signature(
            &self,
            message: &[u8],
            certificate: &CertificateDer<'_>,
            signature: &DigitallySignedStruct,
        ) -> Result<HandshakeSignatureValid, Error> {
            let algorithms = &self.trust.algorithms;
            match version1::parse(certificate) {
                Some(leaf) => version1::verify_tls12_signature(message, &leaf, signature, algorithms),
                None => verify_tls12_signature(message, certificate, signature, algorithms),
            }
        }

        fn verify_tls13_signature(
            &self,
            message: &[u8],
            certificate: &CertificateDer<'_>,
            signature: &DigitallySignedStruct,
        ) -> Result<HandshakeSignatureValid, Error> {
            let leaf = certificate::parse(certificate).map_err(|_| CertificateError::BadEncoding)?;
            let key = leaf.public_key().raw.into();
            verify_tls13_signature_with_raw_key(message, &key, signature, &self.trust.algorithms)
        }

        fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
            self.trust.algorithms.supported_schemes()
        }
    };
}

/// Verifies servers on behalf of a client.
#[derive(Debug)]
pub(crate) struct ServerVerifier {
    pub(crate) trust: Trust,
    pub(crate) checks_host_name: bool,
}

impl ServerCertVerifier for ServerVerifier {
    fn verify_server_cert(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        _ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let parsed = self.trust.verify(leaf, now, || self.trust.verify_server_chain(leaf, intermediates, now))?;
        if self.checks_host_name
            && !(common_name_matches(&parsed, name) && self.trust.accepts_common_name(intermediates))
        {
            if parsed.version() != X509Version::V3 {
                let presented = parsed.subject().iter_common_name().filter_map(|it| Some(it.as_str().ok()?.into()));
                let expected = name.to_owned();
                let presented = presented.collect();
                return Err(CertificateError::NotValidForNameContext { expected, presented }.into());
            }

            verify_server_name(&ParsedCertificate::try_from(leaf)?, name)?;
        }

        Ok(ServerCertVerified::assertion())
    }

    verify_handshake_signatures!();
}

/// Returns whether the host matches the certificate's most specific common name. As in Java, this applies only if the
/// certificate has no DNS names (RFC 2818, 3.1).
fn common_name_matches(certificate: &X509Certificate<'_>, name: &ServerName<'_>) -> bool {
    let (ServerName::DnsName(host), Ok(alternatives)) = (name, certificate.subject_alternative_name()) else {
        return false;
    };

    let is_dns = |name: &GeneralName<'_>| matches!(name, GeneralName::DNSName(_) | GeneralName::Invalid(..));
    if alternatives.is_some_and(|extension| extension.value.general_names.iter().any(is_dns)) {
        return false;
    }
    let Some(Ok(common_name)) = certificate.subject().iter_common_name().last().map(|name| name.as_str()) else {
        return false;
    };

    match (common_name.strip_prefix("*."), host.as_ref().split_once('.')) {
        (Some(domain), Some((_, host_domain))) => domain.eq_ignore_ascii_case(host_domain),
        _ => common_name.eq_ignore_ascii_case(host.as_ref()),
    }
}

/// Verifies clients on behalf of a server.
#[derive(Debug)]
pub(crate) struct ClientVerifier {
    trust: Trust,
    /// Verifies certificate chains. `None` if the trust store contains no CA certificate.
    chains: Option<Arc<dyn ClientCertVerifier>>,
    required: bool,
    /// `None` on a listener to which nodes do not connect.
    nodes: Option<Nodes>,
}

/// Recognizes the certificates of nodes. A node presents the same certificate as a server and as a client, and many CAs
/// issue certificates only for servers.
#[derive(Debug)]
pub(crate) struct Nodes {
    pub(crate) own_subject: String,
    pub(crate) rules: MappingRules,
    /// Names such as `User:broker`.
    pub(crate) principals: Vec<String>,
}

impl Nodes {
    fn includes(&self, leaf: &CertificateDer<'_>) -> bool {
        let is_listed = |name: String| self.principals.contains(&format!("User:{name}"));
        subject_name(leaf).is_ok_and(|it| it == self.own_subject || self.rules.apply(&it).is_ok_and(is_listed))
    }
}

impl ClientVerifier {
    pub(crate) fn new(trust: Trust, provider: Arc<CryptoProvider>, required: bool, nodes: Option<Nodes>) -> Self {
        let chains = WebPkiClientVerifier::builder_with_provider(Arc::clone(&trust.authorities), provider).build().ok();
        Self { trust, chains, required, nodes }
    }
}

impl ClientCertVerifier for ClientVerifier {
    fn client_auth_mandatory(&self) -> bool {
        self.required
    }

    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        &self.trust.subjects
    }

    fn verify_client_cert(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        self.trust.verify(leaf, now, || {
            let chains = self.chains.as_ref().ok_or(CertificateError::UnknownIssuer)?;
            chains.verify_client_cert(leaf, intermediates, now).map(drop).or_else(|error| {
                let is_node = self.nodes.as_ref().is_some_and(|nodes| nodes.includes(leaf));
                if is_node { self.trust.verify_server_chain(leaf, intermediates, now) } else { Err(error) }
            })
        })?;

        Ok(ClientCertVerified::assertion())
    }

    verify_handshake_signatures!();
}

#[cfg(test)]
mod tests {
    use rcgen::{BasicConstraints, CertificateParams, GeneralSubtree, IsCa, KeyPair, NameConstraints};

    use super::*;

    fn authority(domain: Option<&str>) -> CertificateDer<'static> {
        let mut parameters = CertificateParams::default();
        parameters.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        parameters.name_constraints = domain.map(|domain| NameConstraints {
            permitted_subtrees: vec![GeneralSubtree::DnsName(domain.to_owned())],
            excluded_subtrees: Vec::new(),
        });
        parameters.self_signed(&KeyPair::generate().unwrap()).unwrap().into()
    }

    #[test]
    fn common_name_is_accepted_only_from_a_private_ca_without_name_constraints() {
        let provider = crate::protocols::provider(&[].into()).unwrap();
        let trust = |domain| Trust::new(vec![authority(domain)], &provider).unwrap();
        assert!(trust(None).accepts_common_name(&[authority(None)]));
        assert!(!trust(None).accepts_common_name(&[authority(None), authority(Some("example.com"))]));
        assert!(!trust(Some("example.com")).accepts_common_name(&[]));
        assert!(!Trust { is_public: true, ..trust(None) }.accepts_common_name(&[]));
    }
}
