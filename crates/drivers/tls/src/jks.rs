//! Java's JKS key stores and trust stores.
//!
//! The only crate for this format allocates from unchecked lengths, and cannot open a trust store without a password.

use ring::digest::{SHA1_FOR_LEGACY_USE_ONLY, SHA1_OUTPUT_LEN, digest};
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use x509_parser::asn1_rs::{Any, FromDer as _};

use crate::settings::KEY_PASSWORD;

pub(crate) const MAGIC: &[u8] = b"\xfe\xed\xfe\xed";
/// The constant that the format hashes between the password and the content.
const WHITENER: &[u8] = b"Mighty Aphrodite";
const KEY_ENTRY: usize = 1;
const TRUSTED_ENTRY: usize = 2;

/// The entries of a store, in the order of the file.
pub(crate) struct Store(Vec<Entry>);

struct Entry {
    /// `None` for a trusted certificate.
    encrypted_key: Option<Vec<u8>>,
    /// Leaf first.
    chain: Vec<CertificateDer<'static>>,
}

impl Store {
    /// Parses a file. As in Java, its integrity is checked only if there is a password. `password_key` is the name of
    /// the password property, for error messages.
    pub(crate) fn open(bytes: &[u8], password: Option<&str>, password_key: &str) -> Result<Self, String> {
        let malformed = "the JKS file is truncated or malformed";
        let (content, checksum) = bytes.split_last_chunk::<SHA1_OUTPUT_LEN>().ok_or(malformed)?;
        let entries = Input(content).entries().ok_or(malformed)?;

        if password.is_some_and(|password| sha1(password, &[WHITENER, content]) != checksum) {
            return Err(format!("the JKS file fails its integrity check; check {password_key}"));
        }
        Ok(Self(entries))
    }

    /// Returns the first private key with its certificate chain, leaf first.
    pub(crate) fn identity(
        self,
        password: Option<&str>,
    ) -> Result<(Vec<CertificateDer<'static>>, PrivateKeyDer<'static>), String> {
        let found = self.0.into_iter().find_map(|entry| Some((entry.chain, entry.encrypted_key?)));
        let (chain, encrypted) = found.ok_or("the JKS file contains no private key")?;
        let key = decrypt(&encrypted, password.unwrap_or_default());
        Ok((chain, PrivateKeyDer::Pkcs8(key.ok_or(format!("cannot decrypt the key; check {KEY_PASSWORD}"))?.into())))
    }

    /// Returns the trusted certificates. As in Java, a key entry's own certificate is trusted, but its issuers are not.
    pub(crate) fn trusted(self) -> Result<Vec<CertificateDer<'static>>, String> {
        let trusted: Vec<_> = self.0.into_iter().filter_map(|entry| entry.chain.into_iter().next()).collect();
        if trusted.is_empty() { Err("the JKS file contains no certificate".to_owned()) } else { Ok(trusted) }
    }
}

/// The unread part of a file. Each method returns `None` if the file is malformed.
struct Input<'a>(&'a [u8]);

impl<'a> Input<'a> {
    fn entries(mut self) -> Option<Vec<Entry>> {
        self.take(MAGIC.len())?;
        let version = self.number(4).filter(|version| matches!(version, 1 | 2))?;
        (0..self.number(4)?).map(|_| self.entry(version)).collect()
    }

    fn entry(&mut self, version: usize) -> Option<Entry> {
        let tag = self.number(4)?;
        let _alias = self.field(2)?;
        let _created_at = self.take(8)?;

        let (encrypted_key, count) = match tag {
            KEY_ENTRY => (Some(self.field(4)?.to_vec()), self.number(4)?),
            TRUSTED_ENTRY => (None, 1),
            _ => return None,
        };

        let certificate = |_| {
            let _type = if version == 2 { self.field(2)? } else { &[] };
            Some(self.field(4)?.to_vec().into())
        };
        Some(Entry { encrypted_key, chain: (0..count).map(certificate).collect::<Option<_>>()? })
    }

    /// Reads a length of `length_bytes`, and then that many bytes.
    fn field(&mut self, length_bytes: usize) -> Option<&'a [u8]> {
        let size_bytes = self.number(length_bytes)?;
        self.take(size_bytes)
    }

    fn number(&mut self, size_bytes: usize) -> Option<usize> {
        Some(self.take(size_bytes)?.iter().fold(0, |number, byte| number << 8 | usize::from(*byte)))
    }

    fn take(&mut self, size_bytes: usize) -> Option<&'a [u8]> {
        self.0.split_off(..size_bytes)
    }
}

/// Decrypts a PKCS#8 `EncryptedPrivateKeyInfo` whose data is a salt, the key XORed with a chain of hashes, and a hash
/// of the key.
fn decrypt(encrypted: &[u8], password: &str) -> Option<Vec<u8>> {
    let (_, fields) = Any::from_der(encrypted).ok()?;
    let (rest, _algorithm) = Any::from_der(fields.data).ok()?;
    let data = Any::from_der(rest).ok()?.1.data;
    let (salt, rest) = data.split_first_chunk::<SHA1_OUTPUT_LEN>()?;
    let (key, checksum) = rest.split_last_chunk::<SHA1_OUTPUT_LEN>()?;

    let blocks = std::iter::successors(Some(salt.to_vec()), |block| Some(sha1(password, &[block]))).skip(1);
    let key: Vec<u8> = key.iter().zip(blocks.flatten()).map(|(byte, mask)| byte ^ mask).collect();
    (sha1(password, &[&key]) == checksum).then_some(key)
}

/// Hashes the password in UTF-16, followed by `parts`.
fn sha1(password: &str, parts: &[&[u8]]) -> Vec<u8> {
    let input: Vec<u8> = password.encode_utf16().flat_map(u16::to_be_bytes).chain(parts.concat()).collect();
    digest(&SHA1_FOR_LEGACY_USE_ONLY, &input).as_ref().to_vec()
}
