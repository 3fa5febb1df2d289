//! PKCS#12 (RFC 7292) key stores and trust stores.

use p12_keystore::error::Error;
use p12_keystore::{Certificate, CertificateBag, Pkcs12Archive};
use rustls::pki_types::{CertificateDer, PrivateKeyDer};

use crate::der::{EXPLICIT_0, OCTET_STRING, SEQUENCE, encode};

pub(crate) struct Archive(Pkcs12Archive);

impl Archive {
    /// Parses and decrypts a PKCS#12 file. `password_key` is the name of the password property, for error messages.
    pub(crate) fn open(bytes: &[u8], password: Option<&str>, password_key: &str) -> Result<Self, String> {
        Pkcs12Archive::from_pkcs12(bytes, password.unwrap_or_default()).map(Self).map_err(|error| {
            if matches!(error, Error::MacError(_) | Error::UnpadError | Error::Pkcs5Error(_)) {
                format!("cannot decrypt the PKCS#12 file; check {password_key}")
            } else {
                format!("the content is neither PEM, JKS nor a complete, supported PKCS#12 file ({error})")
            }
        })
    }

    /// Returns the first private key with its certificate chain, leaf first.
    pub(crate) fn identity(mut self) -> Result<(Vec<CertificateDer<'static>>, PrivateKeyDer<'static>), String> {
        // Sort trusted certificates last, so that a certificate from the key's own chain is chosen over a trusted one
        // with the same subject.
        self.0.certs.sort_by_key(|bag| bag.trusted);

        let Pkcs12Archive { keys, certs, .. } = &self.0;
        let key = keys.first().ok_or("the PKCS#12 file contains no private key")?;
        let id = key.local_key_id.as_ref().map(AsRef::as_ref);
        let leaf = certs.iter().find(|bag| bag.local_key_id.as_deref() == id);
        let mut last = &leaf.ok_or("the PKCS#12 file contains no certificate for its private key")?.cert;
        let mut chain = vec![der(last)];
        while last.issuer() != last.subject()
            && let Some(issuer) = certs.iter().find(|bag| bag.cert.subject() == last.issuer())
            && !chain.contains(&der(&issuer.cert))
        {
            last = &issuer.cert;
            chain.push(der(last));
        }

        Ok((chain, PrivateKeyDer::Pkcs8(key.key.as_der().to_vec().into())))
    }

    /// Returns the trusted certificates. Fails if there are none.
    ///
    /// As in Java, a key entry's own certificate is trusted, but its issuers are not. In a file without keys, all
    /// certificates are trusted, because OpenSSL does not set the attribute that marks a certificate as trusted.
    pub(crate) fn trusted(&self) -> Result<Vec<CertificateDer<'static>>, String> {
        let is_trusted = |bag: &&CertificateBag| bag.trusted || bag.local_key_id.is_some() || self.0.keys.is_empty();
        let trusted: Vec<_> = self.0.certs.iter().filter(is_trusted).map(|bag| der(&bag.cert)).collect();
        if trusted.is_empty() {
            return Err("the PKCS#12 file contains no trusted certificate".to_owned());
        }
        Ok(trusted)
    }
}

fn der(certificate: &Certificate) -> CertificateDer<'static> {
    certificate.as_der().to_vec().into()
}

/// Decrypts a PKCS#8 key that is encrypted with a PKCS#12 cipher, such as `PBE-SHA1-3DES`.
///
/// Such keys are common, because Kafka cannot read the newer PBES2. Of this crate's dependencies, only `p12_keystore`
/// implements these ciphers, so this function wraps the key in a minimal PKCS#12 archive for that library to decrypt.
pub(crate) fn decrypt_key(encrypted: &[u8], password: &str) -> Option<Vec<u8>> {
    const VERSION_3: &[u8] = b"\x02\x01\x03";
    const DATA_OID: &[u8] = b"\x06\x09\x2a\x86\x48\x86\xf7\x0d\x01\x07\x01";
    const SHROUDED_KEY_BAG_OID: &[u8] = b"\x06\x0b\x2a\x86\x48\x86\xf7\x0d\x01\x0c\x0a\x01\x02";
    let sequence = |content: &[u8]| encode(SEQUENCE, content);
    let typed = |oid: &[u8], value: &[u8]| sequence(&[oid, &encode(EXPLICIT_0, value)].concat());
    let list_as_data = |item: &[u8]| typed(DATA_OID, &encode(OCTET_STRING, &sequence(item)));

    let safes = list_as_data(&list_as_data(&typed(SHROUDED_KEY_BAG_OID, encrypted)));
    let archive = Pkcs12Archive::from_pkcs12(&sequence(&[VERSION_3, &safes].concat()), password).ok()?;
    archive.keys.first().map(|bag| bag.key.as_der().to_vec())
}
